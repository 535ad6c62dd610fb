"""Events that continue across restarts of the agent, and the mapping that follows a watch."""

import weakref
from collections.abc import Callable, ItemsView, Iterator, Mapping, ValuesView
from typing import Any, Generic

from ._clock import monotonic
from ._connection import Connection, Silent
from ._feeds import Event, Feed, Watch
from ._link import Link, log
from ._protocol import Error, Unavailable, checked, to_text
from ._runner import deadline_after


class AsyncStream(Generic[Event]):
    """Events for one reader. A timeout or a cancellation loses none."""

    def __init__(self, link: Link, feed: Feed[Event], resume: Callable[[], None]) -> None:
        self._link: Link = link
        self._feed: Feed[Event] = feed
        self._resume: Callable[[], None] = resume
        self._connection: Connection | None = None
        self._has_begun: bool = False
        self._is_closed: bool = False
        self._has_reader: bool = False

    async def next(self, timeout: float | None = None) -> Event:
        """Returns the next event. Raises TimeoutError, and StopAsyncIteration once the stream is closed."""
        if self._feed.events and not self._is_closed and not self._link.is_closed:
            return self._feed.events.popleft()
        self._resume()
        deadline: float = deadline_after(timeout)
        while not self._is_closed and not self._link.is_closed:
            if self._feed.events:
                return self._feed.events.popleft()
            if self._has_reader:
                raise RuntimeError("a stream has one reader at a time: open another stream")
            try:
                self._has_reader = True
                await self._link.retry(lambda: self._read(deadline), deadline)
            except Unavailable:
                pass
            except Error:
                if not self._link.is_closed:
                    raise
            finally:
                self._has_reader = False
            if not self._feed.events and monotonic() >= deadline:
                raise TimeoutError("timed out waiting for an event")
        raise StopAsyncIteration

    def close(self) -> None:
        """Ends the stream, also for a reader that waits."""
        self._is_closed = True
        self._interrupt()

    def __aiter__(self) -> "AsyncStream[Event]":
        return self

    async def __anext__(self) -> Event:
        return await self.next()

    async def __aenter__(self) -> "AsyncStream[Event]":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def _begin(self, deadline: float) -> None:
        try:
            while not self._has_begun:
                await self._link.retry(lambda: self._read(deadline), deadline)
        except BaseException:
            self.close()
            raise

    def _interrupt(self, is_fork: bool = False) -> None:
        if connection := self._connection:
            connection.close()
        self._connection = None
        self._feed.interrupt(is_fork)
        self._has_reader = self._has_reader and not is_fork

    async def _read(self, deadline: float) -> None:
        """Passes the next lines to the feed."""
        if self._is_closed:
            return
        try:
            connection: Connection | None = self._connection
            if not connection:
                connection = self._connection = self._link.connect()
                if self._is_closed:
                    return self._interrupt()
                connection.send(self._feed.begin())
            if self._feed.is_current and (prompt := self._feed.prompt()):
                connection.send(prompt)
            for line in await connection.read(deadline):
                if "error" in line and self._has_begun:
                    log.warning("a stream connects again: %s", line["error"])
                    await self._link.runner.wait(min(deadline, deadline_after(1)))
                    raise ConnectionError(line["error"])
                self._feed.take(checked([line]) if "error" in line else line)
                if "cutOff" in line and isinstance(self._feed, Watch):
                    self._link.warn_if_cut_off(line)
                self._has_begun = self._has_begun or self._feed.is_current
            self._feed.flush()
            connection.did_handle()
        except Silent:
            if not self._has_begun:
                raise
        except BaseException as error:
            is_broken: bool = isinstance(error, OSError) and not isinstance(error, TimeoutError)
            # After KeyboardInterrupt, a new connection brings the lines that were not handled.
            if is_broken or self._connection and self._connection.is_torn:
                self._interrupt()
            if not is_broken or not self._feed.events:
                raise


def _close_if_alive(reference: "weakref.ref[AsyncStream[Any]]") -> None:
    if stream := reference():
        stream.close()


class Mirror(Mapping[str, bytes]):
    """The tuples below a prefix, by their keys without it. Reading it uses no socket.

    It closes at the end of a `with` block, or once nothing refers to it.
    """

    def __init__(
        self, stream: AsyncStream[Event], watch: Watch[bytes], is_doubtful: Callable[[], bool]
    ) -> None:
        self._watch: Watch[bytes] = watch
        self._is_doubtful: Callable[[], bool] = is_doubtful
        self._close: Callable[[], None] = stream.close
        # A shallow copy shares the bound method, so the stream ends with the last of them.
        weakref.finalize(self._close, _close_if_alive, weakref.ref(stream)).atexit = False

    @property
    def is_stale(self) -> bool:
        """Whether changes may be missing: the agent is away, silent, isolated, or lacks tuples."""
        return self._is_doubtful() or not self._watch.is_current

    def close(self) -> None:
        """Stops following the changes."""
        self._close()

    def __enter__(self) -> "Mirror":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> "Mirror":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __getitem__(self, key: str | bytes) -> bytes:
        return self._watch.state[to_text(key) if isinstance(key, bytes) else key]

    def __iter__(self) -> Iterator[str]:
        return iter(self.copy())

    def __len__(self) -> int:
        return len(self._watch.state)

    def copy(self) -> dict[str, bytes]:
        """Returns the tuples of one moment."""
        return self._watch.state.copy()

    # Mapping's own methods would fail at a key that is removed meanwhile.
    def items(self) -> ItemsView[str, bytes]:
        return self.copy().items()

    def values(self) -> ValuesView[bytes]:
        return self.copy().values()

    def __repr__(self) -> str:
        return f"Mirror({self.copy()!r})"

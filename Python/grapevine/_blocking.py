"""The runner for threads, and for the greenlets that gevent and eventlet put in their place.

Those may patch `select`, `threading` and `_thread` at any time, so each wait looks its tools up anew. The
package's own threads keep the native ones: a daemon thread within gevent's hub can crash the exit.
"""

import _thread
import contextlib
import contextvars
import importlib
import logging
import os
import select
import sys
import threading
import time
import types
from collections.abc import Callable, Coroutine
from typing import Any

from ._clock import monotonic
from ._protocol import Unconfirmed
from ._runner import Bell, Result, Work

# Seconds that a caller waits beyond its deadline for a sheltered write's own result. Chosen here.
_GRACE: float = 3
# Seconds between two looks at a bell. Chosen here: thousands of waiters cost little.
_SHORTEST_PAUSE: float = 0.002
_LONGEST_PAUSE: float = 0.25

# "thread" or "greenlet" within background work.
_background: contextvars.ContextVar[str] = contextvars.ContextVar("grapevine", default="")
_native = types.SimpleNamespace(
    poll=getattr(select, "poll", None), sleep=time.sleep, Lock=threading.Lock, start=_thread.start_new_thread)


class _Forked(BaseException):
    """Ends the parent's background work in a fork. Unlike threads, greenlets continue there."""


class _Thread(threading.Thread):
    def _delete(self) -> None:
        # A patch during its run changes its identifier, so that `threading` fails to find it at its end.
        with contextlib.suppress(KeyError):
            getattr(super(), "_delete")()


def finish(coroutine: Coroutine[Any, Any, Result]) -> Result:
    """Runs a coroutine of the blocking runner."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: Result = end.value
        return result
    raise TypeError("a blocking node cannot await: use grapevine.aio")


def _is_gevent() -> bool:
    """Whether gevent has patched the waits. With `thread=False`, it leaves the locks alone."""
    # Another thread may be halfway through the import.
    return bool(getattr(sys.modules.get("gevent.monkey"), "is_module_patched", lambda _: False)("select"))


class _Bell:
    """A greenlet's lock is released only by its own thread. It notices the ring of another one by polling."""

    def __init__(self, is_patched: bool) -> None:
        is_native: bool = _background.get() == "thread"
        self._thread: int | None = threading.get_native_id() if is_patched and not is_native else None
        self._has_rung: bool = False
        self._lock: threading.Lock = (
            _native.Lock() if is_native
            else importlib.import_module("gevent.thread").LockType() if _is_gevent() else threading.Lock())
        self._lock.acquire()

    async def wait(self, deadline: float) -> bool:
        process, pause = os.getpid(), _SHORTEST_PAUSE
        while not self._has_rung and (rest := deadline - monotonic()) > 0:
            self._lock.acquire(timeout=min(rest, pause))
            pause = min(2 * pause, _LONGEST_PAUSE)
            if _background.get() == "greenlet" and process != os.getpid():
                raise _Forked
        return self._has_rung

    def ring(self) -> None:
        had_rung, self._has_rung = self._has_rung, True
        if not had_rung and self._thread in (None, threading.get_native_id()):
            self._lock.release()


class BlockingRunner:
    async def wait(self, deadline: float, descriptor: int = -1, writes: bool = False) -> bool:
        kind: str = _background.get()
        process: int = os.getpid() if kind == "greenlet" else 0
        poll = _native.poll if kind == "thread" else getattr(select, "poll", None)
        while True:
            rest: float = deadline - monotonic()
            # poll(2) takes milliseconds as an int.
            rest = 0 if rest < 0 else rest if rest < 86_400 else 86_400
            is_ready: object = False
            if descriptor < 0:
                (_native.sleep if kind == "thread" else time.sleep)(rest)
            elif poll:
                poller = poll()
                poller.register(descriptor, select.POLLIN | select.POLLOUT if writes else select.POLLIN)
                is_ready = poller.poll(rest * 1000)
            else:
                # eventlet removes `poll`.
                is_ready = any(select.select([descriptor], [descriptor] * writes, [], rest))
            if process and process != os.getpid():
                raise _Forked
            if is_ready:
                return True
            if monotonic() >= deadline:
                return False

    def bell(self) -> Bell:
        return _Bell(self.has_greenlets() or _is_gevent())

    def has_greenlets(self) -> bool:
        return not isinstance(_thread.start_new_thread, types.BuiltinFunctionType)

    def caller(self) -> object:
        return threading.get_ident()

    def ends(self, error: BaseException) -> bool:
        if _background.get() == "greenlet" and isinstance(error, (KeyboardInterrupt, SystemExit)):
            return True
        return type(error).__name__ in ("GeneratorExit", "GreenletExit")

    async def shelter(self, write: Callable[[], Coroutine[Any, Any, Result]], deadline: float) -> Result:
        # Handlers run only on the main thread (the module `signal`, "Signals and threads").
        is_main: bool = threading.get_ident() == threading.main_thread().ident
        if not is_main or self.has_greenlets() or _is_gevent() or sys.is_finalizing():
            return await write()
        results: list[Result] = []
        errors: list[BaseException] = []
        done: Bell = self.bell()

        def run() -> None:
            try:
                results.append(finish(write()))
            except BaseException as error:
                errors.append(error)
            finally:
                done.ring()

        try:
            # One call of C: an exception could interrupt `Thread.start` halfway.
            _thread.start_new_thread(run, ())
        except RuntimeError as error:
            # Python 3.12 starts no thread in `atexit`.
            if "new thread" not in str(error):
                raise
            return await write()
        await done.wait(deadline + _GRACE)
        if results:
            return results[0]
        raise errors.pop() if errors else Unconfirmed("no response: the write may have been applied")

    def spawn(self, work: Work) -> None:
        process: int = os.getpid()

        def run_as_thread() -> None:
            _background.set("thread")
            finish(work())

        def run_as_greenlet() -> None:
            _background.set("greenlet")
            with contextlib.suppress(_Forked):
                while process == os.getpid():
                    try:
                        return finish(work())
                    except Exception:
                        # A signal handler raises in whichever greenlet runs.
                        logging.getLogger("grapevine").exception("background work was interrupted")
                        time.sleep(1)
                    except (KeyboardInterrupt, SystemExit):
                        # gevent passes these to the main greenlet, which may continue.
                        self.spawn(work)
                        raise

        if not self.has_greenlets():
            _Thread(target=run_as_thread, name="grapevine", daemon=True).start()
        elif _background.get() == "thread":
            _native.start(run_as_thread, ())
        else:
            # `Thread.start` would run other greenlets, even between the fork and the exec of a subprocess.
            _thread.start_new_thread(run_as_greenlet, ())

    def resume(self) -> None:
        """Does nothing: threads do not pause."""

    def is_paused(self) -> bool:
        return False

"""The links, and the rows of the table with their targets."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from Bed import Direction
from delays import LightTraffic
from situations import Figure, Link, Load, LongValue, Newcomer, QuietPairs, SharedLink, Situation, Transfer

THIN = Link(Direction(rate=1, queue=12_000, delay=20), amount=2_000_000, timeout=25)
SATELLITE = Link(Direction(rate=1, queue=75_000, delay=300), amount=2_000_000, timeout=40)
DSL = Link(Direction(rate=10, queue=50_000, delay=20), amount=12_000_000, timeout=25)
REORDERING = replace(DSL, up=replace(DSL.up, delay=17, jitter=6, reorders=True))
POLICER = replace(DSL, up=replace(DSL.up, queue=0, burst=64_000))
SHORT_QUEUE = replace(DSL, up=replace(DSL.up, queue=25_000, delay=40))
SWITCH = Link(Direction(rate=100, queue=32_000, delay=1), amount=48_000_000, timeout=10)
REGIONS = Link(Direction(rate=100, queue=1_000_000, delay=40), amount=60_000_000, timeout=10)


@dataclass(frozen=True)
class Target:
    figure: Figure
    limit: float

    @property
    def is_minimum(self) -> bool:
        return self.figure in (Figure.GOODPUT, Figure.UPLOAD)

    def is_met(self, value: float) -> bool:
        return value >= self.limit if self.is_minimum else value <= self.limit


@dataclass(frozen=True)
class Row:
    id: str
    title: str
    situation: Situation
    targets: list[Target]
    # The same situation with TCP in Grapevine's place, by the name of the congestion controller.
    references: dict[str, Situation] = field(default_factory=dict)

    @property
    def situations(self) -> list[Situation]:
        return [self.situation, *self.references.values()]


def all_rows() -> list[Row]:
    return [*_long_path_rows(), *_transfer_rows(), *_share_rows(), *_delay_rows()]


def _long_path_rows() -> Iterator[Row]:
    for round_trip in 40, 300, 600, 800, 1200:
        seconds = (10 * round_trip + 200) / 1000
        yield Row(f"newcomer.{round_trip}ms", f"100 tuples to a newcomer, {round_trip:,} ms",
                  Newcomer(round_trip, tuples=100), [Target(Figure.TIME, seconds)])
    yield Row("timeouts.700ms", "links that time out in 8 pairs, 700 ms",
              QuietPairs(700, pairs=8), [Target(Figure.TIMEOUTS, 0)])
    yield Row("value.300ms", "a tuple of 60 kB, 300 ms",
              LongValue(300, size=60_000), [Target(Figure.OVERHEAD, 1.15)])


def _transfer_rows() -> Iterator[Row]:
    yield from _link_rows("thin", THIN, goodput=0.9, overhead=1.15, drops=5)
    yield from _link_rows("satellite", SATELLITE, goodput=0.8, overhead=1.2, drops=6)
    yield Row("satellite.time", f"a message of 2 MB, {_describe(SATELLITE)}",
              Transfer(SATELLITE, Load.LARGE), [Target(Figure.TIME, 25)], _tcp_transfers(SATELLITE))
    yield from _link_rows("satellite-loss5", SATELLITE.with_loss(5), goodput=0.7, overhead=1.3)
    yield from _link_rows("dsl", DSL, goodput=8.5)
    yield from _link_rows("dsl-loss1", DSL.with_loss(1), goodput=8.5)
    yield from _link_rows("dsl-loss5", DSL.with_loss(5), goodput=7)
    yield from _link_rows("dsl-reorder", REORDERING, goodput=8.5)
    yield from _link_rows("policer", POLICER, goodput=8.5)
    yield from _link_rows("switch", SWITCH, goodput=85)
    yield from _link_rows("regions", REGIONS, goodput=80)
    yield from _link_rows("regions-loss1", REGIONS.with_loss(1), goodput=40)


def _link_rows(name: str, link: Link, **limits: float) -> Iterator[Row]:
    targets = [Target(Figure(figure), limit) for figure, limit in limits.items()]
    for load, title in (Load.LINES, "lines"), (Load.LARGE, "a large message"):
        yield Row(f"{name}.{load.value}", f"{title}, {_describe(link)}",
                  Transfer(link, load), targets, _tcp_transfers(link))


def _tcp_transfers(link: Link) -> dict[str, Situation]:
    return {"cubic": Transfer(link, Load.CUBIC), "BBR": Transfer(link, Load.BBR)}


def _share_rows() -> Iterator[Row]:
    shares = [("thin", THIN, 1, 0.3), ("thin", THIN, 5, 0.3), ("dsl", DSL, 1, 3.5), ("dsl", DSL, 5, 3)]
    for name, link, neighbours, least in shares:
        yield _share_row(f"share.{name}.{neighbours}", f"a TCP upload beside a flood to {neighbours}",
                         SharedLink(link, Load.LINES, neighbours, Load.CUBIC), Target(Figure.UPLOAD, least))
    yield _share_row("share.short-queue", "a TCP upload beside a flood, behind a queue of 20 ms",
                     SharedLink(SHORT_QUEUE, Load.LINES, 1, Load.CUBIC), Target(Figure.UPLOAD, 3))
    yield _share_row("share.dsl.bbr", "a flood beside a BBR upload",
                     SharedLink(DSL, Load.LINES, 1, Load.BBR), Target(Figure.GOODPUT, 3))


def _share_row(id: str, title: str, situation: SharedLink, target: Target) -> Row:
    return Row(id, f"{title}, {_describe(situation.link)}", situation, [target],
               {"cubic": replace(situation, load=Load.CUBIC)})


def _delay_rows() -> Iterator[Row]:
    # A second hop doubles a pair's delay. Ten agents with `--view 5` are not fully linked.
    one_hop = [Target(Figure.DELAY, 1.25), Target(Figure.WORST_PAIR, 1.5)]
    tree = [Target(Figure.DELAY, 3.5), Target(Figure.WORST_PAIR, 7)]
    for agents in 3, 6, 12, 16:
        yield Row(f"delay.{agents}", f"the delay among {agents} agents, 40 ms",
                  LightTraffic(40, agents), one_hop)
    yield Row("delay.10.view5", "the delay among 10 agents with `--view 5`, 40 ms",
              LightTraffic(40, 10, ("--view", "5")), tree)


def _describe(link: Link) -> str:
    up = link.up
    parts = [f"{up.rate:g} Mbit/s", f"{2 * up.delay + up.jitter:g} ms"]
    if up.loss:
        parts.append(f"{up.loss:g} % loss")
    if up.reorders:
        parts.append("reordering")
    if not up.queue:
        parts.append("policer")
    return ", ".join(parts)

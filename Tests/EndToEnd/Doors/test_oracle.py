"""The oracle's verdicts on invented histories."""

import re
import unittest
from collections import Counter
from pathlib import Path

from exceptions import EXCEPTIONS, table
from oracle import (
    DELAYED, LINKING, LONGEST_DELAY, ON_ITS_WAY, OUT_OF_ORDER, SLOW_CATCH_UP, Cause, Oracle, Reader, Run)
from readiness import names_when_ready


class Verdicts(unittest.TestCase):
    def setUp(self) -> None:
        self.time = 0.0
        self.oracle, self.one, self.other = Oracle(self.tick), Run("one"), Run("other")
        self.reader = Reader(self.oracle, "here", "listen", "news")
        self.survivor = Reader(self.oracle, "other", "listen", "news")
        self.reader.place()
        self.survivor.place()

    def tick(self) -> float:
        self.time += 0.001
        return self.time

    def send(self, run: Run, order: str = "fifo") -> int:
        message = self.oracle.send(run, "news", order)
        self.oracle.did_send(message)
        message.has_spread = True
        return message.number

    def take(self, *numbers: int) -> None:
        for number in numbers:
            self.reader.take(number)

    def expect(self, *faults: str) -> None:
        self.reader.judge(self.tick())
        self.oracle.judge_first_answers()
        reports = self.oracle.faults
        self.assertEqual(len(reports), len(faults), reports)
        for fault in faults:
            self.assertIn(fault, "\n".join(reports))
        reports.clear()

    def expect_exceptions(self, counts: dict[str, int]) -> None:
        self.assertEqual(dict(self.oracle.exceptions), counts)
        self.oracle.exceptions.clear()

    def test_messages_in_reverse_are_found_if_they_are_ordered(self) -> None:
        self.take(*reversed([self.send(self.one, "none") for _ in range(100)]))
        self.expect()
        self.take(*reversed([self.send(self.one) for _ in range(100)]))
        self.expect(f"99 {OUT_OF_ORDER}")

    def test_senders_have_no_common_order(self) -> None:
        self.take(*reversed([self.send(self.one, "causal"), self.send(self.other, "causal")]))
        self.expect()

    def test_an_answer_must_follow_its_question(self) -> None:
        question = self.send(self.one, "causal")
        self.other.hear(self.oracle.messages[question])
        self.take(self.send(self.other, "causal"), question)
        self.expect(OUT_OF_ORDER)

    def test_a_new_run_must_follow_the_old_one(self) -> None:
        self.take(*reversed([self.send(self.one), self.send(Run("one"))]))
        self.expect(OUT_OF_ORDER)

    def test_a_sign_excuses_no_disorder(self) -> None:
        first, second, third, fourth = (self.send(self.one) for _ in range(4))
        self.oracle.will_kill(self.one, [self.survivor])
        self.take(second)
        self.reader.lose("lost")
        self.take(fourth, third, first)
        self.expect(f"2 {OUT_OF_ORDER}, such as [{third}, {first}]")

    def test_a_kill_excuses_no_message_that_another_server_has_received(self) -> None:
        self.survivor.take(early := self.send(self.one))
        spreading, _ = self.send(self.one), self.send(self.other)
        self.oracle.will_kill(self.one, [self.survivor])
        self.send(Run("one"))
        self.reader.lose("lost")
        self.expect(f"4 messages were lost without a sign that stands for them, "
                    f"such as [{early}, {spreading}")

    def test_a_cause_excuses_nothing_without_a_later_sign(self) -> None:
        self.oracle.will_kill(self.one, [self.survivor])
        self.reader.lose("lost")
        self.send(self.one)
        self.expect("1 messages were lost")

    def test_a_sign_needs_a_present_cause_with_its_reason_and_reader(self) -> None:
        self.oracle.will_kill(self.one, [self.survivor])
        self.oracle.causes.append(Cause({"restart": "restart-gap"}, reaches=lambda _: False))
        self.reader.lose("unread")
        self.reader.lose("restart")
        self.oracle.end_causes()
        self.reader.lose("lost")
        self.expect("3 needless signs")

    def test_a_kill_closes_no_later_subscriber(self) -> None:
        self.oracle.will_kill(self.one, [self.survivor])
        self.one.ended = self.tick()
        self.time += ON_ITS_WAY
        self.reader.lose("closed")
        self.reader.forget()
        self.reader.lose("closed")
        self.expect("1 needless signs")

    def test_a_stall_is_found_also_while_a_third_server_is_dead(self) -> None:
        self.oracle.set_health("other", False)
        number = self.send(self.one)
        self.time += LONGEST_DELAY
        self.take(number)
        self.expect(DELAYED)

    def test_a_delay_counts_from_the_return_of_either_server(self) -> None:
        for server in "one", "here":
            first, second = self.send(self.one), self.send(self.one)
            self.time += 60
            self.oracle.set_health(server, True)
            self.take(first)
            self.time += LONGEST_DELAY
            self.take(second)
            self.expect(f"1 {DELAYED}, such as [{second}]")

    def test_a_closed_connection_hides_no_stall_and_no_hole(self) -> None:
        self.send(self.other)
        self.time += LONGEST_DELAY
        self.send(self.one)
        self.take(self.send(self.one))
        self.reader.end()
        self.expect("1 messages were skipped", f"1 {DELAYED}")

    def test_a_repetition_needs_its_mark(self) -> None:
        self.take(number := self.send(self.one))
        self.reader.take(number, "repeated")
        self.expect()
        self.take(number)
        self.expect("twice")

    def test_history_needs_its_mark(self) -> None:
        first, second = self.send(self.one), self.send(self.one)
        self.time += ON_ITS_WAY
        self.reader.forget()
        self.reader.take(first, "history")
        self.take(second)
        self.expect("1 old messages passed for new")

    def test_the_first_ready_answer_needs_the_tuples_of_servers_that_kept_running(self) -> None:
        self.oracle.known = {name: {"held tuples": {name}} for name in ("early", "late", "restarted")}
        self.oracle.will_stop("restarted")
        self.oracle.set_health("restarted", True)
        self.oracle.take_first_answer("here", "tuple-watch", "held tuples", names_when_ready([
            {"ready": False}, {"key": "early", "value": ""}, {"ready": True}, {"key": "late", "value": ""}]))
        self.expect("the first ready answer lacks late")
        self.expect_exceptions({"ready-without-restarting-server": 1})

    def test_a_restart_of_the_programs_does_not_excuse_their_agent(self) -> None:
        self.oracle.known = {"one": {"members": {"one", "one-swift"}}}
        self.oracle.will_stop("one", keeps_agent=True)
        self.oracle.take_first_answer("here", "members", "members", {"here"})
        self.expect("lacks one")

    def test_only_a_failure_that_a_healthy_server_sees_excuses_a_missing_member(self) -> None:
        self.oracle.known = {name: {"members": {name}} for name in ("one", "other")}
        self.oracle.set_health("here", False)
        self.oracle.take_status("here", "one", "failed")
        self.oracle.take_status("one", "other", "failed")
        self.oracle.take_first_answer("here", "members", "members", set())
        self.expect("lacks one")
        self.expect_exceptions({"ready-without-failed-member": 1})

    def test_a_failure_excuses_no_other_member_of_the_server(self) -> None:
        self.oracle.known = {"one": {"members": {"one", "one-swift"}, "held tuples": {"k-held"}}}
        self.oracle.take_status("other", "one-swift", "failed")
        self.oracle.take_first_answer("here", "members", "members", set())
        self.oracle.take_first_answer("here", "tuple-list", "held tuples", set())
        self.expect("lacks one", "lacks k-held")

    def test_a_paused_server_is_excused_only_while_it_counts_as_failed(self) -> None:
        self.oracle.known = {"paused": {"members": {"paused"}}}
        self.oracle.set_health("paused", False)
        for server, status in (
            ("early", "suspect"), ("just before", "failed"), ("during", "alive"), ("just after", "alive"),
            ("late", "alive"),
        ):
            self.oracle.take_first_answer(server, "members", "members", set())
            self.time += 1
            self.oracle.take_status("other", "paused", status)
            self.time += 1
        self.expect(
            "early: members: the first ready answer lacks paused", "just before: ", "just after: ", "late: ")
        self.expect_exceptions({"ready-without-failed-member": 1})

    def test_a_refuted_failure_excuses_only_an_agent_that_was_already_starting(self) -> None:
        self.oracle.known = {"paused": {"members": {"paused"}}}
        self.oracle.take_status("other", "paused", "failed")
        self.time += 1
        self.oracle.take_status("other", "paused", "alive")
        self.time += 1
        for server, listening_at in ("before", self.time - 1.5), ("after", self.time - 0.5):
            self.oracle.take_first_answer(server, "members", "members", set(), listening_at)
        self.expect("after: members: the first ready answer lacks paused")
        self.expect_exceptions({"ready-without-failed-member": 1})

    def test_a_refuted_failure_does_not_excuse_the_end_of_a_long_start(self) -> None:
        self.oracle.known = {"paused": {"members": {"paused"}}}
        listening_at = self.time
        for status in "failed", "alive":
            self.oracle.take_status("other", "paused", status)
        self.time += 6
        self.oracle.take_first_answer("here", "members", "members", set(), listening_at)
        self.expect("here: members: the first ready answer lacks paused")

    # Catching up.

    def come_back(self, backlog: int = 40_000_000) -> None:
        """At 2 MB a second, the link needs 20 s for the default backlog."""
        self.time += 50
        self.oracle.set_health("here", True)
        self.oracle.expect_catch_up("here", backlog, 2_000_000)

    def test_a_backlog_may_take_three_times_what_the_link_needs(self) -> None:
        first, second = self.send(self.one), self.send(self.one)
        self.come_back()
        self.time += LINKING + 59
        self.take(first)
        self.time += 2
        self.take(second)
        self.expect(f"1 {SLOW_CATCH_UP}, such as [{second}]")
        self.expect_exceptions({"delay-behind-backlog": 1})

    def test_a_small_backlog_may_take_as_long_as_any_message(self) -> None:
        first, second = self.send(self.one), self.send(self.one)
        self.come_back(backlog=1_000)
        self.time += LONGEST_DELAY - 1
        self.take(first)
        self.time += 2
        self.take(second)
        self.expect(f"1 {SLOW_CATCH_UP}, such as [{second}]")

    def test_new_messages_may_wait_behind_a_backlog_only_until_its_deadline(self) -> None:
        self.come_back()
        first, second = self.send(self.one), self.send(self.one)
        self.time += LINKING + 59
        self.take(first)
        third = self.send(self.one)
        self.time += 2
        self.take(second, third)
        self.expect(f"1 {SLOW_CATCH_UP}, such as [{second}]")

    def test_a_backlog_excuses_no_delay_at_other_servers(self) -> None:
        self.come_back()
        numbers = self.send(self.one), self.send(Run("here"))
        self.time += LONGEST_DELAY
        for number in numbers:
            self.survivor.take(number)
        self.reader = self.survivor
        self.expect(f"2 {DELAYED}")

    def test_a_backlog_excuses_no_delay_after_its_verdict(self) -> None:
        self.come_back()
        self.oracle.end_causes()
        number = self.send(self.one)
        self.time += LONGEST_DELAY
        self.take(number)
        self.expect(DELAYED)

    def test_a_gap_while_catching_up_fails_also_before_the_deadline(self) -> None:
        self.send(self.one)
        self.come_back()
        self.reader.lose("lost")
        self.expect("1 needless signs of loss, with 1 messages missing")

    def test_an_earlier_death_excuses_no_gap_in_a_backlog(self) -> None:
        self.oracle.will_kill(self.other, [self.survivor], lasts_until=1e9)
        self.send(self.one)
        self.come_back()
        self.reader.lose("lost")
        self.expect("1 messages were lost without a sign that stands for them")

    # The counters of exceptions.

    def test_a_faultless_history_needs_no_exception(self) -> None:
        self.take(*[self.send(run) for run in (self.one, self.other, self.one)])
        self.expect()
        self.expect_exceptions({})

    def test_a_kill_counts_its_signs_and_each_lost_message_once(self) -> None:
        """No protocol can deliver a message of which the only copy was in a killed process."""
        self.oracle.messages[self.send(self.one)].has_spread = False
        self.oracle.will_kill(self.one, [self.survivor])
        self.reader.lose("lost")
        self.expect()
        self.expect()
        self.expect_exceptions({"gap-after-kill": 1, "lost-with-killed-sender": 1})

    def test_a_message_that_waited_in_a_paused_agent_is_new_for_a_later_member(self) -> None:
        """No other member can know the message before its sender resumes."""
        self.oracle.messages[number := self.send(self.one)].has_spread = False
        paused_at = self.tick()
        self.time += 2 * ON_ITS_WAY
        self.reader.forget()
        self.oracle.will_resume(self.one, paused_at)
        self.take(number)
        self.expect()
        self.expect_exceptions({"queued-during-pause": 1})

    def test_a_released_agent_counts_for_no_exception(self) -> None:
        self.oracle.unjudged.add("here")
        self.oracle.will_kill(self.one, [self.survivor])
        self.reader.lose("lost")
        self.expect_exceptions({})

    def test_the_listed_exceptions_are_those_that_the_code_names(self) -> None:
        with self.assertRaises(ValueError):
            self.reader.count("unlisted")
        files = "oracle.py", "server.py", "events.py", "cluster.py", "traffic.py"
        code = "".join(Path(__file__).with_name(file).read_text() for file in files)
        self.assertEqual(set(EXCEPTIONS) - set(re.findall(r'"([a-z-]+)"', code)), set())

    def test_the_table_shows_unused_exceptions_too(self) -> None:
        rows = [line.split() for line in table(Counter({"restart-gap": 3})).splitlines()[1:]]
        self.assertEqual(rows, [["3" if name == "restart-gap" else "0", name] for name in EXCEPTIONS])


if __name__ == "__main__":
    unittest.main()

# SPDX-License-Identifier: Apache-2.0
"""test_edges.py FLEETCTL: the limits of the commands from both sides, and replies to a wait that come in pieces, twice or out of order."""

import hashlib
import json
import os
import sys
import time
import unittest

import stub_api
import test_commands
from request_test import IDS, UNITS
from test_commands import GLOBAL, PLAIN, outcome
from test_plans import NEW, PlanTest


def line(name, end, **members):
    return json.dumps({"name": name + ".service", "outcome": end, **members}) + "\n"


class Scripted(stub_api.Handler):
    """Answers the next waits with the pieces of `server.script`; a number is a pause in seconds, None cuts the connection."""

    def wait(self, *arguments):
        if not self.server.script:
            return super().wait(*arguments)
        self.send_response(200)
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        for piece in self.server.script.pop(0):
            if piece is None:
                raise ConnectionResetError
            (self.chunk if isinstance(piece, str) else time.sleep)(piece)
        return self.chunk("")


class Replies(PlanTest):
    def script(self, *replies):
        self.stub.server.RequestHandlerClass, self.stub.server.script = Scripted, list(replies)
        for name in "abcde":
            self.unit(name, PLAIN, None)

    def test_lines_in_pieces_twice_and_about_others(self):
        text = line("b", "reached") + line("b", "failed") + line("x", "failed") + line("a", "novel") + "\n" + line("a", "reached")
        self.script([text[:9], text[9:70], text[70:-1]])
        self.check("start a b", out="Unit b.service launched\nUnit a.service launched\n")

    def test_only_open_units_are_asked_for_again(self):
        self.script([line("b", "timeout"), line("a", "waiting"), line("d", "unknown-unit"), line("e", "novel")], [line("c", "reached")])
        said = self.do("start a b c d e", 1).stderr
        self.assertEqual("".join(name[0] for name in self.awaited("name")), "abcde" + "ace" + "ae")
        self.assertEqual(said.count("broke off"), 2)
        self.assertIn("2 of 5 units did not reach state launched", said)

    def test_half_a_line_is_dropped_with_its_connection(self):
        self.script([line("a", "failed")[:20], None])
        self.do("start a")

    def test_a_machine_that_is_named_again_is_awaited_once(self):
        self.script([line("g", "scheduled", machineID=IDS[0])])
        self.unit("g", GLOBAL, None)
        self.do("start g")
        self.assertEqual(self.awaited("machineID"), IDS)

    def test_a_unit_that_was_placed_after_all_gets_no_advice(self):
        for news in ([], [line("a", "waiting")] * 2):
            self.script([line("a", "unplaced"), line("a", "unplaced"), *news, line("a", "failed")])
            self.assertNotIn("The request stands", self.do("start a", 1).stderr)

    def test_an_unplaced_unit_does_not_end_the_wait_for_a_slow_one(self):
        self.script([line("a", "unplaced"), 2.3, line("b", "reached") + line("a", "reached")])
        self.unit("a", outcome("unplaced"), None)
        self.do("start a b")

    def test_content_that_no_machine_takes_is_taken_back(self):
        self.unit("a", PLAIN, outcome("unplaced"))
        self.assertIn("runs in the former version", self.do("apply f", 1).stderr)


class Plans(PlanTest):
    def lines(self, flags=""):
        return [" ".join(text.replace(".service", "").split()) for text in self.do("plan f " + flags).stdout.splitlines()]

    def test_each_variable_is_named_once_and_no_value(self):
        text = PLAIN + 'Environment=A={0}\nEnvironment=B={0}\nEnvironment=B_2={0}\nEnvironment="C={0}"\nEnvironment=secret {0}\nUser=x={0}\n'
        self.unit("a", text.format(1), text.format(2))
        self.assertEqual(self.lines()[1:], ["[Service] Environment=%s..." % key for key in ("", "A=", "B=", "B_2=", "")] + ["[Service] User=..."])

    def test_a_line_that_moves_to_another_section_or_is_doubled(self):
        self.unit("a", PLAIN + "[A]\nKey=1\n", PLAIN + PLAIN + "[B]\nKey=1\n")
        self.assertEqual(self.lines("--show-values")[1:], ["- [A] Key=1", "+ [B] Key=1", "+ [Service] ExecStart=/bin/true"])

    def test_only_numbers_in_a_row_are_a_range(self):
        for name in "a@9 a@10 a@11 b@1 b@2 b@4 c@1 c@2 c@3x d@x d@y d@z e@0 e@1 e@2".split():
            self.unit(name, None, PLAIN)
        self.assertEqual([text[2:].removesuffix(" new, started") for text in self.lines()],
                         ["a@9 .. a@11", "b@1, b@2 and 1 more", "c@1, c@2 and 1 more", "d@x, d@y and 1 more", "e@0 .. e@2"])

    def test_instances_that_differ_in_set_or_state_have_their_own_lines(self):
        self.unit("w@1", PLAIN, PLAIN, "inactive", set="s")
        self.unit("w@2", PLAIN, PLAIN, "inactive", set="")
        self.unit("w@3", PLAIN, PLAIN, "inactive", set="s")
        self.file("f/w@3.timer", "[Timer]\nOnCalendar=daily\n")
        for name in ("x@1", "x@2"):
            self.unit(name, PLAIN, None, set="s")
        self.assertEqual(self.lines("--set=s"), ["~ w@1 does not run, started", "~ w@2 does not run, started; joins the set s", "~ w@3 loaded",
                                                 "+ w@3.timer new, started", "2 units of the set s are not in f: --prune destroys them."])
        self.assertEqual(self.lines("--set=s --prune")[-2:], ["- x@%d not in f any more: destroyed" % i for i in (1, 2)])

    def test_a_long_name_widens_only_its_own_line(self):
        for n in (1, 32, 33):
            self.unit("a" * n, None, PLAIN)
        self.assertEqual([text.index("new") for text in self.do("plan f").stdout.splitlines()], [44, 44, 45])

    def test_a_failed_run_of_a_timer_is_no_change(self):
        self.unit("a", PLAIN, PLAIN, "loaded", currentState="launched")
        self.file("f/a.timer", "[Timer]\nOnCalendar=daily\n")
        self.cluster.states = [{"name": "a.service", "machineID": IDS[0], "systemdActiveState": "failed"}]
        self.assertEqual(self.lines(), ["+ a.timer new, started", "1 unit is as it should be."])

    def test_instances_share_a_fault(self):
        self.unit("w@", None, GLOBAL + "MachineOf=a.service\nInstances=2\n")
        self.assertEqual(self.do("plan f", 1).stderr.count("Global cannot"), 1)

    def test_warnings_are_for_each_file_that_changes(self):
        text = PLAIN + "[X-Fleet]\nZebra=x\n"
        for name, has in (("a", None), ("b", PLAIN), ("c", text)):
            self.unit(name, has, text)
        said = self.do("plan f").stderr
        self.assertEqual([said.count("f/%s.service: " % name) for name in "abc"], [1, 1, 0])

    def test_an_empty_folder_and_an_empty_plan(self):
        self.file("f/fleet.set", "s\n")
        self.refused("apply f", "There are no unit files in f")
        self.unit("a", PLAIN, PLAIN)
        self.do("plan --set= --exit-code --out=kept f")
        self.assertIn("Nothing to do", self.do("apply kept").stdout)

    def test_a_kept_plan_finds_each_file_from_anywhere(self):
        for content in "12":
            self.file("f/%s.env" % content, content)
            self.cluster.replies[("PUT", "/fleet/v1/files/" + hashlib.sha1(content.encode()).hexdigest())] = None
        self.unit("a", None, PLAIN + "[X-Fleet]\nFile=1.env\nFile=2.env\n")
        self.do("plan --out=kept f")
        self.directory += "/f"
        self.do("apply ../kept")
        self.assertEqual({body for method, path, body in self.cluster.requests if (method, path) in self.cluster.replies}, {1, 2})
        self.assertEqual({option["section"] for option in self.asked("options")[0]}, {"Service", "X-Fleet"})


class Rollouts(PlanTest):
    def test_rollback_to_a_content_that_is_refused_by_now(self):
        for text in (GLOBAL + "MachineOf=b.service\n", PLAIN):
            self.unit("a", text, None)
        self.refused("rollback a", "Nothing was changed: a.service: Global cannot")

    def test_a_new_global_unit_that_fits_nowhere_is_done(self):
        self.unit("g", None, GLOBAL + outcome("unplaced"))
        self.do("apply f")
        self.assertEqual(self.awaited("name"), [])

    def test_copies_are_not_awaited_among_many_units(self):
        for n_plain, first in ((15, "g.service"), (16, "w@1.service")):
            self.cluster.units.clear()
            self.unit("g", None, GLOBAL)
            self.unit("w@", None, PLAIN + "[X-Fleet]\nInstances=%d\n" % n_plain)
            self.do("apply f")
            self.assertEqual((self.awaited("name")[0], len(self.awaited("name"))), (first, n_plain + 3))
            self.assertEqual(list(filter(None, self.awaited("machineID"))), IDS)

    def test_many_global_units_are_awaited_together(self):
        self.unit("g@", None, GLOBAL + "Instances=17\n")
        self.do("apply f")
        self.assertEqual(self.awaited("machineID"), sorted(IDS * 17))

    def test_machine_by_machine_only_from_running_copies_to_running_copies(self):
        self.unit("a", GLOBAL, NEW)
        self.unit("b", GLOBAL, GLOBAL + NEW, "loaded")
        self.unit("c", GLOBAL, GLOBAL + NEW)
        self.file("f/c.timer", "[Timer]\nOnCalendar=daily\n[X-Fleet]\nGlobal=true\n")
        self.do("apply f")
        self.assertEqual(self.asked("former"), [None] * 4)

    def test_global_units_follow_each_other_and_the_order_of_machines(self):
        self.cluster.machines.reverse()
        for name, after in ("ab", "bx", "ca"):
            self.unit(name, GLOBAL, GLOBAL + NEW + "[Unit]\nAfter=%s.service\n" % after)
        self.do("apply --parallel=9 f")
        self.assertEqual(self.asked("name")[::4], ["b.service", "a.service", "c.service"])
        self.assertEqual(self.asked("upto"), [*IDS, None] * 3)

    def test_instances_go_in_parallel_once_the_new_ones_are_up(self):
        for name, has in (("w@1", PLAIN), ("w@2", PLAIN), ("w@3", None)):
            self.unit(name, has, NEW)
        self.do("apply --parallel=2 f")
        self.assertEqual([len(body["units"]) for body in self.sent(*UNITS)], [1, 2])

    def test_a_rival_counts_only_in_a_service_that_goes_on(self):
        """The apply fails either way, because a unit that it has started is gone."""
        for rival, goes_on in (("a.service", True), ("w@1.service", False)):
            for name in ("a", "w@1", "w@2", "w@3"):
                self.unit(name, PLAIN, NEW)
            self.cluster.on_change["w@2.service"] = lambda name=rival: self.cluster.units.pop(name)
            self.do("apply f", 1)
            self.assertEqual("w@3.service" in self.asked("name"), goes_on)

    def test_instances_that_were_left_are_told_by_version(self):
        for name, has in (("w@1", PLAIN), ("w@2", PLAIN), ("w@3", NEW), ("w@4", PLAIN)):
            self.unit(name, has, outcome("failed"))
        self.assertRegex(self.do("apply f", 1).stderr, r"w@2.service, w@4.service were left .*\n  w@3.service was left ")

    def test_large_units_take_several_requests(self):
        self.unit("w@", None, PLAIN + ("Environment=A=%s\n" % ("x" * 1900)) * 450 + "[X-Fleet]\nInstances=4\n")
        self.do("apply f")
        self.assertEqual([len(body["units"]) for body in self.sent(*UNITS)], [2, 3])

    def test_a_long_list_of_machines_is_cut(self):
        self.cluster.machines = [{"id": str(i) * 32} for i in range(10)]
        self.unit("g", GLOBAL, GLOBAL + outcome("failed"))
        self.assertIn(", 77777777..., where", self.do("start --replace --parallel=8 f/g", 1).stderr)
        self.assertIn(", 77777777... and 1 more, where", self.do("start --replace --parallel=9 f/g", 1).stderr)

    def test_the_offer_lists_ten_instances_and_takes_only_yes(self):
        for n, answer, is_yes in ((10, "yo\n", False), (10, "\x04", False), (11, "YES\n", True)):
            self.unit("w@", PLAIN, NEW, "inactive")
            for i in range(n):
                self.unit("w@%d" % i, PLAIN, None, "loaded")
            said = self.run_on_terminal("start", "--replace", "--healthy-for=1", "f/w@", answer=answer)
            self.assertEqual((said.count("(loaded)"), " more" in said, "... and 1 more" in said), (10, n > 10, n > 10))
            self.assertEqual(self.waits("healthyMs"), [None] * is_yes)


class Requests(PlanTest):
    def test_up_to_64_names_have_a_query_each(self):
        for last, prefixes in ((163, ["u%d.service" % i for i in range(100, 164)]), (164, ["u1"])):
            self.do("list-unit-files --fields=unit u{100..%d}" % last)
            self.assertEqual([path.partition("unitPrefix=")[2] for _, path, _ in self.cluster.requests], prefixes)

    def test_a_page_in_the_middle_that_cannot_be_read(self):
        self.cluster.units = {name: {"name": name, "options": 7 if name == "a.service" else []} for name in ("a.service", "b.service", "c.service")}
        self.refused("destroy *", "is not what the fleet API sends")

    def test_as_many_units_as_one_request_holds(self):
        self.unit("w@", None, PLAIN)
        self.do("submit f/w@{1..4096}")
        self.assertEqual(len(self.sent(*UNITS)), 1)

    def test_a_redirection_is_no_success(self):
        self.unit("a", None, PLAIN)
        self.cluster.refuse[UNITS] = (300, None)
        self.assertIn("response code 300", self.do("submit f/a", 1).stderr)

    def test_a_refusal_names_its_unit_once(self):
        for name in "ab":
            self.unit(name, None, PLAIN)
        for message, shown in (("b.service: no", "b.service: no"), ("b.service: not b.service", "not b.service")):
            self.cluster.refuse[UNITS] = (400, message)
            self.assertIn("Error 400: %s\n" % shown, self.do("submit f/a f/b", 1).stderr)

    def test_the_pause_between_tries_grows(self):
        self.unit("a", PLAIN, None)
        self.cluster.trouble[("GET", "/fleet/v1/units/a.service")] = ["503"] * 4
        begin = time.monotonic()
        self.do("cat a")
        self.assertGreater(time.monotonic() - begin, 0.05 + 0.1 + 0.2 + 0.4)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

# SPDX-License-Identifier: Apache-2.0
"""test_plans.py FLEETCTL: the flags of plan and apply, sets, kept plans, and what apply leaves undone after a failure; against an API
in memory (stub_api.py)."""

import json
import os
import sys
import unittest

import stub_api
import test_commands
from request_test import IDS, UNITS, WAIT, RequestTest, hash_of
from test_commands import GLOBAL, PLAIN, outcome

NEW = "[Service]\nExecStart=/bin/new\n"
FIRST = "[X-Fleet]\nUpdateOrder=start-first\n"


class PlanTest(RequestTest):
    def unit(self, name, has, wants, desired="launched", **members):
        """A service with the content that the cluster has, and the one that the folder f wants; either may be None."""
        if has:
            self.cluster.add(name + ".service", has, desired)
            self.cluster.units[name + ".service"].update(members)
        if wants:
            self.file("f/%s.service" % name, wants)


class Plan(PlanTest):
    def headlines(self):
        return [" ".join(line.split()[1:]) for line in self.do("plan f").stdout.splitlines() if line.startswith("~")]

    def test_json_has_every_kind_of_change(self):
        self.unit("a", PLAIN, NEW, set="s")
        self.unit("b", PLAIN, PLAIN + "MemoryMax=1G\n[X-Fleet]\nConflicts=x\n", set="s")
        self.unit("c", PLAIN, PLAIN, "loaded", set="s")
        self.unit("d", PLAIN, PLAIN, currentState="loaded", set="s")
        self.unit("e", PLAIN, PLAIN)
        self.unit("f", PLAIN, None, set="s")
        self.unit("g", PLAIN, PLAIN, set="s")
        rows = json.loads(self.do("plan -o json --set=s --prune --exit-code f", 3).stdout)
        self.assertEqual([(row["change"], row["effect"], row.get("mayMove")) for row in rows],
                         [("content", "restart", None), ("content", "reload", True), ("state", "none", None), ("await", "none", None),
                          ("set", "none", None), ("destroy", "none", None)])
        self.assertEqual(rows[0]["unit"], {"name": "a.service", "desiredState": "launched", "replaces": hash_of(PLAIN)})
        self.assertNotIn("/bin/", str(rows))
        row = json.loads(self.do("plan -o json --set=s --show-values f").stdout)[0]
        self.assertEqual((row["before"]["options"], row["after"]["options"]), (stub_api.parse(PLAIN), stub_api.parse(NEW)))

    def test_a_network_in_use_cannot_change(self):
        self.cluster.add("n@.network", "[Network]\nLabel=a=b\n", "inactive")
        self.cluster.add("a.container", "[Container]\nImage=a\nNetwork=n@1.network\n", "launched")
        self.file("f/n@.network", "[Network]\nLabel=a=c\n")
        self.do("plan f")
        self.file("f/n@.network", "[Network]\nInternal=true\n")
        for command in "plan f", "apply f", "submit --replace f/n@.network":
            self.assertRegex(self.do(command, 1).stderr, "Internal= would have no effect.*fleetctl unload a.container\n")
        self.cluster.add("a.container", "[Container]\nImage=a\nNetwork=n@1.network\n", "inactive")
        self.do("plan f")

    def test_a_volume_cannot_change_under_its_name(self):
        self.cluster.add("v.volume", "[Volume]\nUser=1\n", "inactive")
        self.cluster.units["v.volume"].update(set="s")
        self.file("f/v.volume", "[Volume]\nUser=2\n")
        self.file("g/w.volume", "[Volume]\nUser=2\nVolumeName=systemd-v\n")
        for folder in "fg":
            self.assertIn("User= would have no effect", self.do(f"plan --set=s {folder}", 1).stderr)
        self.file("f/v.volume", "[Volume]\nUser=2\nVolumeName=other\n")
        self.do("plan --set=s f")

    def test_a_change_that_takes_a_new_image_says_so(self):
        text = "[Container]\nImage=example.org/a\nPull=always\n"
        self.cluster.add("a.container", text, "launched")
        for more, renews in ("User=1\n", True), ("[Service]\nNice=1\n", False), ("Pull=missing\n", False):
            self.file("f/a.container", text + more)
            self.assertEqual("may get a new image" in self.do("plan f").stdout, renews, more)

    def test_only_instances_that_change_alike_share_a_line(self):
        self.unit("w@1", PLAIN, NEW)
        self.unit("w@2", PLAIN, NEW + "Nice=1\n")
        self.unit("w@3", PLAIN, NEW + "Nice=2\n")
        self.unit("w@4", PLAIN, NEW, "loaded")
        self.unit("w@5", PLAIN, NEW)
        self.assertEqual(self.headlines(), ["w@1.service, w@5.service changed, restarted one after the other", "w@2.service changed, restarted",
                                            "w@3.service changed, restarted", "w@4.service changed, started"])

    def test_instances_that_start_first_have_their_own_line(self):
        self.unit("w@1", PLAIN + FIRST, NEW + FIRST)
        self.unit("w@2", PLAIN, NEW)
        self.assertEqual(self.headlines(), ["w@1.service changed, started on another machine before the old copy stops", "w@2.service changed, restarted"])

    def test_a_unit_that_starts_first_takes_the_place_of_no_pruned_one(self):
        """An interrupted update has unloaded that one."""
        self.unit("a", PLAIN + FIRST, NEW + FIRST, set="s")
        self.unit("old", PLAIN, None, "inactive", set="s", healthyMs=2000)
        self.assertEqual(self.do("plan --set=s --prune=all f").stdout.count("old.service"), 1)
        self.unit("a", None, NEW + FIRST + "Conflicts=x.service\n")
        self.assertEqual(self.do("plan --set=s --prune=all f").stdout.count("old.service"), 2, "one that may move does")

    def test_what_stops_and_what_runs_on(self):
        self.unit("a", PLAIN, PLAIN)
        self.unit("b", PLAIN, NEW)
        self.unit("c", PLAIN, PLAIN, "inactive")
        self.unit("d", PLAIN, PLAIN + "[Unit]\nDescription=d\n")
        for name in "abc":
            self.file("f/%s.timer" % name, "[Timer]\nOnCalendar=daily\n")
        self.assertEqual(self.headlines(), ["a.service stopped: another unit starts it", "b.service changed, stopped: another unit starts it",
                                            "c.service loaded", "d.service changed, takes effect without a restart"])

    def test_one_faulty_file_stops_all(self):
        self.unit("a", None, PLAIN)
        for text, why in (("# nothing\n", "sets no options"), ("#" * (1024 * 1024 + 1), "the file is larger than"),
                          (GLOBAL + "MachineOf=a.service\n", "Global cannot be used with Peers")):
            self.unit("b", PLAIN, text)
            self.refused("apply f", why)

    def test_another_file_to_bring_along_moves_nothing(self):
        self.unit("a", *(PLAIN + "[X-Fleet]\nFile=env %s\n" % (digit * 40) for digit in "01"))
        self.assertEqual(self.headlines(), ["a.service changed, restarted"])

    def test_a_file_is_warned_of_once(self):
        self.unit("w@", None, PLAIN + "[X-Fleet]\nInstances=2\nZebra=x\n")
        self.assertEqual(self.do("plan f").stderr.count("f/w@.service: "), 1)

    def test_bad_flags_and_failed_reads(self):
        self.unit("a", None, PLAIN)
        self.refused("apply --set=s --prune=yes f", "--prune takes no value but all")
        self.refused("apply --parallel=0 f", "--parallel must be at least 1", 2)
        self.refused("plan --out=none/kept f", "cannot write none/kept")
        self.cluster.refuse[("GET", "/fleet/v1/state")] = (500, "disk full")
        self.refused("apply f", "Error reading the cluster")


class Kept(PlanTest):
    def test_it_has_the_set_and_what_is_pruned(self):
        """It replaces a longer file that others could read."""
        self.unit("a", PLAIN, PLAIN, set="other")
        self.unit("b", PLAIN, None, set="s")
        self.file("kept", "x" * 9999)
        self.do("plan --set=s --take-from=other --prune=all --out=kept f")
        self.assertEqual(os.stat(self.directory + "/kept").st_mode & 0o777, 0o600)
        for flag in ("--prune", "--set=s", "--take-from=other"):
            self.refused("apply kept " + flag, "leave out --prune, --set and --take-from")
        self.unit("b", NEW, None, set="s")
        self.refused("apply kept", "b.service has changed since the plan was made")
        self.unit("b", PLAIN, None, set="s")
        self.unit("later", PLAIN, None, set="s")
        self.do("apply kept")
        self.assertEqual({name: unit["set"] for name, unit in self.cluster.units.items()}, {"a.service": "s", "later.service": "s"})

    def test_a_unit_that_has_changed_its_set_is_left_alone(self):
        self.unit("taken", PLAIN, PLAIN, set="other")
        self.unit("adopted", PLAIN, PLAIN, set="")
        self.unit("changed", PLAIN, NEW, set="s")
        self.unit("pruned", PLAIN, None, set="s")
        self.do("plan --set=s --take-from=other --prune=all --out=kept f")
        for name in ("taken", "adopted", "changed", "pruned"):
            unit = self.cluster.units[f"{name}.service"]
            former, unit["set"] = unit["set"], "third"
            self.refused("apply kept", f"{name}.service has changed since the plan was made")
            unit["set"] = former
        self.unit("later", PLAIN, None, set="s")
        self.assertNotIn("--prune", self.do("apply kept").stdout)

    def test_a_plan_without_former_sets(self):
        self.unit("taken", PLAIN, PLAIN, set="other")
        self.unit("pruned", PLAIN, None, set="third")
        same = {"set": "s", "replaces": stub_api.digest(stub_api.parse(PLAIN))}
        units = [{"name": "pruned.service", "desiredState": "gone"}, {"name": "taken.service", "desiredState": "launched", "options": stub_api.parse(PLAIN)}]
        self.file("kept", json.dumps({"units": [unit | same for unit in units]}))
        self.refused("apply kept", "pruned.service has changed since the plan was made")
        self.cluster.units["pruned.service"]["set"] = "s"
        self.do("apply kept")
        self.assertEqual({name: unit["set"] for name, unit in self.cluster.units.items()}, {"taken.service": "s"})

    def test_other_files_are_no_plans(self):
        unit = {"name": "a.service", "desiredState": "launched", "replaces": "none", "options": stub_api.parse(PLAIN)}
        for lacking in unit:
            self.file("kept", json.dumps({"units": [{key: unit[key] for key in unit if key != lacking}]}))
            self.refused("apply kept", "it is not a plan from 'fleetctl plan --out'")


class Sets(PlanTest):
    def test_joining_touches_nothing_else(self):
        """The flag overrides the folder's file."""
        self.unit("a", PLAIN, PLAIN, set="old")
        self.file("f/fleet.set", "old\n")
        self.refused("apply --set=s --take-from=third f", "a.service belongs to the set old")
        self.do("apply --set=s --take-from=old f")
        self.assertEqual(self.sent(*UNITS), [{"units": [{"name": "a.service", "set": "s", "replaces": hash_of(PLAIN)}]}])
        self.assertEqual(self.sent(*WAIT), [])

    def test_prune_names_content_and_machine(self):
        self.unit("a", PLAIN, None, set="s")
        self.file("f/fleet.set", "s\n")
        self.cluster.trouble[("DELETE", "/fleet/v1/units/a.service")] = ["500"]
        self.do("apply --prune=all f", 1)
        self.do("apply --prune=all f")
        self.assertEqual(self.sent("DELETE", "/fleet/v1/units/a.service?replaces=" + hash_of(PLAIN)), [None])
        self.assertEqual((self.waits("state"), self.awaited("machineID")), (["gone"], IDS[:1]))

    def test_nothing_is_pruned_after_a_failure(self):
        self.unit("new", None, outcome("failed"))
        self.unit("old", PLAIN, None, set="s")
        self.assertIn("  new.service is not up; 'fleetctl status' and 'fleetctl journal' show why\n"
                      "  1 unit to be destroyed was kept for now\n0 of 1 units are as f says.\n", self.do("apply --set=s --prune=all f", 1).stderr)
        self.assertIn("old.service", self.cluster.units)


class Apply(PlanTest):
    def test_how_long_units_are_watched(self):
        """Only what replaces a running unit is watched, unless the user sets a time."""
        for desired, flag, ms in (("launched", "", 2000), ("loaded", "", None), ("loaded", "--healthy-for=3", 3000), ("launched", "--healthy-for=0", None)):
            self.unit("a", PLAIN, NEW, desired)
            self.do("apply f " + flag)
            self.assertEqual(self.waits("healthyMs"), [ms], (desired, flag))

    def test_parallel(self):
        for i in "123":
            self.unit("w@" + i, PLAIN, NEW)
        self.do("apply --parallel=2 f")
        self.assertEqual([len(body["units"]) for body in self.sent(*UNITS)], [2, 1])

    def test_units_with_the_right_content(self):
        """One that has failed is started again; one that is on its way is only waited for."""
        self.unit("b", PLAIN, PLAIN, currentState="inactive")
        self.unit("a", PLAIN, PLAIN)
        self.cluster.states = [{"name": "b.service", "machineID": IDS[0]}, {"name": "a.service", "machineID": IDS[0], "why": "no"}]
        self.do("apply --by=me f")
        self.assertEqual(self.sent(*UNITS), [{"units": [{"name": "a.service", "desiredState": "launched", "healthyMs": 2000, "replaces": hash_of(PLAIN),
                                                         "awaitsRuns": True}]}])
        self.assertEqual(self.awaited("name"), ["a.service", "b.service"])

    def test_what_a_timer_starts_is_only_loaded(self):
        self.unit("a", None, PLAIN)
        self.file("f/a.timer", "[Timer]\nOnCalendar=daily\n")
        self.do("apply --healthy-for=1 f")
        self.assertEqual(list(zip(self.awaited("name"), self.waits("state"), self.waits("healthyMs"))),
                         [("a.service", "loaded", None), ("a.timer", "launched", 1000)])

    def test_every_copy_of_a_new_global_unit_counts(self):
        self.unit("g", None, GLOBAL)
        self.do("apply f")
        self.assertEqual(self.awaited("machineID"), IDS)
        self.unit("h", None, GLOBAL + outcome("failed-once"))
        self.assertIn("h.service is not up", self.do("apply f", 1).stderr)

    def test_a_global_unit_that_fails(self):
        self.unit("g", GLOBAL, GLOBAL + outcome("failed"))
        self.assertIn("on a machine; above is which version runs where", self.do("apply --healthy-for=3 f", 1).stderr)
        self.assertEqual((self.asked("upto"), self.waits("healthyMs")), ([IDS[0], None], [None, 3000, 3000]))
        self.assertIn("and was left there", self.do("apply --no-revert --parallel=2 f", 1).stderr)
        self.assertEqual(self.asked("upto"), IDS[:2])

    def test_the_former_content_is_tried_once(self):
        old, new = outcome("failed"), NEW + outcome("failed")
        self.unit("a", old, new)
        self.assertIn("a.service is not up", self.do("apply --by=me f", 1).stderr)
        self.assertEqual((self.asked("replaces"), self.asked("by")), ([hash_of(old), hash_of(new)], ["me", "me"]))

    def test_content_that_did_not_run_does_not_come_back(self):
        self.unit("a", PLAIN, outcome("failed"), "loaded")
        self.do("apply f", 1)
        self.assertEqual(self.asked("name"), ["a.service"])

    def test_a_slow_unit_holds_up_no_other(self):
        """z comes up only once the second instance has had its turn; then only once a has its former content back."""
        def let_z_up():
            self.unit("z", PLAIN, PLAIN)

        self.unit("w@1", PLAIN, NEW)
        self.unit("w@2", PLAIN, NEW)
        self.unit("z", None, outcome("silent"))
        self.cluster.on_change["w@2.service"] = let_z_up
        self.do("apply f")
        self.assertEqual(self.awaited("name")[-1], "z.service")

        self.unit("a", PLAIN, outcome("failed"))
        self.unit("z", PLAIN, outcome("silent"))
        self.cluster.on_change["a.service"] = lambda: self.cluster.on_change.update({"a.service": let_z_up})
        self.assertIn("3 of 4 units are as f says", self.do("apply f", 1).stderr)

    def test_instances_that_may_move_take_turns(self):
        for i in "12":
            self.unit("w@" + i, PLAIN, PLAIN + "[X-Fleet]\nConflicts=x\n")
        self.do("apply f")
        self.assertEqual(len(self.sent(*UNITS)), 2)

    def test_a_unit_follows_what_it_needs(self):
        """It does not wait for itself, nor for what is not in the folder."""
        self.unit("a", PLAIN, NEW + "[Unit]\nRequires=a.service b.service network.target\n[X-Fleet]\nMachineOf=b.service\n")
        self.unit("b", PLAIN, NEW)
        self.do("apply f")
        self.assertEqual(self.asked("name"), ["b.service", "a.service"])

    def test_one_failed_copy_does_not_give_up_the_others(self):
        self.unit("g", GLOBAL, GLOBAL + NEW)
        self.cluster.states = [{"name": "g.service", "machineID": IDS[0], "systemdActiveState": "failed"}]
        self.do("apply f")
        self.assertEqual(self.asked("upto"), [*IDS, None])

    def test_a_failed_copy_counts_wherever_it_is(self):
        self.unit("g", GLOBAL, GLOBAL)
        self.cluster.states = [{"name": "g.service", "machineID": i, "systemdActiveState": active} for i, active in zip(IDS, ("failed", "active"))]
        self.do("plan --exit-code f", 3)

    def test_a_daemon_that_refuses(self):
        self.unit("a", None, PLAIN)
        self.cluster.trouble.update({UNITS: ["500"], WAIT: ["500"]})
        self.assertIn("  a.service was not created\n", self.do("apply f", 1).stderr)
        self.assertIn("  a.service is still on its way\n", self.do("apply f", 1).stderr)

    def test_many_units_take_several_requests(self):
        self.unit("w@", None, PLAIN + "[X-Fleet]\nInstances=1024\n")
        self.do("apply f")
        self.assertEqual((len(self.cluster.units), len(self.sent(*UNITS))), (1025, 2))


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

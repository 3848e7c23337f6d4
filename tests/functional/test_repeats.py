# SPDX-License-Identifier: Apache-2.0
"""A command that has timed out is repeated: it succeeds only once the machines have done what it asks."""

from harness import ClusterTest, service, wait_for

SITE, GATE = "/tmp/site", "/run/gate"
AWAITS_GATE = f"/bin/sh -c 'until test -e {GATE}; do sleep 0.05; done'"
BRIEFLY = ("--block-attempts=1", "--healthy-for=0")


def stops_slowly(*fleet_lines):
    return service(service_lines=[f"ExecStop={AWAITS_GATE}"], fleet_lines=fleet_lines)


class Repeats(ClusterTest):
    n_machines = 2

    def setUp(self):
        super().setUp()
        self.first = self.machines[0]
        for machine in self.machines:
            machine.exec("rm", "-f", GATE).ok()
        self.addCleanup(self.open_gates)

    def open_gates(self):
        for machine in self.machines:
            machine.exec("touch", GATE).ok()

    def write(self, files):
        self.first.exec("sh", "-c", f"rm -rf {SITE} && mkdir {SITE}").ok()
        for name, text in files.items():
            self.first.exec("sh", "-c", f"cat >{SITE}/{name}", stdin=text).ok()

    def await_one_copy_starting(self):
        wait_for(lambda: sorted(state["systemdActiveState"] for state in self.cluster.states()) == ["activating", "active"], what="one copy is starting")

    def assert_fails_until_stopped(self, names, verb, *arguments):
        for _ in range(2):
            result = self.first.fleetctl(verb, *BRIEFLY, *arguments)
            self.assertEqual((result.rc, "did not reach state inactive" in result.err), (1, True), str(result))
        self.open_gates()
        self.first.fleetctl(verb, *arguments).ok()
        self.assertEqual([machine.main_pid(name) for machine in self.machines for name in names], [0] * 2 * len(names))

    def test_pruning(self):
        kept = {"kept.service": service()}
        self.write({**kept, "old.service": stops_slowly(), "global.service": stops_slowly("Global=true")})
        self.first.fleetctl("apply", "--set=pruning", SITE).ok()
        self.write(kept)
        self.assert_fails_until_stopped(["old.service", "global.service"], "apply", "--set=pruning", "--prune=all", SITE)
        self.assertNotIn("not finished", self.first.fleetctl("plan", "--set=pruning", SITE).err)

    def test_pruning_after_other_commands(self):
        """Neither an apply without --prune nor an empty folder, which makes no release, hides the unit."""
        kept, old = {"kept.service": service()}, {"old.service": stops_slowly()}

        def apply(files, *flags):
            self.write(files)
            return self.first.fleetctl("apply", "--set=between", *flags, SITE)

        apply({**kept, **old}).ok()
        self.assertEqual(apply(kept, "--prune", *BRIEFLY).rc, 1)
        apply(kept).ok()
        self.assertEqual(apply(kept, "--prune", *BRIEFLY).rc, 1)
        self.assertEqual([apply({}, "--prune=all", *BRIEFLY).rc for _ in range(2)], [1, 1])
        # It comes back while its former process is still stopping.
        self.assertEqual([apply(old, *BRIEFLY).rc for _ in range(2)], [1, 1])
        self.open_gates()
        apply(old, "--prune").ok()
        self.assert_active_once("old.service")

    def test_a_rollback_that_prunes(self):
        for files in ({"kept.service": service()}, {"kept.service": service(), "new.service": stops_slowly()}):
            self.write(files)
            self.first.fleetctl("apply", "--set=back", SITE).ok()
        finish = "rollback --set=back --release=1 --exact"
        self.assertIn(f"to finish it: fleetctl {finish}", self.first.fleetctl("rollback", "--set=back", "--exact", *BRIEFLY).err)
        self.assert_fails_until_stopped(["new.service"], *finish.split())

    def test_scaling_down(self):
        for template, text in (("w@.service", stops_slowly()), ("g@.service", stops_slowly("Global=true"))):
            for machine in self.machines:
                machine.exec("rm", "-f", GATE).ok()
            self.cluster.put_unit(template, text)
            self.first.fleetctl("submit", template).ok()
            self.first.fleetctl("scale", "--healthy-for=0", f"{template}=1").ok()
            self.assert_fails_until_stopped([template.replace("@", "@1")], "scale", f"{template}=0")

    def test_a_global_unit_that_one_machine_has_not_started(self):
        self.first.exec("touch", GATE).ok()
        self.write({"g.service": service(service_lines=[f"ExecStartPre={AWAITS_GATE}"], fleet_lines=["Global=true"])})
        pid = self.first.exec("sh", "-c", f"fleetctl apply {SITE} >/dev/null 2>&1 & echo $!").ok().strip()
        self.await_one_copy_starting()
        self.first.exec("kill", "-KILL", pid).ok()
        for _ in range(3):
            result = self.first.fleetctl("apply", *BRIEFLY, SITE)
            self.assertEqual(result.rc, 1, str(result))
        self.open_gates()
        self.first.fleetctl("apply", SITE).ok()
        self.assertTrue(all(machine.is_active("g.service") for machine in self.machines))
        self.assertIn("Nothing to do", self.first.fleetctl("apply", SITE).ok())

        # A start that fleet has not asked for, as after a boot, holds up no apply.
        self.machines[1].exec("sh", "-c", f"rm {GATE} && systemctl restart --no-block g.service").ok()
        self.await_one_copy_starting()
        self.assertIn("Nothing to do", self.first.fleetctl("apply", *BRIEFLY, SITE).ok())

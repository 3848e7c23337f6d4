# SPDX-License-Identifier: Apache-2.0
"""A timer with Persistent=true fires once in the cluster, whatever becomes of its machine."""

import time

from harness import TTL_S, ClusterTest, service, wait_for

RUN = "/bin/sh -c 'echo begins >>/root/%N; while test -e /run/slow-%N; do sleep 0.1; done; echo ends >>/root/%N'"
ONCE = ["begins", "ends"]


def runs(machine, name):
    path = machine.root / "root" / name
    return path.read_text().split() if path.exists() else []


class PersistentTimers(ClusterTest):
    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def start(self, *names, lines=()):
        """Start timers on one machine that are not due for a year. Return that machine and the other."""
        for name in names:
            self.cluster.put_unit(f"{name}.service", service(RUN, service_lines=["Type=oneshot", *lines], fleet_lines=["MachineOf=anchor.service"]))
        self.cluster.start({"anchor.service": service()}).ok()
        self.cluster.fleetctl("load", *names).ok()
        self.make_due(365 * 86400, *names)
        first = self.cluster.placed_on("anchor.service")
        return first, next(machine for machine in self.machines if machine is not first)

    def make_due(self, in_s, *names):
        """However long this takes, the time is after the timers' first start, so they owe one run."""
        due = time.strftime("%F %T UTC", time.gmtime(time.time() + in_s))
        for name in names:
            self.cluster.put_unit(f"{name}.timer", f"[Timer]\nOnCalendar={due}\nAccuracySec=1ms\nPersistent=true\n[X-Fleet]\nMachineOf=anchor.service\n")
        self.cluster.fleetctl("start", "--replace", *(f"{name}.timer" for name in names)).ok()

    def wait_elapsed(self, machine, *names):
        wait_for(lambda: all(machine.show(f"{name}.timer", "SubState") == "elapsed" for name in names), 30, "no run is due any more")

    def facts(self, machine, name, member):
        """The timer's state, once it has this member."""
        state = self.cluster.record(f"state/{machine.id}/{name}.timer") or {}
        return member in state and state

    def test_runs_of_timers_around_a_power_cut(self):
        first, second = self.start("done", "cut", "missed")
        started = self.cluster.record("job/done.timer")["last"]
        self.assertNotIn("lastRun", wait_for(lambda: self.facts(first, "done", "nextRun"), 30))
        (first.root / "run/slow-cut").touch()
        (first.root / "run/slow-missed").touch()  # in case the power cut comes late
        self.make_due(1, "done", "cut")
        wait_for(lambda: runs(first, "cut") and self.cluster.record("job/done.timer")["last"] > started, what="one has ended, one runs")
        self.assertEqual(runs(first, "done"), ONCE)
        self.make_due(2, "missed")
        first.power_off()
        self.wait_elapsed(second, "done", "cut", "missed")
        self.assertEqual([runs(second, name) for name in ("done", "cut", "missed")], [[], ONCE, ONCE])
        wait_for(lambda: self.facts(second, "done", "lastRun"), 30, "the run on the first machine is still the last")

    def test_a_run_ends_on_the_machine_that_hands_its_timer_over(self):
        first, second = self.start("long", lines=["ExecStopPost=/bin/sleep 0.5"])  # which a stop would cancel
        (first.root / "run/slow-long").touch()
        self.addCleanup((first.root / "run/slow-long").unlink, missing_ok=True)  # else a failure keeps the machine from leaving
        self.make_due(1, "long")
        wait_for(lambda: runs(first, "long"), what="it runs")
        first.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        text = f"waits for machine {first.name}, which may still run it"
        wait_for(lambda: (self.cluster.record(f"state/{second.id}/long.timer") or {}).get("waits") == text and not first.is_active("long.timer"))
        (first.root / "run/slow-long").unlink()
        self.wait_elapsed(second, "long")
        self.assertEqual([runs(first, "long"), runs(second, "long")], [ONCE, []])
        wait_for(lambda: first.show("fleet.service", "ActiveState") == "inactive", 20, "it has left")

    def test_a_run_that_a_boot_cut_short_begins_again(self):
        first, second = self.start("again")
        (first.root / "run/slow-again").touch()
        self.make_due(1, "again")
        wait_for(lambda: runs(first, "again"), what="it runs")
        second.exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        first.power_off()
        first.power_on()
        self.wait_elapsed(first, "again")
        self.assertEqual(runs(first, "again"), ["begins", *ONCE])

    def test_a_run_that_an_orderly_reboot_cut_short_begins_again(self):
        """The service takes a while to stop, so fleetd sees it end."""
        first, second = self.start("orderly", lines=["ExecStopPost=/bin/sleep 1"])
        (first.root / "run/slow-orderly").touch()
        self.make_due(1, "orderly")
        wait_for(lambda: runs(first, "orderly"), what="it runs")
        second.exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        first.exec("systemctl", "reboot")
        wait_for(lambda: runs(first, "orderly") == ["begins", *ONCE], 30, "it has run again")

# SPDX-License-Identifier: Apache-2.0
"""Timers on one machine: a reload of systemd does not change when they fire."""

import re

import tiers
from harness import ClusterTest, let_pass, service, wait_for

TIMERS = {
    "fired.timer": "[Timer]\nOnActiveSec=0\nOnUnitActiveSec=10h\n",
    "waits.timer": "[Timer]\nOnActiveSec=10h\n",
}
# The units that systemctl prints, as systemd.time(7) defines them. The times count from the boot of the host, however long ago.
SECONDS = {"y": 31557600, "month": 2629800, "w": 604800, "d": 86400, "h": 3600, "min": 60, "s": 1, "ms": 1e-3, "us": 1e-6}
# systemd converts a timer's times by reading two clocks in turn. On a busy host, it may wait for a processor in between.
SLACK_S = 0.1


def seconds(text):
    """Convert a time span of systemctl, such as 1d 11h 10min 56.294427s."""
    return sum(float(number) * SECONDS[unit] for number, unit in re.findall(r"([0-9.]+)([a-z]+)", text))


class Timers(ClusterTest):
    n_machines = 1

    def setUp(self):
        super().setUp()
        self.machine = self.machines[0]
        once = service("/bin/true", service_lines=["Type=oneshot"])
        for name, text in {"fired.service": once, "waits.service": once}.items():
            self.machine.put_unit(name, text)
        self.machine.fleetctl("load", "fired.service", "waits.service").ok()
        # systemd reloads for other.service, because dep.service refers to it.
        self.cluster.start({"other.service": service(), "dep.service": "[Unit]\nWants=other.service\n" + service()}).ok()
        self.cluster.start(TIMERS).ok()
        wait_for(lambda: self.last_trigger() and self.machine.show("fired.timer", "SubState") == "waiting", what="the timer has fired")
        let_pass(3 * SLACK_S)  # so that a timer that begins again is off by more than the slack

    def last_trigger(self):
        return self.machine.show("fired.timer", "LastTriggerUSecMonotonic").strip("0")

    def times(self):
        """Return when each timer fired last and fires next."""
        shown = [self.machine.show(name, "LastTriggerUSecMonotonic", "NextElapseUSecMonotonic") for name in TIMERS]
        return [seconds(text) for pair in shown for text in pair]

    def assert_times(self, expected):
        for found, wanted in zip(self.times(), expected):
            self.assertAlmostEqual(found, wanted, delta=SLACK_S)

    def replace(self, name, text):
        self.machine.put_unit(name, text)
        self.machine.fleetctl("start", "--replace", name).ok()

    @tiers.trixie
    def test_a_change_of_another_unit_fires_no_timer(self):
        before = self.times()
        for seconds in 1001, 1002:
            self.replace("other.service", service(f"/bin/sleep {seconds}"))
            self.assertEqual(self.machine.show("other.service", "NeedDaemonReload"), "no")
            self.assertIn("00-fleet-timer.conf", self.machine.show("fired.timer", "DropInPaths"), "systemd was reloaded")
            self.assert_times(before)
        self.machine.exec("systemctl", "daemon-reload").ok()
        self.assert_times(before)

    def test_a_started_timer_fires_as_its_file_says(self):
        self.replace("other.service", service("/bin/sleep 1001"))
        for commands in [["restart"], ["stop", "start"]]:
            with self.subTest(commands):
                before = self.last_trigger()
                for command in commands:
                    self.machine.fleetctl(command, "fired.timer").ok()
                wait_for(lambda: self.last_trigger() != before, what="the timer fires")
                self.assertNotIn("00-fleet-timer.conf", self.machine.show("fired.timer", "DropInPaths"))

    def test_a_timer_that_systemd_restarts_counts_from_then(self):
        self.replace("other.service", service("/bin/sleep 1001"))
        self.assertIn("00-fleet-timer.conf", self.machine.show("fired.timer", "DropInPaths"))
        before = self.last_trigger()
        self.machine.exec("systemctl", "restart", "fired.timer").ok()
        wait_for(lambda: self.last_trigger() not in (before, ""), what="the timer fires")

    def test_a_job_that_exits_with_0_when_stopped_runs_again(self):
        runs = self.machine.root / "root" / "trapped"
        command = "/bin/sh -c 'trap \"exit 0\" TERM; echo run >>/root/trapped; sleep 1000 & wait'"
        self.machine.put_unit("job.service", service(command, service_lines=["Type=oneshot"]))
        self.machine.fleetctl("start", "--no-block", "job.service").ok()
        wait_for(runs.exists, what="the job runs")
        # The next daemon has no request to systemd whose result would tell.
        self.machine.exec("systemctl", "restart", "fleet.service").ok()
        self.cluster.start({"later.service": service()}).ok()
        self.machine.exec("systemctl", "stop", "job.service").ok()
        wait_for(lambda: runs.read_text() == "run\nrun\n", what="the job runs again")

    def test_a_crash_before_the_reload_fires_no_timer(self):
        before = self.times()
        self.machine.exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "fleet.service")
        self.machine.exec("touch", "/run/fleet/units/.reload").ok()
        wait_for(lambda: "00-fleet-timer.conf" in self.machine.show("fired.timer", "DropInPaths"), what="the next daemon has systemd reload")
        self.assert_times(before)

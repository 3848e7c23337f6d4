# SPDX-License-Identifier: Apache-2.0
"""States say how a unit's last run has ended, how often it was restarted, and when a timer fires: also after systemd has started the unit
again, and after a restart of fleetd."""

import contextlib
import json
import subprocess

from harness import PREFIX, ClusterTest, service, wait_for
from tiers import trixie

# Each line that is written to the pipe is the exit status of one run.
CRASHER = "/bin/sh -c 'read status </run/crash; exit $status'"
RESTARTS = ["Restart=always", "RestartSec=10ms"]


class Facts(ClusterTest):
    n_machines = 1
    ttl_s = 60

    def setUp(self):
        super().setUp()
        self.machine = self.machines[0]
        self.machine.exec("sh", "-c", "rm -f /run/crash /run/sick; mkfifo /run/crash").ok()

    def state(self, name):
        return self.cluster.api("GET", f"/fleet/v1/state/{name}?facts=true").body

    def wait_state(self, name, **wanted):
        def matches():
            state = self.state(name)
            self.assertEqual({key: state.get(key) for key in wanted}, wanted, state)
            return state

        return wait_for(matches, 30)

    def crash(self, status):
        former = self.machine.main_pid("a.service")
        self.machine.exec("sh", "-c", f"echo {status} >/run/crash").ok()
        wait_for(lambda: self.machine.main_pid("a.service") not in (0, former), 30, "it runs again")

    @contextlib.contextmanager
    def slow_systemd(self):
        """It pauses after each message that it sends, so fleetd gets its signals one by one."""
        command = ["strace", "--output=/dev/null", "--trace=sendmsg", "--inject=sendmsg:delay_exit=30ms", "--attach", self.cluster.lab.pid("machine", "m1")]
        with subprocess.Popen(list(map(str, command)), stderr=subprocess.PIPE, text=True) as tracer:
            try:
                self.assertIn(" attached", tracer.stderr.readline())
                yield
            finally:
                tracer.terminate()

    def columns(self, command, fields, name):
        return self.cluster.fleetctl(command, "--no-legend", "--fields=" + fields, name).ok().split()

    def state_revisions(self):
        return {key: revision for key, revision in self.cluster.records().items() if key.startswith("state/")}

    def test_restarts_are_counted_across_a_restart_of_fleetd(self):
        self.cluster.start({"a.service": service(CRASHER, service_lines=RESTARTS), "b.service": service()}).ok()
        self.crash(3)
        self.crash(3)
        before = self.wait_state("a.service", systemdSubState="running", restarts=2, result="exit-code", exitStatus=3)
        self.assertRegex(before["fell"], r"^it exited with status 3, restarted 2 times in \d+ s$")
        self.assertNotIn("restarts", self.cluster.api("GET", "/fleet/v1/state/a.service").body)
        self.assertIn(before["fell"], self.cluster.fleetctl("doctor").out)
        for command in ("list-units", "list-unit-files"):
            self.assertEqual(self.columns(command, "restarts,result,exit,why", "a"), ["2", "exit-code", "3"] + before["fell"].split())

        # The answer to a request for another unit shows that the new daemon has reported.
        revisions = self.state_revisions()
        self.machine.end_daemon()
        self.machine.exec("systemctl", "daemon-reload").ok()
        self.machine.begin_daemon()
        self.cluster.start({"c.service": service()}).ok()
        self.assertEqual({key: self.state_revisions()[key] for key in revisions}, revisions)

        self.machine.end_daemon()
        wait_for(lambda: int(self.machine.exec("date", "+%s").ok()) > before["since"], 30, "the next second")
        self.crash(4)
        self.machine.begin_daemon()
        self.assertGreater(self.wait_state("a.service", restarts=3)["since"], before["since"])

        self.cluster.fleetctl("restart", "a.service").ok()
        self.wait_state("a.service", systemdSubState="running", restarts=None, result=None, fell=None)

    @trixie
    def test_only_the_last_end_of_a_run_is_stored(self):
        """systemd passes through "failed" or "inactive" before a restart, and here forgets the last failure at once."""
        lines = [*RESTARTS, "RestartPreventExitStatus=9", "[Unit]", "StartLimitIntervalSec=0", "CollectMode=inactive-or-failed"]
        self.cluster.start({"a.service": service(CRASHER, service_lines=lines)}).ok()
        key = f"state/{self.machine.id}/a.service"
        revision = self.state_revisions()[key]
        with self.slow_systemd():
            for n_restarts, status in enumerate([3, 0], 1):
                self.crash(status)
                self.wait_state("a.service", systemdSubState="running", restarts=n_restarts)
        self.machine.exec("sh", "-c", "echo 9 >/run/crash").ok()
        self.wait_state("a.service", systemdActiveState="failed", exitStatus=9)

        # The command fails at the last state, which ends the watch.
        command = "! printenv ETCD_WATCH_VALUE | grep -q 'status 9'"
        seen = self.cluster.lab.call("etcdctl", "watch", f"--rev={revision}", PREFIX + key, "--", "sh", "-c", command)
        states = [json.loads(line) for line in seen.out.splitlines() if line.startswith("{")]
        self.assertEqual([state.get("exitStatus") for state in states if state["active"] in ("failed", "inactive")], [9])
        self.assertEqual(self.state("a.service")["systemdActiveState"], "failed")

    def test_causes(self):
        check = ["HealthCheck=exec /bin/sh -c '! rm /run/sick'", "HealthCheckInterval=1s", "HealthCheckFailures=1"]
        self.cluster.start({"killed.service": service(), "sick.service": service(fleet_lines=check),
                            "hung.service": service(service_lines=["WatchdogSec=1", "WatchdogSignal=SIGKILL"]),
                            "slow.service": service(service_lines=["RuntimeMaxSec=1"])})
        self.machine.exec("sh", "-c", "systemctl kill --signal=KILL killed.service; touch /run/sick").ok()
        self.wait_state("killed.service", result="signal", signal=9, fell="it was killed by signal 9/KILL")
        self.wait_state("hung.service", result="watchdog")
        self.wait_state("slow.service", result="timeout")
        self.wait_state("sick.service", systemdSubState="running", result="health-check", restarts=1)

    def test_a_failed_run_of_a_timer(self):
        self.cluster.put_unit("dump.service", service("/bin/sh -c 'exit 5'", service_lines=["Type=oneshot"]))
        self.cluster.fleetctl("load", "dump.service").ok()
        self.cluster.start({"backup.timer": "[Timer]\nUnit=dump.service\nOnActiveSec=10ms\nOnUnitActiveSec=1h\nAccuracySec=1ms\n"}).ok()
        self.wait_state("dump.service", systemdActiveState="failed", result="exit-code", exitStatus=5, fell="it exited with status 5")

        def listed():
            return [row for row in json.loads(self.cluster.fleetctl("list-timers", "-o", "json").ok()) if "nextRun" in row and "lastRun" in row]

        (row,) = wait_for(listed, 30)
        self.assertEqual((row["name"], row["result"], row["why"]), ("backup.timer", "exit-code", "dump.service exited with status 5"))
        self.assertAlmostEqual(row["nextRun"] - row["lastRun"], 3600, delta=60)
        self.assertGreater(row["runMs"], 0)

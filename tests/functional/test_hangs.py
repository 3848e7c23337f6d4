# SPDX-License-Identifier: Apache-2.0
"""journald or systemd hangs, and other services have filled its queue: the machine stays a member, and no unit moves."""

import contextlib
import os
import signal
import socket

from harness import TTL_S, ClusterTest, let_pass, service, wait_for
from watch import Watch

UNITS = {"w1.service": service(), "w2.service": service(), "w3.service": service(), "only.service": service(fleet_lines=["Exclusive=true"])}


def fill(path, message):
    """Fill the queue, as other services do, until a sender would have to wait."""
    with contextlib.suppress(BlockingIOError):
        while True:
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as sender:
                sender.sendto(message, str(path))


class Hangs(ClusterTest):
    store_apart = True
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.cluster.start(UNITS).ok()
        self.machine = self.cluster.placed_on("only.service")
        self.daemon = self.machine.daemon_pid()
        self.records = self.machine_records()
        self.watch = Watch(self.cluster, UNITS)
        self.watch.__enter__()
        self.addCleanup(self.watch.__exit__)

    def machine_records(self):
        return {key: value for key, value in self.cluster.records("create_revision").items() if key.startswith("machine/")}

    def unhealthy(self):
        return self.cluster.record(f"machine/{self.machine.id}").get("unhealthy")

    def assert_nothing_happened(self):
        self.assertEqual(self.machine_records(), self.records, "all were members all along")
        self.assertEqual(self.watch.changed(), {}, "each ran all along, once")

    def test_a_journald_that_hangs_costs_log_lines_only(self):
        journald = str(self.machine.main_pid("systemd-journald.service"))
        self.machine.exec("kill", "-STOP", journald).ok()
        try:
            fill(self.machine.root / "run/systemd/journal/socket", b"MESSAGE=a service logs\n")
            self.machine.exec("kill", "-HUP", str(self.daemon)).ok()  # so that it logs something
            let_pass(3 * self.cluster.ttl_s)
            self.assert_nothing_happened()
        finally:
            self.machine.exec("kill", "-CONT", journald).ok()
        wait_for(lambda: "lost while the journal did not take any" in self.machine.journal(), 10, "the log says how many lines it lacks")
        self.assertEqual(self.machine.daemon_pid(), self.daemon)

    def test_a_systemd_that_hangs_is_told_later(self):
        init = int((self.cluster.lab.state / "machine" / self.machine.name / "pid").read_text().split()[0])
        other = next(machine for machine in self.cluster.machines if machine is not self.machine)
        other.exec("sh", "-c", "mkdir -p /tmp/site && cat >/tmp/site/only.service", stdin=UNITS["only.service"]).ok()
        os.kill(init, signal.SIGSTOP)
        try:
            fill(self.machine.root / "run/systemd/notify", b"WATCHDOG=1")
            self.machine.exec("kill", "-HUP", str(self.daemon)).ok()  # so that it reports the reload
            let_pass(3 * self.cluster.ttl_s)
            self.assert_nothing_happened()
            self.assertEqual(self.unhealthy(), "its systemd does not answer")
            self.assertIn("is unhealthy: its systemd does not answer", other.fleetctl("top").out)
            # The last reports no longer show that the folder is applied.
            rc, out, err = other.fleetctl("apply", "--block-attempts=1", "/tmp/site")
            self.assertEqual((rc, "systemd on its machine does not answer" in out), (1, True), out + err)
            self.cluster.put_unit("g.service", service(fleet_lines=["Global=true"]))
            other.fleetctl("start", "--no-block", "g.service").ok()
            wait_for(lambda: (self.cluster.record(f"state/{self.machine.id}/g.service") or {}).get("stale"), what="a unit that it cannot load is reported")
        finally:
            os.kill(init, signal.SIGCONT)
        wait_for(lambda: not self.unhealthy(), what="it is healthy again")
        other.fleetctl("apply", "/tmp/site").ok()
        self.machine.exec("systemctl", "reload", "fleet.service").ok()
        wait_for(lambda: self.machine.show("fleet.service", "ActiveState", "MainPID") == ["active", str(self.daemon)], what="the reload has ended")
        self.assert_nothing_happened()

# SPDX-License-Identifier: Apache-2.0
"""`fleetd init --replicated` and `fleetd join --store`. tests/soak has the cases that take long."""

import unittest

import tiers
from harness import ClusterTest, keep_journals_if_failed, service, wait_for
from joined import PKI, JoinedCluster, store_arguments

FAILED, REFUSED_THERE = 1, 4
LONG_TTL_S = 90  # no move, on any host, takes half as long


def fleetd(machine, *arguments):
    return machine.exec("fleetd", *arguments, timeout_s=240)


@tiers.twice
class Replicated(unittest.TestCase):
    def assert_fails(self, result, status, pattern):
        self.assertEqual(result.rc, status, str(result))
        self.assertRegex(result.err, pattern)

    def knock(self, machine, other, certificate):
        """Ask the peer port of `other` for its version."""
        files = "--cacert", f"{PKI}/peers-ca.pem", "--cert", f"{PKI}/{certificate}", "--key", f"{PKI}/machine.key"
        return machine.exec("curl", "-sSf", "--http1.1", *files, f"https://{other.address}:4380/version")

    def test_the_store_moves_and_grows_while_its_units_run(self):
        self.cluster = cluster = JoinedCluster(ClusterTest.install_root, 2, ttl_s=LONG_TTL_S)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        self.addCleanup(lambda: self.assertEqual(cluster.new_sanitizer_reports(), []))
        m1, m2 = machines = cluster.machines
        units = {f"on-{m.name}.service": service(fleet_lines=[f"MachineID={m.id}", "Exclusive=true"]) for m in machines}
        cluster.start(units).ok()
        pids = [m.active_services(units) for m in machines]

        address, token = store_arguments(fleetd(m1, "init", "--replicated").ok())
        wait_for(lambda: m2.api("GET", "/fleet/v1/cluster").body.get("members"), 30, "m2 follows by itself")

        self.assert_fails(fleetd(m2, "join", "--store", address, cluster.token), REFUSED_THERE, "create-token --store")
        m2.exec("sh", "-c", "mkdir /run/other && cat >/run/other/etcd && chmod +x /run/other/etcd", stdin="#!/bin/sh\necho etcd Version: 3.99.0\n").ok()
        self.assert_fails(m2.exec("env", "PATH=/run/other:/usr/sbin:/usr/bin", "fleetd", "join", "--store", address, token), REFUSED_THERE, "has etcd 3.99")
        self.assertFalse((m2.root / "var/lib/fleet/authority").exists())

        self.assertRegex(fleetd(m2, "join", "--store", address, token).ok(), r"(?s)as a learner.*promoted")
        members = wait_for(lambda: m1.api("GET", "/fleet/v1/cluster").body["members"], 30, "the store answers")
        self.assertEqual([member["machine"] for member in members].count(m2.id), 1)
        self.knock(m2, m1, "peer.pem").ok()
        self.assertNotEqual(self.knock(m2, m1, "machine.pem").rc, 0)
        m1.exec("systemctl", "stop", "fleet-authority.socket").ok()
        self.assertIn(f"m2 ({m2.address}) cannot reach TCP port 4444 of m1 ({m1.address})", m2.fleetctl("doctor").out)
        m2.exec("bash", "-c", ": </dev/tcp/::1/4443").ok()
        login = m2.fleetctl("--request-timeout=30", "invite", "-q", "anna").ok().strip()
        m1.exec("env", "HOME=/run/anna", "fleetctl", "--request-timeout=30", "login", m2.address, login).ok()
        m1.exec("systemctl", "start", "fleet-authority.socket").ok()

        self.assertNotIn("Changed:", fleetd(m1, "init", "--replicated").ok())
        self.assertNotIn("Changed:", fleetd(m2, "join", "--store", address, token).ok())
        self.assert_fails(fleetd(m1, "replace-authorities"), FAILED, "the store has 2 members")
        self.assertEqual([m.active_services(units) for m in machines], pids)

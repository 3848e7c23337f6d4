# SPDX-License-Identifier: Apache-2.0
"""Machines get new addresses, as in docs/guides/recovery.md. The members of a replicated store take minutes: see tests/soak/test_renumber_members.py."""

import itertools
import json
import threading
import unittest
from contextlib import contextmanager

from harness import ClusterTest, keep_journals_if_failed, service, wait_for
from joined import PKI, JoinedCluster, join_arguments

LONG_TTL_S = 90  # no step, on any host, takes half as long


def fleetd(machine, *arguments):
    return machine.exec("fleetd", *arguments, timeout_s=240)


def ip(machine, verb, address):
    machine.exec("ip", "address", verb, address, "dev", "eth0").ok()


def renumber(machine):
    """Give it the next address, and return the former one."""
    former, (network, _, last) = machine.address, machine.address.rpartition(".")
    machine.address = f"{network}.{int(last) + 20}"
    ip(machine, "delete", f"{former}/16")
    ip(machine, "add", f"{machine.address}/16")
    machine.exec("ip", "route", "add", "default", "via", "10.77.0.254").ok()
    return former


def etcdctl(machine, *arguments, port=4379):
    files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
    return machine.exec("etcdctl", f"--endpoints=https://127.0.0.1:{port}", "--command-timeout=2s", *files, *arguments)


class RenumberTest(unittest.TestCase):
    @contextmanager
    def no_write_is_lost(self, machine, port=4379):
        """Write before, during and after the block."""
        acknowledged, is_over = set(), threading.Event()

        def write():
            while not is_over.wait(0.3):
                if etcdctl(machine, "put", key := f"/written/{next(self.numbers)}", "", port=port).rc == 0:
                    acknowledged.add(key)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_for(lambda: acknowledged, 30)
            yield
        finally:
            is_over.set()
            writer.join()
        stored = wait_for(lambda: etcdctl(machine, "get", "/written/", "--prefix", "--keys-only", port=port).ok().split(), 30)
        self.assertEqual(acknowledged - set(stored), set())

    def assert_whole(self, *members):
        """Every machine is in the cluster at its address, and so is every member of the store."""
        machines = self.cluster.machines
        addresses = {m.address for m in machines}
        for machine in machines:
            wait_for(lambda m=machine: {entry["primaryIP"] for entry in m.api("GET", "/fleet/v1/machines").body["machines"]} == addresses, 60)
            listed = machine.api("GET", "/fleet/v1/cluster").body.get("members", [])
            self.assertEqual([member["url"] for member in listed], [f"https://{m.address}:4379" for m in members])
        if members:
            listed = json.loads(etcdctl(members[0], "member", "list", "-w", "json").ok())["members"]
            self.assertCountEqual([member["peerURLs"] + member["clientURLs"] for member in listed],
                                  [[f"https://{m.address}:4380", f"https://{m.address}:4379"] for m in members])
        self.assertEqual([m.active_services(self.units) for m in machines], self.pids)

    def setUp(self):
        self.cluster = cluster = JoinedCluster(ClusterTest.install_root, 3, ttl_s=LONG_TTL_S)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        self.addCleanup(lambda: self.assertEqual(cluster.new_sanitizer_reports(), []))
        machines = cluster.machines
        self.units = {f"on-{m.name}.service": service(fleet_lines=[f"MachineID={m.id}"]) for m in machines}
        cluster.start(self.units).ok()
        self.pids = [m.active_services(self.units) for m in machines]
        self.numbers = itertools.count()


class Renumber(RenumberTest):
    def built_in_store(self, m1, m2, m3):
        m1.exec("sh", "-c", f"echo store_listen=127.0.0.1:2379,{m1.address}:2379 >>/etc/fleet/fleet.conf && systemctl restart fleet").ok()
        with self.no_write_is_lost(m1, 2379):
            renumber(m1)
            self.assertIn("give --address", fleetd(m1, "init").err)
            self.assertEqual(join_arguments(fleetd(m1, "init", "--address", m1.address).ok())[0], m1.address)
            for machine in m2, m3:
                fleetd(machine, "follow", m1.address).ok()
        self.assertIn("Unchanged:", fleetd(m2, "follow", m1.address).ok())
        self.assertEqual(m2.exec("cat", f"{PKI}/authorities").ok().split(), [f"{m1.address}:4444"])
        self.assert_whole()

    def ordinary_machine(self, machine):
        renumber(machine)
        self.assert_whole()
        wait_for(lambda: f"IP Address:{machine.address}" in machine.exec("openssl", "x509", "-noout", "-text", "-in", f"{PKI}/machine.pem").ok(), 60)

    def test_a_machine_and_the_built_in_store_can_be_renumbered(self):
        machines = self.cluster.machines
        self.built_in_store(*machines)
        self.ordinary_machine(machines[2])
        wait_for(lambda: machines[0].fleetctl("doctor").ok(), 30)

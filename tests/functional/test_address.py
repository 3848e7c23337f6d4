# SPDX-License-Identifier: Apache-2.0
"""The address by which each machine is known, on networks where it is hard to find."""

import os
import unittest

from doctor import beside_open_store
from harness import Cluster, ClusterTest, keep_journals_if_failed, service, wait_for

# The address and gateway that VirtualBox gives to every machine.
NAT = """
ip link add nat0 type bridge && ip link add natp type veth peer name natq && ip link set natp master nat0 && ip link set natp up && ip link set natq up &&
ip address add 10.0.2.15/24 dev nat0 && ip link set nat0 up && ip route replace default via 10.0.2.2 dev nat0
"""
START = "mkdir -p /etc/fleet && cat >/etc/fleet/fleet.conf && systemctl start fleet.socket && systemctl restart fleet.service"


class Address(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(ClusterTest.install_root, 3, n_etcd=0, configured=False)
        self.machines = self.cluster.machines
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def on_all(self, script):
        for machine in self.machines:
            machine.exec("sh", "-c", script).ok()

    def start(self, machine, *lines):
        machine.exec("sh", "-c", START, stdin="".join(f"{line}\n" for line in ("agent_ttl=3s", *lines))).ok()

    def start_all(self, *lines, listen=None, store=None):
        """The first machine serves its store to the others."""
        first, *others = self.machines
        self.start(first, f"store_listen={listen or first.address + ':2379'}", *lines)
        for machine in others:
            self.start(machine, f"etcd_servers=http://{store or first.address}:2379", *lines)
        self.cluster.wait_for_machines(self.machines)

    def addresses(self):
        return {entry["id"]: entry.get("primaryIP", "") for entry in self.cluster._list("machines", "machines")}

    def await_addresses(self, *addresses, timeout_s=5):
        expected = {machine.id: address for machine, address in zip(self.machines, addresses)}
        wait_for(lambda: self.addresses() == expected, timeout_s, f"{expected}, and not {self.addresses()}")

    def own(self):
        return [machine.address for machine in self.machines]

    def test_behind_a_nat(self):
        self.on_all(NAT)
        self.start_all()
        self.await_addresses(*self.own())
        self.assertIn("3 machines, 3 answers", beside_open_store(self.cluster.fleetctl("doctor")).ok())

    def test_behind_a_nat_with_a_store_that_listens_everywhere(self):
        """The machine learns its address from the others' connections, which come after it has joined."""
        self.on_all(NAT)
        self.start_all(listen="0.0.0.0:2379")
        self.await_addresses(*self.own())

    def test_etcd_on_every_machine(self):
        """Each machine uses its own member over the loopback, so that connection does not reveal the address for other machines."""
        self.on_all(NAT)
        members = ",".join(f"{machine.name}=http://{machine.address}:2380" for machine in self.machines)
        for machine in self.machines:
            peer, client = f"http://{machine.address}:2380", "http://127.0.0.1:2379"
            machine.exec("systemd-run", "--unit=etcd-here", f"--setenv=ETCD_UNSUPPORTED_ARCH={os.uname().machine}", "etcd", "--name", machine.name, "--data-dir", "/var/lib/etcd-here",
                         "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client,
                         "--initial-cluster", members).ok()
        for machine in self.machines:
            self.start(machine, "etcd_servers=http://127.0.0.1:2379")
        self.cluster.wait_for_machines(self.machines)
        self.await_addresses(*self.own())

    def test_no_default_route(self):
        self.on_all("ip route delete default")
        self.start_all()
        self.await_addresses(*self.own())

    def test_ipv6_alone(self):
        addresses = [f"fd00:77::{number}" for number in (11, 12, 13)]
        for machine, address in zip(self.machines, addresses):
            machine.exec("sh", "-c", f"ip route delete default; ip -4 address flush dev eth0 && ip address add {address}/64 dev eth0 nodad").ok()
        self.start_all(listen=f"[{addresses[0]}]:2379", store=f"[{addresses[0]}]")
        self.await_addresses(*addresses)

    def test_another_address_while_fleet_runs(self):
        self.start_all()
        self.cluster.start({"calm.service": service(fleet_lines=[f"MachineID={self.machines[1].id}"])}).ok()
        first, moved, last = self.machines
        before = moved.daemon_pid(), moved.main_pid("calm.service")
        moved.exec("sh", "-c", f"ip address delete {moved.address}/16 dev eth0; sleep .2; ip address add 10.77.9.9/16 dev eth0; ip route add default via 10.77.0.254").ok()
        wait_for(lambda: "The address of this machine is 10.77.9.9 now" in moved.journal(), 2, "it is noticed")
        self.await_addresses(first.address, "10.77.9.9", last.address, timeout_s=6)
        self.assertEqual((moved.daemon_pid(), moved.main_pid("calm.service")), before)

    def test_one_address_for_all(self):
        """All machines have the same address, from a copied configuration: doctor reports it, and fleetctl does not connect there."""
        shared = self.machines[1].address
        self.start_all(f"public_ip={shared}")
        self.cluster.start({"far.service": service(fleet_lines=[f"MachineID={self.machines[2].id}"])}).ok()
        told = self.cluster.fleetctl("doctor")
        self.assertEqual(told.rc, 1, str(told))
        self.assertRegex(told.out, rf"! {shared}: 3 machines have this address.*\n +What to do: set public_ip")
        for machine in self.machines:
            self.assertRegex(told.out, rf"cannot tell them apart: .*{machine.name}")
        for command, code in ((("ssh", "far", "true"), 1), (("status", "far"), 255), (("journal", "far"), 255)):
            done = self.cluster.fleetctl(*command)
            self.assertEqual(done.rc, code, str(done))
            self.assertIn("there is no telling which of them SSH would reach. Set public_ip", done.err)
        self.assertIn("Active: active", self.machines[2].fleetctl("status", "far").ok())

# SPDX-License-Identifier: Apache-2.0
"""Networks as people have them. On each, a cluster is set up with one flag at most, loses a machine, restores its store elsewhere,
replicates it, and loses a member. Run: tests/functional/run --tests tests/soak test_networks"""

import re
import unittest

from virtual import install_packages
from harness import Cluster, ClusterTest, keep_journals_if_failed, service, wait_for  # found by the path that virtual sets
from joined import PKI, join_arguments, store_arguments, write_config

WAIT_S = 40
PORTS = "{ 2379, 4379, 4380, 4443, 4444 }"


def number(machine):
    return int(machine.name[1:])


def in_network(machine, script):
    """Run it in the machine's network with the host's files, since a machine cannot write to /proc/sys."""
    machine.lab.call("host", "nsenter", "-t", machine.lab.pid("machine", machine.name), "-n", "sh", "-ec", script).ok()


def close_lab_address(machine):
    in_network(machine, f"nft 'add table inet lab; add chain inet lab in {{ type filter hook input priority 0; }}; "
                        f"add rule inet lab in iif eth0 ip daddr {machine.address} tcp dport {PORTS} drop'")


class Story:
    """A subclass says how a machine is connected, and at which address the others reach it."""

    def flags(self, machine):
        return ()

    def prepare(self):
        pass

    def setUp(self):
        install_packages("nftables")
        self.cluster = Cluster(ClusterTest.install_root, 3, n_etcd=0, configured=False)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.prepare()
        for machine in self.cluster.machines:
            self.connect(machine)
            write_config(machine, "agent_ttl=6s", "eviction_limit=1")
            machine.exec("systemctl", "daemon-reload").ok()

    def fleetd(self, machine, *arguments):
        result = machine.exec("fleetd", *arguments, timeout_s=300)
        self.assertNotIn("Warning", result.err)
        return result.ok()

    def boot(self, machine):
        machine.power_on()
        self.connect(machine)

    def assert_whole(self):
        machines = self.cluster.machines
        self.cluster.wait_for_machines(machines, WAIT_S)
        wait_for(lambda: self.assertCountEqual([entry["primaryIP"] for entry in machines[0].api("GET", "/fleet/v1/machines").body["machines"]],
                                               map(self.address, machines)) is None, WAIT_S, "the machines announce their addresses")
        wait_for(lambda: self.assert_each_active_once(self.units), WAIT_S, "each unit runs once")
        for machine in machines:
            wait_for(lambda machine=machine: machine.fleetctl("doctor").ok(), WAIT_S, f"doctor on {machine}")

    assert_each_active_once = ClusterTest.assert_each_active_once

    def lose(self, machine):
        name = f"was-on-{machine.name}.service"
        self.cluster.start({name: service(fleet_lines=[f"MachineID={machine.id}"])}).ok()
        self.cluster.put_unit(name, service())
        self.cluster.fleetctl("start", "--replace", name).ok()
        self.units.append(name)
        self.assertTrue(machine.is_active(name))
        machine.power_off()
        wait_for(lambda: self.assert_each_active_once(self.units), WAIT_S, f"the units of {machine} run elsewhere")
        self.boot(machine)
        self.assert_whole()

    def set_up_cluster(self, first, *others):
        _, token = join_arguments(self.fleetd(first, "init", *self.flags(first)))
        for machine in others:
            self.fleetd(machine, "join", self.dial(machine, first), token, *self.flags(machine))
            self.assertRegex((machine.root / "etc/fleet/fleet.conf").read_text(), rf"(?m)^etcd_servers=https://\[?{self.dial(machine, first)}\]?:2379$")

    def dial(self, machine, other):
        return self.address(other)

    def restore(self, lost, successor, other):
        path = re.search(r"Wrote /(\S+):", self.fleetd(lost, "backup"))[1]
        wait_for((successor.root / path).exists, WAIT_S, "a copy of the backup")
        lost.power_off()
        self.assertIn(f"fleetd follow {self.address(successor)}\n", self.fleetd(successor, "restore"))
        self.fleetd(other, "follow", self.dial(other, successor))
        self.boot(lost)
        self.fleetd(lost, "follow", self.dial(lost, successor))
        self.assert_whole()

    def replicate(self, first, *others):
        address, token = store_arguments(self.fleetd(first, "init", "--replicated"))
        self.assertEqual(address.removesuffix(":4444").strip("[]"), self.address(first))
        for machine in others:
            self.fleetd(machine, "join", "--store", address, token)
        self.assert_whole()

    def test_failover_restore_and_replication(self):
        m1, m2, m3 = self.cluster.machines
        self.units = []
        self.set_up_cluster(m1, m2, m3)
        self.lose(m3)
        self.restore(m1, m2, m3)
        self.replicate(m2, m1, m3)
        self.lose(m2)


class PublicAndPrivate(Story, unittest.TestCase):
    """The default route is on the public network, where fleet's ports are closed. No flag is given."""

    def address(self, machine):
        return f"192.168.77.{number(machine)}"

    def connect(self, machine):
        close_lab_address(machine)
        in_network(machine, f"ip address add {self.address(machine)}/24 dev eth0")


class Mesh(Story, unittest.TestCase):
    """A tunnel to each other machine, with a smaller MTU and an address that is a network of its own."""

    def address(self, machine):
        return f"100.64.0.{number(machine)}"

    def flags(self, machine):
        return ("--address", self.address(machine)) if machine.name == "m1" else ()

    def connect(self, machine):
        close_lab_address(machine)
        peers = "".join(f"bridge fdb append 00:00:00:00:00:00 dev mesh dst {other.address}\n" for other in self.cluster.machines if other is not machine)
        in_network(machine, f"""ip link add mesh mtu 1280 address 02:00:00:00:04:0{number(machine)} type vxlan id 1 dstport 4789\n{peers}
            ip address add {self.address(machine)}/32 dev mesh; ip link set mesh up; ip route add 100.64.0.0/10 dev mesh""")

    def test_a_renewal_by_another_way_keeps_the_given_address_first(self):
        m1, m2, _ = self.cluster.machines
        self.set_up_cluster(m1, m2)
        in_network(m1, "nft flush ruleset")
        in_network(m2, "ip route replace unreachable 100.64.0.0/10")
        m2.exec("/usr/lib/fleet/fleet-admin", "renew", "--force").ok()
        self.assertEqual(m2.exec("cat", f"{PKI}/authorities").ok().split()[0], f"{self.address(m1)}:4444")


class Nat(Story, unittest.TestCase):
    """Each machine has a private network, and a public address on a router. Only m3 reaches itself at that address."""

    def address(self, machine):
        return f"198.51.100.{number(machine)}"

    def flags(self, machine):
        return "--address", self.address(machine)

    def prepare(self):
        rules = """add table ip lab
            add chain ip lab in { type nat hook prerouting priority -100; }
            add chain ip lab out { type nat hook postrouting priority 100; }
            add chain ip lab through { type filter hook forward priority 0; }
            add rule ip lab through ct status & dnat == 0 drop\n"""
        for machine in self.cluster.machines:
            network = f"172.16.{number(machine)}"
            self.cluster.lab.call("host", "ip", "address", "add", f"{network}.1/24", "dev", "br0").ok()
            sources = "" if machine.name == "m3" else f"ip saddr != {network}.2"
            rules += f"""add rule ip lab in {sources} ip daddr {self.address(machine)} dnat to {network}.2
                add rule ip lab out ip saddr {network}.2 snat to {self.address(machine)}\n"""
        self.cluster.lab.call("host", "nft", "-f", "-", stdin=rules).ok()
        self.cluster.lab.call("host", "sysctl", "net.ipv4.ip_forward=1", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.br0.send_redirects=0").ok()

    def connect(self, machine):
        network = f"172.16.{number(machine)}"
        in_network(machine, f"ip -4 address flush dev eth0; ip address add {network}.2/24 dev eth0; ip route add default via {network}.1")

    def test_join_says_that_it_cannot_use_the_given_address(self):
        m1, m2, _ = self.cluster.machines
        _, token = join_arguments(self.fleetd(m1, "init"))
        failed = m2.exec("fleetd", "join", self.address(m1), token, "--timeout=3s", *self.flags(m2))
        self.assertEqual(failed.rc, 5, str(failed))
        self.assertRegex(failed.err, r"will not use 198.51.100.1, .* but 172.16.1.2\.")
        self.assertRegex(failed.err, "'fleetd init --name 198.51.100.1' there, and 'fleetd follow 198.51.100.1' here")
        self.fleetd(m1, "init", "--name", self.address(m1))
        self.fleetd(m2, "follow", self.address(m1))
        self.cluster.wait_for_machines([m1, m2])

    def test_forgotten_addresses_can_be_given_later(self):
        m1, m2, _ = self.cluster.machines
        _, token = store_arguments(self.fleetd(m1, "init", "--replicated"))
        self.fleetd(m1, "init", *self.flags(m1))
        failed = m2.exec("fleetd", "join", "--store", self.address(m1), token, "--timeout=20s", timeout_s=300)
        self.assertEqual(failed.rc, 5, str(failed))
        self.assertIn("give --address with an address at which the other members reach it: m1 does not reach TCP port 4380 of m2 (172.16.2.2)", failed.err)
        self.fleetd(m2, "join", "--store", self.address(m1), token, *self.flags(m2))
        self.assertCountEqual([member["url"] for member in m1.api("GET", "/fleet/v1/cluster").body["members"]],
                              [f"https://{self.address(machine)}:4379" for machine in (m1, m2)])
        for force in ((), ("--force",)):
            refused = m2.exec("fleetd", "join", "--store", *force, self.address(m1), token, "--address=198.51.100.9")
            self.assertIn("run 'fleetd init --address 198.51.100.9'", refused.err)


class Ipv6Only(Story, unittest.TestCase):
    def address(self, machine):
        return f"fd77::{number(machine)}"

    def connect(self, machine):
        in_network(machine, f"ip -4 address flush dev eth0; ip address add {self.address(machine)}/64 dev eth0 nodad; ip -6 route add default via fd77::fe")


class DualStack(Story, unittest.TestCase):
    """m3 reaches the first store by IPv6; all else is IPv4."""

    def address(self, machine):
        return machine.address

    def flags(self, machine):
        return ("--address", machine.address) if machine.name != "m2" else ()

    def dial(self, machine, other):
        return f"fd77::{number(other)}" if (machine.name, other.name) == ("m3", "m1") else other.address

    def connect(self, machine):
        in_network(machine, f"ip address add fd77::{number(machine)}/64 dev eth0 nodad")

    def test_a_replicated_store_keeps_the_address_that_init_has_printed(self):
        m1, m2, m3 = self.cluster.machines
        address, token = join_arguments(self.fleetd(m1, "init"))
        self.fleetd(m3, "join", "fd77::1", token)
        self.fleetd(m2, "join", address, token)
        result = m1.exec("fleetd", "init", "--replicated", timeout_s=300)
        self.assertIn(f"will be at {address} only, also for machines that have used fd77::1, such as the one at fd77::3", result.err)
        self.cluster.wait_for_machines([m1, m2, m3], WAIT_S)


class TemporaryAddresses(Story, unittest.TestCase):
    """IPv6 without a default route. Connections come from an address for privacy, which is a new one after each boot."""

    def address(self, machine):
        return f"fd77::{number(machine)}"

    def connect(self, machine):
        in_network(machine, f"""sysctl net.ipv6.conf.eth0.use_tempaddr=2 net.ipv6.conf.eth0.accept_dad=0; ip -4 address flush dev eth0
            ip address add {self.address(machine)}/64 dev eth0 nodad mngtmpaddr""")
        wait_for(lambda: f"src {self.address(machine)} " not in machine.exec("ip", "route", "get", "fd77::fe").ok(), what="a temporary address is preferred")

    def test_the_store_outlasts_the_end_of_all_its_temporary_addresses(self):
        m1, m2, m3 = machines = self.cluster.machines
        self.units = ["first.service"]
        self.set_up_cluster(m1)
        self.cluster.start({"first.service": service()}).ok()
        self.replicate(m1, m2, m3)
        for machine in machines:
            temporary = re.search(r"inet6 (\S+)", machine.exec("ip", "-6", "address", "show", "temporary").ok())[1]
            in_network(machine, f"ip address delete {temporary} dev eth0")
        self.cluster.put_unit("later.service", service())
        wait_for(lambda: m1.fleetctl("submit", "later.service").ok(), 10, "the store accepts a write")
        self.assert_whole()

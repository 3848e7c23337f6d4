# SPDX-License-Identifier: Apache-2.0
"""fleet-dns under systemd. What names mean and how long they stay is tested in tests/unit/fleetd."""

import shutil

from harness import TOP, ClusterTest, service, wait_for
from tiers import sanitized

LOOPBACK, FOR_CONTAINERS = "127.0.0.153", "169.254.255.153"
TOOL = "/root/dns_tool.py"
CONTAINER = """
ip netns add box
ip link add box-bridge type bridge
ip link add box-port type veth peer name inner netns box
ip link set box-port master box-bridge up
ip address add 10.199.0.1/24 dev box-bridge
ip link set box-bridge up
ip -n box address add 10.199.0.2/24 dev inner
ip -n box link set inner up
ip -n box route add default via 10.199.0.1
"""


class Resolver(ClusterTest):
    n_machines = 2
    ttl_s = 10

    def setUp(self):
        super().setUp()
        self.here, self.there = self.machines
        for machine in self.machines:
            shutil.copy(TOP / "tests/functional/dns_tool.py", f"{machine.root}{TOOL}")
        self.use_servers("127.0.0.77")
        client = "[Unit]\nWants=fleet-dns.service\nAfter=fleet-dns.service\n" + service(fleet_lines=[f"MachineID={self.here.id}"])
        web = service(fleet_lines=[f"MachineID={self.there.id}", "Port=http:808%i", "PortCheck=false"])
        self.cluster.start({"client.service": client, "web@1.service": web, "web@2.service": web}).ok()
        self.address = self.cluster.record(f"machine/{self.there.id}")["address"]
        self.found = f"NOERROR {self.address}"

    def use_servers(self, *addresses):
        (self.here.root / "etc/resolv.conf").write_text("".join(f"nameserver {address}\n" for address in addresses))

    def ask(self, name, kind="A", protocol="udp", server=LOOPBACK, machine=None, prefix=()):
        return (machine or self.here).exec(*prefix, "python3", "-S", TOOL, "ask", server, protocol, kind, name).ok().strip()

    def wait_answer(self, expected, *question, **how):
        def is_answered():
            self.assertEqual(self.ask(*question, **how), expected)
            return True

        wait_for(is_answered, 30, f"{question} gives {expected}")

    @sanitized
    def test_names_through_restarts(self):
        label = self.address.replace(".", "-")
        self.wait_answer(f"NOERROR {label}:8081 {label}:8082", "_http._tcp.web.fleet.internal", "SRV", "tcp")
        self.assertEqual(self.ask("1.Web.FLEET.internal"), self.found)
        host = self.there.exec("uname", "-n").ok().strip()
        self.wait_answer(self.found, f"{host}.machine.fleet.internal")
        self.wait_answer("NXDOMAIN", "nothing.fleet.internal")
        self.assertFalse(self.there.is_active("fleet-dns.service"))

        self.addCleanup(self.here.begin_daemon)
        self.here.end_daemon()
        for how in ("kill", "--signal=KILL"), ("restart",):
            self.here.exec("systemctl", *how, "fleet-dns.service").ok()
            self.assertEqual(self.ask("web.fleet.internal"), self.found)
        self.here.begin_daemon()

        self.cluster.wait_for_machines(self.machines)
        self.cluster.fleetctl("stop", "--no-block", "web@2.service", "web@1.service").ok()
        self.wait_answer("NXDOMAIN", "web.fleet.internal")

        self.cluster.fleetctl("stop", "client.service").ok()
        wait_for(lambda: self.here.show("fleet-dns.socket", "ActiveState") == "inactive", 30, "the resolver has ended")
        self.assertNotIn(FOR_CONTAINERS, self.here.exec("ip", "route", "show", "table", "local").ok())
        self.assertNotIn("Sanitizer", self.here.journal("fleet-dns.service"))

    @sanitized
    def test_forwarding_and_who_may_ask(self):
        for address, answer in ("127.0.0.77", "192.0.2.7"), ("127.0.0.78", "REFUSED"), ("127.0.0.79", "192.0.2.9"), ("127.0.0.80", "SILENT"):
            self.here.exec("systemd-run", f"--unit=upstream-{address}", "python3", "-S", TOOL, "serve", address, answer).ok()
            self.addCleanup(self.here.exec, "systemctl", "stop", f"upstream-{address}.service")
        self.wait_answer("NOERROR 192.0.2.7", "Example.test")
        self.assertEqual(self.ask("a.b.c.d.e.fleet.internal"), "NXDOMAIN")

        self.use_servers(LOOPBACK, FOR_CONTAINERS, "127.0.0.76", "127.0.0.78", "127.0.0.79")  # itself twice, nobody, a refusal
        for protocol in "udp", "tcp":
            self.wait_answer("NOERROR 192.0.2.9", "Example.test", protocol=protocol)
        self.use_servers("127.0.0.80", "127.0.0.77")
        self.wait_answer("NOERROR 192.0.2.7", "example.test")

        self.use_servers("127.0.0.80")
        self.here.exec("python3", "-S", TOOL, "send", LOOPBACK, *["again.test"] * 150).ok()
        self.wait_answer(self.found, "web.fleet.internal")
        descriptors = self.here.root / f"proc/{self.here.main_pid('fleet-dns.service')}/fd"
        self.assertLess(len(list(descriptors.iterdir())), 100, "only 64 of the same query are forwarded")
        self.use_servers(LOOPBACK)
        self.assertEqual(self.ask("example.test"), "SERVFAIL")

        self.here.exec("sh", "-ec", CONTAINER).ok()
        self.addCleanup(self.here.exec, "sh", "-c", "ip netns delete box; ip link delete box-bridge")
        for protocol in "udp", "tcp":
            self.wait_answer(self.found, "web.fleet.internal", protocol=protocol, server=FOR_CONTAINERS, prefix=("ip", "netns", "exec", "box"))

        # Another machine gets no answer. Datagrams are read in order, so the second shows that the first was ignored.
        self.there.exec("ip", "route", "add", FOR_CONTAINERS, "via", self.cluster.record(f"machine/{self.here.id}")["address"]).ok()
        self.addCleanup(self.there.exec, "ip", "route", "delete", FOR_CONTAINERS)
        self.there.exec("python3", "-S", TOOL, "send", FOR_CONTAINERS, "outside.fleet.internal").ok()
        self.assertEqual(self.ask("outside.fleet.internal", protocol="tcp", server=FOR_CONTAINERS, machine=self.there), "SILENT")
        self.assertEqual(self.ask("web.fleet.internal", server=FOR_CONTAINERS), self.found)
        self.assertEqual(self.here.exec("ls", "/run/fleet-dns/outside").rc, 2)

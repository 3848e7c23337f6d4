# SPDX-License-Identifier: Apache-2.0
"""The tunnels between machines: `fleetctl network` (docs/reference/network.md)."""

import json
import re

from harness import Machine, wait_for
from podman import write
from tunnels import TunnelTest, at_each_boot, behind_nat, capture, equip

PUBLIC = "203.0.113.3"
SSH_PORT = 2222
WHO = '#!/bin/sh\nprintf "\\r\\n%s %s" "$REMOTE_ADDR" "$QUERY_STRING"\n'
LARGE = "many packets " * 10000
TRACES = """ip -o link; ip -4 rule; ip -6 rule; ip route show table all; nft list tables; ls /var/lib/fleet /run/fleet
    ps -eo comm | grep -v ^fleetd"""


def serve(machine):
    """Run servers that fleet knows nothing of: HTTP on port 80, and SSH on another port than 22."""
    write(machine, "/srv/www/cgi-bin/who", WHO)
    write(machine, "/srv/www/large", LARGE)
    at_each_boot(machine, "servers", f"""chmod +x /srv/www/cgi-bin/who; busybox httpd -p 80 -h /srv/www
        [ -e /srv/key ] || ssh-keygen -qt ed25519 -N '' -f /srv/key
        mkdir -p /run/sshd; /usr/sbin/sshd -h /srv/key -p {SSH_PORT}""")


def get(machine, address, path, *options, timeout_s=5):
    return machine.exec("curl", "-sSfm", timeout_s, *options, f"http://{address}/{path}")


def greeting(machine, address):
    """Return the first line that the SSH server sends."""
    return machine.exec("timeout", "5", "bash", "-c", f"head -1 </dev/tcp/{address}/{SSH_PORT}").out


def peers_of(machine):
    return set(machine.exec("wg", "show", "fleet0", "peers").ok().split())


def kernel_of(machine):
    return machine.exec("sh", "-ec", "ip rule; ip route show table 4446; cat /sys/class/net/fleet0/mtu; nft list table inet fleet").ok()


class Tunnels(TunnelTest):
    """m3 is behind NAT."""

    ttl_s = 5

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for machine in cls.cluster.machines:
            serve(machine)
        behind_nat(cls.cluster, cls.cluster.machines[2], PUBLIC)

    def address(self, machine):
        return PUBLIC if machine.name == "m3" else machine.address

    def assert_private(self, machines, timeout_s=10):
        """All pairs talk, each server sees its client's usual address, and the wire shows nothing of it."""
        with capture(self.cluster.lab) as frames:
            for client in machines:
                for server in set(machines) - {client}:
                    answer = wait_for(lambda: get(client, self.address(server), "cgi-bin/who?a-marker", timeout_s=2).ok(),  # noqa: B023
                                      timeout_s, f"{client} reaches {server}")
                    self.assertRegex(answer, rf"\b{self.address(client)}\b.* a-marker")
        self.assertTrue(frames)
        self.assertNotIn(b"a-marker", frames)

    def assert_no_trace(self, machine):
        wait_for(lambda: not re.search(r"fleet0|\b44[0-2]\d:|4446|inet fleet|^net(work)?$|fleet-net|wireguard", machine.exec("sh", "-c", TRACES).out, re.M),
                 what=f"nothing is left on {machine}")

    def test_on_names_what_is_missing_and_changes_nothing(self):
        first, second, third = self.machines
        first.fleetctl("network", "off").ok()
        second.exec("mv", "/usr/bin/wg", "/usr/bin/wg.away").ok()
        third.exec("systemd-run", "--unit=squatter", "systemd-socket-activate", "--datagram", "-l", "0.0.0.0:4446", "true").ok()
        refused = first.fleetctl("network", "on")
        second.exec("mv", "/usr/bin/wg.away", "/usr/bin/wg").ok()
        third.exec("systemctl", "stop", "squatter").ok()
        self.assertEqual(refused.rc, 1, refused)
        self.assertRegex(refused.err, r"Machine m2: it lacks wg \(package wireguard-tools\)")
        self.assertRegex(refused.err, "Machine m3: another program has UDP port 4446")
        self.assertNotIn("m1", refused.err)

        # A closed port shows in the trial, while services still talk as before.
        second.exec("nft", "table inet shut { chain in { type filter hook input priority 0; udp dport 4446 drop; }; }").ok()
        first.api("PUT", "/fleet/v1/network", {"stage": "trial"})
        wait_for(lambda: len(peers_of(first)) == 2, what="the trial has begun")
        self.assertEqual(get(first, second.address, "large").ok(), LARGE)
        refused = first.fleetctl("network", "on", "--timeout=3")
        second.exec("nft", "delete table inet shut").ok()
        self.assertEqual(refused.rc, 1, refused)
        self.assertRegex(refused.err, r"Machine m2: no handshake with m[13], m[13] \(is UDP port 4446 open")
        self.assertEqual(first.fleetctl("network").ok(), "The network is off\n")
        for machine in self.machines:
            self.assert_no_trace(machine)

    def test_traffic_is_encrypted_until_off_leaves_no_trace(self):
        first, second, third = self.machines
        first.fleetctl("network", "off").ok()
        with capture(self.cluster.lab) as frames:
            get(first, second.address, "cgi-bin/who?a-marker").ok()
        self.assertIn(b"a-marker", frames)

        second.exec("ip", "route", "add", "10.33.0.0/24", "dev", "eth0").ok()
        self.assertIn("machine m2 routes a part of 10.32.0.0/12", first.fleetctl("network", "on", "--range=10.32.0.0/12").err)
        with capture(self.cluster.lab) as frames:  # a connection that is open across the switch
            said = first.exec("bash", "-ec", f"""exec 3<>/dev/tcp/{PUBLIC}/80; fleetctl network on
                printf 'GET /cgi-bin/who?a-marker HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3""", timeout_s=120).ok()
        self.assertRegex(said, r"(?s)^The network is on: 3 machines, range 10.48.0.0/12, MTU 1420\n.* a-marker")
        self.assertNotIn(b"a-marker", frames)
        self.assertRegex(first.fleetctl("network").ok(), rf"m3\t+{PUBLIC}\t+\d+\t+ok\n")
        for machine in self.machines:
            machine.exec("ip", "neighbour", "flush", "all").ok()
        self.assert_private(self.machines)
        self.assertEqual(get(third, first.address, "large").ok(), LARGE)
        with capture(self.cluster.lab) as frames:
            first.exec("bash", "-c", f"echo a-marker >/dev/udp/{second.address}/9").ok()
        self.assertNotIn(b"a-marker", frames)

        # An address that machines share is answered from outside the tunnel.
        second.exec("ip", "address", "add", "10.77.1.99/32", "dev", "eth0").ok()
        self.assertIn(first.address, get(first, "10.77.1.99", "cgi-bin/who").ok())

        private = (first.root / "var/lib/fleet/network/key").read_text().split()[1]
        self.assertNotIn(private, self.cluster.etcdctl("get", "/fleet/", "--prefix"))
        if not first.daemon_is_sanitized():
            rollup = (first.root / f"proc/{first.main_pid('fleet-net')}/smaps_rollup").read_text()
            self.assertLess(int(re.search(r"Anonymous: +(\d+)", rollup)[1]), 250)

        third.power_off()
        self.cluster.wait_for_machines([first, second])
        self.assertIn("Machine m3 is away", first.fleetctl("network", "off").ok())
        third.power_on()
        for machine in self.machines:
            self.assert_no_trace(machine)
        self.assertEqual([key for key in self.cluster.records() if key.startswith(("peer/", "tunnel/"))], [])
        self.assertEqual(get(first, PUBLIC, "large").ok(), LARGE)

    def test_what_others_break_is_repaired_and_locks_nobody_out(self):
        first, second, third = self.machines
        self.network_on()
        before = kernel_of(third)
        for harm in ("nft flush ruleset", "ip rule delete pref 4412", "ip link set fleet0 down", "ip link set fleet0 mtu 1300", "ip link delete fleet0"):
            third.exec("sh", "-c", harm).ok()
            wait_for(lambda: sorted(kernel_of(third).splitlines()) == sorted(before.splitlines()), what=f"the repair after {harm}")
        self.assert_private([first, third], timeout_s=20)
        third.exec("wg", "set", "fleet0", "peer", peers_of(third).pop(), "remove").ok()  # no event tells of this, so it takes a survey
        self.assertEqual(self.network()["machines"]["m3"]["repaired"], 1)
        self.assertEqual(len(peers_of(third)), 2)

        # Without fleet-net, nothing is repaired.
        before = kernel_of(second)
        second.exec("systemctl", "stop", "fleet-net").ok()
        second.exec("sh", "-ec", """systemd-sysusers systemd-network.conf
            printf '[Match]\\nName=eth0\\n[Network]\\nAddress=%s/16\\nGateway=10.77.0.254\\n' $0 >/etc/systemd/network/lab.network
            ip rule add pref 100 to 192.0.2.1 lookup 100; systemctl start systemd-networkd""", second.address).ok()
        wait_for(lambda: "192.0.2.1" not in kernel_of(second), what="systemd-networkd has deleted a foreign rule")
        second.exec("systemctl", "stop", "systemd-networkd.socket", "systemd-networkd").ok()
        self.assertEqual(kernel_of(second), before)

        second.exec("ip", "link", "delete", "fleet0").ok()
        with capture(self.cluster.lab) as frames:
            self.assertNotEqual(get(second, first.address, "cgi-bin/who?a-marker").rc, 0)
            self.assertNotEqual(get(first, second.address, "cgi-bin/who?a-marker", timeout_s=0.5).rc, 0)
        self.assertNotIn(b"a-marker", frames)
        self.assertIn("SSH-2.0", greeting(first, second.address))
        self.assertIn("SSH-2.0", greeting(second, PUBLIC))
        second.exec("systemctl", "restart", "fleet").ok()  # it reaches the store anew, and starts fleet-net
        self.assert_private([first, second], timeout_s=20)

    def test_published_ports_are_encrypted_whatever_is_behind_them(self):
        """The inner ports are those that the machine itself has outside the tunnel."""
        first, _, third = self.machines
        self.network_on()
        third.exec("sh", "-ec", f"""ip netns add inner; ip link add outer type veth peer name eth0 netns inner
            ip address add 192.168.9.1/24 dev outer; ip link set outer up; echo 1 >/proc/sys/net/ipv4/ip_forward
            ip netns exec inner sh -ec 'ip address add 192.168.9.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.9.1
                for port in 4444 {SSH_PORT}; do busybox httpd -p $port -h /srv/www; done'
            nft 'table ip published {{ chain in {{ type nat hook prerouting priority dstnat
                tcp dport 8001 dnat to 192.168.9.2:4444; tcp dport 8002 dnat to 192.168.9.2:{SSH_PORT}; }}; }}'""").ok()
        with capture(self.cluster.lab) as frames:
            for port in (8001, 8002):
                self.assertIn("a-marker", get(first, f"{PUBLIC}:{port}", "cgi-bin/who?a-marker").ok())
        self.assertNotIn(b"a-marker", frames)

    def test_a_narrow_path_locks_nobody_out(self):
        first, _, third = self.machines
        self.network_on()
        route = "ip", "route", "replace", f"{first.address}/32", "dev", "br0"
        self.cluster.lab.call("host", *route, "mtu", "1300").ok()
        self.addCleanup(self.cluster.lab.call, "host", *route)
        third.exec("busybox", "httpd", "-p", "4445", "-h", "/srv/www").ok()
        self.assertEqual(get(first, f"{PUBLIC}:4445", "large").ok(), LARGE)  # outside the tunnel

    def test_traffic_goes_on_without_fleetd_and_the_store(self):
        first, second, third = self.machines
        self.network_on()
        for member in self.cluster.members:
            member.stop()
        first.end_daemon()
        self.addCleanup(first.begin_daemon)
        third.power_off()
        third.power_on()
        self.assert_private(self.machines, timeout_s=20)

        # A clone must not come up with the key of its original.
        hardware = self.cluster.lab.call("hardware", "m3").ok().strip()
        self.cluster.lab.call("hardware", "m3", "0c1f1a2b-1111-4222-8333-444455556666").ok()
        self.addCleanup(third.power_off)
        self.addCleanup(self.cluster.lab.call, "hardware", "m3", hardware)
        third.power_off()
        third.power_on()
        self.assertNotIn("fleet0", third.exec("ip", "link").ok())
        self.assertIn(f"unreachable {first.address}", third.exec("ip", "route", "show", "table", "4446").ok())

    def test_machines_come_change_and_go(self):
        first, second, third = self.machines
        self.network_on()
        self.cluster.lab.call("add", "m4", "10.77.1.14").ok()
        self.cluster.lab.call("install", self.install_root, "m4").ok()
        fourth = Machine(self.cluster.lab, "m4")
        self.addCleanup(fourth.power_off)
        serve(fourth)

        def trouble():
            return next(m.get("unhealthy", "") for m in json.loads(first.fleetctl("list-machines", "-o", "json").ok()) if m["id"] == fourth.id)

        # Without a tunnel, it is not reached in the clear, and gets no units.
        fourth.exec("mv", "/usr/bin/wg", "/usr/bin/wg.away").ok()
        self.cluster.configure(fourth)
        fourth.exec("sh", "-ec", "sed -i /^public_ip/d /etc/fleet/fleet.conf; systemctl restart fleet").ok()
        wait_for(lambda: "m4" in self.network()["machines"] and "it lacks wg" in trouble(), what="it is unhealthy")
        wait_for(lambda: "unreachable 10.77.1.14" in kernel_of(first), what="the others know it")
        self.assertNotEqual(get(first, fourth.address, "large").rc, 0)
        self.assertIn("SSH-2.0", greeting(first, fourth.address))
        equip(fourth)
        fourth.exec("sh", "-ec", "mv /usr/bin/wg.away /usr/bin/wg; systemctl restart fleet-net").ok()
        self.assert_private([first, third, fourth])
        wait_for(lambda: not trouble(), what="it is healthy")

        former = self.network()["machines"]["m4"]
        fourth.exec("sh", "-ec", "rm /var/lib/fleet/network/key; systemctl restart fleet-net").ok()
        wait_for(lambda: former["key"] not in peers_of(first), what="its former key is gone")
        self.assert_private([first, fourth])

        fourth.exec("sh", "-ec", f"""ip address delete {fourth.address}/16 dev eth0; ip address add 10.77.1.24/16 dev eth0
            ip route add default via 10.77.0.254""").ok()
        fourth.address = "10.77.1.24"
        wait_for(lambda: "10.77.1.24" in kernel_of(first) and "10.77.1.14" not in kernel_of(first), what="its new address is known")
        self.assert_private([first, fourth], timeout_s=20)
        now = self.network()["machines"]["m4"]
        self.assertEqual(now["number"], former["number"])

        fourth.end_daemon()
        self.cluster.wait_for_machines(self.machines)
        self.assert_private([first, fourth])
        first.fleetctl("remove", "m4").ok()
        wait_for(lambda: now["key"] not in peers_of(first) | peers_of(second), what="its key is gone")
        self.assertNotEqual(get(fourth, first.address, "large", timeout_s=1).rc, 0)
        fourth.exec("/usr/lib/fleet/fleet-net", "down").ok()
        self.assert_no_trace(fourth)


class TunnelsOverIPv6(TunnelTest):
    n_machines = 2

    def test_machines_with_ipv6_addresses(self):
        first, second = self.machines
        for number, machine in enumerate(self.machines, 1):
            serve(machine)
            machine.exec("ip", "address", "add", f"fd77::{number}/64", "dev", "eth0", "nodad").ok()
        first.configure("public_ip=fd77::1", ttl_s=self.ttl_s)
        wait_for(lambda: "addresses of one family" in first.fleetctl("network", "on").err, what="the refusal")
        second.configure("public_ip=fd77::2", ttl_s=self.ttl_s)
        self.assertIn("range 172.16.0.0/12", wait_for(lambda: self.network_on("--range=172.16.0.0/12")))
        first.exec("ip", "neighbour", "flush", "all").ok()
        with capture(self.cluster.lab) as frames:
            self.assertRegex(get(first, "[fd77::2]", "cgi-bin/who?a-marker").ok(), "fd77::1.* a-marker")
            self.assertEqual(get(second, "[fd77::1]", "large").ok(), LARGE)
        self.assertNotIn(b"a-marker", frames)

        second.exec("sh", "-ec", "systemctl stop fleet-net; ip link delete fleet0").ok()
        self.assertNotEqual(get(second, "[fd77::1]", "large").rc, 0)
        self.assertIn("SSH-2.0", greeting(first, "fd77::2"))
        first.fleetctl("network", "off").ok()
        self.assertNotIn("44", first.exec("ip", "-6", "rule").ok() + second.exec("ip", "-6", "rule").ok())

# SPDX-License-Identifier: Apache-2.0
"""What `doctor` says of the network between machines, and `network on` of a firewall. tests/soak has firewalld and ufw themselves."""

import contextlib
import json

from harness import DOCTOR_PAUSE_S, wait_for
from tunnels import TunnelTest


@contextlib.contextmanager
def filtering(machine, hook, rule):
    machine.exec("nft", f"table inet lab {{ chain lab {{ type filter hook {hook} priority 0; {rule}; }}; }}").ok()
    try:
        yield
    finally:
        machine.exec("nft", "delete table inet lab").ok()


class TunnelFaults(TunnelTest):
    def findings(self, query=""):
        outcome = self.cluster.api("GET", f"/fleet/v1/doctor{query}", timeout_s=60).body
        return [finding for finding in outcome.get("findings", []) if finding["check"] == "network"]

    def assert_finds(self, machine, what, remedy):
        [finding] = self.findings()
        self.assertEqual(finding["subject"], machine.id)
        self.assertRegex(finding["what"], what)
        self.assertIn(remedy, finding["remedy"])

    def await_no_finding(self):
        wait_for(lambda: not self.findings(), 20, "doctor finds nothing", DOCTOR_PAUSE_S)

    def test_a_firewall_that_would_cut_traffic_is_named(self):
        m1, m2, m3 = self.cluster.machines
        self.cluster.fleetctl("network", "off").ok()
        self.assertNotIn("network", [check["name"] for check in json.loads(m1.fleetctl("doctor", "-o", "json").out)["checks"]])
        with (filtering(m1, "input", "iifname != { lo, eth0 } meta l4proto != icmp reject"), filtering(m2, "forward", "drop"),
              filtering(m3, "output", "oifname != { lo, eth0 } meta l4proto != icmp drop")):
            refused = self.cluster.fleetctl("network", "on")
        self.assertEqual(refused.rc, 1, refused)
        self.assertRegex(refused.err, r"m1: its firewall blocks input on .*; ufw allow in on fleet\+'")
        self.assertRegex(refused.err, r"m2: its firewall blocks forwarding on .*; ufw route allow in on fleet\+")
        self.assertRegex(refused.err, r"m3: its firewall blocks output on .*; ufw allow out on fleet\+'")
        self.assertEqual(self.network()["stage"], "off")

        self.network_on()
        with filtering(m2, "forward", "drop"):
            self.assert_finds(m2, "on m2 .*: its firewall blocks forwarding", "tries again by itself")
        self.await_no_finding()

    def test_doctor_names_a_pair_a_wrong_mtu_and_a_flushed_table(self):
        m1, m2, m3 = self.cluster.machines
        self.network_on()
        self.assertRegex(m1.fleetctl("doctor").out, "network .*the tunnels of 3 machines")
        self.assertEqual(self.findings(), [])

        first, second = sorted((m2, m3), key=lambda machine: machine.id)
        with filtering(m2, "input", f"ip saddr {m3.address} udp dport 4446 drop"):
            self.assert_finds(first, rf"^no tunnel works between {first.name} \({first.address}\) and {second.name}: ", "UDP port 4446")
            self.assertEqual([finding["id"] for finding in self.findings("?alerts=true")], [f"network/{first.id}"])
        with filtering(m3, "input", "udp dport 4446 ip length > 1400 drop"):
            self.assert_finds(m3, r"^the MTU is too large between m3 .* and m[12], m[12]: .* those of 1420 bytes do not", "lower the MTU")
            m3.exec("ip", "link", "set", "eth0", "mtu", "1400").ok()
            self.addCleanup(m3.exec, "ip", "link", "set", "eth0", "mtu", "1500")
            self.await_no_finding()

        m2.exec("systemctl", "kill", "--signal=SIGSTOP", "fleet-net").ok()
        m2.exec("nft", "flush", "ruleset").ok()
        self.assert_finds(m2, "^fleet-net on m2 .* did not answer", "systemctl restart fleet-net")
        m2.exec("systemctl", "restart", "fleet-net").ok()
        [note] = self.findings()
        self.assertRegex(note["what"], r"flushed or changed on m2 .* restored them \(1 time\)")
        self.assertNotIn("remedy", note)

# SPDX-License-Identifier: Apache-2.0
"""docs/reference/entry.md, "Between machines". The entry's settings decide, so a unit that has only those stands for it."""

import re

from harness import TOP, Machine, wait_for
from joined import JoinedTest, write_config
from podman import write
from tunnels import equip

PUBLIC = "203.0.113.2"
REFUSAL = f"requests unencrypted from m1 to m2 at its public address {PUBLIC}.*TRUST_LINKS=yes"


class EntryLinks(JoinedTest):
    n_machines = 1

    def apply(self, *variables):
        return self.cluster.fleetctl("apply", "--healthy-for=0", *(f"--var={variable}" for variable in variables), "entry")

    def mark(self, machine, value):
        reply = self.cluster.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{machine.id}/metadata/entry", "value": value}])
        self.assertEqual(reply.status, 204, reply)

    def assert_fails(self, result):
        self.assertNotEqual(result.rc, 0, result)
        self.assertRegex(" ".join((result.out + result.err).split()), REFUSAL)

    def test_no_request_goes_to_a_public_address_in_the_clear_by_accident(self):
        first, lab = self.machines[0], self.cluster.lab
        settings = re.findall(r"(?m)^(?:Environment=TRUST_LINKS|Global|MachineMetadata)=.*\n", (TOP / "units/entry/entry-sync.service").read_text())
        write(first, "/root/units/entry/fleet.set", (TOP / "units/entry/fleet.set").read_text())
        write(first, "/root/units/entry/entry-sync.service", "[Service]\nExecStart=/bin/sleep infinity\n{}[X-Fleet]\n{}{}".format(*settings))
        self.apply().ok()

        lab.call("add", "m2", "10.77.1.12").ok()
        lab.call("install", self.install_root, "m2").ok()
        second = Machine(lab, "m2")
        second.exec("ip", "address", "add", PUBLIC + "/32", "dev", "eth0").ok()
        first.exec("ip", "route", "add", PUBLIC, "dev", "eth0").ok()
        write_config(second, f"agent_ttl={self.ttl_s}s")
        join = "fleetd", "join", "--address", PUBLIC, self.cluster.address, self.cluster.token
        self.assert_fails(second.exec(*join))
        self.apply("TRUST_LINKS=yes").ok()
        second.exec(*join).ok()
        self.machines.append(second)
        self.assertNotIn("unencrypted", self.cluster.fleetctl("doctor").out)

        self.assert_fails(self.apply("TRUST_LINKS=no"))
        self.mark(first, "false")
        self.apply("TRUST_LINKS=no").ok()
        self.mark(first, "true")
        wait_for(lambda: first.is_active("entry-sync.service"), what="the entry has come to m1")
        self.assert_fails(self.cluster.fleetctl("doctor"))
        second.exec(*join).ok()

        for machine in self.machines:
            equip(machine)
        self.cluster.fleetctl("network", "on", timeout_s=120).ok()
        self.assertNotIn("unencrypted", self.cluster.fleetctl("doctor").out)
        self.apply("TRUST_LINKS=no").ok()
        self.assert_fails(self.cluster.fleetctl("network", "off"))
        self.apply("TRUST_LINKS=yes").ok()
        self.cluster.fleetctl("network", "off").ok()

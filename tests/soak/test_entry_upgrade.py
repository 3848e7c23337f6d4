# SPDX-License-Identifier: Apache-2.0
"""A copy of the entry's folder of 2.3.0 works with this version, and the new folder replaces it and is rolled back with all certificates.
It needs git's history. Run: tests/functional/run --tests tests/soak test_entry_upgrade"""

import subprocess

import soaking  # noqa: F401
from entry import Entry, make_certificate  # found by the path that soaking sets
from harness import TOP, wait_for
from joined import JoinedTest

RELEASE_2_3 = "73efdd36"
LIBRARIES = "/usr/lib/python3/dist-packages"
EXAMPLE = "/usr/share/doc/fleet/examples/address"


def unpack(folder, copy):
    copy.mkdir()
    subprocess.run(["tar", "-xC", copy], input=subprocess.check_output(["git", "-C", TOP, "archive", f"{RELEASE_2_3}:{folder}"]), check=True)


class EntryUpgrade(JoinedTest):
    n_machines = 2
    ttl_s = 15

    def test_the_entry_of_2_3_is_upgraded_and_rolled_back(self):
        entry = Entry(self.cluster)
        self.addCleanup(entry.close)
        self.addCleanup(entry.remove_secrets)
        copy, own = entry.admin.root / "root/old", entry.folder / "own.pem"
        unpack("units/entry", copy)
        (copy / "local.cfg").write_text("http-response set-header X-Own yes\nlog stdout format raw daemon\noption httplog\n")
        entry.point("shop.test", "new.test", "m1.test", "m2.test", "back.test")
        entry.apply(folder="/root/old").ok()
        entry.set_secret("entry.own.one", make_certificate(own, "DNS:own.test"))
        entry.publish("shop", 1, 8080, "Domain=shop.test own.test").ok()

        def served():
            entry.wait_for_page("https://shop.test/", "shop 1")
            entry.wait_for_page("https://own.test/", "shop 1", authority=own)
            self.assertIn("x-own: yes", entry.curl("https://shop.test/", "-i").ok())
            wait_for(lambda: entry.fleetctl("doctor").rc == 0, 30, "doctor finds nothing")
            return entry.serial("shop.test")

        serial = served()
        self.assertIn("would replace yours", entry.apply(command="plan").err)

        def orders(host):
            entry.publish("more", 1, 8081, "Domain=" + host).ok()
            entry.wait_for_page(f"https://{host}/logged", "more 1", 60)

        # First the machine that orders lacks the library, then the other.
        [(keeper, _)] = entry.processes_of("entry-certificates")
        for machine in sorted(self.machines, key=lambda one: one is not keeper):
            machine.exec("sh", "-ec", f"mkdir -p /root/aside; mv {LIBRARIES}/acme* /root/aside").ok()
            refused = entry.apply("--var", "LOCAL=/root/old")
            self.assertEqual(refused.rc, 1)
            # Without SSH or a login, apply shows only the journal of its own machine.
            self.assertIn("install python3-acme", refused.err if machine is entry.admin else machine.exec("journalctl", "-u", "entry-sync.service").ok())
            self.assertEqual(entry.serial("shop.test"), serial)
            orders(machine.name + ".test")
            machine.exec("sh", "-ec", f"mv /root/aside/* {LIBRARIES}").ok()
            entry.apply(folder="/root/old").ok()

        # The second machine stands for one whose package is not upgraded yet.
        (self.machines[1].root / "usr/lib/fleet/fleet-entry-watch").unlink()
        entry.apply("--var", "LOCAL=/root/old").ok()
        self.assertEqual(served(), serial)
        orders("new.test")
        wait_for(lambda: "new.test/logged" in self.machines[1].exec("journalctl", "-u", "entry.service").out, what="the admin's log has all requests")

        entry.fleetctl("rollback", "--set=entry").ok()
        self.assertEqual(served(), serial)
        self.assertNotIn("client.py", entry.fleetctl("cat", "entry-certificates.service").ok())
        orders("back.test")
        self.assertEqual((entry.count_orders(), entry.count_accounts()), (5, 1))


class AddressUpgrade(JoinedTest):
    n_machines = 2
    ttl_s = 15

    def test_the_example_of_2_3_with_a_prefix_length_is_replaced(self):
        entry, address = Entry(self.cluster), "10.77.9.9"
        self.addCleanup(entry.close)
        unpack("units/examples/address", entry.admin.root / "root/old")
        entry.apply("--var", "ACME=none").ok()

        def apply(folder, *flags):
            result = entry.fleetctl("apply", "--var", f"ADDRESS={address}/16", *flags, folder)
            for machine in self.machines:
                self.assertIn(machine.address + "/", machine.exec("ip", "-o", "address").ok())
            wait_for(lambda: entry.host("curl", "-s", "--max-time", "1", f"http://{address}/").rc == 0, 30, "a machine has the address")
            return result

        # The check of the old example passes an admin's rules, but must not count as the balancer.
        (entry.admin.root / "root/local.cfg").write_text("tcp-request connection reject unless { src 10.77.0.0/16 }\n")
        own = "--var", "ACME=none", "--var", "LOCAL=/root"
        entry.apply(*own, "--var", "TRUSTED=10.77.0.0/16").ok()
        apply("/root/old").ok()
        self.assertEqual(entry.apply(*own, "--var", "TRUSTED=0.0.0.0/0", "--var", "PROXY=yes").rc, 1)
        entry.apply(*own, "--reset-var=TRUSTED", "--reset-var=PROXY").ok()
        self.assertEqual(apply(EXAMPLE, "--var", "ROUTER=0").rc, 1)
        apply(EXAMPLE, "--reset-var=ROUTER").ok()
        wait_for(lambda: entry.fleetctl("doctor").rc == 0, 30, "doctor finds nothing")


class AddressUpgradeWhileAway(JoinedTest):
    n_machines = 2
    selection = "entry!=false"
    delay_s = 5

    def await_update(self, machine, former):
        wait_for(lambda: machine.main_pid("address.service") not in (0, former), 90, "it runs the new version")

    def test_a_machine_that_has_missed_the_update_keeps_its_address(self):
        one, two = self.machines
        unpack("units/examples/address", one.root / "root/old")
        one.fleetctl("apply", "--var", "ADDRESS=10.77.9.9/16", "/root/old").ok()
        # The correction must not depend on being faster than the stop.
        slow = two.root / "etc/systemd/system/address-upgrade.service.d/slow.conf"
        slow.parent.mkdir()
        slow.write_text(f"[Service]\nExecStartPre=sleep {self.delay_s}\n")
        former = two.main_pid("address.service")
        two.cut()
        wait_for(lambda: len(self.cluster.machine_ids()) == 1, 60, "its lease has ended")
        one.fleetctl("apply", "--var", "ADDRESS=10.77.9.9/16", "--var", "MACHINES=" + self.selection, EXAMPLE).ok()
        self.assertEqual(two.main_pid("address.service"), former)
        two.heal()
        self.await_update(two, former)
        self.assertIn(two.address + "/", two.exec("ip", "-o", "address").ok())


class AddressTakenOutWhileAway(AddressUpgradeWhileAway):
    selection = "hostname=m1"
    delay_s = 60  # fleetd waits 30 s before it stops a unit that is no longer assigned

    def await_update(self, machine, former):
        wait_for(lambda: machine.show("address.service", "ActiveState") in ("inactive", "failed"), 90, "the old version has stopped")

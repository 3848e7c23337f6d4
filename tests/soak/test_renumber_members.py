# SPDX-License-Identifier: Apache-2.0
"""The members of a replicated store get new addresses, as in docs/guides/recovery.md. One cluster goes through all cases, since each needs the store
of the one before. Run it with `tests/functional/run --tests tests/soak`."""

from harness import wait_for
from joined import PKI, join_arguments, store_arguments
from test_renumber import RenumberTest, fleetd, ip, renumber

WAITED = 5


class RenumberMembers(RenumberTest):
    def only_member(self, m1, m2, m3):
        with self.no_write_is_lost(m1):
            former = renumber(m1)
            self.assertIn("give --address", fleetd(m1, "init").err)
            fleetd(m1, "init", "--address", m1.address).ok()
            for machine in m2, m3:
                fleetd(machine, "follow", m1.address).ok()
        self.assertNotIn(former, m1.exec("cat", f"{PKI}/authorities").ok())
        self.assertIn("Unchanged:", fleetd(m1, "init").ok())
        self.assert_whole(m1)

    def one_of_three(self, m1, m2, m3):
        with self.no_write_is_lost(m1):
            renumber(m2)
            self.assertEqual(join_arguments(fleetd(m2, "init").ok())[0], m2.address)
        self.assert_whole(m1, m2, m3)

    def all_three(self, *members):
        with self.no_write_is_lost(members[0]):
            formers = [renumber(machine) for machine in members]
            refusal = fleetd(members[1], "init", "--timeout", "1s")
            self.assertEqual(refusal.rc, WAITED, str(refusal))
            self.assertIn("make the former ones reachable", refusal.err)
            for machine, former in zip(members, formers):
                ip(machine, "add", f"{former}/16")
            for machine in members:
                fleetd(machine, "init", "--address", machine.address).ok()
            for machine, former in zip(members, formers):
                ip(machine, "delete", f"{former}/16")
        self.assert_whole(*members)

    def test_one_member_and_all_can_be_renumbered(self):
        m1, m2, m3 = machines = self.cluster.machines
        _, token = store_arguments(fleetd(m1, "init", "--replicated", "--address", m1.address).ok())
        self.assert_whole(m1)
        self.only_member(*machines)
        for machine in m2, m3:
            fleetd(machine, "join", "--store", m1.address, token).ok()
        self.one_of_three(*machines)
        self.all_three(*machines)
        wait_for(lambda: m1.fleetctl("doctor").ok(), 30)

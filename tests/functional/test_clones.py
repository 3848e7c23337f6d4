# SPDX-License-Identifier: Apache-2.0
"""Machines whose disk was copied, or moved to other hardware."""

import re
import uuid

from damage import STATE
from harness import Cluster, ClusterTest, let_pass, service, wait_for
from joined import JoinedCluster, join_arguments, store_arguments, write_config
from test_recovery import REFUSED, TTL_S, RecoveryTest, fleetd
from test_renumber import etcdctl

SAME_ID = 6
OTHER_HARDWARE = "it is a clone, or its disk was moved.*systemd-machine-id-setup.*rm /var/lib/fleet/hardware"


def reboot(machine):
    machine.power_off()
    machine.power_on()


def hardware_of(machine):
    return machine.lab.call("hardware", machine.name).ok().strip()


def await_note(machine):
    wait_for(lambda: hardware_of(machine) in machine.exec("cat", f"{STATE}/hardware").ok())


def copy_disk(original, clone):
    await_note(original)
    image = original.exec("sh", "-c", f"tar -c /etc/fleet {STATE}* /etc/machine-id /etc/systemd/system/*.wants/fleet* | gzip -1 | base64").ok()
    clone.exec("sh", "-c", "base64 -d | tar -C / -xz --overwrite", stdin=image).ok()


def copy_with_hardware(original, clone):
    """As a hypervisor does that keeps the UUID."""
    copy_disk(original, clone)
    clone.lab.call("hardware", clone.name, hardware_of(original)).ok()


def move_disk(machine):
    machine.lab.call("hardware", machine.name, str(uuid.uuid4())).ok()
    reboot(machine)


def give_new_id(machine):
    machine.exec("sh", "-c", f"echo {uuid.uuid4().hex} >/etc/machine-id").ok()
    reboot(machine)


class CloneTest(RecoveryTest):
    def first_two_of_three(self):
        m1, m2, m3 = self.use(Cluster(ClusterTest.install_root, 3, n_etcd=0, configured=False))
        write_config(m1, f"agent_ttl={TTL_S}s")
        self.arguments = join_arguments(fleetd(m1, "init", "--address", m1.address).ok())
        fleetd(m2, "join", *self.arguments).ok()
        return m1, m2, m3


class OtherHardware(CloneTest):
    def test_a_clone_that_starts_first_leaves_its_original_the_place(self):
        m1, m2, m3 = self.first_two_of_three()
        self.start_units(m2)
        self.await_schedules(m2)
        copy_disk(m2, m3)
        m2.power_off()
        self.cluster.lab.call("part", m3.name, m1.name).ok()
        reboot(m3)
        let_pass(TTL_S + 2)
        self.assertEqual(self.processes(m3), [{}])
        self.cluster.lab.call("join", m3.name, m1.name).ok()
        self.await_finding(m3, "within reach.*" + OTHER_HARDWARE)
        self.assertEqual(fleetd(m3, "join", "--force", *self.arguments).rc, SAME_ID)
        wait_for(lambda: self.cluster.machine_ids(m1) == {m1.id}, 30)
        m2.power_on()
        wait_for(lambda: all(self.processes(m2)), 30)

        give_new_id(m3)
        self.assertEqual(fleetd(m3, "init").rc, REFUSED)
        # A join that is stuck holds this lock.
        m3.exec("flock", "/run/fleet-setup.lock", "sh", "-c", "systemctl restart fleet; sleep 3").ok()
        self.assertEqual(self.cluster.machine_ids(m1), {m1.id, m2.id})
        self.follow_manual("Joining again", m2=m3)
        self.assertEqual((len(self.cluster.machine_ids(m1)), self.processes(m3)), (3, [{}]))
        await_note(m3)

    def test_a_moved_store_stays_closed_until_the_admin_confirms(self):
        m1, m2 = self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=TTL_S))
        self.start_units(m1, m2)
        self.await_schedules(m1)
        await_note(m1)
        keys = self.cluster.etcdctl("get", "--prefix", "/fleet/key/")
        for machine in m1, m2:
            self.assertIn(hardware_of(machine), keys)
        others = self.processes(m2)
        move_disk(m1)
        self.await_finding(m1, OTHER_HARDWARE)
        for command in ["init"], ["init", "--force"], ["restore", "--force"]:
            self.assertEqual(fleetd(m1, *command).rc, SAME_ID)
        m1.exec("systemctl", "restart", "fleet").ok()
        let_pass(TTL_S + 2)
        self.assertEqual(m2.api("GET", "/fleet/v1/machines").status, 503)
        self.assertEqual(self.processes(m1), [{}])

        self.follow_manual("Other hardware", m2=m1)
        wait_for(lambda: all(self.processes(m1)), 30)
        self.await_content(m2)
        self.assertEqual(self.processes(m2), others)
        await_note(m1)

    def test_a_clone_with_a_new_id_restores_the_store(self):
        m1, m2, m3 = self.first_two_of_three()
        self.start_units(m2)
        self.back_up(m1, m2)
        m1.power_off()
        # Without the store, and on hardware that looks the same, only its original's address shows the clone.
        copy_with_hardware(m2, m3)
        reboot(m3)
        refused = fleetd(m3, "restore")
        self.assertEqual(refused.rc, REFUSED)
        self.assertIn(f"this machine's ID at {m2.address}", refused.err)

        m3.lab.call("hardware", m3.name, str(uuid.uuid4())).ok()
        give_new_id(m3)
        fleetd(m3, "restore").ok()
        fleetd(m2, "follow", m3.address).ok()
        self.assertIn(m3.address, m2.fleetctl("list-machines").ok())
        self.assertEqual(self.processes(m3), [{}])

    def test_a_copy_of_an_etcd_member_does_not_vote(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        arguments = store_arguments(fleetd(m1, "init", "--replicated").ok())
        copy_disk(m1, m2)
        for start in reboot, give_new_id:
            start(m2)
            wait_for(lambda: "on other hardware" in m2.exec("journalctl", "-u", "fleet-etcd").ok())
            self.assertEqual(fleetd(m2, "init", "--force").rc, SAME_ID)
            self.assertEqual(m2.exec("pgrep", "-x", "etcd").rc, 1)
            wait_for(lambda: self.files(m2, "clone"))

        # A confirmation by mistake, although it has found its original.
        m2.exec("rm", f"{STATE}/hardware").ok()
        wait_for(lambda: "another machine was in the cluster" in m2.exec("journalctl", "-u", "fleet-etcd").ok())
        self.assertEqual(fleetd(m2, "init", "--force").rc, SAME_ID)
        self.assertEqual(m2.exec("pgrep", "-x", "etcd").rc, 1)

        move_disk(m1)
        self.await_finding(m1, OTHER_HARDWARE)
        self.follow_manual("Other hardware", m2=m1)
        wait_for(lambda: self.cluster.machine_ids(m1) == {m1.id}, 40)
        fleetd(m2, "join", "--store", "--force", *arguments).ok()
        self.assertEqual(len(self.cluster.machine_ids(m1)), 2)

        # Only the ID of a member changes. The removal of the former one must leave the member.
        former = m2.id
        give_new_id(m2)
        self.await_finding(m2, "only the ID has changed, run 'fleetd init --force'")
        wait_for(lambda: "its member of the store still answers" in m1.fleetctl("doctor").out, 40, pause_s=1)
        fleetd(m2, "init", "--force").ok()
        m1.fleetctl("remove", former).ok()
        self.assertEqual([member["machine"] for member in m1.api("GET", "/fleet/v1/cluster").body["members"]], [m1.id, m2.id])
        wait_for(lambda: self.assertCountEqual(re.findall("started, ([0-9a-f]+),", etcdctl(m1, "member", "list").ok()), [m1.id, m2.id]) or True, 30)

    def test_hardware_matters_only_once_the_store_is_shared(self):
        m1, = self.use(Cluster(ClusterTest.install_root, 1, n_etcd=0, configured=False))
        m1.exec("systemctl", "enable", "--now", "fleet").ok()
        wait_for(lambda: self.cluster.machine_ids(m1))
        self.start_units(m1)
        move_disk(m1)
        wait_for(lambda: all(self.processes(m1)), 30)

        # The note is out of date, as after a move under a version that keeps none.
        write_config(m1, "store=builtin", f"store_listen={m1.address}:2379")
        m1.exec("sh", "-c", f"echo {m1.id} former >{STATE}/hardware; systemctl restart fleet").ok()
        await_note(m1)
        move_disk(m1)
        self.await_finding(m1, OTHER_HARDWARE)
        give_new_id(m1)
        self.await_finding(m1, "has that machine's store")
        self.assertEqual(m1.api("GET", "/fleet/v1/units").status, 503)


class AdmittedClone(RecoveryTest):
    def test_a_clone_that_is_a_member_stays_one_and_is_named(self):
        m1, m2 = self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=TTL_S))
        self.start_units(m2)
        self.await_schedules(m2)
        clone = "0123456789abcdef0123456789abcdef"
        # As if it had been a member under its new ID.
        m2.exec("sh", "-c", f"systemctl kill -s STOP fleet; sed -i s/{m2.id}/{clone}/ /etc/machine-id {STATE}/witness").ok()
        m2.power_off()
        m2.power_on()
        wait_for(lambda: clone in self.cluster.machine_ids(m1), 30)
        self.await_finding(m1, "it is a clone.*'fleetd join --force'")


class ClonedMember(CloneTest):
    def test_a_clone_with_the_same_id_stays_out_while_its_original_is_away(self):
        m1, m2, m3 = self.first_two_of_three()
        self.start_units(m2)
        self.await_schedules(m2)
        copy_with_hardware(m2, m3)

        # Without the store, the clone cannot know what it is.
        self.cluster.lab.call("part", m3.name, m1.name).ok()
        reboot(m3)
        wait_for(lambda: all(self.processes(m3)), 40, "the clone starts the unit from its disk")
        self.cluster.lab.call("join", m3.name, m1.name).ok()
        self.await_finding(m3, "it is a clone: another machine was in the cluster with its ID.*if this is the original")
        wait_for(lambda: not any(self.processes(m3)) and not self.files(m3, "schedule"))

        # The original is away, and the clone even boots meanwhile.
        m2.power_off()
        wait_for(lambda: self.cluster.machine_ids(m1) == {m1.id}, 30)
        reboot(m3)
        self.await_finding(m3, "it is a clone.*Its 0 units")
        self.assertEqual(fleetd(m3, "join", *self.arguments).rc, SAME_ID)
        self.assertEqual(self.cluster.machine_ids(m1), {m1.id})
        m2.power_on()
        wait_for(lambda: all(self.processes(m2)), 30)
        self.assertEqual(self.processes(m3), [{}])

        # A new key is not enough while the other runs.
        wait_for(lambda: fleetd(m3, "join", "--force", *self.arguments).rc == SAME_ID, 30)
        self.await_finding(m3, "it is a clone: another machine")

        # The advice for an original that has lost its place.
        m2.exec("systemctl", "disable", "--now", "fleet").ok()
        self.follow_manual("Joining again", m2=m3)
        wait_for(lambda: all(self.processes(m3)), 30)
        self.await_content(m3)

    def test_a_machine_from_an_image_before_the_join_stays_out(self):
        m1, m2, m3 = self.first_two_of_three()
        # It has a lease, but of a store of its own.
        m3.exec("sh", "-c", f"echo {m2.id} >/etc/machine-id; hostname m2; systemctl restart fleet").ok()
        wait_for(lambda: self.cluster.machine_ids(m3))
        m2.power_off()
        refused = fleetd(m3, "join", *self.arguments)
        self.assertEqual((refused.rc, self.files(m3, "pki/*")), (SAME_ID, []))
        self.assertIn("m2, has this machine's ID", refused.err)

        m2.power_on()
        wait_for(lambda: self.cluster.machine_ids(m2), 30)
        if fleetd(m3, "join", "--force", *self.arguments).rc == SAME_ID:  # on a busy host, the member may object late
            self.assertTrue(self.files(m3, "clone"))
        self.await_finding(m3, "it is a clone")

    def test_an_original_that_was_cut_off_keeps_its_units_and_returns(self):
        m1, m2, m3 = self.first_two_of_three()
        self.start_units(m2)
        self.await_schedules(m2)
        wait_for(lambda: self.files(m2, "witness"))
        processes = self.processes(m2)
        copy_with_hardware(m2, m3)
        m2.cut()
        wait_for(lambda: self.cluster.machine_ids(m1) == {m1.id}, 30)
        reboot(m3)
        wait_for(lambda: all(self.processes(m3)), 30)
        m2.heal()
        m2.exec("systemctl", "restart", "fleet").ok()
        self.await_finding(m2, "another machine with its ID is in the cluster")
        let_pass(4 * TTL_S)
        m3.exec("systemctl", "stop", "fleet").ok()
        self.await_content(m2)
        self.assertEqual(self.processes(m2, m3), [*processes, {}])


class ClonedStore(RecoveryTest):
    def test_a_clone_of_the_machine_with_the_store_stays_out(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        arguments = join_arguments(fleetd(m1, "init", "--address", m1.address).ok())
        self.units = {"one.service": service(fleet_lines=["Exclusive=true"])}
        self.cluster.start(self.units, m1).ok()
        processes = self.processes(m1)
        copy_with_hardware(m1, m2)
        reboot(m2)
        self.await_finding(m2, "it is a clone.*systemd-machine-id-setup.*'fleetd join --force'")
        self.assertEqual(fleetd(m2, "init").rc, REFUSED)
        self.assertIn("--force on a clone", fleetd(m2, "join", *arguments).err)
        self.assertIn("this is a clone", fleetd(m2, "restore").err)
        for command in ["init"], ["restore"], ["join", *arguments]:
            self.assertEqual(fleetd(m2, *command, "--force").rc, SAME_ID)

        m1.exec("systemctl", "stop", "fleet-authority.socket", "fleet-authority.service").ok()
        reboot(m2)
        self.await_finding(m2, "it is a clone")
        self.assertEqual(self.processes(m1, m2), [*processes, {}])

        m1.exec("systemctl", "start", "fleet-authority.socket").ok()
        give_new_id(m2)
        fleetd(m2, "join", "--force", *arguments).ok()
        self.assertIn(m2.address, m1.fleetctl("list-machines").ok())
        self.await_content(m2)
        self.assertEqual(self.processes(m1, m2), [*processes, {}])

    def test_the_etcd_of_a_clone_yields_to_its_original(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        fleetd(m1, "init", "--replicated").ok()
        copy_with_hardware(m1, m2)
        reboot(m2)
        self.await_finding(m2, "it is a clone")
        self.assertEqual(m2.show("fleet-etcd.service", "ActiveEnterTimestampMonotonic"), "0")

        # It finds its original only later.
        m1.cut()
        m2.exec("rm", f"{STATE}/clone").ok()
        wait_for(lambda: m2.is_active("fleet-etcd.service"), 30)
        m1.heal()
        m2.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: self.files(m2, "clone") and m2.exec("pgrep", "-x", "etcd").rc == 1, 30)

# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/guides/recovery.md, as they are written there, each after the accident that it is for."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from damage import STATE, Damaged
from harness import DOCTOR_PAUSE_S, TOP, Cluster, ClusterTest, keep_journals_if_failed, once_waiting, service, wait_for
from interruptions import Enumeration, renumber
from joined import PKI, JoinedCluster, join_arguments, store_arguments, write_config

TTL_S = 5
DAY_S = 24 * 60 * 60
REFUSED = 3


def blocks():
    """Return (heading, number) -> the commands of that block, as (machine, command)."""
    found = {}
    for section in re.split(r"^## ", (TOP / "docs/guides/recovery.md").read_text(), flags=re.M)[1:]:
        for number, block in enumerate(re.findall(r"^```text\n(.*?)^```", section, re.M | re.S)):
            found[section.split("\n")[0], number] = re.findall(r"^(m\d)# (.*)", block, re.M)
    return found


def fleetd(machine, *arguments):
    return machine.exec("fleetd", *arguments, timeout_s=240)


class RecoveryTest(unittest.TestCase):
    def use(self, cluster):
        self.cluster = cluster
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        self.addCleanup(lambda: self.assertEqual(cluster.new_sanitizer_reports(), []))
        return cluster.machines

    def start_units(self, *machines):
        self.units = {f"on-{m.name}.service": service(fleet_lines=[f"MachineID={m.id}"]) for m in machines}
        self.cluster.start(self.units, machines[0]).ok()

    def processes(self, *machines):
        return [machine.active_services(self.units) for machine in machines]

    def follow_manual(self, heading, number=0, addresses=None, **others):
        """Run a block, with the lab's addresses, and the token that was printed last. `others` are machines that stand in for those named."""
        machines, token = {m.name: m for m in self.cluster.machines} | others, ""
        addresses = {f"10.0.0.{name[1]}": m.address for name, m in machines.items()} | (addresses or {})
        commands = iter(blocks()[heading, number])
        for name, command in commands:
            if command.endswith(" &"):
                command = once_waiting(command.removesuffix(" &"), then=next(commands)[1])
            command = re.sub(r"10\.0\.0\.\d+", lambda match: addresses[match[0]], command).replace("fleet1-...", token)
            if command == "fleetctl doctor":
                self.await_content(machines[name])
                continue
            printed = machines[name].exec("bash", "-ec", command, timeout_s=240).ok()
            token = (re.findall(r"fleet1-\S+", printed) or [token])[-1]

    def await_content(self, machine):
        wait_for(lambda: machine.fleetctl("doctor").ok(), 40, pause_s=DOCTOR_PAUSE_S)

    def await_finding(self, machine, pattern):
        def says_so():
            doctor = machine.fleetctl("doctor")
            self.assertEqual(doctor.rc, 1, str(doctor))
            self.assertRegex(" ".join(doctor.out.split()), pattern)
            return True

        wait_for(says_so, 40, pause_s=DOCTOR_PAUSE_S)

    def files(self, machine, pattern):
        return sorted(path.name for path in (machine.root / STATE[1:]).glob(pattern))

    def back_up(self, maker, *keepers):
        name = Path(re.search(r"Wrote (\S+):", fleetd(maker, "backup").ok())[1]).name
        for machine in keepers:
            wait_for(lambda m=machine: name in self.files(m, "backups/*"), 40, "a copy of the backup")

    def await_schedules(self, *machines):
        for machine in machines:
            wait_for(lambda m=machine: f"on-{m.name}".encode() in (m.root / STATE[1:] / "schedule").read_bytes() and self.files(m, "witness"), 20)


class Manual(unittest.TestCase):
    def test_every_block_of_the_manual_is_run(self):
        tests = "".join(Path(__file__).with_name(f"test_{name}.py").read_text() for name in ("recovery", "quorum", "clones"))
        calls = re.findall(r'self\.follow_manual\("([^"]+)"(?:, (\d))?', tests)
        self.assertEqual({(heading, int(number or 0)) for heading, number in calls}, set(blocks()))


class LostStore(RecoveryTest):
    def test_a_store_that_comes_back_empty_is_restored(self):
        m1, m2, m3 = self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=TTL_S))
        self.start_units(m1, m2, m3)
        # Beyond the revisions that the restored store will reach.
        m1.exec("sh", "-c", "for i in $(seq 60); do fleetctl drain m3; fleetctl undrain m3; done; fleetctl restart --healthy-for=0 on-m2").ok()
        self.back_up(m1, m2, m3)
        fleetd(m1, "store", "backup", "/root/earlier.backup").ok()
        self.await_schedules(m1, m2, m3)
        backups = self.files(m1, "backups/*")
        m2.power_off()
        m1.exec("sh", "-c", f"systemctl kill -s STOP fleet && cd {STATE} && : >store.db && rm -f store.db-*").ok()
        m1.power_off()
        m1.power_on()
        m2.power_on()
        wait_for(lambda: all(self.processes(m1, m2, m3)), 30, "the units start from the disks")
        processes = self.processes(m1, m2, m3)
        self.await_finding(m1, "has lost its records.*'fleetd restore'")
        self.assertEqual(fleetd(m1, "init").rc, REFUSED)
        self.assertEqual(self.files(m1, "backups/*"), backups)

        self.follow_manual("The store is lost")
        self.await_content(m1)
        wait_for(lambda: set(self.files(m1, "backups/*.backup")) > set(backups), 30, "a backup follows the restore, and displaces none")

        fleetd(m1, "store", "backup", "/root/store.backup").ok()
        self.follow_manual("A copy of the store's file")
        m3.exec("systemctl", "restart", "fleet").ok()
        self.await_content(m1)
        self.assertEqual(self.processes(m1, m2, m3), processes)

        # A copy from before the restore has the revisions of the former store.
        m1.put_unit("on-m2.service", service("/bin/sleep 4004", fleet_lines=[f"MachineID={m2.id}"]))
        m1.fleetctl("start", "--replace", "--healthy-for=0", "on-m2.service").ok()
        processes = self.processes(m1, m2, m3)
        m1.exec("cp", "/root/earlier.backup", "/root/store.backup").ok()
        self.follow_manual("A copy of the store's file")
        m3.exec("systemctl", "restart", "fleet").ok()
        self.await_finding(m1, "on-m2.service: .*differs")
        self.assertEqual(self.processes(m1, m2, m3), processes)
        m1.fleetctl("start", "--replace", "--healthy-for=0", "on-m2.service").ok()

        m1.fleetctl("destroy", "on-m1.service").ok()
        self.back_up(m1, m2, m3)
        m1.power_off()
        self.follow_manual("The store is lost", 1)
        self.assertEqual(self.processes(m2, m3), processes[1:])


class Afresh(RecoveryTest):
    def test_a_clone_and_a_new_beginning(self):
        m1, m2 = self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=TTL_S))
        m2.exec("sh", "-c", "echo 0123456789abcdef0123456789abcdef >/etc/machine-id").ok()
        m2.power_off()
        m2.power_on()
        self.await_finding(m2, "it is a clone.*'fleetd join --force'")
        # A join that is stuck holds this lock.
        m2.exec("flock", "/run/fleet-setup.lock", "sh", "-c", "systemctl restart fleet; sleep 3").ok()
        self.assertNotIn("01234567", m1.fleetctl("list-machines").ok())
        self.follow_manual("Joining again")
        self.assertIn("01234567", m1.fleetctl("list-machines").ok())
        self.assertEqual(len(self.files(m2, "pki/machine.key.*")), 1)

        self.start_units(m1)
        self.back_up(m1, m2)
        m1.exec("sh", "-c", f"rm {STATE}/store.db {STATE}/store.db-*").ok()
        self.await_finding(m1, "has lost its records")
        m1.exec("systemctl", "restart", "fleet").ok()
        self.assertIn("init --force", fleetd(m1, "store", "restore", "--empty").err)
        self.follow_manual("Beginning afresh")
        wait_for(lambda: not any(self.processes(m1)), 20)
        self.assertEqual(self.cluster.units(m2), {})
        self.assertEqual([len(self.files(m1, pattern)) for pattern in ("authority.*", "backups.*")], [1, 1])

        renumber(m1, "10.77.1.21")
        self.follow_manual("A new address", 0, {"10.0.0.21": m1.address})
        self.await_content(m2)


class ByHand(RecoveryTest):
    def test_a_boot_does_not_accept_an_etcd_that_was_emptied(self):
        (m1,) = self.use(Cluster(ClusterTest.install_root, 1, options={"m1": ["keep_schedule=true"]}, store="etcd"))
        self.start_units(m1)
        self.await_schedules(m1)
        m1.power_off()
        self.cluster.lab.call("etcd-restore").ok()
        m1.power_on()
        self.await_finding(m1, "etcd was emptied or restored.*'fleetd follow'.*'systemctl restart fleet'")
        wait_for(lambda: all(self.processes(m1)), 30, "the unit starts from the disk")
        m1.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: not any(self.processes(m1)), 30)

    def test_the_daemon_that_has_lost_its_store_serves_none_during_a_restore(self):
        (m1,) = self.use(Cluster(ClusterTest.install_root, 1, n_etcd=0, configured=False))
        # The daemon tries the file every second, and so twice while it is being stopped.
        m1.exec("sh", "-ec", """mkdir -p /etc/systemd/system/fleet.service.d
            printf '[Service]\\nExecStop=/bin/sleep 2\\n' >/etc/systemd/system/fleet.service.d/slow.conf
            systemctl daemon-reload; systemctl start fleet""").ok()
        wait_for(lambda: m1.fleetctl("backup", "/root/empty.backup").ok())
        self.start_units(m1)
        processes = self.processes(m1)
        m1.exec("sh", "-c", f"systemctl kill -s STOP fleet; rm {STATE}/store.db*; systemctl kill -s KILL fleet").ok()
        self.await_finding(m1, "has lost its records")
        fleetd(m1, "restore", "/root/empty.backup").ok()
        self.await_finding(m1, "on-m1.service")
        self.assertEqual(self.processes(m1), processes)

    def test_a_lost_store_is_given_up(self):
        (m1,) = self.use(Cluster(ClusterTest.install_root, 1, n_etcd=0, configured=False))
        m1.exec("systemctl", "start", "fleet").ok()
        self.start_units(m1)
        m1.exec("sh", "-c", f"systemctl restart fleet && rm {STATE}/store.db* && systemctl restart fleet").ok()
        self.await_finding(m1, "has lost its records")
        self.assertTrue(all(self.processes(m1)))
        fleetd(m1, "store", "restore", "--empty").ok()
        self.await_content(m1)
        self.assertEqual(self.cluster.units(m1), {})


class DeletedFile(RecoveryTest):
    def test_only_a_backup_with_all_changes_is_restored_without_force(self):
        (m1,) = self.use(JoinedCluster(ClusterTest.install_root, 1, ttl_s=TTL_S))
        self.back_up(m1)
        self.start_units(m1)
        processes = self.processes(m1)
        m1.exec("sh", "-c", f"rm {STATE}/store.db").ok()
        wait_for(lambda: "'fleetctl backup FILE'" in m1.show("fleet.service", "StatusText"), 20, "the status says how to save the records")
        self.assertIn("still answers", fleetd(m1, "restore").err)
        fleetd(m1, "backup").ok()
        fleetd(m1, "restore").ok()
        self.await_content(m1)
        self.assertEqual(self.processes(m1), processes)
        self.assertEqual(len(self.cluster.units(m1)), 1)


class TwoLost(RecoveryTest):
    def test_the_first_removal_does_not_wait_for_the_second(self):
        m1, m2, m3 = self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=TTL_S))
        self.units = {"one.service": service(fleet_lines=["Exclusive=true"])}
        self.cluster.start(self.units, m1).ok()
        self.back_up(m1, m2, m3)
        holder = m1 if self.processes(m1)[0] else m2 if self.processes(m2)[0] else m3
        other, survivor = (m2, m3) if holder is m1 else (m1, m3 if holder is m2 else m2)
        holder.power_off()
        other.power_off()
        fleetd(survivor, "restore").ok()
        self.assertIn("still wait for other machines", survivor.fleetctl("remove", holder.name).ok())
        survivor.fleetctl("remove", other.name).ok()
        wait_for(lambda: self.processes(survivor)[0], 60)
        self.await_content(survivor)


class JoinedAgain(RecoveryTest):
    def test_a_restore_waits_for_a_machine_that_has_joined_again_since_the_backup(self):
        m1, m2, m3 = self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=TTL_S))
        self.start_units(m2)
        self.back_up(m1, m2)
        m1.fleetctl("remove", "m3").ok()
        fleetd(m3, "join", "--force", *join_arguments(m1.fleetctl("create-token").ok())).ok()
        m1.power_off()
        fleetd(m2, "restore").ok()
        self.assertIn("still wait for other machines", m2.fleetctl("remove", "m1").ok())
        fleetd(m3, "follow", m2.address).ok()
        self.await_content(m2)


class Overtaken(RecoveryTest):
    def test_a_repeated_restore_does_not_replace_a_store_that_is_back(self):
        m1, m2 = self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=TTL_S))
        self.start_units(m1)
        self.back_up(m1, m2)
        m1.power_off()
        drop_in = "[Service]\nExecStart=\nExecStart=/bin/false\n"
        m2.exec("sh", "-c", "cat >/run/x && install -D /run/x /run/systemd/system/fleet-etcd.service.d/fail.conf", stdin=drop_in).ok()
        m2.exec("systemctl", "daemon-reload").ok()
        self.assertNotEqual(fleetd(m2, "restore", "--replicated", "--timeout=3s").rc, 0)
        m1.power_on()
        self.await_finding(m2, "'fleetd restore' has not finished")
        wait_for(lambda: m2.fleetctl("list-units").ok(), 40)
        refused = fleetd(m2, "restore", "--replicated")
        self.assertEqual(refused.rc, REFUSED, str(refused))
        m1.fleetctl("remove", "m2").ok()
        fleetd(m2, "join", "--force", *join_arguments(m1.fleetctl("create-token").ok())).ok()
        self.await_content(m2)


class AfterReplacement(RecoveryTest):
    def test_an_older_backup_does_not_bring_replaced_authorities_back(self):
        m1, m2 = self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=TTL_S))
        self.start_units(m1, m2)
        processes = self.processes(m1, m2)
        path = re.search(r"Wrote (\S+):", fleetd(m1, "backup").ok())[1]
        fleetd(m2, *re.search(r"fleetd (join --force .*)", fleetd(m1, "replace-authorities").ok())[1].split()).ok()
        self.await_finding(m1, "'fleetd replace-authorities --finish'")
        fleetd(m1, "replace-authorities", "--finish").ok()
        pin = m1.exec("cat", f"{PKI}/pin").ok()
        self.assertIn("fleetd follow", fleetd(m1, "restore", "--force", path).ok())
        fleetd(m2, "follow", m1.address).ok()
        self.await_content(m2)
        self.assertEqual((m1.exec("cat", f"{PKI}/pin").ok(), self.processes(m1, m2)), (pin, processes))


class BackupDisk(RecoveryTest):
    def test_the_folder_of_backups_may_be_a_mount_point(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        for machine in m1, m2:
            machine.exec("sh", "-c", f"mkdir -p {STATE}/backups && mount -t tmpfs -o mode=700 none {STATE}/backups").ok()
        arguments = join_arguments(fleetd(m1, "init").ok())
        fleetd(m2, "init").ok()
        name = Path(re.search(r"Wrote (\S+):", fleetd(m2, "backup").ok())[1]).name
        fleetd(m2, "join", "--force", *arguments).ok()
        self.assertIn(name, m2.exec("sh", "-c", f"ls {STATE}/backups/backups.*").ok())


class WithoutTheKey(RecoveryTest):
    def test_units_are_restored_without_the_secrets_key(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        self.assertIn("renew your copy", fleetd(m1, "init").ok())
        self.cluster.start({"web.service": service()}, m1).ok()
        path = re.search(r"Wrote (\S+):", fleetd(m1, "backup").ok())[1]
        (m2.root / "root/backup").write_bytes((m1.root / path[1:]).read_bytes())
        m1.power_off()
        (m2.root / "root/wrong.key").write_text(f"{'0' * 16} {'1' * 64}\n")
        self.assertIn("--force restores the units", fleetd(m2, "restore", "--secrets-key", "/root/wrong.key", "/root/backup").err)
        self.assertEqual(self.files(m2, "*"), [])
        self.assertIn("fleetd join --force", fleetd(m2, "restore", "--force", "/root/backup").ok())
        self.assertIn("web.service", self.cluster.units(m2))


class Members(RecoveryTest):
    def test_remove_knows_lost_machines_by_their_last_names(self):
        m1, m2, m3 = self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=TTL_S))
        ids = m2.id, m3.id
        m1.fleetctl("drain", "m2").ok()
        for machine, name in (m2, "spare"), (m3, "m2"):
            machine.exec("hostname", name).ok()
            wait_for(lambda name=name: re.search(f"{name} .*was renamed", m1.fleetctl("events", "-n", "5").out), 30, "the history has the name")
        m2.power_off()
        m3.power_off()
        self.cluster.wait_for_machines([m1])
        for name, machine_id in ("m2", ids[1]), ("spare", ids[0]):
            self.assertEqual(self.revoked_machines(), {ids[1]} - {machine_id})
            self.assertIn(f"Machine {name} is removed", m1.fleetctl("remove", name).ok())
            self.assertIn(machine_id, self.revoked_machines())

    def test_remove_takes_no_healthy_machine_for_its_lost_namesake(self):
        m1, m2, m3 = self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=TTL_S))
        lost = m2.id
        wait_for(lambda: "m2" in m1.fleetctl("events", "-n", "20").out, 30, "the history has the name")
        m2.power_off()
        self.cluster.wait_for_machines([m1, m3])
        m3.exec("hostname", "m2").ok()
        wait_for(lambda: "m2" in m1.fleetctl("list-machines", "--fields=hostname").ok().split(), 30)
        self.assertIn("several machines are called m2", m1.fleetctl("remove", "m2").err)
        m1.fleetctl("remove", lost).ok()
        self.assertEqual(self.revoked_machines(), {lost})

    def revoked_machines(self):
        keys = self.cluster.api("GET", "/fleet/v1/keys").body["keys"]
        return {key["name"] for key in keys if key.get("revoked")}

    def test_members_are_lost_and_removed(self):
        m1, m2, m3, m4 = self.use(JoinedCluster(ClusterTest.install_root, 4, ttl_s=TTL_S))
        self.start_units(m1, m4)
        self.await_schedules(m4)
        processes = self.processes(m1)
        _, token = store_arguments(fleetd(m1, "init", "--replicated").ok())
        for machine in m2, m3:
            fleetd(machine, "join", "--store", m1.address, token).ok()

        m4.power_off()
        self.assertEqual(m1.fleetctl("destroy", "on-m4.service").rc, 1)
        m1.fleetctl("remove", "m4", timeout_s=120).ok()
        m4.power_on()
        self.await_finding(m4, "it was removed from the cluster")
        wait_for(lambda: not self.files(m4, "schedule"))
        self.assertEqual(self.processes(m4), [{}])
        m4.power_off()

        # It is installed anew under its name, and its first attempt to join leaves a key.
        m3.exec("sh", "-c", f"systemctl disable --now fleet-etcd fleet-members fleet-authority.socket; systemctl disable fleet; systemctl kill -s STOP fleet;"
                f"rm -rf {STATE}/* /var/lib/fleet-etcd/* /etc/fleet/fleet.conf; echo 0123456789abcdef0123456789abcdef >/etc/machine-id")
        m3.power_off()
        m3.power_on()
        self.assertIn("still counts a member", fleetd(m3, "join", "--store", m1.address, token).err)
        self.follow_manual("A member is lost")
        self.await_content(m1)

        m2.power_off()
        m3.power_off()
        self.follow_manual("A lost quorum")
        for name in "m2", "m3":  # they are lost for good
            m1.exec("fleetctl", "remove", name, timeout_s=240).ok()
        # The restart that follows a removal would cancel the stop below.
        wait_for(lambda: "Restarting fleet-etcd" in m1.journal("fleet-members.service").rpartition("member of machine m3 out")[2]
                 and m1.show("fleet-etcd.service", "ActiveState", "Job") == ["active", ""], 20, "etcd has been restarted")
        self.back_up(m1)
        m1.exec("sh", "-c", "systemctl stop fleet-etcd && rm -r /var/lib/fleet-etcd/member && systemctl restart fleet").ok()
        self.await_finding(m1, "has lost its data.*'fleetd restore --replicated'")
        self.follow_manual("A lost quorum", 2)
        self.await_content(m1)
        self.assertEqual(self.processes(m1), processes)


class RemovedMember(RecoveryTest):
    def test_it_keeps_no_key_of_its_former_cluster(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        fleetd(m2, "join", "--store", *store_arguments(fleetd(m1, "init", "--replicated").ok())).ok()
        m2.exec("sh", "-ec", f"cd {STATE}; cp -a authority authority.1; mkdir authority.2; echo other >authority.2/machines.key").ok()
        m1.fleetctl("remove", "m2", timeout_s=120).ok()
        wait_for(lambda: self.files(m2, "authority*/*.key") == ["machines.key"] and not m2.is_active("fleet-etcd.service"), 40)
        self.assertEqual(self.files(m2, "authority.2/*"), ["machines.key"])
        fleetd(m2, "init", "--force").ok()
        self.assertNotEqual(fleetd(m2, "secrets-key", "list").ok(), fleetd(m1, "secrets-key", "list").ok())


class Moved(RecoveryTest):
    def test_a_move_ends_its_long_lease_and_a_moved_socket_blocks_nothing(self):
        m1, m2 = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        drop_in = "mkdir -p /etc/systemd/system/fleet.socket.d && cat >/etc/systemd/system/fleet.socket.d/moved.conf && systemctl daemon-reload"
        m1.exec("sh", "-c", drop_in, stdin="[Socket]\nListenStream=\nListenStream=/run/elsewhere.sock\n").ok()
        fleetd(m2, "join", *join_arguments(fleetd(m1, "init").ok())).ok()
        self.cluster.start({"one.service": service(fleet_lines=[f"MachineID={m1.id}", "Exclusive=true"])}, m2).ok()

        fleetd(m1, "init", "--replicated").ok()
        files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
        etcdctl = "etcdctl", f"--endpoints=https://{m1.address}:4379", *files

        def ttls():
            leases = re.findall(r'"Lease" : (\d+)', m1.exec(*etcdctl, "get", "/fleet/machine/", "--prefix", "-w", "fields").ok())
            return [re.search(r"TTL\((\d+)s\)", m1.exec(*etcdctl, "lease", "timetolive", f"{int(lease):x}").ok())[1] for lease in leases]

        wait_for(lambda: ttls() == ["15", "15"], 40, "both have their usual lease")


class Clocks(RecoveryTest):
    def set_clock(self, machine, days):
        (machine.root / "etc/clock-shift").write_text(str(days * DAY_S))

    def test_the_cluster_outlives_wrong_clocks(self):
        m1, m2 = machines = self.use(Cluster(ClusterTest.install_root, 2, n_etcd=0, configured=False))
        variables = "LD_PRELOAD=/usr/lib/clock-shift.so", "CLOCK_SHIFT_FILE=/etc/clock-shift", "ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0"
        with tempfile.TemporaryDirectory() as folder:
            subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", f"{folder}/so", TOP / "tests/lab/clock-shift.c"], check=True)
            for machine in machines:
                (machine.root / "usr/lib/clock-shift.so").write_bytes(Path(folder, "so").read_bytes())
                for unit in "fleet", "fleet-authority":
                    path = f"/etc/systemd/system/{unit}.service.d"
                    machine.exec("sh", "-c", f"mkdir -p {path} && cat >{path}/zz-clock.conf", stdin=f"[Service]\nEnvironment={' '.join(variables)}\n").ok()
                machine.exec("systemctl", "daemon-reload").ok()
                self.set_clock(machine, 400)

        # Everything is signed by clocks that are ahead.
        write_config(m1, f"agent_ttl={TTL_S}s")
        printed = m1.exec("env", *variables, "fleetd", "init", "--address", m1.address, timeout_s=240).ok()
        self.set_clock(m2, 0)
        refused = m2.exec("env", *variables, "fleetd", "join", "--timeout=2s", *join_arguments(printed), timeout_s=240)
        self.assertRegex(refused.err, "Waiting: the clock here is .* behind")
        self.set_clock(m2, 400)
        m2.exec("env", *variables, "fleetd", "join", *join_arguments(printed), timeout_s=240).ok()
        for machine in machines:
            self.set_clock(machine, 0)
        self.reconnect(m2)
        self.start_units(m1, m2)
        self.await_schedules(m1, m2)

        for machine in machines:
            self.set_clock(machine, -400)
            machine.power_off()
        for machine in machines:
            machine.power_on()
        wait_for(lambda: all(self.processes(m1, m2)), 40, "both run their units")
        m1.exec("env", *variables, "fleetd", "backup").ok()
        m1.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: "hours old" in m1.exec("fleetctl", "doctor").out, 40, "the newest backup has the wrong date")
        for machine in machines:
            self.set_clock(machine, 0)
        self.reconnect(m2)

    def reconnect(self, machine):
        machine.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: len(self.cluster.machine_ids(machine)) == 2, 60)
        self.await_content(machine)


class Interruptions(unittest.TestCase):
    def test_a_join_that_is_killed_halfway_or_run_twice(self):
        """tests/soak/interruptions has each step of each command."""
        enumeration = Enumeration(ClusterTest.install_root, "join")
        self.assertTrue(enumeration.kill_after(len(enumeration.steps) // 2))
        enumeration.twice_at_once()


class Damage(RecoveryTest):
    def test_damaged_files_are_repaired(self):
        """A row for each remedy. tests/soak/damage has all."""
        damaged = Damaged(ClusterTest.install_root, is_replicated=False)
        m1, m2, *_ = self.use(damaged.cluster)
        damaged.set_up()
        for machine, name, damage, commands in [
            (m2, "pki/machines-ca.pem", "empty", ["fleetd join --force"]),
            (m2, "secrets.key", "missing", ["fleetd secrets-key import"]),
            (m2, "secrets.key", "foreign", ["fleetd secrets-key import"]),
            (m1, "authority/machines.key", "foreign", ["fleetd init"]),
            (m1, "pki", "missing", ["fleetd init"]),
            (m1, "store.db", "earlier", ["fleetd restore"]),
            (m1, "keys", "truncated", []),
        ]:
            self.assertEqual(damaged.play(machine, name, damage), commands, name)

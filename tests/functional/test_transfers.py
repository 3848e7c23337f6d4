# SPDX-License-Identifier: Apache-2.0
"""Backups, restores and moves of local data, with the real restic and rsync. tests/soak/ledger and tests/soak/rows have the many runs."""

import contextlib
import fcntl
import json
import os
import re
import shutil
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

import rest_storage
import rows_transfers
import tiers
import way_back
from harness import TOP, ClusterTest, keep_journals_if_failed, let_pass, once_waiting, service, wait_for
from joined import PKI, JoinedCluster, JoinedTest
from ledger import Ledger
from restic_key import weaken_key
from transfers import FILL, PASSWORD, REPOSITORY, Gate, await_idle, back_up, data, describe, forget, restic, set_repository, wrap

WAIT_S = 60
FS_IOC_SETFLAGS, FS_IMMUTABLE_FL = 0x40086602, 0x10
HANG_IN_LAST_PASS = 'case "$*" in *--inplace*) touch /run/last-pass; while [ -e /run/last-pass ]; do sleep 0.1; done;; esac'

# Runs in a folder with FILL, before and after the first pass of a backup.
BEFORE_FIRST_PASS = "mv away away.not"
AFTER_FIRST_PASS = """mv away.not away; echo new >backdated; touch -d @1000 backdated; rm -r gone to-file to-folder; echo new >to-file
mkdir to-folder; echo new >'to-folder/#[*]\n'; mv moved/pair moved/renamed; chmod 600 still/mode; chmod 750 .
python3 -c "import os; os.setxattr('still', 'user.note', b'new')"; cd 'odd [dir]'; rm 'second name'; echo other >'second name'
"""


class TransferTest(JoinedTest):
    ttl_s = 10

    def setUp(self):
        self.addCleanup(self.destroy_units)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.m1, self.m2, self.m3 = self.machines
        set_repository(self.cluster)
        weaken_key(self.m1)

    def destroy_units(self):
        for machine in self.cluster.running():
            wrap(machine, "rsync", None)
        if units := self.cluster.units():
            self.cluster.fleetctl("destroy", "--no-block", *units).ok()  # a machine may be between two leases
            wait_for(lambda: not self.cluster.states(), WAIT_S, "no unit is reported")
        self.cluster.fleetctl("undrain", "m*").ok()

    def start_on_m2(self, units):
        self.cluster.fleetctl("drain", "m1", "m3").ok()
        self.cluster.start(units)
        self.cluster.fleetctl("undrain", "m3").ok()

    def start_db(self, name, *fleet_lines, others=None):
        """It listens on port 7100, and its folder has the file `rows`."""
        text = service("sh -c 'touch rows; exec python3 -m http.server 7100'", fleet_lines=fleet_lines or ["Data=local"],
                       service_lines=["DynamicUser=yes", f"StateDirectory={name}", f"WorkingDirectory=%S/{name}"])
        self.start_on_m2({f"{name}.service": text, **(others or {})})
        wait_for(self.rows(self.m2, name).exists, WAIT_S)
        self.rows(self.m2, name).write_text("first")

    def rows(self, machine, name):
        return machine.root / f"var/lib/private/{name}/rows"

    def data(self, *arguments):
        return data(self.cluster, *arguments)

    def assert_fails(self, pattern, *arguments):
        result = self.data(*arguments)
        self.assertEqual(result.rc, 1, str(result))
        self.assertRegex(result.err, pattern)
        return result.err

    def record(self, name):
        return next(item for item in json.loads(self.data("list", "--output=json").ok())["data"] if item["unit"] == f"{name}.service")

    def snapshots(self, name):
        return [item["id"][:8] for item in json.loads(self.data("snapshots", name, "--output=json").ok())["snapshots"]]

    def mount_disk(self, machine, path, size):
        machine.exec("sh", "-ec", f"mkdir -p {path}; mount -t tmpfs -o size={size},mode=755 disk {path}").ok()


class Backups(TransferTest):
    def test_postgresql_stays_consistent_and_keeps_its_rows(self):
        ledger = Ledger(self.cluster)
        ledger.back_up_and_restore()
        ledger.move()

    @tiers.smoke
    def test_a_lost_machine_takes_one_command_and_its_stale_copy_stops(self):
        self.start_db("lost", "MachineMetadata=hostname=m2", others={"side.service": service(fleet_lines=["MachineOf=lost.service"])})
        snapshot = back_up(self.cluster, "lost")
        self.assertEqual(restic(self.m1, "dump", snapshot, "/var/lib/lost/rows").ok(), "first")
        self.m2.cut()
        self.addCleanup(self.m2.heal)
        self.cluster.wait_for_machines([self.m1, self.m3], WAIT_S)
        self.assert_fails("fleetctl data restore lost", "move", "lost")
        self.assert_fails("Change that line and apply", "restore", "lost")
        self.m1.exec("sh", "-ec", "mkdir /root/lost; fleetctl cat lost | grep -v ^MachineMetadata= >/root/lost/lost.service").ok()
        self.assertIn("until the lost one is back", self.m1.fleetctl("apply", "/root/lost").err)
        self.data("restore", "lost").ok()
        self.assertEqual(self.rows(self.m3, "lost").read_text(), "first")
        self.assertTrue(self.m3.is_active("lost.service") and self.m3.is_active("side.service"))
        self.m2.heal()
        wait_for(lambda: not self.m2.is_active("lost.service"), WAIT_S)
        self.cluster.wait_for_machines(self.machines, WAIT_S)
        self.assertRegex(self.data("list").ok(), r"lost.service\s+m3\s+current.* ago\nlost.service\s+m2\s+stale")
        wait_for(lambda: "restore of its data on m3 by" in self.cluster.fleetctl("events", "--since=-1h", "--until=now", "lost").ok(), WAIT_S, pause_s=1)
        self.assertRegex(self.m1.journal(), "restore-data.*lost.service")

        self.assert_fails(f"(?s)stale copy.*MachineID={self.m2.id}.*Nothing was changed", "forget", "lost")
        forget(self.cluster, "lost")
        self.assertNotIn("left", self.record("lost"))
        self.assertEqual(self.m2.exec("sh", "-c", "ls -A /var/lib/private/lost; cat /var/lib/private/lost.stale-*/rows").ok(), "first")

    def test_a_backup_belongs_to_the_folders_that_it_has(self):
        self.start_db("grown")
        self.assertRegex(self.m1.fleetctl("doctor").out, r"data +ok.*\n +- grown.service: its data has no backup")
        snapshot = back_up(self.cluster, "grown")
        self.assertRegex(self.m1.fleetctl("doctor").out, "data +ok +1 unit with local data, 1 of them with a backup")
        self.m1.exec("sh", "-ec", "fleetctl cat grown | sed 's/^StateDirectory=grown/& grown-more/' >/root/grown.service").ok()
        self.m1.fleetctl("start", "--replace", "--healthy-for=0", "/root/grown.service").ok()
        self.assertNotIn("backupMade", self.record("grown"))
        (self.m2.root / "var/lib/private/grown-more/rows").write_text("more")
        self.assertIn("does not have /var/lib/grown-more", self.data("restore", "grown", snapshot).ok())
        self.assertNotIn("backupMade", self.record("grown"))

    def test_an_empty_start_costs_no_snapshot_and_demands_a_choice(self):
        self.start_db("refilled", "Backup=2199-01-01", "BackupKeep=last=1 days=0")
        good = back_up(self.cluster, "refilled")
        self.m2.exec("rm", "-r", "/var/lib/private/refilled").ok()
        self.assert_fails("/var/lib/refilled is missing", "backup", "refilled")
        self.data("forget", "refilled").ok()
        self.cluster.fleetctl("restart", "--healthy-for=0", "refilled").ok()
        wait_for(self.rows(self.m2, "refilled").exists, WAIT_S)
        back_up(self.cluster, "refilled")
        latest = back_up(self.cluster, "refilled")
        self.assertEqual(self.snapshots("refilled"), [good, latest])

        self.assert_fails("different data", "restore", "refilled")
        self.rows(self.m2, "refilled").write_text("second")
        self.assertIn("refilled.replaced-", self.data("restore", "refilled", good).ok())
        self.assertEqual(self.m2.exec("sh", "-c", "cat /var/lib/private/refilled.replaced-*/rows").ok(), "second")
        wait_for(lambda: self.m2.exec("curl", "-s", "localhost:7100/rows").out == "first", WAIT_S)

    def test_a_folder_that_outlasts_its_data_costs_no_snapshot(self):
        self.start_db("wiped", "Backup=2199-01-01", "BackupKeep=last=1 days=0")
        good = back_up(self.cluster, "wiped")
        self.data("restore", "wiped").ok()
        self.rows(self.m2, "wiped").unlink()
        back_up(self.cluster, "wiped")
        former = self.record("wiped")["id"]
        self.data("forget", "wiped").ok()
        self.cluster.fleetctl("restart", "--healthy-for=0", "wiped").ok()
        wait_for(lambda: self.rows(self.m2, "wiped").exists() and self.record("wiped")["id"] != former, WAIT_S)
        back_up(self.cluster, "wiped")
        first, empty, refilled = json.loads(self.data("snapshots", "wiped", "--output=json").ok())["snapshots"]
        self.assertEqual((first["id"][:8], first["origin"]), (good, empty["origin"]))
        self.assertNotEqual(first["origin"], refilled["origin"])

    def test_rsync_cannot_follow_a_link_and_an_unmount_ends_a_restore(self):
        self.m2.exec("sh", "-ec", """cd /srv; mkdir real shown; echo row >real/rows; echo other >outside; ln -s /srv/outside real/link
            echo 'mount --bind /srv/real /srv/shown' >attach""").ok()
        self.start_on_m2({"script.service": service(service_lines=["ExecStartPre=sh /srv/attach", "ExecStopPost=umount /srv/shown"],
                                                    fleet_lines=["DataPath=/srv/shown"])})
        # rsync follows the link, as it would if it had listed a folder there.
        wrap(self.m2, "rsync", '[ "$1" = --server ] || set -- "$@" --copy-links')
        self.assert_fails("symlink has no referent", "backup", "script")
        wrap(self.m2, "rsync", None)
        back_up(self.cluster, "script")
        self.assert_fails("must stay mounted", "restore", "script")
        await_idle(self.cluster)
        wait_for(lambda: self.m2.is_active("script.service"), WAIT_S)
        self.assert_fails("mounts /srv/shown itself", "move", "script")
        self.assert_fails("mount that disk here first", "restore", "script", "--to=m3")
        self.cluster.fleetctl("stop", "script").ok()
        wait_for(lambda: not (self.m2.root / "srv/shown/rows").exists(), WAIT_S)
        (self.m2.root / "srv/shown/stray").touch()
        for verb in "backup", "restore":
            self.assert_fails("the disk of /srv/shown is not mounted", verb, "script")
        self.m2.exec("sh", "-ec", "rm /srv/shown/stray /srv/real/rows; sh /srv/attach").ok()
        self.data("restore", "script").ok()
        self.m2.exec("umount", "/srv/shown").ok()
        self.cluster.fleetctl("start", "script").ok()
        wait_for((self.m2.root / "srv/shown/rows").exists, WAIT_S)

    def test_a_restore_to_a_read_only_disk_does_not_stop_the_unit(self):
        self.mount_disk(self.m2, "/srv/fixed", "10m")
        self.m2.exec("touch", "/srv/fixed/rows").ok()
        self.start_on_m2({"fixed.service": service(fleet_lines=["DataPath=/srv/fixed"])})
        back_up(self.cluster, "fixed")
        self.m2.exec("mount", "-o", "remount,bind,ro", "/srv/fixed").ok()
        show = ("systemctl", "show", "--property=MainPID", "fixed")
        before = self.m2.exec(*show).ok()
        self.assert_fails("/srv/fixed is mounted read-only", "restore", "fixed")
        self.assertEqual(self.m2.exec(*show).ok(), before)

    def test_a_unit_on_its_own_disk_sees_nothing_of_a_restore_after_a_wipe(self):
        self.mount_disk(self.m2, "/srv/above", "4m")
        self.mount_disk(self.m2, "/srv/above/db", "20m")
        folder = self.m2.root / "srv/above/db"
        self.m2.exec("sh", "-ec", "cd /srv/above/db; echo good >rows; chown -R daemon .").ok()
        self.start_on_m2({"disk.service": service("sh -c 'while find /srv/above/db >>/tmp/seen; do sleep 0.1; done'", service_lines=["User=daemon"],
                                                  fleet_lines=["DataPath=/srv/above/db", "BackupKeep=daily=1"])})
        good = back_up(self.cluster, "disk")
        (folder / "rows").write_text("fresh")
        back_up(self.cluster, "disk")
        self.data("restore", "disk", good).ok()
        self.assertEqual(self.m2.exec("sh", "-c", "cd /srv/above; cat db/rows db.replaced-*/rows").ok(), "good\nfresh")
        self.assertNotIn(".fleet", (self.m2.root / "tmp/seen").read_text())

        (folder / "large").write_bytes(bytes(5_000_000))
        self.assertIn("too full", self.data("restore", "disk", good).ok())
        self.assertRegex((self.m2.root / "tmp/seen").read_text(), r"\.fleet-replaced-.*/large")
        self.assertEqual(list(folder.parent.glob(".fleet-*")), [])

    def test_a_power_cut_during_a_restore_leaves_nothing_in_a_mount_point(self):
        self.m2.exec("sh", "-ec", "cd /srv; mkdir cut cut-disk; touch cut-disk/rows; mount --bind cut-disk cut").ok()
        self.start_on_m2({"cut.service": service(service_lines=["ExecStartPre=sh -c 'ls -A /srv/cut >/run/seen'"], fleet_lines=["DataPath=/srv/cut"])})
        back_up(self.cluster, "cut")
        wrap(self.m2, "restic", 'case "$*" in *--target*) echo connection lost >&2; exit 1;; esac')
        self.assert_fails("connection lost", "restore", "cut")
        wait_for(lambda: self.m2.is_active("cut.service"), WAIT_S, "a restore that fails starts the unit again")
        wrap(self.m2, "restic", 'case "$*" in *--target*) rm "$0"; touch /run/downloads; sleep infinity;; esac')
        with ThreadPoolExecutor(1) as pool:
            restore = pool.submit(self.data, "restore", "cut")
            wait_for((self.m2.root / "run/downloads").exists, WAIT_S)
            self.m2.power_off()
            self.m2.power_on()
            self.assertEqual(restore.result().rc, 1)
        self.m2.exec("mount", "--bind", "/srv/cut-disk", "/srv/cut").ok()
        wait_for(lambda: self.m2.is_active("cut.service"), WAIT_S)
        self.assertEqual((self.m2.root / "run/seen").read_text(), "rows\n")

    def test_a_restore_starts_a_unit_that_has_failed_or_lacks_its_data(self):
        self.start_on_m2({"ill.service": service(service_lines=["StateDirectory=ill", "ExecStartPre=test ! -e %S/ill/bad", "ExecStartPre=touch %S/ill/rows"],
                                                 fleet_lines=["Data=local"])})
        back_up(self.cluster, "ill")
        for damage in "touch /var/lib/ill/bad", "rm -r /var/lib/ill":
            self.m2.exec("sh", "-c", damage).ok()
            self.assertEqual(self.cluster.fleetctl("restart", "--block-attempts=1", "ill").rc, 1)
            self.data("restore", "ill").ok()
            self.assertTrue(self.m2.is_active("ill.service"))

    def test_a_rehearsal_fills_another_unit_and_leaves_the_source_alone(self):
        self.start_db("shop-db", others={
            "staging-db.service": service(service_lines=["DynamicUser=yes", "StateDirectory=staging-db"],
                                          fleet_lines=["Data=local", "BackupKeep=days=0 last=1"]),
            "twin.service": service(service_lines=["DynamicUser=yes", "User=shop-db", "StateDirectory=shop-db"], fleet_lines=["MachineOf=shop-db.service"])})
        self.m2.exec("ln", "-s", "/var/lib/shop-db/rows", "/var/lib/shop-db/latest").ok()
        backup, restore = (line.split() for line in re.findall(r"# fleetctl data (.*)", (TOP / "docs/guides/staging.md").read_text()))
        snapshot = re.search(r"as snapshot (\w+)", self.data(*backup).ok())[1]
        self.rows(self.m2, "shop-db").write_text("second")
        self.rows(self.m2, "staging-db").write_text("trial")
        self.assert_fails("in the same place", "restore", "twin", "--from=shop-db")
        self.m2.exec("sh", "-ec", "mkdir /srv/space; touch /srv/space/table; ln -s ../../../../srv/space /var/lib/shop-db/space").ok()
        for verb in "backup", "move":
            self.assert_fails("link /var/lib/shop-db/space .*add DataPath=/srv/space", verb, "shop-db")
        self.assert_fails("lacks the data behind a link", "restore", "shop-db")
        self.assert_fails("would let staging-db.service write into /srv/space", *restore, self.snapshots("shop-db")[1])
        restic(self.m1, "forget", self.snapshots("shop-db")[1]).ok()
        self.data(*restore).ok()
        self.assertEqual(self.m2.exec("sh", "-c", "cd /var/lib/private; cat staging-db/rows staging-db.replaced-*/rows shop-db/rows").ok(), "firsttrialsecond")
        self.assertEqual(self.m2.exec("readlink", "/var/lib/staging-db/latest").ok(), "/var/lib/staging-db/rows\n")
        own = back_up(self.cluster, "staging-db")
        self.assertEqual(self.snapshots("shop-db"), [snapshot])
        self.assertRegex(self.data("snapshots").ok(), rf"{snapshot}.*shop-db.service.*\n{own}.*staging-db.service")

    def test_the_unit_and_the_secret_are_enough_for_a_new_cluster(self):
        self.start_db("reborn", "Backup=2199-01-01", "BackupKeep=days=0 last=1")
        snapshot = back_up(self.cluster, "reborn")
        weaken_key(self.m1)
        cluster = JoinedCluster(self.install_root, 1, ttl_s=self.ttl_s)
        self.addCleanup(cluster.down)
        shutil.copytree(self.cluster.lab.state / "shared/repository", cluster.lab.state / "shared/repository")
        set_repository(cluster)
        cluster.start({"reborn.service": self.cluster.fleetctl("cat", "reborn").ok()})
        data(cluster, "restore", "reborn").ok()
        self.assertRegex(data(cluster, "list").ok(), "reborn.service.* ago")
        wait_for(lambda: cluster.machines[0].exec("curl", "-s", "localhost:7100/rows").out == "first", WAIT_S)

        # If that was a rehearsal, each cluster keeps to its own snapshots.
        rehearsed = back_up(cluster, "reborn")
        self.assertIn(f"from snapshot {rehearsed}", data(cluster, "restore", "reborn").ok())
        shutil.copytree(cluster.lab.state / "shared/repository", self.cluster.lab.state / "shared/repository", dirs_exist_ok=True)
        self.assertEqual(re.findall(r"(?m)^\w+", data(cluster, "snapshots", "--no-legend", "reborn").ok()), [snapshot, rehearsed])
        self.assertIn(f"from snapshot {snapshot}", self.data("restore", "reborn").ok())

    def test_a_missing_repository_is_not_replaced_and_another_has_no_old_backups(self):
        self.start_db("one", others={"two.service": service(service_lines=["StateDirectory=two"], fleet_lines=["Data=local"])})
        back_up(self.cluster, "one")
        self.m2.exec("mv", REPOSITORY, "/lab/unmounted").ok()
        self.addCleanup(self.m2.exec, "mv", "-T", "/lab/unmounted", REPOSITORY)
        self.assert_fails("mount its storage.*restic init", "backup", "two")
        set_repository(self.cluster, "/lab/another")
        self.assertIn("Created the repository", self.data("backup", "two").ok())
        self.assertEqual(["backupMade" in self.record(name) for name in ("one", "two")], [False, True])
        self.assert_fails("are in another repository", "restore", "one")

    def test_the_schedule_runs_and_its_failures_are_reported(self):
        self.start_db("timed", "Backup=*:*:0/5")
        wait_for(lambda: self.record("timed").get("backupMade"), 2 * WAIT_S, pause_s=1)
        set_repository(self.cluster, password="mistyped")
        wait_for(lambda: "wrong password" in self.record("timed")["backupFault"], 2 * WAIT_S, pause_s=1)
        self.assertRegex(self.cluster.fleetctl("doctor").out, "timed.service.*its backup has failed.*wrong password")
        self.assertIn("The backup of timed.service has failed", self.cluster.fleetctl("top").ok())
        self.assertIn("fleet_engine_data_backups_failed 1", str(self.cluster.leader().api("GET", "/metrics").body))

        self.cluster.fleetctl("destroy", "timed").ok()
        self.start_db("timed", "Backup=2199-01-01")
        mistyped = self.m1.exec("sh", "-c", "cd /tmp; fleetctl cat timed | sed s/2199-01-01/dayly/ >timed.service; fleetctl start --replace timed.service")
        self.assertIn("Backup= is no calendar", mistyped.err)
        self.assertRegex(self.cluster.fleetctl("secret", "remove", "backup-repository").err, "timed.service uses the secret")
        options = [{**option, "value": option["value"].replace("2199-01-01", "dayly")} for option in self.cluster.units()["timed.service"]["options"]]
        self.cluster.fleetctl("destroy", "timed").ok()
        self.assertEqual(self.cluster.api("PUT", "/fleet/v1/units/timed.service", {"desiredState": "launched", "options": options}).status, 201)
        wait_for(lambda: "Backup=dayly names no time" in self.record("timed")["backupFault"], WAIT_S, pause_s=1)
        running = "systemctl", "list-units", "--no-legend", "fleet-transfer*.service", "fleet-next-backup.*"
        wait_for(lambda: not self.m2.exec(*running).ok(), WAIT_S, "nothing stays resident", 1)

    def test_a_pause_restarts_nothing_and_ends_with_the_backup(self):
        self.start_db("paused", "Data=local", "Port=7100", "HealthCheck=http /", "HealthCheckInterval=1s", "HealthCheckTimeout=1s", "HealthCheckFailures=2")
        process = self.m2.main_pid("paused.service")
        wrap(self.m2, "rsync", HANG_IN_LAST_PASS)
        with ThreadPoolExecutor(1) as pool:
            backup = pool.submit(self.assert_fails, "interrupted", "backup", "paused")
            wait_for((self.m2.root / "run/last-pass").exists, WAIT_S)
            self.assertEqual(self.m2.exec("curl", "--max-time", "5", "localhost:7100").rc, 28)
            self.assert_fails("a backup of paused.service is under way", "move", "paused")
            self.m2.exec("systemctl", "kill", "--signal=KILL", "fleet-transfer@*").ok()
            backup.result()
        self.m2.exec("curl", "--max-time", "30", "localhost:7100").ok()
        self.assertEqual(self.m2.main_pid("paused.service"), process)
        self.assertEqual(list(self.m2.root.glob("var/lib/private/.fleet-*")), [])

    def test_the_snapshot_has_all_that_changed_during_the_first_pass(self):
        """/lab is on the host's file system. If that is one whose times fleet trusts, the last pass gets a list."""
        self.m2.exec("sh", "-ec", f"""mkdir /lab/busy; cd /lab/busy; mkdir -p away gone to-file still moved/pair; ln -s still to-folder
            for f in away/f gone/f to-file/f still/mode still/pair backdated; do echo old >$f; done
            ln still/pair moved/pair/f; touch -d @1000 backdated; {FILL}""", "daemon").ok()
        self.start_on_m2({"busy.service": service(fleet_lines=["DataPath=/lab/busy"])})
        wait_for(lambda: self.m2.exec("find", "/lab/busy", "-newerct", "3 seconds ago").ok() == "", WAIT_S)
        wrap(self.m2, "rsync", f"""case "$*" in *--daemon\\ *--sparse*) rm "$0"; cd /lab/busy; {BEFORE_FIRST_PASS}
            /usr/bin/rsync "$@"; set -e; {AFTER_FIRST_PASS} exit;; esac""")
        restic(self.m2, "restore", back_up(self.cluster, "busy"), "--target=/root/busy").ok()
        self.assertEqual(self.m2.exec("cat", "/root/busy/lab/busy/backdated").ok(), "new\n")
        self.assertEqual(self.m2.exec("rsync", "-naHXci", "--delete", "--modify-window=-1", "/lab/busy/", "/root/busy/lab/busy/").ok(), "")

    def test_a_dump_counts_only_if_its_command_succeeds(self):
        self.start_db("dumped", "Backup=2199-01-01", "BackupCommand=sh -c 'id -un; env; cat rows'")
        snapshot = back_up(self.cluster, "dumped")
        dump = restic(self.m1, "dump", snapshot, "dump").ok()
        self.assertRegex(dump, r"(?s)^(dumped|\d+)\n.*first$")
        self.assertNotIn(PASSWORD, dump)
        self.rows(self.m2, "dumped").unlink()
        self.assert_fails("BackupCommand= has failed", "backup", "dumped")
        self.assert_fails(f"restic dump {snapshot} dump", "restore", "dumped")

    def test_troubles_of_the_repository(self):
        self.start_db("locked")
        back_up(self.cluster, "locked")
        # The lock of a restic that was killed. Its host name does not prove that.
        self.m2.exec("systemd-run", "--unit=locker", f"--setenv=RESTIC_PASSWORD={PASSWORD}", "sh", "-c",
                     f"mkfifo /run/silent; exec restic --no-cache --repo {REPOSITORY} backup --stdin <>/run/silent").ok()
        wait_for(lambda: any(self.cluster.lab.state.glob("shared/repository/locks/" + "?" * 64)), WAIT_S)
        self.m2.exec("systemctl", "kill", "--signal=KILL", "locker").ok()
        self.assertIn("a later backup removes old snapshots", self.data("backup", "locked").ok())
        restic(self.m2, "unlock").ok()

        good, latest = self.snapshots("locked")
        damaged = next(self.cluster.lab.state.glob(f"shared/repository/snapshots/{latest}*"))
        damaged.write_bytes(bytes(200))
        self.addCleanup(damaged.unlink)
        for verb in "snapshots", "restore":
            self.assert_fails(f"cannot be read.*snapshots/{damaged.name}", verb, "locked")
        self.data("restore", "locked", good, "--to=m3").ok()

        set_repository(self.cluster, f"rest:http://fleet:hidden-word@{self.m1.address}:7999/")
        self.assertNotIn("hidden-word", self.assert_fails("cannot open the repository", "restore", "locked"))
        self.assertEqual(self.rows(self.m3, "locked").read_text(), "first")


class SharedRepository(TransferTest):
    """The machines reach the repository through rest_storage.py."""

    def setUp(self):
        super().setUp()
        self.shared = self.cluster.lab.state / "shared"
        shutil.copy(rest_storage.__file__, self.shared)
        self.m1.exec("systemd-run", "--unit=storage", "--collect", "python3", "/lab/rest_storage.py", REPOSITORY, "8700").ok()
        self.addCleanup(self.m1.exec, "systemctl", "stop", "storage")
        wait_for(lambda: self.m1.exec("bash", "-c", ": </dev/tcp/127.0.0.1/8700").rc == 0, WAIT_S)
        self.log_in("full")

    def log_in(self, user):
        set_repository(self.cluster, f"rest:http://{user}:login@{self.m1.address}:8700/")

    def start_on(self, machine, name):
        self.cluster.start({f"{name}.service": service(service_lines=[f"StateDirectory={name}"],
                                                       fleet_lines=["Data=local", f"MachineID={machine.id}", "BackupKeep=days=0 last=1"])})
        folder = machine.root / "var/lib" / name
        (folder / "rows").write_text("first")
        back_up(self.cluster, name)
        weaken_key(self.m1)
        return folder

    @contextlib.contextmanager
    def held(self, pattern, *arguments):
        """Run the command up to a request that matches. Gives its future."""
        (self.shared / "hold").write_text(pattern)
        with ThreadPoolExecutor(1) as pool:
            future = pool.submit(self.data, *arguments)
            try:
                wait_for((self.shared / "held").exists, WAIT_S)
                yield future
            finally:
                (self.shared / "held").unlink(missing_ok=True)

    def test_machines_of_one_name_respect_each_others_locks_and_share_no_costs(self):
        photos = self.start_on(self.m2, "photos")
        self.start_on(self.m3, "notes")
        for machine in self.m2, self.m3:
            machine.exec("hostname", "server").ok()
            self.addCleanup(machine.exec, "hostname", machine.name)
        self.m2.exec("bash", "-ec", "cd /var/lib/photos; mkdir {1..100}; for i in {1..100}; do echo $i >$i/photo; done").ok()
        with self.held("POST /index/", "backup", "photos") as slow:
            self.assertIn("a later backup removes old snapshots", self.data("backup", "notes").ok())
        slow.result().ok()

        (self.shared / "requests").write_text("")
        latest = back_up(self.cluster, "notes")
        self.assertLess((self.shared / "requests").read_text().count("GET /data/"), 20)
        self.assertEqual(self.snapshots("notes"), [latest])

        # A prune gets in the way of a restore.
        restic(self.m1, "forget", latest).ok()
        wrap(self.m2, "restic", 'case "$*" in *--target*) rm "$0"; /usr/bin/restic "$@"; /usr/bin/restic prune --no-cache; exit 1;; esac')
        (photos / "99/photo").unlink()
        self.data("restore", "photos").ok()
        self.assertEqual((photos / "99/photo").read_text(), "99\n")
        restic(self.m1, "check", "--read-data").ok()

    def test_a_killed_prune_holds_up_no_restore_and_its_machine_removes_the_lock(self):
        self.start_on(self.m2, "pruner")
        self.start_on(self.m3, "waiter")
        with self.held("DELETE /snapshots/", "backup", "pruner"), ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.assert_fails, "(?s)Waiting for a lock.*replaced", "backup", "waiter")
            wait_for(lambda: any(item.get("waiting") for item in self.m1.api("GET", "/fleet/v1/transfers").body["transfers"]), WAIT_S, pause_s=0.5)
            self.data("restore", "waiter").ok()
            waiting.result()
            self.m2.exec("systemctl", "kill", "--signal=KILL", "fleet-transfer@*").ok()
            await_idle(self.cluster)
        self.assertEqual(list(self.shared.glob("repository/locks/*")), [])

    def test_a_damaged_pack_is_reported_until_its_part_passes(self):
        self.start_db("proved", "Backup=2199-01-01")
        back_up(self.cluster, "proved")
        weaken_key(self.m1)
        # The first check reads the packs whose first byte is a multiple of 12. Only reading finds the damage of one without folders.
        while not (pack := next((path for path in self.shared.glob("repository/data/*/*")
                                 if int(path.name[:2], 16) % 12 == 0 and path.stat().st_size > 200_000), None)):
            (self.shared / "noise").write_bytes(os.urandom(200_000))
            restic(self.m1, "backup", "/lab/noise").ok()
        whole = pack.read_bytes()
        pack.write_bytes(bytes(100) + whole[100:])
        self.addCleanup(pack.write_bytes, whole)
        record = wait_for(lambda: self.record("proved").get("backup") and self.record("proved"), WAIT_S)
        request = {"verb": "backup", "scheduled": True, "machine": self.m2.id, "parts": [{key: record[key] for key in ("unit", "id", "names")}]}
        self.assertEqual(self.m1.api("PUT", "/fleet/v1/transfers/0123456789ab", request).status, 204)
        wait_for(lambda: self.record("proved").get("checkFault"), WAIT_S, pause_s=0.5)
        self.assertRegex(self.cluster.fleetctl("doctor").out, f"the check of the repository.* has failed.*{pack.name[:8]}")
        self.assertIn("fleet_engine_data_check_failed 1", str(self.cluster.leader().api("GET", "/metrics").body))

        pack.write_bytes(whole)
        self.assertIn("Checked the repository, and part 1 of", self.data("backup", "proved").ok())
        self.assertNotIn("the check of the repository", self.cluster.fleetctl("doctor").out)

        wrap(self.m2, "restic", 'case "$*" in *--target*) rm "$0"; echo ciphertext verification failed >&2; exit 1;; esac')
        self.assert_fails("verification failed", "restore", "proved")
        self.assertIn("a restore could not read the snapshot", self.cluster.fleetctl("doctor").out)
        self.assertIn("Checked the repository, and all of its data", self.data("backup", "proved").ok())

    def test_a_key_that_cannot_read_creates_no_repository(self):
        self.start_on(self.m2, "blinded")
        self.log_in("blind")
        self.assert_fails("cannot open the repository.*403", "backup", "blinded")
        self.assertNotIn("blind POST", (self.shared / "requests").read_text())


class Moves(TransferTest):
    def test_a_drain_takes_groups_and_mount_points_along(self):
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/disk", "10m")
            (machine.root / "srv/disk/file").write_text(machine.name)
        (self.m2.root / "srv/single").write_text("one file")
        self.start_db("drained", "Data=local", "MachineOf=head.service", others={
            "head.service": service(),
            "files.service": service(fleet_lines=["MachineOf=head.service", "DataPath=/srv/disk", "DataPath=/srv/single"])})
        folder = "/var/lib/private/drained"
        self.m2.exec("env", "-C", folder, "sh", "-ec", FILL, "daemon").ok()
        before = describe(self.m2, folder, owners="")

        self.assertIn("Machine m2 is drained", self.cluster.fleetctl("drain", "--with-data", "m2", timeout_s=300).ok())
        for unit in "drained", "head", "files":
            self.assert_active_once(f"{unit}.service", self.m3)
        self.assertEqual(describe(self.m3, folder, owners=""), before)
        self.assertEqual(self.m3.exec("sh", "-c", "cat /srv/disk/file /srv/single /srv/disk.replaced-*/file").ok(), "m2one filem3")
        self.assertEqual(self.rows(self.m2, "drained").read_text(), "first")
        self.assertNotRegex(self.cluster.fleetctl("events", "--since=-1h", "--until=now", "drained").ok(), "fail")

    def test_a_unit_leaves_a_full_disk_with_a_companion_that_has_finished(self):
        for folder in "data", "transfers":
            (self.m2.root / "var/lib/fleet" / folder).mkdir(exist_ok=True)
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/small", "8m")
        self.m2.exec("sh", "-ec", "cd /var/lib/fleet; for d in data transfers; do cp -a $d /srv/small; mount --bind /srv/small/$d $d; done").ok()
        self.addCleanup(self.m2.exec, "sh", "-c", "cd /var/lib/fleet; umount -l data transfers; cp -a /srv/small/data .")
        self.m2.exec("sh", "-ec", "mkdir /srv/small/db; echo first >/srv/small/db/rows").ok()
        self.start_on_m2({"crowded.service": service(fleet_lines=["DataPath=/srv/small/db"])})
        self.cluster.put_unit("prepare.service", service("true", fleet_lines=["MachineOf=crowded.service"]))
        self.cluster.fleetctl("start", "prepare.service").ok()
        wait_for(lambda: self.m2.exec("test", "-s", "/srv/small/data/reserve").rc == 0, WAIT_S)
        self.assertIn("No space left", self.m2.exec("dd", "if=/dev/zero", "of=/srv/small/filler", "bs=4k").err)
        self.assertRegex(self.cluster.fleetctl("doctor").out, "on m2.*hardly any room left")
        self.data("move", "crowded", "--to=m3").ok()
        self.assertEqual((self.m3.root / "srv/small/db/rows").read_text(), "first\n")
        await_idle(self.cluster)

    def test_a_unit_that_fails_on_the_target_returns(self):
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/tight", "10m")
        self.m2.exec("sh", "-ec", "head -c 6M /dev/urandom >/srv/tight/rows; touch /etc/only-here").ok()
        # One folder has no room for a second copy. The other is written to on the target.
        command = "sh -c 'touch /srv/tight/pid; rm /srv/tight/pid; echo %H >>%S/picky/log; sleep 0.5; test -e /etc/only-here && exec sleep infinity'"
        self.start_on_m2({"fussy.service": service(command, service_lines=["StateDirectory=picky"], fleet_lines=["DataPath=/srv/tight"]),
                          "friend.service": service(fleet_lines=["MachineOf=fussy.service"])})
        result = self.cluster.fleetctl("drain", "--with-data", "m2", timeout_s=300)
        self.assertEqual(result.rc, 1, str(result))
        self.assertIn("has failed on machine m3, so fussy.service runs on m2 again", result.err)
        for unit in "fussy", "friend":
            self.assert_active_once(f"{unit}.service", self.m2)
        self.assertEqual((self.m2.root / "var/lib/picky/log").read_text().split(), ["m2", "m3", "m2"])
        self.assertEqual(os.listdir(self.m2.root / "srv/tight"), ["rows"])

    def test_the_way_back_needs_no_client_and_no_room_for_a_second_copy(self):
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/full", "10m")
            machine.exec("useradd", f"--uid=150{machine.name[1]}", "keeper").ok()
        self.m2.exec("sh", "-ec", """mkdir -p /srv/full/base /srv/closed/open; chown daemon: /srv/closed; chmod 750 /srv/closed
            cd /srv/full; head -c 6M /dev/urandom >base/rows; chown keeper: base/rows
            echo old >same; touch -d @1 same gone /srv/closed/open/rows""").ok()
        self.m3.exec("sh", "-ec", "echo 'cd /srv/full; touch base/rows; echo new >same; touch -d @1 same; rm gone; exit 1' >/run/harm").ok()
        rows = (self.m2.root / "srv/full/base/rows").read_bytes()
        self.start_on_m2({"alone.service": service("sh -c '[ ! -e /run/harm ] || . /run/harm; exec sleep infinity'",
                                                   fleet_lines=["DataPath=/srv/full", "DataPath=/srv/closed/open"])})
        # The first attempt at the way back fails, too.
        wrap(self.m2, "rsync", 'case "$*" in *--sparse*--checksum*) rm "$0"; exit 12;; esac')
        self.m1.exec("systemd-run", "--unit=client", "fleetctl", "data", "move", "alone").ok()
        wait_for((self.m3.root / "srv/full/same").exists, WAIT_S)
        self.m1.exec("systemctl", "kill", "--signal=KILL", "client").ok()
        self.m3.exec("systemctl", "kill", "--signal=KILL", "fleet-transfer@*").ok()
        wait_for(lambda: self.m2.is_active("alone.service"), 2 * WAIT_S, pause_s=1)
        await_idle(self.cluster)
        self.assert_active_once("alone.service", self.m2)
        self.assertEqual((self.m2.root / "srv/full/base/rows").read_bytes(), rows)
        self.assertEqual(self.m2.exec("stat", "-c", "%U:%G", "/srv/full/base/rows").ok().strip(), "keeper:keeper")
        self.assertEqual(self.m2.exec("sh", "-c", "cd /srv/full; ls -A; cat same").ok().split(), ["base", "same", "new"])
        self.assertEqual(self.m2.exec("sh", "-c", "cd /srv/full.replaced-*; find * -type f; cat same").ok().split(), ["gone", "same", "old"])
        self.assertEqual(self.m3.exec("stat", "-c", "%a %U:%G", "/srv/closed").ok().strip(), "750 daemon:daemon")

    def test_a_start_that_hangs_and_outgrows_the_old_disk_names_the_way_out(self):
        self.mount_disk(self.m2, "/srv/hung", "20m")
        self.mount_disk(self.m3, "/srv/hung", "30m")
        self.m2.exec("sh", "-ec", "cd /srv/hung; mkdir d; for f in d/rows d/same other; do head -c 5M /dev/urandom >$f; done").ok()
        rows = (self.m2.root / "srv/hung/d/rows").read_bytes()
        hang = ["TimeoutStartSec=infinity",
                "ExecStartPre=sh -c '[ %H != m3 ] || { head -c 6M /dev/urandom >/srv/hung/d/grown; echo >>/srv/hung/d/rows; sleep infinity; }'"]
        self.start_on_m2({"hung.service": service(service_lines=hang, fleet_lines=["DataPath=/srv/hung/d", "UpdateTimeout=5s"])})
        wrap(self.m2, "rsync", 'case "$*" in *--dry-run*) ;; *--checksum*) touch /run/has-copied;; esac')
        said = self.assert_fails("not started within its UpdateTimeout=", "move", "hung")
        for text in said, self.m1.fleetctl("doctor").out:
            self.assertRegex(" ".join(text.split()), f"free 2 MB there.*data move hung.service --to={self.m2.id[:8]}.*third machine")
        self.assertFalse((self.m2.root / "run/has-copied").exists())
        self.assertEqual((self.m2.root / "srv/hung/d/rows").read_bytes(), rows)

        self.m2.exec("truncate", "--size=-2MB", "/srv/hung/other").ok()
        self.data(*re.search("run: fleetctl data (.*?);", said)[1].split()).ok()
        self.assert_active_once("hung.service", self.m2)
        self.assertEqual((self.m2.root / "srv/hung/d/rows").read_bytes(), (self.m3.root / "srv/hung/d/rows").read_bytes())
        self.assertNotIn("move back", self.m1.fleetctl("doctor").out)

    def test_the_way_back_to_a_full_disk_keeps_the_former_files_on_the_other_machine(self):
        for disk in "/srv/brim", "/srv/rim":
            self.mount_disk(self.m2, disk, "10m")
            self.mount_disk(self.m3, disk, "20m")
        self.m2.exec("sh", "-ec", """cd /srv/brim; head -c 6M /dev/urandom >rows; chown daemon: rows; chmod 640 rows
            echo old | tee same gone one; ln one two; cd ../rim; mkdir d; echo old | tee d/rows file; head -c 10200K /dev/zero >filler""").ok()
        (self.m3.root / "run/damage").write_text("""cd /srv/brim; printf new 1<>rows; touch same; rm -f gone two
            echo new | tee two ../rim/d/rows ../rim/file; exit 1""")
        rows = (self.m2.root / "srv/brim/rows").read_bytes()
        self.start_on_m2({"brim.service": service("sh -c '[ ! -e /run/damage ] || . /run/damage; exec sleep infinity'",
                                                  fleet_lines=["DataPath=/srv/brim", "DataPath=/srv/rim/d", "DataPath=/srv/rim/file"])})
        said = self.data("move", "brim")
        self.assertIn("brim.service runs on m2 again", said.err)
        self.assertRegex(said.out + said.err, "stale copy of /srv/brim is not kept.* on machine m3 in /srv/brim.replaced-")
        self.assertEqual((self.m2.root / "srv/brim/rows").read_bytes(), b"new" + rows[3:])
        self.assertEqual(self.m2.exec("sh", "-c", "cd /srv/brim; ls -A; cat one two ../rim/d/rows ../rim/file").ok().split(),
                         "one rows same two old new new new".split())
        [kept] = self.m3.root.glob("srv/brim.replaced-*/brim")
        self.assertEqual(sorted(os.listdir(kept)), ["gone", "rows", "two"])
        self.assertEqual((kept / "rows").read_bytes(), rows)
        self.assertEqual(self.m3.exec("sh", "-c", "cd /srv; stat -c %U:%a brim.re* brim.re*/*/rows; cat rim/d.re*/d/rows rim/file.re*/file").ok().split(),
                         ["root:700", "daemon:640", "old", "old"])

    def test_the_way_back_between_two_full_disks_keeps_the_changed_blocks(self):
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/twin", "16m")
        self.m2.exec("sh", "-ec", "cd /srv/twin; mkdir d; head -c 6M /dev/urandom | tee file >d/rows; echo old >d/gone; cp -a . /root/before").ok()
        (self.m3.root / "run/spoil").write_text("cd /srv/twin; printf new 1<>d/rows; printf new 1<>file; rm -f d/gone; touch d/added; exit 1")
        self.start_on_m2({"twin.service": service("sh -c '[ ! -e /run/spoil ] || . /run/spoil; exec sleep infinity'",
                                                  fleet_lines=["DataPath=/srv/twin/d", "DataPath=/srv/twin/file"])})
        said = self.data("move", "twin")
        self.assertIn("twin.service runs on m2 again", said.err)
        listing = "cd $0; find d file -type f | sort | xargs md5sum"
        self.assertEqual(self.m2.exec("sh", "-c", listing, "/srv/twin").ok(), self.m3.exec("sh", "-c", listing, "/srv/twin").ok())
        for batch, path, command in re.findall(r"apply (\S+) on machine m3 to a copy of (\S+) there, with: (.*)", said.out):
            self.m3.exec("cp", "-a", path, "/root").ok()
            self.m3.exec(*command.replace("FILE", batch).replace("COPY", f"/root/{os.path.basename(path)}").split()).ok()
        self.assertEqual(self.m3.exec("sh", "-c", listing, "/root").ok(), self.m2.exec("sh", "-c", listing, "/root/before").ok())

    def test_changed_blocks_that_fit_nowhere_leave_the_stale_copy_whole_until_there_is_room(self):
        for machine in self.m2, self.m3:
            self.mount_disk(machine, "/srv/redone", "10m")
        self.m2.exec("sh", "-ec", "cd /srv/redone; mkdir d; head -c 6M /dev/urandom >d/rows").ok()
        rows = (self.m2.root / "srv/redone/d/rows").read_bytes()
        rewrite = "ExecStartPre=sh -c '[ %H != m3 ] || { head -c 6M /dev/urandom 1<>/srv/redone/d/rows; exit 1; }'"
        self.start_on_m2({"redone.service": service(service_lines=[rewrite], fleet_lines=["DataPath=/srv/redone/d"])})
        self.assert_fails("make room on either", "move", "redone")
        self.assertEqual((self.m2.root / "srv/redone/d/rows").read_bytes(), rows)
        for machine in self.m2, self.m3:
            wait_for(lambda: os.listdir(machine.root / "srv/redone") == ["d"], WAIT_S)

        self.m3.exec("mount", "-o", "remount,size=20m", "/srv/redone").ok()
        wait_for(lambda: self.m2.is_active("redone.service"), 3 * WAIT_S, "a retry moves it back", 1)
        await_idle(self.cluster)
        self.assertEqual((self.m2.root / "srv/redone/d/rows").read_bytes(), (self.m3.root / "srv/redone/d/rows").read_bytes())
        self.assertEqual([path.read_bytes() for path in self.m3.root.glob("srv/redone/d.replaced-*/d/rows")], [rows])

    def test_an_interrupted_update_in_place_leaves_no_half_copy(self):
        self.mount_disk(self.m2, "/srv/torn", "10m")
        self.mount_disk(self.m3, "/srv/torn", "20m")
        self.m2.exec("sh", "-ec", "head -c 10200K /dev/urandom >/srv/torn/rows").ok()
        rows = (self.m2.root / "srv/torn/rows").read_bytes()
        # Here the unit that fails is not the one with the data.
        self.start_on_m2({
            "torn.service": service("sh -c '[ %H != m3 ] || printf new 1<>/srv/torn/rows; exec sleep infinity'", fleet_lines=["DataPath=/srv/torn"]),
            "mate.service": service("sh -c '[ %H != m3 ] && exec sleep infinity'", fleet_lines=["MachineOf=torn.service"])})
        wrap(self.m2, "rsync", """case "$*" in *--inplace*) rm "$0"; ls /srv/torn >/run/seen; kill -KILL $PPID; exit 1;; esac""")
        said = self.data("move", "torn")
        self.assertIn("torn.service runs on m2 again", said.err)
        self.assertIn("/srv/torn.replaced-", said.out + said.err)
        self.assertEqual((self.m2.root / "run/seen").read_text(), "")
        self.assertEqual((self.m2.root / "srv/torn/rows").read_bytes(), b"new" + rows[3:])
        self.assertEqual([path.read_bytes() for path in self.m3.root.glob("srv/torn.replaced-*/torn/rows")], [rows])
        await_idle(self.cluster)
        self.assertEqual(list(self.m3.root.glob("srv/.fleet-*")), [])

    def test_a_unit_that_keeps_restarting_later_returns_by_one_command(self):
        self.mount_disk(self.m2, "/srv/loop", "10m")
        self.mount_disk(self.m3, "/srv/loop", "10m")
        self.m2.exec("sh", "-ec", "head -c 6M /dev/urandom >/srv/loop/rows").ok()
        text = service("sh -c 'until sleep 1; test -e /run/broken; do :; done; false'", service_lines=["Restart=always"], fleet_lines=["DataPath=/srv/loop"])
        self.start_on_m2({"loop.service": "[Unit]\nStartLimitIntervalSec=0\n" + text})
        self.data("move", "loop").ok()
        (self.m3.root / "run/broken").touch()
        self.assert_fails("loop.service does not run", "move", "loop", "--to=m3")
        self.data("move", "loop", f"--to={self.m2.id[:8]}").ok()
        self.assert_active_once("loop.service", self.m2)

    def test_only_the_target_reads_and_a_failure_starts_the_units_again(self):
        needs = "[Unit]\nRequires=held.service\nAfter=held.service\n" + service(fleet_lines=["MachineOf=held.service"])
        self.start_db("held", others={"needs.service": needs})
        wrap(self.m3, "rsync", HANG_IN_LAST_PASS)

        def greeting(machine):
            return machine.exec("openssl", "s_client", "-quiet", "-connect", f"{self.m2.address}:4445", "-cert", f"{PKI}/machine.pem",
                                "-key", f"{PKI}/machine.key", stdin="@RSYNCD: 29\n#list\n").out

        with ThreadPoolExecutor(1) as pool:
            move = pool.submit(self.assert_fails, "interrupted", "move", "held")
            try:
                wait_for((self.m3.root / "run/last-pass").exists, WAIT_S)
                self.assertIn("@RSYNCD", greeting(self.m3))
                self.assertEqual(greeting(self.m1), "")
                self.m2.exec("systemctl", "start", "--no-block", "held").ok()
                let_pass(1)
                self.assertFalse(self.m2.is_active("held.service"))
            finally:
                self.m3.exec("systemctl", "stop", "fleet-transfer@*")
            move.result()
        wait_for(lambda: self.m2.is_active("held.service") and self.m2.is_active("needs.service"), WAIT_S)
        await_idle(self.cluster)
        self.assertEqual(greeting(self.m3), "")

    def test_no_mount_may_hide_the_copy(self):
        self.mount_disk(self.m2, "/srv/manual", "1m")
        self.mount_disk(self.m3, "/srv/nested/log", "1m")
        self.m2.exec("sh", "-ec", "cd /srv; mkdir own own-disk nested late; touch own-disk/rows nested/rows late/rows manual/rows").ok()
        self.m3.exec("sh", "-ec", "echo 'disk /srv/late tmpfs noauto' >/etc/fstab").ok()
        units = {f"{name}.service": service(service_lines=["ExecStartPre=mount --bind /srv/own-disk /srv/own" if name == "own" else "ExecStartPre=true"],
                                            fleet_lines=[f"DataPath=/srv/{name}"]) for name in ("own", "manual", "nested", "late")}
        self.start_on_m2(units)
        before = self.assert_each_active_once(units)

        self.assert_fails("mounts /srv/own itself", "move", "own")
        self.assert_fails("comes from a disk at /srv/manual", "move", "manual")
        self.assert_fails("contains the mount point /srv/nested/log", "move", "nested")
        self.assert_fails("the disk of /srv/late is not mounted", "move", "late")
        (self.m3.root / "etc/fstab").write_text("")
        (self.m3.root / "etc/systemd/system/srv-late.mount").write_text("[Mount]\nWhat=disk\nWhere=/srv/late\nType=tmpfs\n")
        self.m3.exec("systemctl", "daemon-reload").ok()
        self.assert_fails("the disk of /srv/late is not mounted", "move", "late")
        self.m2.exec("umount", "/srv/own").ok()
        self.assert_fails("the disk of /srv/own is not mounted", "backup", "own")
        self.assertEqual(self.assert_each_active_once(units), before)
        self.mount_disk(self.m3, "/srv/late", "1m")
        late = self.m3.root / "srv/late"
        with open(late / "fixed", "w") as fixed:
            fcntl.ioctl(fixed, FS_IOC_SETFLAGS, struct.pack("l", FS_IMMUTABLE_FL))
            self.assert_fails("immutable", "move", "late")
            fcntl.ioctl(fixed, FS_IOC_SETFLAGS, struct.pack("l", 0))
        open_to_all = struct.pack("<I" + "HHi" * 3, 2, 1, 7, -1, 4, 7, -1, 32, 7, -1)  # version; owner, group and others
        os.setxattr(late, "system.posix_acl_default", open_to_all)
        await_idle(self.cluster)
        self.data("move", "late").ok()
        self.assertTrue((late / "rows").exists())
        self.assertNotIn("system.posix_acl_default", os.listxattr(late))

    def test_refusals_stop_nothing(self):
        for machine, size in (self.m2, "10m"), (self.m3, "4m"):
            self.mount_disk(machine, "/srv/small", size)
        self.m2.exec("sh", "-ec", """cd /srv; mkdir small/big owned user; head -c 6M /dev/urandom >small/big/file
            useradd only-here; install -o only-here /dev/null owned/file
            ln -s /etc/fleet user/link; chown -h daemon user user/link""").ok()
        lines = {"big": ["DataPath=/srv/small/big"], "owned": ["DataPath=/srv/owned"], "link": ["DataPath=/srv/user/link"],
                 "pinned": ["DataPath=/srv/pinned", f"MachineID={self.m2.id}"], "picky": ["DataPath=/srv/picky", "MachineMetadata=hostname=m2"], "plain": []}
        units = {f"{name}.service": service(fleet_lines=fleet_lines) for name, fleet_lines in lines.items()}
        self.m2.exec("cp", "/bin/sleep", "/usr/local/bin/only-here").ok()
        self.m3.exec("systemd-run", "--unit=squatter", "--socket-property=ListenStream=7123", "true").ok()
        units["program.service"] = service("only-here infinity", fleet_lines=["DataPath=/srv/program"])
        units["account.service"] = service(service_lines=["User=only-here"], fleet_lines=["DataPath=/srv/account"])
        units["port.service"] = service("python3 -m http.server 7123", fleet_lines=["DataPath=/srv/port", "Port=7123"])
        self.start_on_m2(units)
        before = self.assert_each_active_once(units)

        self.assert_fails("on machine m3: the disk of /srv/small/big has 3 MB to spare", "move", "big")
        self.assert_fails("MB to spare.*BackupCommand=", "backup", "big")
        self.assert_fails("the user only-here", "move", "owned")
        self.assert_fails("could not start: the program only-here is missing", "move", "program")
        self.assert_fails("could not start: the user only-here", "move", "account")
        self.assert_fails("could not start: port 7123 is in use", "move", "port")
        self.assert_fails("users other than root can change", "move", "link")
        self.assert_fails("MachineID=.*Remove that line", "move", "pinned")
        self.assert_fails("MachineID=.*Remove that line", "restore", "pinned", "--to=m3")
        self.assert_fails("machine m3 does not fit.*hostname", "move", "picky")
        self.assert_fails("machine m1 takes no units", "move", "big", "--to=m1")
        self.assert_fails("has no local data", "move", "plain")
        self.assertEqual(self.assert_each_active_once(units), before)


class Retries(TransferTest):
    def test_they_outlast_a_reboot_and_stop_no_running_unit_in_vain(self):
        """Only the unit without data fails on m3. From then on, m2 cannot fetch anything."""
        mate = service("sh -c '[ %H != m3 ] && exec sleep infinity; touch /lab/cut; exit 1'", fleet_lines=["MachineOf=db.service"])
        self.start_db("db", others={"mate.service": mate})
        wrap(self.m2, "rsync", "[ ! -e /lab/cut ] || { touch /run/has-tried; exit 10; }")
        self.assert_fails("the move back has failed.*next retry", "move", "db")
        self.m3.power_off()
        (self.m2.root / "run/has-tried").unlink()
        self.m3.power_on()
        wait_for(lambda: self.m3.is_active("db.service"), WAIT_S)
        show = "systemctl", "show", "--property=InvocationID,ActiveState", "db"
        before = self.m3.exec(*show).ok()
        self.rows(self.m3, "db").write_text("second")
        wait_for((self.m2.root / "run/has-tried").exists, 3 * WAIT_S, "a retry fails", 1)
        self.assertEqual(self.m3.exec(*show).ok(), before)

        wrap(self.m2, "rsync", None)
        wait_for(lambda: self.m2.is_active("db.service") and self.m2.is_active("mate.service"), 4 * WAIT_S, "a retry moves them back", 1)
        self.assertEqual(self.rows(self.m2, "db").read_text(), "second")
        await_idle(self.cluster)
        wait_for(lambda: any(event.get("change") == "move" and not event.get("why") for event in self.events("db")), WAIT_S, "the history has it")

    def events(self, unit):
        return map(json.loads, self.m1.fleetctl("events", "--output=json", "--since=-1h", unit).ok().splitlines())


class ThirdMachines(JoinedTest):
    is_long = True
    n_machines = 4
    ttl_s = 10

    def setUp(self):
        self.addCleanup(lambda: self.cluster.fleetctl("destroy", *self.cluster.units()).ok())
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def start(self, name, failing):
        """It begins on m2. Each start adds 2 MB and a row."""
        lines = [f"ExecStartPre=sh -c 'cd /srv/{name}/d; head -c 2M /dev/urandom >%H; echo %H >>rows'",
                 f"ExecStartPre=sh -c 'while [ -e /run/hold ]; do sleep 0.1; done; case %H in {failing}) exit 1; esac'"]
        self.machines[1].exec("mkdir", "-p", f"/srv/{name}/d").ok()
        self.cluster.fleetctl("undrain", "m2").ok()
        self.cluster.fleetctl("drain", "m1", "m3", "m4").ok()
        self.cluster.start({f"{name}.service": service(service_lines=lines, fleet_lines=[f"DataPath=/srv/{name}/d"])})
        self.cluster.fleetctl("undrain", "m*").ok()

    def test_data_that_has_outgrown_the_old_disk_moves_until_the_unit_runs(self):
        for machine in self.machines:
            size = "3m" if machine.name == "m2" else "20m"
            machine.exec("sh", "-ec", f"mkdir /srv/grown; mount -t tmpfs -o size={size},mode=755 disk /srv/grown").ok()
        third, last = sorted((self.machines[0], self.machines[3]), key=lambda machine: machine.id)
        self.start("grown", f"m3|{third.name}")
        result = data(self.cluster, "move", "grown", "--to=m3")
        self.assertEqual(result.rc, 1, str(result))
        self.assertIn(f"has failed on machine m3, so grown.service runs on {last.name} instead", result.err)
        self.assert_active_once("grown.service", last)
        self.assertEqual((last.root / "srv/grown/d/rows").read_text().split(), ["m2", "m3", third.name, last.name])
        await_idle(self.cluster)
        self.assertNotIn("move back", self.machines[0].fleetctl("doctor").out)

    def test_machines_that_are_lost_or_drained_meanwhile_are_passed_over(self):
        m1, m2, m3, m4 = self.machines
        drained, last = sorted((m1, m4), key=lambda machine: machine.id)
        self.start("stray", "m3")
        (m3.root / "run/hold").touch()
        m1.exec("systemd-run", "--unit=client", "fleetctl", "data", "move", "stray", "--to=m3").ok()
        wait_for((m3.root / "srv/stray/d/m3").exists, WAIT_S)
        m1.exec("systemctl", "kill", "--signal=KILL", "client").ok()
        self.cluster.fleetctl("drain", drained.name).ok()
        m2.power_off()
        (m3.root / "run/hold").unlink()
        try:
            wait_for(lambda: last.is_active("stray.service"), 2 * WAIT_S, pause_s=1)
        finally:
            m2.power_on()
        self.cluster.wait_for_machines(self.machines, WAIT_S)
        await_idle(self.cluster)
        self.assert_active_once("stray.service", last)
        self.assertEqual((last.root / "srv/stray/d/rows").read_text().split(), ["m2", "m3", last.name])


class BootWithoutStore(TransferTest):
    def test_the_old_copy_does_not_start_after_a_switch_that_its_machine_missed(self):
        gate = Gate(self.cluster)
        self.start_db("gone")
        wait_for(lambda: b"gone.service" in (self.m2.root / "var/lib/fleet/schedule").read_bytes(), WAIT_S)
        schedule = (self.m2.root / "var/lib/fleet/schedule").read_bytes()
        with ThreadPoolExecutor(1) as pool, gate.closed("move", "switched", "after"):
            move = pool.submit(self.data, "move", "gone")
            self.assertTrue(gate.reached.wait(WAIT_S))
            self.m2.pause()
            (self.m2.root / "var/lib/fleet/schedule").write_bytes(schedule)  # as if the power had failed a moment sooner
            self.m2.power_off()
        move.result().ok()
        self.m1.pause()
        self.addCleanup(self.cluster.wait_for_machines, self.machines, WAIT_S)
        self.addCleanup(self.m1.resume)
        self.m2.power_on()
        wait_for((self.m2.root / "run/fleet/data/gone.service.missing").exists, WAIT_S, "the start from the schedule on disk waits")
        self.assertEqual([machine.is_active("gone.service") for machine in (self.m2, self.m3)], [False, True])


class WithoutCertificates(ClusterTest):
    n_machines = 2
    ttl_s = 10

    def test_a_move_is_refused(self):
        self.cluster.start({"db.service": service(service_lines=["StateDirectory=db"], fleet_lines=["Data=local"])})
        self.assertIn("it has no certificate", data(self.cluster, "move", "db").err)


class Interrupted(unittest.TestCase):
    def test_power_cuts_at_the_switch_lose_no_row(self):
        cluster = rows_transfers.make_cluster(ClusterTest.install_root, has_containers=False)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        for point in ("move", "switched", "before", "m2"), ("move", "switched", "after", "m2"), ("restore", "switched", "after", "m2"):
            rows_transfers.Story(cluster, rows_transfers.INTERRUPTIONS.index(point), has_containers=False, n_steps=1).run()
            self.assertEqual(cluster.new_sanitizer_reports(), [])

    def test_a_power_cut_during_an_update_in_place_loses_no_row(self):
        cluster = way_back.make_cluster(ClusterTest.install_root, has_containers=False)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        way_back.run_story(cluster, way_back.INTERRUPTIONS.index(("updating", "during", "m2")))
        self.assertEqual(cluster.new_sanitizer_reports(), [])


def restore_after_loss(then):
    return f"cd /var/lib/fleet; rm store.db*; {then}; systemctl restart fleet; fleetd store restore /root/backup"


class StoreGoesBackDuringCut(TransferTest):
    def test_the_newer_copy_stays_and_that_of_the_machine_that_was_cut_off_stops(self):
        self.start_db("db")
        back_up(self.cluster, "db")
        await_idle(self.cluster)
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.m2.cut()
        self.addCleanup(self.m2.heal)
        self.cluster.wait_for_machines([self.m1, self.m3], WAIT_S)
        self.data("restore", "db", "--to=m3").ok()
        pid = self.m3.main_pid("db.service")

        for command in once_waiting("fleetd store restore --wait /root/backup"), restore_after_loss("true"):
            self.m1.exec("sh", "-c", command).ok()
            self.m2.heal()
            for machine in self.m2, self.m3:
                machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()
            wait_for(lambda: re.search(r"db.service\s+m3\s+current.*\ndb.service\s+m2\s+stale", self.data("list").out), WAIT_S)
            wait_for(lambda: "db.service" not in self.m2.unit_files(), WAIT_S)
            self.assertEqual(self.m3.main_pid("db.service"), pid)
        self.cluster.fleetctl("restart", "--healthy-for=0", "db").ok()
        self.assertNotIn(self.m3.main_pid("db.service"), (0, pid))


class StoreGoesBackBeforeUnit(TransferTest):
    def test_a_unit_that_is_started_again_gets_its_data(self):
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.start_db("db")
        self.m1.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup")).ok()
        wait_for(lambda: "db.service" not in self.m2.unit_files(), WAIT_S)
        self.cluster.start({"busy.service": service(fleet_lines=[f"MachineID={self.m2.id}"])}).ok()
        self.cluster.fleetctl("start", "db.service").ok()
        self.assertTrue(self.m2.is_active("db.service"))
        self.assertEqual(self.rows(self.m2, "db").read_text(), "first")

        # The replaced file is lost, and m2 is off: nothing knows of the data until m2 is back.
        self.m2.power_off()
        self.m1.exec("sh", "-c", restore_after_loss("true")).ok()
        wait_for(lambda: self.cluster.fleetctl("drain", "m1").rc == 0, WAIT_S)
        refused = self.cluster.fleetctl("start", "db.service")
        self.assertEqual(refused.rc, 1)
        self.assertIn("a machine that is not back since the restore: m2.", refused.err)
        self.m1.put_unit("db.service", service(service_lines=["StateDirectory=db"], fleet_lines=["Data=local", f"MachineID={self.m3.id}"]))
        self.cluster.fleetctl("start", "--replace", "db.service").ok()
        self.m2.power_on()
        wait_for(lambda: "machine m2 has another copy" in self.m1.fleetctl("doctor").out, WAIT_S)
        self.assertRegex(self.data("list").ok(), r"db.service\s+m3\s+current.*\ndb.service\s+m2\s+diverged")
        pid = self.m3.main_pid("db.service")
        self.data("forget", "db").ok()
        wait_for(lambda: re.fullmatch(r"db.service\s+m3\s+current.*\n", self.data("list", "--no-legend").ok()), WAIT_S)
        self.assertEqual(self.m3.main_pid("db.service"), pid)


class StoreGoesBack(TransferTest):
    def why(self, name):
        return self.cluster.fleetctl("why", "-n", "0", name).out

    def test_no_unit_starts_on_data_that_it_has_left_since(self):
        names = ["moved", "restored", "changed"]
        text = service(service_lines=["StateDirectory=%p", "ExecStartPre=sh -c 'echo %H >>%S/%p/starts'"], fleet_lines=["Data=local"])
        self.start_on_m2({f"{name}.service": text for name in names})
        back_up(self.cluster, "restored")
        await_idle(self.cluster)
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.cluster.put_unit("changed.service", text.replace("infinity", "9999"))
        self.cluster.fleetctl("start", "--replace", "--healthy-for=0", "changed.service").ok()
        pid = self.m2.main_pid("changed.service")
        self.data("move", "moved", "--to=m3").ok()
        self.data("restore", "restored", "--to=m3").ok()
        wait_for(lambda: not {"moved.service", "restored.service"} & set(self.m2.unit_files()), WAIT_S)

        # m3 does not know of its data, as with a release before 2.4.0.
        self.m3.exec("sh", "-ec", "systemctl stop fleet.socket fleet.service; rm /var/lib/fleet/data-records", timeout_s=30).ok()

        # The replaced file shows the moves; then only the marks of the first restore; then it is lost, corrupt, and out of date.
        waiting = once_waiting("fleetd store restore --wait /root/backup")
        said = []
        for command in waiting, waiting, *map(restore_after_loss, ("true", "echo broken >store.db", "cp /root/backup store.db")):
            result = self.m1.exec("sh", "-c", command)
            said.append(result.ok() + result.err)
            for machine in self.m2, self.m3:
                machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()
            for name in "moved", "restored":
                wait_for(lambda name=name: "newer data may be on another machine" in self.why(name), WAIT_S)
                self.assertEqual((self.m2.root / f"var/lib/{name}/starts").read_text(), "m2\n")
            wait_for(lambda: "content differs" in self.why("changed"), WAIT_S)
        self.assertEqual(re.findall(r"warning: (\w+).service has moved.*MachineID=(\w+)", "".join(said)), [("moved", self.m3.id), ("restored", self.m3.id)])

        self.cluster.fleetctl("start", "--no-block", "moved").ok()
        wait_for(lambda: f"moved to machine {self.m3.id}" in self.why("moved"), WAIT_S)
        for name in "moved", "restored":
            self.cluster.put_unit(f"{name}.service", f"{text}MachineID={self.m3.id}\n")
            self.cluster.fleetctl("start", "--replace", "--healthy-for=0", f"{name}.service").ok()
            self.assertEqual((self.m3.root / f"var/lib/{name}/starts").read_text().split(), ["m2", "m3", "m3"])
            self.assertRegex(self.data("list").ok(), rf"{name}.service\s+m3\s+current")
        self.assertEqual(self.m2.main_pid("changed.service"), pid)


class StoreGoesBackBeforeRename(TransferTest):
    def apply(self, name, *lines):
        text = service(service_lines=["StateDirectory=db", "ExecStartPre=sh -c 'echo %H >>%S/db/starts'"], fleet_lines=["Data=local", *lines])
        self.m1.exec("sh", "-ec", f"mkdir -p /root/site; cd /root/site; echo site >fleet.set; rm -f *.service; cat >{name}.service", stdin=text).ok()
        return self.m1.fleetctl("apply", "--prune=all", "--healthy-for=0", "/root/site")

    def go_back(self):
        result = self.m1.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup"))
        wait_for(lambda: "newer data may be on another machine" in self.cluster.fleetctl("why", "-n", "0", "db").out, WAIT_S)
        return result.ok() + result.err

    def test_only_a_choice_of_the_machine_ends_the_wait(self):
        self.cluster.fleetctl("drain", "m1", "m3").ok()
        self.apply("db").ok()
        self.cluster.fleetctl("undrain", "m3").ok()
        back_up(self.cluster, "db")
        await_idle(self.cluster)
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.data("restore", "db", "--to=m3").ok()
        self.apply("renamed").ok()
        self.m3.exec("sh", "-ec", "systemctl stop fleet.socket fleet.service; rm /var/lib/fleet/data-records", timeout_s=30).ok()

        self.assertRegex(self.go_back(), f"db.service has moved.*MachineID={self.m3.id}")
        for words in ("move", "db", "--to=m1"), ("backup", "db"):
            self.assertIn("Choose its data first", self.data(*words).err)
        for name in "db", "renamed":
            self.assertIn("Name that machine in MachineID=", self.apply(name, "HealthyFor=0").err)
        self.m3.begin_daemon()
        self.cluster.wait_for_machines(self.machines, WAIT_S)
        self.apply("renamed", f"MachineID={self.m3.id}").ok()
        self.assertTrue(self.m3.is_active("renamed.service"))
        self.m3.exec("sh", "-ec", "systemctl stop fleet.socket fleet.service; rm /var/lib/fleet/data-records", timeout_s=30).ok()

        # The doubt outlasts the unit.
        self.go_back()
        self.m1.exec("sh", "-ec", "cd /root/site; rm *.service; cat >other.service", stdin=service()).ok()
        self.m1.fleetctl("apply", "--prune=all", "--healthy-for=0", "/root/site").ok()
        self.assertIn("a machine that is not back since the restore: m3.", self.apply("db").err)
        self.m3.begin_daemon()
        self.cluster.wait_for_machines(self.machines, WAIT_S)
        self.assertIn("a restored store has missed a move", str(self.apply("db")))
        self.m3.power_off()
        self.assertEqual((self.m2.root / "var/lib/db/starts").read_text(), "m2\n")

        self.go_back()
        self.assertIn("fleetctl stop db.service, and repeat", self.apply("db", "HealthyFor=0").err)
        self.assertIn("This command ends that wait", self.cluster.fleetctl("stop", "db").err)
        self.apply("db", "HealthyFor=0").ok()
        self.assertTrue(self.m2.is_active("db.service"))


class FolderTest(TransferTest):
    TEXT = service(service_lines=["StateDirectory=%s", "ExecStartPre=sh -c 'echo %%H >>%%S/%s/starts'"], fleet_lines=["Data=local", "HealthyFor=0"])

    def apply(self, *flags, **folders):
        self.m1.exec("sh", "-ec", "mkdir -p /root/site; cd /root/site; echo site >fleet.set; rm -f *.service").ok()
        for name, folder in folders.items():
            (self.m1.root / f"root/site/{name}.service").write_text(self.TEXT % (folder, folder))
        return self.m1.fleetctl("apply", "--prune=all", *flags, "/root/site")


class MachinesRememberTheirData(FolderTest):
    """Whatever became of the units, the store learns of their data from m2 and m3, which have booted since."""

    def homes(self):
        return {item["unit"].split(".")[0]: item["hostname"] for item in json.loads(self.data("list", "--output=json").ok())["data"]}

    def test_after_both_restores(self):
        self.cluster.fleetctl("drain", "m1", "m3").ok()
        self.apply(moved="moved").ok()
        self.cluster.fleetctl("undrain", "m3").ok()
        back_up(self.cluster, "moved")
        await_idle(self.cluster)
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        path = re.search(r"Wrote (\S+):", self.m1.exec("fleetd", "backup", timeout_s=180).ok())[1]

        self.m2.cut()
        self.cluster.wait_for_machines([self.m1, self.m3], WAIT_S)
        self.data("restore", "moved", "--to=m3").ok()
        later = {name: name for name in ("unloaded", "destroyed", "forgotten", "former")}
        self.apply(moved="moved", **later).ok()
        renamed = self.apply(renamed="moved", later=later.pop("former"), **later)
        self.assertTrue(renamed.rc == 1 and "moved.service may still run on the lost machine" in renamed.err, renamed)
        self.cluster.fleetctl("unload", "unloaded", "renamed").ok()
        self.cluster.fleetctl("destroy", "destroyed", "forgotten").ok()
        self.data("forget", "forgotten").ok()
        wait_for(lambda: "forgotten.service left" in (self.m3.root / "var/lib/fleet/data-records").read_text(), WAIT_S)
        expected = dict.fromkeys(["moved", "renamed", "unloaded", "destroyed", "later"], "m3")

        self.m3.power_off()
        self.m1.exec("fleetd", "restore", "--force", path, timeout_s=180).ok()
        self.m2.heal()
        self.assertRegex(self.apply(moved="moved", unloaded="unloaded").err, r"unloaded.service .* not back since the restore: .*m3")
        self.assertIn("is not back since the restore", self.apply(moved="moved", twin="moved").err)
        self.m3.power_on()
        wait_for(lambda: self.homes() == expected and "not followed" not in self.m1.fleetctl("doctor").out, WAIT_S)

        # The daemons of m2 and m3 keep running, and the store is restored in the one of m1.
        self.m1.exec("sh", "-c", restore_after_loss("true")).ok()
        wait_for(lambda: self.homes() == expected, WAIT_S)
        self.assertIn("the restored store knows no data of new.service", self.apply(moved="moved", new="new").err)
        self.cluster.fleetctl("undrain", "m*").ok()
        self.apply(renamed="moved", unloaded="unloaded", destroyed="destroyed", again="former").ok()
        self.assertEqual(len(self.m3.active_services([f"{name}.service" for name in ("renamed", "unloaded", "destroyed", "again")])), 4)
        self.assertEqual([(m.root / "var/lib/moved/starts").exists() and (m.root / "var/lib/moved/starts").read_text() for m in (self.m1, self.m2)],
                         [False, "m2\n"])


class DivergedData(FolderTest):
    def runs_on(self, name):
        return [machine.name for machine in (self.m1, self.m2, self.m3) if machine.is_active(f"{name}.service")]

    def test_a_person_chooses_between_two_copies(self):
        self.cluster.fleetctl("drain", "m1", "m3").ok()
        self.apply(db="db").ok()
        self.assertIn("old.service names the data that db.service gives up on machine", self.apply(old="db", db="new").err)
        self.cluster.fleetctl("unload", "db").ok()
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.cluster.fleetctl("destroy", "db").ok()
        self.data("forget", "db").ok()
        self.cluster.fleetctl("undrain", "m3").ok()
        self.cluster.fleetctl("drain", "m2").ok()
        self.apply(db="db").ok()
        self.cluster.fleetctl("undrain", "m2").ok()
        wait_for(lambda: "db.service left" in (self.m2.root / "var/lib/fleet/data-records").read_text(), WAIT_S)

        self.m1.exec("sh", "-c", restore_after_loss("true")).ok()
        wait_for(lambda: "diverged" in self.data("list").ok() and not self.runs_on("db"), WAIT_S)
        result = self.apply(db="db")
        self.assertEqual((result.rc, self.runs_on("db")), (1, []))
        self.assertIn(f"To use that copy, give the unit MachineID={self.m3.id}", result.err)
        self.assertRegex(self.data("forget", "db").ok(), r"diverged copy on machine .*m3.*\n.*keeps its data on machine .*m2")
        result = self.apply(db="db")
        self.assertIn("the restored store has the data of db.service on machine m2", result.err)
        self.assertEqual((result.rc, self.runs_on("db")), (0, ["m2"]))
        self.assertNotIn("diverged", self.data("list").ok())

        self.apply("--leave-data=db", db="new").ok()
        self.cluster.fleetctl("undrain", "m3").ok()
        self.cluster.fleetctl("drain", "m2").ok()
        self.assertIn("old.service names data that db.service has left on machine", self.apply(old="db", db="new").err)
        self.assertIn("db.service names the data that old.service gives up on machine", self.apply(db="db").err)
        self.assertIn("db.service names the data that old.service gives up on machine", self.apply(db="new db").err)


class StoreGoesBackWhileStopped(TransferTest):
    def test_a_unit_whose_data_has_not_moved_starts(self):
        self.start_db("db")
        self.m1.exec("fleetd", "store", "backup", "/root/backup").ok()
        self.m2.exec("systemctl", "stop", "fleet.socket", "fleet.service", timeout_s=30).ok()
        self.assertFalse(self.m2.is_active("db.service"))
        self.m1.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup")).ok()
        self.m2.begin_daemon()
        wait_for(lambda: self.m2.is_active("db.service"), WAIT_S)


class StoreIsLostAgain(TransferTest):
    def test_a_restored_store_is_restored_again_if_its_file_is_removed(self):
        self.start_db("db")
        self.m1.exec("fleetd", "backup", timeout_s=180).ok()
        self.m1.exec("fleetd", "restore", "--force", timeout_s=180).ok()
        self.m1.exec("rm", "/var/lib/fleet/store.db").ok()
        result = self.m1.exec("fleetd", "restore", timeout_s=180)
        self.assertNotIn("Unchanged", result.out)
        if result.rc != 0:  # unless the newest backup has all changes
            self.assertIn("--force", result.err)
            self.m1.exec("fleetd", "restore", "--force", timeout_s=180).ok()
        self.cluster.wait_for_machines(self.machines, WAIT_S)
        self.cluster.fleetctl("restart", "--healthy-for=0", "db").ok()
        wait_for(lambda: "not followed" not in self.m1.fleetctl("doctor").out, WAIT_S)
        self.cluster.put_unit("new.service", service(fleet_lines=["Data=local"]))
        self.assertIn("the restored store knows no data of new.service", self.cluster.fleetctl("start", "new.service").err)

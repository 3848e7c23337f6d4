# SPDX-License-Identifier: Apache-2.0
"""The machine checks a unit's local data before each start, and fleetctl refuses a change that would leave it."""

import tiers
from doctor import beside_open_store
from harness import DOCTOR_PAUSE_S, ClusterTest, service, wait_for

WAIT_S = 20


def database(folder, *service_lines, fleet_lines=()):
    """A service that adds a line to a file in its folder at each start."""
    return service(f"/bin/sh -c 'echo start >>{folder}/starts; exec sleep infinity'", service_lines=["Restart=always", *service_lines], fleet_lines=fleet_lines)


class DataCheck(ClusterTest):
    n_machines = 1
    store_apart = True
    ttl_s = 5
    options = {"m1": ["keep_schedule=true"]}

    @property
    def machine(self):
        return self.machines[0]

    def shell(self, script):
        return self.machine.exec("sh", "-ec", script).ok()

    def await_starts(self, folder, n):
        wait_for(lambda: self.shell(f"cat {folder}/starts") == "start\n" * n, WAIT_S, f"{n} starts on {folder}")

    def start(self, name, folder, *lines, **more):
        self.cluster.start({name: database(folder, *lines, **more)}).ok()
        self.await_starts(folder, 1)
        wait_for(lambda: self.shell(f"grep -r 'filled disk {folder}$' /var/lib/fleet/data"), WAIT_S, "the folder is noted")

    def await_reason(self, name, text):
        wait_for(lambda: text in self.machine.fleetctl("why", name).out, WAIT_S, f"why says: {text}")
        self.assertEqual(self.machine.main_pid(name), 0)

    @tiers.smoke
    @tiers.trixie
    def test_a_restart_by_systemd_waits_for_the_disk(self):
        self.shell("mkdir /disk /var/lib/db; mount --bind /disk /var/lib/db")
        self.start("db.service", "/var/lib/db", "StateDirectory=db")
        self.shell("umount /var/lib/db; systemctl kill db.service")
        self.await_reason("db.service", "/var/lib/db is empty")
        doctor = beside_open_store(self.machine.fleetctl("doctor"))
        self.assertEqual(doctor.rc, 1, doctor)
        self.assertIn("fleetctl data forget db.service", doctor.out)
        self.assertEqual(self.shell("ls -A /var/lib/db /disk"), "/disk:\nstarts\n\n/var/lib/db:\n")

        self.shell("systemctl restart fleet")
        self.assertEqual(self.machine.fleetctl("start", "--block-attempts=1", "db.service").rc, 1)
        self.shell("mount --bind /disk /var/lib/db")
        self.await_starts("/disk", 2)
        wait_for(lambda: "waits for its data" not in self.machine.fleetctl("doctor").out, WAIT_S, "doctor is content", DOCTOR_PAUSE_S)

    def test_a_boot_without_the_store_waits_for_the_disk(self):
        self.shell("mkdir -p /disk2 /srv/pg; mount --bind /disk2 /srv/pg")
        self.start("pg.service", "/srv/pg", fleet_lines=["DataPath=/srv/pg"])
        wait_for(lambda: b"/srv/pg" in (self.machine.root / "var/lib/fleet/schedule").read_bytes(), WAIT_S, "the schedule on disk has the unit")
        self.cluster.members[0].stop()
        self.machine.power_off()
        self.machine.power_on()
        wait_for(lambda: "/srv/pg is empty" in self.machine.journal("fleet-data@pg.service"), WAIT_S, "the check waits")
        self.assertEqual(self.shell("ls -A /srv/pg; mount --bind /disk2 /srv/pg"), "")
        self.await_starts("/disk2", 2)

    def test_units_mount_their_disks_themselves(self):
        names = "pre", "found"
        self.shell("mkdir -p /disks/pre /disks/found /srv/pre /srv/found /srv/pre-idle /srv/found-idle; mount --bind /disks/found /srv/found")
        mount = "mountpoint -q /srv/%N || mount --bind /disks/%N /srv/%N"
        paths = ["DataPath=/srv/%N", "DataPath=/srv/%N-idle"]  # the second stays empty
        early = database("/srv/%N", f"ExecStartPre=-/bin/sh -c '{mount}; touch /srv/%N/initialized'", fleet_lines=paths)
        self.cluster.start({"pre.service": early, "found.service": early}).ok()
        for name in names:
            wait_for(lambda: self.shell(f"grep -r 'filled disk /srv/{name}$' /var/lib/fleet/data"), WAIT_S, "the folder is noted")
        self.machine.power_off()
        self.machine.power_on()
        for name in names:
            self.await_starts(f"/disks/{name}", 2)

        def restart_after(script):
            self.machine.fleetctl("stop", *names).ok()
            self.shell(f"for name in {' '.join(names)}; do umount /srv/$name || true; {script}; done; systemctl reset-failed")
            self.machine.fleetctl("start", "--no-block", *names).ok()

        # No disk; a blank one; the same with what the units have written to it.
        for script in "mv /disks/$name /disks/$name.away", "mkdir /disks/$name", "true":
            restart_after(script)
            for name in names:
                self.await_reason(f"{name}.service", f"/srv/{name} is empty even after")
                self.shell(f"test ! -e /srv/{name}/starts")
        restart_after("cp -a /disks/$name.away/. /disks/$name; echo restored >/disks/$name/more")
        for name in names:
            self.await_starts(f"/disks/{name}", 3)

    def test_a_server_that_mounts_its_disk_does_not_run_without_it(self):
        self.shell("mkdir -p /disks/own /srv/own")
        mount, paths = "mount --bind /disks/own /srv/own", ["DataPath=/srv/own"]
        self.cluster.start({"own.service": service(f"/bin/sh -c '{mount}; echo start >>/srv/own/starts; exec sleep infinity'", fleet_lines=paths)}).ok()
        self.await_starts("/disks/own", 1)
        wait_for(lambda: "or mount it in ExecStartPre=" in self.machine.fleetctl("why", "own.service").out, WAIT_S, "why warns")
        self.machine.fleetctl("stop", "own.service").ok()
        self.shell("systemctl stop fleet-data-note@own.service; umount /srv/own")
        self.machine.fleetctl("start", "--no-block", "own.service").ok()
        self.await_reason("own.service", "mount the disk in ExecStartPre= instead")
        self.assertEqual(self.shell("ls /srv/own; cat /disks/own/starts"), "start\n")

        self.machine.put_unit("own.service", database("/srv/own", f"ExecStartPre={mount}", fleet_lines=paths))
        self.machine.fleetctl("start", "--replace", "--healthy-for=0", "own.service").ok()
        self.await_starts("/disks/own", 2)
        wait_for(lambda: "Warning:" not in self.machine.fleetctl("why", "own.service").out, WAIT_S, "the warning ends")

    def test_a_copy_that_the_disk_has_hidden_is_not_the_data(self):
        self.start("over.service", "/var/lib/over", "StateDirectory=over")
        self.shell("systemctl stop over.service fleet-data-note@over.service; cp -a /var/lib/over /disk3; mount --bind /disk3 /var/lib/over")
        self.shell("systemctl start over.service")
        self.await_starts("/disk3", 2)
        self.shell("umount /var/lib/over; chown -R nobody /var/lib/over; systemctl kill over.service")
        self.await_reason("over.service", "start on those files, with: fleetctl data forget over.service")
        self.await_starts("/var/lib/over", 1)
        self.machine.fleetctl("data", "forget", "over.service").ok()
        self.await_starts("/var/lib/over", 2)

    def test_a_stray_file_is_no_restore(self):
        self.shell("mkdir /disk4 /var/lib/stray; mount --bind /disk4 /var/lib/stray")
        self.start("stray.service", "/var/lib/stray", "StateDirectory=stray")
        wait_for(lambda: "/var/lib/stray, which systemd will not mount" in self.machine.fleetctl("doctor").out, WAIT_S, "doctor warns", DOCTOR_PAUSE_S)
        self.shell("umount /var/lib/stray; echo x >/var/lib/stray/cron.log; systemctl kill stray.service")
        self.await_reason("stray.service", "/var/lib/stray is not mounted")
        self.machine.fleetctl("stop", "stray.service").ok()
        self.shell("cp /disk4/starts /var/lib/stray")
        self.machine.fleetctl("start", "stray.service").ok()
        self.await_starts("/var/lib/stray", 2)
        wait_for(lambda: "Warning:" not in self.machine.fleetctl("why", "stray.service").out, WAIT_S, "the warning ends")

    def test_strays_that_were_renamed_or_deleted_are_no_restore(self):
        self.shell("mkdir /disk5 /var/lib/logs; echo x >/var/lib/logs/a; echo x >/disk5/rows; mount --bind /disk5 /var/lib/logs")
        self.start("logs.service", "/var/lib/logs", "StateDirectory=logs")
        for change in "umount logs; mv logs/a logs/b; ln logs/b logs/c", "rm logs/c", "chown -R nobody logs":
            self.machine.fleetctl("stop", "logs.service").ok()
            self.shell(f"cd /var/lib; {change}")
            self.machine.fleetctl("start", "--no-block", "logs.service").ok()
            self.await_reason("logs.service", "older or unrelated files")
        self.machine.fleetctl("stop", "logs.service").ok()
        self.shell("test ! -e /var/lib/logs/starts")
        self.machine.fleetctl("data", "forget", "logs.service").ok()
        self.machine.fleetctl("start", "logs.service").ok()
        self.await_starts("/var/lib/logs", 1)

    def test_a_reinstalled_machine_waits_until_the_data_is_forgotten(self):
        self.start("new.service", "/var/lib/new", "StateDirectory=new", "DynamicUser=yes")
        wait_for(lambda: self.shell("cat /run/fleet/data/new.service.expected").endswith(" 1\n"), WAIT_S, "the cluster knows of the data")
        self.shell("rm -r /var/lib/new /var/lib/private/new /var/lib/fleet/data")
        self.machine.power_off()
        self.machine.power_on()
        self.await_reason("new.service", "/var/lib/new is missing")
        self.machine.fleetctl("stop", "new.service").ok()
        wait_for(lambda: self.machine.show("fleet-data@new.service", "ActiveState") == "inactive", WAIT_S, "a stop ends the check")
        self.machine.fleetctl("start", "--no-block", "new.service").ok()
        wait_for(lambda: self.cluster.states()[0]["why"].startswith("waits for its data"), WAIT_S, "it waits again")
        self.machine.fleetctl("data", "forget", "new.service").ok()
        self.await_starts("/var/lib/new", 1)

    @tiers.trixie
    def test_a_stop_cancels_a_restart_that_waits(self):
        self.start("off.service", "/var/lib/off", "StateDirectory=off")
        self.shell("rm -r /var/lib/off; systemctl kill off.service")
        self.await_reason("off.service", "/var/lib/off is missing")
        self.machine.fleetctl("stop", "off.service").ok()
        self.assertEqual(self.machine.show("off.service", "Job"), "")

    def test_an_update_back_to_a_deleted_folder_waits(self):
        self.start("two.service", "/var/lib/a", "StateDirectory=a")
        self.machine.put_unit("two.service", database("/var/lib/b", "StateDirectory=b"))
        self.machine.fleetctl("start", "--replace", "--leave-data=two", "--healthy-for=0", "two.service").ok()
        self.shell("mv /var/lib/a /var/lib/away")
        self.machine.put_unit("two.service", database("/var/lib/a", "StateDirectory=a"))
        self.machine.fleetctl("start", "--replace", "--leave-data=two", "--no-block", "two.service").ok()
        self.await_reason("two.service", "/var/lib/a is missing")
        self.shell("mv /var/lib/away /var/lib/a")
        self.await_starts("/var/lib/a", 2)

    def test_a_destroyed_unit_waits_for_its_data(self):
        self.start("old.service", "/var/lib/old", "StateDirectory=old")
        self.machine.fleetctl("destroy", "old.service").ok()
        wait_for(lambda: not self.machine.unit_files(), WAIT_S, "it is gone")
        self.shell("rm -r /var/lib/old")
        self.machine.fleetctl("start", "--no-block", "old.service").ok()
        self.await_reason("old.service", "/var/lib/old is missing")

    def test_a_new_folder_is_refused_until_it_is_filled(self):
        self.start("moved.service", "/var/lib/first", "StateDirectory=first", "DynamicUser=yes")
        wait_for(lambda: self.shell("cat /run/fleet/data/moved.service.expected").endswith(" 1\n"), WAIT_S, "the cluster knows of the data")
        pid = self.machine.main_pid("moved.service")
        self.machine.put_unit("moved.service", database("/var/lib/second", "StateDirectory=second", "DynamicUser=yes"))
        result = self.machine.fleetctl("start", "--replace", "moved.service")
        self.assertEqual(result.rc, 1, result)
        self.assertIn("/var/lib/second is missing; stop the unit, and run there: cp -a /var/lib/private/first/. /var/lib/second. ", result.err)
        self.assertIn("If that is meant, add --leave-data=moved.service", result.err)
        self.assertEqual(result.err.count("on machine"), 1)
        self.shell("cp -a /var/lib/first /var/lib/second")
        result = self.machine.fleetctl("start", "--replace", "moved.service")
        self.assertIn("/var/lib/second is only a link", result.err)
        self.assertEqual(self.machine.main_pid("moved.service"), pid)
        self.shell(result.err.partition("run there: ")[2].partition(". If that")[0])
        wait_for(lambda: self.shell("touch /var/lib/first/late; find /var/lib/first/late -newercc /var/lib/second"), WAIT_S, "the file is newer")
        result = self.machine.fleetctl("start", "--replace", "moved.service")
        self.assertIn("/var/lib/second is outdated", result.err)
        self.shell(result.err.partition("as by: ")[2].partition(". If that")[0])
        self.machine.fleetctl("start", "--replace", "--healthy-for=0", "moved.service").ok()
        self.await_starts("/var/lib/second", 2)

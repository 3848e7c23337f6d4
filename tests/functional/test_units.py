# SPDX-License-Identifier: Apache-2.0
"""Units on three machines: start, stop, unload, destroy."""

import tiers
from harness import ClusterTest, service, sha1, wait_for


class Lifecycle(ClusterTest):
    @tiers.smoke
    def test_start_runs_it_on_one_machine_and_says_which(self):
        done = self.cluster.start({"one.service": service()})
        done.ok()
        machine = self.assert_active_once("one.service")
        self.assertIn(f"Unit one.service launched on {machine.id[:8]}.../{machine.address}", done.out)
        self.assertIn(f"one.service\t{machine.id[:8]}.../{machine.address}\tactive\trunning", self.cluster.fleetctl("list-units").out)
        self.assertIn(f"one.service\t{machine.name}\n", self.cluster.fleetctl("list-units", "--fields=unit,hostname").out)

    def test_suffix_is_added_and_a_second_start_changes_nothing(self):
        self.cluster.start({"one.service": service()}).ok()
        machine = self.assert_active_once("one.service")
        pid = machine.main_pid("one.service")
        self.cluster.fleetctl("start", "one").ok()
        self.assertEqual(machine.main_pid("one.service"), pid)

    @tiers.trixie
    @tiers.smoke
    def test_submit_load_start_stop_unload_destroy(self):
        self.cluster.put_unit("step.service", service())
        expected = [
            ("submit", "inactive", False, False),
            ("load", "loaded", True, False),
            ("start", "launched", True, True),
            ("stop", "loaded", True, False),
            ("unload", "inactive", False, False),
        ]
        for verb, state, is_there, is_running in expected:
            with self.subTest(verb):
                self.cluster.fleetctl(verb, "step.service").ok()
                unit = self.cluster.units()["step.service"]
                self.assertEqual((unit["desiredState"], unit["currentState"]), (state, state))
                holders = [m for m in self.machines if "step.service" in m.unit_files()]
                self.assertEqual(len(holders), int(is_there))
                self.assertEqual(any(m.is_active("step.service") for m in self.machines), is_running)
        self.cluster.fleetctl("destroy", "step.service").ok()
        self.assertNotIn("step.service", self.cluster.units())

    def test_destroy_of_a_running_unit_stops_it(self):
        self.cluster.start({"gone.service": service()}).ok()
        machine = self.assert_active_once("gone.service")
        done = self.cluster.fleetctl("destroy", "gone.service")
        self.assertIn("Destroyed gone.service", done.ok())
        wait_for(lambda: not machine.is_active("gone.service"), what="the service has ended")
        wait_for(lambda: "gone.service" not in machine.unit_files(), what="its file is gone")
        wait_for(lambda: machine.show("gone.service", "LoadState") == "not-found", what="systemd has forgotten it")

    def test_all_of_ExecStop_runs_before_the_file_goes(self):
        slow = service(service_lines=["ExecStop=/bin/sleep 1", "ExecStopPost=/bin/touch /var/tmp/ended"])
        self.cluster.start({"slow.service": slow}).ok()
        machine = self.assert_active_once("slow.service")
        self.cluster.fleetctl("destroy", "slow.service").ok()
        wait_for(lambda: "slow.service" not in machine.unit_files())
        self.assertTrue((machine.root / "var/tmp/ended").exists())

    def test_start_revives_a_unit_that_died(self):
        self.cluster.start({"dead.service": service()}).ok()
        machine = self.assert_active_once("dead.service")
        machine.exec("systemctl", "kill", "--signal=KILL", "dead.service").ok()
        wait_for(lambda: machine.show("dead.service", "ActiveState") == "failed")
        wait_for(lambda: self.cluster.states()[0]["systemdActiveState"] == "failed", what="the cluster says that it failed")
        self.cluster.fleetctl("start", "dead.service").ok()
        self.assert_active_once("dead.service", machine)

    def test_a_oneshot_that_ends_well_is_a_success(self):
        self.cluster.start({"once.service": service("/bin/true", service_lines=["Type=oneshot"])}).ok()

    def test_a_unit_that_is_slow_to_start_is_waited_for(self):
        done = self.cluster.start({"slow.service": service(service_lines=["ExecStartPre=/bin/sleep 3"])})
        done.ok()
        self.assert_active_once("slow.service")

    @tiers.trixie
    def test_a_unit_that_fails_to_start_says_why(self):
        rc, _, err = self.cluster.start({"bad.service": service("/bin/false", service_lines=["Type=oneshot"])})
        self.assertEqual(rc, 1)
        self.assertIn("bad.service", err)
        self.assertRegex(err, "fail|exit")

    def test_one_bad_unit_harms_no_other(self):
        units = {f"good{i}.service": service() for i in range(6)}
        units.update({f"bad{i}.service": service("/no/such/program", service_lines=["Type=exec"]) for i in range(3)})
        rc, _, err = self.cluster.start(units)
        self.assertEqual(rc, 1)
        for i in range(3):
            self.assertIn(f"bad{i}.service", err)
        self.cluster.wait_active(*(name for name in units if name.startswith("good")))

    def test_cat_is_canonical_and_its_sha1_is_the_hash(self):
        self.cluster.put_unit("cat.service", "# a comment\n[Unit]\n  Description = Hello\n\n\n[Service]\nExecStart=/bin/sleep 9\n")
        self.cluster.fleetctl("submit", "cat.service").ok()
        text = self.cluster.fleetctl("cat", "cat.service").ok()
        self.assertEqual(text, "[Unit]\nDescription=Hello\n\n[Service]\nExecStart=/bin/sleep 9\n")
        table = self.cluster.fleetctl("list-unit-files", "--full", "--no-legend", "--fields=unit,hash,desc").ok()
        self.assertEqual(table.split("\t")[0], "cat.service")
        self.assertIn(sha1(text), table)

    def test_the_file_on_disk_is_what_cat_prints(self):
        text = "# gone\n[X-Fleet]\n  Global = No\n[Service]\nExecStart=/bin/sleep \\\n  9\n[X-Fleet]\nBogus=1\n"
        self.cluster.put_unit("disk.service", text)
        self.cluster.fleetctl("start", "disk.service").ok()
        machine = self.assert_active_once("disk.service")
        expected = "[X-Fleet]\nGlobal=No\nBogus=1\n\n[Service]\nExecStart=/bin/sleep \\\n  9\n"
        self.assertEqual((machine.root / "run/fleet/units/disk.service").read_text(), expected)
        self.assertEqual(self.cluster.fleetctl("cat", "disk.service").ok(), expected)

    @tiers.trixie
    def test_links_and_enablement(self):
        self.cluster.start({"plain.service": service(), "wanted.service": service(install=True)}).ok()
        for name, expected in (("plain.service", "linked-runtime"), ("wanted.service", "enabled-runtime")):
            machine = self.assert_active_once(name)
            self.assertEqual(machine.exec("systemctl", "is-enabled", name).out.strip(), expected)
            self.assertEqual((machine.root / "run/fleet/units" / name).stat().st_mode & 0o777, 0o644)

    @tiers.trixie
    def test_systemd_asks_for_no_reload(self):
        """From version 257 on it would, for all units, after it has made or removed a link for fleet. No link stays behind, either."""
        machine = self.machines[0]
        here = service(fleet_lines=[f"MachineID={machine.id}"])
        units = {
            "linked.service": here,
            "named.service": here + "[Install]\nWantedBy=a.target b.target\nRequiredBy=a.target\nAlias=second.service\n",
            "part@1.service": here + "[Install]\nWantedBy=whole@%i.target\nDefaultInstance=2\n",
        }

        def state():
            links = machine.exec("find", "/run/systemd/system", "-type", "l", "-name", "*.service").ok().split()
            return machine.show("systemd-journald.service", "NeedDaemonReload"), len(links)

        machine.exec("systemctl", "daemon-reload").ok()
        self.cluster.start(units).ok()
        self.assertEqual(state(), ("no", 8))
        self.cluster.fleetctl("destroy", *units).ok()
        wait_for(lambda: not machine.unit_files())
        self.assertEqual(state(), ("no", 0))

    @tiers.trixie
    def test_an_alias_is_another_name_of_the_same_unit(self):
        """fleet makes the link of a plain service, and systemd those of an instance and of other types."""
        machine = self.machines[0]
        here = f"[X-Fleet]\nMachineID={machine.id}\n"
        aliases = {"db.service": "sql.service", "cache@1.service": "kv@1.service", "base.target": "ground.target"}
        needs = " ".join(aliases.values())

        def count(command):
            return int(machine.exec("pgrep", "-cxf", command).out)

        self.cluster.start({"app.service": f"[Unit]\nRequires={needs}\nAfter={needs}\n[Service]\nExecStart=/bin/sleep 7000\n{here}"})
        self.cluster.start({
            "db.service": f"[Service]\nExecStart=/bin/sleep 7777\n[Install]\nAlias=sql.service\n{here}",
            "cache@1.service": f"[Service]\nExecStart=/bin/sleep 7777\n[Install]\nAlias=kv@%i.service\n{here}",
            "base.target": f"[Install]\nAlias=ground.target\n{here}",
        }).ok()
        wait_for(lambda: count("/bin/sleep 7000") == 1, what="the unit that failed for want of the aliases is started")
        self.assertEqual({name: machine.show(alias, "Id") for name, alias in aliases.items()}, {name: name for name in aliases})
        self.assertEqual(count("/bin/sleep 7777"), 2)

        before = machine.main_pid("app.service")
        self.cluster.put_unit("db.service", f"[Service]\nExecStart=/bin/sleep 7778\n[Install]\nAlias=sql.service\n{here}")
        self.cluster.fleetctl("start", "--replace", "--healthy-for=0", "db.service").ok()
        wait_for(lambda: machine.main_pid("app.service") not in (0, before), what="what stopped with it runs again")
        self.assertEqual((count("/bin/sleep 7777"), count("/bin/sleep 7778")), (1, 1))

        self.cluster.fleetctl("destroy", "app.service", *aliases).ok()
        wait_for(lambda: not machine.unit_files())
        self.assertEqual(count("/bin/sleep 7..."), 0)
        self.assertEqual([alias for alias in aliases.values() if (machine.root / "run/systemd/system" / alias).is_symlink()], [])

    @tiers.trixie
    def test_an_alias_cannot_take_the_name_of_another_unit(self):
        """Both would share one link, and the first unit would outlive its destruction."""
        machine = self.machines[0]
        here = f"[X-Fleet]\nMachineID={machine.id}\n"
        units = {
            "b.service": f"[Service]\nExecStart=/bin/sleep 7781\n{here}",
            "a.service": f"[Service]\nExecStart=/bin/sleep 7782\n[Install]\nAlias=b.service\n{here}",
        }
        for first, second in (("b.service", "a.service"), ("a.service", "b.service")):
            self.cluster.start({first: units[first]}).ok()
            result = self.cluster.start({second: units[second]})
            machine.exec("systemctl", "daemon-reload").ok()
            owner = machine.show("b.service", "Id")
            self.cluster.fleetctl("destroy", *units).ok()
            wait_for(lambda: not machine.unit_files())
            self.assertEqual(int(machine.exec("pgrep", "-cxf", "/bin/sleep 778.").out), 0)
            self.assertEqual((owner, result.rc), (first, 1))
            self.assertIn("another unit has the name b.service", result.out + result.err)

    @tiers.trixie
    def test_replace_swaps_the_content(self):
        self.cluster.start({"swap.service": service("/bin/sleep 1001")}).ok()
        self.cluster.put_unit("swap.service", service("/bin/sleep 1002"))
        warned = self.cluster.fleetctl("start", "swap.service")
        self.assertIn("differs from local unit file", warned.err)
        self.cluster.fleetctl("start", "--replace", "swap.service").ok()
        machine = self.assert_active_once("swap.service")
        self.assertIn("1002", machine.show("swap.service", "ExecStart"))
        self.assertIn("1002", (machine.root / f"proc/{machine.main_pid('swap.service')}/cmdline").read_text())

    def test_template_instances(self):
        self.cluster.put_unit("t@.service", service("/bin/sleep 100%i"))
        self.cluster.fleetctl("submit", "t@.service").ok()
        self.cluster.fleetctl("start", "t@1", "t@2.service").ok()
        for instance in "12":
            machine = self.assert_active_once(f"t@{instance}.service")
            self.assertIn(f"100{instance}", machine.show(f"t@{instance}.service", "ExecStart"))
        rc, _, err = self.cluster.fleetctl("start", "t@.service")
        self.assertEqual(rc, 1)
        self.assertIn('cannot activate template "t@.service"', err)
        self.cluster.fleetctl("destroy", "t@.service").ok()  # instances have their own copy of the content
        for instance in "12":
            self.assert_active_once(f"t@{instance}.service")
            self.assertIn("100%i", self.cluster.fleetctl("cat", f"t@{instance}").ok())

    def test_no_block_returns_at_once(self):
        self.cluster.put_unit("slow.service", service(service_lines=["ExecStartPre=/bin/sleep 30"]))
        done = self.cluster.fleetctl("start", "--no-block", "slow.service", timeout_s=20)
        self.assertEqual(done.ok().count("Triggered unit slow.service start"), 1)

    def test_list_machines_of_a_real_cluster(self):
        lines = self.cluster.fleetctl("list-machines", "--full", "--no-legend").ok().splitlines()
        self.assertEqual(lines, [f"{m.id}\t{m.address}\t-" for m in sorted(self.machines, key=lambda m: m.id)])

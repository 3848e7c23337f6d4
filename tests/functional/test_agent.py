# SPDX-License-Identifier: Apache-2.0
"""The agent and the units of its machine, on a single machine."""

import os

from harness import TTL_S, ClusterTest, let_pass, service, sha1, wait_for


class OneMachine(ClusterTest):
    n_machines = 1
    ttl_s = TTL_S

    def test_foreign_files_are_taken_away(self):
        machine = self.machines[0]
        self.cluster.start({"ours.service": service()}).ok()
        pid = machine.main_pid("ours.service")
        machine.end_daemon()
        (machine.root / "run/fleet/units/theirs.service").write_text(service())
        machine.exec("systemctl", "link", "--runtime", "/run/fleet/units/theirs.service").ok()
        machine.exec("systemctl", "start", "theirs.service").ok()
        machine.begin_daemon()
        wait_for(lambda: machine.unit_files() == ["ours.service"], what="the foreign file is gone")
        wait_for(lambda: machine.show("theirs.service", "LoadState", "ActiveState") == ["not-found", "inactive"])
        self.assertEqual(machine.main_pid("ours.service"), pid)
        wait_for(lambda: "theirs.service runs here, and the cluster has it on no machine: stopping it" in machine.journal(), what="the log says why")

    def test_files_that_somebody_changed_are_mended_and_the_units_run_on(self):
        machine = self.machines[0]
        folder = machine.root / "run/fleet/units"
        text = service("/bin/sleep infinity", description="as submitted")
        self.cluster.start({"runs.service": text, "ended.service": service("/bin/true")}).ok()
        wait_for(lambda: not machine.is_active("ended.service"))
        as_written = (folder / "runs.service").read_text()
        pid, ended = machine.main_pid("runs.service"), machine.show("ended.service", "ActiveEnterTimestampMonotonic")

        def is_mended():
            return (folder / "runs.service").read_text() == as_written and machine.show("runs.service", "Description", "NeedDaemonReload") == ["as submitted", "no"]

        self.assertTrue(is_mended())
        damages = {
            "changed in place": lambda: (folder / "runs.service").write_text(service("/bin/sleep 1", description="by hand")),
            "replaced": lambda: machine.exec("sh", "-c", "cp /etc/hostname /run/x && mv /run/x /run/fleet/units/runs.service").ok(),
            "truncated without being opened": lambda: os.truncate(folder / "runs.service", 10),
            "removed": (folder / "runs.service").unlink,
            "a link": lambda: machine.exec("ln", "-sf", "/etc/hostname", "/run/fleet/units/runs.service").ok(),
            "the folder removed": lambda: machine.exec("sh", "-c", "mv /run/fleet/units /run/fleet/gone && rm -r /run/fleet/gone").ok(),
            "reloaded meanwhile": lambda: ((folder / "runs.service").write_text(service("/bin/sleep 1", description="by hand")), machine.exec("systemctl", "daemon-reload")),
        }
        for what, damage in damages.items():
            with self.subTest(what):
                damage()
                wait_for(is_mended, 10, what)
                self.assertEqual(machine.main_pid("runs.service"), pid, "not restarted")
        # With a delay that doubles, the last of these would take longer than any wait.
        for _ in range(10):
            (folder / "runs.service").unlink()
            wait_for(is_mended, 5, "a file that is removed again and again is put back as soon")
        self.assertIn("The file of runs.service was changed or removed by hand", machine.journal())
        wait_for(lambda: "ended.service" in machine.unit_files(), what="the other one is back, too")
        self.assertEqual(machine.show("ended.service", "ActiveEnterTimestampMonotonic"), ended, "what had ended is not started")
        # Units that are not scheduled are removed, also while fleet runs.
        (folder / "theirs.service").write_text(service())
        machine.exec("ln", "-s", "/etc/hostname", "/run/fleet/units/link.service").ok()
        wait_for(lambda: machine.unit_files() == ["ended.service", "runs.service"], what="foreign files are gone")
        self.assertEqual([s["systemdActiveState"] for s in self.cluster.states()], ["inactive", "active"])

    def test_files_are_also_put_back_after_a_failed_start_or_stop(self):
        machine = self.machines[0]
        stays = "[Unit]\nRefuseManualStop=yes\n[Service]\nExecStart=/bin/sleep infinity\n"
        self.cluster.start({"stays.service": stays}).ok()
        self.addCleanup(machine.exec, "systemctl", "kill", "stays.service")
        self.assertEqual(self.cluster.fleetctl("stop", "stays.service").rc, 1)
        self.assertEqual(self.cluster.start({"fails.service": service(service_lines=["ExecStartPre=/bin/false"])}).rc, 1)
        files = {name: machine.root / "run/fleet/units" / name for name in ("stays.service", "fails.service")}

        def look():
            return [(path.read_text(), machine.show(name, "LoadState", "ActiveState", "InvocationID", "NeedDaemonReload")) for name, path in files.items()]

        def edit():
            for path in files.values():
                path.write_text(service(description="by hand"))

        def remove():
            for path in files.values():
                path.unlink()

        def edit_without_fleetd():
            wait_for(lambda: all(state["hash"] == sha1(files[state["name"]].read_text()) for state in self.cluster.states()), what="the repair is reported")
            machine.end_daemon()
            edit()
            machine.begin_daemon()

        before, pid = look(), machine.main_pid("stays.service")
        for damage in (edit, remove, edit_without_fleetd):
            damage()
            wait_for(lambda: look() == before, what=f"all is as before {damage.__name__}")
        self.cluster.fleetctl("start", "stays.service").ok()
        self.assertEqual(machine.main_pid("stays.service"), pid)

    def test_the_file_of_a_unit_that_is_starting_is_put_back(self):
        machine = self.machines[0]
        texts = {"job.service": service(service_lines=["Type=oneshot"]), "slow.service": service(service_lines=["ExecStartPre=/bin/sleep infinity"])}
        for name, text in texts.items():
            self.cluster.put_unit(name, text)
        self.cluster.fleetctl("start", "--no-block", *texts).ok()
        wait_for(lambda: [state["systemdActiveState"] for state in self.cluster.states()] == ["activating"] * 2, what="both are starting")
        files = [machine.root / "run/fleet/units" / name for name in texts]

        def look():
            return [(path.exists() and path.read_text(), machine.show(path.name, "ActiveState", "InvocationID")) for path in files]

        def edit():
            for path in files:
                path.write_text(service(description="by hand"))

        def remove():
            for path in files:
                path.unlink()

        def edit_without_fleetd():
            machine.end_daemon()
            edit()
            machine.begin_daemon()

        before = look()
        for n, change in enumerate((remove, edit, edit_without_fleetd, remove, edit)):
            change()
            wait_for(lambda: [text for text, _ in look()] == [text for text, _ in before], what=f"the files are back after {change.__name__}")
            self.cluster.start({f"later{n}.service": service()}).ok()
            self.assertEqual(look(), before, change.__name__)

    def test_removing_all_files_disturbs_no_socket_job_or_exclusive_unit(self):
        machine = self.machines[0]
        units = {"a.service": service(), "once.service": service(fleet_lines=["Exclusive=true"]),
                 "z.socket": "[Socket]\nListenStream=/run/z.socket\n", "z.service": service()}
        self.cluster.start(units).ok()
        self.cluster.put_unit("job.service", service(service_lines=["Type=oneshot"], fleet_lines=["Exclusive=true"]))
        self.cluster.fleetctl("start", "--no-block", "job.service").ok()
        wait_for(lambda: machine.main_pid("job.service"), what="the job runs")
        names = sorted([*units, "job.service"])

        def look():
            return [machine.show(name, "LoadState", "SubState", "InvocationID", "NeedDaemonReload") for name in (*names, "fleet-guard.service")]

        before = look()
        machine.exec("sh", "-c", "cd /run/fleet/units && for name; do rm $name; sleep 0.03; done", "sh", *names).ok()
        wait_for(lambda: machine.unit_files() == names and look() == before, 5, "all is as before")
        self.assertNotIn("not functional", machine.journal("z.socket"))

    def test_an_exclusive_unit_survives_a_reload_without_its_file(self):
        machine = self.machines[0]
        machine.configure(ttl_s=20)  # the guard must outlast the pause of fleetd
        self.addCleanup(machine.configure)
        self.cluster.start({"once.service": service(fleet_lines=["Exclusive=true"])}).ok()
        pid, daemon = machine.main_pid("once.service"), str(machine.daemon_pid())
        machine.exec("kill", "-STOP", daemon).ok()
        try:
            machine.exec("sh", "-c", "rm /run/fleet/units/once.service && systemctl daemon-reload").ok()
            wait_for(lambda: machine.show("fleet-guard.service", "ActiveState") == "inactive", what="systemd takes the guard for unneeded")
        finally:
            machine.exec("kill", "-CONT", daemon).ok()
        wait_for(lambda: machine.show("once.service", "LoadState", "BindsTo") == ["loaded", "fleet-guard.service"], what="it is bound again")
        machine.exec("systemctl", "stop", "fleet-barrier-*").ok()
        self.assertTrue(machine.is_active("fleet-guard.service"))
        self.assertEqual((machine.main_pid("once.service"), machine.is_active("once.service")), (pid, True))

    def test_a_boot_starts_everything_once_though_the_files_are_still_there(self):
        machine = self.machines[0]
        dropin = "/etc/systemd/system/fleet.service.d/units.conf"
        machine.exec("sh", "-c", f"mkdir -p /var/fleet-units ${{0%/*}} && printf '[Service]\\nReadWritePaths=/var/fleet-units\\n' >$0 && systemctl daemon-reload", dropin).ok()
        try:
            machine.configure("units_directory=/var/fleet-units")
            self.cluster.start({"runs.service": service(), "counts.service": service("/bin/sh -c 'echo x >>/var/tmp/counts; exec sleep infinity'")}).ok()
            wait_for(lambda: (machine.root / "var/tmp/counts").read_text(), what="the first start is counted")
            machine.power_off()
            machine.power_on()
            self.cluster.wait_active("runs.service", "counts.service", timeout_s=20)
            wait_for(lambda: machine.is_active("runs.service") and machine.is_active("counts.service"), 20, "they run after the boot")
            wait_for(lambda: (machine.root / "var/tmp/counts").read_text() != "x\n", what="the second start is counted")
            self.assertEqual((machine.root / "var/tmp/counts").read_text(), "x\nx\n", "once per boot")
        finally:
            machine.exec("rm", dropin)
            machine.configure()

    def test_units_of_any_type(self):
        machine = self.machines[0]
        units = {
            "t.target": "[Unit]\nDescription=A target\n",
            "s.slice": "[Slice]\nCPUWeight=50\n",
            "p.path": "[Path]\nPathExists=/var/tmp/nothing\nUnit=t.target\n",
            "c.timer": "[Timer]\nOnActiveSec=1h\nUnit=t.target\n",
        }
        for name, text in units.items():
            options = [{"section": text[1 : text.index("]")], "name": name_, "value": value} for name_, value in (line.split("=") for line in text.splitlines()[1:])]
            self.assertEqual(self.cluster.api("PUT", f"/fleet/v1/units/{name}", {"desiredState": "launched", "options": options}).status, 201)
        self.cluster.wait_active(*units)
        entered = {name: machine.show(name, "ActiveEnterTimestampMonotonic") for name in units}
        let_pass(1)
        self.assertEqual({name: machine.show(name, "ActiveEnterTimestampMonotonic") for name in units}, entered)
        for name in units:
            self.assertEqual(self.cluster.api("DELETE", f"/fleet/v1/units/{name}").status, 204)
        wait_for(lambda: machine.unit_files() == [])
        for name in units:
            self.assertEqual(machine.show(name, "ActiveState"), "inactive")

    def test_a_stop_by_hand_is_not_undone(self):
        machine = self.machines[0]
        self.cluster.start({"hand.service": service()}).ok()
        machine.exec("systemctl", "stop", "hand.service").ok()
        wait_for(lambda: [s["systemdActiveState"] for s in self.cluster.states()] == ["inactive"])
        machine.exec("systemctl", "restart", "fleet.service").ok()
        wait_for(lambda: self.cluster.machine_ids() == {machine.id})
        let_pass(1)
        self.assertFalse(machine.is_active("hand.service"))
        self.cluster.fleetctl("start", "hand.service").ok()
        self.assertTrue(machine.is_active("hand.service"))

    def test_many_are_destroyed_at_once(self):
        names = [f"n{i}.service" for i in range(30)]
        self.cluster.start({name: service() for name in names}).ok()
        self.cluster.fleetctl("destroy", *names).ok()
        wait_for(lambda: self.machines[0].unit_files() == [], 5)

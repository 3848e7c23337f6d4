# SPDX-License-Identifier: Apache-2.0
"""The machines' own units: fleet never replaces, stops or removes what the machine runs by itself."""

from harness import ClusterTest, service, wait_for
from tiers import trixie

GENERATOR = """#!/bin/sh
printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >"$1/photos.service"
"""
OWN = {
    "photos.service": "systemctl start photos",
    "tunnel@berlin.service": "systemctl start tunnel@berlin",
    "render.service": "systemd-run --unit=render /bin/sleep infinity",
    "srv-pics.mount": "mkdir -p /srv/pics && mount -t tmpfs none /srv/pics",
    "jobs.slice": "systemd-run --unit=job --slice=jobs.slice /bin/sleep infinity",
}


class Own(ClusterTest):
    n_machines = 1

    def setUp(self):
        super().setUp()
        self.machine = self.machines[0]

    def write(self, path, text, mode=0o644):
        path = self.machine.root / path
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def test_what_the_machine_runs_is_left_alone_wherever_it_comes_from(self):
        self.write("etc/systemd/system-generators/photos", GENERATOR, 0o755)
        self.write("etc/systemd/system/tunnel@.service", service())
        self.machine.exec("systemctl", "daemon-reload").ok()
        texts = {"srv-pics.mount": "[Mount]\nWhat=none\nWhere=/srv/pics\nType=tmpfs\n", "jobs.slice": "[Slice]\nTasksMax=9\n"}

        for name, command in OWN.items():
            with self.subTest(name):
                self.machine.exec("sh", "-c", command).ok()
                own = self.machine.show(name, "ActiveState", "ActiveEnterTimestamp", "FragmentPath")
                self.assertEqual(own[0], "active")
                done = self.cluster.start({name: texts.get(name, service("/bin/sleep 1111"))})
                self.assertEqual(done.rc, 1)
                self.assertIn("this machine runs a unit of its own of this name", done.err + done.out)
                self.machine.fleetctl("stop", name)
                self.machine.fleetctl("destroy", name).ok()
                self.assertEqual(self.machine.show(name, "ActiveState", "ActiveEnterTimestamp", "FragmentPath"), own)
        self.assertTrue(self.machine.is_active("job.service"))

    @trixie
    def test_so_is_an_idle_service_that_another_unit_of_the_machine_starts(self):
        starters = {
            "nightly": ("nightly.timer", "[Timer]\nOnActiveSec=1h\n"),
            "echo": ("echo.socket", "[Socket]\nListenStream=8555\n"),
            "alert": ("watched.service", "[Unit]\nOnFailure=alert.service\n" + service()),
        }
        for stem, (starter, text) in starters.items():
            with self.subTest(starter):
                name = f"{stem}.service"
                self.write(f"usr/lib/systemd/system/{name}", service("/bin/sleep 777"))
                self.write(f"usr/lib/systemd/system/{starter}", text)
                self.machine.exec("sh", "-c", f"systemctl daemon-reload && systemctl start {starter}").ok()
                done = self.cluster.start({name: service("/bin/sleep 1111")})
                self.assertEqual(done.rc, 1)
                self.assertIn(f"a unit of its own of this name ({starter} starts it)", done.err + done.out)
                self.assertIn("777", self.machine.show(name, "ExecStart"))

                self.machine.exec("systemctl", "stop", starter).ok()
                self.machine.fleetctl("start", name).ok()
                self.assertIn("1111", self.machine.show(name, "ExecStart"))

    def test_so_is_one_that_its_timer_starts_through_another(self):
        self.write("usr/lib/systemd/system/dump.service", service("/bin/sleep 777"))
        self.write("usr/lib/systemd/system/backup.service", "[Unit]\nRequires=dump.service\n" + service())
        self.write("usr/lib/systemd/system/backup.timer", "[Timer]\nOnActiveSec=1h\n")
        self.machine.exec("sh", "-c", "systemctl daemon-reload && systemctl start backup.timer").ok()
        done = self.cluster.start({"dump.service": service("/bin/sleep 1111")})
        self.assertIn("a unit of its own of this name (backup.timer starts it)", done.err + done.out)

        self.machine.exec("systemctl", "stop", "backup.timer").ok()
        self.machine.fleetctl("start", "dump.service").ok()
        self.machine.exec("systemctl", "start", "backup.timer").ok()
        self.machine.fleetctl("destroy", "dump.service").ok()
        self.assertIn("777", self.machine.show("dump.service", "ExecStart"))

    def test_so_is_an_enabled_service_whose_target_is_not_loaded(self):
        for file, name in (("resume.service", "resume.service"), ("hook@.service", "hook@a.service")):
            with self.subTest(name):
                self.write(f"usr/lib/systemd/system/{file}", service("/bin/sleep 777") + "[Install]\nWantedBy=sleep.target\n")
                self.machine.exec("systemctl", "enable", name).ok()
                done = self.cluster.start({name: service("/bin/sleep 1111")})
                self.assertIn("this machine runs a unit of its own of this name", done.err + done.out)
                self.machine.exec("systemctl", "disable", name).ok()
                self.machine.fleetctl("start", name).ok()
                self.assertIn("1111", self.machine.show(name, "ExecStart"))

    def test_a_socket_that_is_down_protects_no_service(self):
        self.write("usr/lib/systemd/system/db.service", "[Unit]\nRequires=db.socket\n" + service("/bin/sleep 777"))
        self.write("usr/lib/systemd/system/db.socket", "[Socket]\nListenStream=8556\n")
        self.machine.exec("systemctl", "daemon-reload").ok()
        self.cluster.start({"web.service": "[Unit]\nAfter=db.service\n" + service()}).ok()
        self.cluster.start({"db.service": service("/bin/sleep 1111")}).ok()
        self.assertIn("1111", self.machine.show("db.service", "ExecStart"))

    def test_an_unused_file_of_the_machine_gives_way_to_a_service_with_fleets_timer(self):
        self.write("usr/lib/systemd/system/report.service", service("/bin/sleep 777"))
        self.machine.exec("systemctl", "daemon-reload").ok()
        self.cluster.start({"report.timer": "[Timer]\nOnActiveSec=1h\n"})
        self.cluster.start({"report.service": service("/bin/sleep 1111")}).ok()
        self.assertIn("1111", self.machine.show("report.service", "ExecStart"))

    def test_a_slice_of_fleets_own_units_gets_its_file_later(self):
        self.cluster.start({"web.service": service(service_lines=["Slice=app-web.slice"])}).ok()
        pid = self.machine.main_pid("web.service")
        self.cluster.start({"app.slice": "[Slice]\nTasksMax=99\n"}).ok()
        self.assertEqual(self.machine.show("app.slice", "TasksMax"), "99")
        self.assertEqual(self.machine.main_pid("web.service"), pid)

    def test_an_instance_for_a_connection_is_fleets_own_too(self):
        self.cluster.put_unit("talk@.service", "[Unit]\nWants=helper.service\n" + service(service_lines=["Slice=talks.slice"]))
        self.cluster.fleetctl("submit", "talk@.service").ok()
        self.cluster.start({"talk.socket": "[Socket]\nListenStream=127.0.0.1:7777\nAccept=yes\n"}).ok()
        self.machine.exec("bash", "-c", ": </dev/tcp/127.0.0.1/7777").ok()
        self.addCleanup(self.machine.exec, "systemctl", "stop", "talk@*.service")
        wait_for(lambda: self.machine.is_active("talks.slice"), what="the instance runs")
        self.cluster.start({"talks.slice": "[Slice]\nTasksMax=99\n", "helper.service": service()}).ok()
        self.assertEqual(self.machine.show("talks.slice", "TasksMax"), "99")

    def test_a_restarted_daemon_knows_its_own_units(self):
        self.cluster.start({"web.service": service(install=True)}).ok()
        pid = self.machine.main_pid("web.service")
        self.machine.end_daemon()
        self.machine.exec("rm", "-r", "/run/fleet/units").ok()
        self.machine.begin_daemon()
        self.cluster.wait_active("web.service")
        self.assertEqual(self.machine.main_pid("web.service"), pid)
        self.machine.fleetctl("destroy", "web.service").ok()
        self.assertFalse(self.machine.is_active("web.service"))


class Elsewhere(ClusterTest):
    n_machines = 2

    def test_a_refused_unit_goes_to_another_machine(self):
        first, second = sorted(self.machines, key=lambda machine: machine.id)
        first.exec("systemd-run", "--unit=render", "/bin/sleep", "infinity").ok()
        own = first.main_pid("render.service")
        self.cluster.start({"render.service": service("/bin/sleep 1111")}).ok()
        self.assertEqual(self.cluster.placed_on("render.service"), second)
        self.assertEqual(first.main_pid("render.service"), own)

        # It stays there when the first machine has the name free, and moves if it must.
        first.exec("systemctl", "stop", "render.service").ok()
        self.cluster.fleetctl("restart", "render.service").ok()
        self.assertEqual(self.cluster.placed_on("render.service"), second)

    def test_a_unit_that_all_refuse_says_why_and_starts_when_asked_again(self):
        for machine in self.machines:
            machine.exec("systemd-run", "--unit=render", "/bin/sleep", "infinity").ok()
        done = self.cluster.start({"render.service": service("/bin/sleep 1111")})
        self.assertEqual(done.rc, 1)
        names = ", ".join(machine.name for machine in sorted(self.machines, key=lambda m: m.id))
        self.assertIn(f"{names}: this machine runs a unit of its own of this name", done.err + done.out)
        for machine in self.machines:
            machine.exec("systemctl", "stop", "render.service").ok()
        self.cluster.fleetctl("start", "render.service").ok()
        self.cluster.placed_on("render.service")

# SPDX-License-Identifier: Apache-2.0
"""The command lines that the guides show in blocks of the kind "text". test_examples.py runs the other kinds, and test_recovery.py those of recovery.md."""

import re
import shlex
import shutil
import subprocess
import unittest

import examples
from entry import ACME, Entry
from harness import DOCTOR_PAUSE_S, TOP, Cluster, ClusterTest, Machine, keep_journals_if_failed, service, wait_for
from joined import JoinedCluster

WEB = """[Service]
DynamicUser=yes
LoadCredential=site.py:/run/fleet/files/%n/entry_site.py
Environment=TAG={{TAG}}
ExecStart=/usr/bin/python3 %d/site.py web ${TAG} 808%i
[X-Fleet]
File=entry_site.py
Instances=3
Port=http:808%i
HealthCheck=http /healthz
Domain=shop.example.com
"""


def command_lines():
    """Return (page, line) for each line after a prompt."""
    return [(example.path, line) for example in examples.find("text") for line in re.findall(r"(?m)^\w*[#$] (.*)", example.text)]


class Flags(unittest.TestCase):
    def test_fleetctl_knows_every_command_and_flag(self):
        lines = {line for _, line in command_lines() if line.startswith("fleetctl ")}
        self.assertGreater(len(lines), 50)
        for line in sorted(lines):
            with self.subTest(line):
                words = shlex.split(re.split(r" (?:-- |[>|$])", line)[0])[1:]
                done = subprocess.run([f"{ClusterTest.install_root}/usr/bin/fleetctl", *words, "--help"], capture_output=True, text=True, check=False)
                self.assertEqual((done.returncode, done.stderr), (0, ""))


def command_of(page, beginning):
    """Return the first command that begins so, of the guide or else of its reference."""
    return next(line for path, line in command_lines() if path.endswith(f"/{page}.md") and line.startswith(beginning))


def block_of(page, part):
    """Return the page's first block that has this text."""
    return next(example.text for example in examples.find("text") if example.path == f"docs/guides/{page}.md" and part in example.text)


class GuideTest(unittest.TestCase):
    def use(self, cluster):
        self.cluster, self.machines = cluster, cluster.machines
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)

    def type(self, line, on=0):
        return self.machines[on].exec("sh", "-c", f"mkdir -p /root/units && cd /root/units && {line}", timeout_s=180)

    def follow(self, page, beginning, before="", on=0):
        """Run a command of the page, and return its output."""
        line = command_of(page, beginning).replace("--var EMAIL=", f"--var ACME={ACME} --var EMAIL=")
        return self.type(f"{before} {line}", on).ok()

    def follow_with(self, page, beginning, output, on):
        """The same for a command whose address and token another command has printed as `output`."""
        head = command_of(page, beginning).removesuffix("10.0.0.1 fleet1-...")
        return self.type(re.search(re.escape(head) + r"\S+ fleet1-\S+", output)[0], on).ok()


class Pages(GuideTest):
    def setUp(self):
        self.use(JoinedCluster(ClusterTest.install_root, 2, ttl_s=10))

    def pids(self, unit):
        return [machine.main_pid(unit) for machine in self.machines if machine.is_active(unit)]

    def test_health_checks(self):
        self.follow("health-checks", "mkdir")
        self.type(re.search(r"(?s)cat >.*?\nEND\n", block_of("health-checks", "cat >"))[0]).ok()
        self.assertIn("1 of 1 units are as shop says.", self.follow("health-checks", "fleetctl apply"))
        self.follow("health-checks", "sed")
        failed = self.type(command_of("health-checks", "fleetctl apply"))
        self.assertEqual(failed.rc, 1, failed)
        self.assertIn("/missing: 404 File not found", failed.out + failed.err)
        self.assertEqual(len(self.pids("shop.service")), 1)

    def test_secrets(self):
        for machine in self.machines:
            machine.exec("sh", "-c", "cat >/usr/bin/app; chmod +x /usr/bin/app", stdin='#!/bin/sh\ncp "${1#*=}" /run/seen\nexec sleep infinity\n').ok()
        unit = re.search(r"(?s)\[Service\].*?(?=\$ )", block_of("secrets", "cat shop"))[0]
        self.type(f"mkdir shop && printf %s {shlex.quote(unit)} >shop/app.service").ok()
        self.assertIn("Secret db-password created", self.follow("secrets", "fleetctl secret set", "printf one |"))
        self.follow("secrets", "fleetctl apply")
        self.assertIn("app.service  changed, restarted", self.follow("secrets", "printf", "PASSWORD=two;"))
        self.assertEqual([machine.exec("cat", "/run/seen").out for machine in self.machines if machine.is_active("app.service")], ["two"])

    def test_access(self):
        self.cluster.lab.call("add", "desk", "10.77.1.50").ok()
        self.cluster.lab.call("install", ClusterTest.install_root, "desk").ok()
        self.machines = [*self.machines, Machine(self.cluster.lab, "desk")]
        self.machines[2].exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        self.cluster.start({"web.service": service()}).ok()
        self.assertIn("as anna, with the role admin", self.follow_with("access", "fleetctl login", self.follow("access", "fleetctl invite"), on=2))
        self.assertIn("web.service", self.follow("access", "fleetctl list-units", on=2))

    def test_journals_and_history(self):
        talker = service("/bin/sh -c 'echo hello from %i; exec sleep infinity'", fleet_lines=[f"MachineID={self.machines[0].id}"])
        self.cluster.start({"web@1.service": talker, "web@2.service": talker, "db.service": service(fleet_lines=["Global=true"])}).ok()
        merged = self.type("timeout 5 " + command_of("journals", "fleetctl journal -f")).out
        self.assertRegex(merged, r"(?s)(?=.*web@1.service \| [^\n]*hello from 1)(?=.*web@2.service \| [^\n]*hello from 2)")
        self.assertIn("web@2.service", self.follow("journals", "fleetctl status"))
        self.assertIn("db.service", self.follow("journals", "fleetctl list-units --local"))
        self.assertIn("db.service", self.follow("journals", "fleetctl status --local"))
        self.follow("history", "fleetctl events")

    def test_from_fleet_1(self):
        self.cluster.start({"a.service": service(), "b.service": service()}).ok()
        self.cluster.fleetctl("stop", "b.service").ok()
        self.type("rm *.service").ok()
        self.follow("from-fleet-1", "for unit")
        self.follow("from-fleet-1", "fleetctl list-unit-files")
        self.cluster.fleetctl("destroy", "a.service", "b.service").ok()
        self.follow("from-fleet-1", "fleetctl submit")
        self.follow("from-fleet-1", "fleetctl start")
        self.assertEqual([len(self.pids(unit)) for unit in ("a.service", "b.service")], [1, 0])


class Replicated(GuideTest):
    def test_a_store_is_set_up_and_a_member_is_replaced(self):
        self.use(Cluster(ClusterTest.install_root, 4, n_etcd=0, configured=False))
        printed = self.follow("replicated", "fleetd init")
        for number in 1, 2:
            self.assertIn("and of its store", self.follow_with("replicated", "fleetd join", printed, on=number))
        self.assertCountEqual(re.findall("leader|follower", self.follow("replicated", "fleetctl list-machines")), ["leader", "follower", "follower"])
        self.machines[2].power_off()
        self.assertIn("Machine m3 is removed", self.follow("replicated", "fleetctl remove"))
        self.assertIn("and of its store", self.follow_with("replicated", "fleetd join", self.follow("replicated", "fleetctl create-token"), on=3))


class MovedStore(GuideTest):
    def test_the_built_in_store_moves_to_another_machine(self):
        self.use(JoinedCluster(ClusterTest.install_root, 3, ttl_s=10))
        m1, m2, m3 = self.machines
        self.cluster.start({"all.service": service(fleet_lines=["Global=true"]), "one.service": service(fleet_lines=["Exclusive=true"])}).ok()
        processes = [machine.main_pid("all.service") for machine in self.machines]
        for number, line in re.findall(r"(?m)^m(\d)# (.*)", block_of("moving", "fleetd restore")):
            self.type('scp() { cp "$1" /lab; }; ' + line.replace("10.0.0.2", m2.address).replace("/root/store.backup", "/lab/*.backup"), int(number) - 1).ok()
        wait_for(lambda: m1.fleetctl("doctor").ok(), 60, pause_s=DOCTOR_PAUSE_S)
        wait_for(lambda: sum(machine.is_active("one.service") for machine in self.machines) == 1, 60)
        self.assertEqual([machine.main_pid("all.service") for machine in self.machines], processes)
        m2.fleetctl("remove", "m1", timeout_s=180).ok()
        m1.power_off()
        m3.fleetctl("restart", "--healthy-for=0", "one.service").ok()


class Tasks(GuideTest):
    def setUp(self):
        self.use(JoinedCluster(ClusterTest.install_root, 5, ttl_s=10))
        self.entry = Entry(self.cluster, public_authorities=True)
        self.addCleanup(self.entry.close)

    def serves(self, version):
        """Three requests reach the three instances."""
        wait_for(lambda: {self.entry.curl("https://shop.example.com/").out for _ in range(3)} == {f"web {version}"}, 30, f"all instances have {version}")

    def publish(self):
        folder = self.machines[0].root / "root/units/shop"
        folder.mkdir(parents=True)
        shutil.copy(TOP / "tests/functional/entry_site.py", folder)
        (folder / "fleet.set").write_text("shop\nTAG=1.0\nDeploy=TAG\n")
        (folder / "web@.service").write_text(WEB)
        self.entry.point("shop.example.com")
        self.follow("entry", "fleetctl apply --var EMAIL")
        self.follow("entry", "fleetctl apply shop")
        self.serves("1.0")

    def deploy_and_roll_back(self):
        login = re.search(r"fleetctl login .*", self.follow("deploy", "fleetctl invite"))[0]
        secret = self.machines[3].exec(*login.split()).ok().strip()
        self.assertIn("by cert:ci) is complete", self.follow("deploy", "fleetctl deploy", f"FLEETCTL_LOGIN={shlex.quote(secret)}", on=3))
        self.serves("1.4")
        self.assertIn("TAG=1.4", self.follow("updates", "fleetctl history"))
        self.follow("updates", "fleetctl rollback")
        self.serves("1.0")

    def look_around(self):
        for page, command in ("updates", "list-services"), ("names", "list-endpoints"), ("history", "why"):
            self.assertIn("web@", self.follow(page, "fleetctl " + command))

    def maintain(self):
        self.follow("maintenance", "fleetctl drain")
        self.assertNotIn(self.machines[4], dict(self.entry.processes_of("web")))
        self.follow("maintenance", "fleetctl undrain")
        self.follow("maintenance", "fleetctl rebalance")
        self.machines[2].power_off()
        wait_for(lambda: len(self.cluster.machine_ids()) == 4, 30, "its lease has ended")
        self.follow("maintenance", "fleetctl remove")
        wait_for(lambda: len(self.entry.processes_of("web")) == 3, 30, "three instances run")
        self.serves("1.0")

    def test_from_a_site_to_a_lost_machine_and_a_backup(self):
        self.publish()
        self.deploy_and_roll_back()
        self.look_around()
        self.maintain()
        self.follow("backups", "fleetd backup")
        self.follow("backups", "fleetctl backup")
        self.assertGreater((self.machines[0].root / "root/units/cluster.backup").stat().st_size, 0)

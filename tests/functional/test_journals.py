# SPDX-License-Identifier: Apache-2.0
"""Journals and status through the machines' own APIs; no machine runs sshd."""

import json
import re
import socket

from harness import TTL_S, let_pass, service, wait_for
from locked import LockedTest, url

TALKER = '/bin/sh -c "exec cat <>/run/%p-%i/say"'
TALKER_LINES = ["RuntimeDirectory=%p-%i", "ExecStartPre=/usr/bin/mkfifo /run/%p-%i/say"]


def readers(machine):
    """fleetd replies before its child has become journalctl, so await these."""
    return machine.exec("pgrep", "--parent", machine.daemon_pid(), "-x", "journalctl").out.split()


class Journals(LockedTest):
    ttl_s = TTL_S

    def start_talkers(self, name):
        """Start NAME@HOST on each machine; it logs what say() tells it."""
        self.name = name
        self.cluster.put_unit(f"{name}@.service", service(TALKER, service_lines=TALKER_LINES, fleet_lines=["MachineMetadata=hostname=%i"]))
        self.cluster.fleetctl("submit", f"{name}@").ok()
        self.cluster.fleetctl("start", f"{name}@m{{1,2}}").ok()

    def say(self, machine, text):
        machine.exec("sh", "-c", f"cat >/run/{self.name}-{machine.name}/say", stdin=text + "\n").ok()
        wait_for(lambda: text[-20:] in machine.journal(f"{self.name}@{machine.name}"))

    def ask(self, query):
        """Send a request to the first machine. Return the connection, and the status."""
        client = socket.socket(socket.AF_UNIX)
        self.addCleanup(client.close)
        client.settimeout(60)
        client.connect(str(self.machines[0].root / "run/fleet.sock"))
        client.sendall(f"GET /fleet/v1/journal?{query} HTTP/1.0\r\n\r\n".encode())
        return client, int(client.recv(12).split()[1])

    def test_only_an_admin_reads_the_environment_of_a_core_dump(self):
        def read(person, query):
            return self.curl_as(person, "/fleet/v1/journal?units=crash@m1.service&" + query).ok()

        self.start_talkers("crash")
        # The kernel's core_pattern is not the machine's own, so this stands in for systemd-coredump.
        entry = "MESSAGE_ID=fc2e22bc6ee647b6b90729ab34a250b1\nMESSAGE=dumped core\nCOREDUMP_UNIT=crash@m1.service\nCOREDUMP_SIGNAL_NAME=SIGSEGV\n"
        self.machines[0].exec("logger", "--journald", stdin=entry + "COREDUMP_ENVIRON=A=swordfish\nCOREDUMP_CMDLINE=a swordfish\nCOREDUMP=swordfish\n").ok()
        wait_for(lambda: "swordfish" in read("anna", "output=json"))
        for query in ("verbose", "json", "json-pretty", "json-sse", "json-seq", "cat&fields=COREDUMP_ENVIRON,COREDUMP,COREDUMP_SIGNAL_NAME"):
            text = "".join(json.loads(line).get("out", "") for line in read("otto", "output=" + query).splitlines())
            self.assertIn("SIGSEGV", text, query)
            self.assertNotIn("swordfish", text, query)

    def test_only_an_admin_reads_arguments(self):
        def read(person, *command):
            return self.fleetctl_as(person, *command, "worker", machine=self.machines[0]).ok()

        script = "while echo working; do sleep 1; done"
        self.cluster.start({"worker.service": f"[Service]\nEnvironment=WORD=swordfish\nExecStart=/bin/sh -c '{script}' ${{WORD}}\n[X-Fleet]\nMachineID={self.machines[0].id}\n"}).ok()
        wait_for(lambda: "working" in read("anna", "journal"))
        for command in ["status"], ["journal", "-o", "json"], ["journal", "-o", "verbose"]:
            self.assertIn("swordfish", read("anna", *command), command)
            self.assertRegex(text := read("otto", *command), r"\d /bin/sh\n|_COMM")
            self.assertNotIn("swordfish", text, command)

    def test_a_viewer_follows_all_instances(self):
        def said():
            return [line for line in (self.desk.root / "root/seen").read_text().splitlines() if "| word" in line]

        m1, m2 = self.machines
        self.start_talkers("web")
        for i, machine in enumerate((m1, m2, m1)):
            self.say(machine, f"word {i}")
        self.addCleanup(self.desk.exec, "systemctl", "stop", "reader")
        self.desk.exec("systemd-run", "--unit=reader", "-p", "StandardOutput=file:/root/seen", "fleetctl", *self.flags("vera"),
                       "--request-timeout=30", "journal", "-f", "--since=-10m", "-o", "cat", "web@*").ok()
        wait_for(lambda: len(said()) == 3 and m2.exec("pgrep", "-f", "after-cursor").ok())
        m2.exec("systemd-cat", "echo", "word of no unit").ok()
        self.say(m2, "word 3")
        wait_for(lambda: len(said()) > 3 and readers(m1))
        self.assertEqual(said(), [f"web@m{i % 2 + 1}.service | word {i}" for i in range(4)])

        self.set_rules("cert:vera none\n", m1)
        wait_for(lambda: not readers(m1) and "m1: Error reading" in (self.desk.root / "root/seen").read_text())
        refused = self.fleetctl_as("vera", "journal", "web@m1", machine=m2)
        self.assertEqual((refused.rc, refused.out), (1, ""))
        self.assertRegex(refused.err, "^Error reading from the machine: .*403")
        self.desk.exec("systemctl", "stop", "reader").ok()
        wait_for(lambda: not readers(m2))

    def test_output_and_exit_codes_are_those_of_the_programs(self):
        m1, m2 = self.machines
        self.start_talkers("db")
        self.say(m2, "●" * 9000)
        self.assertIn("●" * 9000, self.fleetctl_as("vera", "journal", "-o", "cat", "db@m2").ok())
        self.assertRegex(self.fleetctl_as("vera", "journal", "db@*").ok(), r"db@m2.service \| .* m2 \w+\[\d+\]: ●{9000}\n")
        m1.exec("systemctl", "stop", "db@m1").ok()
        done = self.fleetctl_as("vera", "status", "db@*")
        self.assertEqual((done.rc, done.err), (3, ""))
        self.assertRegex(done.out, r"(?s)Active: inactive.*Active: active.*CGroup:.* cat\n")
        done = self.fleetctl_as("vera", "journal", "--since=teatime", "db@m2")
        self.assertEqual((done.rc, done.out, done.err), (1, "", "Failed to parse timestamp: teatime\n"))

        # A user of the machine needs no access to the journal's files.
        self.set_rules("user:nobody view\n", m2)
        self.addCleanup((m2.root / "run/fleet.sock").chmod, 0o660)
        (m2.root / "run/fleet.sock").chmod(0o666)
        self.assertIn("Started", m2.exec("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "fleetctl", "journal", "db@m2").ok())

        key = m2.root / "etc/fleet/host.key"
        self.addCleanup(key.write_text, key.read_text())
        key.write_text("")
        done = self.fleetctl_as("vera", "journal", "db@m2")
        self.assertEqual(done.rc, 255)
        self.assertRegex(done.err, f"(?s)^Using SSH instead of the machine's API: .*{url(m2)}.*Unable to SSH")

    def test_following_outlasts_a_restart(self):
        """No line is lost or repeated, also if none was shown before."""
        def seen(name):
            return (self.desk.root / "root" / name).read_text()

        m1 = self.machines[0]
        self.start_talkers("r")
        self.say(m1, "word 0")
        for name, words in (("one", ["r@m1"]), ("none", ["-n", "0", "r@m1"]), ("all", ["r@*"])):
            self.addCleanup(self.desk.exec, "systemctl", "stop", name)
            self.desk.exec("systemd-run", f"--unit={name}", "-p", f"StandardOutput=file:/root/{name}", "fleetctl", *self.flags("vera"),
                           "journal", "-f", *words).ok()
        wait_for(lambda: len(m1.exec("pgrep", "-f", "journalctl.*--follow").out.split()) == 3)
        m1.end_daemon()
        self.say(m1, "word 1")
        m1.begin_daemon()
        self.say(m1, "\x1b[32mword\x1b[0m 2 is green, but shown plain")
        for name, numbers in (("one", "012"), ("none", "12"), ("all", "012")):
            wait_for(lambda: "shown plain" in seen(name))
            self.assertEqual(re.findall(r"word\S* (\d)", seen(name)), list(numbers))
        self.assertEqual(seen("one").splitlines()[-1], self.fleetctl_as("vera", "journal", "-n", "1", "r@m1").ok().rstrip("\n"))

    def test_the_journal_of_a_namespace(self):
        self.cluster.start({"apart.service": service("/bin/sh -c 'echo said apart; exec sleep infinity'", service_lines=["LogNamespace=app"])}).ok()
        machine = self.cluster.placed_on("apart.service")
        wait_for(lambda: "]: said apart" in machine.fleetctl("status", "apart").ok())
        wait_for(lambda: "Started" in machine.journal("apart.service"), what="systemd's line, which another journald takes")
        for done in (machine.fleetctl("journal", "apart"), self.fleetctl_as("vera", "journal", "apart")):
            self.assertRegex(done.ok(), "(?s)(?=.*Started)(?=.*]: said apart)")

    def test_only_units_of_that_machine_can_be_read(self):
        self.start_talkers("a")
        own = "a@m1.service"
        for units, status, message in (
            ("fleet.service", 404, "not scheduled"), (f"{own},a@m2.service", 404, "a@m2.service is not"), ("*.service", 400, "units"),
            ("", 400, "units"), ("1", 400, "units"), (",".join([own] * 65), 400, "more than 64"), (f"{own}&since={'1' * 1025}", 400, "longer"),
            (f"{own}&output=export", 400, "not text"), (f"{own}&machineID={self.machines[1].id}", 421, "another machine"),
        ):
            for route in ("journal", "status"):
                self.assert_refused(self.machines[0].api("GET", f"/fleet/v1/{route}?units={units}"), status, message)

    def test_a_viewer_reads_a_former_machine_only_for_the_time_of_fleet(self):
        def move_to(machine):
            lines = [f"MachineMetadata=hostname={machine.name}"]
            self.cluster.put_unit("moved.service", service('/bin/sh -c "seq -f on-%H-%%g 12; exec sleep infinity"', fleet_lines=lines))
            self.cluster.fleetctl("start", "--replace", "moved").ok()
            wait_for(lambda: f"on-{machine.name}-12" in machine.journal("moved.service"))

        def read(query):
            return self.curl_as("vera", "/fleet/v1/journal?units=moved.service&" + query).ok()

        m1, m2 = self.machines
        move_to(m1)
        move_to(m2)
        wait_for(lambda: any((event["event"], event.get("name"), event.get("machineID")) == ("removed", "moved.service", m1.id)
                             for event in m1.api("GET", "/fleet/v1/history").body.get("events", [])), what="the history has the end of its stay")
        let_pass(2.5)  # the margin of a stay
        m1.exec("systemd-run", "--wait", "--unit=moved", "echo", "private").ok()
        wait_for(lambda: "]: private" in m1.journal("moved.service"))

        for flag in "--previous", "--machine=m1":
            done = self.fleetctl_as("vera", "journal", "-n", "8", flag, "moved")
            self.assertRegex(done.ok(), r"(?s)on-m1-11\n.*on-m1-12\n")
            self.assertNotRegex(done.out + done.err, r"on-m1-1\n|on-m2|private|SSH")
        whole = read("previous=true&from=1&to=99999999999999")
        self.assertIn("on-m1-1", whole)
        self.assertNotIn("private", whole)
        for query, code in ("", 404), ("previous=true&to=1000", 404), ("previous=true&since=today", 400), ("previous=true&local=true", 400):
            self.assertEqual(json.loads(read(query))["error"]["code"], code, query)
        self.assertRegex(self.fleetctl_as("vera", "why", "moved").ok(), r"(?s)^moved.service: running on m2.*moved from m1 to m2.*Journal: .*on-m2-12")

    def test_a_viewer_reads_no_unit_of_the_machine_whose_name_fleet_uses(self):
        def history():
            return [event["event"] for event in m1.api("GET", "/fleet/v1/history?unit=own.service").body.get("events", [])]

        def assert_hidden(*queries):
            for query in queries:
                self.assertEqual(json.loads(self.curl_as("vera", f"/fleet/v1/{query}&units=own.service").ok())["error"]["code"], 404, query)

        m1 = self.machines[0]
        m1.exec("systemd-run", "--unit=own", "sh", "-c", "while echo private; do sleep 0.5; done").ok()
        self.addCleanup(m1.exec, "systemctl", "stop", "own")
        self.cluster.put_unit("own.service", service(fleet_lines=["MachineMetadata=hostname=m1", "Global=true"]))
        self.assertIn("a unit of its own", self.cluster.fleetctl("start", "own").err)
        wait_for(lambda: "state" in history(), what="the history has the refusal")
        assert_hidden("journal?", "journal?local=true", "journal?previous=true", "status?", "status?local=true")
        self.assertEqual(self.ask("units=own.service")[1], 200)

        self.cluster.fleetctl("unload", "own").ok()
        wait_for(lambda: "removed" in history(), what="the history has the end of its stay")
        assert_hidden("journal?previous=true")
        self.assertEqual(self.ask("units=own.service&previous=true")[1], 200)

    def test_readers_are_limited_and_leave_nothing(self):
        self.start_talkers("b")
        query, machine = "units=b@m1.service&follow=true", self.machines[0]
        clients = [self.ask(query) for _ in range(65)]
        self.assertEqual([status for _, status in clients], [200] * 64 + [503])
        wait_for(lambda: len(readers(machine)) == 64)
        for client, _ in clients:
            client.close()
        wait_for(lambda: not readers(machine))
        self.assertEqual(self.ask(query)[1], 200)
        machine.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: not machine.exec("pgrep", "-x", "journalctl").out)

    def test_journalctl_waits_for_a_slow_reader(self):
        self.start_talkers("c")
        text = "\n".join(f"{i:x>10000}" for i in range(200))  # twice what the server would buffer
        self.say(self.machines[0], text)
        client, _ = self.ask("units=c@m1.service&output=cat")
        wait_for(lambda: readers(self.machines[0]))
        let_pass(0.5)
        self.assertEqual(len(readers(self.machines[0])), 1)
        with client.makefile() as reply:
            pieces = [json.loads(line) for line in reply if line.startswith("{")]
        self.assertTrue(text in "".join(piece.get("out", "") for piece in pieces))
        self.assertEqual(pieces[-1], {"exit": 0})

    def test_a_new_host_name_is_noticed(self):
        machine = self.machines[1]
        for name in ("renamed", machine.name):
            machine.exec("hostname", name).ok()
            wait_for(lambda: self.cluster.fleetctl("list-machines", "--no-legend", "--fields=hostname,api", name).ok().split() == [name, url(machine)])

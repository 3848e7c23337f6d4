# SPDX-License-Identifier: Apache-2.0
"""exec and run, from a workstation with a login. No machine runs sshd."""

import hashlib
import os
import random
import re

import tiers
from exec_clients import await_no_traces, client, on_terminal, sleepers
from harness import BUSY, TTL_S, Machine, service, wait_for
from joined import JoinedTest
from ledger import BIN
from transfers import await_idle, install_tools, set_repository

DATABASE = f"""[Service]
Type=notify
User=postgres
RuntimeDirectory=db
Environment=PGHOST=/run/db PGDATA=/run/db/data PATH={BIN}:/usr/bin PAGER=
ExecStartPre={BIN}/initdb --no-sync --locale=C --wal-segsize=1
ExecStart={BIN}/postgres -h '' -k /run/db -c shared_buffers=1MB
KillSignal=SIGINT
TimeoutSec=300
"""

# One process ignores the polite signals, and one leaves its session.
STUBBORN = "setsid sleep 4711 & trap '' TERM HUP; sleep 4711"


class Exec(JoinedTest):
    n_machines = 2
    ttl_s = 2 * TTL_S

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        try:
            cls.m1, cls.m2 = cls.cluster.machines
            cls.cluster.lab.call("add", "desk", "10.77.9.9").ok()
            cls.cluster.lab.call("install", cls.install_root, "desk").ok()
            cls.desk = Machine(cls.cluster.lab, "desk")
            cls.log_in("anna", "--role=admin")
        except BaseException:
            cls.cluster.down()
            raise

    @classmethod
    def log_in(cls, name, *flags):
        """The first login is the default; choose another with --cluster=NAME."""
        invitation = re.search(r"fleetctl login (\S+) (fleet1-\S+)", cls.m1.fleetctl("invite", name, *flags).ok()).groups()
        cls.desk.exec("fleetctl", f"--cluster={name}", "login", *invitation).ok()

    def fleetctl(self, *words, stdin=""):
        return self.desk.exec("fleetctl", f"--request-timeout={10 * BUSY}", *words, stdin=stdin)

    def put(self, name, text, verb="start"):
        self.m1.put_unit(name, f"{text}[X-Fleet]\nMachineID={self.m2.id}\n")
        return self.m1.fleetctl(verb, name, timeout_s=300)

    @tiers.trixie
    @tiers.sanitized
    def test_a_command_is_the_service(self):
        self.m2.exec("groupadd", "--force", "--gid=4711", "extra").ok()
        self.m1.exec("fleetctl", "secret", "set", "pw", stdin="sword\nfish").ok()
        self.addCleanup(wait_for, lambda: self.m1.fleetctl("secret", "remove", "pw").rc == 0, 60)
        self.addCleanup(self.m1.fleetctl, "destroy", "web@1")
        lines = ["DynamicUser=yes", "SupplementaryGroups=extra", "WorkingDirectory=/usr", "UMask=0077", "SetCredential=key:k", "RuntimeDirectory=web",
                 "Environment=\"ODD=it's\\n$a %n %i\"", "AmbientCapabilities=CAP_NET_RAW", "ExecStartPre=/bin/touch /run/web/mark"]
        self.put("web@1.service", service(service_lines=lines, fleet_lines=["Secret=pw,type=env,target=PW", "Names=true"])).ok()
        uid = (self.m2.root / f"proc/{self.m2.main_pid('web@1.service')}").stat().st_uid
        script = """id -u; id -G; pwd; umask; cat "$CREDENTIALS_DIRECTORY/key" /run/credentials/web@1.service/key; echo " $ODD $PW"
                    grep CapEff /proc/self/status; grep -c 127.0.0.153 /etc/resolv.conf; ls "$RUNTIME_DIRECTORY"
                    touch /etc/written || cat >/dev/stdout; exit 7"""
        for verb, files in ("exec", "mark\n"), ("run", ""):
            done = self.fleetctl(verb, "web", "--", "sh", "-c", script, stdin="input")
            shown = f"{uid}\n{uid} 4711\n/usr\n0077\nkk it's\n$a web@1.service 1 sword\nfish\nCapEff:\t0000000000002000\n1\n{files}input"
            self.assertEqual((done.rc, done.out), (7, shown), str(done))
            self.assertRegex(done.err, "^touch: .*Read-only file system\n$")
        self.assertTrue((self.m2.root / "run/web/mark").exists())

        words = ["", "a b", "%n", "$HOME", "${HOME}", ";", "\\x41\\", "\"'", "ü\n#"]
        self.assertEqual(self.fleetctl("exec", "web", "--", "./bin/printf", "%s|", *words).ok(), "|".join(words) + "|")
        self.assertEqual(self.fleetctl("exec", "web@1", stdin="echo shell").ok(), "shell\n")
        self.assertEqual(self.m2.exec("fleetctl", "exec", "web", "--", "cat", stdin="no login").ok(), "no login")
        self.assertEqual([self.fleetctl("exec", "web", "--", *words).rc for words in (["nothing"], ["sh", "-c", "kill -9 $$"])], [127, 137])
        self.assertIn("No service or container we is running", self.fleetctl("exec", "we").err)
        self.assertIn("To start the unit", self.fleetctl("run", "web").err)
        self.assertRegex(self.m2.journal(), r"Request of cert:anna at 10.77.9.9\S*: run web@1.service -- sh -c id -u")
        await_no_traces(self.m2)

    def test_a_limited_role_never_becomes_root(self):
        def as_eve(*words):
            return self.fleetctl("--cluster=eve", *words)

        units = {"app.service": ["DynamicUser=yes"], "plain.service": [], "hook.service": ["User=daemon", "ExecStartPre=+/bin/true"],
                 "local.service": ["User=daemon"]}
        folder = self.m2.root / "run/systemd/system/local.service.d"
        folder.mkdir()
        (folder / "own.conf").write_text("[Service]\nSupplementaryGroups=disk\n")
        (self.m1.root / "root/staging").mkdir()
        for name, lines in units.items():
            (self.m1.root / "root/staging" / name).write_text(service(service_lines=lines, fleet_lines=[f"MachineID={self.m2.id}"]))
        self.m1.fleetctl("apply", "--healthy-for=0", "--set=staging", "/root/staging").ok()
        self.log_in("eve", "--role=view", "--set=staging", "--exec")
        wait_for(lambda: as_eve("exec", "app", "--", "true").rc == 0)

        for verb in "exec", "run":
            self.assertEqual(as_eve(verb, "app", "--", "sh", "-c", "id -un; grep NoNewPrivs /proc/self/status").ok(), "app\nNoNewPrivs:\t1\n")
        for name, why in ("plain", "no User= other than root"), ("hook", "ExecStartPre=+/bin/true"), ("local", "the group disk"):
            for verb in "exec", "run":
                done = as_eve(verb, name, "--", "touch", "/run/owned")
                self.assertEqual((done.rc, done.err.endswith(why + "\n")), (1, True), str(done))
        self.assertFalse((self.m2.root / "run/owned").exists())
        self.assertRegex(self.m2.journal(), "Refused cert:eve .*plain.service counts as root on its machine")

        with client(self.desk, "--cluster=eve", "exec", "app", "--", "sleep", "4711") as process:
            wait_for(lambda: sleepers(self.m2))
            self.m1.fleetctl("set-role", "eve", "view", "--set=staging").ok()
            self.assertEqual(process.wait(60), 255)
        self.assertIn("may not use exec and run", as_eve("exec", "app", "--", "true").err)
        await_no_traces(self.m2)

    def test_psql_on_a_terminal(self):
        self.put("db.service", DATABASE).ok()
        with on_terminal(self.desk, "exec", "db", "--", "psql") as (process, terminal):
            terminal.expect("postgres=#")
            terminal.type("select 6 * 7 as answer;\r")
            terminal.expect("42")
            terminal.type("\\! stty size; echo $TERM\r")
            terminal.expect("31 101\r\nvt100")
            terminal.resize(40, 120)
            terminal.type("select pg_sleep(4711);\r")
            wait_for(lambda: self.m2.exec("pgrep", "-f", "postgres: .*SELEC[T]").ok())
            terminal.type("\x03")
            terminal.expect("canceling statement due to user request")
            terminal.type("\\! stty size\r")
            terminal.expect("40 120")
            self.assertFalse(terminal.echoes())
            terminal.expect("postgres=#")
            terminal.type("\x04")
            self.assertEqual((process.wait(60), terminal.echoes()), (0, True))

    def test_pipes_are_clean_and_bounded(self):
        self.put("web.service", service()).ok()
        data = random.Random(1).randbytes(20_000_000)
        for machine in self.desk, self.m2:
            with client(machine, "exec", "web", "--", "sh", "-c", "cat; echo end >&2") as process:
                out, err = process.communicate(data, 120)
            self.assertEqual((process.returncode, hashlib.sha256(out).hexdigest(), err), (0, hashlib.sha256(data).hexdigest(), b"end\n"))

        def n_written():
            pid = self.m2.exec("pgrep", "-x", "yes").ok().strip()
            return int(re.search(r"wchar: (\d+)", (self.m2.root / f"proc/{pid}/io").read_text())[1])

        before_kb = self.m2.daemon_memory_kb()
        with client(self.desk, "exec", "web", "--", "yes") as process:
            self.assertLess(wait_for(lambda: (n := n_written()) > 1_000_000 and n == n_written() and n, 30), 50_000_000)
            if not self.m2.daemon_is_sanitized():
                self.assertLess(self.m2.daemon_memory_kb() - before_kb, 2000)
            self.assertEqual(process.stdout.read(4), b"y\ny\n")
            process.stdout.close()
            self.assertEqual((process.wait(60), process.stderr.read()), (141, b""))
        await_no_traces(self.m2)

    def test_nothing_is_left_behind(self):
        def kill(unit):
            self.m2.exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", unit).ok()

        def reboot():
            self.m2.power_off()
            self.m2.power_on()

        self.put("web.service", service()).ok()
        with open("/dev/zero", "rb") as endless, client(self.desk, "exec", "web", "--", "sh", "-c", STUBBORN, stdin=endless):
            wait_for(lambda: sleepers(self.m2) == 2)
        await_no_traces(self.m2)

        with client(self.desk, "exec", "web", "--", "sh", "-c", "trap 'sleep 0.3; touch /root/tidied; exit' TERM; sleep 4711 & wait"):
            wait_for(lambda: sleepers(self.m2))
        await_no_traces(self.m2)
        self.assertTrue((self.m2.root / "root/tidied").exists(), "no SIGHUP without a terminal")

        self.log_in("rita", "--role=admin")
        ends = {"revoke": lambda: self.m1.fleetctl("revoke", "rita").ok(), "fleetd": lambda: kill("fleet.service"),
                "fleet-exec": lambda: kill("fleet-exec@*.service"), "machine": reboot}
        for name, end in ends.items():
            wait_for(lambda: self.fleetctl("exec", "web", "--", "true").ok() == "", 60)
            script = f"sleep 4711 & echo {name} >>/root/starts; cat; echo {name} >>/root/ends"
            person = "rita" if name == "revoke" else "anna"
            with self.subTest(name), client(self.desk, f"--cluster={person}", "run", "web", "--", "sh", "-c", script) as process:
                wait_for(lambda: sleepers(self.m2) and name in (self.m2.root / "root/starts").read_text())
                end()
                self.assertEqual(process.wait(120), 255)
                self.assertIn(b"connection to the machine was lost", process.stderr.read())
                await_no_traces(self.m2)
        self.assertEqual((self.m2.root / "root/starts").read_text().split(), list(ends))
        self.assertLessEqual(set(self.m2.exec("cat", "/root/ends").out.split()), {"fleet-exec"}, "a lost connection is not the end of the input")

    def check_transfers_include_commands(self):
        # Whatever it has confirmed must be in the data afterwards, and its own exit code must not count.
        writer = "cd $STATE_DIRECTORY; trap 'wc -l <$0; exit 0' TERM; echo >$0; echo begun; while :; do echo >>$0; sleep 0.02; done"
        for machine in self.m1, self.m2:
            install_tools(machine)
        set_repository(self.cluster)
        self.addCleanup(wait_for, lambda: self.m1.fleetctl("secret", "remove", "backup-repository").rc == 0, 60)
        self.m1.put_unit("rows.service", service(service_lines=["DynamicUser=yes", "StateDirectory=rows"]))
        self.m1.fleetctl("start", "rows").ok()
        target = self.m2 if (self.m1.root / "var/lib/private/rows").exists() else self.m1
        with (client(self.desk, "run", "--share-data", "rows", "--", "sh", "-c", writer, "run") as copy,
              client(self.desk, "exec", "rows", "--", "sh", "-c", writer, "exec") as inside):
            self.assertEqual([copy.stdout.readline(), inside.stdout.readline()], [b"begun\n"] * 2)
            self.m1.fleetctl("data", "backup", "rows", timeout_s=300).ok()
            self.assertEqual([copy.poll(), inside.poll()], [None] * 2)
            self.assertIn("Ended the commands", str(self.m1.fleetctl("data", "move", "rows", f"--to={target.name}", timeout_s=300)))
            for name, process in ("run", copy), ("exec", inside):
                self.assertEqual(process.wait(60), 255)
                self.assertEqual(int(process.stdout.read()), (target.root / "var/lib/private/rows" / name).stat().st_size)
        await_idle(self.cluster)

    @tiers.trixie
    def test_a_copy_and_the_data(self):
        lines = ["DynamicUser=yes", "StateDirectory=notes", "Restart=always", "RestartSec=1"]
        program = "/bin/sh -c 'test -e /var/lib/notes/repaired && exec sleep infinity'"
        self.put("notes.service", service(program, service_lines=lines) + "[Unit]\nStartLimitIntervalSec=0\n", "load").ok()
        self.fleetctl("run", "notes", "--", "sh", "-c", "echo one >$STATE_DIRECTORY/note").ok()
        self.assertEqual(self.m2.exec("sh", "-c", "fleetctl run notes -- false; fleetctl run notes -- echo next").ok(), "next\n")
        self.assertIn("fleetctl run notes", self.fleetctl("exec", "notes").err)

        self.m1.fleetctl("start", "--no-block", "notes").ok()
        wait_for(lambda: self.m2.show("notes.service", "NRestarts") != "0")
        refused = self.fleetctl("run", "notes", "--", "true")
        self.assertEqual((refused.rc, "add --share-data" in refused.err), (1, True), str(refused))
        self.assertEqual(self.fleetctl("run", "--share-data", "notes", "--", "cat", "/var/lib/notes/note").ok(), "one\n")

        self.m1.fleetctl("stop", "notes").ok()
        with client(self.desk, "run", "notes", "--", "sh", "-c", "echo begun; cat >/var/lib/notes/repaired") as process:
            self.assertEqual(process.stdout.readline(), b"begun\n")
            self.assertIn("another command uses the local data", self.fleetctl("run", "notes", "--", "true").err)
            self.fleetctl("run", "--share-data", "notes", "--", "true").ok()
            self.m1.fleetctl("start", "--no-block", "notes").ok()
            wait_for(lambda: re.search(r"\snotes.service +start +waiting", self.m2.exec("systemctl", "list-jobs").ok()))
            self.assertEqual((process.communicate(b"", 60), process.returncode), ((b"", b""), 0))
        self.cluster.wait_active("notes.service")

        with client(self.desk, "exec", "notes", "--", "sleep", "4711") as process:
            wait_for(lambda: sleepers(self.m2))
            self.m1.fleetctl("stop", "notes").ok()
            self.assertIn(process.wait(60), (128 + 15, 255))
        os.rename(self.m2.root / "var/lib/private/notes", self.m2.root / "var/lib/private/away")
        self.assertIn("notes.service waits for its data", self.fleetctl("run", "notes", "--", "true").err)
        if (self.m1.root / "usr/bin/restic").exists():  # the root of Debian 13 has none
            self.check_transfers_include_commands()
        await_no_traces(self.m2)

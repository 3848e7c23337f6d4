# SPDX-License-Identifier: Apache-2.0
"""HealthCheck=: the checker, its drop-in and systemd together."""

import concurrent.futures

from harness import TTL_S, ClusterTest, service, wait_for
from tiers import sanitized

# Answers with the status in /run/status.
SERVER = """import socket, sys
server = socket.create_server((sys.argv[1], 8080), family=socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET)
while True:
    try:
        with server.accept()[0] as client:
            client.recv(4096)
            client.sendall(b"HTTP/1.1 " + open("/run/status", "rb").read() + b"\\r\\n\\r\\n")
    except OSError:
        pass
"""
QUICK = ["HealthCheckInterval=200ms", "HealthCheckFailures=2"]


def web(*fleet_lines, address="0.0.0.0", service_lines=()):
    return service(f"/usr/bin/python3 -S /run/server.py {address}", service_lines=service_lines, fleet_lines=["Port=8080", *fleet_lines])


class Health(ClusterTest):
    n_machines = 1
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.machine = self.machines[0]
        self.put("run/server.py", SERVER)
        self.put("run/status", "200 OK")

    def tearDown(self):
        """systemd would restart a checker that crashes, and hide that."""
        super().tearDown()
        self.assertNotRegex(self.machine.journal("fleet-health.service"), "Sanitizer|runtime error|SEGV|ABRT")

    def put(self, path, text):
        file = self.machine.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.with_name("new").write_text(text)
        file.with_name("new").rename(file)

    def reason(self, unit):
        return (self.cluster.record(f"state/{self.machine.id}/{unit}") or {}).get("why", "")

    def apply(self, files, *flags):
        for name, text in files.items():
            self.put(f"root/site/{name}", text)
        return self.machine.fleetctl("apply", *flags, "/root/site", timeout_s=120)

    def is_announced(self, unit):
        return self.cluster.record(f"endpoint/{unit.split('.')[0]}/{self.machine.id}/{unit}") is not None

    def wait_replaced(self, unit, pid):
        wait_for(lambda: self.machine.main_pid(unit) not in (0, pid) and self.machine.is_active(unit), 60, "another process has passed the check")

    @sanitized
    def test_a_check_gates_the_start_and_replaces_a_frozen_or_dead_process(self):
        self.put("run/status", "503 Not yet")
        self.cluster.put_unit("web.service", web("HealthCheck=http /healthz", "HealthCheckInterval=1s"))
        self.cluster.fleetctl("start", "--no-block", "web.service").ok()
        wait_for(lambda: "503 Not yet" in (self.machine.root / "run/fleet/checks/web.service").read_text(), 30)
        self.assertEqual(self.machine.show("web.service", "ActiveState"), "activating")
        self.put("run/status", "200 OK")
        self.cluster.wait_active("web.service", timeout_s=30)

        self.machine.end_daemon()
        for signal in "STOP", "KILL":
            pid = self.machine.main_pid("web.service")
            self.machine.exec("systemctl", "kill", "--kill-who=main", "-s", signal, "web.service").ok()
            self.wait_replaced("web.service", pid)
        self.machine.begin_daemon()

        self.cluster.fleetctl("destroy", "web.service").ok()
        wait_for(lambda: not self.machine.is_active("fleet-health.service"), 30, "the checker has stopped")
        self.assertEqual(list(self.machine.root.glob("run/systemd/system/*web*")), [])

    def test_a_marked_unit_keeps_running_and_a_stopped_checker_means_unknown(self):
        self.cluster.start({"web.service": web("HealthCheck=http /healthz", "HealthCheckAction=mark", *QUICK)}).ok()
        pid = self.machine.main_pid("web.service")
        self.put("run/status", "500 Broken\x1b[2J")
        wait_for(lambda: self.reason("web.service").endswith(":8080/healthz: 500 Broken [2J"), 30)
        self.assertIsNone(self.cluster.record(f"endpoint/web/{self.machine.id}/web.service"))

        self.machine.exec("systemctl", "stop", "fleet-health.service").ok()
        wait_for(lambda: not self.reason("web.service"), 30, "the result is unknown")
        self.machine.exec("systemctl", "start", "fleet-health.service").ok()
        wait_for(lambda: self.reason("web.service"), 30, "the check fails again")

        self.machine.end_daemon()
        self.put("run/status", "200 OK")
        self.machine.begin_daemon()
        wait_for(lambda: not self.reason("web.service"), 30, "the check passes")
        self.assertEqual(self.machine.main_pid("web.service"), pid)

    def test_a_failed_start_says_why(self):
        done = self.cluster.start({
            "late.service": service(service_lines=["TimeoutStartSec=8"], fleet_lines=["HealthCheck=tcp 8099", "HealthCheckAction=mark"]),
            "dead.service": service("/bin/sh -c 'exit 3'", service_lines=["TimeoutStartSec=infinity"],
                                    fleet_lines=["HealthCheck=tcp 8099", "HealthCheckAction=mark"]),
            "early-late.service": service(service_lines=["TimeoutStartSec=4", "StateDirectory=a"], fleet_lines=["HealthCheck=tcp 8099", *QUICK]),
            "early-dead.service": service("/bin/sh -c 'sleep 1; exit 3'", service_lines=["StateDirectory=b"],
                                          fleet_lines=["HealthCheck=tcp 8099", "HealthCheckAction=mark"]),
        })
        self.assertEqual(done.rc, 1, str(done))
        self.assertRegex(done.err + done.out, r"early-late.*did not pass in time \(TimeoutStartSec=\): connect to")
        self.assertRegex(done.err + done.out, r"early-dead.*exited with status 3")
        wait_for(lambda: "early-late.service: Restarting it" in self.machine.journal("fleet-health.service"), 30)
        wait_for(lambda: "exited with status 3" in self.reason("dead.service"), 30)
        wait_for(lambda: "(TimeoutStartSec=)" in self.reason("late.service"), 30)
        self.assertRegex(self.reason("late.service"), r"connect to [\d.]+:8099: Connection refused")

    def test_a_start_fails_if_the_main_process_has_ended_before_the_wait(self):
        after_main = ["ExecStartPost=/bin/sh -c 'while kill -0 $$MAINPID; do sleep 0.05; done; exit 0'", "TimeoutStartSec=infinity"]
        check = ["HealthCheck=exec test -e /run/passes", "HealthCheckAction=mark"]
        self.cluster.put_unit("gone.service", service("/bin/sh -c 'exit 3'", service_lines=after_main, fleet_lines=check))
        self.cluster.put_unit("child.service", service("/bin/sh -c 'sleep infinity &'", service_lines=[*after_main, "ExitType=cgroup"], fleet_lines=check))
        self.cluster.put_unit("fork.service", service("/bin/sh -c 'sleep infinity &'", service_lines=["Type=forking", "GuessMainPID=no"], fleet_lines=check))
        self.cluster.fleetctl("start", "--no-block", "child.service", "fork.service", "gone.service").ok()
        wait_for(lambda: "exited with status 3" in self.reason("gone.service"), 30)
        for unit in "child.service", "fork.service":
            wait_for(lambda unit=unit: "status 1" in (self.machine.root / "run/fleet/checks" / unit).read_text(), 30)
        self.put("run/passes", "")
        self.cluster.wait_active("child.service", "fork.service", timeout_s=30)

    def test_the_reason_names_a_main_process_that_exits_with_0(self):
        for name, lines in ("plain.service", []), ("early.service", ["StateDirectory=%N"]):
            self.cluster.put_unit(name, service("/bin/sleep 0.5", service_lines=lines, fleet_lines=["HealthCheck=exec /bin/false"]))
            self.assertIn("its main process ended before its health check passed", self.cluster.fleetctl("start", name).err)

    def test_the_reason_names_either_loopback(self):
        for address in "127.0.0.1", "::1":
            self.cluster.put_unit("web.service", web("HealthCheck=http /", address=address))
            self.cluster.fleetctl("start", "--no-block", "web.service").ok()
            wait_for(lambda: "answers on the loopback" in (self.machine.root / "run/fleet/checks/web.service").read_text(), 30, address)
            self.cluster.fleetctl("destroy", "web.service").ok()
            wait_for(lambda: not self.machine.unit_files(), 30)

    def test_a_reason_has_no_secret(self):
        self.machine.exec("fleetd", "secrets-key", "create").ok()
        self.assertEqual(self.machine.api("PUT", "/fleet/v1/secrets/pw", b"hunter$2\n").status // 100, 2)
        lines = ["HealthCheckAction=mark", *QUICK]
        command = "HealthCheck=exec sh -c 'echo app:$$PW; grep -q 200 /run/status'"
        self.cluster.start({"web.service": web("HealthCheck=http /", "Secret=pw", *lines),
                            "app.service": service(fleet_lines=[command, "Secret=pw,type=env,target=PW", *lines])}).ok()
        self.put("run/status", "500 hunter$2 is wrong")
        wait_for(lambda: self.reason("web.service").endswith(": 500 *** is wrong"), 30)
        wait_for(lambda: self.reason("app.service").endswith("status 1: app:***"), 30)
        self.assertNotIn("hunter", self.machine.journal() + self.machine.journal("fleet-health.service"))
        self.cluster.fleetctl("destroy", "web.service", "app.service").ok()
        wait_for(lambda: self.cluster.fleetctl("secret", "remove", "pw").rc == 0, 30, "the secret is removed")

    def test_a_unit_that_keeps_crashing_pauses_and_stays_down_once_stopped(self):
        self.cluster.start({"crash.service": "[Unit]\nStartLimitBurst=1\n" + service("/bin/false", fleet_lines=["HealthCheck=tcp 8099"])})
        wait_for(lambda: (self.machine.root / "run/fleet/checks/pause/crash.service").exists(), 60, "it has a pause")
        self.machine.exec("systemctl", "stop", "crash.service").ok()
        wait_for(lambda: not self.machine.is_active("fleet-health.service"), 30, "the checker has stopped")
        self.assertIn(self.machine.show("crash.service", "ActiveState"), ("inactive", "failed"))

    @sanitized
    def test_a_command_has_the_rights_of_its_unit_and_does_not_pile_up(self):
        self.put("etc/systemd/system/box.service.d/admin.conf", "[Service]\nSystemCallFilter=~mkdir mkdirat\nSystemCallErrorNumber=EPERM\n")
        self.put("run/check", 'case $(cat /run/status) in 200*) exit 0 ;; hang) exec sleep 4242 ;; esac\n'
                              'echo $(id -u) $1 $(ls /tmp) $(mkdir /tmp/new 2>/dev/null || echo denied); printf "%100000s"; exit 7\n')
        self.cluster.start({"box.service": service(
            "/bin/sh -c 'touch /tmp/own; exec sleep infinity'", service_lines=["DynamicUser=yes", "PrivateTmp=yes", "RuntimeDirectory=box"],
            fleet_lines=["HealthCheck=exec sh /run/check %n", "HealthCheckAction=mark", "HealthCheckInterval=500ms", "HealthCheckFailures=1"])}).ok()
        uid = self.machine.show("box.service", "UID")
        self.put("run/status", "500")
        wait_for(lambda: self.reason("box.service").endswith(f"status 7: {uid} box.service own denied"), 60)
        self.assertTrue((self.machine.root / "run/box").is_dir())

        self.put("run/status", "hang")
        first = wait_for(lambda: self.machine.exec("pgrep", "-xf", "sleep 4242").out.split(), 30)
        self.put("run/status", "200")
        wait_for(lambda: self.machine.exec("test", "-e", f"/proc/{first[0]}").rc != 0 and not self.reason("box.service"), 60, "it was killed")

    def test_only_a_probe_of_the_present_version_counts(self):
        """As with a signal to nginx, the former version answers for a moment after the reload has ended."""
        copy = "cp /run/fleet/files/%n/status /run/status"
        lines = ["HealthCheck=http /", "HealthCheckAction=mark", "File=status", "ReloadOn=status", "HealthCheckFailures=1"]
        reload = [f"ExecStartPre={copy}", f"ExecReload=sh -c '$$(cat /run/how) {copy}'"]
        self.put("run/how", "")
        self.apply({"web.service": web(*lines, "HealthCheckInterval=10min", "HealthyFor=0", service_lines=reload), "status": "200 OK"}).ok()
        pid = self.machine.main_pid("web.service")
        self.apply({"web.service": web(*lines, "HealthCheckInterval=1s", "HealthyFor=0", service_lines=reload)}).ok()
        self.put("run/status", "500 Broken")
        wait_for(lambda: "500 Broken" in self.reason("web.service"), 30, "the new interval applies")

        self.apply({"status": "200 Repaired"}).ok()
        done = self.apply({"status": "502 At once"})
        self.assertRegex(done.err, "the reload failed: its health check did not pass: .*502 At once")
        lines.remove("HealthCheckAction=mark")
        self.apply({"web.service": web(*lines, "HealthCheckInterval=5s", "HealthyFor=1s", service_lines=reload), "status": "200 Repaired"}).ok()
        pid = self.machine.main_pid("web.service")
        self.put("run/how", "systemd-run --on-active=300ms --timer-property=AccuracySec=1ms")
        done = self.apply({"status": "502 Later"})
        self.assertEqual(done.rc, 1, str(done))
        self.assertRegex(done.out + done.err, "(?s)waits for its health check to pass: .*502 Later.*its health check fails")
        self.assertEqual((self.machine.root / "run/status").read_text(), "200 Repaired")
        self.assertEqual(self.machine.main_pid("web.service"), pid)

    def test_a_command_uses_the_directories_and_changes_none(self):
        self.put("run/check", 'for d in $STATE_DIRECTORY $RUNTIME_DIRECTORY $CACHE_DIRECTORY; do echo >>$d/probes || exit; done\n')
        owners = {"plain": ["User=daemon"], "strict": ["User=daemon", "ProtectSystem=strict"], "dynamic": ["DynamicUser=yes"]}
        self.cluster.start({f"{name}.service": service(
            service_lines=[*lines, *(f"{kind}Directory=%p" for kind in ("State", "Runtime", "Cache"))],
            fleet_lines=["HealthCheck=exec sh /run/check", "HealthCheckInterval=200ms"]) for name, lines in owners.items()}).ok()
        folders = [self.machine.root / parent / name for name in owners for parent in ("var/lib", "run", "var/cache")]
        sizes = {}
        for folder in folders:
            folder.chmod(0o700)
            sizes[folder] = (folder / "probes").stat().st_size
        wait_for(lambda: all((folder / "probes").stat().st_size > sizes[folder] + 1 for folder in folders), 60, "two more probes have run")
        self.assertEqual([folder for folder in folders if folder.stat().st_mode & 0o77], [])

    def test_a_start_waits_for_the_check_without_resetting_the_directories(self):
        """As the entry point of a database does, the program gives its directory away, and drops its rights."""
        self.put("run/entry", "touch $STATE_DIRECTORY/data; chown -R daemon $STATE_DIRECTORY; chmod 700 $STATE_DIRECTORY\n"
                              "systemd-notify --ready; exec setpriv --reuid=daemon python3 -S /run/server.py 0.0.0.0\n")
        self.put("run/status", "503 Not yet")
        self.cluster.put_unit("db.service", service("/bin/sh /run/entry", service_lines=["StateDirectory=db", "Type=notify", "NotifyAccess=all"],
                                                    fleet_lines=["Port=8080", "HealthCheck=http /", *QUICK]))
        self.cluster.put_unit("app.service", "[Unit]\nRequires=db.service\nAfter=db.service\n" + service())
        self.cluster.fleetctl("start", "--no-block", "db.service", "app.service").ok()

        def state(unit):
            return self.cluster.record(f"state/{self.machine.id}/{unit}") or {}

        def is_waiting():
            return self.machine.exec("systemctl", "is-active", "fleet-after@db.service").out.strip() == "activating"

        wait_for(lambda: "503 Not yet" in state("db.service").get("waits", ""), 30)
        self.machine.end_daemon()
        self.machine.begin_daemon()
        wait_for(is_waiting, 30)
        self.assertEqual(state("db.service")["active"], "activating")
        self.assertFalse(self.is_announced("db.service") or self.machine.is_active("app.service"))
        pid = self.machine.main_pid("db.service")
        self.put("run/status", "200 OK")
        self.cluster.wait_active("app.service", timeout_s=30)
        wait_for(lambda: self.is_announced("db.service"), 30)
        self.assertEqual(self.machine.main_pid("db.service"), pid)
        self.assertEqual(self.machine.exec("stat", "-c", "%U %a", "/var/lib/db", "/var/lib/db/data").out.split(), ["daemon", "700", "daemon", "644"])

        self.put("run/status", "503 Not yet")
        self.machine.exec("systemctl", "restart", "db.service").ok()
        wait_for(lambda: state("db.service").get("active") == "activating" and not self.is_announced("db.service"), 30, "it starts anew")
        wait_for(is_waiting, 30)
        self.assertFalse(self.machine.is_active("app.service"), "systemd restarts it with the database, and must wait, too")
        self.put("run/status", "200 OK")
        wait_for(lambda: self.is_announced("db.service") and self.machine.is_active("app.service"), 30)

    def test_a_failed_check_keeps_back_only_the_units_that_require_it(self):
        """They are loaded before the database, and one names it by an alias."""
        self.cluster.put_unit("db.service", service(service_lines=["StateDirectory=db", "TimeoutStartSec=2"],
                                                    fleet_lines=["HealthCheck=tcp 8099", "HealthCheckAction=mark"]) + "[Install]\nAlias=sql.service\n")
        self.cluster.put_unit("app.service", "[Unit]\nRequires=sql.service\nAfter=sql.service\n" + service())
        self.cluster.put_unit("report.service", "[Unit]\nWants=db.service\nAfter=db.service\n" + service())
        self.cluster.fleetctl("load", "app.service", "report.service").ok()
        self.cluster.fleetctl("load", "db.service").ok()
        self.cluster.fleetctl("start", "report.service").ok()
        self.assertRegex(self.machine.journal("fleet-after@db.service"), "before its health check passed")
        self.assertRegex(self.cluster.fleetctl("start", "app.service").err, "a unit that it requires could not be started")
        self.assertFalse(self.machine.is_active("app.service"))

    def test_a_unit_with_its_own_root_keeps_its_commands_there(self):
        (self.machine.root / "srv/jail").mkdir(parents=True)
        lines = ["RootDirectory=/srv/jail", "BindReadOnlyPaths=/usr /usr/bin:/bin /usr/lib:/lib -/usr/lib64:/lib64", "ExecStartPre=touch /prepared"]
        self.cluster.start({"jail.service": service(service_lines=lines, fleet_lines=["HealthCheck=exec test -e /prepared"])}).ok()
        self.assertTrue((self.machine.root / "srv/jail/prepared").exists())

    def test_an_update_waits_for_the_ports_without_a_check(self):
        def version(command, *service_lines):
            return {"web@.service": service(f"/bin/sh -c '{command}'", service_lines=service_lines,
                                            fleet_lines=["Instances=2", "Port=808%i", "HealthyFor=0", "StopDelay=0"])}

        def announced():
            return [self.cluster.record(f"endpoint/web/{self.machine.id}/web@{n}.service") is not None for n in (1, 2)]

        serve = "until test -e /run/go; do sleep 0.1; done; exec python3 -S -m http.server --bind :: 808%i"
        self.addCleanup((self.machine.root / "root/site/web@.service").unlink, missing_ok=True)  # other tests apply this folder
        with concurrent.futures.ThreadPoolExecutor() as pool:
            first = pool.submit(self.apply, version(serve))
            wait_for(lambda: self.cluster.fleetctl("list-services", "--no-legend", "--fields=running,healthy").out.split() == ["2", "0"], 60)
            self.assertEqual((announced(), first.done()), ([False, False], False))
            self.put("run/go", "")
            first.result().ok()
        wait_for(lambda: all(announced()), 60)

        pid = self.machine.main_pid("web@2.service")
        done = self.apply(version("exec sleep infinity", "TimeoutStartSec=2"))
        self.assertEqual(done.rc, 1, str(done))
        self.assertIn("it did not listen on port 8081 in time", done.err)
        self.assertEqual(self.machine.main_pid("web@2.service"), pid)
        wait_for(lambda: all(announced()), 60)

    def test_what_cannot_be_reached_is_not_announced(self):
        port = "ListenStream=127.0.0.1:8093\nAccept=yes\n[X-Fleet]\nPort=8093\n"
        done = self.apply({"lo.socket": f"[Socket]\n{port}", "lo@.service": service("/bin/true"),
                           "web.service": web(address="::1"),
                           "six.socket": "[Socket]\nListenStream=8095\nBindIPv6Only=ipv6-only\n[X-Fleet]\nPort=8095\n", "six.service": service(),
                           "both.socket": "[Socket]\nListenStream=8096\nBindIPv6Only=both\n[X-Fleet]\nPort=8096\n", "both.service": service()},
                          "--block-attempts=20")
        self.assertEqual(done.rc, 1, str(done))
        self.assertIn("lo.socket does not serve", done.err)
        self.machine.exec("sh", "-c", "rm /root/site/lo* /root/site/six.*").ok()
        self.cluster.start({"box.service": service(service_lines=["PrivateNetwork=yes"], fleet_lines=["Port=8094"])}).ok()
        self.assertRegex(done.err, "loopback address out of ListenStream=")
        self.assertTrue(self.is_announced("both.socket"))
        for unit, words in (("lo.socket", "8093 is open on the loopback"), ("web.service", "8080 is open on the loopback"),
                            ("six.socket", "8095 is open for IPv6 only"), ("box.service", "PrivateNetwork=")):
            wait_for(lambda: words in self.cluster.record(f"state/{self.machine.id}/{unit}").get("waits", ""), 30, f"{unit} says why")
            self.assertFalse(self.is_announced(unit), unit)

        self.apply({"web.service": web("HealthCheck=http /")}).ok()
        self.assertTrue(self.is_announced("web.service"))
        done = self.apply({"web.service": web("HealthCheck=exec bash -c ': </dev/tcp/127.0.0.1/8080'", address="127.0.0.1")})
        self.assertRegex(done.err, "it is not announced: port 8080 is open on the loopback only")
        self.assertTrue(self.is_announced("web.service"))

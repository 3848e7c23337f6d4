# SPDX-License-Identifier: Apache-2.0
"""Names= for services. tests/containers/test_names.py has containers, musl, systemd-resolved and nscd."""

import shutil

from doctor import beside_open_store
from harness import TOP, TTL_S, ClusterTest, service, wait_for

DB = service(fleet_lines=["Port=5432", "PortCheck=false"])
LOOKUP = "getent ahostsv4 db.fleet.internal"


def named(command="/bin/sleep infinity", *lines):
    return service(command, service_lines=lines, fleet_lines=["Names=true"])


class UnitNames(ClusterTest):
    n_machines = 1
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.machine = self.machines[0]
        self.sh("rm -f /etc/resolv.conf; printf 'nameserver 127.0.0.1\\nsearch one.test\\noptions timeout:9\\n' >/etc/resolv.conf")
        self.cluster.start({"db.service": DB})

    def sh(self, script):
        return self.machine.exec("sh", "-ec", script).ok()

    def inside(self, unit, command):
        return self.machine.exec("nsenter", "--mount", "--target", str(self.machine.main_pid(unit)), "sh", "-c", command)

    def await_names(self, *units):
        for unit in units:
            wait_for(lambda: self.machine.address in self.inside(unit, LOOKUP).out, 30, f"{unit} resolves")

    def serve(self, address, *answer):
        unit = f"upstream-{address}.service"
        shutil.copy(TOP / "tests/functional/dns_tool.py", self.machine.root / "root")
        self.machine.exec("systemd-run", f"--unit={unit}", "python3", "-S", "/root/dns_tool.py", "serve", address, *answer).ok()
        self.addCleanup(self.machine.exec, "systemctl", "stop", unit)
        wait_for(lambda: f"{address}:53" in self.sh("ss -Hlnu"), 30, f"{unit} listens")
        return unit

    def test_a_dead_resolver_is_reported_and_started_again(self):
        machine = self.machine
        wait_for(lambda: machine.show("fleet-dns.socket", "ActiveState") == "inactive", 30, "no earlier test has the port")
        rival = self.serve("0.0.0.0", "REFUSED")
        reason = f"python3 (PID {machine.main_pid(rival)}) has port 53"
        for name, text in {"client.service": named(), "job.service": named("/bin/false", "Type=oneshot")}.items():
            started = self.cluster.start({name: text})
            self.assertEqual(started.rc, 1, started)
            self.assertIn(reason, started.err)
        machine.fleetctl("destroy", "job.service").ok()

        self.sh("systemctl restart fleet")
        wait_for(lambda: f"{machine.address}): the resolver" in machine.fleetctl("doctor").out, 30, "doctor reports the machine")
        doctor = beside_open_store(machine.fleetctl("doctor"))
        self.assertEqual((doctor.rc, doctor.out.count(reason)), (1, 2), doctor)

        self.sh(f"systemctl stop {rival}")
        self.await_names("client.service")
        wait_for(lambda: beside_open_store(machine.fleetctl("doctor")).ok(), 30, "the reason is gone")
        self.sh("systemctl stop fleet-dns.socket")
        self.await_names("client.service")

    def test_other_names_resolve_as_before(self):
        def use(*hosts, options):
            text = "".join(f"nameserver 127.0.0.{host}\n" for host in hosts) + f"search a.test One.test.\noptions {options}\n"
            (self.machine.root / "etc/resolv.conf").write_text(text)
            wait_for(lambda: options in self.inside("client.service", "cat /etc/resolv.conf").out, 30, "the service has the options")

        def resolve(name):
            return {line.split()[0] for line in self.inside("client.service", f"getent ahostsv4 {name}").out.splitlines()}

        first = self.serve("127.0.0.71", "192.0.2.1")
        for arguments in ("127.0.0.72", "192.0.2.2"), ("127.0.0.73", "192.0.2.3", "2"), ("127.0.0.74", "SILENT"):
            self.serve(*arguments)
        self.cluster.start({"client.service": named()}).ok()

        use(71, 72, options="ndots:5 timeout:1 attempts:1")
        self.assertEqual(resolve("db.fleet.internal"), {self.machine.address}, "the search domains have wildcards")
        for name in "short", "db.fleet.internal.other.test", "fleet.internal.one.test.":
            self.assertEqual(resolve(name), {"192.0.2.1"})
        self.assertEqual(len(resolve("big")), 51)

        self.sh(f"systemctl kill --signal=STOP {first}")
        self.assertEqual(resolve("example.test."), {"192.0.2.2"}, "the second server is asked within the timeout")
        self.sh(f"systemctl kill --signal=CONT {first}")
        wait_for(lambda: resolve("example.test.") == {"192.0.2.1"}, 30, "the first server counts again")

        use(73, 74, options="attempts:1 ndots:2")
        self.assertEqual(resolve("example.test."), {"192.0.2.3"}, "a slow server is still heard")

    def test_a_service_cannot_choose_what_is_mounted_for_it(self):
        """Its user has made a namespace in which the path of fleet's file leads into a folder of root's."""
        self.sh("mkdir -p -m 700 /srv/closed; echo hidden >/srv/closed/file")
        script = "mount -t tmpfs none /run/fleet-names && ln -s /srv/closed/file /run/fleet-names/resolv.conf && exec sleep 4343"
        self.cluster.start({"own.service": named(f"/usr/bin/unshare -Urm sh -c '{script}'", "User=nobody")}).ok()
        wait_for(lambda: self.sh("pgrep -xf 'sleep 4343'"), 30)
        self.sh("echo 'search two.test' >/etc/new; mv /etc/new /etc/resolv.conf")
        wait_for(lambda: "127.0.0.153\nsearch two.test\n" in self.inside("own.service", "cat /etc/resolv.conf").ok(), 30, "it has fleet's file")

    def test_a_service_keeps_the_names_when_the_file_is_replaced(self):
        self.sh("mkdir -p /srv/root/usr; cp -a /bin /lib* /srv/root")
        self.cluster.start({
            "strict.service": named("/bin/sleep infinity", "DynamicUser=yes", "PrivateUsers=yes", f"ExecStartPre=+{LOOKUP}"),
            "rooted.service": named("/bin/sleep infinity", "RootDirectory=/srv/root", "BindReadOnlyPaths=/usr"),
        })
        self.machine.put_unit("job.service", named("/bin/sleep infinity", "Type=oneshot"))
        self.machine.fleetctl("start", "--no-block", "job.service").ok()
        units = ("strict.service", "rooted.service", "job.service")
        self.await_names(*units)
        self.assertRegex(self.inside("strict.service", "cat /etc/resolv.conf").ok(), r"\A#.*\nnameserver 127.0.0.153\nsearch one.test\noptions timeout:9\n\Z")
        go = "GODEBUG=netdns=go ETCDCTL_API=2 etcdctl --no-sync --endpoints=http://db.fleet.internal:5432 ls"
        wait_for(lambda: f"dial tcp {self.machine.address}:5432" in self.inside("strict.service", go).err, 30, "Go's resolver answers")
        self.assertNotEqual(self.machine.exec("sh", "-c", LOOKUP).rc, 0)

        replaced = "nameserver 127.0.0.1\nsearch two.test\n"
        self.sh(f"printf '{replaced}' >/etc/new; mv /etc/new /etc/resolv.conf")
        for unit in units:
            wait_for(lambda: "127.0.0.153\nsearch two.test\n" in self.inside(unit, "cat /etc/resolv.conf").ok(), 30, f"{unit} has the new domain")
        self.await_names(*units)
        self.assertEqual(self.sh("cat /etc/resolv.conf"), replaced)

        self.assertNotRegex(self.machine.journal("fleet-names.service"), "Sanitizer|runtime error")
        self.machine.fleetctl("destroy", *units).ok()
        wait_for(lambda: not self.machine.active_services(["fleet-names.service", "fleet-dns.service"]), 30, "nothing is left running")

    def test_the_file_may_be_missing_or_a_dangling_link(self):
        for name, target in {"missing": None, "resolved": "../run/systemd/resolve/stub-resolv.conf", "other": "/run/resolvconf/resolv.conf"}.items():
            self.sh("rm /etc/resolv.conf" + (f"; ln -s {target} /etc/resolv.conf" if target else ""))
            self.cluster.start({f"{name}.service": named("/bin/sleep infinity", "ProtectSystem=strict")})
            self.await_names(f"{name}.service")
        self.sh("echo 'search three.test' >/run/resolvconf/new; mv /run/resolvconf/new /run/resolvconf/resolv.conf")
        wait_for(lambda: "127.0.0.153\nsearch three.test" in self.inside("other.service", "cat /etc/resolv.conf").ok(), 30, "the link is followed")

    def test_the_service_of_a_timer_has_the_names(self):
        self.machine.put_unit("tick.service", named(f"/bin/sh -c '{LOOKUP} >/run/found'", "Type=oneshot"))
        self.machine.put_unit("tick.timer", "[Timer]\nOnActiveSec=100ms\nAccuracySec=10ms\n")
        self.machine.fleetctl("load", "tick.service").ok()
        self.machine.fleetctl("start", "tick.timer").ok()
        wait_for(lambda: self.machine.address in self.sh("cat /run/found"), 30, "the job has resolved")

# SPDX-License-Identifier: Apache-2.0
"""Variables, deployments and their role. tests/containers/test_deploy.py has images and a registry."""

import base64
import hashlib
import json
import re
import shutil
import signal

import tiers
from harness import TOP, TTL_S, wait_for
from joined import PKI, JoinedCluster
from test_roles import FOR_ROOT, ROUTES
from updates import FOLDER, SCRATCH, UpdateTest, job, replicas, server

DEPLOYABLE = "site\nV=1\nDeploy=V\n"


def versioned(text):
    """Gives a unit of updates.py the version {{V}}."""
    return text.replace("VERSION=0", "VERSION={{V}}").replace("echo %N 0", "echo %N $$VERSION")


def shop(fault="true", **more):
    web = server(0, fault, unit=["After=migrate.service"], fleet=["Instances=2", "HealthyFor=1s"])
    migrate = job(0, f"while test -e {SCRATCH}/slow; do sleep 0.1; done")
    return {"fleet.set": DEPLOYABLE, "web@.service": versioned(web), "migrate.service": versioned(migrate), **more}


class Variables(UpdateTest):
    def test_files_as_people_save_them(self):
        unit = "[Service]\nExecStart=/bin/echo {{A}} ${A} %i {{.Id}} {{B}}\n"
        self.put_folder({"fleet.set": "\ufeff# the set\r\nsite\r\n\r\nA = 'one two' # a comment\r\nB=\r\n", "a.service": unit})
        for line, value in [("B=plain", "plain"), ("export B=x # comment", "x"), ('B = "a \\"b\\" # c"  ', 'a "b" # c'), ("B='\\n$X'", "\\n$X"),
                            ("\ufeffB=joined", "joined"), ("B=a#b=c", "a#b=c"), ("B=", ""), ("B=1\r\nother=2\r\nB=2", "2")]:
            (self.desk.root / "tmp/values.env").write_text(f"\ufeff# values\r\n\r\n{line}\r\n", newline="")
            said = self.fleetctl("plan", "--var-file=/tmp/values.env", FOLDER)
            self.assertIn(f"Variables: A=one two B={value}\n", said)
            self.assertEqual("line 4 is ignored" in said, "other" in line)
        self.fleetctl("apply", "--var-file=/tmp/values.env", "--var", "B=last", FOLDER)
        self.assertIn("/bin/echo one two ${A} %i {{.Id}} last\n", self.fleetctl("cat", "a"))
        self.assertIn("A=one two B=last", self.fleetctl("history", "--set=site"))

    def test_the_env_file_of_a_compose_project(self):
        self.put_folder({"fleet.set": "site\nURL=none\n", "a.service": "[Service]\nExecStart=/bin/echo {{URL}}\n"})
        for text, value, warning in [
            ('KEY="one line\nURL=another"\nDEBUG\nURL=pg://db\n', "pg://db", "line 3 is ignored: fleet.set does not declare DEBUG"),
            ("URL=pg://${HOST}/shop\n", "pg://${HOST}/shop", "line 1: ${HOST} in the value of URL is not expanded"),
            ("# nothing\n", "none", "the file sets no variable"),
            ("URL\n", "none", "line 1 is ignored: URL has no value there"),
        ]:
            (self.desk.root / "tmp/values.env").write_text(text)
            said = self.fleetctl("plan", "--var-file=/tmp/values.env", FOLDER)
            self.assertIn(f"Variables: URL={value}\n", said)
            self.assertIn(f"/tmp/values.env: {warning}", said)
        self.assertIn("URL=inherited\n", self.desk.exec("env", "URL=inherited", "fleetctl", "plan", "--var-file=/tmp/values.env", FOLDER).ok())

    def test_a_value_reaches_the_environment_as_it_is(self):
        value = """{"k": 'v'}\tC:\\new caf%C3%A9 $HOME ${HOME} ü"""
        unit = """[Service]\nExecStart=/bin/sleep infinity\nEnvironment=A={{A}} "B={{A}}" 'C={{A}}'\n"""
        self.apply({"fleet.set": "values\nA=\n", "a.service": unit + f"[X-Fleet]\nMachineID={self.desk.id}\n"}, f"--var=A={value}", "--healthy-for=0")
        environment = self.desk.exec("cat", f"/proc/{self.desk.main_pid('a.service')}/environ").ok().split("\0")
        for name in "ABC":
            self.assertIn(f"{name}={value}", environment)

    def test_faults_have_their_places(self):
        (self.desk.root / "tmp/values.env").write_text('\nA="one\ntwo"\n')
        for declared, line, flags, said in [
            ("A=", "ExecStart=/bin/echo {{A}}", [], "a.service: line 2: A has no value"),
            ("A=1", "ExecStart=/bin/true", ["--var=B=1"], "--var: fleet.set does not declare B"),
            ("A=1", "ExecStart=/bin/true", ["--var=A=1\n2"], "the value of A has a newline"),
            ("A=1", "ExecStart=/bin/true", ["--var-file=/tmp/values.env"], "values.env:2: the value of A has a newline"),
            ("A=1\nB=1", "ExecStart=/bin/true", ["--var=B={{A}}"], "the value of B cannot use a variable"),
            ("a=1", "ExecStart=/bin/true", [], "fleet.set:2: the name of a variable"),
            ("Deploy=A", "ExecStart=/bin/true", [], "Deploy= names A"),
            ("A=1\nDeploy=A", "ExecStart=/bin/echo {{A}}", [], "a.service: line 2: A is deployable"),
            ("A=1\nDeploy=A", "Environment=X=1 {{A}}=2", [], "a.service: line 2: A is deployable"),
            ("A=1\nDeploy=A", "Image=host:{{A}}/shop:1", [], "a.service: line 2: A is deployable"),
            ("A=a/b\nDeploy=A", "Environment=X={{A}}", [], "must be an image tag"),
        ]:
            self.put_folder({"fleet.set": f"site\n{declared}\n", "a.service": f"[Service]\n{line}\n"})
            for command in "verify", "apply":
                self.assertIn(said, self.fleetctl(command, *flags, FOLDER, code=1))
        self.assertEqual(self.cluster.units(), {})

    def test_a_file_is_refused_before_its_values_fill_the_memory(self):
        self.put_folder({"fleet.set": f"site\nBIG={'x' * 60000}\n", "web.service": server(1, service=[f"Environment=A={'{{BIG}}' * 100000}"])})
        self.assertIn("line 4: with the values of its variables, the file is larger than 1048576 bytes", self.fleetctl("plan", FOLDER, code=1))

    def test_verify_judges_the_substituted_units(self):
        unit = "[Service]\nExecStart=/run/fleet/files/%n/app {{OTHER}} ${TAG:-1}\nEnvironment=V={{V}}\nRestart={{WHEN}}\n"
        self.put_folder({"fleet.set": DEPLOYABLE + "WHEN=always\n", "a.service": unit})
        said = self.fleetctl("verify", FOLDER)
        for warning in "{{OTHER}}, which stays", "Compose's form", "cannot run an attached file", "can become root":
            self.assertIn(warning, said)
        self.assertIn("Restart=", self.fleetctl("verify", "--var=WHEN=sometimes", FOLDER, code=1))

    def test_a_migration_that_is_no_job(self):
        for stop in "", "ExecStop=/bin/true":
            self.put_folder({"fleet.set": DEPLOYABLE, "a.service": versioned(job(0, service=["Type=oneshot", "RemainAfterExit=yes", stop]))})
            for command in "verify", "plan":
                self.assertIn("the units that need it are down" if stop else "it is no job", self.fleetctl(command, FOLDER))

    def test_a_link_that_still_uses_production(self):
        web = server(1, unit=["After=db.service"], service=["Environment=DB=db.fleet.internal"], fleet=["Names=false"])
        self.deploy({"db.service": server(1), "web.service": web})
        self.desk.exec("sh", "-ec", f"mkdir -p /root/staging; ln -sf {FOLDER}/web.service /root/staging/staging-web.service").ok()
        said = self.fleetctl("plan", "--set=staging", "/root/staging", code=1)
        self.assertIn("still uses the unit db.service of the set site", said)
        self.assertIn("still uses the name db.fleet.internal of the set site", said)


class ReturnedMigration(UpdateTest):
    n_machines = 2
    ttl_s = TTL_S

    def test_it_runs_once_in_a_boot_and_may_fail(self):
        def assert_up(machine, n_runs):
            self.assert_alive([("web", 1)], [machine], timeout_s=30)
            wait_for(lambda: "failed" not in self.fleetctl("list-units"))
            self.assertEqual((len(self.runs_of("migrate")), len(self.runs_of("prepare"))), (n_runs, n_runs))

        home = self.machines[1]
        beside = ["MachineOf=migrate.service", "HealthyFor=1s"]
        needs = {"unit": [f"{key}=migrate.service prepare.service" for key in ("After", "Requires")], "fleet": beside}
        strict = f"test ! -e {SCRATCH}/newer"
        files = {"fleet.set": DEPLOYABLE, "migrate.service": versioned(job(0, strict)),
                 "prepare.service": versioned(job(0, "touch /run/prepared", fleet=beside)),
                 "web.service": versioned(server(0, 'test "$$VERSION" != 2 -a -e /run/prepared || exit 1', **needs))}
        self.fleetctl("drain", self.desk.name)
        self.deploy(files)
        self.fleetctl("deploy", "--set=site", "V=2", code=1)
        self.put_folder({**files, "web.service": server(3, **needs)})
        self.assertNotIn("its start runs", self.fleetctl("plan", FOLDER))
        self.deploy({**files, "migrate.service": versioned(job(0, strict, unit=["Description=Needs no run"]))})
        self.mark("newer")

        home.end_daemon()
        home.exec("systemctl", "restart", "web.service").ok()
        assert_up(home, 2)
        home.begin_daemon()
        self.fleetctl("restart", "web")
        assert_up(home, 2)
        home.power_off()
        home.power_on()
        assert_up(home, 3)
        self.fleetctl("restart", "web")
        assert_up(home, 3)
        self.fleetctl("undrain", self.desk.name)
        self.fleetctl("drain", "--wait", home.name)
        self.addCleanup(self.fleetctl, "undrain", home.name)
        assert_up(self.desk, 4)
        self.fleetctl("restart", "migrate", code=1)

    def test_no_way_back_runs_a_global_job(self):
        self.apply({"fleet.set": DEPLOYABLE, "migrate.service": versioned(job(0, 'test "$$VERSION" != 3', fleet=["Global=true"]))}, "--var=V=1")
        self.fleetctl("deploy", "--set=site", "V=3", code=1)
        self.fleetctl("deploy", "--set=site", "V=2")
        self.fleetctl("deploy", "--set=site", "--rollback")
        self.assertEqual(sorted(self.runs_of("migrate")), [1, 1, 2, 2, 3])

    def test_a_failure_that_fleetd_has_missed_is_not_repeated(self):
        home = self.machines[1]
        self.mark("slow")
        self.put_folder({"migrate.service": job(1, f"while test -e {SCRATCH}/slow; do sleep 0.1; done; exit 1", fleet=[f"MachineID={home.id}"])})
        apply = self.begin("apply", FOLDER)
        wait_for(lambda: "activating" in self.fleetctl("list-units"))
        home.end_daemon()
        self.unmark("slow")
        wait_for(lambda: home.exec("systemctl", "is-failed", "migrate").rc == 0)
        home.begin_daemon()
        self.assertEqual((apply.wait(), self.runs_of("migrate")), (1, [1]))


class GlobalServices(UpdateTest):
    n_machines = 2

    def test_a_unit_that_needs_one_fails_on_one_machine(self):
        app = server(0, service=[f"ExecStartPre=/bin/sh -c 'echo $$VERSION %m >{SCRATCH}/protocol'"], fleet=["Global=true", "HealthyFor=1s"])
        proxy = server(0, unit=["BindsTo=app.service", "After=app.service"], fleet=["Global=true"],
                       service=[f"ExecStartPre=/bin/grep -qv '^2 {self.desk.id}' {SCRATCH}/protocol"])
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(app), "proxy.service": proxy}, "--var=V=1", "--healthy-for=0")
        self.fleetctl("deploy", "--set=site", "V=2", code=1)
        self.assert_alive([("app", 1)] * 2 + [("proxy", 0)] * 2)

    def test_a_copy_behind_a_socket_that_was_left_down_and_is_idle(self):
        def folder(version):
            app = server(version, service=[f"ExecStartPre=/bin/test ! -e {SCRATCH}/down"], fleet=["Global=true", "HealthyFor=1s"])
            return {"app.service": app, "app.socket": "[Socket]\nListenStream=127.0.0.1:8001\n[X-Fleet]\nGlobal=true\n"}

        second = max(self.machines, key=lambda machine: machine.id)
        self.apply(folder(1))
        for machine in self.machines:
            machine.exec("systemctl", "start", "app").ok()
        wait_for(lambda: self.fleetctl("list-units", "--fields=sub", "app.service").count("running") == 2, 10)
        second.exec("touch", f"{SCRATCH}/down").ok()
        for version in (2, 3):
            self.apply(folder(version), code=1)
            self.assert_alive([("app", 2)])
        second.exec("sh", "-c", f"rm {SCRATCH}/down; systemctl reset-failed app").ok()
        self.apply(folder(4))
        self.assert_alive([("app", 4)] * 2)


class FormerServices(UpdateTest):
    def test_one_that_has_upgraded_its_data_keeps_running(self):
        """The app refuses data of a later version. Versions 2 and 3 of the worker fail."""
        upgrade = f"touch {SCRATCH}/schema$$VERSION; ls {SCRATCH}/schema* | tail -1 | grep -q schema$$VERSION || {{ sleep 0.5; exit 1; }}"
        app = server(0, upgrade, service=["Restart=always"], fleet=["HealthyFor=2s"])
        worker = server(0, f"until test -e {SCRATCH}/schema$$VERSION; do sleep 0.1; done; case $$VERSION in 2|3) exit 1; esac", fleet=["HealthyFor=2s"])
        proxy = server(0, unit=["Requires=app.service", "After=app.service"], fleet=["MachineOf=app.service"])
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(app), "worker.service": versioned(worker), "proxy.service": proxy},
                   "--var=V=1", "--healthy-for=0")
        for argument, version in ("V=2", 2), ("--rollback", 2), ("V=1", 2), ("V=3", 3):
            self.assertIn("app.service keeps the version", self.fleetctl("deploy", "--set=site", argument, code=1))
            self.assert_alive([("app", version), ("proxy", 0), ("worker", 1)], timeout_s=10)
        self.fleetctl("deploy", "--set=site", "V=4")
        self.assert_alive([("app", 4), ("proxy", 0), ("worker", 4)], timeout_s=10)

    def test_one_whose_database_is_down_during_the_way_back(self):
        """The app upgrades its data, and is still in its healthy period when the worker fails and the database goes down."""
        start = f"test ! -e {SCRATCH}/down && test ! -e {SCRATCH}/schema2 -o $$VERSION = 2 && touch {SCRATCH}/schema$$VERSION || exit 1"
        fail = f"until test -e {SCRATCH}/schema2; do sleep 0.1; done; touch {SCRATCH}/down; exit 1"
        app = server(0, service=[f"ExecStartPre=/bin/sh -c '{start}'"], fleet=["HealthyFor=3s", "Instances=2"])
        proxy = server(0, unit=["Requires=app@1.service", "After=app@1.service"], fleet=["MachineOf=app@1.service"])
        worker = server(0, service=[f"ExecStartPre=/bin/sh -c 'test $$VERSION = 1 || {{ {fail}; }}'"])
        self.apply({"fleet.set": DEPLOYABLE, "app@.service": versioned(app), "worker.service": versioned(worker), "proxy.service": versioned(proxy)},
                   "--var=V=1", "--healthy-for=0")
        self.assertIn("the leader keeps trying", self.fleetctl("deploy", "--set=site", "V=2", code=1))
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.unmark("down")
        self.assert_alive([("app@1", 2), ("app@2", 2), ("proxy", 1), ("worker", 1)], timeout_s=120)
        wait_for(lambda: "keeps trying" not in self.fleetctl("history", "--set=site"), 60)
        self.fleetctl("restart", "app@2", "--healthy-for=0")
        self.assert_alive([("app@1", 2), ("app@2", 2), ("proxy", 1), ("worker", 1)])

    def test_those_that_need_it_and_have_no_variable(self):
        """Version 2 crashes, which stops the units that are bound to it. Version 3 runs, but the proxy does not start with it."""
        def bound_to(name, *lines):
            return server(0, unit=[f"BindsTo={name}.service", "Requires=prepare.service", f"After={name}.service prepare.service"],
                          service=lines, fleet=["MachineOf=app.service"])

        app = server(0, "test $$VERSION != 2 || { until systemctl -q is-active logs; do sleep 0.1; done; exit 1; }",
                     service=[f"ExecStartPre=/bin/sh -c 'echo $$VERSION >{SCRATCH}/protocol'"], fleet=["HealthyFor=3s"])
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(app), "logs.service": bound_to("proxy"),
                    "prepare.service": job(0, f"cat {SCRATCH}/protocol >>{SCRATCH}/prepared", unit=["After=app.service"], fleet=["MachineOf=app.service"]),
                    "proxy.service": bound_to("app", f"ExecStartPre=/bin/grep -qv 3 {SCRATCH}/protocol")}, "--var=V=1", "--healthy-for=0")
        prepared = self.desk.root / SCRATCH[1:] / "prepared"
        prepared.write_text("")
        for version in (2, 3):
            self.fleetctl("deploy", "--set=site", f"V={version}", code=1)
            self.assert_alive([("app", 1), ("logs", 0), ("proxy", 0)])
            self.assertNotIn("1", prepared.read_text(), "the way back has repeated a job")

    def test_one_that_needs_it_and_a_stopped_service_stays_down(self):
        proxy = server(0, unit=["Requires=app.service cache.service", "After=app.service cache.service"], fleet=["MachineOf=app.service"])
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(server(0)), "proxy.service": proxy,
                    "cache.service": server(0, fleet=["MachineOf=app.service"])}, "--var=V=1", "--healthy-for=0")
        self.fleetctl("stop", "cache")
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assert_alive([("app", 2)])

    def test_one_behind_a_socket(self):
        """The app never accepts a connection, so the socket starts it again and again, until systemd stops both."""
        def connects():
            return self.desk.exec("bash", "-c", ": </dev/tcp/127.0.0.1/8001").rc == 0

        app = server(0, f"test ! -e {SCRATCH}/refused$$VERSION || exit 1", fleet=["HealthyFor=1s"])
        worker = server(0, "test $$VERSION != 2 || exit 1", unit=["After=app.service"], fleet=["HealthyFor=1s"])
        self.apply({"fleet.set": DEPLOYABLE, "app.socket": "[Socket]\nListenStream=127.0.0.1:8001\n", "app.service": versioned(app),
                    "worker.service": versioned(worker)}, "--var=V=1", "--healthy-for=0")
        self.assertTrue(connects())
        self.cluster.wait_active("app.service")
        self.assert_alive([("app", 1), ("worker", 1)])
        self.mark("refused1")
        self.fleetctl("deploy", "--set=site", "V=2", code=1)
        self.assertTrue(connects())
        self.assert_alive([("app", 2), ("worker", 1)])
        self.cluster.wait_active("app.service")

        self.fleetctl("deploy", "--set=site", "V=3")
        self.mark("refused3")
        self.assertNotIn("was taken back", self.fleetctl("deploy", "--set=site", "V=1", code=1))
        wait_for(lambda: not connects() and "1 down with V=3" in self.fleetctl("deploy", "--set=site", "--rollback", code=1))
        self.fleetctl("deploy", "--set=site", "V=4")
        self.assertTrue(connects())

    def test_a_start_that_cancels_the_stop_for_an_update(self):
        """The socket does that if the service has just exited."""
        cancel = f"ExecStop=/bin/sh -c 'if rm {SCRATCH}/cancel; then systemctl start --no-block %n; fi'"
        self.apply({"fleet.set": DEPLOYABLE, "app.socket": "[Socket]\nListenStream=127.0.0.1:8002\n", "app.service": versioned(server(0, service=[cancel]))})
        self.desk.exec("systemctl", "start", "app").ok()
        self.cluster.wait_active("app.service")
        self.mark("cancel")
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assert_alive([("app", 2)])

    def test_one_that_is_idle_again_by_the_way_back(self):
        """The worker makes a request, for which the app upgrades its data, and then exits."""
        serve = f"rm -f {SCRATCH}/request; test ! -e {SCRATCH}/schema2 -o $$VERSION = 2 && touch {SCRATCH}/schema$$VERSION"
        ask = f"touch {SCRATCH}/request; until test -e {SCRATCH}/schema2; do sleep 0.1; done; while systemctl -q is-active app; do sleep 0.1; done"
        worker = server(0, unit=["After=app.service"], service=[f"ExecStartPre=/bin/sh -c 'test $$VERSION = 1 || {{ {ask}; exit 1; }}'"])
        self.apply({"fleet.set": DEPLOYABLE, "app.path": f"[Path]\nPathExists={SCRATCH}/request\n", "app.service": versioned(job(0, serve, service=())),
                    "worker.service": versioned(worker)}, "--var=V=1", "--healthy-for=0")
        self.assertIn("app.service keeps the version", self.fleetctl("deploy", "--set=site", "V=2", code=1))
        self.unmark("schema2")
        self.mark("request")
        wait_for((self.desk.root / SCRATCH[1:] / "schema2").exists)


class FormerOneshots(UpdateTest):
    n_machines = 2
    ttl_s = TTL_S

    def start(self, former="exit 1", service=(), fleet=(), web=(), need="Requires", others=None):
        """The migration of version 1 runs `former` once the schema is newer. Version 9 of web fails."""
        self.home = self.machines[1]
        pin = f"MachineID={self.home.id}"
        migrate = job(0, f"if test -e {SCRATCH}/newer -a $$VERSION = 1; then {former}; fi", service=["Type=oneshot", *service],
                      fleet=fleet if "Global=true" in fleet else [pin, *fleet])
        copy = server(0, "test $$VERSION != 9 || exit 1", unit=[f"{need}=migrate.service", "After=migrate.service"],
                      fleet=[pin, "Instances=2", "HealthyFor=500ms", *web])
        files = {"fleet.set": DEPLOYABLE, "migrate.service": versioned(migrate), "web@.service": versioned(copy), **(others or {})}
        self.apply(files, "--var=V=1", "--healthy-for=0")
        self.mark("newer")

    def boot(self, version):
        self.home.power_off()
        self.home.power_on()
        self.assert_alive(replicas(version, version), timeout_s=30)

    def test_one_that_remains_after_exit_fails(self):
        self.start(service=["RemainAfterExit=yes"], fleet=["HealthyFor=0"], web=["WaitFor=migrate.service"])
        for argument in "V=9", "--rollback":
            said = self.fleetctl("deploy", "--set=site", argument, code=1)
            self.assert_alive(replicas(1, 1), timeout_s=10)
            self.assertIn("migrate.service fails with its former version", said)
        self.home.end_daemon()
        self.home.begin_daemon()
        self.fleetctl("restart", "web@1")
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1])
        self.fleetctl("apply", FOLDER, code=1)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 1])
        for command in "restart", "start":
            self.fleetctl(command, "migrate", code=1)
            self.assert_alive(replicas(1, 1), timeout_s=10)
        self.boot(1)
        # As an older client starts it.
        self.cluster.api("PUT", "/fleet/v1/units/migrate.service", {"desiredState": "launched"})
        wait_for(lambda: any("is skipped" in state.get("why", "") for state in self.cluster.states()), 30, "the start has failed")
        self.boot(1)
        self.fleetctl("restart", "web@1")
        self.fleetctl("deploy", "--set=site", "V=2")
        self.fleetctl("deploy", "--set=site", "--rollback", code=1)
        self.assert_alive(replicas(2, 2), timeout_s=10)

    def take_back(self, need):
        self.start(service=["RemainAfterExit=yes"], fleet=["HealthyFor=0"], need=need)
        self.assertIn("migrate.service fails with its former version", self.fleetctl("deploy", "--set=site", "V=9", code=1))
        self.assert_alive(replicas(1, 1), timeout_s=10)

    def test_bound_units_return(self):
        self.take_back("BindsTo")
        self.boot(1)
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 1, 2])

    def test_units_with_requisite_return(self):
        self.take_back("Requisite")
        self.fleetctl("stop", "web@2")
        running = self.assert_alive(replicas(1))
        self.assertIn("fleetctl restart migrate.service", self.fleetctl("start", "migrate", "web@1", "web@2", code=1))
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.assert_untouched(running)
        self.fleetctl("restart", "migrate", code=1)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.unmark("newer")
        self.fleetctl("restart", "migrate")
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 1, 1])
        self.assert_alive(replicas(1, 1), timeout_s=10)

    def test_the_former_tag_and_a_stop_end_the_skipping(self):
        self.take_back("Requires")
        self.fleetctl("deploy", "--set=site", "V=1", code=1)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 1])
        (self.home.root / "run/systemd/system/keeper.target").write_text("[Unit]\nAfter=migrate.service\n")  # systemd cannot unload the migration
        self.addCleanup(self.home.exec, "sh", "-c", "systemctl stop keeper.target; rm /run/systemd/system/keeper.target")
        self.home.exec("systemctl", "start", "keeper.target").ok()
        self.fleetctl("stop", "migrate")
        self.unmark("newer")
        self.fleetctl("start", "web@1")
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 1, 1])

    def test_one_with_a_stop_command_keeps_the_version_that_works(self):
        user = server(0, unit=["Requires=migrate.service", "After=migrate.service"], fleet=[f"MachineID={self.machines[1].id}", "HealthyFor=0"])
        self.start(service=["RemainAfterExit=yes", "ExecStop=/bin/true"], fleet=["HealthyFor=0"],
                   others={"cache.service": user, "worker.service": versioned(user)})
        said = self.fleetctl("deploy", "--set=site", "V=9", code=1)
        self.assertIn("migrate.service keeps the version of a failed deployment", said)
        self.assertEqual(self.runs_of("migrate")[-1], 9)
        self.assert_alive([("cache", 0), ("worker", 1), *replicas(1, 1)], timeout_s=10)
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assert_alive([("cache", 0), ("worker", 2), *replicas(2, 2)], timeout_s=10)

    def test_a_global_one_with_a_stop_command_keeps_it_everywhere(self):
        self.start(service=["RemainAfterExit=yes", "ExecStop=/bin/true"], fleet=["Global=true", "HealthyFor=0"])
        self.fleetctl("deploy", "--set=site", "V=9", code=1)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.assertEqual([machine.is_active("migrate.service") for machine in self.machines], [True, True])
        self.boot(1)

    def test_one_that_was_only_stopped_is_not_skipped(self):
        self.start(service=["RemainAfterExit=yes"], fleet=["HealthyFor=0"])
        self.home.exec("systemctl", "stop", "migrate").ok()
        wait_for(lambda: not self.cluster.active_on("migrate.service"))
        self.fleetctl("restart", "migrate", code=1)
        self.fleetctl("start", "web@1", code=1)

    def test_a_global_one_is_taken_back_everywhere(self):
        self.start(service=["RemainAfterExit=yes"], fleet=["Global=true", "HealthyFor=500ms"])
        said = self.fleetctl("deploy", "--set=site", "V=9", code=1)
        for machine in self.machines:
            self.assertIn("VERSION=1", machine.exec("systemctl", "show", "-pEnvironment", "migrate").ok())
        self.assertIn("migrate.service fails with its former version", said)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.fleetctl("deploy", "--set=site", "V=1", code=1)
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.unmark("newer")
        n_runs = len(self.runs_of("migrate"))
        n_reached = self.runs_of("migrate").count(9)  # web fails in the turn of its machine, which may be the first
        self.fleetctl("deploy", "--set=site", "V=1")
        self.assertEqual(len(self.runs_of("migrate")), n_runs + n_reached)
        self.assertNotIn("skipped", self.fleetctl("list-units", "migrate.service"))
        self.assert_alive(replicas(1, 1), timeout_s=10)

    def test_a_job_hangs_after_a_boot(self):
        self.start("sleep infinity", fleet=["UpdateTimeout=4s"])
        self.fleetctl("deploy", "--set=site", "V=9", code=1)
        self.boot(1)
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assertEqual(self.runs_of("migrate"), [1, 9, 1, 2])

    def test_a_global_job_fails_on_a_further_machine(self):
        def admit(machine):
            path = f"/{machine.id}/metadata/shop"
            self.cluster.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": path, "value": "yes"}])
            self.addCleanup(self.cluster.api, "PATCH", "/fleet/v1/machines", [{"op": "remove", "path": path}])

        admit(self.machines[1])
        self.start(fleet=["Global=true", "MachineMetadata=shop=yes"])
        self.fleetctl("deploy", "--set=site", "V=9", code=1)
        admit(self.desk)
        wait_for(lambda: self.starts([self.desk]))
        self.cluster.start({"user.service": server(1, unit=["Requires=migrate.service", "After=migrate.service"], fleet=[f"MachineID={self.desk.id}"])})
        self.assert_alive([("user", 1)], [self.desk])
        self.assertEqual(self.starts([self.desk]), [("migrate", 1), ("user", 1)])

    def test_fleetd_remembers_that_a_job_has_not_run(self):
        self.start("true")
        self.fleetctl("deploy", "--set=site", "V=2")
        self.fleetctl("stop", "web@*")
        self.home.power_off()
        self.home.power_on()
        wait_for(lambda: "migrate.service has run and is not run again" in self.home.journal(), 30)
        self.home.end_daemon()
        self.home.begin_daemon()
        self.fleetctl("deploy", "--set=site", "--rollback")
        self.fleetctl("start", "web@1")
        self.assertEqual(self.runs_of("migrate"), [1, 2, 1])


class Deployments(UpdateTest):
    def start(self, files):
        self.apply(files, "--var=V=1", "--healthy-for=0")

    @tiers.smoke
    def test_only_the_variable_changes_and_an_apply_keeps_it(self):
        self.start(shop(**{"other.service": server(7)}))
        self.fleetctl("scale", "--healthy-for=0", "web@.service=3")
        self.fleetctl("stop", "web@2.service")
        other, *_ = self.assert_alive([("other", 7), *replicas(1, None, 1)])
        said = self.fleetctl("deploy", "--set=site", "V=2")
        self.assertIn("Unit web@3.service launched", said)
        self.assertNotIn("--prune", said)
        self.assertNotIn("set", self.cluster.units()["web@3.service"])
        self.assert_alive([("other", 7), *replicas(2, None, 2)])
        self.assert_untouched([other])
        self.assertEqual((self.runs_of("migrate"), self.stored_version("web@2")), ([1, 2], 2))

        self.assertIn("keep their values of release", self.fleetctl("plan", "--out=/tmp/plan", FOLDER))
        self.fleetctl("apply", "--healthy-for=0", "/tmp/plan")
        self.assert_alive([("other", 7), *replicas(2, 2, 2)])
        self.fleetctl("rollback", "--set=site", "--healthy-for=0")
        self.assertIn("Variables: V=1\n", self.fleetctl("plan", FOLDER))

    @tiers.smoke
    def test_a_failed_deployment_is_not_kept(self):
        self.start(shop('test "$$VERSION" != 2 || { echo out of cheese; exit 1; }'))
        self.assertIn("out of cheese", self.fleetctl("deploy", "--set=site", "V=2", code=1))
        self.assert_alive(replicas(1, 1))
        self.assertIn("Variables: V=1\n", self.fleetctl("plan", FOLDER))
        self.fleetctl("deploy", "--set=site", "V=3")
        self.assert_alive(replicas(3, 3))
        self.fleetctl("stop", "web@*", "migrate")
        self.assertIn("nothing tries the new version", self.fleetctl("deploy", "--set=site", "V=2"))

    def test_jobs_that_were_run_by_hand_only_get_the_new_value(self):
        timer = "[Timer]\nOnActiveSec=1d\n"
        jobs = {"invoices": job(0), "report": job(0, service=()), "repair": job(0)}
        self.start(shop(**{f"{name}.service": versioned(text) for name, text in jobs.items()},
                        **{"invoices.timer": timer, "report.timer": timer, "fleet.states": "repair.service loaded\n"}))
        self.fleetctl("start", *jobs)
        wait_for(lambda: "report.service" not in [state["name"] for state in self.cluster.states() if state["systemdActiveState"] != "inactive"])
        self.fleetctl("deploy", "--set=site", "V=2")
        self.assertEqual([self.runs_of(name) for name in ("migrate", *jobs)], [[1, 2], [1], [1], [1]])
        self.desk.exec("systemctl", "start", *jobs).ok()
        wait_for(lambda: [self.runs_of(name) for name in jobs] == [[1, 2]] * 3, what="the next runs have the new value")

    def test_a_set_is_removed_during_its_deployment_and_its_data_stays(self):
        db = server(7, "echo row >>$$STATE_DIRECTORY/rows", service=["StateDirectory=site-db"], fleet=["Data=local"])
        self.start(shop(**{"db.service": db}))
        self.fleetctl("scale", "--healthy-for=0", "web@.service=3")
        self.cluster.start({"other.service": server(8)}).ok()
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: self.runs_of("migrate") == [1, 2])
        self.fleetctl("destroy", "--set=site", "other", code=1)
        self.fleetctl("destroy", "--set=site")
        self.assertEqual(deployment.wait(), 1)
        self.assert_alive([("other", 8)])
        self.assertEqual(list(self.cluster.units()), ["other.service"])
        self.assertEqual([key for key in self.cluster.records() if re.search(r"(^|/)(set|releases?)/site", key)], [])
        self.fleetctl("doctor")
        self.assertIn("The set site does not exist", self.fleetctl("destroy", "--set=site"))
        self.fleetctl("destroy", "--strict", "--set=site", code=1)

        self.unmark("slow")
        self.start(shop(**{"db.service": db}))
        self.assertEqual([release["number"] for release in self.desk.api("GET", "/fleet/v1/releases/site").body["releases"]], [1])
        wait_for(lambda: (self.desk.root / "var/lib/site-db/rows").read_text() == "row\nrow\n")

    def test_a_required_migration_runs_once_and_on_no_way_back(self):
        needs = {"unit": ["After=migrate.service", "Requires=migrate.service"], "fleet": ["MachineOf=migrate.service", "HealthyFor=1s"]}
        migrate = job(0, 'test "$$VERSION" != 3 || sleep 600', fleet=["UpdateTimeout=8s"])
        self.start({"fleet.set": DEPLOYABLE, "migrate.service": versioned(migrate), "worker.service": versioned(server(0, **needs)),
                    "web.service": versioned(server(0, 'test "$$VERSION" != 2 || exit 1', **needs))})
        for command, code, version in [("deploy V=2", 1, 1), ("deploy V=3", 1, 1), ("deploy V=4", 0, 4), ("rollback", 0, 1),
                                       ("deploy V=5", 0, 5), ("deploy --rollback", 0, 1)]:
            said = self.fleetctl(*command.split(), "--set=site", code=code)
            self.assert_alive([("web", version), ("worker", version)])
            if command == "rollback":
                self.fleetctl("restart", "web")
            self.assertEqual(self.runs_of("migrate"), sorted(set(self.runs_of("migrate"))), said)
        self.assertEqual(self.runs_of("migrate"), [1, 2, 3, 4, 5])
        self.fleetctl("restart", "web")
        self.assertEqual(self.runs_of("migrate"), [1, 2, 3, 4, 5])
        self.fleetctl("restart", "migrate")
        self.assertEqual(self.runs_of("migrate"), [1, 2, 3, 4, 5, 1])

    def test_a_rollback_runs_no_unchanged_job(self):
        needs = {"unit": ["After=migrate.service", "Requires=migrate.service"], "fleet": ["MachineOf=migrate.service", "HealthyFor=1s"]}
        self.start({"fleet.set": DEPLOYABLE, "migrate.service": job(1), "web.service": versioned(server(0, **needs))})
        for n_runs, command in enumerate(["rollback", "deploy --rollback"], 2):
            self.fleetctl("deploy", "--set=site", "V=2")
            said = self.fleetctl(*command.split(), "--set=site")
            self.assert_alive([("web", 1)])
            self.assertEqual(self.runs_of("migrate"), [1] * n_runs, said)
            self.assertNotIn("its start runs", said)

    def test_no_way_back_runs_a_job_that_is_required_indirectly(self):
        def site(version, fault="true"):
            beside = ["MachineOf=migrate.service", "HealthyFor=1s"]
            return {"migrate.service": job(1),
                    "seed.service": job(1, unit=["After=migrate.service", "Requires=migrate.service"], fleet=beside),
                    "warm.service": job(1, unit=["Before=web.service"], fleet=beside) + "[Install]\nRequiredBy=web.service\n",
                    "web.service": server(version, fault, unit=["After=seed.service", "Requires=seed.service"], fleet=beside)}

        self.deploy(site(1))
        self.apply(site(2, "exit 1"), code=1)
        self.assertEqual(self.starts()[-2:], [("web", 2), ("web", 1)])
        self.deploy(site(3))
        self.fleetctl("rollback", "web")
        self.assertEqual(self.starts()[-2:], [("web", 3), ("web", 1)])
        n_runs = len(self.runs_of("migrate"))
        self.fleetctl("restart", "web")
        self.assertEqual(len(self.runs_of("migrate")), n_runs + 1)

    def test_a_job_of_another_set_repeats_no_migration(self):
        def after(*names):
            return {"unit": [f"After={name}.service\nRequires={name}.service" for name in names], "fleet": ["MachineOf=migrate.service"]}

        self.mark("slow")
        waits = f"ExecStartPost=/bin/sh -c 'while test -e {SCRATCH}/slow; do sleep 0.1; done'"
        self.put_folder({"migrate.service": job(1), "api.service": server(1, service=[waits], **after("migrate")),
                         "web.service": server(1, **after("migrate", "api"))})
        apply = self.begin("apply", FOLDER)
        wait_for(lambda: self.runs_of("api"))
        self.apply({"fleet.set": "blog\n", "publish.service": job(1)})
        self.unmark("slow")
        self.assertEqual(apply.wait(), 0, apply.said())
        self.assertEqual(self.runs_of("migrate"), [1])

    def test_a_service_that_a_rollback_makes_a_job_is_not_run(self):
        self.deploy({"mail.service": job(1), "mail.timer": "[Timer]\nOnCalendar=2099-01-01\n"})
        self.apply({"mail.service": server(2)}, "--prune", "--healthy-for=0")
        self.assertIn("changed, not run", self.fleetctl("rollback", "--set=site"))
        self.assert_alive([])
        self.assertEqual(self.runs_of("mail"), [2])

    def test_the_later_deployment_wins_and_an_admin_comes_first(self):
        self.start(shop())
        self.mark("slow")
        earlier = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: ("migrate", 2) in self.starts())
        later = self.begin("deploy", "--set=site", "V=3")
        self.assertEqual(earlier.wait(), 1)
        self.assertIn("taken over: fleetctl deploy --set=site V=3", earlier.said())
        later.end(signal.SIGKILL)
        self.unmark("slow")
        self.await_update("complete")
        self.assert_alive(replicas(3, 3))
        self.assertEqual(self.started_with(2), ["migrate"])

        self.fleetctl("apply", "--var=V=4", "--canary=1", FOLDER)
        self.assertIn("an admin's update of site is unfinished", self.fleetctl("deploy", "--set=site", "V=5", code=1))
        self.fleetctl("apply", FOLDER)
        self.assert_alive(replicas(4, 4))

    def test_a_program_without_a_container(self):
        def publish(version):
            script = f"cd /srv; printf '#!/bin/sh\\nexec env REPLICA=app sleep infinity # {version}' >app; chmod +x app; tar czf app-{version}.tar.gz app"
            self.desk.exec("sh", "-ec", script).ok()
            return hashlib.sha256((self.desk.root / f"srv/app-{version}.tar.gz").read_bytes()).hexdigest()

        first, second = publish(1), publish(2)
        shutil.copytree(TOP / "units/examples/deploy/program", self.desk.root / "root/program")
        unit = self.desk.root / "root/program/app@.service"
        unit.write_text(unit.read_text().replace("HealthyFor=10s", "HealthyFor=2s"))
        self.desk.exec("systemd-run", "-qG", "-udownloads", "python3", "-m", "http.server", "-d", "/srv", "8000").ok()
        wait_for(lambda: self.desk.exec("curl", "-sf", "http://127.0.0.1:8000/").ok())
        self.fleetctl("apply", "--var=URL=http://127.0.0.1:8000", "--var=VERSION=1", f"--var=SHA256={first}", "/root/program")
        self.assert_alive([("app", 1)] * 2, timeout_s=10)
        self.assertIn("did NOT match", self.fleetctl("deploy", "--set=program", "VERSION=2", code=1))
        self.fleetctl("deploy", "--set=program", "VERSION=2", f"SHA256={second}")
        self.assert_alive([("app", 2)] * 2)
        self.desk.exec("systemctl", "stop", "downloads").ok()
        self.fleetctl("rollback", "--set=program", "--healthy-for=0")
        self.assert_alive([("app", 1)] * 2)


class Role(UpdateTest):
    # What the role may do, with the unit web@1.service of its set site.
    ADMITTED = ["/whoami", "/machines", "/updates", "/units", "/state"]
    NAMED = ["/units/{unit}", "/state/{unit}", "/versions/{unit}", "/journal?units={unit}", "/status?units={unit}", "/releases/{set}"]

    @classmethod
    def setUpClass(cls):
        cls.cluster = JoinedCluster(cls.install_root, 1)

    def setUp(self):
        super().setUp()
        self.apply({"fleet.set": DEPLOYABLE.replace("site", "other"), "private.service": versioned(server(0))})
        self.apply(shop(), "--var=V=1", "--healthy-for=0")
        self.login = self.desk.exec("sh", "-c", self.fleetctl("invite", "ci", "--role=deploy", "--set=site").splitlines()[-1]).ok()
        _, key, certificate, *_ = self.login.replace("~", "\n").replace("@", " ").split(".")
        (self.desk.root / "tmp/ci.pem").write_text(key + certificate)
        wait_for(lambda: self.as_ci("whoami").ok())

    def as_ci(self, *arguments):
        return self.desk.exec("env", f"FLEETCTL_LOGIN={self.login}", "fleetctl", *arguments)

    def request(self, method, path, body=None):
        data = [] if body is None else ["-H", "Content-Type: application/json", "--data", json.dumps(body)]
        text, _, status = self.desk.exec("curl", "-s", "-w", "\n%{http_code}", "--cacert", f"{PKI}/machines-ca.pem", "--cert", "/tmp/ci.pem",
                                         "-X", method, *data, f"https://{self.desk.address}:4443{path}").ok().rpartition("\n")
        return int(status), text

    def refusals(self):
        return self.desk.exec("journalctl", "-o", "cat", "FLEET_USER=cert:ci", "FLEET_ACTION=refused").out

    def assert_all_refused(self, requests):
        """fleetd logs 20 refusals a minute, and counts from 0 again when it starts."""
        for first in range(0, len(requests), 20):
            self.desk.exec("systemctl", "restart", "fleet").ok()
            wait_for(lambda: self.request("GET", "/fleet/v1/units")[0] == 200)
            n_logged = len(self.refusals().splitlines()) + len(requests[first:first + 20])
            for status, *request in requests[first:first + 20]:
                self.assertEqual(self.request(*request)[0], status, request)
            wait_for(lambda n=n_logged: len(self.refusals().splitlines()) == n, what="each is logged")

    def test_every_route(self):
        before = self.processes()
        for path in self.ADMITTED + [path.format(unit="web@1.service", set="site") for path in self.NAMED]:
            status, text = self.request("GET", "/fleet/v1" + path)
            self.assertEqual(status, 200, path)
            self.assertNotIn("private", text)
        own = [(method, path.replace("web.service", "web@1.service").replace("/none", "/site"), body) for _, method, path, body, _ in ROUTES
               if method != "GET" and not path.startswith("/deployments")]
        others = [(method, path, body) for _, method, path, body, _ in ROUTES if method != "GET" or path not in self.ADMITTED]
        others += [("GET", path.format(unit="private.service", set="other"), None) for path in [*self.NAMED[3:], "/journal?units=web@1.service,{unit}"]]
        others = [row for row in others if row[0] != "GET" or not row[1].startswith(("/units/", "/state/", "/versions/"))]
        others += [("POST", path, {}) for path in FOR_ROOT] + [("POST", "/deployments/other", {"variables": ["V=2"]}), ("GET", "/../../metrics", None)]
        values = ["V=2 X=1", "V=2\nUser=root", "V=../2", "V=-2", "V=$(id)", "V=2;id", "V=2'", "V=%h", "V=2\\", "V=", "V", "V=2@sha256:0", "V=" + "2" * 129]
        self.assert_all_refused([(403, method, "/fleet/v1" + path, body) for method, path, body in own + others if "shop@" not in path or method == "GET"]
                                + [(404, "GET", "/fleet/v1" + path.format(unit="private.service"), None) for path in self.NAMED[:3]]
                                + [(400, "POST", "/fleet/v1/deployments/site", {"variables": [value]}) for value in values]
                                + [(403, "POST", "/fleet/v1/deployments/site", {"variables": ["V=2", "PATH=2"]})])
        self.assertEqual(self.processes(), before)

    def walk(self, path):
        """The names on all pages of a list, none of which may give a foreign name away."""
        names, token = [], ""
        while token is not None:
            status, text = self.request("GET", f"/fleet/v1/{path}&nextPageToken={token}")
            self.assertEqual(status, 200, text)
            page = json.loads(text)
            token = page.get("nextPageToken")
            self.assertNotIn(b"private", text.encode() + base64.urlsafe_b64decode(token or ""), path)
            names += [entry["name"] for entry in page.get("units", page.get("states", []))]
        return names

    def test_it_learns_no_other_names(self):
        self.apply({"fleet.set": "third\n", "z-private.service": server(0), "y-private.service": server(0)}, "--healthy-for=0")
        self.desk.exec("sh", "-c", "echo token_limit=1 >>/etc/fleet/fleet.conf; systemctl restart fleet").ok()
        self.addCleanup(self.desk.exec, "sh", "-c", "sed -i /token_limit/d /etc/fleet/fleet.conf; systemctl restart fleet")
        wait_for(lambda: self.request("GET", "/fleet/v1/units")[0] == 200)
        placed = ["migrate.service", "web@1.service", "web@2.service"]
        for path in "state?", "state?order=machine", f"state?machineID={self.desk.id}", f"units?machinePrefix={self.desk.id}":
            self.assertEqual(self.walk(path), placed, path)
        self.assertEqual(self.walk("units?"), sorted([*placed, "web@.service"]))

        self.apply({"fleet.set": "fourth\n", "x-private.service": server(0, fleet=["Conflicts=web@3.service"])}, "--healthy-for=0")
        self.assertIn("x-private.service conflicts", self.fleetctl("scale", "web@.service=3", code=1))
        self.assertIn("another unit conflicts", self.request("GET", "/fleet/v1/units/web@3.service")[1])
        self.assertIn("web@3.service", self.walk("units?pages=large"))
        said = str(self.as_ci("deploy", "--set=site", "V=2"))
        self.assertIn("another unit conflicts", said)
        self.assertNotIn("private", said)

    def test_it_learns_no_name_of_a_unit_that_it_restarts(self):
        user = server(0, unit=["Requires=web@1.service", "After=web@1.service"], service=[f"ExecStartPre=/bin/test ! -e {SCRATCH}/down"])
        self.apply({"fleet.set": "third\n", "z-private.service": user}, "--healthy-for=0")
        self.mark("down")
        said = self.as_ci("deploy", "--set=site", "V=2")
        self.assertEqual(1, said.rc, str(said))
        wait_for(lambda: "z-private.service is down since" in self.desk.journal(), what="an admin can see the name")
        self.assertNotIn("private", str(said) + self.request("GET", "/fleet/v1/updates")[1])
        self.fleetctl("destroy", "z-private")
        self.as_ci("deploy", "--set=site", "V=1").ok()

    def test_its_commands_and_its_end(self):
        self.as_ci("deploy", "--set=site", "V=2").ok()
        self.assert_alive([("private", 1), *replicas(2, 2)])
        self.assertRegex(self.as_ci("history", "--set=site").ok(), r"cert:ci\s+-\s+complete\s+V=2")
        self.assertIn("deploy --set=site V=2", self.desk.exec("journalctl", "FLEET_USER=cert:ci", "FLEET_ACTION=deploy").ok())
        self.assertIn("cert:ci through user:root: replace web@1", self.desk.exec("journalctl", "FLEET_USER=cert:ci", "FLEET_ACTION=replace").ok())
        for command in ["list-units"], ["list-unit-files"], ["cat", "web@1"], ["journal", "web@1"], ["status", "web@1"], ["history", "web@1"]:
            said = self.as_ci(*command).ok()
            self.assertTrue(said and "private" not in said, said)
        self.assertIn("deploy:site", self.fleetctl("list-users"))
        self.assertNotIn("expires within", self.desk.fleetctl("doctor").out)

        self.desk.exec("fleetd", "init", "--certificate-lifetime=480h", timeout_s=180).ok()
        self.login = self.desk.exec("sh", "-c", self.fleetctl("invite", "short", "--role=deploy", "--set=site").splitlines()[-1]).ok()
        wait_for(lambda: self.as_ci("whoami").ok())
        self.assertIn("FLEETCTL_LOGIN expires on", self.as_ci("deploy", "--set=site", "V=2").err)
        self.assertRegex(self.fleetctl("doctor", code=1), "the login of short .* expires within 30 days")
        self.fleetctl("revoke", "short")
        wait_for(lambda: "revoked" in self.as_ci("deploy", "--set=site", "V=2").err)
        for self.login in self.login[:-200], "":
            self.assertIn("FLEETCTL_LOGIN is not the whole line", self.as_ci("whoami").err)

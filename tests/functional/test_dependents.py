# SPDX-License-Identifier: Apache-2.0
"""An app that uses no variable, has no Restart=, and is restarted by systemd with a proxy of another set."""

from harness import TTL_S, wait_for
from test_deploy import DEPLOYABLE, versioned
from test_needed_services import GLOBAL, NEEDS_DATABASE, NEEDS_PROXY, SLOW
from tiers import trixie
from updates import EXITS_1, EXITS_1_SOON, FOLDER, SCRATCH, UpdateTest, if_marked, job, server

QUICK = ["HealthyFor=1s"]
NO_LIMIT = ["StartLimitIntervalSec=0"]
RETRIES_S = 90
STAYS_DOWN = "app.service has been stopped, and stays down"
IS_DOWN = "app.service is down since"
NAMES_PROTOCOL = f"ExecStartPre=/bin/sh -c 'echo $$VERSION >{SCRATCH}/protocol'"
HAS_PROTOCOL = f"grep -qvx 2 {SCRATCH}/protocol"  # version 2 of the proxy breaks the app


def beside(*needed):
    return [line for name in needed for line in (f"Requires={name}.service", f"After={name}.service")] + NO_LIMIT


class DependentsTest(UpdateTest):
    def apply_proxy(self, version, *flags, code=0, service=(), fleet=QUICK):
        return self.apply({"fleet.set": DEPLOYABLE, "proxy.service": versioned(server(0, unit=NO_LIMIT, service=service, fleet=fleet))},
                          f"--var=V={version}", *flags, code=code)

    def apply_others(self, *flags, code=0, **files):
        self.apply({"fleet.set": "other\n", **{f"{name}.service": text for name, text in files.items()}}, *flags, code=code)

    def load(self, name, text):
        self.put_folder({f"{name}.service": text})
        self.fleetctl("load", "--replace", f"{FOLDER}/{name}.service")

    def deploy_site(self, argument, code=0):
        return self.fleetctl("deploy", "--set=site", argument, code=code)

    def assert_returns(self, expected):
        self.unmark("down")
        names = {f"{name}.service" for name, _ in expected}
        self.assert_alive(expected, timeout_s=RETRIES_S)
        wait_for(lambda: all(state["systemdActiveState"] == "active" for state in self.cluster.states() if state["name"] in names and state.get("due")),
                 what="their machines have reported that")

    def assert_names_app(self, *arguments):
        """The app is down, but not only because of the command. So its exit code may be either."""
        done = self.desk.fleetctl(*arguments, timeout_s=120)
        self.assertIn("app.service is down", done.out + done.err)


class InEachState(DependentsTest):
    """What the app is doing when the update begins. Each state has an app of its own."""

    proxy_options = QUICK

    def setUp(self):
        super().setUp()
        self.give_proxy(1)

    def give_proxy(self, version, *flags, code=0):
        return self.apply_proxy(version, *flags, code=code, service=[NAMES_PROTOCOL], fleet=self.proxy_options)

    def app(self, fault="true", unit=(), service=(), code=1):
        return server(0, f"{fault}; {HAS_PROTOCOL} || exit {code}", unit=[*NEEDS_PROXY, *unit], service=service, fleet=QUICK)

    def await_app(self, name, holds):
        wait_for(lambda: holds(self.desk.api("GET", f"/fleet/v1/state?facts=true&unitName={name}.service").body["states"][0]), 30, f"the state of {name}")

    def crash(self, *names):
        self.desk.exec("systemctl", "kill", "--signal=KILL", *names).ok()

    def apply_proxy_after_migration(self):
        self.apply({"fleet.set": DEPLOYABLE, "migrate.service": versioned(job(0, service=["Type=oneshot", SLOW])),
                    "proxy.service": versioned(server(0, unit=NO_LIMIT, service=[NAMES_PROTOCOL], fleet=[*self.proxy_options, "WaitFor=migrate.service"]))},
                   "--var=V=1")

    def begin_migration(self, argument):
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", argument)
        wait_for(lambda: "start-pre" in self.fleetctl("list-units", "--fields=sub", "migrate.service"), 30)
        return deployment

    def test_apps_that_the_update_breaks_are_named_and_return(self):
        until_restart = f"ExecStartPre=/bin/sh -c 'while test -e {SCRATCH}/slow && {HAS_PROTOCOL}; do sleep 0.1; done; rm -f {SCRATCH}/slow'"
        apps = {
            "plain": self.app(),
            "starting": self.app(service=[until_restart]),
            "exiting": self.app(unit=["ConditionPathExists=/"], code=0),
            "hanging": server(0, unit=NEEDS_PROXY, service=["Restart=always", f"ExecStartPre=/bin/sh -c '{HAS_PROTOCOL} || sleep 1000'"],
                              fleet=[*QUICK, "UpdateTimeout=5s"]),
            # These two have not passed since their crashes.
            "recovered": self.app(if_marked("once", f"rm {SCRATCH}/once; exit 1"), service=["Restart=always"]),
            "pausing": self.app(service=["Restart=always", "RestartSec=4"]),
        }
        self.apply_others(**apps)
        self.mark("once")
        self.mark("slow")
        self.crash("hanging", "recovered", "pausing")
        self.desk.exec("systemctl", "restart", "--no-block", "starting").ok()
        self.await_app("recovered", lambda state: state.get("restarts") == 2 and state["systemdSubState"] == "running")
        self.await_app("hanging", lambda state: state.get("restarts") and state["systemdSubState"] == "running")
        self.await_app("starting", lambda state: state["systemdSubState"] == "start-pre")

        said = self.give_proxy(2, "--no-revert", code=1)
        for name in "plain", "starting", "exiting", "hanging":
            self.assertIn(f"{name}.service is down since", said)
        self.give_proxy(1)
        self.assert_returns([(name, 0) for name in apps] + [("proxy", 1)])

    def test_apps_that_are_not_launched_services(self):
        socket = "[Socket]\nListenStream=127.0.0.1:{}\n"
        self.load("pulled", self.app())
        self.load("batch", self.app(code=0))
        self.apply({"fleet.set": "other\n", "front.service": server(0, unit=["Wants=pulled.service batch.service"], fleet=QUICK),
                    "woken.service": self.app(), "woken.socket": socket.format(8001), "idle.service": server(0),
                    "idle.socket": "\n".join(["[Unit]", "DefaultDependencies=no", *NEEDS_PROXY, socket.format(8002), f"ExecStartPre=/bin/{HAS_PROTOCOL}\n"])})
        self.desk.exec("systemctl", "start", "woken").ok()
        self.fleetctl("stop", "woken.service")
        self.desk.exec("systemctl", "start", "woken").ok()
        self.await_app("woken", lambda state: state["systemdSubState"] == "running")

        said = self.give_proxy(2, "--no-revert", code=1)
        for name in "pulled.service", "woken.service", "idle.socket":
            self.assertIn(f"{name} is down since", said)
        self.assertNotIn("batch.service", said)
        self.assertEqual([0, 0], self.runs_of("batch"))
        self.deploy_site("V=3")
        self.desk.exec("systemctl", "is-active", "idle.socket").ok()

    def begin_crash_loops(self, **apps):
        self.apply_others(**apps)
        self.mark("down")
        self.crash(*apps)
        for name in apps:
            self.await_app(name, lambda state: state.get("restarts", 0) > 1)

    def test_apps_in_crash_loops_fail_no_deployment(self):
        self.apply_proxy_after_migration()
        self.begin_crash_loops(quick=self.app(if_marked("down", EXITS_1_SOON), service=["Restart=always"]),
                               slow=self.app(if_marked("down", "sleep 2; exit 1"), service=["Restart=always", "ExecStopPost=/bin/sleep 0.7"]))
        deployment = self.begin_migration("V=3")
        self.await_app("slow", lambda state: state["systemdSubState"] == "running")
        self.unmark("slow")
        self.assertEqual(0, deployment.wait(), deployment.said())
        self.deploy_site("V=4")

    @trixie
    def test_it_is_in_a_crash_loop_and_its_next_start_is_queued(self):
        self.load("prepare", job(0, unit=NO_LIMIT, service=["Type=oneshot", SLOW]))
        self.begin_crash_loops(app=self.app(if_marked("down", EXITS_1_SOON), unit=["Wants=prepare.service", "After=prepare.service"],
                                            service=["Restart=always"]))
        self.mark("slow")
        wait_for(lambda: "start-pre" in self.desk.exec("systemctl", "show", "-P", "SubState", "prepare").ok(), 30)
        self.await_app("app", lambda state: state["systemdSubState"] == "auto-restart-queued")
        deployment = self.begin("deploy", "--set=site", "V=3")
        wait_for(lambda: ("proxy", 3) in self.starts(), 30)
        self.unmark("slow")
        self.assertEqual(0, deployment.wait(), deployment.said())

        self.mark("slow")
        wait_for(lambda: "start-pre" in self.desk.exec("systemctl", "show", "-P", "SubState", "prepare").ok(), 30)
        self.desk.exec("systemctl", "stop", "app").ok()
        self.await_app("app", lambda state: state["systemdActiveState"] == "inactive")
        self.unmark("slow")

    def test_it_is_started_later(self):
        self.load("app", self.app())
        self.apply_proxy_after_migration()
        deployment = self.begin_migration("V=2")
        self.fleetctl("start", "app")
        self.unmark("slow")
        self.assertEqual(1, deployment.wait())
        self.assert_returns([("app", 0), ("proxy", 1)])

    def test_an_admin_stops_it_during_the_wait(self):
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[SLOW], fleet=QUICK))
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: "launched on" in deployment.said(), 30)
        self.fleetctl("stop", "app")
        self.unmark("slow")
        self.assertEqual(0, deployment.wait(), deployment.said())
        self.assert_alive([("proxy", 2)])
        self.assertEqual([0], self.runs_of("app"))


class InEachStateBesideAGlobalUnit(InEachState):
    proxy_options = GLOBAL


class OfASingleUnit(DependentsTest):
    def test_no_deployment_succeeds_while_the_app_is_down(self):
        self.apply_proxy(1, fleet=["HealthyFor=0"])
        self.apply_others(app=server(0, if_marked("down", EXITS_1_SOON), unit=NEEDS_PROXY))
        self.deploy_site("V=2")
        self.assertEqual([0, 0], self.runs_of("app"))

        self.mark("down")
        for argument in ("V=3", "V=2", "--rollback"):
            self.assertIn(IS_DOWN, self.deploy_site(argument, code=1))
        self.assertIn("proxy.service", self.desk.fleetctl("why", "app").out)
        self.assert_returns([("app", 0), ("proxy", 2)])
        self.deploy_site("V=3")

    def test_the_app_needs_the_proxy_through_units_of_the_machine(self):
        for name, needed in ("inner", "proxy"), ("outer", "inner"):
            path = self.desk.root / f"run/systemd/system/{name}.service"
            path.write_text(server(0, unit=beside(needed)))
            self.addCleanup(path.unlink)
        self.apply_proxy(1, service=["ExecStartPre=test ${VERSION} != 2"])
        self.apply_others(app=server(0, if_marked("down", "exit 1"), unit=beside("outer"), fleet=QUICK))
        for argument, code, version in ("V=2", 1, 1), ("V=3", 0, 3):
            self.deploy_site(argument, code=code)
            self.assert_alive([("app", 0), ("inner", 0), ("outer", 0), ("proxy", version)])
        self.apply_proxy(4, code=1, service=["ExecStartPre=false"])
        self.assert_alive([("app", 0), ("inner", 0), ("outer", 0), ("proxy", 3)])

        self.mark("down")
        self.apply_proxy(5, code=1)
        self.unmark("down")
        self.fleetctl("rollback", "proxy")
        self.assert_alive([("app", 0), ("inner", 0), ("outer", 0), ("proxy", 3)])

    def test_a_build_that_breaks_only_the_app(self):
        self.apply_proxy(1, service=[NAMES_PROTOCOL])
        self.apply_others(app=server(0, f"grep -qx 1 {SCRATCH}/protocol || exit 0", unit=NEEDS_PROXY, fleet=QUICK))
        self.deploy_site("V=2", code=1)
        self.assert_alive([("app", 0), ("proxy", 1)])

    def test_an_app_that_has_recovered_keeps_its_process(self):
        self.apply_proxy(1, fleet=["HealthyFor=3s"])
        self.apply_others(app=server(0, if_marked("once", f"rm {SCRATCH}/once; sleep 0.5; exit 1"), unit=NEEDS_PROXY, service=["Restart=always"], fleet=QUICK))
        self.assert_alive([("app", 0), ("proxy", 1)])
        self.mark("once")
        self.deploy_site("V=2")
        self.assertEqual([0, 0, 0], self.runs_of("app"))
        self.deploy_site("V=3")
        self.deploy_site("V=4")

    def test_no_apply_succeeds_while_the_app_is_down(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        self.assertIn(IS_DOWN, self.apply_proxy(2, service=["ExecStartPre=/bin/false"], code=1))
        self.assert_alive([("proxy", 1)])
        for _ in "changes the proxy", "has nothing to do":
            self.assertIn(IS_DOWN, self.apply_proxy(3, code=1))
            self.assert_alive([("proxy", 3)])
        self.assert_returns([("app", 0), ("proxy", 3)])
        self.assertIn("Nothing to do", self.apply_proxy(3))

    def test_the_proxy_fails_while_the_app_is_awaited(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[SLOW], fleet=QUICK))
        self.apply_proxy(1)
        for command in (["apply", "--var=V=2", FOLDER], ["deploy", "--set=site", "V=3"]):
            self.mark("slow")
            update = self.begin(*command)
            wait_for(lambda: "launched on" in update.said(), 30)
            self.kill(*self.processes())
            self.unmark("slow")
            self.assertEqual(1, update.wait(), update.said())
            self.assert_alive([("app", 0), ("proxy", 1)])

    def test_an_app_that_systemd_stops_as_unneeded(self):
        self.apply_proxy(1, service=["[Unit]", "Wants=app.service"])
        self.apply_others(app=server(0, unit=[*NEEDS_PROXY, "StopWhenUnneeded=yes"], fleet=QUICK))
        self.assert_alive([("app", 0), ("proxy", 1)])
        self.apply_proxy(2)
        self.assert_alive([("proxy", 2)])

    def test_an_app_that_had_failed_by_itself_blocks_nothing(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        self.kill(self.assert_alive([("app", 0), ("proxy", 1)])[0])
        self.deploy_site("V=2")

    def test_an_admins_release_does_not_end_the_retries(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=beside("middle"), fleet=QUICK), middle=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        self.deploy_site("V=2", code=1)
        self.apply_proxy(3, code=1)
        self.assert_returns([("app", 0), ("middle", 0), ("proxy", 3)])

    def begin_slowly(self):
        self.apply_proxy(1, service=[SLOW])
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: "start-pre" in self.fleetctl("list-units", "--fields=sub", "proxy.service"), 30)
        return deployment

    def test_an_apply_that_takes_the_place_of_the_deployment(self):
        deployment = self.begin_slowly()
        self.assertIn(IS_DOWN, self.apply_proxy(3, code=1))
        self.assertEqual(1, deployment.wait())
        self.assert_returns([("app", 0), ("proxy", 3)])

    def test_the_next_owner_knows_of_the_app(self):
        deployment = self.begin_slowly()
        self.desk.exec("pkill", "-KILL", "-f", "fleetctl.*resume-update").ok()
        self.unmark("slow")
        self.assertEqual(1, deployment.wait())
        self.assert_returns([("app", 0), ("proxy", 1)])

    def test_the_next_owner_owes_nothing_to_an_app_whose_first_start_fails(self):
        self.apply_proxy(1, service=[SLOW, NAMES_PROTOCOL])
        self.load("app", server(0, f"{HAS_PROTOCOL} || exit 1", unit=NEEDS_PROXY, fleet=QUICK))
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: "start-pre" in self.fleetctl("list-units", "--fields=sub", "proxy.service"), 30)
        self.fleetctl("start", "--no-block", "app")
        self.desk.exec("pkill", "-STOP", "-f", "fleetctl.*resume-update").ok()
        self.unmark("slow")
        wait_for(lambda: "failed" in self.fleetctl("list-units", "--fields=sub", "app.service"), 30)
        self.desk.exec("pkill", "-KILL", "-f", "fleetctl.*resume-update").ok()
        self.assertEqual(0, deployment.wait())
        self.assert_alive([("proxy", 2)])

    def test_oneshots_that_the_app_pulls_in(self):
        self.apply_proxy(1)
        self.load("prepare", job(0, if_marked("down", "exit 1"), unit=NO_LIMIT))
        self.apply_others(app=server(0, unit=beside("proxy", "prepare", "check"), fleet=QUICK), check=job(0, if_marked("down", "exit 1"), unit=NO_LIMIT))
        self.mark("down")
        self.assertIn(IS_DOWN, self.deploy_site("V=2", code=1))
        self.unmark("down")
        self.fleetctl("start", "app")
        self.assert_alive([("app", 0), ("proxy", 1)])

    def test_no_retry_runs_a_job_that_an_admin_has_stopped(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=beside("proxy", "migrate"), service=[NEEDS_DATABASE], fleet=QUICK), migrate=job(0, unit=NO_LIMIT))
        self.mark("down")
        self.deploy_site("V=2", code=1)
        self.fleetctl("stop", "migrate")
        self.load("migrate", job(1, unit=NO_LIMIT))
        self.unmark("down")
        self.assert_names_app("deploy", "--set=site", "V=1")
        self.assertNotIn(1, self.runs_of("migrate"))
        self.fleetctl("stop", "app")
        self.deploy_site("V=2")
        self.assert_alive([("proxy", 2)])

    def test_nor_one_that_was_only_loaded(self):
        self.apply_proxy(1)
        self.load("migrate", job(0, unit=NO_LIMIT))
        self.apply_others(app=server(0, unit=beside("proxy", "migrate"), service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        self.deploy_site("V=2", code=1)
        self.fleetctl("stop", "migrate")
        runs = self.runs_of("migrate")
        self.assert_names_app("deploy", "--set=site", "V=1")
        self.assertEqual(runs, self.runs_of("migrate"))
        self.fleetctl("destroy", "app")
        self.deploy_site("V=1")

    def test_the_retries_repeat_no_migration(self):
        seed = job(0, if_marked("down", "exit 1"), unit=NEEDS_PROXY, service=["Type=oneshot", "RemainAfterExit=yes"])
        self.apply({"fleet.set": DEPLOYABLE, "migrate.service": versioned(job(0, unit=NO_LIMIT)),
                    "proxy.service": versioned(server(0, unit=[*NO_LIMIT, "After=migrate.service"], fleet=QUICK)),
                    "app.service": server(0, unit=beside("proxy", "migrate"), service=[NEEDS_DATABASE], fleet=QUICK)}, "--var=V=1")
        self.apply_others(seed=seed)
        self.mark("down")
        self.deploy_site("V=2", code=1)
        seeded = self.runs_of("seed")
        self.assert_returns([("app", 0), ("proxy", 1)])
        self.assertEqual(([1, 2], seeded), (self.runs_of("migrate"), self.runs_of("seed")))

    def test_a_secret_keeps_its_new_value(self):
        def set_secret(value):
            return self.desk.exec("sh", "-c", f"echo {value} | fleetctl secret set proxy-key")

        self.desk.exec("fleetd", "secrets-key", "create").ok()
        set_secret("first").ok()
        self.addCleanup(wait_for, lambda: self.desk.fleetctl("secret", "remove", "proxy-key").rc == 0, 60, "the secret is removed")
        self.addCleanup(self.fleetctl, "destroy", "app", "proxy")
        self.apply_proxy(1, fleet=[*QUICK, "Secret=proxy-key"])
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK))
        self.mark("down")
        said = set_secret("second")
        self.assertEqual(1, said.rc, str(said))
        self.assertIn("has the new value, but a unit that requires", said.err)
        self.assertEqual([1, 1], self.runs_of("proxy"))

    def test_a_loaded_service_between_the_two(self):
        self.apply_proxy(1, service=["ExecStartPre=/bin/test ${VERSION} != 2"])
        self.load("middle", server(0, unit=NEEDS_PROXY))
        self.apply_others(app=server(0, unit=beside("proxy", "middle"), fleet=QUICK))
        self.deploy_site("V=2", code=1)
        self.assert_alive([("app", 0), ("middle", 0), ("proxy", 1)])

    def test_updates_of_the_apps_own_set(self):
        def app(version):
            return server(version, if_marked("down", "exit 1"), unit=NEEDS_PROXY, fleet=QUICK)

        self.apply_proxy(1)
        self.apply_others(app=app(0))
        self.mark("down")
        self.deploy_site("V=2", code=1)
        self.apply_others("--no-revert", app=app(7), code=1)
        self.deploy_site("V=1")
        self.assertEqual(["app"], self.started_with(7))
        self.unmark("down")
        self.apply_others(app=app(0))
        self.assert_alive([("app", 0), ("proxy", 1)])

    def test_the_stop_of_a_sockets_service_ends_the_retries(self):
        self.apply_proxy(1)
        self.apply({"fleet.set": "other\n", "app.service": server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=QUICK),
                    "app.socket": "[Socket]\nListenStream=127.0.0.1:8001\n"})
        self.desk.exec("systemctl", "start", "app").ok()
        wait_for(lambda: "running" in self.fleetctl("list-units", "--fields=sub", "app.service"), 10)
        self.deploy_site("V=2")
        self.mark("down")
        self.deploy_site("V=3", code=1)
        self.fleetctl("stop", "app.service")
        self.deploy_site("V=3")

    def test_a_bound_app_returns_although_it_was_down_before_the_crash_was_over(self):
        self.apply_proxy(1, service=["Restart=always", "ExecStopPost=/bin/sleep 0.5"])
        self.apply_others(app=server(0, unit=["BindsTo=proxy.service", "After=proxy.service"], fleet=QUICK))
        self.kill(self.assert_alive([("app", 0), ("proxy", 1)])[1])
        wait_for(lambda: len(self.runs_of("app")) == 2, what="the app has returned")

    def test_a_service_that_conflicts_with_the_app_is_reverted(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, fleet=QUICK))
        self.assertIn("cannot run beside app.service", self.apply_proxy(2, service=["[Unit]", "Conflicts=app.service"], code=1))
        self.assert_alive([("app", 0), ("proxy", 1)])

    def test_a_repeated_apply_still_awaits_the_app(self):
        self.apply_proxy(1, fleet=["HealthyFor=0"])
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[SLOW, NEEDS_DATABASE], fleet=QUICK))
        self.apply_proxy(1, fleet=["HealthyFor=0"])
        self.mark("slow")
        self.mark("down")
        first = self.begin("apply", "--var=V=2", FOLDER)
        wait_for(lambda: "launched on" in first.said(), 30)
        second = self.begin("apply", "--var=V=2", FOLDER)
        wait_for(lambda: "Joining" in second.said(), 30)
        self.unmark("slow")
        self.assertEqual((1, 1), (first.wait(), second.wait()))


class OfNamedUnits(DependentsTest):
    """restart and start --replace."""

    def start(self, *flags, code=0, **files):
        self.put_folder({f"{name}.service": text for name, text in files.items()})
        return self.fleetctl("start", *flags, *(f"{FOLDER}/{name}.service" for name in files), code=code)

    def test_an_app_that_has_reached_its_start_limit_is_started_again(self):
        self.start(proxy=server(1, unit=NO_LIMIT), app=server(0, unit=[*NEEDS_PROXY[:2], "StartLimitBurst=1", "StartLimitIntervalSec=1h"], fleet=QUICK))
        self.fleetctl("restart", "proxy.service")
        self.assert_alive([("app", 0), ("proxy", 1)])
        self.start("--replace", proxy=server(2, unit=NO_LIMIT))
        self.assert_alive([("app", 0), ("proxy", 2)])

    def test_an_app_that_stays_down_fails_the_command(self):
        self.start(proxy=server(1, unit=NO_LIMIT), app=server(0, if_marked("down", EXITS_1_SOON), unit=NEEDS_PROXY, fleet=QUICK))
        for command in (lambda: self.fleetctl("restart", "proxy.service", code=1), lambda: self.start("--replace", code=1, proxy=server(2, unit=NO_LIMIT))):
            self.mark("down")
            self.assertIn(IS_DOWN, command())
            self.assertIn(IS_DOWN, self.fleetctl("restart", "proxy.service", code=1))
            self.unmark("down")
            self.fleetctl("start", "--healthy-for=1", "app.service")
        self.assert_alive([("app", 0), ("proxy", 2)])

    def test_an_app_must_outlast_the_run_that_has_failed(self):
        self.start(proxy=server(1, unit=NO_LIMIT), app=server(0, if_marked("down", "sleep 2; exit 1"), unit=NEEDS_PROXY, fleet=QUICK))
        self.mark("down")
        self.start("--replace", proxy=server(2, unit=NO_LIMIT, fleet=["HealthyFor=3s"]), code=1)

    def test_a_second_restart_brings_back_the_app_that_the_first_has_left_down(self):
        refuses = f"ExecStartPre=/usr/bin/test ! -e {SCRATCH}/down"
        for kind, text in (("service", server(1, unit=NO_LIMIT, service=[refuses])), ("job", job(1, service=["Type=oneshot", refuses], unit=NO_LIMIT))):
            with self.subTest(kind):
                self.start(proxy=text, app=server(0, unit=NEEDS_PROXY, fleet=QUICK))
                self.assertNotIn("app.service", self.fleetctl("restart", "proxy.service"))
                self.mark("down")
                self.assertIn(IS_DOWN, self.fleetctl("restart", "proxy.service", code=1))
                self.unmark("down")
                self.fleetctl("restart", "proxy.service")
                self.assertTrue(self.desk.is_active("app.service"))
                self.fleetctl("destroy", "proxy.service", "app.service")

    def test_a_restart_runs_no_failed_job_again_that_an_app_requires(self):
        self.start(proxy=server(1, unit=NO_LIMIT, fleet=QUICK))
        self.start(setup=job(1, EXITS_1), code=1)
        self.start(app=server(0, unit=beside("proxy", "setup"), fleet=QUICK), code=1)
        n_runs = self.starts().count(("setup", 1))
        self.fleetctl("restart", "proxy.service")
        self.assertEqual(self.starts().count(("setup", 1)), n_runs)

    def test_an_update_mounts_no_file_system_that_was_stopped(self):
        self.put_folder({"srv-files.mount": "[Mount]\nWhat=tmpfs\nWhere=/srv/files\nType=tmpfs\n"})
        self.fleetctl("start", f"{FOLDER}/srv-files.mount")
        self.start(proxy=server(1, unit=NO_LIMIT, fleet=QUICK), app=server(0, unit=[*NEEDS_PROXY, "RequiresMountsFor=/srv/files"], fleet=QUICK))
        self.fleetctl("stop", "srv-files.mount")
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/app.service")["active"] == "inactive", what="the stop is reported")
        self.assertIn(STAYS_DOWN, self.apply_proxy(2))
        self.assertEqual(self.desk.exec("systemctl", "is-active", "srv-files.mount", "app").out.split(), ["inactive"] * 2)

    def test_a_unit_that_is_gone_is_not_pulled_in_again(self):
        for command in ("unload", "destroy"):
            with self.subTest(command):
                self.start(helper=server(1), app=server(0, unit=["Wants=helper.service", *NO_LIMIT], fleet=QUICK))
                self.fleetctl(command, "helper.service")
                self.fleetctl("restart", "app.service")
                self.assertEqual(self.desk.show("helper.service", "LoadState"), "not-found")
                self.assert_alive([("app", 0)])

    def test_the_restart_of_a_job_awaits_the_app_that_requires_it(self):
        self.start(proxy=job(1, unit=NO_LIMIT), app=server(0, if_marked("down", EXITS_1_SOON), unit=NEEDS_PROXY, fleet=QUICK))
        self.fleetctl("restart", "proxy.service")
        self.assert_alive([("app", 0)])
        self.mark("down")
        self.assertIn(IS_DOWN, self.fleetctl("restart", "proxy.service", code=1))

    def test_a_load_stops_both(self):
        self.start(proxy=server(1, unit=NO_LIMIT), app=server(0, unit=NEEDS_PROXY, fleet=QUICK))
        self.load("proxy", server(2, unit=NO_LIMIT))
        self.assert_alive([])


class OfAGlobalUnit(DependentsTest):
    n_machines = 2

    def test_a_deployment_of_the_former_tag_does_not_end_the_retries(self):
        self.apply_proxy(1, fleet=GLOBAL)
        self.load("prepare", job(0, unit=NO_LIMIT, fleet=["Global=true"]))
        self.apply_others(app=server(0, unit=beside("proxy", "prepare"), service=[NEEDS_DATABASE], fleet=GLOBAL))
        self.mark("down")
        self.deploy_site("V=2", code=1)
        survivor = self.assert_alive([("app", 0)] + [("proxy", 1)] * 2)[:1]
        for argument in ("--rollback", "V=1"):
            self.assertIn(IS_DOWN, self.deploy_site(argument, code=1))
        self.assert_returns([("app", 0)] * 2 + [("proxy", 1)] * 2)
        self.assert_untouched(survivor)


class OfAJob(DependentsTest):
    n_machines = 2

    def start(self, fleet):
        refuses = f"ExecStartPre=/usr/bin/test ! -e {SCRATCH}/bad"
        self.apply_others(proxy=job(1, service=["Type=oneshot", refuses], unit=NO_LIMIT, fleet=fleet),
                          app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=[*QUICK, *fleet]))

    def test_the_restart_of_a_global_one_stops_at_the_first_app_that_stays_down(self):
        self.start(["Global=true"])
        self.fleetctl("restart", "proxy.service")
        both = self.assert_alive([("app", 0)] * 2)
        self.mark("down")
        self.fleetctl("restart", "proxy.service", code=1)
        self.assertIn(self.assert_alive([("app", 0)])[0], both)

    def test_a_second_restart_awaits_the_app_that_the_first_has_left_down(self):
        self.start(["Global=true"])
        for is_broken in (False, True):
            self.mark("bad")
            self.fleetctl("restart", "proxy.service", code=1)
            self.unmark("bad")
            if is_broken:
                self.mark("down")
            self.fleetctl("restart", "proxy.service", code=int(is_broken))
            self.assert_alive([("app", 0)] * (2 - is_broken))


class OnALostMachine(DependentsTest):
    n_machines = 2
    ttl_s = TTL_S

    def begin_on_last(self):
        self.fleetctl("drain", self.desk.id)
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[SLOW, NEEDS_DATABASE], fleet=[*QUICK, "MachineOf=proxy.service"]))
        self.fleetctl("undrain", self.desk.id)
        self.assert_alive([("app", 0), ("proxy", 1)], self.machines[1:])

    def test_while_the_app_is_awaited(self):
        self.begin_on_last()
        self.mark("slow", self.machines[1:])
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: "launched on" in deployment.said(), 30)
        self.machines[1].power_off()
        self.assertEqual(1, deployment.wait(), deployment.said())
        self.assert_returns([("app", 0), ("proxy", 1)])

    def test_while_the_app_is_retried(self):
        self.begin_on_last()
        self.mark("down")
        self.deploy_site("V=2", code=1)
        self.machines[1].power_off()
        wait_for(lambda: ("proxy", 1) in self.starts(), 30, "the failover")
        self.machines[1].power_on()
        self.unmark("down")
        self.fleetctl("start", "app")
        self.assert_alive([("app", 0), ("proxy", 1)], timeout_s=30)

    def test_a_copy_of_a_global_unit_blocks_no_deployment(self):
        self.apply_proxy(1, fleet=GLOBAL)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=GLOBAL))
        self.mark("down", self.machines[1:])
        self.deploy_site("V=2", code=1)
        self.unmark("down")
        self.machines[1].power_off()
        self.cluster.wait_for_machines([self.desk], 30)
        self.deploy_site("V=3")
        self.machines[1].power_on()
        self.assert_alive([("app", 0)] * 2 + [("proxy", 3)] * 2, timeout_s=60)


class OfAUnitThatMoves(DependentsTest):
    n_machines = 2

    def check_app_cannot_follow(self, proxy, fleet):
        def files(machine):
            return {f"{proxy.rstrip('1')}.service": server(1, unit=NO_LIMIT, fleet=[*QUICK, *fleet, f"MachineID={machine.id}"])}

        first, last = self.machines
        self.apply(files(first))
        self.apply_others(app=server(0, unit=beside(proxy), fleet=[*QUICK, f"MachineOf={proxy}.service", "Conflicts=cache.service"]),
                          cache=server(0, fleet=[*QUICK, f"MachineID={last.id}"]))
        self.assertIn("app.service", self.apply(files(last), code=1))
        self.apply(files(first))
        self.assert_alive([("app", 0), ("cache", 0), (proxy, 1)], timeout_s=30)

    def test_an_app_that_stays_behind_returns_with_the_proxy_but_not_after_an_unload(self):
        def files(machine):
            return {"proxy.service": server(1, unit=NO_LIMIT, fleet=[*QUICK, f"MachineID={machine.id}"])}

        first, last = self.machines
        self.apply(files(first))
        self.apply_others(app=server(0, unit=NEEDS_PROXY, fleet=[*QUICK, f"MachineID={first.id}"]))
        self.assertIn(IS_DOWN, self.apply(files(last), code=1))
        self.apply(files(first))
        self.assert_alive([("app", 0), ("proxy", 1)])

        self.fleetctl("unload", "proxy")
        wait_for(lambda: "left" not in (self.cluster.record("placement/proxy.service") or {}), what="its earlier move is forgotten")
        self.apply(files(first))
        self.assert_alive([("proxy", 1)])
        self.assertNotIn("due", self.cluster.record(f"state/{first.id}/app.service"))

    def test_a_single_unit(self):
        self.check_app_cannot_follow("proxy", [])

    def test_an_instance(self):
        self.check_app_cannot_follow("proxy@1", ["Instances=1"])

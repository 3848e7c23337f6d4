# SPDX-License-Identifier: Apache-2.0
"""Updates while an app is down for a backup: because the backup has Conflicts= on it, or because an admin has stopped what it needs."""

import signal

from harness import TTL_S, wait_for
from test_dependents import IS_DOWN, NO_LIMIT, QUICK, STAYS_DOWN, DependentsTest, beside
from test_deploy import DEPLOYABLE, versioned
from test_needed_services import NEEDS_PROXY
from tiers import trixie
from updates import EXITS_1, EXITS_1_SOON, FOLDER, SCRATCH, if_marked, job, server

# It runs until the test lets it go, and leaves a file only if nothing has ended it.
BACKS_UP = f"until test -e {SCRATCH}/go; do sleep 0.1; done; touch {SCRATCH}/saved"
WAITS = "waits for backup.service (Conflicts=), which has not finished"
WAS_STOPPED = "has been stopped, and stays down"
RETURNS_LATER = "app.service is down, and its machine starts it as soon as it can"


def backup(excluded, **sections):
    return job(1, BACKS_UP, unit=[f"Conflicts={excluded}", f"After={excluded}"], **sections)


class BackupTest(DependentsTest):
    def put_on_machine(self, name, text):
        path = self.desk.root / "run/systemd/system" / name
        path.write_text(text)
        self.addCleanup(self.desk.exec, "systemctl", "daemon-reload")
        self.addCleanup(path.unlink)
        self.addCleanup(self.desk.exec, "systemctl", "stop", name)
        self.desk.exec("systemctl", "daemon-reload").ok()

    def await_down(self, name):
        def is_reported():
            state = self.cluster.record(f"state/{self.desk.id}/{name}.service")
            return state["active"] in ("inactive", "failed") and state["generation"] > 0

        wait_for(is_reported, what=f"{name} is reported as down")

    def await_due(self, name, state):
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/{name}.service").get("due") == state, 30, f"{name} is due")

    def begin_backup(self, stopped="app", started="backup"):
        self.desk.exec("systemctl", "start", "--no-block", started).ok()
        wait_for(lambda: ("backup", 1) in self.starts(), what="the backup runs")
        self.await_down(stopped)

    def finish_backup(self):
        self.assertIn(self.desk.show("backup.service", "SubState"), ("start", "running"))
        self.mark("go")
        wait_for((self.desk.root / SCRATCH[1:] / "saved").exists, what="the backup has finished")
        self.assertEqual([1], self.runs_of("backup"))

    def begin_waiting(self, *arguments, waits=WAITS):
        command = self.begin(*arguments)
        wait_for(lambda: waits in command.said() or command.process.poll() is not None, 30, "the command waits")
        self.assertIsNone(command.process.poll(), command.said())
        return command

    def assert_waits(self, *arguments):
        command = self.begin_waiting(*arguments)
        self.finish_backup()
        self.assertEqual(0, command.wait(), command.said())


class OfANeededUnit(BackupTest):
    """The app is in another set than the proxy, and is not changed."""

    def assert_stays_down(self, warning=STAYS_DOWN):
        self.await_down("app")
        runs = self.runs_of("app")
        for command in (["deploy", "--set=site", "V=2"], ["rollback", "proxy"], ["restart", "proxy"]):
            self.assertIn(warning, self.fleetctl(*command), command)
        self.assertIn(warning, self.apply_proxy(3))
        self.apply_proxy(4, code=1, service=["ExecStartPre=/bin/false"])
        self.assert_alive([("proxy", 3)])
        self.assertEqual(runs, self.runs_of("app"))

    def test_a_job_has_stopped_the_app(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=NEEDS_PROXY, fleet=QUICK))
        self.load("backup", backup("app.service"))
        self.begin_backup()
        self.assert_stays_down()
        self.finish_backup()

    def test_an_admin_has_stopped_a_database_of_the_machine(self):
        self.put_on_machine("db.service", server(0))
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=beside("proxy", "db"), fleet=QUICK))
        self.deploy_site("V=5")
        self.desk.exec("systemctl", "stop", "db").ok()
        self.assert_stays_down()

    def test_he_has_done_so_while_the_proxy_was_down(self):
        self.put_on_machine("db.service", server(0))
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=beside("proxy", "db"), fleet=QUICK))
        self.kill(self.assert_alive([("app", 0), ("db", 0), ("proxy", 1)])[2])
        self.desk.exec("systemctl", "stop", "db").ok()
        self.assert_stays_down()

    def test_a_job_that_the_app_requires_has_failed(self):
        self.apply_proxy(1)
        self.apply_others(setup=job(1, EXITS_1), code=1)
        self.put_folder({"app.service": server(0, unit=beside("proxy", "setup"), fleet=QUICK)})
        self.fleetctl("start", f"{FOLDER}/app.service", code=1)
        runs = self.runs_of("setup")
        self.assert_stays_down(warning="")
        self.assertEqual(runs, self.runs_of("setup"))

    def test_an_app_that_went_down_with_the_proxy_returns_after_the_backup(self):
        self.apply_proxy(1)
        self.apply_others(app=server(0, unit=["BindsTo=proxy.service", "After=proxy.service"], fleet=QUICK),
                          front=server(0, unit=beside("app"), fleet=QUICK))
        self.load("backup", backup("app.service"))
        self.kill(self.assert_alive([("app", 0), ("front", 0), ("proxy", 1)])[2])
        self.begin_backup()
        deployment = self.begin("deploy", "--set=site", "V=2")
        self.await_due("app", "run")
        self.finish_backup()
        self.assertEqual(0, deployment.wait(), deployment.said())
        self.assert_alive([("app", 0), ("front", 0), ("proxy", 2)], timeout_s=10)


class OfTheAppItself(BackupTest):
    def apply_app(self, text=None, **files):
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(text or server(0, unit=NO_LIMIT, fleet=QUICK)),
                    **{f"{name}.service": text for name, text in files.items()}}, "--var=V=1")

    @trixie
    def test_an_apply_without_changes_waits(self):
        self.put_on_machine("backup.service", backup("app.service"))
        self.apply_app()
        self.begin_backup()
        self.assert_waits("apply", "--var=V=1", FOLDER)
        self.assert_alive([("app", 1)])

    def test_a_deployment_waits_and_only_the_app_names_the_conflict(self):
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["OnSuccess=app.service"]))
        self.apply_app(server(0, unit=["Conflicts=backup.service", "Before=backup.service"], fleet=QUICK))
        self.begin_backup()
        self.assert_waits("deploy", "--set=site", "V=2")
        self.assert_alive([("app", 2)])
        self.assertEqual([1, 2], self.runs_of("app"))

    def test_a_timers_service_has_stopped_a_database_of_the_machine(self):
        self.put_on_machine("db.service", server(0))
        self.put_on_machine("backup.service", backup("db.service", service=[]))
        self.put_on_machine("backup.timer", "[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n")
        self.apply_app(server(0, unit=beside("db"), fleet=QUICK))
        self.begin_backup(started="backup.timer")
        self.assert_waits("apply", "--var=V=1", FOLDER)
        self.assert_alive([("app", 1), ("db", 0)])

    def test_the_backup_requires_a_target_that_has_the_conflict(self):
        self.put_on_machine("offline.target", "[Unit]\nConflicts=app.service\nAfter=app.service\n")
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["Requires=offline.target", "After=offline.target"]))
        self.apply_app()
        self.begin_backup()
        self.assert_waits("deploy", "--set=site", "V=2")

    def test_a_running_app_keeps_its_process_if_a_restart_would_pull_in_the_stopped_unit(self):
        self.put_on_machine("backup.service", backup("worker.service"))
        self.apply_app(front=server(0, unit=[*beside("app"), "Wants=worker.service"], fleet=QUICK), worker=server(0, fleet=QUICK))
        self.begin_backup("worker")
        running = self.assert_alive([("app", 1), ("front", 0)])
        deployment = self.begin_waiting("deploy", "--set=site", "V=2")
        self.assert_untouched(running)
        self.finish_backup()
        self.assertEqual(0, deployment.wait(), deployment.said())
        self.assert_alive([("app", 2), ("front", 0), ("worker", 0)])

    def test_an_instance_that_scale_adds_waits(self):
        self.put_on_machine("db.service", server(0))
        self.put_on_machine("backup.service", backup("db.service"))
        self.apply({"app@.service": server(0, unit=["Wants=db.service"], fleet=[*QUICK, "Instances=1"]), "user.service": server(0, unit=beside("db"))})
        self.begin_backup("user")
        self.assert_waits("scale", "app@=2")
        self.assert_alive([("app@1", 0), ("app@2", 0), ("db", 0)])

    def test_a_wait_that_times_out_marks_nothing_as_failed_and_outlasts_fleetd(self):
        self.put_on_machine("backup.service", backup("app.service"))
        self.apply_app()
        self.begin_backup()
        self.assertIn("still waiting (for a run to end)", self.fleetctl("apply", "--block-attempts=1", "--var=V=2", FOLDER, code=1))
        self.assertNotIn("failed", self.fleetctl("history", "app"))
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.assert_waits("apply", "--var=V=2", FOLDER)
        self.assert_alive([("app", 2)])

    def test_a_deployment_that_times_out_brings_the_former_version_back_later(self):
        self.put_on_machine("backup.service", backup("app.service"))
        self.apply_app(server(0, unit=NO_LIMIT, fleet=[*QUICK, "UpdateTimeout=3s"]))
        self.begin_backup()
        self.assertIn(WAITS, self.deploy_site("V=2", code=1))
        self.finish_backup()
        self.assert_alive([("app", 1)], timeout_s=10)
        self.deploy_site("V=2")

    def test_start_ends_the_run_as_systemctl_does_and_stop_ends_the_wait(self):
        self.put_on_machine("backup.service", backup("app.service"))
        self.apply_app()
        self.begin_backup()
        update = self.begin_waiting("apply", "--var=V=1", FOLDER)
        self.fleetctl("stop", "app")
        self.assertEqual(1, update.wait(), update.said())
        update = self.begin_waiting("apply", "--var=V=1", FOLDER)
        self.fleetctl("start", "app")
        self.assert_alive([("app", 1)])
        self.assertNotEqual("start", self.desk.show("backup.service", "SubState"))

    def test_a_service_that_is_no_run_is_stopped_and_another_run_holds_nothing_up(self):
        self.put_on_machine("backup.service", job(1, BACKS_UP))
        self.put_on_machine("notice.service", server(0, unit=["Conflicts=app.service", "After=app.service"]))
        self.apply_app()
        self.desk.exec("systemctl", "start", "notice").ok()
        self.begin_backup()
        self.deploy_site("V=2")
        self.assert_alive([("app", 2)])
        self.finish_backup()

    def test_the_backup_starts_the_app_itself_and_waits_for_that(self):
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["Conflicts=app.service"], service=["Type=oneshot", "ExecStopPost=systemctl start app"]))
        self.apply_app()
        self.begin_backup()
        self.assert_waits("deploy", "--set=site", "V=2")
        self.assert_alive([("app", 2)])
        wait_for(lambda: self.desk.show("backup.service", "ActiveState") == "inactive", what="the backup has succeeded")

    def test_a_broken_version_is_reverted_after_the_wait(self):
        self.put_on_machine("backup.service", backup("app.service"))
        self.apply_app(server(0, f"test $$VERSION != 2 || {{ {EXITS_1_SOON}; }}", unit=NO_LIMIT))
        self.begin_backup()
        update = self.begin_waiting("apply", "--var=V=2", FOLDER)
        self.finish_backup()
        self.assertEqual(1, update.wait(), update.said())
        self.assert_alive([("app", 1)])

    def test_so_is_one_that_cannot_start_and_the_services_that_need_it_return(self):
        starts = [f"{key}=app.service front.service other.service" for key in ("OnSuccess", "OnFailure")]
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["Conflicts=app.service", "After=app.service", *starts]))
        self.apply_app(server(0, unit=NO_LIMIT, service=["ExecStartPre=test ${VERSION} != 2"]), front=server(0, unit=beside("app")))
        (self.desk.root / "root/other.service").write_text(server(0, unit=beside("app")))
        self.fleetctl("start", "/root/other.service")
        for command in (["apply", "--var=V=2", FOLDER], ["deploy", "--set=site", "V=2"]):
            self.fleetctl("apply", "--var=V=1", FOLDER)
            self.unmark("go")
            self.begin_backup()
            update = self.begin_waiting(*command)
            self.mark("go")
            self.assertEqual(1, update.wait(), update.said())
            self.assert_alive([("app", 1), ("front", 0), ("other", 0)], timeout_s=10)

    def test_only_the_new_content_pulls_in_the_stopped_unit(self):
        self.put_on_machine("backup.service", backup("db.service"))
        self.apply_others(db=server(0))
        self.apply_app()
        self.begin_backup("db")
        running = self.assert_alive([("app", 1)])
        self.put_folder({"app.service": server(2, unit=["Wants=db.service"], fleet=QUICK)})
        update = self.begin_waiting("apply", FOLDER)
        self.assert_untouched(running)
        self.finish_backup()
        self.assertEqual(0, update.wait(), update.said())
        self.assert_alive([("app", 2), ("db", 0)])


class ThatNeedsTheDatabase(BackupTest):
    def apply_site(self, **files):
        self.apply({"fleet.set": DEPLOYABLE, **{f"{name}.service": versioned(text) for name, text in files.items()}}, "--var=V=1")

    def test_the_database_and_its_app_keep_their_processes_until_the_run_ends(self):
        self.put_on_machine("dump.target", "[Unit]\nRequires=db.service\n")
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["BindsTo=dump.target"]))
        self.apply_site(db=server(0, unit=NO_LIMIT, fleet=QUICK), app=server(0, unit=beside("db"), fleet=QUICK))
        self.desk.exec("systemctl", "start", "--no-block", "backup").ok()
        wait_for(lambda: ("backup", 1) in self.starts(), what="the backup runs")
        running = self.assert_alive([("app", 1), ("db", 1)])
        deployment = self.begin_waiting("deploy", "--set=site", "V=2", waits="waits for backup.service (a restart would end its run)")
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/app.service").get("waits"), what="the app waits, too")
        self.assert_untouched(running)
        self.finish_backup()
        self.assertEqual(0, deployment.wait(), deployment.said())
        self.assert_alive([("app", 2), ("db", 2)])
        self.assertEqual([1, 2], self.runs_of("app"))
        self.assertIn("app.service goes down with db.service, and does not return", self.fleetctl("stop", "db"))

    def test_a_run_that_waits_for_a_broken_database_holds_up_no_revert(self):
        self.put_on_machine("backup.service", job(1, BACKS_UP, unit=["Requires=db.service"]))
        files = {"fleet.set": DEPLOYABLE, "db.service": server(1, fleet=QUICK)}
        self.apply(files, "--var=V=1")
        files["db.service"] = server(2, "systemctl start --no-block backup", fleet=["Port=8001", "UpdateTimeout=3s"])
        self.assertNotIn("waits for backup", self.apply(files, "--var=V=1", code=1))
        self.assert_alive([("db", 1)])
        self.assertIn(("backup", 1), self.starts())

    def test_the_way_back_ends_a_migration_that_hangs(self):
        self.apply_site(db=server(0, fleet=QUICK), migrate=job(0, "test $$VERSION = 1 || sleep 1000", unit=beside("db"), fleet=["UpdateTimeout=2s"]))
        self.deploy_site("V=2", code=1)
        self.assert_alive([("db", 1)])
        self.assertEqual([1, 2], self.runs_of("migrate"))


class MigrationTest(BackupTest):
    """The update's migration stops the app. The front end needs the app, and is in another set."""

    placement = []  # of all three units

    def apply_site(self, app, *order):
        migrate = job(0, f"{if_marked('slow', BACKS_UP)}; test $$VERSION != 3", unit=[*NO_LIMIT, *order], fleet=self.placement)
        self.site = {"fleet.set": DEPLOYABLE, "migrate.service": versioned(migrate), "app.service": app}
        self.apply(self.site, "--var=V=1")
        self.apply_others(front=server(0, unit=beside("app"), fleet=[*QUICK, *self.placement]))

    def check_commands(self, version_of):
        self.assert_alive([("app", version_of(1)), ("front", 0)] * self.n_machines)
        for command, code, version in ((["deploy", "--set=site", "V=2"], 0, 2), (["deploy", "--set=site", "V=3"], 1, 2)):
            self.assertNotRegex(self.fleetctl(*command, code=code), "was down before|must keep running|has been stopped")
            self.assert_alive([("app", version_of(version)), ("front", 0)] * self.n_machines)
        self.assertCountEqual([1, 2] * self.n_machines + [3], self.runs_of("migrate"))


class OfItsOwnJob(MigrationTest):
    def test_the_app_changes_too(self):
        self.apply_site(versioned(server(0, unit=NO_LIMIT, fleet=QUICK)), "Conflicts=app.service", "After=app.service")
        self.check_commands(lambda version: version)
        self.assertEqual([("app", 1), ("migrate", 1), ("app", 1), ("migrate", 2), ("app", 2), ("migrate", 3), ("app", 2)],
                         [start for start in self.starts() if start[0] != "front"])

    def test_the_app_does_not_change_and_names_the_conflict(self):
        self.apply_site(server(0, unit=[*NO_LIMIT, "Conflicts=migrate.service", "After=migrate.service"], fleet=QUICK))
        self.check_commands(lambda version: 0)

    def apply_with_wait_for(self):
        self.apply_site(versioned(server(0, unit=NO_LIMIT, fleet=[*QUICK, "WaitFor=migrate.service"])), "Conflicts=app.service", "Before=app.service")
        self.put_folder(self.site)

    def begin_migration(self, version, **options):
        self.mark("slow")
        update = self.begin("apply", f"--var=V={version}", FOLDER, **options)
        wait_for(lambda: ("migrate", version) in self.starts())
        return update

    def test_an_apply_fails_and_the_next_is_killed(self):
        self.apply_with_wait_for()
        self.fleetctl("apply", "--var=V=3", FOLDER, code=1)
        self.assert_alive([("app", 1), ("front", 0)])

        self.begin_migration(4).end(signal.SIGTERM)
        self.mark("go")
        self.assert_alive([("app", 4), ("front", 0)], timeout_s=30)

    def test_another_update_takes_the_place_of_the_apply(self):
        self.apply_with_wait_for()
        for begun, command, version in (2, ["rollback", "--set=site"], 1), (4, ["apply", "--var=V=5", FOLDER], 5):
            self.unmark("go")
            self.begin_migration(begun, has_terminal=True).end(signal.SIGINT)
            later = self.begin(*command)
            wait_for(lambda: "superseded" in [update["state"] for update in self.desk.api("GET", "/fleet/v1/updates").body["updates"][-2:]])
            self.mark("go")
            self.assertEqual(0, later.wait(), later.said())
            self.assert_alive([("app", version), ("front", 0)])

    def test_the_job_stops_a_database_of_the_machine_and_an_admin_stops_another_service(self):
        self.put_on_machine("db.service", server(0))
        self.apply_others(app=server(0, unit=beside("db"), fleet=QUICK), other=server(0))
        self.put_folder({"fleet.set": DEPLOYABLE, "migrate.service": versioned(job(0, BACKS_UP, unit=["Conflicts=db.service", "After=db.service"]))})
        update = self.begin_migration(1)
        self.desk.exec("systemctl", "stop", "other").ok()
        self.await_down("other")
        update.end(signal.SIGTERM)
        self.mark("go")
        self.await_update("complete")
        self.assert_alive([("app", 0), ("db", 0)])

    def test_two_jobs_that_exclude_each_other_take_turns(self):
        self.apply({"one.service": job(1, "sleep 0.3", unit=["Conflicts=two.service"]), "two.service": job(1, "sleep 0.3")})
        self.assertCountEqual([("one", 1), ("two", 1)], self.starts())


class OfAJobByOtherWays(BackupTest):
    """The app is in another set. The migration's file need not name it, nor any unit that the app's file names."""

    def apply_migration(self, *unit, command="true", **files):
        migrate = job(0, f"{if_marked('slow', BACKS_UP)}; {command}", unit=[*NO_LIMIT, *unit])
        self.site = {"fleet.set": DEPLOYABLE, "migrate.service": versioned(migrate), **{f"{name}.service": text for name, text in files.items()}}
        self.apply(self.site, "--var=V=1")

    def begin_migration(self, *arguments, **options):
        self.mark("slow")
        update = self.begin(*arguments, **options)
        wait_for(lambda: ("migrate", 2) in self.starts())
        return update

    def begin_with_app(self, *arguments, files=None, **options):
        self.apply_others(app=server(0, fleet=QUICK))
        self.apply_migration("Conflicts=app.service", "After=app.service", **(files or {}))
        return self.begin_migration(*arguments, **options)

    @trixie
    def test_through_a_target_an_alias_and_a_chain_of_the_machines_units(self):
        self.put_on_machine("db.service", server(0).replace("%N", "db"))  # else it has the name by which systemd happens to load it
        alias = self.desk.root / "run/systemd/system/sql.service"
        alias.symlink_to("db.service")
        self.addCleanup(alias.unlink)
        self.put_on_machine("pool.service", server(0, unit=beside("db")))
        self.put_on_machine("offline.target", "[Unit]\nConflicts=sql.service\nAfter=sql.service\nStopWhenUnneeded=yes\n")
        self.apply_others(app=server(0, unit=[*NO_LIMIT, *beside("pool")], fleet=QUICK), idle=server(0, unit=beside("pool")), other=server(0))
        self.desk.exec("systemctl", "stop", "idle").ok()
        self.apply_migration("Requires=offline.target", "After=offline.target", command="test $$VERSION != 3")
        for version, code in (2, 0), (3, 1):
            self.assert_alive([("app", 0), ("db", 0), ("other", 0), ("pool", 0)])
            self.assertNotIn("warning", self.deploy_site(f"V={version}", code=code))
        self.assert_alive([("app", 0), ("db", 0), ("other", 0), ("pool", 0)])
        self.assertEqual((4, 1), (len(self.runs_of("app")), len(self.runs_of("other"))))

    def test_a_service_pulls_in_a_job_of_the_machine_and_has_another_conflict(self):
        self.put_on_machine("migrate.service", job(1, unit=["Conflicts=app.service", "After=app.service"]))
        self.apply_others(app=server(0, fleet=QUICK))
        web = server(0, unit=[*beside("migrate"), "Conflicts=backup.service"], fleet=QUICK)
        self.apply({"fleet.set": DEPLOYABLE, "web.service": versioned(web)}, "--var=V=1")
        self.assertNotIn("warning", self.deploy_site("V=2"))
        self.assert_alive([("app", 0), ("web", 2)])

    def test_the_app_changes_after_a_service_that_pulls_the_job_in(self):
        self.apply({"fleet.set": DEPLOYABLE, "migrate.service": job(1, "sleep 0.3", unit=[*NO_LIMIT, "Conflicts=app.service", "After=app.service"]),
                    "app.service": versioned(server(0, unit=NO_LIMIT, fleet=QUICK)),
                    "web.service": versioned(server(0, unit=beside("migrate"), fleet=QUICK))}, "--var=V=1")
        self.deploy_site("V=2")
        self.assert_alive([("app", 2), ("web", 2)])
        self.assertEqual([("web", 2), ("app", 2)], [start for start in self.starts() if start[1] == 2])

    def test_the_app_is_named_if_its_return_would_stop_a_third_service(self):
        self.apply_others(app=server(0, unit=beside("setup"), fleet=QUICK), worker=server(0, unit=NO_LIMIT, fleet=QUICK),
                          setup=job(1, unit=["Conflicts=worker.service", "After=worker.service"]))
        self.assertIn(IS_DOWN, self.apply({"migrate.service": job(1, unit=["Conflicts=app.service", "After=app.service"])}, code=1))
        self.assert_alive([("worker", 0)])

    def test_a_service_with_a_conflict_of_its_own_is_reverted(self):
        conflict = [*beside("migrate"), "Conflicts=app.service", "After=app.service"]
        self.apply_others(app=server(0, fleet=QUICK))
        self.apply({"migrate.service": job(1), "web.service": server(1, fleet=QUICK)})
        self.apply({"migrate.service": job(1), "web.service": server(2, EXITS_1_SOON, unit=conflict)}, code=1)
        self.assert_alive([("app", 0), ("web", 1)])

        said = self.apply({"migrate.service": job(1), "web.service": server(3, unit=conflict, fleet=QUICK)}, code=1)
        self.assertIn("web.service cannot run beside app.service", said)
        self.assert_alive([("app", 0), ("web", 1)])

    def test_the_app_returns_when_the_last_service_with_the_conflict_has_failed_or_gone(self):
        conflict = ["Conflicts=app.service", "After=app.service"]
        self.apply_others(app=server(0, unit=NO_LIMIT, fleet=QUICK))
        self.apply({"one.service": server(1, EXITS_1_SOON, unit=conflict, fleet=["HealthyFor=2s"])}, code=1)
        self.assert_alive([("app", 0)], timeout_s=10)

        self.apply({"one.service": server(2, unit=conflict, fleet=QUICK), "two.service": server(2, unit=conflict)}, code=1)
        self.fleetctl("destroy", "one", "two")
        self.assert_alive([("app", 0)], timeout_s=10)

    def test_a_database_that_a_script_stops_meanwhile_is_not_pulled_in(self):
        self.apply_others(app=server(0, unit=beside("db", "helper"), fleet=QUICK), db=server(0, fleet=["HealthyFor=0"]),
                          helper=server(0, unit=["StopWhenUnneeded=yes"], fleet=["HealthyFor=0"]))
        self.apply_migration("Conflicts=app.service", "After=app.service")
        self.assert_alive([("app", 0), ("db", 0), ("helper", 0)])
        update = self.begin_migration("deploy", "--set=site", "V=2")
        self.desk.exec("systemctl", "stop", "db").ok()
        self.await_down("db")
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.mark("go")
        self.assertEqual(0, update.wait(), update.said())
        self.assertIn(RETURNS_LATER, update.said())
        self.assert_alive([])
        self.desk.exec("systemctl", "start", "db").ok()
        self.assert_alive([("app", 0), ("db", 0), ("helper", 0)], timeout_s=10)

    def test_nor_is_one_that_a_backup_stops_during_a_job_that_a_service_pulls_in(self):
        self.put_on_machine("backup.service", job(1, f"until test -e {SCRATCH}/saved; do sleep 0.1; done",
                                                  unit=["Conflicts=db.service", "OnSuccess=db.service"]))
        self.put_on_machine("migrate.service", job(2, if_marked("slow", BACKS_UP.split("; touch")[0]), unit=["Conflicts=app.service", "After=app.service"]))
        self.apply({"fleet.set": DEPLOYABLE, "web.service": versioned(server(0, unit=beside("migrate"), fleet=QUICK))}, "--var=V=1")
        self.apply_others(app=server(0, unit=beside("db"), fleet=QUICK), db=server(0, fleet=["HealthyFor=0"]))
        self.mark("slow")
        update = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: self.runs_of("migrate") == [2, 2])
        self.begin_backup("db")
        self.mark("go")
        self.assertEqual(0, update.wait(), update.said())
        self.assert_alive([("web", 2)])
        self.mark("saved")
        self.assert_alive([("app", 0), ("db", 0), ("web", 2)], timeout_s=10)

    def test_an_unclean_stop_is_no_crash_loop(self):
        self.apply_others(app=server(0, if_marked("migrated", EXITS_1_SOON), unit=NO_LIMIT, service=["ExecStop=/bin/false"]))
        self.apply_migration("Conflicts=app.service", "After=app.service", command=f"test $$VERSION = 1 || touch {SCRATCH}/migrated")
        self.deploy_site("V=2", code=1)

    def test_a_oneshot_without_a_stop_command_is_not_repeated(self):
        self.apply_others(app=server(0, fleet=QUICK), rules=job(1, unit=beside("app"), service=["Type=oneshot", "RemainAfterExit=yes"]))
        self.apply_migration()
        self.site["migrate.service"] = job(2, unit=["Conflicts=app.service", "After=app.service"])
        self.apply(self.site)
        self.assert_alive([("app", 0)])
        self.assertEqual([1], self.runs_of("rules"))

    def test_a_stop_by_the_jobs_script_stands(self):
        self.apply_others(app=server(0))
        self.apply_migration(command="test $$VERSION = 1 || systemctl stop app")
        self.deploy_site("V=2")
        self.assertNotIn("app.service", self.deploy_site("V=1"))
        self.assert_alive([])

    def test_an_app_that_has_only_just_started_returns(self):
        self.apply_migration("Conflicts=app.service", "After=app.service")
        self.mark("broken")
        self.apply_others(app=server(0, service=[f"ExecStartPre=test ! -e {SCRATCH}/broken"], fleet=QUICK), code=1)
        self.unmark("broken")
        self.desk.exec("systemctl", "start", "app").ok()
        self.deploy_site("V=2")
        self.assert_alive([("app", 0)])

    def test_an_app_that_the_job_starts_itself_is_awaited_and_its_next_content_is_started_once(self):
        self.apply_others(app=server(0, if_marked("migrated", EXITS_1_SOON), unit=NO_LIMIT))
        self.apply_migration("Conflicts=app.service", "After=app.service", "OnSuccess=app.service", command=f"test $$VERSION = 1 || touch {SCRATCH}/migrated")
        self.assertIn("app.service", self.deploy_site("V=2", code=1))
        self.apply_others(app=server(5, fleet=QUICK))
        self.assertNotIn("warning", self.deploy_site("V=3"))
        self.assert_alive([("app", 5)])

    def test_an_app_in_a_crash_loop_is_started_and_fails_nothing(self):
        self.apply_others(app=server(0, if_marked("broken", EXITS_1), unit=NO_LIMIT, service=["Restart=always", "RestartSec=0.5"], fleet=QUICK))
        self.apply_migration("Conflicts=app.service", "After=app.service")
        self.mark("broken")
        self.kill(*self.assert_alive([("app", 0)]))
        wait_for(lambda: int(self.desk.show("app.service", "NRestarts")) > 2)
        self.deploy_site("V=2")
        self.unmark("broken")
        self.assert_alive([("app", 0)], timeout_s=10)

    def test_fleetd_is_killed_as_soon_as_the_job_runs(self):
        update = self.begin_with_app("deploy", "--set=site", "V=2")
        self.desk.exec("systemctl", "kill", "--signal=KILL", "--kill-who=main", "fleet").ok()
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.mark("go")
        self.assertEqual(0, update.wait(), update.said())
        self.assert_alive([("app", 0)])

    def test_the_job_is_destroyed(self):
        update = self.begin_with_app("deploy", "--set=site", "V=2")
        self.fleetctl("destroy", "migrate")
        self.assertEqual(1, update.wait(), update.said())
        self.assert_alive([("app", 0)], timeout_s=10)

    def test_an_apply_that_prunes_the_job_takes_over(self):
        web = versioned(server(0, unit=["After=migrate.service"], fleet=QUICK))
        update = self.begin_with_app("deploy", "--set=site", "V=2", files={"web": web})
        self.put_folder({"fleet.set": DEPLOYABLE, "web.service": web})
        later = self.begin("apply", "--prune", "--var=V=3", FOLDER)
        self.assertEqual(1, update.wait(), update.said())
        self.mark("go")
        self.assertEqual(0, later.wait(), later.said())
        self.assert_alive([("app", 0), ("web", 3)])

    def test_the_job_ends_while_the_update_has_no_owner(self):
        self.begin_with_app("apply", "--var=V=2", FOLDER).end(signal.SIGKILL)
        self.mark("go")
        self.await_down("migrate")
        self.fleetctl("apply", "--var=V=2", FOLDER)
        self.assert_alive([("app", 0)])

    def test_an_app_that_the_job_has_started_for_a_former_owner_is_awaited(self):
        self.apply_others(app=server(0, if_marked("go", EXITS_1_SOON), unit=NO_LIMIT))
        self.apply_migration("Conflicts=app.service", "After=app.service", "OnSuccess=app.service")
        self.begin_migration("apply", "--var=V=2", FOLDER).end(signal.SIGKILL)
        self.mark("go")
        wait_for(lambda: self.starts()[-1] == ("app", 0))
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/migrate.service").get("result") == "success")
        self.await_down("migrate")
        self.assertIn("app.service", self.fleetctl("apply", "--var=V=2", FOLDER, code=1))

    def check_slow_stop_of_the_database(self, verb, *meanwhile):
        """The migration ends while systemctl is stopping the app's database. Returns what the deployment has said."""
        slow_stop = f"ExecStop=/bin/sh -c '{if_marked('held', f'until test -e {SCRATCH}/free; do sleep 0.1; done')}'"
        self.apply_others(app=server(0, unit=beside("db"), fleet=QUICK), db=server(0, service=[slow_stop], fleet=["HealthyFor=0"]))
        self.apply_migration("Conflicts=app.service", "After=app.service")
        update = self.begin_migration("deploy", "--set=site", "V=2")
        self.mark("held")
        self.addCleanup(self.mark, "free")
        self.desk.exec("systemctl", verb, "--no-block", "db").ok()
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/db.service").get("stopCause") == "pending")
        self.mark("go")
        self.await_down("migrate")
        self.await_due("app", "request")
        self.assertIsNone(update.process.poll(), update.said())
        if meanwhile:
            self.fleetctl(*meanwhile)
        self.mark("free")
        self.assertEqual(0, update.wait(), update.said())
        return update.said()

    def test_a_restart_of_the_database_is_awaited(self):
        self.assertNotIn(WAS_STOPPED, self.check_slow_stop_of_the_database("restart"))
        self.assert_alive([("app", 0), ("db", 0)])

    def test_a_stop_of_the_app_during_a_restart_of_the_database_stands(self):
        self.check_slow_stop_of_the_database("restart", "stop", "app")
        self.assert_alive([("db", 0)])

    def test_a_slow_stop_of_the_database_is_not_cancelled(self):
        self.assertIn(RETURNS_LATER, self.check_slow_stop_of_the_database("stop"))
        self.assert_alive([])

    def test_a_paused_apply_leaves_nothing_down(self):
        self.begin_with_app("apply", "--var=V=2", FOLDER, has_terminal=True).end(signal.SIGINT)
        self.mark("go")
        self.assert_alive([("app", 0)], timeout_s=30)


class OfAUnitOfTheSameFolder(BackupTest):
    """The command's success says that the app runs, so it may not leave that down."""

    app = server(0, unit=NO_LIMIT, fleet=["HealthyFor=0"])
    conflict = [*NO_LIMIT, "Conflicts=app.service", "After=app.service"]
    cause = "web.service cannot run beside app.service"

    def test_a_service_that_excludes_it_is_reverted(self):
        self.apply({"app.service": self.app, "web.service": server(1, unit=NO_LIMIT, fleet=["HealthyFor=0"])})
        for period in 0, 1:
            said = self.apply({"app.service": self.app, "web.service": server(2, unit=self.conflict, fleet=[f"HealthyFor={period}"])}, code=1)
            self.assertIn(self.cause, said)
            self.assertNotIn(WAS_STOPPED, said)
            self.assertNotIn(IS_DOWN, said)
            self.assert_alive([("app", 0), ("web", 1)])

    def test_a_new_one_stays_down_until_the_app_is_pruned(self):
        web = server(1, unit=self.conflict, fleet=["HealthyFor=0"])
        self.apply({"app.service": self.app})
        for _ in range(2):
            said = self.apply({"app.service": self.app, "web.service": web}, code=1)
            self.assertIn(self.cause, said)
            self.assertNotIn(IS_DOWN, said)
            self.assert_alive([("app", 0)])
        self.apply({"web.service": web}, "--prune=all")
        self.assert_alive([("web", 1)])

    def test_a_oneshot_that_remains_gives_way(self):
        migrate = job(1, unit=self.conflict, service=["Type=oneshot", "RemainAfterExit=yes"])
        self.apply({"app.service": self.app})
        for _ in range(2):
            self.assertIn("migrate.service cannot run beside", self.apply({"app.service": self.app, "migrate.service": migrate}, code=1))
            self.assert_alive([("app", 0)])

    def test_such_a_oneshot_is_reverted_if_a_service_needs_it(self):
        def files(version, *unit):
            return {"app.service": self.app, "migrate.service": job(version, unit=unit or NO_LIMIT, service=["Type=oneshot", "RemainAfterExit=yes"]),
                    "web.service": server(0, unit=[*NO_LIMIT, *beside("migrate")], fleet=["HealthyFor=0"])}

        self.apply(files(1))
        self.apply(files(2, *self.conflict), code=1)
        self.assert_alive([("app", 0), ("web", 0)])

    def test_a_stop_by_the_script_of_a_job_fails_the_apply_and_the_next_starts_it(self):
        files = {"app.service": self.app, "migrate.service": job(1, "systemctl stop app")}
        self.apply({"app.service": self.app})
        self.assertIn("app.service has been stopped meanwhile", self.apply(files, code=1))
        self.apply(files)
        self.assert_alive([("app", 0)])


class OfAUnitOfTheSameSet(BackupTest):
    n_machines = 2

    def test_a_deployment_fails_if_it_excludes_one_that_a_drain_has_brought_to_its_machine(self):
        web = server(0, unit=OfAUnitOfTheSameFolder.conflict, fleet=["HealthyFor=0", f"MachineID={self.desk.id}"])
        self.fleetctl("drain", self.desk.id)
        self.apply({"fleet.set": DEPLOYABLE, "app.service": OfAUnitOfTheSameFolder.app})
        self.fleetctl("undrain", self.desk.id)
        self.apply({"fleet.set": DEPLOYABLE, "app.service": OfAUnitOfTheSameFolder.app, "web.service": versioned(web)}, "--var=V=1")
        self.addCleanup(self.fleetctl, "undrain", self.machines[1].id)
        self.fleetctl("drain", self.machines[1].id)
        self.await_down("web")
        said = self.deploy_site("V=2", code=1)
        self.assertIn(OfAUnitOfTheSameFolder.cause, said)
        self.assertIn(IS_DOWN, said)
        self.assert_alive([("web", 1)])


class OfADependentThatHasPassed(BackupTest):
    """A deployment has restarted the app with its proxy, and goes on. A backup script then stops the app's database."""

    def begin_deployment(self):
        self.put_on_machine("db.service", server(0))
        slow = server(0, unit=["After=proxy.service"], service=[f"ExecStartPre=/bin/sh -c '{if_marked('slow', BACKS_UP)}'"], fleet=QUICK)
        self.site = {"fleet.set": DEPLOYABLE, "proxy.service": versioned(server(0, fleet=QUICK)), "slow.service": versioned(slow)}
        self.apply(self.site, "--var=V=1")
        self.apply_others(app=server(0, unit=beside("proxy", "db"), fleet=QUICK))
        self.mark("slow")
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: self.desk.show("slow.service", "SubState") == "start-pre" and len(self.runs_of("app")) == 2)
        wait_for(lambda: int(self.desk.exec("ps", "-o", "etimes=", self.desk.show("app.service", "MainPID")).ok()) > 1)
        self.desk.exec("systemctl", "stop", "db").ok()
        self.await_down("app")
        return deployment

    def assert_left_down(self, update):
        self.mark("go")
        self.assertEqual(0, update.wait(), update.said())
        self.assertNotIn("due", self.cluster.record(f"state/{self.desk.id}/app.service"))
        self.assert_alive([("proxy", 2), ("slow", 2)])
        self.assertEqual([0], self.runs_of("db"))

    def test_the_deployment_leaves_it_down_also_after_a_restart_of_fleetd(self):
        deployment = self.begin_deployment()
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.assert_left_down(deployment)

    def test_so_does_an_apply_that_takes_over(self):
        deployment = self.begin_deployment()
        self.put_folder(self.site)
        later = self.begin("apply", "--var=V=2", FOLDER)
        self.assertEqual(1, deployment.wait(), deployment.said())
        self.assert_left_down(later)


class OfASocketsService(BackupTest):
    """The app needs the descriptor of its socket, and does not pull that in. The front end requires the app."""

    app = server(0, 'test -n "$$LISTEN_FDS" -a $$VERSION != 3 || exit 1', unit=NO_LIMIT, fleet=QUICK)
    conflict = [*NO_LIMIT, "Conflicts=app.service app.socket", "After=app.service app.socket"]

    def apply_site(self, path="app", **files):
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(self.app), "app.socket": f"[Socket]\nListenStream=/run/{path}.sock\n",
                    **{f"{name}.service": text for name, text in files.items()}}, "--var=V=1")

    def test_the_front_end_returns_after_a_change_of_the_socket(self):
        self.apply_site()
        self.apply_others(front=server(0, unit=beside("app"), fleet=QUICK))
        self.apply_site("other")
        self.assert_alive([("app", 1), ("front", 0)])

    def test_and_when_the_app_gets_its_socket(self):
        self.apply({"fleet.set": DEPLOYABLE, "app.service": versioned(server(0, fleet=QUICK))}, "--var=V=0")
        self.apply_others(front=server(0, unit=beside("app"), fleet=QUICK))
        self.apply_site()
        self.assert_alive([("app", 1), ("front", 0)])

    def test_one_that_an_admin_stops_during_a_migration_stays_idle(self):
        self.app = self.app.replace("[Unit]\n", "[Unit]\nAfter=migrate.service\n")
        self.apply_site(migrate=versioned(job(0, if_marked("slow", BACKS_UP))))
        self.desk.exec("systemctl", "start", "app").ok()
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/app.service")["active"] == "active")
        self.mark("slow")
        update = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: ("migrate", 2) in self.starts())
        self.desk.exec("systemctl", "stop", "app").ok()
        self.await_down("app")
        self.mark("go")
        self.assertEqual(0, update.wait(), update.said())
        self.assertEqual([1], self.runs_of("app"))

    def test_the_new_version_of_one_that_ran_before_the_migration_is_tried(self):
        self.apply_site(migrate=versioned(job(0, unit=self.conflict)))
        self.desk.exec("systemctl", "start", "app").ok()
        wait_for(lambda: self.cluster.record(f"state/{self.desk.id}/app.service")["active"] == "active")
        for version, code in (2, 0), (3, 1):
            self.deploy_site(f"V={version}", code=code)
            self.assert_alive([("app", 2)])
            self.assertEqual("active", self.desk.show("app.socket", "ActiveState"))

    def test_all_return_after_a_job_that_a_service_pulls_in(self):
        self.apply_site()
        self.apply_others(front=server(0, unit=[*NO_LIMIT, *beside("app")], fleet=QUICK))
        self.put_on_machine("migrate.service", job(1, "sleep 0.3", unit=self.conflict))
        self.apply({"fleet.set": "web\n", "web.service": server(1, unit=beside("migrate"), fleet=QUICK)})
        self.assert_alive([("app", 1), ("front", 0), ("web", 1)])


class OfNoBackup(BackupTest):
    def test_a_crash_that_stops_the_app_through_a_unit_of_the_machine_is_the_updates_fault(self):
        self.put_on_machine("pool.service", server(0, unit=["BindsTo=db.service", "After=db.service"]))
        db = server(0, "test $$VERSION != 2 || { sleep 1; exit 1; }", unit=NO_LIMIT, fleet=["HealthyFor=2s"])
        self.apply({"fleet.set": DEPLOYABLE, "db.service": versioned(db)}, "--var=V=1")
        self.apply_others(app=server(0, unit=beside("pool", "db"), fleet=["HealthyFor=0"]))
        self.deploy_site("V=2", code=1)
        self.assert_alive([("app", 0), ("db", 1), ("pool", 0)])


class OfItsOwnGlobalJob(MigrationTest):
    n_machines = 2
    placement = ["Global=true"]
    ttl_s = TTL_S

    def test_all_copies_return(self):
        self.apply_site(versioned(server(0, unit=NO_LIMIT, fleet=[*QUICK, *self.placement])), "Conflicts=app.service", "Before=app.service")
        self.check_commands(lambda version: version)

    def boot_until_the_job_runs(self):
        machine = self.machines[1]
        (machine.root / SCRATCH[1:] / "starts").write_text("")
        machine.power_off()
        machine.power_on()
        wait_for(lambda: ("migrate", 1) in self.starts([machine]), 20, "the job has run again")
        return machine

    def test_they_return_after_the_run_that_follows_a_boot(self):
        for order in "After", "Before":
            self.apply_site(server(0, unit=NO_LIMIT, fleet=[*QUICK, *self.placement]), "Conflicts=app.service", f"{order}=app.service")
            self.boot_until_the_job_runs()
            self.assert_alive([("app", 0), ("front", 0)] * 2, timeout_s=10)

    def test_the_job_finishes_after_a_boot_if_all_wait_for_a_database(self):
        db = server(0, service=["ExecStartPre=sleep 0.5"], fleet=["HealthyFor=0", *self.placement])
        self.apply({"db.service": db, "app.service": server(0, unit=beside("db"), fleet=["HealthyFor=0", *self.placement]),
                    "front.service": server(0, unit=beside("app"), fleet=["HealthyFor=0", *self.placement]),
                    "migrate.service": job(1, f"sleep 0.5; touch {SCRATCH}/saved", unit=["Conflicts=app.service", "Before=app.service", *beside("db")],
                                           fleet=self.placement)})
        saved = self.machines[1].root / SCRATCH[1:] / "saved"
        for _ in range(2):
            saved.unlink()
            machine = self.boot_until_the_job_runs()
            self.assert_alive([("app", 0), ("db", 0), ("front", 0)], [machine], timeout_s=10)
            saved = machine.root / SCRATCH[1:] / "saved"
            self.assertTrue(saved.exists())

    def test_a_late_start_after_a_boot_lets_the_job_finish(self):
        self.apply_others(gate=server(0, fleet=[*QUICK, f"MachineID={self.desk.id}"]))
        self.site = {"migrate.service": job(1, if_marked("slow", BACKS_UP), unit=["Conflicts=app.service"], fleet=self.placement),
                     "app.service": server(0, fleet=[*QUICK, *self.placement, "WaitFor=gate.service"])}
        self.put_folder(self.site)
        for name in self.site:
            self.fleetctl("start", f"{FOLDER}/{name}")
        self.fleetctl("stop", "gate")
        self.mark("slow")
        machine = self.boot_until_the_job_runs()
        self.fleetctl("start", "gate")
        wait_for(lambda: "migrate.service (Conflicts=)" in self.cluster.record(f"state/{machine.id}/app.service").get("waits", ""))
        self.mark("go")
        self.assert_alive([("app", 0), ("app", 0), ("gate", 0)], timeout_s=10)
        self.assertTrue((machine.root / SCRATCH[1:] / "saved").exists())

    def test_a_socket_that_breaks_the_front_end_is_reverted_on_the_first_machine(self):
        def apply_socket(path, code=0):
            socket = f"[Socket]\nListenStream={SCRATCH}/{path}\n[X-Fleet]\nGlobal=true\n"
            self.apply({"app.service": server(1, unit=NO_LIMIT, fleet=[*QUICK, *self.placement]), "app.socket": socket + "HealthyFor=1s\n"}, code=code)

        apply_socket("first")
        front = server(0, f"! systemctl show -p Listen app.socket | grep -q broken || {{ {EXITS_1}; }}", unit=[*NO_LIMIT, *beside("app")],
                       fleet=[*QUICK, *self.placement])
        self.apply_others(front=front)
        apply_socket("second")
        before = self.assert_alive([("app", 1), ("front", 0)] * 2)
        apply_socket("broken", code=1)
        self.assertEqual(2, len(set(before) & set(self.assert_alive([("app", 1), ("front", 0)] * 2))))


class OfARepeatedJob(BackupTest):
    """A machine runs a migration again by itself."""

    n_machines = 3
    beside_app = {"unit": ["Conflicts=app.service", "After=app.service"], "fleet": ["MachineOf=app.service"]}
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        wait_for(lambda: len(self.desk.api("GET", "/fleet/v1/machines").body["machines"]) == self.n_machines)
        self.fleetctl("drain", self.desk.id)
        self.addCleanup(self.fleetctl, "undrain", self.desk.id)

    def find_app(self, version):
        """Returns its machine, and the spare one."""
        self.assert_alive([("app", version)], self.machines[1:])
        return sorted(self.machines[1:], key=lambda machine: not self.processes([machine]))

    def lose_the_run(self, *command):
        """Returns the command, the machine that has lost its power during the run, and the spare one."""
        migrate = job(0, if_marked("slow", BACKS_UP), **self.beside_app)
        site = {"fleet.set": DEPLOYABLE, "app.service": versioned(server(0, unit=NO_LIMIT, fleet=QUICK)), "migrate.service": versioned(migrate)}
        self.apply(site, "--var=V=1")
        first, second = self.find_app(1)
        self.mark("slow")
        update = self.begin(*command)
        wait_for(lambda: ("migrate", 2) in self.starts([first]))
        first.power_off()
        self.addCleanup(first.power_on)
        return update, first, second

    def test_a_failover_fails_the_deployment_and_the_app_returns(self):
        update, _, second = self.lose_the_run("deploy", "--set=site", "V=2")
        self.assertEqual(1, update.wait(), update.said())
        self.assertIn("was lost with its machine", update.said())
        self.assert_alive([("app", 1)], [second], timeout_s=10)
        self.assertNotIn(("migrate", 2), self.starts([second]))

    def test_so_does_a_boot_fail_the_apply(self):
        update, first, _ = self.lose_the_run("apply", "--var=V=2", FOLDER)
        first.power_on()
        self.assertEqual(1, update.wait(), update.said())
        self.assert_alive([("app", 1)], timeout_s=10)
        self.assertEqual(self.starts().count(("migrate", 2)), 1)

    def test_the_app_returns_after_a_failed_one_at_a_boot_and_at_a_failover(self):
        self.apply_others(app=server(0, unit=NO_LIMIT, fleet=QUICK))
        first, second = self.find_app(0)
        self.apply({"setup.service": job(1, "exit 1", **self.beside_app)}, code=1)
        self.assert_alive([("app", 0)])

        self.fleetctl("drain", second.id)  # or a slow boot would be a failover
        (first.root / SCRATCH[1:] / "starts").write_text("")
        first.power_off()
        first.power_on()
        wait_for(lambda: ("setup", 1) in self.starts([first]), 20, "the job has run again")
        self.assert_alive([("app", 0)], [first], timeout_s=10)

        self.fleetctl("undrain", second.id)
        first.power_off()
        self.addCleanup(first.power_on)
        wait_for(lambda: ("setup", 1) in self.starts([second]), 60, "the job has moved")
        self.assert_alive([("app", 0)], [second], timeout_s=10)

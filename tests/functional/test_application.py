# SPDX-License-Identifier: Apache-2.0
"""The application of docs/guides/application.md: units/examples/app, with Debian's PostgreSQL and HAProxy. Then docs/guides/staging.md."""

import shutil

from application import EXAMPLE, HOST, WEBS, Application
from harness import ClusterTest, needs_etcd, wait_for
from transfers import set_repository

RATE = 40  # tests/soak/application sends 200 requests a second


@needs_etcd("it is long, so once is enough")
class Notes(ClusterTest):
    n_machines = 5
    ttl_s = 15  # the default: initdb and five proxies keep the processors busy

    def test_one_apply_brings_it_up_and_no_request_is_lost(self):
        self.assertLessEqual(sum(len(path.read_text().splitlines()) for path in EXAMPLE.iterdir() if path.suffix in (".service", ".timer")), 41)
        app = Application(self.cluster)
        app.apply()
        self.assertEqual(app.early_starts(with_job=True), [])
        self.assertEqual(len(set(app.webs().values())), 3)
        app.wait_for_servers(3)
        self.check_database(app)
        self.check_backup(app)
        self.check_changes(app)
        self.check_new_password(app)
        self.check_staging(app)
        app.fleetctl("destroy", "*")
        app.entry.close()
        for name in ("backup-repository", "repository-login", "db-password", "api-token", "staging-api-token", "entry.account", "entry.acme." + HOST):
            wait_for(lambda: app.door.fleetctl("secret", "remove", name).rc == 0, 60, f"{name} is removed")

    def check_new_password(self, app):
        app.set_secret("db-password", "second", "--healthy-for=0")
        app.door.exec("env", "PGPASSWORD=second", "psql", "-w", "-h", app.home("db.service").address, "-c", "SELECT", "notes", "notes").ok()
        app.wait_for_servers(2)
        self.assertIn("buy milk", app.curl())

    def check_staging(self, app):
        shutil.copytree(EXAMPLE.parent / "stages", app.door.root / "root/units/stages", symlinks=True)
        # Staging comes first, so its job succeeds only if it needs nothing of production's.
        for stage, prefix in ("staging", "staging-"), ("production", ""):
            app.set_secret(prefix + "api-token", stage)
            app.fleetctl("apply", "--healthy-for=0", "--prune", "stages/" + stage)
        endpoints = [line.split() for line in app.fleetctl("list-endpoints", "--fields=name,unit,machine,ports").splitlines() if "api" in line]
        self.assertEqual([(name, ports) for name, _, _, ports in endpoints],
                         [("api.fleet.internal", "http:8000")] * 2 + [("staging-api.fleet.internal", "http:9000")])
        for unit, token in ("api@1.service", "production"), ("staging-api@1.service", "staging"):
            machine = app.home(unit)
            self.assertEqual(machine.exec("nsenter", "-m", "-t", str(machine.main_pid(unit)), "sh", "-c", f"cat /run/credentials/{unit}/*").ok(), token)

    def sql(self, app, *words):
        return app.home("db.service").exec("setpriv", "--reuid=postgres", "env", "-C", "/", *words).ok()

    def check_database(self, app):
        app.curl("--data", "buy milk")
        self.assertEqual(self.sql(app, "psql", "-Atc", "SELECT text FROM notes", "notes"), "buy milk\n")
        for machine in self.machines:
            wait_for(lambda: app.curl(machine=machine).endswith("\nbuy milk\n"), what=f"the entry on {machine} answers")
        login = ["psql", "-w", "-h", app.home("db.service").address, "-c", "SELECT", "notes"]
        self.assertIn("password authentication failed", app.door.exec("env", "PGPASSWORD=wrong", *login, "notes").err)
        self.assertIn("no pg_hba.conf entry", app.door.exec(*login, "postgres").err)

    def check_backup(self, app):
        shutil.copytree(EXAMPLE.parent / "repository", app.door.root / "root/units/repository")
        app.set_secret("repository-login", "login")
        app.fleetctl("apply", "--healthy-for=0", "repository")
        keeper = app.home("repository.service")
        self.assertIsNot(keeper, app.home("db.service"))
        self.assertIn("401", app.door.exec("curl", "-f", f"http://{keeper.address}:8700/keys/").err)
        set_repository(self.cluster, f"rest:http://fleet:login@{keeper.address}:8700/")
        app.fleetctl("data", "backup", "db")
        app.curl("--data", "written after the backup")
        app.fleetctl("data", "restore", "db")
        wait_for(lambda: app.curl().splitlines()[1:] == ["buy milk"], 60, "the notes are those of the backup")
        app.fleetctl("destroy", "repository")
        app.wait_for_servers(3)

    def check_changes(self, app):
        with app.load(RATE) as update:
            app.update()
        self.assertEqual({page.split()[2] for page in update.pages}, {"1", "2"})
        drained = app.drainable()
        with app.load(RATE) as drain:
            app.fleetctl("drain", "--wait", drained.name)
            app.wait_for_servers(3)
        self.assertEqual(sorted(app.webs()), WEBS)
        self.assertNotIn(drained, app.webs().values())
        app.fleetctl("undrain", drained.name)
        with app.load(RATE) as scale:
            app.fleetctl("scale", "web@.service=2")
            wait_for(lambda: len(app.webs()) == 2, what="two web servers are left")
            app.wait_for_servers(2)
        loads = (update, drain, scale)
        self.assertEqual([load.lost for load in loads], [[], [], []])
        # If a server stops while it is in DNS, the entry has to retry. One such case is put down to a stall of the host.
        self.assertLessEqual(len([load for load in loads if load.retries]), 1, loads)

# SPDX-License-Identifier: Apache-2.0
"""Releases with real processes, secrets, signals and git. tests/sim/simulate-releases draws the sequences."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import TTL_S, wait_for
from updates import EXITS_1, EXITS_1_SOON, FOLDER, SCRATCH, UpdateTest, job, replicas, server


def web(version, fault="true"):
    return {"web@.service": server(version, fault, fleet=["Instances=2", "HealthyFor=1s", "Secret=key,type=env,target=KEY"])}


class Releases(UpdateTest):
    def setUp(self):
        super().setUp()
        if not (self.desk.root / "var/lib/fleet/secrets.key").exists():
            self.desk.exec("fleetd", "secrets-key", "create").ok()
        self.set_secret("old")
        self.addCleanup(lambda: (self.fleetctl("destroy", "web@*"), self.fleetctl("secret", "remove", "key")))
        self.deploy(web(1))

    def set_secret(self, value):
        self.desk.exec("fleetctl", "secret", "set", "key", stdin=value).ok()

    def assert_secrets(self, value):
        for process in self.processes():
            self.assertIn(f"KEY={value}", Path(self.desk.root, f"proc/{process.pid}/environ").read_text().split("\0"))

    def releases(self):
        return json.loads(self.desk.fleetctl("history", "--set=site", "-o", "json").ok())["releases"]

    def service(self):
        (row,) = json.loads(self.desk.fleetctl("list-services", "-o", "json", "web").ok())
        return row

    def assert_unfinished(self, outcome, words):
        number = self.releases()[0]["number"]
        self.assertRegex(self.fleetctl("list-services"), rf"web@.service\s+site\s+2\s+2\s+2\s+\w+\(1\),\w+\(1\)\s+{outcome} \(release {number}\)")
        for command in ["why", "web"], ["plan", FOLDER], ["doctor"], ["history", "--set=site"]:
            said = self.fleetctl(*command)
            self.assertIn(f"release {number} of the set site {words}", said)
            self.assertIn(f"to finish it: fleetctl apply {FOLDER}; to take it back: fleetctl rollback --set=site", said)

    def test_no_rollback_brings_a_retired_secret_back(self):
        self.apply(web(2), "--canary=1")
        self.set_secret("new")
        self.assert_unfinished("canary", "is waiting as a canary")
        self.fleetctl("rollback", "web@*")
        self.assert_alive(replicas(1, 1))
        self.assert_secrets("new")
        self.assertNotIn("update", self.service())

        self.deploy(web(2))
        self.set_secret("newer")
        self.assertRegex(self.fleetctl("rollback", "--set=site"), r"Back to release \d+ of site, (to|yester)day \d\d:\d\d, by root@m1\.")
        self.assert_alive(replicas(1, 1))
        self.assert_secrets("newer")
        self.assertEqual([release["outcome"] for release in self.releases()[:3]], ["rolled back", "rolled back", "complete"])

    def test_a_withdrawn_canary_returns_and_a_unit_outside_the_set_stays(self):
        self.deploy({**web(1), "extra.service": server(1)})
        number = self.releases()[0]["number"]
        self.apply(web(1), "--prune")
        self.assertEqual(self.releases()[0]["number"], number + 1)
        self.apply(web(2), "--canary=1", "--healthy-for=0")
        self.apply(web(1), "--canary=1", "--healthy-for=0")
        self.assert_alive(replicas(1, 1))

        self.cluster.start({"extra.service": server(9)}).ok()
        self.addCleanup(self.fleetctl, "destroy", "extra.service")
        self.assertIn("Not in the set, and left alone: extra.service", self.fleetctl("rollback", "--set=site", f"--release={number}"))

    def test_ctrl_c_says_how_to_go_on(self):
        self.put_folder(web(2))
        apply = self.begin("apply", "--healthy-for=4", FOLDER, has_terminal=True)
        self.assert_alive(replicas(2, 1), timeout_s=20)
        self.assertEqual(self.service()["update"], "in progress")
        self.assertIn(f"The update is interrupted; to finish it: fleetctl apply {FOLDER}; to take it back:", apply.end(signal.SIGINT))
        self.await_update("paused")
        self.assert_alive(replicas(2, 1))
        self.assert_unfinished("interrupted", "was interrupted")

        number = self.releases()[0]["number"]
        self.deploy(web(2))
        self.assertEqual((self.releases()[0]["number"], self.releases()[0]["outcome"]), (number, "complete"))

    def test_a_release_has_its_commit_and_a_failure_loses_none(self):
        git = "git", "-C", FOLDER, "-c", "user.name=Anna", "-c", "user.email=anna@example.org"
        self.put_folder(web(2))
        for arguments in ["init"], ["add", "."], ["commit", "-m2"]:
            self.desk.exec(*git, *arguments).ok()
        commit = self.desk.exec(*git, "rev-parse", "HEAD").ok().strip()
        self.fleetctl("plan", "--out=/var/tmp/plan", FOLDER)
        self.fleetctl("apply", "--healthy-for=0", "/var/tmp/plan")
        (self.desk.root / FOLDER[1:] / "web@.service").write_text(web(3, EXITS_1)["web@.service"])
        self.fleetctl("apply", FOLDER, code=1)
        self.assertEqual([(entry["commit"], entry["outcome"]) for entry in self.releases()[:2]], [(f"{commit}-dirty", "failed"), (commit, "complete")])
        self.assertEqual(self.service()["update"], "failed")

        before = self.assert_alive(replicas(2, 2))
        self.assertRegex(self.fleetctl("rollback", "--set=site"), rf"commit {commit[:7]}, .*\nThe units are there already")
        self.assert_untouched(before)
        self.assertIn("fleetctl rollback --set=site", self.fleetctl("rollback", "site", code=1))


def pinned(version, *fleet, fault="true"):
    return server(version, fault, fleet=["HealthyFor=1s", *fleet])


class WaysBack(UpdateTest):
    n_machines = 2
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.here = f"MachineID={self.desk.id}"

    def outcomes(self):
        return [release["outcome"] for release in json.loads(self.desk.fleetctl("history", "--set=site", "-o", "json").ok())["releases"]]

    def in_background(self, *arguments):
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown)
        return pool.submit(self.desk.fleetctl, *arguments, timeout_s=120)

    def test_equal_units_get_a_release(self):
        self.deploy({"a.service": server(1), "b.service": server(2), "c.service": server(1)})
        self.deploy({"a.service": server(3), "b.service": server(2), "c.service": server(3)})
        self.fleetctl("rollback", "--healthy-for=0", "--set=site")
        self.assert_alive([("a", 1), ("b", 2), ("c", 1)])

    def test_a_later_apply_stops_the_earlier_one(self):
        def files(migration, web):
            return {"migrate.service": job(migration, f"while test -e {SCRATCH}/slow; do sleep 0.1; done"),
                    "web.service": server(web, unit=["After=migrate.service"])}

        self.deploy(files(1, 1))
        # The later apply changes nothing, or the job.
        for version, later_migration in (2, 2), (3, 4):
            self.mark("slow")
            self.put_folder(files(version, version))
            earlier = self.in_background("apply", FOLDER)
            wait_for(lambda v=version: ("migrate", v) in self.starts())
            self.put_folder(files(later_migration, 1))
            later = self.in_background("apply", FOLDER)
            self.assertIn(f"another command has taken over: fleetctl apply {FOLDER}, by root@m1", earlier.result().err)
            self.assertEqual(earlier.result().rc, 1)
            self.unmark("slow")
            later.result().ok()
            self.assertEqual(self.runs_of("web"), [1])

    def test_a_new_unit_gives_its_port_back_to_a_revert(self):
        self.deploy({"app.service": pinned(1, self.here, "Port=80", "PortCheck=false")})
        files = {"app.service": pinned(2, self.here, "Port=8080", "PortCheck=false", fault=EXITS_1_SOON),
                 "front.service": pinned(2, self.here, "Port=80", "PortCheck=false"), "other.service": server(2)}
        for _ in range(2):
            self.assertIn("front.service was unloaded, to make room for the former version of app.service", self.apply(files, code=1))
            self.assert_alive([("app", 1), ("other", 2)])

    def test_a_rollback_stops_nothing_that_it_cannot_start(self):
        self.deploy({"app.service": pinned(1, self.here, "Port=80", "PortCheck=false")})
        self.deploy({"app.service": pinned(2, self.here, "Port=8080", "PortCheck=false"), "front.service": pinned(2, self.here, "Port=80", "PortCheck=false")})
        before = self.assert_alive([("app", 2), ("front", 2)])
        for flags in ["--dry-run"], []:
            self.assertIn("is taken by front.service", self.fleetctl("rollback", "--set=site", *flags, code=1))
        self.assert_untouched(before)
        self.fleetctl("destroy", "front")
        self.fleetctl("rollback", "--healthy-for=0", "--set=site")
        self.assert_alive([("app", 1)])

    def test_a_rollback_does_not_cross_a_rename(self):
        self.deploy({"redis.service": server(1), "web.service": server(1, fleet=["WaitFor=redis.service"]), "worker.service": server(1)})
        files = {"cache.service": server(2), "web.service": server(2, fleet=["WaitFor=cache.service"]), "worker.service": server(1)}
        self.apply(files, "--prune", "--healthy-for=0")
        self.assertIn("web.service needs redis.service", self.fleetctl("rollback", "--set=site", code=1))
        files["jobs.service"] = files.pop("worker.service")
        self.apply(files, "--prune", "--healthy-for=0")
        self.assertIn("lacks worker.service", self.fleetctl("rollback", "--set=site", code=1))
        self.assertEqual(self.outcomes()[:3], ["complete"] * 3)
        self.assert_alive([("cache", 2), ("jobs", 1), ("web", 2)])

    def test_a_lost_machine_does_not_undo_a_rollback(self):
        other = self.machines[1]

        def files(version):
            return {"web@.service": server(version), "web@1.service": pinned(version, self.here), "web@2.service": pinned(version, f"MachineID={other.id}")}

        self.deploy(files(1))
        self.deploy(files(2))
        rollback = self.in_background("rollback", "--healthy-for=3", "--set=site")
        self.assert_alive(replicas(1, 1), timeout_s=20)
        self.addCleanup(lambda: (other.power_on(), self.cluster.wait_for_machines(self.machines)))
        other.power_off()
        self.assertIn("web@2.service has version", rollback.result().err)
        self.assert_alive([("web@1", 1)])
        self.assertEqual([self.stored_version(f"web@{i}") for i in (1, 2)], [1, 1])
        self.assertEqual(self.outcomes()[:2], ["rolled back", "complete"])

    def test_an_exact_rollback_crosses_a_rename(self):
        data = {"db.service": server(1, fleet=["Data=local"])}
        self.deploy({"filler.service": pinned(1, self.here)})
        first = {**data, "redis.service": server(1), "web@.service": server(1, fleet=["Instances=2", "WaitFor=redis.service"]), "idle.service": server(1),
                 "fleet.states": "idle.service loaded\n"}
        self.apply(first, "--prune=all", "--healthy-for=0")
        (db,) = (process for process in self.processes() if process.unit == "db")
        second = {"cache.service": pinned(2, f"MachineMetadata=hostname={db.machine}"), "web@.service": server(2, fleet=["Instances=3"]),
                  "idle.service": server(2)}
        self.apply(second, "--prune=all", "--healthy-for=0")

        self.assertRegex(self.fleetctl("rollback", "--set=site", code=1), r"run: fleetctl rollback --set=site --release=\d+ --exact")
        self.fleetctl("rollback", "--set=site", "--exact", "--healthy-for=0")
        after = self.assert_alive([("db", 1), ("redis", 1), *replicas(1, 1)])
        self.assertEqual(after[0].machine, db.machine)
        self.assertIn("The units are there already", self.fleetctl("rollback", "--set=site", "--exact"))
        self.assert_untouched(after)
        self.put_folder(first)
        self.fleetctl("plan", "--exit-code", "--prune", FOLDER)

    def test_an_exact_rollback_keeps_scaled_instances_out_of_the_set(self):
        def files(version):
            return {"web@.service": server(version, fleet=["Instances=1"])}

        self.deploy(files(1))
        self.fleetctl("scale", "--healthy-for=0", "web@.service=2")
        for version in 2, 3:
            self.apply(files(version), "--prune", "--healthy-for=0")
        self.fleetctl("rollback", "--set=site", "--exact", "--healthy-for=0")
        running = self.assert_alive(replicas(2, 2))
        self.apply(files(2), "--prune", "--healthy-for=0")
        self.assert_untouched(running)

    def test_a_failed_job_of_a_later_release_holds_nothing_up(self):
        def files(version, commands="true"):
            return {"migrate.service": job(version, commands), "web@.service": server(version, fleet=["Instances=1", "WaitFor=migrate.service"])}

        self.deploy(files(1))
        self.apply(files(2, EXITS_1), code=1)
        self.fleetctl("rollback", "--set=site")
        self.fleetctl("scale", "--healthy-for=0", "web@.service=2")
        self.assert_alive(replicas(1, 1))
        self.assertEqual(sorted(self.runs_of("migrate")), [1, 2])

    def test_a_failed_successor_gives_way_to_the_unit_that_it_conflicts_with(self):
        old = {"old.service": pinned(1, self.here)}
        self.deploy(old)
        self.apply({"new.service": server(2, EXITS_1_SOON, unit=["Conflicts=old.service"], fleet=[self.here])}, "--prune=all", code=1)
        self.assert_alive([("old", 1)])

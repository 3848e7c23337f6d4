# SPDX-License-Identifier: Apache-2.0
"""An update never takes a service down: each command meets a bad version, and the processes on the machines are counted."""

import signal

import tiers
from harness import TTL_S, service, wait_for
from updates import (CUTS_ITS_MACHINE_OFF, EXITS_0, EXITS_1, EXITS_1_SOON, FOLDER, SCRATCH, UpdateTest, if_marked, job, replicas, server,
                     unit_file)


def web(version, fault="true", n=3, fleet=(), **sections):
    return {"web@.service": server(version, fault, fleet=[f"Instances={n}", *fleet], **sections)}


class BadVersions(UpdateTest):
    def deploy_three(self, fault="true"):
        self.deploy(web(1, fault))
        return self.assert_alive(replicas(1, 1, 1))

    def test_apply_reverts_a_version_that_exits_0(self):
        before = self.deploy_three()
        for n_applies in 1, 2:
            self.apply(web(2, EXITS_0), code=1)
            self.assert_alive(replicas(1, 1, 1))
            self.assert_untouched(before[1:])
            self.assertEqual(self.started_with(2), ["web@1"] * n_applies)

    def test_apply_tries_a_version_on_the_replica_that_is_down(self):
        before = self.deploy_three()
        self.kill(before[2])
        self.apply(web(2, EXITS_1), code=1)
        self.assertEqual(self.started_with(2), ["web@3"])
        self.assert_untouched(before[:2])

        self.apply(web(3), "--healthy-for=1")
        self.assert_alive(replicas(3, 3, 3))

    @tiers.smoke
    def test_apply_notices_the_death_of_a_replica_that_had_passed(self):
        """The first replica of the new version dies when the second one starts."""
        before = self.deploy_three()
        fault = f"if test %i = 1; then until test -e {SCRATCH}/second; do sleep 0.1; done; exit 1; fi; touch {SCRATCH}/second"
        self.apply(web(2, fault), code=1)
        self.assert_alive(replicas(1, 1, 1))
        self.assert_untouched(before[2:])
        self.assertEqual(self.starts()[3:], [("web@1", 2), ("web@2", 2), ("web@1", 1), ("web@2", 1)])

    def test_apply_gives_up_on_a_version_that_never_becomes_ready(self):
        before = self.deploy_three()
        silent = unit_file(2, "exec sleep 1d", service=["Type=notify", "TimeoutStartSec=infinity"], fleet=["Instances=3", "UpdateTimeout=3s"])
        self.apply({"web@.service": silent}, code=1)
        self.assert_alive(replicas(1, 1, 1))
        self.assert_untouched(before[1:])
        self.assertEqual(self.started_with(2), ["web@1"])

    def test_a_failed_apply_fails_again_while_its_unit_does(self):
        restarts = {"unit": ["StartLimitIntervalSec=0"], "service": ["Restart=always"]}
        for name, sections in ("dies", {}), ("loops", restarts):
            with self.subTest(name):
                self.deploy({f"{name}.service": server(1, **sections)})
                for _ in range(2):
                    self.apply({f"{name}.service": server(2, EXITS_1_SOON, **sections)}, "--no-revert", code=1)
                self.assertEqual(self.stored_version(name), 2)
                self.assert_alive([])

    def test_apply_reverts_a_service_that_could_have_recovered(self):
        def files(version, fault="true"):
            return {"waits.service": server(version, fault, service=["Restart=always", "RestartSec=1h"]),
                    "sick.service": server(version, fault, fleet=[f"HealthCheck=exec test ! -e {SCRATCH}/sick", "HealthCheckAction=mark",
                                                                  "HealthCheckInterval=200ms", "UpdateTimeout=10s"]),
                    "failed.service": server(version, fault)}

        self.deploy(files(1))
        failed, _, waits = self.assert_alive([("failed", 1), ("sick", 1), ("waits", 1)])
        self.kill(failed)
        self.kill(waits)
        self.mark("sick")
        wait_for(lambda: "its health check fails" in self.desk.fleetctl("why", "sick").out, 30)
        self.apply(files(2, f"test %N != sick || rm {SCRATCH}/sick; exit 1"), code=1)
        self.assert_alive([("sick", 1), ("waits", 1)])
        self.assertEqual(self.stored_version("failed"), 2)

    def test_apply_leaves_a_fix_on_the_instance_where_it_works(self):
        restarts = ["Restart=always", "RestartSec=1h"]
        self.deploy(web(1, n=2, service=restarts))
        for process in self.assert_alive(replicas(1, 1)):
            self.kill(process)
        self.apply(web(2, "test %i = 1 || exit 1", n=2, service=restarts), code=1)
        self.assert_alive(replicas(2, 1))

    def test_apply_names_damaged_content_that_it_cannot_replace(self):
        before = self.deploy_three()
        self.cluster.etcdctl("del", "/fleet/file/" + self.cluster.record("unit/web@1.service")["file"])
        self.assertIn("is missing or damaged", self.apply(web(2), code=1))
        self.apply(web(1))
        self.assertEqual(self.processes(), before)
        self.assertEqual(self.stored_version("web@1"), 1)

    def test_start_replace_tries_a_missing_program_on_the_replica_that_is_down(self):
        before = self.deploy_three()
        self.kill(before[2])
        self.desk.put_unit("web@.service", service("/no/such/program"))
        self.addCleanup((self.desk.root / "root/units/web@.service").unlink)
        self.fleetctl("start", "--replace", "web@{1..3}", code=1)
        self.assertEqual(self.processes(), before[:2])
        self.assertIn("/no/such/program", self.fleetctl("cat", "web@3"))

    def test_restart_stops_at_a_replica_that_exits_0(self):
        before = self.deploy_three(if_marked("bad-setting", EXITS_0))
        self.mark("bad-setting")
        self.fleetctl("restart", "web@*", code=1)
        self.assertEqual(self.processes(), before[1:])

    def test_rollback_reverts_a_former_version_that_no_longer_works(self):
        self.deploy_three(if_marked("new-schema", EXITS_1_SOON))
        self.deploy(web(2))
        before = self.assert_alive(replicas(2, 2, 2))
        self.mark("new-schema")
        self.fleetctl("rollback", "web@*", code=1)
        self.assert_alive(replicas(2, 2, 2))
        self.assert_untouched(before[1:])

    def test_scale_destroys_no_replica_while_one_that_stays_is_down(self):
        before = self.deploy_three(if_marked("bad-setting", EXITS_1_SOON))
        self.mark("bad-setting")
        self.kill(before[0])
        self.fleetctl("scale", "web@.service=2", code=1)
        self.assertEqual(self.processes(), before[1:])

        self.unmark("bad-setting")
        self.fleetctl("scale", "web@.service=2")
        self.assert_alive(replicas(1, 1))
        self.assert_untouched(before[1:2])


class PaceAndHistory(UpdateTest):
    def test_the_unit_file_sets_the_pace_unless_flags_do(self):
        pace = ["HealthyFor=4s", "UpdateParallel=2"]
        self.deploy(web(1, n=4))
        before = self.assert_alive(replicas(1, 1, 1, 1))
        self.apply(web(1, n=4, fleet=pace))
        self.assertEqual(self.processes(), before)

        self.apply(web(2, n=4, fleet=pace))
        self.assert_alive(replicas(2, 2, 2, 2))
        times = sorted(int(self.desk.show(f"web@{number}.service", "ActiveEnterTimestampMonotonic")) / 1e6 for number in (1, 2, 3, 4))
        self.assertLess(times[1] - times[0], 2, times)
        self.assertGreaterEqual(times[2] - times[0], 4, times)

        self.apply(web(3, n=4, fleet=["HealthyFor=1h"]), "--healthy-for=0")
        self.assert_alive(replicas(3, 3, 3, 3))

    def test_the_next_apply_finishes_what_a_canary_began(self):
        self.deploy({**web(1), "old.service": server(1)})
        before = self.assert_alive([("old", 1), *replicas(1, 1, 1)])
        self.apply(web(2), "--canary=1", "--prune", "--healthy-for=1")
        canary = self.assert_alive([("old", 1), *replicas(2, 1, 1)])[1]
        self.assert_untouched([before[0], *before[2:]])
        self.assertEqual(self.stored_version("web@"), 1)

        self.apply(web(2), "--prune", "--healthy-for=1")
        self.assert_alive(replicas(2, 2, 2))
        self.assert_untouched([canary])
        self.assertEqual(self.stored_version("web@"), 2)

    def test_rollback_after_a_canary_leaves_the_other_replicas_running(self):
        for version in 1, 2:
            self.deploy(web(version))
        before = self.assert_alive(replicas(2, 2, 2))
        self.apply(web(3), "--canary=1", "--healthy-for=1")
        self.assert_alive(replicas(3, 2, 2))

        self.fleetctl("rollback", "--healthy-for=1", "web@*")
        self.assert_alive(replicas(2, 2, 2))
        self.assert_untouched(before[1:])
        self.assertEqual(self.stored_version("web@"), 2)

    def test_rollback_never_runs_the_version_that_history_marks(self):
        for version in 1, 2:
            self.deploy(web(version, n=2))
        self.apply(web(3, EXITS_1, n=2), code=1)
        rows = [row for row in self.fleetctl("history", "web@1").splitlines() if row[:1].isdigit()]
        failed = [row.split()[0] for row in rows if "failed" in row]
        self.assertEqual(len(failed), 1, rows)
        self.assertIn("VERSION=3", self.fleetctl("diff", f"--to={failed[0]}", "web@1"))

        self.fleetctl("rollback", "--healthy-for=1", "web@*")
        self.assert_alive(replicas(1, 1))
        self.assertEqual(self.started_with(3), ["web@1"])

    @tiers.smoke
    def test_rollback_of_a_set_undoes_its_last_apply_and_runs_no_job(self):
        self.deploy({**web(1, n=2), "db.service": server(1), "gone.service": server(1), "migrate.service": job(1)})
        self.deploy({**web(1, n=2), "db.service": server(2), "gone.service": server(1), "migrate.service": job(1)})
        last = {**web(3, n=2), "db.service": server(2), "added.service": server(3), "migrate.service": job(3)}
        for _ in range(2):  # the second one changes nothing
            self.apply(last, "--prune", "--healthy-for=0")
        before = self.assert_alive([("added", 3), ("db", 2), *replicas(3, 3)])

        said = self.fleetctl("rollback", "--set=site", "--healthy-for=1")
        self.assert_alive([("added", 3), ("db", 2), *replicas(1, 1)])
        self.assert_untouched(before[:2])
        self.assertEqual(self.runs_of("migrate"), [1, 3])
        self.assertIn("added.service", said)
        self.assertIn("gone.service", said)

    def test_replicas_that_scale_added_get_the_next_version(self):
        self.deploy(web(1, n=2))
        self.fleetctl("scale", "--healthy-for=0", "web@.service=3")
        self.apply(web(2, n=2), "--prune", "--healthy-for=0")
        self.assert_alive(replicas(2, 2, 2))


class ActivatedUnits(UpdateTest):
    ANSWER = "import os, socket\nlistener = socket.socket(fileno=3)\nwhile True:\n    listener.accept()[0].sendall(os.environb[b'VERSION'])\n"

    def setUp(self):
        super().setUp()
        (self.desk.root / SCRATCH[1:] / "answer.py").write_text(self.ANSWER)

    @staticmethod
    def api(version, fault="true", ports="800%i", n=3):
        """Each instance answers with its version."""
        return {
            "api@.socket": f"[Socket]\nListenStream=127.0.0.1:{ports}\n[X-Fleet]\nInstances={n}\n",
            "api@.service": server(version, f"{fault}; (python3 {SCRATCH}/answer.py &)", fleet=["MachineOf=api@%i.socket"]),
        }

    def ask(self, *ports):
        return [int(self.desk.exec("bash", "-c", f"cat </dev/tcp/127.0.0.1/{port}", timeout_s=20).ok()) for port in ports]

    def activate_three(self):
        self.deploy(self.api(1))
        self.assertEqual(self.ask(8001, 8002, 8003), [1, 1, 1])
        self.cluster.wait_active("api@1.service", "api@2.service", "api@3.service")
        return self.assert_alive(replicas(1, 1, 1, name="api"))

    def test_apply_reverts_a_broken_service_behind_a_socket(self):
        before = self.activate_three()
        self.apply(self.api(2, EXITS_1_SOON), code=1)
        self.assert_alive(replicas(1, 1, 1, name="api"))
        self.assert_untouched(before[1:])
        self.assertEqual(self.ask(8001, 8002, 8003), [1, 1, 1])

    def test_apply_watches_a_service_behind_a_socket_that_had_failed(self):
        self.deploy(self.api(1, n=1))
        self.ask(8001)
        self.desk.exec("systemctl", "kill", "--signal=KILL", "api@1").ok()
        wait_for(lambda: "failed" in self.cluster.fleetctl("list-units").ok(), what="its failure is reported")
        self.apply(self.api(2, EXITS_1_SOON, n=1), code=1)

    def test_load_replace_stops_at_a_broken_service_behind_a_socket(self):
        before = self.activate_three()
        self.put_folder(self.api(2, EXITS_1_SOON))
        self.fleetctl("load", "--replace", *(f"{FOLDER}/api@{number}.service" for number in (1, 2, 3)), code=1)
        self.assertEqual(self.processes(), before[1:])
        self.assertEqual(self.started_with(2), ["api@1"])

    def test_apply_starts_only_those_behind_sockets_that_ran(self):
        self.deploy(self.api(1, n=2))
        self.ask(8002)
        self.cluster.wait_active("api@2.service")
        self.apply(self.api(2, n=2), "--healthy-for=1")
        self.assert_alive(replicas(None, 2, name="api"))
        self.assertEqual(self.runs_of("api@1"), [])
        self.assertEqual(self.cluster.units()["api@2.service"]["desiredState"], "loaded")
        self.assertEqual(self.ask(8001, 8002), [2, 2])

    def test_a_socket_moves_to_another_port_while_its_service_runs(self):
        self.deploy(self.api(1, n=1))
        self.ask(8001)
        self.cluster.wait_active("api@1.service")
        self.apply(self.api(1, ports="900%i", n=1), "--healthy-for=1")
        self.assertEqual(self.ask(9001), [1])
        self.assertNotIn(":8001", self.desk.exec("ss", "-ltn").ok())

    def test_apply_tries_a_version_on_one_instance_if_all_are_idle(self):
        self.deploy(self.api(1, n=2))
        self.apply(self.api(2, EXITS_1_SOON, n=2), code=1)
        self.assertEqual(self.started_with(2), ["api@1"])
        self.assertEqual(self.ask(8001, 8002), [1, 1])

    def test_a_deployment_tries_an_idle_service_unless_its_socket_is_stopped(self):
        self.apply({"fleet.set": "site\nV=1\nDeploy=V\n", "api.socket": "[Socket]\nListenStream=127.0.0.1:8001\n",
                    "api.service": server(0, "test $$VERSION != 3 || exit 1", service=["Environment=VERSION={{V}}"])})
        self.fleetctl("stop", "api.socket")
        self.assertIn("nothing tries", self.fleetctl("deploy", "--set=site", "V=2"))
        self.assertEqual(self.starts(), [])
        self.fleetctl("start", "api.socket")
        self.fleetctl("deploy", "--set=site", "V=3", code=1)
        self.assert_alive([("api", 2)])
        self.desk.exec("systemctl", "is-active", "api.socket").ok()

    def test_a_service_takes_over_the_port_of_its_socket(self):
        is_free = "ss -ltn | grep -q :8001 && exit 1"
        plain = {"fleet.set": "swap\n", "api.service": server(2, is_free)}
        behind = {**plain, "api.service": server(1), "api.socket": "[Socket]\nListenStream=127.0.0.1:8001\n"}

        def assert_socket_works():
            self.desk.exec("bash", "-c", ": </dev/tcp/127.0.0.1/8001").ok()
            self.assert_alive([("api", 1)], timeout_s=10)

        self.apply(plain)
        self.apply(behind)
        self.apply({**plain, "api.service": server(3, EXITS_1_SOON)}, "--prune", "--healthy-for=2", code=1)
        assert_socket_works()
        self.assertIn("without api.socket, which would keep its address: add --exact", self.fleetctl("rollback", "--set=swap", "--release=1", code=1))
        self.fleetctl("rollback", "--set=swap", "--release=1", "--exact")
        self.assert_alive([("api", 2)])
        self.apply(behind)
        assert_socket_works()
        self.apply(plain, "--prune")
        self.assert_alive([("api", 2)])
        self.assertEqual(["api.service"], list(self.cluster.units()))

    @staticmethod
    def backup(version, description="Backup", kind="oneshot"):
        """The timer fires once. A run lasts until the mark "finish"."""
        work = f"until test -e {SCRATCH}/finish; do sleep 0.1; done; echo finished {version} >>{SCRATCH}/starts"
        return {
            "backup.timer": "[Timer]\nOnActiveSec=1\nAccuracySec=100ms\n",
            "backup.service": job(version, work, unit=[f"Description={description}"], service=[f"Type={kind}"], fleet=["MachineOf=backup.timer"]),
        }

    def begin_backup(self, **how):
        self.deploy(self.backup(1, **how))
        wait_for(lambda: self.runs_of("backup"), what="the timer fires")

    def check_that_the_run_survives_apply(self, kind):
        self.begin_backup(kind=kind)
        self.apply(self.backup(1, "Nightly backup", kind))
        self.apply(self.backup(2, "Nightly backup", kind))
        self.mark("finish")
        wait_for(lambda: self.desk.show("backup.service", "ActiveState") == "inactive", what="the run ends")
        self.assertEqual(self.starts(), [("backup", 1), ("finished", 1)])

        wait_for(lambda: "VERSION=2" in self.desk.show("backup.service", "Environment"), what="systemd has the new content")
        self.desk.exec("systemctl", "start", "--wait", "backup.service").ok()
        self.assertEqual(self.starts()[2:], [("backup", 2), ("finished", 2)])

    def test_a_oneshot_that_a_timer_began_survives_apply(self):
        self.check_that_the_run_survives_apply("oneshot")

    def test_a_simple_service_that_a_timer_began_survives_apply(self):
        self.check_that_the_run_survives_apply("simple")

    def test_load_replace_ends_the_run_of_a_timer_and_begins_none(self):
        self.begin_backup()
        self.put_folder(self.backup(2))
        self.fleetctl("load", "--replace", f"{FOLDER}/backup.service")
        self.assertEqual(self.desk.main_pid("backup.service"), 0)
        self.assertEqual(self.starts(), [("backup", 1)])
        self.assertEqual(self.stored_version("backup"), 2)


class Pruning(UpdateTest):
    OTHER = {"other.service": server(1)}  # --prune refuses to destroy more than half of a set

    def test_a_service_stays_until_its_successors_have_passed(self):
        self.deploy({**self.OTHER, "web.service": server(1)})
        before = self.assert_alive([("other", 1), ("web", 1)])
        self.apply({**self.OTHER, **web(2, EXITS_1_SOON, n=2)}, "--prune", code=1)
        self.assertEqual(self.processes(), before)

        self.apply({**self.OTHER, **web(3, n=2)}, "--prune")
        self.assert_alive([("other", 1), *replicas(3, 3)])

    def test_a_service_that_the_folder_still_names_keeps_running(self):
        for sections in {"fleet": ["MachineOf=db.service"]}, {"unit": ["Requires=db.service"]}:
            with self.subTest(sections):
                self.deploy({**self.OTHER, "db.service": server(1), "app.service": server(1, **sections)})
                before = self.assert_alive([("app", 1), ("db", 1), ("other", 1)])
                said = self.apply({"other.service": server(2), "store.service": server(2), "app.service": server(1, **sections)}, "--prune", code=1)
                self.assertIn("db.service", said)
                self.assertEqual(self.processes(), before)
                self.assertEqual(self.started_with(2), [])

    def balancer(self, name, version, fault="true"):
        return {**self.OTHER, f"lb-{name}.service": server(version, fault, fleet=["Conflicts=lb-*"])}

    def test_a_renamed_service_takes_the_place_of_the_one_it_conflicts_with(self):
        self.deploy(self.balancer("old", 1))
        self.put_folder(self.balancer("new", 2))
        self.assertRegex(self.fleetctl("plan", "--prune", FOLDER), r"lb-new.*\n +.*lb-old")
        self.fleetctl("apply", "--prune", FOLDER)
        self.assert_alive([("lb-new", 2), ("other", 1)])
        self.assertEqual(sorted(self.cluster.units()), ["lb-new.service", "other.service"])

    def test_the_predecessor_runs_again_after_a_failed_swap(self):
        self.deploy(self.balancer("old", 1))
        self.apply(self.balancer("new", 2, EXITS_1_SOON), "--prune", code=1)
        self.assertEqual(self.started_with(2), ["lb-new"])
        self.assert_alive([("lb-old", 1), ("other", 1)])

        self.apply(self.balancer("new", 3), "--prune")
        self.assert_alive([("lb-new", 3), ("other", 1)])

    def test_and_after_a_first_apply_that_lacked_prune(self):
        self.deploy(self.balancer("old", 1))
        self.apply(self.balancer("new", 2, EXITS_1_SOON), "--block-attempts=1", code=1)
        self.apply(self.balancer("new", 3, EXITS_1_SOON), "--prune", code=1)
        self.assert_alive([("lb-old", 1), ("other", 1)])

    def test_plan_says_what_the_engine_will_not_place(self):
        self.put_folder(self.OTHER)
        self.assertNotIn("fits on no machine", self.fleetctl("plan", FOLDER))
        self.put_folder({**self.OTHER, "picky.service": server(1, fleet=["MachineMetadata=disk=ssd"])})
        said = self.fleetctl("plan", FOLDER)
        self.assertEqual(said.count("fits on no machine"), 1, said)
        self.assertIn("disk=ssd", said)
        self.assertEqual(self.cluster.units(), {})

        self.fleetctl("apply", FOLDER, code=1)
        self.assert_alive([("other", 1)])


class AcrossMachines(UpdateTest):
    n_machines = 3
    NOT_ON_THE_DESK = "MachineMetadata=hostname!=m1"
    ttl_s = TTL_S

    def boot(self, machine):
        machine.power_on()
        machine.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()

    def apply_what_cuts_off(self, files):
        """Return the one machine that is lost, once the cluster has noticed, and the others."""
        self.addCleanup(lambda: [machine.power_off() for machine in self.cluster.running() if any(version == 2 for _, version in self.starts([machine]))])
        self.apply(files, code=1)
        lost = [machine for machine in self.machines if not machine.exec("ip", "link", "show", "eth0", "up").ok()]
        self.assertEqual(len(lost), 1, lost)
        others = [machine for machine in self.machines if machine not in lost]
        self.cluster.wait_for_machines(others)
        return lost[0], others

    def crash_after_passing(self, crashing, broken):
        """Version 2 of a global service passes on all machines. It then crashes on some, and no version starts on others. Returns version 1."""
        def files(version, fault="true"):
            gate = f"ExecStartPre=/bin/sh -c '{if_marked('slow', f'until test -e {SCRATCH}/go; do sleep 0.1; done')}'"
            return {"web.service": server(version, f"{if_marked('broken', EXITS_1)}; {fault}", fleet=["Global=true", "HealthyFor=1s"]),
                    "last.service": server(version, unit=["After=web.service"], service=[gate], fleet=["HealthyFor=0", "WaitFor=web.service"])}

        self.apply(files(1))
        self.mark("slow")
        self.put_folder(files(2, f"until test -e {SCRATCH}/crash; do sleep 0.02; done; exit 1"))
        update = self.begin("apply", FOLDER)
        wait_for(lambda: self.starts().count(("web", 2)) == 3 and "former" not in self.cluster.record("unit/web.service"), 30)
        wait_for(lambda: any(machine.show("last.service", "SubState") == "start-pre" for machine in self.machines))
        self.mark("broken", broken)
        update.send(signal.SIGSTOP)  # so that it sees all crashes at once
        self.mark("crash", crashing)
        wait_for(lambda: all(self.cluster.record(f"state/{machine.id}/web.service")["active"] == "failed" for machine in crashing))
        update.send(signal.SIGCONT)
        update.process.send_signal(signal.SIGCONT)  # nsenter stops with its child
        wait_for(lambda: "web.service failed" in update.said())
        self.mark("go")
        self.assertEqual(1, update.wait(), update.said())
        return files(1)

    def test_a_global_service_that_crashes_after_it_has_passed_is_reverted_past_a_broken_machine(self):
        self.crash_after_passing(self.machines, [min(self.machines, key=lambda machine: machine.id)])
        self.assert_alive([("last", 2), ("web", 1), ("web", 1)])

    def test_the_apply_after_such_a_revert_has_failed_tries_the_former_version_again(self):
        files = self.crash_after_passing([min(self.machines, key=lambda machine: machine.id)], self.machines)
        self.unmark("broken")
        self.apply(files)
        self.assert_alive([("last", 1), *[("web", 1)] * 3])

    def test_several_services_all_start_first(self):
        """Each machine has an old copy; or, with one port, only one machine is free."""
        for names, lines in ("abc", []), ("de", ["Port=http:8080", "PortCheck=false", "StopDelay=0"]):
            def files(version, fault="true"):
                return {f"{name}.service": server(version, fault, fleet=["UpdateOrder=start-first", "HealthyFor=1s", *lines]) for name in names}

            self.apply(files(1))
            before = self.assert_alive([(name, 1) for name in names])
            self.apply(files(2, EXITS_1), code=1)
            self.assertEqual(before, self.assert_alive([(name, 1) for name in names]))
            for version, command in (3, ["apply", FOLDER]), (4, ["start", "--replace", "--no-block", *(f"{FOLDER}/{name}.service" for name in names)]):
                self.put_folder(files(version))
                self.fleetctl(*command)
                after = wait_for(lambda: self.assert_alive([(name, version) for name in names]))
                self.assertFalse({(p.unit, p.machine) for p in before} & {(p.unit, p.machine) for p in after})
                before = after
            self.fleetctl("destroy", *names)

    def test_a_service_that_waits_to_start_first_keeps_its_process(self):
        """a's new copy fails, so its old one stays in the way of b."""
        def file(name, version, fault="true"):
            return {f"{name}.service": server(version, fault, fleet=["UpdateOrder=start-first", "HealthyFor=500ms", "Conflicts=?.service"])}

        def replace_b():
            self.put_folder(file("b", 2))
            self.fleetctl("start", "--replace", "--no-block", f"{FOLDER}/b.service")
            wait_for(lambda: "waits to start first" in self.desk.fleetctl("why", "b").out)

        self.deploy({**file("a", 1), **file("b", 1)})
        _, b = before = self.assert_alive([("a", 1), ("b", 1)])
        self.put_folder(file("a", 2, EXITS_1))
        self.fleetctl("start", "--replace", f"{FOLDER}/a.service", code=1)
        replace_b()
        self.assertIn("waits to start first", self.fleetctl("start", "--block-attempts=2", "b", code=1))
        self.assertIn("waits to start first", self.fleetctl("drain", "--wait", b.machine, code=1))
        self.fleetctl("undrain", b.machine)
        self.fleetctl("rollback", "b")
        self.assertEqual(self.processes(), before)

        replace_b()
        self.apply({"b.service": server(3, EXITS_1, fleet=["Conflicts=?.service"])}, code=1)
        _, b = self.assert_alive([("a", 1), ("b", 1)])

        replace_b()
        self.kill(b)
        self.fleetctl("start", "b")
        self.assert_alive([("a", 1), ("b", 2)])

    def test_a_copy_that_a_failed_restart_has_left_stays_while_it_runs(self):
        self.deploy(web(1, if_marked("no-database", EXITS_1), n=1, fleet=["UpdateOrder=start-first", "HealthyFor=2s", self.NOT_ON_THE_DESK]))
        (old,) = self.assert_alive(replicas(1))
        self.mark("no-database")
        self.fleetctl("restart", "web@1", code=1)
        for command in ["scale", "web@.service=1"], ["start", "web@1"]:
            self.desk.fleetctl(*command)  # its exit code depends on how soon the new copy ends
            self.assert_untouched([old])

        self.unmark("no-database")
        other = next(machine for machine in self.machines[1:] if machine.name != old.machine)
        other.power_off()
        wait_for(lambda: "runs its old copy" in self.desk.fleetctl("why", "web@1").out)
        self.assertEqual(self.processes(), [old])
        next(machine for machine in self.machines if machine.name == old.machine).exec("kill", "-KILL", old.pid).ok()
        wait_for(lambda: self.assert_alive(replicas(1)) != [old])
        self.boot(other)

    def test_a_drain_moves_new_copies_that_have_failed(self):
        """They work only on the third machine, which is drained at first."""
        def files(version, fault="true"):
            fleet = ["UpdateOrder=start-first", "HealthyFor=500ms"]
            return {"app.service": server(version, fault, fleet=fleet), "side.service": server(1, fleet=[*fleet, "MachineOf=app.service"])}

        self.deploy(files(1))
        old = self.assert_alive([("app", 1), ("side", 1)])
        broken, spare = (machine for machine in self.machines if machine.name != old[0].machine)
        self.addCleanup(self.desk.fleetctl, "undrain", broken.name, spare.name)
        self.fleetctl("drain", "--wait", spare.name)
        self.mark("broken", [broken])
        self.put_folder(files(2, if_marked("broken", EXITS_1)))
        self.fleetctl("start", "--replace", f"{FOLDER}/app.service", code=1)
        self.fleetctl("drain", "--wait", broken.name, code=1)
        self.assert_untouched(old)

        self.fleetctl("undrain", spare.name)
        self.assert_alive([("app", 2), ("side", 1)], [spare], timeout_s=10)
        self.fleetctl("drain", "--wait", broken.name)
        self.assert_alive([("app", 2), ("side", 1)], timeout_s=10)

    def test_a_dead_old_copy_fails_over_beside_its_sidecar(self):
        """The machine of the new copies is lost, and only that of the old ones fits."""
        def files(version, fault="true"):
            fleet = ["UpdateOrder=start-first", "HealthyFor=500ms"]
            return {"app.service": server(version, fault, fleet=[*fleet, self.NOT_ON_THE_DESK]),
                    "side.service": server(1, fleet=[*fleet, "MachineOf=app.service"])}

        self.deploy(files(1))
        app, side = self.assert_alive([("app", 1), ("side", 1)])
        home, other = sorted(self.machines[1:], key=lambda machine: machine.name != app.machine)
        self.mark("broken", [other])
        self.put_folder(files(2, if_marked("broken", EXITS_1)))
        self.fleetctl("start", "--replace", f"{FOLDER}/app.service", code=1)
        other.power_off()
        wait_for(lambda: "runs its old copy" in self.desk.fleetctl("why", "app").out)
        self.assertEqual(self.processes(), [app, side])
        home.exec("kill", "-KILL", app.pid).ok()
        self.assert_alive([("app", 2), ("side", 1)], timeout_s=10)
        self.boot(other)

    def test_old_copies_outlast_their_restarts(self):
        def files(app, side, *lines):
            fleet = ["UpdateOrder=start-first", "HealthyFor=500ms"]
            return {"app.service": server(app, service=["Restart=always", *lines], fleet=fleet),
                    "side.service": server(side, unit=["Requires=app.service", "After=app.service"], fleet=[*fleet, "MachineOf=app.service"])}

        self.deploy(files(1, 1))
        self.deploy(files(1, 2))
        self.fleetctl("rollback", "side")
        expected = [("app", 1), ("side", 1)]
        before = self.assert_alive(expected, timeout_s=30)
        home = next(machine for machine in self.machines if machine.name == before[0].machine)
        self.put_folder(files(2, 1, "ExecStartPre=/bin/false"))
        self.fleetctl("start", "--replace", f"{FOLDER}/app.service", code=1)
        wait_for(lambda: "app.service: it is not scheduled there: runs on" in self.desk.fleetctl("doctor").out)
        for verb in "kill", "restart":
            home.exec("systemctl", verb, "app").ok()
            wait_for(lambda: not set(self.assert_alive(expected)) & set(before))
            before = self.processes()
        self.fleetctl("rollback", "app")
        self.assertEqual(self.processes(), before)

    def test_a_global_version_that_cuts_its_machine_off_reaches_no_other(self):
        fleet = ["Global=true", self.NOT_ON_THE_DESK]
        self.deploy({"filter.service": server(1, fleet=fleet)})
        before = self.assert_alive([("filter", 1)] * 2)
        lost, _ = self.apply_what_cuts_off({"filter.service": server(2, CUTS_ITS_MACHINE_OFF, fleet=fleet)})
        self.assert_untouched(process for process in before if process.machine != lost.name)

        lost.power_off()
        self.boot(lost)
        self.assert_alive([("filter", 1)] * 2, timeout_s=10)
        self.assertEqual(self.started_with(2), ["filter"])

    def test_failover_does_not_carry_a_version_that_cut_its_machine_off(self):
        self.deploy(web(1, n=2, fleet=[self.NOT_ON_THE_DESK]))
        before = self.assert_alive(replicas(1, 1))
        _, others = self.apply_what_cuts_off(web(2, CUTS_ITS_MACHINE_OFF, n=2, fleet=[self.NOT_ON_THE_DESK]))
        self.assert_alive(replicas(1, 1), others, timeout_s=15)
        self.assert_untouched(before[1:])
        self.assertEqual(self.started_with(2), ["web@1"])

    def test_a_global_service_leaves_one_machine_and_gains_another(self):
        self.deploy({"agent.service": server(1, fleet=["Global=true", "MachineMetadata=hostname!=m3"])})
        self.apply({"agent.service": server(2, fleet=["Global=true", self.NOT_ON_THE_DESK])}, "--healthy-for=1")
        self.assertEqual([process.machine for process in self.assert_alive([("agent", 2)] * 2)], ["m2", "m3"])

    def test_a_global_copy_that_had_failed_holds_up_no_other(self):
        fault = if_marked("bad-disk", EXITS_1)
        self.deploy({"agent.service": server(1, fault, fleet=["Global=true"])})
        self.assert_alive([("agent", 1)] * 3)
        first = min(self.machines, key=lambda machine: machine.id)
        self.mark("bad-disk", [first])
        self.kill(*self.processes([first]))
        self.apply({"agent.service": server(2, fault, fleet=["Global=true"])}, "--healthy-for=1", code=1)
        self.assert_alive([("agent", 2)] * 2)

    def test_a_global_service_that_could_have_recovered_is_reverted(self):
        def files(version, fault):
            return {"agent.service": server(version, fault, service=["Restart=always", "RestartSec=1h"], fleet=["Global=true", "HealthyFor=1s"])}

        self.deploy(files(1, if_marked("down", EXITS_1)))
        for process in self.assert_alive([("agent", 1)] * 3):
            self.kill(process)
        self.mark("down")
        self.assertIn("the former one does not run there either", self.apply(files(2, EXITS_1), code=1))
        self.assertEqual(self.stored_version("agent"), 1)
        self.unmark("down")
        self.assertIn("the former one runs again", self.apply(files(3, EXITS_1), code=1))
        self.assert_alive([("agent", 1)] * 3)

    def test_a_global_version_that_passes_nowhere_has_failed(self):
        def files(version, fault="true"):
            return {"agent.service": server(version, fault, unit=["StartLimitIntervalSec=0"], fleet=["Global=true", "HealthyFor=1s"])}

        self.deploy(files(1))
        for process in self.assert_alive([("agent", 1)] * 3):
            self.kill(process)
        for version in 2, 3:
            self.apply(files(version, EXITS_1), code=1)
        self.fleetctl("rollback", "--set=site")
        for process in self.assert_alive([("agent", 1)] * 3):
            self.kill(process)
        self.apply(files(4, EXITS_1), code=1)
        self.apply(files(5))
        self.fleetctl("rollback", "agent")
        self.assert_alive([("agent", 1)] * 3)

    def test_a_secret_that_works_on_no_machine_is_reverted(self):
        def set_secret(value):
            return self.desk.exec("sh", "-c", f"echo {value} | fleetctl secret set agent-key")

        self.desk.exec("fleetd", "secrets-key", "create").ok()
        set_secret("good").ok()
        self.addCleanup(wait_for, lambda: self.desk.fleetctl("secret", "remove", "agent-key").rc == 0, 60, "the secret is removed")
        self.addCleanup(self.fleetctl, "destroy", "agent")
        self.deploy({"agent.service": server(1, "grep -qx good $$CREDENTIALS_DIRECTORY/agent-key || exit 1",
                                             fleet=["Global=true", "MachineMetadata=hostname=m1", "Secret=agent-key", "HealthyFor=1s"])})
        self.kill(*self.assert_alive([("agent", 1)]))
        self.assertEqual(1, set_secret("typo").rc)
        self.assert_alive([("agent", 1)])

    def test_a_replica_without_a_machine_holds_up_no_other(self):
        self.deploy(web(1, fleet=["Conflicts=web@*"]))
        homeless = next(process for process in self.assert_alive(replicas(1, 1, 1)) if process.machine != self.desk.name)
        lost = next(machine for machine in self.machines if machine.name == homeless.machine)
        lost.power_off()
        self.cluster.wait_for_machines(self.cluster.running())

        said = self.apply(web(2, fleet=["Conflicts=web@*"]), "--healthy-for=1", code=1)
        self.assertIn(homeless.unit, said)
        self.assert_alive([replica for replica in replicas(2, 2, 2) if replica[0] != homeless.unit])
        self.boot(lost)
        self.assert_alive(replicas(2, 2, 2), timeout_s=10)

    def test_a_failed_job_holds_back_other_machines_until_it_succeeds(self):
        def release(version):
            migrate = job(version, if_marked("locked", EXITS_1), fleet=["MachineMetadata=hostname=m1"])
            return {"migrate.service": migrate, **web(version, n=2, unit=["After=migrate.service"], fleet=[self.NOT_ON_THE_DESK])}

        self.deploy(release(1))
        before = self.assert_alive(replicas(1, 1))
        self.mark("locked")
        self.apply(release(2), code=1)
        self.assertEqual((self.processes(), self.runs_of("migrate")), (before, [1, 2]))
        self.assertEqual([self.stored_version(unit) for unit in ("web@1", "web@2")], [1, 1])

        later = {**release(2), "worker.service": server(2, unit=["After=migrate.service"], fleet=[self.NOT_ON_THE_DESK])}
        self.apply(later, code=1)
        self.assertEqual((self.processes(), self.runs_of("migrate")), (before, [1, 2, 2]))

        self.unmark("locked")
        for _ in range(2):
            self.apply(later, "--healthy-for=0")
            self.assert_alive([*replicas(2, 2), ("worker", 2)])
            self.assertEqual(self.runs_of("migrate"), [1, 2, 2, 2])

    def test_reboot_keeps_the_replicas_whose_successors_die(self):
        self.deploy(web(1, if_marked("bad-setting", EXITS_1_SOON), n=4, fleet=[self.NOT_ON_THE_DESK]))
        before = self.assert_alive(replicas(1, 1, 1, 1))
        boots = [machine.count_boots() for machine in self.machines]
        self.mark("bad-setting")
        self.addCleanup(self.desk.fleetctl, "reboot", "--cancel", "m2", "m3")
        self.fleetctl("reboot", "m2", "m3", code=1)
        self.assertEqual(self.processes(), before)
        self.assertEqual([machine.count_boots() for machine in self.machines], boots)

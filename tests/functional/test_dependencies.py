# SPDX-License-Identifier: Apache-2.0
"""Units that depend on each other start, stop and restart as on plain systemd. tests/differential draws further folders at random."""

import shutil
from concurrent.futures import ThreadPoolExecutor

from harness import TTL_S, ClusterTest, wait_for

LOG = "/run/events"
FOLDER = "/root/units/app"


def shell(*commands):
    return f"/bin/sh -c '{'; '.join(commands)}'"


def note(event):
    return f"echo {event} %N >>{LOG}"


def unit_file(unit, service=(), fleet=()):
    sections = {"Unit": [*unit, "StartLimitIntervalSec=0"], "Service": service, "X-Fleet": fleet}
    return "".join(f"[{name}]\n" + "".join(f"{line}\n" for line in lines) for name, lines in sections.items() if lines)


def server(*unit, start_s=0.2, stop_s=0.3, fleet=()):
    """A service that logs both ends of its start and of its stop."""
    return unit_file(unit, ["Environment=VERSION=1", f"ExecStartPre={shell(note('starting'), f'sleep {start_s}', note('started'))}",
                            "ExecStart=/bin/sleep infinity", f"ExecStop={shell(note('stopping'), f'sleep {stop_s}', note('stopped'))}"], fleet)


def active_early(*unit):
    """A service whose start job ends before its check has passed, because it has RuntimeDirectory=."""
    late = shell("sleep 0.5", note("started"), "touch /run/store/ready", "exec sleep infinity")
    return unit_file(unit, ["RuntimeDirectory=store", f"ExecStartPre={shell(note('starting'))}", f"ExecStart={late}"],
                     ["HealthCheck=exec test -e /run/store/ready"])


def job(*unit, status=0):
    return unit_file(unit, ["Type=oneshot", f"ExecStart={shell(note('starting'), 'sleep 0.5', note('started'), f'exit {status}')}"])


def needs(name):
    return f"Requires={name}.service", f"After={name}.service"


class DependencyTest(ClusterTest):
    """Services are named without ".service". The units run on `home`, where fleetctl runs, too."""

    n_machines = 1

    def setUp(self):
        super().setUp()
        self.home = self.machines[-1]
        self.folder, self.log = self.home.root / FOLDER[1:], self.home.root / LOG[1:]
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)

    def put(self, target=None, **services):
        for name, text in services.items():
            (self.folder / f"{name}.service").write_text(text)
        if target:
            (self.folder / "app.target").write_text(unit_file([target]))

    def add_drop_in(self, name, *unit):
        """Give the service a drop-in that only the machines have."""
        for machine in self.machines:
            folder = machine.root / f"etc/systemd/system/{name}.service.d"
            folder.mkdir()
            self.addCleanup(shutil.rmtree, folder)
            (folder / "machine.conf").write_text(unit_file(unit))

    def edit(self, old, new, *names):
        self.put(**{name: (self.folder / f"{name}.service").read_text().replace(old, new) for name in names})

    def run_to_end(self, *arguments):
        """Run fleetctl with an empty log, and wait until systemd has no job left."""
        self.log.write_text("")
        result = self.home.fleetctl(*arguments)
        wait_for(lambda: not self.home.exec("systemctl", "list-jobs", "--no-legend").ok(), what="systemd has no job")
        return result

    def apply(self, healthy_s=0):
        return self.run_to_end("apply", f"--healthy-for={healthy_s}", FOLDER)

    def update(self, *names, version=2):
        self.edit(f"VERSION={version - 1}\n", f"VERSION={version}\n", *names)
        return self.apply()

    def events(self, prefix):
        return [line for line in self.log.read_text().splitlines() if line.startswith(prefix)]

    def assert_runs(self, name, version):
        """Ask the process, since systemd and fleet know only the file."""
        pid = wait_for(lambda: self.home.main_pid(name), 2, f"{name} runs")
        variables = wait_for(lambda: [entry for entry in (self.home.root / f"proc/{pid}/environ").read_text().split("\0") if entry.startswith("VERSION=")])
        self.assertEqual(variables, [f"VERSION={version}"], name)

    def barriers(self):
        return self.home.exec("systemctl", "list-units", "--no-legend", "--all", "fleet-barrier-*").ok().splitlines()

    def assert_started_in_turn(self, *names):
        """Each has started once, and only after the one before it."""
        self.assertEqual(self.events("start"), [f"{event} {name}" for name in names for event in ("starting", "started")])


class Updates(DependencyTest):
    ttl_s = TTL_S

    def test_an_upheld_service_gets_the_new_version(self):
        # Without ExecStartPre=, during which the new file would arrive.
        self.put(target="Upholds=worker.service", worker=unit_file([], ["Environment=VERSION=1", "ExecStart=/bin/sleep infinity", "ExecStop=/bin/sleep 0.3"]))
        self.apply().ok()
        for version in range(2, 7):  # systemd starts it again as soon as it has stopped, which is a race with the new file
            self.update("worker", version=version).ok()
            self.assert_runs("worker", version)

    def test_both_ends_of_a_chain_change(self):
        self.put(db=server(), api=server(*needs("db"), stop_s=1), web=server(*needs("api"), stop_s=0))
        self.apply().ok()
        self.update("db", "web").ok()
        self.assert_started_in_turn("db", "api", "web")
        for name, version in (("db", 2), ("api", 1), ("web", 2)):
            self.assert_runs(name, version)

    def test_a_service_and_its_sidecar_change(self):
        self.put(proxy=server("Before=main.service", stop_s=1), main=server("Wants=proxy.service", stop_s=0))
        self.apply().ok()
        self.update("main", "proxy").ok()
        self.assert_started_in_turn("proxy", "main")
        self.assert_runs("proxy", 2)
        self.assert_runs("main", 2)

    def test_a_restart_of_two_starts_each_once(self):
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        result = self.run_to_end("restart", "--healthy-for=0", "web", "db")
        self.assert_started_in_turn("db", "web")
        result.ok()

    def test_a_restart_of_a_crashed_unit_takes_its_users_along(self):
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.home.exec("systemctl", "kill", "--signal=KILL", "db").ok()
        wait_for(lambda: "failed" in self.home.fleetctl("list-units").ok(), what="db has failed")
        self.run_to_end("restart", "--healthy-for=0", "db.service").ok()
        self.assert_started_in_turn("db", "web")

    def test_a_restart_follows_what_only_systemd_knows(self):
        self.add_drop_in("api", *needs("db"))
        self.put(db=server(), api=server(), web=server(*needs("api")))
        self.apply().ok()
        self.run_to_end("restart", "--healthy-for=0", "web", "db").ok()
        self.assert_started_in_turn("db", "api", "web")

    def test_a_restart_takes_two_units_in_turns_that_a_third_needs(self):
        self.put(left=server(), right=server(), web=server(*needs("left"), *needs("right")))
        self.apply().ok()
        self.run_to_end("restart", "--healthy-for=0", "right", "left").ok()
        self.assertLess(self.events("").index("started right"), self.events("").index("stopping left"))

    def test_units_that_are_only_ordered_stop_in_reverse(self):
        self.put(early=server(stop_s=0), late=server("After=early.service"))
        self.apply().ok()
        for run in (lambda: self.update("early", "late"), lambda: self.run_to_end("restart", "--healthy-for=0", "early", "late"),
                    lambda: self.run_to_end("stop", "early", "late")):
            run().ok()
            self.assertEqual(self.events("stop"), ["stopping late", "stopped late", "stopping early", "stopped early"])
        wait_for(lambda: not self.barriers(), 5, "the barriers have ended")

    def test_an_update_of_two_starts_each_once(self):
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.update("db", "web").ok()
        self.assert_started_in_turn("db", "web")
        self.assert_runs("web", 2)

    def test_an_update_follows_before(self):
        self.put(store=server("Before=cache.service"), cache=server())
        self.apply().ok()
        self.update("store", "cache").ok()
        self.assert_started_in_turn("store", "cache")

    def test_apply_starts_what_a_stop_took_along(self):
        self.put(vpn=server(), client=server("BindsTo=vpn.service", "After=vpn.service"))
        self.apply().ok()
        self.run_to_end("stop", "vpn").ok()
        self.assertFalse(self.home.is_active("client"))
        self.apply().ok()
        self.assert_runs("client", 1)

    def test_apply_knows_at_once_what_a_stop_took_along(self):
        self.put(vpn=server(start_s=0, stop_s=0), client=server("BindsTo=vpn.service", "After=vpn.service", start_s=0, stop_s=0))
        self.apply().ok()
        for _ in range(5):  # after four reports in a row, a unit is reported once a second
            self.home.exec("sh", "-c", f"fleetctl stop vpn && fleetctl apply --healthy-for=0 {FOLDER}").ok()
            self.assert_runs("client", 1)

    def test_apply_starts_what_was_stopped_during_its_start(self):
        script = shell('trap "exit 0" TERM', "while test -e /run/pause; do sleep 0.05; done", "systemd-notify --ready", "sleep infinity & wait")
        self.put(web=unit_file([], ["Type=notify", "NotifyAccess=all", f"ExecStart={script}"]))
        self.apply().ok()
        pause = self.home.root / "run/pause"
        pause.write_text("")
        self.home.exec("systemctl", "restart", "--no-block", "web").ok()
        wait_for(lambda: "activating" in self.home.fleetctl("list-units").ok())
        self.home.exec("systemctl", "stop", "web").ok()
        pause.unlink()
        wait_for(lambda: "was stopped by systemd" in self.home.fleetctl("plan", FOLDER).out)
        self.apply().ok()
        self.assertTrue(self.home.is_active("web"))

    def test_an_apply_fails_if_a_service_that_has_passed_is_stopped(self):
        self.put(db=server(), web=server(fleet=["WaitFor=db.service"]))
        self.apply().ok()
        self.edit("VERSION=1", "VERSION=2", "db")
        self.edit("[Service]\n", "[Service]\nExecStartPre=systemctl stop db\n", "web")
        result = self.apply(healthy_s=3)
        self.assertEqual(result.rc, 1, str(result))
        self.assertIn("systemd has stopped it", result.err)
        self.assert_runs("db", 1)

    def test_a_cancelled_start_is_no_verdict_on_the_version(self):
        self.put(web=server())
        self.apply().ok()
        self.edit("[Service]\n", "[Service]\nExecStartPre=systemctl stop --no-block web\nExecStartPre=sleep 60\n", "web")
        self.assertEqual(self.update("web").rc, 1)
        self.assert_runs("web", 1)
        self.assertNotIn("failed", self.home.fleetctl("history", "web").ok())

    def test_pruning_a_target_leaves_its_parts_running(self):
        (self.folder / "fleet.set").write_text("app\n")
        self.put(target="Wants=web.service", web=server("PartOf=app.target"), db=server())
        self.apply().ok()
        (self.folder / "app.target").unlink()
        self.run_to_end("apply", "--prune", FOLDER).ok()
        self.assert_runs("web", 1)

    def test_a_revert_brings_back_an_unneeded_unit_with_its_user(self):
        self.put(vpn=server("StopWhenUnneeded=yes"), client=server("BindsTo=vpn.service", "After=vpn.service"))
        self.apply().ok()
        self.edit("/bin/sleep infinity", shell("sleep 1", "exit 1"), "vpn")
        self.assertEqual(self.apply(healthy_s=3).rc, 1)
        self.assert_runs("vpn", 1)
        self.assert_runs("client", 1)

    def test_a_quick_revert_does_not_lose_track_of_a_chain(self):
        self.put(web=server(stop_s=0, start_s=0), cache=server("PartOf=web.service"), auth=server(*needs("cache")))
        self.edit("[Service]\n", f"[Service]\nExecStop={shell('while test -e /run/pause; do sleep 0.05; done')}\n", "auth")
        self.apply().ok()
        self.edit("[Service]\n", "[Service]\nExecStartPre=/bin/false\n", "web")
        # auth is still stopping when the revert has ended.
        pause = self.home.root / "run/pause"
        pause.write_text("")
        with ThreadPoolExecutor() as pool:
            applying = pool.submit(self.run_to_end, "apply", "--block-attempts=40", FOLDER)
            try:
                wait_for(lambda: "started web" in self.events("started"), 30, "the revert")
            finally:
                pause.unlink()
        result = applying.result()
        self.assertEqual(result.rc, 1)
        for name in "web", "cache", "auth":
            self.assert_runs(name, 1)

    def test_a_chain_that_returns_during_a_revert_has_no_open_request(self):
        self.put(front=server(stop_s=0, start_s=0), cache=server("PartOf=front.service", stop_s=0), login=server(*needs("cache"), stop_s=1.5))
        self.apply().ok()
        self.edit("[Service]\n", "[Service]\nExecStartPre=/bin/false\n", "front")
        self.assertEqual(self.apply(healthy_s=3).rc, 1)
        self.assert_runs("login", 1)
        wait_for(lambda: self.cluster.record(f"state/{self.home.id}/login.service").get("generation"), what="its request counts as answered")

    def test_a_unit_behind_a_cycle_does_not_begin_first(self):
        self.put(target="Requires=queue.service", edge=server("PartOf=app.target"), queue=server("After=edge.service"), db=server("After=queue.service"))
        self.apply().ok()
        self.update("db", "edge", "queue").ok()
        self.assert_started_in_turn("edge", "queue", "db")

    def test_an_upheld_service_ends_with_its_unit(self):
        self.put(target="Upholds=worker.service", worker=unit_file([], ["ExecStart=/bin/sleep 7002"]))
        for _ in range(10):  # the unload races with the signals of the new start
            self.apply().ok()
            self.run_to_end("destroy", "worker").ok()
            self.assertEqual(self.home.exec("pgrep", "-f", "^/bin/sleep 7002").rc, 1)

    def test_no_unit_can_start_an_exclusive_one_that_has_left(self):
        self.put(db=server(fleet=["Exclusive=true"]), web=server("Wants=db.service"))
        self.apply().ok()
        self.run_to_end("unload", "db").ok()
        self.run_to_end("restart", "--healthy-for=0", "web").ok()
        self.assertNotEqual(self.home.exec("systemctl", "start", "db").rc, 0)
        self.assertIn("not-found", self.home.exec("systemctl", "show", "-p", "LoadState", "db").ok())
        self.assert_started_in_turn("web")

    def test_a_revert_starts_what_the_crash_took_along(self):
        self.put(vpn=server(), client=server("BindsTo=vpn.service", "After=vpn.service", start_s=0))
        self.apply().ok()
        self.edit("VERSION=1", "VERSION=2", "vpn")
        self.edit("/bin/sleep infinity", shell("sleep 1", "exit 1"), "vpn")
        self.assertEqual(self.apply(healthy_s=3).rc, 1)
        self.assert_runs("vpn", 1)
        self.assert_runs("client", 1)

    def test_the_users_of_a_mount_return_after_its_update(self):
        mount = self.folder / "scratch.mount"
        mount.write_text("[Mount]\nWhat=tmpfs\nWhere=/scratch\nType=tmpfs\nOptions=size=1m\n")
        self.put(user=server("RequiresMountsFor=/scratch"))
        self.apply().ok()
        mount.write_text(mount.read_text().replace("1m", "2m"))
        self.apply().ok()
        self.assert_started_in_turn("user")
        self.assertRegex((self.home.root / "proc/1/mounts").read_text(), "/scratch tmpfs .*size=2048k")

    def test_a_unit_shares_the_failure_of_one_that_it_needs_without_a_mark(self):
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.edit("[Service]\n", "[Service]\nExecStartPre=/bin/false\n", "db")
        self.assertEqual(self.update("db", "web").rc, 1)
        self.assert_runs("db", 1)
        self.assert_runs("web", 1)
        self.assertIn("failed", self.home.fleetctl("history", "db").ok())
        self.assertNotIn("failed", self.home.fleetctl("history", "web").ok())

    def test_a_file_that_systemd_refuses_leaves_no_job_waiting(self):
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.edit("[Service]\n", "[Service]\nType=dbus\n", "db")  # without BusName=
        self.assertEqual(self.run_to_end("start", "--replace", f"{FOLDER}/db.service").rc, 1)
        wait_for(lambda: not self.barriers(), what="the barrier has ended")
        self.edit("Type=dbus\n", "", "db")
        self.apply().ok()
        self.assert_runs("web", 1)

    def test_a_large_update_keeps_the_order_of_the_related_units(self):
        others = {f"a{i}": unit_file([], ["Environment=VERSION=1", "ExecStart=/bin/sleep infinity", "ExecStop=/bin/sleep 0.5"]) for i in range(24)}
        self.put(**others, db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.update(*others, "db", "web").ok()
        self.assert_started_in_turn("db", "web")
        for name in (*others, "db", "web"):
            self.assert_runs(name, 2)

    def test_a_plan_in_a_large_cluster_sees_a_user_that_keeps_a_unit_from_starting_first(self):
        self.cluster.put_unit("filler@.service", server())
        self.cluster.fleetctl("submit", "filler@{1..2001}", timeout_s=180).ok()
        wait_for(lambda: self.home.api("GET", "/fleet/v1/selection").status == 200, 60, "parts of the cluster can be read")
        folder = self.home.root / "root/units/first"
        folder.mkdir()
        text = "[Service]\nExecStart=/bin/sleep {}\n[X-Fleet]\nUpdateOrder=start-first\n"
        (folder / "db.service").write_text(text.format("1d"))
        self.home.fleetctl("apply", "--healthy-for=0", "first").ok()
        self.cluster.start({"web.service": server(*needs("db"))}).ok()
        (folder / "db.service").write_text(text.format("2d"))
        self.assertIn("another unit on its machine depends on it", self.home.fleetctl("plan", "first").out)

    def test_an_update_succeeds_where_barriers_do_not_work(self):
        drop_in = self.home.root / "etc/systemd/system/fleet-barrier-.service.d/broken.conf"
        drop_in.parent.mkdir()
        self.addCleanup(self.home.exec, "systemctl", "daemon-reload")
        self.addCleanup(shutil.rmtree, drop_in.parent)
        drop_in.write_text("[Unit]\nConditionPathExists=/nowhere\n")
        self.put(db=server(), web=server(*needs("db")))
        self.apply().ok()
        self.update("db").ok()
        self.assert_runs("db", 2)
        self.assert_runs("web", 1)

    def test_a_job_runs_once_for_all_that_require_it(self):
        self.put(migrate=job(), web=server(*needs("migrate")), api=server(*needs("migrate"), "After=web.service"))
        self.apply().ok()
        self.assert_started_in_turn("migrate", "web", "api")
        self.edit("sleep 0.5", "sleep 0.4", "migrate")
        self.update("web", "api").ok()
        self.assert_started_in_turn("migrate", "web", "api")
        self.assertIn("its start runs migrate.service again", self.update("web", version=3).ok())
        self.assert_started_in_turn("migrate", "web")
        self.edit("sleep 0.4", "sleep 0.3", "migrate")
        self.apply().ok()
        self.assert_started_in_turn("migrate")
        self.update("web", version=4).ok()
        self.assert_started_in_turn("migrate", "web")

    def test_a_job_of_an_earlier_apply_runs_again_beside_one_of_this_apply(self):
        self.put(migrate=job(), prepare=job(), web=server(*needs("migrate"), *needs("prepare")))
        self.apply().ok()
        self.edit("sleep 0.5", "sleep 0.4", "prepare")
        self.apply().ok()
        self.edit("sleep 0.5", "sleep 0.4", "migrate")
        self.update("web").ok()
        self.assert_started_in_turn("migrate", "prepare", "web")


class FirstStarts(DependencyTest):
    def test_a_job_runs_once_although_its_user_starts_before_it(self):
        self.put(store=active_early(), fill=job("After=store.service"), web=server("Requires=fill.service"))
        self.apply().ok()
        self.assertEqual(self.events("starting fill"), ["starting fill"])

    def test_a_target_starts_nothing_that_waits_for_a_job(self):
        self.put(target="Wants=db.service web.service", db=server(), migrate=job(*needs("db"), status=1),
                 web=server("After=migrate.service", "PartOf=app.target"))
        self.log.write_text("")
        result = self.home.fleetctl("apply", FOLDER)  # the start of web may stay queued
        self.assertEqual(result.rc, 1, str(result))
        self.assert_started_in_turn("db", "migrate")

    def test_a_target_starts_nothing_before_its_wait_for(self):
        self.put(target="Wants=front.service", slow=server(start_s=1), front=server(fleet=["WaitFor=slow.service"]))
        self.apply().ok()
        self.assert_started_in_turn("slow", "front")

    def test_a_unit_follows_one_that_waits_for_a_job(self):
        self.put(prepare=job(), back=server("After=prepare.service"), edge=server("After=back.service"))
        self.apply().ok()
        self.assert_started_in_turn("prepare", "back", "edge")

    def test_units_of_one_request_start_in_an_order_that_only_the_machine_knows(self):
        self.add_drop_in("zone", "Before=app.service")
        self.put(zone=server(), app=server())
        self.apply().ok()
        self.assert_started_in_turn("zone", "app")

    def test_before_waits_for_a_check_that_systemd_does_not_know(self):
        self.put(store=active_early("Before=cache.service"), cache=server())
        self.apply().ok()
        self.assert_started_in_turn("store", "cache")

    def test_before_holds_while_the_earlier_unit_waits(self):
        self.put(zone=server("Before=app.service", fleet=["WaitFor=slow.service"]), app=server(), slow=server())
        self.log.write_text("")
        self.home.fleetctl("start", "--no-block", f"{FOLDER}/zone.service", f"{FOLDER}/app.service").ok()
        wait_for(lambda: "waits for zone.service, which starts before it" in self.home.fleetctl("list-units", "--fields=why", "--full").ok())
        self.home.fleetctl("start", f"{FOLDER}/slow.service").ok()
        wait_for(lambda: self.home.is_active("app"))
        self.assert_started_in_turn("slow", "zone", "app")

    def test_a_target_waits_for_such_a_check(self):
        self.put(target="Wants=store.service", store=active_early(), cache=server("After=app.target"))
        self.apply().ok()
        self.assert_started_in_turn("store", "cache")

    def test_a_hold_outlasts_fleetd_and_ends_with_its_unit(self):
        self.put(front=server(fleet=["WaitFor=slow.service"]), gone=server(fleet=["WaitFor=slow.service"]), slow=server())
        self.log.write_text("")
        self.home.fleetctl("start", "--no-block", f"{FOLDER}/front.service", f"{FOLDER}/gone.service").ok()
        wait_for(lambda: self.home.fleetctl("list-units", "--fields=why", "--full").ok().count("slow.service") == 2)
        self.home.exec("systemctl", "start", "--no-block", "front", "gone").ok()
        self.home.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: self.home.fleetctl("destroy", "gone").rc == 0)
        wait_for(lambda: len(self.barriers()) == 1)
        self.home.fleetctl("start", f"{FOLDER}/slow.service").ok()
        wait_for(lambda: self.home.is_active("front") and not self.barriers())
        self.assert_started_in_turn("slow", "front")


class Moves(DependencyTest):
    n_machines = 2

    def apply_and_drain(self):
        other = self.machines[0]
        self.home.fleetctl("drain", other.name).ok()
        self.apply().ok()
        self.home.fleetctl("undrain", other.name).ok()
        self.addCleanup(self.home.fleetctl, "undrain", self.home.name)
        self.run_to_end("drain", "--wait", self.home.name).ok()

    def put_target(self):
        (self.folder / "app.target").write_text(unit_file(["Wants=web.service"], fleet=["MachineOf=web.service"]))

    def test_the_order_holds_after_a_reboot_and_in_a_drain(self):
        """The units that apply has started are checked for conflicts, which takes a moment. Those that were restarted since are not."""
        other, beside = self.machines[0], ["MachineOf=store.service"]
        (self.folder / "store.env").write_text("A=1\n")
        self.put(store=active_early("Before=cache.service") + "File=store.env\n", cache=server(fleet=beside),
                 back=server("After=cache.service", "BindsTo=store.service", fleet=beside), edge=server("After=store.service back.service", fleet=beside))
        self.home.fleetctl("drain", other.name).ok()
        self.addCleanup(self.home.fleetctl, "undrain", other.name, self.home.name)
        self.apply().ok()
        self.run_to_end("restart", "--healthy-for=0", "cache", "edge").ok()

        def assert_in_turn(machine):
            wait_for(lambda: all(machine.is_active(name) for name in ("store", "cache", "back", "edge")), 30, "all have started")
            self.log = machine.root / LOG[1:]
            self.assert_started_in_turn("store", "cache", "back", "edge")

        self.home.power_off()
        self.home.power_on()
        assert_in_turn(self.home)
        (other.root / LOG[1:]).write_text("")
        self.home.fleetctl("undrain", other.name).ok()
        self.home.fleetctl("drain", "--wait", self.home.name).ok()
        assert_in_turn(other)

    def test_a_drain_stops_a_sidecar_last(self):
        self.put(proxy=server(), main=server("Wants=proxy.service", start_s=0.5, fleet=["MachineOf=proxy.service"]))
        self.add_drop_in("main", "After=proxy.service")
        self.apply_and_drain()
        self.assertEqual(self.events("stop"), ["stopping main", "stopped main", "stopping proxy", "stopped proxy"])

    def test_a_drain_moves_a_service_that_is_part_of_its_target(self):
        self.put(web=server("PartOf=app.target", fleet=["HealthyFor=3"]))  # so the target may go first
        self.put_target()
        self.apply_and_drain()
        self.assertFalse(self.home.is_active("web"))

    def test_a_target_takes_nothing_along_before_its_turn(self):
        self.put(web=server("PartOf=app.target"), proxy=server("After=web.service", fleet=["MachineOf=web.service", "HealthyFor=3"]))
        self.put_target()
        self.apply_and_drain()
        self.assertEqual(self.events("stop"), ["stopping proxy", "stopped proxy", "stopping web", "stopped web"])

    def test_a_drain_does_not_start_an_upheld_unit_again(self):
        self.put(db=server(), web=server("Upholds=db.service", fleet=["MachineOf=db.service", "HealthyFor=3"]))
        self.apply_and_drain()
        self.assertEqual(self.events("st"), ["stopping web", "stopped web", "stopping db", "stopped db"])

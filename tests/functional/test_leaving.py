# SPDX-License-Identifier: Apache-2.0
"""A machine leaves the cluster: after `systemctl stop fleet`, its units start elsewhere before they stop here."""

import json
import time

import tiers
from harness import BUSY, TTL_S, ClusterTest, service, wait_for

# Units record themselves when they start and stop, by the clock that all machines of a lab share.
STAMP = "/bin/sh -c 'date +%%s.%%N >> /run/{name}.{what}'"


def stamped(name, start_s=0, stop_s=0, fleet_lines=()):
    """Return a service that records the time before it becomes active, and when it begins to stop."""
    lines = ["Type=notify", "NotifyAccess=all", f"ExecStop={STAMP.format(name=name, what='stop')}"]
    if stop_s:
        lines.append(f"ExecStop=/bin/sleep {stop_s}")
    start = f"sleep {start_s}; date +%%s.%%N >> /run/{name}.start; systemd-notify --ready; exec sleep infinity"
    return service(f"/bin/sh -c '{start}'", service_lines=lines, fleet_lines=fleet_lines)


class Leaving(ClusterTest):
    store_apart = True
    ttl_s = TTL_S

    def stamps(self, machine, name, what):
        path = machine.root / f"run/{name}.{what}"
        return [float(line) for line in path.read_text().split()] if path.exists() else []

    def leave(self, machine, timeout_s=60):
        """Stop fleet as an admin does. Return how long that took."""
        began = time.monotonic()
        machine.exec("systemctl", "stop", "fleet.socket", "fleet.service", timeout_s=timeout_s).ok()
        return time.monotonic() - began

    def others(self, machine):
        return [m for m in self.machines if m is not machine]

    def assert_empty(self, machine):
        self.assertEqual(machine.unit_files(), [])
        left = [key for key in self.cluster.records() if machine.id in key and not key.startswith(("schedule/", "metadata/"))]
        self.assertEqual(left, [], "what it has left in the store")
        self.assertEqual(machine.show("fleet.service", "Result"), "success")

    @tiers.trixie
    def test_units_run_elsewhere_before_they_end_here(self):
        names = [f"u{i}.service" for i in range(6)]
        self.cluster.start({name: stamped(name[:2], start_s=i % 3, stop_s=i % 2) for i, name in enumerate(names)}).ok()
        self.cluster.wait_active(*names)
        leaver = wait_for(self.cluster.leader)
        here = [name for name in names if leaver.is_active(name)]
        self.assertTrue(here)
        self.leave(leaver)
        self.assert_empty(leaver)
        for name in here:
            stopped = self.stamps(leaver, name[:2], "stop")
            started = [stamp for m in self.others(leaver) for stamp in self.stamps(m, name[:2], "start")]
            self.assertEqual((len(stopped), len(started)), (1, 1), name)
            self.assertLess(started[0], stopped[0], f"{name} started elsewhere before it was stopped here")
        wait_for(lambda: self.cluster.machine_ids(self.others(leaver)[0]) == {m.id for m in self.others(leaver)}, what="the others know")
        self.assertIn("This machine has left the cluster", leaver.journal())

        # Once it is back, it is a machine like any other.
        leaver.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()
        self.cluster.wait_for_machines(self.machines)
        self.cluster.start({f"v{i}.service": service() for i in range(6)}).ok()
        self.assertTrue(any(leaver.is_active(f"v{i}.service") for i in range(6)))

    @tiers.trixie
    def test_a_unit_that_refuses_manual_stops_leaves_no_copy_behind(self):
        def only_machine():
            running = [m for m in self.machines if m.is_active("firm.service")]
            return len(running) == 1 and running[0]

        self.cluster.start({"firm.service": "[Unit]\nRefuseManualStop=yes\n" + stamped("firm", stop_s=1)}).ok()
        first = only_machine()
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        self.assertEqual((first.unit_files(), len(self.stamps(first, "firm", "stop"))), ([], 1))
        self.cluster.fleetctl("undrain", first.name).ok()

        second = only_machine()
        second.cut()
        wait_for(lambda: any(m.is_active("firm.service") for m in self.others(second)), 30)
        second.heal()
        third = wait_for(only_machine, 30)
        self.cluster.wait_for_machines(self.machines)

        # It refuses a command's move. The successor waits for it, but only until its machine is lost.
        last = self.others(third)[0]
        self.cluster.put_unit("firm.service", "[Unit]\nRefuseManualStop=yes\n" + stamped("firm", fleet_lines=[f"MachineID={last.id}"]))
        last.fleetctl("start", "--replace", "--no-block", "firm.service").ok()
        wait_for(lambda: "Operation refused" in str(self.cluster.record(f"state/{third.id}/firm.service")))
        third.cut()
        wait_for(lambda: last.is_active("firm.service"), 30)
        third.heal()
        self.assertIs(wait_for(only_machine, 30), last)
        self.cluster.wait_for_machines(self.machines)

        # Commands are refused, as on systemd.
        self.assertEqual(last.fleetctl("destroy", "firm.service").rc, 1)
        found = last.fleetctl("doctor")
        self.assertEqual(found.rc, 1)
        self.assertRegex(found.out, "! .*firm.service: it is not scheduled there, but still runs: .*Operation refused")
        self.leave(last)
        self.assertFalse(any(m.is_active("firm.service") for m in self.machines))
        last.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()

    @tiers.trixie
    def test_a_connection_starts_no_service_that_has_left_the_machine(self):
        def connect(machine):
            machine.exec("bash", "-c", ": >/dev/tcp/127.0.0.1/8101").ok()

        self.cluster.put_unit("idle.service", service(fleet_lines=["MachineOf=idle.socket"]))
        self.cluster.put_unit("idle.socket", "[Socket]\nListenStream=8101\nExecStartPre=sh -c 'while test -e /run/go-slow; do sleep 0.1; done'\n")
        self.cluster.fleetctl("load", "idle.socket", "idle.service").ok()
        self.cluster.fleetctl("start", "idle.socket").ok()
        first = self.cluster.placed_on("idle.socket")
        for machine in self.others(first):
            (machine.root / "run/go-slow").touch()

        # The old socket serves until the new one listens.
        self.cluster.fleetctl("drain", first.name).ok()
        second = wait_for(lambda: next((m for m in self.others(first) if m.show("idle.socket", "ActiveState") == "activating"), None))
        connect(first)
        wait_for(lambda: first.is_active("idle.service"))
        for machine in self.others(first):
            (machine.root / "run/go-slow").unlink()
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        self.assertFalse(first.is_active("idle.service"))
        # The connection still waited when they stopped.
        self.assertEqual(first.journal("idle.service").count("Started idle.service"), 1)
        journal = first.exec("journalctl", "-u", "idle.service", "-u", "idle.socket").ok()
        self.assertLess(journal.index("Closed idle.socket"), journal.index("Stopping idle.service"))
        self.cluster.fleetctl("undrain", first.name).ok()

        self.cluster.fleetctl("destroy", "idle.service").ok()
        connect(second)
        wait_for(lambda: second.show("idle.socket", "ActiveState") == "failed", what="the socket finds no service")

    def test_apply_fails_if_a_socket_cannot_follow_its_service(self):
        desk, first, second = self.machines

        def apply(machine):
            desk.exec("sh", "-c", "cat >/root/moved/k.service", stdin=service(fleet_lines=[f"MachineID={machine.id}"])).ok()
            return desk.fleetctl("apply", "/root/moved")

        desk.exec("sh", "-c", "mkdir /root/moved; cat >/root/moved/k.socket", stdin=f"[Socket]\nListenStream=8102\nExecStartPre=test %H != {second.name}\n").ok()
        apply(first).ok()
        failed = apply(second)
        self.assertEqual(failed.rc, 1, str(failed))
        self.assertIn("k.socket", failed.err)
        apply(desk).ok()
        self.assertTrue(desk.is_active("k.socket"))

    def test_a_drain_tries_the_running_service_of_a_socket(self):
        def prepare(machines, name):
            for machine in machines:
                (machine.root / f"run/on-call.{name}").touch()

        def runs(machine):
            return [machine.show(name, "InvocationID") for name in ("on-call.socket", "on-call.service")]

        self.cluster.put_unit("on-call.socket", "[Socket]\nListenStream=8102\n")
        self.cluster.put_unit("on-call.service", "[Unit]\nConditionPathExists=/run/on-call.a\n[Service]\nExecCondition=test -e /run/on-call.b\n"
                              "ExecStart=sh -c 'test -S /dev/fd/3 && exec sleep $(cat /run/on-call.seconds || echo infinity)'\n")
        self.cluster.fleetctl("load", "on-call.socket", "on-call.service").ok()
        self.cluster.fleetctl("start", "on-call.socket").ok()
        first = self.cluster.placed_on("on-call.socket")
        second, third = self.others(first)
        prepare([first, second], "a")
        prepare([first, third], "b")
        first.exec("bash", "-c", ": >/dev/tcp/127.0.0.1/8102").ok()
        self.cluster.wait_active("on-call.service")
        before = runs(first)

        refused = self.cluster.fleetctl("drain", "--wait", first.name)
        self.assertEqual(refused.rc, 1, refused)
        self.assertIn("a condition does not hold", refused.out + refused.err)
        self.assertEqual(runs(first), before)

        # Unlike a launched service, it may end when it is idle.
        prepare([third], "a")
        (third.root / "run/on-call.seconds").write_text("0.5")
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        self.assertIs(self.cluster.placed_on("on-call.socket"), third)
        self.assertFalse(first.is_active("on-call.service"))
        self.cluster.fleetctl("undrain", first.name).ok()

    def test_a_launched_service_gets_its_socket_on_the_next_machine(self):
        # Several pairs, since the agent takes units in a random order. The last socket has to wait.
        services, sockets = ([f"pair{i}.{kind}" for i in range(6)] for kind in ("service", "socket"))
        self.cluster.start({"base.service": service(service_lines=["ExecStartPre=sleep 0.5"])}).ok()
        for i in range(6):
            self.cluster.put_unit(sockets[i], f"[Socket]\nListenStream=811{i}\n" + ("[X-Fleet]\nWaitFor=base.service\n" if i == 5 else ""))
            self.cluster.put_unit(services[i], service("sh -c 'test -S /dev/fd/3 && exec sleep infinity'", fleet_lines=["MachineOf=base.service"]))
        self.cluster.fleetctl("start", *services, *sockets).ok()
        first = self.cluster.placed_on("base.service")
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        self.cluster.fleetctl("undrain", first.name).ok()
        for machine in self.machines:
            self.assertNotIn("FAILURE", machine.journal("pair*.service"))

    def test_units_that_work_together_leave_together(self):
        # The helper is only loaded. Elsewhere, it fails once the successor of its user has passed.
        self.cluster.put_unit("helper.service", service("sh -c 'test -e /run/helper-works && exec sleep infinity'",
                                                        service_lines=["ExecStartPre=sh -c 'test -e /run/helper-works || sleep 1.5'"]))
        self.cluster.put_unit("late.service", service(fleet_lines=["MachineOf=helper.service"]))
        self.cluster.put_unit("late.socket", "[Socket]\nListenStream=8103\n")
        self.cluster.put_unit("user.service", "[Unit]\nWants=helper.service\nRequires=late.socket\nAfter=late.socket\n" + service(
            service_lines=["ExecStop=sh -c 'sleep 0.5; test -e /run/fleet/units/late.service && touch /run/late-was-there'"],
            fleet_lines=["MachineOf=helper.service", "HealthyFor=500ms"]))
        self.cluster.fleetctl("load", "helper", "late", "late.socket", "user").ok()
        self.cluster.fleetctl("start", "late.socket").ok()
        first = self.cluster.placed_on("late.socket")
        (first.root / "run/helper-works").touch()
        self.cluster.fleetctl("start", "user").ok()
        self.cluster.wait_active("helper.service")
        before = [first.show(name, "InvocationID") for name in ("helper", "user")]
        self.assertEqual(self.cluster.fleetctl("drain", "--wait", first.name).rc, 1)
        self.assertEqual([first.show(name, "InvocationID") for name in ("helper", "user")], before)

        for machine in self.machines:
            (machine.root / "run/helper-works").touch()
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        self.cluster.fleetctl("undrain", first.name).ok()
        self.assertTrue((first.root / "run/late-was-there").exists())

    def test_a_copy_that_stays_after_a_cut_keeps_the_units_beside_it(self):
        beside = ["MachineOf=cache.service"]
        self.cluster.start({"cache.service": service(), "queue.service": service(fleet_lines=beside)}).ok()
        first = self.cluster.placed_on("cache.service")
        (first.root / "run/web-works").touch()
        self.cluster.start({"web.service": service(service_lines=["ExecStartPre=test -e /run/web-works"], fleet_lines=beside)}).ok()
        names = ["cache.service", "queue.service", "web.service"]
        before = first.active_services(names)
        first.cut()
        second = wait_for(lambda: next((m for m in self.others(first) if m.show("web", "ActiveState") == "failed"), None), 30)
        first.heal()
        for name in names[:2]:
            wait_for(lambda name=name: "web.service still needs it" in str(self.cluster.record(f"state/{first.id}/{name}")), 20)
        self.assertEqual(first.active_services(names), before)

        # An update ends an old copy, unless web names that unit.
        self.cluster.put_unit("cache.service", service("/bin/sleep 7200"))
        for command in ("restart", "cache"), ("start", "--replace", "cache.service"):
            done = second.fleetctl(*command)
            done.ok()
            self.assertIn(f"an old copy of cache.service has not stopped yet on machine {first.name}", done.err)
        self.cluster.put_unit("queue.service", service("/bin/sleep 3600", fleet_lines=beside))
        second.fleetctl("start", "--replace", "queue.service").ok()
        wait_for(lambda: not first.is_active("queue.service"), 30)
        self.assertEqual(first.active_services(names), {name: before[name] for name in ("cache.service", "web.service")})

        (second.root / "run/web-works").touch()
        second.fleetctl("start", "web").ok()
        wait_for(lambda: first.unit_files() == [] and not self.cluster.record(f"state/{first.id}/cache.service"), 20)
        self.assertNotIn("old copy", second.fleetctl("restart", "--healthy-for=0", "cache").err)

    def test_stop_fails_if_a_move_is_about_to_undo_it(self):
        slow = service(service_lines=["ExecStop=sh -c 'while test -e /run/hold; do sleep 0.2; done'"], fleet_lines=["MachineOf=db.service", "Exclusive=true"])
        self.cluster.start({"db.service": service(), "app.service": "[Unit]\nWants=db.service\n" + slow}).ok()
        first = self.cluster.placed_on("app.service")
        (first.root / "run/hold").touch()
        self.addCleanup((first.root / "run/hold").unlink)
        self.addCleanup(first.fleetctl, "undrain", first.name)
        first.fleetctl("drain", first.name).ok()
        wait_for(lambda: first.show("app", "ActiveState") == "deactivating")
        stopped = first.fleetctl("stop", "db")
        self.assertEqual((stopped.rc, "app.service has yet to start" in stopped.err), (1, True), stopped)

    def test_a_busy_socket_outlasts_the_pauses_of_an_exclusive_unit(self):
        def serves(machine):
            machine.exec("bash", "-c", ": >/dev/tcp/127.0.0.1/8104")
            return machine.is_active("front.socket") and machine.is_active("front.service")

        # The service accepts no connection, so its socket starts it whenever it is down.
        only = service(service_lines=["ExecStop=sleep 1", "TimeoutStopSec=3"], fleet_lines=["Exclusive=true"])
        follower = service(fleet_lines=["MachineOf=only.service"])
        self.cluster.start({"only.service": "[Unit]\nPropagatesStopTo=to.service\n" + only, "to.service": follower,
                            "from.service": "[Unit]\nStopPropagatedFrom=only.service\n" + follower}).ok()
        self.cluster.put_unit("front.service", "[Unit]\nRequires=only.service\nAfter=only.service\n" + service(fleet_lines=["MachineOf=only.service"]))
        self.cluster.fleetctl("load", "front.service").ok()
        self.cluster.start({"front.socket": "[Socket]\nListenStream=8104\nExecStartPost=bash -c ': >/dev/tcp/127.0.0.1/8104'\n"}).ok()
        first = self.cluster.placed_on("only.service")
        self.cluster.fleetctl("drain", "--wait", first.name).ok()
        second = self.cluster.placed_on("only.service")
        wait_for(lambda: serves(second), what="it serves after the move")

        # With the others drained, the units have no other machine when this one is lost.
        self.cluster.fleetctl("drain", *(m.name for m in self.others(second))).ok()
        second.cut()
        wait_for(lambda: second.show("front.socket", "ActiveState") == "failed", 30, "the socket gives up")
        second.heal()
        wait_for(lambda: serves(second), 30, "it serves after the cut")
        wait_for(lambda: second.is_active("to.service") and second.is_active("from.service"), what="the units that stopped along run")
        self.cluster.fleetctl("undrain", *(m.name for m in self.others(second))).ok()

    def test_a_client_does_not_bring_a_disabled_machine_back(self):
        leaver = self.machines[2]
        socket = leaver.show("fleet.socket", "InvocationID")
        leaver.exec("systemctl", "restart", "fleet.service").ok()
        self.assertEqual(leaver.show("fleet.socket", "InvocationID", "ActiveState"), [socket, "active"])
        leaver.exec("systemctl", "enable", "fleet").ok()
        leaver.exec("systemctl", "stop", "fleet").ok()
        leaver.fleetctl("list-machines").ok()
        leaver.exec("systemctl", "disable", "--now", "fleet").ok()
        self.assertNotEqual(leaver.fleetctl("list-machines").rc, 0)
        self.assertEqual(leaver.show("fleet.service", "ActiveState"), "inactive")

    def test_a_soft_reboot_counts_as_a_boot(self):
        """This systemd may be too old for one, so the test does what it does: stop units, and keep /run."""
        machine = self.machines[2]
        self.cluster.start({"pinned.service": service(fleet_lines=[f"MachineID={machine.id}"])}).ok()
        before = self.cluster.record(f"machine/{machine.id}")["bootID"]
        machine.exec("systemd-run", "--wait", "--property=Conflicts=fleet-boot.service pinned.service",
                     "--property=After=fleet-boot.service pinned.service", "true").ok()
        self.assertFalse(machine.is_active("pinned.service"))
        machine.exec("systemctl", "restart", "fleet.service").ok()
        wait_for(lambda: machine.is_active("pinned.service"), 20, "the unit is started again")
        self.assertNotEqual(self.cluster.record(f"machine/{machine.id}")["bootID"], before)

    def test_rescue_mode_and_back(self):
        leaver = self.machines[0]
        texts = {f"r{i}.service": stamped(f"r{i}", start_s=i % 2) for i in range(6)}
        self.cluster.start({**texts, "pinned.service": service(fleet_lines=[f"MachineID={leaver.id}"])}).ok()
        here = [name for name in texts if leaver.is_active(name)]
        self.assertTrue(here)
        leaver.exec("systemctl", "isolate", "rescue.target").ok()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 30)
        self.assert_empty(leaver)
        for name in here:
            stopped = self.stamps(leaver, name[:2], "stop")
            started = [stamp for m in self.others(leaver) for stamp in self.stamps(m, name[:2], "start")]
            self.assertLess(started[0], stopped[0], f"{name} started elsewhere before it was stopped here")
        leaver.exec("systemctl", "isolate", "lab.target").ok()
        wait_for(lambda: leaver.is_active("pinned.service"), 20, "what belongs there is back")

    @tiers.trixie
    def test_no_stop_waits_for_the_end_of_fleetd(self):
        leaver = self.machines[0]
        pinned = [f"MachineID={leaver.id}"]
        texts = {
            "k.socket": f"[Socket]\nListenStream=7001\n[X-Fleet]\n{pinned[0]}\n",
            "k.service": service(fleet_lines=pinned),
            "early.service": "[Unit]\nBefore=fleet.service\n" + stamped("early", stop_s=1, fleet_lines=pinned),
            "earlier.service": "[Unit]\nBefore=early.service\n" + stamped("earlier", fleet_lines=pinned),
        }
        self.cluster.start(texts).ok()
        # basic.target orders every socket before fleet.service, and rescue mode stops it.
        leaver.exec("systemctl", "start", "basic.target").ok()
        leaver.exec("systemctl", "--no-block", "isolate", "rescue.target").ok()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 40, "it has left")
        self.assert_empty(leaver)
        self.assertFalse(any(map(leaver.is_active, texts)))
        self.assertGreater(self.stamps(leaver, "earlier", "stop")[0], self.stamps(leaver, "early", "stop")[0] + 1)
        leaver.exec("systemctl", "isolate", "lab.target").ok()
        wait_for(lambda: leaver.is_active("early.service"), 20, "what belongs there is back")

    def test_what_fits_nowhere_else_is_stopped_in_the_end(self):
        leaver, other = self.machines[0], self.machines[1]
        # `fails` can only start on the leaving machine; `moves` is slow to start and to stop.
        (leaver.root / "run/only-here").touch()
        fails = service(service_lines=["Type=exec", "ExecStartPre=/usr/bin/test -e /run/only-here"], fleet_lines=["MachineMetadata=role=any"])
        for machine in self.machines:
            self.cluster.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{machine.id}/metadata/role", "value": "any" if machine is leaver else "none"}])
        self.cluster.start({"fails.service": fails, "pinned.service": stamped("pinned", stop_s=1, fleet_lines=[f"MachineID={leaver.id}"])}).ok()
        self.cluster.start({"everywhere.service": service(fleet_lines=["Global=true"])}).ok()
        self.cluster.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{machine.id}/metadata/role", "value": "any"} for machine in self.machines])
        self.assert_active_once("fails.service", leaver)
        self.assertLess(self.leave(leaver), BUSY * 10)
        self.assert_empty(leaver)
        self.assertEqual(len(self.stamps(leaver, "pinned", "stop")), 1)
        states = {unit["name"]: unit for unit in self.cluster.units(other).values()}
        self.assertEqual(states["pinned.service"]["currentState"], "inactive", states["pinned.service"])
        why = f"its machine {leaver.name} is not there, and no other fits"
        listed = ("list-unit-files", "--fields=unit,why", "--no-legend")
        wait_for(lambda: any(line.startswith("pinned.") and why in line for line in other.fleetctl(*listed).ok().splitlines()), what=why)
        self.assertFalse(other.is_active("pinned.service"))
        self.assertIn("stopped here", leaver.journal())

        leaver.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()
        wait_for(lambda: leaver.is_active("pinned.service") and leaver.is_active("everywhere.service"), what="what belongs there is back")

    def test_it_is_plain_who_leaves_and_two_leave_at_once(self):
        names = [f"w{i}.service" for i in range(6)]
        self.cluster.start({name: stamped(name[:2], start_s=5) for name in names}).ok()
        self.cluster.wait_active(*names)
        stays = self.machines[1]
        leavers = self.others(stays)
        for machine in leavers:
            machine.exec("systemctl", "stop", "--no-block", "fleet.service").ok()

        def listed():
            rows = stays.fleetctl("list-machines", "--full", "--fields=machine,state", "--no-legend").ok().splitlines()
            return sorted(row.split()[0] for row in rows if "leaving" in row)

        wait_for(lambda: listed() == sorted(m.id for m in leavers), what="both are listed as leaving")
        entries = json.loads(stays.fleetctl("list-machines", "-o", "json").ok())
        self.assertEqual({entry["id"] for entry in entries if entry.get("leaving")}, {m.id for m in leavers})
        self.assertRegex(leavers[0].show("fleet.service", "StatusText"), r"Leaving the cluster: \d+ units are still here")
        wait_for(lambda: all(m.show("fleet.service", "ActiveState") == "inactive" for m in leavers), 25, "both have left")
        for name in names:
            self.assert_active_once(name, stays)
            started = self.stamps(stays, name[:2], "start")[-1]
            for machine in leavers:
                self.assertTrue(all(started < stamp for stamp in self.stamps(machine, name[:2], "stop")), name)

    def test_a_second_signal_waits_for_no_successor(self):
        leaver = self.machines[2]
        (leaver.root / "run/quick").touch()
        rows = [{"op": "add", "path": f"/{m.id}/metadata/home", "value": "yes" if m is leaver else "no"} for m in self.machines]
        self.cluster.api("PATCH", "/fleet/v1/machines", rows)
        lines = ["Type=exec", "ExecStartPre=/bin/sh -c 'test -e /run/quick || sleep 30'"]
        self.cluster.start({"slow.service": service(service_lines=lines, fleet_lines=["MachineMetadata=home=yes"])}).ok()
        self.cluster.api("PATCH", "/fleet/v1/machines", [{**row, "value": "yes"} for row in rows])
        leaver.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        wait_for(lambda: any(state["machineID"] != leaver.id for state in self.cluster.states(self.machines[0])), what="the successor is on its way")
        self.assertTrue(leaver.is_active("slow.service"))
        leaver.exec("systemctl", "kill", "--kill-whom=main", "fleet.service").ok()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 5, "it has left")
        self.assert_empty(leaver)

    def test_a_daemon_is_killed_while_it_leaves(self):
        leaver = self.machines[2]
        drop_in = leaver.root / "run/systemd/system/fleet.service.d/zz-fleet-leave.conf"
        job = f"[Service]\nType=oneshot\nExecStart=/bin/sleep 600\n[X-Fleet]\nMachineID={leaver.id}\n"
        (self.machines[0].root / "run/long.service").write_text(job)
        self.machines[0].exec("fleetctl", "start", "--no-block", "/run/long.service").ok()
        wait_for(lambda: leaver.show("long.service", "ActiveState") == "activating", what="the job runs")
        leaver.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        wait_for(drop_in.exists, what="fleetd has extended its time to stop")
        leaver.exec("systemctl", "daemon-reload").ok()
        leaver.exec("systemctl", "kill", "--kill-whom=main", "--signal=KILL", "fleet.service").ok()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "failed", what="fleetd has ended")
        leaver.exec("systemctl", "start", "fleet.service").ok()
        wait_for(lambda: leaver.show("fleet.service", "TimeoutStopUSec") == "5s", what="the next run has its usual time to stop")
        self.assertFalse(drop_in.exists())

    def test_without_etcd_a_stop_touches_no_unit(self):
        leaver = self.machines[0]
        self.cluster.start({f"x{i}.service": service() for i in range(3)}).ok()
        pids = {name: leaver.main_pid(name) for name in leaver.unit_files()}
        self.cluster.members[0].pause()
        try:
            self.assertLess(self.leave(leaver), BUSY * 12)
        finally:
            self.cluster.members[0].resume()
        self.assertEqual({name: leaver.main_pid(name) for name in pids}, pids)
        self.assertIn("Cannot leave the cluster without etcd; units keep running", leaver.journal())

    def test_a_shutdown_hands_over_without_waiting_for_the_lease(self):
        names = [f"y{i}.service" for i in range(3)]
        self.cluster.start({name: stamped(name[:2]) for name in names}).ok()
        self.cluster.wait_active(*names)
        goes = next(m for m in self.machines if any(m.is_active(name) for name in names))
        here = [name for name in names if goes.is_active(name)]
        others, goes_id = self.others(goes), goes.id
        # systemd stops this one only after fleetd.
        self.cluster.start({"late.socket": "[Socket]\nListenStream=7777\nAccept=yes\n[X-Fleet]\nGlobal=true\n"}).ok()
        # These must stop before it, because it keeps their holds until then.
        pinned = f"[X-Fleet]\nExclusive=true\nMachineID={goes_id}\n"
        self.cluster.start({"only.socket": f"[Socket]\nListenStream=7778\nAccept=yes\n{pinned}",
                            "only.path": f"[Path]\nPathExists=/run/never\nUnit={here[0]}\n{pinned}"}).ok()
        goes.exec("systemctl", "poweroff")
        wait_for(lambda: not goes.is_on(), 20, "the machine is off")
        elsewhere = {s["name"] for s in self.cluster.states(others[0]) if s["systemdActiveState"] == "active" and s["machineID"] != goes_id}
        self.assertLessEqual(set(here), elsewhere, "its units already run elsewhere, before its lease could expire")
        self.assertNotIn(goes_id, self.cluster.machine_ids(others[0]))
        for name in here:
            self.assertEqual(len([s for s in self.cluster.states(others[0]) if s["name"] == name]), 1, "reported once, and not as failed")
        wait_for(lambda: "left" in others[0].exec("fleetctl", "why", goes_id).out, what="the history has its departure")
        stop = others[0].exec("fleetctl", "stop", "late.socket", *here)
        stop.ok()
        self.assertNotIn("may still run", stop.err)

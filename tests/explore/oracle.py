# SPDX-License-Identifier: Apache-2.0
"""The promises of docs/reference/reliability.md and fleet.unit(5), as comparisons of the world with the witness.

History holds those that no moment may break, and Scene those that must hold once fleet has had its time."""

import json
import re
from collections import Counter

from apps import ACTIVATORS, SERVICES, WITHOUT_PROGRAM
from doctor import beside_open_store
from world import Condition, Permit, Store

ENDS = ("stopped", "finished", "failed", "killed")


class Broken(Exception):
    """A promise, in a few constant words, and what broke it. `subject` is a unit or None."""

    def __init__(self, promise, subject, detail):
        super().__init__(f"{promise}: {subject + ' ' if subject else ''}{detail}")
        self.promise, self.subject = promise, subject


def runs_of(world, app, events):
    """Return the events of an app's program since its last run was requested."""
    return [event for event in events if event.unit == app.service and event.time >= world.requested.get(app, float("inf"))]


def is_owed(world, app, events):
    """Has a run been requested that has not ended by itself?"""
    has_ended = any(event.what in ("finished", "failed") for event in runs_of(world, app, events))
    return app in world.requested and app not in world.cancelled and not has_ended


class History:
    """Judges each line of the log once."""

    def __init__(self, world, witness):
        self.world, self.witness = world, witness
        self.judged = []
        self.alive = {}  # invocation -> its event "began"
        self.seen_on = set()  # (unit, machine), since everything was last well

    def judge(self):
        """Judge the new lines, and return all."""
        alive = dict(self.alive)
        running = {copy.invocation for copy in self.witness.copies()}
        for event in self.witness.events()[len(self.judged):]:
            self._judge(event)
            self.judged.append(event)
        for invocation in alive.keys() & self.alive.keys() - running:
            self._judge(alive[invocation]._replace(what="stopped"))
        return self.judged

    def forget_permits(self):
        self.world.permits.clear()
        self.world.lapsed.clear()
        self.world.has_moves = False
        self.seen_on = {(event.unit, event.machine) for event in self.alive.values()}

    def _judge(self, event):
        app = self.world.app_of(event.unit)
        if event.what == "twice" and not self._was_frozen(event.unit):
            raise Broken("an Exclusive unit never runs twice", event.unit, f"began on {event.machine} beside another copy")
        if event.what == "began":
            self._judge_beginning(app, event)
            self.alive[event.invocation] = event
            self.seen_on.add((event.unit, event.machine))
        elif event.what in ENDS and self.alive.pop(event.invocation, None) and event.what == "stopped":
            self._judge_stop(app, event)

    def _was_frozen(self, unit):
        return any((unit, machine) in self.seen_on for machine in self.world.machines(Condition.FROZEN))

    def _judge_beginning(self, app, event):
        if not self.world.suits(app, event.machine):
            raise Broken("a unit runs only where its options allow", event.unit, f"began on {event.machine}")
        if self.world.conditions[event.machine] == Condition.OUT:
            raise Broken("a machine that does not belong to the cluster starts nothing", event.unit, f"began on {event.machine}")
        if event.machine in self.world.alone and (app.is_exclusive or app.kind in ("job", "global-job", "timer")):
            raise Broken("no job, persistent timer or Exclusive unit starts without the store", event.unit, f"began on {event.machine}")
        if app.kind in ("job", "timer") and not is_owed(self.world, app, self.judged) and app not in self.world.repeatable:
            raise Broken("a run is not repeated", event.unit, f"began on {event.machine} without a request")

    def _permit(self, app, event):
        world = self.world
        names = [app.name, event.machine, *(other.name for other in world.apps.values() if world.partner(other, "Replaces") is app)]
        if app.is_exclusive and event.machine in world.lapsed:
            return Permit.STOP
        # When a machine returns, either copy may be the one that stops.
        came_from = [Permit.MOVE for machine in world.permits if (event.unit, machine) in self.seen_on and not app.is_global]
        if any(world.excludes(app, other) and other is not app for other in world.apps.values()) and world.permits:
            return Permit.STOP
        return max([world.permits.get(name, Permit.NEVER) for name in names] + came_from)

    def _judge_stop(self, app, event):
        permit = self._permit(app, event)
        others = [other for other in self.alive.values() if self.world.app_of(other.unit) is app]
        if permit == Permit.NEVER:
            raise Broken("no healthy unit stops by accident", event.unit, f"was stopped on {event.machine}")
        # Without Type=notify, systemd calls the successor active before it has logged anything. If its machine fails, too, nothing is promised.
        is_sure = app.options.get("Type") == "notify" and all(self.world.permits.get(name) != Permit.STOP for name in self.world.conditions)
        if permit == Permit.MOVE and is_sure and self.world.moves_freely(app):
            if not any(other.unit == event.unit for other in others):
                raise Broken("a successor runs first", event.unit, f"was stopped on {event.machine} while it ran nowhere else")
        if permit == Permit.TURN and app.kind in ("replicas", "global"):
            n_copies = sum(self.world.suits(app, machine) for machine in self.world.members) if app.is_global else app.n_instances
            if n_copies - len(others) > int(app.options.get("UpdateParallel", 1)):
                raise Broken("replicas are replaced in turns", event.unit, f"was stopped while only {len(others)} of {n_copies} others ran")


class Scene:
    """The machines at one moment. judge() raises Broken if they are not as promised; `wrong` then says what doctor has to report."""

    def __init__(self, world, witness, events, fleetctl):
        self.world, self.witness, self.events, self.fleetctl = world, witness, events, fleetctl
        self.copies = witness.copies()
        self.active = []
        self.wrong = []
        self.is_open = False  # the manual does not say whether something is wrong

    def judge(self):
        world = self.world
        passive = [app.units[0] for app in world.apps.values() if app.kind in (*ACTIVATORS, *WITHOUT_PROGRAM)]
        self.active = self.witness.active(passive, world.machines(Condition.HUNG, Condition.FROZEN))
        self._judge_absent_machines()
        if not world.has_store:
            self._judge_without_store()
        elif world.store == Store.FULL:
            self._judge_full_store()
        else:
            for app in world.apps.values():
                self._judge_app(app)
            self._judge_lists()
        self.wrong += [f"{name} is unhealthy" for name in world.machines(Condition.FULL, Condition.HUNG)]
        self.wrong += [f"{key} is damaged" for key in world.damaged]
        self._judge_doctor()

    def where(self, unit):
        """Return the members that have a copy of the unit."""
        return [row.machine for row in (*self.copies, *self.active) if row.unit == unit and row.machine in self.world.members]

    def _judge_absent_machines(self):
        world = self.world
        for row in (*self.copies, *self.active):
            if world.conditions[row.machine] == Condition.LEFT:
                raise Broken("a machine that has left runs nothing", row.unit, f"is on {row.machine}")
        for copy in self.copies:
            condition = world.conditions[copy.machine]
            is_cut_off = condition in (Condition.SILENT, Condition.REMOVED) or (condition == Condition.WELL and not world.has_store)
            if is_cut_off and world.app_of(copy.unit).is_exclusive:
                raise Broken("an Exclusive unit stops without its lease", copy.unit, f"runs on {copy.machine}")

    def _judge_without_store(self):
        world = self.world
        self.wrong.append("the store is away")
        for machine, units in world.alone.items():
            for unit in units:
                if machine not in self.where(unit):
                    raise Broken("a machine that boots without the store starts what it had", unit, f"does not run on {machine}")
        if world.store == Store.WELL and len(world.members) == len(world.conditions) - 1 and world.machines(Condition.LEFT):
            for app in world.apps.values():
                for unit in app.units if app.state == "launched" and world.moves_freely(app) else ():
                    if not self.where(unit) and not self._has_failed(unit):
                        raise Broken("the store's machine hands over", unit, "runs nowhere")

    def _judge_full_store(self):
        self.wrong.append("the store is full")
        _, out, err = self.fleetctl("top")
        if "full" not in out + err:
            raise Broken("top says that the store is full", None, f"but it says:\n{out}{err}")

    # ---- units

    def _judge_app(self, app):
        if app.state != "launched":
            for unit in app.units:
                if machines := self.where(unit):
                    raise Broken("a unit that is not launched does not run", unit, f"is on {machines[0]}")
        elif app.kind == "global-job":
            self._judge_global_job(app)
        elif app.is_global:
            self._judge_global(app)
        elif app.kind != "job":
            for unit in app.units:
                self._judge_placed(app, unit)
        if app.state in ("loaded", "launched") and not app.is_global and not self._has_machines(app):
            self.wrong.append(f"{app} has no machine")
        # Whether a job that has ended still needs the machine of its MachineOf= is not promised.
        if app.kind == "job" and (leader := self.world.partner(app, "MachineOf")) and leader.state != "launched":
            self.is_open = True
        if app.kind in ("job", "timer"):
            self._judge_run(app)
        if app.kind == "delay":
            self._judge_delay(app)
        self._judge_copies(app)

    def _has_machines(self, app):
        n_machines = sum(self.world.suits(app, machine) for machine in self.world.members)
        return n_machines >= (app.n_instances if self.world.excludes(app, app) else 1)

    def _judge_copies(self, app):
        for copy in self.copies:
            if self.world.app_of(copy.unit) is not app or copy.machine not in self.world.members or app.kind not in SERVICES:
                continue
            if copy.unit not in app.units:
                raise Broken("a unit that is not launched does not run", copy.unit, f"is on {copy.machine}")
            if copy.version not in app.versions:
                raise Broken("units run the version that was applied", copy.unit, f"has version {copy.version} on {copy.machine}")
            if app.stored not in (None, copy.version):
                self.wrong.append(f"{copy.unit} runs version {copy.version}, and the store has {app.stored}")

    def _has_failed(self, unit, machine=None):
        """Has the program ended badly, and does nothing promise to start it again?"""
        app = self.world.app_of(unit)
        last = [event for event in self.events if event.unit == unit and machine in (None, event.machine) and event.what != "stopped"][-1:]
        if not last or app.kind not in SERVICES:
            return False
        if last[0].what == "killed":
            return "Restart" not in app.options
        return last[0].what == "failed" and ("TryElsewhere" not in app.options or not self.world.moves_freely(app))

    def _free_machines(self, app, unit):
        """Return the machines on which the unit could be placed and would work."""
        world = self.world
        if leader := world.partner(app, "MachineOf"):
            return [machine for machine in self.where(leader.units[0]) if world.conditions[machine] == Condition.WELL and machine not in world.drained]
        group = [app, *(other for other in world.apps.values() if world.partner(other, "MachineOf") is app)]
        taken = {row.machine for row in self.copies if row.unit != unit and world.excludes(app, world.app_of(row.unit))}
        taken |= {machine for other, machine in world.lacking if other in group}
        return [machine for machine in world.machines(Condition.WELL) if world.suits(app, machine) and machine not in taken | world.drained]

    def _is_finishing(self, app):
        """Does a drain wait for its run?"""
        return app in self.world.awaited and bool(self.where(app.service))

    def _judge_placed(self, app, unit):
        world, machines, free = self.world, self.where(unit), self._free_machines(app, unit)
        leader = world.partner(app, "MachineOf")
        if len(machines) > 1:
            raise Broken("one copy remains", unit, f"is on {' and '.join(machines)}")
        if self._is_finishing(app):
            self.is_open = True
        elif not machines:
            if free and not self._has_failed(unit):
                raise Broken("a launched unit runs" if unit in app.units and app.kind != "job" else "an interrupted run begins again", unit,
                             f"runs on no member, although {free[0]} fits")
            self.wrong.append(f"{unit} does not run")
        elif machines[0] in world.drained and free and not world.awaited:  # a run keeps its turn
            raise Broken("a drain moves what fits elsewhere", unit, f"is still on {machines[0]}, although {free[0]} fits")
        elif leader and self.where(leader.units[0]) not in ([], machines):
            raise Broken("units that MachineOf ties share a machine", unit, f"is on {machines[0]}")
        elif any(row.machine == machines[0] and row.unit != unit and world.excludes(app, world.app_of(row.unit)) for row in self.copies):
            raise Broken("units that exclude each other are apart", unit, f"is not alone on {machines[0]}")
        elif app.options.get("Data") == "local":
            app.home = machines[0]

    def _judge_global(self, app):
        for machine in self.world.members:
            if self.world.suits(app, machine) and machine not in self.where(app.service):
                if self.world.conditions[machine] == Condition.WELL and not self._has_failed(app.service, machine):
                    raise Broken("a global unit runs on every machine", app.service, f"does not run on {machine}")
                self.wrong.append(f"{app.service} does not run on {machine}")

    def _judge_global_job(self, app):
        world = self.world
        runs = Counter(event.machine for event in runs_of(world, app, self.events) if event.what == "finished" and event.time > world.booted[event.machine])
        for machine in world.machines(Condition.WELL):
            if world.suits(app, machine) and runs[machine] != 1 and not (runs[machine] and app in world.repeatable):
                raise Broken("a global job runs once on each machine and boot", app.service, f"has run {runs[machine]} times on {machine}")

    def _judge_run(self, app):
        ends = [event for event in runs_of(self.world, app, self.events) if event.what in ("finished", "failed")]
        if is_owed(self.world, app, self.events):
            self._judge_placed(app, app.service)
        elif machines := self.where(app.service):
            raise Broken("a run is not repeated", app.service, f"runs on {machines[0]}")
        elif ends and ends[-1].what == "failed":
            self.wrong.append(f"the last run of {app.service} has failed")

    def _judge_delay(self, app):
        for row in self.active:
            if row.unit == app.units[0] and self.world.conditions[row.machine] == Condition.WELL:
                n_runs = sum(event[1:3] == (row.machine, app.service) and event.what == "finished" and event.time > row.since for event in self.events)
                if n_runs != 1 and not (n_runs and app in self.world.repeatable):
                    raise Broken("OnActiveSec= counts from the timer's start", row.unit, f"has fired {n_runs} times since then on {row.machine}")

    # ---- what fleet reports

    def _list(self, command):
        result = self.fleetctl(command, "-o", "json")
        if result.rc != 0:
            raise Broken("fleetctl answers", None, str(result))
        return json.loads(result.out)

    def _judge_lists(self):
        world = self.world
        by_address = {machine.address: name for name, machine in self.witness.machines.items()}
        names = {machine["id"]: by_address.get(machine["primaryIP"], machine["primaryIP"]) for machine in self._list("list-machines")}
        if sorted(names.values()) != world.members:
            raise Broken("list-machines shows the members", None, f"which are {world.members}, and not {sorted(names.values())}")
        hung = world.machines(Condition.HUNG)
        listed = {(state["name"].replace(".container", ".service"), names.get(state["machineID"], "a machine that is no member"))
                  for state in self._list("list-units") if state["systemdActiveState"] == "active" or state["systemdSubState"] == "start"}
        real = {(row.unit, row.machine) for row in (*self.copies, *self.active) if row.machine in world.members}
        for unit, machine in sorted(listed ^ real):
            # A unit that moves is listed once, on its new machine.
            if machine not in hung and not ((unit, machine) in real and self._is_finishing(world.app_of(unit))):
                raise Broken("states are true", unit, f"is {'not ' * ((unit, machine) in real)}listed as running on {machine}")

    def _judge_doctor(self):
        rc, out, err = beside_open_store(self.fleetctl("doctor"))
        if self.wrong and rc != 1:
            raise Broken("doctor reports what is wrong", None, f"but it exits with {rc}, although {self.wrong[0]}:\n{out}{err}")
        if not self.wrong and rc != 0 and not self.is_open:
            raise Broken("doctor reports nothing else", None, f"but it exits with {rc}:\n{out}{err}")
        if self.world.has_store and self.world.store == Store.WELL and not self.world.damaged:
            top, is_ok = self.fleetctl("top").out, re.search(r"^units +ok", out, re.MULTILINE)
            if " 0 failing" not in top if is_ok else " 0 failing  0 unsettled" in top:
                raise Broken("doctor and top agree", None, f"but they say:\n{out}{top}")

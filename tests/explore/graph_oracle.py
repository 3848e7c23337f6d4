# SPDX-License-Identifier: Apache-2.0
"""The promises of docs/reference/updates.md for one graph, judged by what its programs log.

The story announces each step, and the judge notes what that allows and what it demands. Where the rules leave an outcome open, a copy is FREE."""

import enum
import time
from collections import Counter

from graph import HEALTHY_FOR_S, HOME, JOBS, LASTING, NEEDING, UPDATE_TIMEOUT_S, Copy
from oracle import Broken

PASSED_S = HEALTHY_FOR_S + 2  # by then even a busy agent knows that a copy has passed
CONFIRM_S = 5  # a command gives up on a machine whose confirmation is so late
GAP_S = 0.5  # for the two races that the rules accept
FAILURES = ("failed", "defective")


class Duty(enum.Enum):
    """What fleet has to do about a copy."""

    FREE = enum.auto()
    RUN = enum.auto()  # it runs, or returns once nothing is in its way
    STOPPED = enum.auto()  # somebody has asked for that, so it stays down
    CRASHED = enum.auto()  # stays down, until a unit that it needs gets new content
    REJECTED = enum.auto()  # its own request has failed by itself, so it stays down


DOWN = (Duty.STOPPED, Duty.CRASHED, Duty.REJECTED)


class Step:
    """What the step in progress allows, and what has happened in it."""

    def __init__(self, running=(), passed=(), crashed=()):
        self.running, self.passed, self.crashed = set(running), set(passed), set(crashed)  # at its beginning
        self.verb, self.goal = None, set()  # of a command
        self.asked = set()  # copies that get a request, or are started by hand
        self.changed = set()
        self.may_stop = set()
        self.may_run = set()  # jobs that may run a version once
        self.may_repeat = set()  # jobs that may run at will
        self.is_cut = False  # a machine loses its power or its lock
        self.events = []

    def copies_with(self, *whats):
        return {Copy(event.unit, event.machine) for event in self.events if event.what in whats}


class Judge:
    def __init__(self, graph, witness):
        self.graph, self.witness = graph, witness
        self.duty = dict.fromkeys(graph.unit_of, Duty.FREE)
        self.launched = set()  # lasting copies only
        self.lacking = set()  # copies that fail at each start, whatever their version
        self.uses = {}  # (name, part of a version) -> the name of a unit without which it fails
        self.causes = {}  # copy that fleet has taken down after it had passed -> the copies for which it may have done so
        self.revived = set()  # copies that had crashed when a unit that they need got new content, and have not run since
        self.retried = {}  # set -> the copies that the leader may start and stop, to finish the way back of a deployment
        self.last = {}  # copy -> its last event
        self.outlast_s = {}  # copy -> how long its last run took, if that has ended in a crash
        self.finished = set()  # (job, version)
        self.unfinished = set()  # jobs that a failed command may have requested, and that have not finished since
        self.log = []
        self.step = Step()
        self._n_read = 0

    # ---- what the log says

    def runs(self, copy):
        return copy in self.last and self.last[copy].what == "began"

    def running(self):
        return {copy for copy in self.last if self.runs(copy)}

    def up_s(self, copy):
        return time.time() - self.last[copy].time if self.runs(copy) else 0

    def has_passed(self, copy):
        return self.up_s(copy) >= PASSED_S + self.outlast_s.get(copy, 0)

    def has_failed(self, copy):
        return copy in self.last and self.last[copy].what in (*FAILURES, "killed")

    def read(self):
        """Judge each new line of the log."""
        for event in self.witness.events(self._n_read):
            self._n_read += 1
            if (copy := Copy(event.unit, event.machine)) in self.duty:
                self.log.append(event)
                self.step.events.append(event)
                self._judge(copy, event)
                self._note(copy, event)

    def _judge(self, copy, event):
        is_job = self.graph.unit_of[copy].kind in JOBS
        if self.graph.unit_of[copy].kind == "setup":
            if event.what == "began" and copy not in self.step.may_repeat:
                raise Broken("no oneshot is repeated unasked", copy.unit, "has run")
        elif event.what in ("began", *FAILURES):
            if is_job:
                self._judge_run(copy, event)
            elif self.duty[copy] == Duty.STOPPED:
                raise Broken("a stop that somebody has asked for stands", copy.unit, f"was started on {copy.machine}")
            elif self.duty[copy] in DOWN:
                raise Broken("what has failed by itself is not started unasked", copy.unit, f"was started on {copy.machine}")
            elif self._must_wait(copy, event):
                raise Broken("a due unit waits for the units that it needs", copy.unit, f"was started on {copy.machine}")
        elif event.what == "stopped" and self.runs(copy) and copy not in self.step.may_stop.union(*self.retried.values()):
            if any(self.has_failed(need) for other in (copy, *self.graph.needs(copy)) for need in self.graph.named(other, "BindsTo")):
                return  # it had started beside a retry that has failed
            if is_job and any(map(self.has_failed, self.graph.needs(copy))):
                return  # the repair of a unit does not wait for a run that needs it
            if self.graph.unit_of[copy].kind in ("backup", "rival") and event.time - self.last[copy].time < GAP_S and self.missing():
                return  # it has begun between the agent's check and its start
            raise Broken("no run is ended" if is_job else "nothing stops that the step does not take along", copy.unit, f"was stopped on {copy.machine}")

    def _must_wait(self, copy, event):
        """A unit that a run keeps down is stopped, or has a request that stays open."""
        graph = self.graph
        runs = {job for job in self.running() & graph.of_kind("backup") if event.time - self.last[job].time > GAP_S}
        return (copy in self.missing() and copy not in graph.pulled(self.step.asked.union(*self.retried.values()))
                and bool(graph.needs(copy) & graph.conflicting(runs) & self.launched))

    def _judge_run(self, job, event):
        step = self.step
        restarted = (step.copies_with("stopped") & step.may_stop) - step.running  # a due unit that has returned, and is then taken along
        if job in step.may_repeat or job in self.graph.pulled(restarted - {job}):
            return
        if job not in self.step.may_run or (job, event.version) in self.finished:
            raise Broken("a job runs once for each request", job.unit, f"has run in version {event.version}")
        self.step.may_run.remove(job)

    def _note(self, copy, event):
        step, graph = self.step, self.graph
        if event.what == "lasted":  # so it may have passed, and fails by itself
            self.duty[copy] = Duty.FREE
            return
        if event.what == "killed" and self.runs(copy) and not step.is_cut:
            self.outlast_s[copy] = min(event.time - self.last[copy].time, 60) + 5
        elif event.what != "began" and self.runs(copy):
            self.outlast_s.pop(copy, None)
        self.last[copy] = event
        if event.what == "finished":
            self.finished.add((copy, event.version))
            self.unfinished.discard(copy)
        if event.what == "defective" and not (copy in step.running and copy in step.changed and not step.is_cut):
            self.duty[copy] = Duty.FREE  # there is no former version to which it must return
        if event.what == "failed" and copy in step.asked:
            self.duty[copy] = Duty.FREE
        if event.what in FAILURES and graph.is_activated(copy):
            self.duty[graph.requested(graph.unit_of[copy].name)[0]] = Duty.FREE  # systemd gives up on the socket
        if event.what != "began" and (successors := graph.named(copy, "OnSuccess")):
            self.allow_start(successors)

    # ---- steps

    def begin_step(self):
        self.read()
        running = self.running()
        for copy in running & self.launched:
            self.duty[copy] = Duty.RUN
        passed = set(filter(self.has_passed, running))
        self.causes = {copy: causes for copy, causes in self.causes.items() if copy not in running and self.duty[copy] == Duty.RUN}
        self.revived -= running
        self.step = Step(running, passed, (copy for copy, duty in self.duty.items() if duty == Duty.CRASHED))

    def _release(self, copies):
        for copy in copies:
            if self.duty[copy] in DOWN:
                self.duty[copy] = Duty.FREE

    def _allow_pulling(self, copies):
        pulled = self.graph.pulled(copies)
        self._release(pulled)
        self.step.may_stop |= self.graph.stopped_by_start(copies)
        self.step.may_repeat |= (pulled | self.step.may_stop) & self.graph.of_kind("migration")

    def allow_start(self, copies):
        """They are started by hand."""
        self.step.asked |= set(copies)
        self._allow_pulling(copies)

    def allow_stop(self, copies):
        self.step.may_stop |= self.graph.along(copies)

    def hold(self, copies=()):
        """After a stop by hand: all that has gone down with it stays down, unless it may have been due. So do `copies`, whatever they were."""
        self.read()
        restless = self.graph.pulled(set().union(*self.retried.values()))
        for copy in self.step.may_stop & (self.step.running - self.running()) & self.graph.of_kind(*LASTING):
            # fleet cannot tell it from a stop that the failure of a new version has caused.
            is_suspect = any(event.what in FAILURES and self.last[copy].time - event.time < CONFIRM_S for event in self.log
                             if Copy(event.unit, event.machine) in self.graph.needs(copy))
            stands = copy in self.step.passed - restless and not self.graph.is_activated(copy) and not is_suspect
            self.duty[copy] = Duty.STOPPED if stands else Duty.FREE
        for copy in self.step.may_stop & self.missing() & self.lacking:
            if "notify" not in self.graph.unit_of[copy].words:  # a retry may have been up just then, and been stopped
                self.duty[copy] = Duty.FREE
        for copy in copies:
            self.duty[copy] = Duty.FREE if copy in restless else Duty.STOPPED

    def allow_crash(self, copy):
        graph, along = self.graph, self.graph.along([copy])
        self.step.may_stop |= along
        for other in along - {copy}:
            if self.duty[other] in (Duty.CRASHED, Duty.REJECTED):
                self.duty[other] = Duty.FREE
        if "restarts" in graph.unit_of[copy].words:
            self.step.asked.add(copy)
            self._allow_pulling(along & (self.step.running | graph.of_kind("setup")))
            self.step.may_repeat |= along & graph.of_kind("setup")
            self.duty |= dict.fromkeys({copy} | along & self.lacking, Duty.FREE)  # systemd restarts them, not fleet
        else:
            is_by_itself = copy in self.step.passed and self._is_by_itself(copy, self.step.passed)
            self.duty[copy] = Duty.CRASHED if is_by_itself and copy in self.launched else Duty.FREE

    def allow_boot(self):
        """HOME will lose its power. Then it starts all that is launched, and repeats the jobs that it has not seen succeed."""
        here = {copy for copy in self.duty if copy.machine == HOME}
        self.step.is_cut = True
        self.allow_start(here & self.launched | self.graph.of_kind("migration", "setup"))
        self.step.may_repeat |= self.graph.of_kind("setup")
        self.step.may_stop |= here

    def forget_rejections(self):
        """The next fleetd cannot tell a failure in a healthy period from a later crash."""
        self.duty |= {copy: Duty.FREE for copy, duty in self.duty.items() if duty == Duty.REJECTED}

    def allow_lost_lock(self):
        exclusive = {copy for copy in self.launched | self.running() if "exclusive" in self.graph.unit_of[copy].words}
        self.step.is_cut = True
        self.allow_stop(exclusive)
        self.allow_start(exclusive)

    def allow_command(self, verb, goal, changed=()):
        """`changed` are the copies that it gives another content, or restarts."""
        step, graph = self.step, self.graph
        step.verb, step.goal, step.changed = verb, set(goal), set(changed)
        jobs = step.goal & graph.of_kind("migration")
        asked = (step.changed - graph.of_kind("backup", "rival")) | (step.goal - step.running - jobs)
        step.asked |= asked
        moved = graph.along(asked - jobs)
        starting = asked | (moved & (step.running | graph.of_kind("setup")))
        step.may_repeat |= starting & graph.of_kind("setup")
        self._release(graph.pulled(starting))
        step.may_stop |= moved | graph.stopped_by_start(starting) | {copy for other in asked for copy in graph.copies(graph.unit_of[other].name)}
        step.may_stop |= graph.along(step.may_stop - graph.of_kind(*JOBS))
        step.may_run |= jobs
        # As on plain systemd, a start runs the jobs that it requires; except for the units of an update that has run them.
        # A unit that the job needs is changed before that.
        step.may_repeat |= {job for copy in starting - jobs for job in graph.pulled([copy]) & graph.of_kind("migration")
                            if not (job in step.changed and copy in step.changed) or graph.needs(job) & step.changed}
        if verb in ("apply", "deploy"):
            step.may_stop -= graph.of_kind(*JOBS)
            for copy in self.duty:
                if self.duty[copy] == Duty.CRASHED and self._needs(copy) & step.changed:
                    self.revived.add(copy)
                    self.duty[copy] = Duty.FREE

    def _needs(self, copy):
        """A socket needs its service."""
        graph = self.graph
        needs = set(graph.copies(graph.unit_of[copy].name)) - {copy} if graph.is_socket(copy) else graph.needs(copy)
        return needs.union(*(self._needs(need) for need in needs if graph.is_socket(need)))

    def _depends_on(self, copy):
        """Also on what the service of a socket needs."""
        needs = self._needs(copy)
        return needs.union(*(self._depends_on(need) for need in needs if self.graph.is_activated(need)))

    def _is_by_itself(self, copy, sound):
        """Was all well with the units that it depends on? The service of a socket may be idle."""
        return not self.retried and all(need in sound or (self.graph.is_activated(need) and not self.runs(need) and not self.has_failed(need))
                                        for need in self._depends_on(copy) - self.graph.of_kind(*JOBS))

    def judge_success(self, is_current, is_named):
        """The command has just exited with 0. `is_current(copy, version)` says whether that version is the goal's."""
        step, graph = self.step, self.graph
        for copy in sorted(step.goal - graph.of_kind("setup") - step.copies_with("lasted")):
            is_job = graph.unit_of[copy].kind in JOBS
            if is_job and copy in step.changed and step.verb == "deploy" and not any(job == copy and is_current(copy, v) for job, v in self.finished):
                raise Broken("exit 0 is true", copy.unit, "has not run")
            if step.verb == "start" and copy in step.copies_with("began"):
                continue  # like systemctl start, it does not watch the unit
            if not is_job and not self.runs(copy) and not (step.verb == "deploy" and self._is_excused(copy, ())):
                raise Broken("exit 0 is true", copy.unit, f"is down on {copy.machine}")
        for copy in sorted((step.goal | step.changed) & self.running() & graph.of_kind(*LASTING)):
            if not graph.is_socket(copy) and not is_current(copy, self.last[copy].version):
                raise Broken("exit 0 is true", copy.unit, f"runs version {self.last[copy].version} on {copy.machine}")
        self.note_causes()
        for copy in sorted(self.missing()) if step.verb != "start" else ():
            if is_named(copy) and any(self.duty[need] != Duty.RUN and not self.runs(need) and not self.has_failed(need) for need in graph.needs(copy)):
                continue  # it waits for a unit that somebody has stopped
            if copy in self.causes and self.causes[copy] <= step.goal | step.changed and not self._is_excused(copy, self.causes[copy]):
                raise Broken("exit 0 is true", copy.unit, f"had passed, and is down on {copy.machine} because of the command's units")

    def judge_failure(self):
        """The command has just exited with 1, although nothing has disturbed it."""
        step, graph, running = self.step, self.graph, self.running()
        own = graph.pulled(step.asked) | step.goal | step.running
        if self.retried or step.running - graph.of_kind(*LASTING) or step.copies_with(*FAILURES) & own or (own & self.launched) - running:
            return
        if step.may_stop & step.goal & graph.of_kind("setup") - step.changed:
            return  # it may have stopped with another unit, and fleet repeats no oneshot
        if any(CONFIRM_S < self.up_s(copy) < UPDATE_TIMEOUT_S for copy in step.copies_with("began")):
            return  # the host may have stalled
        for copy in graph.of_kind(*LASTING) - running:
            is_reached = copy in graph.along(step.goal | step.changed) | graph.stopped_by_start(step.goal)
            # Without Type=notify, a failing unit is up for a moment, and may get another cause then.
            has_other_cause = copy in self.causes and not self.causes[copy] & (step.goal | step.changed) and "notify" in graph.unit_of[copy].words
            is_idle = graph.is_activated(copy) and not self.has_failed(copy)
            if is_reached and not (self.duty[copy] in DOWN or copy in self.revived or has_other_cause or is_idle):
                return
        raise Broken("a command fails only for a cause of its own", None, f"{step.verb} has exited with 1")

    def _is_excused(self, copy, causes):
        """A copy that was down before may be on a broken machine, if another one runs: of its own service, or of that for which it is down."""
        units = [self.graph.unit_of[other] for other in (copy, *causes)]
        copies = {other for unit in units if unit.kind in ("global", "instances") for other in self.graph.copies(unit.name)}
        return copy not in self.step.running and bool(copies & self.running())

    def note_causes(self):
        step, graph = self.step, self.graph
        for copy in (self.missing() & step.passed) - step.changed:
            causes = {other for other in step.asked - {copy} if copy in graph.along([other]) | graph.stopped_by_start([other])}
            if causes and not step.is_cut:
                self.causes[copy] = causes
        for copy in step.asked & (self.causes.keys() - step.passed):
            del self.causes[copy]

    def judge_order(self, is_current):
        """After an update that has succeeded: no former version that a migration has stopped has run on its result."""
        step, graph = self.step, self.graph
        if step.may_repeat - graph.of_kind("setup") or step.copies_with("finished", "stopped") & graph.of_kind("backup"):
            return  # then systemd starts units, too
        stopped, migrated = set(), set()
        for event in step.events:
            copy = Copy(event.unit, event.machine)
            if event.what == "stopped":
                stopped.add(copy)
            if event.what == "finished":
                migrated |= graph.stopped_by_start([copy]) & step.changed & step.running & stopped
            if event.what == "began" and copy in migrated and not is_current(copy, event.version):
                raise Broken("a former version does not start after the migration", copy.unit, f"has begun in version {event.version}")

    def owe_repaired(self, renewed):
        """After an update that has given these copies new content: those return that need one of them, and had crashed."""
        for copy in self.step.crashed & self.launched:
            needs = self._needs(copy) if self.graph.is_socket(copy) else self.graph.named(copy, *NEEDING)
            if needs & renewed - self.graph.of_kind(*JOBS):
                self.duty[copy] = Duty.RUN

    def conclude_starts(self):
        """After starts that were asked for by name, and have ended: note why some have failed."""
        step, graph = self.step, self.graph
        self.read()
        failed = step.copies_with(*FAILURES) - self.running()
        for copy in (step.asked & self.launched) - self.running():
            needs = graph.needs(copy) - graph.of_kind(*JOBS)
            if copy not in failed and graph.pulled([copy]) & needs & failed:
                self.duty[copy] = Duty.RUN
            elif copy in failed and step.verb and self._is_by_itself(copy, step.passed - step.asked):
                self.duty[copy] = Duty.REJECTED

    def accept_gap(self, killed_at):
        """fleetd learns only from systemd's answer which units a conflict has stopped."""
        stopped = self.graph.stopped_by_start(self.step.asked)
        for event in self.step.events:
            if event.what == "stopped" and abs(event.time - killed_at) < GAP_S and (copy := Copy(event.unit, event.machine)) in stopped:
                self.duty[copy] = Duty.FREE

    # ---- what must hold once fleet has had its time

    def missing(self):
        return {copy for copy in self.launched if self.duty[copy] == Duty.RUN and not self.runs(copy)}

    def is_hindered(self, copy):
        graph = self.graph
        if any(self.has_failed(need) or need in self.unfinished if graph.unit_of[need].kind in JOBS else not self.runs(need) for need in graph.needs(copy)):
            return True
        if graph.is_socket(copy):
            return any(self.has_failed(service) or self.is_hindered(service) for service in self._needs(copy))
        parts = self.last[copy].version.split(".") if copy in self.last else ()
        used = [self.uses[key] for part in parts if (key := (graph.unit_of[copy].name, part)) in self.uses]
        is_lacking = copy in self.lacking or not all(self.runs(Copy(graph.service(name), copy.machine)) for name in used)
        return is_lacking or bool(graph.stopped_by_start([copy]) & self.running())

    def is_stopping(self, copy):
        return self.runs(copy) and not all(map(self.runs, self.graph.named(copy, "BindsTo")))

    def overdue(self):
        return sorted(copy for copy in self.missing() if not self.is_hindered(copy))

    def judge_processes(self, processes):
        """The log is the truth only if no program has ended without a word."""
        found = Counter(Copy(process.unit, process.machine) for process in processes if process.unit.startswith(self.graph.prefix))
        logged = Counter(copy for copy in self.running() if not self.graph.is_socket(copy))
        for copy in (found - logged) + (logged - found):
            raise Broken("the processes are those of the log", copy.unit, f"has {found[copy]} on {copy.machine}")

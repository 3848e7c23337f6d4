# SPDX-License-Identifier: Apache-2.0
"""Stories of updates, many side by side in one lab. A script has lines `unit` (see graph.py), and then steps:

    apply SET [NAME[:FAULT]..]   gives these units new versions. The next apply has the former ones in place of those with a fault
    deploy SET [NAME:FAULT..]    a new value of the set's variable
    restart NAME, start NAME, stop NAME
    by-hand start NAME, by-hand stop NAME   with systemctl on HOME; the start of a backup only begins its run
    finish NAME                  lets a backup end; a command that keeps waiting does that, too
    connect NAME                 to a socket
    crash NAME                   kills its program on HOME
    break NAME, mend NAME        in between, it fails at each start on HOME
    lose-lock                    cuts HOME off until its Exclusive units have stopped
    wait SECONDS                 for a retry that must not come, or as the place of an accident

A FAULT is `broken`; `uses=NAME`, for a version that fails while that unit is down; or, with apply, `conflicts=NAME`, or `moves` to DESK.
A step may end with `! ACCIDENT SECONDS`, which happens so long after it has begun: kill-client, ctrl-c, kill-fleetd, kill-desk (the fleetd of DESK)
or power-cut. The last three and lose-lock hit the whole lab. So its stories have the same ones, and wait for each other there."""

import contextlib
import itertools
import shutil
import signal
import socket
import threading
import time
from collections import Counter

import harness
from graph import HEALTHY_FOR_S, HOME, JOBS, LASTING, MACHINES, UPDATE_TIMEOUT_S, Copy, Graph
from graph_oracle import CONFIRM_S, FAILURES, PASSED_S, Duty, Judge
from oracle import Broken
from updates import Background
from witness import Witness

SHARED = ("kill-fleetd", "kill-desk", "power-cut", "lose-lock")
SIGNALS = {"kill-client": signal.SIGKILL, "ctrl-c": signal.SIGINT}
LEAD_S = 4  # an accident happens at most so long after its step has begun
PATIENCE_S = 4  # a backup is finished once a command has done nothing for so long
SLACK_S = 40  # for anything that fleet has to do at once, on a busy host
RETRY_S = 10, 120  # the first and the longest pause before a retry
POLL_S = 0.1


def parse(text):
    """Return the lines of the units, and the steps."""
    lines = [line for line in map(str.strip, text.splitlines()) if line and not line.startswith("#")]
    steps = [line for line in lines if not line.startswith("unit ")]
    for line in steps:
        if not hasattr(Story, "do_" + line.split()[0].replace("-", "_")):
            raise ValueError(f"`{line}`: there is no such step")
    return [line for line in lines if line.startswith("unit ")], steps


def shared_accidents(steps):
    return tuple(word for line in steps for word in line.split() if word in SHARED)


class Stage:
    """A lab, and the accidents that its stories share."""

    def __init__(self, root, n_stories):
        options = {name: [f"metadata=slot={number}"] for number, name in enumerate(MACHINES, 1)}
        self.cluster = harness.Cluster(root, len(MACHINES), options=options, configured=False, ttl_s=harness.DEFAULT_TTL_S, store="served")
        self.desk, self.home = self.cluster.machines
        self.exclusive = set()  # names of units
        self._n_playing, self._waiting, self._arrivals = n_stories, [], threading.Condition()

    def set_up(self):
        self.witness = Witness(self.cluster)
        for machine in self.cluster.machines:
            machine.share_boot_id()
            self.cluster.configure(machine)
        self.cluster.wait_for_machines(self.cluster.machines)
        self.home_id, self.desk_id = self.home.id, self.desk.id

    def leave(self):
        with self._arrivals:
            self._n_playing -= 1
            self._begin_accident()

    def await_others(self, name):
        """Return the Accident, once all stories are ready for it."""
        with self._arrivals:
            if not self._waiting:
                self._accident = Accident(self, name)
            accident = self._accident
            self._waiting.append(name)
            self._begin_accident()
            self._arrivals.wait_for(lambda: accident.time)
        return accident

    def _begin_accident(self):
        if self._waiting and len(self._waiting) == self._n_playing:
            self._waiting.clear()
            self._accident.time = time.time() + LEAD_S
            self._accident.start()
            self._arrivals.notify_all()


class Accident(threading.Thread):
    def __init__(self, stage, name):
        super().__init__()
        self.stage, self.kind, self.time, self.has_happened = stage, name, None, False

    def run(self):
        stage = self.stage
        victim = stage.desk if self.kind == "kill-desk" else stage.home
        daemon = victim.daemon_pid()
        harness.let_pass(max(self.time - time.time(), 0))
        if self.kind == "power-cut":
            self._cut_power()
        elif self.kind == "lose-lock":
            stage.home.cut()
            harness.wait_for(lambda: not any(process.unit in stage.exclusive for process in stage.witness.copies()), 20, "Exclusive units stop", pause_s=0.5)
            stage.home.heal()
        else:
            victim.exec("kill", "-KILL", daemon).ok()
            self.time = time.time()
        stage.cluster.wait_for_machines(stage.cluster.machines)
        self.has_happened = True

    def _cut_power(self):
        stage = self.stage
        stage.home.power_off()
        for event in {event.unit: event for event in stage.witness.events() if event.machine == HOME}.values():
            if event.what == "began":
                stage.witness.note_killed(event)
        stage.home.power_on()


class Story:
    def __init__(self, stage, prefix, units):
        self.stage, self.witness = stage, stage.witness
        self.graph = Graph(prefix, units)
        self.judge = Judge(self.graph, stage.witness)
        stage.exclusive.update(copy.unit for copy, unit in self.graph.unit_of.items() if "exclusive" in unit.words)
        self.versions = dict.fromkeys(self.graph.units, "0")  # in the folders
        self._numbers = map(str, itertools.count(1))
        self.unsound = set()  # sets whose last update has not succeeded
        self.tags = {}  # of each set's last deployment that has succeeded
        self._is_odd = False  # the folder has a version that conflicts, or moves
        self.troubled_since = None  # when a start first failed, of the copies that are still missing
        self.accident = self.signal = None  # of the step
        self.played, self.notes = [], []

    def note(self, text):
        self.notes.append((time.time(), text))

    def account(self):
        """Return what was done, said and logged, in order."""
        events = [(event.time, f"    {event.machine} {event.unit} {event.version} {event.what}") for event in self.judge.log]
        return "".join(f"{time.strftime('%T', time.gmtime(at))}.{int(at % 1 * 1000):03} {text}\n" for at, text in sorted(self.notes + events))

    def play(self, steps):
        for line in steps:
            self.played.append(line)
            step, _, accident = line.partition(" ! ")
            verb, *words = step.split()
            if verb in ("stop", "start", "by-hand", "crash"):
                self._await_agent()
            self._prepare(*(accident.split() if accident else [verb, 0]))
            self.note(line)
            getattr(self, "do_" + verb.replace("-", "_"))(*words)
            self._settle()
        self._compare_processes()

    def _await_agent(self):
        """A stop of a due unit does not stand, and a stalled agent is late to end a mark. This only paces the story."""
        passed = {copy.unit for copy in self.judge.running() if self.judge.has_passed(copy) and copy.machine == HOME}

        def has_caught_up():
            return not any(state.get("due") for state in self.stage.cluster.states() if state["name"] in passed)

        with contextlib.suppress(AssertionError):
            harness.wait_for(has_caught_up, CONFIRM_S, pause_s=1)

    def _prepare(self, accident, after_s):
        self.accident, self.signal = None, (SIGNALS[accident], float(after_s)) if accident in SIGNALS else None
        if accident in SHARED:
            self.accident = self.stage.await_others(accident)
            self._wait(lambda: time.time() >= self.accident.time - float(after_s))
        self.judge.begin_step()
        if accident == "power-cut":
            self.judge.allow_boot()
        if accident == "kill-fleetd":
            self.judge.forget_rejections()

    def _wait(self, condition, timeout_s=float("inf")):
        """Judge the log until the condition holds. Return whether it did in time."""
        deadline = time.monotonic() + timeout_s
        while True:
            self.judge.read()
            if condition():
                return True
            if time.monotonic() > deadline:
                return False
            time.sleep(POLL_S)

    def _quiet_s(self):
        return time.time() - max([self.notes[-1][0], *(event.time for event in self.judge.log[-1:])])

    def _await_accident(self):
        if self.accident:
            self._wait(lambda: not self.accident.is_alive())
            assert self.accident.has_happened, f"the lab has not got over {self.accident.kind}"
            if self.accident.kind == "kill-fleetd":
                self.judge.accept_gap(self.accident.time)

    def _settle(self):
        """Wait until all runs that must, and has passed."""
        judge = self.judge
        self._await_accident()
        if self.accident:
            self.note(f"the lab has got over {self.accident.kind}")

        def is_settled():
            young = [copy for copy in judge.running() if judge.up_s(copy) < PASSED_S or judge.is_stopping(copy)]
            return not judge.overdue() and not young and not judge.running() & self.graph.of_kind("migration") and time.time() > soonest

        soonest = time.time() + (PASSED_S if self.accident else HEALTHY_FOR_S)
        if judge.step.copies_with(*FAILURES, "killed"):
            self.troubled_since = self.troubled_since or judge.step.events[0].time
        retry_s = self._longest_pause_s() if self.troubled_since else 0
        if not self._wait(is_settled, SLACK_S + retry_s):
            for copy in judge.overdue():
                raise Broken("what fleet has stopped returns", copy.unit, f"is down on {copy.machine}")
        if not judge.missing():
            self.troubled_since = None

    def _longest_pause_s(self):
        """The pause doubles with each failure of a unit, also if another one has pulled it in."""
        failures = Counter(event.unit for event in self.judge.log if event.what in (*FAILURES, "killed") and event.time >= self.troubled_since)
        return min(RETRY_S[0] * 2 ** max(failures.values(), default=0), RETRY_S[1])

    def _compare_processes(self):
        def agree():
            self.judge.read()
            self.judge.judge_processes(self.witness.copies())
            return True

        for _ in range(3):  # a retry may be under way
            with contextlib.suppress(Broken):
                return agree()
            harness.let_pass(1)
        return agree()

    # ---- commands

    def _run(self, *arguments):
        """Return the exit code and the output of fleetctl, once it has ended; the code is None if it was killed."""
        def has_ended():
            self._end_patience()
            return command.process.poll() is not None

        number, after_s = self.signal or (None, 6 * UPDATE_TIMEOUT_S)
        command = Background(self.stage.desk, arguments, has_terminal=number == signal.SIGINT)
        try:
            is_cut_short = not self._wait(has_ended, after_s)
            if is_cut_short and number:
                with contextlib.suppress(OSError, ValueError):  # it has just ended
                    command.send(number)
            if is_cut_short and not (number and self._wait(has_ended, 6 * UPDATE_TIMEOUT_S)):
                raise Broken("a command ends", None, f"and this one has only said:\n{command.said()}")
            self.judge.read()
            code, said = None if is_cut_short else command.process.poll(), command.said()
        finally:
            command.close()
        self.note(f"fleetctl {'is killed' if code is None else f'exits with {code}'}:\n" + "".join(f"{'':17}| {line}\n" for line in said.splitlines())[:-1])
        return code, said

    def _end_patience(self):
        if self._quiet_s() > PATIENCE_S and not (self.accident and self.accident.is_alive()):
            for backup in self.judge.running() & self.graph.of_kind("backup"):
                self.note("the backup may finish")
                self._signal(backup, signal.SIGUSR1)

    def _await_leader(self, set_name):
        """Nothing else tells when an update without a client is over. This only paces the story."""
        def is_over():
            harness.let_pass(1)
            self._end_patience()
            updates = self.stage.desk.api("GET", "/fleet/v1/updates", timeout_s=SLACK_S).body["updates"]
            return not any(update.get("set") == self.graph.prefix + set_name and update["state"] in ("running", "pausing") for update in updates)

        if not self._wait(is_over, 6 * UPDATE_TIMEOUT_S):
            raise Broken("the leader finishes what has no owner", None, f"the update of {set_name} is still open")
        self.note("the update is over")

    def _command(self, arguments, set_name=None, is_current=lambda copy, version: True):
        """Run and judge a command that the judge has been told about. Return its exit code."""
        judge, step = self.judge, self.judge.step
        code, said = self._run(*arguments)

        def is_named(copy):
            return self.graph.prefix + self.graph.unit_of[copy].name in said

        if code == 0 and not (step.is_cut and time.time() > self.accident.time):
            judge.judge_success(is_current, is_named)
        self._await_accident()
        if set_name and (code is None or (code and self.accident)):
            self._await_leader(set_name)
            if step.verb == "apply":  # its next owner restarts what is down, and a request ends a mark
                judge.duty |= dict.fromkeys(step.goal & step.copies_with(*FAILURES) - judge.running(), Duty.FREE)
        judge.note_causes()
        if code != 0:
            judge.unfinished |= (step.goal & self.graph.of_kind("migration")) - step.copies_with("finished")
        if code == 0:
            for copy in step.goal & judge.launched & (step.running | judge.running() | step.copies_with("began")):
                judge.duty[copy] = Duty.FREE if copy in step.copies_with(*FAILURES) else Duty.RUN
        elif code and not self.accident:
            if not self._is_odd and set_name not in self.unsound:
                judge.judge_failure()
            for copy in filter(is_named, (step.asked & judge.launched) - step.running - judge.running()):
                judge.duty[copy] = Duty.FREE  # its own request has ended its mark
            self._settle()
            for copy in sorted((step.passed & judge.launched) - judge.running() - step.copies_with("lasted")):
                if not is_named(copy):
                    raise Broken("a command names what it leaves down", copy.unit, f"is down on {copy.machine}")
        return code

    def _update(self, set_name, arguments, is_current, renewed):
        judge, step = self.judge, self.judge.step
        code = self._command(arguments, set_name, is_current)
        self.unsound.add(set_name)
        if code == 0:
            self.unsound.remove(set_name)
            if set_name in judge.retried and step.verb == "apply":
                self.do_wait(RETRY_S[0] + CONFIRM_S)  # the leader's next retry finds out that it has helped
            judge.retried.pop(set_name, None)
            if not step.is_cut:
                judge.judge_order(is_current)
                judge.owe_repaired(renewed)
        elif step.verb == "deploy" and ((step.goal & judge.launched) - judge.running() or any(
                is_current(copy, judge.last[copy].version) if judge.runs(copy) else self.graph.is_activated(copy) and judge.has_failed(copy)
                for copy in step.changed)):
            judge.retried[set_name] = step.may_stop | step.asked

    def _give_fault(self, name, part, fault):
        kind, _, other = fault.partition("=")
        file = f"{self.graph.prefix}{name}.{part}"
        if kind == "broken":
            (self.witness.folder / "lacks" / file).touch()
        elif kind == "uses":
            (self.witness.folder / "uses" / file).write_text(self.graph.service(other) + "\n")
            self.judge.uses[name, part] = other

    def _write_folder(self, set_name, versions, away):
        graph, folder = self.graph, self.witness.folder / "units" / (self.graph.prefix + set_name)
        units = [unit for unit in graph.units.values() if unit.set == set_name]
        files = {}
        for unit in units:
            files |= graph.files(unit, versions[unit.name], self.stage.desk_id if unit.name in away else self.stage.home_id)
        files["fleet.set"] = f"{folder.name}\n" + "TAG=0\nDeploy=TAG\n" * any("deployable" in unit.words for unit in units)
        if loaded := [unit for unit in units if unit.kind in ("backup", "rival") and "timer" not in unit.words]:
            files["fleet.states"] = "".join(f"{graph.service(unit.name)} loaded\n" for unit in loaded)
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        for name, text in files.items():
            (folder / name).write_text(text)
        return f"/lab/units/{folder.name}"

    def do_apply(self, set_name, *changes):
        graph, judge = self.graph, self.judge
        faults = dict(change.partition(":")[::2] for change in changes)
        versions = self.versions | {name: next(self._numbers) for name in faults}
        self.versions |= {name: versions[name] for name, fault in faults.items() if not fault or fault.startswith("uses=")}
        for name, fault in faults.items():
            self._give_fault(name, versions[name], fault)
        lasting = [unit for unit in graph.units.values() if unit.set == set_name and unit.kind in LASTING]
        for unit in lasting:
            unit.options["Conflicts"] = [faults[unit.name].partition("=")[2]] if faults.get(unit.name, "").startswith("conflicts=") else []
        away = [name for name, fault in faults.items() if fault == "moves"]
        self._is_odd = bool(away) or any(unit.named("Conflicts") for unit in lasting)

        def is_current(copy, version):
            return version.split(".")[0] == versions[graph.unit_of[copy].name]

        def has_failed_tag(copy):
            return "deployable" in graph.unit_of[copy].words and not judge.last[copy].version.endswith("." + self.tags.get(set_name, "0"))

        copies = {copy for copy in graph.of_kind(*LASTING, "migration", "setup") if graph.unit_of[copy].set == set_name}
        # Of a copy that is down, the log does not tell the content.
        changed = {copy for copy in copies if not graph.is_socket(copy) and (
            graph.unit_of[copy].name in faults or copy not in judge.last or not is_current(copy, judge.last[copy].version)
            or (set_name in self.unsound and (not judge.runs(copy) or has_failed_tag(copy))))}
        changed |= {copy for copy in copies if "rebinds" in graph.unit_of[copy].words and (graph.unit_of[copy].name in faults or set_name in self.unsound)}
        leaving = {copy for name in away for copy in graph.copies(name)}
        goal = {copy for copy in copies - leaving if not graph.is_activated(copy)}
        judge.launched = (judge.launched - leaving) | (goal & graph.of_kind(*LASTING))
        judge.allow_command("apply", goal, changed)
        if set_name in self.unsound:  # a job that is not named may be unchanged, and then runs for the units that require it
            jobs = graph.of_kind("migration")
            judge.finished -= {(job, version) for job, version in judge.finished if job in copies and judge.has_failed(job)}
            judge.step.may_repeat |= {job for job in graph.pulled(judge.step.asked - jobs) & jobs if graph.unit_of[job].name not in faults}
        self._update(set_name, ["apply", self._write_folder(set_name, versions, away)], is_current,
                     {copy for copy in changed if graph.unit_of[copy].name in faults})

    def do_deploy(self, set_name, *faults):
        graph, judge, tag = self.graph, self.judge, next(self._numbers)
        for name, _, fault in (word.partition(":") for word in faults):
            self._give_fault(name, tag, fault)
        changed = {copy for copy, unit in graph.unit_of.items() if unit.set == set_name and "deployable" in unit.words and not graph.is_socket(copy)
                   and (copy in judge.launched or unit.kind == "migration" or graph.is_activated(copy))}
        judge.allow_command("deploy", {copy for copy in changed if not graph.is_activated(copy)}, changed)
        stopped = {copy for copy in graph.of_kind(*LASTING) - judge.launched if graph.unit_of[copy].set == set_name}
        judge.step.may_stop |= graph.along(stopped)  # one that is pulled in stops for its next content
        self._update(set_name, ["deploy", f"--set={graph.prefix}{set_name}", f"TAG={tag}"], lambda copy, version: version.endswith(f".{tag}"), changed)
        if set_name not in self.unsound:
            self.tags[set_name] = tag

    def _request(self, verb, name):
        copies = self.graph.requested(name)
        self.judge.launched |= set(copies)
        self.judge.allow_command(verb, copies, copies if verb == "restart" else ())
        self.judge.allow_start(copies)
        if self._command([verb, *sorted({copy.unit for copy in copies})]) and not self.accident and len(copies) == 1:
            self.judge.conclude_starts()

    def do_restart(self, name):
        self._request("restart", name)

    def do_start(self, name):
        if self.graph.units[name].kind != "rival":
            self._request("start", name)
            return
        self.judge.allow_start(self.graph.copies(name))
        self._run("start", self.graph.service(name))
        self._await_systemd()
        self.judge.hold()

    def do_stop(self, name):
        judge, copies = self.judge, self.graph.requested(name)
        judge.allow_stop(copies)
        judge.launched -= set(copies)
        code, _ = self._run("stop", *sorted({copy.unit for copy in copies}))
        if code != 0:
            raise Broken("a command fails only for a cause of its own", None, f"stop has exited with {code}")
        for copy in judge.running() & set(copies):
            raise Broken("exit 0 is true", copy.unit, f"still runs on {copy.machine}")
        self._await_systemd()
        judge.hold(copies)

    # ---- what happens without fleet

    def _at_home(self, name):
        return [copy for copy in self.graph.requested(name) if copy.machine == HOME][-1]

    def _await_systemd(self):
        """Wait until it has done what follows from the step. A backup's job lasts as long as its run."""
        lasting = [copy.unit for copy in self.graph.of_kind("backup")]

        def is_idle():
            rows = map(str.split, self.stage.home.exec("systemctl", "list-jobs", "--no-legend", f"{self.graph.prefix}*").out.splitlines())
            return all(row[1] in lasting and row[3] == "running" for row in rows)

        with contextlib.suppress(AssertionError):
            harness.wait_for(is_idle, CONFIRM_S, pause_s=0.5)
        self.judge.read()

    def _signal(self, copy, number):
        for process in self.witness.copies():
            if Copy(process.unit, process.machine) == copy:
                self.witness.send(process, number)

    def do_by_hand(self, verb, name):
        judge, graph, copy = self.judge, self.graph, self._at_home(name)
        if verb == "stop":
            judge.allow_stop([copy])
            self.stage.home.exec("systemctl", "stop", copy.unit)
        else:
            judge.allow_start([copy])
            is_backup = graph.unit_of[copy].kind == "backup"
            if is_backup:
                (self.witness.folder / "hold" / copy.unit).touch()
                judge.step.may_repeat.add(copy)
            if self.stage.home.exec("systemctl", "start", *["--no-block"] * is_backup, copy.unit).rc == 0:
                self._wait(lambda: judge.runs(copy) or copy in judge.step.copies_with("stopped", *FAILURES), CONFIRM_S + SLACK_S * is_backup)
        self._await_systemd()
        self._wait(lambda: self._quiet_s() > HEALTHY_FOR_S, CONFIRM_S)
        judge.hold()
        judge.conclude_starts()

    def do_finish(self, name):
        judge, copy = self.judge, self._at_home(name)
        if judge.runs(copy):
            self._signal(copy, signal.SIGUSR1)
            self._wait(lambda: not judge.runs(copy), SLACK_S)
            self._await_systemd()
            self._wait(lambda: self._quiet_s() > PASSED_S, SLACK_S)
            judge.conclude_starts()

    def do_connect(self, name):
        judge, (listener, service) = self.judge, self.graph.copies(name)
        if judge.runs(listener) and not judge.runs(service):
            may_be_due = judge.has_failed(service) or not self.graph.needs(service) - self.graph.of_kind(*JOBS) <= judge.step.passed
            judge.allow_start([service])
            judge.allow_stop([listener])
            with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as client:
                client.sendto(b"x", str(self.stage.home.root / "run" / (self.graph.prefix + name)))
            self._wait(lambda: judge.runs(service) or not judge.runs(listener), SLACK_S)
            if not judge.runs(listener):
                stays_down = judge.has_failed(service) and listener in judge.launched and not (judge.retried or may_be_due)
                judge.duty[listener] = Duty.CRASHED if stays_down else Duty.FREE

    def do_crash(self, name):
        copy = [copy for copy in self.graph.copies(name) if copy.machine == HOME][-1]
        if self.judge.runs(copy):
            self.judge.allow_crash(copy)
            self._signal(copy, signal.SIGKILL)
            if "restarts" in self.graph.units[name].words:
                self._wait(lambda: copy in self.judge.step.copies_with("began", *FAILURES), 3 * CONFIRM_S)
            self._await_systemd()

    def _lack(self, name):
        return self.witness.folder / "lacks" / f"{HOME}.{self.graph.prefix}{name}", {copy for copy in self.graph.copies(name) if copy.machine == HOME}

    def do_break(self, name):
        file, copies = self._lack(name)
        file.touch()
        self.judge.lacking |= copies

    def do_mend(self, name):
        file, copies = self._lack(name)
        file.unlink(missing_ok=True)
        self.judge.lacking -= copies

    def do_lose_lock(self):
        self.judge.allow_lost_lock()

    def do_wait(self, seconds):
        self._wait(lambda: False, float(seconds))

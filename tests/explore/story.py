# SPDX-License-Identifier: Apache-2.0
"""A story on a lab: the machines, the oracle, and the steps that belong to no command or accident."""

import contextlib
import os
import shutil
import time

import harness
from apps import App
from oracle import Broken, History, Scene
from witness import Witness
from world import DEFAULT_TTL_S, MACHINES, METADATA, TTL_S, Condition, World

SLACK_S = 37  # beyond two ttl, for anything that fleet has to do: the longest adds the stop time of an Exclusive unit, on a busy host
HEALTHY_FOR_MAX_S = 3
QUOTA_BYTES = 8 << 20


def settings_of(name):
    """Return the lines of a machine's fleet.conf that every story has."""
    return [f"metadata={METADATA[name]},memory=1000", "leave_timeout=8s"]


class Story:
    def __init__(self, root, store, *words):
        if store not in ("etcd", "served"):
            raise ValueError("the store is etcd, served, joined or replicated")
        self.keeps_schedule = "keep-schedule" in words
        os.environ.update(LAB_RELEASE=next((word for word in words if word != "keep-schedule"), ""), LAB_ETCD_QUOTA=str(QUOTA_BYTES))
        options = {name: [*settings_of(name), *["keep_schedule=true"] * self.keeps_schedule] for name in MACHINES}
        cluster = harness.Cluster(root, len(MACHINES), options=options, configured=False, ttl_s=TTL_S, store=store)
        self._begin(cluster, World(["m1"] * (store == "served"), TTL_S))

    def _begin(self, cluster, world):
        self.cluster, self.world = cluster, world
        self.deadline_s = 2 * world.ttl_s + SLACK_S
        self.machines = {machine.name: machine for machine in self.cluster.machines}
        self.witness = Witness(self.cluster)
        self.history = History(self.world, self.witness)
        self.repairs = []  # functions that undo the accidents in force
        self.requests = []  # functions that undo commands, once the cluster works
        self.background = []  # threads of commands that still run
        self.ids = {}  # machine -> its ID
        self.endpoints = {}  # machine -> the flag that fleetctl needs there
        self.variables = {}  # machine -> the environment of fleetctl there
        self.backup = {}  # app -> its version in the last backup
        self.steps = []  # with their times, for the log

    def form_cluster(self):
        for machine in self.cluster.machines:
            machine.share_boot_id()
            self.cluster.configure(machine)
            self.ids[machine.name] = machine.id
        self.cluster.wait_for_machines(self.cluster.machines)

    def note(self, text):
        """For the log that a failure keeps."""
        self.steps.append(f"{time.time():.6f} {text}")

    def add(self, name, kind, *options):
        self.world.apps[name] = App(name, kind, *options)

    def fleetctl(self, *arguments, avoid=None, timeout_s=None):
        """Run it on a machine that works, if there is one."""
        names = self.world.machines(Condition.WELL) or self.world.members or self.world.machines(Condition.SILENT)
        return self.fleetctl_on(min(names, key=lambda name: (name == avoid, name)), *arguments, timeout_s=timeout_s)

    def fleetctl_on(self, name, *arguments, timeout_s=None):
        command = ["env", *self.variables.get(name, ()), "fleetctl", *filter(None, [self.endpoints.get(name)]), *arguments]
        return self.machines[name].exec("timeout", timeout_s or self.deadline_s * 2, *command, timeout_s=self.deadline_s * 4)

    def write_folder(self, app, version):
        """Return its path on the machines."""
        folder = self.witness.folder / "units" / app.name
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        for name, text in app.files(version, self.ids).items():
            (folder / name).write_text(text)
        return f"/lab/units/{app.name}"

    def machine_of(self, app):
        """The name of a member that has a copy of the app; None if there is none."""
        rows = [*self.witness.copies(), *self.witness.active(app.units, self.world.machines(Condition.HUNG, Condition.FROZEN))]
        return min((row.machine for row in rows if self.world.app_of(row.unit) is app and row.machine in self.world.members), default=None)

    def find_machine(self, word):
        """A script names a machine as m2; as @APP, one that has this app; as -APP, one that has not; or as leader. Where machines
        have the store, store is the first of them that works, and other1 and other2 are the rest.
        If an accident has struck that one already, another takes its place. Return None if none is left."""
        if word == "leader":
            leader = self.cluster.leader() if self.world.has_store and self.world.is_well else None
            wanted = [leader.name] if leader else []
        elif word == "store":
            wanted = self.world.store_machines
        elif word in ("other1", "other2"):
            wanted = [[name for name in MACHINES if name != self.world.store_machines[0]][word == "other2"]]
        elif word[0] in "@-":
            machine = self.machine_of(self.world.apps[word[1:]])
            wanted = [name for name in reversed(MACHINES) if (name == machine) == (word[0] == "@")]
        else:
            wanted = [self.machines[word].name]
        spared = [name for name in self.world.machines(Condition.WELL) if name not in self.world.drained]
        return next((name for name in (*wanted, *reversed(MACHINES)) if name in spared), None)

    def serves(self, name):
        """Is it the only machine with the store?"""
        return self.world.store_machines == [name]

    def risks_leases(self, name):
        """May all leases lapse if it fails? Only the default ttl is promised to outlast an election."""
        return name in self.world.store_machines and self.world.ttl_s < DEFAULT_TTL_S

    def await_(self, judge, within_s=None):
        """Call `judge` with the log until it raises no Broken. What breaks History ends the wait at once."""
        deadline = max(time.time(), self.world.quiet_until) + (within_s or self.deadline_s)
        while True:
            events = self.history.judge()
            try:
                return judge(events)
            except Broken:
                if time.time() > deadline:
                    raise
            time.sleep(0.3)

    def join_background(self):
        while self.background:
            self.background.pop().join()

    def check(self):
        """Wait until the machines are as promised."""
        self.join_background()
        while time.time() < self.world.quiet_until:
            self.history.judge()
            harness.let_pass(0.3)
        self.await_(self._judge_scene)
        if self.world.is_well and not self.requests:
            self.history.forget_permits()

    def _scene(self, events):
        return Scene(self.world, self.witness, events, self.fleetctl)

    def _judge_scene(self, events):
        n_events = len(events)
        scene = self._scene(events)
        scene.judge()
        if len(self.witness.events()) != n_events or self.witness.copies() != scene.copies:
            raise Broken("the cluster comes to rest", self.witness.events()[-1].unit, "keeps starting and ending")
        # A move is taken back if the next accident comes within its healthy period.
        if self.world.has_moves and self.world.is_well and time.time() < events[-1].time + HEALTHY_FOR_MAX_S + 1:
            raise Broken("the cluster comes to rest", events[-1].unit, "keeps moving")

    def repair(self):
        """End all accidents."""
        self.join_background()
        self.history.judge()
        while self.repairs:
            self.repairs.pop()()
        self.world.quiet_until = 0

    def resume(self):
        """Take back what commands have stopped, and repeat those that have failed."""
        while self.requests:
            self.requests.pop(0)()

    def end(self, keep_in=None):
        if keep_in:
            with contextlib.suppress(AssertionError, OSError):
                self._save(keep_in)
        self.cluster.down()
        self.join_background()

    def _save(self, folder):
        (folder / "log").write_text("".join(f"{line}\n" for line in sorted([*self.steps, *(self.witness.folder / "log").read_text().splitlines()])))
        lists = [self.fleetctl("list-units", "--fields=unit,machine,active,sub,why"), self.fleetctl("list-unit-files", "--fields=unit,dstate,target,why")]
        (folder / "lists").write_text("".join(result.out + result.err for result in lists) + f"{self.ids}\n")
        self.cluster.lab.give_back()
        self.cluster.save_journals(folder)
        (folder / "store").write_text(self.cluster.etcdctl("get", harness.PREFIX, "--prefix"))

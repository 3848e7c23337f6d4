# SPDX-License-Identifier: Apache-2.0
"""What is promised in addition where `fleetd init` and `fleetd join` have set the cluster up."""

import enum
import ssl
import subprocess
import time

from oracle import Broken, Scene
from world import Condition, Store, World


class Outsider(enum.Enum):
    """Why a machine does not belong to the cluster. The value is what `fleetctl doctor` must say there."""

    REMOVED = "removed"
    CLONE = "fleetd join --force"


class JoinedWorld(World):
    def __init__(self, store_machines, ttl_s):
        super().__init__(store_machines, ttl_s)
        self.outsiders = {}  # machine -> Outsider
        self.generations = {}  # machine -> the backups that it had when the store lost its records


def generations_on(machine):
    return {path.name for path in (machine.root / "var/lib/fleet/backups").glob("*.backup")}


def judge_certificate(machine):
    """By the clock of the lab's host, which is right."""
    pem = (machine.root / "var/lib/fleet/pki/machine.pem").read_text()
    dates = subprocess.run(["openssl", "x509", "-noout", "-dates"], input=pem, capture_output=True, text=True, check=True).stdout
    begin, end = (line.split("=")[1] for line in dates.splitlines())
    if not ssl.cert_time_to_seconds(begin) <= time.time() <= ssl.cert_time_to_seconds(end):
        raise Broken("a member's certificate stays valid", None, f"but that of {machine.name} is for {begin} to {end}")


class JoinedScene(Scene):
    def __init__(self, world, witness, events, fleetctl, fleetctl_on):
        super().__init__(world, witness, events, fleetctl)
        self.fleetctl_on = fleetctl_on

    def judge(self):
        world = self.world
        if len(world.working_store_machines) < len(world.store_machines):
            self.wrong.append("a machine with the store is away")
        self.is_open = len(world.store_machines) == 2 or bool(world.without_fleetd & set(world.store_machines))
        super().judge()
        self._judge_keys()
        for name, outsider in world.outsiders.items():
            if self.witness.machines[name].is_on():
                self._judge_outsider(name, outsider)
        if world.store == Store.LOST:
            self._judge_lost_store()

    def _judge_keys(self):
        owners = {}
        for name in self.world.machines(Condition.WELL):
            machine = self.witness.machines[name]
            judge_certificate(machine)
            if (owner := owners.setdefault((machine.root / "var/lib/fleet/pki/machine.key").read_text(), name)) != name:
                raise Broken("each member has a key of its own", None, f"but {name} has that of {owner}")

    def _judge_remedy(self, name, words):
        result = self.fleetctl_on(name, "doctor")
        if result.rc != 1 or words not in " ".join((result.out + result.err).split()):
            raise Broken("doctor names the cause or its remedy", None, f"which is `{words}`, but on {name}, {result}")

    def _judge_outsider(self, name, outsider):
        machine = self.witness.machines[name]
        if outsider == Outsider.REMOVED:
            if kept := sorted(generations_on(machine)) + ["its schedule"] * (machine.root / "var/lib/fleet/schedule").exists():
                raise Broken("a removed machine deletes its schedule and backups", None, f"but {name} has {', '.join(kept)}")
        # A removed member of the store stops fleet, also just after a boot, so nothing is there to answer.
        if outsider == Outsider.REMOVED and not machine.is_active("fleet.socket") and "This machine was removed" in machine.journal("fleet-members"):
            if keys := sorted((machine.root / "var/lib/fleet").glob("authority/*.key")):
                raise Broken("a removed member deletes the keys of the authorities", None, f"but {name} has {keys}")
        elif self.world.conditions[name] == Condition.OUT or machine.is_active("fleet.socket"):
            self._judge_remedy(name, outsider.value)

    def _judge_lost_store(self):
        for app in self.world.apps.values():
            self._judge_copies(app)
        known = set().union(*self.world.generations.values())  # a machine may still fetch a copy of these
        for name, before in self.world.generations.items():
            if not before <= (now := generations_on(self.witness.machines[name])) <= known:
                raise Broken("a lost store displaces no backup", None, f"but {name} had {sorted(before)}, and has {sorted(now)}")
        self._judge_remedy(self.world.store_machines[0], "fleetd restore")

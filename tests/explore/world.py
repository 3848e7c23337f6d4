# SPDX-License-Identifier: Apache-2.0
"""What a story has done so far, and what fleet's manual therefore allows. Nothing here comes from fleet."""

import enum
import re

TTL_S = 4
DEFAULT_TTL_S = 15  # what agent_ttl=auto gives three machines
METADATA = {"m1": "zone=a,disk=ssd", "m2": "zone=a,disk=hdd", "m3": "zone=b,disk=ssd"}
MACHINES = tuple(METADATA)


class Condition(enum.Enum):
    """Of a machine."""

    WELL = enum.auto()
    FULL = enum.auto()  # a member that cannot write unit files
    HUNG = enum.auto()  # a member whose systemd does not answer
    SILENT = enum.auto()  # its units run, but the store does not hear from it
    FROZEN = enum.auto()  # silent, and none of its processes runs
    LOST = enum.auto()  # without power
    LEFT = enum.auto()  # shut down, or fleet is stopped
    REMOVED = enum.auto()  # its key is revoked, and it may keep what it ran until it is shut down
    OUT = enum.auto()  # has booted without a right to be a member


class Store(enum.Enum):
    WELL = enum.auto()
    AWAY = enum.auto()
    LOST = enum.auto()  # its machine runs, but its file lacks records
    FULL = enum.auto()


class Permit(enum.IntEnum):
    """When fleet may stop a program."""

    NEVER = 0
    MOVE = 1  # once another copy of its unit runs
    TURN = 2  # while fewer than UpdateParallel= replicas are down
    STOP = 3  # at any time


class World:
    def __init__(self, store_machines, ttl_s):
        self.store_machines = store_machines  # the one with the built-in store, or the members of a replicated one; none with the lab's etcd
        self.is_replicated = False
        self.ttl_s = ttl_s
        self.apps = {}
        self.conditions = dict.fromkeys(MACHINES, Condition.WELL)
        self.store = Store.WELL
        self.without_fleetd = set()  # absent machines whose other services work
        self.drained = set()
        self.lacking = set()  # (app, machine): its program fails there
        self.damaged = set()  # keys of the store
        self.booted = dict.fromkeys(MACHINES, 0.0)  # when each machine last went down or left
        self.requested = {}  # app -> when its last run was requested, or due
        self.cancelled = set()  # apps whose last run the operator has stopped
        self.awaited = set()  # apps whose run was in progress when a drain began
        self.repeatable = set()  # apps whose last run may be repeated, since its end could not be recorded
        self.permits = {}  # name of an app or a machine -> Permit; until everything is well again
        self.lapsed = set()  # machines whose lease may have lapsed; likewise
        self.alone = {}  # machine that has booted without the store -> the units that it must start; until the store is back
        self.has_moves = False  # a drain has been ordered; likewise
        self.quiet_until = 0.0  # a check lasts at least until then

    def app_of(self, unit):
        return self.apps[re.split("[@.]", unit)[0]]

    def machines(self, *conditions):
        return [name for name, condition in self.conditions.items() if condition in conditions]

    @property
    def members(self):
        return self.machines(Condition.WELL, Condition.FULL, Condition.HUNG)

    @property
    def working_store_machines(self):
        return [name for name in self.store_machines if name in self.members or (self.is_replicated and name in self.without_fleetd)]

    @property
    def has_store(self):
        has_quorum = not self.store_machines or 2 * len(self.working_store_machines) > len(self.store_machines)
        return self.store not in (Store.AWAY, Store.LOST) and has_quorum

    @property
    def is_well(self):
        """No accident is in force."""
        return self.store == Store.WELL and self.machines(Condition.WELL) == list(MACHINES) and not (self.drained or self.lacking or self.damaged)

    def permit(self, name, permit):
        self.permits[name] = max(permit, self.permits.get(name, Permit.NEVER))

    def partner(self, app, option):
        """The app that this option of `app` names, or None."""
        return self.app_of(app.options[option]) if option in app.options else None

    def suits(self, app, machine):
        """Do its options allow this machine, whatever else runs there?"""
        if leader := self.partner(app, "MachineOf"):
            return self.suits(leader, machine)
        key, negation, value = re.fullmatch(r"(\w+)(!?)=(\w+)", app.options.get("MachineMetadata", "any!=thing")).groups()
        matches = f"{key}={value}" in METADATA[machine].split(",")
        return matches != bool(negation) and app.options.get("MachineID", app.home) in (None, machine)

    def excludes(self, app, other):
        """Must a unit of `app` stay off a machine that has another unit, one of `other`?"""
        if app is other:
            return "Conflicts" in app.options or "Memory" in app.options  # which asks for more than half
        return self.partner(other, "Replaces") is app

    def moves_freely(self, app):
        """Is there always a machine for a successor, which starts before its predecessor stops?"""
        if leader := self.partner(app, "MachineOf"):
            return app.kind == "service" and not app.is_exclusive and self.moves_freely(leader)
        is_restricted = any(option in app.options for option in ("MachineID", "MachineMetadata", "Data", "Exclusive"))
        is_tied = any(self.excludes(app, other) or (self.partner(other, "MachineOf") is app and other.is_exclusive) for other in self.apps.values())
        return app.kind in ("service", "replicas") and not is_restricted and not is_tied

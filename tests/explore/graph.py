# SPDX-License-Identifier: Apache-2.0
"""Units that depend on each other: their files, and what systemd's manual says follows from a start or a stop.

    unit NAME KIND SET [WORD..] [OPTION=NAME,..]

    KIND     service; instances, two of them; global; socket, with its service; migration, a job that takes a second;
             backup, a job that is only loaded, and runs until it is told to finish; rival, a service that is only loaded;
             setup, a oneshot with RemainAfterExit=yes
    WORD     notify: its start fails with its program, which otherwise fails a moment later; restarts: systemd restarts it after a kill;
             deployable: its version includes the set's variable; exclusive; timer: a timer that is never due activates it;
             rebinds: an apply changes the socket with its service; unordered: it is not After= the units that it needs
    OPTION   Requires, BindsTo, PartOf and After, which all order it, too; Conflicts; Before; OnSuccess, which is also OnFailure=

Global units run on both machines, and so do instances that need only global units. All others are on HOME."""

from collections import namedtuple

MACHINES = DESK, HOME = "m1", "m2"  # the first one serves the store, and has fleetctl
HEALTHY_FOR_S = 1
UPDATE_TIMEOUT_S = 40
PULLING = ("Requires", "BindsTo")
NEEDING = (*PULLING, "PartOf")
LASTING = ("service", "instances", "global", "socket")
JOBS = ("migration", "backup")

Copy = namedtuple("Copy", "unit machine")


class Unit:
    def __init__(self, name, kind, set_name, *words):
        if kind not in (*LASTING, *JOBS, "rival", "setup"):
            raise ValueError(f"{name}: there is no kind {kind}")
        self.name, self.kind, self.set = name, kind, set_name
        self.words = {word for word in words if "=" not in word}
        self.options = {key: names.split(",") for key, _, names in (word.partition("=") for word in words) if names}

    def named(self, *options):
        return [name for option in options for name in self.options.get(option, ())]


class Graph:
    """The names of its units and sets begin with `prefix`, so that many graphs can share a cluster."""

    def __init__(self, prefix, lines):
        self.prefix = prefix
        self.units = {unit.name: unit for unit in (Unit(*line.split()[1:]) for line in lines)}
        self.unit_of = {copy: unit for unit in self.units.values() for copy in self.copies(unit.name)}

    def service(self, name):
        return f"{self.prefix}{name}.service"

    def is_spread(self, unit):
        return unit.kind == "instances" and all(self.units[name].kind == "global" for name in unit.named(*NEEDING))

    def copies(self, name):
        unit = self.units[name]
        if unit.kind == "instances":
            return [Copy(self.service(f"{name}@1"), DESK if self.is_spread(unit) else HOME), Copy(self.service(f"{name}@2"), HOME)]
        if unit.kind == "socket":
            return [Copy(f"{self.prefix}{name}.socket", HOME), Copy(self.service(name), HOME)]
        return [Copy(self.service(name), machine) for machine in (MACHINES if unit.kind == "global" else [HOME])]

    def requested(self, name):
        """Return the copies that a command for this name addresses: of a socket and its service, the socket."""
        return [copy for copy in self.copies(name) if not self.is_activated(copy)]

    def of_kind(self, *kinds):
        return {copy for copy, unit in self.unit_of.items() if unit.kind in kinds}

    def is_activated(self, copy):
        return self.unit_of[copy].kind == "socket" and copy.unit.endswith(".service")

    def is_socket(self, copy):
        return copy.unit.endswith(".socket")

    def named(self, copy, *options):
        """Return the copies on its machine that it names in these options. Those of a socket are its service's."""
        names = () if self.is_socket(copy) else self.unit_of[copy].named(*options)
        return {other for name in names for other in self.requested(name) if other.machine == copy.machine}

    def _closure(self, copies, neighbours):
        found, new = set(), set(copies)
        while new:
            found |= new
            new = {other for copy in new for other in neighbours(copy)} - found
        return found

    def pulled(self, copies):
        """Return these, and all that their start starts."""
        return self._closure(copies, lambda copy: self.named(copy, *PULLING))

    def needs(self, copy):
        return self._closure([copy], lambda other: self.named(other, *NEEDING)) - {copy}

    def along(self, copies):
        """Return these, and all that their stop or restart takes along."""
        return self._closure(copies, lambda copy: {other for other in self.unit_of if copy in self.named(other, *NEEDING)})

    def conflicting(self, copies):
        return {other for copy in copies for other in self.unit_of if other in self.named(copy, "Conflicts") or copy in self.named(other, "Conflicts")}

    def stopped_by_start(self, copies):
        return self.along(self.conflicting(self.pulled(copies)))

    def _dependencies(self, unit):
        def names(*options):
            return " ".join(self.requested(name)[0].unit for name in unit.named(*options))

        lines = {option: names(option) for option in (*NEEDING, "Conflicts", "Before", "OnSuccess")}
        lines.update(After=names(*NEEDING * ("unordered" not in unit.words), "After"), OnFailure=lines["OnSuccess"])
        return [f"{key}={value}" for key, value in lines.items() if value]

    def files(self, unit, version, machine_id):
        """Return name -> text."""
        stem = self.prefix + unit.name
        place = f"MachineID={machine_id}"
        if unit.kind == "global" or self.is_spread(unit):
            place = "Global=true" if unit.kind == "global" else "MachineMetadata=slot=%i"
        kind = "oneshot" if unit.kind in (*JOBS, "setup") else "notify" if "notify" in unit.words else "exec"
        flag = {"migration": "brief", "backup": "run", "setup": "run"}.get(unit.kind, "late" if kind == "exec" else "")
        times = [f"HealthyFor={HEALTHY_FOR_S}", f"UpdateTimeout={UPDATE_TIMEOUT_S}"]
        files = {f"{stem}{'@' * (unit.kind == 'instances')}.service": [
            "[Unit]", "StartLimitIntervalSec=0", *self._dependencies(unit),
            "[Service]", f"Type={kind}", f"Environment=V={version}{'.{{TAG}}' * ('deployable' in unit.words)}",
            f"ExecStart=/lab/app %n ${{INVOCATION_ID}} ${{V}} {flag}", "StandardOutput=null",
            *["NotifyAccess=all"] * (kind == "notify"), *["Restart=on-abnormal"] * ("restarts" in unit.words),
            *["RemainAfterExit=yes"] * (unit.kind == "setup"),
            "[X-Fleet]", place, *times, *["Instances=2"] * (unit.kind == "instances"), *["Exclusive=true"] * ("exclusive" in unit.words)]}
        if unit.kind == "socket":
            files[f"{stem}.socket"] = ["[Socket]", f"ListenDatagram=/run/{stem}", "TriggerLimitIntervalSec=5", "TriggerLimitBurst=3", "StandardOutput=null",
                                       *[f"Environment=V={version}"] * ("rebinds" in unit.words),
                                       "ExecStartPost=/lab/app %n - - opens", "ExecStopPost=/lab/app %n - - closes", "[X-Fleet]", place, *times]
        if "timer" in unit.words:
            files[f"{stem}.timer"] = ["[Timer]", "OnActiveSec=1d", "[X-Fleet]", place]
        return {name: "\n".join(lines) + "\n" for name, lines in files.items()}

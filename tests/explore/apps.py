# SPDX-License-Identifier: Apache-2.0
"""An application of a story: a folder of unit files with one placed unit, or the instances of one, and at most one program."""

import time

SERVICES = ("service", "replicas", "global")  # their programs run all the time
ACTIVATORS = {"timer": "timer", "delay": "timer", "socket": "socket", "path": "path"}  # kind -> type of the unit that starts the program
WITHOUT_PROGRAM = ("mount", "slice", "target")
KINDS = (*SERVICES, "job", "global-job", *ACTIVATORS, *WITHOUT_PROGRAM)

SERVICE_OPTIONS = ("Type", "Restart")
OWN_OPTIONS = ("Container", "File", "Instances", "Term")  # the others go to [X-Fleet] as they are


def _section(title, lines):
    return f"[{title}]\n" + "".join(f"{line}\n" for line in lines) + "\n"


class App:
    """What the operator has asked for. Steps change it, and the oracle compares it with the machines."""

    def __init__(self, name, kind, *options):
        if kind not in KINDS:
            raise ValueError(f"{name}: the kinds are {', '.join(KINDS)}")
        self.name, self.kind = name, kind
        self.options = dict(option.split("=", 1) for option in options)
        self.state = "absent"  # or inactive, loaded, launched, as in fleet
        self.version = 1
        self.versions = {"1"}  # those that may run; several after an update that failed
        self.stored = None  # after a restore: the version that the store has instead
        self.n_instances = int(self.options.get("Instances", 1))
        self.due = time.time() + 86400  # of a calendar timer
        self.home = None  # the machine with its local data

    def __repr__(self):
        return self.name

    @property
    def is_global(self):
        return self.kind in ("global", "global-job")

    @property
    def is_exclusive(self):
        return "Exclusive" in self.options

    @property
    def units(self):
        """The names of the units that are launched."""
        if self.kind == "replicas":
            return [f"{self.name}@{n + 1}.service" for n in range(self.n_instances)]
        if self.kind in WITHOUT_PROGRAM:
            return [f"{self.name}.{self.kind}"]
        return [f"{self.name}.{ACTIVATORS.get(self.kind, 'service')}"]

    @property
    def names(self):
        """The same, as fleetctl wants them."""
        return [self._file_name(unit) for unit in self.units]

    def _file_name(self, unit):
        return unit.replace(".service", ".container") if "Container" in self.options else unit

    @property
    def service(self):
        """The name of the unit with the program, unless there are instances."""
        return f"{self.name}.service"

    def files(self, version, machine_ids):
        """Return its folder: file name -> text."""
        if self.kind in WITHOUT_PROGRAM:
            body = _section("Mount", ["What=tmpfs", f"Where=/{self.name}", "Type=tmpfs"]) if self.kind == "mount" else ""
            return {self.units[0]: _section("Unit", [f"Description=version {version}"]) + body + _section("X-Fleet", self._placement(machine_ids))}
        files, own = {}, ["Exclusive=true"] if self.is_exclusive else []
        if "File" in self.options:
            files["app.env"] = f"VERSION={version}\n"
            own.append("File=app.env")
        if self.kind in ACTIVATORS:
            files[self.units[0]] = self._activator() + _section("X-Fleet", self._placement(machine_ids))
            own.append(f"MachineOf={self.units[0]}")
        else:
            own += self._placement(machine_ids)
        if "Container" in self.options and "Data" not in self.options:
            own += ["Data=shared"] if self.is_exclusive else ["Data=shared", "Exclusive=false"]
        name = self._file_name(f"{self.name}@.service" if self.kind == "replicas" else self.service)
        files[name] = self._program(version) + _section("X-Fleet", own)
        return files

    def _placement(self, machine_ids):
        lines = ["Global=true"] if self.is_global else [f"Instances={self.n_instances}"] if self.kind == "replicas" else []
        for key, value in self.options.items():
            if key not in (*SERVICE_OPTIONS, *OWN_OPTIONS, "Exclusive"):
                lines.append(f"{key}={machine_ids[value] if key == 'MachineID' else value}")
        return lines

    def _program(self, version):
        flags = [self.options.get("Term", ""), "lock" if self.is_exclusive else "", "" if self.kind in SERVICES else "run"]
        lines = [f"{key}={self.options[key]}" for key in SERVICE_OPTIONS if key in self.options]
        if self.kind in ("job", "global-job", "timer", "delay"):
            lines.append("Type=oneshot")
        if self.options.get("Type") == "notify":
            lines.append("NotifyAccess=all")
        if "File" in self.options:
            lines.append("EnvironmentFile=/run/fleet/files/%n/app.env")
            version = "${VERSION}"
        command = f"/lab/app %n ${{INVOCATION_ID}} {version} {' '.join(flags)}".strip()
        if "Container" not in self.options:
            return _section("Service", [*lines, "TimeoutStopSec=2", f"ExecStart={command}"])
        container = ["Rootfs=/lab/root:O", "Volume=/usr:/usr:ro", "Volume=/lab:/lab", "HostName=%H", "Network=none", f"Exec={command}"]
        return _section("Container", [*container, f"Notify={'Type' in self.options}"]) + _section("Service", [*lines, "TimeoutStopSec=3"])

    def _activator(self):
        date = time.strftime("%F %T UTC", time.gmtime(self.due))
        lines = {
            "timer": [f"OnCalendar={date}", "Persistent=true", "AccuracySec=100ms"],
            "delay": ["OnActiveSec=2s", "AccuracySec=100ms"],
            "socket": [f"ListenDatagram=/var/tmp/{self.name}"],
            "path": [f"PathChanged=/var/tmp/{self.name}"],
        }
        return _section(ACTIVATORS[self.kind].title(), lines[self.kind])

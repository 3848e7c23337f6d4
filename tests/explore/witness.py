# SPDX-License-Identifier: Apache-2.0
"""What really happens on the machines, found out without fleet: from the log that the programs write, from /proc, and from systemd."""

import contextlib
import os
import shutil
import signal
import threading
import time
from collections import namedtuple
from pathlib import Path

Event = namedtuple("Event", "time machine unit invocation version what")  # what: began, twice, stopped, finished, failed, defective, lasted or killed
Copy = namedtuple("Copy", "unit machine invocation version pid")  # a program that runs
Active = namedtuple("Active", "unit machine invocation since")  # a unit that systemd calls active


class Witness:
    def __init__(self, cluster):
        self.machines = {machine.name: machine for machine in cluster.machines}
        self.folder = cluster.lab.state / "shared"  # /lab on every machine
        self._last_active = {}
        self._events, self._n_read, self._reading = [], 0, threading.Lock()
        for name in ("hold", "lacks", "lock", "root", "units", "uses"):
            (self.folder / name).mkdir()
        for name in ("bin", "lib", "lib64"):  # containers get the machine's /usr
            (self.folder / "root" / name).symlink_to(f"usr/{name}")
        shutil.copy(Path(__file__).with_name("app"), self.folder)
        os.mkfifo(self.folder / "never")
        self._log = self.folder / "log"
        self._log.touch()

    def events(self, first=0):
        """Return the log from this event on, in the order in which it was written."""
        with self._reading:
            if os.stat(self._log).st_size > self._n_read:
                with open(self._log, "rb") as log:
                    log.seek(self._n_read)
                    text = log.read()
                text = text[:text.rfind(b"\n") + 1]
                self._n_read += len(text)
                rows = map(str.split, text.decode().splitlines())
                self._events += [Event(float(words[0]), *words[1:]) for words in rows if len(words) == len(Event._fields)]
            return self._events[first:]

    def copies(self):
        found = {}
        for machine in self.machines.values():
            for folder in self._processes(machine):
                with contextlib.suppress(OSError):
                    words = (folder / "cmdline").read_text().split("\0")
                    if words[1:2] == ["/lab/app"]:  # a child that it has just forked has the same words, and a higher pid
                        found.setdefault(words[3], Copy(words[2], machine.name, words[3], words[4], int(folder.name)))
        return list(found.values())

    @staticmethod
    def _processes(machine):
        try:
            folders = [path for path in (machine.root / "proc").iterdir() if path.name.isdigit()] if machine.is_on() else []
        except OSError:
            return []
        return sorted(folders, key=lambda path: int(path.name))

    def active(self, units, hung):
        """Ask each machine's systemd which of these units are active. For those in `hung`, its last answer counts."""
        for name, machine in self.machines.items():
            if name not in hung:
                self._last_active[name] = self._ask(machine, units) if units else []
        return [row for rows in self._last_active.values() for row in rows]

    @staticmethod
    def _ask(machine, units):
        # Patterns, since a name would make systemd load that unit.
        patterns = [f"[{unit[0]}]{unit[1:]}" for unit in units]
        out = machine.exec("timeout", "10", "systemctl", "show", "-pId,ActiveState,InvocationID,ActiveEnterTimestampMonotonic", *patterns).out
        rows = [dict(line.split("=", 1) for line in block.splitlines()) for block in out.strip().split("\n\n") if block]
        offset = time.time() - time.monotonic()
        return [Active(row["Id"], machine.name, row["InvocationID"], offset + int(row["ActiveEnterTimestampMonotonic"]) / 1e6)
                for row in rows if row["ActiveState"] == "active"]

    def send(self, copy, number):
        """Send a signal to a program, unless it has ended."""
        if number == signal.SIGKILL:
            self.note_killed(copy)
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            descriptor = os.open(self.machines[copy.machine].root / "proc" / str(copy.pid), os.O_DIRECTORY)
            try:
                signal.pidfd_send_signal(descriptor, number)
            finally:
                os.close(descriptor)

    def note_killed(self, copy):
        """Log an end that the program cannot log."""
        with open(self._log, "a", encoding="ascii") as log:
            log.write(f"{time.time():.6f} {copy.machine} {copy.unit} {copy.invocation} {copy.version} killed\n")

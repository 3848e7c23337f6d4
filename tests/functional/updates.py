# SPDX-License-Identifier: Apache-2.0
"""For tests of updates: services that have a version and may have a fault, and what the machines' own processes and files say about them."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections import namedtuple
from pathlib import Path

from doctor import beside_open_store
from harness import MACHINE_ENV, ClusterTest, wait_for

SCRATCH = "/var/tmp/updates"  # on each machine; it survives a reboot, and each test finds it empty
FOLDER = "/root/units/site"

# Faults: what the shell of a service does before it begins to serve.
EXITS_0 = "exit 0"
EXITS_1 = "exit 1"
EXITS_1_SOON = "sleep 0.5; exit 1"
CUTS_ITS_MACHINE_OFF = "sleep 0.5; ip link set eth0 down"

Process = namedtuple("Process", "unit version machine pid")


def if_marked(mark, fault):
    """A fault that shows only at starts after UpdateTest.mark()."""
    return f"if test -e {SCRATCH}/{mark}; then {fault}; fi"


def unit_file(version, commands, unit=(), service=(), fleet=()):
    """A service that notes its start, and then runs these shell commands."""
    lines = ["[Unit]", *unit] if unit else []
    lines += ["[Service]", f"Environment=REPLICA=%N VERSION={version}", f"ExecStart=/bin/sh -c 'echo %N {version} >>{SCRATCH}/starts; {commands}'", *service]
    lines += ["[X-Fleet]", *fleet] if fleet else []
    return "\n".join(lines) + "\n"


def server(version, fault="true", **sections):
    """A service that counts as alive once it has got past its fault."""
    return unit_file(version, f"{fault}; exec sleep infinity", **sections)


def job(version, commands="true", service=("Type=oneshot",), **sections):
    return unit_file(version, commands, service=service, **sections)


def processes_of(machine):
    found = []
    for folder in (machine.root / "proc").glob("[0-9]*"):
        try:
            if (folder / "cmdline").read_bytes() != b"sleep\0infinity\0":
                continue
            variables = dict(entry.split("=", 1) for entry in (folder / "environ").read_text().split("\0") if "=" in entry)
        except OSError:  # it has just ended
            continue
        if "REPLICA" in variables:
            found.append(Process(variables["REPLICA"], int(variables["VERSION"]), machine.name, int(folder.name)))
    return found


class Background:
    """A fleetctl that runs on a machine while the test continues. With `has_terminal`, its standard input is a terminal."""

    def __init__(self, machine, arguments, has_terminal):
        self.terminal = os.openpty() if has_terminal else ()
        self.output = tempfile.TemporaryFile("w+")
        command = ["nsenter", "-t", str(machine.lab.pid("machine", machine.name)), "-a", "-r", "-w", "fleetctl", *arguments]
        self.process = subprocess.Popen(command, stdin=self.terminal[1] if has_terminal else subprocess.DEVNULL, stdout=self.output,
                                        stderr=subprocess.STDOUT, env=MACHINE_ENV)

    def send(self, number):
        """Send a signal to fleetctl, which is a child of nsenter."""
        pid = self.process.pid
        os.kill(int(Path(f"/proc/{pid}/task/{pid}/children").read_text()), number)

    def said(self):
        return os.pread(self.output.fileno(), 1 << 20, 0).decode()

    def wait(self):
        """Return the exit code."""
        return self.process.wait(120)

    def end(self, number):
        """Send a signal, and return the output once fleetctl has ended."""
        self.send(number)
        self.wait()
        return self.said()

    def close(self):
        with contextlib.suppress(OSError, ValueError):
            self.send(signal.SIGKILL)
        self.wait()
        self.output.close()
        for fd in self.terminal:
            os.close(fd)


class UpdateTest(ClusterTest):
    """Units are named without ".service". fleetctl runs on the first machine, which may also serve the store."""

    n_machines = 1

    def setUp(self):
        super().setUp()
        self.desk = self.machines[0]
        for machine in self.machines:
            shutil.rmtree(machine.root / SCRATCH[1:], ignore_errors=True)
            (machine.root / SCRATCH[1:]).mkdir()
            (machine.root / SCRATCH[1:] / "starts").touch()

    def mark(self, name, machines=None):
        for machine in machines or self.machines:
            (machine.root / SCRATCH[1:] / name).touch()

    def unmark(self, name):
        for machine in self.machines:
            (machine.root / SCRATCH[1:] / name).unlink(missing_ok=True)

    def fleetctl(self, *arguments, code=0):
        """Check the exit code, and return all output."""
        done = self.desk.fleetctl(*arguments, timeout_s=120)
        done = beside_open_store(done) if arguments[0] == "doctor" else done
        self.assertEqual(done.rc, code, str(done))
        return done.out + done.err

    def begin(self, *arguments, has_terminal=False):
        command = Background(self.desk, arguments, has_terminal)
        self.addCleanup(command.close)
        return command

    def last_update(self):
        return self.desk.api("GET", "/fleet/v1/updates").body["updates"][-1]

    def await_update(self, state, timeout_s=30):
        wait_for(lambda: self.last_update()["state"] == state, timeout_s, f"the update is {state}")

    def put_folder(self, files):
        folder = self.desk.root / FOLDER[1:]
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        for name, text in {"fleet.set": "site\n", **files}.items():
            (folder / name).write_text(text)

    def apply(self, files, *flags, code=0):
        self.put_folder(files)
        return self.fleetctl("apply", *flags, FOLDER, code=code)

    def deploy(self, files):
        """Apply a version that is known to work, without waiting for a healthy period."""
        self.apply(files, "--healthy-for=0")

    def processes(self, machines=None):
        return sorted(process for machine in machines or self.cluster.running() for process in processes_of(machine))

    def assert_alive(self, expected, machines=None, timeout_s=2):
        """Check that exactly these (unit, version) are alive, and return their processes. A service that systemd calls active may still be on its
        way to the program, hence the short wait."""
        def are_alive():
            found = self.processes(machines)
            self.assertEqual([(process.unit, process.version) for process in found], sorted(expected))
            return [found]

        return wait_for(are_alive, timeout_s, "the expected processes")[0]

    def assert_untouched(self, processes):
        self.assertEqual(set(processes) - set(self.processes()), set(), "these have ended")

    def starts(self, machines=None):
        """Every (unit, version) that has begun to run in this test, in the order of each machine."""
        lines = [line for machine in machines or self.cluster.running() for line in (machine.root / SCRATCH[1:] / "starts").read_text().splitlines()]
        return [(unit, int(version)) for unit, version in map(str.split, lines)]

    def started_with(self, version):
        return [unit for unit, its_version in self.starts() if its_version == version]

    def runs_of(self, name):
        return [version for unit, version in self.starts() if unit == name]

    def stored_version(self, unit):
        return int(self.fleetctl("cat", f"{unit}.service").split(" VERSION=")[1].split()[0])

    def kill(self, process):
        """Kill a service, and wait until the cluster knows, or a revert or restart has been quicker."""
        machine = next(machine for machine in self.machines if machine.name == process.machine)
        machine.exec("kill", "-KILL", process.pid).ok()
        unit = f"{process.unit}.service"

        def is_reported():
            """With Restart=, systemd passes through "failed", and fleetd may report that first."""
            if int(machine.exec("systemctl", "show", "-P", "MainPID", unit).ok()) not in (0, process.pid):
                return True
            reported = [state["systemdActiveState"] for state in self.cluster.states() if (state["name"], state["machineID"]) == (unit, machine.id)]
            return reported != ["active"] and reported == [machine.exec("systemctl", "show", "-P", "ActiveState", unit).ok().strip()]
        wait_for(is_reported, what=f"{process.unit} is reported as down")


def replicas(*versions, name="web"):
    """What assert_alive() expects of the instances 1, 2, ...; None stands for one that is down."""
    return [(f"{name}@{number}", version) for number, version in enumerate(versions, 1) if version is not None]

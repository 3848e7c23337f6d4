# SPDX-License-Identifier: Apache-2.0
"""Real clusters for tests: machines with their own systemd (tests/lab/lab), with fleet installed on each, and a store. The store is
either etcd, or the built-in store that one machine serves to the others.

A test class derives from ClusterTest and sets the number of machines. Its tests share the cluster, and each finds it empty: after a test
its units are destroyed, and machines that it powered off or unplugged are brought back.
Tests wait for conditions with wait_for(), and never sleep.
"""

import base64
import contextlib
import ctypes
import functools
import hashlib
import http.client
import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

TOP = Path(__file__).resolve().parent.parent.parent
LAB = TOP / "tests" / "lab" / "lab"
TTL_S = 3  # agent_ttl of a cluster whose tests lose a machine, and wait for that
DEFAULT_TTL_S = 15  # fleet's own default, which a busy host does not exceed by accident
BUSY = 3  # everything may take this many times longer than on an idle host
DOCTOR_PAUSE_S = 1  # for wait_for(): a run of doctor starts programs on every machine
PREFIX = "/fleet/"
STORE = "etcd"  # the default store of a cluster; or "served"

MACHINE_ENV = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LANG": "C.UTF-8", "TERM": "dumb",
               "ASAN_OPTIONS": "malloc_context_size=8:quarantine_size_mb=8"}
SANITIZER_REPORTS = ("ERROR: AddressSanitizer", "ERROR: LeakSanitizer", "runtime error:")

_PR_SET_CHILD_SUBREAPER = 36
_lab_numbers = itertools.count(1)
_corrections_s = []  # for processor_time_s()


def adopt_orphans():
    """Become the parent of processes that outlive their lab, so that they leave no zombies if PID 1 does not reap."""
    ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def _reap_orphans():
    try:
        while (ended := os.wait4(-1, os.WNOHANG))[0] != 0:
            _corrections_s.append(-ended[2].ru_utime - ended[2].ru_stime)  # their lab's cgroup has counted it
    except ChildProcessError:
        pass


def processor_time_s():
    """Return what this process, its commands and its former labs have taken."""
    return sum(os.times()[:4]) + sum(_corrections_s)


@functools.cache
def _is_sanitized(root):
    """Was the fleetd in this tree built with sanitizers?"""
    return any(b"__asan_init" in path.read_bytes() for path in Path(root).rglob("fleetd") if path.is_file())


def once_waiting(command, then="systemctl restart fleet; wait $!"):
    """Return a script that starts `command` in the background, and runs `then` when it has said that it is waiting, or has ended."""
    return f"""said=$(mktemp); trap 'cat $said >&2; rm $said' EXIT
        {command} 2>$said &
        while ! grep -q ^Waiting $said && kill -0 $! 2>/dev/null; do sleep 0.05; done
        {then}"""


def wait_for(condition, timeout_s=10, what=None, pause_s=None):
    """Call `condition` until its result is true, and return that. After the time-out, raise AssertionError with the last exception.
    `timeout_s` is for an idle host. To leave the processor to what it waits for, it pauses for `pause_s`; by default for twice as long as the
    condition took, and longer as the wait goes on."""
    timeout_s *= BUSY
    started = time.monotonic()
    deadline = started + timeout_s
    error = None
    while True:
        began = time.monotonic()
        try:
            value = condition()
            if value:
                return value
            error = None
        except (AssertionError, OSError, http.client.HTTPException, LookupError, ValueError) as caught:
            error = caught
        now = time.monotonic()
        if now > deadline:
            name = what or getattr(condition, "__name__", "the condition")
            raise AssertionError(f"not within {timeout_s} s: {name}" + (f" ({error})" if error else "")) from error
        time.sleep(pause_s or min(max(0.02, 2 * (now - began), min((now - started) / 4, 0.25)), 0.4))


def let_pass(seconds):
    """Sleep. Only for checking that nothing happens in this time."""
    time.sleep(seconds)


class Result:
    """The result of a command. Unpacks as (rc, out, err)."""

    def __init__(self, command, rc, out, err):
        self.command, self.rc, self.out, self.err = command, rc, out, err

    def __iter__(self):
        return iter((self.rc, self.out, self.err))

    def __str__(self):
        return f"`{' '.join(self.command)}` exited with {self.rc}\nstdout: {self.out}\nstderr: {self.err}"

    def ok(self):
        """Return the standard output of a command that must succeed."""
        if self.rc != 0:
            raise AssertionError(str(self))
        return self.out


def _run(command, stdin=None, timeout_s=60, env=None):
    """Run a command with this environment; None: with ours."""
    command = [str(word) for word in command]
    source = {"stdin": subprocess.DEVNULL} if stdin is None else {"input": stdin}
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=timeout_s, check=False, env=env, **source)
    except subprocess.TimeoutExpired as expired:
        shown = [(part or b"").decode(errors="replace") for part in (expired.stdout, expired.stderr)]
        raise AssertionError(f"`{' '.join(command)}` did not end within {timeout_s} s\nstdout: {shown[0]}\nstderr: {shown[1]}") from None
    return Result(command, done.returncode, done.stdout, done.stderr)


# Commands of the lab that take something away from a station, and those that give it back.
OPPOSITES = {"cut": "heal", "pause": "resume", "etcd-pause": "etcd-resume"}


class Lab:
    """One lab: the network, the machines, etcd."""

    def __init__(self):
        self.name = f"test-{os.getpid()}-{next(_lab_numbers)}"
        self.state = Path("/run/fleet-lab") / self.name
        self._to_give_back = set()

    def call(self, *arguments, stdin=None, timeout_s=60, env=None):
        arguments = tuple(map(str, arguments))
        self._to_give_back.discard(arguments)
        if arguments[0] in OPPOSITES:
            self._to_give_back.add((OPPOSITES[arguments[0]], *arguments[1:]))
        if arguments[0] == "delay" and arguments[2] != "0":
            self._to_give_back.add((*arguments[:2], "0"))
        return _run([LAB, *arguments], stdin=stdin, timeout_s=timeout_s, env={**os.environ, "LAB_NAME": self.name, **(env or {})})

    def give_back(self):
        """Plug in all cables, end all delays, and let everything go on that is paused."""
        for command in sorted(self._to_give_back):
            self.call(*command)

    def pid(self, kind, name):
        """Return the pid of a machine's systemd ("machine", "m1"), or of an etcd member ("etcd", 1); None if it is off."""
        try:
            pid, started = (self.state / kind / str(name) / "pid").read_text().split()
            fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        except (OSError, ValueError):
            return None
        return int(pid) if fields[0] != "Z" and fields[19] == started else None

    def down(self):
        with contextlib.suppress(FileNotFoundError):  # it has never been up
            cgroup = Path((self.state / "cgroup").read_text().strip())
            _corrections_s.append(int(re.search(r"usage_usec (\d+)", (cgroup / "cpu.stat").read_text())[1]) / 1e6)
        result = self.call("down")
        _reap_orphans()
        result.ok()


class _UnixConnection(http.client.HTTPConnection):
    def __init__(self, path, timeout):
        super().__init__("localhost", timeout=timeout)
        self._path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self._path)


class Reply:
    """An answer of the API. Unpacks as (status, body); a JSON body is parsed."""

    def __init__(self, status, headers, data):
        self.status, self.headers, self.data = status, headers, data
        self.body = json.loads(data) if data and headers.get_content_type() == "application/json" else data.decode()

    def __iter__(self):
        return iter((self.status, self.body))

    def __str__(self):
        return f"{self.status} {self.data[:500]!r}"

    def message(self):
        """The text of an error reply."""
        return self.body["error"]["message"] if isinstance(self.body, dict) and "error" in self.body else str(self.body)


class Station:
    """Anything with a cable to the lab's network: a machine, or a member of etcd."""

    def __init__(self, lab, name):
        self.lab, self.name = lab, name

    def __repr__(self):
        return self.name

    def cut(self):
        self.lab.call("cut", self.name).ok()

    def heal(self):
        self.lab.call("heal", self.name).ok()

    def part(self, *others):
        """Drop all packets between this station and the others."""
        self.lab.call("part", self.name, *(other.name for other in others)).ok()

    def join(self, *others):
        self.lab.call("join", self.name, *(other.name for other in others)).ok()

    def delay(self, milliseconds):
        """Delay all packets on its cable by this much in each direction."""
        self.lab.call("delay", self.name, milliseconds).ok()


class Member(Station):
    """A member of etcd."""

    def __init__(self, lab, number):
        super().__init__(lab, f"etcd-{number}")
        self._number = number

    def stop(self):
        self.lab.call("etcd-stop", self._number).ok()

    def start(self):
        """Does nothing if it is running."""
        if not self.lab.pid("etcd", self._number):
            self.lab.call("etcd-start", self._number).ok()

    def kill(self):
        """Power off."""
        self.lab.call("etcd-kill", self._number).ok()

    def pause(self):
        self.lab.call("etcd-pause", self._number).ok()

    def resume(self):
        self.lab.call("etcd-resume", self._number).ok()

    def replace(self):
        """Replace it by a new member with an empty disk."""
        self.lab.call("etcd-replace", self._number).ok()


class Server(Member):
    """A machine outside the cluster that serves its built-in store, in place of a member of etcd."""

    def __init__(self, lab, machine):
        Station.__init__(self, lab, machine.name)
        self.machine = machine

    def stop(self):
        self.machine.end_daemon()

    def start(self):
        if not self.machine.is_on():
            self.machine.power_on()
        self.machine.begin_daemon()

    def kill(self):
        self.machine.power_off()

    def pause(self):
        self.machine.pause()

    def resume(self):
        self.machine.resume()

    def replace(self):
        raise NotImplementedError("a store that one machine has cannot be replaced")


class Machine(Station):
    """One machine of a lab."""

    def __init__(self, lab, name):
        super().__init__(lab, name)
        self.address = (lab.state / "machine" / name / "address").read_text().strip()

    def __repr__(self):
        return f"{self.name} ({self.address})"

    @property
    def id(self):
        return (self.root / "etc/machine-id").read_text().strip()

    @property
    def root(self):
        """The path of the running machine's file system on this host."""
        pid = (self.lab.state / "machine" / self.name / "pid").read_text().split()[0]
        return Path(f"/proc/{pid}/root")

    def exec(self, *command, stdin=None, timeout_s=60):
        """Run a command on the machine, like `lab exec`, but without that shell: it takes longer than most commands."""
        if not (pid := self.lab.pid("machine", self.name)):
            return Result([str(word) for word in command], 1, "", f"machine {self.name} does not run")
        return _run(["nsenter", "-t", pid, "-a", "-r", "-w", "--", *command], stdin=stdin, timeout_s=timeout_s, env=MACHINE_ENV)

    def fleetctl(self, *arguments, timeout_s=60):
        """Run fleetctl like an admin on this machine, in the folder with the unit files of put_unit()."""
        return self.exec("sh", "-c", '[ -d /root/units ] || mkdir -p /root/units; cd /root/units && exec fleetctl "$@"', "fleetctl", *arguments, timeout_s=timeout_s)

    def put_unit(self, name, text):
        folder = self.root / "root/units"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)

    def api(self, method, path, body=None, headers=None, timeout_s=10):
        """Send one request to this machine's API. `body` is sent as JSON unless it is bytes."""
        data = body if isinstance(body, bytes) or body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json", **(headers or {})} if data is not None else headers or {}
        connection = _UnixConnection(str(self.root / "run/fleet.sock"), timeout_s)
        try:
            connection.request(method, path, body=data, headers={k: v for k, v in headers.items() if v is not None})
            response = connection.getresponse()
            return Reply(response.status, response.headers, response.read())
        finally:
            connection.close()

    def hammer(self, n_requests, n_connections):
        """Read everything that this machine's API offers, again and again, over persistent connections."""
        paths = [f"/fleet/v1/{path}" for path in ("units", "state", "machines", "units/none.service", "discovery")] + ["/metrics"]

        def converse(first):
            connection = _UnixConnection(str(self.root / "run/fleet.sock"), 60)
            for n in range(n_requests // n_connections):
                connection.request("GET", paths[(first + n) % len(paths)])
                response = connection.getresponse()
                response.read()
                assert response.status in (200, 404), response.status
            connection.close()

        with ThreadPoolExecutor(n_connections) as pool:
            for done in [pool.submit(converse, n) for n in range(n_connections)]:
                done.result()

    def show(self, unit, *properties):
        """Ask systemd for properties of a unit: returns the value of one, or a list for several."""
        out = self.exec("systemctl", "show", *(f"-p{name}" for name in properties), unit).ok()
        found = dict(line.split("=", 1) for line in out.splitlines() if "=" in line)
        values = [found.get(name, "") for name in properties]
        return values[0] if len(values) == 1 else values

    def main_pid(self, unit):
        return int(self.show(unit, "MainPID"))

    def is_active(self, unit):
        return self.show(unit, "ActiveState") == "active"

    def active_services(self, names):
        """Ask systemd which of these services are active. Return the main process of each."""
        blocks = self.exec("systemctl", "show", "-pId,ActiveState,MainPID", *names).ok().strip().split("\n\n")
        rows = [dict(line.split("=", 1) for line in block.splitlines()) for block in blocks]
        return {row["Id"]: int(row["MainPID"]) for row in rows if row["ActiveState"] == "active"}

    def unit_files(self):
        """List the unit files that fleet has installed on this machine."""
        folder = self.root / "run/fleet/units"
        return sorted(path.name for path in folder.iterdir() if path.name != ".reload") if folder.is_dir() else []

    def journal(self, unit="fleet.service"):
        return self.exec("journalctl", "--no-pager", "-o", "short-precise", "-u", unit).out

    def sanitizer_reports(self):
        """Return the first line of each report in fleetd's journal. journalctl takes far longer than a search of the journal's files, in
        which short lines are not compressed. So it runs only if that search finds something, or cannot tell."""
        try:
            files = [path.read_bytes() for path in (self.root / "run/log/journal").glob("*/*")]
        except OSError:
            files = []
        if files and not any(text.encode() in data for data in files for text in SANITIZER_REPORTS):
            return []
        return [line for line in self.journal().splitlines() if any(text in line for text in SANITIZER_REPORTS)]

    def configure(self, *options, ttl_s=TTL_S, timeout_s=60):
        """Write its fleet.conf (KEY=VALUE ..., in addition to the settings of every test cluster), and (re)start fleet there."""
        self.lab.call("configure", self.name, f"agent_ttl={ttl_s}s", "verbosity=1", *options, timeout_s=timeout_s).ok()

    def daemon_pid(self):
        return self.main_pid("fleet.service")

    def daemon_file(self, name):
        """Read a file of the daemon's folder in /proc."""
        return (self.root / f"proc/{self.daemon_pid()}" / name).read_text()

    def daemon_is_sanitized(self):
        """AddressSanitizer reserves terabytes for its shadow memory, so a sanitized daemon's memory cannot be judged."""
        return int(re.search(r"VmSize:\s+(\d+)", self.daemon_file("status"))[1]) > 1 << 30

    def daemon_memory_kb(self):
        """Return the daemon's private memory: heap, stack, and modified data of its files. Its code is not included: more of it is mapped as
        more of it runs, and the kernel can reclaim it at any time."""
        return int(re.search(r"Anonymous: +(\d+)", self.daemon_file("smaps_rollup"))[1])

    def daemon_descriptors(self):
        """Return the daemon's file descriptors: number -> target."""
        folder = self.root / f"proc/{self.daemon_pid()}/fd"
        return {int(link.name): os.readlink(link) for link in folder.iterdir()}

    def end_daemon(self):
        """Stop fleetd as a restart does, without touching a unit, and do not start it again. `systemctl stop` would leave the cluster."""
        drop_in = "mkdir -p /run/systemd/system/fleet.service.d && printf '[Service]\nRestart=no\n' >/run/systemd/system/fleet.service.d/ended.conf"
        self.exec("sh", "-c", f"{drop_in} && systemctl daemon-reload && systemctl stop fleet.socket && systemctl kill --kill-whom=main fleet.service").ok()
        wait_for(lambda: self.show("fleet.service", "ActiveState") == "inactive", what="fleetd has ended")

    def begin_daemon(self):
        """Start it again after end_daemon(). Does nothing if it is running."""
        ended = self.root / "run/systemd/system/fleet.service.d/ended.conf"
        if ended.exists():
            ended.unlink()
            self.exec("systemctl", "daemon-reload").ok()
        self.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()

    def is_on(self):
        return self.lab.pid("machine", self.name) is not None

    def share_boot_id(self):
        """From its next start, fleetd sees this machine's boot ID, as on hardware. Otherwise its sandbox may show it the host's, as in a container."""
        folder = self.root / "etc/systemd/system/fleet.service.d"
        folder.mkdir(exist_ok=True)
        (folder / "boot-id.conf").write_text("[Service]\nBindReadOnlyPaths=/run/boot-id:/proc/sys/kernel/random/boot_id\n")

    def count_boots(self):
        return len((self.root / ".boots").read_text().split())

    def power_off(self):
        self.lab.call("kill", self.name).ok()

    def power_on(self):
        self.lab.call("boot", self.name).ok()

    def pause(self):
        """Freeze all of its processes."""
        self.lab.call("pause", self.name).ok()

    def resume(self):
        self.lab.call("resume", self.name).ok()


class Cluster:
    """Machines with fleet, and a store: etcd, or the built-in store of one of them.

    `store_apart`: a served store is served by a separate machine outside the cluster, in place of etcd. This is for tests that take away
    any machine, or the store.
    """

    def __init__(self, root, n_machines, n_etcd=1, options=None, configured=True, ttl_s=TTL_S, etcd_guard=(), etcd_env=None, store=None, store_apart=False):
        self.is_served = n_etcd > 0 and (store or STORE) == "served"
        self.install_root = root
        self.ttl_s = ttl_s
        self.seen_reports = set()
        self.options = options or {}  # machine name -> extra fleet.conf lines
        self.lab = Lab()
        self.members = []
        try:
            self.lab.call("up", n_machines).ok()
            if n_etcd and not self.is_served:
                self.lab.call("etcd", n_etcd, *etcd_guard, env=etcd_env).ok()
                self.members = [Member(self.lab, number + 1) for number in range(n_etcd)]
            elif self.is_served:
                self._serve(store_apart)
            if root:
                self.lab.call("install", root).ok()
            self.machines = [Machine(self.lab, f"m{index + 1}") for index in range(n_machines)]
            if configured:
                for member in self.members if self.is_served else ():
                    member.machine.configure("etcd_key_prefix=/apart/")
                for machine in self.machines:
                    self.configure(machine)
                self.wait_for_machines(self.machines)
        except BaseException:
            self.save_journals(tempfile.mkdtemp(prefix="fleet-boot-"))
            self.lab.down()
            raise

    def _serve(self, is_apart):
        if not is_apart:
            self.lab.call("serve", "m1").ok()
            return
        self.lab.call("add", "store", "10.77.0.1").ok()
        self.lab.call("serve", "store").ok()
        self.members = [Server(self.lab, Machine(self.lab, "store"))]

    def configure(self, machine):
        machine.configure(*self.options.get(machine.name, []), ttl_s=self.ttl_s)

    def add_machine(self, name, address):
        """Add a machine to the cluster."""
        self.lab.call("add", name, address).ok()
        self.lab.call("install", self.install_root, name).ok()
        machine = Machine(self.lab, name)
        self.machines.append(machine)
        self.configure(machine)
        return machine

    def running(self):
        return [machine for machine in self.machines if machine.is_on()]

    def api(self, method, path, body=None, machine=None, **how):
        return (machine or self.running()[0]).api(method, path, body, **how)

    def fleetctl(self, *arguments, machine=None, timeout_s=60):
        return (machine or self.running()[0]).fleetctl(*arguments, timeout_s=timeout_s)

    def wait_for_etcd(self):
        wait_for(lambda: self.lab.call("etcdctl", "endpoint", "health").rc == 0, 20, "every member of etcd is healthy")

    def etcdctl(self, *arguments, stdin=None):
        return self.lab.call("etcdctl", *arguments, stdin=stdin).ok()

    def put_unit(self, name, text):
        """Write a unit file where fleetctl() finds it on any machine."""
        for machine in self.running():
            machine.put_unit(name, text)

    def start(self, units, machine=None):
        """Create and launch units (name -> text) with one `fleetctl start`."""
        for name, text in units.items():
            self.put_unit(name, text)
        return self.fleetctl("start", *units, machine=machine)

    def revision(self):
        """The store's revision."""
        return json.loads(self.etcdctl("get", PREFIX, "--limit=1", "--prefix", "-w", "json"))["header"]["revision"]

    def wait_still(self):
        """Wait until nobody has written anything for a ttl. Return the store's revision."""
        revision, since = None, 0

        def is_still():
            nonlocal revision, since
            if (now := self.revision()) != revision:
                revision, since = now, time.monotonic()
            return time.monotonic() - since > TTL_S

        wait_for(is_still, 15, "the store's revision stands still")
        return revision

    def record(self, key):
        """Return a record of the store, or None."""
        text = self.etcdctl("get", PREFIX + key, "--print-value-only").strip()
        return json.loads(text) if text else None

    def records(self, revision="mod_revision"):
        """Return all records of the store but the history, which lags behind: key -> revision of the last change, or another one."""
        found = json.loads(self.etcdctl("get", PREFIX, "--prefix", "-w", "json")).get("kvs", [])
        records = {base64.b64decode(row["key"]).decode().removeprefix(PREFIX): row[revision] for row in found}
        return {key: value for key, value in records.items() if not key.startswith("history/")}

    def leader(self):
        """The machine whose engine leads."""
        record = self.record("engine/leader")
        return next((machine for machine in self.running() if record and machine.id == record["machine"]), None)

    def machine_by_id(self, machine_id):
        found = [machine for machine in self.running() if machine.id == machine_id]
        if not found:
            raise LookupError(f"no machine that runs has the ID {machine_id}")
        return found[0]

    def _list(self, path, member, machine=None):
        """Read all pages of a list, and return the entries in this member."""
        found, token = [], ""
        while True:
            reply = self.api("GET", f"/fleet/v1/{path}" + (f"?nextPageToken={token}" if token else ""), machine=machine)
            if reply.status != 200:
                raise AssertionError(f"GET {path}: {reply}")
            found += reply.body.get(member, [])
            token = reply.body.get("nextPageToken")
            if not token:
                return found

    def units(self, machine=None):
        return {unit["name"]: unit for unit in self._list("units", "units", machine)}

    def states(self, machine=None):
        """Return the states that the machines report, in the API's form."""
        return self._list("state", "states", machine)

    def machine_ids(self, machine=None):
        return {entry["id"] for entry in self._list("machines", "machines", machine)}

    def active_on(self, unit, machine=None):
        """Return the IDs of the machines that report the unit as active."""
        return {state["machineID"] for state in self.states(machine) if state["name"] == unit and state["systemdActiveState"] == "active"}

    def placed_on(self, unit):
        """Return the machine that runs the unit; there must be exactly one."""
        ids = self.active_on(unit)
        assert len(ids) == 1, f"{unit} is active on {len(ids)} machines"
        return self.machine_by_id(ids.pop())

    def wait_active(self, *units, timeout_s=10):
        def all_are_active():
            active = {state["name"] for state in self.states() if state["systemdActiveState"] == "active"}
            missing = set(units) - active
            assert not missing, f"not active: {' '.join(sorted(missing))}"
            return True

        wait_for(all_are_active, timeout_s, f"active: {' '.join(units)}")

    def wait_for_machines(self, machines, timeout_s=20):
        """Wait until each of these machines sees exactly these in the cluster."""
        expected = {machine.id for machine in machines}
        for machine in machines:
            wait_for(lambda machine=machine: self.machine_ids(machine) == expected, timeout_s, f"{len(expected)} machines, as {machine} sees it")

    def clear(self):
        """Bring back every machine and member, and destroy all units."""
        self.lab.give_back()
        for member in self.members:
            member.start()
        for machine in self.machines:
            if not machine.is_on():
                machine.power_on()
            machine.exec("systemctl", "start", "fleet.socket", "fleet.service", timeout_s=30)
        self.wait_for_machines(self.machines)
        wait_for(self._no_unit_is_left, 30, "no unit is left in the cluster")
        wait_for(lambda: not any(machine.unit_files() for machine in self.machines), 20, "no unit file is left on a machine")
        wait_for(self._nothing_is_left, 20, "no record of a unit is left in the store", pause_s=1)  # as often as the engine looks

    def _no_unit_is_left(self):
        # A store that has just come back may still be electing a leader, and refuse requests, so these are repeated.
        refused = [reply.status for name in self.units() if (reply := self.api("DELETE", f"/fleet/v1/units/{name}")).status not in (204, 404)]
        left = [state["name"] for state in self.states()]
        assert not refused and not left, f"{len(refused)} not destroyed {sorted(set(refused))}, still reported: {' '.join(left)}"
        return True

    def _nothing_is_left(self):
        for key in self.records():
            if key.startswith("data/"):  # it would bind a later unit of that name
                self.api("DELETE", f"/fleet/v1/{key}")
        # The engine removes contents later; the times at which names were last destroyed stay, and so do tokens.
        left = [key for key in self.records() if not key.startswith(("cluster", "machine/", "metadata/", "data/", "transfer/", "engine/", "file/", "kept/", "removed/", "release/", "releases/", "set/", "update/", "checkup/", "monitor", "network", "peer/", "tunnel/", "report/", "progress/cluster/", "token/"))]
        assert not left, " ".join(left)
        return True

    def new_sanitizer_reports(self):
        """Return reports of ASan, LSan or UBSan that have appeared in the journals since the last call."""
        if not _is_sanitized(self.install_root):
            return []
        found = {f"{m.name}: {line}" for m in self.running() for line in m.sanitizer_reports()}
        new = sorted(found - self.seen_reports)
        self.seen_reports |= found
        return new

    def save_journals(self, folder):
        """Save the logs of fleet on each machine, and of etcd, as files."""
        folder = Path(folder)
        folder.mkdir(parents=True, exist_ok=True)
        for path in (self.lab.state / "machine").glob("*"):
            done = self.lab.call("exec", path.name, "journalctl", "--no-pager", "-o", "short-precise")
            (folder / f"{path.name}.journal").write_text(done.out if done.rc == 0 else f"the machine is off\n{done.err}")
        for path in (self.lab.state / "etcd").glob("*/log"):
            shutil.copy(path, folder / f"etcd-{path.parent.name}.log")

    def down(self):
        self.lab.down()


def keep_journals_if_failed(test, cluster):
    """For addCleanup(): save the journals in a folder, test.kept, if the test or a subtest failed."""
    result = test._outcome.result
    if any(getattr(part, "test_case", part) is test for part, _ in result.failures + result.errors):
        test.kept = tempfile.mkdtemp(prefix=f"fleet-{test._testMethodName[:60]}-")
        cluster.save_journals(test.kept)


class ClusterTest(unittest.TestCase):
    """Tests that share one cluster, which the class attributes describe."""

    n_machines = 3
    n_etcd = 1
    options = {}  # machine name -> list of fleet.conf lines
    etcd_guard = ()  # ("tls",): etcd requires client certificates; ("tls", "users"): and a user, whose tokens expire quickly
    etcd_env = None  # {"LAB_ETCD_QUOTA": bytes}: etcd's quota
    store_apart = False  # see Cluster
    ttl_s = DEFAULT_TTL_S
    install_root = None  # set by `run`

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.install_root, cls.n_machines, cls.n_etcd, cls.options, etcd_guard=cls.etcd_guard, etcd_env=cls.etcd_env, store_apart=cls.store_apart, ttl_s=cls.ttl_s)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.down()

    def setUp(self):
        # Cleanups run in reverse order, so this runs after tearDown, but before the journals contain another test.
        self.addCleanup(self.cluster.clear)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def tearDown(self):
        new = self.cluster.new_sanitizer_reports()
        self.assertFalse(new, "a sanitizer complained:\n" + "\n".join(new))

    @property
    def machines(self):
        return self.cluster.machines

    def assert_refused(self, reply, status, pattern):
        """Check that an API reply has this status, and a message that says what is wrong."""
        self.assertEqual(reply.status, status, str(reply))
        self.assertRegex(reply.message(), pattern)

    def assert_each_active_once(self, services):
        """Check that exactly one machine's systemd runs each of these, without asking fleet. Return service -> (machine, main process)."""
        found = {machine: machine.active_services(services) for machine in self.cluster.running()}
        homes = {name: [(machine, pids[name]) for machine, pids in found.items() if name in pids] for name in services}
        self.assertEqual({name: copies for name, copies in homes.items() if len(copies) != 1}, {})
        return {name: copies[0] for name, copies in homes.items()}

    def assert_active_once(self, unit, machine=None):
        """Check that exactly one machine's systemd runs the unit, without asking fleet."""
        running = [m for m in self.cluster.running() if m.is_active(unit)]
        self.assertEqual(len(running), 1, f"{unit} is active on {running}")
        if machine is not None:
            self.assertEqual(running[0].name, machine.name)
        return running[0]


def needs_etcd(reason):
    """Mark a test, or a class, that needs features of etcd: it is skipped with a served store."""

    def mark(target):
        target.needs_etcd = reason
        return target

    return mark


def service(command="/bin/sleep infinity", description=None, service_lines=(), fleet_lines=(), install=False):
    """Return the text of a service's unit file."""
    lines = []
    if description:
        lines += ["[Unit]", f"Description={description}", ""]
    lines += ["[Service]", f"ExecStart={command}", *service_lines]
    if install:
        lines += ["", "[Install]", "WantedBy=multi-user.target"]
    if fleet_lines:
        lines += ["", "[X-Fleet]", *fleet_lines]
    return "\n".join(lines) + "\n"


def options_of(text):
    """Return the options of a simple unit file (no comments, no continued lines) in the API's form."""
    options, section = [], None
    for line in text.splitlines():
        if match := re.fullmatch(r"\[(.+)\]", line):
            section = match[1]
        elif line:
            name, value = line.split("=", 1)
            options.append({"name": name, "section": section, "value": value})
    return options


def sha1(text):
    return hashlib.sha1(text.encode()).hexdigest()

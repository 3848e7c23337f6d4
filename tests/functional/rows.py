# SPDX-License-Identifier: Apache-2.0
"""Stories about a database, with its rows as the oracle.

A client writes numbered rows to a real Redis, on whichever machine answers, while a seed draws what people do to it. At all times:

  - a Redis that answers has every row that was acknowledged;
  - no two processes have one folder, which each finds out with flock(1);

and after each step, what fleet advises brings the database back. The stories of many seeds share one cluster. m1 has the store. The data
is on m2, which is the busier machine, so that a unit which is placed afresh goes to the wrong one.
"""

import ctypes
import random
import re
import shutil
import socket
import subprocess
import threading

from harness import wait_for
from joined import JoinedCluster

IMAGE = "localhost/redis:1"
WAIT_S = 30
POLL_S = 0.2
_CLONE_NEWNET = 0x40000000

SERVE = """# serve FOLDER PORT yes: any other last word makes Redis refuse to start
exec 9<"$1"
flock -n 9 || : >"$1/opened-twice"
exec redis-server --dir "$1" --port "$2" --appendonly "$3" --appendfsync always --save '' --hz 1 --protected-mode no --supervised auto
"""

SERVICE = """[Service]
Type=notify
DynamicUser=yes
StateDirectory={data}
Environment=VERSION={version}
ExecStart=/bin/sh /lab/serve %S/{data} {port} {works}
Restart=on-abort
[X-Fleet]
"""

BOUND_SERVICE = """[Service]
Type=notify
BindPaths=/var/lib/private/{data}:/mnt
Environment=VERSION={version}
ExecStart=/bin/sh /lab/serve /mnt {port} {works}
Restart=on-abort
[X-Fleet]
"""

KINDS = SERVICE + "Data=local\n", SERVICE, BOUND_SERVICE  # only the first declares anything

CONTAINER = f"""[Container]
Image={IMAGE}
Network=host
Notify=true
Volume={{data}}:/data
Volume=/lab:/lab:ro
Environment=VERSION={{version}}
Exec=/bin/sh /lab/serve /data {{port}} {{works}}
[Service]
RestartForceExitStatus=137
[X-Fleet]
"""


def import_redis(machine, image=IMAGE, *flags):
    """Make an image of this host's Redis on the machine. `flags` are for `podman import`."""
    programs = ["/usr/bin/redis-server", "/usr/bin/flock", "/bin/sh"]
    archive = machine.lab.state / "shared/redis.tar"
    if not archive.exists():
        libraries = re.findall(r"(/\S+) \(", subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout)
        subprocess.run(["tar", "-chf", archive, *programs, *set(libraries), "/etc/ld.so.cache"], capture_output=True, check=True)
    machine.exec("podman", "import", "-q", *flags, "/lab/redis.tar", image, timeout_s=180).ok()


def make_cluster(root, has_containers):
    """Return a cluster for stories. For containers, LAB_RELEASE must be podman."""
    cluster = JoinedCluster(root, 2, ttl_s=10)
    try:
        (cluster.lab.state / "shared/serve").write_text(SERVE)
        cluster.machines[1].share_boot_id()
        for machine in cluster.machines if has_containers else ():
            import_redis(machine)
    except BaseException:
        cluster.down()
        raise
    return cluster


class Client(threading.Thread):
    """Visits each port of each machine again and again: compares the rows there with those acknowledged, and adds one."""

    def __init__(self, machines, ports):
        super().__init__(daemon=True)
        self.machines = machines
        self.acknowledged = {port: set() for port in ports}
        self.fault = None
        self.is_writing = True
        self.ends = threading.Event()
        self._next_row = 0

    def run(self):
        keeper = (self.machines[0].lab.state / "keeper").read_text().split()[0]  # its network outlasts the power cut of any machine
        with open(f"/proc/{keeper}/ns/net") as network:  # only this thread enters it
            if ctypes.CDLL(None).setns(network.fileno(), _CLONE_NEWNET) != 0:
                self.fault = "the client cannot enter the lab's network"
        while not self.fault and not self.ends.wait(POLL_S):
            for machine in self.machines:
                for port in self.acknowledged:
                    try:
                        self._visit(machine, port)
                    except OSError:
                        pass  # not to answer is allowed

    def _visit(self, machine, port):
        with socket.create_connection((machine.address, port), timeout=2) as connection, connection.makefile("rb") as replies:
            def ask(*words):
                connection.sendall(" ".join(map(str, words)).encode() + b"\r\n")
                return replies.readline()

            rows = sorted(self.acknowledged[port])
            if rows:
                if not ask("SMISMEMBER", "rows", *rows).startswith(b"*"):
                    return  # it is still loading
                if lost := [row for row in rows if replies.readline() == b":0\r\n"]:
                    self.fault = f"Redis on {machine.name}:{port} lacks {len(lost)} of {len(rows)} acknowledged rows"
                    return
            self._next_row += 1
            if self.is_writing and ask("SADD", "rows", self._next_row) == b":1\r\n":
                self.acknowledged[port].add(self._next_row)


class Story:
    """What one seed draws. Each of STEPS is a method, which begins and ends with the folder applied and all databases up."""

    STEPS = ("rename", "rename_without_prune", "failing_rename", "prune_and_add", "scale", "failing_update", "failing_move", "rollback_unit",
             "rollback_set", "drain", "reboot", "power_cut", "missing_disk", "killed_client", "restore")

    def __init__(self, cluster, seed, has_containers, n_steps=3):
        self.cluster, self.has_containers = cluster, has_containers
        self.first, self.home = cluster.machines
        self.rng = random.Random(seed)
        self.steps = self.rng.sample(self.STEPS, n_steps)
        self.is_template = "scale" in self.steps
        self.text = CONTAINER if has_containers else KINDS[seed % len(KINDS)]
        self.set = f"s{seed}"
        self.n_renames = self.version = 0
        self.backup = None
        self.log = []
        self.client = Client(cluster.machines, [7001, 7002] if self.is_template else [7001])

    def __str__(self):
        return f"seed {self.set[1:]} ({', '.join(self.steps)})"

    def run(self):
        """Raise AssertionError, with all commands and their output, if a promise is broken. The cluster is then of no further use."""
        self.client.start()
        try:
            for step in ["begin", *self.steps]:
                self.log.append(f"== {step}")
                getattr(self, step)()
                self.await_rows()
            self.end()
        except AssertionError as error:
            self.fleetctl("why", self.unit())
            raise AssertionError("\n".join([f"{self}: {self.client.fault or error}", *self.log])) from None
        finally:
            self.client.ends.set()
            self.client.join()

    # The folder and the commands

    def unit(self, instance="1"):
        return f"{self.set}-db{self.n_renames}{'@' + instance if self.is_template else ''}.{'container' if self.has_containers else 'service'}"

    def data_folder(self, number=1):
        name = f"{self.set}-{number}"
        return f"var/lib/containers/storage/volumes/{name}/_data" if self.has_containers else f"var/lib/private/{name}"

    def write(self, has_database=True, works=True, fleet_line=""):
        folder = self.first.root / "root/units" / self.set
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "fleet.set").write_text(f"{self.set}\n")
        (folder / f"{self.set}-busy.service").write_text(f"[Service]\nExecStart=sleep infinity\n[X-Fleet]\nMachineID={self.home.id}\n")
        number = "%i" if self.is_template else "1"
        text = self.text.format(
            data=f"{self.set}-{number}", port=f"700{number}", version=self.version, works="yes" if works else "maybe")
        if has_database:
            (folder / self.unit("")).write_text(text + ("Instances=2\n" if self.is_template else "") + fleet_line)

    def note(self, words, result):
        self.log.append(f"$ {' '.join(words)}: exit {result.rc}\n{result.out}{result.err}".rstrip())
        return result

    def fleetctl(self, *arguments):
        return self.note(arguments, self.first.fleetctl("--request-timeout=30", *arguments, timeout_s=300))

    def apply(self, *flags):
        return self.fleetctl("apply", "--prune=all", "--healthy-for=0", "--block-attempts=30", *flags, self.set)

    # The oracle

    def wait(self, condition, what, pause_s=POLL_S):
        wait_for(lambda: self.client.fault or condition(), WAIT_S, what, pause_s)
        assert not self.client.fault, self.client.fault

    def await_rows(self):
        """Each database takes two more rows: the first may have been under way."""
        wanted = {port: len(rows) + 2 for port, rows in self.client.acknowledged.items()}
        self.wait(lambda: all(len(self.client.acknowledged[port]) >= n for port, n in wanted.items()), "each database takes rows")
        for number in 1, 2:
            assert not (self.home.root / self.data_folder(number) / "opened-twice").exists(), "two processes have had one folder"

    def await_gone(self, prefix):
        self.wait(lambda: not any(name.startswith(prefix) for m in self.cluster.machines for name in m.unit_files()), f"{prefix} is unloaded")

    def await_reported(self):
        """After a boot, the store may still have the states from before it."""
        self.await_rows()
        self.wait(lambda: self.cluster.active_on(self.unit(), self.home), "the unit is reported as active", 1)

    # The steps

    def begin(self):
        if self.text == BOUND_SERVICE:
            for machine in self.cluster.machines:  # so that it could start on the wrong one
                machine.exec("mkdir", "-p", "-m700", "/var/lib/private", f"/{self.data_folder(1)}", f"/{self.data_folder(2)}").ok()
        self.write()
        self.fleetctl("drain", "m1").ok()
        self.apply().ok()
        self.fleetctl("undrain", "m1").ok()
        if "restore" in self.steps:
            self.backup = re.search(r"Wrote (/\S+):", self.first.exec("fleetd", "backup", timeout_s=180).ok())[1]

    def end(self):
        self.fleetctl("destroy", *self.cluster.units()).ok()
        self.await_gone(self.set)

    def update(self):
        self.version += 1
        self.write()
        self.apply().ok()

    def rename(self):
        self.n_renames += 1
        self.update()

    def rename_without_prune(self):
        self.n_renames += 1
        self.write()
        result = self.fleetctl("apply", "--healthy-for=0", "--block-attempts=1", self.set)
        self.await_rows()
        assert "--prune" in result.out + result.err, "apply does not advise --prune"
        self.apply().ok()

    def fail_to_apply(self, *flags, n_renames=0, fleet_line=""):
        self.n_renames += n_renames
        self.write(works=False, fleet_line=fleet_line)
        assert self.apply(*flags).rc == 1, "a version that cannot start was applied"
        self.await_rows()
        self.n_renames -= n_renames
        self.write()
        self.apply().ok()

    def failing_rename(self):
        self.fail_to_apply(n_renames=1)

    def failing_update(self):
        self.fail_to_apply()

    def failing_move(self):
        line = f"MachineID={self.first.id}\n"
        self.write(fleet_line=line)
        assert "--leave-data" in self.apply().err, "apply does not refuse a move without the data"
        self.fail_to_apply(f"--leave-data={self.unit('')}", fleet_line=line)

    def prune_and_add(self):
        self.write(has_database=False)
        self.apply().ok()
        self.await_gone(f"{self.set}-db")
        self.n_renames += self.rng.randrange(2)
        self.update()

    def scale(self):
        self.fleetctl("scale", "--healthy-for=0", f"{self.unit('')}=1").ok()
        self.await_gone(self.unit("2").split(".")[0])
        self.fleetctl("scale", "--healthy-for=0", f"{self.unit('')}=2").ok()
        self.await_rows()
        # The second instance now belongs to no set, until the folder is applied.
        self.n_renames += self.rng.randrange(2)
        self.write()
        for name in re.findall(r"has the data of (\S+), .*: destroy it", self.fleetctl("plan", "--prune=all", self.set).out):
            self.fleetctl("destroy", name).ok()
        self.apply().ok()

    def rollback_unit(self):
        self.update()
        self.fleetctl("rollback", "--healthy-for=0", self.unit("*")).ok()
        self.version -= 1
        self.write()
        self.apply().ok()

    def rollback_set(self):
        before = self.n_renames, self.version
        self.rng.choice([self.update, self.rename])()
        self.fleetctl("rollback", "--healthy-for=0", "--exact", f"--set={self.set}").ok()
        self.await_rows()
        self.n_renames, self.version = before
        self.write()
        self.apply().ok()

    def drain(self):
        self.fleetctl("drain", "--wait", "--timeout=30", "m2")
        self.await_rows()
        self.fleetctl("undrain", "m2").ok()

    def reboot(self):
        self.fleetctl("reboot", "--healthy-for=0", "--timeout=120", "m2").ok()

    def power_cut(self):
        self.home.power_off()
        self.home.power_on()
        self.await_reported()

    def missing_disk(self):
        """An empty folder takes the place of the data, as the mount point of a disk does."""
        folder = "/" + self.data_folder()
        self.home.exec("sh", "-ec", 'mv "$0" "$0.disk"; mkdir "$0"', folder).ok()
        if self.rng.randrange(2):
            self.home.power_off()
            self.home.power_on()
        else:
            processes = (self.home.root / "proc").glob("[0-9]*")
            self.home.exec("sh", "-c", 'kill -KILL "$@"', "sh", *(path.name for path in processes if _is_first_redis(path))).ok()
        self.wait(lambda: "data forget" in self.first.fleetctl("why", self.unit()).out, "why says that the data is missing", 1)
        self.home.exec("mv", "-T", f"{folder}.disk", folder).ok()
        self.await_reported()

    def killed_client(self):
        self.n_renames += self.rng.randrange(2)
        self.version += 1
        self.write()
        command = ["timeout", "--signal=KILL", f"{self.rng.uniform(0.05, 1):.2f}", "fleetctl", "apply", "--prune=all", f"/root/units/{self.set}"]
        self.note(command, self.first.exec(*command))
        self.apply().ok()

    def restore(self):
        """The backup is from before the first step."""
        said = self.note(["restore"], self.first.exec("fleetd", "restore", "--force", self.backup, timeout_s=300)).ok()
        if advice := re.search(r"fleetd follow \S+", said):
            self.note(["follow"], self.home.exec(*advice[0].split(), timeout_s=300)).ok()
        self.await_rows()
        self.wait(lambda: any(state["machineID"] == self.home.id for state in self.cluster.states()), "m2 reports its units", 1)
        self.apply().ok()


def _is_first_redis(process):
    try:
        return (process / "cmdline").read_bytes().startswith(b"redis-server *:7001")
    except OSError:
        return False

# SPDX-License-Identifier: Apache-2.0
"""Shared by the programs about the replicated store: a cluster of three members and a fourth machine, and clients that keep writing to it."""

import contextlib
import itertools
import re
import threading

from soaking import Failure, keep, say
from harness import Cluster, adopt_orphans, let_pass, options_of, service, wait_for  # found by the path that soaking sets
from joined import join_arguments, store_arguments, write_config

SLOW_S = 300  # for a command that waits for other machines
MEMBERS = "/fleet/v1/members"


class ReplicatedCluster(Cluster):
    """m1, m2 and m3 are the members. The admin works on m4, `desk`, which is none. agent_ttl has its default."""

    def __init__(self, root):
        super().__init__(root, 4, n_etcd=0, configured=False)
        self.notes = []
        self.desk = self.machines[3]

    def set_up(self):
        first, *others = self.machines[:3]
        for machine in self.machines:
            self.prepare(machine)
        printed = first.exec("fleetd", "init", "--replicated", timeout_s=SLOW_S).ok()
        for machine in others:
            machine.exec("fleetd", "join", "--store", *store_arguments(printed), timeout_s=SLOW_S).ok()
        self.desk.exec("fleetd", "join", *join_arguments(first.fleetctl("create-token").ok()), timeout_s=SLOW_S).ok()
        self.wait_for_machines(self.machines)
        self.wait_for_members(self.machines[:3])

    @staticmethod
    def prepare(machine):
        write_config(machine, "verbosity=1")
        machine.share_boot_id()

    def configure(self, machine):
        """Make a new machine a member."""
        self.prepare(machine)
        machine.exec("fleetd", "join", "--store", *store_arguments(self.admin("create-token", "--store").ok()), timeout_s=SLOW_S).ok()

    def admin(self, *arguments):
        return self.desk.fleetctl(*arguments, timeout_s=SLOW_S)

    def store_members(self):
        reply = self.desk.api("GET", MEMBERS)
        assert reply.status == 200, reply
        return reply.body["members"]

    def wait_for_members(self, machines):
        """Wait until exactly these are the members, and nothing is wrong with them."""
        expected = sorted((machine.id, "healthy", None) for machine in machines)
        wait_for(lambda: sorted((m.get("machine", ""), m["health"], m.get("away")) for m in self.store_members()) == expected, 90, f"members: {machines}")

    def store_leader(self):
        return self.machine_by_id(wait_for(lambda: next((m["machine"] for m in self.store_members() if m.get("leader")), None), 30, "etcd has a leader"))

    def start_pinned(self, machine):
        """Start an ordinary and an Exclusive unit there, and return their names."""
        here = f"MachineID={machine.id}"
        units = {f"{kind}-{machine.name}.service": service(fleet_lines=[here, f"Exclusive={kind == 'sole'}"]) for kind in ("plain", "sole")}
        self.start(units, self.desk).ok()
        return list(units)

    def expect_sound(self):
        """doctor finds nothing wrong with the members."""
        wait_for(lambda: re.search(r"^members +ok +3 of 3 members healthy", self.admin("doctor").out, re.MULTILINE), 30, "doctor finds three healthy members")


@contextlib.contextmanager
def replicated_cluster(options):
    adopt_orphans()
    cluster = ReplicatedCluster(options.root)
    try:
        cluster.set_up()
        say(f"three members with etcd {cluster.store_members()[0]['version']}")
        yield cluster
    except BaseException:
        keep(cluster)
        raise
    finally:
        cluster.down()


class Writers:
    """During its `with` block, `fleetctl apply` runs again and again on the desk, and each machine's API is asked to create units. Every
    write has a unit of its own, so that no later one can hide its loss."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.acknowledged = {}  # unit -> its text
        self.n_applies = self.n_unanswered = 0
        self.problems = []
        self._numbers = itertools.count()
        self._is_over = False
        self._threads = [threading.Thread(target=self._repeat, args=(write,)) for write in (self._apply, self._request)]

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._is_over = True
        for thread in self._threads:
            thread.join()

    def _repeat(self, write):
        while not self._is_over:
            try:
                write(next(self._numbers))
            except Exception as error:  # a thread that ends would be a client that finds nothing wrong
                self.problems.append(repr(error))
            let_pass(0.2)

    def _apply(self, number):
        """Add a job, and change a service."""
        desk = self.cluster.desk
        folder = desk.root / "root/site"
        folder.mkdir(exist_ok=True)
        for former in folder.glob("job-*"):
            former.unlink()
        here = [f"MachineID={desk.id}"]
        name, text = f"job-{number}.service", service(f"/bin/true {number}", service_lines=["Type=oneshot"], fleet_lines=here)
        (folder / name).write_text(text)
        (folder / "changing.service").write_text(service(f"/bin/sleep 1000000 {number}", fleet_lines=here))
        done = self.cluster.admin("apply", "--healthy-for=0", "/root/site")
        if done.rc == 0:
            self.acknowledged[name] = text
            self.n_applies += 1
        elif "Error 503" in done.err:  # during an election
            self.n_unanswered += 1
        else:
            self.problems.append(str(done))

    def _request(self, number):
        machines = self.cluster.running()
        name, text = f"request-{number}.service", service(f"/bin/true {number}")
        try:
            status = machines[number % len(machines)].api("PUT", f"/fleet/v1/units/{name}", {"desiredState": "inactive", "options": options_of(text)}).status
        except (OSError, IndexError):  # it is off, or has yet to join
            return
        if status in (201, 204):
            self.acknowledged[name] = text
        elif status == 503:
            self.n_unanswered += 1
        else:
            self.problems.append(f"PUT {name}: {status}")

    def await_progress(self):
        n_applies = self.n_applies
        wait_for(lambda: self.n_applies >= n_applies + 2 or self.problems, 60, "apply succeeds")

    def check(self):
        """The cluster has every write that it has acknowledged."""
        acknowledged = dict(self.acknowledged)
        units = wait_for(lambda: self.cluster.units(self.cluster.desk), 30, "the units are listed")
        lost = [name for name, text in acknowledged.items() if units.get(name, {}).get("options") != options_of(text)]
        if lost or self.problems:
            raise Failure(f"lost: {lost[:10]}; failed: " + "\n".join(self.problems[:3]))

    def __str__(self):
        return f"{len(self.acknowledged)} acknowledged writes, {self.n_applies} of them by apply, are all there; {self.n_unanswered} got 503"


def expect_untouched(watch, since, but=()):
    """Every copy that ran at that moment still runs as the same process, except on these machines. No Exclusive unit has run twice."""
    for unit in watch.all_copies():
        history = watch.history(unit, since)
        if unit.startswith("sole") and watch.doubles(unit):
            raise Failure(f"{unit} ran twice: {watch.doubles(unit)}")
        for machine, processes in history[0][2].items() if history else ():
            if machine not in [m.name for m in but] and any(copies.get(machine) != processes for _, _, copies in history):
                raise Failure(f"{unit} did not keep its process on {machine}: {[(round(at - since, 2), copies) for at, _, copies in history]}")

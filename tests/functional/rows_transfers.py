# SPDX-License-Identifier: Apache-2.0
"""The stories of rows.py, with backups, restores and moves among their steps.

Each of these is interrupted at one of its stages: the client is killed, or a machine loses its power. That of m1 also takes the store
away. Then the database must answer again, with every row, without any command.
"""

import re
from concurrent.futures import ThreadPoolExecutor

import rows
from harness import wait_for
from transfers import Gate, await_idle, install_tools, set_repository

# Every (verb, stage, moment, victim).
INTERRUPTIONS = [(verb, stage, moment, victim) for verb, stages in Gate.STAGES.items() for stage in stages for moment in ("before", "after")
                 for victim in ("client", "m1", "m2")]


def make_cluster(root, has_containers):
    cluster = rows.make_cluster(root, has_containers)
    try:
        for machine in cluster.machines:
            install_tools(machine)
        set_repository(cluster)
        cluster.gate = Gate(cluster)
    except BaseException:
        cluster.down()
        raise
    return cluster


class Story(rows.Story):
    """Each story has one interruption, and any len(INTERRUPTIONS) seeds in a row have them all."""

    STEPS = (*rows.Story.STEPS, "move_there_and_back", "lost_machine")

    def __init__(self, cluster, seed, has_containers, n_steps=3):
        super().__init__(cluster, seed, has_containers, n_steps - 1)
        self.interruption = INTERRUPTIONS[seed % len(INTERRUPTIONS)]
        self.steps.insert(self.rng.randrange(n_steps), f"interrupted_{self.interruption[0]}")

    def __str__(self):
        return f"{super().__str__()} [{' '.join(self.interruption)}]"

    def interrupt(self, *arguments):
        verb, stage, moment, victim = self.interruption
        command = ["sh", "-c", 'echo $$ >/run/client.pid; exec "$@"', "sh", "fleetctl", "--request-timeout=30", "data", verb, *arguments]
        machine = {"m1": self.first, "m2": self.home}.get(victim)
        with ThreadPoolExecutor(1) as pool:
            with self.cluster.gate.closed(verb, stage, moment):
                client = pool.submit(lambda: self.note(command[5:], self.first.exec(*command, timeout_s=300)))
                wait_for(lambda: self.cluster.gate.reached.is_set() or client.done(), 300, "the transfer reaches its stage")
                assert self.cluster.gate.reached.wait(10), "the transfer has ended before its stage"
                if machine:
                    machine.power_off()
                else:
                    self.first.exec("sh", "-c", "kill -KILL $(cat /run/client.pid)")
            if machine:
                machine.power_on()
        wait_for(lambda: self.first.api("GET", "/fleet/v1/transfers").body == {"transfers": []}, 150, "the transfer has ended", 0.5)
        await_idle(self.cluster)
        self.cluster.wait_for_machines(self.cluster.machines, 60)
        for each in self.cluster.machines:
            assert not list((each.root / self.data_folder()).parent.glob(".fleet-*")), f"a copy is left over on {each.name}"

    def back_up_all_rows(self):
        """A restore loses what was written after the backup, so the client only reads from here on."""
        self.client.is_writing = False
        return re.search(r"as snapshot (\w+)", self.fleetctl("data", "backup", self.unit()).ok())[1]

    def move(self, machine):
        self.fleetctl("data", "move", self.unit(), f"--to={machine}").ok()
        self.await_rows()

    # The steps

    def interrupted_backup(self):
        self.interrupt(self.unit())
        self.await_reported()

    def interrupted_restore(self):
        self.back_up_all_rows()
        self.interrupt(self.unit())
        self.client.is_writing = True
        self.await_reported()

    def interrupted_move(self):
        self.interrupt(self.unit(), "--to=m1")
        self.await_rows()
        self.move("m2")

    def move_there_and_back(self):
        self.move("m1")
        self.move("m2")

    def lost_machine(self):
        self.back_up_all_rows()
        self.home.power_off()
        self.cluster.wait_for_machines([self.first], 60)
        self.fleetctl("data", "restore", self.unit()).ok()
        self.client.is_writing = True
        self.home.power_on()
        self.cluster.wait_for_machines(self.cluster.machines, 60)
        self.await_rows()
        self.move("m2")

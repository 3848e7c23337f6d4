# SPDX-License-Identifier: Apache-2.0
"""A story on a cluster that `fleetd init` and `fleetd join` set up, and what its admin does on the machines and their disks.

    lab joined          m1 has the built-in store
    lab replicated      m1 is the only member of a replicated store
      three-members     m2 and m3 are members, too
      default-ttl       agent_ttl is not set
      given-address     `fleetd init` gets --address
"""

import os
import re
import shutil
from pathlib import Path

import harness
from joined import PKI, write_config
from joined_oracle import JoinedScene, JoinedWorld
from oracle import Broken
from story import Story, settings_of
from world import DEFAULT_TTL_S, MACHINES, Condition

TTL_S = 8  # fleetd restarts in most of these commands, and its connections begin with a handshake
COMMAND_S = 240  # longer than the commands' own limits
WORDS = ("three-members", "default-ttl", "given-address")


class _Cluster(harness.Cluster):
    def __init__(self, root, world):
        self.world = world
        super().__init__(root, len(MACHINES), n_etcd=0, configured=False)

    def etcdctl(self, *arguments, stdin=None):
        machine = next(machine for machine in self.machines if machine.name == (self.world.working_store_machines or MACHINES)[0])
        files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
        url = f"https://{machine.address}:{4379 if self.world.is_replicated else 2379}"
        return machine.exec("etcdctl", f"--endpoints={url}", "--dial-timeout=20s", "--command-timeout=20s", *files, *arguments, stdin=stdin).ok()


class JoinedStory(Story):
    def __init__(self, root, store, *words):
        self.words = words
        self.keeps_schedule = True
        os.environ.update(LAB_RELEASE=next((word for word in words if word not in WORDS), ""))
        world = JoinedWorld(["m1"], DEFAULT_TTL_S if "default-ttl" in words else TTL_S)
        world.is_replicated = store == "replicated"
        self._begin(_Cluster(root, world), world)
        self.wants_members = "three-members" in words  # a machine that joins becomes a member of the store
        self.former_ids = {}  # machine -> the ID that it had before it lost its disk, until that is removed

    def form_cluster(self):
        for name in MACHINES:
            self._prepare(name)
        printed = self.init("m1")
        for name in MACHINES[1:]:
            self.admit(name, printed=printed)
        self.cluster.wait_for_machines(self.cluster.machines)
        shutil.copy(self.machines["m1"].root / "var/lib/fleet/secrets.key", self.witness.folder / "offsite.key")  # as the manual asks

    def _scene(self, events):
        return JoinedScene(self.world, self.witness, events, self.fleetctl, self.fleetctl_on)

    # ---- commands

    def try_fleetd(self, name, *arguments):
        # They reload systemd, which makes OnActiveSec= count again.
        self.world.repeatable.update(app for app in self.world.apps.values() if app.kind == "delay")
        result = self.machines[name].exec("fleetd", *arguments, timeout_s=COMMAND_S)
        self.note(f"{name}: {result}")
        return result

    def fleetd(self, name, *arguments):
        """Run a command as the manual says, and return what it prints."""
        if (result := self.try_fleetd(name, *arguments)).rc != 0:
            raise Broken(f"fleetd {arguments[0]} works as the manual says", None, f"but on {name}, {result}")
        return result.out

    def manage(self, *arguments, avoid=None):
        """The same for fleetctl."""
        result = self.fleetctl(*arguments, avoid=avoid, timeout_s=3 * self.deadline_s)
        self.note(str(result))
        if result.rc != 0:
            raise Broken(f"fleetctl {arguments[0]} works as the manual says", None, f"but {result}")
        return result.out

    def address_flags(self, name):
        return ["--address", self.machines[name].address] * ("given-address" in self.words)

    def init(self, name):
        return self.fleetd(name, "init", *["--replicated"] * self.world.is_replicated, *self.address_flags(name))

    def join_arguments(self, name, printed=None):
        """Return those for a machine, from what a command has printed or else with a new token."""
        store = ["--store"] * self.wants_members
        printed = printed or self.manage("create-token", *store, avoid=name)
        return [*store, *re.search(rf"fleetd join {'--store ' * self.wants_members}(?:--force )?(\S+) (fleet1-\S+)", printed).groups()]

    def admit(self, name, *flags, printed=None):
        arguments = self.join_arguments(name, printed)
        self.expect_member(name)
        self.fleetd(name, "join", *flags, *arguments)
        self.note_joined(name)

    def expect_member(self, name):
        """From now on it may start units."""
        self.history.judge()
        self.world.conditions[name] = Condition.WELL
        self.world.outsiders.pop(name, None)

    def note_joined(self, name):
        if self.wants_members:
            self.world.store_machines = sorted({*self.world.store_machines, name})

    # ---- disks

    def disk(self, name, path=None):
        """Return the folder with a machine's disk, or a path on it. Change it only while the machine is off."""
        lab = self.cluster.lab.state
        folder = Path(f"/proc/{(lab / 'keeper').read_text().split()[0]}/root{lab}/disks/{name}")
        if not path:
            return folder
        top, rest = path.split("/", 1)
        return folder / f"layers/_{top}/changes" / rest if (folder / f"layers/_{top}").is_dir() else folder / "layers/_/changes" / path

    def _prepare(self, name):
        machine = self.machines[name]
        machine.share_boot_id()
        write_config(machine, *[f"agent_ttl={TTL_S}s"] * ("default-ttl" not in self.words), "verbosity=1", *settings_of(name))
        self.ids[name] = machine.id

    def reinstall(self, name):
        """Boot a machine that is off with a new disk, which has fleet and its settings."""
        shutil.rmtree(self.disk(name))
        self.machines[name].power_on()
        self.cluster.lab.call("install", self.cluster.install_root, name).ok()
        self._prepare(name)

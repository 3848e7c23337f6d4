# SPDX-License-Identifier: Apache-2.0
"""The oracle: each step as an admin would take it on a machine without fleet.

systemctl queues one job after the other, and each may begin at once. So units are named in the order in which their jobs can begin."""

import files
from draw import CRASHES
from harness import Cluster, Result, wait_for
from player import Player, run_limited, write

QUADLET_FILES = "/etc/containers/systemd"


class OnSystemd(Player):
    def __init__(self, has_containers):
        super().__init__(Cluster(None, 1, n_etcd=0, configured=False), has_containers)
        if has_containers:  # a lab machine has no generators
            folder = self.home.root / "etc/systemd/system-generators"
            folder.mkdir(exist_ok=True)
            (folder / "podman-system-generator").symlink_to("/usr/libexec/podman/quadlet")

    def systemctl(self, verb, units):
        return run_limited(self.home, "systemctl", verb, *(unit.name for unit in units)) if units else None

    def put(self, units, fault=None):
        for unit in units:
            for name, text in files.of_unit(self.story, unit, self.versions[unit], fault, for_fleet=False).items():
                folder = {"env": files.PLAIN_FILES, "container": QUADLET_FILES}.get(name.rpartition(".")[2], "/etc/systemd/system")
                write(self.home, f"{folder}/{name}", text)
        enabled = [unit.name for unit in units if unit.kind != "container" and any(section == "Install" for section, _, _ in unit.lines)]
        if enabled:
            self.home.exec("systemctl", "enable", "--no-reload", *enabled).ok()
        self.home.exec("systemctl", "daemon-reload").ok()

    def apply(self, step):
        """A job that has finished is not requested again."""
        if self.number == 1:
            return self.systemctl("start", [unit for unit in self.story.units if unit.kind != "timed"])
        return self.systemctl("start", [unit for unit in self.lasting if unit.name not in self.active])

    def change(self, step):
        self.put_new(step)
        return self.restart(step)

    def broken(self, step):
        """The admin sees the failure, puts the former file back, and starts what ran before."""
        ran = [unit for unit in self.lasting if unit.name in self.active]
        before = self.put_new(step)
        result = self.restart(step)
        if step.fault == CRASHES:
            wait_for(lambda: not self.home.is_active(step.units[0].name), what="the new version crashes", pause_s=0.2)
            result = Result(result.command, 1, "", "the new version has crashed")
        self.settle()
        self.versions = before
        self.put(step.units)
        self.systemctl("start", [unit for unit in ran if unit.name not in self.active])
        return result

    def restart(self, step):
        units = [unit for unit in self.story.units if unit in step.units]
        return self.systemctl("restart", [unit for unit in reversed(units) if unit.name in self.active] + [u for u in units if u.name not in self.active])

    def stop(self, step):
        return self.systemctl("stop", step.units)

    def drain(self, step):
        self.stop_all(self.home)
        self.log.write_text("".join(f"{line}\n" for line in self.read_log() if line.startswith("stop")))
        return self.systemctl("start", self.lasting)

    def reboot(self, step):
        """Containers leave something behind in a power cut. Without them, a stop does the same and is faster."""
        if not self.story.of_kind("container"):
            return self.failover(step)
        self.home.power_off()
        self.home.power_on()
        self.systemctl("start", self.lasting)

    def failover(self, step):
        self.stop_all(self.home)
        self.log.write_text("")  # after a power cut, no stop is logged
        self.systemctl("start", self.lasting)

    def clear(self):
        self.stop_all(self.home)
        self.remove_files(self.home, files.PLAIN_FILES, QUADLET_FILES)

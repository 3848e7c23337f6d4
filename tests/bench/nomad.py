# SPDX-License-Identifier: Apache-2.0
"""Nomad on the machines of a lab, for the benchmarks beside this file. Its services run `command`."""

import json
import shutil


class Nomad:
    program = "nomad"
    # Without these it calls HashiCorp, a local Consul and the metadata services of clouds.
    QUIET = 'disable_update_check = true\nconsul {\nauto_advertise = false\nserver_auto_join = false\nclient_auto_join = false\n}\n'
    DENYLIST = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
    SERVER = 'server {\nenabled = true\nbootstrap_expect = 1\ndefault_scheduler_config {\nscheduler_algorithm = "spread"\n}\n}\n'
    UNIT = "[Service]\nExecStart=nomad agent -config /etc/nomad.hcl\nKillMode=process\nLimitNOFILE=16384\n[Install]\nWantedBy=lab.target\n"

    def __init__(self, machines, path, command):
        self.server, *self.workers = machines
        self.path, self.command = path, command

    def install(self):
        options = f'options = {{\n"fingerprint.denylist" = "{self.DENYLIST}"\n"driver.allowlist" = "raw_exec"\n}}\n'
        client = f'client {{\nenabled = true\nservers = ["{self.server.address}"]\nnetwork_interface = "eth0"\n{options}}}\n'
        client += 'plugin "raw_exec" {\nconfig {\nenabled = true\n}\n}\n'
        for machine in (self.server, *self.workers):
            addresses = "".join(f'{kind} = "{machine.address}"\n' for kind in ("http", "rpc", "serf"))
            role = self.SERVER if machine is self.server else client
            shutil.copy(self.path, machine.root / "usr/local/bin/nomad")
            (machine.root / "etc/nomad.hcl").write_text(f'data_dir = "/var/lib/nomad"\nadvertise {{\n{addresses}}}\n{self.QUIET}{role}')
            (machine.root / "etc/systemd/system/nomad.service").write_text(self.UNIT)
            machine.exec("systemctl", "enable", "--now", "nomad.service").ok()

    def count_workers(self):
        return sum(node["Status"] == "ready" for node in json.loads(self.server.exec("nomad", "node", "status", "-json").ok()))

    def prepare(self, name, n, *arguments):
        """By default a task reserves 300 MB each of disk and memory, which these machines do not have a hundred times."""
        task = {
            "Name": name, "Driver": "raw_exec", "Config": {"command": self.command, "args": arguments}, "Resources": {"CPU": 10, "MemoryMB": 10},
            "LogConfig": {"Disabled": True, "MaxFiles": 1, "MaxFileSizeMB": 1},
        }  # fmt: skip
        group = {"Name": name, "Count": n, "EphemeralDisk": {"SizeMB": 10}, "Tasks": [task]}
        (self.server.root / f"root/{name}.json").write_text(json.dumps({"Job": {"ID": name, "Name": name, "TaskGroups": [group]}}))
        return "nomad", "job", "run", "-detach", "-json", f"/root/{name}.json"

    def remove(self, name):
        self.server.exec("nomad", "job", "stop", "-detach", "-purge", name).ok()

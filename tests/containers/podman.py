# SPDX-License-Identifier: Apache-2.0
"""Clusters whose machines have Debian 13's podman, and a registry in the lab to pull from.

    tests/lab/make-root podman
    tests/functional/run --tests tests/containers
"""

import os
import shutil

from harness import ClusterTest, Machine, wait_for

REGISTRY = "registry.example.org"
REGISTRY_ADDRESS = "10.77.0.9"
# Serves /www on port 80. Process 1 ignores SIGTERM unless it has a handler, and httpd has none.
WEB_SERVER = "trap 'exit 0' TERM; httpd -f -h /www & wait"

os.environ["LAB_RELEASE"] = "podman"


def podman(machine, *arguments):
    """Return the output of a command of podman that must succeed."""
    return machine.exec("podman", *arguments).ok()


def write(machine, path, text):
    file = machine.root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)


class Registry:
    """A machine outside the cluster that makes images and serves them."""

    def __init__(self, lab):
        lab.call("add", "registry", REGISTRY_ADDRESS).ok()
        self.machine = Machine(lab, "registry")
        write(self.machine, "/etc/registry.yml", "{version: 0.1, http: {addr: ':80'}, storage: {filesystem: {rootdirectory: /srv}}}\n")
        self.machine.exec("systemd-run", "--unit=registry", "docker-registry", "serve", "/etc/registry.yml").ok()
        self.introduce(self.machine)
        wait_for(lambda: self.machine.exec("curl", "-f", f"http://{REGISTRY_ADDRESS}/v2/").ok(), what="the registry answers")

    @staticmethod
    def introduce(machine):
        """Tell a machine where the registry is."""
        write(machine, "/etc/containers/registries.conf.d/lab.conf", f'[[registry]]\nlocation = "{REGISTRY}"\ninsecure = true\n')
        with open(machine.root / "etc/hosts", "a") as hosts:
            hosts.write(f"{REGISTRY_ADDRESS} {REGISTRY}\n")

    def push(self, name, files=None, script=WEB_SERVER, volumes=()):
        """Make an image ("web:1") of busybox and `files` (path -> text) that runs `script`. /www/index.html holds its name.
        Return the name to pull it by."""
        for path, text in {"/start": script, "/www/index.html": name, **(files or {})}.items():
            write(self.machine, f"/tmp/image/{path}", text)
        make = """cd /tmp/image
            mkdir -p bin tmp
            cp /usr/bin/busybox bin/
            chroot . /bin/busybox --install -s /bin
            chmod -R +x .
            tar -c . | podman import -q --change 'CMD ["/bin/sh", "/start"]' "$@" - "$0"
            podman push -q "$0"
            rm -r /tmp/image"""
        self.machine.exec("sh", "-ec", make, f"{REGISTRY}/{name}", *(f"--change=VOLUME {path}" for path in volumes)).ok()
        return f"{REGISTRY}/{name}"

    def push_archive(self, name, archive, *changes):
        """Make an image of a tar file of the host. `changes` are as for podman import."""
        if not (self.machine.root / "root/image.tar").exists():
            shutil.copy(archive, self.machine.root / "root/image.tar")
        script = 'podman import -q "$@" /root/image.tar "$0" && podman push -q --compression-level=1 "$0"'
        self.machine.exec("sh", "-c", script, f"{REGISTRY}/{name}", *(f"--change={change}" for change in changes), timeout_s=900).ok()


class PodmanTest(ClusterTest):
    """Images and volumes stay on the machines from one test of a class to the next."""

    n_machines = 2
    without_podman = ()  # names of machines
    ttl_s = 5  # podman keeps the processors busier than other units do

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(cls.cluster.down)  # also if the rest of the set-up fails
        cls.registry = Registry(cls.cluster.lab)
        for machine in cls.cluster.machines:
            cls.registry.introduce(machine)
            if machine.name in cls.without_podman:
                machine.exec("dpkg", "--remove", "podman").ok()
                cls.cluster.configure(machine)
        cls.cluster.wait_for_machines(cls.cluster.machines)

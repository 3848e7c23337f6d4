# SPDX-License-Identifier: Apache-2.0
"""The data and the names of containers, with a real Redis."""

from harness import ClusterTest, wait_for
from podman import podman
from rows import IMAGE, Story, make_cluster

WAIT_S = 30


class Volumes(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = make_cluster(cls.install_root, has_containers=True)

    def redis(self, *lines, image=IMAGE):
        return "\n".join(["[X-Fleet]", "MachineMetadata=hostname=m1", "[Container]", f"Image={image}", "Network=none", "Notify=true",
                          "Exec=/usr/bin/redis-server --dir /data --appendonly yes --supervised systemd", *lines, ""])

    def await_reason(self, name, text):
        wait_for(lambda: text in self.cluster.fleetctl("why", name).out, WAIT_S, f"why says: {text}")

    def test_a_container_keeps_every_row(self):
        for seed in 1, 3:
            Story(self.cluster, seed, has_containers=True).run()

    def test_a_pruned_volume_is_awaited(self):
        machine = self.machines[0]
        machine.put_unit("kept@.volume", "[Volume]\nLabel=a=b\n")
        machine.fleetctl("submit", "kept@1.volume").ok()
        self.cluster.start({"db.container": self.redis("Volume=kept@1.volume:/data")}).ok()
        machine.fleetctl("stop", "db.container").ok()
        wait_for(lambda: machine.show("fleet-data-note@db.service", "ActiveState") == "inactive", WAIT_S, "the volume is noted")
        podman(machine, "volume", "export", "--output=/root/kept.tar", "systemd-kept_1")
        podman(machine, "volume", "prune", "--force")
        machine.fleetctl("start", "--no-block", "db.container").ok()
        self.await_reason("db.container", "for its data: volume:systemd-kept_1")
        self.assertEqual(podman(machine, "ps", "-q"), "")

        machine.fleetctl("stop", "db.container").ok()
        podman(machine, "volume", "create", "--ignore", "systemd-kept_1")
        podman(machine, "volume", "import", "systemd-kept_1", "/root/kept.tar")
        machine.fleetctl("start", "db.container").ok()

    def test_a_volume_that_is_created_twice_at_once(self):
        """This podman loses that race once."""
        machine = self.machines[0]
        loser = '[ "$1 $2" = "volume create" ] && mkdir /run/lost-race || exec /root/podman "$@"; /root/podman "$@"; exit 125'
        self.addCleanup(machine.exec, "mv", "/root/podman", "/usr/bin/podman")
        machine.exec("sh", "-ec", "mv /usr/bin/podman /root; cat >/usr/bin/podman; chmod +x /usr/bin/podman", stdin="#!/bin/sh\n" + loser).ok()
        self.cluster.start({"twice.volume": "[Volume]\nLabel=a=b\n[X-Fleet]\nMachineMetadata=hostname=m1\n"}).ok()
        machine.exec("rmdir", "/run/lost-race").ok()

    def test_a_container_name_is_taken_like_a_port(self):
        machine, text = self.machines[0], self.redis("ContainerName=redis", "Tmpfs=/data")
        self.cluster.start({"shop.container": text}).ok()
        container = podman(machine, "ps", "-q")
        machine.put_unit("wiki.container", text)
        machine.fleetctl("start", "--no-block", "wiki.container").ok()
        self.await_reason("wiki.container", "ContainerName=redis is taken by shop.container")
        self.assertEqual(podman(machine, "ps", "-q"), container)
        machine.fleetctl("destroy", "shop.container").ok()
        self.cluster.wait_active("wiki.container", timeout_s=WAIT_S)

    def test_a_container_that_was_started_by_hand_is_left_alone(self):
        machine, lines = self.machines[0], ["ContainerName=mine", "Tmpfs=/data"]
        container = podman(machine, "run", "--detach", "--name=mine", "--network=none", IMAGE, "/usr/bin/redis-server").strip()
        self.addCleanup(podman, machine, "rm", "--force", "--time=0", container)
        machine.put_unit("mine.container", self.redis(*lines))
        machine.fleetctl("start", "--no-block", "mine.container").ok()
        self.await_reason("mine.container", "podman rename mine mine-old")
        podman(machine, "rename", "mine", "mine-old")
        self.cluster.wait_active("mine.container", timeout_s=WAIT_S)
        machine.put_unit("mine.container", self.redis(*lines, "Environment=A=1"))
        machine.fleetctl("start", "--replace", "--healthy-for=0", "mine.container").ok()
        self.assertIn(container, podman(machine, "ps", "--no-trunc"))

    def test_a_container_with_the_default_name_is_left_alone(self):
        machine = self.machines[0]
        container = podman(machine, "create", "--name=systemd-usual", IMAGE, "true").strip()
        machine.put_unit("usual.container", self.redis("Tmpfs=/data"))
        machine.fleetctl("start", "--no-block", "usual.container").ok()
        self.await_reason("usual.container", "podman rename systemd-usual")
        machine.fleetctl("stop", "usual.container").ok()
        podman(machine, "rm", container)
        machine.fleetctl("start", "usual.container").ok()

    def test_a_unit_that_is_started_by_hand_replaces_nothing_foreign(self):
        machine = self.machines[0]
        units = {"container": (self.redis("ContainerName=late", "Tmpfs=/data"), [IMAGE, "true"]),
                 "pod": (f"[X-Fleet]\nMachineID={machine.id}\n[Pod]\nPodName=later\n[Service]\nRestart=no\n", [])}
        for (kind, (text, arguments)), name in zip(units.items(), ("late", "later")):
            unit = f"{name}.{kind}"
            machine.put_unit(unit, text)
            machine.fleetctl("load", unit).ok()
            foreign = podman(machine, kind, "create", f"--name={name}", *arguments).strip()
            service = f"{name}-pod.service" if kind == "pod" else f"{name}.service"
            self.assertNotEqual(machine.exec("systemctl", "start", service).rc, 0)
            wait_for(lambda: f"would delete the {kind} {name}" in machine.journal(service), WAIT_S, "the journal says why")
            machine.exec("systemctl", "stop", service).ok()
            podman(machine, kind, "rm", foreign)
            machine.fleetctl("start", unit).ok()
            self.assertNotIn("Error: no such", machine.journal(service))
            machine.put_unit(unit, text + "[Unit]\nDescription=its own is no obstacle\n")
            machine.fleetctl("start", "--replace", "--healthy-for=0", unit).ok()

# SPDX-License-Identifier: Apache-2.0
"""Containers start from the schedule on disk, with the files that they name."""

from harness import wait_for
from podman import PodmanTest, podman


class BootContainers(PodmanTest):
    n_machines = 1
    store_apart = True
    options = {"m1": ["keep_schedule=true"]}

    def test_a_container_boots_without_store_and_registry(self) -> None:
        machine = self.machines[0]
        machine.put_unit("data.volume", "[Volume]\nLabel=kept=yes\n")
        machine.fleetctl("submit", "data.volume").ok()
        machine.put_unit("web.container", f"[Container]\nImage={self.registry.push('web:1')}\nContainerName=web\nVolume=data.volume:/data\n")
        machine.fleetctl("start", "web.container", timeout_s=180).ok()
        podman(machine, "exec", "web", "touch", "/data/written")
        wait_for(lambda: b"kept=yes" in (machine.root / "var/lib/fleet/schedule").read_bytes(), 30, "the schedule on disk has the volume")

        self.cluster.members[0].stop()  # first, or the machine's lease might expire
        machine.power_off()
        self.registry.machine.exec("systemctl", "stop", "registry").ok()
        machine.power_on()
        wait_for(lambda: machine.is_active("web.service"), 60, "the container runs")
        self.assertEqual(podman(machine, "exec", "web", "ls", "/data"), "written\n")
        pid = machine.main_pid("web.service")

        self.cluster.members[0].start()
        self.cluster.wait_active("web.container", timeout_s=30)
        self.assertEqual(machine.main_pid("web.service"), pid)

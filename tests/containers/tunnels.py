# SPDX-License-Identifier: Apache-2.0
"""Clusters on which `fleetctl network on` works: their machines have WireGuard, and a strict rp_filter."""

import contextlib
import json
import os
import subprocess
import sys

from harness import LAB, ClusterTest
from podman import PodmanTest, write

GATEWAY = "10.77.0.254"

# Copies all frames of the lab's network to its standard output, until its standard input ends.
SNIFFER = """
import select, socket, sys
wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
wire.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)  # SO_RCVBUFFORCE
print(flush=True)
frames = []
while wire in select.select([wire, sys.stdin], [], [])[0]:
    frames.append(wire.recv(1 << 17))
sys.stdout.buffer.write(b"".join(frames))
"""


def at_each_boot(machine, name, script):
    """Run a script now, and at each boot before fleet."""
    write(machine, f"/usr/local/lib/lab/{name}", script)
    write(machine, f"/etc/systemd/system/lab-{name}.service",
          f"[Unit]\nBefore=fleet-net.service fleet.service\n[Service]\nType=oneshot\nKillMode=process\nExecStart=/bin/sh -e /usr/local/lib/lab/{name}\n")
    wants = machine.root / "etc/systemd/system/lab.target.wants"
    wants.mkdir(exist_ok=True)
    (wants / f"lab-{name}.service").symlink_to(f"../lab-{name}.service")
    machine.exec("systemctl", "start", f"lab-{name}.service").ok()


def equip(machine):
    """Give a machine what NetworkTest gives its own."""
    at_each_boot(machine, "filter", "echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter")
    machine.lab.call("wireguard", machine.name).ok()


def behind_nat(cluster, machine, public):
    """Put a machine behind 1:1 NAT, so that the other machines know it only by the address `public`, such as 203.0.113.3."""
    nat = f"""echo 1 >/proc/sys/net/ipv4/ip_forward
        for link in all br0; do echo 0 >/proc/sys/net/ipv4/conf/$link/send_redirects; done
        nft 'table ip nat-{machine.name} {{
            chain arrive {{ type nat hook prerouting priority dstnat; ip daddr {public} dnat to {machine.address}; }}
            chain leave {{ type nat hook postrouting priority srcnat; ip saddr {machine.address} ip daddr 10.77.1.0/24 snat to {public}; }}
        }}'"""
    cluster.lab.call("host", "sh", "-ec", nat).ok()
    at_each_boot(machine, "nat", f"ip route add 10.77.1.0/24 via {GATEWAY}")
    cluster.options = {**cluster.options, machine.name: [*cluster.options.get(machine.name, []), f"public_ip={public}"]}
    cluster.configure(machine)
    cluster.wait_for_machines(cluster.running())


@contextlib.contextmanager
def capture(lab):
    """Yield a bytearray. After the block, it has all frames that have crossed the lab's network meanwhile."""
    frames = bytearray()
    with subprocess.Popen([LAB, "host", sys.executable, "-c", SNIFFER], env={**os.environ, "LAB_NAME": lab.name},
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as sniffer:
        assert sniffer.stdout.read(1) == b"\n", "the capture has not begun"
        yield frames
        frames += sniffer.communicate()[0]


class TunnelTest(ClusterTest):
    """The network stays as a test leaves it."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(cls.cluster.down)  # also if the rest of the set-up fails
        for machine in cls.cluster.machines:
            equip(machine)

    @classmethod
    def network_on(cls, *flags):
        return cls.cluster.fleetctl("network", "on", *flags, timeout_s=120).ok()

    def network(self):
        """Return what `fleetctl network` shows, with the machines by their host names."""
        view = json.loads(self.cluster.fleetctl("network", "-o", "json").ok())
        return {**view, "machines": {machine["hostname"]: machine for machine in view["machines"]}}


class NetworkTest(TunnelTest, PodmanTest):
    """The same with a registry."""

    n_machines = 3

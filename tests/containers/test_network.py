# SPDX-License-Identifier: Apache-2.0
"""The network between machines: units/examples/network.

Prints how long a new machine takes to join. With FLEET_JOIN_S=5 in the environment, more seconds than that are a failure.
"""

import os
import shutil
import time

from harness import TOP, Machine, wait_for
from podman import WEB_SERVER, PodmanTest, podman

WHO = '#!/bin/sh\nprintf "\\r\\n%s" "$REMOTE_ADDR"\n'
LARGE = "many packets " * 10000
WEB = """[Unit]
After=net.service
[Container]
Image={image}
Network=fleet
PublishPort=8080:81
[Service]
Restart=always
[X-Fleet]
MachineMetadata=hostname=m%i
Port=80
Names=true
"""


def inside(machine, *command):
    """Run a command in the container of a machine."""
    return machine.exec("podman", "exec", f"systemd-web_{machine.name[1:]}", "timeout", "3", *command)


def fetch(machine, name, path=""):
    return wait_for(lambda: inside(machine, "wget", "-qO-", f"http://{name}.fleet.internal/{path}").ok(), what=f"{name} answers {machine}")


def endpoints(machine):
    return machine.fleetctl("list-endpoints").ok()


def address_of(machine):
    return podman(machine, "inspect", "-f", "{{.NetworkSettings.Networks.fleet.IPAddress}}", f"systemd-web_{machine.name[1:]}").strip()


class NetworkTest(PodmanTest):
    options = {"m2": ["metadata=net-number=11"], "m3": ["host_names=true"]}  # 11 is the last byte of m1's address

    def begin(self, tunnel):
        first, second = self.machines
        folder = first.root / "root/network"
        shutil.copytree(TOP / "units/examples/network", folder)
        with open(folder / "net.conf", "a") as settings:
            settings.write(f"TUNNEL={tunnel}\nMACHINES=10.77.1.0/24\n")
        first.fleetctl("apply", "/root/network").ok()
        image = self.registry.push("web:1", {"/www/cgi-bin/who": WHO, "/www/large": LARGE}, f"httpd -p 81 -h /www; {WEB_SERVER}")
        first.put_unit("web@.container", WEB.format(image=image))
        first.fleetctl("start", "web@1.container", "web@2.container").ok()

        self.assertIn("10.200.11.", address_of(first))
        self.assertIn("10.201.11.", address_of(second))
        self.assertIn(f":{address_of(first)}]", fetch(first, "2.web", "cgi-bin/who"))
        self.assertEqual(fetch(second, "1.web", "large"), LARGE)
        wait_for(lambda: all(address_of(m) in inside(first, "nslookup", "web.fleet.internal").out for m in self.machines), what="both instances")
        self.assertEqual(self.registry.machine.exec("curl", f"http://{first.address}:8080").ok(), "web:1")

    def boot(self, name, address):
        """Return a new machine on which fleet does not run yet."""
        self.cluster.lab.call("add", name, address).ok()
        self.cluster.lab.call("install", self.install_root, name).ok()
        self.machines.append(Machine(self.cluster.lab, name))
        return self.machines[-1]

    def join(self, tunnel):
        """From the start of fleet until the machine has resolved the containers of both others, and they have answered."""
        machine = self.boot("m3", "10.77.1.13")
        (machine.root / "etc/resolv.conf").write_text("nameserver 127.0.0.153\n")
        began = time.monotonic()
        self.cluster.configure(machine)
        for name in ("1.web.fleet.internal", "2.web.fleet.internal"):
            wait_for(lambda: machine.exec("curl", "-m1", f"http://{name}").ok(), 20, f"{name} answers")
        took_s = time.monotonic() - began
        print(f"      a machine joined over {tunnel} in {took_s:.1f} s")
        if "FLEET_JOIN_S" in os.environ:
            self.assertLess(took_s, float(os.environ["FLEET_JOIN_S"]))

    def lose(self, machine):
        first = self.machines[0]
        self.assertIn("10.201.11.0/24", first.exec("ip", "route").ok())
        machine.power_off()
        self.machines.remove(machine)
        wait_for(lambda: "10.201.11." not in endpoints(first) + first.exec("ip", "route").ok(), what="its names and its route are gone")

    def end(self):
        first = self.machines[0]
        self.assertEqual(first.show("net.service", "NRestarts"), "0")
        first.fleetctl("destroy", "web@1.container").ok()
        wait_for(lambda: "web@1" not in endpoints(first), what="the name is gone")
        self.assertIn("may still run on the lost machine", first.fleetctl("destroy", "net.service").err)
        self.assertNotRegex(first.exec("sh", "-ec", "ip link; ip route; nft list tables; podman network ls").ok(), r"fleet|10\.200")


class Vxlan(NetworkTest):
    def test_containers_talk_by_name_over_vxlan(self):
        first, second = self.machines
        self.begin("vxlan")
        self.join("vxlan")

        # systemd starts a container again, with another address; and that just after fleetd was away.
        former = address_of(second)
        first.exec("systemctl", "restart", "fleet").ok()
        podman(second, "kill", "systemd-web_2")
        wait_for(lambda: address_of(second) not in ("", former), what="a new container")
        self.assertEqual(fetch(first, "2.web"), "web:1")

        stranger = self.boot("m4", "10.77.2.11")
        self.cluster.configure(stranger)
        wait_for(lambda: "10.77.2.11 is not in the /24" in stranger.journal("net.service"), what="no range for another network")
        stranger.configure("metadata=net-number=11")
        wait_for(lambda: f"{second.address} has the range" in stranger.journal("net.service"), what="no range twice")
        self.assertEqual(fetch(first, "2.web"), "web:1")
        stranger.configure()  # or it would take the range over

        self.lose(second)
        self.end()


class WireGuard(NetworkTest):
    def test_containers_talk_by_name_over_wireguard(self):
        first, second = self.machines
        self.begin("wireguard")
        key, _, n_sent = first.exec("wg", "show", "fleet-tunnel", "transfer").ok().split()
        self.assertGreater(int(n_sent), len(LARGE))
        self.join("wireguard")

        # The tunnel is the only way in.
        self.registry.machine.exec("ip", "route", "add", "10.200.11.0/24", "via", first.address).ok()
        self.assertIn("timed out", self.registry.machine.exec("curl", "-m1", f"http://{address_of(first)}").err)

        self.lose(second)
        wait_for(lambda: key not in first.exec("wg").ok(), what="its key is gone")
        self.end()

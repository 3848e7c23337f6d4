# SPDX-License-Identifier: Apache-2.0
"""docs/reference/names.md, "Containers on a bridge": no machine is given an address that means something else there."""

import re

from harness import service, wait_for
from podman import PodmanTest, podman


class Bridges(PodmanTest):
    ttl_s = 15

    def find(self, machine, name):
        """What the machine's resolver gives to the entry, as ADDRESS:PORT; or None."""
        machine.exec("busybox", "nslookup", "-type=srv", f"_http._tcp.{name}.fleet.internal", "127.0.0.153")
        words = machine.exec("cat", "/run/fleet/names/" + name).out.split()
        return words[0] + words[2].partition(",")[0].removeprefix("http").removesuffix("/tcp") if words else None

    def look_up(self, machine, kind, name):
        answer = machine.exec("busybox", "nslookup", "-type=" + kind, name + ".fleet.internal", "127.0.0.153").ok()
        return ",".join(re.findall(r"(?:Address: |service = )(.*)", answer))

    def await_page(self, machine, name):
        def fetch():
            where = self.find(machine, name)
            return where and machine.exec("curl", "-s", "--max-time", "3", f"http://{where}/").out

        wait_for(lambda: fetch() == name + ":1", 30, f"{machine.name} reaches {name}")

    def test_a_domain_reaches_its_own_container_from_each_machine(self):
        one, two = self.machines
        images = {name: self.registry.push(name + ":1") for name in ("shop", "wiki", "quiet")}

        def container(name, line, machine, more=""):
            return f"[Container]\nImage={images[name]}\n{line}\n[X-Fleet]\nPort=http:80\nMachineMetadata=hostname={machine.name}\n{more}\n"

        def apply(units):
            (one.root / "root/units/all").mkdir(parents=True, exist_ok=True)
            for name, text in units.items():
                one.put_unit("all/" + name, text)
            one.fleetctl("apply", "all", timeout_s=180).ok()

        apply({"own.network": "[Network]\nSubnet=172.20.0.0/24\n",
               "wiki.pod": "[Pod]\nNetwork=own.network\n[X-Fleet]\nMachineMetadata=hostname=m2\n",
               "shop.container": container("shop", "Network=own.network", one, "Domain=shop.test\nHealthCheck=http /"),
               "wiki.container": container("wiki", "Pod=wiki.pod\n[Service]\nStateDirectory=wiki", two, "Domain=wiki.test"),
               "quiet.container": container("quiet", "", one),
               "client.service": service(fleet_lines=["Global=true", "Names=true"])})
        for machine in self.machines:
            self.await_page(machine, "shop")
            self.await_page(machine, "wiki")
        self.assertEqual(self.find(one, "shop"), self.find(two, "wiki"), "both have the same address")
        self.await_page(one, "quiet")

        # A router may lead to the default bridge of m1, as long as m2 does not use its own.
        wait_for(lambda: self.find(two, "quiet") == self.find(one, "quiet"), 30, "m2 gets the container's own address")
        podman(two, "run", "-d", "--name=other", images["wiki"])
        wait_for(lambda: self.find(two, "quiet") is None, 30, "the address means something else on m2")
        podman(two, "rm", "-f", "-t0", "other")
        wait_for(lambda: self.find(two, "quiet"), 30, "the bridge of m2 has gone")

        published = self.find(two, "shop")
        self.assertRegex(published, one.address + r":6[1-4]\d{3}")
        self.assertIn(self.registry.machine.exec("curl", "-s", "--max-time", "9", f"http://{published}/").rc, (7, 55, 56), "a stranger is refused")
        digest = podman(one, "exec", "systemd-shop", "sh", "-c", "head -c 20000000 /dev/urandom | tee /www/big | md5sum")
        self.assertEqual(two.exec("sh", "-c", f"curl -s --limit-rate 20M http://{published}/big | md5sum").ok(), digest)

        one.exec("systemctl", "restart", "shop.service").ok()
        self.await_page(two, "shop")
        self.assertEqual(self.find(two, "shop"), published)

        # This route does not lead to the container.
        two.exec("ip", "route", "add", "10.88.0.0/16", "via", self.registry.machine.address).ok()
        apply({"quiet.container": container("quiet", "", one, "Domain=quiet.test")})
        self.await_page(two, "quiet")
        self.await_page(one, "quiet")
        target = one.address.replace(".", "-") + ".quiet"
        self.assertRegex(self.look_up(two, "srv", "_http._tcp.quiet"), rf"^0 1 6\d{{4}} {target}.fleet.internal$")
        self.assertEqual(self.look_up(two, "a", target), one.address)
        self.assertEqual(self.look_up(two, "a", "quiet") + ":80", self.find(one, "quiet"), "for clients that know the port")
        one.fleetctl("stop", "shop.container", "quiet.container").ok()
        wait_for(lambda: not one.exec("systemctl", "list-units", "--no-legend", "fleet-forward-*").ok(), 30, "the ports are given up")

# SPDX-License-Identifier: Apache-2.0
"""The story of docs/guides/network.md with the kernel's WireGuard, with a reboot, until `network off`.
Run: tests/functional/run --root build/root-trixie --tests tests/soak test_virtual_network

vm2 has ufw. vm1 has firewalld, or SELinux enforcing; not both, since Debian's policy does not let firewalld start. m1 is in namespaces, with
wireguard-go, the store and the project's data. Under emulation the images are those of busybox, the load is a request in two seconds, and no time is judged.
"""

import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from virtual import TOP, VirtualMachine, VirtualTest, selinux_denials
from harness import LAB, wait_for  # found by the path that virtual sets

sys.path.append(str(TOP / "tests/containers"))
with mock.patch.dict(os.environ):
    from growth import Growth, list_stand_ins
    from podman import REGISTRY, REGISTRY_ADDRESS, Registry
    from tunnels import capture, equip

PATIENCE_S = 200
MARKER = "a-plain-service's-page"
PREPARE = f"""printf '%s\\n' overlay bridge veth >/etc/modules-load.d/lab.conf; modprobe -a overlay bridge veth
    printf 'net.ipv4.conf.all.rp_filter=1\\nkernel.printk_ratelimit=0\\n' >/etc/sysctl.d/lab.conf; sysctl -qp /etc/sysctl.d/lab.conf
    printf '[[registry]]\\nlocation = "{REGISTRY}"\\ninsecure = true\\n' >/etc/containers/registries.conf.d/lab.conf
    echo {REGISTRY_ADDRESS} {REGISTRY} >>/etc/hosts
    echo "{MARKER}" >/srv/index.html
    printf '[Service]\\nExecStart=busybox httpd -f -p 7000 -h /srv\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/plain.service
    systemctl enable --now plain"""
# Each opens the plain service to the others in a way that does not cover a new interface.
FIREWALLD = """echo '<zone><interface name="eth0"/><service name="fleet"/><port protocol="tcp" port="7000"/></zone>' >/etc/firewalld/zones/lab.xml
    systemctl enable --now firewalld"""
UFW = """ufw allow ssh; ufw allow fleet; ufw allow in on eth0 to any port 7000; ufw --force enable; systemctl enable ufw"""
TRACES = "ip -o link; ip -4 rule; ip -6 rule; ip route show table all; nft list tables; ls /var/lib/fleet /run/fleet; ps -eo comm | grep ^fleet"
OF_THE_NETWORK = r"(?m)fleet0|fleet-ni?\d|\b4446\b|^44\d\d:|inet fleet$|^(fleet-net|net|network|spans)$"


class Guest(VirtualMachine):
    def exec(self, *command, **how):
        """In an admin's own domain of SELinux, podman labels its state so that no unit can use it."""
        return super().exec(*(("systemd-run", "--quiet", "--wait", "--pipe") if command[0] == "podman" else ()), *command, **how)


class Story:
    ttl_s = 60
    kernel_options = ()  # of vm1

    def test_from_one_machine_to_three_and_off(self):
        self.begin()
        self.turn_on()
        self.story.spread()
        self.story.deploy()
        self.reload_firewalls()
        self.drain_and_add_staging()
        self.cut_power_and_reboot()
        self.turn_off()
        self.finish()

    def boot(self, vm):
        """Without random addresses, QEMU translates each program only once, which halves the time."""
        vm.power_on("norandmaps", "systemd.default_timeout_start_sec=600", *(self.kernel_options if vm is self.vm else ()))

    def on_both(self, action):
        with ThreadPoolExecutor() as pool:
            list(pool.map(action, self.guests))

    def prepare(self, vm):
        self.boot(vm)
        self.install(vm)
        vm.sh(PREPARE)
        if vm is self.vm:
            self.guard()
        else:
            vm.sh(UFW)

    def begin(self):
        subprocess.run([LAB.parent / "make-root", "podman"], check=True)
        with mock.patch.dict(os.environ, LAB_RELEASE="podman"):
            self.guests = self.set_up(kind=Guest), self.add_vm(2, kind=Guest)
        self.vm.serve_dhcp(self.guests[1])
        [self.first] = self.cluster.machines
        self.story = Growth([self.first, *self.guests], patience_s=PATIENCE_S, pause_s=2)
        with ThreadPoolExecutor() as pool:
            prepared = pool.map(self.prepare, self.guests)
            equip(self.first)
            registry = Registry(self.cluster.lab)
            registry.introduce(self.first)
            for image in list_stand_ins():
                registry.push(*image)
            self.story.begin()
            list(prepared)
        self.on_both(self.join)

    def is_in_the_clear(self):
        """Each virtual machine's plain service answers both other machines. Was that seen on the wire?"""
        with capture(self.cluster.lab) as frames:
            for vm in self.guests:
                for client in {self.first, *self.guests} - {vm}:
                    self.assertEqual(client.exec("curl", "-sSm", "60", f"{vm.address}:7000").ok().strip(), MARKER)
        return MARKER.encode() in frames

    def assert_private(self):
        self.assertIn("3 machines", self.story.fleetctl("network", "on", "--timeout=300").ok())
        self.assertFalse(self.is_in_the_clear())

    def turn_on(self):
        refused = self.story.fleetctl("network", "on", "--timeout=300")
        self.assertEqual(refused.rc, 1, refused)
        self.assertNotIn("vm1", refused.err)
        self.assertTrue(self.is_in_the_clear())
        self.guests[1].sh(re.search(r"vm2: its firewall blocks input and forwarding.* With ufw, run '(.*?)'", refused.err)[1])
        self.assert_private()
        for vm in self.guests:
            self.assertIn("wireguard", vm.sh("ip -details link show fleet0"))

    def assert_all_replicas_answer(self):
        seen = set()
        wait_for(lambda: seen.add(self.story.page()[1]) or len(seen) == 3, PATIENCE_S, "nginx reaches each replica", pause_s=1)

    def reload_firewalls(self):
        self.on_both(lambda vm: vm.sh(self.reload if vm is self.vm else "ufw reload"))
        self.assert_all_replicas_answer()
        self.story.check_rows("reloaded")
        self.assert_private()

    def drain_and_add_staging(self):
        """Staging starts on one emulated processor, on which a check can then take a minute."""
        self.story.drain()
        self.first.exec("sed", "-i", "s/scale: 3/scale: 1/; s/^    healthcheck:$/&\\n      timeout: 5m/", "/root/units/compose.yaml").ok()
        self.story.add_staging()
        self.story.fleetctl("destroy", "staging-*").ok()

    def cut_power_and_reboot(self):
        """vm2 loses its power. Then both boot while the store is away."""
        self.guests[1].sh("sync")  # the test's own files
        self.story.cut_power()
        self.vm.exec("systemctl", "reboot")
        self.vm.await_off()
        self.first.end_daemon()
        self.on_both(self.boot)
        wait_for(lambda: not self.is_in_the_clear(), PATIENCE_S, "the tunnels are back", pause_s=5)
        self.first.begin_daemon()
        wait_for(lambda: len(self.cluster.machine_ids()) == 3, PATIENCE_S, "both are back", pause_s=2)
        self.story.fleetctl("apply", "--var", "TAG=2", "shop").ok()  # waits until the units that have booted serve
        self.story.fleetctl("rebalance").ok()
        wait_for(lambda: len(set(self.story.places("shop-web*").values())) == 3, PATIENCE_S, "each machine reports a replica", pause_s=2)
        self.assert_all_replicas_answer()
        self.story.check_rows("rebooted")
        self.assert_private()

    def turn_off(self):
        self.story.fleetctl("destroy", "shop-*").ok()
        self.story.fleetctl("network", "off", "--timeout=300").ok()
        for vm in self.guests:
            wait_for(lambda vm=vm: not re.search(OF_THE_NETWORK, vm.sh(TRACES)), PATIENCE_S,
                     f"{vm.name} has no trace of the network", pause_s=5)
        self.assertTrue(self.is_in_the_clear())


class Firewalld(Story, VirtualTest):
    reload = "firewall-cmd --reload"

    def guard(self):
        self.vm.sh(FIREWALLD)

    def finish(self):
        self.assertEqual(self.vm.sh("firewall-cmd --state"), "running\n")


class Selinux(Story, VirtualTest):
    kernel_options = ("security=selinux",)
    reload = "true"

    def guard(self):
        self.vm.relabel()
        self.since = self.vm.sh("date +%s").strip()

    def finish(self):
        self.assertEqual(self.vm.sh("getenforce"), "Enforcing\n")
        self.assertEqual(selinux_denials(self.vm, f"--since=@{self.since}"), [])

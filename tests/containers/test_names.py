# SPDX-License-Identifier: Apache-2.0
"""Names= in containers, and beside the real systemd-resolved and nscd. tests/functional/test_unit_names.py has the other services."""

import shutil
import subprocess

from harness import TOP, service, wait_for
from podman import PodmanTest, podman, write

DB = service(fleet_lines=["Port=5432", "PortCheck=false"])
RESOLVE = r"""#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int argc, char **argv) {
        struct addrinfo *found;
        return getaddrinfo(argv[1], NULL, NULL, &found) || puts(inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr)) < 0;
}
"""


class Names(PodmanTest):
    n_machines = 1

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.machine = cls.cluster.machines[0]
        cls.image = cls.registry.push("web:1")
        subprocess.run(["musl-gcc", "-static", "-xc", "-", "-o", cls.machine.root / "usr/bin/resolve-musl"], input=RESOLVE, text=True, check=True)
        # Debian 12's musl never asks over TCP.
        subprocess.run(["gcc", "-static", "-xc", "-", "-o", cls.machine.root / "usr/bin/resolve-glibc"], input=RESOLVE, text=True, check=True,
                       capture_output=True)

    def container(self, options, fleet="Names=true"):
        return (f"[Container]\nImage={self.image}\nVolume=/usr/bin/resolve-musl:/resolve:ro\nVolume=/usr/bin/resolve-glibc:/resolve-glibc:ro\n"
                f"{options}\n[Service]\nRestart=always\n[X-Fleet]\n{fleet}\n")

    def await_name(self, container, name, address):
        wait_for(lambda: podman(self.machine, "exec", f"systemd-{container}", "/resolve", name).strip() == address, 30, f"{container} resolves {name}")

    def address_of(self, container):
        return podman(self.machine, "inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", f"systemd-{container}").strip()

    def test_containers_and_pods_resolve_and_are_announced(self):
        machine = self.machine
        shutil.copy(TOP / "tests/functional/dns_tool.py", machine.root / "root")
        machine.exec("systemd-run", "--unit=upstream", "python3", "-S", "/root/dns_tool.py", "serve", "127.0.0.77", "192.0.2.7").ok()
        write(machine, "/etc/resolv.conf", "nameserver 127.0.0.77\nsearch one.test\noptions ndots:5\n")
        units = {
            "db.service": DB,
            "shop.network": "[Network]\nNetworkName=shop\n",
            "app.pod": "[Pod]\nPodName=app\n[X-Fleet]\nNames=true\nPort=80\n",
            "plain.container": self.container("Volume=/var/lib/plain:/data:U\nUser=7\nSysctl=net.ipv4.ip_unprivileged_port_start=0\n"
                                              "[Service]\nStateDirectory=plain", "Names=true\nPort=80\nHealthCheck=http /"),
            "shop.container": self.container("Network=shop.network\nNetworkAlias=till"),
            "host.container": self.container("Network=host"),
            "member.container": self.container("Pod=app.pod\n[Service]\nStateDirectory=member", "Names=true\nPort=80"),
        }
        for name, text in units.items():
            machine.put_unit(name, text)
        machine.fleetctl("submit", "shop.network").ok()
        machine.fleetctl("start", *(name for name in units if name != "shop.network"), timeout_s=120).ok()
        for container in ("plain", "shop", "host", "member"):
            self.await_name(container, "db.fleet.internal", machine.address)
            self.await_name(container, "example.test", "192.0.2.7")
        self.assertRegex(podman(machine, "exec", "systemd-plain", "cat", "/etc/resolv.conf"), "(?s)search one.test.*options ndots:5")
        self.assertRegex(podman(machine, "exec", "systemd-plain", "/resolve-glibc", "big.test."), r"^(192\.0\.2|198\.51\.100)\.")
        self.await_name("shop", "till", self.address_of("shop"))
        for name in ("app", "member"):
            self.await_name("host", f"{name}.fleet.internal", self.address_of("member"))
        self.assertFalse(machine.is_active("fleet-names.service"))
        self.assertEqual(machine.exec("stat", "-c", "%u", "/var/lib/plain").out, "7\n", "a command after the start would give it back to root")

        former = self.address_of("plain")
        self.await_name("shop", "plain.fleet.internal", former)
        podman(machine, "kill", "systemd-plain")
        wait_for(lambda: self.address_of("plain") not in ("", former), 30, "a new container")
        self.await_name("shop", "plain.fleet.internal", self.address_of("plain"))

        machine.exec("systemctl", "mask", "--now", "fleet-dns.service").ok()
        for _ in range(2):
            wait_for(lambda: machine.fleetctl("doctor").out.count("it is masked") == 5, 30, "the machine, three containers and the pod say so")
            machine.exec("systemctl", "restart", "fleet").ok()
        machine.exec("systemctl", "unmask", "fleet-dns.service").ok()
        self.await_name("plain", "db.fleet.internal", machine.address)

        machine.put_unit("bare.pod", "[Pod]\nPodName=bare\n")
        machine.put_unit("lost.container", self.container("Pod=bare.pod"))
        self.assertIn("add Names=true to the pod", str(machine.fleetctl("verify", "lost.container")))


class Resolved(PodmanTest):
    n_machines = 1

    def test_names_beside_resolved_and_nscd(self):
        machine = self.machines[0]

        def resolves(*prefix):
            return machine.address in machine.exec(*prefix, "getent", "ahostsv4", "db.fleet.internal").out

        def inside(unit):
            return "nsenter", "--mount", "--target", str(machine.main_pid(unit))

        # One service runs before they are installed, and one starts afterwards.
        self.cluster.start({"db.service": DB, "early.service": service(fleet_lines=["Names=true"])})
        write(machine, "/etc/systemd/resolved.conf.d/lab.conf", "[Resolve]\nFallbackDNS=\nLLMNR=no\nMulticastDNS=no\n")
        machine.exec("sh", "-ec", "cd /var/cache/apt/archives; dpkg --force-unsafe-io -i systemd-resolved_* libnss-resolve_* nscd_*", timeout_s=120).ok()
        machine.exec("systemctl", "start", "systemd-resolved", "nscd").ok()
        machine.exec("ln", "-sf", "../run/systemd/resolve/stub-resolv.conf", "/etc/resolv.conf").ok()
        self.assertIn("resolve [!UNAVAIL=return]", (machine.root / "etc/nsswitch.conf").read_text())
        self.cluster.start({"late.service": service(service_lines=["DynamicUser=yes"], fleet_lines=["Names=true"])})
        wait_for(lambda: resolves(*inside("early.service")), 30, "the early service resolves")
        self.assertTrue(resolves(*inside("late.service")))
        self.assertFalse(resolves())

        machine.exec("systemctl", "restart", "systemd-resolved", "nscd").ok()
        wait_for(lambda: resolves(*inside("early.service")) and resolves(*inside("late.service")), 30, "both resolve after the restart")

        machine.exec("systemctl", "stop", "nscd").ok()
        # With nss-resolve, a machine needs no server in its file. dnsmasq stands for the network's, with the line that fleet advises.
        machine.exec("dnsmasq", "-C", "/dev/null", "--bind-dynamic", "--no-resolv", "--host-record=short.one.test,192.0.2.7").ok()
        write(machine, "/etc/systemd/resolved.conf.d/server.conf", f"[Resolve]\nDNS={machine.address}\nDomains=one.test\n")
        machine.exec("sh", "-ec", ": >/etc/new; mv /etc/new /etc/resolv.conf; systemctl restart systemd-resolved").ok()
        wait_for(lambda: resolves(*inside("late.service")) and "192.0.2.7" in machine.exec(*inside("late.service"), "getent", "ahostsv4", "short").ok(), 30,
                 "the service has the servers and domains of systemd-resolved")

        machine.configure("host_names=true", ttl_s=self.ttl_s)
        wait_for(resolves, 30, "the machine resolves")
        machine.exec("systemctl", "restart", "systemd-resolved").ok()
        wait_for(resolves, 30, "the machine resolves after the restart")
        machine.configure(ttl_s=self.ttl_s)
        wait_for(lambda: not resolves() and "fleet-dns" not in machine.exec("ip", "link").ok(), 30, "it is undone")

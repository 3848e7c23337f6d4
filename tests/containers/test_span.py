# SPDX-License-Identifier: Apache-2.0
"""docs/reference/span.md: networks that span machines. One story, since its containers are costly to start."""

import json
import shutil
import subprocess
import time

from harness import TOP, wait_for
from podman import WEB_SERVER, podman, write
from test_names import RESOLVE
from tunnels import NetworkTest

SPANS = "[X-Fleet]\nSpan=true\n"
WHO = '#!/bin/sh\nprintf "\\r\\n%s" "$REMOTE_ADDR"\n'
TOOL = """
import http.client, json, os, socket, sys, time
from concurrent.futures import ThreadPoolExecutor

def get(where, path="/"):
    try:
        connection = http.client.HTTPConnection(where, timeout=3)
        connection.request("GET", path)
        return connection.getresponse().read().decode()
    except (OSError, http.client.HTTPException):
        return ""

verb, arguments = sys.argv[1], sys.argv[2:]
udp = socket.socket(type=socket.SOCK_DGRAM)
if verb == "get":
    print(json.dumps(list(ThreadPoolExecutor(16).map(lambda url: get(url.partition("/")[0], "/" + url.partition("/")[2]), arguments))))
elif verb == "load":
    while not os.path.exists("/run/enough"):
        print(get(arguments[0]) or "failed", flush=True)
        time.sleep(0.05)
elif verb == "echo":
    udp.bind(("", 7))
    while True:
        udp.sendto(arguments[0].encode(), udp.recvfrom(9)[1])
elif verb == "flow":
    udp.bind(("", int(arguments[1])))
    udp.settimeout(1)
    udp.sendto(b"?", (arguments[0], 7))
    print(udp.recv(99).decode())
"""


class Container:
    """Runs the machine's programs with the network and the resolv.conf of a container, which costs less than `podman exec`."""

    def __init__(self, machine, name):
        self.machine = machine
        facts = json.loads(podman(machine, "inspect", "--type=container", name))[0]
        self.pid, self.networks = facts["State"]["Pid"], facts["NetworkSettings"].get("Networks", {})
        self.enter = ["nsenter", f"--net=/proc/{self.pid}/ns/net", "unshare", "--mount", "sh", "-ec",
                      'mount --bind "$0" /etc/resolv.conf; exec "$@"', facts["ResolvConfPath"]]

    def exec(self, *command):
        return self.machine.exec(*self.enter, *command)

    def address(self, network):
        return self.networks[network]["IPAddress"]

    def resolve(self, name):
        return self.exec("getent", "ahostsv4", name).out.partition(" ")[0]


def tool(*arguments):
    return "python3", "-S", "/root/tool.py", *arguments


def get(sender, *urls):
    return json.loads(sender.exec(*tool("get", *urls)).ok())


class Span(NetworkTest):
    n_machines = 3
    store_apart = True
    options = {"m1": ["keep_schedule=true"], "m2": ["keep_schedule=true"]}

    def push(self, name, before=""):
        return self.registry.push(name, {"/www/cgi-bin/who": WHO}, f"{before}httpd -p 81 -h /www; {WEB_SERVER}")

    def apply(self, units):
        first = self.machines[0]
        for name, text in units.items():
            write(first, "/root/units/all/" + name, text)
        return first.fleetctl("apply", "all", timeout_s=300)

    def replicas(self):
        found = [(self.cluster.placed_on(f"web@{i}.container"), f"systemd-web_{i}") for i in (1, 2)]
        return [Container(*place) for place in found]

    def begin(self):
        m1, m2, m3 = self.machines
        for machine in *self.machines, self.registry.machine:
            write(machine, "/root/tool.py", TOOL)
        shutil.copy(TOP / "tests/functional/dns_tool.py", self.registry.machine.root / "root")
        self.registry.machine.exec("systemd-run", "python3", "-S", "/root/dns_tool.py", "serve", self.registry.machine.address, "192.0.2.7").ok()
        for machine in m1, m2:
            write(machine, "/etc/resolv.conf", f"nameserver {self.registry.machine.address}\nsearch one.test\n")
        networks = {"shop.network": "[Network]\nNetworkName=shop\n" + SPANS,
                    "back.network": "[Network]\nNetworkName=back\nInternal=true\n" + SPANS,
                    "stage.network": "[Network]\nNetworkName=stage\nOptions=isolate=true\n" + SPANS}
        self.assertIn("fleetctl network on", self.apply(networks).err)
        self.network_on()

        def container(name, machine, lines, fleet=""):
            return (f"[Container]\nImage={self.push(name + ':1')}\n{lines}\n[Service]\nRestart=always\n"
                    f"[X-Fleet]\nMachineMetadata=hostname={machine}\n{fleet}\n")

        self.web = "[Container]\nImage={}\nNetwork=shop.network:alias=web\n[Service]\nRestart=always\n[X-Fleet]\nConflicts=web@*\nPortCheck=true\n"
        m1.fleetctl("drain", "m3").ok()
        self.addCleanup(m1.fleetctl, "undrain", "m3")
        web = self.web.format(self.push("web:1"))
        self.apply({
            "web@1.container": web, "web@2.container": web,
            "db.container": container("db", "m2", "Network=back.network\nContainerName=DB\nPublishPort=8070:81", "Port=80\nDomain=db.test"),
            "app.container": container("app", "m1", "Network=back.network\nNetwork=shop.network\nNetworkAlias=app.example.org\nPublishPort=8080:80",
                                       "WaitFor=db.container"),
            "stage.pod": "[Pod]\nNetwork=stage.network\nNetworkAlias=web\nPublishPort=8090:80\n[X-Fleet]\nMachineMetadata=hostname=m2\n",
            "stage-web.container": container("stage", "m2", "Pod=stage.pod"),
        }).ok()
        self.assertEqual(self.cluster.active_on("shop.network"), set(), "a network needs no machine of its own")
        self.app, self.db, self.stage = Container(m1, "systemd-app"), Container(m2, "DB"), Container(m2, "systemd-stage-infra")
        wait_for(lambda: get(self.app, "web", "db") == ["web:1", "db:1"], 30, "the names lead to the containers")

    def check_refusals(self):
        m1 = self.machines[0]
        self.assertRegex(m1.fleetctl("network", "off").err, r"off: \S+ has Span=true.*--spread=false")
        self.assertIn("Nothing was destroyed", m1.fleetctl("destroy", "shop.network").err)
        self.assertIn("Span= cannot be changed", self.apply({"shop.network": "[Network]\nNetworkName=shop\n"}).err)
        write(m1, "/root/units/all/shop.network", "[Network]\nNetworkName=shop\n" + SPANS)

    def check_names(self):
        m1, app, stable = self.machines[0], self.app, self.app.resolve("web")
        subprocess.run(["musl-gcc", "-static", "-xc", "-", "-o", m1.root / "usr/bin/resolve-musl"], input=RESOLVE, text=True, check=True)
        self.assertEqual(app.exec("resolve-musl", "WEB").ok().strip(), stable)
        self.assertIn("404", app.exec("env", "GODEBUG=netdns=go", "podman", "search", "--tls-verify=false", "web:80/any").err)
        for name, address in ("web.", stable), ("db.", app.resolve("db")):  # as nginx asks
            self.assertIn(f"Address: {address}\n", app.exec("busybox", "nslookup", "-type=a", name).ok())
        replicas = self.replicas()
        self.assertEqual(get(replicas[1], "app.example.org", "systemd-app", "db"), ["app:1", "app:1", ""])
        self.assertEqual(get(app, "systemd-web_1", "systemd-web_2"), ["web:1"] * 2)
        self.assertEqual(get(self.stage, "web", "systemd-stage"), ["stage:1"] * 2)

        self.assertEqual([sender.resolve("www.example.org") for sender in (app, self.db)], ["192.0.2.7", ""])
        self.assertIn("one.test", app.exec("cat", "/etc/resolv.conf").ok())
        self.assertEqual(app.resolve("db.fleet.internal"), self.db.address("back"))
        self.assertIn(app.address("back"), get(app, "db/cgi-bin/who")[0], "the sender keeps its address")
        self.assertEqual(self.db.resolve("db"), self.db.address("back"), "a program can listen on its own name")
        self.assertIn(self.db.address("back") + "\tdb\n", podman(self.db.machine, "exec", "DB", "cat", "/etc/hosts"))

        for is_filtered in "1", "0":
            m1.exec("sh", "-c", f"echo {is_filtered} >/proc/sys/net/bridge/bridge-nf-call-iptables")
            for sender in app, next(replica for replica in replicas if replica.machine is m1):
                self.assertEqual(get(sender, *["web"] * 4), ["web:1"] * 4, "also on the sender's own bridge")

    def check_matrix(self):
        m1, m2, m3 = self.machines
        image, outsider = self.push("plain:1"), self.registry.machine
        m2.exec("sh", "-c", "echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables")  # or no container reaches its own published port
        for machine in m1, m3:
            podman(machine, "run", "-d", "--name=plain", "--publish=8060:80", image)
        plain, lone = Container(m1, "plain"), Container(m3, "plain")
        m2.exec("systemd-run", "--unit=service", "busybox", "httpd", "-f", "-p", "8050", "-h", "/etc").ok()
        outsider.exec("ip", "route", "add", self.app.address("shop"), "via", m1.address).ok()
        targets = {
            "shop": self.app.address("shop") + ":81", "back": self.db.address("back") + ":81", "stage": self.stage.address("stage") + ":81",
            "name": self.app.resolve("web") + ":81",
            "published": f"{m1.address}:8080", "stage-published": f"{m2.address}:8090", "back-published": f"{m2.address}:8070",
            "plain-published": f"{m1.address}:8060", "service": f"{m2.address}:8050/hostname",
        }
        public = {"published", "stage-published", "plain-published", "service"}
        replica = next(replica for replica in self.replicas() if replica.machine is m2)
        rows = {
            "app": (self.app, public | {"shop", "back", "name"}), "web": (replica, public | {"shop"}), "db": (self.db, {"back"}),
            "stage": (self.stage, public | {"stage"}), "plain": (plain, public), "lone": (lone, public), "outsider": (outsider, public),
            **{machine.name: (machine, public | {"shop", "back", "stage"}) for machine in self.machines},
        }
        for name, (sender, expected) in rows.items():
            asked = {key: url for key, url in targets.items() if (name, key) != ("web", "name")}  # its machine has its own
            self.assertEqual({key for key, page in zip(asked, get(sender, *asked.values())) if page}, expected, name)
        self.assertEqual(get(self.app, plain.address("podman") + ":81"), [""])

        self.db.exec("ip", "route", "add", "default", "via", self.db.networks["back"]["Gateway"]).ok()
        self.assertEqual(get(self.db, targets["published"], outsider.address + "/v2/"), ["", ""], "Internal=true needs no help from the container")
        self.assertEqual(m2.exec("systemctl", "list-units", "--no-legend", "fleet-forward-*").ok(), "")
        self.assertIn(self.db.address("back"), m1.fleetctl("list-endpoints", "db").ok())
        for machine in m1, m3:
            podman(machine, "rm", "-f", "-t0", "plain")

    def check_shared_number(self):
        """As after a restore: m1 hears that the database, at the same address, is in another network."""
        rename = 'cd /run/fleet/names; sed -i "/ db[ ,]/s/ $0 / $1 /" $(grep -l " $0 " *.net)'
        for names, page in (("back.network", "other.network"), ""), (("other.network", "back.network"), "db:1"):
            self.machines[0].exec("sh", "-ec", rename, *names).ok()
            wait_for(lambda: get(self.app, self.db.address("back")) == [page], 30, f"the database is in {names[1]}")

    def check_update_and_drain(self):
        m1, m2, m3 = self.machines
        stable = self.app.resolve("web")
        m1.exec("systemd-run", "--unit=load", "-pStandardOutput=file:/run/load", *self.app.enter[:2], *tool("load", stable)).ok()
        web = self.web.format(self.push("web:2", before="sleep 6; "))  # longer than its healthy period and the other's notice
        self.apply({"web@1.container": web, "web@2.container": web}).ok()
        m1.fleetctl("undrain", "m3").ok()
        m1.fleetctl("drain", "m2").ok()
        wait_for(lambda: "systemd-web" not in podman(m2, "ps"), 60, "the old copy has stopped", pause_s=0.5)
        self.assertEqual([get(replica, "127.0.0.1") for replica in self.replicas() if replica.machine is m3], [["web:2"]], "its successor listens")
        m1.fleetctl("undrain", "m2").ok()
        m1.exec("touch", "/run/enough").ok()
        self.assertEqual(set(m1.exec("cat", "/run/load").ok().split()), {"web:1", "web:2"})
        self.assertEqual(self.app.resolve("web"), stable)

    def check_power_cut(self):
        m1, m2, m3 = self.machines
        stable = self.app.resolve("web")
        for replica in self.replicas():
            replica.machine.exec("systemd-run", *replica.enter[:2], *tool("echo", replica.machine.name)).ok()

        def flow_is_at(name, port):
            return self.app.exec(*tool("flow", stable, port)).out.strip() == name

        port = next(port for port in range(7000, 7030) if flow_is_at("m3", port))
        m3.power_off()
        began = time.monotonic()
        wait_for(lambda: flow_is_at("m1", port), 60, "a flow of UDP that goes on has turned to the other replica")
        self.assertEqual(get(self.app, *[stable] * 4), ["web:2"] * 4)
        print(f"      the name served again {time.monotonic() - began:.1f} s after a power cut, with agent_ttl={self.ttl_s}")
        m3.power_on()
        self.cluster.wait_active("web@1.container", "web@2.container", timeout_s=90)

    def check_without_store(self):
        m1, m2, m3 = self.machines
        stable, before = self.app.resolve("db"), self.db.networks["back"]
        wait_for(lambda: all(b" db back.network" in (m.root / "var/lib/fleet/schedule").read_bytes() for m in (m1, m2)), 30, "saved")
        self.cluster.members[0].stop()
        self.check_lost_replica()
        m1.end_daemon()
        podman(m2, "kill", "DB")
        wait_for(lambda: Container(m2, "DB").pid not in (0, self.db.pid), 30, "it has returned")
        after = Container(m2, "DB").networks["back"]
        self.assertEqual((after["IPAddress"], after["MacAddress"]), (before["IPAddress"], before["MacAddress"]))
        wait_for(lambda: get(self.app, stable, "db") == ["db:1"] * 2, 30, "it is reached again")

        m1.exec("nft", "flush", "ruleset").ok()
        wait_for(lambda: get(self.app, stable) == ["db:1"], 30, "the rules are back")
        wait_for(lambda: get(m3, f"{m1.address}:8080") == ["app:1"], 30, "so are podman's")

        m2.power_off()
        m2.power_on()
        wait_for(lambda: get(self.app, stable) == ["db:1"], 90, "the database has its address after a boot")
        m1.power_off()
        m1.power_on()
        wait_for(lambda: m1.is_active("app.service"), 90, "it starts before WaitFor= would give up")
        app = Container(m1, "systemd-app")
        wait_for(lambda: get(app, "db") == ["db:1"], 30, "the names are those from before the boot")
        self.cluster.members[0].start()
        self.cluster.wait_for_machines(self.machines, timeout_s=60)

    def check_lost_replica(self):
        """No store says that its machine is gone."""
        lost = next(machine for machine in self.machines[1:] if "systemd-web" in podman(machine, "ps"))
        stable = self.app.resolve("web")
        lost.cut()
        wait_for(lambda: get(self.app, *[stable] * 4) == ["web:2"] * 4, 60, "the name leads only to the other replica")
        lost.heal()

    def end(self):
        m1 = self.machines[0]
        m1.fleetctl("destroy", "*", timeout_s=180).ok()
        m1.fleetctl("network", "off").ok()
        for machine in self.machines:
            traces = "ip link; nft list ruleset; podman network ls; ls -d /run/fleet/spans /var/lib/fleet/network"
            wait_for(lambda: "fleet" not in machine.exec("sh", "-c", traces).out, 30, "nothing is left")

    def test_containers_reach_their_own_networks_by_stable_names(self):
        self.begin()
        self.check_refusals()
        self.check_names()
        self.check_matrix()
        self.check_shared_number()
        self.check_update_and_drain()
        self.check_power_cut()
        self.check_without_store()
        self.end()

# SPDX-License-Identifier: Apache-2.0
"""Units that 2.4.0 has started run on through the upgrade, and then have the safe defaults. Run it like test_upgrade.py; the containers need
`tests/lab/make-root podman`, too."""

import os
import sys
import unittest
from unittest import mock

from harness import TOP, Cluster, keep_journals_if_failed, service, wait_for
from upgrading import TTL_S, former_root, upgrade

sys.path.append(str(TOP / "tests/containers"))
QUICK = ["HealthyFor=1s", "UpdateTimeout=20s"]


class Story(unittest.TestCase):
    """All units begin on m1."""

    def make_cluster(self):
        self.cluster = Cluster(former_root(), 2, ttl_s=TTL_S, store="served")
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.m1, self.m2 = self.cluster.machines
        self.do("drain", "--wait", "m2").ok()

    def do(self, *arguments):
        return self.m1.fleetctl(*arguments, timeout_s=300)

    def replace(self, name, text):
        self.m1.exec("sh", "-ec", 'rm -rf /root/new; mkdir /root/new; cat >"/root/new/$0"', name, stdin=text).ok()
        return self.do("apply", "/root/new")

    def announced(self):
        return {key.rpartition("/")[2] for key in self.cluster.records() if key.startswith("endpoint/")}

    def observe(self, services):
        """A record that was deleted and written again, however briefly, has another creation revision."""
        records = self.cluster.records("create_revision")
        return ({key: created for key, created in records.items() if key.startswith(("endpoint/", "schedule/"))},
                {name: self.m1.show(name, "ActiveState", "MainPID", "InvocationID") for name in services}, self.m2.unit_files())

    def upgrade_all(self, services, with_data):
        """Nothing is restarted, moved or withdrawn, up to when the cluster knows the data of these units and has come to rest."""
        self.do("undrain", "m2").ok()
        self.assertEqual(set(self.m1.active_services(services)), set(services))
        before = self.observe(services)
        for machine in self.m1, self.m2:
            upgrade(self.cluster, machine)
        for name in with_data:
            wait_for(lambda: name in self.do("data", "list").ok(), 30, f"the data of {name} is known")
        self.cluster.wait_still()
        self.assertEqual(self.observe(services), before)

    def drain(self, moving, staying):
        """Those that stay keep their processes."""
        before = self.m1.active_services(staying)
        self.do("drain", "m1").ok()
        wait_for(lambda: len(self.m2.active_services(moving)) == len(moving) and not self.m1.active_services(moving), 60, f"{moving} have moved")
        self.cluster.wait_still()
        self.assertEqual((self.m1.active_services(staying), self.m2.active_services(staying)), (before, {}))
        self.assertEqual(len(before), len(staying))


class Services(Story):
    units = {
        "listens.service": service("/usr/bin/python3 -m http.server --directory /var/empty 8001", fleet_lines=["Port=8001", *QUICK]),
        "silent.service": service(fleet_lines=["Port=8002", *QUICK]),
        "state.service": service(service_lines=["StateDirectory=state", "ExecStartPre=sh -c 'echo row >>%S/state/rows'"]),
        "bound.service": service("/bin/sh -c 'echo row >>/mnt/rows; exec sleep infinity'", service_lines=["BindPaths=/srv/bound:/mnt"]),
        "shared.service": service(service_lines=["ExecStartPre=sh -c 'echo start %H >>/lab/shared'", "ExecStopPost=sh -c 'echo stop %H >>/lab/shared'"],
                                  fleet_lines=["Data=shared", *QUICK]),
        "misspelt.service": service(fleet_lines=["Exclusiv=true", *QUICK]),
        "backed.service": service(service_lines=["StateDirectory=backed"], fleet_lines=["Data=local", "Backup=2099-01-01"]),
    }

    def test_services_get_the_safe_defaults(self):
        self.make_cluster()
        for machine in self.m1, self.m2:
            machine.exec("mkdir", "-p", "/srv/bound", "/root/units/site").ok()
        self.cluster.start(self.units).ok()
        self.m1.put_unit("site/fleet.set", "site\nLOGIN=none\n")
        self.m1.put_unit("site/site.service", service(service_lines=["Environment=LOGIN={{LOGIN}}"], fleet_lines=QUICK))
        self.do("apply", "--var", "LOGIN=required", "site").ok()
        wait_for(lambda: self.announced() == {"listens.service", "silent.service"}, what="2.4.0 announces both")

        self.upgrade_all([*self.units, "site.service"], ["state.service", "bound.service"])
        self.check_refusals()
        self.check_ports()
        self.drain(["listens.service", "shared.service", "misspelt.service", "site.service"], ["state.service", "bound.service", "backed.service"])
        self.assertEqual(self.m1.exec("cat", "/lab/shared").ok().splitlines(), ["start m1", "stop m1", "start m2"])
        self.do("restart", "state.service", "bound.service").ok()
        wait_for(lambda: self.m1.exec("cat", "/var/lib/state/rows", "/srv/bound/rows").ok() == "row\n" * 4, what="both have their rows")

    def check_refusals(self):
        """They apply to new content, and leave the stored one running."""
        names = ["shared.service", "misspelt.service", "backed.service", "site.service"]
        before = self.m1.active_services(names)
        for name, word in ("shared.service", "Exclusive="), ("misspelt.service", "Exclusiv"), ("backed.service", "backup-repository"):
            result = self.replace(name, self.units[name].replace("infinity", "9999"))
            self.assertTrue(result.rc != 0 and word in result.err, result)
        result = self.do("apply", "site")
        self.assertTrue(result.rc != 0 and "LOGIN" in result.err, result)
        self.assertEqual(self.m1.active_services(names), before)

    def check_ports(self):
        result = self.replace("listens.service", service(fleet_lines=["Port=8001", "HealthyFor=1s", "UpdateTimeout=2s"]))
        self.assertEqual(result.rc, 1, result)
        self.assertIn("http.server", self.do("cat", "listens.service").ok())
        self.do("stop", "silent.service").ok()
        self.do("start", "silent.service").ok()
        wait_for(lambda: self.announced() == {"listens.service"}, what="only the unit that listens is announced")
        self.do("destroy", "silent.service").ok()


class Containers(Story):
    def test_containers_get_the_safe_defaults(self):
        # The module chooses the root with podman for all later labs.
        self.enterContext(mock.patch.dict(os.environ))
        from podman import WEB_SERVER, Registry, podman

        self.make_cluster()
        registry = Registry(self.cluster.lab)
        for machine in self.m1, self.m2:
            registry.introduce(machine)
        plain = registry.push("plain:1", script=f"[ ! -d /data ] || echo row >>/data/rows; {WEB_SERVER}")
        with_volume = registry.push("volume:1", script=f"echo row >>/data/rows; {WEB_SERVER}", volumes=["/data"])
        moving = registry.push("moving:latest", {"/build": "first"})

        def container(image, *lines, fleet_lines=QUICK):
            return "\n".join(["[Container]", f"Image={image}", "Network=none", *lines, "[X-Fleet]", *fleet_lines, ""])

        def checked(command, port, fleet_lines=QUICK):
            return container(plain, f"PublishPort={port}:80", f"HealthCmd={command}", fleet_lines=[f"Port={port}", *fleet_lines]).replace("Network=none\n", "")

        units = {"good": checked("true", 8001), "never": checked("false", 8002), "image": container(with_volume),
                 "anonymous": container(plain, "Volume=/data"), "moving": container(moving)}
        for name, text in units.items():
            self.m1.put_unit(f"{name}.container", text)
        self.do("start", *(f"{name}.container" for name in units)).ok()
        wait_for(lambda: self.announced() == {"good.container", "never.container"}, 30, "2.4.0 announces both")
        registry.push("moving:latest", {"/build": "second"})

        self.upgrade_all([f"{name}.service" for name in units], ["image.container", "anonymous.container"])
        self.assertIn("never.container", self.do("doctor").out)
        self.do("destroy", "never.container").ok()
        result = self.replace("good.container", checked("false", 8001, ["HealthyFor=1s", "UpdateTimeout=5s"]))
        self.assertEqual(result.rc, 1, result)
        self.assertIn("HealthCmd=true", self.do("cat", "good.container").ok())

        self.drain(["good.service", "moving.service"], ["image.service", "anonymous.service"])
        self.assertEqual(podman(self.m2, "exec", "systemd-moving", "cat", "/build"), "first")
        self.do("restart", "image.container", "anonymous.container").ok()
        for name in "image", "anonymous":
            wait_for(lambda: podman(self.m1, "exec", f"systemd-{name}", "cat", "/data/rows") == "row\n" * 2, what=f"{name} has its rows")

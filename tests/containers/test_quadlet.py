# SPDX-License-Identifier: Apache-2.0
"""Quadlet files as units, with the machine's own podman."""

import re
import shutil

from harness import service, wait_for
from podman import REGISTRY, WEB_SERVER, PodmanTest, podman, write

HEALTH = ["HealthCmd=test -e /healthy", "HealthInterval=1s", "Notify=healthy"]


def container(image, *lines):
    return "\n".join(["[Container]", f"Image={image}", *lines, ""])


def containers(machine):
    """Return name -> (image, ID) of all containers, running or not."""
    rows = map(str.split, podman(machine, "ps", "--all", "--format={{.Names}} {{.Image}} {{.ID}}").splitlines())
    return {name: tuple(rest) for name, *rest in rows}


def names(machine, kind):
    return set(podman(machine, kind, "ls", "--format={{.Name}}").split())


class QuadletTest(PodmanTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.good = cls.registry.push("web:1", {"/healthy": ""}, script=f"echo hello $WHO; {WEB_SERVER}")

    def apply(self, files, machine=None):
        """Make the folder these files, and apply it."""
        machine = machine or self.machines[0]
        shutil.rmtree(machine.root / "srv/infra", ignore_errors=True)
        for name, text in files.items():
            write(machine, f"/srv/infra/{name}", text)
        return machine.fleetctl("apply", "--healthy-for=0", "/srv/infra", timeout_s=120)

    def assert_fails(self, result, pattern):
        self.assertEqual(result.rc, 1, result)
        self.assertRegex(result.out + result.err, pattern)


class QuadletLife(QuadletTest):
    without_podman = ("m2",)

    def test_verify_asks_the_generator_and_prints_no_values(self):
        for lines, finding in (("Hostname=secret", "podman refuses it: .*'Hostname'"), ("Pod=secret", r"podman refuses it: pod \.\.\. "),
                               ("ExposeHostPort=a secret", "podman refuses it: .*port"), ("Network=shopp.network", "it names shopp.network"),
                               ("[Service]\nRestrat=secret", "in its service: .*Restrat"), ("Exec=secret%z", "in its service: ExecStart=: ")):
            write(self.machines[0], "/srv/faulty/a.container", container(self.good, lines))
            for path in ("/srv/faulty", "/srv/faulty/a.container"):
                result = self.machines[0].fleetctl("verify", path)
                self.assert_fails(result, f"(?m)^/srv/faulty/a.container: {finding}")
                self.assertNotIn("secret", result.err)
        write(self.machines[0], "/srv/a@.volume", "[Volume]\n")
        self.machines[0].fleetctl("verify", "/srv/a@.volume").ok()
        write(self.machines[1], "/srv/a.container", container(self.good))
        self.assertIn("podman's generator is not installed here", self.machines[1].fleetctl("verify", "/srv/a.container").err)

    def test_a_container_takes_along_what_it_names_and_leaves_only_its_volume(self):
        host, fleetctl = self.machines[0], self.machines[0].fleetctl
        podman(host, "network", "create", "own")
        self.apply({
            "web@.container": container("web.image", "Network=app.network", "Volume=data@%i.volume:/data", *HEALTH, "[X-Fleet]", "Instances=2"),
            "web@1.container.d/who.conf": "[Container]\nEnvironmentFile=who.env\n[X-Fleet]\nFile=../who.env\n",
            "who.env": "WHO=anna\n",
            "web.image": f"[Image]\nImage={self.good}\n",
            "app.network": "[Network]\n",
            "data@.volume": "[Volume]\n",
        }).ok()
        fleetctl("verify", "/srv/infra").ok()
        fleetctl("plan", "--exit-code", "/srv/infra").ok()
        self.assertEqual(podman(host, "ps", "--filter=network=systemd-app", "--format={{.Status}}").count("(healthy)"), 2)
        podman(host, "exec", "systemd-web_2", "rm", "/healthy")
        wait_for(lambda: "Last health check: unhealthy" in fleetctl("status", "web@2.container").ok(), 30)
        wait_for(lambda: "Last health check: healthy" in fleetctl("status", "web@1.container").ok(), 30)
        self.assertIn("unhealthy", str(host.api("GET", "/fleet/v1/status?units=web@2.container&health=true").body))
        wait_for(lambda: "hello anna" in fleetctl("journal", "--lines=50", "web@1.container").ok())
        self.assertRegex(fleetctl("journal", "--lines=50", "web@*").ok(), r"web@1.container .*hello anna")

        # Neither a new daemon nor a change by hand touches what runs.
        before, file = containers(host), host.root / "run/fleet/units/web@1.service"
        host.exec("systemctl", "restart", "fleet").ok()
        self.cluster.wait_for_machines(self.machines)
        file.write_text(file.read_text() + "# by hand\n")
        wait_for(lambda: "by hand" not in file.read_text(), 30)
        self.assertEqual(containers(host), before)

        fleetctl("destroy", "web@1.container").ok()
        newer = self.registry.push("web:2", {"/healthy": ""})
        host.put_unit("web.image", f"[Image]\nImage={newer}\n")
        fleetctl("submit", "--replace", "web.image").ok()
        fleetctl("restart", "web@2.container").ok()
        self.assertEqual(podman(host, "exec", "systemd-web_2", "cat", "/www/index.html"), "web:2")
        fleetctl("destroy", "web@2.container").ok()
        self.assertEqual(containers(host), {})
        wait_for(lambda: names(host, "network") == {"podman", "own"}, 30)
        self.assertEqual(names(host, "volume"), {"systemd-data_1", "systemd-data_2"})
        self.assertEqual([*host.root.glob("run/fleet/quadlet/*"), *host.root.glob("run/systemd/system/fleet-*[!@].*")], [])  # templates stay

    def test_instances_name_each_other_by_specifiers(self):
        host, two = self.machines[0], ["[X-Fleet]", "Instances=2"]
        side = container(self.good, "Network=web@%i.container", "Entrypoint=sleep", "Exec=999", "PodmanArgs=--stop-timeout=0", *two)
        self.apply({
            "web@.container": container(self.good, "Network=%p@%i.network", "[Unit]", "Requires=%p@%i.network", *two),
            "web@2.container.d/name.conf": "[Container]\nContainerName=%p-%i\n",
            "web@.network": "[Network]\nNetworkName=%p-%i\n",
            "side@.container": side,
        }).ok()
        host.fleetctl("verify", "/srv/infra").ok()
        spaces = [podman(host, "exec", name, "readlink", "/proc/1/ns/net") for name in ("systemd-web_1", "web-2", "systemd-side_1", "systemd-side_2")]
        self.assertEqual(spaces[:2], spaces[2:])
        self.assertNotEqual(spaces[0], spaces[1])

        # podman cannot refer to a name that only systemd can tell.
        write(host, "/srv/infra/web@2.container.d/name.conf", "[Container]\nContainerName=web-%H\n")
        self.assert_fails(host.fleetctl("verify", "/srv/infra"), "side@.container: podman refuses it: cannot get the resource name")

    def test_a_machine_without_podman_gets_no_container_and_runs_nothing_for_them(self):
        host, bare = self.machines
        self.assertEqual(host.fleetctl("list-machines", "--fields=facts").ok().count("podman=5."), 1)
        self.assert_fails(self.cluster.start({"web.container": container(self.good, "[X-Fleet]", f"MachineID={bare.id}")}), "has no podman")
        self.assertFalse((bare.root / "run/fleet/quadlet").exists())
        wait_for(lambda: not bare.exec("pgrep", "--parent", bare.daemon_pid()).out)  # a periodic job may be running

    def test_the_hinted_files_work_for_the_containers_user_on_a_noexec_run(self):
        host, script = self.machines[0], "#!/bin/sh\necho ran\n"
        host.exec("mount", "-o", "remount,bind,noexec", "/run").ok()
        self.addCleanup(host.exec, "mount", "-o", "remount,bind,exec", "/run")
        unit = container(self.good, "User=1000", "RunInit=true", "Exec=sleep 1000", "EnvironmentFile=.env", "Volume=./conf/a.conf:/a.conf:ro",
                         "Volume=./hook.sh:/hook.sh", "Mount=type=bind,src=./site/bin,dst=/b", "Volume=./own:/own:U", "[X-Fleet]", "Data=disposable")
        files = {".env": "WHO=anna\n", "conf/a.conf": "a\n", "hook.sh": script, "site/bin/.d/run": script + "\n", "own/d/x": "1\n"}
        for name, text in {**files, "user.container": unit}.items():
            write(host, f"/srv/hinted/{name}", text)
        unit += "\n".join(re.findall(r"add (File=\S+) to", host.fleetctl("verify", "/srv/hinted").err)) + "\n"
        self.assertEqual(unit.count("File="), 6)

        for x in ("1\n", "2\n"):
            result = self.apply({**files, "own/d/x": x, "user.container": unit})
            self.assertNotIn("File=", result.err)
            result.ok()
            said = podman(host, "exec", "systemd-user", "sh", "-ec", "echo $WHO; cat /a.conf /own/d/x; /hook.sh; /b/.d/run; test ! -x /a.conf")
            self.assertEqual(said.split(), ["anna", "a", x.strip(), "ran", "ran"])
        folder = host.root / "run/fleet/files/user.service"
        self.assertEqual([path.stat().st_mode & 0o777 for path in (folder.parent, folder / ".env")], [0o700, 0o600])
        host.fleetctl("destroy", "user.container").ok()
        wait_for(lambda: not folder.exists(), what="its files are gone")

    def test_a_failed_pull_does_not_touch_a_global_container(self):
        self.apply({"all.container": container(self.good, "[X-Fleet]", "Global=true")}).ok()
        before = containers(self.machines[0])
        self.assert_fails(self.apply({"all.container": container(f"{REGISTRY}/web:none", "[X-Fleet]", "Global=true")}), "cannot pull")
        self.assertEqual(containers(self.machines[0]), before)

    def test_a_pull_that_needs_the_services_environment(self):
        image, start = self.registry.push("web:own"), self.cluster.start
        write(self.machines[0], "/etc/proxy.env", "NO_PROXY=*\n")
        environment = ["[Service]", "Environment=HTTP_PROXY=127.0.0.1:1 HTTPS_PROXY=127.0.0.1:1", "EnvironmentFile=/etc/proxy.env"]
        self.assert_fails(start({"early.container": container(image, "PodmanArgs=--retry=0", *environment)}), "cannot pull .*see Images in fleet.unit")
        self.cluster.fleetctl("destroy", "early.container").ok()  # it would start once the image is there
        start({"late.container": container(image, "Pull=never", "PodmanArgs=--pull=missing", *environment)}).ok()

    def test_a_service_waits_for_the_alias_of_a_container(self):
        """The container's file arrives later, since its service has to be generated."""
        self.cluster.start({
            "db.container": container(self.good, "ServiceName=store", "[Install]", "Alias=sql.service"),
            "app.service": "[Unit]\nRequires=sql.service store.service\nAfter=sql.service\n" + service(fleet_lines=["MachineOf=db.container"]),
        }).ok()
        self.assertEqual(self.machines[0].show("sql.service", "Id"), "db.service")
        self.assertEqual(self.machines[0].show("store.service", "Id"), "db.service")
        self.assertEqual(list(containers(self.machines[0])), ["systemd-store"])
        self.cluster.start({"db@1.container": container(self.good, "ServiceName=store@")}).ok()
        self.assertEqual(self.machines[0].show("store@1.service", "Id"), "db@1.service")
        self.machines[0].put_unit("db@1.container", container(self.good, "ServiceName=store@", "Label=a=b"))
        self.machines[0].fleetctl("start", "--replace", "db@1.container").ok()
        self.assert_fails(self.cluster.start({"x.container": container(self.good, "ServiceName=app")}), "another unit has the name")
        self.cluster.fleetctl("destroy", "app.service", "db.container", "db@1.container").ok()
        wait_for(lambda: not list(self.machines[0].root.glob("run/systemd/system/store*")), what="the aliases are gone")

    def test_what_keeps_a_container_from_starting_is_told(self):
        start = self.cluster.start
        self.assert_fails(start({"typo.container": container(self.good, "Colour=red")}), "podman refuses it: .*Colour")
        self.assert_fails(start({"typo.service": service()}), "typo.container is the same service")
        self.assert_fails(start({"web.container": container(self.good, "Network=late.network", "Volume=late.volume:/data",
                                                            "[X-Fleet]", "MachineMetadata=podman>=5")}), "names late.network")
        start({"late.network": "[Network]\n", "late.volume": "[Volume]\nLabel=a=b\n"}).ok()
        self.cluster.wait_active("web.container", timeout_s=60)

        # The network's service stays active, and systemd starts the container without fleetd, as for a timer.
        host = self.machines[0]
        host.exec("systemctl", "stop", "web.service").ok()
        podman(host, "network", "prune", "--force", "--filter=label=fleet.unit")
        self.assertNotIn("systemd-late", names(host, "network"))
        wait_for(lambda: host.show("fleet-data-note@web.service", "ActiveState") == "inactive", what="the volume is known to have no data")
        podman(host, "volume", "rm", "systemd-late")
        host.exec("systemctl", "start", "web.service").ok()
        self.assertEqual(podman(host, "volume", "inspect", "--format={{.Labels.a}}", "systemd-late").strip(), "b")

        self.assert_fails(start({"bad.network": "[Network]\nSubnet=none\n"}), "status 125: Error: invalid CIDR")
        self.assert_fails(start({"user.container": container(self.good, "Network=bad.network")}), "could not be started: Error: invalid CIDR")

        write(host, "/etc/bad.env", "=hunter2\n")
        refused = start({"env.container": container(self.good, "EnvironmentFile=/etc/bad.env")})
        self.assert_fails(refused, 'status 125: Error: parsing file "/etc/bad.env"; see')
        self.assertNotIn("hunter2", refused.err)
        lost = container(self.good, "PodmanArgs=--volume=/no\\x1bsuch" + "/folder" * 99 + ":/data", "[Service]", "Restart=always", "[X-Fleet]", "Data=disposable")
        self.assert_fails(start({"lost.container": lost}), "Error: statfs /no such[/a-z]{300,400}; see")


class QuadletChanges(QuadletTest):
    def all_containers(self):
        return {name: row for machine in self.machines for name, row in containers(machine).items()}

    def test_bad_images_leave_the_old_version_running_and_so_does_a_power_cut(self):
        def folder(image, *lines):
            return {"app.network": "[Network]\n", "web@.container": container(image, "Network=app.network", *HEALTH, *lines, "[X-Fleet]", "Instances=2")}

        self.apply(folder(self.good)).ok()
        before = self.all_containers()
        self.assert_fails(self.apply(folder(f"{REGISTRY}/web:none")), "cannot pull .*web:none.*manifest unknown")
        self.assertEqual(self.all_containers(), before)

        sick = self.registry.push("web:sick", script=f"echo no database; {WEB_SERVER}")
        home = self.cluster.placed_on("web@1.container")  # no other machine can read its journal here
        self.assert_fails(self.apply(folder(sick, "[Service]", "TimeoutStartSec=3"), home),
                          r"did not (become healthy|pass) in time.*; see: fleetctl journal web@1.container\n"
                          r"Last lines of web@1.container on m\d:\n    .*: no database\nNot")
        after = self.all_containers()
        self.assertEqual(after["systemd-web_1"][0], before["systemd-web_1"][0])
        self.assertEqual(after["systemd-web_2"], before["systemd-web_2"])

        self.machines[1].power_off()
        wait_for(lambda: len(self.machines[0].active_services(["web@1.service", "web@2.service"])) == 2, 60)
        self.machines[1].power_on()
        self.cluster.wait_for_machines(self.machines)
        self.registry.introduce(self.machines[1])
        self.assertEqual((containers(self.machines[1]), names(self.machines[1], "network")), ({}, {"podman"}))

    def test_the_old_container_runs_during_the_pull_and_a_destroy_ends_both(self):
        image = self.registry.push("web:2")
        self.cluster.start({"web.container": container(self.good)}).ok()
        host = self.cluster.placed_on("web.container")
        self.registry.machine.pause()
        self.addCleanup(self.registry.machine.resume)
        self.cluster.api("PUT", "/fleet/v1/units/web.container", {"options": [{"section": "Container", "name": "Image", "value": image}]})
        wait_for(lambda: host.exec("pgrep", "-f", "^podman pull").rc == 0, 30)
        self.assertTrue(host.is_active("web.service"))
        self.cluster.fleetctl("destroy", "web.container").ok()
        wait_for(lambda: host.exec("pgrep", "-f", "^podman pull").rc == 1, 30)

    def test_an_exclusive_container_does_not_outlive_its_service(self):
        self.cluster.start({"one.container": container(self.good, "Exec=sleep 7171", "StopTimeout=600", "CgroupsMode=no-conmon",
                                                       "[Service]", "TimeoutStopSec=3", "[X-Fleet]", "Exclusive=true")}).ok()
        host = self.cluster.placed_on("one.container")
        wait_for(lambda: host.exec("pgrep", "-f", "^[^ ]*sleep 7171").rc == 0)
        host.exec("systemctl", "stop", "one.service").ok()
        self.assertEqual(host.exec("pgrep", "-f", "^[^ ]*sleep 7171").rc, 1)

    def test_a_pod_keeps_its_containers_together(self):
        client = container(self.good, "Pod=shop.pod", "Exec=sh -c 'until wget -O- localhost; do sleep 0.1; done'",
                           "[Unit]", "Requires=web.container", "After=web.service", "[Service]", "Type=oneshot")
        self.apply({"shop.pod": "[Pod]\n", "web.container": container(self.good, "Pod=shop.pod"), "client.container": client}).ok()
        self.cluster.fleetctl("restart", "web.container").ok()
        self.cluster.fleetctl("destroy", "shop.pod", "web.container", "client.container").ok()
        self.assertEqual(self.all_containers(), {})

# SPDX-License-Identifier: Apache-2.0
"""fleetctl import against Compose itself, on the projects in compose/, and fleetctl lock against a registry."""

import re
from pathlib import Path

from compose_oracle import OracleTest, install
from harness import wait_for
from podman import podman, write

PROJECTS = Path(__file__).parent / "compose"


class Compose(OracleTest):
    def inside(self, container, *command):
        return self.machine.exec("podman", "exec", "systemd-" + container, "/usr/lib/busybox", *command)

    def test_values_arrive_as_under_compose(self):
        self.assertEqual(self.compare(PROJECTS / "values"), 2)
        self.assertEqual(self.machine.exec("grep", "-r", "hunter2", "/root/units/values").rc, 1)

    def test_a_stack_runs_as_under_compose_and_comes_back_after_a_power_cut(self):
        machine = self.machine
        self.assertEqual(self.compare(PROJECTS / "stack"), 2)
        self.inside("stack-db", "touch", "/var/lib/postgresql/data/row", "/scratch/row").ok()
        self.inside("stack-web", "touch", "/uploads/picture").ok()

        machine.power_off()
        machine.power_on()
        wait_for(lambda: machine.is_active("stack-web.service"), 120, "the stack is back")
        healthy, begun = (int(machine.exec("systemctl", "show", "--value", "-p", moment + "TimestampMonotonic", unit).ok())
                          for moment, unit in (("ActiveEnter", "stack-db"), ("InactiveExit", "stack-web")))
        self.assertTrue(0 < healthy <= begun, (healthy, begun))
        self.inside("stack-db", "ls", "/scratch/row").ok()
        self.inside("stack-web", "ls", "/rows/row", "/uploads/picture").ok()

        self.inside("stack-db", "httpd", "-h", "/scratch").ok()
        self.inside("stack-web", "wget", "-qO-", "http://db/row", "http://database/row", "http://sql/row").ok()
        address = podman(machine, "inspect", "--format={{.NetworkSettings.Networks.stack_back.IPAddress}}", "systemd-stack-db").strip()
        write(machine, "/root/units/second.yaml", "services: {db: {image: 'postgres:17', volumes: ['rows:/rows']}}\nvolumes: {rows: }")
        machine.fleetctl("import", "second.yaml", "second").ok()
        machine.fleetctl("apply", "--healthy-for=0", "second", timeout_s=180).ok()
        self.assertEqual(self.inside("second-db", "ls", "/rows").ok(), "")
        self.assertIn("timed out", self.inside("second-db", "nc", "-w", "1", address, "80").err)

    def test_data_is_brought_along_and_kept_when_the_project_grows(self):
        machine, image = self.machine, self.registry.push("wiki:1")
        text = f"volumes: {{pages: }}\nservices:\n  web:\n    image: {image}\n    volumes: ['pages:/pages']\n"
        write(machine, "/root/units/wiki.yaml", text)
        write(machine, "/var/lib/docker/volumes/OLD/_data/page", "from Docker")
        advice = machine.fleetctl("import", "wiki.yaml", "wiki").ok().replace("MACHINE", machine.name).replace("NEW", "wiki_pages")
        option, path = re.search(r"\[X-Fleet\] (\S+) in (\S+)", advice).groups()
        write(machine, "/root/units/" + path, f"[X-Fleet]\n{option}\n")
        machine.exec("sh", "-ec", re.search("tar -C.*", advice)[0].replace(f"ssh root@{machine.name}", "sh -c")).ok()
        machine.fleetctl("apply", "--healthy-for=0", "wiki", timeout_s=180).ok()

        # Now the container with which the others are placed starts last.
        text += f"    depends_on: {{job: {{condition: service_completed_successfully}}}}\n  job: {{image: '{image}', command: 'true'}}\n"
        write(machine, "/root/units/wiki.yaml", text)
        machine.fleetctl("import", "--force", "wiki.yaml", "wiki").ok()
        machine.fleetctl("apply", "--healthy-for=0", "wiki", timeout_s=180).ok()
        machine.fleetctl("destroy", "wiki-*").ok()
        machine.fleetctl("apply", "--healthy-for=0", "wiki", timeout_s=180).ok()
        self.assertEqual(podman(machine, "exec", "systemd-wiki-web", "cat", "/pages/page"), "from Docker")

    def test_a_volume_of_the_image_is_kept(self):
        machine, image = self.machine, self.registry.push("queue:1", {"/data/seed": ""}, volumes=["./x/..//data/"])

        def import_and_apply(volumes):
            write(machine, "/root/units/queue.yaml", f"services: {{db: {{image: '{image}', volumes: [{volumes}]}}}}")
            machine.fleetctl("import", "--force", "queue.yaml", "queue").ok()
            machine.fleetctl("apply", "--healthy-for=0", "queue", timeout_s=180).ok()

        def assert_kept():
            self.assertEqual(podman(machine, "exec", "systemd-queue-db", "ls", "/data").split(), ["row", "seed"])

        import_and_apply("'/srv/my disk:/disk'")
        self.assertIn("/srv/my disk", machine.exec("systemctl", "show", "-p", "RequiresMountsFor", "queue-db").ok())
        podman(machine, "exec", "systemd-queue-db", "touch", "/data/row")
        podman(machine, "pull", self.registry.push("queue:1", volumes=["/data", "[/more]"]))
        machine.exec("systemctl", "restart", "queue-db").ok()
        assert_kept()
        import_and_apply("'/srv/my disk:/disk', /data")
        assert_kept()

    def test_a_revert_returns_to_the_locked_image(self):
        machine = self.machine

        def lock_and_apply():
            self.assertIn("web:latest", machine.fleetctl("lock", "site").ok())
            return machine.fleetctl("apply", "site", timeout_s=300)

        def assert_page(text):
            wait_for(lambda: machine.exec("curl", "-sm2", f"http://{machine.address}:8090/").out == text, 30, f"the page is {text}")

        install(machine, "skopeo")
        image = self.registry.push("web:latest", {"/www/index.html": "good"})
        write(machine, "/root/units/site/web.container", f"[Container]\nImage={image}\nPull=always\nPublishPort=8090:80\n")
        lock_and_apply().ok()
        self.assertEqual(machine.fleetctl("lock", "site").ok(), "No image has changed.\n")

        self.registry.push("web:latest", script="exit 1")
        machine.fleetctl("plan", "--exit-code", "site").ok()
        self.assertEqual(lock_and_apply().rc, 1)
        assert_page("good")

        self.registry.push("web:latest", {"/www/index.html": "better"})
        lock_and_apply().ok()
        assert_page("better")

        lock = (machine.root / "root/units/site/fleet.lock").read_text()
        write(machine, "/root/units/site/other.container", f"[Container]\nImage={image}-absent\n")
        self.assertEqual(machine.fleetctl("lock", "site").rc, 1)
        self.assertEqual((machine.root / "root/units/site/fleet.lock").read_text(), lock)

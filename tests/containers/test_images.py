# SPDX-License-Identifier: Apache-2.0
"""A container keeps the image with which it has passed, and the volumes that its file does not name."""

import hashlib
import re
from concurrent.futures import ThreadPoolExecutor

from harness import wait_for
from joined import JoinedCluster
from podman import PodmanTest, Registry, podman, write
from transfers import install_tools

WAIT_S = 60


class Images(PodmanTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = JoinedCluster(cls.install_root, cls.n_machines, ttl_s=cls.ttl_s)
        cls.addClassCleanup(cls.cluster.down)
        cls.registry = Registry(cls.cluster.lab)
        for machine in cls.cluster.machines:
            cls.registry.introduce(machine)
            install_tools(machine)

    def fleetctl(self, *words):
        return self.machines[0].fleetctl(*words, timeout_s=180)

    def apply(self, name, image, *lines, flags=()):
        write(self.machines[0], f"/root/units/{name[:2]}/{name}", "\n".join(["[Container]", f"Image={image}", "Network=none", *lines, ""]))
        return self.fleetctl("apply", "--healthy-for=1", *flags, name[:2])

    def run_in(self, name, *command):
        container = "systemd-" + name.removesuffix(".container").replace("@", "_")
        return podman(self.cluster.placed_on(name), "exec", container, *command)

    def test_a_moved_tag_comes_only_when_asked_for(self):
        def push(page, **more):
            return self.registry.push("web:2", {"/www/index.html": page}, **more)

        def page(number):
            return self.run_in(f"web@{number}.container", "cat", "/www/index.html")

        def apply(*lines, revision=""):
            return self.apply("web@.container", image, *lines, "[X-Fleet]", "Instances=1", f"ImageRevision={revision}")

        image = push("stale")
        for machine in self.machines:
            podman(machine, "pull", "-q", image)
        push("good")
        apply().ok()
        self.assertEqual(page(1), "good")
        push("broken", script="exit 1")
        self.fleetctl("scale", "--healthy-for=0", "web@.container=2").ok()
        self.assertNotEqual(self.cluster.placed_on("web@1.container"), self.cluster.placed_on("web@2.container"))
        self.assertEqual(page(2), "good")
        self.fleetctl("destroy", "web@2.container").ok()

        self.assertEqual(apply(revision="2").rc, 1)
        self.assertEqual(page(1), "good")
        push("better")
        apply("Pull=always", revision="2").ok()
        self.assertEqual(page(1), "better")
        push("best")
        self.fleetctl("restart", "--healthy-for=1", "web@1.container").ok()
        self.assertEqual(page(1), "best")

        push("broken", script="exit 1")
        home = self.cluster.placed_on("web@1.container")
        self.addCleanup(self.fleetctl, "undrain", home.name)
        self.fleetctl("drain", home.name).ok()
        self.cluster.wait_active("web@1.container", timeout_s=WAIT_S)
        self.assertEqual(page(1), "best")

    def test_copies_that_start_together_get_one_image(self):
        image = self.registry.push("all:1")
        write(self.machines[0], "/root/units/all/all@.container",
              f"[Container]\nImage={image}\nNetwork=none\nHealthCmd=test -e /gate/go\n"
              "Volume=/srv/gate:/gate:ro\n[X-Fleet]\nInstances=1\n")

        def pages():
            return {self.run_in(f"all@{number}.container", "cat", "/www/index.html") for number in (1, 2)}

        for machine in self.machines:
            (machine.root / "srv/gate").mkdir()
        with ThreadPoolExecutor() as pool:
            applied = pool.submit(self.fleetctl, "apply", "--healthy-for=1", "all")
            wait_for(lambda: self.cluster.placed_on("all@1.container"), WAIT_S, "the first runs")
            self.registry.push("all:1", {"/www/index.html": "newer"})
            self.fleetctl("start", "all@2.container").ok()
            self.assertEqual(pages(), {"all:1", "newer"})
            for machine in self.machines:
                write(machine, "/srv/gate/go", "")
            applied.result().ok()
        wait_for(lambda: len(pages()) == 1, WAIT_S, "both run the same image")

    def as_of_2_4(self, machine, name):
        """Have the container run with volumes that have no name. fleetd is frozen, or it would repair that at once."""
        machine.exec("systemctl", "kill", "--signal=STOP", "--kill-whom=main", "fleet").ok()
        file = machine.root / f"run/fleet/units/{name}.service"
        title, _, *lines = file.read_text().splitlines(keepends=True)
        body = "".join(line for line in lines if not line.startswith(("# It runs", "# It keeps", "# Its image")))
        body = body.replace(f"-v systemd-{name}.data:/data ", "").replace(f"systemd-{name}.logs:", "")
        file.write_text(f"{title}# {hashlib.sha1(body.encode()).hexdigest()}\n{body}")
        machine.exec("sh", "-ec", f"systemctl daemon-reload; systemctl restart {name}; podman volume rm systemd-{name}.data systemd-{name}.logs").ok()

    def test_volumes_without_a_name_are_local_data(self):
        def assert_rows():
            self.assertEqual(self.run_in("db.container", "cat", "/data/row", "/logs/row"), "1\n2\n")

        image = self.registry.push("db:1", volumes=["/data"])
        self.apply("db.container", image, "Volume=/logs").ok()
        home = self.cluster.placed_on("db.container")
        wait_for(lambda: "systemd-db.logs" in self.fleetctl("data", "list").ok(), WAIT_S, "the volumes are local data")

        self.as_of_2_4(home, "db")
        podman(home, "exec", "systemd-db", "sh", "-c", "echo 1 >/data/row")
        container = podman(home, "ps", "--quiet")
        home.exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "fleet").ok()
        wait_for(lambda: "systemd-db.data" in home.show("db.service", "ExecStart"), WAIT_S, "its service is replaced")
        self.assertEqual(podman(home, "ps", "--quiet"), container)
        self.cluster.wait_for_machines(self.machines)
        podman(home, "exec", "systemd-db", "sh", "-c", "echo 2 >/logs/row")
        home.exec("systemctl", "restart", "db").ok()
        self.cluster.wait_active("db.container", timeout_s=WAIT_S)
        assert_rows()

        container = podman(home, "ps", "--quiet")
        refused = self.apply("db.container", self.registry.push("db:moved", volumes=["/new"]), "Volume=/logs")
        self.assertEqual(refused.rc, 1, refused)
        self.assertIn("add Volume=systemd-db.data:/new", refused.out + refused.err)
        self.assertEqual(podman(home, "ps", "--quiet"), container)

        self.apply("db.container", self.registry.push("db:without-volume"), "Volume=/logs").ok()
        assert_rows()
        self.fleetctl("data", "move", "db.container").ok()
        self.assertNotEqual(self.cluster.placed_on("db.container"), home)
        assert_rows()

        refused = self.apply("db.container", image, "Volume=/logs", "Volume=other:/data")
        self.assertEqual(refused.rc, 1, refused)
        assert_rows()

    def test_instances_share_the_volume_of_the_image_as_advised(self):
        image, desk = self.registry.push("blog:1", volumes=["/uploads"]), self.machines[0]
        write(desk, "/root/units/bl/fleet.set", "blog\n")
        self.apply("blog.container", image).ok()
        self.run_in("blog.container", "touch", "/uploads/photo")
        wait_for(lambda: "systemd-blog.uploads" in self.fleetctl("data", "list").ok(), WAIT_S, "the volume is local data")
        (desk.root / "root/units/bl/blog.container").unlink()
        refused = self.apply("blog@.container", image, "[X-Fleet]", "Instances=2")
        volume, tie = re.search(r"add (Volume=\S+) to .* and (MachineOf=\S+)", refused.err).groups()
        self.apply("blog@.container", image, volume, "[X-Fleet]", "Instances=2", tie, flags=["--prune=all"]).ok()
        self.assertEqual([self.run_in(f"blog@{i}.container", "ls", "/uploads") for i in (1, 2)], ["photo\n"] * 2)

    def test_a_named_volume_and_a_network_change_as_advised(self):
        def apply(image, *lines, network=""):
            write(self.machines[0], "/root/units/pg/pg.network", f"[Network]\n{network}\n")
            write(self.machines[0], "/root/units/pg/pg.volume", "[Volume]\n")
            return self.apply("pg.container", image, "Network=", "Network=pg.network", "Volume=pg.volume:/pg/data", *lines)

        def advice(result, pattern):
            self.assertEqual(result.rc, 1, result)
            return re.search(pattern, result.out + result.err)[1]

        old, new = self.registry.push("pg:17", volumes=["/pg/data"]), self.registry.push("pg:18", volumes=["/pg"])
        apply(old).ok()
        self.run_in("pg.container", "touch", "/pg/data/row")
        line = advice(apply(new), r"or (Volume=\S+) to begin")
        self.fleetctl(*advice(apply(new, line, network="Internal=true"), "first: fleetctl (.*)").split()).ok()
        apply(new, line, network="Internal=true").ok()
        self.assertEqual(podman(self.cluster.placed_on("pg.container"), "network", "inspect", "--format={{.Internal}}", "systemd-pg"), "true\n")
        self.assertEqual(self.run_in("pg.container", "ls", "/pg/data"), "row\n")

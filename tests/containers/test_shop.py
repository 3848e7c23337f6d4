# SPDX-License-Identifier: Apache-2.0
"""The shop of docs/guides/containers.md (units/examples/shop), and that its data stays with it.

The files are used as they are. The images are of busybox: the database is a web server on its volume.
"""

import shutil
import unittest

import examples
from harness import TOP, wait_for
from podman import WEB_SERVER, PodmanTest, podman

SHOP = TOP / "units/examples/shop"
DATABASE = """cd /var/lib/postgresql/data
[ -e $POSTGRES_USER ] || cat /proc/sys/kernel/random/uuid >$POSTGRES_USER
""" + WEB_SERVER.replace("/www", ".")
ORDERS = '#!/bin/sh\nprintf "\\r\\n"; wget -qO- http://$DATABASE_HOST/$POSTGRES_USER\n'


class Document(unittest.TestCase):
    def test_the_document_shows_the_five_files(self):
        shown = "".join(example.text for example in examples.find("text") if example.path == "docs/guides/containers.md")
        self.assertEqual([f"# {path.name}\n{path.read_text()}" in shown for path in SHOP.iterdir()], [True] * 5)


class ShopTest(PodmanTest):
    def open_shop(self):
        """Return its machine, and the other one."""
        self.registry.push("postgres:17", {"/bin/pg_isready": "#!/bin/sh\npidof httpd\n"}, DATABASE)
        self.registry.push("shop:1", {"/www/cgi-bin/orders": ORDERS})
        for machine in self.machines:
            shutil.copytree(SHOP, machine.root / "root/units/shop")
        self.cluster.fleetctl("apply", "shop").ok()
        home = self.cluster.placed_on("db.container")
        return home, next(machine for machine in self.machines if machine is not home)

    def get(self, machine, path="cgi-bin/orders"):
        return wait_for(lambda: self.registry.machine.exec("curl", "-fm2", f"http://{machine.address}:8080/{path}").ok(), 20, "the shop answers")


class Shop(ShopTest):
    def test_the_shop_is_applied_updated_and_drained(self):
        home, other = self.open_shop()
        orders, database = self.get(home), home.main_pid("db.service")

        image = self.registry.push("shop:2", {"/www/cgi-bin/orders": ORDERS})
        other.exec("sed", "-i", "s/shop:1/shop:2/", "/root/units/shop/web.container").ok()
        other.fleetctl("apply", "shop").ok()
        self.assertEqual(self.get(home, ""), "shop:2")
        self.assertRegex(other.fleetctl("top").ok(), r"\.volume +- +in use")

        other.fleetctl("drain", "--wait", other.name).ok()
        self.cluster.start({"cache.container": f"[Container]\nImage={image}\nVolume=cache:/cache\n[X-Fleet]\nData=disposable\n"}).ok()
        other.fleetctl("undrain", other.name).ok()
        self.assert_active_once("cache.service", home)
        drained = other.fleetctl("drain", "--wait", home.name)
        self.assertRegex(drained.out + drained.err, r"db\.container.*data")
        self.assert_active_once("cache.service", other)
        self.assertEqual(sorted(podman(home, "ps", "--all", "--format", "{{.Names}}").split()), ["systemd-db", "systemd-web"])
        self.assertEqual(home.main_pid("db.service"), database)

        other.fleetctl("unload", "web.container", "db.container").ok()
        self.assertRegex(other.fleetctl("start", "db.container").err, "its data is on .* drained")
        other.fleetctl("undrain", home.name).ok()
        other.fleetctl("apply", "shop").ok()
        self.assertEqual(self.get(home), orders)


class ShopData(ShopTest):
    store_apart = True

    def test_the_database_waits_for_its_machine(self):
        home, other = self.open_shop()
        orders, why = self.get(home), f"its data is on machine {home.name}, which is not there"

        def waits():
            wait_for(lambda: why in other.fleetctl("status", "db.container").err, 20, "the reason")
            self.assertEqual(podman(other, "volume", "ls", "--quiet"), "")

        home.power_off()
        waits()
        home.power_on()
        self.assertEqual(self.get(home), orders)

        home.exec("systemctl", "stop", "fleet.socket", "fleet").ok()
        waits()

        # A new leader knows it, too, although no schedule row is left.
        other.fleetctl("unload", "web.container", "db.container").ok()
        other.exec("systemctl", "restart", "fleet").ok()
        refused = other.fleetctl("start", "db.container")
        self.assertIn(why, refused.err)

        # The operator moves the data, as the document says.
        podman(home, "volume", "export", "-o", "/tmp/data.tar", "shop-data")
        shutil.copy(home.root / "tmp/data.tar", other.root / "tmp")
        podman(other, "volume", "create", "shop-data")
        podman(other, "volume", "import", "shop-data", "/tmp/data.tar")
        with open(other.root / "root/units/shop/db.container", "a") as file:
            file.write(f"MachineID={other.id}\n")
        other.fleetctl("apply", "shop").ok()
        self.assertEqual(self.get(other), orders)

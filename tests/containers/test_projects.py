# SPDX-License-Identifier: Apache-2.0
"""docs/reference/compose.md, "On the machine": what the containers of imported projects get, so that they behave as under Docker."""

import hashlib
import json

from harness import wait_for
from podman import WEB_SERVER, PodmanTest, podman, write

TWO_PORTS = "httpd -p 81 -h /www; " + WEB_SERVER


class Projects(PodmanTest):
    n_machines = 1

    def apply(self, name, services, *flags):
        machine = self.machines[0]
        write(machine, f"/root/units/{name}.yaml", json.dumps({"services": services}))
        machine.fleetctl("import", "--force", *flags, name + ".yaml", name).ok()
        machine.fleetctl("apply", "--healthy-for=0", name, timeout_s=180).ok()

    def fetch(self, container, where):
        return self.machines[0].exec("podman", "exec", "systemd-" + container, "timeout", "2", "wget", "-qO-", f"http://{where}/").out

    def addresses(self, container):
        form = "--format={{range .NetworkSettings.Networks}}{{.IPAddress}} {{.MacAddress}}{{end}}"
        return self.machines[0].exec("podman", "inspect", form, "systemd-" + container).out.split()

    def test_a_service_keeps_its_address_and_its_name(self):
        machine, image = self.machines[0], self.registry.push("api:1")
        services = {"api": {"image": image, "restart": "always"}, "proxy": {"image": image}}
        with open(machine.root / "etc/hosts", "a") as hosts:
            hosts.write("127.0.0.9 api\n")
        limit = machine.root / "etc/containers/containers.conf.d/limit.conf"
        limit.write_text("[containers]\npids_limit = 2048\n")  # podman's default, which the lab turns off
        self.addCleanup(limit.unlink, missing_ok=True)
        self.apply("shop", services)
        first = self.addresses("shop-api")
        self.assertIn(f"({first[0]}:80)", machine.exec("podman", "exec", "systemd-shop-proxy", "wget", "-O-", "http://api/").err)
        self.assertEqual(podman(machine, "inspect", "--format={{.HostConfig.PidsLimit}}", "systemd-shop-api").strip(), "0")

        crashed = podman(machine, "ps", "-q", "--filter=name=shop-api")
        podman(machine, "kill", "systemd-shop-api")
        wait_for(lambda: podman(machine, "ps", "-q", "--filter=name=shop-api") not in ("", crashed), 60, "it has returned")
        self.assertEqual(self.addresses("shop-api"), first)
        services["api"]["image"] = self.registry.push("api:2")
        self.apply("shop", services)
        self.assertEqual((self.addresses("shop-api"), self.fetch("shop-proxy", first[0])), (first, "api:2"))

        limit.unlink()
        machine.exec("systemctl", "stop", "shop-api").ok()
        podman(machine, "run", "-d", "--name=squatter", "--network=shop_default:ip=" + first[0], image)
        machine.exec("systemctl", "start", "shop-api").ok()
        podman(machine, "rm", "-f", "-t0", "squatter")
        self.assertEqual(self.fetch("shop-proxy", "api"), "api:2")

    def test_projects_reach_only_what_is_published_or_announced(self):
        machine, image = self.machines[0], self.registry.push("billing:1", script=TWO_PORTS)
        self.apply("billing", {"api": {"image": image, "ports": ["8081:80"]}, "web": {"image": image}}, "--domain=web:80=billing.test")
        self.apply("client", {"app": {"image": image, "network_mode": "bridge", "environment": ["HOST=billing-web.fleet.internal"]}})
        for where in machine.address + ":8081", "billing-web.fleet.internal":
            wait_for(lambda: self.fetch("client-app", where) == "billing:1", 30, where + " answers")
        for container in "billing-api", "billing-web":
            closed = self.addresses(container)[0] + ":81"
            self.assertEqual([self.fetch(client, closed) for client in ("billing-api", "client-app")], ["billing:1", ""])
        machine.exec("systemctl", "stop", "billing-web").ok()
        self.assertNotIn("dport", machine.exec("nft", "list table inet fleet_ports").ok())

    def push_in_oci_format(self, name, script, check):
        """podman's own tools cannot put a check into such an image."""
        maker, image = self.registry.machine, self.registry.push(name, script=script)
        maker.exec("rm", "-rf", "/tmp/oci").ok()
        podman(maker, "save", "--format=oci-dir", "--output=/tmp/oci", image)
        folder = maker.root / "tmp/oci"

        def rewrite(descriptor, change):
            content = json.loads((folder / "blobs" / descriptor["digest"].replace(":", "/")).read_text())
            change(content)
            data = json.dumps(content).encode()
            descriptor.update(digest="sha256:" + hashlib.sha256(data).hexdigest(), size=len(data))
            (folder / "blobs" / descriptor["digest"].replace(":", "/")).write_bytes(data)

        index = json.loads((folder / "index.json").read_text())
        rewrite(index["manifests"][0], lambda manifest: rewrite(manifest["config"], lambda top: top["config"].update(Healthcheck=check)))
        (folder / "index.json").write_text(json.dumps(index))
        podman(maker, "push", "-q", "--format=oci", podman(maker, "pull", "-q", "oci:/tmp/oci").strip(), image)
        return image

    def test_an_update_to_an_image_whose_own_check_fails_is_reverted(self):
        machine, check = self.machines[0], {"Test": ["CMD-SHELL", "wget -qO- http://127.0.0.1/"], "Interval": 10**9, "Retries": 2}
        good, bad = self.push_in_oci_format("site:1", WEB_SERVER, check), self.push_in_oci_format("site:2", "sleep 9999", check)
        services = {"web": {"image": good, "ports": ["8082:80"], "stop_grace_period": "1s"},
                    "seed": {"image": good, "entrypoint": "true", "restart": "no", "depends_on": ["web"]}}
        self.apply("site", services)
        self.assertEqual(machine.exec("systemctl", "show", "--value", "-p", "Type", "site-seed").ok().strip(), "oneshot")
        services["web"]["image"] = bad
        with self.assertRaisesRegex(AssertionError, "health check"):
            self.apply("site", services)
        wait_for(lambda: self.fetch("site-web", "127.0.0.1") == "site:1", 30, "the former image is back")

    def test_service_healthy_waits_for_the_check_of_an_oci_image(self):
        machine = self.machines[0]
        # It fails once, needs a secret, and has what systemd would expand.
        test = r'test "$PASSWORD%n" = p\lum%n && test -e /tmp/asked && printf ready >/www/index.html || ! touch /tmp/asked'
        db = self.push_in_oci_format("db:1", WEB_SERVER, {"Test": ["CMD-SHELL", test], "Interval": 3600 * 10**9, "Retries": 7})
        web = self.registry.push("web:1", script="wget -qO /www/index.html http://db/; " + WEB_SERVER)
        machine.exec("fleetd", "secrets-key", "create").ok()
        self.apply("wiki", {"db": {"image": db, "environment": ["PASSWORD=plum"], "healthcheck": {"retries": 5}},
                            "web": {"image": web, "depends_on": {"db": {"condition": "service_healthy"}}}}, "--store-secrets")
        wait_for(lambda: self.fetch("wiki-web", "127.0.0.1") == "ready", 30, "web has started after the check had passed")
        form = "--format={{.Config.Healthcheck.Interval}} {{.Config.Healthcheck.Retries}}"
        self.assertEqual(podman(machine, "inspect", form, "systemd-wiki-db").split(), ["1h0m0s", "5"])
        machine.fleetctl("destroy", "wiki-*", timeout_s=180).ok()
        machine.fleetctl("secret", "remove", "wiki.db.password").ok()

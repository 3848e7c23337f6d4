# SPDX-License-Identifier: Apache-2.0
"""docs/guides/deploy.md, as it stands there: a registry with a password, and a runner that has only fleetctl and one line."""

import re
import shutil
import threading

from harness import TOP, wait_for
from joined import JoinedCluster
from podman import REGISTRY, PodmanTest, Registry, podman, write

EXAMPLES = TOP / "units/examples/deploy"
GITHUB, GITLAB = re.findall(r"(?m)^  (?:run|script): (.*)$", (TOP / "docs/guides/deploy.md").read_text())
# ci, with the password swordfish.
USERS = "ci:$2b$04$lcbOYed2MfKS..eRoBzoweQVRNMi./nIi8FLHDhnUdsSuvpWvoLJi\n"


class Deploy(PodmanTest):
    n_machines = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster = JoinedCluster(cls.install_root, cls.n_machines, ttl_s=cls.ttl_s)
        cls.addClassCleanup(cls.cluster.down)
        cls.registry = Registry(cls.cluster.lab)
        cls.server, cls.runner = cls.cluster.machines[0], cls.registry.machine
        cls.registry.introduce(cls.server)
        shutil.copy(cls.install_root / "usr/bin/fleetctl", cls.runner.root / "usr/bin")
        shutil.copytree(EXAMPLES, cls.server.root / "root/units")

    def lock_registry(self):
        machine = self.registry.machine
        write(machine, "/etc/registry.users", USERS)
        text = (machine.root / "etc/registry.yml").read_text()
        write(machine, "/etc/registry.yml", text.replace("{version", "{auth: {htpasswd: {realm: lab, path: /etc/registry.users}}, version"))
        machine.exec("systemctl", "restart", "registry").ok()
        wait_for(lambda: podman(self.server, "login", "--authfile=/root/auth.json", "-u", "ci", "-p", "swordfish", REGISTRY))

    def job(self, command, *prefix, **variables):
        """Run a CI job's line, without a home directory."""
        words = [f"{name}={value}" for name, value in {"FLEETCTL_LOGIN": self.login, **variables}.items()]
        return self.runner.exec(*prefix, "env", "-i", "PATH=/usr/bin", *words, "sh", "-c", f"exec {command}", timeout_s=180)

    def page(self, number):
        return self.server.exec("curl", "-sf", "--max-time", "5", f"http://{self.server.address}:808{number}/").out

    def containers(self):
        return podman(self.server, "ps", "--quiet").split()

    def request_until(self, stop, failures):
        """As a balancer would: a request fails if no instance answers it."""
        while not stop.wait(0.2):
            if not (self.page(1) or self.page(2) or self.page(1)):
                failures.append(1)

    def set_up_shop(self):
        for tag in "1.0", "good", "killed", "later":
            self.registry.push(f"shop:{tag}")
        self.registry.push("shop:crashing", script="echo out of cheese; exit 1")
        self.lock_registry()
        self.server.fleetctl("secret", "set", "registry", "/root/auth.json").ok()
        self.assertEqual(self.server.fleetctl("verify", "shop").err, "")
        self.server.fleetctl("apply", "shop", timeout_s=180).ok()
        invitation = self.server.fleetctl("invite", "ci", "--role=deploy", "--set=shop").ok()
        self.login = self.server.exec("sh", "-c", invitation.splitlines()[-1]).ok()
        self.assertRegex(self.login, r"^[A-Za-z0-9+/=@:.~_-]+\n$")
        wait_for(lambda: self.job("fleetctl whoami").ok())

    def check_jobs(self):
        self.assertIn("is complete", self.job(GITHUB, GITHUB_SHA="good").ok())
        self.assertEqual([self.page(1), self.page(2)], ["shop:good"] * 2)

        before = self.containers()
        done = self.job(GITLAB, CI_COMMIT_SHA="mistyped")
        self.assertEqual(done.rc, 1, str(done))
        self.assertIn(f"cannot pull {REGISTRY}/shop:mistyped", done.out)
        self.assertEqual(self.containers(), before)

        done = self.job(GITLAB, CI_COMMIT_SHA="crashing")
        self.assertEqual(done.rc, 1, str(done))
        self.assertIn("out of cheese", done.err)
        self.assertEqual([self.page(1), self.page(2)], ["shop:good"] * 2)

        self.assertNotEqual(self.job(GITHUB, "timeout", "-s", "KILL", "2", GITHUB_SHA="killed").rc, 0)
        wait_for(lambda: [self.page(1), self.page(2)] == ["shop:killed"] * 2, 60)
        self.job(GITHUB, GITHUB_SHA="killed").ok()

    def check_passwords(self):
        before = self.containers()
        wrong = f'{{"auths": {{"{REGISTRY}": {{"auth": "Y2k6d3Jvbmc="}}}}}}'
        self.server.exec("fleetctl", "secret", "set", "registry", stdin=wrong).ok()
        self.assertEqual(self.job(GITHUB, GITHUB_SHA="later").rc, 1)
        desktop = f'{{"auths": {{"{REGISTRY}": {{}}}}, "credsStore": "desktop"}}'
        self.assertIn("without its password", self.server.exec("fleetctl", "secret", "set", "registry", stdin=desktop).err)
        self.assertIn("the secret registry has no password for this registry", self.job(GITHUB, GITHUB_SHA="later").out)
        self.server.fleetctl("secret", "set", "registry", "/root/auth.json").ok()
        self.assertEqual(self.containers(), before)
        self.job(GITHUB, GITHUB_SHA="later").ok()

    def test_from_a_commit_to_production(self):
        self.set_up_shop()
        stop, failures = threading.Event(), []
        client = threading.Thread(target=self.request_until, args=(stop, failures))
        client.start()
        try:
            self.check_jobs()
            self.check_passwords()
        finally:
            stop.set()
            client.join()
        self.assertEqual(failures, [])

        self.server.fleetctl("apply", "--var=KEEP=1s", "images").ok()
        self.server.exec("systemctl", "start", "remove-images.service").ok()
        self.assertEqual(podman(self.server, "images", "--format={{.Tag}}").split(), ["later"])

        value = """{"k": 'v'} C:\\new caf%C3%A9 $HOME ${HOME}"""
        write(self.server, "/root/units/shop/fleet.set", "shop\nTAG=1.0\nDeploy=TAG\nODD=\n")
        self.server.exec("sed", "-i", "/^Image=/a Environment=ODD={{ODD}}", "/root/units/shop/web@.container").ok()
        self.server.fleetctl("apply", "--healthy-for=0", f"--var=ODD={value}", "shop", timeout_s=180).ok()
        self.assertIn(f"\nODD={value}\n", "\n" + self.server.fleetctl("exec", "web@1.container", "--", "env").ok())
        self.assertEqual(self.server.fleetctl("exec", "web@1.container", "--", "cat", "/www/index.html").ok(), "shop:later")
        self.server.fleetctl("destroy", "web@*").ok()
        self.server.fleetctl("secret", "remove", "registry").ok()

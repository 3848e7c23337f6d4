# SPDX-License-Identifier: Apache-2.0
"""Runs every example of README.md and docs/."""

import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

import examples
from harness import LAB, TTL_S, ClusterTest, needs_etcd


# What the documentation has people run on their own host, which the tests do elsewhere or must not do here.
ON_THE_HOST = {
    "sudo semodule -i /usr/share/selinux/packages/fleet.cil", "sudo restorecon -R -i /usr/lib/fleet /usr/lib/podman",
    "ufw allow fleet-network; ufw allow in on fleet+; ufw route allow in on fleet+; ufw route allow out on fleet+",
    "firewall-cmd --permanent --add-service=fleet-network; firewall-cmd --reload; podman network reload --all",
    "sudo scripts/demo",
    "sudo scripts/test",
    "sudo scripts/test all",
    "meson setup build --prefix /usr",
    "meson setup build -Ddaemon=false",
    "ninja -C build",
    "sudo meson install -C build",
    "sudo scripts/package deb",
    "sudo scripts/package tar",
    "sudo tar -C / --no-overwrite-dir -xf fleet-*.tar.gz",
    "sudo mkdir -p /var/lib/extensions/fleet",
    "sudo tar -C /var/lib/extensions/fleet -xf fleet-*.tar.gz",
    "sudo systemctl enable systemd-sysext",
    "sudo systemd-sysext refresh",
    "sudo systemctl enable --now fleet",
}


def build_packages():
    """Those of scripts/lib.sh, without the compiler that it may add."""
    script = f'. {examples.TOP}/scripts/lib.sh && echo "${{build_tool_packages[@]}}" "${{library_packages[@]}}"'
    listed = subprocess.run(["bash", "-c", script], capture_output=True, text=True, check=True).stdout
    return set(listed.split())


class OnAMachine(ClusterTest):
    ttl_s = TTL_S

    def test_every_transcript_prints_what_it_shows(self):
        self.machines[2].power_off()  # like the demo's cluster at its end
        self.cluster.wait_for_machines(self.machines[:2])
        found = examples.find("console")
        for path in sorted({example.path for example in found}):
            # Each transcript of a document continues the previous one.
            folder = self.machines[0].exec("mktemp", "-d").ok().strip()
            for example in (example for example in found if example.path == path):
                with self.subTest(str(example)):
                    for step in examples.steps(example):
                        done = self.machines[0].exec("bash", "-c", f"cd {folder} && {{ {step.command}\n}} 2>&1")
                        self.assertEqual(examples.same(done.out), examples.same(step.output), step.command)
            for name in self.cluster.units():
                self.cluster.fleetctl("destroy", name).ok()

    def put_certificates(self, text):
        """Install them before the start, when the daemon reads the certificates with which it serves."""
        sources = {"store_cafile": "ca.pem", "store_certfile": "store.pem", "store_keyfile": "store.key"}
        paths = [line.split("=", 1) for line in text.splitlines() if line.split("=")[0] in sources]
        if not paths:
            return
        with tempfile.TemporaryDirectory() as folder:
            for words in (("authority", "ca"), ("server", "store", "ca", "IP:10.0.0.1")):
                subprocess.run([LAB.parent / "certificates", folder, *words], capture_output=True, check=True)
            for key, path in paths:
                self.machines[0].exec("sh", "-c", 'cat >"$0"', path, stdin=(Path(folder) / sources[key]).read_text(encoding="ascii")).ok()
                self.addCleanup(self.machines[0].exec, "rm", "-f", path)

    def test_every_configuration_is_accepted(self):
        # The address at which the examples serve.
        self.machines[0].exec("ip", "address", "add", "10.0.0.1/32", "dev", "lo").ok()
        self.addCleanup(self.machines[0].exec, "ip", "address", "delete", "10.0.0.1/32", "dev", "lo")
        for example in examples.find("ini"):
            self.put_certificates(example.text)
            with self.subTest(str(example)):
                # It gets as far as waiting for the store, which does not exist.
                script = 'cat >/tmp/example.conf && RUNTIME_DIRECTORY=$(mktemp -d) STATE_DIRECTORY=$(mktemp -d) timeout 1 fleetd --config /tmp/example.conf 2>&1; true'
                out = self.machines[0].exec("sh", "-c", script, stdin=example.text).ok()
                self.assertNotIn("Cannot start", out)

    @needs_etcd("its users")
    def test_every_command_of_a_host_is_one(self):
        """Commands of etcdctl run on the lab's etcd; flags of etcd must exist; packages must be those that the scripts install."""
        etcd_help = subprocess.run(["etcd", "--help"], capture_output=True, text=True, check=False)
        for example in examples.find("sh"):
            for line in example.text.replace("\\\n", " ").splitlines():
                with self.subTest(f"{example}: {line}"):
                    words = line.split("#")[0].split()
                    if words[0] == "etcdctl":
                        self.cluster.etcdctl(*words[1:])
                    elif words[0] == "fleet-certs":
                        self.machines[0].exec("env", "-C", "/root", *words).ok()
                    elif words[0] == "etcd":
                        for flag in (word for word in words if word.startswith("--")):
                            self.assertIn(f"{flag} ", etcd_help.stdout + etcd_help.stderr)
                    elif words[:4] == ["sudo", "apt", "install", "gcc"]:
                        self.assertEqual(set(words[3:]), build_packages())
                    else:
                        self.assertIn(" ".join(words), ON_THE_HOST)

    def test_every_command_line_of_the_manual_is_understood(self):
        [example] = examples.find("fleetctl")
        for line in example.text.splitlines():
            with self.subTest(line):
                program, *words = line.split()
                self.assertEqual(program, "fleetctl")
                self.assertIn("USAGE:", self.cluster.fleetctl("--help", *words).ok())

    def test_every_unit_file_is_accepted(self):
        for example in examples.find("ini-unit"):
            with self.subTest(str(example)):
                self.cluster.put_unit("example.service", example.text)
                self.cluster.fleetctl("submit", "example.service").ok()
                self.cluster.fleetctl("destroy", "example.service").ok()


class OnThisHost(unittest.TestCase):
    install_root = None  # set by `run`

    def test_every_fence_says_what_it_holds(self):
        for example in examples.find():
            self.assertIn(example.kind, examples.KINDS, str(example))

    def test_every_body_is_json(self):
        for example in examples.find("json"):
            for line in example.text.splitlines():
                json.loads(line)

    def test_every_piece_of_c_compiles(self):
        for example in examples.find("c"):
            done = subprocess.run([os.environ.get("CC", "gcc"), "-std=gnu23", "-D_GNU_SOURCE", "-fsyntax-only", "-x", "c", f"-I{examples.TOP}", "-"], input=example.text, capture_output=True, text=True, check=False)
            self.assertEqual(done.stderr, "", str(example))

    def test_the_demo(self):
        self.check_demo()

    @needs_etcd("it brings its own etcd, so once is enough")
    def test_the_demo_with_etcd(self):
        self.check_demo("--etcd")

    def check_demo(self, *options):
        environment = {**os.environ, "LAB_NAME": f"test-{os.getpid()}-demo"}
        demo = str(examples.TOP / "scripts/demo")
        self.addCleanup(subprocess.run, [demo, "down"], env=environment, capture_output=True, check=True)
        done = subprocess.run([demo, *options], env=environment, capture_output=True, text=True, check=False, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"== it answers elsewhere after \d+\.\d s")
        self.assertIn("== the site survived: apply failed, 2 of 3 replicas never stopped", done.stdout)
        [shown] = [example.text for example in examples.find("text") if "power cut" in example.text]
        for line in shown.splitlines():
            if line.startswith("$ "):
                self.assertIn(line.rstrip("123"), done.stdout)  # any instance may be on the lost machine
        listed = subprocess.run([demo, "fleetctl", "list-machines", "--no-legend"], env=environment, capture_output=True, text=True, check=True).stdout
        self.assertEqual(len(listed.splitlines()), 2)
        # Both machines have one of them, so one is reached by SSH.
        status = subprocess.run([demo, "exec", "m1", "fleetctl", "status", "site@*"], env=environment, capture_output=True, text=True, check=False)
        self.assertEqual((status.returncode, status.stdout.count("Active: active (running)")), (0, 3), str(status))

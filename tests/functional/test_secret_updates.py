# SPDX-License-Identifier: Apache-2.0
"""A new value of a secret rolls the units that use it, and one that fails is taken back."""

import json

from harness import ClusterTest, service, wait_for

FOLDER = "/root/units/app"
USES = "Secret=pw,type=env,target=PW"
FILES = {
    "fleet.set": "app\n",
    "web@.service": service(fleet_lines=[USES, "Instances=2"]),
    "all.service": service(fleet_lines=[USES, "Global=true"]),
    "picky.service": "[Unit]\nAfter=web@1.service web@2.service\n"
                     + service(service_lines=["ExecStartPre=/bin/sh -c 'test \"$$PW\" != bad'"], fleet_lines=[USES]),
    "job.service": service("/bin/sh -c 'echo >>/run/runs'", service_lines=["Type=oneshot"], fleet_lines=[USES]),
}
RUNNING = ["web@1.service", "web@2.service", "all.service", "picky.service"]


class SecretUpdates(ClusterTest):
    n_machines = 1
    ttl_s = 15

    def set_secret(self, value):
        return self.machines[0].exec("fleetctl", "secret", "set", "--healthy-for=0", "pw", stdin=value, timeout_s=180)

    def running(self, value):
        """Checks the value that each service has, and returns their PIDs."""
        machine = self.machines[0]
        pids = [machine.main_pid(unit) for unit in RUNNING]
        self.assertEqual(machine.exec("grep", "-hz", "^PW=", *(f"/proc/{pid}/environ" for pid in pids)).ok(), f"PW={value}\0" * len(pids))
        return pids

    def test_new_values_are_rolled_out(self):
        machine = self.machines[0]
        script = "".join(f"cat >{FOLDER}/{name} <<'END'\n{text}END\n" for name, text in FILES.items())
        machine.exec("sh", "-ec", f"mkdir -p {FOLDER} /var/lib/fleet\necho {'a' * 16} {'b' * 64} >/var/lib/fleet/secrets.key\n{script}").ok()
        self.assertIn("the cluster has no secret pw", machine.fleetctl("apply", FOLDER).err)
        self.assertEqual(self.cluster.units(), {})

        self.set_secret("one").ok()
        machine.fleetctl("apply", FOLDER, timeout_s=180).ok()
        machine.put_unit("idle.service", service(fleet_lines=[USES]))
        machine.fleetctl("load", "idle.service").ok()
        self.running("one")

        self.set_secret("two").ok()
        pids = self.running("two")
        self.assertEqual(self.set_secret("two").ok(), "Secret pw has this value already\n")
        self.assertEqual(self.running("two"), pids)
        machine.fleetctl("plan", "--exit-code", FOLDER).ok()

        failed = self.set_secret("bad")
        self.assertEqual(failed.rc, 1, failed)
        self.assertIn("has its former value again.\n", failed.err)
        self.running("two")
        self.assertIn("failed", machine.fleetctl("history", "web@1.service").ok())
        machine.fleetctl("plan", "--exit-code", FOLDER).ok()
        self.assertEqual(self.set_secret("two").ok(), "Secret pw has this value already\n")

        # The copies' hashes differ from the release's by the secret's version alone.
        machine.exec("tmux", "-L", "secrets", "new-session", "-d", "-x", 120, "-y", 24, "fleetctl top").ok()
        self.addCleanup(machine.exec, "tmux", "-L", "secrets", "kill-server")
        wait_for(lambda: "\nset app  release 1\n" in machine.exec("tmux", "-L", "secrets", "capture-pane", "-p").ok())

        self.assertFalse(machine.is_active("idle.service"))
        self.assertEqual(machine.exec("cat", "/run/runs").ok(), "\n")
        listed = machine.fleetctl("secret", "list", "-o", "json")
        self.assertEqual(listed.err, "")
        self.assertCountEqual(json.loads(listed.ok())["secrets"][0]["units"], [*RUNNING, "web@.service", "job.service", "idle.service"])
        self.assertIn("uses the secret pw", machine.fleetctl("secret", "remove", "pw").err)
        machine.fleetctl("destroy", *self.cluster.units()).ok()
        machine.fleetctl("secret", "remove", "pw").ok()

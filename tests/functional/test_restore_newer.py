# SPDX-License-Identifier: Apache-2.0
"""What runs is newer than the backup: the place of a unit's data, the values of secrets, and the releases."""

from harness import TTL_S, keep_journals_if_failed, service, wait_for
from joined import JoinedTest

WAIT_S = 60


class NewerThanTheBackup(JoinedTest):
    n_machines = 2
    ttl_s = TTL_S

    def setUp(self):
        self.addCleanup(keep_journals_if_failed, self, self.cluster)  # the only test leaves no cluster to clear
        self.admin = self.machines[0]

    def write(self, folder, files):
        for name, text in {"fleet.set": f"{folder}\n", **files}.items():
            self.admin.exec("sh", "-c", f"mkdir -p /root/{folder} && cat >/root/{folder}/{name}", stdin=text).ok()

    def apply(self, folder, *flags):
        return self.admin.fleetctl("apply", "--healthy-for=0", *flags, f"/root/{folder}")

    def release(self, folder, files):
        self.write(folder, files)
        self.apply(folder).ok()

    def set_secret(self, name, value):
        return self.admin.exec("fleetctl", "secret", "set", "--healthy-for=0", name, stdin=value)

    def variable(self, unit, name):
        """Its value in the unit's process, wherever that runs."""
        machine, = (machine for machine in self.machines if machine.is_active(unit))
        environment = machine.exec("cat", f"/proc/{machine.main_pid(unit)}/environ").ok().split("\0")
        return next(line.split("=")[1] for line in environment if line.startswith(f"{name}="))

    def await_finding(self, text):
        wait_for(lambda: text in self.admin.fleetctl("doctor").out, WAIT_S, f"doctor says: {text}")

    def assert_refuses(self, text, *arguments):
        result = self.admin.fleetctl(*arguments)
        self.assertEqual(result.rc, 1, result)
        self.assertIn(text, result.err)

    def test_nothing_older_comes_back_unnoticed(self):
        first, second = self.machines

        def db(machine):
            return {"db.service": service(fleet_lines=["Data=local", f"MachineID={machine.id}"])}

        def app(version):
            return {"app@.service": service(service_lines=[f"Environment=V={version}"], fleet_lines=["Instances=1", "Secret=key,type=env,target=KEY"])}

        for name in "pw", "key":
            self.set_secret(name, "old").ok()
        self.release("site", {"web.service": service(fleet_lines=["Secret=pw,type=env,target=PW"])})
        self.release("data", db(first))
        self.cluster.start({"left.service": service(fleet_lines=["Data=local"])}).ok()
        self.release("app", app(1))
        self.release("app", app(2))
        self.release("shop", {"fleet.set": "shop\nTAG=1\nPACK=1\nDeploy=TAG PACK\n", "shop.service": service(service_lines=["Environment=TAG={{TAG}}"])})
        self.admin.exec("fleetd", "backup", timeout_s=180).ok()

        self.write("data", db(second))
        self.assertIn("its local data stays behind", self.apply("data", "--leave-data=db").ok())
        for arguments in ["--set=data"], ["db"], ["--to=1", "db"]:
            self.assert_refuses("db.service does not fit the machine that has its local data", "rollback", *arguments)
        self.release("app", app(3))
        self.apply("shop", "--var=TAG=2").ok()
        self.admin.fleetctl("destroy", "left.service").ok()
        for name in "pw", "key":
            self.set_secret(name, "new").ok()
        pid = second.main_pid("db.service")
        self.admin.exec("fleetd", "restore", "--force", timeout_s=180).ok()

        for finding in "secret pw was set after", "secret key was set after", "it stays on machine m2", "newer data may be on another machine":
            self.await_finding(finding)
        self.assertEqual(self.admin.fleetctl("doctor").rc, 1)
        self.assertFalse(any(machine.is_active("left.service") for machine in self.machines))
        self.assertNotIn("Started db.service", first.journal("db.service").split("Stopped db.service")[-1])

        for command in ["apply", "/root/site"], ["restart", "web"], ["start", "web"], ["scale", "app@.service=2"]:
            self.assert_refuses("set it again first", *command)
        self.assert_refuses("set it again first", "rollback", "--to=1", "app@1")
        self.write("other", {"other.service": service(fleet_lines=["Secret=pw,type=env,target=PW"])})
        for command in ["start"], ["load"], ["start", "--replace"]:
            self.assert_refuses("set it again first", *command, "/root/other/other.service")
        self.assert_refuses("would skip the backup's version", "rollback", "--set=app")

        for command in ["rebalance"], ["drain", "m*"], ["reboot", "m*"]:
            self.assert_refuses("is newer than the restored store", *command)

        self.set_secret("pw", "new").ok()
        self.assertEqual(self.variable("web.service", "PW"), "new")
        self.assertIn("app@1.service was left alone", self.set_secret("key", "new").err)
        self.assert_refuses("an older value of the secret key", "restart", "app@1")
        self.await_finding("the last secret set has not reached all units")
        self.assertEqual((self.variable("app@1.service", "V"), self.variable("app@1.service", "KEY")), ("3", "new"))

        shop_pid = max(machine.main_pid("shop.service") for machine in self.machines)
        for command in ["apply", "/root/shop"], ["deploy", "--set=shop", "PACK=2"]:
            self.assert_refuses("shop.service runs a version that the restored store lacks, so TAG=1 may be older", *command)
        self.apply("shop", "--var=TAG=2").ok()
        self.assertEqual((self.variable("shop.service", "TAG"), max(machine.main_pid("shop.service") for machine in self.machines)), ("2", shop_pid))

        self.apply("app").ok()
        self.assertIn("a revert would move it to the backup's machine", self.apply("data").err)
        self.assert_refuses("has its local data", "rollback", "--set=data")
        self.admin.fleetctl("start", "left.service").ok()
        self.assertEqual(second.main_pid("db.service"), pid)
        wait_for(lambda: self.admin.fleetctl("doctor").ok(), WAIT_S, "doctor finds no problem")
        self.assertIn("skips whatever was applied between", self.admin.fleetctl("rollback", "--set=app", "--healthy-for=0").err)
        self.assertEqual((self.variable("app@1.service", "V"), self.variable("app@1.service", "KEY")), ("2", "new"))
        self.admin.fleetctl("rollback", "--dry-run", "--to=1", "web").ok()

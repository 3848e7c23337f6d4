# SPDX-License-Identifier: Apache-2.0
"""Each kind of problem gives one message and one all-clear, and planned changes give none.
Run: tests/functional/run --tests tests/soak test_every_alert"""

import json

import transfers
from alerts import AlertsTest
from harness import service, wait_for

MARKUP = "<!channel> <https://evil.test|click> & X-Click: yes"


def web(version, command="/bin/sleep infinity"):
    return service(command, service_lines=[f"Environment=VERSION={version}"], fleet_lines=["Instances=2"])


class EveryAlert(AlertsTest):
    n_machines = 3
    ttl_s = 6
    delay_s = 5

    def test_every_problem_and_no_planned_change(self):
        self.begin()
        self.m1, self.m2, self.m3 = self.machines
        self.apply_set({"web@.service": web(1), "db.service": self.database(1)}).ok()
        for check in (self.check_planned, self.check_deployment, self.check_backup, self.check_certificate, self.check_hundred, self.check_machines,
                      self.check_store, self.check_formats):
            check()
            print(check.__name__, len(self.requests()), "messages so far;", self.anonymous_kb(), "kB", flush=True)
            self.assertLess(self.anonymous_kb(), 1500)

    def database(self, version):
        """It is down for longer than the delay at each start."""
        return service(service_lines=[f"Environment=VERSION={version}", "ExecStartPre=sleep 8", "StateDirectory=db"], fleet_lines=[f"MachineID={self.m3.id}"])

    def check_planned(self):
        self.apply_set({"web@.service": web(2), "db.service": self.database(2)}).ok()
        self.m1.fleetctl("drain", "--wait", "m2", timeout_s=120).ok()
        self.m1.fleetctl("undrain", "m2").ok()
        self.m1.fleetctl("reboot", "m3", timeout_s=300).ok()
        self.m2.fleetctl("reboot", "m1", timeout_s=300).ok()
        self.expect_silence()

    def check_deployment(self):
        self.assertEqual(self.apply_set({"web@.service": web(3, "/bin/false")}).rc, 1)
        self.assertEqual(self.expect("firing", "update/shop")["update/shop"]["set"], "shop")
        self.apply_set({"web@.service": web(4)}).ok()
        self.expect("resolved", "update/shop")

        command = "/bin/sh -c 'test $$TAG != bad && exec sleep infinity'"
        self.apply_set({"fleet.set": "blog\nTAG=1\nDeploy=TAG\n", "blog.service": service(command, service_lines=["Environment=TAG={{TAG}}"])}, "blog").ok()
        self.assertEqual(self.m1.fleetctl("deploy", "--set=blog", "TAG=bad", timeout_s=120).rc, 1)
        self.expect("firing", "update/blog")
        self.m1.fleetctl("deploy", "--set=blog", "TAG=2", timeout_s=120).ok()
        self.expect("resolved", "update/blog")

    def check_backup(self):
        for machine in self.machines:
            transfers.install_tools(machine)
        transfers.set_repository(self.cluster)
        self.apply_set({"db.service": self.database(2) + "Backup=yearly\n"}).ok()
        transfers.back_up(self.cluster, "db")
        transfers.wrap(self.m3, "restic", "echo no room >&2; exit 1")
        self.assertEqual(transfers.data(self.cluster, "backup", "db").rc, 1)
        self.assertEqual(self.expect("firing", "backup/db.service")["backup/db.service"]["set"], "shop")
        transfers.wrap(self.m3, "restic", None)
        transfers.back_up(self.cluster, "db")
        self.expect("resolved", "backup/db.service")

    def check_certificate(self):
        def restart_with(*lines):
            path.write_text(config + "".join(line + "\n" for line in lines))
            self.m3.exec("systemctl", "restart", "fleet").ok()

        path = self.m3.root / "etc/fleet/fleet.conf"
        config = path.read_text()
        self.m3.exec("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=m3", "-days", 5,
                     "-keyout", "/etc/fleet/key", "-out", "/etc/fleet/crt").ok()
        restart_with("api_keyfile=/etc/fleet/key", "api_certfile=/etc/fleet/crt")
        self.expect("firing", f"certificate/{self.m3.id}")
        restart_with()
        self.expect("resolved", f"certificate/{self.m3.id}")

    def check_hundred(self):
        names = [f"many{i}.service" for i in range(100)]
        for name in names:
            self.m1.put_unit(name, service(fleet_lines=["MachineMetadata=there=no"]))
        before = len(self.requests())
        self.m1.fleetctl("start", "--no-block", *names)
        self.expect("firing", *("service/" + name for name in names))
        self.assertLess(self.anonymous_kb(), 1500)
        self.m1.fleetctl("destroy", *names).ok()
        self.expect("resolved", *("service/" + name for name in names))
        self.assertLessEqual(len(self.requests()) - before, 4)

    def check_machines(self):
        """m3 has the database, and m2 the monitor on duty."""
        m2, m3 = (f"machine/{machine.id}" for machine in (self.m2, self.m3))
        self.m3.power_off()
        self.expect("firing", m3, "service/db.service")
        self.m3.power_on()
        self.expect("resolved", m3, "service/db.service")

        self.m1.fleetctl("drain", "--wait", "m3")  # the database stays
        number = wait_for(lambda: self.monitors().index(self.m2) + 1, 60)
        self.m1.fleetctl("undrain", "m3").ok()
        other = f"monitor@{3 - number}.service"
        serial = self.m1.api("GET", "/fleet/v1/monitor").body["serial"]
        self.m1.fleetctl("stop", other).ok()
        wait_for(lambda: self.m1.api("GET", "/fleet/v1/monitor").body["serial"] > serial + 3, 60, "the monitor of m2 is on duty")
        self.m1.fleetctl("start", other).ok()
        self.m2.power_off()
        self.expect("firing", m2)
        self.m2.power_on()
        self.expect("resolved", m2)

    def check_store(self):
        self.m1.power_off()
        self.expect("firing", "no-store/", at_most=2)
        self.m1.power_on()
        self.expect("resolved", "no-store/", at_most=2)

    def check_formats(self):
        def break_one(name):
            before = len(self.requests())
            self.m1.put_unit(name, service(fleet_lines=[f'MachineMetadata="note={MARKUP}"']))
            self.m1.fleetctl("start", "--no-block", name)
            return wait_for(lambda: self.requests()[before:], 60)[0]

        self.apply_monitor("--var=FORMAT=slack").ok()
        slack = break_one("slack.service")["body"]
        self.assertEqual({block["text"]["type"] for block in json.loads(slack)["blocks"]}, {"plain_text"})
        self.assertIn("&lt;!channel&gt;", slack)
        self.assertNotIn("<", slack)
        self.apply_monitor("--var=FORMAT=ntfy").ok()
        ntfy = break_one("ntfy.service")
        self.assertIn(MARKUP, ntfy["body"])
        self.assertEqual({name: value for name, value in ntfy["headers"].items() if name.startswith("X-")},
                         {"X-Title": "fleet: 1 new problem", "X-Priority": "high"})
        self.assertEqual(self.apply_monitor("--var=FORMAT=teams").rc, 1)

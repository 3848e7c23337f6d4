# SPDX-License-Identifier: Apache-2.0
"""Names, list-units --local, status and journal on a machine that has booted without the store."""

from harness import TTL_S, service, wait_for
from joined import JoinedTest

NOBODY = "setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "fleetctl"


class WithoutTheStore(JoinedTest):
    n_machines = 2
    ttl_s = TTL_S

    def test_units_are_found_after_a_power_cut(self):
        lost, machine = self.machines

        def resolves(name, home):
            lookup = machine.exec("nsenter", "--mount", "--target", machine.main_pid("web.service"), "getent", "ahostsv4", f"{name}.fleet.internal")
            return home.address in lookup.out

        self.cluster.start({"far.service": service(fleet_lines=[f"MachineID={lost.id}", "Port=5432", "PortCheck=false"]),
                            "near.service": service(fleet_lines=[f"MachineID={machine.id}", "Port=5432", "PortCheck=false"]),
                            "web.service": service(fleet_lines=[f"MachineID={machine.id}", "Names=true"])}).ok()
        (machine.root / "etc/fleet/access.conf").write_text("user:nobody view\n")
        folder = machine.root / "etc/systemd/system/fleet.socket.d"
        folder.mkdir(exist_ok=True)
        (folder / "open.conf").write_text("[Socket]\nSocketMode=0666\n")
        for name, home in ("far", lost), ("near", machine):
            wait_for(lambda name=name, home=home: resolves(name, home), 60, f"{name} resolves")
        wait_for(lambda: all(machine.exec("grep", "-rqa", f"={name}$", "/var/lib/fleet/schedule").rc == 0 for name in ("far", "near")),
                 60, "the answers are on disk")

        lost.power_off()
        machine.power_off()
        machine.power_on()
        wait_for(lambda: machine.exec(*NOBODY, "list-units", "--local", "--no-legend", "--fields=unit", "--state=running").ok()
                 == "near.service\nweb.service\n", 90)
        wait_for(lambda: resolves("far", lost) and resolves("near", machine), 60, "both names resolve")
        self.assertIn(machine.address, machine.exec(*NOBODY, "list-units", "--local").ok())
        wait_for(lambda: "active (running)" in machine.exec(*NOBODY, "--request-timeout=1", "status", "w*").ok(), 60)
        wait_for(lambda: "Started" in machine.exec(*NOBODY, "journal", "--local", "{near,web}").ok(), 60)
        self.assertEqual(machine.exec(*NOBODY, "journal", "--local", "far").err, "Unit far.service is not on that machine.\n")
        self.assert_refused(machine.api("GET", "/fleet/v1/journal?units=fleet.service&local=true"), 404, "not scheduled")
        self.assertIn("needs the role view", machine.exec("setpriv", "--reuid=daemon", *NOBODY[2:], "list-units", "--local").err)

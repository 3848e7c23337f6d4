# SPDX-License-Identifier: Apache-2.0
"""The standby beside a daemon of 2.1.0, which knows of none. Run:

    tests/upgrade/build-release 2.1.0 && tests/functional/run --tests tests/soak test_standby_mixed
"""

from harness import TOP, ClusterTest, service, wait_for

N_UNITS = 10000  # STANDBY_UNITS
READY, DISMISSED = "This machine is ready to lead", "This machine is no longer the standby"


class Mixed(ClusterTest):
    n_machines = 3
    ttl_s = 15

    def set_engine(self, machine, is_on):
        change = "sed -i /^disable_engine=/d" if is_on else "echo disable_engine=true >>"
        machine.exec("sh", "-c", f"{change} /etc/fleet/fleet.conf && systemctl reload fleet").ok()

    def await_roles(self, leader, standby):
        wait_for(lambda: self.cluster.leader() is leader, 60, f"{leader} leads")
        wait_for(lambda: self.cluster.record("engine/leader").get("standby") == (standby and standby.id), 60, f"the standby is {standby}")
        name = f"by-{len(self.pids)}.service"
        self.cluster.start({name: service()}).ok()
        self.pids[name] = [machine.main_pid(name) for machine in self.machines]
        self.assertEqual({name: [machine.main_pid(name) for machine in self.machines] for name in self.pids}, self.pids)
        self.assert_each_active_once(self.pids)

    def test_either_version_leads(self):
        first = wait_for(self.cluster.leader)
        second, old = (machine for machine in self.machines if machine is not first)
        self.pids = {}
        self.cluster.lab.call("install", TOP / "build/release-2.1.0/root", old.name).ok()
        old.exec("sh", "-c", "systemctl daemon-reload && systemctl restart fleet").ok()
        first.put_unit("a@.service", service())
        for start in range(0, N_UNITS, 2500):
            first.fleetctl("submit", *(f"a@{i}.service" for i in range(start, start + 2500)), timeout_s=120).ok()
        self.addCleanup(first.fleetctl, "destroy", "a@*", timeout_s=300)
        self.await_roles(first, second)
        wait_for(lambda: READY in second.journal(), 60, "the standby has read the units")

        # The old daemon does not wait for the standby, and wins if that is late.
        second.exec("systemctl", "kill", "--signal=STOP", "fleet").ok()
        self.set_engine(first, False)
        wait_for(lambda: self.cluster.leader() is old, 10, "the old daemon leads")
        second.exec("systemctl", "kill", "--signal=CONT", "fleet").ok()
        self.await_roles(old, None)
        wait_for(lambda: DISMISSED in second.journal(), 10, "the standby gives up its view")

        self.set_engine(old, False)
        self.await_roles(second, None)
        self.set_engine(old, True)
        self.set_engine(first, True)
        self.await_roles(second, first)

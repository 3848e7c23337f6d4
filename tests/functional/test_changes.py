# SPDX-License-Identifier: Apache-2.0
"""Units whose content changes, and those that need them: what fleet stops and starts is what systemctl would."""

from doctor import beside_open_store
from harness import ClusterTest, service, wait_for


class Changes(ClusterTest):
    n_machines = 2

    def put(self, name, *service_lines, unit_lines=(), fleet_lines=(), command="/bin/sleep 3600"):
        text = service(command, service_lines=service_lines, fleet_lines=fleet_lines)
        self.cluster.put_unit(name, "\n".join(["[Unit]", *unit_lines, text]))

    def replace(self, name, *service_lines, **how):
        self.put(name, *service_lines, **how)
        return self.cluster.fleetctl("start", "--replace", name)

    def pid(self, name):
        """Return the main process of the only copy that runs, with its machine."""
        copies = [(machine.name, machine.main_pid(name)) for machine in self.machines if machine.is_active(name)]
        self.assertEqual(len(copies), 1, name)
        return copies[0]

    def test_a_limit_or_a_description_touches_no_process(self):
        self.put("app.service", "MemoryMax=1G")
        self.cluster.fleetctl("start", "app.service").ok()
        before = self.pid("app.service")
        self.replace("app.service", "MemoryMax=2G", unit_lines=["Description=Second"]).ok()
        self.assertEqual(self.pid("app.service"), before)
        machine = next(machine for machine in self.machines if machine.is_active("app.service"))
        self.assertEqual(machine.show("app.service", "MemoryMax", "Description", "NeedDaemonReload"),
                         [str(2 << 30), "Second", "no"])

        self.replace("app.service", "MemoryMax=2G", "Nice=5").ok()
        self.assertNotEqual(self.pid("app.service"), before)

    def test_what_needs_a_replaced_unit_runs_again(self):
        needing = {"binds": "BindsTo", "requires": "Requires", "part": "PartOf"}
        self.put("app.service", "Environment=A=1")
        for name, option in needing.items():
            self.put(f"{name}.service", unit_lines=[f"{option}=app.service", "After=app.service"], fleet_lines=["MachineOf=app.service"])
        self.cluster.fleetctl("start", "app.service", *(f"{name}.service" for name in needing)).ok()
        before = {name: self.pid(f"{name}.service") for name in needing}

        self.replace("app.service", "Environment=A=2").ok()
        self.cluster.wait_active(*(f"{name}.service" for name in needing))
        for name in needing:
            self.assertNotEqual(self.pid(f"{name}.service"), before[name], "it was stopped together with the app")

    def test_what_needs_a_unit_waits_for_its_move(self):
        first, second = (machine.id for machine in self.machines)
        self.put("app.service", "ExecStop=/bin/sleep 2", fleet_lines=[f"MachineID={first}"])
        self.put("side.service", unit_lines=["BindsTo=app.service", "After=app.service"], fleet_lines=["MachineOf=app.service"])
        self.cluster.fleetctl("start", "app.service", "side.service").ok()
        self.replace("app.service", "ExecStop=/bin/sleep 2", fleet_lines=[f"MachineID={second}"]).ok()
        wait_for(lambda: self.machines[1].is_active("side.service"), what="the sidekick runs beside the app")

    def test_an_end_that_was_asked_for_is_no_failure(self):
        def script(before=""):
            return f"/bin/sh -c '{before}trap \"exit 143\" TERM; sleep 3600 & systemd-notify --ready; wait'"

        notify = ("Type=notify", "NotifyAccess=all")
        self.put("java.service", *notify, "ExecStop=/bin/true", "ExecStopPost=-/bin/false", command=script())
        self.put("job.service", "Type=oneshot")
        self.put("limited.service", "Type=oneshot", "TimeoutStartSec=1h")
        self.put("command.service", *notify, "ExecStop=/bin/false", command=script())
        self.put("post.service", *notify, "ExecStopPost=/bin/false", command=script())
        self.put("child.service", *notify, "TimeoutStopSec=1", command=script('trap "" TERM; sleep 3600 & '))
        self.put("deaf.service", *notify, "TimeoutStopSec=1", command=script().replace("exit 143", ""))
        jobs, faulty = ["job.service", "limited.service"], ["child.service", "command.service", "deaf.service", "post.service"]

        def states():
            return {state["name"]: state["systemdActiveState"] for state in self.cluster.states()}

        self.cluster.fleetctl("start", "java.service", *faulty).ok()
        self.cluster.fleetctl("start", "--no-block", *jobs).ok()
        wait_for(lambda: all(states().get(job) == "activating" for job in jobs), what="the jobs run")
        self.cluster.fleetctl("stop", "java.service", *jobs).ok()
        self.assertEqual([states()[name] for name in ("java.service", *jobs)], ["inactive"] * 3)
        beside_open_store(self.cluster.fleetctl("doctor")).ok()

        self.cluster.fleetctl("stop", *faulty)
        self.assertEqual([states()[name] for name in faulty], ["failed"] * 4)
        self.assertEqual(beside_open_store(self.cluster.fleetctl("doctor")).rc, 1)

    def test_nor_is_one_that_comes_while_fleetd_is_away(self):
        machine = self.machines[1]
        on_term = "while test ! -e /run/may-end; do sleep 0.1; done; exit 143"
        command = f"/bin/sh -c 'trap \"{on_term}\" TERM; sleep 3600 & systemd-notify --ready; wait'"
        names = ["java.service", "post.service", "crashed.service"]
        for name, lines in zip(names, ([], ["ExecStopPost=/bin/false"], [])):
            self.put(name, "Type=notify", "NotifyAccess=all", *lines, command=command.replace("143", "0") if lines else command, fleet_lines=[f"MachineID={machine.id}"])
        self.cluster.fleetctl("start", *names).ok()
        self.cluster.fleetctl("stop", "--no-block", *names[:2]).ok()
        wait_for(lambda: all(machine.show(name, "ActiveState") == "deactivating" for name in names[:2]), what="they are stopping")

        machine.end_daemon()
        machine.exec("touch", "/run/may-end").ok()
        machine.exec("systemctl", "kill", "--signal=KILL", "crashed.service").ok()
        wait_for(lambda: all(machine.show(name, "ActiveState") == "failed" for name in names), what="they have ended")
        self.machines[0].fleetctl("stop", "--no-block", "crashed.service").ok()
        machine.begin_daemon()
        expected = dict(zip(names, ["inactive", "failed", "failed"]))
        wait_for(lambda: {state["name"]: state["systemdActiveState"] for state in self.cluster.states()} == expected, what="only the faulty ones are failed")

    def test_a_stop_that_fails_says_so(self):
        self.put("stays.service", unit_lines=["RefuseManualStop=yes"])
        self.cluster.fleetctl("start", "stays.service").ok()
        stopped = self.cluster.fleetctl("stop", "stays.service")
        self.assertEqual(stopped.rc, 1)
        self.assertIn("Operation refused", stopped.err)
        self.assertRegex(self.cluster.fleetctl("doctor").out, r"! stays.service: .*\n +What to do: fix the cause, then repeat the command")
        destroyed = self.cluster.fleetctl("destroy", "stays.service")
        self.assertEqual(destroyed.rc, 1)
        self.assertIn("Operation refused", destroyed.err)
        self.assertIn("stays.service", self.cluster.fleetctl("list-units").out, "it still runs")

        machine = next(machine for machine in self.machines if machine.is_active("stays.service"))
        machine.exec("systemctl", "kill", "stays.service").ok()
        wait_for(lambda: "stays.service" not in self.cluster.fleetctl("list-units").out, timeout_s=40, what="it is gone")

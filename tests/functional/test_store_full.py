# SPDX-License-Identifier: Apache-2.0
"""etcd has reached its quota: every unit keeps running, and everything works again once an admin has freed space."""

from doctor import beside_open_store
from harness import TTL_S, ClusterTest, let_pass, needs_etcd, service, wait_for


@needs_etcd("its quota, and its alarm")
class StoreFull(ClusterTest):
    n_machines = 2
    etcd_env = {"LAB_ETCD_QUOTA": "3000000"}
    ttl_s = TTL_S

    def fill(self):
        """Write until etcd is full, and return the keys."""
        text = "x" * 400_000
        for n in range(100):
            if self.cluster.lab.call("etcdctl", "put", f"/other/{n}", stdin=text).rc != 0:
                return
        self.fail("etcd takes more than its quota")

    def make_room(self):
        self.cluster.etcdctl("del", "/other/", "--prefix")
        advice = self.machines[0].fleetctl("doctor").out.split("On m1, run: ")[1].splitlines()[0]
        self.machines[0].exec("sh", "-c", advice).ok()

    def test_the_leader_compacts_when_it_is_set_to(self):
        def is_kept():
            return self.cluster.lab.call("etcdctl", "get", "/other/mark", f"--rev={revision}").rc == 0

        self.cluster.etcdctl("put", "/other/mark", "1")
        revision = self.cluster.revision()
        self.cluster.etcdctl("put", "/other/mark", "2")
        self.assertTrue(is_kept())
        for machine in self.machines:
            machine.exec("sh", "-c", "echo etcd_compact_after=1s >>/etc/fleet/fleet.conf && systemctl reload fleet").ok()
            self.addCleanup(machine.exec, "sh", "-c", "sed -i /^etcd_compact_after/d /etc/fleet/fleet.conf && systemctl reload fleet")
        wait_for(lambda: not is_kept(), 10, "the revision is compacted")

    def test_no_apply_trusts_the_reports_from_before_a_full_store_or_an_outage(self):
        """The daemon that answers has had no write refused."""
        desk = next(machine for machine in self.machines if machine is not self.cluster.leader())
        [other] = [machine for machine in self.machines if machine is not desk]
        desk.exec("sh", "-c", "mkdir /root/web && cat >/root/web/web.service", stdin=service(fleet_lines=[f"MachineID={other.id}", "HealthyFor=0"])).ok()
        desk.fleetctl("apply", "/root/web").ok()

        def make_room():
            self.cluster.etcdctl("del", "/other/", "--prefix")
            for words in ("compact", str(self.cluster.revision())), ("defrag",), ("alarm", "disarm"):
                self.cluster.etcdctl(*words)

        def start_both():
            member.start()
            desk.exec("systemctl", "restart", "fleet.service").ok()

        member = self.cluster.members[0]
        for begin, end in (self.fill, make_room), (member.stop, member.start), (member.stop, start_both):
            begin()
            other.exec("systemctl", "kill", "-s", "KILL", "web.service").ok()
            let_pass(max(3, TTL_S))  # the agent's retries reach their longest delay
            end()
            wait_for(lambda: desk.fleetctl("apply", "/root/web").rc == 0, 30)
            self.assertTrue(other.is_active("web.service"), end)

    def test_a_full_store_stops_nothing_and_all_goes_on_after_it(self):
        units = {f"u{i}.service": service() for i in range(4)}
        self.cluster.start(units).ok()
        pids = {name: (m, m.main_pid(name)) for name in units for m in [self.assert_active_once(name)]}
        daemons = [m.daemon_pid() for m in self.machines]
        desk = self.machines[0]
        desk.exec("sh", "-c", "mkdir /root/site && cat >/root/site/site.service", stdin=service()).ok()
        desk.fleetctl("apply", "/root/site").ok()
        self.fill()
        # It has nothing to write, and a unit that has failed since would look healthy.
        unchanged = desk.fleetctl("apply", "/root/site")
        self.assertEqual((unchanged.rc, unchanged.out), (1, ""))
        self.assertIn("the store is full", unchanged.err)
        told = self.cluster.fleetctl("doctor")
        self.assertEqual(told.rc, 1, str(told))
        self.assertRegex(told.out, r"! etcd: the store is full \(alarm NOSPACE\): units keep running")
        self.assertRegex(told.out, r"What to do: compact its history")
        self.assertRegex(told.out, r"! the machines cannot be asked for reports: .*full")

        # Requests that need space are refused with the reason; changes of state cannot be reported.
        machine, _ = pids["u0.service"]
        machine.exec("systemctl", "stop", "u0.service").ok()
        self.cluster.put_unit("late.service", service())
        refused = self.cluster.fleetctl("start", "late.service")
        self.assertNotEqual(refused.rc, 0)
        self.assertIn("the store refuses the request: it is full; see", refused.err)
        self.assertIn("it is full; see", self.cluster.fleetctl("rebalance").err)
        for each in self.machines:
            wait_for(lambda each=each: "The store is full" in each.exec("fleetctl", "top").out, 10, "top says so")
            self.assertIn("The store is full", each.exec("systemctl", "show", "--property=StatusText", "fleet").ok())
            self.assertIn("\nfleet_store_full 1\n", each.api("GET", "/metrics").body)
        # Leases are still renewed, so no machine is lost.
        let_pass(2 * TTL_S)
        self.assertEqual(self.cluster.machine_ids(), {m.id for m in self.machines})
        for name, (there, pid) in pids.items():
            if name != "u0.service":
                self.assertEqual(there.main_pid(name), pid, name)

        self.make_room()
        wait_for(lambda: self.cluster.fleetctl("start", "late.service").rc == 0, 20, "units start again")
        wait_for(lambda: any(s["name"] == "u0.service" and s["systemdActiveState"] == "inactive" for s in self.cluster.states()), 20, "the state is told")
        self.cluster.fleetctl("start", "u0.service").ok()
        wait_for(lambda: beside_open_store(self.cluster.fleetctl("doctor")).rc == 0, 20, "doctor finds nothing")
        self.assertNotIn("is full", self.cluster.fleetctl("top").ok())
        self.assertIn("Nothing to do", desk.fleetctl("apply", "/root/site").ok())
        self.assertEqual([m.daemon_pid() for m in self.machines], daemons, "no daemon was restarted")
        for name, (there, pid) in pids.items():
            if name != "u0.service":
                self.assertEqual(there.main_pid(name), pid, name)

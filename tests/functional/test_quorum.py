# SPDX-License-Identifier: Apache-2.0
"""The procedures for a store that fleet runs, with a long agent_ttl. doctor's advice is carried out as it is printed."""

import re

from harness import ClusterTest, service, wait_for
from joined import PKI, JoinedCluster, store_arguments
from test_recovery import RecoveryTest

LONG_TTL_S = 600
SLOW_S = 240
OLD_OPTION, NEW_OPTION = (f"ETCD_{word}PEER_SKIP_CLIENT_SAN_VERIFICATION=true" for word in ("EXPERIMENTAL_", ""))

# Claims the version in a file, and leaves all else to the installed etcd.
OTHER_ETCD = """#!/bin/sh
[ "$1" != --version ] || exec echo "etcd Version: $(cat /usr/local/bin/etcd.version)"
exec /usr/bin/etcd "$@"
"""


class Procedures(RecoveryTest):
    def begin(self, n_machines, *init_options):
        return self.use(JoinedCluster(ClusterTest.install_root, n_machines, ttl_s=LONG_TTL_S, init_options=init_options))

    def follow_advice(self, machine, finding):
        found = wait_for(lambda: re.search(rf"{finding}.*\n +What to do: .*, run: (.*)", machine.fleetctl("doctor").out), 60, finding)
        machine.exec("sh", "-ec", found[1], timeout_s=SLOW_S).ok()

    def delete_a_damaged_record(self, machine, port):
        machine.exec(*self.etcdctl(machine, port), "put", "/fleet/tries/a.service", "{").ok()
        self.follow_advice(machine, "tries/a.service: it does not parse")
        self.assertNotIn("does not parse", machine.fleetctl("doctor").out)

    def etcdctl(self, machine, port):
        files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
        return "etcdctl", f"--endpoints=https://{machine.address}:{port}", *files

    def options_of_etcd(self, machine):
        """Empty until the shell has executed etcd."""
        process = f"/proc/{machine.main_pid('fleet-etcd.service')}"
        variables = machine.exec("sh", "-c", f"grep -qx etcd {process}/comm && readlink {process}/exe | grep -q etcd && cat {process}/environ").out
        return [variable for variable in variables.split("\0") if "SKIP_CLIENT_SAN" in variable]

    def test_the_built_in_store_and_a_stale_address(self):
        m1, = self.begin(1)
        self.delete_a_damaged_record(m1, 2379)
        self.assertNotIn("public_ip", m1.fleetctl("doctor").out)
        m1.exec("sh", "-c", "echo public_ip=10.77.9.9 >>/etc/fleet/fleet.conf && systemctl reload fleet").ok()
        wait_for(lambda: "does not have the address of its public_ip" in m1.fleetctl("doctor").out, 30, "doctor names the address")

    def test_a_full_store_and_later_versions_of_etcd(self):
        m1, = self.begin(1, "--replicated")
        self.delete_a_damaged_record(m1, 4379)

        # The records are in use, so defragmenting frees nothing.
        drop_in = "/etc/systemd/system/fleet-etcd.service.d/low.conf"
        m1.exec("install", "-D", "/dev/stdin", drop_in, stdin="[Service]\nEnvironment=ETCD_QUOTA_BACKEND_BYTES=3000000\n").ok()
        m1.exec("sh", "-ec", "systemctl daemon-reload; systemctl stop fleet-members; systemctl restart --job-mode=ignore-dependencies fleet-etcd").ok()
        keys = (f"/other/{n}" for n in range(1000))
        wait_for(lambda: "space exceeded" in m1.exec(*self.etcdctl(m1, 4379), "put", next(keys), stdin="x" * 500_000).err, 60, "it is full")
        self.follow_advice(m1, "alarm NOSPACE")
        wait_for(lambda: self.cluster.start({"late.service": service()}).rc == 0, 60, "the alarm is disarmed")
        advised = m1.exec("sh", "-ec", f"cd {drop_in.rpartition('/')[0]}; cat quota.conf; rm quota.conf").ok()
        self.follow_manual("A full store")
        self.assertIn(advised, m1.exec("systemctl", "cat", "fleet-etcd").ok())

        m1.exec("install", "/dev/stdin", "/usr/local/bin/etcd", stdin=OTHER_ETCD).ok()
        for version, option in ("3.5.26", OLD_OPTION), ("3.6.0", NEW_OPTION), ("3.40.1", NEW_OPTION):
            m1.exec("sh", "-ec", f"echo {version} >/usr/local/bin/etcd.version; systemctl restart fleet-etcd").ok()
            self.assertEqual(wait_for(lambda: self.options_of_etcd(m1), 30, "etcd runs"), [option])

    def test_the_leader_is_lost_with_the_quorum_and_returns(self):
        m1, m2 = self.begin(2, "--replicated")
        self.assertIn("check that 'fleetd restore'", m2.exec("fleetd", "follow", "--timeout=1s", f"{m1.address}:4445").err)
        arguments = store_arguments(m1.fleetctl("--request-timeout=30", "create-token", "--store").ok())
        m2.exec("fleetd", "join", "--store", *arguments, timeout_s=SLOW_S).ok()
        units = {f"u{i}.service": service() for i in range(2)}
        self.cluster.start(units).ok()
        # Either machine may have won the election.
        m2.exec("sh", "-ec", "echo disable_engine=true >>/etc/fleet/fleet.conf; systemctl reload fleet").ok()
        wait_for(lambda: re.search(r"leader +ok +m1", m2.fleetctl("doctor").out), 60, "m1 leads")
        m2.exec("sh", "-ec", "sed -i /^disable_engine=/d /etc/fleet/fleet.conf; systemctl reload fleet").ok()
        m1.power_off()

        m2.exec("sh", "-ec", "echo ETCD_FORCE_NEW_CLUSTER=true >/run/fleet-etcd.env; systemctl restart fleet-etcd; "
                "rm /run/fleet-etcd.env; systemctl restart fleet", timeout_s=SLOW_S).ok()
        wait_for(lambda: "m1: etcd no longer has this member" in m2.fleetctl("doctor").out, 60, "doctor names the next step")
        self.assertIn("no longer a member of the store", m2.fleetctl("--request-timeout=30", "remove", "m1", timeout_s=SLOW_S).ok())
        wait_for(lambda: len(m2.active_services(units)) == len(units), 60, "all units run on the survivor")

        m1.power_on()
        wait_for(lambda: not (m1.root / "var/lib/fleet/pki/etcd.env").exists(), 120, "the former member has retired")
        self.assertEqual(m2.fleetctl("list-machines", "--no-legend", "--fields=hostname").ok().split(), ["m2"])

    def test_a_former_member_with_a_quorum_of_its_own_is_told_to_follow(self):
        m1, m2 = self.begin(2, "--replicated")
        path = re.search(r"Wrote /(\S+):", m1.exec("fleetd", "backup", timeout_s=SLOW_S).ok())[1]
        wait_for((m2.root / path).exists, 60, "m2 has a copy of the backup")
        m1.power_off()
        m2.exec("fleetd", "restore", "--replicated", timeout_s=SLOW_S).ok()
        m1.power_on()
        wait_for(lambda: "so the one here is closed" in m1.journal(), 90, "m1 has heard of the restore")

        join = "fleetd", "join", "--store", "--timeout=60s", *store_arguments(m2.fleetctl("--request-timeout=30", "create-token", "--store").ok())
        wait_for(lambda: "became leader" in m1.exec("journalctl", "-b", "-u", "fleet-etcd").out, 60, "the former store has a quorum")
        self.assertIn("run 'fleetd follow", m1.exec(*join, "--force", timeout_s=SLOW_S).err)
        advice = re.search(r"was restored .*: run '(fleetd follow \S+)' here", m1.exec(*join, timeout_s=SLOW_S).err)
        m1.exec(*advice[1].split(), timeout_s=SLOW_S).ok()
        self.assertIn("promoted the learner", m1.exec(*join, timeout_s=SLOW_S).ok())

    def test_a_dropped_member_returns_with_its_local_data(self):
        m1, m2 = self.begin(2, "--replicated")
        arguments = store_arguments(m1.fleetctl("--request-timeout=30", "create-token", "--store").ok())
        m2.exec("fleetd", "join", "--store", *arguments, timeout_s=SLOW_S).ok()
        self.cluster.start({"db.service": service(fleet_lines=["Data=local", f"MachineID={m2.id}"])}).ok()
        m2.power_off()
        m1.exec("sh", "-ec", "echo ETCD_FORCE_NEW_CLUSTER=true >/run/fleet-etcd.env; systemctl restart fleet-etcd; "
                "systemctl restart fleet", timeout_s=SLOW_S).ok()
        wait_for(lambda: "start it, and run fleetd join --store --force there" in m1.fleetctl("doctor").out, 60, "doctor names the next step")

        m2.power_on()
        wait_for(lambda: m2.is_active("db.service"), 120, "the unit runs with its data")
        pid = m2.main_pid("db.service")
        self.follow_manual("A lost quorum", 1, m3=m2)
        self.assertEqual(m2.main_pid("db.service"), pid)
        self.assertTrue(list((m2.root / "var/lib/fleet-etcd/member/snap").glob("*.snap")), "it has replayed a log that may lack changes")

        # Nobody has deleted /run/fleet-etcd.env.
        m1.exec("systemctl", "restart", "fleet-etcd").ok()
        members = wait_for(lambda: m1.exec(*self.etcdctl(m1, 4379), "member", "list").out, 60, "etcd answers")
        self.assertEqual(len(members.splitlines()), 2, members)

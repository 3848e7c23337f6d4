# SPDX-License-Identifier: Apache-2.0
"""Automatic backups and their copies, in a cluster that init and join have set up."""

import hashlib
import json
import re
import secrets
import time

import tiers
from harness import DOCTOR_PAUSE_S, keep_journals_if_failed, let_pass, service, wait_for
from joined import JoinedTest

FOLDER = "/var/lib/fleet/backups"


def generations(machine):
    """Return the checksum of each, by its name."""
    lines = machine.exec("sh", "-c", f"cd {FOLDER} && sha256sum *.backup").out.splitlines()
    return {line.split()[1]: line.split()[0] for line in lines}


def age_newest(machine, seconds):
    """Make the newest generation seem older, in place of a wait."""
    path = max((machine.root / FOLDER[1:]).glob("*.backup"))
    body = re.sub(rb"(?<=\nat\n)\d+", lambda at: b"%d" % (int(at[0]) - seconds), path.read_bytes().rpartition(b"end 6 64\n")[0], count=1)
    path.with_suffix(".aged").write_bytes(b"%send 6 64\nsha256\n%s\n" % (body, hashlib.sha256(body).hexdigest().encode()))
    path.with_suffix(".aged").rename(path)


@tiers.twice
class Backups(JoinedTest):
    n_machines = 4
    ttl_s = 15
    options = {"m1": ["backup_generations=2"]}

    def setUp(self):
        self.addCleanup(keep_journals_if_failed, self, self.cluster)  # the only test leaves no cluster to clear

    def back_up(self):
        """Make a generation, and return the machines that are chosen, once they have it."""
        store = self.machines[0]
        self.assertIn("and the keys of the authorities", store.exec("fleetd", "backup", timeout_s=180).ok())
        copies = json.loads(self.cluster.etcdctl("get", "--print-value-only", "/fleet/cluster"))["backup"]["copies"]
        chosen = [machine for machine in self.machines if machine.id in copies]
        for machine in chosen:
            wait_for(lambda: generations(store).items() <= generations(machine).items(), 90, f"{machine.name} has the copies")
        return chosen

    def test_copies_of_backups_follow_the_machines(self):
        store, value = self.machines[0], secrets.token_hex(16)
        store.exec("fleetctl", "secret", "set", "pw", "-", stdin=value).ok()
        store.put_unit("large.env", secrets.token_hex(100_000))  # more than one reply of the authority
        store.put_unit("web.service", service(fleet_lines=["Secret=pw", "File=large.env"]))
        store.fleetctl("submit", "web").ok()

        chosen = self.back_up()
        [spare] = [machine for machine in self.machines[1:] if machine not in chosen]
        self.assertEqual((len(chosen), generations(spare)), (2, {}))
        self.assertIn("lacks the keys of the authorities", spare.exec("fleetd", "backup").err)
        self.assertIn("1 unit,", spare.fleetctl("backup", "/root/records").ok())
        self.assertIn("--force", spare.fleetctl("backup", "/root/records").err)
        for text in chosen[0].exec("sh", "-c", f"cat {FOLDER}/*").ok(), spare.exec("cat", "/root/records").ok():
            self.assertEqual([part in text for part in ("secret/pw/", value, "PRIVATE KEY")], [True, False, False])
        wait_for(lambda: "and 2 other machines" in store.fleetctl("doctor").out, 90, "doctor counts the copies", DOCTOR_PAUSE_S)

        chosen[0].exec("systemctl", "stop", "fleet.service").ok()
        wait_for(lambda: not generations(chosen[0]), 90, "the machine that leaves has deleted its copies")
        wait_for(lambda: chosen[0].id not in store.fleetctl("list-machines", "--full").ok(), 90, "it has left")
        self.assertEqual(set(self.back_up()), {chosen[1], spare})

        store.fleetctl("remove", spare.id, timeout_s=240).ok()
        wait_for(lambda: not generations(spare), 90, "the removed machine has deleted its copies")
        self.assertEqual(self.back_up(), [chosen[1]])
        self.assertEqual(len(generations(store)), 2)
        self.assert_backups_follow_changes(store, chosen[1])
        self.assert_backups_differ_in_time(store)

    def assert_backups_follow_changes(self, store, keeper):
        def look_again():
            age_newest(store, 180)
            store.exec("systemctl", "reload", "fleet").ok()

        def newest_has(record):
            return record in max((keeper.root / FOLDER[1:]).glob("*.backup")).read_bytes()

        dailies = set(generations(store))
        keeper.exec("sh", "-ec", "mkdir /root/shop; cd /root/shop; echo shop >fleet.set; cat >shop.service; fleetctl apply --healthy-for=0 .",
                    stdin=service()).ok()
        look_again()
        wait_for(lambda: newest_has(b"\nreleases/shop\n"), 60, "the copy has the release")
        keeper.exec("fleetctl", "secret", "set", "later", "-", stdin="value").ok()
        look_again()
        wait_for(lambda: newest_has(b"\ncurrent/later\n"), 60, "the copy has the secret")
        names = set(generations(store))
        self.assertEqual((len(dailies), len(names - dailies)), (2, 2))
        self.assertLessEqual(dailies, names & set(generations(keeper)))

        look_again()
        let_pass(3)
        self.assertEqual(set(generations(store)), names)

    def assert_backups_differ_in_time(self, store):
        """Others recognise a new one by its time. The name of the last is earlier than that if a second has ended while it was made."""
        rename = f"cd {FOLDER}; for name in *.backup; do mv $name $(echo $name | sed s/2.../2004/); done"
        let_pass(2 - time.time() % 1)  # so that both can fall into one second
        store.exec("sh", "-ec", f"fleetd backup; {rename}").ok()
        first = self.announced_time()
        store.exec("fleetd", "backup").ok()
        self.assertGreater(self.announced_time(), first)

    def announced_time(self):
        return json.loads(self.cluster.etcdctl("get", "--print-value-only", "/fleet/cluster"))["backup"]["at"]

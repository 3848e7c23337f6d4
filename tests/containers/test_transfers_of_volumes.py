# SPDX-License-Identifier: Apache-2.0
"""Backups, restores and moves of podman's volumes."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import ClusterTest, keep_journals_if_failed, wait_for
from joined import JoinedCluster
from ledger import Ledger
from podman import podman
from transfers import await_idle, back_up, data, restic, wrap

POD = {
    "bound.volume": "[Volume]\nDevice=/srv/bound\nType=none\nOptions=bind\n",
    "twin.volume": "[Volume]\nDevice=/srv/bound\nType=none\nOptions=bind\n",
    "inner.volume": "[Volume]\nDevice=/srv/outer/inner\nType=none\nOptions=bind\n",
    "pair.pod": "[Pod]\nNetwork=none\nVolume=pair:/data\n",
    # It keeps writing, so a backup that did not freeze it would fail.
    "member.container": "[Container]\nImage=localhost/member:1\nPod=pair.pod\nStopSignal=SIGKILL\nVolume=own:/own\n"
                        "Volume=emptied:/usr/share/zoneinfo\nVolume=bound.volume:/bound\n"
                        "Volume=twin.volume:/twin\nVolume=/srv/outer:/outer\nVolume=inner.volume:/inner\n"
                        "Exec=/bin/sh -c 'echo mine >>/own/starts; while :; do echo >/data/busy; /bin/sleep 0.05; done'\n"
                        "[X-Fleet]\nBackupCommand=/bin/sh -c 'read line </own/starts; echo $$line'\n",
}


class Volumes(unittest.TestCase):
    def move_and_meanwhile(self, cluster, home, other, script):
        """Run the script on the source once that has described its volumes."""
        waits = other.root / "run/waits"
        wrap(other, "rsync", 'rm "$0"; touch /run/waits; while [ -e /run/waits ]; do sleep 0.1; done')
        with ThreadPoolExecutor(1) as pool:
            move = pool.submit(data, cluster, "move", "member")
            try:
                wait_for(waits.exists, 120)
                home.exec("sh", "-ec", script).ok()
            finally:
                waits.unlink(missing_ok=True)
            return move.result()

    def test_postgresql_and_a_pod_keep_their_volumes(self):
        cluster = JoinedCluster(ClusterTest.install_root, 2, ttl_s=10)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        ledger = Ledger(cluster, is_container=True)
        ledger.move()
        ledger.back_up_and_restore()

        for machine in cluster.machines:
            podman(machine, "tag", "localhost/ledger:1", "localhost/member:1")
            podman(machine, "volume", "create", "--label=team=red", "own")
            # podman sets the owner at each start until it has seen a file there.
            for folder in "bound", "outer/inner":
                machine.exec("install", "-D", "/dev/null", f"/srv/{folder}/first").ok()
        for name, text in POD.items():
            cluster.put_unit(name, text)
        # Started on their own, the volumes could be created on the other machine, too.
        cluster.fleetctl("submit", *POD).ok()
        cluster.fleetctl("start", "pair.pod", "member.container").ok()
        home = cluster.placed_on("member.container")
        back_up(cluster, "pair.pod")
        self.assertEqual(restic(home, "dump", back_up(cluster, "member"), "dump").ok(), "mine\n")
        [other] = [machine for machine in cluster.machines if machine is not home]
        podman(other, "volume", "rm", "own")
        other.exec("rm", "-r", "/srv/bound").ok()
        podman(other, "rmi", "localhost/member:1")
        self.assertIn("member.container could not start: cannot pull localhost/member:1", data(cluster, "move", "member").err)
        podman(other, "tag", "localhost/ledger:1", "localhost/member:1")
        emptied = "/var/lib/containers/storage/volumes/emptied/_data"
        folders = [emptied, "/srv/bound", "/srv/outer/inner"]
        home.exec("sh", "-ec", 'chown 71:72 "$@"; chmod 750 "$@"', "-", *folders).ok()
        podman(other, "volume", "create", "emptied")
        self.assertIn("podman volume rm emptied", self.move_and_meanwhile(cluster, home, other, f"rm {emptied}/UTC").err)
        await_idle(cluster)
        wait_for(lambda: home.is_active("member.service"), 120)
        container = podman(home, "inspect", "--format={{.Id}}", "systemd-member")
        self.assertIn("podman volume rm emptied", data(cluster, "move", "member").err)
        self.assertEqual(podman(home, "inspect", "--format={{.Id}}", "systemd-member"), container)
        podman(other, "volume", "rm", "emptied")
        self.move_and_meanwhile(cluster, home, other, "rm /srv/bound/first /srv/outer/inner/first").ok()
        self.assertEqual(other.exec("find", *folders, "-printf", "%U:%G %m ").ok(), "71:72 750 " * 3)
        podman(other, "exec", "systemd-member", "/bin/sh", "-c", "echo row >/bound/rows")
        self.assertEqual(other.exec("cat", "/srv/bound/rows").ok(), "row\n")
        self.assertIn("team:red", podman(other, "volume", "inspect", "--format={{.Labels}}", "own"))
        self.assertIn("mine\nmine\n", podman(other, "volume", "export", "own"))

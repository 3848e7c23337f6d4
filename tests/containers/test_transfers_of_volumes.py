# SPDX-License-Identifier: Apache-2.0
"""Backups, restores and moves of podman's volumes."""

import unittest

from harness import ClusterTest, keep_journals_if_failed
from joined import JoinedCluster
from ledger import Ledger
from podman import podman
from transfers import back_up, data, restic

POD = {
    "bound.volume": "[Volume]\nDevice=/srv/bound\nType=none\nOptions=bind\n",
    "pair.pod": "[Pod]\nNetwork=none\nVolume=pair:/data\n",
    # It writes without a break, so a backup that did not freeze it would fail.
    "member.container": "[Container]\nImage=localhost/member:1\nPod=pair.pod\nStopSignal=SIGKILL\nVolume=own:/own\n"
                        "Volume=emptied:/usr/share/zoneinfo\nVolume=bound.volume:/bound\n"
                        "Exec=/bin/sh -c 'echo mine >>/own/starts; while :; do echo >/data/busy; /usr/bin/locale >/dev/null; done'\n"
                        "[X-Fleet]\nBackupCommand=/bin/sh -c 'read line </own/starts; echo $$line'\n",
}


class Volumes(unittest.TestCase):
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
            machine.exec("install", "-D", "/dev/null", "/srv/bound/first").ok()
        cluster.start(POD)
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
        home.exec("sh", "-ec", f"cd {emptied}; rm UTC /srv/bound/first; chown 71:72 . /srv/bound; chmod 750 . /srv/bound").ok()
        podman(other, "volume", "create", "emptied")
        self.assertIn("podman volume rm emptied", data(cluster, "move", "member").err)
        podman(other, "volume", "rm", "emptied")
        data(cluster, "move", "member").ok()
        self.assertEqual(other.exec("find", emptied, "-printf", "%U:%G %m ").ok(), "71:72 750 ")
        self.assertEqual(other.exec("find", "/srv/bound", "-printf", "%U:%G %m ").ok(), "71:72 750 ")
        podman(other, "exec", "systemd-member", "/bin/sh", "-c", "echo row >/bound/rows")
        self.assertEqual(other.exec("cat", "/srv/bound/rows").ok(), "row\n")
        self.assertIn("team:red", podman(other, "volume", "inspect", "--format={{.Labels}}", "own"))
        self.assertIn("mine\nmine\n", podman(other, "volume", "export", "own"))

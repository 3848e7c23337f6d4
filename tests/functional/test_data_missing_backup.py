# SPDX-License-Identifier: Apache-2.0
"""A backup goes by the same check of the data as a start."""

from harness import service
from test_transfers import TransferTest
from transfers import back_up


class MissingDisk(TransferTest):
    def test_files_below_a_missing_mount_are_not_backed_up(self):
        self.m2.exec("sh", "-ec", "cd /srv; mkdir bare; echo old >bare/rows; cp -a bare bare-disk; mount --bind bare-disk bare").ok()
        self.start_on_m2({"bare.service": service(fleet_lines=["DataPath=/srv/bare"])})
        back_up(self.cluster, "bare")
        for change in "umount /srv/bare", "echo x >/srv/bare/stray":
            self.m2.exec("sh", "-ec", change).ok()
            self.assert_fails("the data in /srv/bare is missing", "backup", "bare")

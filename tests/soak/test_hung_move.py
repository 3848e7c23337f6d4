# SPDX-License-Identifier: Apache-2.0
"""A move whose target hangs while the unit is stopped. It takes over a minute: tests/functional/run --tests tests/soak test_hung_move"""

import test_transfers
from harness import wait_for
from transfers import await_idle, wrap


class HungTarget(test_transfers.TransferTest):
    def test_the_unit_starts_again_on_its_data(self):
        self.start_db("db")
        wrap(self.m3, "rsync", 'case "$*" in *--inplace*) kill -STOP $$;; esac')
        self.assert_fails("no progress", "move", "db", "--to=m3")
        wait_for(lambda: self.m2.exec("curl", "-s", "localhost:7100/rows").out == "first", 60)
        await_idle(self.cluster)
        self.assertFalse(self.rows(self.m3, "db").exists())

# SPDX-License-Identifier: Apache-2.0
"""test_habits.py FLEETCTL: what users of systemctl, journalctl, docker and kubectl type works, or gets a hint."""

import os
import sys
import unittest

import test_commands
from request_test import RequestTest
from test_commands import PLAIN


class Habits(RequestTest):
    def test_words_of_other_programs(self):
        for line, hint in (("ps", "list-services"), ("get pods", "list-units"), ("describe a", "why"), ("show a", "cat"), ("rm a", "destroy"),
                           ("rollout undo", "rollback"), ("cordon m1", "drain"), ("reload a", "systemctl reload"), ("edit a", "apply"),
                           ("apply --dry-run=client f", "fleetctl plan"), ("apply -f f", "without a flag"), ("journal -p err a", "journalctl -u"),
                           ("journal --until=now a", "journalctl -u"), ("status -p a", "-p\nRun")):
            self.refused(line, hint, 2)

    def test_a_unit_file_in_place_of_a_folder(self):
        for command, name, verb in (("apply", "web.service", "start"), ("plan", "web@.container", "submit")):
            self.file(name, PLAIN)
            self.refused(f"{command} {name}", f"name the folder that it is in. For this file alone: fleetctl {verb} --replace {name}\n")

    def test_failed_is_a_state(self):
        self.cluster.states = [{"name": active + ".service", "systemdActiveState": active} for active in ("active", "failed")]
        self.check("list-units --failed --no-pager --no-legend --fields=unit", out="failed.service\n")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

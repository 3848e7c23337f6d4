# SPDX-License-Identifier: Apache-2.0
"""test_data.py FLEET-DATA: which folders the program lets a unit start on. tests/functional/test_data_check.py has it under systemd."""

import os
import pwd
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM = sys.argv.pop(1)
UNUSED, USED, OPTIONAL = range(3)


class Check(unittest.TestCase):
    def setUp(self):
        self.top = Path(tempfile.mkdtemp(dir="/var/tmp"))  # /tmp may be a tmpfs, on which no data is expected
        self.addCleanup(shutil.rmtree, self.top)
        (self.top / "db.service").write_text("[Service]\nStateDirectory=db\n")
        self.folder = self.top / "db"
        self.expect(1, UNUSED)

    def expect(self, data_id, use):
        (self.top / "db.service.expected").write_text(f"{data_id} {use}\n")

    def begin(self, command, unit="db.service"):
        process = subprocess.Popen([PROGRAM, command, unit, *[self.top] * 3, self.top / "notes", self.top], stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def passes(self, command="check"):
        process = self.begin(command)
        self.assertEqual(process.stderr.readline(), "")
        self.assertEqual(process.wait(), 0)

    def waits(self, fault):
        process = self.begin("check")
        self.assertIn(f"waits for its data: {self.folder} is {fault}", process.stderr.readline())
        return process

    def fill(self):
        (self.folder / "base").mkdir(parents=True)
        (self.folder / "base/rows").touch()

    def run_once(self):
        self.passes()
        self.fill()
        self.passes("started")

    def take_away(self):
        self.folder.rename(self.top / "away")

    def test_a_missing_folder_is_awaited(self):
        self.run_once()
        self.take_away()
        process = self.waits("missing")
        (self.top / "away").rename(self.folder)
        self.assertEqual(process.wait(30), 0)
        self.assertFalse((self.top / "db.service.missing").exists())

    def test_a_new_file_system_is_not_the_data(self):
        self.run_once()
        self.take_away()
        (self.folder / "lost+found").mkdir(parents=True)
        self.passes("stopped")
        process = self.waits("empty")
        process.terminate()
        self.assertEqual(process.wait(), 1)
        self.assertFalse((self.top / "db.service.missing").exists())

    def test_a_folder_that_the_service_has_emptied_passes(self):
        self.run_once()
        shutil.rmtree(self.folder / "base")
        self.passes("stopped")
        self.passes()
        self.take_away()
        self.waits("missing")

    def test_a_folder_that_the_unit_creates_again_passes(self):
        self.run_once()
        for command in "prepared", "stopped":
            self.passes()
            self.folder.rename(self.top / command)
            self.folder.mkdir()
            self.passes(command)
        self.passes()

    def test_a_folder_that_was_filled_by_hand_passes(self):
        self.run_once()
        self.take_away()
        self.fill()
        self.passes()

    def test_a_copy_in_progress_is_awaited(self):
        self.run_once()
        self.take_away()
        process = self.waits("missing")
        shutil.copytree(self.top / "away", self.top / "copy").rename(self.folder)
        self.assertIn("is being filled", process.stderr.readline())

    def test_a_folder_that_never_had_data_may_go(self):
        self.folder.mkdir()
        self.passes()
        self.passes("stopped")
        self.take_away()
        self.expect(1, USED)
        self.passes()

    def test_after_a_power_cut_any_folder_may_have_had_data(self):
        self.folder.mkdir()
        self.passes()
        self.take_away()
        self.waits("missing")

    def test_an_update_may_add_a_folder(self):
        self.run_once()
        self.expect(1, USED)
        (self.top / "db.service").write_text("[Service]\nStateDirectory=db more\n")
        self.passes()

    def test_the_advice_is_to_stop_before_a_restore(self):
        self.run_once()
        self.take_away()
        self.waits("missing; mount its disk; or stop the unit, restore the data, and start it")

    def test_a_folder_in_the_home_is_checked(self):
        (self.top / "db.service").write_text(f"[Service]\nBindPaths=%h/{self.top.name}:/data\n")
        self.folder = Path(pwd.getpwuid(os.getuid()).pw_dir, self.top.name)
        self.expect(1, USED)
        self.waits("missing")

    def test_a_power_cut_before_a_new_folder_is_noted(self):
        (self.top / "db.service").write_text("[Service]\nStateDirectory=disk/db\n")
        disk, self.folder = self.top / "disk", self.top / "disk/db"
        disk.mkdir()
        self.passes()
        self.expect(1, USED)
        self.passes()  # the disk is the same, so the unit has not created the folder
        self.fill()
        disk.rename(self.top / "away")
        disk.mkdir()
        self.passes("stopped")
        process = self.waits("missing")
        (self.top / "away").rename(disk)
        self.assertEqual(process.wait(30), 0)

    def test_a_writer_is_awaited_unless_another_unit_has_started_on_the_folder(self):
        self.run_once()
        self.take_away()
        process = self.waits("missing")
        copy = shutil.copytree(self.top / "away", self.top / "copy")
        with open(copy / "base/rows", "w"):
            copy.rename(self.folder)
            self.assertIn("is being filled by process", process.stderr.readline())
            shutil.copy(self.top / "db.service", self.top / "peer.service")
            (self.top / "peer.service.expected").write_text(f"2 {USED}\n")
            self.assertEqual(self.begin("check", "peer.service").wait(30), 0)
            self.assertEqual(process.wait(30), 0)

    def test_without_notes_the_cluster_decides(self):
        self.run_once()
        (self.top / "notes/1").write_text("")
        self.take_away()
        self.expect(1, USED)
        self.waits("missing")

    def test_forgotten_data_is_not_awaited(self):
        self.run_once()
        self.take_away()
        self.expect(2, UNUSED)
        self.passes()

    def test_data_that_2_4_0_has_made_optional_is_awaited(self):
        self.run_once()
        self.take_away()
        self.expect(1, OPTIONAL)
        self.waits("missing")


if __name__ == "__main__":
    unittest.main()

# SPDX-License-Identifier: Apache-2.0
"""test_page.py FLEETCTL: the page of `ui` in a real browser, against an API in memory (stub_api.py) whose events the tests dictate."""

import os
import re
import subprocess
import sys
import time
import unittest
from pathlib import Path

import stub_api
import test_commands
from browser import Browser
from harness import wait_for
from test_commands import PLAIN, CommandTest

M1, M2 = ({"machineID": machine["id"], "hostname": f"m{i + 1}"} for i, machine in enumerate(stub_api.MACHINES[:2]))
GOOD, BAD = PLAIN, PLAIN.replace("true", "false")
WEB = [f"web@{i}.service" for i in (1, 2, 3)]
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowLeft": 37, "ArrowRight": 39}

# Prints the file `journal` beside it. While that is missing, it hangs as on a dead machine.
FAKE_SSH = """#!/bin/sh
case " $* " in *" -G "*) echo "user root"; exit ;; esac
echo $$ >"${0%/*}/pid"
cat "${0%/*}/journal" 2>/dev/null || exec sleep infinity
"""


def hash_of(text):
    return stub_api.digest(stub_api.parse(text))


class Page(CommandTest):
    """The set shop has three instances of web on m1, and db on m2."""

    @classmethod
    def setUpClass(cls):
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        super().setUp()
        self.ssh = Path(self.no_ssh)
        (self.ssh / "ssh").unlink()
        (self.ssh / "ssh").write_text(FAKE_SSH)
        (self.ssh / "ssh").chmod(0o755)
        self.cluster.history = lambda query: self.cluster.events[::-1]
        self.release("complete", 1)
        for machine in M1, M2:
            self.cluster.announce("member", **machine)
        self.cluster.announce("leader", **M1)
        for name, machine in (*((name, M1) for name in WEB), ("db.service", M2)):
            self.request(name, GOOD)
            self.cluster.announce("placed", name=name, **machine)
            self.report(name, GOOD, machine)

    def answer(self, route, **body):
        self.cluster.replies[("GET", f"/fleet/v1/{route}")] = body

    def release(self, outcome, to, state=None, **progress):
        """Release 1 is good, and release 2 is bad."""
        self.answer("updates", updates=[{"number": to, "kind": "apply", "set": "shop", "release": to, "state": state or outcome, "owner": "anna",
                                         "by": "anna", "request": "0" * 40, "description": "0" * 40, **progress}])
        releases = [{"number": 2, "outcome": outcome, "variables": ["TAG=bad"]}, {"number": 1, "outcome": "complete", "variables": ["TAG=good"]}]
        contents = [{"file": hash_of(BAD if outcome == "canary" else GOOD), "units": WEB}, {"file": "d" * 40, "units": ["db.service"]}]
        self.answer("releases/shop", serial=1, to=to, outcome=outcome, releases=releases[-to:], contents=contents)
        self.answer("services", services=[{"name": name, "set": "shop", "update": outcome} for name in ("db.service", "web@.service")])

    def request(self, name, text, **members):
        self.cluster.add(name, text, "launched")
        self.cluster.announce("requested", name=name, desiredState="launched", hash=hash_of(text), generation=len(self.cluster.events), **members)

    def report(self, name, text, machine=M1, active="active", **members):
        members = {"generation": len(self.cluster.events), "systemdActiveState": active, "systemdSubState": active.replace("active", "running"), **members}
        self.cluster.announce("state", name=name, content=hash_of(text), **machine, **members)

    def open(self, width=1400, height=900):
        ui = self.enterContext(subprocess.Popen([test_commands.FLEETCTL, "ui"], env=self.environment(), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                                stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(ui.terminate)
        self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=width < 640)
        self.browser.open(ui.stdout.readline().strip())
        self.addCleanup(lambda: self.assertEqual(self.browser.exceptions, []))
        self.sees("#groups", "set shop")

    def sees(self, selector, pattern):
        def matches():
            assert re.search(pattern, text := self.browser.text(selector), re.DOTALL), text
            return True

        wait_for(matches, what=f"{selector} shows {pattern}")

    def press(self, key):
        for kind in "keyDown", "keyUp":
            self.browser.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=KEY_CODES[key], text="\r" * (key == "Enter"))

    def focus(self, selector):
        self.browser.evaluate(f"document.querySelector({selector!r}).focus()")

    def has_focus(self, selector):
        wait_for(lambda: self.browser.evaluate(f"document.activeElement.matches({selector!r})"), what=f"the focus is on {selector}")

    def test_a_bad_release_is_never_well(self):
        self.open()
        self.sees("#headline", "All is well")
        self.release("in progress", 2, "running")
        self.request(WEB[0], BAD, change="updated")
        self.report(WEB[0], BAD)
        self.sees("#headline", "^1 update running$")
        self.sees("#groups", "release 2: TAG=bad.*updating: 1 of 3 updated")

        self.release("in progress", 2, "running", failed=["web@.service"])
        self.request(WEB[0], GOOD, change="reverted")
        self.sees("#groups", "release 1: TAG=good.*reverting: 1 of 3 updated")
        self.report(WEB[0], GOOD)
        self.sees("#groups", r"3 active(?!.*updated)")
        self.sees("#headline", "^1 update failing$")

        self.release("failed", 2)
        self.sees("#problems", r"set shop\s+update stopped")
        self.browser.click("#problems button")
        self.sees("#news", r"web@1.service\s[^@]+reverted to content.*db.service(?!.*has joined)")
        for match in "web@*", "web@.service":
            self.browser.evaluate("document.getElementById('match').value = 'db'")
            self.sees("#groups-title", "^1 unit$")
            self.browser.evaluate(f"document.getElementById('match').value = '{match}'")
            self.sees("#groups-title", "^3 units$")
            self.sees("#news", r"\A(?!.*db.service).*web@3.service")

    def test_a_restart_and_a_move_are_no_update(self):
        for name in WEB:
            self.request(name, BAD, change="updated")
            self.report(name, BAD)
        self.request("log.service", GOOD)
        for machine in M1, M2:
            self.report("log.service", GOOD, machine)
        self.open()
        self.request("log.service", GOOD, restart=True)
        self.cluster.announce("placed", name=WEB[0], **M2)
        self.cluster.announce("removed", name=WEB[0], **M1)
        self.report(WEB[0], BAD, M2, "activating", generation=0)
        self.browser.click("#groups [data-group='web@.service']")
        self.sees("#groups", "activating on m2")
        self.assertNotIn("updated", self.browser.text("#groups"))

    def test_a_canary_is_marked_although_it_began_earlier(self):
        self.cluster.events[:] = [event for event in self.cluster.events if event.get("name") != WEB[1]]
        self.request(WEB[1], BAD)
        self.cluster.announce("placed", name=WEB[1], **M1)
        self.report(WEB[1], BAD)
        self.release("canary", 2)
        self.open()
        self.sees("#groups", "mixed: 1 of 3 updated")
        self.browser.click("#groups .group")
        self.sees("#groups", r"web@1[^@]+old version[^@]+@2[^@]+new version[^@]+@3[^@]+old version")
        self.assertEqual(self.browser.text("#groups").count("version"), 3)

    def test_data_is_shown_with_the_age_of_its_backup(self):
        def record(name, machine, **members):
            return {"unit": name, "hasUnit": True, "id": 1, "machine": machine["machineID"], "hostname": machine["hostname"], **members}

        now = int(time.time())
        self.answer("data", data=[record("db.service", M2), record(WEB[0], M1, backup="daily", backupMade=now - 3 * 3600),
                                  record(WEB[1], M1, backup="daily", backupMade=now - 5 * 86400, backupFault="no room"), record(WEB[2], M1, backup="daily")])
        self.open()
        self.sees("#groups", "data on m2, no backup.*data of web@2.service on m1, backup: 5 days ago, failed")
        self.sees("#alarm", "The backup of web@2.service has failed")
        self.browser.click("#groups .group")
        self.sees("#groups", "data on m1, backup: 3 h ago.*backup: 5 days ago, failed.*backup: none yet")

        self.cluster.announce("gone", **M2)
        self.cluster.announce("removed", name="db.service", **M2)
        self.sees("#problems", r"db.service\s+stranded on m2\s+data on m2, no backup")
        self.browser.click("#problems [data-unit]")
        self.sees("#copies", "data on m2, no backup")
        self.sees("#journal", "No machine in the cluster has this unit")

    def test_the_panel_follows_its_unit_and_a_dead_machine_blocks_nothing(self):
        self.cluster.refuse[("GET", "/fleet/v1/versions/db.service")] = (500, "the disk is busy")
        self.open()
        self.browser.click("#groups [data-unit='db.service']")
        self.sees("#versions", "the disk is busy")
        self.cluster.refuse.clear()
        self.sees("#versions", "Current.*/bin/true")

        pid = wait_for(lambda: int((self.ssh / "pid").read_text()))
        self.report("db.service", GOOD, M2, "failed")
        self.sees("#copies", "failed on m2")
        self.assertEqual(self.browser.text("#journal"), "Reading…")
        self.press("Escape")
        wait_for(lambda: not Path(f"/proc/{pid}").exists(), what="closing the panel ends the reading")

        (self.ssh / "journal").write_text("first line\n")
        self.browser.click("#groups [data-unit='db.service']")
        self.sees("#journal", "first line")
        (self.ssh / "journal").write_text("second line\n")
        self.request("db.service", BAD, change="updated")
        self.report("db.service", BAD, M2)
        self.sees("#journal", "second line")
        self.sees("#versions", "Current.*/bin/false.*Version 1")
        for time_of in "#why-time", "#journal-time":
            self.sees(time_of, r"as of \d\d:\d\d")

    def test_the_keyboard_keeps_its_place(self):
        self.open()
        self.sees("#chart", "Requests")
        self.focus("#chart > button:nth-of-type(2)")
        self.press("ArrowRight")
        self.press("Enter")
        self.has_focus("[data-row=requests] [aria-pressed=true]")
        self.focus("#unpick")
        self.press("Enter")
        self.has_focus("[data-row=requests] [aria-pressed=false]")
        self.focus("#chart > button")
        for _ in range(6):  # the other four rows, the set, its first unit
            self.press("Tab")
        self.has_focus("#groups [data-unit='db.service']")

        self.report(WEB[0], GOOD, active="failed")
        self.sees("#groups", r"web@\* 2/3.*db.service")
        self.has_focus("#groups [data-unit='db.service']")
        self.press("Enter")
        self.sees("#copies", "running on m2")
        self.report("db.service", GOOD, M2, "failed")
        self.sees("#groups", "failed on m2")
        self.press("Escape")
        self.has_focus("#groups [data-unit='db.service']")

        self.focus("#counts button")
        self.press("Enter")
        self.has_focus("#counts [aria-pressed=true]")
        self.press("Enter")
        self.has_focus("#counts [aria-pressed=false]")

    def test_a_tap_on_the_timeline_shows_its_events_on_a_phone(self):
        self.open(390, 700)
        self.sees("#chart", "Requests")
        top = "document.getElementById('news').getBoundingClientRect().top"
        self.assertGreater(self.browser.evaluate(top), 700)
        self.browser.click("[data-row=requests] button")
        self.sees("#news-title", "Requests from")
        self.assertTrue(0 < self.browser.evaluate(top) < 600)
        self.assertEqual(self.browser.evaluate("document.documentElement.scrollWidth"), 390)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

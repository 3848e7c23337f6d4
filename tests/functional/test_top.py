# SPDX-License-Identifier: Apache-2.0
"""fleetctl top, driven in a real terminal (tmux) of 80x24 on a workstation."""

import re
import shlex

from harness import service, wait_for
from locked import LockedTest


class Driving(LockedTest):
    n_machines = 1
    ttl_s = 15

    def open_top(self, person):
        """NO_COLOR has top mark the selected row with ">"."""
        command = shlex.join(["env", "NO_COLOR=1", "fleetctl", *self.flags(person), "--request-timeout=30", "top"])
        self.desk.exec("tmux", "-L", person, "new-session", "-d", "-x", 80, "-y", 24, command).ok()
        self.addCleanup(self.desk.exec, "tmux", "-L", person, "kill-server")
        self.person = person

    def press(self, *keys, until):
        def matches():
            assert re.search(until, text := self.desk.exec("tmux", "-L", self.person, "capture-pane", "-p").ok(), re.MULTILINE), text
            return True

        if keys:
            self.desk.exec("tmux", "-L", self.person, "send-keys", *keys).ok()
        wait_for(matches, what=until)

    def test_top_is_driven_with_the_role_of_its_caller(self):
        machine = self.machines[0]
        machine.put_unit("a.service", service())
        machine.put_unit("web@.service", service("/bin/sh -c 'echo hello from %i; exec sleep infinity'"))
        machine.fleetctl("start", "a", "web@1", "web@2").ok()
        pids = {unit: machine.show(unit, "MainPID") for unit in ("web@1.service", "web@2.service")}

        self.open_top("otto")
        self.press(until=r"^>a.service +m1 +running.*\n \+ web@\* 2/2 +running")
        self.press("Down", "Enter", "Down", "Down", until=r"^> +web@2.service +m1 +running")
        self.press("Enter", until=r"^why web@2.service, as of (.*\n)+.*running")
        self.press("l", until=r"^journal web@2.service on m1(.*\n)+.*hello from 2")
        self.press("q", "r", until=r"^Restart web@2.service\?")
        machine.exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "web@1.service").ok()
        self.press(until=r"^ - web@\* 1/2 +failed.*\n +web@1.service +m1 +failed.*\n> +web@2.service.*\n a.service")
        self.press("y", until=r"^Triggered the restart of web@2.service")
        wait_for(lambda: machine.show("web@2.service", "MainPID") not in ("0", pids["web@2.service"]))
        self.assertFalse(machine.is_active("web@1.service"))
        self.press(until=r"^ m1 +\S+ +leader +[\d.]+[MGT]/[\d.]+[MGT] +\d+% ")

        self.press("d", until=r"^Drain machine m1")
        self.press("y", until=r"^ m1 +\S+ +drained")
        self.press("u", until=r"^Undrain machine m1")
        self.press("y", until=r"^ m1 +\S+ +leader")

        self.open_top("vera")
        self.press(until=r"^>\+ web@\* 1/2")
        self.press("G", "r", until=r"^Restarting needs the role operate, but cert:vera has the role view")

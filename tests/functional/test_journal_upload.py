# SPDX-License-Identifier: Apache-2.0
"""The example of docs/guides/journals.md that keeps all journals on one machine."""

import re

import examples
from harness import wait_for
from updates import UpdateTest


class Upload(UpdateTest):
    n_machines = 2

    def test_each_machine_s_lines_arrive(self):
        [text] = [example.text for example in examples.find("text") if example.text.startswith("# journals.service")]
        parts = re.split(r"(?m)^# (\S+)\n", text)[1:]
        self.apply(dict(zip(parts[::2], parts[1::2])))
        [sink] = [machine for machine in self.machines if machine.is_active("journals.service")]
        for machine in self.machines:
            machine.exec("systemd-cat", "-t", "shipped", "echo", f"from {machine.name}").ok()

        def arrived():
            return sorted(sink.exec("journalctl", "-D", "/var/lib/journals/", "-t", "shipped", "-o", "cat").out.splitlines())

        wait_for(lambda: arrived() == ["from m1", "from m2"], 30)

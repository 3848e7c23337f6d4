# SPDX-License-Identifier: Apache-2.0
"""Timing commands on a machine, and the table of results; for the benchmarks beside this file."""

import json

# Runs on a machine: reads commands as JSON from standard input, and writes the seconds that each took, by the clock and on a processor, as JSON to standard output.
STOPWATCH = """
import json, resource, subprocess, sys, time
def now():
    return time.perf_counter(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
times = []
pause_s, commands = json.load(sys.stdin)
for command in commands:
    time.sleep(pause_s)
    started = now()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    times.append([end - start for start, end in zip(started, now())])
json.dump(times, sys.stdout)
"""


class Row:
    """A measurement, with the reference that it is compared with, and its goal."""

    def __init__(self, what, value, unit, reference=None, reference_name="", goal=None, goal_of="ratio", note=""):
        self.what, self.value, self.unit = what, value, unit
        self.reference, self.reference_name = reference, reference_name
        self.goal, self.goal_of, self.note = goal, goal_of, note

    @property
    def ratio(self):
        return self.value / self.reference if self.reference else None

    @property
    def is_met(self):
        held = self.ratio if self.goal_of == "ratio" else self.value
        return None if self.goal is None else held <= self.goal

    def as_json(self):
        return {
            "what": self.what, "value": self.value, "unit": self.unit, "reference": self.reference,
            "reference_name": self.reference_name, "ratio": self.ratio, "goal": self.goal, "goal_of": self.goal_of, "met": self.is_met,
            "note": self.note,
        }  # fmt: skip

    def cells(self):
        reference = f"{self.reference:.4g} {self.unit} ({self.reference_name})" if self.reference else "-"
        goal = "-" if self.goal is None else f"<= {self.goal:g}" + (" x" if self.goal_of == "ratio" else f" {self.unit}")
        met = {None: "", True: "met", False: "MISSED"}[self.is_met]
        return [self.what, f"{self.value:.4g} {self.unit}", reference, f"{self.ratio:.2f} x" if self.reference else "-", goal, met]


def _measure(machine, commands, pause_s):
    return json.loads(machine.exec("python3", "-c", STOPWATCH, stdin=json.dumps([pause_s, commands]), timeout_s=300).ok())


def timed(machine, commands, pause_s=0.3):
    """Return the seconds that each command takes on the machine. A pause before each lets the system settle: agents collect reports for 100 ms."""
    return [by_clock for by_clock, _ in _measure(machine, commands, pause_s)]


def processor_times(machine, commands):
    """Return the seconds of processor time that each command uses."""
    return [on_processor for _, on_processor in _measure(machine, commands, 0)]


def print_table(rows):
    table = [["what", "measured", "reference", "ratio", "goal", ""], *(row.cells() for row in rows)]
    widths = [max(len(line[column]) for line in table) for column in range(len(table[0]))]
    for line in table:
        print("  ".join(cell.ljust(width) for cell, width in zip(line, widths)).rstrip())
    for row in rows:
        if row.note:
            print(f"\n{row.what}, largest first, in kB: {row.note}")

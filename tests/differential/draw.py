# SPDX-License-Identifier: Apache-2.0
"""What a seed draws: a folder of units that depend on each other, and a sequence of steps."""

import random
from collections import namedtuple
from dataclasses import dataclass, field

NAMES = ("api", "auth", "cache", "db", "edge", "index", "mail", "proxy", "queue", "web")
SUFFIXES = {"job": "service", "setup": "service", "timed": "service"}  # of the kinds that are not named after theirs
WITH_PROCESS = ("service", "container")
TAKES_ALONG = ("Requires", "Requisite", "BindsTo", "PartOf")
ENDING = ("job", "timed")  # a job runs for a request, and a timed one for its timer
LOGGING = (*WITH_PROCESS, *ENDING, "setup")  # setup: a oneshot service with RemainAfterExit=yes
NEEDS = ("Requires", "Wants", "BindsTo", "Upholds")
FAILS, CRASHES = "fails", "crashes"  # a broken version: in its start, or soon after it

Step = namedtuple("Step", "verb units fault", defaults=((), None))


@dataclass(eq=False)
class Unit:
    stem: str
    kind: str
    lines: list = field(default_factory=list)  # (section, key, value); the section "machine" is [Unit] in a drop-in that only the machines have
    after: list = field(default_factory=list)  # the units that it is ordered after, by whichever setting
    needs: list = field(default_factory=list)  # those whose restart systemd extends to it
    pulls: list = field(default_factory=list)  # those that its start pulls in
    start_s: float = 0  # a job's run, like every stop, lasts long enough for one systemctl to queue all that it was asked for
    stop_s: float = 0
    has_check: bool = False
    has_file: bool = False
    is_upheld: bool = False
    is_needed: bool = False

    @property
    def file(self):
        return f"{self.stem}.{SUFFIXES.get(self.kind, self.kind)}"

    @property
    def name(self):
        """What systemd calls it."""
        return self.file.replace(".container", ".service")


class Story:
    """`units` are in an order in which they can start. Their names end in the seed, so that no story finds the traces of another."""

    def __init__(self, seed, has_containers):
        self.seed, self._random = seed, random.Random(seed)
        self.units = self._draw_units(has_containers)
        self._draw_dependencies()
        self.steps = self._draw_steps()
        anchor = self.of_kind(*WITH_PROCESS)[0]
        for unit in self.units:
            if unit is not anchor:
                unit.lines.append(("X-Fleet", "MachineOf", anchor.file))

    def of_kind(self, *kinds):
        return [unit for unit in self.units if unit.kind in kinds]

    def _chance(self, probability):
        return self._random.random() < probability

    def _weighted(self, **weights):
        return self._random.choices(list(weights), list(weights.values()))[0]

    def _draw_units(self, has_containers):
        n_units = self._random.randint(3, 6)
        kinds = ["service", "service"]
        while len(kinds) < n_units:
            kind = self._weighted(service=8, job=3, setup=1, target=3, mount=1.5, slice=1, timer=1 if len(kinds) + 2 <= n_units else 0)
            if kind in ("service", "job") or kind not in kinds:
                kinds += ["timer", "timed"] if kind == "timer" else [kind]
        self._random.shuffle(kinds)
        kinds.sort(key=lambda kind: (kind not in ("slice", "mount"), kind == "timed"))
        units = [Unit(f"{name}{self.seed}", kind) for name, kind in zip(self._random.sample(NAMES, n_units), kinds)]
        for unit in units:
            if unit.kind == "service" and has_containers and self._chance(0.5):
                unit.kind = "container"
            if unit.kind == "timer":
                unit.stem = units[-1].stem
            if unit.kind in LOGGING:
                unit.start_s = self._random.choice((0.2, 0.2, 0.4) if unit.kind == "job" else (0, 0.1, 0.4))
                unit.stop_s = self._random.choice((0.1, 0.1, 0.4))
                unit.has_check = unit.kind == "service" and self._chance(0.15)
                unit.has_file = unit.kind != "container" and self._chance(0.15)
        return units

    def _draw_dependencies(self):
        services = self.of_kind(*LOGGING)
        for base in self.of_kind("slice", "mount"):
            for user in self._some(services):
                user.lines.append(("Service", "Slice", base.name) if base.kind == "slice" else ("Unit", "RequiresMountsFor", f"/{base.stem}"))
                user.after.append(base)
                user.needs.append(base)
        related = self.of_kind(*LOGGING, "target")
        for index, later in enumerate(related[1:], 1):
            for earlier in self._random.sample(related[:index], min(index, self._random.choice((1, 1, 2)))):
                self._relate(earlier, later)
        for unit in self.of_kind(*WITH_PROCESS, "setup"):
            if unit.is_needed and self._chance(0.15):
                unit.lines.append(("Unit", "StopWhenUnneeded", "yes"))

    def _relate(self, earlier, later):
        """Every ordering goes from `earlier` to `later`, so there is no cycle."""
        if earlier.kind == later.kind == "container" and self._chance(0.3) and not any(key == "Network" for _, key, _ in later.lines):
            later.lines.append(("Container", "Network", earlier.file))
            later.after.append(earlier)
            later.needs.append(earlier)
            return
        if earlier.kind in ENDING:  # the other settings need a unit that stays active
            key = self._weighted(Requires=2, Wants=1, After=3)
        else:
            key = self._weighted(Requires=5, Wants=3, BindsTo=2, PartOf=2, Requisite=1, Upholds=1.5 * (later.kind not in ENDING), After=3)
        is_ordered = key in ("After", "Requisite", "BindsTo") or self._chance(0.8)
        if is_ordered:
            if self._chance(0.3):
                self._write(earlier, "Before", later)
            else:
                self._write(later, "After", earlier)
        if is_ordered or (later.kind == "target" and key != "PartOf"):
            later.after.append(earlier)
        if key == "Wants" and is_ordered and later.kind not in ENDING and earlier.kind != "target" and self._chance(0.2):
            self._write(earlier, key, later)
        elif key != "After":
            self._write(later, key, earlier)
        if later.kind == "target" and key == "Wants" and earlier.kind not in ENDING and self._chance(0.6):
            self._write(earlier, "PartOf", later)

    def _write(self, unit, key, other):
        if key in ("Requires", "Wants") and self._chance(0.2):
            other.lines.append(("Install", {"Requires": "RequiredBy", "Wants": "WantedBy"}[key], unit.name))
        else:
            unit.lines.append(("machine" if self._chance(0.1) else "Unit", key, other.name))
        if key in TAKES_ALONG:
            unit.needs.append(other)
        if key in NEEDS:
            unit.pulls.append(other)
        other.is_upheld |= key == "Upholds"
        other.is_needed |= key in NEEDS and unit.kind not in ENDING and self.units.index(other) < self.units.index(unit)

    def _some(self, units):
        return tuple(self._random.sample(units, min(len(units), self._random.choice((1, 2, 2, 3)))))

    def _draw_steps(self):
        steps = [Step("apply")]
        for _ in range(3):
            verb = self._weighted(change=40, restart=20, broken=12, stop=10, kill=8, drain=5, reboot=2, failover=2)
            # systemd would start a broken unit again and again if it is upheld or has a health check.
            breakable = [unit for unit in self.of_kind(*WITH_PROCESS) if not unit.is_upheld and not unit.has_check]
            if verb == "broken" and breakable:
                steps.append(Step(verb, (self._random.choice(breakable),), self._random.choice((FAILS, CRASHES))))
            elif verb in ("change", "broken"):
                steps.append(Step("change", self._some([unit for unit in self.units if unit.kind not in ("slice", "timed")])))
            elif verb == "restart":
                steps.append(Step(verb, self._some([unit for unit in self.units if unit.kind != "timed"])))
            elif verb in ("stop", "kill"):
                units = self.of_kind(*WITH_PROCESS) if verb == "kill" else [unit for unit in self.units if unit.kind not in ENDING]
                steps += [Step(verb, (self._random.choice(units),)), Step("apply")]
            else:
                steps.append(Step(verb))
        return steps

    def orderings(self, step):
        """Return the pairs (earlier, later) of units that write to the log and are ordered: directly, or through units that write nothing.
        systemd orders only jobs, so such a unit counts only if the step gives it one."""
        def predecessors(unit):
            for earlier in unit.after:
                if earlier.kind in LOGGING:
                    yield earlier
                elif step.verb not in ("change", "restart", "broken") or set(step.units) & needed_by(earlier):
                    yield from predecessors(earlier)

        return list(dict.fromkeys((earlier, later) for later in self.of_kind(*LOGGING) for earlier in predecessors(later)))


def reachable(unit, neighbours):
    """Return the unit, and all that it depends on through others."""
    found, rest = set(), [unit]
    while rest:
        found.add(current := rest.pop())
        rest += [other for other in neighbours(current) if other not in found]
    return found


def needed_by(unit):
    """Return the unit, and those whose restart takes it along."""
    return reachable(unit, lambda each: each.needs)


def describe(step):
    return " ".join([step.verb, *(unit.file for unit in step.units), *([f"({step.fault})"] if step.fault else [])])

# SPDX-License-Identifier: Apache-2.0
"""Draws a graph and its story from a seed; see graph.py and graph_story.py.

A story is made of *troubles*, such as a crash or a backup. Each begins, has other steps or troubles inside, and is then put right."""

import random

from graph import LASTING, NEEDING, Graph

NAMES = ("db", "cache", "web", "front", "worker")
# What hits the whole lab, by the seed's last digit.
SHARED = (None, None, None, None, "kill-fleetd", "kill-fleetd", "kill-fleetd", "kill-desk", "power-cut", "lose-lock")
COMMANDS = ("apply", "deploy", "restart")


class GraphDraw:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.shared = SHARED[seed % len(SHARED)]
        self.units = self._units()
        self.graph = Graph("", self.units)
        self.lasting = [unit for unit in self.graph.units.values() if unit.kind in LASTING]
        self.sets = sorted({unit.set for unit in self.graph.units.values()})

    def chance(self, probability):
        return self.rng.random() < probability

    def pick(self, **weights):
        return self.rng.choices(list(weights), list(weights.values()))[0]

    def _words(self, **probabilities):
        return [word for word, probability in probabilities.items() if self.chance(probability)]

    def _units(self):
        """A unit needs only earlier ones, and those of the first set come first."""
        rng, names = self.rng, NAMES[:self.rng.randint(3, len(NAMES))]
        n_first = rng.randint(1, len(names) - 1)
        kinds, rows = {}, {}
        for number, name in enumerate(names):
            kind = self.pick(service=6, instances=1.5 * (number > 0), socket=1 * (number > 0), **{"global": 1.5 * (number < 2)})
            if number == 0 and self.shared == "lose-lock":
                kind = "service"
            candidates = [other for other in kinds if kinds[other] == "global" or (kinds[other] != "instances" and kind != "global")]
            options = {}
            for other in rng.sample(candidates, min(len(candidates), rng.choice((0, 1, 1, 1, 2, 2)) + (number == len(names) - 1))):
                options.setdefault(self.pick(Requires=5, BindsTo=3, PartOf=1, After=1), []).append(other)
            words = self._words(notify=0.5, restarts=0.25, deployable=0.6, rebinds=0.5 * (kind == "socket"))
            words += ["exclusive"] * (number == 0 and self.shared == "lose-lock")
            kinds[name], rows[name] = kind, ([name, kind, "ab"[number >= n_first], *words], options)
        if services := [name for name in names if kinds[name] == "service"]:
            if self.chance(0.5):
                self._add_migration(rows, services)
            if self.chance(0.6):
                self._add_opponent(rows, services)
            if self.chance(0.2):
                rows["setup"] = (["setup", "setup", "b"], {self.pick(Requires=1, BindsTo=2): [rng.choice(services)]})
        return [" ".join(["unit", *words, *(f"{key}={','.join(value)}" for key, value in options.items())]) for words, options in rows.values()]

    def _add_migration(self, rows, services):
        app = self.rng.choice(services)
        words, options = rows[app]
        own = {"Requires": list(options["Requires"])} if "Requires" in options and self.chance(0.5) else {}
        how = self.pick(Conflicts=6, Requires=2, After=2)
        if how == "Conflicts":
            own.update(Conflicts=[app], Before=[app])
        else:
            options.setdefault(how, []).append("migrate")
        is_first = all(rows[name][0][2] == "a" for name in own.get("Requires", ())) and self.chance(0.25)
        rows["migrate"] = (["migrate", "migration", "a" if is_first else words[2], *self._words(deployable=0.8)], own)

    def _add_opponent(self, rows, services):
        victim = self.rng.choice(services)
        options = {"Conflicts": [victim], "After": [victim]}
        if self.chance(0.3):
            rows["rival"] = (["rival", "rival", "b"], options)
            return
        if self.chance(0.8):
            users = [name for name in services if any(victim in rows[name][1].get(option, ()) for option in NEEDING)]
            options["OnSuccess"] = [victim, *(name for name in users if self.chance(0.7))]
        rows["backup"] = (["backup", "backup", "b", *self._words(timer=0.5, deployable=0.5)], options)

    # ---- steps

    def _related(self, unit, *options):
        return [self.graph.units[name] for name in unit.named(*options) if self.graph.units[name].kind in LASTING]

    def _users(self, unit):
        return [other for other in self.lasting if unit.name in other.named(*NEEDING)]

    def _near(self, unit):
        """Most often a unit that has to do with this one."""
        needs, users = self._related(unit, *NEEDING), self._users(unit)
        near = [unit, *needs, *needs, *users, *(need for user in users for need in self._related(user, *NEEDING))]
        return self.rng.choice(near if self.chance(0.85) else self.lasting)

    def _fault(self, unit):
        used = [other.name for other in self._related(unit, *NEEDING, "After") if other.kind != "socket"]
        return ":broken" if self.chance(0.25) else f":uses={self.rng.choice(used)}" if used and self.chance(0.25) else ""

    def update(self, unit, may_fail=True):
        """A command that takes this unit down."""
        mates = [other for other in self.graph.units.values() if other.set == unit.set and other.kind not in ("rival", "setup")]
        verb = self.pick(apply=4, deploy=4 * ("deployable" in unit.words), restart=2 * (unit.kind != "socket"))
        if verb == "restart":
            return f"restart {unit.name}"
        if verb == "deploy":
            victim = self.rng.choice([other for other in mates if "deployable" in other.words and other.kind != "backup"])
            fault = self._fault(victim) * may_fail
            return f"deploy {unit.set} {(victim.name + fault) * bool(fault)}".rstrip()
        changed = [other for other in mates if other is unit or self.chance(0.6 if other.kind == "migration" else 0.25)]
        victim = self.rng.choice([other for other in changed if other.kind != "backup"])
        return " ".join(["apply", unit.set, *(other.name + self._fault(other) * (other is victim and may_fail) for other in changed)])

    def _revive(self, unit):
        start = f"by-hand start {unit.name}" if self.chance(0.5) else f"start {unit.name}"
        return self.rng.choice([start, start, f"apply {unit.set}", self.update(unit, may_fail=False)])

    def _inside(self, unit, depth):
        steps = []
        for _ in range(self.rng.choice((0, 1, 1, 2) if depth == 0 else (0, 1))):
            other = self._near(unit)
            if depth < 2 and self.chance(0.6 - 0.3 * depth):
                steps += self.trouble(other, depth + 1, self.chance(0.5))
            else:
                steps.append(f"apply {other.set}" if self.chance(0.3) else self.update(other))
        return steps

    def trouble(self, unit, depth=0, outlasts=False):
        """With `outlasts`, it is put right only after the trouble around it."""
        opponents = [other for other in self.graph.units.values() if other.kind in ("backup", "rival")]
        name, kind = unit.name, self.pick(outage=4 if depth == 0 else 1, crash=3, stop=2 + depth, opponent=(2 + 2 * depth) * len(opponents))
        if kind == "outage":
            cause = self.rng.choice([unit, *self._related(unit, *NEEDING) * 2])
            begin = [f"break {name}", f"crash {cause.name}" if self.chance(0.2) else self.update(cause, may_fail=False)]
            begin += [f"connect {name}"] * (unit.kind == "socket")
            begin += [f"restart {name}"] * (unit.kind == "service" and cause is not unit and self.chance(0.3))
            end = [f"mend {name}", *["wait 12"] * (begin[-1] == f"restart {name}"), self._revive(cause)]
        elif kind == "crash":
            needs = self._related(unit, *NEEDING)
            begin, end = [f"crash {name}"], [self.update(self.rng.choice(needs), may_fail=False) if needs and self.chance(0.5) else self._revive(unit)]
        elif kind == "stop":
            how = "by-hand " * self.chance(0.6)
            begin, end = [f"{how}stop {name}"], [f"{how}start {name}" if self.chance(0.7) else self._revive(unit)]
        else:
            opponent = opponents[0]
            unit = unit if depth else self.graph.units[opponent.named("Conflicts")[0]]
            begin, end = [f"by-hand start {opponent.name}"], ["finish backup" if opponent.kind == "backup" else "by-hand stop rival"]
        if outlasts:
            self._later += end
            return begin
        steps = [*begin, *self._inside(unit, depth), *end]
        if depth == 0:
            steps, self._later = steps + self._later, []
        return steps

    def _while_down(self, unit, need):
        """Return steps that may disturb the return of a unit, before and after its own fault is mended."""
        other = self.rng.choice(self._related(unit, *NEEDING))
        opponents = [one for one in self.graph.units.values() if one.kind in ("backup", "rival") and unit.name in one.named("Conflicts")]
        kind = self.pick(repeat=2, update=2, stop=2, crash=1, request=1, opponent=5 * len(opponents), accident=4 * (self.shared == "kill-fleetd"))
        how, name = "by-hand " * self.chance(0.5), opponents[0].name if opponents else None
        return {"repeat": ([f"apply {need.set}"], []),
                "update": ([self.update(other, may_fail=False)], []),
                "stop": ([f"{how}stop {other.name}"], ["wait 12", f"{how}start {other.name}"]),
                "crash": ([f"crash {other.name}"], ["wait 12", self._revive(other)]),
                "request": ([f"restart {unit.name}"], ["wait 12"]),
                "opponent": ([f"by-hand start {name}"], ["wait 12", "finish backup" if name == "backup" else "by-hand stop rival"]),
                "accident": ([f"wait 0 ! {self.shared} 0"], [])}[kind]

    def _long_outage(self, unit):
        """A service stays down after an update of a unit that it needs, or after a failure of its own before that."""
        need = self.rng.choice(self._related(unit, *NEEDING))
        own = [f"{self.rng.choice(['crash', 'restart'])} {unit.name}"] * self.chance(0.3)
        before, after = self._while_down(unit, need)
        return [f"break {unit.name}", *own, self.update(need, may_fail=False), *before, f"mend {unit.name}", *after]

    def _migration(self):
        """An update with a migration that stops a service, and may be cut short during its run."""
        job = self.graph.units["migrate"]
        mates = [unit.name for unit in self.lasting if unit.set == job.set and self.chance(0.6)]
        accident = f" ! {self.rng.choice(['kill-client', 'ctrl-c'])} {self.rng.uniform(0.5, 1.2):.2f}" * self.chance(0.4)
        return [" ".join(["apply", job.set, *mates, "migrate"]) + accident]

    def _oddity(self):
        """Something that a story does only while all is well, and undoes at once."""
        graph, services = self.graph, [unit for unit in self.lasting if unit.kind == "service"]
        kind = self.pick(conflicts=1, moves=1, rival=2 * ("rival" in graph.units))
        if kind == "rival":
            return ["start rival", "stop rival", "wait 2", *(f"apply {name}" for name in self.sets)]
        if kind == "moves":
            free = [unit for unit in services if self._users(unit) and not unit.named(*NEEDING, "After")]
            return [step for unit in free[:1] for step in (f"apply {unit.set} {unit.name}:moves", f"apply {unit.set}")]
        pairs = [(one, other) for one in services for other in services
                 if not graph.along(graph.copies(other.name)) & graph.pulled(graph.along(graph.copies(one.name)))]
        if not pairs:
            return []
        one, other = self.rng.choice(pairs)
        return [f"apply {one.set} {one.name}:conflicts={other.name}", f"apply {one.set}"]

    def _add_accidents(self, steps):
        commands = [number for number, words in enumerate(map(str.split, steps)) if words[0] in COMMANDS and len(words) > 1 + (words[0] == "apply")
                    and "!" not in words]
        self.rng.shuffle(commands)
        if commands and self.chance(0.3):
            steps[commands.pop()] += f" ! {self.rng.choice(['kill-client', 'ctrl-c'])} {self.rng.uniform(0, 2):.2f}"
        if any(self.shared in step.split() for step in steps):
            return
        if self.shared and self.shared != "lose-lock" and commands and self.chance(0.75):
            steps[commands.pop()] += f" ! {self.shared} {self.rng.uniform(0, 3):.2f}"
        elif self.shared:
            steps.insert(self.rng.randint(0, len(steps)), "lose-lock" if self.shared == "lose-lock" else f"wait 0 ! {self.shared} 0")

    def script(self):
        """Return the lines of the units, and the steps."""
        self._later = []
        applies = [f"apply {name}" for name in self.sets]
        begin = applies + [f"connect {unit.name}" for unit in self.lasting if unit.kind == "socket" and self.chance(0.6)]
        begin += self._oddity() if self.chance(0.3) else []
        steps, has_outage = [], False
        while len(steps) < 9:
            tied = [unit for unit in self.lasting if unit.named(*NEEDING) or self._users(unit)]
            unit = self.rng.choice(tied or self.lasting)
            users = [unit for unit in self.lasting if unit.kind != "socket" and self._related(unit, *NEEDING)]
            has_migration = "migrate" in self.graph.units and "Conflicts" in self.graph.units["migrate"].options
            kind = self.pick(trouble=5, update=2, outage=3 * bool(users and not has_outage), migration=2 * has_migration)
            if kind == "outage":
                steps, has_outage = steps + self._long_outage(self.rng.choice(users)), True
            else:
                steps += self.trouble(unit) if kind == "trouble" else self._migration() if kind == "migration" else [self.update(unit)]
        self._add_accidents(steps)
        return self.units, [*begin, *steps, *applies]

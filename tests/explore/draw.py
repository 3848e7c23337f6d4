# SPDX-License-Identifier: Apache-2.0
"""Draws a script from a seed. It knows which steps make sense together, and nothing of what must follow."""

import random

from apps import KINDS, SERVICES, WITHOUT_PROGRAM, App
from world import MACHINES

RUNS = ("job", "timer", "socket", "path")
ABSENCES = ("power-cut", "poweroff", "cut", "freeze", "hang-fleetd", "stop-fleet", "disable-fleet")
MOMENTS = ("restart-fleetd", "kill-fleetd", "reload-systemd", "remove-unit-files")  # these end by themselves, and must stop nothing
PLACES = ("MachineID=m2", "MachineID=m3", "MachineMetadata=zone=a", "MachineMetadata=disk!=hdd", "Data=local")
END = ["repair", "check"]
KEEP_FROM = 1000  # from here on, two of three seeds keep the schedule on disk; those below tell the stories that scripts/test relies on


class Draw:
    stores = ("etcd", "served")
    places = PLACES
    others = MACHINES[1:]  # the machines without the store, if one has it

    def __init__(self, seed, has_podman):
        self.has_podman = has_podman
        self.keeps_schedule = seed >= KEEP_FROM and seed % 3 > 0
        self.rng = random.Random(seed)
        self.store = self.rng.choice(self.stores)
        self.apps = []
        kinds = ["replicas", self.rng.choice(("job", "timer")), *self.rng.choices(KINDS, [3 if kind in (*SERVICES, *RUNS) else 1 for kind in KINDS], k=4)]
        for number, kind in enumerate(kinds, 1):
            self.apps.append(App(f"{kind.replace('-', '')}{number}", kind, *self._placement(kind), *self._behaviour(kind)))

    def maybe(self, chance, *choices):
        """Return one of the choices in a list, or an empty list."""
        return [self.rng.choice(choices)] if choices and self.rng.random() < chance else []

    def app(self, *kinds):
        return self.rng.choice([app for app in self.apps if app.kind in kinds] or [None])

    def machine(self, app=None):
        return self.rng.choice([*MACHINES, "leader", *[f"@{app}"] * 8 * bool(app)])

    # ---- apps

    def _placement(self, kind):
        if kind == "replicas":
            apart = self.maybe(0.5, "Conflicts=%p@*", "Spread=zone", *["Memory=600M"] * all("Memory" not in app.options for app in self.apps))
            return [f"Instances={self.rng.choice((2, 3))}", *apart, *self.maybe(0.3, "UpdateParallel=2")]
        if kind.startswith("global"):
            return self.maybe(0.3, *(place for place in PLACES if "Metadata" in place))
        named = {app.options.get(option) for app in self.apps for option in ("MachineOf", "Replaces")}
        partners = [app for app in self.apps if app.kind == "service" and not {"MachineOf", "Replaces"} & set(app.options) and app.names[0] not in named]
        ties = [f"MachineOf={app.names[0]}" for app in partners]
        if kind == "service":
            ties += [f"Replaces={app.names[0]}" for app in partners if not any(place.split("=")[0] in app.options for place in PLACES)]
        return self.maybe(0.5, *ties) or self.maybe(0.3, *(place for place in self.places if kind != "job" or place != "Data=local"))

    def _behaviour(self, kind):
        if kind in WITHOUT_PROGRAM:
            return []
        options = [*self.maybe(0.75, "Term=clean", "Term=slow", "Term=error"), *self.maybe(0.3, "File=yes")]
        if not kind.startswith("global") and kind != "delay":
            options += self.maybe(0.35, "Exclusive=true")
        if kind in SERVICES:
            options += self.maybe(0.5, "Container=yes") if self.has_podman else []
            options += [*self.maybe(0.6, "Type=notify"), *self.maybe(0.3, "HealthyFor=1s", "HealthyFor=3s"), *self.maybe(0.2, "UpdateTimeout=1min")]
            if restart := self.maybe(0.5, "Restart=always"):
                options += [*restart, *self.maybe(0.5, "TryElsewhere=true")]
        return options

    # ---- parts of paragraphs

    def command(self, *more):
        """Return an app, and a command for it."""
        app = self.rng.choice(self.apps)
        names = ["update", "destroy", "reapply"]
        if app.kind not in ("job", "global-job"):
            names += ["stop", "unload"]
        if app.kind in SERVICES:
            names += ["update", "restart", *more]
        if app.kind == "replicas":
            names += ["scale"]
        return app, f"{self.rng.choice(names)} {app}"

    def absence(self, app=None):
        outages = self.maybe(0.25, "stop-etcd", "hang-etcd") if self.store == "etcd" else []
        return outages or [f"{self.rng.choice(ABSENCES)} {self.machine(app)}"]

    def disturbance(self, app=None):
        """Anything that hits a machine. Without a check after it, an absence is over before the others notice."""
        return self.rng.choice([
            [*self.absence(app), "check"],
            [*self.absence(app), "check"],
            [*self.absence(app), *self.maybe(0.5, "check")],
            [f"drain {self.machine(app)}", "check"],
            *[[f"soft-reboot {self.machine(app)}"]] * self.has_podman,
            [f"{self.rng.choice(MOMENTS)} {self.machine(app)}"],
        ])

    # ---- paragraphs; each returns None if the story lacks what it needs

    def accident(self):
        return [*self.maybe(0.2, f"{self.rng.choice(MOMENTS)} {self.machine()}"), *self.disturbance(self.rng.choice(self.apps)), *END]

    def two_accidents(self):
        app = self.rng.choice(self.apps)
        begin, end = ([f"run {app}", "check"], [f"finish {app}", "check"]) if app.kind in RUNS else ([], [])
        second = f"{self.rng.choice((*MOMENTS, *MOMENTS[:2], 'power-cut'))} {self.machine(app)}"
        return [*begin, *self.absence(self.rng.choice(self.apps)), *self.maybe(0.7, "check"), second, *self.maybe(0.5, "check"), *END, *end]

    def command_then_accident(self):
        app, command = self.command("update-badly", "roll-back")
        return [command, "check", *self.disturbance(app), *END, "resume", "check"]

    def command_during_accident(self):
        app, command = self.command()
        # The built-in store's machine stays, since commands need the store.
        machine = self.rng.choice(self.others) if self.store != "etcd" else self.machine(app)
        return [f"{self.rng.choice((*ABSENCES, 'drain'))} {machine}", "check", command, "check", *END, "resume", "check"]

    def accident_during_command(self):
        app = self.app(*SERVICES)
        command = self.rng.choice((f"update {app} &", f"restart {app} &", f"drain @{app} &"))
        return [command, *self.rng.choice([self.absence(app), [f"{self.rng.choice(MOMENTS[:2])} {self.machine(app)}"]]), *END, "resume", "check"]

    def accident_during_run(self):
        app = self.app(*RUNS)
        begin = [f"schedule {app}"] if app.kind == "timer" and self.rng.random() < 0.3 else [f"run {app}", "check"]
        update = self.maybe(0.2, f"update {app}") if app.kind == "timer" else []
        return [*begin, *update, *self.disturbance(app), *END, f"finish {app}", "check"]

    def accident_after_run(self):
        app = self.app(*RUNS)
        end = self.rng.choice(("finish", "fail", "cancel")) if app.kind in ("job", "timer") else "finish"
        later = [] if end == "fail" else [*self.disturbance(app), *END]
        return [f"run {app}", "check", f"{end} {app}", "check", *later, "resume", "check"]

    def sick_machine(self):
        """It must get none of the units that then need a machine."""
        sickness = self.rng.choice(("hang-systemd", "fill-run"))
        sick, other = self.rng.sample(self.others if self.store != "etcd" else MACHINES, 2)
        return [f"{sickness} {sick}", "check", f"{self.rng.choice(('power-cut', 'drain', 'stop-fleet'))} {other}", "check", *END]

    def missing_program(self):
        app = self.app("service", "replicas")
        return [f"remove-program {app} -{app}", f"drain @{app}", "check", *END, "resume", "check"]

    def failure(self):
        app = self.app(*SERVICES)
        return [f"crash {app}", "check", *self.maybe(0.5, f"{self.rng.choice(MOMENTS)} {self.machine()}"), "check", "resume", "check"]

    def maintenance(self):
        return self.rng.choice([["rebalance", "check"], [f"reboot {self.machine(self.rng.choice(self.apps))}", "check"]])

    def restore(self):
        return ["back-up", f"update {self.app(*SERVICES)}", "check", "restore", "check", "resume", "check"]

    def trouble_in_store(self):
        steps = ["damage-history", *["fill-etcd", "compact-etcd"] * (self.store == "etcd")]
        steps += ["delete-contents"] * any("File" in app.options for app in self.apps)
        return [f"update {self.app(*SERVICES)}", "check", self.rng.choice(steps), "check", *END]

    def timer_restart(self):
        app = self.app("delay")
        return app and [f"update {self.app(*SERVICES)}", "check", f"restart-timer {app}", "check"]

    def boot_without_store(self):
        """The copies on disk are from before, during or after a run, or from after a command."""
        app = self.app(*RUNS)
        before, after = self.rng.choice([
            ([f"run {app}", "check"], [f"finish {app}", "check"]),
            ([f"run {app}", "check", f"finish {app}", "check"], []),
            ([self.command()[1], "check"], ["resume", "check"]),
        ])
        again = self.maybe(0.4, [f"{self.rng.choice(MOMENTS[:2])} {self.rng.choice(self.others)}", "check"])
        return [*before, "boot-without-store", "check", *sum(again, []), *END, *after]

    def paragraph(self):
        weights = {self.accident: 2, self.two_accidents: 3, self.command_then_accident: 3, self.command_during_accident: 3,
                   self.accident_during_command: 2, self.accident_during_run: 4, self.accident_after_run: 2, self.sick_machine: 2,
                   self.missing_program: 1, self.failure: 1, self.maintenance: 1, self.restore: 1, self.trouble_in_store: 1, self.timer_restart: 2}
        if self.keeps_schedule:
            weights[self.boot_without_store] = 8
        return self.rng.choices(list(weights), list(weights.values()))[0]() or self.paragraph()

    def lab_words(self):
        return ["keep-schedule"] * self.keeps_schedule

    def script(self, n_paragraphs):
        lab = " ".join(["lab", self.store, *["podman"] * self.has_podman, *self.lab_words()])
        apps = [" ".join(["app", app.name, app.kind, *(f"{key}={value}" for key, value in app.options.items())]) for app in self.apps]
        return [[lab, *apps], *(self.paragraph() for _ in range(n_paragraphs))]

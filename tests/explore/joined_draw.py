# SPDX-License-Identifier: Apache-2.0
"""Draws the script of a cluster that `fleetd init` and `fleetd join` set up: the steps of recovery.py, among the paragraphs of draw.py."""

from apps import SERVICES
from draw import END, PLACES, Draw
from recovery import CLOCK_SHIFTS_S
from world import MACHINES

JOINED_FROM = 2000


def is_joined(seed):
    return seed >= JOINED_FROM and seed % 2 == 1


class JoinedDraw(Draw):
    stores = ("joined", "joined", "replicated")
    places = tuple(place for place in PLACES if "Metadata" in place)  # machine IDs and local data do not outlive a disk
    others = ("other1", "other2")

    def __init__(self, seed, has_podman):
        super().__init__(seed, has_podman)
        self.keeps_schedule = True
        self.n_members = self.rng.choice((1, 3)) if self.store == "replicated" else 0  # of the replicated store, after the paragraphs so far
        self.words = [*["three-members"] * (self.n_members == 3), *self.maybe(0.4, "default-ttl"), *self.maybe(0.5, "given-address")]
        self.is_first = True

    def lab_words(self):
        return self.words

    def dispensable(self):
        """Return a machine without which the store works."""
        return self.rng.choice(MACHINES if self.n_members == 3 else self.others)

    def any_machine(self):
        return self.rng.choice(("store", "store", *self.others))

    def restored_kind(self):
        self.n_members = int(self.rng.random() < (0.7 if self.n_members else 0.2))
        return "replicated" if self.n_members else "built-in"

    def update(self, chance=1):
        return sum(self.maybe(chance, [f"update {self.app(*SERVICES)}", "check"]), [])

    def command_meanwhile(self):
        return sum(self.maybe(0.4, [self.command()[1], "check"]), [])

    # ---- paragraphs

    def restore(self):
        return not self.n_members and super().restore()

    def removal(self):
        step = f"{self.rng.choice(('remove', 'remove-while-off', 'remove-while-off'))} {self.dispensable()}"
        boot = sum(self.maybe(0.8, ["boot-removed", "check"]), [])
        return [*self.maybe(0.5, "back-up-and-copy"), step, "check", *self.command_meanwhile(), *boot, *END, "resume", "check"]

    def reinstallation(self):
        return [f"lose-disk {self.dispensable()}", *self.maybe(0.5, "check"), *self.maybe(0.2, "remove-lost"), *END]

    def clone(self):
        return [f"lose-disk {self.dispensable()}", "remove-lost", "check", f"clone {self.any_machine()}", "check", *END]

    def lost_store_machine(self):
        """It is replaced, or returns after the restore."""
        n_lost = 2 if self.n_members == 3 else 1
        returns = self.rng.random() < 0.3
        loss = [*["power-cut store" if returns else "lose-disk store"] * n_lost, *self.maybe(0.5, "check")]
        restore = [f"restore-on {self.rng.choice(self.others)} {self.restored_kind()}", *["remove-lost", "check"] * (not returns)]
        return ["back-up-and-copy", *self.update(0.4), *loss, *restore, *END, "resume", "check"]

    def lost_cluster(self):
        loss = [f"lose-disk {name}" for name in MACHINES]
        return ["back-up-and-copy", *loss, f"restore-from-elsewhere {self.restored_kind()}", *END]

    def lost_records(self):
        if self.n_members:
            return None
        how = self.rng.choice(("empty", "missing", "truncated", "earlier"))
        before = ["copy-store-file", *self.update()] if how == "earlier" else []
        loss = f"lose-records {how} {self.rng.choice(('here', 'everywhere'))}"
        return [*before, "back-up-and-copy", *self.update(0.3), loss, "check", "restore-on store built-in", *END, "resume", "check"]

    def new_authorities(self):
        return self.n_members < 3 and ["replace-authorities", "check", *self.rng.choice((self.lost_store_machine, self.lost_cluster))()]

    def growth(self):
        """Then the admin tries whether it works."""
        steps = ["replicate", "check"] * (self.n_members == 0)
        if self.n_members == 1 or (steps and self.rng.random() < 0.7):
            steps += ["add-members", "check"]
        self.n_members = 1 if steps and "add-members" not in steps else 3
        return steps and [*steps, f"power-cut {self.dispensable()}", "check", *END]

    def new_address(self):
        return [f"renumber {self.any_machine()} {self.rng.choice(('running', 'booting'))}", "check", *END]

    def wrong_clock(self):
        return [f"boot-with-clock {self.any_machine()} {self.rng.choice(list(CLOCK_SHIFTS_S))}", *END]

    def moved_socket(self):
        return [f"move-socket {self.any_machine()}", "check", f"drain {self.rng.choice(self.others)}", "check", *END]

    def paragraph(self):
        if not self.is_first and self.rng.random() < 0.4:
            return super().paragraph()
        weights = {self.removal: 3, self.reinstallation: 5 if self.n_members == 3 else 1, self.clone: 2, self.lost_store_machine: 2, self.lost_cluster: 1,
                   self.lost_records: 4, self.new_authorities: 2, self.growth: 5 if "default-ttl" in self.words else 2, self.new_address: 3,
                   self.wrong_clock: 3, self.moved_socket: 2}
        lines = self.rng.choices(list(weights), list(weights.values()))[0]() or self.paragraph()
        self.is_first = False
        return lines

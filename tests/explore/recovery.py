# SPDX-License-Identifier: Apache-2.0
"""What happens in the life of a joined cluster, and the remedies of the manual. Each public function is a step of a script, as in accidents.py."""

import os
import re
import shutil
import subprocess
import time
import uuid

import harness
from effects import await_schedules, boot_alone, note_restored, power_on, sh, strike, wait_ttls
from joined_oracle import Outsider, generations_on, judge_certificate
from oracle import Broken
from story import settings_of
from world import MACHINES, Condition, Permit, Store

STORE_FILE = "var/lib/fleet/store.db"
CLOCK_FILE = "etc/lab-clock"
CLOCK_LIBRARY = "/usr/lib/clock-shift.so"
CLOCK_VARIABLES = (f"LD_PRELOAD={CLOCK_LIBRARY}", f"CLOCK_SHIFT_FILE=/{CLOCK_FILE}", "ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0")
CLOCK_SHIFTS_S = {"hours-behind": -5 * 3600, "years-behind": -800 * 86400, "years-ahead": 800 * 86400}
CLOCK_HEALS_S = 60


def _printed(output, command):
    """Return the arguments of a command that fleetd has told the admin to run."""
    if not (match := re.search(rf"fleetd ({command} (?!--store)(?:--force )?[\d.:]+(?: fleet1-\S+)?)", output)):
        raise Broken("a command prints what to run on the other machines", None, f"which is `fleetd {command}`, but it prints:\n{output}")
    return match[1].split()


def _others(story, name):
    return [other for other in story.world.machines(Condition.WELL) if other != name]


def _repeat_global_jobs(story):
    story.world.repeatable.update(app for app in story.world.apps.values() if app.kind == "global-job")


# ---- removals


def _remove(story, name, word):
    """`word` is the machine's name or ID."""
    world = story.world
    # Each member of a replicated store restarts its etcd for the revocation.
    world.lapsed.update(MACHINES if world.is_replicated else [name])
    is_tight = any(world.excludes(app, other) for app in world.apps.values() for other in world.apps.values())
    story.manage("remove", *["--force"] * is_tight, word, avoid=name)
    world.store_machines = [other for other in world.store_machines if other != name]


def _readmit(story, name):
    if not story.machines[name].is_on():
        _boot_outsider(story, name)
    _repeat_global_jobs(story)
    story.admit(name, "--force")


def remove(story, name):
    """Remove a machine that runs. Later it joins again."""
    strike(story, name, Condition.REMOVED, Permit.STOP, lambda: _readmit(story, name))
    _remove(story, name, name)
    story.world.outsiders[name] = Outsider.REMOVED


def remove_while_off(story, name):
    await_schedules(story, [name])
    strike(story, name, Condition.LOST, Permit.STOP, lambda: _readmit(story, name))
    story.machines[name].power_off()
    _remove(story, name, name)
    story.world.outsiders[name] = Outsider.REMOVED


def _boot_outsider(story, name):
    story.machines[name].power_off()
    story.history.judge()
    story.world.conditions[name] = Condition.OUT
    power_on(story, name)
    wait_ttls(story, 1.5)


def boot_removed(story):
    for name in story.world.outsiders:
        _boot_outsider(story, name)


# ---- disks


def lose_disk(story, name):
    """The machine fails for good. Later another is installed with its name and address."""
    story.former_ids[name] = story.ids[name]
    strike(story, name, Condition.LOST, Permit.STOP, lambda: _replace(story, name))
    story.machines[name].power_off()


def _replace(story, name):
    """The admin just lets it join, and removes its predecessor if the store asks for that, or else afterwards."""
    if name in story.world.outsiders:
        return story.admit(name, "--force")
    if story.machines[name].is_on():  # it has restored the store
        return
    story.world.booted[name] = time.time()
    story.reinstall(name)
    arguments = story.join_arguments(name)
    if name not in story.world.store_machines:
        story.expect_member(name)
        story.fleetd(name, "join", *arguments)
    elif story.try_fleetd(name, "join", *arguments).rc != 0:
        del story.former_ids[name]
        _remove(story, name, name)
        story.expect_member(name)
        story.fleetd(name, "join", "--force", *arguments)
    if name in story.former_ids:
        _remove(story, name, story.former_ids.pop(name))
    story.note_joined(name)


def remove_lost(story):
    """Remove the machines that have lost their disks."""
    while story.former_ids:
        _remove(story, *story.former_ids.popitem())


def clone(story, name):
    """Give a machine that has lost its disk a copy of this one's, with its own name, address, metadata and machine ID."""
    copy = story.world.machines(Condition.LOST)[0]
    shutil.rmtree(story.disk(copy))
    # The original runs, so a file may vanish meanwhile.
    harness.wait_for(lambda: subprocess.run(["cp", "-aT", story.disk(name), story.disk(copy)], capture_output=True).returncode == 0, what="the disk is copied")
    story.ids[copy] = uuid.uuid4().hex
    story.disk(copy, "etc/machine-id").write_text(f"{story.ids[copy]}\n")
    story.disk(copy, "etc/hostname").write_text(f"{copy}\n")
    story.disk(copy, "etc/hosts").write_text(f"127.0.0.1 localhost\n{story.machines[copy].address} {copy}\n")
    config = story.disk(copy, "etc/fleet/fleet.conf")
    config.write_text(config.read_text().replace(settings_of(name)[0], settings_of(copy)[0]))
    story.world.outsiders[copy] = Outsider.CLONE
    _boot_outsider(story, copy)


# ---- backups


def back_up_and_copy(story):
    """Make a generation, wait for its copies, and ship one elsewhere."""
    story.backup = {app: str(app.version) for app in story.world.apps.values()}
    name = story.world.store_machines[0]
    path = re.search(r"Wrote /(\S+):", story.fleetd(name, "backup"))[1]
    shutil.copy(story.machines[name].root / path, story.witness.folder / "offsite.backup")

    def is_copied(_):
        for other in _others(story, name):
            if not (story.machines[other].root / path).exists():
                raise Broken("two other machines keep the backups", None, f"but {other} lacks /{path}")

    story.await_(is_copied, 5 * 60)  # by then another is chosen for a machine that was away


def copy_store_file(story):
    """For `lose-records earlier`."""
    shutil.rmtree(folder := story.witness.folder / "earlier", ignore_errors=True)
    folder.mkdir()
    for suffix in ("", "-wal"):
        shutil.copy(story.machines[story.world.store_machines[0]].root / f"{STORE_FILE}{suffix}", folder)


def lose_records(story, how, where):
    """The power fails `here` at the built-in store, or `everywhere`. The file comes back `empty`, `missing`, `truncated` or `earlier`."""
    world = story.world
    name = world.store_machines[0]
    path = story.disk(name, STORE_FILE)

    def damage():
        for other in path.parent.glob("store.db-*"):
            other.unlink()
        {
            "empty": lambda: os.truncate(path, 0),
            "missing": path.unlink,
            "truncated": lambda: os.truncate(path, path.stat().st_size // 2),
            "earlier": lambda: [shutil.copy(file, path.parent) for file in (story.witness.folder / "earlier").iterdir()],
        }[how]()

    alone = await_schedules(story, {"here": [name], "everywhere": MACHINES}[where])
    world.generations = {other: generations_on(machine) for other, machine in story.machines.items()}
    world.store = Store.LOST
    world.lapsed.update(MACHINES)
    boot_alone(story, alone, damage)


def _begin_restore(story, name, kind):
    world = story.world
    story.history.judge()
    if world.store == Store.LOST:  # what has started from disk must keep its process
        story.history.forget_permits()
    world.alone.clear()
    world.lapsed.update(MACHINES)
    world.store, world.store_machines, world.is_replicated = Store.WELL, [name], {"built-in": False, "replicated": True}[kind]
    story.wants_members = False
    note_restored(story)
    return ["restore", *["--replicated"] * world.is_replicated, *story.address_flags(name)]


def restore_on(story, name, kind):
    """Restore this machine's newest backup as a `built-in` or `replicated` store. The others follow, those that are off when they are back."""
    is_in_place = story.serves(name) and kind == "built-in"  # then they do so by themselves
    printed = story.fleetd(name, *_begin_restore(story, name, kind))
    for other in [] if is_in_place else _others(story, name):
        story.fleetd(other, *_printed(printed, "follow"))
    for other in story.world.machines(Condition.LOST):
        if other not in story.former_ids:
            story.repairs.insert(0, lambda other=other: story.fleetd(other, *_printed(printed, "follow")))


def restore_from_elsewhere(story, kind):
    """After all disks are lost, restore the backup that was shipped on a new m1, with the secrets key that was put away at the beginning."""
    offsite = story.witness.folder / "offsite.key"
    has_key = offsite.read_bytes() == story.disk("m1", "var/lib/fleet/secrets.key").read_bytes()
    story.world.booted["m1"] = time.time()
    story.reinstall("m1")
    story.expect_member("m1")
    story.fleetd("m1", *_begin_restore(story, "m1", kind), "/lab/offsite.backup", *(["--secrets-key", "/lab/offsite.key"] if has_key else ["--force"]))
    remove_lost(story)
    story.world.store_machines = ["m1"]


def replace_authorities(story):
    name = story.world.store_machines[0]
    story.world.lapsed.update(MACHINES)
    printed = story.fleetd(name, "replace-authorities")
    for other in _others(story, name):
        story.fleetd(other, *_printed(printed, "join"))
    story.fleetd(name, "replace-authorities", "--finish")


# ---- a replicated store


def replicate(story):
    """Move the built-in store to a replicated one with a single member."""
    story.world.lapsed.update(MACHINES)  # Exclusive units outlast it only if their machines follow within half a ttl
    story.world.is_replicated = True
    story.init(story.world.store_machines[0])


def add_members(story):
    story.wants_members = True
    story.world.lapsed.update(MACHINES)  # with two members, the store pauses for each
    for name in _others(story, story.world.store_machines[0]):
        story.admit(name)


# ---- addresses, clocks and sockets


def renumber(story, name, how):
    """The machine gets a new address while it is `running`, or by `booting`. If it has the store, the admin makes that known."""
    world, machine = story.world, story.machines[name]
    former = machine.address
    machine.address = re.sub(r"^10\.77\.(\d+)", lambda match: f"10.77.{int(match[1]) + 1}", former)
    for other in MACHINES if story.serves(name) else [name] * (name in world.store_machines):
        strike(story, other, Condition.WELL, Permit.MOVE, lambda: None)
    (machine.lab.state / "machine" / name / "address").write_text(f"{machine.address}\n")
    sh(story, name, f"sed -i 's/^{former} /{machine.address} /' /etc/hosts")
    if {"running": False, "booting": True}[how]:
        strike(story, name, Condition.WELL, Permit.STOP, lambda: None)
        machine.power_off()
        power_on(story, name)
    else:
        sh(story, name, f"ip address del {former}/16 dev eth0; ip address add {machine.address}/16 dev eth0; ip route add default via 10.77.0.254")
    if name in world.store_machines:
        story.fleetd(name, "init", "--address", machine.address)
        for other in _others(story, name) * story.serves(name):
            story.fleetd(other, "follow", machine.address)
    wait_ttls(story, 1)


def _shift_clock(story, name, shift_s):
    """For fleet's services and fleetctl, from the next boot on. The programs of the units keep the right time, which their log needs."""
    machine = story.machines[name]
    subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", story.witness.folder / "clock-shift.so", harness.TOP / "tests/lab/clock-shift.c"], check=True)
    sh(story, name, f"cp -n /lab/clock-shift.so {CLOCK_LIBRARY} || test -e {CLOCK_LIBRARY}")
    for service in ("fleet", "fleet-authority", "fleet-members"):
        (folder := machine.root / f"etc/systemd/system/{service}.service.d").mkdir(exist_ok=True)
        (folder / "zz-clock.conf").write_text(f"[Service]\nEnvironment={' '.join(CLOCK_VARIABLES)}\n")
    machine.power_off()
    story.disk(name, CLOCK_FILE).write_text(f"{shift_s}\n")
    story.variables[name] = CLOCK_VARIABLES


def _lists_all(story, name):
    return len(story.fleetctl_on(name, "list-machines", "--no-legend", "--fields=hostname").out.split()) == len(MACHINES)


def boot_with_clock(story, name, how):
    """The machine boots with a clock that is wrong by one of CLOCK_SHIFTS_S. No check may follow before the repair, which corrects it:
    the manual does not say who is a member meanwhile."""
    machine, units = story.machines[name], await_schedules(story, [name])[name]

    def has_healed(_):
        for other in MACHINES:
            if not _lists_all(story, other):
                raise Broken("a cluster recovers within a minute of the clock's correction", None, f"but {other} does not list all machines")

    def correct():
        (machine.root / f"{CLOCK_FILE}.new").write_text("0\n")
        (machine.root / f"{CLOCK_FILE}.new").rename(machine.root / CLOCK_FILE)
        del story.variables[name]
        story.world.quiet_until = 0
        story.await_(has_healed, CLOCK_HEALS_S + story.world.ttl_s)

    def works_or_says_why(_):
        judge_certificate(machine)
        if _lists_all(story, name):
            return
        if missing := units - {copy.unit for copy in story.witness.copies() if copy.machine == name}:
            raise Broken("a machine whose clock is wrong runs its schedule", min(missing), f"does not run on {name}")
        if "clock" not in (result := story.fleetctl_on(name, "doctor")).out + result.err:
            raise Broken("doctor names the cause or its remedy", None, f"which is the clock, but on {name}, {result}")

    for other in _others(story, name) * story.serves(name):
        strike(story, other, Condition.WELL, Permit.MOVE, lambda: None)
    strike(story, name, Condition.WELL, Permit.STOP, correct)
    _shift_clock(story, name, CLOCK_SHIFTS_S[how])
    power_on(story, name)
    harness.let_pass(1.5 * story.world.ttl_s)
    if CLOCK_SHIFTS_S[how] < 0:  # one that is ahead cannot be told from a machine that was off for so long
        story.await_(works_or_says_why)


def move_socket(story, name):
    """A drop-in gives fleet.socket another path. That takes effect at the next boot."""
    drop_in = "etc/systemd/system/fleet.socket.d/path.conf"

    def boot():
        story.machines[name].power_off()
        power_on(story, name)

    def move_back():
        (story.machines[name].root / drop_in).unlink()
        del story.endpoints[name]
        strike(story, name, Condition.WELL, Permit.STOP, lambda: None)
        boot()

    sh(story, name, f"mkdir -p $(dirname /{drop_in}); printf '[Socket]\\nListenStream=\\nListenStream=/run/fleet-api.sock\\n' >/{drop_in}")
    story.endpoints[name] = "--endpoint=unix:///run/fleet-api.sock"
    strike(story, name, Condition.WELL, Permit.STOP, move_back)
    boot()

# SPDX-License-Identifier: Apache-2.0
"""What the steps of accidents.py and recovery.py share: acting on a machine, and telling the world what may follow."""

import re
import time

import harness
from apps import SERVICES
from oracle import Broken
from world import MACHINES, Condition, Permit


def sh(story, name, script):
    return story.machines[name].exec("sh", "-ec", script, timeout_s=120).ok()


def wait_ttls(story, n):
    """For what must not happen, or has no sign, within this time."""
    story.world.quiet_until = max(story.world.quiet_until, time.time() + n * story.world.ttl_s)


def strike(story, name, condition, permit, undo):
    """Tell the world before the accident begins, since its effects can be in the log at once."""
    world = story.world
    world.conditions[name] = condition
    is_outage = name in world.store_machines and (story.serves(name) or not world.has_store)
    if permit:
        world.permit(name, permit)
        world.lapsed.update(MACHINES if is_outage or story.risks_leases(name) else [name])
    if permit and is_outage:
        wait_ttls(story, 1.5)

    def repair():
        undo()
        story.history.judge()
        world.conditions[name] = Condition.WELL
        world.without_fleetd.discard(name)

    story.repairs.append(repair)


def power_on(story, name):
    story.world.booted[name] = time.time()
    story.machines[name].power_on()


def _is_on_disk(story, name, unit):
    """Does the machine's copy of its schedule have the unit as launched, and its file? The file can come one write later."""
    path = story.machines[name].root / "var/lib/fleet/schedule"
    entry = rf'schedule/{re.escape(unit.removesuffix(".service"))}\.(service|container)\0[^}}]*"launched"[^}}]*"file":"(\w+)"'
    copy = path.read_bytes() if path.is_file() else b""
    found = re.search(entry.encode(), copy)
    return found is not None and b"\0file/" + found[2] + b"\0" in copy


def await_schedules(story, names):
    """Return machine -> the units that it must start from its disk, once they are there."""
    copies = [copy for copy in story.witness.copies() if (app := story.world.app_of(copy.unit)).kind in SERVICES and not app.is_exclusive]
    alone = {name: {copy.unit for copy in copies if copy.machine == name} for name in names}
    for name, units in alone.items():
        harness.wait_for(lambda: all(_is_on_disk(story, name, unit) for unit in units), 30, f"the schedule on the disk of {name} has {units}")
    return alone


def boot_alone(story, alone, meanwhile=lambda: None):
    for name in alone:
        strike(story, name, Condition.WELL, Permit.STOP, lambda: None)
        story.machines[name].power_off()
    story.history.judge()
    meanwhile()
    story.world.alone.update(alone)
    story.repairs.append(story.world.alone.clear)
    for name in alone:
        power_on(story, name)
    wait_ttls(story, 2)


def note_restored(story):
    for app, version in story.backup.items():
        if version != str(app.version):
            app.stored = version
            app.versions.add(version)
            story.requests.append(lambda app=app: _settle(story, app))


def _settle(story, app):
    story.world.permit(app.name, Permit.TURN)
    app.version, app.stored = int(app.stored), None
    app.versions = {str(app.version)}
    if (result := story.fleetctl("apply", f"--set={app.name}", story.write_folder(app, app.version))).rc != 0:
        raise Broken("apply settles a unit that differs", app.units[0], f"but {result}")

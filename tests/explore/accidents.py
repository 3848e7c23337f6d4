# SPDX-License-Identifier: Apache-2.0
"""What goes wrong. Each public function is a step of a script. What lasts leaves a function in story.repairs that ends it."""

import base64
import json
import signal
import time

import harness
from apps import SERVICES
from effects import await_schedules, boot_alone, note_restored, power_on, sh, strike, wait_ttls
from story import QUOTA_BYTES
from world import MACHINES, Condition, Permit, Store


# ---- machines


def power_cut(story, name):
    strike(story, name, Condition.LOST, Permit.STOP, lambda: power_on(story, name))
    story.machines[name].power_off()


def poweroff(story, name):
    machine = story.machines[name]
    strike(story, name, Condition.LEFT, Permit.STOP, lambda: power_on(story, name))
    machine.exec("systemctl", "--no-block", "poweroff")
    harness.wait_for(lambda: not machine.is_on(), 30, f"{name} is off")
    machine.power_off()


def soft_reboot(story, name):
    """Needs the release podman."""
    machine = story.machines[name]

    def count():
        return machine.exec("systemctl", "show", "--value", "-pSoftRebootsCount").ok()

    before, running = count(), {copy.invocation for copy in story.witness.copies()}
    strike(story, name, Condition.WELL, Permit.STOP, lambda: None)
    sh(story, name, "ln -sf lab.target /etc/systemd/system/default.target; systemctl --no-block soft-reboot")
    harness.wait_for(lambda: not any(copy.machine == name and copy.invocation in running for copy in story.witness.copies()), 30, "its programs have ended")
    story.world.booted[name] = time.time()
    harness.wait_for(lambda: count() != before, 30, f"{name} is back")


def cut(story, name):
    """Unplug the cable. If this machine has the store, the others are the ones that are cut off."""
    machine = story.machines[name]
    for other in [other for other in story.world.members if other != name] if story.serves(name) else [name]:
        strike(story, other, Condition.SILENT, Permit.MOVE, machine.heal)
    machine.cut()


def freeze(story, name):
    """As when a virtual machine is paused."""
    strike(story, name, Condition.FROZEN, Permit.MOVE, story.machines[name].resume)
    story.machines[name].pause()


def hang_systemd(story, name):
    freezer = story.machines[name].root / "sys/fs/cgroup/init.scope/cgroup.freeze"
    story.witness.active([unit for app in story.world.apps.values() for unit in app.units if app.kind not in SERVICES], ())
    strike(story, name, Condition.HUNG, Permit.NEVER, lambda: freezer.write_text("0"))
    freezer.write_text("1")
    wait_ttls(story, 2)


def fill_run(story, name):
    """Leave no space in /run, where the unit files are."""
    filler = story.machines[name].root / "run/filler"
    strike(story, name, Condition.FULL, Permit.NEVER, filler.unlink)
    story.machines[name].exec("dd", "if=/dev/zero", "of=/run/filler", "bs=4k")
    wait_ttls(story, 1)


def reload_systemd(story, name):
    # Without fleet, too, this makes OnActiveSec= count again.
    story.world.repeatable.update(app for app in story.world.apps.values() if app.kind == "delay")
    sh(story, name, "systemctl daemon-reload; systemctl daemon-reexec")


def remove_unit_files(story, name):
    sh(story, name, "rm -rf /run/fleet/units/*")
    wait_ttls(story, 0.5)


# ---- fleetd


def restart_fleetd(story, name):
    sh(story, name, "systemctl reset-failed fleet; systemctl restart fleet")


def kill_fleetd(story, name):
    pid = story.machines[name].daemon_pid()
    sh(story, name, f"kill -KILL {pid}")
    harness.wait_for(lambda: story.machines[name].daemon_pid() not in (0, pid), what="systemd has restarted fleetd")


def hang_fleetd(story, name):
    pid = story.machines[name].daemon_pid()
    story.world.without_fleetd.add(name)
    strike(story, name, Condition.SILENT, Permit.MOVE, lambda: story.machines[name].exec("kill", "-CONT", pid))
    sh(story, name, f"kill -STOP {pid}")


def _leave(story, name, command, undo):
    def rejoin():
        story.world.repeatable.update(app for app in story.world.apps.values() if app.kind == "global-job")
        sh(story, name, undo)

    story.world.without_fleetd.add(name)
    # With another machine in trouble, there may be no place for the successors.
    strike(story, name, Condition.LEFT, Permit.MOVE if story.world.is_well else Permit.STOP, rejoin)
    sh(story, name, command)


def stop_fleet(story, name):
    _leave(story, name, "systemctl stop fleet", "systemctl start fleet")


def disable_fleet(story, name):
    """Take the machine out. Then somebody runs fleetctl there."""
    sh(story, name, "systemctl enable fleet")
    _leave(story, name, "systemctl disable --now fleet; timeout 10 fleetctl list-units || true", "systemctl enable --now fleet")
    wait_ttls(story, 0.5)


# ---- units


def crash(story, app):
    """Kill one of its processes. Without Restart=, the operator starts it again later."""
    for copy in [copy for copy in story.witness.copies() if copy.unit in app.units and story.world.conditions[copy.machine] == Condition.WELL][:1]:
        story.witness.send(copy, signal.SIGKILL)
        story.requests.append(lambda: story.fleetctl("start", *app.names))


def remove_program(story, app, name):
    """From now on the app fails to start on this machine."""
    mark = story.witness.folder / "lacks" / f"{name}.{app.name}"
    mark.touch()
    story.world.lacking.add((app, name))
    story.world.permit(app.name, Permit.STOP)

    def install():
        mark.unlink()
        story.world.lacking.discard((app, name))

    story.repairs.append(install)
    story.requests.append(lambda: story.fleetctl("start", *app.names))


def restart_timer(story, app):
    """As systemd does for PartOf=."""
    sh(story, story.machine_of(app), f"systemctl restart {app.units[0]}")


# ---- the store


def _set_store(story, state, undo):
    story.world.store = state

    def repair():
        undo()
        story.world.store = Store.WELL

    story.repairs.append(repair)
    wait_ttls(story, 1.5)


def stop_etcd(story):
    story.world.lapsed.update(MACHINES)
    _set_store(story, Store.AWAY, story.cluster.members[0].start)
    story.cluster.members[0].kill()


def hang_etcd(story):
    story.world.lapsed.update(MACHINES)
    _set_store(story, Store.AWAY, story.cluster.members[0].resume)
    story.cluster.members[0].pause()


def boot_without_store(story):
    """All machines lose power, and the store stays away while they boot. Needs keep-schedule."""
    world = story.world
    if not story.keeps_schedule:
        raise ValueError("boot-without-store needs keep-schedule in the line `lab`")
    majority = world.store_machines[:len(world.store_machines) // 2 + 1]
    alone = await_schedules(story, [name for name in MACHINES if name not in majority])
    for name in majority:
        power_cut(story, name)
    if not majority:
        stop_etcd(story)
    boot_alone(story, alone)


def fill_etcd(story):
    """Another user of etcd writes until it has reached its quota."""
    etcdctl = story.cluster.etcdctl

    def make_room():
        etcdctl("del", "/filler")
        etcdctl("compact", "--physical", story.cluster.revision())
        etcdctl("defrag")
        etcdctl("alarm", "disarm")

    _set_store(story, Store.FULL, make_room)
    size = 1 << 20
    if all(story.cluster.lab.call("etcdctl", "put", "/filler", stdin="x" * size).rc == 0 for _ in range(4 * QUOTA_BYTES // size)):
        raise AssertionError("etcd does not get full")


def compact_etcd(story):
    story.cluster.lab.call("etcdctl", "compact", story.cluster.revision())


def _damage(story, prefix, value):
    """Overwrite the last record below a prefix, or delete all if `value` is None. A backup has them."""
    rows = json.loads(story.cluster.etcdctl("get", harness.PREFIX + prefix, "--prefix", "-w", "json")).get("kvs", [])
    records = {base64.b64decode(row["key"]).decode(): base64.b64decode(row["value"]).decode() for row in (rows if value is None else rows[-1:])}
    for key in records:
        story.cluster.etcdctl(*(["del", key] if value is None else ["put", key, value]))
    story.world.damaged.update(records)

    def put_back():
        for key, text in records.items():
            story.cluster.etcdctl("put", key, stdin=text)
        story.world.damaged.clear()

    story.repairs.append(put_back)


def damage_history(story):
    _damage(story, "versions/", "{")


def delete_contents(story):
    """Those of File=."""
    _damage(story, "kept/", None)


def back_up(story):
    story.backup = {app: str(app.version) for app in story.world.apps.values()}
    if story.world.store_machines:
        sh(story, story.world.store_machines[0], "rm -f /lab/backup; fleetd store backup /lab/backup")
    else:
        story.cluster.lab.call("etcd-snapshot", story.witness.folder / "backup").ok()


def restore(story):
    """As the manual says. Later the operator applies the folders again."""
    world = story.world
    world.lapsed.update(MACHINES)
    if world.store_machines:
        sh(story, world.store_machines[0], harness.once_waiting("fleetd store restore --wait /lab/backup"))
    else:
        story.cluster.lab.call("etcd-restore", story.witness.folder / "backup").ok()
        for name in MACHINES:
            sh(story, name, "systemctl --no-block restart fleet")
    note_restored(story)
    wait_ttls(story, 1.5)

# SPDX-License-Identifier: Apache-2.0
"""What the operator does. Each public function is a step of a script: it runs fleetctl, and tells the world what must follow."""

import signal
import socket
import time

from apps import ACTIVATORS, SERVICES
from oracle import Broken, is_owed, runs_of
from world import MACHINES, Condition, Permit


def _succeeds(story, *arguments, avoid=None):
    """Run a command. It may fail only during an accident, or if one begins meanwhile; then the operator does not wait long for it."""
    was_well = story.world.is_well and not story.background
    result = story.fleetctl(*arguments, avoid=avoid, timeout_s=None if was_well else 20)
    if result.rc != 0 and was_well:
        raise Broken(f"{arguments[0]} succeeds in a healthy cluster", None, f"but {result}")
    return result.rc == 0


def _permit(story, app, permit):
    is_orderly = story.world.is_well and not story.background
    story.world.permit(app.name, permit if is_orderly else Permit.STOP)


def _permit_with_followers(story, app):
    for other in story.world.apps.values():
        if app in (other, story.world.partner(other, "MachineOf")):
            story.world.permit(other.name, Permit.STOP)


def _request_run(story, app, due=None):
    story.world.requested[app] = due or time.time()
    story.world.cancelled.discard(app)
    story.world.repeatable.discard(app)


def _apply(story, app):
    app.state, app.stored = "launched", None
    app.versions.add(str(app.version))
    if _succeeds(story, "apply", "--prune=all", f"--set={app.name}", story.write_folder(app, app.version)):
        app.versions = {str(app.version)}
    else:
        story.requests.append(lambda: _apply(story, app))


def create(story, app):
    if app.kind in ("job", "global-job"):
        _request_run(story, app)
    for other in story.world.apps.values():
        if story.world.partner(app, "Replaces") is other:
            story.world.permit(other.name, Permit.STOP)
    _apply(story, app)


def update(story, app):
    """Apply the next version. It neither ends nor begins the run of a timer."""
    app.version += 1
    if app.kind in ("job", "global-job"):
        _request_run(story, app)
    if app.kind in (*SERVICES, "socket", "path"):
        _permit(story, app, Permit.TURN)
    _apply(story, app)


def reapply(story, app):
    """Apply what is there already, which stops nothing."""
    _apply(story, app)


def update_badly(story, app):
    """Apply a version that fails at once."""
    _permit(story, app, Permit.TURN)
    result = story.fleetctl("apply", f"--set={app.name}", story.write_folder(app, "broken"))
    if result.rc != 1:
        raise Broken("an update stops at a broken version", app.units[0], f"was updated: {result}")


def roll_back(story, app):
    """Update, and take that back."""
    update(story, app)
    app.versions = {str(app.version - 1), str(app.version)}
    _succeeds(story, "rollback", *app.names)
    app.version -= 1
    app.versions = {str(app.version)}


def restart(story, app):
    _permit(story, app, Permit.TURN)
    parallel = f"--parallel={app.options.get('UpdateParallel', 1)}"
    if not _succeeds(story, "restart", parallel, *app.names):
        story.requests.append(lambda: _succeeds(story, "start", *app.names))


def scale(story, app):
    """From two instances to three, or back."""
    app.n_instances = 5 - app.n_instances
    story.world.permit(app.name, Permit.STOP if app.n_instances == 2 else Permit.NEVER)
    _apply(story, app)


def _take_down(story, app, command, state, again):
    _permit_with_followers(story, app)
    units = {*app.names, *([app.service] if app.kind in ACTIVATORS and command != "stop" else [])}
    _succeeds(story, command, *sorted(units))
    app.state = state
    story.requests.append(again)


def _start(story, app):
    app.state = "launched"
    if app.kind in ACTIVATORS:
        _succeeds(story, "load", app.service, *app.names)
    _succeeds(story, "start", *app.names)


def stop(story, app):
    _take_down(story, app, "stop", "loaded", lambda: _start(story, app))


def unload(story, app):
    _take_down(story, app, "unload", "inactive", lambda: _start(story, app))


def destroy(story, app):
    _take_down(story, app, "destroy", "absent", lambda: create(story, app))
    story.world.requested.pop(app, None)
    app.home = None


# ---- runs


def _hold(story, app):
    return story.witness.folder / "hold" / app.service


def schedule(story, app):
    """Make a timer due in a few seconds. Its run lasts until `finish`."""
    _hold(story, app).touch()
    app.due = int(time.time()) + 4
    _request_run(story, app, app.due)
    _apply(story, app)


def _activate(story, app):
    machine = story.machines[story.machine_of(app)]
    path = machine.root / "var/tmp" / app.name
    if app.kind == "path":
        path.write_text("changed\n")
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as client:
        client.sendto(b"x", str(path))


def run(story, app):
    """Have a job, or the service of a timer, socket or path, begin a run that lasts until `finish`."""
    if app.kind == "timer":
        schedule(story, app)
    else:
        _hold(story, app).touch()
        _request_run(story, app)
        if app.kind == "job":
            _succeeds(story, "start", "--no-block", app.service)
        else:
            _activate(story, app)

    def has_begun(events):
        versions = [event.version for event in runs_of(story.world, app, events) if event.what == "began"]
        if versions[:1] != [str(app.version)]:
            raise Broken("a run begins, with the present version", app.service, f"began with the versions {versions}")

    story.await_(has_begun)


def _end_run(story, app, number):
    world = story.world
    _hold(story, app).unlink(missing_ok=True)
    world.awaited.discard(app)
    copies = [copy for copy in story.witness.copies() if copy.unit == app.service]
    if not world.has_store or any(world.conditions[copy.machine] != Condition.WELL for copy in copies):
        world.repeatable.add(app)
    for copy in copies:
        story.witness.send(copy, number)


def finish(story, app):
    _end_run(story, app, signal.SIGUSR1)


def fail(story, app):
    """Let the run of a job or timer fail. Later the operator has it run again."""
    _end_run(story, app, signal.SIGUSR2)
    story.requests.append(lambda: (run(story, app), finish(story, app)))


def cancel(story, app):
    """Stop the run of a job or timer."""
    story.world.permit(app.name, Permit.STOP)
    assert is_owed(story.world, app, story.history.judge()), f"{app} has no run to cancel"
    story.world.cancelled.add(app)
    _succeeds(story, "stop", app.service)
    _hold(story, app).unlink()
    story.requests.append(lambda: (run(story, app), finish(story, app)))


# ---- machines


def drain(story, name):
    story.world.permit(name, Permit.MOVE)
    story.world.drained.add(name)
    story.world.has_moves = True
    story.world.awaited.update(app for app in story.world.apps.values() if app.kind in ("job", "timer") and _hold(story, app).exists())
    _succeeds(story, "drain", name)

    def undrain():
        story.await_(lambda _: _answers(story, "undrain", story.ids[name]))
        story.world.drained.discard(name)

    story.repairs.insert(0, undrain)


def _answers(story, *arguments):
    if (result := story.fleetctl(*arguments)).rc != 0:
        raise Broken("fleetctl answers", None, str(result))


def rebalance(story):
    for name in MACHINES:
        story.world.permit(name, Permit.MOVE)
    _succeeds(story, "rebalance")


def reboot(story, name):
    """With fleetctl, which drains the machine first. It refuses the only member of a replicated store."""
    if story.world.is_replicated and story.serves(name):
        return
    story.world.permit(name, Permit.STOP)
    story.world.booted[name] = time.time()
    story.world.lapsed.update(MACHINES if story.serves(name) else [name])
    _succeeds(story, "reboot", "--force", name, avoid=name)

# SPDX-License-Identifier: Apache-2.0
"""The differences from plain systemd that are meant. docs/reference/compatibility.md gives the reason for each.

None of them concerns the exit code, the units that run in the end, or their versions."""

from itertools import combinations

from draw import needed_by, reachable

ORDERS = ("start-order", "stop-order")


def _earlier(unit):
    return reachable(unit, lambda each: each.needs + each.after)


def _causes(difference):
    """Return the units of the step that start those of the difference: they are named, systemd takes them along, or they are jobs that are pulled in."""
    def starts(named, unit):
        taken_along = [other for other in difference.story.units if named in needed_by(other)]
        return unit in taken_along or (unit.kind == "job" and any(unit in reachable(other, lambda each: each.pulls) for other in taken_along))

    return [named for named in difference.step.units if any(starts(named, unit) for unit in difference.units)]


def _only_starts_more(difference):
    return difference.kind == "starts" and len(difference.found) > len(difference.expected) and difference.found[-1:] == difference.expected[-1:]


def _is_of_turns(difference):
    """Could separate restarts of several units explain it?"""
    return (difference.kind in ORDERS or _only_starts_more(difference)) and len(_causes(difference)) > 1


def _job_stops_nothing(difference):
    jobs = [unit for unit in difference.step.units if unit.kind == "job"]
    if difference.kind == "starts" and not difference.found:
        spared = [unit for unit in difference.story.units if any(job in needed_by(unit) for job in jobs)]
        unit = difference.units[0]
        return unit in spared or (unit.kind == "job" and any(unit in reachable(other, lambda each: each.pulls) for other in spared))
    return difference.step.verb == "change" and _is_of_turns(difference) and any(job in _earlier(cause) for job in jobs for cause in _causes(difference))


def _restart_takes_turns(difference):
    def go_together(one, other):
        return "job" not in (one.kind, other.kind) and (one in _earlier(other) or other in _earlier(one))

    return (difference.step.verb == "restart" and _is_of_turns(difference) and
            not all(go_together(*pair) for pair in combinations(difference.step.units, 2)))


def _container_passes_first(difference):
    containers = [unit for unit in difference.step.units if unit.kind == "container"]
    return _is_of_turns(difference) and any(container in _earlier(cause) - {cause} for container in containers for cause in _causes(difference))


def _drop_in_misses_a_late_unit(difference):
    if difference.kind != "start-order" or difference.step.verb not in ("apply", "drain", "reboot", "failover"):
        return False
    earlier, later = difference.units
    late_kinds = ("job", "container") if difference.number == 1 else ("container",)
    between = {unit for unit in _earlier(later) if earlier in _earlier(unit)}
    return (any(unit.kind in late_kinds for unit in _earlier(earlier)) and
            any(section == "machine" and name in (other.name for other in between) for unit in between for section, _, name in unit.lines))


def _unneeded_unit_stops_early(difference):
    stops_early = difference.kind == "stop-order" and difference.step.verb == "drain"
    return (stops_early or _only_starts_more(difference)) and ("Unit", "StopWhenUnneeded", "yes") in difference.units[0].lines


def _revert_does_not_wait(difference):
    return difference.step.verb == "broken" and difference.kind == "start-order" and difference.units[1].kind == "job"


def _stop_is_repeated(difference):
    return difference.step.verb == "stop" and _only_starts_more(difference) and any(
        ("machine", "Upholds", difference.units[0].name) in unit.lines for unit in difference.story.units)


def _starts_once(difference):
    return difference.kind == "starts" and 0 < len(difference.found) < len(difference.expected) and set(difference.found) == set(difference.expected)


ACCEPTED = {
    "a job stops nothing": _job_stops_nothing,
    "a container passes before the units after it change": _container_passes_first,
    "restart takes jobs and unrelated units in turns": _restart_takes_turns,
    "a drop-in of the machine does not wait for a unit that fleet delays": _drop_in_misses_a_late_unit,
    "a unit with StopWhenUnneeded= stops between the turns of others": _unneeded_unit_stops_early,
    "a revert does not wait for a job that the failed start has pulled in": _revert_does_not_wait,
    "stop tries twice against a drop-in with Upholds=": _stop_is_repeated,
    "a unit starts once where systemctl starts it twice": _starts_once,
}


def accepted_as(difference):
    return next((name for name, applies in ACCEPTED.items() if applies(difference)), None)

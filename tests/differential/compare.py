# SPDX-License-Identifier: Apache-2.0
"""Compares the outcomes of a story with those of two runs on plain systemd. Only what these two agree on counts."""

from collections import namedtuple

from draw import CRASHES, LOGGING

Difference = namedtuple("Difference", "story kind number step units found expected")


def _lines(outcome, event, unit):
    return [index for index, line in enumerate(outcome.log) if line.startswith(f"{event} {unit.name} ")]


def _versions_started(outcome, unit):
    return [int(outcome.log[index].split()[2]) for index in _lines(outcome, "begin", unit)]


def _start_in_order(outcome, earlier, later):
    """Was the earlier one ready when the later one last began? None unless both have started."""
    ready, begin = _lines(outcome, "ready", earlier), _lines(outcome, "begin", later)
    if not ready or not begin:
        return None
    return max((index for index in ready + _lines(outcome, "begin", earlier) if index < begin[-1]), default=None) in ready


def _stop_in_order(outcome, earlier, later):
    """Of the first stop of each; None unless both have stopped."""
    stopped, stopping = _lines(outcome, "stopped", later), _lines(outcome, "stopping", earlier)
    return stopped[0] < stopping[0] if stopped and stopping else None


def _facts(story, step, outcome):
    """Return (kind, units) -> value. None says that the question does not arise."""
    facts = {("exit-code", ()): "success" if outcome.has_succeeded else "failure"}
    for unit in story.units:
        facts["running", (unit,)] = "up" if unit.name in outcome.running else "down"
        facts["version", (unit,)] = outcome.running.get(unit.name)
        if unit.kind in LOGGING and step.fault != CRASHES:  # what starts before a crash depends on the time that it has
            facts["starts", (unit,)] = _versions_started(outcome, unit)
    for pair in story.orderings(step):
        facts["start-order", pair] = _start_in_order(outcome, *pair)
        facts["stop-order", pair] = _stop_in_order(outcome, *pair)
    return facts


def describe_difference(difference):
    _, kind, _, _, units, found, expected = difference
    if kind == "hang":
        return found
    names = [unit.name for unit in units]
    if kind == "start-order":
        return f"{names[1]} begins before {names[0]} is ready"
    if kind == "stop-order":
        return f"{names[0]} begins to stop before {names[1]} has stopped"
    return " ".join([*names, f"{'in the versions ' * (kind == 'starts')}{found}, on systemd {expected}"])


def compare(story, outcomes, first, second):
    """Return the differences, and the number of steps that were compared. Once the runs are in different states, later steps prove nothing."""
    differences, n_compared = [], 0
    for number, (step, outcome, one, other) in enumerate(zip(story.steps, outcomes, first, second), 1):
        if one.running is None or other.running is None:
            break
        # podman cannot replace a crashed container while another one still uses its network. Such a run is no reference for a revert.
        if step.verb == "broken" and any(run[number - 1].running != run[number - 2].running for run in (first, second)):
            break
        n_compared = number
        if outcome.running is None:
            differences.append(Difference(story, "hang", number, step, (), outcome.output.splitlines()[0], None))
            break
        found, expected, again = (_facts(story, step, each) for each in (outcome, one, other))
        for (kind, units), value in expected.items():
            is_binding = value == again[kind, units] and value is not None and value is not False  # an order that systemd breaks binds nobody
            if is_binding and found[kind, units] not in (value, None):
                differences.append(Difference(story, kind, number, step, units, found[kind, units], value))
        if not (outcome.running == one.running == other.running and outcome.has_succeeded == one.has_succeeded):
            break
    return differences, n_compared

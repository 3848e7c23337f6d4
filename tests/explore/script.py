# SPDX-License-Identifier: Apache-2.0
"""The text of a story, and playing it.

    lab etcd|served [podman] [keep-schedule]   the store, the release of the machines, and whether they keep their schedules on disk
    lab joined|replicated [podman] [WORD..]    or a cluster of `fleetd init` and `join`; see joined_story.py
    app NAME KIND [OPTION=VALUE..]             see apps.py

    STEP [APP] [MACHINE] [HOW..] [&]           a function of commands.py, accidents.py or recovery.py, with - for _; or check, repair or resume of story.py

Each paragraph after the first begins and ends with a healthy cluster, so any can be left out. A command with & is interrupted by the next step.
"""

import inspect
import re
import threading

import accidents
import commands
import harness
import recovery
from story import Story

STEPS = {name.replace("_", "-"): function for module in (commands, accidents, recovery)
         for name, function in inspect.getmembers(module, inspect.isfunction) if function.__module__ == module.__name__ and not name.startswith("_")}
STEPS.update(check=Story.check, repair=Story.repair, resume=Story.resume)


def parse(text):
    """Return the paragraphs, as lists of lines."""
    paragraphs = [[line.strip() for line in part.splitlines() if line.strip() and not line.strip().startswith("#")] for part in re.split(r"\n\s*\n", text)]
    paragraphs = [lines for lines in paragraphs if lines]
    if not paragraphs or not paragraphs[0][0].startswith("lab ") or not all(line.startswith("app ") for line in paragraphs[0][1:]):
        raise ValueError("a script begins with a paragraph of one line `lab` and some lines `app`")
    for line in (line for lines in paragraphs[1:] for line in lines):
        if line.split()[0] not in STEPS:
            raise ValueError(f"`{line}`: the steps are {', '.join(sorted(STEPS))}")
    return paragraphs


def render(paragraphs):
    return "\n\n".join("\n".join(lines) for lines in paragraphs) + "\n"


def with_fewer_apps(paragraphs, subject):
    """Leave out the apps that neither a step, nor the unit `subject`, nor an app that stays refers to."""
    lab, *apps = paragraphs[0]
    text = " ".join([subject or "", *(line for lines in paragraphs[1:] for line in lines)])
    kept = []
    for line in reversed(apps):  # an app refers only to earlier ones
        if re.search(rf"\b{line.split()[1]}\b", text):
            kept.insert(0, line)
            text += " " + line
    return [[lab, *kept], *paragraphs[1:]]


def _arguments(story, function, words):
    parameters = list(inspect.signature(function).parameters)[1:]
    readers = {"app": story.world.apps.__getitem__, "name": story.find_machine}
    return [readers.get(parameter, str)(word) for parameter, word in zip(parameters, words, strict=True)]


def _interrupt(story, function, arguments):
    """Begin a command, and return once it has had an effect on a program."""
    n_events = len(story.witness.events())
    thread = threading.Thread(target=function, args=(story, *arguments))
    story.background.append(thread)
    thread.start()
    harness.wait_for(lambda: len(story.witness.events()) > n_events or not thread.is_alive(), 60, "the command does something")


def _play_step(story, line):
    name, *words = line.removesuffix(" &").split()
    arguments = _arguments(story, STEPS[name], words)
    if None in arguments:
        return
    story.history.judge()
    if line.endswith(" &"):
        _interrupt(story, STEPS[name], arguments)
    else:
        STEPS[name](story, *arguments)


def play(story, paragraphs, played):
    """Append to `played` each paragraph, and to it each line, before it is played."""
    played.append(paragraphs[0])
    story.form_cluster()
    for line in paragraphs[0][1:]:
        story.add(*line.split()[1:])
    for app in story.world.apps.values():
        commands.create(story, app)
    story.check()
    for lines in paragraphs[1:]:
        played.append([])
        for line in lines:
            played[-1].append(line)
            story.note(line)
            _play_step(story, line)

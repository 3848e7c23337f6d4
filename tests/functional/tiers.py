# SPDX-License-Identifier: Apache-2.0
"""Decorators that add a test, or a class, to further stages of scripts/test. `run --stage NAME` selects by them.

Without one, a test runs once, in the stage "served" of `scripts/test all`. One with `smoke`, `twice` or `sanitized` runs in the stage
"sanitized" instead.
"""


def _adding_to(stage):
    def mark(target):
        target.stages = {stage, *getattr(target, "stages", ())}
        return target

    return mark


smoke = _adding_to("smoke")  # the story of a main job, for plain scripts/test
twice = _adding_to("functional")  # the kind of store matters, or the daemon's real sandbox
sanitized = _adding_to("sanitized")  # the story of a helper program, whose code the unit tests do not run whole
trixie = _adding_to("trixie")  # the version of systemd matters


def stages_of(test):
    """Return the stages that the test's decorators, and those of its class, have added."""
    return {*getattr(getattr(test, test._testMethodName), "stages", ()), *getattr(test, "stages", ())}

# SPDX-License-Identifier: Apache-2.0
"""Runs flake8, with the tree's .flake8, on every Python file that this does not exclude."""

import configparser
import re
import subprocess
from pathlib import Path

from source import Violation, c_files

CONFIGURATION = Path(__file__).resolve().parent.parent.parent / ".flake8"
_REPORT = re.compile(r"^(.*?):(\d+):\d+: (.*)", re.MULTILINE)


def is_python(path):
    if path.suffix == ".py":
        return True
    if not path.is_file():
        return False
    with open(path, "rb") as file:
        return re.match(rb"#!.*python", file.readline(200)) is not None


def check(root, _law):
    settings = configparser.ConfigParser()
    settings.read(CONFIGURATION, encoding="utf-8")
    # flake8 would take them as relative to its configuration, which is wrong for another root.
    excluded = settings["flake8"]["extend-exclude"].split()
    paths = [path for path in c_files(root, suffixes="") if path not in excluded and is_python(Path(root) / path)]
    if not paths:
        return []
    done = subprocess.run(["flake8", f"--config={CONFIGURATION}", *paths], cwd=root, capture_output=True, text=True, check=False)
    violations = [Violation(path, int(line), text) for path, line, text in _REPORT.findall(done.stdout)]
    if done.returncode != 0 and not violations:
        raise RuntimeError(f"flake8 failed: {done.stderr.strip()}")
    return violations

# SPDX-License-Identifier: Apache-2.0
"""Runs the eslint of package.json on every JavaScript file that eslint.config.js does not exempt."""

import json
import os
import subprocess
from pathlib import Path

from source import Violation, c_files

TOP = Path(__file__).resolve().parent.parent.parent
ESLINT = TOP / "node_modules/.bin/eslint"


def check(root: str, _law: object) -> list[Violation]:
    paths = c_files(root, (".js", ".mjs"))
    if not paths:
        return []
    command = [str(ESLINT), f"--config={TOP / 'eslint.config.js'}", "--format=json", "--no-warn-ignored", *paths]
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, check=False)
    if not done.stdout:
        raise RuntimeError(f"eslint failed: {done.stderr.strip()}")
    return [Violation(os.path.relpath(file["filePath"], os.path.realpath(root)), message["line"], message["message"])
            for file in json.loads(done.stdout) for message in file["messages"]]

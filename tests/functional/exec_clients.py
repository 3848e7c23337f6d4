# SPDX-License-Identifier: Apache-2.0
"""Clients of `fleetctl exec` and `fleetctl run` that a test talks to while they run."""

import contextlib
import fcntl
import os
import signal
import struct
import subprocess
import termios
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import BUSY, MACHINE_ENV, Machine, wait_for


@contextlib.contextmanager
def client(machine: Machine, *words: str, **how: Any) -> Iterator["subprocess.Popen[bytes]"]:
    """Run fleetctl on the machine, by default on pipes. It is killed at the end."""
    pid = machine.lab.pid("machine", machine.name)
    streams: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **how}
    command = ["nsenter", "-t", str(pid), "-a", "-r", "-w", "--", "fleetctl", f"--request-timeout={10 * BUSY}", *words]
    with subprocess.Popen(command, env={**MACHINE_ENV, "TERM": "vt100"}, start_new_session=True, **streams) as process:
        try:
            yield process
        finally:
            # Only nsenter's child: as an orphan it would become a zombie, which keeps the machine from ending.
            if process.poll() is None:
                with contextlib.suppress(OSError):
                    for child in Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                        os.kill(int(child), signal.SIGKILL)


class Terminal:
    """The user's side of a terminal."""

    def __init__(self, fd: int) -> None:
        self.fd, self.unread = fd, ""
        os.set_blocking(fd, False)

    def resize(self, rows: int, columns: int) -> None:
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))

    def type(self, keys: str) -> None:
        os.write(self.fd, keys.encode())

    def expect(self, text: str) -> None:
        """Wait for the text, and forget what was shown up to its end."""
        def is_shown() -> bool:
            with contextlib.suppress(OSError):
                self.unread += os.read(self.fd, 65536).decode(errors="replace")
            assert text in self.unread, f"{text!r} is not in {self.unread!r}"
            return True

        wait_for(is_shown, 30)
        self.unread = self.unread.partition(text)[2]

    def echoes(self) -> bool:
        return bool(termios.tcgetattr(self.fd)[3] & termios.ECHO)


@contextlib.contextmanager
def on_terminal(machine: Machine, *words: str) -> Iterator[tuple["subprocess.Popen[bytes]", Terminal]]:
    """Like client(), on a terminal of 31 rows and 101 columns."""
    near, far = os.openpty()
    terminal = Terminal(near)
    terminal.resize(31, 101)
    try:
        with client(machine, *words, stdin=far, stdout=far, stderr=far, preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)) as process:
            yield process, terminal
    finally:
        os.close(near)
        os.close(far)


def sleepers(machine: Machine) -> int:
    """The number of processes `sleep 4711`."""
    return len(machine.exec("pgrep", "-fx", "sleep 4711").out.split())


def await_no_traces(machine: Machine) -> None:
    """Wait until the machine has no process, unit or file of any command."""
    def is_clean() -> bool:
        script = """systemctl list-units --all --no-legend 'fleet-command-*' 'fleet-exec@*'; ls /run/systemd/system | grep fleet-command
                    pgrep -afx 'sleep 4711'; true"""
        left = machine.exec("sh", "-c", script).ok()
        assert not left, left
        return True

    wait_for(is_clean, 30)

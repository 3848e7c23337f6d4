# SPDX-License-Identifier: Apache-2.0
"""For the tests of backups, restores and moves: a repository, a folder that is hard to copy, and a gate that stops a transfer at a stage."""

import contextlib
import json
import os
import re
import socket
import threading

from harness import wait_for

PASSWORD = "correct horse"
REPOSITORY = "/lab/repository"  # all machines see /lab

# Runs in the folder. $0 is the owner of the files.
FILL = """mkdir -p 'odd [dir]/empty'; cd 'odd [dir]'
echo text >linked; ln linked 'second name'; python3 -c "import os; os.setxattr('linked', 'user.note', b'hello')"
truncate -s 20M sparse; echo end >>sparse
ln -s /etc/shadow outside; mkfifo fifo
chown -hR "$0:" .; chmod 4750 linked
"""


def install_tools(machine):
    """The root with podman has them only as spare packages."""
    if not (machine.root / "usr/bin/restic").exists():
        unpack = 'for deb in restic_* rsync_* libpopt0_*; do [ ! -e "$deb" ] || dpkg -x "$deb" /; done'
        machine.exec("sh", "-ec", f"cd /var/cache/apt/archives; {unpack}", timeout_s=180).ok()


def set_repository(cluster, repository=REPOSITORY, password=PASSWORD):
    text = f"# as people write it\r\nexport RESTIC_REPOSITORY={repository}\r\nRESTIC_PASSWORD='{password}'\r\n"
    cluster.machines[0].exec("fleetctl", "secret", "set", "backup-repository", stdin=text).ok()


def restic(machine, *arguments):
    """Plain restic, without fleet."""
    return machine.exec("env", f"RESTIC_PASSWORD={PASSWORD}", "restic", "--no-cache", "--repo", REPOSITORY, *arguments, timeout_s=300)


def data(cluster, *arguments):
    return cluster.machines[0].fleetctl("--request-timeout=30", "data", *arguments, timeout_s=1800)


def back_up(cluster, unit):
    """Return the ID of the snapshot."""
    return re.search(r"as snapshot (\w+)", data(cluster, "backup", unit).ok())[1]


def forget(cluster, unit):
    """Forget the data, after setting its stale copies aside as the command advises."""
    for name, command in re.findall(r"on machine (m\d): to set it aside, run there: (.*)", data(cluster, "forget", unit).err):
        next(machine for machine in cluster.machines if machine.name == name).exec("sh", "-ec", command).ok()
        forget(cluster, unit)


def describe(machine, folder, owners="%u:%g"):
    """What must survive of the files of FILL. `owners` is a format of find(1)."""
    listing = machine.exec("find", f"{folder}/odd [dir]", "-printf", f"%P %y %m {owners} %l", "(", "-type", "f", "-printf", " %n %s %T@\\n",
                           "-o", "-printf", "\\n", ")").ok()
    path = machine.root / folder.lstrip("/") / "odd [dir]"
    return {"files": sorted(listing.splitlines()), "attribute": os.getxattr(path / "linked", "user.note"),
            "is sparse": (path / "sparse").stat().st_blocks < 4096}


def await_idle(cluster, timeout_s=90):
    """Wait until no machine has a transfer left to conclude."""
    wait_for(lambda: not any(any(m.root.glob("var/lib/fleet/transfers/" + "?" * 12)) for m in cluster.running()), timeout_s, "all transfers have ended")


def wrap(machine, program, script):
    """Have the machine run this shell script before the program. None removes it."""
    path = machine.root / "usr/local/sbin" / program
    path.unlink(missing_ok=True)
    if script:
        path.write_text(f'#!/bin/sh\n{script}\nexec /usr/bin/{program} "$@"\n')
        path.chmod(0o755)


class Gate:
    """Stands between fleet-transfer and fleetd on each machine, and holds up one report: before the store has it, or after."""

    STAGES = {"backup": ("taken", "done"), "restore": ("taken", "switched", "done"),
              "move": ("taken", "offered", "copied", "stopped", "received", "switched", "done")}

    def __init__(self, cluster):
        self._point = self._target = None
        self.reached, self._opens = threading.Event(), threading.Event()
        for machine in cluster.machines:
            folder = machine.root / "etc/systemd/system/fleet-transfer@.service.d"
            folder.mkdir(parents=True)
            (folder / "gate.conf").write_text(f"[Service]\nEnvironment=FLEET_PKI_SOCKET=/lab/gate-{machine.name}\n")
            machine.exec("systemctl", "daemon-reload").ok()
            listener = socket.create_server(str(cluster.lab.state / f"shared/gate-{machine.name}"), family=socket.AF_UNIX)
            threading.Thread(target=self._accept, args=(listener, machine), daemon=True).start()

    @contextlib.contextmanager
    def closed(self, verb, stage, moment, target=None):
        self._target = target and target.id
        self.reached.clear()
        self._opens.clear()
        self._point = verb, stage, moment
        try:
            yield
        finally:
            self._point = None
            self._opens.set()

    def _accept(self, listener, machine):
        while True:
            threading.Thread(target=self._relay, args=(listener.accept()[0], machine), daemon=True).start()

    def _pass(self, report, moment):
        if (report.get("verb"), report.get("stage"), moment) == self._point and self._target in (None, report.get("machine")):
            self.reached.set()
            self._opens.wait()

    def _relay(self, client, machine):
        with contextlib.suppress(OSError, AssertionError, ValueError), client, client.makefile("rb") as lines, socket.socket(socket.AF_UNIX) as daemon:
            head = b""
            while (line := lines.readline()).strip():
                head += line
            length = re.search(rb"(?i)content-length: (\d+)", head)
            body = lines.read(int(length[1])) if length else b""
            daemon.connect(str(machine.root / "run/fleet.sock"))
            self._pass(json.loads(body or "{}"), "before")
            daemon.sendall(head + b"\r\n" + body)
            reply = b"".join(iter(lambda: daemon.recv(65536), b""))
            self._pass(json.loads(body or "{}"), "after")
            client.sendall(reply)

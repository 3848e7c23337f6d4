# SPDX-License-Identifier: Apache-2.0
"""The data in stored/, and the machines that write and read it. stored/README.md describes it."""

import json
import sqlite3
import subprocess
import time
from contextlib import closing
from pathlib import Path

from harness import TOP, Cluster, Machine

STORED = Path(__file__).resolve().parent / "stored"
STORE_FILE = "var/lib/fleet/store.db"
# The clocks of these machines show a fixed day. Its certificates have long expired, so no test can come to depend on today's date.
WRITTEN_AT_S = 1704110400
READ_AT_S = WRITTEN_AT_S + 3600
CLOCK = "LD_PRELOAD=/usr/lib/clock-shift.so", "CLOCK_SHIFT_FILE=/etc/clock-shift", "ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0"


class PastMachine(Machine):
    """After set_clock(), its commands and the services that start see another time of day."""

    clock = ()

    def exec(self, *command, **how):
        return super().exec("env", *self.clock, *command, **how)

    def shell(self, script, stdin=None):
        return self.exec("sh", "-ec", f"cd /root; {script}", stdin=stdin, timeout_s=300).ok()

    def put(self, path, text):
        self.shell(f"mkdir -p $(dirname {path}); cat >{path}", text)

    def get(self, route):
        reply = self.api("GET", f"/fleet/v1/{route}", timeout_s=60)
        assert reply.status == 200, f"GET {route}: {reply}"
        return reply.body

    def set_clock(self, shift_s):
        subprocess.run(["gcc", "-shared", "-fPIC", "-o", self.root / "usr/lib/clock-shift.so", TOP / "tests/lab/clock-shift.c"], check=True)
        (self.root / "etc/clock-shift").write_text(str(shift_s))
        self.clock = CLOCK
        self.exec("systemctl", "set-environment", *CLOCK).ok()

    def pages(self):
        """What the instances of web have made of their attached file, variable and secret."""
        return {path.name: path.read_text().split() for path in sorted((self.root / "run").glob("page-*"))}


def make_cluster(root):
    """Two machines on which fleet is installed, but neither configured nor started."""
    cluster = Cluster(root, 2, n_etcd=0, configured=False)
    cluster.machines = [PastMachine(cluster.lab, machine.name) for machine in cluster.machines]
    return cluster


def set_clocks(cluster, now_s):
    shift_s = now_s - int(time.time())
    for machine in cluster.machines:
        machine.set_clock(shift_s)


def literal(value):
    if isinstance(value, bytes):
        return f"X'{value.hex()}'" if b"\0" in value else f"CAST({literal(value.decode())} AS BLOB)"
    if isinstance(value, str):
        return "'" + value.replace("'", "''") + "'"
    return "NULL" if value is None else str(value)


def dump_store(path):
    """Return SQL that makes the same database. Unlike SQLite's own dump, it shows the blobs as text."""
    with closing(sqlite3.connect(path)) as store:
        lines = [f"PRAGMA {name} = {store.execute(f'PRAGMA {name}').fetchone()[0]};"
                 for name in ("page_size", "auto_vacuum", "application_id", "user_version", "journal_mode")] + ["BEGIN;"]
        for kind, name, sql in store.execute("SELECT type, name, sql FROM sqlite_master WHERE sql NOT NULL").fetchall():
            lines.append(f"{sql};")
            for row in store.execute(f"SELECT * FROM {name}") if kind == "table" else ():
                lines.append(f"INSERT INTO {name} VALUES ({', '.join(map(literal, row))});")
    return "\n".join([*lines, "COMMIT;\n"])


def make_store(sql, path):
    with closing(sqlite3.connect(path)) as store:
        store.executescript(sql)


def put_back(folder, machine):
    """Give a running machine the files that keep-release has saved of its namesake."""
    saved = folder / machine.name
    for name, mode in json.loads((folder / "modes.json").read_text())[machine.name].items():
        path = machine.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if name.endswith("/"):
            path.mkdir(exist_ok=True)
        elif name == STORE_FILE:
            # SQLite would resolve /proc/PID/root, and so leave the machine.
            shared = machine.lab.state / "shared/store.db"
            make_store((saved / name).with_suffix(".sql").read_text(), shared)
            path.write_bytes(shared.read_bytes())
            shared.unlink()
        else:
            path.write_bytes((saved / name).read_bytes())
        path.chmod(int(mode, 8))

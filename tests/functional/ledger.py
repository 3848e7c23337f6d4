# SPDX-License-Identifier: Apache-2.0
"""A real PostgreSQL under writes, to be backed up and moved.

Each transaction adds a numbered row to one table, and 1 to a random account in another. The tables and the log are in different folders,
and checkpoints are forced, so a copy that is not of one moment shows: the sum of the accounts differs from the number of rows.
"""

import contextlib
import ctypes
import random
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psycopg2

from harness import wait_for
from transfers import FILL, back_up, data, describe, install_tools, set_repository

BIN = max(Path("/usr/lib/postgresql").glob("*/bin"), default=Path("/usr/bin"))  # plain scripts/test imports this without PostgreSQL
ROWS_PER_MB = 860
_CLONE_NEWNET = 0x40000000

START = f"""if [ ! -e "$1/pg/PG_VERSION" ]; then
    {BIN}/initdb --no-sync --auth=trust --username=ledger --locale=C --data-checksums --wal-segsize=1 --waldir="$2/pg" "$1/pg" || exit
    echo 'host all all all trust' >>"$1/pg/pg_hba.conf"
fi
exec {BIN}/postgres -D "$1/pg" -h '*' -k '' -c shared_buffers=16MB -c max_wal_size=32MB -c jit=off
"""

SERVICE = """[Service]
Type=notify
User=ledger
ExecStart=/bin/sh /lab/ledger /srv/ledger/tables /srv/ledger/log
KillSignal=SIGINT
KillMode=mixed
TimeoutSec=600
[X-Fleet]
DataPath=/srv/ledger/tables
DataPath=/srv/ledger/log
Backup=2199-01-01
"""

CONTAINER = """[Container]
Image=localhost/ledger:1
Network=host
Notify=true
User=postgres
Volume=tables.volume:/tables
Volume=log:/log
Volume=/lab:/lab:ro
StopSignal=SIGINT
Exec=/bin/sh /lab/ledger /tables /log
[Service]
TimeoutSec=600
[X-Fleet]
Backup=2199-01-01
"""


def import_image(machine):
    archive = machine.lab.state / "shared/ledger.tar"
    if not archive.exists():
        programs = [BIN / "postgres", BIN / "initdb", "/bin/sh", "/bin/sleep", "/usr/bin/locale"]
        libraries = re.findall(r"(/\S+) \(", subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout)
        modules = [BIN.parent / "lib" / name for name in ("plpgsql.so", "dict_snowball.so")]
        subprocess.run(["tar", "-chf", archive, *programs, *modules, *set(libraries), "/usr/share/postgresql", "/usr/share/zoneinfo/UTC",
                        "/etc/passwd", "/etc/group", "/etc/ld.so.cache"], capture_output=True, check=True)
    machine.exec("podman", "import", "-q", "/lab/ledger.tar", "localhost/ledger:1", timeout_s=300).ok()


class Ledger:
    """The database, on the last two machines. As a service, its user has another number on each."""

    def __init__(self, cluster, is_container=False, megabytes=2, forces_checkpoints=True):
        self.cluster, self.machines, self.forces_checkpoints = cluster, cluster.machines[-2:], forces_checkpoints
        self.unit = "ledger.container" if is_container else "ledger.service"
        self.folder = "/var/lib/containers/storage/volumes/systemd-tables/_data" if is_container else "/srv/ledger/tables"
        self.owners = "%U:%G" if is_container else "%u:%g"
        self.n_accounts = megabytes * ROWS_PER_MB
        self.acknowledged, self.longest_pause_s, self._next_row = set(), 0, 0
        self._inside = ThreadPoolExecutor(2, initializer=self._enter_network)

        (cluster.lab.state / "shared/ledger").write_text(START)
        set_repository(cluster)
        for number, machine in enumerate(self.machines):
            install_tools(machine)
            machine.exec("useradd", "--user-group", f"--uid={2001 + number}", "ledger").ok()
            machine.exec("install", "-d", "-o", "ledger", "/srv/ledger/tables", "/srv/ledger/log").ok()
            if is_container:
                import_image(machine)
        units = {"tables.volume": "[Volume]\n", self.unit: CONTAINER} if is_container else {self.unit: SERVICE}
        for name, text in units.items():
            cluster.put_unit(name, text)
        self.home = self.machines[0]
        others = [machine.name for machine in cluster.machines if machine is not self.home]
        cluster.fleetctl("drain", *others).ok()
        cluster.fleetctl("start", *units, timeout_s=600).ok()
        cluster.fleetctl("undrain", *others).ok()
        self.ask(f"""CREATE TABLE rows (n int PRIMARY KEY);
            CREATE TABLE accounts AS SELECT id, 0 AS sum, repeat(md5(id::text), 31) FROM generate_series(1, {self.n_accounts}) id;
            CREATE INDEX ON accounts (id); SELECT 1""")
        self.ask("VACUUM FREEZE")
        self.ask("CHECKPOINT")
        self.home.exec("env", "-C", self.folder, "sh", "-ec", FILL, "ledger").ok()
        self.files = describe(self.home, self.folder, self.owners)

    def _enter_network(self):
        with open(self.cluster.machines[0].root.parent / "ns/net") as network:
            assert ctypes.CDLL(None).setns(network.fileno(), _CLONE_NEWNET) == 0

    @contextlib.contextmanager
    def _cursor(self, machines):
        hosts = ",".join(machine.address for machine in machines)
        with contextlib.closing(psycopg2.connect(host=hosts, user="ledger", dbname="postgres", connect_timeout=60)) as connection:
            connection.autocommit = True
            yield connection.cursor()

    def ask(self, query):
        def run():
            with self._cursor([self.home]) as cursor:
                cursor.execute(query)
                return cursor.description and cursor.fetchall()

        return self._inside.submit(run).result()

    def _write(self, ends):
        rng, last = random.Random(self._next_row), time.monotonic()
        while not ends.wait(0.05):
            with contextlib.suppress(psycopg2.Error), self._cursor(self.machines) as cursor:
                while not ends.wait(0.05):
                    self._next_row += 1
                    cursor.execute("INSERT INTO rows VALUES (%s); UPDATE accounts SET sum = sum + 1 WHERE id = %s",
                                   (self._next_row, rng.randint(1, self.n_accounts)))
                    self.acknowledged.add(self._next_row)
                    self.longest_pause_s, last = max(self.longest_pause_s, time.monotonic() - last), time.monotonic()
                    if self.forces_checkpoints and self._next_row % 3 == 0:
                        cursor.execute("CHECKPOINT")

    def _await_rows(self):
        wanted = len(self.acknowledged) + 3
        wait_for(lambda: len(self.acknowledged) >= wanted, 120, "the database takes rows")

    @contextlib.contextmanager
    def under_writes(self):
        """Up to 20 transactions a second, on whichever machine answers. Sets `longest_pause_s`."""
        ends = threading.Event()
        writer = self._inside.submit(self._write, ends)
        try:
            self._await_rows()
            self.longest_pause_s = 0
            yield
            self._await_rows()
        finally:
            ends.set()
            writer.result()

    def check(self, wanted):
        rows = {n for (n,) in self.ask("SELECT n FROM rows")}
        assert wanted <= rows, f"{len(wanted - rows)} of {len(wanted)} acknowledged rows are lost"
        totals = self.ask("SELECT sum(sum), count(*) FROM accounts")
        assert totals == [(len(rows), self.n_accounts)], f"half a transaction: {len(rows)} rows, but the accounts have {totals}"
        files = describe(self.home, self.folder, self.owners)
        assert files == self.files, f"{files} instead of {self.files}"
        self.acknowledged = rows
        self.home.exec("sh", "-c", "rm -rf /srv/ledger/*.replaced-* /var/lib/containers/storage/volumes/*/_data.replaced-*").ok()

    def other(self):
        return next(machine for machine in self.machines if machine is not self.home)

    def back_up_and_restore(self):
        """On the other machine."""
        process = self.home.main_pid("ledger.service")
        with self.under_writes():
            before = set(self.acknowledged)
            back_up(self.cluster, self.unit)
        assert self.home.main_pid("ledger.service") == process, "the backup has restarted the database"
        last = max(self.acknowledged)
        self.home = self.other()
        data(self.cluster, "restore", self.unit, f"--to={self.home.name}").ok()
        self.check(before)
        assert last not in self.acknowledged, "the database has a row from after the backup"

    def move(self):
        self.home = self.other()
        with self.under_writes():
            data(self.cluster, "move", self.unit, f"--to={self.home.name}").ok()
        self.check(self.acknowledged)

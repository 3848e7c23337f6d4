# SPDX-License-Identifier: Apache-2.0
"""The files of an image with PostgreSQL and other real programs, from Debian 13's packages."""

import shutil
import subprocess
from pathlib import Path

DEBIAN = Path("/var/cache/fleet-lab/podman")
UNUSED = ("libllvm", "libz3", "perl", "libperl", "locales", "libc-l10n", "systemd_")
START_POSTGRES = """set -e
export PGDATA=/var/lib/postgresql/data
as_postgres="setpriv --reuid=999 --regid=999 --clear-groups"
mkdir -p /var/run/postgresql
chown 999 $PGDATA /var/run/postgresql
if [ ! -e $PGDATA/PG_VERSION ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    $as_postgres initdb --no-sync -E UTF8 -U "$POSTGRES_USER" --pwfile=/tmp/password
    echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
    echo "CREATE DATABASE $POSTGRES_USER" | $as_postgres postgres --single postgres
fi
exec $as_postgres postgres -c listen_addresses='*' -c jit=off
"""


def unpack_packages(name, packages, files):
    """Return an archive of the packages and of `files` (path -> text), which are executable. The packages are kept for the next run."""
    folder = DEBIAN.parent / name
    root = folder / "root"
    if not (root / "etc/passwd").exists():
        (folder / "archives/partial").mkdir(parents=True, exist_ok=True)
        subprocess.run(["apt-get", "-qq", "--no-install-recommends", "--download-only", "-o", f"Dir={DEBIAN}", "-o", "Dir::State::status=/dev/null",
                        "-o", f"Dir::Cache={folder}", "install", "base-files", "coreutils", "dash", "util-linux", "libc-bin", "postgresql", *packages],
                       check=True)
        for package in sorted(folder.glob("archives/*.deb")):
            if not package.name.startswith(UNUSED):
                subprocess.run(["dpkg", "-x", package, root], check=True)
        for unused in root / "usr/share/doc", root / "usr/share/locale", root / "usr/share/man", *root.glob("usr/lib/postgresql/*/lib/bitcode"):
            shutil.rmtree(unused)
        if (root / "usr/bin/python3").exists():
            subprocess.run(["chroot", root, "python3", "-m", "compileall", "-qq", "/usr/lib"], check=False)  # or each start would
        (root / "etc/group").write_text("root:x:0:\npostgres:x:999:\n")
        (root / "etc/passwd").write_text("root:x:0:0::/:\npostgres:x:999:999::/:\n")
    for path, text in files.items():
        (root / path).parent.mkdir(parents=True, exist_ok=True)
        (root / path).write_text(text)
        (root / path).chmod(0o755)
    subprocess.run(["tar", "-C", root, "-cf", folder / "image.tar", "."], check=True)
    return folder / "image.tar"

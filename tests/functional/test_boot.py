# SPDX-License-Identifier: Apache-2.0
"""The schedule on disk: a boot without the store, and a disk that is full or hangs."""

import os
import re
import secrets
import stat

import secret_search
from harness import Machine, let_pass, service, wait_for
from joined import JoinedTest

STATE = "/var/lib/fleet"
PINNED = "MachineMetadata=role=edge"
CONNECT = "import socket; print(socket.create_connection(('127.0.0.1', 7007)).recv(99).decode())"

STARTED = {
    "all.service": service(fleet_lines=["Global=true"]),
    "db.service": service(fleet_lines=[PINNED, "File=db.conf", "Secret=pw", "Port=5432", "PortCheck=false", "HealthCheck=exec /bin/true"]),
    "web.service": service(fleet_lines=[PINNED, "WaitFor=db.service"]),
    "echo.socket": f"[Socket]\nListenStream=7007\nAccept=yes\n[X-Fleet]\n{PINNED}\n",
}
LEFT_OUT = {
    "job.service": service("/bin/sh -c 'echo >>/var/lib/runs'", service_lines=["Type=oneshot"], fleet_lines=[PINNED]),
    "only.service": service(service_lines=["TimeoutStopSec=1"], fleet_lines=[PINNED, "Exclusive=true"]),
    "needy.service": "[Unit]\nRequires=only.service\n" + service(fleet_lines=["MachineOf=only.service"]),
}


def copy_of(machine: Machine) -> bytes:
    path = machine.root / STATE[1:] / "schedule"
    return path.read_bytes() if path.is_file() else b""


def wait_kept(machine: Machine, *keys: str) -> None:
    wait_for(lambda: all(f"{key}\0".encode() in copy_of(machine) for key in keys), 30, f"the schedule on disk has {keys}")


def wait_logged(machine: Machine, text: str) -> None:
    wait_for(lambda: text in machine.journal(), 20, f"the log says: {text}")


class Boot(JoinedTest):
    n_machines = 2
    ttl_s = 5  # a lease must outlast the restarts of a sanitized daemon
    options = {"m2": ["metadata=role=edge"]}

    def test_a_machine_boots_without_the_store(self) -> None:
        m1, m2 = self.machines
        value, services = secrets.token_hex(12), ["db.service", "web.service"]
        self.assertEqual(m1.api("PUT", "/fleet/v1/secrets/pw", value.encode()).status // 100, 2)
        m1.put_unit("db.conf", "attached\n")
        m1.put_unit("echo@.service", service("/bin/echo hello", service_lines=["StandardOutput=socket"]))
        m1.fleetctl("submit", "echo@.service").ok()
        self.cluster.start({**STARTED, **LEFT_OUT}).ok()
        wait_kept(m2, *(f"started/{name}" for name in STARTED), *(f"schedule/{name}" for name in LEFT_OUT), "unit/echo@.service")
        self.assertEqual(stat.S_IMODE((m2.root / STATE[1:] / "schedule").stat().st_mode), 0o600)
        self.assertEqual(secret_search.in_folder(m2, STATE, value), [])

        m1.power_off()  # first, or it might miss the other one and take its units away
        m2.power_off()
        m2.power_on()
        wait_for(lambda: all(m2.is_active(name) for name in STARTED), 20, "the units run")
        pids = m2.active_services(services)
        self.assertEqual(m2.exec("cat", "/run/fleet/files/db.service/db.conf").ok(), "attached\n")
        self.assertEqual(m2.exec("cat", f"/proc/{pids['db.service']}/root/run/credentials/db.service/pw").ok(), value)
        self.assertIn("hello", m2.exec("python3", "-c", CONNECT).ok())
        self.assertLess(int(m2.show("db.service", "ActiveEnterTimestampMonotonic")), int(m2.show("web.service", "ActiveEnterTimestampMonotonic")))
        self.assertEqual(m2.unit_files(), sorted([*STARTED, "echo@.service"]))
        wait_for(lambda: "schedule on disk" in m2.show("fleet.service", "StatusText"), 20, "the status names the copy")
        for text in ("starting 4 of 7 units", "job.service waits for the store: it is a job", "needs a unit that does, only.service"):
            wait_logged(m2, text)

        m2.exec("systemctl", "stop", "all.service").ok()
        m2.exec("systemctl", "restart", "fleet.service").ok()
        wait_for(lambda: "schedule on disk" in m2.show("fleet.service", "StatusText"), 20, "the next daemon has read the copy")
        wait_for(lambda: re.search(r"only\.service.*it is Exclusive", m2.fleetctl("list-units", "--local", "--fields=unit,why").ok()), 20, "the reason")
        self.assertFalse(m2.is_active("all.service"))

        m1.power_on()
        self.cluster.wait_active(*services, "only.service", "needy.service", timeout_s=30)
        self.assertEqual(m2.active_services(services), pids)
        self.assertEqual((m2.root / "var/lib/runs").read_text(), "\n")
        m1.fleetctl("destroy", "db.service").ok()
        wait_for(lambda: m1.fleetctl("secret", "remove", "pw").ok() is not None, 20, "the secret is removed")

    def test_a_disk_that_hangs_or_is_full_stops_nothing(self) -> None:
        m2 = self.machines[1]
        state, units = m2.root / STATE[1:], {name: service(fleet_lines=[PINNED]) for name in ("a.service", "b.service")}
        m2.exec("sh", "-ec", f"cp -a {STATE} /root/state; mount -t tmpfs -o size=1m,mode=0700 small {STATE}; cp -a /root/state/. {STATE}").ok()
        self.addCleanup(m2.exec, "sh", "-c", f"umount -l {STATE}; systemctl restart fleet")
        m2.exec("systemctl", "restart", "fleet.service").ok()
        self.cluster.start({"first.service": service(fleet_lines=[PINNED])}).ok()
        wait_kept(m2, "schedule/first.service")
        before = m2.daemon_pid(), m2.main_pid("first.service"), self.cluster.records("create_revision")[f"machine/{m2.id}"]

        # Whoever opens a pipe that has no writer waits. A round that was under way may replace it, so this is repeated.
        def writer_hangs() -> bool:
            if not (state / "schedule").is_fifo():
                os.mkfifo(state / "pipe")
                (state / "pipe").rename(state / "schedule")
                self.cluster.start({"a.service": units["a.service"]}).ok()
                self.cluster.fleetctl("restart", "a.service").ok()
            pipe.append(os.open(state / "schedule", os.O_WRONLY | os.O_NONBLOCK))  # fails without a reader
            return (state / "schedule").is_fifo()

        pipe: list[int] = []
        wait_for(writer_hangs, 30)
        m2.exec("dd", "if=/dev/zero", f"of={STATE}/filler", "bs=4k")
        self.cluster.start({"b.service": units["b.service"]}).ok()
        let_pass(self.ttl_s)
        (state / "schedule").unlink()
        for fd in pipe:
            os.close(fd)

        wait_logged(m2, "Cannot write the schedule on disk: No space left on device")
        self.cluster.fleetctl("restart", "b.service").ok()
        (state / "filler").unlink()
        wait_kept(m2, "schedule/a.service", "schedule/b.service")
        self.assertEqual((m2.daemon_pid(), m2.main_pid("first.service"), self.cluster.records("create_revision")[f"machine/{m2.id}"]), before)

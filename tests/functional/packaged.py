# SPDX-License-Identifier: Apache-2.0
"""Debian's servers as units of a cluster, for test_servers.py and tests/soak/servers. Each unit file is the one that the package has put on
the machines, and gets a drop-in with [X-Fleet]. Two machines run the servers, and a third has their clients and fleetctl."""

import re
import shlex
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from harness import service, wait_for

OPTIONS = {"m1": ["metadata=role=server"], "m2": ["metadata=role=server"]}
TTL_S = 15
N_AT_ONCE = 3
IDENTITY = ("Uid", "Gid", "Groups", "Umask", "CapEff", "CapBnd", "CapAmb", "NoNewPrivs", "Seccomp")  # of proc_pid_status(5)


@dataclass
class Server:
    """In the texts, {cluster} stands for PostgreSQL's version and cluster, and {path} for the same as a path."""

    title: str
    unit: str
    ports: list[str]
    checks: list[str]  # every kind that suits it; the last one is the recipe
    client: str  # succeeds if {host} serves
    config: str  # the path of the file that is shipped
    good: str
    broken: str  # with this it starts, and does not serve
    folders: str  # the name of its directories in /etc, /run and /var
    is_read_by_root: bool = False  # at a start and at a reload
    files: dict[str, str] = field(default_factory=dict)  # further configuration
    setup: str = ""  # a command
    survives_reload: bool = True
    forbidden: tuple[str, ...] = ()  # a check, the setting that forbids it, and the line that allows it

    @property
    def name(self) -> str:
        return re.split("[@.]", self.unit)[0]


def web(port: int, path: str) -> dict[str, Any]:
    return {"ports": [str(port)], "checks": ["tcp", f"exec curl -fsS -o /dev/null http://localhost:{port}{path}", f"http {path}"],
            "client": f"curl -fsS -m 2 http://{{host}}:{port}{path}"}


def exporter(name: str) -> dict[str, Any]:
    """Prometheus and its exporters have one file that can turn clients away."""
    path = f"/etc/prometheus/{name}-web.yml"
    return {"config": path, "good": "basic_auth_users: {}", "broken": f"basic_auth_users: {{anna: $2y$04${'a' * 53}}}",
            "files": {f"/etc/default/{name}": f"ARGS=--web.config.file={path}"}}


NGINX = "pid /run/nginx.pid; user www-data; events {} http { server { listen 80; return %d; } }"
HAPROXY = "global\n user haproxy\n chroot /var/lib/haproxy\nfrontend web\n mode http\n timeout client 5s\n bind :80\n http-request return status %d"
REDIS = "protected-mode no\ndir /var/lib/redis\npidfile /run/redis/redis-server.pid\nport %d"
HBA = "local {0} postgres peer\nhost {0} postgres 10.77.0.0/16 trust"
MARIADB = "[mariadbd]\nbind-address=0.0.0.0\ninit-file=/etc/mysql/shop.sql\nskip-networking=%d"
MOSQUITTO = "listener 1883\nallow_anonymous %s"
UNBOUND = 'server:\n interface: 0.0.0.0\n access-control: 10.77.0.0/16 allow\n local-zone: "shop.test." %s'
MEMCACHED = "-u memcache\n-P /run/memcached/memcached.pid\n-p %d"
BIND = 'options { directory "/var/cache/bind"; recursion no; dnssec-validation no; notify no; allow-query { %s; }; };'
VARNISH = "vcl 4.1;\nbackend default none;\nsub vcl_recv { return (synth(%d)); }"
DNS: dict[str, Any] = {"ports": ["53", "53/udp"], "checks": ["tcp", "exec host -t A shop.test 127.0.0.1"], "client": "host -W 1 -t A shop.test {host}"}

SERVERS = [
    Server("nginx", "nginx.service", **web(80, "/"), config="/etc/nginx/nginx.conf", good=NGINX % 200, broken=NGINX % 502, folders="nginx",
           is_read_by_root=True),
    Server("PostgreSQL", "postgresql@{cluster}.service", ["5432"], ["tcp", "exec pg_isready", 'exec setpriv --reuid=postgres psql -c "SELECT 1"'],
           "psql -w -h {host} -U postgres -c 'SELECT 1'", "/etc/postgresql/{path}/pg_hba.conf", HBA.format("all"), HBA.format("template1"),
           "postgresql", files={"/etc/postgresql/{path}/conf.d/listen.conf": "listen_addresses = '*'"},
           setup="test -d /etc/postgresql/{path} || pg_createcluster $(echo {path} | tr / ' ') -- --no-sync"),
    Server("Redis", "redis-server.service", ["6379"], ["tcp"], "redis-cli -e -h {host} ping", "/etc/redis/redis.conf", REDIS % 6379, REDIS % 6380, "redis",
           forbidden=("exec redis-cli -e ping", "NoExecPaths=", "ExecPaths=/usr/bin/redis-cli")),
    Server("HAProxy", "haproxy.service", **web(80, "/"), config="/etc/haproxy/haproxy.cfg", good=HAPROXY % 200, broken=HAPROXY % 503, folders="haproxy",
           is_read_by_root=True),
    # It logs a connection without a login as an error, so "tcp" does not suit it.
    Server("MariaDB", "mariadb.service", ["3306"], ["exec mariadb-admin --protocol=tcp ping"], "mariadb -h {host} -u shop -pshop -e 'SELECT 1'",
           "/etc/mysql/mariadb.conf.d/99-listen.cnf", MARIADB % 0, MARIADB % 1, "mysql*",
           files={"/etc/mysql/shop.sql": "CREATE USER IF NOT EXISTS shop IDENTIFIED BY 'shop';"}),
    Server("Prometheus", "prometheus.service", **web(9090, "/-/ready"), **exporter("prometheus"), folders="prometheus"),
    Server("Apache", "apache2.service", **web(80, "/"), config="/etc/apache2/conf-enabled/shop.conf", good="ServerName shop",
           broken="ServerName shop\nRedirect 503 /", folders="apache2", is_read_by_root=True),
    Server("Mosquitto", "mosquitto.service", ["1883"], ["tcp", "exec mosquitto_pub -t health -n"], "mosquitto_pub -h {host} -t shop -n",
           "/etc/mosquitto/conf.d/listen.conf", MOSQUITTO % "true", MOSQUITTO % "false", "mosquitto"),
    Server("Unbound", "unbound.service", **DNS, config="/etc/unbound/unbound.conf.d/shop.conf",
           good=UNBOUND % 'static\n local-data: "shop.test. A 192.0.2.1"', broken=UNBOUND % "refuse", folders="unbound"),
    Server("lighttpd", "lighttpd.service", **web(80, "/"), config="/etc/lighttpd/conf-enabled/99-shop.conf", good='server.tag = "shop"',
           broken='url.access-deny := ("")', folders="lighttpd"),
    Server("memcached", "memcached.service", ["11211"], ["tcp", "exec memcping --servers=localhost"], "memcping --servers={host}",
           "/etc/memcached.conf", MEMCACHED % 11211, MEMCACHED % 11212, "memcached", is_read_by_root=True),
    Server("node_exporter", "prometheus-node-exporter.service", **web(9100, "/"), **exporter("prometheus-node-exporter"),
           folders="prometheus/node-exporter", survives_reload=False),  # it has no handler for the SIGHUP of its ExecReload=
    Server("Varnish", "varnish.service", **web(6081, "/"), config="/etc/varnish/default.vcl", good=VARNISH % 200, broken=VARNISH % 503, folders="varnish"),
    Server("BIND", "named.service", **DNS, config="/etc/bind/named.conf.options", good=BIND % "any", broken=BIND % "none", folders="bind",
           files={"/etc/bind/named.conf.local": 'zone "shop.test" { type primary; file "/etc/bind/shop.zone"; };',
                  "/etc/bind/shop.zone": "$TTL 1\n@ SOA @ admin 1 1h 1h 1h 1\n@ NS @\n@ A 192.0.2.1"}),
]


def write(machine: Any, path: str, text: str) -> None:
    file = machine.root / path.lstrip("/")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text + "\n")


class Trial:
    """One server, from its start by plain systemd to its freeze."""

    def __init__(self, cluster: Any, server: Server, client_pid: int) -> None:
        self.cluster, self.server, self.client_pid = cluster, server, client_pid
        *self.homes, self.desk = cluster.machines
        self.home = self.homes[0]
        self.version = max(path.name for path in (self.home.root / "usr/lib/postgresql").iterdir())
        self.unit, self.config = self.fill(server.unit), self.fill(server.config)
        self.file = re.sub("@.*[.]", "@.", self.unit)
        self.text = (self.home.root / "usr/lib/systemd/system" / self.file).read_text()
        self.reloads = re.findall("^ExecReload=.*", self.text, re.M)
        self.folder = f"/srv/{server.name}"
        self.plain: set[str] = set()

    def fill(self, text: str) -> str:
        return text.replace("{cluster}", f"{self.version}-main").replace("{path}", f"{self.version}/main")

    def ask(self, host: str) -> Any:
        """Run the client where a unit with Names=true runs."""
        return self.desk.exec("nsenter", "-t", self.client_pid, "-m", "timeout", "5", *shlex.split(self.server.client.format(host=host)))

    def wait_serving(self, *machines: Any) -> None:
        for machine in machines:
            wait_for(lambda: self.ask(machine.address).ok() is not None, 10, f"{machine} serves")

    def wait_named(self, *machines: Any) -> None:
        def is_named() -> bool:
            found = self.desk.exec("nsenter", "-t", self.client_pid, "-m", "getent", "ahostsv4", f"{self.server.name}.fleet.internal").out
            return set(re.findall(r"^\S+", found, re.M)) == {machine.address for machine in machines}

        wait_for(is_named, 10, f"the name leads to {machines}")
        self.ask(f"{self.server.name}.fleet.internal").ok()

    def pids(self) -> list[int]:
        return [machine.main_pid(self.unit) for machine in self.homes]

    def observe(self) -> set[str]:
        """Describe the main process and the server's directories. The credentials of other units come and go."""
        process = self.home.root / f"proc/{self.home.main_pid(self.unit)}"
        facts = {line for line in (process / "status").read_text().splitlines() if line.startswith(IDENTITY)}
        for kind in "mnt", "net", "user":
            facts.add(f"own {kind} namespace: {(process / 'ns' / kind).readlink() != (process.parent / '1/ns' / kind).readlink()}")
        mounts = (line.split() for line in (process / "mountinfo").read_text().splitlines())
        facts |= {f"mount {row[4]} {row[5]} {row[row.index('-') + 1]}" for row in mounts if not row[4].startswith("/run/credentials/")}
        places = " ".join(f"{parent}/{self.server.folders}" for parent in ("/etc", "/run", "/var/lib", "/var/log", "/var/cache"))
        folders = self.home.exec("sh", "-c", f"find {places} -maxdepth 2 -type d ! -name 'vcl_*' -printf '%p %m %u:%g\\n'").out
        assert folders, f"none of {places} exists"
        return facts | set(folders.splitlines())

    def put(self, *lines: str, check: str = "") -> None:
        lines = (f"Port={' '.join(self.server.ports)}", f"HealthCheck={check or self.server.checks[-1]}", *lines)
        lines += ("Data=disposable",) if "\nReadWritePaths=" in self.text else ()
        instances = re.findall("@(.+)[.]", self.unit)
        write(self.desk, f"{self.folder}/{self.file}.d/fleet.conf", "\n".join(["[X-Fleet]", *lines, *(f"Instances={name}" for name in instances)]))

    def apply(self) -> Any:
        return self.desk.fleetctl("apply", self.folder, timeout_s=240)

    def ship(self, config: str, *lines: str) -> Any:
        write(self.desk, f"{self.folder}/{self.file}.d/config", config)
        self.put("Global=true", "MachineMetadata=role=server", "File=config", *lines)
        return self.apply()

    def destroy(self) -> None:
        self.desk.fleetctl("destroy", *{self.unit, self.file}, timeout_s=120).ok()
        wait_for(lambda: not any(self.unit in machine.unit_files() for machine in self.homes), 30, "the unit has left its machines")

    # The steps

    def start_by_plain_systemd(self) -> None:
        """As the package does it."""
        for machine in self.homes:
            machine.exec("sh", "-c", self.fill(self.server.setup)).ok()
            for path, text in {**self.server.files, self.config: self.server.good}.items():
                write(machine, self.fill(path), text)
        self.home.exec("systemctl", "enable", "--now", self.unit).ok()
        self.wait_serving(self.home)
        self.plain = self.observe()
        write(self.desk, f"{self.folder}/{self.file}", self.text)

    def take_over(self) -> None:
        """fleet leaves the machine's own server alone, and starts its copy when that has gone."""
        before = self.home.main_pid(self.unit)
        self.put(f"MachineID={self.home.id}")
        refused = self.apply()
        assert refused.rc == 1 and "and run 'fleetctl start'" in refused.err and self.home.main_pid(self.unit) == before, refused
        self.home.exec("systemctl", "disable", "--now", self.unit).ok()
        self.desk.fleetctl("start", self.unit).ok()
        self.apply().ok()
        self.destroy()

    def start_with_each_check(self) -> None:
        for check in self.server.checks:
            self.put(f"MachineID={self.home.id}", check=check)
            verified = self.desk.fleetctl("verify", self.folder)
            assert verified.rc == 0 and not verified.err, verified
            self.apply().ok()
            self.wait_named(self.home)
            facts = self.observe()
            assert facts == self.plain, f"with {check}, it has {sorted(facts - self.plain)} in place of {sorted(self.plain - facts)}"
            self.destroy()

    def start_with_a_forbidden_check(self) -> None:
        check, setting, remedy = self.server.forbidden
        self.put(f"MachineID={self.home.id}", check=check)
        verified = self.desk.fleetctl("verify", self.folder)
        assert setting in verified.err, verified
        write(self.desk, f"{self.folder}/{self.file}.d/allow.conf", f"[Service]\n{remedy}")
        self.apply().ok()
        assert not (lost := self.plain - self.observe()), f"with {check}, it lacks {sorted(lost)}"
        self.destroy()
        (self.desk.root / self.folder[1:] / f"{self.file}.d/allow.conf").unlink()

    def start_two_copies(self) -> None:
        """Only root can read an attached file. For other users, the unit copies it before each start and reload."""
        attached = f"/run/fleet/files/{self.unit}/config"
        if self.server.is_read_by_root:
            for machine in self.homes:
                machine.exec("ln", "-sf", attached, self.config).ok()
        else:
            copy = f"+install -m 644 {attached} {self.config}"
            checks = re.findall("^ExecStartPre=.*", self.text, re.M)
            lines = ["ExecStartPre=", f"ExecStartPre={copy}", *checks, *(["ExecReload=", f"ExecReload={copy}", *self.reloads] if self.reloads else [])]
            write(self.desk, f"{self.folder}/{self.file}.d/copy.conf", "\n".join(["[Service]", *lines]))
        self.ship(self.server.good).ok()
        self.wait_named(*self.homes)

    def assert_stopped_at_the_first_copy(self, result: Any, since: str) -> None:
        assert result.rc == 1 and re.search("health check|start-post", result.err), result
        self.wait_serving(*self.homes)
        self.wait_named(*self.homes)
        jobs = [machine.exec("journalctl", "-q", f"--since=@{since}", f"UNIT={self.unit}", "JOB_TYPE=reload", "JOB_TYPE=stop", "JOB_TYPE=restart").out
                for machine in self.homes]
        assert sum(map(bool, jobs)) == 1, f"exactly one copy should have been reloaded or restarted: {jobs}\n{result}"

    def ship_by_restart(self) -> None:
        since = f"{time.time():.6f}"
        self.assert_stopped_at_the_first_copy(self.ship(self.server.broken, "UpdateTimeout=10s"), since)

    def ship_by_reload(self) -> None:
        before = self.pids()
        self.ship(self.server.good + "\n# another version", "ReloadOn=config").ok()
        assert self.pids() == before, "a reload has replaced a main process"
        since = f"{time.time():.6f}"
        self.assert_stopped_at_the_first_copy(self.ship(self.server.broken, "ReloadOn=config"), since)

    def freeze(self) -> None:
        self.ship(self.server.good, "HealthCheckInterval=1s").ok()
        frozen, other = self.pids()
        self.home.exec("systemctl", "kill", "--signal=STOP", self.unit).ok()
        wait_for(lambda: self.home.main_pid(self.unit) not in (0, frozen), 15, "the frozen server is replaced")
        self.wait_serving(self.home)
        self.wait_named(*self.homes)
        assert self.pids()[1] == other, "the other copy was restarted"

    def remove(self) -> None:
        """Whatever the steps have left: the next server may need the port."""
        for machine in self.homes:
            machine.exec("systemctl", "kill", "--signal=CONT", self.unit)
        self.destroy()
        self.home.exec("systemctl", "disable", "--now", self.unit).ok()

    def run(self, say: Callable[[str], None]) -> list[str]:
        """Return the faults. The first one ends the trial."""
        faults, times = [], []
        trial = [self.start_by_plain_systemd, self.take_over, self.start_with_each_check,
                 *([self.start_with_a_forbidden_check] if self.server.forbidden else []), self.start_two_copies, self.ship_by_restart, self.freeze,
                 *([self.ship_by_reload] if self.reloads and self.server.survives_reload else [])]
        for steps in trial, [self.remove]:
            try:
                for step in steps:
                    began = time.monotonic()
                    step()
                    times.append(f"{step.__name__} {time.monotonic() - began:.0f} s")
            except (AssertionError, OSError) as error:
                faults.append(f"{self.server.title}, {step.__name__}: {error}")
        say(f"{self.server.title}: {'FAILED after ' if faults else ''}{', '.join(times)}")
        return faults


def try_servers(cluster: Any, servers: list[Server], say: Callable[[str], None]) -> list[str]:
    """Try several at a time, unless they have the same port. Return the faults."""
    desk = cluster.machines[-1]
    for machine in cluster.machines:
        (machine.root / "etc/resolv.conf").write_text("")  # the host's name server is none of the lab's
    cluster.start({"client.service": service(fleet_lines=["Names=true", f"MachineID={desk.id}"])}).ok()
    client_pid = desk.main_pid("client.service")
    locks = {server.ports[0]: threading.Lock() for server in servers}

    def try_one(server: Server) -> list[str]:
        with locks[server.ports[0]]:
            return Trial(cluster, server, client_pid).run(say)

    with ThreadPoolExecutor(N_AT_ONCE) as pool:
        return [fault for faults in pool.map(try_one, servers) for fault in faults]

# SPDX-License-Identifier: Apache-2.0
"""units/entry on a cluster, with pebble as the ACME server, for test_entry.py, tests/soak/entry and tests/bench/entry. Clients and pebble run on the lab's
network, outside all machines."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from harness import LAB, TOP, wait_for

OUTSIDE = "10.77.0.254"
ACME = f"https://{OUTSIDE}:14000/dir"
FOLDER = "/usr/share/fleet/entry"
PLAIN = """[Service]
ExecStart=/usr/bin/python3 /run/fleet/files/%n/entry_site.py {name} {version} {port}
[X-Fleet]
File=entry_site.py
Port=http:{port}
HealthCheck=http /healthz
"""


def make_certificate(path, *names, days=30):
    """Write a self-signed certificate, with its key, for names like DNS:a.test."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", path, "-out", path,
                    "-days", str(days), "-subj", "/CN=own", "-addext", "subjectAltName=" + ",".join(names)], check=True, capture_output=True)
    return path.read_text()


def make_brief_certificate(path, name, begins, expires):
    """The same for one host, with its validity in seconds since the epoch. Only `openssl ca` takes such dates."""
    folder = path.parent
    (folder / "index").write_text("")
    (folder / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nrand_serial=yes\nnew_certs_dir=.\npolicy=any\ncopy_extensions=copy\n"
                                   "default_md=sha256\n[any]\ncommonName=supplied\n")
    dates = [time.strftime("%Y%m%d%H%M%SZ", time.gmtime(moment)) for moment in (begins, expires)]
    for command in (["req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "brief.key", "-out", "brief.csr", "-subj", "/CN=brief",
                     "-addext", "subjectAltName=DNS:" + name],
                    ["ca", "-batch", "-notext", "-config", "ca.cnf", "-selfsign", "-keyfile", "brief.key", "-in", "brief.csr", "-out", path,
                     "-startdate", dates[0], "-enddate", dates[1]]):
        subprocess.run(["openssl", *command], cwd=folder, check=True, capture_output=True)
    return (folder / "brief.key").read_text() + path.read_text()


def make_chain(folder, name):
    """Return a key with its certificate, and that of its issuer. The issuer's own is by folder/root.pem."""
    if not (folder / "root.pem").exists():
        make_certificate(folder / "root.pem", "DNS:root.test")
    for own, issuer in ("middle", "root"), ("leaf", "middle"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", own + ".pem", "-out",
                        own + ".pem", "-subj", "/CN=" + own, "-CA", issuer + ".pem", "-addext", "subjectAltName=DNS:" + name],
                       cwd=folder, check=True, capture_output=True)
    return (folder / "leaf.pem").read_text(), (folder / "middle.pem").read_text().partition("END PRIVATE KEY-----\n")[2]


def find_pebble():
    """Return the folder of its programs, and the flags for its DNS server. tests/soak/entry-newest has a later one than the host."""
    if os.environ.get("LAB_RELEASE") == "newest":
        return "/var/cache/fleet-lab/newest/usr/bin/", ["-doh", "", "-dnsserver"]
    return "", ["-dns01"]


class Entry:
    """`door` is the address that the names lead to. With `bindings`, keys by their IDs, the authority demands an external account binding.
    Unless `public_authorities` is set, the machines lose those: reading them is most of the work of each start of HAProxy."""

    suffix, text = "service", PLAIN

    def __init__(self, cluster, door=None, validity_s=90 * 86400, bindings=None, public_authorities=False):
        self.cluster, self.admin = cluster, cluster.machines[0]
        self.door = door or cluster.machines[-1].address
        self.folder = Path(tempfile.mkdtemp(prefix="fleet-entry-"))
        self.authority = self.folder / "authority.pem"
        self.processes = []
        self.start_pebble(validity_s, bindings or {})
        for machine in cluster.machines:
            if not public_authorities:
                machine.exec("find", "/etc/ssl/certs", "-mindepth", "1", "-delete").ok()
            with open(machine.root / "etc/ssl/certs/ca-certificates.crt", "a") as trusted:
                trusted.write((self.folder / "pebble.pem").read_text().partition("END PRIVATE KEY-----\n")[2])

    def share_key(self):
        """`fleetd init` and `join` do this for a joined cluster."""
        self.admin.exec("fleetd", "secrets-key", "create").ok()
        key = self.admin.exec("fleetd", "secrets-key", "export").ok()
        for machine in self.cluster.machines[1:]:
            machine.exec("fleetd", "secrets-key", "import", stdin=key).ok()

    def spawn(self, *command, env=None, **how):
        process = subprocess.Popen([LAB, "host", *map(str, command)], env={**os.environ, "LAB_NAME": self.cluster.lab.name, **(env or {})}, text=True, **how)
        self.processes.append(process)
        return process

    def start_pebble(self, validity_s, bindings):
        programs, dns_flags = find_pebble()
        own = self.folder / "pebble.pem"
        make_certificate(own, "IP:" + OUTSIDE)
        (self.folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": OUTSIDE + ":14000", "managementListenAddress": OUTSIDE + ":15000", "certificate": str(own), "privateKey": str(own),
            "httpPort": 80, "tlsPort": 443, "certificateValidityPeriod": validity_s,
            "externalAccountBindingRequired": bool(bindings), "externalAccountMACKeys": bindings}}))
        with open(self.folder / "pebble.log", "w") as log:
            self.spawn(programs + "pebble-challtestsrv", "-defaultIPv4", self.door, "-defaultIPv6", "", *dns_flags, "127.0.0.1:8053", "-http01", "",
                       "-https01", "", "-tlsalpn01", "", "-management", "127.0.0.1:8055", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.spawn(programs + "pebble", "-config", self.folder / "pebble.json", "-dnsserver", "127.0.0.1:8053", env={"PEBBLE_VA_NOSLEEP": "1"},
                       stdout=log, stderr=log)
        wait_for(lambda: self.host("curl", "-sf", "--cacert", own, "-o", self.authority, f"https://{OUTSIDE}:15000/roots/0").rc == 0, what="pebble answers")

    def close(self):
        """The programs end with the lab."""
        shutil.rmtree(self.folder)

    def host(self, *command, **how):
        return self.cluster.lab.call("host", *command, **how)

    def count_orders(self):
        return (self.folder / "pebble.log").read_text().count("Added order")

    def count_accounts(self):
        return (self.folder / "pebble.log").read_text().count("accounts in memory")

    def set_secret(self, name, value):
        self.admin.exec("fleetctl", "secret", "set", name, stdin=value).ok()

    def remove_secrets(self):
        self.fleetctl("destroy", "entry-certificates.service")
        for line in self.fleetctl("secret", "list").ok().splitlines()[1:]:
            self.fleetctl("secret", "remove", line.split()[0]).ok()

    def point(self, *hosts):
        """Have these names lead to the door, for the machines."""
        for machine in self.cluster.running():
            with open(machine.root / "etc/hosts", "a") as file:
                file.writelines(f"{self.door} {host}\n" for host in hosts)

    def fleetctl(self, *words):
        return self.admin.fleetctl(*words, timeout_s=300)

    def apply(self, *flags, folder=FOLDER, command="apply"):
        return self.fleetctl(command, "--var", "EMAIL=admin@example.com", "--var", "ACME=" + ACME, *flags, folder)

    def write(self, name, version, port, *lines, instances=0, folder=None):
        """Write a service into a folder and set of its name, or into `folder`."""
        path = self.admin.root / "root/units" / (folder or name)
        path.mkdir(parents=True, exist_ok=True)
        shutil.copy(TOP / "tests/functional/entry_site.py", path)
        (path / "fleet.set").write_text((folder or name) + "\n")
        lines += (f"Instances={instances}",) if instances else ()
        text = self.text.format(name=name, version=version, port=port) + "".join(line + "\n" for line in lines)
        (path / f"{name}{'@' if instances else ''}.{self.suffix}").write_text(text)

    def publish(self, name, *arguments, **how):
        self.write(name, *arguments, **how)
        return self.fleetctl("apply", name)

    def curl(self, url, *words, at=None, authority=None):
        host = re.match(r"\w+://([^/]+)", url)[1]
        resolves = [word for port in (80, 443) for word in ("--resolve", f"{host}:{port}:{at or self.door}")]
        return self.host("curl", "-sS", "--max-time", "20", "--cacert", authority or self.authority, *resolves, *words, url)

    def wait_for_page(self, url, page, timeout_s=30, **how):
        wait_for(lambda: self.curl(url, "--max-time", "2", **how).out == page, timeout_s, f"{url} has the page {page!r}")

    def certificate(self, host, flag):
        """What `openssl x509` prints with this flag."""
        return self.host("sh", "-c", f"openssl s_client -connect {self.door}:443 -servername {host} </dev/null 2>&- | openssl x509 -noout {flag}").ok()

    def serial(self, host):
        return self.certificate(host, "-serial")

    def findings(self):
        return " ".join(self.fleetctl("doctor").out.split())

    def wait_for_finding(self, pattern, timeout_s=30):
        wait_for(lambda: re.search(pattern, self.findings()), timeout_s, f"doctor says {pattern}")

    def processes_of(self, name):
        """Return (machine, PID) of each process of the service, by the machines' systemd."""
        found = set()
        for machine in self.cluster.running():
            shown = machine.exec("systemctl", "show", "--value", "-p", "MainPID", f"{name}.service", f"{name}@*.service").ok()
            found |= {(machine, int(pid)) for pid in shown.split() if pid != "0"}
        return found

    @contextlib.contextmanager
    def kept_connection(self, host):
        """Yield functions that send a request such as "GET /", and that return the next answer."""
        with self.spawn("python3", TOP / "tests/functional/entry_client.py", self.door, host, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
            yield lambda request: print(request, file=client.stdin, flush=True), lambda: client.stdout.readline().strip()

    @contextlib.contextmanager
    def visitors(self, rate, host, *socket_hosts):
        """The dictionary gets the outcomes of tests/soak/visitors at the end."""
        outcome = {}
        command = TOP / "tests/soak/visitors", self.door, self.authority, rate, host, *socket_hosts
        # Linux shares the processors among sessions. In ours, the visitors would compete with all tests for one share, and fall behind.
        with self.spawn(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as one:
            one.stdout.readline()
            try:
                yield outcome
            finally:
                outcome.update(json.loads(one.communicate()[0]))

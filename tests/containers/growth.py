# SPDX-License-Identifier: Apache-2.0
"""docs/guides/network.md as a story: the Compose project in growing/ goes from one machine to three, and gets a staging beside it.

It needs three machines that can pull the project's images, and uses only their `exec`, `fleetctl`, `name`, `address`, `power_off` and `power_on`.
The first has the store. The images are made of busybox here, and of the real programs in tests/soak/compose-spread.
"""

import contextlib
from pathlib import Path

from harness import wait_for

PROJECT = Path(__file__).resolve().parent / "growing"
PRODUCTION, STAGING = 8080, 8081
VISIT_TIMEOUT_S = 10  # as in growing/visit.py
SERVE = "trap 'exit 0' TERM; {} & wait"
CGI = "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\n"
INDEX = "/site/cgi-bin/index.cgi"


def list_stand_ins(versions=(1, 2)):
    """Return (name, files, script) of each image, as for Registry.push(). They speak HTTP to each other."""
    rows = "/var/lib/postgresql/data/rows"
    db = {INDEX: CGI + f'[ -z "$QUERY_STRING" ] || echo "$QUERY_STRING" >>{rows}\ncat {rows}\n',
          "/usr/bin/pg_isready": "#!/bin/sh\nwget -qO- http://127.0.0.1:5432/\n"}
    queue = {INDEX: CGI + 'if [ "$QUERY_STRING" = take ]; then mv /tmp/new /tmp/old && cat /tmp/old; else echo "$QUERY_STRING" >>/tmp/new; fi 2>&-\n'}
    worker = "#!/bin/sh\n" + SERVE.format("while sleep 1; do for row in $(wget -qO- http://redis:6379/?take); do "
                                          "wget -qO- http://db:5432/?$row; done; done")
    page = CGI + '[ -z "$QUERY_STRING" ] || wget -qO- "http://redis:6379/?$QUERY_STRING"\nrows=$(wget -qO- http://db:5432/) && echo {} $(hostname) $rows\n'
    proxy = """web=$(wget -O/dev/null http://web:8000/ 2>&1 | grep -oE '([0-9]+[.]){3}[0-9]+') || exit; """
    return [("nginx:1", {"/etc/nginx/nginx.conf": ""}, proxy + SERVE.format("nc -ll -p 80 -e nc $web 8000")),
            ("postgres:17", db, f"touch {rows}; " + SERVE.format("httpd -f -p 5432 -h /site")),
            ("redis:8", queue, SERVE.format("httpd -f -p 6379 -h /site")),
            *((f"shop:{n}", {INDEX: page.format(n), "/worker": worker}, SERVE.format("httpd -f -p 8000 -h /site")) for n in versions)]


class Growth:
    """Call the steps in their order. `domains` are further flags for production's imports. `pause_s` is between two requests of the load."""

    def __init__(self, machines, domains=(), patience_s=60, pause_s=0.1):
        self.machines, self.admin, self.domains, self.patience_s = machines, machines[0], domains, patience_s
        self.rows, self.door, self.pause_s = set(), None, pause_s

    def fleetctl(self, *words):
        return self.admin.fleetctl(*words, timeout_s=10 * self.patience_s)

    def places(self, pattern):
        """Return the machine of each such unit."""
        lines = self.fleetctl("list-units", "--no-legend", "--fields=unit,machine", pattern).ok().splitlines()
        return {line.split()[0]: machine for line in lines for machine in self.machines if line.endswith("/" + machine.address)}

    def page(self, row="", door=None):
        """Return the version, the container's name, and the rows."""
        words = self.admin.exec("curl", "-sf", "--max-time", "10", f"http://{door or self.door}/?{row}").out.split()
        assert len(words) >= 2, "no page"
        return words[0], words[1], set(words[2:])

    def check_rows(self, step):
        """All rows so far are there, and the worker adds one."""
        assert wait_for(self.page, self.patience_s, "the shop answers", pause_s=0.5)[2] == self.rows, step
        self.page(step)
        self.rows.add(step)
        wait_for(lambda: self.page()[2] == self.rows, self.patience_s, f"the worker has added {step}", pause_s=0.5)

    @contextlib.contextmanager
    def load(self):
        """Send requests through nginx. At the end, the list gets the time and the words of each."""
        answers = []
        self.admin.exec("systemd-run", "--collect", "--unit=visit", "-p", "KillSignal=SIGINT", "python3", "/root/units/visit.py", f"http://{self.door}/",
                        "/run/visits", self.pause_s).ok()
        try:
            yield answers
        finally:
            self.admin.exec("systemctl", "stop", "visit").ok()
            answers += sorted((float(began), words) for began, *words in map(str.split, self.admin.exec("cat", "/run/visits").ok().splitlines()))

    @contextlib.contextmanager
    def no_request_fails(self):
        with self.load() as answers:
            yield answers
        assert answers and not [answer for answer in answers if answer[1][0] == "FAILED"], [answer for answer in answers if answer[1][0] == "FAILED"]

    def begin(self):
        for file in PROJECT.iterdir():
            if file.is_file():
                self.admin.exec("sh", "-c", 'mkdir -p /root/units; cat >"/root/units/$0"', file.name, stdin=file.read_text()).ok()
        self.fleetctl("import", "compose.yaml", "shop", "--store-secrets", *self.domains).ok()
        self.fleetctl("apply", "shop").ok()
        [self.home] = set(self.places("shop-*.container").values())
        self.door = f"{self.home.address}:{PRODUCTION}"
        self.check_rows("one")

    def spread(self):
        """One edited line, and three commands."""
        self.admin.exec("sed", "-i", "s/scale: 1/scale: 3/", "/root/units/compose.yaml").ok()
        self.fleetctl("network", "on").ok()
        self.fleetctl("import", "compose.yaml", "shop", "--spread", *self.domains).ok()
        applied = self.fleetctl("apply", "shop")
        assert "This interrupts the project" in applied.ok() and "WARNING" not in applied.err.upper(), applied

        self.check_rows("three")
        replicas = self.places("shop-web*")
        assert sorted(replicas) == [f"shop-web@{n}.container" for n in (1, 2, 3)] and len(set(replicas.values())) == 3, replicas
        seen = set()
        wait_for(lambda: seen.add(self.page()[1]) or len(seen) == 3, self.patience_s, "nginx reaches each replica")
        assert self.fleetctl("plan", "--prune", "--exit-code", "shop").rc == 0
        self.spare = next(machine for machine in reversed(self.machines) if machine is not self.home)

    def deploy(self):
        with self.no_request_fails() as answers:
            self.fleetctl("apply", "--var", "TAG=2", "shop").ok()
        assert {words[0] for _, words in answers} == {"1", "2"}
        self.check_rows("deployed")
        return len(answers)

    def drain(self):
        [self.drained] = (unit for unit, machine in self.places("shop-*.container").items() if machine is self.spare)
        with self.no_request_fails() as answers:
            self.fleetctl("drain", "--wait", self.spare.name).ok()
        assert self.spare not in self.places("shop-*.container").values()
        return len(answers)

    def add_staging(self):
        """While the spare machine is drained, so that it gets no data."""
        self.fleetctl("import", "compose.yaml", "staging", "--spread", "--var-file=staging.env", "--store-secrets").ok()
        planned = self.fleetctl("plan", "staging")
        assert planned.ok() and not planned.err, planned
        self.fleetctl("apply", "staging").ok()
        places = self.places("*.container")
        door = f"{places['staging-nginx.container'].address}:{STAGING}"
        assert wait_for(lambda: self.page("trial", door), self.patience_s, "staging answers", pause_s=0.5)[0] == "1"
        wait_for(lambda: self.page(door=door)[2] == {"trial"}, self.patience_s, "staging has its own rows", pause_s=0.5)

        def run_in(name, *command):
            return places[name + ".container"].exec("podman", "exec", "systemd-" + name, *command)

        environment = run_in("staging-worker", "busybox", "cat", "/proc/1/environ").ok()
        assert "correct-horse-7" in environment and "battery-staple-9" not in environment
        address = run_in("shop-redis", "busybox", "ip", "-o", "-4", "address", "show", "eth0").ok().split()[3].partition("/")[0]
        assert [run_in(name, "busybox", "nc", "-w2", address, "6379", "-e", "/bin/true").rc for name in ("shop-worker", "staging-worker")] == [0, 1]
        self.check_rows("beside")

    def cut_power(self):
        """Return how many seconds after the cut requests could still fail, and the units that were lost."""
        self.fleetctl("undrain", self.spare.name).ok()
        # The drained replica returns there. A rebalance might also bring Redis.
        self.fleetctl("unload", self.drained).ok()
        self.fleetctl("apply", "--var", "TAG=2", "shop").ok()
        lost = [unit for unit, machine in self.places("shop-*.container").items() if machine is self.spare]
        assert lost == [self.drained], lost
        with self.load() as answers:
            self.cut = float(self.admin.exec("date", "+%s.%N").ok())
            self.spare.power_off()
            wait_for(lambda: self.spare not in self.places("shop-*.container").values(), 2 * self.patience_s, "the replica has moved", pause_s=1)
            self.fleetctl("apply", "--var", "TAG=2", "shop").ok()
        assert answers[-1][1][0] == "2", answers[-1]
        self.check_rows("cut")
        return max([began + VISIT_TIMEOUT_S for began, words in answers if words[0] == "FAILED"], default=self.cut) - self.cut, lost

# SPDX-License-Identifier: Apache-2.0
"""For the tests of units/monitor: a receiver of webhooks on a machine of its own, and what it has got."""

import json
import re

from harness import Machine, keep_journals_if_failed, let_pass, wait_for
from joined import JoinedTest

FOLDER = "/usr/share/fleet/monitor"
ADDRESS = "10.77.0.9"
TOKEN = "T0PS3CRET"
RECEIVER = """
import http.server, json, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        status = 500 if os.path.exists("/run/refuse") and self.path != "/ping" else 200
        with open("/run/received", "a") as log:
            print(json.dumps({"path": self.path, "status": status, "headers": dict(self.headers), "body": body}), file=log)
        self.send_response(status)
        self.end_headers()
http.server.HTTPServer(("", 8080), Handler).serve_forever()
"""


class AlertsTest(JoinedTest):
    delay_s = 3

    def begin(self, *flags):
        self.cluster.lab.call("add", "receiver", ADDRESS).ok()
        self.receiver = Machine(self.cluster.lab, "receiver")
        (self.receiver.root / "run/receiver.py").write_text(RECEIVER)
        (self.receiver.root / "run/received").touch()
        self.receiver.exec("systemd-run", "python3", "/run/receiver.py").ok()
        self.n_seen = 0
        self.set_secret("alert-url", f"http://{ADDRESS}:8080/{TOKEN}\n")
        self.set_secret("ping-url", f"http://{ADDRESS}:8080/ping")
        self.apply_monitor(*flags).ok()

    def setUp(self):
        """Each class has one story, so nothing needs to be cleared away."""
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def set_secret(self, name, value):
        self.machines[0].exec("fleetctl", "secret", "set", name, stdin=value).ok()

    def apply_monitor(self, *flags):
        return self.machines[0].fleetctl("apply", f"--var=DELAY={self.delay_s}", "--var=PING=ping-url", *flags, FOLDER, timeout_s=120)

    def apply_set(self, units, set_name="shop"):
        folder = self.machines[0].root / "root/units" / set_name
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in {"fleet.set": set_name + "\n", **units}.items():
            (folder / name).write_text(text)
        return self.machines[0].fleetctl("apply", set_name, timeout_s=120)

    def requests(self, path="/" + TOKEN, status=200):
        lines = map(json.loads, (self.receiver.root / "run/received").read_text().splitlines())
        return [line for line in lines if (line["path"], line["status"]) == (path, status)]

    def news(self):
        """The alerts of the messages since the last expect(), in the format json."""
        return [alert for request in self.requests()[self.n_seen:] for alert in json.loads(request["body"])["alerts"]]

    def await_pings(self, n):
        """A ping ends a round, and the next comes a delay later."""
        before = len(self.requests("/ping"))
        wait_for(lambda: len(self.requests("/ping")) >= before + n, 30 + 2 * n * self.delay_s, "pings")

    def expect(self, status, *ids, at_most=1, timeout_s=60):
        """Await these alerts. No other may come, and none more often than allowed. Return them by their ID."""
        wait_for(lambda: set(ids) <= {alert["id"] for alert in self.news()}, timeout_s, f"{status}: {ids}")
        self.await_pings(2)
        news = self.news()
        self.assertEqual({(alert["status"], alert["id"]) for alert in news}, {(status, one) for one in ids}, news)
        for one in ids:
            self.assertLessEqual([alert["id"] for alert in news].count(one), at_most, news)
        self.n_seen = len(self.requests())
        return {alert["id"]: alert for alert in news}

    def expect_silence(self):
        let_pass(self.delay_s)
        self.expect(None)

    def monitors(self):
        return [self.cluster.placed_on(f"monitor@{number}.service") for number in (1, 2)]

    def anonymous_kb(self):
        texts = [machine.exec("cat", f"/proc/{machine.main_pid(f'monitor@{number}.service')}/smaps_rollup").ok()
                 for number, machine in enumerate(self.monitors(), 1)]
        return max(int(re.search(r"Anonymous: +(\d+)", text)[1]) for text in texts)

# SPDX-License-Identifier: Apache-2.0
"""metrics_listen, and units/examples/monitoring with the real Prometheus."""

import json
import os
import re
import shutil
import signal
import subprocess
from urllib.parse import quote

import prometheus
from harness import TOP, TTL_S, ClusterTest, service, wait_for

EXAMPLES = TOP / "units/examples/monitoring"


class Monitoring(ClusterTest):
    n_machines = 1
    store_apart = True
    options = {"m1": ["metrics_listen=127.0.0.1:9680"]}
    ttl_s = TTL_S

    def get(self, path, *words, port=9680):
        out = self.machines[0].exec("curl", "-sS", "-w", "%{http_code}", f"http://127.0.0.1:{port}{path}", *words).ok()
        return int(out[-3:]), out[:-3]

    def families(self):
        return prometheus.parse(self.get("/metrics")[1])

    def ask_prometheus(self, path):
        return json.loads(self.get(f"/api/v1/{path}", port=9090)[1])["data"]

    def start_prometheus(self):
        machine = self.machines[0]
        folder = shutil.copytree(EXAMPLES, machine.root / "run/monitoring")
        config = (folder / "prometheus.yml").read_text().replace("15s", "1s")
        (folder / "prometheus.yml").write_text(re.sub(r"targets: .*", 'targets: ["127.0.0.1:9680"]', config))
        machine.exec("systemd-run", "--unit=monitor", "--working-directory=/run/monitoring", "prometheus", "--config.file=prometheus.yml",
                     "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090").ok()
        self.addCleanup(machine.exec, "systemctl", "stop", "monitor")

    def use_certificate(self, days):
        machine = self.machines[0]
        machine.exec("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=m1", "-days", days, "-keyout", "/etc/fleet/key", "-out", "/etc/fleet/crt").ok()
        machine.configure(*self.options["m1"], "api_listen=127.0.0.1:9681", "api_keyfile=/etc/fleet/key", "api_certfile=/etc/fleet/crt", "api_cafile=/etc/fleet/crt")

    def test_a_killed_unit_raises_an_alert(self):
        def alerts(name):
            return [alert["annotations"]["summary"] for alert in self.ask_prometheus("alerts")["alerts"] if (alert["labels"]["alertname"], alert["state"]) == (name, "firing")]

        machine, web = self.machines[0], r"web\x2da.service"
        self.use_certificate(days=5)
        self.start_prometheus()
        self.cluster.start({web: service(), "tough.service": service(service_lines=["Restart=always"]),
                            "meek.service": service(), "job.service": service("/bin/true", service_lines=["Type=oneshot"])}).ok()
        self.assertIn("has 5 days left", wait_for(lambda: alerts("FleetCertificateExpires"), 30)[0])
        self.assertEqual(alerts("FleetUnitFailed"), [])

        machine.exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", web, "tough.service").ok()
        self.assertEqual(wait_for(lambda: alerts("FleetUnitFailed")), [f"{web} has failed on 127.0.0.1:9680"])
        wait_for(lambda: self.families()["fleet_unit_restarts_total"].value(unit="tough.service") == 1)
        self.assertEqual(self.families()["fleet_restarts_total"].value(), 1)
        machine.exec("kill", machine.main_pid("meek.service")).ok()
        wait_for(lambda: self.families()["fleet_unit_ended"].samples == {(("unit", "meek.service"),): 1})
        self.assertEqual(list(machine.exec("promtool", "check", "metrics", stdin=self.get("/metrics")[1])), [0, "", ""])
        self.assertLessEqual(set(re.findall(r"fleet_\w+", (EXAMPLES / "alerts.yml").read_text())), set(self.families()))
        for panel in json.loads((EXAMPLES / "dashboard.json").read_text())["panels"]:
            query = quote(panel["targets"][0]["expr"].replace("$job", "fleet"))
            wait_for(lambda query=query: self.ask_prometheus(f"query?query={query}")["result"], what=f"data for the panel {panel['title']}")

        self.cluster.fleetctl("start", web).ok()
        wait_for(lambda: not alerts("FleetUnitFailed"), what="the alert has ended")

    def test_promtool_accepts_the_examples(self):
        for words in (("check", "config", EXAMPLES / "prometheus.yml"), ("test", "rules", TOP / "tests/functional/alerts-test.yml")):
            done = subprocess.run(["promtool", *words], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_only_so_many_failed_units_are_named(self):
        self.cluster.put_unit("bad@.service", service("/bin/false"))
        self.cluster.fleetctl("start", "--no-block", "bad@{0..100}").ok()
        wait_for(lambda: self.families()["fleet_units"].value(state="failed") == 101, 30)
        self.assertEqual(len(self.families()["fleet_unit_failed"].samples), 100)

    def test_ready_only_while_store_and_systemd_answer(self):
        wait_for(lambda: self.get("/readyz") == (200, "ok\n"))
        systemd = self.cluster.lab.pid("machine", "m1")
        os.kill(systemd, signal.SIGSTOP)
        try:
            wait_for(lambda: self.get("/readyz") == (503, "systemd has not answered lately\n"))
        finally:
            os.kill(systemd, signal.SIGCONT)
        wait_for(lambda: self.families()["fleet_ready"].value() == 1)

        self.cluster.members[0].pause()
        wait_for(lambda: self.families()["fleet_heartbeat_age_seconds"].value() > self.ttl_s)
        self.assertEqual([self.get("/readyz")[0], self.get("/healthz")[0], self.families()["fleet_ready"].value()], [503, 200, 0])
        self.cluster.members[0].resume()
        wait_for(lambda: self.get("/readyz")[0] == 200)

    def test_the_port_for_monitors_gives_nothing_else(self):
        def count_calls():
            return sum(self.families()["fleet_registry_operation_count_total"].samples.values())

        self.assertEqual([self.get(path)[0] for path in ("/", "/fleet/v1/units", "/metrics/")], [404] * 3)
        self.assertEqual(self.get("/metrics", "-X", "POST")[0], 405)
        before = count_calls()
        self.get("/{metrics,healthz,readyz}?[1-40]")
        self.assertLess(count_calls() - before, 40)

        # The first of 17 silent clients makes room for the last.
        crowd = "import socket; all = [socket.create_connection(('127.0.0.1', 9680), 30) for _ in range(17)]; assert all[0].recv(1) == b''"
        self.machines[0].exec("python3", "-c", crowd).ok()

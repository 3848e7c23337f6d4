# SPDX-License-Identifier: Apache-2.0
"""Units with Port= on a real machine, and their discovery by the real Prometheus."""

import json

from harness import TOP, ClusterTest, service, wait_for


class Endpoints(ClusterTest):
    n_machines = 1
    ttl_s = 20  # the endpoints are on the lease, which must outlast the daemon's absence

    def listed(self):
        return self.cluster.fleetctl("list-endpoints", "--no-legend", "--fields=unit,ports").ok().split()

    def revisions(self):
        return {key: revision for key, revision in self.cluster.records().items() if "endpoint/" in key}

    def test_endpoints_outlast_the_daemon_and_end_with_their_units(self):
        machine = self.machines[0]
        self.cluster.put_unit("web@.service", service(fleet_lines=["Port=http:808%i", "PortCheck=false"]))
        self.cluster.fleetctl("start", "web@{1..3}").ok()
        wait_for(lambda: len(self.listed()) == 6, 30)
        self.cluster.wait_still()
        before = self.revisions()
        self.assertEqual(len(before), 3)

        machine.end_daemon()
        machine.exec("systemctl", "kill", "--signal=KILL", "web@3.service").ok()
        machine.begin_daemon()
        wait_for(lambda: len(self.revisions()) == 2, 30)
        self.assertLess(self.revisions().items(), before.items())

        self.cluster.fleetctl("stop", "web@2").ok()
        self.assertEqual(self.listed(), ["web@1.service", "http:8081"])
        self.cluster.fleetctl("destroy", "web@1").ok()
        wait_for(lambda: not self.revisions(), 30)

    def test_prometheus_discovers_endpoints(self):
        def targets():
            answer = machine.exec("curl", "-sf", "http://127.0.0.1:9090/api/v1/targets").out
            return [(t["labels"]["unit"], t["labels"]["instance"]) for t in json.loads(answer)["data"]["activeTargets"]] if answer else []

        machine = self.machines[0]
        machine.exec("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=prometheus", "-addext", "subjectAltName=IP:127.0.0.1",
                     "-keyout", "/etc/fleet/user.key", "-out", "/etc/fleet/user.pem").ok()
        machine.exec("cp", "/etc/fleet/user.pem", "/etc/fleet/machines-ca.pem").ok()
        machine.exec("tee", "/etc/fleet/access.conf", stdin="cert:prometheus view\n").ok()
        machine.configure("api_listen=127.0.0.1:4443", "api_keyfile=/etc/fleet/user.key", "api_certfile=/etc/fleet/user.pem", "api_cafile=/etc/fleet/user.pem",
                          ttl_s=self.ttl_s)
        self.cluster.start({"shop.service": service(fleet_lines=["Port=http:8080 metrics:9100", "PortCheck=false"])}).ok()

        config = (TOP / "units/examples/monitoring/services.yml").read_text().replace("10.0.0.1", "127.0.0.1").replace("10s", "1s")
        machine.exec("tee", "/etc/fleet/services.yml", stdin=config).ok()
        machine.exec("systemd-run", "--unit=monitor", "prometheus", "--config.file=/etc/fleet/services.yml", "--storage.tsdb.path=/run/monitor",
                     "--web.listen-address=127.0.0.1:9090").ok()
        self.addCleanup(machine.exec, "systemctl", "stop", "monitor")
        address = machine.api("GET", "/fleet/v1/machines").body["machines"][0]["primaryIP"]
        self.assertEqual(wait_for(targets, 90), [("shop.service", f"{address}:9100")])

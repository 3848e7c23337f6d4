# SPDX-License-Identifier: Apache-2.0
"""Clusters whose machines serve the API by TLS, set up as docs/guides/access.md says, and a workstation outside the cluster."""

import json
import shutil

from harness import Cluster, ClusterTest, Machine, wait_for

PORT = 4443
API_OPTIONS = [f"api_listen=0.0.0.0:{PORT}", "api_certfile=/etc/fleet/host.pem", "api_keyfile=/etc/fleet/host.key", "api_cafile=/etc/fleet/people-ca.pem"]
PEOPLE = {"anna": [], "otto": ["ops"], "vera": [], "nils": []}  # with their organisations
RULES = "cert:anna admin\ncert:@ops operate\ncert:vera view\n"
CERTS = "/root/certs"  # on the workstation


def url(machine):
    return f"https://{machine.address}:{PORT}"


class LockedTest(ClusterTest):
    """`desk` is the workstation. anna is an admin, otto operates, vera views, and nils has a certificate but no role."""

    n_machines = 2

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = Cluster(cls.install_root, cls.n_machines, cls.n_etcd, configured=False, ttl_s=cls.ttl_s)
        try:
            cluster.lab.call("add", "desk", "10.77.9.9").ok()
            cluster.lab.call("install", cls.install_root, "desk").ok()
            cls.desk = Machine(cluster.lab, "desk")
            cls.certs("init").ok()
            for name, organisations in PEOPLE.items():
                cls.certs("user", name, *organisations).ok()
            for machine in cluster.machines:
                cls.certify(machine)
                (machine.root / "etc/fleet/access.conf").write_text(RULES)
                cluster.options[machine.name] = API_OPTIONS + cls.options.get(machine.name, [])
                cluster.configure(machine)
            cluster.wait_for_machines(cluster.machines)
        except BaseException:
            cluster.down()
            raise

    @classmethod
    def certs(cls, *words):
        return cls.desk.exec("fleet-certs", f"--dir={CERTS}", *words)

    @classmethod
    def certify(cls, machine, *flags):
        """Make or renew a machine's certificate, and copy it there."""
        cls.certs("host", machine.name, machine.address, *flags).ok()
        (machine.root / "etc/fleet").mkdir(exist_ok=True)
        for path in (cls.desk.root / CERTS[1:] / "hosts" / machine.name).iterdir():
            shutil.copy(path, machine.root / "etc/fleet")

    def flags(self, person, machine=None):
        """The flags with which fleetctl on the workstation is this person."""
        own = f"{CERTS}/users/{person}"
        return [f"--endpoint={url(machine or self.machines[0])}", f"--ca-file={own}/machines-ca.pem", f"--cert-file={own}/user.pem", f"--key-file={own}/user.key"]

    def fleetctl_as(self, person, *arguments, machine=None, **how):
        return self.desk.fleetctl(*self.flags(person, machine), *arguments, **how)

    def curl_as(self, person, path, *flags, stdin=None):
        """Run curl on the workstation against the first machine."""
        own = f"{CERTS}/users/{person}"
        proof = ["--cert", f"{own}/user.pem", "--key", f"{own}/user.key"] if person else []
        return self.desk.exec("curl", "-sS", "--cacert", f"{CERTS}/machines-ca.pem", *proof, *flags, url(self.machines[0]) + path, stdin=stdin)

    def api_as(self, person, method, path, body=None):
        """Return status and text of the answer; 0 and "" without one. `body` is sent as JSON unless it is a string."""
        sending = [] if body is None else ["-H", "Content-Type: application/json", "--data-binary", body if isinstance(body, str) else json.dumps(body)]
        out = self.curl_as(person, path, "-X", method, "--path-as-is", "-w", "%{http_code}", *sending).out
        return int(out[-3:]), out[:-3]

    def set_rules(self, text, machine=None):
        """Put another access.conf in force until the test ends; None removes it."""
        machine = machine or self.machines[0]
        self.addCleanup(self._reload, machine, RULES)
        self._reload(machine, text)

    @staticmethod
    def _reload(machine, text):
        def n_reloads():
            return machine.journal().count("The configuration was read again")

        path, before = machine.root / "etc/fleet/access.conf", n_reloads()
        path.unlink(missing_ok=True)
        if text is not None:
            path.write_text(text)
        machine.exec("systemctl", "reload", "fleet").ok()
        wait_for(lambda: n_reloads() > before, what="fleetd has reloaded")

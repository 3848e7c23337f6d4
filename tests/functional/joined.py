# SPDX-License-Identifier: Apache-2.0
"""Clusters that `fleetd init` and `fleetd join` have set up: m1 has the built-in store and the authorities, whatever --store says."""

import re

from harness import TTL_S, Cluster, ClusterTest, Machine

PKI = "/var/lib/fleet/pki"


def write_config(machine, *lines):
    machine.exec("sh", "-c", "mkdir -p /etc/fleet && cat >/etc/fleet/fleet.conf", stdin="".join(f"{line}\n" for line in lines)).ok()


def join_arguments(output):
    """Return the address and the token of the command that `fleetd init` has printed."""
    return re.search(r"fleetd join (\S+) (fleet1-\S+)", output).groups()


def store_arguments(output):
    """The same for the command that adds a member of the store."""
    return re.search(r"fleetd join --store (\S+) (fleet1-\S+)", output).groups()


class JoinedCluster(Cluster):
    """`init_options` are for `fleetd init`. `address` and `token` are what it printed."""

    def __init__(self, root, n_machines, options=None, ttl_s=TTL_S, init_options=()):
        self.init_options = init_options
        self.address = self.token = None
        super().__init__(root, n_machines, n_etcd=0, options=options, ttl_s=ttl_s)
        self.is_served = True

    def configure(self, machine):
        """Write a new fleet.conf, and run init on the first machine, or join on another."""
        write_config(machine, f"agent_ttl={self.ttl_s}s", "verbosity=1", *self.options.get(machine.name, []))
        if machine.name == "m1":
            self.address, self.token = join_arguments(machine.exec("fleetd", "init", *self.init_options, timeout_s=180).ok())
        else:
            machine.exec("fleetd", "join", self.address, self.token, timeout_s=180).ok()

    def etcdctl(self, *arguments, stdin=None):
        files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
        return Machine(self.lab, "m1").exec("etcdctl", f"--endpoints=https://{self.address}:2379", *files, *arguments, stdin=stdin).ok()

    def records(self, revision="mod_revision"):
        """As in other clusters, so without the tokens and keys, which no test clears away."""
        return {key: value for key, value in super().records(revision).items() if not key.startswith(("token/", "key/"))}


class JoinedTest(ClusterTest):
    """Tests that share such a cluster."""

    init_options = ()

    @classmethod
    def setUpClass(cls):
        cls.cluster = JoinedCluster(cls.install_root, cls.n_machines, cls.options, cls.ttl_s, cls.init_options)

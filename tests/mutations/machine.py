# SPDX-License-Identifier: Apache-2.0
"""Mutations of machine/; `run` says what the columns are."""

MUTATIONS = [
    ("hostname-change-untold", "machine/state/identity.c",
     "identity->hostname = copy;\n        return 1;",
     "identity->hostname = copy; return 0;",
     "tests/unit/fleetd/test-identity", "a new host name reaches the cluster"),
    ("empty-servers-kept", "machine/config/config-keys.c",
     "if (!*text) {\n                strlist_done(target);",
     "if (!*text) {",
     "tests/unit/fleetd/test-config", "an empty FLEET_ETCD_SERVERS overrides the file"),
    ("tls-checks-first-server", "machine/config/config.c",
     "begins_with(config->etcd_servers.items[i], \"http:\"",
     "begins_with(config->etcd_servers.items[0], \"http:\"",
     "tests/unit/fleetd/test-config", "with TLS files no server is reached without TLS"),
]

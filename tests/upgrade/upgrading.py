# SPDX-License-Identifier: Apache-2.0
"""The release that a cluster begins with, and the upgrade of one machine."""

import os
from pathlib import Path

from harness import TOP, ClusterTest, wait_for

TTL_S = 15  # the default: no machine is lost here, and an Exclusive unit must outlast a restart on a busy host
RESTART = "systemctl daemon-reload; systemctl try-restart fleet-{dns,authority,health,members,names}; systemctl restart fleet"


def former_root():
    root = Path(os.environ.get("FLEET_BEFORE", TOP / "build/release-2.4.0/root"))
    assert root.is_dir(), f"{root} does not exist: run tests/upgrade/build-release"
    return root


def upgrade(cluster, machine):
    """As docs/guides/upgrading.md has it."""
    cluster.lab.call("install", ClusterTest.install_root, machine.name).ok()
    machine.exec("bash", "-ec", RESTART).ok()
    version = machine.fleetctl("version").ok().split()[-1]
    wait_for(lambda: cluster.record(f"machine/{machine.id}")["version"] == version, what=f"{machine} reports {version}")
    cluster.wait_for_machines(cluster.machines)

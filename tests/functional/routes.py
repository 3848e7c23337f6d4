# SPDX-License-Identifier: Apache-2.0
"""Folders in which a route depends on two services, for test_routes.py and tests/soak/entry."""

START_FIRST = "UpdateOrder=start-first"
FRONT = """[Service]
ExecStart=systemd-socket-activate -l 8090 /lib/systemd/systemd-socket-proxyd --connections-max=2000 127.0.0.1:8091
LimitNOFILE=16384
ExecStartPre=test {version} != crash
[X-Fleet]
MachineOf={app}
Port=http:8090
Domain=pair.test
"""


def apply_pair(entry, app_version, front_version, *lines):
    """pair.test leads to a sidecar, which passes the requests on to the application on its machine. `lines` are for the sidecar."""
    entry.write("app", app_version, 8091, START_FIRST, folder="pair")
    text = FRONT.format(version=front_version, app="app." + entry.suffix) + "".join(line + "\n" for line in (START_FIRST, *lines))
    (entry.admin.root / "root/units/pair/front.service").write_text(text)
    return entry.fleetctl("apply", "pair")


def apply_heir(entry, version, *lines):
    """moved.test belongs to the service "heir" of this version; with None, there is no heir, and it belongs to "owner"."""
    entry.write("owner", 1, 8092, "Domain=owner.test" if version else "Domain=owner.test moved.test", folder="moved")
    if version:
        entry.write("heir", version, 8093, "Domain=moved.test", *lines, folder="moved")
    return entry.fleetctl("apply", "moved")

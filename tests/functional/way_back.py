# SPDX-License-Identifier: Apache-2.0
"""A unit fails on m3 after it has written there, and returns to m2, whose disk is so full that the stale copy is updated in place.

A machine loses its power on the way; m1 has the store. The unit must then run on m2 with every row, without any command.
"""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

from harness import wait_for
from joined import JoinedCluster
from ledger import import_image
from transfers import Gate, await_idle, data, forget, install_tools, wrap

# The arguments of rsync on m2, and how to tear the file that it writes.
COPIES = {"sending": ("*--compare-dest*|*--only-write-batch*", ":"), "updating": ("*--inplace*", 'for to; do :; done; printf torn 1<>"$to/rows"')}
POINTS = [*((stage, moment) for stage in Gate.STAGES["move"] for moment in ("before", "after")), *((copy, "during") for copy in COPIES)]
INTERRUPTIONS = [(*point, victim) for point in POINTS for victim in ("m1", "m2", "m3")]

# The data's folder, and the size of m3's disk. The last has no room for the former file.
LAYOUTS = [("/srv/disk/db", "40m"), ("/srv/disk", "40m"), ("/srv/disk/db", "10m")]

# Each start adds a row, and then acknowledges it in /lab, which is outside of the machines.
START = """trap 'exit 0' TERM; echo "$2" >>"$1/rows" && echo "$2" && [ "$2" != m3 ] && read -r line <>/lab/silent"""


def make_cluster(root, has_containers):
    cluster = JoinedCluster(root, 3, ttl_s=10)
    try:
        (cluster.lab.state / "shared/start").write_text(START)
        os.mkfifo(cluster.lab.state / "shared/silent")
        for machine in cluster.machines[1:]:
            cluster.lab.call("disk", machine.name, "10m").ok()
            machine.power_off()
            machine.power_on()
            install_tools(machine)
            if has_containers:
                import_image(machine)
        cluster.wait_for_machines(cluster.machines, 60)
        cluster.fleetctl("drain", "m1").ok()
        cluster.gate, cluster.has_containers = Gate(cluster), has_containers
    except BaseException:
        cluster.down()
        raise
    return cluster


@contextlib.contextmanager
def held_up(cluster, stage, moment):
    """Yields a function that says whether the way back has got there."""
    old = cluster.machines[1]
    if stage not in COPIES:
        with cluster.gate.closed("move", stage, moment, target=old):
            yield cluster.gate.reached.is_set
        return
    pattern, tear = COPIES[stage]
    mark = cluster.lab.state / "shared/held"
    wrap(old, "rsync", f'case "$*" in {pattern}) rm "$0"; {tear}; touch /lab/held; while [ -e /lab/held ]; do sleep 0.1; done;; esac')
    try:
        yield mark.exists
    finally:
        mark.unlink(missing_ok=True)


def start(cluster, name, folder):
    """Return the unit, and the contents of its file."""
    old, acknowledged = cluster.machines[1], cluster.lab.state / "shared/acknowledged"
    unit, text = f"{name}.service", f"[Service]\nExecStart=/bin/sh /lab/start {folder} %H\n"
    if cluster.has_containers:
        unit = f"{name}.container"
        text = f"[Container]\nImage=localhost/ledger:1\nNetwork=none\nVolume={folder}:/data\nVolume=/lab:/lab:ro\nLogDriver=passthrough\n"
        text += "Exec=/bin/sh /lab/start /data %H\n[Service]\n"
    acknowledged.write_text("")
    old.exec("sh", "-ec", f"mkdir -p {folder}; head -c 6M /dev/urandom >{folder}/rows").ok()
    cluster.put_unit(unit, f"{text}StandardOutput=append:/lab/acknowledged\nStandardError=journal\n[X-Fleet]\nDataPath={folder}\n")
    cluster.fleetctl("drain", "m3").ok()
    cluster.fleetctl("start", unit, timeout_s=120).ok()
    cluster.fleetctl("undrain", "m3").ok()
    wait_for(acknowledged.read_text, 60)
    acknowledged.write_text("")
    return unit, (old.root / folder[1:] / "rows").read_bytes()


def former_files(machine, folder):
    for kept in machine.root.glob(f"{folder[1:]}.replaced-*/*"):
        if kept.name == "former.batch":
            batch, kept = kept.relative_to(machine.root), machine.root / "root/copy"
            machine.exec("sh", "-ec", f"rm -rf /root/copy; cp -a {folder} /root/copy; rsync -a --numeric-ids --read-batch=/{batch} /root/copy").ok()
        yield from (path.read_bytes() for path in kept.glob("rows"))


def run_story(cluster, seed):
    """Any len(INTERRUPTIONS) seeds in a row have them all. Three times as many have each with each layout."""
    _, old, target = cluster.machines
    lap, index = divmod(seed, len(INTERRUPTIONS))
    stage, moment, victim = INTERRUPTIONS[index]
    name, (folder, size) = f"back{seed}", LAYOUTS[(lap + index + index // 3) % len(LAYOUTS)]
    cluster.lab.call("disk", target.name, size).ok()
    acknowledged = cluster.lab.state / "shared/acknowledged"
    unit, before = start(cluster, name, folder)

    [machine] = [each for each in cluster.machines if each.name == victim]
    with ThreadPoolExecutor(1) as pool:
        with held_up(cluster, stage, moment) as is_there:
            client = pool.submit(data, cluster, "move", unit, "--to=m3")
            wait_for(lambda: is_there() or client.done(), 180, "the way back reaches its stage")
            assert is_there(), client.result()
            machine.power_off()
        machine.power_on()
        assert client.result().rc != 0, client.result()
    wait_for(lambda: old.is_active(f"{name}.service") and acknowledged.read_text().endswith("m2\n"), 240, "the unit runs on m2", 1)
    await_idle(cluster)

    rows, written = (old.root / folder[1:] / "rows").read_bytes(), acknowledged.read_bytes()
    assert rows.startswith(before), "the data is damaged"
    assert rows[len(before):].count(b"m3") >= written.count(b"m3") > 0 and b"m2\nm3" not in written, f"{rows[len(before):]} instead of {written}"
    assert before in former_files(target, folder), "the former file is lost"
    cluster.fleetctl("destroy", unit).ok()
    forget(cluster, unit)
    for each in old, target:
        assert not each.exec("find", "/srv", "-name", ".fleet-*").ok(), f"a copy is left over on {each.name}"
        each.exec("sh", "-c", "rm -rf /srv/disk/* /srv/disk.replaced-*").ok()
    return f"{folder} on {size}: {victim} {moment} {stage}"

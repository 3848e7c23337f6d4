# SPDX-License-Identifier: Apache-2.0
"""plan, apply and doctor in a large cluster; for `hollow`. And plan for a large set; for `run`."""

import statistics

from harness import Cluster, service, wait_for
from measure import Row, processor_times, timed

N_RUNS = 3
NAMES = ("shop", "blog", "wiki")
N_SERVICES, N_INSTANCES = 29, 20  # with their template, 50 units
RULES = ["MachineMetadata=hollow=yes"]
# The healthy period is a wait that the user has asked for, whatever the size of the cluster.
APPLY = ["apply", "--prune", "--healthy-for=0", f"--parallel={N_INSTANCES}"]


def write_folder(machine, name, version):
    files = {f"{name}-{i}.service": service(f"/bin/{name} {i} {version}", fleet_lines=RULES) for i in range(N_SERVICES)}
    replicas = [*RULES, f"Instances={N_INSTANCES}", f"Conflicts={name}@*", "Memory=100M"]
    files[f"{name}@.service"] = service(f"/bin/{name} {version}", fleet_lines=replicas)
    files["fleet.set"] = name + "\n"
    script = "".join(f"cat >{file} <<'END'\n{text}END\n" for file, text in files.items())
    machine.exec("sh", "-e", stdin=f"mkdir -p /root/{name}\ncd /root/{name}\n{script}").ok()


def time_folder(machine, name):
    """Return the seconds of each command, from the first plan of a new folder to its change."""
    took = {}
    for version, commands in enumerate(({"plan, first": ["plan"], "apply, first": APPLY, "plan, unchanged": ["plan"], "apply, unchanged": APPLY},
                                        {"plan, all changed": ["plan"], "apply, all changed": APPLY})):  # fmt: skip
        write_folder(machine, name, version)
        took.update(zip(commands, timed(machine, [["fleetctl", *words, f"/root/{name}"] for words in commands.values()])))
    return took


def folder_rows(machine):
    """The folders' units stay in the cluster."""
    wait_for(lambda: machine.api("GET", "/fleet/v1/selection").status == 200, 60, "the leader has checked the index of sets")
    runs = [time_folder(machine, name) for name in NAMES]
    return [Row(f"50 units: {what}", statistics.median(run[what] for run in runs), "s", goal=0.5, goal_of="value") for what in runs[0]]


def doctor_row(machine, time_reading, n_runs=N_RUNS):
    """`time_reading` returns the seconds that etcdctl takes for the records with these prefixes."""
    complete = "fleetctl --request-timeout=90 doctor >/root/doctor.out; grep -q ^records /root/doctor.out || { cat /root/doctor.out >&2; false; }"
    took = statistics.median(timed(machine, [["sh", "-c", complete]] * n_runs, pause_s=2))
    print(machine.exec("grep", "^[a-z]", "/root/doctor.out").out)
    reference = time_reading("unit/", "versions/", "placement/", "schedule/", "state/")
    return Row("doctor", took, "s", reference, "etcdctl")


def release_set(machine, n_services):
    """Ten releases of services with two instances and 26 settings. They are only stored, which is the same to a plan. Return the folder."""
    folder = machine.root / f"root/set{n_services}"
    folder.mkdir()
    names = [f"s{n_services}-{i}@" for i in range(n_services)]
    settings = ["Environment=TAG={{TAG}}", *(f"Environment=SETTING_{i}=value" for i in range(25))]
    (folder / "fleet.set").write_text(f"{folder.name}\nTAG=1\nDeploy=TAG\n")
    (folder / "fleet.states").write_text("".join(f"{name}{i}.service inactive\n" for name in names for i in (1, 2)))
    for name in names:
        (folder / f"{name}.service").write_text(service(f"/bin/{name[:-1]}", service_lines=settings, fleet_lines=["Instances=2"]))
    for release in range(10):
        (folder / f"one{n_services}.service").write_text(service(description=f"release {release}"))
        machine.fleetctl("apply", "--healthy-for=0", f"/root/{folder.name}", timeout_s=300).ok()
    return f"/root/{folder.name}"


def bench_plan(root):
    """The small set is measured while it is alone in the cluster."""
    cluster = Cluster(root, 1, store="served")
    try:
        machine = cluster.machines[0]
        small, large = (1000 * statistics.median(processor_times(machine, [["fleetctl", "plan", release_set(machine, n)]] * 7)) for n in (30, 300))
        return [Row("plan of 300 services with ten releases, processor time", large, "ms", small, "30 services", goal=15)]
    finally:
        cluster.down()

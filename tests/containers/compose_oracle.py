# SPDX-License-Identifier: Apache-2.0
"""Runs a project twice, with Debian's docker-compose on podman's socket and imported on fleet, and compares the containers.

Every image is a stand-in that ignores its arguments, and no machine may ask a public registry.
"""

import hashlib
import json
import re
import shutil

from harness import wait_for
from podman import PodmanTest, podman, write

SOCKET = "unix:///run/oracle.sock"
# It stands in for each program that a project names. As a container's main process it waits, unless that is a job; as a check it passes.
STAND_IN = """#!/usr/lib/busybox sh
[ $$ = 1 ] || [ $PPID = 1 ] || exit 0
[ -z "$STAND_IN_JOB" ] || exit 0
trap 'exit 0' TERM INT QUIT
/usr/lib/busybox sleep 100000 & wait
"""
MAKE_IMAGE = """cd /root/image
mkdir -p tmp usr/lib
cp /usr/bin/busybox usr/lib
chmod -R a+rx .
tar -c . | podman import -q --change 'ENTRYPOINT ["/bin/standin"]' --change 'ENV PATH=/bin' - localhost/standin
rm -r /root/image
[ $# = 0 ] || podman tag localhost/standin "$@"
"""


class OracleError(Exception):
    """Compose itself cannot run the project here."""


def install(machine, package):
    """Install one of the spare packages of tests/lab/make-root."""
    machine.exec("sh", "-c", f"dpkg --force-unsafe-io -i /var/cache/apt/archives/{package}_*", timeout_s=300).ok()


def block_registries(machine, hosts=()):
    hosts = {"docker.io", "ghcr.io", "quay.io", *hosts}
    write(machine, "/etc/containers/registries.conf.d/blocked.conf", "".join(f'[[registry]]\nlocation = "{host}"\nblocked = true\n' for host in hosts))


def full_name(image):
    """As Docker completes it, without a digest."""
    image = image.partition("@")[0]
    if "/" not in image:
        return "docker.io/library/" + image
    return image if re.match(r"[^/]*[.:]", image) else "docker.io/" + image


def make_images(machine, services):
    programs, users = {"standin", "sh"}, set()
    for service in services.values():
        test = service.get("healthcheck", {}).get("test", [])
        if service.get("entrypoint") is not None:
            programs.update((service["entrypoint"] or service.get("command") or [])[:1])
        programs.update(test[1:2] if test[:1] == ["CMD"] else [])
        users.update(re.findall(r"[a-z][\w-]*", service.get("user", "")))
        write(machine, f"/root/image/{service.get('working_dir', '')}/.keep", "")
    for program in programs:
        write(machine, f"/root/image/{'' if '/' in program else 'bin'}/{program}", STAND_IN)
    accounts = list(enumerate(["root", *sorted(users - {"root"})]))
    write(machine, "/root/image/etc/passwd", "".join(f"{name}:x:{number}:{number}::/:\n" for number, name in accounts))
    write(machine, "/root/image/etc/group", "".join(f"{name}:x:{number}:\n" for number, name in accounts))
    names = {full_name(service["image"]) for service in services.values()}
    block_registries(machine, {name.partition("/")[0] for name in names})
    machine.exec("sh", "-ec", MAKE_IMAGE, "sh", *names, timeout_s=180).ok()


def adapt_to_lab(services):
    """Return the text of an override file for both sides, and the names of the jobs. The lab has no registries and no limits on resources."""
    conditions = {(name, how["condition"]) for service in services.values() for name, how in service.get("depends_on", {}).items()}
    jobs = {name for name, condition in conditions if condition == "service_completed_successfully"}
    jobs |= {name for name, service in services.items() if service.get("restart") == "no" and not service.keys() & {"ports", "expose", "healthcheck"}
             and name not in dict(conditions)}
    text = "services:\n"
    for name, service in services.items():
        lines = ["pull_policy: missing"]
        lines += [f"{key}: !reset null" for key in ("cpus", "deploy", "links", "logging", "mem_limit", "pids_limit", "ulimits") if key in service]
        if "@" in service["image"]:
            lines.append("image: " + full_name(service["image"]))
        if name in jobs:
            lines.append("environment: {STAND_IN_JOB: 'yes'}")
        if (name, "service_healthy") in conditions and "test" not in service.get("healthcheck", {}):
            lines.append("healthcheck: {test: [CMD, standin], interval: 1s}")
        elif "start_interval" in service.get("healthcheck", {}):  # podman's API is too old for it
            lines.append("healthcheck: {start_interval: !reset null}")
        text += f"  {name}:\n" + "".join(f"    {line}\n" for line in lines)
    return text, jobs


def describe_check(check):
    if not check or check.get("Test", ["NONE"])[0] == "NONE":
        return None
    form, *words = check["Test"]
    words = ["/bin/sh", "-c", *words] if form == "CMD-SHELL" else words
    # podman's API splits the arguments at blanks.
    command = " ".join(words).removeprefix("/run/podman-init -- ").split()
    return command, [check.get(key) for key in ("Interval", "Timeout", "Retries", "StartPeriod")]


def describe_mounts(machine, mounts):
    """Return target -> its kind, and its content or whether it is writable."""
    described = {}
    for mount in mounts:
        source = machine.root / mount["Source"].lstrip("/")
        if mount["Destination"].startswith(("/run/fleet-", "/run/podman-init")) or mount["Destination"] == "/etc/timezone":
            continue
        content = {}
        if mount["Source"].startswith(("/root/units/", "/run/fleet/")):
            files = [path for path in [source, *source.rglob("*")] if path.is_file() and not path.name.startswith(".git")]
            content = {str(path.relative_to(source)): hashlib.sha1(path.read_bytes()).hexdigest() for path in files}
        # What a project ships is always read-only on fleet.
        described[mount["Destination"]] = mount["Type"], content or mount["RW"]
    return described


def describe(machine, container):
    """Return what must be equal. The process is asked for its variables, since podman does not know fleet's secrets."""
    config, host = container["Config"], container["HostConfig"]
    process = machine.root / "proc" / str(container["State"]["Pid"])
    environment = dict(entry.split("=", 1) for entry in (process / "environ").read_text().split("\0") if entry)
    generated = {container["Id"][:12], machine.name}
    return {
        "image": sorted(json.loads(machine.exec("podman", "image", "inspect", container["Image"]).ok())[0]["RepoTags"]),  # fleet runs it by its digest
        "command": (process / "cmdline").read_text().split("\0"),
        "environment": {name: value for name, value in environment.items() if name not in ("HOSTNAME", "TERM")},
        "user": re.findall(r"(?m)^(?:Uid|Gid|CapBnd|NoNewPrivs):.*", (process / "status").read_text()),
        "directory": config["WorkingDir"],
        "host name": {config["Hostname"]} - generated,
        "hosts": sorted(host["ExtraHosts"]),
        "labels": {key: value for key, value in config["Labels"].items() if not key.startswith(("com.docker.compose.", "PODMAN_"))},
        "read-only": host["ReadonlyRootfs"],
        "mounts": describe_mounts(machine, container["Mounts"]),
        "tmpfs": sorted(host["Tmpfs"]),
        "ports": {port: sorted((each["HostIp"] or "0.0.0.0", each["HostPort"]) for each in to) for port, to in host["PortBindings"].items() if to},
        "check": describe_check(config.get("Healthcheck")),
        "names": {name: set(network.get("Aliases") or []) - {container["Id"][:12], config["Hostname"]}
                  for name, network in container["NetworkSettings"].get("Networks", {}).items()},
    }


def inspect_all(machine):
    return json.loads(machine.exec("sh", "-c", "podman inspect $(podman ps -q)").out or "[]")


class OracleTest(PodmanTest):
    """Compose runs on the registry's machine, which is not in the cluster."""

    n_machines = 1
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.oracle, cls.machine = cls.registry.machine, cls.cluster.machines[0]
        for machine in cls.oracle, cls.machine:
            block_registries(machine)
        install(cls.oracle, "docker-compose")
        cls.oracle.exec("systemd-run", "--unit=oracle", "podman", "system", "service", "--time=0", SOCKET).ok()
        cls.machine.exec("fleetd", "secrets-key", "create").ok()
        wait_for((cls.oracle.root / "run/oracle.sock").exists, 60, "podman listens")

    def compose(self, name, files, *words):
        flags = [word for file in files for word in ("-f", "/root/units/" + file)]
        result = self.oracle.exec("env", "DOCKER_HOST=" + SOCKET, "docker-compose", "-p", name, *flags, *words, timeout_s=600)
        if result.rc != 0:
            raise OracleError(result.err[-400:])
        return result.out

    def run_with_compose(self, name, files):
        try:
            self.compose(name, files, "up", "--detach", "--pull=never", "--no-build")
            described = {each["Config"]["Labels"]["com.docker.compose.service"]: describe(self.oracle, each) for each in inspect_all(self.oracle)}
        finally:
            self.compose(name, files, "down", "--timeout=1", "--volumes")
        for service, description in described.items():
            for names in description["names"].values():
                names.discard(f"{name}-{service}-1")
        return described

    def compare(self, project, flags=()):
        """Compare the project in this folder. It keeps running on fleet, as the set of the folder's name. Return the number of containers."""
        name = project.name
        found = [*sorted(project.glob("*compose.y*ml"))[:1], *project.glob("*compose.override.y*ml")]
        files = [f"sources/{name}/{path.name}" for path in found]
        for machine in self.oracle, self.machine:
            shutil.copytree(project, machine.root / "root/units/sources" / name)
        services = json.loads(self.compose(name, files, "config", "--format=json"))["services"]
        override, jobs = adapt_to_lab(services)
        files.append(f"sources/{name}/lab.yaml")
        for machine in self.oracle, self.machine:
            write(machine, "/root/units/" + files[-1], override)
            make_images(machine, services)

        self.machine.fleetctl("import", "--store-secrets", *flags, *files, name).ok()
        self.machine.fleetctl("verify", name, timeout_s=300).ok()
        expected = self.run_with_compose(name, files)
        if set(expected) != set(services) - jobs:
            raise OracleError(f"the stand-ins of {set(services) - jobs - set(expected)} have ended")
        self.machine.fleetctl("apply", "--healthy-for=0", name, timeout_s=600).ok()
        actual = {each["Name"].removeprefix(f"systemd-{name}-"): describe(self.machine, each) for each in inspect_all(self.machine)}
        self.assertEqual(set(actual), set(expected))
        differences = [f"{service}, {key}:\n  Compose: {value}\n  fleet:   {actual[service][key]}"
                       for service in expected for key, value in expected[service].items() if actual[service][key] != value]
        self.assertFalse(len(differences), "\n".join(differences))
        return len(expected)

    def tearDown(self):
        super().tearDown()
        self.machine.fleetctl("destroy", "*", timeout_s=300)
        wait_for(lambda: not podman(self.machine, "ps", "--quiet"), 120, "the containers are gone")
        for line in self.machine.fleetctl("secret", "list", "--no-legend").ok().splitlines():
            self.machine.fleetctl("secret", "remove", line.split()[0]).ok()

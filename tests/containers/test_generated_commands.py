# SPDX-License-Identifier: Apache-2.0
"""Every command, setting and service that fleet adds, for each kind of unit. None may give the unit's user anything.

Whoever adds one lists it here, after asking: does it run with more rights than the unit's own commands? If so, neither its environment nor
any path that it follows may be open to the unit's user."""

import json
import re

from harness import service, wait_for
from podman import PodmanTest, write

LIB = "/usr/lib/fleet/"

# Commands in the unit itself, by how they begin. Without the prefix "+" or "!" they have the unit's rights.
FINISH = f"ExecStartPost=-+{LIB}fleet-finish "  # as root: static, and only where no mount can replace it
AWAIT = f"ExecStartPost={LIB}fleet-await pass"
PAUSE = f"ExecCondition=-{LIB}fleet-await pause "
ADDRESS = f"ExecStartPost=-{LIB}fleet-quadlet address "
ADDRESS_APART = f"ExecStartPre=-systemd-run --system --quiet --collect --no-block -p After=%n {LIB}fleet-quadlet address "
FORGET_ADDRESS = "ExecStopPost=-rm -f %t/fleet/addresses/%n"
CREATE = "ExecStartPre=-/usr/bin/podman "  # a network or volume that was pruned
NAME = "ExecStartPre=/bin/sh -c '\"$$0\" name "
COMMANDS = (NAME, FINISH, AWAIT, PAUSE, ADDRESS, ADDRESS_APART, FORGET_ADDRESS, CREATE)

# The other settings of fleet's drop-ins, outside [Unit].
SETTINGS = {"BindReadOnlyPaths", "EnvironmentFile", "FinalKillSignal", "LoadCredential", "Restart", "RestartSec", "Slice", "TimeoutSec", "TimeoutStopSec",
            "KillMode", "OnActiveSec", "OnStartupSec", "PAMName", "SendSIGKILL", "TimeoutAbortSec", "TimeoutStopFailureMode"}

# Services of fleet's that systemd starts along with the units.
SERVICES = (
    r"fleet-check-.*",  # has the settings of its unit
    r"fleet-[0-9a-f]{7}-.*-(network|volume)",  # podman's, from a file of its own
    r"fleet-after@.*|fleet-data(-note)?@.*|fleet-quadlet-.*",  # have nothing of the unit's environment
    r"fleet-(dns|guard|health|names)",  # installed
)

# A loader that runs as root and obeys these variables can write to /srv/closed.
VARIABLES = "LD_DEBUG=libs\nLD_DEBUG_OUTPUT=/srv/closed/trace\n"
CHECK = "HealthCheck=exec /bin/true"


def plain(*lines, fleet=()):
    return service("/bin/true" if "Type=oneshot" in lines else "/bin/sleep infinity", fleet_lines=fleet,
                   service_lines=["User=nobody", "EnvironmentFile=/srv/variables", *lines])


def kinds(image):
    """Each unit's file, and the commands that fleet adds to it."""
    container = f"[Container]\nImage={image}\n"
    return {
        "plain.service": (plain(), []),
        "instance@1.service": (plain(), []),
        "all.service": (plain(fleet=["Exclusive=true", "Names=true", "Secret=pw", "Secret=pw,type=env,target=PW", CHECK]), [AWAIT, PAUSE]),
        "early.service": (plain("StateDirectory=early", fleet=[CHECK]), [PAUSE]),
        "later.service": ("[Unit]\nAfter=early.service\nWants=early.service\n" + plain(), []),
        "lifted.service": (plain("PermissionsStartOnly=yes", "PermissionsStartOnly=", fleet=[CHECK]), []),
        "job.service": (plain("Type=oneshot", fleet=["Names=true"]), [FINISH]),
        "bound.service": (plain("Type=oneshot", "BindReadOnlyPaths=/srv:/mnt"), []),
        "unbound.service": (plain("Type=oneshot", "BindPaths=/srv:/mnt", "BindPaths="), [FINISH]),
        "job.timer": ("[Timer]\nOnActiveSec=1h\n", []),
        "job.path": ("[Path]\nPathExists=/srv/never\n", []),
        "plain.socket": ("[Socket]\nListenStream=/run/plain.sock\n", []),
        "group.target": ("[Unit]\nDescription=a target\n", []),
        "web.container": (f"{container}Network=net.network\nVolume=data.volume:/data\nSecret=pw,type=env,target=PW\nStopTimeout=0\n"
                          f"[X-Fleet]\nPort=80\n{CHECK}\n", [CREATE, ADDRESS, FORGET_ADDRESS, AWAIT, PAUSE]),
        "once.container": (f"{container}Exec=true\n[Service]\nType=oneshot\n", [FINISH]),
        "app.pod": ("[Pod]\nPodName=app\n[Service]\nStateDirectory=app\n[X-Fleet]\nPort=81\n", [NAME, ADDRESS_APART, FORGET_ADDRESS]),
        "net.network": ("[Network]\n", []),
        "data.volume": ("[Volume]\n", [CREATE]),
        "web.image": (f"[Image]\nImage={image}\n", []),
    }


def service_of(unit):
    stem, kind = unit.split(".")
    return {"container": f"{stem}.service", **{other: f"{stem}-{other}.service" for other in ("pod", "network", "volume", "image")}}.get(kind, unit)


def settings_of(text):
    """The lines that systemd reads, outside [Unit] and [Install]."""
    sections = re.findall(r"^\[(?!Unit|Install|X-)\w+\]\n(.*?)(?=^\[|\Z)", text, re.M | re.S)
    return re.findall(r"^\w+=.*", "".join(sections), re.M)


def commands_of(text):
    return [line for line in settings_of(text) if re.match(r"Exec(Start|Stop|Reload|Condition)", line)]


class GeneratedCommands(PodmanTest):
    n_machines = 1
    ttl_s = 15

    def added_commands(self, unit, own):
        """What systemd has loaded, without the commands of the unit and those of podman's generator."""
        lines = commands_of(self.machines[0].exec("systemctl", "cat", service_of(unit)).ok())
        added = [line for line in lines if line not in own.splitlines() and not re.match(r"Exec\w+=-?/usr/bin/podman (?!.*create --ignore)", line)]
        if unit.endswith((".network", ".volume")):
            added = [line for line in added if not line.startswith("ExecStart=/usr/bin/podman ")]
        return {next((known for known in COMMANDS if line.startswith(known)), line) for line in added}

    def started_services(self, cursor):
        entries = self.machines[0].exec("journalctl", "-o", "json", f"--after-cursor={cursor}", "_PID=1", "JOB_TYPE=start").ok()
        return {unit for line in entries.splitlines() if (unit := json.loads(line).get("UNIT", "")).endswith(".service")}

    def test_what_fleet_adds_gives_the_user_nothing(self):
        machine = self.machines[0]
        units = kinds(self.registry.push("web:1"))
        write(machine, "/srv/variables", VARIABLES)
        machine.exec("mkdir", "-m", "700", "/srv/closed").ok()
        machine.exec("fleetd", "secrets-key", "create").ok()
        self.assertEqual(machine.api("PUT", "/fleet/v1/secrets/pw", b"a-value").status // 100, 2)
        cursor = json.loads(machine.exec("journalctl", "-o", "json", "-n", "1").ok())["__CURSOR"]
        for unit, (text, _) in units.items():
            machine.put_unit(unit, text)
        machine.fleetctl("load", *units, timeout_s=180).ok()
        machine.fleetctl("start", *(unit for unit in units if unit != "plain.socket"), timeout_s=180).ok()
        wait_for(lambda: not list(machine.root.glob("run/systemd/system/*.d/fleet-unfinished")), 30, "the jobs have ended")

        self.assertEqual({unit: self.added_commands(unit, text) for unit, (text, _) in units.items()},
                         {unit: set(added) for unit, (_, added) in units.items()})
        self.assertEqual(machine.exec("ls", "/srv/closed").ok(), "")

        drop_ins = machine.exec("sh", "-c", "cat /run/systemd/system/*.d/*fleet*.conf").ok()
        self.assertEqual({line.split("=")[0] for line in set(settings_of(drop_ins)) - set(commands_of(drop_ins))} - SETTINGS, set())

        files = {path.name: commands_of(path.read_text()) for path in machine.root.glob("run/systemd/system/fleet-*.service")
                 if not path.is_symlink() and not re.fullmatch(SERVICES[1], path.stem)}
        data = '%i.service "/run/fleet/units/" "/run/fleet/quadlet" "/run/fleet/data" "/var/lib/fleet/data" %S'
        self.assertEqual(files, {
            "fleet-after@.service": [f"ExecStart={LIB}fleet-health %t %i.service"],
            "fleet-data@.service": [f"ExecStart={LIB}fleet-data check {data}"],
            "fleet-data-disk@.service": [f"ExecStart=-{LIB}fleet-data prepared {data}"],
            "fleet-data-note@.service": [f"ExecStart=-{LIB}fleet-data started {data}", f"ExecStop=-{LIB}fleet-data stopped {data}"],
            **{f"fleet-check-{name}.service": ["ExecStart=/bin/true"] for name in ("all", "early", "lifted")},
            "fleet-check-web.service": ["ExecStart=/usr/bin/podman --events-backend=none exec systemd-web /run/podman-init -- /bin/true"],
        })
        for name in "all", "early", "lifted":
            self.assertEqual(machine.show(f"fleet-check-{name}.service", "User"), "nobody")

        started = self.started_services(cursor)
        self.assertIn("fleet-quadlet-web.service", started)
        self.assertEqual({name for name in started - {service_of(unit) for unit in units}
                          if name.startswith("fleet") and not re.fullmatch("|".join(SERVICES), name.removesuffix(".service"))}, set())

        machine.fleetctl("destroy", *units, timeout_s=180).ok()
        wait_for(lambda: machine.fleetctl("secret", "remove", "pw").rc == 0, 60, "the secret is removed")

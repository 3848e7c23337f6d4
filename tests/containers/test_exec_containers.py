# SPDX-License-Identifier: Apache-2.0
"""exec and run for containers."""

import json
import random
import socket

from exec_clients import await_no_traces, client, on_terminal, sleepers
from harness import wait_for
from podman import PodmanTest, podman

CONTAINER = """[Container]
Image={image}
User=1000
Network=app.network:alias=shop
PublishPort=8080:80
PodmanArgs=-p 8081:80
Environment="WORDS=a b"
Secret=pw,type=env,target=PW
HealthCmd=true
Entrypoint=/bin/sh
Exec=-c "trap exit TERM; sleep infinity & wait"
"""

# Processes that leave their session, and that lose their variables.
STRAYS = "setsid sleep 4711 & env -i sleep 4711 & exec env -i sleep 4711"


def verdict(machine, unit, is_copy):
    """What fleet-exec answers when fleetd asks for a client that is no admin."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as helper:
        helper.settimeout(120)
        helper.connect(str(machine.root / "run/fleet-exec.sock"))
        helper.send(json.dumps({"unit": unit, "command": ["true"], "copy": is_copy, "shareData": True}).encode())
        error = json.loads(helper.recv(65536))["error"]
    return error["code"], error.get("message", "").rpartition("root on its machine: ")[2]


class Commands(PodmanTest):
    n_machines = 1

    def check_who_is_root(self, machine, image):
        self.assertEqual([verdict(machine, "web.container", is_copy) for is_copy in (False, True)], [(101, "")] * 2)
        podman(machine, "volume", "create", "plain")
        podman(machine, "volume", "create", "--opt=type=none", "--opt=o=bind", "--opt=device=/etc", "bound")
        machine.put_unit("tool@.container", f"[Container]\nImage={image}\nVolume=%i:/data\nStopTimeout=0\n[X-Fleet]\nData=disposable\n")
        machine.fleetctl("submit", "tool@.container").ok()
        machine.fleetctl("start", "tool@plain.container", "tool@bound.container", timeout_s=180).ok()
        for is_copy in False, True:
            self.assertEqual(verdict(machine, "tool@plain.container", is_copy), (101, ""))
            self.assertEqual(verdict(machine, "tool@bound.container", is_copy), (403, "podman does not show bound as a plain volume"))
        machine.fleetctl("destroy", "tool@plain.container", "tool@bound.container", timeout_s=180).ok()

    def test_commands_in_a_container_and_in_its_copy(self):
        def containers():
            return podman(machine, "ps", "--all", "--format={{.Names}}").split()

        machine = self.machines[0]
        machine.exec("fleetd", "secrets-key", "create").ok()
        machine.exec("fleetctl", "secret", "set", "pw", stdin="swordfish").ok()
        self.addCleanup(wait_for, lambda: machine.fleetctl("secret", "remove", "pw").rc == 0, 60)
        self.addCleanup(machine.fleetctl, "destroy", "web.container")
        image = self.registry.push("web:1")
        machine.put_unit("app.network", "[Network]\n")
        machine.put_unit("web.container", CONTAINER.format(image=image))
        machine.fleetctl("submit", "app.network").ok()
        machine.fleetctl("load", "web.container", timeout_s=180).ok()
        self.assertEqual(machine.fleetctl("run", "web", "--", "sh", "-c", "echo $PW", timeout_s=120).ok(), "swordfish\n")
        machine.fleetctl("start", "web.container", timeout_s=180).ok()
        self.check_who_is_root(machine, image)

        data = b"\x10\x11" + random.Random(1).randbytes(3_000_000)  # podman's keys to detach
        for verb in "exec", "run":
            with client(machine, verb, "web", "--", "sh", "-c", 'echo "$(id -u) $WORDS $PW" >&2; cat; exit 7') as process:
                out, err = process.communicate(data, 120)
            self.assertEqual((process.returncode, err, len(out), out == data), (7, b"1000 a b swordfish\n", len(data), True), verb)
            with on_terminal(machine, verb, "web", "--", "sh") as (process, terminal):
                terminal.expect("$ ")
                terminal.type("until stty size | grep 31; do sleep 0.1; done; echo $TERM; exit 3\r")
                terminal.expect("31 101\r\nvt100")
                self.assertEqual(process.wait(60), 3)

        with client(machine, "exec", "web", "--", "sh", "-c", STRAYS):
            wait_for(lambda: sleepers(machine) == 3, 60)
        await_no_traces(machine)
        with client(machine, "run", "web", "--", "sh", "-c", STRAYS):
            wait_for(lambda: sleepers(machine) == 3, 60)
            [copy] = set(containers()) - {"systemd-web"}
            shown = podman(machine, "inspect", "--format={{.NetworkSettings.Ports}} {{.Config.Labels}} {{json .NetworkSettings.Networks}}", copy)
            self.assertIn("systemd-app", shown)
            self.assertNotRegex(shown, r"\b808[01]\b|shop|PODMAN_SYSTEMD_UNIT")
        await_no_traces(machine)
        self.assertEqual(containers(), ["systemd-web"])
        self.assertNotIn("swordfish", machine.exec("journalctl").ok())

        with client(machine, "run", "web", "--", "sleep", "4711"):
            wait_for(lambda: sleepers(machine), 60)
            machine.power_off()
        machine.power_on()
        wait_for(lambda: containers() == ["systemd-web"], 120)
        await_no_traces(machine)

# SPDX-License-Identifier: Apache-2.0
"""HealthCheck=, HealthCmd= and the ports of containers."""

from harness import wait_for
from podman import WEB_SERVER, PodmanTest, podman, write

QUICK = "HealthCheckInterval=1s\nHealthCheckTimeout=3s\nHealthCheckAction=mark\n"


class ContainerHealth(PodmanTest):
    n_machines = 1

    def reason(self, unit):
        return self.state(unit).get("why", "")

    def state(self, unit):
        return self.cluster.record(f"state/{self.machines[0].id}/{unit}") or {}

    def test_a_container_is_announced_when_it_listens_and_its_own_check_passes(self):
        """podman holds the published port all along. It would kill `own` at its third failed check, and holds up `awaited` for its second."""
        machine = self.machines[0]
        image = self.registry.push("late:1", script=f"trap 'exit 0' TERM; until test -e /go; do sleep 0.1; done; {WEB_SERVER}")
        container = f"[Container]\nImage={image}\n"
        self.cluster.start({
            "late.container": f"{container}PublishPort=8081:80\n[X-Fleet]\nPort=8081\n",
            "own.container": f"{container}HealthCmd=echo not yet; test -e /ready\nHealthInterval=1h\nHealthOnFailure=kill\n[X-Fleet]\nPort=80\n",
            "awaited.container": f"{container}HealthCmd=test -e /once || ! touch /once\nHealthInterval=1h\nNotify=healthy\n",
        }).ok()
        podman(machine, "exec", "systemd-own", "touch", "/go")
        wait_for(lambda: "listen on port 80" in self.state("late.container").get("waits", ""), 60)
        wait_for(lambda: "status 1: not yet" in self.state("own.container").get("waits", ""), 60)
        self.assertFalse(self.state("late.container").get("endpoint") or self.state("own.container").get("endpoint"))
        self.assertRegex(machine.fleetctl("doctor").out, "own.container.*waits for its health check")

        podman(machine, "exec", "systemd-late", "touch", "/go")
        podman(machine, "exec", "systemd-own", "touch", "/ready")
        wait_for(lambda: self.state("late.container").get("endpoint") and self.state("own.container").get("endpoint"), 60)

    def test_an_unhealthy_container_is_withdrawn_unless_it_never_passed_before_the_upgrade(self):
        def apply(image):
            write(machine, "/srv/app/web.container", f'[Container]\nImage={image}\nHealthCmd=["test", "-e", "/ready"]\nHealthInterval=1s\nHealthRetries=1\n'
                                                     "[X-Fleet]\nPort=80\n")
            return machine.fleetctl("apply", "/srv/app", timeout_s=180)

        machine = self.machines[0]
        apply(self.registry.push("own:good", {"/ready": ""})).ok()
        wait_for(lambda: self.state("web.container").get("endpoint"), 60)
        pid = machine.main_pid("web.service")

        # What fleet 2.4.0 leaves behind.
        machine.end_daemon()
        machine.exec("sh", "-ec", "systemctl stop fleet-health; cd /run; rm -r fleet/checks fleet/addresses/web.service.net "
                                  "systemd/system/web.service.d/90-fleet-health.conf; systemctl daemon-reload").ok()
        podman(machine, "exec", "systemd-web", "rm", "/ready")
        machine.begin_daemon()
        wait_for(lambda: "exited with status 1" in self.state("web.container").get("waits", ""), 60)
        self.assertTrue(self.state("web.container").get("endpoint"))
        self.assertRegex(machine.fleetctl("doctor").out, "web.container.*waits for its health check")

        podman(machine, "exec", "systemd-web", "touch", "/ready")
        wait_for(lambda: "waits" not in self.state("web.container"), 60)
        podman(machine, "exec", "systemd-web", "rm", "/ready")
        wait_for(lambda: "its health check fails" in self.reason("web.container"), 60)
        self.assertFalse(self.state("web.container").get("endpoint"))
        self.assertEqual(machine.main_pid("web.service"), pid)

        podman(machine, "exec", "systemd-web", "touch", "/ready")
        wait_for(lambda: self.state("web.container").get("endpoint"), 60)
        done = apply(self.registry.push("own:sick"))
        self.assertEqual(done.rc, 1, str(done))
        self.assertIn("its health check fails", done.err)
        self.assertEqual(podman(machine, "exec", "systemd-web", "cat", "/www/index.html"), "own:good")

    def test_ports_and_commands_of_containers_are_checked(self):
        machine = self.machines[0]
        image = self.registry.push("web:1", {"/check": "test ! -e /hang || exec sleep 4242"})
        container = f"[Container]\nImage={image}\n"
        self.cluster.start({
            "published.container": f"{container}PublishPort=8080:80\n[X-Fleet]\nPort=80\nHealthCheck=http /index.html\n{QUICK}",
            "inner.container": f"{container}[X-Fleet]\nPort=80\nHealthCheck=tcp\n{QUICK}",
            "command@1.container": f"{container}[X-Fleet]\nHealthCheck=exec sh /check\n{QUICK}",
        }).ok()

        podman(machine, "exec", "systemd-published", "rm", "/www/index.html")
        podman(machine, "kill", "-s", "STOP", "systemd-inner")
        podman(machine, "exec", "systemd-command_1", "touch", "/hang")
        first = wait_for(lambda: machine.exec("pgrep", "-xf", "sleep 4242").out.split(), 60)
        wait_for(lambda: "404" in self.reason("published.container"), 60)
        wait_for(lambda: "is stopped" in self.reason("inner.container"), 60)
        wait_for(lambda: "did not end" in self.reason("command@1.container"), 60)
        wait_for(lambda: machine.exec("test", "-e", f"/proc/{first[0]}").rc != 0, 60, "the command was killed")
        podman(machine, "kill", "-s", "CONT", "systemd-inner")

    def test_a_container_that_crashes_fails_its_start_at_once(self):
        """Its own ExecStartPost= lasts until the container is gone, so fleet's commands find neither it nor a main process."""
        machine = self.machines[0]
        image = self.registry.push("crash:1", script="exit 3")
        outlasts = "ExecStartPost=/bin/sh -c 'while kill -0 $$MAINPID || podman container exists systemd-crash; do sleep 0.1; done'"
        machine.put_unit("crash.container", f"[Container]\nImage={image}\n[Service]\n{outlasts}\nTimeoutStartSec=infinity\n"
                                            f"[X-Fleet]\nPort=80\nHealthCheck=tcp\n{QUICK}")
        self.assertIn("exited with status 3; see", machine.fleetctl("start", "crash.container", timeout_s=120).err)

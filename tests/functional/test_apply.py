# SPDX-License-Identifier: Apache-2.0
"""A folder of unit files is applied to a cluster of five machines: all of it at once, then a version that fails, with interruptions, and by
two people at the same time."""

import json
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from harness import TTL_S, ClusterTest, service, wait_for
from watch import Watch

INFRA = "/root/units/infra"

# Of systemd's messages (sd-messages.h)
UNIT_STOPPING = "de5b426a63be47a7b6ac3eaac82e2f6f"
UNIT_STARTED = "39f53479d3a045ac8e11786248231fbf"

KILLED = -signal.SIGKILL  # how the exit code of a killed program is shown


def instance(version, command="/bin/sleep infinity"):
    """A service whose instances the watch finds: systemd would put them into a slice of their own."""
    return service(command, service_lines=[f"Environment=VERSION={version}", "Slice=system.slice"])


def folder_of_fifty():
    """Unit files that describe 50 units of all kinds."""
    files = {
        "fleet.set": "infra\n",
        "README.md": "No unit\n",
        "web/web@.service": instance(1) + "EnvironmentFile=/run/fleet/files/%n/web.env\n[X-Fleet]\nInstances=20\nFile=web.env\n",
        "web/web.env": "COLOUR=blue\n",
        "web/web@.service.d/limits.conf": "[Service]\nTasksMax=50\n",
        "jobs/clean.service": service("/bin/true", service_lines=["Type=oneshot"]),
        "jobs/clean.timer": "[Timer]\nOnCalendar=yearly\n[X-Fleet]\nMachineOf=clean.service\n",
        "echo.socket": "[Socket]\nListenStream=127.0.0.1:7777\nAccept=yes\n",
        "echo@.service": service("/bin/cat", service_lines=["StandardInput=socket"]),
        "every.service": service(fleet_lines=["Global=true"]),
        "all.service": service(fleet_lines=["Global=true"]),
    }
    for number in range(23):
        after = [f"After=plain{number + 1}.service", f"Requires=plain{number + 1}.service"] if number == 0 else []
        fleet = [f"MachineOf=plain{number + 1}.service"] if number == 0 else []
        files[f"plain/plain{number}.service"] = "".join(f"{line}\n" for line in ["[Unit]", *after]) + service(fleet_lines=fleet)
    return files


class Apply(ClusterTest):
    n_machines = 5
    ttl_s = TTL_S

    def put_folder(self, files, folder=INFRA):
        """Replace the folder on the first machine."""
        script = "".join(f"mkdir -p $(dirname {folder}/{name})\ncat >{folder}/{name} <<'END'\n{text}END\n" for name, text in files.items())
        self.machines[0].exec("sh", "-ec", f"rm -rf {folder}\nmkdir -p {folder}\n{script}").ok()

    def apply(self, *arguments, folder=INFRA, timeout_s=120):
        return self.machines[0].fleetctl("apply", *arguments, folder, timeout_s=timeout_s)

    def versions(self, prefix="web@"):
        """The version that each instance has in the cluster."""
        found = {}
        for name, unit in self.cluster.units().items():
            if name.startswith(prefix) and not name.startswith("web@."):
                found[name] = next(o["value"] for o in unit["options"] if o["name"] == "Environment").split("=")[1]
        return found

    def put_web(self, version, n_instances, command="/bin/sleep infinity", folder=INFRA):
        self.put_folder({"web@.service": instance(version, command) + f"[X-Fleet]\nInstances={n_instances}\n"}, folder)

    def replacements(self, units, since_us):
        """When instances were down, by the journals of their machines: [(from, to, unit)]."""
        times = []
        for machine in self.machines:
            stopped = {}
            for line in machine.exec("journalctl", "--output=json", "--no-pager", "_PID=1").ok().splitlines():
                entry = json.loads(line)
                unit, at_us = entry.get("UNIT"), int(entry["__REALTIME_TIMESTAMP"])
                if unit not in units or at_us < since_us:
                    continue
                if entry.get("MESSAGE_ID") == UNIT_STOPPING:
                    stopped[unit] = at_us
                elif entry.get("MESSAGE_ID") == UNIT_STARTED and unit in stopped:
                    times.append((stopped.pop(unit), at_us, unit))
        return sorted(times)

    def main_pids(self):
        """What runs of each service, by one question to each machine."""
        return {machine.name: machine.exec("systemctl", "show", "-pId", "-pMainPID", *(unit for unit in machine.unit_files() if "@." not in unit)).ok()
                for machine in self.machines}

    def test_fifty_units_and_again(self):
        self.put_folder(folder_of_fifty())
        self.assertEqual(self.machines[0].fleetctl("plan", "--exit-code", INFRA).rc, 3)
        out = self.apply().ok()
        self.assertIn("50 of 50 units are as", out)
        self.assertEqual(len(self.cluster.units()), 50)

        pids, revision = self.main_pids(), self.cluster.wait_still()
        self.assertEqual(self.apply("--prune").ok(), f"Nothing to do: 50 units are as {INFRA} says.\n")
        self.assertEqual(self.machines[0].fleetctl("plan", "--exit-code", INFRA).rc, 0)
        self.assertEqual(self.cluster.wait_still(), revision, "nothing was written")
        self.assertEqual(self.main_pids(), pids, "no process was touched")

    def test_templates_go_with_their_units(self):
        machine = self.machines[0]
        here = f"[X-Fleet]\nMachineID={machine.id}\n"
        files = {
            "job.service": "[Unit]\nOnFailure=alert@%n.service\nOnSuccess=modprobe@x.service\n" + service() + here,
            "alert@.service": "[Service]\nType=oneshot\n[X-Fleet]\nFile=word\n[Install]\nWantedBy=multi-user.target\n",
            "alert@.service.d/run.conf": "[Service]\nExecStart=/bin/cp /run/fleet/files/%n/word /run/alerted\n",
            "modprobe@.service": service(),
            "greet.socket": "[Socket]\nListenStream=127.0.0.1:7777\nAccept=yes\n" + here,
            "greet@.service": service("/bin/echo hello", service_lines=["StandardInput=socket"]),
            "word": "first\n",
        }
        self.put_folder(files)
        self.apply("--healthy-for=0").ok()
        self.assertEqual(machine.exec("bash", "-c", "cat </dev/tcp/127.0.0.1/7777").ok(), "hello\n")
        self.assertNotIn("modprobe@.service", machine.unit_files(), "the machine has its own")

        pids = self.main_pids()
        files["alert@.service.d/run.conf"] = files["alert@.service.d/run.conf"].replace("alerted", "alerted-again")
        self.put_folder({**files, "word": "second\n"})
        self.apply("--healthy-for=0").ok()
        wait_for(lambda: "again" in machine.exec("systemctl", "show", "-pExecStart", "alert@job.service.service").ok())
        self.assertEqual(self.main_pids(), pids)
        machine.exec("systemctl", "kill", "--signal=KILL", "job.service").ok()
        wait_for(lambda: machine.exec("cat", "/run/alerted-again").out == "second\n")

        self.cluster.fleetctl("destroy", "job.service", "greet.socket").ok()
        wait_for(lambda: not machine.exec("find", "/run/fleet", "/run/systemd/system", "-name", "*@.service").ok())

    def test_a_version_that_dies_after_a_second(self):
        self.put_web(1, 10)
        self.apply().ok()
        units = [f"web@{number}.service" for number in range(1, 11)]
        with Watch(self.cluster, units) as watch:
            self.put_web(2, 10, "/bin/sh -c 'sleep 1; exit 3'")
            rc, _, err = self.apply()
            self.assertEqual(rc, 1)
            self.assertRegex(err, r"web@1\.service failed with the new version \w{7}, and runs in the former version \w{7} again\n")
            self.assertRegex(err, r"web@2\.service \.\. web@10\.service were left alone, with the former version \w{7}\n")
            wait_for(lambda: watch.copies("web@1.service"))
            self.assertEqual(list(watch.changed()), ["web@1.service"], "nine never stopped")
        self.assertEqual(set(self.versions().values()), {"1"})

    def test_killed_at_ten_moments(self):
        random.seed(14)
        n_instances, version, n_killed = 4, 1, 0
        units = [f"web@{number}.service" for number in range(1, n_instances + 1)]
        self.put_web(version, n_instances)
        self.apply().ok()
        since_us = time.time_ns() // 1000
        while n_killed < 10:
            version += 1
            self.put_web(version, n_instances)
            rc = KILLED
            while rc == KILLED:
                limit = f"{random.uniform(0.05, 4):.2f}" if n_killed < 10 else "100"
                done = self.machines[0].exec("timeout", "-s", "KILL", limit, "fleetctl", "apply", "--healthy-for=1", INFRA, timeout_s=120)
                rc = done.rc
                n_killed += rc == KILLED
            self.assertEqual(rc, 0, str(done))
            self.assertEqual(set(self.versions().values()), {str(version)})
        times = self.replacements(units, since_us)
        self.assertEqual(len(times), n_instances * (version - 1), "each instance was replaced once per version")
        for before, after in zip(times, times[1:]):
            self.assertLessEqual(before[1], after[0], f"{before[2]} and {after[2]} were down together")

    def test_two_at_the_same_time(self):
        """Whichever of two comes through, the cluster has one version, and the other one is told."""
        self.put_web(1, 5)
        self.apply().ok()
        for delay in (0, 3):
            with self.subTest(f"one begins {delay} s later"), ThreadPoolExecutor() as pool:
                for version in (f"a{delay}", f"b{delay}"):
                    self.put_web(version, 5, folder=f"/root/units/{version}")
                first = pool.submit(self.apply, folder=f"/root/units/a{delay}")
                if delay:
                    wait_for(lambda: list(self.versions().values()).count("a3") >= 2)
                done = {f"a{delay}": first, f"b{delay}": pool.submit(self.apply, folder=f"/root/units/b{delay}")}
                done = {version: result.result() for version, result in done.items()}
                won = [version for version, result in done.items() if result.rc == 0]
                self.assertEqual(len(won), 1, "\n".join(map(str, done.values())))
                self.assertEqual(set(self.versions().values()), set(won))
                (lost,) = [result for version, result in done.items() if version not in won]
                self.assertRegex(lost.err, "Stopped: (another command has taken over|.*changed)")

    def test_prune_and_rollback(self):
        files = folder_of_fifty()
        self.put_folder(files)
        self.apply().ok()
        del files["plain/plain9.service"]
        files["web/web@.service"] = files["web/web@.service"].replace("VERSION=1", "VERSION=2").replace("Instances=20", "Instances=3")
        self.put_folder(files)
        self.apply("--prune", "--healthy-for=0", "--by=the test").ok()
        self.assertEqual(set(self.versions()), {f"web@{number}.service" for number in (1, 2, 3)})
        self.assertNotIn("plain9.service", self.cluster.units())
        self.assertRegex(self.machines[0].fleetctl("history", "web@1").ok(), r"\n0\s.*the test.*\sEnvironment\n1\s")
        self.machines[0].fleetctl("rollback", "web@*").ok()
        self.assertEqual(set(self.versions().values()), {"1"})
        for unit in self.versions():
            self.assertIn("VERSION=1", self.assert_active_once(unit).show(unit, "Environment"))

# SPDX-License-Identifier: Apache-2.0
"""In an update, a pod is as healthy as its containers."""

from harness import wait_for
from podman import PodmanTest, write


class PodUpdate(PodmanTest):
    n_machines = 1

    def apply(self, *pod_lines, flags=()):
        write(self.machines[0], "/srv/infra/shop@.pod", "\n".join(["[X-Fleet]", "Instances=2", "[Pod]", "PublishPort=808%i:80", *pod_lines, ""]))
        return self.machines[0].fleetctl("apply", *flags, "/srv/infra", timeout_s=180)

    def servers(self):
        """The processes of the web servers, in the order of their pods."""
        pids = self.machines[0].exec("pgrep", "-x", "httpd").out.split()
        groups = {pid: (self.machines[0].root / f"proc/{pid}/cgroup").read_text() for pid in pids}
        return [[pid for pid in pids if f"/web@{number}.service/" in groups[pid]] for number in (1, 2)]

    def wait_for_both(self):
        def both_serve():
            servers = self.servers()
            return all(len(pids) == 1 for pids in servers) and servers

        return wait_for(both_serve)

    def test_a_pod_that_breaks_its_container_is_reverted_and_the_next_keeps_serving(self):
        image = self.registry.push("web:1")
        write(self.machines[0], "/srv/infra/web@.container", f"[Container]\nImage={image}\nPod=shop@%i.pod\n[X-Fleet]\nInstances=2\n")
        self.apply(flags=["--healthy-for=0"]).ok()
        before = self.wait_for_both()

        (self.machines[0].root / "srv/empty").mkdir()
        done = self.apply("Volume=/srv/empty:/bin:ro")  # the pod starts, but its container finds no program
        self.assertEqual(done.rc, 1, str(done))
        self.assertEqual(self.wait_for_both()[1], before[1])
        for number in 1, 2:
            self.assertNotIn("Volume=", self.machines[0].fleetctl("cat", f"shop@{number}.pod").ok())
            self.assertEqual(self.machines[0].exec("curl", "-sf", f"http://127.0.0.1:808{number}/").ok(), "web:1")

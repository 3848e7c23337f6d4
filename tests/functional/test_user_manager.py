# SPDX-License-Identifier: Apache-2.0
"""fleetd under a user's service manager."""

from harness import TTL_S, ClusterTest, service, wait_for
from transfers import set_repository


class UserManager(ClusterTest):
    n_machines = 2
    ttl_s = TTL_S

    def test_systemd_user(self):
        """fleetd runs as an ordinary user, under that user's service manager, and its units run there, too, not under the system's."""
        other, machine = self.machines  # the first may serve the store
        home = "/run/user-test"
        machine.exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        self.addCleanup(machine.exec, "systemctl", "stop", "user-fleetd", "user-manager")
        machine.exec("sh", "-c", f"install -d -o nobody -m 700 {home}").ok()
        run = ["systemd-run", "--quiet", "-p", "User=nobody", "-E", f"XDG_RUNTIME_DIR={home}", "-E", f"HOME={home}"]
        machine.exec(*run, "--unit=user-manager", "-p", "Type=notify", "-p", "Delegate=yes", "/lib/systemd/systemd", "--user").ok()
        settings = [line for line in (machine.root / "etc/fleet/fleet.conf").read_text(encoding="utf-8").splitlines() if line.startswith(("etcd_", "agent_"))]
        settings += ["systemd_user=true", f"units_directory={home}/fleet/units/"]
        (machine.root / "run/user.conf").write_text("\n".join(settings), encoding="utf-8")
        machine.exec(*run, "--unit=user-fleetd", "-E", f"RUNTIME_DIRECTORY={home}/fleet", "/usr/sbin/fleetd", "--config", "/run/user.conf").ok()
        wait_for(lambda: self.cluster.machine_ids(other) == {machine.id, other.id}, what="the user's fleetd is in the cluster")

        other.put_unit("mine.service", service(fleet_lines=[f"MachineID={machine.id}", "HealthCheck=exec true"]))
        other.fleetctl("start", "mine.service").ok()
        pid = machine.exec("cat", "/sys/fs/cgroup/system.slice/user-manager.service/app.slice/mine.service/cgroup.procs").ok().split()[0]
        self.assertIn("nobody", machine.exec("ps", "-o", "user=", "-p", pid).out)
        self.assertEqual(machine.show("mine.service", "LoadState"), "not-found")
        self.assertEqual(sorted(path.name for path in (machine.root / f"{home.lstrip('/')}/fleet/units").iterdir()), ["mine.service"])
        other.put_unit("named.service", service(fleet_lines=[f"MachineID={machine.id}", "Names=true"]))
        self.assertIn("Names=true needs the system's service manager", other.fleetctl("start", "named.service").err)
        other.exec("fleetd", "secrets-key", "create").ok()
        set_repository(self.cluster)
        other.put_unit("saved.service", service(fleet_lines=[f"MachineID={machine.id}", "DataPath=/srv/saved", "Backup=daily"]))
        self.assertIn("Backup= needs the system's service manager", other.fleetctl("start", "saved.service").err)
        other.fleetctl("destroy", "mine.service", "named.service", "saved.service").ok()
        other.fleetctl("secret", "remove", "backup-repository").ok()
        wait_for(lambda: not list((machine.root / f"{home.lstrip('/')}/fleet/units").iterdir()), what="its file is gone")

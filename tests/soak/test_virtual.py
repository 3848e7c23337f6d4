# SPDX-License-Identifier: Apache-2.0
"""What only a kernel, a disk and a clock of its own can show. Run: tests/functional/run --tests tests/soak test_virtual

PowerCuts takes $POWER_CUTS cuts, by default 20, at moments that follow from $SEED. Arm needs `scripts/cross arm64 scripts/package deb`.
"""

import os
import random
import re
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from virtual import TOP, VirtualTest
from harness import LAB, let_pass, service, wait_for  # found by the path that virtual sets
from joined import join_arguments

WAIT_S = 60


def start_on(cluster, machine, name):
    """Start a unit there that may run anywhere afterwards."""
    first = cluster.machines[0]
    first.put_unit(name, service(fleet_lines=[f"MachineID={machine.id}"]))
    first.fleetctl("start", name, timeout_s=300).ok()
    first.put_unit(name, service())
    first.fleetctl("start", "--replace", name, timeout_s=300).ok()
    assert machine.is_active(name)


class Boot(VirtualTest):
    ttl_s = 600  # so that only a handover can move a unit

    def connect(self, first, vm):
        """The tunnel's end on m1 is wireguard-go, since the host's kernel may lack WireGuard."""
        keys = [first.exec("sh", "-c", "wg genkey | tee /dev/stderr | wg pubkey") for _ in range(2)]
        (secret, public), (vm_secret, vm_public) = [(key.err.strip(), key.out.strip()) for key in keys]
        first.exec("sh", "-ec", "cat >/etc/wireguard/wg0.conf; wg-quick up wg0 >/dev/null 2>&1",
                   stdin=f"[Interface]\nAddress=100.64.0.1/24\nListenPort=51820\nPrivateKey={secret}\n"
                         f"[Peer]\nPublicKey={vm_public}\nAllowedIPs=100.64.0.2\n").ok()
        vm.sh("cat >/etc/wireguard/wg0.conf; systemctl enable --now wg-quick@wg0",
              stdin=f"[Interface]\nAddress=100.64.0.2/24\nPrivateKey={vm_secret}\n"
                    f"[Peer]\nPublicKey={public}\nAllowedIPs=100.64.0.1\nEndpoint={first.address}:51820\n")

    def test_a_tunnel_a_late_network_and_a_clock_in_the_past(self):
        os.spawnl(os.P_WAIT, LAB.parent / "make-root", "make-root", "podman")
        with mock.patch.dict(os.environ, LAB_RELEASE="podman"):
            vm = self.set_up()
        first = self.cluster.machines[0]
        vm.serve_dhcp()
        vm.power_on()
        self.install()
        self.connect(first, vm)
        address, token = join_arguments(first.exec("fleetd", "init", "--address", "100.64.0.1").ok())
        vm.exec("fleetd", "join", address, token).ok()
        machines = {first.id, vm.id}
        start_on(self.cluster, vm, "moving.service")

        # A daemon that is slow to stop, as on a busy machine, loses a race with the tunnel for certain.
        vm.sh("mkdir /run/systemd/system/fleet.service.d; cat >/run/systemd/system/fleet.service.d/slow.conf; systemctl daemon-reload",
              stdin="[Service]\nTimeoutStopSec=60\nExecStop=/bin/sleep 15\n")
        vm.exec("systemctl", "--no-block", "poweroff")
        vm.await_off()
        wait_for(lambda: first.is_active("moving.service"), what="the unit was handed over")
        self.assertEqual(self.cluster.machine_ids(), {first.id})

        vm.end_dhcp()
        vm.power_on("systemd.clock_usec=1262304000000000", clock="2010-01-01")
        self.assertEqual(vm.sh("date +%Y"), "2010\n")
        wait_for(lambda: vm.is_active("fleet.service"), WAIT_S, "fleetd does not wait for the network")
        daemon = vm.daemon_pid()
        self.assertEqual(vm.sh("ip -4 -o address show eth0"), "")
        vm.serve_dhcp()
        wait_for(lambda: vm.is_active("wg-quick@wg0.service"), 2 * WAIT_S, "the tunnel is up")
        # WireGuard itself refuses a handshake that is older than the last one.
        first.exec("sh", "-ec", "wg-quick down wg0; wg-quick up wg0 >/dev/null 2>&1").ok()
        wait_for(lambda: "clock" in vm.fleetctl("doctor").out, WAIT_S, "doctor blames the clock")
        self.assertEqual(self.cluster.machine_ids(), {first.id})

        vm.sh(f"date -s @{int(time.time())}")
        wait_for(lambda: self.cluster.machine_ids() == machines, WAIT_S, "the machine joins once its clock is set")
        start_on(self.cluster, vm, "staying.service")
        process = vm.main_pid("staying.service")
        for step in "+30 days", "-30 days":
            vm.sh(f"date -s '{step}'")
            self.assertEqual(len(vm.get("machines")["machines"]), 2)
        self.assertEqual((vm.daemon_pid(), vm.main_pid("staying.service")), (daemon, process))


class Hardware(VirtualTest):
    def boot_on(self, **hardware):
        self.vm.sh("sync")
        self.vm.power_off()
        self.vm.power_on(**hardware)

    def await_note(self):
        hardware = self.vm.sh("cat /etc/machine-id /sys/class/dmi/id/product_uuid /sys/class/net/eth?/address").split()
        wait_for(lambda: sorted(self.vm.sh("cat /var/lib/fleet/hardware").split()) == sorted(hardware), 3 * WAIT_S, pause_s=2)

    def test_a_new_uuid_keeps_a_member_out_only_with_a_new_card(self):
        vm = self.set_up()
        vm.power_on()
        self.install()
        vm.sh("cat >/etc/systemd/network/lab.network; systemctl restart systemd-networkd", stdin=f"[Match]\nName=eth0\n[Network]\nAddress={vm.address}/16\n")
        wait_for(lambda: vm.address in vm.sh("ip address"), WAIT_S)
        vm.exec("fleetd", "init", "--replicated", "--address", vm.address).ok()
        self.await_note()
        self.boot_on(hardware=1)
        self.await_note()

        self.boot_on(hardware=2, card=1)
        for unit in "fleet", "fleet-etcd":
            wait_for(lambda u=unit: "on other hardware" in vm.sh(f"journalctl -b -u {u}"), 3 * WAIT_S, pause_s=2)
        self.assertFalse(vm.is_active("fleet-etcd.service"))
        vm.sh("rm /var/lib/fleet/hardware")
        self.await_note()
        self.assertEqual([machine["id"] for machine in vm.get("machines")["machines"]], [vm.id])


class PowerCuts(VirtualTest):
    """A command is cut at a random moment, or just after it has succeeded. After the boot, what it had acknowledged must be there, and
    repeating it must succeed."""

    def cut(self, script, duration_s, waits):
        """Return what the script had printed, and whether it had succeeded."""
        self.vm.sh("rm -f /root/unsynced; sync")
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(self.vm.exec, "sh", "-ec", f"{script}; echo lost >/root/unsynced")
            if waits:
                running.result().ok()
            else:
                let_pass(self.random.uniform(0.1, 1) * duration_s)
            self.vm.power_off()
            result = running.result()
        self.vm.power_on()
        self.n_lost += result.rc == 0 and not self.vm.exec("cat", "/root/unsynced").out
        print(f"cut after {len(result.out.splitlines())} lines{', when it had succeeded' if result.rc == 0 else ''}: {script[:40]}", flush=True)
        return result.out, result.rc == 0

    def timed(self, script):
        started = time.monotonic()
        self.vm.sh(script)
        return time.monotonic() - started

    def wipe(self):
        self.vm.sh("""systemctl disable --now --quiet fleet fleet-authority.socket; systemctl stop fleet.socket fleet-authority
            rm -rf /var/lib/fleet /run/fleet/*; echo agent_ttl=60s >/etc/fleet/fleet.conf""")

    def cut_set_up(self, command, n_cuts):
        duration_s = self.timed(command)
        for n in range(n_cuts):
            self.wipe()
            printed, has_succeeded = self.cut(command, duration_s, waits=n == 0)
            for unit in re.findall(r"Changed: enabled (\S+)", printed):
                self.assertEqual(self.vm.show(unit, "UnitFileState"), "enabled", printed)
            if has_succeeded:
                wait_for(lambda: self.vm.is_active("fleet.service"), WAIT_S, "fleet starts by itself")
                wait_for(lambda: self.vm.get("machines"), 2 * WAIT_S, "the machine is in its cluster")
            again = self.vm.sh(command)
            self.assertTrue("Unchanged" in again or not has_succeeded, again)
            self.assertIn(self.vm.id, [machine["id"] for machine in self.vm.get("machines")["machines"]])
            if has_succeeded and "init" in command:
                self.assertIn(join_arguments(printed)[1].split("-")[1], self.vm.fleetctl("list-tokens").ok())

    def write_folder(self, version):
        text = service(service_lines=[f"Environment=VERSION={version}"], fleet_lines=["HealthyFor=0"])
        self.vm.sh("mkdir -p /root/units; cd /root/units; cat >u0.service; for n in 1 2 3 4 5; do cp u0.service u$n.service; done", stdin=text)

    def cut_apply(self, n_cuts):
        command = "cd /root/units; fleetctl --request-timeout=60 apply --set=app . 2>&1"
        for version in "first", "second":
            self.write_folder(version)
            duration_s = self.timed(command)
        for n in range(n_cuts):
            self.write_folder(n)
            printed, has_succeeded = self.cut(command, duration_s, waits=n == 0)
            acknowledged = set(re.findall(r"Unit (u\d.service) (?:launched|replaced|updated|restarted)", printed))
            self.assertTrue(len(acknowledged) == 6 or not has_succeeded, printed)
            for unit in acknowledged:
                self.assertIn(f"VERSION={n}\n", self.vm.fleetctl("cat", unit).ok())
            self.vm.sh(command)
            self.assertEqual(self.vm.sh("systemctl show -p Environment,ActiveState --value u0 u1 u2 u3 u4 u5").split(), [f"VERSION={n}", "active"] * 6)

    def cut_backup(self, n_cuts):
        duration_s = self.timed("fleetd backup")
        for n in range(n_cuts):
            printed, _ = self.cut("fleetd backup", duration_s, waits=n == 0)
            present = self.vm.sh("ls -d /var/lib/fleet/backups/*.backup").split()
            self.assertLessEqual(set(re.findall(r"Wrote (\S+):", printed)), set(present))
            for path in present:
                self.vm.sh(f'[ "$(head -n -3 {path} | sha256sum | cut -c -64)" = "$(tail -n 1 {path})" ]')
            wait_for(lambda: self.vm.sh("fleetd backup"), WAIT_S, "the next backup")
        wait_for(lambda: self.vm.fleetctl("doctor").ok(), WAIT_S)

    def test_no_acknowledged_write_is_lost(self):
        seed, n_each = int(os.environ.get("SEED", time.time())), int(os.environ.get("POWER_CUTS", 20)) // 4
        print(f"SEED={seed}", flush=True)
        self.random, self.n_lost = random.Random(seed), 0
        vm = self.set_up()
        vm.serve_dhcp()
        vm.power_on()
        self.install()
        self.cut_set_up(f"fleetd join {self.cluster.address} {self.cluster.token}", n_each)
        self.wipe()
        self.cut_set_up("fleetd init", n_each)
        self.cut_apply(n_each)
        self.cut_backup(n_each)
        self.assertGreater(self.n_lost, 0, "the cuts lose no unsynced file, so they prove nothing")


class Arm(VirtualTest):
    def test_a_machine_from_the_package_takes_units_over(self):
        packages = TOP / "build/packages/arm64"
        self.assertEqual(len(list(packages.glob("*.deb"))), 2, "run: scripts/cross arm64 scripts/package deb")
        self.ttl_s = 20
        vm = self.set_up(2, "arm64")
        first, second = self.cluster.machines
        vm.serve_dhcp()
        vm.power_on()
        vm.unpack(packages, "/tmp")
        vm.sh("dpkg -i /tmp/fleet*.deb")
        self.join()
        self.assertEqual(vm.sh("uname -m"), "aarch64\n")
        print(f"anonymous memory of the joined daemon: {self.memory_kb()} kB", flush=True)

        first.exec("fleetctl", "secret", "set", "word", stdin="sesame").ok()
        first.fleetctl("drain", first.id).ok()
        first.fleetctl("drain", vm.id).ok()
        script = "/bin/sh -c 'until getent hosts m1.machine.fleet.internal; do sleep 1; done >/run/found; cat %d/word >>/run/found; exec sleep infinity'"
        lines = ["Secret=word", "Names=true", "Exclusive=true", "HealthCheck=exec /bin/grep -q sesame /run/found",
                 "HealthCheckTimeout=10s", "HealthCheckInterval=10s"]
        self.cluster.start({"app.service": service(script, service_lines=["TimeoutStopSec=1"], fleet_lines=lines), "plain.service": service()}).ok()
        self.assertEqual(len(second.active_services(["app.service", "plain.service"])), 2)
        first.fleetctl("undrain", vm.id).ok()
        second.power_off()
        wait_for(lambda: len(vm.active_services(["app.service", "plain.service"])) == 2, 2 * WAIT_S, "the units run on the ARM machine")
        self.assertEqual(vm.sh("cat /run/found").split(), [first.address, "m1.machine.fleet.internal", "sesame"])
        self.assertEqual(vm.sh("systemctl show -p NRestarts --value fleet fleet-health fleet-dns fleet-guard").split(), ["0"] * 4)

    def memory_kb(self):
        let_pass(30)  # until it has released what it needed to start
        return int(re.search(r"Anonymous: +(\d+)", self.vm.sh(f"cat /proc/{self.vm.daemon_pid()}/smaps_rollup"))[1])

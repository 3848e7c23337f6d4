# SPDX-License-Identifier: Apache-2.0
"""Files that units bring along (File=): there before the unit starts, readable by root only, and changed with it."""

from harness import TTL_S, ClusterTest, wait_for

UNIT = """[Service]
EnvironmentFile=/run/fleet/files/%n/shop.env
LoadCredential=key:/run/fleet/files/%n/key
ExecStart=/bin/sh -c 'echo "$(cat "$CREDENTIALS_DIRECTORY/key"): $VERSION"; exec sleep infinity'

[X-Fleet]
File=conf/shop.env
File=key
"""


class Files(ClusterTest):
    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def bring(self, version, *flags):
        machine = self.cluster.machines[0]
        folder = machine.root / "root/infra/conf"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "shop.env").write_text(f"VERSION={version}\n")
        (folder.parent / "key").write_text("secret")
        (folder.parent / "shop.service").write_text(UNIT)
        machine.fleetctl("start", *flags, "/root/infra/shop.service").ok()

    def machine_of(self, unit):
        return wait_for(lambda: next((machine for machine in self.cluster.machines if machine.is_active(unit)), None), what=f"{unit} to run")

    def check_export(self, machine):
        machine.put_unit("idle.service", "[Service]\nExecStart=/bin/true\n")
        machine.fleetctl("load", "idle.service").ok()
        machine.fleetctl("export", "/root/out").ok()
        self.assertEqual((machine.root / "root/out/shop.service.files/shop.env").read_text(), "VERSION=2\n")
        wait_for(lambda: machine.fleetctl("plan", "--exit-code", "/root/out").rc == 0, what="nothing to do")

    def test_a_unit_has_its_files(self):
        self.bring(1)
        machine = self.machine_of("shop.service")
        wait_for(lambda: "secret: 1" in machine.journal("shop.service"), what="its output")
        folder = machine.root / "run/fleet/files/shop.service"
        self.assertEqual(folder.stat().st_mode & 0o777, 0o700)
        self.assertEqual((folder / "key").stat().st_mode & 0o777, 0o600)

        # The same again touches nothing; other content is another version of the unit.
        pid = machine.main_pid("shop.service")
        self.bring(1, "--replace")
        self.assertEqual(machine.main_pid("shop.service"), pid)
        self.bring(2, "--replace")
        wait_for(lambda: "secret: 2" in machine.journal("shop.service"), what="the new version's output")
        self.assertEqual((folder / "shop.env").read_text(), "VERSION=2\n")

        self.check_export(machine)

        # The machine is lost: its successor has the files, too.
        machine.power_off()
        other = next(other for other in self.cluster.machines if other is not machine)
        wait_for(lambda: "secret: 2" in other.journal("shop.service"), timeout_s=30, what="the unit's output on the other machine")

        self.assertIn("may still run on the lost machine", self.cluster.fleetctl("destroy", "shop.service", machine=other).err)
        wait_for(lambda: not (other.root / "run/fleet/files/shop.service").exists(), what="its files are gone")

    def test_a_run_keeps_the_files_with_which_it_began(self):
        desk = self.machines[0]
        folder, log = desk.root / "root/jobs", desk.root / "root/export.log"
        folder.mkdir()
        note = "cat /run/fleet/files/%n/text >>/root/export.log"
        (folder / "export.service").write_text(
            "[Service]\nType=oneshot\nEnvironmentFile=/run/fleet/files/%n/env\n"
            f"ExecStart=/bin/sh -c 'echo $$V >>/root/export.log; until rm /run/go; do sleep 0.1; done 2>/dev/null; {note}'\n"
            f"[X-Fleet]\nFile=env\nFile=text\nMachineID={desk.id}\n")
        (folder / "export.timer").write_text("[Timer]\nOnActiveSec=0\nOnUnitInactiveSec=1us\nAccuracySec=1us\n")  # one run follows the other at once

        def apply(version):
            (folder / "env").write_text(f"V={version}\n")
            (folder / "text").write_text(f"{version}\n")
            desk.fleetctl("apply", "/root/jobs").ok()

        def await_log(text):
            wait_for(lambda: log.exists() and len(log.read_text().split()) == len(text))
            self.assertEqual("".join(log.read_text().split()), text)

        apply(1)
        await_log("1")
        apply(2)
        (desk.root / "run/go").touch()
        await_log("112")
        apply(3)
        desk.exec("systemctl", "restart", "fleet.service").ok()
        (desk.root / "run/go").touch()
        await_log("11223")
        self.assertEqual(desk.exec("systemctl", "list-units", "--no-legend", "fleet-barrier-*").ok(), "")

    def test_a_missing_file_is_named(self):
        self.cluster.put_unit("lost.service", "[Service]\nExecStart=/bin/true\n[X-Fleet]\nFile=gone.env\n")
        rc, _, err = self.cluster.fleetctl("start", "lost.service")
        self.assertEqual(rc, 1)
        self.assertRegex(err, r"lost\.service.*line 4: File=gone\.env: cannot read .*No such file")

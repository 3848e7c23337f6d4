# SPDX-License-Identifier: Apache-2.0
"""Virtual machines on a lab's network, beside its other machines: QEMU without KVM, with Debian 13's kernel, a disk, DHCP and a hardware
clock. A boot takes about a minute, so they are only for what namespaces cannot show.

A machine writes to a qcow2 layer, whose map QEMU keeps in memory until the machine flushes its disk. So power_off() loses the kernel's
unwritten pages, and also what the disk has accepted for new blocks since the last flush.
"""

import json
import os
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "functional"))
from harness import LAB, TOP, ClusterTest, Lab, Machine, Result, Station, keep_journals_if_failed, wait_for  # noqa: E402
from joined import JoinedCluster, write_config  # noqa: E402

PACKAGES = "qemu-system-x86 qemu-system-arm qemu-utils dnsmasq-base"
QEMU = {"amd64": ["qemu-system-x86_64", "-machine", "q35", "-cpu", "Nehalem"], "arm64": ["qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a72"]}
CONSOLE = {"amd64": "ttyS0", "arm64": "ttyAMA0"}
BOOT_S = 300
# Debian's policy has denials of its own, at every boot and in podman.
UNRELATED = re.compile(r"scontext=\S+:(systemd_(networkd|tmpfiles|hostnamed|journal_init)|syslogd|policykit)_t:"
                       r"|:(podman|iptables)_t:.*:urandom_device_t:|comm=.podman-system-g")


def install_packages(names: str) -> None:
    subprocess.run(["bash", "-ec", f". {TOP}/scripts/lib.sh; install_packages {names}"], check=True)


class VirtualMachine(Machine):
    """As Machine, but it has no `root`: its files are reached by commands, which go over a cable of their own."""

    def __init__(self, lab: Lab, number: int, architecture: str = "amd64"):
        Station.__init__(self, lab, f"vm{number}")
        install_packages(PACKAGES)
        subprocess.run([LAB.parent / "make-image", architecture], check=True)
        self.address = f"10.77.2.{number}"
        self.number, self.architecture = number, architecture
        self.installed = Path(f"/var/cache/fleet-lab/vm-{architecture}.disk")
        self.folder = Path(tempfile.mkdtemp(prefix="fleet-vm-"))
        self._make_disk()
        self.qemu: subprocess.Popen[bytes] | None = None
        self.dhcp: subprocess.Popen[bytes] | None = None
        lab.call("host", "sh", "-ec", f"""
            ip tuntap add v{self.name} mode tap; ip link set v{self.name} master br0 up
            ip tuntap add c{self.name} mode tap; ip address add fe80::1/64 dev c{self.name} nodad; ip link set c{self.name} up""").ok()

    def _make_disk(self) -> None:
        """QEMU's NVMe ignores the flag FUA, with which ext4 commits. So the blocks of the journal, which are empty, must not be new ones."""
        image, disk = self.installed / "image", self.folder / "disk"
        inode = subprocess.run(["debugfs", "-R", "stat <8>", image], capture_output=True, text=True, check=True).stdout
        (first, last), = re.findall(r"\(0-\d+\):(\d+)-(\d+)$", inode, re.MULTILINE)
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-o", "cluster_size=4096", "-b", image, "-F", "raw", disk], check=True)
        subprocess.run(["qemu-io", "-c", f"write -q -P 0 {(int(first) + 1) * 4096} {(int(last) - int(first)) * 4096}", disk], check=True)

    def _in_lab(self, *command: Any) -> "subprocess.Popen[bytes]":
        with open(self.folder / "console", "ab") as log:
            return subprocess.Popen([LAB, "host", *map(str, command)], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                    env={**os.environ, "LAB_NAME": self.lab.name})

    def serve_dhcp(self, *others: "VirtualMachine") -> None:
        """Give it and the others their addresses, from now on. A lab can have one such server."""
        hosts = (f"--dhcp-host=02:00:00:00:02:{vm.number:02x},{vm.address}" for vm in (self, *others))
        self.dhcp = self._in_lab("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--interface=br0", "--leasefile-ro", "--dhcp-authoritative",
                                 "--dhcp-range=10.77.0.0,static,255.255.0.0", *hosts)

    def end_dhcp(self) -> None:
        assert self.dhcp
        self.dhcp.kill()
        self.dhcp.wait()

    def power_on(self, *kernel_options: str, clock: str = "utc", hardware: int = 0, card: int = 0) -> None:
        """Return when it takes commands. `clock` is the time of its hardware clock, as for QEMU's -rtc base=.
        With another `hardware` it has another UUID, and with another `card` another MAC address on the lab's network."""
        options = f"root=/dev/nvme0n1 rw rootwait quiet console={CONSOLE[self.architecture]} net.ifnames=0 mitigations=off cryptomgr.notests"
        options += f" systemd.hostname={self.name}"
        cards = [word for kind, cable in ((2 + 16 * card, "v"), (3, "c")) for word in (
            "-netdev", f"tap,id={cable},ifname={cable}{self.name},script=no,downscript=no",
            "-device", f"virtio-net-pci,netdev={cable},romfile=,mac=02:00:00:00:{kind:02x}:{self.number:02x}")]
        self.qemu = self._in_lab(*QEMU[self.architecture], "-accel", "tcg", "-m", "1536", "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
                                 "-rtc", f"base={clock}", "-kernel", self.installed / "kernel", "-append", " ".join([options, *kernel_options]),
                                 "-uuid", f"00000000-0000-4000-8000-{hardware:06x}{self.number:06x}",
                                 "-drive", f"file={self.folder}/disk,if=none,id=disk,cache=writeback,l2-cache-size=16M",
                                 "-device", "nvme,drive=disk,serial=lab", *cards)
        wait_for(lambda: not self.is_on() or self.exec("true", timeout_s=120).rc == 0, BOOT_S, f"{self.name} boots; see {self.folder}/console", pause_s=2)
        assert self.is_on(), (self.folder / "console").read_text(errors="replace")

    def is_on(self) -> bool:
        return self.qemu is not None and self.qemu.poll() is None

    def power_off(self) -> None:
        assert self.qemu
        self.qemu.send_signal(signal.SIGKILL)
        self.await_off()

    def await_off(self) -> None:
        assert self.qemu
        self.qemu.wait(BOOT_S)
        subprocess.run([*self._ssh(), "-O", "exit"], capture_output=True, check=False)

    def _ssh(self) -> list[str]:
        options = ("BatchMode=yes", "ConnectTimeout=20", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=ERROR",
                   "KexAlgorithms=curve25519-sha256", "ControlMaster=auto", f"ControlPath={self.folder}/ssh", "ControlPersist=yes")
        return ["ssh", "-F", "none", "-i", f"{self.installed}/key", *(f"-o{option}" for option in options),
                f"root@fe80::ff:fe00:3{self.number:02x}%c{self.name}"]

    def exec(self, *command: Any, stdin: str | None = None, timeout_s: float = 300) -> Result:
        words = [str(word) for word in command]
        done = self.lab.call("host", *self._ssh(), shlex.join(words), stdin=stdin, timeout_s=timeout_s)
        return Result(words, done.rc, done.out, done.err)

    def sh(self, script: str, stdin: str | None = None) -> str:
        return str(self.exec("sh", "-ec", script, stdin=stdin).ok())

    def unpack(self, folder: Path, destination: str = "/") -> None:
        """Copy the files of a folder there, such as an installation of fleet. They are not synced."""
        there = shlex.join([*self._ssh(), "tar", "-C", destination, "-xm", "--no-overwrite-dir", "--no-same-owner"])
        script = f"tar -C {shlex.quote(str(folder))} --exclude=./usr/share -c . | {there}"
        self.lab.call("host", "bash", "-o", "pipefail", "-c", script, timeout_s=300).ok()

    def relabel(self) -> None:
        """Give an unpacked fleet the labels of SELinux."""
        self.sh("restorecon -R /usr/lib/fleet /usr/lib/systemd/system /usr/sbin/fleetd /usr/bin/fleetctl; systemctl daemon-reload")

    @property
    def id(self) -> str:
        return self.sh("cat /etc/machine-id").strip()

    def put_unit(self, name: str, text: str) -> None:
        self.sh(f"path=/root/units/{name}; mkdir -p ${{path%/*}}; cat >$path", stdin=text)

    def fleetctl(self, *arguments: Any, timeout_s: float = 300) -> Result:
        return super().fleetctl("--request-timeout=60", *arguments, timeout_s=timeout_s)

    def get(self, path: str) -> Any:
        return json.loads(self.exec("curl", "-sSf", "--unix-socket", "/run/fleet.sock", f"http://localhost/fleet/v1/{path}").ok())

    def remove(self) -> None:
        for process in self.qemu, self.dhcp:
            if process:
                process.kill()
                process.wait()
        shutil.rmtree(self.folder)


def selinux_denials(vm: VirtualMachine, *journal_options: str) -> list[str]:
    lines = vm.exec("journalctl", "-o", "cat", *journal_options).ok().splitlines()
    return [line for line in lines if re.search("avc: +denied|SELINUX_ERR", line) and not UNRELATED.search(line)]


@unittest.skipUnless(platform.machine() == "x86_64", "the image for amd64 is made by running its programs")
class VirtualTest(unittest.TestCase):
    """Each test has a joined cluster of machines in namespaces, and a virtual machine that is still off."""

    ttl_s = 60

    def set_up(self, n_machines: int = 1, architecture: str = "amd64", kind: type[VirtualMachine] = VirtualMachine) -> VirtualMachine:
        self.cluster = JoinedCluster(ClusterTest.install_root, n_machines, ttl_s=self.ttl_s)
        self.addCleanup(self.cluster.down)
        self.vm = self.add_vm(1, architecture, kind)
        return self.vm

    def add_vm(self, number: int, architecture: str = "amd64", kind: type[VirtualMachine] = VirtualMachine) -> VirtualMachine:
        vm = kind(self.cluster.lab, number, architecture)
        self.addCleanup(vm.remove)
        self.addCleanup(self.keep_logs, vm)
        return vm

    def keep_logs(self, vm: VirtualMachine) -> None:
        if not hasattr(self, "kept"):
            keep_journals_if_failed(self, self.cluster)
        if kept := getattr(self, "kept", None):
            shutil.copy(vm.folder / "console", Path(kept, f"{vm.name}.console"))
            if vm.is_on():
                Path(kept, f"{vm.name}.journal").write_text(vm.exec("journalctl", "--no-pager", "-o", "short-precise").out)

    def install(self, vm: VirtualMachine | None = None) -> None:
        vm = vm or self.vm
        vm.unpack(ClusterTest.install_root)
        write_config(vm, f"agent_ttl={self.ttl_s}s")
        vm.sh("sync; systemctl daemon-reload")

    def join(self, vm: VirtualMachine | None = None) -> None:
        (vm or self.vm).exec("fleetd", "join", self.cluster.address, self.cluster.token).ok()

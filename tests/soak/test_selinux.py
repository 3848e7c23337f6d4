# SPDX-License-Identifier: Apache-2.0
"""Debian's SELinux policy, enforcing, in a virtual machine. Run: tests/functional/run --tests tests/soak test_selinux"""

import re

from virtual import VirtualTest, selinux_denials

SLOW = "HealthCheckInterval=10s\nHealthCheckTimeout=10s\nHealthyFor=0\nUpdateTimeout=3min\n"
FOLDER = {
    "page": "one\n",
    "web.env": "PORT=8080\n",
    "web.service": f"""[Service]
EnvironmentFile=/run/fleet/files/%n/web.env
ExecStart=/usr/bin/busybox httpd -f -p $PORT -h /run/fleet/files/%n
[Install]
WantedBy=multi-user.target
[X-Fleet]
File=page
File=web.env
Port=8080
HealthCheck=http /page
{SLOW}""",
    "client.service": f"""[Service]
ExecStart=/bin/sh -c 'until getent hosts web.fleet.internal >/run/found; do sleep 1; done; echo $$(cat %d/word) $$WORD >>/run/found; exec sleep infinity'
TimeoutStopSec=1
[X-Fleet]
Names=true
Secret=word
Secret=word,type=env,target=WORD
Exclusive=true
HealthCheck=exec /bin/grep -q sesame /run/found
{SLOW}""",
    "dns.conf": "port=53\ninterface=eth0\nbind-interfaces\nno-resolv\npid-file=\n",
    # A daemon that the policy confines.
    "dns.service": "[Service]\nExecStart=/usr/sbin/dnsmasq -k -C /run/fleet/files/%n/dns.conf\n[X-Fleet]\nFile=dns.conf\nNames=true\nHealthyFor=3s\n",
    "conf/a": "one\n",
    "single": "alone\n",
    "box.container": """[Container]
Image=localhost/box
Pull=never
ContainerName=box
Network=none
Volume=./conf:/conf:ro
Mount=type=bind,source=./single,destination=/single,ro=true
Secret=word
Secret=word,type=env,target=WORD
Exec=/bin/sh -c 'echo $$WORD >/tmp/word; exec sleep infinity'
StopTimeout=1
[Service]
ExecReload=podman exec box cat /conf/a
TimeoutStartSec=5min
[X-Fleet]
File=conf/
File=single
ReloadOn=conf/
HealthCheck=exec /bin/cat /single
HealthCheckInterval=30s
HealthCheckTimeout=30s
HealthyFor=0
UpdateTimeout=3min
""",
}
IMAGE = """mkdir -p /tmp/box/bin /tmp/box/tmp; cd /tmp/box; cp /usr/bin/busybox bin; chroot . /bin/busybox --install -s /bin
    tar -c . | podman import -q - localhost/box"""


class Enforcing(VirtualTest):
    def podman(self, script):
        """Run it as a service would. In an admin's own domain, podman labels its state so that it cannot use that later."""
        return self.vm.exec("systemd-run", "--quiet", "--wait", "--pipe", "sh", "-ec", script).ok()

    def apply(self, files):
        for name, text in files.items():
            self.vm.put_unit(name, text)
        self.vm.fleetctl("apply", "--set=app", ".", timeout_s=600).ok()

    def test_units_files_secrets_checks_names_and_containers(self):
        vm = self.set_up()
        vm.serve_dhcp()
        vm.power_on("security=selinux")
        self.install()
        vm.relabel()
        vm.sh("sysctl kernel.printk_ratelimit=0; modprobe overlay")  # the policy does not let podman load it
        cursor = vm.sh("journalctl -n 0 --show-cursor").split()[-1]
        self.podman(IMAGE)
        vm.exec("fleetd", "init", "--replicated").ok()
        vm.exec("fleetctl", "secret", "set", "word", stdin="sesame").ok()
        self.apply(FOLDER)

        self.assertEqual(vm.sh("cat /run/found").split(), [vm.address, "web.fleet.internal", "sesame", "sesame"])
        self.assertEqual(self.cluster.machines[0].exec("curl", "-sS", f"http://{vm.address}:8080/page").ok(), "one\n")
        self.assertEqual(self.podman("podman exec box cat /conf/a /single /tmp/word /run/secrets/word"), "one\nalone\nsesame\nsesame")
        self.assertLessEqual({"container_t", "dnsmasq_t"}, set(re.findall(r":(\w+_t):", vm.sh("ps -e -o label"))))
        self.assertEqual(vm.sh("ps -e -o label,comm | grep -c :init_t:"), "1\n")
        container = vm.main_pid("box.service")
        self.apply({"conf/a": "two\n"})
        self.assertEqual((self.podman("podman exec box cat /conf/a"), vm.main_pid("box.service")), ("two\n", container))
        vm.exec("fleetd", "backup").ok()
        vm.sh("systemctl restart web; systemctl stop fleet")

        self.assertEqual(vm.sh("getenforce"), "Enforcing\n")
        self.assertEqual(selinux_denials(vm, f"--after-cursor={cursor}"), [])

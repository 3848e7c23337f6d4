# SPDX-License-Identifier: Apache-2.0
"""The .tar.gz: unpacked into /usr, and as an extension of a /usr that is read-only. The boot at the end needs Debian 13."""

import re
import subprocess

from fresh import UNITS, FreshTest, sh
from harness import wait_for
from joined import join_arguments


class Tar(FreshTest):
    def test_unpacked_and_as_an_extension(self):
        plain, sealed = self.boot(2, "*.tar.gz")
        sh(plain, "tar -C / --no-overwrite-dir -xf /tmp/fleet-*.tar.gz")
        self.assert_needs_little(plain)
        self.assert_selinux_labels_the_programs(plain)
        sh(sealed, "mount --bind -o ro /usr /usr; mkdir -p /var/lib/extensions/fleet; tar -C /var/lib/extensions/fleet -xf /tmp/fleet-*.tar.gz")
        sh(sealed, "systemctl enable systemd-sysext; systemd-sysext refresh; ! touch /usr/bin/x")
        self.assertEqual(sh(sealed, "cd /var/lib/extensions/fleet; echo */*"), "usr/bin usr/lib usr/share\n")

        self.form_cluster()
        self.start_units()
        self.secure(plain, sealed)
        self.trust_as_on_fedora(plain, sealed)

        # A lab machine stops short of the target that others boot to.
        sh(sealed, "systemctl mask etcd ssh getty.target systemd-logind; systemctl add-wants lab.target multi-user.target")
        sh(sealed, "systemctl stop fleet")
        wait_for(lambda: len(plain.active_services(UNITS)) == len(UNITS), what="all units run on the other machine")
        sealed.power_off()
        sealed.power_on()
        wait_for(lambda: sealed.is_active("fleet.service"), what="fleet starts at boot")
        self.cluster.wait_for_machines([plain, sealed])

    def assert_needs_little(self, machine):
        files = sh(machine, "grep -LI . /usr/bin/fleetd /usr/bin/fleetctl /usr/lib/fleet/fleet-*").split()  # without the scripts
        dynamic = subprocess.run(["readelf", "-d", *(f"{machine.root}{file}" for file in files)], capture_output=True, text=True, check=True)
        self.assertEqual(set(re.findall(r"NEEDED.*\[(lib[^.]*)", dynamic.stdout)) - {"libm", "libresolv"}, {"libc", "libsystemd"})

    def assert_selinux_labels_the_programs(self, machine):
        pattern = re.search(r'filecon "(.*)" file .* bin_t', sh(machine, "cat /usr/share/selinux/packages/fleet.cil"))[1]
        programs = [file for file in sh(machine, "ls /usr/lib/fleet/fleet-*").split() if not file.endswith(".so")]
        self.assertEqual([file for file in programs if not re.fullmatch(pattern, file)], [])

    def secure(self, store, other):
        """Use each copy of OpenSSL: in fleet-admin, in fleetctl, and in the modules for TLS and secrets, which nothing has loaded so far."""
        address, token = join_arguments(sh(store, "fleetd init"))
        sh(other, f"fleetd join {address} {token}")
        wait_for(lambda: "closed the store" in store.journal("fleet-secure.service"), 60)
        self.cluster.wait_for_machines([store, other], 60)

        login = re.search(r"fleetctl login \S+ \S+", sh(store, "fleetctl --request-timeout=30 invite anna --role=admin"))[0]
        sh(other, f"export HOME=/home/anna; {login}; echo word | fleetctl --endpoint=https://{address}:4443 --request-timeout=30 secret set password")

    def trust_as_on_fedora(self, store, other):
        """The cluster's authority stands in for the system's."""
        ask = f"""cd /home/anna/.config/fleet/clusters/*/
            fleetctl --endpoint=https://{store.address}:4443 --cert-file=user.pem --key-file=user.key list-machines"""
        sh(other, "rm -rf /etc/ssl/certs; mkdir -p /etc/pki/ca-trust/extracted/pem")
        self.assertNotEqual(other.exec("sh", "-ec", ask).rc, 0)
        sh(other, f"cp /var/lib/fleet/pki/machines-ca.pem /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem; {ask}")
        sh(other, "sed -i /^etcd_cafile/d /etc/fleet/fleet.conf; systemctl restart fleet")
        self.cluster.wait_for_machines([store, other])

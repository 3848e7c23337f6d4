# SPDX-License-Identifier: Apache-2.0
"""A store reached by name, with dead name servers and addresses."""

import os
import subprocess

from harness import LAB, TOP, TTL_S, ClusterTest, let_pass, wait_for

NAME_SERVER = "10.77.0.254"
STORE = "10.77.0.1"
NOBODY = "10.77.0.250"  # an unused address of the lab's network
REFUSES = NAME_SERVER  # has no port 2379
UNROUTABLE = "192.0.2.1"  # RFC 5737; machines cannot reach anything outside the lab
PORT = 2379


class NamedStore(ClusterTest):
    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.machine = self.machines[1]
        self.addCleanup(self.cluster.configure, self.machine)

    def run_on_the_network(self, *command):
        """Run a program on the lab's network until the end of the test. It prints a line once it is ready. Return a function that ends it."""
        process = subprocess.Popen([LAB, "host", *map(str, command)], env={**os.environ, "LAB_NAME": self.cluster.lab.name}, stdout=subprocess.PIPE)

        def end():
            process.kill()
            process.wait()
            process.stdout.close()

        self.addCleanup(end)
        self.assertEqual(process.stdout.readline(), b"ready\n")
        return end

    def serve_names(self, **zone):
        return self.run_on_the_network(TOP / "tests/lab/name-server", NAME_SERVER, *(f"{name}.lan={','.join(addresses)}" for name, addresses in zone.items()))

    def use_name_servers(self, *addresses):
        (self.machine.root / "etc/resolv.conf").write_text("".join(f"nameserver {address}\n" for address in addresses))

    def join_by(self, name):
        self.machine.configure(f"etcd_servers=http://{name}.lan:{PORT}")

    def wait_for_member(self, timeout_s):
        wait_for(lambda: self.machine.show("fleet.service", "StatusText") == "Member of the cluster", timeout_s, "it is a member")

    def wait_for_status(self, words):
        wait_for(lambda: words in self.machine.show("fleet.service", "StatusText"), 20, f"the status says: {words}")
        wait_for(lambda: words in self.machine.journal(), what=f"the log says: {words}")

    def test_the_first_name_server_is_dead(self):
        self.serve_names(store=[STORE])
        self.use_name_servers(NOBODY, NAME_SERVER)
        self.join_by("store")
        self.wait_for_member(15)

    def test_three_of_four_addresses_are_dead(self):
        self.serve_names(store=[NOBODY, REFUSES, UNROUTABLE, STORE])
        self.use_name_servers(NAME_SERVER)
        self.join_by("store")
        self.wait_for_member(5)

    def test_an_address_takes_connections_and_does_not_serve(self):
        mute = f"import signal, socket; s = socket.create_server(('{REFUSES}', {PORT})); print('ready', flush=True); signal.pause()"
        self.run_on_the_network("python3", "-c", mute)
        self.serve_names(store=[REFUSES, STORE])
        self.use_name_servers(NAME_SERVER)
        self.join_by("store")
        self.wait_for_member(10)

    def test_name_servers_die_and_the_store_is_restarted(self):
        end_names = self.serve_names(store=[STORE])
        self.use_name_servers(NAME_SERVER)
        self.join_by("store")
        self.wait_for_member(5)
        end_names()
        self.use_name_servers(NOBODY)
        self.cluster.members[0].stop()
        let_pass(TTL_S)
        self.cluster.members[0].start()
        self.cluster.wait_for_machines(self.machines, 30)

    def test_what_is_wrong_with_a_name_is_said_and_mended_while_it_runs(self):
        self.serve_names(store=[STORE])
        self.use_name_servers()
        self.join_by("store")
        self.wait_for_status("the name store.lan cannot be looked up: /etc/resolv.conf has no name server")
        self.use_name_servers(NOBODY)
        self.wait_for_status("the name store.lan cannot be looked up: no name server gives an answer")
        self.use_name_servers(NAME_SERVER)
        self.wait_for_member(15)
        self.join_by("stroe")
        self.wait_for_status("the name stroe.lan does not exist")

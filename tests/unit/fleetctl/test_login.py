# SPDX-License-Identifier: Apache-2.0
"""test_login.py FLEETCTL: which login a command uses, how its endpoints take turns, and the commands for tokens and people;
against APIs in memory (stub_api.py). tests/functional/test_admission.py has the real authority."""

import hashlib
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
import unittest
from pathlib import Path

import stub_api
import test_commands
from certificates import Authority
from test_commands import CommandTest, short_timeout

V1 = "/fleet/v1"
PIN = "ab" * 32


class Logins(CommandTest):
    def setUp(self):
        super().setUp()
        self.authority = Authority(self.directory)
        self.server = self.authority.sign("server")

    def serve(self, user):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self.server)
        context.load_verify_locations(self.authority.pem)
        context.verify_mode = ssl.CERT_REQUIRED
        stub = stub_api.Stub(self.directory, tls=context)
        self.addCleanup(stub.stop)
        stub.cluster.replies["GET", V1 + "/whoami"] = {"user": user, "role": "view"}
        return stub

    def closed(self):
        holder, port = stub_api.closed_port()
        self.addCleanup(holder.close)
        return f"https://127.0.0.1:{port}"

    def log_in(self, name, *endpoints, days=2):
        """Writes a login as `fleetctl login` does."""
        folder = Path(self.directory, "fleet/clusters", name)
        folder.mkdir(parents=True)
        for source, target in zip((*self.authority.sign("anna", days=days), self.authority.pem), ("user.pem", "user.key", "machines-ca.pem")):
            shutil.copy(source, folder / target)
        (folder / "endpoints").write_text("".join(f"{endpoint}\n" for endpoint in endpoints))
        self.addCleanup(self.run_raw, "logout", name)  # waits for a refresh
        return folder

    def ask(self, *words, **env):
        return self.run_raw("whoami", "-o", "json", *words, **{"FLEETCTL_ENDPOINT": "", **env})

    def who(self, *words, **env):
        done = self.ask(*words, **env)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)["user"]

    def test_a_token_leaves_the_process_list(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(60)
        address, token = "127.0.0.1:%d" % silent.getsockname()[1], f"fleet1-{'1' * 12}-{'2' * 32}-{PIN}"
        for words in ["login", address], [f"--endpoint=http://{address}", "revoke-token"]:
            environment = {**os.environ, "HOME": str(self.directory), "XDG_CONFIG_HOME": str(self.directory)}
            with subprocess.Popen([test_commands.FLEETCTL, *words, token], env=environment) as process:
                try:
                    with silent.accept()[0]:
                        arguments = Path(f"/proc/{process.pid}/cmdline").read_text()
                finally:
                    process.kill()
            self.assertIn(address, arguments)
            self.assertNotIn("2" * 32, arguments)

    def test_which_login_counts(self):
        self.cluster.replies["GET", V1 + "/whoami"] = {"user": "plain"}
        one = self.serve("one")
        self.log_in("one", one.endpoint)
        self.log_in("two", self.serve("two").endpoint)
        self.check("use-cluster one", out="The default is one\n", FLEETCTL_ENDPOINT="")
        self.assertEqual(self.who(), "one")
        self.assertEqual(self.who("--endpoint", one.endpoint), "one")
        self.assertEqual(self.who(FLEETCTL_CLUSTER="two"), "two")
        self.assertEqual(self.who("--cluster=one", FLEETCTL_CLUSTER="two"), "one")
        self.assertEqual(self.who(FLEETCTL_ENDPOINT=self.stub.endpoint), "plain")
        self.assertEqual(self.who("--cluster=two", FLEETCTL_ENDPOINT=self.stub.endpoint), "two")
        self.assertEqual(self.who("--endpoint", self.stub.endpoint, FLEETCTL_CLUSTER="two"), "plain")
        self.assertEqual(self.who("--cluster=two", "--endpoint", one.endpoint), "one")
        self.file("fleetctl.conf", f"endpoint={self.stub.endpoint}\nca-file=none.pem\n")
        self.assertEqual(self.who(), "plain")
        self.assertEqual(self.who(FLEETCTL_CLUSTER="two"), "two")
        for name, why in (("three", "there is no login for a cluster called three"), ("../one", "the name of a cluster")):
            self.assertIn(why, self.ask("--cluster", name).stderr)

    def test_clusters_are_listed_and_forgotten(self):
        folder = self.log_in("one", "https://127.0.0.1:1")
        (self.log_in("two", "https://127.0.0.1:2") / "user.pem").write_text("damaged")
        self.run_raw("use-cluster", "one")
        done = self.run_raw("list-clusters", "--no-legend", "--fields=cluster,default,user")
        self.assertEqual(done.stdout.split(), ["one", "yes", "anna", "two", "no", "-"])
        self.assertIn("fleetctl logout two", done.stderr)
        self.check("logout", out="The login for one is deleted\n")
        self.check("logout two", out="The login for two is deleted\n")
        self.assertEqual([path.name for path in folder.parent.parent.rglob("*")], ["clusters"])
        self.assertEqual(self.run_raw("logout").returncode, 1)

    def test_the_endpoint_that_answered_comes_first(self):
        self.log_in("one", self.closed(), self.serve("one").endpoint)
        self.assertEqual([self.ask("--cluster=one").stderr.count("; trying ") for _ in range(2)], [1, 0])

    def test_a_machine_without_a_store_is_passed_over(self):
        removed = self.serve("removed")
        removed.cluster.refuse["GET", V1 + "/whoami"] = (503, "it has no store")
        self.log_in("one", removed.endpoint, self.serve("one").endpoint)
        self.assertEqual(self.who("--cluster=one"), "one")

    def test_the_endpoints_of_other_machines_are_learned(self):
        first, second = self.serve("first"), self.serve("second")
        first.cluster.machines[0]["api"], first.cluster.machines[1]["api"] = second.endpoint, "https://a,http://b"
        folder = self.log_in("one", first.endpoint)
        self.assertEqual(self.ask("--cluster=one").stderr, "")
        deadline = time.monotonic() + 60
        while (folder / "endpoints").read_text().split() != [first.endpoint, second.endpoint]:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)

    def test_doctor_warns_only_of_an_overdue_renewal(self):
        stub = self.serve("one")
        stub.cluster.replies["GET", V1 + "/doctor"] = {"checks": [{"name": "store"}]}
        folder = self.log_in("one", stub.endpoint, days=1)
        done = self.run_raw("doctor", "--cluster=one", FLEETCTL_ENDPOINT="")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.file("index", "")
        self.file("ca.conf", f"[ca]\ndefault_ca=own\n[own]\ndatabase={self.directory}/index\ndefault_md=sha256\nrand_serial=yes\n"
                             "policy=any\n[any]\ncommonName=supplied\n")
        self.authority.openssl("ca", "-batch", "-notext", "-config", f"{self.directory}/ca.conf", "-outdir", self.directory,
                               "-cert", self.authority.pem, "-keyfile", self.authority.path("authority", "key"), "-in", self.authority.path("anna", "csr"),
                               "-startdate", "20200101000000Z", "-days", "1", "-out", folder / "user.pem")
        self.assertIn("is overdue", self.run_raw("doctor", "--cluster=one", FLEETCTL_ENDPOINT="").stderr)

    def test_an_expired_certificate_is_named(self):
        self.log_in("one", self.serve("one").endpoint, days=-1)
        done = self.ask("--cluster=one")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "your certificate for the cluster one expired on .*fleetctl invite anna")


class Commands(CommandTest):
    def test_bad_input_is_refused_before_any_request(self):
        token = f"fleet1-{'0' * 12}-{'1' * 32}-{PIN}"
        for command, why in (("invite a/b", "the name of a person"), ("invite a --role=none", "view, operate or admin"),
                             ("create-token --expires=0", "--expires"), ("create-token --expires=2y", "--expires"),
                             ("set-role a root", "view, operate or admin"), ("revoke", "either"), ("revoke a --key=0123abcd", "either"),
                             (f"login {token} 127.0.0.1", "address"), (f"login 127.0.0.1 {token[:-1]}", "incomplete"),
                             (f"login --cluster=.. 127.0.0.1 {token}", "the name of a cluster")):
            done = self.run_raw(*command.split())
            self.assertEqual(done.returncode, 2, command)
            self.assertIn(why, done.stderr)
            self.assertNotIn("1" * 32, done.stderr)
        self.assertEqual(self.cluster.requests, [])

    def test_only_the_hash_of_a_token_is_sent(self):
        class Tokens(dict):
            def __contains__(self, request):
                return request[0] == "PUT"

            def __missing__(self, _):
                return {"id": "a", "expires": 1, "pin": PIN, "authorities": ["[fd00::1]:4444"]}

        self.cluster.replies = Tokens()
        done = self.run_raw("invite", "anna", "--role=admin", "--expires=2h")
        token_id, secret = re.search(rf"fleetctl login fd00::1 fleet1-(\w+)-(\w+)-{PIN}\n", done.stdout).groups()
        self.assertEqual(self.sent("PUT", f"{V1}/tokens/{token_id}"),
                         [{"hash": hashlib.sha256(secret.encode()).hexdigest(), "kind": "person", "name": "anna", "role": "admin", "ttl": 7200}])

    @short_timeout(0.3)
    def test_recovery_outlasts_a_pause_of_the_store(self, timeout_s):
        class Once(dict):
            def get(self, request, _=None):
                return self.setdefault(request[0], ["503"]) if request[0] == "PUT" else None

        self.cluster.trouble = Once()
        self.run_raw("create-token")
        self.assertEqual([method for method, *_ in self.cluster.requests], ["PUT", "PUT"])

        self.cluster.trouble = {("GET", V1 + path): ["503"] * 5 for path in ("/machines", "/keys")}
        self.cluster.replies["GET", V1 + "/keys"] = {"keys": []}
        self.cluster.replies["GET", V1 + "/drains"] = {"machines": []}
        self.assertIn("no machine is called gone", self.run_raw(f"--request-timeout={timeout_s}", "remove", "gone").stderr)

    def test_one_key_is_revoked_by_a_unique_prefix(self):
        keys = [{"fingerprint": "0" * 63 + "1", "kind": "person", "name": "anna", "role": "view"},
                {"fingerprint": "0" * 8 + "2" * 56, "kind": "person", "name": "ben", "role": "admin"},
                {"fingerprint": "3" * 64, "kind": "machine", "name": "m"}]
        self.cluster.replies["GET", V1 + "/keys"] = {"keys": keys}
        self.cluster.replies["POST", V1 + "/revocations"] = {"keys": keys[1:2]}
        self.assertEqual(self.run_raw("list-users", "--no-legend", "--fields=name,role").stdout.split(), ["anna", "view", "ben", "admin"])
        for key, why in (("0" * 8, "several keys"), ("3" * 8, "fleetctl remove"), ("4" * 8, "no key begins"), ("0", "at least 8 digits")):
            self.assertIn(why, self.run_raw("revoke", "--key", key).stderr)
        self.check("revoke --key=000000002", out="Key 000000002222 of ben is revoked\n")
        self.assertEqual(self.sent("POST", V1 + "/revocations"), [{"fingerprint": keys[1]["fingerprint"]}])


class Remove(CommandTest):
    ID = "9" * 32

    def given(self, has_key=True, **removal):
        key = {"fingerprint": "3" * 64, "kind": "machine", "name": self.ID, "hostname": "m9"}
        self.cluster.requests.clear()
        self.cluster.replies.update({
            ("GET", V1 + "/keys"): {"keys": [key] if has_key else []}, ("POST", V1 + "/revocations"): {}, ("GET", V1 + "/drains"): {},
            ("GET", f"{V1}/removals/{self.ID}"): removal, ("DELETE", f"{V1}/removals/{self.ID}"): None, ("PUT", f"{V1}/evictions/{self.ID}"): None,
            ("PUT", f"{V1}/drains/{self.ID}"): None, ("GET", f"{V1}/drains/{self.ID}"): {"done": True, "left": 0, "more": 0, "moved": 0, "order": 1}})

    def remove(self, *words, code=0):
        done = self.run_raw("remove", *words)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr, [path.split("/")[3] for method, path, _ in self.cluster.requests if method != "GET"]

    def test_only_a_member_that_is_down_is_taken_out_before_the_drain_ends(self):
        for health, expected in ("down", ["drains", "members"]), ("healthy", ["drains"]):
            self.given(member=True, replicated=True)
            members = [{"machine": self.ID, "health": health}, *({"machine": digit * 32, "health": "healthy"} for digit in "12")]
            self.cluster.replies.update({
                ("GET", V1 + "/members"): {"members": members}, ("DELETE", f"{V1}/members/{self.ID}"): None, ("GET", V1 + "/cluster"): {},
                ("GET", f"{V1}/drains/{self.ID}"): {"left": 1, "more": 0, "moved": 0, "order": 1}})
            printed, writes = self.remove("--timeout=0.2", "m9", code=1)
            self.assertIn("have not all moved", printed)
            self.assertEqual(writes, expected)

    def test_a_dead_member_that_leads_is_waited_for(self):
        self.given(member=True, replicated=True)
        members = [{"machine": self.ID, "health": "down"}, *({"machine": digit * 32, "health": "healthy"} for digit in "12")]
        self.cluster.replies.update({
            ("GET", V1 + "/members"): {"members": members}, ("DELETE", f"{V1}/members/{self.ID}"): None, ("GET", V1 + "/cluster"): {}})
        self.cluster.refuse["GET", f"{V1}/drains/{self.ID}"] = 202, None
        self.cluster.machines.append({"id": self.ID})
        printed = self.run_raw("--request-timeout=0.1", "remove", "--timeout=0.2", self.ID)
        self.assertIn("Waiting for its lease to expire", printed.stdout, printed.stderr)
        self.assertIn("agent_ttl is longer", printed.stderr)

    @short_timeout(0.3)
    def test_a_namesake_is_not_removed_while_the_store_pauses(self, timeout_s):
        self.given(builtIn=True)
        self.cluster.machines.append({"id": "8" * 32, "facts": {"hostname": "m9"}})
        self.cluster.history = lambda _query: [{"event": "member", "atMs": 1000, "hostname": "m9", "machineID": self.ID, "revision": 3}]
        requests = self.cluster.requests

        class UntilTheSecondLookup(dict):
            def get(self, request, _=None):
                return ["503"] if request[1].endswith("/history") and sum("/keys" in path for _, path, _ in requests) < 2 else None

        self.cluster.trouble = UntilTheSecondLookup()
        said, changes = self.remove(f"--request-timeout={timeout_s}", "m9", code=1)
        self.assertRegex(said, "88888888.*99999999|99999999.*88888888")
        self.assertEqual(changes, [])

    def test_refusals_change_nothing(self):
        for removal, flags, why in (({"store": True}, ["--force"], "last machine with the store"), ({"authority": True}, [], "authorities"),
                                    ({"data": ["db.service"], "dataCount": 1}, [], "db.service"), ({"server": True}, [], "fleetctl talks to")):
            self.given(member=True, builtIn=True, **removal)
            said, changes = self.remove("m9", *flags, code=1)
            self.assertIn(why, said)
            self.assertEqual(changes, [])

    def test_a_missing_machine_is_revoked_before_it_is_evicted(self):
        self.given(builtIn=True, data=["db.service"], dataCount=1)
        said, changes = self.remove("m9", "--force")
        self.assertEqual(changes, ["revocations", "evictions", "removals"])
        self.assertIn("may keep running units", said)
        self.assertNotIn("etcd", said)

    def test_on_etcd_it_stays_a_drained_member(self):
        self.given(member=True)
        said, changes = self.remove("m9")
        self.assertEqual(changes, ["drains", "revocations"])
        self.assertRegex(said, "(?s)cannot close your etcd.*still a member")

    def test_without_a_key_nothing_keeps_it_out(self):
        self.given(has_key=False, member=True, builtIn=True)
        self.assertEqual(self.remove(self.ID, code=1)[1], ["drains"])
        self.given(has_key=False, builtIn=True)
        self.assertIn("nothing keeps it from joining again", self.remove(self.ID)[0])


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

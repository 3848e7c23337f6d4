#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""fleet-admin serve and renew, with the real client and a stub of fleetd. Usage: test_authority.py FLEET-ADMIN ASKER"""

import base64
import contextlib
import hashlib
import http.server
import json
import os
import socket
import socketserver
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PKI, ASKER = sys.argv[1:3]
STORE_ID, MEMBER_ID = "a" * 32, "b" * 32
STORE_ADDRESS, MEMBER_ADDRESS = "203.0.113.201", "203.0.113.202"
TOKEN_ID, SECRET = "0123456789ab", "5" * 32
HASH = hashlib.sha256(SECRET.encode()).hexdigest()
KEYRING = "1" * 16 + " " + "2" * 64 + "\n"


class Daemon(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.requests.append((self.path.rsplit("/", 1)[1], body))
        refusal = self.server.refusal or (body.get("hash", HASH) != HASH and (404, "the token is wrong"))
        status, reply = 200, {"fingerprint": body["fingerprint"], "kind": body["kind"], "name": body.get("name", "anna"), "role": "operate"}
        if refusal:
            status, reply = refusal[0], {"error": {"code": refusal[0], "message": refusal[1]}}
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(reply).encode())

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.network).encode())

    def log_message(self, *args):
        pass


def openssl(*words):
    return subprocess.run(["openssl", *map(str, words)], capture_output=True, text=True)


class Authority(unittest.TestCase):
    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.daemon = self.enterContext(socketserver.UnixStreamServer(str(self.top / "socket"), Daemon))
        self.daemon.requests, self.daemon.refusal, self.daemon.network = [], None, {"stage": "off", "machines": []}
        threading.Thread(target=self.daemon.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.daemon.shutdown)
        self.init("store")
        (self.top / "store/secrets.key").write_text(KEYRING)
        self.port = self.serve("store")
        self.address = f"127.0.0.1:{self.port}"

    def environment(self, who):
        return {**os.environ, "STATE_DIRECTORY": str(self.top / who), "FLEET_PKI_SOCKET": str(self.top / "socket")}

    def call(self, who, *words):
        return subprocess.run(words, env=self.environment(who), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True).stdout

    def init(self, who, lifetime_s=3000):
        self.assertEqual(self.call(who, ASKER, "init", STORE_ID, STORE_ADDRESS, str(lifetime_s)), "")

    def serve(self, who):
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener, open(self.top / "log", "a") as log:
            server = subprocess.Popen(["sh", "-c", 'LISTEN_FDS=1 exec "$0" serve 3<&0', PKI], stdin=listener, stderr=log, env=self.environment(who))
            self.addCleanup(server.wait)
            self.addCleanup(server.kill)
            self.addCleanup(lambda: self.assertIsNone(server.poll(), (self.top / "log").read_text()))
            return listener.getsockname()[1]

    def token(self, secret=SECRET):
        return f"fleet1-{TOKEN_ID}-{secret}-" + (self.top / "store/pki/pin").read_text()

    def join(self, who="member", token=None, machine=MEMBER_ID, address=MEMBER_ADDRESS, at=None):
        return self.call(who, ASKER, "join", at or self.address, token or self.token(), machine, address)

    def renew(self, *words):
        (self.top / "member/pki/authorities").write_text(self.address + "\n")
        return self.call("member", PKI, "renew", *words)

    def shown(self, path):
        return openssl("x509", "-noout", "-text", "-nameopt", "RFC2253", "-in", self.top / path).stdout

    def is_valid(self, path, authority, purpose="sslclient"):
        return openssl("verify", "-x509_strict", "-purpose", purpose, "-CAfile", self.top / "store/pki" / authority, self.top / path).returncode == 0

    def test_machine_gets_certificate_keyring_and_settings(self):
        (self.top / "store/authority/join.conf").write_text("a=b")
        self.assertEqual(self.join(), f"{STORE_ADDRESS} - a=b\n")
        self.assertIn(f"Subject: CN={MEMBER_ID}\n", self.shown("member/pki/machine.pem"))
        self.assertIn(f"IP Address:{MEMBER_ADDRESS}", self.shown("member/pki/machine.pem"))
        self.assertTrue(self.is_valid("member/pki/machine.pem", "machines-ca.pem", "sslserver"))
        self.assertFalse(self.is_valid("member/pki/machine.pem", "people-ca.pem"))
        for name in "secrets.key", "pki/pin", "pki/people-ca.pem", "pki/machines-ca.pem":
            self.assertEqual((self.top / "member" / name).read_text(), (self.top / "store" / name).read_text())
        for name in "member/secrets.key", "member/pki/machine.key", "store/authority/machines.key":
            self.assertEqual((self.top / name).stat().st_mode & 0o777, 0o600)
        public = subprocess.check_output(["openssl", "pkey", "-pubout", "-outform", "DER", "-in", self.top / "member/pki/machine.key"])
        [(route, body)] = self.daemon.requests
        self.assertEqual((route, body["token"], body["name"]), ("redemptions", TOKEN_ID, MEMBER_ID))
        self.assertEqual(body["fingerprint"], hashlib.sha256(public).hexdigest())
        self.assertNotIn(SECRET, json.dumps(body) + (self.top / "log").read_text())

    def test_machine_that_knows_no_tunnels_is_refused_while_the_network_is_on(self):
        self.daemon.network = {"stage": "on", "range": "10.32.0.0/12", "since": 1, "machines": []}
        self.assertRegex(self.join(), "^EKEYREJECTED: .* upgrade its fleet first")
        self.assertFalse((self.top / "member/pki/machine.pem").exists())

    def test_person_gets_the_invitations_name_and_nothing_of_a_machine(self):
        (self.top / "store/authority/join.conf").write_text("a=b")
        for _ in range(2):
            self.assertEqual(self.call("anna", ASKER, "login", self.address, self.token()), f"{STORE_ADDRESS} operate -\n")
        self.assertEqual(self.daemon.requests[0], self.daemon.requests[1], "a repetition has the same key")
        self.assertIn("operate", self.call("anna", ASKER, "prolong", self.address))
        self.assertEqual((self.daemon.requests[2][0], self.daemon.requests[2][1]["name"]), ("renewals", "anna"))
        self.assertIn("Subject: CN=anna\n", self.shown("anna/user.pem"))
        self.assertTrue(self.is_valid("anna/user.pem", "people-ca.pem"))
        self.assertFalse(self.is_valid("anna/user.pem", "people-ca.pem", "sslserver"))
        self.assertFalse(self.is_valid("anna/user.pem", "machines-ca.pem"))

    def test_false_server_learns_nothing(self):
        self.init("other")
        self.assertRegex(self.join(at=f"127.0.0.1:{self.serve('other')}"), "^ENOKEY: .* is not the authority that the token names")
        self.assertEqual(self.daemon.requests, [])
        self.assertFalse((self.top / "member").exists())

    def test_certificate_of_a_machine_is_no_proof_of_an_authority(self):
        files = self.top / "store/pki"
        (self.top / "chain").write_text((files / "machine.pem").read_text() + (files / "machines-ca.pem").read_text())
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.top / "chain", files / "machine.key")
        with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
            listener.settimeout(120)
            joined = pool.submit(self.join, at=f"127.0.0.1:{listener.getsockname()[1]}")
            with listener.accept()[0] as connection, self.assertRaises(OSError):
                context.wrap_socket(connection, server_side=True)
            self.assertIn("ENOKEY", joined.result())

    def test_refusal_and_outage_are_told_apart(self):
        self.daemon.refusal = 403, "the token has expired\x1b"
        self.assertEqual(self.join(), f"EKEYREJECTED: the authority at {self.address} refuses: the token has expired?\n")
        self.daemon.refusal = 503, "no store"
        self.assertEqual(self.join(), f"EAGAIN: the authority at {self.address} cannot answer now: no store\n")

    def test_a_renewal_keeps_crls_but_no_other_authority(self):
        self.join()
        path = self.top / "member/pki/people-ca.pem"
        own, other = path.read_text(), path.with_name("machines-ca.pem").read_text()
        sample = (Path(__file__).parents[2] / "fuzz/corpus/crl/revoked-issuer").read_text()
        begin, end = "-----BEGIN X509 CRL-----\n", "-----END X509 CRL-----\n"
        body = sample.split(begin)[1].split(end)[0]
        crl, der = begin + body + end, base64.b64decode(body).decode("latin-1")
        refusing = own + "# A damaged CRL was here. Replace or delete these three lines.\n" + begin + end
        kept = own + crl, own + other + crl, other + der + own, (own + crl).replace("\n", "\r\n"), crl
        for after, befores in (own + crl, kept), (own, (other + crl, der[:-9])), (refusing, (own + der[:-9], refusing)):
            for before in befores:
                path.write_bytes(before.encode("latin-1"))
                self.renew("--force")
                self.assertEqual(path.read_text(), after)

    def test_wrong_tokens_are_limited_but_renewals_go_on(self):
        self.join()
        answers = [self.join("guesser", self.token("6" * 32)) for _ in range(22)]
        self.assertIn("refuses: the token is wrong", answers[0])
        self.assertIn("too many wrong tokens", "".join(answers))
        self.assertRegex(self.renew("--force"), r"^3000 \d+ 1\n$")

    def test_only_listed_tokens_while_the_store_is_open(self):
        (self.top / "store/authority/only-tokens").write_text(f"{TOKEN_ID}:{'0' * 64}\n")
        self.assertIn("still open", self.join())
        (self.top / "store/authority/only-tokens").write_text(f"other\n{TOKEN_ID}:{HASH}\n")
        self.assertIn("still open", self.call("anna", ASKER, "login", self.address, self.token()))
        self.assertEqual(self.daemon.requests, [])
        self.assertEqual(self.join(), f"{STORE_ADDRESS} - -\n")

    def test_renewal_follows_the_address_and_keeps_the_key(self):
        self.join()
        key = (self.top / "member/pki/machine.key").read_text()
        self.assertRegex(self.renew(MEMBER_ADDRESS), r"^3000 \d+ 0\n$")
        self.assertRegex(self.renew("2001:DB8::0:7"), r"^3000 \d+ 1\n$")
        self.assertIn("IP Address:2001:DB8:0:0:0:0:0:7", self.shown("member/pki/machine.pem"))
        self.assertNotIn(f"IP Address:{MEMBER_ADDRESS}", self.shown("member/pki/machine.pem"))
        self.assertEqual((self.top / "member/pki/machine.key").read_text(), key)
        self.assertIn(f"does not certify the address {STORE_ADDRESS}", self.renew(STORE_ADDRESS))

        certificate = (self.top / "member/pki/machine.pem").read_text()
        self.daemon.refusal = 403, "the machine was removed"
        self.assertIn("refuses: the machine was removed", self.renew("--force"))
        self.assertEqual((self.top / "member/pki/machine.pem").read_text(), certificate)

    def test_authority_renews_its_own_certificate_without_fleetd(self):
        self.assertRegex(self.call("store", PKI, "renew", "203.0.113.209"), r"^3000 \d+ 1\n$")
        self.assertIn(f"IP Address:{STORE_ADDRESS}, IP Address:203.0.113.209", self.shown("store/pki/machine.pem"))
        self.assertEqual(self.daemon.requests, [])

    def test_changed_files_are_used_at_once(self):
        self.join()
        token = self.token()
        self.init("store", lifetime_s=6000)
        self.assertEqual(self.token(), token)
        self.assertRegex(self.renew("--force"), "^6000 ")
        (self.top / "store/authority/people.key").unlink()
        self.assertIn("EAGAIN", self.join())

    def test_long_request_gets_no_reply(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(self.top / "store/pki/machine.pem", self.top / "store/pki/machine.key")

        def reply_to(n_bytes):
            with socket.create_connection(("127.0.0.1", self.port), 120) as plain, context.wrap_socket(plain) as connection:
                with contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                    connection.sendall(b"x" * (n_bytes - 2) + b"\0\0")
                    return connection.recv(8)
            return b""

        self.assertEqual((reply_to(4097), reply_to(4096)), (b"", b"refused="))

    def test_silent_clients_do_not_keep_others_out(self):
        for _ in range(400):
            self.enterContext(socket.create_connection(("127.0.0.1", self.port), source_address=("127.0.0.2", 0)))
        self.assertEqual(self.join(), f"{STORE_ADDRESS} - -\n")

    def test_hundred_at_once(self):
        with ThreadPoolExecutor(100) as pool:
            answers = pool.map(lambda i: self.call(f"p{i}", ASKER, "login", self.address, self.token()), range(100))
            answers = [self.call(f"p{i}", ASKER, "login", self.address, self.token()) if "EAGAIN" in answer else answer
                       for i, answer in enumerate(list(answers))]
        self.assertEqual(set(answers), {f"{STORE_ADDRESS} operate -\n"})


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])

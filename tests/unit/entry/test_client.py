# SPDX-License-Identifier: Apache-2.0
"""units/entry/client.py with answers that pebble does not give."""

import contextlib
import json
import os
import pwd
import sys
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "units/entry"))
from account import Account, make_certificate_request, make_key  # noqa: E402
from refusal import Refusal  # noqa: E402

try:
    import client
except ModuleNotFoundError as missing:
    if missing.name != "acme":
        raise
    print("needs python3-acme")
    sys.exit(77)

ERROR = "urn:ietf:params:acme:error:"


class Handler(BaseHTTPRequestHandler):
    def serve(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.on_request()
        answers = self.server.answers[self.path]
        status, body = answers.pop(0) if len(answers) > 1 else answers[0]
        self.send_response(status)
        self.send_header("Replay-Nonce", "AAAA")
        self.send_header("Location", self.server.url + "/order")
        self.send_header("Retry-After", "7")
        self.end_headers()
        self.wfile.write(body if isinstance(body, bytes) else json.dumps(body).encode())

    do_GET = do_HEAD = do_POST = serve

    def log_message(self, *_):
        pass


class Client(unittest.TestCase):
    def setUp(self):
        server = self.server = HTTPServer(("127.0.0.1", 0), Handler)
        url = server.url = f"http://127.0.0.1:{server.server_port}"
        server.on_request = lambda: None
        self.answers = server.answers = {
            "/dir": [(200, {"newNonce": url + "/nonce", "newOrder": url + "/new"})], "/nonce": [(200, b"")],
            "/new": [(201, {"authorizations": [url + "/authorization"], "finalize": url + "/order"})], "/authorization": [(200, {"status": "valid"})],
            "/order": [(200, {"status": "valid", "certificate": url + "/chain"})], "/chain": [(200, b"the chain")]}
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.key = make_key()

    def order(self):
        with mock.patch("time.sleep") as self.sleep, mock.patch.dict(os.environ, no_proxy="*"):
            return client.perform({"server": self.server.url + "/dir", "url": self.server.url + "/account", "key": self.key.decode(),
                                   "request": make_certificate_request(self.key, "a.test")})

    def test_the_response_gives_the_cause_and_the_pause(self):
        for status, body, cause in ((400, {"type": ERROR + "accountDoesNotExist"}, "NO_ACCOUNT"), (503, b"<html>{", "BUSY"), (429, {"status": 429}, "OTHER"),
                                    (500, b"7", "OTHER"), (200, b"<html>", "OTHER")):
            self.answers["/new"] = [(status, body)]
            self.assertEqual(self.order(), {"why": mock.ANY, "cause": cause, "retry_after_s": 7, "has_order": False}, body)

    def test_a_failed_validation_with_and_without_a_reason(self):
        for more, why in ({"error": {"detail": "no route"}}, "no route"), ({}, mock.ANY):
            self.answers["/authorization"] = [(200, {"status": "invalid", "challenges": [{"type": "http-01", "token": "A" * 43, **more}]})]
            self.assertEqual(self.order(), {"why": why, "cause": "VALIDATION", "retry_after_s": 7, "has_order": True})

    def test_an_order_outlasts_refused_nonces_and_polls_when_it_is_told(self):
        self.answers["/order"][:0] = [(400, {"type": ERROR + "badNonce"})] * 3 + [(200, {"status": "processing"})] * 2
        self.assertEqual(self.order(), {"url": mock.ANY, "chain": "the chain"})
        self.sleep.assert_any_call(7)

    def test_an_order_may_become_ready_late(self):
        self.answers["/order"][:0] = [(403, {"type": ERROR + "orderNotReady"})] * 8
        self.assertEqual(self.order(), {"url": mock.ANY, "chain": "the chain"})

    def test_an_order_may_fail_without_a_reason(self):
        self.answers["/order"] = [(200, {"status": "invalid"})]
        self.assertNotIn("as an ACME server", self.order()["why"])

    def test_the_size_of_a_response_is_limited(self):
        self.answers["/chain"] = [(200, b"x" * (2**20 + more)) for more in (0, 1)]
        self.assertEqual(len(self.order()["chain"]), 2**20)
        self.assertIn("more than 1048576 bytes", self.order()["why"])

    @unittest.skipUnless(os.getuid() == 0 and "FAKEROOTKEY" not in os.environ, "needs root")
    def test_it_asks_as_nobody_and_without_keys_in_its_arguments(self):
        children = []

        def note_children():
            for process in Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    if f"PPid:\t{os.getpid()}\n" in (status := (process / "status").read_text()):
                        children.append((status, (process / "cmdline").read_text()))

        self.server.on_request, self.answers["/dir"] = note_children, [(200, {})]
        with self.assertRaisesRegex(Refusal, "is no ACME directory"), mock.patch.dict(os.environ, no_proxy="*"):
            Account(self.server.url + "/dir", "anna@a.test", self.key, "anna:c2VjcmV0").register()
        [(status, arguments)] = children
        self.assertIn("Uid:" + f"\t{pwd.getpwnam('nobody').pw_uid}" * 4, status)
        self.assertTrue(arguments.endswith("/client.py\0"), arguments)


if __name__ == "__main__":
    unittest.main()

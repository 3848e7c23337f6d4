# SPDX-License-Identifier: Apache-2.0
"""test_scripts.py FLEETCTL: what must not look like success to a script, or keep it waiting."""

import os
import sys
import unittest

import stub_api
import test_commands
from test_commands import PLAIN, CommandTest

PAGE = b"\n<html><head><TITLE>No\x1b way</TITLE></head><body><h1>sorry</h1></body></html>"


class Scripts(CommandTest):
    def setUp(self):
        super().setUp()
        self.cluster.add("a.service", PLAIN, "launched")

    def answer(self, begin, status, body, n_missing=0):
        """From now on, send this reply to requests whose first line begins so."""

        class Handler(stub_api.Handler):
            def intercept(self):
                if not self.requestline.startswith(begin):
                    return self.handle_any()
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                self.close_connection = True
                return self.wfile.write(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body) + n_missing, body))

            do_GET = do_POST = intercept

        self.stub.server.RequestHandlerClass = Handler

    def test_strict_refuses_unknown_units(self):
        end = "Error retrieving units: not all were found, so nothing was changed (--strict)\n"
        for command in ("stop", "unload", "destroy"):
            self.check(f"{command} --strict a b", err="Unit b.service does not exist.\n" + end + test_commands.SEE_UNITS, code=1)
            self.check(f"{command} --strict a b*", err="No unit matches b*\n" + end, code=1)
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "launched")
        self.check("destroy --strict a", out="Destroyed a.service\n")

    def test_logs_suggests_journal(self):
        self.assertIn("Use 'fleetctl journal UNIT'.\nRun", self.run_raw("logs", "a").stderr)

    def test_a_proxy_is_told_as_such(self):
        """Its 404 does not mean that the unit is gone, nor its 200 that a change was made."""
        for method, status, body in (("GET", 404, PAGE), ("GET", 502, b"No\x1b way\n"), ("POST", 200, PAGE), ("POST", 503, PAGE)):
            self.answer(method, status, body)
            done = self.run_raw("stop", "--no-block", "a")
            self.assertEqual((done.returncode, "<" in done.stderr), (1, False))
            self.assertIn(f'a proxy or another server answered at {self.stub.endpoint} instead of fleet, with HTTP {status} "No\\x1b way"; ', done.stderr)
            self.assertEqual(done.stderr.endswith("reaches fleetd\n"), status != 503, done.stderr)

    def test_replies_that_are_always_cut_short(self):
        self.answer("GET", 200, b'{"states":', n_missing=9)
        self.assertEqual(self.run_raw("list-units", "--request-timeout=1").returncode, 1)
        self.answer("POST /fleet/v1/wait", 200, b'{"name":"a.service","outcome":"waiting"}\n', n_missing=9)
        self.assertEqual(self.run_raw("stop", "a", "--request-timeout=0.4").returncode, 1)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

# SPDX-License-Identifier: Apache-2.0
"""The decisions of units/entry that need no machine."""

import email.utils
import os
import re
import sys
import time
import unittest
from pathlib import Path
from unittest import mock

FOLDER = Path(__file__).resolve().parents[3] / "units/entry"
sys.path.insert(0, str(FOLDER))
import settings  # noqa: E402
from acme import Cause, Refusal, read_refusal, read_retry_after  # noqa: E402
from common import Certificate, Failure  # noqa: E402
from keys import Unpacked, list_certificates  # noqa: E402
from local import globals_first  # noqa: E402
from pauses import DAY_S, Attempt  # noqa: E402

GOOD = {"ACME": "https://ca.test/dir", "EMAIL": "anna@shop.test", "PROBE": "yes", "TRUSTED": "", "PROXY": "no"}


def pauses_s(refusal, left_s=0, n_failures=12):
    attempt = Attempt()
    return [attempt.count_failure(refusal, left_s) for _ in range(n_failures)]


class Scripts(unittest.TestCase):
    def test_only_a_failed_validation_earns_the_long_pause(self):
        for cause in Cause:
            first, *_, last = pauses_s(Refusal("", cause))
            self.assertEqual((first, last), (300, DAY_S) if cause is Cause.VALIDATION else (2, 600), cause)

    def test_no_pause_outlasts_the_certificate(self):
        for cause in Cause:
            for retry_after_s in 0, DAY_S:
                self.assertEqual(max(pauses_s(Refusal("", cause, retry_after_s), left_s=1000)), 500)

    def test_the_authority_chooses_the_pause(self):
        for left_s in 0, 1000:
            self.assertEqual(set(pauses_s(Refusal("", Cause.BUSY, 900), left_s)), {900})
        for value, seconds in ("120", 120), (email.utils.formatdate(time.time() + 3600, usegmt=True), 3600), ("soon", 0), ("9" * 30, 7 * DAY_S):
            self.assertAlmostEqual(read_retry_after(f"HTTP/2 429\r\nRetry-After: {value}\r\n"), seconds, delta=30)

    def test_the_last_response_gives_the_cause(self):
        for status, body, cause in ((200, '{"status": "invalid", "error": {"detail": "refused"}}', Cause.VALIDATION),
                                    (200, '{"status": "invalid", "finalize": "x"}', Cause.OTHER),
                                    (200, '{"status": "pending", "challenges": [{"type": "new"}]}', Cause.UNKNOWN_CHALLENGE),
                                    (503, "<html>{", Cause.BUSY), (429, '{"status": 429}', Cause.OTHER)):
            trace = "".join(f"uacme: acme_post: HTTP headers:\nHTTP/2 {one[0]}\r\n\r\nuacme: acme_post: HTTP body:\n{one[1]}\n"
                            for one in ((200, '{"status": "valid"}'), (status, body)))
            self.assertEqual(read_refusal(trace).cause, cause, body)

    def test_each_variable_of_the_entry_is_checked(self):
        def read(**values):
            with mock.patch.dict(os.environ, GOOD | values):
                settings.read_authority()
                return settings.read_balancer()

        self.assertEqual(read(ACME="none", EMAIL="", TRUSTED="10.0.0.1, fd00::/8", PROXY="Yes"), {"ranges": ["10.0.0.1/32", "fd00::/8"], "sends_proxy": True})
        for name, value in (("ACME", "ca.test"), ("ACME", ""), ("EMAIL", ""), ("EMAIL", "anna"), ("EMAIL", "-a@b.test"), ("PROBE", "never"), ("PROXY", "yes"),
                            ("PROXY", "v2"), ("TRUSTED", "10.0.0.9/16"), ("TRUSTED", "cdn.test"), ("TRUSTED", "fe80::1%eth0")):
            with self.assertRaisesRegex(Failure, "^" + name):
                read(**{name: value})

    def test_an_incomplete_chain_gets_only_the_names_that_are_left(self):
        def one(name, names, has_chain=True, left_s=DAY_S):
            return Unpacked("entry." + name, Path(name), Certificate(names.split(), 0, time.time() + left_s, has_chain))

        usable = [one("own.bare", "a.test b.test x.w.test", False), one("own.wild", "*.w.test"), one("acme.a", "a.test"), one("acme.b", "b.test", left_s=-1),
                  one("acme.y", "y.w.test")]
        self.assertEqual(list_certificates(usable), ["own.wild", "acme.a", "own.bare b.test"])

    def test_global_sections_come_first_unless_they_are_conditional(self):
        conditional = b"backend b\n.if 0\nglobal\n three\n.endif\n"
        self.assertEqual(globals_first(b"global\n one\nbackend a\nglobal\n two\n" + conditional), b"global\n one\nglobal\n two\nbackend a\n" + conditional)

    def test_no_frontend_has_the_name_of_another_section(self):
        """HAProxy 3.3 refuses that."""
        names = re.findall(r"^(?:frontend|backend|defaults) (\S+)", (FOLDER / "haproxy.cfg").read_text(), re.MULTILINE)
        self.assertCountEqual(names, set(names))


if __name__ == "__main__":
    unittest.main()

# SPDX-License-Identifier: Apache-2.0
"""The decisions of units/entry that need no machine."""

import email.utils
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

FOLDER = Path(__file__).resolve().parents[3] / "units/entry"
sys.path.insert(0, str(FOLDER))
import control  # noqa: E402
import handover  # noqa: E402
import settings  # noqa: E402
from certificates import Keeper, Stored  # noqa: E402
from common import Certificate, Failure, normalize_pem, read_certificate  # noqa: E402
from copies import Copies  # noqa: E402
from keys import Unpacked, describe_not_yet_valid, list_certificates  # noqa: E402
from local import globals_first  # noqa: E402
from pauses import DAY_S, Attempt  # noqa: E402
from refusal import Cause, Refusal, read_retry_after  # noqa: E402
from sync import explain_silence, choose_claims, choose_delays, take_listing, update_proxy  # noqa: E402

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
            self.assertAlmostEqual(read_retry_after(value), seconds, delta=30)

    def test_only_an_entry_that_orders_needs_the_library(self):
        def without_packages(*words, **values):
            return subprocess.run([sys.executable, "-BS", *words], cwd=FOLDER, env=GOOD | values, capture_output=True, text=True).stderr

        self.assertIn("install python3-acme", without_packages("settings.py"))
        self.assertEqual(without_packages("settings.py", ACME="none"), "")
        self.assertEqual(without_packages("-c", "import certificates"), "")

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
        self.assertEqual(list_certificates(usable), ["own.wild *.w.test", "acme.a a.test", "own.bare b.test"])

    def test_a_certificate_serves_only_its_well_formed_alternative_names(self):
        names = [f"n{number}.test" for number in range(101)]
        own = Unpacked("entry.own.a", Path("a"), Certificate(["[::1]", "*", "!a.test", *names], 0, time.time() + DAY_S, True))
        self.assertEqual([line.split() for line in list_certificates([own])], [["a", *names[:100]], ["a", names[100]]])

    def test_a_certificate_that_is_not_valid_yet_is_reported_if_it_is_needed(self):
        valid, early = (Unpacked("entry.acme.a", Path("a"), Certificate(["a.test"], begins, 2**33, True)) for begins in (0, 2**32))
        self.assertRegex(describe_not_yet_valid([early], ["a.test"])[0], "entry.acme.a is not valid before 2106-02-07.* a.test has no other")
        self.assertEqual(describe_not_yet_valid([early, valid], ["a.test"]), [])
        self.assertEqual(describe_not_yet_valid([early], ["b.test"]), [])

    def test_a_certificate_needs_a_usage_for_servers_but_no_final_newlines(self):
        def read(usage):
            text = subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "-", "-subj", "/CN=a", "-addext",
                                   "subjectAltName=DNS:a.test", "-addext", "extendedKeyUsage=" + usage], check=True, capture_output=True).stdout
            with tempfile.NamedTemporaryFile(buffering=0) as file:
                file.write(normalize_pem(text.replace(b"-\n-", b"--").strip()))
                return read_certificate(Path(file.name))

        for usage in "clientAuth,serverAuth", "anyExtendedKeyUsage":
            self.assertEqual(read(usage).names, ["a.test"])
        with self.assertRaisesRegex(Failure, "not for servers"):
            read("clientAuth")

    def test_a_certificate_expires_with_its_issuer(self):
        with tempfile.TemporaryDirectory() as folder:
            for name, *flags in ("issuer", "-days", "1"), ("leaf", "-days", "30", "-CA", "issuer"):
                subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", name, "-out", name, "-subj", "/CN=" + name,
                                "-addext", "subjectAltName=DNS:a.test", *flags], cwd=folder, check=True, capture_output=True)
            leaf = Path(folder, "leaf")
            leaf.write_text(leaf.read_text() + Path(folder, "issuer").read_text().partition("END PRIVATE KEY-----\n")[2])
            self.assertAlmostEqual(read_certificate(leaf).expires, time.time() + DAY_S, delta=600)

    def test_a_bad_certificate_from_the_authority_is_not_stored(self):
        with mock.patch.dict(os.environ, GOOD):
            keeper = Keeper()
        keeper.stored = {"entry.acme.a.test": Stored("1", good := Certificate(["a.test"], 0, time.time() + DAY_S, True), True)}
        for issued in None, good._replace(names=["b.test"]), good._replace(expires=1):
            with mock.patch("certificates.parse", return_value=issued), mock.patch("certificates.call") as call, self.assertRaises(Refusal):
                keeper.order(mock.Mock(order=lambda _: b""), "a.test", Attempt())
            call.assert_not_called()

    def test_the_former_ordered_certificate_stays_on_the_disk(self):
        name, old = "entry.acme.a.test", {"version": "1", "key": "k"}
        state = {"delays": {}, "secrets": {name: old}, "former": {}, "domains": []}
        with mock.patch("sync.fetch_secret"), mock.patch("sync.decrypted_path"):
            take_listing(state, mock.Mock(versions={name: "2"}, domains=[]), "k")
        self.assertEqual(state["former"], {name: [old]})

    def test_the_files_of_a_crt_list_are_copied(self):
        with tempfile.TemporaryDirectory() as top, mock.patch.multiple("copies", PROXY=Path(top), DISK=Path(top, "disk"), MEMORY=Path(top, "memory")):
            config = f"bind :1 ssl crt-list {top}/list".encode()
            for name, text in ("a", "A"), ("b", "B"), ("list", f"{top}/a [ca-file {top}/b] a.test\n"):
                Path(top, name).write_text(text)
            Copies(config).save(but=[])
            for name in "a", "b", "list":
                Path(top, name).unlink()
                copies = Copies(config)
                lost = copies.list_choices()[0]
                used = Path(copies.substitute(config, lost).split()[-1].decode()).read_text()
                copies.save(but=lost)
                self.assertEqual([Path(path).read_text() for path in re.findall(r"/[^ \]]+", used)], ["A", "B"])

    def test_what_keeps_the_proxy_from_starting_is_reported(self):
        refused = mock.Mock(read_text=lambda **_: "[NOTICE] (1) : version\n[ALERT] (1) : cannot open /etc/lost")
        with mock.patch.multiple("sync", REFUSED=refused, explain_silence=list), mock.patch("proxy.ask", return_value=""):
            self.assertEqual(update_proxy()[0], ["the proxy cannot start or reload: cannot open /etc/lost"])

    def test_the_proxy_is_not_blamed_for_its_own_ports(self):
        for unit, n_findings in ("entry", 0), ("fleet-entry-temporary-320", 0), ("nginx", 2):
            with mock.patch("sync.run", return_value=b"activating\n"), mock.patch("proxy.find_listeners", return_value={142: "haproxy"}), \
                    mock.patch("builtins.open", mock.mock_open(read_data=f"0::/system.slice/{unit}.service\n")):
                self.assertEqual(len(explain_silence()), n_findings)

    def test_the_successor_of_an_own_certificate_is_ordered_in_time(self):
        with mock.patch.dict(os.environ, GOOD):
            keeper = Keeper()
        keeper.stored = {"entry.own." + host: Stored("1", Certificate([host], 0, time.time() + days * DAY_S, True), False)
                         for host, days in (("soon.test", 20), ("late.test", 22))}
        self.assertEqual(keeper.without_own(["soon.test", "late.test"], or_expiring=True), ["soon.test"])

    def test_a_domain_that_is_not_served_takes_nothing_new_and_loses_nothing(self):
        wide, api, deep = ({"domain": domain, "target": "t", "unit": "u"} for domain in ("a.test", "a.test/api", "a.test/api/2"))
        listed = [wide, api | {"within": "a.test"}, deep | {"within": "a.test/api"}]
        for former, chosen in ([wide], [wide]), ([wide, api], [wide, api]), ([], [wide, api, deep]):
            self.assertEqual(choose_claims(listed, former), chosen)

    def test_a_longer_stop_delay_outlasts_the_update_that_removes_it(self):
        claim = {"domain": "a.test", "target": "t", "unit": "u"}
        kept = choose_delays([claim], choose_delays([claim | {"stopDelayMs": 60000}], {}))
        self.assertEqual(kept["u"]["ms"], 60000)
        self.assertEqual(choose_delays([claim], kept), kept)
        with mock.patch("time.time", return_value=time.time() + DAY_S):
            self.assertEqual(choose_delays([claim], kept), {})

    def test_global_sections_come_first_unless_they_are_conditional(self):
        conditional = b"backend b\n.if 0\nglobal\n three\n.endif\n"
        self.assertEqual(globals_first(b"global\n one\nbackend a\nglobal\n two\n" + conditional), b"global\n one\nglobal\n two\nbackend a\n" + conditional)

    def test_transient_units_outlive_an_isolate_like_the_entry(self):
        for module, start in (control, control.order_stop_after_reload), (handover, handover.start_temporary):
            with mock.patch.object(module, "run") as run:
                start()
            self.assertIn("--property=IgnoreOnIsolate=yes", run.call_args.args)

    def test_the_temporary_proxy_gets_one_signal_to_stop(self):
        for workers, is_expected, n_signals in ([1, 1, 2, None, 3], True, 0), ([1, 2], False, 1):
            haproxy = mock.Mock(pid=2, poll=lambda: None)
            with mock.patch("subprocess.Popen", return_value=haproxy), mock.patch("proxy.current_worker", side_effect=workers), \
                    mock.patch.multiple(handover, make_command=mock.DEFAULT, expects_successor=mock.Mock(return_value=is_expected)):
                handover.serve_temporarily()
            self.assertEqual(haproxy.send_signal.call_count, n_signals)

    def test_no_frontend_has_the_name_of_another_section(self):
        """HAProxy 3.3 refuses that."""
        names = re.findall(r"^(?:frontend|backend|defaults) (\S+)", (FOLDER / "haproxy.cfg").read_text(), re.MULTILINE)
        self.assertCountEqual(names, set(names))


if __name__ == "__main__":
    unittest.main()

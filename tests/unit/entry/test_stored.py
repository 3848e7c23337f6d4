# SPDX-License-Identifier: Apache-2.0
"""The entry keeps the account and the certificates that each release has stored (tests/upgrade/stored/README.md)."""

import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "units/entry"))
import certificates  # noqa: E402
from common import OWN  # noqa: E402

SETTINGS = {"ACME": "https://10.77.0.254:14000/dir", "EMAIL": "admin@example.com", "PROBE": "yes"}


class Secrets(unittest.TestCase):
    def test_nothing_is_registered_or_ordered_again(self):
        folders = sorted((TOP / "tests/upgrade/stored").glob("*/entry"))
        self.assertTrue(folders)
        for folder in folders:
            with self.subTest(folder.parent.name), tempfile.TemporaryDirectory() as runtime, mock.patch.dict(os.environ, SETTINGS), \
                    mock.patch.multiple(certificates, RUNTIME=Path(runtime), STORED=Path(runtime, "stored"), PAUSES=Path(runtime, "pauses"),
                                        fetch_secret=mock.Mock(), decrypt=lambda name, _: (folder / name).read_bytes()):
                listing = mock.Mock(versions={path.name: "1" for path in folder.glob("entry.*")})
                keeper = certificates.Keeper()
                keeper.read_stored(listing)
                self.assertEqual(keeper.open_account(listing).thumbprint, (folder / "thumbprint").read_text())
                self.assertEqual([one.names for one in keeper.certificates(OWN).values()], [["own.test"]])
                with mock.patch("time.time", return_value=keeper.ordered("shop.test").begins + 60):
                    self.assertFalse(keeper.is_due("shop.test"))


if __name__ == "__main__":
    unittest.main()

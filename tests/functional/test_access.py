# SPDX-License-Identifier: Apache-2.0
"""The API over TLS: who gets in, and what is noted of it."""

from harness import service
from locked import LockedTest


class Access(LockedTest):
    def test_an_admin_starts_a_unit_from_the_workstation(self):
        self.desk.put_unit("web.service", service())
        self.assertIn("needs the role admin, but cert:otto has operate", self.fleetctl_as("otto", "start", "web").err)
        self.fleetctl_as("anna", "start", "web").ok()
        self.assertIn("web.service", self.curl_as("vera", "/fleet/v1/units").ok())

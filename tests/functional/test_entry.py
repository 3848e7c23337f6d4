# SPDX-License-Identifier: Apache-2.0
"""docs/guides/entry.md: Domain=, the entry with Debian's HAProxy and uacme, and UpdateOrder=start-first. tests/soak/entry sends 200 requests a second."""

import json
import shutil
import subprocess
import time

import tiers
from entry import FOLDER, OUTSIDE, Entry, make_brief_certificate, make_certificate
from harness import PREFIX, TOP, ClusterTest, let_pass, needs_etcd, wait_for
from joined import JoinedTest

RATE = 40
START_FIRST = "UpdateOrder=start-first"


class EntryTest(ClusterTest):
    """Begins with shop.test and chat.test, which have certificates."""

    ttl_s = 15

    def begin(self, *flags, **how):
        self.entry = Entry(self.cluster, **how)
        self.addCleanup(self.entry.close)
        self.addCleanup(self.remove_secrets)
        if not isinstance(self, JoinedTest):
            self.entry.share_key()
        self.entry.point("shop.test", "chat.test")
        self.entry.apply(*flags).ok()
        self.entry.publish("shop", 1, 8080, "Domain=Shop.test", START_FIRST).ok()
        self.entry.publish("chat", 1, 8081, "Domain=chat.test shop.test/api/").ok()
        return self.entry

    def remove_secrets(self):
        self.entry.fleetctl("destroy", "entry-certificates.service")
        for line in self.entry.fleetctl("secret", "list").ok().splitlines()[1:]:
            self.entry.fleetctl("secret", "remove", line.split()[0]).ok()

    def await_certificates(self):
        self.entry.wait_for_page("https://shop.test/", "shop 1")
        self.entry.wait_for_page("https://chat.test/", "chat 1")

    def status(self, url, *words, **how):
        return self.entry.curl(url, "-o", "/dev/null", "-w", "%{http_code}", *words, **how).out


class Serving(JoinedTest, EntryTest):
    n_machines = 2

    @tiers.smoke
    def test_two_domains_with_https_and_updates_that_lose_no_request(self):
        entry = self.begin()
        self.await_certificates()
        entry.wait_for_page("https://shop.test/", "shop 1", at=self.machines[0].address)
        self.assertEqual(entry.count_orders(), 2)
        self.assertIn("NIST CURVE: P-256", entry.certificate("shop.test", "-text"))
        self.check_routes()
        self.check_protocols()
        self.check_claims()
        self.check_keys_are_hidden()
        with entry.visitors(RATE, "shop.test", "chat.test") as outcome:
            self.check_updates()
        self.assertEqual(outcome["failures"], [])
        self.assertEqual(set(outcome["pages"]), {"shop 1", "shop 2"})
        self.assertGreater(outcome["echoes"], 0)
        self.assertEqual(entry.count_orders(), 2)

    def check_routes(self):
        for url, page in ("shop.test/api", "chat 1"), ("shop.test/api/x", "chat 1"), ("shop.test/apis", "shop 1"):
            self.assertEqual(self.entry.curl("https://" + url).ok(), page, url)
        self.assertEqual(self.entry.curl("https://shop.test/", "-H", "Host: SHOP.test.:443").ok(), "shop 1")
        redirect = self.entry.curl("http://shop.test/a?b", "-H", "Host: shop.test:80", "-w", "%{http_code} %{redirect_url}").ok()
        self.assertEqual(redirect, "308 https://shop.test/a?b")
        self.assertEqual([self.status("http://other.test/"), self.status("https://other.test/", "--insecure")], ["404", "404"])
        self.assertRegex(self.entry.fleetctl("list-endpoints").ok(), r"DOMAINS\nchat.* chat.test,shop.test/api\n".replace(" ", r"\s"))
        self.assertNotIn("DOMAINS", self.entry.fleetctl("list-endpoints", "--fields=name,unit,address,ports").ok())
        self.assertRegex(self.entry.fleetctl("why", "shop.service").ok(), r"Domain:? +https://shop.test\n")

    def check_protocols(self):
        entry = self.entry
        self.assertEqual(entry.curl("https://shop.test/", "-w", " %{http_version}").ok(), "shop 1 2")
        forged = [word for name in ("X-Forwarded-For", "x_forwarded-for", "X-Forwarded-Proto", "Forwarded", "X-Real-IP") for word in ("-H", name + ": forged")]
        headers = json.loads(entry.curl("https://shop.test/headers", *forged).ok())
        self.assertCountEqual([line for line in headers if "forw" in line or "forged" in line], ["x-forwarded-for: " + OUTSIDE, "x-forwarded-proto: https"])
        (entry.folder / "upload").write_bytes(bytes(20_000_000))
        self.assertEqual(entry.curl("https://shop.test/", "--data-binary", f"@{entry.folder}/upload").ok(), "20000000")
        self.assertEqual(self.status("https://shop.test/drop", "-d", "pay"), "502")
        self.assertEqual(entry.curl("https://shop.test/dropped", "-d", "").ok(), "1", "the client was not told to repeat it")
        self.assertEqual(self.status("https://shop.test/", "-H", "Cookie: " + "x" * 25_000), "200")
        with entry.spawn("curl", "-sN", "--max-time", "20", "-k", "-H", "Host: chat.test", f"https://{entry.door}/stream", stdout=subprocess.PIPE) as stream:
            self.assertEqual(stream.stdout.readline(), "first\n")
            entry.curl("https://chat.test/release").ok()
            self.assertEqual(stream.stdout.read(), "last\n")
        if self.machines[0].exec("ip", "-6", "address", "show", "lo").out:
            self.assertEqual(self.machines[0].exec("curl", "-sSk", "-H", "Host: shop.test", "https://[::1]/").ok(), "shop 1")

    def check_claims(self):
        entry = self.entry
        entry.write("thief", 1, 8082, "Domain=shop.test/api")
        self.assertIn("chat.service already has Domain=shop.test/api", entry.fleetctl("plan", "thief").err)
        self.assertIn("chat.service already has Domain=shop.test/api", entry.fleetctl("submit", "thief/thief.service").err)
        self.assertIsNone(self.cluster.record("unit/thief.service"))

    def check_keys_are_hidden(self):
        self.assertNotIn("PRIVATE KEY", self.cluster.etcdctl("get", PREFIX, "--prefix"))
        machine = self.machines[0]
        self.assertEqual(machine.exec("grep", "-rl", "PRIVATE KEY", "/var/lib/fleet-entry").out, "")
        for worker in machine.exec("pgrep", "-P", str(machine.main_pid("entry.service"))).ok().split():
            self.assertEqual(machine.exec("ps", "-o", "user=", worker).ok(), "haproxy\n")
            self.assertNotEqual(machine.exec("test", "-e", f"/proc/{worker}/root/run/fleet.sock").rc, 0)

    def check_updates(self):
        entry = self.entry
        before = entry.processes_of("shop")
        self.assertEqual(entry.publish("shop", "late", 8080, "Domain=shop.test", START_FIRST).rc, 1)
        wait_for(lambda: entry.processes_of("shop") == before, what="the old process runs alone")
        self.assertIn("started on another machine before the old copy stops", entry.publish("shop", 2, 8080, "Domain=shop.test", START_FIRST).ok())
        [(machine, _)] = entry.processes_of("shop")
        self.assertNotIn(machine, dict(before))
        entry.write("chat", 2, 8081, "Domain=chat.test")
        self.assertIn("with UpdateOrder=start-first, the new copy starts first", entry.fleetctl("plan", "chat").out)


@needs_etcd("it is long, so once is enough")
class Faults(EntryTest):
    n_machines = 2

    def test_doctor_names_what_keeps_a_domain_from_working(self):
        entry, (first, second) = self.begin(), self.machines
        self.await_certificates()
        wait_for(lambda: entry.fleetctl("doctor").rc == 0, 20, "doctor finds nothing")
        self.check_bad_names()
        self.check_own_certificates()
        self.check_validity()
        self.check_own_settings()
        self.check_renamed_service()

        [(home, _)] = entry.processes_of("shop")
        other = first if home is second else second
        other.exec("ip", "route", "add", "unreachable", home.address).ok()
        entry.wait_for_finding(f"the entry on {other.name}.*cannot reach {home.address} port 8080, an endpoint of shop")
        other.exec("ip", "route", "del", "unreachable", home.address).ok()

        second.exec("systemctl", "stop", "entry.service").ok()
        second.exec("systemd-run", "--unit=squatter", "python3", "-m", "http.server", "80").ok()
        entry.wait_for_finding(r"the entry on m2.*port 80 is taken by python3 \(PID")
        second.exec("systemctl", "stop", "squatter").ok()
        entry.apply().ok()

        entry.fleetctl("stop", "shop.service").ok()
        began = time.monotonic()
        self.assertEqual(self.status("https://shop.test/"), "503")
        self.assertGreater(time.monotonic() - began, 9, "the request was held")

        with entry.spawn("curl", "-sk", "--max-time", "20", "-H", "Host: shop.test", f"https://{entry.door}/", stdout=subprocess.PIPE) as held:
            wait_for(lambda: "@fleet-entry-hold" in second.exec("ss", "-Hx", "state", "established").out, what="the request is held")
            second.exec("systemctl", "reload", "entry.service").ok()
            entry.fleetctl("start", "shop.service").ok()
            self.assertEqual(held.stdout.read(), "shop 1", "it is answered after a reload")

    def check_bad_names(self):
        """One name leads nowhere, one is refused by the authority, and one record was not written by the API. A fourth name is not delayed."""
        entry = self.entry
        entry.host("curl", "-sf", "-d", '{"host":"refused.test","addresses":["127.0.0.1"]}', "http://127.0.0.1:8055/add-a").ok()
        entry.point("refused.test", "new.test")
        claim = {"domain": "evil.test\n    bind :81", "target": "_http._tcp.shop", "unit": "evil.service"}
        self.cluster.etcdctl("put", PREFIX + "domains/evil.service", json.dumps({"domains": [claim]}))
        entry.publish("more", 1, 8082, "Domain=nowhere.test refused.test new.test").ok()
        entry.wait_for_page("https://new.test/", "more 1")
        entry.wait_for_finding("nowhere.test has no certificate: http://nowhere.test/ cannot be reached")
        entry.wait_for_finding("refused.test has no certificate: .*connection refused; the next order is at")
        entry.wait_for_finding("leaves out the malformed domain")
        self.cluster.etcdctl("del", PREFIX + "domains/evil.service")
        [(keeper, _)] = entry.processes_of("entry-certificates")
        keeper.exec("systemctl", "restart", "entry-certificates.service").ok()
        entry.wait_for_finding("nowhere.test has no certificate: http")
        self.assertEqual(entry.count_orders(), 4, "the pause outlasts a restart")

    def check_own_certificates(self):
        entry, own = self.entry, self.entry.folder / "own.pem"
        proxies = entry.processes_of("entry")
        entry.admin.exec("fleetctl", "secret", "set", "entry.own.junk", stdin="junk").ok()
        text = make_certificate(own, "DNS:*.wild.test", "DNS:new.test")
        entry.admin.exec("fleetctl", "secret", "set", "entry.own.wild", stdin="\ufeff" + text.replace("\n", "\r\n")).ok()
        entry.point("a.wild.test")
        entry.publish("more", 1, 8082, "Domain=a.wild.test new.test").ok()
        for host in "a.wild.test", "new.test":
            entry.wait_for_page(f"https://{host}/", "more 1", authority=own)
        entry.wait_for_finding("cannot use the secret entry.own.junk: it is not a certificate")
        entry.admin.exec("fleetctl", "secret", "set", "entry.own.wild", stdin=text[:-100]).ok()
        entry.wait_for_finding("on m2.*cannot use the secret entry.own.wild")
        self.assertEqual(entry.curl("https://a.wild.test/", authority=own).ok(), "more 1", "the former value stays")
        for name in "junk", "wild":
            entry.fleetctl("secret", "remove", "entry.own." + name).ok()
        entry.wait_for_page("https://new.test/", "more 1")
        self.assertEqual(entry.processes_of("entry"), proxies)
        entry.fleetctl("destroy", "more.service").ok()
        wait_for(lambda: self.status("http://new.test/") == "404", what="the domain has gone with its unit")

    def check_validity(self):
        """An own certificate takes precedence only while it is valid, and nothing else changes at these moments."""
        entry, brief, begins = self.entry, self.entry.folder / "brief.pem", time.time() + 10
        entry.admin.exec("fleetctl", "secret", "set", "entry.own.brief", stdin=make_brief_certificate(brief, "shop.test", begins, begins + 15)).ok()
        while time.time() < begins - 1:
            self.assertEqual(entry.curl("https://shop.test/").ok(), "shop 1")
        entry.wait_for_page("https://shop.test/", "shop 1", authority=brief)
        entry.wait_for_page("https://shop.test/", "shop 1")
        entry.wait_for_finding("entry.own.brief expired at")
        entry.fleetctl("secret", "remove", "entry.own.brief").ok()

    def check_own_settings(self):
        entry, copy = self.entry, self.machines[0].root / "root/units/entry"
        proxies = entry.processes_of("entry")
        shutil.copytree(self.machines[0].root / FOLDER.lstrip("/"), copy)
        (copy / "local.cfg").write_text("no such keyword\n")
        self.assertEqual(entry.apply(folder="entry").rc, 1)
        (copy / "local.cfg").write_text("http-response set-header X-Own yes\r\nglobal\r\n    nbthread 1")
        entry.apply(folder="entry").ok()
        wait_for(lambda: "x-own: yes" in entry.curl("https://shop.test/", "-i").out, what="the header is set")
        self.assertEqual(entry.processes_of("entry"), proxies)

    def check_renamed_service(self):
        """The new one is slower to start than a request is held."""
        entry = self.entry
        (entry.admin.root / "root/units/chat/chat.service").unlink()
        entry.write("talk", 1, 8083, "Domain=chat.test", "[Service]", "ExecStartPre=sleep 15", folder="chat")
        with entry.visitors(RATE, "chat.test") as outcome:
            entry.fleetctl("apply", "--prune=all", "chat").ok()
            entry.wait_for_page("https://chat.test/", "talk 1")
        self.assertEqual(outcome["failures"], [])


class Outages(JoinedTest, EntryTest):
    n_machines = 2

    def test_it_serves_without_fleetd_and_boots_without_the_store(self):
        entry, (store, door) = self.begin(), self.machines
        entry.publish("shop", 1, 8080, "Domain=shop.test", "MachineMetadata=hostname=m2").ok()
        self.await_certificates()
        with entry.visitors(RATE, "shop.test", "chat.test") as outcome:
            door.end_daemon()
            door.exec("systemctl", "reload", "entry.service").ok()
            entry.wait_for_page("https://chat.test/", "chat 1")
            door.begin_daemon()
            store.end_daemon()
            wait_for(lambda: not entry.processes_of("entry-certificates"), 30, "the leases have ended")
        self.assertEqual(outcome["failures"], [])
        try:
            store.power_off()
            door.power_off()
            door.power_on()
            entry.wait_for_page("https://shop.test/", "shop 1")
        finally:
            store.power_on()
            self.cluster.wait_for_machines(self.machines, 60)
        entry.wait_for_page("https://chat.test/", "chat 1")
        self.assertEqual(entry.count_orders(), 2)


@needs_etcd("it takes any machine away")
class MovingAddress(EntryTest):
    n_machines = 3
    address = "10.77.9.9"

    def holders(self):
        return [machine for machine in self.cluster.running() if machine.exec("ip", "-o", "address", "show", "to", self.address).out]

    def test_the_address_leaves_a_dead_proxy_and_a_dead_machine(self):
        entry = self.begin(door=self.address)
        shutil.copytree(TOP / "units/examples/address", entry.admin.root / "root/units/address")
        entry.fleetctl("apply", "--var", "ADDRESS=" + self.address, "address").ok()
        entry.point("web.test")
        entry.publish("web", 1, 8082, "Domain=web.test", instances=3).ok()
        entry.wait_for_page("https://web.test/", "web 1", 60)

        [first] = self.holders()
        first.exec("systemctl", "kill", "--signal=STOP", "entry.service").ok()
        wait_for(lambda: len(self.holders()) == 1 and self.holders() != [first], what="the address has left the proxy that hangs")
        first.exec("systemctl", "kill", "--signal=CONT", "entry.service").ok()
        entry.wait_for_page("https://web.test/", "web 1")

        [second] = self.holders()
        with entry.visitors(RATE, "web.test") as outcome:
            let_pass(1)  # so that connections are open
            second.power_off()
            cut = time.time()
            wait_for(lambda: len(self.cluster.machine_ids()) == 2, 30, "its lease has ended")
        second.power_on()
        self.cluster.wait_for_machines(self.machines, 60)
        self.assertEqual([failure for failure in outcome["failures"] if failure["at"] > cut + 5], [])
        self.assertGreater(outcome["answered_at"], cut + 5)
        self.assertLess(outcome["gap_s"], 5)
        print(f"no page for {outcome['gap_s']:.1f} s; {len(outcome['failures'])} requests failed")

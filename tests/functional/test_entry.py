# SPDX-License-Identifier: Apache-2.0
"""docs/guides/entry.md: Domain=, the entry with Debian's HAProxy, and UpdateOrder=start-first. tests/soak/entry sends 200 requests a second."""

import json
import re
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import tiers
from doctor import beside_open_store
from entry import FOLDER, OUTSIDE, Entry, make_brief_certificate, make_certificate, make_chain
from harness import BUSY, PREFIX, TOP, ClusterTest, let_pass, needs_etcd, service, wait_for
from joined import JoinedTest

RATE = 40
CURL_RECEIVE_ERROR = 56
START_FIRST = "UpdateOrder=start-first\nStopDelay=3s"


class EntryTest(ClusterTest):
    """Begins with shop.test and chat.test, which have certificates."""

    ttl_s = 15

    def prepare(self, **how):
        self.entry = Entry(self.cluster, **how)
        self.addCleanup(self.entry.close)
        self.addCleanup(self.entry.remove_secrets)
        if not isinstance(self, JoinedTest):
            self.entry.share_key()
        return self.entry

    def begin(self, *flags, **how):
        self.prepare(**how)
        self.entry.point("shop.test", "chat.test")
        self.entry.apply(*flags).ok()
        self.entry.publish("shop", 1, 8080, "Domain=Shop.test", START_FIRST).ok()
        self.entry.publish("chat", 1, 8081, "Domain=chat.test shop.test/api/").ok()
        return self.entry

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
        self.check_counters()
        self.check_protocols()
        self.check_claims()
        self.check_keys_are_hidden()
        self.check_no_interpreter_stays()
        with entry.visitors(RATE, "shop.test", "chat.test") as outcome:
            self.check_updates()
        self.assertEqual(outcome["failures"], [])
        self.assertEqual(set(outcome["pages"]), {"shop 1", "shop 2"})
        self.assertGreater(outcome["echoes"], 0)
        self.assertEqual(entry.count_orders(), 2)

    def check_counters(self):
        def counts(word):
            page = self.machines[0].exec("curl", "-sS", "--unix-socket", "/run/fleet.sock", "http://fleet/metrics").ok()
            return {domain: int(n) for domain, n in re.findall(rf'fleet_entry_{word}_total{{domain="(.*)"}} (\d+)', page)}

        at = self.machines[0].address
        for host in "Shop.test", "chat.test", "other.test":
            self.entry.curl("https://shop.test/", "-H", f"Host: {host}", at=at)
        wait_for(lambda: set(counts("requests")) == {"shop.test", "chat.test"})
        before = counts("errors")
        self.assertEqual(self.status("https://chat.test/fail", at=at), "500")
        wait_for(lambda: counts("errors") == {**before, "chat.test": before["chat.test"] + 1})

    def check_routes(self):
        for url, page in ("shop.test/api", "chat 1"), ("shop.test/api/x", "chat 1"), ("shop.test/apis", "shop 1"):
            self.assertEqual(self.entry.curl("https://" + url).ok(), page, url)
            self.assertEqual(self.entry.curl(f"https://{url}/who", "-d", "").ok(), page.split()[0], "a POST is routed a second time")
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

    def check_no_interpreter_stays(self):
        for machine, pid in self.entry.processes_of("entry-sync") | self.entry.processes_of("entry-certificates"):
            self.assertRegex(machine.exec("readlink", f"/proc/{pid}/exe").ok(), "/fleet-entry-watch$")
            wait_for(lambda: machine.exec("pgrep", "-P", str(pid)).rc == 1, what="the script has ended")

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
        wait_for(lambda: beside_open_store(entry.fleetctl("doctor")).rc == 0, 20, "doctor finds nothing")
        self.check_bad_names()
        self.check_own_certificates()
        self.check_validity()
        self.check_own_settings()
        self.check_renamed_service()
        self.check_long_stop_delay()

        [(home, _)] = entry.processes_of("shop")
        other = first if home is second else second
        other.exec("ip", "route", "add", "unreachable", home.address).ok()
        entry.wait_for_finding(f"the entry on {other.name}.*cannot reach {home.address} port 8080, an endpoint of shop")
        other.exec("ip", "route", "del", "unreachable", home.address).ok()

        second.exec("systemctl", "stop", "entry.service").ok()
        second.exec("systemd-run", "--unit=squatter", "python3", "-m", "http.server", "80").ok()
        entry.wait_for_finding(r"the entry on m2.*port 80 is taken by python3 \(PID")
        second.exec("systemctl", "stop", "squatter").ok()
        entry.apply("--reset-var=LOCAL").ok()

        entry.fleetctl("stop", "shop.service").ok()
        began = time.monotonic()
        self.assertEqual(self.status("https://shop.test/"), "503")
        self.assertGreater(time.monotonic() - began, 9, "the request was held")

        with entry.spawn("curl", "-sk", "--max-time", "20", "-H", "Host: shop.test", f"https://{entry.door}/", stdout=subprocess.PIPE) as held:
            wait_for(lambda: "@fleet-entry-hold" in second.exec("ss", "-Hx", "state", "established").out, what="the request is held")
            second.exec("systemctl", "reload", "entry.service").ok()
            entry.fleetctl("start", "shop.service").ok()
            self.assertEqual(held.stdout.read(), "shop 1", "it is answered after a reload")

    def check_long_stop_delay(self):
        """The only copy is replaced in place, and takes no requests for longer than they are usually held."""
        entry = self.entry
        entry.publish("slow", 1, 8089, "Domain=chat.test/late", "StopDelay=14s").ok()
        entry.wait_for_page("https://chat.test/late", "slow 1")
        with ThreadPoolExecutor() as pool:
            update = pool.submit(entry.publish, "slow", 2, 8089, "Domain=chat.test/late")
            pages = set()
            wait_for(lambda: pages.add(entry.curl("https://chat.test/late", "--max-time", "40").out) or "slow 2" in pages, 60, "the new copy answers")
            update.result().ok()
        self.assertLessEqual(pages, {"slow 1", "slow 2"})
        entry.fleetctl("destroy", "--no-block", "slow.service").ok()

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
        entry.host("curl", "-sf", "-d", '{"host":"refused.test"}', "http://127.0.0.1:8055/clear-a").ok()
        entry.apply("--var", "EMAIL=corrected@example.com").ok()
        entry.wait_for_page("https://refused.test/", "more 1")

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
        wait_for(lambda: "entry.acme.a.wild.test" in entry.fleetctl("secret", "list").ok(), what="its successor is ordered meanwhile, as the guide says")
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
        self.assertIn("it has no rules, and would replace yours", entry.apply().err)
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


class Authorities(JoinedTest, EntryTest):
    n_machines = 1

    def test_a_busy_authority_with_a_binding_and_an_unknown_challenge(self):
        key = "c2l4dGVlbiBieXRlcyBvZiBhIGtleSBmb3IgdGhlIHRlc3Q"
        entry, hosts = self.prepare(bindings={"anna": key}), ["a.test", "b.test", "c.test"]
        with open(entry.folder / "orders", "w") as log:
            entry.spawn("python3", TOP / "tests/functional/entry_authority.py", OUTSIDE, entry.folder / "pebble.pem", stdout=log)
        entry.point(*hosts)
        entry.apply("--var", f"ACME=https://{OUTSIDE}:14001/dir").ok()
        entry.publish("shop", 1, 8080, "Domain=a.test").ok()
        entry.wait_for_finding("a.test has no certificate: the authority needs an external account binding")
        entry.set_secret("entry.eab", f"anna:{key}=\n")
        entry.wait_for_page("https://a.test/", "shop 1", 60)
        first_s, second_s, *_ = map(float, (entry.folder / "orders").read_text().split())
        self.assertGreaterEqual(second_s - first_s, 5, "Retry-After")
        entry.publish("shop", 1, 8080, "Domain=" + " ".join(hosts)).ok()
        for host in hosts:
            entry.wait_for_page(f"https://{host}/", "shop 1", 60)
        self.assertEqual(entry.count_accounts(), 1)

        entry.set_secret("entry.own.bare", make_chain(entry.folder, "a.test")[0])
        entry.wait_for_finding("the chain in the secret entry.own.bare is incomplete")
        self.assertEqual(entry.curl("https://a.test/").ok(), "shop 1")


class OwnCertificateTest(JoinedTest, EntryTest):
    """All names are below example.com, as in the guide. m1 is the entry."""

    n_machines = 2

    def setUp(self):
        super().setUp()
        self.door = self.machines[0]
        entry = self.prepare(door=self.door.address)
        entry.authority = entry.folder / "root.pem"
        entry.set_secret("entry.own.all", "".join(make_chain(entry.folder, "*.example.com")))
        self.apply().ok()

    def apply(self, *variables, **how):
        resets = (f"--reset-var={name}" for name in {"LOCAL", "TRUSTED", "PROXY"} - {one.split("=")[0] for one in variables})
        return self.entry.apply(*(f"--var={one}" for one in ("ACME=none", "EMAIL=", "MACHINES=hostname=m1", *variables)), *resets, **how)

    def journal(self):
        return self.door.exec("journalctl", "-o", "cat", "-u", "entry.service").ok()


class Settings(OwnCertificateTest):
    def test_recipes_balancers_and_kinds_of_services(self):
        self.entry.publish("shop", 1, 8080, "Domain=*.example.com", instances=2).ok()
        self.entry.publish("api", 1, 8081, "Domain=api.example.com shop.example.com/api").ok()
        self.entry.wait_for_page("https://api.example.com/", "api 1")
        self.check_wildcard()
        self.check_overlap()
        self.check_log()
        self.check_recipes()
        self.check_balancer()
        self.check_closed_ports()
        self.check_own_sections()
        self.check_lost_files()
        self.check_https_and_grpc()

    def apply_rules(self, text):
        (self.door.root / "root/local.cfg").write_text(text)
        return self.apply("LOCAL=/root")

    def forwarded(self, url, *words):
        return sorted(line for line in json.loads(self.entry.curl(url + "/headers", *words).ok()) if "forw" in line)

    def check_wildcard(self):
        self.assertEqual(self.entry.curl("http://any.example.com/", "-L").ok(), "shop 1")
        self.assertEqual(self.entry.curl("https://any.example.com/", "-d", "four").ok(), "4")
        self.assertEqual([self.status(f"https://{host}/", "-k") for host in ("example.com", "a.b.example.com")], ["404", "404"])

    def check_overlap(self):
        """A service gets a part of another's domain when it first serves, and then keeps it."""
        entry, urls = self.entry, ("https://big.example.com/", "https://api.example.com/big")
        entry.write("big", 1, 8082, "Domain=big.example.com api.example.com/big big.test")
        entry.fleetctl("submit", "big/big.service").ok()
        wait_for(lambda: self.status("http://big.test/") == "308", what="the entry knows the unit")
        self.assertEqual([entry.curl(url).ok() for url in urls], ["shop 1", "api 1"])
        entry.fleetctl("start", "big.service").ok()
        for url in urls:
            entry.wait_for_page(url, "big 1")
        entry.fleetctl("destroy", "big.service").ok()

    def check_log(self):
        self.assertEqual(self.status("https://api.example.com/fail"), "500")
        self.assertEqual(self.status("https://shop.example.com/drop", "-d", ""), "502")
        wait_for(lambda: 'status=502 host="shop.example.com" service=shop method=POST' in self.journal(), what="the error is logged")
        self.assertIn(f'status=500 host="api.example.com" service=api method=GET path="/fail" client={OUTSIDE}', self.journal())
        self.assertNotRegex(self.journal(), "status=[234]")

    def check_recipes(self):
        entry, proxies = self.entry, self.entry.processes_of("entry")
        recipes = re.search(r"(?s)```haproxy\n(.*?)```", (TOP / "docs/guides/entry.md").read_text())[1]
        hashed = entry.host("openssl", "passwd", "-5", "secret").ok().strip()
        rules = "http-request replace-path ^/api(/.*) \\1\n" + recipes.replace("$5$...", hashed)
        self.apply_rules(rules).ok()
        self.assertEqual(entry.processes_of("entry"), proxies)
        self.assertEqual(entry.curl("https://www.example.com/a?b", "-w", "%{redirect_url}").ok(), "https://example.com/a?b")
        self.assertEqual(self.status("https://office.example.com/", "-H", "X-Forwarded-For: 192.0.2.7"), "403")
        for host in "admin.example.com", "Admin.example.com.", "admin.example.com:443":
            for version in "--http1.1", "--http2":
                self.assertEqual(self.status("https://admin.example.com/", version, "-H", "Host: " + host), "401")
            self.assertIn(f'"host: {host}"', entry.curl("https://admin.example.com/headers", "--http1.1", "-u", "anna:secret", "-H", "Host: " + host).ok())

        self.assertIn("x-fleet-path: /api/headers", entry.curl("https://shop.example.com/api/headers").ok())
        self.assertEqual(entry.curl("https://shop.example.com/api/").ok(), "api 1")
        # Only shop has dropped a request.
        self.assertEqual(entry.curl("https://shop.example.com/api/dropped", "-d", "").ok(), "0")
        self.assertIn("1", {entry.curl("https://shop.example.com/dropped", "-d", "", "-H", "X-Fleet-Path: /api").ok() for _ in range(4)})

        def places(*words):
            return {entry.curl("https://shop.example.com/where", *words).ok() for _ in range(4)}

        self.assertEqual(len(places()), 2)
        self.assertEqual(len(places("-b", entry.folder / "cookies", "-c", entry.folder / "cookies")), 1)
        forgotten = self.entry.apply("--var=ACME=none", "--var=MACHINES=hostname=m1")
        self.assertEqual(forgotten.rc, 1, forgotten)
        self.assertIn("LOCAL would return to its default", forgotten.err)

    def check_balancer(self):
        secure = "-H", "X-Forwarded-Proto: https"
        claims = *secure, "-H", "X-Forwarded-For: 203.0.113.1, 192.0.2.7, 198.51.100.1", "-H", "X-Forwarded-Port: 443"
        self.assertEqual(self.apply("LOCAL=/root", "TRUSTED=cdn").rc, 1)
        self.apply("LOCAL=/root", f"TRUSTED={OUTSIDE},198.51.100.0/24").ok()
        wait_for(lambda: self.status("http://shop.example.com/", *secure) == "200", what="there is no redirect loop")
        for url in "http://office.example.com", "https://office.example.com":
            self.assertEqual(self.forwarded(url, *claims), ["x-forwarded-for: 192.0.2.7", "x-forwarded-port: 443", "x-forwarded-proto: https"])
        self.assertEqual([self.status("http://shop.example.com/"), self.status("http://admin.example.com/", *secure)], ["308", "401"])
        for sent, client in ("[2001:db8::7]:5123", "2001:db8::7"), ("unknown", "0.0.0.0"), ("unknown, 198.51.100.1", "0.0.0.0"):
            self.assertIn("x-forwarded-for: " + client, self.forwarded("https://shop.example.com", "-H", "X-Forwarded-For: " + sent))
        for scheme, status in ("http", "308"), ("https", "403"):
            stranger = self.machines[1].exec("curl", "-ski", "-H", "Host: office.example.com", *claims, f"{scheme}://{self.door.address}/").ok()
            self.assertEqual(stranger.split()[1], status)

        self.apply("LOCAL=/root", f"TRUSTED={OUTSIDE}", "PROXY=yes").ok()
        wait_for(lambda: self.status("http://shop.example.com/", "--haproxy-protocol") == "308", what="port 80 takes the PROXY protocol")
        client = f"""import socket, ssl
plain = socket.create_connection(("{self.door.address}", 443), 10)
plain.sendall(b"PROXY TCP4 192.0.2.9 192.0.2.1 1000 443\\r\\n")
secure = ssl._create_unverified_context().wrap_socket(plain)
secure.sendall(b"GET /headers HTTP/1.0\\r\\nHost: office.example.com\\r\\nX-Forwarded-For: 203.0.113.1\\r\\n\\r\\n")
print(secure.makefile().read())"""
        self.assertIn('"x-forwarded-for: 192.0.2.9"', self.entry.host("python3", "-c", client).ok())
        self.apply("LOCAL=/root").ok()
        wait_for(lambda: self.status("http://shop.example.com/", *secure) == "308", what="nobody is trusted")

    def check_closed_ports(self):
        for text, why in (("frontend own from entry\n bind :80\n", "cannot bind port 80,"), ("frontend own from entry\n bind :8080\n", "taken by python3"),
                          ("disabled\n", "does not answer on port 443")):
            self.assertEqual(self.apply_rules(text).rc, 1, text)
            self.assertIn(why, self.journal())
            wait_for(lambda: self.status("https://admin.example.com/") == "401", what="the former rules are in force")
        self.apply_rules(f"tcp-request connection reject unless {{ src {OUTSIDE} }}\nfrontend own from entry\n bind :81\n").ok()
        self.door.exec("systemctl", "reload", "entry.service").ok()

    def check_own_sections(self):
        self.assertEqual(self.apply_rules("defaults service-later\n timeout server 1m\n").rc, 1, "it lacks `from services`")
        self.apply_rules("use_backend old if { hdr(host) old.example.com }\nuse_backend _http._tcp.gone if { path /gone }\n"
                         "backend old\n server old ipv4@localhost:8080\n"
                         f"defaults service-api from services\n http-request deny if {{ src {OUTSIDE} }}\n").ok()
        self.assertEqual(self.entry.curl("https://old.example.com/").ok(), "shop 1")
        self.assertEqual([self.status("https://api.example.com/", *words) for words in ((), ("-d", "x"))], ["403", "403"])

    def check_lost_files(self):
        banned, rule = self.door.root / "etc/banned", "http-request deny if { src -f /etc/banned }\n"
        self.assertEqual(self.apply_rules(rule).rc, 1)
        for machine in self.machines:
            (machine.root / "etc/banned").write_text(OUTSIDE + "\n")
        self.apply_rules(rule).ok()
        banned.unlink()
        self.door.exec("sh", "-c", "systemctl stop entry && systemctl start entry").ok()
        self.assertEqual(self.status("https://shop.example.com/"), "403")
        wait_for(lambda: "/etc/banned" in str(self.entry.fleetctl("doctor")), 30, "doctor names the file")
        for text, status in ("192.0.2.1/99\n", "403"), ("192.0.2.1\n", "200"):
            banned.write_text(text)
            self.door.exec("systemctl", "reload", "entry").ok()
            self.assertEqual(self.status("https://shop.example.com/"), status)

    def check_https_and_grpc(self):
        entry, here = self.entry, "MachineMetadata=hostname=m1"
        make_certificate(self.door.root / "root/site.pem", "DNS:inside")
        entry.write("safe", "tls", 8443, "Port=", "Port=https:8443", "HealthCheck=tcp", "Domain=safe.example.com", here)
        (self.door.root / "root/units/safe/kv.service").write_text(service(
            "/usr/bin/etcd --data-dir /root/kv --listen-client-urls http://0.0.0.0:8379 --advertise-client-urls http://127.0.0.1:8379 "
            "--listen-peer-urls http://127.0.0.1:8380", fleet_lines=["Port=grpc:8379", "HealthCheck=tcp", "Domain=kv.example.com", here]))
        entry.fleetctl("apply", "safe").ok()
        self.apply().ok()
        entry.wait_for_page("https://safe.example.com/", "safe tls")
        self.assertEqual(entry.curl("https://safe.example.com/", "-d", "four").ok(), "4")

        entry.point("kv.example.com")
        (self.door.root / "root/root.pem").write_text(entry.host("openssl", "x509", "-in", entry.authority).ok())
        etcdctl = "etcdctl", "--endpoints=https://kv.example.com:443", "--cacert=/root/root.pem", "--command-timeout=20s"
        wait_for(lambda: self.door.exec(*etcdctl, "put", "key", "value").rc == 0, what="a gRPC call is answered")
        self.assertIn("value", self.door.exec(*etcdctl, "watch", "--rev=1", "key", "--", "sh", "-c", "kill $PPID").out, "a stream in both directions")

        entry.fleetctl("stop", "kv.service").ok()
        self.door.exec("systemd-run", "--unit=held", "-p", "StandardOutput=file:/root/held", *etcdctl, "put", "key", "later").ok()
        wait_for(lambda: "@fleet-entry-hold" in self.door.exec("ss", "-Hx", "state", "established").out, what="the call is held")
        self.door.exec("systemctl", "reload", "entry.service").ok()
        entry.fleetctl("start", "kv.service").ok()
        wait_for(lambda: (self.door.root / "root/held").read_text().endswith("OK\n"), what="it is answered after a reload")


class Connections(OwnCertificateTest):
    def test_requests_in_a_reload_a_stop_and_a_power_cut(self):
        self.home = self.machines[1]
        self.publish("shop", 8080)
        self.check_replaced_proxy()
        self.check_routes_by_host()
        self.check_new_rules()
        self.check_restart()
        self.check_stop()
        self.check_dead_machine()

    def publish(self, name, port):
        self.entry.publish(name, 1, port, f"Domain={name}.example.com", "MachineMetadata=hostname=m2").ok()
        self.entry.wait_for_page(f"https://{name}.example.com/", name + " 1")

    def begin_long_request(self, send):
        marker = self.home.root / "run/site-waits"
        marker.unlink(missing_ok=True)
        send("GET /wait")
        wait_for(marker.exists, what="the service has the request")

    def check_replaced_proxy(self):
        """Another service gets the port that the replaced process knows."""
        with self.entry.kept_connection("shop.example.com") as (send, receive):
            send("GET /")
            self.assertEqual(receive(), "200 shop 1")
            self.door.exec("systemctl", "reload", "entry.service").ok()
            self.publish("shop", 8081)
            self.publish("other", 8080)
            send("GET /")
            self.assertEqual(receive(), "200 shop 1")

    def check_routes_by_host(self):
        """No domain has a path or a wildcard here, so the proxy has its short rules."""
        self.entry.publish("other", 1, 8080, "Domain=other.example.com www.example.com", "MachineMetadata=hostname=m2").ok()
        self.entry.wait_for_page("https://www.example.com/", "other 1")
        for sent, name, unit in ("shop", "shop", "shop"), ("www", "www", "other"), ("Other", "other", "other"):
            self.assertEqual(self.status("https://shop.example.com/fail", "--http1.1", "-H", f"Host: {sent}.example.com"), "500")
            wait_for(lambda: f'status=500 host="{name}.example.com" service={unit} method=GET' in self.journal(), what=sent + " is logged")
        self.assertEqual([self.status("https://shop.example.com/", "--http1.1", "-H", "Host: " + host) for host in ("shop.example.com/x", "x")], ["400", "404"])
        self.assertEqual(self.status("https://shop.example.com/", *(f"-HX-{i}: 1" for i in range(200)), "-H", "Host: x", "--http1.1"), "404")

    def check_new_rules(self):
        """A kept connection of a replaced process passes the present rules, once, and with the client's address."""
        marks = f"tcp-request connection reject unless {{ src {OUTSIDE} }}\nhttp-request add-header X-Rule %[src]-%[ssl_fc]-"
        for rules, expected in (marks + "a\n", [OUTSIDE + "-1-a"]), (marks + "b\n", [OUTSIDE + "-1-b"]), ("", []):
            with self.entry.kept_connection("shop.example.com") as (send, receive):
                send("GET /")
                receive()
                (self.door.root / "root/local.cfg").write_text(rules)
                self.apply("LOCAL=/root").ok()
                send("GET /headers")
                self.assertEqual(re.findall(r'x-(?:rule|forwarded-for): ([^"]*)', receive()), [*expected, OUTSIDE])

    def check_restart(self):
        entry, before = self.entry, self.entry.processes_of("entry")
        with entry.visitors(RATE, "shop.example.com") as outcome:
            with entry.kept_connection("other.example.com") as (send, receive):
                self.begin_long_request(send)
                # The restart comes during a reload.
                self.door.exec("sh", "-ec", "systemctl reload --no-block entry.service; systemctl restart --no-block entry.service").ok()
                wait_for(lambda: self.door.show("entry.service", "SubState") == "stop", what="the old proxy is stopping")
                self.assertEqual(entry.curl("https://shop.example.com/slow/5").ok(), "shop 1")
                self.assertEqual(entry.curl("https://shop.example.com/", "-d", "four").ok(), "4")
                entry.curl("https://other.example.com/release").ok()
                self.assertEqual(receive(), "200 released")
            wait_for(lambda: self.door.show("entry.service", "ActiveState") == "active", 30, "the new proxy runs")
            self.door.exec("systemctl", "reload", "entry.service").ok()
        self.assertEqual(outcome["failures"], [])
        self.assertNotEqual(entry.processes_of("entry"), before)
        wait_for(lambda: self.units_on_port(443) == {"entry.service"}, what="the temporary proxy has given up the port")
        wait_for(lambda: not self.door.exec("systemctl", "list-units", "--no-legend", "fleet-entry-temporary-*").ok(), what="the temporary proxy has ended")

    def units_on_port(self, port):
        pids = re.findall(r"pid=(\d+)", self.door.exec("ss", "-Htlnp", f"sport = :{port}").ok())
        return {(self.door.root / f"proc/{pid}/cgroup").read_text().strip().rpartition("/")[2] for pid in pids}

    def check_stop(self):
        """The stop also removes the decrypted certificates, as a boot does."""
        entry = self.entry
        entry.set_secret("entry.own.all", make_chain(entry.folder, "*.example.com")[0])
        entry.wait_for_finding("the chain in the secret entry.own.all is incomplete")
        with entry.kept_connection("other.example.com") as (send, receive), entry.kept_connection("shop.example.com") as (send_idle, receive_idle):
            send_idle("GET /")
            receive_idle()
            self.begin_long_request(send)
            self.door.exec("systemctl", "stop", "--no-block", "entry.service").ok()
            wait_for(lambda: entry.curl("https://shop.example.com/").rc == 7, what="the port is closed")
            let_pass(3)  # the request lasts into the second phase of the stop
            entry.host("curl", "-sf", f"http://{self.home.address}:8080/release").ok()
            self.assertEqual(receive(), "200 released")
            wait_for(lambda: self.door.show("entry.service", "ActiveState") == "inactive", 10, "an idle connection does not delay the stop")
        self.apply().ok()
        entry.wait_for_page("https://shop.example.com/", "shop 1")

    def check_dead_machine(self):
        with self.entry.kept_connection("shop.example.com") as (send, receive), self.entry.kept_connection("shop.example.com") as (send_late, receive_late):
            self.begin_long_request(send)
            send_late("GET /")
            self.assertEqual(receive_late(), "200 shop 1")
            try:
                self.home.power_off()
                cut_s = time.monotonic()
                send_late("GET /")
                self.assertNotIn("TimeoutError", (receive(), receive_late()))
                self.assertLess(time.monotonic() - cut_s, 20 * BUSY)
            finally:
                self.home.power_on()
                self.cluster.wait_for_machines(self.machines, 60)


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

    def check_reset(self, entry):
        """keepalived removes the address as it ends, while a client waits for an answer."""
        [holder] = self.holders()
        with ThreadPoolExecutor() as pool:
            request = pool.submit(entry.curl, "https://web.test/wait", "--http1.1", "--max-time", "40")
            wait_for(lambda: any((machine.root / "run/site-waits").exists() for machine in self.machines), what="the request has arrived")
            holder.exec("systemctl", "kill", "--kill-who=main", "address.service").ok()
            self.assertEqual(request.result().rc, CURL_RECEIVE_ERROR, request.result())
        entry.wait_for_page("https://web.test/", "web 1")

    def test_the_address_leaves_a_dead_proxy_and_a_dead_machine(self):
        entry = self.begin(door=self.address)
        example = "/usr/share/doc/fleet/examples/address"
        self.assertEqual(entry.fleetctl("apply", "--var", "ADDRESS=" + self.machines[1].address, example).rc, 1)
        entry.fleetctl("apply", "--var", f"ADDRESS={self.address}/16", example).ok()
        entry.point("web.test")
        entry.publish("web", 1, 8082, "Domain=web.test", instances=3).ok()
        entry.wait_for_page("https://web.test/", "web 1", 60)
        self.check_reset(entry)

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

        entry.apply("--var", "TRUSTED=0.0.0.0/0", "--var", "PROXY=yes").ok()
        for machine in self.machines:
            wait_for(lambda: entry.host("curl", "-s", "--max-time", "1", f"http://{machine.address}/").rc != 0, 30, "it expects the PROXY protocol")
        for machine in self.machines:
            machine.exec("systemctl", "restart", "address.service").ok()
        wait_for(self.holders, 30, "the check of keepalived needs no PROXY protocol")

        entry.fleetctl("stop", "address.service").ok()
        wait_for(lambda: not self.holders(), what="the address is released")
        for machine in self.machines:
            self.assertIn(machine.address, machine.exec("ip", "-o", "address").ok())

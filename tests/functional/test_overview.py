# SPDX-License-Identifier: Apache-2.0
"""What is going on, as people see it: fleetctl events, top in a real terminal (tmux), and ui in a real browser."""

import json
import os
import re
import time

from browser import Browser
from harness import TTL_S, ClusterTest, service, wait_for

MARKUP = "<img src=x onerror=document.title=1>"
ESCAPE, ESCAPE_SHOWN = "\x1b[2J", r"\x1b[2J"
PAGE = "http://127.0.0.1:8800"


def wait_match(read, pattern):
    def matches():
        assert (found := re.search(pattern, text := read(), re.MULTILINE)), text
        return found

    return wait_for(matches, what=pattern)


class Watching(ClusterTest):
    """The operator works on m1."""

    def background(self, name, *command):
        """Run a command until the test ends. Return a function that reads its output."""
        home = self.machines[0]
        home.exec("systemd-run", "--collect", "--service-type=exec", f"--unit={name}", "-p", f"StandardOutput=truncate:/run/{name}.out", *command).ok()
        self.addCleanup(home.exec, "systemctl", "stop", name)
        return (home.root / f"run/{name}.out").read_text

    def crash(self, unit):
        self.machines[0].exec("systemctl", "kill", "--signal=KILL", "--kill-whom=main", unit).ok()


class Events(Watching):
    n_machines = 2
    ttl_s = TTL_S

    def test_events_tell_the_story_once_across_a_restart(self):
        m1, m2 = self.machines
        output = self.background("events", "fleetctl", "events", "-f")
        wait_match(output, r" m2 +has joined$")
        self.cluster.start({"a.service": service(), "b.service": service()}).ok()
        moved, stays = ("a", "b") if m2.is_active("a.service") else ("b", "a")
        m1.exec("systemctl", "restart", "fleet").ok()
        self.crash(f"{stays}.service")
        wait_match(output, "^Resumed")
        wait_match(output, rf" {stays}.service +failed on m1")
        m2.power_off()

        lost = wait_match(output, r"^(\d+) +\w+ \d+ [\d:]+ +m2 +is lost$")[1]
        wait_match(output, rf" {moved}.service +running on m1$")
        for line in ("asked to start", "placed on m2", "moved to m1: m2 is gone"):
            self.assertEqual(len(re.findall(rf" {moved}.service +{line}", output())), 1, output())

        later = [json.loads(line) for line in m1.fleetctl("events", f"--after={lost}", "-o", "json", moved).ok().splitlines()]
        self.assertEqual({event["name"] for event in later}, {f"{moved}.service"})
        self.assertGreater(later[0]["revision"], int(lost))
        self.cluster.etcdctl("compact", later[-1]["revision"])
        self.assertIn("is not in the store's history", m1.fleetctl("events", f"--after={lost}").err)
        self.assertRegex(m1.fleetctl("top").ok(), rf"\nUNIT .*\n{stays}.service +m1 +failed .*\n{moved}.service +m1 +running")
        wait_match(lambda: m1.fleetctl("top").ok(), r"\A1 machine +1 lost (?s:.*)^m2 .* lost ")


class Overviews(Watching):
    n_machines = 1

    def test_top_in_a_terminal(self):
        def tmux(*words):
            return self.machines[0].exec("tmux", *words).ok()

        def screen():
            return tmux("capture-pane", "-p")

        self.cluster.start({"a.service": service(), "b.service": service()}).ok()
        tmux("new-session", "-d", "-x", 160, "-y", 24, 'was=$(stty -g); fleetctl top && [ "$was" = "$(stty -g)" ] && echo as it was; cat')
        self.addCleanup(tmux, "kill-server")
        wait_match(screen, r"^a.service +m1 +running.*\nb.service +m1 +running")
        self.crash("b.service")
        wait_match(screen, r"^b.service +m1 +failed.*\na.service +m1 +running")

        self.cluster.put_unit("odd.service", service(fleet_lines=[f"MachineMetadata=disk={ESCAPE}"]))
        self.cluster.fleetctl("start", "--no-block", "odd.service").ok()
        tmux("send-keys", "/odd", "Enter")
        wait_match(screen, rf"^UNIT .*\nodd.service +- +unplaced .*{re.escape(ESCAPE_SHOWN)}.*\n\n")
        tmux("send-keys", "q")
        wait_match(screen, r"\Aas it was\s*\Z")

    def test_a_global_service_that_has_ended_is_not_taken_for_a_job(self):
        home = self.machines[0]
        job = service("/bin/true", service_lines=["Type=oneshot"], fleet_lines=["Global=true"])
        self.cluster.start({"daemon.service": service(fleet_lines=["Global=true"]), "job.service": job}).ok()
        home.exec("systemctl", "kill", "daemon.service").ok()
        wait_match(lambda: home.fleetctl("top").ok(), r" 1 unsettled +0 active +1 inactive(?s:.*)^daemon.service +m1 +ended .*\njob.service +m1 +ended")

    def open_page(self):
        home = self.machines[0]
        url = wait_match(self.background("ui", "fleetctl", "ui", "--port=8800"), r"^http://\S+#\w{32}$")[0]
        browser = Browser(["nsenter", "-n", "-t", str(home.lab.pid("machine", home.name))])
        self.addCleanup(browser.close)
        browser.open(url)
        browser.wait_text("#hint", "No units yet")
        return browser, url.partition("#")[2]

    def test_the_page_shows_a_failure_and_text_as_text(self):
        """How long the failure may take to show is PAGE_WITHIN_S in the environment; without it, a busy host has its time."""
        browser, _ = self.open_page()
        self.cluster.start({"web.service": service(description=MARKUP + ESCAPE, service_lines=[f"ExecStartPre=/bin/sh -c 'echo \"said {MARKUP}\"; sleep 1'"])}).ok()
        browser.wait_text("#counts", "1 active")
        began = time.monotonic()
        self.crash("web.service")
        browser.wait_text("#problems", "failed on m1")
        self.assertLess(time.monotonic() - began, float(os.environ.get("PAGE_WITHIN_S", "inf")))

        browser.click("#problems button")
        browser.wait_text("#journal", "status=9/KILL")
        browser.wait_text("#journal", f"said {MARKUP}")
        browser.wait_text("#unit-news", "running on m1")
        browser.wait_text("#versions", f"Description={MARKUP}")
        browser.wait_text("#why", "asked to start by")
        self.assertEqual(browser.text("#description"), MARKUP + ESCAPE_SHOWN)
        self.assertEqual(browser.evaluate("[document.images.length, document.title]"), [0, "1 unit failing · fleet"])

        self.machines[0].end_daemon()
        self.addCleanup(self.machines[0].begin_daemon)
        browser.wait_text("#alarm", "Out of date since")
        browser.wait_text("#unit-alarm", "Out of date since")
        self.machines[0].begin_daemon()
        browser.wait_text("#headline", "1 unit failing")
        self.assertEqual(browser.exceptions, [])

    def test_the_page_groups_instances_and_has_a_timeline(self):
        home = self.machines[0]
        browser, _ = self.open_page()
        self.cluster.put_unit("worker@.service", service())
        self.cluster.fleetctl("start", "worker@{1..3}").ok()
        self.crash("worker@2.service")
        browser.wait_text("#groups", "worker@* 2/3")
        self.assertNotIn("worker@1", browser.text("#groups"))
        browser.click("#groups .group")
        wait_match(lambda: browser.text("#groups"), r"worker@2.service\s+failed on m1[^@]+worker@1.service\s+running on m1")

        # The chart has only what the history has.
        browser.evaluate("document.getElementById('match').value = 'worker@2'")
        browser.wait_text("#groups-title", "1 unit")
        browser.wait_text("#chart", "Requests")
        browser.click("#chart > button:nth-of-type(2)")
        browser.wait_text("#news-title", "Requests")
        wait_match(lambda: browser.text("#news"), r"\Aworker@2.service\s[^@]+asked to start by \S+\s*\Z")
        wait_for(lambda: browser.evaluate("document.querySelector('[data-row=failures] button').title").count("worker@2.service: failed on m1"))
        browser.click("[data-row=failures] button")
        wait_match(lambda: browser.text("#news"), r"\Aworker@2.service\s[^@]+failed on m1")
        browser.wait_text("#machines", "Memory")

        home.exec("systemctl", "kill", "--signal=STOP", "ui").ok()
        try:
            wait_for(lambda: re.match("Out of date since .*: fleetctl ui does not answer", browser.text("#alarm")), 20)
        finally:
            home.exec("systemctl", "kill", "--signal=KILL", "ui").ok()
        browser.wait_text("#alarm", "fleetctl ui has ended")
        self.assertEqual([browser.text("#headline"), browser.exceptions], ["Out of date", []])

    def test_both_show_a_set_with_its_release_and_its_failed_update(self):
        home = self.machines[0]
        browser, _ = self.open_page()
        home.exec("tmux", "-L", "sets", "new-session", "-d", "-x", 160, "-y", 24, "fleetctl top").ok()
        self.addCleanup(home.exec, "tmux", "-L", "sets", "kill-server")
        folder = home.root / "root/units/shop"
        folder.mkdir(parents=True)
        (folder / "fleet.set").write_text("shop\nPROGRAM=\n")
        (folder / "web@.service").write_text(service("{{PROGRAM}} infinity", fleet_lines=["Instances=2", "Port=800%i", "PortCheck=false", "Domain=shop.test"]))

        def screen():
            return home.exec("tmux", "-L", "sets", "capture-pane", "-p").ok()

        self.cluster.start({"other.service": service()}).ok()
        home.fleetctl("apply", "--var", "PROGRAM=/bin/sleep", "shop").ok()
        wait_match(lambda: browser.text("#groups"), r"\Aset shop\s+release 1: PROGRAM=/bin/sleep\s+shop.test\s+web@\* 2/2[^@]+no set\s+other.service")
        wait_match(screen, r"^set shop +release 1: PROGRAM=/bin/sleep +shop.test\n\+ web@\* 2/2 .*\nno set\nother.service")

        self.assertEqual(home.fleetctl("apply", "--var", "PROGRAM=/bin/false", "shop").rc, 1)
        wait_match(lambda: browser.text("#problems"), r"\Aset shop\s+update stopped\s+update \d+ \(fleetctl apply .*\) has failed; last error: web@")
        browser.wait_text("#headline", "1 update stopped")
        wait_match(screen, r"^set shop +update stopped +release 1: PROGRAM=/bin/sleep +update \d+ .* has failed")

        home.fleetctl("apply", "--var", "PROGRAM=/usr/bin/sleep", "shop").ok()
        browser.wait_text("#headline", "All is well")
        wait_match(screen, r"^set shop +release 3: PROGRAM=/usr/bin/sleep +shop.test$")
        home.fleetctl("restart", "other").ok()
        self.assertNotIn("update", wait_match(lambda: home.fleetctl("events", "other").ok(), r"(?s).*asked to restart.*running.*")[0])
        past = [json.loads(line) for line in home.fleetctl("events", "-o", "json", "other").ok().splitlines()]
        self.assertEqual(len({event.get("hash") or event["content"] for event in past if event["event"] in ("requested", "state")}), 1, past)
        for command in "status", "journal", "why", "events", "list-services", "list-units", "cat":
            self.assertIn("web@", home.fleetctl(command, "web@*").ok(), command)
        self.assertEqual(home.fleetctl("history", "web@*").ok(), home.fleetctl("history", "web@.service").ok())
        for command in "why", "history", "rollback":
            self.assertRegex(home.fleetctl(command, "shop").err, r"for the set, run: fleetctl \S+ --set=shop")

        # The heading does not claim that a release runs where it does not.
        self.assertIn("--set=shop", home.fleetctl("list-services", "shop").err)
        home.fleetctl("scale", "web@*=2").ok()
        home.fleetctl("rollback", "web@2").ok()
        wait_match(screen, r"^set shop +release 3: PROGRAM=/usr/bin/sleep \(other versions in web@.service\) +shop.test\n\+ web@\* 2/2 +mixed ")
        home.fleetctl("apply", "--canary=1", "--var", "PROGRAM=/bin/../bin/sleep", "shop").ok()
        wait_match(lambda: browser.text("#problems"), r"\Aset shop\s+update stopped\s+update \d+ .* after its canaries")
        browser.wait_text("#groups", "mixed: 1 of 2 updated")

        # A domain is a filter, and goes with the last instance that has it.
        home.exec("tmux", "-L", "sets", "send-keys", "/shop.test", "Enter").ok()
        wait_for(lambda: "web@*" in (text := screen()) and "other.service" not in text, what="only the domain's set is shown")
        (folder / "web@.service").write_text(service(fleet_lines=["Instances=2", "Port=800%i", "PortCheck=false", "Domain=n%i.shop.test"]))
        home.fleetctl("apply", "--var", "PROGRAM=none", "shop").ok()
        wait_match(screen, r"^set shop .*n2.shop.test")
        home.fleetctl("scale", "web@*=1").ok()
        wait_match(screen, r"^set shop .* n1.shop.test$")
        self.assertEqual(browser.exceptions, [])

    def test_the_page_serves_no_stranger(self):
        def status(url, *words):
            return self.machines[0].exec("curl", "-so", "/dev/null", "-w", "%{http_code}", url, *words).out

        browser, token = self.open_page()
        key = ("-H", f"Fleet-Token: {token}")
        self.assertEqual(status(f"{PAGE}/overview", *key), "200")
        self.assertEqual(status(f"{PAGE}/overview", *key, "-X", "POST"), "405")
        self.assertEqual(status(f"{PAGE}/fleet/v1/units", *key), "404")
        self.assertEqual(status(f"http://{self.machines[0].address}:8800/"), "000")
        for path in ("overview", "unit", "journal", "timeline", "why"):
            for words in ((), ("-H", "Fleet-Token: " + "0" * 32), (*key, "-H", "Host: 127.0.0.1.example:8800"), (*key, "-H", "Origin: http://127.0.0.1:8801")):
                self.assertEqual(status(f"{PAGE}/{path}", *words), "403", words)
        with self.assertRaisesRegex(AssertionError, "TrustedHTML"):
            browser.evaluate("document.body.innerHTML = '<b>'")

        # The same script on the page, and on one of another origin that even knows the token.
        reads = f"""Promise.all(["cors", "no-cors"].map(mode =>
            fetch("{PAGE}/overview", {{mode, headers: {{"Fleet-Token": "{token}"}}}}).then(reply => reply.status, () => "nothing")))"""
        self.assertEqual(browser.evaluate(reads), [200, 403])
        self.background("other", "python3", "-m", "http.server", "--bind=127.0.0.1", "--directory=/etc/fleet", 8801)
        wait_for(lambda: status("http://127.0.0.1:8801/") == "200")
        browser.open("http://127.0.0.1:8801/")
        self.assertEqual(browser.evaluate(reads), ["nothing", "nothing"])

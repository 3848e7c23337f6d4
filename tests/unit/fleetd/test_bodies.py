# SPDX-License-Identifier: Apache-2.0
"""test_bodies.py FLEETD: what the body of a request costs a real daemon. It prints the figures of docs/reference/limits.md."""

import contextlib
import http.client
import itertools
import json
import re
import socket
import unittest
from pathlib import Path

from test_program import FLEETD
from test_settings import DaemonTest

MAX_BYTES = 4 << 20
IS_SANITIZED = b"__asan_init" in Path(FLEETD).read_bytes()
SCALE = 16 if IS_SANITIZED else 1  # a sanitized daemon is not measured, so it gets smaller bodies
UNIT_BYTES = ((1 << 20) - 200) // SCALE
NAMES = {"{machine}": "a" * 32, "{hash}": "a" * 40, "{id}": "a" * 12, "{revision}": "1", "{what}": "preview", "{name}": "a.service"}
OPTION = '{"name":"A","section":"B"}'
MISSING_SECRET = '{"section":"X-Fleet","name":"SecretVersion","value":"none 1"}'  # fails the last check before the write


def routes():
    """Return the method and path of every row of the table, and whether it has a JSON body."""
    rows = (Path(__file__).resolve().parents[3] / "api/route-list.h").read_text().split("\nROUTE(")[1:]
    for row in rows:
        path, name, method = re.match(r'"(.*?)", "(.*?)", HTTP_(\w+)', row).groups()
        yield method, path + NAMES.get(name, name), ".request = {" in row


def fill(n_bytes, head, item, tail):
    return head + ",".join([item] * ((n_bytes - len(head + tail)) // (len(item) + 1))) + tail


def bad_bodies(n_bytes):
    """Yield a name, the routes that keep most of the body, and the body. The first ones are over the budget. The others stay within it, and are
    wrong only at their end."""
    yield "empty objects", ["/wait"], fill(n_bytes, '{"x":[', "{}", "]}")
    yield "an array of them", ["/machines"], fill(n_bytes, "[", "{}", "]")
    yield "numbers", ["/units"], fill(n_bytes, '{"units":[', "0", "]}")
    yield "members", ["/wait"], "{" + ",".join(f'"{i:05x}":{{}}' for i in range(n_bytes // 11 - 1)) + "}"
    yield "levels", ["/wait"], fill(n_bytes, '{"x":[', "[" * 2000 + "]" * 2000, "]}")
    yield "unfinished", ["/units/a.service"], fill(n_bytes, '{"options":[', OPTION, "")
    yield "options", ["/units/a.service"], fill(n_bytes, '{"options":[', "{}".ljust(23), ",0]}")
    yield "units", ["/units", "/wait"], fill(n_bytes, '{"state":"gone","units":[', '{"name":"a","by":"a"}'.ljust(23), ",0]}")
    yield "contents", ["/releases/a.service"], fill(n_bytes, '{"contents":[', '{"options":[{}]}'.ljust(47), ",0]}")
    yield "names", ["/sets/a.service"], fill(min(n_bytes, 1 << 20), '{"created":[', '"a.path"', ",0]}")
    yield "changes", ["/machines"], fill(n_bytes, "[", '{"op":"remove","path":"/a/metadata/b"}', ",0]")
    yield "states", ["/units"], fill(n_bytes, '{"terse":true,"units":0,"states":[{"why":"' + "a" * 2000 + '"},', "{}".ljust(23), "]}")
    yield "escapes", ["/units/a.service"], '{"name":"' + "\\n" * (n_bytes // 2 - 8) + '"'


def unit(number, options):
    return f'{{"name":"u{number}.service","desiredState":"inactive","options":[{options}]}}'


def option(section, name, value):
    return json.dumps({"section": section, "name": name, "value": value}, separators=",:")


def repeated(section, name, piece, n_bytes):
    """One option whose value repeats the piece."""
    return option(section, name, piece * (n_bytes // len(piece)))


def small_units(n, members=""):
    return ",".join(f'{{"name":"{i:03x}.path"{members}}}' for i in range(n))


def refused_units(n_bytes):
    """Yield a name, options of at most that size once printed, and a part of the refusal that shows how far fleetd has come."""
    for shape, options in (
        ("short options", fill(n_bytes, "", '{"section":"A"}'.ljust(23) + "," + '{"section":"B"}'.ljust(23), "")),
        ("lines", repeated("A", "", "\n=", n_bytes)),
        ("lines that fleet reads", repeated("Container", "", "\nPod=", n_bytes)),
        ("sections", repeated("A", "", "\n[]\n=", n_bytes)),
        ("a long section", repeated("A" * 4000, "", "\n=", 16 << 10)),
        ("words", repeated("Unit", "Requires", "a ", n_bytes // 4)),
        ("names", option("Unit", "After", " ".join(f"{i:x}.path" for i in range(n_bytes // 40)))),
        ("names with specifiers", option("Unit", "After", " ".join(f"%p{i:x}.path" for i in range(4096)))),
        ("specifiers", repeated("Unit", "After", "%n ", 48 << 10)),
    ):
        yield shape, options + "," + MISSING_SECRET, "does not have version 1"
    for name, word in ("Conflicts", "a "), ("MachineOf", "a "), ("MachineMetadata", "a=b "):
        yield name, option("X-Fleet", name, '"" ' + word * (n_bytes // 8) + '""'), "maximum of 256 values"


def refused_requests(n_bytes):
    """Yield requests that fleetd decodes before it refuses them."""
    for shape, options, refusal in refused_units(n_bytes):
        yield shape, "PUT", "/units/" + "a" * 190 + ".service", f'{{"options":[{options}]}}', refusal
    lines = repeated("A", "", "\n=", n_bytes // 4)
    bad_line, too_large = option("A", "", "\n["), repeated("A", "", "\n=", 1 << 20)
    yield "a conflict", "PUT", "/units/a.service", f'{{"replaces":"none","options":[{lines}]}}', "created it meanwhile"
    yield "a bad line", "PUT", "/units/b.service", f'{{"options":[{lines},{bad_line}]}}', "end of section"
    yield "too large", "PUT", "/units/b.service", f'{{"options":[{too_large}]}}', "larger than"
    yield "too large to print", "PUT", "/units/a.service", f'{{"desiredState":"inactive","options":[{repeated("A", "", "x", 3 << 20)}]}}', "larger than"
    yield "a wait", "POST", "/wait", f'{{"state":"gone","units":[{small_units(4095)},{{"name":"a"}}]}}', "must contain"
    release = '{"outcome":"failed","serial":2,"releases":[{"number":1,"outcome":"failed"}],"contents":['
    yield "a release", "PUT", "/releases/a", fill(n_bytes, release, '{"options":[{}]}'.ljust(47), "]}"), "have changed"
    changes = ",".join(f'{{"op":"add","path":"/a/metadata/{i:03x}","value":"{"a" * 4000}"}}' for i in range(400))
    yield "metadata", "PATCH", "/machines", f"[{changes}]", "more than one transaction"


class Bodies(DaemonTest):
    def send(self, method, path, body):
        with contextlib.closing(http.client.HTTPConnection("fleet")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(self.manager.api_path)
            connection.request(method, "/fleet/v1" + path, body.encode(), {"Content-Type": "application/json"})
            reply = connection.getresponse()
            return reply.status, reply.read().decode() if reply.status >= 400 else ""

    def memory_bytes(self, name):
        return 1024 * int(re.search(name + r":\s*(\d+)", Path(f"/proc/{self.manager.daemon.pid}/status").read_text())[1])

    def units_of_leader(self):
        return int(re.search(r"\nfleet_engine_units (\d+)", self.manager.get("/metrics")[2])[1])

    def reset_peak(self):
        Path(f"/proc/{self.manager.daemon.pid}/clear_refs").write_text("5")

    def peak_bytes(self):
        """The peak without the daemon's code, whose pages the daemon loads and drops at times of its own."""
        return self.memory_bytes("VmHWM") - self.memory_bytes("RssFile")

    def measure(self, before, method, path, body):
        """Return the status, the text of a refusal, and by how much the peak has exceeded `before`, an earlier RssAnon."""
        code_bytes = self.memory_bytes("RssFile")
        self.reset_peak()
        status, text = self.send(method, path, body)
        cost = self.peak_bytes() - before
        if self.memory_bytes("RssFile") < code_bytes:  # the peak may include the dropped code
            return self.measure(before, method, path, body)
        return status, text, cost

    def test_a_refused_body_costs_little_on_every_route(self):
        self.start()
        self.submit("a.service")
        table = [row for row in routes() if row[:2] != ("DELETE", "/units/a.service")] + [("DELETE", "/units/b.service", False)]
        self.assertGreater(sum(is_json for _, _, is_json in table), 15)
        # One baseline for all: memory that an earlier body has left behind must not hide the cost of a later one.
        before = self.memory_bytes("RssAnon")
        for n_bytes in (16 << 10, 128 << 10) if IS_SANITIZED else (16 << 10, 128 << 10, MAX_BYTES):
            worst = 0
            for i, (shape, keepers, body) in sorted(enumerate(bad_bodies(n_bytes)), key=lambda row: len(row[1][2])):
                for method, path, is_json in table:
                    if i > 0 and (not is_json or (n_bytes == MAX_BYTES and path not in keepers)):
                        continue
                    status, text, cost = self.measure(before, method, path, body)
                    worst = max(worst, cost)
                    what = f"{shape} of {n_bytes} bytes, {method} {path}: {status} {text}"
                    if is_json and i < 5 and n_bytes >= 128 << 10 and "/drains" not in path and "/reboots" not in path:
                        self.assertEqual(status, 413, what)
                    if not IS_SANITIZED:
                        self.assertLessEqual(cost, 10 * len(body) + 2e6, what)
            print(f"refused, {n_bytes >> 10} KiB: {worst / 1e6:.1f} MB")

    def expect_refusal(self, before, request, extra_bytes=0):
        shape, method, path, body, refusal = request
        with self.subTest(shape):
            _, text, cost = self.measure(before, method, path, body)
            print(f"refused late, {shape}, {len(body) >> 10} KiB: {cost / 1e6:.1f} MB")
            self.assertIn(refusal, text)
            if not IS_SANITIZED:
                self.assertLessEqual(cost, 10 * len(body) + 2e6 + extra_bytes)

    def test_a_body_that_is_refused_late_costs_little(self):
        self.start()
        self.submit("a.service")
        before = self.memory_bytes("RssAnon")
        for request in refused_requests(UNIT_BYTES):
            # What an earlier body has left behind must neither hide the cost of this one, nor count against it.
            if not IS_SANITIZED and self.memory_bytes("RssAnon") > before + 300e3:
                self.end()
                self.start()
                before = self.memory_bytes("RssAnon")
            self.expect_refusal(before, request)

    def test_a_refused_batch_costs_little_for_each_unit(self):
        n = 4096 // SCALE
        new = small_units(n - 1, ',"options":[{}]')
        for shape, units, refusal in ("new units", new + "," + unit(1, MISSING_SECRET), "does not have"), ("stored units", small_units(n), "must provide"):
            self.start(disable_engine="yes")
            self.expect_refusal(self.memory_bytes("RssAnon"), (shape, "POST", "/units", f'{{"units":[{units}]}}', refusal), n * 1000)
            if shape == "new units":
                self.assertEqual(self.send("POST", "/units", f'{{"units":[{new}]}}'), (204, ""))
            self.end()

    def test_the_densest_valid_bodies_are_within_the_budget(self):
        names = [f"{a}{b}.path" for a, b in itertools.product("abcdefgh", range(9000))]
        lines = repeated("X-Fleet", "", "\n=", UNIT_BYTES * 7 // 8)  # three of them fill a body, and the leader keeps this section
        three = ",".join(unit(i, lines + "," + option("A", "", str(i))) for i in range(3))
        for what, method, path, body, status in (
            ("short options", "POST", "/units", '{"units":[' + unit(1, fill(MAX_BYTES // SCALE - 100, "", OPTION, "")) + "]}", 204),
            ("4,096 units", "POST", "/units", '{"units":[' + ",".join(unit(i, fill(940, "", OPTION, "")) for i in range(4096 // SCALE)) + "]}", 204),
            ("options inside values", "POST", "/units", f'{{"units":[{three}]}}', 204),
            ("one such unit", "PUT", "/units/u1.service", unit(1, lines), 201),
            ("a set", "PUT", "/sets/a", json.dumps({"created": names}, separators=",:"), 204),
            ("a wait", "POST", "/wait", json.dumps({"state": "gone", "units": [{"name": name} for name in names[:4096]]}, separators=",:"), 200),
            ("metadata", "PATCH", "/machines", json.dumps([{"op": "add", "path": "/a/metadata/b", "value": {"value": "c"}}] * 4096), 204),
        ):
            with self.subTest(what):
                self.start(etcd_key_prefix=f"/{len(body)}/")
                self.becomes(self.leads, True)
                before = self.memory_bytes("RssAnon")
                self.reset_peak()
                self.assertEqual(self.send(method, path, body), (status, ""))
                # The leader parses each content, maybe after the reply.
                self.becomes(self.units_of_leader, body.count('"desiredState"'))
                print(f"valid, {what}, {len(body) >> 10} KiB: {(self.peak_bytes() - before) / 1e6:.1f} MB")
                self.end()

    def test_a_large_body_is_read_like_a_small_one(self):
        self.start()
        options = [{"section": "Service", "name": "Environment", "value": f'A={i}"é\\t\U0001f600' * (i % 3)} for i in range(2000)]
        body = {"x": [[1.5, None], {"y": []}], "desiredState": "inactive", "options": options, "z": [True]}
        for name, style in ("a", {"indent": "\t"}), ("b", {"ensure_ascii": False, "separators": ",:"}):
            self.assertEqual(self.send("PUT", f"/units/{name}.service", json.dumps(body, **style)), (201, ""))
            stored = self.get(f"units/{name}.service")["options"]
            self.assertEqual([option.get("value", "") for option in stored], [option["value"] for option in options])
        text = json.dumps(body)
        for end in "[True]}", "[true,]}", "[,true]}", "[true true]}", "[true],}", "[true]} x", "[true]}\0", '["\t"]}', '["\\u0000"]}', "[01]}", "[true]":
            self.assertEqual(self.send("PUT", "/units/c.service", text.replace("[true]}", end))[0], 400, end)
        # The record of the cluster keeps members that fleetd does not know, and needs the whole tree for that.
        self.assertEqual(self.send("PUT", "/cluster/1", json.dumps({"epoch": 1, "x": [1000] * 5000}))[0], 413)


if __name__ == "__main__":
    unittest.main()

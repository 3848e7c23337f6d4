# SPDX-License-Identifier: Apache-2.0
"""test_mishaps.py FLEETCTL [--write]: plays each scene once for every request that it takes, and lets that request go wrong. What
follows is compared with mishaps.txt: further requests (>), output (1, 2) and the exit code. --write writes the file instead; after an
intended change, do that, and read the difference."""

import io
import itertools
import os
import pathlib
import shutil
import sys
import unittest

import stub_api
import test_commands
from request_test import IDS, UNITS, WAIT, RequestTest, hash_of
from test_commands import GLOBAL, PLAIN

EXPECTED = pathlib.Path(__file__).with_name("mishaps.txt")
NEW, BAD = "[Service]\nExecStart=/bin/new\n", "[Stub]\nOutcome=failed\n"
NEEDS_G, TIMER = "[Unit]\nRequires=g.service\n", "[Timer]\nOnCalendar=daily\n"

# The command; for each unit its contents in the cluster, oldest first, its file in the folder f, and other members that it has.
SCENES = [
    ("apply --set=s --prune f", {"w@1": ([PLAIN], NEW), "w@2": ([PLAIN], NEW), "old": ([PLAIN], None, {"set": "s"}),
                                 "same": ([PLAIN], PLAIN, {"set": "s"})}),
    ("apply f", {"a": ([PLAIN], NEW + BAD), "b": ([PLAIN], NEW + BAD), "c": ([PLAIN], NEW + "[Unit]\nAfter=a.service\n")}),
    ("apply f", {"w@1": ([PLAIN], NEW + BAD), "w@2": ([PLAIN, NEW + BAD], NEW + BAD), "w@3": ([], NEW + BAD)}),
    ("apply f", {"a": ([PLAIN], NEW + NEEDS_G), "g": ([], GLOBAL), "t": ([PLAIN], NEW), "t.timer": ([], TIMER), "x@": ([], PLAIN)}),
    ("apply f", {"a": ([PLAIN], NEW + NEEDS_G), "g": ([GLOBAL], GLOBAL + NEW)}),
    ("apply f", {"g": ([PLAIN], GLOBAL + "[Stub]\nOutcome=failed-once\n")}),
    ("rollback a", {"a": ([PLAIN, NEW], None)}),
    ("start --replace --parallel=2 f/g", {"g": ([GLOBAL, GLOBAL + PLAIN], GLOBAL + NEW, {"former": hash_of(GLOBAL), "upto": IDS[0]})}),
    ("start --replace f/g", {"g": ([GLOBAL], GLOBAL + BAD)}),
    ("start --replace f/w@ f/w@1 f/w@2", {"w@": ([PLAIN], NEW), **{"w@" + i: ([PLAIN], None) for i in "123"}}),
    ("start --healthy-for=1 f/g f/h f/a", {"a": ([], PLAIN), "g": ([], GLOBAL), "h": ([], GLOBAL)}),
    ("restart *", {"a": ([PLAIN], None), "b": ([PLAIN], None)}),
    ("unload a g", {"a": ([PLAIN], None), "g": ([GLOBAL], None)}),
    ("destroy *", {"a": ([PLAIN], None), "b": ([PLAIN], None)}),
]


def describe_unit(unit):
    members = dict(unit, options=unit.get("options") and stub_api.digest(unit["options"]), name=None, by=None, leftDown="".join(unit.get("leftDown", [])))
    return " ".join([unit["name"], *("%s=%.4s" % member for member in sorted(members.items()) if member[1])])


def describe(request):
    method, path, body = request
    if not body:
        return "%s %s" % (method, path.removeprefix("/fleet/v1/").partition("?")[0])
    if "units" not in body:
        return "%s %s%s" % (method, path.removeprefix("/fleet/v1/"), " failed" if body.get("failed") else "")
    words = ["%s=%s" % member for member in sorted(body.items()) if member[1] and member[0] != "units"]
    return "%s: %s" % (" ".join(["set" if path == UNITS[1] else "wait", *words]), ", ".join(map(describe_unit, body["units"])))


def in_order(requests):
    """Requests about single units are sent side by side, and may arrive in any order."""
    runs = itertools.groupby(requests, lambda request: ("/units/" in request[1] or "/versions/" in request[1]) and request[0])
    return [request for is_parallel, run in runs for request in (sorted(run) if is_parallel else run)]


class Requests(list):
    """A wait asks for the time that is left, which is less on a busy host."""

    def append(self, request):
        if request[2] and request[2].get("timeoutMs"):
            request[2]["timeoutMs"] += -request[2]["timeoutMs"] % 60000
        super().append(request)


class Handler(stub_api.Handler):
    """Spoils the request that `server.mishap` names. A wait is answered in one piece, so that its outcomes arrive together."""

    def mishap(self):
        request, number, kind = self.server.mishap
        requests = [other for other in self.server.cluster.requests if other[:2] == (self.command, self.path)]
        return kind if requests[-1] == request and requests.count(request) == number else None

    def answer(self, cluster, url, body, trouble):
        return self.fail(500, "no") if self.mishap() == "refused" else super().answer(cluster, url, body, trouble)

    def wait(self, *arguments):
        connection, self.wfile = self.wfile, io.BytesIO()
        super().wait(*arguments)
        reply, self.wfile = self.wfile.getvalue(), connection
        self.wfile.write(reply)

    def wait_one(self, cluster, body, asked, begin):
        if not self.mishap() or asked is not body["units"][0]:
            return super().wait_one(cluster, body, asked, begin)
        self.line(name=asked["name"], outcome="unknown-unit" if body.get("machines") else "failed", why="no")
        return True


class Mishaps(RequestTest):
    maxDiff = None
    writes = False

    def add(self, name, contents, text, members=()):
        name = name if "." in name else name + ".service"
        for content in contents:
            self.cluster.add(name, content, "inactive" if "@." in name else "launched")
            self.cluster.units[name].update(members)
            self.cluster.former[name] = stub_api.parse(contents[0])
        if text:
            self.file("f/" + name, text)

    def take(self, command, units, mishap=(None, 0, None)):
        self.cluster = self.stub.server.cluster = stub_api.Cluster()
        self.cluster.page_size = 100
        self.cluster.requests = Requests()
        del self.cluster.machines[2:]
        self.stub.server.mishap = mishap
        shutil.rmtree(self.directory + "/f", ignore_errors=True)
        for name, unit in units.items():
            self.add(name, *unit)
        done = self.run_raw(*command.split(), TZ="UTC")
        said = ["1 " + line for line in done.stdout.splitlines()] + ["2 " + line for line in done.stderr.splitlines()]
        return in_order(self.cluster.requests), said, done.returncode

    def play(self, command, units):
        """Of the output after a mishap, the part is left out that begins as it does without one."""
        requests, usual, code = self.take(command, units)
        yield "%s: exit %d" % (command, code)
        yield from ("    " + line for line in usual)
        for i, request in enumerate(requests):
            yield "  > " + describe(request)
            for kind in ("refused", "missed") if request[:2] == WAIT else ("refused",):
                sent, said, code = self.take(command, units, (request, requests[:i + 1].count(request), kind))
                n_usual = len(os.path.commonprefix([usual, said]))
                yield "      %s: exit %d, after %d of the usual lines" % (kind, code, n_usual)
                yield from ("        " + line for line in ["> " + describe(other) for other in sent[i + 1:]] + said[n_usual:])

    def test_every_request_goes_wrong_once(self):
        self.stub.server.RequestHandlerClass = Handler
        text = "".join(line.replace(".service", "") + "\n" for scene in SCENES for line in self.play(*scene))
        if self.writes:
            EXPECTED.write_text(text, encoding="utf-8")
        for number, lines in enumerate(itertools.zip_longest(EXPECTED.read_text(encoding="utf-8").splitlines(), text.splitlines()), 1):
            self.assertEqual(*lines, "%s:%d" % (EXPECTED, number))


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv[1])
    Mishaps.writes = sys.argv[2:] == ["--write"]
    unittest.main(argv=sys.argv[:1])

# SPDX-License-Identifier: Apache-2.0
"""test_files.py FLEETCTL: the files that units bring along (File=), on their way to the API (stub_api.py)."""

import hashlib
import os
import sys
import unittest

import test_commands
from request_test import UNITS, RequestTest
from test_commands import PLAIN

MIB = 1024 * 1024


class Files(RequestTest):
    def attach(self, path, content):
        """Writes a file that the API accepts, and returns its hash. The stub reads every body as JSON."""
        digest = hashlib.sha1(content.encode()).hexdigest()
        self.file(path, content)
        self.cluster.replies[("PUT", "/fleet/v1/files/" + digest)] = None
        return digest

    def unit(self, path, *files):
        self.file(path, PLAIN + "[X-Fleet]\n" + "".join("File=%s\n" % file for file in files))

    def test_each_is_sent_once_and_before_the_units(self):
        """Paths are relative to the unit file. The cluster gets names and hashes."""
        one, two = self.attach("d/conf/one", "1"), self.attach("two", "2")
        self.unit("d/a.service", "conf/one")
        self.unit("d/b.service", "conf/one", self.directory + "/two", "known " + "0" * 40)
        self.do("submit d/a d/b")
        writes = [request for request in self.cluster.requests if request[0] != "GET"]
        self.assertEqual(writes[:-1], [("PUT", "/fleet/v1/files/" + one, 1), ("PUT", "/fleet/v1/files/" + two, 2)])
        self.assertEqual([option["value"] for option in self.asked("options")[1][1:]], ["one " + one, "two " + two, "known " + "0" * 40])

    def test_a_path_on_a_continuation_line(self):
        digest = self.attach("one", "1")
        self.unit("a.service", "\\\n\tone")
        self.do("submit a")
        self.assertEqual(self.asked("options")[0][-1]["value"], "one " + digest)

    def test_diff_shows_the_change_in_a_file(self):
        old, new = "a\nb\nc\nd\n", "a\nB\x1b\nx\nc\n"
        hashes = [self.attach("conf", text) for text in (old, new)]
        for digest in hashes:
            self.cluster.add("a.service", PLAIN + "[X-Fleet]\nFile=conf %s\n" % digest)
        lines = "- [X-Fleet] File=conf %s\n+ [X-Fleet] File=conf %s\n" % tuple(hashes)
        self.check("diff a", out=lines, err="warning: the change in conf is not shown: the server does not send the file\n")
        for digest, text in zip(hashes, (old, new)):
            self.cluster.replies[("GET", "/fleet/v1/files/" + digest)] = text.encode()
        self.check("diff a", out=lines + "@@ conf, line 2\n- b\n+ B\\x1b\n+ x\n@@ conf, line 5\n- d\n")
        self.unit("a.service", "conf")
        self.file("conf", "first\n" + new)
        self.assertTrue(self.do("diff a a.service").stdout.endswith("\n@@ conf, line 1\n+ first\n"))

    def test_no_unit_without_its_file(self):
        digest = self.attach("one", "1")
        self.attach("two", "2")
        self.unit("a.service", "one", "two")
        self.cluster.refuse[("PUT", "/fleet/v1/files/" + digest)] = (500, "disk full")
        self.assertIn("disk full", self.do("submit a", 1).stderr)
        self.assertEqual(self.sent(*UNITS), [])

    def test_files_that_cannot_be_sent(self):
        for name in ("odd/a b", "sub/a", *("many/%d" % i for i in range(65))):
            self.file(name, "1\n")
        self.file("lfs/e/x", "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 9\n")
        self.file(".gitmodules", "path = sub/module\n")
        for name in ("empty", "sub/module", "loop", "pipe"):
            os.mkdir(os.path.join(self.directory, name))
        os.symlink(".", self.directory + "/loop/l")
        os.mkfifo(self.directory + "/pipe/p")
        for name, why in (("none", "line 4: File=none: cannot read none: No such file"), ("a%", "rename it"),
                          ("empty", "it has no files"), ("odd", "File=odd: odd/a b: a name must have"), ("many", "a unit can have 64 files"),
                          ("lfs", "lfs/e/x: it is a pointer of Git LFS"), ("sub", "sub/module: it is a submodule that is not checked out"),
                          ("loop", "cannot read loop/l/l/"), ("pipe", "pipe/p: it is not a regular file")):
            self.unit("a.service", name)
            self.refused("submit a", why)

    def names(self, command):
        self.cluster.units.clear()
        self.do(command)
        return [option["value"].split()[0] for option in self.asked("options")[0] if option["name"] == "File"]

    def test_names_on_the_machine(self):
        """A file loses its folder, as it always has, unless another has its name. A directory keeps it."""
        for name in ("d/.env", "d/a/x", "d/b/x", "d/b/.c/y", "d/b/.git", "common/e/z"):
            self.attach(name, "1")
        for files, names in (([".env", "./a/x"], [".env", "x"]), (["a/x", "b/x"], ["a/x", "b/x"]), (["b/"], ["b/.c/y", "b/x"]),
                             (["b", "./b/.c"], ["b/.c/y", "b/x", "b/.c/y"]), (["../common/e"], ["common/e/z"]),
                             ([self.directory + "/common/e/"], ["e/z"])):
            self.unit("d/a.service", *files)
            self.assertEqual(self.names("submit d/a"), names)

    def test_a_linked_unit_has_what_is_beside_the_link(self):
        """So it is for systemd's drop-ins and podman's paths. A file may also be beside the target."""
        own, _, only = self.attach("d/env", "1"), self.attach("common/env", "2"), self.attach("common/only", "3")
        self.unit("common/a.service", "env", "only")
        self.file("common/a.service.d/x.conf", "[X-Fleet]\nFile=none\n")
        self.file("common/y.conf", "[X-Fleet]\nFile=../more\n")
        more = self.attach("d/more", "4")
        os.mkdir(self.directory + "/d/a.service.d")
        os.symlink("../common/a.service", self.directory + "/d/a.service")
        os.symlink("../../common/y.conf", self.directory + "/d/a.service.d/y.conf")
        for command in ("submit d/a", "apply d"):
            self.assertEqual(self.names(command), ["env", "only", "more"])
            self.assertEqual({path[-40:] for method, path, _ in self.cluster.requests if (method, path) in self.cluster.replies}, {own, only, more})

    def test_what_stands_for_a_file_is_not_sent(self):
        self.unit("d/a.service", "env")
        self.file("d/real", "1")
        for text, why in (("version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 9\n", "a pointer of Git LFS"),
                          ("real", "a link that was checked out as text"), ("../common/env", "a link that was checked out as text")):
            self.file("d/env", text)
            self.refused("apply d", "line 4: File=env: it is " + why)
        for text in ("real\n", "secret", "env", "/bin/sh", "."):
            self.file("d/env", text)
            self.do("plan d")

    def test_a_kept_plan_finds_them_in_a_checkout_that_has_moved(self):
        self.attach("one/repo/d/env", "1")
        self.attach("one/repo/common/env2", "2")
        self.unit("one/repo/d/a.service", "env", "../common/env2")
        self.do("plan --out=kept one/repo/d")
        self.do("plan --out=one/repo/d/kept one/repo/d")
        top = self.directory
        os.rename(top + "/one/repo", top + "/two")
        self.refused("apply kept", "/one/repo/d/env has changed since the plan was made, or is missing")
        for folder, plan in (("/two", "../kept"), ("/two/d", "../../kept"), ("/one", "../two/d/kept")):
            self.cluster.units.clear()
            self.directory = top + folder
            self.do("apply " + plan)
            self.assertEqual({body for method, path, body in self.cluster.requests if (method, path) in self.cluster.replies}, {1, 2})
        self.directory = top
        self.cluster.units.clear()
        self.attach("two/common/env2", "3")
        self.refused("apply two/d/kept", "/common/env2 has changed since the plan was made")

    def test_the_limit_is_for_all_together(self):
        self.unit("a.service", "large", "small", "last")
        self.attach("large", "1".ljust(MIB - 2))
        self.attach("small", "2")
        self.attach("last", "33")
        self.refused("submit a", "File=last: the files of a unit can have %d bytes together" % MIB)
        self.attach("last", "3")
        self.do("submit a")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

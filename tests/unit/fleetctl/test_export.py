# SPDX-License-Identifier: Apache-2.0
"""test_export.py FLEETCTL: export, and the file fleet.states, against the API of stub_api.py."""

import hashlib
import os
import sys
import unittest
from pathlib import Path

import stub_api
import test_commands
from request_test import RequestTest
from test_commands import PLAIN

OTHER = "[Service]\nExecStart=/bin/other\n"


class ExportTest(RequestTest):
    def add(self, name, text=PLAIN, state=None, set_name=None):
        self.cluster.add(name, text, state or ("inactive" if "@." in name else "launched"))
        if set_name:
            self.cluster.units[name]["set"] = set_name

    def path(self, name):
        return Path(self.directory, name)

    def tree(self, folder="out"):
        top = self.path(folder)
        return sorted(str(path.relative_to(top)) for path in top.rglob("*") if not path.is_dir())

    def export(self, flags="", code=0):
        """Exports to `out`, and checks that plan finds nothing to do."""
        done = self.do(f"export {flags} out", code)
        self.assertEqual([request for request in self.cluster.requests if request[0] != "GET"], [])
        self.assertNotIn("apply would", done.stdout)
        self.assertIn("Nothing to do", self.do("plan --exit-code out").stdout)
        return done

    def check_rebuilds(self, *folders):
        """The folders give an empty cluster the same units."""
        def wishes():
            return {name: (stub_api.digest(unit["options"]), unit["desiredState"], unit.get("set") or "") for name, unit in self.cluster.units.items()}

        before = wishes()
        self.cluster.units.clear()
        for folder in folders or ["out"]:
            self.do("apply --healthy-for=0 " + folder)
        self.assertEqual(wishes(), before)


class Units(ExportTest):
    def test_a_unit_that_a_restored_store_lacks(self):
        self.add("web.service")
        [state] = self.cluster.unit_states()
        self.cluster.states = [state, {**state, "name": "late.service", "differs": True}]
        self.assertRegex(self.do("export out").stderr, r"^warning: late.service runs, but the restored store lacks it.*\n$")

    def test_every_kind_and_state(self):
        self.add("web.service", "[Unit]\nDescription=a $b; %c \"d\" ü\n" + PLAIN + "Environment=\n")
        self.add("stopped.service", state="loaded")
        self.add("submitted.service", state="inactive")
        self.add(r"mnt-a\x2db:c.service")
        for name, state in (("backup", "loaded"), ("eager", "launched")):
            self.add(name + ".timer", "[Timer]\nOnCalendar=daily\n")
            self.add(name + ".service", state=state)
        self.add("echo.socket", "[Socket]\nListenStream=7\nAccept=yes\n")
        self.add("echo@.service")
        self.add("db.container", "[Container]\nImage=x\nNetwork=app.network\nVolume=db.volume:/d\n")
        self.add("app.network", "[Network]\nPodmanArgs=\n", "inactive")
        self.add("db.volume", "[Volume]\nPodmanArgs=\n", "launched")
        done = self.export()
        self.assertEqual((done.stdout, done.stderr), ("Wrote 13 units to out\n", ""))
        self.assertEqual(self.tree(), sorted([*self.cluster.units, "fleet.states"]))
        self.assertEqual(self.path("out/web.service").read_text(), self.do("cat web").stdout)
        self.assertEqual(self.path("out/fleet.states").read_text().splitlines()[1:],
                         ["db.volume launched", "eager.service launched", "stopped.service loaded", "submitted.service inactive"])
        self.check_rebuilds()

    def test_instances_follow_their_template(self):
        for instance in ("", "1", "3", "7", "blue", "-"):
            self.add(f"web@{instance}.service")
        self.add("web@2.service", OTHER)
        self.add("web@4.service", state="loaded")
        self.add("orphan@1.service")
        self.export()
        self.assertEqual(self.tree(), ["fleet.states", "orphan@1.service", "web@-.service", "web@.service", "web@2.service", "web@7.service",
                                       "web@blue.service"])
        self.assertIn("Instances=4\n", self.path("out/web@.service").read_text())
        self.assertEqual([os.readlink(self.path(f"out/web@{name}.service")) for name in ("7", "blue")], ["web@.service"] * 2)
        self.check_rebuilds()

    def test_a_folder_comes_back(self):
        self.file("in/fleet.set", "site\n")
        self.file("in/web@.service", PLAIN + "[X-Fleet]\nInstances=2\nSecret=pw\n")
        self.file("in/web@.service.d/a.conf", "[Service]\nNice=1\n")
        self.file("in/web@2.service.d/b.conf", "[Service]\nNice=2\n")
        self.cluster.secrets["pw"] = {"version": 7, "former": 0, "values": {7: b"swordfish"}}
        self.do("apply --healthy-for=0 in")
        self.assertIn("fleetctl secret set pw", self.export().stderr)
        self.assertEqual(self.tree(), ["fleet.set", "web@.service", "web@2.service"])
        self.assertNotIn("SecretVersion", self.path("out/web@2.service").read_text())
        self.check_rebuilds()

    def test_sets(self):
        self.add("own.service")
        self.add("a.service", set_name="small")
        for instance in ("", "1", "2"):
            self.add(f"web@{instance}.service", set_name="site")
        self.add("web@3.service")
        self.add("web@blue.service")
        done = self.export()
        self.assertEqual(done.stdout, "Wrote 2 units to out\nWrote 3 units of the set site to out/.sets/site, a folder of its own\n"
                                      "Wrote 1 unit of the set small to out/.sets/small, a folder of its own\n")
        self.assertIn("1 of the 3 numbered instances of web@.service belongs to no set", done.stderr)
        for name in ("site", "small"):
            self.assertNotIn("--prune", self.do("plan --prune --exit-code out/.sets/" + name).stdout)
        self.do("export --set=small one")
        self.do("export --set= none")
        self.assertEqual([self.tree("one"), self.tree("none")], [["a.service", "fleet.set"], ["own.service", "web@blue.service"]])
        self.refused("export --set=no two", "no units of the set no")
        del self.cluster.units["web@3.service"]
        self.check_rebuilds("out", "out/.sets/site", "out/.sets/small")

    def test_the_largest_set_is_the_folder(self):
        for name, set_name in (("a", "one"), ("b", "two"), ("c", "two")):
            self.add(name + ".service", set_name=set_name)
        self.export()
        self.assertEqual(self.tree(), [".sets/one/a.service", ".sets/one/fleet.set", "b.service", "c.service", "fleet.set"])

    def test_what_no_file_gives_is_left_out(self):
        odd = {".hidden.service": PLAIN, "x" * 248 + ".service": PLAIN, "t@.service": PLAIN + "[X-Fleet]\nInstances=2\n",
               "y.service": PLAIN + "[X-Fleet]\nExclusive=y\n", "eth.network": "[Network]\nLabel=[Match]\n",
               "web@2.service": PLAIN + "[X-Fleet]\nExclusive=y\n"}
        for name, text in {**odd, "web@.service": PLAIN, "web@1.service": PLAIN, "web@3.service": PLAIN}.items():
            self.add(name, text)
        done = self.export(code=1)
        self.assertEqual({line.split()[0] for line in done.stderr.splitlines() if " is left out: " in line}, set(odd))
        self.assertEqual(self.tree(), ["web@.service", "web@3.service"])

    def test_what_apply_would_still_do_is_said(self):
        self.add("old.service", PLAIN + "[X-Fleet]\nSecret=pw\nSecretVersion=pw 6\n")
        self.cluster.secrets["pw"] = {"version": 7, "former": 6, "values": {6: b"a", 7: b"b"}}
        self.assertIn("apply would act on them:\n~ old.service", self.do("export out").stdout)

    def test_no_name_leads_out_of_the_folder(self):
        self.add("a.service")
        self.add("b/../../c.service")
        self.assertIn("is left out", self.do("export out", 1).stderr)
        self.add("d.service", set_name="../../e")
        self.refused("export two", "cannot be the name of a set")
        self.assertEqual([name for name in self.tree(".") if name.endswith((".service", ".set"))], ["out/a.service"])


class Files(ExportTest):
    def attach(self, unit, *names, text=PLAIN):
        """The stub reads every body as JSON, so the contents are numbers."""
        lines = ""
        for name in names:
            content = str(sum(name.encode())).encode()
            path = "/fleet/v1/files/" + hashlib.sha1(content).hexdigest()
            self.cluster.replies.update({("GET", path): content, ("PUT", path): None})
            lines += f"File={name} {path[-40:]}\n"
        self.add(unit, text + "[X-Fleet]\n" + lines)
        return "GET", path

    def test_files_and_directories(self):
        cases = {"plain": ["env", ".env"], "tree": ["conf/a/x", "conf/a.b", "conf/z", "env"], "namesakes": ["b/x", "a/x", "x"],
                 "apart": ["c/z/1", "env", "c/a/1"], "twice": ["b/.c/y", "b/x", "b/.c/y"], "units": ["inner.service", "fleet.set"],
                 "order": ["d/x", "e/y", "d/y", "e/x"]}
        for name, files in cases.items():
            self.attach(name + ".service", *files)
        for instance in ("", "1", "blue"):
            self.attach(f"web@{instance}.service", "env")
        done = self.export()
        self.assertNotIn("hashes", done.stderr)
        self.assertIn("look for passwords", done.stderr)
        self.assertIn("File=conf/\nFile=env\n", self.path("out/tree.service.files/tree.service").read_text())
        self.assertEqual(self.path("out/plain.service.files/env").stat().st_mode & 0o777, 0o600)
        self.check_rebuilds()

    def test_hashes_stay_if_the_files_cannot_be_written(self):
        route = self.attach("a.service", "env")
        for i, (refusal, why) in enumerate((((403, "needs the role admin"), "admin"), ((404, "gone"), "gone"))):
            self.cluster.refuse[route] = refusal
            self.assertRegex(self.do(f"export out{i}").stderr, "a.service has the hashes .*" + why)
            self.assertEqual(self.tree(f"out{i}"), ["a.service"])
            self.do(f"plan --exit-code out{i}")
        self.attach("a.service", "units/b.service")
        self.assertIn("units/b.service would be read as a unit", self.export().stderr)

    def test_a_failure_leaves_nothing(self):
        self.add("a.service")
        route = self.attach("b.service", "env")
        self.cluster.replies[route] = b"other"
        self.refused("export out", "another content")
        self.cluster.refuse[route] = (500, "broken")
        self.refused("export out", "broken")
        self.assertFalse(self.path("out").exists())


class Target(ExportTest):
    def test_nothing_is_replaced(self):
        self.refused("export out", "the cluster has no units")
        self.add("a.service")
        self.add("z.network", "[Network]\nLabel=a\n", "inactive")
        for i, name in enumerate(("a.service", "sub/other.service", "fleet.set", "fleet.states", "service.d/a.conf", "z.network")):
            text = "[Match]\n" if name == "z.network" else "mine\n" if "fleet" in name else OTHER
            self.file(f"out{i}/{name}", text)
            self.refused(f"export out{i}", "name a new folder")
            self.assertEqual((self.tree(f"out{i}"), self.path(f"out{i}/{name}").read_text()), ([name], text))
        self.refused("export out0/a.service", "it is not a folder")
        self.refused("export no/such", "No such file")

    def test_a_new_repository(self):
        self.add("a.service")
        self.file("out/.git/HEAD", "x\n")
        self.file("out/README.md", "x\n")
        self.export()
        self.assertEqual(sorted(os.listdir(self.path("out"))), [".git", "README.md", "a.service"])


class States(ExportTest):
    def test_apply_follows_the_file(self):
        self.file("d/a.service", PLAIN)
        for line, words, state in (("a.service loaded", "new, loaded\n", "loaded"), ("# none", "started", "launched"),
                                   ("\ufeff a.service\tloaded \r", "stopped\n", "loaded"), ("a.service inactive", "unloaded", "inactive")):
            self.file("d/fleet.states", line + "\n")
            self.assertIn(words, self.do("plan --exit-code d", 3).stdout)
            self.do("apply --healthy-for=0 d")
            self.assertEqual(self.cluster.units["a.service"]["desiredState"], state)
            self.do("plan --exit-code d")
        self.file("d/a.service", OTHER)
        self.assertIn("changed, only stored", self.do("apply d").stdout)
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "inactive")

    def test_faults(self):
        self.file("d/a.service", PLAIN)
        self.file("d/t@.service", PLAIN)
        for text, why in (("a.service", "line 1: write a unit's name"), ("\na.service stopped", "line 2: write"), ("b.service loaded", "no such unit"),
                          ("t@.service loaded", "a template"), ("a.service loaded\na.service loaded", "line 2: an earlier"), ("\0", "NUL")):
            self.file("d/fleet.states", text)
            self.refused("apply d", why)
        os.remove(self.path("d/fleet.states"))
        self.file("d/sub/fleet.states", "")
        self.refused("verify d", "outermost")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

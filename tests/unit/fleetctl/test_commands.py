# SPDX-License-Identifier: Apache-2.0
"""test_commands.py FLEETCTL: runs every command of the real program against an API in memory (stub_api.py), and compares stdout,
stderr and exit code byte for byte."""

import functools
import hashlib
import itertools
import json
import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import stub_api

FLEETCTL = None
M1 = "0c1f1a2b.../10.77.0.11"
M2 = "1d2e3f4a.../10.77.0.12"
LOG_TIME = r"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d "  # what log lines begin with
SEE_UNITS = "Run 'fleetctl list-unit-files' to see the units of the cluster.\n"
GIVE_FILE = "If the unit is new, give the path of its file.\n"
PLAIN = "[Service]\nExecStart=/bin/true\n"
GLOBAL = PLAIN + "[X-Fleet]\nGlobal=true\n"


def outcome(kind):
    return PLAIN + "[Stub]\nOutcome=%s\n" % kind


def read_terminal(terminal):
    text = b""
    try:
        while chunk := os.read(terminal, 4096):
            text += chunk
    except OSError:
        pass  # the other end has closed
    return text


def short_timeout(seconds):
    """For a test that waits out a time-out, and also needs replies within it. The test gets the time-out as its argument, and must hold for
    any that is long enough. A busy host can keep the stub or fleetctl waiting for longer than `seconds`, so only a failure with five times
    as much counts."""

    def decorate(test):
        @functools.wraps(test)
        def run(self):
            try:
                test(self, seconds)
            except AssertionError:
                self.doCleanups()
                self.setUp()
                test(self, 5 * seconds)

        return run

    return decorate


class CommandTest(unittest.TestCase):
    tcp = False

    def setUp(self):
        self.directory = tempfile.mkdtemp(prefix="fleetctl-test-")
        self.addCleanup(shutil.rmtree, self.directory)
        self.stub = stub_api.Stub(self.directory, self.tcp)
        self.addCleanup(self.stub.stop)
        self.cluster = self.stub.cluster
        # A command whose unit fails asks its machine for the journal, and the stub's addresses are not ours.
        self.no_ssh = tempfile.mkdtemp(prefix="fleetctl-test-")
        self.addCleanup(shutil.rmtree, self.no_ssh)
        os.symlink("/bin/false", os.path.join(self.no_ssh, "ssh"))

    def environment(self, **extra):
        """The time-out is long, because a busy machine may keep the stub from answering."""
        env = {k: v for k, v in os.environ.items() if not k.startswith("FLEETCTL_")}
        env.update(PATH=self.no_ssh + ":" + env["PATH"], HOME=self.no_ssh)
        return {**env, "XDG_CONFIG_HOME": self.directory, "FLEETCTL_ENDPOINT": self.stub.endpoint, "FLEETCTL_REQUEST_TIMEOUT": "30", **extra}

    def file(self, name, text):
        path = os.path.join(self.directory, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)

    def run_raw(self, *args, **env):
        return subprocess.run([FLEETCTL, *args], cwd=self.directory, env=self.environment(**env), capture_output=True,
                              text=True, timeout=60, check=False)

    def run_on_terminal(self, *args, answer=""):
        """Returns what a user sees who types `answer` when asked."""
        pid, terminal = pty.fork()
        if pid == 0:
            os.chdir(self.directory)
            os.execve(FLEETCTL, [FLEETCTL, *args], self.environment())
        os.write(terminal, answer.encode())
        text = read_terminal(terminal)
        os.waitpid(pid, 0)
        text += read_terminal(terminal)  # in case the end was reported ahead of the last output
        os.close(terminal)
        return text.decode()

    def check(self, command, out="", err="", code=0, **env):
        done = self.run_raw(*command.split(), **env)
        said = re.sub(r"(?m)^%s(?=[A-Z]+ )" % LOG_TIME, "", done.stderr)
        self.assertEqual((done.stdout, said, done.returncode), (out, err, code), command)

    def check_arguments(self, command, message, code):
        """The number of arguments is wrong. The message is followed by the first example of the command's help."""
        name = command.split()[0]
        example = re.search(r"EXAMPLES:\n.*\n +(.*)", self.run_raw("help", name).stdout)[1]
        self.check(command, err=f"{message}\nExample: {example}\nRun 'fleetctl {name} --help' for usage.\n", code=code)

    def sent(self, method, path):
        """Returns the bodies of the requests that arrived there."""
        return [body for m, p, body in self.cluster.requests if m == method and path in (p, p.partition("?")[0])]


class Submit(CommandTest):
    def test_creates(self):
        """A missing unit is created inactive; an existing one is left alone silently."""
        self.file("a.service", PLAIN)
        self.check("submit a", out="Unit a.service inactive\n")
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "inactive")
        self.check("submit a.service")
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 1)

    def test_many_are_one_request(self):
        """The units of one command arrive in one request, so that all are created or none."""
        for i in range(3):
            self.file("dir/u%d.service" % i, PLAIN)
        self.check("submit dir/u0 dir/u1 dir/u2", out="".join("Unit u%d.service inactive\n" % i for i in range(3)))
        (body,) = self.sent("POST", "/fleet/v1/units")
        self.assertEqual([u["name"] for u in body["units"]], ["u0.service", "u1.service", "u2.service"])

    def test_one_bad_file_stops_all(self):
        """The message names a file that does not parse, with the line; nothing is created."""
        self.file("a.service", PLAIN)
        self.file("b.service", "[Unit]\nDescription=x\n[Service\n")
        self.check("submit a b", code=1,
                   err="Error creating units: failed getting Unit(b.service) from file: line 3: unable to find end of section\n")
        self.assertEqual(self.cluster.units, {})

    def test_a_fifo_is_no_unit_file(self):
        """Only regular files are read; anything else is refused without waiting for it."""
        os.mkfifo(os.path.join(self.directory, "p.service"))
        self.check("submit p", code=1,
                   err="Error creating units: failed getting Unit(p.service) from file: it is not a regular file\n")

    def test_submit_instances(self):
        """Instances are created from the template beside them, under their own names."""
        self.file("web@.service", PLAIN)
        self.check("submit web@1 web@2.service", out="Unit web@1.service inactive\nUnit web@2.service inactive\n")
        self.assertEqual(sorted(self.cluster.units), ["web@1.service", "web@2.service"])

    def content(self, name):
        """What the cluster has stored of a unit."""
        return self.run_raw("cat", name).stdout

    def test_drop_ins(self):
        """Drop-ins that lie beside a unit file belong to it, and Instances= does not."""
        self.file("d/web@.service", PLAIN + "[X-Fleet]\nInstances=2\nConflicts=%p@*.service\n")
        self.file("d/web@.service.d/a.conf", "[Service]\nNice=1\n[X-Fleet]\nConflicts=\n")
        self.file("d/web@1.service.d/b.conf", "[Service]\nNice=2\n")
        self.check("submit d/web@ d/web@1", out="Unit web@.service inactive\nUnit web@1.service inactive\n")
        self.assertEqual(self.content("web@.service"), PLAIN + "Nice=1\n")
        self.assertEqual(self.content("web@1.service"), PLAIN + "Nice=1\nNice=2\n")
        self.check("submit --replace d/web@1", out="Found same Unit(web@1.service) in Registry, nothing to do\n")

    def test_drop_ins_for_the_clusters_template(self):
        """An instance of the cluster's template gets the drop-ins that have its own name."""
        self.cluster.add("web@.service", PLAIN)
        self.file("web@1.service.d/a.conf", "[Service]\nNice=1\n")
        self.check("submit web@1 web@2", out="Unit web@1.service inactive\nUnit web@2.service inactive\n")
        self.assertEqual(self.content("web@1.service"), PLAIN + "Nice=1\n")
        self.assertEqual(self.content("web@2.service"), PLAIN)
        self.check("submit web@1")

    def test_drop_ins_without_their_file(self):
        """They do not change what the cluster has, which is said."""
        self.cluster.add("a.service", PLAIN)
        self.file("a.service.d/a.conf", "[Service]\nNice=1\n")
        self.check("submit a", err="WARNING: Unit a.service in registry lacks what the drop-ins in a.service.d say. "
                                   "Add --replace to override.\n")
        self.assertEqual(self.content("a.service"), PLAIN)

    def test_submit_faulty_drop_in(self):
        self.file("a.service", PLAIN)
        self.file("a.service.d/x.conf", "[Service\n")
        self.check("submit a", code=1, err="Error creating units: failed getting Unit(a.service) from file: "
                                           "a.service.d/x.conf: line 1: unable to find end of section\n")

    def test_missing(self):
        self.check("submit nope", code=1,
                   err="Error creating units: unable to find Unit(nope.service) in Registry or on filesystem\n" + GIVE_FILE + SEE_UNITS)

    def test_unknown_key_warns(self):
        self.file("a.service", PLAIN + "[X-Fleet]\nBogus=1\n")
        self.check("submit a", out="Unit a.service inactive\n",
                   err='WARN Unit a.service: unrecognized requirement in [X-Fleet] section: "Bogus"\n')

    def test_misspelt_key_and_section_are_refused(self):
        """The message suggests what may have been meant."""
        self.file("a.service", PLAIN + "[X-Fleet]\nMachineMeta=a=b\n[X-Flet]\nGlobal=true\n")
        self.check("submit a", code=1,
                   err='Error creating units: a.service: unrecognized requirement in [X-Fleet] section: "MachineMeta"; did you mean '
                       "MachineMetadata?\nunknown section [X-Flet]; did you mean [X-Fleet]?\n")

    def test_a_rule_that_would_be_ignored_is_refused(self):
        self.file("a.service", PLAIN + "[X-Fleet]\nMachineMetadata=hostname=m2 hostname=m3\n")
        self.check("submit a", code=1,
                   err="Error creating units: a.service: MachineMetadata=: it is not KEY=VALUE; the other comparisons are !=, >= and <=\n")

    def test_stored_content_is_not_refused(self):
        self.cluster.add("w@.service", PLAIN + "[X-Fleet]\nExclusiv=true\n")
        self.check("submit w@1", out="Unit w@1.service inactive\n")

    def test_start_uses_the_stored_unit_but_fails_if_the_file_differs(self):
        self.cluster.add("a.service", PLAIN)
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        done = self.run_raw("start", "a")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "(?s)differs from local unit file a.service.*To run those, add --replace")
        unit = self.cluster.units["a.service"]
        self.assertEqual((unit["desiredState"], unit["options"][0]["value"]), ("launched", "/bin/true"))

    def test_differing_file_warns(self):
        self.cluster.add("a.service", PLAIN)
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("submit a", err="WARNING: Unit a.service in registry differs from local unit file a.service. "
                                   "Add --replace to override.\n")

    def test_submit_replace(self):
        self.cluster.add("a.service", PLAIN)
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("submit --replace a", out="Unit a.service inactive\n")
        self.assertEqual(self.cluster.units["a.service"]["options"][0]["value"], "/bin/false")
        self.check("submit --replace a", out="Found same Unit(a.service) in Registry, nothing to do\n")

    def test_replace_leaves_running_units(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("submit --replace a", err="Warning: can not replace Unit(a.service) in state 'launched', "
                                             "use the appropriate command: fleetctl start --replace\n")
        self.assertEqual(self.cluster.units["a.service"]["options"][0]["value"], "/bin/true")

    def test_replace_goes_on_with_the_others(self):
        """A unit whose state forbids replacing it does not stop the command, and a unit's name does not affect the decision."""
        self.cluster.add("start.service", PLAIN, "launched")
        self.cluster.add("b.service", PLAIN)
        for name in ("start", "b", "c"):
            self.file(name + ".service", "[Service]\nExecStart=/bin/false\n")
        self.check("submit --replace start b c", out="Unit b.service inactive\nUnit c.service inactive\n",
                   err="Warning: can not replace Unit(start.service) in state 'launched', use the appropriate command: fleetctl start --replace\n")

    def test_instance_in_a_directory_that_is_not_there(self):
        self.cluster.add("web@.service", PLAIN + "[X-Fleet]\nMachineMetadata=i=%i\n")
        self.check("submit no/where/web@1", out="Unit web@1.service inactive\n")
        self.assertEqual(self.cluster.units["web@1.service"]["options"], self.cluster.units["web@.service"]["options"])

    def test_options_that_cannot_be_combined(self):
        self.file("a.service", PLAIN + "[X-Fleet]\nGlobal=true\nMachineID=0c1f1a2b\n")
        self.check("submit a", err="Error creating units: a.service: MachineID cannot be used with Global\n", code=1)
        self.assertEqual(self.cluster.units, {})

    def test_sign_is_ignored(self):
        self.file("a.service", PLAIN)
        self.check("submit --sign a", out="Unit a.service inactive\n")
        self.check("start --sign=true a", out="Unit a.service launched on %s\n" % M1)

    def test_files_too_large_for_one_request(self):
        self.file("big@.service", PLAIN + "Environment=A=%s\n" % ("x" * 900000))
        self.check("submit big@{1..100}", code=1,
                   err="Error creating units: the files of the 100 units are more than one request can hold, which is 4 MiB: "
                       "name fewer at a time\n")
        self.assertEqual(self.cluster.units, {})

    def test_names_are_encoded(self):
        """Every character that a name may contain arrives unchanged."""
        self.file("a:b-c_d.e\\x2d@1.service", PLAIN)
        done = self.run_raw("submit", "a:b-c_d.e\\x2d@1.service")
        self.assertEqual((done.stderr, done.returncode), ("", 0))
        self.assertIn("a:b-c_d.e\\x2d@1.service", self.cluster.units)
        self.assertEqual(self.cluster.requests[0][1], "/fleet/v1/units/a%3Ab-c_d.e%5Cx2d%401.service")


class Words(CommandTest):
    """Braces and patterns that the shell passed on to fleetctl."""

    def three(self, desired="launched"):
        for i in (1, 2, 3):
            self.cluster.add("web@%d.service" % i, PLAIN, desired)
        self.cluster.add("db.service", PLAIN, desired)

    def run_words(self, *words):
        done = self.run_raw(*words)
        return done.returncode, done.stdout, done.stderr

    def test_ranges_make_units(self):
        self.file("d/web@.service", PLAIN)
        self.assertEqual(self.run_words("submit", "d/web@{1..2}", "d/web@{x,y}.service"),
                         (0, "".join("Unit web@%s.service inactive\n" % i for i in "12xy"), ""))

    def test_too_large_a_range(self):
        rc, out, err = self.run_words("submit", "web@{1..1000000000}")
        self.assertEqual((rc, out, err), (1, "", "Error creating units: web@{1..1000000000}: the braces stand for more than "
                                                 "10000 units\n"))
        self.assertEqual(self.cluster.requests, [])
        self.assertEqual(self.run_words("stop", "web@{1..1000000000}")[0], 1)

    def test_more_than_one_request_holds(self):
        """No request is sent, and nothing is changed."""
        self.file("web@.service", PLAIN)
        rc, out, err = self.run_words("submit", "web@{1..5000}")
        self.assertEqual((rc, out), (1, ""))
        self.assertEqual(err, "Error creating units: 5000 units are more than one request can hold, which is 4096, and they are "
                              "changed in one, all or none: name fewer at a time\n")
        self.assertEqual(self.cluster.requests, [])

    def test_patterns_match_the_cluster(self):
        """Matches come in byte order, each once, and never include names of files."""
        self.three()
        self.file("web@9.service", PLAIN)
        self.assertEqual(self.run_words("stop", "web@[12]", "web@*"),
                         (0, "".join("Unit web@%d.service loaded on %s\n" % (i, M1) for i in (1, 2, 3)),
                          "Successfully stopped units [web@1.service web@2.service web@3.service].\n"))
        self.assertEqual(self.cluster.units["db.service"]["desiredState"], "launched")

    def test_more_than_one_request_holds_can_be_taken_down(self):
        """One command can stop ten thousand units, in several requests."""
        self.cluster.page_size = 10000
        for i in range(5000):
            self.cluster.add("u%d.service" % i, PLAIN, "launched")
        done = self.run_raw("unload", "u*")
        self.assertEqual((done.returncode, done.stdout.count(" inactive\n")), (0, 5000))
        for path in ("units", "wait"):
            self.assertEqual([len(body["units"]) for body in self.sent("POST", "/fleet/v1/" + path)], [4096, 904])

    def test_patterns_cost_one_list(self):
        self.cluster.page_size = 1000
        self.three()
        self.assertEqual(self.run_words("destroy", "--no-block", "*")[0], 0)
        self.assertEqual([path for method, path, _ in self.cluster.requests if method == "GET"], ["/fleet/v1/units?pages=large"])
        self.assertEqual(self.cluster.units, {})

    def test_a_thousand_names_cost_one_list(self):
        self.cluster.page_size = 10000
        for i in range(0, 1200, 2):
            self.cluster.add("u%d.service" % i, PLAIN)
        rc, out, err = self.run_words("destroy", "--no-block", "u{0..1199}")
        self.assertEqual((rc, out, err), (0, "".join("Destroyed u%d.service\n" % i for i in range(0, 1200, 2)),
                                          "".join("Unit u%d.service does not exist.\n" % i for i in range(1, 1200, 2))))
        # The second list shows whether the unknown names mean units that still run.
        self.assertEqual([path for method, path, _ in self.cluster.requests if method == "GET"],
                         ["/fleet/v1/units?pages=large&unitPrefix=u", "/fleet/v1/whoami", "/fleet/v1/cluster",
                          "/fleet/v1/units?pages=large&unitPrefix=u"])

    def test_pattern_without_a_match(self):
        """A pattern without a match is reported. Otherwise it is treated like an unknown name: ignored or an error."""
        self.three()
        self.assertEqual(self.run_words("stop", "zz*"), (0, "", "No unit matches zz*\nUnits not found in registry\n" + SEE_UNITS))
        self.assertEqual(self.run_words("destroy", "zz*", "db"), (0, "Destroyed db.service\n", "No unit matches zz*\n"))
        self.assertEqual(self.run_words("start", "web@1", "zz*"),
                         (1, "", "Error creating units: no unit in the cluster matches zz*\n" + SEE_UNITS))
        self.assertEqual(self.run_words("cat", "zz*"), (1, "", "No unit matches zz*\n"))
        self.assertEqual(self.run_words("unload", "a["), (1, "", "Error retrieving units: a[: not a pattern: a [ has no ]\n"))

    def test_start_skips_templates_that_match(self):
        self.three("loaded")
        self.cluster.add("web@.service", PLAIN)
        self.assertEqual(self.run_words("start", "web@*"),
                         (0, "".join("Unit web@%d.service launched on %s\n" % (i, M1) for i in (1, 2, 3)), ""))

    def test_stop_skips_inactive_units_that_match(self):
        """Only a unit that is named, not matched, is reported as impossible to stop."""
        self.three()
        self.cluster.add("idle.service", PLAIN)
        self.assertEqual(self.run_words("stop", "*")[0], 0)
        self.assertEqual(self.run_words("stop", "idle*", "idle"), (1, "", "Unable to stop unit idle.service in state inactive\n"))

    def test_submit_of_a_pattern(self):
        """Existing units are kept or, with --replace, compared with the files in that directory."""
        self.three("inactive")
        self.file("d/web@.service", "[Service]\nExecStart=/bin/false\n")
        self.assertEqual(self.run_words("submit", "web@*"), (0, "", ""))
        self.assertEqual(self.run_words("submit", "--replace", "d/web@*"),
                         (0, "".join("Unit web@%d.service inactive\n" % i for i in (1, 2, 3)), ""))
        self.assertEqual(self.cluster.units["web@3.service"]["options"][0]["value"], "/bin/false")

    def test_cat_of_several(self):
        self.three()
        one = "[Service]\nExecStart=/bin/true\n"
        self.assertEqual(self.run_words("cat", "web@{1,2}"), (0, "# web@1.service\n%s\n# web@2.service\n%s" % (one, one), ""))
        self.assertEqual(self.run_words("cat", "web@[1]"), (0, one, ""))


class Start(CommandTest):
    def test_new_unit(self):
        """It takes three requests: read, write, wait."""
        self.file("a.service", PLAIN)
        self.check("start a", out="Unit a.service inactive\nUnit a.service launched on %s\n" % M1)
        self.assertEqual([(m, p) for m, p, _ in self.cluster.requests],
                         [("GET", "/fleet/v1/units/a.service"), ("POST", "/fleet/v1/units"), ("POST", "/fleet/v1/wait")])

    def test_known_unit_is_asked_for_again(self):
        """A unit that is already meant to run is sent again, because that restarts a dead one."""
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("start a", out="Unit a.service launched on %s\n" % M1)
        self.assertEqual(self.sent("POST", "/fleet/v1/units"), [{"units": [{"desiredState": "launched", "name": "a.service"}]}])

    def test_start_global(self):
        """It is waited for on every machine that shall have it."""
        self.file("g.service", GLOBAL)
        self.check("start g", out="Unit g.service inactive\nTriggered global unit g.service start\n" + "".join(
            "Unit g.service launched on %s\n" % machine for machine in (M1, M2, "2e3f4a5b...")))

    def test_global_that_fails_on_one_machine(self):
        """The outcomes on the other machines are still reported."""
        self.cluster.add("g.service", GLOBAL + "[Stub]\nOutcome=failed-once\n")
        self.check("start g", code=1, out="Triggered global unit g.service start\nUnit g.service launched on %s\n"
                                          "Unit g.service launched on 2e3f4a5b...\n" % M1,
                   err="Unit g.service failed on 1d2e3f4a.../10.77.0.11: %s\nError waiting for unit states, exit status: 1 of 3 "
                       "units did not reach state launched\n" % stub_api.WHY_FAILED)

    def test_global_that_no_machine_takes(self):
        """It runs on machines that fit later, so this is no failure."""
        self.cluster.add("g.service", GLOBAL + "[Stub]\nOutcome=unplaced\n")
        self.check("start g", out="Triggered global unit g.service start\n",
                   err="Unit g.service cannot be placed: %s\n" % stub_api.WHY_UNPLACED)

    def test_global_that_is_destroyed_meanwhile(self):
        """The command fails, although the unit after it is launched."""
        self.cluster.add("g.service", GLOBAL + "[Stub]\nOutcome=destroyed\n")
        self.cluster.add("a.service", PLAIN)
        self.check("start g a", code=1, out="Triggered global unit g.service start\nUnit a.service launched on %s\n" % M1,
                   err="Unit g.service was destroyed meanwhile\nError waiting for unit states, exit status: unit g.service did not "
                       "reach state launched\n")

    def test_start_no_block(self):
        self.cluster.add("a.service", PLAIN)
        self.check("start --no-block a", out="Triggered unit a.service start\n")
        self.assertEqual(self.sent("POST", "/fleet/v1/wait"), [])

    def test_failed(self):
        self.cluster.add("a.service", outcome("failed"))
        self.check("start a", code=1,
                   err="Unit a.service failed on %s: %s\nError waiting for unit states, exit status: unit a.service did not "
                       "reach state launched\n" % (M1, stub_api.WHY_FAILED))

    def test_one_of_several_fails(self):
        self.cluster.add("a.service", outcome("failed"))
        self.cluster.add("b.service", PLAIN)
        self.check("start a b", code=1, out="Unit b.service launched on %s\n" % M1,
                   err="Unit a.service failed on %s: %s\nError waiting for unit states, exit status: 1 of 2 units did not "
                       "reach state launched\n" % (M1, stub_api.WHY_FAILED))

    def test_start_destroyed_meanwhile(self):
        """If a unit is destroyed while fleetctl waits for it to run, the command fails."""
        self.cluster.add("a.service", outcome("destroyed"))
        self.check("start a", code=1, err="Unit a.service was destroyed meanwhile\nError waiting for unit states, exit status: unit "
                                          "a.service did not reach state launched\n")

    def test_unplaced_gives_up(self):
        """The reason is printed at once, and the command ends after two seconds more."""
        self.cluster.add("a.service", outcome("unplaced"))
        begin = time.monotonic()
        self.check("start a", code=1,
                   err="Unit a.service cannot be placed: %s\nThe request stands: fleet keeps looking for a machine. "
                       "--block-attempts=0 waits for that, 'fleetctl unload' takes it back.\nError waiting for unit states, "
                       "exit status: unit a.service did not reach state launched\n" % stub_api.WHY_UNPLACED)
        self.assertGreaterEqual(time.monotonic() - begin, 2)

    @short_timeout(0.4)
    def test_unplaced_and_the_daemon_in_trouble(self, timeout_s):
        """Before fleetctl gives up, it asks once more whether the unit has found a machine. If that fails, it says why."""
        self.cluster.add("a.service", outcome("unplaced"))
        for trouble, cause in (("500", "Error 500: disk full"),
                               ("503", "Error 503: fleet server unable to communicate with etcd; see: fleetctl doctor")):
            self.cluster.trouble[("GET", "/fleet/v1/units/a.service")] = [None] + [trouble] * 1000
            done = self.run_raw("start", "a", FLEETCTL_REQUEST_TIMEOUT=str(timeout_s))
            self.assertEqual((done.stdout, done.returncode), ("", 1))
            self.assertEqual(done.stderr.splitlines()[-1], "Error waiting for unit states, exit status: googleapi: " + cause)

    def test_unplaced_is_placed_soon(self):
        self.cluster.add("a.service", outcome("late"))
        self.check("start a", out="Unit a.service launched on %s\n" % M2,
                   err="Unit a.service cannot be placed: %s\n" % stub_api.WHY_UNPLACED)

    def test_unplaced_again(self):
        """If a unit finds a machine and loses it, fleetctl is as patient as at first."""
        self.cluster.add("a.service", outcome("lost"))
        unplaced = "Unit a.service cannot be placed: %s\n" % stub_api.WHY_UNPLACED
        self.check("start a", out="Unit a.service launched on %s\n" % M2,
                   err=unplaced + "Unit a.service on %s %s\n" % (M1, stub_api.WHY_WAITING) + unplaced)

    def test_placed_but_slow(self):
        """Once a unit has found a machine, fleetctl waits for it, however long it takes to start."""
        self.cluster.add("a.service", outcome("hidden"))
        self.check("start a", out="Unit a.service launched on %s\n" % M2,
                   err="Unit a.service cannot be placed: %s\n" % stub_api.WHY_UNPLACED)

    def test_block_attempts(self):
        """The server is told to wait N times two seconds."""
        self.cluster.add("a.service", outcome("silent"))
        self.check("start --block-attempts=1 a", code=1,
                   err="Error waiting for units: timed out waiting for unit a.service to report state launched\nError waiting "
                       "for unit states, exit status: unit a.service did not reach state launched\n")
        (body,) = self.sent("POST", "/fleet/v1/wait")
        self.assertIn(body.pop("timeoutMs"), range(1001, 2001))  # what was left when the request was made
        self.assertEqual(body, {"state": "launched", "units": [{"name": "a.service"}]})

    def test_block_attempts_0_waits_on(self):
        """Even if no machine takes the unit: fleetctl says so and keeps waiting."""
        self.cluster.add("a.service", outcome("unplaced"))
        process = subprocess.Popen([FLEETCTL, "start", "--block-attempts=0", "a"], stderr=subprocess.PIPE, text=True,
                                   env=self.environment(), cwd=self.directory)
        self.assertEqual(process.stderr.readline(), "Unit a.service cannot be placed: %s\n" % stub_api.WHY_UNPLACED)
        with self.assertRaises(subprocess.TimeoutExpired):
            process.wait(timeout=3)
        process.terminate()
        process.communicate(timeout=60)

    def test_template(self):
        self.file("x@.service", PLAIN)
        self.check("start x@.service", code=1,
                   err='Error starting units: googleapi: Error 400: cannot activate template "x@.service"\n')

    def test_replace_gets_the_commands_state(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("start --replace a", out="Unit a.service launched on %s\n" % M1)
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "launched")
        self.assertEqual(self.cluster.units["a.service"]["options"][0]["value"], "/bin/false")

    def test_start_thousand(self):
        """Many units are read over a few connections, and written in one request."""
        self.cluster.page_size = 100
        self.file("web@.service", PLAIN)
        done = self.run_raw("start", *["web@%d" % i for i in range(999)])
        self.assertEqual((done.stderr, done.returncode), ("", 0))
        self.assertEqual(done.stdout.count("launched on"), 999)
        self.assertLessEqual(self.cluster.connections, 33)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 1)

    def test_interrupted_wait(self):
        """The user can interrupt a wait."""
        self.cluster.add("a.service", outcome("silent"))
        process = subprocess.Popen([FLEETCTL, "start", "a"], stdout=subprocess.PIPE, text=True, env=self.environment(),
                                   cwd=self.directory)
        while not self.sent("POST", "/fleet/v1/wait"):
            self.assertIsNone(process.poll())
        process.send_signal(signal.SIGINT)
        process.communicate(timeout=60)
        self.assertEqual(process.returncode, -signal.SIGINT)

    def test_progress_on_a_terminal(self):
        """During a long wait, a terminal shows a count, which is cleared at the end."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.add("b.service", outcome("silent"))
        text = self.run_on_terminal("start", "--block-attempts=1", "a", "b")
        self.assertIn("1/2 units launched", text)
        self.assertIn("\r\033[KError waiting for units: timed out waiting for unit b.service", text)


class ReplaceTemplate(CommandTest):
    """Instances that have the old content of a replaced template."""

    NEW = "[Service]\nExecStart=/bin/false\n"

    def setUp(self):
        super().setUp()
        self.cluster.add("web@.service", PLAIN)
        self.cluster.add("web@1.service", PLAIN, "launched")
        self.cluster.add("web@2.service", PLAIN)
        self.cluster.add("web@3.service", PLAIN, "loaded")
        self.cluster.add("web@4.service", PLAIN, "launched")
        self.cluster.add("web@own.service", "[Service]\nExecStart=/bin/sleep 9\n", "launched")
        self.cluster.add("db@1.service", PLAIN, "launched")
        self.file("d/web@.service", self.NEW)

    def content(self, name):
        return self.cluster.units[name]["options"][0]["value"]

    def test_a_script_is_told(self):
        """It lists the instances that keep the old content, and the commands that replace them; these work."""
        told = ("4 instances of what was replaced still have the old content. To replace them, too:\n"
                "  fleetctl start --replace d/web@1.service d/web@4.service\n  fleetctl load --replace d/web@3.service\n"
                "  fleetctl submit --replace d/web@2.service\n")
        self.check("submit --replace d/web@.service", out="Unit web@.service inactive\n", err=told)
        self.assertEqual((self.content("web@.service"), self.content("web@1.service")), ("/bin/false", "/bin/true"))
        for line in told.splitlines()[1:]:
            self.assertEqual(self.run_raw(*line.split()[1:]).returncode, 0, line)
        for i, desired in enumerate(("launched", "inactive", "loaded", "launched"), 1):
            self.assertEqual((self.content("web@%d.service" % i), self.cluster.units["web@%d.service" % i]["desiredState"]),
                             ("/bin/false", desired))
        self.assertEqual((self.content("web@own.service"), self.content("db@1.service")), ("/bin/sleep 9", "/bin/true"))
        self.check("submit --replace d/web@.service", out="Found same Unit(web@.service) in Registry, nothing to do\n")

    def test_a_person_is_asked(self):
        """"Yes" replaces all instances and keeps their desired states; those that run are replaced in turn."""
        text = self.run_on_terminal("start", "--replace", "d/web@.service", answer="y\n")
        self.assertIn("  web@3.service (loaded)\r\n", text)
        self.assertIn("Replace them, too? Those that run are restarted. [y/N] ", text)
        self.assertIn("Unit web@1.service launched on", text)
        self.assertIn("Unit web@3.service loaded on", text)
        self.assertEqual([[(u["name"], u["desiredState"]) for u in body["units"]] for body in self.sent("POST", "/fleet/v1/units")],
                         [[("web@.service", "inactive"), ("web@2.service", "inactive"), ("web@3.service", "loaded")],
                          [("web@1.service", "launched")], [("web@4.service", "launched")]])
        self.assertEqual(self.content("web@2.service"), "/bin/false")

    def test_no_is_the_default(self):
        text = self.run_on_terminal("submit", "--replace", "d/web@.service", answer="\n")
        self.assertIn("  fleetctl load --replace d/web@3.service\r\n", text)
        self.assertEqual((self.content("web@.service"), self.content("web@1.service")), ("/bin/false", "/bin/true"))

    def test_named_instances_follow(self):
        """If the user names the instances, there is no question."""
        self.check("start --replace d/web@.service d/web@1 d/web@{2..4}", out="Unit web@.service inactive\n" + "".join(
            "Unit web@%d.service launched on %s\n" % (i, M1) for i in (2, 3, 1, 4)))
        self.assertEqual({self.content("web@%d.service" % i) for i in (1, 2, 3, 4)}, {"/bin/false"})

    def test_an_instance_never_gets_the_old_content(self):
        """The template beside the instance takes precedence over the one in the cluster, which is used otherwise."""
        self.check("start --replace d/web@1", out="Unit web@1.service launched on %s\n" % M1)
        self.assertEqual(self.content("web@1.service"), "/bin/false")
        self.cluster.add("web@.service", "[Service]\nExecStart=/bin/cat\n")
        self.check("start --replace web@1", out="Unit web@1.service launched on %s\n" % M1)
        self.assertEqual(self.content("web@1.service"), "/bin/cat")

    def test_a_new_template_cannot_be_started(self):
        self.file("x@.service", PLAIN)
        self.check("start --replace x@.service", code=1,
                   err='Error starting units: googleapi: Error 400: cannot activate template "x@.service"\n')


class Rollout(CommandTest):
    """Running instances of one template are replaced in turn."""

    def setUp(self):
        super().setUp()
        for name in ("web@1", "web@2", "web@3", "web@4", "db"):
            self.cluster.add(name + ".service", PLAIN, "launched")

    def put(self, text, *names):
        for name in names or ("web@", "db"):
            self.file(name + ".service", "[Service]\nExecStart=/bin/new\n" + text)

    def asked(self):
        """Returns the names in each request that changes units."""
        return [" ".join(u["name"].split(".")[0] for u in body["units"]) for body in self.sent("POST", "/fleet/v1/units")]

    def test_in_turn_and_others_at_once(self):
        self.put("")
        self.check("start --replace db web@{1..4}", out="".join(
            "Unit %s.service launched on %s\n" % (name, M1) for name in ("db", "web@1", "web@2", "web@3", "web@4")))
        self.assertEqual(self.asked(), ["db web@1", "web@2", "web@3", "web@4"])
        # The first wait may end when db has passed, and be followed by one for web@1.
        posts = itertools.groupby(path for method, path, _ in self.cluster.requests if method == "POST")
        self.assertEqual([path for path, _ in posts], ["/fleet/v1/units", "/fleet/v1/wait"] * 4)

    def test_rollout_parallel(self):
        self.put("")
        self.assertEqual(self.run_raw("start", "--replace", "--parallel=3", "web@{1..4}", "db").returncode, 0)
        self.assertEqual(self.asked(), ["web@1 web@2 web@3 db", "web@4"])
        self.check("start --parallel=0 db", code=2, err="Error: --parallel must be at least 1\nRun 'fleetctl start --help' for usage.\n")

    def test_the_first_that_fails_ends_it(self):
        self.put("[Stub]\nOutcome=failed\n", "web@")
        err = ("Unit web@1.service failed on %s: %s\nError waiting for unit states, exit status: unit web@1.service did not reach "
               "state launched\nNot replaced, because of that: web@2.service, web@3.service, web@4.service\n" % (M1, stub_api.WHY_FAILED))
        self.check("start --replace web@{1..4}", code=1, err=err)
        self.assertEqual(self.asked(), ["web@1"])

        # Once more: the one that is broken already is tried first, and no other is touched.
        self.check("start --replace web@{1..4}", code=1, out="Found same Unit(web@1.service) in Registry, nothing to do\n", err=err)
        self.assertEqual(self.asked(), ["web@1", "web@1"])

    def test_a_refused_request_ends_it(self):
        """Nothing of that turn has changed."""
        self.put("", "web@")
        self.cluster.refuse[("POST", "/fleet/v1/units")] = (500, "disk full")
        self.check("start --replace web@{1..2}", code=1, err="Error starting units: googleapi: Error 500: disk full\n"
                                                            "Not replaced, because of that: web@1.service, web@2.service\n")

    def test_new_instances_are_all_first(self):
        """They do no work yet, so nothing is lost if they fail."""
        self.put("", "web@")
        self.assertEqual(self.run_raw("start", "--replace", "web@{1..2}", "web@{5..7}").returncode, 0)
        self.assertEqual(self.asked(), ["web@5 web@6 web@7", "web@1", "web@2"])

    def test_rollout_no_block(self):
        self.put("", "web@")
        self.check("start --replace --no-block web@{1..2}",
                   out="Triggered unit web@1.service start\nTriggered unit web@2.service start\n")
        self.assertEqual(self.asked(), ["web@1 web@2"])

    def test_healthy_for(self):
        """What replaces a running unit must keep running for two seconds, unless the user sets another time."""
        def watched(*words):
            self.cluster.requests.clear()
            self.assertEqual(self.run_raw(*words).returncode, 0)
            return [body.get("healthyMs") for body in self.sent("POST", "/fleet/v1/wait")]

        self.put("")
        self.assertEqual(watched("start", "elsewhere/web@1"), [None])
        self.assertEqual(watched("start", "--healthy-for=5", "elsewhere/web@1"), [5000])
        self.assertEqual(watched("start", "--replace", "web@{1..2}"), [2000, 2000])
        self.assertEqual(watched("start", "--replace", "web@{1..2}"), [None])
        self.assertEqual(watched("start", "--replace", "--healthy-for=0", "db"), [None])
        self.assertEqual(watched("restart", "web@1", "db"), [2000, 2000])
        self.assertEqual(watched("restart", "--healthy-for=0", "web@1"), [None])

        # The copies of a global unit run at the same time, so they are watched at the same time.
        self.cluster.add("g.service", GLOBAL, "launched")
        self.assertEqual(watched("start", "--healthy-for=3", "g"), [None, None, None, None, 3000, 1, 1])

    def test_load_stops_all_at_once(self):
        self.put("", "web@")
        self.assertEqual(self.run_raw("load", "--replace", "web@{1..4}").returncode, 0)
        self.assertEqual(self.asked(), ["web@1 web@2 web@3 web@4"])


class ReplaceGlobal(CommandTest):
    """A running global unit is replaced machine by machine."""

    IDS = [machine["id"] for machine in stub_api.MACHINES]
    M3 = "2e3f4a5b..."
    NEW = GLOBAL + "[Service]\nExecStart=/bin/new\n"

    def setUp(self):
        super().setUp()
        self.cluster.add("g.service", GLOBAL, "launched")
        self.cluster.machines.reverse()
        self.former = []

    def asked(self):
        """Returns up to which machine each request brought the new content; "all", and "none"."""
        units = [unit for body in self.sent("POST", "/fleet/v1/units") for unit in body["units"]]
        self.cluster.requests.clear()
        formers = [unit["former"] for unit in units if "former" in unit]
        return [unit["upto"][:2] if "upto" in unit else "none" if unit["former"] == formers[0] else "all" for unit in units]

    def check_replace(self, *machines, flags="", **rest):
        out = "Triggered global unit g.service start\n" + "".join("Unit g.service launched on %s\n" % machine for machine in machines)
        self.check("start --replace %s g" % flags, out=out, **rest)

    def check_complete(self, text):
        unit = self.cluster.units["g.service"]
        self.assertEqual((unit["options"], unit.get("former"), unit.get("upto")), (stub_api.parse(text), None, None))

    def test_in_order_of_the_machines(self):
        self.file("g.service", self.NEW)
        self.check_replace(M1, M2, self.M3)
        self.assertEqual([body["healthyMs"] for body in self.sent("POST", "/fleet/v1/wait") if "machines" not in body], [2000] * 3)
        self.assertEqual(self.asked(), ["0c", "1d", "2e", "all"])
        self.check_complete(self.NEW)

    def test_replace_global_parallel(self):
        self.file("g.service", self.NEW)
        self.check_replace(M1, M2, self.M3, flags="--parallel=2")
        self.assertEqual(self.asked(), ["0c", "1d", "2e", "all"])
        self.check_complete(self.NEW)

    def test_a_version_that_fails_everywhere(self):
        """It costs one machine, which gets its former version back."""
        self.file("g.service", self.NEW + "[Stub]\nOutcome=failed\n")
        self.check_replace(code=1, err="Unit g.service failed on %s: %s\nError replacing unit g.service: the new version failed on "
                           "0c1f1a2b..., where the former one runs again; no other machine was touched\n" % (M1, stub_api.WHY_FAILED))
        self.assertEqual(self.asked(), ["0c", "none"])
        self.check_complete(GLOBAL)

    def test_a_version_that_fails_on_the_second_machine(self):
        self.file("g.service", self.NEW + "[Stub]\nOutcome=failed-once\n")
        err = ("Unit g.service failed on 1d2e3f4a.../10.77.0.11: %s\nError replacing unit g.service: the new version failed on "
               "1d2e3f4a..., where the former one runs again; it runs on 1 other machine, and the former one still runs on 1\n"
               % stub_api.WHY_FAILED)
        self.check_replace(M1, code=1, err=err)
        self.assertEqual(self.asked(), ["0c", "1d", "0c"])

        # Once more: it goes on from there.
        self.check_replace(M1, code=1, err=err)
        self.assertEqual(self.asked(), ["1d", "0c"])

        # Another version: the unfinished one is taken back first.
        self.file("g.service", self.NEW)
        self.check_replace(M1, M1, M2, self.M3)
        self.assertEqual(self.asked(), ["none", "0c", "1d", "2e", "all"])
        self.check_complete(self.NEW)

    def test_an_unfinished_replacement(self):
        """The same command goes on, and looks first at the machine that was in progress."""
        self.file("g.service", self.NEW)
        self.cluster.former["g.service"] = stub_api.parse(GLOBAL)
        self.cluster.units["g.service"].update(options=stub_api.parse(self.NEW), former="8bde" + "0" * 36, upto=self.IDS[1])
        self.check_replace(M2, self.M3)
        self.assertEqual(self.asked(), ["2e", "all"])
        self.check_complete(self.NEW)

    def test_a_machine_where_it_had_failed_before(self):
        """It does not keep the others from the new version."""
        self.file("g.service", self.NEW + "[Stub]\nOutcome=failed-once\n")
        self.cluster.states = [{"name": "g.service", "machineID": self.IDS[1], "systemdActiveState": "failed"}]
        self.check_replace(M1, self.M3, code=1, err="Unit g.service failed on 1d2e3f4a.../10.77.0.11: %s\nError replacing unit g.service: all "
                           "machines have the new version; it fails where the former one had failed, too\n" % stub_api.WHY_FAILED)
        self.assertEqual(self.asked(), ["0c", "1d", "2e", "all"])

    def test_what_fails_before_it(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.file("a.service", PLAIN + "[Stub]\nOutcome=failed\n")
        self.file("g.service", self.NEW)
        done = self.run_raw("start", "--replace", "a", "g")
        self.assertEqual((done.returncode, done.stderr.splitlines()[-1]), (1, "Not replaced, because of that: g.service"))
        self.check_complete(GLOBAL)

    def test_nobody_waits(self):
        self.file("g.service", self.NEW)
        self.check("start --replace --no-block g", out="Triggered global unit g.service start\n")
        self.check_complete(self.NEW)


class Load(CommandTest):
    def test_load_command(self):
        self.file("a.service", PLAIN)
        self.check("load a", out="Unit a.service inactive\nUnit a.service loaded on %s\n" % M1)

    def test_launched_is_loaded(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("load a", out="Unit a.service loaded on %s\n" % M1)
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "loaded")

    def test_load_global_and_no_block(self):
        self.cluster.add("g.service", PLAIN + "[X-Fleet]\nGlobal=true\n")
        self.cluster.add("a.service", PLAIN)
        self.check("load --no-block g", out="Triggered global unit g.service load\n")
        self.check("load g", out="Triggered global unit g.service load\n" + "".join(
            "Unit g.service loaded on %s\n" % machine for machine in (M1, M2, "2e3f4a5b...")))
        self.check("load --no-block a", out="Triggered unit a.service load\n")

    def test_load_errors(self):
        self.file("x@.service", PLAIN)
        self.check("load x@.service", code=1,
                   err='Error loading units: googleapi: Error 400: cannot activate template "x@.service"\n')
        self.cluster.add("a.service", outcome("silent"))
        self.check("load --block-attempts=1 a", code=1,
                   err="Error waiting for units: timed out waiting for unit a.service to report state loaded\nError waiting for "
                       "unit states, exit status: unit a.service did not reach state loaded\n")

    def test_loaded_already(self):
        """A request would end a run that its timer has begun. If something is wrong with the unit, it is tried again."""
        self.cluster.add("a.service", PLAIN, "loaded")
        self.check("load a", out="Unit a.service loaded on %s\n" % M1)
        self.assertEqual(self.sent("POST", "/fleet/v1/units"), [])
        self.cluster.units["a.service"]["why"] = "its file could not be written"
        self.check("load a", out="Unit a.service loaded on %s\n" % M1)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 1)
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("load --replace a", out="Unit a.service loaded on %s\n" % M1)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 2)

    def test_replace_replaces(self):
        """Running units are replaced too, and loaded as requested."""
        self.cluster.add("a.service", PLAIN, "launched")
        self.file("a.service", "[Service]\nExecStart=/bin/false\n")
        self.check("load --replace a", out="Unit a.service loaded on %s\n" % M1)
        self.assertEqual(self.cluster.units["a.service"]["options"][0]["value"], "/bin/false")


class Stop(CommandTest):
    def test_stop_command(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.add("b.service", PLAIN, "launched")
        self.check("stop a unknown b", out="Unit a.service loaded on %s\nUnit b.service loaded on %s\n" % (M1, M1),
                   err="Unit unknown.service does not exist.\nSuccessfully stopped units [a.service b.service].\n")
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "loaded")

    def test_already_stopped(self):
        """Its timer may have started it since, so it is stopped again."""
        self.cluster.add("a.service", PLAIN, "loaded")
        self.check("stop a", out="Unit a.service loaded on %s\n" % M1, err="Successfully stopped units [a.service].\n")
        self.assertEqual(self.sent("POST", "/fleet/v1/units"), [{"units": [{"desiredState": "loaded", "name": "a.service"}]}])

    def test_inactive_is_refused(self):
        self.cluster.add("a.service", PLAIN)
        self.check("stop a", err="Unable to stop unit a.service in state inactive\n", code=1)
        self.assertEqual(self.sent("POST", "/fleet/v1/units"), [])

    def test_inactive_among_others(self):
        """The other units are still stopped."""
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.add("b.service", PLAIN)
        self.cluster.add("c.service", PLAIN, "launched")
        self.check("stop a b c", code=1, out="Unit a.service loaded on %s\nUnit c.service loaded on %s\n" % (M1, M1),
                   err="Unable to stop unit b.service in state inactive\nSuccessfully stopped units [a.service c.service].\n")

    def test_stop_errors(self):
        self.cluster.add("a.service", outcome("silent"), "launched")
        self.check("stop --block-attempts=1 a", code=1,
                   err="Error waiting for units: timed out waiting for unit a.service to report state loaded\nFailed to stop "
                       "units [a.service]. err: unit a.service did not reach state loaded\n")
        self.cluster.refuse[("POST", "/fleet/v1/units")] = (500, "disk full")
        self.cluster.add("b.service", PLAIN, "launched")
        self.check("stop b", code=1, err="Failed to stop units [b.service]. err: googleapi: Error 500: disk full\n")

    def test_stop_never_placed(self):
        """A unit that never found a machine can be stopped."""
        self.cluster.add("a.service", outcome("unplaced"), "launched")
        self.check("stop a", out="Unit a.service inactive\n", err="Successfully stopped units [a.service].\n")
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "loaded")

    def test_stop_not_found(self):
        self.check("stop zz", err="Unit zz.service does not exist.\nUnits not found in registry\n" + SEE_UNITS)

    def test_stop_not_found_if_a_restore_cannot_be_ruled_out(self):
        for path in "/fleet/v1/cluster", "/fleet/v1/state":
            self.cluster.refuse[("GET", path)] = (500, "disk full")
        done = self.run_raw("stop", "zz")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Cannot check that the unknown units do not run", done.stderr)

    def test_stop_global_and_no_block(self):
        self.cluster.add("g.service", PLAIN + "[X-Fleet]\nGlobal=true\n", "launched")
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("stop --no-block g a", out="Triggered global unit g.service stop\nTriggered unit a.service stop\n")
        self.assertEqual(self.sent("POST", "/fleet/v1/wait"), [])


class Unload(CommandTest):
    def test_unload(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("unload a", out="Unit a.service inactive\n", err="Successfully unloaded units [a.service].\n")

    def test_unload_destroyed_meanwhile(self):
        """If a unit is destroyed while fleetctl waits for its end, the command succeeds."""
        self.cluster.add("a.service", outcome("destroyed"), "launched")
        self.check("unload a", out="Unit a.service inactive\n", err="Successfully unloaded units [a.service].\n")

    def test_unload_never_placed(self):
        self.cluster.add("a.service", outcome("unplaced"), "launched")
        self.check("unload a", out="Unit a.service inactive\n", err="Successfully unloaded units [a.service].\n")
        self.assertEqual(self.cluster.units["a.service"]["desiredState"], "inactive")

    def test_inactive_is_nothing_to_do(self):
        self.cluster.add("a.service", PLAIN)
        self.check("unload a", err="Successfully unloaded units [].\n")
        self.assertEqual(self.sent("POST", "/fleet/v1/units"), [])

    def test_unload_global(self):
        self.cluster.add("g.service", PLAIN + "[X-Fleet]\nGlobal=true\n", "launched")
        self.check("unload g", out="Triggered global unit g.service unload\nUnit g.service inactive\n",
                   err="Successfully unloaded units [g.service].\n")

    def test_refused_by_the_server(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.refuse[("POST", "/fleet/v1/units")] = (500, "")
        self.check("unload a", code=1,
                   err="Failed to unload units [a.service]. err: googleapi: got HTTP response code 500 with body: "
                       '{"error":{"code":500,"message":""}}\n')


class Restart(CommandTest):
    def add(self, **units):
        for name, text in units.items():
            self.cluster.add(name + ".service", text, "launched")

    def asked(self):
        """Returns the units to restart, for each request."""
        posts = [body["units"] for body in self.sent("POST", "/fleet/v1/units")]
        self.assertTrue(all(unit["restart"] and "desiredState" not in unit for units in posts for unit in units), posts)
        return [[unit["name"] + ("@" + unit["machineID"][:2] if "machineID" in unit else "") for unit in units] for units in posts]

    def add_copies(self):
        self.add(g=PLAIN + "[X-Fleet]\nGlobal=true\n")
        self.cluster.states = [{"name": "g.service", "machineID": m["id"], "systemdActiveState": "active"} for m in self.cluster.machines]

    def test_one_after_the_other(self):
        self.add(a=PLAIN, b=PLAIN, c=PLAIN)
        self.check("restart c a b", out="".join("Unit %s.service launched on %s\n" % (name, M1) for name in "cab"))
        self.assertEqual(self.asked(), [["c.service"], ["a.service"], ["b.service"]])
        self.assertEqual([path for method, path, _ in self.cluster.requests if method == "POST"], ["/fleet/v1/units", "/fleet/v1/wait"] * 3)

    def test_several_at_a_time(self):
        self.add(a=PLAIN, b=PLAIN, c=PLAIN)
        self.check("restart --parallel=2 a b c", out="".join("Unit %s.service launched on %s\n" % (name, M1) for name in "abc"))
        self.assertEqual(self.asked(), [["a.service", "b.service"], ["c.service"]])

    def test_a_failure_ends_it(self):
        self.add(a=PLAIN, b=outcome("failed"), c=PLAIN, d=PLAIN)
        self.check("restart a b c d", code=1, out="Unit a.service launched on %s\n" % M1,
                   err="Unit b.service failed on %s: %s\nError restarting units: unit b.service did not reach state launched\n"
                       "Not restarted, because of that: c.service, d.service\n" % (M1, stub_api.WHY_FAILED))
        self.assertEqual(self.asked(), [["a.service"], ["b.service"]])

    def test_those_that_began_with_one_that_fails_are_waited_for(self):
        self.add(a=outcome("failed"), b=PLAIN, c=PLAIN)
        self.check("restart --parallel=2 a b c", code=1, out="Unit b.service launched on %s\n" % M1,
                   err="Unit a.service failed on %s: %s\nError restarting units: 1 of 2 units did not reach state launched\n"
                       "Not restarted, because of that: c.service\n" % (M1, stub_api.WHY_FAILED))

    def test_copies_of_a_global_unit(self):
        self.add_copies()
        done = self.run_raw("restart", "g")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertEqual([line.split()[-1][:2] for line in done.stdout.splitlines()], ["0c", "1d", "2e"])
        self.assertEqual(self.asked(), [["g.service@0c"], ["g.service@1d"], ["g.service@2e"]])
        self.assertEqual([body["units"][0]["machineID"][:2] for body in self.sent("POST", "/fleet/v1/wait")], ["0c", "1d", "2e"])

    def test_a_copy_that_fails_ends_it(self):
        """The next machine is left alone, even if the other copies of the same turn come up."""
        self.add_copies()
        self.add(g=GLOBAL + "[Stub]\nOutcome=failed-once\n")
        self.cluster.states[0]["machineID"] = "f" * 32  # the copy that fails is now the first
        self.cluster.machines[2]["primaryIP"] = "10.77.0.12"
        self.check("restart --parallel=2 g", code=1, out="Unit g.service launched on 2e3f4a5b.../10.77.0.12\n",
                   err="Unit g.service failed on 1d2e3f4a.../10.77.0.11: %s\nError restarting units: 1 of 2 units did not reach "
                       "state launched\nNot restarted, because of that: g.service on ffffffff...\n" % stub_api.WHY_FAILED)
        self.assertEqual(self.asked(), [["g.service@1d"], ["g.service@2e"]])

    def test_copies_on_some_machines(self):
        self.add_copies()
        self.add(a=PLAIN)
        self.check("restart --machine=1d2e,2e3f --parallel=2 g a", code=1,
                   out="Unit g.service launched on %s\nUnit g.service launched on 2e3f4a5b...\n" % M2,
                   err="Unable to restart unit a.service on that machine: it is not there\n")
        self.assertEqual(self.asked(), [["g.service@1d"], ["g.service@2e"]])

    def test_a_loaded_global_unit_is_started_as_a_whole(self):
        self.add_copies()
        self.cluster.units["g.service"]["desiredState"] = "loaded"
        self.check("restart --machine=1d g", code=1, err="Unable to restart unit g.service on one machine: it is not launched, and can only be as a whole\n")
        done = self.run_raw("restart", "g")
        self.assertEqual((done.returncode, done.stderr, len(done.stdout.splitlines())), (0, "", 3))
        self.assertEqual(self.asked(), [["g.service"]])

    def test_what_cannot_be_restarted(self):
        self.cluster.add("i.service", PLAIN)
        self.add(a=PLAIN)
        self.check("restart i a", code=1, out="Unit a.service launched on %s\n" % M1, err="Unable to restart unit i.service in state inactive\n")
        self.check("restart *", out="Unit a.service launched on %s\n" % M1)
        self.check("restart nowhere", code=1,
                   err="Error creating units: unable to find Unit(nowhere.service) in Registry or on filesystem\n" + GIVE_FILE + SEE_UNITS)
        self.cluster.refuse[("POST", "/fleet/v1/units")] = (500, "disk full")
        self.check("restart a", code=1, err="Error restarting units: googleapi: Error 500: disk full\n")

    def test_restart_no_block(self):
        self.add_copies()
        self.add(a=PLAIN)
        self.check("restart --no-block g a", out="Triggered global unit g.service restart\nTriggered unit a.service restart\n")
        self.assertEqual(self.asked(), [["g.service", "a.service"]])
        self.assertEqual(self.sent("POST", "/fleet/v1/wait"), [])

    def test_flags(self):
        self.add(a=PLAIN)
        self.check("restart --parallel=0 a", code=2, err="Error: --parallel must be at least 1\nRun 'fleetctl restart --help' for usage.\n")
        self.check("restart --machine=xyz a", code=2, err="Error: no machine is called xyz; see: fleetctl list-machines --fields=machine,hostname,ip\n"
                                                          "Run 'fleetctl restart --help' for usage.\n")
        self.check("restart", err="No units given\nExample: fleetctl restart 'web@*'\nRun 'fleetctl restart --help' for usage.\n")
        self.assertEqual(self.asked(), [])

    def test_a_machine_that_waits_is_told_of(self):
        self.add(a=outcome("waiting"))
        self.check("restart a", out="Unit a.service launched on %s\n" % M1, err="Unit a.service on %s waits for machine 2e3f4a5b to end it\n" % M1)


class Destroy(CommandTest):
    def test_destroy(self):
        """fleetctl waits until the unit has gone from its machine."""
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("destroy a unknown", out="Destroyed a.service\n", err="Unit unknown.service does not exist.\n")
        self.assertEqual(self.cluster.units, {})
        self.assertEqual(self.sent("POST", "/fleet/v1/wait"),
                         [{"state": "gone", "timeoutMs": 0,
                           "units": [{"machineID": stub_api.MACHINES[0]["id"], "name": "a.service"}]}])

    def test_destroy_no_block(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("destroy --no-block a", out="Destroyed a.service\n")
        self.assertEqual(self.sent("POST", "/fleet/v1/wait"), [])

    def test_gone_meanwhile(self):
        """A unit that someone else destroys first counts as destroyed."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.refuse[("DELETE", "/fleet/v1/units/a.service")] = (404, "unit does not exist")
        self.check("destroy a", out="Destroyed a.service\n")

    def test_goes_on_after_a_failure(self):
        self.cluster.add("a.service", PLAIN)
        self.cluster.add("b.service", PLAIN)
        self.cluster.refuse[("DELETE", "/fleet/v1/units/a.service")] = (500, "disk full")
        self.check("destroy a b", out="Destroyed b.service\n", code=1,
                   err="Error destroying units: googleapi: Error 500: disk full\n")

    def test_destroy_not_found(self):
        self.check("destroy zz", err="Unit zz.service does not exist.\nUnits not found in registry\n" + SEE_UNITS)

    def test_destroy_thousand(self):
        for i in range(1000):
            self.cluster.add("u%d.service" % i, PLAIN)
        done = self.run_raw("destroy", *["u%d" % i for i in range(1000)])
        self.assertEqual((done.stderr, done.returncode, done.stdout.count("Destroyed ")), ("", 0, 1000))
        self.assertEqual(self.cluster.units, {})


class Cat(CommandTest):
    def test_cat(self):
        """The output is in canonical form: its SHA-1 is the hash that the lists show."""
        self.cluster.add("a.service", "[Unit]\nDescription=A\n[Service]\nExecStart=/bin/true\n", "launched")
        done = self.run_raw("cat", "a")
        self.assertEqual(done.stdout, "[Unit]\nDescription=A\n\n[Service]\nExecStart=/bin/true\n")
        self.check("list-unit-files --fields=hash --full --no-legend",
                   out=hashlib.sha1(done.stdout.encode()).hexdigest() + "\n")

    def test_cat_errors(self):
        self.check("cat nope", err="Unit nope.service not found\n" + SEE_UNITS, code=1)
        self.check_arguments("cat", "One unit file must be provided", code=1)
        self.check_arguments("cat a b", "One unit file must be provided", code=1)


class Verify(CommandTest):
    """The tests put a systemd-analyze of their own on PATH."""

    def analyze(self, script):
        self.file("bin/systemd-analyze", "#!/bin/sh\n" + script)
        os.chmod(os.path.join(self.directory, "bin/systemd-analyze"), 0o755)
        return {"PATH": os.path.join(self.directory, "bin")}

    def test_fine(self):
        """Nothing is printed, and the cluster is not contacted."""
        env = self.analyze('[ "$*" = "verify --man=no --recursive-errors=no -- d/a.service" ] || echo "$*"\n')
        self.file("d/a.service", PLAIN + "[X-Fleet]\nGlobal=true\n")
        self.check("verify d/a", **env)
        self.assertEqual(self.cluster.requests, [])

    def test_verify_findings(self):
        """All findings in all files are printed, each with the name of its file."""
        env = self.analyze('echo "/x/${5##*/}:2: Unknown key A" >&2\n')
        self.file("a.service", PLAIN + "[X-Fleet]\nConflict=x\nGlobal=1\nMachineID=abc\n")
        self.file("b.service", "[Service\n")
        self.check("verify a b c", code=1, **env,
                   err="a.service: MachineID cannot be used with Global\n"
                       'a.service: unrecognized requirement in [X-Fleet] section: "Conflict"; did you mean Conflicts?\n'
                       "a.service: MachineID=: it is not a machine ID: 32 digits of 0-9a-f, or the first 8 of them\n"
                       "/x/a.service:2: Unknown key A\n"
                       "b.service: line 1: unable to find end of section\nc.service: there is no such file\n")

    def test_verify_instances(self):
        """An instance without its own file is checked as the template beside it."""
        env = self.analyze('echo "$5: seen"\n')
        self.file("d/web@.service", PLAIN)
        self.check("verify d/web@{1..2}", err="d/web@.service: seen\n" * 2, code=1, **env)
        self.check("verify x@1", err="x@.service: there is no such file\n", code=1, **env)
        self.check("verify a@b/*.service", err="a@b/*.service: there is no such file\n", code=1, **env)

    def test_values_are_left_out(self):
        """In any place of a message, also of one that fleet does not know, and on the lines that follow it."""
        env = self.analyze("echo '/d/a.service:3: Failed to resolve specifiers in A=secret%z, ignoring: Invalid slot'\n"
                           "echo '/d/a.service.d/b.conf:4: New secret here'; echo 'more secret'; echo 'Unit a.service has a bad setting.'\n"
                           "echo 'a.service: Command secret:1: x is not executable: No such file'\n")
        self.file("d/a.service", PLAIN)
        how = " ('systemd-analyze verify' shows the value)\n"
        err = ("/d/a.service:3: a specifier cannot be resolved: write %% for a percent sign" + how +
               "/d/a.service.d/b.conf:4: systemd objects to the value" + how + "Unit a.service has a bad setting.\n")
        self.check("verify d", code=1, err=err, **env)
        self.check("verify d/a", code=1, **env,
                   err=err + "a.service: a program that it runs is not executable: it is missing here, or lacks the permission\n")

    def test_what_systemd_only_advises_against(self):
        self.file("d/a.service", PLAIN)
        env = self.analyze("echo '/d/a.service:3: Special user nobody configured'; exit 1\n")
        for command in ("verify d", "verify d/a"):
            self.check(command, err="warning: /d/a.service:3: Special user nobody configured\n", **env)

    def test_own_findings_have_no_values(self):
        keys = "Global Memory Data HealthyFor UpdateTimeout UpdateParallel MachineID MachineOf MachineMetadata".split()
        lines = [f"[X-Fleet]\n{key}=secret" for key in keys] + ["[X-Fleet]\nMachineMetadata=a>=secret", "[Install]\nWantedBy=a.secret"]
        for line in (*lines, "TimeoutStopSec=secret\n[X-Fleet]\nExclusive=true", "[X-Fleet]\nInstances=secret/"):
            self.file("d/a@.service", f"[Service]\nExecStart=/bin/true\n{line}\n")
            done = self.run_raw("verify", "d", **self.analyze(""))
            self.assertEqual((done.returncode, "secret" in done.stderr), (1, False), line)

    def verify_quadlet(self, words, script=""):
        """The same with and without podman on this machine."""
        done = self.run_raw("verify", *words.split(), TMPDIR=self.directory, **self.analyze(script))
        self.assertEqual([name for name in os.listdir(self.directory) if name.startswith("fleetctl-")], [])
        return done.returncode, [line for line in done.stderr.splitlines() if not line.startswith("podman's generator is not installed")]

    def test_quadlet_references(self):
        """A template will do for a volume. What a template names by specifiers is checked for its instances."""
        self.file("d/a@.container", "[Container]\nImage=localhost/a:%i\nVolume=v@%i.volume:/v\nNetwork=n-%i.network\n[X-Fleet]\nInstances=1\n")
        self.file("d/v@.volume", "[Volume]\n")
        for words in ("d", "d/a@1.container"):
            self.assertEqual(self.verify_quadlet(words), (1, ["d/a@.container: it names n-1.network, which is missing here or cannot be read"]))
        self.file("d/n-1.network", "[Network]\n")
        self.assertEqual(self.verify_quadlet("d d/a@1.container d/a@.container"), (0, []))

    def test_quadlet_service(self):
        """A finding in the service is reported for the Quadlet file, with the option in place of the line."""
        self.file("d/a.container", "[Container]\nImage=localhost/a\n[Service]\nRestart=secret\n")
        script = 'n=0; while read -r line; do n=$((n + 1)); [ "$line" != Restart=secret ] || echo "$5:$n: Failed to parse secret"; done <"$5"\n'
        for words in ("d", "d/a.container"):
            self.assertEqual(self.verify_quadlet(words, script), (1, ["d/a.container: in its service: Restart=: the value cannot be parsed"]))

    def test_silent_failure(self):
        self.file("a.service", PLAIN)
        self.check("verify a", code=1, err="a.service: systemd-analyze verify fails, and does not say why\n",
                   **self.analyze("exit 3\n"))

    def test_older_systemd(self):
        """A systemd-analyze that does not know an option is run again without it."""
        env = self.analyze('case "$*" in *recursive*) echo "unrecognized option \'--recursive-errors=no\'" >&2; exit 1;; esac\n')
        self.file("a.service", PLAIN)
        self.check("verify a", **env)

    def test_verify_without_systemd(self):
        self.file("a.service", PLAIN)
        self.file("b.service", PLAIN + "[X-Fleet]\nBogus=1\n")
        note = "systemd-analyze is not installed here: what systemd would say of these files was not checked\n"
        self.check("verify a", err=note, PATH="/nonexistent")
        self.check("verify b", code=1, PATH="/nonexistent",
                   err='b.service: unrecognized requirement in [X-Fleet] section: "Bogus"\n' + note)

    def test_folder(self):
        """All faults in all files are reported, each once, but not what only the cluster's machines have."""
        self.file("in/web@.service", PLAIN + "[X-Fleet]\nInstances=3\nConflict=x\nInstance=4\n")
        self.file("in/a.service", "[Service\n")
        self.file("in/b.service.d/x.conf", PLAIN)
        env = self.analyze('shift 4; echo "$SYSTEMD_UNIT_PATH $*"; echo "x: Unit y.service not found."\n'
                           'echo "x: Command /opt/x is not executable: No such file"; echo "fault"; echo "fault"; exit 1\n')
        self.check("verify in", code=1, **env,
                   err="in/a.service: line 1: unable to find end of section\n"
                       "in/b.service.d: these drop-ins have no effect: there is no b.service\n"
                       'in/web@.service: unrecognized requirement in [X-Fleet] section: "Conflict"; did you mean Conflicts?\n'
                       'in/web@.service: unrecognized requirement in [X-Fleet] section: "Instance"; did you mean Instances?\n'
                       "in: in/web@.service in/web@1.service in/web@2.service in/web@3.service\nfault\n")

    def test_folder_without_faults(self):
        """Missing programs are none, and neither is a systemd that is missing itself."""
        self.file("in/web.service", PLAIN)
        self.check("verify in", **self.analyze('echo "web.service: Command /opt/x is not executable: No such file"; exit 1\n'))
        self.check("verify in", PATH="/nonexistent",
                   err="systemd-analyze is not installed here: what systemd would say of these files was not checked\n")
        self.assertEqual(self.cluster.requests, [])

    def test_folder_without_units(self):
        """A CI job that looks into the wrong folder does not succeed."""
        self.file("in/README", "")
        self.check("verify in/", code=1, err="in/: there are no unit files here\n")

    def test_file_beside_a_folder_of_its_name(self):
        """A word without a suffix means the unit, as ever, and with a slash the folder."""
        self.file("web.service", PLAIN)
        self.file("web/broken.service", "x")
        env = self.analyze('[ "$5" = web.service ] || echo "$*"\n')
        self.check("verify web", **env)
        self.check("verify web/", code=1, err="web/broken.service: line 1: the file has text but no section: add one, or if it is a link, "
                   "check it out with git's core.symlinks=true\n", **env)

    def test_nothing_to_verify(self):
        self.check_arguments("verify", "No unit files given", code=1)


class Lists(CommandTest):
    def test_list_units(self):
        """All pages are read, and sorted by unit, then by machine."""
        m1, m2 = (m["id"] for m in stub_api.MACHINES[:2])
        state = {"hash": "8bde0000" + "0" * 32, "systemdLoadState": "loaded", "systemdActiveState": "active", "systemdSubState": "running"}
        self.cluster.states = [dict(state, name="b.service", machineID=m2), dict(state, name="b.service", machineID=m1),
                               dict(state, name="a.service", machineID="9" * 32)]
        self.check("list-units", out="UNIT\t\tMACHINE\t\t\tACTIVE\tSUB\n"
                                     "a.service\t99999999...\t\tactive\trunning\n"
                                     "b.service\t%s\tactive\trunning\n"
                                     "b.service\t%s\tactive\trunning\n" % (M1, M2))
        self.check("list-units --fields=hash,load,unit --no-legend",
                   out="8bde000\tloaded\ta.service\n8bde000\tloaded\tb.service\n8bde000\tloaded\tb.service\n")

    def test_full_in_all_spellings(self):
        self.cluster.add("a.service", PLAIN, "launched")
        for flag in ("-l", "--l", "--full"):
            self.check("list-units --no-legend --fields=machine " + flag, out=stub_api.MACHINES[0]["id"] + "/10.77.0.11\n")

    def test_list_unit_files(self):
        self.cluster.add("b.service", "[Unit]\nDescription=B b\n" + PLAIN, "launched")
        self.cluster.add("a.service", outcome("unplaced"), "launched")
        self.cluster.add("g.service", PLAIN + "[X-Fleet]\nGlobal=true\n", "launched")
        self.check("list-unit-files --fields=unit,dstate,state,target",
                   out="UNIT\t\tDSTATE\t\tSTATE\t\tTARGET\na.service\tlaunched\tinactive\t-\n"
                       "b.service\tlaunched\tlaunched\t%s\ng.service\tlaunched\t-\t\tglobal\n" % M1)
        self.check("list-unit-files --fields=desc,global,why --no-legend",
                   out="-\tfalse\t%s\nB b\tfalse\t-\n-\ttrue\t-\n" % stub_api.WHY_UNPLACED)
        self.check("list-unit-files --fields=tmachine --no-legend", out="-\n%s\nglobal\n" % M1,
                   err='WARNING: The "tmachine" field is deprecated. Use "target" instead\n')

    def test_what_systemd_says_of_unit_files(self):
        for name, text in (("a.service", PLAIN), ("b.service", PLAIN), ("g.service", GLOBAL)):
            self.cluster.add(name, text, "launched")
        self.cluster.states = [{"name": name, "machineID": machine * 32, "systemdActiveState": active} for name, machine, active in (
            ("b.service", "1", "failed"), ("g.service", "1", "active"), ("g.service", "2", "failed"), ("g.service", "3", "active"))]
        self.check("list-unit-files --no-legend --fields=unit,active", out="a.service\t-\nb.service\tfailed\ng.service\tactive,failed\n")

    def test_full_hash_and_all_fields(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.check("list-units --full --fields=active,hash,load,machine,sub,unit,why --no-legend",
                   out="active\t86943ac9f3754cb90f8dd38bf6da7b0cad074592\tloaded\t0c1f1a2b3c4d5e6f708192a3b4c5d6e7/10.77.0.11\trunning\ta.service\t-\n")

    def test_list_machines_prints_a_table(self):
        self.cluster.machines.reverse()  # they are sorted by ID
        self.check("list-machines", out="MACHINE\t\tIP\t\tMETADATA\n0c1f1a2b...\t10.77.0.11\tdisk=ssd,zone=z1\n"
                                        "1d2e3f4a...\t10.77.0.12\t-\n2e3f4a5b...\t-\t\t-\n")

    def test_json(self):
        """The output is one array of the API's complete objects, in the order of the table."""
        self.cluster.add("b.service", PLAIN, "launched")
        self.cluster.add("a.service", outcome("unplaced"), "launched")
        for flag in ("-o json", "--output=json", "--output json --fields=unit --no-legend"):
            done = self.run_raw("list-unit-files", *flag.split())
            self.assertEqual((done.stderr, done.returncode), ("", 0))
            self.assertEqual(json.loads(done.stdout), [self.cluster.units["a.service"], self.cluster.units["b.service"]])
        self.assertEqual(json.loads(self.run_raw("list-units", "-o", "json").stdout), self.cluster.unit_states())
        self.assertEqual(json.loads(self.run_raw("list-machines", "-o", "json").stdout), stub_api.MACHINES)
        self.check("list-units -o json nothing", out="[]\n")
        self.check("list-units -o yaml", code=2,
                   err='Error: invalid value "yaml" for flag --output: expected table or json\n'
                       "Run 'fleetctl list-units --help' for usage.\n")

    def test_filters(self):
        m1, m2 = (m["id"] for m in stub_api.MACHINES[:2])
        state = {"systemdLoadState": "loaded", "systemdActiveState": "active", "systemdSubState": "running"}
        self.cluster.states = [dict(state, name="web@1.service", machineID=m1), dict(state, name="web@2.service", machineID=m2),
                               dict(state, name="db.service", machineID=m1, systemdActiveState="failed", systemdSubState="failed")]
        for words, units in (("web@*", "web@1 web@2"), ("web@{2..3} db", "db web@2"), ("--state=failed", "db"),
                             ("--state=running,failed", "db web@1 web@2"), ("--machine=0c1f", "db web@1"),
                             ("--machine=%s web@?" % M1, "web@1"), ("zz", "")):
            self.check("list-units --no-legend --fields=unit " + words, out="".join("%s.service\n" % u for u in units.split()))
        self.check("list-units --machine=web1", code=2,
                   err="Error: no machine is called web1; see: fleetctl list-machines --fields=machine,hostname,ip\n"
                       "Run 'fleetctl list-units --help' for usage.\n")

    def test_filters_of_unit_files(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.add("b.service", PLAIN, "loaded")
        self.cluster.add("c.service", outcome("unplaced"), "launched")
        for words, units in (("--state=inactive", "c"), ("--dstate=launched", "a c"), ("--dstate=launched --state=launched", "a"),
                             ("{a,b}", "a b"), ("--machine=0c", "a b")):
            self.check("list-unit-files --no-legend --fields=unit " + words,
                       out="".join("%s.service\n" % u for u in units.split()))
        for flag in ("state", "dstate"):
            self.check("list-unit-files --%s=lauched" % flag, code=2,
                       err="Error: lauched is not a unit state: expected inactive, loaded or launched\n"
                           "Run 'fleetctl list-unit-files --help' for usage.\n")

    def test_filters_of_machines(self):
        m1, m2, _ = ("%s...\n" % m["id"][:8] for m in stub_api.MACHINES)
        self.check("list-machines --no-legend --fields=machine 0c1f 1d2e3f4a...", out=m1 + m2)
        self.check("list-machines --no-legend --fields=machine --metadata=zone=z1,disk=ssd", out=m1)
        self.check("list-machines --no-legend --fields=machine --metadata=zone=z2")

    def test_reasons_on_a_terminal(self):
        """Users see the reasons below the table; programs select a column."""
        for i in range(12):
            self.cluster.add("u%02d.service" % i, outcome("unplaced"), "launched")
        self.cluster.add("fine.service", PLAIN, "launched")
        text = self.run_on_terminal("list-unit-files", "--fields=unit").replace("\r\n", "\n")
        names = ["u%02d.service" % i for i in range(12)]
        self.assertEqual(text, "UNIT\nfine.service\n" + "".join(n + "\n" for n in names) + "\n" +
                         "".join("%s: %s\n" % (n, stub_api.WHY_UNPLACED) for n in names[:10]) +
                         "... and 2 more: --fields=unit,why\n")
        text = self.run_on_terminal("list-unit-files", "--fields=why", "u00.service").replace("\r\n", "\n")
        self.assertEqual(text, "WHY\n%s\n" % stub_api.WHY_UNPLACED)
        text = self.run_on_terminal("list-unit-files", "--fields=unit", "--no-legend", "u00.service")
        self.assertEqual(text, "u00.service\r\n")

    def test_machine_column(self):
        """IDs are short or complete, with the address if known. A machine that has left has only its ID."""
        ids = [m["id"] for m in stub_api.MACHINES] + ["9" * 32]
        self.cluster.states = [{"name": "u%d.service" % i, "machineID": machine} for i, machine in enumerate(ids)]
        self.check("list-units --no-legend --fields=machine", out="%s\n%s\n2e3f4a5b...\n99999999...\n" % (M1, M2))
        self.check("list-units --no-legend --fields=machine -l",
                   out="%s/10.77.0.11\n%s/10.77.0.12\n%s\n%s\n" % tuple(ids))

    def test_lists_of_an_empty_cluster(self):
        self.check("list-units", out="UNIT\tMACHINE\tACTIVE\tSUB\n")
        self.check("list-unit-files", out="UNIT\tHASH\tDSTATE\tSTATE\tTARGET\n")

    def test_fields(self):
        self.check("list-units --fields=bogus", err='Invalid key in output format: "bogus"\nThe fields are: active, ended, exit, hash, hostname, load, machine, reserved, restarts, result, since, sub, unit, used, why\n', code=1)
        self.check("list-units --fields=", err="Must define output format\n", code=1)

    def test_lists_errors(self):
        unavailable = (503, "fleet server unable to communicate with etcd")
        for kind in ("state", "units", "machines"):
            self.cluster.refuse[("GET", "/fleet/v1/" + kind)] = unavailable
        cause = "googleapi: Error 503: fleet server unable to communicate with etcd; see: fleetctl doctor"
        soon = {"FLEETCTL_REQUEST_TIMEOUT": "1"}
        self.check("list-units", code=1, **soon, err="Error retrieving list of units from repository: %s\n"
                   "Without the store, 'fleetctl list-units --local' shows the units of one machine.\n" % cause)
        self.check("list-unit-files", err="Error retrieving list of units from repository: %s\n" % cause, code=1, **soon)
        self.check("list-machines", code=1, **soon,
                   err="Error retrieving list of active machines from fleet API (%s)\nPossible issues:\n"
                       "  etcd is unhealthy and/or lost quorum\n"
                       "  connection cannot be established to any etcd servers\n" % cause)
        done = self.run_raw("--endpoint=unix://%s/none.sock" % self.directory, "list-machines")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"\AError retrieving list of active machines from fleet API \(.*no such socket.*\)\n\Z")

    def test_full_disk(self):
        """The command fails if its output cannot be written."""
        with open("/dev/full", "w", encoding="utf-8") as full:
            done = subprocess.run([FLEETCTL, "list-machines"], env=self.environment(), stdout=full, stderr=subprocess.PIPE,
                                  text=True, timeout=60, check=False)
        self.assertEqual((done.stderr, done.returncode), ("Error writing output: No space left on device\n", 1))


class Usage(CommandTest):
    def test_version(self):
        """The version needs no cluster."""
        for words in ("version", "--version", "-v", "--v", "--endpoint=nonsense version", "list-units --version", "start -v x", "version x"):
            done = self.run_raw(*words.split())
            self.assertRegex(done.stdout, r"^fleetctl version \d+\.\d+\.\d+\n$")
            self.assertEqual(done.returncode, 0)

    def test_help(self):
        for words in ("", "help", "--help", "-h", "--h"):
            done = self.run_raw(*words.split())
            self.assertEqual((done.stderr, done.returncode), ("", 0))
            for title in ("NAME:", "USAGE:", "VERSION:", "COMMANDS:", "GLOBAL OPTIONS:"):
                self.assertIn(title, done.stdout)

        for words in ("help", "--help", "-h"):
            self.check(words, out=self.run_raw().stdout)

    def test_help_names_every_command_and_flag(self):
        """Help lists everything in the tables, except what is accepted only for compatibility."""
        out = self.run_raw("help").stdout
        for command in ("submit", "load", "start", "stop", "unload", "destroy", "cat", "list-units", "list-unit-files", "list-machines"):
            self.assertRegex(out, r"\n    %s  " % command)
        for flag, variable in (("endpoint=URL", "ENDPOINT"), ("driver=NAME", "DRIVER"), ("ca-file=FILE", "CA_FILE"),
                               ("cert-file=FILE", "CERT_FILE"), ("key-file=FILE", "KEY_FILE"),
                               ("request-timeout=SECONDS", "REQUEST_TIMEOUT"), ("debug", "DEBUG")):
            self.assertRegex(out, r"\n    --%s [^\[]*\[FLEETCTL_%s\]\n" % (flag, variable))
        for hidden in ("etcd-cafile", "etcd-key-prefix", "experimental-api"):
            self.assertNotIn(hidden, out)

    def test_help_is_grouped_by_task(self):
        """Three examples come first, then the daily commands. No empty line interrupts the list."""
        out = self.run_raw("help").stdout
        self.assertRegex(out, r"\nEXAMPLES:\n(    \S.*:\n        fleetctl .*\n){3}\nCOMMANDS:\n  Every day.*\n    apply ")
        self.assertRegex(out, r"\nCOMMANDS:\n(  \S.*\n(    [a-z-]+  .*\n){2,10})+\nGLOBAL OPTIONS:")
        self.assertNotRegex(out, "fd-forward|resume-update")

    def test_a_person_reads_of_the_store(self):
        self.cluster.refuse["GET", "/fleet/v1/machines"] = (503, "fleet server unable to communicate with etcd")
        said = self.run_on_terminal("--request-timeout=0.1", "list-machines")
        self.assertIn("Error 503: fleetd cannot reach the cluster's store; see: fleetctl doctor", said)
        self.assertNotRegex(said, "googleapi|etcd")

    def test_usage_bad_values(self):
        for words, err in (
            ("list-units --full=maybe", 'invalid value "maybe" for flag --full: expected true or false'),
            ("list-units --request-timeout 0", 'invalid value "0" for flag --request-timeout: expected seconds, or a duration such as 5m; from 1ms to a day'),
            ("list-units --endpoint", "flag --endpoint needs a value: --endpoint=URL"),
        ):
            self.check(words, err="Error: %s\nRun 'fleetctl list-units --help' for usage.\n" % err, code=2)
        self.check_arguments("help start stop", "At most one command can be explained at a time", code=2)
        self.assertEqual(self.run_raw("help", "secret", "set").stdout, self.run_raw("help", "secret").stdout)

    def test_help_of_commands(self):
        for words in ("help list-units", "list-units --help", "list-units -h", "--help list-units"):
            done = self.run_raw(*words.split())
            self.assertEqual((done.stderr, done.returncode), ("", 0))
            for title in ("NAME:", "USAGE:", "DESCRIPTION:", "\nOPTIONS:", "GLOBAL OPTIONS:", "-l, --full", "--fields=LIST"):
                self.assertIn(title, done.stdout)

    def test_help_fits_a_terminal(self):
        """Help fits 80 columns. The help of a command lists global flags by name only."""
        names = re.findall(r"^    ([a-z-]+)  ", self.run_raw("help").stdout, re.MULTILINE)
        self.assertGreater(len(names), 15)
        for words in (("help",), *(("help", name) for name in names)):
            out = self.run_raw(*words).stdout
            self.assertLessEqual(max(len(line) for line in out.splitlines()), 80, words)
            self.assertNotRegex(out, r"[ \t]\n|\n\n\n", words)
        out = self.run_raw("help", "start").stdout
        self.assertIn("\n    fleetctl start [--no-block] [--block-attempts=N] [--replace]\n        [--leave-data=UNIT] [--parallel=N] [--healthy-for=SECONDS] UNIT...\n", out)
        self.assertIn("reports\n    why if one fails. A unit that fits", out)
        self.assertNotIn("FLEETCTL_ENDPOINT", out)

    def test_no_units(self):
        for command in ("submit", "load", "start", "stop", "unload", "destroy"):
            self.check_arguments(command, "No units given", code=0)
        self.check("rollback", code=1, err="No units given: name the units to roll back, or their set with --set=NAME\n")

    def test_usage_unknown_command(self):
        self.check("strat x", code=2,
                   err='Error: unknown command "strat" for "fleetctl"\nDid you mean this?\n\tstart\n'
                       "Run 'fleetctl --help' for usage.\n")
        self.check("help strat", code=2,
                   err='Error: unknown command "strat" for "fleetctl"\nDid you mean this?\n\tstart\n'
                       "Run 'fleetctl --help' for usage.\n")

    def test_unknown_flag(self):
        self.check("list-units --ful", code=2,
                   err="Error: unknown flag: --ful\nDid you mean this?\n\t--full\nRun 'fleetctl list-units --help' for usage.\n")
        self.check("start --xyzzy=host a", code=2,
                   err="Error: unknown flag: --xyzzy\nRun 'fleetctl start --help' for usage.\n")

    def test_log_lines(self):
        """Log lines have a time, a level and a text."""
        done = self.run_raw("--debug", "list-units", TZ="UTC")
        self.assertRegex(done.stderr.splitlines()[0], "^%sDEBUG HTTP GET http" % LOG_TIME)

    def test_debug(self):
        """The flag works like the environment variable, and logs each request and reply."""
        base = self.stub.endpoint if self.tcp else "http://domain-sock"
        err = "DEBUG HTTP GET %s/fleet/v1/state?order=machine&terse=true\nDEBUG HTTP GET %s/fleet/v1/state?order=machine&terse=true 200\n" % (base, base)
        self.check("--debug list-units --fields=unit --no-legend", err=err)
        self.check("list-units --fields=unit --no-legend", err=err, FLEETCTL_DEBUG="true")
        self.check("list-units --fields=unit --no-legend --debug=false", FLEETCTL_DEBUG="true")


class OverTcp(CommandTest):
    tcp = True

    def test_start_and_list(self):
        self.file("web@.service", PLAIN)
        done = self.run_raw("start", *["web@%d" % i for i in range(100)])
        self.assertEqual((done.stderr, done.returncode, done.stdout.count("launched on")), ("", 0, 100))
        done = self.run_raw("list-units", "--no-legend")
        self.assertEqual((done.stderr, done.returncode, done.stdout.count("running\n")), ("", 0, 100))


if __name__ == "__main__":
    FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

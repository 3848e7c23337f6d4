# SPDX-License-Identifier: Apache-2.0
"""test_reach.py FLEETCTL: merged journals, ssh --all and names of machines, with the fake ssh of test_remote.py."""

import json
import os
import signal
import subprocess
import sys
import time
import unittest

import test_commands
from test_remote import GLOBAL, M1, M2, PLAIN, QUESTION, RemoteTest

# Prints the file that is named after its first unit, and when it follows, the one named after the cursor.
JOURNALCTL = r'''#!/bin/sh
for word; do case $word in --after-cursor=*) exec cat "${word#*=}" ;; esac; done
exec cat "${1#*=}.log"
'''


def entry(second, number, message, **fields):
    return json.dumps({"__CURSOR": f"c{second}", "__REALTIME_TIMESTAMP": f"{second}000042", "_SYSTEMD_UNIT": f"web@{number}.service",
                       "_HOSTNAME": "h", "_COMM": "sh", "_PID": "7", "MESSAGE": message, **fields}) + "\n"


class Named(RemoteTest):
    def setUp(self):
        super().setUp()
        self.cluster.machines[0].update(facts={"hostname": "one.example"}, version="2.1")
        self.cluster.machines[1].update(facts={"hostname": "two"})
        self.cluster.add("web@.service", PLAIN)
        for number, machine in ((1, M1), (2, M2), (10, M1)):
            self.place(f"web@{number}.service", machine)


class Merged(Named):
    def setUp(self):
        super().setUp()
        self.tool("journalctl", JOURNALCTL)
        self.file("web@1.service.log", entry(1, 1, "a") + entry(3, 10, "c"))
        self.file("web@2.service.log", entry(2, 2, "b"))

    def test_journals_are_merged_by_time(self):
        self.check("journal -o cat --since=-10m web@*", out="web@1.service  | a\nweb@2.service  | b\nweb@10.service | c\n")
        self.assertEqual(["--lines=all --since=-10m" in call["command"][0] for call in self.calls()], [True, True])
        self.check("journal -o json web@*", out=entry(1, 1, "a") + entry(2, 2, "b") + entry(3, 10, "c"))
        for output, time in (("short", "Jan 01 01:00:02"), ("short-iso-precise", "1970-01-01T01:00:02.000042+0100")):
            self.check(f"journal --machine=two -o {output} web@*", out=f"web@2.service | {time} h sh[7]: b\n", TZ="CET-1")

    def test_journals_longer_than_their_queues_stay_in_order(self):
        for number, seconds in ((1, range(3000, 6000)), (2, range(3000))):
            self.file(f"web@{number}.service.log", "".join(entry(second, number, f"{second:1000}") for second in seconds))
        lines = self.run_raw("journal", "web@*").stdout.splitlines()
        self.assertTrue([int(line.split()[-1]) for line in lines] == list(range(6000)))

    def test_following_begins_after_the_last_entry(self):
        self.file("c3", entry(4, 1, "d"))
        self.file("c2", "")
        self.assertEqual(self.run_raw("journal", "-f", "-o", "cat", "web@*").stdout.split()[2::3], list("abcd"))
        self.assertRegex(self.run_raw("journal", "-f", "-o", "verbose", "web@*").stderr, "^Several journals can be followed only as short, ")

    def test_podmans_events_do_not_count_as_lines(self):
        self.place("app.container", M1, "[Container]\nImage=app\n")
        self.file("app.service.log", "".join(entry(i, 1, text, **({"PODMAN_EVENT": text} if text == "died" else {}))
                                             for i, text in enumerate(["a", "b", "died", "c", "died"])))
        self.check("journal -o cat -n 2 app.container", out="b\nc\n")
        self.assertIn("--lines=28", self.call()["command"][0])
        self.assertIn('"died"', self.run_raw("journal", "--podman-events", "app.container").stdout)

    def test_matches_arrive_newest_first(self):
        self.file("web@1.service.log", entry(3, 10, "c") + entry(1, 1, "a"))
        self.file("c3", entry(4, 1, "d"))
        self.file("c2", "")
        self.assertEqual(self.run_raw("journal", "-f", "-g", ".", "-o", "cat", "web@*").stdout.split()[2::3], list("abcd"))
        self.assertIn("--reverse --grep=.", self.calls()[0]["command"][0])
        self.assertRegex(self.run_raw("journal", "-g", ".", "-o", "verbose", "web@1").stderr, "^--grep works only with")

    def test_copies_are_headed_by_their_machines(self):
        self.cluster.add("web@2.service", GLOBAL, "launched")
        self.report("web@2.service", M1, M2)
        self.file("c2", "")
        self.check("journal -f -o cat web@2", out="web@2.service one.example | b\nweb@2.service two         | b\n")

    def test_an_entry_cannot_pose_as_another(self):
        self.file("web@1.service.log", entry(1, 1, list(b"\x1b[2J\0\xff\nnext"), UNIT="web@10.service") + entry(2, 1, ["x", "y"]))
        self.check("journal -o cat web@{1,10}", out="web@1.service  | \\x1b[2J \\xff\nweb@1.service  | next\nweb@1.service  | x\n")

    def test_a_huge_entry_is_skipped(self):
        self.file("web@2.service.log", entry(1, 2, "x" * 1500_000) + entry(2, 2, "b"))
        done = self.run_raw("journal", "-o", "cat", "web@*")
        self.assertEqual(done.stdout.split()[2::3], list("abc"))
        self.assertRegex(done.stderr, r"^two: skipped \d+ bytes")

    def test_what_fails_leaves_the_other_journals(self):
        done = self.run_raw("journal", "-o", "cat", "web@*", FAKE_DEAD="10.77.0.11")
        self.assertEqual((done.stdout, done.returncode), ("web@2.service  | b\n", 255))
        self.assertIn("one.example: Unable to SSH to remote host", done.stderr)
        self.check("journal -o cat web@{2,3}", out="web@2.service | b\n",
                   err="Unit web@3.service does not exist.\n" + test_commands.SEE_UNITS, code=1)

    def test_too_many_journals(self):
        self.cluster.page_size = 500
        for i in range(257):
            self.place(f"many@{i}.service", f"{i:032x}")
        self.check("journal many@*", code=1, err="Error merging journals: there are more than 256; name fewer units, or a machine with --machine\n")

    def test_status_of_a_pattern_shows_every_instance(self):
        self.place("web@0dead.service", M1)
        done = self.run_raw("status", "web@*")
        self.assertEqual((done.stdout.count("systemctl"), done.stderr, done.returncode), (4, "", 3))


class All(Named):
    def test_ssh_all_sums_up(self):
        done = self.run_raw("ssh", "--all", "printf out; echo err >&2; exit 3")
        self.assertEqual((sorted(done.stdout.splitlines()), done.returncode), (["one.example: out", "two: out"], 1))
        self.assertIn("two: err\n", done.stderr)
        self.assertEqual(done.stderr.splitlines()[-2:], ["Exit code 3 on 2 of 3 machines: one.example two",
                                                         "Exit code 255 or no connection on 1 of 3 machines: 2e3f4a5b..."])
        self.check("ssh --metadata=disk=ssd echo a", out="one.example: a\n", err="Exit code 0 on 1 of 1 machines\n")

    def test_ssh_all_side_by_side_or_not(self):
        del self.cluster.machines[2]
        os.mkfifo(os.path.join(self.directory, "fifo"))
        self.assertEqual(self.run_raw("ssh", "--all", "if mkdir first; then cat fifo; else echo >fifo; fi").returncode, 0)
        self.assertEqual(self.run_raw("ssh", "--all", "--parallel=1", "mkdir alone && sleep 0.2 && rmdir alone").returncode, 0)

    def test_ssh_all_asks_for_each_key(self):
        done = subprocess.run([test_commands.FLEETCTL, "ssh", "--all", "cat; echo in"], input="yes\nno\nrest\n", capture_output=True, text=True,
                              env=self.environment(FAKE_ASK=json.dumps([QUESTION % "h"])), timeout=60, check=False)
        self.assertEqual((done.stdout.split()[1:], done.stderr.count("(yes/no)? ")), (["in"], 2))

    def test_ssh_all_leaves_nothing_when_it_is_ended(self):
        """A worker removes its folder once its ssh has ended; tearDown() looks for those."""
        for number in (signal.SIGINT, signal.SIGPIPE):
            with subprocess.Popen([test_commands.FLEETCTL, "ssh", "--metadata=disk=ssd", "exec yes"], env=self.environment(), stdout=subprocess.PIPE,
                                  preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
                self.assertEqual(process.stdout.readline(), b"one.example: y\n")
                process.send_signal(number)
                self.assertEqual(process.wait(60), -number)
        end = time.monotonic() + 30
        while any(name.startswith("fleetctl-") for name in os.listdir(self.directory)) and time.monotonic() < end:
            time.sleep(0.01)

    def test_ssh_all_refuses(self):
        for words in ("--all", "--all --machine=two id", "--all --parallel=0 id", "--all --parallel=257 id", "--metadata= id"):
            self.assertEqual(self.run_raw("ssh", *words.split()).returncode, 2, words)
        self.check("ssh --metadata=disk=none id", err="Unable to proceed: no machine matches\n", code=1)
        self.assertEqual(self.calls(), [])


class Names(Named):
    def test_every_name_of_a_machine(self):
        for word in ("one.example", "ONE", "10.77.0.11", M1, "0c", "0c1f1a2b.../10.77.0.11"):
            self.check(f"list-machines --no-legend --fields=ip {word}", out="10.77.0.11\n")
        for word in ("on", "10.77.0.1", "one.other"):
            self.assertIn(f"no machine is called {word};", self.run_raw("list-machines", word).stderr)

    def test_every_command_takes_names(self):
        self.assertEqual([self.run_raw("status", "-o", "json", "--machine", name, "web@2").returncode for name in ("two", "one")], [0, 3])
        for command in ("list-units", "list-unit-files", "status", "restart --no-block"):
            out = self.run_raw(*command.split(), "--machine=two", "web@*").stdout
            self.assertEqual(("web@2" in out, "web@1" in out), (True, False), command)
        self.assertIn("two is in the cluster", self.run_raw("evict", "two").stderr)

    def test_a_group_of_top_means_one_of_its_instances(self):
        self.check("ssh web@* true")
        self.assertEqual(self.calls()[-1]["host"], "10.77.0.11")
        self.assertIn("could not find matching unit or machine", self.run_raw("ssh", "db@*", "true").stderr)

    def test_names_that_collide(self):
        """A host name goes before the beginning of an ID, but after an ID as lists show it, and after a unit."""
        self.place("db.service", M1)
        for name, address in (("0c1", "10.77.0.12"), (M1[:8], "10.77.0.11"), ("db", "10.77.0.11"), ("one", "10.77.0.12")):
            self.cluster.machines[1]["facts"] = {"hostname": name}
            self.check(f"ssh {name} true")
            self.assertEqual(self.calls()[-1]["host"], address, name)
        self.cluster.machines[1]["facts"] = {"hostname": "one.other"}
        self.check("ssh one true", err="Unable to proceed: found more than one machine\n", code=1)
        self.assertIn("several machines are called one", self.run_raw("evict", "one").stderr)

    def test_columns_of_machines(self):
        self.check("list-machines --no-legend --fields=units,version,hostname", out="2\t2.1\tone.example\n1\t-\ttwo\n0\t-\t-\n")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

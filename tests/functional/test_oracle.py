# SPDX-License-Identifier: Apache-2.0
"""systemd says whether fleet reads unit files as it does.

It is shown every unit file that this system's packages bring, many of them changed in ways that its syntax allows, and then the text that fleet
writes for it after each of them went through fleetctl, the API, the store and the agent. It must find the same properties in both.
"""

import os
import random
import re
from pathlib import Path

from harness import TTL_S, ClusterTest, service, wait_for

FOLDERS = ("/usr/lib/systemd/system", "/usr/lib/systemd/user")
SEED = int(os.environ.get("FLEET_ORACLE_SEED", "1"))
UNIT_OR_PATH = re.compile(r'"?/[^ ]*|"?[-:\w.\\@]+\.[a-z]+"?')
N_MUTANTS = 1  # of each file
N_CHANGES = 6  # of each mutant

COMMENTS = (
    b"# was: ExecStart=/bin/false \\",
    b"  ; Type=oneshot",
    b"#[Service]",
    b"# caf\xe9 \xff\xfe \\",
    b"#\\\\",
    b"#",
    b"; a\0",
    b"# a\0Documentation=man:behind-a-nul",
)
ODD_LINES = (b"", b" \t", b"\\", b"=no name")
OPTIONS = (
    b"[X-Other]\nDescription=no\n [Unit] ",
    b"Description = \\\\",
    b"Description=a\\ \\\n\\\n b\\",
    b"Description=%n of %p \"a  b\" 'c' \\x41 \\\\",
    b"Documentation=man:a(1) \\\n\n",
    b"After=a.service \\\n  # b.service \\\n  c.service",
    b"Wants=\\\n a.service\\\n\tb.service",
    b"JobTimeoutSec=5 \\\n# min\n",
    b"StopWhenUnneeded=y # no comment",
    b"StopWhenUnneeded=Y",
    b"Description=\v a \f",
)


def anywhere(chance, lines):
    return chance.randrange(len(lines) + 1)


def add_comment(chance, lines):
    lines.insert(anywhere(chance, lines), chance.choice(COMMENTS))


def add_odd_line(chance, lines):
    lines.insert(anywhere(chance, lines), chance.choice(ODD_LINES))


def add_option(chance, lines):
    lines += [b"[Unit]", chance.choice(OPTIONS)]


def continue_a_value(chance, lines):
    """Break a line at a blank, perhaps with a comment or an empty line behind the break."""
    places = [(number, match.start()) for number, line in enumerate(lines) if b"=" in line for match in re.finditer(rb"[ \t]|$", line)]
    if places:
        number, column = chance.choice(places)
        line = lines[number]
        lines[number : number + 1] = [line[:column] + chance.choice((b"\\", b" \\")), *chance.choice(((), (b"  # x",), (b"; x \\", b"#"), (b"",))), line[column:]]


def pad(chance, lines):
    if lines:
        number = chance.randrange(len(lines))
        lines[number] = chance.choice((b" ", b"\t ")) + lines[number].replace(b"=", b" = ", 1) + chance.choice((b" ", b"\t", b"\\ ", b"\\\\", b"\\\\\\"))


def mutate(chance, text):
    lines = text.split(b"\n")
    for _ in range(N_CHANGES):
        chance.choice((add_comment, add_odd_line, add_option, continue_a_value, pad))(chance, lines)
    ends = chance.choice((b"\n", b"\n", b"\n", b"\r\n", b"\r", b"\n\r"))
    return chance.choice((b"", b"", b"\xef\xbb\xbf")) + ends.join(b"\n".join(lines).split(b"\n"))


def with_own_names(text, file, number):
    """Replace what only one unit of a machine may have: a mount unit's path, which must match its name, and a name on the bus."""
    text = re.sub(rb"(?m)^Where=.*", b"Where=/judged/u%d/%d" % (file, number), text)
    return re.sub(rb"(?m)^BusName=", b"BusName=u%d-%d." % (file, number), text)


def collect():
    """Return the unit files and their mutants: name -> text. The names are new, so that no unit of the machine is replaced."""
    chance = random.Random(SEED)
    found = {}
    for path in sorted(path for folder in FOLDERS for path in Path(folder).iterdir()):
        text = path.read_bytes() if path.is_file() else b""
        if b"=" in text and text not in found:
            found[text] = ("@x" if "@" in path.name else "") + path.suffix
    texts = {}
    for file, (text, kind) in enumerate(found.items()):
        for number in range(N_MUTANTS + 1):
            own = with_own_names(text, file, number)
            texts[f"u{file}-{number}{kind}"] = mutate(chance, own) if number > 0 else own
    return texts


def comparable(line):
    """Sort the units or paths that a property lists: systemd keeps them in no order."""
    name, _, value = line.partition("=")
    words = value.split(" ")
    return f"{name}={' '.join(sorted(words))}" if all(UNIT_OR_PATH.fullmatch(word) for word in words) else line


class Oracle(ClusterTest):
    n_machines = 1
    ttl_s = TTL_S

    def judge(self, texts):
        """Return what systemd makes of each file: name -> lines of `systemctl show`."""
        machine = self.machines[0]
        names = [f"judged-{name}" for name in texts]
        files = [machine.root / "run/systemd/system" / name for name in names]
        for path, text in zip(files, texts.values()):
            path.write_bytes(text)
        machine.exec("systemctl", "daemon-reload").ok()
        shown = machine.exec("systemctl", "show", *names).ok().split("\n\n")
        self.assertEqual(len(shown), len(texts))
        for path in files:
            path.unlink()
        return {name: [comparable(line) for line in lines.splitlines()] for name, lines in zip(texts, shown)}

    def pass_through_fleet(self, texts):
        """Return what fleet writes for systemd when these files are loaded."""
        machine = self.machines[0]
        folder = machine.root / "root/units"
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in texts.items():
            (folder / name).write_bytes(text + (b"\n\n[X-Fleet]\nData=disposable\n" if re.search(rb"ReadWrite|StateDirectory", text) else b""))
        # A change may leave a line without effect, for which fleetctl refuses the file.
        found = machine.exec("env", "-C", "/root/units", "PATH=/nowhere", "/usr/bin/fleetctl", "verify", *texts).err
        refused = set(re.findall(r"(?m)^(?:\S*/)?(u\d+-[1-9]\S*): .* has no effect", found))
        self.assertLess(len(refused), len(texts) // 4)
        texts = {name: text for name, text in texts.items() if name not in refused}
        machine.fleetctl("load", "--no-block", *texts).ok()
        wait_for(lambda: len(machine.unit_files()) == len(texts), 60, "fleet has written every file")
        written = {name: (machine.root / "run/fleet/units" / name).read_bytes() for name in texts}
        machine.fleetctl("destroy", *texts).ok()
        # Only one unit can have a name on the bus. `destroy` cannot wait for units that the machine has not reported yet.
        wait_for(lambda: not machine.unit_files(), 120, "fleet has removed every file")
        return written

    def test_systemd_finds_the_same_in_what_fleet_writes(self):
        texts = collect()
        expected = self.judge(texts)
        # systemd does not read on where it finds that it cannot use a file, so only the others can be compared.
        texts = {name: text for name, text in texts.items() if "LoadState=loaded" in expected[name]}
        self.assertGreater(len(texts), len(expected) * 3 // 4)
        written = self.pass_through_fleet(texts)
        found = self.judge(written)
        differences = [
            f"{name} (seed {SEED}): {sorted(set(expected[name]) ^ set(found[name]))}\n{texts[name]!r}\n{written[name]!r}" for name in written if expected[name] != found[name]
        ]
        if differences:
            self.fail(f"{len(differences)} of {len(texts)}:\n" + "\n\n".join(differences[:5]))

    def test_systemd_finds_the_same_drop_ins(self):
        """The same files, once in systemd's own folder and once submitted, make the same unit."""
        name, machine = "shop-web@1.service", self.machines[0]
        files = {
            "shop-web@.service": "[Service]\nExecStart=/bin/sleep 1\nEnvironment=A=file B=file\nNice=1\n",
            "service.d/10.conf": "[Service]\nEnvironment=A=type\n",
            "service.d/30.conf": "[Service]\nEnvironment=C=type\nNice=2\n",
            "shop-.service.d/10.conf": "[Service]\nEnvironment=A=prefix\n",
            "shop-.service.d/40.conf": "[Service]\nNice=3\n",
            "shop-web@.service.d/20.conf": "[Service]\nExecStart=\nExecStart=/bin/sleep 2\n",
            "shop-web@.service.d/30.conf": "[Service]\nEnvironment=C=template\n",
            "shop-web@1.service.d/20.conf": "[Service]\nEnvironment=D=%i\n",
            "shop-web@1.service.d/40.conf": "",
        }

        def write_to(folder):
            for path, text in files.items():
                (folder / path).parent.mkdir(parents=True, exist_ok=True)
                (folder / path).write_text(text, encoding="utf-8")

        def ask_systemd():
            machine.exec("systemctl", "daemon-reload").ok()
            return machine.show(name, "ExecStart", "Environment", "Nice", "LoadState")

        write_to(machine.root / "run/systemd/system")
        expected = ask_systemd()
        self.assertEqual(expected[1:], ["A=prefix B=file D=1 C=template", "1", "loaded"])
        for path in files:
            (machine.root / "run/systemd/system" / path).unlink()
        self.assertEqual(ask_systemd()[3], "not-found")

        write_to(machine.root / "root/units/with-drop-ins")
        machine.fleetctl("load", f"with-drop-ins/{name}").ok()
        self.assertEqual(ask_systemd(), expected)

    def assert_starts(self, name, text, warning=""):
        """Check that fleet starts the unit with this file, with this warning or none."""
        self.cluster.put_unit(name, text)
        started = self.cluster.fleetctl("start", name)
        self.assertEqual(started.rc, 0, str(started))
        self.assertIn(warning, started.err) if warning else self.assertNotIn("WARN", started.err)
        self.assertTrue(self.machines[0].is_active(name))

    def test_what_systemctl_starts_starts(self):
        """The [Install] section, which systemctl start does not look at, does not matter."""
        for name, lines, warning in (
            ("typo.service", "[Install]\nWantedBy=multi-user", "systemd cannot enable it: WantedBy="),
            ("self.service", "[Install]\nWantedBy=multi-user.target\nAlias=self.service", ""),
            ("also.service", "[Install]\nWantedBy=multi-user.target\nAlso=nowhere.socket", ""),
            ("kind.service", "[Install]\nAlias=kind.socket", "systemd cannot enable it: Alias="),
            ("tmpl@1.service", "[Install]\nAlias=tmpl.service", "systemd cannot enable it: Alias="),
        ):
            with self.subTest(name):
                self.assert_starts(name, service() + lines + "\n", warning)

    def test_a_line_that_systemd_ignores_is_refused(self):
        self.cluster.put_unit("slip.service", service() + "Restart\n")
        refused = self.cluster.fleetctl("start", "slip.service")
        self.assertEqual(refused.rc, 1)
        self.assertIn("line 3 has no effect", refused.err)

    def test_comments_in_and_before_values(self):
        self.assert_starts("in.service", "[Service]\nExecStart=/bin/sleep \\\n  # how long, in seconds\n  3600\n")
        self.assert_starts("before.service", "[Service]\n# was: /bin/sleep 60 \\\nExecStart=/bin/sleep 3600\n")
        for name in ("in.service", "before.service"):
            self.assertIn("argv[]=/bin/sleep 3600 ;", self.machines[0].show(name, "ExecStart"))

    def test_booleans_of_fleet_are_those_of_systemd(self):
        exclusive = "[Service]\nExecStart=/bin/sleep 3600\nTimeoutStopSec=2\n\n[X-Fleet]\n"
        self.assert_starts("yes.service", exclusive + "# was: MachineMetadata=disk=ssd \\\nExclusive=y\n")
        self.assertEqual(self.machines[0].show("yes.service", "BindsTo"), "fleet-guard.service")
        self.assertIn("\nExclusive=true\n", self.cluster.fleetctl("cat", "yes.service").ok())

        self.cluster.put_unit("unclear.service", exclusive + "Exclusive=true # never two\n")
        for command in ("start", "verify"):
            refused = self.cluster.fleetctl(command, "unclear.service")
            self.assertEqual(refused.rc, 1)
            self.assertIn("line 6: Exclusive= is neither true nor false", refused.err)

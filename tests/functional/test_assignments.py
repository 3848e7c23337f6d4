# SPDX-License-Identifier: Apache-2.0
"""systemd says which assignments of an option count: in the table that fleet is tested against, and in the drop-in of an Exclusive unit."""

from pathlib import Path

from harness import TTL_S, ClusterTest, service

TABLE = Path(__file__).resolve().parents[1] / "unit/unit/assignments.txt"
SERVICE = "service", "[Service]\nExecStart=/bin/sleep 1\n"
BASES = {"Timer": ("timer", "[Timer]\nOnUnitInactiveSec=9\n"), "Path": ("path", "[Path]\nPathExists=/a\n"),
         "Socket": ("socket", "[Socket]\nListenStream=80\n")}
# `systemctl show` cannot print these.
ON_THE_BUS = {"ConditionHost": ("Unit", "Conditions"), "LoadCredential": ("Service", "LoadCredential"),
              "PermissionsStartOnly": ("Service", "PermissionsStartOnly")}
# These follow the free memory, and whether `systemctl enable` has run.
OF_THE_MACHINE = "MemoryAvailable", "NeedDaemonReload"
STOP = "KillMode", "SendSIGKILL", "FinalKillSignal", "TimeoutStopUSec", "TimeoutAbortUSec", "TimeoutStopFailureMode"
STOP_JOB = "RefuseManualStop", "JobTimeoutUSec", "JobRunningTimeoutUSec"


class Assignments(ClusterTest):
    n_machines = 1
    ttl_s = TTL_S

    def show_more(self, name, section, key):
        machine = self.machines[0]
        if section == "Install":
            links = machine.exec("systemctl", "enable", "--runtime", "--no-reload", name).err
            machine.exec("systemctl", "disable", "--runtime", "--no-reload", name)
            return links
        if key not in ON_THE_BUS:
            return ""
        interface, member = ON_THE_BUS[key]
        return machine.exec("busctl", "get-property", "org.freedesktop.systemd1", "/org/freedesktop/systemd1/unit/" + name.replace(".", "_2e"),
                            "org.freedesktop.systemd1." + interface, member).ok()

    def judge(self, rows, variant, choose):
        """Return, for each row, the words that systemd shows of a unit with the chosen assignments."""
        machine, names = self.machines[0], []
        for number, (section, *lines) in enumerate(rows):
            suffix, base = BASES.get(section, SERVICE)
            if "ExecStart=" in lines:
                base = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStop=/bin/true\n"
            names.append(f"{variant}{number}.{suffix}")
            text = "\n".join([f"{base}[{section}]", *(line.lstrip("+") for line in choose(lines)), ""])
            (machine.root / "run/systemd/system" / names[-1]).write_text(text)
        shown = machine.exec("systemctl", "show", *names).ok().split("\n\n")
        self.assertEqual(len(shown), len(rows))
        found = []
        for name, text, (section, first, *_) in zip(names, shown, rows):
            self.assertIn("LoadState=loaded", text, first)
            text += "\n" + self.show_more(name, section, first.partition("=")[0])
            pairs = (line.partition("=") for line in text.replace(name.partition(".")[0], "NAME").splitlines())
            found.append({(key, word) for key, _, value in pairs for word in value.split(" ") if key not in OF_THE_MACHINE})
            (machine.root / "run/systemd/system" / name).unlink()
        return found

    def test_systemd_takes_the_marked_assignments(self):
        rows = [line.split(" | ") for line in TABLE.read_text().splitlines() if line and not line.startswith("#")]
        every = self.judge(rows, "every", lambda lines: lines)
        marked = self.judge(rows, "marked", lambda lines: [line for line in lines if line.startswith("+")])
        first = self.judge(rows, "first", lambda lines: [next(line for line in lines if not line.endswith(("=", "=wrong")))])
        # After a reset, the assignment of the base is gone, too.
        based = {"TimersMonotonic", "Listen"}
        faults = []
        for row, with_all, with_marked, with_first in zip(rows, every, marked, first):
            odd = {pair for pair in with_all ^ with_marked if pair in with_all or pair[0] not in based}
            if odd:
                faults.append(f"{row}: {sorted(odd)}")
            if with_first == with_all and row[1] != "Unit=":
                faults.append(f"{row}: systemd shows no effect of the option")
        self.assertFalse(faults, "\n".join(faults))

    def start_exclusive(self):
        self.cluster.start({"one.service": service() + "TimeoutStopSec=2\nFinalKillSignal=SIGQUIT\nPAMName=login\nUser=nobody\n"
                            "[Unit]\nRefuseManualStop=yes\nJobTimeoutSec=50\nJobRunningTimeoutSec=40\n[X-Fleet]\nExclusive=true\n"}).ok()

    def assert_stops_in_time(self):
        self.assertEqual(self.machines[0].show("one.service", *STOP), ["control-group", "yes", "9", "2s", "2s", "terminate"])
        self.assertEqual(self.machines[0].show("one.service", *STOP_JOB), ["no", "infinity", "infinity"])
        self.assertNotIn("login", self.machines[0].exec("systemctl", "show", "-p", "PAMName", "one.service").ok())

    def test_no_kill_setting_lets_an_exclusive_unit_outlive_its_lock(self):
        override = self.machines[0].root / "etc/systemd/system/one.service.d/zz-local.conf"
        override.parent.mkdir()
        self.addCleanup(override.parent.rmdir)
        override.write_text("[Service]\nKillMode=process\nSendSIGKILL=no\nFinalKillSignal=SIGABRT\nTimeoutSec=1h\nTimeoutAbortSec=1h\n"
                            "TimeoutStopFailureMode=abort\nNice=3\n")
        self.addCleanup(override.unlink)
        self.start_exclusive()
        self.assertEqual(self.machines[0].show("one.service", "Nice"), "3")
        self.assert_stops_in_time()

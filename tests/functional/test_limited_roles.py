# SPDX-License-Identifier: Apache-2.0
"""The roles that are limited to sets, on every route and in their commands. The set staging is on m1; whatever they must not learn has
"private" in its name, or is about m2."""

import base64
import json
import re
import signal
import unittest

from harness import TOP, options_of, sha1, wait_for
from joined import PKI, JoinedCluster
from updates import UpdateTest, server

PEOPLE = {"ci": ["--role=deploy"], "vic": ["--role=view"], "kim": ["--role=operate"], "eve": ["--role=operate", "--exec"]}
VIEW, OPERATE, EXEC = {"vic", "kim", "eve"}, {"kim", "eve"}, {"eve"}
ALL = {"ci", *VIEW}
OWN = {"unit": "web@1.service", "set": "staging"}
FOREIGN = [{"unit": "private.service", "set": "private"}, {"unit": "web@private.service", "set": "private"}]
ABSENT = {"unit": "nothing.service", "set": "nothing"}

# By the ID of the operation in api/route-list.h: who is admitted, the request, its body, the status for a unit or set of their own, and the
# status for another's.
LIMITED = {
    "deploy": ({"ci"}, "/deployments/{set}", {}, 400, 403),
    "exec": (EXEC, "/exec/{unit}", {"command": ["true"]}, 400, 403),  # test_exec.py switches the protocol
    "getCluster": (VIEW, "/cluster?awaited=true", None, 200, 200),
    "getDiscovery": (VIEW, "/discovery", None, 200, 200),
    "getEvictionPause": (VIEW, "/evictions", None, 200, 200),
    "getJournal": (ALL, "/journal?units=web@1.service,{unit}", None, 200, 403),
    "getMemory": (VIEW, "/memory", None, 200, 200),
    "getOpenAPI": (VIEW, "/openapi", None, 200, 200),
    "getSet": (VIEW, "/sets/{set}", None, 200, 403),
    "getState": (ALL, "/state/{unit}", None, 200, 404),
    "getStatus": (ALL, "/status?units={unit}", None, 200, 403),
    "getUnit": (ALL, "/units/{unit}", None, 200, 404),
    "judgeVersion": (OPERATE, "/versions/{unit}", {"hash": sha1("x")}, 204, 403),
    "listData": (VIEW, "/data", None, 200, 200),
    "listDomains": (VIEW, "/domains", None, 200, 200),
    "listEndpoints": (VIEW, "/endpoints", None, 200, 200),
    "listEvents": (VIEW, "/events?back=1000&list=true", None, 200, 200),
    "listHistory": (VIEW, "/history", None, 200, 200),
    "listMachines": (ALL, "/machines?facts=true", None, 200, 200),
    "listReleases": (ALL, "/releases/{set}", None, 200, 403),
    "listSecrets": (VIEW, "/secrets", None, 200, 200),
    "listServices": (VIEW, "/services", None, 200, 200),
    "listStates": (ALL, "/state?order=machine", None, 200, 200),
    "listUnits": (ALL, "/units?sets=true", None, 200, 200),
    "listUpdates": (ALL, "/updates", None, 200, 200),
    "listVersions": (ALL, "/versions/{unit}", None, 200, 404),
    "putUnit": (OPERATE, "/units/{unit}", {"desiredState": "launched"}, 204, 403),
    "putUnits": (OPERATE, "/units", {"units": [{"name": name, "desiredState": "launched"} for name in ("db.service", "{unit}")]}, 204, 403),
    "run": (EXEC, "/run/{unit}", {"command": ["true"]}, 400, 403),
    "selectUnits": (VIEW, "/selection?set={set}", None, 204, 204),
    "wait": (VIEW, "/wait", {"state": "launched", "units": [{"name": "{unit}"}]}, 200, 403),
    "whoami": (ALL, "/whoami", None, 200, 200),
}

# Refused to all of them, also for their own units.
REFUSED = """
    beginUpdate cancelRebalance cancelTransfer changeMetadata checkRemoval checkRenewal createSecret createToken deleteSet destroyUnit
    discardAccess drain endReboot evict forgetData forgetMachine getBackup getBackupSecret getDrain getFile getLocalMemory getMonitor getNetwork getRebalance
    getReboot getSecret getTransfer listDrains listKeys listLocalUnits listMembers listReboots listTokens listTransfers putBackupTimes putFile putMonitor
    putNetwork putReleases putSet putUpdate rebalance reboot redeemToken reencryptSecret removeMember removeSecret replaceCluster reportTransfer
    requestTransfer revertSecret revoke revokeToken runDoctor setRole setSecret surveyNetwork undrain
""".split()


def routes():
    """Each operation's path, name and method."""
    rows = re.findall(r'(?ms)^ROUTE\("([^"]+)", "([^"]*)", HTTP_(\w+),[^"]*"(\w+)"', (TOP / "api/route-list.h").read_text())
    return {operation: (path, name, method) for path, name, method, operation in rows}


class Table(unittest.TestCase):
    def test_every_route_has_a_row(self):
        self.assertEqual(len(routes()), (TOP / "api/route-list.h").read_text().count("\nROUTE("))
        self.assertEqual(sorted(routes()), sorted([*LIMITED, *REFUSED]))


class Limited(UpdateTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = JoinedCluster(cls.install_root, 2, {"m1": ["metadata=tier=test,rack=private"], "m2": ["metadata=tier=private"]}, ttl_s=15)
        cls.cluster.clear = lambda: None  # it has only one test

    def set_up_sets(self):
        def kept(name, port, where):
            return (f"[Service]\nExecStart=systemd-socket-activate -l {port} /bin/cat\nStateDirectory={name}\n"
                    f"[X-Fleet]\nSecret={name}-key\nPort=http:{port}\nDomain={name}.test\nHealthyFor=0\n{where}\n")

        here, there = "MachineMetadata=tier=test", "MachineMetadata=tier=private"
        for name in "db", "private":
            self.desk.exec("fleetctl", "secret", "set", f"{name}-key", stdin="value").ok()
        web = server(1, fleet=["Instances=2", "HealthyFor=0", here])
        self.staging = {"fleet.set": "staging\n", "web@.service": web, "db.service": kept("db", 8001, here),
                        "each.service": server(1, fleet=["Global=true", "HealthyFor=0", here])}
        self.private = {"fleet.set": "private\n", "web@private.service": server(1, fleet=[there]),
                        "private.service": kept("private", 8002, there),
                        "private-neighbour.service": server(1, fleet=[here, "Conflicts=web@9.service"])}
        self.deploy(self.private)
        self.deploy(self.staging)
        self.assertEqual(self.desk.api("PUT", "/fleet/v1/sets/staging", {}).status, 204)
        self.logins = {}
        for person, flags in PEOPLE.items():
            invitation = self.fleetctl("invite", person, *flags, "--set=staging").split()[-2:]
            self.logins[person] = self.desk.fleetctl("login", "--print", *invitation).ok()
            _, key, certificate, *_ = self.logins[person].replace("~", "\n").replace("@", " ").split(".")
            (self.desk.root / f"tmp/{person}.pem").write_text(key + certificate)
        wait_for(lambda: self.run_as("eve", "whoami").ok())

    def run_as(self, person, *arguments):
        return self.desk.exec("env", f"FLEETCTL_LOGIN={self.logins[person]}", "fleetctl", *arguments, timeout_s=120)

    def begin_as(self, person, *arguments):
        return self.begin(f"--endpoint=https://{self.desk.address}:4443", f"--ca-file={PKI}/machines-ca.pem", f"--cert-file=/tmp/{person}.pem",
                          f"--key-file=/tmp/{person}.pem", *arguments)

    def requests(self, person, rows):
        """Return the status and the text for each (method, path, body), all with one curl."""
        words = []
        for method, path, body in rows:
            words += ["--next", "-s", "-w", "\n=%{http_code}=\n", "--cacert", f"{PKI}/machines-ca.pem", "--cert", f"/tmp/{person}.pem", "-X", method,
                      *(["-H", "Content-Type: application/json", "--data", body] if body else []), f"https://{self.desk.address}:4443{path}"]
        parts = re.split(r"\n=(\d{3})=\n", self.desk.exec("curl", *words[1:], timeout_s=120).ok())
        self.assertEqual(len(parts), 2 * len(rows) + 1)
        return [(int(status), text) for text, status in zip(parts[::2], parts[1::2])]

    def assert_discreet(self, text):
        other = self.machines[1]
        for word in "private", other.id[:8], other.address:
            self.assertNotIn(word, text)
        self.assertNotRegex(text, r"\bm2\b")

    def said(self, person, command, code=0):
        done = self.run_as(person, *command.split())
        self.assertEqual(done.rc, code, str(done))
        self.assert_discreet(done.out + done.err)
        self.assertNotRegex(done.out + done.err, "Error 40[34]|needs the role|does not cover|no entry")
        return done.out + done.err

    def check_routes(self):
        def request(operation, names):
            method, (_, path, body, *_) = routes()[operation][2], LIMITED[operation]
            return method, "/fleet/v1" + path.format(**names), None if body is None else json.dumps(body).replace("{unit}", names["unit"])

        def refused(operation, names):
            path, name, method = routes()[operation]
            own = names["set"] if path in ("/sets/", "/releases/") else names["unit"]
            return method, "/fleet/v1" + path + {"{name}": own, "{machine}": self.desk.id}.get(name, name.strip("{}")), None

        before = self.processes()
        for person in PEOPLE:
            rows = [refused(operation, names) for operation in REFUSED for names in (OWN, FOREIGN[0])] + [("GET", "/metrics", None)]
            for row, (status, text) in zip(rows, self.requests(person, rows)):
                self.assertEqual(status, 403, (person, row, text))
            replies = []
            for names in OWN, *FOREIGN, ABSENT:
                found = self.requests(person, [request(operation, names) for operation in LIMITED])
                for (operation, (people, _, _, own, other)), (status, text) in zip(LIMITED.items(), found):
                    with self.subTest(person=person, operation=operation, unit=names["unit"]):
                        self.assertEqual(status, 403 if person not in people else own if names is OWN else other, text)
                        text = text.replace(names["unit"], "NAME").replace(f"/{names['set']}", "/NAME").replace(f"cover {names['set']}", "cover NAME")
                        if (person, operation) != ("ci", "listMachines"):
                            self.assert_discreet(text)
                        replies.append(text if status >= 400 else "")
            n = len(LIMITED)
            self.assertEqual(replies[n:2 * n], replies[3 * n:], "a refusal tells whether the unit exists")
        self.assertEqual(self.processes(), before)
        own = {"desiredState": "launched", "options": options_of(server(2))}
        self.assertEqual(self.requests("kim", [("PUT", "/fleet/v1/units/web@3.service", json.dumps(own))])[0][0], 403)

    def check_commands(self):
        self.put_folder({**self.staging, "new.service": server(1)})
        for command, expected in [
            ("whoami", "view:staging"), ("list-units", "web@2.service"), ("list-unit-files", "web@.service"), ("list-services", "staging"),
            ("list-timers", "UNIT"), ("list-endpoints", "8001"), ("list-machines", self.desk.address), ("list-units --fields=unit,used", "db.service"),
            ("data list", "db.service"), ("secret list", "db-key"), ("why web", "web@"), ("why db", "running"), ("why each", "each.service"),
            ("status db each", "running"), ("journal web", "web@2.service"), ("events", "web@1.service"), ("events --since=-1h", "on m1"),
            ("top", "db.service"), ("history db", "HASH"), ("history --set=staging", "complete"), ("cat db", "ExecStart"),
            ("plan /root/units/site", "does not show whether the units fit"), ("export --set=staging /tmp/exported", ""),
        ]:
            with self.subTest(command=command):
                said = self.said("vic", command)
                self.assertIn(expected, said)
                self.assertNotIn("No machine leads", said)
        self.assertIn("web@2.service", self.said("ci", "journal web"))
        found = self.said("vic", "journal --set=staging --grep=^Started")
        self.assertEqual(sorted(line.split()[0] for line in found.splitlines()), ["db.service", "each.service", "web@1.service", "web@2.service"])
        self.assertEqual(self.said("vic", "journal --set=staging --grep=nowhere", code=1), "")
        for command in "restart web@*", "restart db each", "stop db", "start db", "unload each", "start each", "scale web@=3", "start web@7", "stop web@7":
            with self.subTest(command=command):
                self.said("kim", command)
        self.assert_alive([(name, 1) for name in ("each", "private-neighbour", "web@1", "web@2", "web@3", "web@private")])
        self.assertIn("only for some sets", self.run_as("vic", "restart", "db").err)
        self.assertIn("only for some sets", self.run_as("kim", "drain", "m1").err)
        self.assertIn("does not exist", self.run_as("kim", "journal", "private").err)
        self.assertEqual([self.run_as("kim", "stop", name).rc for name in ("private", "none")], [1, 1])
        self.said("kim", "start --no-block web@9")
        wait_for(lambda: "private-neighbour" in self.fleetctl("why", "web@9"))
        self.assertIn("cannot place it", self.run_as("kim", "why", "web@9").out)
        for command in ["why", "web@9"], ["events"], ["events", "--since=-1h"], ["top"], ["start", "--block-attempts=2", "web@9"]:
            self.assert_discreet(str(self.run_as("kim", *command)).replace(self.logins["kim"], ""))
        self.fleetctl("destroy", "web@9", "web@7", "web@3")

    def check_pages(self):
        self.desk.exec("sh", "-c", "echo token_limit=1 >>/etc/fleet/fleet.conf; systemctl restart fleet").ok()
        wait_for(lambda: self.run_as("vic", "list-units").ok())
        for path, n_entries in ("machines?", 1), ("state?", 4), ("units?", 5), (f"units?machinePrefix={self.machines[1].id[0]}", None):
            entries, token = [], ""
            while token is not None:
                status, text = self.requests("vic", [("GET", f"/fleet/v1/{path}&nextPageToken={token}", None)])[0]
                self.assertEqual(status, 200, text)
                page = json.loads(text)
                token = page.get("nextPageToken")
                self.assert_discreet(text + base64.urlsafe_b64decode(token or "").decode(errors="replace"))
                entries += page.get("machines", []) + page.get("units", []) + page.get("states", [])
            self.assertIn(n_entries, (len(entries), None), path)

    def check_the_stream(self):
        """It follows units into the set and out of it, and to another machine. It ends when the person loses the set."""
        events = self.begin_as("vic", "events", "-f")
        wait_for(lambda: "web@1" in events.said())
        self.deploy({**self.private, "private-too.service": server(1)})
        self.deploy({**self.staging, "new.service": server(1, fleet=["MachineMetadata=tier=test"])})
        wait_for(lambda: re.search(r"new.service +running on m1", events.said()))
        self.fleetctl("destroy", "new")
        wait_for(lambda: re.search(r"new.service +destroyed", events.said()))
        self.desk.exec("systemctl", "restart", "fleet").ok()
        wait_for(lambda: self.run_as("vic", "list-units").ok())
        self.desk.put_unit("new.service", server(1, fleet=["MachineMetadata=tier=private"]))
        self.fleetctl("start", "new")
        self.fleetctl("stop", "db")
        wait_for(lambda: re.search(r"(?s)new.service +destroyed.*db.service", events.said()))
        self.assert_discreet(events.said())

        def far(tier):
            self.deploy({**self.staging, "far.service": server(1, fleet=[f"MachineMetadata=tier={tier}"])})

        far("private")
        wait_for(lambda: re.search(r"far.service +running on m2", events.said()))
        far("test")
        self.assertIn("Started", wait_for(lambda: self.run_as("vic", "journal", "--previous", "far").ok()))

        self.assertIn("vic is limited to sets", self.fleetctl("set-role", "vic", "view", code=1))
        self.assertIn("view:private", self.fleetctl("set-role", "vic", "view", "--set=private"))
        wait_for(lambda: "private.service" in self.run_as("vic", "list-units").ok())
        wait_for(lambda: self.fleetctl("restart", "--no-block", "web@private") and "web@private" in events.said(), pause_s=1)
        self.fleetctl("unload", "far")
        self.fleetctl("unload", "private-too")
        wait_for(lambda: "private-too" in events.said())
        self.assertNotRegex(events.end(signal.SIGTERM), r"(?s)web@private.*far.service")
        self.fleetctl("set-role", "--force", "vic", "view")
        wait_for(lambda: self.run_as("vic", "list-users").ok())

    def test_they_stay_within_their_sets(self):
        self.set_up_sets()
        self.assertRegex(self.fleetctl("list-users"), r"(?s)deploy:staging.*operate\+exec:staging.*operate:staging.*view:staging")
        for flags in ["--role=admin", "--set=a"], ["--exec"], ["--role=deploy", "--set=a", "--exec"], ["--role=deploy"], ["--set="]:
            self.fleetctl("invite", "zoe", *flags, code=2)
        self.fleetctl("invite", "kim", code=1)
        self.check_routes()
        self.check_commands()
        self.check_pages()
        self.check_the_stream()

# SPDX-License-Identifier: Apache-2.0
"""Every route and every command against every role, from a workstation outside the cluster."""

import re

from doctor import beside_open_store
from harness import TOP, options_of, service, sha1
from locked import LockedTest
from tiers import sanitized

ROLES = {"none": "nils", "view": "vera", "operate": "otto", "admin": "anna"}  # in rising order
OLD, WEB, EVIL = service(description="old"), service(description="new"), service("/bin/touch /run/owned")
TEMPLATE = service("/bin/sh -c 'echo %I; exec sleep infinity'")
SECRET = "PASSWORD=swordfish\n"
V1 = "/fleet/v1"


def unit(text=None, **members):
    return {"desiredState": "launched", **({"options": options_of(text)} if text else {}), **members}


# The role that is needed, the request, and the status for those who have the role.
ROUTES = [
    ("view", "GET", "/discovery", None, 200),
    ("view", "GET", "/openapi", None, 200),
    ("view", "GET", "/doctor", None, 200),
    ("view", "GET", "/history", None, 200),
    ("view", "GET", "/events?back=1000&list=true", None, 200),
    ("view", "GET", "/evictions", None, 200),
    ("view", "GET", "/journal?units=web.service", None, 200),
    ("view", "GET", "/journal?units=fleet.service", None, 404),
    ("view", "GET", "/journal?units=fleet.service&previous=true", None, 404),
    ("view", "GET", "/status?units=web.service", None, 200),
    ("view", "GET", "/journal?units=web.service&local=true", None, 200),
    ("view", "GET", "/journal?units=fleet.service&local=true", None, 404),
    ("view", "GET", "/local/units", None, 200),
    ("admin", "POST", "/exec/web.service", {"command": ["true"]}, 400),
    ("admin", "POST", "/run/web.service", {"command": ["true"]}, 400),
    ("view", "GET", "/machines", None, 200),
    ("view", "GET", "/memory", None, 200),
    ("view", "GET", "/units", None, 200),
    ("view", "GET", "/units/shop@.service", None, 200),
    ("view", "GET", "/state", None, 200),
    ("view", "GET", "/state/web.service", None, 200),
    ("view", "GET", "/versions/shop@.service", None, 200),
    ("view", "GET", "/nothing", None, 404),
    ("view", "POST", "/wait", {"state": "launched", "units": [{"name": "web.service"}]}, 200),
    ("operate", "PUT", "/units/web.service", unit(), 204),
    ("operate", "POST", "/units", {"units": [unit(name="web.service", restart=True), unit(TEMPLATE, name="echo@Z9.service")]}, 204),
    ("operate", "PUT", "/versions/web.service", {"hash": sha1("x")}, 204),
    ("view", "GET", "/selection?unitPrefix=web.", None, 204),
    ("view", "GET", "/sets/none", None, 404),
    ("admin", "PUT", "/sets/other", {}, 204),
    ("admin", "DELETE", "/sets/other", None, 204),
    ("view", "GET", "/releases/none", None, 200),
    ("admin", "PUT", "/releases/none", {"serial": 1, "outcome": "complete"}, 204),
    ("view", "GET", "/updates", None, 200),
    ("admin", "POST", "/updates", {}, 400),
    ("admin", "PUT", "/updates/99999", {"request": sha1("x"), "kind": "apply", "state": "running"}, 410),
    ("admin", "POST", "/deployments/none", {}, 400),
    ("view", "GET", "/services", None, 200),
    ("view", "GET", "/secrets", None, 200),
    ("admin", "GET", "/secrets/none?version=100000000001", None, 404),
    ("admin", "PUT", "/new-secrets/-", "swordfish", 400),
    ("admin", "PUT", "/secrets/-", "swordfish", 400),
    ("admin", "PATCH", "/secrets/none", {"replaces": 2, "version": 1}, 404),
    ("admin", "POST", "/secrets/none", {}, 204),
    ("admin", "DELETE", "/secrets/none", None, 204),
    ("admin", "GET", "/backup?nextPageToken=wrong", None, 400),
    ("view", "GET", "/cluster", None, 200),
    ("view", "GET", "/members", None, 200),
    ("view", "GET", "/network", None, 200),
    ("view", "POST", "/network", None, 409),
    ("admin", "PUT", "/network", {"stage": "off"}, 204),
    ("view", "GET", "/drains", None, 200),
    ("view", "GET", "/drains/0123", None, 204),
    ("operate", "PUT", "/drains/0123", None, 409),
    ("operate", "DELETE", "/drains/0123", None, 204),
    ("view", "GET", "/rebalance/auto", None, 204),
    ("operate", "PUT", "/rebalance/auto", None, 204),
    ("operate", "DELETE", "/rebalance/auto", None, 204),
    ("view", "GET", "/reboots", None, 200),
    ("view", "GET", "/endpoints", None, 200),
    ("view", "GET", "/domains", None, 200),
    ("view", "GET", "/reboots/0123", None, 200),
    ("operate", "PUT", "/reboots/0123", {"stage": "asked"}, 409),
    ("operate", "DELETE", "/reboots/0123", None, 204),
    ("admin", "PUT", "/evictions/0123", None, 404),
    ("view", "GET", "/data", None, 200),
    ("admin", "DELETE", "/data/none.service", None, 404),
    ("admin", "GET", "/transfers", None, 200),
    ("admin", "GET", "/transfers/0123456789ab", None, 410),
    ("admin", "PUT", "/transfers/0123456789ab", {}, 400),
    ("admin", "DELETE", "/transfers/0123456789ab", None, 204),
    ("view", "GET", "/whoami", None, 200),
    ("view", "GET", "/keys", None, 200),
    ("admin", "GET", "/tokens", None, 200),
    ("admin", "PUT", "/tokens/0123", {}, 400),
    ("admin", "DELETE", "/tokens/0123", None, 404),
    ("admin", "PUT", "/users/nobody", {"role": "view"}, 404),
    ("admin", "POST", "/revocations", {"person": "nobody"}, 404),
    ("admin", "DELETE", "/members/0123", None, 204),
    ("admin", "GET", "/removals/0123", None, 200),
    ("admin", "DELETE", "/removals/0123", None, 204),
    ("admin", "PUT", f"/files/{sha1('x')}", "x", 204),
    ("admin", "GET", f"/files/{sha1('x')}", None, 200),
    ("admin", "PATCH", "/machines", [{"op": "add", "path": "/0123/metadata/a", "value": "b"}], 204),
    ("admin", "DELETE", "/%75nits/echo@Z9.service", None, 204),
    ("admin", "DELETE", "/units/web.service", None, 204),
]

# No role is enough for these.
FOR_ROOT = ["/discard", "/redemptions", "/renewals"]

# The role that is needed, the command, and what it prints for those who have the role.
COMMANDS = [
    ("none", "version", "fleetctl version"),
    ("none", "help", "COMMANDS"),
    ("none", "list-clusters", "CLUSTER"),
    ("none", "verify site/new.service", ""),
    ("view", "list-units", "web.service"),
    ("view", "list-unit-files", "echo@.service"),
    ("view", "list-machines", "10.77."),
    ("view", "cat web", "ExecStart"),
    ("view", "history web", "Description"),
    ("view", "diff web", "Description"),
    ("view", "plan --set=site site", "new.service"),
    ("view", "data list", "BACKUP"),
    ("view", "network", "The network is off"),
    ("view", "why web", "web.service: running"),
    ("view", "status web", "running"),
    ("view", "journal web", "Started"),
    ("view", "events", "web.service"),
    ("view", "secret list", "UNITS"),
    ("view", "list-timers", "UNIT"),
    ("view", "list-services", "web"),
    ("view", "list-endpoints", "NAME"),
    ("view", "top", "web.service"),
    ("view", "ui", "http://127.0.0.1:"),
    ("view", "doctor", "1 machine with access.conf"),
    ("admin", "backup --force /tmp/roles.backup", "Wrote /tmp/roles.backup"),
    ("view", "whoami", "Role:"),
    ("view", "list-users", "NAME"),
    ("operate", "drain m1", "being drained"),
    ("operate", "undrain m1", "takes units"),
    ("operate", "rebalance", "Nothing"),
    ("operate", "reboot --only-if-needed m1", "needs no reboot"),
    ("operate", "restart web", "web.service"),
    ("operate", "stop web", ""),
    ("operate", "unload web", ""),
    ("operate", "load web", ""),
    ("operate", "start web echo@7", ""),
    ("operate", "load shop@1", ""),
    ("operate", "scale --healthy-for=0 echo@=7", "scaled to 7"),
    ("admin", "scale echo@=6", "Destroyed"),
    ("admin", "rollback --healthy-for=0 web", "web.service"),
    ("admin", "submit other.service", "inactive"),
    ("admin", "apply --healthy-for=0 --set=site site", "new.service"),
    ("admin", "destroy web", "Destroyed"),
    ("admin", "list-tokens", "KIND"),
    ("admin", "remove " + "0" * 32, "is removed"),
]

# These get past the API with their role, and then fail here for another reason.
FRUITLESS = [
    ("admin", "deploy --set=none TAG=1", "is not deployable"),
    ("view", "exec none", "No service or container none is running"),
    ("view", "run none -- true", "No service or container none is loaded"),
    ("view", "resume-update 99999 1", "the leader has not taken it over"),
    ("none", "fd-forward /run/nothing", "/run/nothing"),
    ("none", "import /run/nothing imported", "/run/nothing"),
    ("none", "lock /run/nothing", "/run/nothing"),
    ("view", "secrets-key install --strict-host-key-checking=false", "host keys"),
    ("view", "export --set=none exported", "no units"),
    ("view", "ssh --machine=nowhere true", "machine does not exist"),
    ("none", "login nowhere nothing", "not a token"),
    ("none", "logout nowhere", "no login"),
    ("none", "use-cluster nowhere", "no login"),
    ("admin", "invite zoe", "fleetd init"),
    ("admin", "create-token", "fleetd init"),
    ("admin", "revoke-token 0123", "no token"),
    ("admin", "set-role nobody view", "no valid key"),
    ("admin", "revoke nobody", "--key=FILE"),
    ("admin", "evict " + "0" * 32, "no unit is scheduled"),
]

WAYS_TO_ROOT = {
    "a new unit": ("evil.service", unit(EVIL)),
    "a new template": ("evil@.service", unit(EVIL, desiredState="inactive")),
    "other content": ("web.service", unit(EVIL)),
    "other content with a restart": ("web.service", unit(EVIL, restart=True)),
    "another template": ("echo@.service", unit(EVIL, desiredState="inactive")),
    "an instance with its own content": ("echo@1.service", unit(EVIL)),
    "an instance with one more line": ("echo@1.service", unit(TEMPLATE + "ExecStartPre=/bin/touch /run/owned\n")),
    "a template under another name": ("other@1.service", unit(TEMPLATE)),
    "a template as another type": ("echo@1.socket", unit(TEMPLATE)),
    "a unit under another name": ("ssh.service", unit(WEB)),
    "a command in %I": (r"echo@\x3btouch\x20-run-owned.service", unit(TEMPLATE)),
    "a path in %I": ("echo@-etc-shadow.service", unit(TEMPLATE)),
    "dots in %I": ("echo@a.b.service", unit(TEMPLATE)),
    "a rollback": ("web.service", unit(OLD)),
    "a rollback by hash": ("web.service", {"former": sha1(OLD)}),
    "a set that gets pruned": ("web.service", {"set": "site"}),
}


class Roles(LockedTest):
    n_machines = 1
    ttl_s = 15

    def setUp(self):
        super().setUp()
        machine = self.machines[0]
        for name, text in {"web.service": OLD, "echo@.service": TEMPLATE, "shop@.service": service(fleet_lines=["File=shop.env"]), "shop.env": SECRET}.items():
            machine.put_unit(name, text)
        machine.fleetctl("submit", "web", "echo@", "shop@").ok()
        machine.put_unit("web.service", WEB)
        machine.fleetctl("start", "--replace", "web").ok()

    def each_role(self, needed):
        """Yield each person, and the refusal to expect, or None."""
        ranks = list(ROLES)
        for role, person in ROLES.items():
            yield person, f"but cert:{person} has {role}" if ranks.index(role) < ranks.index(needed) else None

    def run_as(self, person, command):
        words = [*self.flags(person), "--request-timeout=30", *command.split()]
        if command == "ui":  # runs until it is ended
            return self.desk.exec("bash", "-c", 'exec < <(exec fleetctl "$@"); read -r url && echo "$url" && kill $!', "-", *words)
        return self.desk.fleetctl(*words)

    def test_the_tables_of_roles_are_complete(self):
        table = (TOP / "api/route-list.h").read_text()
        routes = {(method, path) for path, method in re.findall(r'"(/\w+/?)", "[^"]*", HTTP_(\w+)', table)}
        self.assertIn(("DELETE", "/units/"), routes)
        self.assertEqual(routes - {(row[1], re.match(r"/\w*/?", row[2])[0]) for row in ROUTES}, {("PUT", "/cluster/"), ("GET", "/monitor"), ("PUT", "/monitor"), *(("POST", path) for path in FOR_ROOT)})
        commands = re.findall(r"(?m)^    (\S+)", re.search(r"COMMANDS:\n(.*?)\n\n", self.desk.fleetctl("help").ok(), re.S)[1])
        self.assertEqual({*commands, "fd-forward", "resume-update"}, {row[1].split()[0] for row in COMMANDS + FRUITLESS})

    @sanitized
    def test_every_route_against_every_role(self):
        self.assertEqual([self.api_as("anna", "POST", V1 + path, {})[0] for path in FOR_ROOT], [403] * len(FOR_ROOT))
        self.assertEqual(self.api_as("anna", "PUT", V1 + "/cluster/0", {})[0], 403)
        for method, path in ("GET", "/monitor"), ("PUT", "/monitor"), ("GET", "/backup-secret"), ("PUT", "/backup-times/web.service"), ("PUT", "/transfer-reports/0123456789ab"):
            self.assertEqual(self.api_as("anna", method, V1 + path, None)[0], 403)
        rows = [(needed, method, V1 + path, *rest) for needed, method, path, *rest in ROUTES]
        for needed, method, path, body, expected in [*rows, ("view", "GET", "/metrics", None, 200), ("admin", "DELETE", "/v1-alpha/units/echo@.service", None, 204)]:
            self.assertEqual(self.api_as(None, method, path, body), (0, ""))
            for person, refusal in self.each_role(needed):
                with self.subTest(person=person, request=f"{method} {path}"):
                    status, text = self.api_as(person, method, path, body)
                    self.assertEqual(status, 403 if refusal else expected, text)
                    self.assertNotIn("swordfish", text)
                    if refusal:
                        self.assertIn(f"needs the role {needed}, {refusal}", text)

    def test_every_command_against_every_role(self):
        self.desk.put_unit("other.service", service())
        (self.desk.root / "root/units/site").mkdir()
        self.desk.put_unit("site/new.service", service())
        for row in COMMANDS + FRUITLESS:
            needed, command, printed = row
            for person, refusal in self.each_role(needed):
                with self.subTest(person=person, command=command):
                    done = beside_open_store(self.run_as(person, command))
                    self.assertEqual(done.rc == 0, not refusal and row in COMMANDS, str(done))
                    self.assertIn(refusal or printed, done.out + done.err)

    def test_no_way_leads_from_operate_to_root(self):
        def wishes():
            return {key: revision for key, revision in self.cluster.records().items() if key.startswith(("unit/", "versions/"))}

        before = wishes()
        for way, (name, body) in WAYS_TO_ROOT.items():
            batch = {"units": [unit(TEMPLATE, name="echo@0.service"), {**body, "name": name}]}
            for request in (("PUT", f"{V1}/units/" + name.replace("\\", "%5C"), body), ("POST", f"{V1}/units", batch)):
                with self.subTest(way=way, method=request[0]):
                    status, text = self.api_as("otto", *request)
                    self.assertEqual(status, 403, text)
                    self.assertIn("needs the role admin", text)
        self.assertEqual(wishes(), before)

    def test_operate_does_not_finish_a_rollout(self):
        old, new = (service(description=word, fleet_lines=["Global=true"]) for word in ("old", "new"))
        path = f"{V1}/units/all.service"
        self.assertEqual(self.api_as("anna", "PUT", path, unit(old))[0], 201)
        self.assertEqual(self.api_as("anna", "PUT", path, unit(new, former=sha1(old), upto="0"))[0], 201)
        self.assertEqual([self.api_as("otto", "PUT", path, body)[0] for body in (unit(new), {"former": sha1(new)}, unit())], [403, 403, 204])
        self.assertEqual(self.cluster.record("unit/all.service")["former"], sha1(old))

# SPDX-License-Identifier: Apache-2.0
"""The daemon's OpenAPI document is valid, and describes the requests that it accepts and the replies that it gives."""

import hashlib
import json
import re
from pathlib import Path

import jsonschema

from harness import TTL_S, options_of, service, wait_for
from joined import JoinedTest

SPECIFICATION = Path("/usr/share/openapi-specification/schemas/v3.0/schema.json")
FINGERPRINT, HASH = "f" * 64, "a" * 64
FILE = b"A=1\n"
FILE_HASH = hashlib.sha1(FILE).hexdigest()


def closed(value):
    """Return the document with objects that admit only the members which they list. The real one leaves room for later versions."""
    if isinstance(value, list):
        return [closed(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {**({"additionalProperties": False} if "properties" in value else {}), **{key: closed(item) for key, item in value.items()}}


class OpenApi(JoinedTest):
    n_machines = 1
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.machine = self.cluster.machines[0]
        self.document = self.machine.api("GET", "/fleet/v1/openapi").body
        self.strict = closed(self.document)
        self.succeeded = set()

    def validate(self, content, data):
        [(medium, described)] = content.items()
        validator = jsonschema.Draft4Validator({**described["schema"], "components": self.strict["components"]})
        for text in {"application/json": [data], "application/x-ndjson": data.split(b"\n")}.get(medium, []):
            if text:
                validator.validate(json.loads(text))
        return medium

    def ask(self, method, target, body=None, status=None):
        """Send a request, and check it and its reply against the document. Without `status`, it must succeed."""
        path, _, query = target.partition("?")
        [template] = [one for one in self.strict["paths"] if re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", one), path)]
        operation = self.strict["paths"][template][method.lower()]
        self.assertLessEqual(set(re.findall(r"(\w+)=", query)), {one["name"] for one in operation["parameters"]})
        if body is not None:
            self.validate(operation["requestBody"]["content"], body if isinstance(body, bytes) else json.dumps(body).encode())
        reply = self.machine.api(method, "/fleet/v1" + target, body, timeout_s=60)
        if status:
            self.assertEqual(reply.status, status, reply.data)
            described = self.strict["components"]["responses"]["Error"]
        else:
            self.assertIn(str(reply.status), operation["responses"], f"{method} {target}: {reply.data}")
            described = operation["responses"][str(reply.status)]
            self.succeeded.add(operation["operationId"])
        if "content" in described:
            self.assertEqual(reply.headers.get_content_type(), self.validate(described["content"], reply.data))
        else:
            self.assertEqual(reply.data, b"")
        return reply

    def use_units(self):
        web = {"desiredState": "launched", "set": "site", "options": options_of(service() + "[X-Fleet]\nPort=http:8080\nPortCheck=false\nDomain=web.test\n")}
        failing = {"name": "bad.service", "desiredState": "launched", "options": options_of("[Service]\nType=exec\nExecStart=/none\n")}
        self.ask("PUT", "/units/web.service", web)
        self.ask("POST", "/units", {"units": [failing]})
        self.ask("POST", "/wait", {"state": "launched", "units": [{"name": "web.service"}, {"name": "bad.service"}]})
        wait_for(lambda: b"8080" in self.ask("GET", "/endpoints").data)
        self.ask("PUT", f"/files/{FILE_HASH}", FILE)
        self.ask("PUT", "/versions/web.service", {"hash": FILE_HASH, "failed": True})
        self.ask("PUT", "/sets/site", {"changed": [{"former": FILE_HASH, "unit": "web.service"}], "created": ["bad.service"]})
        self.ask("PUT", "/releases/site", {"serial": 1, "to": 1, "outcome": "complete", "releases": [{"number": 1, "outcome": "complete"}]})
        for target in ("units?sets=true&generations=true", "units/bad.service", "state", "state?order=machine&terse=true&current=true", "state/bad.service",
                       "versions/web.service", "sets/site", f"files/{FILE_HASH}", "endpoints?format=prometheus", "domains", "events?back=1000&list=true",
                       "history", "releases/site", "services", "selection?unitPrefix=web.&set=site&globals=true",
                       "journal?units=web.service&lines=3", "status?units=web.service", "local/units", "local/memory", "memory", "doctor", "backup"):
            self.ask("GET", "/" + target)
        self.ask("GET", "/units/none.service", status=404)
        for verb in ("exec", "run"):  # test_exec.py switches the protocol
            self.ask("POST", f"/{verb}/web.service", {"command": ["true"], "terminal": "xterm", "rows": 24, "columns": 80}, status=400)
        self.ask("DELETE", "/sets/site")
        self.ask("DELETE", "/units/bad.service")

    def use_updates(self):
        asked = {"by": "test", "kind": "apply", "state": "running", "request": FILE_HASH, "description": FILE_HASH}
        update = self.ask("POST", "/updates", asked).body
        del update["owner"]
        self.ask("PUT", f"/updates/{update['number']}", {**update, "state": "complete"})
        release = {"number": 1, "outcome": "complete", "variables": ["TAG=1"], "deployable": ["TAG"]}
        self.ask("PUT", "/releases/shop", {"serial": 1, "to": 1, "outcome": "complete", "releases": [release]})
        self.ask("POST", "/deployments/shop", {"variables": ["TAG=2"]})
        self.ask("GET", "/updates")

    def use_machines(self):
        own = self.ask("GET", "/machines?facts=true").body["machines"][0]["id"]
        self.ask("PATCH", "/machines", [{"op": "add", "path": f"/{own}/metadata/rack", "value": "7"}])
        for target in (f"/drains/{own}", "/rebalance/preview"):
            self.ask("PUT", target, {"parallel": 2})
            wait_for(lambda target=target: self.ask("GET", target).status == 200)
        self.ask("PUT", f"/reboots/{own}", {"stage": "asked"})
        for target in ("machines", "drains", "reboots", f"reboots/{own}", f"removals/{own}", "evictions", "members", "discovery", "openapi"):
            self.ask("GET", "/" + target)
        for target in (f"reboots/{own}", f"drains/{own}", "rebalance/preview", "removals/0123", "members/0123"):
            self.ask("DELETE", "/" + target)
        self.ask("PUT", "/network", {"stage": "trial"})
        asked = self.ask("POST", "/network").body["asked"]
        wait_for(lambda: self.ask("GET", "/network").body["machines"][0]["asked"] >= asked)
        self.ask("PUT", "/network", {"stage": "off"})
        self.ask("PUT", "/evictions/0123", status=404)
        cluster = self.ask("GET", "/cluster").body
        self.ask("PUT", f"/cluster/{cluster.get('revision', 0) + 1000}", cluster, status=409)

    def use_secrets_and_keys(self):
        first, second = (self.ask("PUT", "/secrets/pw?by=anna", value).body["version"] for value in (b"one", b"two"))
        self.ask("PATCH", "/secrets/pw", {"replaces": second, "version": first})
        self.ask("PUT", "/new-secrets/pw?by=anna", b"one")
        self.ask("POST", "/secrets/pw")
        self.ask("PUT", "/tokens/0123", {"hash": HASH, "kind": "person", "name": "anna", "role": "view"})
        self.ask("POST", "/redemptions", {"fingerprint": FINGERPRINT, "hash": HASH, "kind": "person", "token": "0123"})
        self.ask("POST", "/renewals", {"fingerprint": FINGERPRINT, "kind": "person", "name": "anna"})
        self.ask("PUT", "/users/anna", {"role": "operate"})
        for target in ("secrets", f"secrets/pw?version={first}", "tokens", "keys", "whoami"):
            self.ask("GET", "/" + target)
        self.ask("POST", "/revocations", {"person": "anna"})
        self.ask("DELETE", "/tokens/0123")
        self.ask("DELETE", "/secrets/pw")
        self.ask("POST", "/discard", {"keep": []})

    def use_transfers(self):
        self.machine.exec("systemctl", "stop", "fleet-transfers.path").ok()  # this test plays the machine
        options = [{"section": "Service", "name": "ExecStart", "value": "/bin/true"}, {"section": "X-Fleet", "name": "DataPath", "value": "/srv/kept"}]
        self.ask("PUT", "/units/kept.service", {"desiredState": "loaded", "options": options})
        self.ask("PUT", "/backup-times/kept.service", wait_for(lambda: self.cluster.record("data/kept.service"), what="the data is recorded"))
        self.ask("DELETE", "/units/kept.service")
        self.ask("PUT", "/secrets/backup-repository", b"RESTIC_PASSWORD=a")
        self.ask("GET", "/backup-secret")
        self.ask("PUT", "/monitor", {"serial": 1, "alerts": [{"id": "service/a.service", "kind": "service", "what": "down"}]})
        self.ask("GET", "/monitor")
        self.ask("DELETE", "/secrets/backup-repository")
        self.ask("PUT", "/transfers/0123456789ab", {"verb": "snapshots", "machine": self.machine.id, "parts": [{"unit": "kept.service"}]})
        self.ask("PUT", "/transfer-reports/0123456789ab", {**self.ask("GET", "/transfers/0123456789ab").body, "stage": "taken"})
        self.ask("GET", "/transfers")
        self.ask("DELETE", "/transfers/0123456789ab")

    def test_the_document_is_valid(self):
        jsonschema.Draft4Validator(json.loads(SPECIFICATION.read_text())).validate(self.document)

    def test_other_replies_do_not_match_it(self):
        content = self.strict["paths"]["/units"]["get"]["responses"]["200"]["content"]
        for reply in (b'{"units":[{"name":1}]}', b'{"units":[{"colour":"red"}]}', b'{"machines":[{}]}'):
            with self.subTest(reply=reply), self.assertRaises(jsonschema.ValidationError):
                self.validate(content, reply)

    def use_data(self):
        options = [{"section": "Service", "name": "ExecStart", "value": "/bin/true"}, {"section": "X-Fleet", "name": "DataPath", "value": "/srv/db"}]
        self.ask("PUT", "/units/db.service", {"desiredState": "loaded", "options": options})
        wait_for(lambda: self.cluster.record("data/db.service"), what="the data is recorded")
        self.ask("GET", "/data")
        self.ask("DELETE", "/units/db.service")
        self.ask("DELETE", "/data/db.service")

    def test_real_replies_match_it(self):
        self.use_units()
        self.use_data()
        self.use_machines()
        self.use_secrets_and_keys()
        self.use_updates()
        self.use_transfers()
        self.ask("DELETE", "/units/web.service")
        described = [operation["operationId"] for path in self.document["paths"].values() for operation in path.values()]
        self.assertEqual(len(described), len(set(described)))
        self.assertEqual(set(described) - self.succeeded, {"evict", "exec", "replaceCluster", "run"})

# SPDX-License-Identifier: Apache-2.0
"""A fleet API in memory, for tests of the real fleetctl.

It stores units, places each on the first machine at once, and serves the API of docs/reference/api.md over a unix socket or TCP. To simulate what a real
cluster does slowly or badly, a unit file sets it in a section that fleetctl ignores:

    [Stub]
    Outcome=failed       the start job fails
    Outcome=unplaced     no machine fits
    Outcome=late         no machine fits at first, but one does a moment later
    Outcome=hidden       the same, but the wait reports nothing until the unit is up
    Outcome=lost         no machine fits, one does, and two seconds later none again, for a moment
    Outcome=silent       no outcome ever arrives
    Outcome=waiting      its machine waits for another one, then runs it
    Outcome=cut          the wait's reply ends before the outcome
    Outcome=destroyed    someone destroys it during the wait
    Outcome=failed-once  a global unit fails on the second machine

To simulate trouble with the connection or the store, set Cluster.trouble.
"""

import hashlib
import http.server
import json
import os
import socket
import socketserver
import threading
import time
import urllib.parse


MACHINES = [
    {"id": "0c1f1a2b3c4d5e6f708192a3b4c5d6e7", "primaryIP": "10.77.0.11", "metadata": {"zone": "z1", "disk": "ssd"}},
    {"id": "1d2e3f4a5b6c7d8e9fa0b1c2d3e4f5a6", "primaryIP": "10.77.0.12"},
    {"id": "2e3f4a5b6c7d8e9fa0b1c2d3e4f5a6b7"},
]
WHY_UNPLACED = "0c1f1a2b...: conflicts with a.service; 1d2e3f4a...: metadata zone=z9 is not satisfied"
WHY_WAITING = "waits for machine 2e3f4a5b to end it"
WHY_FAILED = "the start job failed: main process exited with status 1"


class Cluster:
    """The stub's data. Tests read and change it directly."""

    def __init__(self):
        self.endpoints = []
        self.events = []  # for GET events; see announce()
        self.history = lambda query: []  # a function from the query to the events
        self.lock = threading.Lock()
        self.units = {}
        self.former = {}  # options by name
        self.versions = {}
        self.secrets = {}  # name -> its version, the former one, and the values by version
        self.on_change = {}  # unit -> what to do once a request has changed it
        self.machines = [dict(m) for m in MACHINES]
        self.states = None
        self.page_size = 2
        self.requests = []
        self.connections = 0
        self.refuse = {}  # (method, path) -> (status, message)
        self.replies = {}  # (method, path) -> the body of a reply that the stub does not know by itself
        # (method, path) -> what happens to the next requests there, in order:
        #   "503"    the store cannot be reached, and it is unknown whether anything was done
        #   "done"   the same, but it was done
        #   "500"    the store refuses
        #   "later"  the daemon turns the request away before doing anything
        #   "cut"    the connection breaks before the reply or, in a wait, after the first outcome
        #   "late"   the reply to a wait breaks off when its time is up
        #   "hang"   there is no reply
        #   "slow"   the reply comes after slow_s
        self.trouble = {}
        self.slow_s = 1

    def add(self, name, text, desired="inactive"):
        self.units[name] = {"name": name, "options": parse(text), "desiredState": desired}
        self.remember(self.units[name])
        self.settle(self.units[name])

    def announce(self, kind, **members):
        revision = self.events[-1]["revision"] + 1 if self.events else 1
        self.events.append({"event": kind, "revision": revision, "atMs": int(time.time() * 1000), **members})

    def option(self, unit, section, name):
        for o in unit.get("options", []):
            if o["section"] == section and o["name"] == name:
                return o.get("value", "")
        return None

    def outcome(self, unit):
        return self.option(unit, "Stub", "Outcome")

    def is_global(self, unit):
        return self.option(unit, "X-Fleet", "Global") == "true"

    def settle(self, unit):
        """Does the work of the engine and an agent."""
        for key in ("machineID", "currentState", "why"):
            unit.pop(key, None)
        if self.is_global(unit):
            return
        unit["currentState"] = "inactive"
        if unit["desiredState"] == "inactive":
            return
        if self.outcome(unit) in ("unplaced", "late", "hidden", "lost"):
            unit["why"] = WHY_UNPLACED
            return
        unit["machineID"] = self.machines[0]["id"]
        unit["currentState"] = unit["desiredState"]

    def set_units(self, units):
        """Sets all units or none, by the rules of section 4.6 of tests/compatibility.md. Returns (status, message)."""
        if len({u["name"] for u in units}) < len(units):
            return 400, "a unit is named twice"
        for u in units:
            known = self.units.get(u["name"])
            if not known and not u.get("options"):
                return 409, u["name"] + ": unit does not exist and options field empty"
            if u.get("desiredState", "inactive") != "inactive" and "@." in u["name"]:
                return 400, '%s: cannot activate template "%s"' % (u["name"], u["name"])
        for u in units:
            if u.get("restart") and self.units[u["name"]]["desiredState"] == "inactive":
                return 409, u["name"] + ": unable to restart a unit in state inactive"
        for u in units:
            known = self.units.get(u["name"], {})
            if u.get("replaces") not in (None, digest(known.get("options"))) and known.get("options") != u.get("options"):
                return 409, u["name"] + ": its content has changed meanwhile"
        for u in units:
            if u.get("restart"):
                u = dict(u, desiredState="launched")
            unit = self.units.setdefault(u["name"], {"name": u["name"]})
            if "former" in u:
                self.move(unit, u)
                continue
            if u.get("options"):
                self.remember(u)
                unit["options"] = u["options"]
            if "set" in u:
                unit["set"] = u["set"]
                if "desiredState" not in u and not u.get("options"):
                    continue
            unit["desiredState"] = u.get("desiredState", "inactive")
            self.settle(unit)
            self.on_change.pop(u["name"], lambda: None)()
        return 204, ""

    def move(self, unit, asked):
        """Gives a global unit new content on some machines."""
        if "options" in asked and asked["options"] != unit["options"]:
            self.former[unit["name"]] = unit["options"]
            unit.update(options=asked["options"], former=asked["former"], upto=asked["upto"])
        elif "upto" in asked:
            unit["upto"] = asked["upto"]
        else:
            if asked["former"] == unit.pop("former", None):
                unit["options"] = self.former[unit["name"]]
            unit.pop("upto", None)

    def on(self, unit, machine):
        """Returns the unit as it is on this machine."""
        return dict(unit, options=self.former[unit["name"]]) if machine and machine > unit.get("upto", "~") else unit

    def remember(self, unit):
        """Puts a content in front of the unit's versions; each is there once."""
        versions = [v for v in self.versions.get(unit["name"], []) if v["options"] != unit["options"]]
        first = {"at": 1797962400, "by": unit.get("by"), "hash": digest(unit["options"]), "options": unit["options"]}
        self.versions[unit["name"]] = [first, *versions][:6]

    def unit_states(self):
        if self.states is not None:
            return self.states
        rows = []
        for unit in self.units.values():
            if "machineID" in unit:
                rows.append({"hash": digest(unit.get("options")), "machineID": unit["machineID"], "name": unit["name"],
                             "systemdActiveState": "active", "systemdLoadState": "loaded", "systemdSubState": "running"})
        return rows


def parse(text):
    section, options = "", []
    for line in text.splitlines():
        if line.startswith("["):
            section = line.strip("[] ")
        elif "=" in line:
            name, value = line.split("=", 1)
            options.append({"name": name, "section": section, "value": value})
    return options


def digest(options):
    """The hash of a content (rule 5.4 of tests/compatibility.md), or "none"."""
    if not options:
        return "none"
    sections = {}
    for option in options:
        sections.setdefault(option["section"], []).append("%s=%s\n" % (option["name"], option.get("value", "")))
    text = "\n".join("[%s]\n%s" % (name, "".join(lines)) for name, lines in sections.items())
    return hashlib.sha1(text.encode()).hexdigest()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = False

    def setup(self):
        super().setup()
        with self.server.cluster.lock:
            self.server.cluster.connections += 1

    def log_message(self, *args):
        pass

    def address_string(self):
        return "client"

    def reply(self, status, body=None, headers=None):
        data = b"" if body is None else body if isinstance(body, bytes) else json.dumps(body, sort_keys=True, separators=(",", ":")).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        for name, value in (headers or {}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def fail(self, status, message, headers=None):
        self.reply(status, {"error": {"code": status, "message": message}}, headers)

    def handle_any(self):
        cluster = self.server.cluster
        url = urllib.parse.urlsplit(self.path)
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size) or None
        if body and not (self.command == "PUT" and url.path.startswith(("/fleet/v1/secrets/", "/fleet/v1/new-secrets/"))):
            body = json.loads(body)
        path = urllib.parse.unquote(url.path)
        with cluster.lock:
            cluster.requests.append((self.command, self.path, body))
            refusal = cluster.refuse.get((self.command, path))
            trouble = (cluster.trouble.get((self.command, path)) or [None]).pop(0)
        if trouble == "slow":
            self.server.stopping.wait(cluster.slow_s)
        elif trouble and not (trouble in ("cut", "late") and path == "/fleet/v1/wait"):
            return self.be_in_trouble(cluster, trouble, body)
        if refusal:
            if refusal[1] is None:
                return self.reply(refusal[0])
            return self.fail(*refusal)
        if (self.command, path) in cluster.replies:
            body = cluster.replies[(self.command, path)]
            return self.reply(204 if body is None else 200, body)
        return self.answer(cluster, url, body, trouble)

    def answer(self, cluster, url, body, trouble):
        path, query = urllib.parse.unquote(url.path), urllib.parse.parse_qs(url.query)
        parts = path.split("/")
        if path == "/fleet/v1/wait":
            return self.wait(cluster, body, trouble)
        if (self.command, path) == ("GET", "/fleet/v1/data"):
            return self.reply(200, {"data": []})
        if path in ("/fleet/v1/units", "/fleet/v1/state", "/fleet/v1/machines") and self.command == "GET":
            return self.page(cluster, parts[-1], query)
        if path == "/fleet/v1/units" and self.command == "POST":
            with cluster.lock:
                status, message = cluster.set_units(body["units"])
            return self.reply(204) if status == 204 else self.fail(status, message)
        if path == "/fleet/v1/endpoints":
            return self.reply(200, {"endpoints": cluster.endpoints})
        if path == "/fleet/v1/events" and cluster.events:
            return self.follow(cluster.events)
        if path == "/fleet/v1/history":
            return self.reply(200, {"events": cluster.history(query)})
        if path.startswith(("/fleet/v1/secrets", "/fleet/v1/new-secrets/")):
            return self.secret(cluster.secrets, parts[-1], body)
        if path.startswith("/fleet/v1/versions/"):
            return self.history(cluster, parts[-1])
        if path.startswith("/fleet/v1/units/"):
            return self.one(cluster, parts[-1])
        return self.answer_unkept(parts[3] if path.startswith("/fleet/v1/") else None)

    def answer_unkept(self, route):
        """The routes whose records the stub does not keep: it has none, and lets no client store an update or a release."""
        if route == "sets" and self.command == "GET":
            return self.fail(404, "no apply of the set is recorded")
        if (self.command, route) in (("POST", "updates"), ("PUT", "files")):
            return self.fail(403, "this role may not store updates")
        if route == "releases":  # as for a role that may only read them
            return self.reply(200, {"outcome": "complete"}) if self.command == "GET" else self.fail(403, "this role may not record releases")
        if route in ("cluster", "data", "domains", "members", "sets", "updates"):
            return self.reply(200, {}) if self.command == "GET" else self.reply(204)
        return self.fail(404, "")

    def be_in_trouble(self, cluster, trouble, body):
        if trouble == "hang":
            self.server.stopping.wait()
        if trouble in ("hang", "cut"):
            self.close_connection = True
            return None
        if trouble == "done":
            with cluster.lock:
                cluster.set_units(body["units"])
        if trouble == "500":
            return self.fail(500, "disk full")
        return self.fail(503, "fleet server unable to communicate with etcd", {"Retry-After": "1"} if trouble == "later" else {})

    def handle(self):
        try:
            super().handle()
        except (BrokenPipeError, ConnectionResetError):
            pass  # fleetctl has all it needs and has closed the connection

    do_GET = do_POST = do_DELETE = do_PUT = do_PATCH = handle_any

    def one(self, cluster, name):
        with cluster.lock:
            unit = cluster.units.get(name)
            if unit and self.command == "DELETE":
                del cluster.units[name]
        if not unit:
            return self.fail(404, "unit does not exist")
        return self.reply(204) if self.command == "DELETE" else self.reply(200, unit)

    def secret(self, secrets, name, body):
        def entry(name):
            secret = secrets[name]
            return {"name": name, "version": secret["version"], "former": secret["former"], "versions": list(map(str, secret["values"]))}

        if self.command == "GET":
            return self.reply(200, {"secrets": list(map(entry, secrets))})
        secret = secrets.setdefault(name, {"version": 0, "former": 0, "values": {}})
        if self.command == "PUT":
            is_unchanged = secret["values"].get(secret["version"]) == body
            if not is_unchanged and secret["version"] and "/new-secrets/" in self.path:
                return self.fail(412, "the secret exists")
            if not is_unchanged:
                secret.update(former=secret["version"], version=max(secret["values"], default=0) + 1)
                secret["values"][secret["version"]] = body
            return self.reply(200, {**entry(name), "unchanged": is_unchanged})
        if self.command == "PATCH":
            secret.update(version=body["version"], former=0)
        elif self.command == "DELETE":
            del secrets[name]
        return self.reply(204)

    def history(self, cluster, name):
        with cluster.lock:
            unit, versions = cluster.units.get(name), cluster.versions.get(name)
        if not unit:
            return self.fail(404, "unit does not exist")
        return self.reply(200, {"name": name, "set": unit.get("set"), "versions": versions})

    def page(self, cluster, kind, query):
        with cluster.lock:
            rows = {"units": list(cluster.units.values()), "state": cluster.unit_states(), "machines": cluster.machines}[kind]
        for parameter, member in (("unitName", "name"), ("machineID", "machineID")):
            if kind == "state" and parameter in query:
                rows = [row for row in rows if row[member] == query[parameter][0]]
        for parameter, member in (("unitPrefix", "name"), ("machinePrefix", "id" if kind == "machines" else "machineID")):
            if parameter in query:
                rows = [row for row in rows if (row.get(member) or "").startswith(query[parameter][0])]
        start = int(query.get("nextPageToken", ["0"])[0])
        page = rows[start:start + cluster.page_size]
        if query.get("states") == ["false"]:
            page = [{key: value for key, value in row.items() if key != "currentState" or "machineID" not in row} for row in page]
        body = {}
        if page:
            body["states" if kind == "state" else kind] = page
        if start + cluster.page_size < len(rows):
            body["nextPageToken"] = str(start + cluster.page_size)
        self.reply(200, body)

    def chunk(self, text):
        data = text.encode()
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))
        self.wfile.flush()

    def line(self, **row):
        self.chunk(json.dumps({k: v for k, v in row.items() if v is not None}, sort_keys=True) + "\n")

    def reached(self, cluster, name, state, machine):
        with_machine = state in ("loaded", "launched") and machine
        address = next((m.get("primaryIP") for m in cluster.machines if m["id"] == machine), None)
        self.line(name=name, outcome="reached", state="inactive" if state == "gone" else state,
                  machineID=machine if with_machine else None, primaryIP=address if with_machine else None)

    def begin_lines(self):
        self.send_response(200)
        self.send_header("Content-Type", "application/x-ndjson")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()

    def follow(self, events):
        """Sends all events, and then each new one, until the client leaves."""
        self.begin_lines()
        self.close_connection = True
        n_sent = 0
        while not self.server.stopping.wait(0.1):
            for event in events[n_sent:]:
                self.line(**event)
                n_sent += 1
            self.line(event="present", revision=events[n_sent - 1]["revision"])

    def wait(self, cluster, body, trouble):
        self.begin_lines()
        self.chunk("\n")
        begin = time.monotonic()
        if trouble == "late":
            self.server.stopping.wait(body["timeoutMs"] / 1000)
            self.close_connection = True
            return
        try:
            for u in body["units"]:
                if not self.wait_one(cluster, body, u, begin) or trouble == "cut":
                    self.close_connection = True
                    return
            self.chunk("")
        except (BrokenPipeError, ConnectionResetError):
            self.close_connection = True

    def wait_one(self, cluster, body, asked, begin):
        name, state = asked["name"], body["state"]
        with cluster.lock:
            unit = cluster.units.get(name)
            outcome = cluster.outcome(cluster.on(unit, asked.get("machineID"))) if unit else None
            machine = unit.get("machineID", asked.get("machineID")) if unit else None
            if outcome == "destroyed":
                del cluster.units[name]
        if outcome == "destroyed":
            self.line(name=name, outcome="unknown-unit")
            return True
        if body.get("machines"):
            return self.wait_for_machines(cluster, name, outcome)
        if outcome == "failed-once":
            machine, outcome = asked["machineID"], "failed" if asked["machineID"] == cluster.machines[1]["id"] else None
        if state in ("gone", "inactive") or unit is None:
            if unit is None and state not in ("gone", "inactive"):
                self.line(name=name, outcome="unknown-unit")
            else:
                self.reached(cluster, name, state, machine)
            return True
        if outcome == "failed":
            self.line(name=name, outcome="failed", state="launched", machineID=machine, primaryIP="10.77.0.11", why=WHY_FAILED)
            return True
        if outcome in ("unplaced", "late", "hidden", "lost"):
            self.line(name=name, outcome="unplaced", state="inactive", why=WHY_UNPLACED)
        if outcome == "lost":
            time.sleep(0.3)
            self.line(name=name, outcome="waiting", state="inactive", machineID=cluster.machines[0]["id"], primaryIP="10.77.0.11",
                      why=WHY_WAITING)
            time.sleep(2)
            self.line(name=name, outcome="unplaced", state="inactive", why=WHY_UNPLACED)
        if outcome in ("late", "lost"):
            time.sleep(0.3)
            self.reached(cluster, name, state, cluster.machines[1]["id"])
            return True
        if outcome == "hidden":
            with cluster.lock:
                unit["machineID"] = cluster.machines[1]["id"]
                del unit["why"]
            time.sleep(2.5)
            self.reached(cluster, name, state, cluster.machines[1]["id"])
            return True
        if outcome == "waiting":
            self.line(name=name, outcome="waiting", state="inactive", machineID=machine, primaryIP="10.77.0.11", why=WHY_WAITING)
        if outcome in ("unplaced", "silent"):
            return self.wait_long(body, name, outcome, begin)
        if outcome == "cut":
            self.wfile.write(b"0\r\n\r\n")
            return False
        self.reached(cluster, name, state, machine)
        return True

    def wait_for_machines(self, cluster, name, outcome):
        is_nowhere = outcome == "unplaced"
        for machine in cluster.machines if not is_nowhere else []:
            self.line(name=name, outcome="scheduled", machineID=machine["id"], primaryIP=machine.get("primaryIP"))
        self.line(name=name, outcome="reached", why=WHY_UNPLACED if is_nowhere else None)
        return True

    def wait_long(self, body, name, outcome, begin):
        timeout = body.get("timeoutMs", 0) / 1000
        while not timeout or time.monotonic() - begin < timeout:
            if self.server.stopping.wait(0.05):
                return False
            self.wfile.flush()
        self.line(name=name, outcome="timeout", state="inactive", why=WHY_UNPLACED if outcome == "unplaced" else None)
        return True


class UnixServer(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True
    request_queue_size = 128

    def get_request(self):
        request, _ = super().get_request()
        return request, ("client", 0)


class TcpServer(http.server.ThreadingHTTPServer):
    pass


class Stub:
    """A running API. `endpoint` is its URL. With `tls`, an ssl.SSLContext, it uses TLS."""

    def __init__(self, directory, tcp=False, tls=None):
        self.cluster = Cluster()
        if tcp or tls:
            self.server = TcpServer(("127.0.0.1", 0), Handler)
            self.endpoint = "%s://127.0.0.1:%d" % ("https" if tls else "http", self.server.server_address[1])
            if tls:
                self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        else:
            path = os.path.join(directory, "fleet.sock")
            self.server = UnixServer(path, Handler)
            self.endpoint = "unix://" + path
        self.server.cluster = self.cluster
        self.server.stopping = threading.Event()
        self.thread = threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.02})
        self.thread.start()

    def stop(self):
        self.server.stopping.set()
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()


def closed_port():
    """A TCP port that refuses connections: bound but not listening, until the socket is closed."""
    holder = socket.socket()
    holder.bind(("127.0.0.1", 0))
    return holder, holder.getsockname()[1]

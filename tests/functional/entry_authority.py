# SPDX-License-Identifier: Apache-2.0
"""entry_authority.py ADDRESS PEM: listens on port 14001 in front of pebble, and adds what Let's Encrypt does. It tells the first order to wait, and lists a
challenge without a token first. It prints the time of each order."""

import collections
import http.client
import json
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ADDRESS, PEM = sys.argv[1:]
RETRY_AFTER_S = 5
counts = collections.Counter()


class Handler(BaseHTTPRequestHandler):
    def forward(self, body):
        pebble = http.client.HTTPSConnection(ADDRESS, 14000, context=ssl.create_default_context(cafile=PEM))
        pebble.request(self.command, self.path, body or None, dict(self.headers))
        response = pebble.getresponse()
        body = response.read()
        if b'"challenges"' in body and b'"pending"' in body:
            document = json.loads(body)
            document["challenges"].insert(0, {"type": "dns-persist-01", "status": "pending", "url": document["challenges"][0]["url"] + "x"})
            body = json.dumps(document).encode()
        return response.status, response.getheaders(), body

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        counts[self.path] += 1
        if self.path == "/order-plz":
            print(time.monotonic(), flush=True)
        if self.path == "/order-plz" and counts[self.path] == 1:
            status, headers = 503, [("Content-Type", "application/problem+json"), ("Retry-After", str(RETRY_AFTER_S))]
            body = b'{"type": "urn:ietf:params:acme:error:rateLimited", "detail": "busy"}'
        else:
            status, headers, body = self.forward(body)
        self.send_response(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "date"):
                self.send_header(name, value)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_HEAD = do_POST = serve

    def log_message(self, *_):
        pass


server, context = ThreadingHTTPServer((ADDRESS, 14001), Handler), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(PEM)
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()

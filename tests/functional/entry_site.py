# SPDX-License-Identifier: Apache-2.0
"""entry_site.py NAME VERSION PORT: the web server behind the entry in its tests. The versions "crash", "sick" and "late" fail: at the start, in
the health check, and one second after the start. The version "tls" speaks HTTPS, with /root/site.pem."""

import base64
import hashlib
import json
import os
import ssl
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NAME, VERSION, PORT = sys.argv[1:]
WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455
released = threading.Event()
dropped = []


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, text, status=200):
        self.wfile.write(f"HTTP/1.1 {status} -\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    def echo(self):
        """HAProxy passes the frames of a WebSocket on as they are."""
        accept = base64.b64encode(hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest())
        self.wfile.write(b"HTTP/1.1 101 -\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " + accept + b"\r\n\r\n")
        for line in self.rfile:
            self.wfile.write(line)
        self.close_connection = True

    def stream(self):
        self.wfile.write(b"HTTP/1.1 200 -\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nfirst\n\r\n")
        released.wait()
        self.wfile.write(b"5\r\nlast\n\r\n0\r\n\r\n")

    def do_GET(self):
        if self.path == "/socket":
            self.echo()
        elif self.path == "/stream":
            self.stream()
        elif self.path == "/wait":
            released.clear()
            open("/run/site-waits", "w").close()
            released.wait()
            self.answer("released")
        elif self.path == "/fail":
            self.answer("failed", 500)
        elif self.path == "/where":
            self.answer(os.uname().nodename)
        elif self.path == "/headers":
            self.answer(json.dumps([f"{name.lower()}: {value}" for name, value in self.headers.items()]))
        else:
            if self.path == "/release":
                released.set()
            if self.path.startswith("/slow/"):
                threading.Event().wait(float(self.path[6:]))
            self.answer(f"{NAME} {VERSION}", 500 if VERSION == "sick" else 200)

    def do_POST(self):
        n_bytes = len(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/drop":
            dropped.append(n_bytes)
            self.close_connection = True
        elif self.path.endswith("/who"):
            self.answer(NAME)
        else:
            self.answer(str(len(dropped) if self.path == "/dropped" else n_bytes))

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 1024

    def handle_error(self, *_):
        """The proxy's check resets its connection."""


if VERSION == "crash":
    sys.exit(3)
if VERSION == "late":
    threading.Timer(1, os._exit, [3]).start()
server = Server(("", int(PORT)), Handler)
if VERSION == "tls":
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("/root/site.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()

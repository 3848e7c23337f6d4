# SPDX-License-Identifier: Apache-2.0
"""Serves a repository in a folder by restic's REST protocol. It runs in a lab machine: rest_storage.py FOLDER PORT

The user `blind` may list and write, but not read. Each request adds a line "USER METHOD PATH" to /lab/requests. The first that matches the pattern
in /lab/hold renames that file to /lab/held, and waits until it is gone.
"""

import base64
import contextlib
import json
import re
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

LAB = Path("/lab")


def hold(line: str) -> None:
    with contextlib.suppress(FileNotFoundError):
        if re.search((LAB / "hold").read_text(), line):
            (LAB / "hold").rename(LAB / "held")
            while (LAB / "held").exists():
                time.sleep(0.05)


class Storage(BaseHTTPRequestHandler):
    def reply(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.x.restic.rest.v2")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def serve(self) -> None:
        user = base64.b64decode(self.headers["Authorization"].split()[1]).decode().split(":")[0]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        line = f"{user} {self.command} {self.path}"
        path = Path(sys.argv[1] + re.sub(r"^/data/(..)", r"/data/\1/\1", self.path))
        with open(LAB / "requests", "a") as log:
            log.write(line + "\n")
        hold(line)
        if "?" in self.path:
            self.reply(200)
        elif self.path.endswith("/"):
            self.reply(200, json.dumps([{"name": file.name, "size": file.stat().st_size} for file in path.rglob("?" * 64)]).encode())
        elif self.command == "POST":
            path.parent.mkdir(parents=True, exist_ok=True)
            path.with_suffix(".new").write_bytes(body)
            path.with_suffix(".new").rename(path)
            self.reply(200)
        elif user == "blind" or not path.exists():
            self.reply(403 if user == "blind" else 404)
        elif self.command == "DELETE":
            path.unlink()
            self.reply(200)
        else:
            first, last = self.headers.get("Range", "bytes=0-").removeprefix("bytes=").split("-")
            self.reply(206 if "Range" in self.headers else 200, path.read_bytes()[int(first):int(last) + 1 if last else None])

    do_GET = do_HEAD = do_POST = do_DELETE = serve


if __name__ == "__main__":
    ThreadingHTTPServer(("", int(sys.argv[2])), Storage).serve_forever()

# SPDX-License-Identifier: Apache-2.0
"""A real Chromium without a window, steered through its DevTools pipe. It looks up no names, so it reaches only the tests' own servers."""

import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile

from harness import wait_for

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--disable-dev-shm-usage", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe"]


class Browser:
    """One tab. `wrapper` is a command that runs Chromium, such as nsenter."""

    def __init__(self, wrapper=()):
        self.exceptions = []  # that scripts did not catch
        self._profile = tempfile.mkdtemp(prefix="fleet-browser-")
        self._session, self._n_calls, self._received = {}, 0, b""
        self._pipe, theirs = socket.socketpair()
        self._pipe.settimeout(120)
        flags = [*FLAGS, f"--user-data-dir={self._profile}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        with theirs:
            self._process = subprocess.Popen([*wrapper, "sh", "-c", 'exec chromium "$@" 3<&0 4<&0 >/dev/null 2>&1', "sh", *flags, "about:blank"], stdin=theirs,
                                             start_new_session=True, env={**os.environ, "HOME": self._profile, "TMPDIR": self._profile})
        tab = self.call("Target.createTarget", url="about:blank")
        self._session = self.call("Target.attachToTarget", flatten=True, **tab)
        self.call("Runtime.enable")

    def close(self):
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self._pipe.close()
        shutil.rmtree(self._profile, ignore_errors=True)

    def _receive(self):
        while b"\0" not in self._received:
            assert (more := self._pipe.recv(1 << 20)), "Chromium has ended"
            self._received += more
        message, _, self._received = self._received.partition(b"\0")
        return json.loads(message)

    def call(self, method, **params):
        self._n_calls += 1
        self._pipe.sendall(json.dumps({"id": self._n_calls, "method": method, "params": params, **self._session}).encode() + b"\0")
        while (message := self._receive()).get("id") != self._n_calls:
            if message.get("method") == "Runtime.exceptionThrown":
                self.exceptions.append(message["params"])
        assert "result" in message, message
        return message["result"]

    def evaluate(self, script):
        result = self.call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in result, result["result"].get("description")
        return result["result"].get("value")

    def open(self, url):
        self.call("Page.navigate", url=url)
        wait_for(lambda: self.evaluate("document.readyState + location.href") == "complete" + url, what=f"{url} is loaded")

    def text(self, selector):
        """The text of an element, if it can be seen."""
        return self.evaluate(f"(node => node.checkVisibility() ? node.innerText : '')(document.querySelector({json.dumps(selector)}))")

    def wait_text(self, selector, text):
        def is_shown():
            assert text in (shown := self.text(selector)), shown
            return True

        wait_for(is_shown, what=f"{selector} shows {text!r}")

    def click(self, selector):
        self.evaluate(f"document.querySelector({json.dumps(selector)}).click()")

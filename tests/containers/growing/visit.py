# SPDX-License-Identifier: Apache-2.0
"""visit.py URL FILE SECONDS: asks at this interval, each time on a new connection and without a retry. Appends to FILE when each request began, and the
page or "FAILED"."""

import sys
import threading
import time
import urllib.request


def ask(log):
    began = time.time()
    try:
        with urllib.request.urlopen(sys.argv[1], timeout=10) as reply:
            outcome = " ".join(reply.read().decode().split()) or "FAILED empty"
    except Exception as error:
        outcome = f"FAILED {error!r}"
    log.write(f"{began} {outcome}\n")


with open(sys.argv[2], "w", buffering=1) as file:
    try:
        while True:
            threading.Thread(target=ask, args=(file,)).start()
            time.sleep(float(sys.argv[3]))
    except KeyboardInterrupt:
        for thread in threading.enumerate()[1:]:
            thread.join()

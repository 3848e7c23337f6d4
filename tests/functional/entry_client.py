# SPDX-License-Identifier: Apache-2.0
"""entry_client.py ADDRESS HOST: keeps one HTTPS connection. For each line "METHOD PATH" of its input, it prints the status and the page, or the error."""

import http.client
import socket
import ssl
import sys

ADDRESS, HOST = sys.argv[1:]
client = http.client.HTTPConnection(HOST)
client.auto_open = False
client.sock = ssl._create_unverified_context().wrap_socket(socket.create_connection((ADDRESS, 443), 40), server_hostname=HOST)
for line in sys.stdin:
    try:
        client.request(*line.split())
        response = client.getresponse()
        print(response.status, *response.read().decode().split(), flush=True)
    except (OSError, http.client.HTTPException) as error:
        print(type(error).__name__, flush=True)

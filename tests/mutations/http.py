# SPDX-License-Identifier: Apache-2.0
"""Mistakes in lib/http; `run` explains the rows."""

MUTATIONS = [
    ("strangers-displace-people", "lib/http/accept.c",
     "->peer.kind == HTTP_PEER_UNKNOWN)", "->peer.kind == HTTP_PEER_UID)",
     "tests/unit/fleetd/test_api_listen.py", "a port scan disconnects nobody"),
    ("tls-ends-before-the-reply", "lib/http/server.c",
     "http_relay_linger(connection->relay);", "http_relay_free(connection->relay);",
     "tests/unit/fleetd/test_api_listen.py", "a reply arrives whole"),
]

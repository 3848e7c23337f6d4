# SPDX-License-Identifier: Apache-2.0
"""A DNS client and a name server for tests of fleet-dns; copied to a lab machine, and run there.

dns_tool.py ask SERVER udp|tcp TYPE NAME..   prints a line for each name: the result code (or SILENT) and the records, sorted
dns_tool.py send SERVER NAME..               sends queries, and waits for nothing
dns_tool.py serve ADDRESS ANSWER [SECONDS]   answers every query on port 53 with this IPv4 address, with REFUSED, or not at all (SILENT);
                                             over UDP after that time. Names that begin with "big" have 50 more addresses, which need TCP
"""

import socket
import struct
import sys
import threading

TYPES = {"A": 1, "AAAA": 28, "SRV": 33}
CODES = ["NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"]
ID = 4711


def query(name, kind="A"):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    return struct.pack(">6H", ID, 0x100, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, TYPES[kind], 1)


def framed(message):
    return struct.pack(">H", len(message)) + message


def read_frame(connection):
    length = connection.recv(2, socket.MSG_WAITALL)
    return connection.recv(int.from_bytes(length, "big"), socket.MSG_WAITALL) if length else b""


def records(question, reply):
    at = len(question)
    for _ in range(int.from_bytes(reply[6:8], "big")):
        _, kind, _, _, n = struct.unpack_from(">HHHIH", reply, at)
        data, at = reply[at + 12:at + 12 + n], at + 12 + n
        if kind == TYPES["SRV"]:
            yield f"{data[7 : 7 + data[6]].decode()}:{int.from_bytes(data[4:6], 'big')}"
        else:
            yield socket.inet_ntop(socket.AF_INET if n == 4 else socket.AF_INET6, data)


def ask(server, protocol, kind, name, timeout_s=15):
    question = query(name, kind)
    with socket.socket(type=socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM) as client:
        client.settimeout(timeout_s)
        try:
            client.connect((server, 53))
            client.send(framed(question) if protocol == "tcp" else question)
            reply = read_frame(client) if protocol == "tcp" else client.recv(65535)
        except (TimeoutError, ConnectionResetError, BrokenPipeError):
            reply = b""
    if not reply:
        return "SILENT"
    assert reply[:2] == question[:2] and reply[12:len(question)] == question[12:], reply
    return " ".join([CODES[reply[3] & 15], *sorted(records(question, reply))])


def serve(address, answer, delay_s=0):
    def reply(question, is_tcp=False):
        if answer == "REFUSED":
            return question[:2] + b"\x81\x85" + question[4:]
        asked = question[12:question.index(0, 12) + 5]
        addresses = [answer] + [f"198.51.100.{i}" for i in range(50 * (asked[1:4] == b"big"))] if asked[-3] == TYPES["A"] else []
        is_truncated = len(addresses) > 1 and not is_tcp
        found = [struct.pack(">HHHIH", 0xC00C, 1, 1, 1, 4) + socket.inet_aton(each) for each in addresses if not is_truncated]
        return question[:2] + struct.pack(">5H", 0x8180 | 0x200 * is_truncated, 1, len(found), 0, 0) + asked.lower() + b"".join(found)

    def serve_streams():
        while True:
            with listener.accept()[0] as connection:
                connection.sendall(framed(reply(read_frame(connection), is_tcp=True)))

    listener = socket.create_server((address, 53))
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind((address, 53))
    threading.Thread(target=serve_streams, daemon=True).start()
    while True:
        question, client = datagrams.recvfrom(4096)
        if answer != "SILENT":
            threading.Timer(float(delay_s), datagrams.sendto, [reply(question), client]).start()


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve(*sys.argv[2:])
    if sys.argv[1] == "send":
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            for each in sys.argv[3:]:
                sender.sendto(query(each), (sys.argv[2], 53))
    if sys.argv[1] == "ask":
        for each in sys.argv[5:]:
            print(ask(*sys.argv[2:5], each))

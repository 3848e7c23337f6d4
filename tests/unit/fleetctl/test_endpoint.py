# SPDX-License-Identifier: Apache-2.0
"""test_endpoint.py FLEETCTL: what happens if the API cannot be reached, sends a bad reply or breaks off. A message names the cause and
the remedy, no change is made twice, and fleetctl continues if it can."""

import base64
import os
import shutil
import socket
import ssl
import stat
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

import stub_api
import test_commands
from certificates import Authority
from test_commands import M1, PLAIN, CommandTest, short_timeout

LIST = "Error retrieving list of units from repository: "
REVOKED = "its certificate is revoked by a CRL in the CA file; have it replaced\n"
TALK = LIST + "unable to talk to fleet at %s: "
UNAVAILABLE = "googleapi: Error 503: fleet server unable to communicate with etcd; see: fleetctl doctor"
IN_DOUBT = "the change may have been made: check with 'fleetctl list-unit-files' before trying again\n"
CHECK = "check --endpoint or FLEETCTL_ENDPOINT, and that fleetd listens there\n"
CHECK_API = "check that --endpoint or FLEETCTL_ENDPOINT names the API of fleetd\n"
MAY_WAIT = ("fleetd there may be waiting for its store: check with 'systemctl status fleet', or wait longer with "
            "--request-timeout\n")
LOCAL = "Without the store, 'fleetctl list-units --local' shows the units of one machine.\n"
SCHEMES = "write unix:///PATH, http://HOST:PORT or https://HOST:PORT\n"


class EndpointTest(CommandTest):
    def complaint(self, endpoint, *flags, runner=()):
        """Returns the error of list-units for an endpoint. The exit code must be 1."""
        done = subprocess.run([*runner, test_commands.FLEETCTL, "list-units", "--endpoint", endpoint, *flags], cwd=self.directory,
                              env=self.environment(), capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((done.stdout, done.returncode), ("", 1))
        return done.stderr


class Unreachable(EndpointTest):
    def test_bad_endpoints(self):
        for endpoint, err in (
            ("localhost:80", 'URL scheme undefined in "localhost:80": ' + SCHEMES),
            ("ftp://h", 'unsupported URL scheme "ftp": ' + SCHEMES),
            ("unix://var/run/x", 'unable to connect to host "var" with scheme "unix": the path of a socket begins with a third '
                                 "slash, unix:///PATH\n"),
        ):
            self.assertEqual(self.complaint(endpoint), "Unable to initialize client: " + err)
        self.assertEqual(self.complaint("http://h:99999"), TALK % "http://h:99999" + "URL using bad/illegal format or missing URL; "
                                                                                     "check --endpoint or FLEETCTL_ENDPOINT\n")

    def test_driver(self):
        """API is the only driver; a user who asks for etcd is told what to do."""
        self.check("list-units --driver=etcd --endpoint=http://127.0.0.1:2379", code=1,
                   err='Unable to initialize client: the driver "etcd" is gone, only fleetd talks to etcd: leave --driver and '
                       "FLEETCTL_DRIVER out, and name the API of a machine with --endpoint or FLEETCTL_ENDPOINT\n")
        for how in ({"command": "list-units --driver=api"}, {"command": "list-units", "FLEETCTL_DRIVER": "api"}):
            self.check(code=1, err='Unable to initialize client: unrecognized driver "api": the only one is API\n', **how)
        self.check("list-units --driver API --no-legend")

    def test_old_flags(self):
        """Flags that only the etcd driver used are accepted."""
        self.check("list-units --no-legend --etcd-key-prefix=/x/ --experimental-api=false --etcd-keyfile=k --etcd-certfile c "
                   "--etcd-cafile=ca", FLEETCTL_EXPERIMENTAL_API="false", FLEETCTL_ETCD_KEY_PREFIX="/y/")

    def test_several_endpoints(self):
        self.check("list-units --no-legend --endpoint=%s,http://other:1" % self.stub.endpoint,
                   err="WARN multiple endpoints provided but only the first (%s) is used\n" % self.stub.endpoint)

    def test_no_socket(self):
        endpoint = "unix://%s/none.sock" % self.directory
        self.assertEqual(self.complaint(endpoint, "--request-timeout=3"), TALK % endpoint + "there is no such socket; " + CHECK)

    @short_timeout(0.2)
    def test_forsaken_socket(self, timeout_s):
        """The socket file exists, but nothing listens."""
        path = os.path.join(self.directory, "left.sock")
        with socket.socket(socket.AF_UNIX) as left:
            left.bind(path)
        self.assertIn("nobody listens on the socket; " + CHECK,
                      self.complaint("unix://" + path, f"--request-timeout={timeout_s}"))

    @unittest.skipUnless(os.geteuid() == 0, "only root can become somebody else")
    def test_forbidden_socket(self):
        os.chmod(self.directory, 0o755)
        os.chmod(os.path.join(self.directory, "fleet.sock"), stat.S_IRUSR | stat.S_IWUSR)
        copy = shutil.copy(test_commands.FLEETCTL, self.directory)
        done = subprocess.run(["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", copy, "list-units"], cwd="/",
                              env=self.environment(), capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((done.stderr, done.returncode), (TALK % self.stub.endpoint + (
            "Permission denied; run fleetctl as root, or as a member of the socket's group\n"), 1))

    def test_unreachable_refused(self):
        holder, port = stub_api.closed_port()
        with holder:
            endpoint = "http://127.0.0.1:%d" % port
            self.assertEqual(self.complaint(endpoint, "--request-timeout=3"), TALK % endpoint + "Connection refused; " + CHECK)

    def test_unknown_host(self):
        """A label that is too long for DNS, so that no name server is asked."""
        host = "n" * 64 + ".invalid"
        self.assertIn(host + "; check the host name in --endpoint", self.complaint(f"http://{host}:80"))

    def test_no_answer_to_connect(self):
        """A host that drops packets, simulated with a full backlog."""
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            listener.listen(0)
            address = listener.getsockname()
            fillers = [socket.socket() for _ in range(3)]
            for s in fillers:
                s.setblocking(False)
                s.connect_ex(address)
            message = self.complaint("http://127.0.0.1:%d" % address[1], "--request-timeout=1")
            for s in fillers:
                s.close()
        self.assertIn("there was no connection within 0.9 s; " + CHECK, message)

    @short_timeout(1)
    def test_unreachable_silence(self, timeout_s):
        """A server that accepts connections but sends nothing, over each kind of connection."""
        with socket.socket() as tcp, socket.socket(socket.AF_UNIX) as unix:
            tcp.bind(("127.0.0.1", 0))
            unix.bind(os.path.join(self.directory, "silent.sock"))
            for listener in (tcp, unix):
                listener.listen()
            port = tcp.getsockname()[1]
            for endpoint, cause in (
                ("http://127.0.0.1:%d" % port, "it accepted the request and did not answer"),
                ("https://127.0.0.1:%d" % port, "it accepted the connection and said nothing"),
                ("unix://%s/silent.sock" % self.directory, "it accepted the request and did not answer"),
            ):
                self.assertEqual(self.complaint(endpoint, f"--request-timeout={timeout_s}"),
                                 TALK % endpoint + f"{cause} within {0.9 * timeout_s:g} s; " + MAY_WAIT + (LOCAL if "request" in cause else ""))

    @short_timeout(1)
    def test_request_timeout(self, timeout_s):
        """fleetctl waits for nine tenths of the time-out and needs the rest for the message. The variable works like the flag."""
        self.cluster.trouble[("GET", "/fleet/v1/state")] = ["hang", "hang"]
        err = TALK % self.stub.endpoint + f"it accepted the request and did not answer within {0.9 * timeout_s:g} s; " + MAY_WAIT + LOCAL
        self.check(f"list-units --request-timeout={timeout_s}", err=err, code=1)
        self.check("list-units", err=err, code=1, FLEETCTL_REQUEST_TIMEOUT=str(timeout_s))

    @short_timeout(2)
    def test_a_long_list_takes_its_time(self, timeout_s):
        """The limit applies to silence, not to the length of a reply."""
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            listener.listen()
            thread = threading.Thread(target=self.answer_slowly, args=(listener, timeout_s / 5))
            thread.start()
            self.check(f"list-units --no-legend --fields=unit --request-timeout={timeout_s} --endpoint=http://127.0.0.1:{listener.getsockname()[1]}")
            thread.join()

    @staticmethod
    def answer_slowly(listener, pause_s):
        connection, _ = listener.accept()
        with connection:
            connection.recv(4096)
            connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\n")
            for byte in b"{    }":
                time.sleep(pause_s)
                connection.sendall(bytes([byte]))

    def test_not_fleet(self):
        """The server is not fleet."""
        with socket.socket() as listener:
            listener.bind(("127.0.0.1", 0))
            listener.listen()
            endpoint = "http://127.0.0.1:%d" % listener.getsockname()[1]
            for answer, err in (
                (b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\nConnection: close\r\n\r\nhello!",
                 "the reply to GET /fleet/v1/state?order=machine&terse=true is not what the fleet API sends"),
                (b"SSH-2.0-OpenSSH_9.2\r\n", "it does not answer in HTTP; write https:// in"),
            ):
                thread = threading.Thread(target=self.answer_once, args=(listener, answer))
                thread.start()
                self.assertIn(err, self.complaint(endpoint, "--request-timeout=30"))
                thread.join()

    def test_replies_on_a_unix_socket(self):
        """The server closes each connection, whether or not it has said so."""
        path = os.path.join(self.directory, "raw.sock")
        command = [test_commands.FLEETCTL, "list-units", "--no-legend", "--fields=unit", "--endpoint=unix://" + path]
        first, last = b'{"nextPageToken":"a"}', b'{"states":[{"name":"a.service"}]}'
        chunked, cut = b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}"
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(path)
            listener.listen()
            listener.settimeout(60)
            for answers, err in (
                ([b"HTTP/1.0 200 OK\r\n\r\n" + last], ""),
                ([b"HTTP/1.1 100 Continue\r\n\r\n" + chunked + b"1;x\r\n{\r\n%x\r\n%s\r\n0\r\nA: b\r\n\r\n" % (len(last) - 1, last[1:])], ""),
                ([b"HTTP/1.1 200 OK\r\nA: %s\r\nContent-Length: %d\r\n\r\n%s" % (b"b" * 999, len(page), page) for page in (first, last)], ""),
                ([cut, b"", b"HTTP/1.0 200 OK\r\n\r\n" + last], ""),
                ([b"SSH-2.0\r\n"], "it does not answer in HTTP; " + CHECK_API),
            ):
                process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=self.environment())
                for answer in answers:
                    self.answer_once(listener, answer)
                self.assertEqual(process.communicate(timeout=60), ("", TALK % ("unix://" + path) + err) if err else ("a.service\n", ""))

    @staticmethod
    def answer_once(listener, answer):
        connection, _ = listener.accept()
        with connection:
            connection.recv(4096)
            connection.sendall(answer)

    def test_errors_of_the_server(self):
        """The reply has a message, or none."""
        self.cluster.refuse[("GET", "/fleet/v1/state")] = (500, "disk full")
        self.check("list-units", err=LIST + "googleapi: Error 500: disk full\n", code=1)
        self.cluster.refuse[("GET", "/fleet/v1/state")] = (502, None)
        self.check("list-units", err=LIST + "googleapi: got HTTP response code 502 with body: \n", code=1)

    def test_files_without_tls(self):
        """A user who gives keys expects encryption, and is warned that there is none."""
        self.assertIn("WARN http://127.0.0.1:1 is not encrypted: --ca-file, --cert-file and --key-file count for https:// only\n",
                      self.complaint("http://127.0.0.1:1", "--ca-file=/ca.pem", "--request-timeout=0.2"))


class Tls(EndpointTest):
    @classmethod
    def setUpClass(cls):
        cls.files = tempfile.mkdtemp(prefix="fleetctl-tls-")
        cls.addClassCleanup(shutil.rmtree, cls.files)
        cls.authority = Authority(cls.files)
        cls.stranger = Authority(cls.files, "stranger")
        cls.server, cls.client = cls.authority.sign("server"), cls.authority.sign("client")

    def serve(self, certificate=None, ask_clients=False, newest=None):
        """Starts an API behind TLS, with `newest` as its latest TLS version. Returns its endpoint."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*(certificate or self.server))
        if newest:
            context.maximum_version = newest
        if ask_clients:
            context.verify_mode = ssl.CERT_REQUIRED
            context.load_verify_locations(self.authority.pem)
        stub = stub_api.Stub(self.directory, tls=context)
        self.served = stub
        self.addCleanup(stub.stop)
        return stub.endpoint

    def complaint(self, endpoint, *flags, runner=()):
        """The same, with more time if fleetctl ran out of it: a TLS handshake may take long on a busy machine."""
        for timeout_s in (2, 6, 18):
            err = super().complaint(endpoint, "--request-timeout=%d" % timeout_s, *flags, runner=runner)
            if " within " not in err:
                break
        return err

    def assert_complaint(self, endpoint, message, *flags):
        self.assertEqual(self.complaint(endpoint, *flags), TALK % endpoint + message)

    def test_trusted(self):
        """By flag, by variable, and by their old names."""
        endpoint = self.serve()
        for flag in ("--ca-file", "--etcd-cafile"):
            self.check("list-units --no-legend --endpoint=%s %s=%s" % (endpoint, flag, self.authority.pem))
        for name in ("FLEETCTL_CA_FILE", "FLEETCTL_ETCD_CAFILE"):
            self.check("list-units --no-legend --endpoint=" + endpoint, **{name: self.authority.pem})

    def joined(self, *paths):
        """Returns the path of a new file with the contents of these."""
        with tempfile.NamedTemporaryFile("w", dir=self.files, delete=False) as file:
            file.write("".join(Path(path).read_text() for path in paths))
        return file.name

    def test_crls(self):
        """As for the daemon: no authority needs a CRL or a root, and a CRL speaks only for its own."""
        root, issuing = self.authority, Authority(self.files, "issuing", self.authority)
        leaf, key = issuing.sign("leaf")
        alone, with_chain = self.serve((leaf, key)), self.serve((self.joined(leaf, issuing.pem), key))
        for endpoint, *files in ((alone, issuing.pem), (alone, issuing.pem, issuing.crl()), (with_chain, root.pem, root.crl(leaf, self.server[0]))):
            self.check("list-units --no-legend --endpoint=%s --ca-file=%s" % (endpoint, self.joined(*files)))
        for endpoint, *files in ((alone, issuing.pem, root.crl(), issuing.crl(self.server[0], leaf)), (with_chain, root.pem, issuing.crl(leaf)),
                                 (with_chain, root.pem, root.crl(issuing.pem)), (alone, root.crl(issuing.pem), root.pem, issuing.pem)):
            self.assert_complaint(endpoint, REVOKED, "--ca-file=" + self.joined(*files))

    def test_a_revoked_server_gets_no_request(self):
        endpoint = self.serve()
        self.assert_complaint(endpoint, REVOKED, "--ca-file=" + self.joined(self.authority.pem, self.authority.crl(self.server[0])))
        self.assertEqual(self.served.cluster.requests, [])

    def test_a_crl_may_encode_its_issuer_differently(self):
        crl = self.authority.crl(self.server[0], printable=True)
        self.assert_complaint(self.serve(), REVOKED, "--ca-file=" + self.joined(self.authority.pem, crl))

    def test_an_expired_crl_warns_and_applies(self):
        endpoint = self.serve()
        for number in range(5):  # several pages, on one connection
            self.served.cluster.add("u%d.service" % number, "[Service]\nExecStart=/bin/true\n")
        for revoked, code in ((self.client, 0), (self.server, 1)):
            path = self.joined(self.authority.pem, self.authority.crl(revoked[0], until="20210304000000Z"))
            done = self.run_raw("list-unit-files", "--endpoint=" + endpoint, "--ca-file=" + path, "--request-timeout=30")
            self.assertEqual((done.returncode, done.stderr.count("expired on 2021-03-04. It still applies"), REVOKED in done.stderr), (code, 1, code == 1))

    def test_crls_as_people_save_them(self):
        endpoint, path = self.serve(), Path(self.joined())
        for revoked in self.client, self.server:
            lines = Path(self.authority.crl(revoked[0])).read_bytes().splitlines(keepends=True)
            pem, der = b"".join(lines), base64.b64decode(b"".join(lines[1:-1]))
            commented = b"".join(b"# " + line for line in lines)
            for crl in (der, der + pem, b"".join(b" \t" + line for line in lines), b"# note" + pem, b"# note\n\xef\xbb\xbf" + pem,
                        pem.decode().replace("\n", "\r\n").encode("utf-16"), commented):
                path.write_bytes(Path(self.authority.pem).read_bytes() + crl)
                with self.subTest(crl=crl):
                    if revoked is self.server and crl != commented:
                        self.assert_complaint(endpoint, REVOKED, "--ca-file=%s" % path)
                    else:
                        self.check("list-units --no-legend --endpoint=%s --ca-file=%s" % (endpoint, path))

    def test_a_damaged_crl(self):
        lines = Path(self.authority.crl(self.client[0])).read_text().splitlines(keepends=True)
        for damaged in (lines[:2] + lines[3:], lines[:-1], lines[:1] + lines[-1:], lines[:2] + ["?"] + lines[2:], ["0\3\0binary"]):
            path = self.joined(self.authority.pem)
            Path(path).write_text(Path(path).read_text() + "".join(damaged))
            self.assertIn("unable to read the CRLs in %s: the file is damaged" % path, self.complaint("https://127.0.0.1:1", "--ca-file=" + path))

    def test_unknown_authority(self):
        """The system's authorities count or, with --ca-file, only those in the file. Verification cannot be turned off."""
        for flags in ((), ("--ca-file=" + self.stranger.pem,)):
            self.assert_complaint(self.serve(), "its certificate is signed by an authority that is not trusted here; give the "
                                                "certificate of its authority with --ca-file or FLEETCTL_CA_FILE\n", *flags)

    def test_self_signed(self):
        self.assert_complaint(self.serve((self.stranger.pem, self.stranger.path("stranger", "key"))),
                              "its certificate is self-signed; give the certificate of its authority with "
                              "--ca-file or FLEETCTL_CA_FILE\n")

    def test_expired(self):
        expired = self.authority.sign("expired", days=-1)
        self.assert_complaint(self.serve(expired), "its certificate has expired; have it renewed, and check the clock of this "
                                                   "machine\n", "--ca-file=" + self.authority.pem)

    def test_other_name(self):
        other = self.authority.sign("other", "DNS:other.example")
        self.assert_complaint(self.serve(other), "its certificate is for another name; write the endpoint with a name that the "
                                                 "certificate has\n", "--ca-file=" + self.authority.pem)

    def test_server_without_tls(self):
        stub = stub_api.Stub(self.directory, tcp=True)
        self.addCleanup(stub.stop)
        self.assert_complaint(stub.endpoint.replace("http:", "https:"),
                              "it does not speak TLS; write http:// in --endpoint or FLEETCTL_ENDPOINT, or name the port of "
                              "api_listen or of a TLS proxy\n")

    def test_client_certificate(self):
        endpoint = self.serve(ask_clients=True)
        pem, key = self.client
        self.check("list-units --no-legend --endpoint=%s --ca-file=%s --cert-file=%s --key-file=%s" % (
            endpoint, self.authority.pem, pem, key))
        self.check("list-units --no-legend --endpoint=" + endpoint, FLEETCTL_CA_FILE=self.authority.pem,
                   FLEETCTL_ETCD_CERTFILE=pem, FLEETCTL_ETCD_KEYFILE=key)

    def test_refused_client(self):
        """TLS 1.2 reports it in the handshake; with 1.3 the server's reason may be lost when the connection breaks."""
        endpoint = self.serve(ask_clients=True, newest=ssl.TLSVersion.TLSv1_2)
        newest = self.serve(ask_clients=True)
        pem, key = self.stranger.sign("strange-client")
        old_pem, old_key = self.authority.sign("old-client", days=-1)
        for flags, cause in (
            ((), "it refused the TLS handshake, as servers do that want to see a certificate"),
            (("--cert-file=" + pem, "--key-file=" + key), "it does not trust the authority of fleetctl's certificate"),
            (("--cert-file=" + old_pem, "--key-file=" + old_key), "the certificate of fleetctl has expired"),
        ):
            self.assert_complaint(endpoint, cause + "; give a certificate that it accepts with --cert-file and --key-file\n",
                                  "--ca-file=" + self.authority.pem, *flags)
            self.assertRegex(self.complaint(newest, "--ca-file=" + self.authority.pem, *flags),
                             "give a certificate .*with --cert-file and --key-file")

    def test_files_that_cannot_be_used(self):
        """The message names the file, or says why it is useless, before anything connects."""
        endpoint = "https://127.0.0.1:1"
        pem, key = self.client
        empty, text, locked = (os.path.join(self.files, name) for name in ("empty", "text", "locked"))
        for path, content in ((empty, ""), (text, "no certificate\n")):
            with open(path, "w", encoding="utf-8") as f:
                f.write(content)
        Authority.openssl("pkcs8", "-topk8", "-in", key, "-out", locked, "-passout", "pass:secret")
        check_ca, check_cert, check_key = ("; check --%s-file or FLEETCTL_%s_FILE\n" % (name, name.upper())
                                           for name in ("ca", "cert", "key"))
        for flags, err in (
            ("--ca-file=/none", "unable to read /none: No such file or directory" + check_ca),
            ("--ca-file=" + self.files, "unable to read %s: Is a directory" % self.files + check_ca),
            ("--ca-file=" + text, "%s holds no certificate in PEM form" % text + check_ca),
            ("--cert-file=%s --key-file=/none" % pem, "unable to read /none: No such file or directory" + check_key),
            ("--cert-file=%s --key-file=%s" % (empty, key), "%s holds no certificate in PEM form" % empty + check_cert),
            ("--cert-file=%s --key-file=%s" % (key, pem), "%s holds no certificate in PEM form" % key + check_cert),
            ("--cert-file=%s --key-file=%s" % (pem, pem), "%s holds no private key in PEM form" % pem + check_key),
            ("--cert-file=%s --key-file=%s" % (pem, locked), "%s has a pass phrase, which fleetctl does not ask for" % locked + check_key),
            ("--cert-file=" + pem, "--cert-file and --key-file go together, and --key-file is missing\n"),
            ("--key-file=" + key, "--cert-file and --key-file go together, and --cert-file is missing\n"),
        ):
            self.assertEqual(self.complaint(endpoint, *flags.split()), "Unable to initialize client: " + err)

    def test_files_that_do_not_fit(self):
        endpoint = self.serve()
        pem, key = self.client
        damaged = os.path.join(self.files, "damaged")
        with open(damaged, "w", encoding="utf-8") as f:
            f.write("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
        check_pair = "; check --cert-file and --key-file\n"
        for flags, err in (
            ((self.authority.pem, damaged, key), "the certificate of fleetctl is damaged" + check_pair),
            ((self.authority.pem, pem, self.server[1]),
             "the private key of fleetctl does not belong to its certificate, or is damaged" + check_pair),
            ((damaged, pem, key), "the file of authorities is damaged; check --ca-file or FLEETCTL_CA_FILE\n"),
        ):
            self.assert_complaint(endpoint, err, *("--%s-file=%s" % pair for pair in zip(("ca", "cert", "key"), flags)))


class Retries(CommandTest):
    """While fleetd restarts or its store elects a leader, reads are retried, but changes only if nothing was done."""

    def test_questions_are_asked_again(self):
        self.cluster.add("a.service", PLAIN, "launched")
        self.cluster.trouble[("GET", "/fleet/v1/state")] = ["503", "cut", "503"]
        self.check("list-units --no-legend --fields=unit", out="a.service\n")
        self.assertEqual(len(self.sent("GET", "/fleet/v1/state")), 4)

    def test_removals_are_asked_for_again(self):
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("DELETE", "/fleet/v1/units/a.service")] = ["cut", "503"]
        self.check("destroy a", out="Destroyed a.service\n")

    @short_timeout(2.5)
    def test_many_removals_take_their_time(self, timeout_s):
        """Each reply, even without a body, is a sign of life: together they may take longer than --request-timeout."""
        names = ["u%03d.service" % n for n in range(128)]  # 32 are sent at a time
        for name in names:
            self.cluster.add(name, PLAIN)
            self.cluster.trouble[("DELETE", "/fleet/v1/units/" + name)] = ["slow"]
        self.cluster.slow_s = timeout_s / 2.5
        self.check("destroy --no-block --request-timeout=%g u*" % timeout_s, out="".join("Destroyed %s\n" % name for name in names))

    @short_timeout(2)
    def test_the_answer_is_the_last_one(self, timeout_s):
        """If the API answers 503 until the time is up, its message is quoted, even if it is silent at the end."""
        self.cluster.trouble[("GET", "/fleet/v1/state")] = ["503", "hang"]
        self.check(f"list-units --request-timeout={timeout_s}", err=LIST + UNAVAILABLE + "\n" + LOCAL, code=1)

    def test_a_person_is_told(self):
        self.cluster.trouble[("GET", "/fleet/v1/state")] = ["503", "503", "503"]
        text = self.run_on_terminal("list-units", "--no-legend")
        self.assertEqual(text, "fleet at %s: it answers 503 for now; trying again for 27 s\r\n" % self.stub.endpoint)

    def test_a_daemon_that_comes_back(self):
        """The socket refuses connections while nothing listens, as between two daemons."""
        path = os.path.join(self.directory, "late.sock")
        listener = socket.socket(socket.AF_UNIX)
        self.addCleanup(listener.close)
        listener.bind(path)
        process = subprocess.Popen([test_commands.FLEETCTL, "--debug", "list-units", "--fields=unit", "--endpoint=unix://" + path],
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=self.environment())
        for _ in range(4):  # two attempts have been refused
            process.stderr.readline()
        listener.listen()
        Unreachable.answer_once(listener, b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}")
        _, err = process.communicate(timeout=60)
        self.assertEqual(process.returncode, 0, err)

    def test_a_change_is_not_made_twice(self):
        """If the reply leaves open whether the change was made, the message tells the user to check."""
        self.cluster.add("a.service", PLAIN)
        posts = ("POST", "/fleet/v1/units")
        for trouble, cause in (("503", UNAVAILABLE), ("done", UNAVAILABLE),
                               ("cut", "unable to talk to fleet at %s: Empty reply from server" % self.stub.endpoint)):
            self.cluster.requests.clear()
            self.cluster.trouble[posts] = [trouble]
            self.check("start a", err="Error starting units: %s; %s" % (cause, IN_DOUBT), code=1)
            self.assertEqual(len(self.sent(*posts)), 1)

    def test_a_change_that_was_turned_away(self):
        """"Retry-After" means that nothing was done."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/units")] = ["later", "later"]
        self.check("start a", out="Unit a.service launched on %s\n" % M1)
        self.assertEqual(len(self.sent("POST", "/fleet/v1/units")), 3)

    @short_timeout(2)
    def test_a_retry_that_times_out_is_in_doubt(self, timeout_s):
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("DELETE", "/fleet/v1/units/a.service")] = ["later", "hang"]
        done = self.run_raw("destroy", f"--request-timeout={timeout_s}", "a")
        self.assertEqual((done.returncode, IN_DOUBT in done.stderr), (1, True), done.stderr)

    @short_timeout(0.4)
    def test_a_slow_change_is_waited_for(self, timeout_s):
        """A daemon may have to wait for its store before it can report the outcome. fleetctl tells the user about the wait."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/units")] = ["hang"]
        process = subprocess.Popen([test_commands.FLEETCTL, "start", f"--request-timeout={timeout_s}", "a"], stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE, text=True, env=self.environment())
        self.addCleanup(process.kill)
        self.assertEqual(process.stderr.readline(), "fleet at %s has the request and does not answer yet; waiting for at most 40 s\n"
                         % self.stub.endpoint)
        self.stub.server.stopping.set()
        _, err = process.communicate(timeout=60)
        self.assertEqual((process.returncode, err.endswith(IN_DOUBT)), (1, True), err)


class BrokenWaits(CommandTest):
    """If the reply to a wait breaks off, fleetctl asks again for the units that are still open."""

    broke = "The reply from fleet broke off: %s\nThe units are not affected; waiting at most %g s for fleet to answer again\n"

    def test_a_wait_goes_on(self):
        for name in ("a.service", "b.service"):
            self.cluster.add(name, PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/wait")] = ["cut", "503", "later", "cut"]
        done = self.run_raw("start", "a", "b")
        self.assertEqual((done.stdout, done.returncode),
                         ("Unit a.service launched on %s\nUnit b.service launched on %s\n" % (M1, M1), 0))
        self.assertRegex(done.stderr, r"^The reply from fleet broke off: unable to talk to fleet at .*\nThe units are not affected; "
                                      r"waiting at most 300 s for fleet to answer again\n$")
        self.assertEqual([[u["name"] for u in body["units"]] for body in self.sent("POST", "/fleet/v1/wait")],
                         [["a.service", "b.service"], ["b.service"], ["b.service"], ["b.service"]])

    def test_the_time_that_is_left(self):
        """--block-attempts counts from the first request, not from the last."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/wait")] = ["503"]
        self.assertEqual(self.run_raw("start", "--block-attempts=20", "a").returncode, 0)
        first, second = (body["timeoutMs"] for body in self.sent("POST", "/fleet/v1/wait"))
        self.assertTrue(0 < second <= first - 250 and 30000 < first <= 40000, (first, second))

    def test_no_time_is_left(self):
        """A wait that resumes after its time is over asks for the outcomes as they are. A time of 0 would mean no limit."""
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/wait")] = ["late"]
        self.assertEqual(self.run_raw("start", "--block-attempts=1", "a").returncode, 0)
        self.assertEqual([body["timeoutMs"] for body in self.sent("POST", "/fleet/v1/wait")][1:], [1])

    @short_timeout(0.5)
    def test_an_answer_that_never_comes(self, timeout_s):
        """fleetctl gives up after ten times the request time-out."""
        self.cluster.add("a.service", PLAIN + "[Stub]\nOutcome=cut\n")
        cause = ("fleet ended its answer before the outcome of 1 of 1 units was known; 'fleetctl list-units' shows where they are")
        self.check(f"start a --request-timeout={timeout_s}", code=1,
                   err=self.broke % (cause, 10 * timeout_s) + "Error waiting for unit states, exit status: %s\n" % cause)

    @short_timeout(0.5)
    def test_a_daemon_that_stays_away(self, timeout_s):
        self.cluster.add("a.service", PLAIN)
        self.cluster.trouble[("POST", "/fleet/v1/wait")] = ["503"] * 100
        self.check(f"start a --request-timeout={timeout_s}", code=1,
                   err=self.broke % (UNAVAILABLE, 10 * timeout_s) + "Error waiting for unit states, exit status: %s\n" % UNAVAILABLE)


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

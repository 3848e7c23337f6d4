# SPDX-License-Identifier: Apache-2.0
"""Routes follow what runs, and planned stops let requests finish: docs/reference/entry.md, "Claims". Then real programs behind the entry."""

import contextlib
import json
import re
import subprocess

from entry import OUTSIDE, Entry
from harness import service, wait_for
from joined import JoinedTest
from routes import START_FIRST, apply_heir, apply_pair

RATE = 15
BRIEF = "StopDelay=4s"
FAILS_SOON = "[Service]\nTimeoutStartSec=4"

# What `manage.py check --deploy` asks for.
SETTINGS = """
import os
DEBUG = False
SECRET_KEY = "pUq3vYb8Zk1LwR6tNc0XeJ5hGs9AoD4mFi7KyB2uVx8Ql3TzE6rWn1CgH5jM0dSa"
ALLOWED_HOSTS = [".blog.test"]
PREPEND_WWW = "WWW" in os.environ
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = SECURE_HSTS_INCLUDE_SUBDOMAINS = SECURE_HSTS_PRELOAD = True
SECURE_HSTS_SECONDS = 3600
"""
URLS = """
import os
from django.http import HttpResponse
urlpatterns += [path("healthz", lambda request: HttpResponse(request.headers.get("X-Forwarded-For", ""), status=int(os.environ["STATUS"])))]
"""
DJANGO = """[Service]
WorkingDirectory=/srv/blog
Environment=STATUS={status}
ExecStart=/usr/bin/gunicorn --bind 0.0.0.0:8000 --threads 4 blog.wsgi
[X-Fleet]
Port=http:8000
Domain=blog.test
HealthCheck=http /healthz
MachineMetadata=hostname=m1
"""
NGINX = """daemon off; master_process off; pid nginx.pid; events {{}}
http {{
    access_log off;
    server {{
        listen 127.0.0.1:443 ssl;
        ssl_certificate pebble.pem;
        ssl_certificate_key pebble.pem;
        location / {{
            proxy_pass http://{door};
            proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $remote_addr;
            proxy_set_header X-Forwarded-Proto $scheme;
        }}
    }}
}}
"""


class RoutesTest(JoinedTest):
    n_machines = 2
    ttl_s = 15

    def setUp(self):
        super().setUp()
        self.entry = Entry(self.cluster)
        self.addCleanup(self.entry.close)
        self.addCleanup(self.entry.remove_secrets)


class Routes(RoutesTest):
    @contextlib.contextmanager
    def only_pages(self, where, *pages):
        self.entry.wait_for_page(f"https://{where.partition('/')[0]}/", pages[0], 90)
        with self.entry.visitors(RATE, where) as outcome:
            yield
            self.entry.wait_for_page(f"https://{where.partition('/')[0]}/", pages[-1])
        self.assertEqual(outcome["failures"], [])
        self.assertLessEqual(set(outcome["pages"]), set(pages))

    def test_a_route_stays_until_its_successor_is_healthy(self):
        entry = self.entry
        entry.point("shop.test", "www.test", "pair.test", "owner.test", "moved.test")
        self.assertIn("the cluster has no entry", entry.publish("shop", 1, 8080, "Domain=shop.test www.test", START_FIRST, "StopDelay=9s").err)
        entry.apply().ok()
        self.assertNotIn("no entry", str(apply_heir(entry, None)))
        apply_pair(entry, 1, 1, BRIEF).ok()
        self.check_own_versions()
        self.check_heir()
        self.check_swap()
        self.check_wider_heir()
        self.check_sidecar()

    def check_own_versions(self):
        renamed = "Port=", "Port=web:8080", START_FIRST, BRIEF
        with self.only_pages("www.test/slow/5", "shop 1", "shop 2"):
            self.assertEqual(self.entry.publish("shop", "sick", 8080, "Domain=shop.test", *renamed, FAILS_SOON).rc, 1)
            self.entry.publish("shop", 2, 8080, "Domain=www.test", *renamed).ok()
        wait_for(lambda: "404" in self.entry.curl("https://shop.test/", "--insecure").out, 30, "the domain has gone with the old copy")

    def check_heir(self):
        with self.only_pages("moved.test", "owner 1", "heir 1"):
            self.assertEqual(apply_heir(self.entry, "sick", "WaitFor=owner.service", FAILS_SOON).rc, 1)
            self.assertEqual(self.entry.curl("https://moved.test/").ok(), "owner 1")
            apply_heir(self.entry, 1, "WaitFor=owner.service").ok()

    def check_swap(self):
        """The owner has to come first, since the heir follows it through a third unit. It is stopped first, too."""
        entry = self.entry

        def write(*lines):
            entry.write("owner", 2, 8092, "Domain=moved.test", folder="moved")
            entry.write("heir", 2, 8093, "Domain=owner.test", "WaitFor=middle.service", START_FIRST, BRIEF, *lines, folder="moved")
            entry.write("middle", 1, 8094, "WaitFor=owner.service", folder="moved")

        with self.only_pages("owner.test", "owner 1", "owner 2", "heir 2"):
            write("[Service]", "ExecStartPre=false")
            self.assertEqual(entry.fleetctl("apply", "moved").rc, 1)
            entry.wait_for_page("https://owner.test/", "owner 1")

            # The update cannot reach the heir before its client is gone.
            gate = "ExecStartPre=sh -c 'until test -e /run/client-is-gone; do sleep 0.1; done'"
            entry.write("middle", 2, 8094, "WaitFor=owner.service", "[Service]", gate, folder="moved")
            entry.admin.exec("systemd-run", "--collect", "--unit=applying", "fleetctl", "apply", "/root/units/moved").ok()
            wait_for(lambda: "Domain=moved.test" in entry.fleetctl("cat", "owner.service").out, 30, "the owner has given up its domain")
            entry.admin.exec("systemctl", "stop", "applying").ok()
            for machine in self.machines:
                (machine.root / "run/client-is-gone").touch()
            wait_for(lambda: "Domain=owner.test" in entry.fleetctl("cat", "owner.service").out, 90, "the leader reverts it with its heir")
            entry.wait_for_page("https://owner.test/", "owner 1")
            entry.wait_for_page("https://moved.test/", "heir 1")
            wait_for(lambda: entry.admin.api("GET", "/fleet/v1/updates").body["updates"][-1]["state"] == "failed", 60, "the update has ended")
            write()
            entry.fleetctl("apply", "moved").ok()
        entry.wait_for_page("https://moved.test/", "owner 2")

    def check_wider_heir(self):
        entry = self.entry
        entry.publish("part", 1, 8095, "Domain=shop.test/api").ok()
        entry.write("part", 1, 8095)
        entry.write("whole", "crash", 8096, "Domain=shop.test", folder="part")
        self.assertEqual(entry.fleetctl("apply", "part").rc, 1)
        self.assertIn("Domain=shop.test/api", entry.fleetctl("cat", "part.service").ok())
        entry.wait_for_page("https://shop.test/api", "part 1")

    def check_sidecar(self):
        def processes():
            return self.entry.processes_of("app") | self.entry.processes_of("front")

        with self.only_pages("pair.test", "app 1", "app 2"):
            before = processes()
            for versions in ("late", 1), (1, "crash"):
                self.assertEqual(apply_pair(self.entry, *versions, BRIEF).rc, 1)
                wait_for(lambda: processes() == before, 30, "the old processes run alone")
            self.assertIn("started on another machine", apply_pair(self.entry, 2, 1, BRIEF).ok())
            self.assertEqual(dict(processes()).keys(), set(self.machines) - dict(before).keys())


class RealPrograms(RoutesTest):
    def test_django_behind_nginx_and_etcd_by_grpc(self):
        self.entry.point("blog.test", "etcd.test")
        self.entry.apply("--var", "TRUSTED=" + OUTSIDE).ok()
        self.install_django()
        self.apply_django(200).ok()
        self.check_grpc()
        self.check_django()
        # Without X-Forwarded-Proto, the check would get a redirect, and pass. It follows the one to www.
        failed = self.apply_django(500, "Domain=www.blog.test\n[Service]\nTimeoutStartSec=10\nEnvironment=WWW=1\n")
        self.assertEqual(failed.rc, 1)
        self.assertIn("(Host: www.blog.test)", str(failed))

    def install_django(self):
        machine = self.machines[0]
        machine.exec("sh", "-ec", "mkdir -p /srv /root/units/blog; cd /srv; django-admin startproject blog").ok()
        for name, text in ("settings.py", SETTINGS), ("urls.py", URLS):
            with open(machine.root / "srv/blog/blog" / name, "a") as file:
                file.write(text)
        for command in "check --deploy --fail-level WARNING", "migrate", "createsuperuser --no-input --username anna --email anna@blog.test":
            machine.exec("env", "DJANGO_SUPERUSER_PASSWORD=sesame", "python3", "/srv/blog/manage.py", *command.split()).ok()

    def apply_django(self, status, more=""):
        self.machines[0].put_unit("blog/blog.service", DJANGO.format(status=status) + more)
        return self.entry.fleetctl("apply", "blog")

    def check_django(self):
        folder = self.entry.folder

        def browse(path, *words):
            return self.entry.curl("https://blog.test" + path, "--insecure", "--location", "--interface", "127.0.0.7", "-b", folder / "cookies",
                                   "-c", folder / "cookies", *words, at="127.0.0.1").out

        (folder / "nginx.conf").write_text(NGINX.format(door=self.entry.door))
        self.entry.spawn("nginx", "-p", folder, "-c", "nginx.conf", "-e", "nginx.log", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(lambda: browse("/healthz").startswith("127.0.0.7"), 30, "Django learns the client's address")
        token = re.search(r'csrfmiddlewaretoken" value="(\w+)', browse("/admin/"))[1]
        self.assertIn("Site administration", browse("/admin/login/", "--referer", "https://blog.test/admin/", "-H", "Origin: https://blog.test",
                                                    "--data", f"csrfmiddlewaretoken={token}&username=anna&password=sesame&next=/admin/"))

    def check_grpc(self):
        machine = self.machines[0]
        command = ("/usr/bin/etcd --data-dir /root/kv --listen-client-urls http://0.0.0.0:7379 --advertise-client-urls http://127.0.0.1:7379 "
                   "--listen-peer-urls http://127.0.0.1:7380 --listen-metrics-urls http://0.0.0.0:7381")
        machine.put_unit("kv.service", service(command, fleet_lines=["Port=grpc:7379 status:7381", "HealthCheck=http status /health",
                                                                     "Domain=etcd.test etcd.test/health:status *.kv.test:status"]))
        self.entry.fleetctl("start", "kv.service").ok()
        (machine.root / "root/authority.pem").write_text(self.entry.authority.read_text())
        etcdctl = "etcdctl --endpoints https://etcd.test:443 --cacert /root/authority.pem"
        wait_for(lambda: machine.exec(*etcdctl.split(), "put", "colour", "green").rc == 0, 90, "etcd takes a key")
        self.assertEqual(machine.exec(*etcdctl.split(), "get", "colour").ok(), "colour\ngreen\n")
        # An error comes in the trailers. A watch is a stream; its command fails, which ends it.
        self.assertIn("future revision", machine.exec(*etcdctl.split(), "get", "--rev=999", "colour").err)
        self.assertIn("PUT\ncolour\ngreen", machine.exec(*etcdctl.split(), "watch", "--rev=1", "colour", "--", "false").out)
        for host in "etcd.test", "any.kv.test":
            self.assertEqual(json.loads(self.entry.curl(f"https://{host}/health", "--insecure").ok())["health"], "true")
        wait_for(lambda: any(re.search(rb"\nfleet_entry_faults [1-9]", one.api("GET", "/metrics").data) for one in self.machines), 30,
                 "the wildcard's missing certificate is counted")

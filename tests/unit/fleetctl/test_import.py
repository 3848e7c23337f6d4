# SPDX-License-Identifier: Apache-2.0
"""test_import.py FLEETCTL: import, fleet.lock and the warnings about containers, against an API in memory (stub_api.py).

tests/containers/test_compose.py compares the running containers with those of Compose.
"""

import json
import os
import re
import shutil
import sys
import unittest
from pathlib import Path

import test_commands
from test_commands import CommandTest

GUIDE = Path(__file__).resolve().parents[3] / "docs/guides/compose.md"
WEB = "services:\n  web:\n    image: nginx:1\n"
DIGEST = "sha256:" + "ab" * 32


class ImportTest(CommandTest):
    def say(self, line, code=0, **environment):
        done = self.run_raw(*line.split(), **environment)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def written(self, folder="app"):
        top = Path(self.directory, folder)
        return {str(path.relative_to(top)): path.read_text() for path in top.rglob("*") if path.is_file()}

    def translate(self, *lines, flags="", code=0, rest=""):
        """Import the service web with these further lines. Return the output."""
        self.file("compose.yaml", WEB + "".join(f"    {line}\n" for line in lines) + rest)
        Path(self.directory, "app/import.flags").unlink(missing_ok=True)
        return self.say("import --force compose.yaml app " + flags, code)

    def values(self, option, unit="app-web.container"):
        return re.findall(rf"(?m)^{option}=(.*)$", self.written()[unit])

    def secrets(self):
        return {name: [value.decode() for value in secret["values"].values()] for name, secret in self.cluster.secrets.items()}


class Reading(ImportTest):
    def test_the_guide_shows_what_is_written(self):
        blocks = dict(re.findall(r"(?s)```text\n# (\S+)\n(.*?)```", GUIDE.read_text()))
        self.file("compose.yaml", blocks["compose.yaml"])
        self.file(".env", "DB_PASSWORD=one\nADMIN_PASSWORD=two\n")
        self.assertIn("stays on one machine", self.say("import compose.yaml news --domain web=news.example.com"))
        self.assertEqual(self.written("news")["news-web.container"].partition("\n")[2], blocks["news/news-web.container"])
        self.assertEqual(self.cluster.requests, [])

    def test_compose_files_as_people_save_them(self):
        self.translate("environment: {TZ: b}")
        for name in "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml":
            self.file(f"in/{name}/{name}", f"\ufeffversion: '3'\n{WEB}".replace("\n", "\r\n"))
            self.file(f"in/{name}/{name.replace('.', '.override.')}", "---\r\nservices: {web: {environment: [TZ=$APP_TZ]}}")
            self.file(f"in/{name}/.env", "\ufeffAPP_TZ=b\r\n")
            self.say(f"import in/{name} out-{name}/ --set=app")
            self.assertEqual(self.written("out-" + name), self.written())

    def test_a_tag_becomes_a_variable_of_the_set(self):
        self.file("compose.yaml", "services:\n  web: {image: '${HOST:-a.org:5000}/web:${TAG:-1}-slim'}\n  db: {image: 'a/db:${TAG:-2}'}\n")
        self.say("import compose.yaml app")
        self.assertEqual(self.values("Image") + self.values("Image", "app-db.container"), ["a.org:5000/web:{{TAG}}-slim", "docker.io/a/db:2"])
        self.file(".env", "TAG=3\n")
        for flags, environment, tag in ("", {}, "3"), ("", {"TAG": "4"}, "4"), ("--var TAG=5", {"TAG": "4"}, "5"):
            self.say("import --force compose.yaml app " + flags, **environment)
            self.assertEqual(self.values("TAG", "fleet.set"), [tag])

    def test_all_obstacles_are_listed_with_their_lines(self):
        rest = "  bad:\n    build: .\n    volumes: [/var/run/docker.sock:/s]\n    healthcheck: {intervall: 1s}\n    user: ${WHO:?}\n    command: a && b\n"
        output = self.translate("depends_on: [bad]", rest=rest, code=1)
        self.assertEqual(re.findall(r"compose.yaml:(\d+): services.bad", output), ["6", "7", "8", "9", "10"])
        self.assertFalse(Path(self.directory, "app").exists())
        self.assertIn("bad is not imported", self.translate("depends_on: [bad]", rest=rest, flags="--without=bad"))

    def test_what_would_drop_a_protection_is_refused(self):
        guard, network = "labels: [traefik.http.routers.a.middlewares=auth]", "networks: {default: {driver_opts: {com.docker.network.bridge.%s}}}\n"
        for line, rest, flags, message in (("command: redis --requirepass=$PASS", "", "", "--var=PASS="), ("ports: ['53:53/udp']", "", "", "one address"),
                                           (guard, "", "--domain=web:80=a.org", "middlewares"), ("", "", "--var=COMPOSE_FILE=a:b", "COMPOSE_FILE"),
                                           ("", network % "host_binding_ipv4: 127.0.0.1", "", "keep others out"),
                                           ("", network % "enable_icc: 'false'", "", "keep others out")):
            self.assertIn(message, self.translate(line, rest=rest, flags=flags, code=1))
        self.translate("command: redis --requirepass=$PASS", guard, "ports: ['192.0.2.1:53:53/udp']", "logging: {driver: none}",
                       rest=network % "enable_icc: 'true'", flags="--var=PASS= --var=COMPOSE_FILE=compose.yaml")
        self.assertEqual(self.values("LogDriver"), ["none"])

    def test_an_override_replaces_by_target_and_adds_addresses(self):
        self.file("compose.override.yaml", "services: {web: {tmpfs: '/a:size=2m', devices: ['/dev/b:/dev/x:r'], extra_hosts: {h: ['::1'], g: !reset null}}}")
        self.translate("tmpfs: ['/a:size=1m', /b]", "devices: ['/dev/a:/dev/x', '/dev/c:rw']", "extra_hosts: ['h:192.0.2.1', 'g=192.0.2.2']")
        self.assertEqual(self.values("(?:AddHost|Tmpfs|AddDevice)"),
                         ["h:192.0.2.1", "h:::1", "/b:notmpcopyup", "/a:size=2m,notmpcopyup", "/dev/c:rw", "/dev/b:/dev/x:r"])

    def test_a_file_of_variables_stands_in_for_env_everywhere(self):
        self.file(".env", "PASSWORD=production\nTOKEN=only-there\n")
        self.file("staging.env", "PASSWORD=staging\n")
        self.assertIn("mount .env itself", self.translate("volumes: ['./.env:/e:ro']", flags="--var-file=staging.env", code=1))
        self.translate("env_file: ./.env", flags="--var-file=staging.env --store-secrets")
        self.assertEqual(self.secrets(), {"app.password": ["staging"]})

    def test_what_cannot_be_imported(self):
        for line, message in (("depends_on: [web]", "circle"), ("depends_on: [db]", "needs db"), ("volumes: ['v:/v']", "not declared"),
                              ("ports: ['99999:1']", "65535"), ('user: "a\\nExec=b"', "control characters"), ("scale: 2", "network on.*--spread"),
                              ("extends: a", "compose config"), ("env_file: absent", "does not exist"), ("image: b", "twice"),
                              ("profiles: [a]", "no service"), ("user: ${A", r"\$\$"), ("user: [", "not valid YAML"), ("env_file: /dev/null", "regular")):
            self.assertRegex(self.translate(line, code=1), r"compose.yaml:\d+: .*" + message)
        for flag in "--without=x", "--profile=x", "--data=x", "--attach=x", "--domain=x=a.org", "--domain=web=a.org", "--domain=web:80=a..org", "--set=A_b":
            self.translate(flags=flag, code=1)
        self.assertFalse(Path(self.directory, "app").exists())

    def test_endless_input_is_refused(self):
        doubling = "a0: &a0 x\n" + "".join(f"a{i + 1}: &a{i + 1} [*a{i}, *a{i}, *a{i}]\n" for i in range(30))
        for text, message in (("[" * 500000, "levels"), ("#" * 2 ** 21, "1 MiB"), (doubling, "16 MiB"), ("a: &a [*a]", "anchor"),
                              (WEB + "    user: " + "${A:-" * 50000 + "}" * 50000, "levels")):
            self.file("compose.yaml", text)
            self.assertIn(message, self.say("import compose.yaml app", 1))
        self.file(".env", "A=x\n" + "A=$A$A\n" * 99)
        self.assertIn("16 MiB", self.translate(code=1))


class Translating(ImportTest):
    def test_a_domain_takes_the_place_of_ports_80_and_443(self):
        self.translate("ports: ['80:8080', '443:8443', '2222:22']", flags="--domain=web=a.org --domain=web=b.org")
        self.assertEqual([self.values(option) for option in ("PublishPort", "Port", "Domain")], [["2222:22"], ["http:8080"], ["a.org", "b.org"]])

    def test_the_domains_of_a_service_have_one_port(self):
        self.assertIn("ports 81 and 82", self.translate(flags="--domain=web:81=a.org --domain=web:82=b.org", code=1))
        self.translate("ports: ['80:80']", flags="--domain=web:81=a.org --domain=web:81=b.org")

    def test_the_alias_of_a_link_names_one_service(self):
        for other in ("sql: {image: a}", "b: {image: a, container_name: SQL}", "b: {image: a, hostname: sql}",
                      "b: {image: a, networks: {default: {aliases: [sql]}}}", "b: {image: a}\n  c: {image: a, links: ['b:sql']}"):
            output = self.translate("links: ['db:sql']", rest=f"  db: {{image: a}}\n  {other}\n", code=1)
            self.assertRegex(output, "compose.yaml:4: .*sql would name both db and")
        self.assertFalse(Path(self.directory, "app").exists())
        self.translate("links: ['db:sql', 'db:db', 'db:', db]", rest="  db: {image: a, hostname: sql}\n  b: {image: a, links: ['db:sql']}\n")
        self.assertEqual(self.values("Network", "app-db.container"), ["app-default.network:alias=db,alias=sql"])

    def test_links_that_cannot_work(self):
        rest = "  db: {image: a}\n"
        for links in "db", "{a: db}", "[[db]]", "[null]", "[':']":
            self.translate("links: " + links, rest=rest, code=1)

    def test_dockers_default_bridge_becomes_a_network_of_the_project(self):
        self.translate("network_mode: bridge", "links: [db]", rest="  db: {image: a, network_mode: bridge}\n")
        self.assertEqual(self.values("Network") + self.values("Options", "app-bridge.network"), ["app-bridge.network:alias=web", "isolate=true"])

    def test_a_service_that_names_another_project_gets_the_resolver(self):
        self.translate("environment: [URL=pg://u:one@other-db.fleet.internal]", rest="  db: {image: a}\n")
        self.assertEqual([self.values("Names", f"app-{name}.container") for name in ("web", "db")], [["true"], []])

    def test_a_check_of_one_word_needs_no_shell(self):
        self.assertNotIn("WARNING", self.translate("healthcheck: {test: [CMD, /check]}").upper())
        self.assertEqual(self.values("HealthCmd"), ["CMD /check"])

    def test_a_writable_file_needs_a_choice(self):
        self.file("a.json", "{}\n")
        self.assertIn("--attach=a.json", self.translate("volumes: ['./a.json:/a']", code=1))
        self.translate("volumes: ['./a.json:/a']", flags="--attach=a.json")
        self.assertEqual(self.values("Volume"), ["./attached/a.json:/a:ro"])

    def test_the_order_reaches_past_a_job(self):
        self.translate("depends_on: {job: {condition: service_completed_successfully}}", flags="--profile=db",
                       rest="  job: {image: a, restart: always, depends_on: [db]}\n  db: {image: b, profiles: [db]}\n")
        self.assertEqual(self.values("After") + self.values("MachineOf"), ["app-db.service", "app-job.service", "app-db.container"])
        self.assertEqual(self.values("(?:Type|Restart)", "app-job.container"), ["oneshot", "on-failure"])

    def test_the_check_of_the_image_counts_unless_the_file_has_its_own(self):
        for check, values in ("null", ["true"]), ("{retries: 9}", ["true"]), ("{test: a}", []), ("{disable: true}", []), ("{test: [NONE]}", []):
            self.translate("healthcheck: " + check)
            self.assertEqual(self.values("X-ImageCheck"), values)

    def test_a_service_that_is_never_restarted_and_serves_nobody_is_a_job(self):
        for lines in ['restart: "no"'], ["deploy: {restart_policy: {condition: none}}"], ["restart: no", "ports: []", "healthcheck: {disable: true}"]:
            self.assertIn("becomes a job", self.translate(*lines, "depends_on: [db]", rest="  db: {image: a}\n"))
            self.assertEqual(self.values("(?:Type|Restart|X-ImageCheck)"), ["oneshot"])
        for line, flags in ("ports: ['80:80']", ""), ("expose: [80]", ""), ("healthcheck: {test: a}", ""), ("", "--domain=web:80=a.org"):
            self.translate('restart: "no"', line, flags=flags)
            self.assertEqual(self.values("Type"), [])

    def test_an_update_waits_for_the_only_published_port(self):
        for ports, declared in (("'80:8080'", ["8080"]), ("'80:8080', '81:81/udp'", ["8080"]), ("'80:80', '9229:9229'", []), ("'127.0.0.1:80:80'", []),
                                ("'80'", []), ("'80-81:80-81'", [])):
            self.translate(f"ports: [{ports}]")
            self.assertEqual(self.values("Port"), declared, ports)

    def test_a_service_that_may_be_a_script_must_say_so(self):
        alone, needed = "  db: {image: a}\n", "  db: {image: a, depends_on: [web]}\n"
        for lines, rest, advice in ((["command: seed"], alone, "restart: no"), (["entrypoint: seed", "restart: on-failure:3"], alone, "restart: no"),
                                    (["command: seed"], needed, "service_completed"), (['restart: "no"'], needed, "service_completed")):
            self.assertRegex(self.translate(*lines, rest=rest, code=1), "compose.yaml:2: .*restart: unless-stopped.*" + advice)
        for line, rest, types in (("restart: unless-stopped", needed, []), ("stop_signal: SIGINT", needed, []), ("restart: no", alone, ["oneshot"]),
                                  ("", "  db: {image: a, depends_on: {web: {condition: service_completed_successfully}}}\n", ["oneshot"])):
            self.translate("command: seed", line, rest=rest)
            self.assertEqual(self.values("Type"), types)

    def test_a_new_service_goes_to_the_data(self):
        lines, rest = ("volumes: [/data]", "depends_on: [cache]"), "  cache: {image: a}\n"
        self.translate(lines[0])
        self.translate(*lines, rest=rest)
        self.assertEqual(self.values("MachineOf", "app-cache.container"), ["app-web.container"])
        self.say("import compose.yaml new")
        self.assertIn("Data=local", self.written("new")["new-cache.container"])

    def test_a_replaced_service_goes_to_the_data(self):
        for cache in "redis", "valkey":
            self.translate("volumes: [/data]", f"depends_on: [{cache}]", rest=f"  {cache}: {{image: a}}\n")
        self.assertEqual(self.values("MachineOf", "app-valkey.container"), ["app-web.container"])

    def test_a_renamed_service_still_chooses_the_machine(self):
        for db in "db", "pg":
            self.translate("volumes: [/data]", f"depends_on: [{db}]", rest=f"  {db}: {{image: a, volumes: ['./rows:/rows']}}\n")
        self.assertEqual(self.values("MachineOf"), ["app-pg.container"])

    def test_limits_and_restart_policy_of_deploy(self):
        self.translate("deploy: {resources: {limits: {cpus: '0.5', memory: 1G, pids: 9}}, restart_policy: {condition: on-failure, delay: 1m}}")
        self.assertEqual(self.values("(?:PodmanArgs|PidsLimit|Restart|RestartSec)"), ["--cpus=0.5", "--memory=1G", "9", "on-failure", "60"])

    def test_existing_data_is_neither_attached_nor_started_empty(self):
        self.file("db/rows", "1\n")
        self.assertIn("--data=db", self.translate("volumes: ['./db:/a', './db:/b:ro']", code=1))
        self.translate("volumes: ['./db:/a', './db:/b:ro', '../new:/c']", flags="--data=./db/")
        self.assertEqual(self.values("Volume"), ["/srv/app/db:/a", "/srv/app/db:/b:ro", "/srv/app/__/new:/c"])
        self.assertEqual(self.values("ExecStartPre"), ["-mkdir -p /srv/app/__/new"])
        shutil.rmtree(Path(self.directory, "app"))
        self.translate("volumes: ['./db:/a']", flags="--attach=db")
        self.assertEqual((self.values("Volume"), self.written()["attached/db/rows"]), (["./attached/db:/a:ro"], "1\n"))

    def test_no_password_reaches_the_folder_or_the_terminal(self):
        self.file(".env", "DB_PASS=hunter2a\n")
        self.file("app.conf", "login hunter2a\n")
        output = self.translate(
            "environment: [A=$DB_PASS, B=x $DB_PASS, C=amqp://u:hunter2b@mq, a.b.password=hunter2c, D=Pwd=hunter2d;x, E=hunter2e, PASS_FILE=/f, SORT_KEY=a]",
            "command: sh -c 'redis --requirepass hunter2f'", "healthcheck: {test: mysql -phunter2a}", "annotations: {api.token: hunter2g}",
            "volumes: ['./app.conf:/app.conf:ro']", flags="--secret=E --plain=SORT_KEY --store-secrets")
        self.assertNotIn("hunter2", output + str(self.written()))
        self.assertEqual(self.values("Environment"), ["PASS_FILE=/f", "SORT_KEY=a"])
        self.assertEqual([self.secrets()["app." + name] for name in ("db-pass", "web.c", "web.command.requirepass")],
                         [["hunter2a"], ["amqp://u:hunter2b@mq"], ["hunter2f"]])

    def test_a_password_is_taken_out_wherever_it_appears_again(self):
        self.file("key.txt", "Fr0m-a-file\n")
        rest = ("  store:\n    image: a\n    environment: [ROOT_PASSWORD=plumvelvetox, 'URL=pg://u:In-a-url1@db']\n    command: run --requirepass By-a-flag1\n"
                "    restart: always\n    secrets: [key]\nsecrets: {key: {file: key.txt}}\n")
        self.translate("entrypoint: [sh, -c, 'login plumvelvetox By-a-flag1 -pIn-a-url1 Fr0m-a-file']", "restart: always", rest=rest, flags="--store-secrets")
        self.assertNotRegex(str(self.written()), "plumvelvetox|By-a|In-a|Fr0m")
        self.assertEqual([self.secrets()[line.partition(",")[0]] for line in self.values("Secret")],
                         [["plumvelvetox"], ["By-a-flag1"], ["In-a-url1"], ["Fr0m-a-file"]])

    def test_a_password_that_cannot_be_taken_out_is_refused(self):
        for value, line in (("plum", "command: login plum"), ("plum", "healthcheck: {test: mysql -pplum}"), ("nginx", ""), ("web", ""),
                            ("plumvelvetox", "volumes: ['/srv/plumvelvetox1:/a']"), ("a%b", "command: login a%b")):
            self.assertRegex(self.translate(f"environment: [PASSWORD={value}]", line, code=1), "compose.yaml:4: .*in the folder.*--plain=PASSWORD")
        self.assertEqual(self.written(), {})
        self.file("a.conf", "open plum\n")
        self.translate("environment: [PASSWORD=plum]", "hostname: plum.example.org", "volumes: ['./a.conf:/a:ro']")
        self.assertNotIn("attached/a.conf", self.written())
        self.translate("environment: [PASSWORD=nginx, 'URL=pg://u:nginx@db']", flags="--plain=PASSWORD --keep-secrets")

    def test_a_label_has_no_secret(self):
        self.file(".env", "WIDGET_KEY=plum\nKENNWORT=plum\n")
        for label in "a=$WIDGET_KEY", "a=$KENNWORT", "a=pg://u:plum@db", "api.token=plum":
            for line, rest in ((f"labels: ['{label}']", ""), ("", f"networks: {{default: {{labels: ['{label}']}}}}"),
                               ("volumes: ['v:/v']", f"volumes: {{v: {{labels: ['{label}']}}}}")):
                flag = re.search(r"labels to the journal.*(--plain=\S+)", self.translate(line, rest=rest, code=1))[1]
                self.assertNotIn("--store-secrets", self.translate(line, rest=rest, flags=flag))
        self.assertIn("also in the folder", self.translate("labels: [a=$WIDGET_KEY]", "environment: [WIDGET_KEY]", flags="--plain=a", code=1))

    def test_a_password_that_json_would_escape_is_not_stored_twice(self):
        for value in "old\\OLD123", 'old"OLD123':
            self.file(".env", f"PASSWORD='{value}'\n")
            for line in "healthcheck: {test: [CMD, cli, -a, $PASSWORD]}", "entrypoint: [run, $PASSWORD]":
                self.assertIn('"$$NAME"', self.translate(line, code=1))
        self.translate("command: [run, --requirepass, $PASSWORD]", "environment: [PASSWORD]", """healthcheck: {test: 'cli --pass "$$PASSWORD"'}""",
                       flags="--store-secrets")
        self.assertEqual(self.secrets(), {"app.password": [value]})
        self.say("plan app")

    def test_one_password_is_one_secret(self):
        def translate(*names):
            service = "{image: a, restart: always, environment: [PASS=plum], command: run --pw plum}"
            self.file("compose.yaml", "services:\n" + "".join(f"  {name}: {service}\n" for name in names))
            self.say("import --force --keep-secrets compose.yaml app")
            return [{line.partition(",")[0] for line in self.values("Secret", f"app-{name}.container")} for name in names]

        self.assertEqual(translate("db", "web"), 2 * [{"app.db.pass"}])
        self.assertEqual(translate("new", "db", "web"), 3 * [{"app.db.pass"}])
        # The cluster may have different values for the secrets of an earlier import.
        self.file("app/app-web.container", self.written()["app-web.container"].replace("db.pass,type=env,target=PASS", "web.pass,type=env,target=PASS"))
        self.assertEqual(translate("db", "web"), [{"app.db.pass"}, {"app.db.pass", "app.web.pass"}])

    def test_what_may_be_a_password_stays_out_of_the_folder(self):
        files = {"a.conf": "requirepass swordfish", "d/b.xml": "<password>swordfish</password>", "d/c": "url: pg://u:swordfish@db"}
        for name, text in {**files, "d/fine": "proxy_pass http://web;"}.items():
            self.file(name, f"# the password is below\n{text}\n")
        lines = ("environment: [A=x7Kq2mZ9pL4w, SMTP_AUTH=swordfish, TZ=Europe/Berlin]", "command: run -x 9f3a7c1e5b2d",
                 "volumes: ['./a.conf:/a:ro', './d:/d:ro']")
        self.assertCountEqual(re.findall(r"--plain=(\S+)", self.translate(*lines, code=1)), ["command", "d/b.xml", "d/c"])
        output = self.translate(*lines, flags="--data=d --plain=command")
        for text in "a.conf may have a password in line 2,", "from the Compose file: TZ\n":
            self.assertIn(text, output)
        self.assertNotRegex(output + str(self.written()), "swordfish|x7Kq")
        self.assertIn("attached: a.conf d/b.xml d/c d/fine\n", self.say("import compose.yaml other --plain=d --plain=a.conf --plain=command"))

    def test_values_of_env_files_are_secrets_unless_they_are_settings(self):
        self.file(".env", "KENNWORT=swordfish\nLOSUNG=swordfish\nDB_HOST=db\n")
        self.file("web.env", "PAROLE=swordfish\nWORKERS=4\nPIN=1234\nTHEME=dark\n")
        output = self.translate("env_file: web.env", "environment: [A=$KENNWORT, LOSUNG, B=$DB_HOST, 'C=${UNSET:-c}']", "command: run -x $KENNWORT",
                                flags="--plain=THEME")
        self.assertNotIn("swordfish", output + str(self.written()))
        self.assertEqual(self.values("Environment"), ["B=db", "C=c", "THEME=dark", "WORKERS=4"])
        self.assertIn("from env files: WORKERS THEME DB_HOST\n", output)

    def test_two_projects_of_one_name_do_not_become_one_set(self):
        for name in "ab":
            self.file(name + "/compose.yaml", WEB + f"    hostname: {name}\n")
            self.say(f"import {name} {name}/units")
        self.say("apply a/units")
        for line in "plan b/units", "apply --prune b/units", "import --store-secrets b b/units", "import --store-secrets --set=units b new":
            self.assertIn("from another project", self.say(line, 1))
        self.assertEqual(self.written("new"), {})

        self.file("a/compose.yaml", WEB.replace(":1", ":2") + "    hostname: a\n")
        self.say("import --store-secrets --set=units a new")
        self.file("a/compose.yaml", WEB)
        self.say("import --force --store-secrets a a/units")
        self.say("apply a/units")

        self.say("import --store-secrets --take-from=units b b/units")
        self.say("apply --take-from=units b/units")
        self.say("apply a/units", 1)

    def test_a_project_does_not_take_a_set_that_was_written_by_hand(self):
        self.file("own/own.service", "[Service]\nExecStart=/bin/true\n")
        self.say("apply --set=app own")
        self.translate()
        self.assertIn("with own.service", self.say("apply --prune app", 1))

    def test_a_lock_of_2_4_names_the_volumes_of_an_image(self):
        self.translate("depends_on: [db]", "tmpfs: /cache", rest="  db: {image: a}\n")
        self.file("app/fleet.lock", "".join(f"docker.io/library/nginx:1 {value}\n" for value in ("/cache", "/var/my rows", DIGEST)))
        self.say("apply app")
        web, db = ([f"{option['name']}={option['value']}" for option in self.cluster.units[f"app-{name}.container"]["options"]] for name in ("web", "db"))
        self.assertEqual([line for line in web if line.startswith("Volume=")], ["Volume=app_web.var.my_rows:/var/my rows"])
        self.assertIn("Data=local", db)

    def test_apply_leaves_no_volume_of_an_image_behind(self):
        def prepare(text):
            self.file("compose.yaml", text)
            self.say("import --force compose.yaml app")

        prepare(WEB)
        self.say("apply app")
        self.cluster.replies["GET", "/fleet/v1/data"] = {"data": [{
            "unit": "app-web.container", "hasUnit": True, "machine": self.cluster.units["app-web.container"]["machineID"], "id": 1, "use": "used",
            "names": ["volume:app_web.data"], "imageVolumes": ["app_web.data:/data"]}]}
        for text in WEB.replace(":1", ":2"), WEB + "    volumes: [/data]\n", WEB + "  second: {image: 'nginx:1'}\n":
            prepare(WEB)
            prepare(text)
            self.assertNotIn("app_web.data;", self.say("plan app"))
        prepare(WEB)
        prepare(WEB + "    volumes: ['/srv/a:/data']\n")
        self.assertIn("app_web.data", self.say("apply app", 1))
        prepare(WEB.replace("web", "site"))
        line, path = re.search(r"add (Volume=app_web.data:/data) to \[Container] in the drop-in (\S+)\. ", self.say("apply app", 1)).groups()
        self.file(path, f"[Container]\n{line}\n")
        prepare(WEB.replace("web", "site"))
        self.assertIn("takes over the data of app-web.container", self.say("plan --prune=all app"))

    def test_a_volume_in_a_drop_in_keeps_the_project_on_its_machine(self):
        self.translate("depends_on: [db]", rest="  db: {image: a}\n")
        self.file("app/app-web.container.d/data.conf", "[Container]\nVolume=app_web.data:/data\n")
        self.say("apply app")
        self.assertEqual(self.cluster.option(self.cluster.units["app-db.container"], "X-Fleet", "Data"), "local")

    def test_a_second_import_keeps_a_variable_deployable(self):
        self.file("compose.yaml", "services: {web: {image: 'a.org/web:${TAG:-1}', restart: always}}\n")
        self.say("import compose.yaml app")
        self.file("app/fleet.set", self.written()["fleet.set"] + "Deploy=TAG\n")
        self.say("import compose.yaml app --force")
        self.assertEqual(self.values("Deploy", "fleet.set"), ["TAG"])

    def test_a_restart_pulls_nothing(self):
        self.assertRegex(self.translate("pull_policy: always"), "pull_policy.*fleetctl lock")
        self.assertEqual(self.values("Pull"), [])

    def test_low_ports_and_tmpfs_are_as_under_docker(self):
        start = "net.ipv4.ip_unprivileged_port_start="
        for line, values in ("user: app", [start + "0"]), (f"sysctls: [{start}80]", [start + "80"]), ("network_mode: host", []):
            self.translate(line)
            self.assertEqual(self.values("Sysctl"), values)
        self.translate("volumes: [{type: tmpfs, target: /a}]", "tmpfs: [/b, '/c:size=1m', '/d:tmpcopyup']")
        self.assertEqual(self.values("Tmpfs"), ["/a:rw,notmpcopyup", "/b:notmpcopyup", "/c:size=1m,notmpcopyup", "/d:tmpcopyup"])

    def test_a_second_import_leaves_no_data_behind(self):
        text = WEB + "    volumes: ['rows:/a', /b, '${DIR:-./c}:/c']\nvolumes: {rows: {name: fixed}}\n"
        self.file("compose.yaml", text)
        self.say("import compose.yaml app")
        before = self.written()
        for old, new, flags in ("rows", "data", ""), ("web", "site", ""), ("", "", "--var=DIR=/mnt"), ("", "", "--set=other"):
            self.file("compose.yaml", text.replace(old, new))
            self.assertIn("lacks its data", self.say("import --force compose.yaml app " + flags, 1))
            self.assertEqual(self.written(), before)
        self.file("app/app-web.container", before["app-web.container"].replace("Volume=/srv/app/c:/c\n", ""))
        self.say("import --force compose.yaml app --var=DIR=/mnt")

    def test_a_second_import_does_not_forget_the_domain(self):
        self.translate(flags="--domain=web:80=a.org")
        self.assertIn("repeat --domain", self.translate(code=1))
        self.translate(flags="--domain=web:80=b.org")

    def test_a_second_import_leaves_out_no_argument(self):
        self.file("compose.yaml", WEB + "    environment: [API_HOST, PIN, THEME=dark]\n  old: {image: a}\n  debug: {image: a, profiles: [debug]}\n")
        for name, text in {".env": "API_HOST=live", "staging.env": "API_HOST=test", "other.env": "API_HOST=test", "more.yaml": WEB}.items():
            self.file(name, text + "\n")
        words = ["more.yaml", "--domain=web:80=a.org", "--domain=web:80=b.org", "--profile=debug", "--secret=THEME", "--var=PIN=swordfish",
                 "--var-file=staging.env", "--without=old"]

        def again(words, code=0):
            return self.say(f"import --force --keep-secrets compose.yaml {' '.join(words)} app", code)

        again(words)
        before = self.written()
        self.assertNotIn("swordfish", str(before))
        for word in words:
            output = again([other for other in words if other != word], 1)
            self.assertEqual(re.findall(r"the last import had (\S+): repeat", output), [word.removesuffix("=swordfish")])
            self.assertEqual(self.written(), before)
        again([word.replace("staging", "other").replace("b.org", "c.org") for word in words])
        self.assertNotIn("import.flags", self.say("verify app"))
        self.file("app/import.flags", self.written()["import.flags"].replace("--var-file=other.env\n", ""))
        again([word for word in words if "staging" not in word])
        self.assertEqual(self.values("Environment"), ["API_HOST=live"])

    def test_an_import_that_fails_for_a_secret_writes_nothing(self):
        self.translate("environment: [TOKEN=one]", flags="--store-secrets")
        before = self.written()
        for flags in "", "--store-secrets":
            self.assertIn("Nothing was written", self.translate("environment: [TOKEN=two, SALT=new, TZ=b]", flags=flags, code=1))
            self.assertEqual((self.written(), self.secrets()), (before, {"app.web.token": ["one"]}))

    def test_a_renamed_service_does_not_return_to_the_example_password(self):
        self.translate("environment: [PASSWORD=example]")
        self.file("compose.yaml", "services: {site: {image: a, environment: [PASSWORD=example]}}")
        self.assertIn("lacks its value", self.say("import --force --store-secrets compose.yaml app", 1))
        self.assertEqual(self.secrets(), {})

    def test_a_new_password_in_a_command_does_not_take_the_secret_of_another(self):
        self.translate("command: run --password one", flags="--store-secrets")
        self.translate("command: run --token=two pg://anna:three@db --password one", flags="--store-secrets")
        self.assertEqual([self.secrets()[line.partition(",")[0]] for line in self.values("Secret")], [["two"], ["three"], ["one"]])

    def test_an_import_never_replaces_a_secret(self):
        self.assertIn("--store-secrets", self.translate("environment: [TOKEN=zero]"))
        self.translate("environment: [TOKEN=one]", flags="--store-secrets")
        self.assertIn("keeps its value", self.translate("environment: [TOKEN=two, SALT=new]", flags="--store-secrets", code=1))
        self.translate("environment: [TOKEN=two, SALT=new]", flags="--store-secrets --keep-secrets")
        self.assertEqual(self.secrets(), {"app.web.token": ["one"], "app.web.salt": ["new"]})

    def test_a_changed_url_is_no_success(self):
        store = "--store-secrets"
        for host, flags, code in ("a", store, 0), ("a", store, 0), ("b", store, 1), ("b", "", 1), ("b", "--keep-secrets", 0):
            self.assertIn("app.web.url", self.translate(f"environment: [URL=pg://u:one@{host}]", flags=flags, code=code))

    def test_a_second_import_overwrites_nothing_unasked(self):
        self.file("a.conf", "a\n")
        self.translate("volumes: ['./a.conf:/a:ro']", rest="  old: {image: a}\n")
        own = {"app-web.container.d/own.conf": "[Service]\nNice=1\n", "own.volume": "[Volume]\n"}
        for name, text in own.items():
            self.file("app/" + name, text)
        before = self.written()
        self.say("import compose.yaml app")
        self.file("compose.yaml", WEB)
        self.assertRegex(self.say("import compose.yaml app", 1), "old.container: it would be removed.*\n.*web.container: it would be replaced")
        self.assertEqual(self.written(), before)
        Path(self.directory, "app").rename(Path(self.directory, "renamed"))
        self.say("import --force compose.yaml renamed")
        self.assertEqual(set(self.written("renamed")), {*own, "fleet.set", "app-web.container", "app-default.network"})


class Spreading(ImportTest):
    DB = {"volumes": ["rows:/rows"]}

    def spread(self, flags="--force --spread", code=0, top=None, folder="app", **services):
        services = {name: {"image": "a.org/" + name, "restart": "always", **keys} for name, keys in services.items()}
        self.file("compose.yaml", json.dumps({"services": services, "volumes": {"rows": None, "files": None}, **(top or {})}))
        return self.say(f"import compose.yaml {folder} {flags}", code)

    def ties(self):
        return {name[4:-10]: found[1] for name, text in self.written().items() if (found := re.search(r"MachineOf=app-(.*)\.container", text))}

    def test_replicas_are_instances_in_a_network_that_spans_machines(self):
        web = {"deploy": {"replicas": 3}, "ports": ["8000:8000"], "volumes": ["/cache"],
               "depends_on": {"seed": {"condition": "service_completed_successfully"}}}
        self.spread("--spread --domain=web=a.org", web=web, db={**self.DB, "scale": 1}, proxy={"depends_on": {"web": {}, "db": {"required": False}}},
                    seed={"depends_on": {"db": {"condition": "service_healthy"}}})
        self.assertEqual(self.values("(?:Network|Volume|PublishPort|Port|ImageVolumes|WaitFor|Instances)", "app-web@.container"),
                         ["app-default.span.network:alias=web", "/cache", "http:8000", "app_web_%i", "app-db.container", "app-seed.container", "3"])
        self.assertEqual(self.values("WaitFor", "app-proxy.container"), ["app-web@.container"])
        self.assertEqual(self.values("[A-Za-z]+", "app-default.span.network"), ["app_default.span", "true"])
        self.assertEqual((self.ties(), self.values("ExecStartPre", "app-seed.container")), ({}, []))
        self.assertNotIn("apart", self.say("plan app"))

    def test_only_what_shares_something_stays_together(self):
        self.spread(db=self.DB, dump={"volumes": ["rows:/r:ro"], "depends_on": ["db"]}, app={"volumes": ["./data:/d"]},
                    cdn={"volumes": ["./data/public:/p:ro"]}, other={"volumes": ["./data2:/d", "/etc/localtime:/etc/localtime:ro"]},
                    vpn={}, guest={"network_mode": "service:vpn"}, free={"ports": ["80"]})
        self.assertEqual(self.ties(), {"dump": "db", "cdn": "app", "guest": "vpn"})

    def test_what_needs_its_machine_stays_with_the_same_data(self):
        services = {"db": self.DB, "web": {"ports": ["80:80"]}, "host": {"network_mode": "host"}, "tv": {"volumes": ["/media:/m:ro"]}}
        for more in {}, {"blobs": {"volumes": ["files:/f"]}}, {"blobs": {"volumes": ["files:/f"]}}:
            self.spread(**services, **more)
            self.assertEqual(self.ties(), {"web": "db", "host": "db", "tv": "db"})

    def test_replicas_with_a_volume_share_its_machine(self):
        web = {"scale": 2, "volumes": ["files:/f"]}
        self.assertIn("one machine, because of the volume files", self.spread(web=web))
        self.assertEqual(self.ties(), {"web@": "web@1"})
        self.spread(web=web, worker={"volumes": ["files:/f"]})
        self.assertEqual(self.ties(), {"web@": "worker"})

    def test_replicas_do_not_begin_without_an_anonymous_volume(self):
        self.spread(web={"volumes": ["/f"]})
        self.assertIn("lacks its data", self.spread(web={"volumes": ["/f"], "scale": 2}, code=1))

    def test_what_cannot_be_spread(self):
        for services, message in (({"web": {"scale": 2, "ports": ["81:80"]}}, "--domain=web:80=HOST"), ({"web": {"dns": "192.0.2.1"}}, "resolver"),
                                  ({"web": {"networks": {"default": {"ipv4_address": "10.0.0.2"}}}}, "chooses the addresses"),
                                  ({"web": {"scale": 2, "restart": "no"}}, "runs once"), ({"web": {"scale": 99999}}, "at most"),
                                  ({"web": {"scale": 2}, "b": {"network_mode": "service:web"}}, "only one"),
                                  ({"web": {"depends_on": [f"s{n}" for n in range(17)]}, **{f"s{n}": {} for n in range(17)}}, "16 others")):
            self.assertRegex(self.spread(code=1, **services), r"compose.yaml:1: .*" + message)
        self.assertIn("only IPv4", self.spread(code=1, top={"networks": {"default": {"enable_ipv6": True}}}, web={}))
        self.assertFalse(Path(self.directory, "app").exists())

    def test_a_running_project_needs_no_further_flags(self):
        def change(flags, n_replicas, code=0):
            return self.spread(flags, code, db={**self.DB, "environment": ["PASSWORD=battery-staple-9"]}, web={"scale": n_replicas, "depends_on": ["db"]})

        def applied():
            return self.say("apply --healthy-for=0 app"), sorted(name for name in self.cluster.units if "web" in name or "network" in name)

        change("--store-secrets", 1)
        applied()
        self.assertIn("--spread", change("", 3, code=1))
        unit = self.written()["app-db.container"]
        self.file("app/app-db.container", unit + "Memory=1G\n")
        self.assertIn("use --force", change("--spread", 3, code=1))
        self.file("app/app-db.container", unit)
        for path, message in ("app-web.container.d", "rename it to app-web@.container.d"), ("container.d", "remove it"):
            self.file(f"app/{path}/machine.conf", "[X-Fleet]\nMachineMetadata=hostname=m1\n")
            self.assertIn(message, change("--spread", 3, code=1))
            shutil.rmtree(Path(self.directory, "app", path))

        self.assertNotIn("--store-secrets", change("--spread", 2))
        output, units = applied()
        self.assertIn("This interrupts the project", output)
        self.assertEqual(units, ["app-default.span.network", "app-web@.container", "app-web@1.container", "app-web@2.container"])
        change("--force", 1)
        self.assertNotIn("interrupts", self.say("plan --prune app"))
        self.assertEqual(applied()[1], ["app-default.span.network", "app-web.container"])
        change("--force --spread=false", 1)
        self.assertEqual(applied()[1], ["app-default.network", "app-web.container"])

    def test_the_number_of_replicas_restarts_no_other_service(self):
        for n_replicas in 3, 1, 2:
            self.spread(proxy={"ports": ["81:80"], "depends_on": ["web"]}, web={"scale": n_replicas, "depends_on": ["db"]}, db=self.DB)
            planned = self.run_raw("plan", "app")
            self.assertEqual(planned.stderr, "")
            self.assertNotIn("restarted", planned.stdout)
            self.say("apply --healthy-for=0 app")

    def test_what_may_serve_must_listen_before_it_passes(self):
        self.spread(web={"scale": 2}, api={"expose": [80]}, cache={}, db={"healthcheck": {"test": "true"}}, worker={"depends_on": ["cache", "db"]})
        self.assertCountEqual([name for name, text in self.written().items() if "PortCheck=true" in text],
                              ["app-web@.container", "app-api.container", "app-cache.container"])

    def test_a_network_is_destroyed_only_with_its_containers(self):
        self.spread(web={})
        self.say("apply --healthy-for=0 app")
        self.cluster.add("guest.container", "[Container]\nImage=a.org/a\nNetwork=app-default.span.network\n", "launched")
        before = set(self.cluster.units)
        self.file("none/fleet.set", "app\n")
        self.file("none/a.service", "[Service]\nExecStart=/bin/true\n")
        for line, users in (("destroy app-default.span.network", ["app-web", "guest"]), ("destroy app-*", ["guest"]), ("destroy --set=app", ["guest"]),
                            ("apply --prune=all --take-from=app none", ["guest"])):
            self.assertEqual(re.findall(r"(\S+).container could not start again", self.say(line, 1)), users, line)
            self.assertEqual(set(self.cluster.units), before)
        self.say("destroy guest.container app-*")
        self.assertEqual(self.cluster.units, {})

    def test_staging_is_a_second_import(self):
        self.file(".env", "PASSWORD=battery-staple-9\n")
        self.file("staging.env", "PASSWORD=correct-horse-7\n")
        services = {"db": {**self.DB, "env_file": ".env"}, "web": {"scale": 2, "environment": ["TOKEN=the-same-everywhere"], "depends_on": ["db"]}}
        flags = "--spread --store-secrets --set=app-staging --var-file=staging.env"
        self.spread("--spread --store-secrets", **services)
        self.say("apply app")
        output = self.spread(flags, folder="staging", code=1, **services)
        self.assertEqual(re.findall(r"(\S+) would get the value of (\S+):", output), [("app-staging.web.token", "app.web.token")])
        self.assertNotIn("app-staging.password", self.secrets())
        self.file("token", "the-same-everywhere")
        self.say("secret set app-staging.web.token token")
        self.spread(flags, folder="staging", **services)
        self.assertEqual(self.secrets()["app-staging.password"], ["correct-horse-7"])
        self.assertEqual(self.run_raw("plan", "staging").stderr, "")


class WrittenByHand(ImportTest):
    def test_verify_warns_of_what_podman_treats_differently(self):
        self.file("app/a.container", '[Container]\nImage=redis:7\nExec=--save "" x\nHealthCmd=["CMD", "true"]\n')
        self.file("app/b.container", '[Container]\nImage=localhost/b\nExec=sh -c \'a "" b\' c=""\nHealthCmd=["true"]\n')
        self.file("app/c.container", "[Container]\nImage=a.org:5000/c\n")
        self.assertEqual(re.findall(r"warning: app/(.)\.container: .*?(\w+=)", self.say("verify app")),
                         [("a", "Exec="), ("a", "HealthCmd="), ("a", "Image=")])

    def test_apply_uses_the_lock_except_for_deployable_tags(self):
        self.file("app/fleet.set", "app\nA=latest\nB=latest\nDeploy=B\n")
        for name in "AB":
            self.file(f"app/{name}.container", "[Container]\nImage=a.org/web:{{%s}}\n" % name)
        self.file("app/fleet.lock", f"\ufeff# comment\r\na.org/web:latest {DIGEST}\r\n")
        self.assertNotIn("warning", self.say("verify app"))
        self.say("apply app")
        self.assertEqual([self.cluster.option(self.cluster.units[name + ".container"], "Container", "Image") for name in "AB"],
                         ["a.org/web:latest@" + DIGEST, "a.org/web:latest"])
        self.assertIn("fleet.lock lacks", self.say("plan --var A=2 app"))
        self.assertRegex(self.say("lock app", 1, PATH=self.directory), "B.container: left out.*\n.*skopeo is missing")
        self.file("app/fleet.lock", "<<<<<<< HEAD\n")
        self.assertIn("fleet.lock:1", self.say("apply app", 1))

    def test_a_file_in_an_attached_folder_is_no_unit(self):
        unit = "[Service]\nExecStart=/bin/true\n"
        self.file("app/web.service", unit + "[X-Fleet]\nFile=conf\n")
        for name, text in {"ssh.service": "<xml/>\n", "inner/valid.service": unit, "x.service.d/a.conf": unit, "fleet.set": "other\n"}.items():
            self.file("app/conf/" + name, text)
        self.file("app/all/all.service", unit + "[X-Fleet]\nFile=.\n")
        self.file("app/all/more/kept.service", unit)
        self.assertEqual(re.findall(r"(?m)^\+ (\S+)", self.say("plan app")), ["all.service", "kept.service", "web.service"])

    def test_a_unit_that_takes_a_port_of_the_entry(self):
        warning = "app-web.container takes port 443/tcp"
        self.translate("ports: ['443:8443']")
        self.assertNotIn(warning, self.say("apply app"))
        self.file("entry/entry.service", "[Service]\nExecStart=/bin/true\n")
        self.assertIn(warning, self.say("apply entry", code=1))
        self.cluster.add("entry.service", "[Service]\nExecStart=/bin/true\n", "launched")
        self.assertIn(warning, self.say("plan app"))
        self.file("other/a.service", "[Service]\nExecStart=/bin/true\n[X-Fleet]\nPort=80\n")
        self.assertIn("a.service takes port 80", self.say("apply other", code=1))
        self.file("other/a.service", "[Service]\nExecStart=/bin/true\n[X-Fleet]\nPort=80\nMachineMetadata=entry=false\n")
        self.assertIn("a.service takes port 80", self.say("plan other"))


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

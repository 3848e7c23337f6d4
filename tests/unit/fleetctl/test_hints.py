# SPDX-License-Identifier: Apache-2.0
"""test_hints.py FLEETCTL: what verify, plan and apply say of a folder that works on one machine, but may not in a cluster."""

import glob
import os
import re
import sys
import unittest

import test_commands
from request_test import IDS, RequestTest
from test_commands import PLAIN

EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../units/examples")
BOX = "[Container]\nImage=localhost/a\n"
NET, VOLUME = BOX + "Network=n.network\n", BOX + "Volume=v.volume:/v\n"
OF_DB = "apart: add MachineOf=db.container to [X-Fleet]"


def fleet(*lines):
    return "[X-Fleet]\n" + "".join(line + "\n" for line in lines)


def needs(name, key="Requires"):
    return "[Unit]\n%s=%s\n%s" % (key, name, PLAIN)


class HintTest(RequestTest):
    n_folders = 0

    def folder(self, files):
        self.n_folders += 1
        for name, text in files.items():
            self.file("d%d/%s" % (self.n_folders, name), text)
        return "d%d" % self.n_folders

    def hints(self, command, code=0):
        """Returns what the command says, without systemd-analyze and podman."""
        return [line for line in self.do(command, code, PATH="/nowhere").stderr.splitlines()
                if "is not installed here" not in line and line != "Nothing was changed."]

    def refuses(self, files, part, command="verify"):
        self.assertIn(part, self.do(command + " " + self.folder(files), 1, PATH="/nowhere").stderr)

    def expect(self, files, *parts, command="verify", code=0):
        """There is a line for each part, and no other. For verify, the folder gets the networks and volumes that it names."""
        for name, kind in re.findall(r"=([\w@%]+)\.(network|volume)\b", "".join(files.values()) if command == "verify" else ""):
            files = {name.replace("%i", "") + "." + kind: "[%s]\n" % kind.title(), **files}
        lines = self.hints(command + " " + self.folder(files), code)
        self.assertEqual(len(lines), len(parts), (files, lines))
        for line, part in zip(lines, parts):
            self.assertIn(part, line + "\n")


class Slips(HintTest):
    def judge(self, rows):
        """Each row has the lines of a service, and a part of the refusal or None."""
        for lines, part in rows:
            with self.subTest(lines):
                self.expect({"a.service": "[Service]\nExecStart=/bin/true\n" + lines + "\n"}, *filter(None, [part]), command="plan", code=1 if part else 0)

    def test_lines_without_effect(self):
        self.judge([("User nobody", "line 3 has no effect")])
        self.refuses({"a.service": PLAIN, "a.service.d/b.conf": "[Service]\n\nUser nobody\n"}, "line 3 has no effect", "apply")
        self.assertEqual(self.cluster.units, {})

    @unittest.skipUnless(os.path.exists("/lib/systemd/systemd"), "needs systemd's keys")
    def test_keys_of_systemd(self):
        self.judge([("user=nobody", "did you mean User=?"), ("ExecStrat=/bin/a", "did you mean ExecStart=?"), ("WorkingDir=/", "WorkingDirectory=?"),
                    ("[Unit]\nUser=nobody", "User= in [Service]?"), ("Environment KEY=hunter2", "Environment in [Service] has no effect"),
                    ("MemoryZSwapMax=1\nPrivateBPF=yes\nOfTheFuture=1\nX-User=a\n[X-Other]\nuser=a", None)])
        self.refuses({"a.service": PLAIN + fleet("User=nobody")}, "User= in [Service]?", "plan")
        self.assertIn("did you mean User=?", self.do("start %s/a.service" % self.folder({"a.service": PLAIN + "user=a\n"}), 1).stderr)

    def test_writable_folders(self):
        notes = "ReadWritePaths=/run/a -/srv/notes\n"
        self.judge([(notes, "(/srv/notes): add DataPath=FOLDER to [X-Fleet] for each folder with data, or Data=disposable"),
                    (notes + "StateDirectory=a", "or Data=local"), (notes + "ReadWritePaths=", None),
                    *((notes + fleet(line), None) for line in ("DataPath=/srv/notes", "Data=disposable", "Global=true")),
                    ("ReadWritePaths=/tmp /var/tmp/a -/var/log/a +/var/cache/a /dev/shm %t/a /etc", None),
                    ("StateDirectory=a\nReadWritePaths=/var/lib/a/ %S/a/b", None)])

    def test_working_directory(self):
        shop = "WorkingDirectory=/var/lib/shop\n"
        self.judge([(shop, "(/var/lib/shop): add DataPath="), ("WorkingDirectory=-%S/shop", "add DataPath="), (shop + "StateDirectory=a", "or Data=local"),
                    *((shop + line, None) for line in ("StateDirectory=shop", "WorkingDirectory=/srv/shop", "WorkingDirectory=/var/lib/")),
                    *((shop + fleet(line), None) for line in ("DataPath=/var/lib/shop", "Data=disposable", "Global=true"))])

    def test_mistyped_suffixes(self):
        for command in ("verify", "plan", "apply --prune"):
            self.refuses({"a.service": PLAIN, "b.servce": "# b\n\n" + PLAIN}, "b.servce: its suffix looks mistyped: end its name in .service,", command)
            self.refuses({"a.service": PLAIN, "a.service.d/h.cnf": "[Service]\nIPAddressDeny=any\n"}, "end its name in .conf,", command)
        self.assertEqual(self.cluster.units, {})
        leftovers = {name + end: PLAIN for name in ("b.service", "a.service.d/h.conf") for end in ("~", ".bak", ".orig", ".disabled")}
        self.expect({"a.service": PLAIN, **leftovers, "b.swp": "b0VIM", "b.patch": "--- a\n [Unit]\n", "my.cnf": PLAIN, "a.service.d/my.cnf": "[mysqld]\n"})
        self.expect({"a.service": PLAIN + fleet("File=b.servce", "File=c"), "b.servce": PLAIN, "c/d.timers": PLAIN})

    def test_variables_beside_a_secret(self):
        uses = fleet("Secret=pw,type=env,target=PW")
        for word in ("${PASSWORD}", "$PASSWORD", '"$PASSWORD"', "'a ${PASSWORD}'"):
            self.refuses({"a.service": f"[Service]\nExecStart=/bin/a {word}\n" + uses}, "ExecStart= uses $PASSWORD, which nothing sets")
        self.refuses({"a.service": "[Service]\nExecStart=/bin/a ${PW}\n" + fleet("Secret=pw")}, "type=env,target=PW")
        self.refuses({"a.container": BOX + "Exec=a ${PW}\nSecret=pw,type=env,target=PW\n"}, "read $$PW")
        for lines in ("/bin/a ${PW} $PW $MAINPID ${CREDENTIALS_DIRECTORY}/a", "/bin/sh -c 'for x in a; do echo $x $${x}; done'", ":/bin/a ${X}",
                      '/bin/a ${X}\nEnvironment=A=1 "X=2"', "/bin/a $X\nEnvironmentFile=/etc/a", "/bin/a $X\nPassEnvironment=X"):
            self.expect({"a.service": f"[Service]\nExecStart={lines}\n" + uses})
        self.expect({"a.service": "[Service]\nExecStart=/bin/a $OPTIONS\n"})

    def test_misspelt_dependencies(self):
        others = {"migrate.service": PLAIN, "postgres.container": BOX, "mysql.container": BOX, "network.service": PLAIN, "shop1.service": PLAIN,
                  "redis@.service": PLAIN}
        for name in ("migrat.service", "migrate", "migrate.servce", "mirgate"):
            self.refuses({"a.service": needs(name, "After"), **others}, "did you mean migrate.service?", "apply")
        self.refuses({"a.service": needs("postgre.service", "Wants"), **others}, "did you mean postgres.service?", "plan")
        names = "migrate.service postgres.service postgresql.service mysqld.service network.target shop2.service redis.service"
        self.expect({"a.service": needs(names, "After"), **others}, command="plan")
        self.do("submit %s/migrat.service" % self.folder({"migrat.service": PLAIN}))
        self.expect({"a.service": needs("migrat.service", "After"), **others}, command="plan")


class Apart(HintTest):
    def test_every_command_gives_the_line(self):
        files = {"web.service": needs("db.service"), "db.container": BOX, "a.container": NET, "b.container": NET,
                 "n.network": "[Network]\nInternal=true\n"}
        lines = ("/b.container: it shares n.network with a.container only on the same machine, but they may be apart: add MachineOf=a.container to [X-Fleet]\n",
                 "/web.service: Requires=db.service works only on the same machine, but they may be " + OF_DB + "\n")
        for command, code in ("verify", 0), ("plan", 1), ("apply", 1):
            self.expect(files, *lines, command=command, code=code)
        self.assertEqual(self.cluster.units, {})

        # Nothing is apart on one machine, and stored content is not refused.
        machines, self.cluster.machines = self.cluster.machines, self.cluster.machines[:1]
        self.expect(files, *lines, command="apply")
        self.cluster.machines = machines
        self.expect(files, *lines, command="plan")

    def test_dependencies(self):
        for key in ("Requires", "BindsTo", "Requisite"):
            self.expect({"web.service": needs("x.mount \\\n sql.service", key), "db.container": BOX + "[Install]\nAlias=sql.service\n"}, OF_DB)
        self.expect({"web.service": needs("sql.service"), "db.container": BOX + "ServiceName=sql\n"}, OF_DB)
        self.expect({"web.service": needs("db.service", "Wants"), "db.container": BOX})
        self.expect({"web.service": needs("n-network.service"), "n.network": "[Network]\nInternal=true\n"})
        self.expect({"a.service": needs("a.socket"), "a.socket": "[Socket]\nListenStream=1\n",
                     "b.service": PLAIN, "b.timer": "[Unit]\nRequires=b.service\n[Timer]\nOnCalendar=daily\n"})

    def test_dependency_without_a_type(self):
        for command in ("verify", "plan"):
            self.expect({"a.service": needs("b c x.target", "After"), "d.container": BOX + "[Unit]\nBindsTo=e\n"},
                        "After= has a name without a type", "BindsTo= has a name without a type", command=command)
        self.expect({"a@.service": needs("%i \\\n x.target", "After")})

    def test_template_beside_a_unit(self):
        path = self.folder({"a.service": needs("mail@%n.service", "OnFailure"), "mail@.service": PLAIN})
        self.assertIn("needs the template mail@.service beside it", self.do(f"submit {path}/a.service").stderr)
        self.assertEqual(self.hints(f"submit {path}/a.service {path}/mail@.service"), [])
        self.assertEqual(self.hints(f"submit {path}/a.service"), [])

    def test_handlers(self):
        self.expect({"a.service": needs("mail.service", "OnFailure"), "mail.service": PLAIN},
                    "apart: rename it to mail@.service, and write OnFailure=mail@%n.service\n")
        self.expect({"a.service": needs("db.service", "OnSuccess"), "db.container": BOX}, OF_DB)
        user = {"a.service": needs("mail@%n.service", "OnFailure")}
        self.expect(user)
        self.expect({**user, "mail@.service": PLAIN})
        self.expect({**user, "mail@.service": PLAIN + fleet("Exclusive=true")}, "an Exclusive template does not go to its machine")
        self.expect({**user, "mail@.container": BOX}, "write mail@.service with podman run instead")

    def test_timers(self):
        timer = "[Timer]\nOnCalendar=daily\n"
        self.expect({"a.timer": timer, "a.container": BOX, "web.service": needs("a.timer") + fleet("MachineOf=a.container")})
        self.expect({"a.timer": timer + fleet("MachineID=" + IDS[0]), "a.service": PLAIN + fleet("Global=true")})
        self.expect({"a.timer": timer + fleet("MachineMetadata=d=ssd"), "a.service": PLAIN + fleet("MachineMetadata=d=ssd")})
        for option in ("MachineID=" + IDS[0], "MachineOf=b.service", "MachineMetadata=d=ssd", "Conflicts=b.service"):
            self.expect({"a.timer": timer + fleet(option), "a.service": needs("a.timer"), "b.service": PLAIN},
                        "/a.timer: it activates a.service only on the same machine, but they may be apart: "
                        "add MachineOf=a.timer to [X-Fleet] of a.service\n")
        self.expect({"a.timer": timer + fleet("Global=true"), "a.service": PLAIN}, "add Global=true to [X-Fleet] of a.service")
        self.expect({"a.timer": timer, "b.service": PLAIN + "[Install]\nAlias=a.service\n"}, "add MachineOf=a.timer to [X-Fleet] of b.service")

    def test_instances(self):
        for count in ("", fleet("Instances=3")):
            self.expect({"web@.service": needs("db@%i.service") + count, "db@.service": PLAIN + count}, "add MachineOf=db@%i.service to")
            self.expect({"web@.service": needs("db@1.service") + count, "db@1.service": PLAIN}, "add MachineOf=db@1.service to")
            self.expect({"app@.container": NET + count, "db.container": NET}, OF_DB)
            self.expect({"app@.container": NET + count})
            own = BOX + "Volume=v@%i.volume:/v\n" + count
            if count:
                self.refuses({"a@.container": own, "b@.container": own}, "add MachineOf=a@%i.container to")
        self.expect({"a@.container": VOLUME + fleet("Instances=3")})
        self.expect({"a@.container": VOLUME + fleet("Instances=3", "Spread=zone")})

    def test_options_that_put_them_together(self):
        here, there = "MachineID=" + IDS[0], "MachineID=" + IDS[1]
        for web, db, *parts in (
                ("MachineOf=db.container", ""), ("", "MachineOf=web.service"), ("MachineOf=between.service", ""),
                ("MachineOf=other.service", "MachineOf=other.service"), (here, here[:18]), ("", "Global=true"),
                ("MachineOf=db.service", "", OF_DB), ("MachineOf=all.service", "MachineOf=all.service", OF_DB), ("", here, OF_DB),
                (here, "", "add MachineOf=web.service to [X-Fleet] of db.container\n"), (here, there, "the same MachineID="),
                ("Global=true", "", "add Global=true to [X-Fleet] of db.container\n"), ("Conflicts=db.*", "", "remove the Conflicts=")):
            self.expect({"web.service": needs("db.service") + fleet(web), "db.container": BOX + fleet(db),
                         "between.service": PLAIN + fleet("MachineOf=db.container"), "all.service": PLAIN + fleet("Global=true")}, *parts)

    def test_networks_and_volumes(self):
        both = NET + "Volume=v.volume:/v\n"
        self.refuses({"db.container": both, "web.container": both}, "is also the data of db.container")
        cache = VOLUME + fleet("Data=disposable")
        self.expect({"db.container": cache, "web.container": cache}, "v.volume with db.container")
        self.expect({"app.container": NET, "db.container": both}, OF_DB)
        self.expect({"db.container": NET, "p.pod": "[Pod]\nNetwork=n.network\n"}, OF_DB)
        self.expect({"db.container": NET, "web.container": NET, "n.network": "[Network]\nDriver=macvlan\n"})
        self.expect({"a.container": VOLUME + "Pod=p.pod\n", "b.container": VOLUME + "Pod=p.pod\n", "p.pod": "[Pod]\nPodName=p\n"})
        for option in ("Data=shared\nExclusive=true", "Global=true", "Conflicts=db.container", "MachineOf=db.container"):
            self.expect({"db.container": VOLUME, "web.container": VOLUME + fleet(option)})

    def test_volumes_without_a_file(self):
        keys = BOX + "Volume=keys:/k:z\n"
        for command in ("verify", "plan"):
            self.refuses({"db.container": keys, "web.container": keys}, "To share it, add MachineOf=db.container", command)
        for db, web in ("MachineID=" + IDS[0], "MachineID=" + IDS[1]), ("MachineMetadata=env=live", "MachineMetadata=env=staging"):
            self.expect({"db.container": keys + fleet(db), "web.container": keys + fleet(web)})
            self.refuses({"db.container": keys + fleet(db), "web.container": keys + fleet(db)}, "is also the data of")
        self.refuses({"db.container": keys + fleet("Data=shared")}, "Data=shared needs Exclusive=")
        self.expect({"db@.container": keys + fleet("Data=shared", "Instances=2")})
        self.refuses({"db.container": BOX + "Volume=${KEYS}:/k\n"}, "spell it out; or accept that with Data=local")
        for unknown in "[Container]\nImage=localhost/a:${TAG}\n", BOX + "[Service]\nUser=db\n":
            self.refuses({"db.container": unknown}, "can keep neither its image nor a VOLUME")
            self.expect({"db.container": unknown + fleet("Data=disposable")})
        self.expect({"db.container": keys, "web.container": keys + fleet("MachineOf=db.container")})
        self.expect({"db.container": BOX + "Volume=v:/v\n", "web.container": VOLUME})
        for source in ("/%N:", "%N:", "${KEYS}:", ""):
            files = {name: BOX + "Volume=%s/k\n" % source + fleet("File=a.env", "Data=local" * ("$" in source)) for name in ("db.container", "web.container")}
            warning = {"${KEYS}:": "spell it out"}.get(source)
            self.expect(files | {"a.env": ""}, *[warning] * (2 if warning else 0))
        self.refuses({"db.container": BOX + "Volume=.:/k\n" + fleet("File=a.env"), "a.env": ""}, "add :ro")

    def test_names_of_podman(self):
        for line, name, text, *parts in (
                ("Network=sq:ip=10.0.0.2", "n.network", '[Network]\nNetworkName="sq"\n', "write Network=n.network\n"),
                ("Network=systemd-n", "n.network", "[Network]\nInternal=true\n", "write Network=n.network\n"),
                ("Network=systemd-n", "n.network", "[Network]\n" + fleet("Global=true")),
                ("Network=n", "n.network", "[Network]\nInternal=true\n", "a network that no file makes"),
                ("Network=host\nNetwork=fleet\nNetwork=pasta:-4\nNetwork=${N}", "b.service", PLAIN),
                ("Volume=up:/u", "v.volume", "[Volume]\nVolumeName=up\n", "write Volume=v.volume\n"),
                ("Mount=type=volume,src=up,dst=/u", "v.volume", "[Volume]\nVolumeName=up\n", "write source=v.volume\n"),
                ("Network=container:sql", "db.container", BOX + "ContainerName=sql\n", OF_DB),
                ("PodmanArgs=--pid=container:db --rm", "db.container", BOX + "ContainerName=%N\n", OF_DB),
                ("Network=container:systemd-db", "db.container", BOX + fleet("MachineOf=a.container"))):
            for command in ("verify", "plan"):
                self.expect({"a.container": BOX + line + "\n", name: text}, *parts, command=command, code=int(command == "plan" and OF_DB in parts))

    def test_file_that_is_nowhere(self):
        for command in ("plan", "apply"):
            self.expect({"a.container": NET}, "without n.network, which neither the folder nor the cluster has", command=command)

    def test_enabled_unit_that_is_only_loaded(self):
        enabled = {"a.service": PLAIN + "[Install]\nWantedBy=multi-user.target\n"}
        timer, socket = "[Timer]\nOnUnitActiveSec=2\n", "[Socket]\nListenStream=1\n"
        self.expect({**enabled, "a.timer": timer}, "add OnActiveSec=0 to [Timer]")
        self.expect({**enabled, "a.timer": timer + "OnActiveSec=0\n"})
        self.expect({**enabled, "a.socket": socket}, "add Wants=a.service to [Unit]")
        self.expect({**enabled, "a.socket": socket + "[Unit]\nWants=a.service\n"})

    def test_template_that_requires_its_socket(self):
        self.expect({"a.socket": "[Socket]\nListenStream=1\nAccept=yes\n", "a@.service": needs("a.socket")})

    def test_drop_ins_of_services(self):
        text = "[Service]\nNice=1\n"
        for owner in ("service", "a-.service"):
            files = {"a-b.container": BOX, "a-c.service": PLAIN, owner + ".d/x.conf": text}
            for command in ("verify", "plan"):
                self.expect(files, "x.conf: it does not reach the service of a-b.container: move or copy it into a-b.container.d/", command=command)
            self.expect({**files, "container.d/x.conf": text})

    def test_units_that_only_the_cluster_has(self):
        self.hints("apply --set=s " + self.folder({"db.container": VOLUME}))
        self.hints("submit " + self.folder({"v.volume": "[Volume]\nCopy=true\n"}) + "/v.volume")
        web, app = {"web.service": needs("db.service")}, {"app.container": BOX + "Volume=v.volume:/w\n"}
        self.expect(web)
        self.expect(web, OF_DB, command="plan", code=1)
        self.expect(app)
        for machine in self.cluster.machines:
            machine["facts"] = {"podman": "5.0.0"}
        self.refuses(app, "add MachineOf=db.container", "plan")
        self.expect({"app.container": VOLUME}, command="plan --set=s --prune=all")


class Files(HintTest):
    def test_relative_paths(self):
        for line, brought, *parts in (
                ("EnvironmentFile=a.env", "", "add File=a.env to [X-Fleet]\n"),
                ('EnvironmentFile=/x "./a.env" b.env', "File=a.env", "add File=b.env to"),
                ("EnvironmentFile=./a.env", "File=conf/a.env"),
                ("EnvironmentFile=%N.env\nEnvironmentFile=./%N.env\nEnvironmentFile=./${X}", "", "add File=a.env to"),
                ("EnvironmentFile=b.env\nEnvironmentFile=", ""),
                ("EnvironmentFile=./%n/env", "", "add File=a.service/env to"),
                ("EnvironmentFile=.env", "", "add File=.env to"),
                ("EnvironmentFile=a~", "", "rename"),
                ("Volume=./a.env:/a:ro", "", "add File=a.env to [X-Fleet]; for data"),
                ("Mount=type=bind,src=./a.env,dst=/a,ro", "", "add File=a.env to"),
                ("Volume=./conf/a.env:/a:ro", "", "add File=conf/a.env to"),
                ("Volume=./conf/a.env:/a:ro", "File=a.env", "add File=conf/a.env to"),
                ("Volume=./conf/a.env:/a:ro", "File=conf/a.env"),
                ("Volume=./conf/a.env:/a:ro", "File=conf"),
                ("Volume=./conf/:/a:ro", "File=conf/a.env", "add File=conf/ to"),
                ("Volume=../common/conf.d:/a:ro", "", "add File=../common/conf.d to"),
                ("Volume=./:/a:ro", "", "add File=./ to"),
                ("Volume=.:/a:ro\nVolume=./a.env:/b:ro\nVolume=data:/c\nVolume=/d:/d", "File=a.env")):
            files = {"a.container": BOX + line + "\n" + fleet(brought), "a.env": "", "conf/a.env": "", ".env": "", "b.env": "",
                     "a.service/env": "", "conf/conf.d/x.conf": "x\n", "../common/conf.d/x": ""}
            for command in ("verify", "plan"):
                self.expect(files, *parts, command=command)
            if parts and parts[0].startswith("add"):
                self.expect({**files, "a.container": files["a.container"] + parts[0].split()[1] + "\n"})

    def test_attached_file_that_only_root_can_read(self):
        run = "ExecStart=%s/bin/sh /run/fleet/files/%%n/a.sh\n"
        for lines, *parts in (("DynamicUser=yes\n" + run % "", "write %d/NAME"), ("User=a\n" + run % "-", "only root can read"), (run % "",),
                              ("User=a\n" + run % "-+",), ("User=a\nLoadCredential=a:/run/fleet/files/%n/a.sh\nExecStart=/bin/sh %d/a\n",)):
            self.expect({"a.service": "[Service]\n" + lines + fleet("File=a.sh"), "a.sh": ""}, *parts)

    def test_secrets_of_podman(self):
        text = BOX + "Secret=a\nSecret=b,type=env,target=B\n"
        for command in ("verify", "plan"):
            self.expect({"a.container": text}, "run 'podman secret create' as root on every machine", command=command)
        self.expect({"a.container": text + fleet("MachineID=" + IDS[0])})


class Aliases(HintTest):
    def test_the_alias_of_a_quadlet_file_is_that_of_its_service(self):
        for command in ("verify", "plan"):
            self.expect({"db.container": BOX + "[Install]\nAlias=sql.service\n", "p.pod": "[Pod]\nPodName=p\n[Install]\nAlias=q.service\n"},
                        command=command)
        self.expect({"db.container": BOX + "[Install]\nAlias=sql.socket\n"}, "db.service is a unit of another kind", command="plan")


class Examples(HintTest):
    def test_examples_get_no_hint(self):
        for path in glob.glob(EXAMPLES + "/*.service"):
            with open(path) as file:
                self.file("single/" + os.path.basename(path), file.read())
        for name in ("app", "balancer", "network", "pull", "shop", "site", "stages/production", "stages/staging"):
            os.symlink(os.path.join(EXAMPLES, name), os.path.join(self.directory, os.path.basename(name)))
        for name in os.listdir(self.directory):
            if os.path.isdir(os.path.join(self.directory, name)):
                self.assertEqual(self.hints("verify " + name + "/"), [])


class OldPodman(HintTest):
    def test_plan_names_the_machines_that_a_global_unit_leaves_out(self):
        for machine in self.cluster.machines:
            machine["facts"] = {"podman": "4.9.3" if machine["id"] == IDS[0] else "5.4.2"}
        box = BOX + "Notify=healthy\n"
        self.expect({"all.container": box + fleet("Global=true"), "one.container": box,
                     "some.container": box + fleet("Global=true", "MachineMetadata=podman>=5")},
                    "all.container will not run on machine %s, whose podman is too old: Notify=healthy needs podman 5.0, has 4.9.3" % IDS[0][:8],
                    command="plan")


if __name__ == "__main__":
    test_commands.FLEETCTL = os.path.abspath(sys.argv.pop(1))
    unittest.main()

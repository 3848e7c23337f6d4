/* SPDX-License-Identifier: Apache-2.0 */

/* The pure parts of fleet-exec, and the frames of its protocol. */

#include <stdio.h>

#include "programs/exec/service.h"
#include "tests/unit/fault.h"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_frames_survive_any_split) {
        uint8_t sent[32], arrived[16];
        ExecQueue out = { sent, sizeof(sent) }, in = { arrived, sizeof(arrived) };
        ExecFrame frames[3];
        size_t n_frames = 0;

        ck_assert(exec_queue_put(&out, EXEC_FRAME_OUTPUT, "a\0b", 3));
        ck_assert(exec_queue_put(&out, EXEC_FRAME_INPUT, "", 0));
        ck_assert(exec_queue_put_number(&out, EXEC_FRAME_EXIT, 0x1020304));
        ck_assert(!exec_queue_put(&out, EXEC_FRAME_OUTPUT, "0123456789", 10));
        ck_assert_mem_eq(sent, "\1\0\0\3a\0b\0\0\0\0\3\0\0\4\1\2\3\4", 19);
        for (; out.start < out.end; in.end++, out.start++) {
                n_frames += (size_t)exec_queue_take(&in, &frames[n_frames]);
                *exec_queue_reserve(&in, 1) = sent[out.start];
        }
        ck_assert_uint_eq(n_frames, 2);
        ck_assert_int_eq(exec_queue_take(&in, &frames[2]), 1);
        ck_assert(frames[0].type == EXEC_FRAME_OUTPUT && frames[0].n_bytes == 3);
        ck_assert(frames[1].type == EXEC_FRAME_INPUT && frames[1].n_bytes == 0);
        ck_assert(frames[2].type == EXEC_FRAME_EXIT && frames[2].number == 0x1020304);

        memset(exec_queue_reserve(&in, EXEC_HEADER_BYTES), 2, EXEC_HEADER_BYTES);
        in.end += EXEC_HEADER_BYTES;
        ck_assert_int_eq(exec_queue_take(&in, frames), -EBADMSG);
}
END_TEST

START_TEST(test_bad_requests_for_commands) {
        static const char *const bodies[] = {
                "{}",
                "{\"command\":[]}",
                "{\"command\":[1]}",
                "{\"command\":[\"a\\u0000b\"]}",
                "{\"command\":[\"sh\"],\"terminal\":\"xterm\\nUser=root\"}",
        };

        for (size_t i = 0; i < ELEMENTSOF(bodies); i++) {
                ExecRequest request;

                ck_assert_msg(exec_request_decode(bodies[i], strlen(bodies[i]), &request, NULL) ==
                                      -EBADMSG,
                              "%s", bodies[i]);
        }
}
END_TEST

START_TEST(test_a_copy_has_neither_ports_nor_names) {
        _cleanup_(unit_file_freep) UnitFile *settings = parse(
                "[X-Container]\nExec=serve \\\n  -p 'a b'\n[Service]\n"
                "ExecStart=/usr/bin/podman --module=m run --name systemd-%N --cidfile=%t/%N.cid --replace "
                "--rm --cgroups=split --hostname db --entrypoint /e --ip 10.1.1.1 --network-alias db "
                "--network app:alias=db${FLEET_IP_0} --network=pasta:-T,5 --sdnotify=healthy -d -v data:/data "
                "--label a=b --publish 80:80 --env \"A=b c\" --env -p --health-cmd \"a b\" --new 1 -p 81:81 "
                "img:1 serve -p \"a b\"\n");
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES);

        ck_assert_int_eq(container_print_copy(&(Target){ .settings = settings }, "7", &out), 0);
        ck_assert(begins_with(out.data, "/usr/bin/podman --module=m run --name=fleet-run-7 --rm "));
        ck_assert_str_eq(
                strstr(out.data, " --cgroups"),
                " --cgroups=split \"--network=app\" \"--network=pasta:-T,5\" -v data:/data "
                "--env \"A=b c\" --env -p --new 1 img:1");
}
END_TEST

static int check_container(const char *options, StrList *volumes) {
        _cleanup_(unit_file_freep) UnitFile *settings = parse("");
        _cleanup_(strlist_done) StrList words = { 0 };
        char line[512];

        (void)snprintf(line, sizeof(line), "podman run --rm %s img --privileged", options);
        ck_assert_int_eq(unit_file_add(settings, "Service", "ExecStart", line), 0);
        ck_assert_int_eq(container_read_words(settings, &words), 0);
        return container_check_confined(&words, volumes, NULL);
}

START_TEST(test_which_containers_are_root) {
        static const char *const roots[] = {
                "--privileged",
                "\"--privileged=true\"",
                "'--privileged'",
                "--pid=host",
                "--ipc host",
                "--network host",
                "--net=container:db",
                "--network ${NET}",
                "--pod app",
                "--device /dev/sda",
                "--cap-add all",
                "--cap-add chown,sys_admin",
                "--security-opt seccomp=unconfined",
                "--userns=host",
                "-v /etc:/x:ro",
                "-v %t/podman:/x",
                "-v ./x:/x",
                "-v ${DIR}:/x",
                "-v/:/x",
                "-v /run/fleet/files/a.service/x:/x",
                "-v /run/fleet/files/../secrets:/x:ro",
                "--mount type=bind,source=/,target=/x",
                "--volumes-from db",
                "--rootfs",
                "--env $MORE",
                "$OPTIONS",
                "--an-option-of-tomorrow",
        };
        _cleanup_(strlist_done) StrList volumes = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(roots); i++)
                ck_assert_msg(check_container(roots[i], &volumes) == -EPERM, "%s", roots[i]);
        ck_assert_int_eq(
                check_container(
                        "-d -p 80:80 --user 0 --env \"A=--privileged b\" --network app:alias=a "
                        "--cap-add net_bind_service --security-opt=no-new-privileges -v /tmp "
                        "-v data:/data -v /run/fleet/secrets/0/pw:/run/secrets/pw:ro,z",
                        &volumes),
                0);
        ck_assert(volumes.n_items == 1 && streq(*volumes.items, "data"));
}
END_TEST

START_TEST(test_which_services_are_root) {
        static const struct {
                const char *user, *line;
                int result;
        } rows[] = {
                { "nobody", "ExecStartPre=-/bin/echo + !", 0 },
                { "nobody", "AmbientCapabilities=CAP_NET_BIND_SERVICE", 0 },
                { "no-such-user", "DynamicUser=yes", 0 },
                { "", "CapabilityBoundingSet=", -EPERM },
                { "0", "", -EPERM },
                { "root", "DynamicUser=yes", -EPERM },
                { "no-such-user", "", -EPERM },
                { "nobody", "Group=0", -EPERM },
                { "nobody", "SupplementaryGroups=daemon disk", -EPERM },
                { "nobody", "AmbientCapabilities=CAP_NET_BIND_SERVICE CAP_CHOWN", -EPERM },
                { "nobody", "AmbientCapabilities=~", -EPERM },
                { "nobody", "ExecStartPre=-+/bin/true", -EPERM },
                { "nobody", "ExecReload=!/bin/true", -EPERM },
                { "nobody", "ExecStop=/bin/true ; +/bin/true", -EPERM },
                { "nobody", "PermissionsStartOnly=yes", -EPERM },
                { "nobody", "PAMName=login", -EPERM },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *settings = NULL;
                char text[128];

                (void)snprintf(text, sizeof(text), "[Service]\n%s\n", rows[i].line);
                settings = parse(text);
                ck_assert_msg(service_check_confined(settings, "a.service", rows[i].user, NULL) ==
                                      rows[i].result,
                              "%s, %s", rows[i].user, rows[i].line);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_frames_survive_any_split,
                                       test_bad_requests_for_commands,
                                       test_a_copy_has_neither_ports_nor_names,
                                       test_which_containers_are_root,
                                       test_which_services_are_root };

        return tests_run("fleet-exec", tests, ELEMENTSOF(tests));
}

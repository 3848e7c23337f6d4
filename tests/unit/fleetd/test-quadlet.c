/* SPDX-License-Identifier: Apache-2.0 */

/* The pure parts of fleet-quadlet; tests/containers has it with podman. */

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/generated.h"
#include "programs/quadlet/task.h"
#include "tests/unit/fault.h"

#define HASH "8bde57c6ec0ee8bfbc9bee3787b2151cb33320b7"

/* A name, its file, and the words of its pull. */
static const char *const pulls[][3] = {
        { "a@1.container", "[Container]\nImage=a:%i\n", "env|--|podman|pull|--quiet|--|a:1|" },
        { "a.image",
          "[Image]\nImage=a\nTLSVerify=no\nGlobalArgs=--root \\\n/r\n[Service]\nEnvironment=\"A=b "
          "c\" x\n",
          "env|--|A=b c|podman|--root|/r|pull|--quiet|--tls-verify=false|--|a|" },
        { "a.container",
          "[Container]\nImage=a\nPodmanArgs=-t --authfile /f/%n/k --os=x\n[X-Fleet]\nFile=k " HASH
          "\n",
          "env|--|podman|pull|--quiet|--authfile=/f/a.service/." HASH "|--os=x|--|a|" },
        { "a.image",
          "[Image]\nImage=\"a\"\nAuthFile=\"/a b\"\nCertDir=\"\"\nCreds=u:p\"\nTLSVerify=\"yes\"\n",
          "env|--|podman|pull|--quiet|--authfile=/a b|--creds=u:p\"|--tls-verify=true|--|a|" },
        { "a.container", "[Container]\nImage=a\nPull=never\n" },
        { "a.container", "[Container]\nImage=a\nPull=\"never\"\n" },
        { "a.container", "[Container]\nImage=a:${TAG}\n" },
        { "a.container", "[Container]\nImage=a.image\n" },
        { "a.container",
          "[Container]\nImage=a\n[Service]\nUser=app\nEnvironment=HOME=/home/app\n" },
        { "a.container", "[Container]\nImage=a\n[Service]\nDynamicUser=yes\n" },
        { "a.container", "[Container]\nImage=a\nUser=7\n[Service]\nUser=app\nUser=\n",
          "env|--|podman|pull|--quiet|--|a|" },
};

static int make_pull(void *context) {
        _cleanup_(buf_done) Buf sources = buf_make(1024), line = buf_make(1024);
        _cleanup_(task_done) Task task = { .files_directory = "/f" };
        _cleanup_(strlist_done) StrList words = { 0 };
        const char *const *row = context;
        int r = buf_printf(&sources, "%s%c%s%c", row[0], '\0', row[1], '\0');

        if (r == 0)
                r = task_parse(&task, sources.data, sources.n_bytes, NULL);
        if (r == 0)
                r = pull_command(&task, task.sources, false, &words);
        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = buf_printf(&line, "%s|", words.items[i]);
        fault_assert(r < 0 || streq_optional(line.data, row[2]));
        return r;
}

START_TEST(test_pull_commands) {
        for (size_t i = 0; i < ELEMENTSOF(pulls); i++)
                (void)fault_sweep(make_pull, (void *)pulls[i]);
}
END_TEST

static void parse_container(Task *task, Buf *sources, const char *container, const char *pod) {
        ck_assert_int_eq(buf_printf(sources,
                                    "a@1.container%c[Container]\n%s\n%cp.pod%c[Pod]\n%s\n%c", 0,
                                    container, 0, 0, pod, 0),
                         0);
        ck_assert_int_eq(task_parse(task, sources->data, sources->n_bytes, NULL), 0);
}

#define USUAL "systemd-a_1.var.db:/var/db"

/* The image has the VOLUME /var/db. */
START_TEST(test_volumes_without_a_name_get_one) {
        static const struct {
                const char *container, *pod;
                const char *former, *kept, *line;
        } rows[] = {
                { "Volume=a:/var", "", NULL, USUAL, "Volume=" USUAL },
                { "Volume=a:/var/db/17", "", NULL, USUAL },
                { "Volume=/var/db:/other", "", NULL, USUAL },
                { "Volume=a:/var/db\nVolume=", "", NULL, USUAL },
                { "Volume=a:/var/db/:Z", "", NULL, "" },
                { "Volume=/var/db:/var/db", "", NULL, "" },
                { "Mount=type=volume,dst=/var/db,src=a", "", NULL, "" },
                { "Tmpfs=/var/db", "", "old:/var/db", "" },
                { "PodmanArgs=-v a:/var/db -t", "", NULL, "" },
                { "PodmanArgs=--image-volume=ignore", "", NULL, "" },
                { "Pod=p.pod", "Volume=a:/var/db", NULL, "" },
                { "Pod=p.pod", "Volume=/var/db", NULL, "" },
                { "Volume=/a\n[X-Fleet]\nData=disposable", "", "old:/var/db", "" },
                { "Volume=/var/db/", "", NULL, USUAL, "[Container]\nVolume=" USUAL "\n" },
                { "Volume=/%i", "", NULL, "systemd-a_1.1:/1 " USUAL, "Volume=systemd-a_1.1:/1\n" },
                { "Mount=type=volume,dst=/var/db,U", "", NULL, USUAL,
                  "Mount=type=volume,dst=/var/db,U,source=systemd-a_1.var.db\n" },
                { "Volume=a:/a", "", "old:/var/db", "old:/var/db", "Volume=old:/var/db" },
                { "Volume=a:/a", "", "old:/gone", "old:/gone " USUAL, "Volume=old:/gone" },
                { "Volume=a:/a\n[X-Fleet]\nImageVolumes=x%i", "", NULL, "x1.var.db:/var/db" },
                { "Volume=x.var.db:/var/db\n[X-Fleet]\nImageVolumes=x", "", NULL,
                  "x.var.db:/var/db", "[Container]\nVolume=x.var.db:/var/db\n\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf sources = buf_make(1024), text = buf_make(1024);
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                _cleanup_(task_done) Task task = { 0 };
                _cleanup_(freep) char *kept = NULL;
                _cleanup_(freep) char *former = rows[i].former ? strdup(rows[i].former) : NULL;
                char *path = (char[]){ "./var/db/" };

                parse_container(&task, &sources, rows[i].container, rows[i].pod);
                ck_assert_int_eq(volumes_choose(&task, &(StrList){ &former, former != NULL },
                                                &(StrList){ &path, 1 }),
                                 0);
                kept = strlist_join(&task.volumes, " ");
                ck_assert_msg(streq(kept, rows[i].kept), "%s: %s", rows[i].container, kept);
                ck_assert_int_eq(unit_file_copy(task.sources->file, &file), 0);
                ck_assert_int_eq(adapt_volumes(&task, task.sources, file), 0);
                ck_assert_int_eq(unit_file_print(file, &text), 0);
                ck_assert_msg(strstr(text.data, rows[i].line ?: ""), "%s", text.data);
        }
}
END_TEST

START_TEST(test_which_versions_share_an_image) {
        static const struct {
                const char *a, *b;
                bool shares;
        } rows[] = {
                { "Environment=A=1", "Environment=A=2", true },
                { "User=1", "User=1\n[X-Fleet]\nImageRevision=2", false },
                { "Pull=always\nUser=1", "Pull=always\nUser=2", false },
                { "Pull=always", "Pull=always\n[Unit]\nDescription=restarts nothing", true },
                { "User=1", "PodmanArgs=--arch=arm64", false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                char keys[2][UNIT_HASH_BYTES];

                for (size_t k = 0; k < ELEMENTSOF(keys); k++) {
                        _cleanup_(buf_done) Buf sources = buf_make(1024);
                        _cleanup_(task_done) Task task = { 0 };

                        parse_container(&task, &sources, k ? rows[i].b : rows[i].a, "");
                        ck_assert_int_eq(image_pin_key(&task, "a.org/a:1", keys[k]), 0);
                }
                ck_assert_msg(streq(keys[0], keys[1]) == rows[i].shares, "%s", rows[i].b);
        }
}
END_TEST

START_TEST(test_a_folder_is_handed_over_while_it_is_open) {
        char top[] = "/tmp/fleet-test-XXXXXX", from[PATH_MAX], to[PATH_MAX], path[PATH_MAX];
        _cleanup_(fd_closep) int mounted = -1;

        ck_assert_ptr_nonnull(mkdtemp(top));
        ck_assert_int_eq(mkdir(task_join(top, ".", "from", from), 0700), 0);
        ck_assert_int_eq(mkdir(task_join(top, ".", "to", to), 0700), 0);
        ck_assert_int_eq(mkdir(task_join(to, ".", "older", path), 0700), 0);
        mounted = open(from, O_DIRECTORY | O_CLOEXEC);
        for (int i = 0; i < 2; i++)
                ck_assert_int_eq(running_hand_over(from, to), 0);
        ck_assert_int_eq(mkdirat(mounted, "row", 0700), 0);
        ck_assert_int_eq(access(task_join(from, ".", "row", path), F_OK), 0);
        ck_assert_int_eq(unlink(from), 0);
        ck_assert_int_eq(access(task_join(to, ".", "row", path), F_OK), 0);

        glob_t aside;

        ck_assert_int_eq(glob(task_join(top, "to.*", "older", path), 0, NULL, &aside), 0);
        globfree(&aside);
        ck_assert_int_eq(file_remove_tree(top), 0);
}
END_TEST

START_TEST(test_a_mounted_path_stays_one_word) {
        static const char sources[] = "a.container\0[Unit]\nRequiresMountsFor=/a /b\n";
        static const char generated[] =
                "[Unit]\nRequiresMountsFor=/a /b\nRequiresMountsFor=/my disk\nRequiresMountsFor=\"/c d\"\n";
        _cleanup_(task_done) Task task = { .name = "a.container",
                                           .quadlet_directory = "/q",
                                           .files_directory = "/f" };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        ck_assert_int_eq(unit_file_parse(generated, strlen(generated), &file, NULL), 0);
        ck_assert_int_eq(adapt_service(&task, task.sources, file), 0);
        ck_assert_str_eq(file->options[0].value, "/a /b");
        ck_assert_str_eq(file->options[1].value, "\"/my disk\"");
        ck_assert_str_eq(file->options[2].value, "\"/c d\"");
}
END_TEST

START_TEST(test_a_removal_by_name_is_checked) {
        static const char sources[] = "a.container\0[Container]\nContainerName=db\n";
        static const char generated[] = "[Service]\nExecStopPost=-podman rm -f db\n";
        _cleanup_(task_done) Task task = { .name = "a.container",
                                           .quadlet_directory = "/q",
                                           .units_directory = "/u",
                                           .files_directory = "/f" };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        ck_assert_int_eq(unit_file_parse(generated, strlen(generated), &file, NULL), 0);
        ck_assert_int_eq(adapt_service(&task, task.sources, file), 0);
        ck_assert(begins_with(file->options->value, "-/bin/sh "));
        ck_assert(strstr(file->options->value, " container \"db\" %n \"/u\" podman rm -f db"));
}
END_TEST

START_TEST(test_dependencies_get_their_names_on_the_machine) {
        static const char sources[] =
                "a.container\0[Unit]\nAfter=b.container n-network.service c.target\n\0n.network\0";
        _cleanup_(task_done) Task task = { 0 };

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources) - 1, NULL), -EBADMSG);
        task_done(&task);
        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        ck_assert_int_eq(adapt_source(&task, task.sources, task.sources->file), 0);
        ck_assert_str_eq(task.sources->file->options->value,
                         "b.service fleet-da39a3e-n-network.service c.target");
}
END_TEST

START_TEST(test_specifiers_in_references_mean_the_named_unit) {
        static const char sources[] =
                "a@1.container\0[Unit]\nAfter=%p@%i.network b@%i.container c@%n.service\n\0"
                "a@1.network\0[Network]\nNetworkName=%p-%i\n\0"
                "b@2.container\0[Container]\nImage=b\n\0"
                "c@3.volume\0[Volume]\nVolumeName=%p-%i\n";
        _cleanup_(task_done) Task task = { 0 };
        char after[2 * sizeof(QuadletName)];
        const Source *s = task.sources;

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        for (size_t i = 0; i < task.n_sources; i++)
                ck_assert_int_eq(adapt_source(&task, &s[i], s[i].file), 0);
        (void)snprintf(after, sizeof(after), "%s b@1.service c@%%n.service", s[1].service.text);
        ck_assert_str_eq(s[0].file->options->value, after);
        ck_assert_str_eq(unit_file_get_last(s[1].file, "Network", "NetworkName"), "a-network-1");
        ck_assert_str_eq(unit_file_get_last(s[2].file, "Container", "ContainerName"),
                         "systemd-b_2");
        ck_assert_str_eq(unit_file_get_last(s[3].file, "Volume", "VolumeName"), "%p-%i");
}
END_TEST

START_TEST(test_an_instance_gets_a_name_that_every_podman_takes) {
        static const char *const rows[][3] = {
                { "a@1.container", "", "systemd-%p_%i" },
                { "a@1.container", "[Container]\nContainerName=own\n", "own" },
                { "a.container", "", NULL },
                { "a.container", "[Container]\nServiceName=a\n", NULL },
                { "a.container", "[Container]\nServiceName=\"b\"\n", "systemd-b" },
                { "a.container", "[Container]\nServiceName=b\nContainerName=%N-x\n", "b-x" },
                { "a@1.container", "[Container]\nServiceName=b@\n", "systemd-b_1" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf sources = buf_make(1024);
                _cleanup_(task_done) Task task = { 0 };
                UnitFile *file;

                ck_assert_int_eq(
                        buf_printf(&sources, "%s%c%s%c", rows[i][0], '\0', rows[i][1], '\0'), 0);
                ck_assert_int_eq(task_parse(&task, sources.data, sources.n_bytes, NULL), 0);
                file = task.sources->file;
                ck_assert_int_eq(adapt_source(&task, task.sources, file), 0);
                ck_assert_pstr_eq(unit_file_get_last(file, "Container", "ContainerName"),
                                  rows[i][2]);
        }
}
END_TEST

START_TEST(test_a_service_name_means_the_service_on_the_machine) {
        static const char sources[] =
                "a.container\0[Unit]\nAfter=net.service\n[Container]\nServiceName=b\nExec=x\\ \n\0"
                "n.network\0[Network]\nServiceName=net\n";
        _cleanup_(task_done) Task task = { 0 };
        UnitFile *file;

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        file = task.sources->file;
        ck_assert_int_eq(adapt_source(&task, task.sources, file), 0);
        ck_assert_str_eq(file->options->value, task.sources[1].service.text);
        ck_assert_str_eq(unit_file_get_last(file, "Container", "Exec"), "x");
}
END_TEST

START_TEST(test_a_final_backslash_swallows_no_addition) {
        static const char sources[] = "n.network\0[Network]\nDriver=bridge\\ \n";
        _cleanup_(task_done) Task task = { 0 };

        ck_assert_int_eq(task_parse(&task, sources, sizeof(sources), NULL), 0);
        ck_assert_int_eq(adapt_source(&task, task.sources, task.sources->file), 0);
        ck_assert_str_eq(task.sources->file->options->value, "bridge");
}
END_TEST

START_TEST(test_a_service_tells_its_source_unless_it_was_changed) {
        static const char source[] = "[Container]\nExec=a \\\n b\n\n[Unit]\nA=#| b\n";
        _cleanup_(buf_done) Buf text = buf_make(1024);

        ck_assert_int_eq(generated_seal("a.container", source, "[Service]\n", &text), 0);
        ck_assert(generated_is_of(text.data, "a.container") && !generated_is_of(text.data, "a.c"));
        for (size_t n = 0; n < text.n_bytes; n++) {
                _cleanup_(freep) char *cut = strndup(text.data, n);

                ck_assert(!generated_unseal(cut));
        }
        ck_assert(generated_unseal(text.data));
        ck_assert_str_eq(text.data, source);
}
END_TEST

START_TEST(test_the_address_is_that_in_the_first_network) {
        static const char *const rows[][3] = {
                { "a 10.0.0.2 \nb 10.1.0.2 fd00::2\n\n", "b", "10.1.0.2" },
                { "a 10.0.0.2 \nb 10.1.0.2 \n", "", "10.0.0.2" },
                { "a  \nb  fd00::2\n", "a", "fd00::2" },
                { "host  \n\n", "host" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(freep) char *lines = strdup(rows[i][0]);

                ck_assert_pstr_eq(container_address_choose(lines, rows[i][1]), rows[i][2]);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_pull_commands,
                                       test_a_mounted_path_stays_one_word,
                                       test_a_removal_by_name_is_checked,
                                       test_volumes_without_a_name_get_one,
                                       test_which_versions_share_an_image,
                                       test_a_folder_is_handed_over_while_it_is_open,
                                       test_the_address_is_that_in_the_first_network,
                                       test_an_instance_gets_a_name_that_every_podman_takes,
                                       test_dependencies_get_their_names_on_the_machine,
                                       test_a_service_name_means_the_service_on_the_machine,
                                       test_specifiers_in_references_mean_the_named_unit,
                                       test_a_final_backslash_swallows_no_addition,
                                       test_a_service_tells_its_source_unless_it_was_changed };

        return tests_run("fleetd quadlet", tests, ELEMENTSOF(tests));
}

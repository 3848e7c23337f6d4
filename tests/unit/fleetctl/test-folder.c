/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/folder.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/folder/tree.h"
#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/scratch-tree.h"

#define SERVICE    "[Service]\nExecStart=/bin/true\n"
#define TIMER      "[Timer]\nOnCalendar=daily\n"
#define POINTER    "version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize "

#define IS_POINTER "it is a pointer of Git LFS, not the file: run 'git lfs pull'\n"
#define IS_LINK                                                                                   \
        "it is a link that was checked out as text: check it out with git's core.symlinks=true, " \
        "or end it with a newline if it is no link\n"
#define IS_STRAY                                                                                  \
        "the file has text but no section: add one, or if it is a link, check it out with git's " \
        "core.symlinks=true\n"
#define IS_MODULE                                                                      \
        "it is a submodule that is not checked out: run 'git submodule update --init " \
        "--recursive'\n"

/* A folder, and what it means. */
typedef struct Case {
        const char *claim;
        ScratchEntry entries[10]; /* in the folder "in", or outside of it */
        const char *units;        /* "NAME STATE PATH" for each, without "in/" */
        const char *faults;       /* for each a line */
} Case;

static const Case cases[] = {
        { "an empty folder has no units", { { "in", NULL } }, "", "" },
        { "files are found at any depth, and only by their suffix",
          { { "in/web.service", SERVICE },
            { "in/shop/eu/db.service", SERVICE },
            { "in/README", "" },
            { "in/shop/.env", "" },
            { "in/web.service~", "x" },
            { "in/.web.service.swp", "x" },
            { "in/.git/old.service", "x" },
            { "in/nginx.conf.d/site.conf", "x" } },
          "db.service launched shop/eu/db.service\nweb.service launched web.service\n",
          "" },
        { "networks are only stored, a timer can activate a container, and namesakes do not count",
          { { "in/a.container", "[Container]\nImage=a\n" },
            { "in/a.timer", TIMER },
            { "in/a.network", "[Network]\n" },
            { "in/b.network", "[Network]\n[X-Fleet]\nGlobal=true\n" },
            { "in/eth0.network", "[Match]\nName=eth0\n[Network]\nDHCP=yes\n" },
            { "in/manual.pod", "=head1 NAME\n" } },
          "a.container loaded a.container\na.network inactive a.network\na.timer launched "
          "a.timer\nb.network launched b.network\n",
          "" },
        { "two files cannot make one service",
          { { "in/a.container", "[Container]\nImage=a\n" }, { "in/a.service", SERVICE } },
          "a.container launched a.container\na.service launched a.service\n",
          "in/a.container: a.service is the same service: rename one of them\n" },
        { "a set has a name",
          { { "in/fleet.set", "# ours\r\nshop\r\n" }, { "in/web.target", "[Unit]\nA=b\n" } },
          "web.target launched web.target\n",
          "" },
        { "a set cannot lie in another, or have any name",
          { { "in/fleet.set", "a b\n" }, { "in/x/fleet.set", "c" } },
          "",
          "in/fleet.set: \"a b\" cannot be the name of a set: it takes 1 to 128 letters, "
          "digits, \"-\", \"_\" and \".\", and does not begin with a dot\n"
          "in/x/fleet.set: all units here are one set: its name belongs in the outermost "
          "folder\n" },
        { "a template has as many instances as it says, and those that are links or files",
          { { "in/web@.service", SERVICE "[X-Fleet]\nInstances=2\n" },
            { "in/web@blue.service", "-> web@.service" },
            { "in/web@2.service", SERVICE } },
          "web@.service inactive web@.service\n"
          "web@1.service launched web@.service\n"
          "web@2.service launched web@2.service\n"
          "web@blue.service launched web@blue.service\n",
          "" },
        { "a drop-in can say how many",
          { { "in/web@.service", SERVICE "[X-Fleet]\nInstances=2\n" },
            { "in/web@.service.d/few.conf", "[X-Fleet]\nInstances=a\n" } },
          "web@.service inactive web@.service\nweb@a.service launched web@.service\n",
          "" },
        { "what another unit activates is loaded",
          { { "in/a.timer", TIMER },
            { "in/a.service", SERVICE },
            { "in/b.path", "[Path]\nPathExists=/x\nUnit=c.target\n" },
            { "in/c.target", "[Unit]\nA=b\n" },
            { "in/d.socket", "[Socket]\nListenStream=1\nAccept=yes\n" },
            { "in/d@.service", SERVICE },
            { "in/d.service", SERVICE } },
          "a.service loaded a.service\na.timer launched a.timer\nb.path launched b.path\n"
          "c.target loaded c.target\nd.service launched d.service\n"
          "d.socket launched d.socket\nd@.service inactive d@.service\n",
          "" },
        { "if it is an instance, it exists without being named, as on systemd",
          { { "in/b@.timer", TIMER "[X-Fleet]\nInstances=db mail\n" },
            { "in/b@.service", SERVICE },
            { "in/x.timer", TIMER "Unit=b@db.service\n" },
            { "in/y.timer", TIMER "Unit=b@no name.service\n" } },
          "b@.service inactive b@.service\nb@.timer inactive b@.timer\n"
          "b@db.service loaded b@.service\nb@db.timer launched b@.timer\n"
          "b@mail.service loaded b@.service\nb@mail.timer launched b@.timer\n"
          "x.timer launched x.timer\ny.timer launched y.timer\n",
          "" },
        { "links to files and folders elsewhere are followed, and loops end",
          { { "out/x", SERVICE },
            { "out/more/y.service", SERVICE },
            { "in/x.service", "-> ../out/x" },
            { "in/more", "-> ../out/more" },
            { "in/loop", "-> ." },
            { "in/deep/up", "-> .." } },
          "x.service launched x.service\ny.service launched more/y.service\n",
          "" },
        { "links to nowhere are faults, whatever they are",
          { { "in/a.service", "-> b.service" },
            { "in/more", "-> ../out" },
            { "in/c.service", SERVICE },
            { "in/c.service.d/x.conf", "-> y" },
            { "in/d.service", "-> d.service" } },
          "c.service launched c.service\n",
          "in/a.service: it is a link to nowhere\n"
          "in/c.service.d/x.conf: it leads to no file\n"
          "in/d.service: Too many levels of symbolic links\n"
          "in/more: it is a link to nowhere\n" },
        { "a second name is no second unit",
          { { "in/web.service", SERVICE }, { "in/a/alias.service", "-> ../web.service" } },
          "web.service launched web.service\n",
          "in/a/alias.service: this link gives web.service a second name: write "
          "Alias=alias.service in its [Install] section instead\n" },
        { "a link into a hidden folder is the unit itself, as in a volume of Kubernetes",
          { { "in/..2026/a.service", SERVICE },
            { "in/..2026/w@.service", SERVICE },
            { "in/..data", "-> ..2026" },
            { "in/a.service", "-> ..data/a.service" },
            { "in/w@.service", "-> ..data/w@.service" },
            { "in/w@1.service", "-> w@.service" },
            { "in/w@2.service", "-> w@1.service" } },
          "a.service launched a.service\nw@.service inactive w@.service\n"
          "w@1.service launched w@1.service\nw@2.service launched w@2.service\n",
          "" },
        { "a hidden file is not the unit whose name it has",
          { { "in/.common/a.service", SERVICE },
            { "in/a.service", SERVICE },
            { "in/b.service", "-> .common/a.service" } },
          "a.service launched a.service\nb.service launched b.service\n",
          "" },
        { "a chain of links that passes a unit is a second name",
          { { "in/.common/base", SERVICE },
            { "in/.common/next", "-> ../a.service" },
            { "in/a.service", "-> .common/base" },
            { "in/b.service", "-> .common/next" } },
          "a.service launched a.service\n",
          "in/b.service: this link gives a.service a second name: write "
          "Alias=b.service in its [Install] section instead\n" },
        { "of one name there is one unit",
          { { "in/b/web.service", SERVICE },
            { "in/a/web.service", SERVICE },
            { "in/web.service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/a/web.service.d/x.conf", "[Unit]\nA=b\n" } },
          "web.service launched a/web.service\n",
          "in/b/web.service: in/a/web.service has the same name, and there can be only one\n"
          "in/web.service.d/x.conf: in/a/web.service.d/x.conf is for the same units, and has the "
          "same name\n" },
        { "all faults are reported at once, and follow-up faults are not",
          { { "in/a b.service", SERVICE },
            { "in/bad.service", SERVICE "[Oops\n" },
            { "in/bad.service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/bad@.service", "" },
            { "in/bad@1.service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/ok.service", SERVICE },
            { "in/ok.service.d/x.conf", "[Unit]\n[A\n" },
            { "in/plain.service", SERVICE "[X-Fleet]\nInstances=2\n" },
            { "in/web@.service", SERVICE "[X-Fleet]\nInstances=a,b\n" } },
          "ok.service launched ok.service\nweb@.service inactive web@.service\n",
          "in/a b.service: invalid character ' ' in unit name\n"
          "in/bad.service: line 3: unable to find end of section\n"
          "in/bad@.service: the file sets no options\n"
          "in/ok.service.d/x.conf: line 2: unable to find end of section\n"
          "in/plain.service: Instances= has a meaning only for a template, NAME@.service\n"
          "in/web@.service: Instances=: invalid character ',' in unit name\n" },
        { "drop-ins need a unit, and folders of links have no effect",
          { { "in/web.service", SERVICE },
            { "in/wbe.service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/wbe.service.d/y.conf", "[Unit]\nA=b\n" },
            { "in/mail-.service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/timer.d/x.conf", "[Unit]\nA=b\n" },
            { "in/service.d/x.conf", "[Unit]\nA=b\n" },
            { "in/empty.service.d/README", "" },
            { "in/multi-user.target.wants/web.service", "-> ../web.service" } },
          "web.service launched web.service\n",
          "in/mail-.service.d: these drop-ins have no effect: there is no mail-*.service\n"
          "in/multi-user.target.wants: such folders have no effect in a cluster: use Wants=, "
          "Requires= or, in [Install], WantedBy=\n"
          "in/timer.d: these drop-ins have no effect: there is no *.timer\n"
          "in/wbe.service.d: these drop-ins have no effect: there is no wbe.service\n" },
        { "a drop-in with text needs a section",
          { { "in/a.service", SERVICE },
            { "in/a.service.d/1.conf", "../../common/user.conf" },
            { "in/a.service.d/2.conf", POINTER "20\n" },
            { "in/a.service.d/3.conf", "#[Service]\nUser=daemon\n" },
            { "in/a.service.d/4.conf", "\xef\xbb\xbf# nothing\r\n\r\n" },
            { "in/a.service.d/5.conf", "stray\n [Service]\n" },
            { "in/a.service.d/6.conf", "-> /dev/null" } },
          "a.service launched a.service\n",
          "in/a.service.d/1.conf: " IS_LINK "in/a.service.d/2.conf: " IS_POINTER
          "in/a.service.d/3.conf: line 2: " IS_STRAY },
        { "a pointer or a link as text is no Quadlet file, and no other program's",
          { { "in/a.container", POINTER "20\n" },
            { "in/b.network", POINTER "20\n" },
            { "in/c.volume", "../out/c" },
            { "in/d.pod", "/srv/d.pod" },
            { "in/disk.image", POINTER "4000000000\n" } },
          "",
          "in/a.container: " IS_POINTER "in/b.network: " IS_POINTER "in/c.volume: " IS_LINK
          "in/d.pod: line 1: " IS_STRAY },
        { "a link as text is a fault if a folder is missing for it",
          { { "out/a.service", SERVICE },
            { "in/more", "../out" },
            { "in/lost", "../gone" },
            { "in/service.d", "v2" },
            { "in/v2/b.service", SERVICE },
            { "in/current", "v2" },
            { "in/README", "../out/a.service" },
            { "in/notes", "../out\n" } },
          "b.service launched v2/b.service\n",
          "in/lost: " IS_LINK "in/more: " IS_LINK "in/service.d: " IS_LINK },
        { "an empty folder is a fault if it is a submodule",
          { { ".gitmodules", "[submodule \"a\"]\r\n\tpath = in/a\r\n[submodule \"b\"]\n"
                             "path=\"in/service.d\"\n[submodule \"c\"]\n\tpath = in/c\n" },
            { "in/a", NULL },
            { "in/service.d/.git", "gitdir: x\n" },
            { "in/c/.gitmodules", "[submodule \"d\"]\n\tpath = d\n" },
            { "in/c/d", NULL },
            { "in/plain", NULL } },
          "",
          "in/a: " IS_MODULE "in/c/d: " IS_MODULE "in/service.d: " IS_MODULE },
        { "without a folder there is a fault, too",
          { { "out", NULL } },
          "",
          "in: No such file or directory\n" },
        { "text from others cannot control the terminal",
          { { "in/\033[2J.service", SERVICE } },
          "",
          "in/\\x1b[2J.service: invalid character '\\x1b' in unit name\n" },
};

static char *units_of(const Folder *folder) {
        Buf text = buf_make(100000);

        ck_assert_int_eq(buf_append_string(&text, ""), 0);
        for (size_t i = 0; i < folder->n_units; i++)
                ck_assert_int_eq(buf_printf(&text, "%s %s %s\n", folder->units[i].name,
                                            job_state_to_string(folder->units[i].desired),
                                            folder->units[i].path + strlen("in/")),
                                 0);
        return buf_take_string(&text);
}

static char *faults_of(const StrList *faults) {
        Buf text = buf_make(100000);

        ck_assert_int_eq(buf_append_string(&text, ""), 0);
        for (size_t i = 0; i < faults->n_items; i++)
                ck_assert_int_eq(buf_printf(&text, "%s\n", faults->items[i]), 0);
        return buf_take_string(&text);
}

START_TEST(test_what_folders_mean) {
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(folder_done) Folder folder = { 0 };
                _cleanup_(strlist_done) StrList faults = { 0 };
                _cleanup_(freep) char *units = NULL, *text = NULL;
                int r;

                scratch_enter(cases[i].entries);
                r = folder_read("in/", &folder, &faults);
                scratch_leave();

                units = units_of(&folder);
                text = faults_of(&faults);
                ck_assert_msg(streq(units, cases[i].units) && streq(text, cases[i].faults),
                              "%s:\n%s\n%s", cases[i].claim, units, text);
                ck_assert_int_eq(r, cases[i].faults[0] ? FOLDER_E_FAULTS : 0);
        }
}
END_TEST

static void check_content(const Folder *folder, const char *name, const char *content) {
        const FolderUnit *unit = folder_find(folder, name);
        _cleanup_(buf_done) Buf text = buf_make(10000);

        ck_assert_ptr_nonnull(unit);
        ck_assert_int_eq(unit_file_print(unit->file, &text), 0);
        ck_assert_str_eq(text.data, content);
}

/* Drop-ins of an instance, its template, a prefix and the type apply in order of their names.
 * Instances= is no part of the content, so that more instances change none. */
START_TEST(test_content) {
        static const ScratchEntry entries[] = {
                { "fleet.set", "shop" },
                { "a/web-x@.service", "\xef\xbb\xbf[Service]\r\nExecStart=old\r\n[X-Fleet]\r\n"
                                      "Instances=2\r\n; \xff\r\nGlobal=y" },
                { "web-x@.service.d/20.conf", "[Service]\nExecStart=\nExecStart=new" },
                { "b/web-x@2.service.d/30.conf", "[Service]\nNice=2\n" },
                { "web-.service.d/10.conf", "[Service]\nA=prefix\n" },
                { "service.d/10.conf", "[Service]\nA=type\n" },
                { "service.d/40.conf", "[X-Fleet]\nGlobal=false\n" },
                { "service.d/30.conf", "[Service]\nNice=1\n" },
                { NULL },
        };
        _cleanup_(folder_done) Folder folder = { 0 };
        _cleanup_(strlist_done) StrList faults = { 0 };

        scratch_enter(entries);
        ck_assert_int_eq(folder_read(".", &folder, &faults), 0);
        scratch_leave();

        ck_assert_str_eq(folder.set, "shop");
        ck_assert_str_eq(folder.units[0].path, "a/web-x@.service");
        ck_assert_uint_eq(folder.drop_in_places.n_items, 2);
        check_content(&folder, "web-x@1.service",
                      "[Service]\nExecStart=old\nA=prefix\nExecStart=\nExecStart=new\nNice=1\n\n"
                      "[X-Fleet]\nGlobal=false\n");
        check_content(&folder, "web-x@2.service",
                      "[Service]\nExecStart=old\nA=prefix\nExecStart=\nExecStart=new\nNice=2\n\n"
                      "[X-Fleet]\nGlobal=false\n");
        ck_assert_ptr_null(folder_find(&folder, "web-x@3.service"));
}
END_TEST

static void check_only_fault(const char *fault) {
        _cleanup_(folder_done) Folder folder = { 0 };
        _cleanup_(strlist_done) StrList faults = { 0 };

        ck_assert_int_eq(folder_read(".", &folder, &faults), FOLDER_E_FAULTS);
        ck_assert_uint_eq(faults.n_items, 1);
        ck_assert_str_eq(faults.items[0], fault);
}

/* A folder can have as many units as one request can create, and not one more. */
START_TEST(test_too_many_units) {
        static const ScratchEntry entries[] = {
                { "a@.service", SERVICE "[X-Fleet]\nInstances=4095\n" },
                { NULL },
        };
        _cleanup_(folder_done) Folder folder = { 0 };
        _cleanup_(strlist_done) StrList faults = { 0 };
        FILE *file;

        scratch_enter(entries);
        ck_assert_int_eq(folder_read(".", &folder, &faults), 0);
        ck_assert_uint_eq(folder.n_units, FOLDER_MAX_UNITS);

        file = fopen("b.target", "w");
        ck_assert_ptr_nonnull(file);
        ck_assert_int_ge(fputs("[Unit]\nA=b\n", file), 0);
        ck_assert_int_eq(fclose(file), 0);
        check_only_fault(".: more than 4096 units, the most that a folder can have");
        scratch_leave();
}
END_TEST

/* A folder within too many others ends the search. */
START_TEST(test_too_deep) {
        char path[2 * (TREE_MAX_DEPTH + 1) + 1], fault[200];
        const ScratchEntry entries[] = { { path, NULL }, { NULL } };

        for (size_t i = 0; i < sizeof(path); i++)
                path[i] = "d/"[i % 2];
        path[sizeof(path) - 2] = '\0';
        (void)snprintf(fault, sizeof(fault),
                       "%s: more than 32 folders within folders, the most that a folder can have",
                       path);

        scratch_enter(entries);
        check_only_fault(fault);
        scratch_leave();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_what_folders_mean, test_content, test_too_many_units,
                                       test_too_deep };

        return tests_run("folder", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

/* mishaps [--write] FILE (tests/unit/expected.h): plays each scene once for every call that it takes
 * and every way in which that call can go wrong. A line of the file says
 *
 *     mishaps: the calls that follow -> the result | the unit and its files | a start afterwards
 *
 * Whatever happened, the host must come to rest, and the unit can then be removed without a trace. */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "tests/unit/expected.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

#define PLAIN "[Service]\nExecStart=/bin/a\n"
#define OTHER "[Service]\nExecStart=/bin/b\n"
#define RICH  PLAIN "[Install]\nWantedBy=t.target\n[X-Fleet]\nExclusive=true\n"
#define TIMER "[Timer]\nOnActiveSec=1h\n"

enum { REST_MS = 250, LINE_MAX_BYTES = 2048 };

/* Steps are letters: see act(). */
typedef struct Scene {
        const char *title, *name;
        const char *before; /* the steps that lead to it */
        char step;
        const char *first, *second; /* contents */
} Scene;

static const Scene scenes[] = {
        { "A new unit is loaded", "a.service", "", '1', RICH },
        { "One that another unit mentions", "a.service", "p", '1', PLAIN },
        { "One that systemd has kept after an unload", "a.service", "p1u", '2', PLAIN, OTHER },
        { "One that systemd cannot use", "a.service", "", '1', PLAIN "Bad=yes\n" },
        { "A slice that exists without a file", "a.slice", "o", '1', "[Slice]\nCPUWeight=1\n" },
        { "The same content is loaded again", "a.service", "1", '1', RICH },
        { "Other content for a unit that systemd has forgotten", "a.service", "1", '2', RICH,
          OTHER },
        { "For one that has failed", "a.service", "1sf", '2', OTHER, RICH },
        { "For one that runs, beside a timer", "a.service", "t1s", '2', PLAIN, OTHER },
        { "For a timer that a reload has met", "a.timer", "1smd", '2', TIMER,
          TIMER "OnBootSec=1\n" },
        { "Such a timer is restarted", "a.timer", "1smd", 'r', TIMER },
        { "A unit that has failed is started", "a.service", "1sf", 's', PLAIN },
        { "A start fails", "a.service", "1", 's', PLAIN "Fail=yes\n" },
        { "A program ends at once", "a.service", "1", 's', PLAIN "Falls=yes\n" },
        { "A restart needs a reload that was refused before", "a.service", "1s-2+", 'r', PLAIN,
          OTHER },
        { "A unit is stopped", "a.service", "1s", 'x', PLAIN },
        { "A failed unit that only systemd can disable is unloaded", "a.service", "1sf", 'u',
          PLAIN "[Install]\nAlso=b.service\n" },
        { "A daemon starts that owes a reload", "a.timer", "1sm", 'd', TIMER },
        { "A daemon starts and misses a link", "a.service", "1l", 'd', PLAIN },
};

typedef enum Mishap { DENIED, LACK, TIMEOUT, GARBLED, CANCEL, CUT, EXIT, _MISHAP_MAX } Mishap;

static const struct {
        const char *name;
        FakeVerdict verdict;
} mishaps[] = {
        [DENIED] = { "denied",
                     { FAKE_FATE_REFUSED, 0, "org.freedesktop.DBus.Error.AccessDenied" } },
        [LACK] = { "lack", { FAKE_FATE_REFUSED, 0, "org.freedesktop.DBus.Error.NoMemory" } },
        [TIMEOUT] = { "timeout", { FAKE_FATE_UNHEARD } },
        [GARBLED] = { "garbled", { FAKE_FATE_GARBLED } },
        [CANCEL] = { "cancel", { FAKE_FATE_DONE, 20 * US_PER_MS } },
        [CUT] = { "cut", { FAKE_FATE_UNHEARD, US_PER_S } },
        [EXIT] = { "exit", { FAKE_FATE_UNHEARD, US_PER_S } },
};

/* A scene with one mishap. */
typedef struct Take {
        const Scene *scene;
        Mishap mishap;
        int n_spared;  /* calls before the one that goes wrong */
        char call[32]; /* that one; empty until it has come */
        Harness *harness;
        Ask ask;
        Buf line;
} Take;

static void restart_daemon(Harness *harness) {
        harness_stop(harness);
        harness_start(harness);
}

static void act(Take *take, char step) {
        const char *name = take->scene->name;
        Harness *harness = take->harness;

        take->ask = (Ask){ 0 };
        if (step == '1' || step == '2')
                ask_load(harness, &take->ask, name,
                         step == '1' ? take->scene->first : take->scene->second);
        else if (step == 's')
                ask_start(harness, &take->ask, name);
        else if (step == 'r')
                ask_restart(harness, &take->ask, name);
        else if (step == 'x')
                ask_stop(harness, &take->ask, name);
        else if (step == 'u')
                ask_unload(harness, &take->ask, name);
        else if (step == 'd')
                restart_daemon(harness);
        else if (step == 'p')
                fake_systemd_pin(harness->systemd, name);
        else if (step == 'o')
                fake_systemd_add_own(harness->systemd, name, &(FakeOwn){ "active", "", "" });
        else if (step == 'f')
                fake_systemd_unit_dies(harness->systemd, name);
        else if (step == 'm')
                harness_write_file(harness, ".reload", "");
        else if (step == 'l')
                ck_assert_int_eq(unlink(harness_path(harness, "systemd/user/a.service")), 0);
        else if (step == 't')
                ck_assert(do_load(harness, "t.timer", TIMER) == 0 &&
                          do_start(harness, "t.timer") == 0);
        else
                fake_systemd_refuse_reloads(harness->systemd,
                                            step == '-' ? "System.Error.ENOSPC" : NULL);
}

static void perform(Take *take, const char *steps) {
        for (; *steps; steps++) {
                act(take, *steps);
                if (take->ask.request.host)
                        (void)harness_wait(take->harness, &take->ask);
                harness_until_ready(take->harness);
                harness_pass(take->harness, 10);
        }
}

static FakeVerdict judge(const char *member, void *userdata) {
        Take *take = userdata;

        if (take->n_spared-- != 0)
                return (FakeVerdict){ FAKE_FATE_DONE };
        (void)snprintf(take->call, sizeof(take->call), "%s", member);
        fake_systemd_forget_calls(take->harness->systemd);
        return mishaps[take->mishap].verdict;
}

static void interrupt(Take *take) {
        if (take->mishap == CANCEL)
                host_cancel(&take->ask.request);
        else if (take->mishap == EXIT)
                restart_daemon(take->harness);
        else if (take->mishap == CUT) {
                harness_set_connected(take->harness, false);
                harness_set_connected(take->harness, true);
        }
}

static const char *status_name(int status) {
        static const char *const names[_HOST_E_MAX] = { "OK",      "LOAD",  "JOB",
                                                        "NO_UNIT", "TAKEN", "LACK" };

        return status < 0 ? strerrorname_np(-status) : names[status];
}

/* A call is written as its member, or as the property that it gets. */
static void say_calls(Take *take) {
        const char *call = fake_systemd_calls(take->harness->systemd);

        for (; *call; call = strchr(call, '\n') + 1) {
                if (strncmp(call, "Get ", 4) == 0)
                        call = strchr(call + 4, ' ') + 1;
                (void)buf_printf(&take->line, " %.*s", (int)strcspn(call, " \n"), call);
        }
        (void)buf_printf(&take->line, " -> %s", status_name(take->ask.status));
        fake_systemd_forget_calls(take->harness->systemd);
}

static const char *content_of(const Scene *scene, const char *text) {
        if (!text)
                return "none";
        return streq(text, scene->first) ? "first" : "second";
}

static void say_traces(const Take *take, Buf *out) {
        static const struct {
                const char *word, *folder, *rest;
        } traces[] = {
                { "file", "deep/units", "" },
                { "link", "systemd/user", "" },
                { "wanted", "systemd/user/t.target.wants", "" },
                { "drop-ins", "systemd/user", ".d" },
                { "guarded", "systemd/user", ".d/50-fleet-exclusive.conf" },
                { "kept", "systemd/user", ".d/00-fleet-timer.conf" },
        };

        for (size_t i = 0; i < ELEMENTSOF(traces); i++) {
                char path[128];

                (void)snprintf(path, sizeof(path), "%s/%s%s", traces[i].folder, take->scene->name,
                               traces[i].rest);
                if (harness_has(take->harness, path))
                        (void)buf_printf(out, " %s", traces[i].word);
        }
}

static void say_unit(Take *take) {
        const HostUnit *unit = host_find(take->harness->host, take->scene->name);
        char path[64], hash[UNIT_HASH_BYTES] = "";
        _cleanup_(freep) char *text = NULL;

        (void)snprintf(path, sizeof(path), "deep/units/%s", take->scene->name);
        if (file_read(harness_path(take->harness, path), 1000, &text, NULL) == 0)
                unit_text_hash(text, strlen(text), hash);
        ck_assert_str_eq(unit ? unit->hash : "", hash);
        if (unit)
                (void)buf_printf(&take->line, " %s/%s %s", unit->load, unit->active,
                                 content_of(take->scene, text));
        say_traces(take, &take->line);
        if (harness_has_file(take->harness, ".reload"))
                (void)buf_append_string(&take->line, " stale");
}

static void play_take(Take *take) {
        Harness *harness = take->harness = harness_open(HARNESS_VIRTUAL);
        _cleanup_(buf_done) Buf left = buf_make(LINE_MAX_BYTES);

        perform(take, take->scene->before);
        fake_systemd_forget_calls(harness->systemd);
        fake_systemd_set_judge(harness->systemd, judge, take);
        act(take, take->scene->step);
        for (unsigned i = 0; i < REST_MS && !take->call[0]; i++)
                harness_pass(harness, 1);
        if (take->call[0])
                interrupt(take);
        harness_pass(harness, REST_MS);
        ck_assert(host_is_ready(harness->host));
        ck_assert_uint_eq(take->ask.n_done, take->scene->step != 'd');
        harness_check_idle(harness);
        fake_systemd_set_judge(harness->systemd, NULL, NULL);

        say_calls(take);
        if (take->ask.status > 0)
                (void)buf_printf(&take->line, " %.*s", (int)strcspn(take->ask.why, ";"),
                                 take->ask.why);
        (void)buf_append_string(&take->line, " |");
        say_unit(take);
        (void)buf_append_string(&take->line, " |");
        perform(take, "s");
        say_calls(take);
        (void)buf_printf(&take->line, " %s",
                         content_of(take->scene,
                                    fake_systemd_loaded_text(harness->systemd, take->scene->name)));

        perform(take, "xu");
        say_traces(take, &left);
        ck_assert_msg(left.n_bytes == 0, "%s, %s: left%s", take->scene->title, take->call,
                      left.data);
        harness_close(harness);
}

/* Mishaps in a row that have the same effect share a line. Returns false if there is no such call. */
static bool play_call(const Scene *scene, int n_spared, Buf *out) {
        _cleanup_(freep) char *last = NULL;

        for (Mishap mishap = 0; mishap < _MISHAP_MAX; mishap++) {
                Take take = { scene, mishap, n_spared, .line = buf_make(LINE_MAX_BYTES) };

                play_take(&take);
                if (!take.call[0]) {
                        (void)buf_printf(out, "  all goes well:%s\n", take.line.data);
                        buf_done(&take.line);
                        return false;
                }
                if (!last)
                        (void)buf_printf(out, "  %s\n   ", take.call);
                else if (!streq(last, take.line.data))
                        (void)buf_printf(out, ":%s\n   ", last);
                (void)buf_printf(out, " %s", mishaps[mishap].name);
                free(last);
                last = buf_take_string(&take.line);
        }
        (void)buf_printf(out, ":%s\n", last);
        return true;
}

static void play(Buf *out) {
        for (size_t i = 0; i < ELEMENTSOF(scenes); i++) {
                int n_spared = 0;

                (void)buf_printf(out, "%s\n", scenes[i].title);
                while (play_call(&scenes[i], n_spared, out))
                        n_spared++;
        }
}

int main(int argc, char **argv) {
        return expected_main(argc, argv, "host mishaps", play);
}

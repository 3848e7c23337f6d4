/* SPDX-License-Identifier: Apache-2.0 */

/* Each updating command, with each kind of unit, each kind of version, and all replicas up or one down.
 * The real fleetctl runs against the real API; replicas are counted on the machines.
 *
 * `test-update-table apply/pod/exits-1/all-up` prints what happens in the rows whose names contain
 * that text. Otherwise it plays one row in CASE_STRIDE (tests/meson.build). */

#include <check.h>

#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum {
        N_REPLICAS = SITE_WORKERS,
        OLD = 1, /* programs */
        NEW = 2,
        LONG_RUN_MS = 3 * 3600 * 1000, /* outlasts the row */
        DEADLINE_S = 600,              /* of a step */
        SETTLE_MS = 90 * 1000,         /* for failover */
        ANY = -1,
};

typedef enum Verb { APPLY, ROLLBACK, SCALE, RESTART, START, LOAD, N_VERBS } Verb;
static const char *const verbs[] = { "apply", "rollback", "scale", "restart", "start", "load" };

static const char *const kinds[] = {
        [SERVICE_SINGLE] = "single", [SERVICE_INSTANCES] = "instances", [SERVICE_GLOBAL] = "global",
        [SERVICE_SOCKET] = "socket", [SERVICE_TIMER] = "timer",         [SERVICE_POD] = "pod",
};

typedef enum Flaw {
        GOOD,
        MISSING,
        EXITS_1,
        EXITS_0,
        EXITS_0_AT_ONCE,
        DIES_LATE,
        NEVER_READY,
        CUTS_OFF,
        N_FLAWS
} Flaw;
static const struct {
        const char *name;
        FakeProgram program;
} versions[] = {
        [GOOD] = { "good", { FAKE_RUNS, 100, 500 } },
        [MISSING] = { "missing", { FAKE_IS_MISSING } },
        [EXITS_1] = { "exits-1", { FAKE_EXITS_1, 100, 500 } },
        [EXITS_0] = { "exits-0", { FAKE_EXITS_0, 100, 500 } },
        [EXITS_0_AT_ONCE] = { "exits-0-at-once", { FAKE_EXITS_0 } },
        /* After the healthy period of 2 s, and during that of the next replica. */
        [DIES_LATE] = { "dies-late", { FAKE_EXITS_1, 100, 3000 } },
        [NEVER_READY] = { "never-ready", { FAKE_NEVER_READY } },
        [CUTS_OFF] = { "cuts-off", { FAKE_CUTS_OFF, 100, 500 } },
};

typedef enum Down { ALL_UP, FIRST_DOWN, LAST_DOWN, N_DOWNS } Down;
static const char *const downs[] = { "all-up", "first-down", "last-down" };

typedef struct Row {
        Verb verb;
        ServiceKind kind;
        Flaw flaw;
        Down down;
} Row;

/* What must come of a row; ANY = nothing is promised. */
typedef struct Promise {
        int exit_code;
        int worst;            /* at least this many replicas are alive at any moment... */
        int end_min, end_max; /* ...and this many when all has settled */
        int n_new;            /* of those, this many run the new program */
        int n_cut;            /* at most this many machines are cut off */
        int n_starts;         /* at most this many processes are started */
} Promise;

/* The rules */

static int n_replicas(Row row) {
        return row.kind == SERVICE_SINGLE ? 1 : N_REPLICAS;
}

static int n_up(Row row) {
        return n_replicas(row) - (row.down != ALL_UP);
}

static bool ends_cleanly(Row row) {
        return row.flaw == EXITS_0 || row.flaw == EXITS_0_AT_ONCE;
}

/* These two bring no content. Their version is the program that the machines have by now. */
static bool keeps_content(Row row) {
        return row.verb == RESTART || row.verb == SCALE;
}

/* `start` and `restart` make a socket's service a launched one. */
static bool is_activated(Row row) {
        return row.kind == SERVICE_SOCKET && row.verb != START && row.verb != RESTART;
}

static bool has_meaning(Row row) {
        if (row.verb == SCALE && (row.kind == SERVICE_SINGLE || row.kind == SERVICE_GLOBAL))
                return false;                                       /* only templates are scaled */
        return row.kind != SERVICE_SINGLE || row.down != LAST_DOWN; /* the last is the first */
}

/* One more instance. Nothing that runs is stopped, and all starts are at the same time. */
static Promise promise_of_scale(Row row) {
        const int up = n_up(row), all = N_REPLICAS + 1;
        const int unless_down = row.down == ALL_UP ? 0 : ANY;

        if (row.kind == SERVICE_TIMER)
                return (Promise){ unless_down, up, up, up, ANY, 0, 0 };
        if (row.kind == SERVICE_SOCKET && row.down == ALL_UP)
                return (Promise){ 0, up, up, up, ANY, 0, 0 };
        /* There is no former content, so failover takes this one along. */
        if (row.flaw == CUTS_OFF)
                return (Promise){
                        row.kind == SERVICE_SOCKET ? ANY : 1, ANY, ANY, ANY, ANY, ANY, ANY
                };
        if (row.kind == SERVICE_SOCKET)
                return (Promise){ ANY, up, up, up + 1, ANY, 0, 1 };
        if (row.flaw == GOOD)
                return (Promise){ 0, up, all, all, ANY, 0, all - up };
        /* At a first start a clean end is a note. A late end comes after the command's. */
        if (ends_cleanly(row) || row.flaw == DIES_LATE)
                return (Promise){
                        row.flaw == DIES_LATE ? 0 : unless_down, up, up, up, ANY, 0, ANY
                };
        return (Promise){ 1, up, up, up, ANY, 0, ANY };
}

/* Its replicas are runs in progress; one is down if its last run has failed. */
static Promise promise_of_timer(Row row) {
        const int up = n_up(row);

        if (row.verb == APPLY || row.verb == ROLLBACK)
                return (Promise){ 0, up, up, up, 0, 0, 0 };
        if (row.verb == LOAD)
                return (Promise){ 0, ANY, ANY, ANY, 0, 0, 0 };
        /* The others end a run, begin one, and await its end. The deadline does not kill it. */
        if (row.flaw == GOOD || ends_cleanly(row))
                return (Promise){ 0, ANY, 0, 0, 0, 0, N_REPLICAS };
        if (row.flaw == NEVER_READY)
                return (Promise){ 1, ANY, up, N_REPLICAS, ANY, 0, N_REPLICAS };
        return (Promise){ 1, ANY, ANY, ANY, ANY, ANY, ANY };
}

/* A replica that is down goes first, and takes the place of a healthy one. But a failed copy of a
 * global unit blocks nothing, and a socket's service that does not run need not be started. */
static int n_spared(Row row) {
        return row.down != ALL_UP && (row.kind == SERVICE_GLOBAL || row.kind == SERVICE_SOCKET);
}

static Promise promise_of_failure(Row row) {
        const int n = n_replicas(row), up = n_up(row);
        const int worst = n - n_spared(row) - (row.flaw == DIES_LATE ? 2 : 1);
        Promise promise = { 1, worst, worst, n - 1, 0, 0, ANY };

        if (row.verb == APPLY || row.verb == ROLLBACK) {
                promise.end_min = up;
                promise.end_max = n;
        } else if (row.kind == SERVICE_GLOBAL && row.verb == START) {
                /* The failing machine gets its former content back; a late failure has a successor. */
                promise.end_min = up - (row.flaw == DIES_LATE);
                promise.end_max = n;
        }
        if (row.flaw != CUTS_OFF)
                return promise;

        /* A lost machine is no verdict on a version that has worked before. */
        if (row.verb == ROLLBACK)
                return (Promise){ 1, ANY, ANY, ANY, ANY, ANY, ANY };
        /* Failover takes the former content to another machine, where a socket waits for a client. */
        if (row.verb == RESTART && row.kind != SERVICE_GLOBAL)
                return (Promise){ 1, ANY, ANY, ANY, ANY, ANY, ANY };
        promise.n_cut = 1 + (row.kind == SERVICE_GLOBAL ? n_spared(row) : 0);
        promise.end_min = row.kind == SERVICE_GLOBAL || row.kind == SERVICE_SOCKET ? up - 1 : n;
        promise.end_max = row.kind == SERVICE_GLOBAL ? n - 1 : n;
        return promise;
}

static Promise promise_of(Row row) {
        const int n = n_replicas(row);

        if (row.verb == SCALE)
                return promise_of_scale(row);
        if (row.kind == SERVICE_TIMER)
                return promise_of_timer(row);
        /* To load a launched unit is to stop it, so the version never runs. */
        if (row.verb == LOAD && row.kind != SERVICE_SOCKET)
                return (Promise){ 0, 0, 0, 0, 0, 0, 0 };
        if (row.flaw == GOOD && is_activated(row))
                return (Promise){
                        0, n_up(row) - 1, n_up(row), n, row.down == ALL_UP ? n : ANY, 0, n
                };
        if (row.flaw == GOOD)
                return (Promise){ 0, n - 1 - n_spared(row), n, n, n, 0, n };
        /* An activated service may end with 0, and so may one that takes the place of nothing that runs. */
        if (ends_cleanly(row) && (is_activated(row) || n_up(row) == 0))
                return (Promise){ 0, 0, 0, 0, 0, 0, n };
        /* With no second replica, the command has ended by then. */
        if (row.kind == SERVICE_SINGLE && row.flaw == DIES_LATE)
                return (Promise){ 0, 0, 0, 0, 0, 0, 1 };
        return promise_of_failure(row);
}

/* Playing a row */

static Site site;
static const char *wanted; /* part of the names of the rows to play and print; NULL = play all */
static struct { int worst, n_starts; } seen;

/* Counts replicas that are alive with this program; 0 = with any. */
static int count_alive(unsigned program) {
        int n = 0;

        for (size_t replica = 0; replica < SITE_REPLICAS_MAX; replica++) {
                int n_copies = 0;

                for (size_t machine = 1; machine < SITE_MACHINES; machine++) {
                        const Copy copy = { 0, replica, machine };

                        n_copies += site_is_alive(&site, copy) &&
                                    (program == 0 || site_process(&site, copy)->program == program);
                }
                n += site.services[0].kind == SERVICE_GLOBAL ? n_copies : n_copies > 0;
        }
        return n;
}

static int count_new_files(void) {
        int n = 0;

        for (size_t replica = 0; replica < N_REPLICAS; replica++)
                for (size_t i = 1; i < SITE_MACHINES; i++)
                        n += fake_machine_unit_program(site.sim.machines[i].fake,
                                                       site_unit(&site, 0, replica, NULL).text) ==
                             NEW;
        return n;
}

static void on_event(Site *, Copy, FakeEvent event, const Process *) {
        seen.n_starts += event == FAKE_BEGAN;
        if (count_alive(0) < seen.worst)
                seen.worst = count_alive(0);
}

static void apply_program(unsigned program) {
        site.services[0].program = program;
        site_write_folder(&site);
        site_run(&site, "apply %s", site.folder);
}

static void set_up(Row row) {
        const size_t down = row.down == LAST_DOWN ? N_REPLICAS - 1 : 0;
        const FakeProgram good = { FAKE_RUNS, 100, LONG_RUN_MS };

        site.services[0] = (Service){ .kind = row.kind, .n_instances = N_REPLICAS };
        site.programs[OLD] = site.programs[NEW] = good;
        if (row.verb == ROLLBACK)
                apply_program(NEW);
        apply_program(keeps_content(row) ? NEW : OLD);

        for (size_t i = 0;
             i < N_REPLICAS && (row.kind == SERVICE_SOCKET || row.kind == SERVICE_TIMER); i++) {
                const bool fails = row.down != ALL_UP && i == down;

                site.programs[OLD] = site.programs[NEW] = fails ? versions[EXITS_1].program : good;
                site_trigger(&site, 0, i);
        }
        site.programs[OLD] = good;
        rig_run_ms(&site.sim.rig, 5000);
        for (size_t machine = 1; machine < SITE_MACHINES && row.down != ALL_UP; machine++)
                if (row.kind != SERVICE_GLOBAL || machine == 1 + down)
                        site_crash(&site,
                                   (Copy){ 0, row.kind == SERVICE_GLOBAL ? 0 : down, machine });
        rig_run_ms(&site.sim.rig, 5000);
        ck_assert_int_eq(count_alive(0), n_up(row));

        site.programs[NEW] = versions[row.flaw].program;
        site.services[0].program = NEW;
        site_write_folder(&site);
}

static void make_line(Row row, Buf *line) {
        static const char *const companions[] = {
                [SERVICE_SOCKET] = "socket", [SERVICE_TIMER] = "timer", [SERVICE_POD] = "container"
        };
        char prefix[sizeof(site.folder) + 1] = "";

        (void)buf_append_string(line, verbs[row.verb]);
        if (row.verb == APPLY) {
                (void)buf_printf(line, " %s", site.folder);
        } else if (row.verb == SCALE) {
                (void)buf_printf(line, " a@.%s=%d", row.kind == SERVICE_POD ? "pod" : "service",
                                 N_REPLICAS + 1);
                if (companions[row.kind])
                        (void)buf_printf(line, " a@.%s=%d", companions[row.kind], N_REPLICAS + 1);
        } else {
                if (row.verb == START || row.verb == LOAD) {
                        (void)buf_append_string(line, " --replace");
                        (void)snprintf(prefix, sizeof(prefix), "%s/", site.folder);
                }
                site_append_units(&site, 0, prefix, line);
        }
}

static void compare(Buf *faults, const char *what, int value, int min, int max) {
        if (min != ANY && value < min)
                (void)buf_printf(faults, "; %s: %d, less than %d", what, value, min);
        if (max != ANY && value > max)
                (void)buf_printf(faults, "; %s: %d, more than %d", what, value, max);
}

static void play(Row row, Buf *faults) {
        const Promise promise = promise_of(row);
        _cleanup_(buf_done) Buf line = buf_make(1024);
        Ctl ctl = { 0 };
        int n_cut = 0;

        set_up(row);
        make_line(row, &line);
        seen.worst = n_up(row);
        seen.n_starts = 0;
        site.on_event = on_event;
        site_start(&site, &ctl, "*", line.data);
        /* A failed copy of a global unit may use up one deadline before another copy does. */
        if (!ctl_wait(&ctl, (uint64_t)(1 + n_spared(row)) * (row.kind == SERVICE_POD ? 10 : 1) *
                                            DEADLINE_S * 1000 +
                                    SETTLE_MS))
                (void)buf_append_string(faults, "; it does not end");
        ctl_done(&ctl);
        rig_run_ms(&site.sim.rig, SETTLE_MS);

        for (size_t i = 0; i < SITE_MACHINES; i++)
                n_cut += site.is_cut[i];
        compare(faults, "exit code", ctl.exit_code, promise.exit_code, promise.exit_code);
        compare(faults, "alive at worst", seen.worst, promise.worst, ANY);
        compare(faults, "alive at the end", count_alive(0), promise.end_min, promise.end_max);
        if (!keeps_content(row))
                compare(faults, "alive with the new version", count_alive(NEW), promise.n_new,
                        promise.n_new);
        if (row.kind == SERVICE_TIMER && !keeps_content(row) && promise.exit_code == 0)
                compare(faults, "new files", count_new_files(), N_REPLICAS, N_REPLICAS);
        compare(faults, "machines cut off", n_cut, ANY, promise.n_cut);
        compare(faults, "starts", seen.n_starts, ANY, promise.n_starts);
}

START_TEST(test_table) {
        const unsigned n_kinds = ELEMENTSOF(kinds);
        unsigned n_rows = 0, n_failed = 0;

        for (unsigned i = 0; i < N_VERBS * n_kinds * N_FLAWS * N_DOWNS; i++) {
                const Row row = { i / N_DOWNS / N_FLAWS / n_kinds, i / N_DOWNS / N_FLAWS % n_kinds,
                                  i / N_DOWNS % N_FLAWS, i % N_DOWNS };
                _cleanup_(buf_done) Buf faults = buf_make(1024);
                char name[80];

                (void)snprintf(name, sizeof(name), "%s/%s/%s/%s", verbs[row.verb], kinds[row.kind],
                               versions[row.flaw].name, downs[row.down]);
                if (!has_meaning(row) || (wanted ? !strstr(name, wanted) : i % CASE_STRIDE != 0))
                        continue;
                site_init(&site, i, wanted);
                site_trace(&site, "row %s", name);
                play(row, &faults);
                site_done(&site);
                n_rows++;
                n_failed += faults.n_bytes > 0;
                if (faults.n_bytes > 0)
                        (void)printf("%s:%s\n", name, faults.data + 1);
        }
        ck_assert_msg(n_rows > 0 && n_failed == 0, "%u of %u rows fail", n_failed, n_rows);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = { test_table };

        wanted = argc > 1 ? argv[1] : NULL;
        return tests_run("sim update-table", tests, ELEMENTSOF(tests));
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The harness: real sockets, one loop for both sides. To wait, it runs the loop until a
 * condition is true. */

#include "tests/unit/host/harness.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/host/systemd/private.h"
#include "tests/unit/host/fake-private.h"

enum { TIMEOUT_US = 10 * US_PER_S, LOOK_US = 20 * US_PER_MS };

static void on_unit(const HostUnit *unit, void *userdata) {
        Harness *harness = userdata;

        harness->n_told++;
        harness->n_vanished += unit->hash[0] == '\0' && unit->load[0] == '\0';
}

static void on_ready(bool is_ready, const char *why, void *userdata) {
        Harness *harness = userdata;

        ck_assert(is_ready == !why);
        harness->n_ready += is_ready;
        harness->n_lost += !is_ready;
}

static void on_done(HostRequest *request, int status, const char *why) {
        Ask *ask = container_of(request, Ask, request);

        ck_assert(!request->host);
        ck_assert((status == 0) == !why);
        /* The listener has heard of every change before. */
        ck_assert(!host_is_ready(ask->host) || list_is_empty(&ask->host->changed));
        ask->n_done++;
        ask->status = status;
        (void)snprintf(ask->why, sizeof(ask->why), "%s", why ? why : "");
}

static size_t count_descriptors(void) {
        size_t n = 0;

        for (int fd = 0; fd < 128; fd++)
                n += fcntl(fd, F_GETFD) >= 0;
        return n;
}

Harness *harness_new(HarnessKind kind) {
        Harness *harness = calloc(1, sizeof(Harness));

        ck_assert_ptr_nonnull(harness);
        harness->kind = kind;
        harness->n_descriptors = count_descriptors();
        virtual_env_init(&harness->env, 1);
        ck_assert_int_eq(loop_new(&harness->loop,
                                  kind == HARNESS_VIRTUAL ? &harness->env.env : env_system()),
                         0);
        (void)snprintf(harness->directory, sizeof(harness->directory), "%s/fleet-host-XXXXXX",
                       access("/dev/shm", W_OK) >= 0 ? "/dev/shm" : "/tmp");
        ck_assert_ptr_nonnull(mkdtemp(harness->directory));

        if (kind == HARNESS_FAKE) {
                ck_assert_int_eq(fake_machine_new(&harness->machine, harness->loop), 0);
                return harness;
        }
        harness->systemd = fake_systemd_new(harness->loop);
        if (kind != HARNESS_SYSTEMD_PAIR)
                fake_systemd_listen(harness->systemd, harness->directory);
        return harness;
}

void harness_start(Harness *harness) {
        HostListener listener = { .on_unit = on_unit, .on_ready = on_ready, .userdata = harness };
        char units[96], guard[96], files[96], quadlet[96];
        HostSystemdOptions options = { .units_directory = units,
                                       .guard_path = guard,
                                       .files_directory = files,
                                       .quadlet_directory = quadlet,
                                       .bus_fd = -1 };

        if (harness->kind == HARNESS_FAKE) {
                ck_assert_int_eq(host_fake_new(&harness->host, harness->machine, harness->loop), 0);
        } else {
                (void)snprintf(units, sizeof(units), "%s/deep/units", harness->directory);
                (void)snprintf(guard, sizeof(guard), "%s/guard", harness->directory);
                (void)snprintf(files, sizeof(files), "%s/files", harness->directory);
                (void)snprintf(quadlet, sizeof(quadlet), "%s/quadlet", harness->directory);
                ck_assert_int_eq(setenv("XDG_RUNTIME_DIR", harness->directory, 1), 0);
                ck_assert_int_eq(unsetenv("DBUS_SESSION_BUS_ADDRESS"), 0);
                options.use_user_manager = true;
                if (harness->kind == HARNESS_SYSTEMD_PAIR)
                        options.bus_fd = fake_systemd_serve_pair(harness->systemd);
                ck_assert_int_eq(host_systemd_new(&harness->host, harness->loop, &options), 0);
        }
        harness->is_closed = false;
        ck_assert_int_eq(host_start(harness->host, &listener), 0);
}

Harness *harness_open(HarnessKind kind) {
        Harness *harness = harness_new(kind);

        harness_start(harness);
        harness_until_ready(harness);
        return harness;
}

void harness_pass(Harness *harness, unsigned n_ms) {
        for (unsigned i = 0; i < n_ms; i++) {
                if (loop_turn(harness->loop, 0) < 0)
                        ck_abort();
                harness->env.now_us += US_PER_MS;
        }
}

void harness_check_idle(const Harness *harness) {
        const HostSystemd *host = container_of(harness->host, HostSystemd, base);

        ck_assert_uint_eq(host->n_calls, 0);
        ck_assert_uint_eq(host->n_probing, 0);
        ck_assert_uint_eq(host->n_jobs, 0);
        ck_assert_uint_eq(host->jobs.n_nodes, 0);
        ck_assert_uint_eq(host->base.queues.n_nodes, 0);
        ck_assert(list_is_empty(&host->calls) && list_is_empty(&host->job_waiters));
        ck_assert(list_is_empty(&host->refresh_wanted) && list_is_empty(&host->refresh_running));
        ck_assert(!host->setup_call.slot && !host->refresh_call.slot && !host->timer_call.slot &&
                  !host->end_call.slot);
        ck_assert(!timer_is_set(&host->retry));
        for (size_t i = 0; i < ELEMENTSOF(host->stages); i++)
                ck_assert(!host->stages[i].slot && list_is_empty(&host->stages[i].pending));
}

const char *harness_path(const Harness *harness, const char *name) {
        static char path[512];

        (void)snprintf(path, sizeof(path), "%s/%s", harness->directory, name);
        return path;
}

bool harness_has(const Harness *harness, const char *name) {
        struct stat status;

        return lstat(harness_path(harness, name), &status) == 0;
}

void harness_until(Harness *harness, bool (*is_done)(void *userdata), void *userdata) {
        uint64_t limit_us = env_now_us(env_system()) + TIMEOUT_US;

        while (!is_done(userdata)) {
                ck_assert_uint_lt(env_now_us(env_system()), limit_us);
                if (harness->kind == HARNESS_VIRTUAL)
                        harness_pass(harness, 1);
                else
                        ck_assert_int_eq(loop_turn(harness->loop, LOOK_US), 0);
        }
}

static bool is_ready(void *userdata) {
        Harness *harness = userdata;

        return host_is_ready(harness->host);
}

void harness_until_ready(Harness *harness) {
        harness_until(harness, is_ready, harness);
}

static bool is_ended(void *userdata) {
        Ask *ask = userdata;

        return ask->n_done > 0;
}

int harness_wait(Harness *harness, Ask *ask) {
        harness_until(harness, is_ended, ask);
        ck_assert_uint_eq(ask->n_done, 1);
        return ask->status;
}

static void on_closed(void *userdata) {
        Harness *harness = userdata;

        harness->is_closed = true;
}

static bool is_closed(void *userdata) {
        Harness *harness = userdata;

        return harness->is_closed;
}

void harness_stop(Harness *harness) {
        host_close(harness->host, on_closed, harness);
        ck_assert(!harness->is_closed);
        harness_until(harness, is_closed, harness);
        if (harness->kind != HARNESS_FAKE)
                harness_check_idle(harness);
        harness->host = host_free(harness->host);
}

static int remove_one(const char *path, const struct stat *, int, struct FTW *) {
        return remove(path);
}

void harness_remove_directory(const char *path) {
        (void)nftw(path, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

void harness_close(Harness *harness) {
        if (harness->host)
                harness_stop(harness);
        (void)fake_machine_free(harness->machine);
        (void)fake_systemd_free(harness->systemd);
        ck_assert_uint_eq(loop_next_due_us(harness->loop), UINT64_MAX);
        (void)loop_free(harness->loop);
        ck_assert_uint_eq(count_descriptors(), harness->n_descriptors);
        harness_remove_directory(harness->directory);
        free(harness);
}

void harness_set_connected(Harness *harness, bool is_connected) {
        if (harness->kind == HARNESS_FAKE)
                fake_machine_set_connected(harness->machine, is_connected);
        else if (is_connected)
                fake_systemd_listen(harness->systemd, harness->directory);
        else
                fake_systemd_cut(harness->systemd);
}

void ask_prepare(Harness *harness, Ask *ask, const char *sources, size_t n_bytes) {
        *ask = (Ask){ .host = harness->host };
        ck_assert_int_eq(host_prepare(harness->host, &ask->request, sources, n_bytes, on_done), 0);
}

void ask_load(Harness *harness, Ask *ask, const char *name, const char *text) {
        ask->host = harness->host;
        ck_assert_int_eq(host_load(harness->host, &ask->request, name, text, strlen(text), on_done),
                         0);
        ck_assert_uint_eq(ask->n_done, 0);
}

void ask_start(Harness *harness, Ask *ask, const char *name) {
        ask->host = harness->host;
        ck_assert_int_eq(host_unit_start(harness->host, &ask->request, name, on_done), 0);
        ck_assert_uint_eq(ask->n_done, 0);
}

void ask_restart(Harness *harness, Ask *ask, const char *name) {
        ask->host = harness->host;
        ck_assert_int_eq(host_unit_restart(harness->host, &ask->request, name, on_done), 0);
        ck_assert_uint_eq(ask->n_done, 0);
}

void ask_stop(Harness *harness, Ask *ask, const char *name) {
        ask->host = harness->host;
        ck_assert_int_eq(host_unit_stop(harness->host, &ask->request, name, on_done), 0);
        ck_assert_uint_eq(ask->n_done, 0);
}

void ask_force_stop(Harness *harness, Ask *ask, const char *name) {
        ask->host = harness->host;
        ck_assert_int_eq(host_unit_force_stop(harness->host, &ask->request, name, on_done), 0);
        ck_assert_uint_eq(ask->n_done, 0);
}

void ask_unload(Harness *harness, Ask *ask, const char *name) {
        ask->host = harness->host;
        ck_assert_int_eq(host_unload(harness->host, &ask->request, name, on_done), 0);
        ck_assert_uint_eq(ask->n_done, 0);
}

int do_load(Harness *harness, const char *name, const char *text) {
        Ask ask = { 0 };

        ask_load(harness, &ask, name, text);
        return harness_wait(harness, &ask);
}

int do_start(Harness *harness, const char *name) {
        Ask ask = { 0 };

        ask_start(harness, &ask, name);
        return harness_wait(harness, &ask);
}

int do_restart(Harness *harness, const char *name) {
        Ask ask = { 0 };

        ask_restart(harness, &ask, name);
        return harness_wait(harness, &ask);
}

int do_stop(Harness *harness, const char *name) {
        Ask ask = { 0 };

        ask_stop(harness, &ask, name);
        return harness_wait(harness, &ask);
}

int do_unload(Harness *harness, const char *name) {
        Ask ask = { 0 };

        ask_unload(harness, &ask, name);
        return harness_wait(harness, &ask);
}

/* A unit and the state to wait for. */
typedef struct Wanted {
        const Host *host;
        const char *name;
        const char *active;
} Wanted;

static bool is_in_state(void *userdata) {
        const Wanted *wanted = userdata;
        const HostUnit *unit = host_find(wanted->host, wanted->name);

        return unit && streq(unit->active, wanted->active);
}

void harness_until_active(Harness *harness, const char *name, const char *active) {
        Wanted wanted = { harness->host, name, active };

        harness_until(harness, is_in_state, &wanted);
}

/* A kind of call, and how many of them to wait for. */
typedef struct Calls {
        const FakeSystemd *systemd;
        const char *start;
        unsigned n;
} Calls;

static bool has_calls(void *userdata) {
        const Calls *calls = userdata;

        return fake_systemd_count(calls->systemd, calls->start) >= calls->n;
}

void harness_until_called(Harness *harness, const char *start, unsigned n) {
        Calls calls = { harness->systemd, start, n };

        harness_until(harness, has_calls, &calls);
}

static FakeVerdict refuse(const char *member, void *userdata) {
        Harness *harness = userdata;

        if (!streq(member, harness->refused) || harness->n_refused == 0)
                return (FakeVerdict){ .fate = FAKE_FATE_DONE };
        harness->n_refused--;
        return (FakeVerdict){ .fate = FAKE_FATE_REFUSED,
                              .error = "org.freedesktop.DBus.Error.NoMemory" };
}

sd_bus_message *harness_intercept(Harness *harness, const char *member) {
        unsigned n = harness->systemd->n_held;

        fake_systemd_hold(harness->systemd, member);
        for (unsigned i = 0; i < 1000 && harness->systemd->n_held == n; i++)
                harness_pass(harness, 1);
        ck_assert_msg(harness->systemd->n_held > n, "no call of %s", member);
        fake_systemd_hold(harness->systemd, NULL);
        return harness->systemd->held[n];
}

void harness_refuse(Harness *harness, const char *member, unsigned n) {
        harness->refused = member;
        harness->n_refused = n;
        fake_systemd_set_judge(harness->systemd, refuse, harness);
}

void harness_write_path(const char *path, const char *text) {
        FILE *file = fopen(path, "we");

        ck_assert_ptr_nonnull(file);
        ck_assert_int_ge(fputs(text, file), 0);
        ck_assert_int_eq(fclose(file), 0);
}

void harness_write_file(const Harness *harness, const char *name, const char *text) {
        char path[160];

        (void)snprintf(path, sizeof(path), "%s/deep", harness->directory);
        (void)mkdir(path, 0755);
        (void)snprintf(path, sizeof(path), "%s/deep/units", harness->directory);
        (void)mkdir(path, 0755);
        (void)snprintf(path, sizeof(path), "%s/deep/units/%s", harness->directory, name);
        harness_write_path(path, text);
}

bool harness_has_file(const Harness *harness, const char *name) {
        char path[160];

        (void)snprintf(path, sizeof(path), "%s/deep/units/%s", harness->directory, name);
        return access(path, F_OK) >= 0;
}

size_t harness_count_units(const Harness *harness) {
        return harness->host->units.n_nodes;
}

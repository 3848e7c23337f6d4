/* SPDX-License-Identifier: Apache-2.0 */

/* The fake manager's connection, and the controls for tests. One filter on the server's side of the
 * connection receives every call. Replies and signals are sent in the order in which they are
 * created, as by the real one. */

#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "tests/unit/host/fake-private.h"

enum { CALLS_MAX_BYTES = 16 * 1024 * 1024 };

static void write_down(FakeSystemd *systemd, sd_bus_message *call) {
        const char *signature = sd_bus_message_get_signature(call, true), *text;

        ck_assert_int_eq(buf_append_string(&systemd->calls, sd_bus_message_get_member(call)), 0);
        if (signature[0] == 'a')
                ck_assert_int_gt(sd_bus_message_enter_container(call, 'a', "s"), 0);
        if (signature[0] != '\0')
                while (sd_bus_message_peek_type(call, NULL, NULL) > 0 &&
                       sd_bus_message_read_basic(call, 's', &text) > 0)
                        ck_assert_int_eq(
                                buf_printf(&systemd->calls, " %s",
                                           strrchr(text, '/') ? strrchr(text, '/') + 1 : text),
                                0);
        ck_assert_int_eq(buf_append_string(&systemd->calls, "\n"), 0);
        ck_assert_int_ge(sd_bus_message_rewind(call, true), 0);
}

static int on_message(sd_bus_message *message, void *userdata, sd_bus_error *) {
        FakeSystemd *systemd = userdata;

        if (!sd_bus_message_is_method_call(message, NULL, NULL))
                return 0;

        if (fake_manager_answer_relation(systemd, message))
                return 1;
        write_down(systemd, message);
        fake_call_receive(systemd, message);
        return 1;
}

/* Connections */

void fake_sent(int r) {
        ck_assert(r >= 0 || r == -ENOTCONN || r == -EPIPE || r == -ECONNRESET);
}

static void drop_connection(FakeSystemd *systemd) {
        fake_calls_drop(systemd);
        bus_glue_detach(&systemd->glue);
        systemd->bus = sd_bus_close_unref(systemd->bus);
}

static void on_lost(BusGlue *glue, int) {
        drop_connection(container_of(glue, FakeSystemd, glue));
}

static void serve(FakeSystemd *systemd, int fd) {
        static const sd_id128_t id = { .bytes = { 1 } };

        drop_connection(systemd);
        ck_assert_int_ge(sd_bus_new(&systemd->bus), 0);
        ck_assert_int_ge(sd_bus_set_fd(systemd->bus, fd, fd), 0);
        ck_assert_int_ge(sd_bus_set_server(systemd->bus, true, id), 0);
        ck_assert_int_ge(sd_bus_add_filter(systemd->bus, NULL, on_message, systemd), 0);
        ck_assert_int_ge(sd_bus_start(systemd->bus), 0);
        ck_assert_int_ge(bus_glue_attach(&systemd->glue, systemd->loop, systemd->bus, on_lost), 0);
}

int fake_systemd_serve_pair(FakeSystemd *systemd) {
        int fds[2];

        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds),
                         0);
        serve(systemd, fds[0]);
        return fds[1];
}

static void on_listener(LoopIo *io) {
        int fd = accept4(io->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        if (fd >= 0)
                serve(container_of(io, FakeSystemd, listener), fd);
}

void fake_systemd_listen(FakeSystemd *systemd, const char *runtime_directory) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        char path[90];

        (void)snprintf(path, sizeof(path), "%s/systemd", runtime_directory);
        (void)mkdir(path, 0700);
        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/private", path);
        (void)unlink(address.sun_path);

        systemd->listen_fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        ck_assert_int_ge(systemd->listen_fd, 0);
        ck_assert_int_eq(bind(systemd->listen_fd, (struct sockaddr *)&address, sizeof(address)), 0);
        ck_assert_int_eq(listen(systemd->listen_fd, 4), 0);
        ck_assert_int_eq(
                loop_io_watch(systemd->loop, &systemd->listener, systemd->listen_fd, LOOP_READ), 0);
}

void fake_systemd_cut(FakeSystemd *systemd) {
        loop_io_stop(&systemd->listener);
        if (systemd->listen_fd >= 0)
                (void)close(systemd->listen_fd);
        systemd->listen_fd = -1;
        drop_connection(systemd);
}

FakeSystemd *fake_systemd_new(Loop *loop) {
        FakeSystemd *systemd = calloc(1, sizeof(FakeSystemd));

        ck_assert_ptr_nonnull(systemd);
        systemd->loop = loop;
        systemd->listener.fn = on_listener;
        systemd->listen_fd = -1;
        systemd->run_jobs.fn = fake_on_run_jobs;
        systemd->due.fn = fake_calls_on_due;
        systemd->calls = buf_make(CALLS_MAX_BYTES);
        return systemd;
}

FakeSystemd *fake_systemd_free(FakeSystemd *systemd) {
        HashNode *node;

        if (!systemd)
                return NULL;

        fake_systemd_cut(systemd);
        loop_defer_cancel(&systemd->run_jobs);
        while ((node = hash_map_first(&systemd->units))) {
                hash_map_remove(&systemd->units, node);
                fake_unit_free(container_of(node, FakeUnit, node));
        }
        hash_map_done(&systemd->units);
        buf_done(&systemd->calls);
        free(systemd);
        return NULL;
}

/* Functions for tests */

const char *fake_systemd_calls(const FakeSystemd *systemd) {
        return systemd->calls.data ? systemd->calls.data : "";
}

unsigned fake_systemd_count(const FakeSystemd *systemd, const char *start) {
        unsigned n = 0;

        for (const char *line = fake_systemd_calls(systemd); *line; line = strchr(line, '\n') + 1)
                n += strncmp(line, start, strlen(start)) == 0;
        return n;
}

void fake_systemd_forget_calls(FakeSystemd *systemd) {
        buf_clear(&systemd->calls);
}

void fake_systemd_set_jobs_first(FakeSystemd *systemd, bool is_first) {
        systemd->is_job_first = is_first;
}

void fake_systemd_set_refusal(FakeSystemd *systemd, const char *text) {
        systemd->refusal = text;
}

void fake_systemd_refuse_reloads(FakeSystemd *systemd, const char *error) {
        systemd->reload_error = error;
}

void fake_systemd_hold_jobs(FakeSystemd *systemd, bool is_held) {
        systemd->are_jobs_held = is_held;
        if (!is_held)
                loop_defer(systemd->loop, &systemd->run_jobs);
}

void fake_systemd_end_jobs(FakeSystemd *systemd, const char *result) {
        for (HashNode *node = hash_map_first(&systemd->units); node;
             node = hash_map_next(&systemd->units, node)) {
                FakeUnit *unit = container_of(node, FakeUnit, node);

                if (unit->job > 0)
                        fake_job_end(unit, result);
        }
}

void fake_systemd_pin(FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_get(systemd, name);

        unit->is_pinned = true;
        fake_unit_load(unit);
}

void fake_systemd_add_own(FakeSystemd *systemd, const char *name, const FakeOwn *own) {
        FakeUnit *unit = fake_unit_get(systemd, name);

        unit->own = *own;
        fake_systemd_pin(systemd, name);
        unit->active = own->active;
}

const char *fake_systemd_loaded_text(const FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_find(systemd, name);

        return unit ? unit->text : NULL;
}

const char *fake_systemd_active(const FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_find(systemd, name);

        return unit && unit->is_known ? unit->active : "";
}

bool fake_systemd_is_linked(const FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_find(systemd, name);

        return unit && unit->link;
}

bool fake_systemd_is_enabled(const FakeSystemd *systemd, const char *name) {
        FakeUnit *unit = fake_unit_find(systemd, name);

        return unit && unit->is_enabled;
}

void fake_systemd_unit_dies(FakeSystemd *systemd, const char *name) {
        fake_unit_set_state(fake_unit_get(systemd, name), "failed", "failed");
}

void fake_systemd_tell_foreign(FakeSystemd *systemd) {
        fake_tell_states(systemd, "foreign.service", "active", "running");
}

unsigned fake_systemd_unit_starts(const FakeSystemd *systemd, const char *name) {
        const FakeUnit *unit = fake_unit_find(systemd, name);

        return unit ? unit->n_starts : 0;
}

void fake_systemd_set_own_job(FakeSystemd *systemd, const char *type) {
        systemd->own_job = type;
}

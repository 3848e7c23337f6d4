/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/registry/write.h"
#include "lib/store/scope.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

/* Closing a scope cancels its requests and no others, and reports once, after the last callback. */

static const RegistryRange leader = { .key = { .kind = RECORD_LEADER } };

typedef struct Fixture {
        Rig rig;
        Registry *registry;
        StoreScope scope;
        RegistryRead read;
        RegistryWrite write;
        int read_status, write_status; /* 1 = no callback yet */
        unsigned n_closed;
} Fixture;

static void set_up(Fixture *f) {
        *f = (Fixture){ .read_status = 1, .write_status = 1 };
        rig_init(&f->rig, 1);
        f->registry = f->rig.registries[rig_connect(&f->rig)];
        store_scope_bind(&f->scope, &f->write.request);
}

static void tear_down(Fixture *f) {
        ck_assert_uint_eq(f->n_closed, 1);
        registry_write_clear(&f->write);
        rig_done(&f->rig);
}

static void on_read(RegistryRead *read, int status, const RegistryPage *) {
        container_of(read, Fixture, read)->read_status = status;
}

static void on_written(RegistryWrite *write, int status, int64_t) {
        Fixture *f = container_of(write, Fixture, write);

        ck_assert_uint_eq(f->n_closed, 0);
        f->write_status = status;
}

static void on_closed(StoreScope *scope) {
        container_of(scope, Fixture, scope)->n_closed++;
}

static int start_write(Fixture *f) {
        registry_write_begin(&f->write, f->registry);
        registry_write_delete(&f->write, leader.key);
        return registry_write_commit(&f->write, on_written);
}

static void close_scope(Fixture *f) {
        store_scope_close(&f->scope, registry_loop(f->registry), on_closed);
        ck_assert_uint_eq(f->n_closed, 0);
        rig_run_ms(&f->rig, 1000);
}

START_TEST(test_cancels_only_its_own_requests) {
        for (int is_bound = 0; is_bound < 2; is_bound++) {
                Fixture f;

                set_up(&f);
                if (is_bound)
                        store_scope_bind(&f.scope, &f.read.request);
                ck_assert_int_eq(registry_read(f.registry, &f.read, &leader, on_read), 0);
                ck_assert_int_eq(start_write(&f), 0);
                close_scope(&f);
                ck_assert_int_eq(f.write_status, -ECANCELED);
                ck_assert_int_eq(f.read_status, is_bound ? -ECANCELED : 0);
                tear_down(&f);
        }
}
END_TEST

START_TEST(test_a_request_stays_bound) {
        Fixture f;

        set_up(&f);
        ck_assert_int_eq(start_write(&f), 0);
        rig_run_ms(&f.rig, 1000);
        ck_assert_int_eq(f.write_status, 0);
        registry_write_clear(&f.write);
        close_scope(&f);
        ck_assert_int_eq(start_write(&f), -ESHUTDOWN);
        tear_down(&f);
}
END_TEST

START_TEST(test_waits_for_references) {
        Fixture f;

        set_up(&f);
        store_scope_ref(&f.scope);
        close_scope(&f);
        store_scope_unref(&f.scope);
        store_scope_ref(&f.scope);
        rig_run_ms(&f.rig, 1000);
        ck_assert_uint_eq(f.n_closed, 0);
        store_scope_unref(&f.scope);
        rig_run_ms(&f.rig, 1000);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_cancels_only_its_own_requests,
                test_a_request_stays_bound,
                test_waits_for_references,
        };

        return tests_run("registry scope", tests, ELEMENTSOF(tests));
}

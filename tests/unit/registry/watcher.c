/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "tests/unit/fault.h"
#include "tests/unit/registry/watcher.h"

const char unit_json[] =
        "{\"desired\":\"launched\",\"file\":\"da39a3ee5e6b4b0d3255bfef95601890afd80709\"}";

static Fixture *fixture; /* of the running test, because a freed watcher cannot point to it */

static void note(const char *what, const char *name) {
        char word[256];

        (void)snprintf(word, sizeof(word), "%s%s", what, name);
        if (fixture->n_reported + strlen(word) + 2 < sizeof(fixture->told))
                fixture->n_reported += (size_t)snprintf(fixture->told + fixture->n_reported,
                                                        sizeof(fixture->told) - fixture->n_reported,
                                                        "%s%s", fixture->n_reported ? " " : "",
                                                        word);

        if (fixture->restart_at && streq(fixture->restart_at, word)) {
                fixture->restart_at = NULL;
                registry_follow_restart(fixture->follow);
        }
        if (fixture->stop_at && streq(fixture->stop_at, word)) {
                registry_follow_stop(fixture->follow);
                free(TAKE(fixture->follow));
        }
}

static void on_reset(RegistryFollow *follow) {
        fault_assert(follow == fixture->follow);
        fixture->n_resets++;
        note("reset", "");
}

static void on_record(RegistryFollow *follow, const Record *record) {
        fault_assert(follow == fixture->follow);
        fixture->n_records++;
        note(record->is_deleted ? "-"
             : record->is_bad   ? "!"
                                : "+",
             record->key.unit      ? record->key.unit
             : record->key.machine ? record->key.machine
                                   : "leader");
}

static void on_synced(RegistryFollow *follow) {
        fault_assert(follow == fixture->follow);
        fixture->revision = follow->revision;
        fixture->n_syncs++;
        note("synced", "");
}

const RegistryFollowFns fns = { .on_reset = on_reset,
                                .on_record = on_record,
                                .on_synced = on_synced };

void set_up(Fixture *f) {
        *f = (Fixture){ 0 };
        fixture = f;
        rig_init(&f->rig, 1);
        f->registry = f->rig.registries[rig_connect(&f->rig)];
        f->follow = calloc(1, sizeof(*f->follow));
        ck_assert_ptr_nonnull(f->follow);
}

void start(Fixture *f, const RegistryFollowKey *keys, size_t n_keys) {
        ck_assert_int_eq(registry_follow_start(f->registry, f->follow, keys, n_keys, &fns), 0);
        ck_assert_uint_eq(f->n_reported, 0);
}

void start_units(Fixture *f) {
        start(f, &(RegistryFollowKey){ .key = { .kind = RECORD_UNIT } }, 1);
}

void stop(Fixture *f) {
        if (f->follow) {
                registry_follow_stop(f->follow);
                free(f->follow);
        }
        rig_run_ms(&f->rig, 5000);
        rig_done(&f->rig);
}

void expect(Fixture *f, const char *told) {
        ck_assert_str_eq(f->told, told);
        memset(f->told, 0, sizeof(f->told));
        f->n_reported = 0;
}

void set_unit(Fixture *f, const char *name) {
        char key[128];

        (void)snprintf(key, sizeof(key), "unit/%s", name);
        rig_set(&f->rig, key, unit_json);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* A scan collects the pinned versions from the files in the view, reads which versions are current,
 * and then lists the keys of all versions. The removal succeeds only if no file and no current
 * version has been written since, because either could refer to a version again.
 *
 * A version is removed only if two scans in a row find it unused, so that a failed rollout can
 * still return to it. When only current versions are left, the notice in kept/ is removed too, and
 * the scans end. */

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "engine/gc/gc.h"
#include "lib/base/log.h"
#include "lib/unit/options/secret.h"

enum {
        SECRETS_REMOVALS_MAX = 100, /* most versions that one scan removes */
        PIN_BYTES = SECRET_NAME_MAX_BYTES + 1 + SECRET_VERSION_BYTES,
};

static void scan_ended(UnusedSecrets *secrets, int status) {
        if (status != 0 && status != -ECANCELED && status != REGISTRY_E_CONFLICT)
                log_line(LOG_INFO,
                         "Cannot remove unused versions of secrets, trying again in an hour: %s",
                         registry_outcome_to_string(status));
        strlist_done(&secrets->pinned);
        strlist_done(&secrets->current);
        registry_write_clear(&secrets->write);
}

static void on_removed(RegistryWrite *write, int status, int64_t) {
        scan_ended(container_of(write, UnusedSecrets, write), status);
}

/* Adds the removals to the transaction. Returns 0 or -ENOMEM. */
static int decide(UnusedSecrets *secrets, const RegistryPage *page) {
        _cleanup_(strlist_done) StrList before = secrets->unused;
        bool has_others = false;
        int r = 0;

        secrets->unused = (StrList){ 0 };
        for (size_t i = 0; r == 0 && i < page->n_records; i++) {
                const RecordKey key = page->records[i].key;
                char pin[PIN_BYTES];
                bool is_unused;

                (void)snprintf(pin, sizeof(pin), "%s %s", key.machine, key.unit);
                if (strlist_has_sorted(&secrets->current, pin))
                        continue;
                is_unused = !strlist_has_sorted(&secrets->pinned, pin) &&
                            !strlist_has_sorted(&secrets->current, key.machine);
                if (is_unused && strlist_has_sorted(&before, pin))
                        registry_write_delete(&secrets->write, key);
                else
                        has_others = true;
                if (is_unused && secrets->unused.n_items < SECRETS_REMOVALS_MAX)
                        r = strlist_add(&secrets->unused, pin);
        }
        strlist_sort(&secrets->unused);
        if (!has_others)
                registry_write_delete(&secrets->write,
                                      (RecordKey){ RECORD_BLOB, .unit = SECRET_NOTICE_HASH });
        return r;
}

static void on_versions(RegistryRead *read, int status, const RegistryPage *page) {
        UnusedSecrets *secrets = container_of(read, UnusedSecrets, read);
        RegistryWrite *txn = &secrets->write;
        int r = status;

        if (r == 0) {
                term_write_begin(&secrets->scan_term, txn);
                registry_write_if_open(txn);
                registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_FILE }, "0", "g",
                                                  secrets->files_revision);
                registry_write_if_unchanged_since(txn, (RecordKey){ .kind = RECORD_CURRENT }, "0",
                                                  "{", page->revision);
                r = decide(secrets, page);
        }
        if (r == 0 && !registry_write_is_empty(txn)) {
                r = registry_write_commit(txn, on_removed);
                if (r == 0)
                        return;
        }
        scan_ended(secrets, r);
}

static void on_current(RegistryRead *read, int status, const RegistryPage *page) {
        UnusedSecrets *secrets = container_of(read, UnusedSecrets, read);
        StrList *current = &secrets->current;
        int r = status;

        for (size_t i = 0; r == 0 && i < page->n_records; i++) {
                const Record *record = &page->records[i];

                r = record->is_bad ? strlist_add(current, record->key.unit)
                                   : strlist_addf(current, "%s %" PRIu64, record->key.unit,
                                                  record->current.version);
        }
        strlist_sort(current);
        if (r == 0)
                r = registry_read(secrets->term->registry, read,
                                  &(RegistryRange){ .key.kind = RECORD_SECRET,
                                                    .revision = page->revision,
                                                    .keys_only = true },
                                  on_versions);
        if (r != 0)
                scan_ended(secrets, r);
}

static int take_pins(UnusedSecrets *secrets, const Cluster *cluster) {
        FOREACH_IN_MAP (ClusterFile, file, &cluster->files, node) {
                secrets->files_revision = MAX(secrets->files_revision, file->mod_revision);
                for (size_t i = 0; file->fleet && i < file->fleet->n_options; i++)
                        if (secret_is_pin(&file->fleet->options[i]) &&
                            strlist_add(&secrets->pinned, file->fleet->options[i].value) < 0)
                                return -ENOMEM;
        }
        strlist_sort(&secrets->pinned);
        return 0;
}

void unused_secrets_scan(UnusedSecrets *secrets, const Cluster *cluster) {
        const RegistryRange range = { .key.kind = RECORD_CURRENT };
        int r;

        if (registry_read_is_pending(&secrets->read) || registry_write_is_pending(&secrets->write))
                return;
        secrets->scan_term = *secrets->term;
        secrets->files_revision = 0;
        r = take_pins(secrets, cluster)
                    ?: registry_read(secrets->term->registry, &secrets->read, &range, on_current);
        if (r < 0)
                scan_ended(secrets, r);
}

void unused_secrets_init(UnusedSecrets *secrets, const Term *term) {
        *secrets = (UnusedSecrets){ .term = term };
        store_scope_bind(term->scope, &secrets->read.request);
        store_scope_bind(term->scope, &secrets->write.request);
}

void unused_secrets_end(UnusedSecrets *secrets) {
        strlist_done(&secrets->unused);
        registry_read_cancel(&secrets->read);
        registry_write_cancel(&secrets->write);
}

void unused_secrets_done(UnusedSecrets *secrets) {
        scan_ended(secrets, 0);
        strlist_done(&secrets->unused);
}

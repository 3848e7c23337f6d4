/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd store backup and restore: copy the built-in store's file, and go back to a copy. */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/builtin/maintenance.h"
#include "machine/witness.h"
#include "programs/store/command.h"
#include "programs/store/place.h"

/* ---- a copy */

static const Option backup_options[] = {
        { .name = "--force",
          .help = "replace FILE if it exists",
          .offset = offsetof(StoreArguments, forces) },
        STORE_FILE_OPTION,
};

static int run_backup(const StoreArguments *arguments, Diag *diag) {
        const char *path = arguments->path, *to = arguments->operand;
        SqliteSummary summary;
        char size[32];
        int r = builtin_file_backup(NULL, path, to, arguments->forces, &summary, diag);

        if (r < 0)
                return r == -EEXIST
                               ? diag_set(diag, r, "%s already exists; --force replaces it", to)
                               : r;

        store_file_format_size(summary.n_bytes, size, sizeof(size));
        (void)printf("Copied %s, as of revision %" PRId64 ", to %s: %" PRId64 " keys, %s, sound\n",
                     path, summary.revision, to, summary.n_keys, size);
        return EXIT_SUCCESS;
}

const StoreSubcommand store_subcommand_backup = {
        .name = "backup",
        .operands = "FILE",
        .summary =
                "Copy the file of the built-in store, as it is at one moment, to FILE; fleetd may run.",
        .options = backup_options,
        .n_options = ELEMENTSOF(backup_options),
        .run = run_backup,
};

/* ---- restore */

static const Option restore_options[] = {
        { .name = "--wait",
          .help = "wait until fleetd releases the file, as on `systemctl restart fleet`",
          .offset = offsetof(StoreArguments, waits) },
        { .name = "--empty",
          .help = "in place of FILE: begin with an empty store",
          .offset = offsetof(StoreArguments, is_empty) },
        STORE_FILE_OPTION,
};

static void print_restored(const char *path, const char *from, const SqliteRestored *restored) {
        (void)printf("%s is as in %s, of revision %" PRId64 "; revisions continue from %" PRId64
                     "\n",
                     path, from, restored->from_revision, restored->revision);
        if (restored->is_guess)
                (void)printf(
                        "(The old file's revision could not be read; numbering continues well above it.)\n");
        if (restored->aside)
                (void)printf("What was there is kept as %s\n", restored->aside);
        (void)printf(
                "Once fleetd uses this file, units added since the backup stop and units removed since return.\nRun `systemctl restart fleet` on every other machine that uses this store: it touches no unit, and makes\nthem report again.\n");
        (void)printf(
                "Units that have been changed since keep running, and `fleetctl doctor` names them.\n");
}

/* The machines would refuse a copy from before `fleetd restore` or a move, so it gets the epoch and the origin
 * that they know. A missing file is created. */
static int prepare_copy(const char *path, const ClusterRecord *cluster, int64_t base, Diag *diag) {
        _cleanup_(store_place_close) StorePlace place = { 0 };
        _cleanup_(config_done) Config config = { 0 };
        int r = config_load(&config, NULL, environ, NULL, diag);
        const StorePlaceOptions options = { path, config.etcd_key_prefix, &config,
                                            .creates = true };

        r = r ?: store_place_open(&place, &options, diag);
        r = r ?: blocking_read_closed(&place.blocking, diag);
        if (r == 0 && cluster->epoch > 0)
                r = blocking_queue_record(&place.blocking, RECORD_CLUSTER, "", cluster);
        if (r == 0 && base > 0)
                r = blocking_queue_record(&place.blocking, RECORD_ORIGIN, "",
                                          &(OriginRecord){ (uint64_t)base });
        return r ?: blocking_flush(&place.blocking, diag);
}

/* `from` is NULL for an empty store. */
static int restore_file(const char *path, const char *from, bool waits,
                        SqliteRestored *ret_restored, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(freep) char *copy = text_format("%s.preparing", path);
        const bool is_own = state_is_path(STATE_STORE, path);
        Witness witness = { 0 };
        SqliteSummary summary;
        int r = 0;

        if (!copy)
                return -ENOMEM;
        if (is_own && !from && state_has(STATE_AUTHORITY))
                return diag_set(
                        diag, -EPERM,
                        "an empty store would admit the keys that were revoked. If the store is lost, 'fleetd init --force' begins a new cluster");
        if (is_own) {
                (void)cluster_record_load(&cluster, NULL);
                (void)witness_read(&witness);
        }
        (void)unlink(copy);
        if (!from || cluster.epoch > 0 || witness.base > 0) {
                r = from ? builtin_file_backup(NULL, from, copy, true, &summary, diag) : 0;
                r = r ?: prepare_copy(copy, &cluster, witness.base, diag);
                from = copy;
        }
        r = r
                    ?: builtin_file_restore(NULL, path, from, witness.file ? witness.revision : 0,
                                            waits, ret_restored, diag);
        (void)unlink(copy);
        return r < 0 || !is_own ? r : store_file_adopt(diag);
}

static int run_restore(const StoreArguments *arguments, Diag *diag) {
        _cleanup_(sqlite_restored_done) SqliteRestored restored = { 0 };
        const char *path = arguments->path, *from = arguments->operand;
        int r = restore_file(path, from, arguments->waits, &restored, diag);

        if (r < 0) {
                (void)store_command_fail(&store_subcommand_restore, diag);
                if (r == -EBUSY)
                        (void)fprintf(
                                stderr,
                                "With --wait, it waits until fleetd releases the file, as it does on `systemctl restart fleet`.\n");
                return EXIT_FAILURE;
        }

        if (from)
                print_restored(path, from, &restored);
        else
                (void)printf("%s is empty: once fleetd uses it, all units stop.%s%s\n", path,
                             restored.aside ? " What was there is kept as " : "",
                             restored.aside ?: "");
        return EXIT_SUCCESS;
}

const StoreSubcommand store_subcommand_restore = {
        .name = "restore",
        .operands = "FILE",
        .summary =
                "Go back to a backup. Only while no fleetd uses the file; what was in use is kept aside.",
        .options = restore_options,
        .n_options = ELEMENTSOF(restore_options),
        .run = run_restore,
};

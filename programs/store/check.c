/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd store check: checks the integrity of the built-in store's file. */

#include <inttypes.h>
#include <stdlib.h>

#include "lib/builtin/maintenance.h"
#include "programs/store/command.h"

enum { EXIT_UNSOUND = 3 };

static const Option options[] = { STORE_FILE_OPTION };

static void print_result(const char *path, const SqliteSummary *summary) {
        char size[32];

        store_file_format_size(summary->n_bytes, size, sizeof(size));
        (void)printf("%s is sound: revision %" PRId64 ", %" PRId64 " keys, %" PRId64
                     " of them on %" PRId64 " leases, %" PRId64
                     " changes with history from revision %" PRId64 " on, %s\n",
                     path, summary->revision, summary->n_keys, summary->n_leased, summary->n_leases,
                     summary->n_changes, summary->compacted > 0 ? summary->compacted : 1, size);
}

/* Prints the headline before the first finding. */
static void on_finding(const char *what, void *userdata) {
        const char **path = userdata;

        if (*path)
                (void)printf("%s is not sound:\n", *path);
        *path = NULL;
        (void)printf("  %s\n", what);
}

static int run(const StoreArguments *arguments, Diag *diag) {
        const char *path = arguments->path, *headline = path;
        SqliteSummary summary;
        int r = builtin_file_check(NULL, path, on_finding, &headline, &summary, diag);

        if (r < 0)
                return r;
        if (r == 1)
                print_result(path, &summary);
        else
                (void)printf(
                        "What to do: keep a copy of it with its -wal, and go back to a backup with\n`fleetd store restore FILE`. No unit is stopped by waiting.\n");
        return r == 1 ? EXIT_SUCCESS : EXIT_UNSOUND;
}

const StoreSubcommand store_subcommand_check = {
        .name = "check",
        .summary =
                "Check the file of the built-in store; fleetd may run. 0 = sound, 3 = not, and why.",
        .options = options,
        .n_options = ELEMENTSOF(options),
        .run = run,
};

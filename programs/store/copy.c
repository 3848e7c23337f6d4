/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd store copy and open: copy a cluster's records to another store, and reopen a closed store
 * (lib/registry/migrate.h). */

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/system/state.h"
#include "lib/registry/migrate.h"
#include "programs/store/command.h"
#include "programs/store/place.h"

enum { EXIT_CHANGED = 3 };

static const Option copy_options[] = {
        { .name = "--from",
          .value = "STORE",
          .help = "where the records are",
          .offset = offsetof(StoreArguments, from) },
        { .name = "--to",
          .value = "STORE",
          .help = "where to copy them; must be empty",
          .offset = offsetof(StoreArguments, to) },
        { .name = "--move",
          .help = "move the cluster: close --from, and also copy what machines report",
          .offset = offsetof(StoreArguments, moves) },
        { .name = "--replace",
          .help = "empty --to first, to repeat an interrupted copy",
          .offset = offsetof(StoreArguments, replaces) },
        { .name = "--config",
          .value = "FILE",
          .help = "read how etcd is reached from FILE in place of " CONFIG_DEFAULT_PATH,
          .offset = offsetof(StoreArguments, config) },
        { .name = "--to-config",
          .value = "FILE",
          .help = "the same for --to alone",
          .offset = offsetof(StoreArguments, to_config) },
};

static int read_config(Config *ret_config, const char *path, Diag *diag) {
        return config_load(ret_config, path, environ, NULL, diag);
}

static void describe_copier(char *text, size_t n_bytes) {
        char host[256] = "?", now[64] = "";
        time_t seconds = (time_t)(env_wall_us(env_system()) / US_PER_S);
        struct tm parts;

        (void)gethostname(host, sizeof(host) - 1);
        if (gmtime_r(&seconds, &parts))
                (void)strftime(now, sizeof(now), "%Y-%m-%d %H:%M:%S UTC", &parts);
        (void)snprintf(text, n_bytes, "process %ld of %s at %s", (long)getpid(), host, now);
}

static void print_result(const StoreArguments *arguments, const StorePlace *from,
                         const StorePlace *to, const RegistryMigrateReport *report) {
        (void)printf("Copied %zu records", report->n_records);
        if (arguments->moves)
                (void)printf(", %zu machines and %zu states of units", report->n_machines,
                             report->n_states);
        (void)printf(" from %s, as of revision %" PRId64 ", to %s\n", from->blocking.name,
                     report->revision, to->blocking.name);
        if (!arguments->moves)
                return;
        (void)printf(
                "%s is closed: the daemons that use it wait, and nothing is changed there any more.\n",
                from->blocking.name);
        if (to->sqlite)
                (void)printf(
                        "Have this machine use %s now (store=builtin), and serve it\n"
                        "(store_listen) to the others, which name its address (etcd_servers); each by its configuration",
                        to->blocking.name);
        else
                (void)printf("Have every machine use %s now, by its configuration",
                             to->blocking.name);
        (void)printf(" and `systemctl restart fleet`. Those that do not\n"
                     "come within %d s are considered lost.\n",
                     REGISTRY_MIGRATE_LEASE_S);
}

static int run_copy(const StoreArguments *arguments, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 }, to_config = { 0 };
        _cleanup_(store_place_close) StorePlace from = { 0 }, to = { 0 };
        char copier[512];
        const RegistryMigrateOptions options = { copier, arguments->moves, arguments->replaces };
        RegistryMigrateReport report;
        StorePlaceOptions how;
        int r;

        if (!arguments->from || !arguments->to)
                return diag_set(diag, -EINVAL, "%s is missing",
                                arguments->from ? "--to" : "--from");
        r = read_config(&config, arguments->config, diag);
        r = r ?: read_config(&to_config, arguments->to_config ?: arguments->config, diag);
        how = (StorePlaceOptions){ arguments->from, config.etcd_key_prefix, &config };
        r = r ?: store_place_open(&from, &how, diag);
        how = (StorePlaceOptions){ arguments->to, config.etcd_key_prefix, &to_config,
                                   .loop = from.own_loop, .creates = true };
        r = r ?: store_place_open(&to, &how, diag);
        if (r < 0)
                return r;
        if (streq(from.blocking.name, to.blocking.name))
                return diag_set(diag, -EINVAL, "--from and --to are the same");

        describe_copier(copier, sizeof(copier));
        r = registry_migrate(&from.blocking, &to.blocking, &options, &report, diag);
        if (r >= 0 && state_is_path(STATE_STORE, to.blocking.name))
                r = store_file_adopt(diag) ?: r;
        if (r >= 0)
                print_result(arguments, &from, &to, &report);
        if (r != REGISTRY_MIGRATE_E_CHANGED)
                return r;
        (void)store_command_fail(&store_subcommand_copy, diag);
        return EXIT_CHANGED;
}

const StoreSubcommand store_subcommand_copy = {
        .name = "copy",
        .summary =
                "Copy a cluster's records to another store, and say whether they have changed meanwhile.",
        .options = copy_options,
        .n_options = ELEMENTSOF(copy_options),
        .run = run_copy,
};

static const Option open_options[] = {
        { .name = "--config",
          .value = "FILE",
          .help = "read how etcd is reached from FILE in place of " CONFIG_DEFAULT_PATH,
          .offset = offsetof(StoreArguments, config) },
};

static int run_open(const StoreArguments *arguments, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 };
        _cleanup_(store_place_close) StorePlace place = { 0 };
        int r = read_config(&config, arguments->config, diag);
        const StorePlaceOptions options = { arguments->operand, config.etcd_key_prefix, &config };

        r = r ?: store_place_open(&place, &options, diag);
        return r ?: registry_open_store(&place.blocking, diag);
}

const StoreSubcommand store_subcommand_open = {
        .name = "open",
        .operands = "STORE",
        .summary =
                "Open a store that a move has closed, to stay with it. Never while a cluster uses the copy.",
        .options = open_options,
        .n_options = ELEMENTSOF(open_options),
        .run = run_open,
};

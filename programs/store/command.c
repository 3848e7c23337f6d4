/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/store/command.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/builtin-store/maintenance.h"
#include "lib/registry/migrate.h"
#include "machine/state/judge.h"
#include "machine/state/runtime.h"
#include "programs/store/place.h"
#include "programs/store/prepare.h"

enum { EXIT_UNSOUND = 3 /* from `check` */, EXIT_CHANGED = 3 /* from `copy` */ };

/* The arguments of all subcommands, each of which uses only some. Strings are borrowed, or NULL. */
struct StoreArguments {
        const char *operand;
        const char *path;      /* of the built-in store's file; never NULL */
        const char *from, *to; /* the source and target stores of `copy` */
        const char *config;
        const char *to_config; /* NULL = the same as `config` */
        bool forces, waits, moves, replaces;
        bool is_empty; /* --empty, which replaces the operand of `restore` */
};

typedef struct SizeText {
        char text[32];
} SizeText;

static SizeText format_size(int64_t n_bytes) {
        SizeText size;

        if (n_bytes < 1000000)
                (void)snprintf(size.text, sizeof(size.text), "%" PRId64 " kB",
                               (n_bytes + 999) / 1000);
        else
                (void)snprintf(size.text, sizeof(size.text), "%" PRId64 ".%" PRId64 " MB",
                               n_bytes / 1000000, n_bytes / 100000 % 10);
        return size;
}

static void print_failure(const char *subcommand, const char *why) {
        (void)fprintf(stderr, "fleetd store %s: %s\n", subcommand, why);
}

/* Notes that the admin has replaced the records in this machine's store file, so that fleetd
 * accepts the file and makes a backup. */
static int adopt_file(Diag *diag) {
        return state_write(STATE_BACKUP_DUE, "", diag)
                       ?: witness_remove(RUNTIME_DEFAULT_LOCK, diag);
}

/* The last change that a store has acknowledged. Only this machine's own file has a witness. */
typedef struct Acknowledged {
        const char *path; /* borrowed */
        Witness witness;
} Acknowledged;

/* Call this before reading the file, which is then never behind unless changes are missing: as in an
 * old copy, or without the file's log. */
static Acknowledged read_acknowledged(const char *path) {
        Acknowledged last = { path };

        if (state_is_path(STATE_STORE, path))
                (void)witness_read_latest(RUNTIME_DEFAULT_LOCK, &last.witness);
        return last;
}

/* Returns -ENODATA if the file lacks that change. `userdata` is an Acknowledged. */
static int check_complete(BuiltinPosition position, void *userdata, Diag *diag) {
        const Acknowledged *last = userdata;
        const StateFacts facts = { last->witness.machine, last->witness, .has_builtin = true,
                                   .file = position.identity, .revision = position.revision };

        if (state_judge(&facts).verdict != VERDICT_STORE_LOST)
                return 0;
        if (position.identity != last->witness.file)
                return diag_set(diag, -ENODATA,
                                "%s lacks changes: it is not the store that fleetd has used",
                                last->path);
        return diag_set(diag, -ENODATA,
                        "%s lacks changes: it ends at revision %" PRId64
                        ", but fleetd has acknowledged %" PRId64,
                        last->path, position.revision, last->witness.revision);
}

/* ---- check: the integrity of the built-in store's file */

static void print_sound(const char *path, const SqliteSummary *summary) {
        (void)printf("%s is sound: revision %" PRId64 ", %" PRId64 " keys, %" PRId64
                     " of them on %" PRId64 " leases, %" PRId64
                     " changes with history from revision %" PRId64 " on, %s\n",
                     path, summary->revision, summary->n_keys, summary->n_leased, summary->n_leases,
                     summary->n_changes, summary->compacted > 0 ? summary->compacted : 1,
                     format_size(summary->n_bytes).text);
}

/* Prints the headline before the first finding. */
static void on_finding(const char *what, void *userdata) {
        const char **path = userdata;

        if (*path)
                (void)printf("%s is not sound:\n", *path);
        *path = NULL;
        (void)printf("  %s\n", what);
}

static int run_check(const StoreArguments *arguments, Diag *diag) {
        const char *path = arguments->path, *headline = path;
        Acknowledged last = read_acknowledged(path);
        SqliteSummary summary;
        int r = builtin_file_check(NULL, path, on_finding, &headline, &summary, diag);

        if (r < 0)
                return r;
        if (r == 1 && check_complete((BuiltinPosition){ summary.identity, summary.revision }, &last,
                                     diag) < 0) {
                on_finding(diag->message, &headline);
                (void)printf("What to do: run `fleetctl doctor`, before you restart fleet.\n");
                return EXIT_UNSOUND;
        }
        if (r == 1)
                print_sound(path, &summary);
        else
                (void)printf(
                        "What to do: run `fleetctl doctor`, since fleetd may still have the records. Otherwise keep a copy of the file\nwith its -wal, and go back to a backup with `fleetd store restore FILE`. No unit is stopped by waiting.\n");
        return r == 1 ? EXIT_SUCCESS : EXIT_UNSOUND;
}

/* ---- backup: copy that file */

static int run_backup(const StoreArguments *arguments, Diag *diag) {
        const char *path = arguments->path, *to = arguments->operand;
        Acknowledged last = read_acknowledged(path);
        SqliteSummary summary;
        int r = builtin_file_backup(NULL, path, &(BuiltinJudge){ check_complete, &last }, to,
                                    arguments->forces, &summary, diag);

        if (r == -EEXIST)
                return diag_set(diag, r, "%s already exists; --force replaces it", to);
        if (r == -ENODATA)
                return diag_wrap(diag, r, "%s was not written; run `fleetctl doctor`", to);
        if (r < 0)
                return r;

        (void)printf("Copied %s, as of revision %" PRId64 ", to %s: %" PRId64 " keys, %s, sound\n",
                     path, summary.revision, to, summary.n_keys, format_size(summary.n_bytes).text);
        return EXIT_SUCCESS;
}

/* ---- restore: go back to such a copy */

static void print_restored(const char *path, const char *from, const SqliteRestored *restored) {
        (void)printf("%s is as in %s, of revision %" PRId64 "; revisions continue from %" PRId64
                     "\n",
                     path, from, restored->from_revision, restored->revision);
        if (restored->is_guess)
                (void)printf(
                        "(The old file's revision could not be read; numbering continues well above it.)\n");
        if (restored->is_guess || restored->has_failed_to_keep)
                (void)printf(
                        "The old file's locks could not be read. Make sure that Exclusive units which have moved since the backup\nhave stopped, or they may run twice.\n");
        if (restored->aside)
                (void)printf("What was there is kept as %s\n", restored->aside);
        (void)printf(
                "Once fleetd uses this file, units added since the backup stop and units removed since return.\nRun `systemctl restart fleet` on every other machine that uses this store: it touches no unit, and makes\nthem report again.\n");
        (void)printf(
                "Units that have been changed since keep running, and `fleetctl doctor` names them.\nAn Exclusive unit may be stopped, and then starts with the content of the backup.\n");
        (void)printf(
                "A unit whose local data has moved since stays on its new machine, or waits until that is back.\n");
}

/* A restart before this message, while the backup is being checked, would go unnoticed. */
static void print_waiting(const char *path) {
        (void)fprintf(stderr,
                      "Waiting until fleetd releases %s: run `systemctl restart fleet` now.\n",
                      path);
}

/* What the keys of this kind begin with. The caller frees it. Returns NULL after an error. */
static char *key_prefix(RecordKind kind) {
        _cleanup_(config_done) Config config = { 0 };

        if (config_load(&config, NULL, environ, NULL, &(Diag){ 0 }) < 0)
                return NULL;
        return blocking_kind_prefix(config.etcd_key_prefix, kind);
}

/* `from` is NULL for an empty store. Locks say where Exclusive units run now, so they do not go back.
 * Nor does a member vanish: the leader would remove its locks before its lease could have expired. */
static int restore_file(const char *path, const char *from, bool waits,
                        SqliteRestored *ret_restored, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(freep) char *copy = text_format("%s.preparing", path);
        _cleanup_(freep) char *locks = from ? key_prefix(RECORD_LOCK) : NULL;
        _cleanup_(freep) char *own_locks = from ? key_prefix(RECORD_OWN_LOCK) : NULL;
        _cleanup_(freep) char *machines = from ? key_prefix(RECORD_MACHINE) : NULL;
        const bool is_own = state_is_path(STATE_STORE, path);
        const Witness witness = read_acknowledged(path).witness;
        const int64_t seen = witness.file ? witness.revision : 0;
        SqliteSummary original = { 0 };
        int r = 0;

        if (!copy)
                return -ENOMEM;
        if (is_own && !from && state_has(STATE_AUTHORITY))
                return diag_set(
                        diag, -EPERM,
                        "an empty store would admit the keys that were revoked. If the store is lost, 'fleetd init --force' begins a new cluster");
        if (is_own)
                (void)cluster_record_load(&cluster, NULL);
        (void)unlink(copy);
        /* Without `locks`, the configuration is unreadable, and so the keys are not known. */
        if (!from || locks || cluster.epoch > 0 || witness.base > 0) {
                r = store_prepare(copy, from,
                                  &(StoreReplaced){ path, &cluster, witness.base, seen }, &original,
                                  diag);
                from = copy;
        }
        if (r == 0)
                r = builtin_file_restore(NULL, path, from,
                                         &(SqliteKept){ seen, { locks, own_locks }, machines },
                                         waits ? print_waiting : NULL, ret_restored, diag);
        (void)unlink(copy);
        if (r == 0 && original.revision > 0)
                ret_restored->from_revision = original.revision;
        return r < 0 || !is_own ? r : adopt_file(diag);
}

static int run_restore(const StoreArguments *arguments, Diag *diag) {
        _cleanup_(sqlite_restored_done) SqliteRestored restored = { 0 };
        const char *path = arguments->path, *from = arguments->operand;
        int r = restore_file(path, from, arguments->waits, &restored, diag);

        if (r < 0) {
                print_failure("restore", diag->message);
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

/* ---- copy and open: copy the records to another store; reopen a closed one
 * (lib/registry/migrate.h) */

static void describe_copier(char *text, size_t n_bytes) {
        char host[256] = "?", now[64] = "";
        time_t seconds = (time_t)(env_system_wall_s());
        struct tm parts;

        (void)gethostname(host, sizeof(host) - 1);
        if (gmtime_r(&seconds, &parts))
                (void)strftime(now, sizeof(now), "%Y-%m-%d %H:%M:%S UTC", &parts);
        (void)snprintf(text, n_bytes, "process %ld of %s at %s", (long)getpid(), host, now);
}

static void print_copied(const StoreArguments *arguments, const StorePlace *from,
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
        const char *to_path = arguments->to_config ?: arguments->config;
        char copier[512];
        const RegistryMigrateOptions options = { copier, arguments->moves, arguments->replaces };
        RegistryMigrateReport report;
        StorePlaceOptions how;
        int r;

        if (!arguments->from || !arguments->to)
                return diag_set(diag, -EINVAL, "%s is missing",
                                arguments->from ? "--to" : "--from");
        r = config_load(&config, arguments->config, environ, NULL, diag);
        r = r ?: config_load(&to_config, to_path, environ, NULL, diag);
        how = (StorePlaceOptions){ arguments->from, config.etcd_key_prefix, &config };
        r = r ?: store_place_open(&from, &how, diag);
        if (r == 0 && from.sqlite) {
                Acknowledged last = read_acknowledged(from.blocking.name);

                r = check_complete(builtin_position(from.sqlite), &last, diag);
        }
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
                r = adopt_file(diag) ?: r;
        if (r >= 0)
                print_copied(arguments, &from, &to, &report);
        if (r != REGISTRY_MIGRATE_E_CHANGED)
                return r;
        print_failure("copy", diag->message);
        return EXIT_CHANGED;
}

static int run_open(const StoreArguments *arguments, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 };
        _cleanup_(store_place_close) StorePlace place = { 0 };
        int r = config_load(&config, arguments->config, environ, NULL, diag);
        const StorePlaceOptions options = { arguments->operand, config.etcd_key_prefix, &config };

        r = r ?: store_place_open(&place, &options, diag);
        return r ?: registry_open_store(&place.blocking, diag);
}

/* ---- the command line */

#define AT(member)  offsetof(StoreArguments, member)
#define FILE_OPTION "--store", "PATH", "in place of this machine's file", AT(path)
#define CONFIG_OPTION                                                                              \
        "--config", "FILE", "read how etcd is reached from FILE in place of " CONFIG_DEFAULT_PATH, \
                AT(config)

static const Option check_options[] = { { FILE_OPTION } };
static const Option open_options[] = { { CONFIG_OPTION } };
static const Option backup_options[] = {
        { "--force", NULL, "replace FILE if it exists", AT(forces) },
        { FILE_OPTION },
};
static const Option restore_options[] = {
        { "--wait", NULL, "wait until fleetd releases the file, as on `systemctl restart fleet`",
          AT(waits) },
        { "--empty", NULL, "in place of FILE: begin with an empty store", AT(is_empty) },
        { FILE_OPTION },
};
static const Option copy_options[] = {
        { "--from", "STORE", "where the records are", AT(from) },
        { "--to", "STORE", "where to copy them; must be empty", AT(to) },
        { "--move", NULL, "move the cluster: close --from, and also copy what machines report",
          AT(moves) },
        { "--replace", NULL, "empty --to first, to repeat an interrupted copy", AT(replaces) },
        { CONFIG_OPTION },
        { "--to-config", "FILE", "the same for --to alone", AT(to_config) },
};

static const StoreSubcommand subcommands[] = {
        { "check", NULL,
          "Check the file of the built-in store; fleetd may run. 0 = sound, 3 = not, and why.",
          check_options, ELEMENTSOF(check_options), run_check },
        { "backup", "FILE",
          "Copy the file of the built-in store, as it is at one moment, to FILE; fleetd may run.",
          backup_options, ELEMENTSOF(backup_options), run_backup },
        { "restore", "FILE",
          "Go back to a backup. Only while no fleetd uses the file; what was in use is kept aside.",
          restore_options, ELEMENTSOF(restore_options), run_restore },
        { "copy", NULL,
          "Copy a cluster's records to another store, and say whether they have changed meanwhile.",
          copy_options, ELEMENTSOF(copy_options), run_copy },
        { "open", "STORE",
          "Open a store that a move has closed, to stay with it. Never while a cluster uses the copy.",
          open_options, ELEMENTSOF(open_options), run_open },
};

const StoreSubcommand *store_subcommand_at(size_t i) {
        return i < ELEMENTSOF(subcommands) ? &subcommands[i] : NULL;
}

static void print_subcommand(FILE *file, const StoreSubcommand *subcommand) {
        (void)fprintf(file, "  fleetd store %s [OPTION..]%s%s\n      %s\n", subcommand->name,
                      subcommand->operands ? " " : "", subcommand->operands ?: "",
                      subcommand->summary);
        FOREACH_IN_ARRAY (const Option, option, subcommand->options, subcommand->n_options) {
                char words[64];

                (void)snprintf(words, sizeof(words), "%s%s%s", option->name,
                               option->value ? " " : "", option->value ?: "");
                (void)fprintf(file, "      %-20s %s\n", words, option->help);
        }
}

static void print_help(FILE *file) {
        (void)fputs("Usage: fleetd store SUBCOMMAND\n", file);
        for (size_t i = 0; i < ELEMENTSOF(subcommands); i++) {
                (void)fputc('\n', file);
                print_subcommand(file, &subcommands[i]);
        }
        (void)fputs(
                "\nA store is: builtin, the file of this machine; the path of such a file; or the URLs of etcd, or of a\nmachine that serves its file, separated by commas.\n",
                file);
}

static const Option *find_option(const StoreSubcommand *subcommand, const char *word) {
        for (size_t i = 0; i < subcommand->n_options; i++)
                if (option_matches(&subcommand->options[i], word))
                        return &subcommand->options[i];
        return NULL;
}

static int parse(const StoreSubcommand *subcommand, int argc, char **argv,
                 StoreArguments *arguments, Diag *diag) {
        for (int i = 1; i < argc; i++) {
                const Option *option = find_option(subcommand, argv[i]);
                int r = 0;

                if (option)
                        r = option_take(option, argv[i], argv[i + 1], arguments, diag);
                else if (argv[i][0] == '-')
                        r = diag_set(diag, -EINVAL, "there is no option %s", argv[i]);
                else if (arguments->operand || !subcommand->operands)
                        r = diag_set(diag, -EINVAL, "unexpected argument %s", argv[i]);
                else
                        arguments->operand = argv[i];
                if (r < 0)
                        return r;
                i += r;
        }
        if (arguments->is_empty && arguments->operand)
                return diag_set(diag, -EINVAL, "unexpected argument %s", arguments->operand);
        if (subcommand->operands && !arguments->is_empty && !arguments->operand)
                return diag_set(diag, -EINVAL, "%s is missing", subcommand->operands);
        return 0;
}

static int run(const StoreSubcommand *subcommand, int argc, char **argv) {
        const StatePath own = state_path(STATE_STORE);
        StoreArguments arguments = { .path = own.text };
        Diag diag = { 0 };
        int r = parse(subcommand, argc, argv, &arguments, &diag)
                        ?: subcommand->run(&arguments, &diag);

        if (r >= 0)
                return r;
        print_failure(subcommand->name, diag_cause(&diag, r));
        return EXIT_FAILURE;
}

int store_command_main(int argc, char **argv) {
        const char *name = argc > 1 ? argv[1] : "";
        const StoreSubcommand *subcommand = NULL;
        int code = EXIT_SUCCESS;

        for (size_t i = 0; i < ELEMENTSOF(subcommands); i++)
                if (streq(name, subcommands[i].name))
                        subcommand = &subcommands[i];

        if (subcommand && argc == 3 && STREQ_ANY(argv[2], "--help", "-h"))
                print_subcommand(stdout, subcommand);
        else if (subcommand)
                code = run(subcommand, argc - 1, argv + 1);
        else if (STREQ_ANY(name, "--help", "-h", "help"))
                print_help(stdout);
        else if (*name) {
                (void)fprintf(stderr,
                              "fleetd store has no subcommand %s; see: fleetd store --help\n",
                              name);
                code = EXIT_FAILURE;
        } else {
                print_help(stderr);
                code = EXIT_FAILURE;
        }
        return fflush(stdout) == 0 ? code : EXIT_FAILURE;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* import: turns a Compose project into a folder of Quadlet files. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/compose/compose.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/project-id.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"

enum { PROJECT_NAME_MAX_BYTES = 40 }; /* leaves room in the names of units and secrets */

/* The name in the folder's fleet.set, or NULL. */
static char *read_set_name(const char *folder) {
        _cleanup_(freep) char *path = source_join(folder, "fleet.set"), *text = NULL;
        char *name = NULL;

        if (compose_real_system.read(path, &text, NULL) == 0 &&
            set_name_read(text, &name, NULL) == 0)
                return name;
        return NULL;
}

/* A folder keeps its set when it is renamed, since the set names the volumes. */
static char *find_project_name(const Options *options, const char *folder) {
        _cleanup_(freep) char *real = realpath(folder, NULL);

        if (options->set)
                return xstrdup(options->set);
        return read_set_name(folder) ?: xstrdup(basename(real ?: folder));
}

/* Adds a fault if the secrets would go to another project. Fails if the cluster cannot be asked. */
static int check_cluster(Cli *cli, const char *project, ComposeResult *result) {
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };
        int r;

        if (result->n_secrets > 0 && secrets_check_endpoint(cli->options.endpoint, &diag) < 0)
                return cli_fail("%s", diag.message);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list(cli->client, LIST_UNITS_AND_SETS, (ListScope){ 0 }, &page, &diag);
        if (r < 0)
                return cli_fail_because("Error reading the units", r, &diag);
        project_id_check(result->id, project, cli->options.take_from, &page, &result->faults);
        return EXIT_OK;
}

/* Without "_" and ".", which separate it from the names of volumes and secrets. */
static bool is_project_name(const char *name) {
        return *name && *name != '-' && strlen(name) <= PROJECT_NAME_MAX_BYTES &&
               !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")];
}

static int report_faults(const StrList *faults) {
        for (size_t i = 0; i < faults->n_items; i++)
                (void)cli_fail("%s", faults->items[i]);
        return EXIT_FAILED;
}

static void check_overwritten(const char *folder, ComposeResult *result) {
        _cleanup_(strlist_done) StrList names = { 0 };

        compose_find_overwritten(folder, result, &names);
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                _cleanup_(freep) char *path = source_join(folder, *name);

                faults_add(&result->faults, path,
                           "it would be %s: use --force, or name a new folder",
                           compose_item_find(result->files, result->n_files, *name) ? "replaced"
                                                                                    : "removed");
        }
}

static void print_kept(const ComposeItem *secret) {
        text_print_line(stderr, "Secret %s keeps its value in the cluster, which is not that of %s",
                        secret->name, secret->origin);
}

static int refuse_replacing(void) {
        return cli_fail(
                "An import replaces no secret. Change each with 'fleetctl secret set NAME', or repeat with --keep-secrets if the cluster's values are right.\nIf they are another project's, import into a folder of another name.");
}

/* Does the cluster have a secret of this name with this value? Stores nothing. */
static bool is_stored(Client *client, const SecretList *list, const char *name, const Buf *value) {
        _cleanup_(secret_entry_done) SecretEntry entry = { 0 };

        return secret_list_find(list, name) &&
               secrets_create(client, name, value, &entry, &(Diag){ 0 }) == 0;
}

/* An import with --var-file beside another of the same project, as for staging, is meant to have
 * passwords of its own. Their secrets' names differ only before the first dot. */
static bool refuse_if_shared(Client *client, const SecretList *list, const ComposeItem *secret) {
        FOREACH_IN_ARRAY (const SecretEntry, other, list->items, list->n_items) {
                if (!strchr(other->name, '.') ||
                    !streq_optional(strchr(other->name, '.'), strchr(secret->name, '.')) ||
                    !is_stored(client, list, other->name, &secret->content))
                        continue;
                (void)cli_fail(
                        "%s: %s would get the value of %s: take one of its own from --var-file, or to share it, run 'fleetctl secret set %s' first",
                        secret->origin, secret->name, other->name, secret->name);
                return true;
        }
        return false;
}

/* Fails if store_secrets() would, or should not, because of the cluster's values. Stores nothing. */
static int check_stored_secrets(const Cli *cli, const ComposeResult *result) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        bool differs = false, is_shared = false;

        if (result->n_secrets > 0)
                (void)secrets_list(cli->client, &list, &(Diag){ 0 });
        FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets) {
                _cleanup_(secret_entry_done) SecretEntry entry = { 0 };

                if (!secret_list_find(&list, secret->name)) {
                        is_shared |= cli->options.var_files.n_items > 0 &&
                                     refuse_if_shared(cli->client, &list, secret);
                } else if (!cli->options.keeps_secrets &&
                           secrets_create(cli->client, secret->name, &secret->content, &entry,
                                          &(Diag){ 0 }) == -EEXIST) {
                        print_kept(secret);
                        differs = true;
                }
        }
        if (differs)
                return refuse_replacing();
        return is_shared ? EXIT_FAILED : EXIT_OK;
}

/* A database keeps the password that it was created with, so an existing secret is never replaced. */
static int store_secrets(const Cli *cli, const ComposeResult *result) {
        int code = EXIT_OK;

        FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets) {
                _cleanup_(secret_entry_done) SecretEntry entry = { 0 };
                Diag diag = { 0 };
                const int r = secrets_create(cli->client, secret->name, &secret->content, &entry,
                                             &diag);

                if (r == 0)
                        text_print_line(stdout, "Secret %s %s, from %s", secret->name,
                                        entry.is_unchanged ? "unchanged" : "stored",
                                        secret->origin);
                else if (r != -EEXIST)
                        return cli_fail(
                                "Error storing the secret %s: %s\nThe same command stores those that are missing.",
                                secret->name, diag_cause(&diag, r));
                else
                        print_kept(secret);
                if (r == -EEXIST && !cli->options.keeps_secrets)
                        code = EXIT_FAILED;
        }
        return code == EXIT_OK ? EXIT_OK : refuse_replacing();
}

/* No password is sent to a cluster that does not run this project. */
static bool runs_project(Cli *cli, const char *project, const ComposeResult *result) {
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };

        return secrets_check_endpoint(cli->options.endpoint, &diag) == 0 && cli_connect(cli) == 0 &&
               client_list(cli->client, LIST_UNITS_AND_SETS, (ListScope){ 0 }, &page, &diag) == 0 &&
               project_id_is_in(result->id, project, &page);
}

/* The folder does not show when the value of a secret changes, and apply would use the old one. */
static int compare_secrets(Cli *cli, const ComposeRequest *request, const ComposeResult *result,
                           bool *ret_are_stored) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        size_t n_compared = 0;

        FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets) {
                if (!strlist_has(&request->former.secrets, secret->name))
                        continue;
                if (n_compared++ == 0 && runs_project(cli, request->project, result))
                        (void)secrets_list(cli->client, &list, &(Diag){ 0 });
                if (!is_stored(cli->client, &list, secret->name, &secret->content))
                        return cli_fail(
                                "The cluster may have older values of the secrets, such as %s: repeat with --store-secrets to compare them, or with --keep-secrets to leave them as they are.",
                                secret->name);
        }
        *ret_are_stored = n_compared == result->n_secrets;
        return EXIT_OK;
}

static void print_names(const char *label, const StrList *names) {
        _cleanup_(freep) char *all = must_have(strlist_join(names, " "));

        if (names->n_items > 0)
                text_print_line(stdout, "    %s: %s", label, all);
}

static void print_clear_text(const ComposeResult *result) {
        _cleanup_(strlist_done) StrList attached = { 0 };

        FOREACH_IN_ARRAY (const ComposeItem, file, result->files, result->n_files)
                if (begins_with(file->name, COMPOSE_ATTACHED "/"))
                        xstrlist_add(&attached, file->name + strlen(COMPOSE_ATTACHED "/"));
        if (result->copied.n_items + result->literal.n_items + attached.n_items == 0)
                return;
        (void)puts(
                "\nBesides commands and labels, these are in the folder as clear text. If one has a password, repeat with --force --secret=NAME:");
        print_names("from env files", &result->copied);
        print_names("from the Compose file", &result->literal);
        print_names("attached", &attached);
}

static void print_secrets(const ComposeResult *result) {
        (void)puts("\nThese values are not in the folder. The cluster needs them as secrets:");
        FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets)
                text_print_line(stdout, "    %s, from %s", secret->name, secret->origin);
        (void)puts(
                "Repeat this command with --store-secrets, or run 'fleetctl secret set NAME' for each.");
}

static void print_placement(const ComposeRequest *request, const char *folder,
                            const ComposeResult *result) {
        const bool is_spread = request->layout == COMPOSE_SPREAD_OUT;

        if (result->data.n_items == 0) {
                (void)puts(
                        is_spread
                                ? "\nThe project is spread over the machines. A service fails over, unless its image has a VOLUME."
                                : "\nThe project runs on one machine, and moves as a whole unless an image has a VOLUME.");
                return;
        }
        (void)puts(
                is_spread
                        ? "\nThe project is spread over the machines. The services with this data stay on theirs, without failover:"
                        : "\nThe project stays on one machine, without failover, because its data is there:");
        for (size_t i = 0; i < result->data.n_items; i++)
                text_print_line(stdout, "    %s", result->data.items[i]);
        if (is_spread) {
                if (request->former.names.n_items == 0)
                        (void)puts(
                                "Docker's existing data is not copied. To bring it along, import and apply without --spread first.");
                return;
        }
        (void)puts(
                "Docker's existing data is not copied. To bring it along, run 'docker compose stop', and before the first apply:");
        text_print_line(
                stdout,
                "  - choose the machine, with [X-Fleet] MachineMetadata=hostname=MACHINE in %s/container.d/machine.conf",
                folder);
        (void)puts(
                "  - copy each path to it with 'rsync -a --numeric-ids', and each volume of 'docker volume ls' with\n"
                "    tar -C /var/lib/docker/volumes/OLD/_data --numeric-owner -c . | ssh root@MACHINE 'podman volume create NEW && podman volume import NEW -'");
}

/* Is the folder just what this import would write without --spread? Then nobody's edit is lost. */
static bool only_spreads(ComposeRequest request, const char *folder) {
        _cleanup_(compose_result_done) ComposeResult together = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };

        if (request.layout != COMPOSE_SPREAD_OUT || request.former.is_spread)
                return false;
        request.layout = COMPOSE_TOGETHER_SINGLY;
        compose_translate(&request, &together);
        compose_find_overwritten(folder, &together, &names);
        return together.faults.n_items == 0 && names.n_items == 0;
}

static ComposeLayout choose_layout(const Options *options, const ComposeFormer *former) {
        const bool is_spread = options->spread ? !streq(options->spread, "false")
                                               : former->is_spread;

        return is_spread ? COMPOSE_SPREAD_OUT : COMPOSE_TOGETHER;
}

/* The file that print_placement() has advised would hold all replicas on one machine. */
static void check_machine_choice(const char *folder, StrList *ret_faults) {
        _cleanup_(freep) char *path = source_join(folder, "container.d/machine.conf"), *text = NULL;

        if (compose_real_system.read(path, &text, NULL) == 0 &&
            strstr(text, "\nMachineMetadata=hostname="))
                faults_add(
                        ret_faults, path,
                        "it would keep all services on one machine: remove it once the project runs, since those with data stay there anyway");
}

/* Returns the exit code. Sets `ret_are_stored` if it finds all secrets in the cluster. */
static int check_secrets(Cli *cli, const ComposeRequest *request, const ComposeResult *result,
                         bool *ret_are_stored) {
        if (cli->options.stores_secrets)
                return check_stored_secrets(cli, result);
        return cli->options.keeps_secrets ? EXIT_OK
                                          : compare_secrets(cli, request, result, ret_are_stored);
}

/* Says what was written, and stores the secrets. Returns the exit code. */
static int finish(Cli *cli, const ComposeRequest *request, const char *folder,
                  const ComposeResult *result, bool are_stored) {
        for (size_t i = 0; i < result->notes.n_items; i++)
                cli_warn("%s", result->notes.items[i]);
        text_print_line(stdout, "Wrote %zu files to %s, as the set %s.", result->n_files,
                        label_folder(folder), request->project);
        print_clear_text(result);
        if (cli->options.stores_secrets && store_secrets(cli, result) != EXIT_OK)
                return EXIT_FAILED;
        if (!are_stored)
                print_secrets(result);
        print_placement(request, folder, result);
        (void)putchar('\n');
        text_print_line(stdout, "To start it: fleetctl apply %s%s",
                        cli->options.force ? "--prune " : "", folder);
        return EXIT_OK;
}

static int import(Cli *cli, const char *folder, const char *project) {
        _cleanup_(compose_former_done) ComposeFormer former = { 0 };
        ComposeRequest request = { { cli->args.items, cli->args.n_items - 1 },
                                   project,
                                   &cli->options,
                                   &compose_real_system };
        _cleanup_(compose_result_done) ComposeResult result = { 0 };
        bool are_stored;

        compose_read_former(folder, &former);
        request.former = former;
        request.layout = choose_layout(&cli->options, &former);
        compose_translate(&request, &result);
        if (result.faults.n_items == 0)
                compose_check_losses(folder, &result, &result.faults);
        compose_check_flags(folder, &request, &result.faults);
        if (request.layout == COMPOSE_SPREAD_OUT)
                check_machine_choice(folder, &result.faults);
        if (result.faults.n_items == 0 && !cli->options.force && !only_spreads(request, folder))
                check_overwritten(folder, &result);
        if (result.faults.n_items == 0 && cli->options.stores_secrets &&
            check_cluster(cli, project, &result) != EXIT_OK)
                return cli_fail("Nothing was written.");
        if (result.faults.n_items > 0) {
                (void)report_faults(&result.faults);
                return cli_fail("Nothing was written.");
        }
        are_stored = cli->options.stores_secrets || result.n_secrets == 0;
        if (check_secrets(cli, &request, &result, &are_stored) != EXIT_OK)
                return cli_fail("Nothing was written.");
        compose_add_flags(&request, &result);
        compose_write(folder, &result, &result.faults);
        if (result.faults.n_items > 0)
                return report_faults(&result.faults);
        return finish(cli, &request, folder, &result, are_stored);
}

static int run(Cli *cli) {
        char *folder = cli->args.items[cli->args.n_items - 1];
        _cleanup_(freep) char *project = NULL;

        for (size_t n = strlen(folder); n > 1 && folder[n - 1] == '/'; n--)
                folder[n - 1] = '\0';
        if (!*folder || compose_real_system.kind(folder) == PATH_FILE)
                return cli_fail("The last argument must be the folder to write");
        project = find_project_name(&cli->options, folder);
        if (!is_project_name(project)) {
                text_print_line(
                        stderr,
                        "\"%s\" cannot name the project: use --set with up to %d lower-case letters, digits and \"-\"",
                        project, PROJECT_NAME_MAX_BYTES);
                return EXIT_FAILED;
        }
        return import(cli, folder, project);
}

static int check(const Options *options, Diag *diag) {
        for (size_t i = 0; i < options->vars.n_items; i++)
                if (!strchr(options->vars.items[i], '='))
                        return diag_set(diag, -EINVAL, "--var: write NAME=VALUE");
        if (options->spread && !STREQ_ANY(options->spread, "", "true", "false"))
                return diag_set(diag, -EINVAL, "--spread takes no value but true or false");
        return 0;
}

static const Flag rows[] = {
        { .name = "domain",
          .metavar = "SERVICE=HOST",
          .help = "Let the entry serve this service; SERVICE:PORT chooses its port",
          FLAG_SETS(domains) },
        { .name = "spread",
          .help = "Run the services and their replicas on several machines; later imports keep this, until --spread=false",
          .offset = offsetof(Options, spread),
          .kind = FLAG_OPTIONAL },
        { .name = "store-secrets",
          .help = "Store the passwords in the cluster, and compare those that it has",
          FLAG_SETS(stores_secrets) },
        { .name = "keep-secrets",
          .help = "Succeed even if the cluster's secrets may have other values",
          FLAG_SETS(keeps_secrets) },
        { .name = "take-from",
          .metavar = "SET",
          .help = "Store the secrets although another project has this set",
          FLAG_SETS(take_from) },
        { .name = "without",
          .metavar = "SERVICE",
          .help = "Leave this service out",
          FLAG_SETS(without) },
        { .name = "profile",
          .metavar = "NAME",
          .help = "Import the services of this profile, too",
          FLAG_SETS(profiles) },
        { .name = "attach",
          .metavar = "PATH",
          .help = "This mounted path is configuration: copy it into the folder",
          FLAG_SETS(attached_paths) },
        { .name = "data",
          .metavar = "PATH",
          .help = "This mounted path is data: keep it on the machine, in /srv",
          FLAG_SETS(data_paths) },
        { .name = "secret",
          .metavar = "NAME",
          .help = "This variable or mounted file is a password",
          FLAG_SETS(secret_names) },
        { .name = "plain",
          .metavar = "NAME",
          .help = "This variable, key or mounted file is no password",
          FLAG_SETS(plain_names) },
        { .name = "var",
          .metavar = "NAME=VALUE",
          .help = "Set a variable of the Compose file",
          FLAG_SETS(vars) },
        { .name = "var-file",
          .metavar = "FILE",
          .help = "Read this file in place of .env, also for env_file",
          FLAG_SETS(var_files) },
        SET_NAME_FLAG("The project's name; by default that of FOLDER"),
        FORCE_FLAG("Replace the files of an earlier import"),
};

const Command cmd_import = {
        .name = "import",
        .usage = "[--domain=SERVICE=HOST] [--store-secrets] [--spread] FILE... FOLDER",
        .summary = "Turn a Compose file into a folder of units",
        .description = "Reads FILE as Docker Compose does, with .env and an override file, and\n"
                       "writes Quadlet files to FOLDER, for 'fleetctl apply'. Further files\n"
                       "override the first, which may also be the project's folder. Passwords\n"
                       "become secrets, and are not written. Only --store-secrets needs a\n"
                       "cluster. Flags with a value may be repeated.\n"
                       "\n"
                       "If anything cannot work, all of it is listed, and nothing is written.\n"
                       "See docs/guides/compose.md.\n",
        .examples = { { "Write the folder wiki", "compose.yaml wiki" },
                      { "Also store the passwords, and serve web with HTTPS",
                        "--store-secrets --domain=web=wiki.example.com . wiki" },
                      { "Run its replicas on several machines", "--spread compose.yaml wiki" } },
        .flags = FLAG_TABLE(rows),
        TAKES(COMMAND_ARGS_PATHS, 2, COMMAND_ARGS_ANY,
              "Name a Compose file, and the folder to write", EXIT_USAGE),
        .check = check,
        .run = run,
};

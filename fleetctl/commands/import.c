/* SPDX-License-Identifier: Apache-2.0 */

/* import: turns a Compose project into a folder of Quadlet files. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/compose/compose.h"
#include "fleetctl/folder/folder.h"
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

static void refuse_name(const char *folder, const char *project, const char *owner,
                        StrList *ret_faults) {
        faults_add(
                ret_faults, folder,
                "%s already has the set %s, whose units, data and secrets this project would take: choose another name with --set, or use --set=%s if it is the same project",
                owner, project, project);
}

/* A name that comes only from the folder's must be new. Fails if the cluster cannot be asked. */
static int check_name_is_free(Cli *cli, const char *folder, const char *project,
                              StrList *ret_faults) {
        _cleanup_(freep) char *own = read_set_name(folder), *other = compose_recall_folder(project);
        _cleanup_(freep) char *other_set = other ? read_set_name(other) : NULL;
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli->options.set || own)
                return EXIT_OK;
        if (other && streq_optional(other_set, project)) {
                refuse_name(folder, project, other, ret_faults);
                return EXIT_OK;
        }
        if (!cli->options.stores_secrets)
                return EXIT_OK;
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list(cli->client, LIST_UNITS_AND_SETS, (ListScope){ 0 }, &page, &diag);
        if (r < 0)
                return cli_fail_because("Error reading the units", r, &diag);
        FOREACH_IN_ARRAY (const Unit, unit, page.units, page.n_units)
                if (streq_optional(unit->set, project)) {
                        refuse_name(folder, project, "the cluster", ret_faults);
                        break;
                }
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

static int read_secrets(Cli *cli, SecretList *ret_list) {
        Diag diag = { 0 };
        int r = secrets_check_endpoint(cli->options.endpoint, &diag);

        if (r == 0 && cli_connect(cli) < 0)
                return EXIT_FAILED;
        if (r == 0)
                r = secrets_list(cli->client, ret_list, &diag);
        return r < 0 ? cli_fail_because("Error reading the secrets", r, &diag) : EXIT_OK;
}

/* A database keeps the password that it was created with, so an existing secret is never replaced. */
static int store_secrets(Client *client, const ComposeResult *result, const SecretList *present) {
        FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets) {
                _cleanup_(secret_entry_done) SecretEntry entry = { 0 };
                Diag diag = { 0 };
                int r;

                if (secret_list_find(present, secret->name)) {
                        text_print_line(
                                stdout,
                                "Secret %s exists, and keeps its value; if that of %s has changed, run 'fleetctl secret set %s'",
                                secret->name, secret->origin, secret->name);
                        continue;
                }
                r = secrets_set(client, secret->name, &secret->content, NULL, &entry, &diag);
                if (r < 0)
                        return cli_fail(
                                "Error storing the secret %s: %s\nThe same command stores those that are missing.",
                                secret->name, diag_cause(&diag, r));
                text_print_line(stdout, "Secret %s stored, from %s", secret->name, secret->origin);
        }
        return EXIT_OK;
}

static void print_advice(const Cli *cli, const char *folder, const ComposeResult *result) {
        if (result->copied.n_items > 0) {
                _cleanup_(freep) char *names = must_have(strlist_join(&result->copied, " "));

                (void)puts(
                        "\nThese variables went from env files into the folder. If one is a password, repeat with --force --secret=NAME:");
                text_print_line(stdout, "    %s", names);
        }
        if (result->n_secrets > 0 && !cli->options.stores_secrets) {
                (void)puts(
                        "\nThese passwords are not in the folder. The cluster needs them as secrets:");
                FOREACH_IN_ARRAY (const ComposeItem, secret, result->secrets, result->n_secrets)
                        text_print_line(stdout, "    %s, from %s", secret->name, secret->origin);
                (void)puts(
                        "Repeat this command with --store-secrets, or run 'fleetctl secret set NAME' for each.");
        }
        if (result->data.n_items == 0) {
                (void)puts("\nThe project runs on one machine, and moves as a whole.");
        } else {
                (void)puts(
                        "\nThe project stays on one machine, without failover, because its data is there:");
                for (size_t i = 0; i < result->data.n_items; i++)
                        text_print_line(stdout, "    %s", result->data.items[i]);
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
        (void)putchar('\n');
        text_print_line(stdout, "To start it: fleetctl apply %s%s",
                        cli->options.force ? "--prune " : "", folder);
}

static int import(Cli *cli, const char *folder, const char *project) {
        _cleanup_(compose_former_done) ComposeFormer former = { 0 };
        ComposeRequest request = { { cli->args.items, cli->args.n_items - 1 },
                                   project,
                                   &cli->options,
                                   &compose_real_system };
        _cleanup_(compose_result_done) ComposeResult result = { 0 };
        _cleanup_(secret_list_done) SecretList present = { 0 };
        bool stores_secrets;

        compose_read_former(folder, &former);
        request.former = former;
        compose_translate(&request, &result);
        if (result.faults.n_items == 0)
                compose_check_losses(folder, &result, &result.faults);
        if (result.faults.n_items == 0 && !cli->options.force)
                check_overwritten(folder, &result);
        if (result.faults.n_items == 0 &&
            check_name_is_free(cli, folder, project, &result.faults) != EXIT_OK)
                return cli_fail("Nothing was written.");
        stores_secrets = cli->options.stores_secrets && result.n_secrets > 0;
        if (result.faults.n_items > 0 ||
            (stores_secrets && read_secrets(cli, &present) != EXIT_OK)) {
                (void)report_faults(&result.faults);
                return cli_fail("Nothing was written.");
        }
        compose_write(folder, &result, &result.faults);
        if (result.faults.n_items > 0)
                return report_faults(&result.faults);
        compose_remember_folder(project, folder);

        for (size_t i = 0; i < result.notes.n_items; i++)
                cli_warn("%s", result.notes.items[i]);
        text_print_line(stdout, "Wrote %zu files to %s, as the set %s.", result.n_files,
                        label_folder(folder), project);
        if (stores_secrets && store_secrets(cli->client, &result, &present) != EXIT_OK)
                return EXIT_FAILED;
        print_advice(cli, folder, &result);
        return EXIT_OK;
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
        return 0;
}

static const Flag rows[] = {
        { .name = "domain",
          .metavar = "SERVICE=HOST",
          .help = "Let the entry serve this service; SERVICE:PORT chooses its port",
          FLAG_SETS(domains) },
        { .name = "store-secrets",
          .help = "Store the passwords in the cluster, except those that it has",
          FLAG_SETS(stores_secrets) },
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
          .help = "This variable or mounted file is no password",
          FLAG_SETS(plain_names) },
        { .name = "var",
          .metavar = "NAME=VALUE",
          .help = "Set a variable of the Compose file",
          FLAG_SETS(vars) },
        { .name = "var-file",
          .metavar = "FILE",
          .help = "Read this file in place of .env",
          FLAG_SETS(var_files) },
        SET_NAME_FLAG("The project's name; by default that of FOLDER"),
        FORCE_FLAG("Replace the files of an earlier import"),
};

const Command cmd_import = {
        .name = "import",
        .usage = "[--domain=SERVICE=HOST] [--store-secrets] FILE... FOLDER",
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
                        "--store-secrets --domain=web=wiki.example.com . wiki" } },
        .flags = FLAG_TABLE(rows),
        TAKES(COMMAND_ARGS_PATHS, 2, COMMAND_ARGS_ANY,
              "Name a Compose file, and the folder to write", EXIT_USAGE),
        .check = check,
        .run = run,
};

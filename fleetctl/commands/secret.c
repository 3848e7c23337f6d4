/* SPDX-License-Identifier: Apache-2.0 */

/* secret: sets, lists and removes the cluster's secrets. No message quotes the word after the name:
 * it may be a value that was typed there by mistake. */

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <termios.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/table.h"
#include "fleetctl/rollout/policy.h"
#include "fleetctl/update/update.h"
#include "lib/model/images/registry-login.h"
#include "lib/unit/options/secret.h"

enum { LINE_MAX_BYTES = 4095 }; /* a terminal drops the rest of a line (termios(3)) */

static const Flag rows[] = { UPDATE_FLAGS, LISTING_NO_LEGEND_FLAG, OUTPUT_FLAG(OUTPUT_HELP) };

/* --- set --- */

/* Reads to the end, or one line with `is_line`. Stops one byte past the maximum size of a value. */
static int read_bytes(int fd, bool is_line, Buf *value) {
        while (value->n_bytes <= SECRET_VALUE_MAX_BYTES) {
                const ssize_t n = read(fd, value->data + value->n_bytes,
                                       SECRET_VALUE_MAX_BYTES + 1 - value->n_bytes);

                if (n <= 0)
                        return n < 0 ? -errno : 0;
                value->n_bytes += (size_t)n;
                if (is_line && value->data[value->n_bytes - 1] == '\n') {
                        value->n_bytes--;
                        break;
                }
        }
        return 0;
}

/* The signal only has to interrupt read(), so that read_terminal() can turn the echo on again. */
static void on_signal(int) {
}

static int read_terminal(int fd, const char *name, Buf *value, Diag *diag) {
        static const int signals[] = { SIGINT, SIGQUIT, SIGTERM, SIGTSTP };
        struct sigaction before[ELEMENTSOF(signals)];
        struct termios shown, hidden;
        char more;
        int r;

        if (tcgetattr(fd, &shown) < 0)
                return -errno;
        hidden = shown;
        hidden.c_lflag = (hidden.c_lflag | ICANON) & ~(tcflag_t)ECHO;
        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &(struct sigaction){ .sa_handler = on_signal },
                                &before[i]);
        r = tcsetattr(fd, TCSAFLUSH, &hidden) < 0 ? -errno : 0;
        if (r == 0) {
                (void)fprintf(stderr, "Value of %s: ", name);
                r = read_bytes(fd, true, value);
                (void)fputc('\n', stderr);
        }

        /* Refuse if more input is waiting: the first line of a pasted key must not become the value. */
        hidden.c_lflag &= ~(tcflag_t)ICANON;
        hidden.c_cc[VMIN] = 0;
        hidden.c_cc[VTIME] = 1;
        if (r == 0 && (value->n_bytes >= LINE_MAX_BYTES ||
                       (tcsetattr(fd, TCSANOW, &hidden) == 0 && read(fd, &more, 1) > 0)))
                r = diag_set(diag, -EINVAL,
                             "a terminal takes one short line only: use a file or a pipe");
        (void)tcsetattr(fd, TCSAFLUSH, &shown);
        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &before[i], NULL);
        return r;
}

static int read_value(const char *name, const char *path, Buf *value, Diag *diag) {
        const bool is_stdin = !path || streq(path, "-");
        const int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
        int r;

        if (fd < 0)
                return diag_set(
                        diag, -EINVAL,
                        "cannot open the file: %s. The value itself is never an argument; give it on standard input",
                        strerror(errno));
        r = isatty(fd) ? read_terminal(fd, name, value, diag) : read_bytes(fd, false, value);
        if (!is_stdin)
                (void)close(fd);
        if (r < 0)
                return r;

        if (value->n_bytes == 0)
                return diag_set(diag, -EINVAL, "it is empty");
        if (value->n_bytes > SECRET_VALUE_MAX_BYTES)
                return diag_set(diag, -EFBIG, "it has more than %d bytes", SECRET_VALUE_MAX_BYTES);
        if (registry_login_lacks_password(value->data, value->n_bytes, NULL))
                cli_warn("this file lists a registry without its password: " REGISTRY_LOGIN_ADVICE);
        if (memchr(value->data, '\n', value->n_bytes) == value->data + value->n_bytes - 1)
                (void)fputs(
                        "Note: the newline at the end is part of the value. To leave it out, use printf %s instead of echo.\n",
                        stderr);
        return 0;
}

static int run_set(Cli *cli) {
        const char *name = cli->args.items[1];
        _cleanup_(freep) char *room = xmalloc(SECRET_VALUE_MAX_BYTES + 1);
        Buf value = { .data = room };
        Diag diag = { 0 };
        int r, code = EXIT_FAILED;

        if (secrets_check_endpoint(cli->options.endpoint, &diag) < 0)
                return cli_fail("%s", diag.message);

        (void)prctl(PR_SET_DUMPABLE, 0);
        r = read_value(name, cli->args.n_items > 2 ? cli->args.items[2] : NULL, &value, &diag);
        if (r < 0)
                (void)cli_fail_because("Error reading the value", r, &diag);
        else if (cli_connect(cli) == 0)
                code = secret_update(cli, name, &value);
        explicit_bzero(room, SECRET_VALUE_MAX_BYTES + 1);
        return code;
}

/* --- list --- */

static void append_version(Cell *cell, const void *row) {
        const SecretEntry *entry = row;

        if (entry->current.version > 0)
                cell_printf(cell, "%" PRIu64, entry->current.version);
}

static const Column columns[] = {
        { "name", COLUMN_TEXT(SecretEntry, name) },
        { "version", append_version },
        { "when", COLUMN_TIME(SecretEntry, at_s) },
        { "by", COLUMN_TEXT(SecretEntry, by) },
        { "units", COLUMN_OF(cell_of_list, StrList, SecretEntry, units) },
};

/* Lists the secrets with their units. `ret_behind` names the units that pin another version. */
static int read_list(Client *client, SecretList *list, StrList *ret_behind, Diag *diag) {
        _cleanup_(page_done) Page page = { 0 };
        int r = secrets_list(client, list, diag);

        if (r == 0 && list->n_items > 0)
                r = client_list(client, LIST_UNITS, (ListScope){ 0 }, &page, diag);
        for (size_t i = 0; r == 0 && i < page.n_units; i++) {
                const Unit *unit = &page.units[i];

                for (size_t k = 0; unit->options && k < unit->options->n_options; k++) {
                        SecretPin pin;
                        SecretEntry *entry = secret_pin_read(&unit->options->options[k], &pin)
                                                     ? secret_list_find(list, pin.name)
                                                     : NULL;

                        if (entry)
                                xstrlist_add(&entry->units, unit->name);
                        if (entry && pin.version != entry->current.version)
                                xstrlist_addf(ret_behind, "%s has another version of %s",
                                              unit->name, pin.name);
                }
        }
        return r;
}

static int run_list(Cli *cli) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        _cleanup_(strlist_done) StrList behind = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = read_list(cli->client, &list, &behind, &diag);
        if (r < 0)
                return cli_fail_because("Error listing the secrets", r, &diag);

        if (cli->options.is_json)
                json_print(&secret_list_schema, &list);
        else
                table_print_fixed(
                        columns, ELEMENTSOF(columns),
                        (TableRows){ NULL, list.items, list.n_items, sizeof(SecretEntry) },
                        !cli->options.no_legend);
        (void)fflush(stdout);
        if (behind.n_items > 0)
                (void)fprintf(
                        stderr,
                        "Note: %s%s. Set the secret again, or apply the folder, to finish the update.\n",
                        behind.items[0], behind.n_items > 1 ? ", as do other units" : "");
        return EXIT_OK;
}

/* --- remove, reencrypt --- */

static int run_remove(Cli *cli) {
        const char *name = cli->args.items[1];
        _cleanup_(secret_list_done) SecretList list = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = secrets_list(cli->client, &list, &diag);
        if (r == 0 && !secret_list_find(&list, name))
                r = diag_set(&diag, -ENOENT, "the cluster has no secret %s", name);
        if (r == 0)
                r = secrets_remove(cli->client, name, &diag);
        if (r < 0)
                return cli_fail_because("Error removing the secret", r, &diag);
        (void)printf("Secret %s removed\n", name);
        return EXIT_OK;
}

static int run_reencrypt(Cli *cli) {
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = secrets_reencrypt(cli->client, &diag);
        if (r < 0)
                return cli_fail_because("Error encrypting the secrets", r, &diag);
        (void)puts("All secrets are encrypted with the newest key");
        return EXIT_OK;
}

/* --- the command --- */

static const char usage_message[] =
        "Use: fleetctl secret set NAME [FILE], list, remove NAME, or reencrypt. A value is never an argument";

static int run(Cli *cli) {
        static const struct {
                const char *word;
                size_t n_min, n_max; /* number of arguments, including `word` */
                int (*run)(Cli *cli);
        } verbs[] = { { "set", 2, 3, run_set },
                      { "list", 1, 1, run_list },
                      { "remove", 2, 2, run_remove },
                      { "reencrypt", 1, 1, run_reencrypt } };
        const size_t n_args = cli->args.n_items;
        const char *name = n_args > 1 ? cli->args.items[1] : NULL;
        Diag diag = { 0 };
        size_t i = 0;
        int r = rollout_check_flags(&cli->options, &diag);

        while (i < ELEMENTSOF(verbs) && !streq(verbs[i].word, cli->args.items[0]))
                i++;
        if (i == ELEMENTSOF(verbs) || n_args < verbs[i].n_min || n_args > verbs[i].n_max)
                return cli_fail_usage(cli, diag_set(&diag, -EINVAL, "%s", usage_message), &diag);
        if (name && !secret_name_is_valid(name))
                r = diag_set(&diag, -EINVAL,
                             "the name of a secret must have at most %d letters, digits and "
                             "\"-_.\", and begin with a letter or digit",
                             SECRET_NAME_MAX_BYTES);
        return r < 0 ? cli_fail_usage(cli, r, &diag) : verbs[i].run(cli);
}

const Command cmd_secret = {
        .name = "secret",
        .usage = "set NAME [FILE] | list | remove NAME | reencrypt",
        .summary = "Set, list and remove secrets",
        .description = "'set' reads a value from FILE or standard input, byte for byte; on a\n"
                       "terminal it asks for one line, without echo and without its newline.\n"
                       "Units with Secret=NAME are then replaced as 'fleetctl apply' does it,\n"
                       "but keep their desired states, and no job is run. If one fails, all\n"
                       "get the former value back. The same command again finishes what was\n"
                       "interrupted, and otherwise changes nothing.\n"
                       "\n"
                       "'list' shows the units that use each secret. 'remove' refuses one that\n"
                       "is in use. 'reencrypt' encrypts all with the newest key, and touches\n"
                       "no unit. No command shows a value. See docs/guides/secrets.md.\n",
        .examples = { { "Store the content of a file as the secret db-password",
                        "set db-password password.txt" } },
        .flags = FLAG_TABLE(rows),
        TAKES(COMMAND_ARGS_NONE, 1, 3, usage_message, EXIT_USAGE),
        .run = run,
};

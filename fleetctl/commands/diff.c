/* SPDX-License-Identifier: Apache-2.0 */

/* diff: shows what differs between two contents of a unit. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/apply/difference.h"
#include "fleetctl/apply/versions.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/folder/beside.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"

static const Flag rows[] = {
        TO_FLAG("Compare with this version of 'fleetctl history'"),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

/* Reads an attached file from the disk if it was named there, or else from the cluster. */
static int read_attached(Client *client, const UnitOption *option, const char *hash,
                         char **ret_text, Diag *diag) {
        _cleanup_(buf_done) Buf content = { 0 };
        size_t n_bytes = 0;
        int r;

        if (option->source) {
                r = file_read(option->source, ATTACHED_MAX_BYTES, ret_text, &n_bytes);
        } else {
                r = attached_fetch(client, hash, &content, diag);
                n_bytes = content.n_bytes;
                *ret_text = xstrndup(content.data ?: "", n_bytes);
        }
        if (r < 0)
                return r;
        return strlen(*ret_text) == n_bytes ? 0 : diag_set(diag, -EILSEQ, "it is not text");
}

/* If the two lines are File= of one name, appends what has changed in that file. Not every role may
 * read it, so the hashes must do after an error. */
static void append_attached(Client *client, const UnitOption *before, const UnitOption *after,
                            Buf *out) {
        _cleanup_(freep) char *name = NULL, *old_text = NULL, *new_text = NULL;
        AttachedFile old_file, new_file;
        Diag diag = { 0 };
        int r;

        if (!attached_is_option(before) || !attached_is_option(after) ||
            attached_read(before, &old_file, NULL) < 0 ||
            attached_read(after, &new_file, NULL) < 0 ||
            old_file.n_name_bytes != new_file.n_name_bytes ||
            memcmp(old_file.name, new_file.name, old_file.n_name_bytes) != 0)
                return;
        name = xstrndup(new_file.name, new_file.n_name_bytes);
        r = read_attached(client, before, old_file.hash, &old_text, &diag);
        r = r ?: read_attached(client, after, new_file.hash, &new_text, &diag);
        if (r == 0)
                text_difference_print(name, old_text, new_text, out);
        else
                cli_warn("the change in %s is not shown: %s", name,
                         *diag.message ? diag.message : strerror(-r));
}

static void print(Client *client, const UnitFile *old_file, const UnitFile *new_file) {
        _cleanup_(difference_done) Difference difference = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();

        difference_find(old_file, new_file, &difference);
        difference_print(&difference, "", &text);
        for (size_t i = 0; i < difference.n_lines; i++)
                for (size_t k = i + 1; k < difference.n_lines; k++)
                        if (!difference.lines[i].is_new && difference.lines[k].is_new)
                                append_attached(client, difference.lines[i].option,
                                                difference.lines[k].option, &text);
        if (text.n_bytes > 0)
                (void)fwrite(text.data, 1, text.n_bytes, stdout);
        else if (!unit_file_equals(old_file, new_file))
                (void)puts("The same lines in another order");
}

/* Compares the cluster's content with a file's. */
static int compare_file(Client *client, const char *path, const UnitVersions *versions,
                        Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        UnitFile *present = versions_get(versions, 0, diag);
        int r;

        if (!present)
                return -ENOENT;
        r = beside_read_unit(path, versions->name, &file, diag);
        if (r > 0)
                return diag_set(diag, -ENOENT, "there is no file %s", path);
        if (r == 0)
                r = pins_set(&pins, file, diag);
        if (r < 0)
                return r;
        print(client, present, file);
        return 0;
}

static int compare_versions(Client *client, const UnitVersions *versions, size_t number,
                            Diag *diag) {
        UnitFile *present = versions_get(versions, 0, diag);
        UnitFile *former = present ? versions_get(versions, number, diag) : NULL;

        if (!former)
                return -ENOENT;
        print(client, former, present);
        return 0;
}

static int run(Cli *cli) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = versions_read(cli->client, cli->args.items[0], &versions, &diag);
        if (r == 0)
                r = cli->args.n_items > 1
                            ? compare_file(cli->client, cli->args.items[1], &versions, &diag)
                            : compare_versions(cli->client, &versions, cli->options.to.value,
                                               &diag);
        return r < 0 ? cli_fail_because("Error comparing", r, &diag) : EXIT_OK;
}

const Command cmd_diff = {
        .name = "diff",
        .usage = "[--to=N] UNIT [FILE]",
        .summary = "Show what differs between two contents of a unit",
        .description = "Shows what the present content changed of the former one, or with FILE\n"
                       "what that file would change: removed lines (-), and added lines\n"
                       "(+). The changes within a File= follow, if you may read it. Prints\n"
                       "nothing if both are the same.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_FILES,
        .min_args = 1,
        .max_args = 2,
        .args_message = "Name one unit, and at most one file: fleetctl diff UNIT [FILE]",
        .args_exit = EXIT_FAILED,
        .run = run,
};

/* SPDX-License-Identifier: Apache-2.0 */

/* The arguments that a later import must repeat. Without them it would succeed, and give staging the
 * values of production, or put a password into the folder. They are not added by themselves: a path
 * depends on the working folder, and the value of a --var may be a password. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/compose/compose.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/source.h"
#include "lib/base/collections/foreach.h"

static void add_flags(const char *flag, const StrList *values, const char *ends, StrList *lines) {
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items) {
                _cleanup_(freep) char *line = xformat("%s%.*s", flag, (int)strcspn(*value, ends),
                                                      *value);

                xstrlist_add_once(lines, line);
        }
}

static void list_flags(const ComposeRequest *request, StrList *ret_lines) {
        const StrList further = { request->paths.items + 1, request->paths.n_items - 1 };
        const Options *options = request->options;

        add_flags("", &further, "\r\n", ret_lines);
        add_flags("--domain=", &options->domains, "\r\n", ret_lines);
        add_flags("--profile=", &options->profiles, "\r\n", ret_lines);
        add_flags("--secret=", &options->secret_names, "\r\n", ret_lines);
        add_flags("--var=", &options->vars, "=\r\n", ret_lines);
        add_flags("--var-file=", &options->var_files, "\r\n", ret_lines);
        add_flags("--without=", &options->without, "\r\n", ret_lines);
}

/* The length of what must be the same in a repetition. A path, a host or a port may be another. */
static size_t key_bytes(const char *line) {
        const size_t n_bytes = begins_with(line, "--") ? strcspn(line, "=") : 0;

        if (n_bytes == 0 || !line[n_bytes] || begins_with(line, "--var-file="))
                return n_bytes;
        return n_bytes + 1 + strcspn(line + n_bytes + 1, ":=");
}

/* Removes the line that repeats `former`, or if it need not be exact, one with its key. */
static bool take_repetition(StrList *lines, const char *former, bool is_exact) {
        const size_t n_bytes = key_bytes(former);

        FOREACH_IN_ARRAY (char *, line, lines->items, lines->n_items)
                if (is_exact
                            ? streq(*line, former)
                            : key_bytes(*line) == n_bytes && strncmp(*line, former, n_bytes) == 0) {
                        strlist_remove(lines, *line);
                        return true;
                }
        return false;
}

void compose_check_flags(const char *folder, const ComposeRequest *request, StrList *ret_faults) {
        _cleanup_(freep) char *path = source_join(folder, COMPOSE_FLAGS), *text = NULL;
        _cleanup_(strlist_done) StrList given = { 0 }, changed = { 0 };
        const int r = request->system->read(path, &text, NULL);

        if (r < 0 && r != -ENOENT)
                faults_add(ret_faults, path, "cannot read it: %s", strerror(-r));
        list_flags(request, &given);
        for (char *rest = text, *line; (line = strsep(&rest, "\r\n"));)
                if (*line && *line != '#' && !take_repetition(&given, line, true))
                        xstrlist_add(&changed, line);
        FOREACH_IN_ARRAY (char *, line, changed.items, changed.n_items)
                if (!take_repetition(&given, *line, false))
                        faults_add(
                                ret_faults, path,
                                "the last import had %s: repeat that, or delete its line from this file to do without it",
                                *line);
}

void compose_add_flags(const ComposeRequest *request, ComposeResult *result) {
        _cleanup_(strlist_done) StrList lines = { 0 };
        Buf text;

        list_flags(request, &lines);
        if (lines.n_items == 0)
                return;
        text = xbuf_make();
        xbuf_append_string(&text, COMPOSE_HEADER " The next one must repeat these arguments.\n");
        FOREACH_IN_ARRAY (char *, line, lines.items, lines.n_items)
                xbuf_printf(&text, "%s\n", *line);
        *XARRAY_APPEND(result->files, result->n_files) = (ComposeItem){ xstrdup(COMPOSE_FLAGS),
                                                                        text };
}

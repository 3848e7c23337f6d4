/* SPDX-License-Identifier: Apache-2.0 */

/* A saved plan is the body of a request to the API (POST /fleet/v1/units). It lists the units that
 * change, each with its whole new content, its previous content in `replaces`, and its previous set
 * in `former`. `by` has the commit of the folder. A unit to destroy has the desired state "gone".
 * So a saved plan is like a small folder, and is compared with the cluster in the same way.
 *
 * A separate section lists the paths of attached files. Their hashes are in the units, so fleetctl
 * notices a file that has changed since, and recognises one that has moved with its checkout. */

#include "fleetctl/plan/intent.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/model/job-state.h"
#include "lib/unit/options/attached.h"

enum { PLAN_FILE_MAX_BYTES = 256 * 1024 * 1024 };

static const char gone[] = "gone";

/* Where a unit's attached files are: each option maps the value of a File= to a path. */
static const char sources_section[] = "Sources";

/* Sets `ret_copy` to a copy of the file with a [Sources] section, or to NULL if it attaches no local
 * files. Returns 0 or a negative errno. */
static int add_sources(const UnitFile *file, UnitFile **ret_copy) {
        _cleanup_(unit_file_freep) UnitFile *copy = NULL;

        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                _cleanup_(freep) char *path = NULL;

                if (!option->source)
                        continue;
                path = realpath(option->source, NULL);
                if (!path)
                        return -errno;
                if (!copy)
                        must(unit_file_copy(file, &copy));
                must(unit_file_add(copy, sources_section, option->value, path));
        }
        *ret_copy = TAKE(copy);
        return 0;
}

/* Moves the paths of the [Sources] section back into the File= options, and removes the section. */
static void take_sources(UnitFile *file) {
        for (size_t i = file->n_options; i > 0; i--) {
                const UnitOption *source = &file->options[i - 1];

                if (!streq(source->section, sources_section))
                        continue;
                FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                        if (!attached_is_option(option) || !streq(option->value, source->name))
                                continue;
                        free(option->source);
                        option->source = xstrdup(source->value);
                }
        }
        unit_file_remove(file, sources_section, NULL);
}

/* The set's name for Unit.former, which is not saved if empty. No real set can be called "(none)". */
static const char *set_word(const char *set) {
        return set && set[0] ? set : "(none)";
}

/* Fills in `ret_unit` for the plan. It may point to `*ret_copy`, which the caller frees. */
static int save_unit(const Intent *intent, const Change *change, Unit *ret_unit,
                     UnitFile **ret_copy) {
        const FolderUnit *wanted = folder_find(&intent->folder, change->name);
        int r = wanted ? add_sources(wanted->file, ret_copy) : 0;

        *ret_unit = (Unit){
                .name = change->name,
                .options = wanted && !*ret_copy ? wanted->file : *ret_copy,
                .desired_state = wanted ? job_state_to_string(wanted->desired) : gone,
                .set = wanted && wanted->keeps_set ? NULL : intent->set,
                .by = intent->commit,
                .replaces = change->replaces,
                .former = set_word(change->current ? change->current->set : NULL),
        };
        return r;
}

static int encode(const Intent *intent, Buf *out) {
        const size_t n = intent->changes.n_items + 1;
        _cleanup_(freep) Unit *units = xcalloc(n, sizeof(*units));
        _cleanup_(freep) UnitFile **copies = xcalloc(n, sizeof(*copies));
        _cleanup_(freep) char *variables = NULL;
        Page page = { .units = units }; /* members are borrowed */
        int r = 0;

        for (size_t i = 0; r == 0 && i < intent->changes.n_items; i++)
                if (intent->changes.items[i].kind != CHANGE_NONE) {
                        r = save_unit(intent, &intent->changes.items[i], &units[page.n_units],
                                      &copies[page.n_units]);
                        page.n_units++;
                }
        /* The variables are saved in `why` of the first unit, which a plan does not use otherwise. */
        if (intent->folder.variables.values.n_items > 0)
                must(variables_encode(&intent->folder.variables, &variables));
        units->why = variables;
        if (r == 0)
                r = page_encode(&page, out);
        for (size_t i = 0; i < page.n_units; i++)
                unit_file_free(copies[i]);
        return r;
}

int plan_file_write(const Intent *intent, const char *path, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(PLAN_FILE_MAX_BYTES);
        int fd, r = encode(intent, &text);

        if (r < 0)
                return r;

        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        /* If the file already exists, restrict its mode before writing to it. */
        if (fd < 0 || fchmod(fd, 0600) < 0 || ftruncate(fd, 0) < 0)
                r = -errno;
        else
                r = file_write_all(fd, text.data, text.n_bytes);
        if (fd >= 0 && close(fd) < 0 && r == 0)
                r = -errno;
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

static int take_saved(Unit *unit, Folder *folder, StrList *ret_gone, Diag *diag) {
        const JobState desired = job_state_from_string(unit->desired_state ?: "");
        const bool is_gone = streq_optional(unit->desired_state, gone);

        if (!unit->name || !unit->replaces || (!is_gone && (desired < 0 || !unit->options)))
                return diag_set(diag, -EBADMSG, "it is not a plan from 'fleetctl plan --out'");
        if (is_gone) {
                xstrlist_add(ret_gone, unit->name);
                return 0;
        }

        take_sources(unit->options);
        folder_add(folder, unit->name, unit->name, unit->options, desired);
        folder->units[folder->n_units - 1].keeps_set = !unit->set;
        return 0;
}

int plan_file_read(Intent *intent, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        Page *saved = &intent->saved;
        size_t n_bytes;
        int r = file_read(intent->name, PLAN_FILE_MAX_BYTES, &text, &n_bytes);

        if (r == 0)
                r = page_decode(text, n_bytes, saved, diag);
        if (r < 0 || saved->n_units == 0)
                return r;
        if (saved->units->why)
                r = variables_decode(saved->units->why, strlen(saved->units->why),
                                     &intent->folder.variables, diag);
        strlist_sort(&intent->folder.variables.uses);

        ARRAY_SORT(saved->units, saved->n_units, sort_units);
        for (size_t i = 0; r == 0 && i < saved->n_units; i++)
                r = take_saved(&saved->units[i], &intent->folder, &intent->gone, diag);
        for (size_t i = 0; !intent->set && i < saved->n_units; i++)
                intent->set = saved->units[i].set;
        intent->commit = TAKE(saved->units->by);
        return r;
}

static bool has_planned_set(const Change *change, const Unit *saved) {
        const char *set = change->current ? set_word(change->current->set) : NULL;

        if (!set || (saved->set && streq(set, set_word(saved->set))))
                return true;
        /* The plans of 2.0.0 lack `former`. They destroy only units of their own set. */
        return saved->former ? streq(set, saved->former) : change->kind != CHANGE_PRUNE;
}

/* Are the unit's content and set either those from when the plan was made, or the planned ones? */
static bool is_as_planned(const Intent *intent, const Change *change) {
        const Unit *saved = page_find_unit(&intent->saved, change->name);

        if (!saved)
                return true;
        return has_planned_set(change, saved) && (streq(change->replaces, saved->replaces) ||
                                                  streq(change->replaces, change->becomes));
}

static bool has_content(const char *path, const char *hash) {
        _cleanup_(freep) char *text = NULL;
        char found[UNIT_HASH_BYTES];
        struct stat status;
        size_t n_bytes;

        if (stat(path, &status) < 0 || !S_ISREG(status.st_mode) ||
            file_read(path, ATTACHED_MAX_BYTES, &text, &n_bytes) < 0)
                return false;
        unit_text_hash(text, n_bytes, found);
        return streq(found, hash);
}

/* Looks for the file that was at `source` in a checkout that holds `start`. The root of neither
 * checkout is known, so each suffix of the old path is tried in each folder from `start` upwards. */
static bool find_moved(const char *start, const char *source, const char *hash,
                       char ret_path[PATH_MAX]) {
        char folder[PATH_MAX];

        if (!realpath(start, folder))
                return false;
        for (char *end = strchr(folder, '\0'); end; end = strrchr(folder, '/')) {
                *end = '\0';
                for (const char *tail = strchr(source, '/'); tail; tail = strchr(tail + 1, '/'))
                        if (snprintf(ret_path, PATH_MAX, "%s%s", folder, tail) < PATH_MAX &&
                            has_content(ret_path, hash))
                                return true;
        }
        return false;
}

/* Points the option at a file with the planned content. Returns 0, or -ESTALE after printing
 * that there is none. */
static int find_source(const Intent *intent, const char *unit, UnitOption *option) {
        char path[PATH_MAX];
        AttachedFile file;

        if (!option->source || attached_read(option, &file, NULL) < 0 ||
            has_content(option->source, file.hash))
                return 0;
        if (!find_moved(".", option->source, file.hash, path) &&
            !find_moved(intent->name, option->source, file.hash, path)) {
                (void)cli_fail(
                        "%s: %s has changed since the plan was made, or is missing. If the checkout has moved, run apply in it",
                        unit, option->source);
                return -ESTALE;
        }
        free(option->source);
        option->source = xstrdup(path);
        return 0;
}

int plan_file_check(Intent *intent) {
        const Changes *changes = &intent->changes;
        int r = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                for (size_t k = 0;
                     r == 0 && change_brings_content(change) && k < change->file->n_options; k++)
                        r = find_source(intent, change->name, &change->file->options[k]);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (!is_as_planned(intent, change)) {
                        (void)cli_fail("%s has changed since the plan was made", change->name);
                        r = -ESTALE;
                }
        if (r < 0)
                (void)cli_fail("Nothing was changed. Plan again, and look at the new plan.");
        return r;
}

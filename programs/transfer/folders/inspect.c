/* SPDX-License-Identifier: Apache-2.0 */

/* An inspection only looks at folders, for a client that must not start a unit on empty or outdated
 * data. Its messages say what to run on this machine. */

#include <sys/stat.h>

#include "programs/transfer/job.h"

static const DataArguments arguments = { .state_root = "/var/lib" };

/* Fills in the item. Its path has no links if there is anything at it. */
static int examine(const char *name, DataItem *ret_item, Diag *diag) {
        _cleanup_(freep) DataUnit *unit = need_pointer(calloc(1, sizeof(*unit)));
        char real[PATH_MAX];
        const char *rest;

        /* Without a file there is no .volume to read: the client has resolved those. */
        if (quadlet_kind(name) != QUADLET_VOLUME)
                need(data_unit_add(&arguments, unit, &(UnitFile){ 0 }, name));
        *ret_item = unit->items[0];
        ret_item->may_be_private = unit_data_kind(name, &rest) == DATA_STATE;
        if (unit->n_items > 0)
                data_item_examine(&arguments, ret_item);
        if (unit->n_items == 0 || ret_item->folder.content == FOLDER_UNCHECKED)
                return diag_set(diag, -ENODATA, "fleet cannot look into %s", name);
        if (realpath(ret_item->path, real))
                (void)path_format(ret_item->path, "%s", real);
        return 0;
}

/* With DynamicUser=, a StateDirectory= is a link into private/. A copy of that link seems filled, but
 * systemd gives the unit the folder of its own name. */
static int check_no_link(const DataItem *item, Diag *diag) {
        const Path hidden = path_of("%s/private/", arguments.state_root);
        const char *rest = item->name + strlen(arguments.state_root) + 1;
        struct stat st;

        if (lstat(item->name, &st) < 0 || !S_ISLNK(st.st_mode) ||
            !begins_with(item->path, hidden.text) || streq(item->path + strlen(hidden.text), rest))
                return 0;
        return diag_set(diag, -ENODATA,
                        "%s is only a link to another folder; run there: rm %s && cp -a %s/. %s",
                        item->name, item->name, item->path, item->name);
}

/* `source` is the folder that it is to be a copy of. */
static int check_filled(const DataItem *item, const char *source, Diag *diag) {
        const bool is_empty = item->folder.content == FOLDER_EMPTY;

        if (item->folder.content == FOLDER_FILLED)
                return item->may_be_private ? check_no_link(item, diag) : 0;
        if (!is_empty && *item->name != '/')
                return diag_set(diag, -ENODATA, "%s is missing", item->name);
        return diag_set(diag, -ENODATA, "%s is %s; stop the unit, and run there: cp -a %s/. %s",
                        item->name, is_empty ? "empty" : "missing", source,
                        is_empty ? item->path : item->name);
}

/* The copy's files have the times of the originals, but their ctime is that of the copying. */
static int check_current(const DataItem *copy, const DataItem *former, Diag *diag) {
        _cleanup_(tree_done) Tree of_copy = { 0 }, of_former = { 0 };
        const int r = tree_scan(copy->path, NULL, &of_copy, diag)
                              ?: tree_scan(former->path, NULL, &of_former, diag);

        if (r < 0 || of_former.written_ns <= of_copy.changed_ns)
                return r;
        return diag_set(
                diag, -ESTALE,
                "%s is outdated, since %s has changed after it; stop the unit, and copy that again, as by: rsync -aHAX --delete %s/ %s",
                copy->name, former->name, former->path, copy->path);
}

static int inspect_copy(const char *name, const StrList *formers, Diag *diag) {
        _cleanup_(freep) DataItem *copy = need_pointer(calloc(2, sizeof(*copy)));
        DataItem *former = copy + 1;
        const bool has_source = formers->n_items == 1 &&
                                examine(formers->items[0], former, &(Diag){ 0 }) == 0 &&
                                former->folder.content == FOLDER_FILLED;
        const char *source = has_source ? former->path : "OLD_FOLDER";
        int r = examine(name, copy, diag) ?: check_filled(copy, source, diag);

        for (size_t i = 0; r == 0 && i < formers->n_items; i++)
                if (examine(formers->items[i], former, &(Diag){ 0 }) == 0 &&
                    former->folder.content == FOLDER_FILLED)
                        r = check_current(copy, former, diag);
        return r;
}

/* The advice leaves the folder itself, which may be a mount point or belong to a volume. */
static int inspect_stale(const char *name, Diag *diag) {
        _cleanup_(freep) DataItem *item = need_pointer(calloc(1, sizeof(*item)));
        struct stat st;

        /* No move has left anything where fleet cannot look. */
        if (examine(name, item, &(Diag){ 0 }) < 0 || item->folder.content != FOLDER_FILLED)
                return 0;
        if (stat(item->path, &st) == 0 && !S_ISDIR(st.st_mode))
                return diag_set(diag, -EEXIST, "to set it aside, run there: mv %s %s.stale",
                                item->path, item->path);
        return diag_set(
                diag, -EEXIST,
                "to set it aside, run there: cd %s && find . -mindepth 1 -maxdepth 1 -exec mv -t \"$(mktemp -d \"$PWD.stale-XXXX\")\" {} +",
                item->path);
}

int inspect_run(const Job *job, Diag *diag) {
        const TransferPart *part = job->record.parts;
        int r = 0;

        for (size_t i = 0; r == 0 && i < part->names.n_items; i++)
                r = inspect_copy(part->names.items[i], &part->former, diag);
        for (size_t i = 0; r == 0 && part->names.n_items == 0 && i < part->former.n_items; i++)
                r = inspect_stale(part->former.items[i], diag);
        return r;
}

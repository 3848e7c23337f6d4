/* SPDX-License-Identifier: Apache-2.0 */

/* Creates a volume like the one that the data comes from. At the first use of an empty volume, podman
 * fills it from the image, and sets its owner and mode. What it has done at the source, it must not do
 * to the copy again. */

#include <inttypes.h>
#include <sys/stat.h>

#include "programs/transfer/job.h"

/* Is it the Device= of its volumes, and not in podman's own storage? */
static bool is_device(const Place *place) {
        return *place->item.name == '/';
}

/* The number of the place's volumes that are copied with `outer`. */
static size_t count_within(const Place *place, const Place *outer) {
        if (place == outer || begins_with(place->item.name, path_of("%s/", outer->item.name).text))
                return place->volume_names.n_items;
        return 0;
}

static const json_t *volume_of(const json_t *entry, const char *name) {
        return json_object_get(json_object_get(entry, "volumes"), name);
}

static const char *option_of(const json_t *volume, const char *key) {
        return json_string_value(json_object_get(json_object_get(volume, "options"), key));
}

/* NULL if podman has no such volume. */
static json_t *describe(const Place *place, const char *name) {
        const DataItem *item = &place->item;
        _cleanup_(freep) char *text = NULL;
        json_auto_t *list = NULL;
        const json_t *volume;
        bool is_filled, is_owned;
        struct stat st = { 0 };

        /* A Device= can be the image of a file system, whose owner says nothing about the volume. */
        if ((stat(item->path, &st) < 0 && !is_device(place)) || S_ISREG(st.st_mode) ||
            run_words(&text, NULL, "podman", "volume", "inspect", "--", name, NULL) != 0)
                return NULL;
        list = json_loads(text, 0, NULL);
        volume = json_array_get(list, 0);
        /* podman also answers for another volume whose name only begins like this one's. */
        if (!streq_optional(json_string_value(json_object_get(volume, "Name")), name))
                return NULL;
        is_filled = !json_is_true(json_object_get(volume, "NeedsCopyUp")) ||
                    json_object_get(json_object_get(volume, "Options"), "nocopy");
        is_owned = !json_is_true(json_object_get(volume, "NeedsChown"));
        return need_pointer(json_pack(
                "{s:O*,s:b,s:b,s:I,s:I,s:b,s:O*}", "labels", json_object_get(volume, "Labels"),
                "filled", is_filled, "owned", is_owned, "uid", (json_int_t)st.st_uid, "gid",
                (json_int_t)st.st_gid, "empty", item->folder.content != FOLDER_FILLED, "options",
                is_device(place) ? json_object_get(volume, "Options") : NULL));
}

json_t *place_describe_volumes(const Job *job, const Place *place) {
        json_t *volumes = need_pointer(json_object());

        FOREACH_IN_ARRAY (const Place, inner, job->places, job->n_places)
                for (size_t i = 0; i < count_within(inner, place); i++) {
                        const char *name = inner->volume_names.items[i];
                        json_t *volume = describe(inner, name);

                        if (volume)
                                need(json_object_set_new(volumes, name, volume));
                }
        return volumes;
}

static bool is_pending(const json_t *source, const json_t *own, const char *step) {
        return json_is_true(json_object_get(source, step)) &&
               json_is_false(json_object_get(own, step));
}

static int check_stays_empty(const Place *place, const char *name, const json_t *volume,
                             Diag *diag) {
        const bool has_files = !is_device(place) && place->item.folder.content == FOLDER_FILLED;
        json_auto_t *own = describe(place, name);

        if (!is_pending(volume, own, "filled") && !is_pending(volume, own, "owned"))
                return 0;
        return diag_set(
                diag, -EEXIST,
                "the volume %s exists already, and podman would give its empty copy the image's files and owner; %srun there: podman volume rm %s",
                name, has_files ? "save the files that it has, then " : "", name);
}

int place_check_volumes(const Job *job, const Place *place, const json_t *entry, Pass pass,
                        Diag *diag) {
        int r = 0;

        /* The units have run on these very volumes. */
        if (job->is_way_back)
                return 0;
        FOREACH_IN_ARRAY (const Place, inner, job->places, job->n_places)
                for (size_t i = 0; r == 0 && i < count_within(inner, place); i++) {
                        const char *name = inner->volume_names.items[i];
                        const json_t *volume = volume_of(entry, name);
                        const Path copy = path_of("%s%s", place_copy(place).text,
                                                  inner->item.name + strlen(place->item.name));

                        if (pass == PASS_EARLY ? json_is_true(json_object_get(volume, "empty"))
                                               : folder_examine(copy.text).content != FOLDER_FILLED)
                                r = check_stays_empty(inner, name, volume, diag);
                }
        return r;
}

/* An owner among the options keeps podman from setting one. */
static void add_mount_options(StrList *words, const json_t *volume) {
        _cleanup_(freep) char *given = need_pointer(strdup(option_of(volume, "o") ?: ""));
        const bool is_owned = json_is_true(json_object_get(volume, "owned"));
        _cleanup_(buf_done) Buf list = buf_make(OUTPUT_MAX_BYTES);

        for (char *rest = given, *option; (option = strsep(&rest, ","));)
                if (*option && !begins_with(option, "uid=") && !begins_with(option, "gid="))
                        need(buf_append_string(&list, ",") ?: buf_append_string(&list, option));
        if (is_owned)
                need(buf_append_string(&list, path_of(",uid=%" PRIu64 ",gid=%" PRIu64,
                                                      manifest_number(volume, "uid"),
                                                      manifest_number(volume, "gid"))
                                                      .text));
        if (list.data && *list.data)
                need(strlist_addf(words, "--opt=o=%s", list.data + 1));
}

static int create(const Place *place, const char *name, const json_t *volume, Diag *diag) {
        _cleanup_(run_done) Run run = { 0 };
        json_t *labels = json_object_get(volume, "labels"), *value;
        const char *key;

        words_add(&run.words, "podman", "volume", "create", NULL);
        if (is_device(place)) {
                const char *type = option_of(volume, "type");

                /* Its unit creates it otherwise, and accepts one that exists. */
                if (!streq_optional(option_of(volume, "device"), place->item.name))
                        return 0;
                words_add(&run.words, "--ignore", NULL);
                need(strlist_addf(&run.words, "--opt=device=%s", place->item.name));
                if (type)
                        need(strlist_addf(&run.words, "--opt=type=%s", type));
        }
        json_object_foreach (labels, key, value)
                need(strlist_addf(&run.words, "--label=%s=%s", key,
                                  json_string_value(value) ?: ""));
        if (json_is_true(json_object_get(volume, "filled")))
                words_add(&run.words, "--opt=nocopy", NULL);
        add_mount_options(&run.words, volume);
        words_add(&run.words, "--", name, NULL);
        return run_program(&run, diag);
}

int place_create_volumes(const Job *job, const Place *place, const json_t *entry, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (const Place, inner, job->places, job->n_places)
                for (size_t i = 0; r == 0 && i < count_within(inner, place); i++) {
                        const char *name = inner->volume_names.items[i];

                        if (is_device(inner) ||
                            (inner->item.folder.content == FOLDER_MISSING && !*inner->item.path))
                                r = create(inner, name, volume_of(entry, name), diag);
                }
        return r;
}

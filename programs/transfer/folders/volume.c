/* SPDX-License-Identifier: Apache-2.0 */

/* Creates a volume like the one that the data comes from. At the first use of an empty volume, podman
 * fills it from the image, and sets its owner and mode. What it has done at the source, it must not do
 * to the copy again. */

#include <inttypes.h>
#include <sys/stat.h>

#include "programs/transfer/job.h"

/* NULL if the place is a plain folder or file. */
static const char *name_of(const Place *place) {
        const char *name;

        if (*place->device_of)
                return place->device_of;
        return unit_data_kind(place->item.name, &name) == DATA_VOLUME ? name : NULL;
}

static const char *option_of(const json_t *volume, const char *key) {
        return json_string_value(json_object_get(json_object_get(volume, "options"), key));
}

json_t *volume_describe(const Place *place) {
        const DataItem *item = &place->item;
        _cleanup_(freep) char *text = NULL;
        json_auto_t *list = NULL;
        const json_t *volume;
        const char *name = name_of(place);
        bool is_filled, is_owned;
        struct stat st = { 0 };

        if (!name || (stat(item->path, &st) < 0 && !*place->device_of) ||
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
                *place->device_of ? json_object_get(volume, "Options") : NULL));
}

static bool is_pending(const json_t *source, const json_t *own, const char *step) {
        return json_is_true(json_object_get(source, step)) &&
               json_is_false(json_object_get(own, step));
}

int volume_check_existing(const Place *place, const json_t *volume, Diag *diag) {
        json_auto_t *own = NULL;
        const char *name = name_of(place);

        if (!name || (place->item.folder.content == FOLDER_FILLED && !*place->device_of) ||
            !json_is_true(json_object_get(volume, "empty")))
                return 0;
        own = volume_describe(place);
        if (!is_pending(volume, own, "filled") && !is_pending(volume, own, "owned"))
                return 0;
        return diag_set(
                diag, -EEXIST,
                "the volume %s is empty and unused, so podman would give it the image's files and owner; run there: podman volume rm %s",
                name, name);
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

int volume_create(const Place *place, const json_t *volume, Diag *diag) {
        _cleanup_(run_done) Run run = { 0 };
        json_t *labels = json_object_get(volume, "labels"), *value;
        const char *key;

        words_add(&run.words, "podman", "volume", "create", NULL);
        if (*place->device_of) {
                const char *type = option_of(volume, "type");

                /* Its unit creates it otherwise, and accepts one that exists. */
                if (!json_is_true(json_object_get(volume, "empty")) ||
                    !streq_optional(option_of(volume, "device"), place->item.name))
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
        words_add(&run.words, "--", name_of(place), NULL);
        return run_program(&run, diag);
}

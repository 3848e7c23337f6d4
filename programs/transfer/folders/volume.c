/* SPDX-License-Identifier: Apache-2.0 */

/* Creates a volume like the one that the data comes from. At the first use of an empty volume, podman
 * fills it from the image, and sets its owner and mode. What it has done at the source, it must not do
 * to the copy again. */

#include <inttypes.h>
#include <sys/stat.h>

#include "programs/transfer/job.h"

json_t *volume_describe(const DataItem *item) {
        _cleanup_(freep) char *text = NULL;
        json_auto_t *list = NULL;
        const json_t *volume;
        const char *name;
        bool is_filled, is_owned;
        struct stat st;

        if (unit_data_kind(item->name, &name) != DATA_VOLUME || stat(item->path, &st) < 0 ||
            run_words(&text, NULL, "podman", "volume", "inspect", "--", name, NULL) != 0)
                return NULL;
        list = json_loads(text, 0, NULL);
        volume = json_array_get(list, 0);
        if (!volume)
                return NULL;
        is_filled = !json_is_true(json_object_get(volume, "NeedsCopyUp")) ||
                    json_object_get(json_object_get(volume, "Options"), "nocopy");
        is_owned = !json_is_true(json_object_get(volume, "NeedsChown"));
        return need_pointer(json_pack(
                "{s:O*,s:b,s:b,s:I,s:I,s:b}", "labels", json_object_get(volume, "Labels"), "filled",
                is_filled, "owned", is_owned, "uid", (json_int_t)st.st_uid, "gid",
                (json_int_t)st.st_gid, "empty", item->folder.content != FOLDER_FILLED));
}

static bool is_pending(const json_t *source, const json_t *own, const char *step) {
        return json_is_true(json_object_get(source, step)) &&
               json_is_false(json_object_get(own, step));
}

int volume_check_existing(const DataItem *item, const json_t *volume, Diag *diag) {
        json_auto_t *own = NULL;
        const char *name;

        if (unit_data_kind(item->name, &name) != DATA_VOLUME ||
            item->folder.content == FOLDER_FILLED ||
            !json_is_true(json_object_get(volume, "empty")))
                return 0;
        own = volume_describe(item);
        if (!is_pending(volume, own, "filled") && !is_pending(volume, own, "owned"))
                return 0;
        return diag_set(
                diag, -EEXIST,
                "the volume %s is empty and unused, so podman would give it the image's files and owner; run there: podman volume rm %s",
                name, name);
}

int volume_create(const char *name, const json_t *volume, Diag *diag) {
        _cleanup_(run_done) Run run = { 0 };
        json_t *labels = json_object_get(volume, "labels"), *value;
        const char *key;

        words_add(&run.words, "podman", "volume", "create", NULL);
        json_object_foreach (labels, key, value)
                need(strlist_addf(&run.words, "--label=%s=%s", key,
                                  json_string_value(value) ?: ""));
        if (json_is_true(json_object_get(volume, "filled")))
                words_add(&run.words, "--opt=nocopy", NULL);
        if (json_is_true(json_object_get(volume, "owned")))
                need(strlist_addf(&run.words, "--opt=o=uid=%" PRIu64 ",gid=%" PRIu64,
                                  manifest_number(volume, "uid"), manifest_number(volume, "gid")));
        words_add(&run.words, "--", name, NULL);
        return run_program(&run, diag);
}

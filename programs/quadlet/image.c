/* SPDX-License-Identifier: Apache-2.0 */

/* Chooses the image of a container. Its service names a digest in place of the tag, and says so in a
 * pin. Once the unit has passed, fleetd stores that pin (agent/units/images.c), and every machine gets
 * the same image for all versions with the same key.
 *
 * A pin also has the image's ID, since an image that was loaded or built on the machines has another
 * digest on each, which no registry knows. */

#include <stdio.h>
#include <sys/utsname.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/data.h"
#include "programs/quadlet/task.h"

enum { KEY_DIGITS = 16 };

static const char *revision_of(const Task *task) {
        return unit_file_get_last(task->sources->file, "X-Fleet", "ImageRevision") ?: "";
}

/* The key has the architecture, since podman's digest may be that of the image for only one. With
 * Pull=always, each version that podman can tell from the others has an image of its own. */
int image_pin_key(const Task *task, const char *name, char ret_key[UNIT_HASH_BYTES]) {
        _cleanup_(buf_done) Buf text = buf_make(2 * UNIT_FILE_MAX_BYTES);
        const Source *unit = task->sources;
        const bool is_per_version = source_follows_tag(task_image_source(task));
        struct utsname system = { 0 };
        int r;

        (void)uname(&system);
        r = buf_printf(&text, "%s\n%s\n%s\n", system.machine, name, revision_of(task));
        FOREACH_IN_ARRAY (const UnitOption, option, unit->file->options, unit->file->n_options)
                if (r == 0 && streq(option->section, "Container") &&
                    (is_per_version || strstr(option->value, "--platform") ||
                     strstr(option->value, "--arch")))
                        r = buf_printf(&text, "%s=%s\n", option->name, option->value);
        if (r < 0)
                return r;
        unit_text_hash(text.data, text.n_bytes, ret_key);
        ret_key[KEY_DIGITS] = '\0';
        return 0;
}

/* What becomes of an image that the machine has already. */
typedef enum Renewal {
        RENEW_NEVER,
        RENEW_IF_POSSIBLE, /* it will do if the pull fails, or if it has no registry */
        RENEW_ALWAYS,
} Renewal;

/* `has_tag`: the image is about to get a pin, which an old pull of that tag must not decide. */
static Renewal renewal_of(const Task *task, const Source *source, bool has_tag) {
        /* As in podman, Pull=newer does without the registry. */
        if (source_has_policy(source, "newer"))
                return RENEW_IF_POSSIBLE;
        if (source_has_policy(source, "always") || (has_tag && *revision_of(task)))
                return RENEW_ALWAYS;
        return has_tag ? RENEW_IF_POSSIBLE : RENEW_NEVER;
}

static int provide(const Task *task, const Source *source, Renewal renewal, Image *image,
                   Diag *diag) {
        const int found = image_inspect(task, source, NULL, image);
        int r;

        if (found < 0 || (found && renewal == RENEW_NEVER) ||
            (image->is_local && renewal == RENEW_IF_POSSIBLE))
                return found < 0 ? found : 0;
        r = image_pull(task, source, NULL, diag);
        if (r == -EAGAIN && found && renewal == RENEW_IF_POSSIBLE)
                return 0;
        r = r ?: image_inspect(task, source, NULL, image);
        return r < 0 ? r : 0;
}

/* Sets Task.image to `name` if the machine has that. Returns as image_inspect(). */
static int try_name(Task *task, const char *name, Image *image) {
        const int r = image_inspect(task, task_image_source(task), name, image);

        if (r <= 0)
                return r;
        task->image = strdup(name);
        return task->image ? 1 : -ENOMEM;
}

/* The digest comes first: with it, podman can pull the image again after a prune. */
static int provide_pinned(Task *task, const char *name, const char *pin, Image *image, Diag *diag) {
        char digest[IMAGE_HASH_BYTES] = "", id[IMAGE_HASH_BYTES] = "";
        _cleanup_(freep) char *exact = NULL;
        const Source *source = task_image_source(task);
        int r;

        (void)sscanf(pin, "%*s %71[0-9a-z:] %71[0-9a-f]", digest, id);
        exact = text_format("%s@%s", name, digest);
        task->pin = strdup(pin);
        if (!exact || !task->pin)
                return -ENOMEM;
        r = try_name(task, exact, image);
        if (r == 0 && image_pull(task, source, exact, diag) == 0)
                r = try_name(task, exact, image);
        r = r ?: try_name(task, id, image);
        if (r == 0 && image_pull(task, source, NULL, diag) < 0)
                return -EAGAIN;
        r = r ?: try_name(task, id, image);
        if (r != 0)
                return r < 0 ? r : 0;
        return diag_set(
                diag, -EAGAIN,
                "cannot pull %s, with which it has passed, and the tag stands for another image: push that one again, or change ImageRevision= in [X-Fleet] to take the new one",
                exact);
}

/* Pins the image that was found. The name of an archive, or an ID, takes no digest and gets no pin. */
static int pin_found(Task *task, const char *name, const char *key, const Image *image,
                     bool is_running) {
        _cleanup_(freep) char *exact = text_format("%s@%s", name, image->digest);
        _cleanup_(image_done) Image same = { 0 };
        int r = exact ? try_name(task, exact, &same) : -ENOMEM;

        /* The image of a running container has lost its name if the tag was pulled again. */
        if (r == 0 && is_running && strchr(name, '/'))
                r = try_name(task, image->id, &same);
        if (r <= 0)
                return r;
        task->pin = text_format("%s %s %s", key, image->digest, image->id);
        return task->pin ? 0 : -ENOMEM;
}

/* Sets `ret_name` to the image's name, if a pin can take its place. AutoUpdate= needs the tag. */
static int find_tag(const Task *task, char **ret_name) {
        _cleanup_(strlist_done) StrList words = { 0 };
        const Source *source = task_image_source(task);
        const int r = pull_command(task, source, false, &words);
        const char *name = words.n_items > 0 ? words.items[words.n_items - 1] : "";

        if (r < 0 || !*name || strchr(name, '@') || begins_with(name, "localhost/") ||
            !quadlet_says(task->sources->file, "Container", "AutoUpdate", "") ||
            !quadlet_says(source->file, "Image", "ImageTag", ""))
                return r;
        *ret_name = strdup(name);
        return *ret_name ? 0 : -ENOMEM;
}

/* `running` is the ID of the image that the unit's container has, or empty. */
static int provide_own(Task *task, const Known *known, const char *running, Image *image,
                       Diag *diag) {
        const Source *source = task_image_source(task);
        const bool is_running = known->is_adoption && *running;
        _cleanup_(freep) char *name = NULL;
        char key[UNIT_HASH_BYTES];
        const char *pin = NULL;
        int r = find_tag(task, &name);

        if (r == 0 && name && (r = image_pin_key(task, name, key)) == 0)
                pin = generated_find_pin(&known->pins, key);
        if (r < 0)
                return r;
        if (pin && !known->is_adoption && !(known->is_restart && source_follows_tag(source)))
                return provide_pinned(task, name, pin, image, diag);

        if (known->is_adoption)
                r = image_inspect(task, source, is_running ? running : NULL, image);
        else
                r = provide(task, source, renewal_of(task, source, name != NULL), image, diag);
        if (r < 0 || !name || !*image->digest || image->is_local)
                return r < 0 ? r : 0;
        return pin_found(task, name, key, image, is_running);
}

static bool has_no_home(const UnitFile *file) {
        return unit_data_is_waived(file) || unit_file_is_true(file, "X-Fleet", "Global");
}

/* The cluster says which volumes a unit has had when it passed. The loaded service may be that of a
 * failed update, so it counts only where the cluster has no record, or the image says nothing. */
static int choose_volumes(Task *task, const Known *known, const Running *running,
                          const Image *image) {
        const bool goes_by_service = !*image->id || has_no_home(task->sources->file);
        const StrList *lists[] = { &running->saved, &known->volumes, &running->kept };
        _cleanup_(strlist_done) StrList former = { 0 };
        int r = 0;

        for (size_t i = 0; i < ELEMENTSOF(lists) - !goes_by_service; i++)
                for (size_t k = 0; r == 0 && k < lists[i]->n_items; k++)
                        r = strlist_add(&former, lists[i]->items[k]);
        return r ?: volumes_choose(task, &former, &image->paths);
}

int task_settle(Task *task, const Known *known, Diag *diag) {
        _cleanup_(image_done) Image image = { 0 }, other = { 0 };
        _cleanup_(running_done) Running running = { 0 };
        const Source *own = task_image_source(task);
        const bool runs = !quadlet_is_resource(task->sources->kind);
        int r = runs ? running_adopt(task, &running, diag) : 0;

        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (r == 0 && source != own && source->kind == QUADLET_IMAGE && !known->is_adoption)
                        r = provide(task, source,
                                    source_has_policy(source, "always") ? RENEW_ALWAYS
                                                                        : RENEW_NEVER,
                                    &other, diag);
        if (r == 0 && own)
                r = provide_own(task, known, running.image, &image, diag);
        if (r < 0 || !runs)
                return r;
        /* A pull may have failed on the way. */
        *diag = (Diag){ 0 };
        task->is_settled = true;
        r = choose_volumes(task, known, &running, &image)
                    ?: strlist_copy(&image.paths, &task->paths);
        /* A unit without a home that is not loaded may be failing over. */
        if (r < 0 || known->is_adoption || known->is_way_back ||
            (!running.is_loaded && has_no_home(task->sources->file)))
                return r;
        return task_check_moved_volume(task, known, diag);
}

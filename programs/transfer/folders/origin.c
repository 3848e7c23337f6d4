/* SPDX-License-Identifier: Apache-2.0 */

/* Marks a folder for as long as its data lives. rsync and restic take the mark along, so a folder keeps
 * it through moves and restores, while one that begins empty gets another. */

#include <inttypes.h>
#include <sys/xattr.h>

#include "lib/base/text.h"
#include "programs/transfer/job.h"

static const char mark_name[] = "trusted.fleet.origin";

/* "ID UNIT": the data that the mark is for. A folder can outlast its data, as a mount point does. */
static const char data_name[] = "trusted.fleet.data";

/* The mark has begun with a restore, and so the data has not begun empty. */
static const char restored_name[] = "trusted.fleet.restored";

static void set_data(const char *folder, const char *unit, uint32_t id) {
        const Path value = path_of("%" PRIu32 " %s", id, unit);

        (void)lsetxattr(folder, data_name, value.text, strlen(value.text), 0);
}

static bool has_mark_of_former_data(const char *folder, const TransferPart *part) {
        char value[PATH_MAX] = "", *unit;

        return getxattr(folder, data_name, value, sizeof(value) - 1) > 0 &&
               strtoul(value, &unit, 10) != part->id && *unit == ' ' && streq(unit + 1, part->unit);
}

/* The mark is derived from the folder, so that it also lasts where it cannot be stored. */
static uint64_t mark_of(const Job *job, const Place *place) {
        const FolderIdentity *identity = &place->item.folder.identity;
        const TransferPart *part = &job->record.parts[place->i_part];
        const Path folder = place_source(place);
        char text[17] = "";

        if (has_mark_of_former_data(folder.text, part) ||
            getxattr(folder.text, mark_name, text, sizeof(text) - 1) <= 0) {
                uint64_t mark = text_digest(1, job->identity.machine,
                                            strlen(job->identity.machine));

                mark = text_digest(mark, identity, sizeof(*identity));
                mark = text_digest(mark, &part->id, sizeof(part->id));
                (void)snprintf(text, sizeof(text), "%016" PRIx64, mark);
                (void)setxattr(folder.text, mark_name, text, strlen(text), 0);
                (void)removexattr(folder.text, restored_name);
        }
        set_data(folder.text, part->unit, part->id);
        return strtoull(text, NULL, 16);
}

/* Single files do not count, since programs replace them with each write. */
uint32_t origin_mark(const Job *job) {
        uint64_t sum = 0;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (place->is_copied && !place->is_file)
                        sum += mark_of(job, place);
        return sum ? (uint32_t)(sum ^ sum >> 32) : job->record.parts[0].id;
}

bool origin_is_restored(const Job *job) {
        bool has_folder = false;

        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                if (!place->is_copied || place->is_file)
                        continue;
                if (getxattr(place_source(place).text, restored_name, NULL, 0) <= 0)
                        return false;
                has_folder = true;
        }
        return has_folder;
}

void origin_drop_former(const Job *job) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places)
                if (has_mark_of_former_data(place_source(place).text,
                                            &job->record.parts[place->i_part]))
                        (void)mark_of(job, place);
}

/* Was the snapshot made by this cluster? The unit that has marked it may only share the folder. */
static bool is_own_copy(const Job *job, const TransferPart *part, const char *copy) {
        char value[PATH_MAX] = "", *unit;
        const DataRecord *marker;
        uint32_t id;

        if (part->from || lgetxattr(copy, data_name, value, sizeof(value) - 1) <= 0)
                return false;
        id = (uint32_t)strtoul(value, &unit, 10);
        marker = data_list_find(&job->data, text_trim(unit));
        return data_ids_are_related(id, part->id) ||
               (marker && data_ids_are_related(id, marker->id));
}

static void begin_origin(const char *copy) {
        uint64_t mark;
        Path text;

        env_random_bytes(env_system(), &mark, sizeof(mark));
        text = path_of("%016" PRIx64, mark);
        (void)lremovexattr(copy, mark_name);
        (void)lsetxattr(copy, mark_name, text.text, strlen(text.text), 0);
        (void)lsetxattr(copy, restored_name, "1", 1, 0);
}

void origin_pass_on(const Job *job) {
        FOREACH_IN_ARRAY (const Place, place, job->places, job->n_places) {
                const TransferPart *part = &job->record.parts[place->i_part];
                const Path copy = place->stale_use == STALE_REUSED
                                          ? path_of("%s/", place->item.path)
                                          : place_copy(place);

                /* Otherwise its snapshots would pass for those of the source, and thin them out. */
                if (part->snapshot && !place->is_file && !is_own_copy(job, part, copy.text))
                        begin_origin(copy.text);
                if (lgetxattr(copy.text, mark_name, NULL, 0) > 0)
                        set_data(copy.text, part->unit, part->new_id);
        }
}

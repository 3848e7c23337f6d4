/* SPDX-License-Identifier: Apache-2.0 */

/* An instance with its template's content is written as part of Instances= or as a link, so that it
 * follows changes of the template's file. To find the desired states that need a line in fleet.states,
 * the written folder is read back and compared with the cluster. */

#include "fleetctl/export/set.h"

#include <limits.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/export/disk.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/instances.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

/* A folder that is being written. */
typedef struct Writer {
        Export *export; /* borrowed, like the next three */
        const Snapshot *cluster;
        const char *set;
        const char *folder;
        bool *is_written; /* owned; an entry for each unit of the cluster */
        Diag *diag;
} Writer;

/* If the unit is an instance with the same content as its template, returns the template; else NULL. */
static const Unit *find_original(const Snapshot *cluster, const Unit *unit) {
        const Unit *template;

        if (!unit->options || !unit_name_is_instance(unit->name))
                return NULL;
        template = snapshot_unit(cluster, service_name(unit->name).text);
        return template && template->options && unit_file_equals(template->options, unit->options)
                       ? template
                       : NULL;
}

const char *export_set_of(const Snapshot *cluster, const Unit *unit) {
        const Unit *template;

        if (unit->set && unit->set[0])
                return unit->set;
        template = find_original(cluster, unit);
        return template && template->set && template->set[0] &&
                               instances_number(template->name, unit->name) > 0
                       ? NULL
                       : "";
}

static bool is_member(const Writer *writer, const Unit *unit) {
        return unit && streq_optional(export_set_of(writer->cluster, unit), writer->set);
}

static bool *is_written(const Writer *writer, const Unit *unit) {
        return &writer->is_written[unit - writer->cluster->units.units];
}

/* Is the unit an instance with its template's content, and are both in the set being written? */
static bool is_copy(const Writer *writer, const Unit *unit) {
        return is_member(writer, unit) && unit_name_check(unit->name, NULL) == 0 &&
               is_member(writer, find_original(writer->cluster, unit));
}

static int write_own_file(Writer *writer, const Unit *unit) {
        _cleanup_(freep) char *subfolder = NULL;
        int r = export_unit(writer->export, unit, 0, writer->folder, &subfolder, writer->diag);

        *is_written(writer, unit) = r == 0;
        if (r != EXPORT_E_NO_FORM)
                return r;
        xstrlist_addf(&writer->export->losses, "%s is left out: %s", unit->name,
                      writer->diag->message);
        return 0;
}

/* Returns the largest N such that the folder will have all of the template's instances 1 to N. */
static size_t count_instances(const Writer *writer, const char *template) {
        const Page *units = &writer->cluster->units;
        bool has[INSTANCES_MAX + 2] = { false };
        size_t n = 0;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                const size_t number = instances_number(template, unit->name);

                if (number > 0)
                        has[number] = *is_written(writer, unit) || is_copy(writer, unit);
        }
        while (has[n + 1])
                n++;
        return n;
}

static int write_template(Writer *writer, const Unit *template) {
        const Page *units = &writer->cluster->units;
        const size_t n_prefix_bytes = unit_name_family_bytes(template->name);
        const size_t n_counted = count_instances(writer, template->name);
        _cleanup_(freep) char *subfolder = NULL;
        int r = export_unit(writer->export, template, n_counted, writer->folder, &subfolder,
                            writer->diag);

        /* Try again without Instances=. The instances then get files of their own. */
        if (r == EXPORT_E_NO_FORM)
                return write_own_file(writer, template);
        *is_written(writer, template) = r == 0;

        for (size_t i = 0; r == 0 && i < units->n_units; i++) {
                const Unit *unit = &units->units[i];
                const size_t number = instances_number(template->name, unit->name);
                const bool is_counted = number > 0 && number <= n_counted;

                if (strncmp(unit->name, template->name, n_prefix_bytes) != 0 ||
                    !is_copy(writer, unit) || find_original(writer->cluster, unit) != template ||
                    (!is_counted && strlen(unit->name) > NAME_MAX))
                        continue;
                if (!is_counted)
                        r = disk_link(subfolder, unit->name, template->name, writer->diag);
                *is_written(writer, unit) = true;
        }
        return r;
}

/* Instances= must not count an instance that is left out, so templates come after other units. */
static int write_units(Writer *writer) {
        const Page *all = &writer->cluster->units;
        int r = 0;

        FOREACH_IN_ARRAY (const Unit, unit, all->units, all->n_units)
                if (r == 0 && is_member(writer, unit) && !unit_name_is_template(unit->name) &&
                    !is_copy(writer, unit))
                        r = write_own_file(writer, unit);
        FOREACH_IN_ARRAY (const Unit, unit, all->units, all->n_units)
                if (r == 0 && is_member(writer, unit) && unit_name_is_template(unit->name))
                        r = write_template(writer, unit);
        FOREACH_IN_ARRAY (const Unit, unit, all->units, all->n_units)
                if (r == 0 && is_copy(writer, unit) && !*is_written(writer, unit))
                        r = write_own_file(writer, unit);
        return r;
}

/* Writes fleet.states. Faults in the folder are ignored here; the command reports them later. */
static int write_states(const Writer *writer) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };

        (void)folder_read(writer->folder, &folder, &faults);
        for (size_t i = 0; i < folder.n_units; i++) {
                const Unit *unit = snapshot_unit(writer->cluster, folder.units[i].name);

                if (!is_member(writer, unit) || unit_desired(unit) == folder.units[i].desired)
                        continue;
                if (text.n_bytes == 0)
                        xbuf_append_string(
                                &text,
                                "# The states in which apply keeps these units. Remove a line to end that.\n");
                xbuf_printf(&text, "%s %s\n", unit->name, job_state_to_string(unit_desired(unit)));
        }
        if (text.n_bytes == 0)
                return 0;
        return disk_create(writer->folder, "fleet.states", &text, DISK_PUBLIC, writer->diag);
}

int export_set(Export *export, const Snapshot *cluster, const char *set, const char *folder,
               size_t *ret_n_units, Diag *diag) {
        _cleanup_(freep) bool *written = xcalloc(cluster->units.n_units + 1, sizeof(bool));
        _cleanup_(buf_done) Buf line = xbuf_make();
        Writer writer = { export, cluster, set, folder, written, diag };
        int r = write_units(&writer);

        *ret_n_units = 0;
        for (size_t i = 0; r == 0 && i < cluster->units.n_units; i++)
                *ret_n_units += written[i];
        if (r < 0 || *ret_n_units == 0)
                return r;
        xbuf_printf(&line, "%s\n", set);
        if (set[0])
                r = disk_create(folder, "fleet.set", &line, DISK_PUBLIC, diag);
        return r < 0 ? r : write_states(&writer);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Turns the files of a folder into units, in these steps. Each step notes the faults that it finds and
 * continues, so that all faults are reported at once:
 *
 *     files -> one file for each name -> units with their drop-ins -> instances of templates
 *           -> what timers, paths and sockets activate -> what Quadlet files name -> fleet.states
 *
 * Subfolders are like the directories of systemd's search path: a file may be in any of them. */

#include "fleetctl/folder/folder.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/folder/tree.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/activation.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

/* The folder under construction. */
typedef struct Builder {
        const char *path; /* of the folder */
        Tree tree;        /* owned */
        Folder *folder;   /* borrowed, like the faults */
        StrList *faults;
        size_t n_bytes; /* total size of the units added so far */
} Builder;

void folder_done(Folder *folder) {
        for (size_t i = 0; i < folder->n_units; i++) {
                free(folder->units[i].name);
                free(folder->units[i].path);
                unit_file_free(folder->units[i].file);
        }
        free(folder->units);
        free(folder->set);
        strlist_done(&folder->drop_in_places);
        strlist_done(&folder->counted);
        strlist_done(&folder->warnings);
        strlist_done(&folder->given);
        variables_done(&folder->variables);
        *folder = (Folder){ 0 };
}

static int compare_units(const void *a, const void *b) {
        return strcmp(((const FolderUnit *)a)->name, ((const FolderUnit *)b)->name);
}

void folder_sort(Folder *folder) {
        ARRAY_SORT(folder->units, folder->n_units, compare_units);
}

FolderUnit *folder_find(const Folder *folder, const char *name) {
        const FolderUnit key = { .name = (char *)name };

        return ARRAY_SEARCH(&key, folder->units, folder->n_units, compare_units);
}

/* --- units with their drop-ins --- */

void folder_add(Folder *folder, const char *name, const char *path, const UnitFile *file,
                JobState desired) {
        FolderUnit unit = { .name = xstrdup(name), .path = xstrdup(path), .desired = desired };

        must(unit_file_copy(file, &unit.file));
        *XARRAY_APPEND(folder->units, folder->n_units) = unit;
}

static int check_limits(Builder *builder, const UnitFile *file) {
        builder->n_bytes += unit_file_bytes(file);
        if (builder->folder->n_units >= FOLDER_MAX_UNITS)
                return source_reach_limit(builder->path, FOLDER_MAX_UNITS, "units",
                                          builder->faults);
        if (builder->n_bytes >> 20 >= SOURCE_MAX_MIB)
                return source_reach_limit(builder->path, SOURCE_MAX_MIB, "MiB of units",
                                          builder->faults);
        return 0;
}

/* Takes Instances= out, and checks what is left. Returns what is wrong with it, or NULL. */
static const char *finish_file(UnitFile *file, const char *name) {
        if (!instances_strip(file, name))
                return "Instances= has a meaning only for a template, NAME@.service";
        if (file->n_options == 0)
                return "the file sets no options";
        if (unit_file_bytes(file) > UNIT_FILE_MAX_BYTES)
                return "with its drop-ins, the unit is larger than 1 MiB";
        return NULL;
}

/* Warns of service drop-ins that systemd alone would apply to a Quadlet file's service. fleet does not
 * merge them, since that would change the hashes of running units. Appends to `owners`. */
static void warn_missed(Builder *builder, const char *name, StrList *owners) {
        _cleanup_(strlist_done) StrList paths = { 0 };
        const size_t n_own = owners->n_items;
        QuadletName room;

        (void)drop_in_owners(quadlet_service(name, &room), owners);
        drop_ins_missed(&builder->tree.drop_ins, owners, n_own, &paths);
        for (size_t i = 0; i < paths.n_items; i++)
                faults_add(
                        &builder->folder->warnings, paths.items[i],
                        "it does not reach the service of %s: move or copy it into %s.d/, or into %s.d/ for all such files",
                        name, name, owners->items[n_own - 1]);
}

static int add_instances(Builder *builder, TreeFile *template, const UnitFile *file);

/* Adds the unit `name` with the content of `source`, which is its own file or its template's. */
static int add_unit(Builder *builder, const char *name, TreeFile *source, JobState desired) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList owners = { 0 };
        const char *fault;
        int r;

        (void)drop_in_owners(name, &owners); /* cannot fail: the name is valid */
        drop_ins_claim(&builder->tree.drop_ins, &owners);
        if (!source->file)
                return 0;

        must(unit_file_copy(source->file, &file));
        drop_ins_apply(&builder->tree.drop_ins, &owners, file);
        if (quadlet_kind(name) != QUADLET_NONE && streq(name, source->name))
                warn_missed(builder, name, &owners);
        r = unit_name_is_template(name) ? add_instances(builder, source, file) : 0;
        if (r < 0)
                return r;

        fault = finish_file(file, name);
        if (fault) {
                faults_add(builder->faults, source->path, "%s", fault);
                return 0;
        }
        r = check_limits(builder, file);
        if (r == 0)
                folder_add(builder->folder, name, source->path, file, desired);
        return r;
}

/* Adds the instances that the template's Instances= names, unless they have files of their own. */
static int add_instances(Builder *builder, TreeFile *template, const UnitFile *file) {
        _cleanup_(strlist_done) StrList names = { 0 };
        Diag diag = { 0 };
        int r = instances_read(file, template->name, &names, &diag);

        if (r < 0) {
                faults_add(builder->faults, template->path, "%s", diag.message);
                return 0;
        }
        if (unit_file_get(file, "X-Fleet", instances_option))
                xstrlist_add(&builder->folder->counted, template->name);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                if (!tree_find(&builder->tree, names.items[i]))
                        r = add_unit(builder, names.items[i], template, JOB_STATE_LAUNCHED);
        return r;
}

static int add_units(Builder *builder) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < builder->tree.n_files; i++) {
                TreeFile *file = &builder->tree.files[i];

                r = add_unit(builder, file->name, file,
                             unit_name_is_template(file->name) ? JOB_STATE_INACTIVE
                                                               : JOB_STATE_LAUNCHED);
        }
        folder_sort(builder->folder);
        return r;
}

/* --- what timers, paths and sockets activate --- */

/* Is `name` a valid instance of one of the folder's templates? */
static bool is_possible(const Tree *tree, const char *name) {
        return tree_find_template(tree, name) && unit_name_check(name, NULL) == 0;
}

/* Returns the name of the folder's Quadlet file that generates the service `name`, or else `name`. */
static const char *name_in_folder(const Builder *builder, const char *name, QuadletName *room) {
        const char *other_name;

        for (size_t i = 0; (other_name = quadlet_other_name(name, i, room)); i++)
                if (folder_find(builder->folder, other_name) ||
                    is_possible(&builder->tree, other_name))
                        return other_name;
        return name;
}

void folder_load_activated(Folder *folder, const char *name, const UnitFile *file) {
        _cleanup_(freep) char *service = NULL;
        FolderUnit *unit;
        const char *other_name;
        QuadletName room;

        must(unit_activates(file, name, &service));
        if (!service || unit_name_is_template(service))
                return;
        unit = folder_find(folder, service);
        for (size_t i = 0; !unit && (other_name = quadlet_other_name(service, i, &room)); i++)
                unit = folder_find(folder, other_name);
        if (unit)
                unit->desired = JOB_STATE_LOADED;
}

/* Sets the units that a timer, path or socket activates to loaded. Also adds the instances that systemd
 * would create from a template on activation, because the cluster's machines lack the template. */
static int add_activated(Builder *builder) {
        _cleanup_(strlist_done) StrList missing = { 0 };
        Folder *folder = builder->folder;
        int r = 0;

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                _cleanup_(freep) char *service = NULL;
                const char *name;
                QuadletName room;

                folder_load_activated(folder, unit->name, unit->file);
                must(unit_activates(unit->file, unit->name, &service));
                if (!service || unit_name_is_template(service))
                        continue;
                name = name_in_folder(builder, service, &room);
                if (!folder_find(folder, name) && is_possible(&builder->tree, name))
                        xstrlist_add_once(&missing, name);
        }
        for (size_t i = 0; r == 0 && i < missing.n_items; i++)
                r = add_unit(builder, missing.items[i],
                             tree_find_template(&builder->tree, missing.items[i]),
                             JOB_STATE_LOADED);
        folder_sort(builder->folder);
        return r;
}

/* --- Quadlet files --- */

static void check_name_conflicts(Builder *builder, const FolderUnit *unit) {
        const char *other_name;
        QuadletName room;

        for (size_t i = 0; (other_name = quadlet_other_name(unit->name, i, &room)); i++)
                if (strcmp(unit->name, other_name) < 0 &&
                    folder_find(builder->folder, other_name)) {
                        faults_add(builder->faults, unit->path,
                                   "%s is the same service: rename one of them", other_name);
                        return;
                }
}

/* --- fleet.states --- */

/* Returns what is wrong with the line, or NULL. */
static const char *apply_line(char *line, Folder *folder) {
        const char *name = strsep(&line, " \t");
        const JobState state = line ? job_state_from_string(text_trim(line)) : _JOB_STATE_INVALID;
        FolderUnit *unit = folder_find(folder, name);

        if (state < 0)
                return "write a unit's name, and then inactive, loaded or launched";
        if (!unit)
                return "the folder has no such unit: correct or remove the line";
        if (state != JOB_STATE_INACTIVE && unit_name_is_template(name))
                return "a template is only stored: name its instances";
        if (unit->is_state_given)
                return "an earlier line names the same unit: remove one of them";

        unit->is_state_given = true;
        unit->desired = state;
        return NULL;
}

void states_apply(const char *text, const char *path, Folder *folder, StrList *ret_faults) {
        _cleanup_(freep) char *copy = xstrdup(text);
        char *rest = copy, *line;

        rest += utf8_mark_bytes(rest);

        for (unsigned number = 1; (line = strsep(&rest, "\n")); number++) {
                const char *fault;

                line = text_trim(line);
                fault = *line && *line != '#' ? apply_line(line, folder) : NULL;
                if (fault)
                        faults_add(ret_faults, path, "line %u: %s", number, fault);
        }
}

/* Span= says what a network is, and not where it runs. */
static bool has_own_requirements(const UnitFile *file) {
        FOREACH_OPTION (option, file, "X-Fleet", NULL)
                if (!streq(option->name, "Span"))
                        return true;
        return false;
}

/* Stops early if a limit is reached; that is then one of the faults. */
static void build(Builder *builder) {
        _cleanup_(freep) char *states_path = source_join(builder->path, "fleet.states");
        Folder *folder = builder->folder;

        if (tree_read(builder->path, folder, &builder->tree, builder->faults) < 0)
                return;
        drop_ins_sort(&builder->tree.drop_ins);
        tree_check_files(&builder->tree, builder->faults);
        tree_check_suffixes(&builder->tree, builder->faults);
        if (add_units(builder) < 0 || add_activated(builder) < 0)
                return;

        FOREACH_IN_ARRAY (FolderUnit, unit, folder->units, folder->n_units) {
                /* A network, volume or image is installed wherever a unit names it, and needs no
                 * machine of its own. */
                if (quadlet_is_resource(quadlet_kind(unit->name)) &&
                    !has_own_requirements(unit->file))
                        unit->desired = JOB_STATE_INACTIVE;
                check_name_conflicts(builder, unit);
        }
        /* Skip fleet.states after a fault: a faulty unit's line would seem to be wrong, too. */
        if (builder->tree.states && builder->faults->n_items == 0)
                states_apply(builder->tree.states, states_path, folder, builder->faults);
        tree_check_drop_ins(&builder->tree, builder->faults);
}

int folder_read(const char *path, Folder *ret_folder, StrList *ret_faults) {
        return folder_read_with(path, &(StrList){ 0 }, &(StrList){ 0 }, ret_folder, ret_faults);
}

int folder_read_with(const char *path, const StrList *files, const StrList *assignments,
                     Folder *ret_folder, StrList *ret_faults) {
        _cleanup_(freep) char *trimmed = xstrdup(path), *set_path = NULL;
        Diag diag = { 0 };
        struct stat status;
        Builder builder = { .path = trimmed, .folder = ret_folder, .faults = ret_faults };
        size_t n_before = ret_faults->n_items;
        bool has_faults;

        for (size_t n = strlen(trimmed); n > 1 && trimmed[n - 1] == '/'; n--)
                trimmed[n - 1] = '\0';

        /* tree_read() reports a missing folder, and a fleet.set that is no regular file. */
        set_path = source_join(trimmed, "fleet.set");
        if (stat(set_path, &status) < 0 || !S_ISREG(status.st_mode))
                free(TAKE(set_path));
        if (stat(trimmed, &status) == 0 &&
            variables_read(set_path, files, assignments, ret_folder, &diag) < 0) {
                faults_add(ret_faults, "Cannot read the variables", "%s", diag.message);
                return FOLDER_E_FAULTS;
        }

        build(&builder);
        tree_done(&builder.tree);

        has_faults = ret_faults->n_items > n_before;
        faults_sort(ret_faults);
        return has_faults ? FOLDER_E_FAULTS : 0;
}

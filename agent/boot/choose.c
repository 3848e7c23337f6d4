/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/boot/choose.h"

#include "agent/core/plan.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

/* What the file of a unit says of its relations. */
typedef struct Facts {
        UnitNeeds needs;
        StrList pulls;       /* the units that systemd starts along with it */
        StrList pulled_by;   /* the units that start this one, from [Install] */
        StrList required_by; /* the units that require this one, from [Install] */
        StrList aliases;
        bool is_oneshot;
        bool waits; /* it has WaitFor=, or needs a unit that waits */
} Facts;

const char *boot_verdict_to_string(BootVerdict verdict) {
        static const char *const texts[] = {
                [BOOT_INCOMPLETE] =
                        "waits for the store: the schedule on disk lacks one of its files",
                [BOOT_EXCLUSIVE] = "waits for the store: it is Exclusive",
                [BOOT_JOB] = "waits for the store: it is a job",
                [BOOT_PERSISTENT_TIMER] = "waits for the store: it is a persistent timer",
                [BOOT_NEVER_STARTED] =
                        "waits for the store: this version has not passed its WaitFor= here yet",
                [BOOT_NEEDS_OTHER] = "waits for the store: it needs a unit that does",
        };

        return texts[verdict];
}

void boot_choice_done(BootChoice *choice) {
        for (size_t i = 0; i < choice->n_units; i++)
                schedule_record_done(&choice->units[i].assignment);
        free(choice->units);
        *choice = (BootChoice){ 0 };
}

/* Each unit by itself */

static void facts_done(Facts *facts) {
        unit_needs_done(&facts->needs);
        strlist_done(&facts->pulls);
        strlist_done(&facts->pulled_by);
        strlist_done(&facts->required_by);
        strlist_done(&facts->aliases);
}

static int facts_read(const UnitFile *file, const char *name, Facts *facts) {
        int r = unit_needs(file, name, &facts->needs);

        r = r ?: unit_read_named(file, DIRECTIVE_PULLS, name, &facts->pulls);
        r = r ?: unit_read_installed(file, DIRECTIVE_PULLS, name, &facts->pulled_by);
        r = r ?: unit_read_installed(file, DIRECTIVE_NEEDS, name, &facts->required_by);
        facts->is_oneshot = unit_runs_once(file);
        facts->waits = wait_for_is_used(file);
        return r ?: unit_read_words(file, "Install", "Alias", name, &facts->aliases);
}

static bool has_all(const Copy *copy, const StrList *keys) {
        for (size_t i = 0; i < keys->n_items; i++)
                if (!copy_find(copy, keys->items[i], ""))
                        return false;
        return true;
}

static int judge_alone(const Copy *copy, BootUnit *unit, Facts *facts) {
        const CopyEntry *entry = copy_find(copy, "file/", unit->assignment.file);
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList keys = { 0 };
        int r = entry ? unit_file_parse(entry->value, entry->n_bytes, &file, NULL) : -ENOENT;

        r = r ?: requirements_new(&requirements, file, unit->name);
        r = r ?: facts_read(file, unit->name, facts);
        r = r ?: copy_list_contents(file, &keys);
        if (r == -ENOMEM)
                return r;

        if (unit->assignment.exclusive_s > 0 || (requirements && requirements->exclusive))
                unit->verdict = BOOT_EXCLUSIVE;
        else if (r != 0 || !has_all(copy, &keys))
                unit->verdict = BOOT_INCOMPLETE;
        else if (facts->is_oneshot && agent_assignment_starts(&unit->assignment))
                unit->verdict = BOOT_JOB;
        else if (unit_is_persistent_timer(file))
                unit->verdict = BOOT_PERSISTENT_TIMER;
        return 0;
}

/* Relations */

static bool is_among(const StrList *names, const BootUnit *unit, const Facts *facts) {
        for (size_t i = 0; i < facts->aliases.n_items; i++)
                if (strlist_has(names, facts->aliases.items[i]))
                        return true;
        return unit_is_among(names, unit->name);
}

/* Does unit `a` need unit `b`? */
static bool needs(const BootUnit *units, const Facts *facts, size_t a, size_t b) {
        return is_among(&facts[a].needs.to_start, &units[b], &facts[b]) ||
               is_among(&facts[b].required_by, &units[a], &facts[a]);
}

/* Marks as BOOT_JOB each oneshot service that the start of another unit would run. Other oneshot
 * services that are only loaded stay usable: a timer, path or socket may run them without the store. */
static void find_pulled_jobs(BootUnit *units, const Facts *facts, size_t n) {
        for (size_t b = 0; b < n; b++)
                for (size_t a = 0; facts[b].is_oneshot && units[b].verdict == BOOT_USE && a < n;
                     a++)
                        if (is_among(&facts[a].pulls, &units[b], &facts[b]) ||
                            is_among(&facts[b].pulled_by, &units[a], &facts[a]))
                                units[b].verdict = BOOT_JOB;
}

/* Finds units that have or inherit WaitFor= and never passed it. `queue` has room for `n`. */
static void find_never_started(const Copy *copy, BootUnit *units, Facts *facts, size_t n,
                               size_t *queue) {
        size_t n_queued = 0;

        for (size_t i = 0; i < n; i++)
                if (facts[i].waits)
                        queue[n_queued++] = i;
        for (size_t i = 0; i < n_queued; i++) {
                BootUnit *unit = &units[queue[i]];

                if (unit->verdict == BOOT_USE && agent_assignment_starts(&unit->assignment) &&
                    !copy_find(copy, "started/", unit->name))
                        unit->verdict = BOOT_NEVER_STARTED;
                for (size_t a = 0; a < n; a++)
                        if (!facts[a].waits && needs(units, facts, a, queue[i])) {
                                facts[a].waits = true;
                                queue[n_queued++] = a;
                        }
        }
}

static void find_needing(BootUnit *units, const Facts *facts, size_t n, size_t *queue) {
        size_t n_queued = 0;

        for (size_t i = 0; i < n; i++)
                if (units[i].verdict != BOOT_USE)
                        queue[n_queued++] = i;
        for (size_t i = 0; i < n_queued; i++)
                for (size_t a = 0; a < n; a++)
                        if (units[a].verdict == BOOT_USE && needs(units, facts, a, queue[i])) {
                                units[a].verdict = BOOT_NEEDS_OTHER;
                                units[a].needed = units[queue[i]].name;
                                queue[n_queued++] = a;
                        }
}

static int read_assignments(const Copy *copy, BootChoice *choice) {
        FOREACH_IN_ARRAY (const CopyEntry, entry, copy->entries, copy->n_entries) {
                const char *name = copy_entry_name(entry, "schedule/");
                BootUnit *unit;
                int r;

                if (!name)
                        continue;
                if (unit_name_check(name, NULL) < 0 || unit_name_is_template(name))
                        return -EBADMSG;
                unit = ARRAY_APPEND(choice->units, choice->n_units);
                if (!unit)
                        return -ENOMEM;
                unit->name = name;
                unit->revision = entry->number;
                r = schedule_record_decode(entry->value, entry->n_bytes, &unit->assignment, NULL);
                if (r < 0)
                        return r;
        }
        return 0;
}

int boot_choose(const Copy *copy, BootChoice *ret_choice) {
        int r = read_assignments(copy, ret_choice);
        const size_t n = ret_choice->n_units;
        _cleanup_(freep) Facts *facts = calloc(n + 1, sizeof(*facts));
        _cleanup_(freep) size_t *queue = calloc(n + 1, sizeof(*queue));

        if (!facts || !queue)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < n; i++)
                r = judge_alone(copy, &ret_choice->units[i], &facts[i]);
        if (r == 0) {
                find_pulled_jobs(ret_choice->units, facts, n);
                find_never_started(copy, ret_choice->units, facts, n, queue);
                find_needing(ret_choice->units, facts, n, queue);
        }
        for (size_t i = 0; i < n; i++)
                facts_done(&facts[i]);
        return r;
}

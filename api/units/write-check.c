/* SPDX-License-Identifier: Apache-2.0 */

/* The rules for changing a unit (section 4.6 of tests/compatibility.md), as decisions without I/O.
 *
 * What is stored is the text that others will read: the options are printed, parsed, and printed
 * again, so that the hash is that of the file as every machine sees it. Some of fleet 1.0's rules
 * did not do what was intended; these do. Content is also checked when it is replaced, replacing
 * content without a desired state keeps the current one, and an unknown state is never stored.
 *
 * A generation must never be used twice for a name, or a waiting client would take the state of an
 * earlier unit of that name as the answer to its request. So a new unit starts not at 1 but above
 * the store's revision. No generation can have reached that, since each takes a commit.
 *
 * Restarting the whole unit is a request like any other. Restarting it on a single machine leaves
 * the unit's generation alone: the request does not concern other machines, and must not look like
 * one to them.
 */

#include "api/units/write.h"

#include "lib/unit/data/data.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/outline.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

/* Twice the largest file: text that is printed before the limit is checked may be a little
 * longer. */
enum { TEXT_MAX_BYTES = 2 * UNIT_FILE_MAX_BYTES };

static int refuse_size(Diag *diag) {
        return diag_set(diag, -EFBIG, "the unit file is larger than %d bytes", UNIT_FILE_MAX_BYTES);
}

static int check_requirements(UnitWrite *change, const UnitFile *file, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = requirements_new(&requirements, file, NULL);

        if (r < 0)
                return r;
        change->scope = requirements->global ? UNIT_SCOPE_GLOBAL : UNIT_SCOPE_SINGLE;
        return requirements_check(requirements, file, diag);
}

static int check_options(UnitWrite *change, const UnitFile *file, Diag *diag) {
        int r = check_requirements(change, file, diag);

        if (r == 0)
                r = secret_check_pinned(file, diag);
        if (r == 0)
                r = quadlet_check(file, change->asked.name, diag);
        if (r == 0)
                r = endpoint_check(file, change->asked.name, diag);
        if (r == 0)
                r = domain_check(file, change->asked.name, diag);
        if (r == 0)
                r = health_check_validate(file, change->asked.name, diag);
        return r;
}

/* Parse and check the printed options. If they parse, the text is made canonical, even if a rule is
 * broken: the unit may have this content already. */
static int check_text(UnitWrite *change, Diag *diag) {
        _cleanup_(unit_outline_done) UnitOutline outline = { 0 };
        int r = unit_outline_parse(change->text.data, change->text.n_bytes, &outline, diag);

        if (r == -EFBIG)
                return refuse_size(diag);
        if (r < 0)
                return r;
        if (outline.file.ignored_line > 0)
                return diag_set(diag, -EBADMSG, "line %u: an option needs a \"=\"",
                                outline.file.ignored_line);

        r = check_options(change, &outline.file, diag);
        unit_outline_done(&outline); /* free it now: normalizing needs as much memory again */
        return unit_text_normalize(&change->text) ?: r;
}

/* Is the option certain to be the same after it has been printed and parsed? */
static bool is_plain(const UnitOption *option) {
        const size_t n = strlen(option->value);

        return !strpbrk(option->section, "\r\n]") && !strpbrk(option->name, "\r\n\t =#;[\\") &&
               !strpbrk(option->value, "\r\n") &&
               (n == 0 ||
                (!strchr("\t ", option->value[0]) && !strchr("\t \\", option->value[n - 1])));
}

/* Parses the valid text for unit_write_content(), unless the options will do. Returns 0 or an error. */
static int keep_outline(UnitWrite *change) {
        const UnitFile *options = change->asked.options;
        size_t n_plain = 0;

        while (n_plain < options->n_options && is_plain(&options->options[n_plain]))
                n_plain++;
        if (n_plain == options->n_options)
                return 0;
        change->outline = calloc(1, sizeof(*change->outline));
        if (!change->outline)
                return -ENOMEM;
        return unit_outline_parse(change->text.data, change->text.n_bytes, change->outline, NULL);
}

int unit_write_prepare(UnitWrite *change) {
        Diag diag = { 0 };
        int r;

        change->text = buf_make(TEXT_MAX_BYTES);
        if (!change->asked.options || change->asked.options->n_options == 0)
                return 0;

        r = unit_file_print(change->asked.options, &change->text);
        /* The text must not stay empty, or the request would look like one without options. */
        if (r == -ENOBUFS)
                r = buf_append_string(&change->text, "\n") ?: refuse_size(&diag);
        else if (r == 0)
                r = check_text(change, &diag);
        if (r == -ENOMEM)
                return r;
        /* Only empty sections or the like: treat it as no options at all. */
        if (change->text.n_bytes == 0)
                return 0;

        unit_text_hash(change->text.data, change->text.n_bytes, change->hash);
        return r < 0 ? text_copy(diag.message, &change->fault) : keep_outline(change);
}

/* Decide the desired state to store: the requested one, or `otherwise`. Returns 0 or an HTTP
 * status. */
static int decide_desired(UnitWrite *change, JobState otherwise, Diag *diag) {
        const Unit *asked = &change->asked;
        JobState desired = otherwise;

        if (asked->desired_state) {
                desired = job_state_from_string(asked->desired_state);
                if (desired < 0)
                        return diag_set(diag, 400, "invalid value \"%s\" for JobState",
                                        asked->desired_state);
        }
        if (desired != JOB_STATE_INACTIVE && unit_name_is_template(asked->name))
                return diag_set(diag, 400, "cannot activate template \"%s\"", asked->name);
        change->record.desired = desired;
        return 0;
}

/* Create the unit, or replace its content. Returns 0 or an HTTP status. */
static int decide_content(UnitWrite *change, JobState otherwise, Diag *diag) {
        if (change->fault)
                return diag_set(diag, 400, "%s", change->fault);
        memcpy(change->record.file, change->hash, sizeof(change->record.file));
        change->record.scope = change->scope;
        change->status = 201;
        change->puts_file = true;
        return decide_desired(change, otherwise, diag);
}

/* Does the request restart one copy of a loaded unit, such as the service of a socket, without
 * launching the unit? */
static bool restarts_once(const Unit *asked) {
        return asked->restart && asked->machine_id && asked->starts_once && !asked->desired_state;
}

/* May the stored unit be restarted as requested? Returns 0 or an HTTP status. */
static int check_restart(const Unit *asked, const UnitRecord *record, Diag *diag) {
        if (asked->desired_state && !streq(asked->desired_state, "launched"))
                return diag_set(diag, 400,
                                "a unit is launched by a restart, so desiredState cannot be %s",
                                asked->desired_state);
        if (asked->machine_id && (asked->options || !record_machine_id_is_valid(asked->machine_id)))
                return diag_set(diag, 400,
                                asked->options ? "a restart on one machine takes no options"
                                               : "invalid machineID");
        if (!record || record->desired == JOB_STATE_INACTIVE)
                return diag_set(diag, 409, "unable to restart a unit in state inactive");
        if (asked->machine_id && record->desired != JOB_STATE_LAUNCHED && !restarts_once(asked))
                return diag_set(diag, 409,
                                "a unit that is not launched can be restarted only as a whole");
        return 0;
}

/* Give the restart a generation. Returns 0 or -ENOMEM. */
static int decide_restart(UnitWrite *change, const UnitRecord *stored) {
        UnitRecord *record = &change->record;
        uint64_t generation = unit_record_last_generation(stored) + 1;

        if (change->asked.machine_id) {
                record->generation = stored->generation;
                return restarts_set(&record->restarts, change->asked.machine_id, generation);
        }

        record->restart = generation;
        restarts_done(&record->restarts);
        return 0;
}

/* Are `set`, `by`, `home`, `dataOf` and `replaces` well-formed? Returns 0 or an HTTP status. */
static int check_origin(const Unit *asked, Diag *diag) {
        if (asked->set && *asked->set && !unit_set_is_valid(asked->set))
                return diag_set(
                        diag, 400,
                        "invalid name of a set: it must have at most %d letters, digits and \"-_.\"",
                        UNIT_SET_MAX_BYTES);
        if (asked->by && strlen(asked->by) > VERSION_BY_MAX_BYTES)
                return diag_set(diag, 400, "\"by\" is longer than %d bytes", VERSION_BY_MAX_BYTES);
        if (asked->home && !record_machine_id_is_valid(asked->home))
                return diag_set(diag, 400, "\"home\" must be the ID of a machine");
        for (size_t i = 0; i < asked->data_of.n_items; i++)
                if (i == DATA_OF_MAX || unit_name_check(asked->data_of.items[i], NULL) < 0)
                        return diag_set(diag, 400, "\"dataOf\" must be at most %d names of units",
                                        DATA_OF_MAX);
        if (asked->replaces && !streq(asked->replaces, "none") &&
            !unit_hash_is_valid(asked->replaces))
                return diag_set(diag, 400, "\"replaces\" must be a hash or \"none\"");
        return 0;
}

/* Does the unit still have the content that the request replaces? It may also have the requested
 * content already, if somebody else has sent the same. Returns 0 or an HTTP status. */
static int check_replaced(const UnitWrite *change, const UnitRecord *stored, Diag *diag) {
        const char *replaces = change->asked.replaces;

        if (!replaces || streq(replaces, stored ? stored->file : "none") ||
            (stored && streq(change->hash, stored->file)))
                return 0;
        if (!stored)
                return diag_set(diag, 409, "it has been destroyed meanwhile");
        if (streq(replaces, "none"))
                return diag_set(diag, 409, "somebody else has created it meanwhile");
        return diag_set(diag, 409, "its content has changed meanwhile");
}

static UnitEdit edit_of(const UnitRecord *record, const UnitRecord *stored) {
        if (!streq(record->file, stored->file))
                return UNIT_EDIT_UPDATED;
        if (record->desired >= stored->desired)
                return UNIT_EDIT_NONE;
        return record->desired == JOB_STATE_LOADED ? UNIT_EDIT_STOPPED : UNIT_EDIT_UNLOADED;
}

/* A `stop` of a unit that is only loaded repeats its desired state. */
static bool leaves_stopped(const UnitWrite *change, const UnitRecord *stored) {
        const Unit *asked = &change->asked;

        if (change->record.desired != JOB_STATE_LOADED || asked->starts_once)
                return false;
        return stored->desired == JOB_STATE_LAUNCHED || unit_record_is_stopped(stored) ||
               (stored->desired == JOB_STATE_LOADED && asked->desired_state && asked->update == 0 &&
                !asked->replaces && change->text.n_bytes == 0);
}

/* Does the request only start what a way back has launched? */
static bool follows_way_back(const UnitWrite *change, const UnitRecord *stored) {
        return stored && (stored->skips_jobs || stored->has_returned) &&
               change->asked.update == 0 && change->record.desired == JOB_STATE_LAUNCHED &&
               streq(change->record.file, stored->file);
}

/* Record how the request must be carried out. `stored` is NULL for a new unit. */
static void decide_manner(UnitWrite *change, const UnitRecord *stored) {
        const Unit *asked = &change->asked;
        UnitRecord *record = &change->record;

        if (change->is_no_request)
                return;
        record->healthy_ms = asked->healthy_ms;
        record->starts_once = asked->starts_once && record->desired == JOB_STATE_LOADED;
        record->starts_first = asked->starts_first;
        record->follows_job = asked->follows_job;
        record->skips_jobs = asked->skips_jobs;
        record->has_returned = !asked->skips_jobs && follows_way_back(change, stored);
        record->is_proven = asked->is_proven;
        record->awaits_runs = asked->awaits_runs;
        record->has_run = asked->has_run;
        record->is_judged = false;
        if (!asked->keeps_update || !stored || record->desired < stored->desired ||
            change->text.n_bytes > 0) {
                record->update = asked->update;
                record->is_rejected = false;
        }
        record->keeps = 0;
        /* If the request raises the desired state, there is no earlier run to keep. */
        if (!asked->keeps_running || !stored || record->desired > stored->desired ||
            asked->restart || record->starts_once)
                return;
        record->keeps = stored->keeps > 0 ? stored->keeps : stored->generation;
        record->has_run |= stored->has_run && record->desired == JOB_STATE_LAUNCHED;
        record->is_rejected = stored->is_rejected;
}

/* Has somebody else made this very change in the meantime? A new generation would then run a job twice.
 * Call it only if the request's content equals the stored one. */
static bool is_made_already(const UnitWrite *change, const UnitRecord *stored) {
        const Unit *asked = &change->asked;

        if (!asked->replaces || streq(asked->replaces, stored->file) || asked->restart ||
            unit_rollout_is_asked(asked) || stored->rollout)
                return false;
        return streq_optional(asked->desired_state, job_state_to_string(stored->desired)) &&
               (stored->keeps == 0 || asked->keeps_running) &&
               (stored->starts_once || !asked->starts_once);
}

/* Refuse if the generation differs from the one that the client saw: another request may have begun a
 * run, which this one would end or repeat. Returns 0 or an HTTP status. */
static int check_generation(const UnitWrite *change, const UnitRecord *stored, Diag *diag) {
        const uint64_t seen = change->asked.replaces_generation;

        if (seen == 0 || !stored || seen == stored->generation ||
            (streq(change->hash, stored->file) && is_made_already(change, stored)))
                return 0;
        return diag_set(diag, 409, "somebody else has started or stopped it meanwhile");
}

/* The latest request wins: an update must not undo a change or a stop that was made after it began.
 * Writes by the same or an earlier update, which may come late, are exempt. Returns 0 or an HTTP
 * status. */
static int check_later(const Unit *asked, const UnitRecord *stored, Diag *diag) {
        if (asked->seen_generation == 0 || !stored ||
            asked->seen_generation == stored->generation || stored->edit == UNIT_EDIT_NONE ||
            (stored->update > 0 && stored->update <= asked->update))
                return 0;
        return diag_set(diag, 409, "%s has %s it meanwhile", stored->by ?: "somebody else",
                        unit_edit_to_string(stored->edit));
}

/* Change a unit that has a valid record. Returns 0, an HTTP status or -ENOMEM. */
static int decide_update(UnitWrite *change, const UnitRecord *stored, Diag *diag) {
        bool has_content = change->text.n_bytes > 0;
        bool is_only_set = change->asked.set && !change->asked.desired_state &&
                           !change->asked.restart && !unit_rollout_is_asked(&change->asked);
        JobState otherwise = change->asked.restart && !restarts_once(&change->asked)
                                     ? JOB_STATE_LAUNCHED
                                     : stored->desired;

        if (has_content && !streq(change->hash, stored->file)) {
                if (text_copy(stored->file, &change->former) < 0)
                        return -ENOMEM;
                free_text(TAKE(change->record.home));
                /* An update changes a unit's content a second time only to revert it. */
                change->record.is_taken_back = !stored->is_taken_back && change->asked.update > 0 &&
                                               change->asked.update == stored->update &&
                                               change->asked.options &&
                                               unit_data_is_local(unit_write_content(change));
                return decide_content(change, otherwise, diag);
        }

        /* Writing the file again costs little, and repairs it if it was lost. */
        change->puts_file = has_content && !is_only_set;
        change->is_no_request = is_only_set || is_made_already(change, stored);
        if (change->is_no_request) {
                change->record.generation = stored->generation;
                change->status = 204;
                return 0;
        }
        if (!change->asked.desired_state && !change->asked.restart &&
            !unit_rollout_is_asked(&change->asked))
                return diag_set(diag, 409, "must provide DesiredState to update existing unit");
        change->status = 204;
        return decide_desired(change, otherwise, diag);
}

/* Create a unit that has no record, or a damaged one. Returns 0 or an HTTP status. */
static int decide_creation(UnitWrite *change, const Record *record, int64_t revision, Diag *diag) {
        change->record.generation = (uint64_t)revision + 1;
        change->record.has_domains = record != NULL; /* a damaged record may have had domains */
        if (change->text.n_bytes > 0)
                return decide_content(change, JOB_STATE_INACTIVE, diag);

        if (record)
                return diag_set(
                        diag, 500,
                        "the record of the unit is damaged: submit the unit again or destroy it");
        return diag_set(diag, 409, "unit does not exist and options field empty");
}

int unit_write_decide(UnitWrite *change, const Record *record, int64_t revision, Diag *diag) {
        const UnitRecord *stored = record && !record->is_bad ? &record->unit : NULL;
        int r;

        change->mod_revision = record ? record->mod_revision : 0;
        change->create_revision = record ? record->create_revision : 0;
        change->puts_file = change->is_no_request = false;
        change->was_launched = stored && stored->desired == JOB_STATE_LAUNCHED;
        free_text(TAKE(change->former));
        unit_record_done(&change->record);
        r = check_origin(&change->asked, diag);
        if (r == 0)
                r = check_replaced(change, stored, diag);
        if (r == 0)
                r = check_generation(change, stored, diag);
        r = r ?: check_later(&change->asked, stored, diag);
        if (r == 0)
                r = unit_rollout_check(change, stored, diag);
        if (r == 0 && change->asked.restart)
                r = check_restart(&change->asked, stored, diag);
        if (r != 0)
                return r;
        if (!stored) {
                r = decide_creation(change, record, revision, diag);
                decide_manner(change, NULL);
                change->record.edit = UNIT_EDIT_CREATED;
                return r ?: text_copy(change->asked.home, &change->record.home);
        }

        r = unit_record_copy_request(stored, &change->record);
        if (r < 0)
                return r;
        change->record.generation = unit_record_last_generation(stored) + 1;
        change->was_unconfirmed = stored->healthy_ms > 0;
        r = decide_update(change, stored, diag);
        decide_manner(change, stored);
        if (r == 0 && change->asked.restart)
                r = decide_restart(change, stored);
        if (r == 0)
                r = unit_rollout_decide(change, stored);
        change->record.edit = edit_of(&change->record, stored);
        change->record.was_stopped = change->record.edit != UNIT_EDIT_STOPPED &&
                                     leaves_stopped(change, stored);
        return r;
}

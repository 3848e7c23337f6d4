/* SPDX-License-Identifier: Apache-2.0 */

/* Stores what a doctor run reads. */

#include <inttypes.h>

#include <assert.h>

#include "api/doctor/doctor.h"
#include "api/list.h"
#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

void doctor_view_init(DoctorView *view, const char *machine, uint64_t seed) {
        *view = (DoctorView){ .machine = machine,
                              .machines = hash_map_make(seed),
                              .units = hash_map_make(seed),
                              .files = hash_map_make(seed),
                              .blobs = hash_map_make(seed),
                              .sets = hash_map_make(seed),
                              .locks = hash_map_make(seed),
                              .answers = hash_map_make(seed) };
}

/* Each entry of the view's maps is one allocation that begins with its node and ends with its key.
 * Returns the entry with this key, zeroed if it is new; NULL if out of memory. */
static void *entry_get(HashMap *map, const char *key, size_t key_offset) {
        return hash_map_get(map, key) ?: hash_map_put_new(map, key, key_offset);
}

#define ENTRY_GET(Type, member, map, key) ((Type *)entry_get(map, key, offsetof(Type, member)))

void doctor_view_done(DoctorView *view) {
        for (size_t i = 0; i < view->n_assignments; i++) {
                schedule_record_done(&view->assignments[i].record);
                state_record_done(&view->assignments[i].state);
        }
        for (size_t i = 0; i < view->n_strays; i++) {
                free(view->strays[i].key);
                free(view->strays[i].why);
        }
        FOREACH_IN_MAP (DoctorAnswer, answer, &view->answers, node)
                report_record_done(&answer->report);
        FOREACH_IN_MAP (DoctorMachine, machine, &view->machines, node) {
                machine_record_done(&machine->record);
                tunnel_record_done(&machine->tunnel);
        }
        FOREACH_IN_MAP (DoctorUnit, unit, &view->units, node) {
                unit_record_done(&unit->record);
                placement_record_done(&unit->placement);
        }
        requirements_free(view->entry);
        FOREACH_IN_MAP (DoctorFile, file, &view->files, node) {
                free(file->lacks);
                free_text(file->lacks_secret);
                requirements_free(file->requirements);
        }
        FOREACH_IN_MAP (DoctorLock, lock, &view->locks, node)
                free_text(lock->machine);
        hash_map_free_all(&view->answers);
        hash_map_free_all(&view->machines);
        hash_map_free_all(&view->units);
        hash_map_free_all(&view->files);
        hash_map_free_all(&view->blobs);
        hash_map_free_all(&view->sets);
        secret_list_done(&view->secrets);
        strlist_done(&view->outdated_secrets);
        hash_map_free_all(&view->locks);
        free(view->assignments);
        free(view->strays);
        strlist_done(&view->updates);
        strlist_done(&view->abandoned);
        data_list_done(&view->backups);
        transfer_list_done(&view->moves);
        data_list_done(&view->diverged);
        data_list_done(&view->moved);
        network_plan_done(&view->plan);
        strlist_done(&view->expiring);
        strlist_done(&view->revoked);
        strlist_done(&view->admitted);
        free_text(view->leader);
        free_text(view->standby);
        free(view->endpoint);
        free_text(view->status.version);
        free_text(view->status.troubles);
}

static DoctorMachine *view_machine(DoctorView *view, const char *id) {
        return ENTRY_GET(DoctorMachine, id, &view->machines, id);
}

/* Empties the first note, and returns its place; NULL if there is none. */
static DoctorStray *take_note(DoctorView *view) {
        FOREACH_IN_ARRAY (DoctorStray, stray, view->strays, view->n_strays)
                if (stray->kind == STRAY_OLD_COPY) {
                        free(TAKE(stray->key));
                        free(TAKE(stray->why));
                        return stray;
                }
        return NULL;
}

int doctor_view_stray(DoctorView *view, const char *key, const char *why, StrayKind kind) {
        const bool is_full = view->n_strays == DOCTOR_FINDINGS_MAX;
        DoctorStray *stray = NULL;

        view->n_more_strays += is_full;
        if (!is_full)
                stray = ARRAY_APPEND(view->strays, view->n_strays);
        else if (kind != STRAY_OLD_COPY)
                stray = take_note(view);
        if (!stray)
                return is_full ? 0 : -ENOMEM;

        stray->key = strdup(key);
        stray->why = strdup(why);
        stray->kind = kind;
        return stray->key && stray->why ? 0 : -ENOMEM;
}

/* Adds a stray record with its key as in docs/internals/records.md. */
static int view_stray(DoctorView *view, const Record *record, const char *why, StrayKind kind) {
        const char *machine = record->key.machine, *unit = record->key.unit;
        _cleanup_(freep) char *key = NULL;

        key = text_format("%s%s%s%s%s%s", record_format(record->key.kind)->word,
                          record->key.dns_name ?: "", record->key.dns_name ? "/" : "",
                          machine ? machine : "", machine && unit ? "/" : "", unit ? unit : "");
        return key ? doctor_view_stray(view, key, why, kind) : -ENOMEM;
}

static int view_bad(DoctorView *view, const Record *record) {
        _cleanup_(freep) char *why = text_format("it does not parse: %s", record->why_bad);

        return why ? view_stray(view, record, why, STRAY_RECORD) : -ENOMEM;
}

static int apply_machine(DoctorView *view, const Record *record) {
        _cleanup_(metadata_done) Metadata facts = { 0 };
        DoctorMachine *machine = view_machine(view, record->key.machine);
        const MachineRecord *from = &record->machine;

        if (!machine)
                return -ENOMEM;

        machine->is_present = true;
        machine->is_bad = record->is_bad;
        if (record->is_bad)
                return view_bad(view, record);
        if (machine_record_copy(from, &machine->record) < 0 ||
            machine_record_facts(from, &facts) < 0)
                return -ENOMEM;
        metadata_done(&machine->record.metadata);
        return metadata_merge(&facts, &from->metadata, &machine->record.metadata);
}

static int apply_metadata(DoctorView *view, const Record *record) {
        DoctorMachine *machine = doctor_machine(view, record->key.machine);
        _cleanup_(metadata_done) Metadata own = { 0 };

        if (!machine)
                return 0;
        own = machine->record.metadata;
        machine->record.metadata = (Metadata){ 0 };
        return metadata_merge(&own, &record->metadata, &machine->record.metadata);
}

static int apply_pause(DoctorView *view, const Record *record) {
        for (size_t i = 0; i < record->pause.n_machines; i++) {
                DoctorMachine *machine = view_machine(view, record->pause.machines[i].id);

                if (!machine)
                        return -ENOMEM;
                machine->is_retained = true;
                if (!machine->record.hostname &&
                    text_copy(machine_hostname(&record->pause.machines[i]),
                              &machine->record.hostname) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int apply_operation(DoctorView *view, const Record *record) {
        bool is_reboot = record->key.kind == RECORD_REBOOT;
        DoctorMachine *machine;

        if (!is_reboot && !operation_key_is_drain(&record->key))
                return 0;

        machine = view_machine(view, record->key.machine);
        if (!machine)
                return -ENOMEM;
        if (is_reboot) {
                machine->has_reboot = true;
                machine->is_rebooting = record->reboot.stage >= REBOOT_DUE;
        } else
                machine->is_drained = true;
        if (machine->record.hostname)
                return 0;
        return text_copy(is_reboot ? record->reboot.hostname : record->operation.hostname,
                         &machine->record.hostname);
}

static int apply_unit(DoctorView *view, const Record *record) {
        DoctorUnit *unit = ENTRY_GET(DoctorUnit, name, &view->units, record->key.unit);

        if (!unit)
                return -ENOMEM;

        unit->is_known = true;
        unit->is_bad = record->is_bad;
        return record->is_bad ? view_bad(view, record)
                              : unit_record_copy_request(&record->unit, &unit->record);
}

/* A damaged blob never gets here, so it counts as missing for the units that need it. */
static int apply_blob(DoctorView *view, const Record *record) {
        return ENTRY_GET(DoctorFile, hash, &view->blobs, record->key.unit) ? 0 : -ENOMEM;
}

static int apply_secret(DoctorView *view, const Record *record) {
        return list_take_secret(&view->secrets, record);
}

static int compare_pins(const DoctorView *view, const UnitFile *parsed, DoctorFile *file) {
        for (size_t i = 0; i < parsed->n_options; i++) {
                char room[SECRET_VERSION_BYTES];
                const SecretEntry *secret;
                SecretPin pin;

                if (!secret_pin_read(&parsed->options[i], &pin))
                        continue;
                secret = secret_list_find(&view->secrets, pin.name);
                if (!secret ||
                    !strlist_has(&secret->versions, secret_version_format(pin.version, room)))
                        return text_copy(pin.name, &file->lacks_secret);
                if (secret->current.version != 0 && secret->current.version != pin.version)
                        file->former_secret = secret->name;
        }
        return 0;
}

/* Takes File= from the unit's text, as agents do, since the unit may have no versions/ record. */
static int apply_file(DoctorView *view, const Record *record) {
        _cleanup_(unit_file_freep) UnitFile *parsed = NULL;
        DoctorFile *file;
        int r;

        file = ENTRY_GET(DoctorFile, hash, &view->files, record->key.unit);
        if (!file)
                return -ENOMEM;
        if (record->n_text_bytes == 0)
                return 0;

        r = unit_file_parse(record->text, record->n_text_bytes, &parsed, NULL);
        if (r < 0)
                return r == -ENOMEM
                               ? r
                               : view_stray(view, record, "it is not a unit file", STRAY_RECORD);
        if (compare_pins(view, parsed, file) < 0 || doctor_read_entry(view, file->hash, parsed) < 0)
                return -ENOMEM;
        file->is_job = unit_runs_once(parsed);
        file->podman = podman_need(parsed);
        if (file->podman.version && requirements_new(&file->requirements, parsed, NULL) < 0)
                return -ENOMEM;
        FOREACH_OPTION (option, parsed, "X-Fleet", "File") {
                AttachedFile attached;

                if (attached_read(option, &attached, NULL) < 0 ||
                    hash_map_get(&view->blobs, attached.hash))
                        continue;
                file->lacks = strndup(attached.name, attached.n_name_bytes);
                return file->lacks ? 0 : -ENOMEM;
        }
        return 0;
}

static int apply_placement(DoctorView *view, const Record *record) {
        DoctorUnit *unit = doctor_unit(view, record->key.unit);
        DoctorFile *file;

        /* The leader keeps the placement of a destroyed unit as long as it names machines where the
         * unit may still be stopping. */
        if (!unit && record->placement.left.n_items > 0 && !record->placement.machine)
                return 0;
        if (!unit)
                return view_stray(view, record, "there is no such unit", STRAY_RECORD);

        unit->has_placement = true;
        file = doctor_file(view, unit->record.file);
        if (file && unit_name_is_instance(unit->name))
                file->instance = unit;
        return placement_record_assign(&record->placement, &unit->placement);
}

static int apply_assignment(DoctorView *view, const Record *record) {
        DoctorMachine *machine = view_machine(view, record->key.machine);
        DoctorUnit *unit = doctor_unit(view, record->key.unit);
        DoctorAssignment *assignment;

        if (!machine)
                return -ENOMEM;
        if (!unit)
                return view_stray(view, record, "there is no such unit", STRAY_RECORD);

        assignment = ARRAY_APPEND(view->assignments, view->n_assignments);
        if (!assignment)
                return -ENOMEM;
        assignment->machine = machine;
        assignment->unit = unit;
        assignment->is_bad = record->is_bad;
        machine->n_assignments++;
        unit->n_assignments += machine->is_present;
        if (unit->placement.machine && streq(unit->placement.machine, machine->id)) {
                machine->n_singles++;
                machine->n_misfits += !!unit->placement.why;
                unit->has_assignment_there = true;
        }
        return record->is_bad ? view_bad(view, record)
                              : schedule_record_copy(&record->schedule, &assignment->record);
}

static int compare_to_key(const void *wanted, const void *item) {
        const DoctorAssignment *assignment = item;
        const RecordKey *key = wanted;

        return strcmp(key->machine, assignment->machine->id)
                       ?: strcmp(key->unit, assignment->unit->name);
}

DoctorAssignment *doctor_assignment(const DoctorView *view, const RecordKey *key) {
        return ARRAY_SEARCH(key, view->assignments, view->n_assignments, compare_to_key);
}

/* An old copy says why its stop has failed, or what it waits for, such as its successor. */
static int view_old_copy(DoctorView *view, const Record *record) {
        const StateRecord *state = &record->state;
        const StrayKind old = state->is_stuck ? STRAY_STUCK : STRAY_OLD_COPY;
        const StrayKind kind = state->is_differing ? STRAY_LACKING : old;
        const char *reason = state->is_stuck ? state->why : state->waits;
        _cleanup_(freep) char *why = NULL;

        if (state->is_differing)
                why = text_format(
                        "it is %s there, and the restored store lacks it or has it as inactive, or on other machines",
                        state->active);
        else
                why = text_format("it is not scheduled there%s: %s",
                                  state->is_stuck ? ", but still runs" : "",
                                  reason ?: "its machine is ending it");
        return why ? view_stray(view, record, why, kind) : -ENOMEM;
}

static int apply_state(DoctorView *view, const Record *record) {
        DoctorAssignment *assignment = doctor_assignment(view, &record->key);

        if (secret_list_find_outdated(&view->secrets, &record->state.secrets,
                                      &view->outdated_secrets) < 0)
                return -ENOMEM;
        if (!assignment && !doctor_is_present(view, record->key.machine))
                return view_stray(view, record, "its machine is not there", STRAY_RECORD);
        if (!assignment)
                return view_old_copy(view, record);

        assignment->has_state = true;
        return state_record_copy(&record->state, &assignment->state);
}

/* An endpoint without an assignment is not checked: apply_state() has reported that copy already. */
static int apply_endpoint(DoctorView *view, const Record *record) {
        DoctorAssignment *assignment = doctor_assignment(view, &record->key);

        if (record->lease == 0)
                return view_stray(view, record, "it is on no machine's lease", STRAY_RECORD);
        if (!assignment)
                return 0;
        assignment->has_endpoint = true;
        if (assignment->state.endpoint != endpoint_record_digest(&record->endpoint))
                return view_stray(view, record, "it is not what the unit's machine announces",
                                  STRAY_RECORD);
        return 0;
}

static int apply_lock(DoctorView *view, const Record *record) {
        DoctorLock *lock = ENTRY_GET(DoctorLock, unit, &view->locks, record->key.unit);

        if (!lock)
                return -ENOMEM;
        return record->is_bad ? view_bad(view, record)
                              : text_copy(record->lock.machine, &lock->machine);
}

static int apply_own_lock(DoctorView *view, const Record *record) {
        DoctorLock *lock = (DoctorLock *)hash_map_get(&view->locks, record->key.unit);

        if (!lock || !lock->machine || !streq(lock->machine, record->key.machine))
                return view_stray(
                        view, record,
                        "the machine may run this Exclusive unit, and hold/ does not keep the others from it",
                        STRAY_RECORD);
        lock->is_held = true;
        return 0;
}

static int apply_leader(DoctorView *view, const Record *record) {
        return text_copy(record->leader.machine, &view->leader)
                       ?: text_copy(record->leader.standby, &view->standby);
}

/* A record whose unit does not exist is harmless: a new unit begins with a higher generation. */
static int apply_job(DoctorView *view, const Record *record) {
        DoctorUnit *unit = doctor_unit(view, record->key.unit);

        if (unit && record->job.has_ended)
                unit->ended = record->job.generation;
        return 0;
}

static int apply_awaited(DoctorView *view, const Record *record) {
        _cleanup_(freep) char *why = text_format(
                "machine %s has not followed the restore, so Exclusive units wait",
                machine_name(record->key.machine, record->awaited.hostname, false).text);

        return why ? view_stray(view, record, why, STRAY_RECORD) : -ENOMEM;
}

/* Notes the set's unfinished or failed update, unless all of its services have been destroyed. */
static int apply_releases(DoctorView *view, const Record *record) {
        ReleasesRecord update = record->releases; /* borrows */
        DoctorSet *set = ENTRY_GET(DoctorSet, name, &view->sets, record->key.unit);
        bool has_services = false;
        UpdateAdvice advice;

        if (!set)
                return -ENOMEM;
        if (update.outcome != RELEASE_FAILED)
                set->updated_s = update.at_s + RELEASES_HEARTBEAT_S;
        update.outcome = releases_outcome(&update, view->asked_ms / 1000);
        set->is_changing = update.outcome == RELEASE_IN_PROGRESS;
        for (size_t i = 0; i < update.services.n_items; i++)
                has_services |= hash_map_get(&view->units, update.services.items[i]) != NULL;
        if (has_services && update.outcome == RELEASE_FAILED)
                set->failed = update.to;
        if (!has_services || view->updates.n_items >= DOCTOR_FINDINGS_MAX)
                return 0;
        if (releases_advise(&update, record->key.unit, &advice))
                return strlist_addf(&view->updates, "%s; %s", advice.what, advice.how);
        if (update.outcome != RELEASE_FAILED || !update.command)
                return 0;
        return strlist_addf(&view->updates,
                            "release %" PRIu64
                            " of the set %s has failed; see: fleetctl history --set=%s",
                            update.to, record->key.unit, record->key.unit);
}

static int apply_transfer(DoctorView *view, const Record *record) {
        const TransferRecord *move = &record->transfer;

        FOREACH_IN_ARRAY (const TransferPart, part, move->parts, move->n_parts) {
                DoctorUnit *unit = doctor_unit(view, part->unit);

                if (unit && !transfer_has_ended(move) && doctor_is_present(view, move->machine))
                        unit->has_transfer = true;
        }
        return move->source && move->why && transfer_has_ended(move)
                       ? transfer_list_add(&view->moves, move)
                       : 0;
}

static bool has_failed_move(const DoctorView *view, const char *unit) {
        FOREACH_IN_ARRAY (const TransferRecord, move, view->moves.items, view->moves.n_items)
                if (transfer_find_part(move, unit))
                        return true;
        return false;
}

static int apply_data(DoctorView *view, const Record *record) {
        DataRecord data = record->data;

        data.unit = record->key.unit;
        if (has_failed_move(view, data.unit) && data_list_add(&view->moved, &data) < 0)
                return -ENOMEM;
        if (data_record_diverged(&data) && data_list_add(&view->diverged, &data) < 0)
                return -ENOMEM;
        return !data.is_forgotten && !data.is_dropped && doctor_unit(view, data.unit)
                       ? data_list_add(&view->backups, &data)
                       : 0;
}

static int apply_update(DoctorView *view, const Record *record) {
        _cleanup_(buf_done) Buf text = buf_make(RECORD_MAX_BYTES);
        const UpdateRecord *update = &record->update;

        if (update->state != UPDATE_ABANDONED || !update_is_notable(update) ||
            view->abandoned.n_items >= DOCTOR_FINDINGS_MAX)
                return 0;
        return update_append_status(update, &text) ?: strlist_add(&view->abandoned, text.data);
}

/* An instance is "ahead" if another instance of its service still has one of its former contents.
 * That is no finding if a release of the set made the change: it is then intended, and an
 * unfinished release is reported separately. */
static int apply_versions(DoctorView *view, const Record *record) {
        const VersionsRecord *history = &record->versions;
        DoctorUnit *unit = doctor_unit(view, record->key.unit);
        const DoctorSet *set = history->set ? (DoctorSet *)hash_map_get(&view->sets, history->set)
                                            : NULL;

        if (unit && history->set && view->lists_alerts) {
                unit->set = ENTRY_GET(DoctorSet, name, &view->sets, history->set);
                if (!unit->set)
                        return -ENOMEM;
        }
        if (!unit || !unit->has_placement || history->n_versions == 0 ||
            (set && history->versions[0].at_s <= set->updated_s))
                return 0;
        for (size_t i = 1; i < history->n_versions && !unit->ahead_of; i++) {
                const DoctorFile *file = doctor_file(view, history->versions[i].file);

                if (file && file->instance && !streq(file->hash, unit->record.file) &&
                    streq(service_name(file->instance->name).text, service_name(unit->name).text))
                        unit->ahead_of = file->instance;
        }
        return 0;
}

static int apply_key(DoctorView *view, const Record *record) {
        const KeyRecord *key = &record->public_key;

        /* A restore does not know the expiry of a key that is newer than its backup. */
        if (key->role == ROLE_DEPLOY && key->name && key->revoked_s == 0 && key->expires_s > 0 &&
            key->expires_s < view->asked_ms / 1000 + KEY_WARNING_S)
                return strlist_addf(&view->expiring, "the login of %s (key %.12s)", key->name,
                                    record->key.unit);
        if (key->kind != HOLDER_MACHINE || !key->name)
                return 0;
        return strlist_add(key->revoked_s > 0 ? &view->revoked : &view->admitted, key->name);
}

/* The kinds whose values are examined, each after those that it refers to. Records of all other kinds
 * only have to parse. */
static const struct {
        RecordKind kind;
        int (*apply)(DoctorView *view, const Record *record);
        bool takes_bad; /* it is also called for records that do not parse, and reports them itself */
} readers[] = {
        { RECORD_LEADER, apply_leader },       { RECORD_MACHINE, apply_machine, true },
        { RECORD_PAUSE, apply_pause },         { RECORD_UNIT, apply_unit, true },
        { RECORD_BLOB, apply_blob },           { RECORD_CURRENT, apply_secret },
        { RECORD_SECRET, apply_secret },       { RECORD_FILE, apply_file },
        { RECORD_PLACEMENT, apply_placement }, { RECORD_SCHEDULE, apply_assignment, true },
        { RECORD_STATE, apply_state },         { RECORD_LOCK, apply_lock, true },
        { RECORD_OWN_LOCK, apply_own_lock },   { RECORD_JOB, apply_job },
        { RECORD_OPERATION, apply_operation }, { RECORD_REBOOT, apply_operation },
        { RECORD_METADATA, apply_metadata },   { RECORD_ENDPOINT, apply_endpoint },
        { RECORD_AWAITED, apply_awaited },     { RECORD_RELEASES, apply_releases },
        { RECORD_VERSIONS, apply_versions },   { RECORD_KEY, apply_key },
        { RECORD_UPDATE, apply_update },       { RECORD_TRANSFER, apply_transfer },
        { RECORD_DATA, apply_data },           { RECORD_NETWORK, doctor_apply_network },
        { RECORD_PEER, doctor_apply_peer },    { RECORD_TUNNEL, doctor_apply_tunnel },
};

/* The index of a kind in `readers`, or ELEMENTSOF(readers) if it is not there. */
static size_t reader_find(RecordKind kind) {
        size_t i = 0;

        while (i < ELEMENTSOF(readers) && readers[i].kind != kind)
                i++;
        return i;
}

RecordKind doctor_view_kind(size_t i) {
        size_t i_next = ELEMENTSOF(readers);

        assert(i < _RECORD_KIND_MAX);

        if (i < ELEMENTSOF(readers))
                return readers[i].kind;
        for (RecordKind kind = 0;; kind++)
                if (reader_find(kind) == ELEMENTSOF(readers) && i_next++ == i)
                        return kind;
}

bool doctor_kind_is_quick(RecordKind kind) {
        return kind == RECORD_LEADER || kind == RECORD_MACHINE || kind == RECORD_PAUSE ||
               kind == RECORD_OPERATION || kind == RECORD_REBOOT || kind == RECORD_CLUSTER;
}

int doctor_view_apply(DoctorView *view, const Record *record) {
        size_t i = reader_find(record->key.kind);

        if (i < ELEMENTSOF(readers) && (!record->is_bad || readers[i].takes_bad))
                return readers[i].apply(view, record);
        return record->is_bad ? view_bad(view, record) : 0;
}

/* Answers */

int doctor_view_answer(DoctorView *view, const Record *record, uint64_t now_ms) {
        _cleanup_(freep) char *key = NULL;
        DoctorMachine *machine;
        DoctorAnswer *answer;

        assert(record->key.kind == RECORD_REPORT);

        if (record->is_bad || view->asked == 0 || record->report.asked < (uint64_t)view->asked)
                return 0;

        key = text_format("%s/%s", record->key.machine, record->key.unit);
        machine = view_machine(view, record->key.machine);
        answer = key && machine ? ENTRY_GET(DoctorAnswer, key, &view->answers, key) : NULL;
        if (!answer)
                return -ENOMEM;
        if (answer->machine)
                return 0; /* found by an earlier poll */

        answer->machine = machine;
        answer->received_ms = now_ms;
        machine->n_answers += !record->report.why;
        return report_record_copy(&record->report, &answer->report);
}

size_t doctor_view_count_silent(const DoctorView *view) {
        size_t n = 0;

        FOREACH_IN_MAP (const DoctorMachine, machine, &view->machines, node)
                n += machine->is_present && machine->n_answers == 0 &&
                     (!view->is_quick || streq_optional(machine->id, view->leader));
        return n;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* The fields of the records, and at the end the table of their kinds.
 * Records that have functions of their own are in the files beside this one. */

#include "lib/model/record/record.h"

#include <assert.h>

#include "lib/base/address.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/health.h"
#include "lib/model/json/fields.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/names.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/update.h"
#include "lib/unit/span.h"
#include "lib/unit/unit-name.h"

bool record_machine_id_is_valid(const char *text) {
        return *text != '\0' && !strchr(text, '/') && strlen(text) <= UNIT_NAME_MAX_BYTES;
}

static int check_machine(const char *key, const char *id, Diag *diag) {
        if (id && !record_machine_id_is_valid(id))
                return diag_set(diag, -EBADMSG, "\"%s\" must be a machine ID", key);
        return 0;
}

static int check_machine_ids(const char *key, const StrList *ids, Diag *diag) {
        for (size_t i = 0; i < ids->n_items; i++)
                if (i == SCHEDULE_AFTER_MAX || !record_machine_id_is_valid(ids->items[i]))
                        return diag_set(diag, -EBADMSG, "\"%s\" must hold at most %d machine IDs",
                                        key, SCHEDULE_AFTER_MAX);
        return 0;
}

/* metadata/ has no fixed members: its one field stands for all of them. */

static int entries_read(const json_t *object, const char *, void *metadata, Diag *diag) {
        return json_in_read_metadata(object, metadata, diag);
}

static void entries_write(JsonOut *out, const char *, const void *metadata) {
        json_out_entries(out, metadata);
}

static const FieldOps entries_ops = { entries_read, entries_write };
static const Field metadata_fields[] = { { "", .type = FIELD_METADATA, FIELD_OWN_JSON } };
const Schema metadata_record_schema = { SCHEMA(Metadata, metadata_fields),
                                        LINKS({ "", .ops = &entries_ops }) };

/* schedule/ */

static int schedule_finish(void *value, Diag *diag) {
        const ScheduleRecord *record = value;

        if (record->desired == JOB_STATE_INACTIVE)
                return diag_set(diag, -EBADMSG, "\"desired\" must be loaded or launched");
        return check_machine_ids("after", &record->after, diag);
}

static const Field schedule_fields[] = {
        { "after", MEMBER(ScheduleRecord, after) },
        { "afterNames", MEMBER(ScheduleRecord, after_names) },
        { "awaitsRuns", MEMBER(ScheduleRecord, awaits_runs) },
        { "checksDomain", MEMBER(ScheduleRecord, checks_domain) },
        { "data", MEMBER(ScheduleRecord, data_id) },
        { "dataUse", MEMBER_WORD(ScheduleRecord, data_use) },
        { "desired", MEMBER(ScheduleRecord, desired) },
        { "exclusive", MEMBER(ScheduleRecord, exclusive_s) },
        { "file", MEMBER(ScheduleRecord, file), FIELD_REQUIRED },
        { "followsJob", MEMBER(ScheduleRecord, follows_job) },
        { "generation", MEMBER(ScheduleRecord, generation), FIELD_ALWAYS },
        { "hasRun", MEMBER(ScheduleRecord, has_run) },
        { "healthyMs", MEMBER(ScheduleRecord, healthy_ms), .max = UPDATE_HEALTHY_MAX_MS },
        { "keeps", MEMBER(ScheduleRecord, keeps) },
        { "leaving", MEMBER(ScheduleRecord, is_leaving) },
        { "memory", MEMBER(ScheduleRecord, memory_mib) },
        { "outgoing", MEMBER(ScheduleRecord, is_outgoing) },
        { "proven", MEMBER(ScheduleRecord, is_proven) },
        { "restart", MEMBER(ScheduleRecord, restart) },
        { "returned", MEMBER(ScheduleRecord, has_returned) },
        { "secrets", MEMBER(ScheduleRecord, has_secrets) },
        { "sharesHostname", MEMBER(ScheduleRecord, shares_hostname) },
        { "short", MEMBER(ScheduleRecord, is_short) },
        { "skipsJobs", MEMBER(ScheduleRecord, skips_jobs) },
        { "startOnce", MEMBER(ScheduleRecord, starts_once) },
        { "trial", MEMBER(ScheduleRecord, is_on_trial) },
        { "trialGroup", MEMBER(ScheduleRecord, trial_group) },
        { "unconfirmed", MEMBER(ScheduleRecord, is_unconfirmed) },
        { "update", MEMBER(ScheduleRecord, update) },
        { "waitFor", MEMBER(ScheduleRecord, has_wait_for) },
};
const Schema schedule_record_schema = { SCHEMA(ScheduleRecord, schedule_fields),
                                        .finish = schedule_finish,
                                        LINKS({ "dataUse", .words = &data_use_words }) };

/* placement/ */

static int placement_finish(void *value, Diag *diag) {
        const PlacementRecord *record = value;

        if (check_machine("home", record->home, diag) < 0 ||
            check_machine("machine", record->machine, diag) < 0 ||
            check_machine("from", record->from, diag) < 0)
                return -EBADMSG;
        return check_machine_ids("left", &record->left, diag);
}

static const Field placement_fields[] = {
        { "awaitsUpdate", MEMBER(PlacementRecord, awaits_update) },
        { "former", MEMBER(PlacementRecord, former) },
        { "found", MEMBER(PlacementRecord, found) },
        { "from", MEMBER(PlacementRecord, from) },
        { "generation", MEMBER(PlacementRecord, generation), FIELD_ALWAYS },
        { "home", MEMBER(PlacementRecord, home) },
        { "hostname", MEMBER(PlacementRecord, hostname) },
        { "left", MEMBER(PlacementRecord, left) },
        { "machine", MEMBER(PlacementRecord, machine) },
        { "moved", MEMBER(PlacementRecord, moved_s) },
        { "previous", MEMBER(PlacementRecord, previous) },
        { "reason", MEMBER(PlacementRecord, reason) },
        { "restartDue", MEMBER(PlacementRecord, is_restart_due) },
        { "return", MEMBER(PlacementRecord, is_return) },
        { "sharesHostname", MEMBER(PlacementRecord, shares_hostname) },
        { "why", MEMBER(PlacementRecord, why) },
};
const Schema placement_record_schema = { SCHEMA(PlacementRecord, placement_fields),
                                         .finish = placement_finish };

int placement_record_assign(const PlacementRecord *record, PlacementRecord *to) {
        PlacementRecord copy;
        int r = placement_record_copy(record, &copy);

        if (r < 0)
                return r;
        placement_record_done(to);
        *to = copy;
        return 0;
}

/* state/ */

static int state_finish(void *value, Diag *) {
        StateRecord *record = value;

        record->is_differing |= health_reason_is_differs(record->waits);
        /* A state that 2.4.0 has stored says this only by its words. */
        record->is_observed |= record->why && (begins_with(record->why, HEALTH_CHECK_REASON) ||
                                               begins_with(record->why, ENDPOINT_REASON) ||
                                               begins_with(record->why, NAMES_REASON));
        return 0;
}

static const Field state_fields[] = {
        { "active", MEMBER(StateRecord, active), FIELD_NOT_NULL },
        { "after", MEMBER(StateRecord, relations.after) },
        { "before", MEMBER(StateRecord, relations.before) },
        { "closedPort", MEMBER(StateRecord, has_closed_port) },
        { "dataMissing", MEMBER(StateRecord, is_data_missing) },
        { "dataWarning", MEMBER(StateRecord, data_warning) },
        { "differs", MEMBER(StateRecord, is_differing) },
        { "due", MEMBER_WORD(StateRecord, due.state) },
        { "dueFor", MEMBER(StateRecord, due.cause) },
        { "dueSince", MEMBER(StateRecord, due.since_s) },
        { "endpoint", MEMBER(StateRecord, endpoint) },
        { "excluded", MEMBER(StateRecord, excluded) },
        { "fell", MEMBER(StateRecord, fell) },
        { "generation", MEMBER(StateRecord, generation), FIELD_ALWAYS },
        { "hadPassed", MEMBER(StateRecord, due.had_passed) },
        { "hash", MEMBER(StateRecord, hash) },
        { "load", MEMBER(StateRecord, load), FIELD_NOT_NULL },
        { "needs", MEMBER(StateRecord, relations.needs) },
        { "observed", MEMBER(StateRecord, is_observed) },
        { "provisional", MEMBER(StateRecord, is_provisional) },
        { "secrets", MEMBER(StateRecord, secrets.pins) },
        { "secretsAt", MEMBER(StateRecord, secrets.at_s) },
        { "since", offsetof(StateRecord, facts) },
        { "stale", MEMBER(StateRecord, is_stale) },
        { "state", MEMBER(StateRecord, state) },
        { "stopCause", MEMBER_WORD(StateRecord, stop_cause) },
        { "stopped", MEMBER(StateRecord, is_stopped) },
        { "stuck", MEMBER(StateRecord, is_stuck) },
        { "sub", MEMBER(StateRecord, sub), FIELD_NOT_NULL },
        { "unready", MEMBER(StateRecord, is_unready) },
        { "waitCause", MEMBER_WORD(StateRecord, wait_cause) },
        { "waits", MEMBER(StateRecord, waits) },
        { "why", MEMBER(StateRecord, why) },
};
const Schema state_record_schema = { SCHEMA(StateRecord, state_fields), .finish = state_finish,
                                     LINKS({ "due", .words = &due_words },
                                           { "since", .ops = &unit_facts_ops },
                                           { "stopCause", .words = &stop_cause_words },
                                           { "waitCause", .words = &wait_cause_words }) };

WaitCause state_record_wait_cause(const StateRecord *record) {
        if (!record->waits)
                return WAIT_CAUSE_NONE;
        return record->wait_cause ?: WAIT_CAUSE_OTHER;
}

const char *state_record_reason(const StateRecord *record) {
        return record->why ? record->why : record->waits;
}

/* endpoint/ */

static int endpoint_finish(void *value, Diag *diag) {
        const EndpointRecord *record = value;

        if (!address_is_numeric(record->address))
                return diag_set(diag, -EBADMSG, "\"address\" must be an IP address");
        if (record->local_address && !address_is_numeric(record->local_address))
                return diag_set(diag, -EBADMSG, "\"localAddress\" must be an IP address");
        for (size_t i = 0; i < record->n_ports; i++)
                if (record->ports[i].number == 0 || record->ports[i].number > UINT16_MAX)
                        return diag_set(diag, -EBADMSG, "\"port\" must be from 1 to 65535");
        return 0;
}

static const Field port_fields[] = {
        { "localPort", MEMBER(PortRecord, local_number), .max = UINT16_MAX },
        { "name", MEMBER(PortRecord, name) },
        { "port", MEMBER(PortRecord, number), FIELD_ALWAYS, .max = UINT16_MAX + 1 },
        { "udp", MEMBER(PortRecord, is_udp) },
};
const Schema port_record_schema = { SCHEMA(PortRecord, port_fields), "a port" };

static const Field endpoint_fields[] = {
        { "address", MEMBER(EndpointRecord, address), FIELD_REQUIRED },
        { "container", MEMBER(EndpointRecord, is_container) },
        { "hostname", MEMBER(EndpointRecord, hostname) },
        { "localAddress", MEMBER(EndpointRecord, local_address) },
        { "networks", MEMBER(EndpointRecord, networks) },
        { "ports", MEMBER_ARRAY(EndpointRecord, ports, n_ports), .max = ENDPOINT_PORTS_MAX },
        { "routes", MEMBER_ARRAY(EndpointRecord, routes.items, routes.n_items) },
        { "silent", MEMBER(EndpointRecord, is_silent) },
};
const Schema endpoint_record_schema = { SCHEMA(EndpointRecord, endpoint_fields),
                                        .finish = endpoint_finish,
                                        LINKS({ "ports", .element = &port_record_schema },
                                              { "routes", .element = &domain_claim_schema }) };

static uint64_t digest_text(uint64_t digest, const char *text) {
        return text_digest(digest, text ?: "", strlen(text ?: "") + 1);
}

uint64_t endpoint_record_digest(const EndpointRecord *record) {
        uint64_t digest = digest_text(digest_text(1 + record->is_container, record->address),
                                      record->hostname);

        FOREACH_IN_ARRAY (const PortRecord, port, record->ports, record->n_ports) {
                const uint8_t bytes[] = { (uint8_t)(port->number >> 8), (uint8_t)port->number,
                                          port->is_udp };

                digest = digest_text(text_digest(digest, bytes, sizeof(bytes)), port->name);
        }
        if (record->local_address)
                digest = digest_text(digest, record->local_address);
        FOREACH_IN_ARRAY (const DomainClaim, route, record->routes.items, record->routes.n_items)
                digest = digest_text(digest_text(digest, route->domain), route->target);
        for (size_t i = 0; i < record->networks.n_items; i++)
                digest = digest_text(digest, record->networks.items[i]);
        if (record->is_silent)
                digest = digest_text(digest, "silent");
        return digest >> 12 ?: 1;
}

bool endpoint_record_is_local(const EndpointRecord *record) {
        return streq_optional(record->local_address, record->address);
}

/* span/ */

static int span_finish(void *value, Diag *diag) {
        if (((const SpanRecord *)value)->number >= SPAN_NETWORKS_MAX)
                return diag_set(diag, -EBADMSG, "\"number\" must be below %d", SPAN_NETWORKS_MAX);
        return 0;
}

static const Field span_fields[] = { { "number", MEMBER(SpanRecord, number), FIELD_ALWAYS } };
const Schema span_record_schema = { SCHEMA(SpanRecord, span_fields), .finish = span_finish };

/* hold/ and held/ */

static const Field lock_fields[] = {
        { "machine", MEMBER(LockRecord, machine), FIELD_REQUIRED },
        { "name", MEMBER(LockRecord, name) },
        { "stop", MEMBER(LockRecord, stop_s), FIELD_ALWAYS },
};
const Schema lock_record_schema = { SCHEMA(LockRecord, lock_fields) };

/* job/ */

static const Field job_fields[] = {
        { "bootID", MEMBER(JobRecord, boot_id) },
        { "ended", MEMBER(JobRecord, has_ended) },
        { "generation", MEMBER(JobRecord, generation), FIELD_ALWAYS },
        { "last", MEMBER(JobRecord, last_us) },
        { "machine", MEMBER(JobRecord, machine), FIELD_REQUIRED },
        { "name", MEMBER(JobRecord, name) },
        { "timedOut", MEMBER(JobRecord, has_timed_out) },
        { "unfired", MEMBER(JobRecord, is_unfired) },
};
const Schema job_record_schema = { SCHEMA(JobRecord, job_fields) };

/* tries/ */

static int tries_finish(void *value, Diag *diag) {
        const TriesRecord *record = value;

        if (record->machines.n_items > TRIES_ELSEWHERE + 1)
                return diag_set(diag, -EBADMSG, "it names more than %d machines",
                                TRIES_ELSEWHERE + 1);
        return 0;
}

static const Field tries_fields[] = {
        { "generation", MEMBER(TriesRecord, generation), FIELD_ALWAYS },
        { "machines", MEMBER(TriesRecord, machines), FIELD_ALWAYS },
        { "names", MEMBER(TriesRecord, names) },
};
const Schema tries_record_schema = { SCHEMA(TriesRecord, tries_fields), .finish = tries_finish };

/* started/ */

static const Field started_fields[] = { { "files", MEMBER(StartedRecord, files), FIELD_ALWAYS },
                                        { "images", MEMBER(StartedRecord, images) } };
const Schema started_record_schema = { SCHEMA(StartedRecord, started_fields) };

/* set/ */

static bool unit_name_is_valid(const char *name) {
        return unit_name_check(name, NULL) == 0;
}

static int check_unit(const char *key, const char *name, Diag *diag) {
        if (!unit_name_is_valid(name))
                return diag_set(diag, -EBADMSG, "\"%s\" has an invalid unit name", key);
        return 0;
}

int field_check_units(const char *key, const StrList *names, Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                r = check_unit(key, names->items[i], diag);
        return r;
}

static int set_finish(void *value, Diag *diag) {
        const SetRecord *record = value;
        int r = 0;

        if (record->by && strlen(record->by) > VERSION_BY_MAX_BYTES)
                return diag_set(diag, -EBADMSG, "\"by\" is longer than %d bytes",
                                VERSION_BY_MAX_BYTES);
        for (size_t i = 0; r == 0 && i < record->n_changed; i++)
                r = check_unit("changed", record->changed[i].unit, diag);
        if (r == 0)
                r = field_check_units("created", &record->created, diag);
        return r < 0 ? r : field_check_units("pruned", &record->pruned, diag);
}

static const Field change_fields[] = {
        { "former", MEMBER(SetChange, former), FIELD_REQUIRED },
        { "unit", MEMBER(SetChange, unit), FIELD_REQUIRED },
};
static const Schema change_schema = { SCHEMA(SetChange, change_fields), "a change" };

static const Field set_fields[] = {
        { "at", MEMBER(SetRecord, at_s) },
        { "by", MEMBER(SetRecord, by) },
        { "changed", MEMBER_ARRAY(SetRecord, changed, n_changed) },
        { "created", MEMBER(SetRecord, created) },
        { "folder", MEMBER(SetRecord, folder) },
        { "pruned", MEMBER(SetRecord, pruned) },
        { "release", MEMBER(SetRecord, release) },
};
const Schema set_record_schema = { SCHEMA(SetRecord, set_fields), .finish = set_finish,
                                   LINKS({ "changed", .element = &change_schema }) };

/* secret/ and current/ */

static const Field secret_fields[] = {
        { "at", MEMBER(SecretRecord, at_s) },
        { "by", MEMBER(SecretRecord, by) },
        { "data", MEMBER(SecretRecord, data), FIELD_REQUIRED },
        { "key", MEMBER(SecretRecord, key), FIELD_REQUIRED },
};
const Schema secret_record_schema = { SCHEMA(SecretRecord, secret_fields) };

bool secret_record_version_is_valid(const char *text) {
        return number_parse(text) > 0;
}

static int current_finish(void *value, Diag *diag) {
        const CurrentRecord *record = value;

        return record->version > 0 ? 0 : diag_set(diag, -EBADMSG, "\"version\" is missing");
}

static const Field current_fields[] = {
        { "former", MEMBER(CurrentRecord, former) },
        { "version", MEMBER(CurrentRecord, version) },
};
const Schema current_record_schema = { SCHEMA(CurrentRecord, current_fields),
                                       .finish = current_finish };

/* engine/leader */

static const Field leader_fields[] = {
        { "epoch", MEMBER(LeaderRecord, epoch), FIELD_ALWAYS },
        { "machine", MEMBER(LeaderRecord, machine), FIELD_REQUIRED },
        { "standby", MEMBER(LeaderRecord, standby) },
        { "ttl", MEMBER(LeaderRecord, ttl_s) },
};
const Schema leader_record_schema = { SCHEMA(LeaderRecord, leader_fields) };

/* engine/brake and evict/ */

static const Field pause_fields[] = {
        { "limit", MEMBER(PauseRecord, limit), FIELD_ALWAYS },
        { "machines", MEMBER_ARRAY(PauseRecord, machines, n_machines) },
        { "more", MEMBER(PauseRecord, n_more) },
        { "since", MEMBER(PauseRecord, since_s), FIELD_ALWAYS },
};
const Schema pause_record_schema = { SCHEMA(PauseRecord, pause_fields),
                                     LINKS({ "machines", .element = &machine_schema }) };

int pause_record_shorten(PauseRecord *record) {
        _cleanup_(buf_done) Buf buf = buf_make(PAUSE_RECORD_MAX_BYTES);
        int r = schema_append(&pause_record_schema, record, &buf);

        if (r != -ENOBUFS)
                return r;

        for (size_t i = 0; i < record->n_machines; i++)
                record->machines[i].metadata = record->machines[i].facts = (Metadata){ 0 };
        while ((r = schema_append(&pause_record_schema, record, &buf)) == -ENOBUFS) {
                record->n_more += record->n_machines - record->n_machines / 2;
                record->n_machines /= 2;
        }
        return r;
}

static const Field evict_fields[] = { { "asked", MEMBER(EvictRecord, asked_s), FIELD_ALWAYS } };
const Schema evict_record_schema = { SCHEMA(EvictRecord, evict_fields) };

/* reboot/ */

static const FieldWord stages[_REBOOT_STAGE_MAX] = {
        [REBOOT_NONE] = "none",       [REBOOT_ASKED] = "asked", [REBOOT_READY] = "ready",
        [REBOOT_REFUSED] = "refused", [REBOOT_DUE] = "due",     [REBOOT_DOWN] = "down",
        [REBOOT_BACK] = "back",
};
static const FieldWords stage_words = { stages, _REBOOT_STAGE_MAX, "is not a stage of a reboot" };

static const Field reboot_fields[] = {
        { "asked", MEMBER(RebootRecord, asked_s) },
        { "bootID", MEMBER(RebootRecord, boot_id) },
        { "by", MEMBER(RebootRecord, by) },
        { "hostname", MEMBER(RebootRecord, hostname) },
        { "needed", MEMBER(RebootRecord, is_needed) },
        { "stage", MEMBER_WORD(RebootRecord, stage), FIELD_ALWAYS },
        { "store", MEMBER(RebootRecord, has_store) },
        { "units", MEMBER(RebootRecord, units) },
        { "why", MEMBER(RebootRecord, why) },
};
const Schema reboot_record_schema = { SCHEMA(RebootRecord, reboot_fields),
                                      LINKS({ "stage", .words = &stage_words }) };

/* checkup/ask and report/ */

static const Field doctor_fields[] = {
        { "machine", MEMBER(DoctorRecord, machine) },
        { "memory", MEMBER(DoctorRecord, wants_memory) },
        { "quick", MEMBER(DoctorRecord, is_quick) },
        { "rings", MEMBER(DoctorRecord, notify) },
        { "spreadMs", MEMBER(DoctorRecord, spread_ms) },
};
const Schema doctor_record_schema = { SCHEMA(DoctorRecord, doctor_fields) };

static const Field report_fields[] = {
        { "access", MEMBER(ReportRecord, access) },
        { "accessFault", MEMBER(ReportRecord, access_fault) },
        { "address", MEMBER(ReportRecord, address) },
        { "asked", MEMBER(ReportRecord, asked), FIELD_ALWAYS },
        { "backup", MEMBER(ReportRecord, backup_s) },
        { "backupFault", MEMBER(ReportRecord, backup_fault) },
        { "backupMaker", MEMBER(ReportRecord, makes_backups) },
        { "backupShared", MEMBER(ReportRecord, shares_backups) },
        { "certificate", MEMBER(ReportRecord, certificate) },
        { "diskPercent", MEMBER(ReportRecord, disk_percent) },
        { "entryFaults", MEMBER(ReportRecord, entry_faults) },
        { "expires", MEMBER(ReportRecord, expires_s) },
        { "hostLost", MEMBER(ReportRecord, is_host_lost) },
        { "hostname", MEMBER(ReportRecord, hostname) },
        { "known", MEMBER(ReportRecord, n_known) },
        { "lacksAddress", MEMBER(ReportRecord, lacks_address) },
        { "late", MEMBER(ReportRecord, n_late), FIELD_ALWAYS },
        { "memory", MEMBER_ARRAY(ReportRecord, memory.items, memory.n_items) },
        { "openStore", MEMBER(ReportRecord, open_store) },
        { "resolverFault", MEMBER(ReportRecord, resolver_fault) },
        { "stateFault", MEMBER(ReportRecord, state_fault) },
        { "stateRemedy", MEMBER(ReportRecord, state_remedy) },
        { "store", MEMBER(ReportRecord, store) },
        { "storeVersion", MEMBER(ReportRecord, store_version) },
        { "units", MEMBER(ReportRecord, n_units), FIELD_ALWAYS },
        { "unplaced", MEMBER(ReportRecord, n_unplaced) },
        { "unplacedUnits", MEMBER(ReportRecord, unplaced) },
        { "version", MEMBER(ReportRecord, version) },
        { "view", MEMBER(ReportRecord, has_view) },
        { "waitedMs", MEMBER(ReportRecord, waited_ms) },
        { "wallMs", MEMBER(ReportRecord, wall_ms), FIELD_ALWAYS },
        { "why", MEMBER(ReportRecord, why) },
};
const Schema report_record_schema = { SCHEMA(ReportRecord, report_fields),
                                      LINKS({ "memory", .element = &usage_schema }) };

/* closed, awaited/ and origin */

static const Field closed_fields[] = { { "why", MEMBER(ClosedRecord, why), FIELD_REQUIRED } };
const Schema closed_record_schema = { SCHEMA(ClosedRecord, closed_fields) };

static const Field awaited_fields[] = { { "hostname", MEMBER(AwaitedRecord, hostname) } };
const Schema awaited_record_schema = { SCHEMA(AwaitedRecord, awaited_fields) };

/* Revisions are added to this number, and the sum must not overflow. */
static int origin_finish(void *value, Diag *diag) {
        const OriginRecord *record = value;

        if (record->revision > INT64_MAX / 2)
                return diag_set(diag, -EBADMSG, "\"revision\" is larger than any store's");
        return 0;
}

static const Field origin_fields[] = {
        { "revision", MEMBER(OriginRecord, revision), FIELD_ALWAYS },
};
const Schema origin_record_schema = { SCHEMA(OriginRecord, origin_fields),
                                      .finish = origin_finish };

/* The table of kinds */

static bool is_hexadecimal(const char *text) {
        return *text && strspn(text, "0123456789abcdef") == strlen(text);
}

static bool is_slot(const char *text) {
        return strlen(text) == REMOVED_SLOT_BYTES - 1 && is_hexadecimal(text);
}

static bool is_verb(const char *text) {
        return operation_verb_from_string(text) >= 0;
}

static bool is_peer(const char *text) {
        return peer_number(text) > 0;
}

static const RecordFormat formats[_RECORD_KIND_MAX] = {
        [RECORD_AWAITED] = { "awaited/", RECORD_HAS_MACHINE, NULL, &awaited_record_schema },
        [RECORD_DOCTOR] = { "checkup/ask", RECORD_IS_LOCAL, NULL, &doctor_record_schema },
        [RECORD_CLOSED] = { "closed", RECORD_IS_LOCAL, NULL, &closed_record_schema },
        [RECORD_CLUSTER] = { "cluster", 0, NULL, &cluster_record_schema },
        [RECORD_CURRENT] = { "current/", 0, secret_name_is_valid, &current_record_schema },
        [RECORD_DATA] = { "data/", 0, unit_name_is_valid, &data_record_schema },
        [RECORD_DOMAINS] = { "domains/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid,
                             &domains_record_schema },
        [RECORD_ENDPOINT] = { "endpoint/", RECORD_HAS_DNS_NAME | RECORD_HAS_MACHINE,
                              unit_name_is_valid, &endpoint_record_schema },
        [RECORD_PAUSE] = { "engine/brake", 0, NULL, &pause_record_schema },
        [RECORD_LEADER] = { "engine/leader", RECORD_IS_LOCAL, NULL, &leader_record_schema },
        [RECORD_SET_INDEX] = { "engine/sets", RECORD_IS_LOCAL },
        [RECORD_EVICT] = { "evict/", RECORD_HAS_MACHINE, NULL, &evict_record_schema },
        [RECORD_FILE] = { "file/", RECORD_IS_FILE, unit_hash_is_valid },
        [RECORD_OWN_LOCK] = { "held/", RECORD_HAS_MACHINE, unit_name_is_valid,
                              &lock_record_schema },
        [RECORD_BATCH] = { "history/batch/", 0, history_number_is_valid },
        [RECORD_HEAD] = { "history/head", 0, NULL, &history_head_record_schema },
        [RECORD_INDEX] = { "history/index/", 0, history_number_is_valid,
                           &history_index_record_schema },
        [RECORD_LOCK] = { "hold/", 0, unit_name_is_valid, &lock_record_schema },
        [RECORD_IN_SET] = { "in-set/", RECORD_HAS_MACHINE | RECORD_IS_LOCAL, unit_name_is_valid },
        [RECORD_JOB] = { "job/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid, &job_record_schema },
        [RECORD_BLOB] = { "kept/", RECORD_IS_FILE, unit_hash_is_valid },
        [RECORD_KEY] = { "key/", 0, fingerprint_is_valid, &key_record_schema },
        [RECORD_MACHINE] = { "machine/", RECORD_HAS_MACHINE, NULL, &machine_record_schema },
        [RECORD_METADATA] = { "metadata/", RECORD_HAS_MACHINE, NULL, &metadata_record_schema },
        [RECORD_MONITOR] = { "monitor", RECORD_IS_LOCAL, NULL, &monitor_record_schema },
        [RECORD_NETWORK] = { "network", 0, NULL, &network_record_schema },
        [RECORD_OPERATION] = { "order/", RECORD_HAS_MACHINE, is_verb, &operation_record_schema },
        [RECORD_ORIGIN] = { "origin", RECORD_IS_LOCAL, NULL, &origin_record_schema },
        [RECORD_PEER] = { "peer/", 0, is_peer, &peer_record_schema },
        [RECORD_PLACEMENT] = { "placement/", 0, unit_name_is_valid, &placement_record_schema },
        [RECORD_PROGRESS] = { "progress/", RECORD_HAS_MACHINE | RECORD_IS_LOCAL, is_verb,
                              &progress_record_schema },
        [RECORD_REBOOT] = { "reboot/", RECORD_HAS_MACHINE, NULL, &reboot_record_schema },
        [RECORD_RELEASE] = { "release/", RECORD_HAS_MACHINE, secret_record_version_is_valid,
                             &release_record_schema },
        [RECORD_RELEASES] = { "releases/", 0, unit_set_is_valid, &releases_record_schema },
        [RECORD_REMOVED] = { "removed/", 0, is_slot, &removed_record_schema },
        [RECORD_REPORT] = { "report/", RECORD_HAS_MACHINE | RECORD_IS_LOCAL, is_hexadecimal,
                            &report_record_schema },
        [RECORD_SCHEDULE] = { "schedule/", RECORD_HAS_MACHINE, unit_name_is_valid,
                              &schedule_record_schema },
        [RECORD_SECRET] = { "secret/", RECORD_HAS_MACHINE, secret_record_version_is_valid,
                            &secret_record_schema },
        [RECORD_SET] = { "set/", 0, unit_set_is_valid, &set_record_schema },
        [RECORD_SPAN] = { "span/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid, &span_record_schema },
        [RECORD_STARTED] = { "started/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid,
                             &started_record_schema },
        [RECORD_STATE] = { "state/", RECORD_HAS_MACHINE, unit_name_is_valid, &state_record_schema },
        [RECORD_TOKEN] = { "token/", 0, token_id_is_valid, &token_record_schema },
        [RECORD_TRANSFER] = { "transfer/", RECORD_IS_LOCAL, transfer_id_is_valid,
                              &transfer_record_schema },
        [RECORD_TRIES] = { "tries/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid,
                           &tries_record_schema },
        [RECORD_TUNNEL] = { "tunnel/", RECORD_HAS_MACHINE | RECORD_IS_LOCAL, NULL,
                            &tunnel_record_schema },
        [RECORD_UNIT] = { "unit/", 0, unit_name_is_valid, &unit_record_schema },
        [RECORD_UPDATE] = { "update/", 0, secret_record_version_is_valid, &update_record_schema },
        [RECORD_VERSIONS] = { "versions/", RECORD_ENDS_WITH_UNIT, unit_name_is_valid,
                              &versions_record_schema },
};

const RecordFormat *record_format(RecordKind kind) {
        assert(kind < _RECORD_KIND_MAX);
        /* Check that the kind has a row, and that its word leaves room for the NUL. */
        assert(formats[kind].word[0] && !formats[kind].word[sizeof(formats->word) - 1]);

        return &formats[kind];
}

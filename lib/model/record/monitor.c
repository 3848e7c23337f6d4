/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/monitor.h"

#include "lib/model/json/fields.h"

static const FieldWord kinds[_FINDING_KIND_MAX] = {
        [FINDING_OTHER] = "other",       [FINDING_NO_STORE] = "no-store",
        [FINDING_STORE] = "store",       [FINDING_MACHINE] = "machine",
        [FINDING_SERVICE] = "service",   [FINDING_UPDATE] = "update",
        [FINDING_BACKUP] = "backup",     [FINDING_CERTIFICATE] = "certificate",
        [FINDING_ENTRY] = "entry",       [FINDING_MORE] = "more",
        [FINDING_TOGETHER] = "together", [FINDING_NETWORK] = "network",
};
const FieldWords finding_kind_words = { kinds, _FINDING_KIND_MAX };

const char *finding_kind_to_string(FindingKind kind) {
        return kinds[kind];
}

static const FieldWord phases[_ALERT_PHASE_MAX] = {
        [ALERT_PENDING] = "pending", [ALERT_DUE] = "due",       [ALERT_TOLD] = "told",
        [ALERT_OVER] = "over",       [ALERT_MISSED] = "missed", [ALERT_CLOSED] = "closed",
};
static const FieldWords phase_words = { phases, _ALERT_PHASE_MAX };

static const Field alert_fields[] = {
        { "absentMs", MEMBER(Alert, absent_ms) },
        { "id", MEMBER(Alert, id), FIELD_REQUIRED },
        { "kind", MEMBER_WORD(Alert, kind) },
        { "name", MEMBER(Alert, name) },
        { "number", MEMBER(Alert, number) },
        { "phase", MEMBER_WORD(Alert, phase) },
        { "plannedMs", MEMBER(Alert, planned_ms) },
        { "presentMs", MEMBER(Alert, present_ms) },
        { "remedy", MEMBER(Alert, remedy) },
        { "returns", MEMBER(Alert, n_returns) },
        { "set", MEMBER(Alert, set) },
        { "subject", MEMBER(Alert, subject) },
        { "what", MEMBER(Alert, what), FIELD_REQUIRED },
};
const Schema alert_schema = { SCHEMA(Alert, alert_fields), "an alert",
                              LINKS({ "kind", .words = &finding_kind_words },
                                    { "phase", .words = &phase_words }) };

static const Field monitor_fields[] = {
        { "alerts", MEMBER_ARRAY(MonitorRecord, alerts, n_alerts) },
        { "patienceMs", MEMBER(MonitorRecord, patience_ms) },
        { "quietMs", MEMBER(MonitorRecord, quiet_ms) },
        { "serial", MEMBER(MonitorRecord, serial), FIELD_ALWAYS },
};
const Schema monitor_record_schema = { SCHEMA(MonitorRecord, monitor_fields),
                                       LINKS({ "alerts", .element = &alert_schema }) };

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleet-monitor remembers of the findings of doctor runs (docs/guides/watching.md). */

#include <stdint.h>

#include "lib/model/json/schema.h"

/* The findings that are worth an alert. Records have the words, so the order may change. */
typedef enum FindingKind {
        FINDING_OTHER,    /* no alert */
        FINDING_NO_STORE, /* the store is out of reach, so nothing else was checked */
        FINDING_STORE,
        FINDING_MACHINE,
        FINDING_SERVICE,
        FINDING_UPDATE,
        FINDING_BACKUP,
        FINDING_CERTIFICATE,
        FINDING_ENTRY,
        FINDING_NETWORK,
        FINDING_MORE,     /* a check has more findings than it lists */
        FINDING_TOGETHER, /* the two monitors share a machine, although there is another */
        _FINDING_KIND_MAX,
} FindingKind;

/* The word for a kind, and all words, for schemas. Static. */
const char *finding_kind_to_string(FindingKind kind);
extern const struct FieldWords finding_kind_words;

/* The two units of units/monitor. */
#define MONITOR_FIRST  "monitor@1.service"
#define MONITOR_SECOND "monitor@2.service"

/* How far an alert has come; programs/monitor/alerts.h has the transitions. */
typedef enum AlertPhase {
        ALERT_PENDING, /* the problem has not lasted long enough */
        ALERT_DUE,     /* it has, and no message has been delivered */
        ALERT_TOLD,
        ALERT_OVER,   /* the all-clear is due */
        ALERT_MISSED, /* it has ended before any message could be delivered */
        ALERT_CLOSED, /* it is only remembered, in case it returns */
        _ALERT_PHASE_MAX,
} AlertPhase;

/* A problem. It holds durations and no points in time, so the machines' clocks need not agree. */
typedef struct Alert {
        const char *id; /* this and the next six members are as in Finding */
        const char *subject, *name, *set, *what, *remedy;
        FindingKind kind;
        AlertPhase phase;
        uint32_t number;     /* the sum of Finding.number when the problem became due */
        uint32_t present_ms; /* how long it has been found since the last message */
        uint32_t planned_ms; /* the same, during planned changes */
        uint32_t absent_ms;  /* since it was last found */
        uint32_t n_returns;  /* how often it has come back soon after its all-clear */
} Alert;
DECLARE_RECORD(Alert, alert)

/* The record `monitor`. Written by the API for the monitor that is on duty. */
typedef struct MonitorRecord {
        uint64_t serial;      /* counts the writes; 0 = there is no record */
        uint32_t patience_ms; /* without a write in this time, the other monitor takes over */
        uint32_t quiet_ms;    /* until the next message may be sent */
        Alert *alerts;        /* owned array */
        size_t n_alerts;
} MonitorRecord;
DECLARE_RECORD(MonitorRecord, monitor_record)

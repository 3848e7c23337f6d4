/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/monitor/alerts.h"

#include <sys/param.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"

enum {
        RETURNS_MAX = 3,
        PENDING_DELAYS = 3, /* brief problems add up unless they are this far apart */
};

/* What an observation says about one alert. */
typedef struct Sighting {
        const Finding *last; /* NULL if it was not found */
        uint32_t number;
} Sighting;

static uint32_t later(uint32_t ms, uint32_t elapsed_ms) {
        return (uint32_t)MIN((uint64_t)ms + elapsed_ms, UINT32_MAX);
}

static Alert *find(const MonitorRecord *record, const char *id) {
        FOREACH_IN_ARRAY (Alert, alert, record->alerts, record->n_alerts)
                if (streq(alert->id, id))
                        return alert;
        return NULL;
}

static Sighting sight(const DoctorOutcome *outcome, const Alert *alert) {
        Sighting sighting = { 0 };

        FOREACH_IN_ARRAY (const Finding, finding, outcome->findings, outcome->n_findings)
                if (streq_optional(finding->id, alert->id))
                        sighting = (Sighting){ finding, sighting.number + finding->number };
        return sighting;
}

/* Might the problem still be there, although it was not found? */
static bool is_hidden(const DoctorOutcome *outcome, const Alert *alert) {
        FOREACH_IN_ARRAY (const Finding, finding, outcome->findings, outcome->n_findings)
                if (finding->kind == FINDING_NO_STORE ||
                    (finding->kind == FINDING_MORE && alert->kind != FINDING_NO_STORE &&
                     alert->kind != FINDING_STORE && alert->kind != FINDING_MACHINE) ||
                    (finding->kind == FINDING_MACHINE && alert->subject &&
                     streq_optional(finding->subject, alert->subject)))
                        return true;
        return false;
}

static int replace(const char **text, const char *by) {
        char *copy = by ? strndup(by, ALERT_TEXT_MAX_BYTES) : NULL;

        if (by && !copy)
                return -ENOMEM;
        if (copy)
                copy[strlen(copy) - utf8_unfinished_bytes(copy, strlen(copy))] = '\0';
        free_text(*text);
        *text = copy;
        return 0;
}

static int describe(Alert *alert, const Finding *finding) {
        return replace(&alert->subject, finding->subject) ?: replace(&alert->name, finding->name ?: alert->name)
                       ?: replace(&alert->set, finding->set) ?: replace(&alert->what, finding->what)
                       ?: replace(&alert->remedy, finding->remedy);
}

/* A failed update is a fact, and does not pass by itself. */
static uint64_t grace_ms(FindingKind kind, uint64_t delay_ms) {
        if (kind == FINDING_UPDATE)
                return 0;
        return kind == FINDING_ENTRY ? ALERTS_ENTRY_DELAYS * delay_ms : delay_ms;
}

/* How long the problem must be gone: 1, 3, 9 or 27 delays. */
static uint64_t hold_ms(const Alert *alert, uint64_t delay_ms) {
        for (uint32_t i = 0; i < MIN(alert->n_returns, RETURNS_MAX); i++)
                delay_ms *= 3;
        return delay_ms;
}

static int step_present(Alert *alert, Sighting sighting, const Observation *observation,
                        uint64_t delay_ms) {
        const bool is_planned = sighting.last->is_planned ||
                                (alert->kind == FINDING_NO_STORE && observation->expects_reboot);
        uint32_t *lasted_ms = is_planned ? &alert->planned_ms : &alert->present_ms;

        alert->absent_ms = 0;
        if (alert->phase == ALERT_OVER)
                alert->phase = ALERT_TOLD;
        else if (alert->phase == ALERT_MISSED)
                alert->phase = ALERT_DUE;
        else if (alert->phase == ALERT_CLOSED) {
                alert->phase = ALERT_PENDING;
                alert->present_ms = alert->planned_ms = 0;
        } else
                *lasted_ms = later(*lasted_ms, observation->elapsed_ms);

        if (alert->phase == ALERT_TOLD && sighting.number <= alert->number) {
                alert->present_ms = alert->planned_ms = 0;
                return 0;
        }
        if (alert->present_ms >= grace_ms(alert->kind, delay_ms) ||
            alert->planned_ms >= ALERTS_PLANNED_DELAYS * delay_ms) {
                alert->phase = ALERT_DUE;
                alert->number = sighting.number;
        }
        return describe(alert, sighting.last);
}

/* Returns false if the alert is to be forgotten. */
static bool step_absent(Alert *alert, uint32_t elapsed_ms, uint64_t delay_ms) {
        alert->absent_ms = later(alert->absent_ms, elapsed_ms);
        if (alert->phase == ALERT_CLOSED)
                return alert->absent_ms < ALERTS_MEMORY_DELAYS * delay_ms;
        if (alert->absent_ms < hold_ms(alert, delay_ms))
                return true;
        if (alert->phase == ALERT_TOLD)
                alert->phase = ALERT_OVER;
        else if (alert->phase == ALERT_DUE)
                alert->phase = ALERT_MISSED;
        else if (alert->phase == ALERT_PENDING && alert->absent_ms >= PENDING_DELAYS * delay_ms) {
                alert->phase = ALERT_CLOSED;
                return alert->n_returns > 0;
        }
        return true;
}

static void forget(MonitorRecord *record, size_t i) {
        alert_done(&record->alerts[i]);
        ARRAY_REMOVE(record->alerts, record->n_alerts, i);
}

/* Is there room for another alert of this kind, if necessary in place of a closed one? */
static bool make_room(MonitorRecord *record, FindingKind kind) {
        size_t n = 0, i_closed = SIZE_MAX;

        for (size_t i = 0; i < record->n_alerts; i++)
                if (record->alerts[i].kind == kind) {
                        n++;
                        i_closed = record->alerts[i].phase == ALERT_CLOSED ? i : i_closed;
                }
        if (n >= ALERTS_OF_KIND_MAX && i_closed != SIZE_MAX)
                forget(record, i_closed);
        return n < ALERTS_OF_KIND_MAX || i_closed != SIZE_MAX;
}

static int append(MonitorRecord *record, const Alert *alert) {
        Alert copy;

        if (alert_copy(alert, &copy) < 0)
                return -ENOMEM;
        if (!ARRAY_APPEND(record->alerts, record->n_alerts)) {
                alert_done(&copy);
                return -ENOMEM;
        }
        record->alerts[record->n_alerts - 1] = copy;
        return 0;
}

int alerts_observe(MonitorRecord *record, const Observation *observation, uint32_t delay_ms) {
        const DoctorOutcome *outcome = observation->outcome;
        int r = 0;

        record->quiet_ms -= MIN(record->quiet_ms, observation->elapsed_ms);
        FOREACH_IN_ARRAY (const Finding, finding, outcome->findings, outcome->n_findings)
                if (r == 0 && finding->id && finding->kind != FINDING_TOGETHER &&
                    !find(record, finding->id) && make_room(record, finding->kind))
                        r = append(record,
                                   &(Alert){ finding->id, .what = finding->what,
                                             .kind = finding->kind, .phase = ALERT_CLOSED });

        for (size_t i = record->n_alerts; r == 0 && i-- > 0;) {
                Alert *alert = &record->alerts[i];
                const Sighting sighting = sight(outcome, alert);

                if (sighting.last)
                        r = step_present(alert, sighting, observation, delay_ms);
                else if (!is_hidden(outcome, alert) &&
                         !step_absent(alert, observation->elapsed_ms, delay_ms))
                        forget(record, i);
        }
        return r;
}

bool alerts_have_message(const MonitorRecord *record) {
        FOREACH_IN_ARRAY (const Alert, alert, record->alerts, record->n_alerts)
                if (alert_is_news(alert))
                        return record->quiet_ms == 0;
        return false;
}

void alerts_delivered(MonitorRecord *record, uint32_t delay_ms) {
        record->quiet_ms = delay_ms;
        FOREACH_IN_ARRAY (Alert, alert, record->alerts, record->n_alerts) {
                if (!alert_is_news(alert))
                        continue;
                alert->present_ms = alert->planned_ms = 0;
                alert->n_returns += alert->phase != ALERT_DUE;
                alert->phase = alert->phase == ALERT_DUE ? ALERT_TOLD : ALERT_CLOSED;
        }
}

static bool awaits_all_clear(const Alert *alert) {
        return alert->phase == ALERT_TOLD || alert->phase == ALERT_OVER;
}

int alerts_merge(MonitorRecord *record, const MonitorRecord *own) {
        int n_changed = 0;

        FOREACH_IN_ARRAY (const Alert, alert, own->alerts, own->n_alerts) {
                const Alert *known = find(record, alert->id);

                if ((alert->kind != FINDING_NO_STORE && alert->kind != FINDING_STORE) ||
                    !awaits_all_clear(alert) || (known && awaits_all_clear(known)))
                        continue;
                if (known)
                        forget(record, (size_t)(known - record->alerts));
                if (append(record, alert) < 0)
                        return -ENOMEM;
                n_changed++;
        }
        return n_changed > 0;
}

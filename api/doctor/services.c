/* SPDX-License-Identifier: Apache-2.0 */

/* Sums up what a doctor run has found about units, for alerts: a service is worth one only if none of
 * its copies is healthy. Pure. */

#include "api/doctor/checks.h"
#include "lib/base/text.h"
#include "lib/model/entity/service.h"

enum {
        LOOP_RESTARTS = 3,
        LOOP_RUN_MAX_S = 60,
        LOOP_SLACK_S = 10,
        AHEAD_MAX_S = 300, /* a later crash than this tells only of a wrong clock */
};

/* The launched units of a service, other than jobs. */
typedef struct Service {
        HashNode node;
        const DoctorUnit *unit;       /* the first by name */
        const DoctorSet *set;         /* or NULL */
        const DoctorAssignment *copy; /* one that reports a state; or NULL */
        bool is_up, is_changing;
        char name[];
} Service;

static bool is_wanted(const DoctorView *view, const DoctorUnit *unit) {
        const DoctorFile *file = doctor_file(view, unit->record.file);

        return unit->is_known && !unit->is_bad && unit->record.desired == JOB_STATE_LAUNCHED &&
               !(file && file->is_job);
}

static bool is_changing(const DoctorView *view, const DoctorUnit *unit) {
        return unit->record.rollout || unit->placement.from || unit->has_transfer ||
               doctor_is_maintained(doctor_machine(view, unit->placement.machine));
}

/* A planned change of one unit excuses its whole set: an application fails without its database. */
static int add_unit(HashMap *services, const DoctorView *view, const DoctorUnit *unit) {
        const ServiceName name = service_name(unit->name);
        Service *service = (Service *)hash_map_get(services, name.text)
                                   ?: hash_map_put_new(services, name.text,
                                                       offsetof(Service, name));

        if (!service)
                return -ENOMEM;
        if (!service->unit || strcmp(unit->name, service->unit->name) < 0)
                service->unit = unit;
        service->set = service->set ?: unit->set;
        service->is_changing |= is_changing(view, unit);
        if (unit->set && is_changing(view, unit))
                unit->set->is_changing = true;
        return 0;
}

/* A copy that crashes after seconds is up at nearly any moment. So it counts as healthy only when it
 * has run twice as long as before its last crash. */
static bool keeps_crashing(const UnitFacts *facts, uint64_t now_s) {
        const uint64_t run_s = facts->run_ms / 1000;

        return facts->n_restarts >= LOOP_RESTARTS && unit_result_is_failure(facts->result) &&
               run_s < LOOP_RUN_MAX_S && facts->ended_s + 2 * run_s + LOOP_SLACK_S > now_s &&
               facts->ended_s < now_s + AHEAD_MAX_S;
}

static void add_copy(HashMap *services, const DoctorView *view, const DoctorAssignment *copy) {
        Service *service = (Service *)hash_map_get(services, service_name(copy->unit->name).text);

        if (!service)
                return;
        service->is_changing |= doctor_is_maintained(copy->machine);
        if (!copy->has_state)
                return;
        service->is_up |= health_is_up(health_judge(&copy->state, EXPECT_START).health) &&
                          !keeps_crashing(&copy->state.facts, view->asked_ms / 1000);
        service->copy = service->copy ?: copy;
}

static void report(Findings *findings, const DoctorView *view, const Service *service) {
        const DoctorAssignment *copy = service->copy;
        const DoctorUnit *unit = copy ? copy->unit : service->unit;
        const char *machine = unit->placement.machine;
        _cleanup_(freep) char *remedy = text_format(
                "fleetctl why '%s' has the details; %s", unit->name,
                copy ? "see also fleetctl journal, fix the cause, and fleetctl start it"
                     : "bring back or add a machine that can run it");

        if (!remedy)
                findings->error = -ENOMEM;
        findings_tag(findings,
                     (Finding){ .kind = FINDING_SERVICE,
                                .set = service->set ? service->set->name : NULL,
                                .is_planned = service->is_changing ||
                                              (service->set && service->set->is_changing) });
        if (copy)
                findings_add(findings, service->name, remedy,
                             "no copy is healthy; on machine %s: %s", copy->machine->name.text,
                             health_judge(&copy->state, EXPECT_START).why ?: copy->state.active);
        else if (machine && !doctor_is_present(view, machine))
                findings_add(findings, service->name, remedy,
                             "no copy is healthy: it waits for machine %s, which is not there",
                             findings_name(view, machine).text);
        else
                findings_add(findings, service->name, remedy, "no copy is healthy: %s",
                             unit->placement.why ?: "no machine reports it");
}

/* The monitors have no Conflicts=, since a cluster may have one machine. They part on this finding. */
static void check_monitors(Findings *findings, const DoctorView *view) {
        const DoctorUnit *first = doctor_unit(view, MONITOR_FIRST),
                         *second = doctor_unit(view, MONITOR_SECOND);
        const char *id = first ? first->placement.machine : NULL;

        if (!id || !second || !streq_optional(id, second->placement.machine) ||
            !is_wanted(view, first) || !is_wanted(view, second) || !first->set ||
            first->set->is_changing)
                return;
        for (const DoctorMachine *other = view->first_machine; other; other = other->next)
                if (other->is_present && !streq(other->id, id) && !other->is_drained &&
                    !other->record.is_leaving && !other->record.unhealthy) {
                        findings_tag(findings, (Finding){ .kind = FINDING_TOGETHER });
                        findings_add(findings, id, NULL, "it has both monitors");
                        return;
                }
}

void check_services(Findings *findings, const DoctorView *view) {
        _cleanup_(hash_map_free_all) HashMap services = hash_map_make(view->units.seed);
        _cleanup_(freep) HashNode **sorted = NULL;
        int r = 0;

        findings_begin(findings, "services");
        FOREACH_IN_MAP (const DoctorUnit, unit, &view->units, node)
                if (r == 0 && is_wanted(view, unit))
                        r = add_unit(&services, view, unit);
        r = r ?: hash_map_sorted(&services, &sorted);
        if (r < 0) {
                findings->error = r;
                return;
        }
        FOREACH_IN_ARRAY (const DoctorAssignment, copy, view->assignments, view->n_assignments)
                add_copy(&services, view, copy);
        check_monitors(findings, view);
        for (size_t i = 0; i < services.n_nodes; i++)
                if (!container_of(sorted[i], Service, node)->is_up)
                        report(findings, view, container_of(sorted[i], Service, node));
        findings_end(findings, "%zu service%s", PLURAL(services.n_nodes));
}

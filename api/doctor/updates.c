/* SPDX-License-Identifier: Apache-2.0 */

/* Finds updates that have not finished, and what the machines have that is newer than a restored store.
 * Pure. */

#include "api/doctor/checks.h"
#include "lib/base/text.h"
#include "lib/model/entity/service.h"
#include "lib/model/health.h"

void check_differing(Findings *findings, const DoctorAssignment *assignment) {
        const char *name = assignment->unit->name, *machine = assignment->machine->name.text;
        const char *remedy = "fleetctl apply the content that you want";

        if (!*assignment->state.hash) {
                findings_add(
                        findings, name,
                        "if it has moved, let that machine follow the restore, or fleetctl apply it with that machine in MachineID=; to use the data on this machine, fleetctl start it",
                        "on machine %s it %s", machine, health_why_data_in_doubt);
                return;
        }
        /* Suggest a restart only for a launched unit: it would start one that is only loaded. */
        if (assignment->record.desired == JOB_STATE_LAUNCHED)
                remedy =
                        "fleetctl apply the content that you want, or fleetctl restart it to get the store's";
        findings_add(findings, name, remedy, "on machine %s: %s", machine, health_why_differs);
}

void check_diverged_data(Findings *findings, const DoctorView *view) {
        FOREACH_IN_ARRAY (const DataRecord, data, view->diverged.items, view->diverged.n_items) {
                const DataCopy *copy = data_record_diverged(data);
                Diag remedy;

                diag_set(
                        &remedy, 0,
                        "compare the two copies. To use the other one, fleetctl apply the unit with MachineID=%s; to keep this one, run: fleetctl data forget %s",
                        copy->machine, data->unit);
                findings_add(
                        findings, data->unit, remedy.message,
                        "its data is on machine %s, but machine %s has another copy, which the store had lost track of",
                        machine_name(data->machine, data->hostname, false).text,
                        machine_name(copy->machine, copy->hostname, false).text);
        }
}

static void check_found(Findings *findings, const DoctorView *view, const DoctorUnit *unit) {
        if (!unit->placement.found || !unit->placement.machine)
                return;
        findings_add(
                findings, unit->name,
                "fleetctl apply its current content, and undrain the machine if the backup has it drained",
                "it stays on machine %s, where it ran when the store was restored, although the backup does not allow it there",
                findings_name(view, unit->placement.machine).text);
}

/* Adds `key` to `reported`. Returns false if it was there already, or the list is full. */
static bool is_first(Findings *findings, StrList *reported, const char *key) {
        if (reported->n_items >= DOCTOR_FINDINGS_MAX || strlist_has(reported, key))
                return false;
        if (strlist_add(reported, key) < 0)
                findings->error = -ENOMEM;
        return true;
}

static void check_former_secret(Findings *findings, const DoctorView *view, const DoctorUnit *unit,
                                StrList *reported) {
        const DoctorFile *file = doctor_file(view, unit->record.file);

        if (file && file->former_secret && is_first(findings, reported, file->former_secret))
                findings_add(
                        findings, unit->name,
                        "fleetctl apply its folder, or repeat fleetctl secret set with the new value",
                        "it has a former value of the secret %s: the last secret set has not reached all units",
                        file->former_secret);
}

static void check_mixed(Findings *findings, const DoctorUnit *unit, StrList *reported) {
        const ServiceName service = unit->ahead_of ? service_name(unit->name) : (ServiceName){ 0 };

        if (unit->ahead_of && is_first(findings, reported, service.text))
                findings_add(
                        findings, service.text, NULL,
                        "it is left in mixed versions: %s has %.7s, and %s still has %.7s; fleetctl apply finishes the update, and fleetctl rollback takes it back",
                        unit->name, unit->record.file, unit->ahead_of->name,
                        unit->ahead_of->record.file);
}

static void check_failed_release(Findings *findings, const DoctorSet *set) {
        _cleanup_(freep) char *remedy = text_format(
                "fleetctl history --set=%s names it, and fleetctl list-services shows what runs now; then deploy or apply a corrected version",
                set->name);

        if (!remedy)
                findings->error = -ENOMEM;
        findings_tag(findings, (Finding){ .kind = FINDING_UPDATE,
                                          .id = set->name,
                                          .set = set->name,
                                          .number = (uint32_t)set->failed,
                                          .remedy = remedy });
        findings_add(findings, NULL, NULL, "the update to release %llu has failed",
                     (unsigned long long)set->failed);
}

void check_updates(Findings *findings, const DoctorView *view, HashNode *const *units) {
        _cleanup_(strlist_done) StrList secrets = { 0 }, services = { 0 };

        for (size_t i = 0; i < view->outdated_secrets.n_items; i++)
                findings_add(
                        findings, NULL, "set it again: fleetctl secret set NAME",
                        "the secret %s was set after the backup: units hold a newer value than the store",
                        view->outdated_secrets.items[i]);
        for (size_t i = 0; i < view->units.n_nodes; i++) {
                const DoctorUnit *unit = container_of(units[i], DoctorUnit, node);

                check_found(findings, view, unit);
                check_former_secret(findings, view, unit, &secrets);
                check_mixed(findings, unit, &services);
        }
        for (size_t i = 0; i < view->updates.n_items; i++)
                findings_add(findings, NULL, NULL, "%s", view->updates.items[i]);
        FOREACH_IN_MAP (const DoctorSet, set, &view->sets, node)
                if (set->failed > 0 && view->lists_alerts)
                        check_failed_release(findings, set);
        for (size_t i = 0; i < view->abandoned.n_items; i++) {
                findings_tag(findings, (Finding){ .kind = FINDING_UPDATE });
                findings_add(findings, NULL, "repeat the command to finish it", "%s",
                             view->abandoned.items[i]);
        }
}

/* SPDX-License-Identifier: Apache-2.0 */

/* An entry that runs withholds no request, whatever has become of the machines' addresses. */

#include "api/doctor/checks.h"
#include "lib/model/clear-text.h"

int doctor_read_entry(DoctorView *view, const char *hash, const UnitFile *file) {
        const DoctorUnit *entry = doctor_unit(view, CLEAR_TEXT_UNIT);

        if (!entry || entry->is_bad || entry->record.desired != JOB_STATE_LAUNCHED ||
            !streq(entry->record.file, hash) || view->entry || clear_text_is_trusted(file))
                return 0;
        return requirements_new(&view->entry, file, CLEAR_TEXT_UNIT);
}

void check_entry_links(Findings *findings, const DoctorView *view) {
        ClearText cluster = { 0 };
        Diag where = { 0 };

        if (!view->entry || network_is_on(&view->plan.network))
                return;
        for (const DoctorMachine *machine = view->first_machine; machine; machine = machine->next)
                if (machine->is_present && !machine->is_bad)
                        clear_text_add(&cluster, machine->name, machine->record.address,
                                       !metadata_unmet_key(&machine->record.metadata, view->entry));
        if (!clear_text_find(&cluster, false, &where))
                return;
        findings_tag(findings, (Finding){ .kind = FINDING_ENTRY });
        findings_add(findings, CLEAR_TEXT_UNIT, CLEAR_TEXT_REMEDY,
                     "the entry sends requests unencrypted %s", where.message);
}

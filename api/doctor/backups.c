/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the automatic backups, from what each daemon reports about the backups on its disk. */

#include "api/doctor/checks.h"

enum {
        HOUR_S = 60 * 60,
        OLD_S = 26 * HOUR_S,
        SETTLED_S = 15 * 60, /* other machines should have copied a backup of this age */
        COPIES = 2,
};

static void check_copies(Findings *findings, const DoctorView *view, const DoctorAnswer *maker,
                         uint64_t age_s, size_t *ret_n_copies) {
        size_t n_others = 0;

        for (const DoctorAnswer *other = view->first_answer; other; other = other->next) {
                if (other->machine == maker->machine || !other->machine->record.api)
                        continue;
                n_others++;
                *ret_n_copies += other->report.backup_s == maker->report.backup_s;
        }
        if (age_s >= SETTLED_S && *ret_n_copies < (n_others < COPIES ? n_others : COPIES))
                findings_add(
                        findings, maker->machine->id,
                        "a machine that is lost is replaced within minutes; to do that now, run 'fleetd backup' on the store's machine. Only machines that have joined by token keep copies",
                        "the last backup has %zu of %d copies on other machines", *ret_n_copies,
                        COPIES);
}

void check_backups(Findings *findings, const DoctorView *view) {
        const DoctorAnswer *maker = NULL;
        uint64_t age_s = 0;
        size_t n_copies = 0;
        Label label;

        findings_begin(findings, "backups");
        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next) {
                const ReportRecord *report = &answer->report;

                if (report->backup_fault) {
                        findings_tag(findings, (Finding){ .kind = FINDING_BACKUP });
                        findings_add(
                                findings, answer->machine->id,
                                "fix that; it is tried again by itself, and at once after 'systemctl reload fleet' there",
                                "the automatic backup fails on %s: %s",
                                findings_label(report->hostname, report->address).text,
                                report->backup_fault);
                }
                if (report->makes_backups &&
                    report->backup_s > (maker ? maker->report.backup_s : 0))
                        maker = answer;
        }
        if (!maker) {
                if (findings->n_reported > 0)
                        findings_end(findings, "%s", "none");
                return;
        }

        label = findings_label(maker->report.hostname, maker->report.address);
        if (maker->report.wall_ms / 1000 > maker->report.backup_s)
                age_s = maker->report.wall_ms / 1000 - maker->report.backup_s;
        if (age_s >= OLD_S && view->units.n_nodes > 0) {
                findings_tag(findings, (Finding){ .kind = FINDING_BACKUP });
                findings_add(findings, maker->machine->id,
                             "run 'fleetd backup' there, which makes one or says why it cannot",
                             "the last backup on %s is %zu hours old", label.text,
                             (size_t)(age_s / HOUR_S));
        }
        if (maker->report.shares_backups)
                check_copies(findings, view, maker, age_s, &n_copies);
        if (maker->report.shares_backups || findings->n_reported > 0)
                findings_end(findings, "the last is %zu hour%s old, on %s and %zu other machine%s",
                             PLURAL(age_s / HOUR_S), label.text, PLURAL(n_copies));
}

static void check_repository(Findings *findings, const DoctorView *view) {
        const char *unit = NULL;
        DataCheck last = { 0 };

        for (size_t i = 0; i < view->backups.n_items; i++)
                if (data_check_is_later(&view->backups.items[i], &last)) {
                        last = view->backups.items[i].backup.check;
                        unit = view->backups.items[i].unit;
                }
        if (last.fault) {
                findings_tag(findings, (Finding){ .kind = FINDING_BACKUP, .id = "repository" });
                findings_add(
                        findings, unit,
                        "see what is damaged with 'restic check --read-data', and repair it; then check again with: fleetctl data backup UNIT",
                        "the check of the repository of all backups has failed: %s", last.fault);
        }
}

void check_data_backups(Findings *findings, const DoctorView *view) {
        check_repository(findings, view);
        for (size_t i = 0; i < view->backups.n_items; i++) {
                const DataRecord *data = &view->backups.items[i];
                const BackupState state = data_backup_state(data, view->asked_ms / 1000);
                char span[SPAN_TEXT_BYTES];

                if (state == BACKUP_FAILED) {
                        findings_tag(findings, (Finding){ .kind = FINDING_BACKUP });
                        findings_add(findings, data->unit,
                                     "remove the cause, then run: fleetctl data backup UNIT",
                                     "its backup has failed: %s", data->backup.fault);
                } else if (state == BACKUP_OVERDUE) {
                        findings_tag(findings, (Finding){ .kind = FINDING_BACKUP });
                        findings_add(findings, data->unit,
                                     "fleetctl data backup UNIT makes one, or says why it cannot",
                                     "its backup is overdue by %s",
                                     span_format(view->asked_ms - data->backup.due_s * 1000, span));
                }
        }
}

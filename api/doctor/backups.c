/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the store's backups, from what each daemon reports about those on its disk, and the backups of
 * the units' data, from the records of data. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"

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
        if (n_copies > 0)
                findings_end(
                        findings,
                        "of the store: the last is %zu hour%s old, on %s and %zu other machine%s",
                        PLURAL(age_s / HOUR_S), label.text, PLURAL(n_copies));
        else if (maker->report.shares_backups || findings->n_reported > 0 ||
                 view->machines.n_nodes == 1 || view->backups.n_items > 0)
                findings_end(findings, "of the store: the last is %zu hour%s old, and only on %s",
                             PLURAL(age_s / HOUR_S), label.text);
}

typedef struct Advice {
        char text[512];
} Advice;

static Advice advise_backup(const char *words, const char *unit) {
        Advice advice;

        (void)snprintf(advice.text, sizeof(advice.text), "%s: fleetctl data backup %s", words,
                       unit);
        return advice;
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
                        advise_backup(
                                "see what is damaged with 'restic check --read-data', and repair it; then check again with",
                                unit)
                                .text,
                        "the check of the repository of all backups has failed: %s", last.fault);
        }
}

/* Do the backups of another unit have these folders, as when both use one volume? */
static bool is_covered(const DoctorView *view, const DataRecord *data) {
        FOREACH_IN_ARRAY (const DataRecord, other, view->backups.items, view->backups.n_items)
                if (other->backup.made_s > 0 && streq(other->machine, data->machine) &&
                    data->names.n_items > 0 && unit_data_includes(&other->names, &data->names))
                        return true;
        return false;
}

/* Returns whether the data is known to have a backup. The search ends with the findings' limit. */
static bool check_data(Findings *findings, const DoctorView *view, const DataRecord *data) {
        const BackupState state = data_backup_state(data, view->asked_ms / 1000);
        const bool has_backup = data->backup.made_s > 0 ||
                                (findings->n_more == 0 && is_covered(view, data));
        char span[SPAN_TEXT_BYTES];

        if (state != BACKUP_IN_ORDER)
                findings_tag(findings, (Finding){ .kind = FINDING_BACKUP });
        if (state == BACKUP_FAILED)
                findings_add(findings, data->unit,
                             advise_backup("remove the cause, then run", data->unit).text,
                             "its backup has failed: %s", data->backup.fault);
        else if (state == BACKUP_OVERDUE)
                findings_add(
                        findings, data->unit,
                        advise_backup("this makes one, or says why it cannot", data->unit).text,
                        "its backup is overdue by %s",
                        span_format(view->asked_ms - data->backup.due_s * 1000, span));
        else if (!has_backup && data->backup.calendar)
                findings_add(
                        findings, data->unit, NULL, "%s",
                        advise_backup("its data has no backup yet; to make one now", data->unit)
                                .text);
        else if (!has_backup)
                findings_add(findings, data->unit, NULL,
                             "its data has no backup; add Backup=daily to [X-Fleet]");
        return has_backup;
}

void check_data_backups(Findings *findings, const DoctorView *view) {
        const DataList *list = &view->backups;
        size_t n_backed_up = 0;

        if (list->n_items == 0)
                return;
        findings_begin(findings, "data");
        check_repository(findings, view);
        /* Problems come first, so that notes do not use up the findings. */
        for (int is_in_order = 0; is_in_order < 2; is_in_order++)
                FOREACH_IN_ARRAY (const DataRecord, data, list->items, list->n_items)
                        if ((data_backup_state(data, view->asked_ms / 1000) == BACKUP_IN_ORDER) ==
                            is_in_order)
                                n_backed_up += check_data(findings, view, data);
        findings_end(findings, "%zu unit%s with local data, %zu of them with a backup",
                     PLURAL(list->n_items), n_backed_up);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Collects what the checks of a doctor run find. */

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "api/doctor/checks.h"
#include "lib/base/collections/array.h"
#include "lib/base/text.h"

void findings_begin(Findings *findings, const char *check) {
        findings->check = check;
        findings->n_reported = findings->n_more = 0;
        findings->n_problems = 0;
}

/* After a failure, nothing more is added. */
static void add_finding(Findings *findings, Finding finding) {
        finding.check = findings->check;
        findings->error = findings->error ?: doctor_outcome_add(findings->outcome, &finding);
}

/* The subject's machine name. NULL if it is no machine or has no host name: its full ID says more. */
static const char *subject_name(const Findings *findings, const char *subject) {
        const DoctorMachine *machine;

        if (!findings->view)
                return subject ? findings->own_name : NULL;
        machine = doctor_machine(findings->view, subject);
        return machine && machine->record.hostname ? machine->name.text : NULL;
}

static void add_alert(Findings *findings, Finding finding, const Finding *tag) {
        const DoctorUnit *unit = findings->view && finding.subject
                                         ? doctor_unit(findings->view, finding.subject)
                                         : NULL;
        _cleanup_(freep) char *id = text_format("%s/%s", finding_kind_to_string(tag->kind), tag->id ?: finding.subject ?: "");

        if (!id)
                findings->error = -ENOMEM;
        finding.id = id;
        finding.kind = tag->kind;
        finding.name = finding.name ?: tag->name;
        finding.is_planned = tag->is_planned;
        finding.number = tag->number ?: 1;
        finding.remedy = finding.remedy ?: tag->remedy;
        finding.set = unit && unit->set ? unit->set->name : tag->set;
        add_finding(findings, finding);
}

void findings_add(Findings *findings, const char *subject, const char *remedy, const char *format,
                  ...) {
        const Finding tag = findings->tag;
        _cleanup_(freep) char *what = NULL;
        Finding finding;
        va_list arguments;

        assert(findings->check);

        findings->tag = (Finding){ 0 };
        findings->n_problems += !!remedy;
        if (findings->lists_alerts && tag.kind == FINDING_OTHER)
                return;
        if (findings->n_reported == DOCTOR_FINDINGS_MAX) {
                findings->n_more++;
                return;
        }

        findings->n_reported++;
        va_start(arguments, format);
        what = text_vformat(format, arguments);
        va_end(arguments);
        if (!what)
                findings->error = -ENOMEM;
        finding = (Finding){ .subject = subject,
                             .name = subject_name(findings, subject),
                             .what = what,
                             .remedy = remedy,
                             .is_note = !remedy };
        if (findings->lists_alerts)
                add_alert(findings, finding, &tag);
        else
                add_finding(findings, finding);
}

void findings_end(Findings *findings, const char *format, ...) {
        DoctorOutcome *outcome = findings->outcome;
        CheckResult *added;
        va_list arguments;

        if (findings->n_more > 0) {
                char more[64];

                (void)snprintf(more, sizeof(more), "%zu more finding%s of this kind",
                               PLURAL(findings->n_more));
                if (findings->lists_alerts)
                        add_alert(findings, (Finding){ .what = more, .is_note = true },
                                  &(Finding){ .kind = FINDING_MORE, .id = findings->check });
                else
                        add_finding(findings, (Finding){ .what = more, .is_note = true });
        }
        added = findings->error == 0 ? ARRAY_APPEND(outcome->checks, outcome->n_checks) : NULL;
        if (!added) {
                findings->error = -ENOMEM;
                return;
        }

        added->n_problems = findings->n_problems;
        added->name = strdup(findings->check);
        va_start(arguments, format);
        added->summary = text_vformat(format, arguments);
        va_end(arguments);
        if (!added->name || !added->summary)
                findings->error = -ENOMEM;
}

/* A machine that is away has no record, but the placements of its units say what it is called. */
static int take_placed_hostnames(DoctorView *view) {
        FOREACH_IN_MAP (const DoctorUnit, unit, &view->units, node) {
                DoctorMachine *machine = doctor_machine(view, unit->placement.machine);

                if (machine && !machine->record.hostname &&
                    text_copy(unit->placement.hostname, &machine->record.hostname) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int compare_hostnames(const void *a, const void *b) {
        const DoctorMachine *const *x = a, *const *y = b;

        return strcasecmp((*x)->record.hostname ?: "", (*y)->record.hostname ?: "");
}

int findings_name_machines(DoctorView *view) {
        _cleanup_(freep)
                DoctorMachine **all = calloc(view->machines.n_nodes + 1, sizeof(DoctorMachine *));
        size_t n = 0;

        if (!all || take_placed_hostnames(view) < 0)
                return -ENOMEM;
        FOREACH_IN_MAP (DoctorMachine, machine, &view->machines, node)
                all[n++] = machine;
        ARRAY_SORT(all, n, compare_hostnames);
        for (size_t i = 0; i < n; i++)
                all[i]->name = machine_name(
                        all[i]->id, all[i]->record.hostname,
                        (i > 0 && compare_hostnames(&all[i - 1], &all[i]) == 0) ||
                                (i + 1 < n && compare_hostnames(&all[i], &all[i + 1]) == 0));
        return 0;
}

MachineName findings_name(const DoctorView *view, const char *id) {
        const DoctorMachine *machine = doctor_machine(view, id);

        return machine ? machine->name : machine_name(id, NULL, false);
}

Label findings_label(const char *hostname, const char *address) {
        Label label;

        (void)snprintf(label.text, sizeof(label.text), "%s%s%s%s", hostname ?: "a machine",
                       address ? " (" : "", address ?: "", address ? ")" : "");
        return label;
}

NameList findings_list(const DoctorMachine *const *machines, size_t n_machines) {
        NameList list = { "" };
        size_t n = 0;

        for (size_t i = 0; i < n_machines && i < DOCTOR_NAMES_MAX && n < sizeof(list.text); i++)
                n += (size_t)snprintf(list.text + n, sizeof(list.text) - n, "%s%s",
                                      i > 0 ? ", " : "", machines[i]->name.text);
        if (n_machines > DOCTOR_NAMES_MAX && n < sizeof(list.text))
                (void)snprintf(list.text + n, sizeof(list.text) - n, " and %zu more",
                               n_machines - DOCTOR_NAMES_MAX);
        return list;
}

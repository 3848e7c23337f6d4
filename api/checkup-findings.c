/* SPDX-License-Identifier: Apache-2.0 */

/* Collects what the checks of a checkup find. */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/checkup-judge.h"

void judge_begin(Judge *judge, const char *check) {
        judge->check = check;
        judge->n_told = judge->n_more = 0;
        judge->n_problems = 0;
}

static void add_finding(Judge *judge, const Finding *finding) {
        CheckupOutcome *outcome = judge->outcome;
        Finding *findings = reallocarray(outcome->findings, outcome->n_findings + 1,
                                         sizeof(*findings));
        Finding *added;

        if (!findings) {
                judge->error = -ENOMEM;
                return;
        }
        outcome->findings = findings;
        added = &findings[outcome->n_findings++];
        *added = (Finding){ .is_note = finding->is_note };
        added->check = strdup(judge->check);
        added->what = strdup(finding->what);
        added->subject = finding->subject ? strdup(finding->subject) : NULL;
        added->remedy = finding->remedy ? strdup(finding->remedy) : NULL;
        if (!added->check || !added->what || !added->subject != !finding->subject ||
            !added->remedy != !finding->remedy)
                judge->error = -ENOMEM;
}

void judge_find(Judge *judge, const char *subject, const char *remedy, const char *format, ...) {
        _cleanup_(freep) char *what = NULL;
        va_list arguments;

        judge->n_problems += !!remedy;
        if (judge->n_told == CHECKUP_FINDINGS_MAX) {
                judge->n_more++;
                return;
        }

        judge->n_told++;
        va_start(arguments, format);
        if (vasprintf(&what, format, arguments) < 0) {
                what = NULL;
                judge->error = -ENOMEM;
        }
        va_end(arguments);
        if (judge->error == 0)
                add_finding(judge, &(Finding){ .subject = subject,
                                               .what = what,
                                               .remedy = remedy,
                                               .is_note = !remedy });
}

void judge_end(Judge *judge, const char *format, ...) {
        CheckupOutcome *outcome = judge->outcome;
        CheckResult *checks, *added;
        va_list arguments;
        char *summary;

        if (judge->n_more > 0 && judge->error == 0) {
                char more[64];

                (void)snprintf(more, sizeof(more), "%zu more finding%s of this kind",
                               JUDGE_COUNT(judge->n_more));
                add_finding(judge, &(Finding){ .what = more, .is_note = true });
        }
        checks = reallocarray(outcome->checks, outcome->n_checks + 1, sizeof(*checks));
        if (!checks || judge->error < 0) {
                outcome->checks = checks ? checks : outcome->checks;
                judge->error = -ENOMEM;
                return;
        }

        outcome->checks = checks;
        added = &checks[outcome->n_checks++];
        *added = (CheckResult){ .n_problems = judge->n_problems };
        added->name = strdup(judge->check);
        va_start(arguments, format);
        added->summary = vasprintf(&summary, format, arguments) < 0 ? NULL : summary;
        va_end(arguments);
        if (!added->name || !added->summary)
                judge->error = -ENOMEM;
}

const char *judge_label(const char *hostname, const char *address, char text[256]) {
        (void)snprintf(text, 256, "%s%s%s%s", hostname ? hostname : "a machine",
                       address ? " (" : "", address ? address : "", address ? ")" : "");
        return text;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Checks access control: whether the store is closed, whether all machines have the same rules, and
 * when certificates expire. */

#include <stdio.h>

#include "api/doctor/checks.h"

enum { DAY_S = 24 * 60 * 60 };

/* Returns a report with the access rules that the majority of machines with rules have (Boyer-Moore
 * vote). Without a majority, any report with rules; NULL if no machine has rules. */
static const ReportRecord *usual_report(const DoctorView *view) {
        const ReportRecord *usual = NULL;
        size_t lead = 0;

        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next) {
                const ReportRecord *report = &answer->report;

                if (!report->access)
                        continue;
                if (lead == 0)
                        usual = report;
                lead = streq(usual->access, report->access) ? lead + 1 : lead - 1;
        }
        return usual;
}

static void check_expiry(Findings *findings, const char *subject, const char *which,
                         uint64_t expires_s, uint64_t now_s) {
        static const char remedy[] =
                "renew it (fleet-certs(8)) and replace the file; nothing needs a restart";

        if (expires_s > now_s + (uint64_t)DOCTOR_EXPIRY_DAYS * DAY_S)
                return;
        /* The last day and the expiry are each worth another message. */
        findings_tag(findings, (Finding){ .kind = FINDING_CERTIFICATE,
                                          .number = 1U + (expires_s <= now_s + DAY_S) +
                                                    (expires_s <= now_s) });
        if (expires_s <= now_s)
                findings_add(findings, subject, remedy, "%s has expired", which);
        else if (expires_s - now_s <= DAY_S)
                findings_add(findings, subject, remedy, "%s expires within a day", which);
        else
                findings_add(findings, subject, remedy, "%s expires within %u days", which,
                             (unsigned)((expires_s - now_s + DAY_S - 1) / DAY_S));
}

static void check_answer(Findings *findings, const DoctorAnswer *answer, const ReportRecord *usual,
                         uint64_t now_s) {
        static const char copy[] =
                "give all machines the same file, then run 'systemctl reload fleet' on each";
        const ReportRecord *report = &answer->report;
        const char *id = answer->machine->id;
        const Label label = findings_label(report->hostname, report->address);
        char which[512];

        if (report->access_fault)
                findings_add(findings, id, "fix that, then run 'systemctl reload fleet' there",
                             "on %s: %s", label.text, report->access_fault);
        else if (usual && !report->access)
                findings_add(
                        findings, id, copy,
                        "%s has no access.conf in force: whoever reaches its socket is an admin",
                        label.text);
        if (usual && report->access && !streq(report->access, usual->access))
                findings_add(findings, id, copy, "access.conf has different rules on %s than on %s",
                             label.text, findings_label(usual->hostname, usual->address).text);
        if (!report->certificate)
                return;

        (void)snprintf(which, sizeof(which), "the certificate %s on %s", report->certificate,
                       label.text);
        check_expiry(findings, id, which, report->expires_s, now_s);
}

static void add_open_store(Findings *findings, const DoctorView *view, const char *address) {
        bool is_built_in = view->store_outcome == 0 && !*view->status.version;

        findings_add(
                findings, address,
                is_built_in
                        ? "run 'fleetd init' on the machine that serves it"
                        : "have etcd require TLS with client certificates (etcd_certfile in fleet.conf); with etcd, 'fleetd init' secures only the API",
                "the store is open to everyone who can reach it, and they are root on every machine, whatever the roles");
}

void check_access(Findings *findings, const DoctorView *view) {
        const ReportRecord *usual = usual_report(view);
        uint64_t now_s = view->asked_ms / 1000;
        size_t n_ruled = 0, n_certified = 0;
        const char *open_store = NULL;

        findings_begin(findings, "access");
        for (const DoctorAnswer *answer = view->first_answer; answer; answer = answer->next) {
                n_ruled += !!answer->report.access;
                n_certified += !!answer->report.certificate;
                open_store = open_store ?: answer->report.open_store;
                check_answer(findings, answer, usual, now_s);
        }
        if (open_store)
                add_open_store(findings, view, open_store);
        for (size_t i = 0; i < view->expiring.n_items; i++) {
                findings_tag(findings, (Finding){ .kind = FINDING_CERTIFICATE,
                                                  .id = view->expiring.items[i] });
                findings_add(findings, NULL,
                             "invite it again, replace its FLEETCTL_LOGIN, and revoke this key",
                             "%s expires within 30 days, or has expired", view->expiring.items[i]);
        }
        if (view->client_expires_s > 0)
                check_expiry(findings, NULL, "your own certificate", view->client_expires_s, now_s);
        if (n_ruled > 0 || n_certified > 0 || findings->n_reported > 0)
                findings_end(findings, "%zu machine%s with access.conf, %zu with certificates",
                             PLURAL(n_ruled), n_certified);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* doctor: reports whether the cluster is healthy and, if not, what to do. The server runs
 * the checks (GET /fleet/v1/doctor); this prints a line for each check, followed by its
 * findings. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/login.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "lib/base/env.h"

/* Prints text from other sources, with control characters replaced so that they cannot affect the
 * terminal. */
static void print_text(const char *text) {
        _cleanup_(buf_done) Buf safe = xbuf_make();

        text_append_flat(&safe, text);
        (void)fputs(safe.data ?: "", stdout);
}

static void print_finding(const Finding *finding) {
        (void)fputs(finding->is_note ? "  - " : "  ! ", stdout);
        if (finding->subject) {
                print_text(finding->name ?: finding->subject);
                (void)fputs(": ", stdout);
        }
        print_text(finding->what);
        (void)putchar('\n');
        if (finding->remedy) {
                (void)fputs("    What to do: ", stdout);
                print_text(finding->remedy);
                (void)putchar('\n');
        }
}

static void print_check(const DoctorOutcome *outcome, const CheckResult *check) {
        char problems[64];

        (void)snprintf(problems, sizeof(problems), "%llu problem%s",
                       (unsigned long long)check->n_problems, check->n_problems == 1 ? "" : "s");
        (void)printf("%-9s %-12s ", check->name, check->n_problems == 0 ? "ok" : problems);
        print_text(check->summary ? check->summary : "");
        (void)putchar('\n');
        for (size_t i = 0; i < outcome->n_findings; i++)
                if (streq(outcome->findings[i].check, check->name))
                        print_finding(&outcome->findings[i]);
}

static int print_all(const DoctorOutcome *outcome, bool is_json) {
        bool is_healthy = true;

        for (size_t i = 0; i < outcome->n_checks; i++) {
                if (!is_json)
                        print_check(outcome, &outcome->checks[i]);
                is_healthy &= outcome->checks[i].n_problems == 0;
        }
        if (is_json)
                json_print(&doctor_outcome_schema, outcome);
        return is_healthy ? EXIT_OK : EXIT_FAILED;
}

/* Renewal begins after a third of the lifetime, and is overdue after two. It fails silently, and the
 * server cannot see that. The files are read again, since this command may just have renewed them. */
static void warn_if_overdue(const Login *used) {
        _cleanup_(login_freep) Login *login = NULL;
        uint64_t due_s;

        login_refresh_await(used);
        if (!used || login_load(used->name, &login, &(Diag){ 0 }) < 0 || !login)
                return;
        due_s = pki_certificate_due_s(&login->certificate);
        if (env_wall_us(env_system()) / US_PER_S < (due_s + login->certificate.expires_s) / 2)
                return;
        (void)fprintf(
                stderr,
                "WARNING: the renewal of your certificate is overdue. If this persists, check that %s/" LOGIN_AUTHORITIES
                " has the address of the authority and that its port can be reached from here, or log in with a new invitation\n",
                login->directory);
}

static int run(Cli *cli) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = client_doctor(cli->client, &outcome, &diag);
        if (r < 0)
                return cli_fail_because("Error checking the cluster", r, &diag);
        warn_if_overdue(cli->options.login);
        return print_all(&outcome, cli->options.is_json);
}

static const Flag rows[] = {
        OUTPUT_FLAG(
                "table for a line per check with its findings, or json for the reply of the API"),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_doctor = {
        .name = "doctor",
        .usage = "[-o json]",
        .summary = "Show what is wrong with the cluster, and what to do",
        .description = "Asks every machine for its condition, reads all records, and\n"
                       "prints a line for each check: the store, the leader, the machines,\n"
                       "their clocks and versions, the units, and the records. The\n"
                       "findings of a check follow its line: problems, marked '!', with\n"
                       "what to do, and notes, marked '-'. Nothing is changed. The exit\n"
                       "code is 0 if there is no problem, otherwise 1.\n",
        .flags = &flags,
        .args_message = "fleetctl doctor takes no arguments",
        .args_exit = EXIT_USAGE,
        .run = run,
};

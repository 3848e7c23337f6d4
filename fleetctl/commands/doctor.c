/* SPDX-License-Identifier: Apache-2.0 */

/* doctor: reports whether the cluster is healthy and, if not, what to do. The server runs the checks
 * (GET /fleet/v1/doctor); this prints a line for each check, followed by its findings. */

#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/login/login.h"
#include "fleetctl/print/progress.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "lib/base/env.h"
#include "lib/base/system/spawn.h"

constexpr uint64_t PORTS_US = 60 * US_PER_S;

static void print_finding(const Finding *finding) {
        const char mark = finding->is_note ? '-' : '!';

        if (finding->subject)
                text_print_line(stdout, "  %c %s: %s", mark, finding->name ?: finding->subject,
                                finding->what);
        else
                text_print_line(stdout, "  %c %s", mark, finding->what);
        if (finding->remedy)
                text_print_line(stdout, "    What to do: %s", finding->remedy);
}

static void print_check(const DoctorOutcome *outcome, const CheckResult *check) {
        char problems[64];

        (void)snprintf(problems, sizeof(problems), "%llu problem%s",
                       (unsigned long long)check->n_problems, check->n_problems == 1 ? "" : "s");
        text_print_line(stdout, "%-9s %-12s %s", check->name,
                        check->n_problems == 0 ? "ok" : problems, check->summary ?: "");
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

/* Warns once two thirds of the certificate's lifetime have passed. Renewal begins after one third, and
 * neither the user nor the server sees it fail. The login is read again, since this command may just
 * have renewed it. */
static void warn_if_overdue(const Login *used) {
        _cleanup_(login_freep) Login *login = NULL;
        uint64_t due_s;

        login_refresh_await(used);
        if (!used || !used->directory || login_load(used->name, &login, &(Diag){ 0 }) < 0 || !login)
                return;
        due_s = pki_certificate_due_s(&login->certificate);
        if (env_system_wall_s() < (due_s + login->certificate.expires_s) / 2)
                return;
        (void)fprintf(
                stderr,
                "WARNING: the renewal of your certificate is overdue. If this persists, check that %s/" LOGIN_AUTHORITIES
                " has the address of the authority and that its port can be reached from here, or log in with a new invitation\n",
                login->directory);
}

/* Adds a check of the ports that this machine must reach, which the server cannot test for it. This
 * needs root on a machine of the cluster, where fleet-admin knows those ports. */
static void check_ports(DoctorOutcome *outcome) {
        const char *const words[] = { FLEET_ADMIN, "ports", outcome->machine, NULL };
        _cleanup_(buf_done) Buf out = xbuf_make();
        CheckResult *check;

        if (geteuid() != 0 || spawn_run((char *const *)words, NULL, &out, PORTS_US) != 0 ||
            out.n_bytes == 0)
                return;
        check = XARRAY_APPEND(outcome->checks, outcome->n_checks);
        *check = (CheckResult){ xstrdup("ports"), xstrdup("as seen from this machine") };
        for (char *rest = out.data; rest && strchr(rest, '\t'); check->n_problems++) {
                Finding *finding = XARRAY_APPEND(outcome->findings, outcome->n_findings);

                finding->check = xstrdup(check->name);
                finding->what = xstrdup(strsep(&rest, "\t"));
                finding->remedy = xstrdup(strsep(&rest, "\n"));
        }
}

static Progress progress;

static void take_progress(Buf *reply) {
        for (const char *end;
             reply->n_bytes > 0 && (end = memchr(reply->data, '\n', reply->n_bytes));) {
                _cleanup_(doctor_outcome_done) DoctorOutcome line = { 0 };
                const size_t n_bytes = (size_t)(end + 1 - reply->data);

                if (schema_decode(&doctor_outcome_schema, reply->data, n_bytes, &line, NULL) < 0 ||
                    !line.progress)
                        return;
                progress_show_text(&progress, line.progress);
                reply->n_bytes -= n_bytes;
                memmove(reply->data, end + 1, reply->n_bytes + 1);
        }
}

static int run(Cli *cli) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        progress = progress_begin(NULL, 0);
        r = client_doctor(cli->client, cli->options.is_quick, take_progress, &outcome, &diag);
        progress_clear(&progress);
        if (r < 0)
                return cli_fail_because("Error checking the cluster", r, &diag);
        warn_if_overdue(cli->options.login);
        if (!cli->options.is_quick)
                check_ports(&outcome);
        return print_all(&outcome, cli->options.is_json);
}

static const Flag rows[] = {
        { .name = "quick",
          .help = "Ask only the leader, and read no units: for a large cluster in trouble",
          FLAG_SETS(is_quick) },
        OUTPUT_FLAG(
                "table for a line per check with its findings, or json for the reply of the API"),
};

const Command cmd_doctor = {
        .name = "doctor",
        .usage = "[--quick] [-o json]",
        .summary = "Show what is wrong with the cluster, and what to do",
        .description = "Asks every machine for its condition, reads all records, and\n"
                       "prints a line for each check: the store, the leader, the machines,\n"
                       "their clocks and versions, the units, and the records. Root on a\n"
                       "machine is also told of the store's ports that it cannot reach. The\n"
                       "findings of a check follow its line: problems, marked '!', with\n"
                       "what to do, and notes, marked '-'. Nothing is changed. The exit\n"
                       "code is 0 if there is no problem, otherwise 1.\n",
        .examples = { { "Check the whole cluster", "" } },
        .flags = FLAG_TABLE(rows),
        TAKES_NONE("fleetctl doctor takes no arguments"),
        .run = run,
};

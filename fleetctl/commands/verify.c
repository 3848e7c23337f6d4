/* SPDX-License-Identifier: Apache-2.0 */

/* verify: finds what fleet or systemd would refuse, ignore or misunderstand in unit files. It does
 * not contact the cluster. */

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>

#include "fleetctl/apply/apart.h"
#include "fleetctl/apply/wait-for.h"
#include "fleetctl/cli.h"
#include "fleetctl/folder/beside.h"
#include "fleetctl/folder/faults.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/units/analyze.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/check.h"
#include "fleetctl/units/services.h"
#include "lib/base/macro.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

/* ---- Folders. Instances of a template have mostly the same faults, and each fault is reported once. */

/* What was found, a line each. */
typedef struct Report {
        StrList findings;
        StrList warnings;     /* no reason to fail */
        bool lacks_systemd;   /* systemd-analyze is missing, so its checks were skipped */
        bool lacks_generator; /* the same for podman's generator */
} Report;

enum { FOLDER_OUTPUT_MAX_BYTES = 1024 * 1024 }; /* output of systemd-analyze */

static int check_unit(const FolderUnit *unit,
                      int (*check)(const char *, const UnitFile *, StrList *),
                      StrList *ret_findings) {
        _cleanup_(strlist_done) StrList findings = { 0 };
        int r;

        r = check(unit->name, unit->file, &findings);
        for (size_t i = 0; r == 0 && i < findings.n_items; i++)
                r = faults_add(ret_findings, unit->path, "%s", findings.items[i]);
        return r;
}

/* Is the complaint only about a missing program or unit, which the cluster's machines may have? */
static bool is_about_missing(const char *line) {
        return strstr(line, " is not executable: ") || strstr(line, " not found.");
}

static int add_lines(char *text, const Services *services, const Folder *folder, Report *report) {
        char *line;
        int r = 0;

        while (r == 0 && (line = strsep(&text, "\n")))
                if (*line && !is_about_missing(line))
                        r = services_report(services, folder, line,
                                            analyze_is_warning(line) ? &report->warnings
                                                                     : &report->findings);
        return r;
}

/* Only the checks by podman and systemd, for a folder that has been read. */
static int verify_services(const char *path, const Folder *folder, Report *report) {
        _cleanup_(buf_done) Buf text = buf_make(FOLDER_OUTPUT_MAX_BYTES);
        _cleanup_(services_done) Services services = { 0 };
        Diag diag = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < folder->n_units; i++) {
                const FolderUnit *unit = &folder->units[i];
                _cleanup_(freep) char *own = NULL;

                if (quadlet_kind(unit->name) != QUADLET_NONE)
                        r = services_add(&services, folder, unit, &report->findings);
                else if ((r = unit_args_path(unit->path, unit->name, &own)) == 0)
                        r = strlist_add(&services.paths, own);
        }
        report->lacks_generator |= services.lacks_generator;
        faults_sort(&report->findings);
        faults_sort(&report->warnings);
        if (r < 0 || services.paths.n_items == 0)
                return r;

        r = analyze_units(&services.paths, &folder->drop_in_places, &text, &diag);
        report->lacks_systemd |= r == ANALYZE_E_ABSENT;
        if (r < 0 && r != -ENOMEM)
                return faults_add(&report->findings, path, "%s", diag.message);
        return r < 0 ? r : add_lines(text.data, &services, folder, report);
}

/* Are the two instances of one template? */
static bool are_siblings(const char *a, const char *b) {
        return strchr(a, '@') && strncmp(a, b, strcspn(a, "@") + 1) == 0 &&
               streq(strrchr(a, '.'), strrchr(b, '.'));
}

/* Units may share a name in DNS on purpose, as in a change from a service to containers. */
static int check_shared_names(const Folder *folder, StrList *ret_warnings) {
        _cleanup_(strlist_done) StrList seen = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < folder->n_units; i++) {
                const char *name = folder->units[i].name, *other = NULL;
                EndpointLabels own, labels;

                if (!folder->units[i].file || !endpoint_has_ports(folder->units[i].file) ||
                    !endpoint_labels(name, &own))
                        continue;
                for (size_t k = 0; k < seen.n_items && !(other && are_siblings(name, other)); k++)
                        if (endpoint_labels(seen.items[k], &labels) && streq(labels.name, own.name))
                                other = seen.items[k];
                if (other && are_siblings(name, other))
                        continue;
                r = strlist_add(&seen, name);
                if (r == 0 && other)
                        r = strlist_addf(ret_warnings,
                                         "%s and %s share the name %s." ENDPOINT_DOMAIN
                                         ": its clients reach both",
                                         other, name, own.name);
        }
        return r;
}

/* Add everything that is wrong in the folder at `path`. Missing programs and units are not reported,
 * because the cluster's machines may have them. Returns 0 or -ENOMEM. */
static int verify_folder(const char *path, Report *report) {
        StrList *ret_findings = &report->findings, *ret_warnings = &report->warnings;
        _cleanup_(folder_done) Folder folder = { 0 };
        int r;

        r = folder_read(path, &folder, ret_findings);
        for (size_t i = 0; r >= 0 && i < folder.warnings.n_items; i++)
                if (strlist_add(ret_warnings, folder.warnings.items[i]) < 0)
                        return -ENOMEM;
        if (r == 0 && folder.n_units == 0)
                return faults_add(ret_findings, path, "there are no unit files here");
        for (size_t i = 0; r >= 0 && i < folder.n_units; i++) {
                r = check_unit(&folder.units[i], unit_check, ret_findings);
                if (r == 0)
                        r = check_unit(&folder.units[i], unit_check_warnings, ret_warnings);
        }
        if (r >= 0)
                r = check_shared_names(&folder, ret_warnings);
        if (r >= 0)
                r = apart_find(&folder, &(Snapshot){ 0 }, &(Changes){ 0 }, ret_warnings);
        if (r >= 0)
                r = wait_for_find_circle(&folder, &(Snapshot){ 0 }, &(Changes){ 0 }, ret_findings);
        return r < 0 ? r : verify_services(path, &folder, report);
}

/* ---- the command */

enum { OUTPUT_MAX_BYTES = 64 * 1024 }; /* output of systemd-analyze */

/* The result so far. */
typedef struct Outcome {
        bool has_findings;
        Report report; /* its lines have not been printed yet */
        Folder files;  /* those that were given one by one */
} Outcome;

static void print_report(Outcome *outcome) {
        Report *report = &outcome->report;

        for (size_t i = 0; i < report->warnings.n_items; i++)
                cli_warn("%s", report->warnings.items[i]);
        for (size_t i = 0; i < report->findings.n_items; i++)
                (void)cli_fail("%s", report->findings.items[i]);
        outcome->has_findings |= report->findings.n_items > 0;
        strlist_done(&report->warnings);
        strlist_done(&report->findings);
}

static void report_finding(Outcome *outcome, const char *path, const char *finding) {
        outcome->has_findings = true;
        (void)cli_fail("%s: %s", path, finding);
}

/* Loads the file of a unit: its own or, for an instance, that of the template beside it. */
static int load(const char *name, const char *path, char **ret_path, UnitFile **ret_file,
                Diag *diag) {
        int r;

        *ret_path = strdup(path);
        if (!*ret_path)
                return -ENOMEM;

        r = beside_read_unit(path, name, ret_file, diag);
        if (r == SOURCE_E_NO_FILE && unit_name_is_instance(name)) {
                free(*ret_path);
                *ret_path = NULL;
                r = unit_args_template_path(path, ret_path);
                if (r == 0)
                        r = beside_read_unit(*ret_path, name, ret_file, diag);
        }
        return r == SOURCE_E_NO_FILE ? diag_set(diag, -ENOENT, "there is no such file") : r;
}

/* Reports fleet's own findings. Returns 0 or -ENOMEM. */
static int check_file(const char *name, const char *path, const UnitFile *file, Outcome *outcome) {
        _cleanup_(strlist_done) StrList findings = { 0 }, warnings = { 0 };
        int r;

        r = unit_check_warnings(name, file, &warnings);
        for (size_t i = 0; i < warnings.n_items; i++)
                (void)cli_fail("warning: %s: %s", path, warnings.items[i]);
        if (r == 0)
                r = unit_check(name, file, &findings);
        for (size_t i = 0; i < findings.n_items; i++)
                report_finding(outcome, path, findings.items[i]);
        return r;
}

/* Reports what systemd-analyze finds. Its output already names the file. */
static void ask_systemd(char *path, Outcome *outcome) {
        const StrList paths = { .items = &path, .n_items = 1 };
        _cleanup_(buf_done) Buf text = buf_make(OUTPUT_MAX_BYTES);
        Diag diag = { 0 };
        int r;

        r = analyze_units(&paths, &(StrList){ 0 }, &text, &diag);
        if (r == ANALYZE_E_ABSENT)
                outcome->report.lacks_systemd = true;
        else if (r < 0)
                report_finding(outcome, path, diag.message);
        else if (r == ANALYZE_E_FINDINGS && text.n_bytes == 0)
                report_finding(outcome, path, "systemd-analyze verify fails, and does not say why");
        for (char *rest = text.data, *line; (line = strsep(&rest, "\n")) && *line;) {
                outcome->has_findings |= !analyze_is_warning(line);
                (void)cli_fail("%s%s", analyze_is_warning(line) ? "warning: " : "", line);
        }
}

/* Adds a file that the unit at `path` names, if it is in the same directory. */
static int add_named(const char *name, const char *path, Folder *folder, Outcome *outcome) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *own = NULL, *real_path = NULL;
        Diag diag = { 0 };
        int r = unit_args_path(path, name, &own);

        if (r == 0)
                r = load(name, own, &real_path, &file, &diag);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        if (quadlet_check(file, name, &diag) == -EINVAL)
                report_finding(outcome, real_path, diag.message);
        return folder_add(folder, name, real_path, file, JOB_STATE_INACTIVE);
}

/* A Quadlet file has a service only together with the files that it names. */
static int ask_podman(const char *name, const char *path, const UnitFile *file, Outcome *outcome) {
        _cleanup_(strlist_done) StrList named = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };
        int r = folder_add(&folder, name, path, file, JOB_STATE_INACTIVE);

        for (size_t i = 0, n_tried = 0; r == 0 && i < folder.n_units; i++) {
                if (quadlet_named(folder.units[i].file, folder.units[i].name, &named) == -ENOMEM)
                        return -ENOMEM;
                for (; r == 0 && n_tried < named.n_items; n_tried++)
                        if (!streq(named.items[n_tried], name))
                                r = add_named(named.items[n_tried], path, &folder, outcome);
        }
        folder_sort(&folder);
        if (r == 0)
                r = verify_services(path, &folder, &outcome->report);
        print_report(outcome);
        return r;
}

/* Returns 0 or -ENOMEM. */
static int verify(const char *name, const char *path, Outcome *outcome) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *real_path = NULL;
        Diag diag = { 0 };
        int r;

        r = load(name, path, &real_path, &file, &diag);
        if (r == -ENOMEM)
                return r;
        if (r == -ENOENT && beside_check_supported(path, &diag) < 0) {
                outcome->has_findings = true;
                (void)cli_fail("%s", diag.message);
                return 0;
        }
        if (r < 0) {
                report_finding(outcome, real_path, diag.message);
                return 0;
        }

        r = check_file(name, real_path, file, outcome);
        if (r < 0 || unit_name_check(name, NULL) < 0)
                return r;
        r = folder_add(&outcome->files, name, real_path, file, JOB_STATE_INACTIVE);
        if (r < 0)
                return r;
        if (quadlet_kind(name) != QUADLET_NONE)
                return ask_podman(name, real_path, file, outcome);
        ask_systemd(real_path, outcome);
        return 0;
}

/* Does the word mean a folder? "web" means web.service if there is such a file, too. */
static bool is_folder(const char *word) {
        _cleanup_(freep) char *name = NULL, *path = NULL;
        struct stat status;

        if (stat(word, &status) < 0 || !S_ISDIR(status.st_mode))
                return false;
        return word[strlen(word) - 1] == '/' || unit_name_mangle(word, &name) < 0 ||
               unit_args_path(word, name, &path) < 0 || stat(path, &status) < 0 ||
               S_ISDIR(status.st_mode);
}

static int verify_words(const StrList *words, Outcome *outcome, Diag *diag) {
        _cleanup_(strlist_done) StrList files = { 0 }, names = { 0 }, paths = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < words->n_items; i++) {
                r = is_folder(words->items[i]) ? verify_folder(words->items[i], &outcome->report)
                                               : strlist_add(&files, words->items[i]);
                print_report(outcome);
        }
        if (r == 0)
                r = unit_args_read(&files, &names, &paths, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                r = verify(names.items[i], paths.items[i], outcome);
        folder_sort(&outcome->files);
        if (r == 0)
                r = wait_for_find_circle(&outcome->files, &(Snapshot){ 0 }, &(Changes){ 0 },
                                         &outcome->report.findings);
        print_report(outcome);
        folder_done(&outcome->files);
        return r;
}

static int run(Cli *cli) {
        Outcome outcome = { 0 };
        Diag diag = { 0 };
        int r;

        r = verify_words(&cli->args, &outcome, &diag);
        if (r < 0)
                return cli_fail_because("Error verifying units", r, &diag);

        if (outcome.report.lacks_generator)
                (void)cli_fail("podman's generator is not installed here: podman's options in "
                               "Quadlet files were not checked");
        if (outcome.report.lacks_systemd)
                (void)cli_fail("systemd-analyze is not installed here: what systemd would say of "
                               "these files was not checked");
        return outcome.has_findings ? EXIT_FAILED : EXIT_OK;
}

const Command cmd_verify = {
        .name = "verify",
        .usage = "FILE|FOLDER...",
        .summary = "Check unit files, without submitting them",
        .description = "Reports what is wrong with each file: what does not parse, what\n"
                       "fleet would refuse, unknown options and sections, with what may\n"
                       "have been meant, and whatever 'systemd-analyze verify' finds, if\n"
                       "it is installed. It also reports programs as missing that are\n"
                       "installed only on the machines of the cluster. Prints nothing, and\n"
                       "succeeds, if there is nothing to report. Warnings do not make it\n"
                       "fail. Values are left out, except names of units and files.\n"
                       "\n"
                       "A Quadlet file is checked with the files that it names, by podman's\n"
                       "generator if it is installed, and then as the service that results.\n"
                       "\n"
                       "A FOLDER is checked with its drop-ins and instances, for CI jobs:\n"
                       "programs that this machine lacks are not reported.\n",
        .args = COMMAND_ARGS_FILES,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No unit files given",
        .args_exit = EXIT_FAILED,
        .run = run,
};

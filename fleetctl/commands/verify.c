/* SPDX-License-Identifier: Apache-2.0 */

/* verify: finds what fleet or systemd would refuse, ignore or misunderstand in unit files. It does
 * not contact the cluster. */

#include <sys/stat.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/macro.h"
#include "lib/model/entity/service.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

/* ---- Folders. Instances of a template have mostly the same faults, and each fault is reported
 * once. */

/* The results of the checks. The two lists hold the lines that are not printed yet. */
typedef struct Report {
        const Options *options;
        StrList findings;
        StrList warnings;     /* unlike findings, these do not fail the command */
        bool has_findings;    /* a finding has been printed, so the command fails */
        Folder files;         /* the unit files that were named directly, not as a folder */
        bool lacks_systemd;   /* systemd-analyze is missing, so its checks were skipped */
        bool lacks_generator; /* likewise, podman's Quadlet generator is missing */
} Report;

enum { FOLDER_OUTPUT_MAX_BYTES = 1024 * 1024 }; /* output of systemd-analyze */

static void check_unit(const FolderUnit *unit,
                       void (*check)(const char *, const UnitFile *, StrList *),
                       StrList *ret_findings) {
        _cleanup_(strlist_done) StrList findings = { 0 };

        check(unit->name, unit->file, &findings);
        for (size_t i = 0; i < findings.n_items; i++)
                faults_add(ret_findings, unit->path, "%s", findings.items[i]);
}

/* Is the complaint only about a missing program or unit, which the cluster's machines may have? */
static bool is_about_missing(const char *line) {
        return strstr(line, " is not executable: ") || strstr(line, " not found.");
}

static void add_lines(char *text, const Services *services, const Folder *folder, Report *report) {
        char *line;

        while ((line = strsep(&text, "\n")))
                if (*line && !is_about_missing(line))
                        services_report(services, folder, line,
                                        analyze_is_warning(line) ? &report->warnings
                                                                 : &report->findings);
}

/* Runs the checks of podman and systemd, but not fleet's own, on a folder that has been read. */
static void verify_services(const char *path, const Folder *folder, Report *report) {
        _cleanup_(buf_done) Buf text = buf_make(FOLDER_OUTPUT_MAX_BYTES);
        _cleanup_(services_done) Services services = { 0 };
        /* With variables, the files and drop-ins on disk differ from what systemd will get. */
        const bool has_variables = folder->variables.values.n_items > 0;
        Diag diag = { 0 };
        int r;

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                _cleanup_(freep) char *own = NULL;

                if (quadlet_kind(unit->name) != QUADLET_NONE) {
                        services_add(&services, folder, unit, &report->findings);
                } else if (has_variables) {
                        services_add_plain(&services, unit, &report->findings);
                } else {
                        own = unit_args_path(unit->path, unit->name);
                        xstrlist_add(&services.paths, own);
                }
        }
        report->lacks_generator |= services.lacks_generator;
        faults_sort(&report->findings);
        faults_sort(&report->warnings);
        if (services.paths.n_items == 0)
                return;

        r = analyze_units(&services.paths,
                          has_variables ? &(StrList){ 0 } : &folder->drop_in_places, &text, &diag);
        report->lacks_systemd |= r == ANALYZE_E_ABSENT;
        if (r < 0)
                faults_add(&report->findings, path, "%s", diag.message);
        else
                add_lines(text.data, &services, folder, report);
}

/* Only warns of a shared DNS name: it may be intended, as while a container replaces a service. */
static void check_shared_names(const Folder *folder, StrList *ret_warnings) {
        _cleanup_(strlist_done) StrList seen = { 0 };

        for (size_t i = 0; i < folder->n_units; i++) {
                const char *name = folder->units[i].name, *other = NULL;
                EndpointLabels own, labels;
                bool is_sibling = false;

                if (!endpoint_has_ports(folder->units[i].file) || !endpoint_labels(name, &own))
                        continue;
                for (size_t k = 0; !is_sibling && k < seen.n_items; k++)
                        if (endpoint_labels(seen.items[k], &labels) &&
                            streq(labels.name, own.name)) {
                                other = seen.items[k];
                                is_sibling = streq(service_name(name).text,
                                                   service_name(other).text);
                        }
                if (is_sibling)
                        continue;
                xstrlist_add(&seen, name);
                if (other)
                        xstrlist_addf(ret_warnings,
                                      "%s and %s share the name %s." ENDPOINT_DOMAIN
                                      ": its clients reach both",
                                      other, name, own.name);
        }
}

static void check_deployed_as_root(const Folder *folder, StrList *ret_warnings) {
        FOREACH_IN_ARRAY (char *, use, folder->variables.uses.items,
                          folder->variables.uses.n_items) {
                _cleanup_(freep) char *service = xstrndup(*use, strcspn(*use, " "));
                const FolderUnit *unit = folder_find(folder, service);

                if (unit && unit_check_is_root(unit->name, unit->file))
                        faults_add(
                                ret_warnings, unit->path,
                                "it has root's rights on its machine, so whoever may deploy it can become root: set User= or DynamicUser=, or take the container's privileges away");
        }
}

/* Adds all that is wrong in a folder, except missing programs and units, which the cluster may have. */
static void verify_folder(const char *path, Report *report) {
        StrList *ret_findings = &report->findings, *ret_warnings = &report->warnings;
        _cleanup_(folder_done) Folder folder = { 0 };
        int r = folder_read_with(path, &report->options->var_files, &report->options->vars, &folder,
                                 ret_findings);

        lock_apply(path, &folder, ret_findings);
        variables_finish(&folder, ret_findings);
        check_deployed_as_root(&folder, ret_warnings);
        for (size_t i = 0; i < folder.warnings.n_items; i++)
                xstrlist_add(ret_warnings, folder.warnings.items[i]);
        if (r == 0 && folder.n_units == 0) {
                faults_add(ret_findings, path, "there are no unit files here");
                return;
        }
        for (size_t i = 0; i < folder.n_units; i++) {
                check_unit(&folder.units[i], unit_check, ret_findings);
                check_unit(&folder.units[i], unit_check_warnings, ret_warnings);
                check_unit(&folder.units[i], unit_check_podman_traps, ret_warnings);
        }
        check_shared_names(&folder, ret_warnings);
        data_verify(&folder, ret_findings);
        apart_find(&folder, &(Snapshot){ 0 }, &(Changes){ 0 }, ret_warnings, ret_warnings);
        misspelt_find(&folder, &(Snapshot){ 0 }, &(Changes){ 0 }, ret_warnings);
        wait_for_find_circle(&folder, &(Snapshot){ 0 }, &(Changes){ 0 }, ret_findings);
        domains_find_rivals(&folder, &(DomainClaims){ 0 }, &(Changes){ 0 }, ret_findings);
        verify_services(path, &folder, report);
}

/* ---- the command */

enum { OUTPUT_MAX_BYTES = 64 * 1024 }; /* output of systemd-analyze */

static void print_report(Report *report) {
        for (size_t i = 0; i < report->warnings.n_items; i++)
                cli_warn("%s", report->warnings.items[i]);
        for (size_t i = 0; i < report->findings.n_items; i++)
                (void)cli_fail("%s", report->findings.items[i]);
        report->has_findings |= report->findings.n_items > 0;
        strlist_done(&report->warnings);
        strlist_done(&report->findings);
}

static void report_finding(Report *report, const char *path, const char *finding) {
        report->has_findings = true;
        (void)cli_fail("%s: %s", path, finding);
}

/* Loads the file of a unit: its own or, for an instance, that of the template beside it. */
static int load(const char *name, const char *path, char **ret_path, UnitFile **ret_file,
                Diag *diag) {
        _cleanup_(freep) char *template = NULL;
        int r = beside_read_unit(path, name, ret_file, diag);

        if (r == SOURCE_E_NO_FILE)
                check_oom(unit_name_template(basename(path), &template));
        *ret_path = template ? unit_args_path(path, template) : xstrdup(path);
        if (template)
                r = beside_read_unit(*ret_path, name, ret_file, diag);
        return r == SOURCE_E_NO_FILE ? diag_set(diag, -ENOENT, "there is no such file") : r;
}

/* Reports the findings of fleet's own checks, as opposed to those of systemd and podman. */
static void check_file(const char *name, const char *path, const UnitFile *file, Report *report) {
        _cleanup_(strlist_done) StrList findings = { 0 }, warnings = { 0 };

        unit_check_warnings(name, file, &warnings);
        unit_check_podman_traps(name, file, &warnings);
        for (size_t i = 0; i < warnings.n_items; i++)
                (void)cli_fail("warning: %s: %s", path, warnings.items[i]);
        unit_check(name, file, &findings);
        for (size_t i = 0; i < findings.n_items; i++)
                report_finding(report, path, findings.items[i]);
}

/* Reports what systemd-analyze finds. Its output already names the file. */
static void ask_systemd(char *path, Report *report) {
        const StrList paths = { .items = &path, .n_items = 1 };
        _cleanup_(buf_done) Buf text = buf_make(OUTPUT_MAX_BYTES);
        Diag diag = { 0 };
        int r;

        r = analyze_units(&paths, &(StrList){ 0 }, &text, &diag);
        if (r == ANALYZE_E_ABSENT)
                report->lacks_systemd = true;
        else if (r < 0)
                report_finding(report, path, diag.message);
        else if (r == ANALYZE_E_FINDINGS && text.n_bytes == 0)
                report_finding(report, path, "systemd-analyze verify fails, and does not say why");
        for (char *rest = text.data, *line; (line = strsep(&rest, "\n")) && *line;) {
                report->has_findings |= !analyze_is_warning(line);
                (void)cli_fail("%s%s", analyze_is_warning(line) ? "warning: " : "", line);
        }
}

/* Adds a file that the unit at `path` names, if it is in the same directory. */
static void add_named(const char *name, const char *path, Folder *folder, Report *report) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *own = unit_args_path(path, name), *real_path = NULL;
        Diag diag = { 0 };

        if (load(name, own, &real_path, &file, &diag) < 0)
                return;
        if (quadlet_check(file, name, &diag) == -EINVAL)
                report_finding(report, real_path, diag.message);
        folder_add(folder, name, real_path, file, JOB_STATE_INACTIVE);
}

/* Checks a Quadlet file. podman's generator also needs the files that it names, so they are added. */
static void ask_podman(const char *name, const char *path, const UnitFile *file, Report *report) {
        _cleanup_(strlist_done) StrList named = { 0 };
        _cleanup_(folder_done) Folder folder = { 0 };

        folder_add(&folder, name, path, file, JOB_STATE_INACTIVE);
        for (size_t i = 0, n_tried = 0; i < folder.n_units; i++) {
                check_oom(quadlet_named(folder.units[i].file, folder.units[i].name, &named));
                for (; n_tried < named.n_items; n_tried++)
                        if (!streq(named.items[n_tried], name))
                                add_named(named.items[n_tried], path, &folder, report);
        }
        folder_sort(&folder);
        verify_services(path, &folder, report);
        print_report(report);
}

static void verify(const char *name, const char *path, Report *report) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *real_path = NULL;
        Diag diag = { 0 };
        int r;

        r = load(name, path, &real_path, &file, &diag);
        if (r == -ENOENT && beside_check_supported(path, &diag) < 0) {
                report->has_findings = true;
                (void)cli_fail("%s", diag.message);
                return;
        }
        if (r < 0) {
                report_finding(report, real_path, diag.message);
                return;
        }

        check_file(name, real_path, file, report);
        if (unit_name_check_loadable(name, NULL) < 0)
                return;
        folder_add(&report->files, name, real_path, file, JOB_STATE_INACTIVE);
        if (quadlet_kind(name) != QUADLET_NONE)
                ask_podman(name, real_path, file, report);
        else
                ask_systemd(real_path, report);
}

/* Does the argument name a folder? If both web/ and web.service exist, "web" means the file. */
static bool is_folder(const char *word) {
        _cleanup_(freep) char *name = NULL, *path = NULL;
        struct stat status;

        if (stat(word, &status) < 0 || !S_ISDIR(status.st_mode))
                return false;
        if (word[strlen(word) - 1] == '/')
                return true;
        must(unit_name_mangle(word, &name));
        path = unit_args_path(word, name);
        return stat(path, &status) < 0 || S_ISDIR(status.st_mode);
}

static int verify_words(const StrList *words, Report *report, Diag *diag) {
        _cleanup_(strlist_done) StrList files = { 0 }, names = { 0 }, paths = { 0 };
        int r;

        for (size_t i = 0; i < words->n_items; i++) {
                if (is_folder(words->items[i]))
                        verify_folder(words->items[i], report);
                else
                        xstrlist_add(&files, words->items[i]);
                print_report(report);
        }
        r = unit_args_read(&files, &names, &paths, diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                verify(names.items[i], paths.items[i], report);
        folder_sort(&report->files);
        data_verify(&report->files, &report->findings);
        if (r == 0)
                wait_for_find_circle(&report->files, &(Snapshot){ 0 }, &(Changes){ 0 },
                                     &report->findings);
        print_report(report);
        folder_done(&report->files);
        return r;
}

static int run(Cli *cli) {
        Report report = { &cli->options };
        Diag diag = { 0 };
        int r;

        r = verify_words(&cli->args, &report, &diag);
        if (r < 0)
                return cli_fail_because("Error verifying units", r, &diag);

        if (report.lacks_generator)
                (void)cli_fail(
                        "podman's generator is not installed here: podman's options in Quadlet files were not checked");
        if (report.lacks_systemd)
                (void)cli_fail(
                        "systemd-analyze is not installed here: what systemd would say of these files was not checked");
        return report.has_findings ? EXIT_FAILED : EXIT_OK;
}

static const Flag rows[] = { VARIABLE_FLAGS };

const Command cmd_verify = {
        .name = "verify",
        .usage = "[--var=NAME=VALUE] [--var-file=FILE] FILE|FOLDER...",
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
        .examples = { { "Check the unit files in the folder site", "site" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE_OR_MORE(COMMAND_ARGS_FILES, "No unit files given", EXIT_FAILED),
        .run = run,
};

/* SPDX-License-Identifier: Apache-2.0 */

/* The drop-in leaves it to systemd (Restart=) to start a unit again, because only systemd knows for
 * certain whether a unit is down because fleet, an admin or the guard has stopped it. fleet-health
 * only restarts units that are active, and sets the pause before systemd's next start.
 *
 * fleet-await runs with the unit's own rights: it gets the unit's environment, LD_PRELOAD included.
 * It is left out where it would have more rights, cannot run, or would change the unit's files. */

#include "lib/host/files/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/base/timespan.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/data.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/value.h"

enum { PAUSES_MAX = 16, INVOCATION_BYTES = 32 };

static const char spec_section[] = "X-Fleet-Check";

const char *check_path(const char *directory, const char *prefix, const char *name,
                       char room[PATH_MAX]) {
        (void)path_format(room, "%s/%s%s", directory, prefix, name);
        return room;
}

/* The drop-in */

static const char *service_value(const UnitFile *service, const char *name) {
        return unit_file_get_last(service, "Service", name);
}

/* With PermissionsStartOnly=, all commands but ExecStart= run as root and outside the sandbox. */
static bool lifts_restrictions(const UnitFile *service) {
        return unit_file_is_true(service, "Service", "PermissionsStartOnly");
}

static bool can_run_await(const UnitFile *service) {
        return !lifts_restrictions(service) && !service_value(service, "RootDirectory") &&
               !service_value(service, "RootImage") &&
               !sandbox_forbids(service, FLEET_AWAIT, true) &&
               !sandbox_forbids(service, "/run/fleet/checks", false);
}

/* Returns how many commands a pause needs: TimeoutStartSec= limits each command of a start. */
static size_t count_pauses(const UnitFile *service) {
        const char *value = service_value(service, "TimeoutStartSec")
                                    ?: service_value(service, "TimeoutSec");
        char room[UNIT_VALUE_BYTES];
        uint64_t us;

        value = unit_value_join(value, room);
        if (!value || timespan_parse(value, &us) < 0 || check_pause_step_us(us) == 0 ||
            check_pause_step_us(us) >= CHECK_PAUSE_MAX_US)
                return 1;
        us = CHECK_PAUSE_MAX_US / check_pause_step_us(us) + 1;
        return us < PAUSES_MAX ? (size_t)us : PAUSES_MAX;
}

/* Appends the restart settings. The start limit is turned off, unless another machine gets the unit
 * when systemd gives up on it (agent/moves/try-elsewhere.c). */
static int print_restarts(const UnitFile *service, const UnitFile *source, Buf *out) {
        _cleanup_(requirements_freep) Requirements *wanted = NULL;
        const char *restart = service_value(service, "Restart") ?: "no";
        const size_t n_pauses = can_run_await(service) ? count_pauses(service) : 0;
        int r = requirements_new(&wanted, source, NULL);

        for (size_t i = n_pauses; r == 0 && i > 0; i--)
                r = buf_printf(out, "ExecCondition=-" FLEET_AWAIT " pause %%t/fleet/checks/%s%%n\n",
                               check_pause_folder);
        if (r == 0 && !streq(restart, "always"))
                r = buf_printf(out, "Restart=%s\n",
                               streq(restart, "on-success") ? "always" : "on-failure");
        /* RestartSec= gives fleetd time to ask why a start has failed, and may be the only pause. */
        if (r == 0 && (streq(restart, "no") || n_pauses == 0) &&
            !service_value(service, "RestartSec"))
                r = buf_append_string(out, "RestartSec=1s\n");
        if (r == 0 && (!wanted->try_elsewhere || wanted->global || wanted->machine_id ||
                       unit_data_is_local(source)))
                r = buf_append_string(out, "[Unit]\nStartLimitIntervalSec=0\n");
        return r;
}

/* Appends the podman command of the generated service, with its global options. */
static int print_podman(const UnitFile *service, Buf *out) {
        const char *start = service_value(service, "ExecStart") ?: "",
                   *run = strstr(start, " run ");

        return buf_printf(out, "%.*s --events-backend=none",
                          run ? (int)(run - start) : (int)strlen("podman"), run ? start : "podman");
}

/* podman's generator leaves the container's options in the service, under another header. */
static int print_container_name(const UnitFile *service, Buf *out) {
        _cleanup_(freep) char *container = NULL;
        const int r = quadlet_get(service, "X-Container", "ContainerName", &container);

        return r ?: buf_printf(out, " %s", container ?: "systemd-%N");
}

int check_print_container(const UnitFile *service, const char *flags, Buf *out) {
        int r = print_podman(service, out) ?: buf_printf(out, " exec%s", flags);

        if (r == 0)
                r = print_container_name(service, out);
        /* fleet-env, the container's init, sets the variables of Secret=. */
        if (r == 0 && strstr(service_value(service, "ExecStart") ?: "", ":/run/fleet-env/"))
                r = buf_append_string(out, " /run/podman-init --");
        return r;
}

/* This drop-in changes nothing about how the service starts or restarts. The command is that of
 * programs/health/container.c. With a startup check, podman has its own pace. */
static int print_podman_drop_in(const HealthCheck *check, const UnitFile *service,
                                const UnitFile *source, Buf *out) {
        const bool is_awaited = quadlet_awaits_health(source) &&
                                !unit_file_get_last(source, "Container", "HealthStartupCmd");
        int r = buf_printf(out,
                           "# Written by fleet: the container has a health check (fleet.unit(5)).\n"
                           "[Unit]\nWants=fleet-health.service\n"
                           "[%s]\nKind=%u\nIntervalMs=%u\nTimeoutMs=%u\nFailures=%u\nGraceMs=%u\n"
                           "Awaited=%d\nContainer=" FLEET_HEALTH " %s",
                           spec_section, check->kind, check->interval_ms, check->timeout_ms,
                           check->n_failures, check->grace_ms, is_awaited,
                           is_awaited ? "--awaited-container" : "--container");

        if (r == 0)
                r = print_container_name(service, out) ?: buf_append_string(out, "\nArgument=");
        return r ?: print_podman(service, out) ?: buf_append_string(out, "\n");
}

static int print_drop_in(const HealthCheck *check, const UnitFile *service, const UnitFile *source,
                         Buf *out) {
        const bool is_active_early = !can_run_await(service) || sandbox_resets_files(service);
        const bool outlives_main = unit_remains_after_exit(service) ||
                                   streq_optional(service_value(service, "ExitType"), "cgroup");
        Diag obstacle = { 0 };
        int r = buf_append_string(out,
                                  "# Written by fleet: the unit has HealthCheck= (fleet.unit(5)).\n"
                                  "[Unit]\nWants=fleet-health.service\n[Service]\n");

        if (r == 0 && !is_active_early)
                r = buf_printf(out, "ExecStartPost=" FLEET_AWAIT " %s %%t/fleet/checks/%s%%n\n",
                               outlives_main ? "pass" : "pass-or-exit", check_passed_folder);
        if (r == 0 && check->restarts)
                r = print_restarts(service, source, out);
        if (r == 0)
                r = buf_printf(out,
                               "[%s]\nKind=%u\nPlace=%u\nPort=%u\nAddress=%s\nArgument=%s\n"
                               "IntervalMs=%u\nTimeoutMs=%u\nFailures=%u\nRestarts=%d\n",
                               spec_section, check->kind, check->place, check->port, check->address,
                               check->argument ?: "", check->interval_ms, check->timeout_ms,
                               check->n_failures, check->restarts);
        if (r == 0 && *check->host)
                r = buf_printf(out, "Host=%s\n", check->host);
        if (r == 0 && is_active_early)
                r = buf_append_string(out, "ActiveEarly=1\n");
        if (r == 0 && health_check_find_obstacle(source, check, &obstacle))
                r = buf_printf(out, "Obstacle=%s\n", obstacle.message);
        if (r < 0 || source == service)
                return r;
        return buf_append_string(out, "Container=") ?: check_print_container(service, "", out) ?: buf_append_string(out, "\n");
}

/* Finds the container's file in the text of its service. Both outputs stay NULL for a plain service. */
static int find_source(const char *name, const char *text, char **ret_name, UnitFile **ret_file) {
        _cleanup_(freep) char *copy = NULL;

        if (!generated_is_of(text, NULL))
                return 0;
        copy = strdup(text);
        if (!copy)
                return -ENOMEM;
        if (!generated_unseal(copy))
                return 0;
        *ret_name = text_format("%.*s.container", (int)(strrchr(name, '.') - name), name);
        return *ret_name ? unit_file_parse(copy, strlen(copy), ret_file, NULL) : -ENOMEM;
}

/* Only the generated service shows whether the image has a check, and what its settings are. */
static int add_image_check(const UnitFile *service, UnitFile *source) {
        int r = 0;

        if (quadlet_checks_health(source) || !quadlet_takes_image_check(source))
                return 0;
        FOREACH_IN_ARRAY (const UnitOption, option, service->options, service->n_options)
                if (r == 0 && streq(option->section, "X-Container") &&
                    begins_with(option->name, "Health"))
                        r = unit_file_add(source, "Container", option->name, option->value);
        return r;
}

int check_print_drop_in(const char *name, const char *text, Buf *out, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *service = NULL, *source = NULL;
        _cleanup_(health_check_done) HealthCheck check = { 0 };
        _cleanup_(freep) char *origin = NULL;
        int r;

        /* A template's drop-in would apply to instances that fleet does not know. */
        if ((!strstr(text, "Health") && !strstr(text, "healthy")) || unit_name_is_template(name))
                return 0;
        r = unit_file_parse(text, strlen(text), &service, NULL);
        if (r == 0)
                r = find_source(name, text, &origin, &source);
        if (r == 0 && source)
                r = add_image_check(service, source);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        if (source && health_check_read_podman(source, origin, &check))
                return print_podman_drop_in(&check, service, source, out);
        if (!health_check_is_set(source ?: service))
                return 0;
        r = health_check_read(source ?: service, origin ?: name, &check, diag);
        if (r < 0)
                return r;
        return print_drop_in(&check, service, source ?: service, out);
}

static uint32_t spec_number(const UnitFile *file, const char *name) {
        return (uint32_t)strtoul(unit_file_get_last(file, spec_section, name) ?: "0", NULL, 10);
}

static int spec_take(const UnitFile *file, CheckSpec *spec) {
        const char *argument = unit_file_get_last(file, spec_section, "Argument");
        const char *container = unit_file_get_last(file, spec_section, "Container");
        const char *obstacle = unit_file_get_last(file, spec_section, "Obstacle");
        HealthCheck *check = &spec->check;

        *check = (HealthCheck){ .kind = spec_number(file, "Kind"),
                                .place = spec_number(file, "Place"),
                                .port = (uint16_t)spec_number(file, "Port"),
                                .argument = strdup(argument ?: ""),
                                .interval_ms = spec_number(file, "IntervalMs"),
                                .timeout_ms = spec_number(file, "TimeoutMs"),
                                .n_failures = spec_number(file, "Failures"),
                                .restarts = spec_number(file, "Restarts") > 0,
                                .grace_ms = spec_number(file, "GraceMs") };
        (void)snprintf(check->address, sizeof(check->address), "%s",
                       unit_file_get_last(file, spec_section, "Address") ?: "");
        (void)snprintf(check->host, sizeof(check->host), "%s",
                       unit_file_get_last(file, spec_section, "Host") ?: "");
        spec->is_active_early = spec_number(file, "ActiveEarly") > 0;
        spec->is_awaited_by_podman = spec_number(file, "Awaited") > 0;
        spec->container = container ? strdup(container) : NULL;
        spec->obstacle = obstacle ? strdup(obstacle) : NULL;
        if (!check->argument || (container && !spec->container))
                return -ENOMEM;
        return check->kind == HEALTH_CHECK_NONE || check->kind > HEALTH_CHECK_PODMAN ||
                               check->interval_ms == 0 || check->timeout_ms == 0
                       ? -EBADMSG
                       : 0;
}

int check_spec_read(const char *link_directory, const char *name, CheckSpec *ret_spec) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t n_bytes;
        int r;

        *ret_spec = (CheckSpec){ 0 };
        (void)snprintf(path, sizeof(path), "%s/%s.d/%s", link_directory, name, check_drop_in_name);
        r = file_read(path, (size_t)16 * HEALTH_CHECK_MAX_BYTES, &text, &n_bytes);
        if (r == 0)
                r = unit_file_parse(text, n_bytes, &file, NULL);
        return r < 0 ? r : spec_take(file, ret_spec);
}

void check_spec_done(CheckSpec *spec) {
        health_check_done(&spec->check);
        free(TAKE(spec->container));
        free(TAKE(spec->obstacle));
}

/* systemd keeps the current invocation as a link. Returns false if there is none. */
static bool read_invocation(const char *link_directory, const char *name,
                            char ret_invocation[INVOCATION_BYTES + 1]) {
        char path[PATH_MAX];

        memset(ret_invocation, 0, INVOCATION_BYTES + 1);
        return readlink(check_path(link_directory, "../units/invocation:", name, path),
                        ret_invocation, INVOCATION_BYTES) > 0;
}

static bool names_invocation(const char *directory, const char *folder, const char *link_directory,
                             const char *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX], invocation[INVOCATION_BYTES + 1];

        return read_invocation(link_directory, name, invocation) &&
               file_read(check_path(directory, folder, name, path), sizeof(invocation), &text,
                         NULL) == 0 &&
               streq(text, invocation);
}

bool check_has_passed(const char *directory, const char *link_directory, const char *name) {
        return names_invocation(directory, check_passed_folder, link_directory, name);
}

void check_spare(const char *directory, const char *link_directory, const char *name) {
        char path[PATH_MAX], invocation[INVOCATION_BYTES + 1];

        if (!read_invocation(link_directory, name, invocation))
                return;
        (void)mkdir(directory, 0755);
        (void)mkdir(check_path(directory, check_spared_folder, "", path), 0755);
        (void)file_write(check_path(directory, check_spared_folder, name, path), invocation,
                         strlen(invocation), 0644);
}

bool check_is_spared(const char *directory, const char *link_directory, const char *name) {
        return names_invocation(directory, check_spared_folder, link_directory, name);
}

/* Results: "VERDICT RESTARTS TEXT". The usual one, of a unit that has always passed, is an empty file,
 * which takes no page of /run. */

int check_result_read(const char *directory, const char *name, CheckResult *ret_result) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX], *rest;
        unsigned long verdict;
        int r = file_read(check_path(directory, "", name, path), (size_t)2 * CHECK_TEXT_BYTES,
                          &text, NULL);

        *ret_result = (CheckResult){ 0 };
        if (r < 0)
                return r;
        rest = text;
        verdict = *text ? strtoul(text, &rest, 10) : CHECK_PASSING;
        if (verdict > CHECK_HOPELESS || (*text && rest == text))
                return -EBADMSG;
        ret_result->verdict = (CheckVerdict)verdict;
        ret_result->n_restarts = (uint32_t)strtoul(rest, &rest, 10);
        check_clean_text(rest, strlen(rest), ret_result->text);
        return 0;
}

int check_result_write(const char *directory, const char *name, const CheckResult *result) {
        char path[PATH_MAX], text[CHECK_TEXT_BYTES + 32] = "";

        if (result->verdict != CHECK_PASSING || result->n_restarts > 0)
                (void)snprintf(text, sizeof(text), "%u %" PRIu32 " %s\n", result->verdict,
                               result->n_restarts, result->text);
        return file_write(check_path(directory, "", name, path), text, strlen(text), 0600);
}

/* Matches ASCII's blanks and control characters, and the C1 controls, which terminals also obey. */
static bool is_blank_or_control(const unsigned char *c, size_t n_bytes) {
        return *c <= ' ' || *c == 0x7f || (n_bytes == 2 && c[0] == 0xc2 && c[1] < 0xa0);
}

void check_clean_text(const char *bytes, size_t n_bytes, char ret_text[CHECK_TEXT_BYTES]) {
        size_t n = 0;

        for (size_t i = 0; i < n_bytes;) {
                const size_t n_valid = utf8_sequence_bytes(bytes + i, n_bytes - i);
                const size_t n_step = n_valid ?: 1;

                if (n + n_step >= CHECK_TEXT_BYTES)
                        break;
                if (!is_blank_or_control((const unsigned char *)bytes + i, n_valid)) {
                        memcpy(ret_text + n, n_valid > 0 ? bytes + i : "?", n_step);
                        n += n_step;
                } else if (n > 0 && ret_text[n - 1] != ' ')
                        ret_text[n++] = ' ';
                i += n_step;
        }
        ret_text[n - (n > 0 && ret_text[n - 1] == ' ')] = '\0';
}

void check_excuse(const char *directory, const char *name, uint64_t until_us) {
        char path[PATH_MAX], text[24];

        (void)snprintf(text, sizeof(text), "%llu", (unsigned long long)until_us);
        (void)mkdir(check_path(directory, check_frozen_folder, "", path), 0755);
        (void)file_write(check_path(directory, check_frozen_folder, name, path), text, strlen(text),
                         0644);
}

uint64_t check_excused_until_us(const char *directory, const char *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        (void)file_read(check_path(directory, check_frozen_folder, name, path), PATH_MAX, &text,
                        NULL);
        return text ? strtoull(text, NULL, 10) : 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/*   HealthCheck=tcp [PORT] | http [PORT] [PATH] | exec COMMAND
 *
 * As in systemd, the last assignment counts, and an empty one restores the default. */

#include "lib/unit/options/health-check.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/number.h"
#include "lib/base/text.h"
#include "lib/base/timespan.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/options/update.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-name.h"

enum {
        INTERVAL_DEFAULT_MS = 5000,
        TIMEOUT_DEFAULT_MS = 5000,
        FAILURES_DEFAULT = 3,
        TIME_MIN_MS = 100,
        TIME_MAX_MS = 3600 * 1000,
        FAILURES_MAX = 1000,
        PODMAN_DEFAULT_MS = 30 * 1000, /* of HealthInterval= and HealthTimeout= */
        PODMAN_SLACK_MS = 5000,        /* for podman to start the command */
};

static const char blanks[] = " \t\r\n";

static const char *value_of(const UnitFile *file, const char *name) {
        return unit_file_get_last(file, "X-Fleet", name);
}

bool health_check_is_set(const UnitFile *file) {
        return value_of(file, "HealthCheck");
}

bool health_check_restarts(const UnitFile *file) {
        return health_check_is_set(file) &&
               !streq_optional(value_of(file, "HealthCheckAction"), "mark");
}

/* Settings */

static int read_time(const UnitFile *file, const char *name, uint32_t *ms, Diag *diag) {
        const char *value = value_of(file, name);
        uint64_t us;

        if (!value)
                return 0;
        if (timespan_parse(value, &us) < 0 || us / US_PER_MS < TIME_MIN_MS ||
            us / US_PER_MS > TIME_MAX_MS)
                return diag_set(diag, -EINVAL, "%s= must be a time span from 100ms to 1h", name);
        *ms = (uint32_t)(us / US_PER_MS);
        return 0;
}

/* Returns 0 unless the text is a number from 1 to `max`. */
static unsigned parse_count(const char *text, unsigned max) {
        uint64_t n;

        return number_parse_within(text, 1, max, &n) == 0 ? (unsigned)n : 0;
}

static int read_settings(const UnitFile *file, HealthCheck *check, Diag *diag) {
        const char *failures = value_of(file, "HealthCheckFailures");
        const char *action = value_of(file, "HealthCheckAction");
        int r = read_time(file, "HealthCheckInterval", &check->interval_ms, diag);

        if (r == 0)
                r = read_time(file, "HealthCheckTimeout", &check->timeout_ms, diag);
        if (r < 0)
                return r;
        if (failures)
                check->n_failures = parse_count(failures, FAILURES_MAX);
        if (check->n_failures == 0)
                return diag_set(diag, -EINVAL, "HealthCheckFailures= must be a number from 1 to %d",
                                FAILURES_MAX);
        if (action && !streq(action, "restart") && !streq(action, "mark"))
                return diag_set(diag, -EINVAL, "HealthCheckAction= must be restart or mark");
        check->restarts = health_check_restarts(file);
        return 0;
}

/* Which units can have a check */

static bool is_service_or_container(const UnitFile *file, const char *name) {
        static const char others[][8] = { "Timer",   "Socket", "Path", "Mount",
                                          "Network", "Volume", "Pod",  "Image" };

        if (name)
                return quadlet_kind(name) == QUADLET_CONTAINER ||
                       streq_optional(strrchr(name, '.'), ".service");
        for (size_t i = 0; i < ELEMENTSOF(others); i++)
                if (unit_file_has_section(file, others[i]))
                        return false;
        return true;
}

static int check_unit(const UnitFile *file, const char *name, Diag *diag) {
        if (!is_service_or_container(file, name))
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck= is only for services and containers; put it into the service of a socket or timer, or into a container of a pod");
        if (unit_runs_once(file))
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck= cannot be used with a job (Type=oneshot), whose exit status says whether it has succeeded");
        if (name && strlen(name) > HEALTH_CHECK_NAME_MAX_BYTES)
                return diag_set(diag, -EINVAL,
                                "the name of a unit with HealthCheck= can have %d bytes",
                                HEALTH_CHECK_NAME_MAX_BYTES);
        return 0;
}

/* Commands */

/* The command becomes an ExecStart= line. So refuse a prefix such as "+", which lifts the unit's
 * restrictions, and a lone ";", which begins another command that could have such a prefix. */
static int read_command(const char *command, HealthCheck *check, Diag *diag) {
        char quote = '\0';

        if (!isalnum((unsigned char)*command) && *command != '/' && *command != '%')
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck=exec needs a command that begins with the name or path of a program, without quotes or a prefix such as \"+\"");
        for (const char *c = command; *c; c++)
                if (*c == '\\' && c[1])
                        c++;
                else if (*c == '\\' || (!quote && (*c == '"' || *c == '\'')))
                        quote = *c;
                else if (*c == quote)
                        quote = '\0';
                else if (!quote && *c == ';' && strchr(blanks, c[-1]) && strchr(blanks, c[1]))
                        return diag_set(
                                diag, -EINVAL,
                                "HealthCheck=exec takes one command; for several, use sh -c '...'");
        if (quote)
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck=exec: the command ends in a backslash or an open quotation");
        check->kind = HEALTH_CHECK_EXEC;
        return text_copy(command, &check->argument);
}

/* Ports */

/* Finds the TCP port with the name or number `word`; with NULL, the first TCP port. */
static const EndpointPort *find_port(const EndpointPorts *ports, const char *word) {
        for (const EndpointPort *port = ports->items; port < ports->items + ports->n_items; port++)
                if (!port->is_udp && (!word || strcasecmp(word, port->name) == 0 ||
                                      parse_count(word, UINT16_MAX) == port->inner))
                        return port;
        return NULL;
}

static int place_unannounced(const UnitFile *file, const char *name, HealthCheck *check) {
        EndpointPort port = { .number = check->port, .inner = check->port };
        int r;

        check->place = HEALTH_CHECK_LOCAL;
        if (!name || quadlet_kind(name) == QUADLET_NONE ||
            quadlet_says(file, "Container", "Network", "host"))
                return 0;
        r = ports_find_published(file, name, &port, check->address);
        if (r == 0)
                check->place = HEALTH_CHECK_CONTAINER;
        check->port = port.number;
        return r < 0 ? r : 0;
}

static bool has_ports_with_specifiers(const UnitFile *file) {
        FOREACH_OPTION (option, file, NULL, "Port")
                if (strchr(option->value, '%'))
                        return true;
        return false;
}

static int read_port(const UnitFile *file, const char *name, const char *word, HealthCheck *check,
                     Diag *diag) {
        const EndpointPort *port;
        EndpointPorts ports;
        int r = endpoint_ports_read(file, name, &ports, diag);

        if (r < 0)
                return r;
        port = find_port(&ports, word);
        if (port) {
                check->port = port->number;
                check->place = ports.place == ENDPOINT_IN_CONTAINER ? HEALTH_CHECK_CONTAINER
                                                                    : HEALTH_CHECK_ANNOUNCED;
                memcpy(check->address, ports.address, sizeof(check->address));
                return domain_find_host(file, name, &ports, port, check->host) == -ENOMEM ? -ENOMEM
                                                                                          : 0;
        }
        check->port = word ? (uint16_t)parse_count(word, UINT16_MAX) : 0;
        if (check->port > 0)
                return place_unannounced(file, name, check);
        if (!name && (has_ports_with_specifiers(file) || (word && strchr(word, '%'))))
                return 0;
        if (!word)
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck= needs a TCP port: add Port=, or name one, as in \"tcp 5432\" or \"http 8080 /healthz\"");
        return diag_set(
                diag, -EINVAL,
                "HealthCheck=: \"%.40s\" is not a port from 1 to 65535 or the name of a Port=%s",
                word, check->argument ? ", and a path begins with \"/\"" : "");
}

static int read_path(const char *path, HealthCheck *check, Diag *diag) {
        bool is_valid = *path == '/';

        for (const char *c = path; *c; c++)
                is_valid &= *c > ' ' && *c < 0x7f && *c != '\\';
        if (!is_valid)
                return diag_set(
                        diag, -EINVAL,
                        "HealthCheck=http: a path begins with \"/\", and has only the characters of a URL");
        return text_copy(path, &check->argument);
}

static int read_target(const UnitFile *file, const char *name, const char *words,
                       HealthCheck *check, Diag *diag) {
        _cleanup_(freep) char *expanded = NULL;
        const char *port = NULL, *word;
        char *rest = NULL;
        int r = specifier_expand(words, name, &expanded);

        if (r < 0)
                return r;
        word = strtok_r(expanded, blanks, &rest);
        if (word && *word != '/') {
                port = word;
                word = strtok_r(NULL, blanks, &rest);
        }
        if (check->kind == HEALTH_CHECK_HTTP) {
                r = read_path(word ?: "/", check, diag);
                word = strtok_r(NULL, blanks, &rest);
        }
        if (r == 0 && word)
                r = diag_set(
                        diag, -EINVAL,
                        "HealthCheck=: \"%.40s\" is too much; expected \"tcp [PORT]\" or \"http [PORT] PATH\"",
                        word);
        return r < 0 ? r : read_port(file, name, port, check, diag);
}

static int read_check(const UnitFile *file, const char *name, HealthCheck *check, Diag *diag) {
        _cleanup_(freep) char *value = NULL;
        char *kind, *rest = NULL;
        int r = specifier_expand(value_of(file, "HealthCheck"), NULL, &value);

        if (r < 0)
                return r;
        if (strlen(value) > HEALTH_CHECK_MAX_BYTES)
                return diag_set(diag, -EINVAL, "HealthCheck= has more than the maximum of %d bytes",
                                HEALTH_CHECK_MAX_BYTES);

        kind = strtok_r(value, blanks, &rest);
        if (streq_optional(kind, "exec"))
                return read_command(rest + strspn(rest, blanks), check, diag);
        if (!streq_optional(kind, "tcp") && !streq_optional(kind, "http"))
                return diag_set(diag, -EINVAL,
                                "HealthCheck= must be \"tcp\", \"http PATH\" or \"exec COMMAND\"");
        check->kind = streq(kind, "tcp") ? HEALTH_CHECK_TCP : HEALTH_CHECK_HTTP;
        return read_target(file, name, rest, check, diag);
}

int health_check_read(const UnitFile *file, const char *name, HealthCheck *ret_check, Diag *diag) {
        int r;

        *ret_check = (HealthCheck){ .interval_ms = INTERVAL_DEFAULT_MS,
                                    .timeout_ms = TIMEOUT_DEFAULT_MS,
                                    .n_failures = FAILURES_DEFAULT };
        r = read_settings(file, ret_check, diag);
        if (r < 0 || !health_check_is_set(file))
                return r;
        r = check_unit(file, name, diag);
        if (r < 0)
                return r;
        return read_check(file, name && !unit_name_is_template(name) ? name : NULL, ret_check,
                          diag);
}

/* podman judges these values. One that is no time span, such as "disable", gives `default_ms`. */
static uint32_t podman_time_ms(const UnitFile *file, const char *name, uint32_t default_ms) {
        _cleanup_(freep) char *value = NULL;
        uint64_t us;

        if (quadlet_get(file, "Container", name, &value) < 0 || !value ||
            timespan_parse(value, &us) < 0 || us / US_PER_MS < TIME_MIN_MS)
                return default_ms;
        return (uint32_t)MIN(us / US_PER_MS, TIME_MAX_MS);
}

bool health_check_read_podman(const UnitFile *file, const char *name, HealthCheck *ret_check) {
        const char *retries = unit_file_get_last(file, "Container", "HealthRetries") ?: "";
        uint64_t grace_ms;

        if (health_check_is_set(file) || !quadlet_checks_health(file) ||
            check_unit(file, name, NULL) < 0)
                return false;
        *ret_check = (HealthCheck){
                .kind = HEALTH_CHECK_PODMAN,
                .interval_ms = podman_time_ms(file, "HealthInterval", PODMAN_DEFAULT_MS),
                .timeout_ms = podman_time_ms(file, "HealthTimeout", PODMAN_DEFAULT_MS) +
                              PODMAN_SLACK_MS,
                .n_failures = parse_count(retries, FAILURES_MAX) ?: FAILURES_DEFAULT,
        };
        /* As long as podman takes to call it unhealthy, which a startup check puts off. */
        grace_ms = podman_time_ms(file, "HealthStartPeriod", 0) +
                   (uint64_t)ret_check->interval_ms * ret_check->n_failures;
        grace_ms = MAX(grace_ms, (uint64_t)INTERVAL_DEFAULT_MS * FAILURES_DEFAULT);
        if (unit_file_get_last(file, "Container", "HealthStartupCmd"))
                grace_ms = unit_start_timeout_ms(file) ? grace_ms + unit_start_timeout_ms(file) : 0;
        ret_check->grace_ms = (uint32_t)MIN(grace_ms, UINT32_MAX);
        return true;
}

int health_check_validate(const UnitFile *file, const char *name, Diag *diag) {
        _cleanup_(health_check_done) HealthCheck check = { 0 };

        return health_check_read(file, name, &check, diag);
}

bool health_check_find_obstacle(const UnitFile *file, const HealthCheck *check, Diag *ret_hint) {
        const char *own_network = sandbox_own_network(file), *command = check->argument;
        const SandboxRule *rule = NULL;
        char program[PATH_MAX];

        if (check->kind == HEALTH_CHECK_EXEC) {
                /* A container's command is not under the sandbox of its service. */
                (void)snprintf(program, sizeof(program), "%s%.*s",
                               *command == '/' ? "" : "/usr/bin/",
                               (int)strcspn(command, " \t\r\n\\"), command);
                if (!unit_file_has_section(file, "Container") && *command != '%')
                        rule = sandbox_forbids(file, program, true);
                if (rule)
                        diag_set(ret_hint, 0,
                                 "HealthCheck= needs %.200s, which %s= forbids: %s %s=", program,
                                 rule->setting, rule->exception ? "add it to" : "take it out of",
                                 rule->exception ?: rule->setting);
                return rule;
        }
        if (check->kind == HEALTH_CHECK_NONE)
                return false;
        if (own_network)
                diag_set(
                        ret_hint, 0,
                        "%s= keeps HealthCheck= from connecting, unless a socket unit listens for the service: use HealthCheck=exec",
                        own_network);
        else if (sandbox_denies_network(file))
                diag_set(
                        ret_hint, 0,
                        "IPAddressDeny= keeps HealthCheck= from connecting at the machine's address: add that to IPAddressAllow=, or use HealthCheck=exec");
        return own_network || sandbox_denies_network(file);
}

bool health_check_misses_domain(const UnitFile *file, const char *name, Diag *ret_hint) {
        _cleanup_(health_check_done) HealthCheck check = { 0 };
        _cleanup_(freep) char *instance = NULL;
        EndpointPorts ports;

        if (unit_name_is_template(name))
                name = instance = text_format("%.*s@1%s", (int)strcspn(name, "@"), name,
                                              strrchr(name, '.'));
        if (!name || !domain_is_used(file) || domain_check(file, name, NULL) < 0 ||
            health_check_read(file, name, &check, NULL) < 0 || check.port == 0 ||
            endpoint_ports_read(file, name, &ports, NULL) < 0)
                return false;
        if (!*check.host)
                return diag_set(
                               ret_hint, -EINVAL,
                               "HealthCheck= tests port %u, to which no Domain= leads, so a version that fails its clients can pass: name the domain's port, as in \"HealthCheck=http PORT /path\"",
                               check.port) < 0;
        FOREACH_IN_ARRAY (const EndpointPort, port, ports.items, ports.n_items)
                if (check.kind == HEALTH_CHECK_HTTP && port->number == check.port &&
                    STREQ_ANY(port->name, "https", "grpc"))
                        return diag_set(
                                       ret_hint, -EINVAL,
                                       "HealthCheck=http speaks plain HTTP/1.1, but the entry speaks %s to port %u: use HealthCheck=tcp or exec",
                                       port->name, check.port) < 0;
        return false;
}

void health_check_done(HealthCheck *check) {
        free_text(check->argument);
        *check = (HealthCheck){ 0 };
}

static bool ports_differ(const UnitFile *a, const UnitFile *b) {
        const UnitOption *x = NULL, *y = NULL;

        do {
                x = unit_file_next(a, x, "X-Fleet", "Port");
                y = unit_file_next(b, y, "X-Fleet", "Port");
        } while (x && y && streq(x->value, y->value));
        return x || y;
}

bool health_check_differs(const UnitFile *a, const UnitFile *b) {
        const char *value = value_of(a, "HealthCheck");

        if (!streq_optional(value, value_of(b, "HealthCheck")) ||
            health_check_restarts(a) != health_check_restarts(b))
                return true;
        return value && !begins_with(value, "exec") && ports_differ(a, b);
}

/* SPDX-License-Identifier: Apache-2.0 */

/* A domain ends up in the configuration of a proxy, and in the arguments of an ACME client. So it may
 * contain only characters that are special to neither. */

#include "lib/unit/options/domain.h"

#include <stdio.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/options/update.h"
#include "lib/unit/unit-name.h"

enum { HOST_MAX_BYTES = 253, PATH_MAX_BYTES = 200, DOMAINS_MAX = 100 /* of a unit */ };

void domain_claims_done(DomainClaims *claims) {
        FOREACH_IN_ARRAY (DomainClaim, claim, claims->items, claims->n_items) {
                free_text(claim->domain);
                free_text(claim->target);
                free_text(claim->unit);
                free_text(claim->within);
        }
        free(claims->items);
        *claims = (DomainClaims){ 0 };
}

bool domain_is_used(const UnitFile *file) {
        return file && unit_file_get_last(file, "X-Fleet", "Domain");
}

bool domain_has_wildcard_or_port(const UnitFile *file) {
        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "Domain")
                if (strpbrk(option->value, "*:"))
                        return true;
        return false;
}

static bool names_instance(const char *text) {
        return strstr(text, "%i") || strstr(text, "%n") || strstr(text, "%N");
}

bool domain_is_of_instance(const UnitFile *file) {
        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "Domain")
                if (names_instance(option->value))
                        return true;
        return false;
}

/* Checks the labels, and puts them into lower case. Refuses a numeric last label: an IP address. */
static bool normalize_host(char *host, size_t n_bytes) {
        char label[ENDPOINT_LABEL_BYTES] = "";

        for (size_t at = begins_with(host, "*.") ? 2 : 0, n; at <= n_bytes; at += n + 1) {
                n = strcspn(host + at, "./");
                if (!endpoint_label(host + at, n, label) || strncasecmp(label, host + at, n) != 0)
                        return false;
                memcpy(host + at, label, n);
        }
        return n_bytes <= HOST_MAX_BYTES && label[strspn(label, "0123456789")] != '\0';
}

/* Checks the path, and removes a final slash. */
static bool normalize_path(char *path) {
        static const char allowed[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~/";
        const size_t n_bytes = strspn(path, allowed);

        if (path[n_bytes] || n_bytes > PATH_MAX_BYTES || strstr(path, "//"))
                return false;
        if (n_bytes > 0 && path[n_bytes - 1] == '/')
                path[n_bytes - 1] = '\0';
        return true;
}

/* The port with the name http, else the first one for TCP; or NULL. */
static const EndpointPort *choose_port(const EndpointPorts *ports) {
        const EndpointPort *chosen = NULL;

        FOREACH_IN_ARRAY (const EndpointPort, port, ports->items, ports->n_items)
                if (!port->is_udp && (!chosen || streq(port->name, "http")))
                        chosen = port;
        return chosen;
}

static const EndpointPort *find_named_port(const EndpointPorts *ports, const char *name) {
        FOREACH_IN_ARRAY (const EndpointPort, port, ports->items, ports->n_items)
                if (!port->is_udp && *name && strcasecmp(port->name, name) == 0)
                        return port;
        return NULL;
}

/* With `is_of_instance` (the domain was written with %i, %n or %N), the target is that instance alone.
 * In DNS, "_http" also stands for a port without a name. */
static int add_claim(DomainClaims *claims, const char *domain, bool is_of_instance,
                     const char *name, const EndpointPort *port, Diag *diag) {
        EndpointLabels labels;
        DomainClaim *claim;

        (void)endpoint_labels(name, &labels);
        if (is_of_instance && !*labels.instance)
                return diag_set(
                        diag, -EINVAL,
                        "Domain=%.80s leads to one instance, which needs a name in DNS: name the instance with letters, digits and hyphens",
                        domain);
        claim = ARRAY_APPEND(claims->items, claims->n_items);
        if (!claim)
                return -ENOMEM;
        *claim = (DomainClaim){
                strdup(domain),
                text_format("_%s._tcp.%s%s%s", *port->name ? port->name : "http",
                            is_of_instance ? labels.instance : "", is_of_instance ? "." : "",
                            labels.name),
                strdup(name),
        };
        return claim->domain && claim->target && claim->unit ? 0 : -ENOMEM;
}

/* "[*.]HOST[/PATH][:PORTNAME]" */
static int add_word(DomainClaims *claims, const char *word, const char *name,
                    const EndpointPorts *ports, Diag *diag) {
        const bool has_instance = names_instance(word);
        _cleanup_(freep) char *domain = NULL;
        const EndpointPort *port;
        size_t n_host_bytes;
        char *port_name;

        if (name ? has_instance && unit_name_is_template(name) : strchr(word, '%') != NULL)
                return 0;
        if (specifier_expand(word, name, &domain) < 0)
                return -ENOMEM;

        port_name = domain;
        (void)strsep(&port_name, ":");
        n_host_bytes = strcspn(domain, "/");
        if (strstr(word, "://") || !normalize_host(domain, n_host_bytes))
                return diag_set(
                        diag, -EINVAL,
                        "Domain=%.80s: expected a host name such as shop.example.com or *.example.com, without https://; write other alphabets in Punycode (xn--)",
                        word);
        if (!normalize_path(domain + n_host_bytes))
                return diag_set(
                        diag, -EINVAL,
                        "Domain=%.80s: a path has at most %d letters, digits, single slashes and \"-._~\"",
                        word, PATH_MAX_BYTES);
        if (!name || unit_name_is_template(name))
                return 0;

        port = port_name ? find_named_port(ports, port_name) : choose_port(ports);
        if (!port)
                return diag_set(
                        diag, -EINVAL,
                        "Domain=%.80s: only the name of a TCP port can follow the colon, as in Port=admin:9000 and Domain=example.com/path:admin",
                        word);
        return add_claim(claims, domain, has_instance && unit_name_is_instance(name), name, port,
                         diag);
}

/* The entry would spread the requests over both ports. Looks at the claims from `first` on. */
static int check_unique(const DomainClaims *claims, size_t first, Diag *diag) {
        for (size_t i = first; i < claims->n_items; i++)
                for (size_t k = first; k < i; k++)
                        if (streq(claims->items[i].domain, claims->items[k].domain) &&
                            !streq(claims->items[i].target, claims->items[k].target))
                                return diag_set(
                                        diag, -EINVAL,
                                        "Domain=%.80s leads to two ports: give each its own name or path",
                                        claims->items[i].domain);
        return 0;
}

static void set_stop_delay(const UnitFile *file, DomainClaims *claims, size_t first) {
        const StopDelay delay = stop_delay_read(file);

        for (size_t i = first; delay.is_set && i < claims->n_items; i++)
                claims->items[i].stop_delay_ms = delay.last_ms;
}

int domain_claims_read(const UnitFile *file, const char *name, DomainClaims *claims, Diag *diag) {
        _cleanup_(strlist_done) StrList words = { 0 };
        const EndpointPort *port;
        const size_t first = claims->n_items;
        EndpointPorts ports;
        int r;

        if (!domain_is_used(file))
                return 0;
        r = endpoint_ports_read(file, name, &ports, diag);
        if (r < 0)
                return r;
        /* A template may seem to have no port, since a Port= with specifiers is skipped there. */
        port = choose_port(&ports);
        if (!port && (!endpoint_has_ports(file) || (name && !unit_name_is_template(name))))
                return diag_set(
                        diag, -EINVAL,
                        "Domain= needs the TCP port on which the unit serves HTTP: add a line such as Port=http:8080");

        r = unit_read_words(file, "X-Fleet", "Domain", NULL, &words);
        if (words.n_items > DOMAINS_MAX)
                return diag_set(diag, -EINVAL, "Domain= has more than the maximum of %d names",
                                DOMAINS_MAX);
        for (size_t i = 0; r == 0 && i < words.n_items; i++)
                r = add_word(claims, words.items[i], name, &ports, diag);
        if (r == 0 && domain_has_wildcard_or_port(file))
                r = check_unique(claims, first, diag);
        set_stop_delay(file, claims, first);
        return r;
}

int domain_check(const UnitFile *file, const char *name, Diag *diag) {
        _cleanup_(domain_claims_done) DomainClaims claims = { 0 };

        return domain_claims_read(file, name, &claims, diag);
}

/* Units with the same DNS name share their endpoints, so they may also share a domain. */
const DomainClaim *domain_find_rival(const DomainClaims *claims, const DomainClaim *claim) {
        EndpointLabels own, other;

        (void)endpoint_labels(claim->unit, &own);
        FOREACH_IN_ARRAY (const DomainClaim, rival, claims->items, claims->n_items)
                if (streq(rival->domain, claim->domain) &&
                    !(endpoint_labels(rival->unit, &other) && streq(other.name, own.name)))
                        return rival;
        return NULL;
}

static const EndpointPort *port_of_claim(const DomainClaim *claim, const EndpointPorts *ports) {
        char name[ENDPOINT_PORT_NAME_BYTES];

        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(claim->target + 1, "."),
                       claim->target + 1);
        return find_named_port(ports, name) ?: choose_port(ports);
}

int domain_find_host(const UnitFile *file, const char *name, const EndpointPorts *ports,
                     const EndpointPort *port, char ret_host[DOMAIN_HOST_BYTES]) {
        _cleanup_(domain_claims_done) DomainClaims claims = { 0 };
        const int r = domain_claims_read(file, name, &claims, NULL);

        *ret_host = '\0';
        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const DomainClaim, claim, claims.items, claims.n_items) {
                const bool is_wildcard = *claim->domain == '*';
                const char *host = claim->domain + is_wildcard;

                if (port_of_claim(claim, ports)->number != port->number ||
                    (is_wildcard && *ret_host))
                        continue;
                (void)snprintf(ret_host, DOMAIN_HOST_BYTES, "%s%.*s", is_wildcard ? "www" : "",
                               (int)strcspn(host, "/"), host);
                if (!is_wildcard)
                        break;
        }
        return 0;
}

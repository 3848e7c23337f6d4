/* SPDX-License-Identifier: Apache-2.0 */

/* A name that has records of another type, or names below it, gets an empty answer. NXDOMAIN would make
 * musl and caches give up on the name's other types, too (RFC 8020).
 *
 * The target of an SRV record is a name made from the endpoint's address, 10-0-0-7.web.fleet.internal.
 * An instance's name would not do: a global unit has one name for many addresses. */

#include "programs/dns/zone.h"

#include <ctype.h>
#include <stdio.h>

#include "lib/base/collections/foreach.h"

enum {
        LABELS_MAX = 6, /* _PORT._tcp.INSTANCE.NAME.fleet.internal */
        SRV_FIXED_BYTES = 3 * NS_INT16SZ,
        SRV_WEIGHT = 1, /* HAProxy sends nothing to a server with the weight 0 */
};

/* Names */

/* Copies a label in lower case. A dot or NUL becomes "?", so the label cannot pose as another name. */
static void copy_label(const uint8_t *label, char ret_text[static ENDPOINT_LABEL_BYTES]) {
        for (size_t i = 0; i < label[0]; i++)
                ret_text[i] = label[1 + i] && label[1 + i] != '.' ? (char)tolower(label[1 + i])
                                                                  : '?';
        ret_text[label[0]] = '\0';
}

/* `labels` are the labels before "fleet.internal", from right to left. */
static ZoneForm parse_labels(char labels[][ENDPOINT_LABEL_BYTES], size_t n, ZoneName *name) {
        size_t i = 1;

        if (streq(labels[0], ENDPOINT_MACHINES)) {
                if (n != 2)
                        return n == 1 ? ZONE_MACHINES : ZONE_NOTHING;
                (void)snprintf(name->key, sizeof(name->key), "%s" ANSWER_HOST_SUFFIX, labels[1]);
                return ZONE_ADDRESS;
        }

        memcpy(name->key, labels[0], ENDPOINT_LABEL_BYTES);
        if (i < n && labels[i][0] != '_')
                memcpy(name->instance, labels[i++], ENDPOINT_LABEL_BYTES);
        if (i == n)
                return ZONE_ADDRESS;

        name->is_udp = streq(labels[i], "_udp");
        if (!name->is_udp && !streq(labels[i], "_tcp"))
                return ZONE_NOTHING;
        if (++i == n)
                return ZONE_PROTOCOL;
        if (i + 1 < n || labels[i][0] != '_' || !labels[i][1])
                return ZONE_NOTHING;
        memcpy(name->port, labels[i] + 1, ENDPOINT_LABEL_BYTES - 1);
        return ZONE_SERVICE;
}

void zone_name_parse(const Question *question, ZoneName *ret_name) {
        char labels[LABELS_MAX][ENDPOINT_LABEL_BYTES] = { 0 };
        size_t starts[NS_MAXCDNAME / 2 + 1], n = 0;

        for (size_t at = MESSAGE_NAME_AT; question->bytes[at]; at += 1 + question->bytes[at])
                starts[n++] = at;
        for (size_t i = 0; i < n && i < LABELS_MAX; i++)
                copy_label(question->bytes + starts[n - 1 - i], labels[i]);

        *ret_name = (ZoneName){ ZONE_FOREIGN };
        if (n < 2 || !streq(labels[0], "internal") || !streq(labels[1], "fleet"))
                return;

        ret_name->apex_at = starts[n - 2];
        if (n == 2 || n > LABELS_MAX)
                ret_name->form = n == 2 ? ZONE_APEX : ZONE_NOTHING;
        else
                ret_name->form = parse_labels(labels + 2, n - 2, ret_name);
        if (ret_name->form == ZONE_NOTHING ||
            (*ret_name->key && !answer_key_is_valid(ret_name->key))) {
                ret_name->form = ZONE_NOTHING;
                *ret_name->key = '\0';
        }
}

/* 10-0-0-7, or the 32 hexadecimal digits of an IPv6 address. */
static void address_label(const AnswerEndpoint *endpoint, char ret[static ENDPOINT_LABEL_BYTES]) {
        const uint8_t *a = endpoint->address;

        if (endpoint->n_address_bytes == NS_INADDRSZ)
                (void)snprintf(ret, ENDPOINT_LABEL_BYTES, "%u-%u-%u-%u", a[0], a[1], a[2], a[3]);
        else
                for (size_t i = 0; i < NS_IN6ADDRSZ; i++)
                        (void)snprintf(ret + 2 * i, 3, "%02x", a[i]);
}

static bool has_instance(const AnswerEndpoint *endpoint, const ZoneName *name) {
        const char *instance = name->instance;
        char label[ENDPOINT_LABEL_BYTES];

        if (!*instance || streq(instance, endpoint->instance))
                return !endpoint->is_srv_only || name->form != ZONE_ADDRESS;
        if (strlen(instance) < strlen("0-0-0-0"))
                return false;
        address_label(endpoint, label);
        return streq(instance, label);
}

/* Returns the endpoint's port with the requested name, or else its first unnamed port; 0 if none. */
static uint16_t find_port(const AnswerEndpoint *endpoint, const ZoneName *name) {
        uint16_t unnamed = 0;
        bool is_taken = false;

        FOREACH_IN_ARRAY (const AnswerPort, p, endpoint->ports, endpoint->n_ports) {
                const bool has_name = name->form == ZONE_PROTOCOL || streq(p->name, name->port);

                is_taken |= has_name;
                if (p->is_udp != name->is_udp)
                        continue;
                if (has_name)
                        return p->number;
                if (!*p->name && !unnamed)
                        unnamed = p->number;
        }
        return is_taken ? 0 : unnamed;
}

/* Records */

typedef struct Match {
        uint16_t i_endpoint;
        uint16_t port;      /* SRV only */
        uint16_t target_at; /* SRV only: the offset of the target's name in the reply */
} Match;

typedef struct Matches {
        const Answer *answer;
        Match items[ANSWER_ENDPOINTS_MAX];
        size_t n_items;
        bool exists; /* the name exists, if only with records of other types */
} Matches;

static const AnswerEndpoint *endpoint_of(const Matches *matches, size_t i) {
        return &matches->answer->endpoints[matches->items[i].i_endpoint];
}

static ns_type address_type(const AnswerEndpoint *endpoint) {
        return endpoint->n_address_bytes == NS_INADDRSZ ? ns_t_a : ns_t_aaaa;
}

static bool same_address(const AnswerEndpoint *a, const AnswerEndpoint *b) {
        return a->n_address_bytes == b->n_address_bytes &&
               memcmp(a->address, b->address, a->n_address_bytes) == 0;
}

/* Endpoints are sorted, so those with one address are neighbours. */
static bool is_repeated(const Matches *matches, const AnswerEndpoint *endpoint, uint16_t port) {
        for (size_t i = matches->n_items;
             i-- > 0 && same_address(endpoint_of(matches, i), endpoint);)
                if (matches->items[i].port == port)
                        return true;
        return false;
}

static void find_matches(const ZoneName *name, uint16_t type, Matches *matches) {
        for (size_t i = 0; i < matches->answer->n_endpoints; i++) {
                const AnswerEndpoint *endpoint = &matches->answer->endpoints[i];
                const bool is_address = name->form == ZONE_ADDRESS;
                const uint16_t port = is_address ? 0 : find_port(endpoint, name);

                if ((!is_address && port == 0) || !has_instance(endpoint, name))
                        continue;
                matches->exists = true;
                if (name->form != ZONE_PROTOCOL && !is_repeated(matches, endpoint, port) &&
                    (type == ns_t_any || type == (is_address ? address_type(endpoint) : ns_t_srv)))
                        matches->items[matches->n_items++] = (Match){ (uint16_t)i, port };
        }
}

static bool add_address(Reply *reply, ns_sect section, size_t at, const AnswerEndpoint *endpoint) {
        return reply_add(reply, section, at, address_type(endpoint), endpoint->address,
                         endpoint->n_address_bytes);
}

/* Adds an SRV record. RFC 2782 forbids compressing its target. */
static bool add_service(Reply *reply, const char *key, const AnswerEndpoint *endpoint,
                        Match *match) {
        char label[ENDPOINT_LABEL_BYTES], target[NS_MAXCDNAME];
        uint8_t data[SRV_FIXED_BYTES + NS_MAXCDNAME], *at = data;
        size_t n_target_bytes;

        address_label(endpoint, label);
        n_target_bytes = 2 + (size_t)snprintf(target, sizeof(target), "%s.%s." ENDPOINT_DOMAIN,
                                              label, key);
        NS_PUT16(0, at);
        NS_PUT16(SRV_WEIGHT, at);
        NS_PUT16(match->port, at);
        if (ns_name_pton(target, at, NS_MAXCDNAME) < 0 ||
            !reply_add(reply, ns_s_an, MESSAGE_NAME_AT, ns_t_srv, data,
                       SRV_FIXED_BYTES + n_target_bytes))
                return false;
        match->target_at = (uint16_t)(reply->n_bytes - n_target_bytes);
        return true;
}

static void add_matches(Reply *reply, const ZoneName *name, Matches *matches, size_t first) {
        const size_t n = matches->n_items;

        for (size_t k = 0; k < n; k++) {
                const size_t i = (first + k) % n;
                const AnswerEndpoint *endpoint = endpoint_of(matches, i);

                if (name->form == ZONE_SERVICE
                            ? !add_service(reply, name->key, endpoint, &matches->items[i])
                            : !add_address(reply, ns_s_an, MESSAGE_NAME_AT, endpoint))
                        return;
        }

        /* Add the addresses of as many SRV targets as fit; the client asks for the others. */
        for (size_t i = 0; name->form == ZONE_SERVICE && i < n; i++)
                if (i == 0 || !same_address(endpoint_of(matches, i - 1), endpoint_of(matches, i)))
                        (void)add_address(reply, ns_s_ar, matches->items[i].target_at,
                                          endpoint_of(matches, i));
}

/* The last of the SOA's numbers is how long a client may cache a negative answer (RFC 2308). */
static void add_soa(Reply *reply, ns_sect section, const ZoneName *name) {
        static const uint32_t numbers[] = { 1, 3600, 600, 86400, MESSAGE_TTL_S };
        uint8_t data[NS_INT16SZ + 1 + sizeof(numbers)], *at = data;

        NS_PUT16(NS_CMPRSFLGS << 8 | name->apex_at, at);
        *at++ = 0; /* no mailbox */
        for (size_t i = 0; i < ELEMENTSOF(numbers); i++)
                NS_PUT32(numbers[i], at);
        (void)reply_add(reply, section, name->apex_at, ns_t_soa, data, sizeof(data));
}

static unsigned rotate(ZoneRotation *rotation, uint16_t type) {
        if (type == ns_t_a)
                return rotation->a++;
        return type == ns_t_aaaa ? rotation->aaaa++ : rotation->srv++;
}

size_t zone_reply(Reply *reply, const ZoneName *name, const Answer *answer,
                  ZoneRotation *rotation) {
        const Question *question = reply->question;
        Matches matches; /* not zeroed: it is large */

        if (question->class != ns_c_in && question->class != ns_c_any)
                return reply_end(reply, ns_r_refused, false);

        matches.answer = answer;
        matches.n_items = 0;
        matches.exists = name->form == ZONE_APEX || name->form == ZONE_MACHINES;
        if (*name->key)
                find_matches(name, question->type, &matches);

        if (matches.n_items > 0)
                add_matches(reply, name, &matches,
                            matches.n_items > 1 ? rotate(rotation, question->type) : 0);
        else if (name->form == ZONE_APEX &&
                 (question->type == ns_t_soa || question->type == ns_t_any))
                add_soa(reply, ns_s_an, name);
        else
                add_soa(reply, ns_s_ns, name);
        return reply_end(reply, matches.exists ? ns_r_noerror : ns_r_nxdomain, true);
}

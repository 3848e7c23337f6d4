/* SPDX-License-Identifier: Apache-2.0 */

/* Keys, and reading an answer. */

#include "machine/dns-answer.h"

#include <arpa/inet.h>

#include "lib/base/collections/array.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "machine/span.h"

bool answer_key_is_valid(const char *key) {
        const size_t n = strspn(key, "abcdefghijklmnopqrstuvwxyz0123456789-");

        if (n == 0 || n >= ENDPOINT_LABEL_BYTES || key[0] == '-' || key[n - 1] == '-')
                return false;
        return key[n] ? streq(key + n, ANSWER_HOST_SUFFIX) || answer_key_is_network(key)
                      : !streq(key, ENDPOINT_MACHINES);
}

bool answer_key_is_host(const char *key) {
        return streq_optional(strchr(key, '.'), ANSWER_HOST_SUFFIX);
}

bool answer_key_is_network(const char *key) {
        unsigned number;

        return span_parse_key(key, &number);
}

static bool parse_port(char *text, AnswerPort *ret_port) {
        const char *name = strsep(&text, ":");
        unsigned long number;
        char *end;

        if (!text)
                return false;
        number = strtoul(text, &end, 10);
        *ret_port = (AnswerPort){ name, (uint16_t)number, streq(end, "/udp") };
        return number > 0 && number <= UINT16_MAX && (ret_port->is_udp || streq(end, "/tcp"));
}

static int parse_ports(char *text, AnswerEndpoint *endpoint) {
        AnswerPort ports[ENDPOINT_PORTS_MAX];
        size_t n = 0;

        while (text && n < ENDPOINT_PORTS_MAX)
                n += parse_port(strsep(&text, ","), &ports[n]);
        if (n == 0)
                return 0;

        endpoint->ports = calloc(n, sizeof(*ports));
        if (!endpoint->ports)
                return -ENOMEM;
        memcpy(endpoint->ports, ports, n * sizeof(*ports));
        endpoint->n_ports = (uint8_t)n;
        return 0;
}

static int add_endpoint(AnswerEndpoint endpoint, const char *address, char *ports, Answer *answer) {
        AnswerEndpoint *added;

        if (answer->n_endpoints == ANSWER_ENDPOINTS_MAX)
                return 0;
        if (inet_pton(AF_INET, address, endpoint.address) == 1)
                endpoint.n_address_bytes = sizeof(struct in_addr);
        else if (inet_pton(AF_INET6, address, endpoint.address) == 1)
                endpoint.n_address_bytes = sizeof(struct in6_addr);
        else
                return 0;

        added = ARRAY_APPEND(answer->endpoints, answer->n_endpoints);
        if (!added)
                return -ENOMEM;
        *added = endpoint;
        return parse_ports(ports, added);
}

static int parse_line(char *line, Answer *answer) {
        const char *address = strsep(&line, " "), *instance = strsep(&line, " ");
        char *own = strsep(&line, " "), *ports = strsep(&own, "@");
        int r;

        if (!ports)
                return 0;
        instance = streq(instance, "-") ? "" : instance;
        r = add_endpoint((AnswerEndpoint){ instance, .is_srv_only = own != NULL }, address, ports,
                         answer);
        if (r < 0 || !own)
                return r;
        address = strsep(&own, ",");
        return add_endpoint((AnswerEndpoint){ instance }, address, own, answer);
}

static int compare_endpoints(const void *left, const void *right) {
        const AnswerEndpoint *a = left, *b = right;

        if (a->n_address_bytes != b->n_address_bytes)
                return a->n_address_bytes - b->n_address_bytes;
        return memcmp(a->address, b->address, sizeof(a->address));
}

int answer_parse(char *text, Answer *ret_answer) {
        Answer answer = { .text = text };

        while (text && answer.n_endpoints < ANSWER_ENDPOINTS_MAX)
                if (parse_line(strsep(&text, "\n"), &answer) < 0) {
                        answer_done(&answer);
                        return -ENOMEM;
                }
        ARRAY_SORT(answer.endpoints, answer.n_endpoints, compare_endpoints);
        *ret_answer = answer;
        return 0;
}

void answer_done(Answer *answer) {
        for (size_t i = 0; i < answer->n_endpoints; i++)
                free(answer->endpoints[i].ports);
        free(answer->endpoints);
        free(answer->text);
        *answer = (Answer){ 0 };
}

int answer_each_file(const char *directory, void (*fn)(const char *key, void *userdata),
                     void *userdata) {
        _cleanup_(directory_closep) DIR *dir = opendir(directory);

        if (!dir)
                return -errno;
        for (const struct dirent *entry; (entry = readdir(dir));)
                if (answer_key_is_valid(entry->d_name))
                        fn(entry->d_name, userdata);
        return 0;
}

/* SPDX-License-Identifier: Apache-2.0 */

/* Only this machine knows a stable address, so nobody has to agree on it. A name keeps it while it has
 * no container, until no other address is left: a client may still have it. */

#include <arpa/inet.h>
#include <inttypes.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "programs/net/span.h"

static uint32_t parse_address(const char *text) {
        struct in_addr address;

        return inet_pton(AF_INET, text, &address) == 1 ? ntohl(address.s_addr) : 0;
}

/* The last address of this machine's own block is its bridge's for broadcasts. */
static uint32_t stable_address(SpanPlace place, unsigned network, unsigned i) {
        if (i < SPAN_STABLE_FIRST)
                return span_network_address(place, network) + 1 + i;
        i = i - SPAN_STABLE_FIRST + 1;
        place.machine = i + (i >= place.machine);
        return span_address(place, network, SPAN_HOST_MASK);
}

static bool is_stable_address(SpanPlace place, unsigned network, uint32_t address) {
        for (unsigned i = 0; i < SPAN_STABLE_MAX; i++)
                if (stable_address(place, network, i) == address)
                        return true;
        return false;
}

static const ShortName *find_address(const Span *span, uint32_t address) {
        FOREACH_IN_ARRAY (const ShortName, name, span->names, span->n_names)
                if (name->address == address)
                        return name;
        return NULL;
}

static ShortName *get_name(Span *span, const char *text) {
        ShortName *added;

        FOREACH_IN_ARRAY (ShortName, name, span->names, span->n_names)
                if (streq(name->name, text))
                        return name;
        added = ARRAY_APPEND(span->names, span->n_names);
        if (added) {
                (void)snprintf(added->name, sizeof(added->name), "%s", text);
                added->is_direct = true;
        }
        return added;
}

static int take_host(SpanPlace place, Span *span, char *line) {
        const char *text = strsep(&line, " ");
        const uint32_t address = parse_address(strsep(&line, " ") ?: "");
        ShortName *name;

        if (!line || *line == SPAN_NAME_DIRECT || !span_name_is_valid(text) ||
            !is_stable_address(place, span->number, address) || find_address(span, address))
                return 0;
        name = get_name(span, text);
        if (name)
                name->address = address;
        return name ? 0 : -ENOMEM;
}

static int add_target(ShortName *name, uint32_t address, bool is_silent) {
        size_t i = 0;

        if (is_silent && name->has_listener)
                return 0;
        if (!is_silent && !name->has_listener)
                name->n_targets = 0;
        name->has_listener = !is_silent;
        while (i < name->n_targets && name->targets[i] < address)
                i++;
        if (!ARRAY_INSERT(name->targets, name->n_targets, i))
                return -ENOMEM;
        name->targets[i] = address;
        return 0;
}

/* The name that podman makes up for each replica would use up the addresses, and who gives a container
 * an alias calls it by that. Another network may have got the same number after a restore, though not
 * on the same machine. */
static int take_container(const Spans *spans, Span *span, const char *unit, char *line) {
        const SpanPlace place = spans->place;
        const uint32_t address = parse_address(strsep(&line, " "));
        char *names = strsep(&line, " "), *network = strsep(&line, " ");
        const unsigned machine = address >> SPAN_HOST_BITS & SPAN_MACHINES_MAX;
        const char *first = names;

        if (!network ||
            (address ^ span_network_address(place, span->number)) >> SPAN_NETWORK_SHIFT != 0)
                return 0;
        if (!begins_with(network, unit) || !STREQ_ANY(network + strlen(unit), "", SPAN_SILENT)) {
                span->is_foreign[machine] = machine != place.machine;
                return 0;
        }
        for (const char *text; (text = strsep(&names, ","));) {
                ShortName *name;

                if (!span_name_is_valid(text))
                        continue;
                name = get_name(span, text);
                if (!name || add_target(name, address,
                                        !streq(network, unit) || spans->is_absent[machine]) < 0)
                        return -ENOMEM;
                name->is_direct &= text != first && begins_with(text, "systemd-");
        }
        return 0;
}

/* Returns 0 if all addresses belong to names with containers. */
static uint32_t take_address(SpanPlace place, Span *span) {
        for (unsigned i = 0; i < SPAN_STABLE_MAX; i++)
                if (!find_address(span, stable_address(place, span->number, i)))
                        return stable_address(place, span->number, i);
        FOREACH_IN_ARRAY (ShortName, name, span->names, span->n_names)
                if (name->n_targets == 0 && name->address != 0) {
                        const uint32_t address = name->address;

                        name->address = 0;
                        return address;
                }
        return 0;
}

int spans_add(Spans *spans, SpanFiles files) {
        Span *span = ARRAY_APPEND(spans->items, spans->n_items);
        int r = 0;

        if (!span)
                return -ENOMEM;
        *span = (Span){ files.number, .is_known = files.answer };
        while (r == 0 && files.hosts)
                r = take_host(spans->place, span, strsep(&files.hosts, "\n"));
        while (r == 0 && files.answer)
                r = take_container(spans, span, files.unit, strsep(&files.answer, "\n"));
        FOREACH_IN_ARRAY (ShortName, name, span->names, span->n_names)
                if (name->n_targets > 0 && name->address == 0 && !name->is_direct)
                        name->address = take_address(spans->place, span);
        return r;
}

void spans_done(Spans *spans) {
        FOREACH_IN_ARRAY (Span, span, spans->items, spans->n_items) {
                FOREACH_IN_ARRAY (ShortName, name, span->names, span->n_names)
                        free(name->targets);
                free(span->names);
        }
        free(TAKE(spans->items));
        spans->n_items = 0;
}

static int print_host(const ShortName *name, uint32_t address, char state, Buf *out) {
        return buf_printf(out, "%s %s %c\n", name->name, span_spell(address).text, state);
}

int span_print_hosts(const Span *span, Buf *out) {
        uint64_t digest = 1;
        int r = 0;

        FOREACH_IN_ARRAY (const ShortName, name, span->names, span->n_names)
                if (r == 0 && name->n_targets == 0 && name->address != 0)
                        r = print_host(name, name->address, SPAN_NAME_RESERVED, out);
        FOREACH_IN_ARRAY (const ShortName, name, span->names, span->n_names) {
                if (r == 0 && name->n_targets > 0 && name->address != 0) {
                        r = print_host(name, name->address, SPAN_NAME_STABLE, out);
                        digest = text_digest(digest, name->targets,
                                             name->n_targets * sizeof(*name->targets));
                }
                for (size_t i = 0; r == 0 && name->address == 0 && i < name->n_targets; i++)
                        r = print_host(name, name->targets[i], SPAN_NAME_DIRECT, out);
        }
        return r ?: buf_printf(out, "#%016" PRIx64 "\n", digest);
}

bool spans_is_astray(const Spans *spans, uint32_t address, uint32_t target) {
        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items) {
                const uint32_t first = span_network_address(spans->place, span->number);
                const ShortName *name = (address ^ first) >> SPAN_NETWORK_SHIFT == 0
                                                ? find_address(span, address)
                                                : NULL;

                for (size_t i = 0; name && i < name->n_targets; i++)
                        if (name->targets[i] == target)
                                return false;
                if (name)
                        return true;
        }
        return false;
}

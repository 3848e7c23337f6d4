/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/clear-text.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"

static bool is_public_ipv4(const uint8_t bytes[static 4]) {
        /* The ranges for documentation count as public: in a test, that is what they stand for. */
        static const struct {
                uint8_t first, second, n_bits;
        } others[] = { { 0, 0, 8 },      { 10, 0, 8 },     { 100, 64, 10 },
                       { 127, 0, 8 },    { 169, 254, 16 }, { 172, 16, 12 },
                       { 192, 168, 16 }, { 198, 18, 15 },  { 224, 0, 3 } };

        for (size_t i = 0; i < ELEMENTSOF(others); i++)
                if (((bytes[0] ^ others[i].first) << 8 | (bytes[1] ^ others[i].second)) >>
                            (16 - others[i].n_bits) ==
                    0)
                        return false;
        return true;
}

bool clear_text_is_public(const char *address) {
        struct in6_addr parsed;

        if (address && inet_pton(AF_INET, address, parsed.s6_addr) == 1)
                return is_public_ipv4(parsed.s6_addr);
        if (!address || inet_pton(AF_INET6, address, &parsed) != 1)
                return false;
        if (IN6_IS_ADDR_V4MAPPED(&parsed))
                return is_public_ipv4(parsed.s6_addr + 12);
        return (parsed.s6_addr[0] & 0xe0) == 0x20; /* 2000::/3 */
}

/* The words are those of read_boolean() in units/entry/settings.py. */
bool clear_text_is_trusted(const UnitFile *entry) {
        static const char *const words[] = { "yes", "true", "on", "1" };
        static const char start[] = "TRUST_LINKS=";
        const char *value = "";

        FOREACH_OPTION (option, entry, "Service", "Environment")
                if (begins_with(option->value, start))
                        value = option->value + strlen(start);
        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                if (strcasecmp(value, words[i]) == 0)
                        return true;
        return false;
}

static void keep(ClearTextEnd ends[static 2], const ClearTextEnd *end) {
        if (ends[1].number == 0)
                ends[ends[0].number > 0] = *end;
}

void clear_text_add(ClearText *cluster, MachineName name, const char *address, bool runs_entry) {
        ClearTextEnd end = { ++cluster->n_machines, name };

        (void)snprintf(end.address, sizeof(end.address), "%s", address ?: "");
        if (runs_entry)
                keep(cluster->entries, &end);
        if (clear_text_is_public(address))
                keep(cluster->targets, &end);
}

int clear_text_add_machine(ClearText *cluster, const Machine *machine, const Requirements *entry) {
        _cleanup_(metadata_done) Metadata merged = { 0 };
        const int r = metadata_merge(&machine->facts, &machine->metadata, &merged);

        if (r == 0)
                clear_text_add(cluster, machine_name(machine->id, machine_hostname(machine), false),
                               machine->primary_ip, !metadata_unmet_key(&merged, entry));
        return r;
}

bool clear_text_find(const ClearText *cluster, bool only_first, Diag *ret_where) {
        FOREACH_IN_ARRAY (const ClearTextEnd, from, cluster->entries, 2)
                FOREACH_IN_ARRAY (const ClearTextEnd, to, cluster->targets, 2) {
                        if (from->number == 0 || to->number == 0 || from->number == to->number ||
                            (only_first && from->number > 1 && to->number > 1))
                                continue;
                        diag_set(ret_where, 0, "from %s to %s at its public address %s",
                                 from->name.text, to->name.text, to->address);
                        return true;
                }
        return false;
}

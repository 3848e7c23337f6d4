/* SPDX-License-Identifier: Apache-2.0 */

/* Announcements: a copy has an endpoint exactly if it is active, and loses it some time before its
 * agent stops it, unless it is the last of its name. */

#include <string.h>

#include "lib/unit/options/endpoint.h"
#include "tests/sim/story.h"

enum {
        NOTICE_US = 3 * US_PER_S, /* between a withdrawal and the stop */
        COUNTED_US = US_PER_S,    /* an agent may have counted the endpoints this long before */
        KEY_BYTES = 256,
};

/* A part of the plain stories, and one of those with instances and drains. */
bool story_has_endpoints(const Story *story) {
        return story->options.seed / 1000000000 == 4 || story->options.seed / 1000000000000 == 7;
}

unsigned story_port(const StoryUnit *unit) {
        return 8000 + unit->version % 2 * 100 + (unsigned)(unit - unit->story->units);
}

static const char *key_of(const StoryUnit *unit, size_t machine, char key[static KEY_BYTES]) {
        EndpointLabels labels;

        (void)endpoint_labels(unit->name, &labels);
        (void)snprintf(key, KEY_BYTES, "/fleet/endpoint/%s/%s/%s", labels.name,
                       unit->story->sim.machines[machine].id, unit->name);
        return key;
}

static bool read_endpoint(const StoryUnit *unit, size_t machine, StoreBytes *ret_value) {
        char key[KEY_BYTES];

        return memory_store_read(unit->story->sim.rig.memory, key_of(unit, machine, key),
                                 ret_value);
}

void story_note_endpoint(Story *story, const StoreKv *kv, bool is_deletion) {
        char text[KEY_BYTES], key[KEY_BYTES];
        const MirrorUnit *record;
        const char *name;
        StoryUnit *unit;

        (void)snprintf(text, sizeof(text), "%.*s", (int)kv->key.n_bytes,
                       (const char *)kv->key.data);
        if (!begins_with(text, "/fleet/endpoint/"))
                return;
        name = strrchr(text, '/') + 1;
        record = mirror_find(&story->mirror, name, strlen(name));
        if (!record)
                return;
        unit = &story->units[record - story->mirror.units];
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (streq(text, key_of(unit, i, key)) &&
                    (is_deletion || kv->create_revision == kv->mod_revision))
                        unit->endpoint_us[i] = story->sim.rig.env.now_us;
}

bool story_is_withdrawn(const Story *story, const StoryUnit *unit, size_t machine) {
        StoreBytes value;

        return story_has_endpoints(story) && !read_endpoint(unit, machine, &value) &&
               unit->endpoint_us[machine] + NOTICE_US + COUNTED_US > story->sim.rig.env.now_us;
}

/* Has another endpoint of the unit's name existed since before then? */
static bool has_other_since(const StoryUnit *unit, size_t machine, uint64_t then_us) {
        const Story *story = unit->story;
        EndpointLabels own, labels;
        StoreBytes value;

        (void)endpoint_labels(unit->name, &own);
        for (const StoryUnit *other = story->units; other < story->units + story->options.n_units;
             other++) {
                (void)endpoint_labels(other->name, &labels);
                for (size_t i = 0; streq(labels.name, own.name) && i < story->options.n_machines;
                     i++)
                        if ((other != unit || i != machine) && read_endpoint(other, i, &value) &&
                            other->endpoint_us[i] + COUNTED_US < then_us)
                                return true;
        }
        return false;
}

void story_check_withdrawn(Story *story, size_t machine, const StoryUnit *unit) {
        const uint64_t now_us = story->sim.rig.env.now_us;
        StoreBytes value;
        const uint64_t until_us = read_endpoint(unit, machine, &value) ? now_us
                                                                       : unit->endpoint_us[machine];

        if (!story_is_exclusive(unit) && story_was_in_touch(story, machine, now_us) &&
            until_us + NOTICE_US > now_us && has_other_since(unit, machine, until_us))
                story_violate(story, "%s is stopped on machine %zu, %llu ms after it was announced",
                              unit->name, machine,
                              (unsigned long long)((now_us - until_us) / US_PER_MS));
}

const char *story_endpoint_differs(const Story *story, const StoryUnit *unit, size_t machine) {
        const SimMachine *host = &story->sim.machines[machine];
        const bool is_active = fake_machine_unit_is_active(host->fake, unit->name);
        _cleanup_(endpoint_record_done) EndpointRecord record = { 0 };
        StoreBytes value;

        if (!read_endpoint(unit, machine, &value))
                return is_active ? "runs, and is not announced" : NULL;
        if (!is_active)
                return "is announced where it does not run";
        if (endpoint_record_decode((const char *)value.data, value.n_bytes, &record, NULL) < 0 ||
            !streq(record.address, host->address) || record.n_ports != 1 ||
            record.ports[0].number % 100 != story_port(unit) % 100)
                return "is announced otherwise than it runs";
        return NULL;
}

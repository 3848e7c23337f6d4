/* SPDX-License-Identifier: Apache-2.0 */

/* The [X-Fleet] section (rule 5.2 of tests/compatibility.md): turns options into requirements, and
 * checks them.
 *
 * The table `keys` has a line for every spelling of every option. Parsing, checking, the warning
 * about unknown keys, spelling suggestions, drop-ins and the comparison of files all follow from it.
 * Reading walks the options once: it expands the specifiers of a value, splits it into parts (a value
 * in double quotes has several), and passes each part to the key's reader. Unknown keys and malformed
 * metadata are dropped here.
 *
 * Only for MachineID do the spellings have a precedence: the rank in the table decides, then the
 * order in the file.
 *
 * requirements_check() compares every peer with every glob, and the engine compares every glob with
 * the units of a machine. An API request may bring a megabyte of them, so the check first limits
 * their number and length. fleet 1.0 had no such limit. Reading stops after one value too many.
 */

#include "lib/unit/options/requirements.h"

#include <assert.h>
#include <strings.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/domain.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/options/memory.h"
#include "lib/unit/options/names.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/update.h"
#include "lib/unit/options/wait-for.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"
#include "lib/unit/unit-name.h"

enum {
        MACHINE_ID_SHORT_BYTES = 8, /* a prefix of this length stands for the whole ID */
        MAX_VALUES = 256,           /* per key; many times more than unit files have */
};

static const char fleet_section[] = "X-Fleet";

typedef struct Reader {
        Requirements *requirements; /* borrowed */
        const char *unit_name;      /* borrowed; NULL = leave the specifiers as they are */
        int machine_id_rank;        /* rank of the MachineID found so far; INT32_MAX for none */
        unsigned n_options;         /* position of the current option in the file, from 1 */
} Reader;

typedef struct Key Key;

typedef enum KeyFlags {
        KEY_SINGLE = 1 << 0,    /* has one value, not a list: a drop-in replaces it */
        KEY_STAYS = 1 << 1,     /* changing it never moves a running unit */
        KEY_SPELL_OUT = 1 << 2, /* see requirements_spell_out() */
} KeyFlags;

/* One spelling of an option. */
struct Key {
        const char *name;
        KeyFlags flags;
        /* Stores one part of a value. Returns 0 or -ENOMEM. NULL if other code reads the option. */
        int (*read)(Reader *reader, const Key *key, const char *value);
        uint16_t member; /* offset in Requirements, for readers that serve several keys */
        uint16_t rank;   /* for the spellings of MachineID: the lowest rank in the file wins */
        /* Validates the option in a file. Returns 0, or -EINVAL with a message. May be NULL. */
        int (*check)(const UnitFile *file, Diag *diag);
};

static void *member_of(const Reader *reader, const Key *key) {
        return (char *)reader->requirements + key->member;
}

static bool is_blank(char c) {
        return c == ' ' || c == '\t';
}

static int read_machine_id(Reader *reader, const Key *key, const char *value) {
        if (key->rank >= reader->machine_id_rank)
                return 0;

        reader->machine_id_rank = key->rank;
        free(reader->requirements->machine_id);
        reader->requirements->machine_id = strdup(value);
        return reader->requirements->machine_id ? 0 : -ENOMEM;
}

static int read_metadata(Reader *reader, const Key *, const char *value) {
        Requirements *requirements = reader->requirements;
        int r;

        if (requirements->n_metadata > MAX_VALUES)
                return 0;
        r = ARRAY_RESERVE(requirements->metadata, requirements->n_metadata + 1);
        if (r == 0)
                r = comparison_parse(value, &requirements->metadata[requirements->n_metadata]);
        requirements->n_metadata += r == 0;
        return r == -EINVAL ? 0 : r;
}

static int add_words(StrList *words, const char *value, const char *separators) {
        int r = 0;

        while (r == 0 && words->n_items <= MAX_VALUES && *(value += strspn(value, separators))) {
                size_t n_bytes = strcspn(value, separators);

                r = strlist_add_bytes(words, value, n_bytes);
                value += n_bytes;
        }
        return r;
}

/* Reads into a StrList, with one item for each part of the value. */
static int read_list(Reader *reader, const Key *key, const char *value) {
        StrList *list = member_of(reader, key);

        return list->n_items <= MAX_VALUES ? strlist_add(list, value) : 0;
}

/* Reads into a StrList, with one item for each word. */
static int read_words(Reader *reader, const Key *key, const char *value) {
        return add_words(member_of(reader, key), value, " \t\n\v\f\r");
}

/* Like read_words(), but also splits at commas. An empty value resets the list, as in systemd. */
static int read_comma_list(Reader *reader, const Key *key, const char *value) {
        if (!*value)
                strlist_done(member_of(reader, key));
        return add_words(member_of(reader, key), value, ", \t\n");
}

/* Reads a size into a uint32_t, in MiB; 0 if the value is not a size. */
static int read_size(Reader *reader, const Key *key, const char *value) {
        uint32_t *mib = member_of(reader, key);

        if (memory_parse(value, mib) < 0)
                *mib = 0;
        return 0;
}

/* Reads into a bool. An invalid value gives false, and is noted for requirements_check(), unless it is
 * empty (the default) or has a specifier, which may expand to a valid value. */
static int read_boolean(Reader *reader, const Key *key, const char *value) {
        Requirements *requirements = reader->requirements;
        int r = boolean_parse(value);

        if (r < 0 && *value && !strchr(value, '%') && requirements->unclear == 0)
                requirements->unclear = reader->n_options;
        *(bool *)member_of(reader, key) = r > 0;
        return 0;
}

static int check_ports(const UnitFile *file, Diag *diag) {
        return endpoint_check(file, NULL, diag);
}

static int check_domains(const UnitFile *file, Diag *diag) {
        return domain_check(file, NULL, diag);
}

static int check_health(const UnitFile *file, Diag *diag) {
        return health_check_validate(file, NULL, diag);
}

#define MEMBER(name) .member = offsetof(Requirements, name)

/* To add an option, add a line here and a member to Requirements, and describe it in
 * docs/man/fleet.unit.5.in. A member that owns memory is also freed in requirements_free(). */
static const Key keys[] = {
        { "MachineID", KEY_SINGLE, read_machine_id, .rank = 0 },
        { "X-ConditionMachineID", KEY_SINGLE, read_machine_id, .rank = 1 },
        { "X-ConditionMachineBootID", KEY_SINGLE, read_machine_id, .rank = 2 },
        { "MachineOf", 0, read_list, MEMBER(machine_of) },
        { "X-ConditionMachineOf", 0, read_list, MEMBER(machine_of) },
        { "MachineMetadata", 0, .read = read_metadata },
        { "X-ConditionMachineMetadata", 0, .read = read_metadata },
        { "Conflicts", 0, read_words, MEMBER(conflicts) },
        { "X-Conflicts", 0, read_words, MEMBER(conflicts) },
        { "Global", KEY_SINGLE | KEY_SPELL_OUT, read_boolean, MEMBER(global) },
        { "Exclusive", KEY_SINGLE | KEY_SPELL_OUT, read_boolean, MEMBER(exclusive) },
        { "TryElsewhere", KEY_SINGLE, read_boolean, MEMBER(try_elsewhere) },
        { "Replaces", 0, read_list, MEMBER(replaces) },
        { "Spread", KEY_STAYS, read_comma_list, MEMBER(spread) },
        { "Memory", KEY_SINGLE, read_size, MEMBER(memory_mib), .check = memory_check },
        { "File", KEY_STAYS, .check = attached_check },
        { "Secret", KEY_STAYS, .check = secret_check },
        { "SecretVersion", .flags = KEY_STAYS },
        { "ReloadOn", KEY_STAYS, .check = reload_on_check },
        { "Port", 0, .check = check_ports },
        { "PortCheck", KEY_SINGLE | KEY_STAYS, .check = endpoint_check_option },
        { "Domain", KEY_STAYS, .check = check_domains },
        { "WaitFor", KEY_STAYS, .check = wait_for_check },
        { "Names", KEY_SINGLE | KEY_STAYS, .check = names_check },
        { "Span", KEY_SINGLE | KEY_STAYS, .check = span_check },
        { "Data", KEY_SINGLE, .check = unit_data_check },
        { "DataPath", 0, .check = unit_data_check_paths },
        { "ImageRevision", .flags = KEY_SINGLE | KEY_STAYS },
        { "ImageVolumes", KEY_SINGLE, .check = image_volumes_check },
        { "Backup", KEY_SINGLE | KEY_STAYS, .check = backup_check },
        { "BackupCommand", KEY_SINGLE | KEY_STAYS, .check = backup_check },
        { "BackupKeep", KEY_SINGLE | KEY_STAYS, .check = backup_check },
        /* Read by lib/unit/options/health-check.c. */
        { "HealthCheck", KEY_SINGLE | KEY_STAYS, .check = check_health },
        { "HealthCheckInterval", .flags = KEY_SINGLE | KEY_STAYS },
        { "HealthCheckTimeout", .flags = KEY_SINGLE | KEY_STAYS },
        { "HealthCheckFailures", .flags = KEY_SINGLE | KEY_STAYS },
        { "HealthCheckAction", .flags = KEY_SINGLE | KEY_STAYS },
        /* Read by lib/unit/options/update.c. */
        { "HealthyFor", .flags = KEY_SINGLE | KEY_STAYS },
        { "StopDelay", KEY_SINGLE | KEY_STAYS, .check = stop_delay_check },
        { "UpdateOrder", .flags = KEY_SINGLE | KEY_STAYS },
        { "UpdateTimeout", .flags = KEY_SINGLE | KEY_STAYS },
        { "UpdateParallel", .flags = KEY_SINGLE | KEY_STAYS },
};

static const Key *key_find(const char *name) {
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (streq(keys[i].name, name))
                        return &keys[i];
        return NULL;
}

static bool key_has_flag(const char *name, KeyFlags flag) {
        const Key *key = key_find(name);

        return key && (key->flags & flag);
}

/* Splits a quoted value in place, at blanks outside the quotes, and reads each part unquoted. */
static int read_quoted(Reader *reader, const Key *key, char *value) {
        char *part = value, *end = value;
        bool is_quoted = false;

        for (const char *c = value; *c; c++) {
                int r;

                if (*c == '"') {
                        is_quoted = !is_quoted;
                        continue;
                }
                if (is_quoted || !is_blank(*c)) {
                        *end++ = *c;
                        continue;
                }
                if (end == part)
                        continue;

                /* This cannot overwrite unread text: the output never gets ahead of the input, so
                 * the NUL replaces at most the blank itself. */
                *end++ = '\0';
                r = key->read(reader, key, part);
                if (r < 0)
                        return r;
                part = end;
        }

        *end = '\0';
        return key->read(reader, key, part);
}

/* Removes the blanks that a continued value may leave at its ends, in place. */
static char *trim(char *value) {
        size_t n_bytes;

        while (is_blank(*value))
                value++;
        n_bytes = strlen(value);
        while (n_bytes > 0 && is_blank(value[n_bytes - 1]))
                n_bytes--;
        value[n_bytes] = '\0';
        return value;
}

static int read_option(Reader *reader, const UnitOption *option) {
        _cleanup_(freep) char *expanded = NULL;
        const Key *key = key_find(option->name);
        size_t n_bytes;
        char *value;
        int r;

        if (!key || !key->read)
                return 0;

        r = specifier_expand(option->value, reader->unit_name, &expanded);
        if (r < 0)
                return r;

        value = trim(expanded);
        n_bytes = strlen(value);
        if (n_bytes > 0 && value[0] == '"' && value[n_bytes - 1] == '"')
                return read_quoted(reader, key, value);
        return key->read(reader, key, value);
}

static int imply_podman(Requirements *requirements) {
        MetadataComparison *wanted;

        if (ARRAY_RESERVE(requirements->metadata, requirements->n_metadata + 1) < 0)
                return -ENOMEM;
        wanted = &requirements->metadata[requirements->n_metadata++];
        *wanted = (MetadataComparison){ strdup("podman"), strdup(""), COMPARISON_PRESENT };
        return wanted->key && wanted->value ? 0 : -ENOMEM;
}

/* A Quadlet file needs podman, and the machine of the pod or container that it joins. MachineOf cannot
 * be combined with Global or MachineID; with those, the author must keep the two units together. */
static int imply_quadlet(Reader *reader, const UnitFile *file) {
        _cleanup_(strlist_done) StrList named = { 0 };
        Requirements *requirements = reader->requirements;
        int r = imply_podman(requirements);

        if (r < 0 || requirements->global || requirements->machine_id)
                return r;
        if (quadlet_named(file, reader->unit_name, &named) == -ENOMEM)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < named.n_items; i++)
                if (!quadlet_is_resource(quadlet_kind(named.items[i])))
                        r = strlist_add_once(&requirements->machine_of, named.items[i]);
        return r;
}

int requirements_new(Requirements **ret_requirements, const UnitFile *file, const char *unit_name) {
        _cleanup_(requirements_freep) Requirements *requirements = calloc(1, sizeof(*requirements));
        Reader reader = { requirements, unit_name, .machine_id_rank = INT32_MAX };

        assert(file);

        if (!requirements)
                return -ENOMEM;

        FOREACH_OPTION (option, file, fleet_section, NULL) {
                int r;

                reader.n_options = (unsigned)(option - file->options) + 1;
                r = read_option(&reader, option);
                if (r < 0)
                        return r;
        }

        requirements->memory_hint_mib = requirements->memory_mib > 0 ? requirements->memory_mib
                                                                     : memory_hint_mib(file);
        if (ports_read(&requirements->ports, file, unit_name) < 0)
                return -ENOMEM;
        if (unit_name && quadlet_kind(unit_name) != QUADLET_NONE &&
            imply_quadlet(&reader, file) < 0)
                return -ENOMEM;

        *ret_requirements = TAKE(requirements);
        return 0;
}

Requirements *requirements_free(Requirements *requirements) {
        if (!requirements)
                return NULL;

        free(requirements->machine_id);
        strlist_done(&requirements->machine_of);
        strlist_done(&requirements->conflicts);
        strlist_done(&requirements->replaces);
        strlist_done(&requirements->spread);
        ports_done(&requirements->ports);
        for (size_t i = 0; i < requirements->n_metadata; i++)
                comparison_done(&requirements->metadata[i]);
        free(requirements->metadata);
        free(requirements);
        return NULL;
}

static int check_list(const char *key, const StrList *values, Diag *diag) {
        if (values->n_items > MAX_VALUES)
                return diag_set(diag, -EINVAL, "%s has more than the maximum of %d values", key,
                                MAX_VALUES);

        for (size_t i = 0; i < values->n_items; i++)
                if (strlen(values->items[i]) > UNIT_NAME_MAX_BYTES)
                        return diag_set(diag, -EINVAL,
                                        "%s has a value of %zu bytes, more than the maximum of %d",
                                        key, strlen(values->items[i]), UNIT_NAME_MAX_BYTES);
        return 0;
}

static int check_sizes(const Requirements *requirements, Diag *diag) {
        int r;

        r = check_list("MachineOf", &requirements->machine_of, diag);
        if (r == 0)
                r = check_list("Conflicts", &requirements->conflicts, diag);
        if (r == 0)
                r = check_list("Replaces", &requirements->replaces, diag);
        if (r == 0 && requirements->n_metadata > MAX_VALUES)
                r = diag_set(diag, -EINVAL,
                             "MachineMetadata has more than the maximum of %d values", MAX_VALUES);
        if (r == 0 && requirements->spread.n_items > REQUIREMENTS_SPREAD_MAX)
                r = diag_set(diag, -EINVAL, "Spread has more than the maximum of %d keys",
                             REQUIREMENTS_SPREAD_MAX);
        return r;
}

/* Refuses units of MachineOf= that match one of the globs; `what` names the option in the message. */
static int check_peers(const StrList *peers, const StrList *globs, const char *what, Diag *diag) {
        for (size_t i = 0; i < peers->n_items; i++)
                for (size_t j = 0; j < globs->n_items; j++)
                        if (unit_glob_matches(globs->items[j], peers->items[i]))
                                return diag_set(
                                        diag, -EINVAL,
                                        "unresolvable requirements: peer \"%s\" matches %s \"%s\"",
                                        peers->items[i], what, globs->items[j]);
        return 0;
}

/* Refuses combinations that make no sense, in the order of section 4.6 of tests/compatibility.md. */
static int check_combinations(const Requirements *requirements, Diag *diag) {
        const bool target = requirements->machine_id, global = requirements->global;
        const bool peers = requirements->machine_of.n_items > 0;
        const bool conflicts = requirements->conflicts.n_items > 0;
        const bool replaces = requirements->replaces.n_items > 0;
        const bool exclusive = requirements->exclusive;
        const struct {
                bool is_violated;
                const char *message;
        } rules[] = {
                { target && peers, "MachineID cannot be used with Peers" },
                { target && conflicts, "MachineID cannot be used with Conflicts" },
                { target && global, "MachineID cannot be used with Global" },
                { target && replaces, "MachineID cannot be used with Replaces" },
                { global && peers, "Global cannot be used with Peers" },
                { global && replaces, "Global cannot be used with Replaces" },
                { conflicts && replaces, "Conflicts cannot be used with Replaces" },
                { global && exclusive, "Global cannot be used with Exclusive" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rules); i++)
                if (rules[i].is_violated)
                        return diag_set(diag, -EINVAL, "%s", rules[i].message);
        return 0;
}

static int check_booleans(const Requirements *requirements, const UnitFile *file, Diag *diag) {
        const UnitOption *option;

        if (requirements->unclear == 0)
                return 0;

        option = &file->options[requirements->unclear - 1];
        diag_set(diag, -EINVAL, "%s= is neither true nor false", option->name);
        return option->line > 0 ? diag_wrap(diag, -EINVAL, "line %u", option->line) : -EINVAL;
}

/* Refuses ">=" and "<=" without a number, unless a specifier may expand to one. */
static int check_comparisons(const Requirements *requirements, Diag *diag) {
        FOREACH_IN_ARRAY (const MetadataComparison, wanted, requirements->metadata,
                          requirements->n_metadata)
                if (comparison_lacks_number(wanted) && !strchr(wanted->value, '%'))
                        return diag_set(
                                diag, -EINVAL,
                                "MachineMetadata=: only integers and versions can be compared, as in memory>=8192 or podman>=5.4");
        return 0;
}

int requirements_check(const Requirements *requirements, const UnitFile *file, Diag *diag) {
        uint32_t stop_s;
        int r;

        r = check_booleans(requirements, file, diag);
        if (r == 0)
                r = check_comparisons(requirements, diag);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(keys); i++)
                if (keys[i].check)
                        r = keys[i].check(file, diag);
        if (r == 0)
                r = check_sizes(requirements, diag);
        if (r == 0)
                r = check_peers(&requirements->machine_of, &requirements->conflicts, "conflict",
                                diag);
        if (r == 0)
                r = check_peers(&requirements->machine_of, &requirements->replaces, "replace",
                                diag);
        if (r == 0)
                r = check_combinations(requirements, diag);
        if (r == 0 && requirements->exclusive)
                r = exclusive_stop_time(file, &stop_s, diag);
        return r;
}

const char *requirements_spelling(const UnitOption *option) {
        if (strcasecmp(option->value, "y") == 0 && streq(option->section, fleet_section) &&
            key_has_flag(option->name, KEY_SPELL_OUT))
                return "true";
        return option->value;
}

int requirements_spell_out(UnitFile *file) {
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                const char *spelling = requirements_spelling(option);
                char *value;

                if (spelling == option->value)
                        continue;

                value = strdup(spelling);
                if (!value)
                        return -ENOMEM;
                free(option->value);
                option->value = value;
        }
        return 0;
}

int requirements_unknown_keys(const UnitFile *file, StrList *ret_keys) {
        FOREACH_OPTION (option, file, fleet_section, NULL)
                if (!key_find(option->name) && strlist_add(ret_keys, option->name) < 0)
                        return -ENOMEM;
        return 0;
}

bool requirements_key_is_single(const char *name) {
        return key_has_flag(name, KEY_SINGLE);
}

bool requirements_key_can_move(const char *name) {
        return !key_has_flag(name, KEY_STAYS);
}

const char *requirements_key(size_t number) {
        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                if (strncmp(keys[i].name, "X-", 2) != 0 && number-- == 0)
                        return keys[i].name;
        return NULL;
}

static bool any_glob_matches(const StrList *globs, const char *name) {
        for (size_t i = 0; i < globs->n_items; i++)
                if (unit_glob_matches(globs->items[i], name))
                        return true;
        return false;
}

bool requirements_conflict(const char *a, const Requirements *ra, const char *b,
                           const Requirements *rb) {
        if (streq(a, b))
                return false;
        return any_glob_matches(&ra->conflicts, b) || any_glob_matches(&rb->conflicts, a);
}

bool requirements_replace(const char *a, const Requirements *ra, const char *b) {
        return !streq(a, b) && any_glob_matches(&ra->replaces, b);
}

bool requirements_allow_machine(const Requirements *requirements, const char *machine_id) {
        const char *wanted = requirements->machine_id;

        if (!wanted || streq(wanted, machine_id))
                return true;
        return strlen(wanted) == MACHINE_ID_SHORT_BYTES &&
               strncmp(wanted, machine_id, MACHINE_ID_SHORT_BYTES) == 0;
}

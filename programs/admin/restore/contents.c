/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/restore/private.h"

enum { QUEUED_MAX = 1000 }; /* records of a backup that are in memory at once */

const StateFile authority_files[] = { STATE_AUTHORITY_SETTINGS, STATE_AUTHORITY_JOIN_CONF,
                                      STATE_AUTHORITY_PEOPLE, STATE_AUTHORITY_MACHINES };

void contents_done(Contents *contents) {
        for (size_t i = 0; i < contents->n_machines; i++) {
                free(contents->machines[i].id);
                free(contents->machines[i].hostname);
                free(contents->machines[i].address);
        }
        free(contents->machines);
        for (AuthorityFile file = 0; file < _AUTHORITY_FILE_MAX; file++)
                pki_secret_freep(&contents->files[file]);
        cluster_record_done(&contents->cluster);
        key_table_done(&contents->known);
        *contents = (Contents){ 0 };
}

/* Returns the kind of the record, or _RECORD_KIND_MAX. `ret_rest` gets the rest of its key. */
static RecordKind kind_of(const BackupEntry *entry,
                          char ret_rest[static BACKUP_NAME_MAX_BYTES + 1]) {
        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++) {
                const char *word = record_format(kind)->word;
                const size_t n = strlen(word);

                if (entry->n_name_bytes < n || memcmp(entry->name, word, n) != 0 ||
                    (word[n - 1] != '/' && entry->n_name_bytes > n))
                        continue;
                memcpy(ret_rest, entry->name + n, entry->n_name_bytes - n);
                ret_rest[entry->n_name_bytes - n] = '\0';
                return kind;
        }
        return _RECORD_KIND_MAX;
}

/* ---- reading */

static int set_once(char **slot, const char *text) {
        if (*slot || !text)
                return 0;
        *slot = strdup(text);
        return *slot ? 0 : -ENOMEM;
}

static FormerMachine *machine_of(Contents *contents, const char *id, const char *hostname) {
        FormerMachine *machine = NULL;

        for (size_t i = 0; !machine && i < contents->n_machines; i++)
                if (streq(contents->machines[i].id, id))
                        machine = &contents->machines[i];
        if (!machine) {
                _cleanup_(freep) char *copy = strdup(id);

                machine = copy ? ARRAY_APPEND(contents->machines, contents->n_machines) : NULL;
                if (!machine)
                        return NULL;
                *machine = (FormerMachine){ .id = TAKE(copy) };
        }
        return set_once(&machine->hostname, hostname) < 0 ? NULL : machine;
}

int contents_add_member(Contents *contents, const char *id, const MachineRecord *record) {
        FormerMachine *machine;

        if (!record_machine_id_is_valid(id))
                return 0;
        machine = machine_of(contents, id, record->hostname);
        if (!machine)
                return -ENOMEM;
        machine->was_member = true;
        machine->has_store = record->has_store;
        return set_once(&machine->address, record->address);
}

int contents_add_later(Contents *contents, const char *id, const char *hostname) {
        FormerMachine *machine = machine_of(contents, id, hostname);

        if (!machine)
                return -ENOMEM;
        machine->has_key = true;
        return 0;
}

bool contents_awaits(const FormerMachine *machine, const char *self) {
        return !streq(machine->id, self) && (machine->has_key || !machine->has_revoked_key);
}

static int take_key(Contents *contents, const char *fingerprint, const KeyRecord *key) {
        const KnownKey *known = key_table_find(&contents->known, fingerprint);
        FormerMachine *machine;

        if (streq_optional(contents->own_key, fingerprint)) {
                contents->has_own_key = true;
                contents->is_own_key_revoked = key->revoked_s > 0 || (known && known->is_revoked);
        }
        if (key->kind != HOLDER_MACHINE || !key->name || !record_machine_id_is_valid(key->name))
                return 0;
        machine = machine_of(contents, key->name, key->hostname);
        if (!machine)
                return -ENOMEM;
        /* Ignore revocations that are newer than the backup: the machine may have joined again since,
         * with a key that is unknown here. */
        machine->has_key |= key->revoked_s == 0;
        machine->has_revoked_key |= key->revoked_s > 0;
        return 0;
}

/* Notes what a record says about the cluster. An unreadable one is skipped here, but still restored. */
static int take_record(const BackupEntry *entry, void *userdata, Diag *) {
        _cleanup_(machine_record_done) MachineRecord machine = { 0 };
        _cleanup_(key_record_done) KeyRecord key = { 0 };
        _cleanup_(lock_record_done) LockRecord lock = { 0 };
        char rest[BACKUP_NAME_MAX_BYTES + 1];
        const RecordKind kind = kind_of(entry, rest);
        const char *value = entry->value;
        const size_t n = entry->n_value_bytes;
        Contents *contents = userdata;
        int r = 0;

        contents->has_secrets |= kind == RECORD_SECRET;
        if (kind == RECORD_MACHINE)
                r = machine_record_decode(value, n, &machine, NULL)
                            ?: contents_add_member(contents, rest, &machine);
        else if (kind == RECORD_KEY)
                r = key_record_decode(value, n, &key, NULL) ?: take_key(contents, rest, &key);
        else if (kind == RECORD_LOCK) {
                r = lock_record_decode(value, n, &lock, NULL);
                if (r == 0 && !machine_of(contents, lock.machine, NULL))
                        r = -ENOMEM;
        } else if (kind == RECORD_CLUSTER) {
                cluster_record_done(&contents->cluster);
                r = cluster_record_decode(value, n, &contents->cluster, NULL);
        }
        return r == -ENOMEM ? r : 0;
}

static int take_file(const BackupEntry *entry, void *userdata, Diag *diag) {
        _cleanup_(pki_secret_freep) char *text = NULL;
        _cleanup_(freep) char *name = NULL;
        Contents *contents = userdata;
        int r;

        if (entry->type != BACKUP_ENCRYPTED)
                return 0;
        r = backup_authority_decrypt(entry, NULL, &name, &text, diag);
        if ((r == -ENOKEY || r == -EKEYREJECTED) && contents->secrets_key)
                r = backup_authority_decrypt(entry, contents->secrets_key, &name, &text, diag);
        if (entry->n_value_bytes >= sizeof(contents->key))
                memcpy(contents->key, entry->value, sizeof(contents->key) - 1);
        for (AuthorityFile file = 0; r == 0 && file < _AUTHORITY_FILE_MAX; file++)
                if (streq(name, state_name(authority_files[file])) && !contents->files[file])
                        contents->files[file] = TAKE(text);
        return r;
}

int contents_read_files(Contents *contents, const char *path, Diag *diag) {
        return backup_read(path, NULL, take_file, contents, diag);
}

int contents_read(Contents *contents, const char *path, Diag *diag) {
        return backup_read(path, &contents->head, take_record, contents, diag);
}

/* ---- writing */

typedef struct Stage {
        Contents *contents;
        const Staging *staging;
        BlockingStore *store;
        StrList homes; /* "MACHINE/UNIT" of the units with local data */
} Stage;

static void stage_done(Stage *stage) {
        strlist_done(&stage->homes);
}

/* `json`, unless it is NULL, replaces the entry's value. */
static int stage_add(Stage *stage, const BackupEntry *entry, const char *json, Diag *diag) {
        _cleanup_(freep) char *key = text_format("%s%.*s", stage->contents->head.prefix,
                                                 (int)entry->n_name_bytes, entry->name);
        const StoreBytes value = json ? store_bytes(json)
                                      : (StoreBytes){ entry->value, entry->n_value_bytes };
        int r = key ? blocking_queue(stage->store, store_bytes(key), value, 0) : -ENOMEM;

        return r < 0 || stage->store->n_queued < QUEUED_MAX ? r
                                                            : blocking_flush(stage->store, diag);
}

/* Writes a key's record, updated from this machine's key table. A revocation there always applies; a
 * role applies only if the table was saved after the backup. */
static int stage_key(Stage *stage, const char *fingerprint, KeyRecord key) {
        const Contents *contents = stage->contents;
        KnownKey *known = (KnownKey *)key_table_find(&contents->known, fingerprint);

        known->is_stored = true;
        if (known->is_revoked && key.revoked_s == 0) {
                key.revoked_s = stage->staging->now_s;
                key.by = NULL;
        }
        if (key.kind == HOLDER_PERSON && key.revoked_s == 0 &&
            contents->known_s >= contents->head.at_s)
                key.role = known->role;
        return blocking_queue_record(stage->store, RECORD_KEY, fingerprint, &key);
}

static int stage_later_keys(Stage *stage) {
        const Contents *contents = stage->contents;
        const KeyRecord person = { .kind = HOLDER_PERSON, .name = KEY_NAME_UNKNOWN };
        int r = 0;

        for (size_t i = 0; r == 0 && i < contents->known.n_items; i++) {
                const KnownKey *known = &contents->known.items[i];

                if (!known->is_stored &&
                    (known->is_revoked || contents->known_s >= contents->head.at_s))
                        r = stage_key(stage, known->fingerprint,
                                      known->is_revoked ? (KeyRecord){ 0 } : person);
        }
        return r;
}

/* Only drains are restored, since they last until they are undone; but not a drain for a reboot. */
static bool is_lasting_order(const BackupEntry *entry, const char *rest) {
        _cleanup_(operation_record_done) OperationRecord order = { 0 };
        const char *verb = strchr(rest, '/');

        return verb && streq(verb + 1, operation_verb_to_string(OPERATION_DRAIN)) &&
               operation_record_decode(entry->value, entry->n_value_bytes, &order, NULL) == 0 &&
               !order.is_for_reboot;
}

/* Notes the homes for stage_assignment(). A backup is sorted by key: placement/ precedes schedule/. */
static int stage_placement(Stage *stage, const BackupEntry *entry, const char *unit, Diag *diag) {
        _cleanup_(placement_record_done) PlacementRecord placement = { 0 };
        int r = placement_record_decode(entry->value, entry->n_value_bytes, &placement, NULL);

        if (r == 0 && placement.home)
                r = strlist_addf(&stage->homes, "%s/%s", placement.home, unit);
        return r == -ENOMEM ? r : stage_add(stage, entry, NULL, diag);
}

/* Marks a unit with local data as unconfirmed: only its machine knows whether it has moved since. */
static int stage_assignment(Stage *stage, const BackupEntry *entry, const char *rest, Diag *diag) {
        _cleanup_(schedule_record_done) ScheduleRecord assignment = { 0 };
        _cleanup_(freep) char *json = NULL;
        int r;

        if (!strlist_has(&stage->homes, rest))
                return stage_add(stage, entry, NULL, diag);
        r = schedule_record_decode(entry->value, entry->n_value_bytes, &assignment, NULL);
        assignment.is_unconfirmed = true;
        r = r ?: schedule_record_encode(&assignment, &json);
        return r == -ENOMEM ? r : stage_add(stage, entry, json, diag);
}

/* Tells a machine that comes later whether the backup knew of its copy (agent/restore/copy-age.h). */
static int stage_data(Stage *stage, const BackupEntry *entry, Diag *diag) {
        _cleanup_(data_record_done) DataRecord data = { 0 };
        _cleanup_(freep) char *json = NULL;
        int r = data_record_decode(entry->value, entry->n_value_bytes, &data, NULL);

        data.claimed = data.claimed ?: stage->contents->head.revision;
        r = r ?: data_record_encode(&data, &json);
        return r == -ENOMEM ? r : stage_add(stage, entry, json, diag);
}

/* Pauses an active update. The cluster has changed since the backup, so no leader may continue it. */
static int stage_update(Stage *stage, const BackupEntry *entry, Diag *diag) {
        _cleanup_(update_record_done) UpdateRecord update = { 0 };
        _cleanup_(freep) char *json = NULL;
        int r = update_record_decode(entry->value, entry->n_value_bytes, &update, NULL);

        if (r < 0 || !update_has_work(&update))
                return r == -ENOMEM ? r : stage_add(stage, entry, NULL, diag);
        r = update_pause_restored(&update) ?: update_record_encode(&update, &json);
        return r ?: stage_add(stage, entry, json, diag);
}

static int stage_record(const BackupEntry *entry, void *userdata, Diag *diag) {
        _cleanup_(key_record_done) KeyRecord key = { 0 };
        char rest[BACKUP_NAME_MAX_BYTES + 1];
        Stage *stage = userdata;

        if (entry->type != BACKUP_RECORD)
                return 0;
        switch (kind_of(entry, rest)) {
        case RECORD_TOKEN: /* it may have been used or revoked since */
        case RECORD_LOCK:
        case RECORD_OWN_LOCK:
        case RECORD_REBOOT:
        case RECORD_AWAITED:
        case RECORD_PAUSE:
        case RECORD_EVICT:
        case RECORD_CLUSTER:
        case RECORD_CLOSED:
        case RECORD_ORIGIN:
                return 0;
        case RECORD_OPERATION:
                return is_lasting_order(entry, rest) ? stage_add(stage, entry, NULL, diag) : 0;
        case RECORD_PLACEMENT:
                return stage_placement(stage, entry, rest, diag);
        case RECORD_SCHEDULE:
                return stage_assignment(stage, entry, rest, diag);
        case RECORD_DATA:
                return stage_data(stage, entry, diag);
        case RECORD_UPDATE:
                return stage_update(stage, entry, diag);
        case RECORD_KEY:
                if (key_table_find(&stage->contents->known, rest) &&
                    key_record_decode(entry->value, entry->n_value_bytes, &key, NULL) == 0)
                        return stage_key(stage, rest, key);
                return stage_add(stage, entry, NULL, diag);
        default:
                return stage_add(stage, entry, NULL, diag);
        }
}

/* Records the other machines as awaited, and starts an eviction pause, so that they keep their units
 * until they run `fleetd follow`. The pause ends when fewer than `limit` machines are missing. If the
 * machine that ran the old store would prevent that on its own, it is marked for eviction. */
static int stage_machines(Stage *stage) {
        const Contents *contents = stage->contents;
        const Staging *staging = stage->staging;
        _cleanup_(freep) Machine *missing = calloc(contents->n_machines + 1, sizeof(Machine));
        _cleanup_(freep) MetadataEntry *names = calloc(contents->n_machines + 1, sizeof(*names));
        PauseRecord pause = { .since_s = staging->now_s, .machines = missing };
        const char *lost = NULL;
        int r = missing && names ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < contents->n_machines; i++) {
                const FormerMachine *machine = &contents->machines[i];

                if (!contents_awaits(machine, staging->machine))
                        continue;
                r = blocking_queue_record(stage->store, RECORD_AWAITED, machine->id,
                                          &(AwaitedRecord){ machine->hostname });
                lost = machine->has_store ? machine->id : lost;
                names[i] = (MetadataEntry){ .key = "hostname", .value = machine->hostname };
                if (machine->was_member)
                        missing[pause.n_machines++] = (Machine){
                                .id = machine->id,
                                .primary_ip = machine->address,
                                .facts = { &names[i], machine->hostname ? 1 : 0 },
                                .missing_since_s = staging->now_s,
                        };
        }
        if (r < 0 || pause.n_machines == 0)
                return r;

        pause.limit = evict_limit(staging->eviction_limit, pause.n_machines + 1);
        r = pause_record_shorten(&pause)
                    ?: blocking_queue_record(stage->store, RECORD_PAUSE, "", &pause);
        if (r == 0 && lost && pause.limit <= 1)
                r = blocking_queue_record(stage->store, RECORD_EVICT, lost,
                                          &(EvictRecord){ staging->now_s });
        return r;
}

int contents_stage(Contents *contents, const Staging *staging, Diag *diag) {
        const StorePlaceOptions options = { staging->store, contents->head.prefix,
                                            .creates = true };
        _cleanup_(store_place_close) StorePlace place = { 0 };
        _cleanup_(stage_done) Stage stage = { contents, staging, &place.blocking };
        const ClusterRecord cluster = { .epoch = staging->epoch,
                                        .unknown = contents->cluster.unknown };
        const OriginRecord origin = { staging->epoch * REGISTRY_EPOCH_REVISIONS };
        int r = store_place_open(&place, &options, diag);

        key_table_begin_list(&contents->known);
        r = r ?: backup_read(staging->backup, NULL, stage_record, &stage, diag);
        /* stage_later_keys() rewrites unreadable keys; one transaction must not write a key twice. */
        r = r ?: blocking_flush(stage.store, diag);
        r = r ?: stage_later_keys(&stage);
        r = r ?: stage_machines(&stage);
        r = r ?: blocking_queue_record(stage.store, RECORD_CLUSTER, "", &cluster);
        r = r ?: blocking_queue_record(stage.store, RECORD_ORIGIN, "", &origin);
        return r ?: blocking_flush(stage.store, diag);
}

/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/cluster.h"

#include <strings.h>

#include "lib/base/address.h"
#include "lib/base/collections/array.h"
#include "lib/base/system/state.h"
#include "lib/model/json/fields.h"
#include "lib/model/record/record.h"

#define AUTHORITY_PORT  "4444"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"

bool cluster_url_parse(const char *url, char ret_host[static CLUSTER_HOST_BYTES],
                       uint16_t *ret_port) {
        AddressParts parts;
        size_t n;

        if (!begins_with(url, "https://"))
                return false;
        url += strlen("https://");
        if (!address_split(url, strlen(url), &parts) || parts.port == 0)
                return false;
        n = strspn(parts.host, parts.is_bracketed ? "0123456789abcdefABCDEF:." : NAME_CHARACTERS);
        if (n == 0 || parts.host[n])
                return false;

        static_assert(sizeof(parts.host) == CLUSTER_HOST_BYTES);
        memcpy(ret_host, parts.host, n + 1);
        if (ret_port)
                *ret_port = parts.port;
        return true;
}

static int member_finish(void *value, Diag *diag) {
        const ClusterMember *member = value;
        char host[CLUSTER_HOST_BYTES];

        if (!record_machine_id_is_valid(member->machine))
                return diag_set(diag, -EBADMSG, "\"machine\" must be the ID of a machine");
        if (!cluster_url_parse(member->url, host, NULL))
                return diag_set(diag, -EBADMSG, "\"url\" must be https://HOST:PORT");
        return 0;
}

static const Field member_fields[] = {
        { "hostname", MEMBER(ClusterMember, hostname) },
        { "machine", MEMBER(ClusterMember, machine), FIELD_REQUIRED },
        { "url", MEMBER(ClusterMember, url), FIELD_REQUIRED },
};
static const Schema member_schema = { SCHEMA(ClusterMember, member_fields), "a member",
                                      member_finish };

static const Field backup_fields[] = {
        { "at", MEMBER(ClusterBackup, at_s) },
        { "copies", MEMBER(ClusterBackup, copies) },
        { "failure", MEMBER(ClusterBackup, failure) },
        { "machine", MEMBER(ClusterBackup, machine) },
};
static const Schema backup_schema = { SCHEMA(ClusterBackup, backup_fields) };

static int backup_read(const json_t *object, const char *key, void *value, Diag *diag) {
        const json_t *backup = json_in_get(object, key);

        if (backup && !json_is_object(backup))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an object", key);
        return backup ? schema_read(&backup_schema, backup, value, diag) : 0;
}

static bool backup_equals(const void *a, const void *b) {
        return schema_equals(&backup_schema, a, b);
}

static void backup_write(JsonOut *out, const char *key, const void *value) {
        if (backup_equals(value, &(ClusterBackup){ 0 }))
                return;
        json_out_key(out, key);
        schema_write(&backup_schema, value, out);
}

static void backup_done(void *value) {
        schema_done(&backup_schema, value);
}

static int backup_copy(const void *value, void *ret_copy) {
        *(ClusterBackup *)ret_copy = (ClusterBackup){ 0 };
        return schema_copy(&backup_schema, value, ret_copy);
}

static const FieldOps backup_ops = { backup_read, backup_write, backup_done, backup_copy,
                                     backup_equals };

/* JSON members that this version does not know are kept as text, so that a rewrite preserves them. */

static bool is_known(const char *key) {
        for (size_t i = 0; i + 1 < cluster_record_schema.n_fields; i++)
                if (strcasecmp(key, cluster_record_schema.fields[i].key) == 0)
                        return true;
        return false;
}

static int unknown_read(const json_t *object, const char *key, void *value, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(CLUSTER_MAX_BYTES);
        JsonOut out = json_out_begin(&text);
        json_t *member;
        int r;

        json_object_foreach ((json_t *)object, key, member) {
                if (!is_known(key))
                        json_out_tree(&out, key, member);
        }
        r = json_out_end(&out);
        if (r == -ENOBUFS)
                return diag_set(diag, -EBADMSG, "it is longer than %d bytes", CLUSTER_MAX_BYTES);
        return r < 0 || text.n_bytes == 0 ? r : text_copy(text.data, value);
}

static void unknown_write(JsonOut *out, const char *, const void *value) {
        json_out_members(out, *(const char *const *)value);
}

static const FieldOps unknown_ops = { unknown_read, unknown_write };

static const Field cluster_fields[] = {
        { "awaited", MEMBER(ClusterRecord, awaited) },
        { "backup", offsetof(ClusterRecord, backup) },
        { "busy", MEMBER(ClusterRecord, busy) },
        { "epoch", MEMBER(ClusterRecord, epoch), FIELD_ALWAYS },
        { "members", MEMBER_ARRAY(ClusterRecord, members, n_members), .max = CLUSTER_MEMBERS_MAX },
        { "removed", MEMBER(ClusterRecord, removed) },
        { "restored", MEMBER(ClusterRecord, restored_s) },
        { "revision", MEMBER(ClusterRecord, revision) },
        { "", MEMBER(ClusterRecord, unknown), FIELD_OWN_JSON }, /* must be the last */
};
const Schema cluster_record_schema = { SCHEMA(ClusterRecord, cluster_fields),
                                       LINKS({ "backup", .ops = &backup_ops },
                                             { "members", .element = &member_schema },
                                             { "", .ops = &unknown_ops }) };

static size_t member_index(const ClusterRecord *record, const char *machine) {
        size_t i = 0;

        while (i < record->n_members && !streq(record->members[i].machine, machine))
                i++;
        return i;
}

const ClusterMember *cluster_record_member(const ClusterRecord *record, const char *machine) {
        size_t i = member_index(record, machine);

        return i < record->n_members ? &record->members[i] : NULL;
}

int cluster_record_add_member(ClusterRecord *record, const ClusterMember *member) {
        size_t i = member_index(record, member->machine);
        ClusterMember copy;

        if (i == CLUSTER_MEMBERS_MAX)
                return -ENOBUFS;
        if (ARRAY_RESERVE(record->members, record->n_members + 1) < 0 ||
            schema_copy(&member_schema, member, &copy) < 0)
                return -ENOMEM;

        if (i < record->n_members)
                schema_done(&member_schema, &record->members[i]);
        else
                record->n_members++;
        record->members[i] = copy;
        strlist_remove(&record->removed, copy.machine);
        return 0;
}

void cluster_record_delete_member(ClusterRecord *record, const char *machine) {
        size_t i = member_index(record, machine);

        if (i == record->n_members)
                return;
        schema_done(&member_schema, &record->members[i]);
        ARRAY_REMOVE(record->members, record->n_members, i);
}

int cluster_record_mark_removed(ClusterRecord *record, const char *machine) {
        if (strlist_add_once(&record->removed, machine) < 0)
                return -ENOMEM;
        if (record->removed.n_items > CLUSTER_REMOVED_MAX)
                strlist_remove(&record->removed, record->removed.items[0]);
        return 0;
}

int cluster_record_urls(const ClusterRecord *record, StrList *urls) {
        for (size_t i = 0; i < record->n_members; i++)
                if (!strlist_has(&record->removed, record->members[i].machine) &&
                    strlist_add_once(urls, record->members[i].url) < 0)
                        return -ENOMEM;
        return 0;
}

/* A list that already names a member is kept, because its other entries may be DNS names of members, or
 * the addresses of their NAT gateways. */
int cluster_record_authorities(const ClusterRecord *record, StrList *authorities) {
        _cleanup_(strlist_done) StrList urls = { 0 }, members = { 0 };
        int r = cluster_record_urls(record, &urls);
        bool is_current = urls.n_items == 0;

        for (size_t i = 0; r == 0 && i < urls.n_items; i++) {
                const char *host = urls.items[i] + strlen("https://");

                r = strlist_addf(&members, "%.*s:" AUTHORITY_PORT, (int)(strrchr(host, ':') - host),
                                 host);
                is_current |= r == 0 && strlist_has(authorities, members.items[i]);
        }
        if (r == 0 && !is_current)
                strlist_done(authorities);
        for (size_t i = 0; r >= 0 && i < members.n_items; i++)
                r = strlist_add_once(authorities, members.items[i]);
        return r < 0 ? r : 0;
}

int cluster_record_load(ClusterRecord *ret_record, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        int r = state_read(STATE_CLUSTER, &text, diag);

        *ret_record = (ClusterRecord){ 0 };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = cluster_record_decode(text, strlen(text), ret_record, diag);
        return r < 0 ? diag_wrap(diag, r, "cannot read %s", state_path(STATE_CLUSTER).text) : 0;
}

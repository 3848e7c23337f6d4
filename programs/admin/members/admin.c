/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/members/admin.h"

#include <stdio.h>

#include "lib/etcd/message.h"
#include "lib/grpc/channel.h"
#include "lib/loop/lookup.h"
#include "machine/address.h"
#include "programs/admin/members/admin.pb-c.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/machine.h"

#define CLUSTER     "/etcdserverpb.Cluster/"
#define MAINTENANCE "/etcdserverpb.Maintenance/"

constexpr uint64_t CONNECT_US = 3 * US_PER_S;
constexpr uint64_t READ_US = 5 * US_PER_S;
constexpr uint64_t CHANGE_US = 10 * US_PER_S;
constexpr uint64_t DEFRAGMENT_US = 90 * US_PER_S;
enum { ALARM_DEACTIVATE = 2, ALARM_NOSPACE = 1 };

/* One gRPC call, with its own connection and event loop. */
typedef struct Exchange {
        const char *url; /* borrowed, like `diag` */
        Diag *diag;
        Loop *loop;
        GrpcChannel *channel;
        GrpcCall call;
        AddressList addresses;
        GrpcCode code;
        char message[GRPC_STATUS_MESSAGE_MAX + 1];
} Exchange;

static void exchange_done(Exchange *exchange) {
        if (exchange->call.vtable)
                grpc_call_done(&exchange->call);
        grpc_channel_free(exchange->channel);
        loop_free(exchange->loop);
}

static void on_found(const LookupResult *result, void *userdata) {
        Exchange *exchange = userdata;

        exchange->addresses = result->addresses;
        if (result->error < 0)
                diag_set(exchange->diag, -EAGAIN, "%s: %s", exchange->url, result->words);
        loop_exit(exchange->loop, result->error < 0 ? -EAGAIN : 0);
}

static int exchange_connect(Exchange *exchange) {
        const StatePath ca = state_path(STATE_MACHINES_CA),
                        certificate = state_path(STATE_MACHINE_CERTIFICATE),
                        key = state_path(STATE_MACHINE_KEY);
        const StreamTls tls = { .ca_path = ca.text,
                                .cert_path = certificate.text,
                                .key_path = key.text };
        _cleanup_(lookup_freep) Lookup *lookup = NULL;
        char host[CLUSTER_HOST_BYTES], own[CLUSTER_HOST_BYTES];
        uint16_t port;
        bool is_hidden;
        int r;

        if (!cluster_url_parse(exchange->url, host, &port))
                return diag_set(exchange->diag, -EINVAL, "%.200s is not https://HOST:PORT",
                                exchange->url);
        /* Behind NAT, our own member may be unreachable at its public address: use the loopback. */
        is_hidden = peer_own_host(own) && streq(own, host) && !address_is_here(own);
        exchange->addresses = address_list_parse(is_hidden ? "127.0.0.1" : host, port);
        r = loop_new(&exchange->loop, env_system());
        if (r == 0 && exchange->addresses.n_items == 0)
                r = lookup_new(&lookup, exchange->loop, host, port, READ_US, on_found, exchange)
                            ?: loop_run(exchange->loop);
        if (r < 0)
                return r;

        return grpc_channel_connect(
                &exchange->channel, exchange->loop,
                &(GrpcTarget){ host, port, exchange->addresses, &tls, DEFRAGMENT_US }, CONNECT_US,
                NULL, NULL);
}

static void on_ended(GrpcCall *call, const GrpcStatus *status) {
        Exchange *exchange = container_of(call, Exchange, call);

        exchange->code = status->code;
        (void)snprintf(exchange->message, sizeof(exchange->message), "%s", status->message);
        loop_exit(exchange->loop, 0);
}

/* etcd gives permanent and temporary refusals the same code, so they are recognised by their text. */
static bool says(const Exchange *exchange, const char *text) {
        return exchange->code != GRPC_OK && strstr(exchange->message, text);
}

static bool is_transient(const Exchange *exchange) {
        return exchange->code == GRPC_UNAVAILABLE || exchange->code == GRPC_DEADLINE_EXCEEDED ||
               exchange->code == GRPC_UNKNOWN || exchange->code == GRPC_CANCELLED ||
               says(exchange, "in sync with leader") || says(exchange, "not enough started");
}

/* `request` may be NULL for an empty one. */
static int exchange_run(Exchange *exchange, const char *path, const ProtobufCMessage *request,
                        uint64_t timeout_us) {
        static const GrpcCallVtable vtable = { .ended = on_ended };
        size_t n_bytes = request ? protobuf_c_message_get_packed_size(request) : 0;
        uint8_t *bytes = NULL;
        int r = exchange_connect(exchange);

        grpc_call_init(&exchange->call, &vtable, path, true);
        r = r ?: grpc_call_add_message(&exchange->call, n_bytes, &bytes);
        if (r == 0 && request)
                (void)protobuf_c_message_pack(request, bytes);
        r = r ?: grpc_call_start(exchange->channel, &exchange->call, timeout_us);
        r = r ?: loop_run(exchange->loop);
        if (r == -EINVAL || r == -EAGAIN)
                return r;
        if (r < 0)
                return diag_set(exchange->diag, r == -ENOMEM ? r : -EAGAIN, "%s: %s", exchange->url,
                                strerror(-r));
        if (exchange->code != GRPC_OK)
                return diag_set(exchange->diag, is_transient(exchange) ? -EAGAIN : -EREMOTEIO,
                                "%s: %.300s", exchange->url, exchange->message);
        return exchange->call.answer ? 0
                                     : diag_set(exchange->diag, -EBADMSG, "%s: the answer is empty",
                                                exchange->url);
}

static int exchange_decoded(const Exchange *exchange, int r) {
        return r < 0 ? diag_set(exchange->diag, r, "%s: cannot decode the answer", exchange->url)
                     : 0;
}

/* An error whose text contains `already` (may be NULL) is a success: the change was made before. */
static int change(const char *url, const char *path, const ProtobufCMessage *request,
                  const char *already, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };
        int r = exchange_run(&exchange, path, request, CHANGE_US);

        /* Promoting a lagging learner fails with the text for a voter, followed by "in sync". */
        return already && says(&exchange, already) && !says(&exchange, "in sync") ? 0 : r;
}

static int change_member(const char *url, const char *path, uint64_t id, const char *already,
                         Diag *diag) {
        Admin__MemberRequest request = ADMIN__MEMBER_REQUEST__INIT;

        request.id = id;
        return change(url, path, &request.base, already, diag);
}

int admin_decode_members(const GrpcMessage *message, AdminMembers *ret_members) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Etcd__MemberListResponse *list;
        ProtobufCMessage *decoded;

        if (etcd_message_decode(&etcd__member_list_response__descriptor, message, &arena,
                                &decoded) != 0)
                return -EBADMSG;
        list = (const Etcd__MemberListResponse *)decoded;
        if (list->n_members > CLUSTER_MEMBERS_MAX)
                return -EBADMSG;

        *ret_members = (AdminMembers){ .n_items = list->n_members };
        for (size_t i = 0; i < list->n_members; i++) {
                const Etcd__Member *from = list->members[i];
                AdminMember *to = &ret_members->items[i];

                to->id = from->id;
                to->is_learner = from->is_learner;
                (void)snprintf(to->name, sizeof(to->name), "%s", from->name);
                (void)snprintf(to->peer_url, sizeof(to->peer_url), "%s",
                               from->n_peer_urls > 0 ? from->peer_urls[0] : "");
                (void)snprintf(to->client_url, sizeof(to->client_url), "%s",
                               from->n_client_urls > 0 ? from->client_urls[0] : "");
        }
        return 0;
}

int admin_decode_status(const GrpcMessage *message, AdminStatus *ret_status) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Etcd__StatusResponse *status;
        ProtobufCMessage *decoded;

        if (etcd_message_decode(&etcd__status_response__descriptor, message, &arena, &decoded) != 0)
                return -EBADMSG;
        status = (const Etcd__StatusResponse *)decoded;
        if (status->db_size < 0 || status->db_size_in_use < 0)
                return -EBADMSG;

        *ret_status = (AdminStatus){ .id = status->header ? status->header->member_id : 0,
                                     .leader = status->leader,
                                     .size_bytes = (uint64_t)status->db_size,
                                     .used_bytes = (uint64_t)status->db_size_in_use };
        (void)snprintf(ret_status->version, sizeof(ret_status->version), "%s", status->version);
        for (size_t i = 0; i < status->n_errors; i++)
                ret_status->is_full |= strstr(status->errors[i], "NOSPACE") != NULL;
        return 0;
}

int admin_decode_alarms(const GrpcMessage *message, AdminMembers *ret_full) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Admin__AlarmResponse *list;
        ProtobufCMessage *decoded;

        if (etcd_message_decode(&admin__alarm_response__descriptor, message, &arena, &decoded) != 0)
                return -EBADMSG;
        list = (const Admin__AlarmResponse *)decoded;
        *ret_full = (AdminMembers){ 0 };
        for (size_t i = 0; i < list->n_alarms && ret_full->n_items < CLUSTER_MEMBERS_MAX; i++)
                if (list->alarms[i]->alarm == ALARM_NOSPACE)
                        ret_full->items[ret_full->n_items++].id = list->alarms[i]->member;
        return 0;
}

int admin_list(const char *url, AdminMembers *ret_members, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };
        int r = exchange_run(&exchange, CLUSTER "MemberList", NULL, READ_US);

        return r
                       ?: exchange_decoded(&exchange,
                                           admin_decode_members(exchange.call.answer, ret_members));
}

const AdminMember *admin_find(const AdminMembers *members, const char *name, const char *peer_url) {
        for (size_t i = 0; i < members->n_items; i++)
                if (streq_optional(members->items[i].name, name))
                        return &members->items[i];
        for (size_t i = 0; i < members->n_items; i++)
                if (streq_optional(members->items[i].peer_url, peer_url))
                        return &members->items[i];
        return NULL;
}

int admin_add_learner(const char *url, const char *peer_url, AdminMembers *ret_members,
                      Diag *diag) {
        Admin__AddRequest request = ADMIN__ADD_REQUEST__INIT;
        char *urls[] = { etcd_lend_text(peer_url) };
        int r = admin_list(url, ret_members, diag);

        if (r < 0 || admin_find(ret_members, NULL, peer_url))
                return r;
        request.peer_urls = urls;
        request.n_peer_urls = 1;
        request.is_learner = true;
        r = change(url, CLUSTER "MemberAdd", &request.base, "already exist", diag);
        return r ?: admin_list(url, ret_members, diag);
}

int admin_promote(const char *url, uint64_t id, Diag *diag) {
        return change_member(url, CLUSTER "MemberPromote", id, "can only promote a learner", diag);
}

int admin_update(const char *url, uint64_t id, const char *peer_url, Diag *diag) {
        Admin__UpdateRequest request = ADMIN__UPDATE_REQUEST__INIT;
        char *urls[] = { etcd_lend_text(peer_url) };

        request.id = id;
        request.peer_urls = urls;
        request.n_peer_urls = 1;
        return change(url, CLUSTER "MemberUpdate", &request.base, NULL, diag);
}

int admin_remove(const char *url, uint64_t id, Diag *diag) {
        return change_member(url, CLUSTER "MemberRemove", id, "member not found", diag);
}

int admin_move_leader(const char *url, uint64_t id, Diag *diag) {
        return change_member(url, MAINTENANCE "MoveLeader", id, NULL, diag);
}

int admin_status(const char *url, AdminStatus *ret_status, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };
        int r = exchange_run(&exchange, MAINTENANCE "Status", NULL, READ_US);

        return r
                       ?: exchange_decoded(&exchange,
                                           admin_decode_status(exchange.call.answer, ret_status));
}

int admin_get(const char *url, const char *key, Buf *value, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };
        _cleanup_(arena_done) Arena arena = { 0 };
        Etcd__RangeRequest request = ETCD__RANGE_REQUEST__INIT;
        const Etcd__RangeResponse *range;
        ProtobufCMessage *decoded;
        int r;

        request.key = (ProtobufCBinaryData){ strlen(key), (uint8_t *)key };
        r = exchange_run(&exchange, "/etcdserverpb.KV/Range", &request.base, READ_US);
        if (r < 0)
                return r;
        if (etcd_message_decode(&etcd__range_response__descriptor, exchange.call.answer, &arena,
                                &decoded) != 0)
                return exchange_decoded(&exchange, -EBADMSG);
        range = (const Etcd__RangeResponse *)decoded;
        if (range->n_kvs == 0)
                return -ENOENT;
        return value ? buf_append(value, range->kvs[0]->value.data, range->kvs[0]->value.len) : 0;
}

int admin_defragment(const char *url, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };

        return exchange_run(&exchange, MAINTENANCE "Defragment", NULL, DEFRAGMENT_US);
}

int admin_disarm(const char *url, Diag *diag) {
        _cleanup_(exchange_done) Exchange exchange = { .url = url, .diag = diag };
        Admin__AlarmRequest request = ADMIN__ALARM_REQUEST__INIT;
        AdminMembers full = { 0 };
        int r = exchange_run(&exchange, MAINTENANCE "Alarm", NULL, CHANGE_US);

        r = r ?: exchange_decoded(&exchange, admin_decode_alarms(exchange.call.answer, &full));
        request.action = ALARM_DEACTIVATE;
        request.alarm = ALARM_NOSPACE;
        for (size_t i = 0; r == 0 && i < full.n_items; i++) {
                request.member = full.items[i].id;
                r = change(url, MAINTENANCE "Alarm", &request.base, NULL, diag);
        }
        return r;
}

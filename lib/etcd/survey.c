/* SPDX-License-Identifier: Apache-2.0 */

/* store_members(): lists etcd's members over the link, and then asks all of them at once, each over a
 * connection of its own, for its status and for a key.
 *
 * Reading the key shows whether a member is up to date: the read is linearizable, so the member answers
 * only after it has applied all that the leader has committed. Comparing the members' log indexes
 * instead would need a margin for the writes in between.
 *
 * The connections cannot be freed in their own callbacks, so the request ends in the next turn. */

#include "lib/etcd/message.h"
#include "lib/etcd/private.h"

typedef struct EtcdSurvey EtcdSurvey;

/* The connection and the two calls to one member. */
typedef struct Probe {
        EtcdSurvey *survey;   /* back pointer */
        StoreMember *member;  /* borrowed from the survey */
        GrpcChannel *channel; /* owned; or NULL */
        uint64_t id;
        GrpcCall status, read;
} Probe;

struct EtcdSurvey {
        EtcdStore *etcd;       /* borrowed */
        StoreRequest *request; /* borrowed */
        uint64_t deadline_us;
        GrpcCall list;
        Arena arena;      /* the answers, from which the members borrow their strings */
        size_t n_running; /* calls that have not ended yet */
        int outcome;
        size_t n_members;
        StoreMember members[STORE_MEMBERS_MAX];
        Probe probes[STORE_MEMBERS_MAX];
};

/* Ends all calls and connections. The caller still has to finish the request. */
static void survey_detach(EtcdSurvey *survey) {
        grpc_call_done(&survey->list);
        for (size_t i = 0; i < survey->n_members; i++) {
                grpc_call_done(&survey->probes[i].status);
                grpc_call_done(&survey->probes[i].read);
                grpc_channel_free(survey->probes[i].channel);
        }
        loop_defer_cancel(&survey->request->completion);
        list_remove(&survey->request->node);
        survey->request->backend = NULL;
}

static void survey_free(EtcdSurvey *survey) {
        arena_done(&survey->arena);
        free(survey);
}

static void survey_on_complete(LoopDeferred *deferred) {
        StoreRequest *request = container_of(deferred, StoreRequest, completion);
        EtcdSurvey *survey = request->backend;
        const StoreReply reply = { .members = survey->members, .n_members = survey->n_members };

        survey_detach(survey);
        store_request_finish(request, survey->outcome, survey->outcome == 0 ? &reply : NULL);
        survey_free(survey);
}

static void survey_count_end(EtcdSurvey *survey) {
        if (--survey->n_running > 0)
                return;
        survey->request->completion.fn = survey_on_complete;
        loop_defer(survey->etcd->store.loop, &survey->request->completion);
}

static uint64_t survey_time_left_us(const EtcdSurvey *survey) {
        uint64_t now_us = loop_now_us(survey->etcd->store.loop);

        return survey->deadline_us > now_us + ETCD_LAST_SEND_US ? survey->deadline_us - now_us
                                                                : ETCD_LAST_SEND_US;
}

/* ---- one member */

static void probe_on_status(GrpcCall *call, const GrpcStatus *status) {
        Probe *probe = container_of(call, Probe, status);
        ProtobufCMessage *base;

        (void)status;
        if (call->answer && etcd_message_decode(&etcd__status_response__descriptor, call->answer,
                                                &probe->survey->arena, &base) == 0) {
                const Etcd__StatusResponse *response = (const Etcd__StatusResponse *)base;

                /* Check the ID: a member that replaced this one may have the same address. */
                if (response->header && response->header->member_id == probe->id) {
                        probe->member->version = response->version;
                        probe->member->is_leader = response->leader == probe->id;
                }
        }
        survey_count_end(probe->survey);
}

static void probe_on_read(GrpcCall *call, const GrpcStatus *) {
        Probe *probe = container_of(call, Probe, read);

        probe->member->is_current = call->answer;
        survey_count_end(probe->survey);
}

static int probe_ask(Probe *probe, const GrpcTarget *target) {
        static const GrpcCallVtable status_vtable = { .ended = probe_on_status },
                                    read_vtable = { .ended = probe_on_read };
        EtcdSurvey *survey = probe->survey;
        uint64_t timeout_us = survey_time_left_us(survey);
        int r;

        grpc_call_init(&probe->status, &status_vtable, "/etcdserverpb.Maintenance/Status", true);
        grpc_call_init(&probe->read, &read_vtable, "/etcdserverpb.KV/Range", true);
        r = grpc_channel_connect(&probe->channel, survey->etcd->store.loop, target, timeout_us,
                                 NULL, NULL)
                    ?: etcd_encode_status(&probe->status)
                    ?: etcd_encode_range(&probe->read, &(StoreRange){ .key = store_bytes("/"), .keys_only = true })
                    ?: grpc_call_start(probe->channel, &probe->status, timeout_us);
        if (r < 0)
                return r;
        survey->n_running++;
        r = grpc_call_start(probe->channel, &probe->read, timeout_us);
        survey->n_running += r == 0;
        return r;
}

/* A member without a usable address counts as one that does not answer. Returns 0 or -ENOMEM. */
static int probe_start(Probe *probe, char *url) {
        EtcdStore *etcd = probe->survey->etcd;
        EtcdEndpoints parsed;
        int r = etcd_endpoints_init(&parsed, &(StrList){ &url, 1 }, loop_env(etcd->store.loop),
                                    NULL);

        if (r == 0) {
                const EtcdEndpoint *endpoint = etcd_endpoints_current(&parsed);
                const GrpcTarget target = {
                        .host = endpoint->host,
                        .port = endpoint->port,
                        .addresses = etcd_access_addresses(&etcd->access, endpoint),
                        .tls = endpoint->is_tls ? &etcd->access.tls : NULL,
                };

                r = probe_ask(probe, &target);
                etcd_endpoints_done(&parsed);
        }
        return r == -ENOMEM ? r : 0;
}

/* ---- the list */

static const char *member_url(const Etcd__Member *listed) {
        if (listed->n_client_urls > 0)
                return listed->client_urls[0];
        return listed->n_peer_urls > 0 ? listed->peer_urls[0] : "";
}

static int survey_add(EtcdSurvey *survey, const Etcd__Member *listed) {
        StoreMember *member = &survey->members[survey->n_members];
        Probe *probe = &survey->probes[survey->n_members++];

        *member = (StoreMember){ .name = listed->name,
                                 .url = member_url(listed),
                                 .is_learner = listed->is_learner };
        *probe = (Probe){ .survey = survey, .member = member, .id = listed->id };
        return listed->n_client_urls > 0 ? probe_start(probe, listed->client_urls[0]) : 0;
}

static int survey_take_list(EtcdSurvey *survey, const GrpcMessage *message) {
        const Etcd__MemberListResponse *list;
        ProtobufCMessage *base;
        int r = etcd_message_decode(&etcd__member_list_response__descriptor, message,
                                    &survey->arena, &base);

        if (r != 0)
                return r == -ENOMEM ? r : STORE_E_UNREACHABLE;
        list = (const Etcd__MemberListResponse *)base;
        if (list->n_members > STORE_MEMBERS_MAX)
                return STORE_E_TOO_LARGE;
        for (size_t i = 0; r == 0 && i < list->n_members; i++)
                r = survey_add(survey, list->members[i]);
        return r;
}

static void survey_on_list(GrpcCall *call, GrpcMessage *message) {
        EtcdSurvey *survey = container_of(call, EtcdSurvey, list);

        if (survey->n_members == 0)
                survey->outcome = survey_take_list(survey, message);
        free(message);
}

static void survey_on_list_ended(GrpcCall *call, const GrpcStatus *) {
        survey_count_end(container_of(call, EtcdSurvey, list));
}

int etcd_survey_start(Store *store, StoreRequest *request, uint64_t timeout_us) {
        static const GrpcCallVtable vtable = { survey_on_list, survey_on_list_ended };
        EtcdStore *etcd = etcd_of(store);
        EtcdSurvey *survey = calloc(1, sizeof(*survey));
        int r;

        if (!survey)
                return -ENOMEM;
        survey->etcd = etcd;
        survey->request = request;
        survey->deadline_us = loop_now_us(store->loop) + timeout_us;
        survey->outcome = STORE_E_UNREACHABLE;
        survey->n_running = 1;
        grpc_call_init(&survey->list, &vtable, "/etcdserverpb.Cluster/MemberList", true);

        /* MemberListRequest has no fields, so it is encoded like a StatusRequest. */
        r = etcd_link_is_ready(etcd) ? etcd_encode_status(&survey->list) : -ENOTCONN;
        r = r ?: grpc_call_start(etcd->link.channel, &survey->list, timeout_us);
        if (r == 0) {
                request->backend = survey;
                list_append(&etcd->surveys, &request->node);
                return 0;
        }

        grpc_call_done(&survey->list);
        survey_free(survey);
        if (r == -ENOMEM)
                return r;
        etcd_finish_later(request, STORE_E_UNREACHABLE);
        return 0;
}

void etcd_survey_cancel(StoreRequest *request) {
        EtcdSurvey *survey = request->backend;

        survey_detach(survey);
        survey_free(survey);
        etcd_finish_later(request, -ECANCELED);
}

void etcd_surveys_close(EtcdStore *etcd) {
        ListNode *node;

        while ((node = list_first(&etcd->surveys)))
                etcd_survey_cancel(container_of(node, StoreRequest, node));
}

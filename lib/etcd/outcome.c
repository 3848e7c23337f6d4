/* SPDX-License-Identifier: Apache-2.0 */

/* Maps the gRPC statuses that etcd sends to outcomes of the store, by code. The text decides only
 * where etcd uses one code for several errors; it is matched as a substring, and an unknown text
 * gets the cautious interpretation. The texts are etcd's public error strings
 * (api/v3rpc/rpctypes/error.go), identical from 3.4 to 3.6.
 */

#include "lib/etcd/outcome.h"

#include <assert.h>

#include "lib/base/macro.h"
#include "lib/store/store.h"

/* A "no leader" error that arrives later than this may concern a request that etcd had already
 * accepted, so the request may still be carried out. */
constexpr uint64_t REFUSED_AT_ONCE_US = 1 * US_PER_S;

/* Texts that distinguish errors with the same code. */
static const struct {
        GrpcCode code;
        char text[40]; /* part of grpc-message */
        int outcome;
} outcomes_by_text[] = {
        { GRPC_INVALID_ARGUMENT, "request is too large", STORE_E_TOO_LARGE },
        { GRPC_INVALID_ARGUMENT, "user name is empty", STORE_E_DENIED },
        { GRPC_INVALID_ARGUMENT, "revision of auth store is old", STORE_E_DENIED },
        { GRPC_INVALID_ARGUMENT, "authentication failed", STORE_E_DENIED },
        { GRPC_RESOURCE_EXHAUSTED, "database space exceeded", STORE_E_NO_SPACE },
        { GRPC_RESOURCE_EXHAUSTED, "larger than max", STORE_E_TOO_LARGE },
        { GRPC_RESOURCE_EXHAUSTED, "too many requests", STORE_E_UNREACHABLE },
        { GRPC_OUT_OF_RANGE, "TTL", STORE_E_INVALID },
        { GRPC_UNAVAILABLE, STORE_UNUSABLE_WORDS, STORE_E_UNREACHABLE },
};

bool etcd_status_is_unfit_member(const GrpcStatus *status) {
        /* UNAVAILABLE up to etcd 3.5, FAILED_PRECONDITION from 3.6 on. */
        return (status->code == GRPC_UNAVAILABLE || status->code == GRPC_FAILED_PRECONDITION) &&
               !status->is_local &&
               (strstr(status->message, "rpc not supported for learner") ||
                strstr(status->message, "etcdserver: not capable"));
}

int etcd_outcome(const GrpcStatus *status, bool is_write, uint64_t elapsed_us) {
        int lost = is_write && status->may_have_run ? STORE_E_UNKNOWN : STORE_E_UNREACHABLE;

        assert(status->code != GRPC_OK);

        if (status->is_local)
                return status->code == GRPC_RESOURCE_EXHAUSTED && !is_write ? STORE_E_TOO_LARGE
                                                                            : lost;
        if (etcd_status_is_unfit_member(status))
                return STORE_E_UNREACHABLE;

        for (size_t i = 0; i < ELEMENTSOF(outcomes_by_text); i++)
                if (outcomes_by_text[i].code == status->code &&
                    strstr(status->message, outcomes_by_text[i].text))
                        return outcomes_by_text[i].outcome;

        switch (status->code) {
        case GRPC_INVALID_ARGUMENT:
        case GRPC_ALREADY_EXISTS:
        case GRPC_FAILED_PRECONDITION:
        case GRPC_UNIMPLEMENTED:
                return STORE_E_INVALID;
        case GRPC_NOT_FOUND:
                return STORE_E_NO_LEASE;
        case GRPC_PERMISSION_DENIED:
        case GRPC_UNAUTHENTICATED:
                return STORE_E_DENIED;
        case GRPC_OUT_OF_RANGE:
                return STORE_E_COMPACTED;
        case GRPC_UNAVAILABLE:
                /* With `hasleader`, a member that knows no leader refuses before it does
                 * anything. */
                if (elapsed_us < REFUSED_AT_ONCE_US &&
                    strstr(status->message, "etcdserver: no leader"))
                        return STORE_E_UNREACHABLE;
                return lost;
        default:
                return lost;
        }
}

bool etcd_status_blames_member(const GrpcStatus *status, uint64_t budget_us) {
        if (etcd_status_is_unfit_member(status))
                return true;

        switch (status->code) {
        case GRPC_OK:
        case GRPC_INVALID_ARGUMENT:
        case GRPC_NOT_FOUND:
        case GRPC_ALREADY_EXISTS:
        case GRPC_PERMISSION_DENIED:
        case GRPC_RESOURCE_EXHAUSTED:
        case GRPC_FAILED_PRECONDITION:
        case GRPC_OUT_OF_RANGE:
        case GRPC_UNAUTHENTICATED:
                return status->is_local && status->code != GRPC_RESOURCE_EXHAUSTED;
        case GRPC_DEADLINE_EXCEEDED:
        case GRPC_CANCELLED:
        case GRPC_UNKNOWN: /* etcd's code for a deadline that passed inside it */
                return budget_us >= ETCD_TIMEOUT_US;
        default:
                return true;
        }
}

bool etcd_status_is_delay(const GrpcStatus *status) {
        if (status->code == GRPC_UNKNOWN)
                return strstr(status->message, "context deadline exceeded");
        /* Match exactly: longer messages with this prefix mean a lost leader or connection. */
        if (status->code == GRPC_UNAVAILABLE)
                return streq(status->message, "etcdserver: request timed out");
        return status->code == GRPC_DEADLINE_EXCEEDED;
}

bool etcd_status_is_backlog(const GrpcStatus *status) {
        return status->code == GRPC_UNAVAILABLE &&
               strstr(status->message, "waiting for the applied index took too long");
}

bool etcd_status_wants_token(const GrpcStatus *status) {
        if (status->is_local)
                return false;
        return status->code == GRPC_UNAUTHENTICATED ||
               (status->code == GRPC_INVALID_ARGUMENT &&
                (strstr(status->message, "user name is empty") ||
                 strstr(status->message, "revision of auth store is old")));
}

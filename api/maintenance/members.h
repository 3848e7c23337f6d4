/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds out the state of the replicated store's members, and refuses what would break their quorum
 * (lib/model/quorum.h).
 *
 *   read the record `cluster` --> ask etcd's members --> read their machines and reboot requests
 *
 * Without members in that record, it ends after the first step. */

#include "api/api-private.h"
#include "lib/model/quorum.h"

/* A step: look at the members, then run `then`. */
[[nodiscard]] int api_call_read_members(ApiCall *call, ApiStep then);

/* The members that api_call_read_members() found. Borrowed until it runs again. */
const Quorum *api_call_quorum(const ApiCall *call);

/* After api_call_read_members(): true if the action is safe; else answers 409 and ends the call. */
bool api_call_require_quorum(ApiCall *call, const char *machine, QuorumAction action);

/* Add comparisons to call->write that fail if another member was told to leave since
 * api_call_read_members() began. The later of two concurrent requests thus has to decide again. */
void api_call_compare_members(ApiCall *call);

/* Free ApiCall.members. Takes NULL. */
void members_check_free(MembersCheck *check);

/* The record `cluster` from api_call_read_members(); zeroed for an unreplicated store. Borrowed. */
const ClusterRecord *api_call_cluster(const ApiCall *call);

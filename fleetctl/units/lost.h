/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies that a unit's placement does not show: old ones that a machine has kept, and those on lost
 * machines. A machine that is only cut off keeps its units running. */

#include "fleetctl/units/found.h"
#include "fleetctl/units/wait.h"

/* The machines whose loss the history may not show yet. A zeroed one is empty. */
typedef struct LostWatch {
        StrList awaited;    /* machines that have reported one of the units during the command */
        StrList unrecorded; /* machines that lack a state which the history still shows */
        bool awaits_locks;  /* the command's wait shows that an Exclusive unit has stopped anyway */
} LostWatch;

/* Free the members. */
void lost_watch_done(LostWatch *watch);

/* Before the request: note the units' machines, unless their locks are awaited. Errors are ignored. */
void lost_list_machines(Client *client, const Found *found, LostWatch *watch);

/* After the wait for the units: wait for every other machine that last reported one as running. Returns
 * as wait_for_units(), or -EBUSY with a message if one still does. */
[[nodiscard]] int lost_await_old_copies(Client *client, const Found *found, const WaitSpec *spec,
                                        LostWatch *watch, Diag *diag);

/* After an update of the units: warn of each such copy, without waiting. `found` is from before it. */
void lost_warn_of_old_copies(Client *client, const Found *found);

/* After both waits: name each unit that may still run on a lost machine which has not returned, and was
 * not evicted or removed. Returns 0, or a negative errno with a message: -EHOSTDOWN if there is one. */
[[nodiscard]] int lost_confirm_stop(Client *client, const Found *found, const LostWatch *watch,
                                    Diag *diag);

/* Append "NAME (ID)" for each machine that the history has as gone, and that was not evicted or
 * removed. Returns as client_history(). */
[[nodiscard]] int lost_list_names(Client *client, StrList *ret_names, Diag *diag);

/* The same with only their IDs. */
[[nodiscard]] int lost_list_ids(Client *client, StrList *ret_ids, Diag *diag);

/* Would the command have taken this unit down, if an earlier one had not? */
typedef bool (*LostFilter)(const char *name, void *userdata);

/* As lost_confirm_stop(), for a repeated command: of the units that lost machines have reported, check
 * those that the filter takes, and that were stopped or destroyed since. Returns the exit code. */
[[nodiscard]] int lost_confirm_earlier(Client *client, LostFilter filter, void *userdata);

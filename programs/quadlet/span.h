/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Networks that span machines (machine/span.h). Unless said otherwise, functions return 0 or a negative
 * errno. */

#include "programs/quadlet/task.h"

/* span.c: pure */

/* Set Task.joined, without the hosts. Returns -EBADMSG if the unit cannot be in such a network. */
[[nodiscard]] int spans_plan(Task *task, Diag *diag);

/* Is it a network with Internal=true? */
bool source_is_internal(const Source *source);

/* Are all networks of the unit internal and spanning? */
bool spans_are_closed(const Task *task);

/* The unit's address in one of its networks. */
uint32_t spans_address(const Task *task, const Joined *joined);

/* The parts of adapt_source() and adapt_service(). */
[[nodiscard]] int adapt_source_spans(const Task *task, const Source *source, UnitFile *file);
[[nodiscard]] int adapt_service_spans(const Task *task, const Source *source, UnitFile *file);

/* span-machine.c: only under the lock */

/* Set what the functions above need to know of the machine, and have its programs serve the unit's
 * networks. Returns -EAGAIN if the machine is not ready for that, and -EBADMSG if a network is full. */
[[nodiscard]] int spans_enter(Task *task, Diag *diag);

/* Tell the machine's programs of the networks that are not in `used`. */
void spans_leave(const StrList *used);

/* Before a start, without the lock: write the lines of SpanMember to `path`, and wait for the names. */
[[nodiscard]] int spans_start(const char *path, const StrList *members);

/* Choose the host of `unit` from the lines "HOST UNIT" of a network, and update them. `is_here` says
 * whether another unit still needs its address. Returns the host, -ENOSPC or -ENOMEM. Pure. */
[[nodiscard]] int spans_choose_host(StrList *lines, const char *unit,
                                    bool (*is_here)(const char *unit, const void *userdata),
                                    const void *userdata);

/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Does a machine run what it should, by its own reports? After a reboot it is well when the units that
 * were active before are active again, so one that was broken anyway holds nothing up. The functions
 * return 0, or a negative errno with a message. */

#include "fleetctl/care/care.h"

/* Append the names of the units that are active on the machine. */
int well_list_active(Care *care, const char *machine, StrList *names);

/* Wait until these units have been active there for --healthy-for, except those that are no longer meant
 * to run there. One that systemd had to restart since the boot does not count, even while it is up.
 * -ETIMEDOUT if one is not healthy after --timeout. */
int well_await(Care *care, const char *machine, const StrList *names);

/* Give the units that are active there, but placed elsewhere, some time to stop. `names` becomes the
 * list of those that have not. */
int well_await_surplus(Care *care, const char *machine, StrList *names);

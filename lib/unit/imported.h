/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Each container that `fleetctl import` has written has its project's ID in [Unit], as this option,
 * which podman and systemd ignore. */
#define PROJECT_ID_OPTION "X-ProjectID"

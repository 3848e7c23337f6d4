/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The files by which a service gets fleet's names; fleetd and fleet-names share them. */

/* What fleet-names keeps for the services to mount (units/fleet-names.service.in). */
#define NAMES_DIRECTORY "/run/fleet-names"

/* The drop-in of such a service. */
static const char names_drop_in[] = "50-fleet-names.conf";

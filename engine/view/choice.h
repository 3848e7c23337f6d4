/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Why a unit has got its machine, in words for the history. */

#include "engine/view/cluster.h"

enum { CHOICE_TEXT_BYTES = 512 /* has room for the name of a unit */ };

/* Describe the unit's wanted placement, which names another machine than the stored one. Returns
 * `text`. */
const char *choice_describe(const Cluster *cluster, const ClusterUnit *unit,
                            char text[static CHOICE_TEXT_BYTES]);

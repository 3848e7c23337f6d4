/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the names under fleet.internal mean (docs/reference/names.md), and their records. Pure. */

#include "machine/dns-answer.h"
#include "programs/dns/message.h"

/* The forms of a name. */
typedef enum ZoneForm {
        ZONE_FOREIGN,  /* not under fleet.internal */
        ZONE_APEX,     /* fleet.internal */
        ZONE_MACHINES, /* machine.fleet.internal, which has only names below it */
        ZONE_NOTHING,  /* no such name can exist */
        ZONE_ADDRESS,  /* [INSTANCE.]NAME, HOST.machine */
        ZONE_PROTOCOL, /* _tcp.[INSTANCE.]NAME, which has only names below it */
        ZONE_SERVICE,  /* _PORT._tcp.[INSTANCE.]NAME */
} ZoneForm;

/* A name, taken apart. All strings are in lower case. */
typedef struct ZoneName {
        ZoneForm form;
        /* Names the file in which fleetd lists the endpoints: "web" for web.fleet.internal. Empty if
         * the name needs no such file. */
        char key[ANSWER_KEY_BYTES];
        char instance[ENDPOINT_LABEL_BYTES]; /* or an address as a label (10-0-0-7); may be empty */
        char port[ENDPOINT_LABEL_BYTES];
        bool is_udp;
        size_t apex_at; /* where "fleet.internal" begins in the message */
} ZoneName;

/* Counters by which the records of a name are rotated, one for each type. Clients ask for A and AAAA
 * alternately, so a shared counter would give them two addresses in the same order every time. */
typedef struct ZoneRotation {
        unsigned a, aaaa, srv;
} ZoneRotation;

/* Parse the name of a question, whose `error` must be ns_r_noerror. */
void zone_name_parse(const Question *question, ZoneName *ret_name);

/* Write the reply for a name under fleet.internal, and return its size. `answer` and `rotation` belong
 * to name->key, and are not used if that is empty. */
size_t zone_reply(Reply *reply, const ZoneName *name, const Answer *answer, ZoneRotation *rotation);

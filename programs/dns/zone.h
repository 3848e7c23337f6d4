/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the names under fleet.internal mean (docs/names.md), and their records. Pure. */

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
        char key[ANSWER_KEY_BYTES]; /* of the answer that it needs; empty if it needs none */
        char instance[ENDPOINT_LABEL_BYTES]; /* or the label of an address; perhaps empty */
        char port[ENDPOINT_LABEL_BYTES];
        bool is_udp;
        size_t apex_at; /* where "fleet.internal" begins in the message */
} ZoneName;

/* How often each kind of record of a name was rotated. Clients ask for A and AAAA in turns, so one
 * counter would give them the same order of two addresses every time. */
typedef struct ZoneRotation {
        unsigned a, aaaa, srv;
} ZoneRotation;

/* Take apart the name of a question without an error. */
void zone_name_parse(const Question *question, ZoneName *ret_name);

/* Write the reply for a name that is not foreign. `answer` and `rotation` belong to its key, and are
 * not used without one. Returns the size of the reply. */
size_t zone_reply(Reply *reply, const ZoneName *name, const Answer *answer, ZoneRotation *rotation);

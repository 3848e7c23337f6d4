/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* DNS messages (RFC 1035, and RFC 6891 for EDNS): reading a query, with glibc's libresolv, and writing
 * a reply. Pure. */

#include <arpa/nameser.h>
#include <stddef.h>
#include <stdint.h>

/* Sizes and constants of messages. */
enum {
        MESSAGE_QUERY_MAX_BYTES = 4096,
        MESSAGE_UDP_MAX_BYTES = 8192, /* the most that HAProxy can ask for */
        MESSAGE_MAX_BYTES = NS_MAXMSG,
        MESSAGE_TTL_S = 1,             /* the TTL of records and of negative answers */
        MESSAGE_NAME_AT = NS_HFIXEDSZ, /* where the name of the question begins */
};

/* A query. */
typedef struct Question {
        const uint8_t *bytes; /* borrowed: the whole message */
        size_t n_bytes;
        size_t n_name_bytes;  /* of the uncompressed name; 0 if the question cannot be read */
        size_t udp_max_bytes; /* the largest UDP reply that the client accepts */
        uint16_t type;
        uint16_t class;
        ns_rcode error; /* why it cannot be answered or forwarded, or ns_r_noerror */
        bool has_edns;
} Question;

/* Read a query. Returns false if the message deserves no reply at all. */
bool question_parse(const uint8_t *bytes, size_t n_bytes, Question *ret_question);

/* Does the message have the same question, without regard to case? */
bool question_is_in(const Question *question, const uint8_t *bytes, size_t n_bytes);

/* Is the message a server's reply to the question, which was sent with this ID? */
bool question_is_answered_by(const Question *question, uint16_t id, const uint8_t *bytes,
                             size_t n_bytes);

/* A reply that is being written. */
typedef struct Reply {
        const Question *question; /* borrowed */
        uint8_t *bytes;           /* borrowed; room for MESSAGE_MAX_BYTES */
        size_t n_bytes;
        size_t max_bytes; /* the largest reply that the client accepts, less the room for EDNS */
} Reply;

/* Begin a reply with the question as it was sent. */
Reply reply_begin(const Question *question, bool is_tcp, uint8_t bytes[static MESSAGE_MAX_BYTES]);

/* Append a record, whose name is the one at `name_at` in the reply. Sections must come in their order.
 * Returns false if it does not fit; for an answer, that marks the reply as truncated. */
bool reply_add(Reply *reply, ns_sect section, size_t name_at, ns_type type, const void *data,
               size_t n_data_bytes);

/* Finish the reply. Returns its size. */
size_t reply_end(Reply *reply, ns_rcode code, bool is_authoritative);

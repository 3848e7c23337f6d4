/* SPDX-License-Identifier: Apache-2.0 */

/* Replies repeat the bytes of the question, since some clients vary its case to detect forgery. */

#include "programs/dns/message.h"

#include <ctype.h>
#include <string.h>

enum {
        /* The header: ID, two bytes of flags, and the number of entries in each section. */
        FLAGS_AT = 2,
        CODE_AT = 3,
        COUNTS_AT = 4,
        FLAG_REPLY = 0x80,
        FLAG_OPCODE = 0x78,
        FLAG_AUTHORITATIVE = 0x04,
        FLAG_TRUNCATED = 0x02,
        FLAG_RECURSION_DESIRED = 0x01,
        CODE_RECURSION_AVAILABLE = 0x80,
        CODE_MASK = 0x0f,

        POINTER = NS_CMPRSFLGS << 8,
        OPT_BYTES = 1 + NS_RRFIXEDSZ,
};

static size_t count_at(ns_sect section) {
        return COUNTS_AT + NS_INT16SZ * (size_t)section;
}

static size_t question_end(const Question *question) {
        return NS_HFIXEDSZ + (question->n_name_bytes ? question->n_name_bytes + NS_QFIXEDSZ : 0);
}

/* Returns the length of the question's name; 0 if it is compressed, which a first name must not be. */
static size_t measure_name(const uint8_t *bytes, size_t n_bytes) {
        for (size_t at = MESSAGE_NAME_AT; at < n_bytes && bytes[at] <= NS_MAXLABEL;
             at += 1 + bytes[at])
                if (bytes[at] == 0)
                        return at + 1 - MESSAGE_NAME_AT;
        return 0;
}

static ns_rcode parse_edns(ns_msg *message, Question *question) {
        ns_rcode code = ns_r_noerror;
        ns_rr record;

        for (int i = 0; i < ns_msg_count(*message, ns_s_ar); i++) {
                if (ns_parserr(message, ns_s_ar, i, &record) < 0)
                        return ns_r_formerr;
                if (ns_rr_type(record) != ns_t_opt)
                        continue;
                if (question->has_edns || strcmp(ns_rr_name(record), ".") != 0)
                        return ns_r_formerr;

                /* The class of an OPT record is the UDP size, and its TTL holds the version. */
                question->has_edns = true;
                if (record.rr_class > NS_PACKETSZ)
                        question->udp_max_bytes = record.rr_class < MESSAGE_UDP_MAX_BYTES
                                                          ? record.rr_class
                                                          : MESSAGE_UDP_MAX_BYTES;
                if ((ns_rr_ttl(record) >> 16) & 0xff)
                        code = ns_r_badvers;
        }
        return code;
}

static ns_rcode parse_sections(Question *question) {
        ns_msg message;
        ns_rr record;

        if (question->n_bytes > MESSAGE_QUERY_MAX_BYTES ||
            ns_initparse(question->bytes, (int)question->n_bytes, &message) < 0 ||
            ns_msg_count(message, ns_s_qd) != 1 || ns_parserr(&message, ns_s_qd, 0, &record) < 0)
                return ns_r_formerr;

        question->type = ns_rr_type(record);
        question->class = ns_rr_class(record);
        question->n_name_bytes = measure_name(question->bytes, question->n_bytes);
        return question->n_name_bytes ? parse_edns(&message, question) : ns_r_formerr;
}

bool question_parse(const uint8_t *bytes, size_t n_bytes, Question *ret_question) {
        if (n_bytes < NS_HFIXEDSZ || bytes[FLAGS_AT] & FLAG_REPLY)
                return false;

        *ret_question = (Question){ bytes, n_bytes, .udp_max_bytes = NS_PACKETSZ };
        ret_question->error = parse_sections(ret_question);
        if (bytes[FLAGS_AT] & FLAG_OPCODE || ret_question->type == ns_t_axfr ||
            ret_question->type == ns_t_ixfr)
                ret_question->error = ns_r_notimpl;
        return true;
}

bool question_is_in(const Question *question, const uint8_t *bytes, size_t n_bytes) {
        const size_t name_end = MESSAGE_NAME_AT + question->n_name_bytes;

        if (n_bytes < name_end + NS_QFIXEDSZ || ns_get16(bytes + count_at(ns_s_qd)) != 1)
                return false;
        for (size_t at = MESSAGE_NAME_AT; at < name_end; at++)
                if (tolower(bytes[at]) != tolower(question->bytes[at]))
                        return false;
        return memcmp(bytes + name_end, question->bytes + name_end, NS_QFIXEDSZ) == 0;
}

bool question_is_answered_by(const Question *question, uint16_t id, const uint8_t *bytes,
                             size_t n_bytes) {
        if (n_bytes < NS_HFIXEDSZ || ns_get16(bytes) != id || !(bytes[FLAGS_AT] & FLAG_REPLY))
                return false;
        /* A server that cannot read a query, or refuses it, need not repeat the question. */
        if (ns_get16(bytes + count_at(ns_s_qd)) == 0)
                return (bytes[CODE_AT] & CODE_MASK) != ns_r_noerror &&
                       (bytes[CODE_AT] & CODE_MASK) != ns_r_nxdomain;
        return question_is_in(question, bytes, n_bytes);
}

Reply reply_begin(const Question *question, bool is_tcp, uint8_t bytes[static MESSAGE_MAX_BYTES]) {
        const size_t max_bytes = is_tcp ? MESSAGE_MAX_BYTES : question->udp_max_bytes;

        memcpy(bytes, question->bytes, question_end(question));
        bytes[FLAGS_AT] = FLAG_REPLY | (bytes[FLAGS_AT] & (FLAG_OPCODE | FLAG_RECURSION_DESIRED));
        memset(bytes + COUNTS_AT, 0, NS_HFIXEDSZ - COUNTS_AT);
        ns_put16(question->n_name_bytes > 0, bytes + count_at(ns_s_qd));
        return (Reply){ question, bytes, question_end(question),
                        max_bytes - (question->has_edns ? OPT_BYTES : 0) };
}

static void count(Reply *reply, ns_sect section) {
        uint8_t *counter = reply->bytes + count_at(section);

        ns_put16(ns_get16(counter) + 1, counter);
}

bool reply_add(Reply *reply, ns_sect section, size_t name_at, ns_type type, const void *data,
               size_t n_data_bytes) {
        const size_t n_bytes = NS_INT16SZ + NS_RRFIXEDSZ + n_data_bytes;
        uint8_t *at = reply->bytes + reply->n_bytes;

        if (reply->n_bytes + n_bytes > reply->max_bytes || name_at & POINTER) {
                if (section == ns_s_an)
                        reply->bytes[FLAGS_AT] |= FLAG_TRUNCATED;
                return false;
        }

        NS_PUT16(POINTER | name_at, at);
        NS_PUT16(type, at);
        NS_PUT16(ns_c_in, at);
        NS_PUT32(MESSAGE_TTL_S, at);
        NS_PUT16(n_data_bytes, at);
        memcpy(at, data, n_data_bytes);
        reply->n_bytes += n_bytes;
        count(reply, section);
        return true;
}

size_t reply_end(Reply *reply, ns_rcode code, bool is_authoritative) {
        uint8_t *at = reply->bytes + reply->n_bytes;

        reply->bytes[FLAGS_AT] |= is_authoritative ? FLAG_AUTHORITATIVE : 0;
        reply->bytes[CODE_AT] = CODE_RECURSION_AVAILABLE | (code & CODE_MASK);
        if (!reply->question->has_edns)
                return reply->n_bytes;

        *at++ = 0;
        NS_PUT16(ns_t_opt, at);
        NS_PUT16(MESSAGE_UDP_MAX_BYTES, at);
        NS_PUT32((uint32_t)code >> 4 << 24, at); /* the upper bits of the code */
        NS_PUT16(0, at);
        count(reply, ns_s_ar);
        return reply->n_bytes += OPT_BYTES;
}

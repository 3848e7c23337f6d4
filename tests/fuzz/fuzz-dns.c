/* SPDX-License-Identifier: Apache-2.0 */

/* What the resolver reads. The input is taken as a query, as a name server's reply, as an answer from
 * fleetd and as resolv.conf. Every reply must be a valid message that fits. */

#include "lib/base/macro.h"
#include "programs/dns/upstream.h"
#include "programs/dns/zone.h"
#include "tests/fuzz/fuzz.h"

static const char web[] =
        "10.0.0.1 1 http:80/tcp,:53/udp\n10.0.0.1 2 :81/tcp\nfd00::1 - http:80/tcp\n";

static void require_reply(const Question *question, const Answer *answer, bool is_tcp) {
        static uint8_t bytes[MESSAGE_MAX_BYTES];
        Reply reply = reply_begin(question, is_tcp, bytes);
        ZoneName name = { ZONE_FOREIGN };
        ns_msg message;
        ns_rr record;
        size_t n;

        if (question->error == ns_r_noerror)
                zone_name_parse(question, &name);
        fuzz_require(!*name.key || answer_key_is_valid(name.key), "a key can name a file");
        n = name.form == ZONE_FOREIGN
                    ? reply_end(&reply, question->error ?: ns_r_servfail, false)
                    : zone_reply(&reply, &name, answer, &(ZoneRotation){ 1, 2, 3 });

        fuzz_require(is_tcp || n <= question->udp_max_bytes, "a datagram fits");
        fuzz_require(ns_initparse(bytes, (int)n, &message) == 0, "a reply can be read");
        for (ns_sect section = ns_s_qd; section <= ns_s_ar; section++)
                for (int i = 0; i < ns_msg_count(message, section); i++)
                        fuzz_require(ns_parserr(&message, section, i, &record) == 0,
                                     "its records can be read");
        fuzz_require(
                question_is_answered_by(question, (uint16_t)ns_get16(question->bytes), bytes, n),
                "it answers the question");
        fuzz_require(!question_parse(bytes, n, &(Question){ 0 }), "a reply gets no reply");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        static const uint8_t query[] =
                "\0\1\1\0\0\1\0\0\0\0\0\0\5_http\4_tcp\3web\5fleet\10internal"
                "\0\0\41\0\1";
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        _cleanup_(answer_done) Answer fixed = { 0 };
        _cleanup_(answer_done) Answer given = { 0 };
        Question question;

        fuzz_require(answer_parse(strdup(web), &fixed) == 0 &&
                             answer_parse(strdup(text), &given) == 0,
                     "there is memory");
        if (question_parse(data, n_bytes, &question)) {
                require_reply(&question, &fixed, false);
                require_reply(&question, &fixed, true);
        }

        fuzz_require(question_parse(query, sizeof(query) - 1, &question), "the query is valid");
        (void)question_is_answered_by(&question, 1, data, n_bytes);
        require_reply(&question, &given, false);
        (void)upstream_parse(text, &(AddressList){ 0 }, &(const char *){ NULL });
        return 0;
}

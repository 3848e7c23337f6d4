/* SPDX-License-Identifier: Apache-2.0 */

/* Runs the decoders of all API entities on each input. An entity that one accepts must encode to a
 * text that it accepts again, with the same result. Changes of metadata have no encoder; if
 * accepted, they must keep the promises of the header.
 */

#include <errno.h>

#include "lib/model/entity/entity.h"
#include "lib/model/entity/history.h"
#include "lib/model/entity/versions.h"
#include "lib/model/quorum.h"
#include "lib/model/usage.h"
#include "tests/fuzz/fuzz.h"

enum { MAX_OUTPUT_BYTES = 64 * 1024 * 1024 };

/* Decodes an entity of one kind and appends it to `out`; false if it was rejected. */
typedef bool (*Recode)(const char *json, size_t n_bytes, Buf *out);

static bool is_accepted(int r, const Diag *diag) {
        fuzz_require(r == 0 || (r == -EBADMSG && *diag->message), "a refusal has a reason");
        return r == 0;
}

static bool recode_unit(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(unit_done) Unit unit = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(unit_decode(json, n_bytes, &unit, &diag), &diag))
                return false;
        fuzz_require(unit_encode(&unit, out) == 0, "a unit can be encoded");
        return true;
}

static bool recode_page(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(page_decode(json, n_bytes, &page, &diag), &diag))
                return false;
        fuzz_require(page_encode(&page, out) == 0, "a page can be encoded");
        return true;
}

static bool recode_wait_request(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(wait_request_done) WaitRequest request = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(wait_request_decode(json, n_bytes, &request, &diag), &diag))
                return false;
        fuzz_require(wait_request_encode(&request, out) == 0, "a request can be encoded");
        return true;
}

static bool recode_wait_result(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(wait_result_done) WaitResult result = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(wait_result_decode(json, n_bytes, &result, &diag), &diag))
                return false;
        fuzz_require(wait_result_encode(&result, out) == 0, "a result can be encoded");
        fuzz_require(!strchr(out->data, '\n'), "a result is one line");
        return true;
}

static bool recode_usages(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(usages_done) Usages usages = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(usages_decode(json, n_bytes, &usages, &diag), &diag))
                return false;
        fuzz_require(usages_encode(&usages, out) == 0, "usages can be encoded");
        return true;
}

static bool recode_doctor(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(doctor_outcome_decode(json, n_bytes, &outcome, &diag), &diag))
                return false;
        fuzz_require(doctor_outcome_encode(&outcome, out) == 0, "a checkup can be encoded");
        return true;
}

static bool recode_versions(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(unit_versions_decode(json, n_bytes, &versions, &diag), &diag))
                return false;
        fuzz_require(unit_versions_encode(&versions, out) == 0, "versions can be encoded");
        return true;
}

static bool recode_verdict(const char *json, size_t n_bytes, Buf *out) {
        VersionVerdict verdict;
        Diag diag = { 0 };

        if (!is_accepted(version_verdict_decode(json, n_bytes, &verdict, &diag), &diag))
                return false;
        fuzz_require(version_verdict_encode(&verdict, out) == 0, "a verdict can be encoded");
        return true;
}

static bool recode_history(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(history_page_done) HistoryPage page = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(history_page_decode(json, n_bytes, &page, &diag), &diag))
                return false;
        fuzz_require(history_page_encode(&page, out) == 0, "the history can be encoded");
        return true;
}

static bool recode_quorum(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        Diag diag = { 0 };

        if (!is_accepted(quorum_decode(json, n_bytes, &quorum, &diag), &diag))
                return false;
        if (quorum.n_members > 0 && quorum.members->machine)
                (void)quorum_decide(&quorum, quorum.members->machine, QUORUM_RESTART, &diag);
        fuzz_require(quorum_encode(&quorum, out) == 0, "members can be encoded");
        return true;
}

static bool recode_error(const char *json, size_t n_bytes, Buf *out) {
        _cleanup_(freep) const char *message = NULL;
        int code, r = error_decode(json, n_bytes, &code, &message);

        fuzz_require(r == 0 || r == -EBADMSG, "refusals have one reason");
        if (r < 0)
                return false;
        fuzz_require(code >= 0 && error_encode(code, message, out) == 0, "an error can be encoded");
        return true;
}

static void require_changes(const char *json, size_t n_bytes) {
        MetadataChange *changes = NULL;
        size_t n_changes = 0;
        Diag diag = { 0 };

        if (!is_accepted(metadata_changes_decode(json, n_bytes, &changes, &n_changes, &diag),
                         &diag))
                fuzz_require(!changes, "what was refused is not handed out");
        for (size_t i = 0; i < n_changes; i++)
                fuzz_require(*changes[i].machine && !strchr(changes[i].machine, '/') &&
                                     *changes[i].key && !strchr(changes[i].key, '/') &&
                                     (!changes[i].value || *changes[i].value),
                             "changes name a machine, a key and a value");
        metadata_changes_free(changes, n_changes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        static const Recode recodes[] = { recode_unit,        recode_page,    recode_wait_request,
                                          recode_wait_result, recode_usages,  recode_doctor,
                                          recode_versions,    recode_verdict, recode_quorum,
                                          recode_history,     recode_error };

        for (size_t i = 0; i < ELEMENTSOF(recodes); i++) {
                _cleanup_(buf_done) Buf text = buf_make(MAX_OUTPUT_BYTES);
                _cleanup_(buf_done) Buf again = buf_make(MAX_OUTPUT_BYTES);

                if (!recodes[i]((const char *)data, n_bytes, &text))
                        continue;
                fuzz_require(recodes[i](text.data, text.n_bytes, &again) &&
                                     streq(text.data, again.data),
                             "an encoded entity decodes to itself");
        }

        require_changes((const char *)data, n_bytes);
        return 0;
}

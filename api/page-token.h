/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The tokens by which a client asks for the next page of a list. */

#include "api/api-private.h"

/* The requested page (section 4.4 of tests/compatibility.md). */
typedef struct PageToken {
        uint16_t page;    /* page number, if the token has the form of fleet 1.0; else 0 */
        int64_t revision; /* 0 = now */
        char *after;      /* owned: the last key of the previous page; NULL = from the start */
} PageToken;

/* Free the members. */
void page_token_done(PageToken *token);
/* Decode a token. Returns 0; -EINVAL, with the message of fleet 1.0 in `diag`; or -ENOMEM. */
int page_token_decode(const char *text, uint16_t limit, PageToken *ret_token, Diag *diag);
/* Encode the token of the page that follows `after`. The caller frees it; NULL = out of memory. */
char *page_token_encode(uint16_t limit, int64_t revision, const char *after);
/* Get the token from a request's query. If it is invalid, answers 400, ends the call and returns
 * false. */
bool api_page_token(ApiCall *call, PageToken *ret_token);

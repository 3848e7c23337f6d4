/* SPDX-License-Identifier: Apache-2.0 */

/* All that top and ui take in. Each line is an event or, if not, keys that were typed. The screen must
 * fit its terminal and have no control character, and the page must get valid JSON. */

#include <jansson.h>

#include "fleetctl/top/view.h"
#include "fleetctl/ui/data.h"
#include "tests/fuzz/fuzz.h"

static void check_screen(const Live *live, View *view) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        frame_draw(live, view, &lines);
        fuzz_require(lines.n_items == view->n_lines, "it fills the terminal");
        for (size_t i = 0; i < lines.n_items; i++) {
                fuzz_require(strlen(lines.items[i]) <= view->n_columns, "each line fits");
                for (const char *c = lines.items[i]; *c; c++)
                        fuzz_require(*c >= ' ' && *c <= '~', "text stays text");
        }
}

/* Of the actions, only those that need no cluster are taken. */
static void press(const Live *live, View *view, const char *keys) {
        while (*keys && view->mode != VIEW_CLOSED) {
                keys = view_press(view, keys);
                if (view->action != ACTION_NONE) {
                        check_screen(live, view);
                        (void)view_set_open(view, view->action != ACTION_CLOSE);
                }
                view->action = ACTION_NONE;
        }
}

static void check_page(const Live *live, const char *match) {
        _cleanup_(buf_done) Buf text = buf_make(SIZE_MAX / 2);
        json_t *json;

        fuzz_require(data_append_overview(&text, live, match) == 0, "there is an overview");
        json = json_loads(text.data, 0, NULL);
        fuzz_require(json, "it is JSON");
        json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        _cleanup_(live_done) Live live = { 0 };
        _cleanup_(view_done)
                View view = { .n_lines = 1 + n_bytes % 37, .n_columns = 1 + n_bytes % 151 };

        live_init(&live, NULL);
        live.feed.state = FEED_CURRENT;
        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                _cleanup_(event_done) Event event = { 0 };

                if (event_decode(line, strlen(line), &event, NULL) == 0)
                        fuzz_require(live.feed.on_event(&live.feed, &event) == 0,
                                     "an event is taken");
                else
                        press(&live, &view, line);
        }
        check_screen(&live, &view);
        check_page(&live, view.match);
        return 0;
}

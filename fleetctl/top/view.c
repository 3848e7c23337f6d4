/* SPDX-License-Identifier: Apache-2.0 */

/* The keys of top. */

#include "fleetctl/top/view.h"

#include <limits.h>

#include "lib/base/macro.h"

enum {
        KEY_ESCAPE = 0x1b,
        KEY_DELETE = 0x7f,
};

/* Skips an escape sequence (ECMA-48 section 5.4). Returns the letter that does the same, or 0. */
static char take_sequence(const char **keys) {
        static const struct {
                const char *tail;
                char letter;
        } known[] = { { "A", 'k' }, { "B", 'j' },  { "5~", 'b' }, { "6~", ' ' },
                      { "H", 'g' }, { "1~", 'g' }, { "F", 'G' },  { "4~", 'G' } };
        const char *tail = *keys + 2, *last = tail + strspn(tail, "0123456789;");

        *keys = *last ? last + 1 : last;
        for (size_t i = 0; i < ELEMENTSOF(known); i++)
                if (begins_with(tail, known[i].tail))
                        return known[i].letter;
        return 0;
}

static void view_browse(View *view, char key) {
        size_t step = key == 'j' || key == 'k' ? 1 : view->n_page_rows;

        if (key == 'j' || key == ' ')
                view->first_row += step;
        else if (key == 'k' || key == 'b')
                view->first_row -= step < view->first_row ? step : view->first_row;
        else if (key == 'g' || key == 'G')
                view->first_row = key == 'g' ? 0 : INT_MAX;
        else if (key == '/')
                view->mode = VIEW_TYPING;
        else if (key == 'q')
                view->mode = VIEW_CLOSED;
        else if (key == '\t') {
                view->pane = (view->pane + 1) % _PANE_MAX;
                view->first_row = 0;
        }
}

static void view_type(View *view, char key) {
        size_t n = strlen(view->match);

        if (key == KEY_ESCAPE)
                n = 0;
        else if (key == KEY_DELETE || key == '\b')
                n -= n > 0;
        else if (key >= ' ' && key < KEY_DELETE && n + 1 < sizeof(view->match))
                view->match[n++] = key;
        view->match[n] = '\0';
        view->first_row = 0;
        if (key == KEY_ESCAPE || key == '\n' || key == '\r')
                view->mode = VIEW_BROWSING;
}

void view_press(View *view, const char *keys) {
        while (*keys && view->mode != VIEW_CLOSED) {
                if (begins_with(keys, "\033[") || begins_with(keys, "\033O"))
                        view_browse(view, take_sequence(&keys));
                else if (view->mode == VIEW_TYPING || *keys == KEY_ESCAPE)
                        view_type(view, *keys++);
                else
                        view_browse(view, *keys++);
        }
}

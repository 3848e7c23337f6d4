/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/journals.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/env.h"

static const EntryFormat formats[] = {
        { "short", .has_origin = true },
        { "short-precise", .has_origin = true, .is_precise = true },
        { "short-iso", .has_origin = true, .is_iso = true },
        { "short-iso-precise", .has_origin = true, .is_iso = true, .is_precise = true },
        { "cat" },
        { "json", .is_json = true },
};
const char entry_format_names[] = "short, short-precise, short-iso, short-iso-precise, cat or json";

const EntryFormat *entry_format_find(const char *name) {
        for (size_t i = 0; i < ELEMENTSOF(formats); i++)
                if (streq(formats[i].name, name))
                        return &formats[i];
        return NULL;
}

static int append_time(const EntryFormat *format, uint64_t wall_us, Buf *out) {
        char seconds[64], fraction[8] = "", zone[16] = "";
        time_t at = (time_t)(wall_us / US_PER_S);
        struct tm local;

        if (!localtime_r(&at, &local))
                return buf_append_string(out, "?");
        (void)strftime(seconds, sizeof(seconds), format->is_iso ? "%FT%T" : "%b %d %T", &local);
        if (format->is_precise)
                (void)snprintf(fraction, sizeof(fraction), ".%06u", (unsigned)(wall_us % US_PER_S));
        if (format->is_iso)
                (void)strftime(zone, sizeof(zone), "%z", &local);
        return buf_printf(out, "%s%s%s", seconds, fraction, zone);
}

/* Escapes the bytes as text_append() does, within the limit of `out`. */
static int append_escaped(Buf *out, const char *bytes, size_t n_bytes, const char *kept) {
        _cleanup_(buf_done) Buf safe = xbuf_make();

        text_append(&safe, bytes, n_bytes, kept);
        return buf_append(out, safe.data, safe.n_bytes);
}

static int append_origin(const EntryFormat *format, const JournalEntry *entry, Buf *out) {
        const char *const parts[] = {
                " ",        entry->hostname,          " ", entry->program, entry->pid ? "[" : NULL,
                entry->pid, entry->pid ? "]: " : ": "
        };
        int r = append_time(format, entry->wall_us, out);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(parts); i++)
                if (parts[i])
                        r = append_escaped(out, parts[i], strlen(parts[i]), "");
        return r;
}

static int append_message(const char *text, const char *heading, Buf *out) {
        for (;;) {
                size_t n = strcspn(text, "\n");
                int r = append_escaped(out, text, n, "\t");

                if (r < 0 || text[n] == '\0' || text[n + 1] == '\0')
                        return r;
                r = buf_printf(out, "\n%s", heading);
                if (r < 0)
                        return r;
                text += n + 1;
        }
}

int entry_format_append(const EntryFormat *format, const JournalEntry *entry, const char *heading,
                        Buf *out) {
        int r = buf_append_string(out, heading);

        if (r == 0 && format->has_origin)
                r = append_origin(format, entry, out);
        return r < 0 || !entry->message ? r : append_message(entry->message, heading, out);
}

/* Removes the sequences that select colours (ECMA-48, SGR), and the carriage returns of line ends. */
static void strip_colours(char *text) {
        char *to = text;

        while (*text) {
                size_t n = begins_with(text, "\x1b[") ? 2 + strspn(text + 2, "0123456789;:") : 0;

                if (n > 0 && text[n] == 'm')
                        text += n + 1;
                else if (text[0] == '\r' && (text[1] == '\n' || text[1] == '\0'))
                        text++;
                else
                        *to++ = *text++;
        }
        *to = '\0';
}

int entry_format_append_alone(const EntryFormat *format, const JournalEntry *entry, Buf *out) {
        _cleanup_(freep) char *message = xstrdup(entry->message ?: "");
        _cleanup_(buf_done) Buf indent = buf_make(out->max_bytes);
        int r;

        if (!format->has_origin && !isatty(STDOUT_FILENO))
                return buf_append_string(out, message);

        strip_colours(message);
        r = format->has_origin ? append_origin(format, entry, out) : buf_append_string(out, "");
        if (r == 0)
                r = buf_printf(&indent, "%*s", (int)out->n_bytes, "");
        return r < 0 ? r : append_message(message, indent.data, out);
}

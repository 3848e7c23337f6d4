/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/monitor/message.h"

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/json/out.h"
#include "programs/monitor/alerts.h"

enum {
        /* A section of Slack has 3,000 characters, and ntfy makes a file of more than 4,096 bytes. */
        TEXT_MAX_BYTES = 2900,
        DETAILS_MAX_BYTES = 1800, /* beyond this, alerts are only named */
        ENTRY_MAX_BYTES = 32 * ALERT_TEXT_MAX_BYTES,
};

int format_choose(const char *name, const char *url, Format *ret_format) {
        const char *host = strstr(url, "://") ?: "";
        const bool is_auto = streq(name, "auto");

        if (streq(name, "slack") || (is_auto && begins_with(host, "://hooks.slack.com/")))
                *ret_format = FORMAT_SLACK;
        else if (streq(name, "ntfy") ||
                 (is_auto && (begins_with(host, "://ntfy.") || strstr(host, "@ntfy."))))
                *ret_format = FORMAT_NTFY;
        else if (streq(name, "json") || is_auto)
                *ret_format = FORMAT_JSON;
        else
                return -EINVAL;
        return 0;
}

/* Control characters become blanks, so that a text cannot begin a line of its own. */
static int append_text(Buf *out, const char *text, bool escapes) {
        int r = 0;

        for (size_t n; r == 0 && *text; text += n ?: 1) {
                n = utf8_sequence_bytes(text, 4);
                if (n == 0 || (unsigned char)*text < ' ' || *text == 0x7f)
                        r = buf_append_string(out, " ");
                else if (escapes && *text == '&')
                        r = buf_append_string(out, "&amp;");
                else if (escapes && (*text == '<' || *text == '>'))
                        r = buf_append_string(out, *text == '<' ? "&lt;" : "&gt;");
                else
                        r = buf_append(out, text, n);
        }
        return r;
}

static const char *label_of(const Alert *alert) {
        if (alert->phase == ALERT_MISSED)
                return "Ended before it could be reported";
        return alert->phase == ALERT_DUE ? "Problem" : "Ended";
}

/* "Problem: db.service (set shop): ...", and a line with the remedy. */
static int append_alert(Buf *out, const Alert *alert, bool is_brief, bool escapes) {
        const char *name = alert->name ?: alert->subject;
        const char *const around_set[] = { name ? " (set " : "set ", name ? ")" : "" };
        const bool is_named = name || alert->set;
        const char *colon = is_named ? ": " : "",
                   *tense = alert->phase == ALERT_DUE ? "" : "it was: ";
        int r = buf_printf(out, "%s: ", label_of(alert));

        r = r ?: append_text(out, name ?: "", escapes);
        if (alert->set) {
                r = r ?: buf_append_string(out, around_set[0]);
                r = r ?: append_text(out, alert->set, escapes);
                r = r ?: buf_append_string(out, around_set[1]);
        }
        if (!is_brief || !is_named) {
                r = r ?: buf_printf(out, "%s%s", colon, tense);
                r = r ?: append_text(out, alert->what, escapes);
        }
        if (!is_brief && alert->phase == ALERT_DUE) {
                r = r ?: buf_append_string(out, "\n  What to do: ");
                r = r ?: append_text(out, alert->remedy ?: "run fleetctl doctor", escapes);
        }
        return r ?: buf_append_string(out, "\n");
}

/* Problems come before all-clears, and likely causes before their effects. */
static int append_list(Buf *out, const MonitorRecord *record, bool escapes) {
        _cleanup_(buf_done) Buf entry = buf_make(ENTRY_MAX_BYTES);
        size_t n_left = 0;
        int r = 0;

        for (unsigned i = 0; i < 2 * _FINDING_KIND_MAX; i++)
                FOREACH_IN_ARRAY (const Alert, alert, record->alerts, record->n_alerts) {
                        if (r < 0 || !alert_is_news(alert) ||
                            alert->kind != i % _FINDING_KIND_MAX ||
                            (alert->phase == ALERT_DUE) != (i < _FINDING_KIND_MAX))
                                continue;
                        buf_clear(&entry);
                        r = append_alert(&entry, alert, out->n_bytes > DETAILS_MAX_BYTES, escapes);
                        if (r == 0 && out->n_bytes + entry.n_bytes > TEXT_MAX_BYTES) {
                                buf_clear(&entry);
                                r = append_alert(&entry, alert, true, escapes);
                        }
                        if (out->n_bytes + entry.n_bytes > TEXT_MAX_BYTES)
                                n_left++;
                        else
                                r = r ?: buf_append(out, entry.data, entry.n_bytes);
                }
        return r == 0 && n_left > 0
                       ? buf_printf(out, "And %zu more; see fleetctl doctor.\n", n_left)
                       : r;
}

static void write_alerts(JsonOut *json, const MonitorRecord *record) {
        json_out_open_member(json, "alerts", '[');
        FOREACH_IN_ARRAY (const Alert, alert, record->alerts, record->n_alerts) {
                if (!alert_is_news(alert))
                        continue;
                json_out_open(json, '{');
                json_out_string(json, "id", alert->id);
                json_out_string(json, "kind", finding_kind_to_string(alert->kind));
                json_out_string(json, "remedy", alert->remedy);
                json_out_string(json, "set", alert->set);
                json_out_string(json, "status", alert->phase == ALERT_DUE ? "firing" : "resolved");
                json_out_string(json, "subject", alert->name ?: alert->subject);
                json_out_string(json, "what", alert->what);
                json_out_close(json, '}');
        }
        json_out_close(json, ']');
}

/* Slack finds links and mentions only in mrkdwn, so the text is a block of plain_text. */
static void write_block(JsonOut *json, const char *text) {
        json_out_open(json, '{');
        json_out_open_member(json, "text", '{');
        json_out_bool(json, "emoji", false);
        json_out_string(json, "text", text);
        json_out_string(json, "type", "plain_text");
        json_out_close(json, '}');
        json_out_string(json, "type", "section");
        json_out_close(json, '}');
}

static int append_json(Buf *out, const MonitorRecord *record, Format format, const char *title,
                       const char *text) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        if (format == FORMAT_SLACK) {
                json_out_open_member(&json, "blocks", '[');
                write_block(&json, title);
                write_block(&json, text);
                json_out_close(&json, ']');
                json_out_string(&json, "text", title);
        } else {
                write_alerts(&json, record);
                json_out_string(&json, "text", text);
                json_out_string(&json, "title", title);
        }
        json_out_close(&json, '}');
        return json_out_end(&json);
}

static int append_counts(Buf *out, size_t n_due, size_t n_ended) {
        int r = 0;

        if (n_due > 0)
                r = buf_printf(out, ": %zu new problem%s", n_due, n_due == 1 ? "" : "s");
        if (r == 0 && n_ended > 0)
                r = buf_printf(out, "%s %zu %s ended", n_due > 0 ? "," : ":", n_ended,
                               n_ended == 1 ? "problem has" : "problems have");
        return r;
}

int message_append(const MonitorRecord *record, Format format, const char *cluster, Buf *out) {
        _cleanup_(buf_done) Buf title = buf_make(ENTRY_MAX_BYTES), text = buf_make(ENTRY_MAX_BYTES);
        const bool escapes = format != FORMAT_NTFY;
        size_t n_due = 0, n_ended = 0;
        int r;

        FOREACH_IN_ARRAY (const Alert, alert, record->alerts, record->n_alerts) {
                n_due += alert->phase == ALERT_DUE;
                n_ended += alert_is_news(alert) && alert->phase != ALERT_DUE;
        }
        r = append_text(&title, cluster, escapes) ?: append_counts(&title, n_due, n_ended);
        r = r ?: append_list(&text, record, escapes);
        if (r < 0)
                return r;
        if (format == FORMAT_NTFY)
                return buf_printf(
                        out,
                        "Content-Type: text/plain; charset=utf-8\nX-Title: %s\nX-Priority: %s\n\n%s",
                        title.data, n_due > 0 ? "high" : "default", text.data ?: "");
        return buf_append_string(out, "Content-Type: application/json\n\n")
                       ?: append_json(out, record, format, title.data, text.data);
}

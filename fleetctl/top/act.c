/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/top/act.h"

#include <limits.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/text.h"
#include "fleetctl/remote/tail.h"
#include "fleetctl/why/why.h"

enum {
        JOURNAL_LINES = 200,
        JOURNAL_INDENT = 4,
};

typedef struct Acting {
        Cli *cli;
        const Live *live;
        View *view;
        Diag *notice;
} Acting;

static const char *machine_of(const Acting *acting, const Target *target) {
        return picture_machine_name(&acting->live->picture, target->machine);
}

static const Event *request_of(const Acting *acting, const Target *target) {
        return picture_find(&acting->live->picture, PICTURE_UNITS, target->unit, NULL);
}

/* --- pages */

static void add_line(StrList *page, const char *text) {
        _cleanup_(buf_done) Buf safe = xbuf_make();

        text_append(&safe, text, strlen(text), "\t");
        for (char *tab = safe.data; tab && (tab = strchr(tab, '\t'));)
                *tab = ' ';
        xstrlist_add(page, safe.data ?: "");
}

/* A page is not updated, so its heading shows when it was made. */
static void add_heading(StrList *page, const char *what, const char *subject, const char *machine) {
        char when[NEWS_TIME_BYTES];
        Diag heading = { 0 };

        diag_set(&heading, 0, "%s %s%s%s, as of %s", what, subject, machine ? " on " : "",
                 machine ?: "", news_time(date_now_ms(), when));
        add_line(page, heading.message);
}

static int ask_why(const Acting *acting, const Target *target, Why *ret_why) {
        if (target->kind == TARGET_MACHINE)
                return why_machine(acting->cli, target->machine, ret_why, acting->notice);
        return why_unit(acting->cli, target->unit, target->is_global ? target->machine : NULL,
                        ret_why, acting->notice);
}

static int show_why(const Acting *acting, const Target *target) {
        _cleanup_(strlist_done) StrList page = { 0 };
        _cleanup_(why_done) Why why = { 0 };
        int r = ask_why(acting, target, &why);

        if (r < 0)
                return r;
        add_heading(&page, "why", *target->unit ? target->unit : machine_of(acting, target), NULL);
        for (size_t i = 0; i < why.lines.n_items; i++)
                add_line(&page, why.lines.items[i]);
        view_read(acting->view, &page, WHY_LABEL_WIDTH + 1, 0);
        return 0;
}

static int show_journal(const Acting *acting, const Target *target) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        _cleanup_(strlist_done) StrList page = { 0 };
        _cleanup_(why_done) Why why = { 0 };
        const char *unit = target->unit, *machine = target->machine;
        int r;

        if (!*unit)
                return diag_set(acting->notice, -EINVAL, "Select a unit to read its journal.");
        if (!*machine) {
                r = ask_why(acting, target, &why);
                if (r < 0)
                        return r;
                if (!why.journal_machine)
                        return diag_set(acting->notice, -ENOENT,
                                        "%s is on no machine, so it has no journal.", unit);
                unit = why.journal_unit;
                machine = why.journal_machine;
        }

        r = tail_read(acting->cli, unit, machine, JOURNAL_LINES, &text, acting->notice);
        if (r < 0)
                return r;
        add_heading(&page, "journal", unit, picture_machine_name(&acting->live->picture, machine));
        for (char *rest = text.data; rest && *rest;)
                add_line(&page, strsep(&rest, "\n"));
        view_read(acting->view, &page, JOURNAL_INDENT, INT_MAX);
        return 0;
}

static int show_application(const Acting *acting, const char *set) {
        const Application *application = applications_find_set(&acting->live->applications, set);
        _cleanup_(strlist_done) StrList page = { 0 };

        if (!application)
                return diag_set(acting->notice, -ENOENT, "The set has no units any more.");
        add_heading(&page, *set ? "set" : "units without", *set ? set : "a set", NULL);
        add_line(&page, application->release ?: "no release");
        add_line(&page, application->update ?: "no update is under way");
        for (size_t i = 0; i < application->domains.n_items; i++)
                add_line(&page, application->domains.items[i]);
        view_read(acting->view, &page, JOURNAL_INDENT, 0);
        return 0;
}

/* --- changes */

/* Saves the user a pointless question; the server enforces the role. If whoami fails, carry on. */
static int check_role(const Acting *acting, const char *doing) {
        _cleanup_(whoami_done) Whoami whoami = { 0 };

        if (client_whoami(acting->cli->client, &whoami, NULL) < 0 ||
            role_without_sets(whoami.role) >= ROLE_OPERATE)
                return 0;
        return diag_set(
                acting->notice, -EPERM, "%s needs the role operate, but %s has the role %s.", doing,
                whoami.user ?: "this client", role_to_string(role_without_sets(whoami.role)));
}

static int ask_restart(const Acting *acting, Question *question) {
        const Target *target = &question->target;
        const Event *request = request_of(acting, target);

        if (target->kind == TARGET_MACHINE)
                return diag_set(acting->notice, -EINVAL, "Select a unit to restart it.");
        if (target->kind == TARGET_GROUP)
                return diag_set(
                        acting->notice, -EINVAL,
                        "Open the group with Enter, and select one. For all, use fleetctl restart.");
        if (!request || !streq(request->desired, "launched"))
                return diag_set(acting->notice, -EINVAL,
                                "%s is not launched. Start it with fleetctl start.", target->unit);
        question->generation = request->generation;
        return diag_set(acting->notice, 0, "Restart %s%s%s?", target->unit,
                        target->is_global ? " on " : "",
                        target->is_global ? machine_of(acting, target) : "");
}

static int ask_drain(const Acting *acting, const Question *question) {
        const Target *target = &question->target;
        const char *name = machine_of(acting, target);
        const bool is_drained = picture_find(&acting->live->picture, PICTURE_DRAINS, NULL,
                                             target->machine);

        if (target->kind == TARGET_GROUP || !*target->machine)
                return diag_set(acting->notice, -EINVAL,
                                "Select a machine (Tab), or a unit that is on one.");
        if (question->action == ACTION_UNDRAIN)
                return is_drained ? diag_set(acting->notice, 0, "Undrain machine %s?", name)
                                  : diag_set(acting->notice, -EALREADY, "%s is not drained.", name);
        if (is_drained)
                return diag_set(acting->notice, -EALREADY, "%s is drained already; u undrains it.",
                                name);
        return diag_set(acting->notice, 0, "Drain machine %s, and move its units away?", name);
}

static int check_current(const Acting *acting) {
        if (!live_is_stale(acting->live) && acting->live->feed.state == FEED_CURRENT)
                return 0;
        return diag_set(acting->notice, -ESTALE,
                        "Nothing was changed, because the screen is out of date.");
}

static int ask(const Acting *acting, Action action, const Target *target) {
        Question *question = &acting->view->question;
        int r = check_current(acting);

        *question = (Question){ action, *target };
        if (r == 0)
                r = check_role(acting, action == ACTION_RESTART ? "Restarting" : "Draining");
        if (r == 0)
                r = action == ACTION_RESTART ? ask_restart(acting, question)
                                             : ask_drain(acting, question);
        if (r == 0)
                acting->view->mode = VIEW_CONFIRMING;
        return r;
}

/* Checks the generation, so as not to start a unit that someone stopped while the user was asked. */
static int restart(const Acting *acting, const Question *question) {
        const Target *target = &question->target;
        const Event *request = request_of(acting, target);
        const Unit unit = { .name = target->unit,
                            .restart = true,
                            .machine_id = target->is_global ? target->machine : NULL };
        int r;

        if (!request || request->generation != question->generation)
                return diag_set(acting->notice, -ESTALE,
                                "%s was not restarted: somebody has changed it meanwhile.",
                                target->unit);
        r = client_set_units(acting->cli->client, &unit, 1, acting->notice);
        return r < 0 ? r
                     : diag_set(acting->notice, 0, "Triggered the restart of %s.", target->unit);
}

static int confirm(const Acting *acting, const Question *question) {
        const OperationsClient client = { acting->cli->client,
                                          acting->cli->options.request_timeout_ms };
        const OperationSpec drain = { OPERATION_DRAIN, question->target.machine };
        const bool drains = question->action == ACTION_DRAIN;
        int r = check_current(acting);

        if (r < 0)
                return r;
        if (question->action == ACTION_RESTART)
                return restart(acting, question);
        r = drains ? operations_request(&client, &drain, acting->notice)
                   : operations_cancel(&client, &drain, acting->notice);
        if (r < 0)
                return r;
        return diag_set(acting->notice, 0, "Machine %s is %s.",
                        machine_of(acting, &question->target),
                        drains ? "being drained" : "no longer drained");
}

static int act_on(const Acting *acting, Action action, const Target *target) {
        View *view = acting->view;

        if (target->kind == TARGET_APPLICATION)
                return action == ACTION_ENTER
                               ? show_application(acting, target->group)
                               : diag_set(acting->notice, -EINVAL, "Select a unit of the set.");
        if (action == ACTION_OPEN || action == ACTION_CLOSE) {
                view_set_open(view, action == ACTION_OPEN);
                return 0;
        }
        if (action == ACTION_ENTER && target->kind == TARGET_GROUP && view->mode != VIEW_READING) {
                view_set_open(view, !view_is_open(view, target->group));
                return 0;
        }
        if (action == ACTION_ENTER)
                return show_why(acting, target);
        return action == ACTION_JOURNAL ? show_journal(acting, target)
                                        : ask(acting, action, target);
}

void act(Cli *cli, const Live *live, View *view) {
        const Acting acting = { cli, live, view, &view->notice };
        const Cursor *cursor = view_cursor(view);
        const Action action = view->action;
        int r;

        view->action = ACTION_NONE;
        view->notice = (Diag){ 0 };
        if (action == ACTION_CONFIRM)
                r = confirm(&acting, &view->question);
        else if (cursor && cursor->is_listed)
                r = act_on(&acting, action, &cursor->target);
        else
                r = diag_set(&view->notice, -ENOENT, "No unit or machine is selected.");

        if (r < 0 && !*view->notice.message)
                diag_set(&view->notice, r, "%s", strerror(-r));
        /* The messages of ssh have several lines. */
        for (char *end = view->notice.message; (end = strchr(end, '\n'));)
                *end = ' ';
}

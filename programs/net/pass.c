/* SPDX-License-Identifier: Apache-2.0 */

/*   plan --> save it --> prepare --> generate --> apply what differs --> (begin a survey) --> report
 *
 * A fault does not end a pass. A machine that cannot have a tunnel still gets the routes that keep its
 * traffic from going out in the clear. */

#include "programs/net/pass.h"

#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "machine/state/hardware.h"
#include "programs/net/apply.h"
#include "programs/net/firewall.h"
#include "programs/net/kernel.h"
#include "programs/net/probe.h"
#include "programs/net/run.h"
#include "programs/net/span.h"
#include "programs/net/tunnel.h"

enum { SURVEY_PAUSE_MS = 2000 };

static const char applied_path[] = NETWORK_DIRECTORY "/applied";
static const char firewall_path[] = NETWORK_DIRECTORY "/firewall"; /* the rules that have passed */
/* It exists if the last survey began without the store, and that has not returned. */
static const char storeless_path[] = NETWORK_DIRECTORY "/storeless";
static const char survey_path[] = NETWORK_DIRECTORY "/" PASS_SURVEY_NAME;

typedef struct Pass {
        unsigned flags;
        NetScope scope;
        NetworkPlan plan;
        TunnelRecord former; /* the last report */
        TunnelRecord survey; /* the last survey */
        int survey_lock;     /* held if this pass is to begin a survey; else -1 */
        NetFacts facts;
        NetKeys keys;
        bool has_keys; /* without them, a tunnel that works stays as it is */
        ClearPorts ports;
        NetSetup applied, setup;
        Spans spans;
        Diag fault; /* the first one */
} Pass;

static void pass_done(Pass *pass) {
        network_plan_done(&pass->plan);
        tunnel_record_done(&pass->former);
        tunnel_record_done(&pass->survey);
        fd_closep(&pass->survey_lock);
        clear_ports_done(&pass->ports);
        net_setup_done(&pass->applied);
        net_setup_done(&pass->setup);
        spans_done(&pass->spans);
}

/* Returns `r`. */
static int note(Pass *pass, int r, Diag *diag) {
        if (r < 0 && !*pass->fault.message)
                diag_set(&pass->fault, r, "%s", diag_cause(diag, r));
        *diag->message = '\0';
        return r;
}

/* ---- before the setup */

static int save_plan(const NetworkPlan *plan, Diag *diag) {
        NetworkPlan saved = *plan;
        _cleanup_(freep) char *text = NULL;

        saved.asked = 0;
        saved.lacks_store = true; /* as after a boot */
        return network_plan_encode(&saved, &text) ?: state_write(STATE_NETWORK_PLAN, text, diag);
}

static int check_programs(Diag *diag) {
        static const char *const needed[][2] = { { "wg", "wireguard-tools" },
                                                 { "nft", "nftables" },
                                                 { "ip", "iproute2" } };
        _cleanup_(strlist_done) StrList missing = { 0 };
        _cleanup_(freep) char *text = NULL;

        for (size_t i = 0; i < ELEMENTSOF(needed); i++)
                if (!net_has_program(needed[i][0]) &&
                    strlist_addf(&missing, "%s (package %s)", needed[i][0], needed[i][1]) < 0)
                        return -ENOMEM;
        if (missing.n_items == 0)
                return 0;
        text = strlist_join(&missing, " and ");
        return text ? diag_set(diag, -ENOENT, "it lacks %s", text) : -ENOMEM;
}

/* With the key of its original, a clone would draw that machine's traffic to itself. fleetd writes no
 * plan on a machine that it takes for one. */
static int check_hardware(const NetworkPlan *plan, Diag *diag) {
        if (access(NETWORK_PLAN_PATH, F_OK) == 0 ||
            hardware_compare("", plan->machine) == HARDWARE_SAME)
                return 0;
        return diag_set(diag, -EPERM,
                        "its disk is from other hardware, and fleetd has yet to accept that");
}

static int open_tunnel(Pass *pass, Diag *diag) {
        const int is_link_new = check_programs(diag) ?: check_hardware(&pass->plan, diag) ?: net_apply_link(diag);
        const int is_key_new = is_link_new < 0 ? is_link_new
                                               : net_key_load(&pass->keys.private, diag);

        if (is_key_new < 0)
                return is_key_new;
        if (is_link_new || is_key_new || !pass->former.key)
                pass->scope = NET_ALL;
        return pass->scope == NET_ALL
                       ? net_key_derive(&pass->keys.private, &pass->keys.public, diag)
                       : 0;
}

static int check_address(const Pass *pass, Diag *diag) {
        const NetworkPlan *plan = &pass->plan;
        bool has_others = false;

        if (!plan->address)
                return diag_set(diag, -EADDRNOTAVAIL, "it has no address; set public_ip");
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers) {
                if (!peer->address || streq(peer->machine, plan->machine))
                        continue;
                if (!strchr(peer->address, ':') == !strchr(plan->address, ':'))
                        return 0;
                has_others = true;
        }
        /* A machine that was there first keeps working when such a one joins. */
        if (!has_others || state_has(STATE_NETWORK_REACHED))
                return 0;
        return diag_set(diag, -EAFNOSUPPORT,
                        "its address %s is of another family than the others'; set public_ip",
                        plan->address);
}

static void prepare(Pass *pass) {
        ClearPorts *known = &pass->former.ports;
        Diag diag = { 0 };

        if (pass->former.key)
                memcpy(pass->keys.public.text, pass->former.key, strlen(pass->former.key) + 1);
        pass->has_keys = note(pass, open_tunnel(pass, &diag), &diag) == 0;
        pass->facts.has_tunnel = pass->has_keys ||
                                 (pass->former.key && if_nametoindex(NETWORK_LINK) > 0);
        (void)note(pass, check_address(pass, &diag), &diag);
        (void)note(pass, net_facts_find(&pass->plan, &pass->facts), &diag);
        if (pass->scope == NET_ALL &&
            note(pass, net_ports_find(&pass->plan, &pass->ports, &diag), &diag) == 0)
                known = &pass->ports;
        pass->facts.ports = *known;
}

/* ---- the setup */

/* Whoever has flushed fleet's table has flushed podman's, and so closed the published ports. podman
 * cannot run in this service's sandbox, and is slow. A restart of nftables.service flushes twice, so
 * the runs take turns; the slash keeps flock from creating a file. */
static void restore_podman(void) {
        static const char lock[] = SPAN_DIRECTORY "/";
        Diag diag = { 0 };

        if (net_has_program("podman") &&
            net_run((const char *[]){ "systemd-run", "--quiet", "--collect", "--no-block",
                                      "--description=fleet: restores podman's rules in nftables",
                                      "flock", lock, FLEET_QUADLET, "reload", NULL },
                    NULL, NULL, &diag) < 0)
                log_line(LOG_ERR,
                         "Published ports are closed until 'podman network reload --all': %s",
                         diag.message);
}

static int save_applied(const NetSetup *setup) {
        _cleanup_(buf_done) Buf text = buf_make(NET_TEXT_MAX_BYTES);
        const int r = net_setup_format(setup, &text);

        if (r < 0 || file_has_text(applied_path, text.data))
                return r;
        return file_write(applied_path, text.data, text.n_bytes, 0644);
}

/* The store withdraws the containers of a lost machine. Without it, as when that machine had the
 * store, the surveys decide. */
static void find_absent(Pass *pass) {
        const NetworkPlan *plan = &pass->plan;

        if (!plan->lacks_store)
                (void)unlink(storeless_path);
        else if (access(storeless_path, F_OK) == 0)
                FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                        pass->spans.is_absent[peer->number] = strlist_has(&pass->survey.silent,
                                                                          peer->machine);
}

/* Adds the rules of the networks that span machines, as far as their files can be read. */
static int add_spans(Pass *pass) {
        _cleanup_(buf_done) Buf rules = buf_make(NET_TEXT_MAX_BYTES);
        const PeerRecord *self = network_plan_self(&pass->plan);
        SpanPlace *place = &pass->spans.place;
        int error, r;

        if (!network_is_on(&pass->plan.network) ||
            !network_range_parse(pass->plan.network.range, &place->range))
                return 0;
        place->machine = self ? self->number : 0;
        find_absent(pass);
        error = self ? spans_read(&pass->spans) : 0;
        r = spans_print_rules(&pass->spans, &rules);
        for (char *rest = rules.data, *line; r == 0 && (line = strsep(&rest, "\n"));)
                if (*line)
                        net_setup_add(&pass->setup, NET_TABLE, "%s", line);
        return error ?: r ?: pass->setup.error;
}

static void apply_table(Pass *pass) {
        const StrList *before = &pass->applied.lines[NET_TABLE];
        const bool is_missing = !kernel_has_table(NFPROTO_INET, NET_TABLE_NAME);
        const bool is_damaged = is_missing || pass->flags & PASS_TABLES_DAMAGED;
        Diag diag = { 0 };
        int r = note(pass, add_spans(pass), &diag);

        if (is_damaged && before->n_items > 0 && !pass->former.fault) {
                log_line(LOG_WARNING,
                         "Another program has changed fleet's nftables; restoring them");
                pass->former.n_repairs++;
        }
        if (is_damaged || pass->flags & PASS_FIRST || pass->former.fault ||
            !strlist_equals(before, &pass->setup.lines[NET_TABLE]))
                r = note(pass, net_apply_table(&pass->setup, &diag), &diag) ?: r;
        if (r == 0)
                (void)note(pass, spans_publish(&pass->spans), &diag);
        if (is_missing && before->n_items > 0 && kernel_has_table(NFPROTO_INET, NET_TABLE_NAME))
                restore_podman();
}

static void apply(Pass *pass) {
        const NetSetup *applied = &pass->applied, *setup = &pass->setup;
        _cleanup_(freep) char *text = NULL;
        NetScope routes = pass->flags & PASS_FIRST ? NET_ALL : NET_CHANGES;
        Diag diag = { 0 };

        if (file_read(applied_path, NET_TEXT_MAX_BYTES, &text, NULL) == 0)
                (void)note(pass, net_setup_parse(&pass->applied, text), &diag);
        if (note(pass, tunnel_generate(&pass->plan, &pass->facts, &pass->setup), &diag) < 0)
                return;

        apply_table(pass);
        /* The next pass must not take the peers for applied. */
        if (!pass->has_keys ||
            note(pass, net_apply_peers(applied, setup, pass->scope, &pass->keys, &diag), &diag) < 0)
                strlist_done(&pass->setup.lines[NET_PEERS]);
        if (pass->facts.has_tunnel &&
            !net_link_has(network_plan_mtu(&pass->plan), pass->facts.local))
                routes = NET_ALL;
        net_apply_loose_filter();
        (void)note(pass, net_apply_routes(applied, setup, routes, &diag), &diag);
        (void)note(pass, save_applied(setup), &diag);
}

/* A monitor asks for a survey three times a minute, and other programs log each new device. So rules
 * that have passed are not tried again. */
static int check_firewall(const Pass *pass, Diag *diag) {
        char generation[16];
        int r;

        if (pass->scope != NET_ALL || !pass->facts.has_tunnel)
                return 0;
        (void)snprintf(generation, sizeof(generation), "%u", kernel_tables_generation());
        if (!(pass->flags & PASS_FIRST) && file_has_text(firewall_path, generation))
                return 0;
        (void)unlink(firewall_path);
        r = firewall_check(diag);
        return r ?: file_write(firewall_path, generation, strlen(generation), 0644);
}

/* ---- surveys */

static bool has_peers(const NetworkPlan *plan) {
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (tunnel_leads_to(plan, peer))
                        return true;
        return false;
}

static bool is_isolated(const Pass *pass) {
        return network_is_on(&pass->plan.network) && has_peers(&pass->plan) &&
               !state_has(STATE_NETWORK_REACHED);
}

/* Returns a descriptor that holds the lock, or -1 while a survey is under way. */
static int lock_survey(int how) {
        const int fd = open(NETWORK_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd < 0 || flock(fd, how) == 0)
                return fd;
        (void)close(fd);
        return -1;
}

/* A survey that was asked for also repairs what no event shows: WireGuard's peers, and the ports. */
static void consider_survey(Pass *pass) {
        const bool is_asked = pass->plan.asked > 0 && pass->plan.asked != pass->survey.asked;

        if (is_asked || is_isolated(pass))
                pass->survey_lock = lock_survey(LOCK_EX | LOCK_NB);
        if (is_asked && pass->survey_lock >= 0)
                pass->scope = NET_ALL;
}

/* It runs beside the next passes, which a silent peer must not delay. Its file causes one more. */
static void begin_survey(Pass *pass) {
        _cleanup_(tunnel_record_done) TunnelRecord survey = { .asked = pass->plan.asked };
        _cleanup_(freep) char *text = NULL;
        const bool is_storeless = pass->plan.lacks_store && pass->spans.n_items > 0;
        int r = 0;

        if (is_storeless && pass->survey_lock < 0)
                pass->survey_lock = lock_survey(LOCK_EX | LOCK_NB);
        if (pass->survey_lock < 0 || fork() != 0)
                return;
        if (is_storeless)
                (void)poll(NULL, 0, SURVEY_PAUSE_MS);
        if (pass->facts.has_tunnel)
                r = net_probe(&pass->plan, &pass->facts, &survey);
        /* A machine that stays isolated begins the next survey at once. */
        if (r > 0 && state_write(STATE_NETWORK_REACHED, "", NULL) < 0)
                (void)poll(NULL, 0, SURVEY_PAUSE_MS);
        if (is_storeless && r >= 0)
                (void)file_write(storeless_path, "", 0, 0644);
        (void)flock(pass->survey_lock, LOCK_UN);
        if (r < 0)
                log_line(LOG_ERR, "Cannot test the tunnels: %s", strerror(-r));
        if (r >= 0 && (pass->facts.has_tunnel || survey.asked != pass->survey.asked) &&
            tunnel_record_encode(&survey, &text) == 0)
                (void)file_write(survey_path, text, strlen(text), 0644);
        _exit(EXIT_SUCCESS);
}

/* ---- the report */

static PassOutcome report(Pass *pass, TunnelRecord *record) {
        const char *fault = *pass->fault.message ? pass->fault.message : NULL;
        int r;

        if (fault && !streq_optional(fault, pass->former.fault))
                log_line(LOG_ERR, "This machine's network does not work: %s", fault);
        record->since_s = pass->plan.network.since_s;
        record->stage = pass->plan.network.stage;
        record->fault = fault;
        r = network_file_write(NETWORK_REPORT_PATH, &tunnel_record_schema, record);
        if (r < 0)
                log_line(LOG_ERR, "Cannot write " NETWORK_REPORT_PATH ": %s", strerror(-r));
        return fault || r < 0 ? PASS_FAILED : PASS_DONE;
}

static PassOutcome bring_up(Pass *pass) {
        _cleanup_(strlist_done) StrList routes = { 0 };
        const NetworkRecord *network = &pass->plan.network;
        TunnelRecord record = pass->survey;
        Diag diag = { 0 };

        if (pass->flags & PASS_FIRST || pass->former.fault ||
            pass->former.since_s != network->since_s)
                pass->scope = NET_ALL;
        (void)note(pass, save_plan(&pass->plan, &diag), &diag);
        consider_survey(pass);
        prepare(pass);
        apply(pass);
        (void)note(pass, check_firewall(pass, &diag), &diag);
        begin_survey(pass);
        if (network->stage == NETWORK_TRIAL)
                (void)note(pass, kernel_list_routes(&routes), &diag);
        /* Whoever comes later has to show that it can reach this machine. */
        if (network_is_on(network) && pass->plan.n_peers == 1 && network_plan_self(&pass->plan) &&
            !*pass->fault.message)
                (void)state_write(STATE_NETWORK_REACHED, "", NULL);

        record.asked = pass->plan.asked > 0 ? record.asked : 0;
        record.key = pass->facts.has_tunnel ? pass->keys.public.text : NULL;
        record.mtu = pass->facts.mtu;
        record.ports = pass->facts.ports;
        record.routes = routes;
        record.n_repairs = pass->former.n_repairs;
        record.is_isolated = is_isolated(pass);
        return report(pass, &record);
}

int net_take_down(Diag *diag) {
        /* A survey under way would write its files again. */
        _cleanup_(fd_closep) const int lock = lock_survey(LOCK_EX);

        (void)unlink(applied_path);
        (void)unlink(firewall_path);
        (void)unlink(survey_path);
        (void)unlink(storeless_path);
        (void)file_remove_tree(SPAN_DIRECTORY);
        return net_apply_nothing(diag) ?: state_remove(STATE_NETWORK, diag);
}

PassOutcome net_pass(unsigned flags) {
        _cleanup_(pass_done) Pass pass = { flags, .survey_lock = -1 };
        Diag diag = { 0 };
        const int r = network_plan_load(&pass.plan, &diag);

        if (r == -ENOENT)
                return net_take_down(NULL) < 0 ? PASS_FAILED : PASS_OFF;
        if (r < 0) {
                log_line(LOG_ERR, "Waiting for a plan from fleetd: %s", diag_cause(&diag, r));
                return PASS_DONE;
        }

        *diag.message = '\0';
        (void)network_file_read(NETWORK_REPORT_PATH, &tunnel_record_schema, &pass.former, NULL);
        (void)network_file_read(survey_path, &tunnel_record_schema, &pass.survey, NULL);
        if (pass.plan.network.stage != NETWORK_OFF)
                return bring_up(&pass);
        (void)note(&pass, net_take_down(&diag), &diag);
        return report(&pass, &(TunnelRecord){ .asked = pass.plan.asked }) ?: PASS_OFF;
}

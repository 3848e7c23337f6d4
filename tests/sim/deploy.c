/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/deploy.h"

enum { POLL_MS = 100 };

static const ShopStyle strict = { "after", "[Unit]\nAfter=migrate.service\n", "",
                                  .is_strict = true };
const FakeProgram crashes = { FAKE_EXITS_1, 100, 500 }, hangs = { FAKE_NEVER_READY };

Shop shop;
Site *const site = &shop.site;
Ctl earlier;
bool is_traced;
unsigned n_writes_left;
Ctl *victim;

const char *tags(void) {
        static char text[128];
        char *end = text;

        memset(shop.n_begun[SHOP_REPORT], 0, sizeof(shop.n_begun[SHOP_REPORT]));
        for (size_t i = 1; i < SITE_MACHINES; i++)
                (void)fake_machine_trigger(site->sim.machines[i].fake, "report.timer");
        rig_run_ms(&site->sim.rig, 1000);
        for (ShopPart part = SHOP_WEB; part <= SHOP_WORKER; part++) {
                for (size_t i = 0; i < SHOP_INSTANCES_MAX; i++)
                        for (size_t machine = 1; machine < SITE_MACHINES; machine++)
                                if (shop.running[part][i][machine] > 0)
                                        *end++ = (char)('0' + shop.running[part][i][machine]);
                *end++ = ' ';
        }
        for (unsigned tag = 1; tag < SHOP_TAGS; tag++)
                if (shop.n_begun[SHOP_REPORT][tag] > 0)
                        *end++ = (char)('0' + tag);
        *end = '\0';
        return text;
}

void set_up(void) {
        shop_init(&shop, &strict, false);
        site->is_traced = is_traced;
}

void begin(const char *command, const char *argument, ShopPart part, unsigned tag) {
        const unsigned n_before = shop.n_begun[part][tag];
        char line[256];

        (void)snprintf(line, sizeof(line), "%s %s", command, argument);
        earlier = (Ctl){ 0 };
        site_start(site, &earlier, "earlier:", line);
        while (shop.n_begun[part][tag] == n_before)
                ck_assert_msg(!ctl_wait(&earlier, POLL_MS), "%.3000s", earlier.output.data);
}

const char *path_of(const char *name) {
        static char path[256];

        (void)snprintf(path, sizeof(path), "%s/%s", site->folder, name);
        return path;
}

void append_to(const char *name, const char *lines) {
        FILE *file = fopen(path_of(name), "ae");

        ck_assert_ptr_nonnull(file);
        (void)fputs(lines, file);
        ck_assert_int_eq(fclose(file), 0);
}

void count_write(Ctl *ctl, const char *method, const char *target, const char *) {
        if (!streq(method, "GET") && !strstr(target, "/wait") && !strstr(target, "/versions") &&
            n_writes_left > 0 && --n_writes_left == 0)
                victim = ctl;
}

void count_writes(Site *, SiteChild *child, bool) {
        child->ctl.on_request = count_write;
}

void fail_without_owner_after(unsigned n_writes) {
        site->on_child = count_writes;
        n_writes_left = n_writes;
        earlier = (Ctl){ 0 };
        site_start(site, &earlier, "*", "deploy --set=shop TAG=2");
        while (!victim && !ctl_wait(&earlier, 1))
                continue;
        if (victim)
                ctl_kill(TAKE(victim));
        EXPECT_EARLIER(1);
}

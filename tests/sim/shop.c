/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/shop.h"

#include <check.h>
#include <stdarg.h>
#include <unistd.h>

enum { COMMAND_LIMIT_MS = 3600 * 1000 };

const char *const shop_parts[_SHOP_PART_MAX] = { "web", "worker", "migrate", "report" };

FakeProgram *shop_program(Shop *shop, ShopPart part, unsigned tag) {
        return &shop->site.programs[part * SHOP_TAGS + tag];
}

static void refuse_older_migrations(Shop *shop) {
        for (unsigned tag = 1; shop->style->is_strict && tag < shop->schema; tag++)
                shop_program(shop, SHOP_MIGRATE, tag)->course = FAKE_EXITS_1;
}

void shop_lose_image(Shop *shop, const char *image) {
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_lose_image(shop->site.sim.machines[i].fake, image);
}

void shop_repair(Shop *shop) {
        for (unsigned tag = 1; tag < SHOP_TAGS; tag++) {
                *shop_program(shop, SHOP_WEB, tag) = (FakeProgram){ FAKE_RUNS, 300 };
                *shop_program(shop, SHOP_WORKER, tag) = (FakeProgram){ FAKE_RUNS, 100 };
                *shop_program(shop, SHOP_MIGRATE, tag) = (FakeProgram){ FAKE_EXITS_0, 0, 3000 };
                *shop_program(shop, SHOP_REPORT, tag) = (FakeProgram){ FAKE_EXITS_0, 0, 100 };
        }
        refuse_older_migrations(shop);
        shop_lose_image(shop, NULL);
}

static void on_process(const char *name, FakeEvent event, unsigned program, void *userdata) {
        SimMachine *machine = userdata;
        Shop *shop = container_of(machine->sim, Shop, site.sim);
        const size_t number = (size_t)(machine - machine->sim->machines);
        const unsigned part = program / SHOP_TAGS, tag = program % SHOP_TAGS;
        const char *at = strchr(name, '@');

        if (program == 0)
                return;
        site_trace(&shop->site, "  machine %zu: %s (tag %u) %s", number, name, tag,
                   site_event_words[event]);
        shop->running[part][at ? at[1] - '1' : 0][number] =
                event == FAKE_BEGAN || event == FAKE_READY ? tag : 0;
        shop->n_begun[part][tag] += event == FAKE_BEGAN;
        if (event == FAKE_BEGAN && part != SHOP_MIGRATE && !shop->has_migrated[tag])
                shop->early_tag = tag;
        if (event == FAKE_FINISHED && part == SHOP_MIGRATE) {
                shop->has_migrated[tag] = true;
                shop->schema = tag > shop->schema ? tag : shop->schema;
                refuse_older_migrations(shop);
        }
}

size_t shop_find(const Shop *shop, ShopPart part, unsigned tag) {
        for (size_t instance = 0; instance < SHOP_INSTANCES_MAX; instance++)
                for (size_t machine = 1; machine < SITE_MACHINES; machine++)
                        if (shop->running[part][instance][machine] == tag)
                                return machine;
        return 0;
}

unsigned shop_secret(const Shop *shop, ShopPart part, unsigned instance, size_t machine) {
        const FakeMachine *fake = shop->site.sim.machines[machine].fake;
        UnitName name;

        (void)snprintf(name.text, sizeof(name.text), "%s@%u.service", shop_parts[part],
                       instance + 1);
        if (!fake_machine_unit_is_active(fake, name.text))
                return 0;
        return (unsigned)strtoul(sim_secret(fake_machine_unit_secret(fake, name.text)), NULL, 10);
}

int shop_finish(Shop *shop, Ctl *ctl) {
        (void)ctl_wait(ctl, COMMAND_LIMIT_MS);
        (void)snprintf(shop->output, sizeof(shop->output), "%s", ctl->output.data ?: "");
        ctl_done(ctl);
        return ctl->exit_code;
}

int shop_run(Shop *shop, const char *format, ...) {
        char line[512];
        Ctl ctl = { 0 };
        va_list args;

        va_start(args, format);
        (void)vsnprintf(line, sizeof(line), format, args);
        va_end(args);
        site_start(&shop->site, &ctl, "*", line);
        return shop_finish(shop, &ctl);
}

int shop_set_secret(Shop *shop, unsigned value) {
        char path[sizeof(shop->site.folder) + sizeof("/value")];
        FILE *file = site_open_file(&shop->site, "value");
        int code;

        (void)fprintf(file, "%u", value);
        ck_assert_int_eq(fclose(file), 0);
        (void)snprintf(path, sizeof(path), "%s/value", shop->site.folder);
        code = shop_run(shop, "secret set key %s", path);
        ck_assert_int_eq(unlink(path), 0);
        return code;
}

static void write_part(const Shop *shop, ShopPart part, const char *name) {
        FILE *file = site_open_file(&shop->site, name);

        (void)fprintf(file, "[Container]\nImage=builds.example/%s:{{TAG}}\n[X-Fake]\nProgram=%d\n",
                      shop_parts[part], (int)part * SHOP_TAGS);
        if (part == SHOP_MIGRATE || part == SHOP_REPORT)
                (void)fputs("[Service]\nType=oneshot\n", file);
        if (part != SHOP_MIGRATE)
                (void)fputs(shop->style->order, file);
        (void)fputs("[X-Fleet]\nMachineMetadata=role=worker\n", file);
        if (part == SHOP_MIGRATE)
                (void)fprintf(file, "UpdateTimeout=%ds\n", SHOP_MIGRATION_TIMEOUT_S);
        if (part == SHOP_WEB || part == SHOP_WORKER)
                (void)fprintf(file, "Instances=%d\nSecret=key\nUpdateTimeout=90s\n",
                              SHOP_INSTANCES);
        if (part == SHOP_WEB)
                (void)fprintf(file, "Port=http:808%%i\nHealthCheck=http /\n%s",
                              shop->style->web_lines);
        ck_assert_int_eq(fclose(file), 0);
}

void shop_init(Shop *shop, const ShopStyle *style, bool is_traced) {
        Site *site = &shop->site;

        *shop = (Shop){ .style = style };
        site_init(site, style->leader, is_traced);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                fake_machine_set_process_observer(site->sim.machines[i].fake, on_process,
                                                  &site->sim.machines[i]);
        shop_repair(shop);

        site_write_file(site, "fleet.set", "shop\nTAG=1\nDeploy=TAG\n");
        site_write_file(site, "report.timer",
                        "[Timer]\nOnCalendar=daily\n[X-Fleet]\nMachineMetadata=role=worker\n");
        write_part(shop, SHOP_WEB, "web@.container");
        write_part(shop, SHOP_WORKER, "worker@.container");
        write_part(shop, SHOP_MIGRATE, "migrate.container");
        write_part(shop, SHOP_REPORT, "report.container");
        ck_assert_int_eq(shop_set_secret(shop, 1), 0);
        site_run(site, "apply %s", site->folder);
}

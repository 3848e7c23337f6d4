/* SPDX-License-Identifier: Apache-2.0 */

/* The cluster harness: whatever fails here fails the test. */

#include "tests/sim/cluster.h"

#include <check.h>
#include <dirent.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/member/lease-file.h"
#include "agent/queries.h"
#include "lib/base/log.h"
#include "lib/host/host.h"
#include "lib/loop/cipher.h"

static void on_up(int64_t lease, int64_t revision, void *userdata) {
        SimMachine *machine = userdata;

        if (machine->is_closing)
                return;
        agent_set_alone_from(machine->agent, membership_alone_us(machine->membership));
        agent_set_lease(machine->agent, lease, revision);
        if (membership_was_set_back(machine->membership))
                engine_await_machines(machine->engine, (uint64_t)SIM_TTL_S * US_PER_S);
        engine_set_lease(machine->engine, lease);
        api_set_available(machine->server.api, true);
}

static void on_kept(uint64_t until_us, uint64_t ttl_us, void *userdata) {
        SimMachine *machine = userdata;

        if (!machine->is_closing)
                agent_set_valid_until(machine->agent, until_us, ttl_us);
}

static uint32_t cluster_ttl_s(void *userdata) {
        const SimMachine *machine = userdata;

        return machine->is_closing ? 0 : engine_cluster_ttl_s(machine->engine);
}

static void on_closed(bool is_closed, void *userdata) {
        SimMachine *machine = userdata;
        int64_t lease = is_closed ? 0 : membership_lease(machine->membership);

        if (machine->is_closing)
                return;
        engine_set_lease(machine->engine, lease);
        api_set_closed(machine->server.api,
                       is_closed ? membership_why_closed(machine->membership) : NULL);
        api_set_available(machine->server.api, lease != 0);
}

static void on_down(void *userdata) {
        SimMachine *machine = userdata;

        if (machine->is_closing)
                return;
        agent_set_lease(machine->agent, 0, 0);
        engine_set_lease(machine->engine, 0);
        api_set_available(machine->server.api, false);
}

static void on_change(const char *, bool, void *userdata) {
        ((SimMachine *)userdata)->n_changes++;
}

static char fleet_version[] = "2.0.0";

static MachineRecord machine_record(SimMachine *machine) {
        MachineRecord record = { .address = machine->address,
                                 .hostname = machine->hostname,
                                 .version = fleet_version,
                                 .level = LEVEL_CURRENT,
                                 .refused = *agent_refused(machine->agent),
                                 .found = *agent_found(machine->agent),
                                 .unhealthy = host_health_to_string(host_health(machine->host)),
                                 .declines_standby = machine->sim->n_standby_units > 0 &&
                                                     (machine->is_engine_disabled ||
                                                      machine->poll_us > 0),
                                 .is_leaving = machine->is_leaving };

        if (machine->metadata)
                ck_assert_int_eq(metadata_parse(machine->metadata, &record.metadata, NULL), 0);
        return record;
}

static void machine_join(SimMachine *machine, Registry *registry) {
        MachineRecord record = machine_record(machine);
        const MembershipOptions options = {
                .machine = machine->id,
                .record = &record,
                .ttl_us = machine->ttl_s * US_PER_S,
                .lease_path = machine->lease_path,
                .guarded_until_us = host_guarded_until_us(machine->host),
        };
        const MembershipListener listener = { .on_up = on_up,
                                              .on_down = on_down,
                                              .on_kept = on_kept,
                                              .on_closed = on_closed,
                                              .cluster_ttl_s = cluster_ttl_s,
                                              .userdata = machine };

        agent_set_address(machine->agent, record.address, record.hostname);
        ck_assert_int_eq(membership_new(&machine->membership, registry, &options, &listener), 0);
        metadata_done(&record.metadata);
}

/* Updates the machine's record in the cluster. */
static void machine_update(SimMachine *machine) {
        MachineRecord record = machine_record(machine);

        agent_set_address(machine->agent, record.address, record.hostname);
        record.unstarted = agent_list_unstarted(machine->agent);
        ck_assert_int_eq(membership_update(machine->membership, &record, machine->ttl_s * US_PER_S),
                         0);
        refusals_done(&record.unstarted);
        metadata_done(&record.metadata);
}

static void on_refused(void *userdata) {
        machine_update(userdata);
}

void sim_check_health(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        (void)host_check_health(machine->host, machine->ttl_s * US_PER_S);
        machine_update(machine);
}

/* The latest that were decrypted. Values stay as they are, in hexadecimal. */
static struct {
        uint64_t version;
        char value[16];
} secrets[64];

static size_t secret_find(uint64_t version) {
        size_t i = 0;

        while (i < ELEMENTSOF(secrets) - 1 && secrets[i].version != version)
                i++;
        return i;
}

const char *sim_secret(uint64_t version) {
        return secrets[secret_find(version)].version == version
                       ? secrets[secret_find(version)].value
                       : "";
}

static int run_cipher(const CipherJob *job, const char *, CipherResult *result) {
        const size_t n_bytes = job->n_input_bytes / 2;

        (void)snprintf(result->key, sizeof(result->key), "k1");
        if (job->verb == CIPHER_ENCRYPT) {
                keyring_hex_encode(job->input, job->n_input_bytes, result->data);
                return 0;
        }
        ck_assert(job->verb == CIPHER_DECRYPT && n_bytes < sizeof(secrets->value));
        memmove(secrets + 1, secrets, secret_find(job->version) * sizeof(*secrets));
        memset(secrets, 0, sizeof(*secrets));
        secrets->version = job->version;
        ck_assert(keyring_hex_decode(job->input, n_bytes, (uint8_t *)secrets->value));
        return job->use(secrets->value, n_bytes, job->userdata, &result->why);
}

static const CipherEngine cipher = { .run = run_cipher };

static void on_takeover(uint32_t number, uint64_t term, void *userdata) {
        SimMachine *machine = userdata;

        if (!machine->is_closing)
                machine->sim->on_takeover(machine, number, term);
}

void sim_start(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];
        AgentOptions agent_options = { .machine = machine->id,
                                       .boot_id = machine->boot_id,
                                       .job_path = machine->job_path,
                                       .requests_path = machine->requests_path,
                                       .on_refused = on_refused,
                                       .cipher = &cipher,
                                       .disk = machine->cluster ? &machine->disk.agent : NULL,
                                       .data_disk = &machine->data_disk.agent,
                                       .saved_data = machine->data_disk.has_file
                                                             ? machine->data_disk.file.data
                                                             : NULL,
                                       .boot = { machine->cluster, machine->ttl_s * US_PER_S,
                                                 (uint64_t)SIM_MAX_AGE_S * US_PER_S },
                                       .userdata = machine };
        const EngineOptions engine_options = {
                .machine = machine->id,
                .is_disabled = sim->is_engine_disabled || machine->is_engine_disabled,
                .eviction_limit = { .percent = SIM_EVICTION_PERCENT },
                .n_small = sim->n_small,
                .n_standby_units = sim->n_standby_units,
                .ttl_us = machine->ttl_s * US_PER_S,
                .on_takeover = sim->on_takeover ? on_takeover : NULL,
                .userdata = machine,
        };
        const ApiOptions api_options = { .token_limit = 100, .cipher = &cipher };
        Registry *registry;
        EarlierRun run;

        ck_assert_ptr_null(machine->agent);
        machine->is_closing = machine->is_leaving = machine->has_left = false;
        machine->client = rig_connect_on(&sim->rig, machine->loop);
        registry = sim->rig.registries[machine->client];
        registry_set_call_timeout(registry, machine->timeout_us);
        registry_set_polling(registry, machine->poll_us);
        if (machine->checks_epoch)
                registry_check_epoch(registry, machine->known_epoch);
        run = lease_file_read(machine->lease_path, machine->id, registry_prefix(registry));
        agent_options.earlier_lease = run.is_foreign ? 0 : run.lease;
        ck_assert_int_eq(host_fake_new(&machine->host, machine->fake, machine->loop), 0);
        ck_assert_int_eq(agent_new(&machine->agent, registry, machine->host, &agent_options), 0);
        ck_assert_int_eq(engine_new(&machine->engine, registry, &engine_options), 0);
        engine_set_history(machine->engine, sim->keeps_history);
        ck_assert_int_eq(api_new(&machine->server.api, registry, &api_options), 0);
        machine->server.loop = machine->loop;
        machine_join(machine, registry);
        ck_assert_int_eq(agent_start(machine->agent), 0);
}

static void on_part_closed(void *userdata) {
        ((SimMachine *)userdata)->n_closing--;
}

static bool is_closed(void *userdata) {
        return ((SimMachine *)userdata)->n_closing == 0;
}

static void on_agent_left(Agent *, void *userdata) {
        ((SimMachine *)userdata)->has_left = true;
}

void sim_reload(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        if (!machine->agent)
                return;
        registry_set_call_timeout(sim->rig.registries[machine->client], machine->timeout_us);
        registry_set_polling(sim->rig.registries[machine->client], machine->poll_us);
        engine_set_disabled(machine->engine,
                            sim->is_engine_disabled || machine->is_engine_disabled);
        engine_set_history(machine->engine, sim->keeps_history);
        engine_set_evictions(machine->engine, (EvictRule){ .percent = SIM_EVICTION_PERCENT },
                             machine->ttl_s * US_PER_S);
        machine_update(machine);
}

void sim_set_address(Sim *sim, size_t i, const char *address) {
        SimMachine *machine = &sim->machines[i];

        (void)snprintf(machine->address, sizeof(machine->address), "%s", address);
        if (machine->membership)
                machine_update(machine);
}

void sim_leave(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        machine->is_leaving = true;
        machine_update(machine);
        agent_leave(machine->agent, on_agent_left, machine);
}

static void on_membership_left(void *userdata) {
        ((SimMachine *)userdata)->n_closing--;
}

static void membership_stop_or_leave(Sim *sim, SimMachine *machine) {
        if (!machine->has_left) {
                membership_stop(machine->membership);
                return;
        }
        machine->n_closing = 1;
        membership_leave(machine->membership, on_membership_left, machine);
        rig_wait(&sim->rig, 10000, is_closed, machine);
}

void sim_stop(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        machine->is_closing = true;
        if (sim->on_stop)
                sim->on_stop(machine);
        sim_pause(sim, i, false);
        virtual_env_block_loop(&sim->rig.env, machine->loop, 0);
        exchange_break_all(&machine->server);
        machine->n_closing = 3;
        api_close(machine->server.api, on_part_closed, machine);
        agent_close(machine->agent, on_part_closed, machine);
        engine_close(machine->engine, on_part_closed, machine);
        rig_wait(&sim->rig, 10000, is_closed, machine);
        membership_stop_or_leave(sim, machine);
        machine->agent = agent_free(machine->agent);
        machine->engine = engine_free(machine->engine);
        machine->host = host_free(machine->host);

        /* The membership's last request may be under way until the store has closed. */
        rig_close(&sim->rig, machine->client);
        machine->membership = membership_free(machine->membership);
}

void sim_crash(Sim *sim, size_t i) {
        sim_cut(sim, i, true);
        sim->machines[i].disk.is_off = sim->machines[i].data_disk.is_off = true;
        sim_stop(sim, i);
        sim->machines[i].disk.is_off = sim->machines[i].data_disk.is_off = false;
}

void sim_keep_requests(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        (void)snprintf(machine->requests_folder, sizeof(machine->requests_folder), "%s/requests%zu",
                       sim->directory, i);
        machine->requests_path = machine->requests_folder;
}

void sim_keep_schedule(Sim *sim, size_t i) {
        SimMachine *machine = &sim->machines[i];

        sim_disk_init(&machine->disk, machine->loop);
        machine->cluster = "one";
        sim_keep_requests(sim, i);
}

static void empty_run(const SimMachine *machine) {
        DIR *folder = machine->requests_folder[0] ? opendir(machine->requests_folder) : NULL;

        (void)unlink(machine->lease_path);
        (void)unlink(machine->job_path);
        if (!folder)
                return;
        for (const struct dirent *entry; (entry = readdir(folder));)
                (void)unlinkat(dirfd(folder), entry->d_name, 0);
        (void)closedir(folder);
        ck_assert_int_eq(rmdir(machine->requests_folder), 0);
}

void sim_power_off(Sim *sim, size_t i) {
        if (sim->machines[i].agent)
                sim_crash(sim, i);
        fake_machine_reboot(sim->machines[i].fake);
        (void)snprintf(sim->machines[i].boot_id, sizeof(sim->machines[i].boot_id), "%lu",
                       strtoul(sim->machines[i].boot_id, NULL, 10) + 1);
        empty_run(&sim->machines[i]);
}

void sim_cut(Sim *sim, size_t i, bool is_cut) {
        rig_cut(&sim->rig, sim->machines[i].client, is_cut);
}

void sim_pause(Sim *sim, size_t i, bool is_paused) {
        virtual_env_pause_loop(&sim->rig.env, sim->machines[i].loop, is_paused);
}

size_t sim_add_machine(Sim *sim) {
        const size_t i = sim->n_machines++;
        SimMachine *machine = &sim->machines[i];

        ck_assert_uint_lt(i, SIM_LARGE_MACHINES_MAX);
        machine->sim = sim;
        machine->ttl_s = SIM_TTL_S;
        machine->timeout_us = STORE_CALL_TIMEOUT_US;
        memset(machine->id, '0' + (int)(i % 10), 32);
        if (i >= 10)
                machine->id[0] = (char)('a' + i / 10);
        (void)snprintf(machine->hostname, sizeof(machine->hostname), "host%zu", i);
        (void)snprintf(machine->address, sizeof(machine->address), "192.0.2.1");
        (void)snprintf(machine->boot_id, sizeof(machine->boot_id), "1");
        (void)snprintf(machine->lease_path, sizeof(machine->lease_path), "%s/lease%zu",
                       sim->directory, i);
        (void)snprintf(machine->job_path, sizeof(machine->job_path), "%s/jobs%zu", sim->directory,
                       i);
        ck_assert_int_eq(loop_new(&machine->loop, &sim->rig.env.env), 0);
        virtual_env_add_loop(&sim->rig.env, machine->loop);
        sim_disk_init(&machine->data_disk, machine->loop);
        ck_assert_int_eq(fake_machine_new(&machine->fake, sim->rig.loop), 0);
        fake_machine_set_observer(machine->fake, on_change, machine);
        return i;
}

void sim_init(Sim *sim, uint64_t seed, size_t n_machines, bool is_engine_disabled) {
        *sim = (Sim){ .is_engine_disabled = is_engine_disabled };
        log_set_max_priority(LOG_CRIT);
        rig_init(&sim->rig, seed);
        (void)snprintf(sim->directory, sizeof(sim->directory), "/tmp/fleet-sim-XXXXXX");
        ck_assert_ptr_nonnull(mkdtemp(sim->directory));

        for (size_t i = 0; i < n_machines; i++)
                sim_start(sim, sim_add_machine(sim));
}

void sim_done(Sim *sim) {
        for (size_t i = 0; i < sim->n_machines; i++) {
                if (sim->machines[i].agent)
                        sim_stop(sim, i);
                (void)fake_machine_free(sim->machines[i].fake);
                virtual_env_remove_loop(&sim->rig.env, sim->machines[i].loop);
                (void)loop_free(sim->machines[i].loop);
                sim_disk_done(&sim->machines[i].disk);
                sim_disk_done(&sim->machines[i].data_disk);
                empty_run(&sim->machines[i]);
        }
        rig_done(&sim->rig);
        ck_assert_int_eq(rmdir(sim->directory), 0);
        log_set_max_priority(LOG_INFO);
}

void sim_submit(Sim *sim, const char *unit, const char *text, JobState desired) {
        rig_set_unit(&sim->rig, unit, text, desired, (uint64_t)rig_revision(&sim->rig) + 1);
}

void sim_restart(Sim *sim, const char *unit, const char *machine) {
        _cleanup_(unit_record_done) UnitRecord record = { 0 };
        uint64_t generation;
        const char *text;
        char key[300], *json;

        (void)snprintf(key, sizeof(key), "unit/%s", unit);
        text = rig_get(&sim->rig, key);
        ck_assert_ptr_nonnull(text);
        ck_assert_int_eq(unit_record_decode(text, strlen(text), &record, NULL), 0);
        generation = unit_record_last_generation(&record) + 1;
        if (machine)
                ck_assert_int_eq(restarts_set(&record.restarts, machine, generation), 0);
        else
                record.generation = record.restart = generation;
        ck_assert_int_eq(unit_record_encode(&record, &json), 0);
        rig_set(&sim->rig, key, json);
        free(json);
}

void sim_destroy(Sim *sim, const char *unit) {
        char key[300];

        (void)snprintf(key, sizeof(key), "unit/%s", unit);
        rig_remove(&sim->rig, key);
}

void sim_set_row(Sim *sim, size_t machine, const char *unit, const char *text, JobState desired,
                 uint64_t generation) {
        char key[300], value[256], hash[UNIT_HASH_BYTES];

        rig_set_file(&sim->rig, text, hash);
        (void)snprintf(key, sizeof(key), "schedule/%s/%s", sim->machines[machine].id, unit);
        (void)snprintf(value, sizeof(value),
                       "{\"desired\":\"%s\",\"file\":\"%s\",\"generation\":%llu}",
                       job_state_to_string(desired), hash, (unsigned long long)generation);
        rig_set(&sim->rig, key, value);
}

void sim_remove_row(Sim *sim, size_t machine, const char *unit) {
        char key[300];

        (void)snprintf(key, sizeof(key), "schedule/%s/%s", sim->machines[machine].id, unit);
        rig_remove(&sim->rig, key);
}

const char *sim_state(Sim *sim, size_t machine, const char *unit) {
        const char *text;
        char key[300];

        (void)snprintf(key, sizeof(key), "state/%s/%s", sim->machines[machine].id, unit);
        text = rig_get(&sim->rig, key);
        return text ? text : "";
}

unsigned sim_copies(const Sim *sim, const char *unit) {
        unsigned n = 0;

        for (size_t i = 0; i < sim->n_machines; i++)
                n += fake_machine_unit_is_active(sim->machines[i].fake, unit);
        return n;
}

unsigned sim_running(const Sim *sim, const char *unit) {
        unsigned n = 0;

        for (size_t i = 0; i < sim->n_machines; i++)
                n += fake_machine_unit_is_running(sim->machines[i].fake, unit);
        return n;
}

typedef struct Wait {
        Sim *sim;
        size_t machine;
        const char *unit;
        const char *text;
        unsigned n_copies;
} Wait;

static bool has_copies(void *userdata) {
        const Wait *wait = userdata;

        return sim_copies(wait->sim, wait->unit) == wait->n_copies;
}

void sim_wait_copies(Sim *sim, const char *unit, unsigned n_copies, uint64_t limit_ms) {
        Wait wait = { .sim = sim, .unit = unit, .n_copies = n_copies };

        ck_assert_msg(virtual_env_run(&sim->rig.env, sim->rig.loop,
                                      sim->rig.env.now_us + limit_ms * US_PER_MS, has_copies,
                                      &wait),
                      "%s: %u copies, not %u, after %llu ms", unit, sim_copies(sim, unit), n_copies,
                      (unsigned long long)limit_ms);
}

static bool has_state(void *userdata) {
        const Wait *wait = userdata;
        const char *state;
        StoreBytes value;
        char key[300], text[2048];

        /* Does not use rig_get(), whose texts live as long as the rig: this runs after each
         * turn. */
        (void)snprintf(key, sizeof(key), "/fleet/state/%s/%s",
                       wait->sim->machines[wait->machine].id, wait->unit);
        if (!memory_store_read(wait->sim->rig.memory, key, &value))
                return !wait->text;
        (void)snprintf(text, sizeof(text), "%.*s", (int)value.n_bytes, (const char *)value.data);
        state = text;
        return wait->text && strstr(state, wait->text);
}

void sim_wait_state(Sim *sim, size_t machine, const char *unit, const char *text,
                    uint64_t limit_ms) {
        Wait wait = { .sim = sim, .machine = machine, .unit = unit, .text = text };

        ck_assert_msg(virtual_env_run(&sim->rig.env, sim->rig.loop,
                                      sim->rig.env.now_us + limit_ms * US_PER_MS, has_state, &wait),
                      "%s on machine %zu: \"%s\" instead of %s after %llu ms", unit, machine,
                      sim_state(sim, machine, unit), text ? text : "none",
                      (unsigned long long)limit_ms);
}

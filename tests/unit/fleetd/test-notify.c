/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/notify.h"

#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "tests/sim/virtual-env.h"
#include "tests/unit/fault.h"

/* Messages to the service manager, even if it hangs and its queue is full. */

typedef struct Fixture {
        VirtualEnv env;
        Loop *loop;
        Notify notify;
        int manager;
        int other; /* another service that fills the queue */
} Fixture;

static void set_up(Fixture *f) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        char name[64];

        *f = (Fixture){ 0 };
        virtual_env_init(&f->env, 1);
        ck_assert_int_eq(loop_new(&f->loop, &f->env.env), 0);
        f->manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
        f->other = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0);
        (void)snprintf(name, sizeof(name), "@fleet-test-notify-%d", getpid());
        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", name);
        address.sun_path[0] = '\0';
        ck_assert_int_eq(bind(f->manager, (const struct sockaddr *)&address,
                              (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name))),
                         0);
        ck_assert_int_eq(
                connect(f->other, (const struct sockaddr *)&address,
                        (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name))),
                0);
        (void)setenv("NOTIFY_SOCKET", name, true);
        (void)setenv("WATCHDOG_USEC", "60000000", true);
        (void)unsetenv("WATCHDOG_PID");
        notify_start(&f->notify, f->loop);
}

static void tear_down(Fixture *f) {
        notify_stop(&f->notify);
        (void)loop_free(f->loop);
        (void)close(f->manager);
        (void)close(f->other);
}

static void assert_told(const Fixture *f, const char *text) {
        char got[256];
        ssize_t n = recv(f->manager, got, sizeof(got) - 1, 0);

        ck_assert_int_ge(n, 0);
        got[n] = '\0';
        ck_assert_str_eq(got, text);
}

static void assert_told_no_more(const Fixture *f) {
        char got[256];

        ck_assert_int_lt(recv(f->manager, got, sizeof(got), 0), 0);
}

START_TEST(test_all_is_told) {
        Fixture f;

        set_up(&f);
        notify_ready(&f.notify);
        notify_status(&f.notify, "Member of the cluster", 0);
        notify_extend(&f.notify, 5);
        notify_stopping(&f.notify, false);
        assert_told(&f, "WATCHDOG=1");
        assert_told(&f, "READY=1");
        assert_told(&f, "STATUS=Member of the cluster\nERRNO=0");
        assert_told(&f, "EXTEND_TIMEOUT_USEC=5");
        assert_told(&f, "STOPPING=1\nSTATUS=Ending; units keep running");
        assert_told_no_more(&f);
        tear_down(&f);
}
END_TEST

/* The loop keeps running, and the important messages are sent as soon as there is room. */
START_TEST(test_manager_hangs) {
        unsigned n_others = 0;
        Fixture f;

        set_up(&f);
        assert_told(&f, "WATCHDOG=1");
        while (send(f.other, "WATCHDOG=1", 10, 0) == 10)
                n_others++;

        notify_status(&f.notify, "Connected", 0);
        notify_ready(&f.notify);
        notify_status(&f.notify, "Member of the cluster", 0);
        virtual_env_run_for(&f.env, f.loop, 60 * US_PER_S);

        for (unsigned i = 0; i < n_others; i++)
                assert_told(&f, "WATCHDOG=1");
        assert_told_no_more(&f);
        virtual_env_settle(&f.env, f.loop);
        assert_told(&f, "READY=1");
        assert_told(&f, "WATCHDOG=1");
        assert_told(&f, "STATUS=Member of the cluster\nERRNO=0");
        assert_told_no_more(&f);

        notify_status(&f.notify, "Member of the cluster, leading it", 0);
        assert_told(&f, "STATUS=Member of the cluster, leading it\nERRNO=0");
        tear_down(&f);
}
END_TEST

/* The daemon can end without waiting for it. */
START_TEST(test_end_while_it_hangs) {
        Fixture f;

        set_up(&f);
        while (send(f.other, "WATCHDOG=1", 10, 0) == 10)
                continue;
        notify_stopping(&f.notify, true);
        tear_down(&f);
}
END_TEST

START_TEST(test_nobody_is_there) {
        Fixture f;

        set_up(&f);
        (void)close(f.manager);
        notify_ready(&f.notify);
        (void)unsetenv("NOTIFY_SOCKET");
        notify_ready(&f.notify);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_all_is_told, test_manager_hangs,
                                       test_end_while_it_hangs, test_nobody_is_there };

        return tests_run("notify", tests, ELEMENTSOF(tests));
}

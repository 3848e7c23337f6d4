/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/etcd/fixture.h"
#include "tests/unit/fault.h"

/* A wrong user name or password. */

static void on_trouble(StoreListener *, const char *why) {
        ck_assert_ptr_nonnull(strstr(why, "refuses the user name \"u\" or the password"));
}

static void on_connection(StoreListener *, bool is_connected, const char *) {
        ck_assert_msg(is_connected, "it was never connected before");
}

/* Whoever waits is told at once that it is denied, once, and nothing is sent later on its behalf. When
 * the password is right, the store can be used. */
START_TEST(test_everybody_is_told) {
        StoreListener listener = { .on_trouble = on_trouble };
        Request put, range, keep;
        Fixture f;
        Watch w;

        set_up(&f, "u");
        f.denies_user = true;
        store_listen(f.store, &listener, on_connection);
        start_put(&f, &put);
        start_range(&f, &range);
        start_keep_alive(&f, &keep, 7);
        start_watch(&f, &w, "k", 1);
        turn_until(f.loop, &w.was_told);
        turn_until_idle(f.loop);
        ck_assert_int_eq(put.status, STORE_E_DENIED);
        ck_assert_int_eq(range.status, STORE_E_DENIED);
        ck_assert_int_eq(keep.status, STORE_E_DENIED);
        ck_assert_int_eq(w.last.kind, STORE_WATCH_DENIED);
        ck_assert_uint_eq(put.n_ends + range.n_ends + keep.n_ends + w.n_reports, 4);
        ck_assert_ptr_null(w.watch.store);
        ck_assert(!store_is_connected(f.store));

        ck_assert_uint_eq(f.n_seen, 1); /* the keep-alive, which does not wait for the login */

        f.denies_user = false;
        start_range(&f, &range);
        pass_backoff(&f);
        ck_assert_str_eq(wait_seen(&f, 2)->method, "Range");
        ck_assert(store_is_connected(f.store));
        ck_assert_uint_eq(f.n_seen, 2);
        store_unlisten(&listener);
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_everybody_is_told };

        return tests_run("etcd denied", tests, ELEMENTSOF(tests));
}

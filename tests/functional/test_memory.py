# SPDX-License-Identifier: Apache-2.0
"""The daemon's anonymous memory does not grow unnoticed."""

import mmap
import platform
import unittest

from harness import Cluster, ClusterTest, keep_journals_if_failed, needs_etcd, service, wait_for

# What a daemon on etcd has if it does not lead, and what each unit adds. The test fails at 10 % more. Raise a figure only for a good
# reason, together with docs/reference/performance.md; `tests/bench/run --only memory --only memory-units` measures both.
IDLE_KB = 396
UNIT_KB = 0.84  # with N_UNITS
RECORDED_ON = ("x86_64", 4096, "bookworm")  # libraries and the size of a page change the figures

TOLERANCE = 1.1
N_UNITS = 1000  # so many that the tolerance covers what the work leaves on heap and stack: 15 to 50 kB, by chance
RELEASE_S = 25  # memory is released at the end of the first ten idle seconds that the daemon counts after work


@needs_etcd("the figures are those of a daemon on etcd")
class Memory(unittest.TestCase):
    def test_anonymous_memory_is_as_recorded(self):
        cluster = Cluster(ClusterTest.install_root, 3, ttl_s=15)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        leader = wait_for(cluster.leader)
        idle, machine = [other for other in cluster.machines if other is not leader]
        system = platform.machine(), mmap.PAGESIZE, machine.exec("sh", "-c", ". /etc/os-release; echo $VERSION_CODENAME").ok().strip()
        if system != RECORDED_ON or machine.daemon_is_sanitized():
            print(f"skip  {self.id()}: the figures are for {RECORDED_ON}, without sanitizers")
            return

        units = {f"application-{i}.service": service(description=f"Number {i}", fleet_lines=[f"MachineID={machine.id}"]) for i in range(N_UNITS)}
        for name, text in units.items():
            leader.put_unit(name, text)
        leader.fleetctl("start", *units, timeout_s=300).ok()

        # The idle daemon has started earlier, so it has released its memory when the other has.
        def memory_is_as_recorded():
            loaded_kb, idle_kb = machine.daemon_memory_kb(), idle.daemon_memory_kb()
            unit_kb = (loaded_kb - idle_kb) / N_UNITS
            assert idle_kb <= TOLERANCE * IDLE_KB, f"an idle daemon has {idle_kb} kB, where {IDLE_KB} are recorded"
            assert unit_kb <= TOLERANCE * UNIT_KB, f"a unit takes {unit_kb:.2f} kB, where {UNIT_KB} are recorded"
            return idle_kb, unit_kb

        print("      idle {} kB, a unit {:.2f} kB".format(*wait_for(memory_is_as_recorded, RELEASE_S)))

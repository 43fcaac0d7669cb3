/**
 * `npm run measure`: measures times and memory with real processes on this machine, and prints one line for each
 * figure. Machines are noisy, so a person has to judge the figures. Only `consumers`, `queues`, `transfers` and
 * `word-count` check their results, and set the exit code.
 */

import { measureCommits } from "./commits.js";
import { measureCompaction, measureCompactionOfManyKeys } from "./compaction.js";
import { measureConnectionFlood } from "./connection-flood.js";
import { measureFailover, measureFirstRecord, measureRestart } from "./failover.js";
import { printFigure } from "./figures.js";
import { measureGroup } from "./groups.js";
import { measureGrow } from "./grow.js";
import { measureKafkaLatency, measureKafkaThroughput, measureUnusedListener } from "./kafka.js";
import { measureLoading } from "./loading.js";
import { measureManyUsers } from "./many-users.js";
import { measureMemory, measureMemoryOfPartitions } from "./memory.js";
import { measureMonitoringCost } from "./monitoring-cost.js";
import { measureMorePartitions } from "./more-partitions.js";
import { measureOffLoop } from "./off-loop.js";
import { readOptions } from "./options.js";
import { measureRolling } from "./rolling.js";
import { measureScrapes } from "./scrapes.js";
import { measureSecurityLatency, measureSecurityThroughput } from "./security-cost.js";
import { measureSendWindow } from "./send-window.js";
import { measureTestClusters } from "./test-clusters.js";
import { compareBuilds } from "./two-builds.js";
import { withCluster } from "./with-cluster.js";

const MIB = 1024 * 1024;

/** By the name on the command line. Without names, all of them run. */
const MEASUREMENTS: Readonly<Record<string, () => Promise<void>>> = {
  "first-record": measureFirstRecord,
  loading: measureLoading,
  failover: () => measureFailover({ kills: 10, pauses: 4 }),
  restart: () => measureRestart(2_000 * MIB),
  rolling: () => measureRolling(partitions ?? 48),
  grow: () => measureGrow(partitions ?? 1_000),
  groups: async () => {
    for (const members of [100, 1_000]) {
      await withCluster(({ cluster, quire }) => measureGroup(cluster, quire, { members, partitions: 1_000, printFigure }));
    }
  },
  commits: () => withCluster(({ cluster, quire }) => measureCommits(cluster, quire, printFigure)),
  memory: async () => {
    await measureMemory(600 * MIB);
    await measureMemoryOfPartitions({ partitions: 1_000, records: 200_000 });
  },
  metrics: async () => {
    await measureScrapes({ partitions: 1_000, groups: 100 });
    await measureScrapes({ partitions: 10_000, groups: 1_000 });
  },
  compaction: () => measureCompaction(gigabytes),
  "compaction-keys": measureCompactionOfManyKeys,
  monitoring: () => measureMonitoringCost(against),
  "security-throughput": measureSecurityThroughput,
  "security-latency": measureSecurityLatency,
  users: measureManyUsers,
  "test-clusters": () => measureTestClusters(tests),
  "off-loop": measureOffLoop,
  "send-window": measureSendWindow,
  "more-partitions": measureMorePartitions,
  "two-builds": () => compareBuilds(against),
  flood: measureConnectionFlood,
  "kafka-small": () => measureKafkaThroughput({ recordBytes: 100, records: 10_000_000 }),
  "kafka-large": () => measureKafkaThroughput({ recordBytes: 1_024, records: 2_000_000 }),
  "kafka-latency": measureKafkaLatency,
  "kafka-unused": measureUnusedListener,
};

const { names, partitions, tests, gigabytes, against } = readOptions(Object.keys({ ...MEASUREMENTS }));
for (const [name, measure] of Object.entries(MEASUREMENTS)) if (names.length === 0 || names.includes(name)) await measure();

import assert from "node:assert/strict";
import { test } from "node:test";
import { COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC } from "../../../../src/base/topics/coordinator-topic.ts";
import { change, member } from "../../../core/cluster/group-examples.ts";
import { ObservedCluster, sized } from "./observed-cluster.ts";

const GB = 1e9;
const HOUR_MS = 3_600_000;

interface Case {
  readonly name: string;
  /** The state of the cluster. Called before the first snapshot, and for each second. */
  readonly given: (cluster: ObservedCluster, second: number) => void;
  /** Default: 60. */
  readonly seconds?: number;
  /** The kind of each problem, and a part of its summary or remedy. Default: there is none. */
  readonly problems?: readonly (readonly [kind: string, text: RegExp])[];
}

const owned = (cluster: ObservedCluster, partition: number, member?: string): void => {
  const id = cluster.view.partition({ topic: "orders", partition })?.replicaSetId;
  assert.ok(id !== undefined);
  cluster.groups.own("billing", id, member);
};
const stalled = (cluster: ObservedCluster, second: number): void =>
  cluster.progress("billing", {
    lagRecords: 70,
    lagMs: second * 1_000,
    stalledPartition: 4,
    stalledOffset: 1234,
    stalledSinceMs: cluster.nowMs - second * 1_000,
  });

const abandoned = (cluster: ObservedCluster): void => {
  const progress = { group: "billing", topic: "former", lagRecords: 5, lagMs: cluster.nowMs, recordsPerSecond: 0 };
  cluster.report(2, { groups: [{ ...progress, stalledPartition: 0, stalledOffset: 0, stalledSinceMs: 0 }] });
};

const cases: readonly Case[] = [
  { name: "a healthy cluster", given: () => undefined },

  {
    name: "a dead broker",
    given: (cluster) => cluster.kill(2),
    seconds: 1,
    problems: [["BROKER_DOWN", /Broker 2 .*: 6 partitions will accept no records if another/]],
  },
  {
    name: "two dead brokers",
    given: (cluster) => {
      cluster.kill(2);
      cluster.kill(3);
      for (let partition = 0; partition < 6; partition++) cluster.lead(partition, 0);
      cluster.view.controller = undefined;
    },
    problems: [
      ["BROKER_DOWN", /Broker 2 .*: 6 partitions accept no records, and the cluster has no controller/],
      ["BROKER_DOWN", /Broker 3 .*`quire doctor` on a remaining one/],
    ],
  },
  {
    name: "a broker that has just started, and is not connected yet",
    given: (cluster) => {
      cluster.kill(2);
      cluster.report(1, { startedMs: cluster.nowMs - 1_000 });
    },
  },
  {
    name: "a dead broker, seen by one whose clock was set back since its start",
    given: (cluster) => {
      cluster.kill(2);
      cluster.report(1, { startedMs: cluster.nowMs + HOUR_MS });
    },
    problems: [["BROKER_DOWN", /Broker 2/]],
  },

  {
    name: "partitions without a leader although all brokers are up",
    given: (cluster) => cluster.lead(4, 0),
    problems: [["PARTITIONS_LEADERLESS", /1 partition of topic orders has no leader/]],
  },
  {
    name: "coordinators of transactions without a leader although all brokers are up",
    given: (cluster) => cluster.view.topic(COORDINATOR_TOPIC) ?? cluster.view.addTopic(COORDINATOR_TOPIC, 2),
    problems: [["PARTITIONS_LEADERLESS", /^2 transaction coordinators have no leader[^$]*quire cluster status/]],
  },
  {
    name: "coordinators of Kafka's groups without a leader although all brokers are up",
    given: (cluster) => cluster.view.topic(KAFKA_GROUPS_TOPIC) ?? cluster.view.addTopic(KAFKA_GROUPS_TOPIC, 1),
    problems: [["PARTITIONS_LEADERLESS", /^1 Kafka group coordinator has no leader[^$]*cannot rebalance or commit/]],
  },
  {
    name: "a dead broker that stops a coordinator of transactions",
    given: (cluster) => {
      if (cluster.view.topic(COORDINATOR_TOPIC) === undefined) cluster.view.addTopic(COORDINATOR_TOPIC, 1);
      cluster.kill(2);
    },
    problems: [
      [
        "BROKER_DOWN",
        /Broker 2 .*: 6 partitions will accept no records if another broker fails, and some transactions cannot end/,
      ],
    ],
  },
  { name: "an election", given: (cluster) => cluster.lead(4, 0), seconds: 4 },
  {
    name: "a new topic in every second",
    given: (cluster, second) => {
      cluster.view.removeTopic(`new-${second - 1}`);
      cluster.view.addTopic(`new-${second}`, 3);
    },
  },
  {
    name: "no controller",
    given: ({ view }) => {
      view.controller = undefined;
    },
    problems: [["CONTROLLER_MISSING", /no controller/]],
  },

  {
    name: "a paused broker",
    given: ({ silent, nowMs }, second) => silent.set(3, nowMs - second * 1_000),
    seconds: 4,
    problems: [["BROKER_SILENT", /Broker 3 .* does not answer/]],
  },
  {
    name: "a broker that misses one request",
    given: ({ silent, nowMs }, second) => {
      if (second % 20 === 0) silent.set(3, nowMs);
      else silent.delete(3);
    },
  },
  {
    name: "a broker whose process is often stopped",
    given: (cluster) => cluster.report(3, { eventLoopDelayMs: 152 }),
    seconds: 20,
    problems: [["BROKER_SLOW", /Broker 3 .* up to 152 ms late, and the others up to 10 ms/]],
  },
  {
    name: "brokers on a busy machine",
    given: (cluster) => [1, 2, 3].forEach((id) => cluster.report(id, { eventLoopDelayMs: 150 + 50 * id })),
  },
  {
    name: "a broker that stores records late",
    given: (cluster) => cluster.delays((from, to) => (from === 3 || to === 3 ? 200 : 5)),
    problems: [["BROKER_SLOW", /Broker 3 .* takes up to 200 ms to store a record/]],
  },
  { name: "brokers that are far apart", given: (cluster) => cluster.delays(() => 200) },
  {
    name: "a short pause of a broker",
    given: (cluster, second) => cluster.report(3, { eventLoopDelayMs: second % 60 < 10 ? 500 : 10 }),
    seconds: 70,
  },
  {
    name: "a broker that starts",
    given: (cluster) => cluster.report(3, { startedMs: cluster.nowMs - 5_000, eventLoopDelayMs: 900 }),
  },

  {
    name: "a broker that lacks records",
    given: (cluster) => cluster.report(1, { followers: [{ nodeId: 3, incomplete: 2 }] }),
    problems: [["REPLICAS_INCOMPLETE", /Broker 3 lacks records in 2 partitions/]],
  },
  {
    name: "a broker that has restarted unnoticed, and lacks records",
    given: (cluster) => {
      cluster.report(1, { followers: [{ nodeId: 3, incomplete: 2 }] });
      cluster.report(3, { startedMs: cluster.nowMs - 2_000 });
    },
    seconds: 1,
    problems: [["REPLICAS_INCOMPLETE", /Broker 3 is back/]],
  },
  {
    name: "a broker that catches up",
    given: (cluster) => cluster.report(1, { followers: [{ nodeId: 3, incomplete: 2 }] }),
    seconds: 10,
  },

  {
    name: "a full disk, which the replicas on it explain",
    given: (cluster) => {
      cluster.report(2, {
        diskBytes: 100 * GB,
        diskFreeBytes: GB,
        refusesRecords: true,
        topics: [sized("orders", 10 * GB), sized("clicks", 80 * GB)],
      });
      cluster.report(1, { followers: [{ nodeId: 2, incomplete: 4 }] });
    },
    problems: [["DISK_FULL", /disk of broker 2 is full.*clicks uses the most space, 80 GB/]],
  },
  {
    name: "one full disk of several equal ones in the same machine",
    given: (cluster) => {
      for (const id of [1, 2, 3])
        cluster.report(id, { diskBytes: 100 * GB, diskFreeBytes: id === 2 ? GB : 60 * GB, refusesRecords: id === 2 });
    },
    problems: [["DISK_FULL", /disk of broker 2 is full, so it accepts/]],
  },
  {
    name: "a disk that a topic fills, shared by all brokers",
    given: (cluster, second) => {
      const topics = [sized("orders", 50 * GB), sized("clicks", second * 1e7)];
      for (const id of [1, 2, 3])
        cluster.report(id, {
          diskBytes: 500 * GB,
          diskFreeBytes: 300 * GB - second * 3e7,
          diskFullInMs: 5 * HOUR_MS,
          topics,
        });
    },
    seconds: 400,
    problems: [
      ["DISK_FULL_SOON", /brokers 1, 2, 3 will be full in 5 h.*clicks grows the fastest, by 2.97 GB in the last 99 s/],
    ],
  },
  {
    name: "a disk that another program fills",
    given: (cluster, second) =>
      cluster.report(2, {
        diskBytes: 500 * GB,
        diskFreeBytes: 300 * GB - second * 1e7,
        diskFullInMs: 5 * HOUR_MS,
        topics: [sized("orders", second * 1e3)],
      }),
    seconds: 400,
    problems: [["DISK_FULL_SOON", /topics cause only a small part/]],
  },
  {
    name: "a disk with room for days",
    given: (cluster) => cluster.report(2, { diskBytes: 500 * GB, diskFullInMs: 72 * HOUR_MS }),
    seconds: 400,
  },

  {
    name: "a consumer that hangs",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      stalled(cluster, second);
    },
    problems: [["GROUP_STUCK", /billing is stuck at record 1,234 of topic orders, partition 4: consumer m-7/]],
  },
  {
    name: "a consumer that hangs before a fence",
    given: (cluster, second) => {
      const { assignments } = cluster.view.topic("orders") ?? assert.fail();
      const growths = [{ from: 6, to: 18, fences: [0, 0, 0, 0, 5_000, 0] }];
      cluster.view.addTopic("orders", 6, { assignments, growths });
      owned(cluster, 4, "m-7");
      stalled(cluster, second);
    },
    problems: [["GROUP_STUCK", /does not finish it, and 2 added partitions wait until offset 5,000 is committed/]],
  },
  {
    name: "a consumer that hangs, in a group with old offsets in another topic",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      stalled(cluster, second);
      abandoned(cluster);
    },
    problems: [
      ["GROUP_STUCK", /record 1,234 of topic orders/],
      ["GROUP_UNCONSUMED", /partition 0 of topic former/],
    ],
  },
  {
    name: "consumers that are too slow, in a group with old offsets in another topic",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      cluster.progress("billing", { lagRecords: second * 100, lagMs: second * 500 });
      abandoned(cluster);
    },
    seconds: 90,
    problems: [
      ["GROUP_BEHIND", /9,000 records wait, the oldest for 45 s/],
      ["GROUP_UNCONSUMED", /topic former/],
    ],
  },
  {
    name: "a consumer that works on one record for some seconds",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      stalled(cluster, second % 25);
    },
  },
  {
    name: "a group without consumers",
    given: (cluster, second) => {
      if (second === 0) cluster.groups.empty("billing");
      stalled(cluster, second);
    },
    seconds: 90,
    problems: [["GROUP_UNCONSUMED", /billing has no consumers, and 70 records wait in topic orders/]],
  },
  {
    name: "a partition that no consumer of the group reads",
    given: (cluster, second) => {
      owned(cluster, 0, "m-7");
      stalled(cluster, second);
    },
    seconds: 90,
    problems: [["GROUP_UNCONSUMED", /No consumer of group billing reads partition 4 of topic orders/]],
  },
  {
    name: "a stuck consumer of a protocol, which owns no partitions",
    given: (cluster, second) => {
      if (second === 0)
        void cluster.groups.changeGroup(change(undefined, { protocol: "other", entered: [member("m-7")] }));
      stalled(cluster, second);
    },
    seconds: 90,
    problems: [["GROUP_STUCK", /partition 4: its consumer does not finish it/]],
  },
  {
    name: "consumers that restart",
    given: (cluster, second) => {
      if (second === 0) cluster.groups.empty("billing");
      stalled(cluster, second);
    },
    seconds: 40,
  },
  {
    name: "consumers that are too slow",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      cluster.progress("billing", { lagRecords: second * 100, lagMs: second * 500 });
    },
    seconds: 90,
    problems: [["GROUP_BEHIND", /billing falls further and further behind: 9,000 records wait, the oldest for 45 s/]],
  },
  {
    name: "consumers that catch up",
    given: (cluster, second) => {
      owned(cluster, 4, "m-7");
      cluster.progress("billing", { lagRecords: 20_000 - second * 100, lagMs: 600_000 - second * 500 });
    },
    seconds: 200,
  },
];

for (const { name, given, seconds = 60, problems = [] } of cases) {
  test(`${name}: ${problems.length === 0 ? "no problem" : problems.map(([kind]) => kind).join(", ")}`, () => {
    const cluster = new ObservedCluster();
    given(cluster, 0);
    const found = cluster.after(seconds, (second) => given(cluster, second));
    assert.deepEqual(
      found.map(({ kind }) => kind),
      problems.map(([kind]) => kind),
    );
    for (const [at, [, text]] of problems.entries()) assert.match(`${found[at]?.summary} → ${found[at]?.remedy}`, text);
  });
}

test("a broker that returns stays a problem until it has copied what it missed", () => {
  const cluster = new ObservedCluster();
  const kindsAfter = (seconds: number): string[] => cluster.after(seconds).map(({ kind }) => kind);
  cluster.kill(2);
  cluster.report(1, { followers: [{ nodeId: 2, incomplete: 4 }] });
  assert.deepEqual(kindsAfter(3), ["BROKER_DOWN"]);
  cluster.view.setAlive(2, true);
  assert.deepEqual([kindsAfter(1), kindsAfter(3)], [["REPLICAS_INCOMPLETE"], ["REPLICAS_INCOMPLETE"]]);
  cluster.report(1, { followers: [] });
  assert.deepEqual(kindsAfter(1), []);
});

for (const [change, partitionMib, command] of [
  [{ diskFullInMs: 38 * 60_000 }, 1_000, "update orders --retention-size 870MiB`"],
  [{ diskFullInMs: 38 * 60_000 }, 100, "update orders --retention-size 50MiB --segment-size 50MiB`"],
  [{ refusesRecords: true }, 50_000, "update orders --retention-size 24GiB`"],
  [{ refusesRecords: true }, 100, "trim orders --before latest`"],
] as const) {
  test(`partitions of ${partitionMib} MiB on a disk with ${JSON.stringify(change)} are named within 25 seconds, with a command that helps`, () => {
    const cluster = new ObservedCluster();
    Object.assign(cluster.view.topic("orders")?.settings ?? {}, { segmentBytes: 128 * 2 ** 20 });
    const [problem] = cluster.after(25, (second) => {
      const bytes = (6 * partitionMib * 2 ** 20 * second) / 25;
      const topics = [{ ...sized("orders", bytes), leaders: 2, ledBytes: bytes / 3 }];
      for (const id of [1, 2, 3]) cluster.report(id, { topics });
      cluster.report(1, { ...change, diskBytes: 500 * GB, diskFreeBytes: 500 * GB - bytes });
    });
    assert.equal(problem?.topic, "orders");
    assert.ok(problem.remedy.includes(command), problem.remedy);
  });
}

test("the remedy for a disk names no retention for a topic that is only compacted", () => {
  for (const change of [{ diskFullInMs: 38 * 60_000 }, { refusesRecords: true }]) {
    const cluster = new ObservedCluster();
    Object.assign(cluster.view.topic("orders")?.settings ?? {}, { cleanup: "compact" });
    const [problem] = cluster.after(25, (second) =>
      cluster.report(1, {
        ...change,
        topics: [sized("orders", second * GB)],
        diskBytes: 500 * GB,
        diskFreeBytes: (500 - second) * GB,
      }),
    );
    assert.equal(problem?.topic, "orders");
    assert.doesNotMatch(problem.remedy, /--retention-size/);
  }
});

test("a problem that is over ends in time although the clock was set back", () => {
  const cluster = new ObservedCluster();
  cluster.report(3, { eventLoopDelayMs: 300 });
  assert.equal(cluster.after(30).length, 1);
  cluster.report(3, { eventLoopDelayMs: 10 });
  cluster.nowMs -= HOUR_MS;
  assert.deepEqual(cluster.after(15), []);
});

test("a missed report does not end the problems that the broker has reported", () => {
  const cluster = new ObservedCluster();
  owned(cluster, 4, "m-7");
  const [before] = cluster.after(60, (second) => stalled(cluster, second));
  assert.equal(before?.kind, "GROUP_STUCK");
  cluster.silent.set(1, cluster.nowMs + 1_000);
  cluster.after(1);
  cluster.silent.delete(1);
  assert.deepEqual(
    cluster.after(1).map(({ kind, sinceMs }) => [kind, sinceMs]),
    [["GROUP_STUCK", before?.sinceMs]],
  );
});

test("problems end with their cause, and the most urgent one comes first", () => {
  const cluster = new ObservedCluster();
  cluster.report(3, { eventLoopDelayMs: 300 });
  const [slow] = cluster.after(30);
  cluster.kill(2);
  const both = cluster.after(2);
  assert.deepEqual(
    both.map(({ kind }) => kind),
    ["BROKER_DOWN", "BROKER_SLOW"],
  );
  assert.deepEqual([both[0]?.sinceMs, both[1]?.sinceMs], [cluster.nowMs - 1_000, slow?.sinceMs]);
  cluster.view.setAlive(2, true);
  cluster.report(3, { eventLoopDelayMs: 10 });
  assert.deepEqual(
    cluster.after(1).map(({ kind }) => kind),
    ["BROKER_SLOW"],
    "a broker that is slow again and again is one lasting problem",
  );
  assert.deepEqual(cluster.after(10), []);
});

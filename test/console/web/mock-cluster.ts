/**
 * A cluster with believable data, for tests and pictures of the console's page. All its values follow from the time, so
 * that charts and lists agree.
 */

import type {
  BrokerStatistics,
  GroupDescription,
  GroupStatistics,
  History,
  PartitionStatistics,
  Problem,
  TopicStatistics,
  Traffic,
} from "../../../src/client/index.ts";
import type { ClusterAnswer, FoundRecord, TopicAnswer, WholeRecord } from "../../../src/console/api/messages.ts";
import { MOCK_QUEUES } from "./mock-queues.ts";

export type Scenario = "busy" | "well" | "empty";

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const NODES = [1, 2, 3];
/** The broker that is down in the scenario `busy`. */
const DEAD = 3;

export const HOSTILE_VALUE = `<img src=x onerror="document.title='broken'"><script>document.title='broken'</script>`;
const LONG_TOPIC =
  "eu-west-1.payments.settlement.reconciliation-events.with-a-name-that-somebody-generated.v2.replayed-2026-12";

const TOPICS = [
  ["orders", 12, 21e6, 18_400],
  ["payments.authorized", 6, 8.4e6, 5_200],
  ["clickstream", 48, 17.5e6, 92_000],
  ["inventory.updates", 6, 1.3e6, 2_100],
  ["billing.invoices", 3, 240e3, 85],
  ["audit-log", 3, 96e3, 310],
  ["emails.outgoing", 3, 54e3, 41],
  [LONG_TOPIC, 24, 31e3, 12],
  ["search.index-requests", 6, 12e3, 9],
  ["dead-letters", 1, 0, 0],
] as const;
const QUIET_TOPICS = 290;

/** A wave between 0.7 and 1.3 that differs for each name. */
const wave = (name: string, ms: number): number => {
  const shift = [...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0);
  return 1 + 0.2 * Math.sin(ms / (11 * MINUTE_MS) + shift) + 0.1 * Math.sin(ms / (1.7 * MINUTE_MS) + 3 * shift);
};

const trafficOf = (name: string, bytes: number, records: number, nowMs: number): Traffic => {
  const factor = wave(name, nowMs);
  return {
    bytesIn: bytes * factor,
    recordsIn: records * factor,
    bytesOut: 2 * bytes * wave(`${name}+`, nowMs),
    recordsOut: 2 * records * factor,
  };
};

export class MockCluster {
  readonly #scenario: Scenario;
  readonly #now: () => number;
  readonly #startMs: number;

  constructor(scenario: Scenario, now: () => number) {
    this.#scenario = scenario;
    this.#now = now;
    this.#startMs = now();
  }

  get #isBusy(): boolean {
    return this.#scenario === "busy";
  }

  cluster(playground: boolean, httpAddresses: Readonly<Record<number, string>>): ClusterAnswer {
    const now = this.#now();
    const problems = this.#isBusy ? problemsAt(now) : [];
    const topics = this.topics();
    return {
      clusterId: "2f6c1f2e",
      playground,
      measuredMs: now,
      traffic:
        this.#scenario === "empty"
          ? { bytesIn: 0, bytesOut: 0, recordsIn: 0, recordsOut: 0 }
          : trafficOf("cluster", 48e6, 118_000, now),
      brokers: NODES.map((nodeId) => this.#broker(nodeId, httpAddresses[nodeId])),
      problems,
      movingPartitions: 0,
      problemCount: problems.length,
      topics: topics.length,
      partitions: topics.reduce((sum, { partitions }) => sum + partitions, 0),
      groups: this.groups().length,
      queues: MOCK_QUEUES.length,
      answeredBy: 1,
      servedBy: 2,
    };
  }

  #broker(nodeId: number, httpAddress: string | undefined): BrokerStatistics {
    const alive = !(this.#isBusy && nodeId === DEAD);
    const now = this.#now();
    const address = `10.0.0.${nodeId}:9600`;
    const unknown = {
      release: undefined,
      startedMs: undefined,
      traffic: undefined,
      leaders: undefined,
      replicas: undefined,
      logBytes: undefined,
    };
    const noResources = {
      diskBytes: undefined,
      diskFreeBytes: undefined,
      diskFullInMs: undefined,
      memoryBytes: undefined,
      cpu: undefined,
    };
    if (!alive)
      return {
        nodeId,
        address,
        alive,
        state: "active" as const,
        httpAddress,
        ...unknown,
        ...noResources,
        eventLoopDelayMs: undefined,
        syncMs: undefined,
        streams: undefined,
      };
    const isSlow = this.#isBusy && nodeId === 2;
    return {
      nodeId,
      address,
      alive,
      state: "active",
      httpAddress,
      release: "0.3.0",
      startedMs: now - 9 * DAY_MS,
      traffic: trafficOf(`broker-${nodeId}`, 16e6, 40_000, now),
      leaders: 140 + nodeId,
      replicas: 420,
      logBytes: 610e9,
      diskBytes: 1e12,
      diskFreeBytes: isSlow ? 122e9 : 390e9 + nodeId * 4e9,
      diskFullInMs: isSlow ? 9 * 60 * MINUTE_MS : undefined,
      memoryBytes: 412e6 + nodeId * 21e6,
      cpu: 0.34 + nodeId / 50,
      eventLoopDelayMs: 3.1 + nodeId / 5,
      syncMs: isSlow ? 184 : 2.4 + nodeId / 4,
      streams: 38 + nodeId,
    };
  }

  topics(): TopicStatistics[] {
    if (this.#scenario === "empty") return [];
    const quiet = Array.from(
      { length: QUIET_TOPICS },
      (_, index) => [`tenant-${String(index).padStart(4, "0")}.events`, 3, 900, 2] as const,
    );
    return [...TOPICS, ...quiet].map(([topic, partitions, bytes, records], index) => ({
      topic,
      partitions,
      replicas: 3,
      writeQuorum: 2,
      readQuorum: 2,
      traffic: this.#isBusy && index === 4 ? undefined : trafficOf(topic, bytes, records, this.#now()),
      logBytes: bytes * (topic === "clickstream" ? 30_000 : 20_000),
      diskBytes: bytes * (topic === "clickstream" ? 90_000 : 60_000),
      leaderlessPartitions: this.#isBusy && index === 0 ? 2 : 0,
      underReplicatedPartitions: this.#isBusy && index < 8 ? partitions : 0,
    }));
  }

  topic(name: string): TopicAnswer | undefined {
    const found = this.topics().find(({ topic }) => topic === name);
    if (found === undefined) return undefined;
    const partitions = Array.from({ length: found.partitions }, (_, partition) => this.#partition(found, partition));
    return {
      topic: {
        name,
        topicId: "9d0c",
        partitions: found.partitions,
        replicas: found.replicas,
        writeQuorum: found.writeQuorum,
        readQuorum: found.readQuorum,
        settings: { retentionMs: 7 * DAY_MS, retentionBytes: 0, flush: "batch" },
        createdMs: this.#now() - 200 * DAY_MS,
        version: 3,
        partitionStates: [],
      },
      partitions,
    };
  }

  #partition(
    { topic, partitions, traffic, logBytes = 0, leaderlessPartitions }: TopicStatistics,
    partition: number,
  ): PartitionStatistics {
    const hasLeader = partition >= leaderlessPartitions;
    const share = (value = 0): number => value / partitions;
    const rates = traffic && {
      bytesIn: share(traffic.bytesIn),
      bytesOut: share(traffic.bytesOut),
      recordsIn: share(traffic.recordsIn),
      recordsOut: share(traffic.recordsOut),
    };
    return {
      partition,
      leaderNodeId: hasLeader ? 1 + (partition % 2) : undefined,
      replicaNodeIds: [1 + (partition % 3), 1 + ((partition + 1) % 3), 1 + ((partition + 2) % 3)],
      traffic: hasLeader ? rates : undefined,
      logBytes: hasLeader ? logBytes / partitions : undefined,
      earliest: hasLeader ? 1_204_551 : undefined,
      latest: hasLeader ? 48_204_551 + partition * 1_043 + topic.length : undefined,
      incompleteNodeIds: this.#isBusy ? [DEAD] : [],
    };
  }

  groups(): GroupStatistics[] {
    if (this.#scenario === "empty") return [];
    const now = this.#now();
    const known = { members: 3, topics: ["orders"], recordsPerSecond: 1_840, stalled: undefined };
    const well: GroupStatistics[] = [
      { group: "warehouse", ...known, lagRecords: 0, lagMs: 0, lagGrowth: 0 },
      {
        group: "analytics-nightly",
        ...known,
        topics: ["clickstream", "orders", "payments.authorized"],
        lagRecords: 1_204,
        lagMs: 420,
        lagGrowth: 0.1,
      },
      { group: "search-indexer", ...known, members: 6, lagRecords: 88, lagMs: 61, lagGrowth: -0.2 },
    ];
    if (!this.#isBusy) return well;
    return [
      {
        group: "billing",
        ...known,
        topics: ["orders", "billing.invoices"],
        lagRecords: 184_220,
        lagMs: 12 * MINUTE_MS,
        lagGrowth: 310,
        recordsPerSecond: 20,
        stalled: {
          topic: "orders",
          partition: 7,
          offset: 48_018_113,
          sinceMs: now - 12 * MINUTE_MS,
          memberId: "m-7f",
          clientId: "billing-worker-2",
        },
      },
      { group: "fraud-detection", ...known, lagRecords: 61_400, lagMs: 3.2 * MINUTE_MS, lagGrowth: 46 },
      { group: "recommendations", ...known, lagRecords: 902_114, lagMs: 95 * MINUTE_MS, lagGrowth: -640 },
      {
        group: "old-reports",
        ...known,
        members: 0,
        lagRecords: undefined,
        lagMs: undefined,
        lagGrowth: undefined,
        recordsPerSecond: 0,
        stalled: {
          topic: "orders",
          partition: 3,
          offset: 48_018_113,
          sinceMs: now - 12 * MINUTE_MS,
          memberId: undefined,
          clientId: undefined,
        },
      },
      ...well,
    ];
  }

  group(name: string): GroupDescription | undefined {
    const found = this.groups().find(({ group }) => group === name);
    if (found === undefined) return undefined;
    const owners = Array.from({ length: found.members }, (_, index) => `member-${index + 1}`);
    const now = this.#now();
    return {
      name,
      state: found.members === 0 ? "empty" : "stable",
      members: found.members,
      topics: found.topics,
      coordinator: 1,
      strategy: undefined,
      memberList: owners.map((memberId, index) => ({
        memberId,
        instance: undefined,
        clientId: `${name}-worker-${index + 1}`,
        address: `10.0.3.${11 + index}:51822`,
        topics: found.topics,
        pattern: "",
        sessionTimeoutMs: 10_000,
        silentMs: 900 + index * 210,
        partitions: 4,
      })),
      partitions: Array.from({ length: 12 }, (_, partition) => {
        const isStalled = found.stalled?.partition === partition;
        const lag = isStalled ? 181_000 : found.lagRecords === 0 ? 0 : 290 + partition;
        return {
          topic: "orders",
          partition,
          owner: owners[partition % Math.max(1, owners.length)],
          next: undefined,
          generation: 4,
          committed: isStalled ? 48_018_113 : 48_199_000 + partition,
          committedMs: isStalled ? now - 12 * MINUTE_MS : now - 800,
          earliest: 1_204_551,
          latest: 48_199_000 + partition + lag,
          lag,
          lagMs: isStalled ? 12 * MINUTE_MS : lag === 0 ? 0 : 160 + partition * 12,
          recordsPerSecond: isStalled ? 0 : 150,
          error: undefined,
        };
      }),
    };
  }

  history(subject: URLSearchParams): History {
    const durationMs = Number(subject.get("durationMs") ?? 60 * MINUTE_MS);
    const stepMs = durationMs > 60 * MINUTE_MS ? 5 * MINUTE_MS : 10_000;
    const startMs = Math.floor(this.#now() / stepMs) * stepMs - durationMs;
    const name = subject.get("topic") ?? subject.get("group") ?? `broker-${subject.get("nodeId")}`;
    const series = (scale: number, of: string): number[] =>
      Array.from(
        { length: durationMs / stepMs },
        (_, index) => scale * wave(name + of, startMs + index * stepMs) * (0.97 + 0.06 * ((index * 7919) % 10) * 0.1),
      );
    const [bytes, records] = subject.has("cluster")
      ? [48e6, 118_000]
      : subject.has("topic")
        ? [21e6, 18_400]
        : [16e6, 40_000];
    const isSlow = this.#isBusy && subject.get("nodeId") === "2";
    const isDead = this.#isBusy && subject.get("nodeId") === String(DEAD);
    const lag = Array.from(
      { length: durationMs / stepMs },
      (_, index) => Math.max(0, index - 0.8 * (durationMs / stepMs)) * stepMs,
    );
    if (this.#scenario === "empty" || isDead) return { startMs, stepMs, series: {} };
    return {
      startMs,
      stepMs,
      series: {
        bytes_in: series(bytes, "in"),
        bytes_out: series(2 * bytes, "out"),
        records_in: series(records, "in"),
        records_out: series(2 * records, "out"),
        done: series(0.9 * records, "done"),
        failed: series(0.1 * records, "failed"),
        lag_ms: lag,
        lag_records: lag.map((ms) => ms * 0.25),
        sync_ms: series(isSlow ? 160 : 2.6, "sync"),
        event_loop_delay_ms: series(3.2, "loop"),
        cpu: series(0.35, "cpu"),
        memory_bytes: series(430e6, "memory"),
        disk_free_bytes: series(390e9, "disk"),
      },
    };
  }

  /** The record at a place, made of its offset. */
  record(partition: number, offset: number): WholeRecord {
    const text = (preview: string, kind: "text" | "json" = "text") => ({
      kind,
      preview,
      bytes: Buffer.byteLength(preview),
    });
    const order = `{"orderId":9007199254740993${offset % 100},"2":"second","1":"first","total":${offset % 90}.10,"currency":"EUR","customer":{"id":"c-${offset % 97}","name":"Zoë Müller","tags":["new","newsletter"]},"items":[{"sku":"A-1","count":2},{"sku":"B-77","count":1}],"note":null}`;
    const values = [
      text(order, "json"),
      text(order, "json"),
      text(HOSTILE_VALUE),
      text(order, "json"),
      {
        kind: "binary" as const,
        preview: "0a1f8b0800000000000003cb48cdc9c95728cf2fca49010085114a0d0b000000",
        bytes: 32,
      },
      text(`plain text, as a shell sends it, number ${offset}`),
      text(order, "json"),
      { kind: "none" as const, preview: "", bytes: 0 },
      { kind: "text" as const, preview: "a long value ".repeat(78), bytes: 4_200_000 },
    ];
    return {
      partition,
      offset,
      timestampMs: this.#startMs - (48_204_551 - offset) * 37,
      key: text(values[offset % values.length]?.preview === HOSTILE_VALUE ? HOSTILE_VALUE : `c-${offset % 97}`),
      value: values[offset % values.length] ?? text(order),
      headers: [
        { name: "traceparent", value: text("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01") },
        { name: "source", value: text("checkout") },
      ],
    };
  }

  /** The newest records, without the first `skipped` of them. */
  records(partition: number | undefined, count: number, skipped = 0): FoundRecord[] {
    return Array.from({ length: count }, (_, index) =>
      this.record(partition ?? (index * 5) % 12, 48_204_550 - skipped - index),
    );
  }
}

const problemsAt = (now: number): Problem[] => {
  const none = { nodeId: undefined, topic: undefined, group: undefined };
  return [
    {
      ...none,
      kind: "LEADERLESS_PARTITIONS",
      severity: "critical",
      summary: "2 partitions of orders have no leader and accept no records",
      remedy: "Start broker 3, which has the missing replicas",
      sinceMs: now - 3.2 * MINUTE_MS,
      topic: "orders",
    },
    {
      ...none,
      kind: "BROKER_DOWN",
      severity: "critical",
      summary: "Broker 3 (10.0.0.3:9600) is down",
      remedy: "Look into its log, and start it again",
      sinceMs: now - 3.3 * MINUTE_MS,
      nodeId: 3,
    },
    {
      ...none,
      kind: "GROUP_STALLED",
      severity: "warning",
      summary: "billing has been stuck on a record of orders for 12 min",
      remedy: "Look at the record at offset 48018113 of partition 7, and into the log of billing-worker-2",
      sinceMs: now - 12 * MINUTE_MS,
      group: "billing",
    },
    {
      ...none,
      kind: "DISK_FULL_SOON",
      severity: "warning",
      summary: "The disk of broker 2 will be full in 9 h",
      remedy: "Shorten the retention of clickstream, which grows fastest, or add disk space",
      sinceMs: now - 41 * MINUTE_MS,
      nodeId: 2,
    },
  ];
};

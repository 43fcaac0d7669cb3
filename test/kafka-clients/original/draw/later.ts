/** What happens without a request: retention, compaction, and the timeouts of sessions, transactions and locks. */
import { role, type Step } from "../step.ts";
import { type Drawer, GROUP, TOPIC } from "./drawer.ts";
import { joinGroup, syncGroup } from "./groups.ts";
import { recordPlans } from "./records.ts";
import { configureShares, joinShareGroup, shareFetch } from "./shares.ts";
import { describeTransaction, transactor } from "./transactions.ts";

const NEVER = 1_000_000;

export const laterSteps = (d: Drawer): Step[] => d.dice.of(retention, compaction, session, transaction, lock)(d);

function retention(d: Drawer): Step[] {
  const batches = Array.from({ length: 1 + d.dice.below(3) }, () => recordPlans(d));
  const end = batches.flat().length;
  const configs = [{ name: "retention.ms", value: d.dice.of("0", "1000"), configOperation: 0 }];
  return [
    d.createTopic(d.dice.oneIn(3) ? { "cleanup.policy": "delete" } : {}),
    ...batches.map((batch) => d.produce({ batch })),
    d.step("IncrementalAlterConfigs", { resources: [{ resourceType: 2, resourceName: TOPIC, configs }] }),
    d.listOffsets(-2, {}, { awaits: `"offset":${end},` }),
    d.fetch(0),
    d.fetch(end),
    d.listOffsets(d.dice.of(0, -1, -3), {}, { min: 7 }),
  ];
}

/** The last record is newer by more than `segment.ms`, so that Kafka closes the segment before it. */
function compaction(d: Drawer): Step[] {
  const record = (index: number) => ({ key: `k${d.dice.below(3)}`, value: d.mostly(4, `v${index}`, null) });
  const batches = [0, 1, 2].map((index) => [record(2 * index), record(2 * index + 1)]);
  const first = { key: batches[0]?.[0]?.key ?? "", value: "first" };
  const packing = d.dice.of("none", "gzip", "lz4");
  const configs = { "cleanup.policy": "compact", "segment.ms": 1_000, "min.cleanable.dirty.ratio": 0 };
  return [
    d.createTopic(configs),
    d.produce({ batch: [first, ...batches.flat()], packing }),
    d.produce({ batch: [{ key: "last", value: "", timestampMs: role("time", 0, 10_000) }] }),
    d.fetch(0, {}, { endOffset: 7, awaits: `"records":[{"offset":${firstKept([first, ...batches.flat()])},` }),
    d.listOffsets(d.dice.of(-2, 0, -1)),
  ];
}

const firstKept = (records: readonly { key: string }[]): number =>
  records.findIndex(({ key }, index) => records.findLastIndex((each) => each.key === key) === index);

function session(d: Drawer): Step[] {
  const to = { key: GROUP, keyType: 0 };
  const member = { groupId: GROUP, memberId: role("m0.member", ""), generationId: role("m0.generation", 0) };
  return [
    joinGroup(d, "m0", { sessionTimeoutMs: 3_000 }, d.versionOf("JoinGroup", 0, 3)),
    syncGroup(d, "m0"),
    d.step("DescribeGroups", { groups: [GROUP] }, { to, awaits: '"members":[]' }),
    d.step("Heartbeat", member, { to, client: "m0" }),
  ];
}

function transaction(d: Drawer): Step[] {
  const producer = transactor(d, d.dice.oneIn(2), "p0", NEVER);
  const { producerId, producerEpoch } = producer.ids();
  return [
    d.createTopic(),
    producer.init({ transactionTimeoutMs: 3_000 }),
    ...producer.add(0),
    producer.produce(0),
    describeTransaction(d, { awaits: '"CompleteAbort"' }),
    d.fetch(0, { isolationLevel: 1 } as object),
    ...d.many(2, [
      [1, () => producer.produce(0)],
      [2, () => producer.end(d.dice.oneIn(2))],
      [1, () => producer.init({ producerId, producerEpoch })],
    ]),
  ];
}

function lock(d: Drawer): Step[] {
  return [
    d.createTopic({}, TOPIC, 1),
    configureShares(d, { "share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": 2_000 }),
    ...joinShareGroup(d, "m0"),
    d.produce({ batch: recordPlans(d) }),
    shareFetch(d, "m0", [], { awaits: '"deliveryCount":1' }),
    shareFetch(d, "m0", [], { awaits: '"deliveryCount":2' }),
  ];
}

/** The clients that read the compacted topic. Each returns true when it has done its last check after the faults. */

import { type ReceivedRecord, type Table, text } from "../../../../src/client/index.ts";
import { replacedOffsets } from "../../checkers/compaction/check-compaction.ts";
import { entryOf, isTombstone, keyOf, type SeenRecord } from "../../checkers/compaction/keyed-history.ts";
import { Violation } from "../../checkers/violation.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import { endsAtDamage } from "../tiers/ends-at-damage.ts";
import { KEYED, KEYED_GROUP } from "./compaction-plan.ts";
import { drawWrite, type KeyedContext } from "./keyed-writers.ts";

const PAUSE_MS_MAX = 2_000;
const WAIT = { timeoutMs: 5_000 };

const seen = ({ offset, key, valueBytes }: ReceivedRecord<string>): SeenRecord => ({
  offset,
  entry: entryOf(key, valueBytes?.toString()),
});

/**
 * Opens a table, compares it with the acknowledged writes from time to time, writes through it, and stops its process
 * for longer than tombstones stay.
 */
export async function keepTable(life: ClientLife, context: KeyedContext): Promise<boolean> {
  const includes = context.observer.acknowledgedEnds;
  const table = await life.quire.topic(KEYED, { serializer: text }).table(WAIT);
  const hasEnded = endsAtDamage(table, (thrown) => life.process.handleUncaught(thrown));
  try {
    return await useTable(life, context, table, { opened: includes, hasEnded });
  } finally {
    await table.close();
  }
}

async function useTable(
  life: ClientLife,
  context: KeyedContext,
  table: Table<string>,
  { opened, hasEnded }: { readonly opened: readonly number[]; readonly hasEnded: () => boolean },
): Promise<boolean> {
  const { client, random, plan, observer, isQuiet, areFaultsOver } = context;
  const { process } = life;
  const entries = followChanges(table);
  for (let includes = opened; ;) {
    if (entries.size !== table.size || [...table].some(([key, value]) => entries.get(key) !== entryOf(key, value))) {
      const [expected, actual] = [JSON.stringify([...table]), [...entries.values()].join(" ")];
      throw new Violation({
        invariant: "the events of a table add up to its content",
        subject: client,
        expected,
        actual,
        evidence: [],
      });
    }
    observer.viewed({ reader: client, includes, entries: new Map(entries) });
    if (!life.isOn() || (!areFaultsOver() && random.oneIn(15))) return false;
    if (!areFaultsOver() && random.oneIn(6)) {
      process.world.after(0, "table pause", () => process.pause());
      process.world.after(random.between(0, 3 * plan.tombstoneRetentionMs + 5_000), "resume", () => process.resume());
    }
    await life.pause(random.between(0, PAUSE_MS_MAX));
    if (!areFaultsOver() && random.oneIn(3)) {
      const { key, value } = drawWrite(context);
      await (value === undefined ? table.delete(key, WAIT) : table.set(key, value, WAIT)).catch(ignoreRefusal);
    }
    const isLast = isQuiet();
    const asked = isLast ? observer.ends : observer.acknowledgedEnds;
    while ((await table.sync(WAIT).then(() => true, ignoreRefusal)) !== true) {
      await life.pause(100);
      if (!life.isOn() || hasEnded()) return false;
    }
    includes = asked;
    if (!isLast) continue;
    observer.viewed({ reader: client, includes, entries: new Map(entries) });
    return true;
  }
}

function followChanges(table: Table<string>): ReadonlyMap<string, string> {
  const entries = new Map<string, string>();
  table.onChange(
    ({ kind, key, value }) => (kind === "set" ? entries.set(key, entryOf(key, value)) : entries.delete(key)),
    { existing: true },
  );
  return entries;
}

/** Reads from a random offset, which may lie in a gap, to a random one or to the end. */
export async function readRange(life: ClientLife, context: KeyedContext): Promise<boolean> {
  const { random, plan, observer } = context;
  await life.pause(random.between(0, PAUSE_MS_MAX));
  const partition = random.below(plan.topic.partitions);
  const end = observer.acknowledgedEnds[partition] ?? 0;
  const starts = await life.quire.topic(KEYED).offsets("earliest", { partitions: [partition] });
  const start = Math.min(end, starts.get(partition) ?? 0);
  const from = random.oneIn(3) ? start : start + random.below(end - start + 1);
  await readPartition(life, context, {
    partition,
    from,
    to: random.oneIn(2) ? end : from + random.below(end - from + 1),
  });
  return context.isQuiet();
}

async function readPartition(
  life: ClientLife,
  { client, observer }: KeyedContext,
  range: { partition: number; from: number; to: number },
): Promise<SeenRecord[]> {
  const { partition, from, to } = range;
  const records: SeenRecord[] = [];
  const reader = life.quire
    .topic(KEYED, { serializer: text })
    .read({ partitions: [partition], from: { offset: from }, to: { offset: to } });
  for await (const record of reader) records.push(seen(record));
  observer.read({ reader: client, partition, from, to, records });
  return records;
}

/** Consumes in a group. After the faults, its lag must become 0. */
export async function consumeKeys(
  life: ClientLife,
  { client, random, observer, isQuiet }: KeyedContext,
): Promise<boolean> {
  const next = new Map<number, number>();
  const handler = (record: ReceivedRecord<string>): void => {
    const { partition, offset } = record;
    // After it has lost a partition, a member begins at the committed offset again.
    observer.read({
      reader: client,
      partition,
      from: Math.min(offset, next.get(partition) ?? offset),
      to: offset + 1,
      records: [seen(record)],
    });
    next.set(partition, offset + 1);
  };
  const consumer = await life.quire
    .topic(KEYED, { serializer: text })
    .consume(KEYED_GROUP, handler, { sessionTimeoutMs: 3_000 });
  consumer.done.catch(ignoreRefusal);
  try {
    await life.pause(random.between(500, 4 * PAUSE_MS_MAX));
    if (isQuiet()) return (await life.quire.groups().describe(KEYED_GROUP)).partitions.every(({ lag }) => lag === 0);
  } finally {
    await consumer.close({ timeoutMs: 1_000 });
  }
  await life.pause(random.oneIn(2) ? random.between(0, 5 * PAUSE_MS_MAX) : 0);
  return false;
}

/**
 * After the faults, reads every replica from its start until compaction has done its work there, and compares the
 * result with the last writes.
 */
export async function readAllReplicas(life: ClientLife, context: KeyedContext): Promise<boolean> {
  const { client, observer, isQuiet } = context;
  await life.pause(PAUSE_MS_MAX);
  if (!isQuiet()) return false;
  const topic = life.quire.topic(KEYED);
  const partitions = await topic.partitions();
  for (let replica = 0; replica < Math.max(...partitions.map(({ replicas }) => replicas.length)); replica++) {
    const entries = new Map<string, string>();
    const includes = observer.ends;
    observer.removed = 0;
    for (const { partition, replicas } of partitions) {
      await topic.transferLeader(partition, replicas[replica % replicas.length] ?? 0).catch(ignoreRefusal);
      const from = (await topic.offsets("earliest", { partitions: [partition] })).get(partition) ?? 0;
      const records = await readPartition(life, context, {
        partition,
        from,
        to: Math.max(from, includes[partition] ?? 0),
      });
      const offsets = new Set(records.map(({ offset }) => offset));
      const replaced = replacedOffsets(observer.logs.get(partition) ?? []);
      const removed = replaced.filter((offset) => !offsets.has(offset)).length;
      if (removed < replaced.length) return false;
      observer.removed += removed;
      for (const [key, entry] of new Map(records.map(({ entry }) => [keyOf(entry), entry])))
        if (!isTombstone(entry)) entries.set(key, entry);
    }
    // A write whose outcome was unknown may have arrived meanwhile, and replaced a record before the ends.
    if (observer.ends.join() !== includes.join()) return false;
    observer.viewed({ reader: `${client} of replica ${replica + 1}`, includes, entries });
  }
  return true;
}

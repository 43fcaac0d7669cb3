/** Stores records in the companion of their topic, and recalls them. */

import { hash } from "node:crypto";
import { ownCall } from "../../../../base/call-context.ts";
import { queueLimits } from "../../../../base/limits.ts";
import { NO_JOB_OPTIONS } from "../../../../base/queues/job-options.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { companionOf, isCompanionGroup } from "../../../../base/topics/companion-topic.ts";
import { distributeRecords } from "../../../../server/routing/append.ts";
import { onTopic } from "../../../../server/routing/needs.ts";
import type { PlainRecord, WrittenRecords } from "../../../../server/routing/plain-record.ts";
import { allAnswered, askPartitions } from "../../../../server/routing/queues/ask-partitions.ts";
import { write } from "../../../../server/routing/streams/write.ts";
import { findTopic } from "../../../../server/routing/topics.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { RocketmqRouting } from "../rocketmq-routing.ts";
import { checkFits, heldRecordOf, type PlacedRecord } from "./held-record.ts";

/** Covers the retries of a request, and differences between the clocks of brokers. */
const MARGIN_MS = 30_000;

interface LaterAppend {
  readonly topic: string;
  /** Default: the key or the id chooses it. */
  readonly partition?: number | undefined;
  readonly record: PlainRecord;
  readonly dueMs: number;
  /** A further record with this id is dropped, whatever its partition. */
  readonly id: string;
  /** The time for which that applies. Default: until shortly after `dueMs`. */
  readonly deduplicateMs?: number;
}

interface HeldRecord {
  /** The partition of the target. */
  readonly partition: number;
  /** The offset in the companion. After a repetition, that of the first record. */
  readonly offset: number;
  readonly jobId: string;
  readonly isRepetition: boolean;
}

/**
 * Resolves when the record is stored. It is appended to the topic exactly once, at `dueMs` or later.
 *
 * @throws QuireError like `hold`
 */
export async function appendLater(
  routing: RocketmqRouting,
  { topic, partition, record, dueMs, id, deduplicateMs }: LaterAppend,
  call: SessionCall,
): Promise<HeldRecord> {
  const jobId = hash("sha256", id, "base64url").slice(0, 27);
  const untilDueMs = Math.max(0, Math.ceil(dueMs - routing.time.now().latestMs));
  const job = {
    ...NO_JOB_OPTIONS,
    jobId,
    deliverAtMs: Math.ceil(dueMs),
    deduplicateMs: deduplicateMs ?? Math.min(untilDueMs + MARGIN_MS, queueLimits.delayMs),
  };
  const { partitions, baseOffset, duplicates } = await hold(routing, topic, [{ ...record, job }], call, partition);
  const originalOffset = duplicates?.[0]?.originalOffset;
  const offset = originalOffset ?? baseOffset;
  return { partition: partitions[0] as number, offset, jobId, isRepetition: originalOffset !== undefined };
}

/**
 * Stores jobs with an id and a due time in one batch, and returns their partitions in the target. The caller needs only
 * `write` on the target, and its quotas are charged.
 *
 * @throws QuireError the errors of `write`, `checkFits` and `Companions.ensure`
 */
export async function hold(
  routing: RocketmqRouting,
  topic: string,
  records: readonly PlainRecord[],
  call: SessionCall,
  partition?: number,
): Promise<WrittenRecords & { readonly partitions: readonly number[] }> {
  const { view } = routing;
  let placed: PlacedRecord[];
  try {
    // The usual write is queued before this function returns, so that `writeBacklog` counts it.
    const admitted = call.require([onTopic("write", topic)]);
    if (admitted !== undefined) await admitted;
    const target = (view.ready ? view.topic(topic) : undefined) ?? (await findTopic(routing, topic, call));
    placed = place(routing, topic, records, partition);
    for (const each of placed) checkFits(routing, target, each);
    const created = routing.companions.ensure(target);
    if (created !== undefined) await created;
    if (view.topic(topic)?.topicId !== target.topicId) throw topicNotFound(topic);
  } catch (thrown) {
    await call.turn({ requestsPerSecond: 1 });
    throw thrown;
  }
  const name = companionOf(topic);
  // The permission on the target may be an implied one.
  const permitted = { ...call, require: () => undefined };
  const options = { partition: 0, topicId: view.topic(name)?.topicId };
  const parts = await write(routing, name, placed.map(heldRecordOf), permitted, options);
  const written = allAnswered(parts.map(({ outcome }) => outcome))[0] as WrittenRecords;
  call.subscriptions?.wrote(topic, records.length);
  return { ...written, partitions: placed.map((each) => each.partition) };
}

function place(routing: RocketmqRouting, topic: string, records: readonly PlainRecord[], chosen: number | undefined) {
  const partitions = records.map(() => chosen ?? 0);
  for (const { partition, positions } of chosen === undefined ? distributeRecords(routing, topic, records) : [])
    for (const position of positions) partitions[position] = partition;
  return records.map((record, at) => ({ partition: partitions[at] as number, record }));
}

/** Writes the record of a recall. @throws QuireError INVALID_FIELD if it is too late; the errors of `write` */
export async function recallHeld(
  routing: RocketmqRouting,
  topic: string,
  recall: PlainRecord,
  call: SessionCall,
): Promise<void> {
  // The rules of the topic decide on its companion.
  const parts = await write(routing, companionOf(topic), [recall], call, { partition: 0 });
  allAnswered(parts.map(({ outcome }) => outcome));
}

/** Returns the due time of the record at an offset of the companion; undefined if it no longer waits for it. */
export async function dueTimeOf(
  routing: RocketmqRouting,
  target: string,
  offset: number,
  call: SessionCall,
): Promise<number | undefined> {
  const topic = companionOf(target);
  const group = routing.queues.view.groupsOf(topic).find(isCompanionGroup);
  if (group === undefined) return undefined;
  const request = { kind: "inspect", topic, group: group.id, partition: 0, offset } as const;
  const [found] = allAnswered(await askPartitions(routing, [request], ownCall(call.remainingMs, call.signal)));
  return found?.state === "delayed" ? found.job.timeMs : undefined;
}

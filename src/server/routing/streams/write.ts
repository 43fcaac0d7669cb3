/** Writes records for a client of any protocol, through whichever broker the client is connected to. */

import { QuireError, toQuireError } from "../../../base/errors.ts";
import { writeLimits } from "../../../base/limits.ts";
import { checkTopicName } from "../../../base/names.ts";
import { onAbort } from "../../../base/on-abort.ts";
import { metadataNotRead, partitionNotFound, stranded, topicNotFound } from "../../../base/refusals.ts";
import { compactionOf } from "../../../base/topics/cleanup.ts";
import { isLarge } from "../../../base/topics/size-limits.ts";
import type { TopicInfo } from "../../../core/cluster/view.ts";
import { bytesOfRecords } from "../../security/quotas/bytes-of-records.ts";
import type { SessionCall } from "../../security/session-call.ts";
import { distributeRecords, randomPartition } from "../append.ts";
import { awaitView } from "../await-view.ts";
import { checkRecords, encodeBatches, invalidField, type PlainBatch, sizeLimitsFor } from "../encode-batch.ts";
import type { PartitionRecords, PlainRecord, WrittenRecords } from "../plain-record.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";
import { PendingWrite, queuedPart } from "./write/pending-write.ts";
import { encodedPart } from "./write/shared-batch.ts";
import { type ChainLink, earlierWriteFailed, type WriteChain } from "./write/write-chain.ts";

export interface WriteOptions {
  /** Refuses the records with TOPIC_NOT_FOUND if the topic has another id when their turn comes. */
  readonly topicId?: string | undefined;
  /** Default: the keys choose the partitions, as in `partitionRecords`. */
  readonly partition?: number | undefined;
  /**
   * Refuses the records if an earlier write of the chain has failed. All writes of a chain must have the same signal.
   */
  readonly chain?: WriteChain | undefined;
  /**
   * Whether the records that exceed the length of an AMQP queue form a part of their own, with QUEUE_FULL. By default,
   * the others are refused with them.
   */
  readonly mayOverflow?: boolean | undefined;
  /**
   * For clients that spread single records over all partitions. While the topic is busy, the records wait briefly for
   * its other partitions, and are sent together with theirs. Records without a key that are sent together share a
   * partition, and thus an entry.
   */
  readonly sharesRounds?: boolean | undefined;
  /**
   * Whether the wait for a leader ends early on a broker that is stranded. Only for clients that learn of the failure,
   * and can send the records to another broker.
   */
  readonly endsIfStranded?: boolean | undefined;
  /** Whether the caller counts the stored records in the log of its client. By default, this function does. */
  readonly isCountedByCaller?: boolean | undefined;
}

/**
 * The records of a write that belong to one partition, and their common outcome. During a growth, records with keys can
 * end in more partitions than the view had at the call.
 */
export interface WrittenPart {
  readonly partition: number;
  /** The positions of the records in the write. */
  readonly positions: readonly number[];
  /**
   * After WRITE_OUTCOME_UNKNOWN, the records may be written, but not after those of a later write. After any other
   * error, they are not written.
   */
  readonly outcome: WrittenRecords | QuireError;
}

interface Write {
  readonly routing: Routing;
  readonly topic: string;
  readonly topicId: string | undefined;
  readonly records: readonly PlainRecord[];
  readonly call: SessionCall;
  readonly partition: number | undefined;
  readonly link: ChainLink | undefined;
  readonly mayOverflow: boolean | undefined;
  readonly sharesRounds: boolean | undefined;
  readonly endsIfStranded: boolean | undefined;
  readonly resolve: (parts: readonly WrittenPart[]) => void;
}

/**
 * Charges the caller's quotas, checks its permission, and writes the records once, also through changes of their
 * leaders. Writes whose calls have the same `signal`, as those of one session or stream do, reach each partition in
 * their order. Queued records are written even if their call ends, unless the queues exceed their memory then. Ask
 * `writeBacklog` after each write.
 *
 * Resolves when all partitions have an outcome: at most `writeLimits.timeoutMs` after the records were queued, or at
 * the call's deadline.
 *
 * @throws QuireError if the write is refused as a whole; no record is written then
 */
export function write(
  routing: Routing,
  topic: string,
  records: readonly PlainRecord[],
  call: SessionCall,
  { topicId, partition, chain, mayOverflow, sharesRounds, endsIfStranded, isCountedByCaller }: WriteOptions = {},
): Promise<readonly WrittenPart[]> {
  return new Promise((answer, reject) => {
    const log = isCountedByCaller ? undefined : call.subscriptions;
    const resolve = (parts: readonly WrittenPart[]): void => {
      for (const { positions, outcome } of parts)
        if (!(outcome instanceof QuireError)) log?.wrote(topic, positions.length);
      answer(parts);
    };
    const link = chain?.next();
    const refuse = (thrown: unknown): void => {
      link?.fail();
      reject(toQuireError(thrown));
    };
    routing.writer.waitlists.run(
      call.signal,
      () =>
        runSteps(
          {
            routing,
            topic,
            topicId,
            records,
            call,
            partition,
            link,
            mayOverflow,
            sharesRounds,
            endsIfStranded,
            resolve,
          },
          0,
        ),
      refuse,
    );
  });
}

/**
 * Returns undefined if the caller may write more. Otherwise its writes wait for a quota, a check, a full queue or the
 * window of appends, and the promise resolves when they no longer do. Read no further writes of the client until then,
 * because nothing else bounds their memory.
 */
export const writeBacklog = ({ writer }: Routing, { signal, lane }: SessionCall): Promise<void> | undefined =>
  writer.waitlists.endOf(signal) ?? lane?.appendBacklog();

/**
 * A step returns a promise only if it must wait, so that the usual write is queued synchronously. The quota comes
 * first, and so limits refused writes too.
 */
const STEPS: readonly ((write: Write) => Promise<unknown> | undefined)[] = [
  awaitQuota,
  awaitReadyView,
  awaitPermission,
  awaitTopic,
  enqueue,
];

function runSteps(write: Write, from: number): Promise<unknown> | undefined {
  for (let at = from; at < STEPS.length; at++) {
    const waiting = STEPS[at]?.(write);
    if (waiting !== undefined) return waiting.then(() => runSteps(write, at + 1));
  }
  return undefined;
}

function awaitQuota({ call, records }: Write): Promise<void> | undefined {
  return call.turn({
    requestsPerSecond: 1,
    recordsInPerSecond: records.length,
    bytesInPerSecond: bytesOfRecords(records),
  });
}

/** Until then, the view may lack rules and partitions. */
function awaitReadyView({ routing, call, endsIfStranded }: Write): Promise<void> | undefined {
  const { view, writer } = routing;
  if (view.ready) return undefined;
  const hasEnded = (): boolean => view.ready || (endsIfStranded === true && view.endsWaits);
  if (hasEnded()) throw stranded(view.self);
  return awaitView(routing, Math.min(writer.timeoutMs, call.remainingMs()), call.signal, hasEnded).then(() => {
    if (!view.ready) throw metadataNotRead(view.self);
  });
}

function awaitPermission({ call, topic }: Write): Promise<void> | undefined {
  // The view also has the internal topics, whose names this check refuses.
  checkTopicName(topic);
  return call.require([{ operation: "write", resource: "topic", name: topic }]);
}

function awaitTopic({
  routing: { view, topicLookup },
  topic,
  partition = 0,
  call,
}: Write): Promise<unknown> | undefined {
  checkReady(view);
  if (partition < 0) throw invalidField("partition", `is ${partition}; partitions are numbered from 0`);
  // A copy of the call, because the lookup asks the controller only once for each call, and a stream can last for
  // months.
  return view.partition({ topic, partition }) === undefined
    ? topicLookup.checkMissing([topic], { ...call })
    : undefined;
}

/**
 * If a queue is full, the records still enter it, and the caller's next write waits for their outcome. A full queue
 * thus delays only its own writers.
 */
function enqueue(write: Write): Promise<void> | undefined {
  const { routing, call, link, sharesRounds, endsIfStranded, mayOverflow, resolve } = write;
  const { view, writer, time } = routing;
  if (link?.isRefused() === true) throw earlierWriteFailed(write.topic);
  const topic = view.topic(write.topic);
  if (topic === undefined || (write.topicId ?? topic.topicId) !== topic.topicId) throw topicNotFound(write.topic);
  const nowMs = time.now().latestMs;
  const parts = checkedParts(write, topic, nowMs);
  const batches = encodeBatches(parts, nowMs, sizeLimitsFor({ limits: writer.limits, view }, topic.name));
  const hasLarge = batches.some(({ body }) => isLarge(body.length));
  if (hasLarge) writer.checkLargeRoom();
  const queued = parts.map((part, at) =>
    queuedPart(writer, topic, part, encodedPart(batches[at] as PlainBatch, part.records)),
  );
  const isFull = queued.some(({ queue }) => queue.isFull) || hasLarge;
  const pending = new PendingWrite(routing, topic.name, {
    lane: routing.scheduler.of(call),
    link,
    timeoutMs: Math.min(writer.timeoutMs, call.remainingMs()),
    sharesRounds,
    endsIfStranded,
    mayOverflow,
    resolve,
  });
  pending.begin(queued);
  if (!isFull) return undefined;
  const answered = new Promise<void>((done) => (pending.onAnswered = done));
  // Waiting bounds the memory only while the session lasts. A client could otherwise leave one write behind with each
  // of any number of streams.
  const leave = (): void => {
    if (writer.isOverfull) pending.withdraw(leftBehind(topic.name));
  };
  if (call.signal.aborted) leave();
  return answered.then(onAbort(call.signal, leave));
}

const leftBehind = (topic: string): QuireError =>
  new QuireError(
    "THROTTLED",
    `the call has ended while its records for ${topic} waited above produce.inflightBytesMax; ` +
      "they are not written, so send them again",
    {
      details: { topic },
      retryAfterMs: 100,
    },
  );

/** Refuses everything that the leader would refuse, so that a shared batch seldom has to be split. */
function checkedParts(
  { routing, records, partition, sharesRounds }: Write,
  topic: TopicInfo,
  nowMs: number,
): readonly PartitionRecords[] {
  const { length } = records;
  if (length === 0 || length > writeLimits.recordsPerWrite)
    throw invalidField("records", `has ${length} items; send 1 to ${writeLimits.recordsPerWrite}`);
  checkRecords(records, "records", nowMs);
  const keyless = compactionOf(topic.settings) === undefined ? -1 : records.findIndex(({ key }) => key === undefined);
  if (keyless >= 0)
    throw invalidField(
      `records[${keyless}].key`,
      `is missing, and topic ${topic.name} is compacted; give every record a key`,
    );
  const { writer } = routing;
  if (partition === undefined)
    return distributeRecords(routing, topic.name, records, {
      keyless: sharesRounds
        ? writer.sharedPartition(topic, () => randomPartition(routing, topic.name, topic))
        : undefined,
      queuedBy: writer.queuedByOf(topic),
    });
  if (topic.assignments[partition] === undefined) throw partitionNotFound(topic.name, partition, topic.partitions);
  return [{ partition, positions: records.map((_, position) => position), records }];
}

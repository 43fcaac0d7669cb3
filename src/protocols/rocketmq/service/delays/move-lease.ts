/** Moves the jobs of one lease from a companion to its target. */
import { countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import { NO_JOB_OPTIONS } from "../../../../base/queues/job-options.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { targetOf } from "../../../../base/topics/companion-topic.ts";
import { filledBatchBytesOf } from "../../../../base/topics/size-limits.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import type { LeaseDelivery } from "../../../../core/broker/queues/queues-port.ts";
import type { TopicInfo } from "../../../../core/cluster/view.ts";
import { encodeRecords } from "../../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { WholeTransactions } from "../../../../server/routing/transactions/whole-transactions.ts";
import { checkNotQueue } from "./companions.ts";
import { checkFits, type PlacedRecord, placedRecordOf } from "./held-record.ts";

/** Below the timeout of a whole transaction. */
const TRANSACTION_MS_MAX = 4_000;
/** The time after which a record that its target would refuse is checked again. */
const UNFIT_PAUSE_MS = 30_000;
/** The companion is a participant too. */
const PARTITIONS_MAX = transactionLimits.participants - 1;

/** The jobs of one transaction, and their records by the partition of the target. */
interface Move {
  readonly offsets: number[];
  readonly records: Map<number, PlainRecord[]>;
  bytes: number;
}

/** @throws QuireError TOPIC_NOT_FOUND, PRECONDITION_FAILED */
export function targetOfCompanion(routing: Routing, { partition }: Dispatcher): TopicInfo {
  const name = targetOf(partition.topic);
  const target = routing.view.topic(name);
  // After the deletion of the companion, a topic with the name of its target is a new one.
  if (target === undefined || routing.view.partitionOf(partition.replica.replicaSetId) === undefined)
    throw topicNotFound(name);
  checkNotQueue(routing, partition.topic);
  return target;
}

/**
 * Postpones the records that the target would refuse, and returns the reason for one of them.
 *
 * @param isRetry gives each partition its own transactions, so that a failing one aborts no records in the others
 * @throws QuireError if a transaction fails, or a partition has no leader. The lease then still has the unmoved jobs
 */
export async function moveLease(
  routing: Routing,
  transactions: WholeTransactions,
  dispatcher: Dispatcher,
  lease: LeaseDelivery,
  isRetry: boolean,
): Promise<QuireError | undefined> {
  const { partition, leaseId } = lease;
  const target = targetOfCompanion(routing, dispatcher);
  const placed = placedRecordsOf(dispatcher, lease);
  const lacksLeader = (to: number | undefined): boolean => {
    const id = to === undefined ? undefined : target.assignments[to]?.replicaSetId;
    return id !== undefined && routing.view.seekLeader(id) === undefined;
  };
  const isSeparate = isRetry || placed.some((each) => lacksLeader(each?.partition));
  const { moves, unfit, refusal } = planMoves(routing, target, lease, placed, isSeparate);
  if (unfit.length > 0) {
    const pause = { outcome: "retry", error: "", delayMs: UNFIT_PAUSE_MS, progress: undefined } as const;
    await new Promise<void>((resolve, reject) => {
      const settlement = { partition, leaseId, offsets: unfit.sort(ascending), ...pause };
      dispatcher.leases.settle(settlement, (outcome) => (outcome instanceof Error ? reject(outcome) : resolve()), true);
    });
  }
  const skipped = new Set<number>();
  for (const { offsets, records: byPartition } of moves) {
    // Later records must not overtake skipped ones, even if their partition has a leader by now.
    const partitions = [...byPartition.keys()];
    if (partitions.some((to) => skipped.has(to) || lacksLeader(to))) {
      for (const to of partitions) skipped.add(to);
      continue;
    }
    const nowMs = routing.time.now().latestMs;
    const appends = [...byPartition].map(([to, records]) => {
      const at = { topic: target.name, topicId: target.topicId, partition: to };
      return { ...at, acks: "quorum", records, batch: encodeRecords(records, nowMs) } as const;
    });
    const jobs = [{ group: dispatcher.group.info.id, partition, lease: leaseId, offsets: offsets.sort(ascending) }];
    await transactions.run(appends, { offsets: [], jobs }, ownCall(countdown(routing.clock, TRANSACTION_MS_MAX)));
  }
  if (skipped.size === 0) return refusal;
  const waiting = [...skipped].find(lacksLeader) ?? [...skipped][0];
  throw new QuireError("NOT_READY", `partition ${waiting} of topic ${target.name} has no leader`);
}

const ascending = (a: number, b: number): number => a - b;

/**
 * Returns undefined for a job that was not written as a held record. Brokers write dead letters without asking for a
 * rule, but never with a job id.
 */
function placedRecordsOf({ partition }: Dispatcher, lease: LeaseDelivery): (PlacedRecord | undefined)[] {
  const codec = partition.services.records;
  const { ends } = codec.layout(lease.records, lease.offsets.length, lease.records.length);
  return lease.offsets.map((_, at) => {
    if (!lease.jobIds[at]) return undefined;
    const { key, value, headers } = codec.decode(lease.records.subarray(ends[at - 1] ?? 0, ends[at]));
    const priority = lease.priorities[at] ?? 0;
    const job = priority === 0 ? null : { ...NO_JOB_OPTIONS, priority };
    return placedRecordOf({ ...(key && { key }), ...(value && { value }), headers, job });
  });
}

/** Usually plans one transaction. A job without a record is only finished. */
function planMoves(
  routing: Routing,
  target: TopicInfo,
  { offsets }: LeaseDelivery,
  records: readonly (PlacedRecord | undefined)[],
  isSeparate: boolean,
) {
  const bytesMax = filledBatchBytesOf(routing.writer.limits, target.settings);
  const moves: Move[] = [];
  /** The last move of each partition, or of all. */
  const open = new Map<number | undefined, Move>();
  const unfit: number[] = [];
  let refusal: QuireError | undefined;
  for (const [at, offset] of offsets.entries()) {
    const placed = records[at];
    const bytes = placed === undefined ? 0 : sizeOrRefusal(routing, target, placed);
    if (bytes instanceof QuireError) {
      refusal = bytes;
      unfit.push(offset);
      continue;
    }
    const key = isSeparate ? placed?.partition : undefined;
    let move = open.get(key);
    if (move === undefined || move.bytes + bytes > bytesMax || move.records.size >= PARTITIONS_MAX) {
      move = { offsets: [], records: new Map(), bytes: 0 };
      moves.push(move);
      open.set(key, move);
    }
    move.offsets.push(offset);
    move.bytes += bytes;
    if (placed !== undefined && move.records.get(placed.partition)?.push(placed.record) === undefined)
      move.records.set(placed.partition, [placed.record]);
  }
  return { moves, unfit, refusal };
}

function sizeOrRefusal(routing: Routing, target: TopicInfo, placed: PlacedRecord): number | QuireError {
  try {
    return checkFits(routing, target, placed);
  } catch (thrown) {
    return toQuireError(thrown);
  }
}

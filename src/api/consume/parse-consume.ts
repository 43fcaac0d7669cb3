/** Checks and converts the requests on a Consume stream. */
import type { RecordMatcher } from "../../base/filters/compile-filter.ts";
import { subscribesTo } from "../../core/broker/groups/assignment-input.ts";
import type { GroupSubscription } from "../../core/cluster/group-info.ts";
import { consumeLimits } from "../../server/routing/streams/consume/consume-limits.ts";
import type { ConsumePosition } from "../../server/routing/streams/consume/consumed-partition.ts";
import type { ConsumerPlan } from "../../server/routing/streams/consume/group-consumer.ts";
import type { WindowLimits } from "../../server/routing/streams/consume/record-window.ts";
import type { ConsumeOpenMessage, ConsumePositionMessage } from "../../wire/generated/messages.ts";
import type { Edge } from "../edge.ts";
import { parseBegin, parseMember } from "../join-requests.ts";
import {
  count,
  filterField,
  integer,
  integerOr,
  offsetField,
  partitionNumber,
  rackField,
  refuseField,
  required,
  topicName,
} from "../validate.ts";

export interface ConsumePlan extends ConsumerPlan {
  /** Whether the broker has chosen the member's id, so that the client cannot return. */
  readonly isAnonymous: boolean;
  readonly progressTimeoutMs: number;
  readonly window: WindowLimits;
  readonly filter: RecordMatcher | undefined;
  readonly uncommitted: boolean;
  readonly rack: string | undefined;
  readonly skipsUnreadable: boolean;
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parseOpen(open: ConsumeOpenMessage, { random }: Edge): ConsumePlan {
  const { progressTimeoutMs, progressTimeoutMsMin, drainTimeoutMs, timeoutMsMax, recordsMax } = consumeLimits;
  const isAnonymous = open.memberId === "";
  if (isAnonymous && open.held.length > 0)
    refuseField("open.held", "is set without member_id", "use the id of the earlier stream");
  const identity = parseMember({ ...open, memberId: isAnonymous ? random.uuid() : open.memberId }, "open");
  const filter = filterField(open.filter, "open.filter");
  const start = open.start?.position === undefined ? undefined : parseBegin(open.start, "open.start");
  // A partition without a committed offset is read from its first record anyway.
  const begin = start?.kind === "earliest" ? undefined : start;
  const records = integerOr(open.maxRecords, "open.max_records", 1, recordsMax, consumeLimits.records);
  const bytes = integerOr(open.maxBytes, "open.max_bytes", 1, consumeLimits.bytesMax, consumeLimits.bytes);
  return {
    entry: { ...identity, filter: filter?.filter ?? null, holding: [], begin },
    held: parseHeld(open, identity.member),
    isAnonymous,
    progressTimeoutMs: integerOr(
      open.progressTimeoutMs,
      "open.progress_timeout_ms",
      progressTimeoutMsMin,
      timeoutMsMax,
      progressTimeoutMs,
    ),
    drainTimeoutMs: integerOr(open.drainTimeoutMs, "open.drain_timeout_ms", 1, timeoutMsMax, drainTimeoutMs),
    window: { records, bytes },
    partitionRecordsMax: integerOr(open.maxPartitionRecords, "open.max_partition_records", 1, recordsMax, records),
    filter,
    uncommitted: open.uncommitted,
    rack: rackField(open.rack, "open.rack"),
    skipsUnreadable: open.skipUnreadable,
  };
}

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
export function parsePositions(positions: readonly ConsumePositionMessage[], field: string): ConsumePosition[] {
  count(positions, field, 0, consumeLimits.positionsMax);
  return positions.map((position, at) => parsePosition(position, `${field}[${at}]`));
}

function parseHeld({ held }: ConsumeOpenMessage, subscription: GroupSubscription): ConsumerPlan["held"] {
  count(held, "open.held", 0, consumeLimits.positionsMax);
  const subscribed = new Set(subscription.topics);
  const seen = new Set<string>();
  return held.map((item, at) => {
    const field = `open.held[${at}].processed`;
    const processed = parsePosition(required(item.processed, field), field);
    const { topic, partition, offset } = processed;
    // The broker commits in these partitions, and has checked the permissions only for the subscription.
    if (!subscribed.has(topic) && !subscribesTo(subscription, topic))
      refuseField(`${field}.topic`, `is ${topic}, which the member does not subscribe to`, "leave the partition out");
    subscribed.add(topic);
    if (seen.size === seen.add(`${topic}/${partition}`).size)
      refuseField("open.held", `names ${topic}/${partition} twice`, "name each partition once");
    return { processed, nextOffset: Math.max(offset, offsetField(item.nextOffset, `open.held[${at}].next_offset`)) };
  });
}

const parsePosition = (position: ConsumePositionMessage, field: string): ConsumePosition => ({
  topic: topicName(position.topic, `${field}.topic`),
  partition: partitionNumber(position.partition, `${field}.partition`),
  generation: integer(position.generation, `${field}.generation`, 1, Number.MAX_SAFE_INTEGER),
  offset: offsetField(position.offset, `${field}.offset`),
});

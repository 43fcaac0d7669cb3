import { QuireError } from "../../../../base/errors.ts";
import { offset } from "../../../../base/ids.ts";
import { limits, MIB } from "../../../../base/limits.ts";
import { untilOwnUnparked } from "../../../../core/cluster/until-unparked.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { READ_COMMITTED } from "../../protocol/fetch.ts";
import type { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/generated/list-offsets.ts";
import type {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from "../../protocol/generated/offset-for-leader-epoch.ts";
import { findTimestamp, type TimedOffset } from "../records/find-timestamp.ts";
import type { KafkaCall } from "../server/api.ts";
import { readErrorCode } from "./read-error-code.ts";
import { topicRefusal } from "./topic-refusal.ts";

const LATEST = -1;
const EARLIEST = -2;
const LARGEST_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
const LATEST_TIERED = -5;
/** The number of lookups of one request that run at the same time. A search by time holds a batch in memory. */
const LOOKUPS_MAX = 32;

interface Found {
  readonly offset: number;
  readonly timestamp: number;
  readonly leaderEpoch: number;
}

type Search = (timestampMs: number, from?: number) => Promise<Found>;

const NOT_FOUND: Found = { offset: -1, timestamp: -1, leaderEpoch: -1 };

export async function listOffsets(
  routing: Routing,
  request: ListOffsetsRequest,
  call: KafkaCall,
): Promise<ListOffsetsResponse> {
  const uncommitted = request.isolationLevel !== READ_COMMITTED;
  const named = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((asked) => ({ ...asked, partition: asked.partitionIndex })),
  }));
  const topics = await answerEach(routing, named, call, async (topic, { partition, timestamp }) => {
    const { dataPlane } = routing;
    const at = { topic, partition, uncommitted };
    if (timestamp === EARLIEST) {
      const earliest = await dataPlane.listOffset(at, { kind: "earliest" });
      return { offset: earliest.offset, leaderEpoch: earliest.term };
    }
    if (timestamp === LATEST) {
      const { highWatermark, readableOffset, term } = await dataPlane.confirmedRange(at);
      return { offset: uncommitted ? highWatermark : readableOffset, leaderEpoch: term };
    }
    if (timestamp === EARLIEST_LOCAL || timestamp === LATEST_TIERED) {
      const {
        logStartOffset,
        tiers = { localOffset: logStartOffset, storedOffset: 0 },
        term,
      } = await dataPlane.confirmedRange(at);
      const found = timestamp === EARLIEST_LOCAL ? tiers.localOffset : tiers.storedOffset - 1;
      return found < 0 ? NOT_FOUND : { offset: found, leaderEpoch: term };
    }
    // Later versions have further values. Some clients send them in any version.
    if (timestamp < LARGEST_TIMESTAMP) return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
    // Version 0 answers with the end if no record is that late. The end is read first, so that no record is skipped
    // that arrives during the search.
    const end = call.version === 0 ? (await dataPlane.confirmedRange(at)).highWatermark : undefined;
    const search: Search = (timestampMs, from = 0) => firstRecordFrom(routing, at, { timestampMs, offset: from }, call);
    const found = await (timestamp === LARGEST_TIMESTAMP ? recordWithLargestTimestamp(search) : search(timestamp));
    return found === NOT_FOUND && end !== undefined ? { offset: end } : found;
  });
  return {
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ asked, errorCode, found }) => ({
        partitionIndex: asked.partitionIndex,
        errorCode,
        ...found,
        ...(call.version === 0 &&
          found?.offset !== undefined &&
          asked.maxNumOffsets > 0 && { oldStyleOffsets: [found.offset] }),
      })),
    })),
  };
}

/**
 * Consumers ask where their last leader epoch ended, to detect lost records. They get only committed ones, so their
 * position is never beyond this answer.
 */
export async function offsetForLeaderEpoch(
  routing: Routing,
  request: OffsetForLeaderEpochRequest,
  call: KafkaCall,
): Promise<OffsetForLeaderEpochResponse> {
  const named = request.topics.map(({ topic, partitions }) => ({ name: topic, partitions }));
  const topics = await answerEach(routing, named, call, async (topic, { partition, leaderEpoch }) => {
    const { highWatermark, term } = await routing.dataPlane.confirmedRange({ topic, partition });
    return { leaderEpoch: Math.min(leaderEpoch, term), endOffset: highWatermark };
  });
  return {
    topics: topics.map(({ name, partitions }) => ({
      topic: name,
      partitions: partitions.map(({ asked, errorCode, found }) => ({
        partition: asked.partition,
        errorCode,
        ...found,
      })),
    })),
  };
}

/**
 * The log knows the first batch with a late record. That record may be trimmed, so the search may continue after that
 * batch.
 */
async function firstRecordFrom(
  { dataPlane, clock }: Routing,
  at: TopicPartition & { readonly uncommitted: boolean },
  { timestampMs, offset: start }: TimedOffset,
  { signal, remainingMs }: KafkaCall,
): Promise<Found> {
  for (let from = offset(start), bytesMax = 1; remainingMs() > 0; bytesMax = MIB) {
    const batch = await dataPlane.listOffset(at, { kind: "timestamp", timestampMs, from }, signal);
    if (batch.timestampMs === undefined) return NOT_FOUND;
    const { frames, nextOffset } = await dataPlane.fetch(
      { ...at, offset: batch.offset, bytesMax, bytesMin: 0, waitMsMax: 0 },
      signal,
    );
    // A read that is cancelled while it waits for the disk returns nothing, although the batch exists.
    if (frames.length === 0 && signal.aborted)
      throw new QuireError("CANCELLED", "the search was cancelled by its caller");
    if (frames.length === 0) return NOT_FOUND;
    for (const frame of frames) {
      const record = await findTimestamp(frame, { offset: batch.offset, timestampMs }, clock);
      if (record !== undefined)
        return { offset: record.offset, timestamp: record.timestampMs, leaderEpoch: batch.term };
    }
    from = nextOffset;
  }
  throw new QuireError(
    "DEADLINE",
    `the search for the time ${timestampMs} in ${at.topic}/${at.partition} took too long; ask for a later time`,
  );
}

/**
 * Searches by bisection. The largest timestamp of a segment or a batch may belong to a record that is trimmed, aborted
 * or not committed.
 */
async function recordWithLargestTimestamp(search: Search): Promise<Found> {
  let largest = await search(0);
  for (let ceiling: number = limits.timestampMsMax; largest !== NOT_FOUND && largest.timestamp < ceiling;) {
    const middle = largest.timestamp + Math.ceil((ceiling - largest.timestamp) / 2);
    const found = await search(middle, largest.offset);
    if (found === NOT_FOUND) ceiling = middle - 1;
    else largest = found;
  }
  return largest;
}

interface Answer<Asked, Result> {
  readonly asked: Asked;
  errorCode: number;
  found?: Result;
}

/** Looks up each partition whose topic the caller may describe. */
async function answerEach<Asked extends { readonly partition: number }, Result>(
  routing: Routing,
  topics: readonly { readonly name: string; readonly partitions: readonly Asked[] }[],
  call: KafkaCall,
  lookUp: (topic: string, asked: Asked) => Promise<Result>,
): Promise<{ name: string; partitions: Answer<Asked, Result>[] }[]> {
  const answers: { name: string; partitions: Answer<Asked, Result>[] }[] = [];
  for (const { name, partitions } of topics) {
    const errorCode = await topicRefusal(call, "describe", name);
    answers.push({ name, partitions: partitions.map((asked) => ({ asked, errorCode })) });
  }
  const allowed = answers.flatMap(({ name, partitions }) =>
    partitions.flatMap((answer) => (answer.errorCode === ErrorCode.NONE ? { name, answer } : [])),
  );
  await untilOwnUnparked(
    routing,
    allowed.map(({ name, answer }) => ({ topic: name, partition: answer.asked.partition })),
  );
  await mapSome(
    allowed,
    LOOKUPS_MAX,
    async ({ name, answer }) => {
      try {
        answer.found = await lookUp(name, answer.asked);
      } catch (thrown) {
        answer.errorCode = readErrorCode(thrown);
      }
    },
    call.lane,
  );
  return answers;
}

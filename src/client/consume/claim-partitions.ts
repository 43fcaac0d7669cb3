import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { retryDelayMs } from "../../base/retry.ts";
import { pause } from "../../base/waiting.ts";
import type { OffsetFetchAnswerMessage } from "../../wire/generated/messages.ts";
import type { PositionMessage } from "../../wire/messages/messages.ts";
import { groupService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import { isRefusal } from "../access/refusal.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { atOffset, earliest } from "../read/topic-position.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { OwnedPartition } from "./partition-commits.ts";

/** The number of consecutive failures per logged warning. The other failures are logged at debug level. */
const FAILURES_PER_WARNING = 20;

export interface ClaimParts {
  readonly group: string;
  readonly memberId: string;
  readonly from: "earliest" | "latest";
  /**
   * Returns whether the start offsets that the consumer requested are committed. If true, a partition without a
   * committed offset was created later.
   */
  readonly hasGroupBegun: () => boolean;
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
}

/** The position at which a consumer begins in a partition. */
export interface StartOffset {
  readonly position: PositionMessage;
  /** The committed offset; -1 if there is none. */
  readonly committed: number;
  /**
   * An offset to commit even if no record is processed, so that a later owner also begins there; -1 if this is not
   * necessary.
   */
  readonly commitFirst: number;
  readonly highWatermark: number;
}

export interface ClaimEvents<Partition> {
  onClaimed(partition: Partition, start: StartOffset): void;
  /** Called if the leader has permanently refused the claim, for example because another member owns the partition. */
  onLost(partition: Partition, error: QuireError): void;
}

/**
 * Claims assigned partitions at their leaders, and determines the position at which the consumer begins in each of
 * them. After the claim, the leaders refuse commits of former owners. Retries until each partition has a result or is
 * no longer needed, or `signal` is aborted.
 *
 * @throws QuireError if the cluster refuses the client
 */
export async function claimPartitions<Partition extends OwnedPartition>(
  parts: ClaimParts,
  partitions: readonly Partition[],
  isNeeded: (partition: Partition) => boolean,
  events: ClaimEvents<Partition>,
  signal: AbortSignal,
): Promise<void> {
  const { group, options, ports } = parts;
  let remaining = partitions.filter(isNeeded);
  for (let failures = 0; remaining.length > 0 && !signal.aborted;) {
    const request = remaining.slice(0, limits.offsetsPerRequest);
    const failed: Partition[] = [];
    let failure: QuireError | undefined;
    try {
      const answers = await fetchOffsets(parts, request, signal);
      for (const [at, partition] of request.entries()) {
        const error = applyAnswer(parts, partition, answers[at], events);
        if (error === undefined) continue;
        failed.push(partition);
        failure = error;
      }
    } catch (thrown) {
      failure = toQuireError(thrown);
      if (isRefusal(failure)) throw failure;
      failed.push(...request);
    }
    remaining = [...remaining.slice(request.length), ...failed].filter(isNeeded);
    failures = failure === undefined ? 0 : failures + 1;
    if (failure === undefined || signal.aborted) continue;
    const details = { group, partitions: failed.length, failures, error: failure };
    if (failures % FAILURES_PER_WARNING === 0)
      options.logger.warn(details, "assigned partitions could not be claimed for some time; trying again");
    else options.logger.debug(details, "assigned partitions could not be claimed; trying again");
    await pause(ports.clock, retryDelayMs(failures, options, ports.random, failure), signal);
  }
}

async function fetchOffsets(
  { group, memberId, metadata }: ClaimParts,
  partitions: readonly OwnedPartition[],
  signal: AbortSignal,
): Promise<readonly OffsetFetchAnswerMessage[]> {
  const fetches = partitions.map(({ topic, partition, generation }) => ({ topic, partition, generation }));
  const { answers } = await metadata.calls.call(groupService.FetchOffsets, { group, memberId, fetches }, { signal });
  if (answers.length === partitions.length) return answers;
  throw new QuireError("INTERNAL", `the broker answered ${answers.length} of ${partitions.length} queries for offsets`);
}

/** Reports the result for one partition. Returns an error if the partition must be claimed again. */
function applyAnswer<Partition extends OwnedPartition>(
  parts: ClaimParts,
  partition: Partition,
  answer: OffsetFetchAnswerMessage | undefined,
  events: ClaimEvents<Partition>,
): QuireError | undefined {
  if (answer === undefined) return undefined;
  if (answer.leader !== null) parts.metadata.hint(partition.topic, partition.partition, answer.leader);
  if (answer.error === null) {
    events.onClaimed(partition, startOffset(parts, partition, answer));
    return undefined;
  }
  const error = fromStatus(answer.error);
  if (error.retry !== "never") return error;
  events.onLost(partition, error);
  return undefined;
}

function startOffset(
  { from, hasGroupBegun, group, options }: ClaimParts,
  { topic, partition }: OwnedPartition,
  answer: OffsetFetchAnswerMessage,
): StartOffset {
  const { offset: committed, highWatermark, logStartOffset } = answer;
  if (committed !== undefined && committed >= logStartOffset)
    return { position: atOffset(committed), committed, commitFirst: -1, highWatermark };
  if (committed !== undefined) {
    const details = { group, topic, partition, committed, logStartOffset, from };
    options.logger.warn(details, "records were deleted before the group processed them; continuing after them");
  }
  const isNewPartition = committed === undefined && hasGroupBegun();
  if (from === "earliest" || isNewPartition)
    return { position: earliest, committed: committed ?? -1, commitFirst: -1, highWatermark };
  return { position: atOffset(highWatermark), committed: committed ?? -1, commitFirst: highWatermark, highWatermark };
}

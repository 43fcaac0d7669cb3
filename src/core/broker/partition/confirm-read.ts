import { QuireError } from "../../../base/errors.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { Deadlines } from "./deadlines.ts";
import type { ServedPartitions } from "./served-partitions.ts";

export interface ConfirmOptions {
  readonly partitions: ServedPartitions;
  readonly deadlines: Deadlines;
  /** The time limit in milliseconds for R replicas to confirm the leadership. */
  readonly confirmMsMax: number;
}

/**
 * Resolves when R replicas have confirmed that this broker still leads the partition.
 *
 * @throws QuireError NOT_LEADER, LEADER_UNKNOWN, QUORUM_UNAVAILABLE, THROTTLED, REPLICA_FAILED, SHUTTING_DOWN
 */
export function confirm(
  { partitions, deadlines, confirmMsMax }: ConfirmOptions,
  at: TopicPartition,
  replica: Replica,
): Promise<void> {
  const late = (): QuireError =>
    new QuireError(
      "QUORUM_UNAVAILABLE",
      `too few replicas of ${at.topic}/${at.partition} confirmed within ${confirmMsMax} ` +
        `ms that broker ${partitions.self} leads it; try again when more are up`,
      { details: { topic: at.topic, partition: at.partition }, retryAfterMs: 500 },
    );
  return deadlines.within<void>(confirmMsMax, late, (resolve, reject) => {
    replica.readIndex().then(
      () => resolve(),
      (error: Error) => reject(partitions.explain(at, error)),
    );
  });
}

/**
 * Returns the result of `answer`. If `answer` refuses an offset above the high watermark, its error is thrown only
 * after R replicas have confirmed that this broker still leads. Otherwise a leader that was replaced without noticing
 * could refuse an offset that the new leader has.
 *
 * @throws QuireError as `answer`, and as `confirm` if the leadership was not confirmed
 */
export async function withConfirmedRange<T>(
  options: ConfirmOptions,
  at: TopicPartition,
  answer: () => Promise<T>,
): Promise<T> {
  try {
    return await answer();
  } catch (thrown) {
    if (isBeyondEnd(thrown)) await confirm(options, at, options.partitions.serving(at).replica);
    throw thrown;
  }
}

/**
 * Whether `thrown` is the refusal of an offset above the high watermark. Offsets before the log start need no
 * confirmation, because no leader has them.
 */
const isBeyondEnd = (thrown: unknown): boolean =>
  thrown instanceof QuireError &&
  thrown.reason === "OFFSET_OUT_OF_RANGE" &&
  Number(thrown.details["offset"]) > Number(thrown.details["latest"]);

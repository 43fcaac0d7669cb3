/** The errors with which a queue ends a write itself. `last` is the error of its last attempt. */
import { QuireError } from "../../../../base/errors.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";

const lastWords = (last: QuireError | undefined): string =>
  last === undefined ? "" : ` (the last attempt ended with ${last.reason})`;

export function outcomeUnknown({ topic, partition }: TopicPartition, last: QuireError | undefined): QuireError {
  const why = `no leader of ${topic}/${partition} has confirmed the records${lastWords(last)}`;
  return new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `${why}; they may or may not be written, so send them again only if duplicates do no harm`,
    { details: { topic, partition } },
  );
}

export function notWritten(
  { topic, partition }: TopicPartition,
  last: QuireError | undefined,
  timeoutMs: number,
): QuireError {
  if (last?.reason === "THROTTLED") return last;
  const why =
    `no leader of ${topic}/${partition} has accepted the records ` +
    `within ${Math.round(timeoutMs)} ms${lastWords(last)}`;
  return new QuireError("QUORUM_UNAVAILABLE", `${why}; they are not written, so send them again`, {
    details: { topic, partition },
    retryAfterMs: 500,
  });
}

export const topicDeleted = ({ topic }: TopicPartition): QuireError =>
  new QuireError(
    "TOPIC_NOT_FOUND",
    `topic ${topic} was deleted while the records waited; send them again if it has been created again`,
    { details: { topic } },
  );

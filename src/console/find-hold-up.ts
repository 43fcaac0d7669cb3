import { formatDuration } from "../base/text/format.ts";
import type { TransactionList } from "../client/index.ts";

/** Younger transactions are normal, and do not explain a wait that a person notices. */
const NOTICED_MS = 1_000;

/** The partitions that somebody reads. Without `partitions`, all of the topic. */
export interface ReadPartitions {
  readonly topic: string;
  readonly partitions?: readonly number[] | undefined;
}

/**
 * Finds the oldest transaction that holds up a reader, and describes it. The text contains the description of its
 * producer, which may have any characters.
 */
export function findHoldUp(
  { open }: TransactionList,
  read: ReadPartitions,
): { readonly id: string; readonly text: string } | undefined {
  for (const { id, description, openMs, timeoutMs, records, partitions } of open) {
    const at = partitions.find(
      ({ topic, partition }) => topic === read.topic && (read.partitions?.includes(partition) ?? true),
    );
    if (at === undefined || records === 0 || openMs < NOTICED_MS) continue;
    const program = description === "" ? "" : ` of ${description}`;
    const timeout = timeoutMs === undefined ? "" : `, and times out after ${formatDuration(timeoutMs)}`;
    return {
      id,
      text:
        `readers of ${at.topic}/${at.partition} wait for transaction ${id}${program}, ` +
        `which has been open for ${formatDuration(openMs)}${timeout}`,
    };
  }
  return undefined;
}

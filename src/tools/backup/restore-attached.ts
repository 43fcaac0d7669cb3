import type { BackupCalls } from "../../client/backup/backup-calls.js";
import type { AttachedPartitionPlan } from "./plan-attached.js";

interface SavedHalfMessage {
  readonly transactionId: string;
}

const messagesOf = (page: Buffer): SavedHalfMessage[] => JSON.parse(page.toString());

export const transactionIdsOf = (page: Buffer): string[] => messagesOf(page).map(({ transactionId }) => transactionId);

export const withOnly = (page: Buffer, ids: ReadonlySet<string>): Buffer =>
  Buffer.from(JSON.stringify(messagesOf(page).filter(({ transactionId }) => ids.has(transactionId))));

/** Lets the leader index the attached records. Removes the half messages among them from `undecided`, or their producers would commit them again. */
export async function indexAttached(
  calls: BackupCalls,
  { topic, partition, indexFrom, endOffset }: AttachedPartitionPlan & { readonly topic: string; readonly partition: number },
  undecided: Set<string>,
  signal: AbortSignal,
): Promise<void> {
  for (let offset = indexFrom; offset < endOffset; ) {
    signal.throwIfAborted();
    const { nextOffset, committedHalfMessages } = await calls.indexAttachedJobs({ topic, topicId: "", partition }, offset);
    for (const id of committedHalfMessages) undecided.delete(id);
    offset = nextOffset;
  }
}

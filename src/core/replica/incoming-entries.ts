/** What a message from another broker means for the replica that gets it. */
import type { LocalReplica } from "./replica.js";
import { EntryKind, type ReplicaEnvelope } from "./replica-ports.js";

/** Whether a message brings or acknowledges new entries, other than the no-op with which a term begins. */
export function showsWrite({ serving, commitIndex }: LocalReplica, { message }: ReplicaEnvelope): boolean {
  if (message.kind === "append-reply") return serving && message.match > commitIndex;
  return message.kind === "append" && (message.entries.at(-1)?.kind ?? EntryKind.noOp) !== EntryKind.noOp;
}

/** Returns the size, in bytes, of the record batches in an append message that are new to the replica's log. */
export function newRecordBytes({ log }: LocalReplica, { message }: ReplicaEnvelope): number {
  if (message.kind !== "append") return 0;
  let bytes = 0;
  for (const { kind, index, payload } of message.entries) {
    if (kind === EntryKind.records && index > log.lastIndex && payload !== null && "body" in payload)
      bytes += payload.body.length;
  }
  return bytes;
}

/**
 * Safety rule 2: a replica has its vote, its term and its entries on disk before it sends them to others, and its hard
 * state never goes back.
 */
import type { ReplicaId } from "../../../src/base/ids.ts";
import type { HardState, Message } from "../../../src/core/consensus/types.ts";
import { type ReplicaSetRecord, show } from "./replica-set-record.ts";
import type { TrackedReplica } from "./tracked-replica.ts";

export function hardStateSaved(record: ReplicaSetRecord, id: ReplicaId, hardState: HardState): void {
  const replica = record.replicas.get(id);
  if (replica === undefined) return;
  record.note(id, "saves term {} and vote {}", hardState.term, String(hardState.votedFor));
  checkHardState(record, id, replica.hardState, hardState);
  replica.hardState = hardState;
}

/** The term may rise. Within a term, a replica may vote once. */
export function mayFollow(former: HardState | undefined, next: HardState): boolean {
  if (former === undefined || next.term > former.term) return true;
  return next.term === former.term && (former.votedFor === null || former.votedFor === next.votedFor);
}

export function checkHardState(
  record: ReplicaSetRecord,
  id: ReplicaId,
  former: HardState | undefined,
  next: HardState,
): void {
  if (former === undefined || mayFollow(former, next)) return;
  record.violated(
    "a saved term never falls, and a saved vote never changes",
    `term ${former.term} with vote ${former.votedFor}, or a later term`,
    `replica ${id} has term ${next.term} with vote ${next.votedFor}`,
  );
}

/** A replica that asks for the ends of the other logs has noticed its loss. A pre-vote promises nothing. */
function sentUnaware(record: ReplicaSetRecord, replica: TrackedReplica, { kind }: Message): void {
  if (kind === "tail-query") replica.isUnaware = false;
  else if (kind !== "pre-vote") record.isMisled = true;
}

export function sent(record: ReplicaSetRecord, id: ReplicaId, to: ReplicaId, message: Message): void {
  const replica = record.replicas.get(id);
  if (replica === undefined) return;
  if (replica.isUnaware) sentUnaware(record, replica, message);
  const { hardState, synced } = replica;
  if (message.kind === "vote" || (message.kind === "vote-reply" && message.granted)) {
    const votedFor = message.kind === "vote" ? id : to;
    if (hardState === undefined || (hardState.term === message.term && hardState.votedFor === votedFor)) return;
    record.violated(
      "a vote is on disk before it is sent",
      `the vote of replica ${id} for ${votedFor} in term ${message.term} on disk`,
      `its disk has its vote for ${hardState.votedFor} in term ${hardState.term}`,
    );
    return;
  }
  if (message.kind !== "append-reply" || message.rejected !== undefined) return;
  const { match, term } = message;
  record.observesReplies = true;
  if (hardState !== undefined && hardState.term !== term)
    record.violated(
      "a term is on disk before an entry is acknowledged in it",
      `term ${term} on disk`,
      `replica ${id} acknowledges entry ${match}, and its disk has term ${hardState.term}`,
    );
  if (!record.options.isSyncDeferred && match > synced.index)
    record.violated(
      "an entry is on disk before it is acknowledged",
      `entry ${match} on disk`,
      `replica ${id} acknowledges it to ${to}, and its disk has entries up to ${show(synced)}`,
    );
  const key = `${id} ${term}`;
  record.acknowledgedInTerm.set(key, Math.max(match, record.acknowledgedInTerm.get(key) ?? 0));
  const { acknowledged } = replica;
  if (term > acknowledged.term || (term === acknowledged.term && match > acknowledged.index))
    replica.acknowledged = { index: match, term };
}

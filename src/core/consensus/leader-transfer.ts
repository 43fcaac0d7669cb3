/**
 * Leadership transfer (safety rule 8; Ongaro's dissertation, 3.10). The leader stops admitting proposals, brings the
 * target up to date, and tells the target to start an election. If the leader has not been replaced after one election
 * timeout, it admits proposals again.
 */
import type { ReplicaId } from "../../base/ids.ts";
import { type Leadership, type State, send, termOf } from "./state.ts";
import type { RequestId } from "./types.ts";

/**
 * Begins a transfer. Refuses if another transfer is in progress, or if `to` is this leader, is down or silent, is in
 * doubt, or will not be a voter after the current reconfiguration.
 */
export function beginTransfer<P>(state: State<P>, leadership: Leadership, id: RequestId, to: ReplicaId): void {
  const { voters, incoming } = state.membership.current;
  const isTarget = to !== state.self && (incoming?.voters ?? voters).some((voter) => voter.replicaId === to);
  const progress = leadership.progress.get(to);
  // Otherwise, each repetition of a failed transfer would stop proposals for another election timeout.
  const isSilent = (progress?.silentTicks ?? 0) >= state.options.electionTicks - state.options.heartbeatTicks;
  if (
    leadership.transfer !== undefined ||
    !isTarget ||
    progress === undefined ||
    progress.isDown ||
    isSilent ||
    progress.isInDoubt
  ) {
    state.effects.push({ kind: "transfer-ended", id, done: false });
    return;
  }
  leadership.transfer = { id, to, ticks: 0 };
  promptTarget(state, leadership);
}

/** Tells the target of the transfer to start an election, if the target has the whole log. */
export function promptTarget<P>(state: State<P>, { transfer, progress }: Leadership): void {
  const target = transfer && progress.get(transfer.to);
  if (target?.match !== state.log.lastIndex) return;
  send(state, target.member, { kind: "timeout-now", term: termOf(state) });
}

export function giveUpTransfer<P>(state: State<P>, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer === undefined) return;
  leadership.transfer = undefined;
  state.effects.push({ kind: "transfer-ended", id: transfer.id, done: false });
}

export function tickTransfer<P>(state: State<P>, leadership: Leadership): void {
  const { transfer } = leadership;
  if (transfer === undefined) return;
  transfer.ticks++;
  if (transfer.ticks >= state.options.electionTicks || leadership.progress.get(transfer.to) === undefined)
    giveUpTransfer(state, leadership);
}

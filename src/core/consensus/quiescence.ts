/**
 * An idle replica set sleeps: it needs no ticks and sends no messages. The leader puts it to sleep when all entries are
 * committed and every member that is up has the whole log. From then on, the links between the brokers replace
 * heartbeats: a follower wakes when its broker loses the link to the leader's broker. A follower that misses the last
 * heartbeat still gets ticks, and campaigns after its election timeout. The leader then wakes, and later puts the
 * replica set to sleep again.
 *
 * Each request earns a replica set one idle tick, and it saves at most `quiesceTicks` of them. It sleeps when they are
 * used up, so its heartbeats never cost much more than its requests. With a fixed second, one record would cause forty.
 */
import { hasQuorum } from "./quorum.ts";
import { type Leadership, type State, send, setTicking, termOf } from "./state.ts";
import type { Member } from "./types.ts";

/** Puts the replica set to sleep if it has been idle for long enough and no work is left. */
export function sleepWhenIdle<P>(state: State<P>, leadership: Leadership): void {
  const { log, commit, options, membership } = state;
  const { progress, reads, transfer, idleTicks } = leadership;
  if (idleTicks < leadership.idleTicksMax || commit !== log.lastIndex || log.syncedIndex !== log.lastIndex) return;
  if (
    membership.current.incoming !== undefined ||
    transfer !== undefined ||
    reads.confirming !== undefined ||
    reads.waiting.length > 0
  )
    return;
  for (const member of progress.values()) {
    if (!member.isDown && (!member.isCaughtUp(log.lastIndex) || member.silentTicks >= options.electionTicks)) return;
  }
  if (!hasLinksToQuorum(state, leadership)) return;
  for (const { member, isDown } of progress.values()) {
    if (!isDown)
      send(state, member, { kind: "heartbeat", term: termOf(state), commit, round: leadership.round, quiesce: true });
  }
  leadership.isAsleep = true;
  setTicking(state, false);
}

/** A leader without links to a quorum must not sleep, because it needs ticks to step down (safety rule 5). */
export const hasLinksToQuorum = <P>({ self, membership }: State<P>, { progress }: Leadership): boolean =>
  hasQuorum(membership.current, "commit", (id) => id === self || progress.get(id)?.isDown === false);

/**
 * Resets the idle time, and wakes the leader if it sleeps. A leader that wakes also resets the silent time of all
 * members, because they sent nothing while the replica set slept.
 */
export function wakeUp<P>(state: State<P>, leadership: Leadership): void {
  const { quiesceTicks, quiesceTicksMin } = state.options;
  const earnedTicks = leadership.isAsleep ? 0 : leadership.idleTicksMax - leadership.idleTicks + 1;
  leadership.idleTicks = 0;
  leadership.idleTicksMax = Math.min(quiesceTicks, Math.max(quiesceTicksMin, earnedTicks));
  if (!leadership.isAsleep) return;
  leadership.isAsleep = false;
  leadership.heartbeatTicks = state.options.heartbeatTicks;
  for (const member of leadership.progress.values()) member.silentTicks = 0;
  setTicking(state, true);
}

/**
 * Makes `member` wake and send heartbeats, if it leads. Uses a tail query, which changes nothing at other replicas. The
 * reply is ignored.
 */
export function askForHeartbeat<P>(state: State<P>, member: Member): void {
  send(state, member, { kind: "tail-query", term: termOf(state), nonce: 0 });
}

/**
 * Safety rule 10: damage is not absence. A replica D whose log may have lost its end must not act as if that end had
 * never existed (after Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, FAST '18).
 *
 * **What D may still do.** D acknowledges entries that a leader has proved to match in this term and that are on D's
 * disk. Such an acknowledgement describes the present contents of the disk, so it counts towards W like any other. D
 * also reports its term, because term and vote were not lost (otherwise see `forgotten-terms.ts`). But D does not start
 * elections. To get D's vote, a candidate needs more than a log that is as up to date as D's. Otherwise, D would act as
 * if it had never had newer entries. D confirms no reads either. So neither elections nor reads assume that a log in
 * doubt is whole.
 *
 * **Why elections without D are safe.** An entry that committed with D's acknowledgement is on W voters. Any R voters
 * without D share at least W + R - N >= 1 voters with those W, and the shared voter is not D.
 *
 * **How a leader ends the doubt.** A leader's log has every entry that was committed before its term, and every entry
 * that it sent in its term, synced or not. D asks the leader for g, the log index of the leader's last entry. The query
 * carries a nonce, which proves that the reply is newer than the doubt. D acknowledged the lost entries in its present
 * term or earlier. If they are committed or can still commit, they are in the leader's log at or before g. So when D's
 * disk equals the leader's log through g, D lacks none of them. The reply must come from a replica that is still the
 * leader: after a restart in the same term, its log may lack entries that it had sent and not synced.
 *
 * **How the doubt ends without a leader.** If all replicas lose power in the middle of a write group, all may be in
 * doubt, and none can lead. D then asks the other voters for the ends of their logs. Before a voter replies, it enters
 * a term above all terms in which D acknowledged the lost entries, so it will never acknowledge another entry in those
 * terms. Let e be a lost entry that committed with D's acknowledgement. Any N - W + 1 voters with whole logs include
 * one of the W voters that have e. By safety rule 4, a log has every committed entry that a less up-to-date log has. So
 * the most up-to-date log among the replies has e, and so has every log that is at least as up to date. The end of the
 * most up-to-date log is the floor. (A reply may report an end that is not synced yet: that can only raise the floor.)
 *
 * If fewer logs are whole but all voters have replied, this conclusion holds while fewer than W disks are damaged.
 * Quire promises no more than that. If W or more disks are damaged, including D's, there is no floor, and the replica
 * set waits for an operator. When there is a floor, D may vote for a candidate whose log ends at the floor or
 * beyond. If D's own log reaches the floor, the doubt is over.
 *
 * **Reconfigurations.** D may have lost a configuration too. Every change of voters, W or R begins with a joint
 * configuration, which commits on W of the old voters and W of the new voters. So one of the voters that reply has the
 * entry of the first joint configuration that D has lost. Either this voter has another configuration in force than D,
 * or later changes have led back to D's configuration. In the second case, the voter has every entry that was committed
 * under the configurations in between. If the configurations differ in their voters, only a leader can end the doubt.
 * If they differ in W and R alone and all voters have replied, the argument holds while the number of damaged disks is
 * below every W in these configurations. An entry may have been committed under a W that is in none of them. Then a
 * later change led to a configuration in one of the replies, and the sender of that reply has the entry as well: a
 * joint configuration contains both values of W, and is left only after it has committed. (`test/model` checks this.)
 */
import { logIndex, type ReplicaId, term } from "../../base/ids.ts";
import { adoptTerm } from "./become-follower.ts";
import { hasSameQuorums, hasSameVoters, isVoterOf } from "./configuration.ts";
import { shieldsLeader } from "./election-timer.ts";
import { onTermReply, queryTerms, type Tail } from "./forgotten-terms.ts";
import { compareLogs } from "./log-view.ts";
import { countVoters, everySet } from "./quorum.ts";
import { type DoubtState, isSaved, type State, send, sendToVoters, type TailReply, termOf } from "./state.ts";
import type { Configuration, LogPosition, Member, Message, QuorumSet } from "./types.ts";

type TailQuery = Extract<Message, { kind: "tail-query" }>;

const NONCE_BOUND = 2 ** 31;

/** Whether this replica may vote for a candidate whose log ends at `last`. */
export function acceptsLog<P>({ log, doubt }: State<P>, last: LogPosition): boolean {
  if (compareLogs(last, log.last) < 0) return false;
  if (doubt === undefined) return true;
  return doubt.floor !== undefined && compareLogs(last, doubt.floor) >= 0;
}

/**
 * While this replica is in doubt, regularly asks the leader for the end of the leader's log, until the leader replies.
 * Asks the other voters instead if no leader is known, or if the link to the leader's broker has broken. A sole voter
 * with a torn log ends its doubt without a reply.
 */
export function tickDoubt<P>(state: State<P>): void {
  const { doubt } = state;
  if (doubt === undefined) return;
  if (doubt.waitTicks > 0) {
    doubt.waitTicks--;
    return;
  }
  queryTails(state, doubt);
  tryToEndDoubt(state);
}

/** Makes a replica in doubt query its leader on the next tick. */
export function queryLeaderSoon<P>({ doubt }: State<P>): void {
  if (doubt !== undefined) doubt.waitTicks = 0;
}

function queryTails<P>(state: State<P>, doubt: DoubtState): void {
  doubt.nonce ??= state.options.random(NONCE_BOUND);
  doubt.waitTicks = 2 * state.options.heartbeatTicks;
  if (doubt.isForgetful) return queryTerms(state, doubt, doubt.nonce);
  const { leader, following } = state;
  if (leader !== null && !following.isSuspect) {
    if (doubt.goal?.term !== termOf(state))
      send(state, leader, { kind: "tail-query", term: termOf(state), nonce: doubt.nonce });
    return;
  }
  sendToVoters(state, {
    kind: "tail-query",
    term: term(Math.max(termOf(state), doubt.bootTerm + 1)),
    nonce: doubt.nonce,
  });
}

/**
 * Enters the term of the query if that term is higher, and replies with the end of this replica's log. Ignores a query
 * that would depose a working leader. Sends no reply while the current term and vote are not on disk. In both cases,
 * the sender repeats its query.
 */
export function onTailQuery<P>(state: State<P>, from: Member, query: TailQuery): void {
  if (query.term > termOf(state)) {
    // A query with a higher term must not depose a working leader. If the leader itself sends the query, it has
    // restarted and no longer leads. In a sleeping replica set, no other message shows the restart.
    if (shieldsLeader(state) && state.leader?.replicaId !== from.replicaId) return;
    adoptTerm(state, query.term, from.replicaId);
  }
  if (!isSaved(state)) return;
  const { log, membership, doubt } = state;
  send(state, from, {
    kind: "tail-reply",
    term: termOf(state),
    nonce: query.nonce,
    // Includes entries that are not synced: if this replica leads now or later, they can commit before they are on its
    // own disk.
    last: log.last,
    configuration: membership.current,
    log: doubt?.kind ?? "whole",
    leads: state.role === "leader",
  });
}

export function onTailReply<P>(state: State<P>, from: Member, reply: TailReply): void {
  const { doubt } = state;
  if (doubt?.isForgetful) return onTermReply(state, doubt, from, reply);
  adoptTerm(state, reply.term, from.replicaId);
  if (doubt === undefined || reply.nonce !== doubt.nonce) return;
  if (reply.term > doubt.bootTerm) {
    doubt.answers.set(from.replicaId, reply);
    doubt.floor = ownFloor(state, doubt);
  }
  // The known leader may have restarted, so its reply must say that it leads.
  if (
    reply.leads &&
    from.replicaId === state.leader?.replicaId &&
    reply.term === termOf(state) &&
    doubt.goal?.term !== reply.term
  ) {
    doubt.goal = { term: reply.term, index: logIndex(reply.last.index) };
  }
  tryToEndDoubt(state);
}

/** Ends the doubt if the synced part of this log equals the leader's log through `goal`, or reaches the floor. */
export function tryToEndDoubt<P>(state: State<P>): void {
  const { doubt, log, following } = state;
  if (doubt === undefined || doubt.isForgetful || following.installing !== undefined) return;
  doubt.floor ??= ownFloor(state, doubt);
  const { goal, floor } = doubt;
  const isRepaired =
    goal !== undefined &&
    goal.term === termOf(state) &&
    goal.index <= following.verified &&
    goal.index <= log.syncedIndex;
  if (!isRepaired && (floor === undefined || compareLogs(log.synced, floor) < 0)) return;
  state.doubt = undefined;
  state.effects.push({ kind: "doubt-lifted" });
}

const ownFloor = <P>({ self, membership }: State<P>, { kind, answers }: DoubtState): LogPosition | undefined =>
  floorOf({ self, configuration: membership.current, log: kind }, answers);

/**
 * Returns the floor: the most up-to-date log end among the replies. Undefined if the replies do not suffice, or if this
 * replica is not a voter.
 */
export function floorOf(
  own: Omit<Tail, "last"> & { readonly self: ReplicaId },
  replies: ReadonlyMap<ReplicaId, Tail>,
): LogPosition | undefined {
  if (!isVoterOf(own.configuration, own.self)) return undefined;
  let floor: LogPosition = { index: logIndex(0), term: term(0) };
  const differing: Configuration[] = [];
  for (const { last, configuration } of replies.values()) {
    if (!hasSameQuorums(configuration, own.configuration)) differing.push(configuration);
    if (compareLogs(last, floor) > 0) floor = last;
  }
  if (!differing.every((configuration) => hasSameVoters(configuration, own.configuration))) return undefined;
  const conditionOf = (id: ReplicaId): Tail["log"] | undefined => (id === own.self ? own.log : replies.get(id)?.log);
  const isEnough = (set: QuorumSet): boolean => {
    if (
      differing.length === 0 &&
      countVoters(set, (id) => conditionOf(id) === "whole") >= set.voters.length - set.w + 1
    )
      return true;
    const haveAllReplied = countVoters(set, (id) => conditionOf(id) !== undefined) === set.voters.length;
    return haveAllReplied && countVoters(set, (id) => conditionOf(id) === "damaged") < set.w;
  };
  return [own.configuration, ...differing].every((configuration) => everySet(configuration, isEnough))
    ? floor
    : undefined;
}

/**
 * Safety rule 13: a disk that went back in time has also forgotten terms and votes. Its replica D is *forgetful*. D may
 * have voted in a term that it no longer knows. A second vote could give that term two leaders, and an acknowledgement
 * in an earlier term could commit an entry that the elected leader lacks. Rule 10 prevents neither, because it relies
 * on D's term. D therefore neither votes nor follows a leader. It only asks the other voters for their terms.
 *
 * **Why their replies suffice.** A candidate saves its term before it asks for votes, and a voter before it grants one.
 * An election that counted D's vote, or may still count it, has thus left its term on another voter's disk. So the
 * highest term T in the replies of all other voters is at least the term of every promise that matters. D enters T as
 * if it had voted for itself there. From then on, D is an ordinary replica in doubt, whose lost entries were
 * acknowledged in T or earlier.
 *
 * **Other forgetful voters** reply as damaged, and may have forgotten the same term. An election has R voters, so one
 * of them remembers it while fewer than R disks are damaged, including D's.
 *
 * **Reconfigurations.** D may have forgotten its voters too. It needs the replies of all voters in the configuration of
 * the most up-to-date log that it knows. By the argument of `doubt.ts`, one of these voters has any later joint
 * configuration that has committed, and its reply then names further voters. (`test/model` checks this.)
 *
 * **Learners.** A learner often replaces a voter that is gone, so it cannot wait for all voters. It needs the reply of
 * the leader of T, in whose configuration it is no voter, and the replies of R undamaged voters of that configuration.
 * These show that no later leader was elected. D's votes and acknowledgements count again only after a joint
 * configuration has added D. That configuration commits on W of these voters, in T or later, and they then refuse every
 * candidate for which D has voted before.
 */
import type { ReplicaId } from "../../base/ids.ts";
import { adoptTerm } from "./become-follower.ts";
import { isVoterOf, membersOf } from "./configuration.ts";
import { compareLogs } from "./log-view.ts";
import { countVoters, everySet, hasQuorum } from "./quorum.ts";
import { createDoubt, type DoubtState, type State, send, type TailReply, termOf } from "./state.ts";
import type { Configuration, Member } from "./types.ts";

/** The end of a voter's log, the configuration in that log, and whether the log is whole. */
export type Tail = Pick<TailReply, "last" | "configuration" | "log">;

/** Asks all voters that this replica knows of, and the sender of the last message that it has ignored. */
export function queryTerms<P>(state: State<P>, doubt: DoubtState, nonce: number): void {
  const configuration = newestConfiguration(ownTail(state), doubt.answers);
  const voters = membersOf(configuration).filter(({ replicaId }) => isVoterOf(configuration, replicaId));
  const { caller } = doubt;
  // After a move, the leader may be the only replica that knows the present voters.
  if (caller !== undefined && !isVoterOf(configuration, caller.replicaId)) voters.push(caller);
  doubt.caller = undefined;
  for (const voter of voters) {
    const hasAnswered = (doubt.answers.get(voter.replicaId)?.log ?? "damaged") !== "damaged";
    const isDue = voter.replicaId !== state.self && (!hasAnswered || voter.replicaId === caller?.replicaId);
    if (isDue) send(state, voter, { kind: "tail-query", term: termOf(state), nonce });
  }
}

/** Enters the term of a reply. If the replies suffice, this replica is no longer forgetful, but stays in doubt. */
export function onTermReply<P>(state: State<P>, doubt: DoubtState, from: Member, reply: TailReply): void {
  adoptTerm(state, reply.term, from.replicaId);
  if (reply.nonce !== doubt.nonce) return;
  doubt.answers.set(from.replicaId, reply);
  if (!areTermsKnown(state.self, ownTail(state), doubt.answers) && !isKnownLearner(state, doubt.answers)) return;
  state.hardState = { term: termOf(state), votedFor: state.hardState.votedFor ?? state.self };
  state.doubt = createDoubt({ kind: "damaged", from: doubt.from }, termOf(state));
}

/** Whether the replies contain the highest term in which the forgetful replica `self` has promised anything. */
function areTermsKnown(self: ReplicaId, own: Omit<Tail, "log">, replies: ReadonlyMap<ReplicaId, Tail>): boolean {
  const conditionOf = (id: ReplicaId): Tail["log"] | undefined => (id === self ? "damaged" : replies.get(id)?.log);
  return everySet(
    newestConfiguration(own, replies),
    (set) =>
      set.voters.length > 0 &&
      set.voters.every(({ replicaId }) => conditionOf(replicaId) !== undefined) &&
      countVoters(set, (id) => conditionOf(id) === "damaged") < set.r,
  );
}

/** Whether the replies show the present leader, and this replica is no voter in that leader's configuration. */
function isKnownLearner<P>(state: State<P>, replies: ReadonlyMap<ReplicaId, TailReply>): boolean {
  const leader = replies.values().find(({ leads, term }) => leads && term === termOf(state));
  if (leader === undefined || isVoterOf(leader.configuration, state.self)) return false;
  return hasQuorum(leader.configuration, "election", (id) => (replies.get(id)?.log ?? "damaged") !== "damaged");
}

/** Returns the configuration in the most up-to-date log. Of equal logs, another replica's counts. */
function newestConfiguration(own: Omit<Tail, "log">, replies: ReadonlyMap<ReplicaId, Tail>): Configuration {
  let newest = own;
  for (const reply of replies.values()) if (compareLogs(reply.last, newest.last) >= 0) newest = reply;
  return newest.configuration;
}

const ownTail = <P>({ log, membership }: State<P>): Omit<Tail, "log"> => ({
  last: log.last,
  configuration: membership.current,
});

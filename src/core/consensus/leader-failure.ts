/** How a follower notices that its leader has failed: by silence, or by a broken link to the leader's broker. */
import type { NodeId, Term } from "../../base/ids.ts";
import { startPreVote } from "./candidate.ts";
import { onLeaderContact } from "./election-timer.ts";
import { announceRole, isPromotable, type State, setTicking, termOf } from "./state.ts";

/**
 * Counts the ticks since the leader's last message. After the election timeout, starts a pre-vote or, if this replica
 * may not campaign, forgets the leader.
 */
export function tickFollower<P>(state: State<P>): void {
  const { campaign, following } = state;
  following.silentTicks++;
  campaign.elapsedTicks++;
  if (campaign.elapsedTicks < campaign.timeoutTicks) return;
  if (isPromotable(state)) {
    startPreVote(state);
    return;
  }
  if (state.leader !== null) {
    state.leader = null;
    announceRole(state);
  }
  // A learner without a leader needs no ticks: it waits for a message from the next leader.
  if (state.doubt === undefined && following.installing === undefined) setTicking(state, false);
}

/**
 * Schedules a pre-vote within a few ticks, because the link to the leader's broker broke. A message from the leader
 * cancels the pre-vote.
 */
export function onLeaderDown<P>(state: State<P>): void {
  const { campaign, following, options } = state;
  if (!following.isSuspect) following.wasAsleep = !state.ticking;
  setTicking(state, true);
  following.isSuspect = true;
  campaign.attempts = 0;
  campaign.elapsedTicks = 0;
  campaign.timeoutTicks = 1 + options.random(options.suspicionTicks);
}

/**
 * Lets a follower sleep again that only the broken link has woken. A broker that was silent for a moment thus keeps
 * its idle leaderships. A follower that was awake may lack entries, so only a message from its leader ends its
 * suspicion.
 */
export function onLeaderUp<P>(state: State<P>, nodeId: NodeId, term: Term): void {
  const { leader, leadership, following } = state;
  if (leadership !== undefined || leader?.nodeId !== nodeId || term !== termOf(state)) return;
  if (!following.isSuspect || !following.wasAsleep) return;
  onLeaderContact(state);
  setTicking(state, false);
}

/** Whether the next tick starts a pre-vote. */
export function isCampaignDue<P>(state: State<P>): boolean {
  const { elapsedTicks, timeoutTicks, ownVotePending } = state.campaign;
  if (elapsedTicks + 1 < timeoutTicks || ownVotePending !== undefined) return false;
  return state.ticking && state.role !== "leader" && isPromotable(state);
}

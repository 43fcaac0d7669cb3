/** How a follower notices that its leader has failed: by silence, or by a broken link to the leader's broker. */
import { startPreVote } from "./candidate.js";
import { announceRole, isPromotable, type State, setTicking } from "./state.js";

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
  setTicking(state, true);
  following.isSuspect = true;
  campaign.attempts = 0;
  campaign.elapsedTicks = 0;
  campaign.timeoutTicks = 1 + options.random(options.suspicionTicks);
}

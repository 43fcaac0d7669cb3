/** The time until a replica starts an election, and the protection of a working leader from elections. */
import { type State, termOf } from "./state.ts";

/**
 * The number of additional election timeouts that other replicas wait for the preferred leader of a new replica set.
 * Brokers may create their replicas of thousands of new partitions seconds apart. With only one additional timeout, up
 * to a third of the partitions elected another replica.
 */
const FIRST_ELECTION_TIMEOUTS = 8;

/** Restarts the election timeout after a message from the leader. */
export function onLeaderContact<P>(state: State<P>): void {
  const { following, campaign } = state;
  following.silentTicks = 0;
  campaign.elapsedTicks = 0;
  if (!following.isSuspect && campaign.attempts === 0) return;
  following.isSuspect = false;
  campaign.attempts = 0;
  restartElectionTimer(state);
}

/**
 * Starts a new random election timeout. A replica with a live leader waits between one and two times `electionTicks`. A
 * replica without a live leader waits for a shorter random time, whose maximum rises with each attempt until the
 * ordinary timeout applies. Its pre-votes do not disturb a leader that other replicas follow, because those replicas
 * refuse them. A sole voter waits for one tick. In a new replica set, the preferred leader also waits for one tick, and
 * the other replicas wait several election timeouts longer.
 */
export function restartElectionTimer<P>(state: State<P>): void {
  const { campaign, leader, following, options } = state;
  const { electionTicks, suspicionTicks, random } = options;
  campaign.elapsedTicks = 0;
  campaign.isExtended = false;
  const spread = suspicionTicks * 2 ** Math.min(campaign.attempts, 16);
  if (state.membership.isSoleVoter(state.self)) campaign.timeoutTicks = 1;
  else if ((leader !== null && !following.isSuspect) || spread >= electionTicks)
    campaign.timeoutTicks = electionTicks + random(electionTicks);
  else campaign.timeoutTicks = suspicionTicks + random(spread);
  const { preferredLeader, attempts } = campaign;
  if (preferredLeader === undefined || attempts > 0 || termOf(state) > 0) return;
  if (preferredLeader === state.self) campaign.timeoutTicks = 1;
  else campaign.timeoutTicks += FIRST_ELECTION_TIMEOUTS * electionTicks;
}

/**
 * Gives the election of a leadership transfer an ordinary election timeout more. The short timeout is meant for a
 * failed leader. It would let a slow disk hand the leadership to any replica, after the transfer was reported as done.
 * A broken link to the target ends the extension.
 */
export function extendForTransfer<P>({ campaign, options }: State<P>): void {
  campaign.timeoutTicks += options.electionTicks;
  campaign.isExtended = true;
}

/** Whether this replica refuses candidates, because its leader is alive (safety rule 5). */
export function shieldsLeader<P>({ role, leader, following, options }: State<P>): boolean {
  if (role === "leader") return true;
  return leader !== null && !following.isSuspect && following.silentTicks < options.electionTicks;
}

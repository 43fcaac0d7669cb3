/**
 * Decides which brokers vote on the cluster metadata. The function is pure. `broker-changes.ts` stores its decision.
 */

import type { NodeId } from "../../base/ids.ts";
import { majority } from "../../base/topics/quorum-settings.ts";
import { countMachines, machineOf } from "./failure-domains.ts";
import type { BrokerInfo } from "./view.ts";

export interface VoterCandidate extends Pick<BrokerInfo, "nodeId" | "rack" | "machine" | "state" | "successor"> {
  readonly isAlive: boolean;
  /** Whether the metadata names the broker as a voter. */
  readonly isChosen: boolean;
  /** Whether the broker votes in the present configuration. A chosen broker begins to vote when it has caught up. */
  readonly isVoting: boolean;
}

/** A cluster with fewer founders gets this many voters when it has enough machines. */
const VOTERS_MIN = 3;

/**
 * Returns the brokers that should vote, sorted by node id; undefined if the choice should stay as it is. Leaving
 * brokers are replaced, and the voters are on as many machines and in as many racks as possible. A voter that is only
 * down is not replaced, because it usually returns.
 *
 * @param founders the number of founders, which is the number of voters that the operator has asked for
 */
export function planVoters(brokers: readonly VoterCandidate[], founders: number): NodeId[] | undefined {
  const staying = brokers.filter(({ state }) => state !== "leaving");
  const chosen = brokers.filter(({ isChosen }) => isChosen);
  const possible = Math.min(Math.max(founders, VOTERS_MIN), countMachines(staying.filter(isUsable)));
  // An even number of voters tolerates no more failures than the odd number below it.
  const useful = possible % 2 === 0 && possible !== founders ? possible - 1 : possible;
  const count = Math.min(staying.length, Math.max(chosen.length, useful));
  const successors = new Set(chosen.map(({ successor }) => successor));
  const voters: VoterCandidate[] = [];
  while (voters.length < count) {
    const rankOf = (broker: VoterCandidate): number[] => [
      Number(!isUsable(broker)),
      voters.filter((voter) => machineOf(voter) === machineOf(broker)).length,
      voters.filter(({ rack }) => rack !== "" && rack === broker.rack).length,
      Number(!broker.isChosen),
      Number(!broker.isAlive),
      Number(!successors.has(broker.nodeId)),
      Number(broker.state !== undefined),
      broker.nodeId,
    ];
    const others = staying.filter((broker) => !voters.includes(broker));
    voters.push(others.reduce((best, broker) => (isBefore(rankOf(broker), rankOf(best)) ? broker : best)));
  }
  if (voters.length === chosen.length && voters.every(({ isChosen }) => isChosen)) return undefined;
  // A joint configuration needs a quorum of the new voters too. Without one, no change of the metadata could commit any
  // more.
  if (voters.filter(({ isAlive }) => isAlive).length < majority(voters.length)) return undefined;
  return voters.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
}

const isUsable = ({ isAlive, isChosen, isVoting }: VoterCandidate): boolean => isAlive || (isChosen && isVoting);

function isBefore(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, index) => value !== b[index]);
  return (a[at] ?? 0) < (b[at] ?? 0);
}

import { type ConsumerGroup, type Holding, JOIN, type Member } from "./consumer-group.ts";
import {
  difference,
  intersection,
  isEmpty,
  isSameSet,
  NO_PARTITIONS,
  overlap,
  type PartitionSet,
  union,
} from "./partition-set.ts";

/** What a heartbeat says about the member's side. */
export interface Claim {
  readonly epoch: number;
  /** Undefined if the partitions have not changed since the member's last heartbeat. */
  readonly owned: PartitionSet | undefined;
}

/**
 * Moves a member one step towards its target, and returns the same holding if it cannot move. The member first releases
 * the partitions that it loses. Only then does it get the epoch of the group, and those partitions of its target that
 * no other member holds.
 */
export function reconcile(group: ConsumerGroup, { holding, target }: Member, claim: Claim): Holding {
  const { assigned, revoked } = holding;
  if (mayOwn(claim, revoked)) return holding;
  const kept = intersection(assigned, target);
  const lost = difference(assigned, target);
  // A member that never got the lost partitions must not be asked to release them: nothing changes for it, so it would
  // never answer.
  if (mayOwn(claim, lost)) return { ...holding, assigned: kept, revoked: lost };
  const next = union([kept, freeOf(group, difference(target, assigned), holding)]);
  const isIntact = isEmpty(revoked) && isEmpty(lost) && claim.epoch !== JOIN;
  if (isIntact && holding.epoch === group.epoch && isSameSet(next, assigned)) return holding;
  return {
    epoch: group.epoch,
    previousEpoch: claim.epoch,
    intactSinceEpoch: isIntact ? holding.intactSinceEpoch : group.epoch,
    assigned: next,
    revoked: NO_PARTITIONS,
  };
}

const mayOwn = ({ owned }: Claim, partitions: PartitionSet): boolean =>
  owned === undefined ? !isEmpty(partitions) : overlap(partitions, owned);

/** Returns those of the wanted partitions that are in no holding but `own`. */
function freeOf({ members, epoch }: ConsumerGroup, wanted: PartitionSet, own: Holding): PartitionSet {
  let free = wanted;
  for (const { holding } of members.values()) {
    if (isEmpty(free)) break;
    if (holding === own) continue;
    if (!isEmpty(holding.revoked)) free = difference(free, holding.revoked);
    // The partitions of a member with the present epoch belong to its own target.
    if (holding.epoch !== epoch) free = difference(free, holding.assigned);
  }
  return free;
}

/** The errors with which a broker refuses group members. */
import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { ClusterView } from "../../cluster/view.ts";

/**
 * @param coordinator the group's coordinator; undefined if this broker no longer coordinates the group and knows no
 *   successor
 */
export function notCoordinator(view: ClusterView, group: string, coordinator: NodeId | undefined): QuireError {
  const broker = coordinator === undefined ? undefined : view.broker(coordinator);
  if (broker === undefined || broker.nodeId === view.self) {
    return new QuireError(
      "SHUTTING_DOWN",
      `broker ${view.self} no longer coordinates group ${group}; join again at another broker`,
      { retryAfterMs: 100 },
    );
  }
  return new QuireError(
    "NOT_COORDINATOR",
    `broker ${view.self} does not coordinate group ${group}; broker ${broker.nodeId} at ${broker.address} does`,
    {
      details: { group, coordinatorNodeId: broker.nodeId, coordinatorAddress: broker.address },
    },
  );
}

/**
 * @param successor the member that entered with the same instance id; undefined if `memberId` was silent for too long
 */
export const fenced = (group: string, memberId: string, successor: string | undefined): QuireError =>
  new QuireError(
    "MEMBER_FENCED",
    `${memberId} is no longer a member of group ${group}: ` +
      `${successor === undefined ? "it was silent for longer than its session timeout" : `${successor} joined with the same instance id`}`,
    { details: { group, memberId, ...(successor !== undefined && { successor }) } },
  );

export const replaced = (memberId: string): QuireError =>
  new QuireError("MEMBER_FENCED", `${memberId} has joined on another stream; give each consumer its own member id`, {
    details: { memberId },
  });

export const inconsistentStrategy = (group: string, requested: string, inForce: string): QuireError =>
  new QuireError(
    "INCONSISTENT_GROUP",
    `strategy is ${requested}, but the members of group ${group} use ${inForce}; ` +
      `set strategy to ${inForce}, or do not set it`,
    {
      details: { group, strategy: requested, inForce },
      fields: [{ field: "enter.strategy", description: `is ${requested}; the group has ${inForce}` }],
    },
  );

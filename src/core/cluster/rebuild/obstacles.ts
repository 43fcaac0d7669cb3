/** The texts of the obstacles to a rebuild. */
import type { NodeId } from "../../../base/ids.ts";
import { plural } from "../../../base/text/format.ts";
import type { Obstacle } from "./absence.ts";
import type { StrandedReason } from "./plan-rebuild.ts";

const BROKERS_NAMED_MAX = 5;

function named(nodeIds: readonly NodeId[]): string {
  const more = nodeIds.length - BROKERS_NAMED_MAX;
  const list = nodeIds.slice(0, BROKERS_NAMED_MAX).join(", ");
  return `${nodeIds.length === 1 ? "broker" : "brokers"} ${list}${more > 0 ? ` and ${more} more` : ""}`;
}

export const reachable = (nodeId: NodeId, witness: NodeId): Obstacle => ({
  reason: "reachable",
  why: `broker ${witness} still reaches it`,
  remedy: `Check the network between broker ${nodeId} and the controller`,
});

export const drained = (nodeId: NodeId): Obstacle => ({
  reason: "drained",
  why: "it is drained",
  remedy: `If the maintenance is over, start the broker and run \`quire broker resume ${nodeId}\``,
});

export const cancelled = (nodeId: NodeId): Obstacle => ({
  reason: "cancelled",
  why: "an operator has cancelled the moves",
  remedy: `Start the broker, or run \`quire broker remove ${nodeId}\``,
});

export const severalMachines = (others: readonly NodeId[]): Obstacle => ({
  reason: "several-machines",
  why: `several machines are down: the controller does not reach ${named(others)} either`,
  remedy: "Start the brokers that are down, and run `quire broker remove` for those that will not return",
});

export const noAnswer = (silent: readonly NodeId[]): Obstacle => ({
  reason: "no-answer",
  why: `the controller has no answer from ${named(silent)}`,
  remedy: `If this lasts, look for errors in the log of ${named(silent)}`,
});

export const strandedVote: Obstacle = {
  reason: "no-machine",
  why: "no spare machine can take its vote on the metadata without sharing a machine or rack with another voter",
  remedy: "Start the broker, or add one in its place",
};

export function stranded(reason: StrandedReason, count: number, nodeId: NodeId): Obstacle {
  const partitions = plural(count, "partition");
  const [has, is] = count === 1 ? ["has", "is"] : ["have", "are"];
  const texts: Record<StrandedReason, Omit<Obstacle, "reason">> = {
    "no-quorum": {
      why: `${partitions} ${has} no quorum without it`,
      remedy: "Start the broker. If its data is gone, `quire doctor` on another broker explains the recovery",
    },
    "no-machine": {
      why: `there is no spare machine for ${partitions}`,
      remedy: "Start the broker, or add one on another machine",
    },
    "no-rack": {
      why: `${partitions} would be in fewer racks`,
      remedy: `Add a broker in its rack, or run \`quire broker remove ${nodeId} --allow-fewer-domains\``,
    },
    "no-room": {
      why: `no healthy disk has room for ${partitions} within balance.diskPercentMax`,
      remedy: "Add a broker, or shorten retention",
    },
    pinned: {
      why: `${partitions} ${is} placed by hand`,
      remedy: `Start the broker, or run \`quire broker remove ${nodeId}\`, which also moves such partitions`,
    },
    "other-moves": {
      why: `${partitions} must finish another move first`,
      remedy: "Run `quire move list` to see what these moves wait for",
    },
  };
  return { reason, ...texts[reason] };
}

import { QuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import type { MetadataSections } from "./metadata-sections.ts";
import { finished, phaseOf, retargeted, switched, withJoining } from "./partition-move.ts";
import type { StoredPartition } from "./partitions.ts";
import { checkPlacements } from "./topics.ts";

export interface MoveTarget {
  readonly replicaSetId: ReplicaSetId;
  readonly target: readonly NodeId[];
}

/** The step that ends a phase of a move (`partition-move.ts`). */
export interface MoveStep {
  readonly replicaSetId: ReplicaSetId;
  readonly step: "copy" | "switch" | "finish";
  /** `StoredMove.changedAt` of the move for which the step was chosen. */
  readonly changedAt: number;
}

interface StartMoves {
  readonly kind: "start-moves";
  readonly targets: readonly MoveTarget[];
}

interface AdvanceMoves {
  readonly kind: "advance-moves";
  readonly steps: readonly MoveStep[];
}

interface CancelMoves {
  readonly kind: "cancel-moves";
  readonly replicaSetIds: readonly ReplicaSetId[];
}

interface ThrottleMoves {
  readonly kind: "throttle-moves";
  readonly bytesPerSecond: number;
}

/**
 * The commands that move partitions, and the throttle. The moves themselves are stored with their partitions. Commands
 * skip partitions that were deleted.
 */
export class Moves implements MetadataSection {
  #bytesPerSecond = 0;

  readonly commands = {
    "start-moves": ({ targets }: StartMoves, { sections, index }: ApplyContext): Applied<undefined> => {
      const changed = targets.flatMap(({ replicaSetId, target }) => {
        const found = sections.topics.partitionOf(replicaSetId);
        if (found === undefined) return [];
        checkTarget(found.partition, target, found.topic.replicas, sections);
        return retargeted(found.partition, target, index);
      });
      return { result: undefined, change: sections.topics.replacePartitions(changed) };
    },
    "advance-moves": ({ steps }: AdvanceMoves, context: ApplyContext): Applied<undefined> => ({
      result: undefined,
      change: context.sections.topics.replacePartitions(steps.flatMap((step) => advanced(step, context) ?? [])),
    }),
    "cancel-moves": ({ replicaSetIds }: CancelMoves, { sections, index }: ApplyContext): Applied<number> => {
      const changed = replicaSetIds.flatMap((id) => {
        const partition = sections.topics.partitionOf(id)?.partition;
        if (partition === undefined || !mayCancel(partition, sections)) return [];
        sections.rebuilds.moveCancelled(partition);
        const present = partition.replicas.map(({ nodeId }) => nodeId);
        return retargeted(partition, present, index);
      });
      return { result: changed.length, change: sections.topics.replacePartitions(changed) };
    },
    "throttle-moves": ({ bytesPerSecond }: ThrottleMoves): Applied<undefined> => {
      this.#bytesPerSecond = bytesPerSecond;
      return { result: undefined, change: NO_CHANGE };
    },
  };

  /** See `MovesAdmin.throttleMoves`. */
  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  save(): { readonly moveBytesPerSecond?: number } {
    return this.#bytesPerSecond === 0 ? {} : { moveBytesPerSecond: this.#bytesPerSecond };
  }

  restore({ moveBytesPerSecond = 0 }: ReturnType<Moves["save"]>): void {
    this.#bytesPerSecond = moveBytesPerSecond;
  }
}

export function checkTarget(
  { replicas }: StoredPartition,
  target: readonly NodeId[],
  count: number,
  sections: MetadataSections,
): void {
  checkPlacements(count, [target], sections);
  const leaving = target.find(
    (nodeId) => isLeaving(nodeId, sections) && !replicas.some((replica) => replica.nodeId === nodeId),
  );
  if (leaving === undefined) return;
  throw new QuireError("CONFLICT", `broker ${leaving} is being removed and gets no replicas; choose another broker`, {
    details: { nodeId: leaving },
  });
}

const isLeaving = (nodeId: NodeId, { brokers }: MetadataSections): boolean =>
  brokers.all.get(nodeId)?.state === "leaving";

export function mayCancel(partition: StoredPartition, sections: MetadataSections): boolean {
  const { move, replicas } = partition;
  if (move === undefined || phaseOf(partition) === "switching" || move.target.length !== replicas.length) return false;
  return !replicas.some(({ nodeId }) => isLeaving(nodeId, sections));
}

function advanced(
  { replicaSetId, step, changedAt }: MoveStep,
  { sections, index }: ApplyContext,
): StoredPartition | undefined {
  const partition = sections.topics.partitionOf(replicaSetId)?.partition;
  const move = partition?.move;
  if (partition === undefined || move?.changedAt !== changedAt) return undefined;
  if (step === "copy") return withJoining(partition, move, index, sections.replicaIds);
  if (step === "finish") return finished(partition, move, index);
  // A broker of the target may have lost its replica with its disk since the step was chosen.
  return phaseOf(partition) === "copying" ? switched(partition, move, index) : undefined;
}

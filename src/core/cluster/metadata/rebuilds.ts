import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Absence } from "../rebuild/absence.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";
import type { MetadataSections } from "./metadata-sections.ts";
import { checkTarget, type MoveTarget, mayCancel } from "./moves.ts";
import { asRebuild, isRebuilding, replacedBrokers, retargeted } from "./partition-move.ts";
import type { StoredPartition } from "./partitions.ts";

export interface RebuildTarget extends MoveTarget {
  /** The brokers of the replicas for which the target was chosen. */
  readonly present: readonly NodeId[];
}

/** Replaces all notes. The brokers that are missing from the list are no longer absent. */
interface NoteAbsences {
  readonly kind: "note-absences";
  readonly absences: readonly Absence[];
}

/** Like `start-moves`, but skips the partitions for which an operator has decided something else meanwhile. */
interface StartRebuild {
  readonly kind: "start-rebuild";
  readonly targets: readonly RebuildTarget[];
}

/** Like `cancel-moves`, but skips the moves that are not those of a rebuild, and declines nothing. */
interface WithdrawRebuild {
  readonly kind: "withdraw-rebuild";
  readonly replicaSetIds: readonly ReplicaSetId[];
}

interface Saved {
  readonly rebuilds?: {
    readonly absences: readonly Absence[];
    readonly begun: readonly NodeId[];
    readonly declined: readonly NodeId[];
  };
}

/** The notes on absent brokers, and the commands of their rebuild. */
export class Rebuilds implements MetadataSection {
  #absences: readonly Absence[] = [];
  /** The absent brokers off which a rebuild has started moves. */
  #begun = new Set<NodeId>();
  /** The absent brokers whose rebuild an operator has cancelled. */
  #declined = new Set<NodeId>();

  readonly commands = {
    "note-absences": ({ absences }: NoteAbsences, { sections }: ApplyContext): Applied<undefined> => {
      this.#absences = absences;
      for (const nodeId of this.#declined) {
        const isReset = this.absenceOf(nodeId) === undefined || sections.brokers.all.get(nodeId)?.state === "drained";
        if (isReset) this.#declined.delete(nodeId);
      }
      for (const nodeId of this.#begun) {
        if (this.absenceOf(nodeId) !== undefined) continue;
        this.#begun.delete(nodeId);
        // The broker has returned with too few replicas, and gets its share like a new one.
        const broker = sections.brokers.all.get(nodeId);
        if (broker !== undefined && broker.state !== "leaving") sections.balance.newcomers.add(nodeId);
      }
      return { result: undefined, change: NO_CHANGE };
    },
    "start-rebuild": ({ targets }: StartRebuild, { sections, index }: ApplyContext): Applied<undefined> => {
      const changed = targets.flatMap((planned) => {
        const found = sections.topics.partitionOf(planned.replicaSetId);
        if (found === undefined || !this.#isWanted(found.partition, planned, sections)) return [];
        checkTarget(found.partition, planned.target, found.topic.replicas, sections);
        return asRebuild(retargeted(found.partition, planned.target, index));
      });
      for (const nodeId of changed.flatMap(replacedBrokers)) this.#begun.add(nodeId);
      return { result: undefined, change: sections.topics.replacePartitions(changed) };
    },
    "withdraw-rebuild": ({ replicaSetIds }: WithdrawRebuild, { sections, index }: ApplyContext): Applied<undefined> => {
      const changed = cancellableRebuilds(replicaSetIds, sections).map((partition) => {
        const present = partition.replicas.map(({ nodeId }) => nodeId);
        return retargeted(partition, present, index);
      });
      return { result: undefined, change: sections.topics.replacePartitions(changed) };
    },
  };

  get absences(): readonly Absence[] {
    return this.#absences;
  }

  absenceOf(nodeId: NodeId): Absence | undefined {
    return this.#absences.find((absence) => absence.nodeId === nodeId);
  }

  isDeclined(nodeId: NodeId): boolean {
    return this.#declined.has(nodeId);
  }

  /** Notes that an operator cancels a move. If it belongs to a rebuild, that starts no more moves. */
  moveCancelled(partition: StoredPartition): void {
    if (isRebuilding(partition)) for (const nodeId of replacedBrokers(partition)) this.#declined.add(nodeId);
  }

  save(): Saved {
    const rebuilds = { absences: this.#absences, begun: [...this.#begun], declined: [...this.#declined] };
    return Object.values(rebuilds).some((list) => list.length > 0) ? { rebuilds } : {};
  }

  restore({ rebuilds }: Saved): void {
    this.#absences = rebuilds?.absences ?? [];
    this.#begun = new Set(rebuilds?.begun);
    this.#declined = new Set(rebuilds?.declined);
  }

  #isWanted(partition: StoredPartition, { present, target }: RebuildTarget, sections: MetadataSections): boolean {
    const isAbsent = (nodeId: NodeId): boolean =>
      this.absenceOf(nodeId) !== undefined &&
      !this.#declined.has(nodeId) &&
      sections.brokers.all.get(nodeId)?.state === undefined;
    return (
      (partition.move === undefined || isRebuilding(partition)) &&
      !sections.balance.pinned.has(partition.replicaSetId) &&
      partition.replicas.map(({ nodeId }) => nodeId).join() === present.join() &&
      present.every((nodeId) => target.includes(nodeId) || isAbsent(nodeId))
    );
  }
}

/** Returns those of the partitions whose move belongs to a rebuild and can still be cancelled. */
export const cancellableRebuilds = (ids: Iterable<ReplicaSetId>, sections: MetadataSections): StoredPartition[] =>
  [...ids]
    .flatMap((id) => sections.topics.partitionOf(id)?.partition ?? [])
    .filter((partition) => isRebuilding(partition) && mayCancel(partition, sections));

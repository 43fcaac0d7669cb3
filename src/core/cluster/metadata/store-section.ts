import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Claim, Seed } from "../../../base/topics/stored-topics.ts";
import type { StoreChange, StoreNotes } from "../store-info.ts";
import type { TopicInfo } from "../view.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";

/** The objects of further deleted topics stay in the store. */
const DELETED_MAX = 100_000;

interface ChangeStoreNotes extends StoreChange {
  readonly kind: "change-store-notes";
}

/**
 * The seeds of a topic may not fit into one command, so they precede its `create-topic`. Another attempt discards those
 * of the former one.
 */
interface StageSeed {
  readonly kind: "stage-seed";
  readonly attempt: string;
  readonly partition: number;
  readonly seed: Seed;
}

export interface StagedSeeds {
  readonly attempt: string;
  readonly count: number;
}

interface Saved {
  readonly store?: Pick<StoreNotes, "claim"> & {
    readonly deleted: readonly string[];
    readonly seeds: readonly (readonly [ReplicaSetId, Seed | null])[];
    readonly staged: readonly StageSeed[];
  };
}

export class StoreSection implements MetadataSection, StoreNotes {
  claim: Claim | undefined;
  deleted = new Set<string>();
  seeds = new Map<ReplicaSetId, Seed | null>();
  #staged: StageSeed[] = [];

  readonly commands = {
    "change-store-notes": (
      { claim, deleted, purged = [], seed, begun = [] }: ChangeStoreNotes,
      { sections }: ApplyContext,
    ): Applied<undefined> => {
      if (claim !== undefined && claim.generation > (this.claim?.generation ?? 0)) {
        this.claim = claim;
        this.deleted = new Set(deleted ?? this.deleted);
        for (const { topicId } of sections.topics.all.values()) this.deleted.delete(topicId);
      }
      for (const topicId of purged) this.deleted.delete(topicId);
      // All replicas must begin from the same seed, so none is ever replaced.
      if (seed !== undefined && this.seeds.get(seed[0]) === null) this.seeds.set(...seed);
      for (const id of begun) this.seeds.delete(id);
      return { result: undefined, change: NO_CHANGE };
    },
    "stage-seed": (command: StageSeed): Applied<undefined> => {
      if (this.#staged[0]?.attempt !== command.attempt) this.#staged = [];
      this.#staged.push(command);
      return { result: undefined, change: NO_CHANGE };
    },
  };

  /** @throws QuireError CONFLICT */
  checkStaged({ attempt, count }: StagedSeeds): void {
    if (this.#staged[0]?.attempt === attempt && this.#staged.length === count) return;
    throw new QuireError("CONFLICT", "another topic was attached at the same time; try again", { retryAfterMs: 100 });
  }

  topicAttached({ topicId, assignments }: TopicInfo): void {
    this.deleted.delete(topicId);
    for (const { partition, seed } of this.#staged.splice(0)) {
      const id = assignments[partition]?.replicaSetId;
      if (id !== undefined) this.seeds.set(id, seed);
    }
  }

  topicDeleted({ topicId, assignments, settings, isReadOnly }: TopicInfo): void {
    for (const { replicaSetId } of assignments) this.seeds.delete(replicaSetId);
    const hasObjects = this.claim !== undefined && settings.tiered !== undefined && isReadOnly !== true;
    if (hasObjects && this.deleted.size < DELETED_MAX) this.deleted.add(topicId);
  }

  save(): Saved {
    const isEmpty = this.claim === undefined && this.seeds.size + this.#staged.length === 0;
    return isEmpty
      ? {}
      : { store: { claim: this.claim, deleted: [...this.deleted], seeds: [...this.seeds], staged: this.#staged } };
  }

  restore({ store }: Saved): void {
    this.claim = store?.claim;
    this.deleted = new Set(store?.deleted);
    this.seeds = new Map(store?.seeds);
    this.#staged = [...(store?.staged ?? [])];
  }
}

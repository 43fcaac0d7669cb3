import type { ReplicaSetId } from "../../base/ids.ts";
import type { Claim, Seed } from "../../base/topics/stored-topics.ts";
import type { TopicInfo } from "./view.ts";

/** What the cluster metadata says about the object store. */
export interface StoreNotes {
  readonly claim: Claim | undefined;
  /** The ids of the deleted topics that may still have objects. */
  readonly deleted: ReadonlySet<string>;
  /**
   * The partitions that begin from the store, until their first election. With null, the replicas wait until the
   * controller has read the manifest.
   */
  readonly seeds: ReadonlyMap<ReplicaSetId, Seed | null>;
}

export interface StoreChange {
  /** Ignored, together with `deleted`, unless its generation is higher than the present one. */
  readonly claim?: Claim;
  /** Replaces the list. */
  readonly deleted?: readonly string[] | undefined;
  readonly purged?: readonly string[];
  /** Sets a seed that replicas wait for. */
  readonly seed?: readonly [ReplicaSetId, Seed];
  /** The partitions that need no seed any more. */
  readonly begun?: readonly ReplicaSetId[];
}

export interface Attachment {
  readonly topic: Omit<TopicInfo, "assignments">;
  /** By partition. */
  readonly seeds: readonly (Seed | undefined)[];
  /** The read-only topic of the same id that is deleted first. */
  readonly replaces: TopicInfo | undefined;
  readonly validateOnly: boolean;
}

/** Every broker can read the notes. The other methods throw the errors of `ClusterAdmin`. */
export interface StoreMetadata {
  notes(): StoreNotes;
  checkController(): void;
  change(change: StoreChange): Promise<void>;
  attach(attachment: Attachment): Promise<void>;
}

import type { ReplicaSetId } from "../../../../../base/ids.js";

export interface RestoredPartition {
  /** The id of its topic in the saved cluster. */
  readonly savedTopicId: string;
  readonly partition: number;
  readonly id: ReplicaSetId;
  /** The end of the restored records. */
  readonly endOffset: number;
  /** `Source.firstOffset`. */
  readonly firstOffset: number;
}

/** `origin` identifies the restore. */
export type RestoreStep =
  /** Keeps a page that `checkPage` has accepted. */
  | { readonly kind: "stage"; readonly origin: string; readonly number: number; readonly page: string }
  /** Turns the pages into sessions. The sources that are not restored, `others`, begin at their ends. */
  | {
      readonly kind: "restore";
      readonly origin: string;
      readonly pages: number;
      /** The version of the mappings, if they give names the same homes as the saved ones. From feature level 10 on. */
      readonly mappingsVersion?: number;
      readonly partitions: readonly RestoredPartition[];
      readonly others: readonly (readonly [source: ReplicaSetId, offset: number])[];
    };

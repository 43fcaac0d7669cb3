import type { ReplicaSetId } from "../../../../../base/ids.ts";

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

/** With the staged pages, this determines the restored sessions. */
export interface RestorePlan {
  readonly origin: string;
  readonly pages: number;
  /** The version of the mappings, if they give names the same homes as the saved ones. */
  readonly mappingsVersion?: number | undefined;
  readonly partitions: readonly RestoredPartition[];
}

/** `origin` identifies the restore. */
export type RestoreStep =
  /** Keeps a page that `checkPage` has accepted. */
  | { readonly kind: "stage"; readonly origin: string; readonly number: number; readonly page: string }
  /** Changes no state. Each replica builds one more slice of its `RestoreDraft`. */
  | ({ readonly kind: "draft" } & RestorePlan)
  /** Turns the pages into sessions. The sources that are not restored, `others`, begin at their ends. */
  | ({
      readonly kind: "restore";
      readonly others: readonly (readonly [source: ReplicaSetId, offset: number])[];
      /** Takes the sessions from the draft, which numbers its serials by itself. Absent below feature level 10. */
      readonly usesDraft?: true;
    } & RestorePlan);

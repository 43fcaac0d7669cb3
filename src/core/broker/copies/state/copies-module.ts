import { EntryKind } from "../../../../base/records/entry-kind.ts";
import type { PartitionModule } from "../../partition/partition-module.ts";
import { CopyState, isCopied } from "./copy-state.ts";

/** Partitions that are copies of others. */
export const copiesModule: PartitionModule = {
  name: "copies",
  entryKinds: [EntryKind.gap, EntryKind.origins],
  isChangedBy: isCopied,
  section: { tag: 10, version: 1 },
  stateClass: CopyState,
  mayPark: true,
};

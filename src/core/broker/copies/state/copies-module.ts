import { EntryKind } from "../../../../base/records/entry-kind.js";
import type { PartitionModule } from "../../partition/partition-module.js";
import { CopyState, isCopied } from "./copy-state.js";

/** Partitions that are copies of others. */
export const copiesModule: PartitionModule = {
  name: "copies",
  entryKinds: [EntryKind.gap, EntryKind.origins],
  isChangedBy: isCopied,
  section: { tag: 10, version: 1 },
  stateClass: CopyState,
  mayPark: true,
};

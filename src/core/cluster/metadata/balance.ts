import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { BalanceChange, BalanceNotes } from "../balance-info.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";

interface ChangeBalanceNotes extends BalanceChange {
  readonly kind: "change-balance-notes";
}

interface Saved {
  readonly balance?: {
    readonly newcomers: readonly NodeId[];
    readonly declinedReliefs: readonly NodeId[];
    readonly pinned: readonly ReplicaSetId[];
  };
}

/**
 * The notes on automatic moves. Each command also drops the notes on removed brokers and deleted partitions, which
 * bounds the section.
 */
export class Balance implements MetadataSection, BalanceNotes {
  readonly newcomers = new Set<NodeId>();
  readonly declinedReliefs = new Set<NodeId>();
  readonly pinned = new Set<ReplicaSetId>();

  readonly commands = {
    "change-balance-notes": (change: ChangeBalanceNotes, { sections }: ApplyContext): Applied<undefined> => {
      const isBroker = (nodeId: NodeId): boolean => sections.brokers.all.has(nodeId);
      update(this.newcomers, { remove: change.served, exists: isBroker });
      update(this.declinedReliefs, { add: change.declineReliefs, remove: change.allowReliefs, exists: isBroker });
      update(this.pinned, { add: change.pin, remove: change.unpin, exists: (id) => sections.topics.hasPartition(id) });
      return { result: undefined, change: NO_CHANGE };
    },
  };

  save(): Saved {
    const balance = {
      newcomers: [...this.newcomers],
      declinedReliefs: [...this.declinedReliefs],
      pinned: [...this.pinned],
    };
    return Object.values(balance).some((list) => list.length > 0) ? { balance } : {};
  }

  restore({ balance }: Saved): void {
    for (const nodeId of balance?.newcomers ?? []) this.newcomers.add(nodeId);
    for (const nodeId of balance?.declinedReliefs ?? []) this.declinedReliefs.add(nodeId);
    for (const id of balance?.pinned ?? []) this.pinned.add(id);
  }
}

interface Update<Item> {
  readonly add?: readonly Item[] | undefined;
  readonly remove: readonly Item[] | undefined;
  readonly exists: (item: Item) => boolean;
}

function update<Item>(items: Set<Item>, { add = [], remove = [], exists }: Update<Item>): void {
  for (const item of add) items.add(item);
  for (const item of remove) items.delete(item);
  for (const item of items) if (!exists(item)) items.delete(item);
}

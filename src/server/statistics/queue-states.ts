import { type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type { QueueGroupReport } from "../../core/links/broker-report.ts";
import { type QueueProgress, queueProgressOf } from "./queue-progress.ts";
import { RowJoin } from "./row-join.ts";
import type { SnapshotParts } from "./snapshot.ts";

/** Combines the rows on queue groups. While the groups and placements stay, an unchanged group keeps its progress. */
export class QueueStates {
  readonly #join = new RowJoin(({ id }: QueueGroupReport) => id);
  #source: Pick<SnapshotParts, "placements" | "queues"> | undefined;
  #all: QueueProgress[] = [];
  /** The positions in `#all`, by the id of the group. */
  #places = new Map<number, number>();

  *combine({ brokers, placements, queues }: SnapshotParts): Sliced<readonly QueueProgress[]> {
    const replaced = yield* this.#join.update(brokers.map(({ report }) => report?.queues ?? []));
    const isSame = placements === this.#source?.placements && queues === this.#source.queues;
    // Earlier snapshots still use the former list.
    const all = replaced !== undefined && isSame ? [...this.#all] : [];
    const set = (info: QueueProgress["info"], place: number): void => {
      const partitions = placements.get(info.topic)?.topic.partitions;
      if (partitions === undefined) return;
      all[place] = queueProgressOf(info, partitions, this.#join.rowsOf(info.id));
      this.#places.set(info.id, place);
    };
    if (replaced !== undefined && isSame) {
      yield* scan(replaced, ({ row }) => {
        const place = this.#places.get(row.id);
        if (place !== undefined) set((all[place] as QueueProgress).info, place);
      });
    } else {
      this.#places = new Map();
      yield* scan(queues, (info) => set(info, all.length));
    }
    [this.#all, this.#source] = [all, { placements, queues }];
    return all;
  }
}

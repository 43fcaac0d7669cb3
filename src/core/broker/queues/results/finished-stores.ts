import { unreachable } from "../../../../base/assert.ts";
import { resultLimits } from "../../../../base/queues/job-results.ts";
import type { ByteReader, PartsWriter } from "../../formats/bytes.ts";
import type { GroupState } from "../state/group-state.ts";
import type { JobIds } from "../state/job-ids.ts";
import { type IdHashes, NO_ID } from "./finished-page.ts";
import type { FinishedStep } from "./finished-steps.ts";
import { FinishedStore, type StoreOwner } from "./finished-store.ts";

interface PartitionJobs {
  readonly groups: ReadonlyMap<number, GroupState>;
  readonly jobIds: JobIds;
}

/**
 * The finished jobs of all groups in one partition: applies their steps, bounds their sum, and writes them into
 * snapshots.
 */
export class FinishedStores implements StoreOwner {
  timeMs = 0;
  discardsLeft = 0;
  readonly #state: PartitionJobs;

  constructor(state: PartitionJobs) {
    this.#state = state;
  }

  /** The ids of the groups with a store. Undefined without any. */
  get groups(): number[] | undefined {
    const ids = [...this.#state.groups].filter(([, group]) => group.finished !== undefined).map(([id]) => id);
    return ids.length === 0 ? undefined : ids;
  }

  /** Must be called before an entry finishes jobs. */
  beginEntry(timeMs: number): void {
    this.timeMs = Math.floor(timeMs);
    this.discardsLeft = resultLimits.discardedAtOnce;
  }

  /** Returns the number of imported jobs. */
  apply(step: FinishedStep): number {
    const group = this.#state.groups.get(step.group);
    if (group === undefined) return 0;
    group.finished ??= new FinishedStore(this);
    switch (step.kind) {
      case "keep-finished":
        group.finished.keep(step);
        return 0;
      case "sweep-finished":
        while (group.finished.hasExpired(step.nowMs)) group.finished.dropOldest();
        return 0;
      case "import-finished":
        return group.finished.import(Buffer.from(step.rows, "base64"));
      default:
        return unreachable(step);
    }
  }

  idOf(offset: number): IdHashes {
    const { jobIds } = this.#state;
    return jobIds.size === 0 ? NO_ID : (jobIds.hashesAt(offset) ?? NO_ID);
  }

  /** The largest store gives way, so that a busy group cannot displace the results of a quiet one. */
  pageFilled(): void {
    const stores = this.#stores;
    while (stores.reduce((sum, { bytes }) => sum + bytes, 0) > resultLimits.finishedBytesPerPartition) {
      stores.reduce((largest, store) => (store.bytes > largest.bytes ? store : largest)).dropOldest();
    }
  }

  write(writer: PartsWriter): void {
    if (this.groups !== undefined) writer.number(this.timeMs);
    for (const store of this.#stores) store.write(writer);
  }

  read(reader: ByteReader, groups: readonly number[] | undefined): void {
    if (groups === undefined) return;
    this.timeMs = reader.number();
    for (const id of groups) {
      const group = this.#state.groups.get(id) as GroupState;
      group.finished = new FinishedStore(this);
      group.finished.read(reader);
    }
  }

  get #stores(): FinishedStore[] {
    return [...this.#state.groups.values()].flatMap(({ finished }) => finished ?? []);
  }
}

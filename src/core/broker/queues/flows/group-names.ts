import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { FlowJob } from "./flow-job.ts";

interface DeletedGroup {
  readonly id: number;
  /** The end of the log at the deletion. Later jobs wait for a new group with the name. */
  readonly before: number;
}

export interface SavedGroupNames {
  readonly present: [number, string][];
  readonly deleted: [string, DeletedGroup][];
}

/**
 * Beyond this number, the jobs of the oldest deleted group wait for a new one. The leader has forgotten them long
 * before.
 */
const DELETED_MAX = 1_000;

/**
 * Tells a deleted group from one that has not begun yet. Links have only its name, which the cluster metadata loses
 * with the group.
 */
export class GroupNames {
  /** By the id of the group. */
  readonly present: LazyMap<number, string>;
  readonly #deleted: LazyMap<string, DeletedGroup>;

  constructor(saved?: SavedGroupNames) {
    this.present = new LazyMap(saved?.present);
    this.#deleted = new LazyMap(saved?.deleted);
  }

  ended(id: number, before: number): void {
    const name = this.present.get(id);
    if (name === undefined) return;
    this.present.delete(id);
    this.#deleted.delete(name);
    this.#deleted.set(name, { id, before });
    if (this.#deleted.size > DELETED_MAX) this.#deleted.delete(this.#deleted.keys().next().value as string);
  }

  /** Returns the id of the job's group, if that was deleted after the job was sent. */
  deletedGroupOf({ link, offset }: FlowJob): number | undefined {
    const group = this.#deleted.get(link.group);
    return group !== undefined && offset < group.before ? group.id : undefined;
  }

  save(): SavedGroupNames | undefined {
    return this.present.size + this.#deleted.size === 0
      ? undefined
      : { present: [...this.present], deleted: [...this.#deleted] };
  }
}

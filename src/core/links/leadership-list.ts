import type { ReplicaSetId, Term } from "../../base/ids.ts";
import type { Leadership } from "../cluster/view.ts";

/** The sum of the announcements of one broker: the replica sets that it leads, and those that it has parked. */
export class LeadershipList {
  readonly #led = new Map<ReplicaSetId, Term>();
  readonly #parked = new Map<ReplicaSetId, Term>();

  apply(changes: readonly Leadership[]): void {
    for (const { replicaSetId, term, leads, isParked } of changes) {
      if (leads) this.#led.set(replicaSetId, term);
      else this.#led.delete(replicaSetId);
      if (isParked) this.#parked.set(replicaSetId, term);
      else this.#parked.delete(replicaSetId);
    }
  }

  clear(): void {
    this.#led.clear();
    this.#parked.clear();
  }

  all(): Leadership[] {
    const lines: Leadership[] = [];
    for (const [replicaSetId, term] of this.#led) lines.push({ replicaSetId, term, leads: true });
    for (const [replicaSetId, term] of this.#parked) lines.push({ replicaSetId, term, leads: false, isParked: true });
    return lines;
  }
}

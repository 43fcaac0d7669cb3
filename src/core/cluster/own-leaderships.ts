import type { ReplicaSetId, Term } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { Leadership } from "./view.ts";

/**
 * The replica sets that this broker leads. All changes within one turn of the event loop are announced to the other
 * brokers in one list.
 */
export class OwnLeaderships {
  readonly #clock: Clock;
  readonly #announce: (changes: readonly Leadership[]) => void;
  readonly #led = new Map<ReplicaSetId, Term>();
  /**
   * The leaders that do not serve yet. Their end is announced too: followers may fall asleep while a leader still
   * applies its log, and would never replace it.
   */
  readonly #elected = new Map<ReplicaSetId, Term>();
  /** The replicas that were announced as parked. */
  readonly #parked = new Map<ReplicaSetId, Term>();
  readonly #changes = new Map<ReplicaSetId, Leadership>();

  constructor(clock: Clock, announce: (changes: readonly Leadership[]) => void) {
    this.#clock = clock;
    this.#announce = announce;
  }

  all(): Leadership[] {
    return [...this.#led].map(([replicaSetId, term]) => ({ replicaSetId, term, leads: true }));
  }

  /** Updates the leaderships after the role, term, `serving` or failure of a replica has changed. */
  changed({
    replicaSetId,
    role,
    serving,
    term,
    failure,
  }: Pick<Replica, "replicaSetId" | "role" | "serving" | "term" | "failure">): void {
    const isElected = role === "leader" && failure === undefined;
    const leads = isElected && serving;
    const before = this.#led.get(replicaSetId);
    if (!isElected || (!serving && before !== undefined)) this.removed(replicaSetId);
    if (isElected && !serving) this.#elected.set(replicaSetId, term);
    if (!leads || before === term) return;
    this.#elected.delete(replicaSetId);
    this.#parked.delete(replicaSetId);
    this.#led.set(replicaSetId, term);
    this.#announceSoon({ replicaSetId, term, leads: true });
  }

  /** Removes a replica set that this broker no longer leads, for example because its replica was stopped. */
  removed(replicaSetId: ReplicaSetId): void {
    const term = this.#led.get(replicaSetId) ?? this.#elected.get(replicaSetId);
    if (term === undefined) return;
    this.#elected.delete(replicaSetId);
    this.#parked.delete(replicaSetId);
    this.#led.delete(replicaSetId);
    this.#announceSoon({ replicaSetId, term, leads: false });
  }

  parked(replicaSetId: ReplicaSetId, term: Term): void {
    this.#parked.set(replicaSetId, term);
    this.#announceSoon({ replicaSetId, term, leads: false, isParked: true });
  }

  /** Withdraws the announcement of `parked`, unless a later one has replaced it. */
  unparked(replicaSetId: ReplicaSetId): void {
    const term = this.#parked.get(replicaSetId);
    if (term === undefined) return;
    this.#parked.delete(replicaSetId);
    this.#announceSoon({ replicaSetId, term, leads: false });
  }

  #announceSoon(change: Leadership): void {
    this.#changes.set(change.replicaSetId, change);
    if (this.#changes.size > 1) return;
    this.#clock.soon(() => {
      const changes = [...this.#changes.values()];
      this.#changes.clear();
      this.#announce(changes);
    });
  }
}

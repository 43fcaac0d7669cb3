import { SetsByKey } from "../../base/algorithms/sets-by-key.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { ViewChange } from "./view.ts";

type Watcher = (change: ViewChange) => void;

interface PendingChange extends ViewChange {
  all: boolean;
  readonly topics: Set<string>;
  readonly leaders: Set<ReplicaSetId>;
  /** Whether the watchers of all topics are called. */
  concernsCluster: boolean;
  /** The topics whose watchers are called. */
  readonly concerned: Set<string>;
}

/**
 * Collects the changes of the cluster view, and calls its watchers at the end of the turn of the event loop. Each
 * consumer has a watcher, so the watchers of a topic are not called for the changes of other topics.
 */
export class ViewWatchers {
  readonly #clock: Pick<Clock, "soon">;
  readonly #general = new Set<Watcher>();
  readonly #ofTopics = new Set<Watcher>();
  readonly #byTopic = new SetsByKey<string, Watcher>();
  #pending: PendingChange | undefined;

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  /** See `ClusterView.watch`. */
  add(changed: Watcher, topic?: string): () => void {
    if (topic === undefined) {
      this.#general.add(changed);
      return () => this.#general.delete(changed);
    }
    const watcher: Watcher = (change) => changed(change);
    this.#ofTopics.add(watcher);
    this.#byTopic.add(topic, watcher);
    return () => {
      this.#ofTopics.delete(watcher);
      this.#byTopic.delete(topic, watcher);
    };
  }

  /** Schedules a call of the watchers, if none is scheduled. Returns their change, to which the caller adds. */
  notifySoon(): PendingChange {
    if (this.#pending !== undefined) return this.#pending;
    const pending: PendingChange = {
      all: false,
      topics: new Set(),
      leaders: new Set(),
      concernsCluster: false,
      concerned: new Set(),
    };
    this.#pending = pending;
    this.#clock.soon(() => this.#notify(pending));
    return pending;
  }

  #notify({ all, topics, leaders, concernsCluster, concerned }: PendingChange): void {
    this.#pending = undefined;
    const change = { all, topics, leaders };
    const ofTopics = concernsCluster
      ? [...this.#ofTopics]
      : [...concerned].flatMap((topic) => [...this.#byTopic.get(topic)]);
    for (const changed of [...this.#general]) changed(change);
    for (const changed of ofTopics) if (this.#ofTopics.has(changed)) changed(change);
  }
}

import type { ReplicaSetId } from "../base/ids.ts";
import type { Clock, Timer } from "../base/ports.ts";
import { isInternalTopic } from "../base/topics/coordinator-topic.ts";
import type { ClusterView, ViewChange } from "../core/cluster/view.ts";
import type { WatchMetadataResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { brokerMetadata, followedController, type MetadataParts, metadataDelta } from "./metadata-messages.ts";
import { allTopics, snapshotPage, type TopicPage } from "./metadata-pages.ts";

/**
 * A message that many WatchMetadata streams can send. It is serialized only once, because all of them send the same
 * object.
 */
export interface SharedMessage {
  readonly message: Init<WatchMetadataResponse>;
  readonly bytes: number;
}

/** The parts of the cluster metadata that have changed. */
export interface MetadataChange extends MetadataParts {
  /** Whether the metadata was replaced as a whole. Every watcher then needs a new snapshot. */
  readonly all: boolean;
  readonly topics: ReadonlySet<string>;
  readonly leaders: ReadonlyMap<string, readonly number[]>;
  readonly controller: boolean;
  /**
   * Returns a message with the new state of the changed parts. All calls return the same object, so that many streams
   * can share it.
   */
  readonly delta: () => SharedMessage;
}

/**
 * The limits of the pause after a report to the watchers. Changes during the pause are reported together at its end.
 */
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 1_000;
/**
 * The ratio of a pause to the duration of the report before it. Without pauses, a broker with many watchers and many
 * partitions could be too busy with reports to answer other brokers. They would then consider the broker dead, which
 * would be another change to report.
 */
const PAUSE_FACTOR = 20;

/**
 * Reports changes in the cluster view to all watchers. The work for a change depends on the parts that changed, not on
 * the number of topics.
 */
export class MetadataFeed {
  readonly #view: ClusterView;
  readonly #clock: Clock;
  readonly #watchers = new Set<(change: MetadataChange) => void>();
  /** The brokers at the last call of `#compareBrokers`, as JSON. */
  #brokers = "";
  #controller = 0;
  #unwatchView: (() => void) | undefined;
  #pause: Timer | undefined;
  /** The duration of the last report. */
  #lastSpentMs = 0;
  /** The changes since the last report. */
  #pending: { all: boolean; readonly topics: Set<string>; readonly leaders: Set<ReplicaSetId> } | undefined;
  /** The pages of all topics at one version of the view. The key is the topic name after which a page begins. */
  #pages = { version: -1, byStart: new Map<string, SharedMessage & Pick<TopicPage, "next">>() };

  constructor(view: ClusterView, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
  }

  /**
   * Reports all later changes to `changed`, until the returned function is called. The first report may include changes
   * from before `watch`.
   */
  watch(changed: (change: MetadataChange) => void): () => void {
    if (this.#unwatchView === undefined) {
      this.#compareBrokers();
      this.#unwatchView = this.#view.watch((change) => this.#viewChanged(change));
    }
    this.#watchers.add(changed);
    return () => {
      this.#watchers.delete(changed);
      if (this.#watchers.size > 0) return;
      this.#unwatchView?.();
      this.#unwatchView = undefined;
      this.#pause?.cancel();
      this.#pause = undefined;
      this.#pending = undefined;
      this.#pages = { version: -1, byStart: new Map() };
    };
  }

  /**
   * Returns the page that begins after the name `after` in the list of all topics. `toMessage` runs once for each page
   * and version of the view.
   */
  page(after: string, toMessage: (page: TopicPage) => SharedMessage): SharedMessage & Pick<TopicPage, "next"> {
    const { version } = this.#view;
    if (this.#pages.version !== version) this.#pages = { version, byStart: new Map() };
    let shared = this.#pages.byStart.get(after);
    if (shared === undefined) {
      const page = snapshotPage(this.#view, allTopics, after);
      shared = { ...toMessage(page), next: page.next };
      this.#pages.byStart.set(after, shared);
    }
    return shared;
  }

  #viewChanged(change: ViewChange): void {
    if (this.#pause !== undefined) {
      this.#pending ??= { all: false, topics: new Set(), leaders: new Set() };
      this.#pending.all ||= change.all;
      for (const name of change.topics) this.#pending.topics.add(name);
      for (const id of change.leaders) this.#pending.leaders.add(id);
      return;
    }
    const beginMs = this.#clock.monotonicMs();
    this.#report(change);
    const spentMs = this.#clock.monotonicMs() - beginMs;
    // One slow report can mean that the process has lost its core. A long pause after it would keep clients from their
    // new leaders.
    const costMs = Math.min(spentMs, this.#lastSpentMs);
    this.#lastSpentMs = spentMs;
    this.#pause = this.#clock.after(Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * costMs)), () => {
      this.#pause = undefined;
      const pending = this.#pending;
      this.#pending = undefined;
      if (pending !== undefined) this.#viewChanged(pending);
    });
  }

  #report(viewChange: ViewChange): void {
    const { all } = viewChange;
    const { topics, leaders } = this.#changedParts(viewChange);
    const { brokers, controller } = this.#compareBrokers();
    if (!all && topics.size + leaders.size === 0 && !brokers && !controller) return;
    let delta: SharedMessage | undefined;
    const change: MetadataChange = {
      all,
      topics,
      leaders,
      brokers,
      controller,
      delta: () => {
        delta ??= metadataDelta(this.#view, { topics, leaders, brokers });
        return delta;
      },
    };
    for (const watcher of [...this.#watchers]) watcher(change);
  }

  /**
   * Returns whether the brokers (with the feature level) or the controller differ from those of the last call. Stores
   * the present ones for the next call.
   */
  #compareBrokers(): { brokers: boolean; controller: boolean } {
    const now = JSON.stringify([this.#view.featureLevel, brokerMetadata(this.#view)]);
    const controller = followedController(this.#view);
    const change = { brokers: now !== this.#brokers, controller: controller !== this.#controller };
    this.#brokers = now;
    this.#controller = controller;
    return change;
  }

  /**
   * Returns the changed topics and, for other topics, the partitions whose leader has changed. If more than half of a
   * topic's partitions have a new leader, the whole topic counts as changed.
   */
  #changedParts({ topics: changed, leaders: replicaSets }: ViewChange): Pick<MetadataChange, "topics" | "leaders"> {
    const topics = new Set(changed);
    const leaders = new Map<string, number[]>();
    for (const id of replicaSets) {
      const found = this.#view.partitionOf(id);
      if (found === undefined || isInternalTopic(found.topic.name) || topics.has(found.topic.name)) continue;
      const { topic, partition } = found;
      const partitions = leaders.get(topic.name);
      if (partitions === undefined) leaders.set(topic.name, [partition.partition]);
      else partitions.push(partition.partition);
      if (2 * (partitions?.length ?? 1) <= topic.partitions) continue;
      leaders.delete(topic.name);
      topics.add(topic.name);
    }
    return { topics, leaders };
  }
}

import type { ReplicaSetId } from "../../../../base/ids.ts";
import { KIB } from "../../../../base/limits.ts";
import { runSliced, type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import type { StoredMessage } from "../../model/message.ts";
import { isShared, withoutShare } from "../../model/names.ts";
import { SubscriptionTree } from "../../model/subscription-tree.ts";
import type { Cut, Matches } from "../../state/sessions/steps.ts";
import { fencesBefore } from "../feed/fences-before.ts";
import { type FeedReceiver, MessageFeed } from "../feed/message-feed.ts";
import type { Coordination } from "./coordination.ts";

const PART_CHARS = 128 * KIB;
const NUMBER_CHARS = 12;

/**
 * Matches the feed against the filters of a coordinator. Its steps have the order of the feed, so a subscription begins
 * exactly at its place in the log.
 */
export class Matcher implements FeedReceiver {
  readonly #coordination: Coordination;
  readonly #plain: SubscriptionTree<string>;
  readonly #shared: SubscriptionTree<Set<string>>;
  /** The filters of steps that are not applied yet, with their numbers of steps. */
  readonly #pending = new Map<string, number>();
  /** The sources whose positions have advanced since their last step. */
  readonly #unwritten = new Set<ReplicaSetId>();
  /** The matches of the present turn. */
  #found = new Map<string, number[]>();
  #feed: MessageFeed | undefined;
  /** Resolves when the stored filters are in the trees. */
  readonly #loaded: Promise<void>;
  #isLoaded = false;
  /** The version of the view whose fences are written. */
  #fencesVersion = -1;

  constructor(coordination: Coordination) {
    this.#coordination = coordination;
    this.#plain = new SubscriptionTree(coordination.routing.mqttBroker.config);
    this.#shared = new SubscriptionTree(coordination.routing.mqttBroker.config);
    // Restored backlogs have no fences yet, and a device may connect at once.
    if (coordination.tables.backlogs.lists.size > 0) this.#writeFences();
    this.#loaded = runSliced(coordination.routing.scheduler.of({}), this.#load());
  }

  /**
   * Waits until the feed has reached a cut. `commit` must then write its step at once, and resolve when it is applied.
   *
   * @throws QuireError
   */
  async subscribe(filters: readonly string[], cut: Cut, commit: (begin: Cut) => Promise<unknown>): Promise<void> {
    if (filters.length === 0) return void (await commit([]));
    for (const filter of filters) {
      this.#pending.set(filter, (this.#pending.get(filter) ?? 0) + 1);
      this.#add(filter);
    }
    try {
      if (!this.#isLoaded) await this.#loaded;
      this.#coordination.signal.throwIfAborted();
      const feed = this.#feed ?? this.#startFeed();
      await feed.reach(cut);
      // A successor must not match the earlier records for the new subscription.
      this.writePositions();
      await commit(feed.at(cut));
    } finally {
      for (const filter of filters) {
        const steps = (this.#pending.get(filter) ?? 0) - 1;
        if (steps > 0) this.#pending.set(filter, steps);
        else this.#pending.delete(filter);
        this.forgetIfUnused(filter);
      }
    }
  }

  forgetIfUnused(filter: string): void {
    if (this.#pending.has(filter) || this.#coordination.tables.backlogs.lists.has(filter)) return;
    const groups = isShared(filter) ? this.#shared.get(withoutShare(filter)) : undefined;
    if (groups === undefined) this.#plain.delete(filter);
    else if (groups.delete(filter) && groups.size === 0) this.#shared.delete(withoutShare(filter));
    if (this.#plain.isEmpty && this.#shared.isEmpty) this.close();
  }

  /** Stores the positions that have advanced without matches. */
  writePositions(): void {
    if (this.#feed !== undefined) this.#writeFences();
    for (const source of this.#unwritten) {
      this.#coordination.writer.write({
        kind: "match",
        source,
        part: 0,
        matches: [],
        next: this.#feed?.positions.get(source) as number,
      });
    }
    this.#unwritten.clear();
  }

  /** Hosts deliver QoS 0 from their own feeds, except to shared groups. */
  visit(_source: ReplicaSetId, message: StoredMessage): number {
    const { qos, offset } = message;
    const filters = qos === 0 ? [] : this.#plain.match(message);
    if (!this.#shared.isEmpty) {
      const { byFilter } = this.#coordination.tables.groups;
      for (const groups of this.#shared.match(message)) {
        for (const filter of groups)
          if (qos > 0 || byFilter.get(filter)?.isOnline || this.#pending.has(filter)) filters.push(filter);
      }
    }
    for (const filter of filters) {
      const runs = this.#found.get(filter);
      if (runs === undefined) this.#found.set(filter, [offset, 1]);
      else if ((runs.at(-2) as number) + (runs.at(-1) as number) === offset) runs.push((runs.pop() as number) + 1);
      else runs.push(offset, 1);
    }
    return filters.length;
  }

  advanced(source: ReplicaSetId, next: number): Promise<void> | undefined {
    if (this.#found.size === 0) return void this.#unwritten.add(source);
    this.#writeFences();
    const { writer } = this.#coordination;
    let [matches, chars, part]: [Matches[], number, number] = [[], 0, 0];
    for (const [filter, runs] of this.#found) {
      matches.push([filter, runs]);
      chars += filter.length + runs.length * NUMBER_CHARS;
      if (chars < PART_CHARS) continue;
      writer.write({ kind: "match", source, part: part++, matches });
      [matches, chars] = [[], 0];
    }
    writer.write({ kind: "match", source, part, matches, next });
    this.#found = new Map();
    this.#unwritten.delete(source);
    return writer.isBusy ? writer.commit({ kind: "confirm" }).then(() => {}) : undefined;
  }

  close(): void {
    this.#feed?.close();
    this.#feed = undefined;
    this.#unwritten.clear();
  }

  /** Writes the recorded fences that the tables lack. They must precede the matches of their source. */
  #writeFences(): void {
    const { routing, tables, writer } = this.#coordination;
    const { view, mqtt } = routing;
    if (view.version === this.#fencesVersion) return;
    this.#fencesVersion = view.version;
    for (const source of mqtt.mappings.sources()) {
      const fences = fencesBefore(view, source);
      if (fences.length === 0 || !fences.every(([, fence]) => Number.isFinite(fence))) continue;
      if (String(fences) !== String(tables.backlogs.fences.get(source.id)))
        writer.write({ kind: "fences", source: source.id, fences });
    }
  }

  /** Loads the stored subscriptions. No list can appear meanwhile, because `subscribe` waits. */
  *#load(): Sliced<void> {
    const { routing, tables, signal } = this.#coordination;
    const { lists, positions } = tables.backlogs;
    yield* scan(lists.keys(), (filter) => this.#add(filter));
    this.#isLoaded = true;
    if (lists.size > 0 && !signal.aborted)
      this.#feed = new MessageFeed(routing, this, positions, tables.restores.state.done?.firstOffsets);
  }

  /** Starts to read the sources. The stored positions date from earlier subscriptions, and are replaced. */
  #startFeed(): MessageFeed {
    this.#feed = new MessageFeed(this.#coordination.routing, this);
    for (const source of this.#feed.positions.keys()) this.#unwritten.add(source);
    return this.#feed;
  }

  #add(filter: string): void {
    if (isShared(filter))
      this.#shared.set(withoutShare(filter), (this.#shared.get(withoutShare(filter)) ?? new Set<string>()).add(filter));
    else this.#plain.set(filter, filter);
  }
}

import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { DropReason } from "../../model/losses.ts";
import type { Grant } from "../../model/subscription.ts";
import type { BacklogQueue } from "./backlog-queue.ts";
import type { Ledger } from "./ledger.ts";
import { MatchList, type Subscriber, Subscription, Track } from "./match-list.ts";
import type { Cut, Matches, Place, StepOf } from "./steps.ts";

interface Cursor {
  readonly subscription: Subscription;
  readonly track: Track;
  ordinal: number;
  offset: number;
}

export type Taken = Place & { readonly grants: readonly Grant[] };

/** The match lists of a coordinator. */
export class Backlogs {
  lists = new Map<string, MatchList>();
  /** The offset up to which each source is matched. -1 while its leader has not told where to begin. */
  readonly positions = new Map<ReplicaSetId, number>();
  /** For a source that a growth has added, the fences in its ancestors, oldest first. */
  readonly fences = new Map<ReplicaSetId, Cut>();
  /** The tracks of all lists, oldest first. None is empty. */
  tracks = new Set<Track>();
  /** The earlier parts of a `match` step. */
  staged: readonly Matches[] = [];
  readonly #ledger: Ledger;
  readonly #changed = new Set<Track>();
  /** The runs of all tracks. */
  #runs = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  listOf(filter: string): MatchList {
    return this.lists.getOrInsertComputed(filter, () => new MatchList(filter));
  }

  /** The subscription begins after the present matches. */
  subscribe(subscriber: Subscriber, filter: string, grant: Grant): Subscription {
    const list = this.listOf(filter);
    const subscription = new Subscription(list, subscriber, grant);
    list.put(subscription);
    subscription.skipBacklog();
    return subscription;
  }

  unsubscribe(subscription: Subscription, reason: DropReason): void {
    const { list } = subscription;
    this.#ledger.drop(reason, subscription.backlog, { filter: list.filter });
    list.remove(subscription);
    for (const track of list.tracks) {
      track.move(subscription, 0);
      this.#touch(track);
    }
    if (list.size > 0) return;
    this.lists.delete(list.filter);
    this.#ledger.observer?.listEnded(list.filter);
  }

  addTrack(track: Track): Track {
    track.list.tracks = track.list.tracks.concat(track);
    this.tracks.add(track);
    this.#runs += track.offsets.runs;
    return track;
  }

  /** While it has no lists, takes over the lists and positions of tidy backlogs that are not used again. */
  takeOver(other: Backlogs): void {
    this.lists = other.lists;
    this.tracks = other.tracks;
    for (const [source, offset] of other.positions) this.positions.set(source, offset);
    this.#runs = other.#runs;
  }

  /** Returns the subscribers that may take new messages. */
  match({ source, part, matches, next }: StepOf<"match">): Set<Subscriber> {
    const woken = new Set<Subscriber>();
    this.staged = part === 0 ? matches : this.staged.concat(matches);
    if (next === undefined) return woken;
    for (const [filter, runs] of this.staged) {
      const list = this.lists.get(filter);
      if (list === undefined) continue;
      const track = list.trackOf(source) ?? this.addTrack(new Track(list, source));
      this.#runs -= track.offsets.runs;
      for (let at = 0; at < runs.length; at += 2) track.offsets.append(runs[at] as number, runs[at + 1] as number);
      this.#runs += track.offsets.runs;
      this.#touch(track);
      for (const subscription of list.online) {
        subscription.subscriber.queue?.update(subscription, source);
        woken.add(subscription.subscriber);
      }
    }
    this.staged = [];
    this.positions.set(source, next);
    return woken;
  }

  /**
   * Takes the next messages of one subscriber. A message that matches several of its subscriptions is taken once.
   *
   * @param turn selects the first source, so that a busy one does not starve the others
   */
  take(subscriptions: Iterable<Subscription>, count: number, turn: number): Taken[] {
    if (count <= 0) return [];
    const all = cursorsOf(subscriptions);
    if (all.length === 1 || this.fences.size === 0)
      return takeInTurns(all, { count, turn }, (cursors) => this.#takeOldest(cursors));
    const bySource = new Map(all.map((cursors) => [(cursors[0] as Cursor).track.source, cursors]));
    const oldestIn = (source: ReplicaSetId): number => oldestOf(bySource.get(source) ?? []);
    return takeInTurns([...bySource.keys()], { count, turn }, (source) =>
      this.#takeOldest(bySource.get(this.#nextFor(source, oldestIn)) as Cursor[]),
    );
  }

  /** Like `take`, for a large session. */
  takeQueued(queue: BacklogQueue, count: number, turn: number): Taken[] {
    if (count <= 0) return [];
    const oldestIn = (source: ReplicaSetId): number => queue.oldest(source)?.offset ?? Number.POSITIVE_INFINITY;
    return takeInTurns(queue.sources(), { count, turn }, (source) =>
      this.#takeOldestQueued(queue, this.#nextFor(source, oldestIn)),
    );
  }

  trim({ source, before }: StepOf<"trim">): void {
    if (before === undefined) {
      this.positions.delete(source);
      this.fences.delete(source);
    }
    for (const track of this.tracks)
      if (track.source === source)
        this.#discard(track, track.offsets.ordinalOf(before ?? Number.POSITIVE_INFINITY), "retention");
  }

  /**
   * Removes the offsets that all subscriptions have taken, and applies the limit. It runs after each step, so the order
   * within a step does not matter.
   */
  tidy(): void {
    if (this.#changed.size === 0) return;
    for (const track of this.#changed) if (track.changes >= track.list.size) this.#removeTaken(track);
    this.#changed.clear();
    const { backlogRuns } = this.#ledger.limits;
    if (this.#runs > backlogRuns) this.#shrink(Math.floor(backlogRuns * 0.9));
  }

  /** A source gives its turn to the oldest ancestor in which the subscriber has messages before the fence. */
  #nextFor(source: ReplicaSetId, oldestIn: (source: ReplicaSetId) => number): ReplicaSetId {
    return this.fences.get(source)?.find(([ancestor, fence]) => oldestIn(ancestor) < fence)?.[0] ?? source;
  }

  #takeOldest(cursors: readonly Cursor[]): Taken | undefined {
    const offset = oldestOf(cursors);
    if (offset === Number.POSITIVE_INFINITY) return undefined;
    const grants: Grant[] = [];
    for (const cursor of cursors) {
      if (cursor.offset !== offset) continue;
      const { subscription, track } = cursor;
      grants.push(subscription.grant);
      cursor.offset = track.offsets.offsetAt(++cursor.ordinal);
      track.move(subscription, cursor.ordinal);
      this.#touch(track);
    }
    return { source: (cursors[0] as Cursor).track.source, offset, grants };
  }

  #takeOldestQueued(queue: BacklogQueue, source: ReplicaSetId): Taken | undefined {
    const offset = queue.oldest(source)?.offset;
    if (offset === undefined) return undefined;
    const grants: Grant[] = [];
    for (let head = queue.oldest(source); head?.offset === offset; head = queue.oldest(source)) {
      const { subscription } = head;
      const track = subscription.list.trackOf(source) as Track;
      grants.push(subscription.grant);
      track.move(subscription, track.positionOf(subscription) + 1);
      this.#touch(track);
    }
    // The order of equal offsets in the queue differs between replicas.
    return { source, offset, grants: grants.sort((a, b) => a - b) };
  }

  #touch(track: Track): void {
    track.changes += 1;
    this.#changed.add(track);
  }

  #removeTaken(track: Track): void {
    let slowest = track.offsets.end;
    for (const subscription of track.list.all) slowest = Math.min(slowest, track.positionOf(subscription));
    track.changes = 0;
    this.#removeBefore(track, slowest);
  }

  /** Cuts the longest tracks down to a common length, so that a short backlog never pays for a long one. */
  #shrink(runsMax: number): void {
    for (const track of this.tracks) this.#removeTaken(track);
    const tracks = [...this.tracks].sort((a, b) => a.offsets.runs - b.offsets.runs);
    let room = runsMax;
    for (const [at, track] of tracks.entries()) {
      const excess = track.offsets.runs - Math.floor(room / (tracks.length - at));
      if (excess > 0) this.#discard(track, track.offsets.ordinalAfterRuns(excess), "backlog_limit");
      room -= track.offsets.runs;
    }
  }

  #discard(track: Track, before: number, reason: DropReason): void {
    if (before === track.offsets.first) return;
    let total = 0;
    for (const subscription of track.list.all) {
      const lost = Math.max(0, before - track.positionOf(subscription));
      subscription.subscriber.lost += lost;
      total += lost;
    }
    this.#ledger.drop(reason, total, { filter: track.list.filter });
    this.#removeBefore(track, before);
  }

  #removeBefore(track: Track, ordinal: number): void {
    const { offsets, positions, list } = track;
    this.#runs -= offsets.runs;
    offsets.removeBefore(ordinal);
    this.#runs += offsets.runs;
    for (const [subscription, position] of positions ?? []) track.move(subscription, position);
    if (offsets.runs === 0 && this.tracks.delete(track))
      list.tracks = list.tracks.toSpliced(list.tracks.indexOf(track), 1);
  }
}

function oldestOf(cursors: readonly Cursor[]): number {
  let offset = Number.POSITIVE_INFINITY;
  for (const cursor of cursors) offset = Math.min(offset, cursor.offset);
  return offset;
}

function takeInTurns<Source>(
  sources: Source[],
  { count, turn }: { readonly count: number; readonly turn: number },
  takeOldest: (source: Source) => Taken | undefined,
): Taken[] {
  const taken: Taken[] = [];
  while (taken.length < count && sources.length > 0) {
    const at = (turn + taken.length) % sources.length;
    const next = takeOldest(sources[at] as Source);
    if (next === undefined) sources.splice(at, 1);
    else taken.push(next);
  }
  return taken;
}

/** Returns the cursors that have a backlog, by source. */
function cursorsOf(subscriptions: Iterable<Subscription>): Cursor[][] {
  const cursors: Cursor[] = [];
  for (const subscription of subscriptions) {
    for (const track of subscription.list.tracks) {
      const ordinal = track.positionOf(subscription);
      if (ordinal < track.offsets.end)
        cursors.push({ subscription, track, ordinal, offset: track.offsets.offsetAt(ordinal) });
    }
  }
  return cursors.length <= 1 ? [cursors] : [...Map.groupBy(cursors, ({ track }) => track.source).values()];
}

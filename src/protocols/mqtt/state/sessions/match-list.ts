import { without } from "../../../../base/algorithms/without.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { type Grant, grantedQos } from "../../model/subscription.ts";
import { OffsetRuns } from "./offset-runs.ts";

/** A session or a shared group. */
export interface Subscriber {
  readonly isOnline: boolean;
  /** The number of messages that it has lost. */
  lost: number;
  /** Learns of the new matches of a large session. */
  readonly queue?: { update(subscription: Subscription, source: ReplicaSetId): void } | undefined;
}

export class Subscription {
  readonly list: MatchList;
  readonly subscriber: Subscriber;
  grant: Grant;

  constructor(list: MatchList, subscriber: Subscriber, grant: Grant) {
    this.list = list;
    this.subscriber = subscriber;
    this.grant = grant;
  }

  /** A subscription with QoS 0 collects nothing while its session is offline. */
  get isResting(): boolean {
    return grantedQos(this.grant) === 0 && !this.subscriber.isOnline;
  }

  get backlog(): number {
    let count = 0;
    for (const track of this.list.tracks) count += track.offsets.end - track.positionOf(this);
    return count;
  }

  skipBacklog(): void {
    for (const track of this.list.tracks) track.move(this, track.offsets.end);
  }
}

/** The offsets in one source that match one filter, and that some subscription has not taken yet. */
export class Track {
  readonly list: MatchList;
  readonly source: ReplicaSetId;
  readonly offsets: OffsetRuns;
  /** Only the subscriptions that have passed the oldest offset, so a broadcast costs offline sessions nothing. */
  positions: Map<Subscription, number> | undefined;
  /** The changes since the last search for the slowest subscription. They pay for the next one. */
  changes = 0;

  constructor(list: MatchList, source: ReplicaSetId, offsets = new OffsetRuns()) {
    this.list = list;
    this.source = source;
    this.offsets = offsets;
  }

  positionOf(subscription: Subscription): number {
    return subscription.isResting ? this.offsets.end : (this.positions?.get(subscription) ?? this.offsets.first);
  }

  move(subscription: Subscription, ordinal: number): void {
    this.positions =
      ordinal > this.offsets.first
        ? (this.positions ?? new Map()).set(subscription, ordinal)
        : without(this.positions, subscription);
  }
}

const NO_TRACKS: readonly Track[] = [];

/** The backlog of all subscriptions with one filter. */
export class MatchList {
  readonly filter: string;
  tracks = NO_TRACKS;
  /** Most filters of a fleet have one subscription, which needs no sets. */
  #readers: Subscription | { readonly all: Set<Subscription>; readonly online: Set<Subscription> } | undefined;

  constructor(filter: string) {
    this.filter = filter;
  }

  get size(): number {
    return this.#readers instanceof Subscription ? 1 : (this.#readers?.all.size ?? 0);
  }

  /** The order differs between replicas. */
  get all(): Iterable<Subscription> {
    return this.#readers instanceof Subscription ? [this.#readers] : (this.#readers?.all ?? []);
  }

  /** Has at least the subscriptions that are online. The order differs between replicas. */
  get online(): Iterable<Subscription> {
    return this.#readers instanceof Subscription ? [this.#readers] : (this.#readers?.online ?? []);
  }

  trackOf(source: ReplicaSetId): Track | undefined {
    return this.tracks.find((track) => track.source === source);
  }

  /** Adds a subscription, or notes that it has gone online or offline. */
  put(subscription: Subscription): void {
    const readers = this.#readers;
    if (readers === undefined || readers === subscription) this.#readers = subscription;
    else if (readers instanceof Subscription) {
      this.#readers = { all: new Set(), online: new Set() };
      this.put(readers);
      this.put(subscription);
    } else {
      readers.all.add(subscription);
      if (subscription.subscriber.isOnline) readers.online.add(subscription);
      else readers.online.delete(subscription);
    }
  }

  remove(subscription: Subscription): void {
    if (this.#readers instanceof Subscription) this.#readers = undefined;
    this.#readers?.all.delete(subscription);
    this.#readers?.online.delete(subscription);
  }
}

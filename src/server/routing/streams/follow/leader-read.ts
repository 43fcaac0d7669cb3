import { InvariantError } from "../../../../base/assert.ts";
import type { QuireError } from "../../../../base/errors.ts";
import { FollowerPause } from "../../../../base/follower-pause.ts";
import type { NodeId, Offset } from "../../../../base/ids.ts";
import type { Random, Timer } from "../../../../base/ports.ts";
import { leaderUnknown } from "../../../../base/refusals.ts";
import { mayRetryRead, retryDelayMs } from "../../../../base/retry.ts";
import type { Position } from "../../../../core/broker/data-plane-port.ts";
import { nearBroker } from "../../near-broker.ts";
import { otherBroker } from "../../remote-broker.ts";
import { isMissing } from "../../topic-lookup.ts";
import { followLimits } from "./follow-limits.ts";
import { LocalRead, type LocalReadParts } from "./local-read.ts";
import {
  bodyBytesOf,
  type FeedTarget,
  type PartitionRead,
  type PartitionReadEvents,
  type ReadBatches,
  type RemoteReads,
} from "./partition-read.ts";

export interface LeaderReadParts extends LocalReadParts {
  readonly random: Random;
  readonly remoteReads: RemoteReads;
}

export interface LeaderReadEvents {
  /** Called whenever a leader has accepted the position. */
  started?(offset: Offset): void;
  batches?(read: ReadBatches): void;
  /** Called once, if no leader can continue the read. */
  failed(error: QuireError): void;
}

/**
 * Reads a partition at whichever broker leads it. At most one read is open, and each begins at the offset after the
 * last batches of the one before. Leaders send only committed batches, which all later leaders have too. Nothing is
 * therefore lost, doubled or reordered. A read with a rack prefers a follower in that rack, which sends the same
 * batches. After any failure of the follower, the leader takes over.
 */
export class LeaderRead {
  readonly #parts: LeaderReadParts;
  readonly #at: FeedTarget;
  readonly #hasRack: boolean;
  readonly #events: LeaderReadEvents;
  readonly #unwatch: () => void;
  #from: Position;
  #creditBytes = 0;
  #leader: NodeId | undefined;
  #leaderSinceMs: number;
  #read: PartitionRead | undefined;
  #retry: Timer | undefined;
  #failures = 0;
  /** The follower that has the open read, if any. */
  #follower: NodeId | undefined;
  #pause: FollowerPause | undefined;
  #pauseTimer: Timer | undefined;

  constructor(parts: LeaderReadParts, at: FeedTarget, from: Position, events: LeaderReadEvents) {
    this.#parts = parts;
    this.#hasRack = at.rack !== undefined;
    // A read that only looks up its start needs the leader.
    this.#at = events.batches === undefined ? { ...at, rack: undefined } : at;
    this.#from = from;
    this.#events = events;
    this.#leaderSinceMs = parts.clock.monotonicMs();
    // A leader that was replaced may not know it yet, and would send nothing.
    this.#unwatch = parts.view.watch(() => {
      if (this.#findLeader() !== this.#leader) this.#open();
      else this.#checkFollower();
    }, this.#at.topic);
    this.#open();
  }

  /** The credit that is left. It is below 0 after a batch that exceeded it. */
  get creditBytes(): number {
    return this.#creditBytes;
  }

  grant(bytes: number): void {
    this.#creditBytes += bytes;
    this.#read?.grant(bytes);
  }

  close(): void {
    this.#unwatch();
    this.#pauseTimer?.cancel();
    this.#stop();
  }

  #open(): void {
    const { view, clock, remoteReads } = this.#parts;
    this.#stop();
    const leader = this.#findLeader();
    if (leader !== this.#leader) [this.#leader, this.#leaderSinceMs, this.#failures] = [leader, clock.monotonicMs(), 0];
    this.#creditBytes = Math.max(0, this.#creditBytes);
    const request = { at: this.#at, from: this.#from, creditBytes: this.#creditBytes };
    this.#follower = this.#findFollower();
    const source = this.#follower ?? leader;
    const broker = otherBroker(view, source);
    if (broker !== undefined) this.#read = remoteReads.open(broker, request, this.#readEvents);
    else if (source === view.self) this.#read = new LocalRead(this.#parts, request, this.#readEvents);
    else if (!this.#isCutOff()) this.#retryLater();
    else
      this.#fail(
        leaderUnknown(view.self, `${this.#at.topic}/${this.#at.partition}`, {
          details: { topic: this.#at.topic, partition: this.#at.partition },
        }),
      );
  }

  /**
   * A broker whose view is ahead or behind may have another topic of this name. Neither its records nor its errors
   * apply to this one.
   */
  readonly #readEvents: PartitionReadEvents = {
    started: (offset, topicId, term = 0) => {
      if (this.#follower !== undefined && (this.#isOld(term) || topicId !== this.#at.topicId))
        return this.#leaveFollower();
      if (topicId !== this.#at.topicId) return this.#retryLater();
      this.#from = { kind: "offset", offset };
      this.#events.started?.(offset);
    },
    batches: (read) => {
      this.#from = { kind: "offset", offset: read.nextOffset };
      this.#creditBytes -= bodyBytesOf(read.batches);
      this.#failures = 0;
      if (this.#follower !== undefined) this.#pause?.delivered();
      this.#events.batches?.(read);
    },
    ended: (error, topicId) => {
      if (error.cause instanceof InvariantError) throw error.cause;
      if (this.#follower !== undefined) return this.#leaveFollower();
      if (topicId !== this.#at.topicId || mayRetryRead(error) || isMissing(error)) this.#retryLater();
      else this.#fail(error);
    },
  };

  /**
   * Whether the reader should try another broker. A reader waits for a leader without a time limit, unless this broker
   * has also lost the controller. A client with a rack has chosen this broker as a follower, and must leave in any
   * case: a follower cannot tell a broken link to the leader from an outage.
   */
  #isCutOff(): boolean {
    const { view, clock } = this.#parts;
    const leaderlessMs = clock.monotonicMs() - this.#leaderSinceMs;
    if (this.#hasRack) return leaderlessMs >= followLimits.rackCutOffMs;
    return view.controller === undefined && leaderlessMs >= followLimits.cutOffMs;
  }

  #findLeader(): NodeId | undefined {
    const { view } = this.#parts;
    const partition = view.partition(this.#at);
    const leader = partition && view.seekLeader(partition.replicaSetId)?.nodeId;
    return leader !== undefined && view.isAlive(leader) ? leader : undefined;
  }

  #findFollower(): NodeId | undefined {
    const isPossible = this.#from.kind === "offset" && this.#leader !== undefined && this.#pauseTimer === undefined;
    return isPossible ? nearBroker(this.#parts.view, this.#at) : undefined;
  }

  #checkFollower(): void {
    if (this.#findFollower() !== this.#follower) this.#open();
  }

  /** A follower in an old term follows a leader that was replaced, and gets no further records. */
  #isOld(term: number): boolean {
    return term < (this.#parts.view.leader(this.#at.replicaSetId)?.term ?? 0);
  }

  #leaveFollower(): void {
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#pause ??= new FollowerPause();
    this.#pause.failed(nowMs);
    this.#pauseTimer = clock.after(this.#pause.untilMs - nowMs, () => {
      this.#pauseTimer = undefined;
      this.#checkFollower();
    });
    this.#open();
  }

  #retryLater(): void {
    const { clock, random } = this.#parts;
    this.#stop();
    this.#retry = clock.after(retryDelayMs(++this.#failures, followLimits, random), () => this.#open());
  }

  #fail(error: QuireError): void {
    this.close();
    this.#events.failed(error);
  }

  #stop(): void {
    this.#read?.close();
    this.#read = undefined;
    this.#retry?.cancel();
  }
}

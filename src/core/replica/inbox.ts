import { Fifo } from "../../base/algorithms/fifo.ts";
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";
import { KIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { ReplicaEnvelope } from "./replica-ports.ts";

/** The maximum number of messages of a burst that pass the waiting ones in one turn of the event loop. */
const PASSING_MAX = 64;
/** A message weighs 1, and 1 more for each KiB. Above this weight, the oldest work is done at once. */
const WEIGHT_MAX = 32_768;

interface Letter {
  readonly from: NodeId;
  readonly envelope: ReplicaEnvelope;
  readonly weight: number;
}

export interface InboxOptions {
  readonly clock: Clock;
  readonly limits: PaceLimits;
  readonly lane: Lane;
  readonly deliver: (from: NodeId, envelope: ReplicaEnvelope) => void;
  /** Whether the messages of a replica set should not wait behind a burst. */
  readonly isUrgent: (id: ReplicaSetId) => boolean;
}

/**
 * Passes bursts of messages, and loops over replicas, to the scheduler. A message may pass loops and the messages of
 * other replica sets, but nothing passes an earlier message of the same set, and a loop passes nothing. Otherwise a
 * leader's last heartbeat could put a follower to sleep after the report that this leader has resigned.
 */
export class Inbox {
  readonly #options: InboxOptions;
  readonly #waiting = new Fifo<Letter | Iterator<void>>();
  /** The number of waiting messages of each replica set. */
  readonly #counts = new Map<ReplicaSetId, number>();
  #weight = 0;
  #passed = 0;
  #isScheduled = false;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  /** @param position the number of envelopes before this one in the same message */
  receive(from: NodeId, envelope: ReplicaEnvelope, position: number): void {
    const isInBurst = position >= this.#options.limits.directMax;
    const id = envelope.replicaSetId;
    const count = this.#counts.size === 0 ? 0 : (this.#counts.get(id) ?? 0);
    if (count === 0 && (!isInBurst || this.#mayPass(id))) return this.#options.deliver(from, envelope);
    const weight = 1 + Math.floor(bytesOf(envelope) / KIB);
    this.#counts.set(id, count + 1);
    this.#weight += weight;
    this.#waiting.push({ from, envelope, weight });
    while (this.#weight > WEIGHT_MAX) this.#work();
    this.#schedule();
  }

  /** Runs a loop that yields after each visit of a replica. It begins at once if nothing waits. */
  run(loop: Iterator<void>): void {
    if (this.#waiting.size === 0)
      for (let visits = 0; visits < this.#options.limits.directMax; visits++) if (loop.next().done === true) return;
    this.#waiting.push(loop);
    this.#schedule();
  }

  /** Discards the waiting work. */
  clear(): void {
    this.#waiting.clear();
    this.#counts.clear();
    this.#weight = 0;
  }

  #mayPass(id: ReplicaSetId): boolean {
    if (this.#passed >= PASSING_MAX || !this.#options.isUrgent(id)) return false;
    this.#passed += 1;
    if (this.#passed === PASSING_MAX) this.#schedule();
    return true;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { clock, lane } = this.#options;
    // The work begins after the sockets were read, because they may have votes and heartbeats.
    clock.soon(() => void lane.each(this.#untilEmpty(), () => this.#work()));
  }

  *#untilEmpty(): Iterable<void> {
    for (this.#passed = 0; this.#waiting.size > 0; this.#passed = 0) yield;
    this.#isScheduled = false;
  }

  #work(): void {
    const oldest = this.#waiting.at(0);
    if (oldest === undefined) return;
    if (!("envelope" in oldest)) {
      if (oldest.next().done === true) this.#waiting.shift();
      return;
    }
    const { from, envelope, weight } = oldest;
    const count = this.#counts.get(envelope.replicaSetId) ?? 1;
    if (count > 1) this.#counts.set(envelope.replicaSetId, count - 1);
    else this.#counts.delete(envelope.replicaSetId);
    this.#waiting.shift();
    this.#weight -= weight;
    this.#options.deliver(from, envelope);
  }
}

function bytesOf({ message }: ReplicaEnvelope): number {
  if (message.kind === "snapshot") return "state" in message.state ? message.state.state.length : 0;
  if (message.kind !== "append") return 0;
  let bytes = 0;
  for (const { payload } of message.entries) if (payload !== null && "body" in payload) bytes += payload.body.length;
  return bytes;
}

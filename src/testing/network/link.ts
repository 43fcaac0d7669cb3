import type { Actor } from "../kernel/event-queue.ts";
import type { RandomStream } from "../kernel/random-stream.ts";
import type { Timeline } from "../kernel/timeline.ts";

export interface Range {
  readonly min: number;
  readonly max: number;
}

export interface NetworkOptions {
  /** The latency of a packet in one direction. */
  readonly latencyMs: Range;
  readonly bytesPerMs: number;
  /** The flow-control window: how many bytes of a stream a sender may send before the receiver has read them. */
  readonly windowBytes: number;
  /** How long a sender retransmits on a blocked link before it resets the connection. Undefined: for ever. */
  readonly resetStalledAfterMs: Range | undefined;
  /** The time from the end of a connection on one side, through a fault or a death, until the other side notices it. */
  readonly endSeenAfterMs: Range;
}

/** The longest time between two retransmissions, and so between the end of a partition and the next packet. */
const RETRANSMIT_MS_MAX = 3_000;

/** What all parts of a simulated network share. */
export class NetworkContext {
  readonly world: Timeline;
  readonly random: RandomStream;
  readonly options: NetworkOptions;
  /** The number of faults by kind, and of connections, packets and messages that they affected. */
  readonly counts: Record<string, number> = {};

  constructor(world: Timeline, random: RandomStream, options: NetworkOptions) {
    this.world = world;
    this.random = random;
    this.options = options;
  }

  count(kind: string, by = 1): void {
    this.counts[kind] = (this.counts[kind] ?? 0) + by;
  }

  draw({ min, max }: Range): number {
    return this.random.between(min, max);
  }
}

/** A sender that waits for a blocked link. */
export interface Stalled {
  readonly isResponse: boolean;
  /** The receiver of the event when the packet arrives. */
  readonly actor: Actor | undefined;
  resume(): void;
}

/** One direction between two hosts. Packets wait while it is blocked, because TCP retransmits them. */
export class Link {
  readonly from: string;
  readonly to: string;
  readonly #context: NetworkContext;
  #blocked: "not" | "responses" | "all" = "not";
  #blockedSinceMs = 0;
  /** A block that outlasts `unblock`. */
  broken: "not" | "requests" | "responses" | "all" = "not";
  readonly #stalled = new Set<Stalled>();
  /** Added to the latency of each packet. */
  extraDelayMs = 0;
  bytesPerMs: number;

  constructor(from: string, to: string, context: NetworkContext) {
    this.from = from;
    this.to = to;
    this.#context = context;
    this.bytesPerMs = context.options.bytesPerMs;
  }

  /** Whether packets are blocked. `isResponse`: they come from the side that accepted the connection. */
  blocks(isResponse: boolean): boolean {
    if (this.broken === "all" || this.broken === (isResponse ? "responses" : "requests")) return true;
    return this.#blocked === "all" || (isResponse && this.#blocked === "responses");
  }

  block(what: "all" | "responses"): void {
    if (this.#blocked === "not") this.#blockedSinceMs = this.#context.world.nowMs;
    if (this.#blocked !== "all") this.#blocked = what;
  }

  /** Ends the block. Waiting senders notice it at their next retransmission. */
  unblock(): void {
    if (this.#blocked === "not") return;
    const { world } = this.#context;
    const noticedMsMax = Math.min(world.nowMs - this.#blockedSinceMs, RETRANSMIT_MS_MAX);
    this.#blocked = "not";
    const waiting = [...this.#stalled];
    this.#stalled.clear();
    for (const stalled of waiting) {
      world.after(
        this.#context.draw({ min: 0, max: noticedMsMax }),
        "retransmission",
        () => stalled.resume(),
        stalled.actor,
      );
    }
  }

  /** Ends the block that outlasts `unblock`. */
  mend(): void {
    this.broken = "not";
    // The end of a block lets the waiting senders continue.
    this.block("all");
    this.unblock();
  }

  stall(stalled: Stalled): void {
    this.#stalled.add(stalled);
  }

  unstall(stalled: Stalled): void {
    this.#stalled.delete(stalled);
  }

  latencyMs(): number {
    return this.extraDelayMs + this.#context.draw(this.#context.options.latencyMs);
  }

  /**
   * Sends a packet that belongs to no connection: a request to open one, or its answer. `actor` is the operating system
   * of the receiver.
   */
  carry(isResponse: boolean, kind: string, arrive: () => void, actor?: Actor): void {
    const attempt = (): void => {
      if (this.blocks(isResponse)) this.#stalled.add({ isResponse, actor, resume: attempt });
      else arrive();
    };
    this.#context.world.after(this.latencyMs(), kind, attempt, actor);
  }
}

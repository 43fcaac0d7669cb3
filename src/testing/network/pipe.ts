import { crc32 } from "node:zlib";
import type { Actor } from "../kernel/event-queue.ts";
import type { SimProcess } from "../kernel/sim-process.ts";
import type { Frame } from "./http2-frames.ts";
import type { Link, NetworkContext, Stalled } from "./link.ts";

/** The receiving end of a pipe. `gone`: its machine lost power and answers nothing. */
export interface PipeEnd {
  readonly process: SimProcess;
  readonly state: "open" | "closed" | "gone";
  /** Returns true if code of the process ran. Then other events may run before the next frame. */
  received(frame: Frame): boolean;
  /** Called for a packet that arrives when this end is not open. */
  receivedAfterEnd(isReset: boolean): void;
}

interface Packet {
  readonly sentMs: number;
  readonly arrivalMs: number;
  readonly frames: Frame[];
  bytes: number;
  next: number;
}

/** Frames that are written at the same time share a packet, up to this size. */
const PACKET_BYTES = 16_384;

/** One direction of a connection. It delivers all frames in order until it breaks. */
export class Pipe implements Stalled {
  readonly isResponse: boolean;
  readonly #context: NetworkContext;
  readonly #link: Link;
  readonly #to: PipeEnd;
  readonly #timedOut: () => void;
  readonly #packets: Packet[] = [];
  #busyUntilMs = 0;
  #lastArrivalMs = 0;
  #stalls = 0;

  /** `timedOut` is called when the sender gives up retransmitting. */
  constructor(context: NetworkContext, link: Link, isResponse: boolean, to: PipeEnd, timedOut: () => void) {
    this.#context = context;
    this.#link = link;
    this.isResponse = isResponse;
    this.#to = to;
    this.#timedOut = timedOut;
  }

  get actor(): Actor {
    return this.#to.process.kernel;
  }

  send(frame: Frame, bytes: number): void {
    const { nowMs, trace } = this.#context.world;
    trace.detail(bytes, frame.kind === "message" ? crc32(frame.bytes) : 0);
    this.#busyUntilMs = Math.max(nowMs, this.#busyUntilMs) + bytes / this.#link.bytesPerMs;
    const last = this.#packets.at(-1);
    if (last !== undefined && last.sentMs === nowMs && last.next === 0 && last.bytes + bytes <= PACKET_BYTES) {
      last.frames.push(frame);
      last.bytes += bytes;
      return;
    }
    const arrivalMs = Math.max(this.#lastArrivalMs, this.#busyUntilMs + this.#link.latencyMs());
    this.#lastArrivalMs = arrivalMs;
    this.#packets.push({ sentMs: nowMs, arrivalMs, frames: [frame], bytes, next: 0 });
    if (this.#packets.length === 1) this.#arm();
  }

  /** Drops all packets that have not arrived. */
  clear(): void {
    this.#packets.length = 0;
    this.#stalls += 1;
    this.#link.unstall(this);
  }

  resume(): void {
    this.#stalls += 1;
    this.#arrive();
  }

  #arm(): void {
    const [first] = this.#packets;
    if (first === undefined) return;
    const { world } = this.#context;
    world.after(Math.max(0, first.arrivalMs - world.nowMs), "packet", this.#arrive, this.#to.process.kernel);
  }

  readonly #arrive = (): void => {
    const [first] = this.#packets;
    if (first === undefined) return;
    if (this.#link.blocks(this.isResponse)) this.#stall();
    else if (this.#to.state === "open") this.#to.process.deliver(this.#deliver);
    else this.#discard(first);
  };

  readonly #deliver = (): void => {
    const [first] = this.#packets;
    if (first === undefined) return;
    if (this.#to.state !== "open") {
      this.#discard(first);
      return;
    }
    try {
      this.#receiveOne(first);
    } finally {
      // A frame may have broken the connection, which clears the packets.
      if (this.#packets[0] === first) {
        if (first.next >= first.frames.length) this.#packets.shift();
        this.#arm();
      }
    }
  };

  /** Delivers frames up to and including the first one that runs code of the process. */
  #receiveOne(packet: Packet): void {
    for (let frame = packet.frames[packet.next]; frame !== undefined; frame = packet.frames[packet.next]) {
      packet.next += 1;
      if (this.#to.received(frame)) return;
    }
  }

  #discard(first: Packet): void {
    const isReset = first.frames.some(({ kind }) => kind === "reset");
    this.#packets.length = 0;
    this.#to.receivedAfterEnd(isReset);
  }

  #stall(): void {
    this.#link.stall(this);
    this.#context.count("packets held by a partition");
    const { resetStalledAfterMs } = this.#context.options;
    if (resetStalledAfterMs === undefined) return;
    const stall = this.#stalls;
    this.#context.world.after(this.#context.draw(resetStalledAfterMs), "retransmission timeout", () => {
      if (this.#stalls === stall) this.#timedOut();
    });
  }
}

import type { Lane } from "../../../../base/scheduler/scheduler.js";
import { packetLimits } from "../packet-limits.js";
import type { Transport } from "./transport.js";
import type { Turn, TurnTaker } from "./turn.js";

/** A number stands for two bytes, so acknowledgements and packet ids need no buffers. */
type Part = Buffer | number;

const bytesOf = (part: Part): number => (typeof part === "number" ? 2 : part.length);

interface OutputOwner {
  readonly lane: Lane;
  drained(): void;
}

/** The bytes for one client. Those of one turn leave with one system call. */
export class Output implements TurnTaker {
  /** The time without progress of the client's reading. The connection advances it. */
  stalledMs = 0;
  readonly #turn: Turn;
  readonly #transport: Transport;
  readonly #owner: OutputOwner;
  #parts: Part[] | undefined;
  #bytes = 0;
  /** The bytes in the socket at the beginning of this turn. */
  #socketBytes = 0;
  #isCongested = false;
  #awaitsDrain = false;
  #answerBytes = 0;

  constructor(turn: Turn, transport: Transport, owner: OutputOwner) {
    this.#turn = turn;
    this.#transport = transport;
    this.#owner = owner;
  }

  get lane(): Lane {
    return this.#owner.lane;
  }

  get unsentBytes(): number {
    const { socket } = this.#transport;
    return socket.destroyed ? 0 : this.#bytes + socket.writableLength;
  }

  /** Whether deliveries must wait. `drained` follows. */
  get isCongested(): boolean {
    return this.#isCongested;
  }

  /**
   * Whether requests must wait. Deliveries do not count: a client with one thread reads no more of them until it has
   * written its own packets.
   */
  get isBackedUp(): boolean {
    return this.#answerBytes > packetLimits.unsentAnswerBytes && !this.#transport.socket.destroyed;
  }

  add(part: Part): void {
    if (this.#parts === undefined) {
      this.#parts = [];
      this.#socketBytes = this.#transport.socket.writableLength;
      if (this.#socketBytes === 0) this.stalledMs = 0;
      this.#turn.add(this);
    }
    this.#parts.push(part);
    this.#bytes += bytesOf(part);
    if (this.#bytes + this.#socketBytes > packetLimits.congestionBytes) this.#isCongested = true;
  }

  addAnswer(part: Part): void {
    this.add(part);
    if (this.#isCongested) this.#answerBytes += bytesOf(part);
  }

  takeTurn(): void {
    this.flush();
    const { socket } = this.#transport;
    if (!this.#isCongested || !socket.writable) return;
    if (socket.writableLength <= packetLimits.congestionBytes) this.#drained();
    else if (!this.#awaitsDrain) {
      this.#awaitsDrain = true;
      socket.once("drain", () => {
        this.#awaitsDrain = false;
        this.#drained();
      });
    }
  }

  flush(): void {
    const parts = this.#parts;
    if (parts === undefined) return;
    const transport = this.#transport;
    const allBytes = this.#bytes;
    this.#parts = undefined;
    this.#bytes = 0;
    if (allBytes < packetLimits.sharedPayloadBytes) return transport.write(joined(parts, allBytes), true);
    transport.socket.cork();
    let [from, bytes] = [0, 0];
    parts.forEach((part, at) => {
      if (typeof part === "number" || part.length < packetLimits.sharedPayloadBytes) bytes += bytesOf(part);
      else {
        if (at > from) transport.write(joined(parts.slice(from, at), bytes), false);
        transport.write(part, at === parts.length - 1);
        [from, bytes] = [at + 1, 0];
      }
    });
    if (from < parts.length) transport.write(joined(parts.slice(from), bytes), true);
    transport.socket.uncork();
  }

  #drained(): void {
    this.#isCongested = false;
    this.#answerBytes = 0;
    this.#socketBytes = 0;
    this.stalledMs = 0;
    this.#owner.drained();
  }
}

function joined(parts: readonly Part[], bytes: number): Buffer {
  if (parts.length === 1 && typeof parts[0] === "object") return parts[0];
  const whole = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const part of parts) {
    if (typeof part === "number") {
      whole[at++] = part >> 8;
      whole[at++] = part;
    } else {
      whole.set(part, at);
      at += part.length;
    }
  }
  return whole;
}

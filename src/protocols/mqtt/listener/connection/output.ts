import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { packetLimits } from "../packet-limits.ts";
import type { MqttEdge } from "./mqtt-edge.ts";
import type { Transport } from "./transport.ts";
import type { TurnTaker } from "./turn.ts";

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
  readonly #edge: MqttEdge;
  readonly #transport: Transport;
  readonly #owner: OutputOwner;
  #parts: Part[] | undefined;
  #bytes = 0;
  /** The bytes in the socket at the beginning of this turn. */
  #socketBytes = 0;
  #isCongested = false;
  #awaitsDrain = false;
  #answerBytes = 0;

  constructor(edge: MqttEdge, transport: Transport, owner: OutputOwner) {
    this.#edge = edge;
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

  /** Call it once for the parts of each packet. */
  countPacket(): void {
    this.#edge.sessions.wire.packetsOut += 1;
  }

  add(part: Part): void {
    if (this.#parts === undefined) {
      this.#parts = [];
      this.#socketBytes = this.#transport.socket.writableLength;
      if (this.#socketBytes === 0) this.stalledMs = 0;
      this.#edge.turn.add(this);
    }
    this.#parts.push(part);
    this.#bytes += bytesOf(part);
    if (this.#bytes + this.#socketBytes > packetLimits.congestionBytes) this.#isCongested = true;
  }

  /** Adds a whole packet. */
  addAnswer(start: Part, packetId?: number): void {
    this.countPacket();
    this.add(start);
    if (packetId !== undefined) this.add(packetId);
    if (this.#isCongested) this.#answerBytes += bytesOf(start) + (packetId === undefined ? 0 : 2);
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
    this.#edge.sessions.wire.bytesOut += allBytes;
    this.#parts = undefined;
    this.#bytes = 0;
    if (allBytes < packetLimits.sharedPayloadBytes) return transport.write(joined(parts, allBytes), true);
    transport.socket.cork();
    let from = 0;
    let bytes = 0;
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

import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import { type ListenerLimits, SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import { PacketReader } from "../codec/packet-reader.ts";
import type { ClientPacket, Version } from "../codec/packets.ts";
import { packetLimits } from "../packet-limits.ts";
import { Code, MqttRefusal } from "../reason-codes.ts";
import type { MqttEdge } from "./mqtt-edge.ts";
import type { Receiver, Transport } from "./transport.ts";
import type { TurnTaker } from "./turn.ts";
import { messageBytesMax } from "./web-socket.ts";

export interface PacketHandler {
  readonly lane: Lane;
  /** Call `Input.wake` when this or `isWaiting` may have changed. */
  readonly takesPackets: boolean;
  /** Whether a further request would have to wait. */
  readonly isWaiting: boolean;
  readonly isStranger: boolean;
  /** Continues the requests that have waited. Precedes each run of packets. */
  proceed(): void;
  handle(packet: ClientPacket, bytes: number): void;
  /**
   * Called once, behind the last packet, unless `Input.stop` came first. The error may be one that `handle` has thrown.
   */
  inputEnded(error: unknown): void;
}

/**
 * Passes on the packets of a client as fast as the handler, the request budget and fairness to other connections allow.
 */
export class Input implements Receiver, TurnTaker {
  /** The time without a packet, or without progress of a large one. The handler advances it. */
  silentMs = 0;
  /** Whether bytes that have arrived wait in the lane. */
  isWaitingInLane = false;
  readonly #edge: MqttEdge;
  readonly #transport: Transport;
  readonly #handler: PacketHandler;
  readonly #reader: PacketReader;
  #reservation: Reservation | undefined;
  /** `ended`: no more bytes come. `stopped`: no more packets are passed on. */
  #state: "open" | "ended" | "stopped" = "open";
  #error: unknown;
  #turnBytes = 0;
  #isScheduled = false;

  constructor(edge: MqttEdge, transport: Transport, handler: PacketHandler) {
    this.#edge = edge;
    this.#transport = transport;
    this.#handler = handler;
    this.#reader = new PacketReader(edge.settings.packetBytesMax);
  }

  get lane(): Lane {
    return this.#handler.lane;
  }

  /** A client of an unknown version is answered in MQTT 3.1.1. */
  get version(): Version {
    return this.#reader.version ?? 4;
  }

  get isStopped(): boolean {
    return this.#state === "stopped";
  }

  add(bytes: Buffer): void {
    if (this.#state === "open") this.#reader.add(bytes);
  }

  arrived(socketBytes: number): void {
    this.#turnBytes += socketBytes;
    if (this.#reservation !== undefined) this.silentMs = 0;
    if (!this.isWaitingInLane) {
      this.isWaitingInLane = true;
      this.lane.run(() => {
        this.isWaitingInLane = false;
        this.#run();
      });
    }
    // Most packets are small, and a pause costs two system calls.
    if (this.isWaitingInLane && this.#turnBytes > packetLimits.readAheadBytes) this.#transport.isPaused = true;
  }

  ended(error?: unknown): void {
    if (this.#state !== "open") return;
    this.#state = "ended";
    this.#error = error;
    this.#run();
  }

  /** Continues in the next turn, so that a session is never called from its own callback. */
  wake(): void {
    if (!this.#isScheduled) this.#edge.turn.add(this);
    this.#isScheduled = true;
  }

  takeTurn(): void {
    this.#isScheduled = false;
    this.#turnBytes = 0;
    this.#run();
  }

  /** Discards all further input. */
  stop(): void {
    this.#state = "stopped";
    this.#reader.clear();
    this.#release();
    this.wake();
  }

  /** Returns the refusal of a client whose incomplete packet holds up others. */
  inspect(elapsedMs: number, { stalledMs, requestMs }: ListenerLimits): ConnectionRefusal | undefined {
    const reservation = this.#reservation;
    if (reservation?.state !== "reading") return undefined;
    reservation.neededMs = this.#edge.budget.hasWaiters ? reservation.neededMs + elapsedMs : 0;
    const limitMs = this.silentMs > stalledMs ? stalledMs : requestMs;
    return reservation.neededMs > limitMs
      ? new ConnectionRefusal("too_slow", `a packet has held memory that other clients need for ${limitMs} ms`)
      : undefined;
  }

  #run(): void {
    this.#handler.proceed();
    let wantsBytes = false;
    try {
      wantsBytes = !this.isStopped && this.#passOn();
    } catch (error) {
      this.#finish(error);
    }
    const isTurnOver = this.#turnBytes >= packetLimits.turnBytes;
    if (isTurnOver) this.wake();
    const bufferedBytes = this.#reader.bufferedBytes + this.#transport.unframedBytes;
    this.#transport.isPaused =
      isTurnOver || (!wantsBytes && !this.isStopped && bufferedBytes > packetLimits.readAheadBytes);
  }

  /** Returns whether a packet is incomplete, and has the memory for its rest. */
  #passOn(): boolean {
    const reader = this.#reader;
    const handler = this.#handler;
    const state = this.#reservation?.state;
    if ((state === "read" || state === "aside") && !handler.isWaiting) this.#release();
    while (handler.takesPackets && this.#turnBytes < packetLimits.turnBytes) {
      const packet = reader.next();
      if (packet === undefined && this.#state === "open") return this.#reserve();
      if (packet === undefined) {
        this.#finish(this.#error);
        return false;
      }
      this.silentMs = 0;
      this.#turnBytes += packetLimits.requestOverheadBytes;
      if (packet.kind === "connect") this.#checkStranger(reader.packetBytes);
      handler.handle(packet, reader.packetBytes);
      if (this.#reservation === undefined) continue;
      if (handler.isWaiting && this.#reservation.state !== "waiting") this.#reservation.setAside();
      else this.#release();
    }
    if (this.#state === "ended" && reader.bufferedBytes === 0) this.#finish(this.#error);
    return false;
  }

  #reserve(): boolean {
    const { unframedBytes, isWebSocket } = this.#transport;
    const { packetBytes } = this.#reader;
    if (Math.max(packetBytes, unframedBytes) <= SMALL_REQUEST_BYTES) return true;
    // `ws` does not tell the size of the message that it collects.
    const bytes = isWebSocket ? messageBytesMax(this.#edge) : packetBytes;
    this.#checkStranger(bytes);
    // A large packet begins only when it can be handled at once, so it holds its memory briefly.
    if (!this.#handler.isWaiting) this.#reservation ??= new Reservation(this.#edge.budget, bytes, () => this.wake());
    return this.#reservation?.state === "reading";
  }

  #checkStranger(bytes: number): void {
    if (bytes <= SMALL_REQUEST_BYTES || !this.#handler.isStranger) return;
    throw new MqttRefusal(
      Code.tooLarge,
      "too_large",
      `CONNECT has more than ${SMALL_REQUEST_BYTES} bytes, which is the limit before a login`,
    );
  }

  #release(): void {
    this.#reservation?.release();
    this.#reservation = undefined;
  }

  #finish(error: unknown): void {
    if (this.isStopped) return;
    this.stop();
    this.#handler.inputEnded(error);
  }
}

/** The memory of the request budget for one large packet. */
class Reservation {
  /** The time for which other clients have waited while the packet was arriving. */
  neededMs = 0;
  state: "waiting" | "reading" | "read" | "aside";
  readonly #budget: RequestBudget;
  readonly #bytes: number;
  readonly #granted: () => void;

  constructor(budget: RequestBudget, bytes: number, granted: () => void) {
    this.#budget = budget;
    this.#bytes = bytes;
    this.#granted = () => {
      this.state = "reading";
      granted();
    };
    this.state = budget.take(bytes, this.#granted) ? "reading" : "waiting";
  }

  /** Keeps the memory of a complete packet that waits, if possible where it delays no other client. */
  setAside(): void {
    if (this.state === "reading") this.state = this.#budget.setAside(this.#bytes) ? "aside" : "read";
  }

  release(): void {
    if (this.state === "waiting") return this.#budget.cancel(this.#granted);
    if (this.state === "aside") this.#budget.takeBack(this.#bytes);
    this.#budget.release(this.#bytes);
  }
}

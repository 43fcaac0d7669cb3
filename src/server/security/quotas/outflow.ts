import type { Throttle } from "../../../base/access/access.ts";
import type { Meter } from "./meter.ts";
import type { WaitingRoom } from "./waiting-room.ts";

export interface OutflowEvents {
  throttled(throttle: Throttle): void;
  /** Called when `isOpen` has returned false, and would now return true. */
  opened(): void;
}

/**
 * Paces the records that one stream sends. Their size is known only after they are read, so each portion is counted
 * afterwards and delays the next one.
 */
export class Outflow {
  readonly #meter: Meter;
  readonly #room: WaitingRoom;
  readonly #events: OutflowEvents;
  #cancelWait: (() => void) | undefined;
  /**
   * After a wait, the stream may send one portion even if other streams have made new debt. Otherwise the fastest
   * stream would get the whole quota.
   */
  #hasTurn = false;
  /** The average in the last portion. Undefined before the first one. */
  #bytesPerRecord: number | undefined;

  constructor(meter: Meter, room: WaitingRoom, events: OutflowEvents) {
    this.#meter = meter;
    this.#room = room;
    this.#events = events;
  }

  /** The size of the next portion: what the quota allows in about one second. */
  get bytesMax(): number {
    if (!this.#meter.isLimited) return Number.POSITIVE_INFINITY;
    return this.#portion(
      this.#meter.perSecond("bytesOutPerSecond"),
      this.#meter.perSecond("recordsOutPerSecond"),
      this.#bytesPerRecord ?? 0,
    );
  }

  /** Like `bytesMax`, for a stream that counts records. */
  get recordsMax(): number {
    if (!this.#meter.isLimited) return Number.POSITIVE_INFINITY;
    const recordsPerByte = this.#bytesPerRecord === undefined ? 0 : 1 / this.#bytesPerRecord;
    return this.#portion(
      this.#meter.perSecond("recordsOutPerSecond"),
      this.#meter.perSecond("bytesOutPerSecond"),
      recordsPerByte,
    );
  }

  /** Whether the stream may send a portion now. If not, `opened` follows. */
  isOpen(): boolean {
    if (this.#cancelWait !== undefined) return false;
    if (this.#hasTurn || !this.#meter.isLimited) return true;
    this.#cancelWait = this.#room.enter(this.#meter, UNKNOWN_AMOUNTS, {
      throttled: (throttle) => this.#events.throttled(throttle),
      done: () => {
        this.#cancelWait = undefined;
        this.#hasTurn = true;
        this.#events.opened();
      },
    });
    return this.#cancelWait === undefined;
  }

  sent(records: number, bytes: number): void {
    if (records <= 0 || !this.#meter.isLimited) return;
    this.#hasTurn = false;
    this.#bytesPerRecord = Math.max(1, bytes / records);
    this.#meter.charge({ bytesOutPerSecond: bytes, recordsOutPerSecond: records });
  }

  close(): void {
    this.#cancelWait?.();
  }

  /** Returns the lower of a limit and of the other limit, which `factor` converts. At least 1. */
  #portion(limit: number, otherLimit: number, factor: number): number {
    return Number.isFinite(otherLimit) ? Math.max(1, Math.floor(Math.min(limit, otherLimit * factor))) : limit;
  }
}

const UNKNOWN_AMOUNTS = { bytesOutPerSecond: 0, recordsOutPerSecond: 0 } as const;

import type { Throttle } from "../../../base/access/access.ts";
import type { Meter } from "../../security/quotas/meter.ts";
import { Outflow } from "../../security/quotas/outflow.ts";
import type { WaitingRoom } from "../../security/quotas/waiting-room.ts";
import type { MethodUsage } from "./method-rules.ts";

/** The notice of a shorter delay is not worth a message of its own. */
const NOTICE_DELAY_MS_MIN = 100;

export interface ThrottledStream {
  /** Called when the outflow has opened. */
  wake(): void;
  /** Writes an empty message, which carries the notice. */
  notify(): void;
}

export interface StreamQuotaOptions {
  readonly meter: Meter;
  readonly room: WaitingRoom;
  readonly usage: MethodUsage;
  /** Whether the client accepts messages that contain only a notice. */
  readonly acceptsNotices: boolean;
}

/** The quotas of one stream. Every stream has this object, because a quota can be set while the stream is open. */
export class StreamQuota {
  readonly outflow: Outflow;
  /** Set when the stream has its handler. */
  stream: ThrottledStream | undefined;
  readonly #options: StreamQuotaOptions;
  #notice: Throttle | undefined;
  #cancelWait: (() => void) | undefined;

  constructor(options: StreamQuotaOptions) {
    this.#options = options;
    this.outflow = new Outflow(options.meter, options.room, {
      throttled: (throttle) => this.tell(throttle),
      opened: () => this.stream?.wake(),
    });
  }

  /**
   * Counts a message of the client, and returns whether it must wait for `release`. No further message may be read
   * meanwhile.
   */
  holds(message: unknown, release: () => void): boolean {
    const { meter, room, usage } = this.#options;
    const used = meter.isLimited ? usage.request(message) : undefined;
    if (used === undefined) return false;
    this.#cancelWait = room.enter(meter, used, { throttled: (throttle) => this.tell(throttle), done: release });
    return this.#cancelWait !== undefined;
  }

  /**
   * Counts a message to the client. Returns it with the notice of the latest delay, if the client has not received that
   * notice yet.
   */
  sending<Response>(message: Response): Response {
    const { meter, usage } = this.#options;
    const amount = meter.isLimited ? usage.response?.(message) : undefined;
    if (amount !== undefined) this.outflow.sent(amount.records, amount.bytes);
    const throttle = this.#notice;
    if (throttle === undefined) return message;
    this.#notice = undefined;
    return { ...message, throttle };
  }

  close(): void {
    this.#cancelWait?.();
    this.outflow.close();
  }

  /** Sends the notice of a delay. */
  tell(throttle: Throttle): void {
    this.#notice = throttle;
    if (this.#options.acceptsNotices && throttle.delayMs >= NOTICE_DELAY_MS_MIN) this.stream?.notify();
  }
}

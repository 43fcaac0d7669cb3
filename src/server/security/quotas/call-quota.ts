import type { Throttle } from "../../../base/access/access.ts";
import { onAbort } from "../../../base/on-abort.ts";
import type { CallOutflow, CallQuota } from "../session-call.ts";
import type { Meter, Usage } from "./meter.ts";
import { Outflow } from "./outflow.ts";
import type { WaitingRoom } from "./waiting-room.ts";

export interface TurnOptions {
  /** Ends the wait. */
  readonly signal: AbortSignal;
  /** See `Waiter`. */
  readonly waitMsMax?: number;
  throttled(throttle: Throttle): void;
}

/**
 * Counts work. Returns undefined if it need not wait.
 *
 * @throws QuireError THROTTLED if the wait would exceed `waitMsMax`
 */
export function awaitTurn(
  room: WaitingRoom,
  meter: Meter,
  usage: Usage,
  { signal, ...waiter }: TurnOptions,
): Promise<void> | undefined {
  let settle: (error?: unknown) => void = () => {};
  const cancel = room.enter(meter, usage, { ...waiter, done: (error) => settle(error) });
  if (cancel === undefined) return undefined;
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      cancel();
      reject(signal.reason);
    };
    if (signal.aborted) return giveUp();
    const unlisten = onAbort(signal, giveUp);
    settle = (error) => {
      unlisten();
      if (error === undefined) resolve();
      else reject(error);
    };
  });
}

export const callQuota = (room: WaitingRoom, meter: Meter, options: TurnOptions): CallQuota => ({
  isLimited: () => meter.isLimited,
  perSecond: (rate) => meter.perSecond(rate),
  turn: (usage) => (meter.isLimited ? awaitTurn(room, meter, usage, options) : undefined),
  charge(usage) {
    if (meter.isLimited) meter.charge(usage);
  },
  outflow: (opened) => new Outflow(meter, room, { throttled: options.throttled, opened }),
});

const OPEN_OUTFLOW: CallOutflow = {
  bytesMax: Number.POSITIVE_INFINITY,
  recordsMax: Number.POSITIVE_INFINITY,
  isOpen: () => true,
  sent() {},
  close() {},
};

/** For a call that is counted elsewhere, such as one that another broker has forwarded. */
export const NO_QUOTA: CallQuota = {
  isLimited: () => false,
  perSecond: () => Number.POSITIVE_INFINITY,
  turn: () => undefined,
  charge() {},
  outflow: () => OPEN_OUTFLOW,
};

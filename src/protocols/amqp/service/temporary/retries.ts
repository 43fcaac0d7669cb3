import { type CallContext, countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";
import { retryDelayMs } from "../../../../base/retry.ts";
import { pause } from "../../../../base/waiting.ts";
import { temporaryLimits } from "../../model/amqp-limits.ts";
import type { TemporaryParts } from "./temporary-parts.ts";

/** A request may wait for an election and then for the lease of a dead broker. */
export const patienceMs = ({ leaseMs }: TemporaryParts, context: CallContext): number =>
  Math.min(context.remainingMs(), 3 * leaseMs);

export const notReady = (obstacle: string): QuireError =>
  new QuireError("NOT_READY", `${obstacle}; try again`, { retryAfterMs: temporaryLimits.redialMs });

/**
 * Returns a function that pauses before the next attempt of a request. It throws NOT_READY with `obstacle` when the
 * request has waited long enough.
 */
export function retries(parts: TemporaryParts, context: CallContext): (obstacle: string) => Promise<void> {
  const { clock, random } = parts.routing;
  const remainingMs = countdown(clock, patienceMs(parts, context));
  let attempts = 0;
  return async (obstacle) => {
    if (remainingMs() === 0) throw notReady(obstacle);
    await pause(
      clock,
      retryDelayMs(++attempts, { retryDelayMsMin: 4, retryDelayMsMax: temporaryLimits.redialMs }, random),
      context.signal,
    );
    if (context.signal.aborted) throw new QuireError("CANCELLED", "the call has ended");
  };
}

/** Settles like `work`, or resolves with undefined after `waitMs`. The work itself continues. */
export function within<T>(clock: Clock, waitMs: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(waitMs, () => resolve(undefined));
    work.then(resolve, reject).finally(() => timer.cancel());
  });
}

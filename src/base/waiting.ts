import { onAbort } from "./on-abort.ts";
import type { Clock } from "./ports.ts";

/** About 25 days. Node runs a timer with a longer delay after 1 ms. */
export const DELAY_MS_MAX = 2 ** 31 - 1;

export const delay = (clock: Pick<Clock, "after">, delayMs: number): Promise<void> =>
  new Promise((resolve) => clock.after(delayMs, resolve));

/** Resolves after `delayMs`, at most `DELAY_MS_MAX`, or as soon as `signal` is aborted. Never rejects. */
export function pause(clock: Pick<Clock, "after">, delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const done = (): void => {
      timer.cancel();
      stopListening();
      resolve();
    };
    const timer = clock.after(Math.min(delayMs, DELAY_MS_MAX), done);
    const stopListening = onAbort(signal, done);
  });
}

/** Resolves when `signal` is aborted. */
export const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => (signal.aborted ? resolve() : onAbort(signal, () => resolve())));

/**
 * Returns a promise that settles like `work`, or rejects with the signal's reason if the signal is aborted first.
 * `work` itself continues.
 */
export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    const stopListening = onAbort(signal, abort);
    work.then(resolve, reject).finally(stopListening);
  });
}

/**
 * Like `AbortSignal.any`, for signals that may be absent. Remove each listener from the result after use: a long-lived
 * source, such as the signal of a client, keeps a result that still has one.
 */
export function anySignal(...signals: readonly (AbortSignal | undefined)[]): AbortSignal {
  const given = signals.filter((signal) => signal !== undefined);
  return given.length === 1 ? (given[0] as AbortSignal) : AbortSignal.any(given);
}

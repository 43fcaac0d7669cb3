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
 * Calls `run` with a signal that is aborted together with the first of `signals`, until its promise has settled. With
 * `AbortSignal.any`, Node 20 keeps about 70 bytes for each call as long as one of the signals lives, and that of a
 * client lives as long as the client.
 */
export async function withAnySignal<T>(
  signals: readonly (AbortSignal | undefined)[],
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const any = new AbortController();
  const given = signals.filter((signal) => signal !== undefined);
  const first = given.find((signal) => signal.aborted);
  if (first !== undefined) any.abort(first.reason);
  const stops = given.map((signal) => onAbort(signal, () => any.abort(signal.reason)));
  try {
    return await run(any.signal);
  } finally {
    for (const stopListening of stops) stopListening();
  }
}

export interface Deferred<T> {
  readonly promise: Promise<T>;
  readonly resolve: (value: T | PromiseLike<T>) => void;
  readonly reject: (error: unknown) => void;
}

/** Like `Promise.withResolvers`, which Node 20 lacks. */
export function deferred<T = void>(): Deferred<T> {
  let resolve: Deferred<T>["resolve"] = () => undefined;
  let reject: Deferred<T>["reject"] = () => undefined;
  const promise = new Promise<T>((onValue, onError) => {
    resolve = onValue;
    reject = onError;
  });
  return { promise, resolve, reject };
}

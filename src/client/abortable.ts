import { onAbort } from "../base/on-abort.js";
import type { Clock } from "../base/ports.js";

/** Resolves after `delayMs`, or as soon as `signal` is aborted. Never rejects. */
export function pause(clock: Pick<Clock, "after">, delayMs: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const done = (): void => {
      timer.cancel();
      stopListening();
      resolve();
    };
    const timer = clock.after(delayMs, done);
    const stopListening = onAbort(signal, done);
  });
}

/** Resolves when `signal` is aborted. */
export const aborted = (signal: AbortSignal): Promise<void> => new Promise((resolve) => (signal.aborted ? resolve() : onAbort(signal, () => resolve())));

/** Returns a promise that settles like `work`, or rejects with the signal's reason if the signal is aborted first. `work` itself continues. */
export function abortable<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    const stopListening = onAbort(signal, abort);
    work.then(resolve, reject).finally(stopListening);
  });
}

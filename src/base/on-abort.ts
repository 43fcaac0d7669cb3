import { setMaxListeners } from "node:events";
import { InFlightMap } from "./algorithms/in-flight-map.ts";

/**
 * The callbacks of one signal. They share a listener, because `addEventListener` visits all listeners that the signal
 * already has.
 */
class AbortCallbacks {
  readonly #callbacks = new InFlightMap<number, () => void>();
  #nextId = 0;

  add(signal: AbortSignal, run: () => void): () => void {
    const id = this.#nextId++;
    if (this.#callbacks.size === 0) signal.addEventListener("abort", this.#runAll, { once: true });
    this.#callbacks.set(id, run);
    return () => {
      this.#callbacks.delete(id);
      if (this.#callbacks.size === 0) signal.removeEventListener("abort", this.#runAll);
    };
  }

  readonly #runAll = (): void => {
    for (const [id, run] of this.#callbacks) {
      this.#callbacks.delete(id);
      try {
        run();
      } catch (error) {
        // Like the error of a listener, it becomes an uncaught exception, and the other callbacks still run.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  };
}

const callbacksBySignal = new WeakMap<AbortSignal, AbortCallbacks>();

/**
 * Calls `run` when the signal is aborted, unless the returned function was called before. Never calls `run` if the
 * signal is already aborted. One signal may have thousands of callbacks, for example one for each pending send. Node's
 * warning about many listeners is turned off for the signal.
 */
export function onAbort(signal: AbortSignal, run: () => void): () => void {
  if (signal.aborted) return () => {};
  let callbacks = callbacksBySignal.get(signal);
  if (callbacks === undefined) {
    setMaxListeners(0, signal);
    callbacks = new AbortCallbacks();
    callbacksBySignal.set(signal, callbacks);
  }
  return callbacks.add(signal, run);
}

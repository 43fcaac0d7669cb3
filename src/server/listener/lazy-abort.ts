import { setMaxListeners } from "node:events";
import type { QuireError } from "../../base/errors.ts";

/**
 * An `AbortController` that creates its signal on first use. A signal takes about 700 bytes, and an idle device needs
 * none.
 */
export class LazyAbort {
  #controller: AbortController | undefined;
  #reason: QuireError | undefined;

  /** Undefined until `abort`. */
  get reason(): QuireError | undefined {
    return this.#reason;
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      setMaxListeners(0, this.#controller.signal);
      if (this.#reason !== undefined) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  abort(reason: QuireError): void {
    this.#reason ??= reason;
    this.#controller?.abort(reason);
  }

  /** Frees a signal that is no longer in use. It is then never aborted. */
  forgetSignal(): void {
    this.#controller = undefined;
  }
}

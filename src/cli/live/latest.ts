import { toQuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { formatClock } from "../../console/web/model/format.ts";

/** The newest answer to a request that a command repeats. It is kept while the request fails. */
export class Latest<Data> {
  readonly #clock: Clock;
  #data: Data;
  #receivedMs: number;
  #failure: string | undefined;

  constructor(first: Data, clock: Clock) {
    this.#clock = clock;
    this.#data = first;
    this.#receivedMs = clock.wallMs();
  }

  get data(): Data {
    return this.#data;
  }

  /** Ignores an answer or error that arrives after `signal` was aborted. */
  async update(request: (signal: AbortSignal) => Promise<Data>, signal: AbortSignal): Promise<void> {
    try {
      const data = await request(signal);
      if (signal.aborted) return;
      this.#data = data;
      this.#receivedMs = this.#clock.wallMs();
      this.#failure = undefined;
    } catch (thrown) {
      if (!signal.aborted) this.#failure = toQuireError(thrown).message.split("\n", 1)[0];
    }
  }

  /** The time at which the data arrived. */
  get time(): string {
    return formatClock(this.#receivedMs, "local");
  }

  /** Says why the data are not up to date. Undefined if they are. */
  get warning(): string | undefined {
    return this.#failure === undefined ? undefined : `■ Not updated since ${this.time}: ${this.#failure}`;
  }
}

import type { QuireError } from "../../base/errors.ts";
import type { Counter, Histogram, Metrics } from "../../base/ports.ts";

/**
 * Counts the errors that clients get, and measures how long producers wait. A forwarded request counts only on the
 * broker that the client has asked, because that broker passes the answer on. The services for forwarded requests
 * therefore get an object without real metrics.
 */
export class EdgeMetrics {
  readonly produceSeconds: Histogram;
  readonly #metrics: Metrics;
  readonly #refusals = new Map<string, Counter>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
    this.produceSeconds = metrics.histogram("quire_produce_duration_seconds", {});
  }

  /** Counts a refused part of a request, such as a batch. `countRefusedCalls` counts whole calls. */
  refused({ reason }: QuireError): void {
    const refusals = this.#refusals.getOrInsertComputed(reason, () =>
      this.#metrics.counter("quire_requests_refused_total", { reason }),
    );
    refusals.add();
  }
}

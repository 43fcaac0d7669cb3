import { QuireError } from "../../../base/errors.ts";
import { machineMonotonicMs } from "../../../base/system-ports.ts";
import type { WorkerReport } from "./worker-messages.ts";

/** The maximum number of latencies in a report. Further records are counted, but their latencies are dropped. */
const SAMPLES_MAX = 1_000_000;

export class WorkerCounters {
  #records = 0;
  #bytes = 0;
  #failed = 0;
  #firstFailure: string | undefined;
  #latenciesUs: number[] = [];
  /** The time of the last acknowledgement of each partition. */
  readonly #acknowledgedMs = new Map<number, number>();
  #longestPauseMs = 0;

  get records(): number {
    return this.#records;
  }

  add(records: number, bytes: number): void {
    this.#records += records;
    this.#bytes += bytes;
  }

  /** @param fromMs the time at which the records were due or sent, on the machine's monotonic clock */
  addLatency(fromMs: number, nowMs: number, records = 1): void {
    const us = Math.max(0, Math.round((nowMs - fromMs) * 1e3));
    for (let at = 0; at < records && this.#latenciesUs.length < SAMPLES_MAX; at++) this.#latenciesUs.push(us);
  }

  /** Notes an acknowledgement, which ends the current pause of the partition. */
  acknowledged(partition: number, nowMs: number): void {
    const lastMs = this.#acknowledgedMs.get(partition) ?? nowMs;
    if (nowMs - lastMs > this.#longestPauseMs) this.#longestPauseMs = nowMs - lastMs;
    this.#acknowledgedMs.set(partition, nowMs);
  }

  addFailure(thrown: unknown, records = 1): void {
    this.#failed += records;
    this.#firstFailure ??= thrown instanceof QuireError ? `${thrown.reason}: ${thrown.message}` : String(thrown);
  }

  /** @param isRequested whether the benchmark has asked for this report. If not, `longestPauseMs` is 0 */
  report({ isRequested }: { readonly isRequested: boolean }): WorkerReport {
    const latenciesUs = Uint32Array.from(this.#latenciesUs);
    this.#latenciesUs = [];
    const atMs = machineMonotonicMs();
    // Includes pauses that have not ended yet.
    const longestPauseMs = isRequested
      ? Math.max(this.#longestPauseMs, ...[...this.#acknowledgedMs.values()].map((lastMs) => atMs - lastMs))
      : 0;
    if (isRequested) this.#longestPauseMs = 0;
    return {
      atMs,
      records: this.#records,
      bytes: this.#bytes,
      failed: this.#failed,
      firstFailure: this.#firstFailure,
      latenciesUs,
      longestPauseMs,
    };
  }
}

import type { Counter, Metrics } from "../ports.ts";

/** Counts the bytes of one kind of traffic, by whether they cross racks. A series begins with its first bytes. */
export class RackBytes {
  readonly #metrics: Metrics;
  readonly #traffic: string;
  readonly #counters: Partial<Record<"same" | "other" | "unknown", Counter>> = {};

  constructor(metrics: Metrics, traffic: "leader_reads" | "follower_reads" | "replication") {
    this.#metrics = metrics;
    this.#traffic = traffic;
  }

  /** The racks of both sides are empty or undefined if they are unknown. */
  add(bytes: number, one: string | undefined, other: string | undefined): void {
    const rack = !one || !other ? "unknown" : one === other ? "same" : "other";
    this.#counters[rack] ??= this.#metrics.counter("quire_rack_bytes_total", { traffic: this.#traffic, rack });
    this.#counters[rack].add(bytes);
  }
}

import { TimeHeap } from "../../../../base/algorithms/time-heap.ts";
import type { TenantLimits } from "../../../../base/queues/tenant-limits.ts";
import { NO_ROW, TenantTable } from "./tenant-table.ts";

/**
 * The starts of this time may happen at once. A start that is late by no more than this does not delay the following
 * ones.
 */
export const BURST_MS = 100;
const ROUNDING_MS = 1e-6;
const NEVER = Number.NEGATIVE_INFINITY;

/** `startMs` is the time for which the last start was planned, and `wakeMs` that of the tenant's entry in the heap. */
const Column = { startMs: 0, resumeMs: 1, wakeMs: 2 } as const;

/** The time between two starts of a tenant; 0 without a rate. */
export const intervalOf = ({ rate, ratePeriodMs }: TenantLimits): number => (rate === 0 ? 0 : ratePeriodMs / rate);

const burstOf = (limits: TenantLimits): number => Math.max(1, Math.floor(BURST_MS / intervalOf(limits)));

/**
 * Whether the start of a job need not be reported before its end. The allocator counts the permit meanwhile, so no
 * limit is exceeded. No start is delayed either if a burst has room for these permits and for as many further ones.
 */
export const mayReportStartsLate = (limits: TenantLimits): boolean =>
  limits.concurrency > 0 && 2 * limits.concurrency <= burstOf(limits);

/**
 * The rates and pauses of a group's tenants, by the generic cell rate algorithm. Only a tenant that is held back by
 * them has a row.
 */
export class TenantRates {
  readonly #rows = new TenantTable(Float64Array, Column);
  readonly #wakes = new TimeHeap();
  readonly #intervalMs: number;
  readonly #burst: number;
  #sweptRow = 0;
  #added = 0;
  #nowMs = 0;

  constructor(limits: TenantLimits) {
    this.#intervalMs = intervalOf(limits);
    this.#burst = burstOf(limits);
  }

  get size(): number {
    return this.#rows.size;
  }

  /** The time that may pass until the next call to `advance` without the loss of a start. */
  get pauseMs(): number {
    return Math.max(this.#wakes.firstMs - this.#nowMs, this.#intervalMs > 0 && this.#burst > 1 ? BURST_MS / 2 : 1);
  }

  /** Sets the time, and forgets some idle tenants: more than were added since the last call. */
  advance(nowMs: number): void {
    const rows = this.#rows;
    this.#nowMs = nowMs;
    for (let left = Math.min(rows.size, 4_096 + 2 * this.#added); left > 0; left--) {
      const row = (Math.min(this.#sweptRow, rows.size) || rows.size) - 1;
      this.#sweptRow = row;
      if (this.#isIdle(row) && rows.get(row, Column.resumeMs) <= nowMs && rows.get(row, Column.wakeMs) === 0)
        rows.delete(row);
    }
    this.#added = 0;
  }

  shrink(): void {
    this.#rows.shrink();
  }

  /** Calls `wake` for up to `countMax` tenants whose time from `wakeForNext` has come. */
  wakeDue(countMax: number, wake: (tenant: number) => void): void {
    for (let left = countMax; left > 0 && this.#wakes.firstMs <= this.#nowMs; left--) {
      const wakeMs = this.#wakes.firstMs;
      const tenant = this.#wakes.pop();
      const row = this.#rows.find(tenant, Column.wakeMs, wakeMs);
      if (row === NO_ROW) continue;
      this.#rows.set(row, Column.wakeMs, 0);
      wake(tenant);
    }
  }

  /** Returns the number of jobs that may start now. */
  allowed(tenant: number): number {
    const row = this.#rows.first(tenant);
    if (this.#rows.get(row, Column.resumeMs) > this.#nowMs) return 0;
    if (row === NO_ROW || this.#intervalMs === 0) return this.#burst;
    return Math.min(
      this.#burst,
      Math.floor((this.#nowMs - this.#rows.get(row, Column.startMs) + ROUNDING_MS) / this.#intervalMs),
    );
  }

  /**
   * Notes a tenant that waits until more starts are allowed than it has `permits`. Time alone never allows more than a
   * burst.
   */
  wakeForNext(tenant: number, permits: number): void {
    const rows = this.#rows;
    const row = rows.first(tenant);
    if (row === NO_ROW || permits >= this.#burst) return;
    const startMs = rows.get(row, Column.startMs) + (permits + 1) * this.#intervalMs;
    const wakeMs = Math.max(startMs, rows.get(row, Column.resumeMs), this.#nowMs + 1);
    if (wakeMs >= (rows.get(row, Column.wakeMs) || Number.POSITIVE_INFINITY)) return;
    rows.set(row, Column.wakeMs, wakeMs);
    this.#wakes.push(wakeMs, tenant);
  }

  /** Counts starts. A negative number gives starts back. */
  charge(tenant: number, starts: number): void {
    if (starts === 0 || this.#intervalMs === 0) return;
    const row = this.#rowOf(tenant);
    const beforeMs = this.#isIdle(row)
      ? this.#nowMs - this.#burst * this.#intervalMs
      : this.#rows.get(row, Column.startMs);
    // The bound keeps a start from counting twice if `restore` has it too.
    this.#rows.set(row, Column.startMs, Math.min(this.#nowMs, beforeMs + starts * this.#intervalMs));
  }

  /** Adds what the replicated state of a partition says. */
  restore(
    tenant: number,
    { sinceStartMs, pauseMs }: { readonly sinceStartMs: number; readonly pauseMs: number },
  ): void {
    const rows = this.#rows;
    const row = this.#rowOf(tenant);
    rows.set(row, Column.startMs, Math.max(rows.get(row, Column.startMs), this.#nowMs - sinceStartMs));
    rows.set(row, Column.resumeMs, Math.max(rows.get(row, Column.resumeMs), this.#nowMs + pauseMs));
  }

  #isIdle(row: number): boolean {
    return (
      this.#intervalMs === 0 ||
      this.#nowMs - this.#rows.get(row, Column.startMs) > this.#burst * this.#intervalMs + BURST_MS
    );
  }

  #rowOf(tenant: number): number {
    const known = this.#rows.first(tenant);
    if (known !== NO_ROW) return known;
    const row = this.#rows.add(tenant);
    this.#rows.set(row, Column.startMs, NEVER);
    this.#added += 1;
    return row;
  }
}

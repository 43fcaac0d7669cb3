import { Fifo } from "../../../../base/algorithms/fifo.ts";
import { TenantTable } from "./tenant-table.ts";

/**
 * A permit becomes `granting` when its job is picked, and `running` when the lease is applied. `starts` are not
 * reported yet.
 */
export const Count = { permits: 0, granting: 1, running: 2, starts: 3, isChanged: 4 } as const;

const CLAIM_COLUMNS = 6;

/** What a partition holds of each tenant's limits, and which tenants it must report. Other tenants have no row. */
export class TenantLedger {
  readonly #rows = new TenantTable(Int32Array, Count);
  readonly #changed = new Fifo<number>();

  /** The number of tenants that must be reported. */
  get changes(): number {
    return this.#changed.size;
  }

  permitsOf(tenant: number): number {
    return this.#rows.get(this.#rows.first(tenant), Count.permits);
  }

  /** Changes a count in a way that the allocator knows already, or need not know. */
  adjust(tenant: number, count: number, by: number): void {
    this.#rows.raise(this.#rows.firstOrAdd(tenant), count, by);
  }

  /** Changes a count, and notes the tenant for a report. */
  change(tenant: number, count: number, by: number): void {
    const row = this.#rows.firstOrAdd(tenant);
    this.#rows.raise(row, count, by);
    if (this.#rows.get(row, Count.isChanged) === 0) this.#changed.push(tenant);
    this.#rows.set(row, Count.isChanged, 1);
  }

  usePermit(tenant: number): void {
    const row = this.#rows.firstOrAdd(tenant);
    this.#rows.raise(row, Count.permits, -1);
    this.#rows.raise(row, Count.granting, 1);
  }

  /** Counts a running job, and the starts that it takes from the rate. */
  run(tenant: number, starts: 0 | 1): void {
    const row = this.#rows.firstOrAdd(tenant);
    this.#rows.raise(row, Count.running, 1);
    this.#rows.raise(row, Count.starts, starts);
  }

  shrink(): void {
    this.#rows.shrink();
  }

  touch(tenant: number): void {
    this.change(tenant, Count.permits, 0);
  }

  giveBack(tenant: number): void {
    this.change(tenant, Count.permits, -this.permitsOf(tenant));
  }

  /** Gives back all permits, and notes all tenants for a report. */
  giveBackAll(): void {
    for (const tenant of this.#rows.tenants()) this.giveBack(tenant);
  }

  /** Returns the `TenantReport.claims` of the next changed tenants. There must be `count` of them. */
  report(
    count: number,
    waiting: { demandOf(tenant: number): number; priorityOf(tenant: number): number } | undefined,
  ): Float64Array {
    const rows = this.#rows;
    const claims = new Float64Array(CLAIM_COLUMNS * count);
    for (let at = 0; at < claims.length;) {
      const tenant = this.#changed.shift() as number;
      const row = rows.first(tenant);
      const running = rows.get(row, Count.running);
      const permits = rows.get(row, Count.permits);
      const unused = permits + rows.get(row, Count.granting);
      claims[at++] = tenant;
      claims[at++] = running;
      claims[at++] = unused;
      claims[at++] = Math.max(0, (waiting?.demandOf(tenant) ?? 0) - permits);
      claims[at++] = waiting?.priorityOf(tenant) ?? 0;
      claims[at++] = rows.get(row, Count.starts);
      rows.set(row, Count.starts, 0);
      rows.set(row, Count.isChanged, 0);
      if (running + unused === 0) rows.delete(row);
    }
    return claims;
  }
}

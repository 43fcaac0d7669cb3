import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { readRows } from "./permit-messages.ts";
import { NO_ROW, TenantTable } from "./tenant-table.ts";

export type TenantStep =
  /** A pause is never shortened. */
  | {
      readonly kind: "pause-tenants";
      readonly group: number;
      readonly tenants: readonly number[];
      readonly untilMs: number;
    }
  | (Expiry & { readonly kind: "sweep-tenants"; readonly group: number });

/** A tenant is forgotten if its last start and the end of its pause are no later than these times. */
interface Expiry {
  readonly startedByMs: number;
  readonly resumedByMs: number;
}

/** Is called while an entry is applied. */
export interface TenantObserver {
  leased(tenants: readonly number[]): void;
  /** A job has left its lease. */
  ended(tenant: number): void;
  /** A job that was leased `heldMs` ago is returned without having begun. */
  released(tenant: number, heldMs: number): void;
  paused(tenant: number): void;
}

const Column = { startMs: 0, lease: 1, resumeMs: 2 } as const;
const ROW_BYTES = 32;
/** One step forgets at most this many tenants, so that it takes a few milliseconds. */
export const SWEPT_MAX = 50_000;

/**
 * The replicated state of a group's tenants in one partition: their pauses, and their last starts under a slow rate.
 * Leases have the running jobs.
 */
export class TenantState {
  /** Set by the leader. It is not part of the state. */
  observer: TenantObserver | undefined;
  readonly #rows = new TenantTable(Float64Array, Column);

  get size(): number {
    return this.#rows.size;
  }

  tenants(): Float64Array {
    return this.#rows.tenants();
  }

  /** 0 stands for no start and no pause. */
  timesOf(tenant: number): { readonly startMs: number; readonly resumeMs: number } {
    const row = this.#rows.first(tenant);
    return { startMs: this.#rows.get(row, Column.startMs), resumeMs: this.#rows.get(row, Column.resumeMs) };
  }

  leased(lease: number, tenants: readonly number[], startMs: number | undefined): void {
    this.observer?.leased(tenants);
    if (startMs === undefined) return;
    for (const tenant of tenants) {
      const row = this.#rows.firstOrAdd(tenant);
      this.#rows.set(row, Column.startMs, startMs);
      this.#rows.set(row, Column.lease, lease);
    }
  }

  released(lease: { readonly id: number; readonly sinceMs: number }, tenant: number, timeMs: number): void {
    if (tenant === 0) return;
    const row = this.#rows.find(tenant, Column.lease, lease.id);
    if (row !== NO_ROW) this.#rows.set(row, Column.startMs, 0);
    this.observer?.released(tenant, timeMs - lease.sinceMs);
  }

  /** Returns the number of tenants that the step has changed. */
  apply(step: TenantStep): number {
    const rows = this.#rows;
    if (step.kind === "sweep-tenants") {
      const { size } = rows;
      for (let row = size - 1; row >= 0 && size - rows.size < SWEPT_MAX; row--)
        if (this.#isExpired(row, step)) rows.delete(row);
      // Sweeps are rare, so the former peak need not count.
      rows.shrink(rows.size);
      return size - rows.size;
    }
    for (const tenant of step.tenants) {
      const row = rows.firstOrAdd(tenant);
      rows.set(row, Column.resumeMs, Math.max(step.untilMs, rows.get(row, Column.resumeMs)));
      this.observer?.paused(tenant);
    }
    return step.tenants.length;
  }

  hasExpired(expiry: Expiry): boolean {
    for (let row = 0; row < this.size; row++) if (this.#isExpired(row, expiry)) return true;
    return false;
  }

  /** Writes each tenant and its columns as doubles. */
  write(writer: ByteWriter): void {
    const view = new DataView(new ArrayBuffer(this.size * ROW_BYTES));
    for (let row = 0; row < this.size; row++) {
      view.setFloat64(row * ROW_BYTES, this.#rows.tenantAt(row), true);
      for (let column = 0; column <= Column.resumeMs; column++)
        view.setFloat64(row * ROW_BYTES + 8 + 8 * column, this.#rows.get(row, column), true);
    }
    writer.bytes(new Uint8Array(view.buffer));
  }

  read(reader: ByteReader): void {
    readRows(reader.bytes(), (next) => {
      const row = this.#rows.add(next());
      for (let column = 0; column <= Column.resumeMs; column++) this.#rows.set(row, column, next());
    });
  }

  #isExpired(row: number, { startedByMs, resumedByMs }: Expiry): boolean {
    return this.#rows.get(row, Column.startMs) <= startedByMs && this.#rows.get(row, Column.resumeMs) <= resumedByMs;
  }
}

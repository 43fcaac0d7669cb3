import { NO_FLOAT64S, NO_INT32S } from "../../../../base/empty-arrays.ts";

export const NO_ROW = -1;
const CAPACITY_MIN = 16;
/**
 * Up to this capacity, only `shrink` frees memory. A busy table fills and empties many times a second, and would
 * otherwise move each of its rows several times.
 */
const KEPT_CAPACITY_MAX = 32_768;

type Cells = Int32ArrayConstructor | Float64ArrayConstructor;

/**
 * Rows of numbers by tenant: a hash table with chains. It lies outside V8's heap, so that a million tenants do not slow
 * garbage collection. A tenant may have several rows. Rows are numbered from 0 to `size - 1`, in an order that depends
 * only on the calls to `add` and `delete`.
 */
export class TenantTable {
  readonly #Cells: Cells;
  readonly #columns: number;
  #cells: Int32Array | Float64Array;
  #tenants = NO_FLOAT64S;
  #nexts = NO_INT32S;
  #heads = NO_INT32S;
  #size = 0;
  /** The highest size since the last call to `shrink`. */
  #peakSize = 0;

  constructor(cells: Cells, columns: object) {
    this.#Cells = cells;
    this.#columns = Object.keys(columns).length;
    this.#cells = new cells(0);
  }

  get size(): number {
    return this.#size;
  }

  /** Returns a copy of the tenants of all rows. */
  tenants(): Float64Array {
    return this.#tenants.slice(0, this.#size);
  }

  tenantAt(row: number): number {
    return this.#tenants[row] as number;
  }

  /** Returns 0 for `NO_ROW`. */
  get(row: number, column: number): number {
    return row === NO_ROW ? 0 : (this.#cells[row * this.#columns + column] as number);
  }

  set(row: number, column: number, value: number): void {
    this.#cells[row * this.#columns + column] = value;
  }

  raise(row: number, column: number, by: number): void {
    (this.#cells[row * this.#columns + column] as number) += by;
  }

  /** Returns a row of the tenant, or `NO_ROW`. */
  first(tenant: number): number {
    return this.#size === 0 ? NO_ROW : this.#search(this.#heads[this.#bucketOf(tenant)] as number, tenant);
  }

  /** Returns the next row of the same tenant, or `NO_ROW`. */
  next(row: number): number {
    return this.#search(this.#nexts[row] as number, this.tenantAt(row));
  }

  /** Returns the row of the tenant that has a value in a column, or `NO_ROW`. */
  find(tenant: number, column: number, value: number): number {
    let row = this.first(tenant);
    while (row !== NO_ROW && this.get(row, column) !== value) row = this.next(row);
    return row;
  }

  firstOrAdd(tenant: number): number {
    const row = this.first(tenant);
    return row === NO_ROW ? this.add(tenant) : row;
  }

  /** Adds a row of zeros. */
  add(tenant: number): number {
    if (this.#size === this.#tenants.length) this.#resize();
    const row = this.#size++;
    if (row === this.#peakSize) this.#peakSize += 1;
    for (let column = 0; column < this.#columns; column++) this.set(row, column, 0);
    this.#tenants[row] = tenant;
    this.#link(row);
    return row;
  }

  /** The last row takes the number of the deleted one. A loop that deletes rows must therefore count down. */
  delete(row: number): void {
    const last = --this.#size;
    this.#unlink(row);
    if (row !== last) {
      this.#unlink(last);
      for (let column = 0; column < this.#columns; column++) this.set(row, column, this.get(last, column));
      this.#tenants[row] = this.tenantAt(last);
      this.#link(row);
    }
    if (this.#tenants.length > KEPT_CAPACITY_MAX && this.#isOversized(this.#size)) this.#resize();
  }

  /** Frees the memory if little of it was used since the last call. Rows keep their numbers. */
  shrink(usedRows = this.#peakSize): void {
    if (this.#isOversized(usedRows)) this.#resize();
    this.#peakSize = this.#size;
  }

  #isOversized(size: number): boolean {
    return 8 * Math.max(CAPACITY_MIN, size) < this.#tenants.length;
  }

  #search(from: number, tenant: number): number {
    let row = from;
    while (row !== NO_ROW && this.#tenants[row] !== tenant) row = this.#nexts[row] as number;
    return row;
  }

  /** Uses the upper bits of a product, because the lower bits of a key's hash have chosen the partition. */
  #bucketOf(tenant: number): number {
    return Math.imul(tenant ^ (tenant / 2 ** 32), 0x9e3779b1) >>> Math.clz32(this.#heads.length - 1);
  }

  #link(row: number): void {
    const bucket = this.#bucketOf(this.tenantAt(row));
    this.#nexts[row] = this.#heads[bucket] as number;
    this.#heads[bucket] = row;
  }

  #unlink(row: number): void {
    const nexts = this.#nexts;
    const bucket = this.#bucketOf(this.tenantAt(row));
    let before = this.#heads[bucket] as number;
    if (before === row) this.#heads[bucket] = nexts[row] as number;
    else {
      while (nexts[before] !== row) before = nexts[before] as number;
      nexts[before] = nexts[row] as number;
    }
  }

  #resize(): void {
    const capacity = Math.max(CAPACITY_MIN, Math.ceil(this.#size * 1.5));
    const cells = this.#cells.subarray(0, this.#size * this.#columns);
    const tenants = this.#tenants.subarray(0, this.#size);
    this.#cells = new this.#Cells(capacity * this.#columns);
    this.#cells.set(cells);
    this.#tenants = new Float64Array(capacity);
    this.#tenants.set(tenants);
    this.#nexts = new Int32Array(capacity);
    this.#heads = new Int32Array(2 ** Math.round(Math.log2(capacity))).fill(NO_ROW);
    for (let row = 0; row < this.#size; row++) this.#link(row);
  }
}

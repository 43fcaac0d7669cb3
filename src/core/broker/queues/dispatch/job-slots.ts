import { NO_FLOAT64S, NO_INT32S, NO_UINT8S, NO_UINT16S } from "../../../../base/empty-arrays.ts";

/** A list of slots, as the number of its last slot. The last slot links to the first, so one number is enough. */
export type SlotList = number;
export const EMPTY: SlotList = -1;

const CAPACITY_MIN = 64;
/** Without jobs, a table keeps at most this many slots. */
const CAPACITY_IDLE_MAX = 4_096;

/**
 * The jobs that a leader has in memory for one group, in 22 bytes each. A job is the number of its slot, and is in at
 * most one list.
 */
export class JobSlots {
  offsets = NO_FLOAT64S;
  /** The hash of the tenant or, without one, of the key. */
  tenants = NO_INT32S;
  /**
   * The key that the job must free if it does not run. 0 if the group is not ordered, or if the job holds its key
   * already.
   */
  keys = NO_INT32S;
  /** Values of `FinePriority`. */
  priorities = NO_UINT16S;
  #isExtra = NO_UINT8S;
  #nexts = NO_INT32S;
  #free = EMPTY;
  #used = 0;
  #size = 0;
  #extras = 0;

  get size(): number {
    return this.#size;
  }

  /** The number of jobs that were created with `isExtra`. */
  get extras(): number {
    return this.#extras;
  }

  create(offset: number, priority: number, key: number, tenant: number, isExtra = false): number {
    let slot = this.#free;
    if (slot !== EMPTY) this.#free = this.#nexts[slot] as number;
    else {
      if (this.#used === this.offsets.length) this.#resize(Math.max(CAPACITY_MIN, Math.ceil(this.#used * 1.25)));
      slot = this.#used++;
    }
    this.offsets[slot] = offset;
    this.priorities[slot] = priority;
    this.keys[slot] = key;
    this.tenants[slot] = tenant;
    this.#isExtra[slot] = Number(isExtra);
    this.#extras += Number(isExtra);
    this.#size += 1;
    return slot;
  }

  delete(slot: number): void {
    this.#nexts[slot] = this.#free;
    this.#free = slot;
    this.#extras -= this.#isExtra[slot] as number;
    this.#size -= 1;
  }

  /** Frees the memory of a former backlog, if there are no jobs. */
  shrink(): void {
    if (this.#size > 0 || this.#used <= CAPACITY_IDLE_MAX) return;
    this.#used = 0;
    this.#free = EMPTY;
    this.#resize(0);
  }

  first(list: SlotList): number {
    return this.#nexts[list] as number;
  }

  /** Counts the jobs at the start of a list whose offsets are at most `offset`, up to `countMax`. */
  countThrough(list: SlotList, offset: number, countMax: number): number {
    if (list === EMPTY) return 0;
    let count = 0;
    for (let slot = this.first(list); (this.offsets[slot] as number) <= offset; slot = this.#nexts[slot] as number) {
      if (++count >= countMax || slot === list) break;
    }
    return count;
  }

  /** Whether the offset of some job in a list passes the test. */
  some(list: SlotList, test: (offset: number) => boolean): boolean {
    if (list === EMPTY) return false;
    for (let slot = this.first(list); !test(this.offsets[slot] as number); slot = this.#nexts[slot] as number)
      if (slot === list) return false;
    return true;
  }

  withFirst(list: SlotList, slot: number): SlotList {
    if (list === EMPTY) {
      this.#nexts[slot] = slot;
      return slot;
    }
    this.#nexts[slot] = this.#nexts[list] as number;
    this.#nexts[list] = slot;
    return list;
  }

  withLast(list: SlotList, slot: number): SlotList {
    this.withFirst(list, slot);
    return slot;
  }

  withoutFirst(list: SlotList): SlotList {
    const first = this.first(list);
    if (first === list) return EMPTY;
    this.#nexts[list] = this.#nexts[first] as number;
    return list;
  }

  #resize(capacity: number): void {
    this.offsets = filled(new Float64Array(capacity), this.offsets);
    this.tenants = filled(new Int32Array(capacity), this.tenants);
    this.keys = filled(new Int32Array(capacity), this.keys);
    this.priorities = filled(new Uint16Array(capacity), this.priorities);
    this.#isExtra = filled(new Uint8Array(capacity), this.#isExtra);
    this.#nexts = filled(new Int32Array(capacity), this.#nexts);
  }
}

export function filled<Numbers extends Float64Array | Int32Array | Uint16Array | Uint8Array>(
  target: Numbers,
  source: Numbers,
): Numbers {
  target.set(source.subarray(0, target.length));
  return target;
}

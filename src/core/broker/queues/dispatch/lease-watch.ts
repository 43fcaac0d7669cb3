import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import type { Expiring, Slot } from "../../partition/deadlines.ts";
import type { QueueServices } from "../queue-services.ts";

/**
 * A new leader adds this to every lease. It exceeds the time for which a former leader may still have confirmed leases
 * without knowing that it was replaced.
 */
const GRACE_MS = 2_000;
/** A lease ends only if it is still overdue this much later. After a pause of this broker, renewals may wait unread. */
const SECOND_LOOK_MS = 50;

/** When this broker has last heard from a worker, by the monotonic clock. All partitions of a group share it. */
export interface Renewal {
  renewedMs: number;
  users: number;
}

export class Renewals {
  readonly #byWorker = new LazyMap<string, Renewal>();

  /** The caller must call `release` when it no longer needs the result. */
  acquire(worker: string): Renewal {
    const renewal = this.#byWorker.get(worker) ?? { renewedMs: Number.NEGATIVE_INFINITY, users: 0 };
    this.#byWorker.set(worker, renewal);
    renewal.users += 1;
    return renewal;
  }

  release(worker: string): void {
    const renewal = this.#byWorker.get(worker);
    if (renewal !== undefined && --renewal.users === 0) this.#byWorker.delete(worker);
  }

  renew(worker: string, nowMs: number): void {
    const renewal = this.#byWorker.get(worker);
    if (renewal !== undefined) renewal.renewedMs = nowMs;
  }
}

interface Holder extends Expiring {
  readonly worker: string;
  readonly renewal: Renewal;
  readonly leases: Set<number>;
  readonly leaseMs: number;
  readonly graceUntilMs: number;
  slot: Slot | undefined;
  wasOverdue: boolean;
}

/**
 * The deadlines of the leases in one partition. A renewal extends all leases of its worker, and is not written to the
 * log.
 */
export class LeaseWatch {
  readonly #services: QueueServices;
  readonly #renewals: Renewals;
  readonly #expired: (worker: string, lease: number) => void;
  readonly #holders = new LazyMap<string, Holder>();

  constructor(services: QueueServices, renewals: Renewals, expired: (worker: string, lease: number) => void) {
    this.#services = services;
    this.#renewals = renewals;
    this.#expired = expired;
  }

  /** The workers that have leases. */
  get workers(): Iterable<string> {
    return this.#holders.keys();
  }

  hasAny(worker: string): boolean {
    return this.#holders.has(worker);
  }

  /** Ends the leases of a worker before their time. */
  expire(worker: string): void {
    const holder = this.#holders.get(worker);
    if (holder === undefined) return;
    this.#remove(holder);
    for (const lease of holder.leases) this.#expired(worker, lease);
  }

  leasesOf(worker: string): readonly number[] {
    return [...(this.#holders.get(worker)?.leases ?? [])];
  }

  has(worker: string, lease: number): boolean {
    return this.#holders.get(worker)?.leases.has(lease) === true;
  }

  /** `isInherited`: an earlier leader has granted the lease. */
  add(worker: string, lease: number, leaseMs: number, isInherited: boolean): void {
    const known = this.#holders.get(worker);
    if (known !== undefined) return void known.leases.add(lease);
    const holder: Holder = {
      worker,
      renewal: this.#renewals.acquire(worker),
      leases: new Set([lease]),
      leaseMs,
      graceUntilMs: isInherited ? this.#services.clock.monotonicMs() + leaseMs + GRACE_MS : 0,
      slot: undefined,
      wasOverdue: false,
      expire: () => this.#check(holder),
    };
    this.#holders.set(worker, holder);
    this.#check(holder);
  }

  delete(worker: string, lease: number): void {
    const holder = this.#holders.get(worker);
    if (holder?.leases.delete(lease) === true && holder.leases.size === 0) this.#remove(holder);
  }

  close(): void {
    for (const holder of this.#holders.values()) this.#remove(holder);
  }

  #check(holder: Holder): void {
    const { clock, deadlines } = this.#services;
    const leftMs = Math.max(holder.renewal.renewedMs + holder.leaseMs, holder.graceUntilMs) - clock.monotonicMs();
    if (leftMs > 0 || !holder.wasOverdue) {
      holder.wasOverdue = leftMs <= 0;
      holder.slot = deadlines.add(holder, leftMs > 0 ? leftMs : SECOND_LOOK_MS);
      return;
    }
    this.expire(holder.worker);
  }

  #remove(holder: Holder): void {
    holder.slot?.delete(holder);
    this.#holders.delete(holder.worker);
    this.#renewals.release(holder.worker);
  }
}

import type { Clock, Timer } from "../../base/ports.ts";
import { callUnary } from "../../wire/call.ts";
import { queueService } from "../../wire/services.ts";
import type { Connections } from "../connection/connections.ts";
import type { RenewalPlan } from "./member-messages.ts";

export interface LeaseRenewerParts {
  readonly clock: Clock;
  readonly connections: Connections;
  readonly addresses: () => readonly string[];
}

const CHECK_MS = 50;
/** The client's thread counts as blocked after this time without a message. */
const BLOCKED_MS = 150;
const WORKERS_PER_REQUEST = 5_000;

/**
 * Renews the leases of a client's workers while the client's own thread is blocked. Otherwise the workers renew them
 * through their streams.
 */
export class LeaseRenewer {
  readonly #parts: LeaseRenewerParts;
  readonly #workers = new Map<string, RenewalPlan & { renewedMs: number }>();
  #aliveMs = 0;
  #timer: Timer | undefined;

  constructor(parts: LeaseRenewerParts) {
    this.#parts = parts;
  }

  add(plan: RenewalPlan): void {
    const { clock, connections, addresses } = this.#parts;
    this.#workers.set(plan.workerId, { ...plan, renewedMs: Number.NEGATIVE_INFINITY });
    this.alive();
    this.#timer ??= clock.every(CHECK_MS, () => this.#check());
    // The first renewal must not have to wait for a connection.
    if (this.#workers.size === 1)
      for (const address of addresses()) connections.ready(address, "control").catch(() => {});
  }

  delete(workerId: string): void {
    this.#workers.delete(workerId);
    if (this.#workers.size === 0) this.close();
  }

  alive(): void {
    this.#aliveMs = this.#parts.clock.monotonicMs();
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const blockedMs = nowMs - this.#aliveMs;
    if (blockedMs < BLOCKED_MS) return;
    const due = [...this.#workers.values()].filter(
      ({ renewedMs, leaseMs, blockedMsMax }) => blockedMs <= blockedMsMax && nowMs - renewedMs >= leaseMs / 4,
    );
    for (const worker of due) worker.renewedMs = nowMs;
    for (let at = 0; at < due.length; at += WORKERS_PER_REQUEST) {
      const workers = due.slice(at, at + WORKERS_PER_REQUEST);
      // A broker that does not answer gets the next renewal, and the worker learns from its stream if a lease has
      // ended.
      for (const address of this.#parts.addresses()) this.#renew(address, workers).catch(() => {});
    }
  }

  async #renew(address: string, workers: readonly RenewalPlan[]): Promise<void> {
    const { clock, connections } = this.#parts;
    const timeoutMs = Math.min(...workers.map(({ leaseMs }) => leaseMs));
    const client = await connections.ready(address, "control", timeoutMs);
    await callUnary(client, queueService.RenewLeases, { workers }, { deadline: clock.wallMs() + timeoutMs });
  }
}

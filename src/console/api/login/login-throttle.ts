import type { Clock } from "../../../base/ports.ts";

/** An address may fail this often in a row, and afterwards once in each interval. */
const FAILURES_AT_ONCE = 5;
const INTERVAL_MS = 10_000;
const ADDRESSES_MAX = 10_000;

/**
 * Slows failed logins by the address of the browser. Brokers cannot do this, because they see only the address of the
 * console. An attempt counts as failed until it is forgiven, so parallel attempts gain nothing. A success forgives no
 * other attempt, so a valid account does not help to guess further passwords.
 */
export class LoginThrottle {
  readonly #clock: Clock;
  /** The time at which all failures of a network have expired. The network with the oldest attempt comes first. */
  readonly #clearMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts an attempt and returns 0, or returns the time that the address must wait first. */
  attempt(address: string): number {
    const network = networkOf(address);
    const nowMs = this.#clock.monotonicMs();
    const clearMs = Math.max(nowMs, this.#clearMs.get(network) ?? 0) + INTERVAL_MS;
    const waitMs = Math.round(clearMs - nowMs) - FAILURES_AT_ONCE * INTERVAL_MS;
    if (waitMs > 0) return waitMs;
    this.#clearMs.delete(network);
    this.#clearMs.set(network, clearMs);
    const [oldest] = this.#clearMs.keys();
    if (this.#clearMs.size > ADDRESSES_MAX && oldest !== undefined) this.#clearMs.delete(oldest);
    return 0;
  }

  /** Takes back an attempt whose credentials were not refused. */
  forgive(address: string): void {
    const network = networkOf(address);
    const clearMs = this.#clearMs.get(network);
    if (clearMs !== undefined) this.#clearMs.set(network, clearMs - INTERVAL_MS);
  }
}

/**
 * Returns an IPv4 address unchanged, and the first half of an IPv6 address, because one machine can choose the second
 * half freely.
 */
function networkOf(address: string): string {
  if (!address.includes(":")) return address;
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter((group) => group !== ""));
  const zeros = Array.from({ length: 8 - head.length - tail.length }, () => "0");
  return [...head, ...zeros, ...tail].slice(0, 4).join(":");
}

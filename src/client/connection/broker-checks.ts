import { QuireError, toQuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { callUnary } from "../../wire/call.ts";
import { healthService, ServingStatus } from "../../wire/standard-services.ts";
import type { Channel } from "../../wire/transport.ts";
import { isUnreachable } from "../access/refusal.ts";

/**
 * The result of a health check. An `unready` broker answers, but it is cut off, starts, stops or has a sick disk. An
 * `unreachable` one refuses connections, and a `silent` one has not answered for `stallMs`.
 */
export type Condition = "serving" | "unready" | "unreachable" | "silent";

/** A broker with a higher rank is more useful to a client. */
export const RANKS: Readonly<Record<Condition, number>> = { serving: 2, unready: 1, unreachable: 0, silent: 0 };

const hasAnswered = (condition: Condition | undefined): boolean => condition === "serving" || condition === "unready";

export const TICKS_PER_STALL = 4;
/**
 * A result is shared for this many ticks, which limits the checks of one broker. A silent broker has already taken
 * `stallMs`.
 */
const sharedTicks = (condition: Condition): number => (condition === "silent" ? 2 : 3);
/** A result counts as recent for this multiple of `stallMs`. */
const REMEMBERED_STALLS = 3;

export interface BrokerChecksParts {
  readonly clock: Clock;
  readonly stallMs: number;
  /** Returns the channel for control requests, without credentials. @throws QuireError if the client is closed */
  readonly channelTo: (address: string) => Channel;
  /** Called when a broker answers for the first time, or again after a failure. */
  readonly onContact: (address: string) => void;
}

interface Check {
  readonly result: Promise<Condition>;
  /** The monotonic time until which the result is shared. Infinity while the check runs. */
  sharedUntilMs: number;
}

/**
 * Asks brokers for their health with `grpc.health.v1`. All parts of a client share the checks, so their number does not
 * depend on the number of waiting partitions or calls.
 */
export class BrokerChecks {
  readonly #parts: BrokerChecksParts;
  readonly #checks = new Map<string, Check>();
  readonly #results = new Map<string, { readonly condition: Condition; readonly untilMs: number }>();

  constructor(parts: BrokerChecksParts) {
    this.#parts = parts;
  }

  /** Returns the result of a running or recent check, or starts one. Never rejects. */
  check(address: string): Promise<Condition> {
    const { clock } = this.#parts;
    const last = this.#checks.get(address);
    if (last !== undefined && clock.monotonicMs() < last.sharedUntilMs) return last.result;
    const result = this.#run(address).then((condition) => {
      check.sharedUntilMs = this.#sharedUntilMs(condition);
      if (hasAnswered(condition) && !hasAnswered(this.#results.get(address)?.condition)) this.#parts.onContact(address);
      this.#remember(address, condition);
      return condition;
    });
    const check: Check = { result, sharedUntilMs: Number.POSITIVE_INFINITY };
    this.#checks.set(address, check);
    return result;
  }

  /** Takes over the finding of another thread that a broker does not answer, in place of the next check. */
  assumeSilent(address: string): void {
    this.#checks.set(address, { result: Promise.resolve("silent"), sharedUntilMs: this.#sharedUntilMs("silent") });
    this.#remember(address, "silent");
  }

  /** Checks all `addresses` at once. Returns the first that answers with at least `rankMin`, if there is one. */
  findBroker(addresses: readonly string[], rankMin: number): Promise<string | undefined> {
    return new Promise((resolve) => {
      const checks = addresses.map(async (address) => {
        if (RANKS[await this.check(address)] >= rankMin) resolve(address);
      });
      void Promise.all(checks).then(() => resolve(undefined));
    });
  }

  /** Returns the result of a broker's last check, if it had one. */
  lastResult(address: string): { readonly condition: Condition; readonly isRecent: boolean } | undefined {
    const result = this.#results.get(address);
    return result && { condition: result.condition, isRecent: this.#parts.clock.monotonicMs() < result.untilMs };
  }

  /** Forgets the checks of all other addresses. */
  retain(addresses: ReadonlySet<string>): void {
    for (const byAddress of [this.#checks, this.#results])
      for (const address of byAddress.keys()) if (!addresses.has(address)) byAddress.delete(address);
  }

  #remember(address: string, condition: Condition): void {
    const { clock, stallMs } = this.#parts;
    this.#results.set(address, { condition, untilMs: clock.monotonicMs() + REMEMBERED_STALLS * stallMs });
  }

  #sharedUntilMs(condition: Condition): number {
    const { clock, stallMs } = this.#parts;
    return clock.monotonicMs() + (sharedTicks(condition) * stallMs) / TICKS_PER_STALL;
  }

  #run(address: string): Promise<Condition> {
    const { clock, stallMs } = this.#parts;
    const ended = new AbortController();
    return new Promise((resolve) => {
      const end = (condition: Condition): void => {
        timer.cancel();
        ended.abort();
        resolve(condition);
      };
      // Counts ticks instead of time, because an answer waits unread while this process is blocked.
      let ticks = 0;
      const timer = clock.every(stallMs / TICKS_PER_STALL, () => {
        if (++ticks >= TICKS_PER_STALL) end("silent");
      });
      void this.#ask(address, ended.signal).then(end);
    });
  }

  async #ask(address: string, signal: AbortSignal): Promise<Condition> {
    const { clock, stallMs, channelTo } = this.#parts;
    try {
      const channel = channelTo(address);
      await channel.ready(clock.wallMs() + 2 * stallMs);
      const { status } = await callUnary(channel, healthService.Check, { service: "" }, { signal });
      return status === ServingStatus.serving ? "serving" : "unready";
    } catch (thrown) {
      const hasFailed = !(thrown instanceof QuireError) || thrown.reason === "CANCELLED";
      // Any other error is an answer, for example from a proxy that does not pass health checks on.
      return hasFailed || isUnreachable(toQuireError(thrown)) ? "unreachable" : "serving";
    }
  }
}

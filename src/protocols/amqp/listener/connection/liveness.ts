import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { ListenerLimits } from "../../../../server/listener/listener-limits.ts";
import type { InputMemory } from "./input-memory.ts";
import type { Output } from "./output.ts";

export interface Observed {
  /** `closed`: the broker has sent its last method. */
  readonly state: "opening" | "open" | "closing" | "closed";
  readonly isReading: boolean;
  /** Whether the client's input waits for the scheduler. A client with one thread does not read then either. */
  readonly isSlowed: boolean;
  readonly hasTooMuchUnsent: boolean;
}

/**
 * Sends heartbeats, and finds a client that is dead or too slow. An open connection without heartbeats may be idle for
 * ever. A client misses no heartbeats while the broker does not read.
 */
export class Liveness {
  /** 0 if the client wants none. */
  heartbeatMs = 0;
  /** The time without input. */
  silentMs = 0;
  readonly #output: Output;
  readonly #memory: InputMemory;
  #openingMs = 0;
  #closedMs = 0;

  constructor(output: Output, memory: InputMemory) {
    this.#output = output;
    this.#memory = memory;
  }

  /** Returns the reason if the connection must be closed. */
  inspect(elapsedMs: number, limits: ListenerLimits, observed: Observed): ConnectionRefusal | undefined {
    const output = this.#output;
    const memory = this.#memory;
    const { state, isReading, isSlowed } = observed;
    const blamedMs = isSlowed ? 0 : elapsedMs;
    if (state === "opening") this.#openingMs += blamedMs;
    if (state === "closed") this.#closedMs += blamedMs;
    this.silentMs = isReading ? this.silentMs + blamedMs : 0;
    memory.neededMs = memory.isInTheWay ? memory.neededMs + blamedMs : 0;
    output.stalledMs = output.unsentBytes > 0 ? output.stalledMs + blamedMs : 0;
    output.quietMs += elapsedMs;
    if (this.heartbeatMs > 0 && output.quietMs >= this.heartbeatMs / 2 && output.stalledMs === 0) output.heartbeat();
    const problem = isSlowed ? undefined : this.#problem(limits, observed);
    return problem === undefined ? undefined : new ConnectionRefusal("too_slow", problem);
  }

  #problem(
    { loginMs, idleMs, requestMs, stalledMs }: ListenerLimits,
    { isReading, hasTooMuchUnsent }: Observed,
  ): string | undefined {
    const { heartbeatMs, silentMs } = this;
    const { neededMs } = this.#memory;
    const unreadMsMax = hasTooMuchUnsent ? stalledMs : idleMs;
    if (this.#openingMs > loginMs) return `the client did not open a virtual host within ${loginMs} ms`;
    if (this.#closedMs > stalledMs) return `the client did not finish closing within ${stalledMs} ms`;
    if (heartbeatMs > 0 && silentMs > 2 * heartbeatMs)
      return `the client has missed two heartbeats of ${heartbeatMs / 1_000} s`;
    if (this.#output.stalledMs > unreadMsMax) return `the client has not read for ${unreadMsMax} ms`;
    const neededMsMax = silentMs > stalledMs || !isReading ? stalledMs : requestMs;
    return neededMs > neededMsMax
      ? `a message has held memory that other clients need for ${neededMsMax} ms`
      : undefined;
  }
}

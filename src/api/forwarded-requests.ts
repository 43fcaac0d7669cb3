import type { Clock } from "../base/ports.ts";
import { ANONYMOUS, BROKERS, type ClientLane, type Scheduler } from "../base/scheduler/scheduler.ts";
import type { CallStep } from "../server/listener/grpc/active-call.ts";
import { shuttingDown } from "../server/listener/grpc/call-pipeline.ts";
import { forwardedCaller, isTunnelled } from "../wire/forwarding.ts";

/**
 * Marks a call to the server for brokers as forwarded, and takes the original caller from its headers. A stream from a
 * `Tunnel` does not count as forwarded, because the first broker has not checked its messages.
 */
export const acceptForwarded: CallStep = (call) => {
  call.context = {
    ...call.context,
    forwarded: !isTunnelled(call.headers),
    caller: forwardedCaller(call.headers) ?? call.context.caller,
  };
};

/**
 * Gives a forwarded call a lane of its original user, which the calls of one connection share while they overlap. The
 * calls of another broker itself, such as its relays, count for `BROKERS`. Follows `acceptForwarded`.
 */
export function forwardedLanes(scheduler: Scheduler): CallStep {
  const open = new Map<string, { readonly lane: ClientLane; calls: number }>();
  return (call) => {
    const { principal, address } = call.context.caller;
    const user = principal ?? (forwardedCaller(call.headers) === undefined ? BROKERS : ANONYMOUS);
    const key = `${address} ${user}`;
    const used = open.getOrInsertComputed(key, () => ({
      lane: scheduler.client(user, `forwarded from ${address}`),
      calls: 0,
    }));
    used.calls += 1;
    call.context = { ...call.context, lane: used.lane };
    call.onEnd(() => {
      if (--used.calls === 0 && open.delete(key)) used.lane.close();
    });
  };
}

/**
 * Waits for the forwarded requests in progress before this broker stops. The server for brokers cannot wait for them,
 * because it stops after the components that answer them.
 */
export class ForwardedRequestDrain {
  #calls = 0;
  #isClosed = false;
  #whenEmpty: () => void = () => {};

  readonly step: CallStep = (call) => {
    if (this.#isClosed) throw shuttingDown();
    this.#calls += 1;
    call.onEnd(() => {
      this.#calls -= 1;
      if (this.#calls === 0) this.#whenEmpty();
    });
  };

  /** Refuses new requests. Resolves when those in progress have ended, or after `graceMs`. */
  async close(clock: Clock, graceMs: number): Promise<void> {
    this.#isClosed = true;
    if (this.#calls === 0) return;
    await new Promise<void>((resolve) => {
      const timer = clock.after(graceMs, resolve);
      this.#whenEmpty = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}

import type { Clock } from "../../base/ports.ts";
import type { UseReport } from "../../node/broker-ports.ts";
import type { BrokerChannel } from "./machine-messages.ts";

/** Reports are collected for this time, so that the number of messages grows only with the number of brokers. */
const COLLECT_MS = 50;
/** A broker with this many unsent messages hangs. It misses further reports, which would fill the memory. */
const UNSENT_MAX = 20;

/** Passes each broker's use of quotas on to the other brokers of the machine. */
export class UseRelay {
  readonly #clock: Clock;
  readonly #brokers = new Map<BrokerChannel, { unsent: number }>();
  #collected: { readonly from: BrokerChannel; readonly report: UseReport }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(broker: BrokerChannel): void {
    this.#brokers.set(broker, { unsent: 0 });
  }

  remove(broker: BrokerChannel): void {
    this.#brokers.delete(broker);
  }

  report(from: BrokerChannel, report: UseReport): void {
    if (this.#collected.length === 0) this.#clock.after(COLLECT_MS, () => this.#send());
    this.#collected.push({ from, report });
  }

  #send(): void {
    const collected = this.#collected;
    this.#collected = [];
    for (const [broker, state] of this.#brokers) {
      const reports = collected.flatMap(({ from, report }) => (from === broker ? [] : report));
      if (reports.length === 0 || state.unsent >= UNSENT_MAX) continue;
      state.unsent += 1;
      broker.send({ kind: "use", reports }, undefined, () => {
        state.unsent -= 1;
      });
    }
  }
}

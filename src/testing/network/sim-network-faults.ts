import type { Link, NetworkContext } from "./link.ts";
import { type MessageFaults, type MessageRates, noMessageFaults } from "./message-faults.ts";

/** The network as its faults use it. */
export interface FaultyNetwork {
  link(from: string, to: string): Link;
  links(): Iterable<Link>;
  /** Resets all connections between two hosts and returns their number. */
  resetConnections(a: string, b: string): number;
}

/** The faults of a simulated network. Each method counts its fault. */
export class SimNetworkFaults {
  readonly #network: FaultyNetwork;
  readonly #context: NetworkContext;
  readonly #messages: MessageFaults;

  constructor(network: FaultyNetwork, context: NetworkContext, messages: MessageFaults) {
    this.#network = network;
    this.#context = context;
    this.#messages = messages;
  }

  /** The number of faults by kind, and of connections, packets and messages that they affected. */
  get counts(): Readonly<Record<string, number>> {
    return this.#context.counts;
  }

  /** Blocks all packets between two groups of hosts. */
  partition(a: readonly string[], b: readonly string[]): void {
    this.#started("partition", `${a} | ${b}`);
    this.#block(a, b, "all");
    this.#block(b, a, "all");
  }

  /** Blocks packets from `a` to `b`. */
  oneWay(a: readonly string[], b: readonly string[]): void {
    this.#started("one-way partition", `${a} -x> ${b}`);
    this.#block(a, b, "all");
  }

  isolate(host: string, others: readonly string[]): void {
    this.#started("isolated host", host);
    this.#block([host], others, "all");
    this.#block(others, [host], "all");
  }

  /** Arranges the hosts in a ring in which each host reaches only its two neighbours. */
  ring(hosts: readonly string[]): void {
    this.#started("ring", hosts.join(" "));
    hosts.forEach((host, i) => {
      const neighbours = [hosts[(i + 1) % hosts.length], hosts[(i + hosts.length - 1) % hosts.length]];
      const far = hosts.filter((other) => other !== host && !neighbours.includes(other));
      this.#block([host], far, "all");
    });
  }

  /** Blocks the responses of `servers` to `clients`. Requests in both directions arrive. */
  loseResponses(servers: readonly string[], clients: readonly string[]): void {
    this.#started("responses lost", `${servers} -x> ${clients}`);
    this.#block(servers, clients, "responses");
  }

  /**
   * Blocks the packets between two hosts, also beyond `heal` and `endAll`, until the returned function is called.
   *
   * @param isOneWay whether only the connections that `a` opens are affected, as with a rule of a firewall
   */
  breakLink(a: string, b: string, { isOneWay }: { readonly isOneWay: boolean }): () => void {
    this.#started("broken link", `${a} ${isOneWay ? "-x>" : "|"} ${b}`);
    const there = this.#network.link(a, b);
    const back = this.#network.link(b, a);
    there.broken = isOneWay ? "requests" : "all";
    back.broken = isOneWay ? "responses" : "all";
    return () => {
      there.mend();
      back.mend();
    };
  }

  /** Adds to the latency in one direction; 0 ends the fault. */
  delay(from: string, to: string, extraDelayMs: number): void {
    if (extraDelayMs > 0) this.#started("delay", `${from} -> ${to} ${extraDelayMs} ms`);
    this.#network.link(from, to).extraDelayMs = extraDelayMs;
  }

  slow(from: string, to: string, bytesPerMs: number): void {
    this.#started("slow link", `${from} -> ${to} ${bytesPerMs} bytes/ms`);
    this.#network.link(from, to).bytesPerMs = bytesPerMs;
  }

  reset(a: string, b: string): void {
    this.#started("reset", `${a} - ${b}`);
    this.#context.count("connections reset", this.#network.resetConnections(a, b));
  }

  messages(rates: MessageRates): void {
    this.#started("message faults", JSON.stringify(rates));
    this.#messages.rates = rates;
  }

  /** Ends all partitions. */
  heal(): void {
    this.#context.world.note("network", "partitions end");
    for (const link of this.#network.links()) link.unblock();
  }

  /** Ends all faults, including slow links and delays. */
  endAll(): void {
    this.heal();
    this.#messages.rates = noMessageFaults;
    for (const link of this.#network.links()) {
      link.extraDelayMs = 0;
      link.bytesPerMs = this.#context.options.bytesPerMs;
    }
  }

  #block(from: readonly string[], to: readonly string[], what: "all" | "responses"): void {
    for (const a of from) for (const b of to) if (a !== b) this.#network.link(a, b).block(what);
  }

  #started(kind: string, detail: string): void {
    this.#context.count(kind);
    this.#context.world.note("network", `${kind}: ${detail}`);
  }
}

import { finish } from "../../../../src/base/scheduler/sliced.ts";
import type { QueueCounts } from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import type { AmqpParts } from "../../../../src/protocols/amqp/service/amqp-routing.ts";
import { ownSessionCall } from "../../../../src/server/routing/streams/own-session-call.ts";
import { ignoreRefusal } from "../../../simulation/run/queues/sim-worker.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { coreOf } from "../../../simulation/run/simulated-protocol.ts";

const VHOST = "/";

/** Looks into the brokers for everything that clients may have left behind. */
export class Leftovers {
  readonly #brokers: readonly SimBroker[];
  readonly #queues: readonly string[];
  readonly #counts = new Map<string, QueueCounts>();

  constructor(brokers: readonly SimBroker[], queues: readonly string[]) {
    this.#brokers = brokers;
    this.#queues = queues;
  }

  /** Returns the stored queues whose last counts fail `isEmpty`. */
  stored(isEmpty: (counts: QueueCounts) => boolean): string[] {
    return this.#queues.flatMap((name) => {
      const counts = this.#counts.get(name);
      return counts !== undefined && isEmpty(counts) ? [] : [`${name}: ${JSON.stringify(counts) ?? "no answer"}`];
    });
  }

  /** Forgets the counts, and asks for new ones. */
  count(): void {
    this.#counts.clear();
    const { process, routing } = coreOf(this.#brokers).find((broker) => broker.routing !== undefined) ?? {};
    const count = async (name: string): Promise<void> => {
      const counts = await routing?.amqp.topology.queue({ vhost: VHOST, name })?.count(ownSessionCall());
      if (counts !== undefined) this.#counts.set(name, counts);
    };
    for (const name of this.#queues)
      process?.world.after(0, "count", () => void count(name).catch(ignoreRefusal), process);
  }

  inMemory(): string[] {
    return coreOf(this.#brokers).flatMap(({ nodeId, routing }) =>
      routing === undefined ? [] : heldBy(routing.amqp).map((what) => `broker ${nodeId} has ${what}`),
    );
  }
}

function heldBy({ topology, temporary, transactions }: AmqpParts): string[] {
  const held = {
    "temporary queues": finish(temporary.list(VHOST)).length,
    "stored auto-delete queues": finish(topology.queues(VHOST)).filter(
      ({ kind, spec }) => kind === "stored" && spec.autoDelete,
    ).length,
    "temporary bindings": finish(temporary.bindings(VHOST)).length,
    consumers: temporary.consumers.of(VHOST).length,
    "bytes in temporary queues": temporary.usedBytes,
    "bytes in transactions": transactions.usedBytes,
  };
  return Object.entries(held).flatMap(([what, count]) => (count === 0 ? [] : [`${count} ${what}`]));
}

import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import type { AmqpMessage } from "../../model/message.ts";
import type { AmqpName, AmqpQueueSpec, QueueRules } from "../../model/topology.ts";
import { NO_REFUSALS, type QueueConsumer } from "../amqp-queue.ts";
import { keyOf, makeReplyName } from "./names/queue-names.ts";
import { MemoryQueue } from "./queue/memory-queue.ts";
import type { TemporaryParts } from "./temporary-parts.ts";
import type { ReplyAddress } from "./temporary-port.ts";

const RULES: QueueRules = { type: "classic", overflow: "drop-head", priorityMax: 0, singleActiveConsumer: false };

/** The declaration of a reply address, and the guess for a made name. */
export const plainSpec = ({ vhost, name }: AmqpName): AmqpQueueSpec => ({
  vhost,
  name,
  durable: false,
  exclusive: false,
  autoDelete: true,
  arguments: [],
});

/**
 * The addresses for direct replies to this broker's channels. Each is a queue with an exclusive consumer that always
 * has room. No directory lists it. Its name contains its broker.
 */
export class ReplyAddresses {
  readonly #parts: TemporaryParts;
  readonly #queues = new Map<string, MemoryQueue>();

  constructor(parts: TemporaryParts) {
    this.#parts = parts;
  }

  find(key: string): MemoryQueue | undefined {
    return this.#queues.get(key);
  }

  open(vhost: string, receive: (message: AmqpMessage) => void): ReplyAddress {
    const { routing, budget } = this.#parts;
    const spec = plainSpec({ vhost, name: makeReplyName(routing.view.self, routing.random) });
    const close = (): void => {
      if (this.#queues.delete(keyOf(spec))) queue.end();
    };
    const options = {
      spec,
      rules: RULES,
      ownerConnection: undefined,
      ownerNodeId: routing.view.self,
      clock: routing.clock,
      budget,
    };
    const queue: MemoryQueue = new MemoryQueue({
      ...options,
      sendLetters: async () => NO_REFUSALS,
      unused: async () => close(),
    });
    const deliver: QueueConsumer["deliver"] = (deliveries) => {
      void subscription.settle(deliveries, "ack");
      for (const { message } of deliveries) receive(message);
    };
    const consumer = {
      description: spec.name,
      exclusive: true,
      arguments: [],
      room: 1,
      deliver,
      cancelled() {},
      lost() {},
    };
    const subscription = queue.subscribe(consumer, ownSessionCall());
    subscription.offer();
    this.#queues.set(keyOf(spec), queue);
    return { name: spec.name, close };
  }
}

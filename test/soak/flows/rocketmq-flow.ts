import { setTimeout as sleep } from "node:timers/promises";
import { Producer, SimpleConsumer } from "rocketmq-client-nodejs";
import { type Flow, type FlowContext, openOrClose } from "./flow.ts";
import { createTopic, removeQueue } from "./topics.ts";

const INVISIBLE_MS = 15_000;
const SHUTDOWN_ATTEMPTS = 60;
const SHUTDOWN_PAUSE_MS = 3_000;

/**
 * A client whose broker is down fails to shut down, and would later hold a connection for ever. The attempts therefore
 * continue in the background.
 */
async function shutDown(client: Producer | SimpleConsumer, attemptsLeft = SHUTDOWN_ATTEMPTS): Promise<void> {
  await client.shutdown().catch(() => {
    if (attemptsLeft > 0) void sleep(SHUTDOWN_PAUSE_MS).then(() => shutDown(client, attemptsLeft - 1));
  });
}

/** A producer that repeats no send, so that a message has one position, and a simple consumer. */
export function rocketmqFlow({ admin, addresses }: FlowContext): Flow {
  const options = () => ({
    // The Node client takes only one endpoint.
    endpoints: addresses("rocketmq")[0] ?? "",
    namespace: "",
    requestTimeout: 10_000,
    logger: { info() {}, warn() {}, error() {} },
  });
  return {
    name: "rocketmq",
    isOrdered: false,
    create: (route) => createTopic(admin, route),
    async openSender({ topic }) {
      const producer = new Producer({ ...options(), topic, maxAttempts: 1 });
      const close = () => shutDown(producer);
      await openOrClose(close, () => producer.startup());
      return { send: (key, body) => producer.send({ topic, keys: [key], body: Buffer.from(body) }), close };
    },
    async openReceiver({ topic, group }, receive) {
      const subscriptions = new Map([[topic, "*"]]);
      const consumer = new SimpleConsumer({ ...options(), consumerGroup: group, subscriptions, awaitDuration: 1_000 });
      await openOrClose(
        () => shutDown(consumer),
        () => consumer.startup(),
      );
      let isOpen = true;
      const poll = async (): Promise<void> => {
        while (isOpen) {
          const messages = await consumer.receive(32, INVISIBLE_MS);
          for (const { body, offset } of messages) receive({ body: String(body), position: String(offset) });
          await Promise.all(messages.map((message) => consumer.ack(message)));
        }
      };
      const ended = poll();
      // A receive after the deletion of the group would create the group again, so `close` waits for the last one.
      const close = async (): Promise<void> => {
        isOpen = false;
        await Promise.allSettled([ended]);
        await shutDown(consumer);
      };
      return { ended, close };
    },
    remove: (route) => removeQueue(admin, route),
  };
}

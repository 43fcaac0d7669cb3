import kafkajs from "kafkajs";
import { type Flow, type FlowContext, openOrClose } from "./flow.ts";
import { createTopic, removeOwnTopic } from "./topics.ts";

const RETRY = { retries: 20, initialRetryTime: 100, maxRetryTime: 1_000 };

/** An idempotent producer and a consumer group of kafkajs. */
export function kafkaFlow({ admin, addresses }: FlowContext): Flow {
  const clientOf = (clientId: string) =>
    new kafkajs.Kafka({
      clientId,
      brokers: addresses("kafka"),
      retry: RETRY,
      connectionTimeout: 10_000,
      logLevel: kafkajs.logLevel.NOTHING,
    });
  return {
    name: "kafka",
    isOrdered: true,
    create: (route) => createTopic(admin, route),
    async openSender({ topic, group }) {
      const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
      const producer = clientOf(group).producer({
        idempotent: true,
        maxInFlightRequests: 1,
        createPartitioner,
        retry: RETRY,
      });
      const close = () => producer.disconnect();
      await openOrClose(close, () => producer.connect());
      return { send: (key, value) => producer.send({ topic, messages: [{ key, value }] }), close };
    },
    async openReceiver({ topic, group }, receive) {
      // kafkajs repeats some requests to a coordinator that is gone, so a new consumer is the faster way back.
      const consumer = clientOf(group).consumer({
        groupId: group,
        sessionTimeout: 15_000,
        maxWaitTimeInMs: 1_000,
        retry: { ...RETRY, retries: 3, restartOnFailure: async () => false },
      });
      const ended = new Promise((resolve) =>
        consumer.on(consumer.events.CRASH, ({ payload }) => resolve(payload.error)),
      );
      const close = () => consumer.disconnect();
      await openOrClose(close, async () => {
        await consumer.subscribe({ topic, fromBeginning: true });
        await consumer.run({
          eachMessage: async ({ partition, message }) =>
            receive({ body: String(message.value), position: `${partition}/${message.offset}` }),
        });
      });
      return { ended, close };
    },
    remove: (route) => removeOwnTopic(admin, route),
  };
}

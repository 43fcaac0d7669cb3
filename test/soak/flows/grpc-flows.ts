import { connect, type Quire, text } from "quiremq";
import { type Flow, type FlowContext, openOrClose, type Receiver } from "./flow.ts";
import { createTopic, removeOwnTopic, removeQueue } from "./topics.ts";

const TRANSACTION_EVERY = 5;

async function openReceiver(
  brokers: string[],
  start: (quire: Quire) => Promise<{ readonly done: Promise<unknown> }>,
): Promise<Receiver> {
  const quire = await connect({ brokers });
  const close = () => quire.close();
  return { ended: (await openOrClose(close, () => start(quire))).done, close };
}

/** A named producer and a consumer group. */
export const recordFlow = ({ admin, addresses }: FlowContext): Flow => ({
  name: "grpc-records",
  isOrdered: true,
  create: (route) => createTopic(admin, route),
  async openSender({ topic, group }) {
    const quire = await connect({ brokers: addresses("grpc"), producer: group });
    const records = quire.topic(topic, { serializer: text });
    return { send: (key, body) => records.send(body, { key }), close: () => quire.close() };
  },
  openReceiver: ({ topic, group }, receive) =>
    openReceiver(addresses("grpc"), (quire) =>
      quire
        .topic(topic, { serializer: text })
        .consume(group, ({ value, partition, offset }) => receive({ body: value, position: `${partition}/${offset}` })),
    ),
  remove: (route) => removeOwnTopic(admin, route),
});

/** Jobs, of which some are sent in transactions, and a queue group. */
export const jobFlow = ({ admin, addresses }: FlowContext): Flow => ({
  name: "grpc-jobs",
  isOrdered: false,
  create: (route) => createTopic(admin, route),
  async openSender({ topic }) {
    const quire = await connect({ brokers: addresses("grpc") });
    const jobs = quire.topic(topic, { serializer: text });
    let count = 0;
    return {
      send: (key, body) =>
        ++count % TRANSACTION_EVERY === 0
          ? quire.transaction((tx) => tx.send(jobs, body, { key }))
          : jobs.send(body, { key }),
      close: () => quire.close(),
    };
  },
  openReceiver: ({ topic, group }, receive) =>
    openReceiver(addresses("grpc"), (quire) =>
      quire
        .topic(topic, { serializer: text })
        .work(group, (body, { partition, offset }) => receive({ body, position: `${partition}/${offset}` }), {
          concurrency: 10,
        }),
    ),
  remove: (route) => removeQueue(admin, route),
});

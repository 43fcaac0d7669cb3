import { type ConfirmChannel, connect } from "amqplib";
import { timing } from "../timing.ts";
import { type Flow, type FlowContext, openOrClose } from "./flow.ts";

/** A route is an exchange and a quorum queue. Each receiver also has a temporary queue, which ends with it. */
export function amqpFlow({ addresses }: FlowContext): Flow {
  async function open<Result extends object>(use: (channel: ConfirmChannel) => Promise<Result>) {
    const connection = await connect(`amqp://${addresses("amqp")[0]}`);
    // An error also fails the pending calls, and closes the channel.
    connection.on("error", () => {});
    const close = () => connection.close().catch(() => {});
    const result = await openOrClose(close, async () =>
      use((await connection.createConfirmChannel()).on("error", () => {})),
    );
    return { ...result, close };
  }
  const withChannel = async (use: (channel: ConfirmChannel) => Promise<object>) => (await open(use)).close();
  return {
    name: "amqp",
    isOrdered: false,
    create: ({ kind, topic, group, copyOf = group }) =>
      withChannel(async (channel) => {
        await channel.assertExchange(topic, "topic");
        await channel.assertQueue(group, {
          arguments: { "x-queue-type": "quorum", ...(kind === "guest" && { "x-expires": timing.expiryMs }) },
        });
        return await channel.bindQueue(group, topic, `${copyOf}.*`);
      }),
    openSender: ({ topic, group }) =>
      open(async (channel) => ({
        send: (key: string, body: string) =>
          new Promise<void>((resolve, reject) => {
            channel.publish(topic, `${group}.${key}`, Buffer.from(body), { persistent: true }, (error) =>
              error ? reject(error) : resolve(),
            );
          }),
      })),
    openReceiver: ({ topic, group }, receive) =>
      open(async (channel) => {
        const ended = new Promise((resolve) => channel.once("close", resolve).once("cancel", resolve));
        const { queue } = await channel.assertQueue("", { exclusive: true });
        await channel.bindQueue(queue, topic, `${group}.unused.*`);
        await channel.prefetch(50);
        await channel.consume(group, (message) => {
          if (message === null) return;
          receive({ body: String(message.content), isRedelivery: message.fields.redelivered });
          try {
            channel.ack(message);
          } catch {
            // The channel is closing, and the message returns to its queue.
          }
        });
        return { ended };
      }),
    async remove({ kind, topic, group }) {
      if (kind !== "owner") return;
      await withChannel(async (channel) => {
        await channel.deleteQueue(group);
        return await channel.deleteExchange(topic);
      });
    },
  };
}

/** A driver of survive.ts. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConfirmChannel, connect } from "amqplib";

const [command, list = "", queue = ""] = process.argv.slice(2);
const urls = list.split(",");
let next = 0;

async function produce(channel: ConfirmChannel): Promise<never> {
  for (;;) {
    const number = next++;
    channel.sendToQueue(
      queue,
      Buffer.from(`${number}`),
      { persistent: true },
      (error) => error || console.log(`acked ${number}`),
    );
    if (number % 20 === 0) await Promise.all([channel.waitForConfirms(), sleep(20)]);
  }
}

async function consume(channel: ConfirmChannel): Promise<void> {
  await channel.prefetch(50);
  await channel.consume(queue, (message) => {
    if (message === null) process.exit(1);
    console.log(`read ${message.content} ${Number(message.fields.redelivered)}`);
    channel.ack(message);
  });
  await once(channel, "close");
}

for (let attempt = 0; ; attempt++) {
  try {
    const connection = await connect(urls[attempt % urls.length] as string);
    connection.on("error", (error) => console.error(error.message));
    console.log("connected");
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue(queue, { arguments: { "x-queue-type": "quorum" } });
    await (command === "produce" ? produce(channel) : consume(channel));
  } catch (error) {
    console.error(String(error));
  }
  await sleep(50);
}

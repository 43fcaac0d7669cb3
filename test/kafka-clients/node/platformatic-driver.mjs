// The commands of pipeline.ts for @platformatic/kafka, which is installed in the working folder.
import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";

const { Consumer, Producer, stringDeserializers, stringSerializers } = await import(
  pathToFileURL(createRequire(`${process.cwd()}/`).resolve("@platformatic/kafka")).href
);
const [command, json] = process.argv.slice(2);
const { brokers, topic, output, group: groupId, key, compressions, settings } = JSON.parse(json);
const common = { clientId: command, bootstrapBrokers: brokers.split(","), retries: 100, retryDelay: 200 };
let isRunning = true;
const stopped = once(process, "SIGTERM").then(() => (isRunning = false));

async function produce() {
  const producer = new Producer({ ...common, serializers: stringSerializers, idempotent: true });
  for (let round = 0; isRunning; round++) {
    const partition = round % 3;
    const messages = Array.from({ length: 10 }, (_, at) => ({ topic, partition, key, value: String(round * 10 + at) }));
    const { offsets } = await producer.send({ messages, compression: compressions[round % compressions.length] });
    for (const [at, { value }] of messages.entries()) console.log(`acked ${partition} ${Number(offsets[0].offset) + at} ${value}`);
    await sleep(10);
  }
  await producer.close();
}

/** The library ends a stream at errors that it does not retry. A new consumer then resumes at the committed offsets. */
async function runMember(autocommit, readStream) {
  while (isRunning) {
    const consumer = new Consumer({ ...common, groupId, deserializers: stringDeserializers, maxWaitTime: 200, isolationLevel: 1, ...settings });
    let assigned;
    // No event reports the assignments of the new protocol.
    const watch = setInterval(() => {
      const line = ["assigned", ...(consumer.assignments?.[0]?.partitions ?? [])].join(" ");
      if (line !== assigned) console.log(line);
      assigned = line;
    }, 50);
    try {
      const stream = await consumer.consume({ topics: [topic], mode: "committed", fallbackMode: "earliest", autocommit });
      await Promise.race([readStream(stream, consumer), stopped]);
    } catch (error) {
      console.log(`retry ${error.message}`);
      console.error(error);
    }
    clearInterval(watch);
    await consumer.close(true).catch((error) => console.log(`retry ${error.message}`));
  }
}

function consume() {
  return runMember(200, async (stream) => {
    for await (const { partition, offset, value } of stream) console.log(`read ${partition} ${offset} ${value}`);
  });
}

/** Writes the waiting records twice, and aborts the first transaction. */
function copy() {
  return runMember(false, async (stream, consumer) => {
    const producer = new Producer({ ...common, serializers: stringSerializers, idempotent: true, transactionalId: groupId });
    try {
      let waiting = [];
      for await (const message of stream) {
        waiting.push(message);
        if (stream.readableLength > 0) continue;
        for (const end of ["abort", "commit"]) {
          const transaction = await producer.beginTransaction();
          await transaction.send({ messages: waiting.map(({ partition, value }) => ({ topic: output, partition, value })) });
          await transaction.addConsumer(consumer);
          for (const last of new Map(waiting.map((one) => [one.partition, one])).values()) await transaction.addOffset(last);
          await transaction[end]();
        }
        waiting = [];
        console.log("copied");
      }
    } finally {
      await producer.close();
    }
  });
}

await { produce, consume, copy }[command]();
process.exit(0);

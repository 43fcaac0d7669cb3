/** The commands of pipeline.ts for kafkajs. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs, { type EachBatchPayload } from "kafkajs";
import type { Task } from "../pipeline.ts";

const [command, json = ""] = process.argv.slice(2);
const { brokers, topic, output = "", group: groupId = "", key = "", compressions = [] } = JSON.parse(json) as Task;
const retry = { retries: 100, initialRetryTime: 100, maxRetryTime: 500 };
const kafka = new kafkajs.Kafka({
  brokers: brokers.split(","),
  retry,
  connectionTimeout: 10_000,
  logLevel: kafkajs.logLevel.WARN,
});
const createPartitioner = kafkajs.Partitioners.DefaultPartitioner;
let isRunning = true;
const stopped = once(process, "SIGTERM").then(() => (isRunning = false));

async function produce(): Promise<void> {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, createPartitioner, retry });
  await producer.connect();
  for (let round = 0; isRunning; round++) {
    const partition = round % 3;
    const messages = Array.from({ length: 10 }, (_, at) => ({ partition, key, value: String(round * 10 + at) }));
    const compression =
      compressions[round % compressions.length] === "gzip"
        ? kafkajs.CompressionTypes.GZIP
        : kafkajs.CompressionTypes.None;
    const [result] = await producer.send({ topic, messages, compression });
    for (const [at, { value }] of messages.entries())
      console.log(`acked ${partition} ${Number(result?.baseOffset) + at} ${value}`);
    await sleep(10);
  }
  await producer.disconnect();
}

/** Runs until SIGTERM or until the consumer crashes, which kafkajs leaves to the program. */
async function runMember(autoCommit: boolean, eachBatch: (payload: EachBatchPayload) => Promise<void>): Promise<void> {
  // kafkajs repeats some requests to a coordinator that is gone, instead of looking for the next one.
  const consumer = kafka.consumer({
    groupId,
    heartbeatInterval: 500,
    maxWaitTimeInMs: 200,
    retry: { ...retry, retries: 3, restartOnFailure: async () => false },
  });
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) =>
    console.log(["assigned", ...(payload.memberAssignment[topic] ?? [])].join(" ")),
  );
  const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ autoCommit, eachBatch });
    await Promise.race([stopped, crashed]);
  } finally {
    await consumer.disconnect();
  }
}

function consume(): Promise<void> {
  return runMember(true, async ({ batch }) => {
    for (const { offset, value } of batch.messages) console.log(`read ${batch.partition} ${offset} ${value}`);
  });
}

/** Writes each batch twice, and aborts the first transaction. */
async function copy(): Promise<void> {
  const producer = kafka.producer({
    transactionalId: groupId,
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner,
    retry,
  });
  await producer.connect();
  try {
    // This ends the transaction of the previous producer before the consumer asks for the group's offsets.
    await (await producer.transaction()).abort();
    await runMember(false, async ({ batch }) => {
      const { partition } = batch;
      const offsets = {
        consumerGroupId: groupId,
        topics: [{ topic, partitions: [{ partition, offset: String(Number(batch.lastOffset()) + 1) }] }],
      };
      try {
        for (const end of ["abort", "commit"] as const) {
          const transaction = await producer.transaction();
          await transaction.send({
            topic: output,
            messages: batch.messages.map(({ value }) => ({ partition, value })),
          });
          await transaction.sendOffsets(offsets);
          await transaction[end]();
        }
      } catch (error) {
        // kafkajs would otherwise repeat a batch that may have been committed.
        throw Object.assign(new Error(String(error)), { retriable: false });
      }
    });
  } finally {
    await producer.disconnect();
  }
}

if (command === "produce") await produce();
while (isRunning) await (command === "consume" ? consume() : copy()).catch((error) => console.log(`retry ${error}`));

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
// The library cannot leave a group whose coordinator has died. With its default session of a minute, the next consumer
// times out while it waits for that member.
const membership =
  settings?.groupProtocol === undefined
    ? { heartbeatInterval: 500, sessionTimeout: 10_000, rebalanceTimeout: 15_000 }
    : settings;
let isRunning = true;
const stopped = once(process, "SIGTERM").then(() => (isRunning = false));

/**
 * Rejects the promise of `untilCrash`. The library throws outside of any promise if a dead coordinator is missing from
 * the metadata.
 */
let crash;
const untilCrash = () => new Promise((_, reject) => (crash = reject));
if (command !== "produce") process.on("uncaughtException", (error) => crash(error));

/**
 * The library keeps retrying at a leader that is gone. A repeated call has the same sequence, so the broker recognises
 * it.
 */
async function send(producer, request) {
  for (;;) {
    try {
      return await producer.send(request);
    } catch (error) {
      producer.clearMetadata();
      await pause(error);
    }
  }
}

async function produce() {
  const producer = new Producer({ ...common, serializers: stringSerializers, idempotent: true, retries: 2 });
  for (let round = 0; isRunning; round++) {
    const partition = round % 3;
    const messages = Array.from({ length: 10 }, (_, at) => ({ topic, partition, key, value: String(round * 10 + at) }));
    const { offsets } = await send(producer, { messages, compression: compressions[round % compressions.length] });
    for (const [at, { value }] of messages.entries())
      console.log(`acked ${partition} ${Number(offsets[0].offset) + at} ${value}`);
    await sleep(10);
  }
  await producer.close();
}

/** The library may wait for ever for requests to a dead broker. */
const close = (client) => Promise.race([client.close(true), sleep(5_000)]);

/** Runs until SIGTERM, or until an error that the library does not retry. */
async function runMember(autocommit, readStream) {
  const consumer = new Consumer({
    ...common,
    groupId,
    deserializers: stringDeserializers,
    maxWaitTime: 200,
    isolationLevel: 1,
    ...membership,
    retries: 5,
  });
  let assigned;
  let silence;
  // No event reports the assignments of the new protocol.
  const watch = setInterval(() => {
    const line = ["assigned", ...(consumer.assignments?.[0]?.partitions ?? [])].join(" ");
    if (line !== assigned) console.log(line);
    assigned = line;
  }, 50);
  try {
    const crashed = untilCrash();
    const failed = new Promise((_, reject) => {
      consumer.on("error", reject);
      // The library never looks for the coordinator again, and reports only here that it has lost it.
      consumer.on("consumer:heartbeat:error", ({ error }) => reject(error));
      // It also stops fetching without an error if it cannot look up the offsets of a new assignment.
      silence = setTimeout(() => reject(new Error("no fetch for 30 s")), 30_000);
    });
    const stream = await Promise.race([
      consumer.consume({ topics: [topic], mode: "committed", fallbackMode: "earliest", autocommit }),
      failed,
      crashed,
    ]);
    stream.on("fetch", () => silence.refresh());
    await Promise.race([readStream(stream, consumer), failed, crashed, stopped]);
  } finally {
    clearInterval(watch);
    clearTimeout(silence);
    await close(consumer);
  }
}

function consume() {
  return runMember(200, async (stream) => {
    for await (const { partition, offset, value } of stream) console.log(`read ${partition} ${offset} ${value}`);
  });
}

/** Writes the waiting records twice, and aborts the first transaction. */
async function copy() {
  // The library also uses `timeout` for transactions. A failover on a busy machine can outlast its default of 5
  // seconds.
  const producer = new Producer({
    ...common,
    serializers: stringSerializers,
    idempotent: true,
    transactionalId: groupId,
    retries: 5,
    timeout: 60_000,
  });
  try {
    // This ends the transaction of the previous producer before the consumer asks for the group's offsets.
    await (await Promise.race([producer.beginTransaction(), untilCrash()])).cancel();
    await runMember(false, async (stream, consumer) => {
      let waiting = [];
      for await (const message of stream) {
        waiting.push(message);
        if (stream.readableLength > 0) continue;
        for (const end of ["abort", "commit"]) {
          const transaction = await producer.beginTransaction();
          await transaction.send({
            messages: waiting.map(({ partition, value }) => ({ topic: output, partition, value })),
          });
          await transaction.addConsumer(consumer);
          for (const last of new Map(waiting.map((one) => [one.partition, one])).values())
            await transaction.addOffset(last);
          await transaction[end]();
        }
        waiting = [];
      }
    });
  } finally {
    await close(producer);
  }
}

function pause(error) {
  console.log(`retry ${messagesOf(error).join(" ")}`);
  return sleep(200);
}

const messagesOf = (error) => [error.message, ...(error.errors ?? []).slice(-1).flatMap(messagesOf)];

if (command === "produce") await produce();
while (isRunning) await (command === "consume" ? consume() : copy()).catch((error) => pause(error));
process.exit(0);

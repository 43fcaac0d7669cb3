/**
 * `reader-program BROKERS`: reads a partition that is busy with transactions, and sends plain records to it. Each line of the input is a duration in
 * milliseconds, and its answer has the latencies of these records. It is a process of its own, because the event loop of the load would delay it.
 */
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, connect } from "../../../src/client/index.js";
import { quantile, repeatFor } from "./session.js";
import { SMALL_TOPIC } from "./small-transactions.js";

const SEND_EVERY_MS = 10;
/** A plain record has only the time of its send. */
const PLAIN_BYTES = 8;

const quire = await connect({ brokers: (process.argv[2] ?? "").split(",") });
const topic = quire.topic(SMALL_TOPIC, { serializer: bytes });
const reader = topic.read({ partitions: [0], from: "latest" });
const readMs: number[] = [];

async function read(): Promise<void> {
  for await (const { value } of reader) if (value.length === PLAIN_BYTES) readMs.push(performance.now() - Buffer.from(value).readDoubleLE());
}

/** Returns the time until the acknowledgement. */
async function send(): Promise<number> {
  const value = Buffer.alloc(PLAIN_BYTES);
  value.writeDoubleLE(performance.now());
  await topic.send(value, { partition: 0 });
  return performance.now() - value.readDoubleLE();
}

await reader.started();
void read();
for await (const line of createInterface(process.stdin)) {
  const sends: Promise<number>[] = [];
  await repeatFor(Number(line), () => {
    sends.push(send());
    return sleep(SEND_EVERY_MS);
  });
  const acknowledgedP99 = quantile(await Promise.all(sends), 0.99);
  while (readMs.length < sends.length) await sleep(1);
  const timesMs = readMs.splice(0);
  process.stdout.write(`${JSON.stringify({ committedP50: quantile(timesMs, 0.5), committedP99: quantile(timesMs, 0.99), acknowledgedP99 })}\n`);
}
process.exit();

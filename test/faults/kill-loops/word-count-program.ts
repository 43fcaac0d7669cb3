/**
 * A transactional consumer in its own process that counts words: `word-count-program BROKERS LINES_TOPIC COUNTS_TOPIC`.
 * Prints the offset of each line when its handler is called. SIGTERM closes the consumer.
 */
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, text } from "quiremq";
import { countsOf } from "./check-word-counts.ts";

const [brokers = "", linesName = "", countsName = ""] = process.argv.slice(2);
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

const quire = await connect({ brokers: brokers.split(",") });
const counts = quire.topic(countsName, { serializer: text });
const consumer = await quire.topic(linesName, { serializer: text }).consume(
  "word-count",
  async ({ offset, value }, { tx }) => {
    writeSync(1, `${offset}\n`);
    for (const count of countsOf(value)) tx.send(counts, count, { key: count.split(" ")[1] ?? "" });
    await sleep(1);
  },
  // With a short interval, most kills meet a commit. With an instance, the next process need not wait for the end of
  // this one's session.
  { transactional: true, commitIntervalMs: 10, instance: "counter", signal: stop.signal },
);
await consumer.done;
await quire.close();

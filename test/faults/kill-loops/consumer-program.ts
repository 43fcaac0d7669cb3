/**
 * A consumer in its own process: `consumer-program BROKERS TOPIC GROUP MODE SESSION_MS`, where MODE is `after` or
 * `manual` (how it commits). Prints each action on standard output before the next one, so that all actions are known
 * after a kill. SIGTERM closes the consumer.
 */
import { writeSync } from "node:fs";
import { connect, text } from "quiremq";

const [brokers = "", name = "", group = "", mode = "after", sessionMs = "3000"] = process.argv.slice(2);

/** With the machine's monotonic clock, which is the same for all processes. */
const printAction = (kind: "processed" | "committed", partition: number, offset: number, value = ""): void => {
  writeSync(1, `${kind} ${Number(process.hrtime.bigint() / 1_000n) / 1_000} ${partition} ${offset} ${value}\n`);
};

// Before the connection, so that a consumer that is stopped while it starts also ends cleanly.
const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());

const quire = await connect({ brokers: brokers.split(",") });
const isManual = mode === "manual";
const consumer = await quire.topic<string>(name, { serializer: text }).consume(
  group,
  ({ partition, offset, value }, context) => {
    printAction("processed", partition, offset, value);
    if (!isManual) return;
    // Not awaited, because each record would then take as long as a commit. A commit fails when another consumer owns
    // the partition, which then continues there.
    void context.commit().then(
      () => printAction("committed", partition, offset + 1),
      () => {},
    );
  },
  { commit: isManual ? "manual" : "after", sessionTimeoutMs: Number(sessionMs), signal: stop.signal },
);
await consumer.done;
await quire.close();

/**
 * A client in its own process that transfers random amounts: `transfer-program BROKERS TOPIC NAME`. Prints each action
 * on standard output before the next one, so that all actions are known after a kill. After SIGTERM, it finishes its
 * transfers and ends.
 */
import { randomInt } from "node:crypto";
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, QuireError, text } from "quiremq";
import type { TransferAction } from "./check-transfers.ts";

const CONCURRENCY = 3;
const PAUSE_MS_MAX = 40;
const ACCOUNTS_PER_PARTITION = 5;
const AMOUNT_MAX = 1_000;
/** The function of the transaction throws for amounts above this, after it has sent both records. */
const AMOUNT_ALLOWED = 980;

const [brokers = "", topicName = "", name = ""] = process.argv.slice(2);
let isStopped = false;
process.once("SIGTERM", () => {
  isStopped = true;
});

const quire = await connect({ brokers: brokers.split(",") });
const topic = quire.topic(topicName, { serializer: text });
const partitions = (await topic.partitions()).length;
const notAllowed = new Error("the amount is too high");
let begun = 0;

const printAction = (kind: TransferAction["kind"], transfer: string): void => {
  writeSync(1, `${kind} ${transfer}\n`);
};

async function transferOnce(): Promise<void> {
  const transfer = `${name}-${begun++}`;
  const amount = 1 + randomInt(AMOUNT_MAX);
  const from = randomInt(partitions);
  const to = (from + 1 + randomInt(partitions - 1)) % partitions;
  const account = (partition: number) => ({
    partition,
    key: `account-${partition}-${randomInt(ACCOUNTS_PER_PARTITION)}`,
  });
  printAction("begun", transfer);
  try {
    await quire.transaction((tx) => {
      tx.send(topic, `${transfer} ${-amount}`, account(from));
      tx.send(topic, `${transfer} ${amount}`, account(to));
      if (amount > AMOUNT_ALLOWED) throw notAllowed;
    });
    printAction("acknowledged", transfer);
  } catch (thrown) {
    if (thrown !== notAllowed && !(thrown instanceof QuireError)) throw thrown;
    if (thrown instanceof QuireError)
      process.stderr.write(`transfer ${transfer}: ${thrown.reason}: ${thrown.message}\n`);
    printAction(
      thrown instanceof QuireError && thrown.reason === "WRITE_OUTCOME_UNKNOWN" ? "unknown" : "refused",
      transfer,
    );
  }
}

async function transferUntilStopped(): Promise<void> {
  for (; !isStopped; await sleep(randomInt(PAUSE_MS_MAX))) await transferOnce();
}

await Promise.all(Array.from({ length: CONCURRENCY }, transferUntilStopped));
await quire.close();

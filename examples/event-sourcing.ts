// Event sourcing: a topic keeps all events of bank accounts. Balances are a live view of it, and every earlier state
// can be computed again.
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import { connect } from "quiremq";

type AccountEvent = { account: string; kind: "deposited" | "withdrawn"; euros: number };
const apply = (balance: number, { kind, euros }: AccountEvent) => balance + (kind === "deposited" ? euros : -euros);

const { QUIRE_BROKERS = "localhost:9701" } = process.env;
// Commands are checked against the view, which is correct only with one writer. The producer name fences an earlier
// instance that still runs.
const quire = await connect({ brokers: QUIRE_BROKERS.split(","), producer: "bank" });
const events = quire.topic<AccountEvent>("bank.events");
await events.create({ partitions: 3, settings: { retentionMs: 0 }, ifNotExists: true }); // keeps the events for ever

// The live view reads the whole history, and then follows new events. Any number of services can each keep their own.
const balances = new Map<string, number>();
const nextOffsets = new Map<number, number>();
const progress = new EventEmitter();
const reader = events.read({ from: "earliest" });
const following = (async () => {
  for await (const { value: event, partition, offset } of reader) {
    balances.set(event.account, apply(balances.get(event.account) ?? 0, event));
    nextOffsets.set(partition, offset + 1);
    progress.emit("event");
  }
})();

async function untilViewReaches(partition: number, nextOffset: number): Promise<void> {
  while ((nextOffsets.get(partition) ?? 0) < nextOffset) await once(progress, "event");
}

/** Stores an event, unless it would overdraw the account. Await one call before the next for the same account. */
async function execute(event: AccountEvent) {
  if (apply(balances.get(event.account) ?? 0, event) < 0) throw new Error(`${event.euros} euros exceed the balance`);
  // The key keeps the events of an account in one partition, and therefore in order.
  const stored = await events.send(event, { key: event.account });
  await untilViewReaches(stored.partition, stored.offset + 1);
  console.log(`${event.kind} ${event.euros} euros, the view shows ${balances.get(event.account)}`);
  return stored;
}

for (const [partition, end] of await events.offsets("latest")) await untilViewReaches(partition, end);
console.log(`accounts in the history: ${balances.size}`);

const account = randomUUID();
await execute({ account, kind: "deposited", euros: 100 });
await execute({ account, kind: "withdrawn", euros: 30 });
await execute({ account, kind: "withdrawn", euros: 500 }).catch((error: Error) =>
  console.log(`refused: ${error.message}`),
);
const last = await execute({ account, kind: "deposited", euros: 5 });

// A question that the view cannot answer needs only another reading.
let before = 0;
for await (const { key, value } of events.read({ partitions: [last.partition], to: { offset: last.offset } })) {
  if (key === account) before = apply(before, value);
}
console.log(`replayed: the balance before the last event was ${before}`);

await reader.close();
await following;
await quire.close();

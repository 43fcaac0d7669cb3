import assert from "node:assert/strict";
import { until } from "../../support/until.ts";
import { valuesOf } from "./helpers.ts";
import { type Kind, type Site, TRANSACTION_MS } from "./kind.ts";
import { plainCalls } from "./plain-calls.ts";

/** The fields of the request that ends a transaction. */
interface Begun {
  readonly producer_id: number;
  readonly epoch: number;
  readonly participants: readonly number[];
}

/** Writes a record and an offset. The client would keep both in memory until the commit. */
async function begin(site: Site, topic: string, value: string): Promise<Begun> {
  using calls = plainCalls(site);
  const { producer_id } = await calls.ask("TransactionService.RegisterProducer", { timeout_ms: TRANSACTION_MS });
  const { participant } = await calls.ask("ProduceService.Append", {
    topic,
    partition: 0,
    records: [{ value: Buffer.from(value) }],
    producer_id,
    transactional: true,
  });
  const offsets = [{ group: `${topic}-readers`, topic, offset: 1 }];
  const { results } = await calls.ask("TransactionService.AddProgress", { producer_id, progress: { offsets } });
  assert.equal(results[0].error, null);
  return { producer_id, epoch: 0, participants: [participant] };
}

async function end(site: Site, begun: Begun, commit: boolean): Promise<void> {
  using calls = plainCalls(site);
  assert.equal((await calls.ask("TransactionService.EndTransaction", { ...begun, commit })).committed, commit);
}

/** Transactions that were committed, were aborted, and are still open. Today's brokers commit the open one. */
export const transactions: Kind<Begun | null> = {
  level: 4,
  async prepare({ quire }) {
    for (const name of ["ledger", "audit", "open-ledger"]) await quire.topic(name).create({ partitions: 1 });
  },
  async write(site) {
    const { quire, round, isLast } = site;
    const ledger = quire.topic<string>("ledger");
    const audit = quire.topic<string>("audit");
    await quire.transaction((tx) => {
      tx.send(ledger, `entry ${round}`);
      tx.send(audit, `written ${round}`);
    });
    await end(site, await begin(site, "ledger", "aborted"), false);

    const copier = await ledger.consume("auditors", ({ value }, { tx }) => tx.send(audit, `seen ${value}`), {
      from: "earliest",
      transactional: true,
    });
    await until(async () => (await valuesOf(audit)).includes(`seen entry ${round}`));
    await copier.close();

    if (!isLast) return null;
    const open = await begin(site, "open-ledger", "open");
    await quire.topic("open-ledger").send("behind the open one");
    return open;
  },
  async check(site, notes) {
    const { quire, isRestored } = site;
    const ledger = quire.topic<string>("open-ledger");
    if (!isRestored) await end(site, notes.at(-1) ?? assert.fail("no transaction is open"), true);
    await quire.transaction((tx) => tx.send(ledger, "new"));
    await until(async () => (await valuesOf(ledger)).includes("new"));
    assert.deepEqual(await valuesOf(ledger), [...(isRestored ? [] : ["open"]), "behind the open one", "new"]);
    if (isRestored) return;
    const { partitions } = await quire.groups().describe("open-ledger-readers");
    assert.equal(partitions[0]?.committed, 1);
  },
};

/** A restored topic. Its log names the original, and has a gap in place of an aborted record. */
export const copies: Kind<null> = {
  level: 8,
  async write(site) {
    const { quire, run, round } = site;
    const original = quire.topic("original");
    await original.create({ partitions: 1 });
    await original.send("first");
    await end(site, await begin(site, original.name, "aborted"), false);
    await original.send("last");
    await run("backup", "create", `temporary/${round}`, "--topic", "original");
    await run("restore", `temporary/${round}`, "--topic", "original", "--rename", `original=copy-${round}`);
    await original.delete();
    return null;
  },
};

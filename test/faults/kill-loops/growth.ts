import { setTimeout as sleep } from "node:timers/promises";
import { untilClusterComplete } from "../../../src/cli/status/until-complete.ts";
import { connect, type Quire, QuireError, type Topic } from "../../../src/client/index.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";
import { checkKeyOrder, type KeyOrder, type LedgerEntry } from "./check-key-order.ts";
import type { KillLoopOptions } from "./kill-loop.ts";
import { nowMs } from "./member-process.ts";

const KEYS = 1_000;
const RECORDS_PER_SEND = 20;
const RECORDS_PER_TRANSACTION = 100;
/** The pause of a writer after each record. */
const RECORD_MS = 4;
/** Until the writers stop, a reader gets at most this share of their records, so it has a backlog on any machine. */
const READ_SHARE = 0.6;
const CONCURRENCY = 200;
/** A broker dies at most this long after a growth is requested, so that it often dies between two of its steps. */
const KILL_MS_MAX = 150;
const TIMEOUT_MS = 180_000;
const GROUPS = ["consumer group", "ordered queue group"] as const;

type Ledger = Topic<LedgerEntry>;

/**
 * Grows a topic from 2 to 4 to 12 partitions under load, and kills a parent's leader and then the controller. A control
 * without `keepOrder` shows that the backlog is long enough for disorder.
 */
export async function killDuringGrowth({ cluster, durationMs, printFigure }: KillLoopOptions): Promise<string[]> {
  const quire = await connect({ brokers: cluster.addresses, deliveryTimeoutMs: TIMEOUT_MS });
  const problems: string[] = [];
  const report = (name: string, { records, orders }: Awaited<ReturnType<typeof runLedger>>): void => {
    for (const [reader, { overtaking, doubled, lost }] of orders) {
      const figure = `${overtaking} of ${records} records out of order, ${doubled} doubled, ${lost} lost`;
      printFigure(`${name}, ${reader}`, figure);
      const needsDisorder = name === "control" && GROUPS.some((group) => group === reader);
      const isOrderWrong = name === "control" ? needsDisorder && overtaking === 0 : overtaking > 0;
      if (isOrderWrong || doubled + lost > 0) problems.push(`${name}, ${reader}: ${figure}`);
    }
  };
  report("control", await runLedger(quire, "control", (topic, partitions) => topic.update({ partitions })));
  const endMs = nowMs() + durationMs;
  for (let round = 1; round === 1 || nowMs() < endMs; round++) {
    const name = `growth-${round}`;
    report(name, await runLedger(quire, name, (topic, partitions) => growAndKill(cluster, quire, topic, partitions)));
  }
  await quire.close();
  return problems;
}

async function runLedger(quire: Quire, name: string, grow: (topic: Ledger, partitions: number) => Promise<unknown>) {
  const topic = quire.topic<LedgerEntry>(name);
  await topic.create({ partitions: 2, replicas: 3 });
  let allowed = (): number => 0;
  const readers = await startReaders(quire, topic, () => allowed());
  const writers = new LedgerWriters(quire, topic);
  allowed = () => READ_SHARE * writers.records;
  for (const partitions of [4, 12]) {
    await writers.round();
    await grow(topic, partitions);
  }
  await writers.round();
  const sent = await writers.stop();
  allowed = () => Number.POSITIVE_INFINITY;
  const { records } = writers;
  const deadlineMs = nowMs() + TIMEOUT_MS;
  while (readers.received.values().some(({ length }) => length < records) && nowMs() < deadlineMs) await sleep(100);
  await readers.close();
  const late: LedgerEntry[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) late.push(value);
  const orders = new Map<string, KeyOrder>([["reader afterwards", checkKeyOrder(sent, late)]]);
  for (const [reader, received] of readers.received) orders.set(reader, checkKeyOrder(sent, received));
  return { records, orders };
}

/**
 * The groups copy each record to a topic of their own in its transaction. A handler may run again after a kill, but the
 * copies must be exact.
 */
async function startReaders(quire: Quire, topic: Ledger, allowed: () => number) {
  const newPace = () => {
    let begun = 0;
    return async (): Promise<void> => {
      for (const number = ++begun; number > allowed();) await sleep(100);
    };
  };
  const [consume, work, read] = [newPace(), newPace(), newPace()];
  const consumed = quire.topic<LedgerEntry>(`${topic.name}-consumed`);
  const worked = quire.topic<LedgerEntry>(`${topic.name}-worked`);
  for (const copies of [consumed, worked]) await copies.create({ partitions: 1, replicas: 3 });
  const consumer = await topic.consume(
    topic.name,
    async ({ value }, { tx }) => {
      await consume();
      tx.send(consumed, value);
    },
    { from: "earliest", transactional: true },
  );
  const worker = await topic.work(
    "ordered",
    async (value, { tx }) => {
      await work();
      tx.send(worked, value);
    },
    { order: "key", concurrency: CONCURRENCY, transactional: true, retries: { attempts: 100 } },
  );
  const received = new Map<string, LedgerEntry[]>();
  const follow = (name: string, source: Ledger, each?: () => Promise<void>) => {
    const reader = source.read({ from: "earliest" });
    const values: LedgerEntry[] = [];
    received.set(name, values);
    const ended = (async () => {
      for await (const { value } of reader) if (values.push(value)) await each?.();
    })();
    return { close: () => Promise.all([reader.close(), ended]) };
  };
  const all = [consumer, worker, follow("reader", topic, read), follow(GROUPS[0], consumed), follow(GROUPS[1], worked)];
  return { received, close: () => Promise.all(all.map((each) => each.close())) };
}

/** Sends the even keys without waiting for earlier records, and the odd ones in one transaction after the other. */
class LedgerWriters {
  records = 0;
  readonly #sent: number[] = Array(KEYS).fill(0);
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(quire: Quire, topic: Ledger) {
    const sends: Promise<unknown>[] = [];
    const send = (entries: readonly LedgerEntry[]): void => {
      for (const entry of entries) sends.push(topic.send(entry, { key: `key-${entry[0]}` }));
    };
    const transact = (entries: readonly LedgerEntry[]): Promise<unknown> =>
      quire.transaction((tx) => entries.forEach((entry) => tx.send(topic, entry, { key: `key-${entry[0]}` })));
    // A failed send is an unhandled rejection, which ends the run.
    this.#running = Promise.all([
      this.#run(0, RECORDS_PER_SEND, send),
      this.#run(1, RECORDS_PER_TRANSACTION, transact),
    ]).then(() => Promise.all(sends));
  }

  /** Resolves when each key has got a further record. */
  async round(): Promise<void> {
    const before = [...this.#sent];
    while (this.#sent.some((sent, key) => sent === before[key])) await sleep(50);
  }

  /** Returns the number of records of each key, once all are acknowledged. */
  async stop(): Promise<readonly number[]> {
    this.#isStopped = true;
    await this.#running;
    return this.#sent;
  }

  async #run(firstKey: number, count: number, write: (entries: readonly LedgerEntry[]) => unknown): Promise<void> {
    for (let key = firstKey; !this.#isStopped; await sleep(count * RECORD_MS)) {
      // On a slow machine, the sends would otherwise pile up while the transactions wait.
      if ((this.#sent[key] ?? 0) > (this.#sent[key ^ 1] ?? 0) + 2) continue;
      const entries: LedgerEntry[] = [];
      for (; entries.length < count; key = (key + 2) % KEYS) {
        const number = this.#sent[key] ?? 0;
        entries.push([key, number]);
        this.#sent[key] = number + 1;
      }
      this.records += count;
      await write(entries);
    }
  }
}

async function growAndKill(cluster: LocalCluster, quire: Quire, topic: Ledger, partitions: number): Promise<void> {
  const victim = partitions === 4 ? (await topic.partitions())[0]?.leader : (await quire.cluster()).controllerNodeId;
  const broker = cluster.broker(victim || 1);
  const kill = async (): Promise<void> => {
    await sleep(KILL_MS_MAX * Math.random());
    broker.signal("SIGKILL");
    await broker.gone();
    await broker.start();
    await untilClusterComplete(cluster.addresses, { brokers: cluster.brokers.length, timeoutMs: TIMEOUT_MS });
  };
  const grow = async (): Promise<void> => {
    for (const deadlineMs = nowMs() + TIMEOUT_MS; ; await sleep(100)) {
      try {
        return void (await topic.update({ partitions, keepOrder: true }));
      } catch (thrown) {
        if (!(thrown instanceof QuireError) || thrown.retry === "never" || nowMs() > deadlineMs) throw thrown;
      }
    }
  };
  await Promise.all([kill(), grow()]);
}

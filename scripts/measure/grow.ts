/** `npm run measure -- grow`: three brokers become six while clients work, and the cluster gives the new ones their share by itself. */
import { setTimeout as sleep } from "node:timers/promises";
import { formatBytes } from "../../src/base/format.js";
import { type Quire, type Topic, text } from "../../src/client/index.js";
import { inMs, printFigure } from "./figures.js";
import { withCluster } from "./with-cluster.js";

const BROKERS_AFTER = 6;
const KB = 1_000;
/** The partitions hold from one to this many records of 100 kB, so that even counts are not even bytes by themselves. */
const STORED_RECORDS_MAX = 20;
/** Each record is a batch of its own. A thousand a second would keep two slow cores busy without any move. */
const RECORDS_PER_SECOND = 250;
const TICK_MS = 20;
const WAIT_MS_MAX = 600_000;
const FLAGS = ["--balance-delay-ms", "15s", "--balance-disk-percent-max", "100"];

export async function measureGrow(partitions: number): Promise<void> {
  await withCluster(
    async ({ cluster, quire }) => {
      const topic = quire.topic<string>("grow", { serializer: text });
      await topic.create({ partitions, timeoutMs: 120_000 });
      await fill(topic, partitions);
      const load = new Load(topic, partitions);
      await load.started;
      await sleep(5_000);
      const what = `grow from 3 to ${BROKERS_AFTER} brokers, ${partitions} partitions`;
      printFigure(`${what}: before`, load.takeDelays());
      while (cluster.brokers.length < BROKERS_AFTER) await cluster.join();
      printFigure(`${what}: joins`, load.takeDelays());
      await until(async () => (await quire.admin.moves()).moves.length > 0);
      const startMs = performance.now();
      await quire.admin.waitForMoves();
      printFigure(`${what}: time of the moves`, inMs(performance.now() - startMs));
      await until(async () => (await topic.describe()).partitionStates.every(({ leader, replicas }) => leader === replicas[0]));
      printFigure(`${what}: until preferred brokers lead`, inMs(performance.now() - startMs));
      printFigure(`${what}: meanwhile`, load.takeDelays());
      printFigure(`${what}: clients`, await load.stop());
      await printBalance(quire, what);
    },
    { flags: FLAGS },
  );
}

async function fill(topic: Topic<string>, partitions: number): Promise<void> {
  const value = "x".repeat(100 * KB);
  for (let partition = 0; partition < partitions; partition++) {
    await Promise.all(Array.from({ length: 1 + ((partition * 7) % STORED_RECORDS_MAX) }, () => topic.send(value, { partition })));
  }
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + WAIT_MS_MAX;
  while (!(await condition())) {
    if (performance.now() > endMs) throw new Error(`the cluster has not grown within ${inMs(WAIT_MS_MAX)}`);
    await sleep(200);
  }
}

/** Prints what the brokers themselves report. */
async function printBalance(quire: Quire, what: string): Promise<void> {
  // The statistics are up to two seconds old.
  await sleep(2_000);
  const { brokers } = await quire.statistics().cluster();
  for (const [name, field, format] of [
    ["bytes", "logBytes", formatBytes] as const,
    ["replicas", "replicas", String] as const,
    ["leaders", "leaders", String] as const,
  ]) {
    const values = brokers.map((broker) => broker[field] ?? 0);
    const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
    const deviation = Math.max(...values.map((value) => Math.abs(value / mean - 1)));
    printFigure(`${what}: ${name}`, `within ${(100 * deviation).toFixed(1)} % of the mean (${values.map((value) => format(value)).join(", ")})`);
  }
}

/** A producer that writes to all partitions in turn at a steady rate, and a reader that checks the order of each partition. */
class Load {
  readonly started: Promise<unknown>;
  readonly #reader: ReturnType<Topic<string>["read"]>;
  readonly #reading: Promise<void>;
  readonly #timer: NodeJS.Timeout;
  readonly #counts = { sent: 0, acknowledged: 0, errors: 0, read: 0, disordered: 0 };
  #longestMs = { acknowledgement: 0, delivery: 0 };

  constructor(topic: Topic<string>, partitions: number) {
    this.#reader = topic.read({ from: "latest" });
    this.started = this.#reader.started();
    this.#reading = this.#read();
    this.#timer = setInterval(() => void this.started.then(() => this.#sendSome(topic, partitions)), TICK_MS);
  }

  /** Returns the longest delays since the last call. */
  takeDelays(): string {
    const { acknowledgement, delivery } = this.#longestMs;
    this.#longestMs = { acknowledgement: 0, delivery: 0 };
    return `longest wait for an acknowledgement ${inMs(acknowledgement)}, for a delivery ${inMs(delivery)}`;
  }

  async stop(): Promise<string> {
    clearInterval(this.#timer);
    const counts = this.#counts;
    await until(async () => counts.acknowledged + counts.errors >= counts.sent);
    for (let waitedMs = 0; counts.read < counts.acknowledged && waitedMs < 30_000; waitedMs += 100) await sleep(100);
    await this.#reader.close();
    await this.#reading;
    return `${counts.errors} errors, ${counts.acknowledged} records acknowledged, ${counts.read} read, ${counts.disordered} repeated or out of order`;
  }

  #sendSome(topic: Topic<string>, partitions: number): void {
    for (let count = 0; count < (RECORDS_PER_SECOND * TICK_MS) / 1_000; count++) {
      const [number, sentMs] = [this.#counts.sent++, performance.now()];
      topic.send(`${number} ${sentMs}`, { partition: number % partitions }).then(
        () => {
          this.#counts.acknowledged += 1;
          this.#longestMs.acknowledgement = Math.max(this.#longestMs.acknowledgement, performance.now() - sentMs);
        },
        (error: unknown) => this.#failed(error),
      );
    }
  }

  async #read(): Promise<void> {
    const last = new Map<number, number>();
    try {
      for await (const { partition, value } of this.#reader) {
        const [number = 0, sentMs = 0] = value.split(" ").map(Number);
        this.#counts.read += 1;
        if (number <= (last.get(partition) ?? -1)) this.#counts.disordered += 1;
        last.set(partition, number);
        this.#longestMs.delivery = Math.max(this.#longestMs.delivery, performance.now() - sentMs);
      }
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    if (this.#counts.errors === 0) printFigure("first error of a client", String(error));
    this.#counts.errors += 1;
  }
}

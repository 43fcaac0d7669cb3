/** The loads that show what restarts, growth, compaction and monitoring cost. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../../src/client/index.ts";
import { until } from "../../../test/support/until.ts";
import { startCluster } from "../cluster.ts";
import { type Figures, type Load, perSecond, quantile } from "../scenario.ts";

const TICK_MS = 20;
const POLL_MS = 200;

interface Traffic {
  readonly partitions: number;
  readonly recordsPerSecond: number;
}

/**
 * Sends records to all partitions in turn and reads them, while `operation` runs. Returns the longest waits of the
 * clients.
 *
 * @throws Error if a client gets an error, or if a record is missing, repeated or out of order
 */
async function waitsDuring(
  topic: Topic<Uint8Array>,
  { partitions, recordsPerSecond }: Traffic,
  operation: () => Promise<void>,
): Promise<Figures> {
  const reader = topic.read({ from: "latest" });
  await reader.started();
  const sentMs: number[] = [];
  const longestMs = { acknowledgement: 0, delivery: 0 };
  const noteWait = (kind: keyof typeof longestMs, number: number): void => {
    longestMs[kind] = Math.max(longestMs[kind], performance.now() - (sentMs[number] ?? Number.NaN));
  };
  let read = 0;
  const readAll = async (): Promise<void> => {
    const expected = Array.from({ length: partitions }, (_, partition) => partition);
    for await (const { partition, value } of reader) {
      const number = (value as Buffer).readDoubleLE();
      if (number !== expected[partition])
        throw new Error(`partition ${partition} has delivered record ${number} instead of ${expected[partition]}`);
      expected[partition] = number + partitions;
      noteWait("delivery", number);
      read += 1;
    }
  };
  const sendSome = (): void => {
    for (let count = 0; count < (recordsPerSecond * TICK_MS) / 1_000; count++) {
      const [number, value] = [sentMs.push(performance.now()) - 1, Buffer.alloc(1_000)];
      value.writeDoubleLE(number);
      // A failed send is an unhandled rejection, which ends the side.
      void topic.send(value, { partition: number % partitions }).then(() => noteWait("acknowledgement", number));
    }
  };
  const timer = setInterval(sendSome, TICK_MS);
  const operate = async (): Promise<void> => {
    await operation().finally(() => clearInterval(timer));
    await until(() => read === sentMs.length, "the reader has got all records");
    await reader.close();
  };
  await Promise.all([readAll(), operate()]);
  return {
    "longest wait for an acknowledgement, ms": longestMs.acknowledgement,
    "longest wait for a delivery, ms": longestMs.delivery,
  };
}

async function untilPreferredLeaders(topic: Topic<Uint8Array>): Promise<void> {
  while (!(await topic.partitions()).every(({ leader, replicas }) => leader === replicas[0])) await sleep(POLL_MS);
}

export const rollingRestart: Load = async (setup) => async () => {
  const traffic = setup.isSmoke
    ? { partitions: 3, recordsPerSecond: 100 }
    : { partitions: 48, recordsPerSecond: 4_800 };
  await using cluster = await startCluster(setup);
  const topic = await cluster.createTopic("rolling", { partitions: traffic.partitions });
  return await waitsDuring(topic, traffic, async () => {
    for (const broker of cluster.local.brokers) {
      await broker.stop();
      await broker.start();
      await cluster.untilComplete();
    }
    if (!setup.isSmoke) await untilPreferredLeaders(topic);
  });
};

export const grow: Load = async (setup) => async () => {
  const { partitions, brokers, delay } = setup.isSmoke
    ? { partitions: 8, brokers: 4, delay: "1s" }
    : { partitions: 1_000, brokers: 6, delay: "15s" };
  await using cluster = await startCluster(setup, {
    flags: ["--balance-delay-ms", delay, "--balance-disk-percent-max", "100"],
  });
  const { local, quire } = cluster;
  const topic = await cluster.createTopic("grow", { partitions });
  // The partitions differ in size, so that equal numbers of replicas do not mean equal bytes.
  const value = Buffer.alloc(100_000);
  for (let partition = 0; partition < partitions; partition++)
    await topic.sendAll(Array<Buffer>(1 + ((partition * 7) % 20)).fill(value), { partition });
  let movesMs = 0;
  // Each record is a batch of its own. A thousand a second would keep two slow cores busy without any move.
  const waits = await waitsDuring(topic, { partitions, recordsPerSecond: 250 }, async () => {
    while (local.brokers.length < brokers) await local.join();
    while (
      !(await topic.partitions()).some(({ replicas }) => replicas.includes(brokers)) &&
      (await quire.admin.moves()).moves.length === 0
    )
      await sleep(POLL_MS);
    const startMs = performance.now();
    await quire.admin.waitForMoves();
    movesMs = performance.now() - startMs;
    if (!setup.isSmoke) await untilPreferredLeaders(topic);
  });
  return { "time of the moves, s": movesMs / 1_000, ...waits };
};

/**
 * Each turn has a topic of its own. The longest wait of a record shows the pause of its producer, to within one tick.
 * The same figure before the growths shows how much of it they cause.
 */
export const growth: Load = async (setup) => {
  const { recordsPerTick, calmMs } = setup.isSmoke
    ? { recordsPerTick: 5, calmMs: 100 }
    : { recordsPerTick: 100, calmMs: 2_000 };
  const cluster = await startCluster(setup);
  const value = Buffer.alloc(1_000);
  let turns = 0;
  const turn = async (): Promise<Figures> => {
    const topic = await cluster.createTopic(`growth-${turns++}`, { partitions: 2 });
    await topic.send(value);
    let keys = 0;
    const longestWaitMs = async (operation: () => Promise<unknown>): Promise<number> => {
      const waits: Promise<number>[] = [];
      const timer = setInterval(() => {
        const sentMs = performance.now();
        const sends = Array.from({ length: recordsPerTick }, () => topic.send(value, { key: `key-${keys++ % 1_000}` }));
        waits.push(Promise.all(sends).then(() => performance.now() - sentMs));
      }, TICK_MS);
      await operation().finally(() => clearInterval(timer));
      return quantile(await Promise.all(waits), 1);
    };
    const calm = await longestWaitMs(() => sleep(calmMs));
    let updateMs = 0;
    const growing = await longestWaitMs(async () => {
      for (const partitions of [4, 12]) {
        const startMs = performance.now();
        await topic.update({ partitions, keepOrder: true });
        updateMs = Math.max(updateMs, performance.now() - startMs);
        await sleep(calmMs / 2);
      }
    });
    await topic.delete();
    return {
      "longest pause of the producer, ms": growing,
      "longest wait without a growth, ms": calm,
      "longest growth, ms": updateMs,
    };
  };
  if (!setup.isSmoke) await turn();
  return turn;
};

const metricsAt = async (address: string | undefined): Promise<string> =>
  await (await fetch(`http://${address}/metrics`)).text();

/**
 * Writes each key once, and then as many records with random keys, so that the records that remain are scattered over
 * the batches.
 */
export const compaction: Load = async (setup) => async () => {
  const [keys, value] = [setup.isSmoke ? 5_000 : 1_000_000, Buffer.alloc(500, "x")];
  await using cluster = await startCluster(setup, { http: true, flags: ["--retention-check-ms", String(POLL_MS)] });
  const topic = await cluster.createTopic("compacted", { replicas: 1 });
  let sent = 0;
  await topic.sendAll(Array<Buffer>(2 * keys).fill(value), {
    key: () => `key-${sent < keys ? sent++ : Math.floor(Math.random() * keys)}`,
  });
  const isCompacted = async (): Promise<boolean> => {
    await sleep(POLL_MS);
    const pages = await Promise.all(cluster.local.httpAddresses.map(metricsAt));
    return pages.some((page) => Number(/^quire_compaction_removed_records_total\S* (\S+)/m.exec(page)?.[1]) >= keys);
  };
  return await cluster.meter("record")(async () => {
    const startMs = performance.now();
    await topic.update({ settings: { cleanup: "compact" } });
    await until(isCompacted, "compaction has removed all replaced records");
    return { count: 2 * keys, figures: { "MB/s": perSecond((2 * keys * value.length) / 1e6, startMs) } };
  });
};

export const scrape: Load = async (setup) => {
  const { partitions, groups, scrapes } = setup.isSmoke
    ? { partitions: 10, groups: 2, scrapes: 3 }
    : { partitions: 1_000, groups: 100, scrapes: 30 };
  const cluster = await startCluster(setup, { http: true });
  await cluster.createTopic("scraped", { partitions });
  const topics = { scraped: Array.from({ length: 10 }, (_, partition) => partition) };
  for (let group = 0; group < groups; group++)
    await cluster.quire.groups().reset(`group-${group}`, { topics, to: "earliest" });
  return () =>
    cluster.meter("scrape")(async () => {
      const answersMs: number[] = [];
      while (answersMs.length < scrapes) {
        await sleep(POLL_MS);
        const startMs = performance.now();
        await metricsAt(cluster.local.httpAddresses[0]);
        answersMs.push(performance.now() - startMs);
      }
      return {
        count: scrapes,
        figures: { "answer, p50, ms": quantile(answersMs, 0.5), "answer, longest, ms": quantile(answersMs, 1) },
      };
    });
};

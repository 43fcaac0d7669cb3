/** The rows with transactions of three records in three partitions. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { announcePhase } from "../../../src/cli/bench/probes/announce-phase.js";
import { bytes, type Quire } from "../../../src/client/index.js";
import { withCluster } from "../../measure/with-cluster.js";
import type { Figures } from "../queues/rows.js";
import { LineProcess } from "./line-process.js";
import { quantile, repeatFor, type Session } from "./session.js";

export const SMALL_TOPIC = "small";
const PARTITIONS = [0, 1, 2];
const VALUE = Buffer.alloc(100);
const CONCURRENCY = 64;
const ROUND_MS = 6_000;
const WARM_UP_MS = 30_000;
const KAFKA_WARM_UP_MS = 60_000;
const READER_PROGRAM = join(import.meta.dirname, "reader-program.js");

export type Commit = () => Promise<unknown>;

/** Creates the topic, and returns a function that commits one transaction. */
export async function prepareSmall(quire: Quire): Promise<Commit> {
  const topic = quire.topic(SMALL_TOPIC, { serializer: bytes });
  await topic.create({ partitions: PARTITIONS.length });
  return () =>
    quire.transaction((tx) => {
      for (const partition of PARTITIONS) tx.send(topic, VALUE, { partition });
    });
}

/** Returns the transactions per second at full speed. */
export async function commitRate(commit: Commit, forMs: number): Promise<number> {
  const startMs = performance.now();
  let count = 0;
  const loop = async (): Promise<void> => {
    for (; performance.now() < startMs + forMs; count++) await commit();
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, loop));
  return (1_000 * count) / (performance.now() - startMs);
}

/** Begins transactions at their times, however long earlier ones take. Returns the rate at which they were committed. */
async function atFixedRate(commit: Commit, rate: number, forMs: number): Promise<number> {
  const startMs = performance.now();
  let begun = 0;
  let open = 0;
  for (; performance.now() < startMs + forMs; await sleep(1)) {
    for (const due = ((performance.now() - startMs) * rate) / 1_000; begun < due; begun++) {
      open += 1;
      void commit().then(() => open--);
    }
  }
  while (open > 0) await sleep(1);
  return (1_000 * begun) / (performance.now() - startMs);
}

export async function measureSmall(session: Session): Promise<Figures[]> {
  const { share } = session;
  const kafka = await session.kafka();
  await kafka?.run(`small ${Math.ceil(KAFKA_WARM_UP_MS * share)}`);
  return await withCluster(async ({ quire }) => {
    const commit = await prepareSmall(quire);
    await commitRate(commit, WARM_UP_MS * share);
    return await session.rounds(async () => {
      const rate = await announcePhase("measured", () => commitRate(commit, ROUND_MS * share));
      return { rate, ...(await kafka?.compare(`small ${Math.ceil(ROUND_MS * share)}`, rate)) };
    });
  });
}

/** Transactions and plain records take turns of 250 ms. If they alternated one by one, the markers of each transaction would delay the next plain record. */
export function measureOneAtATime({ share, rounds }: Session): Promise<Figures[]> {
  return withCluster(async ({ quire }) => {
    const commit = await prepareSmall(quire);
    const topic = quire.topic(SMALL_TOPIC, { serializer: bytes });
    const turn = (timesMs: number[], write: Commit): Promise<void> =>
      repeatFor(250, async () => {
        const startMs = performance.now();
        await write();
        timesMs.push(performance.now() - startMs);
      });
    const measure = async (forMs: number): Promise<Figures> => {
      const commitsMs: number[] = [];
      const sendsMs: number[] = [];
      await repeatFor(forMs, async () => {
        await turn(commitsMs, commit);
        await turn(sendsMs, () => topic.send(VALUE, { partition: sendsMs.length % PARTITIONS.length }));
      });
      const [p50, sendP50] = [quantile(commitsMs, 0.5), quantile(sendsMs, 0.5)];
      return { p50, sendP50, timesP50: p50 / sendP50, p99: quantile(commitsMs, 0.99) };
    };
    await measure((WARM_UP_MS / 2) * share);
    return await rounds(() => measure(ROUND_MS * share));
  });
}

/**
 * The brokers report the last 2,000 waits of this minute and of the one before. The cluster is therefore a new one that has never run at its peak, and the
 * figures of the brokers in successive rounds are not independent.
 */
export function measureHeld({ share, rounds }: Session, rate: number): Promise<Figures[]> {
  return withCluster(async ({ cluster, quire }) => {
    const commit = await prepareSmall(quire);
    await using reader = new LineProcess(process.execPath, [READER_PROGRAM, cluster.addresses.join(",")]);
    const measure = async (forMs: number): Promise<Figures> => {
      const [reached, seen] = await Promise.all([atFixedRate(commit, rate, forMs), reader.ask<Figures>(String(forMs))]);
      const { held } = await quire.transactions().list();
      return { heldP50: held?.p50Ms, heldP99: held?.p99Ms, ...seen, rate: reached };
    };
    await measure(1.5 * WARM_UP_MS * share);
    return await rounds(() => measure(1.5 * ROUND_MS * share));
  });
}

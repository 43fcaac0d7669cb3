/** Consume, transform and produce: each run copies the same input to a new topic, as a new consumer group. */
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { announcePhase } from "../../../src/cli/bench/probes/announce-phase.js";
import { bytes, type Consumer, type Quire, type ReceivedRecord, type Topic } from "../../../src/client/index.js";
import { withCluster } from "../../measure/with-cluster.js";
import type { Figures } from "../queues/rows.js";
import type { BaselineResult } from "../rows.js";
import { repeatFor, type Session } from "./session.js";

const PARTITIONS = 6;
const RECORD_BYTES = 1_024;
const RECORDS_PER_PARTITION = 50_000;
/** For each system. Most code runs only once for each large batch, so V8 and the JVM go on compiling it for about a minute. */
const WARM_UP_MS = 120_000;
/** Without transactions, a partition has one to two times this many records in flight. Those of all partitions fit into the send buffer. */
const WINDOW_RECORDS = 2_000;
/** The brokers remove the files of a deleted topic within this time. */
const DELETE_MS = 700;
const BASELINE = join("scripts", "bench", "baseline.mjs");
const BASELINE_SECONDS = 3;

interface Copy {
  readonly input: Topic<Uint8Array>;
  readonly output: Topic<Uint8Array>;
  readonly transform: (record: ReceivedRecord<Uint8Array>) => Uint8Array;
}

export const inTransactions = ({ input, output, transform }: Copy): Promise<Consumer> =>
  input.consume(output.name, (record, { tx }) => tx.send(output, transform(record), { partition: record.partition }), {
    transactional: true,
    commitIntervalMs: 100,
  });

/** The fastest loop without transactions. It commits offsets before their output is acknowledged, so a crash could even lose records. */
function withoutTransactions({ input, output, transform }: Copy): Promise<Consumer> {
  const windowEnds: Promise<unknown>[] = [];
  return input.consume(output.name, (record) => {
    const { partition, offset } = record;
    const sent = output.send(transform(record), { partition });
    if (offset % WINDOW_RECORDS !== 0) return undefined;
    const previous = windowEnds[partition];
    windowEnds[partition] = sent;
    return previous;
  });
}

export async function fillInput(quire: Quire, recordsPerPartition: number): Promise<void> {
  const input = quire.topic("input", { serializer: bytes });
  await input.create({ partitions: PARTITIONS });
  const values = Array<Uint8Array>(recordsPerPartition).fill(Buffer.alloc(RECORD_BYTES));
  await Promise.all(Array.from({ length: PARTITIONS }, (_, partition) => input.sendAll(values, { partition })));
}

/** Returns the records per second, from the first record to the last commit and acknowledgement. */
export async function copyRate(quire: Quire, recordsPerPartition: number, start: (copy: Copy) => Promise<Consumer>): Promise<number> {
  const output = quire.topic(`output-${randomUUID()}`, { serializer: bytes });
  await output.create({ partitions: PARTITIONS });
  const unfinished = new Set(Array(PARTITIONS).keys());
  let startMs: number | undefined;
  let finish = (): void => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const transform: Copy["transform"] = ({ partition, offset, value }) => {
    startMs ??= performance.now();
    if (offset === recordsPerPartition - 1 && unfinished.delete(partition) && unfinished.size === 0) finish();
    value[0] = (value[0] ?? 0) ^ 1;
    return value;
  };
  const consumer = await start({ input: quire.topic("input", { serializer: bytes }), output, transform });
  await Promise.race([finished, consumer.done]);
  await Promise.all([consumer.close(), quire.flush()]);
  const tookMs = performance.now() - (startMs ?? Number.NaN);
  await output.delete();
  await sleep(DELETE_MS);
  return (1_000 * PARTITIONS * recordsPerPartition) / tookMs;
}

/** The baseline moves each record as often as the loop: to the leader, to two followers, to three disks, and to a consumer. */
async function baselineRate(share: number): Promise<number> {
  const seconds = String(BASELINE_SECONDS * share);
  const args = [BASELINE, "--record-bytes", String(RECORD_BYTES), "--warm-up", seconds, "--duration", seconds];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return (JSON.parse(stdout) as BaselineResult).recordsPerSecond;
}

export async function measureTransform(session: Session): Promise<Figures[]> {
  const { share } = session;
  const records = Math.ceil(RECORDS_PER_PARTITION * share);
  const kafka = await session.kafka();
  if (kafka !== undefined) {
    await kafka.run(`fill ${records}`);
    await repeatFor(WARM_UP_MS * share, () => kafka.run(`transform ${records}`));
  }
  return await withCluster(async ({ quire }) => {
    await fillInput(quire, records);
    const pair = async () => ({ plain: await copyRate(quire, records, withoutTransactions), rate: await copyRate(quire, records, inTransactions) });
    await repeatFor(WARM_UP_MS * share, pair);
    return await session.rounds(async () => {
      const plain = await copyRate(quire, records, withoutTransactions);
      const rate = await announcePhase("measured", () => copyRate(quire, records, inTransactions));
      const peer = await kafka?.compare(`transform ${records}`, rate);
      const baseline = await baselineRate(share);
      const figures = { rate, plain, share: rate / plain, baseline, baselineShare: rate / baseline, ...peer };
      return peer?.["kafka"] === undefined ? figures : { ...figures, baselineTimesKafka: baseline / peer["kafka"] };
    });
  });
}

/**
 * Sends and reads JSON records with each compression. They are serialized beforehand and never parsed, because that
 * costs the same with all.
 */
import { randomUUID } from "node:crypto";
import { compressionOption } from "../../../src/cli/options/shared-options.ts";
import type { CompressionName, Quire, Topic } from "../../../src/client/index.ts";
import { jsonEvents } from "../../../src/tools/bench/workers/json-events.ts";
import { until } from "../../../test/support/until.ts";
import type { Client } from "../builds.ts";
import { startCluster } from "../cluster.ts";
import { CLIENT_CPU, cpuLabel, ownCpuUs } from "../costs.ts";
import { leavingDiskQuiet } from "../leaving-disk-quiet.ts";
import { type Figures, type Load, perSecond, type Work } from "../scenario.ts";

/** The compressions share these times. */
const [WARM_UP_SECONDS, TURN_SECONDS] = [20, 16];
/** Together they are several times as large as a batch, so that no batch has an event twice. */
const EVENTS = 8_010;
const sizeOfEvent = (at: number): number => 200 + ((at * 7_919) % 801);

export const compression: Load = async (setup) => {
  const { connect, bytes } = (await import(setup.build.client)) as Client;
  const cluster = await startCluster(setup);
  const nextEvent = jsonEvents();
  const values = Array.from({ length: EVENTS }, (_, at) => Buffer.from(nextEvent(sizeOfEvent(at))));
  const measure = async (name: CompressionName, durationMs: number): Promise<Figures> => {
    const topic = await cluster.createTopic(`json-${randomUUID()}`, { partitions: 6 });
    const producer = await connect({ brokers: cluster.local.addresses, compression: name });
    const costs = await cluster.meter("record")(() =>
      stream({ to: producer.topic(topic.name, { serializer: bytes }), from: topic }, values, durationMs),
    );
    const [records, brokersUs] = [Number(costs["records"]), Number(costs[cpuLabel("record")])];
    const stored = await storedBytes(cluster.quire, topic.name, records);
    await Promise.all([producer.close(), topic.delete()]);
    return {
      [`${name}: records/s`]: Number(costs["records/s"]),
      [`${name}: CPU of clients and brokers, µs per record`]: Number(costs[CLIENT_CPU]) + brokersUs,
      [`${name}: ${cpuLabel("record")}`]: brokersUs,
      [`${name}: stored bytes per record and replica`]: stored / records,
    };
  };
  const names = compressionOption.choices;
  const measureAll = async (seconds: number): Promise<Figures> => {
    const figures = {};
    for (const name of names)
      Object.assign(figures, await leavingDiskQuiet(() => measure(name, (1_000 * seconds) / names.length)));
    return figures;
  };
  if (!setup.isSmoke) await measureAll(setup.warmUpSeconds ?? WARM_UP_SECONDS);
  return () => measureAll(setup.turnSeconds ?? TURN_SECONDS);
};

/** The time ends when the reader has all records. */
async function stream(
  { to, from }: Record<"to" | "from", Topic<Uint8Array>>,
  values: readonly Buffer[],
  durationMs: number,
): Promise<Work> {
  const [startMs, beforeUs] = [performance.now(), ownCpuUs()];
  const reader = from.read({ from: "earliest" });
  let [count, read] = [0, 0];
  function* repeated(): Generator<Buffer> {
    do {
      count += values.length;
      yield* values;
    } while (performance.now() - startMs < durationMs);
  }
  const send = async (): Promise<void> => {
    await to.sendAll(repeated());
    await until(() => read === count, "the reader has all records");
    await reader.close();
  };
  const receive = async (): Promise<void> => {
    for await (const batch of reader.batches())
      for (const record of batch) if (record.valueBytes !== undefined) read += 1;
  };
  await Promise.all([send(), receive()]);
  return {
    count,
    figures: { records: count, "records/s": perSecond(count, startMs), [CLIENT_CPU]: (ownCpuUs() - beforeUs) / count },
  };
}

async function storedBytes(quire: Quire, topic: string, records: number): Promise<number> {
  let bytes = 0;
  await until(async () => {
    const partitions = await quire.statistics().partitions(topic);
    bytes = partitions.reduce((sum, { logBytes = 0 }) => sum + logBytes, 0);
    return partitions.reduce((sum, { latest = 0 }) => sum + latest, 0) === records;
  }, "the statistics include all records");
  return bytes;
}

/** Measures the speed and the memory of compaction, and what it costs producers. */
import { setTimeout as sleep } from "node:timers/promises";
import { LocalCluster } from "../../src/cli/local/local-cluster.js";
import { type Quire, type Topic, text } from "../../src/client/index.js";
import { peakMemory, printFigure } from "./figures.js";
import { untilComplete, values, withCluster } from "./with-cluster.js";

/** With two records for each key, a gigabyte has a million keys. */
const VALUE_BYTES = 500;
const KEYS_PER_GB = 1_000_000;
/** The part of the size that is compacted beside a producer, where three brokers share this machine's disk. */
const REPLICATED_SHARE = 0.2;
const POLL_MS = 200;
const BASELINE_MS = 5_000;
/** Compaction counts as stuck if it reads nothing for this time. */
const STUCK_MS = 120_000;

const options = {
  http: true,
  start: (given: Parameters<typeof LocalCluster.start>[0]) => LocalCluster.start({ ...given, flags: ["--retention-check-ms", String(POLL_MS)] }),
};

/** Ten times as many keys as one pass has memory for. The values are small, so that the records fit on a small disk. */
export const measureCompactionOfManyKeys = (): Promise<void> => measureOnIdleBroker({ keys: 100_000_000, replaced: 10_000_000, valueBytes: 8 });

export async function measureCompaction(gigabytes: number): Promise<void> {
  await measureOnIdleBroker(contentOf(gigabytes));
  await withCluster(async ({ cluster, quire }) => {
    const filled = await fill(quire, contentOf(gigabytes * REPLICATED_SHARE), 3);
    const other = quire.topic("other", { serializer: text });
    await other.create({ partitions: 3, replicas: 3 });
    await latencyDuring(other, sleep(BASELINE_MS / 5));
    printFigure("a producer without compaction", await latencyDuring(other, sleep(BASELINE_MS)));
    const compacting = compact(cluster, filled);
    printFigure("the same producer during compaction", await latencyDuring(other, compacting));
    printFigure(`compaction of ${describe(filled)}, 3 replicas, beside it`, await compacting);
  }, options);
}

function measureOnIdleBroker(content: Content): Promise<void> {
  return withCluster(async ({ cluster, quire }) => {
    const filled = await fill(quire, content, 1);
    // The peak of a new process does not include the memory of producing.
    for (const broker of cluster.brokers) {
      await broker.stop();
      await broker.start();
      await untilComplete(cluster);
    }
    printFigure("peak memory before compaction", peakMemory(cluster));
    printFigure(`compaction of ${describe(filled)}, on an idle broker`, await compact(cluster, filled));
    printFigure("peak memory after it; one of the brokers has the partition", peakMemory(cluster));
    await checkRemaining(filled);
  }, options);
}

interface Content {
  readonly keys: number;
  /** The number of records beyond one for each key. */
  readonly replaced: number;
  readonly valueBytes: number;
}

interface Filled extends Content {
  readonly topic: Topic<string>;
}

function contentOf(gigabytes: number): Content {
  const keys = Math.max(1, Math.round(gigabytes * KEYS_PER_GB));
  return { keys, replaced: keys, valueBytes: VALUE_BYTES };
}

const bytesOf = ({ keys, replaced, valueBytes }: Content): number => (keys + replaced) * valueBytes;
const describe = (content: Content): string => `${(bytesOf(content) / 1e9).toFixed(2)} GB of values with ${content.keys.toLocaleString("en")} keys`;

/** Writes each key once, and then the further records with random keys. The remaining records are thus scattered over the batches. */
async function fill(quire: Quire, content: Content, replicas: number): Promise<Filled> {
  const topic = quire.topic("compacted", { serializer: text });
  const { keys, valueBytes } = content;
  await topic.create({ replicas });
  let sent = 0;
  await topic.sendAll(values(bytesOf(content), valueBytes), { key: () => `key-${sent < keys ? sent++ : Math.floor(Math.random() * keys)}` });
  return { ...content, topic };
}

/** Turns compaction on, and waits until it has removed every replaced record. */
async function compact(cluster: LocalCluster, filled: Filled): Promise<string> {
  const startMs = performance.now();
  await filled.topic.update({ settings: { cleanup: "compact" } });
  for (let last = { readBytes: 0, atMs: startMs }; ; await sleep(POLL_MS)) {
    const pages = await Promise.all(cluster.httpAddresses.map(async (address) => await (await fetch(`http://${address}/metrics`)).text()));
    const total = (name: string): number => pages.reduce((sum, page) => sum + Number(new RegExp(`^${name}\\S* (\\S+)`, "m").exec(page)?.[1] ?? 0), 0);
    const [removed, readBytes, nowMs] = [total("quire_compaction_removed_records_total"), total("quire_compaction_read_bytes_total"), performance.now()];
    if (readBytes > last.readBytes) last = { readBytes, atMs: nowMs };
    if (nowMs - last.atMs > STUCK_MS) throw new Error(`compaction has stopped after removing ${removed} of ${filled.replaced} records`);
    if (removed < filled.replaced) continue;
    const seconds = (nowMs - startMs) / 1_000;
    const moved = `${(readBytes / 1e9).toFixed(2)} GB read, ${(total("quire_compaction_written_bytes_total") / 1e9).toFixed(2)} GB written`;
    return `${(bytesOf(filled) / 1e6 / seconds).toFixed(0)} MB/s (${seconds.toFixed(1)} s, ${moved})`;
  }
}

async function checkRemaining({ topic, keys }: Filled): Promise<void> {
  const startMs = performance.now();
  let records = 0;
  for await (const batch of topic.read({ to: "latest" }).batches()) records += batch.size;
  if (records !== keys) throw new Error(`${records} records remain of ${keys} keys`);
  printFigure("the remaining records, read from the start", `${Math.round(records / ((performance.now() - startMs) / 1_000)).toLocaleString("en")} records/s`);
}

/** Sends small records, one after the other, until `work` has ended. */
async function latencyDuring(topic: Topic<string>, work: Promise<unknown>): Promise<string> {
  let hasEnded = false;
  const end = (): void => {
    hasEnded = true;
  };
  work.then(end, end);
  const times: number[] = [];
  while (!hasEnded) {
    const sentMs = performance.now();
    await topic.send("record", { partition: times.length % 3 });
    times.push(performance.now() - sentMs);
    await sleep(1);
  }
  times.sort((a, b) => a - b);
  const at = (share: number): string => `${times[Math.floor(times.length * share)]?.toFixed(1)} ms`;
  return `p50 ${at(0.5)}, p99 ${at(0.99)} (${times.length} records)`;
}

import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Quire } from "quiremq";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { RandomStream } from "../../src/testing/kernel/random-stream.ts";
import { TestCluster, until } from "./test-cluster.ts";

/** For other and more rounds: `ROUNDS=300 SEED=7 npm test -- damaged-files`. */
const ROUNDS = Number(process.env["ROUNDS"] ?? (process.env["TEST_THOROUGH"] === "1" ? 12 : 5));
const SEED = Number(process.env["SEED"] ?? 1);
const SECTOR_BYTES = 512;
const PARTITIONS = 3;
/** Long enough for an election between the two running brokers, which must not elect a leader without all records. */
const ELECTION_MS = 500;
const TIMING = { "timing-heartbeat-ms": "50", "timing-election-timeout-ms": "250", "timing-suspicion-ms": "50" };

const valueAt = (number: number): string => `record ${number} ${"x".repeat(number * 40)}`;

interface Recorded {
  readonly acknowledged: readonly string[];
  /** The flags of each broker, in the order of the node ids. */
  readonly flags: readonly Readonly<Record<string, string>>[];
}

/** Creates the data folders of three killed brokers in `folder`. The third broker has only the first records. */
async function recordInto(folder: string): Promise<Recorded> {
  await using cluster = await TestCluster.start();
  const quire = await cluster.connect();
  const topic = quire.topic<string>("kept");
  await topic.create({ partitions: PARTITIONS, replicas: 3, settings: { segmentBytes: 1_048_576 } });
  const acknowledged: string[] = [];
  const send = async (count: number): Promise<void> => {
    for (let sent = 0; sent < count; sent++) {
      const value = valueAt(acknowledged.length);
      const { partition, offset } = await topic.send(value, { partition: acknowledged.length % PARTITIONS });
      acknowledged.push(`${partition}/${offset} ${value}`);
    }
  };
  await send(10);
  await cluster.kill(3);
  await send(30);
  for (const nodeId of [1, 2]) await cluster.kill(nodeId);
  for (const nodeId of [1, 2, 3]) cpSync(cluster.dataFolder(nodeId), join(folder, String(nodeId)), { recursive: true });
  return { acknowledged: acknowledged.sort(), flags: cluster.brokers.map(({ commandLine }) => flagsIn(commandLine)) };
}

const flagsIn = (commandLine: string): Record<string, string> =>
  Object.fromEntries([...commandLine.matchAll(/--(\S+) (\S+)/g)].map(([, name = "", value = ""]) => [name, value]));

/**
 * Damages a random file in `folder`: changes a byte or a sector, cuts it short, or removes it. Returns a description.
 */
function damageOneFile(folder: string, random: RandomStream): string {
  const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((name) =>
    statSync(join(folder, name)).isFile(),
  );
  const name = random.pick(files.sort()) ?? "";
  const file = join(folder, name);
  const bytes = readFileSync(file);
  const at = random.below(bytes.length + 1);
  const kind = random.pick(["byte", "sector", "length", "removed"]);
  if (kind === "removed") rmSync(file);
  else if (kind === "length") writeFileSync(file, bytes.subarray(0, at));
  else {
    const from = kind === "byte" ? at : at - (at % SECTOR_BYTES);
    writeFileSync(
      file,
      bytes.fill(random.below(256), from, Math.min(bytes.length, from + (kind === "byte" ? 1 : SECTOR_BYTES))),
    );
  }
  return `${name}, ${kind} at ${at} of ${bytes.length}`;
}

async function readAll(quire: Quire): Promise<string[]> {
  const values: string[] = [];
  for await (const record of quire.topic<string>("kept").read({ from: "earliest", to: "latest" }))
    values.push(`${record.partition}/${record.offset} ${record.value}`);
  return values.sort();
}

test("one damaged file while another broker is down neither loses nor changes an acknowledged record", async (t) => {
  const base = mkdtempSync(join(tmpdir(), "quire-damage-"));
  t.after(() => rmSync(base, { recursive: true, force: true }));
  const { acknowledged, flags } = await recordInto(base);
  const problems: string[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const folder = join(base, "round");
    const brokers: RunningBroker[] = [];
    const start = async (id: number): Promise<void> => {
      brokers.push(
        await startBroker(
          resolve({ flags: { ...flags[id - 1], ...TIMING, "data-folder": join(folder, String(id)) } }).config,
        ),
      );
    };
    mkdirSync(folder);
    for (const id of [1, 2, 3]) cpSync(join(base, String(id)), join(folder, String(id)), { recursive: true });
    const damage = damageOneFile(join(folder, "2"), new RandomStream(SEED, `round ${round}`));
    let quire: Quire | undefined;
    try {
      await Promise.all([start(2), start(3)]);
      await sleep(ELECTION_MS);
      await start(1);
      quire = await connect({ brokers: brokers.map(({ address }) => address) });
      const client = quire;
      let found: string[] = [];
      await until("all records can be read", async () => {
        found = await readAll(client).catch(() => []);
        return found.length >= acknowledged.length;
      });
      assert.deepEqual(found, acknowledged);
    } catch (error) {
      problems.push(`round ${round}, ${damage}: ${error instanceof Error ? error.message : error}`);
    } finally {
      await quire?.close({ timeoutMs: 1_000 });
      await Promise.all(brokers.map((broker) => broker.stop()));
      rmSync(folder, { recursive: true, force: true });
    }
  }
  assert.deepEqual(problems, []);
});

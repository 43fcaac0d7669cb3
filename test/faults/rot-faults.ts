import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { connect, type Quire, text } from "quiremq";
import { MIB } from "../../src/base/limits.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { filesIn, flipBit, logFilesOf } from "./damage-segments.ts";
import type { Fault, FaultContext } from "./fault.ts";

const WAIT_MS = 60_000;
const ROT = { damages: true, isAlone: true, isSickness: true, lastsMs: 500, servedMs: 4_000, backMs: 20_000 } as const;
const OLD_TOPIC = "old-records";
const OLD_TEXT = "a record that nobody reads;";

/** Flipped bits that no client notices. The broker must find and repair them, and say so. */
export const rotFaults: readonly Fault[] = [
  {
    name: "bit flipped in one database while it was down",
    ...ROT,
    async start(context) {
      const { cluster, victim } = context;
      await ensureTables(context);
      await cluster.kill([victim]);
      const assertRestored = damageDatabase(context);
      return () => cluster.start([victim]).then(assertRestored);
    },
  },
  {
    name: "bit flipped in one database while it runs",
    ...ROT,
    async start(context) {
      await ensureTables(context);
      const assertRestored = damageDatabase(context);
      return () => withClient(context, (quire) => verify(quire, context.victim)).then(assertRestored);
    },
  },
  {
    name: "rot in an old segment of a follower",
    ...ROT,
    async start(context) {
      const { cluster, victim, random } = context;
      await withClient(context, (quire) => writeOldRecords(quire, context));
      const segment = logFilesOf(cluster.dataFolder(victim)).find((file) => readFileSync(file).includes(OLD_TEXT));
      if (segment === undefined) throw new Error(`broker ${victim} has no segment of ${OLD_TOPIC}`);
      const countRecords = (): number => readFileSync(segment, "latin1").split(OLD_TEXT).length;
      const count = countRecords();
      flipBit(segment, readFileSync(segment).indexOf(OLD_TEXT), random);
      return () =>
        withClient(context, async (quire) => {
          await verify(quire, victim);
          if (countRecords() !== count) throw new Error(`the verification has not repaired ${segment}`);
          await quire.topic(OLD_TOPIC).delete();
        });
    },
  },
];

/** A new database has no table until its log is full, or until it is opened again. */
async function ensureTables({ cluster, victim }: FaultContext): Promise<void> {
  if (filesIn(join(cluster.dataFolder(victim), "db"), ".ldb").length > 0) return;
  await cluster.kill([victim]);
  await cluster.start([victim]);
}

/** Flips a bit in each table of one copy. Returns a function that throws unless the broker has reported the damage. */
function damageDatabase({ cluster, victim, random }: FaultContext): () => void {
  const copy = join(cluster.dataFolder(victim), random.oneIn(2) ? "db" : "db-copy");
  const logged = cluster.watchLog(victim);
  // The first half of a table has no unused bytes.
  for (const table of filesIn(copy, ".ldb")) flipBit(table, random.below(Math.ceil(statSync(table).size / 2)), random);
  return () => {
    if (!new RegExp(`the database in ${copy} .*restored`).test(logged()))
      throw new Error(`broker ${victim} has not logged that it restored ${copy}`);
  };
}

/** Fills several segments of a partition that the affected broker follows. */
async function writeOldRecords(quire: Quire, { cluster, victim }: FaultContext): Promise<void> {
  const topic = quire.topic(OLD_TOPIC, { serializer: text });
  const brokers = cluster.nodeIds.length;
  await topic.create({ partitions: 1, replicas: brokers, settings: { segmentBytes: MIB } });
  await untilComplete(quire, { brokers, timeoutMs: WAIT_MS });
  await topic.transferLeader(0, cluster.others(victim)[0] ?? victim);
  for (let sent = 0; sent < 16; sent++) await topic.send(OLD_TEXT.repeat(8_000));
  await untilComplete(quire, { brokers, timeoutMs: WAIT_MS });
}

async function verify(quire: Quire, nodeId: number): Promise<void> {
  const requested = await quire.admin.startVerification({ brokers: [nodeId] });
  await quire.admin.waitForVerification(requested, { timeoutMs: WAIT_MS });
}

async function withClient({ cluster }: FaultContext, use: (quire: Quire) => Promise<void>): Promise<void> {
  const quire = await connect({ brokers: cluster.addresses, connectTimeoutMs: WAIT_MS });
  await use(quire).finally(() => quire.close());
}

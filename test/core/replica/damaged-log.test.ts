import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { indexPlus, nodeId, replicaId } from "../../../src/base/ids.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import type { LogSettings } from "../../../src/core/storage/log.ts";
import { SegmentedLogs } from "../../../src/core/storage/segmented-logs.ts";
import { SEGMENT_HEADER_BYTES } from "../../../src/core/storage/segments/segment.ts";
import { SeededRandom } from "../consensus/seeded-random.ts";
import { type Broker, FaultyCluster, folderOf, SET, turn } from "./faulty-cluster.ts";
import { batchOf } from "./replica-cluster.ts";

const RECORDS = 12;
const LOG = { segmentBytes: 1_000, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1 } as const;

function clusterOf(seed: number, isMachineShared: boolean): FaultyCluster {
  const voters = [1, 2, 3].map((id) => ({ replicaId: replicaId(id), nodeId: nodeId(id) }));
  return new FaultyCluster({
    random: new SeededRandom(seed),
    nodes: 3,
    initial: { voters, learners: [], w: 2, r: 2 },
    cutPolicy: "records",
    cacheBytes: 0,
    logSettings: LOG,
    isMachineShared,
  });
}

async function until(cluster: FaultyCluster, what: string, condition: () => boolean): Promise<void> {
  for (let round = 0; round < 2_000; round++) {
    if (condition()) return;
    for (const broker of cluster.running()) cluster.tick(broker);
    for (let count = cluster.flying.length; count > 0; count--) cluster.deliver(0);
    for (let turns = 0; turns < 3; turns++) await turn();
    cluster.look();
  }
  throw new Error(`it is still not true that ${what}`);
}

const holdsAll = (replica: LocalReplica | undefined): boolean =>
  replica?.failure === undefined && replica?.highWatermark === RECORDS;

/** Three brokers with the same records. `victim` is a follower, whose log the test damages. */
async function filledCluster(
  seed: number,
  { isMachineShared = false } = {},
): Promise<{ cluster: FaultyCluster; victim: Broker }> {
  const cluster = clusterOf(seed, isMachineShared);
  await Promise.all(cluster.brokers.map((broker) => cluster.start(broker)));
  await until(cluster, "a leader serves", () => cluster.leaders().some((leader) => leader.serving));
  const [leader] = cluster.leaders();
  assert.ok(leader !== undefined);
  for (let at = 0; at < RECORDS; at++) {
    const proposal = batchOf(`${at}`.padEnd(300));
    leader.propose(proposal, cluster.witness.answer(leader, `${at}`, proposal.body));
  }
  await until(cluster, "all replicas have all records", () => cluster.replicas().every(holdsAll));
  const victim = cluster.brokers.findLast((broker) => broker.process?.manager.get(SET)?.role === "follower");
  assert.ok(victim !== undefined);
  return { cluster, victim };
}

/** A position in the header of the first entry. */
const IN_HEADER = SEGMENT_HEADER_BYTES + 20;

function flip({ files }: Broker, path: string, at: number = 400): void {
  files.damage(path, (bytes) => {
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    return bytes;
  });
}

async function readAll({ log }: LocalReplica): Promise<void> {
  for (let next = indexPlus(log.logStart.index, 1); next <= log.lastIndex;)
    next = indexPlus(next, (await log.read(next, log.lastIndex, 10_000)).length);
}

const segmentOf = (broker: Broker): string =>
  broker.files.paths().find((path) => path.startsWith(folderOf(broker)) && path.endsWith(".log")) ?? "";
const asideOf = (broker: Broker): string[] => broker.files.paths().filter((path) => path.includes(".damaged/"));

test("a damaged log is replaced by the other replicas' entries, even if the process or the power fails at any moment", async () => {
  for (let calls = 1; calls <= 40; calls++) {
    const { cluster, victim } = await filledCluster(calls);
    const replica = victim.process?.manager.get(SET);
    assert.ok(replica !== undefined);
    flip(victim, segmentOf(victim));
    victim.files.diesAfter = victim.files.calls + 6 + calls;
    void readAll(replica).catch(() => undefined);
    for (let turns = 0; turns < 150; turns++) await turn();
    await cluster.crash(victim, { power: calls % 2 === 0 });
    await cluster.start(victim);
    const whole = (): boolean =>
      holdsAll(victim.process?.manager.get(SET)) && victim.process?.manager.get(SET)?.log.doubt === undefined;
    await until(cluster, `the log is whole again after a crash at call ${calls}`, whole);
    const found = victim.process?.manager.get(SET);
    assert.ok(found !== undefined);
    // If the process ended before it found the damage, it finds it now.
    await readAll(found).catch(() => undefined);
    await until(
      cluster,
      "damage that was found later is repaired too",
      () => found.failure === undefined || (victim.process?.manager.get(SET) !== found && whole()),
    );
    for (const broker of cluster.brokers) await cluster.stop(broker);
  }
});

test("a replica whose log cannot be opened begins again, and the damaged log is deleted with the replica", async () => {
  const { cluster, victim } = await filledCluster(1);
  await cluster.stop(victim);
  // Without later snapshots, the next start reads the log from its beginning.
  const [initial] = (await victim.disk.snapshots(SET)).filter((snapshot) => snapshot.index === 0);
  assert.ok(initial !== undefined);
  await victim.disk.saveSnapshot(SET, initial, []);
  flip(victim, segmentOf(victim), IN_HEADER);
  await cluster.start(victim);
  assert.ok(asideOf(victim).length > 0);
  await until(
    cluster,
    "the replica has all records again",
    () => holdsAll(victim.process?.manager.get(SET)) && victim.process?.manager.get(SET)?.log.doubt === undefined,
  );
  await victim.process?.manager.remove(SET);
  assert.deepEqual(asideOf(victim), []);
  for (const broker of cluster.brokers) await cluster.stop(broker);
});

test("the log that replaces a damaged one has the newest settings, also those that arrive while it is opened", async (t) => {
  const { cluster, victim } = await filledCluster(1);
  const { manager } = victim.process ?? assert.fail("the broker runs");
  const { open } = SegmentedLogs.prototype;
  let whileOpening = (): void => undefined;
  let used: LogSettings | undefined;
  t.mock.method(
    SegmentedLogs.prototype,
    "open",
    async function (this: SegmentedLogs, ...given: Parameters<typeof open>) {
      const log = await open.apply(this, given);
      used = given[1];
      t.mock.method(log, "configure", (settings: LogSettings) => (used = settings));
      whileOpening();
      return log;
    },
  );
  const replace = async (): Promise<void> => {
    const failed = manager.get(SET);
    failed?.fail(new QuireError("LOG_CORRUPT", "an entry is damaged"), { isLogDamaged: true });
    await until(
      cluster,
      "the replica has all records again",
      () => manager.get(SET) !== failed && holdsAll(manager.get(SET)),
    );
  };

  const changed: unknown[] = [];
  manager.watchAll({ changed: (replica) => void changed.push(replica), removed() {} });
  manager.update(SET, { ...LOG, segmentBytes: 2_000 });
  assert.equal(changed.length, 1, "retention learns of the new settings");
  await replace();
  assert.equal(used?.segmentBytes, 2_000);
  whileOpening = () => manager.update(SET, { ...LOG, segmentBytes: 3_000 });
  await replace();
  assert.equal(used?.segmentBytes, 3_000);
  for (const broker of cluster.brokers) await cluster.stop(broker);
});

test("an error outside the log stops the replica, and its log stays", async () => {
  const { cluster, victim } = await filledCluster(1);
  const replica = victim.process?.manager.get(SET);
  replica?.fail(new QuireError("LOG_CORRUPT", "a value in the database is damaged"));
  for (let turns = 0; turns < 200; turns++) await turn();
  assert.deepEqual(asideOf(victim), []);
  assert.equal(victim.process?.manager.get(SET), replica);
  for (const broker of cluster.brokers) await cluster.stop(broker);
});

test("a state machine that outlives its replica applies no entry twice", async () => {
  const { cluster, victim } = await filledCluster(1, { isMachineShared: true });
  const replica = victim.process?.manager.get(SET);
  assert.ok(replica !== undefined);
  // No snapshot matches an empty log, as when the beginning of the log was dropped long ago.
  const { appliedIndex: index, configuration, highWatermark: nextOffset } = replica;
  await victim.disk.saveSnapshot(
    SET,
    { index, term: replica.term, configuration, nextOffset, state: replica.machine.snapshot() },
    [],
  );
  flip(victim, segmentOf(victim));
  await readAll(replica).catch(() => undefined);
  await until(
    cluster,
    "the replica has all records again",
    () => victim.process?.manager.get(SET) !== replica && holdsAll(victim.process?.manager.get(SET)),
  );
  const { machine } = victim.process?.manager.get(SET) ?? assert.fail("the replica runs");
  assert.deepEqual(machine.snapshot(), cluster.leaders()[0]?.machine.snapshot());
  for (const broker of cluster.brokers) await cluster.stop(broker);
});

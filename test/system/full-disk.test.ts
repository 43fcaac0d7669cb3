import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { QuireError, type Topic } from "quiremq";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { makeLeader } from "./make-leader.ts";
import { noSmallDisks, SmallDisk } from "./small-disk.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

const MIB = 1024 * 1024;
const DISK_BYTES = 30 * MIB;
const RESERVE_BYTES = 12 * MIB;
const LARGE_BYTES = 200 * MIB;
const RECORD_BYTES = 128 * 1024;
const PARTITIONS = 3;
/** The delivery timeout of a send. */
const DELIVERY_MS = 1_500;
const flags = ["--disk-reserve-bytes", String(RESERVE_BYTES), "--retention-check-ms", "200ms"];
const skip = noSmallDisks ?? false;

/** Sends numbered records, and records the acknowledgements and the last outcome in each partition. */
class Sender {
  readonly acknowledged = new Map<string, number>();
  /** By partition, the number of the last record or the error of its send. */
  readonly last: (number | QuireError)[] = [];
  readonly #topic: Topic<Uint8Array>;
  readonly #patient: Topic<Uint8Array>;
  #next = 0;

  /**
   * `patient` is the same topic on a client with a longer timeout. It repeats sends that fail for another reason than a
   * full disk, which happens on slow machines.
   */
  constructor(topic: Topic<Uint8Array>, patient = topic) {
    this.#topic = topic;
    this.#patient = patient;
  }

  /** Sends a record to a partition. Returns its number or the error. */
  async send(partition: number): Promise<number | QuireError> {
    const number = this.#next++;
    try {
      const { offset } = await this.#topic.send(recordOf(number), { partition }).catch((error: QuireError) => {
        if (error.reason === "DISK_FULL") throw error;
        return this.#patient.send(recordOf(number), { partition });
      });
      this.acknowledged.set(`${partition}/${offset}`, number);
      this.last[partition] = number;
    } catch (error) {
      assert.ok(error instanceof QuireError);
      this.last[partition] = error;
    }
    return this.last[partition] ?? 0;
  }

  /** Sends records until each of these partitions refuses one. */
  async fillUntilRefused(partitions: readonly number[]): Promise<readonly QuireError[]> {
    const fill = async (partition: number): Promise<QuireError> => {
      for (;;) {
        const outcome = await this.send(partition);
        if (outcome instanceof QuireError) return outcome;
      }
    };
    return Promise.all(partitions.map(fill));
  }

  /** Checks that all acknowledged records are unchanged at their offsets. */
  async check(): Promise<void> {
    const missing = new Map(this.acknowledged);
    for await (const { partition, offset, valueBytes } of this.#topic.read({ from: "earliest", to: "latest" })) {
      const number = missing.get(`${partition}/${offset}`);
      if (number === undefined) continue;
      assert.ok(recordOf(number).equals(valueBytes ?? Buffer.alloc(0)), `record ${number} is unchanged`);
      missing.delete(`${partition}/${offset}`);
    }
    assert.deepEqual([...missing], []);
  }
}

function recordOf(number: number): Buffer {
  const bytes = Buffer.alloc(RECORD_BYTES, number % 251);
  bytes.writeUInt32BE(number);
  return bytes;
}

/** Starts three brokers with small disks. Broker n leads partition n - 1. */
async function start(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const disks = [1, 2, 3].map((nodeId) => new SmallDisk(join(folder, String(nodeId)), DISK_BYTES));
  const disk = (nodeId: number): SmallDisk => disks[nodeId - 1] ?? assert.fail(`there is no broker ${nodeId}`);
  t.after(() => {
    for (const each of disks) each.remove();
    rmSync(folder, { recursive: true });
  });
  const cluster = await InProcessCluster.start({ flags, dataFolderOf: (nodeId) => join(folder, String(nodeId)) });
  await cluster.untilComplete();
  const quire = await cluster.connect({ deliveryTimeoutMs: DELIVERY_MS });
  const topic = quire.topic<Uint8Array>("filling");
  await topic.create({ partitions: PARTITIONS, replicas: 3, settings: { segmentBytes: MIB } });
  // The first replica is the preferred leader. A leadership that is only transferred returns there after some seconds.
  const moves = [0, 1, 2].map((partition) => ({
    topic: topic.name,
    partition,
    target: [0, 1, 2].map((at) => ((partition + at) % 3) + 1),
  }));
  await quire.admin.startMoves(moves, { pin: true });
  await quire.admin.waitForMoves();
  for (const partition of [0, 1, 2]) await makeLeader(topic, partition, partition + 1);
  return { cluster, disk, topic, sender: new Sender(topic, (await cluster.connect()).topic("filling")) };
}

test("a broker with a full disk hands over its leadership while the others continue, and catches up when it has space, also after a restart", {
  skip,
}, async (t) => {
  const { cluster, disk, topic, sender } = await start(t);
  await using _ = cluster;
  for (const nodeId of [1, 3]) disk(nodeId).resize(LARGE_BYTES);
  // The sends that reach the reserve wait for the next leader, and succeed.
  while (disk(2).freeBytes > RESERVE_BYTES - MIB)
    assert.equal(typeof (await sender.send(1)), "number", String(sender.last[1]));
  assert.notEqual((await topic.partitions())[1]?.leader, 2);
  const untilRefused = (hasNoRoom: () => boolean): Promise<void> =>
    until("broker 2 refuses records", async () => {
      await Promise.all([sender.send(0), sender.send(2)]);
      assert.deepEqual(
        [typeof sender.last[0], typeof sender.last[2]],
        ["number", "number"],
        sender.last.map(String).join(),
      );
      return hasNoRoom();
    });
  await untilRefused(() => cluster.logOf(2).some(({ room }) => room === "none"));
  await cluster.broker(2).stop();
  await using full = new SpawnedBroker(cluster, 2);
  await full.start();
  await untilRefused(() => full.output.includes('"room":"none"'));
  await full.kill();
  await cluster.broker(2).start();
  await untilRefused(() => cluster.logOf(2).some(({ room }) => room === "none"));
  const quire = await cluster.connect();
  await until("broker 2 is alive and behind", async () => {
    const broker = (await quire.cluster()).brokers.find(({ nodeId }) => nodeId === 2);
    return broker?.alive === true && broker.conditions.join() === "behind";
  });
  for (let count = 0; count < 10; count++)
    for (const partition of [0, 2]) assert.equal(typeof (await sender.send(partition)), "number");
  assert.ok(disk(2).freeBytes > RESERVE_BYTES / 3, `${disk(2).freeBytes} bytes are left`);
  disk(2).resize(LARGE_BYTES);
  await until("broker 2 has room again", () => cluster.logOf(2).some(({ room }) => room === "enough"));
  // Without broker 1, a quorum needs broker 2, so it must have caught up.
  await cluster.broker(1).stop();
  for (const partition of [0, 1, 2])
    await until(
      `partition ${partition} accepts records`,
      async () => typeof (await sender.send(partition)) === "number",
    );
  await sender.check();
});

test("with all disks full, no record is lost, reads and elections continue, and retention and the deletion of a topic free space", {
  skip,
}, async (t) => {
  const { cluster, topic, sender } = await start(t);
  await using _ = cluster;
  await using killed = await SpawnedBroker.replace(cluster, 1);
  const quire = await cluster.connect({ deliveryTimeoutMs: DELIVERY_MS });
  await makeLeader(topic, 0, 1);
  const refusals = await sender.fillUntilRefused([0, 1, 2]);
  for (const refusal of refusals) assert.equal(refusal.reason, "DISK_FULL", String(refusal));
  await sender.check();
  await quire.topic("made-meanwhile").create({ partitions: 2, replicas: 3 });
  await quire.topic("made-meanwhile").update({ settings: { retentionMs: 60_000 } });

  await killed.kill();
  await until(
    "partition 0 has another leader",
    async () => ![undefined, 1].includes((await topic.partitions())[0]?.leader ?? undefined),
  );
  await sender.check();
  assert.equal((await refused(sender, 0)).reason, "DISK_FULL");
  await cluster.broker(1).start();
  await cluster.untilComplete();
  for (const nodeId of [1, 2, 3]) {
    const stopped = cluster.logOf(nodeId).filter(({ msg }) => msg.startsWith("a replica stopped"));
    assert.deepEqual(stopped, [], "no replica failed because of the full disk");
  }
  await sender.check();

  // Retention frees space.
  await topic.update({ settings: { retentionBytes: MIB } });
  await until("retention has freed space", async () => typeof (await sender.send(0)) === "number");
  for (const partition of [1, 2])
    await until(
      `partition ${partition} accepts records`,
      async () => typeof (await sender.send(partition)) === "number",
    );
  // The deletion of a topic frees space.
  await topic.update({ settings: { retentionBytes: 0 } });
  assert.equal((await sender.fillUntilRefused([0]))[0]?.reason, "DISK_FULL");
  await topic.delete();
  const other = new Sender(quire.topic<Uint8Array>("made-meanwhile"));
  await until("the deletion has freed space", async () => typeof (await other.send(0)) === "number");
});

async function refused(sender: Sender, partition: number): Promise<QuireError> {
  const outcome = await sender.send(partition);
  assert.ok(outcome instanceof QuireError, "the record was accepted");
  return outcome;
}

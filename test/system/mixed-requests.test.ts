import assert from "node:assert/strict";
import { test } from "node:test";
import { connect } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { LAST_RELEASE, type ReleasedVersion, releasedVersion } from "../support/released-version.ts";
import { type Message, Stubs } from "../support/stubs.ts";
import { isWhole, MixedCluster, NODE_IDS } from "./mixed-cluster.ts";
import { until } from "./test-cluster.ts";

const found = releasedVersion(LAST_RELEASE);
const released = found as ReleasedVersion;
const skip = typeof found === "string" && found;
const PARTITIONS = [0, 1, 2] as const;
const EARLIEST = 1;

/** Sends one request of each kind to one broker, which is in charge of a third of them. */
async function askForEverything(address: string, topic: string): Promise<void> {
  const broker = new Stubs(address);
  const ask = async (name: string, request: Message): Promise<Message> => {
    const response = await broker.ask(name, request, { deadlineMs: 20_000 });
    for (const answer of [...(response.answers ?? []), ...(response.records ?? [])])
      assert.equal(answer.error ?? null, null, `${name} at ${address}`);
    return response;
  };
  try {
    await ask("AdminService.CreateTopic", { topic: { name: topic, partitions: PARTITIONS.length, replicas: 3 } });
    const { producerId } = await ask("ProduceService.InitProducer", { name: `producer-${topic}` });
    assert.ok(producerId > 0);
    for (const partition of PARTITIONS) {
      const leader = NODE_IDS[partition];
      await ask("AdminService.TransferLeader", { topic, partition, nodeId: leader });
      const { records } = await ask("ProduceService.Append", {
        topic,
        partition,
        records: [{ value: Buffer.from(topic) }],
      });
      assert.equal(records[0].offset, 0);
      const { batches } = await ask("FetchService.Fetch", { topic, partition, offset: 0 });
      assert.equal(batches.length, 1);
    }
    const each = PARTITIONS.map((partition) => ({ topic, partition }));
    await ask("FetchService.ListOffsets", { queries: each.map((at) => ({ ...at, position: { named: EARLIEST } })) });
    await ask("GroupService.ResetOffsets", { group: `group-${topic}`, topics: [{ topic }], position: { offset: 1 } });
    const { answers } = await ask("GroupService.FetchOffsets", { group: `group-${topic}`, fetches: each });
    assert.deepEqual(
      answers.map(({ offset }: Message) => offset),
      [1, 1, 1],
    );
    await ask("GroupService.DescribeGroup", { group: `group-${topic}` });
    await ask("AdminService.TrimRecords", { topic, partition: 1, beforeOffset: 1 });
    await ask("GroupService.DeleteGroup", { group: `group-${topic}` });
    await ask("AdminService.DeleteTopic", { name: topic });
  } finally {
    broker.close();
  }
}

test("every broker of a mixed cluster answers every request, also through brokers of the other version", {
  skip,
}, async () => {
  await using cluster = new MixedCluster(await freePorts(2 * NODE_IDS.length), released.program);
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, nodeId === 1 ? "released" : "this")));
  await using quire = await connect({ brokers: cluster.addresses });
  const settled = (what: string): Promise<void> => until(what, () => isWhole(quire).catch(() => false));
  const askAll = async (step: string): Promise<void> => {
    for (const [at, address] of cluster.addresses.entries()) await askForEverything(address, `${step}-${at + 1}`);
  };
  await settled("the mixed cluster is whole");
  await askAll("mixed");
});

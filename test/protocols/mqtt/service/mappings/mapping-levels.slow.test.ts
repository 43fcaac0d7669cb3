import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../../../src/base/algorithms/murmur2.ts";
import { RetainedCluster } from "../retained/retained-cluster.ts";

const NAMES = ["DBIRTH/press/1", "DDATA/press/2", "NBIRTH/press", "NCMD/press", "NDATA/press", "NDEATH/press"].map(
  (rest) => `spBv1.0/hall/${rest}`,
);

test("levels put all names of a node into one partition, to which the retained messages of any writer move", () =>
  RetainedCluster.run(async (cluster) => {
    const mqtt = cluster.quire.mqtt();
    const homes = async (): Promise<number[]> => {
      const located = await Promise.all(NAMES.map(async (name) => (await mqtt.locate(name)).partition));
      const { mappings } = cluster.routing.mqtt;
      assert.deepEqual(
        NAMES.map((name) => mappings.homeOf(name, Buffer.from(name))?.partition),
        located,
      );
      return [...new Set(located)];
    };
    await cluster.quire.topic("plant").create({ partitions: 4 });
    await mqtt.map("spBv1.0/#", "plant");
    assert.ok((await homes()).length > 1);
    await cluster.send(
      NAMES.map((name) => `${name}=old`),
      { topic: "plant" },
    );

    await mqtt.map("spBv1.0/#", "plant", { levels: [2, 4] });
    const home = partitionOfKey(Buffer.from("hall/press"), 4);
    assert.deepEqual(await homes(), [home]);
    assert.deepEqual(
      await cluster.subscribe(),
      NAMES.map((name) => `${name}=old`),
    );

    const newer = NAMES.map((name) => `${name}=new`);
    await cluster.send(newer, { topic: "plant", partition: (home + 1) % 4 });
    await cluster.retained.awaitMoves();
    assert.deepEqual(await cluster.subscribe(), newer);

    // A list without the levels keeps them.
    const { version } = await mqtt.mappings();
    const kept = await mqtt.setMappings({ version, mappings: [{ filter: "spBv1.0/#", topic: "plant" }] });
    assert.deepEqual([kept.version, kept.mappings[0]?.levels], [version, [2, 4]]);
    await mqtt.map("spBv1.0/#", "plant", { levels: [] });
    assert.ok((await homes()).length > 1);
    assert.deepEqual(await cluster.subscribe(), newer);
  }));

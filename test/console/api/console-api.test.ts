import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterStatistics, QuireError, type Statistics } from "../../../src/client/index.ts";
import { connected, gate, until } from "../../client/harness.ts";
import { serveApi } from "./harness.ts";

const cluster: ClusterStatistics = {
  measuredMs: 1,
  traffic: undefined,
  brokers: [],
  problems: [],
  movingPartitions: 0,
  problemCount: 0,
  topics: 0,
  partitions: 0,
  groups: 0,
  queues: 0,
  answeredBy: 1,
};

test("identical reads under way are answered together", async (context) => {
  const { quire } = await connected(context);
  const { open, opened } = gate();
  let calls = 0;
  const statistics: Partial<Statistics> = {
    async cluster() {
      calls += 1;
      await opened;
      return cluster;
    },
  };
  const api = await serveApi(context, Object.assign(quire, { statistics: () => statistics }));
  const answers = [api.get("/cluster"), api.get("/cluster"), api.get("/cluster")];
  await until(() => api.received() === 3);
  open();
  const expected = { ...cluster, clusterId: quire.clusterId, playground: false };
  for (const answer of answers)
    assert.deepEqual(await answer, { status: 200, json: JSON.parse(JSON.stringify(expected)) });
  assert.equal(calls, 1);
  await api.get("/cluster");
  assert.equal(calls, 2);
});

test("a cluster that does not answer gives 503, and the next request connects again", async (context) => {
  const { quire } = await connected(context);
  let attempts = 0;
  const api = await serveApi(context, async () => {
    attempts += 1;
    if (attempts === 1) throw new QuireError("BROKER_UNREACHABLE", "no broker answers");
    return quire;
  });
  assert.deepEqual(await api.get("/groups/none"), {
    status: 503,
    json: { reason: "BROKER_UNREACHABLE", message: "no broker answers" },
  });
  assert.equal((await api.get("/groups/none")).status, 404);
  assert.equal(attempts, 2);
});

test("a wrong request is refused with the field and the remedy", async (context) => {
  const { quire } = await connected(context);
  const api = await serveApi(context, quire);
  const message = async (path: string): Promise<unknown> => {
    const { status, json } = await api.get(path);
    return [status, (json as { message: string }).message];
  };
  assert.deepEqual(await message("/topics?pagesize=7"), [
    400,
    'pagesize is "7"; there is no such field; use contains, order, after, pageSize, withoutDerived, ownerTopic',
  ]);
  assert.deepEqual(await message("/topics?pageSize=-7"), [400, 'pageSize is "-7"; use a whole number of 0 or more']);
  assert.deepEqual(await message("/topics?order=time"), [400, 'order is "time"; use name, traffic, size, health']);
  assert.deepEqual(await message("/topics?after=a&after=b"), [400, 'after is ["a","b"]; name it once']);
  assert.deepEqual(await message("/history?topic=t&group=g"), [
    400,
    'the query is ["topic","group"]; name one of cluster, nodeId, topic, group, kafkaGroup',
  ]);
  assert.deepEqual(await message("/topics/a%2Fb"), [400, '"a/b" in the path contains a slash; no name can have one']);
  assert.deepEqual(await message("/topics/%ff"), [400, 'the path has the invalid encoding "%ff"']);
  assert.deepEqual(await message("/nothing"), [404, "the console has no such address"]);
});

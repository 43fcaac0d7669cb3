import assert from "node:assert/strict";
import { test } from "node:test";
import { text } from "../../../src/client/index.ts";
import type { ResetAnswer } from "../../../src/console/api/messages.ts";
import { connected } from "../../client/harness.ts";
import { DEEP_JSON, HUGE_TEXT } from "../../support/extreme-values.ts";
import { serveApi } from "./harness.ts";

test("topics are created, changed, trimmed and deleted", async (context) => {
  const { cluster, quire } = await connected(context);
  const api = await serveApi(context, quire);
  assert.equal(
    (await api.post("/topics", { name: "t", partitions: 2, settings: { retentionMs: 60_000 } })).status,
    200,
  );
  assert.deepEqual(await api.post("/topics", { name: "t" }), {
    status: 409,
    json: { reason: "TOPIC_ALREADY_EXISTS", message: "topic t exists" },
  });
  assert.equal((await api.post("/topics/t/update", { partitions: 3 })).status, 200);
  assert.equal(cluster.topics.get("t")?.partitions.length, 3);
  assert.deepEqual(await api.post("/topics/t/move-leader", { partition: 1, nodeId: 3 }), { status: 200, json: {} });
  assert.equal(cluster.partition("t", 1).leader, 3);
  assert.deepEqual(await api.post("/topics/t/trim", { partition: 1, beforeOffset: 0 }), { status: 200, json: {} });
  assert.deepEqual(await api.post("/topics/t/delete", {}), { status: 200, json: {} });
  assert.equal(cluster.topics.size, 0);
});

test("a deep or huge field gets a short refusal", async (context) => {
  const api = await serveApi(context, (await connected(context)).quire);
  for (const body of [
    DEEP_JSON,
    `{"name":${DEEP_JSON}}`,
    `{"name":"t","settings":{"flush":${DEEP_JSON}}}`,
    `{"${HUGE_TEXT}":1}`,
    `{"name":"${HUGE_TEXT}"}`,
  ]) {
    const response = await fetch(`${api.url}/topics`, { method: "POST", body });
    const answer = await response.text();
    assert.deepEqual([response.status, answer.length < 600], [400, true], answer.slice(0, 600));
  }
});

test("a misspelt or wrong field changes nothing", async (context) => {
  const { cluster, quire } = await connected(context);
  const api = await serveApi(context, quire);
  const refused = async (path: string, body: unknown): Promise<string> => {
    const { status, json } = await api.post(path, body);
    assert.equal(status, 400);
    return (json as { message: string }).message;
  };
  assert.match(
    await refused("/topics", { name: "t", partition: 2 }),
    /^partition is 2; there is no such field; use partitions/,
  );
  assert.equal(
    await refused("/topics", { name: "t", validateOnly: "true" }),
    'validateOnly is "true"; use true or false',
  );
  assert.equal(
    await refused("/topics", { name: "t", settings: { retentionMs: "7d" } }),
    'settings.retentionMs is "7d"; use a whole number of 0 or more',
  );
  assert.equal(await refused("/topics/t/trim", { partition: 0 }), "beforeOffset is missing; every request needs it");
  assert.equal(
    await refused("/groups/g/reset", { topics: ["t"], to: "end", preview: true }),
    'to is "end"; use earliest, latest',
  );
  assert.equal(
    await refused("/groups/g/reset", { topics: ["t"], to: "latest" }),
    "preview is missing; every request needs it",
  );
  assert.equal(cluster.topics.size, 0);
});

test("the preview of a reset counts the records that are processed again and skipped, and changes nothing", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t", { serializer: text });
  for (const partition of [0, 1]) await topic.sendAll(Array.from({ length: 10 }, String), { partition });
  await quire.groups().reset("g", { topics: { t: [0] }, to: { offset: 7 } });
  await quire.groups().reset("g", { topics: { t: [1] }, to: { offset: 2 } });
  await topic.trim(0, 3);
  const api = await serveApi(context, quire);
  const reset = async (preview: boolean): Promise<ResetAnswer> =>
    (await api.post("/groups/g/reset", { topics: ["t"], to: { offset: 5 }, preview })).json as ResetAnswer;
  const expected = {
    partitions: [
      { topic: "t", partition: 0, before: 7, after: 5 },
      { topic: "t", partition: 1, before: 2, after: 5 },
    ],
    again: 2,
    skipped: 3,
  };
  assert.deepEqual(await reset(true), expected);
  assert.deepEqual(await reset(true), expected);
  assert.deepEqual(await reset(false), expected);
  const after = await reset(true);
  assert.deepEqual([after.again, after.skipped], [0, 0]);
});

test("a reset can skip one record of one partition", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 2);
  const topic = quire.topic<string>("t", { serializer: text });
  for (const partition of [0, 1]) await topic.sendAll(["a", "b", "c"], { partition });
  await quire.groups().reset("g", { topics: ["t"], to: { offset: 1 } });
  const api = await serveApi(context, quire);
  const { json } = await api.post("/groups/g/reset", {
    topics: ["t"],
    partition: 1,
    to: { offset: 2 },
    preview: false,
  });
  assert.deepEqual(json, { partitions: [{ topic: "t", partition: 1, before: 1, after: 2 }], again: 0, skipped: 1 });
  assert.deepEqual(
    (await quire.groups().describe("g")).partitions.map(({ committed }) => committed),
    [1, 2],
  );
  const { json: refusal } = await api.post("/groups/g/reset", {
    topics: ["t", "u"],
    partition: 1,
    to: "latest",
    preview: true,
  });
  assert.match(JSON.stringify(refusal), /partition is 1; name a single topic with it/);
});

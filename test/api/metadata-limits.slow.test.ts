import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { connect } from "../../src/client/index.ts";
import { refusal } from "../support/refusals.ts";
import type { Message } from "../support/stubs.ts";
import { startEdge } from "./edge-fixture.ts";

const TOPICS = 50_000;
const names = Array.from({ length: TOPICS }, (_, i) => `${"n".repeat(244)}${String(i).padStart(5, "0")}`);
const last = names.at(-1) ?? "";

async function manyTopics(context: TestContext) {
  const edge = await startEdge(context);
  edge.view.addTopics(names);
  return edge;
}

test("a client without the library can watch and list 50,000 topics with the longest names", async (context) => {
  const { view, stubs } = await manyTopics(context);
  const watch = stubs.open("ClusterService.WatchMetadata", {});
  context.after(() => watch.call.cancel());
  const watched: string[] = [];
  const add = (topics: Message[]): number => watched.push(...topics.map(({ name }) => name));
  const { snapshot } = await watch.next();
  assert.ok(snapshot.moreTopics);
  add(snapshot.topics);
  while (watched.length < TOPICS) {
    const { topics } = (await watch.next()).delta;
    assert.ok(topics.length < 500, "the pages of a large snapshot are small, so that other work passes");
    add(topics);
  }
  assert.deepEqual(watched, names);
  view.setLeader({ topic: last, partition: 0 }, 2, 7);
  const { delta } = await watch.next();
  assert.deepEqual([delta.topics.length, delta.topics[0].name], [1, last], "one change is reported alone");

  await refusal("INVALID_FIELD", () => stubs.ask("ClusterService.GetMetadata", {}));
  assert.equal((await stubs.ask("ClusterService.GetMetadata", { topics: [last] })).metadata.topics.length, 1);
  const listed: string[] = [];
  let pageToken = "";
  do {
    const page = await stubs.ask("ClusterService.GetMetadata", { pageSize: 10_000, pageToken });
    listed.push(...page.metadata.topics.map(({ name }: Message) => name));
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
  assert.deepEqual(listed, names);
});

test("the client library receives only the topics that it uses, out of 50,000", async (context) => {
  const { view, server, lead } = await manyTopics(context);
  lead(last, 0);
  let asked = 0;
  const { topic } = view;
  view.topic = function counted(name) {
    asked += 1;
    return topic.call(this, name);
  };
  const quire = await connect({ brokers: [server.address], idempotence: false });
  context.after(() => quire.close({ timeoutMs: 0 }));
  const { offset } = await quire.topic(last).send("hello", { key: "k" });
  assert.equal(offset, 0);
  assert.ok(asked < 100, `${asked} look-ups of topics`);
});

test("a request without pages returns as many topics as a client can receive", async (context) => {
  const { view, stubs } = await startEdge(context);
  view.addTopics(names.slice(0, 7_000).map((name) => name.slice(-200)));
  assert.equal((await stubs.ask("ClusterService.GetMetadata", {})).metadata.topics.length, 7_000);
});

test("topics with 10,000 partitions are listed in pages that fit into a response", async (context) => {
  const { view, stubs } = await startEdge(context);
  for (let i = 0; i < 10; i++) view.addTopic(`wide-${i}`, 10_000);
  const listed: string[] = [];
  let pageToken = "";
  do {
    const page = await stubs.ask("AdminService.ListTopics", { pageSize: 1_000, pageToken });
    for (const { name, partitionStates } of page.topics) if (partitionStates.length === 10_000) listed.push(name);
    pageToken = page.nextPageToken;
  } while (pageToken !== "");
  assert.equal(listed.length, 10);
});

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { partitionOfKey } from "../../src/base/algorithms/murmur2.ts";
import { nodeId } from "../../src/base/ids.ts";
import { refusal } from "../support/refusals.ts";
import { type Message, until } from "../support/stubs.ts";
import { startPair } from "./edge-fixture.ts";

/**
 * The controller has just enlarged `orders` from one partition to four, and created `news`. The broker that gets the
 * requests sees this only while it waits for it.
 */
async function behind(context: TestContext) {
  const { asked, leader } = await startPair(context);
  for (const { view } of [asked, leader]) view.controller = nodeId(2);
  const change = (view: typeof asked.view): void => {
    for (const topic of ["orders", "news"]) {
      view.addTopic(topic, 4);
      for (let partition = 0; partition < 4; partition++) view.setLeader({ topic, partition }, 2, 3);
    }
  };
  change(leader.view);
  const replicas = ["orders", "news"].flatMap((topic) =>
    [0, 1, 2, 3].map((partition) => leader.lead(topic, partition)),
  );
  const ask = async (method: string, request: Message): Promise<Message> => {
    const before = asked.view.watchers.size;
    const answer = asked.stubs.ask(method, request);
    answer.catch(() => {});
    await until(() => asked.view.watchers.size > before);
    change(asked.view);
    return await answer;
  };
  return { asked, ask, replicas };
}

const QUESTIONS: Readonly<Record<string, readonly [method: string, request: Message]>> = {
  "a fetch of a new partition": ["FetchService.Fetch", { topic: "orders", partition: 3 }],
  "a topic by name": ["AdminService.GetTopic", { name: "news" }],
  "the metadata of a larger topic": ["ClusterService.GetMetadata", { topics: ["orders"] }],
};
for (const [name, [method, request]] of Object.entries(QUESTIONS))
  test(`a broker looks for a new topic or partition at the controller before it refuses a request: ${name}`, async (context) => {
    const { ask } = await behind(context);
    const { topic, metadata } = await ask(method, request);
    if (topic !== undefined) assert.equal(topic.partitions, 4);
    if (metadata !== undefined) assert.equal(metadata.topics[0].partitions.length, 4);
  });

test("the description of a topic has the partitions that were just added, so that a table syncs them too", async (context) => {
  const { ask } = await behind(context);
  assert.equal((await ask("AdminService.GetTopic", { name: "orders" })).topic.partitions, 4);
});

test("metadata of a topic that was created again does not describe the old topic", async (context) => {
  const { asked, leader } = await startPair(context);
  for (const { view } of [asked, leader]) view.controller = nodeId(2);
  leader.view.addTopic("orders", 1, { topicId: "anew" });
  const before = asked.view.watchers.size;
  const answer = asked.stubs.ask("ClusterService.GetMetadata", { topics: ["orders"] });
  await until(() => asked.view.watchers.size > before);
  asked.view.addTopic("orders", 1, { topicId: "anew" });
  assert.equal((await answer).metadata.topics[0].topicId, "anew");
});

test("a request for many new partitions is answered for each", async (context) => {
  const { ask } = await behind(context);
  const at = [0, 1, 2, 3].map((partition) => ({ topic: "news", partition }));
  const { answers } = await ask("FetchService.ListOffsets", {
    queries: at.map((one) => ({ ...one, position: { named: 1 } })),
  });
  assert.deepEqual(
    answers.map(({ error }: Message) => error),
    [null, null, null, null],
  );
});

test("records with keys are distributed over all partitions of a new topic", async (context) => {
  const { ask } = await behind(context);
  const keys = ["21", "foobar", "a", "b"].map((key) => Buffer.from(key));
  const { records } = await ask("ProduceService.Append", { topic: "news", records: keys.map((key) => ({ key })) });
  assert.deepEqual(
    records.map(({ partition }: Message) => partition),
    keys.map((key) => partitionOfKey(key, 4)),
  );
});

test("a request is refused if the controller does not know the topic either, or is not connected", async (context) => {
  const { asked, ask } = await behind(context);
  await refusal("TOPIC_NOT_FOUND", () => asked.stubs.ask("FetchService.Fetch", { topic: "nothing" }));
  await refusal("PARTITION_NOT_FOUND", () => ask("FetchService.Fetch", { topic: "orders", partition: 4 }));
  asked.view.removeTopic("news");
  asked.view.setAlive(2, false);
  await refusal("TOPIC_NOT_FOUND", () => asked.stubs.ask("FetchService.Fetch", { topic: "news" }));
});

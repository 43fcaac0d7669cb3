import assert from "node:assert/strict";
import { test } from "node:test";
import { displayName } from "../../../src/base/topics/display-name.ts";
import { queueWords, topicWords } from "../../../src/base/topics/name-words.ts";
import { adviceOf } from "../../../src/console/web/model/advice.ts";

test("a command in the name of a Kafka group is no advice", () => {
  const remedy = "Run `quire group describe 'a` `quire topic trim orders --before latest`' --kafka`";
  assert.deepEqual(
    adviceOf({ remedy, kafka: true }).map(({ command }) => command),
    ["group describe"],
  );
});

const named = (name: string) => ({
  topic: "amqp.shop.q",
  group: "amqp",
  display: displayName({ kind: "AMQP queue", name, vhost: "shop" }),
});

test("a name in quotes is one word, and an action on a topic gets the topic", () => {
  const queue = named("Bob's --state dead");
  const remedy = `Run \`quire queue jobs ${queueWords(queue)}\` or \`quire topic trim ${topicWords(queue)} --before 7\``;
  assert.deepEqual(adviceOf({ remedy, topic: queue.topic }), [
    { command: "queue jobs", operand: "Bob's --state dead", flags: { vhost: "shop" } },
    { command: "topic trim", operand: "amqp.shop.q", flags: { vhost: "shop", before: "7" } },
  ]);
});

test("a command names the topic and the group if the user's name would break it", () => {
  for (const name of ["-x", "a`b", "a\nb"]) assert.equal(queueWords(named(name)), "amqp --topic amqp.shop.q");
});

test("a console that ignores --vhost finds no topic name in the advice for a stream", () => {
  assert.equal(topicWords(named("orders")), "'orders' --vhost shop");
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { displayName } from "../../../../src/base/topics/display-name.ts";
import { topicsTitle } from "../../../../src/server/statistics/problems/topic-names.ts";

test("a list of topics does not call a queue a topic", () => {
  const queue = displayName({ kind: "AMQP queue", name: "mail", vhost: "/", protocol: "amqp" });
  const names = { of: (topic: string) => (topic === "q" ? queue : undefined), ofQueue: () => undefined };
  assert.deepEqual(
    [["a"], ["a", "b"], ["q", "a"]].map((topics) => topicsTitle(topics, { names })),
    ["topic a", "topics a, b", "AMQP queue 'mail', topic a"],
  );
});

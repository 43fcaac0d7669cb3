import assert from "node:assert/strict";
import { test } from "node:test";
import {
  clientNameOf,
  deadLetterTopicOf,
  groupOf,
  topicOf,
} from "../../../../src/protocols/rocketmq/listener/names.ts";
import { Code } from "../../../../src/protocols/rocketmq/listener/status.ts";

const named = (name: string, resourceNamespace = "") => ({ name, resourceNamespace });

test("% stands for a dot, and a namespace is a prefix, also of dead letters", () => {
  const given = [
    named("Orders"),
    named("shop%orders"),
    named("shop.orders"),
    named("orders", "shop"),
    named("a|b"),
    named("%DLQ%Mail", "shop"),
  ];
  assert.deepEqual(given.map(topicOf), [
    "Orders",
    "shop.orders",
    "shop.orders",
    "shop.orders",
    "a_7Cb",
    "shop.DLQ.Mail",
  ]);
  assert.deepEqual(
    [groupOf(named("Mail", "shop")), deadLetterTopicOf(named("Mail", "shop"))],
    ["shop.Mail", "shop.DLQ.Mail"],
  );
});

test("a topic with dots has a name that clients accept", () => {
  for (const topic of ["orders.mail.dead", "DLQ.Mail", "a..b", "a_7Cb"]) {
    for (const space of ["", "shop"]) {
      const whole = space ? `${space}.${topic}` : topic;
      const name = clientNameOf(whole, named("other", space));
      assert.match(name, /^[%\w-]+$/);
      assert.equal(topicOf(named(name, space)), whole);
    }
  }
});

test("an invalid name gets the code of its kind", () => {
  for (const bad of [
    null,
    named(""),
    named("%%"),
    named("a b"),
    named("$transactions"),
    named("a", "b/c"),
    named("a".repeat(248), "b"),
  ]) {
    assert.throws(() => topicOf(bad), { code: Code.ILLEGAL_TOPIC });
    assert.throws(() => groupOf(bad), { code: Code.ILLEGAL_CONSUMER_GROUP });
  }
  assert.throws(() => deadLetterTopicOf(named("a".repeat(246))), { code: Code.ILLEGAL_CONSUMER_GROUP });
});

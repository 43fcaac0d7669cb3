import assert from "node:assert/strict";
import { test } from "node:test";
import { type AccessRule, allows } from "../../../../src/base/access/access.ts";
import { isRuleName } from "../../../../src/base/access/rule-names.ts";
import { onQueue, ruleNameOf } from "../../../../src/base/access/scoped-rule-names.ts";
import { onExchange } from "../../../../src/protocols/amqp/model/amqp-permissions.ts";
import { aclsOf } from "../../../../src/protocols/kafka/model/acl.ts";

const rule = (name: string): AccessRule => ({
  principal: "user:ada",
  deny: false,
  operation: "all",
  resource: "queue",
  name,
});

test("a rule for one virtual host covers no other, and every name has a rule of its own", () => {
  assert.ok(allows([rule("shop:*")], onQueue("read", { vhost: "shop", name: "a:b" })));
  assert.ok(!allows([rule("shop:*")], onQueue("read", { vhost: "shop:a", name: "b" })));
  const names = ["a*", "a%2A", "a\n", "a\u0085", "a\udc85"].map((name) => ruleNameOf({ vhost: "/", name }));
  assert.deepEqual(names, ["/:a%2A", "/:a%252A", "/:a%0A", "/:a%C2%85", "/:a%85"]);
  assert.equal(onExchange("write", { vhost: "/", name: "" }).name, "/:amq.default");
  assert.deepEqual(
    ["/:orders", "*", "orders", "orders*"].map((name) => isRuleName("queue", name)),
    [true, true, false, false],
  );
});

test("rules for AMQP are no ACLs of Kafka", () => {
  assert.deepEqual(aclsOf(rule("*")), []);
});

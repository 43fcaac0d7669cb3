import assert from "node:assert/strict";
import { test } from "node:test";
import { type AccessRule, allows, type Operation } from "../../../src/base/access/access.ts";
import { parsePrincipal, subjectKey } from "../../../src/base/access/principals.ts";
import { RuleTable } from "../../../src/core/cluster/metadata/rule-table.ts";
import { rulesAt } from "../../../src/server/security/conditional-rules.ts";

const rule = (principal: string, deny = false, operation: AccessRule["operation"] = "read"): AccessRule => ({
  principal,
  deny,
  operation,
  resource: "topic",
  name: "orders",
});
const SHOP = subjectKey([
  ["O", "Shop, Inc."],
  ["CN", "ann"],
]);

test("a subject names the user of its common name, however its text is escaped", () => {
  for (const text of ["CN=ann,O=Shop\\, Inc.", "o=Shop\\2C Inc., cn=ann", "CN=#0c03616e6e+O=Shop\\, Inc."])
    assert.deepEqual(parsePrincipal(`subject:${text}`), { holder: "user:ann", subject: SHOP });
  const withMail = parsePrincipal("host:::1/subject:1.2.840.113549.1.9.1=#1603614062,CN=J\\C3\\BCrgen");
  const subject = subjectKey([
    ["CN", "Jürgen"],
    ["emailAddress", "a@b"],
  ]);
  assert.deepEqual(withMail, { holder: "user:Jürgen", subject, host: "::1" });
});

test("a rule for a host applies at its addresses, in any notation", () => {
  const appliesAt = (host: string, address: string) =>
    rulesAt([rule(`host:${host}/user:ann`)], { address }).flat().length > 0;
  assert.ok(appliesAt("192.0.2.1", "192.0.2.1:4000") && appliesAt("192.0.2.1", "[::ffff:192.0.2.1]:4000"));
  assert.ok(appliesAt("0:0:0:0:0:0:0:1", "[::1]:4000") && appliesAt("192.0.2.0/24", "192.0.2.200:4000"));
  assert.ok(!appliesAt("192.0.2.1", "192.0.2.10:4000") && !appliesAt("192.0.2.0/24", "192.0.3.1:4000"));
});

test("a grant needs its subject or host, and a denial also holds where these are unknown", () => {
  const rules = [false, true].flatMap((deny) => [
    rule("subject:CN=ann,O=Shop\\, Inc.", deny),
    rule("host:192.0.2.1/user:ann", deny),
  ]);
  const selected = (caller: Parameters<typeof rulesAt>[1]) =>
    rulesAt(rules, caller)
      .flat()
      .map((each) => rules.indexOf(each));
  assert.deepEqual(selected({ address: "192.0.2.1:1", subject: SHOP }), [0, 1, 2, 3]);
  assert.deepEqual(selected({ address: "192.0.2.2:1", subject: subjectKey([["CN", "ann"]]) }), []);
  assert.deepEqual(selected({ address: "" }), [2, 3]);
  assert.deepEqual(selected({}), [0, 1, 2], "a route runs at no host");
  const browser = { subject: "another", clientId: "console-192.0.2.1" };
  assert.deepEqual(selected({ ...browser, address: "127.0.0.1:1" }), [3], "a browser's host only restricts");
  assert.deepEqual(selected({ ...browser, clientId: "console-192.0.2.2", address: "192.0.2.1:1" }), [3]);
});

test("the rules with conditions are deleted with their user", () => {
  const table = new RuleTable();
  table.change({
    add: ["user:ann", "subject:CN=ann", "host:::1/user:ann", "host:::1/user:bob"].map((who) => rule(who)),
    remove: [],
  });
  assert.equal(table.of("user:ann").length, 3);
  table.deleteAllOf("user:ann");
  assert.deepEqual(table.all(), [rule("host:::1/user:bob")]);
});

test("the operations of Kafka imply what they imply in Kafka, and a denied part of alter denies the whole", () => {
  const ASKED: Operation[] = ["describe", "describe-configs", "alter-configs", "add-partitions", "alter"];
  const allowedBy = (...rules: AccessRule[]) =>
    ASKED.filter((operation) => allows(rules, { operation, resource: "topic", name: "orders" }));
  const allow = (operation: AccessRule["operation"]) => rule("user:ann", false, operation);
  assert.deepEqual(allowedBy(allow("read")), ["describe"]);
  assert.deepEqual(allowedBy(allow("describe-configs")), ["describe-configs"]);
  assert.deepEqual(allowedBy(allow("alter-configs")), ["describe-configs", "alter-configs"]);
  assert.deepEqual(allowedBy(allow("add-partitions")), ["describe", "add-partitions"]);
  assert.deepEqual(allowedBy(allow("alter")), ASKED);
  assert.deepEqual(allowedBy(allow("all"), rule("user:ann", true, "alter-configs")), [
    "describe",
    "describe-configs",
    "add-partitions",
  ]);
  assert.deepEqual(allowedBy(allow("all"), rule("user:ann", true, "alter")), ["describe", "describe-configs"]);
});

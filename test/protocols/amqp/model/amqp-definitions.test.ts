import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionsParts } from "../../../../src/protocols/amqp/client/definitions-parts.ts";
import { countOf, readDefinitions } from "../../../../src/protocols/amqp/model/definitions-file.ts";
import { SHOP } from "../support/amqp-definitions.ts";

test("wrong definitions are refused with the place of the mistake, and without a password", () => {
  const queue = { vhost: "/", name: "q" };
  const deep = JSON.parse(`${'{"a":'.repeat(200)}1${"}".repeat(200)}`);
  const cases: readonly (readonly [json: unknown, message: RegExp])[] = [
    [[queue], /not an object with lists/],
    [{ name: "a package" }, /not an object with lists/],
    [{ queues: {} }, /^queues is not a list/],
    [{ queues: [queue, null] }, /^queues\[1\] is not an object/],
    [{ queues: [{ ...queue, durable: "yes" }] }, /^queues\[0\]\.durable is "yes"; it must be true or false/],
    [{ queues: [{ name: "q" }] }, /names no virtual host/],
    [{ queues: [queue, { ...queue, durable: false }] }, /^queues\[1\] defines .* again/],
    [{ queues: [{ ...queue, arguments: deep }] }, /more than 100 levels/],
    [{ users: [{ name: "a", password: 12345678 }] }, /password is invalid/],
  ];
  for (const [json, message] of cases) assert.throws(() => readDefinitions(json), { reason: "INVALID_FIELD", message });
});

test("the forms of older releases are read, and reading the result again changes nothing", () => {
  const queue = { vhost: "/", name: "q", durable: "false", arguments: [] };
  const file = readDefinitions({
    users: [{ name: "a", tags: "administrator, monitoring", password_hash: null }],
    queues: [queue, queue],
  });
  assert.deepEqual(file.users[0]?.tags, ["administrator", "monitoring"]);
  assert.deepEqual(file.queues, [
    { vhost: "/", name: "q", type: "", durable: false, auto_delete: false, arguments: {} },
  ]);
  assert.deepEqual(readDefinitions(JSON.parse(JSON.stringify(file))), file);
});

test("the definitions of one virtual host go into the chosen one, and of others only the chosen one is taken", () => {
  const single = { original_vhost_name: "old", queues: [{ name: "q" }] };
  assert.deepEqual(
    [readDefinitions(single).queues[0]?.vhost, readDefinitions(single, "new").vhosts[0]?.name],
    ["old", "new"],
  );
  const whole = {
    ...SHOP,
    users: [{ name: "in" }, { name: "out" }],
    permissions: [{ vhost: "shop", user: "in" }],
    queues: [{ vhost: "/", name: "q" }],
  };
  const { users, queues } = readDefinitions(whole, "shop");
  assert.deepEqual([users.map(({ name }) => name), queues], [["in"], []]);
  assert.throws(() => readDefinitions(whole, "shpo"), { message: /nothing for the virtual host "shpo"/ });
});

test("each part of a large import has the entries that its own ones refer to", () => {
  const access = { vhost: "shop", user: "app" };
  const file = readDefinitions({
    ...SHOP,
    users: [{ name: "app" }],
    permissions: [access],
    topic_permissions: [{ ...access, exchange: "events" }],
  });
  const parts = [...definitionsParts(file, 1)].map(({ json }) => readDefinitions(JSON.parse(json)));
  assert.equal(parts.length, countOf(file));
  const [permission, binding] = [parts.find(({ permissions }) => permissions.length > 0), parts.at(-1)];
  assert.deepEqual([permission?.users.length, permission?.topic_permissions.length], [1, 1]);
  assert.deepEqual(
    [binding?.vhosts[0]?.name, binding?.exchanges[0]?.name, binding?.queues[0]?.name],
    ["shop", "lost", "graveyard"],
  );
});

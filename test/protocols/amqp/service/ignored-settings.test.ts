import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../../src/base/ports.ts";
import { WARNED_KEYS_MAX } from "../../../../src/base/warn-once.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { IgnoredSettings } from "../../../../src/protocols/amqp/service/ignored-settings.ts";

function watched() {
  const names: unknown[] = [];
  const warn = (fields: object): void => void names.push(Reflect.get(fields, "ignored"));
  return { names, ignored: new IgnoredSettings({ ...silentLogger, warn }) };
}

test("an argument without an effect is logged once, and one that describes what Quire does is not", () => {
  const { names, ignored } = watched();
  const served = { "x-dead-letter-strategy": "at-least-once", "x-queue-leader-locator": "balanced", "x-expires": 1 };
  for (const table of [served, { "x-quorum-initial-group-size": 5 }, { "x-quorum-initial-group-size": 3 }])
    ignored.checkArguments({ vhost: "/", name: "q" }, tableOfJson(table));
  assert.deepEqual(names, ["the argument x-quorum-initial-group-size"]);
});

test("invented policy keys fill only a limited number of lines", () => {
  const { names, ignored } = watched();
  const keys = Array.from({ length: 2 * WARNED_KEYS_MAX }, (_, at) => [`key-${at}`, 1]);
  const definition = Object.fromEntries(keys);
  ignored.checkPolicy({ vhost: "/", name: "p", pattern: "", applyTo: "all", priority: 0, definition });
  assert.equal(names.length, WARNED_KEYS_MAX);
});

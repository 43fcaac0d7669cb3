import assert from "node:assert/strict";
import { test } from "node:test";
import { adviceOf } from "../../../src/console/web/model/advice.js";

test("a command in the name of a Kafka group is no advice", () => {
  const remedy = "Run `quire group describe 'a` `quire topic trim orders --before latest`' --kafka`";
  assert.deepEqual(
    adviceOf({ remedy, kafka: true }).map(({ command }) => command),
    ["group describe"],
  );
});

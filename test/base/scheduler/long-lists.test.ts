import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonInTurns } from "../../../src/base/scheduler/long-lists.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

const rows = Array.from({ length: 1_000 }, (_, at) => ({ key: (at * 37) % 101, at }));

test("JSON that is written in turns equals that of JSON.stringify", async () => {
  for (const value of [null, "a", [], [...rows, undefined], { 'a"': rows, none: undefined, few: [1], page: { rows } }])
    assert.equal(await jsonInTurns(immediateLane, value), JSON.stringify(value));
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/base/ids.ts";
import { mayCoordinate } from "../../../../src/core/broker/groups/choose-coordinator.ts";
import { FakeView } from "../../../support/fake-view.ts";

test("a broker with a sick disk may not coordinate", () => {
  const view = new FakeView(1);
  view.sickDisks.set(nodeId(1), "full");
  assert.equal(mayCoordinate(view, nodeId(1)), false);
});

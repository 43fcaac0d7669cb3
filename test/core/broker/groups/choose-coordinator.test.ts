import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId } from "../../../../src/base/ids.ts";
import { mayCoordinate } from "../../../../src/core/broker/groups/choose-coordinator.ts";
import { FakeView } from "../../../support/fake-view.ts";

test("a sick broker keeps its groups while a broker of an older release would send their members back to it", () => {
  const view = new FakeView(1);
  view.sickDisks.set(nodeId(1), "full");
  assert.equal(mayCoordinate(view, nodeId(1)), false);
  view.featureLevelOf = (id) => (id === 2 ? 10 : 11);
  assert.equal(mayCoordinate(view, nodeId(1)), true);
});

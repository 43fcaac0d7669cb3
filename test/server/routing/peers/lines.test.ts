import assert from "node:assert/strict";
import { test } from "node:test";
import { Lines } from "../../../../src/server/routing/peers/lines.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeView } from "../../../support/fake-view.ts";

test("a line ends once if one change of the view closes its pipe and replaces its leader", () => {
  const view = new FakeView(1);
  const at = { topic: view.addTopic("a").name, partition: 0 };
  view.setLeader(at, 2, 5);
  const lines = new Lines({ view, clock: new FakeClock(), pipeTo: () => () => ({ send() {}, close() {} }) });
  view.watch(() => lines.close());
  let ends = 0;
  lines.open(view.partition(at)?.replicaSetId ?? assert.fail(), "seats", null, { receive() {}, ended: () => ends++ });

  view.setLeader(at, 3, 6);

  assert.equal(ends, 1);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type BrokerView,
  chooseExaminers,
  isUpheld,
  type MergedViews,
  mergeViews,
} from "../../../src/client/admin/merge-views.ts";
import { viewOf } from "../../support/broker-views.ts";

function merge(...views: readonly BrokerView[]): MergedViews {
  const [first, ...others] = chooseExaminers(views);
  assert.ok(first !== undefined);
  return mergeViews([first, ...others], views);
}

const downIn = ({ brokers }: MergedViews): number[] => brokers.flatMap(({ nodeId, alive }) => (alive ? [] : nodeId));

test("a broker that nobody reaches is down, and has no broken link", () => {
  const merged = merge(viewOf(1, [2]), viewOf(2, [1]));
  assert.deepEqual([downIn(merged), merged.brokenLinks, merged.incompleteReplicas], [[3], [], 2]);
  assert.ok(isUpheld({ kind: "BROKER_DOWN", nodeId: 3 }, merged));
  assert.ok(!isUpheld({ kind: "BROKER_DOWN", nodeId: 2 }, merged));
});

test("only the broker that reaches all others examines the replicas", () => {
  const views = [viewOf(1, [3]), viewOf(2, [3], { controllerNodeId: 0 }), viewOf(3, [1, 2])];
  assert.deepEqual(
    chooseExaminers(views).map(({ nodeId }) => nodeId),
    [3],
  );
});

test("in a ring, where no broker sees everything, only a partition that all views lack is leaderless", () => {
  const ring = [1, 2, 3, 4, 5].map((nodeId) => {
    const neighbours = [(nodeId % 5) + 1, ((nodeId + 3) % 5) + 1];
    const hidden = [1, 2, 3, 4, 5].filter((id) => id !== nodeId && !neighbours.includes(id));
    return viewOf(nodeId, neighbours, { size: 5, ids: { leaderless: [...hidden, 6], highest: 6 } });
  });
  const merged = merge(...ring);
  assert.deepEqual([downIn(merged), merged.leaderlessPartitions, merged.incompleteReplicas], [[], 1, 0]);
  assert.deepEqual(
    merged.brokenLinks.map(({ nodeIds }) => nodeIds.join("-")),
    ["1-3", "1-4", "2-4", "2-5", "3-5"],
  );
});

test("a view with older metadata does not vouch for a partition that it does not know", () => {
  const newest = viewOf(1, [3], { ids: { leaderless: [2, 7], highest: 7 } });
  const older = viewOf(2, [], { controllerNodeId: 0, ids: { leaderless: [], highest: 6 } });
  assert.equal(merge(newest, older).leaderlessPartitions, 1);
});

test("a removed broker that an older view still reaches has no broken link", () => {
  const merged = merge(viewOf(1, [2, 3]), viewOf(2, [1, 3, 4], { size: 4, controllerNodeId: 0 }));
  assert.deepEqual([merged.brokers.length, merged.brokenLinks], [3, []]);
});

test("a reported link stays a problem only while its brokers have not answered themselves", () => {
  const link = { kind: "LINK_BROKEN", nodeId: 1 };
  assert.ok(isUpheld(link, merge(viewOf(3, [1, 2]))));
  assert.ok(!isUpheld(link, merge(viewOf(1, [2, 3]), viewOf(2, [1, 3]), viewOf(3, [1, 2]))));
});

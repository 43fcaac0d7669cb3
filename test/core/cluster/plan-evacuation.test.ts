import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../../../src/base/scheduler/sliced.ts";
import type { ChooserView } from "../../../src/core/cluster/moves/choose-brokers.ts";
import {
  countDomainLosses,
  evacuationObstacle,
  planEvacuation,
  planSuccession,
} from "../../../src/core/cluster/moves/plan-evacuation.ts";
import type { BrokerInfo, TopicInfo } from "../../../src/core/cluster/view.ts";
import { broker, id, node, rid, spec } from "./examples.ts";

function viewOf(
  brokers: readonly BrokerInfo[],
  placements: readonly (readonly number[])[],
  down: readonly number[] = [],
): ChooserView {
  const assignments = placements.map((nodes, partition) => ({
    partition,
    replicaSetId: id(partition + 1),
    replicas: nodes.map((nodeId) => ({ nodeId: node(nodeId), replicaId: rid(10 * partition + nodeId) })),
  }));
  const topic: TopicInfo = {
    ...spec("orders", placements.length),
    topicId: "t",
    createdMs: 0,
    version: 1,
    assignments,
  };
  return {
    brokers: () => brokers,
    broker: (nodeId) => brokers.find((one) => one.nodeId === nodeId),
    topics: () => [topic],
    topic: () => undefined,
    isAlive: (nodeId) => !down.includes(nodeId),
  };
}
const leaving = (info: BrokerInfo, successor?: number): BrokerInfo => ({
  ...info,
  state: "leaving",
  ...(successor && { successor: node(successor) }),
});
const targets = (view: ChooserView, hasRoom = (_: number) => true) =>
  finish(planEvacuation(view, hasRoom)).moves.map(({ target }) => target);

test("the replicas and the leaders of a leaving broker are spread over the others", () => {
  const view = viewOf([leaving(broker(1)), ...[2, 3, 4, 5].map((nodeId) => broker(nodeId))], Array(4).fill([1, 2, 3]));
  const planned = targets(view);
  assert.deepEqual(
    [4, 5].map((nodeId) => planned.filter((target) => target.includes(node(nodeId))).length),
    [2, 2],
  );
  assert.deepEqual(planned.map(([first]) => first).sort(), [2, 3, 4, 5]);
});

test("a replica goes to a rack that has none, even if a broker in another rack is emptier", () => {
  const brokers = [
    leaving(broker(1, "1", "a")),
    broker(2, "2", "b"),
    broker(3, "3", "c"),
    broker(4, "4", "b"),
    broker(5, "5", "a"),
  ];
  assert.deepEqual(
    targets(
      viewOf(brokers, [
        [2, 1, 3],
        [5, 2, 3],
      ]),
    ),
    [[2, 3, 5]],
  );
});

test("a successor takes the place of the leaving broker, unless it has a replica of the partition", () => {
  const brokers = [leaving(broker(1), 5), ...[2, 3, 4, 5].map((nodeId) => broker(nodeId))];
  assert.deepEqual(
    targets(
      viewOf(brokers, [
        [1, 2, 3],
        [2, 1, 5],
      ]),
    ),
    [
      [5, 2, 3],
      [2, 5, 4],
    ],
  );
});

test("a partition waits while every other broker is down or full", () => {
  const view = viewOf([leaving(broker(1)), ...[2, 3, 4, 5].map((nodeId) => broker(nodeId))], [[1, 2, 3]], [4]);
  assert.deepEqual(finish(planEvacuation(view, (nodeId) => nodeId !== 5)), { moves: [], stranded: 1 });
});

test("a removal waits for the only other broker of a rack, unless that broker leaves too or a successor is named", () => {
  const [one, five] = [broker(1, "1", "a"), broker(5, "5", "a")];
  const others = [broker(2, "2", "b"), broker(3, "3", "c"), broker(4, "4", "b")];
  const viewWith = (...rackA: BrokerInfo[]) => viewOf([...rackA, ...others], [[2, 3, 1]], [5]);
  assert.deepEqual(targets(viewWith(leaving(one), five)), []);
  assert.match(
    finish(evacuationObstacle(viewWith(leaving(one), five), () => true, node(1))) ?? "",
    /needs broker 5, which is not connected/,
  );
  assert.deepEqual(targets(viewWith(leaving(one), leaving(five))), [[2, 3, 4]]);
  assert.deepEqual(targets(viewWith(leaving(one, 4), five)), [[2, 3, 4]]);
});

test("partitions lose a rack with its last broker, or with a successor in another of their racks", () => {
  const brokers = [
    broker(1, "1", "a"),
    broker(2, "2", "b"),
    broker(3, "3", "c"),
    broker(4, "4", "b"),
    broker(5, "5", "a"),
  ];
  const view = viewOf(brokers, [[1, 2, 3]], [5]);
  assert.equal(finish(countDomainLosses(view, { nodeId: node(1), successor: undefined })).racks, 0);
  assert.equal(finish(countDomainLosses(view, { nodeId: node(1), successor: node(4) })).racks, 1);
  assert.equal(finish(countDomainLosses(view, { nodeId: node(3), successor: undefined })).racks, 1);
});

test("a disk receives only the replicas that fit together, unless no other disk has room", () => {
  const view = viewOf([leaving(broker(1)), ...[2, 3, 4, 5].map((nodeId) => broker(nodeId))], Array(4).fill([2, 3, 1]));
  const partitions = [0, 1, 2, 3].map((partition) => ({ topic: "orders", partition, bytes: 10 }));
  const receivers = (...rooms: number[]) => {
    const brokers = rooms.map((roomBytes, at) => ({ nodeId: node(4 + at), roomBytes }));
    return finish(planEvacuation(view, () => true, { brokers, partitions })).moves.map(({ target }) => target[2]);
  };
  assert.deepEqual(receivers(15, 100), [4, 5, 5, 5]);
  assert.deepEqual(receivers(0, 0), [4, 5, 4, 5]);
});

test("another successor frees a move from a full broker, even if that successor has a replica of the partition", () => {
  const view = viewOf([leaving(broker(1), 3), ...[2, 3, 4, 5].map((nodeId) => broker(nodeId))], [[2, 3, 1]]);
  Object.assign(view.topics()[0]?.assignments[0] ?? {}, { move: { target: [2, 3, 4], joining: [], leaving: [] } });
  const replanned = (full: number) =>
    finish(planSuccession(view, (nodeId) => nodeId !== full, node(1))).map(({ target }) => target);
  assert.deepEqual([replanned(5), replanned(4)], [[], [[2, 3, 5]]]);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { partitionOfKey } from "../../../src/base/algorithms/murmur2.ts";
import {
  ancestorsOf,
  descendantsOf,
  type GrownTopic,
  growthInProgress,
  isOpen,
  mergeGrowths,
  routedByOf,
  routeKey,
} from "../../../src/base/topics/growth.ts";

const first = { from: 2, to: 4, fences: [10, 11] };
const second = { from: 4, to: 12, fences: [20, null, 0, 23] };
const growing: GrownTopic = { partitions: 12, growths: [first, second] };
/** Partition 4 was added without order. */
const mixed: GrownTopic = { partitions: 11, growths: [first, { from: 5, to: 10, fences: [1, 2, 3, 4, 5] }] };
const keys = Array.from({ length: 200 }, (_, at) => Buffer.from(`key-${at}`));
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

test("a key stays in its parent until the fence of that parent is recorded", () => {
  for (const key of keys) {
    assert.equal(routeKey(growing, key), partitionOfKey(key, 4) === 1 ? 1 : partitionOfKey(key, 12));
    assert.equal(routeKey(mixed, key), partitionOfKey(key, 11));
    assert.equal(routeKey({ partitions: 3 }, key), partitionOfKey(key, 3));
  }
});

test("the divisor of a partition leads each of its keys there", () => {
  for (const topic of [growing, mixed, { partitions: 3 }])
    for (const key of keys) {
      const partition = routeKey(topic, key);
      assert.equal(partitionOfKey(key, routedByOf(topic, partition)), partition);
    }
  assert.deepEqual([routedByOf(growing, 0), routedByOf(growing, 1)], [12, 4]);
});

test("only the children of a parent without a fence are closed", () => {
  assert.deepEqual(
    numbers(12).filter((partition) => !isOpen(growing, partition)),
    [5, 9],
  );
  assert.equal(growthInProgress(growing), second);
  assert.equal(growthInProgress(mixed), undefined);
});

test("the ancestors of a partition reach through all growths, nearest first", () => {
  assert.deepEqual(ancestorsOf(growing, 10), [
    { partition: 2, fence: 0 },
    { partition: 0, fence: 10 },
  ]);
  assert.deepEqual(ancestorsOf(growing, 5), [{ partition: 1, fence: null }]);
  assert.deepEqual(ancestorsOf(growing, 1), []);
  assert.deepEqual([ancestorsOf(mixed, 4), ancestorsOf(mixed, 10)], [[], []]);
});

test("the descendants of a partition are those that name it as an ancestor, with the same fence", () => {
  for (const topic of [growing, mixed])
    for (const ancestor of numbers(topic.partitions)) {
      const expected = numbers(topic.partitions).flatMap((partition) =>
        ancestorsOf(topic, partition)
          .filter((each) => each.partition === ancestor)
          .map(({ fence }) => ({ partition, fence })),
      );
      assert.deepEqual(descendantsOf(topic, ancestor), expected);
    }
});

test("an outdated report neither removes a growth or a fence, nor raises a fence", () => {
  const older = [{ ...first, fences: [null, 15] }];
  for (const merged of [mergeGrowths(older, [first, second]), mergeGrowths([first, second], older)])
    assert.deepEqual(merged, [first, second]);
  assert.equal(mergeGrowths(older, undefined), older);
});

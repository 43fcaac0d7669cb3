import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { BodyDecompressor } from "../../../src/client/compression/body-decompressor.ts";
import {
  type FetchedBatch,
  PartitionSubscription,
  type PartitionSubscriptionParts,
} from "../../../src/client/read/partition-subscription.ts";
import { atOffset, earliest } from "../../../src/client/read/topic-position.ts";
import { toStatus } from "../../../src/wire/status.ts";

test("a new leader ends the pause after refusals, and its own refusal causes the shortest pause", () => {
  let leader = { nodeId: 1, term: 1, address: "one" };
  let nowMs = 0;
  const subscribedAt: string[] = [];
  const parts = {
    options: { retryDelayMsMin: 20, retryDelayMsMax: 1_000 },
    ports: { clock: { monotonicMs: () => nowMs }, random: { below: (bound: number) => bound - 1 } },
    metadata: { cache: { leader: () => leader } },
    connectionTo: (address: string) => ({ address, isOpen: true, subscribe: () => subscribedAt.push(address) }),
    onChange: () => {},
  };
  const subscription = new PartitionSubscription(0, earliest, 10, parts as unknown as PartitionSubscriptionParts);
  const pauseAfterRefusal = (afterMs: number): number => {
    nowMs += afterMs;
    subscription.subscribe(nowMs);
    subscription.onEnd(
      { subscriptionId: 0, error: toStatus(new QuireError("NOT_READY", "refused")), leader: null },
      leader.address,
    );
    return subscription.subscribe(nowMs) - nowMs;
  };
  assert.deepEqual([0, 20, 40].map(pauseAfterRefusal), [20, 40, 80]);
  leader = { nodeId: 2, term: 2, address: "two" };
  assert.equal(pauseAfterRefusal(0), 20);
  assert.deepEqual(subscribedAt, ["one", "one", "one", "two"]);
});

test("a batch that the broker cannot filter arrives as a damaged one, and reading continues after it", () => {
  const received: FetchedBatch[] = [];
  const positions: unknown[] = [];
  const parts = {
    options: {},
    metadata: { cache: { leader: () => ({ nodeId: 1, term: 1, address: "one" }) } },
    connectionTo: (address: string) => ({
      address,
      isOpen: true,
      subscribe: (_: unknown, add: { position: unknown }) => positions.push(add.position),
    }),
    onBatch: (batch: FetchedBatch) => received.push(batch),
    onChange: () => {},
  };
  const subscription = new PartitionSubscription(0, atOffset(4), 10, parts as unknown as PartitionSubscriptionParts);
  subscription.subscribe(0);
  const error = toStatus(new QuireError("CORRUPT_BATCH", "not gzip", { details: { offset: 3, nextOffset: 7 } }));
  subscription.onEnd({ subscriptionId: 1, error, leader: null }, "one");
  subscription.subscribe(0);
  const bodies = new BodyDecompressor("orders");
  assert.deepEqual(
    received.map((batch) => [batch.from, batch.to, String(bodies.body(batch, undefined))]),
    [[4, 7, "QuireError: not gzip"]],
  );
  assert.deepEqual(positions, [atOffset(4), atOffset(7)]);
});

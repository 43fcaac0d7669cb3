import assert from "node:assert/strict";
import { test } from "node:test";
import { Subscription, type SubscriptionHost } from "../../src/api/subscription.ts";
import { offset, term } from "../../src/base/ids.ts";
import type { FetchResult, PartitionReader } from "../../src/core/broker/data-plane-port.ts";
import { settle } from "../support/fake-clock.ts";

/**
 * A subscription whose reads end when the test calls `endRead`, and its calls of the stream and the reader in their
 * order.
 */
function subscribed() {
  const calls: string[] = [];
  let endRead: () => void = () => {};
  const reader: PartitionReader = {
    position: offset(0),
    next: () =>
      new Promise<FetchResult | undefined>((resolve) => {
        endRead = () => resolve(undefined);
      }),
    seek: (to) => calls.push(`seek ${to}`),
    onReady: () => {},
    close: () => calls.push("close"),
  };
  const host: SubscriptionHost = {
    dataPlane: {
      listOffset: async (_, position) => ({
        offset: position.kind === "offset" ? position.offset : offset(0),
        timestampMs: undefined,
        term: term(1),
      }),
      reader: () => reader,
    },
    started: (_, at) => calls.push(`started ${at}`),
    runnable: () => calls.push("runnable"),
    ended: (_, error) => calls.push(`ended ${error?.reason ?? "without error"}`),
  };
  return {
    subscription: new Subscription(host, 1, { topic: "orders", partition: 0 }),
    host,
    calls,
    endRead: () => endRead(),
  };
}

test("a seek waits for the read in progress, whose batches are sent before the Started", async () => {
  const { subscription, calls, endRead } = subscribed();
  await subscription.seek({ kind: "earliest" });
  const reading = subscription.read(1, () => calls.push("batches"));
  const seeking = subscription.seek({ kind: "offset", offset: offset(5) });
  await settle();
  assert.equal(subscription.readable, false, "no new read while a seek waits");
  endRead();
  await Promise.all([reading, seeking]);
  assert.deepEqual(calls, ["started 0", "runnable", "batches", "seek 5", "started 5", "runnable"]);
});

test("steps run one after the other, and none runs after the end", async () => {
  const { subscription, calls } = subscribed();
  const steps = [
    subscription.seek({ kind: "earliest" }),
    subscription.remove(),
    subscription.seek({ kind: "offset", offset: offset(5) }),
  ];
  await Promise.all(steps);
  assert.deepEqual(calls, ["started 0", "close", "ended without error"]);
  assert.equal(subscription.readable, false);
});

test("the end of a subscription cancels its search by time", async (t) => {
  const { subscription, host } = subscribed();
  const search = t.mock.method(host.dataPlane, "listOffset", () => new Promise<never>(() => {}));
  void subscription.seek({ kind: "timestamp", timestampMs: 0 });
  await settle();
  const signal = search.mock.calls[0]?.arguments[2];
  assert.equal(signal?.aborted, false);
  subscription.close();
  assert.equal(signal?.aborted, true);
});

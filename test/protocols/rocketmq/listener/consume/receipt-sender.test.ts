import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type AddressedReceipt,
  ReceiptSender,
} from "../../../../../src/protocols/rocketmq/listener/consume/receipt-sender.ts";
import { ROUND_MS_MAX, ROUND_WRITES_MIN } from "../../../../../src/server/routing/streams/write/topic-rounds.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

/** Group 1 has this many acknowledgements in flight. */
async function withReceiptsInFlight(receipts: number) {
  const clock = new FakeClock();
  const calls: { readonly offsets: readonly number[]; answer(): void }[] = [];
  const each = (requests: readonly AddressedReceipt[]) =>
    new Promise((resolve) =>
      calls.push({
        offsets: requests.flatMap(({ offsets }) => offsets),
        answer: () => resolve(requests.map(() => [])),
      }),
    );
  const view = { partition: () => undefined };
  const sender = new ReceiptSender({ clock, view, queueCalls: { partitions: { each } } } as never);
  const send = (offset: number, { group = 1, sharesRounds = true } = {}) =>
    void sender.send(
      { topic: "t", group, partition: 0, leaseId: 1, offsets: [offset], outcome: "done" },
      { sharesRounds },
    );
  /** Returns the offsets of each new request. */
  const sent = async (): Promise<unknown[]> => {
    await settle();
    return calls.splice(0).map(({ offsets }) => offsets);
  };
  for (let offset = 0; offset < receipts; offset++) send(offset);
  await settle();
  return { clock, send, sent, first: calls.pop() ?? assert.fail() };
}

test("the acknowledgements of a busy group share the request after the one in flight", async () => {
  const { send, sent, first } = await withReceiptsInFlight(ROUND_WRITES_MIN);
  for (const offset of [100, 101]) {
    send(offset);
    assert.deepEqual(await sent(), []);
  }
  first.answer();
  await settle();
  assert.deepEqual(await sent(), [[100, 101]]);
});

test("an acknowledgement of a quiet group waits for no other", async () => {
  const { send, sent } = await withReceiptsInFlight(ROUND_WRITES_MIN - 1);
  send(100);
  assert.deepEqual(await sent(), [[100]]);
});

test("a busy group delays neither another group nor an urgent receipt, which takes the earlier ones along", async () => {
  const { send, sent, first } = await withReceiptsInFlight(ROUND_WRITES_MIN);
  send(100);
  send(200, { group: 2 });
  assert.deepEqual(await sent(), [[200]]);
  send(101, { sharesRounds: false });
  assert.deepEqual(await sent(), [[100, 101]]);
  first.answer();
  await settle();
  assert.deepEqual(await sent(), []);
});

test("a stalled leader delays the acknowledgements of its group briefly", async () => {
  const { clock, send, sent } = await withReceiptsInFlight(ROUND_WRITES_MIN);
  send(100);
  await settle();
  clock.advance(ROUND_MS_MAX);
  assert.deepEqual(await sent(), [[100]]);
});

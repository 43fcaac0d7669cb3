import assert from "node:assert/strict";
import { test } from "node:test";
import type { ChannelPort } from "../../../../../src/protocols/amqp/listener/channel/channel-port.ts";
import { Transaction } from "../../../../../src/protocols/amqp/listener/channel/transaction.ts";
import type { AmqpQueue } from "../../../../../src/protocols/amqp/service/amqp-queue.ts";
import { messageTo } from "../../support/specs.ts";

test("the headers in a transaction count with their memory, not with their size on the wire", () => {
  const amqp = { transactions: { reserve() {} }, topology: { isCurrent: () => true } };
  const transaction = new Transaction({ routing: { amqp } } as unknown as ChannelPort);
  const routed = {
    message: messageTo("x", "", { list: Array(100_000).fill(null) }),
    queues: [{} as AmqpQueue],
    delayed: new Set<AmqpQueue>(),
  };
  const addTen = (): void => {
    for (let count = 0; count < 10; count++) transaction.add(routed, false);
  };
  assert.throws(addTen, /commit more often/);
});

import type { HalfMessage } from "../../../../src/protocols/rocketmq/state/half-messages-port.ts";
import { batchOf } from "../../../support/batches.ts";

const record = batchOf(["body"]).body.toString("base64");

/** Returns a message of partition 0. */
export const halfMessage = (number: number, changes: Partial<HalfMessage> = {}): HalfMessage => ({
  transactionId: `0-${number.toString(16).padStart(32, "0")}`,
  messageId: `m${number}`,
  user: "shop",
  clientId: "sender",
  sentTo: "orders",
  storedMs: 0,
  state: "undecided",
  checks: 0,
  checksMax: 2,
  checkIntervalMs: 10_000,
  dueMs: 5_000,
  record,
  ...changes,
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { publishPacket } from "../support/raw-client.ts";
import { Inbox } from "./inbox.ts";
import { MessageLedger } from "./message-ledger.ts";

const complain = (invariant: string): never => assert.fail(invariant);

/**
 * `a` and `b` precede the subscription, and `c` and `d` follow it. `w` is the will of an earlier connection. Capitals
 * arrive as retained messages.
 */
function afterDeliveries(letters: string): MessageLedger {
  const ledger = new MessageLedger(complain);
  const publish = (payload: string): void => {
    const isWill = payload === "w";
    ledger.publish({ name: "n", payload, qos: 2, retain: !isWill, connection: isWill ? 1 : 2, isWill }).acknowledgedAt =
      ledger.now();
  };
  for (const payload of "wab") publish(payload);
  const subscription = ledger.subscribe("device", 2);
  subscription.grantedAt = ledger.now();
  for (const payload of "cd") publish(payload);
  for (const letter of letters)
    ledger.deliver(subscription, { name: "n", payload: letter.toLowerCase(), qos: 2, retain: letter < "a" });
  return ledger;
}

test("the ledger accepts correct deliveries, and names a missing one", () => {
  assert.deepEqual(afterDeliveries("Bwcd").missing(), []);
  assert.deepEqual(afterDeliveries("Bc").missing(), ["device lacks d"]);
});

test("the ledger finds each wrong delivery", () => {
  const wrong = {
    x: /its name/,
    cc: /at most once/,
    d: /in order/,
    b: /before SUBSCRIBE/,
    cw: /a will precedes/,
    A: /newest/,
    BB: /message once/,
    cB: /precede the live/,
    Cc: /are newer/,
    W: /the flag/,
  };
  for (const [letters, invariant] of Object.entries(wrong)) assert.throws(() => afterDeliveries(letters), invariant);
});

test("the inbox finds each wrong packet", () => {
  const publish = (inbox: Inbox, payload: string, messageId: number, dup = true): boolean =>
    inbox.publish(publishPacket("n", payload, { qos: 2, messageId, dup }), false);
  const resumed = (): Inbox => {
    const inbox = new Inbox({ receiveMax: 1, isShared: false }, complain);
    inbox.connected(false);
    publish(inbox, "a", 1, false);
    inbox.answered("pubrec", 1);
    inbox.connected(true);
    return inbox;
  };
  const [full, released] = [resumed(), resumed()];
  assert.equal(publish(full, "a", 1), false);
  released.release(1);
  assert.throws(() => publish(full, "b", 2), /Receive Maximum/);
  assert.throws(() => publish(released, "a", 1), /follows its PUBREL/);
  assert.throws(() => publish(resumed(), "a", 2), /same packet id/);
  assert.throws(() => publish(resumed(), "b", 1), /keeps its message/);
  assert.throws(() => publish(resumed(), "a", 1, false), /with DUP/);
  assert.throws(() => resumed().release(2), /follows PUBREC/);
});

test("a retained value is owed until a retained message with QoS 0 may have replaced it", () => {
  const ledger = new MessageLedger(() => assert.fail());
  const common = { name: "n", connection: 1, isWill: false };
  ledger.publish({ ...common, payload: "a", qos: 1, retain: true }).acknowledgedAt = ledger.now();
  ledger.subscribe("s", 2).grantedAt = ledger.now();
  ledger.publish({ ...common, payload: "b", qos: 0, retain: false });
  assert.deepEqual(ledger.missing(), ["s lacks a"]);
  ledger.publish({ ...common, payload: "c", qos: 0, retain: true });
  assert.deepEqual(ledger.missing(), []);
});

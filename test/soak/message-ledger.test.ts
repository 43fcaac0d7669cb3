import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageLedger, WINDOW } from "./message-ledger.ts";

function setUp({ isOrdered = true } = {}) {
  const problems: string[] = [];
  const ledger = new MessageLedger({ name: "a", isOrdered, bodyBytes: 20, onProblem: (text) => problems.push(text) });
  const send = (): string => {
    const { number, body } = ledger.add();
    ledger.acknowledge(number);
    return body;
  };
  return { ledger, problems, send };
}

test("an acknowledged message that never arrives is lost, and a failed one is not", () => {
  const { ledger, problems, send } = setUp();
  ledger.add();
  ledger.receive({ body: send() });
  send();
  assert.equal(ledger.oldestMissing, 2);
  ledger.reportMissing();
  assert.deepEqual(problems, ["a: message 2 is lost"]);
});

test("a message may arrive before its acknowledgement", () => {
  const { ledger } = setUp();
  const { number, body } = ledger.add();
  ledger.receive({ body });
  ledger.acknowledge(number);
  assert.equal(ledger.oldestMissing, undefined);
});

test("a repetition must come from the same position, or be marked", () => {
  const { ledger, problems, send } = setUp();
  const [logged, queued] = [send(), send()];
  assert.equal(ledger.receive({ body: logged, position: "0" }), false);
  assert.equal(ledger.receive({ body: logged, position: "0" }), true);
  ledger.receive({ body: queued });
  ledger.receive({ body: queued, isRedelivery: true });
  assert.deepEqual(problems, []);
  ledger.receive({ body: logged, position: "7" });
  ledger.receive({ body: queued });
  assert.deepEqual(problems, ["a: message 0 is duplicated", "a: message 1 is duplicated"]);
});

test("the acknowledged messages of a key keep their order where the protocol promises it", () => {
  for (const isOrdered of [true, false]) {
    const { ledger, problems, send } = setUp({ isOrdered });
    const bodies = [send(), ledger.add().body, send(), send(), send()];
    for (const body of bodies.toReversed()) ledger.receive({ body });
    assert.deepEqual(problems, isOrdered ? ["a: message 0 arrived after message 3"] : []);
  }
});

test("changed and invented messages are problems, and those of other ledgers are not", () => {
  const { ledger, problems, send } = setUp();
  for (const body of [`${send()}x`, "a 9 ", "b 0 "]) ledger.receive({ body });
  assert.deepEqual(problems, ["a: message 0 has changed", "a: message 9 was never sent"]);
});

test("a message that leaves the window is reported if it is missing, or if it arrives again", () => {
  const { ledger, problems, send } = setUp();
  const first = send();
  ledger.receive({ body: first });
  send();
  for (let count = 0; count < WINDOW; count++) ledger.receive({ body: send() });
  ledger.receive({ body: first });
  assert.deepEqual(problems, ["a: message 1 is lost", "a: message 0 arrived more than 10000 messages late"]);
});

test("a second receiver must get every acknowledged message again, in order", () => {
  const { ledger, problems, send } = setUp({ isOrdered: false });
  const bodies = Array.from({ length: 5 }, send);
  ledger.add();
  for (const body of bodies) ledger.receive({ body });
  const again = ledger.again({ isOrdered: true, onProblem: (text) => problems.push(text) });
  for (const at of [3, 0, 1, 2]) again.receive({ body: bodies[at] ?? "" });
  again.reportMissing();
  assert.deepEqual(problems, ["a: message 0 arrived after message 3", "a: message 4 is lost"]);
});

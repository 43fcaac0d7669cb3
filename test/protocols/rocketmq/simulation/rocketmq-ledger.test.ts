import assert from "node:assert/strict";
import { test } from "node:test";
import type { Delivery, GroupRules, Sent } from "./rocketmq-history.ts";
import { RocketmqLedger } from "./rocketmq-ledger.ts";

const group: GroupRules = { name: "G", isFifo: true, attemptsMax: 3, wants: ({ tag }) => tag === "A" };

/** Each step of a history takes a millisecond. */
function stage() {
  let nowMs = 0;
  const complaints = new Set<string>();
  const ledger = new RocketmqLedger({
    groups: [group],
    now: () => ++nowMs,
    slackMs: 0,
    complain: (invariant) => void complaints.add(invariant),
  });
  const send = (traits: Partial<Sent> = {}): Sent => {
    const sent = { id: `M${nowMs}`, tag: "A", sentMs: ++nowMs, storedMs: ++nowMs, ...traits };
    ledger.sent.set(sent.id, sent);
    return sent;
  };
  const deliver = (sent: Sent, attempt = 1, traits: Partial<Delivery> = {}): Delivery => {
    const delivery = {
      group,
      sent,
      attempt,
      handle: `h${attempt}`,
      askedMs: ++nowMs,
      receivedMs: ++nowMs,
      invisibleUntilMs: 0,
      ...traits,
    };
    ledger.logged(sent, sent.id);
    ledger.delivered(delivery);
    return delivery;
  };
  const ack = (delivery: Delivery): Sent => {
    ledger.ending(delivery, "ack")("ok");
    return delivery.sent;
  };
  return { ledger, complaints, send, deliver, ack };
}

const HIDDEN = { invisibleUntilMs: 100 };
const KEYED = { messageGroup: "k" };

const BREACHES: readonly (readonly [invariant: string, history: (steps: ReturnType<typeof stage>) => unknown])[] = [
  ["each message was sent", ({ ledger, send }) => ledger.identify(send().id, Buffer.from("other"))],
  ["a message is in the log once", ({ ledger, send, deliver }) => ledger.logged(deliver(send()).sent, "elsewhere")],
  ["only a committed half message is in the log", ({ send, deliver }) => deliver(send({ isHalf: true }))],
  ["a group gets only what its filter matches", ({ send, deliver }) => deliver(send({ tag: "B" }))],
  ["attempts stay within the group's limit", ({ send, deliver }) => deliver(send(), 4)],
  ["no delayed message is early", ({ send, deliver }) => deliver(send({ dueMs: 100 }))],
  ["no recalled message is delivered", ({ send, deliver }) => deliver(send({ recalledMs: 2 }))],
  ["an acknowledged message does not return", ({ send, deliver, ack }) => deliver(ack(deliver(send())), 2)],
  ["a message stays invisible for its time", ({ send, deliver }) => deliver(deliver(send(), 1, HIDDEN).sent, 2)],
  ["a message can be recalled until it is due", ({ ledger, send }) => ledger.recallRefused(send({ dueMs: 100 }))],
  ["attempts rise", ({ send, deliver }) => deliver(deliver(send()).sent)],
  [
    "a handle works during its invisible time",
    ({ ledger, send, deliver }) => ledger.ending(deliver(send(), 1, HIDDEN), "ack")("invalid"),
  ],
  [
    "a dead letter was forwarded or has failed every attempt",
    ({ ledger, send }) => ledger.deadLettered(group, send(), 2),
  ],
  [
    "a message group keeps its order",
    ({ send, deliver }) => [send(KEYED), send(KEYED)].reverse().map((sent) => deliver(sent)),
  ],
  ["no message is lost", ({ ledger, send }) => [send(), ledger.checkAtEnd()]],
  ["each orphan is checked", ({ ledger, send }) => [send({ isHalf: true }), ledger.checkAtEnd()]],
  [
    "a message is acknowledged or becomes a dead letter",
    ({ ledger, send, deliver }) => [deliver(send()), ledger.checkAtEnd()],
  ],
];

for (const [invariant, history] of BREACHES)
  test(`the ledger notices a breach of "${invariant}"`, () => {
    const steps = stage();
    history(steps);
    assert.deepEqual([...steps.complaints], [invariant]);
  });

test("an unanswered change may overtake a later one", () => {
  const { ledger, complaints, send, deliver, ack } = stage();
  const first = deliver(send(), 1, HIDDEN);
  ledger.changing(first, 0)("unknown");
  ledger.changing(first, 100)("ok");
  ack(deliver(first.sent, 2));
  ledger.checkAtEnd();
  assert.deepEqual([...complaints], []);
});

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { QuireError } from "../../../../src/base/errors.ts";
import { term } from "../../../../src/base/ids.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { decodeHalfPage } from "../../../../src/protocols/rocketmq/state/half-captures.ts";
import {
  type HalfMessage,
  type HalfOutcome,
  halfLimits,
} from "../../../../src/protocols/rocketmq/state/half-messages-port.ts";
import { HalfState } from "../../../../src/protocols/rocketmq/state/half-state.ts";
import { LocalHalfMessages } from "../../../../src/protocols/rocketmq/state/local-half-messages.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { createLocalBroker } from "../../../support/local-broker.ts";
import { halfMessage } from "../support/half-message.ts";

const AT = { topic: "orders", partition: 0 };

function setUp(context: TestContext) {
  const clock = new FakeClock(1);
  const { view, lead, dataPlane } = createLocalBroker(context, { clock });
  const half = dataPlane.parts.add(new LocalHalfMessages(dataPlane.services));
  view.addTopic("orders", 2);
  const asked: string[] = [];
  half.ask = async (_at, messages) => {
    asked.push(...messages.map(({ messageId }) => messageId));
    return messages.length;
  };
  const store = (number: number, changes?: Partial<HalfMessage>) =>
    half.at(AT).store(halfMessage(number, { storedMs: clock.wallMs(), ...changes }));
  const decide = (number: number, outcome: HalfOutcome, user?: string) =>
    half.at(AT).decide({ transactionId: halfMessage(number).transactionId, outcome, user });
  const pass = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) await setImmediate(clock.advance(1_000));
  };
  return { clock, half, replica: lead("orders", 0), lead, asked, store, decide, pass };
}

test("of concurrent decisions only the first is written, even after its caller has timed out", async (context) => {
  const { replica, store, decide, pass } = setUp(context);
  await store(1);
  replica.commitsAtOnce = false;
  await Promise.all([assert.rejects(decide(1, "committed"), { reason: "WRITE_OUTCOME_UNKNOWN" }), pass(11)]);
  const later = [decide(1, "committed"), assert.rejects(decide(1, "discarded"), { reason: "HALF_MESSAGE_DECIDED" })];
  replica.commitAll();
  await Promise.all(later);
  assert.equal(replica.highWatermark, 1);
});

test("a leader decides nothing before it has applied the earlier terms, or after its own", async (context) => {
  const { half, replica, store } = setUp(context);
  await store(1);
  const former = half.at(AT);
  Object.assign(replica, { term: term(5), serving: false });
  assert.throws(() => half.at(AT), { reason: "NOT_READY" });
  await assert.rejects(former.decide({ ...halfMessage(1), outcome: "committed" }), { reason: "NOT_READY" });
});

test("only a confirmed leader says that a message is unknown", async (context) => {
  const { replica, decide } = setUp(context);
  await assert.rejects(decide(1, "committed"), { reason: "HALF_MESSAGE_NOT_FOUND" });
  replica.readIndexFails = new QuireError("LEADER_UNKNOWN", "replaced");
  await assert.rejects(decide(1, "committed"), { reason: "LEADER_UNKNOWN" });
});

test("another user decides only messages that were sent without a login", async (context) => {
  const { store, decide } = setUp(context);
  await Promise.all([store(1), store(2, { user: "" })]);
  for (const user of ["other", ""]) await assert.rejects(decide(1, "discarded", user), { reason: "PERMISSION_DENIED" });
  await Promise.all([decide(1, "committed", "shop"), decide(2, "committed", "other")]);
});

test("an outcome absorbs repeated sends until it is forgotten, and then a delayed send is refused", async (context) => {
  const { half, replica, store, decide, pass } = setUp(context);
  await store(1);
  await decide(1, "committed");
  await pass(halfLimits.rememberedMs / 1_000);
  await store(1);
  await decide(1, "committed");
  await pass(10);
  await assert.rejects(store(1, { storedMs: 1 }), { reason: "DEADLINE" });
  assert.deepEqual([replica.highWatermark, half.at(AT).state.isEmpty], [1, true]);
});

test("a message is dead one interval after its last check, and an operator can still commit it", async (context) => {
  const { half, replica, asked, store, decide, pass } = setUp(context);
  const counts = () => half.report().flatMap(({ undecided, dead, oldestAgeMs }) => [undecided, dead, oldestAgeMs]);
  await store(1);
  await pass(24);
  assert.deepEqual(counts(), [1, 0, 24_000]);
  await pass(60);
  assert.deepEqual(asked, ["m1", "m1"]);
  assert.deepEqual(counts(), [0, 1, 0]);
  await decide(1, "committed");
  assert.deepEqual([replica.highWatermark, counts()], [1, []]);
});

test("a snapshot has messages, checks, outcomes and restored pages", async (context) => {
  const { half, replica, store, decide, pass } = setUp(context);
  await Promise.all([store(1), store(2), half.at(AT).restore(0, [halfMessage(3)])]);
  await Promise.all([decide(1, "committed"), decide(2, "discarded"), pass(6)]);
  const copy = new PartitionState(installedModules);
  copy.restore(replica.machine.snapshot());
  assert.deepEqual(copy.find(HalfState), half.at(AT).state);
});

test("a partition counts proposed messages against its limit, and a full one still takes decisions and repetitions", async (context) => {
  const { half, store, decide } = setUp(context);
  await half.at(AT).restore(
    0,
    Array.from({ length: halfLimits.perPartition - 1 }, (_, at) => halfMessage(at + 10)),
  );
  await Promise.all([store(1), assert.rejects(store(2), /limit of 10000 half messages/)]);
  await store(1);
  await decide(1, "committed");
  await assert.rejects(store(2, { record: "A".repeat(15 * MIB) }), /orders\/0 has reached its limit of \d+ bytes/);
  await store(2);
});

test("a partition that is full of outcomes forgets them after a minute, and no sooner", async (context) => {
  const { half, store, pass } = setUp(context);
  const { outcomes } = half.at(AT).state;
  for (let at = 0; at < halfLimits.outcomesPerPartition; at++) outcomes.set(String(at), ["committed", 1]);
  await pass(60);
  await assert.rejects(store(1), /half messages in a minute/);
  await pass(10);
  await store(1);
});

test("the replicas of a broker share a limit, also those that follow", async (context) => {
  const { lead, store, pass } = setUp(context);
  const follower = lead("orders", 1);
  follower.stepDown(null);
  follower.machine.stateOf(HalfState).messageBytes = halfLimits.bytesPerBroker - 400;
  await store(1);
  await assert.rejects(store(2), /broker 1 has reached its limit/);
  follower.machine.stateOf(HalfState).clear();
  await pass(1);
  await store(2);
});

test("a restore refuses a page that is invalid or out of order", async (context) => {
  const changes = [
    { record: "/w==" },
    { record: "" },
    { user: 1 },
    { dueMs: -1 },
    { state: "x" },
    { transactionId: `1-${"0".repeat(32)}` },
  ];
  for (const page of [{}, [null], ...changes.map((change) => [{ ...halfMessage(1), ...change }])]) {
    assert.throws(() => decodeHalfPage(Buffer.from(JSON.stringify(page)), 0, recordCodec), { reason: "INVALID_FIELD" });
  }
  await assert.rejects(setUp(context).half.at(AT).restore(1, []), { reason: "PRECONDITION_FAILED" });
});

test("a message that a wrong clock has dated in the future is checked after its usual delay", async (context) => {
  const { clock, asked, store, pass } = setUp(context);
  const storedMs = clock.wallMs() + 9 * 86_400_000;
  await store(1, { storedMs, dueMs: storedMs + 10_000 });
  await pass(9);
  assert.deepEqual(asked, []);
  await pass(4);
  assert.deepEqual(asked, [halfMessage(1).messageId]);
});

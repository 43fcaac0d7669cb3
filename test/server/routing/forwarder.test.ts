import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../src/base/call-context.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { NoAnswerError } from "../../../src/base/no-answer-error.ts";
import type { TopicPartition } from "../../../src/core/cluster/view.ts";
import { Forwarder } from "../../../src/server/routing/forwarder.ts";
import type { ConnectBroker, RemoteBroker } from "../../../src/server/routing/remote-broker.ts";
import { TopicLookup } from "../../../src/server/routing/topic-lookup.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { FakeView } from "../../support/fake-view.ts";

/**
 * Broker 1 gets a request for eight partitions. It leads partitions 0 and 1, broker 2 leads 2 to 5, and broker 3 leads
 * 6 and 7.
 */
function asked({
  forwarded = false,
  itemsPerCall = 3,
  writes = true,
  signal = new AbortController().signal,
  leaderWaitMsMax = 1_000,
} = {}) {
  const view = new FakeView(1);
  const clock = new FakeClock();
  view.addTopic("orders", 8);
  const items = Array.from({ length: 8 }, (_, partition) => ({ topic: "orders", partition }));
  for (const [i, at] of items.entries()) view.setLeader(at, i < 2 ? 1 : i < 6 ? 2 : 3, 1);
  const connect: ConnectBroker = () => ({}) as RemoteBroker;
  const forwarder = new Forwarder({
    view,
    clock,
    connect,
    topicLookup: new TopicLookup({ view, clock, connect }),
    leaderWaitMsMax,
  });
  const calls: number[][] = [];
  const run = (there: (asked: readonly TopicPartition[]) => Promise<readonly (string | QuireError)[]>) =>
    forwarder.runEach<TopicPartition, string>(
      { ...ownCall(() => 10_000, signal), forwarded },
      {
        items,
        itemsPerCall,
        writes,
        local: async (at) => {
          if (view.leader(view.partition(at)?.replicaSetId as never)?.nodeId === 1) return `here ${at.partition}`;
          throw new QuireError("NOT_LEADER", "not here");
        },
        remote: (_broker, some) => {
          calls.push(some.map(({ partition }) => partition));
          return there(some);
        },
      },
    );
  return { view, clock, calls, run };
}

const answerAll = async (some: readonly TopicPartition[]): Promise<string[]> =>
  some.map(({ partition }) => `there ${partition}`);

test("items with the same leader share calls, and the outcomes keep the order of the items", async () => {
  const { run, calls } = asked();
  const outcomes = await run(answerAll);
  assert.deepEqual(outcomes, ["here 0", "here 1", ...[2, 3, 4, 5, 6, 7].map((at) => `there ${at}`)]);
  assert.deepEqual(calls, [[2, 3, 4], [5], [6, 7]]);
});

test("a forwarded request is not forwarded again", async () => {
  const { run, calls } = asked({ forwarded: true });
  const outcomes = await run(answerAll);
  assert.deepEqual(calls, []);
  assert.equal(
    outcomes.filter((outcome) => outcome instanceof QuireError && outcome.reason === "NOT_LEADER").length,
    6,
  );
});

test("only a refused item is sent again, to the new leader", async () => {
  const { run, calls, view, clock } = asked({ itemsPerCall: 10 });
  const outcomes = run(async (some) =>
    some.map(({ partition }) =>
      partition === 3 && calls.length < 3 ? new QuireError("NOT_LEADER", "moved") : `there ${partition}`,
    ),
  );
  await settle();
  view.setLeader({ topic: "orders", partition: 3 }, 3, 2);
  await settle();
  clock.advance(20);
  assert.equal((await outcomes)[3], "there 3");
  assert.deepEqual(calls, [[2, 3, 4, 5], [6, 7], [3]]);
});

test("a write is not tried again once its caller has given up", async () => {
  const abort = new AbortController();
  const { run, calls } = asked({ itemsPerCall: 10, signal: abort.signal });
  const outcomes = run(async (some) => some.map(() => new QuireError("NOT_LEADER", "moved")));
  await settle();
  abort.abort();
  assert.equal(((await outcomes)[7] as QuireError).reason, "NOT_LEADER");
  assert.deepEqual(calls, [
    [2, 3, 4, 5],
    [6, 7],
  ]);
});

test("a write whose answer is lost has an unknown outcome, and is not sent again", async () => {
  const { run, calls } = asked();
  const outcomes = await run(async (some) => {
    if (some.length === 2) throw new NoAnswerError(new QuireError("DEADLINE", "too late"), true);
    return answerAll(some);
  });
  assert.equal(outcomes[5], "there 5");
  for (const at of [6, 7]) assert.equal((outcomes[at] as QuireError).reason, "WRITE_OUTCOME_UNKNOWN");
  assert.equal(calls.length, 3);
});

for (const writes of [false, true]) {
  test(`a ${writes ? "write ends as unknown" : "read is repeated"} when its leader is replaced and does not answer`, async () => {
    const { view, clock, run, calls } = asked({ itemsPerCall: 10, writes, leaderWaitMsMax: 8_000 });
    const outcomes = run((some) => (calls.length === 2 ? new Promise(() => {}) : answerAll(some)));
    await settle();
    clock.advance(5_000);
    await settle();
    assert.equal(calls.length, 2, "time alone does not end the call");

    for (const partition of [6, 7]) view.setLeader({ topic: "orders", partition }, 2, 2);
    for (let step = 0; step < 10; step++) {
      clock.advance(100);
      await settle();
    }

    const last = (await outcomes)[7];
    assert.equal(last instanceof QuireError ? last.reason : last, writes ? "WRITE_OUTCOME_UNKNOWN" : "there 7");
    assert.equal(calls.length, writes ? 2 : 3);
  });
}

test("an item that a broker leaves out of its answer fails", async () => {
  const outcomes = await asked().run(async (some) => (await answerAll(some)).slice(0, 1));
  assert.equal((outcomes[7] as QuireError).reason, "INTERNAL");
});

/**
 * Broker 1 still shows a deleted topic. Its leader, broker 2, has applied the deletion. The controller, broker 3, knows
 * the topic's successor, if there is one.
 */
function askedAfterDeletion({ isCreatedAgain }: { readonly isCreatedAgain: boolean }) {
  const [view, clock] = [new FakeView(1), new FakeClock()];
  const at = { topic: "orders", partition: 0 };
  view.addTopic("orders", 1);
  view.setLeader(at, 2, 1);
  view.controller = nodeId(3);
  const deletedId = view.topic("orders")?.topicId;
  const topics = async () => {
    if (!isCreatedAgain) return [];
    view.removeTopic("orders");
    view.addTopic("orders", 1, { topicId: "successor" });
    return view.topics();
  };
  const connect: ConnectBroker = () => ({ topics }) as unknown as RemoteBroker;
  const forwarder = new Forwarder({
    view,
    clock,
    connect,
    topicLookup: new TopicLookup({ view, clock, connect }),
    leaderWaitMsMax: 1_000,
  });
  const context = ownCall(() => 10_000, new AbortController().signal);
  const local = async () =>
    view.topic("orders")?.topicId === deletedId ? Promise.reject(new QuireError("NOT_LEADER", "not here")) : "written";
  const missing = new QuireError("TOPIC_NOT_FOUND", "deleted");
  const outcome = async (answer: Promise<string | QuireError | undefined>) => {
    const settled = answer.catch((error: QuireError) => error);
    await settle();
    clock.advance(10);
    const value = await settled;
    return value instanceof QuireError ? value.reason : value;
  };
  return {
    run: () => outcome(forwarder.run(context, { to: at, writes: true, local, remote: () => Promise.reject(missing) })),
    runEach: () =>
      outcome(
        forwarder
          .runEach(context, { items: [at], itemsPerCall: 1, writes: true, local, remote: async () => [missing] })
          .then(([first]) => first),
      ),
  };
}

for (const method of ["run", "runEach"] as const) {
  test(`${method} does not take the word of a deleted topic's leader that the topic is missing`, async () => {
    assert.equal(await askedAfterDeletion({ isCreatedAgain: true })[method](), "written");
    assert.equal(await askedAfterDeletion({ isCreatedAgain: false })[method](), "TOPIC_NOT_FOUND");
  });
}

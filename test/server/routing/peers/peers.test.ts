import assert from "node:assert/strict";
import { test } from "node:test";
import { createMethodTable } from "../../../../src/api/method-table.ts";
import { InvariantError } from "../../../../src/base/assert.ts";
import { type CallContext, ownCall } from "../../../../src/base/call-context.ts";
import { QuireError, toQuireError } from "../../../../src/base/errors.ts";
import { nodeId } from "../../../../src/base/ids.ts";
import { onTopic } from "../../../../src/server/routing/needs.ts";
import { Lines } from "../../../../src/server/routing/peers/lines.ts";
import type { PeerCall } from "../../../../src/server/routing/peers/peer-call.ts";
import { Peers } from "../../../../src/server/routing/peers/peers.ts";
import type { Routing } from "../../../../src/server/routing/routing.ts";
import { startTestCluster } from "../../../../src/testing/start-test-cluster.ts";
import { operationsPeerService, queuePeerService, transactionPeerService } from "../../../../src/wire/services.ts";
import { Scenario } from "../../../simulation/scenarios/scenario.ts";

type Row = PeerCall<{ readonly topic: string }, string>;

const NEWS = { topic: "news" };
const call = ownCall(() => 20_000);
const as = (principal: string): CallContext => ({ ...call, caller: { principal, address: "client:1" } });

/**
 * Defines a new kind on all brokers. `ask` sends it from a broker that is not the controller. `answered` lists the
 * brokers that have run it as controller.
 */
function defineGreeting(
  scenario: Scenario,
  changes: Partial<Row> = {},
  whileAnswering: () => Promise<void> | undefined = () => undefined,
) {
  const controller = scenario.controller ?? assert.fail();
  const answered: number[] = [];
  const define = ({ peers, view, queuesAdmin }: Routing) =>
    peers.define({
      kind: "greet",
      to: "controller",
      writes: true,
      needs: ({ topic }) => [onTopic("alter", topic)],
      async answer({ topic }) {
        queuesAdmin.controllerLeadership();
        answered.push(view.self);
        if (answered.length === 1) await whileAnswering();
        return `broker ${view.self} greets ${topic}`;
      },
      ...changes,
    } satisfies Row);
  const [ask] = scenario.brokers
    .filter((broker) => broker !== controller)
    .map(({ routing }) => define(routing ?? assert.fail()));
  define(controller.routing ?? assert.fail());
  return { ask: ask ?? assert.fail(), answered, controller: controller.routing?.view.self ?? assert.fail() };
}

/** The controller dies after a request has had its effect. */
const dying = (scenario: Scenario) => (): Promise<void> => {
  const { process } = scenario.controller ?? assert.fail();
  scenario.world.after(1, "script", () => process?.die());
  return new Promise(() => {});
};

test("a new kind needs only its row to reach the controller from another broker", () =>
  Scenario.run(async (scenario) => {
    const { ask, answered, controller } = defineGreeting(scenario);
    assert.equal(await ask(NEWS, call), `broker ${controller} greets news`);
    assert.deepEqual(answered, [controller]);
  }));

test("the receiver refuses a request whose user lacks a permission of the row", async (t) => {
  // Scenarios have no logins. Each broker defines its requests when it starts, which reveals its `Peers`.
  const defined = t.mock.method(Peers.prototype, "define");
  const cluster = await startTestCluster({
    brokers: 2,
    settings: { "auth.mode": "optional", "auth.administrators": "root" },
  });
  t.after(() => cluster.stop());
  const brokers = [...new Set(defined.mock.calls.map((each) => each.this as Peers))];
  const answered: number[] = [];
  const row = {
    kind: "greet",
    writes: true,
    needs: ({ topic }: typeof NEWS) => [onTopic("alter", topic)],
  };
  const [ask = assert.fail()] = brokers.map((peers, at) =>
    peers.defineForBrokers({ ...row, answer: () => void answered.push(at + 1) }),
  );
  await assert.rejects(ask(nodeId(2), NEWS, as("ada")), { reason: "PERMISSION_DENIED", message: /news/ });
  assert.deepEqual(answered, []);
  await ask(nodeId(2), NEWS, as("root"));
  assert.deepEqual(answered, [2]);
});

for (const named of [false, true]) {
  test(`a write to ${named ? "a named broker" : "the controller"} whose answer is lost has an unknown outcome, and is not repeated`, () =>
    Scenario.run(async (scenario) => {
      const { ask, answered, controller } = defineGreeting(scenario, {}, dying(scenario));
      await assert.rejects(named ? ask.at(controller, NEWS, call) : ask(NEWS, call), {
        reason: "WRITE_OUTCOME_UNKNOWN",
      });
      await scenario.sleep(10_000);
      assert.deepEqual(answered, [controller]);
    }));
}

test("a frequent request is an RPC only for a client, and passes its answer or its refusal on", (t) =>
  Scenario.run(async (scenario) => {
    const lines = t.mock.method(Lines.prototype, "accept");
    const answer: Row["answer"] = ({ topic }, { forwarded }) => {
      if (!forwarded) throw new QuireError("NOT_LEADER", "another broker");
      if (topic === "old") throw new QuireError("CONFLICT", "taken", { details: { topic } });
      return topic;
    };
    const { ask } = defineGreeting(scenario, { isFrequent: true, answer });
    assert.equal(await ask(NEWS, as("ada")), "news");
    assert.equal(lines.mock.callCount(), 0);
    await assert.rejects(ask({ topic: "old" }, call), { reason: "CONFLICT", details: { topic: "old" } });
    assert.equal(await ask(NEWS, call), "news");
    assert.equal(lines.mock.callCount(), 1);
  }));

test("requests to partitions travel over a line only if all of a call are frequent", (t) =>
  Scenario.run(async (scenario, { topic }) => {
    const lines = t.mock.method(Lines.prototype, "accept");
    const leader = scenario.leader?.nodeId;
    type Request = { readonly topic: string; readonly partition: number; readonly isSmall: boolean };
    const define = ({ peers, view }: Routing) =>
      peers.defineForPartitions<Request, number>({
        ...{ kind: "locate", writes: false },
        isFrequent: ({ isSmall }) => isSmall,
        requestsPerCall: () => 10,
        needs: () => [],
        answer() {
          if (view.self !== leader) throw new QuireError("NOT_LEADER", "another broker");
          return view.self;
        },
      });
    const asks = scenario.brokers.map(({ routing }) => define(routing ?? assert.fail()));
    const ask = asks[scenario.brokers.findIndex((broker) => broker.nodeId !== leader)] ?? assert.fail();
    const locate = async (...areSmall: boolean[]) => {
      const requests = areSmall.map((isSmall) => ({ topic: topic.name, partition: 0, isSmall }));
      return [await ask.each(requests, call), lines.mock.callCount()];
    };
    assert.deepEqual(await locate(true, false), [[leader, leader], 0]);
    assert.deepEqual(await locate(true, true), [[leader, leader], 1]);
  }));

test("a frequent write has an unknown outcome after its deadline or a lost answer, and is not repeated", () =>
  Scenario.run(async (scenario) => {
    const calls: CallContext[] = [];
    const answer: Row["answer"] = (_, received) => {
      if (!received.forwarded) throw new QuireError("NOT_LEADER", "another broker");
      calls.push(received);
      return calls.length === 1 ? new Promise(() => {}) : (dying(scenario)() as Promise<never>);
    };
    const { ask } = defineGreeting(scenario, { isFrequent: true, answer });
    await assert.rejects(
      ask(
        NEWS,
        ownCall(() => 300),
      ),
      { reason: "WRITE_OUTCOME_UNKNOWN", message: /300 ms/ },
    );
    await scenario.until(() => calls[0]?.signal.aborted === true);
    await assert.rejects(ask(NEWS, call), { reason: "WRITE_OUTCOME_UNKNOWN" });
    await scenario.sleep(5_000);
    assert.equal(calls.length, 2);
  }));

test("a read whose answer is lost is repeated at the next controller", () =>
  Scenario.run(async (scenario) => {
    const { ask, answered, controller } = defineGreeting(scenario, { writes: false }, dying(scenario));
    assert.equal(await ask(NEWS, call), `broker ${answered[1]} greets news`);
    assert.notEqual(answered[1], controller);
  }));

test("a broker refuses a request and a stream of an unknown kind, and keeps running", () =>
  Scenario.run(async (scenario) => {
    const [one, two] = scenario.brokers.map(({ routing }): Routing => routing ?? assert.fail()) as [Routing, Routing];
    for (const rpc of ["operations", "queues", "transactions"] as const) {
      const ask = one.peers.defineForBrokers({
        kind: "greet",
        rpc,
        writes: false,
        needs: () => [],
        answer() {},
      });
      await assert.rejects(ask(two.view.self, {}, call), {
        reason: "UNSUPPORTED",
        message: "broker 2 does not know the request greet; upgrade it",
      });
    }
    const dial = one.peers.stream("greet", () => assert.fail());
    const why = await new Promise<QuireError>((ended) => dial.toBroker(two.view.self, null, { receive() {}, ended }));
    assert.equal(why.reason, "UNSUPPORTED");
    await scenario.sleep(1_000);
  }));

test("a new kind of stream carries values in both directions, in order", () =>
  Scenario.run(async (scenario) => {
    const [one, two] = scenario.brokers.map(({ routing }): Routing => routing ?? assert.fail()) as [Routing, Routing];
    two.peers.stream("echo", (_partition, greeting, line) => ({
      receive: (value) => line.send(`${greeting} ${value}`),
      ended() {},
    }));
    const received: unknown[] = [];
    const line = one.peers
      .stream("echo", () => assert.fail())
      .toBroker(two.view.self, "hello", { receive: (value) => received.push(value), ended() {} });
    for (const value of ["a", "b"]) line.send(value);
    await scenario.until(() => received.length === 2);
    assert.deepEqual(received, ["hello a", "hello b"]);
  }));

test("a broken invariant fails the whole call for several partitions, and a refusal only its own request", () =>
  Scenario.run(async (scenario) => {
    const { peers } = scenario.controller?.routing ?? assert.fail();
    const broken = toQuireError(new InvariantError("broken"));
    peers.defineForPartitions({
      kind: "fail",
      writes: false,
      needs: () => [],
      requestsPerCall: () => 1,
      answer: ({ partition }) => Promise.reject(partition === 0 ? new QuireError("NOT_READY", "later") : broken),
    });
    const messageFor = (...partitions: number[]) => ({
      kind: "fail",
      requests: partitions.map((partition) => ({ ...NEWS, partition })),
    });
    assert.match(JSON.stringify(await peers.answer("operations", messageFor(0), call)), /NOT_READY/);
    await assert.rejects(peers.answer("operations", messageFor(0, 1), call), broken);
  }));

test("the wait for ids parses only the requests of an RPC with a row that names a queue group", () =>
  Scenario.run(async (scenario) => {
    const routing = scenario.controller?.routing ?? assert.fail();
    const methods = createMethodTable();
    const idsIn = ({ path }: { readonly path: string }, json: string) =>
      methods.get(path)?.ids?.({ json } as never, routing);
    assert.deepEqual(idsIn(queuePeerService.Ask, '{"kind":"peek","group":7}'), { queues: [7] });
    assert.deepEqual(idsIn(transactionPeerService.AskTransactions, "not parsed"), {});
    assert.deepEqual(idsIn(operationsPeerService.Operate, "not parsed"), {});
    defineGreeting(scenario, { queueId: () => 8 });
    assert.deepEqual(idsIn(operationsPeerService.Operate, '{"kind":"greet"}'), { queues: [8] });
  }));

test("a kind is known only on its own RPC, and the members of objects are no kinds", () =>
  Scenario.run(async (scenario) => {
    const { peers } = scenario.controller?.routing ?? assert.fail();
    const strangers = [
      ["queues", "start-moves"],
      ["transactions", "change"],
      ["operations", "partitions"],
      ["operations", "queues/change"],
      ["queues", "__proto__"],
      ["operations", "constructor"],
    ] as const;
    for (const [rpc, kind] of strangers) {
      assert.throws(() => peers.needs(rpc, { kind }), { reason: "UNSUPPORTED" });
      await assert.rejects(peers.answer(rpc, { kind }, call), { reason: "UNSUPPORTED" });
    }
  }));

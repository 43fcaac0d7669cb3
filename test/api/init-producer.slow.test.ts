import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { nodeId } from "../../src/base/ids.ts";
import { limits } from "../../src/base/limits.ts";
import { refusal } from "../support/refusals.ts";
import { startEdge, startPair } from "./edge-fixture.ts";

const EPOCHS = 8_192;

/** A controller that gives new ids, and new epochs to a named producer. */
async function startController(context: TestContext) {
  const edge = await startEdge(context);
  let nextId = 1;
  let lives = 0;
  edge.admin.answer = (verb, asked) => {
    if (verb === "initProducer") return { producerId: 5_000, epoch: EPOCHS * lives++, epochs: EPOCHS };
    const producerId = nextId;
    nextId += asked as number;
    return { producerId, epoch: 0, epochs: limits.sequenceMax };
  };
  return edge;
}

test("a broker gives each id of its block once, and then fetches the next block", async (context) => {
  const { stubs, admin } = await startController(context);
  const answers = await Promise.all(
    Array.from({ length: limits.producerIdsAtOnce + 5 }, () => stubs.ask("ProduceService.InitProducer", {})),
  );
  assert.equal(new Set(answers.map(({ producerId }) => producerId)).size, answers.length);
  assert.ok(
    answers.every(({ producerId, epoch, epochs }) => producerId > 0 && epoch === 0 && epochs === limits.sequenceMax),
  );
  assert.deepEqual(admin.calls, [
    ["reserveProducerIds", limits.producerIdsAtOnce],
    ["reserveProducerIds", limits.producerIdsAtOnce],
  ]);
});

test("after a failure, the next caller fetches the block", async (context) => {
  const { stubs, admin } = await startController(context);
  const { answer } = admin;
  admin.answer = () => {
    throw new QuireError("QUORUM_UNAVAILABLE", "not now");
  };
  await refusal("QUORUM_UNAVAILABLE", () => stubs.ask("ProduceService.InitProducer", {}));
  admin.answer = answer;
  assert.equal((await stubs.ask("ProduceService.InitProducer", {})).producerId, 1);
});

test("a caller can reserve several ids, and a named producer keeps its id and gets new epochs", async (context) => {
  const { stubs } = await startController(context);
  const { producerId } = await stubs.ask("ProduceService.InitProducer", { count: 10 });
  assert.equal((await stubs.ask("ProduceService.InitProducer", {})).producerId, producerId + 10);
  const lives = [];
  for (let n = 0; n < 2; n++) lives.push(await stubs.ask("ProduceService.InitProducer", { name: "billing-1" }));
  assert.deepEqual(lives, [
    { producerId: 5_000, epoch: 0, epochs: EPOCHS },
    { producerId: 5_000, epoch: EPOCHS, epochs: EPOCHS },
  ]);
});

test("invalid names and counts are refused", async (context) => {
  const { stubs, admin } = await startController(context);
  await refusal("INVALID_NAME", () => stubs.ask("ProduceService.InitProducer", { name: "Billing 1" }));
  await refusal("INVALID_NAME", () => stubs.ask("ProduceService.InitProducer", { name: "x".repeat(250) }));
  await refusal("INVALID_FIELD", () => stubs.ask("ProduceService.InitProducer", { count: 1_001 }));
  await refusal("INVALID_FIELD", () => stubs.ask("ProduceService.InitProducer", { count: -1 }));
  await refusal("INVALID_FIELD", () => stubs.ask("ProduceService.InitProducer", { name: "billing-1", count: 2 }));
  assert.deepEqual(admin.calls, []);
});

test("any broker gets ids and named producers from the controller", async (context) => {
  const { asked, leader } = await startPair(context);
  asked.admin.answer = () => {
    throw new QuireError("NOT_LEADER", "broker 2 is the controller");
  };
  leader.admin.answer = (verb) =>
    verb === "initProducer" ? { producerId: 9, epoch: 0, epochs: EPOCHS } : { producerId: 100, epoch: 0, epochs: 5 };
  asked.view.controller = nodeId(2);
  assert.equal((await asked.stubs.ask("ProduceService.InitProducer", {})).producerId, 100);
  assert.equal((await asked.stubs.ask("ProduceService.InitProducer", { name: "billing-1" })).producerId, 9);
  assert.deepEqual(leader.admin.calls, [
    ["reserveProducerIds", limits.producerIdsAtOnce],
    ["initProducer", "billing-1"],
  ]);
});

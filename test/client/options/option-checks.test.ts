import assert from "node:assert/strict";
import { test } from "node:test";
import { connected } from "../harness.ts";

test("an unknown option gets a suggestion only if a name is similar, and otherwise the list of options", async (context) => {
  const topic = (await connected(context)).quire.topic("t");
  await assert.rejects(topic.send(0, { delay: 1 } as never), {
    reason: "INVALID_SETTING",
    message: /did you mean delayMs\?$/,
  });
  await assert.rejects(topic.send(0, { to: "ada" } as never), {
    reason: "INVALID_SETTING",
    message: /no option "to"; its options are key, .*, retries$/,
  });
});

test("an option of another method or of BullMQ is refused with its counterpart", async (context) => {
  const topic = (await connected(context)).quire.topic("t");
  const refusals: [() => Promise<unknown>, RegExp][] = [
    [() => topic.send(0, { attempts: 3 } as never), /use retries: . attempts/],
    [() => topic.sendAll([0], { priority: 5 } as never), /from the option job/],
    [() => topic.work("g", () => {}, { lockDuration: 1 } as never), /use leaseMs$/],
    [() => topic.work("g", () => {}, { removeOnComplete: true } as never), /only with keepFinished/],
    [() => topic.work("g", () => {}, { batchSize: 2 } as never), /workBatches$/],
    [() => topic.send(0, { children: [] } as never), /sendFlow/],
    [() => topic.schedule("s", 0, { tz: "UTC" } as never), /use timeZone$/],
  ];
  for (const [call, message] of refusals) await assert.rejects(call, { reason: "INVALID_SETTING", message });
});

test("sendAll refuses a value where it needs a function", async (context) => {
  const topic = (await connected(context)).quire.topic("t");
  await assert.rejects(topic.sendAll([0], { job: { priority: 5 } } as never), {
    reason: "INVALID_SETTING",
    message: /^job of sendAll must be a function/,
  });
  await assert.rejects(topic.sendAll([0], { key: "k" } as never), {
    reason: "INVALID_SETTING",
    message: /^key of sendAll must be a function/,
  });
});

test("a promise, a number or an id in place of a job is refused with a remedy", async (context) => {
  const queue = (await connected(context)).quire.topic("t").queue("g");
  await assert.rejects(queue.result(Promise.resolve() as never), {
    reason: "INVALID_SETTING",
    message: /is a promise; await it/,
  });
  await assert.rejects(queue.cancel(7 as never), { reason: "INVALID_SETTING", message: /is the number 7/ });
  await assert.rejects(queue.retryDead(["a"] as never), {
    reason: "INVALID_SETTING",
    message: /look it up with queue.job/,
  });
});

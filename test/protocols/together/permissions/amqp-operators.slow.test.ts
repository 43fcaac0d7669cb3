/** The permissions of an operator's moves and descriptions that depend on the content. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistorySubject } from "../../../../src/client/index.ts";
import { startStage } from "./stage.ts";

const MOVER = ["read queue /:in", "write queue /:out", "write exchange /:amq.default"];

test("a message with another user's id moves only for a user who may impersonate", async () => {
  await using stage = await startStage(MOVER);
  const { admin, shop } = stage;
  for (const name of ["in", "out"]) await admin.queue(name);
  await admin.quire.amqp().publish({ routingKey: "in", properties: { user_id: "admin" }, body: "" });
  const move = () => shop.quire.amqp().move({ name: "in" }, { to: "out" });
  assert.match((await move()).refusal ?? "", /user_id 'admin'.*impersonate/);
  await shop.addRules("impersonate vhost /");
  assert.equal((await move()).moved, 1);
  await shop.removeRules("impersonate vhost /");
  await assert.rejects(shop.quire.amqp().publish({ routingKey: "in", properties: { user_id: "admin" }, body: "" }), {
    reason: "PRECONDITION_FAILED",
  });
});

test("the rules of a queue open its description and its history, but no hidden binding and no other history", async () => {
  await using stage = await startStage(["describe queue /:in", "describe exchange /:open"]);
  const { admin, shop } = stage;
  await admin.queue("in");
  for (const name of ["open", "hidden"]) await admin.exchange(name).then(() => admin.bind(name, "in"));
  const { incoming, incomingTotal } = await shop.quire.amqp().describe("queue", { name: "in" });
  assert.deepEqual([incoming.map(({ source }) => source), incomingTotal], [["open"], 1]);

  await admin.queue("hidden");
  await admin.from.queue("mailer").create();
  const subjectOf = async (name: string) => {
    const { topic = "", group = "" } = (await admin.quire.amqp().describe("queue", { name })).object;
    return { topic, queue: group };
  };
  const [own, hidden] = [await subjectOf("in"), await subjectOf("hidden")];
  const history = (subject: HistorySubject) => shop.quire.statistics().history(subject);
  await assert.doesNotReject(history(own));
  for (const subject of [hidden, { topic: own.topic }, { topic: "from", queue: "mailer" }])
    await assert.rejects(history(subject), { reason: "PERMISSION_DENIED" });
  await shop.addRules(`describe topic ${hidden.topic}`, `describe group ${hidden.queue}`);
  await assert.doesNotReject(history(hidden), "the rules of its topic and group still suffice");
  await shop.removeRules("describe vhost /");
  await assert.rejects(history(own), { reason: "PERMISSION_DENIED" });
});

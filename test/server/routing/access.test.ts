import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { CallContext } from "../../../src/base/call-context.ts";
import { leaderUnknown } from "../../../src/base/refusals.ts";
import { holdProcess } from "../../../src/base/system-ports.ts";
import type { AccessCommand } from "../../../src/core/cluster/access-info.ts";
import { changeAccess } from "../../../src/server/routing/access.ts";
import { settle } from "../../support/fake-clock.ts";
import { refusal } from "../../support/refusals.ts";
import { linkBrokers } from "./linked-brokers.ts";

const command: AccessCommand = { kind: "set-user", user: "alice" };
const call: CallContext = {
  caller: { principal: undefined, address: "" },
  forwarded: false,
  signal: new AbortController().signal,
  remainingMs: () => 30_000,
};

function start(context: TestContext) {
  const { asked, leader, unanswered } = linkBrokers(context);
  const notController = async (): Promise<never> => {
    throw leaderUnknown(asked.view.self, "the cluster's metadata");
  };
  Object.assign(asked.view.access, { changeAccess: notController, newestAccessVersion: notController });
  // The timers of a broker do not keep the process alive.
  context.after(holdProcess());
  /** Checks that `waiting` resolves only when the asked broker has applied the command. */
  const replicate = async <Result>(waiting: Promise<Result>): Promise<Result> => {
    assert.equal(await Promise.race([waiting, settle().then(() => "waits")]), "waits");
    asked.view.access.apply(command);
    asked.view.addTopic(`change-${asked.view.access.version}`);
    return await waiting;
  };
  return { asked, leader, unanswered, replicate };
}

test("a change is answered when the asked broker shows it, and its lost answer is an unknown outcome", async (context) => {
  const { asked, leader, unanswered, replicate } = start(context);
  assert.equal((await replicate(changeAccess(asked.routing, command, call))).user?.name, "alice");
  assert.equal(leader.view.access.version, 1);
  unanswered.add("changeAccess");
  await refusal("WRITE_OUTCOME_UNKNOWN", () => changeAccess(asked.routing, command, call));
});

test("a broker catches up with the changes that the controller has acknowledged, or says that it cannot", async (context) => {
  const { asked, leader, unanswered, replicate } = start(context);
  leader.view.access.apply(command);
  assert.equal(await replicate(asked.routing.accessCatchUp.run()), true);
  unanswered.add("newestAccessVersion");
  assert.equal(await asked.routing.accessCatchUp.run(), false);
});

test("callers share a request to the controller, but not one that began before them", async (context) => {
  const { asked, leader } = start(context);
  const answers: ((version: number) => void)[] = [];
  leader.view.access.newestAccessVersion = () => new Promise((resolve) => answers.push(resolve));
  const { accessCatchUp } = asked.routing;
  const early = accessCatchUp.run();
  await settle();
  const late = Promise.all([accessCatchUp.run(), accessCatchUp.run()]);
  await settle();
  assert.equal(answers.length, 1);
  answers[0]?.(0);
  await early;
  await settle();
  assert.equal(answers.length, 2);
  answers[1]?.(0);
  assert.deepEqual(await late, [true, true]);
});

test("a change at the controller waits for the other brokers, but not for one that gives no answer", async (context) => {
  const { leader, unanswered, replicate } = start(context);
  await replicate(changeAccess(leader.routing, command, call));
  unanswered.add("awaitVersions");
  assert.equal((await changeAccess(leader.routing, command, call)).version, 2);
});

import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, Scenario, SECOND_MS } from "./scenario.ts";

test("an instance that has lost its partitions while it could not reach the coordinator does not fence its replacement", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const distant = await scenario.connect();
    const options = { instance: "i-1" };
    const former = await distant.topic.consume(GROUP, () => scenario.sleep(5 * SECOND_MS), options);
    await topic.send(0);
    await scenario.sleep(SECOND_MS);
    const { coordinator } = await quire.groups().describe(GROUP);
    const names = [distant.process, scenario.brokers[(coordinator ?? 0) - 1]?.process].map(
      (process) => process?.machine.name,
    );
    const links = [...scenario.network.links()].filter(({ from, to }) => names.includes(from) && names.includes(to));

    for (const link of links) link.block("all");
    const next = await topic.consume(GROUP, () => {}, options);
    // The commit of the record is refused.
    await scenario.until(() => former.assignment().length === 0);
    for (const link of links) link.unblock();

    const fenced = await Promise.race([former, next].map(({ done, memberId }) => done.catch(() => memberId)));
    assert.equal(fenced, former.memberId);
    assert.equal(next.assignment().length, 1);
  }));

test("a consumer joins again after an expired session, although one of its topics was deleted", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await quire.topic("other").create({ partitions: 1 });
    const paused = await scenario.connect();
    const handled: unknown[] = [];
    const consumer = await paused.quire.consume(
      GROUP,
      { topics: ["jobs", "other"] },
      ({ value }) => void handled.push(value),
      { sessionTimeoutMs: SECOND_MS },
    );
    await scenario.until(() => consumer.assignment().length === 2);
    await quire.topic("other").delete();
    await scenario.until(() => consumer.assignment().length === 1);
    paused.process.pause();
    await scenario.sleep(4 * SECOND_MS);
    paused.process.resume();
    await topic.send(1);
    // The expired session may handle the record too, but only the new one can commit it.
    await Promise.race([consumer.done, scenario.until(() => consumer.assignment()[0]?.committed === 1)]);
    assert.deepEqual(new Set(handled), new Set([1]));
  }));

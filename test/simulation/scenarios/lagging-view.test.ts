/** A program behind a load balancer uses what one broker has just given it at a broker whose cluster metadata lags. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { callUnary, openBidi, openServerStream } from "../../../src/wire/call.ts";
import { adminService, queueService, transactionService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { assertBetween, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

/** Too short for a broker to suspect the controller, and long enough for many requests to other brokers. */
const LAG_MS = 100;

/**
 * Delays everything that the controller sends to one broker. `leads` says which of the other two brokers leads the
 * topic.
 */
async function withLag(
  scenario: Scenario,
  { topic, process }: ScenarioClient,
  leads: "current" | "lagging" = "current",
) {
  const { controller } = scenario;
  assert.ok(controller !== undefined);
  const [current, lagging] = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
  await topic.transferLeader(0, { current, lagging }[leads].nodeId);
  await topic.sendAll([1, 2, 3, 4]);
  const link = scenario.network.link(controller.machine.name, lagging.machine.name);
  for (; link.extraDelayMs < LAG_MS; link.extraDelayMs += LAG_MS / 4) await scenario.sleep(SECOND_MS / 2);
  const { dial } = scenario.network.portsOf(process);
  const channels = { current: dial(current.address, {}), lagging: dial(lagging.address, {}) };
  const take = async (group: string): Promise<string> =>
    (await callUnary(channels.current, queueService.Take, { topic: topic.name, group, maxWaitMs: 10 * SECOND_MS }))
      .jobs[0]?.token ?? "";
  const register = async (): Promise<number> =>
    (await callUnary(channels.current, transactionService.RegisterProducer, {})).producerId;
  return { ...channels, link, take, register };
}

test("the token of a job in a new queue group is accepted by a broker that lags", () =>
  Scenario.run(async (scenario, client) => {
    const { lagging, take, register } = await withLag(scenario, client);
    const producerId = await register();
    const { verdicts } = await callUnary(lagging, queueService.Settle, { results: [{ token: await take("settled") }] });
    const { results } = await callUnary(lagging, transactionService.AddProgress, {
      producerId,
      progress: { jobTokens: [await take("held")] },
    });
    assert.deepEqual([verdicts[0]?.error, results[0]?.error], [null, null]);
    await callUnary(lagging, transactionService.Transact, { progress: { jobTokens: [await take("transacted")] } });
  }));

test("streams with the id of a new queue group open at a broker that lags, and their messages keep their order", () =>
  Scenario.run(async (scenario, client) => {
    const { current, lagging } = await withLag(scenario, client);
    const create = async (group: string): Promise<number> =>
      (await callUnary(current, queueService.ConfigureQueue, { topic: client.topic.name, group })).queue?.id ?? 0;
    await once(openServerStream(lagging, queueService.WatchJobs, { queueId: await create("watched") }), "data");
    const open = { queueId: await create("worked"), workerId: "python-1" };
    const work = openBidi(lagging, queueService.Work);
    work.write({ open });
    work.write({ ping: 7 });
    assert.equal((await once(work, "data"))[0].pong, 7);
  }));

test("a leader that does not know the first coordinators yet holds an offset after it has caught up", () =>
  Scenario.run(async (scenario, client) => {
    const { current, register } = await withLag(scenario, client, "lagging");
    const offsets = [{ group: "plain", topic: client.topic.name, offset: 1 }];
    await client.quire.groups().reset("plain", { topics: [client.topic.name], to: "earliest" });
    // The first id of a cluster is 1. Without a wait for the answer, the leader surely lacks the coordinators when the
    // request arrives.
    const registered = register();
    const { results } = await callUnary(current, transactionService.AddProgress, {
      producerId: 1,
      progress: { offsets },
    });
    assert.equal(results[0]?.error, null);
    await registered;
  }));

test("a broker that lags describes a topic as it was just changed or deleted through another broker", () =>
  Scenario.run(async (scenario, client) => {
    const { current, lagging } = await withLag(scenario, client);
    const { name } = client.topic;
    await callUnary(current, adminService.UpdateTopic, {
      topic: { name, settings: { retentionMs: 7_000 } },
      updateMask: { paths: ["settings.retention_ms"] },
    });
    assert.equal((await callUnary(lagging, adminService.GetTopic, { name })).topic?.settings?.retentionMs, 7_000);
    await callUnary(current, adminService.DeleteTopic, { name });
    await assert.rejects(callUnary(lagging, adminService.GetTopic, { name }), { reason: "TOPIC_NOT_FOUND" });
  }));

test("an invented id is refused as soon as the controller has answered, and after a bounded wait without its answer", () =>
  Scenario.run(async (scenario, client) => {
    const { lagging, link } = await withLag(scenario, client);
    const refusedAfterMs = async (): Promise<number> => {
      const beganMs = scenario.nowMs;
      const settled = callUnary(lagging, queueService.Settle, { results: [{ token: "77.0.1.0" }] });
      await assert.rejects(settled, {
        reason: "NOT_READY",
        message: /the id 77 yet; use an id from ConfigureQueue or a token from Take/,
      });
      return scenario.nowMs - beganMs;
    };
    assertBetween(await refusedAfterMs(), LAG_MS, 5 * LAG_MS);
    for (const { machine } of scenario.brokers) scenario.network.link(machine.name, link.to).block("all");
    assertBetween(await refusedAfterMs(), 2 * SECOND_MS, 2 * SECOND_MS + LAG_MS);
  }));

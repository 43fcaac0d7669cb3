/** Requests that meet a disk in the moment in which it begins to hang, before any broker knows of that. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { offset } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { Topic } from "../../../src/client/index.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { fetchService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { RackStage, rackOf } from "./rack-stage.ts";
import { assertBetween, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const MOVES_ON_MS = 2 * SECOND_MS;
const AT = { topic: "jobs", partition: 0 };

/** Checks that `operation` waits for the hung disk, and ends soon after the broker has noticed the hang. */
async function assertMovesOn(scenario: Scenario, victim: SimBroker, operation: () => Promise<unknown>): Promise<void> {
  const view = victim.routing?.view ?? assert.fail();
  victim.disk.hang(MINUTE_MS);
  const beganMs = scenario.nowMs;
  const ended = operation().then(() => scenario.nowMs);
  await scenario.until(() => view.diskHealthOf(view.self) === "hung");
  const noticedMs = scenario.nowMs;
  assertBetween((await ended) - beganMs, SECOND_MS, noticedMs - beganMs + MOVES_ON_MS);
}

/** Sends more than the brokers' caches hold, so that the first records are only on disk. */
async function sendBeyondCache(topic: Topic<number>): Promise<void> {
  for (const value of numbers(10)) await topic.send(value, { headers: { filling: "x".repeat(30_000) } });
}

for (const role of ["another broker", "the client's broker", "the controller"]) {
  test(`the first elections of a new topic leave the hung disk of ${role}`, () =>
    Scenario.run(async (scenario) => {
      const controller = scenario.controller ?? assert.fail();
      const [entry, another] = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
      const victim = { "another broker": another, "the client's broker": entry }[role] ?? controller;
      const { quire } = await scenario.connect({ brokers: [entry.address] });

      await assertMovesOn(scenario, victim, () => quire.topic("new").create({ partitions: 3, replicas: 3 }));
    }));
}

test("the first elections of added partitions leave a hung disk", () =>
  Scenario.run(async (scenario, { topic }) => {
    const victim = scenario.brokers.find((broker) => broker !== scenario.controller) ?? assert.fail();

    await assertMovesOn(scenario, victim, () => topic.update({ partitions: 4 }));
  }));

for (const role of ["leader", "near"] as const) {
  test(`a fetch leaves the hung disk of the ${role === "near" ? "follower in its rack" : role}`, () =>
    RackStage.run(async (stage) => {
      const { scenario, client, [role]: victim } = stage;
      await sendBeyondCache(client.topic);
      const channel = scenario.network.portsOf(client.process).dial(victim.address, {});

      await assertMovesOn(scenario, victim, async () => {
        const { nextOffset } = await callUnary(channel, fetchService.Fetch, { ...AT, rack: rackOf(victim) });
        assert.ok(nextOffset > 0);
      });
    }));
}

test("a search by time leaves the hung disk of the leader", () =>
  RackStage.run(async ({ scenario, client, leader }) => {
    await sendBeyondCache(client.topic);
    const channel = scenario.network.portsOf(client.process).dial(leader.address, {});

    await assertMovesOn(scenario, leader, async () => {
      const queries = [{ ...AT, position: { timestampMs: 1 } }];
      const { answers } = await callUnary(channel, fetchService.ListOffsets, { queries });
      assert.deepEqual([answers[0]?.error, answers[0]?.offset], [null, 0]);
    });
  }));

test("a Kafka fetch leaves the hung disk of the leader", () =>
  RackStage.run(async ({ scenario, client, leader }) => {
    await sendBeyondCache(client.topic);
    const fetcher = leader.routing?.dataPlane.multiFetcher() ?? assert.fail();
    const targets = [{ ...AT, offset: offset(0), bytesMax: MIB }];

    await assertMovesOn(scenario, leader, async () => {
      const request = { targets, uncommitted: false, bytesMin: 1, bytesMax: MIB, waitMsMax: 500 };
      const [outcome] = await fetcher.fetch(request, new AbortController().signal);
      assert.ok(outcome instanceof QuireError);
      assert.match(outcome.reason, /^(NOT_LEADER|LEADER_UNKNOWN)$/);
    });
  }));

test("a reader leaves the hung disk of the follower in its rack", () =>
  RackStage.run(async (stage) => {
    await sendBeyondCache(stage.client.topic);
    const { topic } = await stage.connectNear();

    await assertMovesOn(stage.scenario, stage.near, async () => {
      const values: number[] = [];
      for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
      assert.deepEqual(values, numbers(10));
    });
  }));

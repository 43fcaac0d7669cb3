import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../src/base/errors.ts";
import { MetadataCache } from "../../../src/client/connection/metadata-cache.ts";
import { Endpoint } from "../../../src/testing/network/endpoint.ts";
import { clusterService } from "../../../src/wire/services.ts";
import { healthService } from "../../../src/wire/standard-services.ts";
import { cutOff } from "./cut-off.ts";
import { assertBetween, numbers, Scenario, SECOND_MS } from "./scenario.ts";

test("a client asks at a steady, low rate during an outage, although many partitions wait", (context) =>
  Scenario.run(
    async (scenario, { topic }) => {
      const sendToAll = () => Promise.all(numbers(30).map((partition) => topic.send(1, { partition })));
      await sendToAll();
      const heals = scenario.brokers.map((broker) => cutOff(scenario, broker));
      const sent = sendToAll();
      await scenario.sleep(10 * SECOND_MS);

      const { mock } = context.mock.method(scenario.network, "intercept");
      await scenario.sleep(10 * SECOND_MS);

      const count = ({ path }: { readonly path: string }): number =>
        mock.calls.filter(({ arguments: [call] }) => call.path === path).length;
      assertBetween(count(clusterService.WatchMetadata), 8, 11);
      assertBetween(count(healthService.Check), 3 * 8, 3 * 14);
      for (const heal of heals) heal();
      await sent;
    },
    { partitions: 30 },
  ));

test("a client with many partitions soon finds a leader that the watched broker does not reach", (context) =>
  Scenario.run(
    async (scenario) => {
      context.mock.method(MetadataCache.prototype, "countPartitions", () => 20_000);
      await scenario.until(() => scenario.leader);
      const owner = scenario.leader ?? assert.fail();
      const others = scenario.brokers.filter((broker) => broker !== owner);
      owner.process?.die();
      await scenario.sleep(5 * SECOND_MS);
      // Both clients begin a search and then pause it, each at one of the brokers that run.
      const clients = await Promise.all(others.map(({ address }) => scenario.connect({ brokers: [address] })));
      const { mock } = context.mock.method(scenario.network, "intercept");
      const sent = Promise.all(clients.map(({ topic }) => topic.send(1)));
      await scenario.sleep(5 * SECOND_MS);
      const watches = mock.calls.filter(({ arguments: [call] }) => call.path === clusterService.WatchMetadata.path);
      assert.equal(watches.length, 2 * clients.length, "one snapshot for the topic, and one for the search");

      cutOff(scenario, owner, others.slice(0, 1));
      owner.start();
      await scenario.until(() => scenario.leader === owner);
      const servingMs = scenario.nowMs;
      await sent;

      assertBetween(scenario.nowMs - servingMs, 0, 2 * SECOND_MS);
    },
    { replicas: 1 },
  ));

for (const keepaliveMs of [undefined, 500]) {
  test(`records wait for a silent connection as long as the keepalive options say (${keepaliveMs ?? "default"})`, (context) =>
    Scenario.run(async (scenario) => {
      const { mock } = context.mock.method(Endpoint, "connect");
      const options =
        keepaliveMs === undefined ? {} : { keepaliveTimeMs: keepaliveMs, keepaliveTimeoutMs: keepaliveMs };
      const { topic, process } = await scenario.connect(options);
      const records = topic.read({ from: "earliest" })[Symbol.asyncIterator]();
      await Promise.all([topic.send(0), records.next()]);
      // Like a firewall that has forgotten the open connections, and lets new ones pass.
      for (const {
        arguments: [, client, server],
      } of mock.calls)
        if (client.process === process) for (const end of [client, server]) end.send = () => {};
      const silentMs = scenario.nowMs;

      await Promise.all([topic.send(1), records.next()]);

      const detectionMs = 2 * (keepaliveMs ?? 3 * SECOND_MS);
      assertBetween(scenario.nowMs - silentMs, detectionMs / 2, detectionMs + SECOND_MS / 2);
    }));
}

test("a client connects at once to machines that return after a long time without power", () =>
  Scenario.run(async (scenario) => {
    const { topic } = await scenario.connect({ deliveryTimeoutMs: 60 * SECOND_MS });
    await topic.describe();
    for (const { machine } of scenario.brokers) machine.losePower();
    const sent = topic.send(1);
    // The client's first attempt to connect is in its longest pause now.
    await scenario.sleep(17 * SECOND_MS);
    for (const broker of scenario.brokers) broker.start();
    await scenario.until(() => scenario.leader !== undefined && scenario.controller !== undefined);
    const servingMs = scenario.nowMs;

    await sent;

    assertBetween(scenario.nowMs - servingMs, 0, 2 * SECOND_MS);
  }));

test("all sends that time out name the full disks, also those that were never attempted", () =>
  Scenario.run(async (scenario) => {
    const { topic } = await scenario.connect({ deliveryTimeoutMs: 5 * SECOND_MS, inFlightBatchesMax: 1 });
    await topic.send(0);
    for (const { disk } of scenario.brokers) disk.capacityBytes -= disk.freeBytes - 500_000;
    await scenario.until(() => topic.send(0).then(() => false, Boolean));

    const failures: Promise<QuireError>[] = [];
    for (const value of numbers(5)) {
      failures.push(
        topic.send(value).then(
          () => assert.fail("the disks are full"),
          (error: QuireError) => error,
        ),
      );
      await scenario.sleep(30);
    }

    for (const { reason, message } of await Promise.all(failures)) {
      assert.equal(reason, "DISK_FULL", message);
      assert.match(message, /nearly full/);
    }
  }));

test("a token is not created again after its answer was lost", () =>
  Scenario.run(async (scenario) => {
    const [first] = scenario.brokers;
    const { quire, process } = await scenario.connect({ allowPlaintext: true });
    await quire.cluster();
    scenario.network.faults.loseResponses([first?.machine.name ?? ""], [process.machine.name]);

    await assert.rejects(quire.security.createToken({ user: "billing" }), { reason: "WRITE_OUTCOME_UNKNOWN" });
  }));

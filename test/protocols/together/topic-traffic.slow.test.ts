import assert from "node:assert/strict";
import { test } from "node:test";
import type { TopicParty } from "../../../src/client/index.ts";
import { until } from "../../support/until.ts";
import { FiveClients } from "./bridges/five-clients.ts";

const textOf = ({ protocol, kind, name, via }: TopicParty): string =>
  [protocol, kind, kind === "client" ? via : name].join(" ").trim();

test("a topic lists the usual client of each protocol, and each member only as its group", async () => {
  await using clients = await FiveClients.start();
  const { quire, cluster } = clients;
  await clients.create("shop");
  await quire.mqtt().map("shop/#", "shop");
  await clients.subscribe("shop/#", () => {});
  await clients.subscribe("$share/pool/shop/#", () => {});
  await clients.subscribe("elsewhere/#", () => {});
  const away = await cluster.connect(1, { clientId: "away", clean: false, properties: { sessionExpiryInterval: 600 } });
  await away.subscribeAsync("shop/+", { qos: 1 });
  await away.endAsync();
  for (const write of Object.values(await clients.writers("shop"))) await write({ key: "shop/a", body: "x" });
  await Promise.all(
    Object.values(clients.readers("shop")).map(async (read) => {
      let count = 0;
      const hasAll = (): boolean => count >= 5;
      await read(() => count++, hasAll);
      await until(hasAll);
    }),
  );

  const look = () => quire.statistics().traffic("shop", { partiesMax: 50 });
  await until(async () => {
    const { readers } = await look();
    const hasGroups = readers.filter(({ kind }) => kind === "group" || kind === "queue").length === 6;
    return hasGroups && readers.some(({ name, lagRecords }) => name === "away" && lagRecords === 5);
  });
  const { writers, readers } = await look();
  assert.deepEqual(writers.map(textOf).sort(), [
    "amqp client shop",
    "grpc client",
    "kafka client",
    "mqtt client",
    "rocketmq client",
  ]);
  assert.deepEqual(readers.map(textOf).sort(), [
    "amqp client shop-stream",
    "amqp queue shop",
    "grpc group shop-quire",
    "grpc queue workers",
    "kafka group shop-kafka",
    "kafka queue shop",
    "mqtt client",
    "mqtt client",
    "mqtt sharedSubscription $share/pool/shop/#",
    "rocketmq queue Rockets",
  ]);
  assert.equal(readers.find(({ name }) => name === "away")?.members, 0);
});

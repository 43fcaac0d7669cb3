// A service that imports the client, in a test with the cluster of the other package.
import assert from "node:assert/strict";
import { startTestCluster } from "quiremq/testing";
import { checkCompatibility, HandlerFailure, type Quire, QuireError, text } from "quiremq-client";
import { fastifyQuire } from "quiremq-client/fastify";
import { Outbox } from "quiremq-client/outbox";

const cluster = await startTestCluster({ brokers: 1 });
const quire: Quire = await cluster.connect();
const orders = quire.topic("orders", { serializer: text });
await assert.rejects(orders.describe(), QuireError);
await orders.create({ partitions: 1 });
await orders.send("first");
const consumer = await orders.consume("billing", () => Promise.reject(new Error("failed")), {
  from: "earliest",
  retries: { attempts: 1 },
});
await assert.rejects(consumer.done, HandlerFailure);
await cluster.stop();
for (const exported of [checkCompatibility, fastifyQuire, Outbox]) assert.equal(typeof exported, "function");

// @ts-expect-error The types are real ones, and not `any`.
orders.name satisfies number;

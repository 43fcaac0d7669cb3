// Three languages: this shop sends orders, fraud.py checks them, shipping.go ships them, and the shop shows the
// outcomes. ../README.md says how to run it.
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { connect } from "quiremq";

type Order = { id: string; item: string; euros: number };
type Outcome = { id: string; text: string };

const { QUIRE_BROKERS = "localhost:9701" } = process.env;
const quire = await connect({ brokers: QUIRE_BROKERS.split(",") });
const orders = quire.topic<Order>("store.orders");
const approved = quire.topic<Order>("store.approved");
const outcomes = quire.topic<Outcome>("store.outcomes");
await Promise.all([orders, approved, outcomes].map((topic) => topic.create({ partitions: 3, ifNotExists: true })));

// The services share only topics and JSON with the shop. They are started here so that one command runs the example.
const services = [
  spawn("python", ["-u", "examples/three-languages/fraud.py"], { stdio: "inherit" }),
  spawn("dist/examples/shipping", { stdio: "inherit" }),
];
process.once("exit", () => services.forEach((service) => service.kill()));
for (const service of services) {
  service.once("exit", () => {
    if (!service.killed) throw new Error(`${service.spawnargs.join(" ")} has ended`);
  });
}

for (const order of [
  { id: randomUUID(), item: "teapot", euros: 40 },
  { id: randomUUID(), item: "piano", euros: 9_000 },
]) {
  // The reader begins before the order is sent, so it cannot miss the outcome.
  const reader = outcomes.read({ from: "latest" });
  await reader.started();
  console.log(`TypeScript: ordered a ${order.item}`);
  await orders.send(order, { key: order.id });
  for await (const { value } of reader) {
    if (value.id !== order.id) continue;
    console.log(`TypeScript: the ${order.item} is ${value.text}`);
    break;
  }
}

for (const service of services) service.kill();
await quire.close();

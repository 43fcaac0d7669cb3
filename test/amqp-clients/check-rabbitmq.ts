import assert from "node:assert/strict";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.js";
import { compareSeed } from "./rabbitmq/compare-seed.js";
import { RabbitmqNode } from "./rabbitmq/rabbitmq-node.js";
import { stageTest } from "./stage.js";

/** One seed, or a range such as `100-199`. */
const SEEDS = process.env["AMQP_SEEDS"] ?? "1-23";
/** Seeds have their own names and connections, and mostly wait for disks. */
const CONCURRENT_SEEDS = 4;

stageTest(`Quire answers the random operations of the seeds ${SEEDS} like RabbitMQ`, async (stage) => {
  assert.match(SEEDS, /^\d+(-\d+)?$/, "AMQP_SEEDS is a number or a range");
  const [first = 0, last = first] = SEEDS.split("-").map(Number);
  assert.ok(first <= last, "AMQP_SEEDS names a seed");
  await using rabbitmq = await RabbitmqNode.start(CLIENT_FOLDER);
  const addresses = { rabbitmq: rabbitmq.address, quire: [1, 2, 3].map((nodeId) => new URL(stage.urlOf(nodeId)).host) };
  const failures: string[] = [];
  let next = first;
  const work = async (): Promise<void> => {
    while (next <= last && failures.length === 0)
      await compareSeed(next++, addresses).catch((error: unknown) => failures.push(String(error)));
  };
  await Promise.all(Array.from({ length: CONCURRENT_SEEDS }, work));
  assert.ok(failures.length === 0, failures.join("\n\n"));
});

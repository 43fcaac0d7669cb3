/** One program declares thousands of quorum queues and publishes to all of them, while a bystander uses its own. */
import { setTimeout as sleep } from "node:timers/promises";
import { startCluster } from "../cluster.ts";
import { type AmqpServers, startRabbitmq } from "../peers/rabbitmq.ts";
import { type Load, quantile, type Scenario, type Setup } from "../scenario.ts";
import { BODY, declareBound, openChannels } from "./amqp-channels.ts";
import { startBystander, type Waits } from "./start-bystander.ts";

const CONNECTIONS = 10;
const MESSAGES = 5;
const EXCHANGE = "amq.fanout";

async function startQuire(setup: Setup): Promise<AmqpServers> {
  const cluster = await startCluster(setup, { listenerPortBases: { amqp: "free" } });
  return {
    addresses: cluster.local.listenerAddresses("amqp"),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** Each turn has new servers, because thousands of queues keep a system busy long after their use. */
const loadOn =
  (start: (setup: Setup) => Promise<AmqpServers>): Load =>
  async (setup) =>
  async () => {
    const count = setup.partitions ?? (setup.isSmoke ? 10 : 2_000);
    await using servers = await start(setup);
    await using channels = await openChannels(servers.addresses, CONNECTIONS);
    using bystander = await startBystander({ protocol: "AMQP", address: servers.addresses[0] ?? "" });
    const fanOut = async (): Promise<void> => {
      for (let sent = 0; sent < MESSAGES; sent++) {
        channels.at(0).publish(EXCHANGE, "", BODY);
        await channels.at(0).waitForConfirms();
      }
    };
    const steps = {
      quiet: () => sleep(setup.isSmoke ? 200 : 5_000),
      "declare and bind": () => declareBound(channels.all, { exchange: EXCHANGE, count }),
      "first fan-out": fanOut,
      idle: () => sleep(1_000 * (setup.turnSeconds ?? 20)),
      "second fan-out": fanOut,
    };
    await sleep(1_000 * (setup.warmUpSeconds ?? 10));
    await bystander.takeWaits();
    const figures: Record<string, number> = {};
    let all: Waits = [];
    for (const [name, step] of Object.entries(steps)) {
      const startMs = performance.now();
      await step();
      if (name !== "quiet" && name !== "idle") figures[`${name}, s`] = (performance.now() - startMs) / 1_000;
      const waits = await bystander.takeWaits();
      figures[`${name}: bystander's p99, ms`] = quantile(waits, 0.99);
      figures[`${name}: bystander's longest wait, ms`] = quantile(waits, 1);
      all = all.concat(waits);
    }
    return { "bystander's longest wait, ms": quantile(all, 1), ...figures };
  };

export const manyQueues: Omit<Scenario, "title"> = {
  load: loadOn(startQuire),
  peers: { rabbitmq: loadOn(startRabbitmq) },
};

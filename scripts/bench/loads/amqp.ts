/** Confirmed AMQP messages through quorum queues, on Quire and on RabbitMQ. */
import { startCluster } from "../cluster.ts";
import { cpuMeter } from "../costs.ts";
import { startRabbitmq } from "../peers/rabbitmq.ts";
import { startWorker } from "../programs.ts";
import type { Meter, Scenario, Setup, Turn } from "../scenario.ts";
import type { AmqpCalls, AmqpPlan, Locator } from "./amqp-program.ts";

/** One message at a time gives V8 only a few thousand calls in half a minute, which leaves a broker uncompiled. */
const WARM_UP_SECONDS = 60;
const TURN_SECONDS = 4;

const PARTS: ReadonlyMap<string, Locator> = new Map([
  ["clients at any broker", "balanced"],
  ["clients at the queue's leader", "client-local"],
]);

async function warmUpClient(setup: Setup, plan: AmqpPlan, meter: Meter): Promise<Turn> {
  const client = startWorker<AmqpCalls>(new URL("amqp-program.ts", import.meta.url), "clients");
  const turnMs = 1_000 * (setup.turnSeconds ?? TURN_SECONDS);
  for (const locator of PARTS.values()) await client.call("declare", plan, locator);
  const warmMs = performance.now() + 1_000 * (setup.warmUpSeconds ?? WARM_UP_SECONDS);
  while (performance.now() < warmMs)
    for (const locator of PARTS.values()) await client.call("run", locator, turnMs / PARTS.size);
  return (part = "") => meter(() => client.call("run", PARTS.get(part) ?? "balanced", turnMs));
}

export const amqpQueues = (load: Omit<AmqpPlan, "addresses">): Omit<Scenario, "title"> => ({
  parts: [...PARTS.keys()],
  async load(setup) {
    const cluster = await startCluster(setup, { listenerPortBases: { amqp: "free" } });
    const addresses = cluster.local.listenerAddresses("amqp");
    return await warmUpClient(setup, { ...load, addresses }, cluster.meter("message"));
  },
  peers: {
    async rabbitmq(setup) {
      const { addresses, processes } = await startRabbitmq(setup);
      return await warmUpClient(setup, { ...load, addresses }, cpuMeter(processes, "message"));
    },
  },
});

/** Confirmed AMQP messages through quorum queues, on Quire and on RabbitMQ. */
import { startCluster } from "../cluster.js";
import { cpuMeter } from "../costs.js";
import { startRabbitmq } from "../peers/rabbitmq.js";
import { startWorker } from "../programs.js";
import type { Meter, Scenario, Setup, Turn } from "../scenario.js";
import type { AmqpCalls, AmqpPlan, Locator } from "./amqp-program.js";

/** V8 compiles a broker under load, and Erlang compiles its modules when it loads them. */
const WARM_UP_SECONDS = { quire: 70, rabbitmq: 10 };
const TURN_SECONDS = 4;

const PARTS: ReadonlyMap<string, Locator> = new Map([
  ["clients at any broker", "balanced"],
  ["clients at the queue's leader", "client-local"],
]);

async function warmUpClient(setup: Setup, plan: AmqpPlan, meter: Meter, warmUpSeconds: number): Promise<Turn> {
  const client = startWorker<AmqpCalls>(new URL("amqp-program.js", import.meta.url), "clients");
  const turnMs = 1_000 * (setup.turnSeconds ?? TURN_SECONDS);
  for (const locator of PARTS.values()) await client.call("declare", plan, locator);
  const warmMs = performance.now() + 1_000 * (setup.warmUpSeconds ?? warmUpSeconds);
  while (performance.now() < warmMs)
    for (const locator of PARTS.values()) await client.call("run", locator, turnMs / PARTS.size);
  return (part = "") => meter(() => client.call("run", PARTS.get(part) ?? "balanced", turnMs));
}

export const amqpQueues = (load: Omit<AmqpPlan, "addresses">): Omit<Scenario, "title"> => ({
  parts: [...PARTS.keys()],
  async load(setup) {
    const cluster = await startCluster(setup, { listenerPortBases: { amqp: "free" } });
    const addresses = cluster.local.listenerAddresses("amqp");
    return await warmUpClient(setup, { ...load, addresses }, cluster.meter("message"), WARM_UP_SECONDS.quire);
  },
  peers: {
    async rabbitmq(setup) {
      const { addresses, processes } = await startRabbitmq(setup);
      return await warmUpClient(
        setup,
        { ...load, addresses },
        cpuMeter(processes, "message"),
        WARM_UP_SECONDS.rabbitmq,
      );
    },
  },
});

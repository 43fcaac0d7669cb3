/** The loads of MQTT. Quire and its peers get the same clients. */
import { setTimeout as sleep } from "node:timers/promises";
import { printMessage } from "../../../src/cli/output/print.ts";
import { DEFAULT_MQTT_TOPIC } from "../../../src/protocols/mqtt/model/mapping.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { PEAK_MEMORY } from "../costs.ts";
import { type MqttServers, startMosquitto, startNats } from "../peers/mqtt-servers.ts";
import { runProgram, startWorker } from "../programs.ts";
import { type Load, perSecond, type Scenario, type Setup, warmUp } from "../scenario.ts";
import type { FlowPlan, MqttCalls } from "./mqtt-program.ts";

const SMOKE_CLIENTS = 10;
/** Enough devices to reach every coordinator. */
const RETURNING_DEVICES = 100;
const SESSIONS_PER_REPORT = 100_000;

export async function startQuire(setup: Setup): Promise<MqttServers & { readonly cluster: Cluster }> {
  const cluster = await startCluster(setup, { listenerPortBases: { mqtt: "free" } });
  await cluster.createTopic(DEFAULT_MQTT_TOPIC, { partitions: 1 });
  return {
    cluster,
    addresses: cluster.local.listenerAddresses("mqtt"),
    firstPid: cluster.local.broker(1).pid,
    meter: cluster.meter("message"),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

export async function startClients(addresses: readonly string[]) {
  const clients = startWorker<MqttCalls>(new URL("mqtt-program.ts", import.meta.url), "devices");
  await clients.call("untilServing", addresses);
  return clients;
}

const onAllSystems = (loadOn: (start: (setup: Setup) => Promise<MqttServers>) => Load): Omit<Scenario, "title"> => ({
  load: loadOn(startQuire),
  peers: { mosquitto: loadOn(startMosquitto), nats: loadOn(startNats) },
});

export const residentBytes = async (pid: number): Promise<number> =>
  1_024 * Number(await runProgram("ps", ["-o", "rss=", "-p", String(pid)]));

const flow = (plan: FlowPlan, brokers = 3) =>
  onAllSystems((start) => async (setup) => {
    const { addresses, meter } = await start(setup);
    const clients = await startClients(addresses);
    const sized = (count: number): number => (setup.isSmoke ? Math.min(count, SMOKE_CLIENTS) : count);
    await clients.call("prepareFlow", addresses.slice(0, brokers), {
      ...plan,
      publishers: sized(plan.publishers),
      subscribersEach: sized(plan.subscribersEach),
    });
    return await warmUp(setup, { warmUpSeconds: 20, meter, run: (durationMs) => clients.call("flow", durationMs) });
  });

export const mqttPublish = (inflight: number) =>
  flow({ publishers: 100, subscribersEach: 0, qos: 1, inflight, isLasting: false });
export const mqttPairs = (qos: 1 | 2) =>
  flow({ publishers: 100, subscribersEach: 1, qos, inflight: 20, isLasting: true });
export const mqttFanOut = flow({ publishers: 1, subscribersEach: 1_000, qos: 0, inflight: 100, isLasting: false }, 1);

/** Each turn has new servers, because a process keeps the memory of closed connections. */
export const mqttIdle = onAllSystems((start) => async (setup) => async () => {
  const half = Math.ceil((setup.devices ?? (setup.isSmoke ? SMOKE_CLIENTS : 14_000)) / 2);
  await using servers = await start(setup);
  const clients = await startClients(servers.addresses);
  const bytesAfter = async (connections: number): Promise<number> => {
    await clients.call("addIdle", servers.addresses[0] ?? "", connections);
    await sleep(1_000 * (setup.turnSeconds ?? 5));
    await clients.call("checkConnections");
    return await residentBytes(servers.firstPid);
  };
  const [empty, halfFull, full] = [await bytesAfter(0), await bytesAfter(half), await bytesAfter(half)];
  clients.kill();
  return {
    "kB per connection": (full - empty) / (2 * half) / 1e3,
    // The first half also pays for compiled code and for the growth of the young heap.
    "kB per connection of the second half": (full - halfFull) / half / 1e3,
    "memory of the broker, MB": full / 1e6,
  };
});

/**
 * Fills the cluster once. Each turn kills the broker that leads the retained messages and its share of the
 * coordinators.
 */
export const mqttFleet: Load = async (setup) => {
  const count = setup.devices ?? (setup.isSmoke ? SMOKE_CLIENTS : 100_000);
  const { cluster, addresses, meter } = await startQuire(setup);
  const clients = await startClients(addresses);
  const filling = await cluster.meter("device")(async () => {
    const startMs = performance.now();
    for (let from = 0; from < count; from += SESSIONS_PER_REPORT) {
      if (from > 0) printMessage(`${from} sessions after ${Math.round((performance.now() - startMs) / 1_000)} s`);
      await clients.call("fillSessions", addresses, from, Math.min(count, from + SESSIONS_PER_REPORT));
    }
    const [sessionRate, middleMs] = [perSecond(count, startMs), performance.now()];
    await clients.call("fillRetained", addresses, count);
    return {
      count,
      figures: { "filling, sessions/s": sessionRate, "filling, retained names/s": perSecond(count, middleMs) },
    };
  });
  const numbers = [
    ...new Set(Array.from({ length: RETURNING_DEVICES }, (_, at) => Math.floor((at * count) / RETURNING_DEVICES))),
  ];
  return async () => {
    await cluster.untilComplete();
    const { calmMs = Number.NaN, [PEAK_MEMORY]: peak = Number.NaN } = await meter(async () => ({
      count: numbers.length,
      figures: { calmMs: await clients.call("resume", addresses, numbers) },
    }));
    const memory = await Promise.all(cluster.local.brokers.map(({ pid }) => residentBytes(pid)));
    const victim = cluster.local.broker(
      (await cluster.quire.topic(DEFAULT_MQTT_TOPIC).describe()).partitionStates[0]?.leader ?? 1,
    );
    victim.signal("SIGKILL");
    const failoverMs = await clients.call("resume", addresses.toSpliced(victim.nodeId - 1, 1), numbers);
    await victim.gone();
    const restartMs = performance.now();
    await victim.start();
    await cluster.untilComplete();
    return {
      "devices return after a kill, ms": failoverMs,
      "devices return without a kill, ms": calmMs,
      "restart of the broker, s": (performance.now() - restartMs) / 1_000,
      "memory of the largest broker, MB": Math.max(...memory) / 1e6,
      ...filling,
      [PEAK_MEMORY]: peak,
    };
  };
};

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimBroker } from "../run/sim-broker.ts";
import { cutOff } from "./cut-off.ts";
import { Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { Election, OPERATIONS, PARTITIONS, PATIENCE_MS, sendToAll } from "./wait-operations.ts";

const MOVES_ON_MS = 2 * SECOND_MS;
const OUTAGE_MS = 10 * SECOND_MS;

/** Begins a fault, and resolves when two brokers can work together again. */
type Fault = (scenario: Scenario, victim: SimBroker, clients: readonly string[]) => unknown;

const hostsOf = (brokers: readonly SimBroker[]): string[] => brokers.map(({ machine }) => machine.name);

/** Keeps the brokers beside `victim` apart for a long time. */
async function separateOthers(scenario: Scenario, victim: SimBroker): Promise<void> {
  const others = scenario.brokers.filter((broker) => broker !== victim);
  const heal = cutOff(scenario, others[0] as SimBroker, others);
  await scenario.sleep(OUTAGE_MS);
  heal();
}

const FAULTS: Readonly<Record<string, Fault>> = {
  "is paused": (_, victim) => victim.process?.pause(),
  "has a silent network": ({ network, brokers }, { machine }, clients) =>
    network.faults.isolate(machine.name, [...hostsOf(brokers), ...clients]),
  "is cut off from the other brokers": (scenario, victim) => cutOff(scenario, victim),
  "has a disk that hangs": (_, { disk }) => disk.hang(PATIENCE_MS),
  "stays paused after a long outage": (scenario, victim) => {
    victim.process?.pause();
    return separateOthers(scenario, victim);
  },
  "stays cut off after a long outage": (scenario, victim) => {
    cutOff(scenario, victim);
    return separateOthers(scenario, victim);
  },
};

/** Whether each replica set, including the metadata, has a serving leader on another broker than `victim`. */
function servesWithout({ brokers }: Scenario, victim: SimBroker): boolean {
  const replicas = brokers.flatMap((broker) => (broker === victim ? [] : [...(broker.replicas?.all() ?? [])]));
  const served = new Set(replicas.filter(({ serving }) => serving).map(({ replicaSetId }) => replicaSetId));
  const sets = [...(victim.replicas?.all() ?? [])];
  return sets.every(({ replicaSetId }) => served.has(replicaSetId));
}

async function makeController(scenario: Scenario, wanted: SimBroker): Promise<void> {
  for (let former = scenario.controller; former !== wanted; former = scenario.controller) {
    former?.process?.pause();
    await scenario.sleep(3 * SECOND_MS);
    former?.process?.resume();
    await scenario.sleep(3 * SECOND_MS);
  }
}

/** Returns how long after the cluster's recovery each operation has ended. All clients begin at the first broker. */
async function measure(scenario: Scenario, admin: ScenarioClient, fault: Fault, victim: SimBroker) {
  const timeouts = { deliveryTimeoutMs: PATIENCE_MS, requestTimeoutMs: PATIENCE_MS, adminTimeoutMs: PATIENCE_MS };
  const connect = () => scenario.connect({ brokers: [scenario.brokers[0]?.address ?? ""], ...timeouts });
  const healthy = scenario.brokers.find((broker) => broker !== victim) as SimBroker;
  const feeder = await connect();
  let servingMs: number | undefined;
  const isServing = (): boolean => servingMs !== undefined;
  const prepared = await Promise.all(
    Object.entries(OPERATIONS).map(async ([name, prepare]) => {
      const topic = name.replaceAll(" ", "-");
      await admin.quire.topic(topic).create({ partitions: PARTITIONS, replicas: 3 });
      const client = await connect();
      const feed = () => sendToAll(feeder.quire.topic(topic));
      const run = await prepare({ ...client, scenario, own: client.quire.topic(topic), feed, isServing, healthy });
      return { name, run, host: client.process.machine.name };
    }),
  );
  await scenario.sleep(3 * SECOND_MS);

  const faultEnded = fault(scenario, victim, [feeder.process.machine.name, ...prepared.map(({ host }) => host)]);
  const endings = prepared.map(async ({ name, run }) => {
    const result = await run();
    return { name, endedMs: scenario.nowMs - (result instanceof Election ? result.durationMs : 0) };
  });
  await faultEnded;
  await scenario.until(() => servesWithout(scenario, victim));
  const sinceMs = scenario.nowMs;
  servingMs = sinceMs;
  return (await Promise.all(endings)).map(({ name, endedMs }) => ({ name, lateMs: endedMs - sinceMs }));
}

/** Each fault hits one of these brokers, in turns. With `TEST_THOROUGH=1`, it hits both. */
const VICTIMS = ["the clients' broker", "another broker"];

for (const [turn, [name, fault]] of Object.entries(FAULTS).entries()) {
  for (const [at, role] of VICTIMS.entries()) {
    if (at !== turn % VICTIMS.length && process.env["TEST_THOROUGH"] !== "1") continue;
    test(`every wait ends within two seconds of the cluster's recovery if ${role} ${name}`, () =>
      Scenario.run(async (scenario, admin) => {
        const victim = scenario.brokers[at] as SimBroker;
        await makeController(scenario, victim);

        const delays = await measure(scenario, admin, fault, victim);

        assert.deepEqual(
          delays.filter(({ lateMs }) => lateMs > MOVES_ON_MS),
          [],
        );
      }));
  }
}

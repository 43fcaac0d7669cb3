import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import type { Topic } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { Violation } from "../checkers/violation.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import { replicasBySet } from "./cluster-state.ts";
import type { SimBroker } from "./sim-broker.ts";
import { type ClientLife, SimClient, timingOptions } from "./sim-client.ts";

const TOPIC = "outage";
const PARTITIONS = [0, 1, 2];
/** These times are for the default pace. */
const MOVES_ON_MS = 2_000;
const STEP_MS = 100;
const PATIENCE_MS = 120_000;
const OUTAGE_MS = { min: 5_000, max: 20_000 };

type Operation = (topic: Topic<number>) => Promise<() => Promise<unknown>>;

/** Each operation is prepared before the outage, and carried out when the outage begins. */
const OPERATIONS: Readonly<Record<string, Operation>> = {
  async sender(topic) {
    await topic.create({ partitions: PARTITIONS.length, replicas: 3 });
    return () => Promise.all(PARTITIONS.map((partition) => topic.send(partition, { partition })));
  },
  async reader(topic) {
    const reader = topic.read({ from: "earliest" });
    const records = reader[Symbol.asyncIterator]();
    const first = records.next();
    await reader.started();
    return async () => {
      await first;
      for (const _ of PARTITIONS.slice(1)) await records.next();
    };
  },
  async asker(topic) {
    return () => topic.offsets("latest");
  },
};

/**
 * The last fault of a run: no broker reaches another for a long time, and one stays paused or cut off afterwards. The
 * clients of the run continue meanwhile. Further clients begin at that broker and wait through the outage, and each
 * must finish within two seconds after the other brokers serve.
 */
export class LongOutage {
  readonly #simulation: ClusterSimulation;
  readonly #random: RandomStream;
  readonly #clients: SimClient[] = [];
  readonly #prepared = new Set<string>();
  readonly #waiting = new Set<string>();
  #hasBegun = false;

  constructor(simulation: ClusterSimulation, random: RandomStream) {
    this.#simulation = simulation;
    this.#random = random;
  }

  /** Needs a cluster that has recovered from the other faults. The topic stays out of the history. @throws Violation */
  async run(): Promise<void> {
    const { world, network, brokers, plan, tally, recorder } = this.#simulation;
    const victim = this.#random.pick(brokers) as SimBroker;
    for (const partition of PARTITIONS) recorder.leaveOut(`${TOPIC}/${partition}`);
    for (const [name, operation] of Object.entries(OPERATIONS)) {
      this.#start(name, operation, victim);
      await this.#require(`the ${name} is prepared`, () => this.#prepared.has(name), PATIENCE_MS);
    }
    const hosts = brokers.map(({ machine }) => machine.name);
    const isPaused = this.#random.oneIn(2);
    world.note("faults", `a long outage, after which ${victim.machine.name} stays ${isPaused ? "paused" : "cut off"}`);
    tally.faults["long outage"] = 1;
    for (const host of hosts) network.faults.isolate(host, hosts);
    if (isPaused) victim.process?.pause();
    this.#hasBegun = true;
    await world.run(world.nowMs + this.#random.between(OUTAGE_MS.min, OUTAGE_MS.max) * plan.pace);

    const others = hosts.filter((host) => host !== victim.machine.name);
    for (const from of others) for (const to of others) network.link(from, to).unblock();
    await this.#require("the other brokers serve", () => this.#servesWithout(victim), PATIENCE_MS);
    await this.#require("the waiting clients move on", () => this.#waiting.size === 0, MOVES_ON_MS);
    for (const client of this.#clients) client.crash();
    network.faults.heal();
    victim.process?.resume();
  }

  #start(name: string, operation: Operation, first: SimBroker): void {
    const { world, network, plan } = this.#simulation;
    const work = async (life: ClientLife): Promise<void> => {
      const run = await operation(life.quire.topic<number>(TOPIC));
      this.#prepared.add(name);
      while (!this.#hasBegun) await life.pause(STEP_MS * plan.pace);
      await run();
      this.#waiting.delete(name);
      client.end();
    };
    const connect = { ...timingOptions(plan.pace, PATIENCE_MS), direct: true };
    const client = new SimClient({ world, network, name: `outage-${name}`, brokers: [first.address], connect, work });
    this.#clients.push(client);
    this.#waiting.add(name);
    client.start();
  }

  /** Whether the other brokers have their links again, and one of them leads each replica set that the clients need. */
  #servesWithout(victim: SimBroker): boolean {
    const others = this.#simulation.brokers.filter((broker) => broker !== victim);
    const views = others.map(({ routing }) => routing?.view);
    const sets = replicasBySet(others.flatMap(({ replicas }) => replicas ?? []));
    const partitions = views[0]?.topic(TOPIC)?.assignments ?? [];
    return (
      views.every((view) => view?.brokers().every(({ nodeId }) => nodeId === victim.nodeId || view.isAlive(nodeId))) &&
      [METADATA_REPLICA_SET, ...partitions.map(({ replicaSetId }) => replicaSetId)].every((id) =>
        sets.get(id)?.some(({ serving }) => serving),
      )
    );
  }

  async #require(claim: string, holds: () => boolean, withinMs: number): Promise<void> {
    const { world, plan } = this.#simulation;
    for (
      const endMs = world.nowMs + withinMs * plan.pace;
      !holds();
      await world.run(world.nowMs + STEP_MS * plan.pace)
    ) {
      if (world.nowMs < endMs) continue;
      throw new Violation({
        invariant: "no wait outlasts a long outage",
        subject: claim,
        expected: `within ${(withinMs * plan.pace) / 1_000} simulated seconds`,
        actual: `it has not happened; still waiting: ${[...this.#waiting].join(", ")}`,
        evidence: [],
      });
    }
  }
}

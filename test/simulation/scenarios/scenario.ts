import assert from "node:assert/strict";
import { QuireError } from "../../../src/base/errors.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { connectWith } from "../../../src/client/connect.ts";
import { startLocalMemberHost } from "../../../src/client/consume/local-member-host.ts";
import type { ConnectOptions, CreateTopicOptions, Queue, Quire, Topic } from "../../../src/client/index.ts";
import { Isolation } from "../../../src/client/queue/isolation.ts";
import { EPOCH_MS, Machine } from "../../../src/testing/kernel/machine.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { World } from "../kernel/world.ts";
import { SimBroker, type SimBrokerOptions } from "../run/sim-broker.ts";

export const SECOND_MS = 1_000;
export const MINUTE_MS = 60_000;
export const DAY_MS = 86_400_000;
export const GROUP = "workers";

const TOPIC = "jobs";
const STEP_MS = 100;
const SCENARIO_MS_MAX = 120 * MINUTE_MS;

/** A client on a machine of its own, with the topic of the scenario. */
export interface ScenarioClient {
  readonly quire: Quire;
  readonly topic: Topic<number>;
  readonly queue: Queue;
  readonly process: SimProcess;
}

type BrokerChoices = Partial<
  Pick<
    SimBrokerOptions,
    | "foundingLevel"
    | "founders"
    | "measures"
    | "racks"
    | "hasMetrics"
    | "listensForCalls"
    | "listeners"
    | "keepsGroups"
    | "flags"
    | "openTierStore"
    | "journalBytesMax"
    | "smallLogBytesMax"
  >
> & {
  readonly seed?: number;
  /** How many lines of the trace are kept, which include the brokers' logs. Default: none. */
  readonly linesMax?: number;
  /** Whether a broker may end because it cannot use its damaged folder. */
  readonly mayRefuseFolder?: boolean;
};

/** Three simulated brokers, to which nothing happens but what a test does. */
export class Scenario {
  readonly world: World;
  readonly network: SimNetwork;
  /** The founders. If the choices name fewer than three, the others are off. */
  readonly brokers: readonly SimBroker[];
  /** The node ids of the brokers that have ended because they were removed. */
  readonly removed: number[] = [];
  readonly #choices: BrokerChoices;
  readonly #isolations = new Map<SimProcess, Isolation>();
  #clients = 0;

  private constructor({ seed = 1, linesMax = 0, ...choices }: BrokerChoices) {
    this.world = new World({ seed, trace: { linesMax } });
    this.network = new SimNetwork(this.world, this.world.random("network"));
    this.#choices = choices;
    this.brokers = numbers(Math.max(choices.founders ?? 0, 3)).map((at) => this.#newBroker({ nodeId: at + 1 }));
  }

  /** Runs `script` in simulated time. It gets a client that has created a topic, by default with one partition. */
  static async run(
    script: (scenario: Scenario, client: ScenarioClient) => Promise<void>,
    topic: CreateTopicOptions = {},
    brokers: BrokerChoices = {},
  ): Promise<void> {
    const scenario = new Scenario(brokers);
    const { world } = scenario;
    let hasEnded = false;
    const begin = async (): Promise<void> => {
      for (const broker of scenario.brokers) broker.start();
      await scenario.sleep(3 * SECOND_MS);
      const client = await scenario.connect();
      await client.topic.create({ partitions: 1, replicas: 3, ...topic });
      await script(scenario, client);
      hasEnded = true;
    };
    world.after(0, "script", () => void begin().catch((thrown: unknown) => world.fail(thrown)));
    while (!hasEnded && world.nowMs < SCENARIO_MS_MAX) await world.run(world.nowMs + SECOND_MS);
    assert.ok(hasEnded, "the scenario ends");
  }

  /** The true time, in milliseconds since 1970. */
  get nowMs(): number {
    return Math.floor(EPOCH_MS + this.world.nowMs);
  }

  get controller(): SimBroker | undefined {
    return this.brokers.find(({ replicas }) => replicas?.get(METADATA_REPLICA_SET)?.serving);
  }

  /** The leader of the topic's first partition. */
  get leader(): SimBroker | undefined {
    const sets = this.brokers.flatMap(({ replicas }) =>
      [...(replicas?.all() ?? [])].map(({ replicaSetId }) => replicaSetId),
    );
    const [first = METADATA_REPLICA_SET] = sets.filter((id) => id !== METADATA_REPLICA_SET).sort((a, b) => a - b);
    return this.brokers.find(({ replicas }) => replicas?.get(first)?.serving);
  }

  /** Connects a client in a new process, or in that of another client. */
  async connect(options: Partial<ConnectOptions> = {}, beside?: ScenarioClient): Promise<ScenarioClient> {
    const process = beside?.process ?? new Machine({ world: this.world, name: `client-${++this.#clients}` }).start();
    const isolation = this.#isolations.getOrInsertComputed(process, () => new Isolation(process.clock));
    const { clock, random, hold } = process;
    const { dial } = this.network.portsOf(process);
    const ports = {
      clock,
      random,
      hold,
      dial,
      isolation,
      processName: () => process.name,
      startMemberHost: startLocalMemberHost({ clock, random, dial }),
    };
    const quire = await connectWith({ brokers: this.brokers.map(({ address }) => address), ...options }, ports);
    const topic = quire.topic<number>(TOPIC);
    return { quire, topic, queue: topic.queue(GROUP), process };
  }

  /** Starts a further broker. */
  join(nodeId: number, { through, flags }: { readonly through: number } & Pick<BrokerChoices, "flags">): SimBroker {
    const broker = this.#newBroker({ nodeId, joinsThrough: through }, flags);
    broker.join();
    return broker;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.world.after(ms, "script", resolve));
  }

  async until(holds: () => unknown, withinMs = MINUTE_MS): Promise<void> {
    for (const endMs = this.nowMs + withinMs; !(await holds()); await this.sleep(STEP_MS))
      assert.ok(this.nowMs < endMs, `within ${withinMs} ms: ${holds}`);
  }

  /** Kills the leader of the first partition, waits for the next one, and starts the broker again. */
  async failOver(): Promise<void> {
    const former = this.leader;
    former?.process?.die();
    await this.until(() => this.leader);
    former?.start();
  }

  #newBroker(
    identity: Pick<SimBrokerOptions, "nodeId" | "joinsThrough">,
    ownFlags: BrokerChoices["flags"] = {},
  ): SimBroker {
    return new SimBroker({
      ...identity,
      ...{
        world: this.world,
        network: this.network,
        founders: 3,
        racks: 1,
        pace: 1,
        journalBytesMax: 0,
        inflightBytesMax: 4 * MIB,
      },
      ...this.#choices,
      flags: { ...this.#choices.flags, ...ownFlags },
      observer: { observe: (_process, _disk, created) => ({ decorate: (options) => options, created }) },
      onDeath: () => {},
      onEnd: ({ nodeId }, reason) => {
        const why = reason instanceof QuireError ? reason.reason : undefined;
        const isRefusal = why === "LOG_CORRUPT" || why === "DATA_FOLDER_MISMATCH";
        if (why === "BROKER_REMOVED") this.removed.push(nodeId);
        else if (!isRefusal || this.#choices.mayRefuseFolder !== true) this.world.fail(reason);
      },
    });
  }
}

/** A handler that never ends. */
export const hang = (): Promise<never> => new Promise(() => {});

export const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

export function assertBetween(value: number, min: number, max: number): void {
  assert.ok(value >= min && value <= max, `${value} is from ${min} to ${max}`);
}

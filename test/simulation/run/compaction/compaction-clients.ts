import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.js";
import type { SimNetwork } from "../../../../src/testing/network/sim-network.js";
import type { World } from "../../kernel/world.js";
import { ignoreRefusal } from "../queues/sim-worker.js";
import { type ClientLife, SimClient, type SimClientOptions } from "../sim-client.js";
import type { CompactionObserver } from "./compaction-observer.js";
import type { CompactionPlan } from "./compaction-plan.js";
import { consumeKeys, keepTable, readAllReplicas, readRange } from "./keyed-readers.js";
import { type KeyedContext, writeKeys } from "./keyed-writers.js";

export interface CompactionClientsOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: CompactionPlan;
  readonly brokers: readonly string[];
  readonly connect: NonNullable<SimClientOptions["connect"]>;
  readonly observer: CompactionObserver;
  /** The clients wait until the topics exist. */
  readonly isReady: () => boolean;
}

type Work<Result> = (life: ClientLife, context: KeyedContext) => Promise<Result>;

/** The longest time until a dead client is started again. */
const RESTART_MS_MAX = 2_000;
const RETRY_MS = 200;

/** All clients of the compacted topic. */
export class CompactionClients {
  /** They end with the faults. */
  readonly writers: readonly SimClient[];
  /** The readers. They go on after the faults, and end after their last check. */
  readonly finishers: readonly SimClient[];
  readonly observer: CompactionObserver;
  readonly #options: CompactionClientsOptions;
  readonly #finished = new Set<string>();
  #areFaultsOver = false;
  #haveWritersEnded = false;

  constructor(options: CompactionClientsOptions) {
    this.#options = options;
    const { plan, observer } = options;
    this.observer = observer;
    this.writers = plan.writers.map((writer, at) =>
      this.#create(`keys${at + 1}`, (life, context) => writeKeys(life, context, writer)),
    );
    this.finishers = [
      ...Array.from({ length: plan.tables }, (_, at) => this.#reader(`table${at + 1}`, keepTable)),
      ...(plan.hasGroup ? [this.#reader("consumer", consumeKeys)] : []),
      this.#reader("ranges", readRange),
      this.#reader("replicas", readAllReplicas),
    ];
  }

  faultsEnded(): void {
    this.#areFaultsOver = true;
    for (const client of this.finishers) client.start();
  }

  writersEnded(): void {
    this.#haveWritersEnded = true;
  }

  /** The names of the readers that have not passed their last check. */
  unfinished(): string[] {
    return this.finishers.map(({ name }) => name).filter((name) => !this.#finished.has(name));
  }

  #reader(name: string, read: Work<boolean>): SimClient {
    const client: SimClient = this.#create(name, async (life, context) => {
      while (life.isOn() && (await read(life, context).catch(ignoreRefusal)) !== true) await life.pause(RETRY_MS);
      if (!life.isOn()) return;
      this.#finished.add(name);
      client.end();
    });
    return client;
  }

  #create(name: string, work: Work<void>): SimClient {
    const { world, network, brokers, plan, observer, isReady, connect } = this.#options;
    const random = world.random(`client ${name}`);
    const isQuiet = (): boolean => this.#haveWritersEnded && !observer.hasOpenTransaction;
    const context = { client: name, random, plan, observer, isQuiet, areFaultsOver: () => this.#areFaultsOver };
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers,
      connect: { ...connect, deliveryTimeoutMs: 5_000 },
      startMemberHost: startLocalMemberHost,
      work: async (life) => {
        life.process.onDeath(
          () => void world.after(random.between(0, RESTART_MS_MAX), "client restart", () => client.start()),
        );
        while (life.isOn() && !isReady()) await life.pause(RETRY_MS);
        await work(life, context).catch((error: unknown) => world.fail(error));
      },
    });
    return client;
  }
}

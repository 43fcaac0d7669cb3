import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import type { World } from "../../kernel/world.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import { type ClientLife, SimClient, type SimClientOptions } from "../sim-client.ts";
import { type Ending, EVERY_BROKER, type Goal, type Workload } from "../simulated-protocol.ts";
import type { CompactionObserver } from "./compaction-observer.ts";
import type { CompactionPlan } from "./compaction-plan.ts";
import { consumeKeys, keepTable, readAllReplicas, readRange } from "./keyed-readers.ts";
import { type KeyedContext, writeKeys } from "./keyed-writers.ts";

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
/** The reader that makes each replica the leader in turn. */
const REPLICAS = "replicas";

/** All clients of the compacted topic. */
export class CompactionClients implements Workload {
  /** They end with the faults. */
  readonly writers: readonly SimClient[];
  /** The readers. They go on after the faults, and end after their last check. */
  readonly clients: readonly SimClient[];
  readonly observer: CompactionObserver;
  readonly #options: CompactionClientsOptions;
  readonly #finished = new Set<string>();
  #areFaultsOver = false;
  #haveWritersEnded = false;
  #hasEveryBroker = false;

  constructor(options: CompactionClientsOptions) {
    this.#options = options;
    const { plan, observer } = options;
    this.observer = observer;
    this.writers = plan.writers.map((writer, at) =>
      this.#create(`keys${at + 1}`, (life, context) => writeKeys(life, context, writer)),
    );
    this.clients = [
      ...Array.from({ length: plan.tables }, (_, at) => this.#reader(`table${at + 1}`, keepTable)),
      ...(plan.hasGroup ? [this.#reader("consumer", consumeKeys)] : []),
      this.#reader("ranges", readRange),
      this.#reader(REPLICAS, async (life, context) => this.#hasEveryBroker && (await readAllReplicas(life, context))),
    ];
  }

  faultsEnded(): void {
    this.#areFaultsOver = true;
    for (const client of this.clients) client.start();
  }

  /** A broken rule explains more than the goal that it keeps from being reached, so the check comes in any case. */
  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals()).finally(() => ending.isDeceived() || this.observer.check());
  }

  *#goals(): Iterable<Goal> {
    const unfinished = (): string[] => this.clients.flatMap(({ name }) => (this.#finished.has(name) ? [] : name));
    this.#haveWritersEnded = true;
    yield ["the readers of a compacted topic reach its end", () => unfinished().filter((name) => name !== REPLICAS)];
    yield EVERY_BROKER;
    this.#hasEveryBroker = true;
    yield ["compaction removes all replaced records", unfinished];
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

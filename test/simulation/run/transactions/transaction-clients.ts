import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import type { World } from "../../kernel/world.ts";
import { type ClientLife, SimClient, type SimClientOptions } from "../sim-client.ts";
import { type Ending, type Goal, obstacleOf, stillWorking, type Workload } from "../simulated-protocol.ts";
import type { ClientContext } from "./client-context.ts";
import { fetchAll, subscribe } from "./committed-readers.ts";
import { RawCalls } from "./raw-calls.ts";
import { RawClient } from "./raw-client.ts";
import type { TransactionObserver } from "./transaction-observer.ts";
import type { TransactionsPlan } from "./transaction-plan.ts";
import { TRANSACTIONS_NAME } from "./transaction-recorder.ts";
import { runConsumer, runWorker } from "./transactional-handlers.ts";
import { writeTransactions } from "./write-transactions.ts";

export interface TransactionClientsOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: TransactionsPlan;
  readonly brokers: readonly string[];
  readonly connect: NonNullable<SimClientOptions["connect"]>;
  readonly observer: TransactionObserver;
  /** The clients wait until the topics exist. */
  readonly isReady: () => boolean;
}

/** The longest time until a dead client is started again. */
const RESTART_MS_MAX = 2_000;
const READY_CHECK_MS = 200;
/** Shorter than some faults, so that transactions end with an unknown outcome. */
const DELIVERY_TIMEOUT_MS = 4_000;

/** All clients that write or read transactions in a run. */
export class TransactionClients implements Workload {
  /** The clients that end with the faults. */
  readonly others: readonly SimClient[];
  /** The consumers and the workers. They go on after the faults, until they have processed all records. */
  readonly clients: readonly SimClient[];
  readonly observer: TransactionObserver;
  readonly #options: TransactionClientsOptions;
  #areFaultsOver = false;

  constructor(options: TransactionClientsOptions) {
    this.#options = options;
    const { plan, observer } = options;
    const callsOf = ({ process }: ClientLife, context: ClientContext): RawCalls =>
      new RawCalls(process, context, options);
    this.observer = observer;
    this.others = [
      ...plan.writers.map((writer, at) =>
        this.#create(`writer${at + 1}`, (life, context) => writeTransactions(life, context, writer), writer.isNamed),
      ),
      ...plan.rawClients.map((raw, at) =>
        this.#create(`raw${at + 1}`, (life, context) =>
          new RawClient(life, context, raw, callsOf(life, context)).run(),
        ),
      ),
      this.#create("subscriber", subscribe),
      this.#create("fetcher", (life, context) => fetchAll(life, context, callsOf(life, context))),
    ];
    this.clients = [
      ...plan.members.map((member, at) =>
        this.#create(`member${at + 1}`, (life, context) => runConsumer(life, context, member)),
      ),
      ...plan.workers.map((worker, at) =>
        this.#create(`worker${at + 1}`, (life, context) => runWorker(life, context, worker)),
      ),
    ];
  }

  faultsEnded(): void {
    this.#areFaultsOver = true;
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals());
  }

  *#goals(): Iterable<Goal> {
    const unsettled = obstacleOf(() => this.observer.whyUnsettled());
    yield ["transactions end", unsettled];
    for (const client of this.clients) client.end();
    const unclosed = (): string[] => stillWorking(this.clients.filter(({ process }) => process !== undefined));
    yield ["transactional clients close, and leave no transaction open", () => [...unclosed(), ...unsettled()]];
  }

  #create(name: string, work: (life: ClientLife, context: ClientContext) => Promise<void>, isNamed = false): SimClient {
    const { world, network, brokers, plan, observer, isReady } = this.#options;
    const random = world.random(`client ${name}`);
    const context = {
      client: name,
      random,
      recorder: observer.recorder,
      topics: plan.topics,
      areFaultsOver: () => this.#areFaultsOver,
    };
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers,
      connect: {
        ...this.#options.connect,
        deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
        ...(isNamed && { producer: TRANSACTIONS_NAME }),
      },
      startMemberHost: startLocalMemberHost,
      work: async (life) => {
        life.process.onDeath(
          () => void world.after(random.between(0, RESTART_MS_MAX), "client restart", () => client.start()),
        );
        while (life.isOn() && !isReady()) await life.pause(READY_CHECK_MS);
        await work(life, context);
      },
    });
    return client;
  }
}

import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import type { World } from "../../kernel/world.ts";
import type { HistoryRecorder } from "../history-recorder.ts";
import { type ClientLife, SimClient, type SimClientOptions } from "../sim-client.ts";
import { type Ending, type Goal, obstacleOf, stillWorking, type Workload } from "../simulated-protocol.ts";
import { sendJobs } from "./job-sender.ts";
import { runPollingWorker } from "./polling-worker.ts";
import type { QueueObserver } from "./queue-observer.ts";
import { operateQueues } from "./queue-operator.ts";
import type { QueueGroupPlan, QueuesPlan, WorkerPlan } from "./queue-plan.ts";
import { runWorker } from "./sim-worker.ts";

export interface QueueClientsOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: QueuesPlan;
  readonly brokers: readonly string[];
  readonly connect: NonNullable<SimClientOptions["connect"]>;
  readonly recorder: HistoryRecorder;
  readonly observer: QueueObserver;
}

/** The longest time until a dead worker is started again. */
const RESTART_MS_MAX = 5_000;

/** All clients that use the queue groups of a run. */
export class QueueClients implements Workload {
  readonly senders: readonly SimClient[];
  /** The workers and the operator. They go on after the faults, until all jobs are finished. */
  readonly clients: readonly SimClient[];
  readonly observer: QueueObserver;
  readonly #options: QueueClientsOptions;
  /** The id of each worker's group, by the id of the worker. */
  readonly #groupIds = new Map<string, number>();
  #areFaultsOver = false;

  constructor(options: QueueClientsOptions) {
    this.#options = options;
    const { plan, observer, recorder } = options;
    const areFaultsOver = (): boolean => this.#areFaultsOver;
    this.observer = observer;
    this.senders = plan.senders.map((sender, at) =>
      this.#create(`s${at + 1}`, (life, random) => sendJobs(life, { plan: sender, random, recorder, observer })),
    );
    this.clients = [
      ...plan.groups.flatMap((group) =>
        group.workers.map((worker, at) => this.#createWorker(`${group.name}-w${at + 1}`, group, worker)),
      ),
      this.#create("queue-operator", (life, random) => operateQueues(life, { plan, random, observer, areFaultsOver })),
    ];
  }

  faultsEnded(): void {
    this.#areFaultsOver = true;
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals(ending));
  }

  *#goals(ending: Ending): Iterable<Goal> {
    const names = this.#options.plan.groups.map(({ name }) => name);
    const unsettled = (): ReturnType<QueueObserver["whyUnsettled"]> => this.observer.whyUnsettled(names);
    yield ["queue groups finish their jobs", obstacleOf(() => unsettled()?.why), () => unsettled()?.events ?? []];
    for (const client of this.clients) client.end();
    yield ["all workers close", () => stillWorking(this.clients.filter(({ process }) => process !== undefined))];
    this.observer.checkAtEnd({ mayBeHalted: ending.mayBeHalted() });
  }

  #createWorker(name: string, group: QueueGroupPlan, plan: WorkerPlan): SimClient {
    const { world, network, brokers, observer } = this.#options;
    const client = this.#create(name, (life, random) => {
      life.process.onDeath(
        () => void world.after(random.between(0, RESTART_MS_MAX), "client restart", () => client.start()),
      );
      const options = { group, plan, random, observer, areFaultsOver: () => this.#areFaultsOver };
      return plan.polls
        ? runPollingWorker(life, options, network, brokers)
        : runWorker(life, options, (id) => this.#groupIds.get(id) ?? 0);
    });
    return client;
  }

  #create(name: string, work: (life: ClientLife, random: RandomStream) => Promise<void>): SimClient {
    const { world, network, brokers, connect } = this.#options;
    return new SimClient({
      world,
      network,
      name,
      brokers,
      connect,
      startMemberHost: (ports) => (onEvent, onFailure) => {
        const host = startLocalMemberHost(ports)(onEvent, onFailure);
        return {
          post: (message) => {
            if (message.type === "renew") this.#groupIds.set(message.plan.workerId, message.plan.queueId);
            host.post(message);
          },
          close: () => host.close(),
        };
      },
      work: (life) => work(life, world.random(`client ${name}`)),
    });
  }
}

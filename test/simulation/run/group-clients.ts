import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import type { World } from "../kernel/world.ts";
import type { GroupObserver } from "./group-observer.ts";
import { operateGroup } from "./group-operator.ts";
import type { GroupPlan } from "./group-plan.ts";
import type { HistoryRecorder } from "./history-recorder.ts";
import { sendLateRequests } from "./late-requests.ts";
import { type ClientLife, SimClient, type SimClientOptions } from "./sim-client.ts";
import { runGroupMember } from "./sim-group-member.ts";
import { type Ending, type Goal, obstacleOf, stillWorking, type Workload } from "./simulated-protocol.ts";
import { whyGroupUnsettled } from "./unsettled-group.ts";

export interface GroupClientsOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plans: readonly GroupPlan[];
  readonly pace: number;
  readonly brokers: readonly string[];
  readonly connect: SimClientOptions["connect"];
  readonly recorder: HistoryRecorder;
  readonly observer: GroupObserver;
}

/** The longest time until a dead client is started again. */
const RESTART_MS_MAX = 10_000;

/**
 * All clients that use the consumer groups of a run: the members and, for each group, an operator and a sender of late
 * requests.
 */
export class GroupClients implements Workload {
  readonly clients: readonly SimClient[];
  readonly observer: GroupObserver;
  readonly #options: GroupClientsOptions;
  readonly #members: readonly SimClient[];
  /** The groups whose members should stay away. */
  readonly #awayGroups = new Set<string>();
  #areFaultsOver = false;
  #isEnding = false;

  constructor(options: GroupClientsOptions) {
    this.#options = options;
    const { plans, observer } = options;
    this.observer = observer;
    for (const { name, commit, from } of plans) observer.addGroup({ group: name, commit, from });
    this.#members = plans.flatMap((group) => group.members.map((_, at) => this.#createMember(group, at)));
    const others = plans.flatMap((group) => [this.#createOperator(group), this.#createLateSender(group)]);
    this.clients = [...this.#members, ...others];
  }

  /** After the faults, all members join and stay, and the other clients end. */
  faultsEnded(): void {
    this.#areFaultsOver = true;
    this.#awayGroups.clear();
    for (const client of this.clients)
      if (this.#members.includes(client)) client.start();
      else client.end();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals()).finally(() => this.#end());
  }

  *#goals(): Iterable<Goal> {
    const events = (): readonly string[] => this.observer.lastEvents();
    yield ["consumer groups settle", obstacleOf(() => this.#whyUnsettled()), events];
    this.#end();
    yield ["all members leave their consumer groups", () => stillWorking(this.clients), events];
  }

  /** Returns why a group has not settled; undefined if all have. */
  #whyUnsettled(): string | undefined {
    const { plans, observer } = this.#options;
    for (const plan of plans) {
      const why = whyGroupUnsettled(plan, observer);
      if (why !== undefined) return `group ${plan.name}: ${why}`;
    }
    return undefined;
  }

  #end(): void {
    this.#isEnding = true;
    for (const client of this.clients) client.end();
  }

  #createClient(name: string, work: (life: ClientLife, random: RandomStream) => Promise<void>): SimClient {
    const { world, network, brokers, connect, observer, pace } = this.#options;
    const random = world.random(`client ${name}`);
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers,
      ...(connect !== undefined && { connect }),
      startMemberHost: (ports, process) => observer.owned.observeHost(ports, process),
      work: async (life) => {
        life.process.onDeath(() => {
          if (!this.#isEnding)
            world.after(random.between(0, RESTART_MS_MAX) * pace, "client restart", () => client.start());
        });
        await work(life, random);
      },
    });
    return client;
  }

  #createMember(group: GroupPlan, at: number): SimClient {
    const { pace, observer, recorder } = this.#options;
    const name = `${group.name}-${at + 1}`;
    const plan = group.members[at] as GroupPlan["members"][number];
    const [areFaultsOver, mustStayAway] = [() => this.#areFaultsOver, () => this.#awayGroups.has(group.name)];
    return this.#createClient(name, (life, random) =>
      runGroupMember(life, { name, group, plan, pace, random, observer, recorder, areFaultsOver, mustStayAway }),
    );
  }

  #createOperator(group: GroupPlan): SimClient {
    const { world, pace, observer } = this.#options;
    return this.#createClient(`${group.name}-operator`, (life, random) =>
      operateGroup(life, {
        world,
        group,
        pace,
        random,
        observer,
        members: this.#members.filter(({ name }) => name.startsWith(`${group.name}-`)),
        areFaultsOver: () => this.#areFaultsOver,
        setAway: (isAway) => void (isAway ? this.#awayGroups.add(group.name) : this.#awayGroups.delete(group.name)),
      }),
    );
  }

  #createLateSender(group: GroupPlan): SimClient {
    const { network, brokers, observer } = this.#options;
    return this.#createClient(`${group.name}-late`, (life, random) =>
      sendLateRequests(life, { network, brokers, group, random, observer }),
    );
  }
}

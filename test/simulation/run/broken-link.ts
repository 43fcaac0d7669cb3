import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../../src/base/ids.ts";
import type { ClusterStatus } from "../../../src/client/index.ts";
import { allTopics } from "../../../src/core/cluster/all-topics.ts";
import { Violation } from "../checkers/violation.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { SimBroker } from "./sim-broker.ts";
import { SimClient, timingOptions } from "./sim-client.ts";

/** The time without other faults in which brokers start, connect and elect leaders, at the default pace. */
const QUIET_MS = 10_000;
const STEP_MS = 1_000;
const ANSWER_MS_MAX = 60_000;

/** What works at one moment, as the brokers themselves know it. */
interface Working {
  /** The process of each broker that answers clients. */
  readonly processes: ReadonlyMap<SimBroker, unknown>;
  /** The term of each replica set with a leader that serves. */
  readonly terms: ReadonlyMap<ReplicaSetId, number>;
  readonly partitions: ReadonlySet<ReplicaSetId>;
}

/**
 * Breaks the link between two brokers, in one or both directions, and keeps it broken beyond the end of the other
 * faults. A third of the plain runs have this, and mixed runs with the feature. The status of the cluster must then
 * tell the truth to a client that reaches all brokers, and to one that reaches only one end of the link. The
 * leaderships must leave both ends.
 */
export class BrokenLink {
  readonly #simulation: ClusterSimulation;
  #broken: { readonly ends: readonly [SimBroker, SimBroker]; readonly mend: () => void } | undefined;

  constructor(simulation: ClusterSimulation) {
    this.#simulation = simulation;
  }

  get isBroken(): boolean {
    return this.#broken !== undefined;
  }

  get ends(): readonly SimBroker[] {
    return this.#broken?.ends ?? [];
  }

  start(): void {
    const { world, network, brokers, plan, tally, isPlain } = this.#simulation;
    const random = world.random("broken link");
    const founders = brokers.filter(({ isOff }) => !isOff);
    const from = random.pick(founders);
    const to = random.pick(founders.filter((broker) => broker !== from));
    const isOneWay = random.oneIn(3);
    const isDrawn = plan.mix?.has("broken link") ?? (isPlain && random.oneIn(3));
    if (!isDrawn || from === undefined || to === undefined) return;
    world.after(random.fraction() * plan.faultsMs * 0.9, "broken link", () => {
      const mend = network.faults.breakLink(from.machine.name, to.machine.name, { isOneWay });
      this.#broken = { ends: [from, to], mend };
      tally.faults["broken link"] = 1;
    });
  }

  /** Call this after the other faults have ended. Checks the status, and then mends the link. */
  async checkAndMend(): Promise<void> {
    if (this.#broken === undefined) return;
    const { ends } = this.#broken;
    const { world, plan, addresses, brokers, network } = this.#simulation;
    await world.run(world.nowMs + QUIET_MS * plan.pace);
    await this.#checkLeaders(ends);
    await this.#check("status-everywhere", addresses, ends);
    const [entry] = ends;
    const unreachable = brokers.filter((broker) => broker !== entry).map(({ machine }) => machine.name);
    for (const host of unreachable) network.link("status-one-address", host).block("all");
    if (entry.routing?.view.ready === true) await this.#check("status-one-address", [entry.address], ends);
    this.mend();
  }

  mend(): void {
    this.#broken?.mend();
    this.#broken = undefined;
  }

  /** A leadership counts only if it is still at an end of the link after a further quiet time. */
  async #checkLeaders(ends: readonly SimBroker[]): Promise<void> {
    const { world, plan, tally } = this.#simulation;
    const kept = this.#movableFrom(ends);
    tally.faults["leaders during a broken link"] = 1;
    if (kept.length === 0) return;
    await world.run(world.nowMs + QUIET_MS * plan.pace);
    const still = this.#movableFrom(ends).find((leadership) => kept.includes(leadership));
    if (still === undefined) return;
    throw new Violation({
      invariant: "the ends of a broken link give up their leaderships",
      subject: still,
      expected: "a leader that all brokers reach",
      actual: "it leads beside a complete replica on a broker that reaches both ends",
      evidence: world.trace.lines().slice(-30),
    });
  }

  /** Describes the leaderships at the ends for which a healthy third broker has a complete replica. */
  #movableFrom(ends: readonly SimBroker[]): string[] {
    const isHub = (nodeId: NodeId): boolean => {
      const { routing, diskHealth } = this.#simulation.brokers[nodeId - 1] ?? {};
      const view = routing?.view;
      if (view === undefined || diskHealth !== "healthy" || view.broker(nodeId)?.state !== undefined) return false;
      return ends.every((end) => end.nodeId !== nodeId && view.isAlive(end.nodeId as NodeId));
    };
    return ends.flatMap(({ machine, replicas }) =>
      [...(replicas?.all() ?? [])].flatMap((replica) => {
        const { serving, configuration, commitIndex, replicaSetId, term } = replica;
        const hasTaker = configuration.voters.some(
          ({ nodeId, replicaId }) => serving && isHub(nodeId) && (replica.matchOf(replicaId) ?? 0) >= commitIndex,
        );
        return hasTaker ? `replica set ${replicaSetId} at ${machine.name} in term ${term}` : [];
      }),
    );
  }

  async #check(name: string, brokers: readonly string[], ends: readonly SimBroker[]): Promise<void> {
    const { world, plan, tally } = this.#simulation;
    const before = this.#working();
    // The other brokers need a moment to learn of a leader that was just elected.
    await world.run(world.nowMs + STEP_MS * plan.pace);
    const status = await this.#ask(name, brokers);
    const after = this.#working();
    const steady = [...after.processes].flatMap(([broker, process]) =>
      before.processes.get(broker) === process ? broker : [],
    );
    // Without a third broker, nobody can know that both ends run.
    const isWitnessed = steady.some(
      (broker) => !ends.includes(broker) && broker.routing?.view.controller !== undefined,
    );
    if (!isWitnessed || !ends.every((end) => steady.includes(end))) return;
    const served = [...after.terms].filter(([id, term]) => before.terms.get(id) === term).map(([id]) => id);
    const unserved = new Set([...before.partitions, ...after.partitions]);
    for (const id of served) unserved.delete(id);
    const untruth =
      status === undefined
        ? "there is no status"
        : untruthIn(status, {
            running: steady.map(({ nodeId }) => nodeId),
            leaderlessMax: unserved.size,
            hasController: served.includes(METADATA_REPLICA_SET),
            link: ends.map(({ nodeId }) => nodeId),
          });
    tally.faults["status during a broken link"] = (tally.faults["status during a broken link"] ?? 0) + 1;
    if (untruth === undefined) return;
    throw new Violation({
      invariant: "the status calls no running broker and no serving partition down",
      subject: name,
      expected: `only the link between ${ends.map(({ machine }) => machine.name).join(" and ")} is broken`,
      actual: untruth,
      evidence: [JSON.stringify(status) ?? ""],
    });
  }

  async #ask(name: string, brokers: readonly string[]): Promise<ClusterStatus | undefined> {
    const { world, network, plan } = this.#simulation;
    let status: ClusterStatus | undefined;
    const client: SimClient = new SimClient({
      world,
      network,
      name,
      brokers,
      connect: timingOptions(plan.pace, ANSWER_MS_MAX),
      async work({ quire }) {
        status = await quire.status().catch(() => undefined);
        client.end();
      },
    });
    client.start();
    const endMs = world.nowMs + ANSWER_MS_MAX * plan.pace;
    while (!client.isDone && world.nowMs < endMs) await world.run(world.nowMs + STEP_MS);
    client.crash();
    return status;
  }

  #working(): Working {
    const processes = new Map<SimBroker, unknown>();
    const terms = new Map<ReplicaSetId, number>();
    const partitions = new Set<ReplicaSetId>();
    for (const broker of this.#simulation.brokers) {
      const { process, routing, replicas } = broker;
      if (process === undefined || routing?.view.ready !== true) continue;
      processes.set(broker, process);
      for (const { serving, replicaSetId, term } of replicas?.all() ?? []) if (serving) terms.set(replicaSetId, term);
      for (const { assignments } of allTopics(routing.view))
        for (const { replicaSetId } of assignments) partitions.add(replicaSetId);
    }
    return { processes, terms, partitions };
  }
}

interface Truth {
  readonly running: readonly number[];
  readonly leaderlessMax: number;
  readonly hasController: boolean;
  readonly link: readonly number[];
}

function untruthIn(status: ClusterStatus, { running, leaderlessMax, hasController, link }: Truth): string | undefined {
  const { brokers, leaderlessPartitions, controllerNodeId, brokenLinks, problems } = status;
  const down = brokers.find(({ nodeId, alive }) => !alive && running.includes(nodeId));
  if (down !== undefined) return `broker ${down.nodeId} is called down`;
  if (leaderlessPartitions > leaderlessMax)
    return `${leaderlessPartitions} partitions are called leaderless, but at most ${leaderlessMax} are`;
  if (hasController && controllerNodeId === 0) return "the controller is called missing";
  const areMembers = link.every((end) => brokers.some(({ nodeId }) => nodeId === end));
  const isNamed =
    brokenLinks.some(({ nodeIds }) => nodeIds.every((nodeId) => link.includes(nodeId))) &&
    problems.some(({ kind }) => kind === "LINK_BROKEN");
  return areMembers && !isNamed ? "the link is not named" : undefined;
}

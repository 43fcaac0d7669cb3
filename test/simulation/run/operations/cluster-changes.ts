import { KIB } from "../../../../src/base/limits.ts";
import { type Quire, QuireError } from "../../../../src/client/index.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { BrokerKeeper } from "../broker-keeper.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import type { OperationsPlan } from "../plan.ts";
import type { SimBroker } from "../sim-broker.ts";
import { type ClientLife, SimClient } from "../sim-client.ts";
import { newestMetadata } from "./unfinished-operations.ts";

/** Brokers are chosen at random, so a removal may take the last one of a rack. */
const ANY_RACKS = { allowFewerDomains: true };

export const drawOperations = (random: RandomStream): OperationsPlan => ({
  spareBrokers: 1 + random.below(3),
  pauseMs: random.pick([100, 300, 1_000]) ?? 1_000,
  rebuildAfterMs: random.pick([0, 2_000, 5_000]) ?? 0,
});

type Operations = Quire["admin"];

/**
 * A client that adds, drains, removes and replaces brokers, and moves partitions, without waiting for earlier
 * operations to complete. It keeps at least as many brokers as the cluster had founders, so that the metadata tolerates
 * the damaged disks of the plan.
 */
export class ClusterChanges {
  readonly client: SimClient;
  readonly #simulation: ClusterSimulation;
  readonly #keeper: BrokerKeeper;
  readonly #random: RandomStream;
  /** Brokers whose removal was requested, whatever the outcome of the request. */
  readonly #leaving = new Set<SimBroker>();
  /** Brokers whose machines are gone for good. */
  readonly #lost = new Set<SimBroker>();
  #areFaultsOver = false;

  constructor(simulation: ClusterSimulation, keeper: BrokerKeeper, { pauseMs }: OperationsPlan) {
    const { world, network, addresses, plan } = simulation;
    this.#simulation = simulation;
    this.#keeper = keeper;
    this.#random = world.random("cluster changes");
    const work = async (life: ClientLife): Promise<void> => {
      const operations = life.quire.admin;
      const figures = simulation.tally.protocol;
      await this.#join();
      while (!this.#areFaultsOver) {
        if (await this.#hasSucceeded(() => this.#random.pick(this.#choices(operations))?.()))
          figures["changes to the cluster"] = (figures["changes to the cluster"] ?? 0) + 1;
        await life.pause(2 * this.#random.fraction() * pauseMs * plan.pace);
      }
      // A request to resume a broker may have arrived late.
      for (const { nodeId } of this.#lost)
        while (!(await this.#hasSucceeded(() => operations.removeBroker(nodeId, ANY_RACKS)))) await this.#join(life);
      while (!(await this.#hasSucceeded(() => operations.throttleMoves(0)))) await life.pause(100);
      this.client.end();
    };
    this.client = new SimClient({
      world,
      network,
      name: "admin",
      brokers: addresses,
      connect: { adminTimeoutMs: 3_000 * plan.pace },
      work,
    });
  }

  faultsEnded(): void {
    this.#areFaultsOver = true;
  }

  #choices(operations: Operations): (() => unknown)[] {
    const random = this.#random;
    const any = (): number => random.pick(this.#members())?.nodeId ?? 1;
    const join = (): unknown => this.#join();
    const move = (): unknown => this.#move(operations);
    const remove = (): unknown => this.#remove(operations);
    return [
      ...[join, join, move, move, move, move, move, remove, remove],
      () => operations.drainBroker(random.pick(this.#staying())?.nodeId ?? 1),
      () => this.#resume(operations, any()),
      async () =>
        await operations.startMoves(
          (await operations.planRebalance()).moves.map(({ topic, partition, target }) => ({
            topic,
            partition,
            target,
          })),
        ),
      () => operations.cancelMoves("all"),
      () => operations.throttleMoves(random.oneIn(2) ? 0 : 64 * KIB),
    ];
  }

  async #join(life?: ClientLife): Promise<void> {
    const broker = this.#random.pick(this.#simulation.brokers.filter((one) => one.isOff && !this.#lost.has(one)));
    if (broker !== undefined) this.#leaving.delete(broker);
    broker?.join();
    await life?.pause(100);
  }

  async #move(operations: Operations): Promise<void> {
    const topic = this.#random.pick([...(newestMetadata(this.#simulation.brokers)?.topics.all.values() ?? [])]);
    if (topic === undefined) return;
    const free = this.#staying().map(({ nodeId }) => nodeId);
    const target = Array.from({ length: topic.replicas }).flatMap(() =>
      free.splice(this.#random.below(Math.max(1, free.length)), 1),
    );
    await operations.startMoves([{ topic: topic.name, partition: this.#random.below(topic.partitions), target }]);
  }

  /** Removes or replaces a broker. Its machine may be lost meanwhile, if another disk may be damaged. */
  async #remove(operations: Operations): Promise<void> {
    const { plan, observer } = this.#simulation;
    const staying = this.#staying();
    const broker = this.#random.pick(staying);
    if (broker === undefined || staying.length <= plan.brokers) return;
    const successor = this.#random.oneIn(3)
      ? this.#random.pick(staying.filter((other) => other !== broker))?.nodeId
      : undefined;
    this.#leaving.add(broker);
    await operations.removeBroker(broker.nodeId, { ...ANY_RACKS, ...(successor !== undefined && { successor }) });
    const { damaged } = this.#keeper;
    if (
      broker.isOff ||
      this.#areFaultsOver ||
      !this.#random.oneIn(3) ||
      !(damaged.has(broker) || damaged.size < plan.damagedDisksMax)
    )
      return;
    damaged.add(broker);
    observer.diskDamaged(broker.machine);
    this.#lost.add(broker);
    this.#keeper.switchOff(broker);
  }

  async #resume(operations: Operations, nodeId: number): Promise<void> {
    const broker = this.#simulation.brokers[nodeId - 1];
    if (broker === undefined || this.#lost.has(broker)) return;
    await operations.resumeBroker(nodeId);
    this.#leaving.delete(broker);
  }

  #members(): SimBroker[] {
    const { brokers } = this.#simulation;
    const members = new Set<number>(newestMetadata(brokers)?.brokers.all.keys());
    return brokers.filter(({ nodeId }) => members.has(nodeId));
  }

  #staying(): SimBroker[] {
    return this.#members().filter((broker) => !this.#leaving.has(broker));
  }

  async #hasSucceeded(work: () => unknown): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#simulation.world.log("admin", () => `operation fails: ${thrown.reason}: ${thrown.message}`);
      return false;
    }
  }
}

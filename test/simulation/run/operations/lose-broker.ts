import { METADATA_REPLICA_SET, type NodeId } from "../../../../src/base/ids.ts";
import type { MetadataSections } from "../../../../src/core/cluster/metadata/metadata-sections.ts";
import { Violation } from "../../checkers/violation.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import type { SimBroker } from "../sim-broker.ts";
import type { Ending } from "../simulated-protocol.ts";
import { stallReceiver } from "./stall-receiver.ts";
import { newestMetadata, whyOperationsUnfinished } from "./unfinished-operations.ts";

/** The time in which replicas catch up after the faults, at pace 1. */
const CALM_MS = 10_000;

/**
 * Takes a broker away while the clients work, and checks its rebuild. In half of the runs, a second machine is down at
 * first, and in half of them a receiver's disk stalls. The broker loses its disk for good, unless a partition or the
 * metadata still needs it.
 *
 * @returns the broker if it is still away
 */
export async function loseBroker(simulation: ClusterSimulation, ending: Ending): Promise<SimBroker | undefined> {
  const { world, brokers, plan, observer, tally } = simulation;
  const delayMs = (plan.operations?.rebuildAfterMs ?? 0) * plan.pace;
  if (delayMs === 0) return undefined;
  const random = world.random("lost broker");
  const wait = (ms: number): Promise<unknown> => world.run(world.nowMs + ms);
  const metadata = (): MetadataSections => newestMetadata(brokers) as MetadataSections;
  const idOf = ({ nodeId }: SimBroker): NodeId => nodeId as NodeId;
  await wait(CALM_MS * plan.pace);
  // A partition that still replaces the replica of a wiped disk would not survive a second loss.
  if (!(await ending.until(() => !brokers.some(leadsLearner))) && !ending.mayBeHalted())
    throw ending.timeout("the learners of all partitions become voters");
  const members = brokers.filter(({ isOff }) => !isOff);
  const lost = random.pick(members.filter((one) => metadata().brokers.all.get(idOf(one))?.state === undefined));
  if (lost === undefined || ending.mayBeHalted()) return undefined;

  const assertNotBegun = (invariant: string): void => {
    const begun = metadata().rebuilds.save().rebuilds?.begun ?? [];
    if (begun.length === 0) return;
    const actual = `moves off brokers ${begun} have started`;
    throw new Violation({ invariant, subject: lost.machine.name, expected: "no move", actual, evidence: [] });
  };
  // Without a second voter, no controller would be left to make a mistake.
  const second = random.pick(members.filter((one) => one !== lost && !metadata().brokers.voters.includes(idOf(one))));
  takeAway(lost);
  tally.faults["lost broker"] = 1;
  if (second !== undefined && random.oneIn(2)) {
    takeAway(second);
    await wait(3 * delayMs);
    assertNotBegun("no rebuild begins while several machines are down");
    bringBack(second);
  }
  await wait(0.9 * delayMs);
  assertNotBegun("no rebuild begins before its time");
  if (random.oneIn(2)) await stallReceiver(simulation, delayMs);

  const missing = (): string[] => unrebuilt(metadata(), idOf(lost));
  if (!(await ending.until(() => missing().length === 0)) && !ending.mayBeHalted())
    throw ending.timeout(`the replicas of lost broker ${lost.nodeId} are rebuilt (${missing().join("; ")})`);
  const { topics, brokers: section } = metadata();
  if (topics.counts.hasPartitionsOn(idOf(lost)) || section.voters.includes(idOf(lost))) bringBack(lost);
  else {
    // The metadata has chosen other voters, and their configuration follows.
    await wait(CALM_MS * plan.pace);
    observer.diskLost(lost.machine);
    lost.disk.wipe();
    tally.rebuiltBrokers += 1;
  }
  if (!(await ending.until(() => whyOperationsUnfinished(brokers) === undefined)) && !ending.mayBeHalted())
    throw ending.timeout(`the moves of a rebuild end (${whyOperationsUnfinished(brokers)})`);
  return lost.isOff ? lost : undefined;
}

const leadsLearner = ({ replicas }: SimBroker): boolean =>
  [...(replicas?.all() ?? [])].some(
    ({ replicaSetId, role, configuration }) =>
      replicaSetId !== METADATA_REPLICA_SET && role === "leader" && configuration.learners.length > 0,
  );

function takeAway(broker: SimBroker): void {
  broker.isOff = true;
  broker.process?.die();
}

export function bringBack(broker: SimBroker): void {
  broker.isOff = false;
  broker.start();
}

/** Lists what is still on the lost broker although it could move. Each simulated broker has its own machine. */
function unrebuilt({ brokers, topics, balance }: MetadataSections, lost: NodeId): string[] {
  const racksOf = (nodeIds: readonly NodeId[]): number =>
    new Set(nodeIds.map((nodeId) => brokers.all.get(nodeId)?.rack || nodeId)).size;
  const hasSpare = (holders: readonly NodeId[]): boolean =>
    brokers.all
      .keys()
      .some(
        (spare) =>
          !holders.includes(spare) && racksOf(holders.map((id) => (id === lost ? spare : id))) >= racksOf(holders),
      );
  const missing = brokers.voters.includes(lost) && hasSpare(brokers.voters) ? ["its vote"] : [];
  for (const { name, assignments, writeQuorum, readQuorum } of topics.all.values()) {
    for (const { partition, replicaSetId, replicas, move } of assignments) {
      const holders = replicas.map(({ nodeId }) => nodeId);
      const canMove =
        holders.length > Math.max(writeQuorum, readQuorum) && !balance.pinned.has(replicaSetId) && hasSpare(holders);
      const isSwitching = move?.leaving.some(({ nodeId }) => nodeId === lost) === true;
      if ((holders.includes(lost) && canMove) || isSwitching) missing.push(`${name}/${partition}`);
    }
  }
  return missing;
}

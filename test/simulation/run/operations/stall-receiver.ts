import type { NodeId, ReplicaSetId } from "../../../../src/base/ids.ts";
import { isRebuilding } from "../../../../src/core/cluster/metadata/partition-move.ts";
import { Violation } from "../../checkers/violation.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import type { SimBroker } from "../sim-broker.ts";
import { newestMetadata } from "./unfinished-operations.ts";

/** Long enough for the disk to count as hung, and for another plan. Times are at pace 1. */
const STALL_MS = 6_000;
/** Shorter than any move, which takes several rounds of the controller. */
const STEP_MS = 100;

type Receivers = ReadonlyMap<ReplicaSetId, NodeId>;

/** Waits up to `withinMs` for a rebuild, stalls a receiver's disk, and checks that no move changes its receiver. */
export async function stallReceiver(simulation: ClusterSimulation, withinMs: number): Promise<void> {
  const { world, brokers, plan, tally } = simulation;
  const step = async (): Promise<Receivers> => {
    await world.run(world.nowMs + STEP_MS * plan.pace);
    return receiversOf(brokers);
  };
  let receivers = receiversOf(brokers);
  for (const endMs = world.nowMs + withinMs; receivers.size === 0 && world.nowMs < endMs;) receivers = await step();
  const [first] = receivers.values();
  const stalled = brokers.find(({ nodeId }) => nodeId === first);
  if (stalled === undefined) return;
  world.note(stalled.machine.name, "disk stalls during a rebuild");
  stalled.disk.hang(STALL_MS * plan.pace);
  tally.faults["stalled receiver"] = 1;
  for (let steps = 0; steps < STALL_MS / STEP_MS; steps++) {
    const before = receivers;
    receivers = await step();
    assertUnchanged(before, receivers);
  }
}

/** Returns the receiver of each move of a rebuild that has not switched. */
function receiversOf(brokers: readonly SimBroker[]): Receivers {
  const receivers = new Map<ReplicaSetId, NodeId>();
  const topics = newestMetadata(brokers)?.topics;
  for (const id of topics?.moving ?? []) {
    const partition = topics?.partitionOf(id)?.partition;
    if (partition === undefined || !isRebuilding(partition)) continue;
    const receiver = partition.move?.target.find((nodeId) => !partition.replicas.some((one) => one.nodeId === nodeId));
    if (receiver !== undefined) receivers.set(id, receiver);
  }
  return receivers;
}

function assertUnchanged(before: Receivers, now: Receivers): void {
  for (const [id, receiver] of now) {
    const former = before.get(id) ?? receiver;
    if (former === receiver) continue;
    throw new Violation({
      invariant: "a rebuild keeps its receiver through a short stall",
      subject: `replica set ${id}`,
      expected: `a move to broker ${former}`,
      actual: `a move to broker ${receiver}`,
      evidence: [],
    });
  }
}

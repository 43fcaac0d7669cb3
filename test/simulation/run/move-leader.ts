import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { ignoreRefusal } from "./queues/sim-worker.ts";
import type { SimBroker } from "./sim-broker.ts";
import type { StateOf } from "./state-comparer.ts";

interface MoveOptions {
  /** Only a replica that has such a state moves. */
  readonly stateOf: StateOf;
  readonly onMoved: () => void;
}

/** Makes a random broker hand over one leadership. The operator cannot name internal topics. */
export function moveLeader(
  brokers: readonly SimBroker[],
  random: RandomStream,
  { stateOf, onMoved }: MoveOptions,
): void {
  const { process, replicas } = random.pick(brokers) as SimBroker;
  const leader = random.pick(
    [...(replicas?.all() ?? [])].filter((replica) => replica.serving && stateOf(replica) !== undefined),
  );
  const to = random.pick(leader?.configuration.voters.filter(({ replicaId }) => replicaId !== leader.replicaId) ?? []);
  const transfer = async (): Promise<void> => {
    if (to !== undefined && (await leader?.transfer(to.replicaId))) onMoved();
  };
  process?.world.after(0, "fault", () => void transfer().catch(ignoreRefusal), process);
}

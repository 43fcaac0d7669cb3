import { KIB } from "../../../src/base/limits.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import type { World } from "../kernel/world.ts";
import { produce, read } from "./client-workload.ts";
import type { HistoryRecorder } from "./history-recorder.ts";
import type { Plan } from "./plan.ts";
import { SimClient, timingOptions } from "./sim-client.ts";

export interface WorkloadOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: Plan;
  readonly brokers: readonly string[];
  readonly recorder: HistoryRecorder;
}

/** The producer name of all producers that fence each other. */
const SHARED_NAME = "named";

/** Creates the producers and readers of a run. */
export function createWorkload({ world, network, plan, brokers, recorder }: WorkloadOptions): SimClient[] {
  const producers = plan.producers.map((producer, at) => {
    const name = `p${at + 1}`;
    const topic =
      plan.topics.find((each) => each.name === producer.topic) ?? (plan.topics[0] as Plan["topics"][number]);
    const options = {
      name,
      plan: producer,
      topic,
      random: world.random(`client ${name}`),
      recorder,
      numbers: { next: 0 },
    };
    const { acks, retryUnknown, idempotence, batchBytes } = producer;
    const connect = {
      acks,
      retryUnknown,
      idempotence,
      ...(producer.hasSharedName && { producer: SHARED_NAME }),
      batchBytes,
      ...timingOptions(plan.pace, 20_000),
    };
    return new SimClient({ world, network, name, brokers, connect, work: (life) => produce(life, options) });
  });
  const readers = plan.readers.map((reader, at) => {
    const name = `r${at + 1}`;
    const options = { name, plan: reader, random: world.random(`client ${name}`), recorder };
    const connect = { ...timingOptions(plan.pace, 30_000), readAheadBytes: 64 * KIB };
    return new SimClient({ world, network, name, brokers, connect, work: (life) => read(life, options) });
  });
  return [...producers, ...readers];
}

/** Which brokers fail together: those of one machine, and less often those of one rack. */
import { limits } from "../../base/limits.ts";
import type { BrokerInfo } from "./view.ts";

export type Located = Pick<BrokerInfo, "nodeId" | "machine">;

/**
 * Returns the name of a broker's machine. A broker that names none has a machine of its own, named after it. Further
 * brokers can therefore join that machine without a change to the first one.
 */
export const machineOf = ({ nodeId, machine }: Located): string => machine ?? `broker-${nodeId}`;

/** Returns a text that is the same for all brokers of a rack. A machine without a rack counts as a rack of its own. */
export const rackKeyOf = (broker: Located & Pick<BrokerInfo, "rack">): string =>
  broker.rack === "" ? `machine ${machineOf(broker)}` : `rack ${broker.rack}`;

export const countMachines = (brokers: readonly Located[]): number => new Set(brokers.map(machineOf)).size;

/** The Helm chart gives such a name to a pod that counts as a machine, but may share its node. */
const POD_PREFIX = /^pod-\d+@(?=node:)/;

/** Like `countMachines`, but the pods of one Kubernetes node count once. Only for warnings, never for placement. */
export const countHosts = (brokers: readonly Located[]): number =>
  new Set(brokers.map((broker) => machineOf(broker).replace(POD_PREFIX, ""))).size;

export const countRacks = (brokers: readonly (Located & Pick<BrokerInfo, "rack">)[]): number =>
  new Set(brokers.map(rackKeyOf)).size;

/** Returns the number of brokers on the machine of each broker, by node id. */
export function brokersPerMachine(brokers: readonly Located[]): ReadonlyMap<number, number> {
  const counts = new Map<string, number>();
  for (const broker of brokers) counts.set(machineOf(broker), (counts.get(machineOf(broker)) ?? 0) + 1);
  return new Map(brokers.map((broker) => [broker.nodeId, counts.get(machineOf(broker)) ?? 1]));
}

/** One pair of replicas on the same machine weighs more than all pairs of a partition in the same rack. */
const MACHINE_WEIGHT = limits.replicasPerPartition ** 2;

interface Domains {
  readonly machine: unknown;
  readonly rack: unknown;
}

/**
 * Returns how bad it is that two brokers have replicas of the same partition. 0 if they share neither machine nor rack.
 */
export const closeness = (a: Domains, b: Domains): number =>
  (a.machine === b.machine ? MACHINE_WEIGHT : 0) + (a.rack === b.rack ? 1 : 0);

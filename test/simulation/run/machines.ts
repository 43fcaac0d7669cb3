/**
 * The machines and racks of a run. Each broker has its own `Machine`, with an address and a disk, like a container.
 * Brokers with the same setting `machine` share their clocks, and fail together.
 */
import { violation } from "../checkers/violation.ts";
import { newestMetadata } from "./operations/unfinished-operations.ts";
import type { Plan } from "./plan.ts";
import type { SimBroker } from "./sim-broker.ts";

/** Returns the settings that `processes` gives a broker. Further brokers join the machine of a founder. */
export function machineFlags({ brokers, racks, furtherBrokers = [] }: Plan, nodeId: number): Record<string, string> {
  const founder = furtherBrokers[nodeId - brokers - 1];
  const processes = 1 + furtherBrokers.filter((each) => each === (founder ?? nodeId)).length;
  if (founder === undefined) return { processes: `${processes}` };
  return { processes: `${processes}`, machine: `broker-${founder}`, rack: racks > 1 ? `rack-${founder % racks}` : "" };
}

const machineNameOf = ({ config, nodeId }: SimBroker): string => config.machine || `broker-${nodeId}`;

/** Returns the brokers on the machine of `broker`, including itself. */
export const besideOf = (broker: SimBroker, brokers: readonly SimBroker[]): SimBroker[] =>
  brokers.filter((other) => machineNameOf(other) === machineNameOf(broker));

export const machinesOf = (brokers: readonly SimBroker[]): SimBroker[][] => groupsOf(brokers, machineNameOf);

/** Empty in a cluster without racks. */
export const racksOf = (brokers: readonly SimBroker[]): SimBroker[][] =>
  groupsOf(
    brokers.filter(({ config }) => config.rack !== ""),
    ({ config }) => config.rack,
  );

const groupsOf = (brokers: readonly SimBroker[], nameOf: (broker: SimBroker) => string): SimBroker[][] =>
  [...new Set(brokers.map(nameOf))].map((name) => brokers.filter((broker) => nameOf(broker) === name));

/** Checks that no machine has two replicas of a partition, or two voters of the metadata. @throws Violation */
export function checkSpread(brokers: readonly SimBroker[]): void {
  const metadata = newestMetadata(brokers);
  if (metadata === undefined) return;
  const check = (subject: string, nodeIds: readonly number[]): void => {
    const holders = brokers.filter(({ nodeId }) => nodeIds.includes(nodeId));
    if (machinesOf(holders).length === holders.length) return;
    const actual = holders.map((broker) => `broker ${broker.nodeId} on ${machineNameOf(broker)}`).join(", ");
    throw violation("a machine is one failure domain", subject, "one replica on each machine", actual);
  };
  check("the metadata", metadata.brokers.voters);
  for (const { name, assignments } of metadata.topics.all.values())
    for (const { partition, replicas, move } of assignments)
      if (move === undefined)
        check(
          `${name}/${partition}`,
          replicas.map(({ nodeId }) => nodeId),
        );
}

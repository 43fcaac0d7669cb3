import type { BrokerKeeper } from "./broker-keeper.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import { machineFlags } from "./machines.ts";
import { SimBroker } from "./sim-broker.ts";
import { verificationFlags } from "./unread-rot.ts";

/** Creates the founders of a run, and the machines that can join. */
export function createBrokers(
  { world, network, plan, observer, tally }: ClusterSimulation,
  keeper: () => BrokerKeeper,
): SimBroker[] {
  const store = observer.options.tiers?.store;
  const { racks, pace, journalBytesMax, inflightBytesMax } = plan;
  const brokers = plan.brokers + (plan.furtherBrokers?.length ?? 0) + (plan.operations?.spareBrokers ?? 0);
  const verification = verificationFlags(world.random("verification"), pace);
  const failsFast = world.random("fail fast").below(2) === 0;
  return Array.from(
    { length: brokers },
    (_, at) =>
      new SimBroker({
        world,
        network,
        nodeId: at + 1,
        founders: plan.brokers,
        brokers,
        foundingLevel: plan.firstLevel,
        racks,
        pace,
        journalBytesMax,
        smallLogBytesMax: plan.smallLogBytesMax,
        inflightBytesMax,
        // A group that expired would process its records again.
        keepsGroups: plan.transactions !== undefined || plan.compaction !== undefined,
        compactionMemoryBytes: plan.compaction?.memoryBytes,
        listeners: plan.protocols.flatMap(({ listeners = [] }) => listeners),
        flags: {
          ...verification,
          ...machineFlags(plan, at + 1),
          "clients-fail-fast": `${failsFast}`,
          "balance-rebuild-after-ms": `${(plan.operations?.rebuildAfterMs ?? 0) * pace}`,
          ...Object.fromEntries(plan.protocols.flatMap(({ flags = {} }) => Object.entries(flags))),
          ...plan.tiers?.flags,
        },
        openTierStore: store && ((process, stopped) => store.open(process, stopped)),
        observer,
        onLog: (broker, message) => {
          tally.logged[message] = (tally.logged[message] ?? 0) + 1;
          keeper().logged(broker, message);
        },
        onDeath: (broker) => keeper().startSoon(broker),
        onEnd: (broker, reason) => keeper().ended(broker, reason),
      }),
  );
}

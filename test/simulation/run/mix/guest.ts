import type { FaultKind } from "../fault-kinds.ts";
import type { Plan } from "../plan.ts";
import type { SimulatedProtocol } from "../simulated-protocol.ts";
import type { Feature, PlanContext } from "./feature.ts";

type GuestOptions = Omit<Feature, "name" | "plan" | "cast"> & {
  /** Whether its plain producers and readers are part of its checks. */
  readonly keepsClients?: boolean;
};

/** Returns a feature that runs a whole workload, with its own topics and checks, beside the shared topic. */
export const guest = (name: string, withClients: SimulatedProtocol["withClients"], options: GuestOptions): Feature => ({
  ...options,
  name,
  plan: (plan, context) => merge(plan, name, planAlone(name, withClients, plan, context), options),
});

function planAlone(
  name: string,
  withClients: SimulatedProtocol["withClients"],
  { faultSeconds, wrongClock }: Plan,
  { plain, random }: PlanContext,
): Plan {
  const topics = plain.topics.map((topic, at) => ({ ...topic, name: `${name.replaceAll(" ", "-")}-${at}` }));
  // The workload removes the faults that it cannot bear. Some workloads also choose their kind by the seed.
  const faults = { trim: 1, "more partitions": 1, ...faultSeconds };
  return withClients({ ...plain, topics, faultSeconds: faults, wrongClock }, random, random.below(2));
}

function merge(plan: Plan, name: string, own: Plan, { keepsClients }: GuestOptions): Plan {
  const bears = (kind: FaultKind): boolean => kind in own.faultSeconds;
  const isFixed = !bears("trim") || !bears("more partitions");
  const isPlain = ({ name: topic, hasOwnLedger }: Plan["topics"][number]): boolean =>
    topic.startsWith(name.replaceAll(" ", "-")) && hasOwnLedger !== true;
  const topics = own.topics.filter((topic) => keepsClients === true || !isPlain(topic));
  const faults = Object.entries(plan.faultSeconds).filter(([kind]) => kind !== "clock jump" || bears(kind));
  const { queues, transactions, compaction, jobs } = own;
  return {
    ...plan,
    ...(queues && { queues }),
    ...(transactions && { transactions }),
    ...(compaction && { compaction }),
    ...(jobs && { jobs }),
    topics: [...plan.topics, ...topics.map((topic) => ({ ...topic, isFixed }))],
    producers: [...plan.producers, ...(keepsClients === true ? own.producers : [])],
    readers: [...plan.readers, ...(keepsClients === true ? own.readers : [])],
    protocols: [...plan.protocols, ...own.protocols],
    faultSeconds: Object.fromEntries(faults),
    damagedDisksMax: Math.min(plan.damagedDisksMax, own.damagedDisksMax),
    ...(plan.mix && {
      mix: { ...plan.mix, topicsOf: { ...plan.mix.topicsOf, [name]: topics.map((each) => each.name) } },
    }),
  };
}

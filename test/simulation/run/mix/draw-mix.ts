import type { World } from "../../kernel/world.ts";
import { FAULT_KINDS, type FaultKind } from "../fault-kinds.ts";
import { drawPlan, type FaultSeconds, type Plan, type PlanOptions, type TopicPlan } from "../plan.ts";
import type { ProtocolPlan } from "../simulated-protocol.ts";
import { drawGrowths } from "../stage/draw-growths.ts";
import { auditor } from "../stage/log-programs.ts";
import { type PlayPlan, TopicClients } from "../stage/topic-clients.ts";
import { drawNames, withNeeds } from "./draw-names.ts";
import { type Feature, type FeatureContext, type MixPlan, SHARED } from "./feature.ts";
import { FEATURES } from "./features.ts";

/** The topics that brokers create have three replicas. */
const DAMAGED_DISKS_MAX = 1;

/** The names that `--only` accepts. */
export const MIX_NAMES: readonly string[] = [...FEATURES.map(({ name }) => name), ...FAULT_KINDS];

/** Draws the plan of a run with `--mixed`. */
export function drawMix(world: World, options: PlanOptions): Plan {
  const chosen = withNeeds(options.only ?? drawNames(world.seed, options.mode));
  const has = (name: string): boolean => chosen.has(name);
  const features = FEATURES.filter(({ name }) => has(name));
  const mix: MixPlan = { features, names: MIX_NAMES.filter(has), has, topicsOf: {} };
  const contextOf = ({ name }: Feature): FeatureContext => ({ random: world.random(`feature ${name}`), has });

  const random = world.random("mix");
  // Large clusters are rare, because they are slow to simulate.
  const drawnBrokers = random.oneIn(6) ? 4 + random.below(2) : 3;
  // The timers of queue groups, transactions and protocols have no settings, so the pace is 1.
  const plain = drawPlan(world.random("plan"), { ...options, pace: 1, brokers: options.brokers ?? drawnBrokers });
  const wrongClock = { broker: random.below(plain.brokers), seconds: random.between(2, 10) };
  const { partitions, growths } = drawGrowths(random, plain.faultsMs);
  const shared: TopicPlan = {
    ...(plain.topics[0] as TopicPlan),
    name: SHARED,
    partitions: has("growth") ? partitions : partitions + 1,
    retention: undefined,
    hasOwnLedger: true,
    isFixed: true,
  };
  const bare: Plan = {
    ...plain,
    mix,
    racks: 1,
    topics: [shared],
    producers: [],
    readers: [],
    groups: [],
    protocols: [sharedTopicPlan(features, has("growth") ? growths : [], contextOf)],
    faultSeconds: drawFaultSeconds(world, FAULT_KINDS.filter(has)),
    wrongClock: has("wrong clock") ? wrongClock : undefined,
    damagedDisksMax:
      options.mode === "within" ? Math.min(plain.damagedDisksMax, DAMAGED_DISKS_MAX) : plain.damagedDisksMax,
  };
  return features.reduce((plan, feature) => feature.plan?.(plan, { ...contextOf(feature), plain }) ?? plan, bare);
}

/** The runs are short, so each of their faults is frequent enough to happen in most of them. */
function drawFaultSeconds(world: World, kinds: readonly FaultKind[]): FaultSeconds {
  const secondsOf = (kind: FaultKind): number =>
    (kind === "leadership transfer" ? 0.5 : 4) * 10 ** world.random(`frequency of ${kind}`).fraction();
  return Object.fromEntries(kinds.map((kind) => [kind, secondsOf(kind)]));
}

function sharedTopicPlan(
  features: readonly Feature[],
  growths: PlayPlan["growths"],
  contextOf: (feature: Feature) => FeatureContext,
): ProtocolPlan {
  const workload: PlayPlan["workload"] = {
    topic: SHARED,
    begin: (stage) => [
      auditor(stage),
      ...features.flatMap((feature) => feature.cast?.(stage, contextOf(feature)) ?? []),
    ],
  };
  return {
    listeners: features.flatMap(({ listeners = [] }) => listeners),
    flags: {
      // A group that expired would process its records again.
      "groups-expire-ms": "3600000",
      ...Object.fromEntries(features.flatMap(({ flags = {} }) => Object.entries(flags))),
    },
    createClients: (surroundings) => new TopicClients(surroundings, [{ workload, growths }]),
  };
}

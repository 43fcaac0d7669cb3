import { KIB, MIB } from "../../../src/base/limits.ts";
import { quorumProblem } from "../../../src/base/topics/quorum-settings.ts";
import type { TopicSettings } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { CompactionPlan } from "./compaction/compaction-plan.ts";
import { DECEPTIVE, FAULT_KINDS, type FaultKind, FOLDER_DAMAGE, isDeceptive, isDestructive } from "./fault-kinds.ts";
import { drawGroups, type GroupPlan } from "./group-plan.ts";
import type { JobsPlan } from "./jobs/jobs-plan.ts";
import type { MixPlan } from "./mix/feature.ts";
import type { QueuesPlan } from "./queues/queue-plan.ts";
import type { ProtocolPlan } from "./simulated-protocol.ts";
import type { TiersPlan } from "./tiers/tiers-plan.ts";
import type { TransactionsPlan } from "./transactions/transaction-plan.ts";

/**
 * `within`: the faults damage only as many disks as every replica set can lose. The cluster must be safe, and serve
 * after the faults. `beyond`: more disks are damaged, and the cluster may halt, but it must stay safe.
 */
export type Mode = "within" | "beyond";

export interface TopicPlan {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly w: number;
  readonly r: number;
  /** Segments are short, and the retention job deletes old ones. */
  readonly retention: { readonly segmentAgeMs: number; readonly retentionMs: number } | undefined;
  readonly settings?: TopicSettings;
  /** Its workload checks its records, so they are not in the history. */
  readonly hasOwnLedger?: boolean;
  /** The operator neither trims it nor adds partitions. */
  readonly isFixed?: boolean;
}

export interface ProducerPlan {
  readonly topic: string;
  readonly acks: "quorum" | "leader";
  readonly retryUnknown: boolean;
  /** Without it, `retryUnknown` decides whether a record can be written twice. */
  readonly idempotence: boolean;
  /**
   * Uses the same producer name as all other producers with this property, so that each one fences the others when it
   * starts.
   */
  readonly hasSharedName: boolean;
  /** The mean time between two calls. */
  readonly pauseMs: number;
  readonly recordsPerCall: number;
  /** The batch size limit. If a call sends more, several batches are in flight at a time. */
  readonly batchBytes: number;
  readonly bytesMax: number;
}

export interface ReaderPlan {
  readonly topic: string;
  /** The mean time until it starts again at another offset. */
  readonly sessionMs: number;
}

/** Mean seconds between two faults of a kind. */
export type FaultSeconds = Readonly<Partial<Record<FaultKind, number>>>;

export interface OperationsPlan {
  /** The number of brokers that can join, besides the founders. */
  readonly spareBrokers: number;
  /** The mean time between two operations. */
  readonly pauseMs: number;
  /** The value of `balance.rebuildAfterMs` at pace 1. 0 in a third of the runs. */
  readonly rebuildAfterMs: number;
}

export interface Plan {
  readonly mode: Mode;
  readonly brokers: number;
  /**
   * Multiplies all timeouts, pauses and times between faults. A slow cluster simulates more time with the same number
   * of events.
   */
  readonly pace: number;
  readonly racks: number;
  /** For each broker that joins the machine of a founder at the start, the node id of that founder. */
  readonly furtherBrokers?: readonly number[];
  /** The feature level with which the cluster is founded. Default: the newest. */
  readonly firstLevel?: number;
  readonly topics: readonly TopicPlan[];
  readonly producers: readonly ProducerPlan[];
  readonly readers: readonly ReaderPlan[];
  /** Empty in half of all runs. */
  readonly groups: readonly GroupPlan[];
  /** Set only in a run with `PlanOptions.queues`. */
  readonly queues?: QueuesPlan;
  /** Set only in a run with `PlanOptions.transactions`. */
  readonly transactions?: TransactionsPlan;
  /** Set only in a run with `PlanOptions.operations`. */
  readonly operations?: OperationsPlan;
  /** Set only in a run with `PlanOptions.compaction`. */
  readonly compaction?: CompactionPlan;
  /** The workloads that bring their own clients and checks. */
  readonly protocols: readonly ProtocolPlan[];
  /** Set only in a run with `PlanOptions.mixed`. */
  readonly mix?: MixPlan;
  /** Set only in a run with `PlanOptions.jobs`. */
  readonly jobs?: JobsPlan;
  /** Set only in a run with `PlanOptions.tiers`. */
  readonly tiers?: TiersPlan;
  /** The mean time between two faults of each kind. Kinds without a time do not happen. */
  readonly faultSeconds: FaultSeconds;
  /**
   * The number of disks that may be damaged. Never all, because founders with empty disks would found another cluster.
   */
  readonly damagedDisksMax: number;
  /**
   * A broker, counted from 0, whose clock jumps by days while all others are correct, and the mean seconds between two
   * jumps.
   */
  readonly wrongClock: { readonly broker: number; readonly seconds: number } | undefined;
  readonly faultsMs: number;
  /** The largest write that goes to the journal; 0 disables the journal. */
  readonly journalBytesMax: number;
  readonly smallLogBytesMax: number;
  /** The limit for unacknowledged bytes on the way to one follower. */
  readonly inflightBytesMax: number;
}

export interface PlanOptions {
  readonly mode: Mode;
  /** The duration of the faults, multiplied by the pace. */
  readonly minutes: number;
  /** Replace the drawn values. */
  readonly pace?: number | undefined;
  readonly brokers?: number | undefined;
  /** Whether the clients use queue groups, instead of producers and consumer groups. */
  readonly queues?: boolean | undefined;
  /** Whether the clients use transactions. */
  readonly transactions?: boolean | undefined;
  /** Whether brokers join and leave, and partitions move. */
  readonly operations?: boolean | undefined;
  /** Whether the clients use a compacted topic. */
  readonly compaction?: boolean | undefined;
  /** The name of the protocol that the clients speak instead of gRPC. */
  readonly protocol?: string | undefined;
  /** Whether the clients use flows, results, job ids and limits for tenants. */
  readonly jobs?: boolean | undefined;
  /** Whether the cluster has an object store, and its topics are tiered. */
  readonly tiers?: boolean | undefined;
  /** Whether the seed draws a subset of all features and faults, instead of the options above. */
  readonly mixed?: boolean | undefined;
  /** Replaces that subset. */
  readonly only?: readonly string[] | undefined;
}

/** Draws what happens in a run: the size of the cluster, its topics, clients and faults. */
export function drawPlan(random: RandomStream, { mode, minutes, ...fixed }: PlanOptions): Plan {
  const drawn = {
    pace: random.pick([1, 1, 4, 10, 20, 20]) ?? 1,
    brokers: random.pick([3, 3, 3, 3, 3, 4, 5, 5, 7]) ?? 3,
  };
  const { pace = drawn.pace, brokers = drawn.brokers } = fixed;
  const topics = Array.from({ length: 1 + random.below(2) }, (_, at) =>
    drawTopic(random, `topic-${at}`, { brokers, pace }),
  );
  const pick = (): TopicPlan => random.pick(topics) ?? (topics[0] as TopicPlan);
  const metadata = { replicas: brokers, w: Math.floor(brokers / 2) + 1, r: Math.floor(brokers / 2) + 1 };
  const losable = Math.min(...[metadata, ...topics].map(losableDisks));
  const damagedDisksMax = mode === "within" ? losable : Math.min(brokers - 1, losable + 1 + random.below(2));
  const plan: Plan = {
    mode,
    brokers,
    pace,
    racks: random.pick([1, 1, 2, 3]) ?? 1,
    topics,
    protocols: [],
    producers: Array.from({ length: 1 + random.below(3) }, () => drawProducer(random, pick(), pace)),
    readers: Array.from({ length: 1 + random.below(2) }, () => ({
      topic: pick().name,
      sessionMs: random.between(2_000, 60_000) * pace,
    })),
    faultSeconds: drawFaultSeconds(random, { mode, damagedDisksMax, pace }),
    damagedDisksMax,
    faultsMs: minutes * 60_000 * pace,
    groups: drawGroups(
      random,
      topics.map(({ name }) => name),
      pace,
    ),
    // New draws come last, so that they do not change the others.
    journalBytesMax: random.pick([0, 2 * KIB, 32 * KIB, 32 * KIB]) ?? 0,
    inflightBytesMax: random.pick([64 * KIB, 4 * MIB]) ?? 0,
    wrongClock: random.oneIn(3) ? { broker: random.below(brokers), seconds: random.between(2, 10) * pace } : undefined,
    smallLogBytesMax: random.pick([0, 2 * KIB, 16 * KIB, 64 * KIB]) ?? 0,
  };
  if (damagedDisksMax === 0 || !random.oneIn(3)) return plan;
  const kinds = [...FOLDER_DAMAGE, ...DECEPTIVE].filter(() => random.oneIn(2));
  const damage = Object.fromEntries(kinds.map((kind) => [kind, drawSeconds(random, pace)]));
  return { ...plan, faultSeconds: { ...damage, ...plan.faultSeconds } };
}

const drawSeconds = (random: RandomStream, pace: number): number => 3 * 20 ** random.fraction() * pace;

/** Whether at most one clock is wrong, so that cluster time is right. */
export const isTimeCertain = ({ faultSeconds, wrongClock }: Plan): boolean =>
  wrongClock !== undefined || (faultSeconds["clock rate"] === undefined && faultSeconds["clock jump"] === undefined);

/**
 * By how much a delay may differ from the true time. Correct clocks are up to 50 ms ahead or behind, and cluster time
 * may pass from one of them to another during the delay. Jobs that are due within 10 ms go together.
 */
export const slackMsOf = (isCertain: boolean): number => (isCertain ? 2 * 50 + 10 : Number.POSITIVE_INFINITY);

/** The topics that hold the queues of protocols. */
export const queuesOf = ({ protocols }: Plan): string[] =>
  protocols.flatMap(({ topics = [], areTopicsQueues }) => (areTopicsQueues ? topics : []));

/** Returns all valid combinations of W and R for a number of replicas. */
export function quorumsOf(replicas: number): { w: number; r: number }[] {
  const valid: { w: number; r: number }[] = [];
  for (let w = 1; w <= replicas; w++)
    for (let r = 1; r <= replicas; r++) if (quorumProblem({ n: replicas, w, r }) === undefined) valid.push({ w, r });
  return valid;
}

/** Returns how many disks a replica set can lose for good and still have every record, elect a leader and commit. */
export const losableDisks = ({ replicas, w, r }: Pick<TopicPlan, "replicas" | "w" | "r">): number =>
  Math.min(w - 1, replicas - Math.max(w, r));

function drawTopic(random: RandomStream, name: string, { brokers, pace }: Pick<Plan, "brokers" | "pace">): TopicPlan {
  const replicas = random.oneIn(3) ? 1 + random.below(brokers) : Math.min(3, brokers);
  const majority = Math.floor(replicas / 2) + 1;
  const { w, r } = (random.oneIn(2) ? random.pick(quorumsOf(replicas)) : undefined) ?? { w: majority, r: majority };
  const retention = random.oneIn(2)
    ? { segmentAgeMs: (1_000 + random.below(10_000)) * pace, retentionMs: (5_000 + random.below(60_000)) * pace }
    : undefined;
  return { name, partitions: 1 + random.below(3), replicas, w, r, retention };
}

function drawProducer(random: RandomStream, topic: TopicPlan, pace: number): ProducerPlan {
  const plan = {
    topic: topic.name,
    acks: random.oneIn(5) ? ("leader" as const) : ("quorum" as const),
    retryUnknown: random.oneIn(2),
    pauseMs: random.between(30, 1_000) * pace,
    recordsPerCall: random.pick([1, 1, 1, 5, 20]) ?? 1,
    bytesMax: random.pick([100, 100, 1_000, 20_000]) ?? 100,
  };
  const idempotence = random.oneIn(3) ? "off" : random.oneIn(2) ? "named" : "on";
  return {
    ...plan,
    idempotence: idempotence !== "off",
    hasSharedName: idempotence === "named",
    batchBytes: plan.recordsPerCall === 1 ? 256 * KIB : KIB,
  };
}

/** Selects a third of the possible kinds, each with a frequency of its own. */
function drawFaultSeconds(
  random: RandomStream,
  { mode, damagedDisksMax, pace }: Pick<Plan, "mode" | "damagedDisksMax" | "pace">,
): FaultSeconds {
  const faultSeconds: Partial<Record<FaultKind, number>> = {};
  for (const kind of FAULT_KINDS) {
    const isPossible = mode === "beyond" || !(isDeceptive(kind) || (damagedDisksMax === 0 && isDestructive(kind)));
    // Impossible kinds draw too, so that they do not change the draws for the others.
    const isSelected = random.oneIn(3);
    const seconds = drawSeconds(random, pace);
    if (isSelected && isPossible) faultSeconds[kind] = seconds;
  }
  return faultSeconds;
}

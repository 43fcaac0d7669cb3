import { isInternalTopic } from "../../../../src/base/topics/coordinator-topic.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan } from "../plan.ts";
import type { Cast, Stage } from "../stage/stage.ts";

/** The topic that the clients of all protocols share. */
export const SHARED = "common";

/**
 * Something that a mixed run may have: a kind of client, a setting, an operation, or a whole workload on topics of its
 * own. A feature draws only from the stream that it is given, so that the others keep their plans without it.
 */
export interface Feature {
  /** For `--only`, so it has no comma. */
  readonly name: string;
  /** Of the seeds whose round has not planned it, one in this many has it too: for one that affects all others. */
  readonly alsoOnceIn?: number;
  /** Features that come with it. */
  readonly needs?: readonly string[];
  /** Features that it cannot meet, each with the reason. */
  readonly excludes?: Readonly<Record<string, string>>;
  /** Whether it writes to the shared topic. Every drawn run has such a feature. */
  readonly writes?: boolean;
  /**
   * Names of figures in the tally. The feature has taken part in a run if the first one is not 0. The others are its
   * rare paths, which the long suite must reach.
   */
  readonly paths: readonly [string, ...string[]];
  readonly listeners?: readonly string[];
  /** Settings of the brokers, by the names of their flags. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Changes the plan, in the order of the list of features. */
  plan?(plan: Plan, context: PlanContext): Plan;
  /** Its clients on the shared topic. */
  cast?(stage: Stage, context: FeatureContext): Cast;
}

export interface FeatureContext {
  readonly random: RandomStream;
  /** Whether the run has another feature or fault. */
  has(name: string): boolean;
}

export interface PlanContext extends FeatureContext {
  /** The topics and clients that a run without any option would have. */
  readonly plain: Plan;
}

export interface MixPlan {
  readonly features: readonly Feature[];
  /** The names of the features and faults. `--only` with these gives the same run. */
  readonly names: readonly string[];
  has(name: string): boolean;
  /** By the name of a workload. */
  readonly topicsOf: Readonly<Record<string, readonly string[]>>;
}

/** Whether the observer of a workload knows the records of a topic: its own, and those of its dead letters. */
export const isOfWorkload = ({ mix }: Plan, workload: string, topic: string): boolean =>
  mix === undefined || isInternalTopic(topic) || mix.topicsOf[workload]?.some((own) => topic.endsWith(own)) === true;

import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SocketLife } from "../../../simulation/run/sim-client.ts";
import type { RocketmqCalls } from "./rocketmq-calls.ts";
import type { RocketmqLedger } from "./rocketmq-ledger.ts";
import type { RocketmqPlan } from "./rocketmq-plan.ts";

/** What all clients of a run share. */
export interface RocketmqRun {
  readonly plan: RocketmqPlan;
  readonly ledger: RocketmqLedger;
  /** In the phase "last", each producer sends one more message of every kind. */
  phase: "faults" | "calm" | "last";
  /** The producers that have not finished the sends of this phase. */
  readonly sending: Set<string>;
  awaitsSlowHandler: boolean;
  readonly runningBrokers: () => readonly { readonly isAlive: boolean }[];
}

/** One process of a producer or consumer. */
export interface RocketmqLife extends SocketLife {
  readonly run: RocketmqRun;
  readonly calls: RocketmqCalls;
  readonly random: RandomStream;
  readonly now: () => number;
  /** Lets work go on in the background. Its failure fails the run. */
  readonly detach: (work: Promise<unknown>) => void;
}

export const RETRY_MS = 200;

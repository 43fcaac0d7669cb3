import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { TopicPlan } from "../plan.ts";
import type { TransactionRecorder } from "./transaction-recorder.ts";

/** What every client of a run with transactions needs. */
export interface ClientContext {
  readonly client: string;
  readonly random: RandomStream;
  readonly recorder: TransactionRecorder;
  readonly topics: readonly TopicPlan[];
  /** After the faults, consumers and workers stay, and their handlers succeed. */
  readonly areFaultsOver: () => boolean;
}

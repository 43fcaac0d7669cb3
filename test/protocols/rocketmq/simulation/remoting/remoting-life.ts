import type { RandomStream } from "../../../../../src/testing/kernel/random-stream.js";
import type { SocketLife } from "../../../../simulation/run/sim-client.js";
import type { RocketmqRun } from "../rocketmq-life.js";
import type { RemotingLedger } from "./remoting-ledger.js";
import type { RemotingPlan } from "./remoting-plan.js";

/** What all clients of a run share. */
export interface RemotingRun extends Pick<RocketmqRun, "phase" | "sending"> {
  readonly plan: RemotingPlan;
  readonly ledger: RemotingLedger;
  readonly nameServers: readonly string[];
}

/** One process of a producer or consumer. */
export interface RemotingLife extends SocketLife {
  readonly run: RemotingRun;
  readonly random: RandomStream;
  readonly now: () => number;
  /** Lets work go on in the background. Its failure fails the run. */
  readonly detach: (work: Promise<unknown>) => void;
}

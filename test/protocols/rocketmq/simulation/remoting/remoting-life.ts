import type { RandomStream } from "../../../../../src/testing/kernel/random-stream.ts";
import type { SocketLife } from "../../../../simulation/run/sim-client.ts";
import type { RocketmqRun } from "../rocketmq-life.ts";
import type { RemotingLedger } from "./remoting-ledger.ts";
import type { RemotingPlan } from "./remoting-plan.ts";

/** What a client needs of its run. */
export interface ClientRun extends Pick<RocketmqRun, "phase"> {
  readonly ledger: RemotingLedger;
  readonly nameServers: readonly string[];
}

/** What all clients of the workload share. */
export interface RemotingRun extends ClientRun, Pick<RocketmqRun, "sending"> {
  readonly plan: RemotingPlan;
}

/** One process of a producer or consumer. */
export interface RemotingLife<Run = ClientRun> extends SocketLife {
  readonly run: Run;
  readonly random: RandomStream;
  readonly now: () => number;
  /** Lets work go on in the background. Its failure fails the run. */
  readonly detach: (work: Promise<unknown>) => void;
}

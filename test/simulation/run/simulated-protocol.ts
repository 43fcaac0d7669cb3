/** What the simulation needs to run the clients of a protocol. The protocols are listed in test/support/installed. */
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import type { Violation } from "../checkers/violation.ts";
import type { World } from "../kernel/world.ts";
import type { Plan } from "./plan.ts";
import type { SimBroker } from "./sim-broker.ts";
import type { SimClient } from "./sim-client.ts";
import type { Tally } from "./tally.ts";

export interface SimulatedProtocol {
  /** The name of its option of `npm run sim`. */
  readonly name: string;
  readonly help: string;
  /** Replaces the clients of a plan, and sets `Plan.protocols`. */
  withClients(plan: Plan, random: RandomStream, seed: number): Plan;
}

export interface ProtocolPlan {
  /** The listeners that the clients use, beside that of gRPC. */
  readonly listeners?: readonly string[];
  /** Further settings of the brokers, by the names of their flags. */
  readonly flags?: Readonly<Record<string, string>>;
  /** The topics that the clients create, without tiering. */
  readonly topics?: readonly string[];
  /**
   * Whether these topics are queues of one partition. The operator then moves their leaders instead of those of the
   * plan's topics.
   */
  readonly areTopicsQueues?: boolean;
  createClients(surroundings: Surroundings): ProtocolClients;
}

export interface Surroundings {
  readonly world: World;
  readonly network: SimNetwork;
  readonly brokers: readonly SimBroker[];
  /** Whether the cluster serves, and has the topics of the plan. */
  readonly isReady: () => boolean;
  /** Whether at most one clock is wrong, so that cluster time is right. */
  readonly isTimeCertain: boolean;
  /** Whether a clock is wrong while a broker is out of reach. A restarted broker then lets nothing expire. */
  readonly isTimeInDoubt: () => boolean;
  readonly onViolation: (violation: Violation) => void;
}

/** Clients that go on after the faults, until they have reached their goals. */
export interface Workload {
  readonly clients: readonly SimClient[];
  faultsEnded(): void;
  /** Lets the clients finish after the faults, and checks what they have seen. Other workloads do so meanwhile. */
  settle(ending: Ending): Promise<unknown>;
}

export interface ProtocolClients extends Workload {
  /** The faults wait for this. */
  readonly isReady: boolean;
  addTo(tally: Tally): void;
}

/** A claim about the end of a run, a function that returns what is still in its way, and lines for its report. */
export type Goal = readonly [claim: string, obstacles: () => readonly string[], evidence?: () => readonly string[]];

/** The goals before this one must be reached while faults last outside a core. Only those after it get every broker. */
export const EVERY_BROKER: Goal = ["every broker is healed", () => []];

/** Returns the obstacles of a goal that has at most one. */
export const obstacleOf = (why: () => string | undefined) => (): string[] => [why() ?? []].flat();

export const stillWorking = (clients: readonly SimClient[]): string[] =>
  clients.flatMap(({ name, isDone }) => (isDone ? [] : name));

/** Leaves out the brokers whose faults last, because their state may be outdated for good. */
export const coreOf = (brokers: readonly SimBroker[]): SimBroker[] =>
  brokers.filter(({ lastingFault }) => lastingFault === undefined);

/** The time after the faults. */
export interface Ending {
  /** Waits for one goal after the other. Returns false if a halt excuses one. */
  reach(goals: Iterable<Goal>): Promise<boolean>;
  /** Returns false if the time is up before `condition` holds. */
  until(condition: () => boolean): Promise<boolean>;
  timeout(claim: string): Violation;
  /** Whether the faults excuse a goal that is not reached. */
  mayBeHalted(): boolean;
  /** Whether a disk has lost data that no broker could miss. The guarantees then no longer hold. */
  isDeceived(): boolean;
  readonly areClocksSteady: boolean;
  readonly hasClockJumped: boolean;
}

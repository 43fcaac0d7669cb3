import { QuireError } from "../../../src/base/errors.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { Violation } from "../checkers/violation.ts";
import type { ClusterSimulation } from "./cluster-simulation.ts";
import type { SimBroker } from "./sim-broker.ts";

/** The longest time until a dead broker is started again, during and after the faults. */
const DOWN_MS_MAX = 15_000;
const DOWN_AFTER_FAULTS_MS_MAX = 100;
const CHECK_MS = 3_000;
/** A broker that refuses to start for one of these reasons needs another disk. */
const NEEDS_NEW_DISK: ReadonlySet<string> = new Set(["LOG_CORRUPT", "DATA_FOLDER_MISMATCH"]);
const DISK_ERRORS: ReadonlySet<string> = new Set(["EIO", "ENOSPC"]);

/** A broker recovers by itself from a write that its disk has refused. */
const isDiskError = (error: unknown): boolean =>
  error instanceof Error &&
  !(error instanceof QuireError && error.reason === "LOG_CORRUPT") &&
  (DISK_ERRORS.has((error as NodeJS.ErrnoException).code ?? "") || isDiskError(error.cause));

/**
 * Does what an operator does after faults: starts dead brokers, restarts those whose replicas have failed for another
 * reason than a refused write, and replaces unusable disks.
 */
export class BrokerKeeper {
  /** Brokers whose disks were damaged by a fault. */
  readonly damaged = new Set<SimBroker>();
  readonly #simulation: ClusterSimulation;
  readonly #random: RandomStream;
  /** Brokers that get an empty disk before their next start. */
  readonly #needsNewDisk = new Set<SimBroker>();
  #areFaultsOver = false;

  constructor(simulation: ClusterSimulation, random: RandomStream) {
    this.#simulation = simulation;
    this.#random = random;
  }

  /** Starts to restart brokers with failed replicas, now and then. */
  restartFailed(): void {
    const { world, brokers, plan } = this.#simulation;
    for (const broker of brokers) {
      const replicas = [...(broker.replicas?.all() ?? [])];
      const hasFailed = replicas.some(({ failure }) => failure !== undefined && !isDiskError(failure));
      if (hasFailed && broker.process?.isPaused !== true) broker.process?.die();
    }
    world.after(CHECK_MS * plan.pace, "check for failed replicas", () => this.restartFailed());
  }

  /** Starts all dead brokers soon, because the faults have ended. */
  startAll(): void {
    this.#areFaultsOver = true;
    for (const broker of this.#simulation.brokers) this.startSoon(broker);
  }

  startSoon(broker: SimBroker): void {
    const { world, plan, observer } = this.#simulation;
    const isCalm = this.#areFaultsOver && broker.lastingFault === undefined;
    const delayMs = this.#random.between(1, isCalm ? DOWN_AFTER_FAULTS_MS_MAX : DOWN_MS_MAX) * plan.pace;
    world.after(delayMs, "start broker", () => {
      if (broker.isRunning || broker.isOff) return;
      if (this.#needsNewDisk.delete(broker)) {
        observer.diskLost(broker.machine);
        broker.disk.wipe();
      }
      broker.start();
    });
  }

  replaceDisk(broker: SimBroker): void {
    this.#needsNewDisk.add(broker);
    broker.process?.die();
  }

  /** A broker with two damaged databases goes on with its other replicas, and asks for an empty folder in its log. */
  logged(broker: SimBroker, message: string): void {
    const { world, observer } = this.#simulation;
    const { process, machine } = broker;
    if (message.includes("has continued without some of this broker's entries")) observer.historyGivenUp();
    if (!observer.areDatabasesDamaged(machine) || !message.includes("remove this broker's data folder")) return;
    world.after(0, "replace disk", () => process?.isAlive && this.replaceDisk(broker));
  }

  /** Ends a broker for good. Its machine gets an empty disk, and may join again. */
  switchOff(broker: SimBroker): void {
    this.#simulation.tally.removedBrokers += 1;
    broker.isOff = true;
    broker.process?.die();
    this.#simulation.observer.diskLost(broker.machine);
    broker.disk.wipe();
  }

  /** Called when a broker has ended by itself. Only a refusal or an error of the disk may end it. */
  ended(broker: SimBroker, reason: unknown): void {
    const { world } = this.#simulation;
    const { name } = broker.machine;
    world.note(name, `broker ends: ${reason instanceof Error ? reason.message : String(reason)}`);
    if (!(reason instanceof QuireError)) {
      const { code = "" } = reason as NodeJS.ErrnoException;
      // A fault may remove a file that the start is working on, such as a checkpoint before its rename. On an undamaged
      // disk, a missing file is a bug.
      const isLostFile = code === "ENOENT" && this.damaged.has(broker);
      if (!DISK_ERRORS.has(code) && !isLostFile) world.fail(reason);
      return;
    }
    if (reason.reason === "BROKER_REMOVED") this.switchOff(broker);
    if (!NEEDS_NEW_DISK.has(reason.reason)) return;
    if (this.damaged.has(broker)) this.#needsNewDisk.add(broker);
    else {
      const evidence = world.trace.lines().slice(-30);
      world.fail(
        new Violation({
          invariant: "a broker accepts its undamaged disk",
          subject: name,
          expected: "it starts",
          actual: reason.message,
          evidence,
        }),
      );
    }
  }
}

import { QuireError } from "../base/errors.ts";
import { type RunningBroker, startBroker } from "../node/broker.ts";
import type { Config } from "../server/config/settings.ts";
import { MemoryDisk } from "./disk/memory-disk.ts";
import type { SimProcess } from "./kernel/sim-process.ts";
import type { SimNetwork } from "./network/sim-network.ts";
import { TestMachine } from "./test-machine.ts";
import type { TestTimeline } from "./test-timeline.ts";

export interface TestBrokerOptions {
  readonly timeline: TestTimeline;
  readonly network: SimNetwork;
  readonly host: string;
  readonly config: Config;
  readonly onWrite: () => void;
}

/**
 * A broker of a test cluster: a machine with a disk and, unless the broker was killed, a process that runs the real
 * broker.
 */
export class TestBroker {
  readonly host: string;
  readonly address: string;
  readonly #options: TestBrokerOptions;
  readonly #machine: TestMachine;
  readonly #disk: MemoryDisk;
  #process: SimProcess | undefined;
  #running: RunningBroker | undefined;

  constructor(options: TestBrokerOptions) {
    this.#options = options;
    this.host = options.host;
    this.address = options.config.listen;
    this.#machine = new TestMachine(options.timeline, options.host);
    this.#disk = new MemoryDisk(options.onWrite);
  }

  get state(): "running" | "paused" | "killed" {
    if (this.#process?.isAlive !== true) return "killed";
    return this.#process.isPaused ? "paused" : "running";
  }

  get isReady(): boolean {
    return this.#running !== undefined && this.#running.notReady === undefined;
  }

  start(): void {
    const { timeline } = this.#options;
    const process = this.#machine.start();
    this.#process = process;
    const failed = (error: unknown): void => {
      // An operator may remove a broker, which then ends like a real one.
      if (process.isAlive && !(error instanceof QuireError && error.reason === "BROKER_REMOVED")) timeline.fail(error);
      process.die();
    };
    process.clock.soon(() => void this.#run(process).catch(failed));
  }

  kill(): void {
    this.#process?.die();
    this.#running = undefined;
  }

  pause(): void {
    this.#process?.pause();
  }

  resume(): void {
    this.#process?.resume();
  }

  /** Rejects when the broker cannot continue. */
  async #run(process: SimProcess): Promise<never> {
    const { config, network } = this.#options;
    const { random, pid } = process;
    const ports = {
      clock: this.#machine.clockOf(process),
      random,
      pid,
      ...this.#disk.portsOf(process),
      ...network.portsOf(process),
    };
    const running = await startBroker(config, { ports });
    if (process.isAlive) this.#running = running;
    throw await running.failed;
  }
}

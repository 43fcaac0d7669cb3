import { InvariantError } from "../base/assert.ts";
import { describeDisk, diskHealths } from "../base/cluster/disk-health.ts";
import { QuireError } from "../base/errors.ts";
import type { Clock, Logger, Metrics, ReadSeries } from "../base/ports.ts";
import { pause } from "../base/waiting.ts";
import type { DiskMonitor } from "../core/storage/health/disk-monitor.ts";
import type { Config } from "../server/config/settings.ts";
import type { Audit } from "../server/security/audit.ts";
import type { Addresses } from "./addresses.ts";
import type { RunningBroker } from "./running-broker.ts";

/** All parts of a broker, from one opening of its data folder until they stop. */
export interface BrokerRun extends Omit<RunningBroker, "notLive"> {
  readonly addresses: Addresses;
  readonly monitor: Pick<DiskMonitor, "health" | "recoveryMs" | "failure" | "canReopen" | "isBroken" | "watch">;
  /** Resolves when the log of the cluster metadata is damaged, or must be given up after a rollback. */
  readonly lostMetadata: Promise<void>;
}

export interface RunOptions {
  readonly metrics: Metrics;
  readonly signal: AbortSignal;
  /** The run that this one replaces. */
  readonly former?: BrokerRun;
}

interface ReopeningOptions {
  readonly startRun: (options: RunOptions) => Promise<BrokerRun>;
  readonly hungAfterMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Durations as multiples of `hungAfterMs`, which is 2 s by default. */
const TIMES = {
  /** The pause before a reopening that follows another one. It doubles each time, up to `pauseMax`. */
  pauseMin: 0.5,
  pauseMax: 16,
  /** After a run of this length, the next reopening begins without a pause. */
  steadyRun: 30,
  stopMax: 30,
} as const;

/** The reasons with which a start reports a full or failing disk. */
const DISK_REASONS: ReadonlySet<string> = new Set(["DISK_FULL", "REPLICA_FAILED"]);
/** A disk that fails again during a reopening can make intact files look damaged, so other errors are retried too. */
const OTHER_ERRORS_MAX = 5;

/**
 * A broker that reopens its data folder after a failed write, as soon as the disk writes again, and after the loss of
 * its metadata. It stops all its parts and starts them again in the same process. The logs, the journal and the
 * databases are recovered as at any start, and no state in memory outlives the data that it described. Clients
 * reconnect as after a restart.
 *
 * All parts restart because the journal, the small logs and the databases must be recovered together after a failed
 * sync. A second kind of recovery would have to repeat each rule of a start, and would run far less often.
 */
export class ReopeningBroker implements RunningBroker {
  readonly config: Config;
  readonly nodeId: number;
  readonly address: string;
  readonly peerAddress: string;
  readonly failed: Promise<Error>;
  readonly #options: ReopeningOptions;
  readonly #metrics: RunMetrics;
  readonly #stopRequest = new AbortController();
  /** The present run, or the last one during a reopening. */
  #run: BrokerRun;
  #isReopening = false;
  /** Why the reopening does not succeed. */
  #obstacle: string | undefined;
  #pauseMs = 0;
  readonly #failure = Promise.withResolvers<Error>();
  #reopening: Promise<void> = Promise.resolve();
  #stopping: Promise<void> | undefined;

  static async start(options: ReopeningOptions, { metrics, signal }: RunOptions): Promise<ReopeningBroker> {
    const runMetrics = new RunMetrics(metrics);
    const broker = new ReopeningBroker(options, runMetrics, await options.startRun({ metrics: runMetrics, signal }));
    metrics.gauge("quire_disk_sick", (report) => {
      for (const reason of diskHealths.slice(1)) report(Number(broker.#run.monitor.health === reason), { reason });
    });
    return broker;
  }

  private constructor(options: ReopeningOptions, metrics: RunMetrics, run: BrokerRun) {
    this.#options = options;
    this.#metrics = metrics;
    this.#run = run;
    this.config = run.config;
    this.nodeId = run.nodeId;
    this.address = run.address;
    this.peerAddress = run.peerAddress;
    this.failed = this.#failure.promise;
    this.#follow(run);
  }

  get notReady(): string | undefined {
    return this.#isReopening ? "the broker reopens its data folder after a disk error" : this.#run.notReady;
  }

  get notLive(): string | undefined {
    if (this.#isReopening) return this.#obstacle;
    const { isBroken, failure } = this.#run.monitor;
    return isBroken ? `${describeDisk(this.nodeId, "failing")}, and does not recover: ${failure?.message}` : undefined;
  }

  async notCaughtUp(): Promise<string | undefined> {
    return this.#isReopening ? this.notReady : this.#run.notCaughtUp();
  }

  readonly audit: Audit = (entry) => this.#run.audit(entry);

  stop(): Promise<void> {
    this.#stopRequest.abort();
    this.#stopping ??= this.#isReopening ? this.#reopening.then(() => this.#stopIfReopened()) : this.#run.stop();
    return this.#stopping;
  }

  async #stopIfReopened(): Promise<void> {
    if (!this.#isReopening) await this.#run.stop();
  }

  #follow(run: BrokerRun): void {
    const { clock, hungAfterMs } = this.#options;
    const startedMs = clock.monotonicMs();
    void run.failed.then(this.#failure.resolve);
    let isReplaced = false;
    const reopen = (message: string): void => {
      if (isReplaced || this.#stopRequest.signal.aborted) return;
      isReplaced = true;
      unwatch();
      if (clock.monotonicMs() - startedMs >= TIMES.steadyRun * hungAfterMs) this.#pauseMs = 0;
      this.#reopening = this.#reopen(run, message).catch(this.#failure.resolve);
    };
    const check = (): void => {
      if (run.monitor.canReopen) reopen("the disk writes again: this broker reopens its data folder");
    };
    const unwatch = run.monitor.watch(check);
    void run.lostMetadata.then(() => reopen("this broker reopens its data folder, and copies the cluster metadata"));
    check();
  }

  /** @throws Error that would also end a start, if it repeats and its cause is not a full or failing disk */
  async #reopen(former: BrokerRun, message: string): Promise<void> {
    const { startRun, logger } = this.#options;
    const { signal } = this.#stopRequest;
    // A disk may accept the probe and refuse other writes. Each reopening disconnects this broker's clients.
    await this.#pause();
    if (signal.aborted) return;
    logger.warn({ why: former.monitor.failure?.message }, message);
    this.#isReopening = true;
    await this.#stopFormer(former);
    let otherErrors = 0;
    while (!signal.aborted) {
      try {
        this.#metrics.endRun();
        this.#run = await startRun({ metrics: this.#metrics, signal, former });
        this.#isReopening = false;
        this.#obstacle = undefined;
        return this.#follow(this.#run);
      } catch (error) {
        // The remedy of the message, such as removing the folder, is premature.
        const [why] = (error as Error).message.split("; ");
        this.#obstacle = `the data folder cannot be reopened: ${why}`;
        if (signal.aborted) return;
        if (error instanceof InvariantError) throw error;
        const isOfDisk = error instanceof QuireError && DISK_REASONS.has(error.reason);
        if (!isOfDisk && ++otherErrors === OTHER_ERRORS_MAX) throw error;
        logger.error({ why }, "this broker could not reopen its data folder, and tries again");
      }
      await this.#pause();
    }
  }

  /** Waits however long it takes, because a late write of the former run would damage the reopened folder. */
  async #stopFormer(former: BrokerRun): Promise<void> {
    const { clock, hungAfterMs, logger } = this.#options;
    const timer = clock.after(TIMES.stopMax * hungAfterMs, () => {
      this.#obstacle = "the data folder cannot be reopened, because its files do not close";
      logger.error({}, `${this.#obstacle}; restart the broker`);
    });
    // Parts that have failed report their error again when they close.
    await former.stop().catch((error: unknown) => logger.info({ error }, "not all parts have closed cleanly"));
    timer.cancel();
    this.#obstacle = undefined;
  }

  async #pause(): Promise<void> {
    const { clock, hungAfterMs } = this.#options;
    const pauseMs = this.#pauseMs;
    this.#pauseMs = Math.min(Math.max(2 * pauseMs, TIMES.pauseMin * hungAfterMs), TIMES.pauseMax * hungAfterMs);
    await pause(clock, pauseMs, this.#stopRequest.signal);
  }
}

type Reader = ReadSeries<never>;

/** The readers of one metric. The `Metrics` port cannot remove a reader, so each run fills the same slots. */
interface Slots {
  readers: Reader[];
  registered: number;
}

/**
 * The metrics of a broker that may reopen its data folder. Counters and histograms continue. The gauges and totals of
 * one run are replaced by those of the next, because both together would report each series twice.
 */
class RunMetrics implements Metrics {
  readonly counter: Metrics["counter"];
  readonly histogram: Metrics["histogram"];
  readonly removeHistogram: Metrics["removeHistogram"];
  readonly gauge: Metrics["gauge"];
  readonly total: Metrics["total"];
  readonly collectIn: NonNullable<Metrics["collectIn"]>;
  readonly #slots = new Map<string, Slots>();

  constructor(metrics: Metrics) {
    this.counter = (name, labels) => metrics.counter(name, labels);
    this.histogram = (name, labels) => metrics.histogram(name, labels);
    this.removeHistogram = (name, labels) => metrics.removeHistogram(name, labels);
    this.gauge = (name, read) => this.#add(name, read, (slot) => metrics.gauge(name, slot));
    this.total = (name, read) => this.#add(name, read, (slot) => metrics.total(name, slot));
    this.collectIn = (lane) => metrics.collectIn?.(lane);
  }

  endRun(): void {
    for (const slots of this.#slots.values()) slots.readers = [];
  }

  #add<Labels>(name: string, read: ReadSeries<Labels>, register: (slot: ReadSeries<Labels>) => void): void {
    const slots = this.#slots.getOrInsertComputed(name, () => ({ readers: [], registered: 0 }));
    const at = slots.readers.push(read as Reader) - 1;
    if (at < slots.registered) return;
    slots.registered += 1;
    register((report: (value: number, labels: Labels) => void) => slots.readers[at]?.(report));
  }
}

import { machineMonotonicMs } from "../../base/system-ports.ts";
import type { ProbeFigures } from "./probes/probe-messages.ts";
import { Latencies, type LatencySummary, per, type Rate, rateBetween } from "./statistics.ts";
import type { Testbed } from "./testbed.ts";
import { LoadWorker } from "./workers/load-worker.ts";
import type { Job, WorkerReport } from "./workers/worker-messages.ts";

/** Figures of one process. A ratio is undefined if its divisor is 0. */
export interface ProcessFigures {
  readonly name: string;
  readonly cpuSeconds: number;
  /** The CPU time as a share of one core. */
  readonly cpuShare: number | undefined;
  readonly cpuSecondsPerGigabyte: number | undefined;
  readonly peakBytes: number;
  readonly residentBytes: number;
  readonly syncsPerSecond: number | undefined;
  readonly messagesPerSecond: number | undefined;
  readonly bytesPerMessage: number | undefined;
  readonly loopDelayMsP99: number;
}

/** Figures of one measured period. */
export interface Phase {
  readonly seconds: number;
  readonly acknowledged: Rate | undefined;
  readonly consumed: Rate | undefined;
  readonly acknowledgementMs: LatencySummary | undefined;
  readonly endToEndMs: LatencySummary | undefined;
  readonly processes: readonly ProcessFigures[];
}

/** Numbers of records in the whole load, not only in its measured phases. */
export interface Totals {
  readonly acknowledged: number;
  readonly consumed: number;
  /** Records that were acknowledged but not consumed. 0 without consumers. */
  readonly missing: number;
  readonly failed: number;
  readonly firstFailure: string | undefined;
}

export const NO_RECORDS: Totals = { acknowledged: 0, consumed: 0, missing: 0, failed: 0, firstFailure: undefined };

type Kind = Job["kind"];

/** The producers and consumers of a benchmark, which run in processes of their own. */
export class Load {
  readonly #testbed: Testbed;
  readonly #workers: LoadWorker[] = [];
  /** Workers that have not begun yet. */
  readonly #waiting: LoadWorker[] = [];
  #latencies = { produce: new Latencies(), consume: new Latencies() };
  #phaseStartMs = 0;
  #longestPauseMs = 0;
  /** Whether some producers do not wait for a quorum. The topic may then still grow after they have stopped. */
  #isUnconfirmed = false;
  #reportsAtStart = new Map<LoadWorker, WorkerReport>();

  private constructor(testbed: Testbed) {
    this.#testbed = testbed;
  }

  /**
   * The longest time in milliseconds without an acknowledgement in any one partition during the last phase. It is
   * meaningful only at a fixed rate with keys for every partition.
   */
  get longestPauseMs(): number {
    return this.#longestPauseMs;
  }

  /**
   * Kills the previous load, and starts a worker for each job. Resolves when all workers have begun.
   *
   * @throws QuireError if a worker cannot connect
   */
  static async start(testbed: Testbed, jobs: readonly Job[]): Promise<Load> {
    const load = new Load(testbed);
    testbed.use(load);
    await load.add(jobs);
    load.begin();
    return load;
  }

  /** Adds workers, and resolves when they are ready to begin. @throws QuireError if a worker cannot connect */
  async add(jobs: readonly Job[]): Promise<void> {
    for (const job of jobs) {
      const name = `${job.kind === "produce" ? "producer" : "consumer"} ${this.#workersOf(job.kind).length + 1}`;
      const worker = new LoadWorker(name, job, this.#testbed.probes.nodeArguments, ({ latenciesUs }) =>
        this.#latencies[job.kind].addAll(latenciesUs),
      );
      this.#workers.push(worker);
      this.#isUnconfirmed ||= job.kind === "produce" && job.client.acks !== "quorum";
      this.#waiting.push(worker);
      this.#testbed.nameWorker(worker.pid, name);
    }
    await Promise.all(this.#waiting.map((worker) => worker.ready()));
  }

  /** Lets all added workers begin. Call this after `add` has resolved. */
  begin(): void {
    for (const worker of this.#waiting.splice(0)) worker.begin();
  }

  get hasWorkers(): boolean {
    return this.#workers.length > 0;
  }

  /**
   * Whether the producers, and the consumers if there are any, have reported a timed record in the current phase. Also
   * true after a failed send.
   */
  get hasSamples(): boolean {
    const hasGrown = (worker: LoadWorker, field: "records" | "failed"): boolean =>
      (worker.last?.[field] ?? 0) > (this.#reportsAtStart.get(worker)?.[field] ?? 0);
    const isSampled = (kind: Kind): boolean =>
      this.#latencies[kind].summary !== undefined &&
      this.#workersOf(kind).some((worker) => hasGrown(worker, "records"));
    return (
      this.#workers.some((worker) => hasGrown(worker, "failed")) || this.#workers.every(({ kind }) => isSampled(kind))
    );
  }

  /** Returns the numbers of records and bytes in the latest reports, and the latencies of the current phase. */
  now(kind: Kind): { readonly records: number; readonly bytes: number; readonly latency: LatencySummary | undefined } {
    const reports = this.#workersOf(kind).flatMap(({ last }) => last ?? []);
    const sum = (field: "records" | "bytes"): number => reports.reduce((total, report) => total + report[field], 0);
    return { records: sum("records"), bytes: sum("bytes"), latency: this.#latencies[kind].summary };
  }

  async startPhase(): Promise<void> {
    const [reports] = await Promise.all([this.#reports(), this.#testbed.probes.startPhase()]);
    this.#reportsAtStart = reports;
    this.#phaseStartMs = machineMonotonicMs();
    this.#latencies = { produce: new Latencies(), consume: new Latencies() };
  }

  /** Returns the figures since `startPhase`, and updates `longestPauseMs`. */
  async endPhase(): Promise<Phase> {
    const [reports, probed] = await Promise.all([this.#reports(), this.#testbed.probes.figures()]);
    const pairs = (kind: Kind) =>
      this.#workersOf(kind).flatMap((worker) => pairOf(this.#reportsAtStart.get(worker), reports.get(worker)));
    const produced = pairs("produce");
    const consumed = pairs("consume");
    const seconds = (machineMonotonicMs() - this.#phaseStartMs) / 1e3;
    this.#longestPauseMs = Math.max(0, ...[...reports.values()].map((report) => report.longestPauseMs));
    const bytes = Math.max(bytesOf(produced), bytesOf(consumed));
    return {
      seconds,
      acknowledged: produced.length > 0 ? rateBetween(produced) : undefined,
      consumed: consumed.length > 0 ? rateBetween(consumed) : undefined,
      acknowledgementMs: this.#latencies.produce.summary,
      endToEndMs: this.#latencies.consume.summary,
      processes: processFigures(this.#testbed.processNames(), probed, { seconds, bytes }),
    };
  }

  /**
   * Stops each consumer when it has read its partitions up to the offsets in `ends`, or when no more records arrive.
   *
   * @throws QuireError if a worker failed
   */
  async consumeUpTo(ends: Readonly<Record<number, number>>): Promise<void> {
    await Promise.all(this.#workersOf("consume").map((worker) => worker.stop(ends)));
  }

  /**
   * Stops the producers, and then the consumers when they have read the whole topic or receive no more records.
   *
   * @throws QuireError if a worker failed
   */
  async end(): Promise<Totals> {
    const produced = await Promise.all(this.#workersOf("produce").map((worker) => worker.stop()));
    const hasConsumers = this.#workersOf("consume").length > 0;
    const ends = !hasConsumers
      ? {}
      : await (this.#isUnconfirmed ? this.#testbed.finalEndOffsets() : this.#testbed.endOffsets());
    const consumed = await Promise.all(this.#workersOf("consume").map((worker) => worker.stop(ends)));
    this.kill();
    const sum = (reports: readonly WorkerReport[], field: "records" | "failed"): number =>
      reports.reduce((total, report) => total + report[field], 0);
    const acknowledged = sum(produced, "records");
    return {
      acknowledged,
      consumed: sum(consumed, "records"),
      missing: consumed.length === 0 ? 0 : Math.max(0, acknowledged - sum(consumed, "records")),
      failed: sum(produced, "failed"),
      firstFailure: produced.find(({ firstFailure }) => firstFailure !== undefined)?.firstFailure,
    };
  }

  kill(): void {
    for (const worker of this.#workers) worker.kill();
  }

  #workersOf(kind: Kind): readonly LoadWorker[] {
    return this.#workers.filter((worker) => worker.kind === kind);
  }

  async #reports(): Promise<Map<LoadWorker, WorkerReport>> {
    return new Map(await Promise.all(this.#workers.map(async (worker) => [worker, await worker.report()] as const)));
  }
}

const bytesOf = (pairs: readonly (readonly [WorkerReport, WorkerReport])[]): number =>
  pairs.reduce((total, [from, to]) => total + to.bytes - from.bytes, 0);

const pairOf = (from: WorkerReport | undefined, to: WorkerReport | undefined): [WorkerReport, WorkerReport][] =>
  from === undefined || to === undefined ? [] : [[from, to]];

/**
 * Returns the figures of each process. Processes whose probe did not answer are left out.
 *
 * @param phase the length of the phase, and the size of its acknowledged or consumed records, whichever is larger
 */
function processFigures(
  names: ReadonlyMap<number, string>,
  probed: ReadonlyMap<number, ProbeFigures>,
  { seconds, bytes }: { readonly seconds: number; readonly bytes: number },
): ProcessFigures[] {
  return [...names].flatMap(([pid, name]) => {
    const figures = probed.get(pid);
    if (figures === undefined) return [];
    const { cpuSeconds, syncs, messages, messageBytes, loopDelayMsP99, peakBytes, residentBytes } = figures;
    return [
      {
        name,
        cpuSeconds,
        cpuShare: per(cpuSeconds, seconds),
        cpuSecondsPerGigabyte: per(cpuSeconds, bytes / 1e9),
        peakBytes,
        residentBytes,
        syncsPerSecond: per(syncs, seconds),
        messagesPerSecond: per(messages, seconds),
        bytesPerMessage: per(messageBytes, messages),
        loopDelayMsP99,
      },
    ];
  });
}

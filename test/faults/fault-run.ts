import { SeededRandom } from "../core/consensus/seeded-random.ts";
import { compareDisks } from "./compare-disks.ts";
import { ContinuousReader } from "./continuous-reader.ts";
import { pickFault } from "./double-fault.ts";
import type { Fault } from "./fault.ts";
import type { FaultCluster } from "./fault-cluster.ts";
import { type Clients, Load } from "./fault-load.ts";
import { lineOf } from "./fault-report.ts";
import { type Trial, tryFault } from "./fault-trial.ts";
import type { RunOptions } from "./run-options.ts";
import type { Stall } from "./stalls.ts";
import type { Timeline } from "./timeline.ts";

const PARTITIONS = 5;
/** A larger topic is replaced with a new one, because each fault reads all of its records. */
const TOPIC_RECORDS_MAX = 40_000;
const MINUTE_MS = 60_000;
/** The number of printed problems of a fault. A lost segment causes thousands. */
const PRINTED_PROBLEMS_MAX = 20;

/** A topic with its load and its reader. */
interface TestTopic {
  readonly load: Load;
  readonly reader: ContinuousReader;
}

/** Injects one fault after the other and checks the cluster after each. */
export class FaultRun {
  readonly trials: Trial[] = [];
  /** Problems that belong to no single fault. */
  readonly problems: string[] = [];
  readonly #options: RunOptions;
  readonly #cluster: FaultCluster;
  readonly #clients: Clients;
  readonly #random: SeededRandom;
  readonly #timeline: Timeline;
  readonly #endedStalls: Stall[] = [];
  readonly #startMs = performance.now();
  #load: Load | undefined;
  #topicCount = 0;
  #acknowledged = 0;

  constructor(options: RunOptions, cluster: FaultCluster, clients: Clients, timeline: Timeline) {
    this.#timeline = timeline;
    this.#options = options;
    this.#cluster = cluster;
    this.#clients = clients;
    this.#random = new SeededRandom(options.seed);
  }

  get stalls(): Stall[] {
    return [...this.#endedStalls, ...(this.#load?.stalls ?? [])];
  }

  async run(faults: readonly Fault[]): Promise<void> {
    let topic = await this.#createTopic();
    for (const fault of this.#plan(faults)) {
      if (topic.load.ledger.size > TOPIC_RECORDS_MAX) {
        await this.#end(topic);
        await topic.load.topic.delete();
        topic = await this.#createTopic();
      }
      this.#print(`${fault.name} …`);
      const { patience, stopAtFailure } = this.#options;
      const [cluster, random, timeline] = [this.#cluster, this.#random, this.#timeline];
      const trial = await tryFault({ cluster, ...topic, fault, random, patience, timeline });
      this.trials.push(trial);
      this.#print(`  broker ${trial.victim}: ${lineOf(trial)}`);
      for (const problem of [...trial.problems, ...trial.late].slice(0, PRINTED_PROBLEMS_MAX))
        console.error(`           ${problem}`);
      if (trial.verdict.lost > 0 || (trial.problems.length > 0 && stopAtFailure)) break;
    }
    await this.#end(topic);
    await this.#compareDisks();
  }

  summary(): string {
    return `${this.#acknowledged.toLocaleString("en")} acknowledged records in ${this.#topicCount} topics; seed ${this.#options.seed}`;
  }

  /** Returns each fault once or, with a duration, random faults until the time is up. */
  *#plan(faults: readonly Fault[]): Generator<Fault> {
    if (this.#options.minutes === undefined) return yield* faults;
    const untilMs = this.#startMs + this.#options.minutes * MINUTE_MS;
    while (performance.now() < untilMs) {
      const fault = pickFault(faults, this.#random);
      // A random duration ends the fault in different states of the cluster.
      if (fault !== undefined)
        yield { ...fault, lastsMs: Math.round(fault.lastsMs * (0.1 + this.#random.below(200) / 100)) };
    }
  }

  async #createTopic(): Promise<TestTopic> {
    this.#topicCount += 1;
    const name = `faults-${this.#topicCount}`;
    // Topics have three and, if there are enough brokers, five replicas in turn.
    const replicas = this.#topicCount % 2 === 0 ? Math.min(5, this.#cluster.nodeIds.length) : 3;
    await this.#clients["at-least-once"]
      .topic(name)
      .create({ partitions: PARTITIONS, replicas, settings: { segmentBytes: 1024 * 1024 } });
    const load = new Load(this.#clients, name, PARTITIONS);
    this.#endedStalls.push(...(this.#load?.stalls ?? []));
    this.#load = load;
    if (this.#options.isStarved) this.#timeline.watchLeaders(load.topic);
    return { load, reader: ContinuousReader.of(load.topic, PARTITIONS) };
  }

  /** Waits for the outcomes of all sends. None of them may have been refused. */
  async #end({ load, reader }: TestTopic): Promise<void> {
    await load.stop();
    await reader.stop();
    this.#acknowledged += load.ledger.acknowledgedCount;
    if (load.ledger.refusedCount > 0)
      this.problems.push(`${load.ledger.refusedCount} sends were refused: ${load.ledger.refusals.join(", ")}`);
  }

  async #compareDisks(): Promise<void> {
    const { nodeIds } = this.#cluster;
    await Promise.all(Object.values(this.#clients).map((client) => client.close()));
    const areStopped = await Promise.all(nodeIds.map((nodeId) => this.#cluster.broker(nodeId).stop()));
    if (!areStopped.every(Boolean)) this.problems.push("a broker did not stop gracefully");
    const compared = await compareDisks(new Map(nodeIds.map((nodeId) => [nodeId, this.#cluster.dataFolder(nodeId)])));
    this.#print(
      `disks compared: ${compared.replicaSets} replica sets, ${compared.entries.toLocaleString("en")} entries`,
    );
    this.problems.push(...compared.differences);
  }

  #print(text: string): void {
    console.error(`[${((performance.now() - this.#startMs) / 1000).toFixed(1).padStart(6)} s] ${text}`);
  }
}

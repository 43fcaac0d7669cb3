import { type NodeId, nodeId } from "../../base/ids.ts";
import type { Clock, Random, Timer } from "../../base/ports.ts";
import type { ReplicaStore } from "../storage/replica-store.ts";
import type { Greeting, Verdict } from "./greeting.ts";
import { ReplicaMarks } from "./replica-marks.ts";
import { type Run, type Sighting, type Timeline, withRun } from "./timeline.ts";

interface StampsOptions {
  readonly store: Pick<ReplicaStore, "get" | "put">;
  readonly clock: Clock;
  readonly random: Random;
}

interface Saved extends Greeting {
  /** A recovery gives the cluster another id, and ends all rollbacks before it. */
  readonly clusterId: string;
}

const KEY = "stamp";
const NEVER_STAMPED: Saved = {
  own: { runs: [], count: 0 },
  verdicts: [],
  seen: {},
  clusterId: "",
};
/** The shortest time between two stamps. A rollback by less than this can go unnoticed. */
const STAMP_INTERVAL_MS = 1_000;
/** The first stamp after a pause waits this long, so that it includes a burst and delays none of its writes. */
const STAMP_DELAY_MS = 50;
const RUN_ID_BOUND = 2 ** 31;

/**
 * Saves the count of this disk, the marks of its replicas, and what it has seen of other disks. An idle broker writes
 * nothing and has no timer.
 */
export class Stamps {
  readonly marks: ReplicaMarks;
  readonly #options: StampsOptions;
  readonly #sightings: Map<NodeId, Sighting>;
  #own: Timeline;
  #verdicts: readonly Verdict[];
  #clusterId: string;
  #saved: Saved;
  #onStamp: (() => void) | undefined;
  #timer: Timer | undefined;
  #isRunning = false;
  #isChanged = false;
  #saving: Promise<void> | undefined;
  #savedMs = Number.NEGATIVE_INFINITY;

  private constructor(options: StampsOptions, marks: ReplicaMarks, saved: Saved) {
    this.#options = options;
    this.marks = marks;
    this.#saved = saved;
    this.#own = saved.own;
    this.#verdicts = saved.verdicts;
    this.#clusterId = saved.clusterId;
    this.#sightings = new Map(Object.entries(saved.seen).map(([id, seen]) => [nodeId(Number(id)), seen]));
  }

  static async load(options: StampsOptions): Promise<Stamps> {
    const bytes = await options.store.get(KEY);
    const saved = bytes === undefined ? NEVER_STAMPED : (JSON.parse(bytes.toString()) as Saved);
    return new Stamps(options, await ReplicaMarks.load(options.store), saved);
  }

  /** The timeline and the verdicts that are on the disk. Only these may be told to other brokers. */
  get saved(): Pick<Greeting, "own" | "verdicts"> {
    return this.#saved;
  }

  /** The count of the next stamp. */
  get nextCount(): number {
    return this.#own.count + 1;
  }

  get sightings(): ReadonlyMap<NodeId, Sighting> {
    return this.#sightings;
  }

  /** Begins the run of this process, and saves changes from then on. Resolves when its first stamp is on disk. */
  async start(clusterId: string): Promise<void> {
    if (clusterId !== this.#clusterId) this.#sightings.clear();
    this.#clusterId = clusterId;
    this.beginRun();
    await this.save();
    this.#savedMs = Number.NEGATIVE_INFINITY;
    this.#isRunning = true;
  }

  /** Calls `onStamp` after each stamp that has raised the count. */
  watch(onStamp: () => void): void {
    this.#onStamp = onStamp;
  }

  /** The next `save` makes the first stamp of the returned run. */
  beginRun(): Run {
    const run = { id: this.#options.random.below(RUN_ID_BOUND), from: this.#own.count };
    this.#own = withRun(this.#own, run);
    return run;
  }

  addVerdict(verdict: Verdict): void {
    const { runs, count } = this.#own;
    const isHarmless = ({ id }: Run): boolean => id === verdict.runId && verdict.movedOn.length === 0;
    this.#own = { runs: runs.map((run) => (isHarmless(run) ? { ...run, isHarmless: true } : run)), count };
    const isKept = ({ runId }: Verdict): boolean => this.#own.runs.some(({ id }) => id === runId);
    this.#verdicts = [...this.#verdicts.filter(isKept), verdict];
  }

  see(broker: NodeId, sighting: Sighting): void {
    this.#sightings.set(broker, sighting);
    this.changed();
  }

  /** Saves the sightings and marks soon. Cheap. */
  changed(): void {
    this.#isChanged = true;
    if (this.#timer !== undefined || this.#saving !== undefined || !this.#isRunning) return;
    const { clock } = this.#options;
    const waitMs = Math.max(STAMP_DELAY_MS, this.#savedMs + STAMP_INTERVAL_MS - clock.monotonicMs());
    this.#timer = clock.after(waitMs, () => {
      // The replicas report a failed database. The next change tries again.
      this.save().catch(() => undefined);
    });
  }

  /** Saves all changes at once. The count rises unless only sightings have changed, or two brokers would never rest. */
  async save(): Promise<void> {
    while (this.#saving !== undefined) await this.#saving.catch(() => undefined);
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isChanged = false;
    this.#saving = this.#write();
    try {
      await this.#saving;
    } finally {
      this.#saving = undefined;
      this.#savedMs = this.#options.clock.monotonicMs();
    }
    if (this.#isChanged || this.marks.hasChanges) this.changed();
  }

  /** Saves the waiting changes, if the disk allows it. */
  async flush(): Promise<void> {
    await this.#saving?.catch(() => undefined);
    if (this.#isRunning && (this.#isChanged || this.marks.hasChanges)) await this.save().catch(() => undefined);
  }

  async close(): Promise<void> {
    await this.flush();
    this.#isRunning = false;
    this.#timer?.cancel();
    await this.#saving?.catch(() => undefined);
  }

  async #write(): Promise<void> {
    const isNewRun = this.#own.runs.at(-1)?.from === this.#own.count;
    const rises = isNewRun || this.marks.hasChanges;
    if (rises) this.#own = { runs: this.#own.runs, count: this.nextCount };
    const saved: Saved = {
      own: this.#own,
      verdicts: this.#verdicts,
      seen: Object.fromEntries(this.#sightings),
      clusterId: this.#clusterId,
    };
    await Promise.all([this.marks.save(), this.#options.store.put(KEY, Buffer.from(JSON.stringify(saved)))]);
    this.#saved = saved;
    if (rises) this.#onStamp?.();
  }
}

import type { OnChildFailure } from "../../../../../src/base/queues/flow-link.ts";
import type { RandomStream } from "../../../../../src/testing/kernel/random-stream.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
/** Time passes in whole hours, so the random half of a backoff never decides whether a job is due at a comparison. */
export const BACKOFF_MS = 10 * MINUTE_MS;
export const LONG_BACKOFF_MS = 1_000 * HOUR_MS;

export interface GroupSpec {
  readonly topic: string;
  readonly name: string;
  readonly partitions: number;
  readonly order: "none" | "key";
  readonly afterDeadLetter: "pass" | "hold";
  readonly onExpiry: "deadLetter" | "discard";
  readonly attempts: number;
  /** 0 means no limit, in these three. */
  readonly concurrency: number;
  readonly tenantConcurrency: number;
  readonly tenantIntervalMs: number;
  readonly keepsFinished: boolean;
  readonly takesBatches: boolean;
  readonly isTransactional: boolean;
}

export interface JobSpec {
  readonly name: string;
  readonly topic: string;
  /** The group whose end of the job counts in a flow. */
  readonly group: string;
  /** Whether the schema of the workers refuses the value. */
  readonly isInvalid?: boolean;
  readonly expiryMs?: number;
  readonly options: {
    readonly key?: string;
    readonly tenant?: string;
    readonly priority?: number;
    readonly delayMs?: number;
    readonly jobId?: string;
    readonly unique?: boolean;
    readonly replace?: boolean;
    readonly debounceMs?: number;
    readonly retries?: { readonly attempts: number; readonly delayMsMin?: number; readonly delayMsMax?: number };
    readonly onFailure?: OnChildFailure;
  };
  readonly children?: readonly JobSpec[];
}

/** Draws the groups and jobs of one seed. */
export class JobSpecs {
  readonly groups: readonly GroupSpec[];
  readonly #random: RandomStream;
  readonly #scales = new Map<string, number>();
  #count = 0;

  constructor(random: RandomStream) {
    this.#random = random;
    const partitions = 1 + random.below(2);
    const others = [this.#group("a", "a2", partitions), this.#group("b", "b1", 1)];
    this.groups = [this.#group("a", "a1", partitions), ...others.filter(() => random.oneIn(2))];
  }

  oneOf<const T>(...items: readonly T[]): T {
    return this.#random.pick(items) as T;
  }

  /**
   * Returns the same number for a name throughout the run, so that each seed makes other options and operations
   * frequent.
   */
  scaleOf(name: string): number {
    return this.#scales.getOrInsertComputed(name, () => this.oneOf(2, 3, 8));
  }

  delayMs(): number {
    return this.oneOf(15, 25, 75) * MINUTE_MS;
  }

  job(): JobSpec {
    const job = { ...this.#plainJob(), ...(this.#has("invalid") && this.#random.oneIn(4) && { isInvalid: true }) };
    return this.#has("id") ? this.#withId(job, this.oneOf("window", "unique", "unique", "replace", "debounce")) : job;
  }

  /**
   * At most one job is invalid or has an id. Otherwise two children could fail at once, and the faster report would
   * decide the fate of their parent.
   */
  flow(): JobSpec {
    const special = this.#count + 1 + this.#random.below(6);
    const node = (depth: number): JobSpec => {
      let job = this.#plainJob();
      if (this.#count === special)
        job = this.#random.oneIn(3) ? { ...job, isInvalid: true } : this.#withId(job, "unique");
      const length = depth === 0 || (depth === 1 && this.#random.oneIn(3)) ? 1 + this.#random.below(2) : 0;
      const options = { ...job.options, ...(depth > 0 && { onFailure: this.oneOf("fail", "skip", "hold", "ignore") }) };
      return { ...job, options, children: Array.from({ length }, () => node(depth + 1)) };
    };
    return node(0);
  }

  #plainJob(): JobSpec {
    const { topic, name: group } = this.oneOf(...this.groups);
    const backoff = this.#random.oneIn(3) && { delayMsMin: LONG_BACKOFF_MS, delayMsMax: LONG_BACKOFF_MS };
    const options = {
      ...(!this.#has("no key") && { key: this.oneOf("k0", "k0", "k1") }),
      ...(this.#has("tenant") && { tenant: this.oneOf("t0", "k0") }),
      ...(this.#has("priority") && { priority: this.oneOf(3, 9) }),
      ...(this.#has("delay") && { delayMs: this.delayMs() }),
      ...(this.#has("retries") && { retries: { attempts: this.oneOf(1, 2, 3), ...backoff } }),
    };
    // No two jobs expire at the same time.
    const expiryMs = (options.delayMs === undefined ? this.oneOf(40, 100) : 100) * MINUTE_MS + ++this.#count * 7_001;
    return { name: `j${this.#count}`, topic, group, options, ...(this.#has("expiry") && { expiryMs }) };
  }

  /** An id always has the same key, or none, as the manual demands. */
  #withId(job: JobSpec, mode: "window" | "unique" | "replace" | "debounce"): JobSpec {
    const { key: _, delayMs, ...others } = job.options;
    const key = this.oneOf("", "k0");
    const time = mode === "debounce" ? { debounceMs: delayMs ?? 15 * MINUTE_MS } : delayMs !== undefined && { delayMs };
    const flag = (mode === "unique" || mode === "replace") && { [mode]: true };
    return {
      ...job,
      options: { ...others, ...(key && { key }), jobId: `${mode === "window" ? mode : "id"}-${key}`, ...time, ...flag },
    };
  }

  #has(option: string): boolean {
    return this.#random.oneIn(this.scaleOf(option));
  }

  #group(topic: string, name: string, partitions: number): GroupSpec {
    return {
      topic,
      name,
      partitions,
      order: this.oneOf("none", "key"),
      afterDeadLetter: this.oneOf("pass", "hold"),
      onExpiry: this.oneOf("deadLetter", "discard"),
      attempts: this.oneOf(1, 2),
      concurrency: this.oneOf(0, 0, 1, 3),
      tenantConcurrency: this.oneOf(0, 0, 1, 2),
      tenantIntervalMs: this.oneOf(0, 0, 0, 0, 17 * MINUTE_MS + 333),
      keepsFinished: !this.#random.oneIn(4),
      takesBatches: this.#random.oneIn(3),
      isTransactional: this.#random.oneIn(4),
    };
  }
}

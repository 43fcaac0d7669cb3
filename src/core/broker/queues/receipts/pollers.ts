import { hash } from "node:crypto";
import { RecentMap } from "../../../../base/algorithms/recent-map.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Attempt } from "../state/lease-deadlines.ts";

/** A worker that asks for the jobs of a group with each call, and names the condition of its filter. */
export interface Poller {
  readonly worker: string;
  readonly where: string;
}

/** The time for which a call shows that its worker uses a group. It exceeds the longest wait of a call. */
const USE_MS = 90_000;
/** The maximum number of remembered uses in each generation. */
const USES_MAX = 50_000;
/** Outlasts one lost heartbeat. */
const HEARD_MS = 25_000;
/** The number of remembered attempts. It must outlast the 10 seconds until a renewal, so it covers 2,000 a second. */
const ATTEMPTS_MIN = 20_000;

/** Whole conditions could take 4 KiB for each use. */
const digestOf = (where: string): string => where && hash("sha256", where, "base64");

/**
 * What this broker has seen of workers whose calls may reach any broker. Only the answers of all brokers together
 * describe a worker.
 */
export class Pollers {
  readonly #clock: Clock;
  /** The number of streams with which each worker shows that it lives. */
  readonly #streams = new Map<string, number>();
  /** The digests of the conditions, by group and worker. The newer generation comes first. */
  #uses: readonly [Map<number, Map<string, string>>, Map<number, Map<string, string>>] = [new Map(), new Map()];
  /** The time of each worker's last heartbeat, oldest first. */
  readonly #heardMs = new Map<string, number>();
  /** The latest `sentAt` of each attempt. */
  readonly #attempts = new RecentMap<string>(ATTEMPTS_MIN);
  #count = 0;
  #sinceMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The worker counts as connected until the returned function is called. */
  connect(worker: string): () => void {
    this.#streams.set(worker, (this.#streams.get(worker) ?? 0) + 1);
    return () => {
      this.left(worker);
      const left = (this.#streams.get(worker) ?? 0) - 1;
      if (left > 0) this.#streams.set(worker, left);
      else this.#streams.delete(worker);
    };
  }

  /** A heartbeat stands in for a stream for some time. */
  heard(worker: string): void {
    const nowMs = this.#clock.monotonicMs();
    this.left(worker);
    for (const [other, heardMs] of this.#heardMs.set(worker, nowMs)) {
      if (nowMs < heardMs + HEARD_MS && this.#heardMs.size <= USES_MAX) break;
      this.left(other);
    }
  }

  left(worker: string): void {
    this.#heardMs.delete(worker);
  }

  isConnected(worker: string): boolean {
    return (
      this.#streams.has(worker) ||
      this.#clock.monotonicMs() < (this.#heardMs.get(worker) ?? Number.NEGATIVE_INFINITY) + HEARD_MS
    );
  }

  note(group: number, { worker, where }: Poller): void {
    this.#age();
    const [uses] = this.#uses;
    const workers = uses.get(group) ?? new Map<string, string>();
    if (!workers.has(worker)) this.#count += 1;
    uses.set(group, workers.set(worker, digestOf(where)));
  }

  /** Returns the workers whose last call here has named this condition. */
  using(group: number, where: string): string[] {
    this.#age();
    const digest = digestOf(where);
    const [newer, older] = this.#uses;
    return [...new Map([...(older.get(group) ?? []), ...(newer.get(group) ?? [])])]
      .filter(([, named]) => named === digest)
      .map(([worker]) => worker);
  }

  noteAttempt({ id, sentAt }: Attempt): void {
    if (sentAt > (this.#attempts.get(id) ?? "")) this.#attempts.set(id, sentAt);
  }

  /** Whether a later call of the attempt has reached this broker. The worker then lacks the answer of this call. */
  isRepeated({ id, sentAt }: Attempt): boolean {
    return (this.#attempts.get(id) ?? "") > sentAt;
  }

  #age(): void {
    const ageMs = this.#clock.monotonicMs() - this.#sinceMs;
    if (ageMs < USE_MS && this.#count < USES_MAX) return;
    this.#uses = [new Map(), ageMs < 2 * USE_MS ? this.#uses[0] : new Map()];
    this.#count = 0;
    this.#sinceMs += ageMs;
  }
}

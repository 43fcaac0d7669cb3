import { toRefusal } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Backlog } from "../../../core/broker/group-offsets/backlog.ts";
import { type GroupFacts, groupKeyOf } from "../group-facts.ts";

export type ExamineBacklog = (group: Pick<GroupFacts, "name" | "kafka">) => Promise<Backlog | undefined>;

const FRESH_MS = 30_000;
/** Clients get no more problems than this. */
const GROUPS_MAX = 100;

interface Entry {
  backlog: Backlog | undefined;
  examinedMs: number;
  freshUntilMs: number;
  askedMs: number;
  /** The topic of the last call to `predatesGrowth`, and the time at which it was first seen with more partitions. */
  topic?: { readonly name: string; readonly partitions: number; readonly grownMs: number };
}

/** Examines the groups that fall behind, one at a time, and only while a search for problems asks for them. */
export class Backlogs {
  readonly #examine: ExamineBacklog;
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();
  #last: Promise<void> = Promise.resolve();

  constructor(examine: ExamineBacklog, clock: Clock) {
    this.#examine = examine;
    this.#clock = clock;
  }

  /** Returns the last result without waiting, and requests a new one if that is old. */
  of(group: GroupFacts): Backlog | undefined {
    const nowMs = this.#clock.monotonicMs();
    const key = groupKeyOf(group);
    const entry = this.#entries.get(key) ?? {
      backlog: undefined,
      examinedMs: nowMs,
      freshUntilMs: nowMs,
      askedMs: nowMs,
    };
    if (!this.#entries.has(key) && this.#entries.size >= GROUPS_MAX) return undefined;
    this.#entries.set(key, entry);
    entry.askedMs = nowMs;
    if (nowMs >= entry.freshUntilMs) {
      entry.freshUntilMs = Number.POSITIVE_INFINITY;
      this.#last = this.#last.then(() => this.#renew(entry, group));
    }
    return entry.backlog;
  }

  /**
   * Whether the last result may include records from before the topic got more partitions, which raise its rate of
   * arrival. Notices only a change between two calls, but needs no fences.
   */
  predatesGrowth(
    group: GroupFacts,
    { name, partitions }: { readonly name: string; readonly partitions: number },
  ): boolean {
    const entry = this.#entries.get(groupKeyOf(group));
    if (entry?.backlog === undefined) return false;
    const nowMs = this.#clock.monotonicMs();
    if (entry.topic?.name !== name) entry.topic = { name, partitions, grownMs: Number.NEGATIVE_INFINITY };
    else if (entry.topic.partitions !== partitions) entry.topic = { name, partitions, grownMs: nowMs };
    return entry.examinedMs - entry.backlog.worst.lagMs < entry.topic.grownMs;
  }

  /** Forgets the groups that no longer fall behind. */
  prune(): void {
    const oldestMs = this.#clock.monotonicMs() - FRESH_MS;
    for (const [key, { askedMs, freshUntilMs }] of this.#entries)
      if (askedMs < oldestMs && Number.isFinite(freshUntilMs)) this.#entries.delete(key);
  }

  async #renew(entry: Entry, group: GroupFacts): Promise<void> {
    const examinedMs = this.#clock.monotonicMs();
    const outcome = await this.#examine(group).catch(toRefusal);
    entry.backlog = outcome instanceof Error ? undefined : outcome;
    entry.examinedMs = examinedMs;
    entry.freshUntilMs = this.#clock.monotonicMs() + FRESH_MS;
  }
}

interface Sighting {
  readonly sinceMs: number;
  /** The time of the last snapshot in which the condition held. */
  readonly lastMs: number;
}

/**
 * Remembers since when conditions hold, over successive snapshots. A condition that does not hold in one snapshot
 * loses its start time.
 */
export class Sightings {
  readonly #atMs: number;
  readonly #before: ReadonlyMap<string, Sighting>;
  readonly #all = new Map<string, Sighting>();

  /** @param atMs the time of the snapshot @param before the sightings in the previous snapshot */
  constructor(atMs: number, before?: Sightings) {
    this.#atMs = atMs;
    this.#before = before === undefined ? new Map() : before.#all;
  }

  /** Notes that a condition holds. Returns the time since which it does, in milliseconds since 1970. */
  since(condition: string): number {
    const sinceMs = Math.min(this.#atMs, this.#before.get(condition)?.sinceMs ?? this.#atMs);
    this.#all.set(condition, { sinceMs, lastMs: this.#atMs });
    return sinceMs;
  }

  /** Like `since`, but returns undefined while the condition has held for less than `graceMs`. */
  ongoingSince(condition: string, graceMs: number): number | undefined {
    const sinceMs = this.since(condition);
    return this.#atMs - sinceMs >= graceMs ? sinceMs : undefined;
  }

  /**
   * Returns the time since which a condition held that has ended less than `holdMs` ago and lasted at least `graceMs`.
   * It can then go on as if it had not ended.
   */
  ended(
    condition: string,
    { holdMs, graceMs }: { readonly holdMs: number; readonly graceMs: number },
  ): number | undefined {
    const sighting = this.#before.get(condition);
    if (sighting === undefined || Math.abs(this.#atMs - sighting.lastMs) >= holdMs) return undefined;
    this.#all.set(condition, sighting);
    return sighting.lastMs - sighting.sinceMs >= graceMs ? sighting.sinceMs : undefined;
  }

  /** Keeps the conditions that were not noted, because this snapshot does not show whether they hold. */
  keepOthers(): void {
    for (const [condition, sighting] of this.#before) if (!this.#all.has(condition)) this.#all.set(condition, sighting);
  }

  /** Whether the condition held in the previous snapshot, or was kept. */
  wasSeen(condition: string): boolean {
    return this.#before.has(condition);
  }
}

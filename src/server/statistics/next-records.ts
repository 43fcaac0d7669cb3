import type { Offset } from "../../base/ids.ts";

/**
 * If the last measurement is not older than this, a record that arrived later needs no read: its time is interpolated.
 */
const INTERPOLATED_MS_MAX = 2_000;

interface KnownTime {
  readonly offset: Offset;
  readonly acceptedMs: number;
}

/**
 * Remembers when the leader accepted the next records of the consumer groups in one partition, so that each of them is
 * read at most once.
 */
export class NextRecords {
  readonly #times = new Map<string, KnownTime>();
  /** When groups without a committed offset were first seen, in milliseconds since 1970. */
  readonly #begun = new Map<string, number>();
  #measuredMs = 0;
  #end = 0;

  /** Returns the time of the record at `offset`, if it is known without a read. `end` is the readable offset. */
  timeOf(
    group: string,
    offset: Offset,
    { end, nowMs }: { readonly end: Offset; readonly nowMs: number },
  ): number | undefined {
    const known = this.#times.get(group);
    if (known?.offset === offset) return known.acceptedMs;
    const elapsedMs = nowMs - this.#measuredMs;
    if (offset < this.#end || elapsedMs < 0 || elapsedMs > INTERPOLATED_MS_MAX) return undefined;
    const acceptedMs = Math.round(this.#measuredMs + ((offset - this.#end) / (end - this.#end)) * elapsedMs);
    this.keep(group, offset, acceptedMs);
    return acceptedMs;
  }

  /** Returns the time of a record that the group has processed since. */
  formerTimeOf(group: string): number | undefined {
    return this.#times.get(group)?.acceptedMs;
  }

  keep(group: string, offset: Offset, acceptedMs: number): void {
    this.#times.set(group, { offset, acceptedMs });
  }

  /** Returns the time since which a group without a committed offset is known. */
  begunMs(group: string, nowMs: number): number {
    const known = this.#begun.get(group);
    if (known === undefined) this.#begun.set(group, nowMs);
    return known ?? nowMs;
  }

  /** Forgets a group that has processed all records or was deleted. */
  forget(group: string): void {
    this.#times.delete(group);
    this.#begun.delete(group);
  }

  /** Ends a measurement. @param exists whether a group still has a state in the partition; deleted groups lose it */
  measured(end: Offset, nowMs: number, exists: (group: string) => boolean): void {
    this.#end = end;
    this.#measuredMs = nowMs;
    for (const known of [this.#times, this.#begun])
      for (const group of known.keys()) if (!exists(group)) known.delete(group);
  }
}

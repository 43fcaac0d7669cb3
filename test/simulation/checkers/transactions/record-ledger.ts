import type { Moment } from "../client-history.ts";
import type { Problem } from "../violation.ts";
import type { LoggedRecord } from "./transaction-history.ts";

const NEVER = Number.POSITIVE_INFINITY;

/**
 * Repeats the committed batches, markers and trims of a partition, with one object for each record. It keeps the
 * records that a trim deletes.
 */
export class RecordLedger {
  /** Each at its offset. */
  readonly records: LoggedRecord[] = [];
  /** By the name of their transaction. */
  readonly #open = new Map<string, LoggedRecord[]>();
  #logStart = 0;

  get logStart(): number {
    return this.#logStart;
  }

  append(values: readonly string[], transaction: string | undefined, now: Moment): void {
    const state =
      transaction === undefined
        ? ({ fate: "committed", markedAt: now } as const)
        : ({ fate: "open", markedAt: NEVER } as const);
    const records = values.map(
      (value): LoggedRecord => ({ value, transaction, fate: state.fate, markedAt: state.markedAt, trimmedAt: NEVER }),
    );
    this.records.push(...records);
    if (transaction !== undefined) this.#open.set(transaction, [...(this.#open.get(transaction) ?? []), ...records]);
  }

  mark(transaction: string, fate: "committed" | "aborted", now: Moment): void {
    for (const record of this.#open.get(transaction) ?? []) {
      record.fate = fate;
      record.markedAt = now;
    }
    this.#open.delete(transaction);
  }

  trim(logStart: number, now: Moment): Problem | undefined {
    for (const record of this.records.slice(this.#logStart, logStart)) record.trimmedAt = now;
    this.#logStart = logStart;
    return this.problemOfDiscarding(logStart);
  }

  /** Checks that the records or the jobs before an offset may be discarded. */
  problemOfDiscarding(before: number): Problem | undefined {
    const open = this.records.find(({ fate }, offset) => fate === "open" && offset < before);
    if (open === undefined) return undefined;
    return {
      invariant: "a trim stops at the readable offset",
      expected: `"${open.value}" of the open transaction ${open.transaction} is kept`,
      actual: `the records or jobs before offset ${before} are discarded`,
    };
  }
}

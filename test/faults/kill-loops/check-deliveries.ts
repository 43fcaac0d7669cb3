/** A record at its place, with its value. */
export interface PlacedRecord {
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
}

/**
 * A record that a consumer processed, or an offset that it committed. Times are in milliseconds, by one clock for all
 * processes.
 */
export type ConsumerAction = {
  readonly consumer: string;
  readonly atMs: number;
  readonly partition: number;
  readonly offset: number;
} & (
  | { readonly kind: "processed"; readonly value: string }
  /** The commit of `offset`, the one after the last record, was acknowledged. */
  | { readonly kind: "committed" }
);

/**
 * A consumer was killed, or paused for longer than its session. Others may then repeat the records that it had not
 * committed.
 */
export interface ConsumerFault {
  readonly consumer: string;
  readonly atMs: number;
  readonly kind: string;
}

export interface DeliveryResult {
  readonly acknowledged: number;
  readonly processed: number;
  /** The number of allowed repetitions, by the kind of the fault that caused them. */
  readonly repeated: ReadonlyMap<string, number>;
  /** The longest time between the first processing of a repeated record and the fault. */
  readonly oldestRepeatedMs: number;
  /**
   * Violations of at-least-once delivery or of the order within a partition. The first ones, and the number of others.
   */
  readonly violations: readonly string[];
}

const VIOLATIONS_SHOWN_MAX = 20;
/** A consumer that was paused learns within this time, the pause included, that others own its partitions. */
const LATE_MS = 10_000;

/** Checks whether each acknowledged record was processed, in order, and repeated only after a fault. */
export function checkDeliveries(
  acknowledged: readonly PlacedRecord[],
  actions: readonly ConsumerAction[],
  faults: readonly ConsumerFault[],
): DeliveryResult {
  return new DeliveryCheck(acknowledged, faults).run([...actions].sort((a, b) => a.atMs - b.atMs));
}

const placeOf = ({ partition, offset }: { readonly partition: number; readonly offset: number }): string =>
  `${partition}/${offset}`;

class DeliveryCheck {
  readonly #acknowledged: readonly PlacedRecord[];
  readonly #faults: readonly ConsumerFault[];
  readonly #values: ReadonlyMap<string, string>;
  readonly #lastProcessed = new Map<string, ConsumerAction>();
  /** The next offset of each partition that no consumer has processed. */
  readonly #next = new Map<number, number>();
  /** The highest acknowledged commit of each partition. */
  readonly #committed = new Map<number, number>();
  readonly #repeated = new Map<string, number>();
  readonly #violations: string[] = [];
  #violationCount = 0;
  #processed = 0;
  #oldestRepeatedMs = 0;

  constructor(acknowledged: readonly PlacedRecord[], faults: readonly ConsumerFault[]) {
    this.#acknowledged = acknowledged;
    this.#faults = faults;
    this.#values = new Map(acknowledged.map((record) => [placeOf(record), record.value]));
  }

  run(actions: readonly ConsumerAction[]): DeliveryResult {
    for (const action of actions) {
      if (action.kind === "committed")
        this.#committed.set(action.partition, Math.max(action.offset, this.#committed.get(action.partition) ?? 0));
      else this.#checkProcessed(action);
    }
    for (const record of this.#acknowledged) {
      if (!this.#lastProcessed.has(placeOf(record)))
        this.#addViolation(`${record.value} was acknowledged at ${placeOf(record)} and never processed`);
    }
    const more = this.#violationCount - this.#violations.length;
    return {
      acknowledged: this.#acknowledged.length,
      processed: this.#processed,
      repeated: this.#repeated,
      oldestRepeatedMs: this.#oldestRepeatedMs,
      violations: more === 0 ? this.#violations : [...this.#violations, `and ${more} more`],
    };
  }

  #checkProcessed(action: ConsumerAction & { readonly kind: "processed" }): void {
    this.#processed += 1;
    const place = placeOf(action);
    const sent = this.#values.get(place);
    if (sent !== undefined && sent !== action.value) {
      this.#addViolation(`${action.consumer} processed ${action.value} at ${place}, where ${sent} was acknowledged`);
    }
    const next = this.#next.get(action.partition) ?? 0;
    if (action.offset > next)
      this.#addViolation(`${action.consumer} processed ${place} before ${action.partition}/${next}`);
    if (action.offset === next) this.#next.set(action.partition, next + 1);
    const previous = this.#lastProcessed.get(place);
    this.#lastProcessed.set(place, action);
    if (previous !== undefined) this.#checkRepeated(previous, action);
  }

  /**
   * Two repetitions are allowed: of records that a consumer had not committed before its fault, and by a consumer that
   * was paused and does not know yet that others own its partitions.
   */
  #checkRepeated(previous: ConsumerAction, action: ConsumerAction): void {
    const place = placeOf(action);
    const ownFault = this.#faultOf(action.consumer, action.atMs - LATE_MS, action.atMs);
    // A consumer that was paused can even be ahead of the new owner for a moment.
    const fault =
      ownFault ??
      this.#faultOf(previous.consumer, previous.atMs, action.atMs) ??
      this.#faultOf(previous.consumer, previous.atMs - LATE_MS, previous.atMs);
    if (fault === undefined) {
      this.#addViolation(
        `${action.consumer} repeated ${place} at ${action.atMs.toFixed(0)} ms, but ${previous.consumer}, which processed it at ${previous.atMs.toFixed(0)} ms, had no fault`,
      );
      return;
    }
    if (ownFault === undefined) {
      this.#oldestRepeatedMs = Math.max(this.#oldestRepeatedMs, fault.atMs - previous.atMs);
      const committed = this.#committed.get(action.partition) ?? 0;
      if (action.offset < committed)
        this.#addViolation(
          `${action.consumer} repeated ${place}, but the commit of ${committed} was acknowledged before`,
        );
    }
    this.#repeated.set(fault.kind, (this.#repeated.get(fault.kind) ?? 0) + 1);
  }

  #faultOf(consumer: string, fromMs: number, toMs: number): ConsumerFault | undefined {
    return this.#faults.find((fault) => fault.consumer === consumer && fault.atMs >= fromMs && fault.atMs <= toMs);
  }

  #addViolation(text: string): void {
    this.#violationCount += 1;
    if (this.#violations.length < VIOLATIONS_SHOWN_MAX) this.#violations.push(text);
  }
}

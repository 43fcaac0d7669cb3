import { type Violation, violation } from "../violation.ts";
import { nameOf, neighboursOf, type Sent } from "./sent.ts";

/** What the manual promises one kind of reader. */
export interface Guarantee {
  /**
   * `key`: a record starts only after the earlier ones of its key have finished, also through a growth. `partition`:
   * the same, for records in one partition.
   */
  readonly order: "key" | "partition" | "none";
  /** `exactly once` is for each copy in the log. */
  readonly delivery: "at least once" | "exactly once" | "at most once";
  /** Whether it gets a delayed record only when that is due, and an expired one not at all. */
  readonly hasDelays?: boolean;
  readonly hasExpiry?: boolean;
  /** Its protocol rounds the time to live up to a multiple of this. */
  readonly expiryUnitMs?: number;
  /** Whether a delayed record that becomes due may overtake the waiting records of its key in another partition. */
  readonly lateMayOvertake?: boolean;
  /**
   * Whether it reads a restored or mirrored topic. A delayed record that was already due when it was copied may come
   * before the records that were sent during its delay.
   */
  readonly readsCopy?: boolean;
  /** Its filter, in the words of the test. */
  readonly wants?: (sent: Sent) => boolean;
  /** The records that it is not owed, because its own client has skipped them. */
  readonly mayMiss?: (sent: Sent) => boolean;
}

/** The records of a topic, as a reading sees them. */
export interface SentRecords {
  readonly byKey: ReadonlyMap<string, readonly Sent[]>;
  readonly byValue: ReadonlyMap<string, Sent>;
  now(): number;
  /** By how much a delay or an expiry may differ from the true time. Infinite if several clocks are wrong. */
  readonly slackMs: number;
  /** Whether a broker may distrust its clock now, so that nothing expires there. */
  isTimeInDoubt(): boolean;
  log(text: () => string): void;
}

interface Start {
  readonly event: number;
  readonly atMs: number;
  readonly askedMs: number;
  count: number;
}

/** What one reader or group has got. `check` compares it with its guarantee. */
export class Reading {
  readonly name: string;
  /** The first start and the first success of each value. */
  readonly started = new Map<string, Start>();
  readonly finished = new Map<string, number>();
  readonly #guarantee: Guarantee;
  readonly #records: SentRecords;
  /** It must get the records that are sent from this time on, and none that was acknowledged before the second. */
  #owedSinceMs = Number.NEGATIVE_INFINITY;
  #barredBeforeMs = Number.NEGATIVE_INFINITY;
  readonly #unordered = new Set<string>();
  #events = 0;

  constructor(name: string, guarantee: Guarantee, records: SentRecords) {
    this.name = name;
    this.#guarantee = guarantee;
    this.#records = records;
  }

  /** The reader asks to begin at the end of the topic. It is owed nothing until `hasBegun`. */
  beginsAtEnd({ mayGetOlder = false } = {}): void {
    if (!mayGetOlder) this.#barredBeforeMs = this.#records.now();
    this.#owedSinceMs = Number.POSITIVE_INFINITY;
  }

  /** The reader's program has learnt that it is subscribed. Only the first call counts. */
  hasBegun(): void {
    this.#owedSinceMs = Math.min(this.#owedSinceMs, this.#records.now());
  }

  /** @param askedMs the earliest time at which a broker may have sent it. A record may expire on its way */
  start(value: string, askedMs = this.#records.now()): void {
    this.#records.log(() => `${this.name} gets ${value}`);
    const start = this.started.getOrInsertComputed(value, () => ({
      event: this.#events++,
      atMs: this.#records.now(),
      askedMs: this.#guarantee.hasExpiry === true && this.#records.isTimeInDoubt() ? 0 : askedMs,
      count: 0,
    }));
    start.count += 1;
  }

  finish(value: string): void {
    if (!this.finished.has(value)) this.finished.set(value, this.#events++);
  }

  /** For a reader whose work on a record takes no time. */
  take(value: string, askedMs?: number): void {
    this.start(value, askedMs);
    this.finish(value);
  }

  /** The record has no place in the order, because one of its deliveries was lost. It is still owed. */
  losesPlace(value: string): void {
    this.#unordered.add(value);
  }

  /** Names the records that it is owed, and has not finished. */
  missing(): string[] {
    const all = [...this.#records.byValue.values()];
    return all.filter((sent) => this.#isOwed(sent) && !this.finished.has(sent.value)).map(nameOf);
  }

  /** @throws Violation */
  check(): void {
    for (const [value, start] of this.started) this.#checkDelivery(value, start);
    const { order, hasDelays, lateMayOvertake } = this.#guarantee;
    if (order === "none") return;
    const hasOrder = (sent: Sent): boolean =>
      (sent.kind === "plain" || (sent.kind === "delayed" && hasDelays !== true)) &&
      !this.#unordered.has(sent.value) &&
      // A reader that begins after the first copy of a record may get only a late one.
      (this.#isOwed(sent) || (this.started.has(sent.value) && sent.terms.mayRepeat !== true));
    for (const all of this.#records.byKey.values())
      for (const [earlier, later] of neighboursOf(all.filter(hasOrder)))
        if (order === "key" || (later.place !== undefined && earlier.place?.partition === later.place.partition))
          this.#checkOrder(earlier, later);
    // A record behind an open transaction takes its place only when that ends, which the ledger cannot see.
    const mayBeHidden = this.#records.byValue.values().some(({ terms }) => terms.transaction !== undefined);
    if (hasDelays === true && lateMayOvertake !== true && !mayBeHidden)
      for (const all of this.#records.byKey.values()) this.#checkLateRecords(all);
  }

  /** A delayed record takes its place when it is due, behind the records of its key that were acknowledged by then. */
  #checkLateRecords(all: readonly Sent[]): void {
    for (const late of all.filter(({ kind }) => kind === "delayed")) {
      const delayMs = this.#guarantee.readsCopy === true ? 0 : (late.terms.delayMs ?? 0);
      const dueMs = late.sentMs + delayMs - this.#records.slackMs;
      for (const sent of all)
        if (sent.kind === "plain" && sent.acknowledgedMs < dueMs && this.#isOwed(sent)) this.#checkOrder(sent, late);
    }
  }

  #isOwed(sent: Sent): boolean {
    const { delivery, hasDelays, hasExpiry, wants } = this.#guarantee;
    if (sent.outcome !== "acknowledged" || sent.sentMs < this.#owedSinceMs || delivery === "at most once") return false;
    if (hasDelays === true && sent.kind === "remote") return false;
    if (this.#guarantee.mayMiss?.(sent) === true) return false;
    return !(hasExpiry === true && sent.terms.expiresMs !== undefined) && wants?.(sent) !== false;
  }

  #checkDelivery(value: string, { atMs, askedMs, count }: Start): void {
    const { delivery, hasDelays, hasExpiry, expiryUnitMs = 1, wants } = this.#guarantee;
    const { byValue, slackMs } = this.#records;
    const sent = byValue.get(value);
    if (sent === undefined || sent.outcome === "failed")
      throw this.#violation("a refused record is not delivered", `no ${value}`, "it was delivered");
    const { delayMs, expiresMs: statedMs = Number.POSITIVE_INFINITY, mayRepeat, delaysAll } = sent.terms;
    const expiresMs = Math.max(1, Math.ceil(statedMs / expiryUnitMs)) * expiryUnitMs;
    const unwanted = (invariant: string, why: string): Violation =>
      this.#violation(invariant, `no ${nameOf(sent)}, ${why}`, `it was delivered at ${Math.round(atMs)} ms`);
    if (wants?.(sent) === false) throw unwanted("a filter holds", "which it does not match");
    if (sent.acknowledgedMs < this.#barredBeforeMs && mayRepeat !== true)
      throw unwanted("a reader at the end gets no older record", "which was acknowledged before it began");
    if ((hasDelays || delaysAll) && delayMs !== undefined && atMs < sent.sentMs + delayMs - slackMs)
      throw unwanted("a delayed record is not early", `before ${Math.round(sent.sentMs + delayMs)} ms`);
    if (hasExpiry === true && mayRepeat !== true && askedMs > sent.acknowledgedMs + expiresMs + slackMs)
      throw unwanted("an expired record is not delivered", `after ${Math.round(sent.acknowledgedMs + expiresMs)} ms`);
    const copies = sent.copies ?? (mayRepeat === true ? count : 1);
    if (delivery !== "at least once" && count > copies)
      throw this.#violation("a reader gets a record once", `${nameOf(sent)} ${copies} times`, `${count} times`);
  }

  #checkOrder(earlier: Sent, later: Sent): void {
    const start = this.started.get(later.value)?.event;
    if (start === undefined) return;
    const [started, finished] = [this.started.get(earlier.value)?.event, this.finished.get(earlier.value)];
    // A record that is not owed may be given up after its start. One that expires may also finish too late to count.
    const before = this.#isOwed(earlier)
      ? finished
      : this.#guarantee.delivery === "at most once"
        ? (finished ?? started)
        : started;
    if ((before ?? start) >= start)
      throw this.#violation("the records of a key are delivered in order", `${nameOf(earlier)} first`, nameOf(later));
  }

  #violation(invariant: string, expected: string, actual: string): Violation {
    return violation(invariant, this.name, expected, actual);
  }
}

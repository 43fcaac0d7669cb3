import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { ancestorsOf, type GrownTopic } from "../../../../src/base/topics/growth.ts";
import { violation } from "../violation.ts";
import { type Guarantee, Reading, type SentRecords } from "./reading.ts";
import { type Kind, nameOf, neighboursOf, type Place, Sent, type Terms } from "./sent.ts";

export interface Stored extends Place {
  readonly key: string;
  readonly value: string;
}

type LedgerOptions = Partial<Pick<SentRecords, "now" | "slackMs" | "isTimeInDoubt" | "log">>;

/** What the writers of all protocols have sent to one topic, and what its readers have got. */
export class KeyLedger implements SentRecords {
  /** In the order of the sends. */
  readonly byKey = new Map<string, Sent[]>();
  readonly byValue = new Map<string, Sent>();
  readonly now: () => number;
  readonly slackMs: number;
  readonly isTimeInDoubt: () => boolean;
  readonly log: (text: () => string) => void;
  readonly #readings: Reading[] = [];

  constructor({ now = () => 0, slackMs = 0, isTimeInDoubt = () => false, log = () => undefined }: LedgerOptions = {}) {
    this.now = now;
    this.slackMs = slackMs;
    this.isTimeInDoubt = isTimeInDoubt;
    this.log = log;
  }

  begin(key: string, kind: Kind = "plain", terms: Terms = {}): Sent {
    const earlier = this.byKey.get(key) ?? [];
    const sent = new Sent({ key, value: `${key}#${earlier.length}`, kind, terms }, this.now);
    this.log(() => `${sent.value} is sent`);
    this.byKey.set(key, [...earlier, sent]);
    this.byValue.set(sent.value, sent);
    return sent;
  }

  /**
   * Adds a reader or a group. A reader that begins again after a crash adds another reading with the same name. The
   * earlier one is still checked, but is owed no further records.
   */
  reading(name: string, guarantee: Guarantee): Reading {
    const reading = new Reading(name, guarantee, this);
    this.#readings.push(reading);
    return reading;
  }

  /** Returns the newest reading with this name. */
  findReading(name: string): Reading | undefined {
    return this.#readings.findLast((reading) => reading.name === name);
  }

  /** Names the records that readers are still owed. */
  undelivered(): string[] {
    const newest = new Map(this.#readings.map((reading) => [reading.name, reading]));
    return [...newest.values()].flatMap((reading) => reading.missing().map((name) => `${reading.name} lacks ${name}`));
  }

  /** @throws Violation */
  checkReadings(): void {
    for (const reading of this.#readings) reading.check();
  }

  /** Names the acknowledged records that `records` lacks. */
  missingIn(records: readonly Stored[]): string[] {
    const values = new Set(records.map(({ value }) => value));
    return [...this.byValue.values()]
      .filter(({ value, outcome }) => outcome === "acknowledged" && !values.has(value))
      .map(nameOf);
  }

  /** Checks the committed records of all partitions, and learns their places. @throws Violation */
  checkLogs(topic: GrownTopic, records: readonly Stored[]): void {
    for (const [value, copies] of groupByValue(records)) {
      const sent = this.byValue.get(value);
      const names = copies.map((place) => nameOf({ value, place })).join(", ");
      if (sent === undefined || sent.outcome === "failed")
        throw violation("a refused record is not written", value, "it is absent", names);
      if (copies.length > 1 && sent.terms.mayRepeat !== true)
        throw violation("a record is written once", value, "one copy", names);
      const { place } = sent;
      if (place && !copies.some(({ partition, offset }) => partition === place.partition && offset === place.offset))
        throw violation("a record is at its acknowledged place", value, nameOf(sent), names);
      // A late repetition may follow later records, so the first copy has the place in the order.
      sent.place = copies[0];
      sent.copies = copies.length;
      if (sent.terms.followsFences !== false) for (const record of copies) checkFences(topic, record);
    }
    this.checkPlaces(topic);
  }

  /** Checks that the acknowledged places of each key follow each other. @throws Violation */
  checkPlaces(topic: GrownTopic): void {
    for (const all of this.byKey.values())
      for (const [earlier, later] of neighboursOf(all.filter(({ kind, place }) => kind === "plain" && place))) {
        const [a, b] = [earlier.place, later.place] as [Place, Place];
        const ancestor = ancestorsOf(topic, b.partition).find(({ partition }) => partition === a.partition);
        if (a.offset < (a.partition === b.partition ? b.offset : (ancestor?.fence ?? 0))) continue;
        const invariant = "the records of a key are written in order";
        throw violation(invariant, later.key, `${nameOf(earlier)} first`, nameOf(later));
      }
  }
}

function groupByValue(records: readonly Stored[]): Map<string, Stored[]> {
  const groups = new Map<string, Stored[]>();
  for (const record of records) groups.getOrInsert(record.value, []).push(record);
  return groups;
}

function checkFences({ growths = [] }: GrownTopic, record: Stored): void {
  const { key, value, partition, offset } = record;
  for (const { to, fences } of growths) {
    const fence = fences[partition] ?? Number.POSITIVE_INFINITY;
    if (offset >= fence && partitionOfKey(Buffer.from(key), to) !== partition)
      throw violation(
        "no moved key lies behind a fence",
        key,
        `an offset below ${fence}`,
        nameOf({ value, place: record }),
      );
  }
}

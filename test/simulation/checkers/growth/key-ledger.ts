/** The records of a run with `--growth`, by key, and the rules for their places and their deliveries. */
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.js";
import { ancestorsOf, type GrownTopic } from "../../../../src/base/topics/growth.js";
import { Violation } from "../violation.js";

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

export interface Sent {
  /** The key, or the job id. */
  readonly key: string;
  /** Unique in its topic. */
  readonly value: string;
  /** `plain` records of one key must stay in order. A `remote` job is due long after the run. */
  readonly kind: "plain" | "tombstone" | "delayed" | "remote";
  /** Only acknowledged records have a place in the order of their key, because the others may be written late. */
  outcome: "unknown" | "acknowledged" | "failed";
  place?: Place;
}

export interface Stored extends Place {
  readonly key: string;
  readonly value: string;
}

export function violation(invariant: string, subject: string, expected: string, actual: string): Violation {
  return new Violation({ invariant, subject, expected, actual, evidence: [] });
}

export const nameOf = ({ value, place }: Pick<Sent, "value" | "place">): string =>
  place === undefined ? value : `${value} at ${place.partition}:${place.offset}`;

/** The first start and the first success of each value in one reader or group. */
export class Deliveries {
  readonly name: string;
  readonly started = new Map<string, number>();
  readonly finished = new Map<string, number>();
  #events = 0;

  constructor(name: string) {
    this.name = name;
  }

  start(value: string): void {
    if (!this.started.has(value)) this.started.set(value, this.#events++);
  }

  finish(value: string): void {
    if (!this.finished.has(value)) this.finished.set(value, this.#events++);
  }
}

/** What was sent to one topic. */
export class KeyLedger {
  /** In the order of the sends. */
  readonly byKey = new Map<string, Sent[]>();
  readonly byValue = new Map<string, Sent>();

  begin(key: string, kind: Sent["kind"] = "plain"): Sent {
    const earlier = this.byKey.get(key) ?? [];
    const sent: Sent = { key, value: `${key}#${earlier.length}`, kind, outcome: "unknown" };
    this.byKey.set(key, [...earlier, sent]);
    this.byValue.set(sent.value, sent);
    return sent;
  }

  /** Names the acknowledged records that `values` lacks. */
  missingIn(values: { has(value: string): boolean }): string[] {
    return [...this.byValue.values()]
      .filter(({ value, outcome, kind }) => outcome === "acknowledged" && kind !== "remote" && !values.has(value))
      .map(nameOf);
  }

  /** @throws Violation */
  checkDeliveries({ name, started, finished }: Deliveries): void {
    for (const value of started.keys())
      if ((this.byValue.get(value)?.outcome ?? "failed") === "failed")
        throw violation("a refused record is not delivered", name, `no ${value}`, "it was delivered");
    for (const [earlier, later] of this.#neighbours()) {
      const start = started.get(later.value);
      if (start !== undefined && (finished.get(earlier.value) ?? start) >= start)
        throw violation("the records of a key are delivered in order", name, `${nameOf(earlier)} first`, nameOf(later));
    }
  }

  /** Checks the committed records of all partitions. @throws Violation */
  checkLogs(topic: GrownTopic, records: readonly Stored[]): void {
    const places = new Map<string, Place>();
    for (const record of records) {
      const { value, partition, offset } = record;
      const [sent, other, name] = [this.byValue.get(value), places.get(value), nameOf({ value, place: record })];
      if (other !== undefined)
        throw violation("a record is written once", value, nameOf({ value, place: other }), `also ${name}`);
      if (sent === undefined || sent.outcome === "failed")
        throw violation("a refused record is not written", value, "it is absent", name);
      if (sent.place !== undefined && (sent.place.partition !== partition || sent.place.offset !== offset))
        throw violation("a record is at its acknowledged place", value, nameOf(sent), name);
      places.set(value, record);
      checkFences(topic, record);
    }
    this.checkPlaces(topic);
  }

  /** Checks that the acknowledged places of each key follow each other. @throws Violation */
  checkPlaces(topic: GrownTopic): void {
    for (const [earlier, later] of this.#neighbours()) {
      const [a, b] = [earlier.place, later.place] as [Place, Place];
      const ancestor = ancestorsOf(topic, b.partition).find(({ partition }) => partition === a.partition);
      if (a.offset >= (a.partition === b.partition ? b.offset : (ancestor?.fence ?? 0)))
        throw violation(
          "the records of a key are written in order",
          later.key,
          `${nameOf(earlier)} first`,
          nameOf(later),
        );
    }
  }

  *#neighbours(): Iterable<readonly [Sent, Sent]> {
    for (const all of this.byKey.values()) {
      const ordered = all.filter(({ kind, outcome }) => kind === "plain" && outcome === "acknowledged");
      for (let at = 1; at < ordered.length; at++) yield [ordered[at - 1] as Sent, ordered[at] as Sent];
    }
  }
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

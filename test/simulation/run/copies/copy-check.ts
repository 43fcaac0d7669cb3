import type { GrownTopic } from "../../../../src/base/topics/growth.ts";
import { type Quire, type Topic, text } from "../../../../src/client/index.ts";
import type { Stored } from "../../checkers/ledger/key-ledger.ts";
import { type Guarantee, Reading } from "../../checkers/ledger/reading.ts";
import { nameOf, type Sent } from "../../checkers/ledger/sent.ts";
import { type Violation, violation } from "../../checkers/violation.ts";
import type { Life, Stage } from "../stage/stage.ts";

const POLL_MS = 200;

/** The time in which a copy was made. */
export interface Span {
  /**
   * The copy has every record that was acknowledged before this, and whole transactions. Absent after a failover, when
   * each partition has its own lag.
   */
  readonly beganMs?: number;
  /** No group of the copy has passed a record that it got after this. */
  readonly endedMs: number;
}

interface Group {
  /** The name of its reading in the source. */
  readonly reading: string;
  readonly guarantee: Guarantee;
  start(topic: Topic<string>, take: (value: string) => void): Promise<{ close(): Promise<unknown> }>;
}

const JOBS = { delivery: "at least once", hasDelays: true, hasExpiry: true, readsCopy: true } as const;

/** The groups of the shared topic that continue in a copy, if the run has them. */
const GROUPS: readonly Group[] = [
  {
    reading: "group",
    guarantee: { order: "key", delivery: "at least once" },
    start: (topic, take) => topic.consume("group", ({ value }) => take(value), { from: "earliest" }),
  },
  {
    reading: "the ordered group",
    guarantee: { ...JOBS, order: "key" },
    start: (topic, take) => topic.work("ordered", take, { order: "key" }),
  },
  {
    reading: "the queue group",
    guarantee: { ...JOBS, order: "none" },
    start: (topic, take) => topic.work("unordered", take),
  },
];

/** Whether the record may wait in the topic's companion, from which the copy's cluster moves it when it is due. */
const mayWaitElsewhere = ({ terms }: Sent): boolean => terms.delaysAll === true || terms.mayDelayAll === true;

/** Reads a copy of the shared topic, lets its groups continue there, and compares both with the ledger. */
export class CopyCheck {
  /** What has not happened yet. */
  obstacles: readonly string[] = ["the copy is not read"];
  readonly #stage: Stage;
  readonly #name: string;
  readonly #groups = new Map<Group, Reading>();
  #copy: { readonly span: Span; readonly topic: GrownTopic; readonly records: readonly Stored[] } | undefined;

  constructor(stage: Stage, name: string) {
    this.#stage = stage;
    this.#name = name;
  }

  /** May be repeated after a failure. @throws QuireError */
  async read(life: Life, quire: Quire, span: Span): Promise<void> {
    const topic = quire.topic(this.#stage.topic, { serializer: text });
    const records: Stored[] = [];
    for await (const { key = "", valueBytes, partition, offset } of topic.read({ from: "earliest", to: "latest" }))
      records.push({ key, value: valueBytes?.toString() ?? "", partition, offset });
    this.#copy = { span, topic: await topic.describe(), records };
    const copied = new Set(records.map(({ value }) => value));
    for (const group of GROUPS) {
      const reading = this.#continuation(group, span, copied);
      if (reading === undefined) continue;
      const member = await group.start(topic, (value) => reading.take(value));
      for (; reading.missing().length > 0; await life.pause(POLL_MS))
        this.obstacles = reading.missing().map((name) => `${reading.name} lacks ${name}`);
      await member.close();
      this.#stage.count("groups that continue in a copy");
    }
    this.obstacles = [];
  }

  /** Call this after the ledger has checked the logs of the source. @throws Violation */
  check(): void {
    if (this.#copy === undefined) return;
    const { ledger, grown } = this.#stage;
    const { span, topic, records } = this.#copy;
    // The groups of the copy begin with what they got in the source, so a mistake there must be named first.
    ledger.checkReadings();
    // The order of a key also forbids a record whose predecessor is missing.
    const reading = new Reading(this.#name, { order: "key", delivery: "exactly once" }, ledger);
    for (const { value } of records) reading.take(value);
    reading.check();
    for (const record of records) this.#checkPlace(record);
    const copied = [...ledger.byValue.values()].filter(({ value }) => reading.started.has(value));
    const transactions = new Set(copied.flatMap(({ terms }) => terms.transaction ?? []));
    for (const sent of ledger.byValue.values()) {
      if (span.beganMs === undefined || reading.started.has(sent.value)) continue;
      const isEarlier = sent.acknowledgedMs < span.beganMs && !mayWaitElsewhere(sent);
      if (isEarlier) throw this.#lacks("a copy has every earlier record", sent);
      if (transactions.has(sent.terms.transaction ?? {})) throw this.#lacks("a copy has whole transactions", sent);
    }
    const fencesOf = ({ growths = [] }: GrownTopic): string =>
      growths.flatMap(({ to, fences }) => (to <= topic.partitions ? fences.join() : [])).join("; ");
    if (grown !== undefined && fencesOf(topic) !== fencesOf(grown))
      throw violation("a copy has the fences of its source", this.#name, fencesOf(grown), fencesOf(topic) || "none");
    for (const continuation of this.#groups.values()) continuation.check();
  }

  /** Returns the reading of a group in the copy. It begins with what the group had got in the source. */
  #continuation(group: Group, { endedMs }: Span, copied: ReadonlySet<string>): Reading | undefined {
    const { ledger } = this.#stage;
    const source = ledger.findReading(group.reading);
    if (source === undefined || this.#groups.has(group)) return this.#groups.get(group);
    const earlier = new Map([...source.started].filter(([, { atMs }]) => atMs <= endedMs));
    const mayMiss = ({ value }: Sent): boolean => !copied.has(value) && !earlier.has(value);
    const wants = (sent: Sent): boolean => !mayMiss(sent) || mayWaitElsewhere(sent);
    const reading = new Reading(`${group.reading} in ${this.#name}`, { ...group.guarantee, wants, mayMiss }, ledger);
    // Negative numbers put these events before all others.
    let event = -2 * earlier.size;
    for (const [value, start] of earlier) {
      reading.started.set(value, { ...start, event: event++ });
      reading.finished.set(value, event++);
    }
    this.#groups.set(group, reading);
    return reading;
  }

  #checkPlace({ value, partition, offset }: Stored): void {
    const sent = this.#stage.ledger.byValue.get(value);
    if (sent?.place === undefined || sent.terms.mayRepeat === true || mayWaitElsewhere(sent)) return;
    if (sent.place.partition === partition && sent.place.offset === offset) return;
    const actual = nameOf({ value, place: { partition, offset } });
    throw violation("a copied record keeps its place", this.#name, nameOf(sent), actual);
  }

  #lacks(invariant: string, sent: Sent): Violation {
    return violation(invariant, this.#name, nameOf(sent), "it is missing");
  }
}

/**
 * The counters of a broker's clients, by topic.
 *
 * Counters belong to names and not to connections. A program that connects for each record is thus one writer, and
 * stays listed for a minute.
 *
 * The path of the records pays a few comparisons and an addition for each batch, or each message in MQTT. It reads no
 * clock: the timer of the connections begins each period, and a counter notices that at its next use.
 */
import { connectionLimits } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { type PartyName, partyName } from "../../../base/traffic/topic-traffic.ts";

/** The subject of a `member` is its group, as `groupSubject` names it. All other subjects are topics. */
export type Role = "writer" | "reader" | "worker" | "member";

/** The user of a counter. */
export interface Owner {
  readonly isOpen: boolean;
}

/** The offset that a reader gets next, by partition. */
export type Positions = Map<number, number>;

const TALLIES_MAX = 200_000;
const PERIOD_MS = connectionLimits.sampleMs;
/** A timer can fire slightly early. */
const EARLY_MS = 100;
const PERIODS_KEPT = Math.ceil(connectionLimits.requestListedMs / PERIOD_MS) + 1;
/** The first records of a client would otherwise look like a flood. */
const SPAN_MS_MIN = 1_000;
const NO_TALLIES: ReadonlyMap<string, Tally> = new Map();

export const groupSubject = (name: string, isKafka: boolean): string => `${isKafka ? "kafka" : "quire"} ${name}`;

/** The records of one party in one topic. */
export class Tally {
  readonly subject: string;
  readonly party: PartyName;
  /** See `ReaderOptions.group`. For a worker, its queue group. */
  readonly group: string | undefined;
  readonly sinceMs: number;
  /** The period of the last use. `current` counts its records, and `previous` those of the period before. */
  period: number;
  current = 0;
  previous = 0;
  /** The open streams. */
  holders = 0;
  /** The last client that has used it without a stream. */
  owner: Owner | undefined;
  streams: Set<Positions> | undefined;
  /** The positions of a client that polls. */
  polled: Map<number, { offset: number; period: number }> | undefined;

  constructor(subject: string, party: PartyName, group: string | undefined, { period, nowMs }: TrafficBook) {
    this.subject = subject;
    this.party = party;
    this.group = group;
    this.period = period;
    this.sinceMs = nowMs;
  }

  get isConnected(): boolean {
    return this.holders > 0 || this.owner?.isOpen === true;
  }

  add(records: number, period: number): void {
    if (period !== this.period) {
      this.previous = period === this.period + 1 ? this.current : 0;
      this.current = 0;
      this.period = period;
    }
    this.current += records;
  }
}

export interface TrafficBookOptions {
  readonly clock: Clock;
  readonly lane: () => Pick<Lane, "each">;
  readonly talliesMax?: number;
}

export class TrafficBook {
  /** Rises about every five seconds. A tally with this period is in the book, so its user need not look it up. */
  period = 0;
  readonly #options: TrafficBookOptions;
  readonly #byRole: Record<Role, Map<string, Map<string, Tally>>> = {
    writer: new Map(),
    reader: new Map(),
    worker: new Map(),
    member: new Map(),
  };
  #size = 0;
  #periodMs = Number.NEGATIVE_INFINITY;
  #previousMs = 0;
  #sweptPeriod = 0;

  constructor(options: TrafficBookOptions) {
    this.#options = options;
  }

  get nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  /** Begins a new period if one is due. The book has no timer: the connections have one, and others call this first. */
  advance(): void {
    const { nowMs } = this;
    const elapsedMs = nowMs - this.#periodMs;
    if (elapsedMs < PERIOD_MS - EARLY_MS) return;
    const isNext = elapsedMs < 3 * PERIOD_MS;
    this.period += isNext ? 1 : Math.min(PERIODS_KEPT + 1, Math.floor(elapsedMs / PERIOD_MS));
    this.#previousMs = isNext ? this.#periodMs : nowMs - PERIOD_MS;
    this.#periodMs = nowMs;
    if (this.#size === 0 || this.period - this.#sweptPeriod < PERIODS_KEPT) return;
    this.#sweptPeriod = this.period;
    void this.#options.lane().each(this.#sweep(), () => undefined);
  }

  find(role: Role, subject: string, key: string): Tally | undefined {
    return this.#byRole[role].get(subject)?.get(key);
  }

  /** A full book has one further tally for each topic and protocol, and forgets further members and workers. */
  create(role: Role, key: string, tally: Tally): Tally {
    if (this.#size < (this.#options.talliesMax ?? TALLIES_MAX)) return this.#put(role, key, tally);
    if (role === "member" || role === "worker") return tally;
    const { subject, party } = tally;
    const others = partyName({ kind: "others", protocol: party.protocol });
    return (
      this.find(role, subject, party.protocol) ?? this.#put(role, party.protocol, new Tally(subject, others, "", this))
    );
  }

  /** Yields the tallies that have a stream, or were used in the last minute. */
  *of(role: Role, subject: string): Generator<Tally> {
    for (const tally of (this.#byRole[role].get(subject) ?? NO_TALLIES).values()) if (this.#isKept(tally)) yield tally;
  }

  isRecent(period: number): boolean {
    return this.period - period <= PERIODS_KEPT;
  }

  /** Returns the records per second in the present period and the one before. */
  rateOf({ period, current, previous, sinceMs }: Tally, nowMs: number): number {
    const records = period === this.period ? previous + current : period === this.period - 1 ? current : 0;
    return (1_000 * records) / Math.max(SPAN_MS_MIN, nowMs - Math.max(sinceMs, this.#previousMs));
  }

  #isKept({ holders, period }: Tally): boolean {
    return holders > 0 || this.isRecent(period);
  }

  #put(role: Role, key: string, tally: Tally): Tally {
    const subjects = this.#byRole[role];
    subjects.getOrInsertComputed(tally.subject, () => new Map()).set(key, tally);
    this.#size += 1;
    return tally;
  }

  *#sweep(): Generator<void> {
    for (const subjects of Object.values(this.#byRole)) {
      for (const [subject, tallies] of subjects) {
        for (const [key, tally] of tallies) {
          if (!this.#isKept(tally) && tallies.delete(key)) this.#size -= 1;
          if (tallies.size === 0 && subjects.get(subject) === tallies) subjects.delete(subject);
          yield;
        }
      }
    }
  }
}

/**
 * Reports the writers and readers of a topic that this broker knows.
 *
 * A report takes time for the clients of its topic only. It has the largest rows of each side, and the sums of the
 * rest. Lag is computed from positions when somebody asks, so it grows for a reader that has stopped reading.
 */

import { murmur2 } from "../../../base/algorithms/murmur2.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, scan } from "../../../base/scheduler/sliced.ts";
import { PARTY_COUNT, type PartyName, partyKey } from "../../../base/traffic/topic-traffic.ts";
import { onCluster } from "../needs.ts";
import type { AskBroker } from "../peers/peer-call.ts";
import type { Peers } from "../peers/peers.ts";
import { clientKey, PartyLog } from "./party-log.ts";
import { addPart, Largest, type PartyRow, Sums } from "./party-rows.ts";
import { groupSubject, type Tally, TrafficBook } from "./traffic-book.ts";

export interface TrafficQuery {
  readonly topic: string;
  /** The high watermark of each partition, or null if it is unknown. */
  readonly ends: readonly (number | null)[];
  /** The consumer groups of the topic, as `groupSubject` names them, and the hashes of their members. */
  readonly groups: readonly string[];
  readonly members: readonly number[];
  /** The keys of the parties that the report must have, besides its largest. */
  readonly wanted: readonly string[];
}

export interface SideReport {
  readonly rows: readonly PartyRow[];
  /** The sums of all other rows. */
  readonly others: readonly PartyRow[];
}

export interface TrafficReport {
  readonly writers: SideReport;
  readonly readers: SideReport;
  /** The clients that work on the topic's queue groups. */
  readonly workers: readonly { readonly group: string; readonly protocol: string; readonly count: number }[];
}

/** Yields the readers of a topic that only a protocol knows, and undefined after each other one that it has visited. */
export type FindReaders = (topic: string) => Iterable<PartyRow | undefined>;

interface Side {
  readonly rows: ReadonlyMap<string, PartyRow>;
  readonly largest: readonly string[];
  readonly sums: readonly PartyRow[];
}

interface Survey extends Pick<TrafficReport, "workers"> {
  readonly writers: Side;
  readonly readers: Side;
  readonly visited: number;
}

export interface BrokerTrafficOptions {
  readonly clock: Clock;
  readonly peers: Pick<Peers, "defineForBrokers">;
  readonly lane: () => Pick<Lane, "each">;
}

const ROWS_MAX = 2 * PARTY_COUNT.max;
const MEMBERS_MAX = 20_000;
/** A survey of this many rows is reused, for a time that grows with their number. */
const REUSED_ROWS_MIN = 2_000;
const REUSE_MS_PER_ROW = 0.1;
const REUSE_MS_MAX = 15_000;

const hashOf = (client: PartyName): number => murmur2(Buffer.from(clientKey(client)));

export class BrokerTraffic {
  readonly book: TrafficBook;
  readonly askMembers: AskBroker<Pick<TrafficQuery, "groups">, readonly number[]>;
  readonly askReport: AskBroker<TrafficQuery, TrafficReport>;
  readonly #options: BrokerTrafficOptions;
  readonly #finders: FindReaders[] = [];
  readonly #surveys = new Map<string, { readonly survey: Promise<Survey>; untilMs: number }>();

  constructor(options: BrokerTrafficOptions) {
    this.#options = options;
    this.book = new TrafficBook(options);
    // Brokers ask for themselves, and filter the answers for their caller.
    const row = { writes: false, needs: () => [onCluster("alter")] };
    this.askMembers = options.peers.defineForBrokers({
      ...row,
      kind: "group-clients",
      answer: (query) => this.members(query),
    });
    this.askReport = options.peers.defineForBrokers({
      ...row,
      kind: "topic-traffic",
      answer: (query) => this.report(query),
    });
  }

  /** Returns a log for a party that is no connection. Keep it only as long as the broker has a connection. */
  logOf(party: ConstructorParameters<typeof PartyLog>[1]): PartyLog {
    return new PartyLog(this.book, party);
  }

  addReaders(find: FindReaders): void {
    this.#finders.push(find);
  }

  /** Returns the hashes of this broker's clients that are members of the groups. */
  async members({ groups }: Pick<TrafficQuery, "groups">): Promise<readonly number[]> {
    const { book } = this;
    const hashes = new Set<number>();
    function* collect(): Sliced<void> {
      for (const group of groups) {
        yield* scan(book.of("member", group), ({ party }) => hashes.size < MEMBERS_MAX && hashes.add(hashOf(party)));
        yield;
      }
    }
    await runSliced(this.#options.lane(), collect());
    return [...hashes];
  }

  async report(query: TrafficQuery): Promise<TrafficReport> {
    const { writers, readers, workers } = await this.#surveyFor(query);
    return { writers: reportOf(writers, query.wanted), readers: reportOf(readers, query.wanted), workers };
  }

  #surveyFor(query: TrafficQuery): Promise<Survey> {
    const { clock, lane } = this.#options;
    const { topic } = query;
    for (const [other, { untilMs }] of this.#surveys) if (untilMs <= clock.monotonicMs()) this.#surveys.delete(other);
    const known = this.#surveys.get(topic);
    if (known !== undefined) return known.survey;
    this.book.advance();
    const entry = { survey: runSliced(lane(), this.#survey(query)), untilMs: Number.POSITIVE_INFINITY };
    this.#surveys.set(topic, entry);
    const keep = (rows: number): void => {
      if (rows < REUSED_ROWS_MIN) this.#surveys.delete(topic);
      else entry.untilMs = clock.monotonicMs() + Math.min(REUSE_MS_MAX, rows * REUSE_MS_PER_ROW);
    };
    entry.survey.then(
      ({ visited }) => keep(visited),
      () => keep(0),
    );
    return entry.survey;
  }

  *#survey({ topic, ends, ...query }: TrafficQuery): Sliced<Survey> {
    const { book } = this;
    const groups = new Set(query.groups);
    const members = new Set(query.members);
    const writers = new Map<string, PartyRow>();
    const readers = new Map<string, PartyRow>();
    let visited = 0;
    const add = (rows: Map<string, PartyRow>, row: PartyRow | undefined): void => {
      visited += 1;
      if (row !== undefined) addPart(rows, partyKey(row.party), row);
    };
    const isOfGroup = ({ group, party }: Tally): boolean =>
      group === undefined ? members.size > 0 && members.has(hashOf(party)) : groups.has(groupSubject(group, false));
    yield* scan(book.of("writer", topic), (tally) =>
      add(writers, { party: tally.party, rate: book.rateOf(tally, book.nowMs), lag: 0, count: 1 }),
    );
    yield* scan(book.of("reader", topic), (tally) =>
      add(readers, isOfGroup(tally) ? undefined : readerRow(book, tally, ends)),
    );
    for (const find of this.#finders) yield* scan(find(topic), (row) => add(readers, row));
    const workers = new Map<string, { group: string; protocol: string; count: number }>();
    yield* scan(book.of("worker", topic), ({ group = "", party: { protocol }, isConnected }) => {
      const sum = workers.getOrInsertComputed(`${protocol} ${group}`, () => ({ group, protocol, count: 0 }));
      if (isConnected) sum.count += 1;
    });
    return {
      writers: yield* sideOf(writers),
      readers: yield* sideOf(readers),
      workers: [...workers.values()],
      visited,
    };
  }
}

/** Returns the row of a reader. A reader that has left stays until its rate is 0, without a lag. */
function readerRow(book: TrafficBook, tally: Tally, ends: TrafficQuery["ends"]): PartyRow | undefined {
  const { party, streams, isConnected } = tally;
  const rate = book.rateOf(tally, book.nowMs);
  if (!isConnected) return rate === 0 ? undefined : { party, rate, lag: 0, count: streams || tally.polled ? 1 : 0 };
  const lagAt = (partition: number, offset: number): number | null => {
    const end = ends[partition] ?? null;
    return end === null ? null : Math.max(0, end - offset);
  };
  let lag: number | null = 0;
  for (const positions of streams ?? []) {
    for (const [partition, offset] of positions) {
      const more = lagAt(partition, offset);
      lag = lag === null || more === null ? null : lag + more;
    }
  }
  const polled: Record<number, number | null> = {};
  for (const [partition, { offset, period }] of tally.polled ?? [])
    if (book.isRecent(period)) polled[partition] = lagAt(partition, offset);
  return { party, rate, lag, polled: tally.polled && polled, count: 1 };
}

function* sideOf(rows: ReadonlyMap<string, PartyRow>): Sliced<Side> {
  const largest = new Largest(ROWS_MAX);
  const sums = new Sums();
  yield* scan(rows, (keyed) => {
    largest.offer(keyed);
    sums.add(keyed[1]);
  });
  return { rows, largest: largest.keys(), sums: sums.rows() };
}

function reportOf(side: Side, wanted: readonly string[]): SideReport {
  const rows = [...new Set([...side.largest, ...wanted])].flatMap((key) => side.rows.get(key) ?? []);
  if (rows.length === side.rows.size) return { rows, others: [] };
  const others = new Sums(side.sums);
  for (const row of rows) others.add(row, -1);
  return { rows, others: others.rows() };
}

import type { ConnectionSubscription } from "../../../base/connections/connection-description.ts";
import type { SubscriptionLog } from "../../../base/connections/subscription-log.ts";
import type { ScopedName } from "../../../base/queues/served-queue.ts";
import { type PartyName, partyKey, partyName } from "../../../base/traffic/topic-traffic.ts";
import type { ReaderLog, ReaderOptions } from "../../../base/traffic/traffic-log.ts";
import { groupSubject, type Positions, type Role, Tally, type TrafficBook } from "./traffic-book.ts";

const NOTHING = (): void => {};

/** Tells the connections of one client from those of all others, as far as that is possible. */
export const clientKey = (party: PartyName): string => `${partyKey(party)}\0${party.host}`;

/** Counts for one client or other party. It remembers its last tallies, so that most calls look nothing up. */
export class PartyLog implements SubscriptionLog {
  /** Cleared when the client's connection has ended. */
  isOpen = true;
  readonly #book: TrafficBook;
  readonly #party: PartyName;
  readonly #key: string;
  #written: Tally | undefined;
  #read: Tally | undefined;

  constructor(book: TrafficBook, party: Parameters<typeof partyName>[0]) {
    book.advance();
    this.#book = book;
    this.#party = partyName(party);
    this.#key = clientKey(this.#party);
  }

  wrote(topic: string, records: number, exchange?: ScopedName): void {
    const { period } = this.#book;
    let tally = this.#written;
    if (tally?.period !== period || tally.subject !== topic || tally.party.via !== (exchange?.name ?? "")) {
      tally = this.#tallyOf("writer", topic, undefined, exchange);
      this.#written = tally;
    }
    tally.add(records, period);
  }

  /** Counts records for a reader whose protocol knows its backlog, and lists it with `BrokerTraffic.addReaders`. */
  delivered(topic: string, records: number): void {
    this.#readerOf(topic).add(records, this.#book.period);
  }

  fetched(topic: string, partition: number, nextOffset: number, records: number): void {
    const { period } = this.#book;
    const tally = this.#readerOf(topic);
    tally.add(records, period);
    tally.owner = this;
    tally.polled ??= new Map();
    const position = tally.polled.get(partition);
    if (position === undefined) tally.polled.set(partition, { offset: nextOffset, period });
    else {
      position.offset = nextOffset;
      position.period = period;
    }
  }

  openReader(topic: string, { group, stream }: ReaderOptions = {}): ReaderLog {
    return new OpenReader(this.#book, this.#tallyOf("reader", topic, group, stream));
  }

  hold(subscription: ConnectionSubscription): () => void {
    let tally = this.#membershipOf(subscription);
    if (tally === undefined) return NOTHING;
    tally.holders += 1;
    return () => {
      if (tally === undefined) return;
      tally.holders -= 1;
      tally.add(0, this.#book.period);
      tally = undefined;
    };
  }

  touch(subscription: ConnectionSubscription): void {
    const tally = this.#membershipOf(subscription);
    if (tally === undefined) return;
    tally.add(0, this.#book.period);
    tally.owner = this;
  }

  #membershipOf({ kind, topic, group }: ConnectionSubscription): Tally | undefined {
    if (kind === "queue") return this.#tallyOf("worker", topic, group);
    if (kind !== "group" && kind !== "kafkaGroup") return undefined;
    return this.#tallyOf("member", groupSubject(group, kind === "kafkaGroup"));
  }

  #readerOf(topic: string): Tally {
    if (this.#read?.period !== this.#book.period || this.#read.subject !== topic)
      this.#read = this.#tallyOf("reader", topic);
    return this.#read;
  }

  #tallyOf(role: Role, subject: string, group?: string, via?: ScopedName): Tally {
    const book = this.#book;
    const isPlain = group === undefined && via === undefined;
    const key = isPlain ? this.#key : `${this.#key}\0${group}\0${via?.vhost}\0${via?.name}`;
    const known = book.find(role, subject, key);
    if (known !== undefined) return known;
    const party = via === undefined ? this.#party : { ...this.#party, via: via.name, vhost: via.vhost };
    return book.create(role, key, new Tally(subject, party, group, book));
  }
}

class OpenReader implements ReaderLog {
  readonly #book: TrafficBook;
  readonly #tally: Tally;
  readonly #positions: Positions = new Map();

  constructor(book: TrafficBook, tally: Tally) {
    this.#book = book;
    this.#tally = tally;
    tally.holders += 1;
    tally.streams = (tally.streams ?? new Set()).add(this.#positions);
  }

  sent(partition: number, nextOffset: number, records: number): void {
    this.#positions.set(partition, nextOffset);
    this.#tally.add(records, this.#book.period);
  }

  close(): void {
    if (this.#tally.streams?.delete(this.#positions)) this.#tally.holders -= 1;
  }
}

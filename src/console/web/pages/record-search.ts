import { signal } from "@preact/signals";
import type { Timer } from "../../../base/ports.ts";
import type { FoundRecord, SearchLine } from "../../api/messages.ts";
import { browserClock } from "../browser-clock.ts";
import { getLines, messageOf, pathOf, withQuery } from "../shell/requests.ts";

/** The page keeps no more records in memory. */
export const RECORDS_MAX = 1_000;
/** The number of matches after which the server ends a search. */
const MATCHES_PER_RUN = 100;
/** Found records are shown together at this interval, because a fast topic has thousands in a second. */
const SHOW_MS = 100;

export interface SearchState {
  readonly records: readonly FoundRecord[];
  readonly scanned: number;
  readonly total: number | undefined;
  readonly isRunning: boolean;
  /** Whether new records wait for the end of `hold`. */
  readonly hasHeld: boolean;
  /** Set if the search can be continued. */
  readonly resume: string | undefined;
  /** Partitions without a leader, which were not searched. */
  readonly unavailable: readonly number[];
  readonly error: string | undefined;
}

const EMPTY: SearchState = {
  records: [],
  scanned: 0,
  total: undefined,
  isRunning: false,
  hasHeld: false,
  resume: undefined,
  unavailable: [],
  error: undefined,
};

export type SearchQuery = Readonly<Record<"partition" | "from" | "key" | "allPartitions" | "text", string | undefined>>;

/** One search in the records of a topic: started, stopped and continued. */
export class RecordSearch {
  /** The search counts as running until it has ended, so that an empty list never looks like its result. */
  readonly state = signal<SearchState>({ ...EMPTY, isRunning: true });
  readonly #topic: string;
  readonly #query: SearchQuery;
  #abort = new AbortController();
  #found: FoundRecord[] = [];
  #change: Partial<SearchState> = {};
  #timer: Timer | undefined;
  /** Scanned records of the earlier parts of this search. */
  #scannedBefore = 0;
  /**
   * The results before the token, while the part that continues there has not reached its end. A repetition of that
   * part finds its records again.
   */
  #beforeResume: Pick<SearchState, "records" | "scanned"> | undefined;
  #isHolding = false;

  constructor(topic: string, query: SearchQuery) {
    this.#topic = topic;
    this.#query = query;
  }

  get isLive(): boolean {
    return this.#query.from === "live";
  }

  /**
   * Starts the search, or continues it after it has ended. If the next matches could exceed `RECORDS_MAX`, the shown
   * records are cleared first.
   */
  async run(): Promise<void> {
    const { resume } = this.state.value;
    const { records, scanned } = this.#beforeResume ?? this.state.value;
    if (resume !== undefined) this.#beforeResume = { records, scanned };
    const isFull = !this.isLive && records.length + MATCHES_PER_RUN > RECORDS_MAX;
    this.#abort = new AbortController();
    this.#scannedBefore = scanned;
    this.state.value = { ...EMPTY, records: isFull ? [] : records, scanned, resume, isRunning: true };
    const { signal: stopped } = this.#abort;
    try {
      const path = withQuery(`${pathOf("topics", this.#topic)}/records`, { ...this.#query, resume });
      await getLines<SearchLine>(path, stopped, (line) => this.#receive(line));
    } catch (error) {
      if (!stopped.aborted) this.#change = { ...this.#change, error: messageOf(error) };
    }
    if (stopped.aborted) return;
    this.#change = { ...this.#change, isRunning: false };
    this.#show();
  }

  stop(): void {
    this.#abort.abort();
    this.#show();
    this.state.value = { ...this.state.value, isRunning: false };
  }

  /** Keeps new records out of the list until the returned function is called. */
  hold(): () => void {
    this.#isHolding = true;
    return () => {
      this.#isHolding = false;
      this.#show();
    };
  }

  #receive(line: SearchLine): void {
    if (line.kind === "record") {
      this.#found.push(line.record);
      // Of a burst, only the newest can be shown.
      if (this.#found.length > 2 * RECORDS_MAX) this.#found = this.#found.slice(-RECORDS_MAX);
    } else if (line.kind === "error") {
      this.#change = { ...this.#change, error: line.error.message };
    } else {
      this.#change = { ...this.#change, scanned: this.#scannedBefore + line.scanned };
      if (line.kind === "progress")
        this.#change = {
          ...this.#change,
          total: this.#scannedBefore + line.total,
          ...(line.unavailable && { unavailable: line.unavailable }),
        };
      else {
        this.#change = { ...this.#change, resume: line.resume, unavailable: line.unavailable ?? [] };
        this.#beforeResume = undefined;
      }
    }
    this.#timer ??= browserClock.after(SHOW_MS, () => this.#show());
  }

  #show(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const { records } = this.state.value;
    const found = this.#isHolding ? [] : this.#found.splice(0);
    const hasHeld = this.#found.length > 0;
    const all = this.isLive ? [...found.reverse(), ...records] : [...records, ...found];
    this.state.value = {
      ...this.state.value,
      ...this.#change,
      hasHeld,
      records: found.length === 0 ? records : all.slice(0, RECORDS_MAX),
    };
    this.#change = {};
  }
}

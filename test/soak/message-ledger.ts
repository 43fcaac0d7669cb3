/** A message as a receiver got it. */
export interface Delivery {
  readonly body: string;
  /**
   * The position in the log, if the protocol shows it. A message may be delivered again, but only from its position.
   */
  readonly position?: string;
  /** Whether the broker has marked the message as one that it may have delivered before. */
  readonly isRedelivery?: boolean;
}

export interface LedgerOptions {
  /** Messages of other ledgers, which may share a topic, are ignored. */
  readonly name: string;
  /** Whether the acknowledged messages of a key must first arrive in the order of sending. */
  readonly isOrdered: boolean;
  readonly bodyBytes: number;
  /** The number of messages that the ledger remembers. Default: `WINDOW`. */
  readonly window?: number;
  readonly onProblem: (problem: string) => void;
}

interface Entry {
  isAcknowledged: boolean;
  first: Omit<Delivery, "body"> | undefined;
}

/** The number of messages that a ledger remembers. Receivers must not fall further behind. */
export const WINDOW = 10_000;
const KEYS = 3;

/**
 * Checks the messages of one sender, which sends each once and awaits its outcome before the next. A message whose
 * send has failed may arrive or not. The ledger's memory is bounded.
 */
export class MessageLedger {
  readonly #options: LedgerOptions;
  readonly #entries = new Map<number, Entry>();
  readonly #missing = new Set<number>();
  /** The highest received number of each key. */
  readonly #newest = Array<number>(KEYS).fill(-1);
  #next = 0;

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** The lowest acknowledged message that has not arrived. */
  get oldestMissing(): number | undefined {
    return this.#missing.values().next().value;
  }

  /** Adds the next message. */
  add(): { readonly number: number; readonly key: string; readonly body: string } {
    const number = this.#next++;
    this.#entries.set(number, { isAcknowledged: false, first: undefined });
    const forgotten = number - (this.#options.window ?? WINDOW);
    this.#entries.delete(forgotten);
    if (this.#missing.delete(forgotten)) this.#report(forgotten, "is lost");
    return { number, key: `key-${number % KEYS}`, body: this.#bodyOf(number) };
  }

  acknowledge(number: number): void {
    const entry = this.#entries.get(number);
    if (entry === undefined) return;
    entry.isAcknowledged = true;
    if (entry.first === undefined) this.#missing.add(number);
  }

  /** Returns whether the delivery repeats an earlier one of this ledger. */
  receive({ body, ...delivery }: Delivery): boolean {
    const [name, text] = body.split(" ", 2);
    if (name !== this.#options.name) return false;
    const number = Number(text);
    const entry = this.#entries.get(number);
    if (entry === undefined) {
      this.#report(number, number < this.#next ? `arrived more than ${WINDOW} messages late` : "was never sent");
      return false;
    }
    if (body !== this.#bodyOf(number)) this.#report(number, "has changed");
    if (entry.first !== undefined) {
      const isSameRecord = delivery.position !== undefined && delivery.position === entry.first.position;
      if (!isSameRecord && delivery.isRedelivery !== true) this.#report(number, "is duplicated");
      return true;
    }
    entry.first = delivery;
    this.#missing.delete(number);
    const newest = this.#newest[number % KEYS] ?? -1;
    if (number > newest) this.#newest[number % KEYS] = number;
    else if (this.#options.isOrdered && entry.isAcknowledged) this.#report(number, `arrived after message ${newest}`);
    return false;
  }

  /** Returns a ledger with the same messages, of which none has arrived. It checks a second receiver. */
  again(options: Pick<LedgerOptions, "isOrdered" | "onProblem">): MessageLedger {
    const ledger = new MessageLedger({ ...this.#options, ...options });
    ledger.#next = this.#next;
    for (const [number, { isAcknowledged }] of this.#entries) {
      ledger.#entries.set(number, { isAcknowledged, first: undefined });
      if (isAcknowledged) ledger.#missing.add(number);
    }
    return ledger;
  }

  /** Reports the acknowledged messages that have not arrived as lost, each once. */
  reportMissing(): void {
    const first = this.oldestMissing;
    const others = this.#missing.size > 1 ? `, and so are ${this.#missing.size - 1} later ones` : "";
    if (first !== undefined) this.#report(first, `is lost${others}`);
    this.#missing.clear();
  }

  #bodyOf(number: number): string {
    return `${this.#options.name} ${number} `.padEnd(this.#options.bodyBytes, `${number},`);
  }

  #report(number: number, what: string): void {
    this.#options.onProblem(`${this.#options.name}: message ${number} ${what}`);
  }
}

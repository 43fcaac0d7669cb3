export interface WindowLimits {
  readonly records: number;
  readonly bytes: number;
}

/** A full window opens again at this part of its limits. Otherwise each reported record would cause a message. */
const REOPEN_PART = 0.75;

/** Counts the records that a client has received and not reported as processed. */
export class RecordWindow {
  readonly #limits: WindowLimits;
  readonly #opened: () => void;
  #records = 0;
  #bytes = 0;
  #isOpen = true;

  constructor(limits: WindowLimits, opened: () => void) {
    this.#limits = limits;
    this.#opened = opened;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  get isEmpty(): boolean {
    return this.#records === 0;
  }

  get room(): WindowLimits {
    return { records: this.#limits.records - this.#records, bytes: this.#limits.bytes - this.#bytes };
  }

  fill(records: number, bytes: number): void {
    this.#records += records;
    this.#bytes += bytes;
    if (this.#records >= this.#limits.records || this.#bytes >= this.#limits.bytes) this.#isOpen = false;
  }

  free(records: number, bytes: number): void {
    this.#records -= records;
    this.#bytes -= bytes;
    const limits = this.#limits;
    if (this.#isOpen || this.#records > limits.records * REOPEN_PART || this.#bytes > limits.bytes * REOPEN_PART)
      return;
    this.#isOpen = true;
    this.#opened();
  }
}

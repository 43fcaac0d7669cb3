import { systemClock } from "../../base/system-ports.ts";
import { plural, printMessage } from "./print.ts";

const DRAW_MS = 200;
const CLEAR_LINE = "\r\u001b[K";

/** Counts the records that a search has read and found, and shows both numbers on standard error. */
export class ScanCounter {
  #scanned = 0;
  #matches = 0;
  #isShown = false;
  readonly #timer = process.stderr.isTTY === true ? systemClock.every(DRAW_MS, () => this.#draw()) : undefined;

  /** Call this before a found record is printed: the terminal may show both. */
  count(isMatch: boolean): void {
    this.#scanned += 1;
    if (!isMatch) return;
    this.#matches += 1;
    this.#clear();
  }

  /** Prints the final numbers. */
  end(): void {
    this.#timer?.cancel();
    this.#clear();
    printMessage(this.#text());
  }

  #draw(): void {
    process.stderr.write(`${CLEAR_LINE}${this.#text()}`);
    this.#isShown = true;
  }

  #clear(): void {
    if (this.#isShown) process.stderr.write(CLEAR_LINE);
    this.#isShown = false;
  }

  #text(): string {
    return `Scanned ${plural(this.#scanned, "record")}, found ${this.#matches.toLocaleString("en")}`;
  }
}

import { stripVTControlCharacters } from "node:util";
import type { Terminal } from "../../src/cli/live/terminal.ts";

/** A terminal that keeps what is on its screen, and whose keys the test presses. */
export class FakeTerminal implements Terminal {
  columns: number;
  rows: number;
  readonly hasColours: boolean;
  /** Everything that was written. */
  written = "";
  readonly #rows: string[] = [];
  #onKey: (key: string) => void = () => {};
  #onChange = (): void => {};

  constructor({ columns = 100, rows = 30, hasColours = false } = {}) {
    this.columns = columns;
    this.rows = rows;
    this.hasColours = hasColours;
  }

  write(text: string): void {
    this.written += text;
    // Each part after such a sequence is written from the beginning of a row.
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the sequences of a terminal begin with one
    const [, ...parts] = text.split(/\u001b\[(\d+);1H/);
    for (let at = 0; at < parts.length; at += 2)
      this.#rows[Number(parts[at]) - 1] = stripVTControlCharacters(parts[at + 1] ?? "");
  }

  onKey(run: (key: string) => void): void {
    this.#onKey = run;
  }

  onChange(run: () => void): void {
    this.#onChange = run;
  }

  [Symbol.dispose](): void {}

  press(...keys: readonly string[]): void {
    for (const key of keys) this.#onKey(key);
  }

  resize(columns: number, rows: number): void {
    this.columns = columns;
    this.rows = rows;
    this.#onChange();
  }

  /** The lines on the screen, without control sequences and without empty lines at the end. */
  get screen(): string[] {
    const last = this.#rows.findLastIndex((line, row) => line !== "" && row < this.rows);
    return this.#rows.slice(0, last + 1);
  }
}

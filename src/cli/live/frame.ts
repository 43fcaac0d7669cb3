import { widthOf } from "../../base/text/fit-text.js";
import { formatLine, type Line } from "./styled-line.js";
import type { Terminal } from "./terminal.js";

/** Terminals that know these sequences show what is between them at once; the others ignore them. */
const BEGIN = "\u001b[?2026h";
const END = "\u001b[?2026l";
const END_LINE = "\u001b[K";

/** Shows lines on a terminal. Writes only those that differ from the lines on the screen. */
export class Frame {
  readonly #terminal: Terminal;
  #shown: readonly string[] = [];

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Lines that do not fit on the screen are cut. */
  draw(lines: readonly Line[]): void {
    const { columns, rows, hasColours } = this.#terminal;
    const next = Array.from({ length: rows }, (_, row) => formatLine(lines[row] ?? [], { width: columns, hasColours }));
    const changes = next.flatMap((text, row) => {
      if (text === this.#shown[row]) return [];
      // After a full line, the cursor is still on its last character, which would be erased.
      return [`\u001b[${row + 1};1H${text}${widthOf(text) < columns ? END_LINE : ""}`];
    });
    this.#shown = next;
    if (changes.length > 0) this.#terminal.write(`${BEGIN}${changes.join("")}${END}`);
  }

  /** Makes the next `draw` write all lines, because others may be on the screen. */
  forget(): void {
    this.#shown = [];
  }
}

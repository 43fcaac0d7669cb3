import { widthOf } from "../../base/text/fit-text.ts";
import { pause } from "../../base/waiting.ts";
import { endedOrAborted } from "./ended-or-aborted.ts";
import type { Timing } from "./repeat.ts";
import { formatLine, type Line } from "./styled-line.ts";
import type { Terminal } from "./terminal.ts";

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** What a command shows on the whole screen until the user quits. */
export interface LiveView {
  /** Gets new data, and ignores them if `signal` is aborted meanwhile. The view shows errors itself. */
  update(signal: AbortSignal): Promise<void>;
  /** Returns the lines to show. Those that do not fit on the screen are cut. */
  lines(size: Size): readonly Line[];
  /** Handles a key. `update`: gets new data now. `draw`: only draws the lines again. */
  press(key: string): "quit" | "update" | "draw" | undefined;
}

export interface RunLiveOptions extends Timing {
  readonly terminal: Terminal;
}

/**
 * Shows a view, and updates it at intervals. Resolves when the user quits or `signal` is aborted. The caller closes the
 * terminal.
 */
export async function runLive(view: LiveView, { terminal, clock, intervalMs, signal }: RunLiveOptions): Promise<void> {
  let isEnding = signal.aborted;
  /** Aborted to end the present pause or update early. */
  let step = new AbortController();
  const end = (): void => {
    isEnding = true;
    step.abort();
  };
  const frame = new Frame(terminal);
  const draw = (): void => {
    if (!isEnding) frame.draw(view.lines(terminal));
  };
  signal.addEventListener("abort", end, { once: true });
  terminal.onChange(() => {
    frame.forget();
    draw();
  });
  terminal.onKey((key) => {
    const effect = key === "ctrl+c" ? "quit" : view.press(key);
    if (effect === "quit") return end();
    if (effect !== undefined) draw();
    if (effect === "update") step.abort();
  });
  draw();
  while (!isEnding) {
    await pause(clock, intervalMs, step.signal);
    while (!isEnding) {
      step = new AbortController();
      await endedOrAborted(view.update(step.signal), step.signal);
      if (!step.signal.aborted) break;
    }
    draw();
  }
  signal.removeEventListener("abort", end);
}

/** Terminals that know these sequences show what is between them at once; the others ignore them. */
const BEGIN = "\u001b[?2026h";
const END = "\u001b[?2026l";
const END_LINE = "\u001b[K";

/** Shows lines on a terminal. Writes only those that differ from the lines on the screen. */
class Frame {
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

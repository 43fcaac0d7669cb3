/** The output of commands: tables for people, JSON for programs. */
import { sumOf } from "../../base/algorithms/sum-of.ts";
import { widthOf, wrapText } from "../../base/text/fit-text.ts";
import { printable } from "../../base/text/printable.ts";

export { plural } from "../../base/text/format.ts";

/**
 * Formats aligned columns without lines between them, like `docker ps` and `kubectl get`. Replaces control characters.
 */
export function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const lines = [head, ...rows].map((row) =>
    row.map((cell) => printable(String(cell))).map((text) => ({ text, width: widthOf(text) })),
  );
  const widths = head.map((_, at) => lines.reduce((most, cells) => Math.max(most, cells[at]?.width ?? 0), 1));
  const aligned = lines.map((cells) =>
    cells.map(({ text, width }, at) => text + " ".repeat((widths[at] ?? width) - width)),
  );
  return aligned.map((cells) => cells.join(GAP).trimEnd()).join("\n");
}

/**
 * Formats columns of text. The last column is wrapped between words to the width of the terminal. It is not wrapped if
 * the output is not a terminal.
 */
export function prose(rows: readonly (readonly string[])[], terminalWidth = process.stdout.columns): string {
  const widths = (rows[0] ?? [])
    .slice(0, -1)
    .map((_, at) => Math.max(...rows.map((row) => widthOf(row[at] ?? ""))) + GAP.length);
  const indent = " ".repeat(sumOf(widths, (width) => width));
  const left = (terminalWidth ?? 0) - indent.length;
  // If too little width is left for the last column, the terminal wraps the lines.
  const wrapped = (line: string): string[] => (left >= LAST_COLUMN_MIN ? wrapText(line, left) : [line]);
  const lines = rows.flatMap((row) => {
    const start = widths.map((width, at) => padded(row[at] ?? "", width)).join("");
    const texts = (row[widths.length] ?? "").split("\n").flatMap(wrapped);
    return texts.map((text, at) => (at === 0 ? start : indent) + text);
  });
  return lines.map((line) => line.trimEnd()).join("\n");
}

const padded = (text: string, width: number): string => text + " ".repeat(width - widthOf(text));

/** Wraps a text between words to the width of the terminal. */
export const paragraph = (text: string): string => prose([[text]]);

const GAP = "  ";
const LAST_COLUMN_MIN = 20;

/** Formats names and values, one pair in each line. */
export function properties(rows: readonly (readonly [name: string, value: string])[]): string {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, value]) => `${name.padEnd(width)}${GAP}${value}`).join("\n");
}

export const print = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

/** Escapes the control characters that JSON allows in a string, because terminals obey some of them. */
export const escapeControls = (json: string): string =>
  json.replace(/[\u007f-\u009f]/g, (control) => `\\u00${control.charCodeAt(0).toString(16)}`);

export const jsonText = (value: unknown, indent?: number): string =>
  escapeControls(String(JSON.stringify(value, null, indent)));

export const printJson = (value: unknown): void => print(jsonText(value, 2));

/** Prints a message for people on standard error, so that standard output contains results only. */
export const printMessage = (text: string): void => {
  process.stderr.write(`${text}\n`);
};

/** Whether a person reads the output. A script that reads a list needs all rows, with the names that all calls take. */
export const isForPerson = (stream: NodeJS.WriteStream = process.stdout): boolean => stream.isTTY === true;

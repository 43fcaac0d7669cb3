import { styleText } from "node:util";
import { fitText, widthOf } from "../../base/text/fit-text.ts";
import { printable } from "../../base/text/printable.ts";

export type Style = "bold" | "dim" | "inverse" | "green" | "red" | "yellow";

/** A part of a line. The style only stresses what the text says, because not every terminal shows it. */
export type Span = string | { readonly text: string; readonly style: Style };
export type Line = readonly Span[];

export const textOf = (span: Span): string => (typeof span === "string" ? span : span.text);

/** Formats a line for a terminal, without control characters in its text, and cut to `width` columns. */
export function formatLine(
  line: Line,
  { width, hasColours }: { readonly width: number; readonly hasColours: boolean },
): string {
  let left = width;
  let formatted = "";
  for (const span of line) {
    const whole = printable(textOf(span));
    const text = fitText(whole, left);
    left -= widthOf(text);
    formatted +=
      typeof span === "string" || !hasColours ? text : styleText(span.style, text, { validateStream: false });
    if (text !== whole) break;
  }
  return formatted;
}

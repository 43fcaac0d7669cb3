/**
 * Text from users, such as the description of a client, in the columns of a terminal. Only commands may import this
 * file: string-width is an ES module, which Jest cannot load for `quiremq/testing`.
 */
import stringWidth from "string-width";

const graphemes = new Intl.Segmenter("en");

/**
 * Returns the number of columns that a text without control characters takes. Chinese characters, for example, take
 * two.
 */
export const widthOf = (text: string): number => stringWidth(text);

/** Cuts a text to `width` columns. The last column of a cut text is `…`. */
export function fitText(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  if (width < 1) return "";
  let kept = "";
  let left = width - 1;
  for (const { segment } of graphemes.segment(text)) {
    left -= widthOf(segment);
    if (left < 0) break;
    kept += segment;
  }
  return `${kept}…`;
}

/**
 * Breaks a text between words into lines of at most `width` columns. A longer word has a line of its own, and is not
 * cut.
 */
export function wrapText(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    const longer = `${last} ${word}`;
    if (last !== undefined && widthOf(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines;
}

/** Control characters, characters that change the direction of text, and line separators. */
const NOT_PRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;
const REPLACEMENT = "\u{FFFD}";

/** Replaces characters that a terminal would not print, but obey. */
export const printable = (text: string): string => text.replace(NOT_PRINTABLE, REPLACEMENT);

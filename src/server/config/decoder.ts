import iconv from "iconv-lite";
import { QuireError } from "../../base/errors.ts";

export interface Decoder {
  /** Returns the text of the next bytes. Invalid bytes become U+FFFD. A byte-order mark is removed. */
  write(bytes: Buffer): string;
  end(): string;
}

/**
 * Other names of encodings, in lower case and without punctuation. Latin-1 is read as windows-1252, as in browsers,
 * because windows-1252 has printable characters where Latin-1 has control codes.
 */
const ALIASES: Readonly<Record<string, string>> = {
  utf8: "utf-8",
  utf8sig: "utf-8",
  unicode: "utf-16le",
  utf16: "utf-16le",
  utf16le: "utf-16le",
  utf16be: "utf-16be",
  utf32: "utf-32le",
  latin1: "windows-1252",
  iso88591: "windows-1252",
};
/** Encodings of iconv-lite that are not text encodings. */
const NOT_TEXT = ["base64", "hex", "binary"];

/**
 * Converts the user's name for an encoding to the name that `decoderOf` accepts.
 *
 * @throws QuireError INVALID_FIELD if the encoding is unknown
 */
export function encodingNamed(name: string): string {
  const plain = name.toLowerCase().replace(/[^a-z0-9]/g, "");
  const encoding = ALIASES[plain] ?? name.toLowerCase();
  if (plain !== "" && !NOT_TEXT.includes(plain) && iconv.encodingExists(encoding)) return encoding;
  throw new QuireError(
    "INVALID_FIELD",
    `--encoding ${name} is unknown; use binary, or a text encoding such as utf-8, utf-16le, ` +
      "windows-1252 (Western Europe), windows-1251 (Cyrillic), shift_jis or gb18030",
  );
}

export function decoderOf(encoding: string): Decoder {
  if (encoding === "utf-16le" || encoding === "utf-16be") {
    // `TextDecoder` replaces incomplete characters and lone surrogates with U+FFFD. iconv-lite drops incomplete
    // characters and accepts lone surrogates.
    const decoder = new TextDecoder(encoding);
    return { write: (bytes) => decoder.decode(bytes, { stream: true }), end: () => decoder.decode() };
  }
  // `TextDecoder` cannot replace iconv-lite here. In Node 20.18.3 and many later releases, `TextDecoder` decodes the
  // euro sign and other characters of windows-1252 as control codes.
  const decoder = iconv.getDecoder(encoding);
  return { write: (bytes) => decoder.write(bytes), end: () => decoder.end() ?? "" };
}

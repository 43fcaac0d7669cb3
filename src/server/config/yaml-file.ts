/**
 * Reads the YAML of settings files and profiles within limits. The parser recurses for each level, and compares each
 * key with all earlier ones.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { type Document, type DocumentOptions, Lexer, type ParseOptions, Parser, parseDocument, visit } from "yaml";
import { KIB } from "../../base/limits.ts";
import { zeroedBuffer } from "../../base/own-buffer.ts";
import { formatBytes } from "../../base/text/exact-units.ts";
import { fileText } from "../../base/text/file-text.ts";

const FILE_BYTES_MAX = 256 * KIB;
const DEPTH_MAX = 20;

/** The message completes a sentence that begins with the file, and quotes nothing of its content. */
export class YamlLimitError extends Error {}

/**
 * Does not ask for the size of the file, because a pipe or a device has none.
 *
 * @throws YamlLimitError, or the error of the file system
 */
export function readSmallFile(path: string, bytesMax = FILE_BYTES_MAX): Buffer {
  const bytes = zeroedBuffer(bytesMax + 1);
  const descriptor = openSync(path, "r");
  try {
    for (let length = 0; length < bytes.length;) {
      const read = readSync(descriptor, bytes, length, bytes.length - length, null);
      if (read === 0) return bytes.subarray(0, length);
      length += read;
    }
  } finally {
    closeSync(descriptor);
  }
  throw new YamlLimitError(`is larger than the limit of ${formatBytes(bytesMax)}; check that it is the right file`);
}

/**
 * Returns a text with `\n` as its line end. The parser does not accept `\r` alone, so a comment in the first line would
 * hide the rest of the file.
 *
 * @throws YamlLimitError, NotTextError, or the error of the file system
 */
export const readYamlText = (path: string, bytesMax?: number): string =>
  fileText(readSmallFile(path, bytesMax)).replace(/\r\n?/g, "\n");

/** Mistakes of syntax are in `errors` of the result. @throws YamlLimitError */
export function parseYaml(text: string, options: ParseOptions & DocumentOptions): Document {
  checkDepth(text);
  const document = parseDocument(text, options);
  if (document.errors.length === 0) checkAliases(document);
  return document;
}

function checkDepth(text: string): void {
  const parser = new Parser();
  for (const token of new Lexer().lex(text)) {
    Array.from(parser.next(token));
    // The stack also holds the document and the innermost value.
    if (parser.stack.length > DEPTH_MAX + 2)
      throw new YamlLimitError(`is nested more than ${DEPTH_MAX} levels deep; settings need at most 3`);
  }
}

/**
 * An alias in an anchored value can make a value that contains itself, or one that is deeper or larger than the limits
 * allow.
 */
function checkAliases(document: Document): void {
  visit(document, {
    Alias(_, __, path) {
      if (path.some((outer) => "anchor" in outer && outer.anchor !== undefined)) {
        throw new YamlLimitError(
          "has an alias (*name) inside a value with an anchor (&name); write the value in its place",
        );
      }
    },
  });
}

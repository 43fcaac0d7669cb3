import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

/** The message names a line and the remedy, and quotes nothing of the file, which may hold a secret. */
export class NotTextError extends Error {}

/**
 * Decodes a file as browsers do: as UTF-8, or as UTF-16 if it has that byte-order mark, like the output that PowerShell
 * redirects. The mark is removed.
 *
 * @throws NotTextError
 */
export const fileText = (bytes: Uint8Array): string => refusing(/[\0\uFFFD]/, legacyHookDecode(bytes));

/** Like `fileText`, but invalid bytes become U+FFFD, for a caller that checks only some lines. */
export const lossyFileText = (bytes: Uint8Array): string => refusing(/\0/, legacyHookDecode(bytes));

/** Zero bytes are valid UTF-8, but in a text they mean another encoding. */
function refusing(invalid: RegExp, text: string): string {
  const at = text.search(invalid);
  if (at === -1) return text;
  const line = text.slice(0, at).split(/\r\n?|\n/).length;
  throw new NotTextError(`line ${line} is not text in UTF-8; save the file as UTF-8`);
}

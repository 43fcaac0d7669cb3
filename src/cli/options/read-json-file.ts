import { createReadStream } from "node:fs";
import { QuireError } from "../../base/errors.js";
import { MIB } from "../../base/limits.js";
import { decoderOf } from "../../server/config/decoder.js";
import { markedUnicode, unmarkedUnicode } from "../../server/config/unicode.js";

const FILE_BYTES_MAX = 256 * MIB;

/** The parts of error messages that depend on the kind of file. */
interface JsonFileWords {
  readonly content: string;
  readonly remedy: string;
  readonly sizeRemedy: string;
}

/**
 * Reads JSON in any Unicode encoding, because PowerShell redirects output as UTF-16.
 *
 * @throws QuireError INVALID_FIELD
 */
export async function readJsonFile(path: string, words: JsonFileWords): Promise<unknown> {
  const { remedy } = words;
  const bytes = await readBytes(path, words);
  const decoder = decoderOf(markedUnicode(bytes) ?? unmarkedUnicode(bytes));
  const text = (decoder.write(bytes) + decoder.end()).replace(/^\uFEFF/, "");
  if (text.trim() === "") refuse(`${path} is empty; ${remedy}`);
  if (!/^\s*[[{]/.test(text)) refuse(`${path} is not JSON; ${remedy}`);
  // A replaced character would silently change a name or a value.
  const invalid = text.indexOf("\uFFFD");
  if (invalid >= 0)
    refuse(
      `line ${lineAt(text, invalid)} of ${path} has a character that is not valid in UTF-8; save the file as UTF-8`,
    );
  try {
    return JSON.parse(text);
  } catch (thrown) {
    // The parser's message may quote a password.
    const position = /at position (\d+)/.exec((thrown as Error).message)?.[1];
    const isCut = Number(position ?? 0) >= text.trimEnd().length || /end of JSON/.test((thrown as Error).message);
    return refuse(
      isCut
        ? `${path} ends too early; ${remedy}`
        : `${path} is not valid JSON${position ? ` in line ${lineAt(text, Number(position))}` : ""}; ` +
            `correct it, or ${remedy}`,
    );
  }
}

async function readBytes(path: string, { content, sizeRemedy }: JsonFileWords): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of createReadStream(path)) {
      size += chunk.length;
      if (size > FILE_BYTES_MAX) break;
      chunks.push(chunk);
    }
  } catch (thrown) {
    refuse(`cannot read ${path} (${(thrown as NodeJS.ErrnoException).code}); give the path of a file with ${content}`);
  }
  return size > FILE_BYTES_MAX
    ? refuse(`${path} has more than ${FILE_BYTES_MAX / MIB} MiB; ${sizeRemedy}`)
    : Buffer.concat(chunks);
}

const lineAt = (text: string, position: number): number => text.slice(0, position).split("\n").length;

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}

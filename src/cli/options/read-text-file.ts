import { createReadStream } from "node:fs";
import { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { fileText } from "../../base/text/file-text.ts";

const FILE_BYTES_MAX = 256 * MIB;

/** The parts of error messages that depend on the kind of file. */
export interface FileWords {
  readonly content: string;
  readonly sizeRemedy: string;
}

/** @throws QuireError INVALID_FIELD */
export async function readTextFile(path: string, words: FileWords, decode = fileText): Promise<string> {
  const bytes = await readBytes(path, words);
  try {
    return decode(bytes);
  } catch (thrown) {
    return refuse(`cannot read ${path}: ${(thrown as Error).message}`);
  }
}

async function readBytes(path: string, { content, sizeRemedy }: FileWords): Promise<Buffer> {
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

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}

import { QuireError } from "../../base/errors.ts";
import { type FileWords, readTextFile } from "./read-text-file.ts";

interface JsonFileWords extends FileWords {
  readonly remedy: string;
}

/** @throws QuireError INVALID_FIELD */
export async function readJsonFile(path: string, words: JsonFileWords): Promise<unknown> {
  const { remedy } = words;
  const text = await readTextFile(path, words);
  if (text.trim() === "") refuse(`${path} is empty; ${remedy}`);
  if (!/^\s*[[{]/.test(text)) refuse(`${path} is not JSON; ${remedy}`);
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

const lineAt = (text: string, position: number): number => text.slice(0, position).split("\n").length;

function refuse(message: string): never {
  throw new QuireError("INVALID_FIELD", message);
}

/**
 * Reads passwords from the terminal or from standard input. No flag takes one, because other users can see the
 * arguments of a process.
 */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { QuireError } from "../../base/errors.ts";
import { accessLimits } from "../../base/limits.ts";

/**
 * Asks each question without showing the answer. If standard input is not a terminal, returns its first line instead.
 *
 * @param questions with more than one, all answers must be equal
 * @throws QuireError INVALID_FIELD, CANCELLED
 */
export async function readPassword(...questions: readonly string[]): Promise<string> {
  const [password = "", ...repeated] = process.stdin.isTTY === true ? await askHidden(questions) : [await firstLine()];
  if (password === "")
    throw new QuireError("INVALID_FIELD", "the password is empty; type it, or pipe it into the command");
  if (repeated.some((again) => again !== password))
    throw new QuireError("INVALID_FIELD", "the passwords differ; nothing was changed");
  return password;
}

export const readNewPassword = (user: string): Promise<string> =>
  readPassword(`New password of ${user}: `, "The same again: ");

async function askHidden(questions: readonly string[]): Promise<string[]> {
  // Readline turns off the echo of the terminal, and writes its own echo to this output.
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  using dialogue = createInterface({ input: process.stdin, output: nowhere, terminal: true, historySize: 0 });
  const lines = dialogue[Symbol.asyncIterator]();
  const answers: string[] = [];
  for (const question of questions) {
    process.stderr.write(question);
    const { done, value } = await lines.next();
    process.stderr.write("\n");
    // Ctrl-C and Ctrl-D close the interface.
    if (done === true) throw new QuireError("CANCELLED", "interrupted");
    answers.push(value);
  }
  return answers;
}

async function firstLine(): Promise<string> {
  const { fileText } = await import("../../base/text/file-text.ts");
  let bytes = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    bytes = Buffer.concat([bytes, chunk]);
    // UTF-16 needs up to twice the bytes of UTF-8.
    if (bytes.includes("\n") || bytes.length > 2 * accessLimits.passwordBytes) break;
  }
  try {
    return fileText(bytes).split(/\r?\n/, 1)[0] ?? "";
  } catch (thrown) {
    throw new QuireError("INVALID_FIELD", `cannot read the password: ${(thrown as Error).message}`);
  }
}

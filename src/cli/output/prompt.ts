import { createInterface } from "node:readline/promises";
import { ExitCode } from "../command-line/exit-codes.ts";
import { printMessage } from "./print.ts";

interface Confirmation {
  /** A text that describes the change and its consequences. */
  readonly question: string;
  /** The word that the user has to type. */
  readonly word: string;
  /** Whether the user has already confirmed the change with `--yes`. */
  readonly yes: boolean;
}

/** Whether `isConfirmed` asks its question. */
export const isAsked = (yes: boolean): boolean => !yes && process.stdin.isTTY === true;

/**
 * Asks a user to confirm a change that cannot be undone. If standard input is not a terminal, for example in a cron
 * job, the change counts as confirmed.
 *
 * @returns whether to make the change. If not, the function has printed a message and set the exit code.
 */
export async function isConfirmed({ question, word, yes }: Confirmation): Promise<boolean> {
  if (!isAsked(yes)) return true;
  if ((await answerTo(`${question}\nType ${word} to confirm: `)).trim() === word) return true;
  printMessage("Not confirmed: nothing was changed.");
  process.exitCode = ExitCode.interrupted;
  return false;
}

/**
 * Returns the answer of the user. It is empty if the user ends the input (Ctrl-D) or interrupts the command (Ctrl-C).
 */
async function answerTo(question: string): Promise<string> {
  using dialogue = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return await dialogue.question(question);
  } catch (thrown) {
    if (!(thrown instanceof Error) || thrown.name !== "AbortError") throw thrown;
    // Ends the line of the question.
    printMessage("");
    return "";
  }
}

/**
 * The steps of a guide. A `mark` selects a command or a file of the page by a piece of its text. A `script` belongs to
 * the test.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { eventually } from "../../deploy/artefacts/tools.ts";
import type { Place, Reader, Typing } from "./reader.ts";

export interface Step {
  readonly title: string;
  /** Selects the snippet of the page that this step uses. */
  readonly mark?: string;
  take(reader: Reader): Promise<unknown>;
}

/** Snippets that this suite cannot run. */
export interface Omission {
  readonly marks: readonly string[];
  readonly reason: string;
  /** The long suite that runs them or their equivalent. */
  readonly suite?: "clients" | "packages";
}

export interface Guide {
  readonly page: string;
  /** The programs without which the page is skipped. */
  readonly needs?: readonly string[];
  /** Runs before the files of the machine become read-only. Returns the reason to skip the page, or false. */
  readonly prepare?: () => string | false;
  readonly steps: readonly Step[];
  readonly omissions?: readonly Omission[];
}

/** The output differs from the page's claim. The following steps can still be taken. */
export class WrongOutput extends Error {}

function requireOutput(output: string, pattern: RegExp | undefined): void {
  if (pattern?.test(output) === false) throw new WrongOutput(`expected ${pattern}, but the output is:\n${output}`);
}

interface RunOptions extends Typing {
  /** What the reader enters, such as a password. */
  readonly input?: string;
  readonly prints?: RegExp;
}

/** Runs a command of the page, which must exit with 0. */
export const run = (mark: string, options: RunOptions = {}): Step => ({
  title: `$ ${mark}`,
  mark,
  take: async (reader) => requireOutput(await reader.run(reader.typed(mark, options), options), options.prints),
});

/** Starts a command of the page that keeps running, and waits until it prints `prints`. */
export const start = (mark: string, options: Typing & { readonly prints?: RegExp } = {}): Step => ({
  title: `$ ${mark} &`,
  mark,
  async take(reader) {
    await reader.start(mark, reader.typed(mark, options), options);
    if (options.prints !== undefined) await reader.untilPrinted(mark, options.prints);
  },
});

export const interrupt = (name: string, exitCode = 0): Step => ({
  title: `Ctrl-C ends ${name}`,
  take: (reader) => reader.interrupt(name, exitCode),
});

/** Runs a command of the page until it has printed `prints`, and presses Ctrl-C. */
export const watch = (mark: string, options: Typing & { prints: RegExp; exitCode?: number }): Step => ({
  title: `$ ${mark}, and Ctrl-C`,
  mark,
  async take(reader) {
    await start(mark, options).take(reader);
    await reader.interrupt(mark, options.exitCode);
  },
});

/** Saves a YAML or JSON block of the page as a file. */
export const save = (mark: string, file: string, typing: Typing = {}): Step => ({
  title: `save the block with "${mark}" as ${file}`,
  mark,
  take: async (reader) => writeFileSync(reader.pathOf(file, typing), `${reader.typed(mark, typing)}\n`),
});

/** Creates what the page assumes, or does what it describes only in words. */
export const given = (title: string, ...actions: readonly (string | Step["take"])[]): Step => ({
  title: `given: ${title}`,
  async take(reader) {
    for (const action of actions) await (typeof action === "string" ? reader.run(action) : action(reader));
  },
});

/** Checks a claim of the page by the output of a script. */
export const check = (
  claim: string,
  script: string,
  pattern: RegExp,
  options: Place & { readonly exitCode?: number } = {},
): Step => ({
  title: claim,
  async take(reader) {
    const { exitCode, output } = await reader.attempt(script, options);
    if (exitCode !== (options.exitCode ?? 0)) throw new WrongOutput(`${script}\nended with ${exitCode}:\n${output}`);
    requireOutput(output, pattern);
  },
});

/** Like `check`, for an effect that takes time. Ignores the exit code. */
export const checkSoon = (claim: string, script: string, pattern: RegExp, place: Place = {}): Step => ({
  title: claim,
  take: (reader) =>
    eventually(claim, async () => {
      const { output } = await reader.attempt(script, place);
      assert.match(output, pattern);
      return true;
    }),
});

import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { until } from "../until.ts";

export interface ProgramOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Turns a line of the standard output into the lines that `lines` gets. */
  readonly translate?: (line: string) => readonly string[];
  /** The exit code after SIGTERM. Default: 0. */
  readonly stoppedCode?: number;
}

const LAST_LINES_MAX = 15;

/** A client that runs as a child process. */
export class Program {
  readonly name: string;
  /** The standard output so far. */
  readonly lines: string[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #stoppedCode: number;
  readonly #lastLines: string[] = [];
  #end: number | string | undefined;
  #isEndExpected = false;

  constructor(
    name: string,
    [file = "", ...args]: readonly string[],
    logFile: string,
    { cwd, env, translate, stoppedCode = 0 }: ProgramOptions,
  ) {
    this.name = name;
    this.#stoppedCode = stoppedCode;
    this.#child = spawn(file, args, { cwd, env: { ...process.env, ...env } });
    this.#child
      .once("error", (error) => (this.#end = error.message))
      .once("close", (code, signal) => (this.#end ??= code ?? signal ?? ""));
    // A program may end before it has read its input. Its exit code then tells why.
    this.#child.stdin.on("error", () => {});
    const note = (line: string): void => {
      if (this.#lastLines.push(line) > LAST_LINES_MAX) this.#lastLines.shift();
      appendFileSync(logFile, `${line}\n`);
    };
    createInterface({ input: this.#child.stderr }).on("line", note);
    createInterface({ input: this.#child.stdout }).on("line", (line) => {
      this.lines.push(...(translate?.(line) ?? [line]));
      if (!/^(acked|read|\{"timestamp)/.test(line)) note(line);
    });
  }

  get lastOutput(): string {
    return `last output of ${this.name}:\n${this.#lastLines.join("\n")}`;
  }

  /** Returns the numbers of each line that starts with this word. */
  events(word: string): number[][] {
    return this.lines.filter((line) => line.startsWith(word)).map((line) => line.match(/\d+/g)?.map(Number) ?? []);
  }

  /** Waits without a time limit, and returns the exit code. */
  async ended(): Promise<number | string | undefined> {
    this.#isEndExpected = true;
    if (this.#end === undefined) await once(this.#child, "close");
    return this.#end;
  }

  write(text: string): void {
    this.#child.stdin.write(text);
  }

  assertNotCrashed(): void {
    assert.ok(
      this.#end === undefined || this.#isEndExpected,
      `${this.name} ended with ${this.#end}; ${this.lastOutput}`,
    );
  }

  /** Closes the input, waits until the program ends with this exit code, and returns its output. */
  async finish(code: number | string = 0): Promise<string> {
    this.#isEndExpected = true;
    this.#child.stdin.end();
    await until(() => this.#end !== undefined, `${this.name} ends`);
    assert.equal(this.#end, code, `${this.name} ended with ${this.#end}; ${this.lastOutput}`);
    return this.lines.join("\n");
  }

  async stop(): Promise<void> {
    this.assertNotCrashed();
    this.#child.kill("SIGTERM");
    await this.finish(this.#stoppedCode);
  }

  async kill(): Promise<void> {
    this.#isEndExpected = true;
    this.#child.kill("SIGKILL");
    await until(() => this.#end !== undefined, `${this.name} ends`);
  }
}

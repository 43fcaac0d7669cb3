import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readSync } from "node:fs";

/** The machine's monotonic clock, which is the same for all processes. */
export const nowMs = (): number => Number(process.hrtime.bigint() / 1_000n) / 1_000;

export interface MemberProcessOptions<Action> {
  readonly name: string;
  /** The path of the program, and its arguments. */
  readonly args: readonly string[];
  /** A new file for the program's output, in which each line is an action. */
  readonly file: string;
  readonly parse: (line: string) => Action;
}

/**
 * A consumer or a worker in its own process. Its output goes to a file, because synchronous writes to a full pipe fail.
 */
export class MemberProcess<Action> {
  readonly name: string;
  readonly #parse: (line: string) => Action;
  readonly #child: ChildProcess;
  readonly #ended: Promise<number | null>;
  readonly #file: number;
  readonly #chunk = Buffer.alloc(64 * 1024);
  #rest = "";
  #readBytes = 0;
  /** Whether `end` was called. */
  isEnding = false;

  constructor({ name, args, file, parse }: MemberProcessOptions<Action>) {
    this.name = name;
    this.#parse = parse;
    this.#file = openSync(file, "a+");
    this.#child = spawn(process.execPath, args, { stdio: ["ignore", this.#file, "inherit"] });
    this.#ended = new Promise((resolve) => this.#child.once("close", resolve));
  }

  /** The actions since the last call. */
  *takeActions(): Iterable<Action> {
    for (;;) {
      const bytes = readSync(this.#file, this.#chunk, 0, this.#chunk.length, this.#readBytes);
      if (bytes === 0) return;
      this.#readBytes += bytes;
      const lines = (this.#rest + this.#chunk.toString("latin1", 0, bytes)).split("\n");
      this.#rest = lines.pop() ?? "";
      for (const line of lines) yield this.#parse(line);
    }
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Resolves to the exit code, or to null if the signal ended the process. */
  async end(signal: NodeJS.Signals): Promise<number | null> {
    this.isEnding = true;
    this.signal(signal);
    return await this.#ended;
  }

  close(): void {
    closeSync(this.#file);
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }
}

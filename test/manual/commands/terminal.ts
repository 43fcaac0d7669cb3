import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { until } from "../../support/until.ts";

/** A command that runs while the reader goes on in another window. */
export interface Job {
  /** Returns its standard output and standard error so far. */
  output(): string;
  isRunning(): boolean;
  /** Presses Ctrl-C, and returns the exit code. */
  interrupt(): Promise<number>;
}

/** One bash process, so that variables stay set from one command to the next. Runs one call at a time. */
export class Terminal {
  readonly home: string;
  readonly #bash: ChildProcessWithoutNullStreams;
  readonly #replies: AsyncIterator<string>;

  constructor(home: string) {
    this.home = home;
    mkdirSync(home, { recursive: true });
    const env = {
      ...process.env,
      HOME: home,
      XDG_CONFIG_HOME: join(home, ".config"),
      XDG_CACHE_HOME: join(home, ".cache"),
    };
    this.#bash = spawn("bash", ["--norc", "--noprofile", "-o", "pipefail"], { cwd: home, env });
    this.#bash.stderr.resume();
    this.#replies = createInterface({ input: this.#bash.stdout })[Symbol.asyncIterator]();
  }

  /** Runs a command to its end. `input` is its standard input. */
  async run(command: string, input = ""): Promise<{ exitCode: number; output: string }> {
    const { line, output } = prepare(command, input);
    return { exitCode: await this.#ask(`${line}; echo $?`), output: output() };
  }

  async start(command: string): Promise<Job> {
    const { line, output } = prepare(command, "");
    // With job control, the command gets a process group of its own, and does not ignore SIGINT.
    const pid = await this.#ask(`set -m; ( ${line} ) & set +m; echo $!`);
    const isRunning = (): boolean => {
      try {
        return process.kill(pid, 0);
      } catch {
        return false;
      }
    };
    const interrupt = async (): Promise<number> => {
      if (isRunning()) process.kill(-pid, "SIGINT");
      await until(() => !isRunning(), `Ctrl-C ends ${command}`);
      return this.#ask(`wait ${pid}; echo $?`);
    };
    return { output, isRunning, interrupt };
  }

  async #ask(line: string): Promise<number> {
    this.#bash.stdin.write(`${line}\n`);
    const { done, value } = await this.#replies.next();
    if (done) throw new Error("the command has ended its shell");
    return Number(value);
  }
}

/** Stores a command in a file, so that it needs no quoting. Returns the line that runs it. */
function prepare(command: string, input: string): { line: string; output: () => string } {
  const folder = mkdtempSync(join(tmpdir(), "command-"));
  for (const [name, text] of Object.entries({ command, input, output: "" })) writeFileSync(join(folder, name), text);
  return {
    line: `source '${folder}/command' < '${folder}/input' > '${folder}/output' 2>&1`,
    output: () => readFileSync(join(folder, "output"), "utf8"),
  };
}

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../support/until.ts";
import { findSnippet, type Snippet } from "./snippets.ts";
import { type Job, Terminal } from "./terminal.ts";

/** The machine on which a command runs unless its step names another. */
const OWN_MACHINE = "workstation";
const LAST_LINES = 10;

export interface Place {
  /** The name of the machine. Each machine has a home folder and a terminal. */
  readonly on?: string;
}

export interface Typing extends Place {
  /** The placeholders in the snippet, and their replacements. */
  readonly replace?: Readonly<Record<string, string>>;
}

/** The person who follows one page. Everything that they run and see goes into a transcript. */
export class Reader {
  readonly #snippets: readonly Snippet[];
  readonly #folder: string;
  readonly #terminals = new Map<string, Terminal>();
  readonly #jobs = new Map<string, Job>();

  constructor(snippets: readonly Snippet[], folder: string) {
    this.#snippets = snippets;
    this.#folder = folder;
  }

  /** Returns the path of a file in a machine's home folder. */
  pathOf(file: string, place: Place = {}): string {
    return join(this.#terminal(place).home, file);
  }

  /** Returns a snippet of the page as the reader types it. */
  typed(mark: string, typing: Typing = {}): string {
    let { text } = findSnippet(this.#snippets, mark);
    for (const [placeholder, value] of Object.entries(typing.replace ?? {})) {
      assert.ok(text.includes(placeholder), `the placeholder ${placeholder} is not in: ${text}`);
      text = text.replaceAll(placeholder, () => value);
    }
    return this.relocated(text.replace(/^sudo (-u quire )?/, ""), typing);
  }

  /** Moves the system folders that a text names into a machine's home folder. */
  relocated(text: string, place: Place): string {
    return text.replaceAll(/(?<=\s)\/(?:etc|var|mnt|tmp)\//g, (folder) => this.pathOf(folder, place));
  }

  /** Runs a command, requires its exit code, and returns its output. */
  async run(command: string, options: Place & { input?: string; exitCode?: number } = {}): Promise<string> {
    const { exitCode, output } = await this.attempt(command, options);
    assert.ok(exitCode === (options.exitCode ?? 0), `${command}\nended with ${exitCode}:\n${output}`);
    return output;
  }

  async attempt(command: string, options: Place & { input?: string } = {}): ReturnType<Terminal["run"]> {
    const result = await this.#terminal(options).run(command, options.input);
    this.#note(`$ ${command}\n${result.output}[exit code ${result.exitCode}]`);
    return result;
  }

  /** Starts a command that keeps running. Other methods find it by `name`. */
  async start(name: string, command: string, place: Place = {}): Promise<void> {
    this.#note(`$ ${command} &`);
    this.#jobs.set(name, await this.#terminal(place).start(command));
  }

  async untilPrinted(name: string, pattern: RegExp): Promise<void> {
    const job = this.#job(name);
    await until(() => {
      const wasRunning = job.isRunning();
      if (pattern.test(job.output())) return true;
      assert.ok(wasRunning, `${name} has ended without printing ${pattern}`);
      return false;
    }, `${name} prints ${pattern}`);
  }

  /** Presses Ctrl-C in a running command, and requires its exit code. */
  async interrupt(name: string, expectedCode = 0): Promise<void> {
    const job = this.#job(name);
    assert.ok(job.isRunning(), `${name} has ended by itself`);
    const exitCode = await job.interrupt();
    this.#note(`^C ${name}\n${job.output()}[exit code ${exitCode}]`);
    assert.ok(exitCode === expectedCode, `${name} ended with ${exitCode} after Ctrl-C`);
    this.#jobs.delete(name);
  }

  /** Adds the output of the commands that were not interrupted to the transcript, and returns its last lines. */
  noteJobs(): string {
    const outputs = [...this.#jobs].map(([name, job]) => ({ name, output: job.output() }));
    for (const { name, output } of outputs) this.#note(`output of ${name}:\n${output}`);
    const endOf = (output: string): string => output.split("\n").slice(-LAST_LINES).join("\n");
    return outputs.map(({ name, output }) => `end of the output of ${name}:\n${endOf(output)}`).join("\n");
  }

  #terminal({ on = OWN_MACHINE }: Place): Terminal {
    return this.#terminals.getOrInsertComputed(on, () => new Terminal(join(this.#folder, on)));
  }

  #job(name: string): Job {
    return this.#jobs.get(name) ?? assert.fail(`no step has started ${name}`);
  }

  #note(text: string): void {
    appendFileSync(join(this.#folder, "transcript.txt"), `${text}\n\n`);
  }
}

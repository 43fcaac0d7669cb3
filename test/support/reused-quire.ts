/**
 * Runs command lines one after another in one child process, because most of the time of a short command goes into loading its code. Tests of signals,
 * pipes and the environment, and of commands that run at the same time, need `runQuire`.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import type { CommandLine } from "./quire-loop.js";
import { type QuireResult, quireEnvironment, type RunQuireOptions } from "./run-quire.js";

export type ReusedQuireOptions = Pick<RunQuireOptions, "input" | "folder"> & Partial<Pick<CommandLine, "isTerminal">>;

export class ReusedQuire {
  #child: ChildProcess | undefined;
  #last: Promise<unknown> = Promise.resolve();

  run(args: readonly string[], { input = "", folder = process.cwd(), isTerminal = false }: ReusedQuireOptions = {}): Promise<QuireResult> {
    const result = this.#last.then(() => this.#ask({ args, input, folder, isTerminal }));
    this.#last = result.catch(() => {});
    return result;
  }

  async close(): Promise<void> {
    const child = this.#child;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  #ask(commandLine: CommandLine): Promise<QuireResult> {
    this.#child ??= fork(new URL("quire-loop.js", import.meta.url), { env: quireEnvironment(), execArgv: [], serialization: "advanced" });
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const onExit = (code: number | null, signal: string | null): void => {
        this.#child = undefined;
        reject(new Error(`the process ended with ${code ?? signal} during quire ${commandLine.args.join(" ")}`));
      };
      child.once("exit", onExit).once("message", (result: QuireResult) => {
        child.off("exit", onExit);
        resolve(result);
      });
      child.send(commandLine);
    });
  }
}

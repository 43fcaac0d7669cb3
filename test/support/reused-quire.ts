/**
 * Runs command lines one after another in one child process, because most of the time of a short command goes into
 * loading its code. Tests of pipes, of `quire server`, and of signals during the start need `runQuire`. Commands that
 * run at the same time need an instance each.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import type { CommandLine, LoopMessage } from "./quire-loop.ts";
import { type QuireResult, quireEnvironment, type RunQuireOptions } from "./run-quire.ts";

export interface ReusedQuireOptions
  extends Pick<RunQuireOptions, "input" | "folder" | "environment">,
    Partial<Pick<CommandLine, "isTerminal" | "hasScreen">> {
  /** Called with all output of the command up to now. */
  readonly onOutput?: (written: Omit<QuireResult, "code">) => void;
}

export class ReusedQuire implements AsyncDisposable {
  #child: ChildProcess | undefined;
  #last: Promise<unknown> = Promise.resolve();

  run(args: readonly string[], options: ReusedQuireOptions = {}): Promise<QuireResult> {
    const { input = "", folder = process.cwd(), environment = {}, isTerminal = false, onOutput } = options;
    const { hasScreen = false } = options;
    const result = this.#last.then(() =>
      this.#ask({ args, input, folder, environment, isTerminal, hasScreen }, onOutput),
    );
    this.#last = result.catch(() => {});
    return result;
  }

  /** Sends a signal to the running command. If the signal ends the process, the next command starts another one. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async close(): Promise<void> {
    const child = this.#child;
    if (child?.kill("SIGKILL")) await once(child, "exit");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #ask(commandLine: CommandLine, onOutput: ReusedQuireOptions["onOutput"]): Promise<QuireResult> {
    const child = this.#child ?? this.#start();
    const written = { stdout: "", stderr: "" };
    return new Promise((resolve, reject) => {
      const end = (code: number | string): void => {
        child.off("exit", onExit).off("message", onMessage);
        resolve({ code, ...written });
      };
      const onExit = (code: number | null, signal: string | null): void => {
        if (signal !== null && child.killed) end(signal);
        else
          reject(
            new Error(
              `the process ended with ${code ?? signal} during quire ${commandLine.args.join(" ")}: ${written.stderr}`,
            ),
          );
      };
      const onMessage = (message: LoopMessage): void => {
        if ("code" in message) return end(message.code);
        written[message.stream] += message.text;
        onOutput?.(written);
      };
      child.on("exit", onExit).on("message", onMessage).send(commandLine);
    });
  }

  #start(): ChildProcess {
    this.#child = fork(new URL("quire-loop.ts", import.meta.url), {
      env: quireEnvironment(),
      execArgv: [],
      serialization: "advanced",
    });
    return this.#child.once("exit", () => {
      this.#child = undefined;
    });
  }
}

/** Starts the child programs of a side. All of them end with the side's process. */
import { type ChildProcessByStdio, spawn } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { fileURLToPath } from "node:url";
import { fastClientFlags } from "../../src/base/heap/buffer-flags.ts";
import { WorkerProcess } from "../../src/tools/bench/workers/worker-process.ts";

export type Program = ChildProcessByStdio<Writable, Readable, null>;
type Functions<Calls> = { readonly [Name in keyof Calls]: (...parameters: never) => unknown };

const running = new Set<Program>();
const workers: { kill(): void }[] = [];
process.on("exit", () => {
  // Workers end first, because they would report the end of their servers as an error.
  for (const worker of workers) worker.kill();
  for (const program of running) signalProgram(program, "SIGKILL");
});

/**
 * Starts any program in a process group of its own, so that signals also reach its children. The caller must read or
 * discard its output.
 */
export function startProgram(command: string, args: readonly string[], environment: NodeJS.ProcessEnv = {}): Program {
  const program = spawn(command, args, {
    cwd: tmpdir(),
    env: { ...process.env, ...environment },
    stdio: ["pipe", "pipe", "inherit"],
    detached: true,
  });
  running.add(program);
  return program.once("exit", () => running.delete(program));
}

export function signalProgram({ pid }: Program, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch (thrown) {
    // The group may have ended before Node has reported it.
    if ((thrown as NodeJS.ErrnoException).code !== "ESRCH") throw thrown;
  }
}

/** Runs a program to its end, and returns its output. @throws Error if it fails */
export async function runProgram(
  command: string,
  args: readonly string[],
  environment?: NodeJS.ProcessEnv,
): Promise<string> {
  const program = startProgram(command, args, environment);
  let output = "";
  program.stdout.setEncoding("utf8").on("data", (text) => {
    output += text;
  });
  const code = await new Promise((resolve, reject) => program.once("close", resolve).once("error", reject));
  if (code !== 0) throw new Error(`${[command, ...args].join(" ")} failed with exit code ${code}\n${output}`);
  return output;
}

/** Returns a function that sends a line to the program, which answers with a line of JSON. */
export function lineAsker<Answer>(program: Program, name: string): (command: string) => Promise<Answer> {
  const answers = createInterface(program.stdout)[Symbol.asyncIterator]();
  return async (command) => {
    program.stdin.write(`${command}\n`);
    const answer = await answers.next();
    if (answer.done === true) throw new Error(`${name} has ended without an answer to "${command}"`);
    return JSON.parse(answer.value);
  };
}

/** Starts a module that calls `serveParent`. The name is its argument, and appears in profiles. */
export function startWorker<Calls extends Functions<Calls>>(
  module: URL,
  name: string,
  nodeArguments = fastClientFlags,
): WorkerProcess<Calls> {
  const worker = new WorkerProcess<Calls>({
    name,
    program: fileURLToPath(module),
    programArguments: [name],
    nodeArguments,
  });
  workers.push(worker);
  return worker;
}

/** Creates a folder inside the side's temporary folder, which is removed with the side. */
export const createFolder = (name: string): string => mkdtempSync(join(tmpdir(), `${name}-`));

/** Runs the command line in a process of its own. */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { withoutCloud } from "./without-cloud.ts";

/** The shipped program. `npm run coverage` runs its sources instead, because the chunks have no source maps. */
const PROGRAM = process.env["NODE_V8_COVERAGE"] ? "../../src/cli/program/quire.ts" : "../../dist/package/quire.js";
export const QUIRE = join(import.meta.dirname, PROGRAM);

/** Hides the profiles of the person who runs the tests, which may name a real cluster. The folder does not exist. */
export const NO_PROFILES = { XDG_CONFIG_HOME: join(import.meta.dirname, "no-profiles") };

/** The environment of this process, without settings and profiles of Quire and AWS. */
export const quireEnvironment = (): NodeJS.ProcessEnv => ({
  ...Object.fromEntries(
    Object.entries(withoutCloud({ ...process.env })).filter(([name]) => !name.startsWith("QUIRE_")),
  ),
  ...NO_PROFILES,
});

export interface QuireResult {
  /** Exit code, or the signal's name. */
  readonly code: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunQuireOptions {
  /** The main file of another release. */
  readonly program?: string;
  readonly input?: string | Buffer;
  readonly environment?: Readonly<Record<string, string>>;
  /** The working directory. Default: that of this process. */
  readonly folder?: string;
  /** The time after which the process is killed. `code` is then SIGKILL. Default: no limit. */
  readonly timeoutMs?: number;
  readonly onStart?: (child: ChildProcess) => void;
  /** Called with the process and its whole standard output up to now. */
  readonly onOutput?: (child: ChildProcess, stdout: string) => void;
}

export function runQuire(
  args: readonly string[],
  { program = QUIRE, input, environment = {}, folder, timeoutMs, onStart, onOutput }: RunQuireOptions = {},
): Promise<QuireResult> {
  const child = spawn(process.execPath, [program, ...args], {
    cwd: folder,
    env: { ...quireEnvironment(), ...environment },
    timeout: timeoutMs,
    killSignal: "SIGKILL",
  });
  onStart?.(child);
  const written = { stdout: "", stderr: "" };
  child.stdout.on("data", (chunk: Buffer) => {
    written.stdout += chunk.toString();
    onOutput?.(child, written.stdout);
  });
  child.stderr.on("data", (chunk: Buffer) => {
    written.stderr += chunk.toString();
  });
  // A command may end before it has read all of its input.
  child.stdin.on("error", () => {});
  if (input !== undefined) child.stdin.end(input);
  return new Promise((resolve) => {
    child.once("close", (code, signal) => resolve({ code: code ?? signal ?? "", ...written }));
  });
}

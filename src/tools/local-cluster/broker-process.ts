import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream, existsSync, mkdirSync, renameSync } from "node:fs";
import { dirname } from "node:path";
import { createInterface } from "node:readline";
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";
import { heapPlan } from "../../base/heap/heap-plan.ts";
import { machineFacts, plannedStart } from "../../base/heap/node-start.ts";
import { packageFile } from "../../base/package-file.ts";
import { systemClock } from "../../base/system-ports.ts";
import { parseBytes } from "../../base/text/parse-units.ts";

const MAIN = packageFile("dist/package/main.js");
/** If a broker does not start, the error message shows this many lines from the end of its output. */
const LAST_LINES_MAX = 10;
const STOP_TIMEOUT_MS = 15_000;

export interface BrokerProcessOptions {
  readonly nodeId: number;
  /** The `host:port` for clients. */
  readonly address: string;
  /** All flags of `quire server` for this broker. */
  readonly flags: readonly string[];
  /** The path of Node. Default: that of this process. */
  readonly node?: string | undefined;
  /** Arguments of Node itself. */
  readonly nodeArguments?: readonly string[];
  /** The number of brokers that share the memory of this machine. Default: 1. */
  readonly brokersOnMachine?: number;
  /** A command, such as `env`, that precedes the broker's command and runs it in the same process. */
  readonly launcher?: readonly string[];
  /** The main file of the command line, for example of another release. Default: that of this release. */
  readonly program?: string;
  /**
   * The file for the broker's output. The output of the previous run is kept in a second file with the ending
   * `.previous`.
   */
  readonly logFile: string;
  readonly onLine?: (line: string) => void;
  /** Called when the process ends unexpectedly. `how` is the exit code, the signal or an error message. */
  readonly onDeath?: (how: string) => void;
}

/** Returns the setting `memoryBytes` in the flags or the environment, or 0. The broker refuses an invalid value. */
function memoryBytesOf(flags: readonly string[]): number {
  const at = flags.lastIndexOf("--memory-bytes");
  return parseBytes((at < 0 ? process.env["QUIRE_MEMORY_BYTES"] : flags[at + 1]) ?? "0") ?? 0;
}

/** Starts and stops a broker as a child process, and saves its output. */
export class BrokerProcess {
  readonly nodeId: number;
  readonly address: string;
  readonly #options: BrokerProcessOptions;
  #child: ChildProcess | undefined;
  #ended: Promise<void> = Promise.resolve();
  #expectedToEnd = false;
  #lastLines: string[] = [];

  constructor(options: BrokerProcessOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.address = options.address;
  }

  get logFile(): string {
    return this.#options.logFile;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** 0 while the process is not running. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** The command with which a user starts this broker in a shell. */
  get commandLine(): string {
    return ["quire", "server", ...this.#options.flags].join(" ");
  }

  /**
   * Starts the broker. Resolves when the broker listens for clients.
   *
   * @param once further flags for this start only
   * @throws QuireError NOT_READY, with the last lines of output, if the broker ends before it listens
   */
  async start(once: readonly string[] = []): Promise<void> {
    assert(this.#child === undefined, `broker ${this.nodeId} is not running`);
    this.#expectedToEnd = false;
    this.#lastLines = [];
    const { launcher = [], node = process.execPath, nodeArguments = [], program: main = MAIN, flags } = this.#options;
    const plan = heapPlan({
      ...machineFacts(),
      brokers: this.#options.brokersOnMachine ?? 1,
      settingBytes: memoryBytesOf(flags),
    });
    const start = plannedStart(plan, { flags: nodeArguments, environment: process.env });
    const [program = node, ...args] = [...launcher, node, ...start.flags, main, "server", ...flags, ...once];
    const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe", "ipc"], env: start.environment });
    this.#child = child;
    this.#collectOutput(child);
    const ready = new Promise<boolean>((resolve) => {
      child.once("message", () => resolve(true));
      child.once("exit", () => resolve(false));
      child.once("error", () => resolve(false));
    });
    this.#ended = this.#untilGone(child);
    if (await ready) return;
    this.#expectedToEnd = true;
    await this.#ended;
    const output = this.#lastLines.map((line) => line.replace(/^quire: /, ""));
    throw new QuireError("NOT_READY", `broker ${this.nodeId} did not start:\n${output.join("\n")}`);
  }

  /** Sends a signal. The end of the process after SIGKILL counts as expected, so `onDeath` is not called. */
  signal(signal: NodeJS.Signals): void {
    if (signal === "SIGKILL") this.#expectedToEnd = true;
    this.#child?.kill(signal);
  }

  gone(): Promise<void> {
    return this.#ended;
  }

  /**
   * Stops the broker cleanly, or kills the process if that takes too long. Returns whether the process ended without
   * being killed.
   */
  async stop(): Promise<boolean> {
    const child = this.#child;
    if (child === undefined) return true;
    this.#expectedToEnd = true;
    let isClean = true;
    const timer = systemClock.after(STOP_TIMEOUT_MS, () => {
      isClean = false;
      child.kill("SIGKILL");
    });
    // The broker stops when the channel to this process closes. A stop signal could end the broker immediately: the
    // Ctrl-C of a terminal also reaches the broker, and the stop signal would then be the second one. SIGCONT only
    // resumes a suspended broker, which could not stop otherwise. Windows does not have this signal.
    if (child.connected) child.disconnect();
    if (process.platform !== "win32") child.kill("SIGCONT");
    await this.#ended;
    timer.cancel();
    return isClean;
  }

  /**
   * Waits until the process has ended and all its output is read. Then marks the broker as not running, and calls
   * `onDeath` if the end was unexpected.
   */
  async #untilGone(child: ChildProcess): Promise<void> {
    // The event "close" of the process is not used, because Node does not emit it after this process has closed the
    // channel.
    const outputEnds = [child.stdout, child.stderr].map((stream) =>
      stream === null ? undefined : once(stream, "close"),
    );
    const how = await new Promise<string>((resolve) => {
      child.once("exit", (code, signal) => resolve(signal ?? `exit code ${code}`));
      child.once("error", (error) => resolve(error.message));
    });
    await Promise.all(outputEnds);
    this.#child = undefined;
    if (!this.#expectedToEnd) this.#options.onDeath?.(how);
  }

  #collectOutput(child: ChildProcess): void {
    const { logFile, onLine } = this.#options;
    // This creates the folder of `quire dev`, which also holds the data folders.
    mkdirSync(dirname(logFile), { recursive: true, mode: 0o700 });
    if (existsSync(logFile)) renameSync(logFile, `${logFile}.previous`);
    const file = createWriteStream(logFile);
    let open = 0;
    for (const stream of [child.stdout, child.stderr]) {
      if (stream === null) continue;
      open += 1;
      stream.once("close", () => {
        open -= 1;
        if (open === 0) file.end();
      });
      createInterface({ input: stream }).on("line", (line) => {
        file.write(`${line}\n`);
        this.#lastLines = [...this.#lastLines, line].slice(-LAST_LINES_MAX);
        onLine?.(line);
      });
    }
  }
}

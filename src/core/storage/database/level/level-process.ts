import { type ChildProcess, fork } from "node:child_process";
import type { Socket } from "node:net";
import { packageFile } from "../../../../base/package-file.ts";
import type { Timer } from "../../../../base/ports.ts";
import { systemClock } from "../../../../base/system-ports.ts";
import type { LevelCalls } from "./level-calls.ts";
import type { LevelAnswer, LevelRequest } from "./level-program.ts";

/** The program has almost no objects that last, so it needs neither a large young generation nor helper threads. */
const NODE_ARGUMENTS = ["--max-semi-space-size=1", "--v8-pool-size=1"];
/** How much of the program's last output an error contains. A failed assertion prints one line. */
const OUTPUT_CHARACTERS_MAX = 300;
/** A process without a database is kept for this long, because starting one takes about 50 ms. */
const IDLE_MS = 5_000;
/** The id of the wait for the program's first message. */
const READY = 0;

/** An error of LevelDB, with the `code` that classic-level gives it, or with `ENDED`. */
export class LevelError extends Error {
  /** The code of all calls after the process has ended. */
  static readonly ENDED = "ENDED";
  readonly code: unknown;

  constructor(code: unknown, message: string) {
    super(message);
    this.code = code;
  }
}

function environment(): NodeJS.ProcessEnv {
  return {
    ...process.env,
    UV_THREADPOOL_SIZE: "4",
    // Loading certificates can take longer than the rest of Node's start.
    NODE_EXTRA_CA_CERTS: undefined,
    // The broker's options size its own heap, and may load agents. Yarn's Plug'n'Play needs them to find packages.
    NODE_OPTIONS: process.versions["pnp"] === undefined ? undefined : process.env["NODE_OPTIONS"],
  };
}

interface Pending {
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

/**
 * A child process that runs LevelDB for one database.
 *
 * LevelDB maps its tables into memory, uses their blocks without verifying the checksums, and has its assertions
 * compiled in; classic-level has no option for any of these. A flipped bit, a cut file or an unreadable sector
 * therefore ends its process with a signal. No check beforehand can prevent that, because a compaction reads any table
 * at any time. A worker thread would not help, because a signal ends all threads.
 */
export class LevelProcess {
  /** The processes without a database, and the timers that end them. */
  static readonly #idle = new Map<LevelProcess, Timer>();
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, Pending>();
  #lastId = READY;
  #output = "";
  #end: Error | undefined;
  /** Called when the process has ended, before its unanswered calls fail. */
  onEnded: ((why: Error) => void) | undefined;

  /** Returns an idle or new process. */
  static async take(): Promise<LevelProcess> {
    for (const [idle, timer] of LevelProcess.#idle) {
      LevelProcess.#idle.delete(idle);
      timer.cancel();
      if (idle.#end === undefined) return idle;
    }
    return LevelProcess.start();
  }

  /** @throws Error if no process can be started */
  static async start(): Promise<LevelProcess> {
    const started = new LevelProcess();
    await started.#answerTo(READY).catch((cause: Error) => {
      throw new Error(`cannot start a process for the database: ${cause.message}`, { cause });
    });
    return started;
  }

  private constructor() {
    this.#child = fork(packageFile("dist/package/level-program.js"), [], {
      execArgv: NODE_ARGUMENTS,
      env: environment(),
      serialization: "advanced",
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    this.#child.stderr?.on("data", (text: Buffer) => {
      this.#output = `${this.#output}${text}`.slice(-OUTPUT_CHARACTERS_MAX);
    });
    this.#child.on("message", (answer: LevelAnswer) => this.#settle(answer));
    this.#child.on("error", (error) => {
      // If the process did start, a send has failed, and the reason for its end follows.
      if (this.#child.pid === undefined) this.#ended(error.message);
    });
    this.#child.once("close", (code, signal) => {
      const output = this.#output.trim().replaceAll(/\s+/g, " ");
      this.#ended(`LevelDB ended with ${signal ?? `exit code ${code}`}${output && `: ${output}`}`);
    });
  }

  /** @throws LevelError */
  call<Name extends keyof LevelCalls>(
    name: Name,
    ...parameters: Parameters<LevelCalls[Name]>
  ): Promise<Awaited<ReturnType<LevelCalls[Name]>>> {
    if (this.#end !== undefined) return Promise.reject(this.#end);
    this.#lastId += 1;
    this.#child.send({ id: this.#lastId, name, parameters } satisfies LevelRequest);
    return this.#answerTo(this.#lastId);
  }

  /** Offers the process to the next `take`. Its database must be closed. */
  release(): void {
    const timer = systemClock.after(IDLE_MS, () => {
      LevelProcess.#idle.delete(this);
      this.kill();
    });
    LevelProcess.#idle.set(this, timer);
  }

  /** Unanswered calls fail when the process has ended. */
  kill(): void {
    this.#child.kill("SIGKILL");
  }

  /** Continues the process if it was stopped together with the broker, and only the broker was continued. */
  resume(): void {
    if (process.platform !== "win32") this.#child.kill("SIGCONT");
  }

  #answerTo<Result>(id: number): Promise<Result> {
    if (this.#pending.size === 0) this.#keepAlive("ref");
    return new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
  }

  #settle(answer: LevelAnswer): void {
    const id = answer.kind === "ready" ? READY : answer.id;
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (this.#pending.size === 0) this.#keepAlive("unref");
    if (answer.kind === "error") pending?.reject(new LevelError(answer.code, answer.message));
    else pending?.resolve((answer.kind === "result" ? answer.result : undefined) as never);
  }

  /** Only an unanswered call keeps this process from ending. */
  #keepAlive(change: "ref" | "unref"): void {
    this.#child[change]();
    this.#child.channel?.[change]();
    (this.#child.stderr as Socket | undefined)?.[change]();
  }

  #ended(why: string): void {
    if (this.#end !== undefined) return;
    this.#end = new LevelError(LevelError.ENDED, why);
    this.onEnded?.(this.#end);
    for (const { reject } of this.#pending.values()) reject(this.#end);
    this.#pending.clear();
  }
}

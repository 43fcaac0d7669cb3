import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { announcePhase } from "../../../src/cli/bench/probes/announce-phase.js";

export const JOB_BYTES = 100;

/** What a sender or worker process is told once, as its argument. */
export interface JobPlan {
  readonly role: "sender" | "worker";
  readonly addresses: readonly string[];
  /** For the peers, the folder with their client libraries. */
  readonly libraries?: string;
  readonly topic?: string;
  readonly keys?: number;
  readonly delayMs?: readonly [min: number, max: number];
  readonly workers?: number;
  readonly concurrency?: number;
  readonly leaseMs?: number;
  /** The handler never ends for these jobs. */
  readonly keeps?: "all" | "every second";
}

/** A worker's answer: the jobs that it has got in all, and the latencies since its last answer. */
export interface JobCounts {
  readonly jobs: number;
  readonly repeats?: number;
  readonly latenciesMs?: readonly number[];
}

/** The clock that all processes of a machine share. */
export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** A sender or a worker in a process of its own. A sender gets the number of jobs that it may have sent in all; a worker gets questions. */
export class JobProcess implements AsyncDisposable {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  static async start(program: URL | string, plan: JobPlan): Promise<JobProcess> {
    const child = fork(program, [JSON.stringify(plan)], { execArgv: ["--initial-old-space-size=96"], stdio: ["ignore", "ignore", "inherit", "ipc"] });
    const started = new JobProcess(child);
    await started.#answer();
    return started;
  }

  get hasFailed(): boolean {
    return this.#child.exitCode !== null;
  }

  allow(jobs: number): void {
    this.#child.send(jobs);
  }

  /** Makes a sender of Quire send this many jobs a second, until the next call to `allow`. */
  pace(rate: number): void {
    this.#child.send({ rate });
  }

  /** Makes a worker forget its latencies. Sending those of a warm-up would block it for long enough to spoil the next ones. */
  async reset(): Promise<void> {
    this.#child.send("reset");
    await this.#answer();
  }

  counts(): Promise<JobCounts> {
    this.#child.send("counts");
    return this.#answer();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }

  #answer(): Promise<JobCounts> {
    return new Promise((resolve, reject) => {
      const ended = (): void => reject(new Error("a sender or worker has ended"));
      this.#child.once("exit", ended).once("message", (counts: JobCounts) => {
        this.#child.off("exit", ended);
        resolve(counts);
      });
    });
  }
}

export interface Times {
  readonly warmUpMs: number;
  readonly durationMs: number;
}

export interface JobPair {
  readonly worker: JobProcess;
  readonly sender: JobProcess;
}

/** Runs a sender and a worker at full speed, and returns their jobs per second. The sender stays at most `backlog` jobs ahead. */
export async function atFullSpeed({ worker, sender }: JobPair, backlog: number, forMs: number): Promise<number> {
  const { jobs: before } = await worker.counts();
  for (const startMs = nowMs(); ; await sleep(50)) {
    const { jobs } = await worker.counts();
    sender.allow(jobs + backlog);
    if (nowMs() >= startMs + forMs) return ((jobs - before) * 1_000) / (nowMs() - startMs);
  }
}

/** Starts a sender and a worker, and returns their jobs per second after a warm-up. */
export async function peakRate(program: URL | string, plan: Omit<JobPlan, "role">, backlog: number, { warmUpMs, durationMs }: Times): Promise<number> {
  await using worker = await JobProcess.start(program, { ...plan, role: "worker" });
  await using sender = await JobProcess.start(program, { ...plan, role: "sender" });
  await atFullSpeed({ worker, sender }, backlog, warmUpMs);
  return await announcePhase("measured", () => atFullSpeed({ worker, sender }, backlog, durationMs));
}

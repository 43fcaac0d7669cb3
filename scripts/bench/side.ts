import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fastClientFlags } from "../../src/base/heap/buffer-flags.ts";
import { WorkerProcess } from "../../src/tools/bench/workers/worker-process.ts";
import type { Figures, Peer, Setup } from "./scenario.ts";

/** What one side of a comparison runs. */
export interface SidePlan {
  /** The title of its column. */
  readonly name: string;
  readonly scenario: string;
  /** Undefined for Quire. */
  readonly peer: Peer | undefined;
  readonly setup: Setup;
}

export interface SideCalls {
  start(plan: SidePlan): Promise<void>;
  turn(part: string): Promise<Figures>;
  exit(): never;
}

const PROGRAM = join(import.meta.dirname, "side-program.ts");

/**
 * Runs a load in a process and a temporary folder of its own, so that sides share no heap and no compiled code, and
 * leave nothing behind.
 */
export class Side implements AsyncDisposable {
  readonly #plan: SidePlan;
  readonly #folder = mkdtempSync(join(tmpdir(), "quire-side-"));
  readonly #process: WorkerProcess<SideCalls>;

  /** @param environment further variables for all processes of the side */
  constructor(plan: SidePlan, environment: Readonly<Record<string, string>> = {}) {
    this.#plan = plan;
    this.#process = new WorkerProcess({
      name: plan.name,
      program: PROGRAM,
      nodeArguments: fastClientFlags,
      environment: { ...environment, TMPDIR: this.#folder },
    });
  }

  /** Resolves after the warm-up. */
  start(): Promise<void> {
    return this.#process.call("start", this.#plan);
  }

  /** @throws Error if the main figure is unknown, which means that the load does not work */
  async turn(part = ""): Promise<Figures> {
    const figures = await this.#process.call("turn", part);
    const [label, value = Number.NaN] = Object.entries(figures)[0] ?? [];
    if (!Number.isFinite(value)) throw new Error(`${this.#plan.name} has measured ${value} for "${label}"`);
    return figures;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // The call fails when the process has ended.
    await this.#process.call("exit").catch(() => {});
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

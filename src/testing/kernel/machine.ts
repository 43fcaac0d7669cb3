import { SimProcess } from "./sim-process.ts";
import type { Timeline } from "./timeline.ts";

/** The time of day at the start of every run, by an exact clock: 14 November 2023. */
export const EPOCH_MS = 1_700_000_000_000;

export interface MachineOptions {
  readonly world: Timeline;
  readonly name: string;
}

/** A computer with its clocks and processes. Its disk registers for power losses. */
export class Machine {
  readonly world: Timeline;
  readonly name: string;
  /** Changes with each start of the operating system. */
  bootId: string;
  readonly #processes = new Set<SimProcess>();
  readonly #powerLossListeners: (() => void)[] = [];
  #pids = 0;
  #rate = 1;
  /** When the clocks were last set; the next three fields are as of then. */
  #setAtMs = 0;
  #monotonicMs: number;
  #wallMs: number;

  constructor({ world, name }: MachineOptions) {
    this.world = world;
    this.name = name;
    const random = world.random(`machine ${name}`);
    this.bootId = random.uuid();
    this.#setAtMs = world.nowMs;
    this.#monotonicMs = random.between(1, 1e6);
    this.#wallMs = EPOCH_MS + world.nowMs + random.between(-50, 50);
  }

  /** The live processes. */
  get processes(): readonly SimProcess[] {
    return [...this.#processes];
  }

  start(): SimProcess {
    this.#pids += 1;
    const process = new SimProcess({ world: this.world, machine: this, pid: this.#pids });
    this.#processes.add(process);
    process.onDeath(() => this.#processes.delete(process));
    return process;
  }

  /** The monotonic clock in milliseconds. */
  monotonicMs(): number {
    return this.#monotonicMs + (this.world.nowMs - this.#setAtMs) * this.#rate;
  }

  /** The wall clock, in milliseconds since 1970. */
  wallMs(): number {
    return this.#wallMs + (this.world.nowMs - this.#setAtMs) * this.#rate;
  }

  /** Milliseconds of this machine's clocks per millisecond of simulated time. */
  get rate(): number {
    return this.#rate;
  }

  /**
   * Makes the clocks run faster or slower from now on; `rate` is above 0. No pending timer fires early by this
   * machine's clock.
   */
  setRate(rate: number): void {
    [this.#monotonicMs, this.#wallMs, this.#setAtMs] = [this.monotonicMs(), this.wallMs(), this.world.nowMs];
    this.#rate = rate;
    this.world.note(this.name, `clocks run at ${rate.toFixed(3)} of their normal rate`);
  }

  /** Sets the wall clock forward or, with a negative value, back. */
  adjustWallClock(byMs: number): void {
    this.#wallMs += byMs;
    this.world.note(this.name, `wall clock jumps by ${Math.round(byMs)} ms`);
  }

  /** Listeners are called after all processes of the machine have died. */
  onPowerLoss(listener: () => void): void {
    this.#powerLossListeners.push(listener);
  }

  losePower(): void {
    this.world.note(this.name, "loses power");
    for (const process of this.#processes) process.die("power");
    for (const listener of this.#powerLossListeners) listener();
    this.bootId = this.world.random(`machine ${this.name}`).uuid();
  }
}

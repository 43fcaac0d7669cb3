import type { Clock, Random } from "../../base/ports.ts";
import type { Actor } from "./event-queue.ts";
import type { Machine } from "./machine.ts";
import { ProcessClock } from "./process-clock.ts";
import type { RandomStream } from "./random-stream.ts";
import type { Timeline } from "./timeline.ts";

/** `power`: its whole machine lost power. */
export type DeathCause = "kill" | "power";

/**
 * A simulated process and the ports that end with it. Its code cannot be interrupted: after its death the code may go
 * on until it next waits, but no event reaches it any more, and nothing that it does has an effect.
 */
export class SimProcess implements Actor {
  readonly world: Timeline;
  readonly machine: Machine;
  readonly pid: number;
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The operating system's side of the process. It receives events also while the process is paused or dead; errors
   * count as errors of the process.
   */
  readonly kernel: Actor;
  /** A simulated process needs nothing that keeps it running. */
  readonly hold = (): (() => void) => () => undefined;
  /** Receives errors that nobody caught, which would end a real process. By default the run fails. */
  onUncaught: (error: unknown) => void;
  readonly #simRandom: RandomStream;
  readonly #deathListeners: ((cause: DeathCause) => void)[] = [];
  /** Events that arrived during a pause. */
  #held: (() => void)[] = [];
  #isAlive = true;
  #isPaused = false;
  #isCatchingUp = false;
  #effectsLeft = Number.POSITIVE_INFINITY;

  constructor({ world, machine, pid }: { world: Timeline; machine: Machine; pid: number }) {
    this.world = world;
    this.machine = machine;
    this.pid = pid;
    this.name = machine.name;
    this.#simRandom = world.random(`process ${machine.name} ${pid}`);
    this.random = world.random(`process ${machine.name} ${pid} code`);
    this.clock = new ProcessClock(this, this.#simRandom);
    this.kernel = { name: this.name, deliver: (run) => run(), handleUncaught: (error) => this.handleUncaught(error) };
    this.onUncaught = (error) => world.fail(error);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /**
   * Runs an event of the process: now, or after its pause, in the order of these calls. Ignores it if the process is
   * dead.
   */
  deliver(run: () => void): void {
    if (!this.#isAlive) return;
    if (this.#isPaused || this.#held.length > 0) this.#held.push(run);
    else run();
  }

  handleUncaught(error: unknown): void {
    if (this.#isAlive) this.onUncaught(error);
  }

  /**
   * Carries out something that has an effect outside the process, such as a write or a message. `dieAtEffect` counts
   * these.
   */
  performEffect(run: () => void): void {
    if (!this.#isAlive) return;
    this.#effectsLeft -= 1;
    if (this.#effectsLeft > 0) return run();
    // The process may die before the call or during it. During it, all of the effect, a part or nothing may happen.
    if (this.#simRandom.oneIn(2)) run();
    return this.die("kill");
  }

  /** Kills the process just before or during its `count`-th effect from now; 1 is the next one. */
  dieAtEffect(count: number): void {
    this.#effectsLeft = count;
  }

  /**
   * Like SIGSTOP: no event reaches the process until `resume`. Disk calls and messages that it has started continue.
   */
  pause(): void {
    if (!this.#isAlive || this.#isPaused) return;
    this.#isPaused = true;
    this.world.note(this.name, "pauses");
  }

  resume(): void {
    if (!this.#isAlive || !this.#isPaused) return;
    this.#isPaused = false;
    this.world.note(this.name, "resumes");
    this.#catchUp();
  }

  /** Listeners are called once, in the order of registration. */
  onDeath(listener: (cause: DeathCause) => void): void {
    this.#deathListeners.push(listener);
  }

  die(cause: DeathCause = "kill"): void {
    if (!this.#isAlive) return;
    this.#isAlive = false;
    this.#held = [];
    this.world.note(this.name, `dies: ${cause}`);
    for (const listener of this.#deathListeners) listener(cause);
  }

  /** Runs the held events one by one, each as an event of its own, before any newer event. */
  #catchUp(): void {
    if (this.#isCatchingUp || this.#held.length === 0) return;
    this.#isCatchingUp = true;
    this.world.after(0, "resumed", () => this.#runHeld(), this.kernel);
  }

  #runHeld(): void {
    this.#isCatchingUp = false;
    if (!this.#isAlive || this.#isPaused) return;
    const run = this.#held[0];
    try {
      run?.();
    } finally {
      this.#held.shift();
      this.#catchUp();
    }
  }
}

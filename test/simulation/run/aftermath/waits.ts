import type { World } from "../../kernel/world.ts";

/** Runs the simulation in steps while tasks wait for their conditions. Several tasks may wait at the same time. */
export class Waits {
  readonly #world: World;
  readonly #stepMs: number;
  #step: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  constructor(world: World, stepMs: number) {
    this.#world = world;
    this.#stepMs = stepMs;
  }

  /** Returns false if the time is up before `condition` holds. */
  async until(condition: () => boolean, withinMs: number): Promise<boolean> {
    const endMs = this.#world.nowMs + withinMs;
    while (!condition()) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (this.#world.nowMs >= endMs) return false;
      this.#step ??= this.#runStep();
      await this.#step;
    }
    return true;
  }

  /** Like `Promise.all`, but a failure ends all waits, and is thrown when the simulation stands still. */
  async all(tasks: readonly Promise<unknown>[]): Promise<void> {
    await Promise.all(tasks.map((task) => task.catch((error: unknown) => this.#fail(error))));
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
  }

  async #runStep(): Promise<void> {
    try {
      await this.#world.run(this.#world.nowMs + this.#stepMs);
    } catch (error) {
      this.#fail(error);
      throw error;
    } finally {
      this.#step = undefined;
    }
  }
}

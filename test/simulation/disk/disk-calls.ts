import type { Call, Done } from "../../../src/testing/disk/image-files.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";
import type { SimDisk } from "./sim-disk.ts";

/**
 * The calls of one process to a disk. Each call takes effect at the end of its duration and is then answered, if the
 * process is still alive.
 */
export class DiskCalls {
  readonly #process: SimProcess;
  readonly #disk: SimDisk;
  readonly #underWay = new Set<Pick<Call<unknown>, "effect" | "partly">>();

  constructor(process: SimProcess, disk: SimDisk) {
    this.#process = process;
    this.#disk = disk;
    process.onDeath(() => this.#abandon());
  }

  carryOut<T>(call: Call<T>, done: Done<T>): void {
    const { world, kernel } = this.#process;
    this.#process.performEffect(() => {
      this.#underWay.add(call);
      world.trace.detail(world.trace.hashOf(call.path), call.bytes, call.checksum?.() ?? 0);
      this.#disk.noteCall(this.#process, call.operation);
      const delayMs = this.#disk.speed.delayMs(call.operation, call.bytes, world.nowMs);
      world.after(delayMs, call.operation, () => this.#complete(call, done), kernel);
    });
  }

  #complete<T>(call: Call<T>, done: Done<T>): void {
    if (!this.#underWay.delete(call)) return;
    this.#process.deliver(this.#disk.answerTo(call, done));
  }

  /** Ends the calls of a dead process: each takes effect as a whole, in part, or not at all. */
  #abandon(): void {
    const { random } = this.#disk;
    for (const { effect, partly } of this.#underWay) {
      const fate = random.below(3);
      try {
        if (fate === 1) effect();
        else if (fate === 2) partly?.((bound) => random.below(bound));
      } catch {
        // The error that the dead process would have got.
      }
    }
    this.#underWay.clear();
  }
}

import type { Clock } from "../../../base/ports.js";

/** A long computation that yields after short steps, so that `runSliced` can let other work run in between. */
export type Sliced<T> = Generator<void, T, void>;

/** The time after which a computation lets other work run. */
const SLICE_MS = 4;

export async function runSliced<T>(clock: Clock, sliced: Sliced<T>): Promise<T> {
  let untilMs = clock.monotonicMs() + SLICE_MS;
  for (;;) {
    const step = sliced.next();
    if (step.done === true) return step.value;
    if (clock.monotonicMs() < untilMs) continue;
    await new Promise<void>((resolve) => clock.soon(resolve));
    untilMs = clock.monotonicMs() + SLICE_MS;
  }
}

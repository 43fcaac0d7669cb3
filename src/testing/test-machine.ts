import type { Calendar, Clock, Timer } from "../base/ports.ts";
import { Machine } from "./kernel/machine.ts";
import type { SimProcess } from "./kernel/sim-process.ts";
import type { TestTimeline } from "./test-timeline.ts";

/** The machine of a broker or client in a test cluster. Its wall clock shows the date of the cluster's calendar. */
export class TestMachine extends Machine {
  /**
   * The number of timers that code on this machine has started with `after`, and that have neither fired nor been
   * cancelled.
   */
  waits = 0;
  readonly #timeline: TestTimeline;

  constructor(timeline: TestTimeline, name: string) {
    super({ world: timeline, name });
    this.#timeline = timeline;
  }

  override wallMs(): number {
    return this.#timeline.dateMs;
  }

  /** Returns the clock port for a process of this machine. */
  clockOf(process: SimProcess): Clock {
    const { clock } = process;
    return {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, run) => this.#countedTimer(clock, delayMs, run),
      every: (periodMs, run) => clock.every(periodMs, run),
      soon: (run) => clock.soon(run),
      calendar: this.#calendarOf(process),
    };
  }

  #countedTimer(clock: Clock, delayMs: number, run: () => void): Timer {
    let isPending = true;
    const cancel = (): void => {
      if (isPending) this.waits -= 1;
      isPending = false;
      timer.cancel();
    };
    const timer = clock.after(delayMs, () => {
      cancel();
      run();
    });
    this.waits += 1;
    return { cancel };
  }

  #calendarOf(process: SimProcess): Calendar {
    const timeline = this.#timeline;
    const alarms = new WeakMap<() => void, Timer>();
    return {
      after: (delayMs, run) => timeline.atDate(timeline.dateMs + Math.ceil(delayMs), run, process),
      atStops: (run) => timeline.atStops(run, process),
      wakeAt(dateMs, wake) {
        alarms.get(wake)?.cancel();
        if (dateMs > timeline.dateMs && Number.isFinite(dateMs))
          alarms.set(wake, timeline.atDate(dateMs, wake, process));
      },
    };
  }
}

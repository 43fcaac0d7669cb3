/** Implements the ports `Clock`, `Random` and `ProcessUsage` (`ports.ts`) with functions of Node. */
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { monitorEventLoopDelay, performance as nodePerformance } from "node:perf_hooks";
import type { Clock, EventLoopWatch, ProcessUsage, Random, Timer } from "./ports.ts";

/** Measures garbage collections and the delay of the event loop. */
export { constants as performanceConstants, monitorEventLoopDelay, PerformanceObserver } from "node:perf_hooks";

export const systemClock: Clock = {
  wallMs: () => Date.now(),
  // The global `performance` is a getter, which V8 calls each time.
  monotonicMs: () => nodePerformance.now(),
  idleMs: () => nodePerformance.nodeTiming.idleTime,
  after(delayMs, run): Timer {
    const handle = setTimeout(run, delayMs);
    handle.unref();
    return { cancel: () => clearTimeout(handle) };
  },
  every(periodMs, run): Timer {
    const handle = setInterval(run, periodMs);
    handle.unref();
    return { cancel: () => clearInterval(handle) };
  },
  soon: (run) => {
    setImmediate(run);
  },
};

export const systemRandom: Random = {
  below: (bound) => randomInt(bound),
  uuid: () => randomUUID(),
};

/**
 * Returns bytes from the cryptographic generator, for tokens and salts. This is not part of `Random`, whose values a
 * seed may determine.
 */
export const secretBytes = (count: number): Buffer => randomBytes(count);

/** Returns the host name and the id of this process, for example `worker-7 pid 4711`. */
export const processName = (): string => `${hostname()} pid ${process.pid}`;

/**
 * The period of the timer that measures the delay. A shorter period would be more exact, but would wake an idle broker
 * more often.
 */
const RESOLUTION_MS = 100;
const NS_PER_MS = 1e6;

/** Reads the usage of this process from Node. */
export const systemUsage: ProcessUsage = {
  memoryBytes: () => process.memoryUsage.rss(),
  processorMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  watchEventLoop(): EventLoopWatch {
    const histogram = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
    histogram.enable();
    return {
      takeDelayMs: () => {
        // The histogram contains the time between two timer events, which includes the timer's period.
        const delayMs = histogram.count === 0 ? 0 : histogram.percentile(99) / NS_PER_MS - RESOLUTION_MS;
        histogram.reset();
        return Math.max(0, delayMs);
      },
      stop: () => void histogram.disable(),
    };
  },
};

const [startSeconds, startNanoseconds] = process.hrtime();
const MACHINE_OFFSET_MS = startSeconds * 1e3 + startNanoseconds / 1e6 - performance.now();

/**
 * Returns a monotonic time in milliseconds that has the same zero in all processes of this machine, so that times from
 * different processes can be compared.
 */
export const machineMonotonicMs = (): number => performance.now() + MACHINE_OFFSET_MS;

/** Keeps the process alive until the returned function is called. Timers of `systemClock` do not keep it alive. */
export function holdProcess(): () => void {
  const handle = setInterval(() => {}, 2 ** 30);
  return () => clearInterval(handle);
}

/**
 * Gives the process of a broker the heap that its memory allows.
 *
 * V8 reads the sizes of the heap only at its start. A parent that starts a broker passes them as flags. Any other
 * broker replaces its process with `execve`, which keeps the process id, the signals and the exit code; a child process
 * or a worker thread would not. Windows has no `execve`, so a start script there asks for `missingNodeOptions` first.
 * Otherwise Node's own sizes remain, which also follow the machine or container. The growth of the heap can be set at
 * any time.
 */
import { statSync } from "node:fs";
import v8 from "node:v8";
import { BUFFER_POOL_BYTES } from "../../base/heap/buffer-flags.ts";
import { growthPercent, type HeapPlan, heapPlan } from "../../base/heap/heap-plan.ts";
import { heapFlagsOf, machineFacts, NO_PRETENURING, type NodeStart, plannedStart } from "../../base/heap/node-start.ts";
import { YoungGrowth } from "../../base/heap/young-growth.ts";
import { MIB } from "../../base/limits.ts";
import type { Logger } from "../../base/ports.ts";
import { PerformanceObserver, performanceConstants } from "../../base/system-ports.ts";
import { measureMachine } from "../../node/machine-size.ts";
import type { Config } from "../../server/config/settings.ts";

/** The live objects of a broker that has just started. */
const LIVE_MIB_AT_START = 32;

/** The start of a JSON string that names an open file of this process. */
const DESCRIPTOR_PATH = /"\/(dev\/stdin|dev\/fd\/|proc\/self\/fd\/)/;

const ownStart = (): NodeStart => ({ flags: process.execArgv, environment: process.env });

const planOf = ({ processes, memoryBytes, cache, produce, tiering }: Config): HeapPlan =>
  heapPlan({
    ...machineFacts(),
    cores: measureMachine().cores,
    brokers: processes,
    settingBytes: memoryBytes,
    cacheBytes: cache.bytesMax + produce.inflightBytesMax + (tiering.store === "" ? 0 : tiering.cacheBytes),
  });

/** Returns how Node must be started for a broker with these settings. */
export const brokerStart = (config: Config): NodeStart => plannedStart(planOf(config), ownStart());

/** Node's permission model may refuse `execve`. */
const canRestart = (): boolean => process.platform !== "win32" && process.permission === undefined;

/**
 * Returns the flags to add to `NODE_OPTIONS` if `quire server` cannot restart itself. `NODE_OPTIONS` takes only the
 * maximum sizes and the number of V8's threads.
 */
export const missingNodeOptions = (config: Config): string[] =>
  canRestart() || config.processes > 1
    ? []
    : plannedStart(planOf(config), { flags: [], environment: process.env }).flags.filter((flag) =>
        /^--(max-|v8-pool-size)/.test(flag),
      );

/** Starts this command again in the same process, if it lacks flags and nothing is lost by that. Otherwise returns. */
export function restartWithHeapFlags(config: Config, settingsFile: string | undefined): void {
  if (!canRestart()) return;
  // The channel to a parent and other inherited descriptors would be closed, and a pipe can be read only once.
  if (process.send !== undefined || DESCRIPTOR_PATH.test(JSON.stringify([config, settingsFile]))) return;
  if (settingsFile !== undefined && !statSync(settingsFile).isFile()) return;
  // A debugger would lose its session.
  if (process.execArgv.some((flag) => flag.startsWith("--inspect"))) return;
  const { flags, environment } = brokerStart(config);
  if (flags.length === process.execArgv.length && process.env["UV_THREADPOOL_SIZE"] !== undefined) return;
  process.execve?.(process.execPath, [process.argv0, ...flags, ...process.argv.slice(1)], environment);
}

/** Sets what V8 accepts while it runs, and logs the sizes that are in force. */
export function fitHeap(config: Config, logger: Logger): void {
  const { memoryMib, oldSpaceMibMax } = planOf(config);
  const flags = heapFlagsOf(ownStart());
  const heapMibMax = Math.round(v8.getHeapStatistics().heap_size_limit / MIB);
  if (!flags.some((flag) => flag.includes("pretenuring"))) v8.setFlagsFromString(NO_PRETENURING);
  if (!flags.some((flag) => flag.includes("heap-growing"))) steerGrowth(Math.min(oldSpaceMibMax, heapMibMax));
  if (!flags.some((flag) => flag.includes("growth-factor"))) steerYoungGrowth();
  Buffer.poolSize = BUFFER_POOL_BYTES;
  // These flags would replace the limits of threads that start later, such as the console's.
  for (const size of ["max-semi", "initial-old", "max-old"]) v8.setFlagsFromString(`--${size}-space-size=0`);
  const nodeFlags = flags.length === 0 ? "none, so Node chose the limit" : flags.join(" ");
  const threads = Number(process.env["UV_THREADPOOL_SIZE"] ?? 4);
  logger.info({ memoryMib, heapMibMax, nodeFlags, threads }, "sized the heap");
}

/** V8 reads the percentage at the end of each collection of the whole heap, so each one prepares the next. */
function steerGrowth(oldSpaceMibMax: number): void {
  const allow = (liveMib: number): void =>
    v8.setFlagsFromString(`--heap-growing-percent=${growthPercent({ liveMib, oldSpaceMibMax })}`);
  allow(LIVE_MIB_AT_START);
  afterCollections(performanceConstants.NODE_PERFORMANCE_GC_MAJOR, () =>
    allow(v8.getHeapStatistics().used_heap_size / MIB),
  );
}

function steerYoungGrowth(): void {
  const growth = new YoungGrowth();
  // It is set after each collection, because the start of a thread resets a factor below 2.
  const allow = (): void => v8.setFlagsFromString(`--semi-space-growth-factor=${growth.factor}`);
  allow();
  afterCollections(performanceConstants.NODE_PERFORMANCE_GC_MINOR, (startsMs) => {
    for (const startMs of startsMs) growth.collected(startMs);
    allow();
  });
}

/** Calls `run` soon after one or more garbage collections of a kind. */
function afterCollections(kind: number, run: (startsMs: readonly number[]) => void): void {
  new PerformanceObserver((list) => {
    const entries = list.getEntries().filter((entry) => (entry as { detail?: { kind: number } }).detail?.kind === kind);
    if (entries.length > 0) run(entries.map(({ startTime }) => startTime));
  }).observe({ entryTypes: ["gc"] });
}

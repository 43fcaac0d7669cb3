import v8 from "node:v8";
import vm from "node:vm";
import { MalformedError } from "../../src/wire/protobuf/proto-reader.ts";

v8.setFlagsFromString("--expose-gc");
// Keeps the young generation small. Its garbage would otherwise add up to 32 MB to a measurement.
v8.setFlagsFromString("--semi-space-growth-factor=1");
const collect = vm.runInNewContext("gc") as () => void;

/** V8 frees the buffers of one collection in the background, at the latest before the next one. */
function collectAll(): void {
  collect();
  collect();
}

function usedBytes(): number {
  const { used_heap_size: heap, external_memory: external } = v8.getHeapStatistics();
  return heap + external;
}

/**
 * Returns how much the memory in use grows during `run`, in objects and buffers. Its result counts, and garbage that V8
 * has not collected yet.
 *
 * @param isExact whether to collect garbage first. That is slow, but older garbage could otherwise be collected during
 *   `run`, and hide its growth
 */
async function growthDuring(run: () => Promise<unknown>, isExact: boolean): Promise<number> {
  if (isExact) collect();
  const before = usedBytes();
  const kept = [await run()];
  const bytes = usedBytes() - before;
  kept.pop();
  return bytes;
}

/**
 * Like `growthDuring`, but all garbage counts, so the result does not depend on when V8 collects it.
 *
 * @param isExact whether to collect garbage first. Older buffers could otherwise be freed during `run`, and hide its
 *   growth
 */
export async function allocatedDuring(run: () => Promise<unknown>, isExact: boolean): Promise<number> {
  if (isExact) collectAll();
  const profiler = new v8.GCProfiler();
  profiler.start();
  const growth = await growthDuring(run, false);
  const used = ({ heapStatistics }: v8.GCProfilerResult["statistics"][number]["afterGC"]): number =>
    heapStatistics.usedHeapSize + heapStatistics.externalMemory;
  return profiler
    .stop()
    .statistics.reduce((bytes, { beforeGC, afterGC }) => bytes + used(beforeGC) - used(afterGC), growth);
}

/** Like `growthDuring`, but no garbage counts. */
export function keptAfter(run: () => Promise<unknown>): Promise<number> {
  collectAll();
  return growthDuring(() => run().finally(collectAll), false);
}

/**
 * Like `keptAfter`, for a parser that may refuse its input. The objects that it has made so far count, although they
 * are garbage after the refusal.
 */
export async function keptUntilRefusal(run: () => Promise<unknown>): Promise<number> {
  const Base = Object.getPrototypeOf(MalformedError) as ErrorConstructor;
  let atRefusal = 0;
  // The constructor of the error is the last code that runs while the parser holds its objects.
  class MeasuringError extends Base {
    constructor(message?: string) {
      super(message);
      collectAll();
      atRefusal = Math.max(atRefusal, usedBytes());
    }
  }
  Object.setPrototypeOf(MalformedError, MeasuringError);
  try {
    collectAll();
    const before = usedBytes();
    return Math.max(await keptAfter(run), atRefusal - before);
  } finally {
    Object.setPrototypeOf(MalformedError, Base);
  }
}

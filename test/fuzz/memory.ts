import v8 from "node:v8";
import vm from "node:vm";

v8.setFlagsFromString("--expose-gc");
// Keeps the young generation small. Its garbage would otherwise add up to 32 MB to a measurement.
v8.setFlagsFromString("--semi-space-growth-factor=1");
const collect = vm.runInNewContext("gc") as () => void;

function usedBytes(): number {
  const { used_heap_size: heap, external_memory: external } = v8.getHeapStatistics();
  return heap + external;
}

/**
 * Returns how much the memory in use grows during `run`, in objects and buffers. Its result counts, and garbage that V8 has not collected yet.
 *
 * @param isExact whether to collect garbage first. That is slow, but older garbage could otherwise be collected during `run`, and hide its growth
 */
export async function growthDuring(run: () => Promise<unknown>, isExact: boolean): Promise<number> {
  if (isExact) collect();
  const before = usedBytes();
  const kept = [await run()];
  const bytes = usedBytes() - before;
  kept.pop();
  return bytes;
}

/** Fits the heap like a broker. Prints the capacity of the space for new objects in MiB, before and after two loads. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { getHeapSpaceStatistics } from "node:v8";
import { silentLogger } from "../../../src/base/ports.ts";
import { fitHeap } from "../../../src/cli/machine/fit-heap.ts";
import { resolve } from "../../../src/node/settings.ts";

/**
 * While V8 marks the whole heap, it lets the space overflow instead of collecting it, so this collects it first.
 * `space_size` would also count the space's second half, whose pages come and go.
 */
function youngMib(): number {
  globalThis.gc?.({ type: "minor" });
  const space = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
  return Math.round((Number(space?.space_used_size) + Number(space?.space_available_size)) / 2 ** 20);
}

const survivors: object[] = Array(50_000).fill({});
function allocate(): void {
  for (let at = 0; at < survivors.length; at++) survivors[at] = { at };
}

fitHeap(resolve({ environment: {}, flags: {} }).config, silentLogger);
for (let round = 0; round < 20; round++) allocate();
const atStart = youngMib();
// Within one turn of the event loop, the broker learns of no collection, as if they were rare.
for (let round = 0; round < 200; round++) allocate();
const afterRare = youngMib();
for (let turn = 0; turn < 2_000 && youngMib() <= afterRare; turn++) {
  allocate();
  await nextTurn();
}
console.log(JSON.stringify([atStart, afterRare, youngMib()]));

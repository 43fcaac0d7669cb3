/** Allocates 1 GiB of buffers that die at once, and prints how many of them were in memory at most, in MiB. */
import { KIB, MIB } from "../../../src/base/limits.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import { fitHeap } from "../../../src/cli/machine/fit-heap.ts";
import { resolve } from "../../../src/node/settings.ts";

fitHeap(resolve({}).config, silentLogger);
let mostBytes = 0;
for (let count = 0; count < 4_096; count++) {
  Buffer.allocUnsafeSlow(256 * KIB);
  mostBytes = Math.max(mostBytes, process.memoryUsage().arrayBuffers);
}
console.log(mostBytes / MIB);

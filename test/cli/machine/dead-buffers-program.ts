/** Allocates 1 GiB of buffers that die at once, and prints how many of them were in memory at most, in MiB. */
import { KIB, MIB } from "../../../src/base/limits.js";
import { silentLogger } from "../../../src/base/ports.js";
import { fitHeap } from "../../../src/cli/machine/fit-heap.js";
import { resolve } from "../../../src/node/settings.js";

fitHeap(resolve({}).config, silentLogger);
let mostBytes = 0;
for (let count = 0; count < 4_096; count++) {
  Buffer.allocUnsafeSlow(256 * KIB);
  mostBytes = Math.max(mostBytes, process.memoryUsage().arrayBuffers);
}
console.log(mostBytes / MIB);

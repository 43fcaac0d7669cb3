/**
 * Fits the heap like a broker. Prints the heap limit of a thread that asks for 100 MiB and 3 times 2 MiB, and the KiB
 * that a small buffer keeps alive.
 */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { silentLogger } from "../../../src/base/ports.ts";
import { fitHeap } from "../../../src/cli/machine/fit-heap.ts";
import { resolve } from "../../../src/node/settings.ts";

fitHeap(resolve({ environment: {}, flags: {} }).config, silentLogger);
const worker = new Worker(
  "require('node:worker_threads').parentPort.postMessage(require('node:v8').getHeapStatistics().heap_size_limit)",
  { eval: true, resourceLimits: { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 6 } },
);
const [limitBytes] = await once(worker, "message");
const small = Array.from({ length: 1_000 }, () => Buffer.allocUnsafe(100)).at(-1);
console.log(JSON.stringify([limitBytes / 2 ** 20, Math.floor(Number(small?.buffer.byteLength) / 1_024)]));

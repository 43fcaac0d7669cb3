/** Fits the heap like a broker, and then prints the heap limit of a thread that asks for 100 MiB and 3 times 2 MiB. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { silentLogger } from "../../../src/base/ports.js";
import { fitHeap } from "../../../src/cli/machine/fit-heap.js";
import { resolve } from "../../../src/node/settings.js";

fitHeap(resolve({ environment: {}, flags: {} }).config, silentLogger);
const worker = new Worker(
  "require('node:worker_threads').parentPort.postMessage(require('node:v8').getHeapStatistics().heap_size_limit)",
  { eval: true, resourceLimits: { maxOldGenerationSizeMb: 100, maxYoungGenerationSizeMb: 6 } },
);
const [limitBytes] = await once(worker, "message");
console.log(String(limitBytes / 2 ** 20));

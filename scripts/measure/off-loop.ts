/** Measures what a job on a batch costs on the event loop, and what it costs when another thread does it. */
import { randomBytes, subtle } from "node:crypto";
import { mkdtemp, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { median, printFigure } from "./figures.js";
import { JOBS, type JobRequest, KEY, NONCE, TLS_RECORD_BYTES } from "./off-loop-jobs.js";

const BATCH_BYTES = 256 * 1024;
/** A broker under load has several batches under way, which share the wake-ups of the threads. */
const UNDER_WAY = 4;
const ROUNDS = 5;
const ROUND_MS = 150;

export async function measureOffLoop(): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "quire-off-loop-"));
  const file = await open(join(folder, "log"), "a");
  const worker = new Worker(new URL("off-loop-jobs.js", import.meta.url));
  try {
    const batch = randomBytes(BATCH_BYTES);
    const shared = Buffer.from(new SharedArrayBuffer(BATCH_BYTES)).fill(batch);
    const ask = askerOf(worker);
    const key = await subtle.importKey("raw", KEY, "AES-GCM", false, ["encrypt"]);
    const records = Array.from({ length: BATCH_BYTES / TLS_RECORD_BYTES }, (_, at) => batch.subarray(at * TLS_RECORD_BYTES, (at + 1) * TLS_RECORD_BYTES));
    const inPool: Partial<Record<JobRequest["job"], () => Promise<unknown>>> = {
      "AES-GCM": () => Promise.all(records.map((record) => subtle.encrypt({ name: "AES-GCM", iv: NONCE }, key, record))),
      "write and fdatasync": () => file.write(batch).then(() => file.datasync()),
    };
    printFigure("for a batch of 256 KiB", "event loop, processor time of all threads");
    for (const job of Object.keys(JOBS) as JobRequest["job"][]) {
      await printCost(`${job}: on the loop`, async () => JOBS[job](batch, file.fd));
      await printCost(`${job}: worker, batch copied`, () => ask({ job, batch, file: file.fd }));
      await printCost(`${job}: worker, shared memory`, () => ask({ job, batch: shared, file: file.fd }));
      if (inPool[job] !== undefined) await printCost(`${job}: thread pool`, inPool[job]);
    }
  } finally {
    await worker.terminate();
    await file.close();
    await rm(folder, { recursive: true });
  }
}

/** The worker answers in the order of the requests. */
function askerOf(worker: Worker): (request: JobRequest) => Promise<void> {
  const waiting: (() => void)[] = [];
  worker.on("message", () => waiting.shift()?.());
  return (request) =>
    new Promise((resolve) => {
      waiting.push(resolve);
      worker.postMessage(request);
    });
}

async function printCost(what: string, run: () => Promise<unknown>): Promise<void> {
  const loopUs: number[] = [];
  const totalUs: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const [loop, cpu, endMs] = [performance.eventLoopUtilization(), process.cpuUsage(), performance.now() + ROUND_MS];
    let batches = 0;
    const repeat = async (): Promise<void> => {
      for (; performance.now() < endMs; batches++) await run();
    };
    await Promise.all(Array.from({ length: UNDER_WAY }, repeat));
    const { user, system } = process.cpuUsage(cpu);
    loopUs.push((1_000 * performance.eventLoopUtilization(loop).active) / batches);
    totalUs.push((user + system) / batches);
  }
  printFigure(what, `${median(loopUs).toFixed(0)} µs, ${median(totalUs).toFixed(0)} µs`);
}

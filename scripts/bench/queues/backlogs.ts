/** Backlogs that exceed the brokers' caches, and whose jobs run far from the order of the log. */
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, type Quire } from "../../../src/client/index.js";
import { JOB_BYTES, nowMs } from "./job-process.js";

const LEAD_MS = 20_000;
const RUN_JOBS = 100;
const ORDERED_JOB_BYTES = 1_024;
const DURATION_MS_MAX = 30_000;

/** Yields values that begin with a number. */
function* numbered(count: number, valueBytes: number, numberOf: (at: number) => number): Iterable<Buffer> {
  const value = Buffer.alloc(valueBytes, "x");
  for (let at = 0; at < count; at++) {
    value.writeDoubleLE(numberOf(at));
    yield value;
  }
}

const numberIn = (value: Uint8Array): number => (value as Buffer).readDoubleLE();

interface RandomDelays {
  readonly count: number;
  readonly duePerMs: number;
  /** Only the jobs that are due within this time after the first one are awaited. */
  readonly measuredMs: number;
}

/** Returns how late each awaited job has run, which is infinity for those that have not run soon after the last was due. */
export async function randomDelays(quire: Quire, { count, duePerMs, measuredMs }: RandomDelays): Promise<number[]> {
  const topic = quire.topic("jobs", { serializer: bytes });
  const firstMs = Date.now() + LEAD_MS;
  const endMs = firstMs + measuredMs;
  const dueTimesMs = Array.from({ length: count }, () => firstMs + Math.floor((Math.random() * count) / duePerMs));
  const latenciesMs = dueTimesMs.filter((dueMs) => dueMs < endMs).fill(Number.POSITIVE_INFINITY);
  let done = 0;
  const handler = (value: Uint8Array): void => {
    if (numberIn(value) < endMs) latenciesMs[done++] = Date.now() - numberIn(value);
  };
  await using _worker = await topic.work("workers", handler, { concurrency: 1_000 });
  const values = numbered(count, JOB_BYTES, (at) => dueTimesMs[at] as number);
  await topic.sendAll(values, { job: (value) => ({ deliverAt: new Date(numberIn(value)) }) });
  while (done < latenciesMs.length && Date.now() < endMs + LEAD_MS) await sleep(100);
  return latenciesMs;
}

/** Returns the jobs per second of an ordered group. Its keys were sent in turns, or each in one run. */
export async function orderedRate(quire: Quire, count: number, keys: "in turns" | "in runs"): Promise<number> {
  const topic = quire.topic("jobs", { serializer: bytes });
  const keyOf = (at: number): number => Math.floor(keys === "in runs" ? at / RUN_JOBS : at % (count / RUN_JOBS));
  await topic.sendAll(numbered(count, ORDERED_JOB_BYTES, keyOf), { key: (value) => `key-${numberIn(value)}` });
  let done = 0;
  const startMs = nowMs();
  await using _worker = await topic.work("workers", () => done++, { concurrency: 1_000 });
  while (done < count && nowMs() < startMs + DURATION_MS_MAX) await sleep(20);
  return (done * 1_000) / (nowMs() - startMs);
}
